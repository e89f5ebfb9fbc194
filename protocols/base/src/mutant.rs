//! Known bugs of other systems behind a compile-time switch, to test that the test tools find them.
//!
//! A *mutant* is one line of a crate's table ([`mutants!`](crate::mutants)): a number, a name, the trap that it reproduces (by its
//! number in docs/internals/traps.md; a B marks a class of bugs), a description of the bug, and the property
//! that it breaks. The code uses it like this:
//!
//! ```text
//! if term > self.term || mutant!(RAFT_03_VOTE_ERASED) {
//! ```
//!
//! # Why it cannot ship
//!
//! Without `--cfg quorate_mutants` the macro is the constant `false`, so the compiler removes the
//! bug, and there is nothing to switch on. The cfg is an argument of the compiler and not a package
//! feature: no dependency and no unification of features can enable it. Its build artefacts have
//! separate file names, and the `quorate` binary refuses to compile with it (see its `main.rs`).
//! Only `cargo xtask mutants` sets it.
//!
//! # Determinism
//!
//! The active mutant is a thread-local variable, which `with` sets for the duration of a closure
//! that creates, runs and drops a simulated world. So a world has the same mutant from start to
//! end, several worlds can run in parallel, and protocols only see it through the macro.
//!
//! # Disabled assertions
//!
//! The protocols stop the process in an impossible state (with `assert!`). Many mutants would hit
//! such an assertion before a checker sees the damage from outside. But a checker must find the
//! mutant and name the broken property. So assertions that only repeat a checker are disabled while
//! a mutant is active ([`guards_sleep`]); all others stay active.

#[doc(hidden)]
pub mod first_release;

#[allow(deprecated)]
pub use first_release::*;

/// True while the bug with this name is active; always false in a build that ships. The name is one of the calling crate's
/// [`mutants!`](crate::mutants), or one of the first release if that crate has no module `mutants`.
#[macro_export]
#[allow(clippy::crate_in_macro_def)]
macro_rules! mutant {
    ($name:ident) => {{
        #[allow(unused_imports, deprecated)]
        use $crate::mutant::first_release as mutants;
        {
            #[allow(unused_imports)]
            use crate::*;
            $crate::mutant::is_active(mutants::$name)
        }
    }};
}

/// One bug of the table.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Mutant {
    /// Its number, which no other mutant has. Those of Raft have the number of their trap, plus 100 for a second bug of it.
    pub id: u32,
    /// Its name in the code.
    pub name: &'static str,
    /// The trap or bug class that it reproduces.
    pub trap: &'static str,
    /// The bug in one sentence.
    pub bug: &'static str,
    /// The broken property, by the name of the checker that must find it; there may be several.
    pub property: &'static str,
}

/// Declares the mutants of a crate, in its module `mutants`: each with its number, its trap, the property that it breaks, and the bug
/// in one sentence. `lab/protocols/src/mutants.rs` lists the crates.
#[macro_export]
macro_rules! mutants {
    ($($name:ident = $id:literal, $trap:literal, $property:literal, $bug:literal;)*) => {
        $(#[doc = $bug] pub const $name: u32 = $id;)*

        /// All mutants of this crate, by number.
        pub const ALL: &[$crate::mutant::Mutant] = &[$($crate::mutant::Mutant {
            id: $id,
            name: stringify!($name),
            trap: $trap,
            bug: $bug,
            property: $property,
        }),*];
    };
}

/// Declares the tests of a crate whose mutants are found by its laws. A law is a name and a function of a seed, which returns an error if the
/// law is broken. Each mutant names its law as its property, and must break that law for one of the seeds.
#[macro_export]
macro_rules! test_mutants_by_laws {
    ($mutants:expr, $laws:expr, $seeds:expr) => {
        #[test]
        fn every_mutant_names_a_law() {
            let is_law = |name| $laws.iter().any(|(law, _)| *law == name);
            assert!($mutants.iter().all(|mutant| is_law(mutant.property)));
        }

        #[cfg(quorate_mutants)]
        #[test]
        fn every_mutant_breaks_its_law() {
            for mutant in $mutants {
                let law = $laws.iter().find(|(name, _)| *name == mutant.property);
                let (name, law) = law.expect("a law");
                let run = |seed| $crate::mutant::with(mutant.id, || law(seed));
                let found = (0..$seeds).find_map(|seed: u64| Some((seed, run(seed).err()?)));
                let (seed, why) = found.unwrap_or_else(|| panic!("nothing finds {}", mutant.name));
                println!("{} breaks {name} with seed {seed}: {why}", mutant.name);
            }
        }
    };
}

/// True if this build contains the mutants.
pub const POSSIBLE: bool = cfg!(quorate_mutants);

#[cfg(quorate_mutants)]
mod switch {
    use std::cell::Cell;

    thread_local! {
        pub(super) static ACTIVE: Cell<u32> = const { Cell::new(0) };
    }

    /// Restores the previous mutant, even after a panic.
    pub(super) struct Restore(pub(super) u32);

    impl Drop for Restore {
        fn drop(&mut self) {
            ACTIVE.set(self.0);
        }
    }
}

/// A text in every binary with mutants, which a test searches for.
#[cfg(quorate_mutants)]
pub const MARK: &str = "quorate: this build carries mutants";

/// Runs `world` with one mutant active in this thread; the id 0 means none. The caller knows that the mutant exists.
#[cfg(quorate_mutants)]
pub fn with<T>(id: u32, world: impl FnOnce() -> T) -> T {
    std::hint::black_box(MARK);
    let _restore = switch::Restore(switch::ACTIVE.replace(id));
    world()
}

/// True while the mutant with this number is active.
#[cfg(quorate_mutants)]
pub fn is_active(id: u32) -> bool {
    switch::ACTIVE.get() == id
}

/// True while the mutant with this number is active: never in this build.
#[cfg(not(quorate_mutants))]
#[inline(always)]
pub const fn is_active(_id: u32) -> bool {
    false
}

/// True while any mutant is active: assertions that repeat a checker must then be skipped.
#[cfg(quorate_mutants)]
pub fn guards_sleep() -> bool {
    switch::ACTIVE.get() != 0
}

/// True while any mutant is active: never in this build.
#[cfg(not(quorate_mutants))]
#[inline(always)]
pub const fn guards_sleep() -> bool {
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    mod mutants {
        crate::mutants! {
            EXAMPLE_4_FIRST = 4, "1", "a property", "A bug.";
            EXAMPLE_21_SECOND = 21, "2", "another property", "Another bug.";
        }
    }

    #[test]
    fn a_build_without_the_cfg_has_no_active_mutant() {
        assert_eq!(POSSIBLE, cfg!(quorate_mutants));
        assert_eq!(mutants::ALL.len(), 2);
        assert!(!is_active(mutants::EXAMPLE_4_FIRST) && !is_active(mutants::EXAMPLE_21_SECOND));
        assert!(!guards_sleep());
    }

    #[test]
    #[allow(deprecated)]
    fn a_crate_without_a_table_names_the_mutants_of_the_first_release() {
        assert!(!crate::mutant!(RAFT_03_VOTE_ERASED));
        assert_eq!((ALL[2].id, ALL[2].name), (RAFT_03_VOTE_ERASED, "RAFT_03_VOTE_ERASED"));
    }

    #[cfg(quorate_mutants)]
    #[test]
    fn a_mutant_is_active_only_during_its_closure_even_after_a_panic() {
        let seen = with(21, || (is_active(mutants::EXAMPLE_21_SECOND), with(0, guards_sleep)));
        assert_eq!(seen, (true, false));
        let panicked = std::panic::catch_unwind(|| with(4, || panic!("the world ended")));
        assert!(panicked.is_err() && !guards_sleep());
    }
}
