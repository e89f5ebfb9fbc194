//! All mutants: the known bugs of every crate that has some.

use quorate_base::mutant::Mutant;

/// Every mutant, by number.
pub fn all() -> Vec<&'static Mutant> {
    let crates = [
        quorate_raft::mutants::ALL,
        quorate_storage::mutants::ALL,
        quorate_store::mutants::ALL,
        quorate_node::mutants::ALL,
        quorate_clock::mutants::ALL,
        quorate_replica::mutants::ALL,
        quorate_broadcast::mutants::ALL,
        quorate_commit::mutants::ALL,
        quorate_snapshot::mutants::ALL,
        quorate_snapshot::mutants::cuts::ALL,
        quorate_paxos::mutants::ALL,
        quorate_crdt::mutants::ALL,
        quorate_ids::mutants::ALL,
        quorate_config::mutants::ALL,
        quorate_detector::mutants::ALL,
        quorate_swim::mutants::ALL,
        quorate_pbft::mutants::ALL,
        quorate_resilience::mutants::ALL,
        quorate_cache::mutants::ALL,
        quorate_ring::mutants::ALL,
        quorate_balance::mutants::ALL,
        quorate_causal::mutants::ALL,
        quorate_discovery::mutants::ALL,
        quorate_routes::mutants::ALL,
        quorate_shard::mutants::ALL,
        quorate_streams::mutants::ALL,
        quorate_quorum::mutants::ALL,
        quorate_eventual::mutants::ALL,
        quorate_eventual::mutants::serial::ALL,
        quorate_eventual::mutants::moves::ALL,
        quorate_eventual::mutants::causal::ALL,
    ];
    let mut all: Vec<_> = crates.into_iter().flatten().collect();
    all.sort_by_key(|mutant| mutant.id);
    all
}

/// The mutant with this number.
pub fn find(id: u32) -> Option<&'static Mutant> {
    all().into_iter().find(|mutant| mutant.id == id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(deprecated)]
    fn the_mutants_of_the_first_release_can_still_be_switched_on() {
        for mutant in quorate_base::mutant::ALL {
            assert_eq!(find(mutant.id).map(|found| found.name), Some(mutant.name));
        }
    }

    #[test]
    fn numbers_are_unique_and_names_say_them() {
        let all = all();
        assert!(all.windows(2).all(|pair| pair[0].id < pair[1].id), "a number is used twice");
        for mutant in all {
            let number = mutant.name.split('_').nth(1).and_then(|text| text.parse().ok());
            assert_eq!(number, Some(mutant.id), "{} says its number", mutant.name);
            assert!(mutant.bug.ends_with('.') && !mutant.property.is_empty());
        }
    }
}
