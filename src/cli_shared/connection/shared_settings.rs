//! Reads and changes the settings that all members of the selected cluster share.

use std::collections::BTreeMap;

use raftctl_admin::Admin;
use raftctl_admin::settings::CHANGE;
use raftctl_client::Client;
use raftctl_cluster::shared_settings;
use raftctl_diagnostic::Failure;
use raftctl_raft::{Config, LogId};

use crate::Context;
use crate::connection::admin_events::warn_of_unconfirmed;
use crate::connection::{admin, remote};

/// Changes these settings, each `KEY=VALUE`, with a client of its own. Returns `unconfirmed_members`.
pub fn change_shared(context: &Context, wanted: &[String]) -> Result<Vec<String>, Failure> {
    admin::request(context, CHANGE, async |admin| {
        let config = admin.configuration().await?.config;
        shared_settings::bring_into_force(admin, wanted).await?;
        Ok(unconfirmed_members(context, admin, &config).await)
    })
}

/// Warns of the members that may still use earlier settings, and returns their names.
pub async fn unconfirmed_members(context: &Context, admin: &mut Admin<'_>, config: &Config) -> Vec<String> {
    let confirmations = admin.confirmations(config).await;
    warn_of_unconfirmed(context, &confirmations, "keeps its old settings and client rights");
    confirmations.unconfirmed
}

pub async fn bring_into_force(context: &Context, client: &mut Client, wanted: &[String]) -> Result<LogId, Failure> {
    shared_settings::bring_into_force(&mut admin::of(context, client), wanted).await
}

pub async fn shared_in_force(context: &Context, client: &mut Client, config: &Config) -> BTreeMap<String, String> {
    shared_settings::in_force(&mut admin::of(context, client), config).await
}

/// Refuses the witness of another cluster for a new one, before `--fresh` has deleted anything. The leader finds all other
/// problems: it may have access where this command has none.
pub fn refuse_taken_witness(address: &str) -> Result<(), Failure> {
    remote::block_on_read("the witness test", async { raftctl_hosts::new_witness::refuse_taken(address).await })
}
