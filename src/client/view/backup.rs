//! The continuous backup in a report.

use std::collections::BTreeMap;

use raftctl_kv::api::problems::{BACKUP_STALLED, Problem, Severity};
use raftctl_kv::api::{NodeFacts, NodeStatus};
use raftctl_raft::NodeId;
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

    pub(super) fn of(leader: Option<&NodeStatus>, facts: &BTreeMap<NodeId, NodeFacts>) -> Option<BackupView> {
        let of_leader = leader.and_then(|leader| facts.get(&leader.id));
        let archive = of_leader.into_iter().chain(facts.values()).find_map(|facts| facts.backup.as_ref())?;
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
    pub(super) fn problems(&self, answers: &Answers, facts: &BTreeMap<NodeId, NodeFacts>) -> Vec<Problem> {
        let address = |id| Some(&facts.get(&id)?.backup.as_ref()?.address);
        let problem = |status: &NodeStatus| {
            let message = format!("the backup stops while {} leads: it lacks these backup settings", status.name);
            let fix = "give it the same `backup:` section as the others, which needs raftctl 0.3.0 or newer; \
                       see docs/operate/settings.md";
            Problem::new(BACKUP_STALLED, Severity::Warning, Some(&status.name), message, fix)
        };
        let known = answers.iter().filter_map(|(_, status)| status.as_ref().ok());
        known.filter(|status| address(status.id) != Some(&self.address)).map(problem).collect()
    }
}
