//! The meaning of the words in a view of members. Programs read these fields as text, so their types cannot change.

use raftctl_kv::api::{MemberKind, NodeState, NodeStatus};

use super::{DiskMember, LocalProcess, MemberView};

const PAUSED: &str = "paused";
const ISOLATED: &str = "isolated";

/// A fault that a user has injected into a member on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberFault {
    Paused,
    /// Some or all of its links are cut.
    Isolated,
}

impl MemberView {
    /// The meaning of `state`.
    pub fn node_state(&self) -> NodeState {
        NodeState::from_word(&self.state)
    }

    /// The meaning of `role`; none if no known configuration lists the member.
    pub fn kind(&self) -> Option<MemberKind> {
        self.role.as_deref().map(MemberKind::from_word)
    }

    /// The meaning of `fault`.
    pub fn injected_fault(&self) -> Option<MemberFault> {
        match self.fault? {
            PAUSED => Some(MemberFault::Paused),
            ISOLATED => Some(MemberFault::Isolated),
            _ => None,
        }
    }
}

impl DiskMember {
    /// The meaning of `role`.
    pub fn kind(&self) -> MemberKind {
        MemberKind::from_word(self.role)
    }
}

/// The word for `MemberView::fault`.
pub(super) fn fault(status: Option<&NodeStatus>, process: Option<&LocalProcess>) -> Option<&'static str> {
    if process.is_some_and(|process| process.paused) {
        return Some(PAUSED);
    }
    status.filter(|status| !status.cut.is_empty()).map(|_| ISOLATED)
}
