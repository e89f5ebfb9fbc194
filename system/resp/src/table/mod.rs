//! Every command, described once.
//!
//! A row has the command's name, the number of its arguments, its flags, categories of rights, hints
//! for clients, keys, the version of Redis that introduced it, a summary, and the function that reads
//! its arguments. [`Command::parse`](crate::Command::parse) finds the row of a request, and the
//! answers to `COMMAND` are written from the rows ([`Query::answer`]).

mod arguments;
mod cluster;
pub(crate) mod command;
mod connection;
mod hashes;
mod keys;
mod query;
mod server;
mod sets;
mod strings;

use std::fmt;

use bytes::Bytes;

use crate::table::arguments::{Arguments, Parsed};
use crate::{Absent, Command, CommandError, Reply};

pub use query::{ListFilter, Query};

/// The description of a command or a subcommand.
#[derive(Clone, Copy)]
pub struct Spec {
    name: &'static str,
    arity: i64,
    flags: &'static str,
    categories: &'static str,
    tips: &'static str,
    keys: &'static [Keys],
    since: &'static str,
    summary: &'static str,
    group: &'static str,
    subcommands: &'static [Spec],
    parse: fn(Arguments) -> Parsed,
}

impl Spec {
    /// The name in lower case. A subcommand has its command before it, as in `client|id`.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// The number of arguments with the name, or, if negative, the smallest number.
    pub fn arity(&self) -> i64 {
        self.arity
    }

    /// The kind of command, such as `string` or `connection`.
    pub fn group(&self) -> &'static str {
        self.group
    }

    /// A sentence that says what the command does.
    pub fn summary(&self) -> &'static str {
        self.summary
    }

    /// The subcommands, if the command is only a name for them.
    pub fn subcommands(&self) -> &'static [Spec] {
        self.subcommands
    }

    /// True if the command may change keys.
    pub fn writes(&self) -> bool {
        self.flags.starts_with("write")
    }

    /// True if the command reads keys and changes none.
    pub fn reads(&self) -> bool {
        self.flags.starts_with("readonly")
    }

    /// True if a client may send the command before it has authenticated.
    pub fn needs_no_authentication(&self) -> bool {
        self.has_flag("no_auth")
    }

    /// True if the command belongs to a category of rights, such as `dangerous`.
    pub fn has_category(&self, category: &str) -> bool {
        self.categories.split(' ').any(|found| found == category)
    }

    fn has_flag(&self, flag: &str) -> bool {
        self.flags.split(' ').any(|found| found == flag)
    }

    /// The positions of the keys in a request for this command.
    pub fn keys<'a>(&self, arguments: &'a [Bytes]) -> impl Iterator<Item = usize> + use<'a> {
        self.keys.iter().flat_map(move |keys| keys.positions(arguments))
    }

    /// Answers `HELP`: the subcommands with their summaries.
    pub fn help(&self, reply: &mut Reply) {
        let name = self.name.to_ascii_uppercase();
        reply.array(1 + 2 * self.subcommands.len());
        reply.simple(&format!("{name} <subcommand> [<arg> ...]. Subcommands are:"));
        for spec in self.subcommands {
            let (_, name) = spec.name.split_once('|').unwrap_or(("", spec.name));
            reply.simple(&name.to_ascii_uppercase());
            reply.simple(&format!("    {}", spec.summary));
        }
    }

    fn check_count(&self, count: usize) -> Result<(), CommandError> {
        if self.takes(count) { Ok(()) } else { Err(CommandError::arity_at_once(self.name)) }
    }

    fn takes(&self, count: usize) -> bool {
        let least = usize::try_from(self.arity.unsigned_abs()).unwrap_or(usize::MAX);
        if self.arity < 0 { count >= least } else { count == least }
    }
}

impl PartialEq for Spec {
    fn eq(&self, other: &Spec) -> bool {
        self.name == other.name
    }
}

impl Eq for Spec {}

impl fmt::Debug for Spec {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name)
    }
}

/// Where keys are among the arguments, and what happens to them.
#[derive(Clone, Copy, Debug)]
struct Keys {
    flags: &'static str,
    first: usize,
    reach: Reach,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Reach {
    /// One key.
    One,
    /// Each argument from the first on.
    All,
    /// Every second argument from the first on.
    Pairs,
    /// The first argument is the number of keys that follow.
    Counted,
}

const fn one(first: usize, flags: &'static str) -> Keys {
    Keys { flags, first, reach: Reach::One }
}

const fn all(first: usize, flags: &'static str) -> Keys {
    Keys { flags, first, reach: Reach::All }
}

const fn pairs(first: usize, flags: &'static str) -> Keys {
    Keys { flags, first, reach: Reach::Pairs }
}

const fn counted(first: usize, flags: &'static str) -> Keys {
    Keys { flags, first, reach: Reach::Counted }
}

impl Keys {
    fn positions(&self, arguments: &[Bytes]) -> impl Iterator<Item = usize> + use<> {
        let count = arguments.len();
        let (first, end, step) = match self.reach {
            Reach::One => (self.first, count.min(self.first + 1), 1),
            Reach::All => (self.first, count, 1),
            Reach::Pairs => (self.first, count, 2),
            Reach::Counted => {
                let keys = arguments.get(self.first).and_then(|keys| crate::number::parse(keys));
                let keys = keys.and_then(|keys| usize::try_from(keys).ok()).unwrap_or(0);
                let end = keys.saturating_add(self.first + 1);
                // A count that is too large names no keys.
                (self.first + 1, if end > count { 0 } else { end }, 1)
            }
        };
        (first..end).step_by(step)
    }
}

/// Builds a slice of [`Spec`]s from the name of their group and one row each.
macro_rules! rows {
    ($group:literal $(
        $name:literal $arity:literal $flags:literal $categories:literal $tips:literal
        [$($keys:expr),*] $since:literal $summary:literal => $parse:expr $(, $subcommands:ident)?;
    )*) => {
        &[$(Spec {
            name: $name,
            arity: $arity,
            flags: $flags,
            categories: $categories,
            tips: $tips,
            keys: &[$($keys),*],
            since: $since,
            summary: $summary,
            group: $group,
            subcommands: rows!(@subcommands $($subcommands)?),
            parse: $parse,
        }),*]
    };
    (@subcommands) => { &[] };
    (@subcommands $subcommands:ident) => { $subcommands };
}
use rows;

/// The longest time from now on, in milliseconds. Adding the present time does not overflow.
const LONGEST_TIME: i64 = i64::MAX - (1 << 43);

/// All commands by group.
const GROUPS: [&[Spec]; 9] = [
    strings::COMMANDS,
    sets::COMMANDS,
    hashes::COMMANDS,
    keys::COMMANDS,
    cluster::TRANSACTIONS,
    connection::COMMANDS,
    connection::WAIT,
    server::COMMANDS,
    cluster::COMMANDS,
];

/// All commands, without their subcommands.
pub fn commands() -> impl Iterator<Item = &'static Spec> {
    GROUPS.into_iter().flatten()
}

/// The names' hash table, which is built when the program is compiled.
static INDEX: [Option<&'static Spec>; BUCKETS] = {
    let mut index = [None; BUCKETS];
    let mut group = 0;
    while group < GROUPS.len() {
        let mut row = 0;
        while row < GROUPS[group].len() {
            let spec = &GROUPS[group][row];
            assert!(spec.name.len() <= LONGEST_NAME);
            let mut bucket = hash(spec.name.as_bytes());
            while index[bucket].is_some() {
                bucket = (bucket + 1) % BUCKETS;
            }
            index[bucket] = Some(spec);
            row += 1;
        }
        group += 1;
    }
    index
};

const BUCKETS: usize = 512;
const LONGEST_NAME: usize = 12;

/// A hash that is the same for upper and lower case.
const fn hash(name: &[u8]) -> usize {
    let mut hash: u32 = 0;
    let mut index = 0;
    while index < name.len() {
        hash = (hash ^ (name[index] | 0x20) as u32).wrapping_mul(0x9e37_79b1);
        index += 1;
    }
    (hash >> 23) as usize
}

/// Finds a command by its name, in upper or lower case.
fn find_command(name: &[u8]) -> Option<&'static Spec> {
    if name.len() > LONGEST_NAME {
        return None;
    }
    let mut bucket = hash(name);
    while let Some(spec) = INDEX[bucket] {
        if spec.name.as_bytes().eq_ignore_ascii_case(name) {
            return Some(spec);
        }
        bucket = (bucket + 1) % BUCKETS;
    }
    None
}

/// Finds the description of a request's command or subcommand.
pub fn find(arguments: &[Bytes]) -> Option<&'static Spec> {
    let command = find_command(arguments.first()?)?;
    match arguments.get(1) {
        Some(name) if !command.subcommands.is_empty() => find_subcommand(command, name),
        _ => Some(command),
    }
}

fn find_subcommand(command: &'static Spec, name: &[u8]) -> Option<&'static Spec> {
    command.subcommands.iter().find(|spec| {
        let found = spec.name.as_bytes().get(command.name.len() + 1..);
        found.is_some_and(|found| found.eq_ignore_ascii_case(name))
    })
}

/// Reads a request.
pub(crate) fn parse(arguments: &[Bytes]) -> Parsed {
    match find(arguments) {
        Some(spec) => {
            spec.check_count(arguments.len())?;
            (spec.parse)(Arguments { spec, all: arguments })
        }
        None => parse_unknown(arguments),
    }
}

#[cold]
fn parse_unknown(arguments: &[Bytes]) -> Parsed {
    let name = arguments.first().map_or(&[][..], |name| name);
    if [&b"post"[..], b"host:"].iter().any(|word| word.eq_ignore_ascii_case(name)) {
        return Ok(Command::FromBrowser);
    }
    let command = find_command(name);
    let subcommand = arguments.get(1).filter(|_| command.is_some());
    if let Some(absent) = Absent::find(name, subcommand.map(|name| &name[..])) {
        return Ok(Command::Absent(absent));
    }
    Err(match (command, subcommand) {
        (Some(command), Some(name)) => CommandError::unknown_subcommand(command.name, name),
        _ => CommandError::unknown(arguments),
    })
}

/// Reads `HELP`, the one subcommand that every such command has.
fn help(a: Arguments) -> Parsed {
    let command = find_command(&a.all[0]).unwrap_or(a.spec);
    Ok(Command::Help(command))
}
