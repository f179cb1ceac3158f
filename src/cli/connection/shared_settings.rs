//! Reads and changes the settings that all members of the selected cluster share.

use std::collections::BTreeMap;

use raftctl_admin::settings::CHANGE;
use raftctl_client::Client;
use raftctl_cluster::shared_settings;
use raftctl_diagnostic::Failure;
use raftctl_raft::{Config, LogId};

use crate::Context;
use crate::connection::{admin, remote};

/// Changes these settings, each `KEY=VALUE`, with a client of its own.
pub fn change_shared(context: &Context, wanted: &[String]) -> Result<(), Failure> {
    admin::request(context, CHANGE, async |admin| shared_settings::bring_into_force(admin, wanted).await.map(drop))
}

pub async fn bring_into_force(context: &Context, client: &mut Client, wanted: &[String]) -> Result<LogId, Failure> {
    shared_settings::bring_into_force(&mut admin::of(context, client), wanted).await
}

pub async fn shared_in_force(context: &Context, client: &mut Client, config: &Config) -> BTreeMap<String, String> {
    shared_settings::in_force(&mut admin::of(context, client), config).await
}

/// Refuses the witness of another cluster for a new one, before `--fresh` has deleted anything. The leader finds all other
/// problems: it may have access where this command has none.
pub(crate) fn refuse_taken_witness(address: &str) -> Result<(), Failure> {
    remote::block_on_read("the witness test", async { raftctl_hosts::new_witness::refuse_taken(address).await })
}
