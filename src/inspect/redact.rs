//! Copies a log without its values, for readers who may know what clients did, but not what they have stored.
//!
//! Each command keeps its key, operation, session and time stamp, and each entry its index, term and time. Every byte
//! of a value becomes `x`, and the number that an incr adds becomes 0, since values could be derived from it. The
//! records get new checksums, so that none in the new log depends on a value. Every entry is decoded and encoded again.
//! Parts that cannot be decoded, or are replaced, torn or damaged, are left out and listed.
//!
//! Snapshots cannot be redacted, since they consist of values. Callers must not pass them on.

use std::path::Path;

use bytes::BytesMut;
use raftctl_kv::codec::entry::{
    LoggedWrite, append_author, append_prefixes, append_session, append_stamp, append_user, author_of, decode_command,
    decode_config, decode_stamp, encode_config, encode_store_request, encode_update, prefixes_of, user_of,
};
use raftctl_kv::codec::record::{KIND_MAX, LINK_ORIGIN, RECORD_PAYLOAD_BYTES_MAX};
use raftctl_kv::codec::{EntryError, Kind, RecordHeader, append_record};
use raftctl_kv::state_machine::{Command, Condition, Expect, Operation, Step, Test, Transaction, Update};
use raftctl_raft::{ClusterId, Index, LogId, NodeId, Term};
use raftctl_storage::layout::SEGMENT_SIZE_BYTES_DEFAULT;
use raftctl_storage::reader::{Item, WalkError};
use raftctl_storage::rebuild::{Rebuild, RebuildError};
use raftctl_storage::segment::SegmentHeader;

use super::log::{Progress, Source, watch};
use super::requests;

/// Replacement for each byte of a value.
const BLANK: u8 = b'x';

/// Kind of an entry that could not be decoded: its payload is empty, and no other entry has this kind.
const LEFT_OUT: Kind = Kind::Unknown(KIND_MAX);

/// Maximum number of omissions that are listed one by one.
const LISTED_MAX: usize = 100;

/// Why there is no redacted log.
#[derive(Debug, thiserror::Error)]
pub enum RedactError {
    #[error(transparent)]
    Walk(#[from] WalkError),
    #[error(transparent)]
    Rebuild(#[from] RebuildError),
}

/// What was left out, one sentence per omission.
#[derive(Debug, Default)]
pub struct LeftOut {
    sentences: Vec<String>,
    unlisted: u64,
}

/// Writes the log of `source` without its values to the new directory `target`. Creates no directory if no segment of
/// the log is readable.
///
/// # Errors
/// There is no log, or the disk refused.
pub fn redact_log(source: &Source, target: &Path, progress: &Progress<'_>) -> Result<LeftOut, RedactError> {
    let commit = source.newest_commit();
    let mut redaction = Redaction { target, rebuild: None, segment: None, left_out: LeftOut::default() };
    let mut damage = Vec::new();
    for item in watch(source.walk()?.without_kept(), progress) {
        match item {
            Item::Segment(segment) => redaction.segment = Some(segment.header),
            Item::Record { header, payload, .. } => {
                if let Err(error) = redaction.record(&header, &payload) {
                    redaction.abandon();
                    return Err(error.into());
                }
            }
            Item::Damage(found) => damage.push(found),
            Item::TornTail { length_bytes, .. } => {
                redaction.left_out.add(format!("{length_bytes} bytes of an incomplete last write"));
            }
            Item::Dead { length_bytes, from, .. } => {
                redaction.left_out.add(format!("{length_bytes} bytes of entries from {from} on that were replaced"));
            }
            Item::Marker { .. } => {}
        }
    }
    for found in source.confirm(damage)? {
        redaction.left_out.add(format!("damaged data: {found}"));
    }
    Ok(redaction.finish(commit)?)
}

struct Redaction<'a> {
    target: &'a Path,
    rebuild: Option<Rebuild>,
    /// The segment that is being read.
    segment: Option<SegmentHeader>,
    left_out: LeftOut,
}

impl Redaction<'_> {
    fn record(&mut self, header: &RecordHeader, payload: &[u8]) -> Result<(), RebuildError> {
        let id = header.id;
        let before = self.before(id);
        let left_out = &mut self.left_out;
        let rebuild = match &mut self.rebuild {
            Some(rebuild) => rebuild,
            none => none.insert(begin(self.target, self.segment, before)?),
        };
        if id.index <= rebuild.last().index {
            left_out.add(format!("entry {id}, which follows entry {}", rebuild.last()));
            return Ok(());
        }
        if id.index != rebuild.last().index.next() {
            left_out.add(format!("entries {}..{}, which could not be read", rebuild.last().index.next(), before.index));
            rebuild.skip_to(before)?;
        }
        let (kind, payload) = redact_payload(header.kind, payload).unwrap_or_else(|error| {
            left_out.add(format!("the contents of entry {id}: {error}"));
            (if matches!(header.kind, Kind::Unknown(_)) { header.kind } else { LEFT_OUT }, BytesMut::new())
        });
        let mut record = BytesMut::new();
        append_record(&mut record, rebuild.last_check(), kind, id, header.wall_ms, |out| out.extend(&payload));
        let header = RecordHeader::read(&record, id.index).expect("a record that was just encoded is valid");
        rebuild.append(&header, &record)
    }

    /// The entry before `id`. If it is missing, its term is taken to be that of `id`, the highest possible.
    fn before(&self, id: LogId) -> LogId {
        let begins = self.segment.filter(|segment| segment.first == id.index);
        LogId { index: id.index.prev(), term: begins.map_or(id.term, |segment| segment.term_before) }
    }

    fn abandon(self) {
        if let Some(rebuild) = self.rebuild {
            rebuild.abandon();
        }
    }

    /// Completes the new log, which may be empty if a snapshot covers everything.
    fn finish(mut self, commit: Index) -> Result<LeftOut, RebuildError> {
        if let (None, Some(segment)) = (&self.rebuild, self.segment) {
            let before = LogId { index: segment.first.prev(), term: segment.term_before };
            self.rebuild = Some(begin(self.target, Some(segment), before)?);
        }
        match self.rebuild {
            Some(rebuild) => rebuild.finish(commit)?,
            None => self.left_out.add("the whole log: none of its segments is readable".to_owned()),
        }
        Ok(self.left_out)
    }
}

fn begin(target: &Path, segment: Option<SegmentHeader>, before: LogId) -> Result<Rebuild, RebuildError> {
    let owner = segment.map_or((ClusterId(0), NodeId(0)), |segment| (segment.cluster_id, segment.node));
    let before = if before.index == Index(0) { LogId { index: Index(0), term: Term(0) } } else { before };
    Rebuild::begin(target, owner, before, LINK_ORIGIN, SEGMENT_SIZE_BYTES_DEFAULT)
}

impl LeftOut {
    /// The sentences; the last one counts the omissions beyond `LISTED_MAX`.
    pub fn into_sentences(mut self) -> Vec<String> {
        if self.unlisted > 0 {
            self.sentences.push(format!("and {} more", self.unlisted));
        }
        self.sentences
    }

    fn add(&mut self, sentence: String) {
        match self.sentences.len() < LISTED_MAX {
            true => self.sentences.push(sentence),
            false => self.unlisted += 1,
        }
    }
}

/// The payload of an entry without values. It is decoded and encoded again, so that no unknown field is kept.
fn redact_payload(kind: Kind, payload: &[u8]) -> Result<(Kind, BytesMut), EntryError> {
    let mut redacted = BytesMut::new();
    match kind {
        Kind::Noop => {}
        Kind::Tick => append_stamp(decode_stamp(payload)?, &mut redacted),
        Kind::Config => {
            let (config, settings) = decode_config(payload)?;
            encode_config(&config, &settings, &mut redacted);
        }
        Kind::Command => {
            let write = decode_command(payload)?;
            let (tag, elapsed_ms) = (write.session(), write.elapsed_ms());
            match write {
                LoggedWrite::Update(write) => {
                    encode_update(&redact_update(write.update.to_update()), &mut redacted);
                }
                LoggedWrite::Request(write) => {
                    encode_store_request(&requests::redact(write.request, blank), &mut redacted)
                }
            }
            if let Some(name) = user_of(payload) {
                append_user(name, &mut redacted);
            }
            if let Some(tag) = tag {
                append_session(tag, &mut redacted);
            }
            if let Some(name) = author_of(payload) {
                append_author(name, &mut redacted);
            }
            if let Some(prefixes) = prefixes_of(payload) {
                append_prefixes(&prefixes, &mut redacted);
            }
            append_stamp(elapsed_ms, &mut redacted);
        }
        Kind::Unknown(byte) => return Err(EntryError::UnknownKind(byte)),
    }
    match redacted.len() <= RECORD_PAYLOAD_BYTES_MAX as usize {
        true => Ok((kind, redacted)),
        false => Err(EntryError::Malformed("it is too long".to_owned())),
    }
}

/// The same write to the same keys, without the values that it stores or compares.
pub fn redact_update(update: Update) -> Update {
    match update {
        Update::Command(command) => Update::Command(redact_command(command)),
        Update::Transaction(Transaction { conditions, then, otherwise }) => {
            let steps = |list: Vec<Step>| list.into_iter().map(redact_step).collect();
            let conditions = conditions.into_iter().map(redact_condition).collect();
            Update::Transaction(Transaction { conditions, then: steps(then), otherwise: steps(otherwise) })
        }
    }
}

fn redact_step(step: Step) -> Step {
    match step {
        Step::Get { key } => Step::Get { key },
        Step::Write(command) => Step::Write(redact_command(command)),
    }
}

fn redact_condition(condition: Condition) -> Condition {
    let test = match condition.test {
        Test::Value(value) => Test::Value(blank(&value)),
        Test::Revision(revision) => Test::Revision(revision),
        Test::Version(version) => Test::Version(version),
        Test::Exists(exists) => Test::Exists(exists),
    };
    Condition { key: condition.key, test }
}

/// The same command on the same key, without the values that it stores or compares.
fn redact_command(command: Command) -> Command {
    let operation = match command.operation {
        Operation::Put { value } => Operation::Put { value: blank(&value) },
        Operation::Delete => Operation::Delete,
        Operation::Append { value } => Operation::Append { value: blank(&value) },
        Operation::Incr { by: _ } => Operation::Incr { by: 0 },
        Operation::Cas { expect, value } => {
            let expect = match expect {
                Expect::Absent => Expect::Absent,
                Expect::Value(expected) => Expect::Value(blank(&expected)),
                Expect::Revision(revision) => Expect::Revision(revision),
            };
            Operation::Cas { expect, value: blank(&value) }
        }
        Operation::Lease { ttl_ms } => Operation::Lease { ttl_ms },
    };
    Command { key: command.key, operation }
}

fn blank(value: &[u8]) -> Vec<u8> {
    vec![BLANK; value.len()]
}

#[cfg(test)]
#[path = "redact_tests.rs"]
mod tests;
