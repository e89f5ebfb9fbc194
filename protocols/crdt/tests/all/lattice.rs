//! The law of all states: a merge is the least upper bound of two states.

use crate::contents::{Contents, Op};
use quorate_base::Dice;
use quorate_crdt::{
    AwSet, Binary, Causal, CausalCounter, Crdt, Flag, GCounter, HybridStamp, LwwRegister,
    MvRegister, NodeId, Number, OrMap, PnCounter, RwSet,
};
use std::fmt::Debug;
use std::time::Duration;

/// A state that can be changed at random.
pub trait Subject: Crdt + Binary + Debug {
    /// Changes the state and returns the delta.
    fn change(&mut self, actor: NodeId, dice: &mut Dice) -> Self;
}

/// Few different stamps, so that two writes may have the same one.
fn stamp(actor: NodeId, dice: &mut Dice) -> HybridStamp {
    HybridStamp { wall: Duration::from_millis(dice.below(20)), logical: 0, node: actor }
}

impl Subject for GCounter {
    fn change(&mut self, actor: NodeId, dice: &mut Dice) -> GCounter {
        self.add(actor, dice.below(200)).expect("far from the limit")
    }
}

impl Subject for PnCounter {
    fn change(&mut self, actor: NodeId, dice: &mut Dice) -> PnCounter {
        self.add(actor, dice.below(200) as i64 - 100).expect("far from the limit")
    }
}

impl Subject for LwwRegister<u64> {
    fn change(&mut self, actor: NodeId, dice: &mut Dice) -> LwwRegister<u64> {
        self.write(stamp(actor, dice), dice.below(1000))
    }
}

impl Subject for Number {
    fn change(&mut self, actor: NodeId, dice: &mut Dice) -> Number {
        match dice.below(4) {
            0 => self.set(stamp(actor, dice), dice.below(1000) as i64),
            _ => self.add(actor, dice.below(200) as i64 - 100).expect("far from the limit"),
        }
    }
}

impl<S: Contents> Subject for Causal<S> {
    fn change(&mut self, actor: NodeId, dice: &mut Dice) -> Causal<S> {
        let op = Op::draw::<S>(dice);
        self.update(actor, |contents, dot| contents.mutate(op, dot)).expect("far from the limit")
    }
}

/// Something that is done with every type of state.
pub trait Visitor {
    fn visit<T: Subject>(&mut self) -> Result<(), String>;
}

/// Visits every type of state.
pub fn visit_all(visitor: &mut impl Visitor) -> Result<(), String> {
    visitor.visit::<GCounter>()?;
    visitor.visit::<PnCounter>()?;
    visitor.visit::<Number>()?;
    visitor.visit::<LwwRegister<u64>>()?;
    visitor.visit::<Causal<MvRegister<i64>>>()?;
    visitor.visit::<Causal<Flag>>()?;
    visitor.visit::<Causal<AwSet<u64>>>()?;
    visitor.visit::<Causal<RwSet<u64>>>()?;
    visitor.visit::<Causal<OrMap<u64, CausalCounter>>>()?;
    visitor.visit::<Causal<(MvRegister<i64>, MvRegister<i64>)>>()?;
    visitor.visit::<Causal<OrMap<u64, OrMap<u64, MvRegister<i64>>>>>()
}

/// Runs a history of one type: replicas change their states and merge states and deltas, of which many are lost. `check` gets three
/// random ones of all states and deltas so far, at every step.
pub fn history<T: Subject>(
    seed: u64,
    mut check: impl FnMut(&T, &T, &T) -> Result<(), String>,
) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let mut replicas = vec![T::default(); 3];
    let mut seen = vec![T::default()];
    for _ in 0..STEPS {
        let at = dice.below(3) as usize;
        let other = seen[dice.below(seen.len() as u64) as usize].clone();
        if dice.below(3) == 0 {
            replicas[at].merge(&other);
        } else {
            seen.push(replicas[at].change(NodeId(at as u64 + 1), &mut dice));
        }
        seen.push(replicas[at].clone());
        let mut any = || &seen[dice.below(seen.len() as u64) as usize];
        check(any(), any(), any())?;
    }
    Ok(())
}

/// The number of checks in one history.
pub const STEPS: u64 = 50;

fn merged<T: Crdt>(a: &T, b: &T) -> T {
    let mut merged = a.clone();
    merged.merge(b);
    merged
}

fn least_upper_bound<T: Subject>(a: &T, b: &T, c: &T) -> Result<(), String> {
    let ab = merged(a, b);
    let laws = [
        ("idempotent", merged(a, a) == *a),
        ("commutative", ab == merged(b, a)),
        ("associative", merged(&ab, c) == merged(a, &merged(b, c))),
        ("monotone", merged(a, &ab) == ab && merged(&ab, b) == ab),
    ];
    match laws.iter().find(|(_, holds)| !holds) {
        Some((law, _)) => Err(format!("not {law}: {a:?}, {b:?}, {c:?}")),
        None => Ok(()),
    }
}

struct Lattice(u64);

impl Visitor for Lattice {
    fn visit<T: Subject>(&mut self) -> Result<(), String> {
        history::<T>(self.0, least_upper_bound)
    }
}

pub fn lattice(seed: u64) -> Result<(), String> {
    visit_all(&mut Lattice(seed))
}

/// `cargo test --release -p quorate-crdt -- --ignored --nocapture`
#[test]
#[ignore = "takes ten seconds in a release build: `cargo xtask soak` runs it"]
fn soak_a_million_merges_are_least_upper_bounds() {
    let seeds = 2_000;
    for seed in 0..seeds {
        assert_eq!(lattice(1_000_000 + seed), Ok(()), "seed {seed}");
    }
    println!("{} cases of 11 types", seeds * STEPS * 11);
}
