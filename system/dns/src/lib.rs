//! DNS answers from a catalogue of services: a function from the bytes of a query to the bytes of its response.
//!
//! The names are Consul's, and `[.dc]` is the optional name of the datacenter:
//!
//! | name | records |
//! |---|---|
//! | `[tag.]name.service[.dc].consul` | A, AAAA and SRV of the available instances |
//! | `_name._tag[.service][.dc].consul` | the same in the form of RFC 2782; `_tcp` and `_udp` stand for no tag |
//! | `name.node[.dc].consul` | A or AAAA of a node |
//! | `hex.addr[.dc].consul` | A or AAAA of the address in the name, for the targets of SRV records |
//! | `consul` | SOA and NS |
//! | `…in-addr.arpa`, `…ip6.arpa` | PTR of nodes and instances |
//!
//! Records come in random order, and their TTL is 0. A response has as many records as the client's buffer takes, and the bit TC
//! if any was left out. With EDNS, a response with protected instances has the extended error "Stale Answer" (RFC 8914).
//!
//! The crate has its own encoder, because it must know the size of the response after each record. Left out: recursion, zone
//! transfers and DNSSEC.
//!
//! ```
//! use quorate_dns::{Code, Transport, Zone, respond};
//! let index = quorate_discovery::Index::default();
//! let zone = Zone { datacenter: "dc1", index: Ok(&index) };
//! let query = b"\0\x07\0\0\0\x01\0\0\0\0\0\0\x03web\x07service\x06consul\0\0\x01\0\x01";
//! let (mut dice, mut response) = (quorate_base::Dice::new(1), Vec::new());
//! let summary = respond(query, Transport::Udp, &zone, &mut dice, &mut response);
//! assert_eq!(summary.map(|summary| summary.code), Some(Code::NameError));
//! ```

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod message;
mod name;
mod zone;

pub use message::{Code, MAX_QUERY_BYTES, Summary, Transport};
pub use zone::{Zone, respond};
