//! The problems of a node that its own status shows: with the same codes in `status`, in metrics and in logs.
//!
//! `client::view` adds the problems that show only when the reports of several nodes are compared.

use raftctl_diagnostic::advice::{Wording, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::NodeId;
use serde::Serialize;

use super::expiries::{Expiry, ExpiryKind};
use super::{NodeFacts, NodeStatus};

mod policy;
mod table;

pub use policy::{Alert, AlertRule, Gate, Policy};

const MIB: u64 = 1024 * 1024;

/// Free space, in bytes, below which a disk is a problem.
const DISK_FREE_NOTED: u64 = 512 * MIB;

/// Free space, in bytes, that a disk must have in addition to what new entries need. Less is a problem.
const DISK_SPARE_NOTED: u64 = 128 * MIB;

/// Codes of problems that a node may report in its `NodeFacts`: those of `Policy::ALL`.
pub const REPORTED: &[&str] = &{
    let mut codes = [""; Policy::ALL.len()];
    let mut place = 0;
    while place < codes.len() {
        codes[place] = Policy::ALL[place].code.as_str();
        place += 1;
    }
    codes
};

/// The code of a cluster whose archive a restore would not choose by itself.
pub const OTHER_ARCHIVE: &str = Code::OtherArchive.as_str();

/// The code of a node that has no leader, and lacks writes that its own archive has.
pub const BEHIND_ARCHIVE: &str = Code::BehindArchive.as_str();

/// The code of a leader that cannot read which other archives its store has.
pub const ARCHIVES_UNCOMPARED: &str = Code::ArchivesUncompared.as_str();

/// The code of nodes of a replaced cluster that have stopped by themselves.
pub const RETIRED_NODES: &str = Code::Superseded.as_str();

/// The code of a continuous backup that does not keep up.
pub const BACKUP_STALLED: &str = Code::BackupStalled.as_str();

/// The code of an archive that has failed its verification.
pub const BACKUP_DAMAGED: &str = Code::BackupDamaged.as_str();

/// The code of a store that does not delete old objects.
pub const BACKUP_UNDELETED: &str = Code::BackupUndeleted.as_str();

/// The code of a cluster that still trusts its previous CA.
pub const ROTATION_OPEN: &str = Code::RotationOpen.as_str();

/// The code of a cluster with a client whose certificate expires soon.
pub const CLIENT_EXPIRES: &str = Code::KnownClientExpiring.as_str();

/// The code of a node that the nodes of a replaced cluster still call. It is a warning, because this cluster works and
/// must remain changeable. `status --check` fails nevertheless: the other cluster may acknowledge writes.
pub const FORMER_NODES: &str = Code::FormerNodes.as_str();

/// The code of a node that has handed over its leadership because it was slow.
pub const SLOW_LEADER: &str = Code::SlowLeader.as_str();

/// The code of a node that has little memory left. With the severity `Error`, the node takes no new entries.
pub const MEMORY_SHORT: &str = Code::MemoryShort.as_str();

/// The code of a node that cannot write a snapshot, so that no node can join from it.
pub const SNAPSHOT_UNWRITTEN: &str = Code::SnapshotUnwritten.as_str();

/// Code for reported problems that this program does not know.
pub const UNKNOWN: &str = Code::UnknownProblem.as_str();

/// A problem that needs attention. `raftctl explain CODE` says more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Problem {
    pub code: &'static str,
    pub severity: Severity,
    /// None for a problem of the whole cluster.
    pub node: Option<String>,
    pub since: Option<String>,
    pub message: String,
    pub fix: String,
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
        code: &'static str,
        severity: Severity,
        node: Option<&str>,
        message: impl Into<String>,
        fix: impl Into<String>,
    ) -> Problem {
        let node = node.map(str::to_owned);
        Problem { code, severity, node, since: None, message: message.into(), fix: fix.into() }
    }
}

/// The failure of a command that does not tolerate this problem.
impl From<&Problem> for Failure {
    fn from(problem: &Problem) -> Failure {
        Failure::new(Code::parse(problem.code).unwrap_or(Code::UnknownProblem), &problem.message).fix(&problem.fix)
    }
}

/// The problems that a node's status shows.
pub fn of_node(status: &NodeStatus, now: jiff::Timestamp) -> Vec<Problem> {
    of_node_with(status, &NodeFacts::default(), now)
}

/// `of_node`, with the additional facts of the node.
pub fn of_node_with(status: &NodeStatus, facts: &NodeFacts, now: jiff::Timestamp) -> Vec<Problem> {
    of_node_worded(status, facts, now, &Wording::default())
}

/// `of_node_with`, with commands in its advice as `wording` writes them.
pub fn of_node_worded(status: &NodeStatus, facts: &NodeFacts, now: jiff::Timestamp, wording: &Wording) -> Vec<Problem> {
    let name = Some(status.name.as_str());
    let mut problems = Vec::new();
    if status.unsafe_sync {
        let message =
            format!("UNSAFE: {} does not sync its log to disk; a power failure loses acknowledged writes", status.name);
        problems.push(Problem::new(
            Code::LogUnsynced.as_str(),
            Severity::Warning,
            name,
            message,
            "use `sync: always` for anything that matters",
        ));
    }
    if !facts.reports_expiries {
        let renewal = raftctl("cert rotate").with(&status.name);
        let fix = wording.of((renewal, "; its log shows why the automatic renewal failed"));
        problems.extend(of_certificate(&status.name, name, status.cert_expires.as_deref(), now, &fix));
    }
    problems.extend(of_disk(status, facts));
    if !status.cut.is_empty() {
        let fix = wording.of(raftctl("cluster heal").with(&status.name));
        problems.push(Problem::new(Code::LinksCut.as_str(), Severity::Error, name, cut_message(status), fix));
    }
    if !facts.faults.is_empty() {
        let fix = wording.of(raftctl("cluster heal").with(&status.name));
        let message = format!("{} is slow or lossy on purpose: {}", status.name, facts.faults.describe());
        problems.push(Problem::new(Code::InjectedFault.as_str(), Severity::Warning, name, message, fix));
    }
    if status.refused_messages > 0 {
        let count = status.refused_messages;
        let message = format!("{} rejected {count} messages whose sender did not match their certificate", status.name);
        problems.push(Problem::new(
            Code::MessagesRejected.as_str(),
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
fn of_disk(status: &NodeStatus, facts: &NodeFacts) -> Option<Problem> {
    let (name, free, needed) = (status.name.as_str(), status.disk_free_bytes, facts.disk_needed_bytes);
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
            Code::DiskFull.as_str(),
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
    problem(
        Code::DiskLow.as_str(),
        Severity::Warning,
        format!("{name} has only {} MiB of free disk space", mib(free)),
        fix,
    )
}

/// A certificate that expires soon. `expires` is in RFC 3339. `node` is none for a certificate of the whole cluster.
pub fn of_certificate(
    whose: &str,
    node: Option<&str>,
    expires: Option<&str>,
    now: jiff::Timestamp,
    fix: &str,
) -> Option<Problem> {
    let expires = expires?.parse::<jiff::Timestamp>().ok()?;
    let kind = if node.is_some() { ExpiryKind::Node } else { ExpiryKind::Authority };
    let expiry = Expiry { used_s: Some(now.as_second()), ..Expiry::new(kind, whose, 0, expires.as_second()) };
    let is_soon = expiry.is_problem(now.as_second());
    let message = format!("the certificate of {whose} expires {expires}");
    is_soon.then(|| Problem::new(Code::CertificateExpiring.as_str(), Severity::Warning, node, message, fix))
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
