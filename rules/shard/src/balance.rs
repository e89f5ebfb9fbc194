//! Spreads the leaders of shards over the members, by the load of the shards.

use std::collections::BTreeMap;

/// An idle shard counts as this many writes per second, so that idle shards are spread by their number.
const IDLE_LOAD: u64 = 100;

/// A shard with its leader.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Led {
    /// The group of the shard.
    pub group: u64,
    /// The member that leads it.
    pub leader: u64,
    /// The members that can take over now.
    pub candidates: Vec<u64>,
    /// Its writes per second.
    pub load: u64,
}

/// The groups that should get another leader, each with that leader.
///
/// A leader hands over if the successor will then have a tenth less load than the leader has now. So small changes of the load move nothing.
///
/// ```
/// use quorate_shard::{Led, leader_moves};
///
/// let shard = |group, leader, load| Led { group, leader, candidates: vec![1, 2], load };
/// assert_eq!(leader_moves(vec![shard(7, 1, 0), shard(8, 1, 0), shard(9, 2, 0)]), []);
/// // The leader of a busy shard gives the other one away.
/// assert_eq!(leader_moves(vec![shard(7, 1, 500), shard(8, 1, 0), shard(9, 2, 0)]), [(8, 2)]);
/// ```
pub fn leader_moves(mut shards: Vec<Led>) -> Vec<(u64, u64)> {
    let (mut loads, mut moves) = (BTreeMap::<u64, u64>::new(), Vec::new());
    for shard in &mut shards {
        shard.load += IDLE_LOAD;
        *loads.entry(shard.leader).or_default() += shard.load;
    }
    shards.sort_by_key(|shard| std::cmp::Reverse(shard.load));
    for Led { group, leader, candidates, load } in shards {
        let load_of = |member: &u64| loads.get(member).copied().unwrap_or(0);
        let successor = candidates.into_iter().min_by_key(load_of);
        if let Some(to) = successor.filter(|to| (load_of(to) + load) * 10 < load_of(&leader) * 9) {
            *loads.entry(leader).or_default() -= load;
            *loads.entry(to).or_default() += load;
            moves.push((group, to));
        }
    }
    moves
}
