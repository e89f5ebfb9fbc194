//! The meaning and the source of each property, for reports and pages.

/// A property with its meaning and its source.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Property {
    /// The name that the oracles use.
    pub name: &'static str,
    /// What the property means.
    pub says: &'static str,
    /// Where it is defined.
    pub source: &'static str,
}

const RAFT: &str =
    "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (extended)";

macro_rules! properties {
    ($($name:literal: $says:literal, $source:expr;)*) => {
        &[$(Property { name: $name, says: $says, source: $source }),*]
    };
}

/// All properties that the oracles of the simulator check.
pub const PROPERTIES: &[Property] = properties! {
    "determinism": "running a plan again gives the same events", "the contract of protocols";
    "election-safety": "at most one leader is elected in a term", "5.2";
    "one-vote-per-term": "a member votes once in a term, also over restarts", "5.2";
    "log-matching": "entries with equal index and term are equal, and so are all entries before them", "5.3";
    "leader-completeness": "a new leader holds what earlier terms committed", "5.4";
    "committed-immutable": "a committed entry is never replaced", "5.4.3";
    "committed-on-quorum": "a committed entry survives a power failure on a majority", "5.3";
    "state-machine-safety": "all members apply the same entry at an index and reach the same state", "5.4.3";
    "state-ordering": "base <= applied <= committed <= last, on every member", "the contract of protocols/raft";
    "monotone": "term, commit and applied never go back while a process runs", "figure 2";
    "synced-writes-survive": "synced writes exist after a crash", "the contract of the log";
    "recovery-after-any-crash": "recovery always succeeds", "the contract of the log";
    "liveness": "without faults there is a leader, clients finish and members agree", "5.6";
    "assertion": "no assertion of the shipped code fails", "the code itself";
    "linearizable-reads": "a read is no older than what was committed before its request", "8";
    "applied-once": "a proposal is applied at one index", "8";
    "refused-means-never": "a proposal that was refused is never applied", "the contract of protocols/raft";
    "operation-applied-once": "duplicates of an operation have no effect", "8";
    "same-answer-everywhere": "revision and success of an entry are the same on each member", "the contract of rules/store";
    "read-of-a-real-state": "a read at a revision is the state at that revision", "etcd API guarantees";
    "acknowledged-writes-are-seen": "a linearizable read is no older than any write acknowledged before", "etcd API guarantees";
    "revisions-never-go-back": "one session never sees an older revision after a newer one", "etcd API guarantees";
    "watch-without-gap": "watched events are ordered, unique and complete", "etcd API guarantees";
    "lease-lives-its-time": "no lease expires earlier than the last answer promised", "etcd API guarantees";
    "protocol-invariant": "what lab/protocols checks after each step of a story", "the essay of the protocol's crate";
    "expectation": "what a story expects", "the story";
    "one-value": "no two nodes ever learn different values", "protocols/paxos";
    "linearizability": "each operation takes effect at one moment between its request and its answer", "protocols/paxos";
    "money-is-conserved": "transfers neither create nor destroy money", "protocols/commit, protocols/snapshot";
    "values-follow-decisions": "a node has the values of the committed transactions", "protocols/commit";
    "commit-needs-every-vote": "a transaction commits only if all its participants have voted yes", "protocols/commit";
    "confirmed-writes-survive": "each later primary has every confirmed write at its place", "protocols/replica";
    "one-log-per-view": "nodes of one view have the same log", "protocols/replica";
    "no-refusal": "no node refuses a message of another correct node", "protocols/broadcast";
    "agreement": "honest replicas execute the same requests in the same order", "protocols/pbft";
    "only-sent-requests": "each executed request comes from its client", "protocols/pbft";
    "executed-once": "no request is executed twice", "protocols/pbft";
    "acknowledged-writes-survive": "an applied write is not lost while fewer than W of its replicas are lost for good", "protocols/quorum";
    "reads-see-acknowledged-writes": "with R + W > N, a read that begins after an applied write returns it or a newer one", "protocols/quorum";
    "deleted-keys-stay-deleted": "a deleted key has no value until somebody writes it again", "protocols/quorum";
    "causal-order": "a replica shows a write only with everything that its writer had seen", "protocols/causal";
    "read-your-writes": "a session sees its own earlier writes, on any replica", "protocols/causal";
    "monotonic-reads": "a session never sees an older state after a newer one", "protocols/causal";
    "monotonic-writes": "everybody sees the writes of a session in their order", "protocols/causal";
    "writes-follow-reads": "everybody who sees a write sees what its session had read before", "protocols/causal";
    "found-in-time": "every failure is known to all nodes within a stated number of periods", "protocols/swim";
    "departures-are-final": "a member that left is not reported alive by its old incarnation", "protocols/swim";
    "killed": "a service instance that was killed or deregistered never comes back by itself", "rules/discovery";
    "revisions-never-fall": "the revision of a query for services never falls at a member", "rules/discovery";
    "no-odd-events": "no node reports a missing channel or a used-up number", "protocols/snapshot";
    "fingerprints-agree": "all members have the same fingerprint of their state after an index", "the contract of rules/store";
    "configuration-safety": "a leader has the votes of a quorum of its configuration", "6";
    "voters-hold-the-log": "a member becomes a voter only when it has most of the log", "the contract of protocols/raft";
    "removed-stay-out": "a member that knows of its removal does not start again", "the contract of rules/node";
    "an-id-is-lived-once": "a joining member never takes the id of another member", "the contract of rules/node";
    "settled-keyspaces-stay": "a keyspace that does not move has the members that the catalogue names", "the contract of rules/node";
    "staleness-is-bounded": "a state is no older than the age that its member reports", "the contract of rules/node";
    "log-goes-on": "the log stops only after a failure of its disk", "the contract of the log";
    "only-proposed-values": "every value in the log was proposed", "protocols/paxos";
    "one-log": "all nodes deliver the same value at an index", "protocols/paxos";
    "chosen-changes-stay": "every later value of a register includes the chosen changes", "protocols/paxos";
    "ids-are-used-once": "an id names only one transaction", "protocols/commit";
    "all-decide-the-same": "all participants of a transaction commit, or all abort", "protocols/commit";
    "a-decision-never-changes": "a node never changes its decision about a transaction", "protocols/commit";
    "serializable": "committed transactions read what they would read one after the other", "protocols/commit";
    "no-message-crosses-backwards": "a snapshot has the sending of each message whose receipt it has", "protocols/snapshot";
    "no-message-is-missing": "a snapshot records exactly the messages that are in flight", "protocols/snapshot";
    "stable-log": "a node delivers the same message under a number, also after a restart", "protocols/broadcast";
    "no-creation": "every delivered message was broadcast", "protocols/broadcast";
    "no-duplication": "a node delivers a message once", "protocols/broadcast";
    "total-order": "all nodes deliver the messages in one order", "protocols/broadcast";
    "fifo-order": "a node delivers the messages of a sender in their order", "protocols/broadcast";
    "same-state": "replicas have the same state at a stable checkpoint", "protocols/pbft";
    "later-writes-win": "with strict quorums, a write is newer than those that ended before it began", "protocols/quorum";
    "convergence": "replicas with the same writes have the same state", "protocols/causal";
    "causal-convergence": "the history of all sessions is causally convergent", "protocols/causal";
    "incarnations-are-new": "a node starts with a greater incarnation than any that others know", "protocols/swim";
    "incarnations-have-one-owner": "only a member itself begins its incarnations", "protocols/swim";
    "no-return-without-incarnation": "a node never replaces a claim about a member by an older one", "protocols/swim";
    "replicas-converge": "without faults and writes, all replicas of a key become equal", "rules/eventual";
    "only-owners-have-keys": "after all moves, only the owners of a key have it", "rules/eventual";
    "refused-writes-have-no-effect": "a write that was refused is never read", "rules/eventual";
    "counters-are-exact": "a counter includes each addition at most once", "rules/eventual";
    "majorities-have-acknowledged-writes": "a majority of the owners has each acknowledged write", "rules/eventual";
    "one-answer": "a request gets one answer", "rules/eventual";
    "subscribers-see-the-log": "a subscriber gets exactly the events that it has selected, in their order", "rules/streams";
    "expected-versions-hold": "an append succeeds only at the version that it expects", "rules/streams";
    "each-event-once": "the log consists of the acknowledged events, without gaps", "rules/streams";
    "strictly-serializable": "transactions take effect in one order, which agrees with real time", "rules/shard";
    "decidable": "the checker reaches a verdict on the recorded history", "rules/shard";
    "scans-are-complete": "a scan returns each key that exists all the time once, in order", "rules/shard";
    "locks-hold": "only its transaction changes a locked key", "rules/shard";
    "locks-end": "the locks of a dead coordinator end within a stated time", "rules/shard";
    "keys-have-one-owner": "a shard has only the keys that its map gives it", "rules/shard";
    "versions-grow": "the version of a key grows, also when the key moves", "rules/shard";
    "replicas-agree": "a shard that is opened again has the same state", "rules/shard";
    "deleted-shards-are-empty": "a deleted shard has no keys and no decision that another shard needs", "rules/shard";
    "available": "while at most one member is impaired, every other member answers within 10 seconds", "lab/members";
    "member-runs": "no member stops without a fault of its disk", "lab/members";
    "linearizable": "the operations of all clients have one order, which agrees with real time", "lab/workloads";
    "kept": "every acknowledged write is there at the end, and no refused one", "lab/workloads";
    "agreed": "all replicas have the same contents at the end", "lab/workloads";
    "watches": "a watcher gets every change once and in order", "lab/workloads";
    "monotonic": "the revision of a member never decreases", "lab/workloads";
    "claimed": "each answer keeps the level of consistency that it claims", "lab/workloads";
    "fresh": "a read of a majority has every write that a majority has acknowledged", "lab/workloads";
    "minority": "a replica that is cut off takes writes, where one replica is enough", "lab/workloads";
    "counter": "a counter is linearizable", "lab/workloads";
    "bank": "transfers neither create nor destroy money", "lab/workloads";
    "list-append": "transactions that append to lists are strictly serializable", "lab/workloads";
    "rw-register": "transactions on registers are strictly serializable", "lab/workloads";
    "moved": "the keys of a sharded keyspace reach their new shards", "lab/workloads";
    "readable": "every key can be read after the faults", "lab/workloads";
    "restored": "a restored backup has what was acknowledged before it, at one cut", "lab/workloads";
    "subscribed": "a subscriber gets exactly the log", "lab/workloads";
    "consumed": "a group gets every event, and none again after its acknowledgement", "lab/workloads";
    "versions": "a version of a configuration has one content, and a watcher gets the last one", "lab/workloads";
    "settled": "a watcher has the last instances of a service, and a check that nobody renews fails", "lab/workloads";
    "exclusive": "a lock has one holder at a time", "lab/workloads";
    "expired": "a session or a key lives for its time, and then ends", "lab/workloads";
    "refused": "nobody uses a right that was never granted or was taken away", "lab/workloads";
};

/// The property with this name.
pub fn find(name: &str) -> Option<&'static Property> {
    PROPERTIES.iter().find(|property| property.name == name)
}

/// The meaning and the source of a property in one sentence.
pub fn explain(name: &str) -> String {
    match find(name) {
        None => "it has no description yet, so look for its name in the sources of lab/".to_owned(),
        Some(Property { says, source, .. }) if source.starts_with(|c: char| c.is_ascii_digit()) => {
            format!("{says} (section {source} of {RAFT})")
        }
        Some(Property { says, source, .. }) if source.starts_with("figure") => {
            format!("{says} ({source} of {RAFT})")
        }
        Some(Property { says, source, .. }) => format!("{says} ({source})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_there_once() {
        for (at, property) in PROPERTIES.iter().enumerate() {
            assert!(PROPERTIES[at + 1..].iter().all(|other| other.name != property.name));
            assert!(explain(property.name).contains(property.says));
        }
        assert!(explain("election-safety").contains("section 5.2"));
    }
}
