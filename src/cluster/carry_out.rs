//! Carries out one of the `steps` on a running cluster. After an interruption, the same step may be carried out again.

use std::error::Error;
use std::net::UdpSocket;
use std::path::PathBuf;
use std::time::Duration;

use super::local::{self, LocalNode};
use super::newcomers;
use super::operator::{NewNode, Operator};
use super::order::NodeUpdate;
pub use super::plan::safety::needs_every_voter;
use raftctl_kv::api::MemberChange;
use raftctl_raft::{Config, Member};
use raftctl_storage::layout::NodeFile;
use raftctl_transport::free_port;

use super::rolling::{self, RestartOptions};
use super::spec::{MemberRole, NodeConfig, at_port};
use super::steps::{JoiningNode, Step};
use super::work_error::WorkError;

/// Time for a learner to catch up before it becomes a voter.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

/// Carries out one step. Returns the name of the node that has joined, if one has. `leaving`: all nodes that the whole
/// change removes; none of them becomes the leader. `purge`: the data of removed nodes is deleted.
///
/// # Errors
/// The step was not completed. It may be carried out again.
pub fn carry_out<O: Operator>(
    operator: &O,
    step: &Step,
    leaving: &[&str],
    purge: bool,
) -> Result<Option<String>, WorkError<O::Error>> {
    match step {
        Step::Add => {
            let config = newcomers::default_config(operator.cluster())?;
            return newcomers::add(operator, &NewNode::default(), |node| Ok(write(node, &config)?)).map(Some);
        }
        Step::Join(newcomer) => {
            join(operator, newcomer, purge)?;
            return Ok(Some(newcomer.name.clone()));
        }
        Step::Restart(updates) => restart(operator, updates)?,
        Step::RestartUnchanged(names) => {
            let restart_node = |node: &LocalNode| rolling::restart_here(operator, node, || Ok(()));
            let options = RestartOptions { restart_node: &restart_node, may_block_writes: false };
            rolling::restart(operator, nodes_named(operator, names)?, &options)?;
        }
        Step::Settings(values) => {
            let wanted: Vec<String> = values.iter().map(|(key, value)| format!("{key}={value}")).collect();
            operator.change_settings(&wanted).map_err(WorkError::RequestFailed)?;
        }
        Step::Remove(name) => newcomers::remove(operator, name, leaving, purge)?,
        Step::Demote(name) => {
            let config = operator.config().map_err(WorkError::RequestFailed)?;
            newcomers::hand_over_leadership(operator, &config, name, leaving)?;
            let change = MemberChange::Demote(member(&config, name)?.id);
            operator.change(&step.text(), change).map_err(WorkError::RequestFailed)?;
        }
        Step::Promote(name) => {
            // The node may run on another machine. So this function does not look for its directory.
            let node = LocalNode { name: name.clone(), directory: PathBuf::new() };
            rolling::wait_caught_up(operator, &node, operator.timeout_or(CATCH_UP_TIMEOUT))?;
            let config = operator.config().map_err(WorkError::RequestFailed)?;
            let change = MemberChange::Promote(member(&config, name)?.id);
            operator.change(&step.text(), change).map_err(WorkError::RequestFailed)?;
        }
    }
    Ok(None)
}

fn member<'a, E>(config: &'a Config, name: &str) -> Result<&'a Member, WorkError<E>> {
    config.member_named(name).ok_or_else(|| WorkError::UnknownNode(name.to_owned()))
}

fn join<O: Operator>(operator: &O, newcomer: &JoiningNode, purge: bool) -> Result<(), WorkError<O::Error>> {
    let JoiningNode { name, role, replaces, config } = newcomer;
    newcomers::clear_directory(operator, name, purge)?;
    let wanted = NewNode {
        name: Some(name),
        listen: config.listen,
        advertise: config.advertise.as_deref(),
        replaces: replaces.as_deref(),
        is_learner: *role == MemberRole::Learner,
    };
    // Without a listen address, `write` keeps the addresses with which the node has joined.
    let config = NodeConfig { listen: None, ..config.clone() };
    newcomers::add(operator, &wanted, |node| Ok(write(node, &config)?))?;
    match replaces {
        Some(old) => newcomers::clean_up(operator, old, purge),
        None => Ok(()),
    }
}

/// The nodes on this machine with these names, in the same order.
fn nodes_named<'a, O: Operator>(
    operator: &O,
    names: impl IntoIterator<Item = &'a String>,
) -> Result<Vec<LocalNode>, WorkError<O::Error>> {
    let here = local::nodes(operator.cluster())?;
    let node = |name: &String| {
        let found = here.iter().find(|node| node.name == *name).cloned();
        found.ok_or_else(|| WorkError::UnknownNode(name.clone()))
    };
    names.into_iter().map(node).collect()
}

fn restart<O: Operator>(operator: &O, updates: &[NodeUpdate]) -> Result<(), WorkError<O::Error>> {
    let nodes = nodes_named(operator, updates.iter().map(|one| &one.name))?;
    let config = |node: &LocalNode| updates.iter().find(|one| one.name == node.name).map(|one| &one.config);
    let restart_node = |node: &LocalNode| {
        rolling::restart_here(operator, node, || Ok(config(node).map_or(Ok(()), |config| write(node, config))?))
    };
    let may_block_writes = needs_every_voter(&operator.config().map_err(WorkError::RequestFailed)?);
    rolling::restart(operator, nodes, &RestartOptions { restart_node: &restart_node, may_block_writes })
}

/// The new configuration of a stopped node cannot be written.
#[derive(Debug)]
pub struct NotWritten {
    pub node: String,
    pub source: Box<dyn Error>,
}

impl<E> From<NotWritten> for WorkError<E> {
    fn from(NotWritten { node, source }: NotWritten) -> WorkError<E> {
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
