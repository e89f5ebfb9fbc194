//! Compares permissions in several keyspaces with a naive evaluator of single keys, while keyspaces, roles and users
//! come and go.

use crate::common::*;
use bytes::Bytes;
use quorate_base::Dice;
use quorate_store::touch::{Right, Span};
use quorate_store::*;
use std::collections::{BTreeMap, BTreeSet};

/// The permissions as they were granted, and who has which role.
#[derive(Default)]
struct Naive {
    keyspaces: BTreeSet<u64>,
    roles: BTreeMap<Bytes, BTreeMap<(u64, KeyRange), Allows>>,
    users: BTreeMap<Bytes, BTreeSet<Bytes>>,
}

impl Naive {
    fn permissions(&self, user: &Bytes, keyspace: u64) -> Vec<(&KeyRange, Allows)> {
        let roles = self.users[user].iter().filter_map(|role| self.roles.get(role)).flatten();
        let here = roles.filter(|((of, _), _)| *of == keyspace);
        here.map(|((_, range), allows)| (range, *allows)).collect()
    }

    fn allows(&self, user: &Bytes, keyspace: u64, key: &[u8], right: Right) -> bool {
        let opposite = if right == Right::Read { Allows::Write } else { Allows::Read };
        let permissions = self.permissions(user, keyspace);
        permissions.iter().any(|(range, allows)| *allows != opposite && range.contains(key))
    }

    /// Follows a change that the store has accepted.
    fn follow(&mut self, change: &Action, answer: &Answer) {
        match change {
            Action::Keyspace(KeyspaceChange::Create { .. }) => {
                let Answer::Keyspace(keyspace) = answer else { panic!("{answer:?}") };
                assert!(self.keyspaces.insert(keyspace.id), "an id is never used again");
            }
            Action::Keyspace(KeyspaceChange::Delete { id }) => {
                self.keyspaces.remove(id);
                self.roles.values_mut().for_each(|role| role.retain(|(of, _), _| of != id));
            }
            Action::Auth(AuthChange::RoleAdd { role }) => {
                self.roles.insert(role.clone(), BTreeMap::new());
            }
            Action::Auth(AuthChange::RoleDelete { role }) => {
                self.roles.remove(role);
                for roles in self.users.values_mut() {
                    roles.remove(role);
                }
            }
            Action::Auth(AuthChange::UserGrantRole { user, role }) => {
                self.users.get_mut(user).expect("it exists").insert(role.clone());
            }
            Action::Auth(AuthChange::UserRevokeRole { user, role }) => {
                self.users.get_mut(user).expect("it exists").remove(role);
            }
            Action::Auth(AuthChange::RoleGrant { role, grant }) => self.grant(role, 0, grant),
            Action::Auth(AuthChange::RoleGrantIn { keyspace, role, grant }) => {
                self.grant(role, *keyspace, grant);
            }
            Action::Auth(AuthChange::RoleRevokeIn { keyspace, role, range }) => {
                let role = self.roles.get_mut(role).expect("it exists");
                role.remove(&(*keyspace, range.clone())).expect("it was granted");
            }
            other => panic!("not in this test: {other:?}"),
        }
    }

    fn grant(&mut self, role: &Bytes, keyspace: u64, grant: &Grant) {
        let role = self.roles.get_mut(role).expect("it exists");
        role.insert((keyspace, grant.range.clone()), grant.allows);
    }
}

const KEYS: [&[u8]; 5] = [b"a", b"b", b"c", b"d", b"e"];

fn some_range(dice: &mut Dice) -> KeyRange {
    let first = dice.below(4) as usize;
    let end = match dice.below(3) {
        0 => Bytes::new(),
        1 => Bytes::from_static(&[0]),
        _ => Bytes::from_static(KEYS[first + 1]),
    };
    KeyRange { key: Bytes::from_static(KEYS[first]), end }
}

fn some_change(dice: &mut Dice) -> Action {
    let name = |prefix: &str, number: u64| Bytes::from(format!("{prefix}{number}"));
    let (user, role) = (name("u", dice.below(3)), name("r", dice.below(3)));
    let keyspace = dice.below(8);
    let allows = [Allows::Read, Allows::Write, Allows::ReadWrite][dice.below(3) as usize];
    let range = some_range(dice);
    Action::Auth(match dice.below(24) {
        0 | 1 => {
            let (name, kind) = (format!("k{keyspace}"), KeyspaceKind::Strong);
            let (settings, members) = (KeyspaceSettings::default(), vec![1]);
            return Action::Keyspace(KeyspaceChange::Create { name, kind, settings, members });
        }
        2 => return Action::Keyspace(KeyspaceChange::Delete { id: keyspace }),
        3 | 4 => AuthChange::RoleAdd { role },
        5 => AuthChange::RoleDelete { role },
        6..=8 => AuthChange::UserGrantRole { user, role },
        9 => AuthChange::UserRevokeRole { user, role },
        10 | 11 => AuthChange::RoleGrant { role, grant: Grant { range, allows } },
        12..=15 => AuthChange::RoleRevokeIn { keyspace, role, range },
        _ => AuthChange::RoleGrantIn { keyspace, role, grant: Grant { range, allows } },
    })
}

/// The state as a member has it that installs a snapshot.
fn copied(store: &mut Store) -> Store {
    let from = view(store);
    let mut installer = Installer::new(MemEngine::new()).unwrap();
    let chunk = from.chunk(None, usize::MAX).unwrap();
    assert!(installer.push(&chunk.data).unwrap(), "one chunk is enough");
    installer.finish(Options::default()).unwrap()
}

/// Copies of a state keep the permissions, and states for new clusters only those in the keyspaces that they have.
fn copies_have_the_permissions(store: &mut Store) {
    let mut copy = copied(store);
    assert_eq!(view(&mut copy).auth(), view(store).auth());
    // A restored cluster has some of the keyspaces, and the permissions in these.
    let restored: Vec<Keyspace> = copy.keyspaces().all().skip(1).cloned().collect();
    let is_restored = |id: u64| restored.iter().any(|keyspace| keyspace.id == id);
    let auth = view(&mut copy).auth().clone();
    let kept: Vec<_> = auth.elsewhere().filter(|(_, id, _)| is_restored(*id)).collect();
    copy.restore_keyspaces(restored.clone()).unwrap();
    assert_eq!(view(&mut copy).auth().elsewhere().collect::<Vec<_>>(), kept);
    // A new cluster has none of the keyspaces, and its first one gets an old id.
    copy.forget_members().unwrap();
    assert_eq!(view(&mut copy).auth().elsewhere().count(), 0);
    assert_eq!(view(&mut copied(&mut copy)).auth(), view(&mut copy).auth());
}

#[test]
fn permissions_in_keyspaces_are_those_of_a_naive_evaluator() {
    let mut dice = Dice::new(22);
    let (mut allowed, mut denied, mut gone) = (0, 0, 0);
    for _ in 0..40 {
        let (mut store, mut naive) = (fresh(), Naive::default());
        for user in ["u0", "u1", "u2", "root"] {
            let change = AuthChange::UserAdd { user: b(user), password: None };
            done(&mut store, Action::Auth(change));
            naive.users.insert(b(user), BTreeSet::new());
        }
        let grant = AuthChange::UserGrantRole { user: b("root"), role: b("root") };
        done(&mut store, Action::Auth(grant));
        done(&mut store, Action::Auth(AuthChange::Enable));
        for _ in 0..200 {
            let change = some_change(&mut dice);
            let command =
                Command { caller: Caller::member(), ..Command::new(OpId::default(), change) };
            let (index, term) = store.applied();
            let outcome = store.apply(index + 1, term.max(1), Some(&command)).unwrap().unwrap();
            let keyspace = match &command.action {
                Action::Auth(change) => change.keyspace(),
                _ => None,
            };
            match &outcome.result {
                Ok(answer) => naive.follow(&command.action, answer),
                Err(StoreError::KeyspaceNotFound { id }) => {
                    assert!(!naive.keyspaces.contains(id), "{command:?}");
                    gone += 1;
                }
                Err(_) => {}
            }
            if let Some(id) = keyspace.filter(|id| !naive.keyspaces.contains(id)) {
                assert_eq!(outcome.result, Err(StoreError::KeyspaceNotFound { id }));
            }
            let view = view(&mut store);
            let auth = view.auth();
            let user = Bytes::from(format!("u{}", dice.below(3)));
            let caller = Caller {
                user: User::Named(user.clone()),
                auth_revision: auth.revision(),
                fences: Vec::new(),
            };
            for keyspace in 0..8 {
                let is_member = auth.check_keyspace(&caller, keyspace).is_ok();
                assert_eq!(is_member, !naive.permissions(&user, keyspace).is_empty());
                let key = KEYS[dice.below(5) as usize];
                for right in [Right::Read, Right::Write] {
                    let found = auth.check_range_in(&caller, keyspace, Span::key(key), right);
                    let expected = naive.allows(&user, keyspace, key, right);
                    assert_eq!(found.is_ok(), expected, "{user:?} {keyspace} {key:?} {right:?}");
                    if expected { allowed += 1 } else { denied += 1 }
                }
            }
        }
        copies_have_the_permissions(&mut store);
    }
    for count in [allowed, denied, gone] {
        assert!(count > 1_000, "every kind of answer must be frequent: {count}");
    }
}

#[test]
fn a_downgrade_waits_until_older_builds_can_read_the_permissions() {
    let mut store = fresh();
    let create = |name: &str| {
        let (kind, settings) = (KeyspaceKind::Strong, KeyspaceSettings::default());
        KeyspaceChange::Create { name: name.to_owned(), kind, settings, members: vec![1] }
    };
    done(&mut store, Action::Keyspace(create("k")));
    done(&mut store, Action::Auth(AuthChange::RoleAdd { role: b("r") }));
    let (keyspace, role, range) = (1, b("r"), KeyRange::all());
    let grant = Grant { range: range.clone(), allows: Allows::Read };
    done(&mut store, Action::Auth(AuthChange::RoleGrantIn { keyspace, role: role.clone(), grant }));
    let downgrade = || Action::Downgrade(Some(Downgrade { level: 4, version: b("0.1.0+4") }));
    assert_eq!(apply(&mut store, downgrade()).result, Err(StoreError::KeyspaceRightsUsed));
    done(&mut store, Action::Auth(AuthChange::RoleRevokeIn { keyspace, role, range }));
    assert_eq!(apply(&mut store, downgrade()).result, Ok(Answer::Downgrade));
}
