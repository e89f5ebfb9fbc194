//! Runs stories of the replicated state: a log of commands, one store, and its readers and watchers.
//!
//! The store is the real [`Applier`] over an in-memory engine that syncs only when the story says so. Every write is an
//! entry of a log that survives crashes. After a crash, `replay` applies the entries that the engine lost, and the
//! answers must be the same as the first time.
//!
//! | verb | what happens |
//! |---|---|
//! | `store [ring=1000]` | creates an empty store with an event buffer of this many bytes |
//! | `put a 1 [lease=5 prev=true ignore_value=true ignore_lease=true]` | sets a key |
//! | `del a [z] [prev=true]` | deletes a key or a range; the range `all` is every key |
//! | `txn "mod a = 2" … then "put a 2" "del b" else "get a"` | a transaction with comparisons (mod, create, version, value, lease) and two branches |
//! | `compact 5`, `sweep [2]` | compacts revisions; removes compacted versions, in steps |
//! | `grant 5 60`, `revoke 5 [by=1]` | grants a lease; revokes it, by decision of the leader of that term |
//! | `alarm on`, `alarm off` | NOSPACE |
//! | `auth on`, `auth user u`, `auth role r`, `auth grant u r`, `auth allow r read a z`, … | users and roles, see `words.rs` |
//! | any write with `as=u` or `as=u@3` | on behalf of this user, authenticated at that auth revision |
//! | any write with `op=n2/1` | with this operation id: a duplicate of an applied operation is ignored |
//! | `put`, `del` or `txn` with `client=7 seq=100 [now=101]` | with a client's operation id, received at the time `now`; both times are seconds |
//! | `term 2` | sets the term of the following entries |
//! | `range a [z] [rev= limit= keys_only= count_only= sort=mod/descend min_mod= max_mod=]` | reads |
//! | `watch w a [z] [from=3 noput=true nodelete=true]`, `poll w [budget=1]` | creates a watcher; gets its next events |
//! | `sync`, `crash`, `replay` | makes the state durable; opens the engine in its last synced state; applies the rest of the log |
//! | `rev` | shows the revisions of the store |
//! | `expect …` | fails the story when false |
//!
//! | key of `expect` | value |
//! |---|---|
//! | `answer=` | the output of the last command |
//! | `rev= compacted= applied= keys=` | of the newest view |
//! | `value.a= version.a= create.a= mod.a= lease.a=` | of a key; `none` if it does not exist |
//! | `leases= attached.5=` | the lease ids; the keys of a lease |
//! | `got.w= next.w=` | all events of a watcher, `+a@2` for a put and `-a@3` for a delete; its next revision |

mod look;
mod words;

use crate::{Fallible, args};
use goldenscript::{Command as Line, Context};
use quorate_base::Dice;
use quorate_cluster::Args;
use quorate_store::{
    Applier, Command, Cursor, Engine, Event, MemEngine, MemView, Options, Polled, ReadError, Ring,
    View, Watch,
};
use std::collections::BTreeMap;

const MEMORY: &str = "memory does not fail";

/// A watcher with its events so far.
#[derive(Clone, Debug)]
struct Watcher {
    cursor: Cursor<String>,
    got: Vec<String>,
}

/// Runs one story of the store. See the module's documentation.
#[derive(Debug)]
pub struct StoreStory {
    applier: Applier<MemEngine>,
    view: View<MemView>,
    ring: Ring<String>,
    ring_bytes: usize,
    watchers: BTreeMap<String, Watcher>,
    /// All entries from index 1 on: the log, which survives crashes.
    log: Vec<(u64, Command)>,
    term: u64,
    answer: String,
}

impl Default for StoreStory {
    fn default() -> StoreStory {
        StoreStory::new(1000)
    }
}

/// An event as text: `+a@2` is a put of `a` in revision 2, `-a@3` its deletion.
fn brief(event: &Event) -> String {
    let sign = if event.delete { '-' } else { '+' };
    format!("{sign}{}@{}", String::from_utf8_lossy(&event.kv.key), event.kv.mod_revision)
}

impl StoreStory {
    fn new(ring_bytes: usize) -> StoreStory {
        let mut applier =
            Applier::open(MemEngine::with_manual_sync(), Options::default()).expect(MEMORY);
        let view = applier.publish().expect(MEMORY).view;
        let ring = Ring::after(view.revision(), ring_bytes);
        StoreStory {
            applier,
            view,
            ring,
            ring_bytes,
            watchers: BTreeMap::new(),
            log: Vec::new(),
            term: 1,
            answer: String::new(),
        }
    }

    fn act(&mut self, args: &Args) -> Fallible<String> {
        Ok(match args.verb {
            "store" => {
                *self = StoreStory::new(args.key("ring")?.unwrap_or(1000));
                String::new()
            }
            "put" | "del" | "txn" | "compact" | "grant" | "revoke" | "alarm" | "auth" | "guard"
            | "unguard" => {
                let id = match args.key::<String>("op")? {
                    Some(id) => quorate_cluster::parse_operation(&id)?,
                    None => quorate_store::OpId::default(),
                };
                let caller = words::caller(args, self.view.auth().revision())?;
                let command =
                    Command { id, caller, action: words::once(args, words::action(args)?)? };
                self.log.push((self.term, command));
                self.apply_next()
            }
            "term" => {
                let term = args.number(0)?;
                if term < self.term {
                    return Err(format!("the term cannot go back to {term}").into());
                }
                self.term = term;
                String::new()
            }
            "sweep" => {
                let done = self.applier.compact_step(args.number(0).unwrap_or(usize::MAX))?;
                self.publish();
                if done { "nothing is left to remove" } else { "there is more" }.to_string()
            }
            "range" => match self.view.range(&words::range(args)?) {
                Ok(answer) => look::range(&answer),
                Err(ReadError::Store(error)) => format!("refused: {error:?}"),
                Err(ReadError::Engine(error)) => return Err(error.0.into()),
            },
            "watch" => self.watch(args)?,
            "poll" => self.poll(args)?,
            "sync" => {
                self.applier.engine_mut().request_sync();
                self.applier.engine_mut().finish_sync();
                format!("synced up to entry {}", self.applier.engine().synced())
            }
            "crash" => self.crash(),
            "replay" => {
                let mut lines = Vec::new();
                while self.applier.applied().0 < self.log.len() as u64 {
                    let answer = self.apply_next();
                    lines.push(format!("{}: {answer}", self.applier.applied().0));
                }
                lines.join("\n")
            }
            "rev" => look::position(&self.view),
            other => return Err(format!("unknown verb `{other}`").into()),
        })
    }

    /// Applies the next entry of the log in a batch of its own.
    fn apply_next(&mut self) -> String {
        let (index, _) = self.applier.applied();
        let (term, command) = self.log[index as usize].clone();
        let outcome = self.applier.apply(index + 1, term, Some(&command)).expect(MEMORY);
        self.publish();
        match outcome {
            None => "passed over".to_string(),
            Some(outcome) => look::outcome(&outcome),
        }
    }

    fn publish(&mut self) {
        let published = self.applier.publish().expect(MEMORY);
        self.ring.push(&published.events, &published.unlisted, brief);
        self.view = published.view;
    }

    fn watch(&mut self, args: &Args) -> Fallible<String> {
        let range = words::keys(args, 1)?;
        let watch = Watch {
            range,
            no_put: args.key("noput")?.unwrap_or(false),
            no_delete: args.key("nodelete")?.unwrap_or(false),
            prev_kv: false,
        };
        let from: i64 = args.key("from")?.unwrap_or(0);
        if from < 0 {
            return Err("a watch cannot start before 0".into());
        }
        let cursor = Cursor::new(watch, from, self.view.revision());
        let said = format!("looks at {} next", cursor.next());
        self.watchers.insert(args.word(0)?.to_string(), Watcher { cursor, got: Vec::new() });
        Ok(said)
    }

    fn poll(&mut self, args: &Args) -> Fallible<String> {
        let budget = args.key("budget")?.unwrap_or(usize::MAX);
        let watcher = self.watchers.get_mut(args.word(0)?).ok_or("no such watcher")?;
        let polled = watcher.cursor.poll(&self.view, &self.ring, &brief, budget)?;
        Ok(match polled {
            Polled::Compacted { revision } => format!("cancelled: compacted at {revision}"),
            Polled::Batch(batch) => {
                let events: Vec<String> =
                    batch.events.into_iter().map(|delivery| delivery.encoded).collect();
                let synced = if batch.synced { ", synced" } else { "" };
                let said = format!("[{}] next {}{synced}", events.join(" "), batch.next);
                watcher.got.extend(events);
                said
            }
        })
    }

    /// A power failure: opens the engine in its last synced state.
    fn crash(&mut self) -> String {
        let engine = self.applier.engine();
        let synced = engine.synced();
        let mut opened = (0..10_000).map(|seed| engine.clone().crash(&mut Dice::new(seed)));
        let engine = opened.find(|engine| engine.synced() == synced);
        let engine = engine.expect("some crash loses everything that was not synced");
        self.applier = Applier::open(engine, Options::default()).expect(MEMORY);
        self.ring = Ring::after(self.applier.revision(), self.ring_bytes);
        self.watchers.clear();
        self.publish();
        format!("open at entry {} of {}", self.applier.applied().0, self.log.len())
    }
}

impl goldenscript::Runner for StoreStory {
    type Command = Line;

    fn run(&mut self, line: &Line, _context: &Context) -> Fallible<String> {
        if line.name == "expect" {
            return look::check(self, line);
        }
        self.answer = self.act(&args(line))?;
        Ok(self.answer.clone())
    }
}
