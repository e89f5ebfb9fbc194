//! `xtask bench ids`: compares ids in batches of 1,000 with Hazelcast's FlakeIdGenerator, in alternating rounds.
//!
//! One client asks one member and looks at every id. Both systems have 16 bits of sequence, so that the layout limits
//! neither.

use super::failure::{Result, io_failure, wrong};
use super::members::{Effort, Members, median};
use quorate_client::native::{IdLayout, IdsSetLayoutRequest};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const JAVA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/bench/FlakeIds.java");

/// Runs the benchmark, and prints a table.
pub async fn run(effort: &Effort, jar: &Path) -> Result<()> {
    let (members, round) =
        (Members::start(&effort.quorate_bin, 1, &[], None)?, Duration::from_secs(effort.seconds));
    let client = members.client([0])?;
    let layout =
        IdLayout { epoch_ms: 1_767_225_600_000, unit_ms: 1, worker_bits: 6, sequence_bits: 16 };
    client.ids_set_layout(IdsSetLayoutRequest { layout: Some(layout) }).await.map_err(wrong)?;
    let mut java = Command::new("java");
    let java = java.arg("-cp").arg(jar).arg(JAVA).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut java = java.spawn().map_err(io_failure("start java"))?;
    let (mut orders, answers) = java.stdin.take().zip(java.stdout.take()).expect("both are pipes");
    let (mut answers, mut theirs, mut ours) =
        (BufReader::new(answers).lines(), Vec::new(), Vec::new());
    for _ in 0..effort.rounds {
        writeln!(orders, "{}", round.as_millis()).map_err(io_failure("ask Hazelcast"))?;
        let answer = answers.next().and_then(|line| line.ok()?.parse().ok());
        theirs.push(answer.ok_or_else(|| wrong("Hazelcast has ended"))?);
        let (begun, mut count) = (Instant::now(), 0);
        while begun.elapsed() < round {
            count += client.next_ids(1_000).await.map_err(wrong)?.map(std::hint::black_box).count();
        }
        ours.push(count as f64);
    }
    drop(orders);
    java.wait().map_err(io_failure("wait for java"))?;
    for (name, mut counts) in [("Hazelcast", theirs), ("Quorate", ours)] {
        println!("{name:<10} {:>12.0} ids/s", median(&mut counts) / round.as_secs_f64());
    }
    Ok(())
}
