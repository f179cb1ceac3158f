//! Judges a Raft implementation of a user, in any language: its nodes experience losses, crashes and partitions, and
//! their output shows whether Raft's promises hold.
//!
//! `protocol` defines the lines that a node reads and prints. `plan` decides the events of each run, level by level;
//! `world` has the time and the nodes, `network` their messages, and `steps` carries out the plan. `checks` examines
//! every line of a node, `clients` the answers. `account` describes a run in sentences, `recording` turns it into a
//! story for `raftctl view`, and `shrink` shortens a failure.
//!
//! `hazards` has the plans for common mistakes. Other modules look for mistakes that need a rare order of events. `terms`
//! draws plans with many leaders, `extremes` plans with extreme logs and bare majorities, and `timing` plans with exactly
//! timed or long faults. `steering` makes their choices from the state of the nodes, `evidence` reports a wrong decision
//! before it does harm, and `read_back` reads the state machine of each node. `features` says what a level asks for.
//!
//! Everything here is pure: the same program in the same plan gives the same run. A caller that can start processes
//! implements [`Programs`].
//!
//! [`Programs`]: crate::Programs

#![forbid(unsafe_code)]

mod account;
mod checks;
mod clients;
mod evidence;
mod extremes;
mod features;
mod hazards;
pub mod hints;
mod network;
mod plan;
mod protocol;
mod read_back;
mod recording;
mod shrink;
mod steering;
mod steps;
mod stores;
mod terms;
mod timing;
mod world;

pub use account::Line;
pub use checks::{Broken, Promise};
pub use features::Features;
pub use plan::{BONUS, LEVELS, Plan, title};
pub use protocol::{Complaint, Role};
pub use shrink::shrink;
pub use world::{Report, Rest, run};

/// Runs the program of each node. Nodes are numbered from 0.
pub trait Programs {
    /// What may go wrong with them.
    type Fault;

    /// Called before the first line for a new process of this node. Its program must forget all earlier lines.
    fn begin(&mut self, node: usize);

    /// Sends this line to a node. Passes each line that the node prints to `take`, until `take` returns that it was the
    /// last one.
    ///
    /// # Errors
    /// The program fails, or `take` complains about a line.
    fn ask(&mut self, node: usize, line: &str, take: Take<'_>) -> Result<(), Self::Fault>;
}

/// Takes a line that a node has printed; returns whether the node is done.
pub type Take<'a> = &'a mut dyn FnMut(&str) -> Result<bool, Complaint>;

/// Name of the node with this number.
pub fn name(node: usize) -> String {
    format!("n{}", node + 1)
}

/// Joins names as a sentence does, such as `n1, n2 and n3`.
fn names(nodes: impl IntoIterator<Item = usize>) -> String {
    let mut names: Vec<String> = nodes.into_iter().map(name).collect();
    match names.pop() {
        Some(last) if !names.is_empty() => format!("{} and {last}", names.join(", ")),
        last => last.unwrap_or_default(),
    }
}
