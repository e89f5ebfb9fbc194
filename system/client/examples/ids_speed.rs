//! Compares ids in batches of 1,000 with Hazelcast's FlakeIdGenerator, in alternating rounds.
//!
//! ```text
//! mvn dependency:copy -Dartifact=com.hazelcast:hazelcast:5.7.0 -DoutputDirectory=.
//! quorate up &      # a new cluster, because the program chooses the layout
//! cargo run --profile dist -p quorate-client --example ids_speed -- 127.0.0.1:2379 hazelcast-5.7.0.jar
//! ```
//!
//! One client asks one member over loopback and looks at every id. Both systems have 16 bits of sequence, so that the
//! layout limits neither of them.

use quorate_client::Client;
use quorate_client::native::{IdLayout, IdsSetLayoutRequest};
use std::error::Error;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const ROUNDS: usize = 7;
const ROUND: Duration = Duration::from_secs(2);
const JAVA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/FlakeIds.java");

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [endpoint, jar] = &arguments[..] else {
        return Err("usage: ids_speed HOST:PORT HAZELCAST_JAR".into());
    };
    let client = Client::with_endpoints([endpoint])?;
    let layout =
        IdLayout { epoch_ms: 1_767_225_600_000, unit_ms: 1, worker_bits: 6, sequence_bits: 16 };
    client.ids_set_layout(IdsSetLayoutRequest { layout: Some(layout) }).await?;
    let mut java = Command::new("java");
    let mut java =
        java.args(["-cp", jar, JAVA]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let mut orders = java.stdin.take().ok_or("no pipe")?;
    let mut answers = BufReader::new(java.stdout.take().ok_or("no pipe")?).lines();
    let (mut theirs, mut ours) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        writeln!(orders, "{}", ROUND.as_millis())?;
        theirs.push(answers.next().ok_or("Hazelcast has ended")??.parse::<usize>()?);
        let (begun, mut count) = (Instant::now(), 0);
        while begun.elapsed() < ROUND {
            count += client.next_ids(1_000).await?.map(std::hint::black_box).count();
        }
        ours.push(count);
    }
    drop(orders);
    java.wait()?;
    for (name, mut counts) in [("Hazelcast", theirs), ("Quorate", ours)] {
        counts.sort_unstable();
        println!("{name:<10} {:>12.0} ids/s", counts[ROUNDS / 2] as f64 / ROUND.as_secs_f64());
    }
    Ok(())
}
