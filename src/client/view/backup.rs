//! The continuous backup in a report.

use raftctl_diagnostic::Code;
use raftctl_kv::api::NodeStatus;
use raftctl_kv::api::problems::{Problem, Severity};
use serde::Serialize;

use super::Answers;

/// What the archive can restore. Times are in RFC 3339, UTC, and null unless a leader has seen the archive in the last
/// minute.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BackupView {
    pub address: String,
    pub from: Option<String>,
    /// The archive has every write that was acknowledged before this time.
    pub complete_until: Option<String>,
    pub verified: Option<String>,
    /// How it was verified: `state digest and log checksums`, because nodes do not replay the entries.
    pub verified_by: Option<&'static str>,
    /// The beginning and the end of each period that cannot be restored.
    pub gaps: Vec<(String, String)>,
}

impl BackupView {
    /// How nodes verify an archive.
    pub const METHOD: &str = "state digest and log checksums";

    /// By the first of these statuses that has a backup.
    pub(super) fn of<'a>(mut statuses: impl Iterator<Item = &'a NodeStatus>) -> Option<BackupView> {
        let archive = statuses.find_map(|status| status.backup.as_ref())?;
        let text = |ms: u64| Some(format!("{:.3}", jiff::Timestamp::from_millisecond(ms.try_into().ok()?).ok()?));
        Some(BackupView {
            address: archive.address.clone(),
            from: archive.from_ms.and_then(text),
            complete_until: archive.until_ms.and_then(text),
            verified: archive.verified_ms.and_then(text),
            verified_by: archive.verified_ms.map(|_| BackupView::METHOD),
            gaps: archive.gaps.iter().filter_map(|(from, to)| text(*from).zip(text(*to))).collect(),
        })
    }

    /// A problem for each member that would not continue this archive as the leader.
    pub(super) fn problems(&self, answers: &Answers) -> Vec<Problem> {
        let problem = |status: &NodeStatus| {
            let message = format!("the backup stops while {} leads: it lacks these backup settings", status.name);
            let fix = "give it the same `backup:` section as the others; see docs/operate/settings.md";
            Problem::new(Code::BackupStalled, Severity::Warning, Some(&status.name), message, fix)
        };
        let known = answers.iter().filter_map(|(_, status)| status.as_ref().ok());
        known
            .filter(|status| status.backup.as_ref().is_none_or(|own| own.address != self.address))
            .map(problem)
            .collect()
    }
}
