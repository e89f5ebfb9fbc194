//! `service`: registers, lists, resolves and watches services.

use quorate_client::native::{
    DiscoveryDeregisterRequest, DiscoveryListRequest, DiscoveryRegisterRequest,
    DiscoveryResolveRequest, DiscoveryResolveResponse, DiscoveryUpdateCheckRequest,
    HealthCheckDefinition, HealthStatus, ServiceInstance, ServiceSummary,
};
use quorate_store::DEFAULT_KEYSPACE;
use serde_json::{Value, json};

use super::failure::Failure;
use super::global::Global;
use super::output::{Format, Output};
use super::units::{parse_duration, parse_number};

const EXAMPLES: &str = "Examples:
  quorate service register web --port 8080 --check http://127.0.0.1:8080/health
  quorate service register worker --ttl 10s && quorate service heartbeat worker
  quorate service resolve web --all
  quorate service deregister web-8080";

/// Registers, lists, resolves and watches services
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Registers an instance at a member, which runs its checks
    #[command(after_help = EXAMPLES)]
    Register(Box<Register>),
    /// Removes an instance
    #[command(after_help = "Example:\n  quorate service deregister web-8080")]
    Deregister(Target),
    /// Tells the TTL check of an instance that the instance is alive
    #[command(after_help = "Example:\n  quorate service heartbeat worker --status warning")]
    Heartbeat(Heartbeat),
    /// Lists the services with the numbers of their instances
    #[command(after_help = "Example:\n  quorate service list")]
    List {
        /// Ask only one member, which needs no quorum and may be behind
        #[arg(long)]
        local: bool,
    },
    /// Shows the healthy instances of a service
    #[command(after_help = "Example:\n  quorate service resolve web --all")]
    Resolve(Query),
    /// Shows the healthy instances of a service, and again after each change
    #[command(after_help = "Example:\n  quorate service watch web -w json")]
    Watch(Query),
}

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("checks").args(["check", "ttl", "command"]).multiple(true))]
struct Register {
    /// The name of the service
    service: String,
    /// The port of the instance
    #[arg(long, default_value_t = 0)]
    port: u16,
    /// The IP address or host name of the instance [default: that of the member]
    #[arg(long)]
    address: Option<String>,
    /// The id of the instance [default: SERVICE-PORT, or SERVICE-ADDRESS-PORT]
    #[arg(long)]
    id: Option<String>,
    /// A tag; may be repeated
    #[arg(long)]
    tag: Vec<String>,
    /// A label; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = label)]
    meta: Vec<(String, String)>,
    /// The weight in SRV records
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    weight: u16,
    /// Probe this: http(s)://HOST:PORT/PATH, tcp://HOST:PORT or grpc(s)://HOST:PORT/SERVICE; may be repeated
    #[arg(long, value_name = "URL")]
    check: Vec<String>,
    /// The instance is critical unless it has sent a heartbeat within this time
    #[arg(long, value_parser = period)]
    ttl: Option<u64>,
    /// The time between two probes [default: 500ms]
    #[arg(long, value_parser = period, requires = "checks")]
    interval: Option<u64>,
    /// The time that a probe may take [default: 1s]
    #[arg(long, value_parser = milliseconds, requires = "checks")]
    timeout: Option<u64>,
    /// Failed probes in a row after which the instance is critical
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    failures: u32,
    /// Remove the instance when it was critical for this time
    #[arg(long, value_parser = milliseconds, requires = "checks")]
    deregister_after: Option<u64>,
    /// Accept any certificate of a checked target
    #[arg(long)]
    check_skip_verify: bool,
    /// Remove the instance when this lease ends (hexadecimal)
    #[arg(long, value_parser = |text: &str| parse_number(text, 16))]
    lease: Option<i64>,
    /// A program that the member runs as a check, if it has --enable-command-checks
    #[arg(last = true)]
    command: Vec<String>,
}

#[derive(Debug, clap::Args)]
struct Target {
    /// The id of the instance, or the name of a service with one instance
    id: String,
    /// The node, if several have this id
    #[arg(long)]
    node: Option<String>,
}

#[derive(Debug, clap::Args)]
struct Heartbeat {
    #[command(flatten)]
    target: Target,
    /// The status of the instance
    #[arg(long, default_value = "passing", value_parser = ["passing", "warning", "critical"])]
    status: String,
    /// A text for people, stored when the status changes
    #[arg(long)]
    output: Option<String>,
    /// The id of the check, if the instance has several with a TTL
    #[arg(long)]
    check: Option<String>,
}

#[derive(Debug, clap::Args)]
struct Query {
    /// The name of the service
    service: String,
    /// Only instances with this tag
    #[arg(long)]
    tag: Option<String>,
    /// Show critical instances too, with the reasons
    #[arg(long)]
    all: bool,
    /// Ask only one member, which needs no quorum and may be behind
    #[arg(long)]
    local: bool,
}

pub fn label(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE")?;
    Ok((key.into(), value.into()))
}

fn milliseconds(text: &str) -> Result<u64, String> {
    at_least(1, text)
}

/// A TTL, or the time between two probes.
fn period(text: &str) -> Result<u64, String> {
    at_least(quorate_discovery::MIN_INTERVAL_MS, text)
}

fn at_least(minimum_ms: u64, text: &str) -> Result<u64, String> {
    let time = parse_duration(text)?.as_millis().try_into().unwrap_or(u64::MAX);
    if time < minimum_ms { Err(format!("the minimum is {minimum_ms} ms")) } else { Ok(time) }
}

impl From<Register> for DiscoveryRegisterRequest {
    fn from(register: Register) -> Self {
        let base = HealthCheckDefinition {
            interval_ms: register.interval.unwrap_or(0),
            timeout_ms: register.timeout.unwrap_or(0),
            failures_before_critical: register.failures,
            deregister_after_ms: register.deregister_after.unwrap_or(0),
            tls_skip_verify: register.check_skip_verify,
            ..HealthCheckDefinition::default()
        };
        let probes = register.check.into_iter();
        let probes = probes.map(|target| HealthCheckDefinition { target, ..base.clone() });
        let ttl = register.ttl.map(|ttl_ms| HealthCheckDefinition { ttl_ms, ..base.clone() });
        let command = Some(register.command).filter(|command| !command.is_empty());
        let command = command.map(|command| HealthCheckDefinition { command, ..base.clone() });
        DiscoveryRegisterRequest {
            service: register.service,
            id: register.id.unwrap_or_default(),
            address: register.address.unwrap_or_default(),
            port: register.port.into(),
            tags: register.tag,
            meta: register.meta.into_iter().collect(),
            weight: register.weight.into(),
            checks: probes.chain(ttl).chain(command).collect(),
            lease: register.lease.unwrap_or(0),
        }
    }
}

impl From<Query> for DiscoveryResolveRequest {
    fn from(Query { service, tag, all, local }: Query) -> Self {
        DiscoveryResolveRequest { service, tag: tag.unwrap_or_default(), all, local }
    }
}

impl From<Heartbeat> for DiscoveryUpdateCheckRequest {
    fn from(Heartbeat { target, status, output, check }: Heartbeat) -> Self {
        let status =
            HealthStatus::from_str_name(&format!("HEALTH_STATUS_{}", status.to_uppercase()));
        DiscoveryUpdateCheckRequest {
            id: target.id,
            node: target.node.unwrap_or_default(),
            check: check.unwrap_or_default(),
            status: status.unwrap_or_default().into(),
            output: output.unwrap_or_default(),
        }
    }
}

/// Refuses `--keyspace`. The variable `QUORATE_KEYSPACE` is meant for the other commands of a shell.
pub fn refuse_keyspace(global: &Global) -> Result<(), Failure> {
    let is_named = |name: &&str| std::env::var("QUORATE_KEYSPACE").as_deref() != Ok(*name);
    if global.keyspace()?.filter(is_named).is_some_and(|name| name != DEFAULT_KEYSPACE) {
        return Err(Failure::arguments(
            "the cluster has one catalogue of services, in the default keyspace: leave out --keyspace",
        ));
    }
    Ok(())
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let mut output = global.output()?;
    refuse_keyspace(global)?;
    let client = global.client_of_cluster()?;
    match arguments.command {
        Command::Register(register) => {
            let answer = client.service_register((*register).into()).await?;
            changed(&mut output, "registered", answer.revision, answer.instance);
        }
        Command::Deregister(Target { id, node }) => {
            let request = DiscoveryDeregisterRequest { id, node: node.unwrap_or_default() };
            let answer = client.service_deregister(request).await?;
            changed(&mut output, "deregistered", answer.revision, answer.instance);
        }
        Command::Heartbeat(heartbeat) => {
            client.service_heartbeat(heartbeat.into()).await?;
            output.line(if output.format == Format::Json { "{}" } else { "OK" });
        }
        Command::List { local } => {
            let answer = client.service_list(DiscoveryListRequest { local }).await?;
            list(&mut output, answer.revision, &answer.services);
        }
        Command::Resolve(query) => {
            let query = DiscoveryResolveRequest::from(query);
            resolved(&mut output, &query, &client.service_resolve(query.clone()).await?);
        }
        Command::Watch(query) => {
            let query = DiscoveryResolveRequest::from(query);
            let mut watch = client.service_watch(query.clone());
            loop {
                let result = watch.next().await?;
                if output.format != Format::Json {
                    let count = result.instances.len();
                    output.line(format!("revision {}, instances: {count}", result.revision));
                }
                resolved(&mut output, &query, &result);
                output.flush()?;
            }
        }
    }
    output.flush()
}

fn status_name(status: HealthStatus) -> String {
    status.as_str_name().trim_start_matches("HEALTH_STATUS_").to_lowercase()
}

fn endpoint(ServiceInstance { address, port, .. }: &ServiceInstance) -> String {
    if address.contains(':') { format!("[{address}]:{port}") } else { format!("{address}:{port}") }
}

fn instance_json(instance: &ServiceInstance) -> Value {
    let checks = instance.checks.iter().map(|check| {
        json!({"id": check.id, "status": status_name(check.status()), "output": check.output})
    });
    json!({
        "service": instance.service, "id": instance.id, "node": instance.node,
        "address": instance.address, "port": instance.port, "tags": instance.tags,
        "meta": instance.meta, "weight": instance.weight, "status": status_name(instance.status()),
        "checks": checks.collect::<Vec<_>>(), "vanished": instance.vanished,
    })
}

fn changed(output: &mut Output, verb: &str, revision: i64, instance: Option<ServiceInstance>) {
    let line = match (output.format, instance) {
        (Format::Json, it) => {
            json!({"revision": revision, "instance": it.as_ref().map(instance_json)}).to_string()
        }
        (_, Some(it)) => format!("{verb} {} at {} on node {}", it.id, endpoint(&it), it.node),
        (_, None) => verb.to_owned(),
    };
    output.line(line);
}

pub fn table(output: &mut Output, heading: &[&str], rows: Vec<Vec<String>>) {
    if output.format == Format::Table {
        output.table(heading, &rows);
    } else if !rows.is_empty() {
        output.line(crate::columns::table(heading, rows).trim_end());
    }
}

fn list(output: &mut Output, revision: i64, services: &[ServiceSummary]) {
    if output.format == Format::Json {
        let services = services.iter().map(|it| {
            json!({
                "name": it.name, "tags": it.tags, "passing": it.passing, "warning": it.warning,
                "critical": it.critical, "protected": it.protected,
            })
        });
        let services: Vec<Value> = services.collect();
        return output.line(json!({"revision": revision, "services": services}).to_string());
    }
    if services.is_empty() {
        eprintln!("There are no services. Add one with `quorate service register`.");
    }
    let row = |it: &ServiceSummary| {
        let name = format!("{}{}", it.name, if it.protected { " (protected)" } else { "" });
        let counts = [it.passing, it.warning, it.critical].map(|count| count.to_string());
        [name].into_iter().chain(counts).chain([it.tags.join(",")]).collect()
    };
    let heading = ["SERVICE", "PASSING", "WARNING", "CRITICAL", "TAGS"];
    table(output, &heading, services.iter().map(row).collect());
}

/// The worst check of an instance that does not pass, as one short line without control characters.
fn problem(instance: &ServiceInstance) -> String {
    let failing = instance.checks.iter().filter(|check| check.status() != HealthStatus::Passing);
    let Some(check) = failing.max_by_key(|check| check.status) else { return String::new() };
    let plain = |letter: char| if letter.is_control() { ' ' } else { letter };
    let why: String = check.output.chars().take(100).map(plain).collect();
    format!("{}: {}", check.id, if why.is_empty() { "no output yet" } else { why.trim() })
}

fn resolved(
    output: &mut Output,
    query: &DiscoveryResolveRequest,
    result: &DiscoveryResolveResponse,
) {
    let DiscoveryResolveResponse { revision, instances, protected } = result;
    if output.format == Format::Json {
        let instances: Vec<Value> = instances.iter().map(instance_json).collect();
        let object = json!({"revision": revision, "protected": protected, "instances": instances});
        return output.line(object.to_string());
    }
    if *protected {
        output.line("protected: most instances vanished at once, and this is the last known set");
    } else if instances.is_empty() && query.all {
        eprintln!(
            "No instance of {:?} matches. `quorate service list` shows the services.",
            query.service
        );
    } else if instances.is_empty() {
        eprintln!(
            "No healthy instance of {:?} matches. --all shows critical ones too.",
            query.service
        );
    }
    let row = |it: &ServiceInstance| {
        let status = if it.vanished { "vanished".into() } else { status_name(it.status()) };
        vec![endpoint(it), it.id.clone(), it.node.clone(), status, it.tags.join(","), problem(it)]
    };
    let heading = ["ADDRESS", "ID", "NODE", "STATUS", "TAGS", "PROBLEM"];
    table(output, &heading, instances.iter().map(row).collect());
}
