//! Reads and closes the witness of a replaced cluster from this machine. An error completes the sentence "the witness …".

use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_diagnostic::Failure;
use raftctl_hosts::old_witness;

use super::remote;

pub fn read(witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
    let contents = remote::block_on(async { Ok(old_witness::read(witness).await) }).map_err(not_asked)??;
    Ok((Route::here(""), contents))
}

pub fn close(witness: &NamedWitness) -> Result<(), String> {
    remote::block_on(async { Ok(old_witness::close(witness).await) }).map_err(not_asked)?
}

fn not_asked(failure: Failure) -> String {
    format!("could not be asked: {failure}")
}
