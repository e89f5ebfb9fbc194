//! Wrong answers, lost records and access that nobody granted.

mod access;
mod causal;
mod inputs;
mod neighbours;
mod order;
mod records;
mod room;
