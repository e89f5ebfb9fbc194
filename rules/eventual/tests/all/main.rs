//! The laws of values on random histories, and a comparison with Redis.

mod bytes;
mod causal;
mod conflicts;
mod large_collections;
mod laws;
mod mutants;
mod odd_inputs;
mod random;
mod redis;
mod replica;
