//! Handles what a node knows about its peers in addition to the log: more addresses, and which nodes can reach each
//! other.
//!
//! The transport gets the addresses, from `node.yaml` and from the directories of other nodes on this machine. The
//! replica gets the reports of all nodes about the peers that they can reach.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::{Level, Log};
use raftctl_raft::{Config, Index, MEMBERS_MAX, NodeId};
use raftctl_replica::Input;
use raftctl_storage::layout::NodeFile;
use raftctl_system::clock::wall_ms;
use raftctl_transport::{Distrust, Transport};

use crate::event_loop::EventLoop;

/// For each peer whose certificate was refused, what was wrong with it, and the full reason.
pub type Distrusted = BTreeMap<NodeId, (Distrust, String)>;

/// Name of the directory that holds the nodes of a local cluster.
const NODES_DIRECTORY: &str = "nodes";

/// Gives the transport addresses of peers in addition to those in the log.
pub fn add_peer_addresses(
    transport: &Transport,
    dir: &Path,
    own: &NodeFile,
    known: &[(Index, Arc<Config>)],
    log: &Log,
) {
    for (id, address) in neighbours(dir, own) {
        transport.hint(id, &address);
    }
    for (name, address) in &own.peers {
        match known.iter().rev().find_map(|(_, config)| config.member_named(name)) {
            Some(member) if member.id != own.id => transport.hint(member.id, address),
            Some(_) => {}
            None => {
                let members = known.last().map(|(_, config)| config.members.iter().map(|member| member.name.as_str()));
                let members = members.into_iter().flatten().collect::<Vec<_>>().join(" ");
                let what = format!(
                    "node.yaml has an address for {name}, but no member has that name; the members are {members}"
                );
                log.problem(Level::Warn, Code::InvalidSettings, &what);
            }
        }
    }
}

/// Ids and addresses of the other nodes of this cluster on this machine. After the whole cluster has moved to other
/// addresses, only the nodes' files have these.
fn neighbours(dir: &Path, own: &NodeFile) -> Vec<(NodeId, String)> {
    let parent = std::path::absolute(dir).ok().and_then(|dir| dir.parent().map(Path::to_path_buf));
    let entries = parent.filter(|parent| parent.ends_with(NODES_DIRECTORY)).and_then(|parent| parent.read_dir().ok());
    let files = entries.into_iter().flatten().flatten().filter_map(|entry| NodeFile::read(&entry.path()).ok());
    let others = files.filter(|file| file.cluster_id == own.cluster_id && file.id != own.id);
    others.map(|file| (file.id, file.advertise)).take(MEMBERS_MAX).collect()
}

impl EventLoop {
    /// Gives the replica the newest reports about which nodes can reach each other, and logs the problems.
    pub fn take_contacts(&mut self) {
        let Some(contacts) = self.transport.take_contacts() else { return };
        self.take_check_reports(&contacts);
        self.replica.step(self.clock.now(), wall_ms(), Input::Contacts(contacts));
        for problem in self.replica.reach_problems().iter().filter(|problem| problem.severity > Severity::Info) {
            self.log.problem(Level::Warn, problem.code, &problem.message);
        }
    }

    /// Notes that this node has refused the certificate of a peer.
    pub(crate) fn note_distrust(&mut self, peer: NodeId, distrust: Option<Distrust>, because: &str) {
        if let Some(distrust) = distrust {
            self.membership.distrusted.insert(peer, (distrust, because.to_owned()));
        }
    }

    /// A problem for each member that is not connected because this node has refused its certificate.
    pub(crate) fn distrusted_peers(&self) -> Vec<Problem> {
        let (core, connected) = (self.replica.core(), self.transport.connected_peers());
        let own = self.name_of(core.id());
        let apart = self.membership.distrusted.iter().filter(|(peer, _)| !connected.contains(peer));
        let problem = |(peer, (distrust, because)): (&NodeId, &(Distrust, String))| {
            let name = core.config().member(*peer)?.name.as_str();
            let code = match distrust {
                Distrust::Time => Code::ClockSkew,
                Distrust::Authority => Code::CertificateRefused,
            };
            let message = format!("{own} cannot connect to {name}: {because}");
            Some(Problem::new(code, Severity::Error, Some(name), message, raftctl("explain").with(code)))
        };
        apart.filter_map(problem).collect()
    }

    /// Members that know of the removal of this leader, although a majority follows it. That majority runs on old data.
    pub(crate) fn members_with_other_history(&self) -> Vec<Problem> {
        let core = self.replica.core();
        let is_leading = self.replica.is_leader() && core.config().is_member(core.id()) && !self.is_reported_removed();
        let members = self.removed_by.iter().filter(|_| is_leading).filter_map(|id| core.config().member(*id));
        let problem = |name: &str| {
            let own = self.name_of(core.id());
            let message =
                format!("{name} knows that {own}, the leader, was removed, so {own} has an old copy of its data");
            let fix = (
                format!("stop writing, and keep the data of {name}, which is newer: "),
                raftctl("explain").with(Code::ReplicasDiffer),
            );
            Problem::new(Code::ReplicasDiffer, Severity::Error, Some(name), message, fix)
        };
        members.map(|member| problem(&member.name)).collect()
    }
}
