//! Carries out a change through the leader, and writes the settings of a stopped node. After an interruption, the same
//! may be done again.

use std::error::Error;
use std::net::UdpSocket;
use std::time::Duration;

use raftctl_client::view::ClusterView;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::api::MemberChange;
use raftctl_raft::{Config, Member};
use raftctl_storage::layout::NodeFile;
use raftctl_transport::free_port;

use super::failures::unknown_member;
use super::local::LocalNode;
use super::operator::{Membership, Operator};
use super::plan::action::Change;
use super::plan::pods::assignment;
pub use super::plan::safety::needs_every_voter;
use super::spec::{NodeConfig, at_port};
use super::work_error::WorkError;

/// Time to wait for an answer of another voter, which can then become the leader.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs under the permit, before the member with this name loses its vote.
type Prepare<'a> = &'a dyn Fn(&Config, &str) -> Result<(), Failure>;

/// Makes a change. One that takes a vote holds the stop permit meanwhile.
pub fn carry_out(membership: &dyn Membership, change: &Change, prepare: Prepare<'_>) -> Result<(), Failure> {
    let Some(node) = change.takes_vote_of() else { return send(membership, change, prepare) };
    membership.take_permit_to_leave(node)?;
    let result = send(membership, change, prepare);
    match &result {
        Ok(()) if matches!(change, Change::Demote(_)) => membership.return_stop_permit()?,
        // After an unknown outcome, the node may still lose its vote.
        Err(failure) if matches!(failure.exit, Exit::Unknown | Exit::Interrupted) => {}
        // The permit of a removed node holds up nobody, and any other one expires.
        _ => drop(membership.return_stop_permit()),
    }
    result
}

fn send(membership: &dyn Membership, change: &Change, prepare: Prepare<'_>) -> Result<(), Failure> {
    let (name, request): (_, fn(_) -> _) = match change {
        Change::Promote(name) => (name, MemberChange::Promote),
        Change::Demote(name) => (name, MemberChange::Demote),
        Change::Remove(name) => (name, MemberChange::Remove),
        Change::Settings(values) => {
            let wanted: Vec<String> = values.iter().map(|(key, value)| assignment(key, value)).collect();
            return membership.change_settings(&wanted);
        }
    };
    let config = membership.config()?;
    let member = match config.member_named(name) {
        Some(member) => member,
        None if matches!(change, Change::Remove(_)) => return Ok(()),
        None => return Err(unknown_member(name)),
    };
    if change.takes_vote_of().is_some() {
        prepare(&config, name)?;
    }
    membership.change(&change.step().text(), request(member.id))
}

/// If this node leads, transfers its leadership to a node that is not in `leaving`.
pub(crate) fn hand_over_leadership(
    operator: &dyn Operator,
    config: &Config,
    name: &str,
    leaving: &[String],
) -> Result<(), Failure> {
    if operator.leader()?.is_none_or(|leader| leader != name) {
        return Ok(());
    }
    let stays = |member: &&Member| config.is_voter(member.id) && member.name != name && !leaving.contains(&member.name);
    let successor = |report: &ClusterView| {
        let answers = |name: &str| report.members.iter().any(|member| member.name == name && member.reachable);
        config.members.iter().filter(stays).find(|member| answers(&member.name)).map(|member| member.name.clone())
    };
    let report = operator.watch(ANSWER_TIMEOUT, &|report| successor(report).is_some())?;
    operator.transfer_leadership(successor(&report).as_deref())?;
    Ok(())
}

/// The new configuration of a stopped node cannot be written.
#[derive(Debug)]
pub struct NotWritten {
    pub node: String,
    pub source: Box<dyn Error>,
}

impl From<NotWritten> for WorkError {
    fn from(NotWritten { node, source }: NotWritten) -> WorkError {
        WorkError::Settings { node, source }
    }
}

/// Writes the configuration with which a stopped node starts next. If `config` has no listen address, the node keeps
/// its addresses. Port 0 in it becomes a free port.
///
/// # Errors
/// The node's file cannot be read or written, or no port is free.
pub fn write(node: &LocalNode, config: &NodeConfig) -> Result<(), NotWritten> {
    write_file(node, config).map_err(|source| NotWritten { node: node.name.clone(), source })
}

fn write_file(node: &LocalNode, config: &NodeConfig) -> Result<(), Box<dyn Error>> {
    let file = NodeFile::read(&node.directory)?;
    let listen = match config.listen {
        None => file.listen.parse()?,
        Some(address) if address.port() != 0 => address,
        Some(address) => free_port::bind(address, UdpSocket::bind)?.local_addr()?,
    };
    let advertise = match &config.advertise {
        Some(advertise) => advertise.clone(),
        None if config.listen.is_none() => file.advertise.clone(),
        // Others cannot connect to an unspecified address, so the host in the advertised address stays.
        None if listen.ip().is_unspecified() => at_port(&file.advertise, listen.port()),
        None => listen.to_string(),
    };
    let NodeConfig { http, etcd, storage, .. } = *config;
    config.write_beside_node_file(&node.directory)?;
    let new = NodeFile { listen: listen.to_string(), advertise, http, etcd, storage, ..file };
    Ok(new.write(&node.directory)?)
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, NodeId};

    use super::*;

    #[test]
    fn a_node_that_listens_on_all_addresses_keeps_its_advertised_host() {
        let home = tempfile::tempdir().unwrap();
        let node = LocalNode { name: "n1".to_owned(), directory: home.path().to_path_buf() };
        let before = NodeFile {
            cluster: "demo".to_owned(),
            cluster_id: ClusterId(7),
            id: NodeId(1),
            name: "n1".to_owned(),
            listen: "0.0.0.0:1".to_owned(),
            advertise: "n1.example:1".to_owned(),
            http: None,
            etcd: None,
            peers: Default::default(),
            storage: Default::default(),
        };
        let written = |listen: Option<&str>| {
            before.write(&node.directory).unwrap();
            write(&node, &NodeConfig { listen: listen.map(|text| text.parse().unwrap()), ..NodeConfig::default() })
                .unwrap();
            let NodeFile { listen, advertise, .. } = NodeFile::read(&node.directory).unwrap();
            (listen, advertise)
        };
        let expected = |listen: &str, advertise: &str| (listen.to_owned(), advertise.to_owned());
        assert_eq!(written(None), expected("0.0.0.0:1", "n1.example:1"));
        assert_eq!(written(Some("0.0.0.0:2")), expected("0.0.0.0:2", "n1.example:2"));
        assert_eq!(written(Some("127.0.0.1:2")), expected("127.0.0.1:2", "127.0.0.1:2"));
    }
}
