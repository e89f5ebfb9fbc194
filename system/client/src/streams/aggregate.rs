//! Aggregates: states that are computed from the events of one stream.

use quorate_wire::native::v1 as pb;

use super::{ApplicationError, StreamError, Streams};

/// How often [`Entity::execute`] decides a command while other writers are faster.
const MAX_DECISIONS: usize = 100;

/// A state that is computed from the events of one stream. The default is the state before the first event.
pub trait Aggregate: Default {
    /// A snapshot is stored each time the version passes a multiple of this number.
    const SNAPSHOT_EVERY: u64 = 100;

    /// Changes the state by the next event.
    ///
    /// # Errors
    /// The event cannot be understood.
    fn apply(&mut self, event: &pb::StreamEvent) -> Result<(), ApplicationError>;

    /// Encodes the state; `None` for an aggregate without snapshots.
    fn snapshot(&self) -> Option<Vec<u8>> {
        None
    }

    /// Decodes a snapshot. After `None`, for example for an old format, the state is computed from all events.
    fn restore(_snapshot: &[u8]) -> Option<Self> {
        None
    }
}

/// An aggregate with its stream and its version.
#[derive(Debug)]
pub struct Entity<A> {
    streams: Streams,
    stream: String,
    state: A,
    version: u64,
}

impl Streams {
    /// Computes an aggregate from its newest snapshot and the events after that snapshot.
    ///
    /// # Errors
    /// As [`Entity::refresh`].
    pub async fn load<A: Aggregate>(&self, stream: &str) -> Result<Entity<A>, StreamError> {
        let stream = stream.to_owned();
        let stored = self.get_snapshot(pb::StreamGetSnapshotRequest { stream: stream.clone() });
        let restore = |it: pb::StreamSnapshot| Some((A::restore(&it.data)?, it.version));
        let (state, version) = stored.await?.snapshot.and_then(restore).unwrap_or_default();
        let mut entity = Entity { streams: self.clone(), stream, state, version };
        entity.refresh().await?;
        Ok(entity)
    }
}

impl<A: Aggregate> Entity<A> {
    /// The state.
    pub fn state(&self) -> &A {
        &self.state
    }

    /// The version of the last event that the state includes.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Applies the events that other writers have appended.
    ///
    /// # Errors
    /// A call failed, retention has removed a missing event, or [`Aggregate::apply`] failed.
    pub async fn refresh(&mut self) -> Result<(), StreamError> {
        let selection = Some(pb::StreamSelection::of([&self.stream]));
        let request =
            pb::StreamReadRequest { selection, after_version: self.version, ..Default::default() };
        let apply = |record: pb::StreamRecord| {
            self.state.apply(&record.event.unwrap_or_default())?;
            self.version = record.version;
            Ok(())
        };
        self.streams.read_all(request, apply).await.map(drop)
    }

    /// Appends the events that `decide` returns for the state, and applies them. If another writer was faster, it refreshes the state and
    /// decides again. A refusal or an empty list of `decide` counts only if the state is the newest one.
    ///
    /// # Errors
    /// The error of `decide`, or any error of [`Streams::append`] and [`Entity::refresh`].
    ///
    /// # Panics
    /// [`Aggregate::apply`] refuses an event that `decide` has made and the stream now has.
    pub async fn execute(
        &mut self,
        mut decide: impl FnMut(&A) -> Result<Vec<pb::StreamEvent>, ApplicationError>,
    ) -> Result<(), StreamError> {
        let mut decisions = 0;
        loop {
            let version = self.version;
            let result = match decide(&self.state) {
                Ok(events) if events.is_empty() => Ok(()),
                Err(error) => Err(StreamError::Application(error)),
                Ok(events) => match self.append(events).await {
                    Err(error) if error.reason() == Some(pb::StreamReason::WrongVersion) => {
                        Err(error)
                    }
                    result => return result,
                },
            };
            self.refresh().await?;
            decisions += 1;
            if self.version == version || decisions == MAX_DECISIONS {
                return result;
            }
        }
    }

    async fn append(&mut self, events: Vec<pb::StreamEvent>) -> Result<(), StreamError> {
        let before = self.version;
        let events: Vec<_> =
            events.into_iter().map(|event| event.in_stream(&self.stream)).collect();
        let appended = self.streams.append_to(&self.stream, Some(before), events.clone()).await?;
        // Events with ids of the caller may be in the stream at other versions. A refresh applies them where they are.
        if !appended.versions.iter().copied().eq((before + 1..).take(events.len())) {
            return self.refresh().await;
        }
        for event in &events {
            self.state.apply(event).expect("an aggregate applies the events that it decides on");
            self.version += 1;
        }
        let every = A::SNAPSHOT_EVERY.max(1);
        if before / every < self.version / every {
            // The events are appended. Without the snapshot, the next load is only slower.
            let _ = self.save_snapshot().await;
        }
        Ok(())
    }

    /// Stores a snapshot now, for example before the stream is truncated. Returns false if the aggregate has no snapshots, or the stream has
    /// a newer one.
    ///
    /// # Errors
    /// Any [`StreamError`] of a call.
    pub async fn save_snapshot(&self) -> Result<bool, StreamError> {
        let Some(data) = self.state.snapshot() else { return Ok(false) };
        let snapshot = Some(pb::StreamSnapshot { version: self.version, data: data.into() });
        let request = pb::StreamSaveSnapshotRequest { stream: self.stream.clone(), snapshot };
        Ok(self.streams.save_snapshot(request).await?.saved)
    }
}
