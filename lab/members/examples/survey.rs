//! Runs a range of seeds in each world, and prints the violations and what the worlds have covered.
//!
//! `cargo run --release -p quorate-members --example survey -- 0 100 [WORLD [SEED]]`; with a seed it prints the events of that one.

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let number = |at: usize| arguments.get(at).map(|it| it.parse::<u64>().expect("a number"));
    let worlds = quorate_members::WORLDS.iter();
    for world in worlds.filter(|it| {
        arguments
            .get(2)
            .is_none_or(|names| names.split(',').any(|name| it.entry.name.ends_with(name)))
    }) {
        let (begun, mut counts) =
            (std::time::Instant::now(), std::collections::BTreeMap::<_, u64>::new());
        for seed in number(0).unwrap()..number(1).unwrap() {
            let nodes = [5, 7, 3, 9, 5][seed as usize % 5];
            let plan = world.plan(seed, nodes);
            let run = world.run(&plan, number(3) == Some(1));
            if number(3) == Some(1) {
                println!("{plan:?}");
            }
            if number(3) == Some(2) && world.run(&plan, false).trace != run.trace {
                println!("{seed} DIFFERS");
            }
            run.events.iter().for_each(|event| println!("{event}"));
            if let Some(violation) = run.violation {
                println!(
                    "{}/{nodes}/{seed} {:.1?}: {:.400}",
                    world.entry.name,
                    run.virtual_time,
                    violation.to_string()
                );
            }
            for (what, count) in run
                .counts
                .into_iter()
                .chain([("steps", run.steps), ("seconds", run.virtual_time.as_secs())])
            {
                *counts.entry(what).or_default() += count;
            }
        }
        counts.retain(|k, _| {
            [
                "steps",
                "seconds",
                "answered",
                "refused",
                "unknown outcomes",
                "undecided judges",
                "older copies",
            ]
            .contains(k)
        });
        println!("== {} {:.1?} {counts:?}", world.entry.name, begun.elapsed());
    }
}
