//! Describes the changes in a configuration entry. The entry itself names only the voters.

use raftctl_cluster::shared_settings::{Difference, Shared, differences};
use raftctl_inspect::configs::ConfigChange;
use raftctl_inspect::entry::EntryView;
use raftctl_raft::WitnessId;
use raftctl_transport::identity::{Declarations, Succession};
use serde::Serialize;

/// An entry like `EntryView`, with its changes.
#[derive(Serialize)]
pub(super) struct EntryWithChanges<'a> {
    #[serde(flatten)]
    entry: &'a EntryView,
    /// Present when the entry changes settings or registers a start.
    #[serde(skip_serializing_if = "Changes::is_empty")]
    changes: Changes,
}

#[derive(Serialize)]
struct Changes {
    /// The cluster-wide settings, the witness and the declared clients.
    settings: Vec<Difference>,
    /// Nodes whose start is registered.
    started: Vec<String>,
}

impl Changes {
    fn is_empty(&self) -> bool {
        self.settings.is_empty() && self.started.is_empty()
    }
}

impl<'a> EntryWithChanges<'a> {
    pub(super) fn new(entry: &'a EntryView, change: &ConfigChange) -> EntryWithChanges<'a> {
        EntryWithChanges { entry, changes: Changes { settings: settings(change), started: change.started.clone() } }
    }
}

fn settings(change: &ConfigChange) -> Vec<Difference> {
    let (settings, settings_after) = change.settings.clone().unwrap_or_default();
    let (witness, witness_after) = change.witness.clone().unwrap_or_default();
    let (declared, declared_after) = change.declarations.clone().unwrap_or_default();
    let before = Shared { settings, witness, declarations: Declarations::from_text(&declared) };
    let declarations = Declarations::from_text(&declared_after);
    let after = Shared { settings: settings_after, witness: witness_after, declarations };
    differences(&before.facts(), &after.facts())
}

/// `raft.election_timeout 500ms → 2s`, `registers a start of n2`
pub(super) fn changes(change: &ConfigChange) -> Vec<String> {
    let mut parts: Vec<String> =
        settings(change).iter().map(|Difference { key, from, to }| format!("{key} {from} → {to}")).collect();
    parts.extend(change.witness_id.map(|id| match id {
        WitnessId::VOID => "stops using the witness, which lists an entry that both nodes lack".to_owned(),
        id => format!("the witness has the id {id}"),
    }));
    if !change.started.is_empty() {
        parts.push(format!("registers a start of {}", change.started.join(" ")));
    }
    parts.extend(change.moved.iter().map(|member| format!("{} is at {}", member.name, member.address)));
    parts.extend(change.invited.iter().map(|name| format!("invites {}", name.as_deref().unwrap_or("a node"))));
    match change.invitations_over {
        0 => {}
        1 => parts.push("an invitation was closed".to_owned()),
        count => parts.push(format!("{count} invitations were closed")),
    }
    parts.extend(change.revoked.iter().map(|name| format!("revokes the certificates of {name}")));
    let succession = change.succession.as_deref().and_then(|json| serde_json::from_str::<Succession>(json).ok());
    for mark in succession.iter().flat_map(|succession| &succession.marks) {
        parts.push(format!("replaces {}-{} up to entry {}", mark.cluster, mark.cluster_id, mark.last.index));
    }
    if change.has_other_authorities {
        parts.push("changes the trusted CAs".to_owned());
    }
    parts.extend(change.entry_version.map(|version| format!("allows entries of version {version}")));
    parts
}
