//! Which command has which output formats. The format is checked before a command runs: one that failed after its
//! change would be repeated, and would count twice.

use super::failure::Failure;
use super::global::Global;
use super::output::Format::{self, Fields, Protobuf, Table};
use super::{Command, keyspace, member, snapshot, values};

/// Refuses a format that does not exist, or that the command does not have.
pub(super) fn check(command: &Command, global: &Global, is_etcdctl: bool) -> Result<(), Failure> {
    let Some(missing) = missing(command, is_etcdctl) else { return Ok(()) };
    let output = global.output()?;
    if missing.contains(&output.format) { Err(output.unsupported()) } else { Ok(()) }
}

/// The formats that a command does not have; `None` if it does not read `--write-out`.
fn missing(command: &Command, is_etcdctl: bool) -> Option<&'static [Format]> {
    use Command as C;
    Some(match command {
        C::Lock(arguments) => return arguments.missing_formats(is_etcdctl),
        C::MakeMirror(_) | C::Options | C::Completion(_) | C::Version => return None,
        C::Gateway(_) | C::Sidecar(_) => return None,
        C::Set(values::Set::Members(_)) | C::Hash(values::Hash::Fields(_)) => &[Protobuf, Table],
        C::Member(member::Command::Place(_) | member::Command::Drain(_)) | C::MoveLeader(_) => {
            &[Fields, Table]
        }
        C::Ring(_) => &[Fields, Protobuf, Table],
        C::History(_) => &[Fields],
        C::Endpoint(_) | C::Snapshot(snapshot::Command::Status(_)) => &[Protobuf],
        C::Get(_)
        | C::Put(_)
        | C::Del(_)
        | C::Counter(_)
        | C::Set(_)
        | C::Hash(_)
        | C::Flag(_)
        | C::Txn(_)
        | C::Watch(_)
        | C::Lease(_)
        | C::Keyspace(keyspace::Command::Sync { .. })
        | C::Alarm(_)
        | C::Downgrade(_)
        | C::Elect(_)
        | C::Auth(_)
        | C::User(_)
        | C::Role(_) => &[Table],
        C::Stream(_)
        | C::Ledger(_)
        | C::Top(_)
        | C::Invariant(_)
        | C::Id(_)
        | C::Latch(_)
        | C::Barrier(_)
        | C::Semaphore(_)
        | C::Config(_)
        | C::Route(_)
        | C::Service(_) => &[Fields, Protobuf],
        C::Compaction(_)
        | C::Member(_)
        | C::Keyspace(_)
        | C::Snapshot(_)
        | C::Defrag(_)
        | C::Check(_) => &[],
    })
}
