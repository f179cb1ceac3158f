//! The settings that all members of a cluster share, by their keys in a cluster file. They stand in the replicated log.

use std::collections::BTreeMap;
use std::fmt;

use raftctl_admin::Admin;
use raftctl_client::SettingsInForce;
use raftctl_diagnostic::Failure;
use raftctl_raft::{Config, LogId, Settings};
use raftctl_transport::identity::Declarations;
use serde::Serialize;

use crate::declared;
use crate::spec::{self, Source, WITNESS, shared_facts};

/// What all members share, and a user can change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shared {
    pub settings: Settings,
    /// Address of the witness, if the cluster has one.
    pub witness: Option<String>,
    pub declarations: Declarations,
}

impl Shared {
    pub fn of(in_force: &SettingsInForce, config: &Config) -> Shared {
        let declarations = Declarations::of(config);
        Shared { settings: in_force.settings.clone(), witness: in_force.witness.clone(), declarations }
    }

    /// The values by their keys in a cluster file.
    pub fn facts(&self) -> BTreeMap<String, String> {
        let mut facts = shared_facts(&self.settings);
        facts.insert(WITNESS.key.to_owned(), WITNESS.text(&self.witness));
        facts.extend(declared::facts(&self.declarations));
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
pub async fn in_force(admin: &mut Admin<'_>, config: &Config) -> BTreeMap<String, String> {
    admin.settings().await.map(|in_force| Shared::of(&in_force, config).facts()).unwrap_or_default()
}

/// Changes these settings, each `KEY=VALUE`, and returns the entry with which they come into force.
pub async fn bring_into_force(admin: &mut Admin<'_>, wanted: &[String]) -> Result<LogId, Failure> {
    let with_key = |is_wanted: fn(&str) -> bool| -> Vec<String> {
        wanted.iter().filter(|setting| is_wanted(key_of(setting))).cloned().collect()
    };
    let clients = with_key(declared::is_key);
    let witness = with_key(|key| key == WITNESS.key);
    let settings = with_key(|key| key != WITNESS.key && !declared::is_key(key));
    let mut last = None;
    // An older member refuses the clients, so they come first: nothing else has changed then.
    if !clients.is_empty() {
        let declarations = with_changes(&Shared::default(), &clients)?.declarations;
        let change = declared::change_of(clients.iter().map(|setting| key_of(setting)), &declarations);
        last = Some(admin.declare(&change).await?);
    }
    if !witness.is_empty() {
        let address = with_changes(&Shared::default(), &witness)?.witness.unwrap_or_default();
        last = Some(admin.change_witness(&address).await?);
    }
    if let Some(at) = last.filter(|_| settings.is_empty()) {
        return Ok(at);
    }
    // The values were checked against earlier settings, which another client may have changed since.
    let make = |in_force: &Settings| {
        let in_force = Shared { settings: in_force.clone(), ..Shared::default() };
        with_changes(&in_force, &settings).map(|changed| changed.settings)
    };
    admin.change_settings(&make).await
}

/// The key of a `KEY=VALUE`.
fn key_of(setting: &str) -> &str {
    setting.split_once('=').map_or(setting, |(key, _)| key)
}

/// Replaces some settings, each given as `KEY=VALUE`, and checks the result like that of a file.
pub fn with_changes(before: &Shared, sets: &[String]) -> Result<Shared, Failure> {
    let before = before.facts().into_iter().map(|(key, value)| format!("{key}={value}"));
    let all: Vec<String> = before.chain(sets.iter().cloned()).collect();
    let source = Source::Size { cluster: "cluster".to_owned(), nodes: 1 };
    let spec = spec::read(&source, None, &all).map_err(|mut error| {
        // The user has typed no `--set`, and the refused value may be one that is in force.
        let typed = error.origin.strip_prefix("--set ").filter(|one| sets.iter().any(|set| set.starts_with(one)));
        error.origin = typed.unwrap_or("the new settings").to_owned();
        Failure::from(&error)
    })?;
    Ok(Shared { settings: spec.settings, witness: spec.witness, declarations: spec.declarations.unwrap_or_default() })
}

pub fn differences(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) -> Vec<Difference> {
    let changed = before.iter().filter_map(|(key, from)| {
        let to = after.get(key).filter(|to| *to != from)?;
        Some(Difference { key: key.clone(), from: from.clone(), to: to.clone() })
    });
    let mut differences: Vec<Difference> = changed.filter(|difference| !declared::is_key(&difference.key)).collect();
    for key in declared::keys_in([before, after]).into_iter().filter(|key| before.get(*key) != after.get(*key)) {
        let [from, to] = [before, after].map(|facts| declared::shown(key, declared::value_in(facts, key)));
        differences.push(Difference { key: key.to_owned(), from, to });
    }
    differences
}

/// Whether the cluster must be asked for the `wanted` settings. A cluster that has lost its witness gets it again if the
/// user names it once more, although no value changes.
pub fn needs_request(changes: &[Difference], wanted: &[String]) -> bool {
    !changes.is_empty() || wanted.iter().any(|setting| key_of(setting) == WITNESS.key)
}
