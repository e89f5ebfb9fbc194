//! What a call notes for its record while it is served. Everything that a client has sent is cut here, so that nobody pushes other
//! records out of the log with a few large ones.

use crate::errors;
use bytes::Bytes;
use quorate_store::touch::{self, Right, Span, Touch};
use quorate_store::{Action, AuthChange, DEFAULT_KEYSPACE, Grant, GuardChange, KeyRange, Txn};
use serde_json::{Value, json};
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use tonic::{Code, Status};

/// Most key ranges that a record lists. Further ranges are only counted.
const MAX_TOUCHES: usize = 32;
/// Most bytes of these ranges, as JSON.
const MAX_TOUCH_BYTES: usize = 8 << 10;
/// Most bytes of a key or a name that a record shows.
const MAX_NAME_BYTES: usize = 256;
/// Most bytes of a subject, which may have a name and two keys.
const MAX_SUBJECT_BYTES: usize = 3 * MAX_NAME_BYTES;

/// The notes of one call.
#[derive(Default)]
pub struct Notes {
    touches: Vec<Value>,
    touch_bytes: usize,
    more: usize,
    subject: Option<String>,
    /// The keyspace that the call names, if it is not the default one.
    keyspace: Option<String>,
    /// All keyspaces of a call that concerns several. The operator has named them, and not the client.
    keyspaces: Vec<String>,
    /// The caller lacked a right, although the code of the answer may not say so.
    pub is_refused: bool,
}

tokio::task_local! {
    pub static NOTES: Arc<Mutex<Notes>>;
}

/// Takes the notes of a call that has ended.
pub fn take(notes: &Mutex<Notes>) -> Notes {
    std::mem::take(&mut *notes.lock().expect("no holder of this lock panics"))
}

/// The first `most` bytes as text. An ellipsis says that there are more.
fn cut(bytes: &[u8], most: usize, text: impl Fn(&[u8]) -> String) -> String {
    if bytes.len() > most { text(&bytes[..most]) + "…" } else { text(bytes) }
}

fn lossy(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The name of a user or a keyspace, as a record shows it.
pub fn name(bytes: &[u8]) -> String {
    cut(bytes, MAX_NAME_BYTES, lossy)
}

fn key(bytes: &[u8]) -> String {
    cut(bytes, MAX_NAME_BYTES, |bytes| bytes.escape_ascii().to_string())
}

impl Notes {
    /// The notes of a call that names a keyspace, or none.
    pub fn in_keyspace(keyspace: Option<&str>) -> Notes {
        let mut notes = Notes::default();
        keyspace.into_iter().for_each(|keyspace| notes.set_keyspace(keyspace));
        notes
    }

    fn set_keyspace(&mut self, keyspace: &str) {
        self.keyspace = (keyspace != DEFAULT_KEYSPACE).then(|| name(keyspace.as_bytes()));
    }

    fn set_subject(&mut self, subject: &str) {
        self.subject = Some(cut(subject.as_bytes(), MAX_SUBJECT_BYTES, lossy));
    }

    /// Adds a range of keys, unless the record lists it already.
    pub fn add(&mut self, span: Span<'_>, right: Right) {
        if self.more > 0 {
            self.more += 1;
            return;
        }
        let right = match right {
            Right::Read => "r",
            Right::Write => "w",
        };
        let touch = json!([right, key(span.key), key(span.end)]);
        // Keys that were cut may differ.
        let is_whole = span.key.len().max(span.end.len()) <= MAX_NAME_BYTES;
        if is_whole && self.touches.contains(&touch) {
            return;
        }
        self.touch_bytes += touch.to_string().len();
        match self.touches.len() < MAX_TOUCHES && self.touch_bytes <= MAX_TOUCH_BYTES {
            true => self.touches.push(touch),
            false => self.more = 1,
        }
    }

    fn add_lease(&mut self, id: i64, right: Right) {
        self.add(Span::key(format!("keys of lease {id:x}").as_bytes()), right);
    }

    fn add_touch(&mut self, touch: Touch<'_>) -> Result<(), Infallible> {
        match touch {
            Touch::Keys { span, right, .. } => self.add(span, right),
            Touch::LeaseKeys { id } => self.add_lease(id, Right::Write),
        }
        Ok(())
    }

    /// Only counts the ranges after the first one, for a refused caller who is no user.
    pub fn keep_first_touch(&mut self) {
        self.more += self.touches.len().saturating_sub(1);
        self.touches.truncate(1);
    }

    /// The fields of the record that come from these notes.
    pub fn fields(self) -> impl Iterator<Item = (&'static str, Value)> {
        let Notes { touches, more, subject, keyspace, keyspaces, .. } = self;
        let fields = [
            ("keyspace", keyspace.map(Value::from)),
            ("keyspaces", (!keyspaces.is_empty()).then(|| keyspaces.into())),
            ("subject", subject.map(Value::from)),
            ("touches", (!touches.is_empty()).then(|| touches.into())),
            ("more", (more > 0).then(|| more.into())),
        ];
        fields.into_iter().filter_map(|(name, value)| Some((name, value?)))
    }
}

fn with_notes(add: impl FnOnce(&mut Notes)) {
    // Without an audit log, and for a member's own actions, there are no notes.
    let _ = NOTES.try_with(|notes| {
        add(&mut notes.lock().expect("no holder of this lock panics"));
    });
}

/// Wraps the work of a spawned task, so that the keys it touches are noted for the call that waits for it.
pub fn sharing_notes<W: Future>(work: W) -> impl Future<Output = W::Output> {
    let notes = NOTES.try_with(Arc::clone).ok();
    async move {
        match notes {
            Some(notes) => NOTES.scope(notes, work).await,
            None => work.await,
        }
    }
}

/// Wraps work whose keys the caller has noted already.
pub fn without_notes<W: Future>(work: W) -> impl Future<Output = W::Output> {
    NOTES.scope(Arc::default(), work)
}

/// Whether a status says that its caller is not known, or has no right.
pub fn is_refusal(status: &Status) -> bool {
    let with_other_codes = [
        errors::user_empty,
        errors::auth_old_revision,
        errors::authentication_failed,
        errors::no_password_user,
    ];
    matches!(status.code(), Code::PermissionDenied | Code::Unauthenticated)
        || with_other_codes.iter().any(|refusal| refusal().message() == status.message())
}

/// Notes that the caller lacks a right, where the code of the answer does not say so.
pub fn note_refusal() {
    with_notes(|notes| notes.is_refused = true);
}

/// Notes the failure of a part of a call, such as an operation of a batch.
pub fn note_failure(status: &Status) {
    with_notes(|notes| notes.is_refused |= is_refusal(status));
}

/// Notes the user that a call is about, or that tries to log in.
pub fn note_user(user: &[u8]) {
    with_notes(|notes| notes.set_subject(&format!("user {}", name(user))));
}

/// Notes the role that a call is about.
pub fn note_role(role: &[u8]) {
    with_notes(|notes| notes.set_subject(&format!("role {}", name(role))));
}

/// Notes the member that a call is about.
pub fn note_member(id: u64) {
    with_notes(|notes| notes.set_subject(&format!("member {id:x}")));
}

/// Notes the keys that an action touches, and the user, role or guard that it changes.
pub fn note(action: &Action) {
    with_notes(|notes| {
        let Ok(()) = touch::visit(action, &mut |touch| notes.add_touch(touch));
        if let Some(subject) = subject(action) {
            notes.set_subject(&subject);
        }
    });
}

/// Notes the keys of a transaction that only reads.
pub fn note_txn(txn: &Txn) {
    with_notes(|notes| {
        let Ok(()) = touch::visit_txn(txn, &mut |touch| notes.add_touch(touch));
    });
}

/// Notes the keys of a lease.
pub fn note_lease(id: i64, right: Right) {
    with_notes(|notes| notes.add_lease(id, right));
}

/// Notes the keyspace that a call names.
pub fn note_keyspace(name: &str) {
    with_notes(|notes| notes.set_keyspace(name));
}

/// Notes all keyspaces of a call that concerns several.
pub fn note_keyspaces<'a>(names: impl IntoIterator<Item = &'a str>) {
    with_notes(|notes| {
        notes.keyspaces.extend(names.into_iter().map(str::to_owned));
        notes.keyspaces.sort();
        notes.keyspaces.dedup();
    });
}

/// Notes a range of keys.
pub fn note_span(span: Span<'_>, right: Right) {
    with_notes(|notes| notes.add(span, right));
}

/// What an action changes, if that is a user, a role or a guard.
fn subject(action: &Action) -> Option<String> {
    if let Action::Guard(GuardChange::Set { prefix, .. } | GuardChange::Remove { prefix }) = action
    {
        return Some(format!("guard {}", key(prefix)));
    }
    if let Action::Auth(change) = action { Some(of_users(change)) } else { None }
}

/// The users, roles and permissions that a change is about, without any password.
fn of_users(change: &AuthChange) -> String {
    let text = |name: &Bytes| String::from_utf8_lossy(name).into_owned();
    match change {
        AuthChange::Enable | AuthChange::Disable => "authentication".to_owned(),
        AuthChange::Authenticate { user, .. }
        | AuthChange::UserAdd { user, .. }
        | AuthChange::UserDelete { user }
        | AuthChange::UserPassword { user, .. } => format!("user {}", text(user)),
        AuthChange::UserGrantRole { user, role } | AuthChange::UserRevokeRole { user, role } => {
            format!("user {}, role {}", text(user), text(role))
        }
        AuthChange::RoleAdd { role } | AuthChange::RoleDelete { role } => {
            format!("role {}", text(role))
        }
        AuthChange::RoleGrant { role, grant } => granted(role, grant),
        AuthChange::RoleRevoke { role, range } => revoked(role, range),
        AuthChange::RoleGrantIn { keyspace, role, grant } => {
            format!("keyspace {keyspace}, {}", granted(role, grant))
        }
        AuthChange::RoleRevokeIn { keyspace, role, range } => {
            format!("keyspace {keyspace}, {}", revoked(role, range))
        }
    }
}

fn granted(role: &Bytes, Grant { range, allows }: &Grant) -> String {
    let role = String::from_utf8_lossy(role);
    let (key, end) = (range.key.escape_ascii(), range.end.escape_ascii());
    format!("role {role}, {allows:?} on {key} to {end}")
}

fn revoked(role: &Bytes, range: &KeyRange) -> String {
    let role = String::from_utf8_lossy(role);
    format!("role {role}, {} to {}", range.key.escape_ascii(), range.end.escape_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn keys_of_a_spawned_task_are_noted_for_its_call() {
        let notes: Arc<Mutex<Notes>> = Arc::default();
        let work = async {
            let key = Span::key(b"k");
            tokio::spawn(sharing_notes(async move { note_span(key, Right::Write) })).await.unwrap();
        };
        NOTES.scope(Arc::clone(&notes), work).await;
        assert_eq!(take(&notes).touches, [json!(["w", "k", ""])]);
    }

    #[test]
    fn notes_are_bounded_and_count_what_they_leave_out() {
        let long = "\u{1}".repeat(100_000);
        for key in ["k", &long] {
            let mut notes = Notes::in_keyspace(Some(&long));
            notes.set_subject(&long);
            for id in 0..1_000 {
                let key = format!("{key}{id}");
                notes.add(Span { key: key.as_bytes(), end: key.as_bytes() }, Right::Read);
                notes.add_lease(id, Right::Write);
            }
            assert!((1..=MAX_TOUCHES).contains(&notes.touches.len()));
            assert_eq!(notes.touches.len() + notes.more, 2_000);
            let bytes: usize = notes.fields().map(|(_, value)| value.to_string().len()).sum();
            assert!(bytes + json!(name(long.as_bytes())).to_string().len() < 15_900, "{bytes}");
        }
    }
}
