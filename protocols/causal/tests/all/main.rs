//! The laws of session tokens, what a replica does with odd inputs, and how much it repairs at once.

mod odd_inputs;
mod repair;
mod sessions;
mod tokens;
