//! Checks the witness of a new cluster, on the machine of one of its nodes.

use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::ClusterId;
use raftctl_witness::{Cause, WitnessError, WitnessStore};

/// # Errors
/// The witness belongs to another cluster.
pub async fn refuse_taken(address: &str) -> Result<(), Failure> {
    let store = address.parse().ok().and_then(|address| WitnessStore::open(&address, ClusterId::default()).ok());
    let Some(store) = store else { return Ok(()) };
    match store.replaceable(false).await {
        Err(error @ WitnessError { cause: Cause::Taken(_), .. }) => Err(Failure::new(
            Code::WitnessUnusable,
            "the new cluster cannot use this witness; nothing was changed",
        )
        .because(&error)
        .fix(
            "give it another address, in the cluster file or with --witness ADDRESS, even if it replaces that cluster",
        )),
        _ => Ok(()),
    }
}
