//! Tests of the client, most of them against servers that refuse, break off and answer too much: one program, so that it is
//! linked once.

mod failover;
mod outcomes;
mod readme;
mod sessions;
