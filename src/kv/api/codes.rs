//! The common words of metrics, logs and errors: the stable code of an answer. `raftctl
//! explain CODE` explains a code.

use core::fmt::Display;

use raftctl_diagnostic::Code;

use super::{Answer, ChangeProblem, Explanation, Reason, Refused};
use crate::state_machine::Outcome;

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
    pub const fn explanation(&self) -> Option<&Explanation> {
        match self {
            Refused::Unavailable { because }
            | Refused::Invalid { because }
            | Refused::Denied { because }
            | Refused::Unchanged { because, .. } => Some(because),
            _ => None,
        }
    }

    /// The refusal of a request that needs more memory than there is.
    pub fn without_memory(details: impl Display) -> Refused {
        Refused::Unavailable { because: Reason::Memory.because(format!("not enough memory: {details}")) }
    }

    /// The refusal of a call or a read at a node without a program.
    pub fn without_program() -> Refused {
        let text = "this node runs no program; `program` in the cluster file names one";
        Refused::Unavailable { because: Reason::NoProgram.because(text) }
    }

    /// The code with which a client's command ends when it does not try again.
    pub const fn code(&self) -> &'static str {
        match self {
            _ if matches!(self.explanation(), Some(Explanation { reason: Some(Reason::Memory), .. })) => {
                Code::MemoryFull.as_str()
            }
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
