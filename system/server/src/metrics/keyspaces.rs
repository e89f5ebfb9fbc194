//! The metrics of the keyspaces that this member keeps. The default keyspace has etcd's metrics.
//!
//! A member may keep 10,000 keyspaces, and every sample costs memory where it is collected. So an idle keyspace has
//! three samples, and others are left out while they are 0. A deleted keyspace has none, and its counters are
//! forgotten.

use quorate_host::GroupId;
use quorate_member::keyspace::Keyspaces;
use quorate_member::metrics_page::{Kind, Page};
use quorate_member::quota::usage::{Limit, Usage};
use quorate_member::service::Service;
use quorate_raft::Role;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The numbers of one keyspace.
#[derive(Default)]
struct Row {
    name: String,
    keys: u64,
    bytes: u64,
    leases: u64,
    leads: bool,
    usage: Arc<Usage>,
    /// Refusals for the limits that replicas enforce.
    refused_by_replicas: Vec<(Limit, u64)>,
}

/// Reads the numbers of one keyspace.
type Number = fn(&Row) -> u64;

/// Writes the metrics of all keyspaces but the default one.
pub fn write(page: &mut Page, service: &Service, keyspaces: &Keyspaces) {
    replication(page, service);
    let rows = rows(service, keyspaces);
    let always: [(&str, &str, Number); 3] = [
        ("quorate_keyspace_keys", "Keys of a keyspace.", |row| row.keys),
        (
            "quorate_keyspace_bytes",
            "Bytes of keys and values of a keyspace, old versions included.",
            |row| row.bytes,
        ),
        (
            "quorate_keyspace_is_leader",
            "Whether this member leads the group of a keyspace. 1 if it does, 0 otherwise.",
            |row| u64::from(row.leads),
        ),
    ];
    for (name, help, number) in always {
        page.metric(name, Kind::Gauge, help);
        for row in &rows {
            page.sample(name, &[("keyspace", &row.name)], number(row));
        }
    }
    let if_any: [(&str, Kind, &str, Number); 3] = [
        ("quorate_keyspace_leases", Kind::Gauge, "Leases of a keyspace.", |row| row.leases),
        (
            "quorate_keyspace_watchers",
            Kind::Gauge,
            "Watchers of a keyspace at this member.",
            |row| row.usage.watchers.load(Ordering::Relaxed) as u64,
        ),
        (
            "quorate_keyspace_requests_total",
            Kind::Counter,
            "Requests to a keyspace that this member took, refused ones included.",
            |row| row.usage.requests.get(),
        ),
    ];
    for (name, kind, help, number) in if_any {
        page.metric(name, kind, help);
        for row in rows.iter().filter(|row| number(row) > 0) {
            page.sample(name, &[("keyspace", &row.name)], number(row));
        }
    }
    let name = "quorate_keyspace_refused_total";
    let help =
        "Requests to a keyspace that this member refused because of a limit of the keyspace.";
    page.metric(name, Kind::Counter, help);
    for row in &rows {
        for limit in Limit::ALL {
            let by_replicas = row.refused_by_replicas.iter().find(|(of, _)| *of == limit);
            let refused = by_replicas.map_or(row.usage.refused(limit).get(), |(_, count)| *count);
            if refused > 0 {
                let limit = format!("max_{}", limit.name());
                page.sample(name, &[("keyspace", &row.name), ("limit", &limit)], refused);
            }
        }
    }
}

/// Writes how far the replicas of causal keyspaces are apart.
fn replication(page: &mut Page, service: &Service) {
    let catalogue = service.view();
    let causal = catalogue
        .keyspaces()
        .all()
        .filter_map(|it| Some((&it.name, service.host.replication(it)?)));
    let causal: Vec<_> = causal.collect();
    let name = "quorate_causal_replication_lag_seconds";
    page.metric(
        name,
        Kind::Histogram,
        "Time from a write at another replica of a causal keyspace until this member shows it.",
    );
    for (keyspace, replication) in causal.iter().filter(|(_, it)| it.lag.count() > 0) {
        page.buckets(name, &[("keyspace", keyspace)], &replication.lag);
    }
    let name = "quorate_causal_unconfirmed_writes";
    page.metric(name, Kind::Gauge, "Writes of a causal keyspace that this member keeps in its log, because some replica may lack them.");
    for (keyspace, replication) in &causal {
        page.sample(name, &[("keyspace", keyspace)], replication.unconfirmed);
    }
}

fn rows(service: &Service, keyspaces: &Keyspaces) -> Vec<Row> {
    let catalogue = service.view();
    let row = |keyspace: &quorate_store::Keyspace| {
        let (name, usage) = (keyspace.name.clone(), keyspaces.usage(keyspace.id));
        if let Some((size, [keys, bytes])) = service.host.replica_numbers(keyspace) {
            return Some(Row {
                refused_by_replicas: vec![(Limit::Keys, keys), (Limit::Bytes, bytes)],
                name,
                keys: size.keys,
                bytes: size.bytes,
                usage,
                ..Row::default()
            });
        }
        let host = service.host.keyspace(GroupId(keyspace.id))?;
        let view = host.view();
        Some(Row {
            name,

            keys: view.keys(),
            bytes: view.size().total,
            // An engine that cannot be read stops the member elsewhere.
            leases: view.leases().map_or(0, |leases| leases.len() as u64),
            leads: host.status().role == Role::Leader,
            refused_by_replicas: Vec::new(),
            usage,
        })
    };
    let of_ledger = |record: &quorate_store::LedgerRecord| {
        let info = quorate_services::ledger::admin::info(service, record);
        let leads =
            info.replicas.iter().any(|it| it.leads && it.member == service.host.member_id());
        let (name, usage) = (info.name, keyspaces.usage(record.id));
        Some(Row { name, keys: info.keys?, bytes: info.bytes?, leads, usage, ..Row::default() })
    };
    let ledgers = catalogue.keyspaces().ledgers().filter_map(of_ledger);
    catalogue.keyspaces().all().filter_map(row).chain(ledgers).collect()
}
