//! `snapshot restore`: creates the data directory of a new member offline.
//!
//! The flags are those of `etcdutl snapshot restore`. They are parsed like those of `quorate serve`, because `serve`
//! must later accept the same flags for the restored member.

use std::ffi::OsString;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::Args;
use quorate_client::native::{KeyspaceInfo, KeyspaceKind};
use quorate_host::backup::ClusterFile;
use quorate_host::offline::{NewMember, Phase, RestoredCluster, Selection, restore_keyspaces};

use super::gaps::Gap;
use super::progress::Progress;
use crate::ctl::failure::{ERROR, Failure};
use crate::ctl::global::Global;
use crate::ctl::output::Output;
use crate::serve::FlagError;

/// Arguments of `snapshot restore`.
#[derive(Debug, Args)]
#[command(
    after_help = "Makes one member of a new cluster; a cluster of three needs three restores of the same file,
each with its own --name, --data-dir and --initial-advertise-peer-urls, and all with the same options: members that were
restored differently refuse each other. Then start each member with `quorate serve`. Whoever restores one file twice gives
the second cluster another --initial-cluster-token.

FILE is a backup of Quorate or of etcd 3.4 to 3.7 (`etcdctl snapshot save`): keys, their history down to the last
compaction, leases, users and roles come along, and whether access control is on.

A backup of several keyspaces restores all of them with their settings, or those that --keyspace names. Users and roles
belong to the default one. A backup of one strong keyspace becomes the default keyspace of the new cluster.
An increment needs the earlier files of its chain, in its own directory or where they were when it was saved.

Examples:
  quorate snapshot restore backup.db --data-dir new-data
  quorate serve --data-dir new-data

  quorate snapshot restore backup.db --name n1 --data-dir n1.data \\
    --initial-advertise-peer-urls http://10.0.0.1:2380 --initial-cluster-token after-the-fire \\
    --initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380

  quorate snapshot restore backup.db --keyspace orders --as-default --data-dir orders-data"
)]
pub struct Arguments {
    /// The backup to restore
    #[arg(value_name = "FILE")]
    file: Vec<OsString>,
    /// The new data directory; must not exist yet, or be empty [default: NAME.quorate]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<String>,
    /// The member's name, one of --initial-cluster [default: default]
    #[arg(long)]
    name: Option<String>,
    /// All members of the new cluster [default: this one alone]
    #[arg(long, value_name = "NAME=URL,...")]
    initial_cluster: Option<String>,
    /// Tells the new cluster from others with the same addresses [default: etcd-cluster]
    #[arg(long, value_name = "TOKEN")]
    initial_cluster_token: Option<String>,
    /// Where the other members reach this one [default: http://localhost:2380]
    #[arg(long, value_name = "URL,...")]
    initial_advertise_peer_urls: Option<String>,
    /// Do not compare the file with the SHA-256 at its end
    #[arg(long)]
    skip_hash_check: bool,
    /// Raise the revision by so much and compact everything before it, so that watchers and caches that saw a later
    /// future than the file holds notice; 0 keeps revisions and history
    #[arg(long, value_name = "N", default_value_t = BUMP, value_parser = clap::value_parser!(i64).range(0..))]
    bump_revision: i64,
    /// Turn access control off in the new cluster, for when nobody knows root's password; users and roles stay. Every
    /// member needs it, or none
    #[arg(long)]
    disable_auth: bool,
    /// Make the one keyspace that --keyspace names the default keyspace of the new cluster
    #[arg(long)]
    as_default: bool,
    /// Accepted for the sake of etcdutl's scripts: a raised revision always is
    #[arg(long, hide = true)]
    mark_compacted: bool,
}

/// Far more revisions than a cluster writes between a snapshot and its loss: a week at 1,500 writes a second.
const BUMP: i64 = 1_000_000_000;

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let [path] = arguments.file.as_slice() else {
        return Err(Failure::arguments(
            "snapshot restore requires exactly one argument <filename>",
        ));
    };
    let (path, saved) = (path.clone(), saved_keyspaces(Path::new(path)));
    let new = arguments.member()?;
    let selection = select(global.keyspaces(), arguments.as_default)?;
    let is_cancelled = Arc::new(AtomicBool::new(false));
    let (cancelled, member, selected) = (is_cancelled.clone(), new.clone(), selection.clone());
    let work = tokio::task::spawn_blocking(move || {
        restore(Path::new(&path), &member, &selected, &cancelled)
    });
    let interrupted = tokio::spawn(async move {
        // An interrupted restore first deletes the files that it has created.
        if tokio::signal::ctrl_c().await.is_ok() {
            is_cancelled.store(true, Ordering::Relaxed);
        }
    });
    let made = work.await.map_err(|error| Failure::new(ERROR, error))?;
    interrupted.abort();
    let made = made.map_err(|error| Failure::new(ERROR, error))?;
    let mut output = global.output()?;
    tell(&mut output, &new, &selection, &made, &saved);
    output.flush()
}

/// The keyspaces in a backup of several. The restore itself reports a file that cannot be read.
fn saved_keyspaces(path: &Path) -> Vec<KeyspaceInfo> {
    let saved = ClusterFile::open(path).and_then(|mut file| file.keyspaces()).unwrap_or_default();
    saved.into_iter().map(|saved| saved.info).collect()
}

/// The keyspaces that the flags select.
fn select(names: &[String], as_default: bool) -> Result<Selection, Failure> {
    match (names, as_default) {
        ([name], true) => Ok(Selection::AsDefault(name.clone())),
        (_, true) => Err(Failure::arguments(format!(
            "--as-default needs --keyspace with one name, and it has {}",
            names.len()
        ))),
        ([], false) => Ok(Selection::All),
        (names, false) => Ok(Selection::Named(names.to_vec())),
    }
}

fn tell(
    output: &mut Output,
    new: &NewMember,
    selection: &Selection,
    made: &RestoredCluster,
    saved: &[KeyspaceInfo],
) {
    let member = &made.member;
    output.line(format!(
        "Restored {} keys at revision {} into {}",
        member.keys,
        member.revision,
        new.data_dir.display()
    ));
    if member.users > 0 || member.roles > 0 {
        output.line(format!(
            "Users: {}, roles: {}; access control is {}",
            member.users,
            member.roles,
            if member.auth_enabled { "on" } else { "off" }
        ));
    }
    for keyspace in &made.keyspaces {
        let (name, members) = (&keyspace.name, keyspace.members.join(", "));
        let info = saved.iter().find(|info| info.name == *name);
        output.line(match keyspace.content {
            Some((_, keys)) if info.is_some_and(|info| info.kind() == KeyspaceKind::Causal) => {
                format!("Keyspace {name}: {keys} keys, causal, on {members}")
            }
            Some((_, entries)) if info.is_some_and(KeyspaceInfo::is_ledger) => {
                format!("Keyspace {name}: {entries} entries, ledger, stored on {members}; it gets new replicas and a new origin when 4 or more members run")
            }
            Some((0, keys)) => format!("Keyspace {name}: {keys} keys, eventual, on {members}"),
            Some((revision, keys)) => {
                format!("Keyspace {name}: {keys} keys at revision {revision}, on {members}")
            }
            None => format!("Keyspace {name}: on {members}, not on this member"),
        });
        let gaps = info.map(|info| Gap::all_of(name, &info.replicas)).unwrap_or_default();
        gaps.iter().for_each(|gap| output.line(gap.line()));
    }
    made.lowered.iter().for_each(|line| output.line(line));
    if *selection != Selection::All && !member.auth_enabled {
        output.line("Users and roles are not restored: access control is off");
    }
    if *selection == Selection::All && !made.left_out.is_empty() {
        output.line(format!(
            "The file does not have these keyspaces of the old cluster: {}",
            made.left_out.join(", ")
        ));
    }
    output.line(format!(
        "Member {} ({:x}) of cluster {:x}: start it with `quorate serve` and the same flags",
        new.name, member.member_id, member.cluster_id
    ));
}

fn restore(
    path: &Path,
    new: &NewMember,
    selection: &Selection,
    cancelled: &AtomicBool,
) -> Result<RestoredCluster, String> {
    let mut progress = Progress::new();
    restore_keyspaces(path, new, selection, |phase, done, all| {
        let what = match phase {
            Phase::Checking => "checking",
            Phase::Writing => "restoring",
        };
        progress.show(what, done, all);
        !cancelled.load(Ordering::Relaxed)
    })
}

impl Arguments {
    /// The member that the flags describe.
    ///
    /// # Errors
    /// The same as those of `quorate serve`.
    fn member(&self) -> Result<NewMember, Failure> {
        let flags = [
            ("data-dir", &self.data_dir),
            ("name", &self.name),
            ("initial-cluster", &self.initial_cluster),
            ("initial-cluster-token", &self.initial_cluster_token),
            ("initial-advertise-peer-urls", &self.initial_advertise_peer_urls),
        ];
        let given = flags
            .into_iter()
            .filter_map(|(name, value)| value.as_ref().map(|value| format!("--{name}={value}")));
        let (config, _) = quorate_server::flags::parse(&given.collect::<Vec<_>>())
            .map_err(|FlagError(text)| Failure::arguments(text))?;
        Ok(NewMember {
            members: config.members(),
            data_dir: config.data_dir,
            name: config.name,
            cluster_token: config.initial_cluster_token,
            skip_hash_check: self.skip_hash_check,
            bump_revision: self.bump_revision,
            disable_auth: self.disable_auth,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        arguments: Arguments,
    }

    fn member(line: &str) -> Result<NewMember, Failure> {
        Line::try_parse_from(line.split(' ')).expect(line).arguments.member()
    }

    #[test]
    fn flags_mean_what_they_mean_to_serve() {
        let alone = member("restore f.db").expect("fine");
        assert_eq!((alone.name.as_str(), alone.members.len()), ("default", 1));
        assert_eq!(alone.data_dir, Path::new("default.quorate"));
        let three = "n1=http://a:1,n2=http://b:1,n3=http://c:1";
        let second = member(&format!(
            "restore f.db --name n2 --initial-cluster {three} --data-dir d \
             --initial-advertise-peer-urls http://b:1 --initial-cluster-token t --skip-hash-check"
        ))
        .expect("fine");
        assert_eq!(second.members.len(), 3);
        assert!(second.skip_hash_check);
        assert_eq!(second.cluster_token, "t");
    }

    #[test]
    fn contradictions_are_refused_before_anything_is_made() {
        for (line, part) in [
            ("restore f.db --name x --initial-cluster n1=http://a:1", "couldn't find local name"),
            ("restore f.db --initial-cluster default=http://a:1", "--initial-advertise-peer-urls"),
            ("restore f.db --initial-advertise-peer-urls a:1", "expected http://host:port"),
            ("restore f.db --initial-cluster nonsense", "name"),
        ] {
            let failure = member(line).expect_err(line);
            assert_eq!(failure.code, 128, "{line}");
            let message = failure.message.expect("said");
            assert!(message.contains(part), "{message}");
        }
    }
}
