//! Checks the steps before the first one. If a later step were refused, the cluster would be left half changed.

use raftctl_cluster::drive::Round;
use raftctl_cluster::local::{LocalCluster, LocalNode};
use raftctl_cluster::lost::{self, Loss};
use raftctl_cluster::ports;
use raftctl_cluster::process;
use raftctl_cluster::replacing::evidence::OldNodes;
use raftctl_cluster::start::{self, StartError};
use raftctl_cluster::steps::Description;
use raftctl_cluster::{host_record, make};
use raftctl_diagnostic::advice::{raftctl, shell};
use raftctl_diagnostic::{Code, Failure};
use raftctl_recovery::replacer::{Replacer, read_handover};

use super::LocalBackend;
use super::disks::addresses;
use super::failures::{access_advice, creation_failure, obstacles, port_failure};
use crate::Event;

impl LocalBackend<'_> {
    /// Checks whether the ports, the files and the rights on this machine allow all steps.
    pub(super) fn check_sites(&self, description: &Description, round: &Round) -> Result<(), Failure> {
        let cluster = self.cluster;
        let steps = &round.plan.steps;
        if let Some(address) = description.spec.witness.as_ref().filter(|_| steps.create) {
            self.workstation.refuse_taken_witness(address)?;
        }
        if steps.delete {
            refuse_unreadable(cluster)?;
            // The old cluster is removed only if the new one can be created.
            return make::check_addresses(&description.spec, &addresses(cluster)?)
                .map_err(|error| creation_failure(&cluster.name, &error));
        }
        ports::check(&round.observed, steps).map_err(|error| port_failure(description, error))?;
        let usable = round.observed.sites.iter().filter(|site| site.is_usable());
        let restarted = usable.filter(|site| steps.updates().any(|update| update.name == site.route.node));
        check_restart(&restarted.map(|site| cluster.node(&site.route.node)).collect::<Vec<_>>())
    }

    pub(super) fn check_replacement(
        &self,
        replacer: &Replacer,
        wanted: Option<raftctl_raft::ClusterId>,
        round: &Round,
    ) -> Result<(), Failure> {
        let remains = &round.observed.remains;
        let handovers = replacer.read_handovers(&remains.logs, |log| read_handover(&log.directory));
        let verdict = replacer.decide(self.terminal.frontend(), OldNodes::of_plan(wanted, remains, handovers), None)?;
        self.terminal.report(Event::Verdict(&verdict));
        Ok(())
    }
}

/// Checks that this process could start these nodes again. Call this before you stop them.
pub fn check_restart(nodes: &[LocalNode]) -> Result<(), Failure> {
    let is_first_process = |node: &&LocalNode| process::running(&node.directory).is_some_and(|run| run.pid == 1);
    if let Some(LocalNode { name, .. }) = nodes.iter().find(is_first_process) {
        return Err(Failure::new(Code::RunByService, format!("{name} cannot be restarted from here"))
            .cause("its container would end with it")
            .fix("use `kubectl rollout restart`, or `docker compose restart`; to upgrade, apply another image"));
    }
    let mut running = nodes.iter().filter_map(|node| process::running(&node.directory));
    if let Some(run) = running.find(|run| !host_record::is_compatible(&run.version)) {
        return Err(host_record::incompatible(&run.version));
    }
    start::check_restart(nodes).map_err(|error| match error {
        StartError::Obstacles(found) => obstacles(&found, "could not be started again, so nothing was stopped"),
        StartError::Service { node, service } => {
            Failure::new(Code::RunByService, format!("{node} cannot be restarted from here"))
                .cause(format!("it is run by the service manager, as {service}"))
                .fix((
                    shell(format!("systemctl restart {service}")),
                    "; wait for `",
                    raftctl("status").with("--wait healthy"),
                    "` before the next one",
                ))
        }
        other => Failure::new(Code::NotStarted, other.to_string()),
    })
}

/// Refuses to stop or delete a cluster with nodes whose directories this user cannot read: they may be running.
pub fn refuse_unreadable(cluster: &LocalCluster) -> Result<(), Failure> {
    let unreadable = lost::nodes(cluster).into_iter().find(|node| matches!(node.loss, Loss::Unreadable { .. }));
    unreadable.map_or(Ok(()), |node| {
        Err(Failure::new(
            Code::ClusterFiles,
            format!("cannot tell whether {} is running; nothing was stopped", node.name),
        )
        .cause(node.cause())
        .fix(access_advice(&node.directory, &node.directory)))
    })
}
