//! Tests of the node through its public API, in one program that is linked once.

mod catalogue;
mod placement;
mod strong;
