//! Recovers a cluster that is not managed over SSH, in three steps. `scan` the remaining nodes, create a `plan`, and
//! `apply` it on the one machine that the plan names. Only the last step writes.

pub mod apply;
pub mod plan;

use raftctl_cluster::plan::action::Action;
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::replacement::Consequences;
use raftctl_cluster::plan::witness::{NamedWitness, ReadWitness};
use raftctl_cluster::spec::NAME_LENGTH_MAX;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::calls::call_in;
use raftctl_inspect::log::Source;
use raftctl_inspect::replay::ReplayError;
use raftctl_inspect::stopped_nodes::Doubt;
use raftctl_inspect::survivor::{Survivor, SurvivorError, survivor};
use raftctl_inspect::unreadable::is_unreadable;

use crate::Frontend;
use crate::log_failures::{damaged, walk_failure};

/// Scans a node for a plan, which does not read the witness.
pub fn scan(frontend: &dyn Frontend, source: &Source) -> Result<Survivor, Failure> {
    let survivor = read_survivor(frontend, source)?;
    let config = &survivor.loaded.meta.config;
    let is_intact = survivor.scan.damage.is_none() && !survivor.scan.recovering;
    let can_start = is_intact && !source.is_superseded() && !source.is_outdated();
    if config.uses_witness() && config.is_voter(survivor.file.id) && can_start {
        frontend.alert(&format_args!(
            "the cluster has a witness, so {node} may need no recovery: start {node} first, and recover only if it \
             cannot continue alone",
            node = survivor.scan.node
        ));
    }
    Ok(survivor)
}

fn read_survivor(frontend: &dyn Frontend, source: &Source) -> Result<Survivor, Failure> {
    if source.is_superseded() {
        frontend.alert(&format_args!(
            "an earlier recovery has replaced the cluster of {}; this directory lacks all later writes\nif the recovered \
             cluster has run, use that one; `raftctl cluster ls` lists it on the machine where it was created",
            source.name()
        ));
    }
    read_state(frontend, source)
}

pub(crate) fn read_state(frontend: &dyn Frontend, source: &Source) -> Result<Survivor, Failure> {
    let progress = frontend.progress(&format!("reading {}", source.name()), source.length_bytes());
    let found = survivor(source, &*progress).map_err(|error| refused(source, &error))?;
    drop(progress);
    frontend.report_skipped(source);
    Ok(found)
}

/// Runs the calls in the survivor's log, if there are any. Returns which are lost if the `program` is `off`.
pub(crate) fn complete_calls(
    frontend: &dyn Frontend,
    source: &Source,
    program: Option<&str>,
    survivor: &mut Survivor,
) -> Result<Option<Doubt>, Failure> {
    let entries = source.entries().map_err(|error| walk_failure(source, &error))?;
    let has_calls = entries.flatten().any(|entry| call_in(entry.header.kind, &entry.payload).is_some());
    if has_calls { frontend.complete_program(source, program, &mut survivor.loaded, None) } else { Ok(None) }
}

pub(crate) fn read_witnesses(frontend: &dyn Frontend, log: &Log) -> Vec<ReadWitness> {
    let read = |named: &NamedWitness| ReadWitness { named: named.clone(), found: frontend.read_witness(named) };
    log.witnesses.iter().map(read).collect()
}

/// Closes the witnesses that were read, and returns whether none is open now. `on_failure` gets a witness and a cause.
pub(crate) fn close_witnesses(
    frontend: &dyn Frontend,
    consequences: &Consequences,
    on_failure: impl Fn(&NamedWitness, &str),
) -> bool {
    let is_left_open = |question: &Question| matches!(question, Question::LeaveWitnessOpen { .. });
    let mut are_closed = !consequences.questions.iter().any(is_left_open);
    for action in &consequences.actions {
        if let Action::CloseWitness { witness, .. } = action
            && let Err(cause) = frontend.close_witness(witness)
        {
            on_failure(witness, &cause);
            are_closed = false;
        }
    }
    are_closed
}

fn refused(source: &Source, error: &SurvivorError) -> Failure {
    match error {
        SurvivorError::Running { .. } => Failure::new(Code::NodeRunning, format!("{} is running", source.name()))
            .because(error)
            .fix(("stop it first: ", raftctl("cluster stop"), ", or SIGTERM to its process")),
        SurvivorError::Redacted { .. } => {
            Failure::new(Code::Redacted, format!("cannot recover from {}", source.name()))
                .because(error)
                .fix("scan the node's own directory, or a bundle created without --redact-values")
        }
        SurvivorError::Walk(walk) | SurvivorError::Replay(ReplayError::Walk(walk)) => walk_failure(source, walk),
        SurvivorError::Replay(ReplayError::Damaged { damage, .. }) if is_unreadable(damage) => damaged(damage),
        SurvivorError::NoNode { .. } | SurvivorError::File(_) => {
            Failure::new(Code::NoNodeDirectory, format!("cannot recover from {}", source.name())).because(error).fix((
                "specify the directory that contains node.yaml and data/; for etcd: ",
                raftctl("snapshot save").with("FILE --from DIR"),
            ))
        }
        SurvivorError::Replay(_) => Failure::new(Code::Damaged, format!("cannot recover from {}", source.name()))
            .because(error)
            .fix(("check what is readable with ", raftctl("inspect"), "; try another surviving node, or a backup")),
    }
}

/// The name of a cluster that follows this one. A long name is shortened to fit.
pub fn name_after(cluster: &str, suffix: &str) -> String {
    let start: String = cluster.chars().take(NAME_LENGTH_MAX - 1 - suffix.len()).collect();
    format!("{start}-{suffix}")
}
