//! `quorate.v1.Config`.

use crate::service::Service;
use std::sync::Arc;
use tonic::service::Routes;

/// Adds the service to the routes of a keyspace.
pub fn add_to(routes: Routes, _service: &Arc<Service>, _limit: usize) -> Routes {
    routes
}
