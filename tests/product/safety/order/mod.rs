//! Clocks that step, and the order of commands that read and write one key.

mod clocks;
mod commands;
