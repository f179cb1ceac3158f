//! The settings that all members of a cluster share, by their keys in a cluster file. They stand in the replicated log.

use std::collections::BTreeMap;
use std::fmt;

use raftctl_admin::Admin;
use raftctl_client::SettingsInForce;
use raftctl_diagnostic::Failure;
use raftctl_raft::{LogId, Settings};
use serde::Serialize;

use crate::spec::{self, Source, WITNESS, shared_facts};

/// What all members share, and a user can change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shared {
    pub settings: Settings,
    /// Address of the witness, if the cluster has one.
    pub witness: Option<String>,
}

impl Shared {
    pub fn of(in_force: &SettingsInForce) -> Shared {
        Shared { settings: in_force.settings.clone(), witness: in_force.witness.clone() }
    }

    /// The values by their keys in a cluster file.
    pub fn facts(&self) -> BTreeMap<String, String> {
        let mut facts = shared_facts(&self.settings);
        facts.insert(WITNESS.key.to_owned(), WITNESS.text(&self.witness));
        facts
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Difference {
    pub key: String,
    pub from: String,
    pub to: String,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} → {}", self.key, self.from, self.to)
    }
}

/// What all members share, as flat facts; none when no leader reports it.
pub async fn in_force(admin: &mut Admin<'_>) -> BTreeMap<String, String> {
    admin.settings().await.map(|in_force| Shared::of(&in_force).facts()).unwrap_or_default()
}

/// Changes these settings, each `KEY=VALUE`, and returns the entry with which they come into force.
pub async fn bring_into_force(admin: &mut Admin<'_>, wanted: &[String]) -> Result<LogId, Failure> {
    let (witness, settings): (Vec<String>, Vec<String>) =
        wanted.iter().cloned().partition(|setting| names_witness(setting));
    if !witness.is_empty() {
        let address = with_changes(&Shared::default(), &witness)?.witness.unwrap_or_default();
        let at = admin.change_witness(&address).await?;
        if settings.is_empty() {
            return Ok(at);
        }
    }
    // The values were checked against earlier settings, which another client may have changed since.
    let make = |in_force: &Settings| {
        let in_force = Shared { settings: in_force.clone(), witness: None };
        with_changes(&in_force, &settings).map(|changed| changed.settings)
    };
    admin.change_settings(&make).await
}

/// Whether this `KEY=VALUE` is about the witness.
fn names_witness(setting: &str) -> bool {
    setting.split_once('=').is_some_and(|(key, _)| key == WITNESS.key)
}

/// Replaces some settings, each given as `KEY=VALUE`, and checks the result like that of a file.
pub fn with_changes(before: &Shared, sets: &[String]) -> Result<Shared, Failure> {
    let before = before.facts().into_iter().map(|(key, value)| format!("{key}={value}"));
    let sets: Vec<String> = before.chain(sets.iter().cloned()).collect();
    let source = Source::Size { cluster: "cluster".to_owned(), nodes: 1 };
    let spec = spec::read(&source, None, &sets).map_err(|error| Failure::from(&error))?;
    Ok(Shared { settings: spec.settings, witness: spec.witness })
}

pub fn differences(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) -> Vec<Difference> {
    let changed = before.iter().filter_map(|(key, from)| {
        let to = after.get(key).filter(|to| *to != from)?;
        Some(Difference { key: key.clone(), from: from.clone(), to: to.clone() })
    });
    changed.collect()
}

/// Whether the cluster must be asked for the `wanted` settings. A cluster that has lost its witness gets it again if the
/// user names it once more, although no value changes.
pub fn needs_request(changes: &[Difference], wanted: &[String]) -> bool {
    !changes.is_empty() || wanted.iter().any(|setting| names_witness(setting))
}
