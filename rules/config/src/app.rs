//! Reads of an app: its values, its history and the differences between versions. Secrets are masked here.

use crate::error::{Error, shortened};
use crate::names::check_app;
use crate::record::{self, Audience, Head, Kind, ROOT, Values, Version, head_key, version_key};
use quorate_base::mutant;
use quorate_store::{Draft, EngineRead, KeyRange, View};
use std::collections::BTreeSet;

/// A page of the history ends after this many bytes of changed keys and values.
const PAGE_BYTES: usize = 1 << 20;

/// A key with its value.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Entry {
    /// The key.
    pub key: String,
    /// The value; empty for a masked secret.
    pub value: String,
    /// The value is a secret.
    pub secret: bool,
}

impl Entry {
    /// Removes the value if it is a secret.
    pub fn mask(&mut self) {
        if self.secret {
            self.value.clear();
        }
    }
}

/// The keys of an app as one instance sees them. The default is an app that does not exist.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Snapshot {
    /// The number of the version.
    pub version: u64,
    /// The keys, ascending.
    pub entries: Vec<Entry>,
    /// The JSON Schema; empty if there is none.
    pub schema: String,
    /// The audience of the staged release.
    pub audience: Option<Audience>,
    /// The instance is in the audience.
    pub staged: bool,
}

/// The difference of one key. The values of a secret are empty.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    /// The key.
    pub key: String,
    /// The old value; `None` if the key was added.
    pub before: Option<String>,
    /// The new value; `None` if the key was removed.
    pub after: Option<String>,
    /// The values are secrets.
    pub secret: bool,
    /// The change concerns only the audience of a release.
    pub staged: bool,
}

/// The differences between two versions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Diff {
    /// The first version; 0 is the app without keys.
    pub from: u64,
    /// The second version.
    pub to: u64,
    /// The keys that differ for all instances, and then the staged changes of the second version.
    pub changes: Vec<Change>,
    /// The schemas differ.
    pub schema_changed: bool,
}

/// A version as the history shows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Summary {
    /// The number of the version.
    pub version: u64,
    /// What created the version.
    pub kind: Kind,
    /// Who created the version.
    pub author: String,
    /// When, in milliseconds since 1970.
    pub time_ms: u64,
    /// The author's reason.
    pub comment: String,
    /// The differences from the version before.
    pub changes: Vec<Change>,
    /// The schema differs from that of the version before.
    pub schema_changed: bool,
    /// The audience of the staged release.
    pub audience: Option<Audience>,
}

/// An app in a transaction. In all methods, the version 0 stands for the newest one, and an empty list of keys for all
/// keys.
pub struct App<'a, 'v> {
    pub(crate) draft: &'a mut Draft<'v>,
    pub(crate) name: &'a str,
    pub(crate) head: Head,
}

pub(crate) fn is_selected(keys: &[String], key: &String) -> bool {
    keys.is_empty() || keys.contains(key)
}

impl<'a, 'v> App<'a, 'v> {
    /// Reads the head of an app, which need not exist.
    pub fn open(draft: &'a mut Draft<'v>, name: &'a str) -> Result<App<'a, 'v>, Error> {
        check_app(name)?;
        let key = head_key(name);
        let pair = match mutant!(CONFIG_850_LOST_UPDATE) {
            true => draft.peek(&KeyRange::single(key.clone()))?.pop(),
            false => draft.get(key.clone())?,
        };
        let head = pair.map_or(Ok(Head::empty(0)), |pair| Head::decode(&key, &pair.value))?;
        Ok(App { draft, name, head })
    }

    /// The number of the newest version; 0 if the app does not exist.
    pub fn newest(&self) -> u64 {
        self.head.current()
    }

    /// The keys of a version as an instance sees them. Secrets are masked unless `reveal` is set.
    pub fn get(&self, version: u64, instance: &str, reveal: bool) -> Result<Snapshot, Error> {
        let number = self.resolve(version)?;
        let version = self.load(number)?;
        let audience = version.release.as_ref().map(|release| release.audience.clone());
        let staged = audience.as_ref().is_some_and(|it| it.includes(self.name, instance));
        let values = if staged { version.staged_values() } else { version.values };
        let entry =
            |(key, value)| Entry { secret: self.head.secrets.contains_key(&key), key, value };
        let mut entries: Vec<Entry> = values.into_iter().map(entry).collect();
        entries.iter_mut().filter(|_| !reveal).for_each(Entry::mask);
        Ok(Snapshot { version: number, entries, schema: version.schema, audience, staged })
    }

    /// Compares two versions. Without `from`, the first is the newest earlier version in which the keys had other
    /// values.
    pub fn diff(&self, from: Option<u64>, to: u64, keys: &[String]) -> Result<Diff, Error> {
        let to = self.resolve(to)?;
        let after = self.load(to)?;
        let from = match from {
            Some(from) => from,
            None => self.last_different(to, &after.values, keys)?.unwrap_or(0),
        };
        let before = if from == 0 { Version::default() } else { self.load(self.resolve(from)?)? };
        let mut changes = self.changes(&before.values, &after.values, keys, false);
        changes.extend(self.changes(&after.values, &after.staged_values(), keys, true));
        let schema_changed = keys.is_empty() && before.schema != after.schema;
        Ok(Diff { from, to, changes, schema_changed })
    }

    /// A page of the versions that changed the keys, from `from` down, and the `from` of the next page or 0.
    pub fn history(&self, from: u64, keys: &[String]) -> Result<(Vec<Summary>, u64), Error> {
        let from = self.resolve(from)?;
        let (mut page, mut bytes, mut after) = (Vec::new(), 0, self.load(from)?);
        for number in (self.head.oldest..=from).rev() {
            if bytes > PAGE_BYTES {
                return Ok((page, number));
            }
            // One record more than the history shows is stored, so only the first version of an app has no predecessor.
            let before = self.stored(number - 1)?.unwrap_or_default();
            let summary = self.summary(number, &before, &after, keys);
            for Change { key, before, after, .. } in &summary.changes {
                bytes += key.len() + before.iter().chain(after).map(String::len).sum::<usize>();
            }
            if keys.is_empty() || !summary.changes.is_empty() {
                page.push(summary);
            }
            after = before;
        }
        Ok((page, 0))
    }

    pub(crate) fn summary(
        &self,
        number: u64,
        before: &Version,
        after: &Version,
        keys: &[String],
    ) -> Summary {
        let changes = match after.kind {
            Kind::Set | Kind::Rollback | Kind::Promote => {
                self.changes(&before.values, &after.values, keys, false)
            }
            Kind::Stage | Kind::Widen => {
                self.changes(&after.values, &after.staged_values(), keys, true)
            }
            Kind::Abort => self.changes(&before.staged_values(), &after.values, keys, true),
        };
        Summary {
            version: number,
            kind: after.kind,
            author: after.author.clone(),
            time_ms: after.time_ms,
            comment: after.comment.clone(),
            changes,
            schema_changed: before.schema != after.schema,
            audience: after.release.as_ref().map(|release| release.audience.clone()),
        }
    }

    fn changes(&self, old: &Values, new: &Values, keys: &[String], staged: bool) -> Vec<Change> {
        let all: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
        let differs = |key: &&String| old.get(*key) != new.get(*key) && is_selected(keys, key);
        let change = |key: &String| {
            let secret = self.head.secrets.contains_key(key);
            let shown = |value: &String| if secret { String::new() } else { value.clone() };
            let before = match mutant!(CONFIG_858_DIFF_SHOWS_OLD_SECRET) {
                true => old.get(key).cloned(),
                false => old.get(key).map(shown),
            };
            Change { key: key.clone(), before, after: new.get(key).map(shown), secret, staged }
        };
        all.into_iter().filter(differs).map(change).collect()
    }

    /// The newest version before `number` in which the keys had other values than `values`.
    pub(crate) fn last_different(
        &self,
        number: u64,
        values: &Values,
        keys: &[String],
    ) -> Result<Option<u64>, Error> {
        for earlier in (self.head.oldest..number).rev() {
            if !self.changes(&self.load(earlier)?.values, values, keys, false).is_empty() {
                return Ok(Some(earlier));
            }
        }
        Ok(None)
    }

    /// Checks that the history has a version, and returns its number.
    pub(crate) fn resolve(&self, version: u64) -> Result<u64, Error> {
        let (name, Head { oldest, newest, .. }) = (self.name, &self.head);
        match version {
            _ if self.newest() == 0 => Err(Error::NotFound(format!(
                "there is no app {name:?}: `quorate config apps` lists the apps, and `quorate config set` creates one"
            ))),
            0 => Ok(*newest),
            _ if (*oldest..=*newest).contains(&version) => Ok(version),
            _ => Err(Error::NotFound(format!(
                "app {name:?} has no version {version}: it has the versions {oldest} to {newest}"
            ))),
        }
    }

    /// Reads a version that the head lists.
    pub(crate) fn load(&self, number: u64) -> Result<Version, Error> {
        self.stored(number)?.ok_or_else(|| Error::Damaged(version_key(self.name, number)))
    }

    /// Reads the record of a version. Versions never change, so the commit need not compare them.
    fn stored(&self, number: u64) -> Result<Option<Version>, Error> {
        let key = version_key(self.name, number);
        let pair = self.draft.peek(&KeyRange::single(key.clone()))?.pop();
        pair.map(|pair| record::decode(&key, &pair.value)).transpose()
    }
}

impl Snapshot {
    /// Keeps only the entries of these keys, which must exist. An empty list keeps all entries.
    pub fn select(mut self, keys: &[String]) -> Result<Snapshot, Error> {
        self.entries.retain(|entry| is_selected(keys, &entry.key));
        match keys.iter().find(|key| !self.entries.iter().any(|entry| entry.key == **key)) {
            None => Ok(self),
            Some(key) => Err(Error::NotFound(format!(
                "version {} has no key {:?}: `quorate config list` shows its keys",
                self.version,
                shortened(key, 40)
            ))),
        }
    }
}

/// The names of up to `limit` apps for which `is_visible` holds, beginning at the app `from`, and the name of the next
/// one.
pub fn list<V: EngineRead>(
    view: &View<V>,
    from: &str,
    limit: usize,
    is_visible: impl Fn(&str) -> bool,
) -> Result<(Vec<String>, Option<String>), Error> {
    let mut range = KeyRange::prefix(ROOT);
    if !from.is_empty() {
        range.key = record::prefix(from).into();
    }
    let mut apps = Vec::new();
    while let Some(pair) = view.page(&range, 0, 1, 1)?.kvs.pop() {
        let path = String::from_utf8_lossy(&pair.key[ROOT.len()..]);
        let name = path.strip_suffix("/head").filter(|name| check_app(name).is_ok());
        let Some(name) = name else {
            range.key = [&pair.key[..], b"\0"].concat().into();
            continue;
        };
        // The head is the first record of an app, so the versions are skipped.
        range.key = KeyRange::prefix(record::prefix(name)).end;
        // A damaged app is listed, so that it can be found and deleted.
        let is_deleted = Head::decode(name, &pair.value).is_ok_and(|head| head.current() == 0);
        if !is_deleted && is_visible(name) {
            if apps.len() == limit {
                return Ok((apps, Some(name.to_owned())));
            }
            apps.push(name.to_owned());
        }
    }
    Ok((apps, None))
}
