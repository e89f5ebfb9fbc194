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
    "same-answer-everywhere": "revision and success of an entry are the same on each member", "the contract of protocols/store";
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
    "killed": "a service instance that was killed or deregistered never comes back by itself", "protocols/discovery";
    "revisions-never-fall": "the revision of a query for services never falls at a member", "protocols/discovery";
    "no-odd-events": "no node reports a missing channel or a used-up number", "protocols/snapshot";
    "fingerprints-agree": "all members have the same fingerprint of their state after an index", "the contract of protocols/store";
    "configuration-safety": "a leader has the votes of a quorum of its configuration", "6";
    "voters-hold-the-log": "a member becomes a voter only when it has most of the log", "the contract of protocols/raft";
    "removed-stay-out": "a member that knows of its removal does not start again", "the contract of protocols/node";
    "an-id-is-lived-once": "a joining member never takes the id of another member", "the contract of protocols/node";
    "settled-keyspaces-stay": "a keyspace that does not move has the members that the catalogue names", "the contract of protocols/node";
    "staleness-is-bounded": "a state is no older than the age that its member reports", "the contract of protocols/node";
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
    "replicas-converge": "without faults and writes, all replicas of a key become equal", "protocols/eventual";
    "only-owners-have-keys": "after all moves, only the owners of a key have it", "protocols/eventual";
    "refused-writes-have-no-effect": "a write that was refused is never read", "protocols/eventual";
    "counters-are-exact": "a counter includes each addition at most once", "protocols/eventual";
    "majorities-have-acknowledged-writes": "a majority of the owners has each acknowledged write", "protocols/eventual";
    "one-answer": "a request gets one answer", "protocols/eventual";
    "subscribers-see-the-log": "a subscriber gets exactly the events that it has selected, in their order", "protocols/streams";
    "expected-versions-hold": "an append succeeds only at the version that it expects", "protocols/streams";
    "each-event-once": "the log consists of the acknowledged events, without gaps", "protocols/streams";
    "strictly-serializable": "transactions take effect in one order, which agrees with real time", "protocols/shard";
    "decidable": "the checker reaches a verdict on the recorded history", "protocols/shard";
    "scans-are-complete": "a scan returns each key that exists all the time once, in order", "protocols/shard";
    "locks-hold": "only its transaction changes a locked key", "protocols/shard";
    "locks-end": "the locks of a dead coordinator end within a stated time", "protocols/shard";
    "keys-have-one-owner": "a shard has only the keys that its map gives it", "protocols/shard";
    "versions-grow": "the version of a key grows, also when the key moves", "protocols/shard";
    "replicas-agree": "a shard that is opened again has the same state", "protocols/shard";
    "deleted-shards-are-empty": "a deleted shard has no keys and no decision that another shard needs", "protocols/shard";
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
