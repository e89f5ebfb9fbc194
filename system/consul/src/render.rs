//! Writes the records of the catalogue in Consul's JSON form.

use quorate_discovery::{
    Check, Entry, Extra, INSTANCE_MAINTENANCE, Instance, NODE_MAINTENANCE, Node, Probe, Stored,
};
use serde_json::{Map, Value, json};

fn extra(extra: &Extra, name: &str, default: Value) -> Value {
    extra.get(name).cloned().unwrap_or(default)
}

/// A node.
pub fn node(node: &Stored<Node>, datacenter: &str) -> Value {
    json!({
        "ID": node.id, "Node": node.name, "Address": node.address, "Datacenter": datacenter,
        "TaggedAddresses": node.tagged_addresses, "Meta": node.meta,
        "Locality": node.extra.get("Locality"),
        "CreateIndex": node.created, "ModifyIndex": node.modified,
    })
}

/// An instance, which Consul calls a service.
pub fn service(instance: &Stored<Instance>) -> Value {
    let addresses = instance.tagged_addresses.iter();
    let addresses: Map<_, _> = addresses
        .map(|(name, at)| (name.clone(), json!({"Address": at.address, "Port": at.port})))
        .collect();
    let own = &instance.extra;
    json!({
        "ID": instance.id, "Service": instance.service, "Tags": instance.tags,
        "Address": instance.address, "Port": instance.port, "Meta": instance.meta,
        "TaggedAddresses": addresses,
        "Weights": {"Passing": instance.weights.passing, "Warning": instance.weights.warning},
        "EnableTagOverride": extra(own, "EnableTagOverride", json!(false)),
        "Kind": extra(own, "Kind", json!("")), "SocketPath": extra(own, "SocketPath", json!("")),
        "Proxy": extra(own, "Proxy", json!({})), "Connect": extra(own, "Connect", json!({})),
        "Ports": own.get("Ports"), "Locality": own.get("Locality"),
        "CreateIndex": instance.created, "ModifyIndex": instance.modified,
    })
}

/// An instance and its node in one object, as `/v1/catalog/service` lists them.
pub fn service_on_node(entry: &Entry, datacenter: &str) -> Value {
    let node = &entry.node;
    let mut row = json!({
        "ID": node.id, "Node": node.name, "Address": node.address, "Datacenter": datacenter,
        "TaggedAddresses": node.tagged_addresses, "NodeMeta": node.meta,
    });
    if let Value::Object(fields) = service(&entry.instance) {
        for (name, value) in fields {
            let name = match name.as_str() {
                "CreateIndex" | "ModifyIndex" => name,
                "Service" => "ServiceName".to_owned(),
                _ => format!("Service{name}"),
            };
            row[name] = value;
        }
    }
    row
}

/// A check. `instance` is the instance that it belongs to. The definition of a check that a member runs is left out, because
/// its headers may hold secrets.
pub fn check(check: &Stored<Check>, instance: Option<&Instance>) -> Value {
    let is_maintenance = check.id == NODE_MAINTENANCE || check.id.starts_with(INSTANCE_MAINTENANCE);
    let kind = match check.definition.probe {
        Probe::None if is_maintenance => "maintenance",
        Probe::None => "",
        Probe::Ttl { .. } => "ttl",
        Probe::Http { .. } => "http",
        Probe::Tcp { .. } => "tcp",
        Probe::Grpc { .. } => "grpc",
        Probe::Command { .. } => "script",
    };
    json!({
        "Node": check.node, "CheckID": check.id, "Name": check.name, "Status": check.status.name(),
        "Notes": check.notes, "Output": check.output, "ServiceID": check.instance,
        "ServiceName": instance.map_or("", |instance| &instance.service),
        "ServiceTags": instance.map_or(&[][..], |instance| &instance.tags),
        "Type": extra(&check.extra, "Type", json!(kind)),
        "Definition": extra(&check.extra, "Definition", json!({})),
        "CreateIndex": check.created, "ModifyIndex": check.modified,
    })
}

/// The checks of an instance and of its node.
pub fn checks(entry: &Entry) -> Vec<Value> {
    let owner = |own: &Check| (!own.instance.is_empty()).then_some(&entry.instance.record);
    entry.checks.iter().map(|own| check(own, owner(own))).collect()
}

/// An instance with its node and its checks, as `/v1/health/service` lists them.
pub fn health(entry: &Entry, datacenter: &str) -> Value {
    let (node, service) = (node(&entry.node, datacenter), service(&entry.instance));
    json!({"Node": node, "Service": service, "Checks": checks(entry)})
}
