//! The commands of etcd's Auth service that change users and roles (contract item 65).
//!
//! A refused change has no effect and does not raise the auth revision. Enabling authentication
//! does not raise it either. Granting a role that the user already has succeeds without an effect.

use super::{Account, Allows, Auth, AuthError, ROOT, record};
use crate::{Caller, KeyRange};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A permission for a key range.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Grant {
    /// The keys.
    pub range: KeyRange,
    /// The allowed operations.
    pub allows: Allows,
}

/// A command of the Auth service. Passwords are already hashed.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum AuthChange {
    Enable,
    Disable,
    /// Logs in `user`, whose password was verified at the caller's auth revision. With a `token`,
    /// every member accepts that token with the log index of this command appended. Without one,
    /// the member that verified the password signs a token.
    Authenticate {
        user: Bytes,
        token: Option<Bytes>,
    },
    UserAdd {
        user: Bytes,
        password: Option<Bytes>,
    },
    UserDelete {
        user: Bytes,
    },
    UserPassword {
        user: Bytes,
        password: Bytes,
    },
    UserGrantRole {
        user: Bytes,
        role: Bytes,
    },
    UserRevokeRole {
        user: Bytes,
        role: Bytes,
    },
    RoleAdd {
        role: Bytes,
    },
    RoleDelete {
        role: Bytes,
    },
    RoleGrant {
        role: Bytes,
        grant: Grant,
    },
    RoleRevoke {
        role: Bytes,
        range: KeyRange,
    },
    /// Grants a role a permission in another keyspace than the default one. The keyspace must exist.
    RoleGrantIn {
        keyspace: u64,
        role: Bytes,
        grant: Grant,
    },
    /// Revokes such a permission.
    RoleRevokeIn {
        keyspace: u64,
        role: Bytes,
        range: KeyRange,
    },
}

impl AuthChange {
    /// The keyspace other than the default one that the change concerns.
    pub fn keyspace(&self) -> Option<u64> {
        match self {
            AuthChange::RoleGrantIn { keyspace, .. }
            | AuthChange::RoleRevokeIn { keyspace, .. } => Some(*keyspace),
            AuthChange::Enable
            | AuthChange::Disable
            | AuthChange::Authenticate { .. }
            | AuthChange::UserAdd { .. }
            | AuthChange::UserDelete { .. }
            | AuthChange::UserPassword { .. }
            | AuthChange::UserGrantRole { .. }
            | AuthChange::UserRevokeRole { .. }
            | AuthChange::RoleAdd { .. }
            | AuthChange::RoleDelete { .. }
            | AuthChange::RoleGrant { .. }
            | AuthChange::RoleRevoke { .. } => None,
        }
    }
}

/// The engine keys of the changed records.
pub(crate) type Dirty = BTreeSet<Vec<u8>>;

/// True if a permission may have this range.
fn is_valid(range: &KeyRange) -> bool {
    let bounded = range.is_single() || range.is_unbounded() || range.key < range.end;
    !range.key.is_empty() && bounded
}

impl Auth {
    /// Applies a change. An error changes nothing.
    pub(crate) fn change(
        &mut self,
        caller: &Caller,
        change: &AuthChange,
    ) -> Result<Dirty, AuthError> {
        let mut dirty = Dirty::new();
        match change {
            AuthChange::Enable => return self.enable(),
            AuthChange::Disable if !self.enabled => return Ok(dirty),
            AuthChange::Disable => self.enabled = false,
            AuthChange::Authenticate { user, .. } => {
                return self.authenticate(caller, user).map(|()| dirty);
            }
            AuthChange::UserAdd { user, password } => self.add_user(user, password.clone())?,
            AuthChange::UserDelete { user } => {
                if self.enabled && user == ROOT {
                    return Err(AuthError::InvalidManagement);
                }
                self.users.remove(user).ok_or(AuthError::UserNotFound)?;
            }
            AuthChange::UserPassword { user, password } => {
                let account = self.account(user)?;
                // A user without a password cannot get one.
                if account.password.is_some() {
                    account.password = Some(password.clone());
                }
            }
            AuthChange::UserGrantRole { user, role } => {
                let known = role == ROOT || self.roles.contains_key(role);
                let account = self.account(user)?;
                if !known {
                    return Err(AuthError::RoleNotFound);
                }
                if !account.roles.insert(role.clone()) {
                    return Ok(dirty);
                }
                self.merge(user);
            }
            AuthChange::UserRevokeRole { user, role } => {
                if self.enabled && user == ROOT && role == ROOT {
                    return Err(AuthError::InvalidManagement);
                }
                if !self.account(user)?.roles.remove(role) {
                    return Err(AuthError::RoleNotGranted);
                }
                self.merge(user);
            }
            AuthChange::RoleAdd { role } => self.add_role(role)?,
            AuthChange::RoleDelete { role } => self.delete_role(role, &mut dirty)?,
            AuthChange::RoleGrant { role, grant } => self.grant(role, 0, grant)?,
            AuthChange::RoleGrantIn { keyspace, role, grant } => {
                self.grant(role, *keyspace, grant)?;
            }
            AuthChange::RoleRevoke { role, range } => self.revoke(role, 0, range)?,
            AuthChange::RoleRevokeIn { keyspace, role, range } => {
                self.revoke(role, *keyspace, range)?;
            }
        }
        self.revision += 1;
        dirty.insert(record::status_key());
        dirty.extend(named_by(change));
        Ok(dirty)
    }

    fn enable(&mut self) -> Result<Dirty, AuthError> {
        if self.enabled {
            return Ok(Dirty::new());
        }
        let root = self.users.get(ROOT).ok_or(AuthError::RootUserNotExist)?;
        if !root.is_root() {
            return Err(AuthError::RootRoleNotExist);
        }
        self.enabled = true;
        Ok(Dirty::from([record::status_key()]))
    }

    fn authenticate(&self, caller: &Caller, user: &Bytes) -> Result<(), AuthError> {
        if !self.enabled {
            return Err(AuthError::NotEnabled);
        }
        let account = self.users.get(user).ok_or(AuthError::Failed)?;
        if account.password.is_none() {
            return Err(AuthError::Failed);
        }
        // The password was verified against a state that may be outdated.
        if caller.auth_revision == self.revision { Ok(()) } else { Err(AuthError::OldRevision) }
    }

    fn account(&mut self, user: &Bytes) -> Result<&mut Account, AuthError> {
        self.users.get_mut(user).map(Arc::make_mut).ok_or(AuthError::UserNotFound)
    }

    fn grant(&mut self, role: &Bytes, keyspace: u64, grant: &Grant) -> Result<(), AuthError> {
        if !is_valid(&grant.range) {
            return Err(AuthError::InvalidManagement);
        }
        let here = self.roles.get_mut(role).ok_or(AuthError::RoleNotFound)?;
        let permissions = match keyspace {
            0 => here,
            _ => self.elsewhere.entry((role.clone(), keyspace)).or_default(),
        };
        Arc::make_mut(permissions).insert(grant.range.clone(), grant.allows);
        self.merge_all_with(role, keyspace);
        Ok(())
    }

    fn revoke(&mut self, role: &Bytes, keyspace: u64, range: &KeyRange) -> Result<(), AuthError> {
        let here = self.roles.get_mut(role).ok_or(AuthError::RoleNotFound)?;
        let key = (role.clone(), keyspace);
        let permissions = match keyspace {
            0 => here,
            _ => self.elsewhere.get_mut(&key).ok_or(AuthError::PermissionNotGranted)?,
        };
        let known = Arc::make_mut(permissions).remove(range);
        known.ok_or(AuthError::PermissionNotGranted)?;
        if self.elsewhere.get(&key).is_some_and(|left| left.is_empty()) {
            self.elsewhere.remove(&key);
        }
        self.merge_all_with(role, keyspace);
        Ok(())
    }

    /// Removes the permissions in other keyspaces than the default one that are `gone`. Does not raise the auth
    /// revision: no request can concern these keyspaces any more.
    pub(super) fn forget(&mut self, gone: impl Fn(u64) -> bool) -> Dirty {
        let keys: Vec<(Bytes, u64)> =
            self.elsewhere.keys().filter(|(_, keyspace)| gone(*keyspace)).cloned().collect();
        for (role, keyspace) in &keys {
            self.elsewhere.remove(&(role.clone(), *keyspace));
            self.merge_all_with(role, *keyspace);
        }
        keys.iter().map(|(role, keyspace)| record::elsewhere_key(role, *keyspace)).collect()
    }

    fn add_user(&mut self, user: &Bytes, password: Option<Bytes>) -> Result<(), AuthError> {
        if user.is_empty() {
            return Err(AuthError::UserEmpty);
        }
        if self.users.contains_key(user) {
            return Err(AuthError::UserExists);
        }
        let account = Account { password, ..Account::default() };
        self.users.insert(user.clone(), Arc::new(account));
        Ok(())
    }

    fn add_role(&mut self, role: &Bytes) -> Result<(), AuthError> {
        if role.is_empty() {
            return Err(AuthError::RoleEmpty);
        }
        if self.roles.contains_key(role) {
            return Err(AuthError::RoleExists);
        }
        self.roles.insert(role.clone(), Arc::default());
        Ok(())
    }

    /// Deletes a role and revokes it from all its users.
    fn delete_role(&mut self, role: &Bytes, dirty: &mut Dirty) -> Result<(), AuthError> {
        if self.enabled && role == ROOT {
            return Err(AuthError::InvalidManagement);
        }
        self.roles.remove(role).ok_or(AuthError::RoleNotFound)?;
        for keyspace in self.keyspaces_of(role) {
            if self.elsewhere.remove(&(role.clone(), keyspace)).is_some() {
                dirty.insert(record::elsewhere_key(role, keyspace));
            }
        }
        let holders = self.users.iter().filter(|(_, user)| user.roles.contains(role));
        let holders: Vec<Bytes> = holders.map(|(name, _)| name.clone()).collect();
        for name in holders {
            let user = self.users.get_mut(&name).map(Arc::make_mut);
            user.expect("the user exists").roles.remove(role);
            self.merge(&name);
            dirty.insert(record::user_key(&name));
        }
        Ok(())
    }
}

/// The engine key of the user or role that a change names.
fn named_by(change: &AuthChange) -> Option<Vec<u8>> {
    match change {
        AuthChange::Enable | AuthChange::Disable | AuthChange::Authenticate { .. } => None,
        AuthChange::UserAdd { user, .. }
        | AuthChange::UserDelete { user }
        | AuthChange::UserPassword { user, .. }
        | AuthChange::UserGrantRole { user, .. }
        | AuthChange::UserRevokeRole { user, .. } => Some(record::user_key(user)),
        AuthChange::RoleAdd { role }
        | AuthChange::RoleDelete { role }
        | AuthChange::RoleGrant { role, .. }
        | AuthChange::RoleRevoke { role, .. } => Some(record::role_key(role)),
        AuthChange::RoleGrantIn { keyspace, role, .. }
        | AuthChange::RoleRevokeIn { keyspace, role, .. } => {
            Some(record::elsewhere_key(role, *keyspace))
        }
    }
}
