//! The caller of a command: its user and the locks that it claims to hold.
//!
//! The member that takes a request fills this in. Every member checks it when it applies the entry,
//! so all members allow or refuse a command alike (trap: etcd#14571).

use bytes::Bytes;

/// On whose behalf a command runs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Caller {
    /// The user.
    pub user: User,
    /// The auth revision ([`crate::View::auth`]) at which the member that took the request
    /// identified the user; 0 when there is no user.
    pub auth_revision: u64,
    /// The locks that the caller claims to hold: see [`Fence`].
    pub fences: Vec<Fence>,
}

/// The user of a command.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub enum User {
    /// No user was given. Entries from releases without this field also decode to this.
    #[default]
    Nobody,
    /// This user, identified by a token or a certificate.
    Named(Bytes),
    /// A member acts by itself: a lease expired, or an alarm is raised.
    Member,
}

/// A claim to hold a lock: the lock's name and the token of the holder.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Fence {
    /// The lock's name: the keys of its holder and its waiters are under `NAME/`.
    pub lock: Bytes,
    /// The create revision of the holder's key, which grows with every new holder.
    pub token: i64,
}

impl Caller {
    /// The caller of commands that a member proposes by itself.
    pub fn member() -> Caller {
        Caller { user: User::Member, ..Caller::default() }
    }
}
