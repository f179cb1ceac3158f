//! Completes the observation of a local cluster with what only requests and logs show: its members and its settings.

use std::time::Duration;

use raftctl_client::{ClientOptions, Endpoint};
use raftctl_cluster::plan::comparison::needs_stored_config;
use raftctl_cluster::plan::observed::Leader;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::{Observed, Patience};
use raftctl_cluster::{local, node_log};
use raftctl_diagnostic::Failure;
use raftctl_raft::{Config, Member};
use raftctl_storage::layout::FatalEntry;
use raftctl_transport::identity::Identity;

use super::LocalBackend;
use super::disks::{config_on_disks, nodes_here, read_record};

/// Time for the leader to answer before the disks are read.
const QUICK_MAX: Duration = Duration::from_secs(1);

impl LocalBackend<'_> {
    /// Adds the logs of a cluster that a backup is to replace. Files that cannot be read do not prevent the restore.
    pub(super) fn add_remains(&self, observed: &mut Observed) {
        let Some(directory) = &mut observed.directory else { return };
        let remains = &mut observed.remains;
        let nodes = local::readable_nodes(self.cluster);
        // A node may have such an entry although it has never got as far as applying it.
        let has_fatal_entry = nodes.iter().any(|node| FatalEntry::read(&node.directory).is_some());
        let read = if has_fatal_entry { node_log::read_without_applying } else { node_log::read };
        for node in &nodes {
            let route = Route::here(&node.name);
            match self.terminal.frontend().during("reading the logs", || read(&node.directory)) {
                Ok(log) => remains.logs.push(Log { route, is_running: local::is_node_running(node), ..log }),
                Err(error) => remains.unreadable.push((route, error.to_string())),
            }
        }
        let recorded_id = || read_record(&self.cluster.directory).ok()??.cluster_id.parse().ok();
        directory.cluster_id = remains.logs.first().map(|log| log.cluster_id).or_else(recorded_id);
    }

    /// Adds what the leader reports. Without one, it may add the configuration in the logs. Reading those would delay every
    /// start.
    pub(super) fn add_members(&self, patience: Patience, observed: &mut Observed) -> Result<(), Failure> {
        let frontend = self.terminal.frontend();
        if patience == Patience::Full {
            let timeout = frontend.timeout();
            return self.add_leader(timeout, self.workstation.ask_leader(timeout, None)?, observed);
        }
        let timeout = Some(frontend.timeout_or(QUICK_MAX).min(QUICK_MAX));
        if observed.is_any_running()
            && let Ok(leader) = self.workstation.ask_leader(timeout, None)
        {
            return self.add_leader(timeout, leader, observed);
        }
        let is_needed = self.goal.description().is_some_and(|wanted| needs_stored_config(&wanted.spec, observed));
        if !is_needed && !self.options.only_looks {
            return Ok(());
        }
        let config = config_on_disks(&nodes_here(self.cluster)?);
        if let Some(leader) = config.as_ref().and_then(|config| self.ask_elsewhere(timeout, config, observed)) {
            observed.leader = Ok(leader);
        } else if let Some(directory) = &mut observed.directory {
            directory.stored_config = config;
        }
        Ok(())
    }

    /// Asks the members on other machines. They may have continued without the nodes on this machine.
    fn ask_elsewhere(&self, timeout: Option<Duration>, config: &Config, observed: &Observed) -> Option<Leader> {
        let endpoint =
            |member: &Member| Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() };
        let elsewhere = config.members.iter().filter(|member| !observed.has_member(member.id));
        let endpoints: Vec<Endpoint> = elsewhere.map(endpoint).collect();
        if endpoints.is_empty() {
            return None;
        }
        let identity = Identity::load(&self.cluster.directory.join("client")).ok()?;
        let options = ClientOptions { cluster: identity.cluster(), endpoints, identity, pinned: None };
        self.workstation.ask_leader(timeout, Some(options)).ok()
    }

    fn add_leader(&self, timeout: Option<Duration>, leader: Leader, observed: &mut Observed) -> Result<(), Failure> {
        let mut newcomers = observed.newcomers_without_site(&leader.config);
        if !newcomers.is_empty() {
            let report = self.workstation.status(timeout)?;
            newcomers.retain(|new| !report.members.iter().any(|member| member.name == new.name && member.reachable));
        }
        observed.silent_newcomers = newcomers.iter().map(|member| member.id).collect();
        observed.leader = Ok(leader);
        Ok(())
    }
}
