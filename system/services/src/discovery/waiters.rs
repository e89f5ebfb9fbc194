//! The queries that wait for a change, by topic. A change costs one lookup for each of its topics, however many queries wait for others.

use quorate_discovery::Topic;
use quorate_host::stats::Counter;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::sync::watch;

/// The topics that have subscriptions.
#[derive(Default)]
pub struct Waiters {
    topics: Mutex<BTreeMap<Topic, (watch::Sender<()>, usize)>>,
    /// How often a subscription was woken.
    pub wakeups: Counter,
}

/// Follows the changes of one topic.
pub struct Subscription {
    waiters: Arc<Waiters>,
    topic: Topic,
    changes: watch::Receiver<()>,
}

impl Waiters {
    fn topics(&self) -> MutexGuard<'_, BTreeMap<Topic, (watch::Sender<()>, usize)>> {
        self.topics.lock().expect("no holder of this lock panics")
    }

    /// The number of subscriptions.
    pub fn count(&self) -> usize {
        self.topics().values().map(|(_, count)| count).sum()
    }

    /// Follows the changes of a topic from now on.
    pub fn subscribe(self: &Arc<Self>, topic: Topic) -> Subscription {
        let mut topics = self.topics();
        let (sender, count) = topics.entry(topic.clone()).or_default();
        *count += 1;
        Subscription { waiters: self.clone(), topic, changes: sender.subscribe() }
    }

    /// Wakes the subscriptions of these topics.
    pub fn wake(&self, changed: &BTreeSet<Topic>) {
        let topics = self.topics();
        changed.iter().filter_map(|topic| topics.get(topic)).for_each(|it| self.send(it));
    }

    /// Wakes all subscriptions.
    pub fn wake_all(&self) {
        self.topics().values().for_each(|it| self.send(it));
    }

    fn send(&self, (sender, count): &(watch::Sender<()>, usize)) {
        self.wakeups.add(*count as u64);
        sender.send_replace(());
    }
}

impl Subscription {
    /// Waits for a change since the subscription, or since the last call that returned. Cancel-safe.
    pub async fn changed(&mut self) {
        self.changes.changed().await.expect("the sender stays while the topic has subscriptions");
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut topics = self.waiters.topics();
        let (_, count) = topics.get_mut(&self.topic).expect("the subscription is counted");
        *count -= 1;
        if *count == 0 {
            topics.remove(&self.topic);
        }
    }
}
