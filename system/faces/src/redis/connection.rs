//! A connection: reads requests, carries them out in their order, and writes the replies.
//!
//! A client may send many requests before it reads the replies. Its writes to different keys begin at once, and wait
//! for the disks together. Reads of other replicas do so, too, but only after the writes before them, so that they see
//! these. The replies follow in the order of the requests. Unfinished operations on serial keys may take effect in any
//! order, so each command there ends before the next one begins.
//!
//! The replies of a client that does not read wait in memory up to a limit. Up to that limit, requests are read and
//! carried out, because many clients send a whole pipeline before they read the first reply.

use super::clients::Client;
use super::databases::{Database, Open};
use super::owed::{Owed, tell_all, tell_one};
use super::plan::Plan;
use super::reads::{Comparison, Question};
use super::session::Session;
use super::steps::{Keys as _, READS_AT_ONCE, Steps};
use super::strong::{COPY_BETWEEN, Strong};
use super::transaction::Transaction;
use super::unread::Unread;
use super::walk::Walk;
use super::{MAX_ARGUMENT, Redis, told};
use crate::transport::stream::Stream;
use bytes::{Bytes, BytesMut};
use quorate_host::Failure;
use quorate_host::eventual::{OnlyIf, Operation, Reading};
use quorate_member::audit;
use quorate_member::audit::{Audit, NamedCall};
use quorate_member::budget::SMALL_ANSWER;
use quorate_member::keyspace::Keyspaces;
use quorate_member::load::measure;
use quorate_resp::{ClientCommand, Command, Parser, Reply, ReplyMode};
use quorate_store::touch::Right;
use std::collections::{HashSet, VecDeque};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Bytes for which there is room before a read from the socket.
const READ_BUFFER: usize = 16 << 10;

/// The most bytes of an incomplete request.
const MAX_REQUEST: usize = 2 * MAX_ARGUMENT;

/// The most bytes of replies that wait for the client. Beyond that, its requests wait.
const MAX_UNREAD: usize = 64 << 20;

/// The most requests that wait for replicas at the same time.
const MAX_OWED: usize = 1_024;

/// What the client has said about the replies to its next requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Silence {
    No,
    ForOne,
    Yes,
}

/// A connection.
struct Connection {
    redis: Arc<Redis>,
    client: Arc<Client>,
    session: Session,
    transaction: Transaction,
    output: BytesMut,
    owed: VecDeque<Owed>,
    /// The keys of the writes among `owed`.
    written: HashSet<Bytes>,
    /// The number of keys that the reads among `owed` wait for.
    reads: usize,
    silence: Silence,
}

/// Serves a connection until it ends.
pub async fn serve(redis: Arc<Redis>, handles: Arc<Keyspaces>, stream: Stream) {
    let client = redis.clients.add(stream.addresses());
    let connection = Connection {
        session: Session::new(redis.clone(), handles, client.clone()),
        client: client.clone(),
        transaction: Transaction::default(),
        redis: redis.clone(),
        output: BytesMut::new(),
        owed: VecDeque::new(),
        written: HashSet::new(),
        reads: 0,
        silence: Silence::No,
    };
    tokio::select! {
        biased;
        () = connection.serve(stream) => {}
        () = client.killed.notified() => {}
    }
    redis.clients.remove(client.number);
}

impl Connection {
    async fn serve(mut self, stream: Stream) {
        let (mut reader, mut writer) = tokio::io::split(stream);
        let (mut parser, mut input) = (Parser::with_max_bulk(MAX_ARGUMENT), BytesMut::new());
        let (mut arguments, mut unread) = (Vec::new(), Unread::default());
        loop {
            let needs_more = unread.covers(self.output.len())
                && self.run_all(&mut parser, &mut input, &mut arguments).await;
            if self.session.is_closing() {
                // The client may have gone.
                let _ = writer.write_all_buf(&mut self.output).await;
                let _ = writer.shutdown().await;
                return;
            }
            input.reserve(READ_BUFFER);
            let (budget, length) = (&self.redis.service.budget, self.output.len());
            tokio::select! {
                biased;
                goes_on = unread.grow(budget, length), if length as u64 > SMALL_ANSWER => {
                    if !goes_on {
                        return;
                    }
                }
                written = writer.write_buf(&mut self.output), if !self.output.is_empty() => {
                    if written.is_err() {
                        return;
                    }
                }
                read = reader.read_buf(&mut input), if needs_more => {
                    match read {
                        Ok(0) | Err(_) => return,
                        Ok(_) => self.client.note_use(),
                    }
                }
            }
        }
    }

    /// Carries out the requests that have arrived. Returns false if the client must read replies first.
    async fn run_all(
        &mut self,
        parser: &mut Parser,
        input: &mut BytesMut,
        arguments: &mut Vec<Bytes>,
    ) -> bool {
        if input.is_empty() {
            return self.output.len() < MAX_UNREAD;
        }
        self.session.refresh().await;
        let (mut count, mut accesses, begun) = (0, Vec::new(), quorate_env::Instant::now());
        while self.output.len() < MAX_UNREAD && !self.session.is_closing() {
            parser.set_authenticated(self.session.is_authenticated());
            let error = match parser.read(input, arguments) {
                Ok(true) => {
                    count += 1;
                    let command = std::pin::pin!(self.run(arguments));
                    accesses.extend(measure::access_of(command).await.1);
                    continue;
                }
                Ok(false) if input.len() <= MAX_REQUEST => break,
                Ok(false) => {
                    format!("ERR Protocol error: a request has at most {MAX_REQUEST} bytes").into()
                }
                Err(error) => error.to_bytes(),
            };
            self.refuse(error).await;
            self.session.close();
        }
        self.settle().await;
        // The commands of a pipeline get their replies together, so they have one latency.
        self.redis.service.load.count(accesses, begun.elapsed());
        self.session.publish_count();
        self.redis.commands.fetch_add(count, Ordering::Relaxed);
        self.output.len() < MAX_UNREAD
    }

    /// Carries out a request.
    async fn run(&mut self, arguments: &[Bytes]) {
        let silence = self.silence;
        if silence == Silence::ForOne {
            self.silence = Silence::No;
        }
        // No reply is owed while the client wants none.
        let length = self.output.len();
        match self.redis.service.audit.clone() {
            Some(audit) => Box::pin(self.run_audited(&audit, arguments)).await,
            None => self.carry_out(arguments).await,
        }
        let on = || Command::Client(ClientCommand::Reply(ReplyMode::On));
        if silence != Silence::No && Command::parse(arguments) != Ok(on()) {
            self.settle().await;
            self.output.truncate(length);
        }
    }

    /// Carries out a request to its end, and records it in the audit log.
    async fn run_audited(&mut self, audit: &Audit, arguments: &[Bytes]) {
        let (name, user) = (super::audit::name(arguments).into(), self.session.user().cloned());
        let call = NamedCall { name, user, peer: self.client.peer() };
        let intent = match self.session.is_root() && super::audit::is_administrative(arguments) {
            true => audit.record_named_intent(&call).await,
            false => Ok(()),
        };
        let (redis, length) = (self.redis.clone(), self.output.len());
        let work = async {
            super::audit::note(arguments, &self.session, &self.transaction);
            match intent {
                Ok(()) => audit::without_notes(self.carry_out(arguments)).await,
                Err(why) => {
                    self.refuse(format!("ERR the audit log cannot be written: {why}")).await
                }
            }
            self.settle().await;
            super::audit::outcome(&self.output[length..])
        };
        audit.record_named(&redis.service.host, call, work, |outcome| *outcome).await;
    }

    async fn carry_out(&mut self, arguments: &[Bytes]) {
        if self.transaction.is_open() {
            let Connection { transaction, session, output, .. } = self;
            return Box::pin(transaction.take(session, arguments, output)).await;
        }
        let command = match Command::parse(arguments) {
            Ok(command) => command,
            Err(error) => return self.refuse(error.as_bytes()).await,
        };
        if let Err(why) = self.session.check_authentication(&command)
            && !Transaction::begins_despite(&command, why)
        {
            let why = why.to_owned();
            return self.refuse(why).await;
        }
        match Plan::of(command) {
            ControlFlow::Break(plan) => {
                if let Err(why) = self.begin(plan, arguments).await {
                    self.refuse(why).await;
                }
            }
            ControlFlow::Continue(other) => Box::pin(self.answer(other)).await,
        }
    }

    /// Answers a command that is not about keys.
    async fn answer(&mut self, command: Command) {
        self.settle().await;
        match command {
            Command::Client(ClientCommand::Reply(mode)) => {
                self.silence = match mode {
                    ReplyMode::On => Silence::No,
                    ReplyMode::Off => Silence::Yes,
                    ReplyMode::Skip if self.silence == Silence::Yes => Silence::Yes,
                    ReplyMode::Skip => Silence::ForOne,
                };
                if mode == ReplyMode::On {
                    self.reply().ok();
                }
            }
            Command::Multi => {
                self.transaction.open();
                self.reply().ok();
            }
            other => {
                if matches!(other, Command::Unwatch | Command::Reset) {
                    self.transaction = Transaction::default();
                }
                self.session.answer(other, &mut self.output).await;
            }
        }
    }

    /// Begins what a plan says. The reply may follow later.
    ///
    /// # Errors
    /// The reply, if nothing was begun.
    async fn begin(&mut self, plan: Plan, arguments: &[Bytes]) -> Result<(), String> {
        let database = self.session.open()?;
        self.session.check_keys(database.id(), &plan)?;
        let open = match database {
            Database::Eventual(open) => open,
            Database::Strong(it) => return Box::pin(self.run_strong(&it, plan, arguments)).await,
        };
        self.session.admit(&open)?;
        // A write could overtake a read that still waits for replicas, or a write to the same key.
        let must_wait = |key: &Bytes| self.written.is_empty() || self.written.contains(key);
        let overtakes = match &plan {
            Plan::Write(key, ..) => must_wait(key),
            Plan::Writes(all, _) => all.iter().any(|(key, _)| must_wait(key)),
            _reads_or_waits_anyway => false,
        };
        if self.owed.len() >= MAX_OWED
            || self.reads >= READS_AT_ONCE
            || !self.owed.is_empty() && (overtakes || !open.replica.may_pipeline())
        {
            self.settle().await;
        }
        let failed = |failure: Failure| told(&failure);
        let write =
            |key: &Bytes, operation| open.replica.begin_update(key, operation, (None, None));
        match plan {
            Plan::Write(_, Operation::Put { only_if: OnlyIf::Absent, .. }, _)
                if !open.is_serial =>
            {
                return Err(ONLY_SERIAL.to_owned());
            }
            Plan::Write(key, operation, told) => {
                let waiting = write(&key, operation).map_err(failed)?;
                self.owed.push_back(Owed::Write(waiting, told));
                self.written.insert(key);
            }
            Plan::Writes(operations, told) => {
                self.written.extend(operations.iter().map(|(key, _)| key.clone()));
                let begun = operations.into_iter().map(|(key, operation)| write(&key, operation));
                let begun = begun.collect::<Result<_, _>>().map_err(failed)?;
                self.owed.push_back(Owed::Writes(begun, told));
            }
            Plan::Read(key, question) => self.begin_read(&open, &key, question).await?,
            Plan::Reads(keys, comparison) => {
                Box::pin(self.begin_reads(&open, &keys, comparison)).await?
            }
            Plan::Steps(steps) => Box::pin(self.take_steps(&open, steps)).await?,
            Plan::Walk(Walk::Flush { all: true }) => {
                self.settle().await;
                Box::pin(self.session.flush_all()).await?;
                self.reply().ok();
            }
            Plan::Walk(walk) => {
                self.settle().await;
                let sees = |key: &Bytes| self.session.sees(open.keyspace.id, key);
                let mut reply = Reply::new(&mut self.output, self.session.protocol());
                Box::pin(walk.run(&open.replica, &sees, &mut reply)).await;
            }
            Plan::PutAllIfAbsent(_) => return Err(needs_agreement("MSETNX")),
            Plan::Watch(_) => return Err(needs_agreement("a transaction")),
        }
        Ok(())
    }

    /// Carries out a command in a strong keyspace. No reply is owed there, because each command ends before the next
    /// one begins.
    async fn run_strong(
        &mut self,
        strong: &Strong,
        plan: Plan,
        arguments: &[Bytes],
    ) -> Result<(), String> {
        if let Plan::Walk(Walk::Flush { all: true }) = plan {
            return self.session.flush_all().await.map(|()| self.reply().ok());
        }
        let response = self.session.execute_one(strong, arguments.to_vec()).await?;
        if let Plan::Watch(keys) = plan {
            self.transaction.watch(&self.session, strong.id(), keys, response.revision)?;
        }
        self.output.extend(response.replies);
        Ok(())
    }

    async fn begin_read(
        &mut self,
        open: &Open,
        key: &Bytes,
        question: Question,
    ) -> Result<(), String> {
        self.settle_writes().await;
        match open.replica.begin_read(key, None).map_err(|error| told(&error))? {
            Reading::Asked(waiting) => {
                self.reads += 1;
                self.owed.push_back(Owed::Read(waiting, question));
            }
            Reading::Local(state) => {
                self.settle().await;
                tell_one(&question, state.as_ref(), &mut self.reply());
            }
        }
        Ok(())
    }

    async fn begin_reads(
        &mut self,
        open: &Open,
        keys: &[Bytes],
        comparison: Comparison,
    ) -> Result<(), String> {
        if keys.len() > READS_AT_ONCE {
            self.settle().await;
            let states = open.read(&keys.iter().collect::<Vec<_>>()).await;
            tell_all(&comparison, &states.map_err(|ended| ended.0)?, &mut self.reply());
            return Ok(());
        }
        self.settle_writes().await;
        self.reads += keys.len();
        let begun = keys.iter().map(|key| open.replica.begin_read(key, None));
        let begun = begun.collect::<Result<Vec<_>, _>>().map_err(|error| told(&error))?;
        let holds_values = begun.iter().any(|reading| matches!(reading, Reading::Local(_)));
        self.owed.push_back(Owed::Reads(begun, comparison));
        if holds_values {
            self.settle().await;
        }
        Ok(())
    }

    async fn take_steps(&mut self, open: &Arc<Open>, steps: Steps) -> Result<(), String> {
        self.settle().await;
        let target = match &steps {
            Steps::Copy { to, database, .. } => {
                let target = database.map(|number| self.session.open_database(number));
                let target = match target.transpose()? {
                    None => open.clone(),
                    Some(Database::Eventual(target)) => target,
                    Some(Database::Strong(_)) => return Err(format!("ERR {COPY_BETWEEN}")),
                };
                self.session.check_key(target.keyspace.id, to, Right::Write)?;
                target
            }
            Steps::MoveMember { .. } | Steps::StoreSets { .. } | Steps::Rename { .. } => {
                open.clone()
            }
        };
        steps.run::<Open>(open, &target, &mut self.reply()).await;
        Ok(())
    }

    async fn refuse(&mut self, why: impl AsRef<[u8]>) {
        self.settle().await;
        self.reply().error(why);
    }

    async fn settle_writes(&mut self) {
        if !self.written.is_empty() {
            self.settle().await;
        }
    }

    /// Writes all replies that wait for replicas.
    async fn settle(&mut self) {
        self.written.clear();
        self.reads = 0;
        if !self.owed.is_empty() {
            // Without the box, each command would copy this large future several times.
            Box::pin(async {
                while let Some(owed) = self.owed.pop_front() {
                    owed.tell(&mut self.reply()).await;
                }
            })
            .await;
        }
    }

    fn reply(&mut self) -> Reply<'_> {
        Reply::new(&mut self.output, self.session.protocol())
    }
}

fn needs_agreement(what: &str) -> String {
    format!(
        "ERR {what} needs replicas that agree, and those of an eventual or a causal keyspace do not: use a strong keyspace"
    )
}

/// The reply to `SET` with `NX` in a database of plain keys.
const ONLY_SERIAL: &str = "ERR SET with NX needs replicas that agree: use a strong keyspace, or serial keys, which a member serves with --redis-db NUMBER=KEYSPACE:serial";
