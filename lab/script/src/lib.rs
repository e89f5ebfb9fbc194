//! Golden tests of a cluster, written as scripts ("stories"): one command per line, followed by its expected output.
//!
//! [`ProtocolStory`] runs the commands for a [cluster](quorate_cluster::Wires) of any protocol, and [`record`] returns what happened. [`Story`] runs them for a [cluster](quorate_cluster::World) of Raft members or of whole nodes.
//! [`StoreStory`] runs those for the replicated state alone.

#![forbid(unsafe_code)]

mod expect;
mod network;
mod protocol;
mod recording;
mod store;
mod story;

pub use protocol::ProtocolStory;
pub use recording::{Paragraph, StoryEvent, record};
pub use store::StoreStory;
pub use story::Story;

// The names of the first release, for programs that use them. These types are in `quorate-cluster`.
#[doc(hidden)]
pub use quorate_cluster::{
    App, Args, Arrived, Chaos, ClusterProtocol as Player, Desk, Disk, Heard, Letter, Machine,
    Oracle, Outcome, Platter, Served, World, show,
};

use goldenscript::{Argument, Command};
use quorate_cluster::Fallible;

/// The arguments of a command.
fn args(command: &Command) -> Args<'_> {
    let mut args = Args { verb: &command.name, words: Vec::new(), named: Vec::new() };
    for argument in &command.args {
        match argument {
            Argument::Positional(word) => args.words.push(word),
            Argument::KeyValue(name, value) => args.named.push((name, value)),
            _ => {}
        }
    }
    args
}
