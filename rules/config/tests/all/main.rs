//! The laws of configuration against a naive model, and what the crate does with odd schemas, files and records.

mod import;
mod keywords;
mod model;
mod records;
mod schemas;
mod store;

/// Checks a law with one seed, and says what is wrong.
type Law = fn(u64) -> Result<(), String>;

const LAWS: [(&str, Law); 8] = [
    ("conditions", schemas::conditions),
    ("masks", import::masks),
    ("integers", schemas::integers),
    ("model", model::model),
    ("audience", records::audience),
    ("paths", records::paths),
    ("history", records::history),
    ("import", import::import),
];

const SEEDS: u64 = 20;

#[test]
fn the_laws_hold() {
    for (name, law) in LAWS {
        for seed in 0..SEEDS {
            assert_eq!(law(seed), Ok(()), "{name}, seed {seed}");
        }
    }
}

quorate_base::test_mutants_by_laws!(quorate_config::mutants::ALL, LAWS, SEEDS);
