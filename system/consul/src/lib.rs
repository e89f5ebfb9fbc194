//! The requests and answers of Consul's HTTP API.

#![forbid(unsafe_code)]
#![deny(missing_docs)]
