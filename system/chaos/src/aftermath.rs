//! The checks after the faults have ended: reads the final state of the cluster and runs the judges.

use std::path::Path;
use std::sync::Arc;

use quorate_local::directory::MemberEntry;

use crate::crowd::Crowd;
use crate::journal::{Journal, Log, Sample};
use crate::storm::last_revision;
use crate::verdict::{self, Judged};
use crate::watcher::changed_record;

/// The data that the judges need.
pub struct Aftermath {
    /// The final members of the cluster.
    pub present: Vec<MemberEntry>,
    pub prefix: String,
    pub begin: i64,
    pub journal: Arc<Journal>,
    pub crowd: Crowd,
    /// The results of judges that have already run.
    pub before: Vec<Judged>,
}

impl Aftermath {
    /// Runs the judges one after another.
    pub async fn judge(self, out: &Path) -> Result<(Vec<Judged>, Vec<Sample>), String> {
        let Aftermath { present, prefix, begin, journal, mut crowd, before } = self;
        let endpoints: Vec<String> =
            present.iter().map(|member| member.client_url.clone()).collect();
        let mut judged = before;
        let last = match last_revision(&endpoints).await {
            Ok(last) => last,
            Err(why) => {
                judged.push(Judged::unknown("agreed", format!("nobody serves any more: {why}")));
                let (_, samples) = journal.finish_all().map_err(|error| error.to_string())?;
                return Ok((judged, samples));
            }
        };
        crowd.target.send_replace(Some(last));
        let mut lost = Vec::new();
        while let Some(watcher) = crowd.watchers.join_next().await {
            lost.extend(watcher.map_err(|error| error.to_string())?.err());
        }
        // A watch of all keys leaves out the records of services, so their revisions would seem lost.
        if let Some(key) = changed_record(&endpoints, begin + 1).await? {
            judged.push(written_by_others(&key));
            let (_, samples) = journal.finish_all().map_err(|error| error.to_string())?;
            return Ok((judged, samples));
        }
        let (log, agreed) = verdict::logs(&present, begin, last).await;
        judged.push(agreed);
        if let Some(log) = &log {
            journal.resolve(log);
        }
        let (history, samples) = journal.finish_all().map_err(|error| error.to_string())?;
        let Some(log) = log else { return Ok((judged, samples)) };
        if let Some(key) = foreign(&log, &prefix) {
            judged.push(written_by_others(&key));
            return Ok((judged, samples));
        }
        judged.push(verdict::kept(&history, &log, begin, last));
        judged.push(verdict::judge("linearizable", "etcd", &history));
        drop(history);
        let file = out.join("watches.jsonl");
        let told = crowd.told.history(&log, &file).map_err(|error| error.to_string())?;
        judged.push(match lost.is_empty() {
            true => verdict::judge("watches", "watch", &told),
            false => Judged::of("watches", lost, String::new()),
        });
        Ok((judged, samples))
    }
}

fn written_by_others(key: &str) -> Judged {
    let why = format!(
        "somebody else wrote {key:?} meanwhile, so revisions tell nothing: use a cluster that nobody else uses, without --consul"
    );
    Judged::unknown("linearizable", why)
}

/// A key in the log that this test did not write.
fn foreign(log: &Log, prefix: &str) -> Option<String> {
    let keys = log.values().flatten().map(|(key, _)| key);
    keys.into_iter().find(|key| !key.starts_with(prefix)).cloned()
}
