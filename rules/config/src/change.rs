//! Changes of an app: each computes the next version, validates it, and appends it to the history.

use crate::app::{App, Summary, is_selected};
use crate::error::{Error, check_limit};
use crate::names::{MAX_NAME_BYTES, check_key, check_values, invalid_key};
use crate::record::{self, Audience, Head, Kind, Release, Version, head_key, overlay, version_key};
use crate::schema::Schema;
use crate::{MASK, MAX_KEYS, MAX_VERSION_BYTES, MAX_VERSIONS};
use quorate_base::mutant;
use quorate_store::{Draft, KeyRange};
use std::collections::{BTreeMap, BTreeSet};

const MAX_COMMENT_BYTES: usize = 1_024;
const MAX_INSTANCES: usize = 100;

/// What all changes have in common.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// The change is refused unless this is the newest version; 0 requires that the app does not exist.
    pub if_version: Option<u64>,
    /// Who makes the change.
    pub author: String,
    /// When, in milliseconds since 1970.
    pub time_ms: u64,
    /// The reason.
    pub comment: String,
}

/// A change of keys or of the schema.
#[derive(Clone, Debug, Default)]
pub struct Edit {
    /// The new values; `None` removes the key.
    pub values: BTreeMap<String, Option<String>>,
    /// The keys of `values` that become secrets.
    pub secrets: BTreeSet<String>,
    /// Removes all keys that `values` does not name.
    pub replace: bool,
    /// The new schema; empty removes the schema.
    pub schema: Option<String>,
    /// Stages the change for this audience.
    pub stage: Option<Audience>,
}

/// What a change does.
#[derive(Clone, Debug)]
pub enum Action {
    /// Changes keys or the schema.
    Set(Edit),
    /// Restores earlier values. The schema stays.
    Rollback {
        /// The version; 0 for the newest one in which the keys had other values.
        to: u64,
        /// The keys to restore; empty for all keys.
        keys: Vec<String>,
    },
    /// Adds instances to the audience, and raises its percentage unless the new one is 0.
    Widen(Audience),
    /// Gives the staged values to all instances.
    Promote,
    /// Drops the staged values.
    Abort,
}

/// The result of a change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Changed {
    /// The number of the newest version.
    pub version: u64,
    /// The new version; `None` if the app was already as requested.
    pub created: Option<Summary>,
    /// The keys that have become secrets. That alone creates no version.
    pub new_secrets: Vec<String>,
}

/// Changes an app. Discard the draft after an error.
pub fn change(
    draft: &mut Draft<'_>,
    app: &str,
    request: &Request,
    action: &Action,
) -> Result<Changed, Error> {
    check_limit("the size of the comment in bytes", request.comment.len(), MAX_COMMENT_BYTES)?;
    check_limit("the size of the author in bytes", request.author.len(), MAX_NAME_BYTES)?;
    let mut app = App::open(draft, app)?;
    check_version(request.if_version, app.newest())?;
    let old = if app.newest() == 0 { Version::default() } else { app.load(app.newest())? };
    let mut new = old.clone();
    let known_secrets = app.head.secrets.clone();
    new.kind = match action {
        Action::Set(edit) => set(&mut app.head, &mut new, edit)?,
        Action::Rollback { to, keys } => rollback(&app, &mut new, *to, keys)?,
        Action::Widen(wider) => widen(&mut new, wider)?,
        Action::Promote => {
            new.values = old.staged_values();
            new.release.take().map(|_| Kind::Promote).ok_or_else(no_release)?
        }
        Action::Abort => new.release.take().map(|_| Kind::Abort).ok_or_else(no_release)?,
    };
    let new_secrets: Vec<String> =
        app.head.secrets.keys().filter(|key| !known_secrets.contains_key(*key)).cloned().collect();
    if (&new.values, &new.schema, &new.release) == (&old.values, &old.schema, &old.release) {
        if !new_secrets.is_empty() {
            app.draft.put(head_key(app.name), record::encode(&app.head), 0);
        }
        return Ok(Changed { version: app.newest(), created: None, new_secrets });
    }
    let Request { author, time_ms, comment, .. } = request.clone();
    let new = Version { author, time_ms, comment, ..new };
    validate(&app.head, &old, &new)?;
    let version = append(&mut app, &new)?;
    Ok(Changed { version, created: Some(app.summary(version, &old, &new, &[])), new_secrets })
}

/// Deletes an app with its history, and returns whether it existed. Without `if_version`, a damaged app is deleted too.
pub fn delete(draft: &mut Draft<'_>, app: &str, if_version: Option<u64>) -> Result<bool, Error> {
    let newest = match App::open(draft, app) {
        Ok(app) => {
            check_version(if_version, app.newest())?;
            if app.newest() == 0 {
                return Ok(false);
            }
            app.newest()
        }
        Err(Error::Damaged(_)) if if_version.is_none() => 0,
        Err(error) => return Err(error),
    };
    for pair in draft.peek(&KeyRange::prefix(record::prefix(app)))? {
        draft.delete(pair.key);
    }
    // The head stays, so that an expected version of the deleted app never matches a version of its successor.
    let newest = if mutant!(CONFIG_851_NUMBERS_RESTART) { 0 } else { newest };
    draft.put_for_deletion(head_key(app), record::encode(&Head::empty(newest)), 0);
    Ok(true)
}

fn check_version(expected: Option<u64>, newest: u64) -> Result<(), Error> {
    match expected {
        Some(0) if mutant!(CONFIG_852_ZERO_MEANS_ANY) => Ok(()),
        Some(expected) if expected != newest => Err(Error::Conflict { expected, newest }),
        Some(_) | None => Ok(()),
    }
}

fn no_release() -> Error {
    let why = "no release is staged: `quorate config set` stages one with --instances or --percent";
    Error::Release(why.to_owned())
}

fn during_release(what: &str) -> Error {
    Error::Release(format!(
        "{what} while a release is staged: end it with `quorate config promote` or `quorate config abort`"
    ))
}

fn set(head: &mut Head, version: &mut Version, edit: &Edit) -> Result<Kind, Error> {
    let mut changes = edit.values.clone();
    if edit.replace {
        for key in version.values.keys() {
            changes.entry(key.clone()).or_insert(None);
        }
    }
    for (key, value) in &mut changes {
        check_key(key).map_err(|error| match edit.secrets.contains(key) {
            // A misplaced quote or `=` puts a part of the value into the key.
            true => invalid_key("the name of a secret"),
            false => error,
        })?;
        let (is_secret, is_marked) = (head.secrets.contains_key(key), edit.secrets.contains(key));
        let present = version.values.get(key);
        if is_mask(key, value.as_deref(), present, is_secret, is_marked)? {
            *value = present.cloned();
        } else if value.is_some() && is_marked {
            head.secrets.entry(key.clone()).or_insert(head.newest);
        } else if mutant!(CONFIG_859_SECRET_IS_FORGOTTEN) {
            head.secrets.remove(key);
        }
    }
    changes.retain(|key, value| version.values.get(key) != value.as_ref());
    let Some(audience) = &edit.stage else {
        // A staged key is refused even with its present value: the promotion would replace that value.
        let mut staged = version.release.iter().flat_map(|release| release.changes.keys());
        if let Some(key) = staged.find(|key| edit.replace || edit.values.contains_key(*key)) {
            return Err(during_release(&format!("{key} cannot change")));
        }
        version.values = overlay(std::mem::take(&mut version.values), &changes);
        version.schema = edit.schema.clone().unwrap_or_else(|| version.schema.clone());
        return Ok(Kind::Set);
    };
    check_audience(audience)?;
    if edit.schema.is_some() {
        return Err(Error::Invalid("a schema cannot be staged: set it by itself".to_owned()));
    }
    let release = (!changes.is_empty()).then(|| Release { changes, audience: audience.clone() });
    // The same release again is a repeated request.
    if version.release.is_some() && version.release != release {
        return Err(during_release("no other change can be staged"));
    }
    version.release = release;
    Ok(Kind::Stage)
}

/// Whether a new value is a mask that keeps the present value. Refuses a mask that would lose a secret.
fn is_mask(
    key: &str,
    value: Option<&str>,
    present: Option<&String>,
    is_secret: bool,
    is_marked: bool,
) -> Result<bool, Error> {
    match (value, present) {
        _ if mutant!(CONFIG_1021_MASK_IS_STORED) => Ok(false),
        (Some(MASK), Some(present)) if is_secret || present == MASK => Ok(true),
        (Some(MASK), _) if is_secret || is_marked => Err(Error::Invalid(format!(
            "the value of {key} is the mask {MASK}, and the app has no such secret to keep: set its real value, which `quorate config list --reveal` shows"
        ))),
        // The API masks a secret as an empty value with the mark.
        (Some(""), Some(present)) if is_secret && is_marked && !present.is_empty() => {
            Err(Error::Invalid(format!(
                "the secret {key} is empty, as in a masked read: leave the key out to keep its value, or leave out the mark to empty it"
            )))
        }
        _ => Ok(false),
    }
}

fn rollback(
    app: &App<'_, '_>,
    version: &mut Version,
    to: u64,
    keys: &[String],
) -> Result<Kind, Error> {
    let newest = app.resolve(0)?;
    if version.release.is_some() {
        return Err(during_release("no roll-back is possible"));
    }
    let nothing = || Error::NotFound("no kept version has other values".to_owned());
    let to = match to {
        0 => app.last_different(newest, &version.values, keys)?.ok_or_else(nothing)?,
        _ => app.resolve(to)?,
    };
    let earlier = app.load(to)?.values.into_iter().filter(|(key, _)| is_selected(keys, key));
    if !mutant!(CONFIG_853_ROLLBACK_KEEPS_NEW_KEYS) {
        version.values.retain(|key, _| !is_selected(keys, key));
    }
    version.values.extend(earlier);
    Ok(Kind::Rollback)
}

fn widen(version: &mut Version, wider: &Audience) -> Result<Kind, Error> {
    check_audience(wider)?;
    let audience = &mut version.release.as_mut().ok_or_else(no_release)?.audience;
    if (1..audience.percent).contains(&wider.percent) {
        return Err(Error::Release(format!(
            "the release has reached {}% and cannot shrink to {}%: `quorate config abort` ends it",
            audience.percent, wider.percent
        )));
    }
    audience.percent = audience.percent.max(wider.percent);
    audience.instances.extend(wider.instances.iter().cloned());
    check_audience(audience).map(|()| Kind::Widen)
}

fn check_audience(Audience { instances, percent }: &Audience) -> Result<(), Error> {
    check_limit("the percentage", *percent as usize, 100)?;
    check_limit("the number of named instances", instances.len(), MAX_INSTANCES)?;
    for name in instances {
        check_limit("the size of an instance's name in bytes", name.len(), MAX_NAME_BYTES)?;
    }
    if instances.contains("") || (instances.is_empty() && *percent == 0) {
        let why = "an audience needs a percentage above 0, or instances whose names are not empty";
        return Err(Error::Invalid(why.to_owned()));
    }
    Ok(())
}

/// Checks the values for all instances, and those for the audience of the release.
fn validate(head: &Head, old: &Version, new: &Version) -> Result<(), Error> {
    let is_skipped = (new.kind == Kind::Rollback && mutant!(CONFIG_854_ROLLBACK_NOT_VALIDATED))
        || (new.values == old.values
            && new.release == old.release
            && mutant!(CONFIG_855_NEW_SCHEMA_NOT_APPLIED));
    let has_schema = !new.schema.is_empty() && !is_skipped;
    let schema = has_schema.then(|| Schema::compile(&new.schema)).transpose()?;
    let check = |values, stored, what| {
        check_values(values)?;
        let is_secret = |key: &str| head.secrets.contains_key(key);
        let stored = (new.schema == old.schema).then_some(stored);
        schema.as_ref().map_or(Ok(()), |schema| schema.check(values, stored, what, &is_secret))
    };
    let (staged, old_staged) = (new.staged_values(), old.staged_values());
    check(&new.values, &old.values, "the values")?;
    if new.release.is_some() && !mutant!(CONFIG_856_STAGED_NOT_VALIDATED) {
        check(&staged, &old_staged, "the staged values")?;
    }
    Ok(())
}

/// Writes a version and the head, removes the version that leaves the history, and returns the number of the new one.
fn append(app: &mut App<'_, '_>, version: &Version) -> Result<u64, Error> {
    let bytes = record::encode(version);
    check_limit("the size of the version in bytes", bytes.len(), MAX_VERSION_BYTES)?;
    let head = &mut app.head;
    head.newest += 1;
    app.draft.put(version_key(app.name, head.newest), bytes, 0);
    if head.newest - head.oldest == MAX_VERSIONS {
        // The predecessor of the oldest version stays, because the history shows the difference between the two.
        if !mutant!(CONFIG_862_HISTORY_GROWS) {
            app.draft.delete(version_key(app.name, head.oldest - 1));
        }
        head.oldest += 1;
    }
    let staged = version.release.iter().flat_map(|release| release.changes.keys());
    for key in version.values.keys().chain(staged) {
        if let Some(last) = head.secrets.get_mut(key) {
            *last = head.newest;
        }
    }
    head.secrets.retain(|_, last| *last >= head.oldest - 1);
    check_limit("the number of secret keys in all versions", head.secrets.len(), MAX_KEYS)?;
    app.draft.put(head_key(app.name), record::encode(head), 0);
    Ok(head.newest)
}
