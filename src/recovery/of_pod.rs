//! Gathers what a pod has for the recovery of its cluster, and reads the data that the decision chooses.

use std::path::Path;

use raftctl_cluster::inventory::{LifeEvent, Placement};
use raftctl_cluster::make::Backup;
use raftctl_cluster::node_log;
use raftctl_cluster::plan::remains::Remains;
use raftctl_cluster::plan::replacement::{Consequences, NewData, Replacement};
use raftctl_cluster::replacing::evidence::{Caller, Found, OldNodes, Preference, Start};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::log::Source;
use raftctl_storage::layout::{self, BackupConfig};
use raftctl_transport::identity::Handover;

use crate::Frontend;
use crate::manual::{close_witnesses, complete_calls, read_state, read_witnesses};
use crate::replacer::{Replacer, Verdict, read_handover};

pub struct Request<'a> {
    /// The directory of the survivor, whose node has stopped.
    pub directory: &'a Path,
    pub caller: &'a Caller,
    pub archive: &'a BackupConfig,
    pub program: Option<&'a str>,
    pub has_silent_pods: bool,
    /// What the peers know about the clients. The survivor may be a learner, which has no CA key.
    pub handovers: &'a [Handover],
}

pub struct Beginning {
    pub backup: Backup,
    pub verdict: Verdict,
    /// What must be done about the witness.
    pub consequences: Consequences,
}

impl Request<'_> {
    /// Changes nothing, but may run the user's program.
    pub fn read(&self, frontend: &dyn Frontend) -> Result<Beginning, Failure> {
        let source = Source::at(self.directory);
        let mut survivor = read_state(frontend, &source)?;
        let log = node_log::of_survivor(self.directory, &survivor);
        let remains = Remains { witnesses: read_witnesses(frontend, &log), logs: vec![log], unreadable: Vec::new() };
        let recovery = Replacement {
            old_id: Some(survivor.cluster_id),
            remains: Some(&remains),
            data: NewData::Survivor(remains.logs[0].as_source()),
            ..Replacement::new(LifeEvent::Recover, Placement::Pods)
        };
        let consequences = recovery.consequences();
        let cluster = &survivor.file.cluster;
        let start = Start::Recovery { cluster: cluster.clone(), prefers: Some(Preference::Archive) };
        let mut replacer = Replacer::new(cluster, start, self.archive.clone());
        replacer.intent.caller = self.caller.clone();
        replacer.delivered = Some(layout::identity_dir(self.directory));
        let nodes = OldNodes {
            remains,
            handovers: self
                .handovers
                .iter()
                .cloned()
                .map(Found::Present)
                .chain([read_handover(self.directory)])
                .collect(),
            ended: Some(survivor.cluster_id),
            may_be_copies: false,
            are_all_seen: !self.has_silent_pods,
            has_old_binary: false,
        };
        replacer.decide(frontend, nodes, None)?;
        let archived = replacer.download(frontend, self.program)?;
        if archived.is_none()
            && let Some(lost_calls) = complete_calls(frontend, &source, self.program, &mut survivor)?
        {
            frontend.alert(&lost_calls);
        }
        let backup = archived.unwrap_or_else(|| Backup::new(survivor.cluster_id, survivor.loaded));
        Ok(Beginning { backup, verdict: replacer.decide_again(frontend, None)?, consequences })
    }

    /// Fails if a silent pod could begin to accept writes alone.
    pub fn close_witnesses(
        &self,
        frontend: &dyn Frontend,
        consequences: &Consequences,
        on_failure: impl Fn(&str, &str),
    ) -> Result<(), Failure> {
        if close_witnesses(frontend, consequences, on_failure) || !self.has_silent_pods {
            return Ok(());
        }
        Err(Failure::new(Code::OldClusterRuns, "a pod that does not answer may continue alone")
            .cause("the witness cannot be closed")
            .fix("bring that pod back; only if its machine is off for good, delete its volume claim and the pod"))
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cluster::plan::finding::Question;
    use raftctl_cluster::plan::witness::WitnessFinding;
    use raftctl_cluster::takeover::handover_in;

    use super::*;
    use crate::testing::{TestFrontend, stopped_cluster};

    fn with_survivor_without_key(test: impl FnOnce(Request<'_>)) {
        let home = tempfile::tempdir().unwrap();
        let nodes = stopped_cluster(home.path(), "db");
        std::fs::remove_file(layout::identity_dir(&nodes[0]).join("ca-key.pem")).unwrap();
        test(Request {
            directory: &nodes[0],
            caller: &Caller::Pod { deployment: None, approvals: Vec::new() },
            archive: &BackupConfig::default(),
            program: None,
            has_silent_pods: false,
            handovers: &[handover_in(&nodes[1]).unwrap().unwrap()],
        });
    }

    #[test]
    fn a_peer_with_the_ca_key_lets_any_survivor_begin_a_successor() {
        let makes_successor =
            |request: &Request<'_>| request.read(&TestFrontend::default()).unwrap().verdict.takeover.is_successor();
        with_survivor_without_key(|request| {
            assert!(makes_successor(&request) && !makes_successor(&Request { handovers: &[], ..request }));
        });
    }

    #[test]
    fn a_silent_pod_that_can_continue_alone_stops_the_recovery() {
        let closing = |findings| Question::CloseWitness { address: String::new(), findings };
        with_survivor_without_key(|request| {
            for (question, is_danger) in [
                (closing(vec![WitnessFinding::AlreadyClosed]), false),
                (Question::LeaveWitnessOpen { address: String::new(), cause: String::new() }, true),
            ] {
                let consequences = Consequences { questions: vec![question], ..Consequences::default() };
                let is_refused = |has_silent_pods| {
                    let request = Request { has_silent_pods, ..request };
                    request.close_witnesses(&TestFrontend::default(), &consequences, |_, _| {}).is_err()
                };
                assert_eq!([false, true].map(is_refused), [false, is_danger]);
            }
        });
    }
}
