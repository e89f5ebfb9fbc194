//! The token of a session over all keyspaces, and the choice of guarantees.

use quorate_base::{Dice, NodeId};
use quorate_causal::{Access, Dependencies, Guarantees, Session, SessionError, SessionToken};
use quorate_clock::{Dot, VectorClock};

fn writes(entries: impl IntoIterator<Item = (u64, u64)>) -> VectorClock {
    let mut writes = VectorClock::default();
    entries
        .into_iter()
        .for_each(|(node, counter)| writes.insert(Dot { node: NodeId(node), counter }));
    writes
}

fn random_token(dice: &mut Dice) -> SessionToken {
    let mut dependencies = Dependencies::default();
    for _ in 0..dice.below(6) {
        let entry = (dice.below(4), dice.next_u64() >> dice.below(64));
        dependencies.merge(&Dependencies::of(dice.below(3), writes([entry])));
    }
    SessionToken::new(7, dependencies)
}

#[test]
fn the_text_of_a_token_never_changes() {
    let token = SessionToken::new(7, Dependencies::of(3, writes([(0, 1), (17, 300)])));
    assert_eq!(token.to_string(), "AgcAAAADAgABEawC3NU");
}

#[test]
fn five_replicas_take_at_most_64_characters() {
    let actors = (0..5).map(|position| (16 * 100 + position + 1, (1 << 35) - 1));
    let token =
        SessionToken::new(u64::MAX, Dependencies::of(100, writes(actors.chain([(0, 100)]))));
    assert!(token.to_string().len() <= 64, "{token}");
}

#[test]
fn a_token_carries_the_newest_cut_in_64_characters() {
    let actors = (0..5).map(|position| (16 * 100 + position + 1, (1 << 28) - 1));
    let plain = SessionToken::new(7, Dependencies::of(100, writes(actors.chain([(0, 100)]))));
    let text = plain.clone().with_cut(2_000_000).to_string();
    assert!(text.len() <= 64, "{text}");
    let mut token = SessionToken::new(7, Dependencies::revision(0, 9)).with_cut(5);
    token.merge(&text.parse().unwrap()).unwrap();
    assert_eq!((token.cut(), token.dependencies().position(0)), (2_000_000, 9));
    assert_eq!(plain.clone().with_cut(5).with_cut(0), plain);
}

#[test]
fn tokens_survive_as_text_and_merge_in_any_order() {
    let dice = &mut Dice::new(1);
    for _ in 0..2_000 {
        let (one, other) = (random_token(dice), random_token(dice));
        assert_eq!(one.to_string().parse(), Ok(one.clone()));
        let (mut left, mut right) = (one.clone(), other.clone());
        left.merge(&other).unwrap();
        right.merge(&one).unwrap();
        assert_eq!(left, right);
        right.merge(&other).unwrap();
        assert_eq!(left, right);
    }
}

#[test]
fn a_cut_or_mistyped_token_is_refused() {
    let dice = &mut Dice::new(2);
    for _ in 0..500 {
        let text = random_token(dice).to_string();
        let at = 1 + dice.below(text.len() as u64 - 1) as usize;
        let wrong = if text.as_bytes()[at] == b'A' { "w" } else { "A" };
        for damaged in [text[..at].to_owned(), [&text[..at], wrong, &text[at + 1..]].concat()] {
            assert_eq!(damaged.parse::<SessionToken>(), Err(SessionError::Malformed), "{damaged}");
        }
    }
    assert_eq!("A".repeat(9_000).parse::<SessionToken>(), Err(SessionError::TooLong(9_000)));
}

#[test]
fn an_answer_replaces_the_token_unless_another_answer_came_first() {
    let token =
        |keyspace, revision| SessionToken::new(7, Dependencies::revision(keyspace, revision));
    let (sent, mut session) = (token(1, 5), token(1, 5));
    session.answered(&sent, token(2, 8)).unwrap();
    assert_eq!(session, token(2, 8));
    session.answered(&sent, token(1, 6)).unwrap();
    assert_eq!([1, 2].map(|keyspace| session.dependencies().position(keyspace)), [6, 8]);
}

#[test]
fn each_guarantee_waits_only_for_what_it_needs() {
    // The session writes in keyspace 1 and reads in keyspace 2.
    for (guarantee, reads_wait_for, writes_wait_for) in [
        (Guarantees::READ_YOUR_WRITES, &[1][..], &[][..]),
        (Guarantees::MONOTONIC_READS, &[2], &[]),
        (Guarantees::MONOTONIC_WRITES, &[], &[1]),
        (Guarantees::WRITES_FOLLOW_READS, &[], &[2]),
        (Guarantees::ALL, &[1, 2], &[1, 2]),
    ] {
        assert_eq!(guarantee.to_string().parse(), Ok(guarantee));
        let mut session = Session::resume(7, &SessionToken::default(), guarantee).unwrap();
        session.observe(Access::Write, &Dependencies::revision(1, 1));
        session.observe(Access::Read, &Dependencies::revision(2, 1));
        let demanded = |access| {
            session.demands(access).iter().flat_map(|it| it.keyspaces()).collect::<Vec<u64>>()
        };
        assert_eq!(demanded(Access::Read), reads_wait_for, "{guarantee}");
        assert_eq!(demanded(Access::Write), writes_wait_for, "{guarantee}");
    }
}
