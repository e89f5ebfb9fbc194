//! `route`: the routes of gateways. They are the keys of an app, so `config` shows their history and rolls them back.

use std::collections::BTreeMap;

use clap::{Arg, ArgAction, ArgMatches};
use quorate_client::native::{ConfigEntry, ConfigGetRequest, ConfigSetRequest};
use quorate_client::{Client, Code};
use quorate_routes::{Route, SETTINGS, Setting};
use serde_json::Value;

use super::{ROUTES, explain};
use crate::ctl::config::{self, ChangeFlags};
use crate::ctl::failure::{ERROR, Failure, INVALID_INPUT};
use crate::ctl::global::Global;
use crate::ctl::output::Format;

const EXAMPLES: &str = "Examples:
  quorate route add shop --host shop.test --path /api --to web
  quorate route add shop --host shop.test --to stable.web=95 --to canary.web=5 --cache 64MiB
  quorate route explain http://shop.test/api/cart
  quorate config history --app gateway      # and `config rollback --app gateway`";

/// Adds, lists and explains the routes of gateways
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Arguments {
    /// The app of `quorate config` that has the routes
    #[arg(long, global = true, default_value = ROUTES, value_name = "APP")]
    routes: String,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Adds a route, or replaces the one with this name
    #[command(after_help = EXAMPLES)]
    Add {
        /// The name of the route
        name: String,
        #[command(flatten)]
        settings: Settings,
        #[command(flatten)]
        change: ChangeFlags,
    },
    /// Replaces all routes by those of a YAML file, in one change
    #[command(after_help = "Example:\n  quorate route apply routes.yaml\n\n\
        The file has a section for each route, whose keys are the flags of `route add`:\n  \
        shop:\n    host: shop.test\n    to: [stable.web=95, canary.web=5]")]
    Apply {
        /// The file
        file: String,
        #[command(flatten)]
        change: ChangeFlags,
    },
    /// Removes a route
    #[command(after_help = "Example:\n  quorate route remove shop")]
    Remove {
        /// The name of the route
        name: String,
        #[command(flatten)]
        change: ChangeFlags,
    },
    /// Lists the routes; with -w json as a file for `route apply`
    #[command(after_help = "Example:\n  quorate route list")]
    List,
    /// Shows which route and which instance a request would get, and why
    #[command(
        after_help = "Example:\n  quorate route explain http://shop.test/api -X POST -H 'Beta: 1'"
    )]
    Explain(explain::Request),
    /// Empties the cache of a route in all gateways
    #[command(after_help = "Example:\n  quorate route purge shop")]
    Purge {
        /// The name of the route
        name: String,
    },
}

/// One flag for each setting of a route.
#[derive(Debug)]
struct Settings(Vec<(&'static str, String)>);

impl clap::Args for Settings {
    fn augment_args(command: clap::Command) -> clap::Command {
        command.args(SETTINGS.iter().map(|setting| {
            let flag = Arg::new(setting.name).long(setting.name).help(setting.help);
            match setting.value {
                "" => flag.action(ArgAction::SetTrue),
                value if setting.repeats => flag.value_name(value).action(ArgAction::Append),
                value => flag.value_name(value),
            }
        }))
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        Settings::augment_args(command)
    }
}

impl clap::FromArgMatches for Settings {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Settings, clap::Error> {
        let mut given = Vec::new();
        for Setting { name, value, .. } in SETTINGS {
            if value.is_empty() {
                given.extend(matches.get_flag(name).then(|| (*name, "true".to_owned())));
            } else {
                let values = matches.get_many::<String>(name).into_iter().flatten();
                given.extend(values.map(|value| (*name, value.clone())));
            }
        }
        Ok(Settings(given))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Settings::from_arg_matches(matches).map(|settings| *self = settings)
    }
}

pub async fn run(
    Arguments { routes: app, command }: Arguments,
    global: &Global,
) -> Result<(), Failure> {
    crate::ctl::service::refuse_keyspace(global)?;
    let client = global.client_of_cluster()?;
    let (request, change) = match command {
        Command::Add { name, settings, change } => (
            setting(&client, &[Route::new(&name, settings.0).map_err(Failure::arguments)?]).await,
            change,
        ),
        Command::Apply { file, change } => {
            (ConfigSetRequest { replace: true, ..setting(&client, &read(&file)?).await }, change)
        }
        Command::Remove { name, change } => {
            known(&client, &app, &name).await?;
            (ConfigSetRequest { remove: vec![name], ..Default::default() }, change)
        }
        Command::List => return list(&stored(&client, &app).await?, global),
        Command::Explain(request) => {
            return explain::run(request, valid(&stored(&client, &app).await?), global).await;
        }
        Command::Purge { name } => return purge(&client, &app, name, global).await,
    };
    config::set((app, global), request, change).await
}

/// The change that stores routes. A service without instances is allowed, because it may start later.
async fn setting(client: &Client, routes: &[Route]) -> ConfigSetRequest {
    let services = client.service_list(Default::default()).await.map(|it| it.services);
    for (route, target) in routes.iter().flat_map(|it| it.targets.iter().map(move |to| (it, to))) {
        if let (quorate_routes::Destination::Service { name, tag }, Ok(services)) =
            (&target.destination, &services)
            && !services.iter().any(|it| {
                it.name.eq_ignore_ascii_case(name) && (tag.is_empty() || it.tags.contains(tag))
            })
        {
            eprintln!(
                "No service {} is registered, so the route {} cannot use it until there is one.",
                target.destination, route.name
            );
        }
    }
    let entry =
        |it: &Route| ConfigEntry { key: it.name.clone(), value: it.stored(), secret: false };
    ConfigSetRequest { entries: routes.iter().map(entry).collect(), ..Default::default() }
}

fn read(file: &str) -> Result<Vec<Route>, Failure> {
    let invalid = |why: String| Failure::new(INVALID_INPUT, format!("{file}: {why}"));
    let sections =
        quorate_flags::file::read_sections(file).map_err(|it| Failure::new(INVALID_INPUT, it.0))?;
    let mut routes = Vec::<Route>::new();
    for (name, settings) in sections {
        if routes.iter().any(|route| route.name == name) {
            return Err(invalid(format!("the route {name} is there twice")));
        }
        routes.push(Route::new(&name, settings).map_err(invalid)?);
    }
    if routes.is_empty() {
        return Err(invalid("it has no route; `quorate route remove` removes the last one".into()));
    }
    Ok(routes)
}

/// The text of each route.
async fn stored(client: &Client, app: &str) -> Result<BTreeMap<String, String>, Failure> {
    let request = ConfigGetRequest { app: app.to_owned(), reveal: true, ..Default::default() };
    match client.config_get(request).await {
        Err(error) if error.code() == Some(Code::NotFound) => Ok(BTreeMap::new()),
        found => Ok(found?.entries.into_iter().map(|it| (it.key, it.value)).collect()),
    }
}

async fn known(client: &Client, app: &str, name: &str) -> Result<String, Failure> {
    let unknown =
        || Failure::new(ERROR, format!("there is no route {name:?}: see `quorate route list`"));
    stored(client, app).await?.remove(name).ok_or_else(unknown)
}

/// The routes that can be read. `config set` can store others.
fn valid(stored: &BTreeMap<String, String>) -> Vec<Route> {
    let read = stored.iter().map(|(name, text)| Route::from_stored(name, text));
    read.filter_map(|route| route.map_err(|why| eprintln!("invalid: {why}")).ok()).collect()
}

fn list(stored: &BTreeMap<String, String>, global: &Global) -> Result<(), Failure> {
    let (routes, mut output) = (valid(stored), global.output()?);
    let row = |route: &Route| {
        let columns = ["host", "path", "to"];
        let of = |name| {
            route
                .settings
                .iter()
                .filter(|it| it.0 == name)
                .map(|it| &*it.1)
                .collect::<Vec<_>>()
                .join(" ")
        };
        let more = route.settings.iter().filter(|(key, _)| !columns.contains(&&**key));
        let more: Vec<_> =
            more.map(|(key, value)| format!("{key}={}", value.escape_debug())).collect();
        let columns =
            columns.map(|name| Some(of(name)).filter(|it| !it.is_empty()).unwrap_or("*".into()));
        [route.name.clone()].into_iter().chain(columns).chain([more.join(", ")]).collect()
    };
    if output.format == Format::Json {
        let pair = |it: &Route| (it.name.clone(), it.stored().parse().unwrap_or_default());
        output.line(Value::Object(routes.iter().map(pair).collect()).to_string());
    } else if routes.is_empty() {
        eprintln!("There are no routes. Add one with `quorate route add`.");
    } else {
        let heading = ["ROUTE", "HOST", "PATH", "TO", "SETTINGS"];
        crate::ctl::service::table(&mut output, &heading, routes.iter().map(row).collect());
    }
    output.flush()
}

async fn purge(client: &Client, app: &str, name: String, global: &Global) -> Result<(), Failure> {
    let route = Route::from_stored(&name, &known(client, app, &name).await?);
    if route.is_ok_and(|route| route.settings.iter().all(|(key, _)| key != "cache")) {
        return Err(Failure::new(ERROR, format!("the route {name} has no cache")));
    }
    let value = format!("{:?}", std::time::UNIX_EPOCH.elapsed().unwrap_or_default());
    let (app, entry) =
        (quorate_gateway::purges_of(app), ConfigEntry { key: name.clone(), value, secret: false });
    let request = ConfigSetRequest { app, entries: vec![entry], ..Default::default() };
    client.config_set(request).await.map_err(config::not_written)?;
    let mut output = global.output()?;
    output.line(if output.format == Format::Json {
        "{}".into()
    } else {
        format!("the cache of {name} is purged")
    });
    output.flush()
}
