//! Selects entries by conditions.

use std::ops::RangeInclusive;

use raftctl_kv::codec::entry::{LoggedWrite, decode_command};
use raftctl_kv::codec::{Entry, Kind, RecordHeader, decode_entry};
use raftctl_kv::state_machine::{
    CommandRef, ExpectRef, KeyRange, OperationRef, Step, StoreRequest, Test, Transaction, UpdateRef,
};
use raftctl_raft::{Index, Member};

use super::entry::{Style, author_of, concerns, describe, session_of};
use super::etcd_member::KIND_UNTRANSLATED;
use super::requests::{describe as describe_request, mentions_keys};

/// Conditions that an entry must all fulfil. Ranges include both ends.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    pub index: Option<(u64, u64)>,
    pub term: Option<(u64, u64)>,
    /// Empty for all kinds.
    pub kinds: Vec<Kind>,
    pub key: Option<Vec<u8>>,
    pub prefix: Option<Vec<u8>>,
    /// Beginning of the session's id, in hexadecimal digits.
    pub session: Option<String>,
    /// The identity that made the write.
    pub author: Option<String>,
    /// Milliseconds since 1970, both ends included.
    pub since_ms: Option<u64>,
    pub until_ms: Option<u64>,
    /// Length of the payload, in bytes.
    pub size_bytes: Option<(u64, u64)>,
    /// Bytes that occur in a key, in a value, in a call of the user's program, or in the description of another entry.
    pub text: Option<Vec<u8>>,
}

impl Filter {
    pub fn wants(&self, header: &RecordHeader, payload: &[u8]) -> bool {
        let is_in =
            |range: Option<(u64, u64)>, number: u64| range.is_none_or(|(first, last)| (first..=last).contains(&number));
        let time = (self.since_ms.unwrap_or(0), self.until_ms.unwrap_or(u64::MAX));
        is_in(self.index, header.id.index.0)
            && is_in(self.term, header.id.term.0)
            && is_in(Some(time), header.wall_ms)
            && is_in(self.size_bytes, u64::from(header.length_bytes))
            && (self.kinds.is_empty() || self.kinds.contains(&header.kind))
            && self.wants_key(header, payload)
            && self.wants_session(header, payload)
            && (self.author.is_none() || self.author == author_of(header.kind, payload))
            && self.wants_text(header, payload)
    }

    /// Whether it has no condition.
    pub fn is_empty(&self) -> bool {
        *self == Filter::default()
    }

    /// The indexes that can match.
    pub fn indexes(&self) -> RangeInclusive<Index> {
        self.first()..=Index(self.index.map_or(u64::MAX, |(_, last)| last))
    }

    /// The lowest index that can match.
    pub fn first(&self) -> Index {
        Index(self.index.map_or(0, |(first, _)| first))
    }

    /// Whether neither this entry nor a later one can match: indexes rise, and terms never fall.
    pub fn is_behind(&self, header: &RecordHeader) -> bool {
        self.index.is_some_and(|(_, last)| header.id.index.0 > last)
            || self.term.is_some_and(|(_, last)| header.id.term.0 > last)
    }

    /// Checked late, because this needs the decoded payload.
    fn wants_key(&self, header: &RecordHeader, payload: &[u8]) -> bool {
        // A request of etcd that cannot be translated may change any key.
        if self.key.is_none() && self.prefix.is_none() || header.kind == KIND_UNTRANSLATED {
            return true;
        }
        let is_named = concerns(header.kind, payload, |key| {
            self.key.as_ref().is_none_or(|wanted| wanted == key)
                && self.prefix.as_ref().is_none_or(|prefix| key.starts_with(prefix))
        });
        let ranges = [self.key.clone().map(KeyRange::one), self.prefix.clone().map(KeyRange::prefix)];
        is_named || ranges.iter().flatten().all(|range| mentions_keys(header.kind, payload, range))
    }

    fn wants_session(&self, header: &RecordHeader, payload: &[u8]) -> bool {
        let Some(wanted) = &self.session else { return true };
        session_of(header.kind, payload).is_some_and(|tag| tag.session.to_string().starts_with(wanted))
    }

    fn wants_text(&self, header: &RecordHeader, payload: &[u8]) -> bool {
        let Some(wanted) = &self.text else { return true };
        if header.kind == Kind::Command {
            return command_has(payload, wanted);
        }
        decode_entry(header.kind, payload).is_ok_and(|entry| other_has(&entry, wanted))
    }
}

/// Whether the description of an entry that is not a command has these bytes. The members of a configuration count,
/// too.
fn other_has(entry: &Entry, wanted: &[u8]) -> bool {
    let members = match entry {
        Entry::Config { config, .. } => config.members.as_slice(),
        Entry::Noop | Entry::Command(_) | Entry::Transaction(_) | Entry::Request(_) | Entry::Tick { .. } => &[],
    };
    let in_member =
        |member: &Member| [&member.name, &member.address].iter().any(|text| contains(text.as_bytes(), wanted));
    contains(describe(entry, false).as_bytes(), wanted) || members.iter().any(in_member)
}

/// Whether a key or value of a command has these bytes, or a call of the user's program, or the description of another
/// request. Does not search the payload itself, because it also has the encoding around them.
fn command_has(payload: &[u8], wanted: &[u8]) -> bool {
    let update = match decode_command(payload) {
        Ok(LoggedWrite::Update(write)) => write.update,
        Ok(LoggedWrite::Request(write)) => return request_has(&write.request, wanted),
        Err(_) => return false,
    };
    match update {
        UpdateRef::Command(command) => one_has(&command, wanted),
        UpdateRef::Transaction(transaction) => transaction_has(&transaction, wanted),
    }
}

fn request_has(request: &StoreRequest, wanted: &[u8]) -> bool {
    match request {
        StoreRequest::Txn(_) => request.parts().iter().any(|part| {
            let keys = part.keys();
            [&keys.key[..], &keys.range_end, part.value().unwrap_or_default()].iter().any(|it| contains(it, wanted))
        }),
        StoreRequest::Call { call } => contains(call, wanted),
        other => contains(describe_request(other, Style::json(false)).as_bytes(), wanted),
    }
}

fn one_has(command: &CommandRef<'_>, wanted: &[u8]) -> bool {
    let pieces = match command.operation {
        OperationRef::Put { value } | OperationRef::Append { value } => [value, &[]],
        OperationRef::Cas { expect: ExpectRef::Value(old), value } => [value, old],
        OperationRef::Cas { value, .. } => [value, &[]],
        OperationRef::Delete | OperationRef::Incr { .. } | OperationRef::Lease { .. } => [&[][..], &[]],
    };
    contains(command.key, wanted) || pieces.iter().any(|piece| contains(piece, wanted))
}

fn transaction_has(transaction: &Transaction, wanted: &[u8]) -> bool {
    let in_condition = transaction.conditions.iter().any(|condition| {
        contains(&condition.key, wanted) || matches!(&condition.test, Test::Value(value) if contains(value, wanted))
    });
    in_condition
        || transaction.all_steps().any(|step| match step {
            Step::Get { key } => contains(key, wanted),
            Step::Write(command) => one_has(&command.view(), wanted),
        })
}

fn contains(bytes: &[u8], wanted: &[u8]) -> bool {
    let Some((first, rest)) = wanted.split_first() else { return true };
    let mut from = 0;
    while let Some(at) = bytes[from..].iter().position(|byte| byte == first) {
        from += at + 1;
        if bytes[from..].starts_with(rest) {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use raftctl_kv::codec::entry::{append_session, encode_command, encode_store_request};
    use raftctl_kv::codec::record::{RECORD_HEADER_BYTES, append_record};
    use raftctl_kv::state_machine::{Command, Operation, SessionId, SessionTag, UserChange};
    use raftctl_raft::LogId;

    use super::*;

    #[test]
    fn every_condition_must_hold() {
        let command = Command { key: b"user/7".to_vec(), operation: Operation::Delete };
        let mut record = BytesMut::new();
        append_record(&mut record, 0, Kind::Command, LogId::new(5, 2), 1_000, |out| {
            encode_command(&command, out);
            let session = SessionId(0xabc << 116);
            append_session(SessionTag { session, serial: 1, awaited_from: 1, opened_ms: 0 }, out);
        });
        let header = RecordHeader::read(&record, Index(5)).unwrap();
        let wants = |filter: Filter| filter.wants(&header, &record[RECORD_HEADER_BYTES..]);
        let none = Filter::default;

        assert!(wants(none()));
        assert!(wants(Filter { index: Some((5, 5)), term: Some((2, 9)), ..none() }));
        assert!(!wants(Filter { index: Some((6, 9)), ..none() }));
        assert!(!wants(Filter { term: Some((0, 1)), ..none() }));
        assert!(!wants(Filter { kinds: vec![Kind::Noop], ..none() }));
        assert!(wants(Filter { kinds: vec![Kind::Noop, Kind::Command], ..none() }));
        assert!(wants(Filter { key: Some(b"user/7".to_vec()), ..none() }));
        assert!(!wants(Filter { key: Some(b"user/".to_vec()), ..none() }));
        assert!(wants(Filter { prefix: Some(b"user/".to_vec()), ..none() }));
        assert!(!wants(Filter { prefix: Some(b"users".to_vec()), ..none() }));
        assert!(wants(Filter { session: Some("abc0".to_owned()), ..none() }));
        assert!(!wants(Filter { session: Some("bc".to_owned()), ..none() }));
        assert!(wants(Filter { since_ms: Some(1_000), until_ms: Some(1_000), ..none() }));
        assert!(!wants(Filter { since_ms: Some(1_001), ..none() }));
        assert!(!wants(Filter { until_ms: Some(999), ..none() }));
        let length = record.len() as u64 - RECORD_HEADER_BYTES as u64;
        assert!(wants(Filter { size_bytes: Some((length, length)), ..none() }));
        assert!(!wants(Filter { size_bytes: Some((0, length - 1)), ..none() }));
        assert!(wants(Filter { text: Some(b"er/".to_vec()), ..none() }));
        assert!(!wants(Filter { text: Some(b"er/8".to_vec()), ..none() }));
        assert!(!wants(Filter { text: Some(b"\x12".to_vec()), ..none() }), "the encoding around a key is no text");
        assert!(Filter { index: Some((1, 4)), ..none() }.is_behind(&header));
        assert!(!Filter { index: Some((1, 5)), term: Some((2, 2)), ..none() }.is_behind(&header));
    }

    #[test]
    fn text_is_found_in_calls_of_a_program_and_in_changes_of_users() {
        let has = |request: StoreRequest, text: &str| {
            let mut record = BytesMut::new();
            append_record(&mut record, 0, Kind::Command, LogId::new(5, 2), 1_000, |out| {
                encode_store_request(&request, out);
            });
            let header = RecordHeader::read(&record, Index(5)).unwrap();
            let filter = Filter { text: Some(text.into()), ..Filter::default() };
            filter.wants(&header, &record[RECORD_HEADER_BYTES..])
        };
        let call = || StoreRequest::Call { call: br#"{"open":"ann"}"#.to_vec() };
        assert!(has(call(), "\"ann\"") && !has(call(), "bob"));
        let deletion = || StoreRequest::ChangeUsers(UserChange::DeleteUser { name: "ann".to_owned() });
        assert!(has(deletion(), "delete user ann") && !has(deletion(), "add"));
    }
}
