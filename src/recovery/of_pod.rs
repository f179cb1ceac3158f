//! Gathers what a pod has for the recovery of its cluster, and reads the data that the decision chooses.

use std::path::Path;

use raftctl_cluster::inventory::{LifeEvent, Placement};
use raftctl_cluster::make::Backup;
use raftctl_cluster::node_log;
use raftctl_cluster::plan::remains::Remains;
use raftctl_cluster::plan::replacement::{Consequences, NewData, Replacement};
use raftctl_cluster::plan::volumes::PeerLog;
use raftctl_cluster::plan::witness::NamedWitness;
use raftctl_cluster::replacing::evidence::{Caller, Found, OldNodes, Preference, Start};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::log::Source;
use raftctl_storage::layout::{self, BackupConfig};
use raftctl_transport::identity::Handover;

use crate::Frontend;
use crate::manual::{close_witnesses, complete_calls, read_state, read_witnesses};
use crate::replacer::{Replacer, Verdict, read_handover};

/// The annotation of a StatefulSet with which an operator keeps its cluster, or chooses an archive.
pub const ARCHIVE_ANNOTATION: &str = "raftctl/archive";

#[derive(Clone)]
pub struct Request<'a> {
    pub cluster: &'a str,
    /// The directory of the chosen survivor.
    pub directory: &'a Path,
    pub caller: Caller,
    pub archive: BackupConfig,
    pub program: Option<&'a str>,
    pub has_silent_pods: bool,
    pub peers: &'a [PeerLog],
    /// What the peers know about the clients. The survivor may be a learner, which has no CA key.
    pub handovers: Vec<Handover>,
    /// `Allowed::quiet_folders` of an earlier decision, or nothing.
    pub quiet_folders: String,
}

/// A decision that allows the recovery.
pub struct Allowed {
    replacer: Replacer,
    consequences: Consequences,
}

impl Allowed {
    /// The result of the wait for life. It has no secret, and may be stored.
    pub fn quiet_folders(&self) -> String {
        self.replacer.quiet_folders()
    }
}

pub struct Beginning {
    pub backup: Backup,
    pub verdict: Verdict,
    /// What must be done about the witness.
    pub consequences: Consequences,
}

impl Request<'_> {
    /// Changes nothing, and the node may still run.
    pub fn decide(&self, frontend: &dyn Frontend) -> Result<Allowed, Failure> {
        let log = node_log::of_pod(self.directory)?;
        let remains = Remains {
            witnesses: read_witnesses(frontend, &log),
            logs: [log.clone()].into_iter().chain(self.peers.iter().map(|peer| peer.beside(&log))).collect(),
            unreadable: Vec::new(),
        };
        let recovery = Replacement {
            old_id: Some(log.cluster_id),
            remains: Some(&remains),
            data: NewData::Survivor(log.as_source()),
            ..Replacement::new(LifeEvent::Recover, Placement::Pods)
        };
        let consequences = recovery.consequences();
        let start = Start::Recovery { cluster: self.cluster.to_owned(), prefers: Some(Preference::Archive) };
        let mut replacer = Replacer::new(self.cluster, start, self.archive.clone());
        replacer.recall_quiet_folders(&self.quiet_folders);
        replacer.intent.caller = self.caller.clone();
        replacer.delivered = Some(layout::identity_dir(self.directory));
        let of_peers = self.handovers.iter().cloned().map(Found::Present);
        let nodes = OldNodes {
            remains,
            handovers: of_peers.chain([read_handover(self.directory)]).collect(),
            ended: Some(log.cluster_id),
            may_be_copies: false,
            are_all_seen: !self.has_silent_pods,
        };
        replacer.decide(frontend, nodes, None)?;
        Ok(Allowed { replacer, consequences })
    }

    /// Reads the chosen data, and decides again. The node must have stopped. This may run the user's program.
    pub fn read(&self, frontend: &dyn Frontend, allowed: Allowed) -> Result<Beginning, Failure> {
        let Allowed { replacer, consequences } = allowed;
        let backup = match replacer.download(frontend, self.program)? {
            Some(archived) => archived,
            None => self.read_survivor(frontend)?,
        };
        Ok(Beginning { backup, verdict: replacer.decide_again(frontend, None)?, consequences })
    }

    fn read_survivor(&self, frontend: &dyn Frontend) -> Result<Backup, Failure> {
        let source = Source::at(self.directory);
        let mut survivor = read_state(frontend, &source)?;
        if let Some(lost_calls) = complete_calls(frontend, &source, self.program, &mut survivor)? {
            frontend.alert(&lost_calls);
        }
        Ok(Backup::new(survivor.cluster_id, survivor.loaded))
    }

    /// Fails if a silent pod could begin to accept writes alone.
    pub fn close_witnesses(
        &self,
        frontend: &dyn Frontend,
        consequences: &Consequences,
        on_failure: impl Fn(&NamedWitness, &str),
    ) -> Result<(), Failure> {
        if close_witnesses(frontend, consequences, on_failure) || !self.has_silent_pods {
            return Ok(());
        }
        Err(Failure::new(Code::OldClusterRuns, "a pod that does not answer may continue alone")
            .cause("the witness cannot be fenced")
            .fix("bring that pod back; only if its machine is off for good, delete its volume claim and the pod"))
    }
}

/// Says how to approve each of these `options`, a purpose with its word, and which of the caller's words match none.
pub fn describe_options(caller: &Caller, options: &[(String, String)]) -> String {
    let Caller::Pod { deployment: Some(deployment), approvals } = caller else { return String::new() };
    let (namespace, set) = deployment.split_once('/').unwrap_or_default();
    let stale = approvals.iter().filter(|approval| options.iter().all(|(_, word)| word != *approval));
    let stale = stale.map(|word| format!("{word:?} is set, but has no effect: it is not one of the present choices"));
    let option = |(purpose, word): &(String, String)| {
        format!(
            "{purpose}, set the chart's value `archive: {word}`, or run:\n  \
             kubectl annotate --overwrite --namespace {namespace} statefulset/{set} {ARCHIVE_ANNOTATION}={word}"
        )
    };
    stale.chain(options.iter().map(option)).collect::<Vec<_>>().join("\n")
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
            cluster: "db",
            peers: &[],
            quiet_folders: String::new(),
            caller: Caller::Pod { deployment: None, approvals: Vec::new() },
            archive: BackupConfig::default(),
            program: None,
            has_silent_pods: false,
            handovers: vec![handover_in(&nodes[1]).unwrap().unwrap()],
        });
    }

    #[test]
    fn a_peer_with_the_ca_key_lets_any_survivor_begin_a_successor() {
        let makes_successor = |request: &Request<'_>| {
            let frontend = TestFrontend::default();
            let allowed = request.decide(&frontend).unwrap();
            request.read(&frontend, allowed).unwrap().verdict.takeover.is_successor()
        };
        with_survivor_without_key(|request| {
            assert!(
                makes_successor(&request) && !makes_successor(&Request { handovers: Vec::new(), ..request.clone() })
            );
        });
    }

    #[test]
    fn the_log_of_a_running_pod_has_the_outline_of_the_state_that_it_recovers() {
        with_survivor_without_key(|request| {
            let survivor = read_state(&TestFrontend::default(), &Source::at(request.directory)).unwrap();
            let stopped = node_log::of_survivor(request.directory, &survivor);
            assert_eq!(node_log::of_pod(request.directory).unwrap().outline, stopped.outline);
        });
    }

    #[test]
    fn a_silent_pod_that_can_continue_alone_stops_the_recovery() {
        let closing = |findings| Question::CloseWitness { address: String::new(), findings };
        with_survivor_without_key(|request| {
            let witness = NamedWitness::at(raftctl_raft::ClusterId(7), "/share", raftctl_raft::WitnessId::NONE);
            for (question, is_danger) in [
                (closing(vec![WitnessFinding::AlreadyClosed]), false),
                (Question::LeaveWitnessOpen { witness, cause: String::new() }, true),
            ] {
                let consequences = Consequences { questions: vec![question], ..Consequences::default() };
                let is_refused = |has_silent_pods| {
                    let request = Request { has_silent_pods, ..request.clone() };
                    request.close_witnesses(&TestFrontend::default(), &consequences, |_, _| {}).is_err()
                };
                assert_eq!([false, true].map(is_refused), [false, is_danger]);
            }
        });
    }
}
