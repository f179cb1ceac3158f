//! A site is the place of one node: a host, a directory on this machine, or a pod. It is classified once, when it is
//! observed.

use core::net::IpAddr;
use std::fmt;
use std::path::{Path, PathBuf};

use raftctl_raft::{ClusterId, Config, NodeId};
use raftctl_storage::layout::OldNode;

use crate::host_record::{Binary, DATA_HOME, HostRecord, Release};
use crate::spec::{NodeConfig, NodeSpec, Spec};

/// The way to a site. It says nothing about the node there: only a cluster id and a node id identify a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// The name of the node that belongs there.
    pub node: String,
    /// The argument for `ssh`; empty for a site that is not a host.
    pub destination: String,
    pub data_dir: Option<PathBuf>,
    /// False for a host that only earlier files have.
    pub is_listed: bool,
}

#[derive(Clone, Debug)]
pub struct Site {
    pub route: Route,
    pub state: SiteState,
    /// The host has one as long as it has a node or a service.
    pub record: Option<HostRecord>,
    pub host: Host,
}

#[derive(Clone, Debug)]
pub enum SiteState {
    /// The host does not answer, or cannot be examined. It may have anything.
    Unreachable,
    Empty,
    /// A service expects a node in this directory, whose disk may not be mounted.
    DiskMissing(PathBuf),
    /// The node's file cannot be read, but its process may still run.
    Damaged {
        directory: PathBuf,
        cause: String,
    },
    /// The deletion of this directory has begun.
    Deleting(PathBuf),
    /// A node that knows of its removal, and never starts again.
    Former(Node),
    /// A node of the cluster that a recovery or `--fresh` has replaced.
    Replaced(Node),
    /// A node that takes itself for a member. Only the leader can confirm that.
    Member(Node),
}

#[derive(Clone, Debug)]
pub struct Node {
    pub cluster_id: ClusterId,
    pub id: NodeId,
    pub name: String,
    /// The address at which others connect.
    pub address: String,
    pub config: NodeConfig,
    /// What its service starts.
    pub release: Release,
    pub process: Option<Process>,
    pub service: Service,
    /// Whether the cluster file names another directory.
    pub is_elsewhere: bool,
    /// The time at which its CA was created, if it has the key.
    pub ca_made_s: Option<i64>,
    /// False if it is stopped, and its directory is known to be damaged.
    pub can_start: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Process {
    /// The hash of its binary.
    pub hash: String,
    pub hold: Option<u16>,
    pub is_outside_service: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    Installed,
    /// A user has disabled or reverted it.
    Changed,
    /// A user has set the node up.
    Unmanaged,
}

/// The machine itself.
#[derive(Clone, Debug, Default)]
pub struct Host {
    /// Tells it from its clones, and is the same under each of its names.
    pub machine_id: String,
    /// As `uname -sm` prints it.
    pub platform: String,
    /// The address at which SSH has reached it.
    pub reached_at: Option<IpAddr>,
    /// Its addresses; empty if they are unknown.
    pub addresses: Vec<IpAddr>,
    pub clock_ahead_s: i64,
    /// A directory for the files of its node that is on a read-only file system.
    pub read_only: Option<PathBuf>,
    /// Whether it has refused the session, or has failed to report. Its node may work.
    pub is_up_but_unusable: bool,
    /// The old nodes in its record that it finds running.
    pub returned: Vec<OldNode>,
    pub is_data_in_memory: bool,
    /// Whether the service of its node may listen at ports below 1024.
    pub allows_low_ports: bool,
    /// None if this command has no binary for its platform.
    pub offer: Option<Offer>,
}

/// The binary that this command would install on a host.
#[derive(Clone, Debug)]
pub struct Offer {
    pub hash: String,
    /// Its name in messages.
    pub shown: String,
    /// What it says about itself, once it is on the host.
    pub staged: Option<Binary>,
}

impl Route {
    pub fn new(node: &str, destination: &str, is_listed: bool) -> Route {
        Route { node: node.to_owned(), destination: destination.to_owned(), data_dir: None, is_listed }
    }

    /// A node that is not on a host.
    pub fn here(node: &str) -> Route {
        Route::new(node, "", true)
    }

    /// A host has one site. Elsewhere each node has its own.
    pub fn leads_to_same_site(&self, other: &Route) -> bool {
        self.destination == other.destination && (!self.destination.is_empty() || self.node == other.node)
    }

    /// The hosts of a cluster file.
    pub fn of_file(spec: &Spec) -> Vec<Route> {
        let route = |node: &NodeSpec| {
            let host = node.host.as_ref()?;
            let data_dir = host.data_dir.as_ref().map(PathBuf::from);
            Some(Route { data_dir, ..Route::new(&node.name, &host.destination, true) })
        };
        spec.nodes.iter().filter_map(route).collect()
    }
}

impl fmt::Display for Route {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.destination.is_empty() || self.destination == self.node {
            true => formatter.write_str(&self.node),
            false => write!(formatter, "{} ({})", self.node, self.destination),
        }
    }
}

impl Site {
    pub fn unreachable(route: Route) -> Site {
        Site { route, state: SiteState::Unreachable, record: None, host: Host::default() }
    }

    /// A directory on this machine, or a pod. No binary has to be copied there.
    pub fn without_service(route: Route, state: SiteState) -> Site {
        let offer = Offer { hash: String::new(), shown: String::new(), staged: Some(Binary::default()) };
        Site { route, state, record: None, host: Host { offer: Some(offer), ..Host::default() } }
    }

    /// Nothing can be changed on a read-only host, so it leaves like one that is gone.
    pub(super) fn give_up_if_read_only(&mut self) {
        if self.host.read_only.is_some() {
            (self.state, self.record) = (SiteState::Unreachable, None);
        }
    }

    pub fn answers(&self) -> bool {
        !matches!(self.state, SiteState::Unreachable)
    }

    /// Its node, if that takes itself for a member.
    pub fn node(&self) -> Option<&Node> {
        if let SiteState::Member(node) = &self.state { Some(node) } else { None }
    }

    /// Its node, also a former or a replaced one.
    pub fn any_node(&self) -> Option<&Node> {
        match &self.state {
            SiteState::Member(node) | SiteState::Former(node) | SiteState::Replaced(node) => Some(node),
            _ => None,
        }
    }

    /// Without a configuration, each node counts.
    pub fn is_member(&self, config: Option<&Config>) -> bool {
        self.node().is_some_and(|node| config.is_none_or(|config| config.is_member(node.id)))
    }

    /// Whether its node runs, or can start.
    pub fn is_usable(&self) -> bool {
        self.is_running() || self.is_startable()
    }

    pub fn is_running(&self) -> bool {
        self.node().is_some_and(|node| node.process.is_some())
    }

    /// Whether its node is down, and nothing is known to keep it from starting.
    pub fn is_startable(&self) -> bool {
        self.node().is_some_and(|node| node.process.is_none() && node.can_start)
    }

    /// Whether its node runs, even if that is a former or a replaced one.
    pub fn has_process(&self) -> bool {
        self.any_node().is_some_and(|node| node.process.is_some())
    }

    /// The directory in its record; empty without a record.
    pub fn directory(&self) -> PathBuf {
        self.record.as_ref().map(|record| record.data_dir.clone()).unwrap_or_default()
    }

    /// The directory in which it should have a node, if it has none.
    pub fn missing(&self) -> Option<&PathBuf> {
        match &self.state {
            SiteState::DiskMissing(directory)
            | SiteState::Deleting(directory)
            | SiteState::Damaged { directory, .. } => Some(directory),
            _ => None,
        }
    }

    /// The directory of a new node. One that replaces a lost node gets the directory of that.
    pub fn data_dir(&self, cluster: &str) -> PathBuf {
        let earlier = self.record.as_ref().map(|record| &record.data_dir).or(self.missing());
        self.route.data_dir.as_ref().or(earlier).cloned().unwrap_or_else(|| Path::new(DATA_HOME).join(cluster))
    }

    /// The directory of a new node, if it is neither the default nor in the file.
    pub(super) fn inherited_directory(&self, cluster: &str) -> Option<PathBuf> {
        let is_default = |directory: &PathBuf| *directory == Path::new(DATA_HOME).join(cluster);
        Some(self.data_dir(cluster)).filter(|directory| self.route.data_dir.is_none() && !is_default(directory))
    }

    /// What it has in place of a member.
    pub fn why_empty(&self) -> String {
        match &self.state {
            SiteState::Unreachable => "it does not answer".to_owned(),
            SiteState::Empty => "no member was found there".to_owned(),
            SiteState::DiskMissing(path) => {
                format!("{} has no node: its disk is not mounted, or files are damaged", path.display())
            }
            SiteState::Damaged { cause, .. } => cause.clone(),
            SiteState::Deleting(path) => format!("the deletion of {} has begun, and files may be left", path.display()),
            SiteState::Former(node) | SiteState::Member(node) => format!("it has a former member called {}", node.name),
            SiteState::Replaced(node) => format!("it has {} of the cluster that this one has replaced", node.name),
        }
    }
}

impl Node {
    /// The id of a node whose file cannot be read. It may still have a process, and its start reports the cause.
    pub const UNKNOWN_ID: NodeId = NodeId(0);

    /// A node in a directory on this machine, or in a pod.
    pub fn without_service(name: &str, id: NodeId, config: NodeConfig, is_running: bool) -> Node {
        Node {
            cluster_id: ClusterId::default(),
            id,
            name: name.to_owned(),
            address: config.advertised().unwrap_or_default(),
            config,
            release: Release::of(Binary::default()),
            process: is_running.then(Process::default),
            service: Service::Installed,
            is_elsewhere: false,
            ca_made_s: None,
            can_start: true,
        }
    }

    /// Whether its process is of this release.
    pub fn runs(&self, release: &Release) -> bool {
        self.process.as_ref().is_some_and(|process| process.hash == release.binary.hash && process.hold == release.hold)
    }

    /// Whether its process has another binary than its service.
    pub fn runs_another_binary(&self) -> bool {
        self.process.as_ref().is_some_and(|process| process.hash != self.release.binary.hash)
    }
}

impl Offer {
    /// Before it is staged, only its hash is known. That is enough for a forecast.
    pub(super) fn binary(&self) -> Binary {
        let unknown = || Binary { hash: self.hash.clone(), version: String::new(), build: None, entry_version: None };
        self.staged.clone().unwrap_or_else(unknown)
    }
}

/// The routes to these sites.
pub(super) fn routes<'a>(sites: impl IntoIterator<Item = &'a Site>) -> Vec<Route> {
    sites.into_iter().map(|site| site.route.clone()).collect()
}
