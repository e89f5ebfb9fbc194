//! `WATCH`, `MULTI` and `EXEC`: what a connection collects for a transaction.
//!
//! Only `EXEC` refuses a transaction, also in a database that has none. A member cannot tell whether a client has read an error for `MULTI`. If it has
//! not, its commands would run one by one. If it has, it sends no `EXEC`, and its later commands must not wait for one.

use super::databases::Database;
use super::plan::Plan;
use super::session::Session;
use super::strong::WALK_IN_TRANSACTION;
use bytes::{Bytes, BytesMut};
use quorate_resp::errors::{NESTED_MULTI, TRANSACTION_ABORTED, WATCH_IN_MULTI};
use quorate_resp::{ClientCommand, Command, CommandError, Reply};
use quorate_wire::native::v1::{RedisCommand, RedisWatch};
use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};

/// What an argument or a watched key costs besides its bytes.
const OVERHEAD: usize = 16;

/// The error for watches that a transaction could not check.
const OTHER_KEYSPACE: &str = "ERR keys of another database are watched, and a transaction has one keyspace: send UNWATCH first";

/// The reply to `EXEC` in an eventual or a causal keyspace.
const ONLY_STRONG: &str = "EXECABORT Transaction discarded because a transaction needs replicas that agree, and those of an eventual or a causal keyspace do not: use a strong keyspace, or a pipeline without a transaction";

/// A request after `MULTI`.
enum Queued {
    /// A command about keys, which a replica runs.
    Keys(Vec<Bytes>),
    /// A command about the connection or the server, which is answered after the commit.
    Other(Command),
    /// A command with wrong arguments, whose error is a part of the reply to `EXEC`.
    Wrong(CommandError),
}

/// The transaction of a connection.
#[derive(Default)]
pub struct Transaction {
    /// The watched keys, each with the revision of its first `WATCH`.
    watches: BTreeMap<Bytes, i64>,
    /// The keyspace of the watched keys.
    keyspace: u64,
    /// `None` before `MULTI`.
    queue: Option<Vec<Queued>>,
    /// A request could not be queued, so `EXEC` runs nothing.
    is_refused: bool,
    /// The bytes of the watches and the queue.
    bytes: usize,
}

impl Transaction {
    /// True between `MULTI` and `EXEC`.
    pub fn is_open(&self) -> bool {
        self.queue.is_some()
    }

    /// True for `MULTI` while the member cannot judge rights. That may pass before the next command, which must not run by itself then.
    pub fn begins_despite(command: &Command, refusal: &str) -> bool {
        *command == Command::Multi && refusal.starts_with("TRYAGAIN")
    }

    /// Begins to queue commands.
    pub fn open(&mut self) {
        self.queue = Some(Vec::new());
    }

    /// The arguments of the queued commands about keys.
    pub fn commands(&self) -> impl Iterator<Item = &Vec<Bytes>> {
        self.queue.iter().flatten().filter_map(|queued| match queued {
            Queued::Keys(arguments) => Some(arguments),
            Queued::Other(_) | Queued::Wrong(_) => None,
        })
    }

    /// Watches keys of a keyspace from a revision on.
    ///
    /// # Errors
    /// The reply.
    pub fn watch(
        &mut self,
        session: &Session,
        keyspace: u64,
        mut keys: Vec<Bytes>,
        revision: i64,
    ) -> Result<(), String> {
        self.check_keyspace(keyspace)?;
        keys.retain(|key| !self.watches.contains_key(key));
        let keys = self.keep(session, &keys)?;
        self.watches.extend(keys.into_iter().map(|key| (key, revision)));
        self.keyspace = keyspace;
        Ok(())
    }

    fn check_keyspace(&self, keyspace: u64) -> Result<(), String> {
        let is_same = self.watches.is_empty() || self.keyspace == keyspace;
        if is_same { Ok(()) } else { Err(OTHER_KEYSPACE.to_owned()) }
    }

    /// Counts arguments towards the limit, and copies them: the originals keep the whole input buffer in memory.
    fn keep(&mut self, session: &Session, arguments: &[Bytes]) -> Result<Vec<Bytes>, String> {
        let more: usize = arguments.iter().map(|argument| argument.len() + OVERHEAD).sum();
        let (bytes, limit) = (self.bytes + more, session.service().limits.max_request_bytes);
        if bytes > limit {
            return Err(format!(
                "ERR the transaction would have {bytes} bytes, the limit is {limit}: split it, or raise --max-request-bytes"
            ));
        }
        self.bytes = bytes;
        Ok(arguments.iter().map(|argument| Bytes::copy_from_slice(argument)).collect())
    }

    /// Answers a request after `MULTI`.
    pub async fn take(
        &mut self,
        session: &mut Session,
        arguments: &[Bytes],
        output: &mut BytesMut,
    ) {
        let protocol = session.protocol();
        let mut reply = Reply::new(output, protocol);
        match Command::parse(arguments) {
            Ok(Command::Exec) => {
                if let Err(why) = std::mem::take(self).execute(session, output).await {
                    Reply::new(output, protocol).error(why);
                }
            }
            Ok(Command::Discard) => {
                *self = Transaction::default();
                reply.ok();
            }
            Ok(command @ (Command::Reset | Command::Quit | Command::FromBrowser)) => {
                *self = Transaction::default();
                session.answer(command, output).await;
            }
            Ok(Command::Multi) => reply.error(NESTED_MULTI),
            Ok(Command::Watch(_)) => reply.error(WATCH_IN_MULTI),
            Err(error) if error.refuses_queueing() => {
                self.is_refused = true;
                if arguments[0].eq_ignore_ascii_case(b"exec") {
                    *self = Transaction::default();
                }
                reply.error(error);
            }
            Ok(_) | Err(_) => match self.admit(session, arguments) {
                Ok(queued) => {
                    self.queue.get_or_insert_default().push(queued);
                    reply.simple("QUEUED");
                }
                Err(why) => {
                    self.is_refused = true;
                    reply.error(why);
                }
            },
        }
    }

    /// Decides whether a request can be a part of the transaction.
    fn admit(&mut self, session: &mut Session, arguments: &[Bytes]) -> Result<Queued, String> {
        let arguments = self.keep(session, arguments)?;
        let command = match Command::parse(&arguments) {
            Ok(command) => command,
            Err(error) => return Ok(Queued::Wrong(error)),
        };
        session.check_authentication(&command)?;
        match Plan::of(command) {
            Break(Plan::Walk(_)) => Err(format!("ERR {WALK_IN_TRANSACTION}")),
            Break(plan) => {
                let keyspace = session.open()?.id();
                session.check_keys(keyspace, &plan)?;
                Ok(Queued::Keys(arguments))
            }
            Continue(Command::Absent(absent)) => Err(absent.to_string()),
            Continue(
                Command::Select(_)
                | Command::Auth { .. }
                | Command::Hello { .. }
                | Command::Client(
                    ClientCommand::Reply(_)
                    | ClientCommand::List(_)
                    | ClientCommand::Kill { .. }
                    | ClientCommand::KillAddress(_),
                ),
            ) => Err("ERR Command not allowed inside a transaction: send it before MULTI".into()),
            Continue(other) => Ok(Queued::Other(other)),
        }
    }

    async fn execute(self, session: &mut Session, output: &mut BytesMut) -> Result<(), String> {
        session.check_authentication(&Command::Exec)?;
        let strong = match session.open()? {
            Database::Eventual(_) => return Err(ONLY_STRONG.to_owned()),
            Database::Strong(_) if self.is_refused => return Err(TRANSACTION_ABORTED.to_owned()),
            Database::Strong(strong) => strong,
        };
        self.check_keyspace(strong.id())?;
        let commands =
            self.commands().cloned().map(|arguments| RedisCommand { arguments }).collect();
        let watches = self.watches.into_iter().map(|(key, revision)| RedisWatch { key, revision });
        let watches = watches.collect();
        let response = session.execute(&strong, commands, watches).await?;
        let (protocol, queue) = (session.protocol(), self.queue.unwrap_or_default());
        if response.aborted {
            Reply::new(output, protocol).null_array();
            return Ok(());
        }
        Reply::new(output, protocol).array(queue.len());
        let mut replies = response.replies.into_iter();
        for queued in queue {
            match queued {
                Queued::Keys(_) => output.extend(replies.next()),
                Queued::Other(command) => session.answer(command, output).await,
                Queued::Wrong(error) => Reply::new(output, protocol).error(error),
            }
        }
        Ok(())
    }
}
