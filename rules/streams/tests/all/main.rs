//! The laws of event streams, checked against naive models.

mod groups;
mod log;
mod odd_inputs;
mod recovery;
mod store;

/// Checks a law with one seed, and says what is wrong.
type Law = fn(u64) -> Result<(), String>;

const LAWS: [(&str, Law); 3] =
    [("log", log::law), ("groups", groups::law), ("new groups", groups::a_new_group_can_deliver)];
const SEEDS: u64 = 60;

#[test]
fn the_laws_hold() {
    for (name, law) in LAWS {
        for seed in 0..SEEDS {
            assert_eq!(law(seed), Ok(()), "{name}, seed {seed}");
        }
    }
}

quorate_base::test_mutants_by_laws!(quorate_streams::mutants::ALL, LAWS, SEEDS);
