//! What the commands remember of ledgers: for each origin a file `NAME/HEX` with the policy and the newest checkpoint.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorate_client::Client;
use quorate_client::ledger::{Ledger, Policy, Trusted};
use quorate_client::native::LedgerDescribeRequest;

use super::files;
use crate::ctl::failure::Failure;
use crate::ctl::global::Global;

/// A ledger whose client knows what earlier commands have verified. It has a policy.
pub struct Opened {
    pub client: Client,
    pub ledger: Ledger,
    /// False if the name had another origin before, and the user has not accepted this one. Nothing is saved then.
    is_trusted: bool,
}

/// What a command does with a ledger whose name other origins had before.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Other {
    Refuse,
    /// Uses it, and does not remember it.
    Warn,
    Accept,
}

/// The file of an origin, or the directory of a name; `None` without a home, or for a text that is neither.
fn place_of(name: &str) -> Option<PathBuf> {
    let set =
        |variable| std::env::var_os(variable).map(PathBuf::from).filter(|it| it.is_absolute());
    let state = set("XDG_STATE_HOME").or_else(|| Some(set("HOME")?.join(".local/state")))?;
    let is_plain = |part: &str| part.starts_with(|it: char| it.is_ascii_alphanumeric());
    name.split('/').all(is_plain).then(|| state.join("quorate/ledgers").join(name))
}

fn remembered(origin: &str) -> Result<Option<Trusted>, Failure> {
    let read = place_of(origin).filter(|path| path.is_file()).map(|path| files::read_policy(&path));
    read.transpose().map_err(|mut failure| {
        failure
            .message
            .iter_mut()
            .for_each(|it| it.push_str("; delete the file to forget this ledger"));
        failure
    })
}

/// The origins that are remembered under a name.
fn origins(name: &str) -> Vec<String> {
    let entries =
        place_of(name).and_then(|directory| directory.read_dir().ok()).into_iter().flatten();
    let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    names.filter(|it| !it.contains('.')).map(|hex| format!("{name}/{hex}")).collect()
}

impl Opened {
    /// The ledger in `--keyspace`, or else the one of the policy.
    pub async fn new(
        global: &Global,
        policy: Option<&Path>,
        other: Other,
    ) -> Result<Opened, Failure> {
        let pinned = policy.map(files::read_policy).transpose()?;
        let name = global.keyspace()?.or(pinned.as_ref().map(|it| it.policy.origin()));
        let name =
            name.ok_or_else(|| Failure::arguments("name the ledger with --keyspace"))?.to_owned();
        Opened::named(&global.client_of_cluster()?, &name, pinned, other).await
    }

    /// The ledger with this name or origin.
    pub async fn named(
        client: &Client,
        name: &str,
        pinned: Option<Trusted>,
        other: Other,
    ) -> Result<Opened, Failure> {
        let (ledger, client, known) = (client.ledger(name)?, client.keyspace(name)?, origins(name));
        let accepts_any = other != Other::Refuse;
        let origin = match (&pinned, &known[..]) {
            (Some(pinned), _) => pinned.policy.origin().to_owned(),
            (None, []) => name.to_owned(),
            (None, [only]) if !accepts_any => only.clone(),
            (None, [first, ..]) => {
                let told = client.ledger_describe(LedgerDescribeRequest {}).await?.origin;
                // With the first one, the member explains the difference.
                if accepts_any || known.contains(&told) { told } else { first.clone() }
            }
        };
        let is_trusted =
            other != Other::Warn || pinned.is_some() || known.is_empty() || known.contains(&origin);
        if !is_trusted {
            eprintln!(
                "Warning: {name} is {origin} now, and was {}: check its keys, and run quorate ledger trust",
                known[0]
            );
        }
        for later in known.iter().filter(|it| **it != origin) {
            if remembered(later)?.is_some_and(|it| it.policy.had_origin(&origin)) {
                eprintln!(
                    "Warning: {origin} was restored as {later}, so the name {name} has two histories"
                );
            }
        }
        let trusted = match (remembered(&origin)?, pinned) {
            (Some(mut stored), Some(pinned)) => {
                Arc::make_mut(&mut stored.policy).follow(&pinned.policy).map(|()| Some(stored))?
            }
            (stored, pinned) => stored.or(pinned),
        };
        match trusted {
            Some(trusted) => ledger.trust(trusted),
            None => {
                let origin = ledger.local_checkpoint().await?.checkpoint.origin.clone();
                if !accepts_any && origin != name {
                    eprintln!(
                        "Trusting {origin}, which is seen for the first time. --policy names the keys to expect."
                    );
                }
            }
        }
        Ok(Opened { client, ledger, is_trusted })
    }

    pub fn policy(&self) -> Arc<Policy> {
        self.ledger.trusted().expect("it has one since it was opened").policy
    }

    /// Stores what the client has verified, unless another command has stored more. A failure is only reported.
    pub fn save(&self) {
        let progress = |it: &Trusted| {
            (it.newest.as_ref().map(|it| it.checkpoint.size), it.policy.epochs().len())
        };
        let Some(trusted) =
            self.ledger.trusted().filter(|it| self.is_trusted && it.newest.is_some())
        else {
            return;
        };
        let Some(path) = place_of(trusted.policy.origin()) else { return };
        let store = || {
            let directory = path.parent().expect("an origin has two parts");
            std::fs::create_dir_all(directory)?;
            let lock = std::fs::File::open(directory)?;
            lock.lock()?;
            match files::read_policy(&path)
                .is_ok_and(|stored| progress(&stored) >= progress(&trusted))
            {
                true => Ok(()),
                false => quorate_storage::files::replace(&path, trusted.to_string().as_bytes()),
            }
        };
        if let Err(error) = store() {
            eprintln!(
                "Warning: the checkpoint cannot be remembered in {}: {error}",
                path.display()
            );
        }
    }
}
