//! Reads nodes, services and checks from the bodies of requests.

use crate::error::{Error, Result, quoted};
use crate::fields::Fields;
use crate::shapes;
use quorate_discovery::{
    Check, Definition, Endpoint, Extra, Instance, MIN_INTERVAL_MS, Node, Probe, Status, Tls,
    Weights, catalogue,
};
use quorate_store::Draft;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The time that a probe may take unless its check says otherwise, as in Consul.
const DEFAULT_TIMEOUT_MS: u64 = 10_000;

/// The shortest `DeregisterCriticalServiceAfter`. Consul raises a shorter one to this, so a service that starts slowly stays.
const MIN_DEREGISTER_MS: u64 = 60_000;

type Object = Map<String, Value>;
type Headers = BTreeMap<String, Vec<String>>;

/// Copies fields of one type that Quorate only stores. Default values are left out.
fn keep<T>(extra: &mut Extra, fields: Fields<'_>, names: &[&str]) -> Result<()>
where
    T: DeserializeOwned + Serialize + Default + PartialEq,
{
    for name in names {
        let value: T = fields.read(name)?;
        extra.extend((value != T::default()).then(|| ((*name).to_owned(), json!(value))));
    }
    Ok(())
}

/// The first of these text fields that is not empty.
pub(crate) fn first_of(fields: Fields<'_>, names: &[&str]) -> Result<String> {
    let mut texts = names.iter().map(|name| fields.text(name));
    texts.find(|text| text.as_deref() != Ok("")).unwrap_or_else(|| fields.required(names[0]))
}

/// The status with this name.
pub fn status(name: &str) -> Result<Status> {
    let all = [Status::Passing, Status::Warning, Status::Critical];
    all.into_iter().find(|status| status.name() == name).ok_or_else(|| {
        Error::invalid(format!(
            "the status is {}: expected passing, warning or critical",
            quoted(name)
        ))
    })
}

/// A node. `meta` is the name of the field with its metadata.
pub fn node(fields: Fields<'_>, meta: &str) -> Result<Node> {
    let mut extra = Extra::new();
    keep::<BTreeMap<String, String>>(&mut extra, fields, &["Locality"])?;
    Ok(Node {
        name: fields.required("Node")?,
        id: fields.text("ID")?,
        address: fields.text("Address")?,
        tagged_addresses: fields.read("TaggedAddresses")?,
        meta: fields.read(meta)?,
        member: 0,
        extra,
    })
}

/// An instance on a node. `name` is the field with the name of the service.
pub fn instance(fields: Fields<'_>, node: &str, name: &str) -> Result<Instance> {
    if fields.object("Connect")?.is_some_and(|connect| connect.get("SidecarService").is_some()) {
        return Err(Error::absent("Consul's service mesh: remove Connect.SidecarService"));
    }
    let mut extra = Extra::new();
    keep::<bool>(&mut extra, fields, &["EnableTagOverride"])?;
    keep::<String>(&mut extra, fields, &["Kind", "SocketPath"])?;
    keep::<BTreeMap<String, String>>(&mut extra, fields, &["Locality"])?;
    keep::<Object>(&mut extra, fields, &["Proxy", "Connect"])?;
    let (mut port, mut ports) = (fields.read("Port")?, Vec::new());
    for named in fields.objects("Ports")? {
        let (own, is_default): (u16, bool) = (named.read("Port")?, named.read("Default")?);
        port = if is_default && port == 0 { own } else { port };
        ports.push(json!({"Name": named.text("Name")?, "Port": own, "Default": is_default}));
    }
    extra.extend((!ports.is_empty()).then(|| ("Ports".to_owned(), json!(ports))));
    let mut tagged_addresses = BTreeMap::new();
    for (purpose, value) in fields.read::<Object>("TaggedAddresses")? {
        let at = Fields::of("a tagged address", &value)?;
        tagged_addresses
            .insert(purpose, Endpoint { address: at.text("Address")?, port: at.read("Port")? });
    }
    let weights = fields.object("Weights")?.map(|own| -> Result<Weights> {
        Ok(Weights { passing: own.read("Passing")?, warning: own.read("Warning")? })
    });
    Ok(Instance {
        node: node.to_owned(),
        service: fields.required(name)?,
        id: first_of(fields, &["ID", name])?,
        tags: fields.read("Tags")?,
        address: fields.text("Address")?,
        port,
        meta: fields.read("Meta")?,
        // Go's client sends zeros for weights that were not set.
        weights: weights.transpose()?.filter(|own| own.passing > 0).unwrap_or_default(),
        tagged_addresses,
        extra,
        ..Instance::default()
    })
}

/// The fields that all checks have.
fn check(fields: Fields<'_>, node: &str, id: String) -> Result<Check> {
    let given = Some(fields.text("Status")?).filter(|name| !name.is_empty());
    Ok(Check {
        node: node.to_owned(),
        id,
        name: fields.text("Name")?,
        instance: fields.text("ServiceID")?,
        status: given.map_or(Ok(Status::Critical), |name| status(&name))?,
        output: fields.text("Output")?,
        notes: fields.text("Notes")?,
        ..Check::default()
    })
}

/// A check of the catalogue. Its definition is only stored: no member runs it.
pub fn stored_check(fields: Fields<'_>, node: &str) -> Result<Check> {
    let mut check = check(fields, node, first_of(fields, &["CheckID", "Name"])?)?;
    keep::<String>(&mut check.extra, fields, &["Type"])?;
    let Some(given) = fields.object("Definition")? else { return Ok(check) };
    let (mut own, targets) = (Extra::new(), ["HTTP", "TCP", "UDP", "GRPC"]);
    keep::<String>(&mut own, given, &targets)?;
    keep::<String>(&mut own, given, &["Method", "Body", "TLSServerName", "OSService"])?;
    keep::<bool>(
        &mut own,
        given,
        &["TLSSkipVerify", "TCPUseTLS", "GRPCUseTLS", "DisableRedirects"],
    )?;
    keep::<Headers>(&mut own, given, &["Header"])?;
    for name in ["Interval", "Timeout", "DeregisterCriticalServiceAfter"] {
        let time = given.duration(name)?.filter(|time| !time.is_zero());
        own.extend(time.map(|time| (name.to_owned(), json!(format!("{}s", time.as_secs_f64())))));
    }
    if let Some(kind) = targets.iter().find(|name| own.contains_key(**name)) {
        check.extra.entry("Type".to_owned()).or_insert(json!(kind.to_ascii_lowercase()));
    }
    check.extra.extend((!own.is_empty()).then(|| ("Definition".to_owned(), json!(own))));
    Ok(check)
}

fn milliseconds(fields: Fields<'_>, name: &str) -> Result<Option<u64>> {
    let time = fields.duration(name)?.filter(|time| !time.is_zero());
    Ok(time.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX).max(MIN_INTERVAL_MS)))
}

/// How a member runs a check; `None` if the fields name no way.
fn probe(fields: Fields<'_>) -> Result<Option<Probe>> {
    for kind in ["DockerContainerID", "AliasService", "AliasNode", "UDP", "H2PING", "OSService"] {
        if !fields.text(kind)?.is_empty() {
            let feature = format!("checks with {kind}: use HTTP, TCP, GRPC, TTL or Args");
            return Err(Error::absent(&feature));
        }
    }
    let (server_name, skip_verify) = (fields.text("TLSServerName")?, fields.read("TLSSkipVerify")?);
    let tls = Tls { server_name, skip_verify };
    let tls_if = |name| fields.read(name).map(|uses: bool| uses.then(|| tls.clone()));
    let text = |name| fields.text(name).map(|text| Some(text).filter(|text| !text.is_empty()));
    let mut probes =
        Vec::from_iter(milliseconds(fields, "TTL")?.map(|ttl_ms| Probe::Ttl { ttl_ms }));
    if let Some(url) = text("HTTP")? {
        let pairs = |(name, values): (String, Vec<String>)| std::iter::repeat(name).zip(values);
        let headers = fields.read::<Headers>("Header")?.into_iter().flat_map(pairs).collect();
        let (method, body) = (fields.text("Method")?, fields.text("Body")?);
        probes.push(Probe::Http { url, method, headers, body, tls: tls.clone() });
    }
    if let Some(address) = text("TCP")? {
        probes.push(Probe::Tcp { address, tls: tls_if("TCPUseTLS")? });
    }
    if let Some(target) = text("GRPC")? {
        let (address, service) = target.split_once('/').unwrap_or((&target, ""));
        let (address, service) = (address.to_owned(), service.to_owned());
        probes.push(Probe::Grpc { address, service, tls: tls_if("GRPCUseTLS")? });
    }
    for name in ["Args", "ScriptArgs"] {
        let args: Vec<String> = fields.read(name)?;
        probes.extend((!args.is_empty()).then_some(Probe::Command { args }));
    }
    if probes.len() > 1 { Err(needs_one_probe()) } else { Ok(probes.pop()) }
}

fn needs_one_probe() -> Error {
    Error::invalid("a check needs exactly one of the fields HTTP, TCP, GRPC, TTL and Args")
}

fn monitored_check(fields: Fields<'_>, node: &str, id: String) -> Result<Check> {
    let definition = Definition {
        probe: probe(fields)?.ok_or_else(needs_one_probe)?,
        interval_ms: milliseconds(fields, "Interval")?.unwrap_or(0),
        timeout_ms: milliseconds(fields, "Timeout")?.unwrap_or(DEFAULT_TIMEOUT_MS),
        successes_before_passing: fields.read("SuccessBeforePassing")?,
        failures_before_warning: fields.read("FailuresBeforeWarning")?,
        failures_before_critical: fields.read("FailuresBeforeCritical")?,
        deregister_after_ms: milliseconds(fields, "DeregisterCriticalServiceAfter")?
            .map_or(0, |ms| ms.max(MIN_DEREGISTER_MS)),
    };
    let mut check = Check { monitored: true, definition, ..check(fields, node, id)? };
    if fields.read("DisableRedirects")? {
        check.disable_redirects();
    }
    Ok(check)
}

/// The body of `/v1/agent/check/register`.
pub fn agent_check(fields: Fields<'_>, node: &str) -> Result<Check> {
    fields.check(&shapes::AGENT_CHECK)?;
    fields.required("Name")?;
    monitored_check(fields, node, first_of(fields, &["ID", "CheckID", "Name"])?)
}

/// The status and the output in the body of `/v1/agent/check/update`.
pub fn heartbeat(fields: Fields<'_>) -> Result<(Status, String)> {
    fields.check(&shapes::HEARTBEAT)?;
    Ok((status(&fields.required("Status")?)?, fields.text("Output")?))
}

fn listed_checks(fields: Fields<'_>) -> Result<Vec<Fields<'_>>> {
    let listed = fields.object("Check")?.into_iter().chain(fields.objects("Checks")?);
    Ok(listed.filter(|check| !check.is_empty()).collect())
}

/// The body of `/v1/agent/service/register`.
pub fn agent_service(fields: Fields<'_>, node: &str) -> Result<(Instance, Vec<Check>)> {
    fields.check(&shapes::AGENT_SERVICE)?;
    let (instance, listed) = (instance(fields, node, "Name")?, listed_checks(fields)?);
    if instance.id == OWN_SERVICE {
        return Err(Error::invalid(
            "the service id \"consul\" is the member's own: choose another ID",
        ));
    }
    let mut checks = Vec::new();
    for (own, number) in listed.iter().zip(1..) {
        let id = match own.text("CheckID")? {
            id if !id.is_empty() => id,
            _ if listed.len() == 1 => format!("service:{}", instance.id),
            _ => format!("service:{}:{number}", instance.id),
        };
        let mut check = monitored_check(*own, node, id)?;
        if check.name.is_empty() {
            check.name = format!("Service '{}' check", instance.service);
        }
        checks.push(check);
    }
    Ok((instance, checks))
}

/// Applies the body of `/v1/catalog/register`.
pub fn register(draft: &mut Draft<'_>, fields: Fields<'_>) -> Result<()> {
    fields.check(&shapes::REGISTRATION)?;
    let node = node(fields, "NodeMeta")?;
    let keeps_node: bool = fields.read("SkipNodeUpdate")?;
    if !keeps_node {
        fields.required("Address")?;
    }
    if !keeps_node || catalogue::node(draft, &node.name)?.is_none() {
        catalogue::put_node(draft, &node)?;
    }
    if let Some(service) = fields.object("Service")? {
        catalogue::put_instance(draft, &instance(service, &node.name, "Service")?, 0)?;
    }
    for check in listed_checks(fields)? {
        catalogue::put_check(draft, &stored_check(check, &node.name)?)?;
    }
    Ok(())
}

/// Applies the body of `/v1/catalog/deregister`.
pub fn deregister(draft: &mut Draft<'_>, fields: Fields<'_>) -> Result<()> {
    fields.check(&shapes::DEREGISTRATION)?;
    let node = fields.required("Node")?;
    match (fields.text("ServiceID")?.as_str(), fields.text("CheckID")?.as_str()) {
        ("", "") => catalogue::delete_node(draft, &node)?,
        ("", check) => catalogue::delete_check(draft, &node, check)?,
        (service, _) => catalogue::delete_instance(draft, &node, service)?,
    };
    Ok(())
}

/// The service of which every member with Consul's API is an instance.
pub const OWN_SERVICE: &str = "consul";
