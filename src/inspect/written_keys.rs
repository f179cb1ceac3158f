//! The keys that a write may change, in one form for commands, transactions and the requests of etcd clients.

use raftctl_kv::codec::entry::{LoggedWrite, decode_command};
use raftctl_kv::codec::text::values::encode_base64;
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_kv::state_machine::{CommandRef, KeyRange, OperationRef, Step, TxnPart, TxnStep, UpdateRef};
use serde::ser::{Serialize, SerializeStruct as _, Serializer};

use super::etcd_member::note_in;

/// A step that changes a key, or deletes a range.
#[derive(Clone, Copy, Debug)]
pub(super) struct WrittenKey<'a> {
    op: &'static str,
    pub key: &'a [u8],
    /// As in `KeyRange`: empty for a single key.
    pub range_end: &'a [u8],
    pub value_bytes: usize,
}

/// Calls `look` with the steps of an entry, in all its branches. It gets none if the entry is not understood.
pub(super) fn with_keys<T>(
    header: &RecordHeader,
    payload: &[u8],
    look: impl FnOnce(Option<&mut [WrittenKey<'_>]>) -> T,
) -> T {
    match header.kind {
        Kind::Command => {}
        Kind::Unknown(_) if note_in(header, payload).is_none() => return look(None),
        _ => return look(Some(&mut [])),
    }
    let write = decode_command(payload);
    let mut keys: Vec<WrittenKey<'_>> = match &write {
        Ok(LoggedWrite::Update(write)) => match &write.update {
            UpdateRef::Command(command) => return look(Some(&mut [of_command(command)])),
            UpdateRef::Transaction(transaction) => transaction.all_steps().filter_map(of_step).collect(),
        },
        Ok(LoggedWrite::Request(write)) => write.request.parts().into_iter().filter_map(of_part).collect(),
        Err(_) => return look(None),
    };
    look(Some(&mut keys))
}

fn of_command<'a>(command: &CommandRef<'a>) -> WrittenKey<'a> {
    let (op, value_bytes) = match command.operation {
        OperationRef::Put { value } => ("put", value.len()),
        OperationRef::Append { value } => ("append", value.len()),
        OperationRef::Cas { value, .. } => ("cas", value.len()),
        OperationRef::Delete => ("delete", 0),
        OperationRef::Incr { .. } => ("incr", 0),
        OperationRef::Lease { .. } => ("lease", 0),
    };
    WrittenKey { op, key: command.key, range_end: &[], value_bytes }
}

fn of_step(step: &Step) -> Option<WrittenKey<'_>> {
    if let Step::Write(command) = step { Some(of_command(&command.view())) } else { None }
}

fn of_part(part: TxnPart<'_>) -> Option<WrittenKey<'_>> {
    let value_bytes = part.value().map_or(0, <[u8]>::len);
    match part {
        TxnPart::Step(TxnStep::Put(put)) => Some(WrittenKey { op: "put", key: &put.key, range_end: &[], value_bytes }),
        TxnPart::Step(TxnStep::DeleteRange(deletion)) => {
            Some(WrittenKey { op: "delete", key: &deletion.keys.key, range_end: &deletion.keys.range_end, value_bytes })
        }
        _ => None,
    }
}

/// `{"op":"put","key":"a"}`. A range adds `range_end` and `prefix`, and bytes that are no text add `base64`.
impl Serialize for WrittenKey<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let (Ok(key), []) = (str::from_utf8(self.key), self.range_end) {
            let mut fields = serializer.serialize_struct("key", 2)?;
            fields.serialize_field("op", self.op)?;
            fields.serialize_field("key", key)?;
            return fields.end();
        }
        let (range, is_range) = (KeyRange::new(self.key, self.range_end), !self.range_end.is_empty());
        let prefix = [&[], self.key].into_iter().find(|prefix| range == KeyRange::prefix(*prefix));
        let base64 = str::from_utf8(self.key).is_err() || str::from_utf8(self.range_end).is_err();
        let text = |bytes: &[u8]| if base64 { encode_base64(bytes) } else { String::from_utf8_lossy(bytes).into() };
        let mut fields = serializer.serialize_struct("key", 2 + 2 * usize::from(is_range) + usize::from(base64))?;
        fields.serialize_field("op", self.op)?;
        fields.serialize_field("key", &text(self.key))?;
        if is_range {
            fields.serialize_field("range_end", &text(self.range_end))?;
            fields.serialize_field("prefix", &prefix.map(text))?;
        }
        if base64 {
            fields.serialize_field("base64", &true)?;
        }
        fields.end()
    }
}
