//! How the rate of puts in a sharded keyspace grows with the number of simulated machines.
//!
//! A machine does one thing at a time, and each thing has a fixed cost. The shipped code places the three replicas of each shard, maps the keys, and moves the
//! leaders. A client sends its put to any machine, which passes it to the leader. The leader appends it at two followers, and all three apply it.
//!
//! `cargo run --release -p quorate-protocols --example shard_scale`

use quorate_base::Dice;
use quorate_node::placement::Placement;
use quorate_shard::{Led, leader_moves};
use quorate_store::{MemberPlace, ShardMap};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

/// The assumed costs in microseconds: a request of a client or its answer, the sending or receiving of a message between members, and an applied step.
const CLIENT: u64 = 10;
const MESSAGE: u64 = 3;
const APPLY: u64 = 10;
/// The time that a message is under way.
const DELAY: u64 = 100;
const CLIENTS_PER_MACHINE: u64 = 64;
/// The simulated time of one measurement.
const WINDOW: u64 = 200_000;
/// Members draw their ids at random, so each figure is the mean of several clusters.
const CLUSTERS: u64 = 8;

/// What a put needs next of a machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Receive,
    Append,
    Follow { is_first: bool },
    Acknowledge { is_first: bool },
    Answer,
}

/// Runs clients for one window, and notes the load of each shard. Returns the puts per second.
fn measure(machines: &[u64], shards: &mut [Led], dice: &mut Dice) -> f64 {
    let map = ShardMap::of(shards.len() as u32);
    let mut begin = |now| {
        let entry = machines[dice.below(machines.len() as u64) as usize];
        Reverse((now, entry, Stage::Receive, entry, map.owner(&dice.next_u64().to_be_bytes())))
    };
    let mut queue: BinaryHeap<_> =
        (0..CLIENTS_PER_MACHINE * machines.len() as u64).map(&mut begin).collect();
    let mut free = BTreeMap::<u64, u64>::new();
    shards.iter_mut().for_each(|shard| shard.load = 0);
    while let Some(Reverse((now, machine, stage, entry, index))) =
        queue.pop().filter(|it| it.0.0 < 2 * WINDOW)
    {
        let shard = &mut shards[index as usize];
        let forwarding = if entry == shard.leader { 0 } else { MESSAGE };
        let free = free.entry(machine).or_default();
        *free = now.max(*free)
            + match stage {
                Stage::Receive | Stage::Answer => CLIENT + forwarding,
                Stage::Append => forwarding + 2 * MESSAGE,
                Stage::Follow { .. } => 2 * MESSAGE + APPLY,
                Stage::Acknowledge { is_first: true } => MESSAGE + APPLY + forwarding,
                Stage::Acknowledge { is_first: false } => MESSAGE,
            };
        let done = *free;
        let mut send = |to, stage| {
            queue.push(Reverse((
                done + if to == machine { 0 } else { DELAY },
                to,
                stage,
                entry,
                index,
            )));
        };
        match stage {
            Stage::Receive => send(shard.leader, Stage::Append),
            // The put waits for one follower, chosen in advance. So neither follower can fall behind for ever.
            Stage::Append => {
                let followers = shard.candidates.iter().filter(|id| **id != machine);
                (0..)
                    .zip(followers)
                    .for_each(|(at, id)| send(*id, Stage::Follow { is_first: at == now % 2 }));
            }
            Stage::Follow { is_first } => send(shard.leader, Stage::Acknowledge { is_first }),
            Stage::Acknowledge { is_first: true } => send(entry, Stage::Answer),
            Stage::Acknowledge { is_first: false } => {}
            Stage::Answer => {
                // The first window only fills the queues.
                shard.load += if now >= WINDOW { 1_000_000 / WINDOW } else { 0 };
                queue.push(begin(done + 2 * DELAY));
            }
        }
    }
    shards.iter().map(|shard| shard.load as f64).sum()
}

/// The rate of one cluster after its leaders have moved.
fn rate(count: u64, shards: u64, seed: u64) -> f64 {
    let dice = &mut Dice::new(seed);
    let machines: Vec<u64> = (0..count).map(|_| dice.next_u64()).collect();
    let placement =
        Placement::new(machines.iter().map(|id| (*id, MemberPlace::default())).collect());
    let shard = |group| {
        let candidates = placement.owners(&format!("orders#{group}"), 3);
        Led { group, leader: candidates[0], candidates, load: 0 }
    };
    let mut shards: Vec<Led> = (0..shards).map(shard).collect();
    measure(&machines, &mut shards, dice);
    for _ in 0..5 {
        leader_moves(shards.clone())
            .into_iter()
            .for_each(|(group, to)| shards[group as usize].leader = to);
    }
    measure(&machines, &mut shards, dice)
}

fn main() {
    println!("shards  machines  puts/s  of linear");
    for shards in [12, 64] {
        let mean = |count| {
            (0..CLUSTERS).map(|seed| rate(count, shards, seed)).sum::<f64>() / CLUSTERS as f64
        };
        let rates = [3, 6, 9, 12].map(|count| (count, mean(count)));
        for (count, rate) in rates {
            let share = rate / (rates[0].1 / 3.0 * count as f64);
            println!("{shards:6}  {count:8}  {rate:6.0}  {share:9.2}");
        }
    }
}
