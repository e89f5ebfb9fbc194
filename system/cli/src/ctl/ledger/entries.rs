//! `ledger append`, `get` and `follow`.

use std::ffi::OsString;
use std::io::{BufRead as _, BufReader, Read as _};
use std::os::unix::ffi::OsStringExt as _;
use std::path::PathBuf;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use clap::Args;
use quorate_client::Outcome;
use quorate_client::ledger::Entries;
use quorate_ledger::{MAX_APPEND_BYTES, MAX_ENTRY_BYTES, PrivateKey, PublicKey, writers};
use serde_json::json;

use super::trust::Opened;
use super::{files, print};
use crate::ctl::failure::{ERROR, Failure};
use crate::ctl::output::Output;
use crate::ctl::stream::print::text;

/// Append entries, and print the index of each
#[derive(Debug, Args)]
#[command(
    after_help = "An entry has at most 65,535 bytes. The entries of one command line get consecutive indices.
An id is recognised only with exactly the same entries. With --lines and --id, lines wait until 256 KiB or the end of the input.

Examples:
  quorate ledger append --keyspace audit 'paid invoice 7' --proof proof.txt
  quorate ledger append --keyspace audit --id release-1.4 --sign alice.key < release.json
  quorate ledger append --keyspace audit --lines < events.log"
)]
pub struct Append {
    /// The entries [default: all of standard input, as one entry]
    #[arg(value_name = "ENTRY")]
    entries: Vec<OsString>,
    /// Append each line of standard input as an entry
    #[arg(long, conflicts_with_all = ["entries", "proof"])]
    lines: bool,
    /// With the same id and the same entries, a repeated command appends nothing and prints the same indices
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    id: Option<String>,
    /// Save the proof of the entry
    #[arg(long, value_name = "FILE")]
    proof: Option<PathBuf>,
    /// Sign each entry with the private key in this file: see `ledger key --writer`
    #[arg(long, value_name = "FILE")]
    sign: Option<PathBuf>,
}

/// Print entries
#[derive(Debug, Args)]
#[command(
    after_help = "One entry is printed as it is, with a newline after it. Several are printed one in each line, after their indices.
-w json has the exact bytes.

Examples:
  quorate ledger get 0 --keyspace audit --proof proof.txt
  quorate ledger get 100 --count 20 --keyspace audit"
)]
pub struct Get {
    /// The index; the first entry has 0
    index: u64,
    /// Read at most so many entries; --writer prints only some of them
    #[arg(long, conflicts_with = "proof", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
    /// Save the proof of the entry
    #[arg(long, value_name = "FILE")]
    proof: Option<PathBuf>,
    #[command(flatten)]
    writer: Writer,
}

/// Print all entries, and then each new one
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  quorate ledger follow --keyspace audit --from 100")]
pub struct Follow {
    /// The index of the first entry
    #[arg(long, value_name = "INDEX", default_value_t = 0)]
    from: u64,
    #[command(flatten)]
    writer: Writer,
}

#[derive(Debug, Args)]
struct Writer {
    /// Print only what this public key has signed, without the signature
    #[arg(long, value_name = "KEY")]
    writer: Option<PublicKey>,
}

/// Appends the batches of one command.
struct Appending<'a> {
    opened: &'a Opened,
    id: String,
    key: Option<PrivateKey>,
    batch: Vec<Bytes>,
    bytes: usize,
    /// The number of entries so far, those in the batch included.
    count: u64,
}

impl Appending<'_> {
    /// The entry for the next content.
    fn entry(&self, content: Vec<u8>) -> Result<Bytes, Failure> {
        let id = || {
            if self.count == 0 { self.id.clone() } else { format!("{}/{}", self.id, self.count) }
        };
        match &self.key {
            Some(key) => Ok(writers::sign(key, self.opened.policy().origin(), &id(), &content)?),
            None => Ok(content.into()),
        }
    }

    fn push(&mut self, entry: Bytes) {
        (self.bytes, self.count) = (self.bytes + entry.len() + 4, self.count + 1);
        self.batch.push(entry);
    }

    async fn send(&mut self, output: &mut Output) -> Result<Entries, Failure> {
        let batch = std::mem::take(&mut self.batch);
        let before = self.count - batch.len() as u64;
        self.bytes = 0;
        let id = if before == 0 { self.id.clone() } else { format!("{}/{before}", self.id) };
        let appended = self.opened.ledger.append_once(&id, batch).await.map_err(|error| {
            let is_unknown = error.outcome() == Outcome::Unknown;
            let mut failure = Failure::from(error).of_read();
            let again = format!("\nThe append may be applied. To find out, repeat it with --id {id}: it is applied once.");
            let advice = match (before, is_unknown) {
                (0, true) => again,
                (0, false) => String::new(),
                _ => format!("\nThe first {before} lines are appended{}.", if is_unknown { ", and further ones may be" } else { "" }),
            };
            failure.message.iter_mut().for_each(|message| message.push_str(&advice));
            failure
        })?;
        for index in (appended.index..).take(appended.entries.len()) {
            print(output, index.to_string(), &json!({ "index": index }));
        }
        output.flush().map(|()| appended)
    }

    /// With an id, the batches must not depend on when the lines arrive.
    async fn send_lines(&mut self, has_id: bool, output: &mut Output) -> Result<(), Failure> {
        let mut input = BufReader::with_capacity(MAX_APPEND_BYTES, std::io::stdin());
        loop {
            let mut line = Vec::new();
            let is_over =
                (&mut input).take(MAX_ENTRY_BYTES as u64 + 3).read_until(b'\n', &mut line)? == 0;
            if line.pop_if(|it| *it == b'\n').is_some() {
                line.pop_if(|it| *it == b'\r');
            }
            let entry = self.entry(line)?;
            let is_long = entry.len() > MAX_ENTRY_BYTES;
            if !self.batch.is_empty()
                && (is_over || is_long || self.bytes + entry.len() + 4 > MAX_APPEND_BYTES)
            {
                self.send(output).await?;
            }
            if is_long {
                let number = self.count + 1;
                return Err(Failure::new(
                    ERROR,
                    format!(
                        "line {number} has more than {MAX_ENTRY_BYTES} bytes, which is the limit"
                    ),
                ));
            } else if is_over {
                return Ok(());
            }
            self.push(entry);
            if !has_id && input.buffer().is_empty() {
                self.send(output).await?;
            }
        }
    }
}

pub async fn append(
    Append { entries, lines, id, proof, sign }: Append,
    opened: &Opened,
    output: &mut Output,
) -> Result<(), Failure> {
    if proof.is_some() && entries.len() > 1 {
        return Err(Failure::arguments(
            "--proof saves the proof of one entry: for the others, use ledger get --proof",
        ));
    }
    let key = sign.map(|path| files::parse(&path, files::read_text(&path)?.trim())).transpose()?;
    let (has_id, random) = (id.is_some(), quorate_env::random);
    let id = id.unwrap_or_else(|| format!("{:016x}{:016x}", random(), random()));
    let mut appending = Appending { opened, id, key, batch: Vec::new(), bytes: 0, count: 0 };
    let mut contents = Vec::from_iter(entries.into_iter().map(OsString::into_vec));
    if lines {
        return appending.send_lines(has_id, output).await;
    } else if contents.is_empty() {
        let mut all = Vec::new();
        match std::io::stdin().take(MAX_ENTRY_BYTES as u64 + 1).read_to_end(&mut all)? {
            0 => {
                return Err(Failure::arguments(
                    "there is no entry: name one, or pass it on standard input",
                ));
            }
            1..=MAX_ENTRY_BYTES => contents.push(all),
            _ => {
                return Err(Failure::new(
                    ERROR,
                    format!(
                        "standard input has more than {MAX_ENTRY_BYTES} bytes, which is the limit of an entry: append its hash, or use --lines"
                    ),
                ));
            }
        }
    }
    for content in contents {
        appending.push(appending.entry(content)?);
    }
    let appended = appending.send(output).await?;
    proof
        .zip(appended.proof())
        .map_or(Ok(()), |(path, proof)| files::write(&path, proof.to_string()))
}

impl Writer {
    /// Adds entries. One that is alone stands as it is, and must be the writer's.
    fn print(
        &self,
        opened: &Opened,
        page: &Entries,
        is_alone: bool,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let policy = opened.policy();
        for (index, entry) in (page.index..).zip(&page.entries) {
            let (id, content) =
                match self.writer.as_ref().map(|key| writers::check(key, &policy, entry)) {
                    None => (None, entry.clone()),
                    Some(Ok((id, content))) => (Some(id), content),
                    Some(Err(error)) if is_alone => return Err(error.into()),
                    Some(Err(_)) => continue,
                };
            let line = if is_alone {
                content.to_vec()
            } else {
                format!("{index}\t{}", text(&content)).into()
            };
            let mut json = json!({"index": index, "entry": BASE64_STANDARD.encode(&content)});
            id.into_iter().for_each(|id| json["id"] = id.into());
            print(output, line, &json);
        }
        output.flush()
    }
}

pub async fn get(
    Get { mut index, count, proof, writer }: Get,
    opened: &Opened,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut end = index.saturating_add(count.unwrap_or(1));
    loop {
        let page =
            opened.ledger.read(index, u32::try_from(end - index).unwrap_or(u32::MAX)).await?;
        writer.print(opened, &page, count.is_none(), output)?;
        (index, end) = (index + page.entries.len() as u64, end.min(page.signed.checkpoint.size));
        if index >= end {
            return proof
                .zip(page.proof())
                .map_or(Ok(()), |(path, it)| files::write(&path, it.to_string()));
        }
    }
}

pub async fn follow(
    Follow { mut from, writer }: Follow,
    opened: &Opened,
    output: &mut Output,
) -> Result<(), Failure> {
    let follow = async {
        let mut saved = std::time::Instant::now();
        loop {
            let page = opened.ledger.follow(from).await?;
            writer.print(opened, &page, false, output)?;
            from += page.entries.len() as u64;
            if saved.elapsed().as_secs() > 0 {
                opened.save();
                saved = std::time::Instant::now();
            }
        }
    };
    tokio::select! {
        biased;
        () = crate::ctl::lock::interrupted() => Ok(()),
        failed = follow => failed,
    }
}
