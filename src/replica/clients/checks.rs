//! Checks writes before they cost an entry. Impossible ones are refused at once.

use bytes::Bytes;
use raftctl_kv::api::{KEY_SIZE_MAX, Refused};
use raftctl_kv::codec::entry::{LoggedWrite, decode_command, plain_call, user_of};
use raftctl_kv::codec::record::RECORD_PAYLOAD_BYTES_MAX;
use raftctl_kv::state_machine::requests::ENTRY_VERSION_OF_LONG_TXNS;
use raftctl_kv::state_machine::{
    Command, CommandRef, ENTRY_VERSION_OF_CALLS, ENTRY_VERSION_OF_REQUESTS, ENTRY_VERSION_OF_USERS, ExpectRef,
    OperationRef, StateMachine, Step, StoreRequest, UpdateRef, Written,
};
use raftctl_raft::Core;

use super::Clients;
use crate::answers;
use crate::members::Members;
use crate::program::Program;

/// Length of the longest time stamp, for which every payload must leave room.
const STAMP_BYTES_MAX: u64 = 11;

/// First entry version with transactions and leases.
const ENTRY_VERSION_OF_TRANSACTIONS: u16 = 2;

impl Clients {
    /// Checks whether a write may be proposed. Returns the stored answer if it is a repeated write that is applied
    /// already (R107).
    pub(crate) fn check_write(
        &self,
        command: &Bytes,
        core: &Core,
        machine: &StateMachine,
        members: &Members,
        program: &Program,
    ) -> Result<Option<Written>, Refused> {
        if !core.is_leader() {
            return Err(Refused::NotLeader { leader: answers::hint(core.config(), core.leader()) });
        }
        if members.is_handing_over() {
            return Err(Refused::Unavailable { because: "this node is stopping".into() });
        }
        let count = self.writes.len() + self.submissions.len();
        let has_room = if members.lacks_room_for(command, count, core) { Err(Refused::DiskFull) } else { Ok(()) };
        if let Err(because) =
            has_room.and_then(|()| members.check_memory(command, count, machine, core, self.submitted_bytes()))
        {
            // A repeated write needs no room.
            return stored_answer(command, machine).map(Some).ok_or(because);
        }
        let is_first = self.submissions.is_empty();
        let bytes = self.submitted_bytes() + command.len() as u64;
        if count >= self.limits.waiting_writes_max || (bytes > members.settings().max_pending_bytes && !is_first) {
            return Err(Refused::Busy);
        }
        let limit_bytes = u64::from(RECORD_PAYLOAD_BYTES_MAX) - STAMP_BYTES_MAX;
        let size_bytes = command.len() as u64;
        if size_bytes > limit_bytes {
            return Err(Refused::ValueTooLarge { size_bytes, limit_bytes });
        }
        if let Some(call) = plain_call(command) {
            return check_plain_call(call, core, members, program).map(|()| None);
        }
        let write = decode_command(command).map_err(|error| Refused::Invalid { because: error.to_string().into() })?;
        if write.elapsed_ms() > 0 {
            return Err(Refused::Invalid { because: "only a leader sets the log time".into() });
        }
        let (needed, what) = match &write {
            LoggedWrite::Update(write) => {
                check_sizes(&write.update, members.settings().max_value_size)?;
                let is_first = is_first_version(&write.update);
                (if is_first { 0 } else { ENTRY_VERSION_OF_TRANSACTIONS }, "transactions and leases")
            }
            LoggedWrite::Request(write) => {
                check_request(&write.request, members.settings().max_value_size)?;
                needed_version(&write.request)?
            }
        };
        let version = core.config().entry_version;
        if version < needed {
            return Err(Refused::Unavailable { because: members.too_old(what, core).into() });
        }
        if version < ENTRY_VERSION_OF_USERS && user_of(command).is_some() {
            return Err(Refused::Unavailable { because: members.too_old("users and passwords", core).into() });
        }
        let known = write.session().and_then(|tag| machine.answer(tag));
        if known.is_none() && write.call().is_some() {
            program.check_call()?;
        }
        Ok(known)
    }
}

/// The entry version that a request needs, and the name of the feature that needs it.
fn needed_version(request: &StoreRequest) -> Result<(u16, &'static str), Refused> {
    Ok(match request {
        StoreRequest::Call { .. } => (ENTRY_VERSION_OF_CALLS, "calls of a program"),
        StoreRequest::Decide(_) => {
            let because = "only leaders decide about copies of the program".to_owned();
            return Err(Refused::Invalid { because: because.into() });
        }
        StoreRequest::ChangeUsers(_) => (ENTRY_VERSION_OF_USERS, "users and passwords"),
        StoreRequest::Txn(txn) if txn.has_long_lists() => {
            (ENTRY_VERSION_OF_LONG_TXNS, "transactions with more than 128 steps")
        }
        _ => (ENTRY_VERSION_OF_REQUESTS, "transactions over ranges of keys and leases with IDs"),
    })
}

/// The answer to a write that is applied already.
fn stored_answer(command: &[u8], machine: &StateMachine) -> Option<Written> {
    machine.answer(decode_command(command).ok()?.session()?)
}

/// The rest of `check_write` for a call that has no session.
fn check_plain_call(call: &[u8], core: &Core, members: &Members, program: &Program) -> Result<(), Refused> {
    check_call(call, members.settings().max_value_size)?;
    if core.config().entry_version < ENTRY_VERSION_OF_CALLS {
        return Err(Refused::Unavailable { because: members.too_old("calls of a program", core).into() });
    }
    program.check_call()
}

/// Whether every version of raftctl understands this write.
fn is_first_version(update: &UpdateRef<'_>) -> bool {
    match update {
        UpdateRef::Command(command) => !matches!(command.operation, OperationRef::Lease { .. }),
        UpdateRef::Transaction(_) => false,
    }
}

/// Refuses keys and values above the limits before they cost an entry.
fn check_sizes(update: &UpdateRef<'_>, value_bytes_max: u64) -> Result<(), Refused> {
    match update {
        UpdateRef::Command(command) => check_command(command, value_bytes_max),
        UpdateRef::Transaction(transaction) => {
            if let Some(key) = transaction.keys().find(|key| key.len() > KEY_SIZE_MAX) {
                return Err(key_too_large(key));
            }
            let writes = transaction.all_steps().filter_map(|step| match step {
                Step::Write(command) => Some(command),
                Step::Get { .. } => None,
            });
            writes.map(Command::view).try_for_each(|command| check_command(&command, value_bytes_max))
        }
    }
}

fn check_call(call: &[u8], limit_bytes: u64) -> Result<(), Refused> {
    let size_bytes = call.len() as u64;
    if size_bytes > limit_bytes { Err(Refused::ValueTooLarge { size_bytes, limit_bytes }) } else { Ok(()) }
}

fn check_request(request: &StoreRequest, value_bytes_max: u64) -> Result<(), Refused> {
    if let StoreRequest::Call { call } = request {
        return check_call(call, value_bytes_max);
    }
    for part in request.parts() {
        if let Some(key) = part.key_and_range_end().into_iter().find(|key| key.len() > KEY_SIZE_MAX) {
            return Err(key_too_large(key));
        }
        let size_bytes = part.value().map_or(0, |value| value.len() as u64);
        if size_bytes > value_bytes_max {
            return Err(Refused::ValueTooLarge { size_bytes, limit_bytes: value_bytes_max });
        }
    }
    Ok(())
}

fn check_command(command: &CommandRef<'_>, value_bytes_max: u64) -> Result<(), Refused> {
    if command.key.len() > KEY_SIZE_MAX {
        return Err(key_too_large(command.key));
    }
    let expected_bytes = match command.operation {
        OperationRef::Cas { expect: ExpectRef::Value(expected), .. } => expected.len() as u64,
        _ => 0,
    };
    let value_bytes = match command.operation {
        OperationRef::Put { value } | OperationRef::Append { value } | OperationRef::Cas { value, .. } => {
            value.len() as u64
        }
        OperationRef::Delete | OperationRef::Incr { .. } | OperationRef::Lease { .. } => 0,
    };
    let size_bytes = value_bytes.max(expected_bytes);
    if size_bytes > value_bytes_max {
        return Err(Refused::ValueTooLarge { size_bytes, limit_bytes: value_bytes_max });
    }
    Ok(())
}

pub(super) fn key_too_large(key: &[u8]) -> Refused {
    Refused::KeyTooLarge { size_bytes: key.len() as u64, limit_bytes: KEY_SIZE_MAX as u64 }
}
