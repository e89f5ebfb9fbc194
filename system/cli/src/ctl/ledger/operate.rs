//! `ledger status`, `key`, `approve` and `erase`: the commands of those who run replicas.

use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use clap::Args;
use quorate_client::native::{
    LedgerBlock, LedgerDescribeRequest, LedgerInstruction, LedgerReplica,
};
use quorate_host::ledger::keys;
use quorate_ledger::{Instruction, Note, Policy, PrivateKey, PublicKey, Roster};
use serde_json::json;

use super::print;
use super::trust::Opened;
use crate::columns;
use crate::ctl::failure::{ERROR, Failure, IO};
use crate::ctl::global::Global;
use crate::ctl::output::Output;

/// How long `approve` waits for the new epoch, once a quorum has approved it.
const PATIENCE: Duration = Duration::from_secs(10);

/// Print the public key of a member, or make a key for a writer
#[derive(Debug, Args)]
#[command(
    after_help = "A member signs in all ledgers with the keys in its data directory. Run the command as the user of the member.

Examples:
  quorate ledger key --data-dir quorate-data/n5
  quorate ledger key --data-dir quorate-data/n2 --new
  quorate ledger key --writer alice alice.key"
)]
#[command(group(clap::ArgGroup::new("whose").required(true)))]
pub struct Key {
    /// The data directory of the member; a key is created if it has none
    #[arg(long, value_name = "DIR", value_parser = data_dir, group = "whose")]
    data_dir: Option<PathBuf>,
    /// Create another key for the member. A ledger takes it when its replicas approve: see `ledger approve`
    #[arg(long, conflicts_with = "writer")]
    new: bool,
    /// Create a key with this name for `ledger append --sign`, in this new file
    #[arg(long, num_args = 2, value_names = ["NAME", "FILE"], group = "whose")]
    writer: Vec<String>,
}

/// Vote for other replicas or other keys, as the operator of a replica
#[derive(Debug, Args)]
#[command(
    after_help = "The roster changes when a quorum of the replicas has approved the same one. Old proofs still verify.
Take each key from its owner, who gets it with `quorate ledger key`.

Examples:
  # Replace n4 by n5
  quorate ledger approve --keyspace audit --data-dir quorate-data/n1 --remove n4 --add n5@HEX+ID+KEY
  # Give n2 its new key
  quorate ledger approve --keyspace audit --data-dir quorate-data/n1 --add n2@HEX+ID+KEY"
)]
pub struct Approve {
    /// The data directory of the member that votes, whose key signs the vote; may be repeated
    #[arg(long, value_name = "DIR", value_parser = data_dir, required = true)]
    data_dir: Vec<PathBuf>,
    /// The public key of a new replica, or the new key of a replica; may be repeated
    #[arg(long, value_name = "KEY", required_unless_present = "remove")]
    add: Vec<PublicKey>,
    /// The name or the id of a replica that leaves; may be repeated
    #[arg(long, value_name = "MEMBER")]
    remove: Vec<String>,
}

/// Remove a member's copy of a ledger for good, as its operator
#[derive(Debug, Args)]
#[command(
    after_help = "A replica keeps its copy when it leaves the roster, and when the keyspace is deleted. After a deletion, name the ledger by its
origin, which the log of the member has.

Example:
  quorate ledger erase --keyspace audit --data-dir quorate-data/n4"
)]
pub struct Erase {
    /// The data directory of the member, whose key signs the instruction; may be repeated
    #[arg(long, value_name = "DIR", value_parser = data_dir, required = true)]
    data_dir: Vec<PathBuf>,
}

/// Also takes the directory of a member of `quorate up`, which has the log and the data directory.
fn data_dir(text: &str) -> Result<PathBuf, std::convert::Infallible> {
    let path = Path::new(text);
    Ok(if path.join("node.log").is_file() && path.join("data").is_dir() {
        path.join("data")
    } else {
        path.to_owned()
    })
}

fn random() -> [u8; 32] {
    let mut bytes = [0; 32];
    quorate_env::fill_random(&mut bytes);
    bytes
}

pub fn key(Key { data_dir, new, writer }: &Key, output: &mut Output) -> Result<(), Failure> {
    let key = match (data_dir, &writer[..]) {
        (Some(data_dir), _) => {
            keys::newest(data_dir, *new).map_err(|why| Failure::new(ERROR, why))?
        }
        (None, [.., name, path]) => {
            let key = PrivateKey::new(name, &random())?;
            let file =
                std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
            let written = file.and_then(|mut file| {
                writeln!(file, "{}", key.secret()).and_then(|()| file.sync_all())
            });
            written
                .map(|()| key)
                .map_err(|error| Failure::new(IO, format!("cannot create {path}: {error}")))?
        }
        (None, _) => unreachable!("clap asks for one of them"),
    };
    print(output, key.public().to_string(), &json!({"key": key.public().to_string()}));
    Ok(())
}

/// The newest key of each member, and its id.
fn operators(directories: &[PathBuf]) -> Result<Vec<(u64, PrivateKey)>, Failure> {
    let newest = |directory: &Path| {
        let key = keys::load(directory)?.pop();
        let found = key.and_then(|key| Some((keys::member_of(key.public())?.0, key)));
        found.ok_or_else(|| {
            format!(
                "{} is not the data directory of a member that keeps a ledger",
                directory.display()
            )
        })
    };
    directories.iter().map(|it| newest(it).map_err(|why| Failure::new(ERROR, why))).collect()
}

async fn instruct(
    opened: &Opened,
    policy: &Policy,
    (member, key): &(u64, PrivateKey),
    roster: Option<Roster>,
) -> Result<(), Failure> {
    let instruction = Instruction::new(policy.origin(), policy.epoch().number, random(), roster);
    let note = Note::signed(instruction.to_string(), [key]).to_string();
    Ok(opened
        .client
        .ledger_instruct(LedgerInstruction { member: *member, note })
        .await
        .map(drop)?)
}

impl Approve {
    fn roster(&self, policy: &Policy) -> Result<Roster, Failure> {
        let mut all = policy.epoch().roster.keys().clone();
        for name in &self.remove {
            let is_it = |key: &PublicKey| {
                key.name() == name || key.name().split('@').any(|part| part == name)
            };
            let had = |epoch: &quorate_ledger::Epoch| epoch.roster.keys().values().any(is_it);
            if !policy.epochs().iter().any(had) {
                let names = Vec::from_iter(all.values().map(PublicKey::name)).join(", ");
                return Err(Failure::arguments(format!(
                    "the roster has no replica {name:?}: it has {names}"
                )));
            }
            let named = Vec::from_iter(all.values().filter(|key| is_it(key)).map(PublicKey::name));
            if named.len() > 1 {
                return Err(Failure::arguments(format!(
                    "{name:?} names {}: remove one by its id",
                    named.join(" and ")
                )));
            }
            all.retain(|_, key| !is_it(key));
        }
        for key in &self.add {
            let why = || {
                format!(
                    "{} is not the key of a member: quorate ledger key --data-dir prints one",
                    key.name()
                )
            };
            all.insert(keys::member_of(key).ok_or_else(|| Failure::arguments(why()))?, key.clone());
        }
        Ok(Roster::new(all)?)
    }
}

pub async fn approve(
    arguments: &Approve,
    opened: &Opened,
    output: &mut Output,
) -> Result<(), Failure> {
    let operators = operators(&arguments.data_dir)?;
    opened.ledger.checkpoint().await?;
    let policy = opened.policy();
    let (roster, present) = (arguments.roster(&policy)?, &policy.epoch().roster);
    let (quorum, mut votes, text) = (present.quorum(), 0, roster.to_string());
    for operator in operators.iter().filter(|_| roster != *present) {
        instruct(opened, &policy, operator, Some(roster.clone())).await?;
        opened.ledger.checkpoint().await?;
        let described = opened.client.ledger_describe(LedgerDescribeRequest {}).await?;
        let approving = described.replicas.iter().filter(|it| it.approves == text).count();
        votes = if described.epoch > policy.epoch().number { quorum } else { approving };
        if votes >= quorum {
            break;
        }
    }
    let begun = Instant::now();
    while votes >= quorum && opened.policy().epoch().roster != roster && begun.elapsed() < PATIENCE
    {
        opened.ledger.checkpoint().await?;
    }
    let (epoch, is_done) =
        (opened.policy().epoch().number, opened.policy().epoch().roster == roster);
    let mut names = Vec::from_iter(roster.keys().values().map(PublicKey::name));
    names.sort_unstable();
    let names = names.join(" ");
    let words = match is_done {
        true => format!("epoch {epoch} has the roster {names}"),
        false => format!("{votes} replicas approve the roster {names}, and {quorum} must"),
    };
    print(output, words, &json!({"epoch": epoch, "roster": text, "inForce": is_done}));
    Ok(())
}

pub async fn erase(
    Erase { data_dir }: &Erase,
    opened: &Opened,
    output: &mut Output,
) -> Result<(), Failure> {
    let operators = operators(data_dir)?;
    for operator in &operators {
        // The endpoint may have no replica any more, so the newest epoch is only fetched if it is needed.
        if let Err(refusal) = instruct(opened, &opened.policy(), operator, None).await {
            let epoch = opened.policy().epoch().number;
            if opened.ledger.local_checkpoint().await.is_err()
                || opened.policy().epoch().number == epoch
            {
                return Err(refusal);
            }
            instruct(opened, &opened.policy(), operator, None).await?;
        }
        let policy = opened.policy();
        let (name, origin) = (operator.1.public().name(), policy.origin());
        print(
            output,
            format!("{name} has erased {origin}"),
            &json!({"member": format!("{:x}", operator.0), "origin": origin}),
        );
        output.flush()?;
    }
    Ok(())
}

/// A replica as a row of the status, and for programs.
fn replica(
    LedgerReplica { member, name, key, primary, signed, size, approves }: &LedgerReplica,
) -> (Vec<String>, serde_json::Value) {
    let yes = |is: &bool| if *is { "yes" } else { "" }.to_owned();
    let approved =
        Vec::from_iter(approves.lines().filter_map(|line| line.split([' ', '@']).nth(2)));
    let heard = size.map_or_else(|| "silent".to_owned(), |size| size.to_string());
    let row = vec![name.clone(), yes(primary), yes(signed), heard, key.clone(), approved.join(" ")];
    let member = format!("{member:x}");
    (
        row,
        json!({"member": member, "name": name, "key": key, "primary": primary, "signed": signed, "size": size, "approves": approves}),
    )
}

pub async fn status(global: &Global, output: &mut Output) -> Result<(), Failure> {
    let it = global.client()?.ledger_describe(LedgerDescribeRequest {}).await?;
    let name = |id: u64| {
        it.replicas
            .iter()
            .find(|it| it.member == id)
            .map_or_else(|| format!("{id:x}"), |it| it.name.clone())
    };
    let block = |LedgerBlock { number, hash, member, first, entries, .. }: &LedgerBlock| {
        let (hash, by) = (
            BASE64_STANDARD.encode(hash),
            if *member == 0 { "restored".to_owned() } else { name(*member) },
        );
        let row = vec![
            number.to_string(),
            first.to_string(),
            entries.to_string(),
            by.clone(),
            hash.clone(),
        ];
        (
            row,
            json!({"number": number, "first": first, "entries": entries, "takenBy": by, "hash": hash}),
        )
    };
    let (replica_rows, replicas): (Vec<_>, Vec<_>) = it.replicas.iter().map(replica).unzip();
    let (block_rows, blocks): (Vec<_>, Vec<_>) = it.blocks.iter().map(block).unzip();
    let problem = if it.problem.is_empty() {
        String::new()
    } else {
        format!(", which has stopped: {}", it.problem)
    };
    let text = format!(
        "origin   {}\nentries  {} ({} bytes)\nepoch    {}, view {}\nquorum   {} of {}\nseen by  {}{problem}\n\n{}\n{}",
        it.origin,
        it.entries,
        it.bytes,
        it.epoch,
        it.view,
        it.quorum,
        it.replicas.len(),
        name(it.member),
        columns::table(
            &["REPLICA", "PRIMARY", "SIGNED", "ENTRIES", "KEY", "APPROVES"],
            replica_rows
        ),
        columns::table(
            &["BLOCK", "FIRST", "ENTRIES", "TAKEN BY", "HASH"],
            block_rows.into_iter().take(5)
        ),
    );
    let json = json!({
        "origin": it.origin, "entries": it.entries, "bytes": it.bytes, "epoch": it.epoch, "view": it.view, "quorum": it.quorum,
        "seenBy": name(it.member), "problem": Some(&it.problem).filter(|it| !it.is_empty()), "replicas": replicas, "blocks": blocks,
    });
    print(output, text.trim_end(), &json);
    Ok(())
}
