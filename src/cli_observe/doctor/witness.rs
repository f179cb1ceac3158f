//! The part of `doctor` that tests the store of a witness.

use std::time::Duration;

use raftctl_cli_shared::connection::admin_events::expected_failover;
use raftctl_cli_shared::connection::remote;
use raftctl_diagnostic::Failure;
use raftctl_raft::ClusterId;
use raftctl_witness::{WitnessAddress, WitnessStore, WitnessTest};

use super::Finding;

/// Name of findings about the witness.
pub(super) const WITNESS: &str = "witness";

/// Lets several writers race for an object beside the witness. No cluster needs to use the address yet.
pub(super) fn check(address: &WitnessAddress, election_timeout: Duration) -> Result<Finding, Failure> {
    let store = match WitnessStore::open(address, ClusterId::default()) {
        Ok(store) => store,
        Err(error) => return Ok(Finding::wrong(WITNESS, error.to_string(), error.fix())),
    };
    let test = remote::block_on_read("the witness test", async { Ok(store.test().await) })?;
    let described =
        |test: WitnessTest| format!("{test}; {}", expected_failover(election_timeout, test.read_time, test.write_time));
    Ok(match test.map(described) {
        Err(error) => Finding::wrong(WITNESS, error.to_string(), error.fix()),
        Ok(test) if store.is_on_this_machine() => Finding::unknown(
            WITNESS,
            format!("{test}; but {address} is on this machine, so it fails together with this machine"),
            "for two nodes on two machines, use a store on a third one",
        ),
        Ok(test) => Finding::good(WITNESS, format!("{test} ({address})")),
    })
}
