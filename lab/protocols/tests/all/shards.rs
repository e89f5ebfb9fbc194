//! Sharded keyspaces.

use quorate_protocols::shards::ShardsLab;
use quorate_sim::plain::Plain;
use quorate_sim::runner;
use quorate_sim::swarm::{Plan, Sabotage};
use std::time::Duration;

#[test]
fn transactions_are_strictly_serializable_while_keys_move_under_all_faults() {
    let total = runner::total(&runner::run_all::<Plain<ShardsLab>>(0..6, 5));
    println!("{total:?}");
    let least = [
        ("transactions", 1_000),
        ("transfers", 50),
        ("answered repeats", 10),
        ("killed coordinators", 10),
        ("repeated calls", 10),
        ("chores of sweepers", 10),
        ("new leaders", 10),
        ("pages of moves", 10),
        ("deleted shards", 1),
        ("fenced writes", 1),
        ("scans", 10),
        ("watched changes", 100),
        ("cuts", 50),
        ("abandoned locks", 1),
    ];
    for (what, least) in least {
        assert!(total.get(what) >= Some(&least), "too few {what}: {total:?}");
    }
}

#[test]
fn a_seed_gives_the_same_run_again() {
    let plan = Plan::lasting(7, 3, Sabotage::None, Duration::from_secs(3));
    let run = || runner::run::<Plain<ShardsLab>>(plan.clone()).unwrap_or_else(|it| panic!("{it}"));
    assert_eq!(run(), run());
}

#[cfg(quorate_mutants)]
#[test]
fn probe() {
    use quorate_base::mutant;
    let get = |n: &str| std::env::var(n).unwrap();
    std::panic::set_hook(Box::new(|_| {}));
    for id in get("IDS").split(',').map(|it| it.parse::<u32>().unwrap()) {
        let (mut found, began) = (0, std::time::Instant::now());
        for seed in runner::parse(&get("SEEDS")).unwrap() {
            let run = mutant::with(id, || {
                runner::run::<Plain<ShardsLab>>(Plan::draw(seed, 5, Sabotage::None))
            });
            match run {
                Err(it) => {
                    found += 1;
                    println!(
                        "{id} seed {seed}: {:.900}",
                        it.violation.to_string()[..]
                            .chars()
                            .take(if id == 0 { 900 } else { 90 })
                            .collect::<String>()
                    );
                }
                Ok(it) if id == 0 && seed < 12 => println!(
                    "{seed} {:?} {:?} {} {:?}",
                    began.elapsed(),
                    it.virtual_time,
                    it.happened,
                    it.counts
                ),
                Ok(_) => {}
            }
            if found >= if id == 0 { 6 } else { 1 } {
                break;
            }
        }
        println!("{id} done {found} {:?}", began.elapsed());
    }
}
