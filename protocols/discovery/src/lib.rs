//! A catalogue of services with health checks, in the keys of a strong keyspace.

#![forbid(unsafe_code)]
#![deny(missing_docs)]
