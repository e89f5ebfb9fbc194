//! `route explain`: makes the decisions of a gateway that has just started.

use std::net::IpAddr;
use std::sync::Arc;

use quorate_client::native::DiscoveryResolveRequest;
use quorate_routes::{Destination, Dispatcher, Instant, Route, Table};
use serde_json::{Value, json};

use crate::ctl::failure::{ERROR, Failure};
use crate::ctl::global::Global;
use crate::ctl::output::Format;

#[derive(Debug, clap::Args)]
pub struct Request {
    /// The URL of the request
    url: String,
    /// Its method
    #[arg(long, short = 'X', default_value = "GET")]
    method: http::Method,
    /// A header; may be repeated
    #[arg(long, short = 'H', value_name = "NAME: VALUE")]
    header: Vec<String>,
    /// The address of the client
    #[arg(long, default_value = "127.0.0.1", value_name = "IP")]
    client: IpAddr,
    /// The zone of the gateway
    #[arg(long)]
    zone: Option<String>,
}

impl Request {
    fn parts(&self) -> Result<http::request::Parts, Failure> {
        let url = if self.url.contains("://") {
            self.url.clone()
        } else {
            format!("http://{}", self.url)
        };
        let mut request = http::Request::builder().method(&self.method).uri(url);
        for header in &self.header {
            let (name, value) = header.split_once(':').unwrap_or((header, ""));
            request = request.header(name.trim(), value.trim());
        }
        let wrong = |why| {
            Failure::arguments(format!(
                "{why}: write a URL such as http://shop.test/api, and headers as NAME: VALUE"
            ))
        };
        let request = request.body(()).map_err(wrong)?.into_parts().0;
        match quorate_routes::is_ambiguous(request.uri.path()) {
            true => Err(Failure::new(
                ERROR,
                "a gateway refuses this path, because it has the segment ..",
            )),
            false => Ok(request),
        }
    }
}

pub async fn run(flags: Request, routes: Vec<Route>, global: &Global) -> Result<(), Failure> {
    let (request, mut output) = (flags.parts()?, global.output()?);
    let table = Table::new(routes.into_iter().map(|route| (Arc::new(route), ())).collect());
    let others = table.explain(&request);
    let mut found = match table.find(&request) {
        Some((route, ())) => dispatch(route, (&flags, &request), global).await?,
        None => json!({ "route": null, "why": "no route matches, so the answer is 404" }),
    };
    let text = |value: &Value| value.as_str().unwrap_or("none").to_owned();
    if output.format == Format::Json {
        found["others"] = others.iter().copied().collect();
        output.line(found.to_string());
    } else {
        output.line(format!("route     {}", text(&found["route"])));
        for target in found["targets"].as_array().into_iter().flatten() {
            let instances: Vec<_> =
                target["instances"].as_array().into_iter().flatten().map(text).collect();
            let instances = if instances.is_empty() {
                "no healthy instance".into()
            } else {
                instances.join(" ")
            };
            output.line(format!(
                "target    {} with weight {}: {instances}",
                text(&target["to"]),
                target["weight"]
            ));
        }
        if !found["instance"].is_null() {
            output.line(format!("instance  {}{}", text(&found["instance"]), text(&found["path"])));
        }
        output.line(format!("why       {}", text(&found["why"])));
        others.iter().for_each(|(name, why)| output.line(format!("not       {name}: {why}")));
    }
    output.flush()?;
    if found["instance"].is_null() { Err(Failure::silent(ERROR)) } else { Ok(()) }
}

async fn dispatch(
    route: &Arc<Route>,
    (flags, request): (&Request, &http::request::Parts),
    global: &Global,
) -> Result<Value, Failure> {
    let (client, now) = (global.client_of_cluster()?, Instant(0));
    let mut dispatcher =
        Dispatcher::new(route.clone(), flags.zone.as_deref().unwrap_or_default(), 0, now);
    for target in &route.targets {
        if let Destination::Service { name, tag } = target.destination.clone() {
            let query = DiscoveryResolveRequest { service: name, tag, ..Default::default() };
            let instances =
                quorate_gateway::instances_of(&client.service_resolve(query).await?.instances);
            dispatcher.set_instances(now, &target.destination, &instances);
        }
    }
    let targets = route.targets.iter().zip(dispatcher.states(now)).map(|(target, state)| {
        let instances: Vec<_> = state.instances.iter().map(|it| it.instance.address.clone()).collect();
        json!({ "to": target.destination.to_string(), "weight": target.weight, "instances": instances })
    });
    let targets: Vec<_> = targets.collect();
    let call = dispatcher.admit(now, route.key_of(&request.headers, flags.client), true, false);
    let picked = call.and_then(|mut call| Ok((dispatcher.pick(now, &mut call)?.0, call.reason())));
    let (instance, why) = match picked {
        // In a first attempt, the balancer is told to leave out only the instances of other zones.
        Ok((instance, Some(why))) => {
            let why = why.to_string().replace("tried already", "in another zone");
            (Some(instance.address.clone()), why)
        }
        _ => (
            None,
            "no target has a healthy instance, so the answer is 503; see `quorate service list`"
                .into(),
        ),
    };
    let path =
        Some(route.forwarded_path(request.uri.path())).filter(|it| !it.is_empty()).unwrap_or("/");
    Ok(
        json!({ "route": route.name, "targets": targets, "instance": instance, "path": path, "why": why }),
    )
}
