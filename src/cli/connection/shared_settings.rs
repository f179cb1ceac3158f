//! The settings that all members of a cluster share: they stand in the replicated log, so any member can be asked.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use raftctl_client::{Client, ClientError, SettingsInForce};
use raftctl_cluster::spec::{self, Source, WITNESS, shared_facts};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::WitnessFacts;
use raftctl_kv::codec::Settings;
use raftctl_raft::LogId;
use raftctl_witness::{CHECK_PAUSE_MIN, failover_time};
use serde::Serialize;

use crate::Context;
use crate::connection::{remote, status_report};
use crate::targets::selection;

/// Name of the change in error messages.
pub const CHANGE: &str = "the settings change";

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

/// The default time limit for a change of the witness: the leader tests it, which takes long with a distant store.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(90);

/// Time of a voter's first read above which another one is measured: the first one may have included a login.
const FIRST_READ_TIME_MAX: Duration = Duration::from_millis(50);

/// Time to wait for the voters to check a new witness.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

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

/// Changes these settings, each `KEY=VALUE`, for the whole cluster.
pub fn change_shared(context: &Context, wanted: &[String]) -> Result<(), Failure> {
    remote::request_with_client(context, None, CHANGE, async |client| {
        bring_into_force(context, client, wanted).await?;
        Ok(())
    })
}

/// Changes the settings with an existing client, and returns the entry with which they come into force.
pub async fn bring_into_force(context: &Context, client: &mut Client, wanted: &[String]) -> Result<LogId, Failure> {
    let (witness, settings): (Vec<String>, Vec<String>) = wanted.iter().cloned().partition(|one| names_witness(one));
    if !witness.is_empty() {
        let witness = with_changes(&Shared::default(), &witness)?.witness.unwrap_or_default();
        let changed = client.set_witness(&witness, context.timeout_or(WITNESS_TIMEOUT)).await;
        let at = changed.map_err(|error| witness_failure(context, &error))?;
        if !witness.is_empty() {
            report_new_witness(context, client).await?;
        }
        if settings.is_empty() {
            return Ok(at);
        }
    }
    let make = |in_force: &Settings| {
        // The values were checked against earlier settings, which another client may have changed since.
        let in_force = Shared { settings: in_force.clone(), witness: None };
        let changed = with_changes(&in_force, &settings).map(|changed| changed.settings);
        changed.map_err(|failure| ClientError::Invalid { because: failure.cause.unwrap_or(failure.what) })
    };
    let changed = client.change_settings(make, context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    changed.map_err(|error| remote::failure(CHANGE, &error))
}

/// Says what the voters make of their new witness. Only the leader has tested it.
async fn report_new_witness(context: &Context, client: &mut Client) -> Result<(), Failure> {
    let silent = status_report::silent(&selection::target(context)?);
    let mut answers = client.status_of_all(&silent, CHECK_TIMEOUT).await;
    client.check_witness(&mut answers, Duration::ZERO, CHECK_TIMEOUT).await;
    let is_slow = |witness: &WitnessFacts| Duration::from_millis(witness.read_ms) > FIRST_READ_TIME_MAX;
    if client.facts().values().filter_map(|facts| facts.witness.as_ref()).any(is_slow) {
        tokio::time::sleep(CHECK_PAUSE_MIN).await;
        client.check_witness(&mut answers, Duration::ZERO, CHECK_TIMEOUT).await;
    }
    let (facts, mut slowest) = (client.facts(), None);
    for status in answers.iter().filter_map(|(_, status)| status.as_ref().ok()) {
        let Some(witness) = facts.get(&status.id).and_then(|facts| facts.witness.as_ref()) else { continue };
        if let Some(problem) = &witness.problem {
            context.printer.warning(format_args!("{} could not continue alone: {problem}", status.name));
        } else if witness.age_ms.is_some() {
            slowest = slowest.max(Some((witness.read_ms, status.election_timeout_ms)));
        }
    }
    if let Some((read_ms, election_timeout_ms)) = slowest {
        // The voters have only read, and a write takes about as long.
        let read_time = Duration::from_millis(read_ms);
        context.printer.note(expected_failover(Duration::from_millis(election_timeout_ms), read_time, read_time));
    }
    Ok(())
}

/// The time without writes after the leader's machine has died, in words.
pub fn expected_failover(election_timeout: Duration, read_time: Duration, write_time: Duration) -> String {
    format!(
        "expect a failover to take about {:.1} s",
        failover_time(election_timeout, read_time, write_time).as_secs_f64()
    )
}

/// Whether this `KEY=VALUE` is about the witness.
pub fn names_witness(setting: &str) -> bool {
    setting.split_once('=').is_some_and(|(key, _)| key == WITNESS.key)
}

fn witness_failure(context: &Context, error: &ClientError) -> Failure {
    match error {
        ClientError::Invalid { because } => Failure::new(Code::WitnessUnusable, "the cluster cannot use this witness")
            .cause(context.printer.lines().wording().of_text(because, raftctl("config set")))
            .fix(("see the requirements for a witness: ", raftctl("explain").with(Code::WitnessUnusable))),
        error => remote::failure("the witness change", error),
    }
}

/// What all members share, as flat facts; none when no leader reports it.
pub async fn shared_in_force(context: &Context, client: &mut Client) -> BTreeMap<String, String> {
    let in_force = client.settings(context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    in_force.map(|in_force| Shared::of(&in_force).facts()).unwrap_or_default()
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

/// Refuses the witness of another cluster for a new one, before `--fresh` has deleted anything. The leader finds all other
/// problems: it may have access where this command has none.
pub(crate) fn refuse_taken_witness(address: &str) -> Result<(), Failure> {
    remote::block_on_read("the witness test", async { Ok(raftctl_hosts::new_witness::refuse_taken(address).await?) })
}
