//! Simple authentication tokens, which every member of the cluster knows.
//!
//! A token is issued through the log ([`quorate_store::AuthChange::Authenticate`]) and is therefore valid on every
//! member. Each member expires it by its own clock when it was not used for a while. Tokens are not part of the state: a
//! member that restarts, or installs a snapshot of group 0, may lack tokens, and their clients log in again.

use bytes::Bytes;
use quorate_env::Instant;
use quorate_store::{Auth, TokenChange};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::watch;

struct Token {
    user: Bytes,
    used: Instant,
}

/// All tokens that this member knows.
#[derive(Default)]
pub struct Tokens {
    known: Mutex<BTreeMap<Bytes, Token>>,
    user_changes: watch::Sender<()>,
}

impl Tokens {
    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<Bytes, Token>> {
        self.known.lock().expect("no holder of this lock panics")
    }

    /// Applies changes from the log, in their order.
    pub(crate) fn note(&self, changes: Vec<TokenChange>) {
        if changes.is_empty() {
            return;
        }
        let mut known = self.lock();
        for change in changes {
            match change {
                TokenChange::Issued { user, token } => {
                    known.insert(token, Token { user, used: Instant::now() });
                }
                TokenChange::UserForgotten { user } => known.retain(|_, token| token.user != user),
                TokenChange::AllForgotten => known.clear(),
            }
        }
    }

    /// Forgets the tokens that have ended between two states of the users. A snapshot has no log entries that would say so.
    pub(crate) fn forget_ended(&self, before: &Auth, now: &Auth) {
        let password = |users: &Auth, name: &[u8]| users.user(name).map(|it| it.password.clone());
        let is_same = |name: &[u8]| password(before, name) == password(now, name);
        self.lock().retain(|_, token| now.enabled() && is_same(&token.user));
    }

    /// Signals each change of users and roles, after [`crate::Host::catalogue`] shows it.
    pub fn user_changes(&self) -> watch::Receiver<()> {
        self.user_changes.subscribe()
    }

    pub(crate) fn signal_user_change(&self) {
        self.user_changes.send_replace(());
    }

    /// The user of a token that was last used within `ttl`. The call counts as a use.
    pub fn user_of(&self, token: &[u8], ttl: Duration) -> Option<Bytes> {
        let mut known = self.lock();
        let found = known.get_mut(token)?;
        if found.used.elapsed() > ttl {
            known.remove(token);
            return None;
        }
        found.used = Instant::now();
        Some(found.user.clone())
    }

    /// Removes tokens that were not used within `ttl`. Call it from time to time.
    pub fn purge(&self, ttl: Duration) {
        self.lock().retain(|_, token| token.used.elapsed() <= ttl);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_store::{Action, Applier, AuthChange, Caller, Command, MemEngine, OpId};

    fn issued(user: &'static str, token: &'static str) -> TokenChange {
        TokenChange::Issued { user: user.into(), token: token.into() }
    }

    #[test]
    fn a_token_expires_without_use_and_with_its_user() {
        let (tokens, ttl) = (Tokens::default(), Duration::from_secs(60));
        tokens.note(vec![issued("a", "a.1"), issued("a", "a.2"), issued("b", "b.3")]);
        assert_eq!(tokens.user_of(b"a.1", ttl), Some("a".into()));
        assert_eq!(tokens.user_of(b"a.9", ttl), None);
        tokens.note(vec![TokenChange::UserForgotten { user: "a".into() }]);
        assert_eq!(tokens.user_of(b"a.2", ttl), None);
        assert_eq!(tokens.user_of(b"b.3", ttl), Some("b".into()));
        assert_eq!(tokens.user_of(b"b.3", Duration::ZERO), None, "not used for longer than that");
        assert_eq!(tokens.user_of(b"b.3", ttl), None, "and it does not come back");
        tokens.note(vec![issued("b", "b.4"), TokenChange::AllForgotten]);
        assert_eq!(tokens.user_of(b"b.4", ttl), None);
    }

    #[test]
    fn a_snapshot_ends_only_the_tokens_of_users_that_have_changed() {
        let mut applier = Applier::open(MemEngine::default(), crate::event_buffer::STORE).unwrap();
        let mut users_after = |changes: Vec<AuthChange>| {
            for change in changes {
                let (id, caller, action) =
                    (OpId::default(), Caller::member(), Action::Auth(change));
                let (index, command) = (applier.applied().0 + 1, Command { id, caller, action });
                applier.apply(index, 1, Some(&command)).unwrap().unwrap().result.unwrap();
            }
            applier.publish().unwrap().view.auth().clone()
        };
        let add = |user: &'static str, hash: &'static str| AuthChange::UserAdd {
            user: user.into(),
            password: Some(hash.into()),
        };
        let delete = |user: &'static str| AuthChange::UserDelete { user: user.into() };
        let names = ["root", "deleted", "again", "changed"];
        let mut changes = Vec::from(names.map(|name| add(name, "old")));
        let grant = AuthChange::UserGrantRole { user: "root".into(), role: "root".into() };
        changes.extend([grant, AuthChange::Enable]);
        let before = users_after(changes);
        let change = AuthChange::UserPassword { user: "changed".into(), password: "new".into() };
        let now =
            users_after(vec![delete("deleted"), delete("again"), add("again", "new"), change]);

        let tokens = Tokens::default();
        tokens.note(names.map(|name| issued(name, name)).into());
        let valid = || names.map(|name| tokens.user_of(name.as_bytes(), Duration::MAX).is_some());
        tokens.forget_ended(&before, &now);
        assert_eq!(valid(), [true, false, false, false]);
        tokens.forget_ended(&now, &users_after(vec![AuthChange::Disable]));
        assert_eq!(valid(), [false; 4]);
    }
}
