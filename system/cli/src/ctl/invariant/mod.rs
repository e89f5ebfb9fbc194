//! `invariant check`: compares sums and other functions of keys, in one consistent state of a running cluster.

mod number;
mod parse;

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use quorate_client::native::{CutScanRequest, Item, Keys};
use quorate_client::{Client, Error};
use quorate_host::backup::whole_name;
use quorate_store::DEFAULT_KEYSPACE;

use super::cut::{self, Cut, Losses};
use super::failure::{BAD_CONNECTION, ERROR, Failure, INVALID_INPUT};
use super::global::Global;
use super::json::{self, Object};
use super::keeper::keeper;
use super::output::{Format, Output};
use super::quote::quote;
use number::{FORM, Number};
use parse::{Function, Invariant, Operand, Selection, Side, Term};

/// The commands below `invariant`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Evaluates invariants in one consistent state of all keyspaces, while clients go on
    Check(Arguments),
}

/// Arguments of `invariant check`.
#[derive(Debug, Args)]
#[command(
    after_help = "An invariant compares two sides with == != <= >= < or >. A side adds and subtracts numbers and the terms sum(KEYS),
count(KEYS), min(KEYS) and max(KEYS). KEYS is one key, or a prefix and *. \"in NAME\" after it names another keyspace than
--keyspace. Write a key with spaces, ) or * in double quotes. Values are decimal numbers or counters.

Exit codes: 0 all invariants hold, 1 one does not, 2 the keys could not be read, 3 a term has no value, 128 bad syntax.

Examples:
  quorate invariant check 'sum(accounts/*) == 1000'
  quorate invariant check 'sum(accounts/*) == 1000' 'min(accounts/*) >= 0' --keyspace bank
  quorate invariant check 'count(orders/* in shop) >= sum(shipped in statistics)' -w json"
)]
pub struct Arguments {
    /// The invariants; all are evaluated in the same state
    #[arg(value_name = "INVARIANT")]
    invariants: Vec<String>,
}

/// What the terms need to know of a selection of keys.
#[derive(Default)]
struct Totals {
    count: u64,
    sum: Number,
    min: Option<Number>,
    max: Option<Number>,
    /// Why the selection has no sum, minimum or maximum, although it has a count.
    problem: Option<String>,
}

impl Totals {
    fn add(&mut self, item: &Item) {
        self.count += 1;
        if self.problem.is_some() {
            return;
        }
        let Some(number) = Number::parse(&item.value) else {
            let value = match item.collection {
                Some(_) => "a set, a hash, a flag or concurrent values".to_owned(),
                None => format!("the value {}", quote(&item.value[..item.value.len().min(60)])),
            };
            self.problem = Some(format!("key {} has {value}, and needs {FORM}", quote(&item.key)));
            return;
        };
        self.min = Some(self.min.map_or(number, |min| min.min(number)));
        self.max = self.max.max(Some(number));
        match self.sum.plus(number, false) {
            Some(sum) => self.sum = sum,
            None => self.problem = Some(TOO_LARGE.to_owned()),
        }
    }

    fn value(&self, term: &Term) -> Result<Number, Failure> {
        let no_key = "no key matches";
        let value = match (term.function, &self.problem) {
            (Function::Count, _) => Ok(Number::of_count(self.count)),
            (_, Some(problem)) => Err(problem.as_str()),
            (Function::Sum, None) => Ok(self.sum),
            (Function::Min, None) => self.min.ok_or(no_key),
            (Function::Max, None) => self.max.ok_or(no_key),
        };
        value.map_err(|why| {
            Failure::new(INVALID_INPUT, format!("{} has no value: {why}", term.text))
        })
    }
}

const TOO_LARGE: &str = "the sum has more than 29 digits";

type Found<'a> = BTreeMap<&'a Selection, Totals>;

pub async fn run(Command::Check(arguments): Command, global: &Global) -> Result<(), Failure> {
    let (keyspace, mut output) = (global.keyspace()?.unwrap_or(DEFAULT_KEYSPACE), global.output()?);
    let invariants = arguments.invariants.iter().map(|text| Invariant::parse(text, keyspace));
    let invariants = invariants.collect::<Result<Vec<_>, _>>().map_err(Failure::arguments)?;
    let mut terms: Vec<&Term> = Vec::new();
    for term in invariants.iter().flat_map(Invariant::terms) {
        if !terms.contains(&term) {
            terms.push(term);
        }
    }
    if terms.is_empty() {
        let example = "such as 'sum(accounts/*) == 1000'";
        return Err(Failure::arguments(format!(
            "invariant check needs an invariant about keys, {example}"
        )));
    }
    let (client, mut losses) = (global.client_of_cluster()?, Losses::default());
    let (cut, found) = loop {
        match read(&client, &terms).await {
            Ok(read) => break read,
            Err(error) if cut::is_lost(&error) && losses.allow_another().await => {}
            Err(error) => return Err(Failure::call(BAD_CONNECTION, &error)),
        }
    };
    let holds = print(&mut output, cut, &invariants, &terms, &found)?;
    output.flush()?;
    if holds { Ok(()) } else { Err(Failure::silent(ERROR)) }
}

/// Reads the keys of all terms at a new cut. Also returns the number of the cut.
async fn read<'a>(client: &Client, terms: &[&'a Term]) -> Result<(u64, Found<'a>), Error> {
    let cut = Cut::begin(client).await?;
    let mut found: Found = terms.iter().map(|term| (&term.keys, Totals::default())).collect();
    for (Selection { keyspace: name, key, is_prefix }, totals) in &mut found {
        let keys = Some(if *is_prefix { Keys::prefix(key) } else { Keys::one(key) });
        let parts: Vec<_> =
            cut.list.keyspaces.iter().filter(|info| whole_name(info) == name).collect();
        if parts.is_empty() {
            let why = format!("there is no keyspace {name:?}, or the user has no permission in it");
            return Err(cut::broken(&tonic::Status::not_found(why)));
        }
        for part in parts {
            let request = CutScanRequest { cut: cut.number, keyspace: part.id, keys: keys.clone() };
            let mut stream = keeper(client, &cut.list, part).await?.cut_scan(request).await?;
            while let Some(response) = stream.message().await.map_err(|it| cut::broken(&it))? {
                response.items.iter().for_each(|item| totals.add(item));
            }
        }
    }
    Ok((cut.number, found))
}

fn evaluate(side: &Side, found: &Found) -> Result<Number, Failure> {
    side.iter().try_fold(Number::default(), |sum, (subtracts, operand)| {
        let value = match operand {
            Operand::Number(number) => *number,
            Operand::Term(term) => found[&term.keys].value(term)?,
        };
        sum.plus(value, *subtracts).ok_or_else(|| Failure::new(INVALID_INPUT, TOO_LARGE))
    })
}

/// Prints the terms and the invariants. Returns true if all invariants hold.
fn print(
    output: &mut Output,
    cut: u64,
    invariants: &[Invariant],
    terms: &[&Term],
    found: &Found,
) -> Result<bool, Failure> {
    let (mut rows, mut term_objects) = (Vec::new(), Vec::new());
    for term in terms {
        let (totals, keyspace) = (&found[&term.keys], &term.keys.keyspace);
        let value = totals.value(term)?;
        rows.push(vec![
            term.text.clone(),
            keyspace.clone(),
            totals.count.to_string(),
            value.to_string(),
        ]);
        let object = Object::new().string("term", &term.text).string("keyspace", keyspace);
        term_objects.push(object.value("keys", totals.count).value("value", value).end());
    }
    let (mut all_hold, mut lines, mut objects) = (true, Vec::new(), Vec::new());
    for Invariant { text, sides: [left, right], comparison: (sign, orders) } in invariants {
        let (left, right) = (evaluate(left, found)?, evaluate(right, found)?);
        let holds = orders.contains(&left.cmp(&right));
        all_hold &= holds;
        lines.push(match holds {
            true => format!("holds: {text}"),
            false => format!("does not hold: {text} ({left} {sign} {right} is false)"),
        });
        let object = Object::new().string("invariant", text).value("holds", holds);
        objects.push(object.value("left", left).value("right", right).end());
    }
    match output.format {
        Format::Simple | Format::Table => {
            output.table(&["term", "keyspace", "keys", "value"], &rows);
            lines.iter().for_each(|line| output.line(line));
        }
        Format::Json => {
            let object = Object::new().value("cut", cut).value("holds", all_hold);
            let object = object.raw("invariants", &json::list(objects));
            output.line(object.raw("terms", &json::list(term_objects)).end());
        }
        Format::Fields | Format::Protobuf => return Err(output.unsupported()),
    }
    Ok(all_hold)
}
