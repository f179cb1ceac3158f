//! What counts towards the quota of a client, and which writes a full quota stops.

use raftctl_kv::codec::entry::{LoggedWrite, decode_command};
use raftctl_kv::state_machine::{
    CommandRef, KeyRange, KeyValueMap, OperationRef, StateMachine, Step, TxnPart, TxnStep, UpdateRef,
};

/// Size of the keys with any of these distinct prefixes, and of their values. This reads all those keys.
pub fn stored_bytes(map: &KeyValueMap, prefixes: &[String]) -> u64 {
    let is_outermost = |prefix: &&String| !prefixes.iter().any(|other| other != *prefix && prefix.starts_with(other));
    let bytes_below = |prefix: &String| -> u64 {
        let keys = KeyRange::prefix(prefix.as_str());
        map.entries_in(&keys).map(|entry| (entry.key().len() + entry.value().len()) as u64).sum()
    };
    prefixes.iter().filter(is_outermost).map(bytes_below).sum()
}

/// Whether any step of a write may create a key or make a value longer. A counter may always gain digits.
pub fn adds_data(command: &[u8], machine: &StateMachine) -> bool {
    // The replica refuses what it cannot decode.
    let Ok(write) = decode_command(command) else { return false };
    // A repeated write must get its stored answer (R107).
    if write.session().is_some_and(|tag| machine.answer(tag).is_some()) {
        return false;
    }
    let grows = |key: &[u8], bytes: usize| machine.map().get(key).is_none_or(|entry| entry.value().len() < bytes);
    let command_adds = |command: CommandRef<'_>| match command.operation {
        OperationRef::Put { value } | OperationRef::Cas { value, .. } => grows(command.key, value.len()),
        OperationRef::Append { .. } => true,
        OperationRef::Incr { .. } => grows(command.key, 0),
        OperationRef::Delete | OperationRef::Lease { .. } => false,
    };
    match write {
        LoggedWrite::Update(write) => match write.update {
            UpdateRef::Command(command) => command_adds(command),
            UpdateRef::Transaction(transaction) => {
                transaction.all_steps().any(|step| matches!(step, Step::Write(command) if command_adds(command.view())))
            }
        },
        LoggedWrite::Request(write) => write.request.parts().iter().any(|part| match part {
            TxnPart::Step(TxnStep::Put(put)) => put.value.as_ref().is_some_and(|value| grows(&put.key, value.len())),
            _ => false,
        }),
    }
}
