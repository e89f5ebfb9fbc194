//! Sends requests to both servers at once and finds the first response that differs.

use std::time::{Duration, Instant};

use quorate_wire::etcd::etcdserverpb::TxnRequest;
use tokio::task::JoinHandle;

use super::access;
use super::counts::Counts;
use super::etcdctl;
use super::execute::{Answer, Side};
use super::generate::{Seen, Source};
use super::op::{BASE, Caller, Op, QueueOp, Request, STREAMS};
use super::server::{Failure, Server};
use super::watch::{Received, Stream, lock};

/// How long it may take until the streams of both servers have sent the same events.
const SETTLE: Duration = Duration::from_secs(5);

/// The time between two comparisons of the streams.
const COMPARE_INTERVAL: Duration = Duration::from_millis(2);

/// etcd serves watchers that start in the past every 100 ms. After this time it has sent them everything.
const SYNCED: Duration = Duration::from_millis(250);

/// The time for the events of answered requests to arrive.
const EVENTS_TIME: Duration = Duration::from_millis(20);

/// The time for the events of one request to arrive, in episodes that wait after each request.
const REQUEST_EVENTS_TIME: Duration = Duration::from_millis(12);

/// A call without a response after this time, whose key is in the wait queue of both servers, counts as waiting.
const WAIT_THRESHOLD: Duration = Duration::from_millis(150);

/// The result of a call that waits.
const WAITING: &str = "waits";

/// The number of requests between two comparisons of the streams.
const REQUESTS_PER_COMPARISON: usize = 25;

/// How often a request for progress is repeated. etcd drops such requests while a watcher is behind.
const PROGRESS_ATTEMPTS: usize = 8;

/// A difference, with the requests that led to it.
#[derive(Clone, Debug)]
pub struct Difference {
    /// All requests since the store was empty.
    pub ops: Vec<Request>,
    /// Whether both servers got time after every request.
    pub lockstep: bool,
    /// The last response of etcd.
    pub etcd: String,
    /// The response of Quorate.
    pub quorate: String,
}

/// The result of an episode.
#[derive(Debug)]
pub struct Outcome {
    /// The number of requests.
    pub sent: usize,
    /// The number of requests that etcd refused.
    pub refused: usize,
    /// The first difference.
    pub difference: Option<Difference>,
}

/// The two compared servers.
pub struct Pair {
    etcd: Side,
    quorate: Side,
    trace: bool,
    /// When the last watcher with a start revision was created.
    watched: Instant,
    /// The number of watchers requested on each stream.
    asked: [usize; STREAMS],
    lockstep: bool,
    /// Counters of requests and events.
    pub counts: Counts,
}

impl Pair {
    /// Two running servers.
    pub fn new(etcd: Server, quorate: Server, trace: bool) -> Pair {
        let (etcd, quorate) = (Side::new(etcd), Side::new(quorate));
        Pair {
            etcd,
            quorate,
            trace,
            watched: Instant::now(),
            asked: [0; STREAMS],
            lockstep: false,
            counts: Counts::default(),
        }
    }

    async fn begin(&mut self, lockstep: bool) -> Result<(), Failure> {
        self.asked = [0; STREAMS];
        self.lockstep = lockstep;
        (self.etcd.headers, self.quorate.headers) = (lockstep, lockstep);
        tokio::try_join!(self.etcd.begin(), self.quorate.begin()).map(|_| ())
    }

    /// Ends a watch stream on both servers. The next watcher opens a new one.
    fn end_stream(&mut self, stream: usize, count: bool) {
        if let (Some(watch), true) = (&self.etcd.streams[stream], count) {
            watch.count(&mut self.counts);
        }
        self.asked[stream] = 0;
        (self.etcd.streams[stream], self.quorate.streams[stream]) = (None, None);
    }

    /// Generates and sends up to `length` requests. Stops at the first difference.
    pub async fn episode(
        &mut self,
        length: usize,
        lockstep: bool,
        source: &mut Source,
    ) -> Result<Outcome, Failure> {
        self.begin(lockstep).await?;
        let mut outcome = Outcome { sent: 0, refused: 0, difference: None };
        let mut ops = Vec::new();
        let mut seen = Seen::START;
        for number in 1..=length {
            let request = source.next(&seen);
            if self.trace {
                println!("{}", etcdctl::command(&request));
            }
            ops.push(request.clone());
            outcome.sent += 1;
            let last = number % REQUESTS_PER_COMPARISON == 0 || number == length;
            let began = Instant::now();
            let (etcd, texts) = self.step(&request, last).await?;
            outcome.refused += usize::from(etcd.refused);
            if let Some((etcd, quorate)) = texts {
                outcome.difference = Some(Difference { ops, lockstep, etcd, quorate });
                return Ok(outcome);
            }
            self.counts.request(&request, etcd.refused, began.elapsed());
            seen.revision = seen.revision.max(etcd.revision);
            seen.won = etcd.leader.or(seen.won);
            if let Op::Compact(request) = &request.op
                && !etcd.refused
            {
                seen.compacted = request.revision;
            }
        }
        for stream in 0..STREAMS {
            self.end_stream(stream, true);
        }
        Ok(outcome)
    }

    /// Sends the given requests, starting with an empty store. Returns the first difference with the requests that led
    /// to it.
    pub async fn replay(
        &mut self,
        ops: &[Request],
        lockstep: bool,
    ) -> Result<Option<Difference>, Failure> {
        self.begin(lockstep).await?;
        for (index, op) in ops.iter().enumerate() {
            let last = index % REQUESTS_PER_COMPARISON == REQUESTS_PER_COMPARISON - 1
                || index + 1 == ops.len();
            if let (_, Some((etcd, quorate))) = self.step(op, last).await? {
                let ops = ops[..=index].to_vec();
                return Ok(Some(Difference { ops, lockstep, etcd, quorate }));
            }
        }
        Ok(None)
    }

    /// Sends one request to both servers. With `settle`, also compares the streams. Returns etcd's response, and both
    /// texts when they differ.
    async fn step(
        &mut self,
        request: &Request,
        settle: bool,
    ) -> Result<(Answer, Option<(String, String)>), Failure> {
        let op = &request.op;
        let rights = matches!(op, Op::Auth(op) if op.changes());
        let races = rights || matches!(op, Op::Compact(_) | Op::Cancel(..) | Op::Progress(_));
        if races && let Some(texts) = self.await_events().await {
            return Ok((nothing(), Some(texts)));
        }
        if let Op::Progress(stream) = op
            && self.etcd.streams[*stream].as_ref().is_some_and(Stream::has_compacted)
        {
            return Ok((nothing(), None));
        }
        if let Op::Watch(stream, _) = op {
            let ended = |side: &Side| side.streams[*stream].as_ref().is_some_and(Stream::has_ended);
            if ended(&self.etcd) && ended(&self.quorate) {
                self.end_stream(*stream, true);
            }
        }
        let cancelled = match op {
            Op::Cancel(stream, id) => self.before_cancel(*stream, *id),
            _ => None,
        };
        let (etcd, quorate) = self.ask(request).await?;
        if etcd.text != quorate.text && !is_meant(op, &etcd, &quorate) {
            return Ok((nothing(), Some((etcd.text, quorate.text))));
        }
        if rights && !etcd.refused {
            (0..STREAMS).for_each(|stream| self.end_stream(stream, true));
            return Ok((etcd, None));
        }
        match op {
            Op::Watch(stream, request) => {
                self.asked[*stream] += 1;
                if request.start_revision != 0 {
                    self.watched = Instant::now();
                }
                self.await_creation(*stream).await;
                if self.lockstep {
                    return Ok((etcd, self.await_events().await));
                }
            }
            Op::Progress(stream) => self.await_progress(*stream).await,
            Op::Cancel(stream, id) => self.await_cancel(*stream, *id, cancelled).await,
            _ if self.lockstep && self.asked != [0; STREAMS] && may_cause_events(op) => {
                tokio::time::sleep(REQUEST_EVENTS_TIME).await;
            }
            _ if !settle && !races => return Ok((etcd, None)),
            _ => {}
        }
        let texts = self.settle().await;
        Ok((etcd, texts))
    }

    /// Sends one request to both servers and returns both responses.
    async fn ask(&mut self, request: &Request) -> Result<(Answer, Answer), Failure> {
        let waits = match &request.op {
            Op::Queue(op) => op.waits().map(|place| (op, place)),
            _ => None,
        };
        let answers = match waits {
            Some((op, place)) => self.ask_who_may_wait(request.caller, op, place).await,
            None => tokio::join!(self.etcd.send(request), self.quorate.send(request)),
        };
        self.etcd.server.check_alive().and(self.quorate.server.check_alive()).map_err(|error| {
            Failure::Server(format!("{error}; the last request was\n{}", etcdctl::command(request)))
        })?;
        Ok(answers)
    }

    /// Sends a request that may have to wait for others that never come. When both servers have added its key to the
    /// wait queue and do not respond, it counts as waiting and is cancelled.
    async fn ask_who_may_wait(
        &mut self,
        caller: Caller,
        op: &QueueOp,
        place: Option<Vec<u8>>,
    ) -> (Answer, Answer) {
        let call = |side: &Side| {
            let numbers = lock(&side.numbers).clone();
            tokio::spawn(access::queue(side.channel(caller), numbers, op.clone()))
        };
        let (etcd, quorate) = (call(&self.etcd), call(&self.quorate));
        let deadline = Instant::now() + SETTLE;
        let mut silent_since = Instant::now();
        while Instant::now() < deadline {
            match [etcd.is_finished(), quorate.is_finished()] {
                [true, true] => break,
                [false, false] => {
                    if !self.have(place.as_deref(), true).await {
                        silent_since = Instant::now();
                    } else if silent_since.elapsed() > WAIT_THRESHOLD {
                        break;
                    }
                }
                [true, false] | [false, true] => {}
            }
            tokio::time::sleep(COMPARE_INTERVAL).await;
        }
        let answers = (joined(etcd).await, joined(quorate).await);
        if answers.0.text == WAITING {
            self.leave_for(place.as_deref()).await;
            while !self.have(place.as_deref(), false).await && Instant::now() < deadline {
                tokio::time::sleep(COMPARE_INTERVAL).await;
            }
        }
        answers
    }

    /// Removes the key of a cancelled request where etcd leaves it: etcd deletes the key without the caller's token,
    /// which fails with authentication (docs/reference/etcd-differences.md).
    async fn leave_for(&mut self, place: Option<&[u8]>) {
        let Some(key) = place else { return };
        let begun = Instant::now();
        while begun.elapsed() < WAIT_THRESHOLD {
            if self.etcd.has_key(key).await.is_ok_and(|there| !there) {
                return;
            }
            tokio::time::sleep(COMPARE_INTERVAL).await;
        }
        if self.etcd.is_guarded().await {
            // If this fails, the next responses differ.
            let _ = self.etcd.delete_key(key).await;
        }
    }

    /// Whether both servers have a key, or both do not. True without a key.
    async fn have(&mut self, key: Option<&[u8]>, wanted: bool) -> bool {
        let Some(key) = key else { return true };
        let found = tokio::join!(self.etcd.has_key(key), self.quorate.has_key(key));
        found.0.is_ok_and(|found| found == wanted) && found.1.is_ok_and(|found| found == wanted)
    }

    /// Waits until all events have arrived, as far as that can be observed.
    async fn await_events(&mut self) -> Option<(String, String)> {
        if self.asked == [0; STREAMS] {
            return None;
        }
        let rest = SYNCED.saturating_sub(self.watched.elapsed());
        tokio::time::sleep(rest.max(EVENTS_TIME)).await;
        self.settle().await
    }

    /// Waits until the streams of both servers have sent the same events. Returns both texts if they do not.
    async fn settle(&mut self) -> Option<(String, String)> {
        let deadline = Instant::now() + SETTLE;
        for stream in 0..STREAMS {
            loop {
                let agree = match (&self.etcd.streams[stream], &self.quorate.streams[stream]) {
                    (Some(etcd), Some(quorate)) => etcd.agrees(quorate),
                    (etcd, quorate) => etcd.is_none() && quorate.is_none(),
                };
                if agree {
                    break;
                }
                if Instant::now() > deadline {
                    let received =
                        |side: &Side| side.streams[stream].as_ref().map(Stream::received);
                    let text = |side| write_down(stream, received(side));
                    return Some((text(&self.etcd), text(&self.quorate)));
                }
                tokio::time::sleep(COMPARE_INTERVAL).await;
            }
        }
        None
    }

    /// Waits until both servers have confirmed every watcher created on a stream, up to a limit.
    async fn await_creation(&self, stream: usize) {
        let deadline = Instant::now() + SETTLE;
        let waiting = |side: &Side| {
            let stands = |s: &Stream| !s.has_ended() && s.created() < self.asked[stream];
            side.streams[stream].as_ref().is_some_and(stands)
        };
        while (waiting(&self.etcd) || waiting(&self.quorate)) && Instant::now() < deadline {
            tokio::time::sleep(COMPARE_INTERVAL).await;
        }
    }

    /// The number of entries of a watcher on both servers, if its cancel will be confirmed.
    fn before_cancel(&self, stream: usize, id: i64) -> Option<[usize; 2]> {
        let (etcd, quorate) =
            (self.etcd.streams[stream].as_ref()?, self.quorate.streams[stream].as_ref()?);
        etcd.can_cancel(id).then(|| [etcd.entries(id), quorate.entries(id)])
    }

    /// Waits until both servers have confirmed a cancel, whose response contains the revision of the store.
    async fn await_cancel(&self, stream: usize, id: i64, before: Option<[usize; 2]>) {
        let deadline = Instant::now() + SETTLE;
        let Some([etcd, quorate]) = before else { return };
        let waiting = |side: &Side, before: usize| {
            let stands = |s: &Stream| !s.has_ended() && s.entries(id) <= before;
            side.streams[stream].as_ref().is_some_and(stands)
        };
        while (waiting(&self.etcd, etcd) || waiting(&self.quorate, quorate))
            && Instant::now() < deadline
        {
            tokio::time::sleep(COMPARE_INTERVAL).await;
        }
    }

    /// Requests progress until both servers have reported it, or neither does.
    async fn await_progress(&mut self, stream: usize) {
        let count = |side: &Side| side.streams[stream].as_ref().map_or(0, |s| s.progress());
        for _ in 0..PROGRESS_ATTEMPTS {
            tokio::time::sleep(EVENTS_TIME).await;
            let (etcd, quorate) = (count(&self.etcd), count(&self.quorate));
            if etcd == quorate {
                return;
            }
            let op = Request { caller: Caller::Anonymous, op: Op::Progress(stream) };
            tokio::time::sleep(EVENTS_TIME * 2).await;
            if etcd < quorate {
                self.etcd.send(&op).await;
            } else {
                self.quorate.send(&op).await;
            }
        }
    }
}

/// Whether two errors differ as documented in docs/reference/etcd-differences.md. Our server checks the caller before
/// it checks whether the request is valid, has any effect, or is blocked by an alarm. And etcd ends an unauthorised
/// observer without an error.
fn is_meant(op: &Op, etcd: &Answer, quorate: &Answer) -> bool {
    let senseless = ["InvalidArgument", "OutOfRange", "Unimplemented"];
    // Errors about alarms, two errors without a code, and a request without a token, which may ask etcd for the user
    // with an empty name.
    let senseless_texts = [
        "etcdserver: mvcc: database space exceeded",
        "etcdserver: corrupt cluster",
        "\"leader\" field must be provided",
        "etcdserver: user name not found",
    ];
    let stranger = ["etcdserver: invalid auth token", "etcdserver: user name is empty"];
    let (etcd_code, etcd_text) = etcd.text.split_once(": ").unwrap_or_default();
    let (_, text) = quorate.text.split_once(": ").unwrap_or_default();
    let asks_nothing = matches!(op, Op::Txn(txn) if *txn == TxnRequest::default());
    let observes = matches!(op, Op::Queue(QueueOp::Observe(_)));
    if !quorate.refused || !etcd.refused && !asks_nothing {
        false
    } else if etcd_text == "etcdserver: member ID already exist" {
        // etcd computes a member id from the address and the current second.
        text == "etcdserver: Peer URLs already exists"
    } else if stranger.contains(&text) {
        asks_nothing
            || senseless.contains(&etcd_code)
            || senseless_texts.contains(&etcd_text)
            || observes && etcd.text == access::ENDED
    } else {
        observes && text == "etcdserver: permission denied" && etcd.text == access::ENDED
    }
}

/// The response of a call, or [`WAITING`] if there is none in time; then the call is cancelled.
async fn joined(call: JoinHandle<Answer>) -> Answer {
    if !call.is_finished() {
        call.abort();
        return Answer::of(WAITING.into());
    }
    call.await.unwrap_or_else(|error| Answer::of(error.to_string()))
}

/// Whether a request may cause events for watchers.
fn may_cause_events(op: &Op) -> bool {
    match op {
        Op::Put(_) | Op::Delete(_) | Op::Txn(_) | Op::Revoke(_) | Op::Queue(_) => true,
        Op::Range(_)
        | Op::RangeStream(_)
        | Op::Compact(_)
        | Op::Grant { .. }
        | Op::GrantShort(_)
        | Op::TimeToLive(_)
        | Op::Leases
        | Op::KeepAlive(_)
        | Op::Watch(..)
        | Op::Cancel(..)
        | Op::Progress(_)
        | Op::Auth(_)
        | Op::Cluster(_) => false,
    }
}

fn nothing() -> Answer {
    Answer { revision: BASE, ..Answer::empty() }
}

/// The events of a stream, one entry per line.
fn write_down(stream: usize, received: Option<Received>) -> String {
    let mut text = String::new();
    for (watcher, entries) in received.unwrap_or_default() {
        for entry in entries {
            text.push_str(&format!("watch/{stream} {watcher}: {entry}\n"));
        }
    }
    text
}

/// Compares two texts by line: lines only in etcd's with `-`, lines only in Quorate's with `+`, and a few lines of
/// context.
pub fn compare_texts(etcd: &str, quorate: &str) -> String {
    let (old, new): (Vec<&str>, Vec<&str>) = (etcd.lines().collect(), quorate.lines().collect());
    let start = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
    let rest = old.len().min(new.len()) - start;
    let tail =
        old.iter().rev().zip(new.iter().rev()).take(rest).take_while(|(a, b)| a == b).count();
    let mut text = "--- etcd\n+++ quorate\n".to_owned();
    for line in &old[start.saturating_sub(4)..start] {
        text.push_str(&format!("  {line}\n"));
    }
    for line in &old[start..old.len() - tail] {
        text.push_str(&format!("- {line}\n"));
    }
    for line in &new[start..new.len() - tail] {
        text.push_str(&format!("+ {line}\n"));
    }
    for line in old[old.len() - tail..].iter().take(4) {
        text.push_str(&format!("  {line}\n"));
    }
    text
}
