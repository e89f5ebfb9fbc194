//! The decisions of a gateway. Nothing here has a socket or a clock: `quorate-gateway` carries the decisions out.
//!
//! | value | decides |
//! |---|---|
//! | [`Route`] | which settings are valid |
//! | [`Table`] | which route a request belongs to |
//! | [`Dispatcher`] | whether a request of a route is admitted, which instance gets it, and whether it is sent again |
//! | [`cache::ResponseCache`] | which answers are kept, and for whom they are fresh |
//! | [`headers`] | which fields are passed on |
//!
//! # The rules
//!
//! 1. *A request that may have been carried out is sent again only if it is idempotent.* A request that was not sent
//!    goes to another instance at once, and spends none of the retry budget.
//! 2. *An instance gets the bytes of the path that the client has sent.* Routes compare decoded segments, so no
//!    spelling of a path avoids the route that guards it. A path with the segment `..` is refused.
//! 3. *A preference never leaves a request without an instance.* Zones, slow start and rising latency only choose among
//!    instances that are not ejected.
//! 4. *A stored answer goes only to requests for which the instance has declared it valid*, by the rules of RFC 9111
//!    for shared caches.
//!
//! # Left out, and what that costs
//!
//! - Each process counts alone. Three gateways let a client send three times its rate.
//! - A slow request is not hedged. An `attempt-timeout` moves it to another instance.
//! - The cache stores no partial answers, and serves one range for a request.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod cache;
mod dispatcher;
pub mod headers;
pub mod mutants;
mod path;
mod route;
mod settings;
mod table;
mod upstream;

pub use dispatcher::{Call, Dispatcher, Next, Outcome, Refusal, TargetState};
pub use path::is_ambiguous;
pub use quorate_base::Instant;
pub use route::{Auth, Destination, HashKey, Route, Target};
pub use settings::{SETTINGS, Setting};
pub use table::Table;
pub use upstream::{Instance, InstanceState};
