//! Helpers of these tests: the built binary in a state directory of its own, running clusters, clusters before their
//! first start, and a network that can fail.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use raftctl_kv::codec::Settings;
use raftctl_raft::{ClusterId, Config, Member, NodeId, StorageId};
use raftctl_storage::bootstrap::{self, Bootstrap};
use raftctl_storage::layout::{NodeFile, StorageSection};

mod bed;
mod calendar;
mod folders;
mod home;
mod needs;
mod pipe;
mod ports;
mod ran;
mod reader;
mod relay;
mod signals;
mod small_disk;
mod terminal;
mod transcript;
mod wait;
mod writer;

pub use bed::Bed;
pub use calendar::Calendar;
pub use folders::{content, copy};
pub use home::{Home, STEADY_LEADER, end_nodes};
pub use needs::{has_program, is_given};
pub use pipe::{Pipe, pipe};
pub use ports::free_address;
pub use ran::Ran;
pub use reader::Reader;
pub use relay::{Datagram, relay};
pub use small_disk::{SmallDisk, noise};
pub use terminal::Terminal;
pub use transcript::{assert_recorded, isolate_shell, replay, results};
pub use wait::{TIMEOUT, wait_for, wait_until};
pub use writer::Writer;

/// The binary in `home`, without the environment variables of the caller that it would read.
pub fn raftctl(home: &Path, words: &[&str]) -> Command {
    signals::keep_from_children();
    let mut command = Command::new(env!("CARGO_BIN_EXE_raftctl"));
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("RAFTCTL_")) {
        command.env_remove(name);
    }
    command.args(words).env("RAFTCTL_HOME", home).stdin(Stdio::null());
    command
}

/// The binary of the previous release. A test that needs it is skipped without it.
pub fn released_binary() -> Option<PathBuf> {
    let binary = PathBuf::from(std::env::var_os("RELEASED_RAFTCTL").unwrap_or_default());
    is_given(binary.is_file(), "RELEASED_RAFTCTL is not set to what `.ci/previous-release` prints").then_some(binary)
}

/// A cluster of `count` nodes in `home`, before its first start.
pub fn found_cluster(home: &Path, name: &str, count: u64, wall_ms: u64) {
    let directory = home.join(name);
    for id in 1..=count {
        let Member { id, name: node_name, address, storage } = member(id);
        let node = directory.join("nodes").join(&node_name);
        fs::create_dir_all(&node).expect("a node's directory can be made");
        let (cluster_id, settings) = (ClusterId(7), Settings::default());
        let founding = Bootstrap { cluster_id, node: id, storage, config: config(count), settings, wall_ms };
        bootstrap::bootstrap(&node, &founding).expect("data can be founded");
        let file = NodeFile {
            cluster: name.to_owned(),
            cluster_id,
            id,
            name: node_name,
            listen: address.clone(),
            advertise: address,
            http: None,
            etcd: None,
            peers: Default::default(),
            storage: StorageSection::default(),
        };
        file.write(&node).expect("node.yaml can be written");
    }
    let spec = format!("cluster: {name}\nnodes: {count}\n");
    fs::write(directory.join("cluster.yaml"), spec).expect("cluster.yaml can be written");
}

/// The first configuration of such a cluster.
pub fn config(count: u64) -> Config {
    Config::of((1..=count).map(member).collect(), Vec::new())
}

fn member(id: u64) -> Member {
    let (name, address) = (format!("n{id}"), format!("127.0.0.1:{}", 7_100 + id));
    Member { id: NodeId(id), name, address, storage: StorageId(u128::from(id) + 100) }
}
