//! Payloads of log records: commands, and configurations with the settings of the cluster.
//!
//! The client encodes a command and appends the fields of its session. The leader appends its time stamp. Protobuf
//! allows the fields of a message to be written one after another, so nothing is encoded twice.
//!
//! Payloads are protobuf messages, so that a newer version may add fields. Nodes decode them to apply them, and never
//! write a decoded payload again. Only a redacted copy of a log has payloads that were encoded again.

use std::sync::Arc;

use bytes::{BufMut, BytesMut};
use prost::DecodeError;
use prost::encoding::{DecodeContext, WireType, decode_varint, encode_varint, encoded_len_varint, skip_field};
use raftctl_raft::Config;

use super::record::Kind;
use super::settings::Settings;
use crate::state_machine::{
    Applied, Author, Command, CommandRef, Expect, ExpectRef, Need, Operation, OperationRef, Prefixes, ProgramDecision,
    SessionId, SessionTag, StateMachine, StoreError, StoreRequest, StoreWrite, Transaction, Update, UpdateRef,
    UsersError, WriteRef,
};

mod author;
pub(super) mod config;
mod decision;
mod order;
#[cfg(test)]
mod released_tests;
mod request;
mod response;
mod transaction;
mod user_change;
mod write_kind;

pub use config::{
    BackupLabel, ENTRY_VERSION_OF_MARKS, OfSnapshot, append_label, config_length, configure, decode_config,
    decode_config_of_snapshot, decode_label, decode_members, encode_config, encode_config_of_snapshot, encode_members,
    members_bytes, settings_as_stored, unverified_mark,
};

pub use author::{append_author, append_prefixes, author_of, has_author, prefixes_of};
pub use order::{append_order, take_order};
pub use request::encode_store_request;
pub use response::{pack_response, pack_response_as_of, refused_user, unpack_response, unpack_response_as_of};
pub use write_kind::WriteKind;

pub(super) use request::RangeMessage;
pub(super) use response::{result_from_bytes, result_to_bytes};

use request::decode_request;
use transaction::{decode_transaction, encode_transaction, transaction_bytes_max};

/// A decoded payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    Noop,
    Command(Command),
    Transaction(Transaction),
    /// From entry version 5 on.
    Request(Box<StoreRequest>),
    Config {
        config: Arc<Config>,
        settings: Settings,
    },
    /// Only a time stamp: it lets log time pass, so that sessions and leases can end.
    Tick {
        elapsed_ms: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    #[error("the payload is not a valid message: {0}")]
    Malformed(String),
    #[error("entry kind {0} is not known to this version")]
    UnknownKind(u8),
    #[error("the command in the entry is not known to this version")]
    UnknownCommand,
}

pub fn decode_entry(kind: Kind, payload: &[u8]) -> Result<Entry, EntryError> {
    match kind {
        Kind::Noop => Ok(Entry::Noop),
        Kind::Command => Ok(match decode_command(payload)? {
            LoggedWrite::Update(write) => match write.update.to_update() {
                Update::Command(command) => Entry::Command(command),
                Update::Transaction(transaction) => Entry::Transaction(transaction),
            },
            LoggedWrite::Request(write) => Entry::Request(Box::new(write.request)),
        }),
        Kind::Config => {
            let (config, settings) = decode_config(payload)?;
            Ok(Entry::Config { config: Arc::new(config), settings })
        }
        Kind::Tick => Ok(Entry::Tick { elapsed_ms: decode_stamp(payload)? }),
        Kind::Unknown(byte) => Err(EntryError::UnknownKind(byte)),
    }
}

/// Bytes that `encode_update` appends at most.
pub fn encoded_bytes_max(update: &Update) -> usize {
    match update {
        Update::Command(command) => command_bytes_max(command),
        Update::Transaction(transaction) => transaction_bytes_max(transaction),
    }
}

pub fn encode_update(update: &Update, out: &mut BytesMut) {
    match update {
        Update::Command(command) => encode_command(command, out),
        Update::Transaction(transaction) => encode_transaction(transaction, out),
    }
}

/// Bytes that `encode_command` appends at most.
fn command_bytes_max(command: &Command) -> usize {
    let value_bytes = match &command.operation {
        Operation::Put { value } | Operation::Append { value } => value.len(),
        Operation::Cas { expect: Expect::Value(expected), value } => expected.len() + value.len(),
        Operation::Cas { value, .. } => value.len(),
        Operation::Delete | Operation::Incr { .. } | Operation::Lease { .. } => 0,
    };
    command.key.len() + value_bytes + 7 * (1 + VARINT_BYTES_MAX)
}

pub fn encode_command(command: &Command, out: &mut BytesMut) {
    CommandFields::from(command.view()).encode(out);
}

/// Bytes that `append_session` appends at most.
pub const SESSION_TAG_BYTES_MAX: usize = 2 + SESSION_ID_BYTES + 3 * (1 + VARINT_BYTES_MAX);

const SESSION_ID_BYTES: usize = 16;
const VARINT_BYTES_MAX: usize = 10;

/// Appends the fields of a session to an encoded command.
pub fn append_session(tag: SessionTag, out: &mut BytesMut) {
    out.put_slice(&[SESSION_FIELD << 3 | LENGTH_DELIMITED, SESSION_ID_BYTES as u8]);
    out.put_u128_le(tag.session.0);
    let awaited = tag.serial.saturating_sub(tag.awaited_from);
    for (field, number) in [(SERIAL_FIELD, tag.serial), (AWAITED_FIELD, awaited), (OPENED_FIELD, tag.opened_ms)] {
        put_number(field, nonzero(number), out);
    }
}

/// Appends the leader's time stamp to a payload: the milliseconds since the last one. It replaces an earlier stamp in
/// the payload.
pub fn append_stamp(elapsed_ms: u64, out: &mut BytesMut) {
    put_number(ELAPSED_FIELD, nonzero(elapsed_ms), out);
}

/// Bytes that `append_stamp` appends.
pub fn stamp_bytes(elapsed_ms: u64) -> usize {
    if elapsed_ms > 0 { 1 + encoded_len_varint(elapsed_ms) } else { 0 }
}

/// The time stamp in a payload that has nothing else.
pub fn decode_stamp(payload: &[u8]) -> Result<u64, EntryError> {
    Ok(decode_fields(payload)?.elapsed_ms)
}

/// Key and value, if `payload` is a put with neither session nor time stamp, as most entries are. This is faster than
/// decoding field by field. Returns none for anything else, which `decode_command` decodes.
#[inline]
pub fn plain_put(payload: &[u8]) -> Option<(&[u8], &[u8])> {
    match usual_put(payload) {
        Some((key, value, rest)) if author::is_at_most_author(rest) => Some((key, value)),
        _ => None,
    }
}

/// First bytes of each encoded request: the operation code, and the protobuf key of the field that holds the request.
const CALL_PREFIX: [u8; 3] = [1 << 3 | VARINT, OperationCode::Request as u8, 15 << 3 | LENGTH_DELIMITED];

/// The call of the user's program, if `payload` is one with neither session nor time stamp. As with `plain_put`,
/// anything else is for `decode_command`.
pub fn plain_call(payload: &[u8]) -> Option<&[u8]> {
    let mut rest = payload.strip_prefix(&CALL_PREFIX)?;
    let request = take_bytes(&mut rest).ok().filter(|_| author::is_at_most_author(rest))?;
    request::usual_call(request)
}

/// What the payload of a command holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoggedWrite<'a> {
    Update(WriteRef<'a>),
    Request(Box<StoreWrite>),
}

impl LoggedWrite<'_> {
    pub fn session(&self) -> Option<SessionTag> {
        match self {
            LoggedWrite::Update(write) => write.session,
            LoggedWrite::Request(write) => write.session,
        }
    }

    /// The leader's time stamp.
    pub fn elapsed_ms(&self) -> u64 {
        match self {
            LoggedWrite::Update(write) => write.elapsed_ms,
            LoggedWrite::Request(write) => write.elapsed_ms,
        }
    }

    /// The call of the user's program, if the write is one.
    pub fn call(&self) -> Option<&[u8]> {
        match self {
            LoggedWrite::Request(write) => match &write.request {
                StoreRequest::Call { call } => Some(call),
                _ => None,
            },
            LoggedWrite::Update(_) => None,
        }
    }

    /// Removes the call, which `apply` does not need, and returns it.
    pub fn take_call(&mut self) -> Option<Vec<u8>> {
        match self {
            LoggedWrite::Request(write) => match &mut write.request {
                StoreRequest::Call { call } => Some(core::mem::take(call)),
                _ => None,
            },
            LoggedWrite::Update(_) => None,
        }
    }

    /// What a leader has decided about the user's program, if the write is that.
    pub fn decision(&self) -> Option<&ProgramDecision> {
        match self {
            LoggedWrite::Request(write) => match &write.request {
                StoreRequest::Decide(decision) => Some(decision),
                _ => None,
            },
            LoggedWrite::Update(_) => None,
        }
    }

    /// The permissions that the write needs.
    pub fn needs(&self) -> Vec<Need> {
        match self {
            LoggedWrite::Update(write) => Need::of_update(&write.update),
            LoggedWrite::Request(write) => Need::of_request(&write.request),
        }
    }

    /// The same write without its session.
    #[must_use]
    pub fn without_session(mut self) -> Self {
        match &mut self {
            LoggedWrite::Update(write) => write.session = None,
            LoggedWrite::Request(write) => write.session = None,
        }
        self
    }

    /// Applies the write as the entry at `revision`, written in `term`. `payload` has the bytes from which the write
    /// was decoded.
    pub fn apply(self, machine: &mut StateMachine, revision: u64, term: u64, payload: &[u8]) -> Applied {
        if machine.needed_users().is_some()
            && let Err(error) = self.permit(machine, payload)
        {
            let outcome = pack_response(Err(StoreError::Users(error)));
            return machine.refuse(revision, term, self.session(), self.elapsed_ms(), outcome);
        }
        match self {
            LoggedWrite::Update(write) => machine.apply(revision, term, write),
            LoggedWrite::Request(write) => {
                machine.apply_request_with_newest_change(revision, term, &write, pack_response_as_of)
            }
        }
    }

    /// Checks whether the author of the write has the permission for it.
    #[cold]
    fn permit(&self, machine: &StateMachine, payload: &[u8]) -> Result<(), UsersError> {
        let author = Author::of(user_of(payload), self.session());
        match self {
            LoggedWrite::Update(write) => machine.permit_update(author, &write.update),
            LoggedWrite::Request(write) => machine.permit_request(author, &write.request),
        }
    }
}

/// Appends the name of the user of the etcd API who makes a write to its encoded command.
pub fn append_user(name: &str, out: &mut BytesMut) {
    encode_varint(u64::from(USER_FIELD) << 3 | u64::from(LENGTH_DELIMITED), out);
    encode_varint(name.len() as u64, out);
    out.put_slice(name.as_bytes());
}

/// The user of the etcd API who makes a write, if it names one. Writes of other clients never do.
pub fn user_of(payload: &[u8]) -> Option<&str> {
    let fields = decode_fields(payload).ok()?;
    core::str::from_utf8(fields.user?).ok()
}

/// As `decode_command`, for callers that know no `StoreRequest`.
///
/// # Errors
/// The payload is not a write, or it is a request.
pub fn decode_write(payload: &[u8]) -> Result<WriteRef<'_>, EntryError> {
    match decode_command(payload)? {
        LoggedWrite::Update(write) => Ok(write),
        LoggedWrite::Request(_) => Err(EntryError::UnknownCommand),
    }
}

/// Decodes a command without copying its key and values, except for transactions and requests. This runs for every
/// entry on every replica, so it reads the protobuf fields itself. As the format demands, it skips unknown fields, and
/// the last one of a repeated field counts.
///
/// # Errors
/// The payload is not a write that this version knows.
pub fn decode_command(payload: &[u8]) -> Result<LoggedWrite<'_>, EntryError> {
    match usual_put(payload) {
        Some((key, value, rest)) if author::is_at_most_author(rest) => {
            let update = UpdateRef::Command(CommandRef { key, operation: OperationRef::Put { value } });
            Ok(LoggedWrite::Update(WriteRef { update, session: None, elapsed_ms: 0 }))
        }
        Some((key, value, rest)) => decode_rest(CommandFields { key, value, ..CommandFields::default() }, rest),
        None => decode_rest(CommandFields::default(), payload),
    }
}

fn decode_rest<'a>(mut fields: CommandFields<'a>, rest: &'a [u8]) -> Result<LoggedWrite<'a>, EntryError> {
    fields.take_all(rest)?;
    let session = if fields.session.is_empty() { None } else { Some(fields.session_tag()?) };
    let elapsed_ms = fields.elapsed_ms;
    let update = match (OperationCode::try_from(fields.operation), fields.transaction, fields.request) {
        (Ok(OperationCode::Transaction), Some(bytes), _) => {
            UpdateRef::Transaction(Box::new(decode_transaction(bytes)?))
        }
        (Ok(OperationCode::Request), _, Some(bytes)) => {
            let write =
                StoreWrite { request: decode_request(bytes)?, session, elapsed_ms, prefixes: fields.prefixes() };
            return Ok(LoggedWrite::Request(Box::new(write)));
        }
        _ => UpdateRef::Command(CommandRef { key: fields.key, operation: operation(&fields)? }),
    };
    Ok(LoggedWrite::Update(WriteRef { update, session, elapsed_ms }))
}

fn operation<'a>(fields: &CommandFields<'a>) -> Result<OperationRef<'a>, EntryError> {
    Ok(match OperationCode::try_from(fields.operation) {
        Ok(OperationCode::Put) => OperationRef::Put { value: fields.value },
        Ok(OperationCode::Delete) => OperationRef::Delete,
        Ok(OperationCode::Append) => OperationRef::Append { value: fields.value },
        Ok(OperationCode::Incr) => OperationRef::Incr { by: fields.by },
        Ok(OperationCode::Cas) => {
            let expect = match (fields.expect_value, fields.expect_revision, fields.expect_absent) {
                (Some(value), None, false) => ExpectRef::Value(value),
                (None, Some(revision), false) => ExpectRef::Revision(revision),
                (None, None, true) => ExpectRef::Absent,
                _ => return Err(EntryError::Malformed("a cas needs exactly one condition".to_owned())),
            };
            OperationRef::Cas { expect, value: fields.value }
        }
        Ok(OperationCode::Lease) => OperationRef::Lease { ttl_ms: fields.ttl_ms },
        Ok(OperationCode::Get | OperationCode::Transaction | OperationCode::Request | OperationCode::Query)
        | Err(_) => {
            return Err(EntryError::UnknownCommand);
        }
    })
}

fn decode_fields(payload: &[u8]) -> Result<CommandFields<'_>, EntryError> {
    let mut fields = CommandFields::default();
    fields.take_all(payload)?;
    Ok(fields)
}

/// Numbers of the fields that this module encodes itself. Their keys fit in a byte.
const SESSION_FIELD: u8 = 8;
const SERIAL_FIELD: u8 = 9;
const AWAITED_FIELD: u8 = 10;
const OPENED_FIELD: u8 = 11;
const ELAPSED_FIELD: u8 = 12;

/// Number of the field that names a user. Its key takes two bytes.
const USER_FIELD: u8 = 16;

const VARINT: u8 = WireType::Varint as u8;
const LENGTH_DELIMITED: u8 = WireType::LengthDelimited as u8;

/// The fields of a command, in the order of their numbers.
#[derive(Default)]
struct CommandFields<'a> {
    /// An `OperationCode`.
    operation: i32,
    key: &'a [u8],
    value: &'a [u8],
    by: i64,
    expect_value: Option<&'a [u8]>,
    expect_revision: Option<u64>,
    expect_absent: bool,
    session: &'a [u8],
    serial: u64,
    /// Number of earlier writes, counted back from this one, that the client may still wait for.
    awaited: u64,
    opened_ms: u64,
    /// The leader's time stamp.
    elapsed_ms: u64,
    ttl_ms: u64,
    /// A `TransactionMessage`, for transactions only.
    transaction: Option<&'a [u8]>,
    /// A request of entry version 5, for requests only.
    request: Option<&'a [u8]>,
    /// The user of the etcd API who writes, from entry version 9 on.
    user: Option<&'a [u8]>,
    /// This field and the next one exist from entry version 14 on.
    author: Option<&'a [u8]>,
    prefixes: Option<&'a [u8]>,
}

impl<'a> From<CommandRef<'a>> for CommandFields<'a> {
    fn from(CommandRef { key, operation }: CommandRef<'a>) -> CommandFields<'a> {
        let of = |code: OperationCode| CommandFields { operation: code as i32, key, ..CommandFields::default() };
        match operation {
            OperationRef::Put { value } => CommandFields { value, ..of(OperationCode::Put) },
            OperationRef::Delete => of(OperationCode::Delete),
            OperationRef::Append { value } => CommandFields { value, ..of(OperationCode::Append) },
            OperationRef::Incr { by } => CommandFields { by, ..of(OperationCode::Incr) },
            OperationRef::Cas { expect, value } => {
                let cas = CommandFields { value, ..of(OperationCode::Cas) };
                match expect {
                    ExpectRef::Absent => CommandFields { expect_absent: true, ..cas },
                    ExpectRef::Value(expected) => CommandFields { expect_value: Some(expected), ..cas },
                    ExpectRef::Revision(revision) => CommandFields { expect_revision: Some(revision), ..cas },
                }
            }
            OperationRef::Lease { ttl_ms } => CommandFields { ttl_ms, ..of(OperationCode::Lease) },
        }
    }
}

/// Protobuf keys of the fields of a put, as `encode_command` writes them.
const KEY_FIELD: u8 = 2 << 3 | 2;
const VALUE_FIELD: u8 = 3 << 3 | 2;

/// Key and value of a put with its fields in the usual order, and the bytes after them. Most entries are of this form,
/// and this takes a third of the time of decoding field by field. None for anything else, which may still be valid.
#[inline(always)]
fn usual_put(payload: &[u8]) -> Option<(&[u8], &[u8], &[u8])> {
    let [KEY_FIELD, rest @ ..] = payload else { return None };
    let mut rest = rest;
    let key = take_bytes(&mut rest).ok()?;
    let [VALUE_FIELD, tail @ ..] = rest else { return None };
    rest = tail;
    let value = take_bytes(&mut rest).ok()?;
    Some((key, value, rest))
}

/// None for zero, which protobuf does not write.
fn nonzero(number: u64) -> Option<u64> {
    (number > 0).then_some(number)
}

fn put_number(field: u8, number: Option<u64>, out: &mut BytesMut) {
    if let Some(number) = number {
        put_key_and_number(field << 3 | VARINT, number, out);
    }
}

fn put_bytes(field: u8, bytes: Option<&[u8]>, out: &mut BytesMut) {
    if let Some(bytes) = bytes {
        put_key_and_number(field << 3 | LENGTH_DELIMITED, bytes.len() as u64, out);
        out.extend_from_slice(bytes);
    }
}

/// `prost` would check the capacity of `out` for each byte.
fn put_key_and_number(key: u8, number: u64, out: &mut BytesMut) {
    let mut bytes = [key; 1 + VARINT_BYTES_MAX];
    let mut free = &mut bytes[1..];
    prost::encoding::encode_varint(number, &mut free);
    let length = 1 + VARINT_BYTES_MAX - free.len();
    out.extend_from_slice(&bytes[..length]);
}

impl<'a> CommandFields<'a> {
    /// Appends the fields, except for those that `append_session`, `append_stamp` and `append_user` append.
    fn encode(&self, out: &mut BytesMut) {
        let full = |bytes: &'a [u8]| (!bytes.is_empty()).then_some(bytes);
        put_number(1, nonzero(self.operation as u64), out);
        put_bytes(2, full(self.key), out);
        put_bytes(3, full(self.value), out);
        put_number(4, nonzero((self.by << 1 ^ self.by >> 63).cast_unsigned()), out);
        put_bytes(5, self.expect_value, out);
        put_number(6, self.expect_revision, out);
        put_number(7, nonzero(self.expect_absent.into()), out);
        put_number(13, nonzero(self.ttl_ms), out);
        put_bytes(14, self.transaction, out);
        put_bytes(15, self.request, out);
    }

    /// Prefixes that cannot be read allow no key.
    fn prefixes(&self) -> Option<Prefixes> {
        self.prefixes.map(|bytes| Prefixes::from_bytes(bytes).unwrap_or_default())
    }

    fn session_tag(&self) -> Result<SessionTag, EntryError> {
        let id = <[u8; SESSION_ID_BYTES]>::try_from(self.session)
            .map_err(|_| EntryError::Malformed("a session id has 16 bytes".to_owned()))?;
        let awaited_from = self
            .serial
            .checked_sub(self.awaited)
            .ok_or_else(|| EntryError::Malformed("a session awaits no more writes than it has numbered".to_owned()))?;
        let session = SessionId(u128::from_le_bytes(id));
        Ok(SessionTag { session, serial: self.serial, awaited_from, opened_ms: self.opened_ms })
    }

    /// Decodes fields in addition to those that are known already.
    fn take_all(&mut self, mut rest: &'a [u8]) -> Result<(), FieldError> {
        while !rest.is_empty() {
            self.take_one(&mut rest)?;
        }
        Ok(())
    }

    #[inline(always)]
    fn take_one(&mut self, rest: &mut &'a [u8]) -> Result<(), FieldError> {
        let key = take_varint(rest)?;
        let wire = WireType::try_from(key & 7).map_err(|_| FieldError::Key)?;
        match (key >> 3, wire) {
            // Enumerations travel as the varint of a sign-extended 32-bit number.
            (1, WireType::Varint) => self.operation = take_varint(rest)? as i32,
            (2, WireType::LengthDelimited) => self.key = take_bytes(rest)?,
            (3, WireType::LengthDelimited) => self.value = take_bytes(rest)?,
            (4, WireType::Varint) => {
                let folded = take_varint(rest)?;
                self.by = (folded >> 1).cast_signed() ^ -(folded & 1).cast_signed();
            }
            (5, WireType::LengthDelimited) => self.expect_value = Some(take_bytes(rest)?),
            (6, WireType::Varint) => self.expect_revision = Some(take_varint(rest)?),
            (7, WireType::Varint) => self.expect_absent = take_varint(rest)? != 0,
            (8, WireType::LengthDelimited) => self.session = take_bytes(rest)?,
            (9, WireType::Varint) => self.serial = take_varint(rest)?,
            (10, WireType::Varint) => self.awaited = take_varint(rest)?,
            (11, WireType::Varint) => self.opened_ms = take_varint(rest)?,
            (12, WireType::Varint) => self.elapsed_ms = take_varint(rest)?,
            (13, WireType::Varint) => self.ttl_ms = take_varint(rest)?,
            (14, WireType::LengthDelimited) => self.transaction = Some(take_bytes(rest)?),
            (15, WireType::LengthDelimited) => self.request = Some(take_bytes(rest)?),
            (16, WireType::LengthDelimited) => self.user = Some(take_bytes(rest)?),
            (40, WireType::LengthDelimited) => self.author = Some(take_bytes(rest)?),
            (41, WireType::LengthDelimited) => self.prefixes = Some(take_bytes(rest)?),
            (1..=16, _) => return Err(FieldError::WireType),
            (tag, _) => {
                let tag = u32::try_from(tag).ok().filter(|tag| (1..1 << 29).contains(tag)).ok_or(FieldError::Key)?;
                skip_field(wire, tag, rest, DecodeContext::default()).map_err(|_| FieldError::UnknownField)?;
            }
        }
        Ok(())
    }
}

/// Why a field is invalid. Small, because the code that returns it runs for every entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
enum FieldError {
    #[error("a field has no valid key")]
    Key,
    #[error("a number does not end")]
    Number,
    #[error("a byte string does not end")]
    Bytes,
    #[error("a known field has another type")]
    WireType,
    #[error("an unknown field does not end")]
    UnknownField,
}

impl From<FieldError> for EntryError {
    #[cold]
    fn from(error: FieldError) -> EntryError {
        EntryError::Malformed(error.to_string())
    }
}

/// Most numbers in a command fit in one byte, most lengths in two.
#[inline(always)]
fn take_varint(rest: &mut &[u8]) -> Result<u64, FieldError> {
    match rest.split_first() {
        Some((byte, tail)) if *byte < 0x80 => {
            *rest = tail;
            Ok(u64::from(*byte))
        }
        Some((low, [high, tail @ ..])) if *high < 0x80 => {
            *rest = tail;
            Ok(u64::from(*low & 0x7f) | u64::from(*high) << 7)
        }
        _ => decode_varint(rest).map_err(|_| FieldError::Number),
    }
}

#[inline(always)]
fn take_bytes<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], FieldError> {
    let length = usize::try_from(take_varint(rest)?).unwrap_or(usize::MAX);
    let (bytes, tail) = rest.split_at_checked(length).ok_or(FieldError::Bytes)?;
    *rest = tail;
    Ok(bytes)
}

#[cold]
fn malformed(error: DecodeError) -> EntryError {
    EntryError::Malformed(error.to_string())
}

/// Put is the default: most commands are puts, and a default takes no bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
enum OperationCode {
    Put = 0,
    Delete = 1,
    Append = 2,
    Incr = 3,
    Cas = 4,
    Lease = 5,
    Transaction = 6,
    /// Only as a step of a transaction.
    Get = 7,
    Request = 8,
    /// Reserved, and never in the log.
    Query = 9,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use prost::Message;

    use super::*;

    /// The fields of `CommandFields`, as a message that `prost` encodes and decodes.
    #[derive(Clone, PartialEq, prost::Message)]
    struct CommandMessage {
        #[prost(enumeration = "OperationCode", tag = "1")]
        operation: i32,
        #[prost(bytes = "vec", tag = "2")]
        key: Vec<u8>,
        #[prost(bytes = "vec", tag = "3")]
        value: Vec<u8>,
        #[prost(sint64, tag = "4")]
        by: i64,
        #[prost(bytes = "vec", optional, tag = "5")]
        expect_value: Option<Vec<u8>>,
        #[prost(uint64, optional, tag = "6")]
        expect_revision: Option<u64>,
        #[prost(bool, tag = "7")]
        expect_absent: bool,
        #[prost(bytes = "vec", tag = "8")]
        session: Vec<u8>,
        #[prost(uint64, tag = "9")]
        serial: u64,
        #[prost(uint64, tag = "10")]
        awaited: u64,
        #[prost(uint64, tag = "11")]
        opened_ms: u64,
        #[prost(uint64, tag = "12")]
        elapsed_ms: u64,
        #[prost(uint64, tag = "13")]
        ttl_ms: u64,
        #[prost(bytes = "vec", optional, tag = "14")]
        transaction: Option<Vec<u8>>,
        #[prost(bytes = "vec", optional, tag = "15")]
        request: Option<Vec<u8>>,
        #[prost(bytes = "vec", optional, tag = "16")]
        user: Option<Vec<u8>>,
    }

    fn encoded(command: &Command) -> BytesMut {
        let mut out = BytesMut::new();
        encode_command(command, &mut out);
        out
    }

    fn decoded(bytes: &[u8]) -> Result<Command, EntryError> {
        match decode_write(bytes)?.update.to_update() {
            Update::Command(command) => Ok(command),
            Update::Transaction(_) => Err(EntryError::UnknownCommand),
        }
    }

    pub(super) fn any_command() -> impl Strategy<Value = Command> {
        let bytes = || proptest::collection::vec(any::<u8>(), 0..300);
        let expect = prop_oneof![
            Just(Expect::Absent),
            bytes().prop_map(Expect::Value),
            any::<u64>().prop_map(Expect::Revision),
        ];
        let operation = prop_oneof![
            bytes().prop_map(|value| Operation::Put { value }),
            Just(Operation::Delete),
            bytes().prop_map(|value| Operation::Append { value }),
            any::<i64>().prop_map(|by| Operation::Incr { by }),
            (expect, bytes()).prop_map(|(expect, value)| Operation::Cas { expect, value }),
            any::<u64>().prop_map(|ttl_ms| Operation::Lease { ttl_ms }),
        ];
        (bytes(), operation).prop_map(|(key, operation)| Command { key, operation })
    }

    fn fields_by_prost(bytes: &[u8]) -> Option<CommandMessage> {
        CommandMessage::decode(bytes).ok()
    }

    fn fields_by_hand(bytes: &[u8]) -> Option<CommandMessage> {
        let mut fields = CommandFields::default();
        let mut rest = bytes;
        while !rest.is_empty() {
            fields.take_one(&mut rest).ok()?;
        }
        Some(CommandMessage {
            operation: fields.operation,
            key: fields.key.to_vec(),
            value: fields.value.to_vec(),
            by: fields.by,
            expect_value: fields.expect_value.map(<[u8]>::to_vec),
            expect_revision: fields.expect_revision,
            expect_absent: fields.expect_absent,
            session: fields.session.to_vec(),
            serial: fields.serial,
            awaited: fields.awaited,
            opened_ms: fields.opened_ms,
            elapsed_ms: fields.elapsed_ms,
            ttl_ms: fields.ttl_ms,
            transaction: fields.transaction.map(<[u8]>::to_vec),
            request: fields.request.map(<[u8]>::to_vec),
            user: fields.user.map(<[u8]>::to_vec),
        })
    }

    #[test]
    fn each_field_with_each_type_reads_as_the_library_reads_it() {
        for key in 0..=255 {
            let mut bytes = Vec::new();
            prost::encoding::encode_varint(key, &mut bytes);
            for value in [&[0][..], &[0; 4], &[0; 8], &[1, 7]] {
                let field = [&bytes, value].concat();
                assert_eq!(fields_by_hand(&field), fields_by_prost(&field), "{field:?}");
            }
        }
    }

    #[test]
    fn a_put_takes_five_bytes_over_key_and_value() {
        let mut out = BytesMut::new();
        encode_command(
            &Command { key: vec![b'k'; 16], operation: Operation::Put { value: vec![b'v'; 256] } },
            &mut out,
        );
        assert_eq!(out.len(), 16 + 256 + 5);
    }

    proptest! {
        #[test]
        fn a_command_reads_back_as_it_was_written(command in any_command()) {
            prop_assert!(encoded(&command).len() <= command_bytes_max(&command));
            let plain = plain_put(&encoded(&command)).map(|(key, value)| (key.to_vec(), value.to_vec()));
            // Empty fields are not written, so a put with one is not of the usual form.
            let expected = match &command.operation {
                Operation::Put { value } if !value.is_empty() && !command.key.is_empty() => Some(value.clone()),
                _ => None,
            };
            prop_assert_eq!(plain, expected.map(|value| (command.key.clone(), value)));
            let by_prost = fields_by_prost(&encoded(&command)).map(|message| message.encode_to_vec());
            prop_assert_eq!(by_prost.as_deref(), Some(&encoded(&command)[..]));
            prop_assert_eq!(decoded(&encoded(&command)), Ok(command));
        }

        #[test]
        fn damaged_commands_read_as_the_library_reads_them(
            command in any_command(),
            changes in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..4),
            cut in any::<prop::sample::Index>(),
        ) {
            let mut bytes = encoded(&command);
            append_session(SessionTag { session: SessionId(7), serial: 3, awaited_from: 1, opened_ms: 5 }, &mut bytes);
            append_stamp(9, &mut bytes);
            let mut bytes = bytes.to_vec();
            for (at, byte) in changes {
                let at = at.index(bytes.len());
                bytes[at] = byte;
            }
            bytes.truncate(cut.index(bytes.len() + 1));
            prop_assert_eq!(fields_by_hand(&bytes), fields_by_prost(&bytes));
            let slow = decode_rest(CommandFields::default(), &bytes);
            prop_assert_eq!(decode_command(&bytes), slow, "the fast way gives the same");
        }
    }

    #[test]
    fn a_write_of_a_session_reads_back_and_one_from_before_sessions_has_none() {
        let command = Command { key: b"k".to_vec(), operation: Operation::Put { value: b"v".to_vec() } };
        let mut bytes = encoded(&command);
        let plain = WriteRef { update: UpdateRef::Command(command.view()), session: None, elapsed_ms: 0 };
        assert_eq!(decode_write(&bytes).as_ref(), Ok(&plain));
        for (session, serial, awaited_from, opened_ms) in [(0, 1, 1, 0), (u128::MAX, u64::MAX, 0, u64::MAX)] {
            let tag = SessionTag { session: SessionId(session), serial, awaited_from, opened_ms };
            let mut bytes = bytes.clone();
            append_session(tag, &mut bytes);
            assert!(bytes.len() <= encoded(&command).len() + SESSION_TAG_BYTES_MAX);
            assert_eq!(decode_write(&bytes), Ok(WriteRef { session: Some(tag), ..plain.clone() }));
            assert_eq!(plain_put(&bytes), None, "a write with a session is no plain put");
            assert_eq!(decoded(&bytes).as_ref(), Ok(&command));
        }
        append_session(
            SessionTag { session: SessionId(0x0102), serial: 300, awaited_from: 299, opened_ms: 5 },
            &mut bytes,
        );
        append_stamp(0, &mut bytes);
        append_stamp(6, &mut bytes);
        let appended = &bytes[encoded(&command).len()..];
        let mut expected = vec![0x42, 16, 2, 1];
        expected.extend([0; 14]);
        expected.extend([0x48, 0xac, 0x02, 0x50, 1, 0x58, 5, 0x60, 6]);
        assert_eq!(appended, expected, "docs/internals/formats.md shows these bytes");
    }

    #[test]
    fn the_last_stamp_counts_and_its_length_is_known_before() {
        let command = Command { key: b"k".to_vec(), operation: Operation::Delete };
        for elapsed_ms in [0, 1, 127, 128, 1_000_000, u64::MAX] {
            let mut bytes = encoded(&command);
            let before = bytes.len();
            append_stamp(elapsed_ms, &mut bytes);
            assert_eq!(bytes.len() - before, stamp_bytes(elapsed_ms));
            assert_eq!(decode_write(&bytes).map(|write| write.elapsed_ms), Ok(elapsed_ms));
            assert_eq!(decode_entry(Kind::Tick, &bytes[before..]), Ok(Entry::Tick { elapsed_ms }));
        }
        let mut bytes = encoded(&command);
        append_stamp(7, &mut bytes);
        append_stamp(9, &mut bytes);
        assert_eq!(decode_write(&bytes).map(|write| write.elapsed_ms), Ok(9));
    }

    #[test]
    fn a_field_of_a_newer_version_is_skipped() {
        let command = Command { key: b"k".to_vec(), operation: Operation::Put { value: b"v".to_vec() } };
        let mut bytes = encoded(&command).to_vec();
        bytes.extend_from_slice(&[0xfa, 0x06, 2, b'h', b'i']);
        assert_eq!(decoded(&bytes), Ok(command));
    }

    #[test]
    fn a_cas_without_a_single_condition_is_refused() {
        let message = CommandMessage { operation: OperationCode::Cas as i32, ..CommandMessage::default() };
        assert!(matches!(decode_write(&message.encode_to_vec()), Err(EntryError::Malformed(_))));
        let message = CommandMessage { expect_absent: true, expect_revision: Some(3), ..message };
        assert!(matches!(decode_write(&message.encode_to_vec()), Err(EntryError::Malformed(_))));
    }
}
