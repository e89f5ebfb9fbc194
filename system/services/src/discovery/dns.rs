//! Answers DNS queries from the index of the catalogue.

use crate::discovery::LocalCatalogue;
use bytes::Bytes;
use quorate_base::Dice;
use quorate_discovery::keys;
use quorate_dns::{Code, Transport, Zone};
use quorate_host::stats::Counter;
use quorate_member::service::Service;
use quorate_store::touch::{Right, Span};
use quorate_store::{Caller, User};
use std::sync::Arc;

/// The counters for metrics.
#[derive(Default)]
pub struct Counters {
    pub responses: Counter,
    pub truncated: Counter,
    pub errors: Counter,
}

/// Whether DNS may read the catalogue now. A query has no credentials, so it gets the rights of `--dns-user`.
pub fn access(service: &Service) -> Result<(), Code> {
    let shared = LocalCatalogue::of(service);
    if *shared.reached.borrow() == 0 || service.host.is_quarantined() {
        return Err(Code::ServerFailure);
    }
    let view = service.view();
    let auth = view.auth();
    if !auth.enabled() {
        return Ok(());
    }
    let user = User::Named(Bytes::copy_from_slice(shared.options.dns_user.as_bytes()));
    let caller = Caller { user, auth_revision: auth.revision(), fences: Vec::new() };
    let all = keys::all();
    auth.check_range_in(&caller, 0, Span::from(&all), Right::Read).map_err(|_| Code::Refused)
}

/// Answers the queries of one thread or connection.
pub struct Responder {
    pub service: Arc<Service>,
    dice: Dice,
    response: Vec<u8>,
}

impl Responder {
    pub fn new(service: Arc<Service>) -> Responder {
        let dice = Dice::new(service.host.random_lease_id() as u64);
        Responder { service, dice, response: Vec::new() }
    }

    pub fn respond(
        &mut self,
        query: &[u8],
        by: Transport,
        access: Result<(), Code>,
    ) -> Option<&[u8]> {
        let shared = LocalCatalogue::of(&self.service);
        let summary = shared.read(|index| {
            let zone = Zone { datacenter: shared.datacenter(), index: access.map(|()| index) };
            quorate_dns::respond(query, by, &zone, &mut self.dice, &mut self.response)
        })?;
        shared.dns.responses.count();
        if summary.truncated {
            shared.dns.truncated.count();
        }
        if !matches!(summary.code, Code::NoError | Code::NameError) {
            shared.dns.errors.count();
        }
        Some(&self.response)
    }
}
