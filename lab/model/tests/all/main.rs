//! Tests the model checker: what it must find, and what it must not find.

mod lock;
#[cfg(quorate_mutants)]
mod mutants;
mod protocols;
mod shards;
mod small;
mod theorems;
