//! What the unit tests of a node share.

use raftctl_raft::{Config, Member, NodeId, StorageId};

/// Three voters, n1 to n3.
pub(crate) fn config() -> Config {
    let member = |id: u64| Member {
        id: NodeId(id),
        name: format!("n{id}"),
        address: String::new(),
        storage: StorageId(u128::from(id)),
    };
    Config::of((1..=3).map(member).collect(), Vec::new())
}
