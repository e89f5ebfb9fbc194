//! Configuration with history, validation and staged releases, in the keys of a strong keyspace.

#![forbid(unsafe_code)]
#![deny(missing_docs)]
