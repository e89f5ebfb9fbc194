//! `counter`, `set`, `hash` and `flag`: values of eventual keyspaces, whose changes add up.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;

use bytes::Bytes;
use clap::{Args, Subcommand};
use quorate_client::data::Read;
use quorate_client::native::data_update_request::Change;
use quorate_client::native::{
    AddToField, DataUpdateRequest, DataUpdateResponse, Field, FieldNames, Fields, Item, Members,
};

use super::eventual::{self, Compare, Sort, Write};
use super::failure::{ERROR, Failure};
use super::global::Global;
use super::output::{Format, Output};

/// The key of a command that reads.
#[derive(Debug, Args)]
pub struct Source {
    /// The key
    #[arg(id = "value_key", value_name = "KEY")]
    key: OsString,
    #[command(flatten)]
    compare: Compare,
    #[command(flatten)]
    sort: Sort,
}

/// The key of a command that changes it.
#[derive(Debug, Args)]
pub struct Target {
    /// The key
    #[arg(id = "value_key", value_name = "KEY")]
    key: OsString,
    #[command(flatten)]
    write: Write,
    #[command(flatten)]
    compare: Compare,
    #[command(flatten)]
    sort: Sort,
}

/// The commands below `counter`.
#[derive(Debug, Subcommand)]
pub enum Counter {
    /// Adds to a counter, and prints the sum
    #[command(
        after_help = "All additions count, also those at members that cannot reach each other at the time.

Examples:
  quorate counter add visits --keyspace carts
  quorate counter add stock -3 --keyspace carts
  quorate counter add visits --write 1 --read 1   one replica is enough"
    )]
    Add {
        #[command(flatten)]
        target: Target,
        /// The number
        #[arg(default_value_t = 1, allow_negative_numbers = true)]
        number: i64,
    },
    /// Prints a counter; one that does not exist is 0
    #[command(after_help = "Example:
  quorate counter get visits --keyspace carts")]
    Get(Source),
}

/// The commands below `set`.
#[derive(Debug, Subcommand)]
pub enum Set {
    /// Adds members, and prints how many of them are new
    #[command(after_help = "Example:
  quorate set add cart/7 milk bread --keyspace carts")]
    Add {
        #[command(flatten)]
        target: Target,
        /// The members
        #[arg(value_name = "MEMBER", required = true)]
        members: Vec<OsString>,
    },
    /// Removes members, and prints how many of them were there
    #[command(after_help = "A member that somebody adds at the same time stays.

Example:
  quorate set remove cart/7 milk --keyspace carts")]
    Remove {
        #[command(flatten)]
        target: Target,
        /// The members
        #[arg(value_name = "MEMBER", required = true)]
        members: Vec<OsString>,
    },
    /// Prints the members, each in a line
    #[command(after_help = "Example:
  quorate set members cart/7 --keyspace carts -w json")]
    Members(Source),
}

/// The commands below `hash`.
#[derive(Debug, Subcommand)]
pub enum Hash {
    /// Writes fields, and prints how many of them are new
    #[command(after_help = "Example:
  quorate hash put user/7 name Ada city London --keyspace carts")]
    Put {
        #[command(flatten)]
        target: Target,
        /// Names, each with its value
        #[arg(value_name = "NAME VALUE", required = true)]
        words: Vec<OsString>,
    },
    /// Removes fields, and prints how many of them were there
    #[command(after_help = "Example:
  quorate hash remove user/7 city --keyspace carts")]
    Remove {
        #[command(flatten)]
        target: Target,
        /// The names
        #[arg(value_name = "NAME", required = true)]
        names: Vec<OsString>,
    },
    /// Adds to a counter in a field, and prints the sum
    #[command(after_help = "Example:
  quorate hash add user/7 visits 1 --keyspace carts")]
    Add {
        #[command(flatten)]
        target: Target,
        /// The name of the field
        name: OsString,
        /// The number
        #[arg(default_value_t = 1, allow_negative_numbers = true)]
        number: i64,
    },
    /// Prints the fields: a name, and then its value, each in a line
    #[command(after_help = "Example:
  quorate hash fields user/7 --keyspace carts")]
    Fields(Source),
}

/// The commands below `flag`.
#[derive(Debug, Subcommand)]
pub enum Flag {
    /// Enables a flag
    #[command(after_help = "Example:
  quorate flag enable sale --keyspace carts")]
    Enable(Target),
    /// Disables a flag
    #[command(after_help = "A flag that somebody enables at the same time stays enabled.

Example:
  quorate flag disable sale --keyspace carts")]
    Disable(Target),
    /// Prints true or false; a flag that does not exist is false
    #[command(after_help = "Example:
  quorate flag get sale --keyspace carts")]
    Get(Source),
}

fn bytes(word: OsString) -> Bytes {
    word.into_vec().into()
}

fn all(words: Vec<OsString>) -> Vec<Bytes> {
    words.into_iter().map(bytes).collect()
}

pub async fn counter(command: Counter, global: &Global) -> Result<(), Failure> {
    match command {
        Counter::Add { target, number } => change(target, Change::Add(number), global).await,
        Counter::Get(source) => {
            let wanted = |item: &Item| item.number().is_some();
            let (mut output, answer) = read(source, "a counter", wanted, global).await?;
            let number = answer.value.as_ref().and_then(Item::number).unwrap_or_default();
            let item = answer.value.unwrap_or_default();
            eventual::number(&mut output, "number", number, Some(&answer.served), &item)?;
            output.flush()
        }
    }
}

pub async fn set(command: Set, global: &Global) -> Result<(), Failure> {
    match command {
        Set::Add { target, members } => {
            let members = Members { members: all(members) };
            change(target, Change::AddMembers(members), global).await
        }
        Set::Remove { target, members } => {
            let members = Members { members: all(members) };
            change(target, Change::RemoveMembers(members), global).await
        }
        Set::Members(source) => {
            print(read(source, "a set", |item| item.members().is_some(), global).await?)
        }
    }
}

pub async fn hash(command: Hash, global: &Global) -> Result<(), Failure> {
    match command {
        Hash::Put { target, words } => {
            let words = all(words);
            if !words.len().is_multiple_of(2) {
                return Err(Failure::arguments("the last name has no value"));
            }
            let field = |pair: &[Bytes]| Field { name: pair[0].clone(), value: pair[1].clone() };
            let fields = Fields { fields: words.chunks(2).map(field).collect() };
            change(target, Change::PutFields(fields), global).await
        }
        Hash::Remove { target, names } => {
            let names = FieldNames { names: all(names) };
            change(target, Change::RemoveFields(names), global).await
        }
        Hash::Add { target, name, number } => {
            let addition = AddToField { name: bytes(name), add: number };
            change(target, Change::AddToField(addition), global).await
        }
        Hash::Fields(source) => {
            print(read(source, "a hash", |item| item.fields().is_some(), global).await?)
        }
    }
}

pub async fn flag(command: Flag, global: &Global) -> Result<(), Failure> {
    let (target, enables) = match command {
        Flag::Enable(target) => (target, true),
        Flag::Disable(target) => (target, false),
        Flag::Get(source) => {
            let (mut output, answer) =
                read(source, "a flag", |item| item.flag().is_some(), global).await?;
            let item = answer.value.unwrap_or_default();
            let is_enabled = item.flag().unwrap_or_default();
            eventual::number(&mut output, "flag", is_enabled, Some(&answer.served), &item)?;
            return output.flush();
        }
    };
    let mut output = global.output()?;
    let answer = update(target, Change::SetFlag(enables), global).await?;
    eventual::number(&mut output, "flag", enables, answer.served.as_ref(), &answer)?;
    output.flush()
}

/// Changes a key, and prints the number in the answer.
async fn change(target: Target, change: Change, global: &Global) -> Result<(), Failure> {
    let mut output = global.output()?;
    let answer = update(target, change, global).await?;
    eventual::number(&mut output, "number", answer.number, answer.served.as_ref(), &answer)?;
    output.flush()
}

async fn update(
    target: Target,
    change: Change,
    global: &Global,
) -> Result<DataUpdateResponse, Failure> {
    let request = DataUpdateRequest {
        write_replicas: target.write.write,
        read_replicas: target.compare.read,
        level: target.sort.level(),
        ..DataUpdateRequest::new(target.key.into_vec(), change)
    };
    Ok(super::session::data(&global.client()?).update_request(request).await?)
}

/// Reads a key, which must have the wanted type of value or be absent.
async fn read(
    source: Source,
    what: &str,
    is_wanted: impl FnOnce(&Item) -> bool,
    global: &Global,
) -> Result<(Output, Read<Option<Item>>), Failure> {
    let output = global.output()?;
    let data = super::session::data(&global.client()?).quorums(0, source.compare.read);
    let data = if source.sort.serial { data.serial() } else { data };
    let answer = data.get(source.key.clone().into_vec()).await?;
    if answer.value.as_ref().is_some_and(|item| !is_wanted(item)) {
        return Err(Failure::new(ERROR, format!("key {:?} does not have {what}", source.key)));
    }
    Ok((output, answer))
}

/// Prints only the value, unless the format has names for its parts.
fn print((mut output, answer): (Output, Read<Option<Item>>)) -> Result<(), Failure> {
    output.value_only = output.format == Format::Simple;
    eventual::items(&mut output, &answer.served, answer.value.as_slice(), "")?;
    output.flush()
}
