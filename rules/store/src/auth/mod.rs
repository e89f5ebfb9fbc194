//! Users, roles and permissions: replicated state, checked when an entry is applied.
//!
//! # Guarantee
//!
//! Every member checks a command against the users and roles *at that index of the log*, and
//! against nothing else: the member that took the request, tokens and time make no difference. So
//! members cannot diverge over a permission (trap: etcd#14571), even after a restart or a snapshot,
//! because users and roles are stored in the engine beside the keys.
//!
//! # The auth revision
//!
//! The auth revision counts the changes of users and roles. A command carries the revision at which
//! its caller was identified ([`Caller::auth_revision`]). If users or roles have changed since, the
//! command is refused with "revision of auth store is old": the client must authenticate again.
//!
//! # Other keyspaces
//!
//! Users and roles belong to the cluster, so this state is in group 0 only. A permission concerns the keys of one
//! keyspace. The checks without a keyspace are about the default one. The other keyspaces are groups of their own,
//! whose logs do not know the users. The member that takes a request checks it with [`Auth::authorize_in`] before it
//! proposes the command.
//!
//! # Files
//!
//! - `ranges.rs`: the union of the key ranges that a user may access.
//! - `change.rs`: the commands of etcd's Auth service, with its special rules.
//! - `record.rs`: the encoding in the engine.
//! - `import.rs`: users and roles from another store.
//! - [`crate::touch`]: the ranges that a request accesses, and the permission that each needs.
//!
//! # Where it differs from etcd
//!
//! A role has one permission per range: granting the range again replaces the type of the
//! permission. (etcd does not find the old permission if another one of the role has the same first
//! key, and then keeps both.)

mod change;
mod import;
mod ranges;
mod record;

pub use change::{AuthChange, Grant};
pub use import::{AuthImport, UserImport};
pub use ranges::RangeSet;

use crate::engine::{EngineError, EngineRead};
use crate::touch::{Right, Span, Touch};
use crate::{Action, Caller, KeyRange, ReadError, StoreError, User, touch};
use bytes::Bytes;
use quorate_base::mutant;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

/// The user that must exist before authentication is enabled, and the role with all permissions.
pub const ROOT: &[u8] = b"root";

/// Why a caller or a change is refused. The server chooses the texts that clients see.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum AuthError {
    RootUserNotExist,
    RootRoleNotExist,
    UserExists,
    /// The request has no user, but needs one.
    UserEmpty,
    UserNotFound,
    RoleExists,
    RoleNotFound,
    RoleEmpty,
    /// Wrong name or password.
    Failed,
    /// The user has no password to check.
    NoPasswordUser,
    PermissionDenied,
    RoleNotGranted,
    PermissionNotGranted,
    NotEnabled,
    /// Users or roles have changed since the caller's identity was established.
    OldRevision,
    /// The change would lock everybody out, or is invalid.
    InvalidManagement,
}

impl fmt::Display for AuthError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            AuthError::RootUserNotExist => "there is no user root",
            AuthError::RootRoleNotExist => "the user root does not have the role root",
            AuthError::UserExists => "the user exists",
            AuthError::UserEmpty => "no user is named",
            AuthError::UserNotFound => "the user does not exist",
            AuthError::RoleExists => "the role exists",
            AuthError::RoleNotFound => "the role does not exist",
            AuthError::RoleEmpty => "no role is named",
            AuthError::Failed => "wrong user name or password",
            AuthError::NoPasswordUser => "the user has no password",
            AuthError::PermissionDenied => "permission denied",
            AuthError::RoleNotGranted => "the user does not have the role",
            AuthError::PermissionNotGranted => "the role does not have the permission",
            AuthError::NotEnabled => "authentication is off",
            AuthError::OldRevision => "users or roles have changed since the caller was identified",
            AuthError::InvalidManagement => "the change would lock everybody out or makes no sense",
        })
    }
}

/// What a permission allows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[allow(missing_docs)]
pub enum Allows {
    Read,
    Write,
    ReadWrite,
}

/// A user.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Account {
    /// The hash of the password; `None` for a user that can only authenticate with a certificate.
    pub password: Option<Bytes>,
    /// The granted roles. The role `root` can be granted before it exists.
    pub roles: BTreeSet<Bytes>,
    /// What all roles together allow, by keyspace: computed, not stored. Keyspaces without any permission are left out.
    held: BTreeMap<u64, Held>,
}

/// The ranges of keys that a user may read and write in one keyspace.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Held {
    read: RangeSet,
    write: RangeSet,
}

impl Held {
    fn by(roles: &[&Role]) -> Held {
        let union = |wanted: [Allows; 2]| {
            let all = roles.iter().flat_map(|role| role.iter());
            RangeSet::of(all.filter(|(_, allows)| wanted.contains(allows)).map(|(range, _)| range))
        };
        Held {
            read: union([Allows::Read, Allows::ReadWrite]),
            write: union([Allows::Write, Allows::ReadWrite]),
        }
    }
}

impl Account {
    /// True when the user has all permissions.
    pub fn is_root(&self) -> bool {
        self.roles.contains(ROOT)
    }
}

/// The permissions of a role.
pub type Role = BTreeMap<KeyRange, Allows>;

/// All users and roles at one index of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Auth {
    enabled: bool,
    revision: u64,
    users: BTreeMap<Bytes, Arc<Account>>,
    roles: BTreeMap<Bytes, Arc<Role>>,
    /// The permissions in other keyspaces than the default one, by role and keyspace. None of them is empty.
    elsewhere: BTreeMap<(Bytes, u64), Arc<Role>>,
}

impl Default for Auth {
    fn default() -> Auth {
        // The revision starts at 1 as in etcd, so that 0 can mean "no user".
        Auth {
            enabled: false,
            revision: 1,
            users: BTreeMap::new(),
            roles: BTreeMap::new(),
            elsewhere: BTreeMap::new(),
        }
    }
}

impl Auth {
    /// True when authentication is enabled; otherwise nothing is checked.
    pub fn enabled(&self) -> bool {
        self.enabled
    }

    /// The number of changes of users and roles, starting at 1.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// A user.
    pub fn user(&self, name: &[u8]) -> Option<&Account> {
        self.users.get(name).map(|user| &**user)
    }

    /// The names of all users, in order.
    pub fn users(&self) -> impl Iterator<Item = &Bytes> {
        self.users.keys()
    }

    /// A role, with its permissions in the default keyspace.
    pub fn role(&self, name: &[u8]) -> Option<&Role> {
        self.roles.get(name).map(|role| &**role)
    }

    /// The permissions of a role in one keyspace; `None` if it has none there.
    pub fn role_in(&self, name: &Bytes, keyspace: u64) -> Option<&Role> {
        match keyspace {
            0 => self.role(name),
            _ => self.elsewhere.get(&(name.clone(), keyspace)).map(|role| &**role),
        }
    }

    /// The permissions in other keyspaces than the default one, with the role and the keyspace that each group of them
    /// concerns, in the order of the roles.
    pub fn elsewhere(&self) -> impl Iterator<Item = (&Bytes, u64, &Role)> {
        self.elsewhere.iter().map(|((name, keyspace), role)| (name, *keyspace, &**role))
    }

    /// The names of all roles, in order.
    pub fn roles(&self) -> impl Iterator<Item = &Bytes> {
        self.roles.keys()
    }

    /// Checks that the caller is a root user, or a member.
    ///
    /// # Errors
    /// The reason for a refusal.
    pub fn check_root(&self, caller: &Caller) -> Result<(), AuthError> {
        if !self.enabled {
            return Ok(());
        }
        let name = match &caller.user {
            User::Member => return Ok(()),
            User::Nobody => return Err(AuthError::UserEmpty),
            User::Named(name) => name,
        };
        let user = self.users.get(name).ok_or(AuthError::UserNotFound)?;
        if user.is_root() { Ok(()) } else { Err(AuthError::PermissionDenied) }
    }

    /// Checks that the caller has a user, or is a member.
    ///
    /// # Errors
    /// When there is no user and authentication is enabled.
    pub fn check_named(&self, caller: &Caller) -> Result<(), AuthError> {
        match caller.user {
            User::Nobody if self.enabled => Err(AuthError::UserEmpty),
            User::Nobody | User::Member | User::Named(_) => Ok(()),
        }
    }

    /// Checks that the caller has a permission for some keys of a keyspace.
    ///
    /// # Errors
    /// The reason for a refusal.
    pub fn check_keyspace(&self, caller: &Caller, keyspace: u64) -> Result<(), AuthError> {
        self.check_named(caller)?;
        let User::Named(name) = &caller.user else { return Ok(()) };
        let may = |user: &Arc<Account>| user.is_root() || user.held.contains_key(&keyspace);
        let is_allowed = !self.enabled || self.users.get(name).is_some_and(may);
        if is_allowed { Ok(()) } else { Err(AuthError::PermissionDenied) }
    }

    /// Checks that the caller has a permission for all keys of a range in the default keyspace.
    ///
    /// # Errors
    /// The reason for a refusal.
    pub fn check_range(
        &self,
        caller: &Caller,
        span: Span<'_>,
        right: Right,
    ) -> Result<(), AuthError> {
        self.check_range_in(caller, 0, span, right)
    }

    /// Checks that the caller has a permission for all keys of a range in a keyspace.
    ///
    /// # Errors
    /// The reason for a refusal.
    pub fn check_range_in(
        &self,
        caller: &Caller,
        keyspace: u64,
        span: Span<'_>,
        right: Right,
    ) -> Result<(), AuthError> {
        if !self.enabled {
            return Ok(());
        }
        let name = match &caller.user {
            User::Member => return Ok(()),
            User::Nobody => return Err(AuthError::UserEmpty),
            User::Named(name) => name,
        };
        if caller.auth_revision < self.revision && !mutant!(AUTH_321_OLD_REVISION_PASSES) {
            return Err(AuthError::OldRevision);
        }
        let user = self.users.get(name).ok_or(AuthError::PermissionDenied)?;
        let holds = |held: &Held| match right {
            Right::Read => held.read.contains(span),
            Right::Write => held.write.contains(span),
        };
        let allowed = user.is_root() || user.held.get(&keyspace).is_some_and(holds);
        if allowed { Ok(()) } else { Err(AuthError::PermissionDenied) }
    }

    /// Checks the permissions for an action in a keyspace; `lease_keys` returns the keys of a lease.
    ///
    /// # Errors
    /// When the action is denied, or the keys of a lease cannot be read.
    pub fn authorize_in(
        &self,
        caller: &Caller,
        keyspace: u64,
        action: &Action,
        lease_keys: impl Fn(i64) -> Result<Vec<Bytes>, EngineError>,
    ) -> Result<(), ReadError> {
        if !self.enabled || caller.user == User::Member {
            return Ok(());
        }
        let verdict = match action {
            // Only members propose these; clients cannot.
            Action::LeaseCheckpoint { .. } | Action::LeaseRevoke { term: Some(_), .. } => Ok(()),
            Action::AuditCheckpoint { .. } => Ok(()),
            Action::Put(_) | Action::Delete(_) | Action::Txn(_) | Action::Once(_) => {
                return touch::visit(action, &mut |touch| {
                    self.judge_touch_in(caller, keyspace, touch, &lease_keys)
                });
            }
            Action::LeaseRevoke { term: None, .. } => {
                self.check_named(caller).map_err(StoreError::Auth)?;
                return touch::visit(action, &mut |touch| {
                    self.judge_touch_in(caller, keyspace, touch, &lease_keys)
                });
            }
            Action::LeaseGrant { .. } => self.check_named(caller),
            Action::Compact { .. }
            | Action::Alarm { .. }
            | Action::Member(_)
            | Action::Downgrade(_)
            | Action::Ids(_)
            | Action::HistoryId(_)
            | Action::Shard(_)
            | Action::Keyspace(_)
            | Action::Guard(_) => self.check_root(caller),
            // The password was checked. The change compares the revision of that check.
            Action::Auth(AuthChange::Authenticate { .. }) => Ok(()),
            Action::Auth(_) => self.check_root(caller),
        };
        verdict.map_err(|error| StoreError::Auth(error).into())
    }

    /// Checks the permission for one access of a request to the default keyspace.
    ///
    /// # Errors
    /// When the access is denied, or the keys of a lease cannot be read.
    pub fn judge_touch(
        &self,
        caller: &Caller,
        touch: Touch<'_>,
        lease_keys: &impl Fn(i64) -> Result<Vec<Bytes>, EngineError>,
    ) -> Result<(), ReadError> {
        self.judge_touch_in(caller, 0, touch, lease_keys)
    }

    /// Checks the permission for one access of a request to a keyspace.
    ///
    /// # Errors
    /// When the access is denied, or the keys of a lease cannot be read.
    pub fn judge_touch_in(
        &self,
        caller: &Caller,
        keyspace: u64,
        touch: Touch<'_>,
        lease_keys: &impl Fn(i64) -> Result<Vec<Bytes>, EngineError>,
    ) -> Result<(), ReadError> {
        match touch {
            Touch::Keys { span, right, .. } => self.check_range_in(caller, keyspace, span, right),
            Touch::LeaseKeys { id } => {
                if self.check_root(caller).is_ok() {
                    return Ok(());
                }
                let keys = lease_keys(id)?;
                let check = |key: &Bytes| {
                    self.check_range_in(caller, keyspace, Span::key(key), Right::Write)
                };
                keys.iter().try_for_each(check)
            }
        }
        .map_err(|error| StoreError::Auth(error).into())
    }

    /// Computes the ranges that a user may access, in all keyspaces, from its roles.
    fn merge(&mut self, name: &Bytes) {
        let Some(user) = self.users.get(name) else { return };
        let of_role = |role: &Bytes| self.keyspaces_of(role);
        let mut keyspaces: BTreeSet<u64> = user.roles.iter().flat_map(of_role).collect();
        keyspaces.extend(user.held.keys());
        keyspaces.into_iter().for_each(|keyspace| self.merge_in(name, keyspace));
    }

    /// The keyspaces in which a role has permissions, and the default one.
    fn keyspaces_of(&self, role: &Bytes) -> Vec<u64> {
        let elsewhere = self.elsewhere.range((role.clone(), 1)..=(role.clone(), u64::MAX));
        std::iter::once(0).chain(elsewhere.map(|((_, keyspace), _)| *keyspace)).collect()
    }

    /// Computes the ranges of one keyspace that a user may access from its roles.
    fn merge_in(&mut self, name: &Bytes, keyspace: u64) {
        let Some(user) = self.users.get(name) else { return };
        let roles: Vec<&Role> =
            user.roles.iter().filter_map(|role| self.role_in(role, keyspace)).collect();
        let held = Held::by(&roles);
        let user = self.users.get_mut(name).map(Arc::make_mut).expect("the user exists");
        if held == Held::default() {
            user.held.remove(&keyspace);
        } else {
            user.held.insert(keyspace, held);
        }
    }

    /// Computes the ranges of one keyspace that the users with a role may access.
    fn merge_all_with(&mut self, role: &[u8], keyspace: u64) {
        let holds = |user: &Account| user.roles.contains(role);
        let names: Vec<Bytes> = self
            .users
            .iter()
            .filter(|(_, user)| holds(user))
            .map(|(name, _)| name.clone())
            .collect();
        names.iter().for_each(|name| self.merge_in(name, keyspace));
    }

    /// Loads the users and roles from an engine.
    pub(crate) fn load<R: EngineRead>(engine: &R) -> Result<Auth, EngineError> {
        record::load(engine)
    }

    /// All engine records of users and roles; none if there never were any.
    pub(crate) fn records(&self) -> Vec<(Vec<u8>, Vec<u8>)> {
        if *self == Auth::default() {
            return Vec::new();
        }
        let users = self.users.keys().map(|name| record::user_key(name));
        let roles = self.roles.keys().map(|name| record::role_key(name));
        let elsewhere =
            self.elsewhere.keys().map(|(name, keyspace)| record::elsewhere_key(name, *keyspace));
        let keys = std::iter::once(record::status_key()).chain(users).chain(roles);
        let keys = keys.chain(elsewhere);
        keys.filter_map(|key| Some((key.clone(), record::value(self, &key)?))).collect()
    }
}
