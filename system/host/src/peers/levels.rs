//! Levels of builds: members of different releases in one cluster write only what all of them can read.
//!
//! Every build has a *level*, a number that rises whenever a new kind of command may appear in the log. A member
//! tells its level in every greeting, after the `+` of its release. Builds without levels read that as a part of the
//! release's name, and count as level 1. The *level of the cluster* is the lowest level of its members. A command that
//! needs a higher level is refused before it is proposed, because a member that cannot read a log entry can only stop.
//!
//! Levels are written down, so that a member that starts while another is down knows its level. If a peer has taken
//! part but has no recorded level, it counts as level 1: its last known build may be that old. A peer that has never
//! taken part counts as this build, because it will most likely be started with the build at hand.
//!
//! The level of the cluster falls when a member returns to an older build. That works as long as the log holds no
//! command that the older build cannot read. Otherwise the member reports that and stops, and nothing is lost by
//! starting it with the newer build.

use quorate_base::NodeId;
use quorate_storage::files;
use quorate_store::{Action, Caller, HISTORY_ID_LEVEL, IDS_LEVEL, Once, RIGHTS_LEVEL};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// The level of this build.
///
/// 1: keys, transactions, leases, compactions, alarms. 2: callers, members, users and roles,
/// checkpoints of audit logs. 3: downgrades. 4: keyspaces. 5: rights on keyspaces, zones and
/// weights of members. 6: eventual keyspaces. 7: their partitions, limits and rules for conflicts; gossip.
/// 8: unique ids. 9: causal keyspaces, history ids; read replicas and operation ids in strong keyspaces.
/// 10: sharded keyspaces, cuts. 11: deletions of services under NOSPACE; copies and comparisons of causal
/// replicas; reports of full disks; ledgers.
pub const LEVEL: u32 = 11;

/// The level of builds that answer comparison questions about all keyspaces, not only the default one.
pub const COMPARES_KEYSPACES: u32 = 5;

/// The level of builds that take part in gossip.
pub const GOSSIPS: u32 = 7;

/// The level of builds that tell no level.
const OLDEST: u32 = 1;

/// The release and level of this build, as greetings carry them.
pub fn build() -> String {
    format!("{}+{LEVEL}", crate::RELEASE)
}

/// The level in the build string of a greeting.
pub fn level_of(build: &str) -> u32 {
    let level = build.split_once('+').and_then(|(_, level)| level.parse().ok());
    level.unwrap_or(OLDEST).max(OLDEST)
}

/// The level that a member needs to read this command.
pub fn needed(caller: &Caller, action: &Action) -> u32 {
    let by_action = match action {
        Action::Put(_)
        | Action::Delete(_)
        | Action::Txn(_)
        | Action::Compact { .. }
        | Action::LeaseGrant { .. }
        | Action::LeaseRevoke { .. }
        | Action::LeaseCheckpoint { .. }
        | Action::Alarm { .. } => OLDEST,
        Action::Auth(change) if change.keyspace().is_some() => RIGHTS_LEVEL,
        Action::Guard(_) | Action::Member(_) | Action::Auth(_) | Action::AuditCheckpoint { .. } => {
            2
        }
        Action::Downgrade(_) => 3,
        Action::Ids(_) => IDS_LEVEL,
        Action::HistoryId(_) => HISTORY_ID_LEVEL,
        Action::Shard(_) => quorate_store::shard::SHARD_LEVEL,
        Action::Once(_) => Once::LEVEL,
        Action::Keyspace(change) => change.level(),
    };
    let by_caller = if *caller == Caller::default() { OLDEST } else { 2 };
    by_action.max(by_caller)
}

/// The levels of the peers, on disk and in memory.
pub struct Levels {
    path: PathBuf,
    known: Mutex<BTreeMap<NodeId, u32>>,
}

impl Levels {
    /// Reads the levels in a data directory. Unreadable lines count as not recorded.
    pub fn open(directory: &Path) -> Levels {
        let path = directory.join("levels");
        let text = quorate_env::fs::read_to_string(&path).unwrap_or_default();
        let line = |line: &str| {
            let (id, level) = line.split_once(' ')?;
            Some((NodeId(u64::from_str_radix(id, 16).ok()?), level.parse().ok()?))
        };
        let known = text.lines().filter_map(line).collect();
        Levels { path, known: Mutex::new(known) }
    }

    /// Records the level of a member. A failed write is only logged.
    pub fn note(&self, member: NodeId, level: u32) {
        let mut known = self.known.lock().expect("no holder of this lock panics");
        if known.insert(member, level) == Some(level) {
            return;
        }
        let text: String =
            known.iter().map(|(id, level)| format!("{:x} {level}\n", id.0)).collect();
        if let Err(error) = files::replace(&self.path, text.as_bytes()) {
            tracing::warn!("cannot remember the builds of the others: {error}");
        }
    }

    /// The highest level of this build and the others. A member without a recorded level counts as this build.
    pub fn highest(&self, others: impl Iterator<Item = NodeId>) -> u32 {
        let known = self.known.lock().expect("no holder of this lock panics");
        others.map(|other| known.get(&other).copied().unwrap_or(LEVEL)).fold(LEVEL, u32::max)
    }

    /// The lowest level of this build and the others; `took_part` says whether a member has ever taken part.
    pub fn lowest(
        &self,
        others: impl Iterator<Item = NodeId>,
        took_part: impl Fn(NodeId) -> bool,
    ) -> u32 {
        let known = self.known.lock().expect("no holder of this lock panics");
        let level = |other: NodeId| match known.get(&other) {
            Some(level) => *level,
            None if took_part(other) => OLDEST,
            None => LEVEL,
        };
        others.map(level).fold(LEVEL, u32::min)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_level_counts_and_is_remembered() {
        let directory = tempfile::tempdir().unwrap();
        let others = || [NodeId(1), NodeId(2)].into_iter();
        let levels = Levels::open(directory.path());
        assert_eq!(levels.lowest(others(), |_| false), LEVEL, "both are still to be started");
        assert_eq!(levels.lowest(others(), |id| id == NodeId(2)), 1, "one was, by an old build");
        levels.note(NodeId(1), LEVEL);
        levels.note(NodeId(2), LEVEL + 1);
        let again = Levels::open(directory.path());
        assert_eq!(again.lowest(others(), |_| true), LEVEL, "this build is the lowest");
        again.note(NodeId(1), 1);
        assert_eq!(Levels::open(directory.path()).lowest(others(), |_| true), 1, "it went back");
    }

    #[test]
    fn the_build_string_carries_the_level() {
        assert_eq!(level_of(&build()), LEVEL);
        for oldest in ["0.1.0", "", "0.1.0+", "0.1.0+x", "0.1.0+0"] {
            assert_eq!(level_of(oldest), 1, "{oldest:?}");
        }
        assert_eq!(level_of("0.9.1+17"), 17);
    }

    #[test]
    fn newer_commands_need_a_newer_build() {
        let plain = Action::LeaseGrant { id: 1, ttl: 1 };
        assert_eq!(needed(&Caller::default(), &plain), 1);
        let fence = quorate_store::Fence { lock: "l".into(), token: 1 };
        let called = Caller { fences: vec![fence], ..Caller::default() };
        assert_eq!(needed(&called, &plain), 2);
        let (role, range) = ("r".into(), quorate_store::KeyRange::all());
        let revoke = quorate_store::AuthChange::RoleRevokeIn { keyspace: 1, role, range };
        assert_eq!(needed(&called, &Action::Auth(revoke)), 5);
        assert_eq!(needed(&Caller::default(), &Action::HistoryId(1)), 9);
        let once = Once { client: 1, sequence: 1, received: 1, request: 1, action: plain };
        assert_eq!(needed(&Caller::default(), &Action::Once(Box::new(once))), 9);
    }

    #[test]
    fn only_changes_of_eventual_keyspaces_need_their_level() {
        use quorate_store::{
            KeyspaceChange, KeyspaceKind, KeyspaceSettings, KeyspaceSettingsChange,
        };
        let create = |kind, write| {
            let settings = KeyspaceSettings { write, ..Default::default() };
            KeyspaceChange::Create { name: "a".to_owned(), kind, settings, members: vec![1] }
        };
        let alter = |read, max_keys| {
            let settings = KeyspaceSettingsChange { read, max_keys, ..Default::default() };
            KeyspaceChange::Alter { id: 1, settings }
        };
        for (change, level) in [
            (create(KeyspaceKind::Strong, 0), 4),
            (create(KeyspaceKind::Strong, 1), 6),
            (create(KeyspaceKind::Eventual, 0), 6),
            (alter(None, Some(1)), 4),
            (alter(Some(0), None), 6),
        ] {
            assert_eq!(needed(&Caller::default(), &Action::Keyspace(change)), level);
        }
    }

    /// A build of level 1 stops at a command with a caller, or one that changes users and roles. It reads only what
    /// it wrote itself: the plain format without the newer actions.
    #[test]
    fn commands_that_an_old_build_cannot_read_need_a_higher_level() {
        use quorate_store::{AuthChange, Delete, GuardChange, Put, Txn, User};
        use quorate_wire::command::{PLAIN, encode};
        let named = |user| Caller { user, ..Caller::default() };
        let callers = [
            Caller::default(),
            named(User::Named("u".into())),
            named(User::Member),
            // A command that logs a user in has an auth revision and no user.
            Caller { auth_revision: 3, ..Caller::default() },
        ];
        let (user, role) = (bytes::Bytes::from("u"), bytes::Bytes::from("r"));
        let old = [
            Action::Put(Put::default()),
            Action::Delete(Delete::default()),
            Action::Txn(Txn::default()),
            Action::Compact { revision: 1 },
            Action::LeaseGrant { id: 1, ttl: 1 },
            Action::LeaseRevoke { id: 1, term: None },
            Action::LeaseCheckpoint { term: 1, remaining: Vec::new() },
        ];
        let new = [
            Action::Auth(AuthChange::Enable),
            Action::Auth(AuthChange::Authenticate { user: user.clone(), token: None }),
            Action::Auth(AuthChange::UserAdd { user, password: None }),
            Action::Auth(AuthChange::RoleDelete { role: role.clone() }),
            Action::Guard(GuardChange::Remove { prefix: role }),
            Action::AuditCheckpoint { member: 1, records: 1, hash: "h".into() },
        ];
        for caller in callers {
            for (actions, is_old) in [(&old[..], true), (&new[..], false)] {
                for action in actions {
                    let command = quorate_store::Command {
                        id: quorate_store::OpId::default(),
                        caller: caller.clone(),
                        action: action.clone(),
                    };
                    let is_plain = encode(&command)[0] == PLAIN;
                    let expected = if is_plain && is_old { OLDEST } else { 2 };
                    assert_eq!(needed(&caller, action), expected, "{command:?}");
                }
            }
        }
    }
}
