//! The witness in a recovery by hand. `cluster::plan::witness` has the rules, which all recoveries share.

use std::path::Path;

use raftctl_cluster::inventory::{LifeEvent, Placement};
use raftctl_cluster::plan::action::Action;
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::remains::Remains;
use raftctl_cluster::plan::replacement::{Consequences, NewData, Replacement};
use raftctl_cluster::plan::witness::{ReadWitness, Source, voter_sets};
use raftctl_inspect::survivor::Survivor;
use raftctl_raft::NodeId;

use crate::Context;
use crate::connection::old_witness;
use crate::local::clusters::losses;

/// Whether the survivor needs no recovery if its witness agrees.
pub(super) fn may_continue_alone(survivor: &Survivor) -> bool {
    let config = &survivor.loaded.meta.config;
    config.uses_witness() && config.is_voter(NodeId(survivor.scan.node_id)) && is_intact(survivor)
}

fn is_intact(survivor: &Survivor) -> bool {
    survivor.scan.damage.is_none() && !survivor.scan.recovering
}

/// What the recovery does about the other parts of the old cluster. `directory` is that of the survivor.
pub(super) fn consequences(survivor: &Survivor, directory: &Path, has_archive: bool) -> Consequences {
    let config = &survivor.loaded.meta.config;
    let named = raftctl_hosts::old_witness::of_node(directory, survivor.cluster_id, config, !is_intact(survivor));
    let witnesses = named.into_iter().map(|named| ReadWitness { found: old_witness::read(&named), named }).collect();
    let source = Source {
        node: Some(NodeId(survivor.scan.node_id)),
        last: survivor.loaded.meta.last,
        can_vote: is_intact(survivor),
        voter_sets: &voter_sets(config),
    };
    let recovery = Replacement {
        old_id: Some(survivor.cluster_id),
        remains: Some(&Remains { witnesses, ..Remains::default() }),
        data: NewData::Survivor(source),
        has_archive,
        ..Replacement::new(LifeEvent::Recover, Placement::Local)
    };
    recovery.consequences()
}

/// Says what the witnesses know that the scans do not, before the user decides. Returns the steps that close them.
pub(super) fn warn(context: &Context, consequences: &Consequences) -> Vec<String> {
    let mut steps = Vec::new();
    for question in &consequences.questions {
        match question {
            Question::CloseWitness { address, findings } => {
                steps.push(losses::close_witness(address, &[]));
                findings.iter().flat_map(losses::witness_finding).for_each(|line| context.printer.alert(line));
            }
            Question::LeaveWitnessOpen { address, cause } => warn_of_open(context, address, cause),
            _ => {}
        }
    }
    steps
}

/// Closes the witnesses that can be reached. Returns whether all are closed now.
pub(super) fn close_all(context: &Context, consequences: &Consequences) -> bool {
    let is_left_open = |question: &Question| matches!(question, Question::LeaveWitnessOpen { .. });
    let mut are_closed = !consequences.questions.iter().any(is_left_open);
    for action in &consequences.actions {
        if let Action::CloseWitness { witness, .. } = action
            && let Err(cause) = old_witness::close(witness)
        {
            warn_of_open(context, &witness.address, &cause);
            are_closed = false;
        }
    }
    are_closed
}

fn warn_of_open(context: &Context, address: &str, cause: &str) {
    context.printer.alert(format_args!("this recovery must {}", losses::leave_witness_open(address, cause)));
}
