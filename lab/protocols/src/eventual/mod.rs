//! Whole eventual keyspaces in the laboratory: routing, plain and serial keys, repairs, and moves under the product's catalogue.

mod causal;
mod clients;
mod member;
mod operator;
mod script;
mod simulation;

pub use causal::CausalKeyspaceLab;

use bytes::Bytes;
use quorate_base::{Dice, NodeId};
use quorate_eventual::{Start, Upkeep};
use quorate_quorum::Config;
use quorate_store::MemEngine;
use std::time::Duration;

/// Stands for the protocol in stories and simulations.
#[derive(Debug)]
pub struct EventualLab;

/// More than a simulated clock is wrong, unless its time of day has stepped.
const DRIFT: Duration = Duration::from_secs(3_600);
/// The time of day at `Instant(0)`. Clocks may go back, but not behind 0.
const ORIGIN: Duration = Duration::from_secs(7_200);
/// The time between two comparisons of a pair of replicas.
const ROUND: Duration = Duration::from_secs(2);

/// A replica that starts from its whole journal. It keeps few hints and collects tombstones early, so that short runs reach these paths.
fn replica(node: NodeId, journal: &[Bytes], dice: Dice) -> Start<MemEngine> {
    let config = Config {
        origin: ORIGIN,
        max_drift: DRIFT,
        timeout: Duration::from_millis(600),
        hint_retry: Duration::from_secs(1),
        hint_count: 4,
        pace: Duration::ZERO,
        ..Config::new(node)
    };
    let (step, tombstone_age) = (Duration::from_millis(300), Duration::from_millis(100));
    let upkeep = Upkeep { comparison: ROUND, step, tombstone_age };
    Start { config, upkeep, engine: MemEngine::new(), applied: 0, tail: journal.to_vec(), dice }
}
