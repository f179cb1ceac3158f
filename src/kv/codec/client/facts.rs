//! The messages for the parts of a status, and for injected faults.

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::Advice;
use raftctl_raft::NodeId;

use super::messages::LinksMessage;
use crate::api::previous_release;
use crate::api::problems::{self, Problem, Severity};
use crate::api::{
    ArchiveFacts, CheckFacts, FaultRequest, InjectedFaults, MemberHealth, OldestState, ProgramFacts, WitnessFacts,
};
use crate::codec::EntryError;
use crate::codec::convert::{Convert, convert};
use crate::codec::messages::message;

message! { ProgramFacts = ProgramFactsMessage {
    is_starting: bool = 1,
    open_call: uint64 optional = 2,
    down: string optional = 3,
} }

message! {
    CheckFacts = CheckFactsMessage {
        memory_passed_ms: uint64 optional = 1,
        files_passed_ms: uint64 optional = 2,
        compared_ms: uint64 optional = 3,
        not_compared: uint64 repeated = 4,
        refuses_reads: bool = 5,
        needs_replacement: bool = 6,
        repairs: uint32 = 7,
        last_repair_ms: uint64 optional = 8,
    }
}

message! {
    OldestState = OldestStateMessage {
    index: uint64 = 1,
    wall_ms: uint64 = 2,
} }

message! { ArchiveFacts = ArchiveFactsMessage {
    address: string = 1,
    from_ms: uint64 optional = 2,
    until_ms: uint64 optional = 3,
    verified_ms: uint64 optional = 4,
    gaps: message repeated<GapMessage> = 5,
    key_id: string optional = 6,
} }

message! { GapMessage {
    from_ms: uint64 = 1,
    to_ms: uint64 = 2,
} }

convert! { (u64, u64) = GapMessage { [from_ms] ((from_ms, to_ms)) = (GapMessage { from_ms, to_ms }), } }

message! { WitnessFacts = WitnessFactsMessage {
    address: string = 1,
    is_alone: bool = 2,
    version: uint64 = 3,
    /// Zero for none.
    owner: uint64 = 4,
    last: uint64 = 5,
    problem: string optional = 6,
    age_ms: uint64 optional = 7,
    open_ms: uint64 optional = 8,
    read_ms: uint64 = 9,
    is_waiting: bool = 10,
} }

message! { FaultRequest = FaultRequestMessage {
    faults: message optional<FaultsMessage> = 1,
    /// In milliseconds.
    lasts: uint64 = 2,
    campaigns: bool = 3,
} }

message! { InjectedFaults = FaultsMessage {
    links: message optional<LinksMessage> = 1,
    /// Times are in milliseconds.
    late: uint64 = 2,
    jitter: uint64 = 3,
    loss_per_million: uint32 = 4,
    slow_disk: uint64 = 5,
} }

/// Most nodes have no faults, and then there is no message.
impl Convert<Option<FaultsMessage>> for InjectedFaults {
    fn to_message(self) -> Option<FaultsMessage> {
        (!self.is_empty()).then(|| self.to_message())
    }

    fn from_message(message: Option<FaultsMessage>) -> Result<InjectedFaults, EntryError> {
        message.map_or_else(|| Ok(InjectedFaults::default()), InjectedFaults::from_message)
    }
}

message! { VoterSetMessage {
    voters: uint64 repeated = 1,
} }

convert! { Vec<NodeId> = VoterSetMessage { [voters] (voters) = (VoterSetMessage { voters }), } }

message! { StandingMessage {
    id: uint64 = 1,
    standing: int32 = 2,
} }

convert! { (NodeId, MemberHealth) = StandingMessage {
    [standing] ((NodeId(id), standing)) = (StandingMessage { id, standing }),
} }

// Leaders report no other states.
convert! { MemberHealth = i32 {
    (MemberHealth::KeepsUp) = (1),
    (MemberHealth::Behind) = (2),
    (MemberHealth::Silent) = (3),
    else (MemberHealth::Unknown) = (0),
} }

convert! { Severity = i32 {
    (Severity::Info) = (0),
    (Severity::Warning) = (1),
    else (Severity::Error) = (2),
} }

message! { ProblemMessage {
    code: string = 1,
    /// 0 for a note, 1 for a warning, 2 for an error.
    severity: int32 = 2,
    node: string optional = 3,
    since: string optional = 4,
    message: string = 5,
    fix: string = 6,
    /// The parts of `fix`, as JSON.
    advice: bytes = 7,
} }

impl Convert<ProblemMessage> for Problem {
    fn to_message(self) -> ProblemMessage {
        let severity = self.sent_severity();
        let Problem { code, node, since, message, fix, .. } = self;
        let (advice, fix) = (serde_json::to_vec(&fix.0).expect("advice is plain data"), fix.to_string());
        ProblemMessage {
            code: code.as_str().to_owned(),
            severity: severity.to_message(),
            node,
            since,
            message,
            fix,
            advice,
        }
    }

    /// A later version may report problems whose codes this version does not know.
    fn from_message(message: ProblemMessage) -> Result<Problem, EntryError> {
        let ProblemMessage { code: named, severity, node, since, message, fix, advice } = message;
        let fix = serde_json::from_slice(&advice).map_or_else(|_| previous_release::advice_in(&fix), Advice);
        let severity = Severity::from_message(severity)?;
        let known = Code::parse(&named).filter(|code| problems::Policy::of(*code).is_some());
        let message = if known.is_some() { message } else { format!("{named}: {message}") };
        Ok(Problem {
            code: known.unwrap_or(Code::UnknownProblem),
            severity,
            node,
            since,
            message,
            fix,
            commands: None,
            client: None,
        })
    }
}

/// A status in which no field of `FactsMessage` is empty but the problems, for tests.
#[cfg(test)]
pub(super) fn sample(faults: InjectedFaults) -> crate::api::NodeStatus {
    use raftctl_raft::{LogId, Settings};

    crate::api::NodeStatus {
        clients: 1_000,
        checks: Some(CheckFacts { compared_ms: Some(9), not_compared: vec![NodeId(2)], ..CheckFacts::default() }),
        settings: Some((Settings::default(), LogId::new(7, 2))),
        problems: Vec::new(),
        voter_sets: vec![vec![NodeId(1), NodeId(2)], vec![NodeId(1)]],
        standings: vec![(NodeId(1), MemberHealth::KeepsUp), (NodeId(2), MemberHealth::Behind)],
        apart_from: vec![NodeId(2)],
        disk_needed_bytes: Some(0),
        etcd: Some("127.0.0.1:2379".to_owned()),
        faults,
        etcd_auth: true,
        program: Some(ProgramFacts {
            is_starting: true,
            open_call: Some(raftctl_raft::Index(7)),
            down: Some("it has ended".to_owned()),
        }),
        witness: Some(WitnessFacts {
            address: "/mnt/share/raft".to_owned(),
            is_alone: true,
            version: 7,
            owner: Some(NodeId(1)),
            last: raftctl_raft::Index(9),
            problem: Some("it is gone".to_owned()),
            age_ms: Some(0),
            open_ms: Some(3),
            read_ms: 2,
            is_waiting: true,
        }),
        oldest_state: Some(OldestState { index: raftctl_raft::Index(7), wall_ms: 1_766_000_000_000 }),
        backup: Some(ArchiveFacts { until_ms: Some(9), gaps: vec![(3, 5)], ..ArchiveFacts::default() }),
        clock_ms: Some(1_766_000_000_001),
        build: Some("0123456789ab".to_owned()),
        has_external_ca: true,
        has_secret: true,
        secret_fingerprint: Some("0123456789abcdef".to_owned()),
        ..Default::default()
    }
}
