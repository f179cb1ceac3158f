//! Encodes the decisions of leaders about copies of the user's program, for the payload of a record.

use super::EntryError;
use crate::codec::convert::{Convert, convert};
use crate::codec::messages::{message, one_of};
use crate::state_machine::ProgramDecision;

message! { DecisionMessage {
    what: (oneof(DecisionKind), tags(1, 2, 3)) Option<DecisionKind>,
} }

one_of! { DecisionKind {
    Skip: message<SkipMessage> = 1,
    /// The call and a digest of each answer.
    Compare: message<AnswersMessage> = 2,
    Version: uint32 = 3,
} }

message! { SkipMessage {
    call: uint64 = 1,
    because: string = 2,
} }

message! { AnswersMessage {
    /// Index of the first call, and then the distance of each call from the one before.
    steps: uint64 repeated = 1,
    digests: (fixed32, repeated) Vec<u32> = 2,
} }

convert! { ProgramDecision = DecisionMessage { [what] (what) = (DecisionMessage { what: Some(what) }), } }

convert! { ProgramDecision = DecisionKind {
    (ProgramDecision::Skip { call, because }) = (DecisionKind::Skip(SkipMessage { call, because })),
    [answers] (ProgramDecision::Compare { answers }) = (DecisionKind::Compare(answers)),
    (ProgramDecision::Version { version }) = (DecisionKind::Version(version)),
} }

impl Convert<AnswersMessage> for Vec<(u64, u32)> {
    fn to_message(self) -> AnswersMessage {
        let before = core::iter::once(0).chain(self.iter().map(|(call, _)| *call));
        AnswersMessage {
            steps: self.iter().zip(before).map(|((call, _), before)| call.wrapping_sub(before)).collect(),
            digests: self.iter().map(|(_, digest)| *digest).collect(),
        }
    }

    fn from_message(AnswersMessage { steps, digests }: AnswersMessage) -> Result<Vec<(u64, u32)>, EntryError> {
        if steps.len() != digests.len() {
            return Err(EntryError::Malformed("each answer needs one digest".to_owned()));
        }
        let calls = steps.into_iter().scan(0_u64, |call, step| {
            *call = call.wrapping_add(step);
            Some(*call)
        });
        Ok(calls.zip(digests).collect())
    }
}
