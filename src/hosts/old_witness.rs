//! Reads and closes the witness of a cluster that is being replaced. `cluster::plan::witness` judges it.

use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_raft::{WitnessAnswer, WitnessDefect, WitnessId, WitnessRequest, WitnessState};
use raftctl_witness::{Cause, WitnessAddress, WitnessStore};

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
    store.log_in().await.map_err(|error| error.cause.to_string())?;
    let is_named = |state: &WitnessState| [WitnessId::NONE, WitnessId::VOID, state.id].contains(&WitnessId(witness.id));
    match store.carry_out(WitnessRequest::Read).await.map_err(|error| error.cause.to_string())? {
        WitnessAnswer::Holds(state) if is_named(&state) => Ok((store, state)),
        _ => Err(Cause::Defect(WitnessDefect::OtherObject).to_string()),
    }
}
