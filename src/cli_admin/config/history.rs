//! `raftctl config history`: lists the changes of the settings that all members share, with revisions for `config apply
//! --revision`.

use std::collections::BTreeMap;

use clap_complete::CompletionCandidate;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{candidates, members, own_rights, remote};
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_client::Client;
use raftctl_cluster::shared_settings::{Difference, differences};
use raftctl_cluster::spec::shared_facts;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::entry::time_text;
use raftctl_raft::{Index, SettingsRevision};
use serde::Serialize;

const REQUEST: &str = "the request for the settings history";

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl config history
  raftctl config history -o json
  raftctl config apply --revision 12 --dry-run

A revision is the index of the log entry that made the change. The last 32 changes are kept.
The log has changes of clients and of the witness: see `raftctl log show n1 --kind config`.")]
#[group(id = "ConfigHistoryArgs")]
pub struct Args {}

/// `raftctl.settings-history/v1`
#[derive(Debug, Serialize)]
struct History {
    /// Newest first; the first one is in force.
    revisions: Vec<Revision>,
}

#[derive(Debug, Serialize)]
struct Revision {
    /// Index of the entry that brought these settings; 0 if a leader of an older version did not record it.
    revision: u64,
    time: Option<String>,
    /// Name in the certificate of the client that requested them; null for the settings at creation, or if unknown.
    by: Option<String>,
    /// Null when the previous settings are not known. Empty: the cluster was created with these settings.
    changes: Option<Vec<Difference>>,
    settings: BTreeMap<String, String>,
}

pub(super) fn run(context: &Context) -> Result<Exit, Failure> {
    let revisions = remote::read_with_client(context, None, REQUEST, async |client| request(context, client).await)?;
    let history = History { revisions: with_changes(&revisions) };
    if !context.printer.is_table() {
        context.printer.document("raftctl.settings-history/v1", &history)?;
        return Ok(Exit::Done);
    }
    let mut table = Table::new(&[">REVISION", "SINCE", "BY", "CHANGE"]);
    for one in history.revisions {
        let mut lines = one.change_lines().into_iter();
        let first = Cell::from(lines.next().unwrap_or_default());
        table.row([one.revision.to_string().into(), Cell::known(one.time), Cell::known(one.by), first]);
        lines.for_each(|line| table.row([Cell::default(), Cell::default(), Cell::default(), line.into()]));
    }
    context.printer.table(&table)?;
    Ok(Exit::Done)
}

async fn request(context: &Context, client: &mut Client) -> Result<Vec<SettingsRevision>, Failure> {
    own_rights::refuse_limited(context, &members::view(context, client).await?.config, REQUEST)?;
    let answer = client.settings_history(context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    answer.map_err(|error| remote::failure(REQUEST, &error))
}

/// The settings at a revision, each as `KEY=VALUE`.
pub(super) async fn settings_at(context: &Context, client: &mut Client, revision: u64) -> Result<Vec<String>, Failure> {
    let known = request(context, client).await?;
    let Some(found) = known.iter().find(|one| one.index == Index(revision)) else {
        let known: Vec<String> = known.iter().rev().map(|one| one.index.to_string()).collect();
        return Err(Failure::new(Code::Usage, format!("settings revision {revision} is unknown"))
            .cause(format!("there are: {}", known.join(" ")))
            .fix(raftctl("config history")));
    };
    Ok(shared_facts(&found.settings).into_iter().map(|(key, value)| format!("{key}={value}")).collect())
}

/// Every revision with its changes, for completion in a shell.
pub(super) fn candidates() -> Vec<CompletionCandidate> {
    let revisions = candidates::answer_or_default(async |context| {
        let mut client = remote::open(context, None).await?;
        Ok(with_changes(&request(context, &mut client).await?))
    });
    let offer = |one: &Revision| {
        CompletionCandidate::new(one.revision.to_string()).help(Some(one.change_lines().join(", ").into()))
    };
    revisions.iter().map(offer).collect()
}

/// Finds out what each revision changed. Takes the oldest revision first, and returns the newest first.
fn with_changes(known: &[SettingsRevision]) -> Vec<Revision> {
    let mut revisions = Vec::with_capacity(known.len());
    let mut before: Option<BTreeMap<String, String>> = None;
    for one in known {
        let settings = shared_facts(&one.settings);
        let is_from_creation = one.index > Index(0) && one.by.is_empty();
        let changes = match &before {
            Some(before) => Some(differences(before, &settings)),
            None => is_from_creation.then(Vec::new),
        };
        revisions.push(Revision {
            revision: one.index.0,
            time: (one.wall_ms > 0).then(|| time_text(one.wall_ms)).flatten(),
            by: (!one.by.is_empty()).then(|| one.by.clone()),
            changes,
            settings: settings.clone(),
        });
        before = Some(settings);
    }
    revisions.reverse();
    revisions
}

impl Revision {
    /// One line for each change, or the reason why there is none.
    fn change_lines(&self) -> Vec<String> {
        match &self.changes {
            None if self.revision == 0 => {
                vec!["unknown: a leader that ran an older version kept no history".to_owned()]
            }
            None => vec!["older changes are not kept".to_owned()],
            Some(changes) if changes.is_empty() => vec!["the cluster was created with these settings".to_owned()],
            Some(changes) => changes.iter().map(ToString::to_string).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use raftctl_raft::Settings;

    use super::*;

    fn revision(index: u64, by: &str, election_s: u64) -> SettingsRevision {
        let settings = Settings { election_timeout: Duration::from_secs(election_s), ..Settings::default() };
        SettingsRevision { index: Index(index), by: by.to_owned(), wall_ms: index * 1_000, settings }
    }

    fn lines(known: &[SettingsRevision]) -> Vec<(u64, Vec<String>)> {
        with_changes(known).iter().map(|one| (one.revision, one.change_lines())).collect()
    }

    #[test]
    fn each_revision_lists_its_changes_if_the_revision_before_is_known() {
        let changed = |text: &str| vec![format!("raft.election_timeout: {text}")];
        let made = lines(&[revision(1, "", 1), revision(7, "anna", 2), revision(9, "ben", 1)]);
        let first = vec!["the cluster was created with these settings".to_owned()];
        assert_eq!(made, [(9, changed("2s → 1s")), (7, changed("1s → 2s")), (1, first)]);

        let forgotten = lines(&[revision(7, "anna", 2), revision(9, "ben", 1)]);
        assert_eq!(forgotten[1], (7, vec!["older changes are not kept".to_owned()]));

        let unknown = with_changes(&[revision(0, "", 1), revision(9, "ben", 2)]);
        assert!(unknown[1].time.is_none() && unknown[1].by.is_none() && unknown[1].changes.is_none());
        assert!(unknown[1].change_lines()[0].starts_with("unknown"));
    }
}
