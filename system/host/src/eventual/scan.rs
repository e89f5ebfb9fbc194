//! Scans of a leaderless keyspace: its keys in the order of their hashes.

use super::{Eventual, KeyState, Value, Waiting, failure, unreadable};
use crate::Failure;
use crate::replicas::Published;
use bytes::Bytes;
use quorate_eventual::{Ask, Told, read_all};
use quorate_quorum::KeyRange;
use quorate_ring::partition;
use quorate_store::PARTITION_LEVEL;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// The most keys in one answer to a scan.
const SCANNED: usize = 1_000;

/// Some keys in their order, and the key at which the scan goes on.
type Found = (Vec<(Bytes, KeyState<Value>)>, Option<Bytes>);

impl Eventual {
    /// The same keyspace, whose scans compare as many replicas as its reads. If fewer answer, the scan shows what they have.
    #[must_use]
    pub fn with_quorum_scans(self) -> Eventual {
        Eventual { scans_compare: true, ..self }
    }

    /// The same causal keyspace, whose scans all show one state: the present one of this member's replica, once that has what the session depends on.
    ///
    /// # Errors
    /// The writes of the session did not arrive in time.
    pub async fn pinned(self) -> Result<Eventual, Failure> {
        if self.session.is_some() && !self.shows_session(&self.group.published.load()) {
            self.begin(None, Bytes::new(), Ask::Scan { most: 0, is_serial: false })?.told().await?;
        }
        let published = self.group.published.load_full();
        Ok(Eventual { pinned: self.session.is_some().then_some(published), ..self })
    }

    /// Visits at least `most` keys from a cursor on, and all with the last hash among them. Returns the next cursor, which is 0 at the end.
    ///
    /// # Errors
    /// The state cannot be read, or no replica answers in time.
    pub async fn scan(
        &self,
        cursor: u64,
        most: usize,
        now: Duration,
        mut visit: impl FnMut(Bytes, Cow<'_, Value>),
    ) -> Result<u64, Failure> {
        let start = u32::try_from(cursor).unwrap_or(u32::MAX).to_be_bytes();
        let mut start = Bytes::copy_from_slice(&start);
        let (mut seen, mut last) = (0, None);
        // Returns the next cursor if these are enough keys.
        let mut take = |key: &Bytes, state: &KeyState<Value>| {
            let hash = u32::from_be_bytes(key[..4].try_into().expect("a hash"));
            if seen >= most && last != Some(hash) {
                return Some(u64::from(hash));
            }
            (seen, last) = (seen + 1, Some(hash));
            if let Some(value) = state.value(now) {
                visit(key.slice(4..), value);
            }
            None
        };
        let published = self.pinned.clone().unwrap_or_else(|| self.group.published.load_full());
        let compares = self.compares(&published);
        if let Some(view) =
            published.view.as_ref().filter(|_| !compares && self.has_all(&published))
        {
            // A scan also shows which keys are absent.
            self.observe(&published, &[], false)?;
            for pair in read_all(view, &KeyRange { start, end: None }, self.is_serial) {
                let (key, state) = pair.map_err(unreadable)?;
                if let Some(next) = take(&key, &state) {
                    return Ok(next);
                }
                if published.progress.as_ref().is_some_and(|it| it.has_elsewhere()) {
                    self.observe(&published, &key, true)?;
                }
            }
            return Ok(0);
        }
        let ask =
            Ask::Scan { most: most.saturating_add(1).min(SCANNED), is_serial: self.is_serial };
        loop {
            let (keys, next) = match compares {
                true => self.merged(start, &ask).await?,
                false => found(self.begin(None, start, ask.clone())?.told().await?)?,
            };
            if let Some(next) = keys.iter().find_map(|(key, state)| take(key, state)) {
                return Ok(next);
            }
            let Some(next) = next else { return Ok(0) };
            start = next;
        }
    }

    /// True if this member's replica can answer a whole scan.
    fn has_all(&self, published: &Arc<Published>) -> bool {
        match self.session {
            Some(_) => self.shows_session(published),
            None => (0..=u8::MAX).all(|at| published.layout.current.owners(at).contains(&self.me)),
        }
    }

    /// True if a scan must compare several replicas. The registers of serial keys cannot be merged as plain keys are.
    fn compares(&self, published: &Published) -> bool {
        let is_possible = !self.is_serial && self.level >= PARTITION_LEVEL;
        self.scans_compare
            && is_possible
            && self.quorums.0 > 1
            && published.layout.current.copies() > 1
    }

    /// The first keys from `start` on, merged from a read quorum of their owners.
    async fn merged(&self, start: Bytes, ask: &Ask) -> Result<Found, Failure> {
        let layout = self.layout();
        let owners = layout.owners_of(&start);
        let end = (partition(&start)..=u8::MAX).find(|at| layout.owners(*at) != owners);
        let mut end = end.map(|at| Bytes::from(vec![at]));
        let needed = self.quorums.0.min(layout.current.copies());
        let needed = if self.quorums.0 > needed { needed / 2 + 1 } else { needed };
        let mut answers = JoinSet::new();
        for owner in owners.serving().filter(|owner| !self.replicas.is_suspected(*owner)) {
            quorate_env::spawn_in(
                &mut answers,
                Waiting::told(self.begin(Some(owner), start.clone(), ask.clone())?),
            );
        }
        let (mut merged, mut answered) = (BTreeMap::<Bytes, KeyState<Value>>::new(), 0);
        while answered < needed
            && let Some(told) = answers.join_next().await
        {
            let Ok(Ok((keys, next))) = told.map(|told| found(told?)) else { continue };
            (answered, end) = (answered + 1, end.into_iter().chain(next).min());
            for (key, state) in keys {
                merged.entry(key).and_modify(|known| known.merge(&state)).or_insert(state);
            }
        }
        if answered == 0 {
            return found(self.begin(None, start, ask.clone())?.told().await?);
        }
        let is_covered = |(key, _): &(Bytes, _)| end.as_ref().is_none_or(|end| key < end);
        Ok((merged.into_iter().take_while(is_covered).collect(), end))
    }
}

/// The keys in the answer of one replica.
fn found(told: Told) -> Result<Found, Failure> {
    match told {
        Told::ContinueAt(next) => Ok((Vec::new(), Some(next))),
        Told::Keys(keys) => {
            let next = keys.last().map(|(last, _)| [&last[..], &[0]].concat().into());
            Ok((keys, next))
        }
        other => Err(failure(other)),
    }
}
