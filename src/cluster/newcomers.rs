//! Lets nodes of this machine join a cluster or leave it. They need the same tokens and membership changes as nodes on
//! other machines.
//!
//! Each function may be called again after an interruption: a node that has joined already is only started, and a node
//! that was removed already is only stopped.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use raftctl_client::view::ClusterReport;
use raftctl_kv::api::problems::Problem;
use raftctl_kv::api::{MemberChange, MemberKind, ProblemKind};
use raftctl_raft::{Config, Member};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::free_port;
use raftctl_transport::identity::{Identity, Subject};

use super::local::{self, LocalCluster, LocalNode, Unreadable};
use super::operator::{NewNode, Operator};
use super::place;
use super::progress::Progress;
use super::rolling::{check_interrupt, wait_caught_up, wait_for_program};
use super::spec::{NodeConfig, at_port, with_advertised_port};
use super::start::start;
use super::stop::{remove_directory, retire, stop_removed};
use super::work_error::WorkError;

/// Time for a new node to join, catch up and become a voter.
const VOTE_TIMEOUT: Duration = Duration::from_secs(60);

/// Time to wait for an answer of another voter, which can then become the leader.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Lets a node join, and waits until it has its role. `before_start` may change the node's directory before the node
/// starts. Returns the name of the node.
///
/// # Errors
/// The cluster does not admit the node, or the node does not start or does not catch up in time.
pub fn add<O: Operator>(
    operator: &O,
    wanted: &NewNode<'_>,
    before_start: impl FnOnce(&LocalNode) -> Result<(), WorkError<O::Error>>,
) -> Result<String, WorkError<O::Error>> {
    let timeout = operator.timeout_or(VOTE_TIMEOUT);
    let joined = wanted.name.map(|name| find_joined(operator, name)).transpose()?.flatten();
    let node = match joined {
        Some(node) => node,
        None => {
            let node = admit(operator, wanted, timeout)?;
            before_start(&node)?;
            node
        }
    };
    if !local::is_node_running(&node) {
        let on_progress = |progress: Progress<'_>| operator.report_progress(progress);
        start(&operator.cluster().directory, std::slice::from_ref(&node), &on_progress)?;
    }
    wait_for_role(operator, &node, wanted)?;
    Ok(node.name)
}

/// Waits until a node that has joined and started has its role.
///
/// # Errors
/// The node does not catch up in time.
pub fn wait_for_role<O: Operator>(
    operator: &O,
    node: &LocalNode,
    wanted: &NewNode<'_>,
) -> Result<(), WorkError<O::Error>> {
    let timeout = operator.timeout_or(VOTE_TIMEOUT);
    if wanted.is_learner {
        wait_caught_up(operator, node, timeout)?;
    } else {
        wait_for_vote(operator, node, wanted.replaces, timeout)?;
    }
    wait_for_program(operator, node, timeout)?;
    operator.report_progress(Progress::Joined { node: &node.name, votes: !wanted.is_learner });
    Ok(())
}

fn wait_for_vote<O: Operator>(
    operator: &O,
    node: &LocalNode,
    replaces: Option<&str>,
    timeout: Duration,
) -> Result<(), WorkError<O::Error>> {
    let votes = |view: &ClusterReport| {
        let own = view.members.iter().find(|member| member.name == node.name);
        let has_left = |old: &str| view.members.iter().all(|member| member.name != old);
        own.is_some_and(|member| member.reachable && member.kind() == Some(MemberKind::Voter))
            && replaces.is_none_or(has_left)
    };
    let is_finished =
        |view: &ClusterReport| operator.is_interrupted() || votes(view) || snapshot_problem(view).is_some();
    let report = operator.watch_newcomer(&node.name, timeout, &is_finished).map_err(WorkError::RequestFailed)?;
    check_interrupt(operator)?;
    match votes(&report) {
        true => Ok(()),
        false => Err(WorkError::NotPromoted { node: node.name.clone(), report: Box::new(report) }),
    }
}

/// The problem of a leader that cannot write the snapshot that a new node needs.
pub fn snapshot_problem(view: &ClusterReport) -> Option<&Problem> {
    let is_it = |problem: &&Problem| problem.kind() == ProblemKind::SnapshotUnwritten && problem.node == view.leader;
    view.problems.iter().find(is_it)
}

/// The node of this name, if it has joined already. If its joining was interrupted on this machine, removes the member,
/// so that the node can join again.
///
/// # Errors
/// There is such a member, but it has no directory on this machine. It may run on another one.
fn find_joined<O: Operator>(operator: &O, name: &str) -> Result<Option<LocalNode>, WorkError<O::Error>> {
    let config = operator.config().map_err(WorkError::RequestFailed)?;
    let Some(member) = config.member_named(name) else { return Ok(None) };
    if let Some(node) = local::nodes(operator.cluster())?.into_iter().find(|node| node.name == name) {
        return Ok(Some(node));
    }
    if !was_interrupted(operator.cluster(), member) {
        return Err(WorkError::NotOnThisMachine(name.to_owned()));
    }
    operator.change(&format!("remove {name}"), MemberChange::Remove(member.id)).map_err(WorkError::RequestFailed)?;
    Ok(None)
}

/// Whether a command that let this member join was killed on this machine. Then the member can never run, because only
/// the unfinished directory has its key.
fn was_interrupted(cluster: &LocalCluster, member: &Member) -> bool {
    let unfinished = place::interrupted(&cluster.directory.join("nodes").join(&member.name));
    let identity = unfinished.and_then(|directory| Identity::load(&layout::identity_dir(&directory)).ok());
    identity.is_some_and(|identity| *identity.subject() == Subject::Node(member.id))
}

/// The first free name of the form `n4`, from the next id on.
fn free_name(cluster: &LocalCluster, config: &Config) -> Result<String, Unreadable> {
    let existing = local::nodes_with_removed(cluster)?;
    let is_taken =
        |name: &String| config.member_named(name).is_some() || existing.iter().any(|node| node.name == *name);
    let mut names = (config.next_id.0..).map(|number| format!("n{number}"));
    Ok(names.find(|name| !is_taken(name)).expect("numbers do not end"))
}

/// Lets the cluster admit the node, and creates its directory, but does not start it. Like the first node, it listens
/// either for this machine only or for all machines.
fn admit<O: Operator>(operator: &O, wanted: &NewNode<'_>, timeout: Duration) -> Result<LocalNode, WorkError<O::Error>> {
    let cluster = operator.cluster();
    let name = match wanted.name {
        Some(name) => name.to_owned(),
        None => free_name(cluster, &operator.config().map_err(WorkError::RequestFailed)?)?,
    };
    let first = local::nodes(cluster)?.iter().find_map(|node| NodeFile::read(&node.directory).ok());
    let listens = first.as_ref().and_then(|file| file.listen.parse().ok());
    let host = listens.map_or(IpAddr::from(Ipv4Addr::LOCALHOST), |address: SocketAddr| address.ip());
    let listen = with_advertised_port(wanted.listen.unwrap_or(SocketAddr::new(host, 0)), wanted.advertise);
    let (listen, advertised) = match first.filter(|_| wanted.advertise.is_none() && listen.ip().is_unspecified()) {
        Some(first) => advertised_like(&first, listen),
        None => (listen, None),
    };
    let node = NewNode { listen: Some(listen), advertise: wanted.advertise.or(advertised.as_deref()), ..*wanted };
    operator.admit(&name, &node, timeout).map_err(WorkError::RequestFailed)
}

/// The addresses of a node that listens on all addresses of this machine: the listen address with a free port, and the
/// address at which others connect. The latter has the host of the first node.
fn advertised_like(first: &NodeFile, listen: SocketAddr) -> (SocketAddr, Option<String>) {
    let picked = free_port::bind(listen, UdpSocket::bind).and_then(|socket| socket.local_addr());
    // If the port is taken, the attempt to join reports it.
    let listen = picked.unwrap_or(listen);
    (listen, Some(at_port(&first.advertise, listen.port())))
}

/// The configuration of a node that no file describes: that of the cluster's first node, with other ports.
///
/// # Errors
/// The nodes cannot be listed.
pub fn default_config(cluster: &LocalCluster) -> Result<NodeConfig, Unreadable> {
    let files =
        local::nodes(cluster)?.into_iter().filter_map(|node| Some((NodeFile::read(&node.directory).ok()?, node)));
    let first = files.min_by_key(|(file, _)| file.id);
    let first = first.map(|(file, node)| NodeConfig::in_directory(&node.directory, &file)).unwrap_or_default();
    Ok(NodeConfig { listen: None, ..first.on_free_ports() })
}

/// Frees the directory of a new node that has the name of a removed one: renames the old directory, or deletes it with
/// `purge`.
///
/// # Errors
/// The old node is still running, or its directory cannot be moved.
pub fn clear_directory<O: Operator>(operator: &O, name: &str, purge: bool) -> Result<(), WorkError<O::Error>> {
    let directory = operator.cluster().directory.join("nodes").join(name);
    let Ok(NodeFile { id, .. }) = NodeFile::read(&directory) else { return Ok(()) };
    if operator.config().map_err(WorkError::RequestFailed)?.member(id).is_some() {
        return Ok(());
    }
    let node = LocalNode { name: name.to_owned(), directory: directory.clone() };
    stop_removed(&node, &|progress| operator.report_progress(progress))?;
    if purge {
        return Ok(remove_directory(&directory)?);
    }
    // Ids are never used again. A directory with a dot in its name does not count as a node.
    let renamed = directory.with_file_name(format!("{name}.id{}", id.0));
    fs::rename(&directory, &renamed).map_err(|source| WorkError::Rename { from: directory, source })?;
    operator.report_progress(Progress::Renamed { node: name, to: &renamed });
    Ok(())
}

/// Removes a node from the cluster. If the node leads, it first transfers its leadership to a node that is not in
/// `leaving`.
///
/// # Errors
/// The cluster refuses, or the node is still running.
pub fn remove<O: Operator>(operator: &O, name: &str, leaving: &[&str], purge: bool) -> Result<(), WorkError<O::Error>> {
    let config = operator.config().map_err(WorkError::RequestFailed)?;
    if let Some(member) = config.member_named(name) {
        hand_over_leadership(operator, &config, name, leaving)?;
        operator
            .change(&format!("remove {name}"), MemberChange::Remove(member.id))
            .map_err(WorkError::RequestFailed)?;
    }
    clean_up(operator, name, purge)
}

/// Stops a removed node on this machine, and deletes its data with `purge`.
///
/// # Errors
/// The node is still running, or its data cannot be removed.
pub fn clean_up<O: Operator>(operator: &O, name: &str, purge: bool) -> Result<(), WorkError<O::Error>> {
    // `nodes` leaves out a node whose process has already noted the removal.
    match local::nodes_with_removed(operator.cluster())?.iter().find(|node| node.name == name) {
        Some(node) => Ok(retire(node, purge, &|progress| operator.report_progress(progress))?),
        None => Ok(()),
    }
}

/// If this node leads, transfers its leadership to a node that is not in `leaving`.
///
/// # Errors
/// No other node becomes the leader.
pub fn hand_over_leadership<O: Operator>(
    operator: &O,
    config: &Config,
    name: &str,
    leaving: &[&str],
) -> Result<(), WorkError<O::Error>> {
    if operator.leader().map_err(WorkError::RequestFailed)?.is_none_or(|leader| leader != name) {
        return Ok(());
    }
    let stays = |one: &&Member| config.is_voter(one.id) && one.name != name && !leaving.contains(&one.name.as_str());
    let next = |now: &ClusterReport| {
        let answers = |name: &str| now.members.iter().any(|one| one.name == name && one.reachable);
        config.members.iter().filter(stays).find(|one| answers(&one.name)).map(|one| one.name.clone())
    };
    let now = operator.watch(ANSWER_TIMEOUT, &|now| next(now).is_some()).map_err(WorkError::RequestFailed)?;
    operator.transfer_leadership(next(&now).as_deref()).map_err(WorkError::RequestFailed)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, NodeId, StorageId};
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
        assert!(matches!(&asked, WorkError::RequestFailed(what) if what == "remove n4"), "{asked:?}");
        assert!(Place::take(&directory, NODE_FILE).is_ok(), "the next attempt can use the directory");
    }
}
