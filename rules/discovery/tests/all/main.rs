//! The laws of the catalogue. Each is a function of a seed that returns what went wrong, so that the same functions can show that the mutants are found.

/// Returns an error with this message unless the condition holds.
macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        if !$condition {
            return Err(format!($($message)+));
        }
    };
}

mod checks;
mod index;
mod policy;
mod protection;
mod records;
mod world;

type Law = fn(u64) -> Result<(), String>;

/// The laws, by the property that a mutant names.
const LAWS: [(&str, Law); 7] = [
    ("damaged", records::a_damaged_instance_is_deleted_with_its_checks),
    ("index", index::results_and_revisions_match_a_naive_model),
    ("killed", checks::a_killed_instance_never_comes_back),
    ("quiet", checks::only_changes_are_written),
    ("thresholds", checks::thresholds_count_results_in_a_row),
    ("protection", protection::only_mass_vanishing_is_protected),
    ("policy", policy::only_allowed_addresses_are_reached),
];

const SEEDS: u64 = 24;

#[test]
fn the_laws_hold() {
    for (name, law) in LAWS {
        for seed in 0..SEEDS {
            law(seed).unwrap_or_else(|why| panic!("{name}, seed {seed}: {why}"));
        }
    }
}

quorate_base::test_mutants_by_laws!(quorate_discovery::mutants::ALL, LAWS, SEEDS);
