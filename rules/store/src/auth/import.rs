//! Imports the users and roles of another store, such as an etcd.
//!
//! They keep their password hashes and the auth revision. So every user can log in as before, and a
//! token that the other store signed is as valid as it was there. Harmless oddities are kept: roles
//! of a user that do not exist, and ranges that contain no key. Data that violates the rules of
//! this store, or would lock everybody out, is refused.

use super::{Account, Allows, Auth, Grant, ROOT, Role};
use crate::MAX_KEY_BYTES;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;

const TOO_LONG: &str =
    "it, or a key in it, is longer than names and keys can be here (32,000 bytes)";

/// Users and roles, and whether authentication is enabled.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AuthImport {
    /// True when authentication is enabled.
    pub enabled: bool,
    /// The auth revision; 0 if the other store had none.
    pub revision: u64,
    /// All users, each once.
    pub users: Vec<UserImport>,
    /// All roles with their permissions. Two permissions for the same range are combined.
    pub roles: Vec<(Bytes, Vec<Grant>)>,
}

/// A user.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct UserImport {
    /// Its name.
    pub name: Bytes,
    /// The hash of the password; `None` for a user that can only authenticate with a certificate.
    pub password: Option<Bytes>,
    /// Its roles.
    pub roles: BTreeSet<Bytes>,
}

impl Auth {
    /// Builds the users and roles from an import.
    ///
    /// # Errors
    /// The name of the invalid user or role, and the reason.
    pub(crate) fn imported(import: AuthImport) -> Result<Auth, (Bytes, &'static str)> {
        let AuthImport { enabled, revision, users, roles } = import;
        let mut auth = Auth { enabled, revision: revision.max(1), ..Auth::default() };
        for (name, grants) in roles {
            if name.is_empty() {
                return Err((name, "a role has no name"));
            }
            let keys = grants.iter().flat_map(|grant| [&grant.range.key, &grant.range.end]);
            if keys.chain([&name]).any(|key| key.len() > MAX_KEY_BYTES) {
                return Err((name, TOO_LONG));
            }
            if auth.roles.insert(name.clone(), Arc::new(merged(grants))).is_some() {
                return Err((name, "the role is there twice"));
            }
        }
        for UserImport { name, password, roles } in users {
            if name.is_empty() {
                return Err((name, "a user has no name"));
            }
            if name.len() > MAX_KEY_BYTES {
                return Err((name, TOO_LONG));
            }
            let account = Account { password, roles, ..Account::default() };
            if auth.users.insert(name.clone(), Arc::new(account)).is_some() {
                return Err((name, "the user is there twice"));
            }
            auth.merge(&name);
        }
        if enabled && !auth.users.get(ROOT).is_some_and(|root| root.is_root()) {
            let why = "access control is on and this user is missing or lacks its role, so that \
                       nobody could administer the cluster";
            return Err((Bytes::from_static(ROOT), why));
        }
        Ok(auth)
    }
}

fn merged(grants: Vec<Grant>) -> Role {
    let mut role = Role::new();
    for Grant { range, allows } in grants {
        let both = |held: &mut Allows| {
            if *held != allows {
                *held = Allows::ReadWrite;
            }
        };
        role.entry(range).and_modify(both).or_insert(allows);
    }
    role
}
