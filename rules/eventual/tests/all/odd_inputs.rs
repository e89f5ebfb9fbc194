//! Inputs at the limits, and what is refused.

use crate::replica::{NOW, Replica, SECOND, add_to_field, bytes, put, put_field, synchronize};
use quorate_eventual::{Answer, Kind, MAX_TEXT, Merge, Operation, Refusal};

#[test]
fn a_counter_that_is_full_goes_on() {
    let mut replica = Replica::new(1);
    for _ in 0..5 {
        assert_eq!(replica.apply(&Operation::Add(i64::MAX), NOW).0, Answer::Number(i64::MAX));
        let overflow = Answer::Refused(Refusal::Overflow);
        assert_eq!(replica.apply(&Operation::Add(1), NOW), (overflow, None));
        assert_eq!(replica.apply(&Operation::Add(-i64::MAX), NOW).0, Answer::Number(0));
    }
}

#[test]
fn a_sum_beyond_64_bits_reads_as_it_is_and_can_be_lowered() {
    let mut replicas = [1, 2].map(Replica::new);
    for replica in &mut replicas {
        replica.apply(&Operation::Add(i64::MAX), NOW);
    }
    synchronize(&mut replicas);
    assert_eq!(replicas[0].text(NOW), Some("18446744073709551614".into()));
    let overflow = Answer::Refused(Refusal::Overflow);
    assert_eq!(replicas[0].apply(&Operation::Add(-1), NOW).0, overflow);
    assert_eq!(replicas[0].apply(&Operation::Add(-i64::MAX), NOW).0, Answer::Number(i64::MAX));
}

#[test]
fn texts_have_a_limit() {
    let mut replica = Replica::new(1);
    let too_long = (Answer::Refused(Refusal::TooLong), None);
    for offset in [MAX_TEXT as u64, u64::MAX] {
        let part = Operation::PutRange { offset, text: bytes("a") };
        assert_eq!(replica.apply(&part, NOW), too_long);
    }
    let part = Operation::PutRange { offset: 3, text: bytes("a") };
    assert_eq!(replica.apply(&part, NOW).0, Answer::Number(4));
    assert_eq!(replica.text(NOW), Some("\0\0\0a".into()));
}

#[test]
fn decimal_numbers_have_a_limit() {
    for (number, more, answer) in [
        // Redis has the same error in the last digits.
        ("1e37", "1", Ok("9999999999999999999931260044859932672")),
        ("1e39", "1", Err(Refusal::Infinite)),
        ("1e999999999999", "1", Err(Refusal::NotADecimal)),
        ("-1e-30", "0", Ok("0")),
        ("1e-99999", "1", Err(Refusal::NotADecimal)),
        ("0e-99999", "1", Ok("1")),
        ("0x10", "1", Err(Refusal::NotADecimal)),
        ("1", "\u{1}", Err(Refusal::NotADecimal)),
    ] {
        let mut replica = Replica::new(1);
        replica.apply(&put(number), NOW);
        let found = replica.apply(&Operation::AddDecimal(bytes(more)), NOW).0;
        let text = |text| Answer::Text(Some(bytes(text)));
        assert_eq!(found, answer.map_or_else(Answer::Refused, text), "{number} + {more}");
    }
}

#[test]
fn two_types_at_the_same_time_become_one() {
    let mut replicas = [1, 2, 3].map(Replica::new);
    replicas[0].apply(&Operation::Add(1), NOW);
    replicas[1].apply(&Operation::AddMembers(vec![bytes("a")]), NOW);
    replicas[2].apply(&put_field("a", "b"), NOW);
    synchronize(&mut replicas);
    for replica in &replicas {
        assert_eq!(replica.value(NOW).and_then(|value| value.kind(NOW)), Some(Kind::Hash));
    }
}

#[test]
fn concurrent_writes_of_a_field_keep_one_text_and_its_additions() {
    let mut replicas = [1, 2, 3].map(Replica::new);
    replicas[0].apply(&put_field("n", "100"), NOW);
    synchronize(&mut replicas);
    replicas[0].apply(&put_field("n", "200"), NOW + SECOND);
    replicas[0].apply(&add_to_field("n", 1), NOW + SECOND);
    replicas[1].apply(&put_field("n", "300"), NOW + SECOND * 2);
    replicas[1].apply(&add_to_field("n", 2), NOW + SECOND * 2);
    replicas[2].apply(&add_to_field("n", 3), NOW + SECOND * 3);
    synchronize(&mut replicas);
    assert_eq!(replicas[0].field(NOW, "n"), Some("302".into()));
    replicas[2].apply(&add_to_field("n", 10), NOW + SECOND * 4);
    assert_eq!(replicas[2].field(NOW, "n"), Some("312".into()));
}

#[test]
fn an_addition_to_a_large_set_is_a_small_change() {
    let mut replica = Replica::new(1);
    let members = (0..10_000).map(|number: u32| number.to_string().into()).collect();
    assert_eq!(replica.apply(&Operation::AddMembers(members), NOW).0, Answer::Number(10_000));
    let (_, change) = replica.apply(&Operation::AddMembers(vec![bytes("new")]), NOW);
    let change = change.expect("a change");
    let size = change.value(NOW).expect("a value").size();
    assert!(size < 100 && replica.members(NOW).len() == 10_001);
}

#[test]
fn a_counter_that_two_replicas_created_expires_as_a_whole() {
    use crate::replica::{SECOND, synchronize};
    let mut replicas = [Replica::new(1), Replica::new(2)];
    replicas.iter_mut().for_each(|replica| drop(replica.apply(&Operation::Add(1), NOW)));
    synchronize(&mut replicas);
    let only_if = quorate_eventual::ExpireIf::Always;
    replicas[0].apply(&Operation::Expire { at: NOW + SECOND, only_if }, NOW);
    assert_eq!(replicas[0].text(NOW).as_deref(), Some("2"));
    assert_eq!(replicas[0].text(NOW + SECOND), None);
}
