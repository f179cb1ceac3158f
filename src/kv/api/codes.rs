//! The common words of metrics, logs and errors: the stable code of an answer. `raftctl
//! explain CODE` explains a code.

use raftctl_diagnostic::Code;

use super::{Answer, ChangeProblem, Refused};
use crate::state_machine::Outcome;

/// Beginning of the reason with which a leader refuses writes that need memory. Clients recognize such a refusal by it:
/// programs match on the variants of `Refused`, so there is no new one.
pub const MEMORY_REASON: &str = "not enough memory: ";

/// Part of the reason with which a node refuses a backup, if its state has failed the check during the write.
pub const DAMAGE_REASON: &str = "the state in memory is damaged";

/// The reason with which a node without a program refuses calls and reads of a program.
pub const NO_PROGRAM: &str = "this node runs no program; `program` in the cluster file names one";

/// Why a node is unavailable, as far as clients act on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unavailability {
    /// There is not enough memory. Clients do not retry, because that may last until users delete keys.
    Memory,
    /// The node runs no program.
    NoProgram,
    Other,
}

impl Unavailability {
    /// The meaning of the reason in `Refused::Unavailable`.
    pub const fn of_reason(because: &str) -> Unavailability {
        if starts_with(because, MEMORY_REASON) {
            Unavailability::Memory
        } else if starts_with(because, NO_PROGRAM) {
            Unavailability::NoProgram
        } else {
            Unavailability::Other
        }
    }
}

/// Whether a refusal says that there is not enough memory.
pub const fn is_about_memory(because: &str) -> bool {
    matches!(Unavailability::of_reason(because), Unavailability::Memory)
}

/// `str::starts_with` is not `const`.
const fn starts_with(text: &str, start: &str) -> bool {
    let (text, start) = (text.as_bytes(), start.as_bytes());
    let mut at = 0;
    while at < start.len() && at < text.len() && text[at] == start[at] {
        at += 1;
    }
    at == start.len()
}

impl Answer {
    /// `ok`, or the code that a client reports for this error; `redirected` when another node leads, which clients
    /// follow automatically. A missing key is no error.
    pub const fn outcome(&self) -> &'static str {
        match self {
            Answer::Refused(Refused::NotLeader { .. }) => "redirected",
            Answer::Refused(refused) => refused.code(),
            Answer::Written { outcome, .. } | Answer::Traced { outcome, .. } => match outcome {
                Outcome::ConditionFailed { .. } => Code::ConditionFailed.as_str(),
                Outcome::Rejected { .. } | Outcome::TransactionRejected(_) => Code::Inapplicable.as_str(),
                _ => "ok",
            },
            _ => "ok",
        }
    }
}

impl Refused {
    /// Why the node is unavailable; none for all other refusals.
    pub const fn unavailability(&self) -> Option<Unavailability> {
        match self {
            Refused::Unavailable { because } => Some(Unavailability::of_reason(because.as_str())),
            _ => None,
        }
    }

    /// The code with which a client's command ends when it does not try again.
    pub const fn code(&self) -> &'static str {
        match self {
            _ if matches!(self.unavailability(), Some(Unavailability::Memory)) => Code::MemoryFull.as_str(),
            Refused::NotLeader { .. } | Refused::Busy | Refused::Unavailable { .. } => Code::NoEffect.as_str(),
            Refused::Unknown | Refused::Discarded => Code::OutcomeUnknown.as_str(),
            Refused::Denied { .. } => Code::PermissionDenied.as_str(),
            Refused::Unchanged { problem, .. } => problem.code(),
            Refused::KeyTooLarge { .. } | Refused::ValueTooLarge { .. } => Code::TooLarge.as_str(),
            Refused::Invalid { .. } => Code::InvalidRequest.as_str(),
            Refused::SessionExpired { .. } => Code::SessionExpired.as_str(),
            Refused::DiskFull => Code::LeaderDiskFull.as_str(),
            Refused::Compacted { .. } => Code::Compacted.as_str(),
        }
    }
}

impl ChangeProblem {
    pub const fn code(self) -> &'static str {
        self.error_code().as_str()
    }

    pub const fn error_code(self) -> Code {
        match self {
            ChangeProblem::NotNow => Code::NoEffect,
            ChangeProblem::QuorumLost => Code::QuorumAtRisk,
            ChangeProblem::NotReady => Code::MemberNotReady,
            ChangeProblem::Impossible => Code::InvalidChange,
        }
    }
}
