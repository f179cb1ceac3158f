//! Finds, reads and closes the witness of a cluster that is being replaced. `cluster::plan::witness` judges it.

use std::path::Path;

use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_raft::{ClusterId, Config, WitnessAnswer, WitnessDefect, WitnessId, WitnessRequest, WitnessState};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::{layout, witness_seen};
use raftctl_witness::{Cause, WitnessAddress, WitnessStore};

/// The witness in the newest configuration of the node in `directory`. Damage may hide a later configuration, so then
/// the witness that the node has used last counts too.
pub fn of_node(directory: &Path, cluster_id: ClusterId, config: &Config, is_damaged: bool) -> Vec<NamedWitness> {
    // A note that cannot be read must not prevent the recovery.
    let seen = witness_seen::read(&RealDisk, &layout::data_dir(directory)).ok();
    let hidden = seen.as_ref().filter(|seen| is_damaged && seen.version > 0 && config.witness() != Some(&seen.address));
    let hidden = hidden.map(|seen| NamedWitness::at(cluster_id, &seen.address, seen.id));
    let with_version = |named: NamedWitness| {
        let seen_version = seen.as_ref().map(|seen| seen.version_of(&named.address, WitnessId(named.id)));
        NamedWitness { seen_version, ..named }
    };
    NamedWitness::in_config(cluster_id, config).into_iter().chain(hidden).map(with_version).collect()
}

/// Reads a witness from this machine. An error completes the sentence "the witness …".
pub async fn read(witness: &NamedWitness) -> Result<WitnessContents, String> {
    let (_, state) = open(witness).await?;
    let owner = state.owner.filter(|_| !state.is_closed()).map(|owner| owner.0);
    Ok(WitnessContents { version: state.version, is_closed: state.is_closed(), owner, listed: state.listed() })
}

/// Closes a witness from this machine. An error completes the sentence "the witness …".
pub async fn close(witness: &NamedWitness) -> Result<(), String> {
    let (store, _) = open(witness).await?;
    store.close().await.map_err(|error| error.cause.to_string())
}

/// Fails unless the object at the address is the one that the cluster has created.
async fn open(witness: &NamedWitness) -> Result<(WitnessStore, WitnessState), String> {
    let address = witness.address.parse::<WitnessAddress>().map_err(|error| format!("has a wrong address: {error}"))?;
    let cluster_id = witness.cluster_id.parse().map_err(|_| "belongs to a cluster with an invalid ID".to_owned())?;
    let store = WitnessStore::open(&address, cluster_id).map_err(|error| error.cause.to_string())?;
    let is_named = |state: &WitnessState| [WitnessId::NONE, WitnessId::VOID, state.id].contains(&WitnessId(witness.id));
    match store.carry_out(WitnessRequest::Read).await.map_err(|error| error.cause.to_string())? {
        WitnessAnswer::Holds(state) if is_named(&state) => Ok((store, state)),
        _ => Err(Cause::Defect(WitnessDefect::OtherObject).to_string()),
    }
}
