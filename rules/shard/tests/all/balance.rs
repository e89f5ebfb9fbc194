//! The spreading of leaders.

use quorate_base::Dice;
use quorate_shard::{Led, leader_moves};

/// Moves leaders until no further move is proposed, and checks each round.
fn settle(shards: &mut [Led]) {
    let load_of = |shards: &[Led], member| -> u64 {
        shards.iter().filter(|it| it.leader == member).map(|it| it.load + 100).sum()
    };
    let most = |shards: &[Led]| shards.iter().map(|it| load_of(shards, it.leader)).max();
    for _ in 0..20 {
        let (moves, before) = (leader_moves(shards.to_vec()), most(shards));
        if moves.is_empty() {
            return;
        }
        for (group, to) in moves {
            let shard = &mut shards[group as usize];
            assert!(shard.candidates.contains(&to) && shard.leader != to);
            shard.leader = to;
        }
        assert!(most(shards) <= before, "the busiest member has got more load");
    }
    panic!("the leaders keep moving: {shards:?}");
}

#[test]
fn leaders_come_to_rest_and_never_add_to_the_greatest_load() {
    for seed in 0..200 {
        let mut dice = Dice::new(seed);
        let shard = |group| {
            let candidates = (0..dice.below(4)).map(|_| dice.below(6)).collect();
            Led {
                group,
                leader: dice.below(3),
                candidates,
                load: dice.below(3) * dice.below(2_000),
            }
        };
        settle(&mut (0..16).map(shard).collect::<Vec<_>>());
    }
}

#[test]
fn equal_shards_of_one_leader_are_shared_equally() {
    let shard = |group| Led { group, leader: 0, candidates: vec![0, 1, 2], load: 500 };
    let mut shards: Vec<_> = (0..12).map(shard).collect();
    settle(&mut shards);
    assert_eq!([0, 1, 2].map(|id| shards.iter().filter(|it| it.leader == id).count()), [4; 3]);
}
