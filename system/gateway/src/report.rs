//! Tells the cluster what this gateway has seen, for the dashboard.
//!
//! The report is a key with a lease. Each write adds a revision to the default keyspace, so the report is written only
//! when it changes, and for a hit rate only once a minute.

use crate::basics::{lock, now};
use crate::state::State;
use quorate_client::etcd::etcdserverpb::PutRequest;
use quorate_client::{Code, Error};
use serde_json::{Map, Value, json};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const LEASE: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_secs(2);
const HIT_RATES_EVERY: Duration = Duration::from_secs(60);

/// For each route the open breakers and the instances that are not healthy, and the hit rates in percent.
fn look(state: &State) -> (Value, Map<String, Value>) {
    let (mut routes, mut hit_rates) = (Map::new(), Map::new());
    for live in state.routes() {
        let (name, states) = (&live.route.name, lock(&live.dispatcher).states(now()));
        let open = live.route.targets.iter().zip(&states).filter(|(_, state)| state.is_open);
        let open: Vec<_> = open.map(|(target, _)| target.destination.to_string()).collect();
        let unwell =
            states.iter().flat_map(|it| &it.instances).filter(|it| it.condition != "healthy");
        let unwell: Map<_, _> =
            unwell.map(|it| (it.instance.address.clone(), it.condition.into())).collect();
        if !open.is_empty() || !unwell.is_empty() {
            routes.insert(name.clone(), json!({ "open": open, "instances": unwell }));
        }
        let rate = lock(&live.counters).hit_rate();
        hit_rates.extend(rate.map(|rate| (name.clone(), ((100.0 * rate).round() as u64).into())));
    }
    (routes.into(), hit_rates)
}

pub async fn run(state: Arc<State>, key: String) {
    let mut has_warned = false;
    loop {
        let error =
            report(&state, &key).await.err().filter(|it| it.code() == Some(Code::PermissionDenied));
        if error.is_some() && !std::mem::replace(&mut has_warned, true) {
            tracing::warn!(
                "the dashboard will not show this gateway: its user may not write {key}"
            );
        }
        sleep(if error.is_some() { HIT_RATES_EVERY } else { LOOK_EVERY }).await;
    }
}

/// Reports until the lease ends.
async fn report(state: &State, key: &str) -> Result<(), Error> {
    let (session, mut last) = (state.client.session(LEASE).await?, None);
    loop {
        let (routes, hit_rates) = look(state);
        let is_known = |(known, rates, at): &(Value, Map<String, Value>, Instant)| {
            let may_wait = at.elapsed() < HIT_RATES_EVERY && rates.keys().eq(hit_rates.keys());
            *known == routes && (may_wait || *rates == hit_rates)
        };
        if !last.as_ref().is_some_and(is_known) {
            let value = json!({ "routes": routes, "hit_rates": hit_rates }).to_string().into();
            let (key, lease) = (key.to_owned().into(), session.lease());
            state.client.put(PutRequest { key, value, lease, ..Default::default() }).await?;
            last = Some((routes, hit_rates, Instant::now()));
        }
        if tokio::time::timeout(LOOK_EVERY, session.ended()).await.is_ok() {
            return Ok(());
        }
    }
}
