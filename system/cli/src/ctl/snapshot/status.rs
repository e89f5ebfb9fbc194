//! `snapshot status`: checks a snapshot file and summarizes its content.
//!
//! The columns are those of `etcdutl snapshot status`. The hash is the first four bytes of the SHA-256 that ends the
//! file, so it identifies the file; etcd computes its hash differently. For a snapshot of etcd, the number of keys
//! includes old versions, as in etcdutl. The command also reads a copy of an etcd member's db file, which has no
//! checksum.
//!
//! For a backup of several keyspaces, the revision is that of the default one and the number of keys that of all. Each
//! keyspace follows with its own numbers and settings. An eventual keyspace has the revision 0.

use std::ffi::OsString;
use std::path::Path;

use clap::Args;
use quorate_client::native::KeyspaceInfo;
use quorate_host::backup::{BackupError, CLUSTER_MAGIC, ClusterFile, INCREMENT_MAGIC, MAGIC};
use quorate_host::offline::Source;
use quorate_store::Summary;
use serde_json::Value;

use super::gaps::Gap;
use super::progress::Progress;
use crate::ctl::failure::{ERROR, Failure};
use crate::ctl::global::Global;
use crate::ctl::json::{self, Object};
use crate::ctl::output::{Format, Output};
use crate::ctl::units::format_size;

/// Arguments of `snapshot status`.
#[derive(Debug, Args)]
#[command(
    after_help = "Prints the hash, the revision, the number of keys and the size of the file. For a backup of several keyspaces the same
follows for each of them. An increment is checked together with the earlier files that it needs; its sizes are its own.

Examples:
  quorate snapshot status backup.db
  quorate snapshot status backup.db -w table
  quorate snapshot status backup.db -w json"
)]
pub struct Arguments {
    /// The backup to look at
    #[arg(value_name = "FILE")]
    file: Vec<OsString>,
}

struct Status {
    hash: u32,
    size: u64,
    revision: i64,
    keys: u64,
    version: String,
    /// The keyspaces in a snapshot of several.
    keyspaces: Vec<Saved>,
    /// The earlier files that an increment needs, the newest first.
    needs: Vec<String>,
}

/// A keyspace in a snapshot of several.
struct Saved {
    info: KeyspaceInfo,
    size: u64,
    revision: i64,
    keys: u64,
}

pub fn run(arguments: &Arguments, global: &Global) -> Result<(), Failure> {
    let [path] = arguments.file.as_slice() else {
        return Err(Failure::arguments("snapshot status requires exactly one argument <filename>"));
    };
    let mut output = global.output()?;
    let status = read(Path::new(path)).map_err(|error| Failure::new(ERROR, error))?;
    print(&mut output, &status)?;
    output.flush()
}

fn read(path: &Path) -> Result<Status, BackupError> {
    let mut source = Source::open(path)?;
    let mut progress = Progress::new();
    let mut show = |what: &str, done, all| {
        progress.show(what, done, all);
        true
    };
    let mut checking = |done, all| show("checking", done, all);
    let sum = match &mut source {
        // A copy of a member's db file has no checksum to compare with.
        Source::Etcd(file) if !file.is_summed() => file.sum(&mut checking)?,
        Source::Backup(_) | Source::Etcd(_) | Source::Cluster(_) => source.verify(&mut checking)?,
    };
    let hash = u32::from_be_bytes([sum[0], sum[1], sum[2], sum[3]]);
    let mut reading = |done, all| show("reading", done, all);
    let of_one = |size, revision, keys, version| Status {
        hash,
        size,
        revision,
        keys,
        version,
        keyspaces: Vec::new(),
        needs: Vec::new(),
    };
    Ok(match source {
        Source::Backup(mut file) => {
            let Summary { revision, keys, .. } = file.summary(&mut reading)?;
            of_one(file.size(), revision, keys, version(MAGIC))
        }
        Source::Etcd(file) => {
            let found = file.contents(&mut reading)?;
            of_one(file.size(), found.revision, found.entries, "etcd".to_owned())
        }
        Source::Cluster(mut file) => {
            let keyspaces = read_keyspaces(&mut file, &mut reading)?;
            let needs: Vec<_> = file.needs()?.iter().map(|it| it.display().to_string()).collect();
            let default = keyspaces.iter().find(|saved| saved.info.id == 0);
            let revision = default.map_or(0, |default| default.revision);
            let keys = keyspaces.iter().map(|saved| saved.keys).sum();
            let version = version(if needs.is_empty() { CLUSTER_MAGIC } else { INCREMENT_MAGIC });
            Status { hash, size: file.size(), revision, keys, version, keyspaces, needs }
        }
    })
}

/// The format of a backup, by its first bytes.
fn version(magic: &[u8]) -> String {
    String::from_utf8_lossy(magic).trim_end().to_owned()
}

fn read_keyspaces(
    file: &mut ClusterFile,
    reading: &mut dyn FnMut(u64, u64) -> bool,
) -> Result<Vec<Saved>, BackupError> {
    let mut keyspaces = Vec::new();
    for saved in file.keyspaces()? {
        let mut backup = file.backup(&saved)?;
        let (revision, keys) = if crate::ctl::keyspace::is_leaderless(&saved.info) {
            (0, backup.entries(reading, |_| Ok(()))?)
        } else if saved.info.is_ledger() {
            // The last record has the checkpoint.
            (0, backup.entries(reading, |_| Ok(()))?.saturating_sub(1))
        } else {
            backup.summary(reading).map(|summary| (summary.revision, summary.keys))?
        };
        keyspaces.push(Saved { info: saved.info, size: backup.size(), revision, keys });
    }
    Ok(keyspaces)
}

fn print(output: &mut Output, status: &Status) -> Result<(), Failure> {
    let Status { hash, size, revision, keys, version, keyspaces, needs } = status;
    let row = || {
        let (revision, keys) = (revision.to_string(), keys.to_string());
        vec![format!("{hash:x}"), revision, keys, format_size(*size), version.clone()]
    };
    let gaps = keyspaces.iter().flat_map(|it| Gap::all_of(&it.info.name, &it.info.replicas));
    let gaps: Vec<Gap> = gaps.collect();
    match output.format {
        Format::Simple => {
            output.line(row().join(", "));
            for saved in keyspaces {
                // The default keyspace has no settings.
                output.line(saved.row().join(", ").trim_end_matches(", "));
            }
        }
        Format::Table => {
            let header = ["hash", "revision", "total keys", "total size", "version"];
            output.table(&header, &[row()]);
            if !keyspaces.is_empty() {
                let rows: Vec<Vec<String>> = keyspaces.iter().map(Saved::row).collect();
                output.table(&["keyspace", "revision", "keys", "size", "settings"], &rows);
            }
        }
        Format::Fields => {
            output.field("Hash", hash);
            output.field("Revision", revision);
            output.field("Keys", keys);
            output.field("Size", size);
            output.quoted("Version", version);
            needs.iter().for_each(|path| output.quoted("Needs", path));
            gaps.iter().for_each(|gap| output.quoted("MayLack", gap.line()));
            for saved in keyspaces {
                output.quoted("Keyspace", &saved.info.name);
                output.field("Revision", saved.revision);
                output.field("Keys", saved.keys);
                output.field("Size", saved.size);
                for (name, value) in saved.settings() {
                    let (first, rest) = name.split_at(1);
                    output.field(&format!("{}{rest}", first.to_uppercase()), value);
                }
            }
        }
        Format::Json => {
            let object = Object::new()
                .value("hash", hash)
                .value("revision", revision)
                .value("totalKey", keys)
                .value("totalSize", size)
                .string("version", version);
            let object = object.some_list("keyspaces", keyspaces.iter().map(Saved::as_json));
            let object = object.some_list("mayLack", gaps.iter().map(Gap::as_json));
            output.line(object.some_list("needs", needs.iter().map(|it| json::string(it))).end());
        }
        Format::Protobuf => return Err(output.unsupported()),
    }
    if matches!(output.format, Format::Simple | Format::Table) {
        if !needs.is_empty() {
            output.line(format!("It is an increment, and needs {}", needs.join(", ")));
        }
        gaps.iter().for_each(|gap| output.line(gap.line()));
    }
    Ok(())
}

impl Saved {
    /// The settings that are not 0, with their names in the API.
    fn settings(&self) -> Vec<(&'static str, Value)> {
        let settings = self.info.settings.unwrap_or_default();
        let all = [
            ("replicas", u64::from(settings.replicas)),
            ("readReplicas", u64::from(settings.read_replicas)),
            ("shards", u64::from(settings.shards)),
            ("write", u64::from(settings.write)),
            ("read", u64::from(settings.read)),
            ("maxBytes", settings.max_bytes),
            ("maxKeys", settings.max_keys),
            ("maxLeases", settings.max_leases),
            ("maxWatchers", settings.max_watchers),
            ("maxRequests", settings.max_requests),
        ];
        let numbers = all.into_iter().filter(|(_, value)| *value > 0);
        let mut all: Vec<_> = numbers.map(|(name, value)| (name, value.into())).collect();
        if self.info.is_ledger() {
            all.insert(0, ("kind", "ledger".into()));
        }
        if let Some(conflicts) = crate::ctl::keyspace::conflicts(&self.info) {
            all.insert(0, ("kind", crate::ctl::keyspace::kind(&self.info).into()));
            all.push(("conflicts", conflicts.into()));
        }
        all
    }

    fn row(&self) -> Vec<String> {
        let settings = self.settings().into_iter().map(|(name, value)| format!("{name} {value}"));
        let settings = settings.collect::<Vec<_>>().join(" ").replace('"', "");
        let (revision, keys) = (self.revision.to_string(), self.keys.to_string());
        vec![self.info.name.clone(), revision, keys, format_size(self.size), settings]
    }

    fn as_json(&self) -> String {
        let settings = self.settings().into_iter();
        let settings = settings.fold(Object::new(), |all, (name, value)| all.value(name, value));
        Object::new()
            .string("name", &self.info.name)
            .value("id", self.info.id)
            .value("revision", self.revision)
            .value("totalKey", self.keys)
            .value("totalSize", self.size)
            .raw("settings", &settings.end())
            .end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_client::native::KeyspaceSettings;

    #[test]
    fn every_format_has_the_columns_of_etcdutl() {
        let version = "quorate-backup 1".to_owned();
        let keyspaces = Vec::new();
        let mut status = Status {
            hash: 0x0a1b,
            size: 20_512,
            revision: 42,
            keys: 7,
            version,
            keyspaces,
            needs: Vec::new(),
        };
        let print = |status: &Status, format| {
            let mut output = Output::new(format, false);
            print(&mut output, status).map(|()| output.text())
        };
        let printed = |format| print(&status, format);
        assert_eq!(printed(Format::Simple).expect("fine"), "a1b, 42, 7, 20 kB, quorate-backup 1\n");
        assert_eq!(
            printed(Format::Json).expect("fine"),
            "{\"hash\":2587,\"revision\":42,\"totalKey\":7,\"totalSize\":20512,\
             \"version\":\"quorate-backup 1\"}\n"
        );
        assert!(printed(Format::Fields).expect("fine").starts_with("\"Hash\" : 2587\n"));
        let table = printed(Format::Table).expect("fine");
        assert!(table.contains("│ HASH │ REVISION │ TOTAL KEYS │ TOTAL SIZE │"), "{table}");
        assert_eq!(printed(Format::Protobuf).expect_err("has no message").code, 4);

        let settings = Some(KeyspaceSettings { replicas: 3, max_keys: 9, ..Default::default() });
        let info = KeyspaceInfo { name: "orders".into(), id: 2, settings, ..Default::default() };
        status.keyspaces.push(Saved { info, size: 1_024, revision: 5, keys: 4 });
        let printed = |format| print(&status, format).expect("fine");
        let row = "orders, 5, 4, 1.0 kB, replicas 3 maxKeys 9\n";
        assert!(printed(Format::Simple).ends_with(row), "{}", printed(Format::Simple));
        let json = "\"keyspaces\":[{\"name\":\"orders\",\"id\":2,\"revision\":5,\"totalKey\":4,\
                    \"totalSize\":1024,\"settings\":{\"replicas\":3,\"maxKeys\":9}}]}\n";
        assert!(printed(Format::Json).ends_with(json), "{}", printed(Format::Json));
        let fields = "\"Keyspace\" : \"orders\"\n\"Revision\" : 5\n\"Keys\" : 4\n\"Size\" : 1024\n";
        assert!(printed(Format::Fields).contains(fields), "{}", printed(Format::Fields));
        assert!(printed(Format::Table).contains("│ KEYSPACE │ REVISION │ KEYS │"));
    }
}
