//! `snapshot save --data-dir`: saves the strong keyspaces in the directory of a stopped member, for a cluster that has
//! lost its quorum.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use quorate_host::backup::whole_name;
use quorate_host::rescue::{RescuedKeyspace, Survivor};

use super::partial::Partial;
use super::save::{NOTHING_LEFT, Wanted};
use crate::ctl::failure::{ERROR, Failure};
use crate::ctl::global::Global;
use crate::ctl::lock;

pub async fn save_stopped(
    path: PathBuf,
    data_dir: PathBuf,
    wanted: Wanted,
    global: &Global,
) -> Result<(), Failure> {
    let mut output = global.output()?;
    let is_cancelled = Arc::new(AtomicBool::new(false));
    let (cancelled, to) = (is_cancelled.clone(), path.clone());
    let work =
        tokio::task::spawn_blocking(move || read_stopped(&to, &data_dir, &wanted, &cancelled));
    let interrupted = tokio::spawn(async move {
        // An interrupted command first deletes the files that it has created.
        lock::interrupted().await;
        is_cancelled.store(true, Ordering::Relaxed);
    });
    let found = work.await.map_err(|error| Failure::new(ERROR, error))?;
    interrupted.abort();
    let lines = found.map_err(|error| Failure::new(ERROR, error))?;
    output.line(format!("Snapshot saved at {}", path.display()));
    lines.iter().for_each(|line| output.line(line));
    output.flush()
}

/// Saves the keyspaces of a stopped member. Returns what to tell the operator about them.
fn read_stopped(
    path: &Path,
    data_dir: &Path,
    wanted: &Wanted,
    cancelled: &AtomicBool,
) -> Result<Vec<String>, String> {
    let mut scratch = path.as_os_str().to_owned();
    scratch.push(".rescuing");
    let survivor = Survivor::open(data_dir, Path::new(&scratch))?;
    let chosen = choose_left(&survivor, wanted)?;
    let mut partial =
        Partial::create(path, (chosen.len() > 1 || is_sharded(&chosen[0])).then(Default::default))?;
    let mut lines = Vec::new();
    for keyspace in &chosen {
        let mut broken = None;
        let written = keyspace.write(|blob, remaining| {
            if cancelled.load(Ordering::Relaxed) {
                return Err(());
            }
            partial.append(&blob, remaining).map_err(|error| broken = Some(error))
        });
        broken.map_or(written, Err)?;
        partial.end_keyspace(&keyspace.info, &[])?;
        let (keys, revision, last) =
            (keyspace.view.keys(), keyspace.view.revision(), keyspace.last);
        let of = match chosen.len() {
            1 => String::new(),
            _ => format!("{}: ", keyspace.info.name),
        };
        lines.push(format!(
            "{of}{keys} keys at revision {revision}; the log of {} ends at term {}, index {}",
            survivor.label.name, last.term, last.index
        ));
        if keyspace.undecided > 0 {
            lines.push(format!(
                "{of}Of these, the last {} log entries were not known to be committed; they are in the backup",
                keyspace.undecided
            ));
        }
    }
    partial.finish(path)?;
    lines.extend(wanted.misses("other members keep them", survivor.elsewhere.iter()));
    lines.extend(
        wanted.misses("they are not strong and need running members", survivor.eventual.iter()),
    );
    let sharded = survivor.keyspaces.iter().filter(is_sharded).map(|it| &it.info);
    let sharded = sharded.filter(|info| whole_name(info) == info.name).map(|info| &info.name);
    match wanted.allows_torn {
        true => lines.extend(sharded.filter(|name| wanted.has(name)).map(|name| format!("Warning: {name} may have halves of transactions, and may lack keys that were moving"))),
        false => lines.extend(wanted.misses(TORN, sharded)),
    }
    lines.extend(wanted.leaves_out());
    Ok(lines)
}

/// Why a stopped member's shards are not saved.
const TORN: &str = "the shards of one member may have halves of transactions (--torn-shards saves them all the same)";

fn is_sharded(keyspace: &&RescuedKeyspace) -> bool {
    keyspace.info.sharding.is_some()
}

/// The keyspaces of a stopped member that shall be saved.
fn choose_left<'a>(
    survivor: &'a Survivor,
    wanted: &Wanted,
) -> Result<Vec<&'a RescuedKeyspace>, String> {
    let is_named = |name: &&String| wanted.named.contains(name);
    if let Some(name) = survivor.eventual.iter().find(is_named) {
        return Err(cannot_save_eventual(name));
    }
    let is_torn = |keyspace: &&RescuedKeyspace| is_sharded(keyspace) && !wanted.allows_torn;
    if let Some(torn) =
        survivor.keyspaces.iter().filter(is_torn).find(|it| is_named(&&it.info.name))
    {
        return Err(format!("keyspace {:?} is not saved, because {TORN}", torn.info.name));
    }
    let wholes = survivor.keyspaces.iter().filter(|it| whole_name(&it.info) == it.info.name);
    let kept: Vec<&String> = wholes.map(|keyspace| &keyspace.info.name).collect();
    let others = || survivor.elsewhere.iter().chain(&survivor.eventual);
    let is_nowhere = |name: &&String| !kept.contains(name) && !others().any(|other| other == *name);
    let unknown = wanted.named.iter().find(|name| !kept.contains(name));
    if let Some(name) = unknown.or(wanted.without.iter().find(is_nowhere)) {
        let kept: Vec<&str> = kept.iter().map(|name| name.as_str()).collect();
        let (member, kept) = (&survivor.label.name, kept.join(", "));
        return Err(format!("{member} does not keep a keyspace {name:?}: it keeps {kept}"));
    }
    let is_wanted =
        |keyspace: &&RescuedKeyspace| wanted.has(whole_name(&keyspace.info)) && !is_torn(keyspace);
    let chosen: Vec<&RescuedKeyspace> = survivor.keyspaces.iter().filter(is_wanted).collect();
    if chosen.is_empty() { Err(NOTHING_LEFT.to_owned()) } else { Ok(chosen) }
}

fn cannot_save_eventual(name: &str) -> String {
    format!(
        "keyspace {name:?} is eventual, causal or a ledger, and --data-dir saves strong keyspaces only: save it from a running cluster"
    )
}
