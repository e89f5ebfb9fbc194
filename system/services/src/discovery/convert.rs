//! Converts between the messages of `quorate.v1.Discovery` and the records of the catalogue.

use super::DiscoveryOptions;
use quorate_discovery::{
    Check, Definition, Entry, Error, Index, Instance, Probe, Select, Status, Tls, Topic, Weights,
};
use quorate_wire::native::v1 as pb;

fn invalid<T>(why: String) -> Result<T, Error> {
    Err(Error::Invalid(why))
}

fn shown(text: &str) -> String {
    quorate_member::errors::short(text.as_bytes())
}

fn small(what: &str, number: u32) -> Result<u16, Error> {
    number.try_into().or_else(|_| invalid(format!("the {what} is {number}: the limit is 65535")))
}

/// The status of a message; `None` if it is not set.
pub fn status(number: i32) -> Result<Option<Status>, Error> {
    match pb::HealthStatus::try_from(number) {
        Ok(pb::HealthStatus::Unspecified) => Ok(None),
        Ok(pb::HealthStatus::Passing) => Ok(Some(Status::Passing)),
        Ok(pb::HealthStatus::Warning) => Ok(Some(Status::Warning)),
        Ok(pb::HealthStatus::Critical) => Ok(Some(Status::Critical)),
        Err(_) => invalid(format!("{number} is no health status: the values are 0 to 3")),
    }
}

fn health(status: Status) -> i32 {
    i32::from(match status {
        Status::Passing => pb::HealthStatus::Passing,
        Status::Warning => pb::HealthStatus::Warning,
        Status::Critical => pb::HealthStatus::Critical,
    })
}

/// The records of a registration, without their node.
pub fn registration(ask: pb::DiscoveryRegisterRequest) -> Result<(Instance, Vec<Check>), Error> {
    let pb::DiscoveryRegisterRequest { service, id, address, port, tags, .. } = ask;
    if !DiscoveryOptions::is_label(&service) {
        let service = shown(&service);
        return invalid(format!(
            "the service name {service} must have 1 to 63 letters, digits, - or _"
        ));
    }
    if !address.is_empty() && !DiscoveryOptions::is_address(&address) {
        return invalid(format!(
            "the address {} is not an IP address or a host name",
            shown(&address)
        ));
    }
    let id = match (id.is_empty(), address.is_empty()) {
        (false, _) => id,
        (true, true) => format!("{service}-{port}"),
        (true, false) => format!("{service}-{address}-{port}"),
    };
    let is_alone = ask.checks.len() == 1;
    let mut checks: Vec<Check> = Vec::new();
    for (number, definition) in (1..).zip(ask.checks) {
        let suffix = if is_alone { String::new() } else { format!(":{number}") };
        let name = format!("Service '{service}' check");
        checks.push(Check { name, ..check(definition, format!("service:{id}{suffix}"))? });
    }
    let mut ids = std::collections::BTreeSet::new();
    if let Some(twice) = checks.iter().find(|check| !ids.insert(&check.id)) {
        return invalid(format!("two checks have the id {}", shown(&twice.id)));
    }
    let weights = Weights { passing: small("weight", ask.weight.max(1))?, warning: 1 };
    let (port, meta) = (small("port", port)?, ask.meta.into_iter().collect());
    Ok((
        Instance { id, service, tags, address, port, meta, weights, ..Instance::default() },
        checks,
    ))
}

fn check(ask: pb::HealthCheckDefinition, default_id: String) -> Result<Check, Error> {
    let probe = match (ask.target.is_empty(), ask.ttl_ms, ask.command.is_empty()) {
        (false, 0, true) => probe(&ask)?,
        (true, ttl_ms @ 1.., true) => Probe::Ttl { ttl_ms },
        (true, 0, false) => Probe::Command { args: ask.command },
        _ => return invalid("a check needs exactly one of a target, a TTL and a command".into()),
    };
    let definition = Definition {
        probe,
        interval_ms: ask.interval_ms,
        timeout_ms: ask.timeout_ms,
        successes_before_passing: ask.successes_before_passing,
        failures_before_warning: 0,
        failures_before_critical: ask.failures_before_critical,
        deregister_after_ms: ask.deregister_after_ms,
    };
    let id = if ask.id.is_empty() { default_id } else { ask.id };
    let status = status(ask.initial_status)?.unwrap_or(Status::Critical);
    Ok(Check { id, status, definition, ..Check::default() })
}

fn probe(ask: &pb::HealthCheckDefinition) -> Result<Probe, Error> {
    let tls = Tls { skip_verify: ask.tls_skip_verify, ..Tls::default() };
    match ask.target.split_once("://") {
        Some(("http" | "https", _)) => {
            let mut headers: Vec<_> = ask.headers.clone().into_iter().collect();
            headers.sort();
            let (url, method, body) = (ask.target.clone(), String::new(), String::new());
            Ok(Probe::Http { url, method, headers, body, tls })
        }
        Some(("tcp", address)) => Ok(Probe::Tcp { address: address.into(), tls: None }),
        Some((scheme @ ("grpc" | "grpcs"), rest)) => {
            let (address, service) = rest.split_once('/').unwrap_or((rest, ""));
            let tls = (scheme == "grpcs").then_some(tls);
            Ok(Probe::Grpc { address: address.into(), service: service.into(), tls })
        }
        _ => invalid(format!(
            "the target {} must begin with http://, https://, tcp://, grpc:// or grpcs://",
            shown(&ask.target)
        )),
    }
}

/// The message of an instance.
pub fn instance(entry: &Entry) -> pb::ServiceInstance {
    let checks = entry.checks.iter().map(|check| pb::HealthCheckState {
        id: check.id.clone(),
        status: health(check.status),
        output: check.output.clone(),
    });
    pb::ServiceInstance {
        service: entry.instance.service.clone(),
        id: entry.instance.id.clone(),
        node: entry.node.name.clone(),
        address: entry.address().into(),
        port: entry.instance.port.into(),
        tags: entry.instance.tags.clone(),
        meta: entry.instance.meta.clone().into_iter().collect(),
        weight: entry.weight().into(),
        status: health(entry.status),
        checks: checks.collect(),
        vanished: false,
    }
}

fn select(query: &pb::DiscoveryResolveRequest) -> Select {
    if query.all { Select::All } else { Select::Available }
}

/// The topic of a query.
pub fn topic(query: &pb::DiscoveryResolveRequest) -> Topic {
    Topic::service(&query.service, &query.tag, select(query))
}

/// The result of a query.
pub fn resolve(index: &Index, query: &pb::DiscoveryResolveRequest) -> pb::DiscoveryResolveResponse {
    let resolved = index.resolve(&query.service, &query.tag, select(query));
    let mut instances: Vec<_> = resolved.entries.iter().map(|entry| instance(entry)).collect();
    instances.iter_mut().rev().take(resolved.protected).for_each(|it| it.vanished = true);
    let (revision, protected) = (index.changed_at(&topic(query)), resolved.protected > 0);
    pb::DiscoveryResolveResponse { revision, instances, protected }
}

/// The list of services. It includes those of which only protected instances are left.
pub fn list(index: &Index) -> pb::DiscoveryListResponse {
    let mut services = std::collections::BTreeMap::new();
    let empty = |name: &str| pb::ServiceSummary { name: name.into(), ..Default::default() };
    for Entry { instance, status, .. } in index.entries() {
        let name = &instance.service;
        let summary = services.entry(name.to_ascii_lowercase()).or_insert_with(|| empty(name));
        summary.tags.extend_from_slice(&instance.tags);
        match status {
            Status::Passing => summary.passing += 1,
            Status::Warning => summary.warning += 1,
            Status::Critical => summary.critical += 1,
        }
    }
    for name in index.protected_services() {
        services.entry(name.into()).or_insert_with(|| empty(name)).protected = true;
    }
    for summary in services.values_mut() {
        summary.tags.sort();
        summary.tags.dedup();
    }
    let revision = index.changed_at(&Topic::Everything);
    pb::DiscoveryListResponse { revision, services: services.into_values().collect() }
}
