//! The state of the user's program as bytes: a section of a snapshot's image.
//!
//! ```text
//! head      | time in ms, 8 |
//! part      | kind, 4 | call, 8 | length, 4 | bytes |
//! ```
//!
//! Kinds: 1 a piece of what the program has saved (its call is 0); 2 an answer, in JSON; 3 an error, as text; 4 why the
//! call was skipped; 5 the version of calls in force, which stands in the place of the call. Pieces come first, in
//! their order, then the version, if there is one, and the others in the order of their calls.

use bytes::{BufMut, Bytes};

use super::snapshot::ImageError;
use crate::state_machine::{ProgramAnswer, ProgramState};

pub(super) const PROGRAM_HEAD_BYTES: usize = 8;
pub(super) const PROGRAM_PART_BYTES: usize = 16;

const PIECE: u32 = 1;
const ANSWER: u32 = 2;
const ERROR: u32 = 3;
const SKIPPED: u32 = 4;
const VERSION: u32 = 5;

/// Maximum size of one part in bytes, which is also the maximum length of a program's answer. A longer piece is
/// divided.
const PART_BYTES_MAX: usize = 16 << 20;

/// Kind, call and bytes of a part.
type Part<'a> = (u32, u64, &'a [u8]);

/// All parts, in the order in which they are written.
pub(super) fn program_parts(state: &ProgramState) -> impl Iterator<Item = Part<'_>> {
    let pieces = state.saved.iter().flat_map(|piece| piece.chunks(PART_BYTES_MAX)).map(|piece| (PIECE, 0, piece));
    let version = (state.version > 0).then_some((VERSION, u64::from(state.version), &[][..]));
    pieces.chain(version).chain(state.answers.iter().map(|(call, answer)| match answer {
        ProgramAnswer::Done(answer) => (ANSWER, *call, &answer[..]),
        ProgramAnswer::Failed(because) => (ERROR, *call, because.as_bytes()),
        ProgramAnswer::Skipped(because) => (SKIPPED, *call, because.as_bytes()),
    }))
}

/// Length of the whole section.
pub(super) fn program_bytes(state: &ProgramState) -> u64 {
    let parts: usize = program_parts(state).map(|(.., bytes)| PROGRAM_PART_BYTES + bytes.len()).sum();
    (PROGRAM_HEAD_BYTES + parts) as u64
}

pub(super) fn put_program_part((kind, call, bytes): Part<'_>, out: &mut Vec<u8>) {
    out.put_u32_le(kind);
    out.put_u64_le(call);
    out.put_u32_le(u32::try_from(bytes.len()).expect("parts are bounded"));
    out.put_slice(bytes);
}

/// Length of the part with this head.
pub(super) fn program_part_length(head: &[u8]) -> Result<usize, ImageError> {
    let length = u32::from_le_bytes(head[12..16].try_into().expect("four bytes are four bytes"));
    match length as usize {
        bytes if bytes <= PART_BYTES_MAX => Ok(PROGRAM_PART_BYTES + bytes),
        _ => Err(ImageError::ProgramPart),
    }
}

/// Adds a whole part to the state that is being restored.
pub(super) fn take_program_part(state: &mut ProgramState, part: &[u8]) -> Result<(), ImageError> {
    let (head, bytes) = part.split_at(PROGRAM_PART_BYTES);
    let kind = u32::from_le_bytes(head[..4].try_into().expect("four bytes are four bytes"));
    let call = u64::from_le_bytes(head[4..12].try_into().expect("eight bytes are eight bytes"));
    let is_next = state.answers.last().is_none_or(|(last, _)| *last < call);
    let answer = match kind {
        PIECE if call == 0 && state.answers.is_empty() => {
            state.saved.push(Bytes::copy_from_slice(bytes));
            return Ok(());
        }
        VERSION if state.answers.is_empty() && bytes.is_empty() => {
            state.version = u32::try_from(call).map_err(|_| ImageError::ProgramPart)?;
            return Ok(());
        }
        ANSWER if is_next => ProgramAnswer::Done(bytes.to_vec()),
        ERROR if is_next => ProgramAnswer::Failed(text(bytes)?),
        SKIPPED if is_next => ProgramAnswer::Skipped(text(bytes)?),
        _ => return Err(ImageError::ProgramPart),
    };
    state.answers.push((call, answer));
    Ok(())
}

fn text(bytes: &[u8]) -> Result<String, ImageError> {
    String::from_utf8(bytes.to_vec()).map_err(|_| ImageError::ProgramPart)
}
