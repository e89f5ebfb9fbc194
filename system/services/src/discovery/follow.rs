//! Loads the index from the keys, and feeds it their changes.

use super::LocalCatalogue;
use quorate_discovery::{Index, Protection, Topic, keys};
use quorate_member::errors;
use quorate_member::follow::{Follow, Followed};
use quorate_member::service::Service;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tonic::Status;

/// How often an unused catalogue is checked for its first key, and how soon a failed load is repeated.
const PAUSE: Duration = Duration::from_millis(250);

/// Waits until the catalogue has a key or somebody asks for it. Until then, writes of other keys do not pay for a follower.
pub async fn until_used(service: &Service) {
    let shared = LocalCatalogue::of(service);
    let has_keys = || service.view().page(&keys::all(), 0, 1, 0).is_ok_and(|it| !it.kvs.is_empty());
    while !shared.is_joining.load(Ordering::Relaxed) && !has_keys() {
        if tokio::time::timeout(PAUSE, shared.demand.notified()).await.is_ok() {
            return;
        }
    }
}

/// Keeps the index up to date; never returns.
pub async fn run(service: &Arc<Service>) {
    loop {
        if let Err(status) = load_and_follow(service).await {
            tracing::debug!("cannot follow the catalogue of services: {}", status.message());
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Returns when changes were compacted before the index had them.
async fn load_and_follow(service: &Arc<Service>) -> Result<(), Status> {
    let shared = LocalCatalogue::of(service);
    let view = service.linearizable().await?;
    let revision = view.revision();
    let protection = Protection { hold: shared.options.protection, ..Protection::default() };
    let load = quorate_env::blocking(move || {
        let page = view.page(&keys::all(), 0, usize::MAX, usize::MAX);
        page.map(|page| Index::load(&page.kvs, revision, protection)).map_err(errors::unreadable)
    });
    let loaded = load.await.map_err(|error| Status::internal(error.to_string()))??;
    shared.update(|index| {
        *index = loaded;
        BTreeSet::from([shared.own_topics()[0].clone()])
    });
    shared.waiters.wake_all();
    shared.publish(revision);
    let mut follow = Follow::after(service, [keys::all()], revision);
    loop {
        let deadline = shared.read(Index::deadline);
        let pause = deadline.map_or(Duration::MAX, |deadline| deadline.since(shared.now()));
        tokio::select! {
            biased;
            () = tokio::time::sleep(pause) => shared.update(|index| index.expire(shared.now())),
            followed = follow.next() => {
                let Followed::Events { events, .. } = followed? else { return Ok(()) };
                for events in events.chunk_by(|one, next| one.revision == next.revision) {
                    let changes = events.iter().map(|event| event.encoded.event());
                    shared.update(|index| index.apply(shared.now(), changes));
                    shared.publish(events[0].revision);
                }
                tokio::task::yield_now().await;
            }
            () = shared.demand.notified() => {}
        }
        match follow.caught_up() {
            Some(revision) => shared.publish(revision),
            // The remaining changes may turn out to have no events, and a request may wait for them.
            None => shared.demand.notify_one(),
        }
    }
}

impl LocalCatalogue {
    /// The topics that the monitor depends on.
    fn own_topics(&self) -> [Topic; 2] {
        let node = self.node.to_ascii_lowercase();
        [Topic::NodeChecks(node.clone()), Topic::Node(node)]
    }

    /// Changes the index, and passes the topics that have changed to the monitor and the waiters.
    fn update(&self, change: impl FnOnce(&mut Index) -> BTreeSet<Topic>) {
        let topics = change(&mut self.index.write().expect("no holder of this lock panics"));
        if self.own_topics().iter().any(|topic| topics.contains(topic)) {
            self.read(|index| self.monitor().sync(self.now(), index));
            self.checks_changed.notify_one();
        }
        self.waiters.wake(&topics);
    }

    fn publish(&self, revision: i64) {
        self.reached.send_if_modified(|reached| {
            let is_newer = revision > *reached;
            *reached = revision.max(*reached);
            is_newer
        });
    }
}
