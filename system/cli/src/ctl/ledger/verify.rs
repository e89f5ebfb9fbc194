//! `ledger verify`: checks files with public keys alone.

use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use clap::Args;
use quorate_ledger::tiles::Builder;
use quorate_ledger::{Checkpoint, Growth, Note, Policy, Proof, PublicKey, writers};
use serde_json::json;

use super::{files, print};
use crate::ctl::failure::{ERROR, Failure};
use crate::ctl::output::Output;
use crate::ctl::stream::print::text;

/// Check a proof, a checkpoint or an export, without a server
#[derive(Debug, Args)]
#[command(after_help = "The exit code is 0 only if everything holds.

Examples:
  quorate ledger verify proof.txt --policy audit.policy
  quorate ledger verify ./tiles --policy audit.policy --since proof.txt")]
pub struct Verify {
    /// A file of --proof, a checkpoint, or the directory of an export
    path: PathBuf,
    /// An older proof, checkpoint or export that must be contained: for an export, and for the file of `ledger prove`
    #[arg(long, value_name = "PATH")]
    since: Option<PathBuf>,
    /// The public key of a witness that must have cosigned the checkpoint; may be repeated
    #[arg(long, value_name = "KEY")]
    witness_key: Vec<PublicKey>,
    /// The public key that must have signed the entry of a proof
    #[arg(long, value_name = "KEY")]
    writer: Option<PublicKey>,
}

/// A verified checkpoint, and what else was verified: in words, and as fields.
type Verdict = (Note, Checkpoint, String, serde_json::Value);

pub fn run(arguments: &Verify, policy: Option<&Path>, output: &mut Output) -> Result<(), Failure> {
    let missing = || {
        Failure::arguments(
            "name the public keys with --policy FILE: quorate ledger policy prints them",
        )
    };
    let mut policy = Policy::clone(&files::read_policy(policy.ok_or_else(missing)?)?.policy);
    // An export has the later epochs, which prove themselves.
    if let Some(later) = Some(arguments.path.join("policy")).filter(|it| it.exists()) {
        policy.follow(&files::read_policy(&later)?.policy)?;
    }
    let (note, Checkpoint { origin, size, .. }, words, mut json) = arguments.check(&policy)?;
    if let Some(key) = arguments.witness_key.iter().find(|key| !note.is_signed_by(key)) {
        return Err(Failure::new(
            ERROR,
            format!("the witness {} has not cosigned the checkpoint", key.name()),
        ));
    }
    (json["origin"], json["size"]) = (origin.as_str().into(), size.into());
    print(
        output,
        format!("verified: a quorum has signed {size} entries of {origin}{words}"),
        &json,
    );
    Ok(())
}

impl Verify {
    fn check(&self, policy: &Policy) -> Result<Verdict, Failure> {
        let (path, since) =
            (&self.path, self.since.as_deref().map(files::read_checkpoint).transpose()?);
        let since = since.map(|note| note.text().parse::<Checkpoint>()).transpose()?;
        if let Some(other) = since.as_ref().filter(|it| !policy.had_origin(&it.origin)) {
            return Err(Failure::new(
                ERROR,
                format!("--since is of the ledger {:.200}", other.origin),
            ));
        }
        let text = if path.is_dir() { String::new() } else { files::read_text(path)? };
        let (is_proof, is_growth) = (text.starts_with("c2sp.org/"), text.starts_with("old "));
        if self.writer.is_some() && !is_proof {
            return Err(Failure::arguments("--writer needs the proof of one entry"));
        }
        match since {
            None if is_growth => Err(Failure::arguments(
                "this file proves that a checkpoint contains an older one: name that with --since",
            )),
            _ if path.is_dir() => self.check_export(policy, since.as_ref()),
            Some(since) if is_growth => {
                let Growth { old, hashes, checkpoint: note } = files::parse(path, &text)?;
                if old != since.size {
                    return Err(Failure::new(
                        ERROR,
                        format!(
                            "the proof begins at {old} entries, and --since has {}",
                            since.size
                        ),
                    ));
                }
                let checkpoint = policy.check_growth(&since, &note, &hashes)?;
                Ok((
                    note,
                    checkpoint,
                    format!(", which begin with the earlier {old}"),
                    json!({ "since": old }),
                ))
            }
            Some(_) => Err(Failure::arguments(
                "--since needs an export, or the file of quorate ledger prove --proof",
            )),
            None if is_proof => self.check_entry(policy, files::parse(path, &text)?),
            None => {
                let note = files::parse(path, &text)?;
                let checkpoint = policy.check(&note)?;
                Ok((note, checkpoint, String::new(), json!({})))
            }
        }
    }

    fn check_entry(&self, policy: &Policy, proof: Proof) -> Result<Verdict, Failure> {
        let (checkpoint, index) = (policy.check_proof(&proof)?, proof.index);
        let signed = self
            .writer
            .as_ref()
            .map(|key| writers::check(key, policy, &proof.entry))
            .transpose()?;
        let by = self
            .writer
            .as_ref()
            .map(|key| format!(", signed by {},", key.name()))
            .unwrap_or_default();
        let entry = signed.map_or(proof.entry, |(_, content)| content);
        let json = json!({"index": index, "entry": BASE64_STANDARD.encode(&entry)});
        Ok((
            proof.checkpoint,
            checkpoint,
            format!("\nentry {index}{by} is: {}", text(&entry)),
            json,
        ))
    }

    fn check_export(
        &self,
        policy: &Policy,
        since: Option<&Checkpoint>,
    ) -> Result<Verdict, Failure> {
        let (mut earlier, old) = (Builder::default(), since.map_or(0, |it| it.size));
        let take = |entry: &[u8]| drop((earlier.size() < old).then(|| earlier.push(entry)));
        let (note, checkpoint) = files::check_export(&self.path, policy, take)?;
        let (seen, offered) = (old, checkpoint.size);
        match since.map(|since| earlier.check(since)) {
            None => Ok((note, checkpoint, ", and the files have them all".into(), json!({}))),
            Some(Ok(())) => Ok((
                note,
                checkpoint,
                format!("; the files have them all, and begin with the earlier {old}"),
                json!({ "since": old }),
            )),
            Some(Err(_)) if offered < seen => {
                Err(quorate_ledger::Error::Shorter { seen, offered }.into())
            }
            Some(Err(_)) => Err(quorate_ledger::Error::Forked { seen, offered }.into()),
        }
    }
}
