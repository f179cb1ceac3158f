//! The nodes that form a cluster with this one, and the messages between them.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_cluster::spec::{MemberRole, NODES_MAX, Spec};
use raftctl_diagnostic::{Code, Failure};
use raftctl_formation::{Presence, ordinal};
use raftctl_peers::channel::Secret;
use raftctl_peers::kubernetes::StatefulSet;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::Authority;
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use super::{Args, cluster_of, pod_file};
use crate::Context;
use crate::connection::remote;
use crate::targets::node_settings::{self, NodeFlags, Sources};

/// Port of a pod: UDP for Raft, and TCP for its peers' questions.
pub(super) const POD_PORT: u16 = 7101;

/// Time for a peer to say whether it has data.
const PRESENCE_TIMEOUT: Duration = Duration::from_secs(3);

/// Time for an answer that needs the leader. It is longer than the member's own limit, so that no request outlives its
/// sender's wait.
const LEADER_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Request {
    pub from: String,
    /// An outdated address may lead to another peer, whose answer must not count twice.
    pub to: String,
    pub question: Question,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Question {
    Presence,
    /// The sender wants to join in this role.
    Token(MemberRole),
    /// Whether the peer's cluster has a leader, or needs no other node to elect one.
    IsAlive,
    /// Whether the member with this id was removed from the cluster with this id.
    WasRemoved {
        cluster: String,
        id: u64,
    },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Reply {
    Presence(Presence),
    Token(String),
    IsAlive(bool),
    /// False if that is unknown.
    WasRemoved(bool),
    /// The member cannot reach a leader.
    NoLeader,
    Refused(String),
}

/// This node and its peers.
pub(super) struct Group {
    pub cluster: String,
    pub name: String,
    pub directory: PathBuf,
    /// The cluster file, with an entry for this node.
    pub file: Option<Spec>,
    /// The node's settings, with its addresses.
    pub flags: NodeFlags,
    pub listen: SocketAddr,
    pub advertise: String,
    pub secret: Secret,
    pub set: Option<StatefulSet>,
    /// Whether the node had the CA key at its start, which only voters get.
    was_voter: bool,
    /// The addresses of all nodes by name; empty in a StatefulSet.
    listed: BTreeMap<String, String>,
}

fn invalid(what: String) -> Failure {
    Failure::new(Code::InvalidSettings, what)
}

impl Group {
    pub fn of(context: &Context, arguments: &Args, secret: &Path) -> Result<Group, Failure> {
        let mut file = match node_settings::read_file(arguments.config.as_deref()) {
            // Kubernetes stops a pod whose hook fails, and the file may be for a newer version by now.
            Err(_) if arguments.pre_stop => None,
            read => read?,
        };
        let cluster = cluster_of(context, file.as_ref()).to_owned();
        let (mut flags, environment) = (arguments.settings.clone(), NodeFlags::in_environment(&context.environment));
        let host = rustix::system::uname().nodename().to_string_lossy().to_lowercase();
        let name = arguments.name.clone().unwrap_or_else(|| host.split('.').next().unwrap_or_default().to_owned());
        let set = arguments.stateful_set.as_deref().map(|set| of_pod(set, &name, file.as_mut())).transpose()?;
        let listed = if set.is_some() { BTreeMap::new() } else { listed(file.as_ref(), &flags, &environment)? };
        let address = match &set {
            Some(set) => format!("{}:{POD_PORT}", set.host(&name)),
            None => listed.get(&name).cloned().ok_or_else(|| {
                let names: Vec<&str> = listed.keys().map(String::as_str).collect();
                invalid(format!("{name} is not in the list of peers"))
                    .cause(format!(
                        "the list has: {}",
                        if names.is_empty() { "no node".to_owned() } else { names.join(" ") }
                    ))
                    .fix("list all nodes with --peer NODE=HOST:PORT or in --config FILE, and name this one with --name")
            })?,
        };
        let own = file.as_ref().and_then(|file| Some((file, file.nodes.iter().find(|node| node.name == name)?)));
        if environment.listen.is_none() && own.is_none_or(|(_, node)| node.own.listen.is_none()) {
            flags.listen.get_or_insert_with(|| everywhere(&address).to_string());
        }
        if environment.advertise.is_none() {
            flags.advertise.get_or_insert(address);
        }
        if let Some(set) = set.as_ref().filter(|_| flags.etcd_name.is_empty()) {
            flags.etcd_name = environment.etcd_name.iter().flat_map(|host| set.renamed_hosts(host)).collect();
        }
        let known = NodeFile::read(&arguments.data_dir).ok();
        if let Some(known) = known.filter(|known| (&known.cluster, &known.name) != (&cluster, &name)) {
            return Err(invalid(format!("this directory does not belong to {name} of {cluster}"))
                .cause(format!("it has {} of cluster {}", known.name, known.cluster))
                .fix(
                    "use the names that the directory has, or another directory; this one may have the only copy of its data",
                ));
        }
        let sources = Sources { flags: &flags, environment: &environment, file: own, remembered: None };
        let settings = node_settings::resolve(&sources)?;
        let secret = Secret::new(secret.to_path_buf(), &cluster);
        let directory = std::path::absolute(&arguments.data_dir).unwrap_or_else(|_| arguments.data_dir.clone());
        let (listen, advertise) = (settings.listen, settings.advertise);
        let was_voter = Authority::load(&layout::identity_dir(&directory)).is_ok();
        Ok(Group { cluster, name, directory, file, flags, listen, advertise, secret, set, was_voter, listed })
    }

    /// Compose starts the node as the first process.
    pub fn is_in_container(&self) -> bool {
        self.set.is_some() || std::process::id() == 1
    }

    pub fn role(&self, name: &str) -> MemberRole {
        let mut nodes = self.file.iter().flat_map(|file| &file.nodes);
        nodes.find(|node| node.name == name).map_or(MemberRole::Voter, |node| node.role)
    }

    /// The file, unless this node is a learner and stays one. That one would apply it much later, when a user promotes it.
    pub fn file_to_apply(&self) -> Option<&Spec> {
        self.file.as_ref().filter(|_| self.was_voter || self.role(&self.name) == MemberRole::Voter)
    }

    /// The only node that creates a cluster: the first voter by name.
    pub fn founder(&self) -> Option<String> {
        match &self.set {
            Some(set) => Some(set.pod(0)),
            None => self.listed.keys().find(|name| self.role(name) == MemberRole::Voter).cloned(),
        }
    }

    /// Whether a peer with this name may join.
    ///
    /// # Errors
    /// The Kubernetes API does not say how many replicas there are.
    pub fn lists(&self, name: &str) -> std::io::Result<bool> {
        let Some(set) = &self.set else { return Ok(self.listed.contains_key(name)) };
        let replicas = set.replicas()?;
        Ok(ordinal(&set.name, name).is_some_and(|number| number < replicas))
    }

    /// Whether the StatefulSet has no place for this pod with so many replicas.
    pub fn is_surplus(&self, replicas: usize) -> bool {
        self.set.as_ref().and_then(|set| ordinal(&set.name, &self.name)).is_some_and(|own| own >= replicas)
    }

    /// Names and addresses of the other nodes that may have data.
    ///
    /// # Errors
    /// The Kubernetes API does not say which pods these are.
    pub fn others(&self) -> std::io::Result<Vec<(String, String)>> {
        let mut all: Vec<(String, String)> = self.listed.clone().into_iter().collect();
        if let Some(set) = &self.set {
            let replicas = set.replicas()?;
            if self.is_surplus(replicas) {
                return Err(std::io::Error::other(format!("the StatefulSet has only {replicas} replicas")));
            }
            for (number, pod) in (0..NODES_MAX).map(|number| (number, set.pod(number))) {
                // The volume of a pod that was scaled away may be all that is left of a cluster, and the pod may still run.
                if number < replicas || set.has_claim(&pod)? {
                    all.push((pod.clone(), format!("{}:{POD_PORT}", set.host(&pod))));
                }
            }
        }
        all.retain(|(name, _)| *name != self.name);
        Ok(all)
    }
}

/// Asks these peers at the same time. A peer that does not answer counts as one that refuses.
pub(super) fn ask(group: &Group, peers: &[(String, String)], question: &Question) -> Result<Vec<Reply>, Failure> {
    remote::block_on(async {
        let mut asking = JoinSet::new();
        for (at, (name, address)) in peers.iter().cloned().enumerate() {
            let request =
                serde_json::to_vec(&Request { from: group.name.clone(), to: name, question: question.clone() });
            let (secret, request) = (group.secret.clone(), request.expect("a request is plain data"));
            let time = if matches!(question, Question::Presence) { PRESENCE_TIMEOUT } else { LEADER_TIMEOUT };
            asking.spawn(async move {
                let reply =
                    secret.ask(&address, &request, time).await.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
                (at, reply.unwrap_or_else(|error| Reply::Refused(error.to_string())))
            });
        }
        let mut replies = asking.join_all().await;
        replies.sort_by_key(|(at, _)| *at);
        Ok(replies.into_iter().map(|(_, reply)| reply).collect())
    })
}

/// The StatefulSet of this pod. Names the nodes of the file after its pods.
fn of_pod(set: &str, name: &str, file: Option<&mut Spec>) -> Result<StatefulSet, Failure> {
    let set = StatefulSet::of_this_pod(set).map_err(|error| {
        invalid("--stateful-set needs the Kubernetes API".to_owned())
            .because(&error)
            .fix("run it in a pod that mounts the token of its service account")
    })?;
    if ordinal(&set.name, name).is_none_or(|number| number >= NODES_MAX) {
        return Err(invalid(format!(
            "{name} is not one of the first {NODES_MAX} pods of the StatefulSet {}",
            set.name
        ))
        .fix(format!("use at most {NODES_MAX} replicas, and the name of the pod as the name of its node")));
    }
    if let Some(file) = file {
        pod_file::adapt(file, &set.name, name);
    }
    set.resolve_pods();
    Ok(set)
}

/// The addresses of all nodes. Flags win over the environment, and that wins over the file.
fn listed(
    file: Option<&Spec>,
    flags: &NodeFlags,
    environment: &NodeFlags,
) -> Result<BTreeMap<String, String>, Failure> {
    let nodes = || file.into_iter().flat_map(|file| &file.nodes);
    let mut listed: BTreeMap<String, String> =
        nodes().filter_map(|node| Some((node.name.clone(), node_settings::fixed_address(node)?))).collect();
    listed.extend(node_settings::named_addresses(&environment.peer, node_settings::Origin::Environment)?);
    listed.extend(node_settings::named_addresses(&flags.peer, node_settings::Origin::Flag)?);
    if let Some(node) = nodes().find(|node| !listed.contains_key(&node.name)) {
        return Err(invalid(format!("{} has no fixed address", node.name))
            .fix(format!("set its `advertise` in the cluster file, or add --peer {}=HOST:PORT", node.name)));
    }
    let is_unknown = |name: &&String| file.is_some() && nodes().all(|node| node.name != **name);
    match listed.keys().find(is_unknown) {
        Some(name) => Err(invalid(format!("the peer {name} is not in the cluster file")).fix("add it to `nodes`")),
        None => Ok(listed),
    }
}

/// The address to listen on for an advertised one. A loopback address stays private.
fn everywhere(advertised: &str) -> SocketAddr {
    match advertised.parse::<SocketAddr>() {
        Ok(address) if address.ip().is_loopback() => address,
        Ok(SocketAddr::V6(address)) => (std::net::Ipv6Addr::UNSPECIFIED, address.port()).into(),
        _ => (Ipv4Addr::UNSPECIFIED, advertised.rsplit(':').next().and_then(|port| port.parse().ok()).unwrap_or(0))
            .into(),
    }
}
