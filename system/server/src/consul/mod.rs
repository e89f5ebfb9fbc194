//! Consul's HTTP API.

use crate::config::Config;
use crate::service::Service;
use std::sync::Arc;

/// The state that all requests share.
#[derive(Default)]
pub struct Shared {}

/// The work in the background.
pub async fn run(_service: &Arc<Service>, _config: &Config) {}
