//! The judges for eventual and causal keyspaces, which compare the final contents of the replicas with the history.
//!
//! | judge | question |
//! |---|---|
//! | kept | does every replica have all acknowledged writes, and nothing that nobody wrote? |
//! | fresh | where writes and reads need a majority: does a read contain all increments that were acknowledged before it? |
//! | minority | did a replica that was cut off take writes, where one replica is enough? |

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use quorate_check::history::{Event, History, Operation, Outcome, Value};

use super::{LONE, Space};
use crate::redis_client::PATIENCE;
use crate::redis_client::Reply;
use crate::verdict::{self, Judged};

/// The greatest difference between the clocks of two members. Where one replica acknowledges a write, these clocks decide
/// which of two writes is the last one.
const CLOCKS: Duration = Duration::from_millis(500);
/// A fault has begun this time after its record begins, and lasts at least until this time before the record ends.
const MARGIN: Duration = Duration::from_millis(100);
/// A replica that is cut off for this time must take writes. In the first second, its updates wait for the first owners of their keys.
const LONG: Duration = Duration::from_secs(2);

/// Checks the reads of counters in a keyspace whose reads must find all acknowledged writes.
pub fn fresh(history: History, space: &Space) -> Judged {
    let prefix = format!("{}/counter", space.name);
    let is_counter =
        |event: &Event| event.key.as_name().is_some_and(|key| key.starts_with(&prefix));
    let events = history.events.into_iter().filter(is_counter).collect();
    verdict::judge("fresh", "counter-bounds", &History::new(events))
}

/// What a replica has: the replies to reads of its keys.
pub type Contents = BTreeMap<String, Reply>;

/// A write that was not refused.
struct Write {
    value: String,
    begun: Duration,
    /// The greatest error of the clocks that decide whether this write is the last one.
    clocks: Duration,
    /// When the write was acknowledged, and by which member.
    acknowledged: Option<(Duration, String)>,
}

/// The writes of all keys, with the name of the command.
pub struct Writes(BTreeMap<String, (String, Vec<Write>)>);

impl Writes {
    /// Collects the writes in a history. In the keyspaces `lone`, one replica acknowledges a write. Faults have made
    /// clocks wrong by at most `clock_error`.
    ///
    /// # Errors
    /// The history is wrong.
    pub fn of(history: &History, lone: &[&str], clock_error: Duration) -> Result<Writes, String> {
        let mut writes = Writes(BTreeMap::new());
        let operations = history.operations().map_err(|error| error.to_string())?;
        for operation in operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
            let invoke = &history.events[operation.start];
            if &*invoke.f == "read" {
                continue;
            }
            let name = |value: &Value| value.as_name().unwrap_or_default().to_owned();
            // A history with claims has the keyspace and the key in a list, and the value in a map.
            let parts = invoke.key.as_list().unwrap_or(std::slice::from_ref(&invoke.key));
            let key = parts.iter().map(name).collect::<Vec<_>>().join("/");
            let is_lone = lone.iter().any(|keyspace| key.starts_with(keyspace));
            let time = |place: usize| Duration::from_nanos(history.events[place].time.unwrap_or(0));
            let ended = |Operation { end, outcome, .. }: &Operation| {
                end.filter(|_| *outcome == Outcome::Ok)
            };
            let write = Write {
                value: name(invoke.value.get("value").unwrap_or(&invoke.value)),
                clocks: if is_lone { CLOCKS + clock_error } else { Duration::ZERO },
                begun: time(operation.start),
                acknowledged: ended(operation)
                    .map(|end| (time(end), name(&history.events[end].value))),
            };
            let key = writes.0.entry(key);
            key.or_insert_with(|| (invoke.f.to_string(), Vec::new())).1.push(write);
        }
        Ok(writes)
    }

    /// The keys of a keyspace, with the commands that read them.
    pub fn keys(&self, space: &Space) -> impl Iterator<Item = (&str, &'static str)> {
        let prefix = format!("{}/", space.name);
        let keys = self.0.iter().filter(move |(key, _)| key.starts_with(&prefix));
        keys.map(|(key, (f, _))| (&**key, if f == "add" { "SMEMBERS" } else { "GET" }))
    }

    /// Checks the final contents of all replicas, which have names.
    pub fn kept(&self, found: &[(String, Contents)]) -> Judged {
        let mut complaints = Vec::new();
        for (key, (f, writes)) in &self.0 {
            let replies = found.iter().filter_map(|(name, all)| Some((name, all.get(key)?)));
            let mut broken =
                replies.filter_map(|(name, reply)| Some((name, wrong(f, writes, reply)?)));
            complaints.extend(broken.next().map(|(name, why)| format!("{key} at {name}: {why}")));
        }
        let all = self.0.values().flat_map(|(_, writes)| writes);
        let (sure, all) =
            (all.clone().filter(|write| write.acknowledged.is_some()).count(), all.count());
        let fine = format!(
            "{sure} acknowledged writes of {} keys, {} unknown ones",
            self.0.len(),
            all - sure
        );
        Judged::of("kept", complaints, fine)
    }

    /// Checks that replicas which were cut off took writes. `None` if there was no such replica.
    pub fn minority(
        &self,
        isolations: &[(String, Range<Duration>)],
        space: &Space,
    ) -> Option<Judged> {
        let (mut complaints, mut times, mut sum) = (Vec::new(), 0, 0);
        for (name, time) in isolations {
            let (from, to) = (time.start + MARGIN, time.end.saturating_sub(MARGIN));
            if !space.replicas.iter().any(|replica| replica.name == *name) {
                continue;
            }
            let there = |write: &&Write| {
                let ended = write.acknowledged.as_ref();
                write.begun >= from && ended.is_some_and(|(at, by)| *at <= to && by == name)
            };
            let keys = self.0.iter().filter(|(key, _)| key.starts_with(LONE));
            let writes = keys.flat_map(|(_, (_, writes))| writes);
            let taken = writes.clone().filter(there).count();
            // An update that was on its way to another owner is not sent again. Its client waits, and writes nothing else.
            let ends = |write: &Write| match &write.acknowledged {
                Some((at, by)) => (by == name).then_some(*at),
                None => Some(write.begun + PATIENCE),
            };
            let free = writes.filter(|write| write.begun < from).filter_map(ends).max();
            if taken == 0 && to.saturating_sub(from.max(free.unwrap_or(from))) > LONG {
                complaints.push(format!(
                    "{name} was cut off from {from:.1?} to {to:.1?} and took no write"
                ));
            }
            (times, sum) = (times + 1, sum + taken);
        }
        let fine = format!("{sum} writes at a replica that was cut off, {times} times");
        (times > 0).then(|| Judged::of("minority", complaints, fine))
    }
}

/// Says what is wrong with the final content of a key, if anything is.
fn wrong(f: &str, writes: &[Write], reply: &Reply) -> Option<String> {
    let sure = || writes.iter().filter(|write| write.acknowledged.is_some());
    match (f, reply) {
        ("increment", Reply::Text(text)) => {
            let (least, most) = (sure().count(), writes.len());
            let number = text.as_deref().unwrap_or("0").parse();
            let is_right = number.is_ok_and(|number: usize| (least..=most).contains(&number));
            (!is_right).then(|| format!(
                "expected {least} to {most}, found {text:?}: {least} increments were acknowledged, {} are unknown",
                most - least
            ))
        }
        ("add", Reply::List(members)) => {
            let members: BTreeSet<&str> = members.iter().map(String::as_str).collect();
            let lost: Vec<_> = sure().filter(|write| !members.contains(&*write.value)).collect();
            let added: BTreeSet<&str> = writes.iter().map(|write| &*write.value).collect();
            match (lost.first(), members.difference(&added).next()) {
                (Some(Write { value, begun, .. }), _) => Some(format!(
                    "expected the member {value}, which was added at {begun:.1?}, and {} others, which are missing, too; found {} members",
                    lost.len() - 1,
                    members.len()
                )),
                (None, Some(member)) => {
                    Some(format!("found the member {member}, which nobody has added"))
                }
                (None, None) => None,
            }
        }
        ("write", Reply::Text(text)) => {
            // A deletion has no value.
            let found = text.as_deref().unwrap_or_default();
            let same = writes.iter().filter(|write| write.value == found);
            // An unknown write may take effect at any time.
            let until = |write: &Write| {
                write.acknowledged.as_ref().map_or(Duration::MAX, |(at, _)| *at + write.clocks)
            };
            let until = same.map(until).max();
            if until.is_none() && text.is_some() {
                return Some(format!("found {text:?}, which nobody has written"));
            }
            let newer = sure().find(|write| write.begun > until.unwrap_or_default())?;
            let value = if newer.value.is_empty() { "a deletion" } else { &newer.value };
            Some(format!(
                "expected {value} of {:.1?} or a newer write, found {text:?}",
                newer.begun
            ))
        }
        _ => Some(format!("found {reply:?}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::{Journal, map, text};
    use crate::verdict::Finding;

    /// Two acknowledged writes of a key, one without an answer, and one that was refused.
    fn writes(f: &'static str, key: &str) -> Writes {
        let journal = Journal::new(None, 0).unwrap();
        for (process, value) in ["a", "b", "unknown", "refused"].into_iter().enumerate() {
            let begun = journal.invoke(process as i64, f, text(key), text(value));
            match value {
                "unknown" => journal.unknown(begun),
                "refused" => journal.refused(begun, "LOADING"),
                _ => journal.answered(begun, text("n1")),
            }
        }
        Writes::of(&journal.history().unwrap(), &[LONE], Duration::ZERO).unwrap()
    }

    /// What the judge says about a reply of one replica.
    fn said(f: &'static str, reply: &Reply) -> String {
        let found = Contents::from([("majority/k".to_owned(), reply.clone())]);
        match writes(f, "majority/k").kept(&[("n2".to_owned(), found)]).finding {
            Finding::Fine(_) => String::new(),
            Finding::Broken(said) => said.join("; "),
            Finding::Unknown(why) => panic!("{why}"),
        }
    }

    fn string(text: &str) -> Reply {
        Reply::Text(Some(text.to_owned()))
    }

    #[test]
    fn counters_count_each_acknowledged_increment_once() {
        assert_eq!(said("increment", &string("2")) + &said("increment", &string("3")), "");
        let lost = said("increment", &string("1"));
        assert!(lost.starts_with("majority/k at n2: expected 2 to 3, found Some(\"1\")"), "{lost}");
        assert!(said("increment", &string("4")).contains("found Some(\"4\")"));
        assert!(said("increment", &Reply::Text(None)).contains("found None"));
    }

    #[test]
    fn sets_have_each_acknowledged_member_and_no_others() {
        let set = |members: &[&str]| {
            Reply::List(members.iter().map(|member| (*member).to_owned()).collect())
        };
        assert_eq!(said("add", &set(&["b", "a"])) + &said("add", &set(&["a", "b", "unknown"])), "");
        assert!(said("add", &set(&["a", "unknown"])).contains("expected the member b"));
        assert!(said("add", &set(&["a", "b", "refused"])).contains("the member refused"));
    }

    #[test]
    fn strings_have_the_last_acknowledged_value_or_an_unknown_one() {
        assert_eq!(said("write", &string("b")) + &said("write", &string("unknown")), "");
        assert!(said("write", &string("a")).contains("expected b"));
        assert!(said("write", &string("refused")).contains("nobody has written"));
        assert!(said("write", &Reply::Text(None)).contains("found None"));

        let write = |value: &str, second| Write {
            value: value.to_owned(),
            begun: Duration::from_secs(second),
            clocks: Duration::ZERO,
            acknowledged: Some((Duration::from_secs(second), "n1".to_owned())),
        };
        let deleted = [write("a", 1), write("", 2)];
        assert_eq!(wrong("write", &deleted, &Reply::Text(None)), None);
        let back = wrong("write", &deleted, &string("a"));
        assert!(back.is_some_and(|why| why.starts_with("expected a deletion of 2")));
    }

    #[test]
    fn a_write_of_a_history_with_claims_must_be_kept() {
        let journal = Journal::new(None, 0).unwrap();
        let key = Value::List(vec![text("feed"), text("k")]);
        let begun = journal.invoke(0, "write", key, map([("value", text("a"))]));
        journal.answered(begun, map([("level", text("causal"))]));
        let writes = Writes::of(&journal.history().unwrap(), &["feed"], Duration::ZERO).unwrap();
        for (reply, is_kept) in [(string("a"), true), (Reply::Text(None), false)] {
            let found = [("n2".to_owned(), Contents::from([("feed/k".to_owned(), reply)]))];
            assert_eq!(matches!(writes.kept(&found).finding, Finding::Fine(_)), is_kept);
        }
    }

    #[test]
    fn a_read_must_contain_what_was_acknowledged_before_it() {
        for (number, is_fresh) in [(0, false), (1, true), (2, false)] {
            let journal = Journal::new(None, 0).unwrap();
            let key = || text("majority/counter0.0");
            let begun = journal.invoke(0, "increment", key(), Value::Nil);
            journal.answered(begun, text("n1"));
            let begun = journal.invoke(1, "read", key(), Value::Nil);
            journal.answered(begun, Value::Int(number));
            let space = Space { name: "majority", replicas: vec![] };
            let judged = fresh(journal.history().unwrap(), &space);
            assert_eq!(matches!(judged.finding, Finding::Fine(_)), is_fresh, "{judged:?}");
        }
    }

    #[test]
    fn a_replica_that_is_cut_off_must_take_writes() {
        let seconds = Duration::from_secs;
        let mut writes = writes("write", "one/k");
        let (_, writes_of_key) = writes.0.get_mut("one/k").unwrap();
        writes_of_key.iter_mut().for_each(|write| write.begun += seconds(1));
        writes_of_key.iter_mut().for_each(|write| {
            write.acknowledged.iter_mut().for_each(|(at, _)| *at += seconds(2));
        });
        let space = Space {
            name: "one",
            replicas: ["n1", "n2"].map(|it| crate::Member::new(it, "")).into(),
        };
        let judge = |victim: usize| {
            let isolation = (space.replicas[victim].name.clone(), Duration::ZERO..seconds(9));
            writes.minority(&[isolation], &space).expect("a verdict").finding
        };
        assert!(matches!(judge(0), Finding::Fine(what) if what.starts_with("2 writes")));
        assert!(matches!(judge(1), Finding::Broken(said) if said[0].contains("n2 was cut off")));
    }
}
