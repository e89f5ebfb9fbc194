//! Programs under random faults.

use quorate_client::typed::{Sequential, Strong, WriteFault};
use quorate_client_sim::{Cluster, Outcome, Simulation};

#[test]
fn the_example_finds_its_bug_and_passes_the_correct_program() {
    crate::lost_update::main();
}

/// Three clients add to one counter. Each reads its own additions at whichever member answers. Returns how many additions were acknowledged.
async fn count(cluster: Cluster) -> Outcome<u32> {
    let mut clients = Vec::new();
    for _ in 0..3 {
        let counter = cluster.client().open::<Strong>("default").await?.replicated::<u32>("n");
        clients.push(tokio::spawn(async move {
            let (mut sums, mut unknown) = (Vec::new(), 0);
            for _ in 0..10 {
                match counter.update(|old| old.unwrap_or(0) + 1).await {
                    Ok(sum) => sums.push(sum),
                    Err(fault) => unknown += u32::from(matches!(fault, WriteFault::Unknown(_))),
                }
                if let Ok(read) = counter.get_at::<Sequential>().await {
                    read.inspect(|seen| assert!(seen.as_ref() >= sums.last(), "{seen:?} {sums:?}"));
                }
            }
            (sums, unknown)
        }));
    }
    let (mut sums, mut unknown) = (Vec::new(), 0);
    for client in clients {
        let (its_sums, its_unknown) = client.await?;
        sums.extend(its_sums);
        unknown += its_unknown;
    }
    cluster.end_faults();
    let counter = cluster.client().open::<Strong>("default").await?.replicated::<u32>("n");
    let (total, applied) = (counter.get().await?.into_value().unwrap_or(0), sums.len() as u32);
    sums.sort_unstable();
    assert!(sums.is_sorted_by(|one, next| one < next), "two updates had one result: {sums:?}");
    assert!((applied..=applied + unknown).contains(&total), "{total}: {applied} and {unknown}");
    Ok(applied)
}

#[test]
fn concurrent_updates_count_once_under_faults_and_a_seed_repeats_its_run() {
    let runs: Vec<_> = (0..12).map(|seed| Simulation::new(seed).run(count)).collect();
    let applied: u32 = runs.iter().map(|run| run.result.as_ref().expect("it ends")).sum();
    assert!(applied > 300, "{applied} of 360 updates were acknowledged");
    for fault in ["crashes", "from the other members", "from the clients", "answer is lost"] {
        let lines = runs.iter().flat_map(|run| &run.trace);
        assert!(lines.into_iter().any(|line| line.ends_with(fault)), "no run has: {fault}");
    }
    for run in &runs[..3] {
        assert_eq!(Simulation::new(run.seed).run(count).trace, run.trace);
    }
    assert_ne!(runs[0].trace, runs[1].trace);
}
