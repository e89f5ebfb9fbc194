//! Every world keeps its promises, and a seed decides all that happens in it.

use futures_util::future::LocalBoxFuture;
use quorate_client::Client;
use quorate_members::{WORLDS, find, mutants};
use std::collections::BTreeMap;
use std::process::Command;

/// Runs a recipe such as `whole-strong/5/7`, which must keep all promises. Returns its trace and its counts.
fn run(name: &str, nodes: u64, seed: u64) -> (u64, BTreeMap<&'static str, u64>) {
    let world = find(name).expect("a world");
    let run = world.run(&world.plan(seed, nodes), false);
    assert_eq!(run.violation, None, "see `quorate sim replay {name}/{nodes}/{seed}`");
    (run.trace, run.counts)
}

/// The trace of each world for one seed.
fn traces() -> Vec<u64> {
    let trace = |(world, seed): (&quorate_members::World, u64)| {
        let (trace, counts) = run(world.entry.name, 4, seed);
        assert!(counts["answered"] >= 10, "{}: {counts:?}", world.entry.name);
        trace
    };
    WORLDS.iter().zip(1..).map(trace).collect()
}

#[test]
fn every_world_keeps_its_promises_and_runs_alike_in_another_process() {
    const NAME: &str = "every_world_keeps_its_promises_and_runs_alike_in_another_process";
    let printed = format!("traces: {:?}", traces());
    if std::env::var_os("QUORATE_PRINT_TRACES").is_some() {
        return println!("{printed}");
    }
    let mut other = Command::new(std::env::current_exe().unwrap());
    other.args(["--exact", NAME, "--nocapture"]).env("QUORATE_PRINT_TRACES", "1");
    let output = String::from_utf8(other.output().unwrap().stdout).unwrap();
    assert!(output.contains(&printed), "{printed}\n{output}");
}

#[test]
fn a_seed_gives_the_same_run_again_and_another_seed_does_not() {
    let trace = |seed| run("whole-strong", 3, seed).0;
    let first = trace(1);
    assert_eq!(trace(1), first);
    assert_ne!(trace(3), first);
}

#[test]
fn each_mutant_names_a_world_and_has_a_number_of_its_own() {
    let all: Vec<_> = mutants().collect();
    assert!(all.windows(2).all(|pair| pair[0].id < pair[1].id));
    assert!(all.iter().all(|mutant| find(mutant.trap).is_some()));
}

/// The steps of tasks, the messages between members, the syncs and the allocations of 100 requests, with their
/// clients'.
fn costs(clients: usize, call: Call) -> [u64; 4] {
    let measure = |each: usize| {
        let work = async move |client: Client, number: usize| {
            for round in 0..each {
                call(client.clone(), format!("key/{number}/{}", round % 8))
                    .await
                    .map_err(|error| error.to_string())?;
            }
            Ok(())
        };
        let mut costs = None;
        let allocated = allocation_counter::measure(|| {
            costs = Some(quorate_members::costs(clients, work).unwrap())
        });
        let costs = costs.unwrap();
        [costs.steps, costs.messages, costs.syncs, allocated.count_total]
    };
    // The first run of a thread fills caches. The difference of two others leaves out the start of the members.
    let each = 10 + 200 / clients;
    let (_, short, long) = (measure(1), measure(each), measure(2 * each));
    std::array::from_fn(|at| 100 * long[at].saturating_sub(short[at]) / (clients * each) as u64)
}

type Call = fn(Client, String) -> LocalBoxFuture<'static, Result<(), quorate_client::Error>>;

/// A change that makes requests cheaper lowers these limits.
#[test]
fn requests_take_no_more_work_than_they_did() {
    let put: Call =
        |client, key| Box::pin(async move { client.kv().put(key, [7; 128]).await.map(drop) });
    let get: Call = |client, key| Box::pin(async move { client.kv().get(key).await.map(drop) });
    let lines = [
        ("put", 1, put, [4_300, 720, 320, 43_500]),
        ("put", 64, put, [1_100, 33, 16, 16_500]),
        ("get", 1, get, [2_400, 230, 0, 14_100]),
        ("get", 64, get, [1_140, 44, 0, 9_700]),
    ];
    let wrong = lines.into_iter().filter_map(|(name, clients, call, limits)| {
        let costs = costs(clients, call);
        let is_near = |(cost, limit): (&u64, u64)| (limit * 8 / 10..=limit).contains(cost);
        let why =
            format!("{name}, {clients} clients: {costs:?} is not within a fifth below {limits:?}");
        (!costs.iter().zip(limits).all(is_near)).then_some(why)
    });
    assert_eq!(Vec::from_iter(wrong), [""; 0]);
}
