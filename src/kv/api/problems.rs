//! The problems of a node that its own status shows: with the same codes in `status`, in metrics and in logs.
//!
//! `client::view` adds the problems that show only when the reports of several nodes are compared.

use raftctl_diagnostic::advice::{Advice, AdvisedCommand, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::NodeId;
use serde::Serialize;

use super::NodeStatus;

mod policy;
mod table;

pub use policy::{Alert, AlertRule, Gate, Policy};

const MIB: u64 = 1024 * 1024;

/// Free space, in bytes, below which a disk is a problem.
const DISK_FREE_NOTED: u64 = 512 * MIB;

/// Free space, in bytes, that a disk must have in addition to what new entries need. Less is a problem.
const DISK_SPARE_NOTED: u64 = 128 * MIB;

/// A problem that needs attention. `raftctl explain CODE` says more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Problem {
    pub code: Code,
    pub severity: Severity,
    /// None for a problem of the whole cluster.
    pub node: Option<String>,
    pub since: Option<String>,
    pub message: String,
    pub fix: Advice,
    /// The commands in `fix`, for scripts. Only the command line knows what they do, so it adds them before it prints.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commands: Option<Vec<AdvisedCommand>>,
    /// The only client that the message names. A node shows it to no other limited identity, and does not send this.
    #[serde(skip)]
    pub client: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    Info,
    Warning,
    Error,
}

impl Problem {
    pub fn new(
        code: Code,
        severity: Severity,
        node: Option<&str>,
        message: impl Into<String>,
        fix: impl Into<Advice>,
    ) -> Problem {
        let node = node.map(str::to_owned);
        Problem {
            code,
            severity,
            node,
            since: None,
            message: message.into(),
            fix: fix.into(),
            commands: None,
            client: None,
        }
    }
}

/// The failure of a command that does not tolerate this problem.
impl From<&Problem> for Failure {
    fn from(problem: &Problem) -> Failure {
        Failure::new(problem.code, &problem.message).fix(&problem.fix)
    }
}

/// The problems that a node's status shows.
pub fn of_node(status: &NodeStatus) -> Vec<Problem> {
    let name = Some(status.name.as_str());
    let mut problems = Vec::new();
    if status.unsafe_sync {
        let message =
            format!("UNSAFE: {} does not sync its log to disk; a power failure loses acknowledged writes", status.name);
        problems.push(Problem::new(
            Code::LogUnsynced,
            Severity::Warning,
            name,
            message,
            "use `sync: always` for anything that matters",
        ));
    }
    problems.extend(of_disk(status));
    if !status.cut.is_empty() {
        let fix = Advice::from(raftctl("cluster heal").with(&status.name));
        problems.push(Problem::new(Code::LinksCut, Severity::Error, name, cut_message(status), fix));
    }
    if !status.faults.is_empty() {
        let fix = Advice::from(raftctl("cluster heal").with(&status.name));
        let message = format!("{} is slow or lossy on purpose: {}", status.name, status.faults.describe());
        problems.push(Problem::new(Code::InjectedFault, Severity::Warning, name, message, fix));
    }
    if status.refused_messages > 0 {
        let count = status.refused_messages;
        let message = format!("{} rejected {count} messages whose sender did not match their certificate", status.name);
        problems.push(Problem::new(
            Code::MessagesRejected,
            Severity::Warning,
            name,
            message,
            "its log shows who sent them",
        ));
    }
    problems
}

/// Free space below which a disk is reported. New entries need `needed` bytes.
pub fn disk_noted_bytes(needed: u64) -> u64 {
    DISK_FREE_NOTED.max(needed + DISK_SPARE_NOTED)
}

/// A disk with too little room for new entries, or little more than that.
fn of_disk(status: &NodeStatus) -> Option<Problem> {
    let (name, free, needed) = (status.name.as_str(), status.disk_free_bytes, status.disk_needed_bytes);
    let mib = |bytes: u64| bytes / MIB;
    let problem = |code, severity, message, fix| Some(Problem::new(code, severity, Some(name), message, fix));
    if status.disk_low {
        // A quota or the inodes may be used up while there is still space.
        let numbers = free.zip(needed).filter(|(free, needed)| free < needed).map_or_else(
            || "its disk is nearly full".to_owned(),
            |(free, needed)| format!("its disk has {} MiB free, but it needs {}", mib(free), mib(needed)),
        );
        let fix =
            "free up space on the disk with its data directory; deletes are still accepted while some space is left";
        return problem(
            Code::DiskFull,
            Severity::Error,
            format!("{name} accepts no new entries: {numbers}"),
            fix.to_owned(),
        );
    }
    let free = free.filter(|free| *free < disk_noted_bytes(needed.unwrap_or(0)))?;
    let fix = needed.map_or_else(
        || "free up space, or the node will stop accepting writes".to_owned(),
        |needed| format!("free up space; with less than {} MiB the node stops accepting writes", mib(needed)),
    );
    problem(Code::DiskLow, Severity::Warning, format!("{name} has only {} MiB of free disk space", mib(free)), fix)
}

fn cut_message(status: &NodeStatus) -> String {
    let names = |ids: &[NodeId]| {
        let name = |id: &NodeId| {
            let member = status.members.iter().find(|member| member.id == *id);
            member.map_or_else(|| id.numbered(), |member| member.name.clone())
        };
        ids.iter().map(name).collect::<Vec<_>>().join(" ")
    };
    let (from, to) = (names(&status.cut.from), names(&status.cut.to));
    match (from.as_str(), to.as_str()) {
        (from, to) if from == to => format!("{} is cut off from {from}", status.name),
        (from, "") => format!("{} does not receive messages from {from}", status.name),
        ("", to) => format!("{} cannot send messages to {to}", status.name),
        (from, to) => format!("{} does not receive messages from {from}, and cannot send any to {to}", status.name),
    }
}
