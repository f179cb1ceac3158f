//! Gives each event of the core its severity, and the error code that begins its log line if it reports a problem.

use raftctl_diagnostic::Code;
use raftctl_raft::{Event, NodeId};

use crate::level::Level;

/// Severity and line of an event; `name` returns the name of a node.
///
/// Events that may happen many times a second, or are only details of another line, are `Debug`: a node at its default
/// level writes a few lines per election and none per write.
pub fn describe(event: Event, name: impl Fn(NodeId) -> String) -> (Level, String) {
    let (severity, code) = (severity(&event), code(&event));
    let sentence = event.map_nodes(name);
    let line = match code {
        Some(code) => format!("{code} {sentence}"),
        None => sentence.to_string(),
    };
    (severity, line)
}

fn code(event: &Event) -> Option<&'static str> {
    match event {
        Event::RecoveryStarted { .. } => Some(Code::Damaged.as_str()),
        Event::Stopped { .. } => Some(Code::NodeStopped.as_str()),
        Event::DiskLow => Some(Code::DiskFull.as_str()),
        Event::ProgramStuck { .. } | Event::ProgramCopyNotRepaired { .. } => Some(Code::ProgramDown.as_str()),
        Event::CallSkipped { .. } => Some(Code::SkippedCalls.as_str()),
        Event::AnswersDiffer { .. } | Event::ProgramCopyExcluded { .. } => Some(Code::CopiesDiffer.as_str()),
        Event::PeerRegressed { .. } | Event::EntriesLost { .. } => Some(Code::EntriesLost.as_str()),
        Event::WitnessOutdated { .. } | Event::WitnessRefused { .. } => Some(Code::WitnessUnusable.as_str()),
        _ => None,
    }
}

/// The severity of an event alone, for callers that do not need the sentence.
pub fn severity(event: &Event) -> Level {
    match event {
        Event::Stopped { .. } | Event::PeerRegressed { .. } | Event::EntriesLost { .. } => Level::Error,
        Event::RecoveryStarted { .. }
        | Event::PeerRecovers { .. }
        | Event::Truncated { .. }
        | Event::ConfigRolledBack { .. }
        | Event::LearnerTooSlow { .. }
        | Event::PeerLeftBehind { .. }
        | Event::DiskLow
        | Event::ProgramStuck { .. }
        | Event::CallSkipped { .. }
        | Event::AnswersDiffer { .. }
        | Event::ProgramCopyExcluded { .. }
        | Event::ProgramCopyNotRepaired { .. }
        | Event::WentOnAlone { .. }
        | Event::WitnessOwned { .. }
        | Event::WitnessOutdated { .. }
        | Event::WitnessRefused { .. }
        | Event::SnapshotFailed { .. } => Level::Warn,
        Event::VoteGranted { pre: true, .. }
        | Event::VoteRefused { pre: true, .. }
        | Event::CommitAdvanced { .. }
        | Event::PeerState { .. }
        | Event::Compacted { .. }
        | Event::MessageDropped { .. } => Level::Debug,
        _ => Level::Info,
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Fault, LogId, NodeId, Term};

    use super::*;

    #[test]
    fn rare_events_are_logged_as_info_and_frequent_ones_as_debug() {
        let describe = |event: &Event| describe(event.clone(), |id| id.to_string());
        let leader = Event::BecameLeader { term: Term(2), votes: 2 };
        assert_eq!(describe(&leader), (Level::Info, "became leader in term 2 with 2 votes".to_owned()));
        let commit = Event::CommitAdvanced { to: LogId::new(42, 3) };
        assert_eq!(describe(&commit), (Level::Debug, "committed up to 42@3".to_owned()));
        let dropped = Event::MessageDropped { from: NodeId(2), reason: "another cluster".into() };
        assert_eq!(describe(&dropped).0, Level::Debug);
        let stopped = Event::Stopped { reason: Fault::Invariant { what: "a term has one leader".to_owned() } };
        assert_eq!(describe(&stopped).0, Level::Error);
        assert!(describe(&stopped).1.starts_with("E0607 "), "{}", describe(&stopped).1);
    }
}
