//! `--session FILE`: commands that share a file are one session, whichever members they ask.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use clap::Args;
use quorate_client::data::{Guarantees, Session, SessionToken};
use quorate_client::{Client, Data};

use super::failure::{ERROR, Failure};

/// The session of the running command.
static SESSION: OnceLock<Session> = OnceLock::new();

/// The flags of a session.
#[derive(Debug, Clone, Args)]
pub struct Flags {
    /// For commands on keys: a file with a session token, which is created if it is missing. The session never sees an
    /// older state than before
    #[arg(long, global = true, value_name = "FILE")]
    session: Option<PathBuf>,
    /// What the session asks for: some of read-your-writes, monotonic-reads, monotonic-writes, writes-follow-reads
    /// [default: all]
    #[arg(long, global = true, value_name = "NAMES", requires = "session")]
    guarantees: Option<Guarantees>,
}

/// True if the running command has a session. It must then use `quorate.v1.Data`, because etcd's API carries no tokens.
pub fn is_used() -> bool {
    SESSION.get().is_some()
}

/// The keys of a client, in the session of the running command.
pub fn data(client: &Client) -> Data {
    match SESSION.get() {
        Some(session) => client.data().in_session(session),
        None => client.data(),
    }
}

impl Flags {
    /// Runs a command in the session of the file, if there is one. `is_on_keys` says whether the command can use a
    /// session.
    ///
    /// # Errors
    /// The command has failed, or the file cannot be used.
    pub async fn around(
        &self,
        is_on_keys: bool,
        command: impl Future<Output = Result<(), Failure>>,
    ) -> Result<(), Failure> {
        let Some(path) = &self.session else { return command.await };
        if !is_on_keys {
            return Err(Failure::arguments(
                "--session works with get, put, del, history, counter, set, hash and flag",
            ));
        }
        let (_, sent) = open(path).map_err(|why| Failure::arguments(unusable(path, &why)))?;
        let session =
            Session::from_token(sent.clone()).guarantees(self.guarantees.unwrap_or_default());
        let session = SESSION.get_or_init(|| session);
        // A failed command may have read something, too.
        let result = command.await;
        let saved = save(path, &sent, session.token()).map_err(|why| {
            Failure::new(ERROR, format!("the command has run, but {}", unusable(path, &why)))
        });
        result.and(saved)
    }
}

fn unusable(path: &Path, why: &str) -> String {
    format!("the session file {path:?} cannot be used: {why}")
}

/// Locks the file and reads its token. A file with anything else is never overwritten.
fn open(path: &Path) -> Result<(File, SessionToken), String> {
    let mut bytes = Vec::new();
    let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path);
    let file = file.and_then(|file| {
        if !file.metadata()?.is_file() {
            return Err(std::io::Error::other("it is no regular file"));
        }
        file.lock()?;
        (&file).take(2 * SessionToken::MAX_TEXT as u64).read_to_end(&mut bytes)?;
        Ok(file)
    });
    let file = file.map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&bytes);
    let token = text.trim_start_matches('\u{feff}').trim().parse();
    Ok((
        file,
        token.map_err(
            |_| "it holds no session token: name another file, or delete this one to begin a new session",
        )?,
    ))
}

/// Stores the token of an answer. Another command of the session may have stored its token meanwhile.
fn save(path: &Path, sent: &SessionToken, answer: SessionToken) -> Result<(), String> {
    if answer == *sent {
        return Ok(());
    }
    let (mut file, mut token) = open(path)?;
    token.answered(sent, answer).map_err(|error| error.to_string())?;
    let line = format!("{token}\n");
    let written = file.rewind().and_then(|()| file.write_all(line.as_bytes()));
    written.and_then(|()| file.set_len(line.len() as u64)).map_err(|error| error.to_string())
}
