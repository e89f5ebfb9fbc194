//! Compares adaptive reads with every fixed choice of replica and consistency, over simulated regions.
//!
//! ```text
//! cargo run -p quorate-balance --example regions
//! ```

mod model;

fn main() {
    let seeds: Vec<u64> = (0..20).collect();
    println!("Mean utility of {} over {} seeds\n", model::PREFERENCES, seeds.len());
    println!(
        "| scenario | best of 12 fixed choices | its utility | adaptive | difference | requests a read |"
    );
    println!("|---|---|---|---|---|---|");
    for scenario in model::SCENARIOS {
        let (route, fixed) = model::fixed(scenario, &seeds)[0];
        let runs = seeds.iter().map(|seed| model::adaptive(scenario, *seed));
        let sums = runs.fold((0.0, 0.0), |sums, run| (sums.0 + run.0, sums.1 + run.1));
        let [adaptive, requests] = [sums.0, sums.1].map(|sum| sum / seeds.len() as f64);
        println!(
            "| {} | {} at {} | {fixed:.4} | {adaptive:.4} | {:+.2} % | {requests:.2} |",
            scenario.0,
            route.consistency,
            model::REPLICAS[route.replica],
            (adaptive / fixed - 1.0) * 100.0
        );
    }
}
