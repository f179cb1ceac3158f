//! The witness in a recovery by hand. `cluster::plan::witness` has the rules, which all recoveries share.

use std::path::Path;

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

/// Reads the witnesses that the old cluster may use. `directory` is that of the survivor.
pub(super) fn read_all(survivor: &Survivor, directory: &Path) -> Vec<ReadWitness> {
    let config = &survivor.loaded.meta.config;
    let named = raftctl_hosts::old_witness::of_node(directory, survivor.cluster_id, config, !is_intact(survivor));
    named.into_iter().map(|named| ReadWitness { found: old_witness::read(&named), named }).collect()
}

/// Says what the witnesses know that the scans do not, before the user decides. Returns the steps that close them.
pub(super) fn warn(context: &Context, witnesses: &[ReadWitness], survivor: &Survivor) -> Vec<String> {
    let source = Source {
        node: Some(NodeId(survivor.scan.node_id)),
        last: survivor.loaded.meta.last,
        can_vote: is_intact(survivor),
        voter_sets: &voter_sets(&survivor.loaded.meta.config),
    };
    let mut steps = Vec::new();
    for witness in witnesses {
        match &witness.found {
            Ok(_) => steps.push(losses::close_witness(&witness.named.address, &[])),
            Err(cause) => warn_of_open(context, witness, cause),
        }
        witness
            .findings(Some(source))
            .iter()
            .flat_map(losses::witness_finding)
            .for_each(|line| context.printer.alert(line));
    }
    steps
}

/// Closes these witnesses, and returns whether all are closed now; none without a witness.
pub(super) fn close_all(context: &Context, witnesses: &[ReadWitness]) -> Option<bool> {
    let close = |witness: &ReadWitness| {
        witness.found.is_ok()
            && old_witness::close(&witness.named).inspect_err(|cause| warn_of_open(context, witness, cause)).is_ok()
    };
    witnesses.iter().map(close).reduce(|all, is_closed| all && is_closed)
}

fn warn_of_open(context: &Context, witness: &ReadWitness, cause: &str) {
    context
        .printer
        .alert(format_args!("this recovery must {}", losses::leave_witness_open(&witness.named.address, cause)));
}
