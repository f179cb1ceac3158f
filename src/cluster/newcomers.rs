//! Creates the directory of a node that joins a cluster on this machine, and waits for the role of any new node. A local
//! node needs the same token and membership changes as one on another machine.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use raftctl_client::view::ClusterView;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::problems::Problem;
use raftctl_kv::api::{MemberChange, MemberKind};
use raftctl_raft::{Member, NodeId};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::free_port;
use raftctl_transport::identity::{Identity, Subject};

use super::carry_out::write;
use super::local::{self, LocalCluster, LocalNode};
use super::operator::Operator;
use super::place;
use super::progress::{OnProgress, Progress};
use super::rolling::{check_interrupt, wait_caught_up, wait_for_program};
use super::spec::{MemberRole, NodeConfig, at_port, with_advertised_port};
use super::steps::JoiningNode;
use super::stop::{note_stopped, remove_directory, stop_removed};
use super::work_error::WorkError;

/// Time for a new node to join, catch up and become a voter.
const VOTE_TIMEOUT: Duration = Duration::from_secs(60);

/// A node that asks its cluster to admit it.
#[derive(Clone, Copy, Debug)]
pub struct Applicant<'a> {
    pub node: &'a JoiningNode,
    pub listen: SocketAddr,
    pub advertise: Option<&'a str>,
    pub timeout: Duration,
}

/// Lets the cluster admit a node, and creates the node's directory.
pub type Admit<'a> = &'a dyn Fn(Applicant<'_>) -> Result<LocalNode, Failure>;

/// Creates the directory of a new node, but does not start it. A node that has joined already stays as it is. `purge`:
/// the data of a removed node with the same name is deleted.
pub fn create(operator: &dyn Operator, node: &JoiningNode, purge: bool, admit: Admit<'_>) -> Result<(), WorkError> {
    clear_directory(operator, &node.name, purge)?;
    let replaces_namesake = node.replaces.as_ref() == Some(&node.name);
    if !replaces_namesake && find_joined(operator, &node.name)?.is_some() {
        return Ok(());
    }
    let (listen, advertise) = addresses(operator.cluster(), &node.config)?;
    let timeout = operator.timeout_or(VOTE_TIMEOUT);
    let admitted = admit(Applicant { node, listen, advertise: advertise.as_deref(), timeout })?;
    // Without a listen address, `write` keeps the addresses with which the node has joined.
    Ok(write(&admitted, &NodeConfig { listen: None, ..node.config.clone() })?)
}

/// Waits until a node that has joined and started has its role, and the member that it `replaces` has left.
pub fn wait_for_role(
    operator: &dyn Operator,
    node: &str,
    role: MemberRole,
    replaces: Option<&str>,
) -> Result<(), WorkError> {
    let timeout = operator.timeout_or(VOTE_TIMEOUT);
    let votes = role == MemberRole::Voter;
    if votes {
        wait_for_vote(operator, node, replaces, timeout)?;
    } else {
        wait_caught_up(operator, node, timeout)?;
    }
    wait_for_program(operator, node, timeout)?;
    operator.report_progress(Progress::Joined { node, votes });
    Ok(())
}

fn wait_for_vote(
    operator: &dyn Operator,
    node: &str,
    replaces: Option<&str>,
    timeout: Duration,
) -> Result<(), WorkError> {
    let votes = |view: &ClusterView| {
        let own = view.members.iter().find(|member| member.name == node);
        let has_left = |old: &str| view.members.iter().all(|member| member.name != old);
        own.is_some_and(|member| member.reachable && member.role == Some(MemberKind::Voter))
            && replaces.is_none_or(has_left)
    };
    let is_finished = |view: &ClusterView| operator.is_interrupted() || votes(view) || snapshot_problem(view).is_some();
    let report = operator.watch_newcomer(node, timeout, &is_finished)?;
    check_interrupt(operator)?;
    match votes(&report) {
        true => Ok(()),
        false => Err(WorkError::NotPromoted { node: node.to_owned(), report: Box::new(report) }),
    }
}

/// The problem of a leader that cannot write the snapshot that a new node needs.
pub fn snapshot_problem(view: &ClusterView) -> Option<&Problem> {
    let is_it = |problem: &&Problem| problem.code == Code::SnapshotUnwritten && problem.node == view.leader;
    view.problems.iter().find(is_it)
}

/// The node of this name, if it has joined already. If its joining was interrupted on this machine, removes the member,
/// so that the node can join again.
///
/// # Errors
/// There is such a member, but it has no directory on this machine. It may run on another one.
fn find_joined(operator: &dyn Operator, name: &str) -> Result<Option<LocalNode>, WorkError> {
    let config = operator.config()?;
    let Some(member) = config.member_named(name) else { return Ok(None) };
    if let Some(node) = local::nodes(operator.cluster())?.into_iter().find(|node| node.name == name) {
        return Ok(Some(node));
    }
    if !was_interrupted(operator.cluster(), member) {
        return Err(WorkError::NotOnThisMachine(name.to_owned()));
    }
    operator.change(&format!("remove {name}"), MemberChange::Remove(member.id))?;
    Ok(None)
}

/// Whether a command that let this member join was killed on this machine. Then the member can never run, because only
/// the unfinished directory has its key.
fn was_interrupted(cluster: &LocalCluster, member: &Member) -> bool {
    let unfinished = place::interrupted(&cluster.directory.join("nodes").join(&member.name));
    let identity = unfinished.and_then(|directory| Identity::load(&layout::identity_dir(&directory)).ok());
    identity.is_some_and(|identity| *identity.subject() == Subject::Node(member.id))
}

/// The listen address of a new node, and any other one that it advertises. Like the first node, it listens either for
/// this machine only or for all machines.
fn addresses(cluster: &LocalCluster, wanted: &NodeConfig) -> Result<(SocketAddr, Option<String>), WorkError> {
    let first = local::nodes(cluster)?.iter().find_map(|node| NodeFile::read(&node.directory).ok());
    let listens = first.as_ref().and_then(|file| file.listen.parse().ok());
    let host = listens.map_or(IpAddr::from(Ipv4Addr::LOCALHOST), |address: SocketAddr| address.ip());
    let listen = with_advertised_port(wanted.listen.unwrap_or(SocketAddr::new(host, 0)), wanted.advertise.as_deref());
    Ok(match first.filter(|_| wanted.advertise.is_none() && listen.ip().is_unspecified()) {
        Some(first) => advertised_like(&first, listen),
        None => (listen, wanted.advertise.clone()),
    })
}

/// The addresses of a node that listens on all addresses of this machine: the listen address with a free port, and the
/// address at which others connect. The latter has the host of the first node.
fn advertised_like(first: &NodeFile, listen: SocketAddr) -> (SocketAddr, Option<String>) {
    let picked = free_port::bind(listen, UdpSocket::bind).and_then(|socket| socket.local_addr());
    // If the port is taken, the attempt to join reports it.
    let listen = picked.unwrap_or(listen);
    (listen, Some(at_port(&first.advertise, listen.port())))
}

/// Frees the directory of a new node that has the name of a removed one: renames the old directory, or deletes it with
/// `purge`.
///
/// # Errors
/// The old node is still running, or its directory cannot be moved.
fn clear_directory(operator: &dyn Operator, name: &str, purge: bool) -> Result<(), WorkError> {
    let directory = operator.cluster().directory.join("nodes").join(name);
    let Ok(NodeFile { id, .. }) = NodeFile::read(&directory) else { return Ok(()) };
    if operator.config()?.member(id).is_some() {
        return Ok(());
    }
    let node = LocalNode { name: name.to_owned(), directory: directory.clone() };
    stop_removed(&node, &|progress| operator.report_progress(progress))?;
    if purge {
        return Ok(remove_directory(&directory)?);
    }
    set_aside(&node, id, &|progress| operator.report_progress(progress))
}

/// Stops a node that no cluster needs, and renames its directory, unless that has nothing to keep.
///
/// # Errors
/// The node is still running, or its directory cannot be moved.
pub fn set_aside(node: &LocalNode, id: NodeId, on_progress: OnProgress<'_>) -> Result<(), WorkError> {
    let LocalNode { name, directory } = node;
    // A supervisor would otherwise start the new node before that has its settings.
    note_stopped(node, on_progress);
    stop_removed(node, on_progress)?;
    if !directory.exists() || place::blocking_files(directory, place::NODE_FILE).is_ok_and(|files| files.is_empty()) {
        return Ok(());
    }
    // Ids are never used again. A directory with a dot in its name does not count as a node.
    let renamed = directory.with_file_name(format!("{name}.id{}", id.0));
    fs::rename(directory, &renamed).map_err(|source| WorkError::Rename { from: directory.clone(), source })?;
    on_progress(Progress::Renamed { node: name, to: &renamed });
    Ok(())
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, Config, StorageId};
    use raftctl_transport::identity::Authority;

    use super::*;
    use crate::place::{NODE_FILE, Place};
    use crate::testing::TestOperator;

    #[test]
    fn a_member_that_may_be_joining_on_another_machine_is_not_removed() {
        let home = tempfile::tempdir().unwrap();
        let (name, address) = ("n4".to_owned(), "10.0.0.4:7101".to_owned());
        let member = Member { id: NodeId(4), name, address, storage: StorageId(4) };
        let mut operator = TestOperator::new(home.path(), &|| unreachable!("the configuration shows all of it"));
        operator.config = Config::of(vec![member], vec![NodeId(4)]);
        let refused = find_joined(&operator, "n4").unwrap_err();
        assert!(matches!(&refused, WorkError::NotOnThisMachine(node) if node == "n4"), "{refused:?}");
        assert_eq!(find_joined(&operator, "n5").unwrap(), None);
    }

    #[test]
    fn a_member_whose_joining_was_interrupted_here_is_removed_to_join_again() {
        let home = tempfile::tempdir().unwrap();
        let (name, address) = ("n4".to_owned(), "127.0.0.1:7104".to_owned());
        let member = Member { id: NodeId(4), name, address, storage: StorageId(4) };
        let mut operator = TestOperator::new(home.path(), &|| unreachable!("the configuration shows all of it"));
        operator.config = Config::of(vec![member], vec![NodeId(4)]);
        let directory = home.path().join("nodes/n4");
        let place = Place::take(&directory, NODE_FILE).unwrap();
        let identity = Authority::create("demo", ClusterId(7)).unwrap().issue_node(NodeId(4), &[]).unwrap();
        identity.save(&layout::identity_dir(&place.staging_dir())).unwrap();
        let joining = find_joined(&operator, "n4").unwrap_err();
        assert!(matches!(joining, WorkError::NotOnThisMachine(_)), "another command lets it join now: {joining:?}");
        // A killed command releases its lock, and leaves its files.
        place.keep();
        let asked = find_joined(&operator, "n4").unwrap_err();
        assert!(matches!(&asked, WorkError::RequestFailed(failure) if failure.what == "remove n4"), "{asked:?}");
        assert!(Place::take(&directory, NODE_FILE).is_ok(), "the next attempt can use the directory");
    }
}
