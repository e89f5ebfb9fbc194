//! `keyspace`: creates, lists, describes, changes and deletes keyspaces.

use clap::{Subcommand, ValueEnum};
use quorate_client::Client;
use quorate_client::native::{
    Conflicts, KeyspaceAlterRequest, KeyspaceCreateRequest, KeyspaceDeleteRequest,
    KeyspaceDescribeRequest, KeyspaceInfo, KeyspaceKind, KeyspaceListRequest, KeyspaceResponse,
    KeyspaceSettings, KeyspaceSyncRequest,
};
use serde_json::{Value, json};

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::keyspace_print::{HEADING, as_json, fields, print_one, row};
use super::keyspace_settings::{Settings, check_known};
use super::ledger::trust::{Opened, Other};
use super::output::{Format, Output};
use super::shards;

/// The commands below `keyspace`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Creates a keyspace
    #[command(
        after_help = "A keyspace has its own keys, revisions, leases, locks and watchers. Every command and every client of etcd can use it.

Examples:
  quorate keyspace create orders
  quorate put a 1 --keyspace orders
  quorate keyspace create stock --replicas 5 --max-keys 1000000
  quorate keyspace create prices --replicas 3 --read-replicas 2

A sharded keyspace spreads its keys over several Raft groups, and has transactions over all of them:
  quorate keyspace create accounts --shards 8

An eventual keyspace takes writes at every replica, also while some of them are down. Clients of Redis reach it. A read sees the newest
acknowledged write if --write and --read together exceed the number of replicas:
  quorate keyspace create carts --kind eventual --replicas 3 --write 2 --read 2
  quorate keyspace create drafts --kind eventual --conflicts siblings

A causal keyspace answers from one replica, and a session never goes back, whichever member it asks:
  quorate keyspace create feed --kind causal --replicas 3

A ledger has entries that nobody can change, although some of its replicas may lie. --max-keys limits its entries:
  quorate keyspace create audit --kind ledger --replicas 4"
    )]
    Create {
        /// The name: up to 64 letters, digits, and after the first one also '-', '_' and '.'
        name: String,
        /// How consistent it is
        #[arg(long, value_enum, default_value_t = Kind::Strong)]
        kind: Kind,
        /// What a read of an eventual or a causal keyspace returns after concurrent puts; cannot be altered
        #[arg(long, value_enum, default_value_t = Rule::LastWriter)]
        conflicts: Rule,
        #[command(flatten)]
        settings: Settings,
    },
    /// Lists all keyspaces; a question mark stands for what the asked member does not know
    #[command(
        after_help = "While access control is on, users see the keyspaces in which one of their roles has a permission.

Example:
  quorate keyspace list -w json"
    )]
    List,
    /// Shows a keyspace, the members that keep it and why they do, and the roles with permissions in it
    #[command(after_help = "Example:
  quorate keyspace describe orders")]
    Describe {
        /// The keyspace
        name: String,
    },
    /// Changes the settings of a keyspace
    #[command(
        after_help = "Settings that are not named stay as they are. With --shards the command waits until the keys have moved. Clients go on meanwhile,
and the cluster finishes the move also if the command is interrupted.

Examples:
  quorate keyspace alter accounts --shards 16
  quorate keyspace alter orders --max-requests 500
  quorate keyspace alter carts --write 3 --read 1"
    )]
    Alter {
        /// The keyspace
        name: String,
        #[command(flatten)]
        settings: Settings,
    },
    /// Compares the replicas of an eventual or a causal keyspace, and repairs them
    #[command(
        after_help = "Replicas do this by themselves every minute, and after an interruption. The command ends when they are equal, for instance before you stop another member.

Example:
  quorate keyspace sync carts"
    )]
    Sync {
        /// The keyspace
        name: String,
    },
    /// Deletes a keyspace with everything in it
    #[command(after_help = "Example:
  quorate keyspace delete orders --force")]
    Delete {
        /// The keyspace
        name: String,
        /// Delete it although it has keys
        #[arg(long)]
        force: bool,
    },
}

/// A kind of keyspace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// Linearizable, with etcd's semantics
    Strong,
    /// Every replica takes writes, and all of them converge
    Eventual,
    /// Every replica has all keys and takes writes, and shows a write only after those that it depends on
    Causal,
    /// A list of entries that only grows, with proofs; fewer than a third of its replicas may lie
    Ledger,
}

impl Kind {
    /// Its number in the API.
    fn number(self) -> i32 {
        match self {
            Kind::Strong => KeyspaceKind::Strong.into(),
            Kind::Eventual => KeyspaceKind::Eventual.into(),
            Kind::Causal => KeyspaceKind::Causal.into(),
            Kind::Ledger => KeyspaceKind::LEDGER,
        }
    }
}

/// The name of a keyspace's kind, as `--kind` takes it.
pub fn kind(keyspace: &KeyspaceInfo) -> &'static str {
    match KeyspaceKind::try_from(keyspace.kind) {
        Ok(KeyspaceKind::Unspecified | KeyspaceKind::Strong) => "strong",
        Ok(KeyspaceKind::Eventual) => "eventual",
        Ok(KeyspaceKind::Causal) => "causal",
        Err(_) if keyspace.is_ledger() => "ledger",
        Err(_) => "unknown",
    }
}

/// A rule for concurrent puts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Rule {
    /// The value of the last put
    LastWriter,
    /// All values, with a context that replaces them
    Siblings,
    /// The greatest integer
    Max,
    /// The smallest integer
    Min,
    /// The sum of the integers
    Sum,
    /// All elements of comma-separated lists
    Union,
}

impl From<Rule> for Conflicts {
    fn from(rule: Rule) -> Self {
        match rule {
            Rule::LastWriter => Self::LastWriter,
            Rule::Siblings => Self::Siblings,
            Rule::Max => Self::Max,
            Rule::Min => Self::Min,
            Rule::Sum => Self::Sum,
            Rule::Union => Self::Union,
        }
    }
}

/// True for an eventual or a causal keyspace.
pub fn is_leaderless(keyspace: &KeyspaceInfo) -> bool {
    quorate_store::KeyspaceKind::from(keyspace.kind()).is_leaderless()
}

/// The rule of an eventual or a causal keyspace, as `--conflicts` takes it.
pub fn conflicts(keyspace: &KeyspaceInfo) -> Option<String> {
    let rule = Conflicts::try_from(keyspace.settings?.conflicts);
    let name = rule.map_or("unknown", |rule| rule.as_str_name().trim_start_matches("CONFLICTS_"));
    is_leaderless(keyspace).then(|| name.to_lowercase().replace('_', "-"))
}

pub async fn run(command: Command, global: &Global) -> Result<(), Failure> {
    let mut output = global.output()?;
    let client = global.client()?;
    match command {
        Command::Create { name, kind, conflicts, settings } => {
            let answer =
                create(&client, name.clone(), kind, settings.of_new(conflicts.into())).await?;
            let mut done = "created".to_owned();
            if kind == Kind::Ledger {
                // Later commands expect these keys. Without an answer, they take those that they see first.
                if let Ok(opened) = Opened::named(&client, &name, None, Other::Accept).await {
                    opened.save();
                    done = format!("created, with the origin {}", opened.policy().origin());
                }
            }
            print_one(&mut output, answer, &done)?;
        }
        Command::List => {
            let answer = client.keyspace_list(KeyspaceListRequest {}).await?;
            match output.format {
                Format::Simple | Format::Table => {
                    let rows: Vec<Vec<String>> = answer.keyspaces.iter().map(row).collect();
                    match output.format {
                        Format::Table => output.table(&HEADING, &rows),
                        _ => output.line(crate::columns::table(&HEADING, rows).trim_end()),
                    }
                }
                Format::Json => {
                    let all: Vec<Value> = answer.keyspaces.iter().map(as_json).collect();
                    output.line(json!({ "keyspaces": all }).to_string());
                }
                Format::Protobuf => output.message(&answer),
                Format::Fields => {
                    output.header(answer.header.as_ref());
                    for keyspace in &answer.keyspaces {
                        fields(&mut output, keyspace);
                        output.line("");
                    }
                }
            }
        }
        Command::Describe { name } => {
            let answer = client.keyspace_describe(KeyspaceDescribeRequest { name }).await?;
            print_one(&mut output, answer, "")?;
        }
        Command::Alter { name, settings } => alter(&client, &mut output, name, settings).await?,
        Command::Sync { name } => {
            let answer = client.keyspace_sync(KeyspaceSyncRequest { name: name.clone() }).await?;
            match output.format {
                Format::Simple => {
                    output.line(format!("all replicas of {name} are equal"));
                }
                Format::Json => output.line(json!({ "replicas": answer.replicas }).to_string()),
                Format::Protobuf => output.message(&answer),
                Format::Fields => {
                    output.header(answer.header.as_ref());
                    output.field("Replicas", answer.replicas);
                }
                Format::Table => return Err(output.unsupported()),
            }
        }
        Command::Delete { name, force } => {
            delete(&client, &mut output, name, force).await?;
        }
    }
    output.flush()
}

async fn delete(
    client: &Client,
    output: &mut Output,
    name: String,
    force: bool,
) -> Result<(), Failure> {
    let answer = client.keyspace_delete(KeyspaceDeleteRequest { name, force }).await?;
    let done = match answer.keyspace.as_ref().filter(|it| it.is_ledger()) {
        Some(ledger) => format!("deleted\n{}", ledger.shortage),
        None => "deleted".to_owned(),
    };
    print_one(output, answer, &done)
}

async fn alter(
    client: &Client,
    output: &mut Output,
    name: String,
    settings: Settings,
) -> Result<(), Failure> {
    let unchanged = KeyspaceAlterRequest { name: name.clone(), ..Default::default() };
    let request = settings.of_altered(name);
    if request == unchanged {
        return Err(Failure::arguments(
            "name a setting to change: see quorate keyspace alter --help",
        ));
    }
    let mut answer = client.keyspace_alter(request.clone()).await?;
    check_known(&answer, request.read_replicas, request.shards)?;
    if request.shards.is_none() {
        return print_one(output, answer, "changed");
    }
    let keyspace = shards::await_move(client, &request.name).await?;
    let now = keyspace.settings.unwrap_or_default().shards;
    if request.shards != Some(now) {
        return Err(Failure::new(
            ERROR,
            format!("somebody else has changed the keyspace to {now} shards meanwhile"),
        ));
    }
    let sharding = keyspace.sharding.clone().unwrap_or_default();
    let pinned = shards::pinned(&sharding).map_or_else(String::new, |text| format!("; {text}"));
    answer.keyspace = Some(keyspace);
    print_one(output, answer, &format!("changed; {} keys moved{pinned}", sharding.moved_keys))
}

async fn create(
    client: &Client,
    name: String,
    kind: Kind,
    settings: KeyspaceSettings,
) -> Result<KeyspaceResponse, Failure> {
    let request = KeyspaceCreateRequest { name, kind: kind.number(), settings: Some(settings) };
    let answer = client.keyspace_create(request).await?;
    check_known(&answer, Some(settings.read_replicas), Some(settings.shards))?;
    let created = answer.keyspace.as_ref().and_then(|keyspace| keyspace.settings);
    if created.is_some_and(|created| created.conflicts != settings.conflicts) {
        let why = "an older member created the keyspace without --conflicts: delete the keyspace, and upgrade all members";
        return Err(Failure::new(ERROR, why));
    }
    Ok(answer)
}
