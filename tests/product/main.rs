//! Tests of the real program: one test program, so that it is linked once.

mod commands;
mod contract;
mod faults;
mod isolation;
mod redis;
mod safety;
mod services;
mod support;
