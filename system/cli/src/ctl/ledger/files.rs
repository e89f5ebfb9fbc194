//! The files of ledgers: policies, proofs, keys, and exports.

use std::fmt::Display;
use std::io::Read as _;
use std::path::Path;
use std::str::FromStr;

use quorate_client::ledger::Trusted;
use quorate_ledger::{Checkpoint, Note, Policy, tiles};

use crate::ctl::failure::{ERROR, Failure, IO};

/// The most bytes of a file with text.
const MAX_TEXT_BYTES: u64 = 16 << 20;

/// The text of a file, without what editors and mail programs add: a byte order mark, `\r`, and empty lines at the end.
pub fn read_text(path: &Path) -> Result<String, Failure> {
    let (mut bytes, shown) = (Vec::new(), path.display());
    let read = std::fs::File::open(path)
        .and_then(|file| file.take(MAX_TEXT_BYTES + 1).read_to_end(&mut bytes));
    read.map_err(|error| Failure::new(IO, format!("cannot read {shown}: {error}")))?;
    let text = str::from_utf8(&bytes).ok().filter(|_| bytes.len() as u64 <= MAX_TEXT_BYTES);
    let text = text.ok_or_else(|| {
        Failure::new(
            ERROR,
            format!("{shown} is no text in UTF-8 of at most {MAX_TEXT_BYTES} bytes"),
        )
    })?;
    Ok(format!("{}\n", text.trim_start_matches('\u{feff}').replace("\r\n", "\n").trim_end()))
}

pub fn parse<T: FromStr<Err: Display>>(path: &Path, text: &str) -> Result<T, Failure> {
    text.parse().map_err(|error| Failure::new(ERROR, format!("{}: {error}", path.display())))
}

pub fn read_policy(path: &Path) -> Result<Trusted, Failure> {
    parse(path, &read_text(path)?)
}

/// The checkpoint in a file that has one: alone, or at the end of a proof. For a directory, that of its export.
pub fn read_checkpoint(path: &Path) -> Result<Note, Failure> {
    let path = if path.is_dir() { path.join("checkpoint") } else { path.to_owned() };
    let text = read_text(&path)?;
    let start = text.rmatch_indices("\n\n").nth(1).map_or(0, |(at, _)| at + 2);
    let note: Note = parse(&path, &text[start..])?;
    parse::<Checkpoint>(&path, note.text()).map(|_| note)
}

/// Replaces a file atomically and durably. Devices such as `/dev/stdout` are only written to.
pub fn write(path: &Path, content: impl AsRef<[u8]>) -> Result<(), Failure> {
    let written = match path.symlink_metadata().is_ok_and(|found| !found.is_file()) {
        true => std::fs::write(path, content),
        false => quorate_storage::files::replace(path, content.as_ref()),
    };
    written.map_err(|error| Failure::new(IO, format!("cannot write {}: {error}", path.display())))
}

/// Replaces a file so that readers see it whole, and creates its directory. A sync for each tile would take minutes.
pub fn write_unsynced(path: &Path, content: &[u8]) -> std::io::Result<()> {
    let draft = path.with_extension("new");
    path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    std::fs::write(&draft, content).and_then(|()| std::fs::rename(draft, path))
}

/// Syncs the file system that has this file.
pub fn sync_all_beside(_file: &std::fs::File) -> std::io::Result<()> {
    #[cfg(target_os = "linux")]
    rustix::fs::syncfs(_file)?;
    #[cfg(not(target_os = "linux"))]
    rustix::fs::sync();
    Ok(())
}

/// Verifies all files of an export. `take` gets each entry.
pub fn check_export(
    directory: &Path,
    policy: &Policy,
    take: impl FnMut(&[u8]),
) -> Result<(Note, Checkpoint), Failure> {
    let note = read_checkpoint(directory)?;
    let checkpoint = policy.check(&note)?;
    tiles::check(&checkpoint, |tile| std::fs::read(directory.join(tile.to_string())).ok(), take)?;
    Ok((note, checkpoint))
}

/// Passes the entries of an export to `take`, and verifies them with the policy in a file.
///
/// # Errors
/// The exit code and the sentence for a file that is missing or wrong.
pub fn read_export(
    directory: &Path,
    policy: &Path,
    take: impl FnMut(&[u8]),
) -> Result<(), (u8, String)> {
    let checked = read_policy(policy).and_then(|it| check_export(directory, &it.policy, take));
    checked.map(drop).map_err(|failure| (failure.code, failure.message.unwrap_or_default()))
}
