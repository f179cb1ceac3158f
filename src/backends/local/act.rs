//! Creates, starts, stops and retires the nodes on this machine.

use std::net::SocketAddr;

use raftctl_archive::notes::{NOT_MARKED, mark_deleted};
use raftctl_cluster::carry_out::write;
use raftctl_cluster::local::{self, LocalNode};
use raftctl_cluster::local_sites::record_failure;
use raftctl_cluster::make::{self, NewCluster};
use raftctl_cluster::newcomers;
use raftctl_cluster::plan::action::{NewNode, Origin, Start};
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::start;
use raftctl_cluster::steps::{Description, JoiningNode};
use raftctl_cluster::work_error::WorkError;
use raftctl_cluster::{applied, process, stop};
use raftctl_diagnostic::Failure;
use raftctl_inspect::stored_state;
use raftctl_recovery::replacer::Verdict;
use raftctl_storage::layout::BackupConfig;
use raftctl_system::clock::wall_ms;

use super::disks::{addresses, read_record};
use super::failures::creation_failure;
use super::{LocalBackend, LocalEvent};
use crate::Event;

impl LocalBackend<'_> {
    pub(super) fn nodes<'r>(&self, routes: impl IntoIterator<Item = &'r Route>) -> Vec<LocalNode> {
        routes.into_iter().map(|route| self.cluster.node(&route.node)).collect()
    }

    /// Writes any new settings of stopped nodes, and returns the nodes.
    pub(super) fn configure(&self, starts: &[Start]) -> Result<Vec<LocalNode>, WorkError> {
        let nodes = self.nodes(starts.iter().map(|start| &start.route));
        for (node, start) in nodes.iter().zip(starts) {
            start.config.iter().try_for_each(|config| write(node, config))?;
        }
        Ok(nodes)
    }

    pub(super) fn start(&self, nodes: &[LocalNode]) -> Result<(), WorkError> {
        let units = raftctl_hosts::agent::NodeUnits::read();
        match self.workstation.start_in_foreground(nodes) {
            Some(result) => result?,
            None => start::start(&self.cluster.directory, nodes, &self.on_progress())?,
        }
        for node in nodes {
            if let Some(unit) = units.of(&node.directory)
                && process::running(&node.directory).is_some()
            {
                self.notify(LocalEvent::OutsideService { node: &node.name, unit });
            }
        }
        Ok(())
    }

    pub(super) fn try_start(&self, starts: &[Start]) -> Result<(), WorkError> {
        for (node, start) in self.configure(starts)?.into_iter().zip(starts) {
            if let Err(error) = self.start(&[node]) {
                // Only damaged nodes get new settings here.
                self.notify(LocalEvent::NotStarted { error, is_leaving: start.config.is_none() });
            }
        }
        Ok(())
    }

    pub(super) fn stop(&self, nodes: &[LocalNode]) -> Result<(), Failure> {
        for (name, was_killed) in stop::stop(nodes, &self.on_progress())? {
            if was_killed {
                self.notify(LocalEvent::Killed(name));
            }
        }
        Ok(())
    }

    pub(super) fn stop_cluster(&self) -> Result<(), Failure> {
        Ok(stop::stop_cluster(self.cluster, &self.on_progress())?)
    }

    pub(super) fn restart(&self, starts: &[Start]) -> Result<(), WorkError> {
        let mut running = self.nodes(starts.iter().map(|start| &start.route));
        running.retain(|node| process::is_held(&node.directory));
        if !running.is_empty() {
            self.stop(&running)?;
        }
        self.start(&self.configure(starts)?)?;
        self.notify(LocalEvent::Restarted(starts));
        Ok(())
    }

    pub(super) fn create(&self, new: &NewNode) -> Result<(), WorkError> {
        let Origin::Join { node, replaces } = &new.origin else { return Ok(self.create_cluster()?) };
        let operator = self.workstation.operator();
        // That member may have left, or may have another name by now.
        let replaces = replaces.map(|id| operator.config().map(|config| config.name_of(id))).transpose()?;
        let node = &JoiningNode { replaces, ..(**node).clone() };
        newcomers::create(&*operator, node, self.goal.purges(), &|applicant| self.workstation.admit(applicant))
    }

    fn create_cluster(&self) -> Result<(), Failure> {
        let Description { spec, file, .. } =
            self.goal.description().expect("only a description leads to a new cluster");
        let replacer = self.options.replacer.expect("only `cluster up` creates a cluster");
        let frontend = self.terminal.frontend();
        let show = |verdict: &Verdict| self.terminal.report(Event::Verdict(verdict));
        let mut verdict =
            replacer.decide_with_consent(frontend, None, show, |questions| self.terminal.confirm(questions))?;
        self.terminal.report(Event::Verdict(&verdict));
        let backup = self.options.backup;
        let new_cluster = NewCluster {
            directory: &self.cluster.directory,
            spec,
            file: file.as_deref(),
            wall_ms: wall_ms(),
            backup,
            node_dir: None,
            external_ca: self.options.external_ca,
            elsewhere: &self.addresses_to_avoid()?,
            entry_version: raftctl_raft::ENTRY_VERSION_NEWEST,
        };
        let made = match backup {
            None => make::make_with(&new_cluster, &verdict.takeover),
            Some(_) => {
                self.terminal.frontend().during("restoring", || make::make_with(&new_cluster, &verdict.takeover))
            }
        };
        made.map_err(|error| creation_failure(&self.cluster.name, &error))?;
        verdict.fence(|witness| frontend.during("fencing the witness", || frontend.close_witness(witness)));
        self.terminal.report(Event::Verdict(&verdict));
        self.notify(LocalEvent::Created(&local::nodes(self.cluster)?));
        Ok(())
    }

    fn addresses_to_avoid(&self) -> Result<Vec<SocketAddr>, Failure> {
        let mut found = Vec::new();
        if let Some(home) = self.cluster.directory.parent().filter(|_| self.options.avoids_other_clusters) {
            for cluster in local::clusters(home)? {
                found.extend(addresses(&cluster)?);
            }
        }
        Ok(found)
    }

    pub(super) fn retire(&self, routes: &[Route], purge: bool) -> Result<(), Failure> {
        // A member on another machine has no directory here.
        let mut nodes = local::nodes_with_removed(self.cluster)?;
        nodes.retain(|node| routes.iter().any(|route| route.node == node.name));
        nodes.iter().try_for_each(|node| Ok(stop::retire(node, purge, &self.on_progress())?))
    }

    /// Records the options that override the cluster file.
    pub(super) fn save_overrides(&self) -> Result<(), Failure> {
        let Some(Description { spec, file: Some(_), .. }) = self.goal.description() else { return Ok(()) };
        applied::save_overrides(&self.cluster.directory, spec).map_err(|error| record_failure(&error))
    }

    /// Records the path of the cluster file, and its options.
    pub(super) fn save_path(&self) -> Result<(), Failure> {
        self.save_overrides()?;
        let directory = &self.cluster.directory;
        let Some(path) = self.goal.description().and_then(|description| description.file.as_ref()) else {
            return Ok(());
        };
        let Some(mut record) = read_record(directory)?.filter(|record| record.file.as_ref() != Some(path)) else {
            return Ok(());
        };
        record.file = Some(path.clone());
        make::write_record(directory, &record).map_err(|error| creation_failure(&self.cluster.name, &error))
    }

    /// Stops a cluster that has an archive, and notes there that it is deleted on purpose. Warns if the store fails.
    pub(super) fn mark_archive(&self) -> Result<(), Failure> {
        let nodes = local::readable_nodes(self.cluster);
        let is_archiving =
            |node: &&LocalNode| BackupConfig::read(&node.directory).is_ok_and(|backup| backup.to.is_some());
        let Some(LocalNode { directory, .. }) = nodes.iter().find(is_archiving) else { return Ok(()) };
        let (_, config) = stored_state::read(directory).config.unwrap_or_default();
        // Members on other machines may continue without these nodes.
        if config.members.iter().any(|member| nodes.iter().all(|node| node.name != member.name)) {
            return Ok(());
        }
        // A running leader would remove the mark.
        self.stop_cluster()?;
        if let Err(error) = mark_deleted(directory) {
            self.terminal.frontend().warn(&format_args!("{NOT_MARKED}: {error}"));
        }
        Ok(())
    }
}
