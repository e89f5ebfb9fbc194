//! Each answer is held to its own claim: a history passes at one level and fails at the next stronger one.

use quorate_base::Dice;
use quorate_check::claimed::{self, Row};
use quorate_check::history::{History, Operation, Outcome};
use quorate_check::limits::Options;
use quorate_check::read::read;
use quorate_check::verdict::{Refusal, Verdict};

/// A history with one operation after the other, each 10 ms after the last. An operation is
/// `SESSION write|read KEYSPACE/KEY VALUE CLAIM`. The claim is `unknown`, `failed`, or a level with its numbers:
/// `quorum 2 3`, `local 50`. Each operation has a process of its own.
fn history(story: &str) -> String {
    let mut text = String::new();
    for (process, operation) in story.split(';').enumerate() {
        let words: Vec<&str> = operation.split_whitespace().collect();
        let [session, f, key, value, level, numbers @ ..] = &words[..] else {
            panic!("{operation}")
        };
        let (keyspace, key) = key.split_once('/').expect("a keyspace");
        let event = |kind: &str, value: String| {
            let time = process * 10_000_000;
            format!(
                "{{:process {process} :type :{kind} :f :{f} :key [:{keyspace} :{key}] :time {time} :value {{{value}}}}}\n"
            )
        };
        let numbers = match numbers {
            [replicas, all] => format!(":replicas {replicas} :all_replicas {all}"),
            [bound] => format!(":staleness_ms {bound}"),
            _ => String::new(),
        };
        let argument = if *f == "write" { value } else { "nil" };
        text += &event("invoke", format!(":session :{session} :value {argument}"));
        text += &match *level {
            "unknown" => event("info", String::new()),
            "failed" => event("fail", String::new()),
            _ => event("ok", format!(":value {value} :level :{level} {numbers}")),
        };
    }
    text
}

fn rows(text: &str) -> Result<Vec<Row>, String> {
    let rows = read(text, None).and_then(|history| claimed::rows(&history, &Options::default()));
    rows.map_err(|error| error.to_string())
}

fn verdict(story: &str) -> Verdict {
    claimed::report(&rows(&history(story)).unwrap()).verdict
}

#[track_caller]
fn refusal(story: &str) -> Refusal {
    match verdict(story) {
        Verdict::No(refusal) => refusal,
        other => panic!("{other:?}: {story}"),
    }
}

/// The story passes with `weaker` in the place of each `?`, and breaks `property` with `stronger`.
#[track_caller]
fn separates(story: &str, weaker: &str, stronger: &str, property: &str) -> Refusal {
    assert_eq!(verdict(&story.replace('?', weaker)), Verdict::Yes, "{weaker}");
    let refusal = refusal(&story.replace('?', stronger));
    assert_eq!(refusal.property, property, "{refusal:?}");
    refusal
}

#[test]
fn every_read_returns_a_value_that_was_written() {
    let property = "reading only what was written";
    separates("a write s/x 1 local; b read s/x ? local", "1", "2", property);
    separates("a write s/x 1 ?; b read s/x 1 local", "unknown", "failed", property);
    separates("a write ?/x 1 local; b read s/x 1 local", "s", "t", property);
    assert_eq!(refusal("b read s/x 1 local; a write s/x 1 local").property, property);
    assert_eq!(
        verdict("a write s/x 1 failed; a write s/x 1 local; b read s/x 1 local"),
        Verdict::Yes
    );
}

#[test]
fn a_local_read_may_be_old_and_a_bounded_one_only_within_its_bound() {
    let story = "a write s/x 1 linearizable; a write s/x 2 linearizable; a write s/y 3 linearizable; b read s/x 1 ?";
    let refusal = separates(story, "local", "local 19", "bounded staleness");
    assert!(
        refusal
            .summary
            .ends_with("bound of 19 ms, but 2 was acknowledged 20.000 ms before the read")
    );
    assert_eq!(refusal.events, [0, 2, 6]);
    separates(story, "local 20", "sequential 19", "bounded staleness");
    separates(story, "local 20", "linearizable", "linearizability");
    separates("a write s/x 1 ?; b read s/x nil local 0", "unknown", "local", "bounded staleness");
}

#[test]
fn a_quorum_read_misses_no_write_whose_replicas_overlap_its_own() {
    let property = "the overlap of quorums";
    let story = "a write e/x 1 quorum 2 3; a write e/x 2 quorum 2 3; b read e/x 1 ?";
    separates(story, "local", "quorum 2 3", property);
    separates(story, "quorum 1 3", "quorum 2 3", property);
    separates("a write e/x 1 quorum ? 3; b read e/x nil quorum 2 3", "1", "2", property);
    // Two quorums may disagree on a write of unknown outcome.
    let story = "a write e/x 1 unknown; b read e/x 1 ?; b read e/x nil ?";
    separates(story, "quorum 2 3", "causal", "causal consistency");
}

#[test]
fn a_causal_read_sees_the_causes_in_all_causal_keyspaces() {
    let story = "a write feed/q 1 causal; a write likes/q 2 causal; b read likes/q 2 causal; b read feed/q nil ?";
    assert_eq!(separates(story, "local", "causal", "causal consistency").events, [0, 2, 4, 6]);
    // A write in a strong keyspace does not carry what its session has seen.
    let story =
        "a write feed/q 1 causal; a write s/q 2 ?; b read s/q 2 ?; b read feed/q nil causal";
    separates(story, "linearizable", "causal", "causal consistency");
}

#[test]
fn causal_readers_agree_on_the_order_of_writes_in_each_keyspace() {
    let story = "a write c/x 1 causal; b write c/x 2 causal; a read c/x 2 causal; b read c/x 1 ?";
    separates(story, "local", "causal", "causal convergence");
}

#[test]
fn sequential_readers_agree_on_one_order_and_causal_ones_need_not() {
    let story = "a write s/x 1 ?; b write s/y 2 ?; a read s/y nil ?; b read s/x nil ?";
    separates(story, "causal", "sequential", "sequential consistency");
}

#[test]
fn a_sequential_read_may_be_old_but_keeps_the_order_of_linearizable_writes() {
    separates(
        "a write s/x 1 linearizable; b read s/x nil ?",
        "sequential",
        "linearizable",
        "linearizability",
    );
    let story =
        "a write s/x 1 ?; b write s/y 2 ?; c read s/y 2 sequential; c read s/x nil sequential";
    let refusal = separates(story, "sequential", "linearizable", "sequential consistency");
    assert!(
        refusal.evidence.iter().any(|line| line.starts_with("T0 completed before T1")),
        "{refusal:?}"
    );
}

#[test]
fn a_write_of_unknown_outcome_follows_its_session_and_the_session_goes_on() {
    let start = "a write c/x 1 causal; a write c/y 2 unknown";
    assert_eq!(
        verdict(&format!("{start}; a read c/y nil causal; a read c/y 2 causal")),
        Verdict::Yes
    );
    separates(&format!("{start}; ? read c/x nil causal"), "b", "a", "causal consistency");
    separates(
        &format!("{start}; b read c/y ? causal; b read c/x nil causal"),
        "nil",
        "2",
        "causal consistency",
    );
}

#[test]
fn only_the_rows_with_a_false_claim_are_refused() {
    let story = "a write s/x 1 linearizable; a read s/x 1 sequential; a read s/x nil local 0; \
        a write c/x 1 causal; a read c/x nil causal; b read d/x nil causal";
    let rows = rows(&history(story)).unwrap();
    let cells = rows.iter().map(|row| {
        let verdict = format!("{:?}", row.verdict);
        let verdict = verdict.split('(').next().unwrap();
        format!("{} {} {} {} {verdict}", row.keyspace, row.level.name(), row.reads, row.writes)
    });
    let expected = [
        "c causal 1 1 No",
        "d causal 1 0 Unknown",
        "s linearizable 0 1 Unknown",
        "s sequential 1 0 Yes",
        "s bounded 1 0 No",
    ];
    assert_eq!(cells.collect::<Vec<_>>(), expected);
    assert!(
        refusal(story)
            .evidence
            .iter()
            .any(|line| line.starts_with("bounded staleness is also broken"))
    );
    assert_eq!(verdict("a write s/x 1 causal"), Verdict::Yes.if_checked(false));
}

#[test]
fn bad_input_is_refused_with_its_line() {
    let good = history("a write s/x 1 quorum 2 3; a read s/x 1 local 5");
    for (from, to, expected) in [
        (
            ":local",
            ":strong",
            "4:1: the level is linearizable, sequential, causal, quorum or local, not :strong",
        ),
        (":staleness_ms", ":stale", "4:1: the value is a map with some of the fields"),
        ("_ms 5", "_ms -5", "4:1: staleness_ms is a whole number from 0, not -5"),
        (
            ":replicas 2",
            ":replicas 4",
            "2:1: replicas is 4, and must be from 1 to all_replicas, which is 3",
        ),
        (":replicas 2", "", "2:1: replicas is 0"),
        ("[:s :x]", ":x", "1:1: the key is a pair"),
        (":f :read", ":f :cas", "3:1: this checker supports read and write, not cas"),
        (":a :value 1", ":a", "1:1: write is invoked with a map that has the value"),
        (":time 0", "", "2:1: the event needs a time"),
    ] {
        let error = rows(&good.replace(from, to)).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
    let twice = rows(&history("a write s/x 1 unknown; b write s/x 1 local")).unwrap_err();
    assert!(twice.starts_with("3:1: 1 was already written to [:s :x] at 1:1"), "{twice}");
    let lines: Vec<&str> = good.lines().collect();
    let overlapping = rows(&[lines[0], lines[2], lines[1], lines[3]].join("\n")).unwrap_err();
    assert!(
        overlapping.starts_with("2:1: session :a invokes before its answer at 3:1"),
        "{overlapping}"
    );
    let gateway = good.replace(":local", "\"LEVEL_LOCAL\"").replace("_ms 5", "_ms \"5\"");
    assert_eq!(rows(&gateway), rows(&good));
}

/// Seven random operations of three sessions that overlap in time. Some writes have an unknown outcome.
fn random_history(dice: &mut Dice) -> History {
    let (mut story, mut values) = (Vec::new(), [vec!["nil".to_owned()], vec!["nil".to_owned()]]);
    let sessions: Vec<u64> = (0..7).map(|_| dice.below(3)).collect();
    for (number, session) in sessions.iter().enumerate() {
        let key = dice.below(2) as usize;
        let level = ["linearizable", "sequential", "linearizable", "unknown"];
        story.push(if number == 0 || dice.below(2) == 0 {
            values[key].push(number.to_string());
            let level = level[dice.below(if number == 0 { 2 } else { 4 }) as usize];
            format!("s{session} write s/k{key} {number} {level}")
        } else {
            let value = &values[key][dice.below(values[key].len() as u64) as usize];
            format!("s{session} read s/k{key} {value} {}", level[dice.below(2) as usize])
        });
    }
    let mut history = read(&history(&story.join(";")), None).unwrap();
    history.events.iter_mut().for_each(|event| event.time = None);
    for at in (1..sessions.len()).filter(|at| sessions[at - 1] != sessions[*at]) {
        if dice.below(2) == 0 {
            history.events.swap(2 * at - 1, 2 * at);
        }
    }
    history
}

/// Whether the operations in `left` can follow those in `placed`, by the definition and by trying every order.
fn has_order(history: &History, placed: &mut Vec<Operation>, left: &[Operation]) -> bool {
    let asked = |it: &Operation| &history.events[it.start];
    let answer = |it: &Operation| &history.events[it.end.unwrap()].value;
    let is_write = |it: &Operation| &*asked(it).f == "write";
    let claims =
        |it: &Operation, level| answer(it).get("level").and_then(|it| it.as_name()) == Some(level);
    let is_weak = placed.iter().chain(left).any(|it| is_write(it) && claims(it, "sequential"));
    let is_linearizable =
        |it: &Operation| claims(it, "linearizable") || it.outcome == Outcome::Unknown && !is_weak;
    let must_precede = |one: &Operation, other: &Operation| {
        let is_same_session = asked(one).value.get("session") == asked(other).value.get("session");
        one.precedes(other) && (is_same_session || is_linearizable(one) && is_linearizable(other))
    };
    left.iter().all(|it| it.outcome == Outcome::Unknown)
        || left.iter().any(|next| {
            let last = placed.iter().rfind(|it| is_write(it) && asked(it).key == asked(next).key);
            let now = last.and_then(|write| asked(write).value.get("value").cloned());
            let fits =
                is_write(next) || answer(next).get("value") == Some(&now.unwrap_or_default());
            if !fits || left.iter().any(|other| must_precede(other, next)) {
                return false;
            }
            let rest: Vec<Operation> = left.iter().filter(|it| *it != next).copied().collect();
            placed.push(*next);
            let found = has_order(history, placed, &rest);
            placed.pop();
            found
        })
}

#[test]
fn mixed_sequential_and_linearizable_claims_agree_with_brute_force() {
    let mut counts = [0; 2];
    for seed in 0..3_000 {
        let history = random_history(&mut Dice::new(seed));
        let verdict = claimed::claimed(&history, &Options::default()).unwrap().verdict;
        let expected = has_order(&history, &mut Vec::new(), &history.operations().unwrap());
        assert_eq!(
            super::or_unchecked(verdict.clone()) == Verdict::Yes,
            expected,
            "seed {seed}: {verdict:?}"
        );
        counts[usize::from(expected)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 500), "{counts:?}");
}
