//! The self-checks of the members in a report.

use raftctl_kv::api::NodeStatus;
use serde::Serialize;

/// When a member last passed each check, and what it has repaired. Times are by its clock, in RFC 3339, UTC.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ChecksView {
    pub memory_passed: Option<String>,
    pub files_passed: Option<String>,
    /// When a majority of the voters last had its state. Null for the only member.
    pub comparison_passed: Option<String>,
    /// The names of the members that it is not compared with, because they run another version.
    pub not_compared: Vec<String>,
    pub refuses_reads: bool,
    pub needs_replacement: bool,
    pub repairs: u32,
    pub last_repair: Option<String>,
}

impl ChecksView {
    pub(super) fn of(status: &NodeStatus) -> Option<ChecksView> {
        let checks = status.checks.as_ref()?;
        let text = |ms: u64| Some(jiff::Timestamp::from_second((ms / 1_000).try_into().ok()?).ok()?.to_string());
        let not_compared = status.members.iter().filter(|member| checks.not_compared.contains(&member.id));
        Some(ChecksView {
            memory_passed: checks.memory_passed_ms.and_then(text),
            files_passed: checks.files_passed_ms.and_then(text),
            comparison_passed: checks.compared_ms.and_then(text),
            not_compared: not_compared.map(|member| member.name.clone()).collect(),
            refuses_reads: checks.refuses_reads,
            needs_replacement: checks.needs_replacement,
            repairs: checks.repairs,
            last_repair: checks.last_repair_ms.and_then(text),
        })
    }
}
