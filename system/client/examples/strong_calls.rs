//! Measures what operation ids cost a put, and what bounded staleness saves a read, in one run against a running cluster.
//!
//! ```text
//! quorate up &
//! cargo run --release -p quorate-client --example strong_calls -- 127.0.0.1:2389
//! ```
//!
//! 64 clients call the named member as fast as they can, in alternating rounds. The table has the median of the rounds, and the share of reads that the member
//! answered from its own state.

use quorate_client::native::data_client::DataClient;
use quorate_client::native::{
    DataGetRequest, DataNewOperationIdRequest, DataPutRequest, Level, OperationId,
};
use std::error::Error;
use std::time::{Duration, Instant};
use tonic::Status;
use tonic::transport::Channel;

const CLIENTS: usize = 64;
const ROUNDS: usize = 5;
const ROUND: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug)]
enum Call {
    Put,
    PutWithId,
    LinearizableGet,
    GetWithin200Ms,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let endpoint = std::env::args().nth(1).ok_or("usage: strong_calls HOST:PORT")?;
    let channel = Channel::from_shared(format!("http://{endpoint}"))?.connect().await?;
    let calls = [Call::Put, Call::PutWithId, Call::LinearizableGet, Call::GetWithin200Ms];
    let mut rounds = calls.map(|_| Vec::new());
    for _ in 0..ROUNDS {
        for (rounds, call) in rounds.iter_mut().zip(calls) {
            let client = |number| tokio::spawn(run(DataClient::new(channel.clone()), number, call));
            let (mut all, mut local) = (0, 0);
            for client in (0..CLIENTS).map(client).collect::<Vec<_>>() {
                let counts = client.await??;
                (all, local) = (all + counts.0, local + counts.1);
            }
            rounds.push((all, local));
        }
    }
    println!("{:<16}  {:>8}  {:>7}", "call", "calls/s", "local");
    for (rounds, call) in rounds.iter_mut().zip(calls) {
        rounds.sort_unstable();
        let [all, local] = <[u32; 2]>::from(rounds[ROUNDS / 2]).map(f64::from);
        let (name, rate) = (format!("{call:?}"), all / ROUND.as_secs_f64());
        println!("{name:<16}  {rate:>8.0}  {:>5.1} %", 100.0 * local / all);
    }
    Ok(())
}

/// One client in one round. Returns the number of its calls, and of the local answers among them.
async fn run(
    mut data: DataClient<Channel>,
    number: usize,
    call: Call,
) -> Result<(u32, u32), Status> {
    let first =
        data.new_operation_id(DataNewOperationIdRequest {}).await?.into_inner().operation_id;
    let first =
        first.ok_or_else(|| Status::failed_precondition("the cluster gives no operation ids"))?;
    let (key, begun) = (bytes::Bytes::from(format!("bench/{number}")), Instant::now());
    let (mut all, mut local) = (0, 0);
    while begun.elapsed() < ROUND {
        let id =
            OperationId { sequence: first.sequence + begun.elapsed().as_micros() as u64, ..first };
        let put = |operation_id| DataPutRequest {
            key: key.clone(),
            value: vec![7; 256].into(),
            operation_id,
            ..Default::default()
        };
        let get = |level: Level, max_staleness_ms| DataGetRequest {
            key: key.clone(),
            level: level.into(),
            max_staleness_ms,
            read_replicas: 0,
        };
        let served = match call {
            Call::Put => data.put(put(None)).await?.into_inner().served,
            Call::PutWithId => data.put(put(Some(id))).await?.into_inner().served,
            Call::LinearizableGet => {
                data.get(get(Level::Linearizable, None)).await?.into_inner().served
            }
            Call::GetWithin200Ms => {
                data.get(get(Level::Local, Some(200))).await?.into_inner().served
            }
        };
        all += 1;
        local += u32::from(served.unwrap_or_default().level() == Level::Local);
    }
    Ok((all, local))
}
