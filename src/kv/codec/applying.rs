//! Applies log entries to a state for which no client waits.

use raftctl_raft::LogId;

use super::entry::{configure, decode_command, decode_config, decode_stamp};
use super::{EntryError, Kind};
use crate::state_machine::{Applied, StateMachine};

/// Applies the next entry. Returns the result if it is a write.
///
/// # Errors
/// This version does not understand the entry.
pub fn apply_entry(
    machine: &mut StateMachine,
    id: LogId,
    kind: Kind,
    payload: &[u8],
) -> Result<Option<Applied>, EntryError> {
    let index = id.index.0;
    match kind {
        Kind::Noop => machine.skip(index, 0),
        Kind::Tick => machine.skip(index, decode_stamp(payload)?),
        Kind::Config => {
            let (config, settings) = decode_config(payload)?;
            configure(machine, &config, &settings);
            machine.skip(index, 0);
        }
        Kind::Command => return Ok(Some(decode_command(payload)?.apply(machine, index, id.term.0, payload))),
        Kind::Unknown(byte) => return Err(EntryError::UnknownKind(byte)),
    }
    Ok(None)
}
