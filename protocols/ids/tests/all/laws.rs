//! The list of all laws.

/// Checks a law with one seed, and says what is wrong.
pub type Law = fn(u64) -> Result<(), String>;

/// Every law with its name.
pub const LAWS: [(&str, Law); 3] = [
    ("unique", crate::unique::unique),
    ("lease", crate::lease::lease),
    ("issued_once", crate::issuers::issued_once),
];

/// The number of seeds for each law.
pub const SEEDS: u64 = 100;

#[test]
fn the_laws_hold() {
    for (name, law) in LAWS {
        for seed in 0..SEEDS {
            assert_eq!(law(seed), Ok(()), "{name}, seed {seed}");
        }
    }
}
