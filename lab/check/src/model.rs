//! The registry of checkers: what can be checked, by name.
//!
//! To add a checker, add a line to [`MODELS`]: the command line, its help and `--list-models` follow.

use crate::bank;
use crate::causal;
use crate::claimed;
use crate::converge;
use crate::counter;
use crate::history::History;
use crate::kafka;
use crate::limits::Options;
use crate::linear;
use crate::sequential;
use crate::sets;
use crate::txn;
use crate::unique_ids;
use crate::verdict::{HistoryError, Report};
use crate::watch;

/// A checker by name.
#[derive(Clone, Copy, Debug)]
pub struct Model {
    /// As given to `--model`.
    pub name: &'static str,
    /// The property that is checked, in one line.
    pub about: &'static str,
    /// The operations: function, argument and answer, one per line.
    pub operations: &'static str,
    /// The checker. It returns an error, with its position, for a history that it cannot use.
    pub check: fn(&History, &Options) -> Result<Report, HistoryError>,
}

/// Single registers.
const REGISTER: &str = "read -> value\nwrite value\ncas [expected new]";

/// Registers, and transactions on several of them.
const REGISTERS: &str = "read -> value\nwrite value\ncas [expected new]\ntxn [[:r key nil] [:w key value]] -> [[:r key value] [:w key value]]";

/// Transactions on lists.
const LISTS: &str =
    "txn [[:append key value] [:r key nil]] -> [[:append key value] [:r key [values]]]";

/// A log, and the events that watchers received; the module `watch` describes the values.
const WATCH: &str = "log {rev events}\ncompact {rev}\nwatch {key range_end start rev prev_kv filters}\nevents {events fragment}\nprogress {rev}\ncancel\ndrained {rev}";

/// Sets that only grow.
const SET: &str = "add element\nbroadcast element\nread -> [elements]\nfinal-read -> [elements]";

/// Logs; the module `kafka` describes the values.
const KAFKA: &str = "send, poll, txn [[:send key value] [:poll]] -> [[:send key [offset value]] [:poll {key [[offset value]]}]]\nassign, subscribe [keys]\ncrash";

/// Counters, for the checks of their bounds.
const COUNTER: &str =
    "add change\nincrement, decrement [change]\nread -> number\nfinal-read -> number";

impl Model {
    /// Whether its objects are registers, which may have an [initial value](History::initial).
    pub fn has_registers(&self) -> bool {
        self.operations.starts_with(REGISTER)
    }

    /// Whether its transactions are checked for an isolation [level](Options::level).
    pub fn has_levels(&self) -> bool {
        self.about.ends_with("at --level")
    }
}

/// All checkers, in the order of `--list-models`.
pub const MODELS: &[Model] = &[
    Model {
        name: "register",
        about: "linearizable registers with compare-and-set",
        operations: REGISTER,
        check: linear::check::<linear::register::Register>,
    },
    Model {
        name: "key-value",
        about: "linearizable keys with values that can be replaced and appended to",
        operations: "get -> value\nput value\nappend string",
        check: linear::check::<linear::key_value::KeyValue>,
    },
    Model {
        name: "counter",
        about: "linearizable counters",
        operations: "read -> number\nadd change\nincrement\ndecrement\nadd-and-get change -> number",
        check: linear::check::<linear::counter::Counter>,
    },
    Model {
        name: "lock",
        about: "mutual exclusion with growing tokens: only its holder gives a lock back",
        operations: "acquire -> token\nrelease\nwrite token (ok: taken, fail: refused)",
        check: linear::check::<linear::lock::Lock>,
    },
    Model {
        name: "fenced-lock",
        about: "locks that may be lost at any time, and a resource that takes no write of an old holder",
        operations: "acquire -> token\nrelease\nwrite token (ok: taken, fail: refused)",
        check: linear::check::<linear::lock::FencedLock>,
    },
    Model {
        name: "etcd",
        about: "a linearizable store with etcd's revisions, which must tell one order of all writes",
        operations: "put value -> {revision}\nget -> {revision value mod_revision version}\n\
            delete -> {revision deleted}\n\
            txn {compare then else} -> {revision succeeded answers}",
        check: linear::check::<linear::etcd::Etcd>,
    },
    Model {
        name: "causal",
        about: "causal consistency (CC): no read contradicts its causal past",
        operations: REGISTERS,
        check: causal::causal,
    },
    Model {
        name: "causal-convergence",
        about: "CC, and all agree on the order of concurrent writes (CCv)",
        operations: REGISTERS,
        check: causal::causal_convergence,
    },
    Model {
        name: "causal-memory",
        about: "CC, and each session fits what it knows into one order (CM)",
        operations: REGISTERS,
        check: causal::causal_memory,
    },
    Model {
        name: "read-your-writes",
        about: "what a session wrote is known to its later reads",
        operations: REGISTERS,
        check: causal::read_your_writes,
    },
    Model {
        name: "monotonic-reads",
        about: "what a session saw, its later reads know",
        operations: REGISTERS,
        check: causal::monotonic_reads,
    },
    Model {
        name: "monotonic-writes",
        about: "who sees a write sees those its session made before",
        operations: REGISTERS,
        check: causal::monotonic_writes,
    },
    Model {
        name: "writes-follow-reads",
        about: "who sees a write sees what its session had read before",
        operations: REGISTERS,
        check: causal::writes_follow_reads,
    },
    Model {
        name: "pipelined-ram",
        about: "read your writes, monotonic reads and monotonic writes together",
        operations: REGISTERS,
        check: causal::pipelined_ram,
    },
    Model {
        name: "list-append",
        about: "transactions that append to lists, at --level",
        operations: LISTS,
        check: txn::list_append,
    },
    Model {
        name: "sequential",
        about: "sequentially consistent registers with compare-and-set",
        operations: REGISTERS,
        check: sequential::sequential,
    },
    Model {
        name: "rw-register",
        about: "transactions on registers with unique values, at --level",
        operations: REGISTERS,
        check: txn::rw_register,
    },
    Model {
        name: "multi-register",
        about: "linearizable transactions on several registers",
        operations: REGISTERS,
        check: txn::multi_register,
    },
    Model {
        name: "long-fork",
        about: "readers agree on the order of writes, each key being written once",
        operations: REGISTERS,
        check: txn::long_fork,
    },
    Model {
        name: "set",
        about: "last reads hold every element that was acknowledged",
        operations: SET,
        check: sets::set,
    },
    Model {
        name: "broadcast",
        about: "the same for messages that every node must hear of",
        operations: SET,
        check: sets::set,
    },
    Model {
        name: "bank",
        about: "every read of all accounts finds the same total, and no debts",
        operations: "transfer {from to amount}\nread -> {account balance}",
        check: bank::bank,
    },
    Model {
        name: "unique-ids",
        about: "no identifier is given twice",
        operations: "generate -> identifier",
        check: unique_ids::unique_ids,
    },
    Model {
        name: "kafka",
        about: "logs of which no record is lost, doubled or out of order",
        operations: KAFKA,
        check: kafka::kafka,
    },
    Model {
        name: "watch",
        about: "watchers are told everything, once, in order (nine guarantees)",
        operations: WATCH,
        check: watch::watch,
    },
    Model {
        name: "convergence",
        about: "replicas that applied the same have the same state",
        operations: "state {applied hash}\nrestart\nsettled",
        check: converge::convergence,
    },
    Model {
        name: "counter-bounds",
        about: "reads of a counter lie between what must and what can have been added",
        operations: COUNTER,
        check: counter::counter_bounds,
    },
    Model {
        name: "counter-eventual",
        about: "the same for replicated counters: only final reads must have heard of everything",
        operations: COUNTER,
        check: counter::counter_eventual,
    },
    Model {
        name: claimed::NAME,
        about: "each answer keeps the level that it claims: linearizable, sequential, causal, quorum or local",
        operations: "write {value session} -> {level replicas all_replicas}\n\
            read {session} -> {value level staleness_ms replicas all_replicas}\n\
            (the key of an event is [keyspace key])",
        check: claimed::claimed,
    },
];

/// The checker of that name.
pub fn find(name: &str) -> Option<&'static Model> {
    MODELS.iter().find(|model| model.name == name)
}
