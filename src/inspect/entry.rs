//! One log entry as people and scripts see it.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt::Display;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::fmt::temporal::DateTimePrinter;
use raftctl_kv::codec::entry::{decode_command, decode_write, user_of};
use raftctl_kv::codec::{Entry, Kind, RecordHeader, decode_entry};
use raftctl_kv::state_machine::{
    Command, Condition, Expect, Need, Operation, SessionTag, Step, Test, Transaction, UpdateRef,
};
use raftctl_raft::Config;
use serde::Serialize;

use super::etcd_member::{is_of_etcd, note_in};
use super::requests;
use super::text::{as_printable, printable};

/// `raftctl.entry/v1`. What does not apply or is not known is null.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct EntryView {
    /// The node whose log it is; null when a path was given.
    pub node: Option<String>,
    pub index: u64,
    pub term: u64,
    /// The leader's wall clock when it appended, RFC 3339 UTC.
    pub time: Option<String>,
    /// `noop command config tick unknown`; in a log of etcd also `note`, for entries that change no key.
    pub kind: &'static str,
    /// The entry in one line.
    pub says: String,
    /// For a write: `put delete append incr cas lease txn grant renew revoke compact call program auth`.
    pub op: Option<&'static str>,
    pub command: Option<CommandView>,
    pub transaction: Option<TransactionView>,
    /// For a write: its session, and its number there. A client that repeats the write sends the same two.
    pub session: Option<String>,
    pub serial: Option<u64>,
    pub config: Option<ConfigView>,
    /// Length of the payload.
    pub payload_bytes: u32,
    pub file: String,
    /// Offset of the record in the file, in bytes.
    pub offset: u64,
}

/// A write. If its key or one of its values is not UTF-8, all of them are in base64.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CommandView {
    /// `put delete append incr cas lease`; in a transaction also `get`.
    pub op: &'static str,
    pub key: String,
    pub value: Option<String>,
    pub by: Option<i64>,
    pub expect_value: Option<String>,
    pub expect_revision: Option<u64>,
    pub expect_absent: Option<bool>,
    pub ttl_ms: Option<u64>,
    pub base64: bool,
}

/// Several writes that take effect together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TransactionView {
    #[serde(rename = "if")]
    pub conditions: Vec<ConditionView>,
    pub then: Vec<CommandView>,
    #[serde(rename = "else")]
    pub otherwise: Vec<CommandView>,
}

/// One condition, with one of the four tests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ConditionView {
    pub key: String,
    pub value: Option<String>,
    pub revision: Option<u64>,
    pub version: Option<u64>,
    pub exists: Option<bool>,
    pub base64: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ConfigView {
    pub joint: bool,
    pub members: Vec<MemberView>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MemberView {
    pub name: String,
    /// A string, like all ids in JSON.
    pub id: String,
    /// `voter` or `learner`.
    pub role: &'static str,
    pub address: String,
}

/// Where a record was found.
#[derive(Clone, Copy, Debug)]
pub struct Place<'a> {
    pub node: Option<&'a str>,
    pub file: &'a str,
    pub offset: u64,
}

impl EntryView {
    /// `shorten`: cut long keys and values in `says`; the other fields are never cut.
    pub fn new(header: &RecordHeader, payload: &[u8], place: Place<'_>, shorten: bool) -> EntryView {
        let entry = decode_entry(header.kind, payload);
        let says = text_of(header, payload, &entry, Style::json(shorten));
        let tag = session_in(header, payload);
        let (mut op, mut command, mut transaction, mut config) = (None, None, None, None);
        match entry {
            Ok(Entry::Command(one)) => command = Some(CommandView::new(&one)),
            Ok(Entry::Transaction(one)) => (op, transaction) = (Some("txn"), Some(TransactionView::new(&one))),
            Ok(Entry::Config { config: one, .. }) => config = Some(ConfigView::new(&one)),
            Ok(Entry::Request(one)) => {
                (op, command) =
                    (Some(requests::op(&one)), requests::as_command(&one).map(|one| CommandView::new(&one)));
            }
            Ok(Entry::Noop | Entry::Tick { .. }) | Err(_) => {}
        }
        EntryView {
            node: place.node.map(str::to_owned),
            index: header.id.index.0,
            term: header.id.term.0,
            time: time_text(header.wall_ms),
            kind: kind_word(header, payload),
            says,
            op: op.or(command.as_ref().map(|command| command.op)),
            command,
            transaction,
            session: tag.map(|tag| tag.session.to_string()),
            serial: tag.map(|tag| tag.serial),
            config,
            payload_bytes: header.length_bytes,
            file: place.file.to_owned(),
            offset: place.offset,
        }
    }
}

pub(super) fn kind_word(header: &RecordHeader, payload: &[u8]) -> &'static str {
    if note_in(header, payload).is_some() { "note" } else { header.kind.word() }
}

/// Milliseconds since 1970 as RFC 3339 UTC with milliseconds; none if they are too many for a date.
pub fn time_text(wall_ms: u64) -> Option<String> {
    let time = jiff::Timestamp::from_millisecond(i64::try_from(wall_ms).ok()?).ok()?;
    Some(DateTimePrinter::new().precision(Some(3)).timestamp_to_string(&time))
}

/// How an entry is put into words.
#[derive(Clone, Copy, Debug)]
pub(super) struct Style {
    /// Whether long keys and values are cut.
    pub shorten: bool,
    pub form: Form,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// The field `says`. Scripts read it, so its wording stays.
    Json,
    /// A line for people.
    Line,
    /// The same beside a column with the kind of the entry, which it does not repeat.
    BesideKind,
}

impl Style {
    pub(super) fn json(shorten: bool) -> Style {
        Style { shorten, form: Form::Json }
    }
}

/// A record in one line.
pub(super) fn text(header: &RecordHeader, payload: &[u8], style: Style) -> String {
    text_of(header, payload, &decode_entry(header.kind, payload), style)
}

fn text_of(header: &RecordHeader, payload: &[u8], entry: &Result<Entry, impl Display>, style: Style) -> String {
    let mut text = match (entry, note_in(header, payload)) {
        (_, Some(note)) => note.to_owned(),
        (Ok(entry), _) => describe_entry(entry, style),
        (Err(_), _) if is_of_etcd(header) => format!("not understood: {}", String::from_utf8_lossy(payload)),
        (Err(error), _) => format!("not understood: {error}"),
    };
    if let Ok(Entry::Request(request)) = entry
        && requests::names_revision(request)
        && session_in(header, payload).is_some_and(|tag| tag.session.is_for_etcd_clients())
    {
        text.push_str(", in etcd's revisions");
    }
    if let Some(user) = user_of(payload).filter(|_| header.kind == Kind::Command) {
        text.push_str(&format!(", as user {user}"));
    }
    text
}

/// The log of etcd names no sessions.
fn session_in(header: &RecordHeader, payload: &[u8]) -> Option<SessionTag> {
    session_of(header.kind, payload).filter(|_| !is_of_etcd(header))
}

/// `put colour = green`, `config voters (n1 n2 n3)`, `no-op`.
pub fn describe(entry: &Entry, shorten: bool) -> String {
    describe_entry(entry, Style::json(shorten))
}

fn describe_entry(entry: &Entry, style: Style) -> String {
    let with_kind = |kind: &str, text: String| match style.form {
        Form::BesideKind => text,
        Form::Json | Form::Line => format!("{kind} {text}"),
    };
    match entry {
        Entry::Noop if style.form == Form::BesideKind => "–".to_owned(),
        Entry::Noop => "no-op".to_owned(),
        Entry::Config { config, .. } => {
            with_kind("config", config.sets().map_nodes(|id| config.name_of(id)).to_string())
        }
        Entry::Command(command) => describe_command(command, style),
        Entry::Transaction(transaction) => describe_transaction(transaction, style),
        Entry::Request(request) => match requests::as_command(request) {
            Some(command) => describe_command(&command, style),
            None => requests::describe(request, style),
        },
        Entry::Tick { elapsed_ms } => with_kind("tick", format!("{elapsed_ms} ms")),
    }
}

fn describe_transaction(transaction: &Transaction, style: Style) -> String {
    let conditions: Vec<String> = transaction.conditions.iter().map(|one| describe_condition(one, style)).collect();
    let steps = |steps: &[Step]| steps.iter().map(|step| describe_step(step, style)).collect::<Vec<_>>();
    transaction_text(&conditions, &steps(&transaction.then), &steps(&transaction.otherwise), style)
}

/// `txn if colour is green, lock absent then put colour = red; delete lock else get colour`. For people, a transaction
/// without conditions has no `then`, and its only step stands alone.
pub(super) fn transaction_text(conditions: &[String], then: &[String], otherwise: &[String], style: Style) -> String {
    let is_plain = style.form != Form::Json && conditions.is_empty() && otherwise.is_empty();
    match then {
        [step] if is_plain => step.clone(),
        [_, ..] if is_plain => format!("txn {}", then.join("; ")),
        _ => {
            let parts = [("if", conditions.join(", ")), ("then", then.join("; ")), ("else", otherwise.join("; "))];
            let parts = parts.iter().filter(|(_, part)| !part.is_empty());
            parts.fold("txn".to_owned(), |text, (word, part)| format!("{text} {word} {part}"))
        }
    }
}

fn describe_condition(condition: &Condition, style: Style) -> String {
    let key = show(&condition.key, style);
    match &condition.test {
        Test::Value(value) => format!("{key} is {}", show(value, style)),
        Test::Revision(revision) => format!("{key} at revision {revision}"),
        Test::Version(version) => format!("{key} at version {version}"),
        Test::Exists(true) => format!("{key} exists"),
        Test::Exists(false) => format!("{key} absent"),
    }
}

fn describe_step(step: &Step, style: Style) -> String {
    match step {
        Step::Get { key } => format!("get {}", show(key, style)),
        Step::Write(command) => describe_command(command, style),
    }
}

pub(super) fn show(bytes: &[u8], style: Style) -> Cow<'_, str> {
    if bytes.is_empty() { "\"\"".into() } else { as_printable(bytes, style.shorten) }
}

fn describe_command(command: &Command, style: Style) -> String {
    let show = |bytes| show(bytes, style);
    let key = show(&command.key);
    match &command.operation {
        // Most entries are puts, and `format!` would grow its text in several steps.
        Operation::Put { value } => ["put ", &key, " = ", &show(value)].concat(),
        Operation::Delete => format!("delete {key}"),
        Operation::Append { value } => format!("append {key} += {}", show(value)),
        Operation::Incr { by } => format!("incr {key} by {by}"),
        Operation::Cas { expect, value } => {
            let condition = match expect {
                Expect::Absent => "absent".to_owned(),
                Expect::Value(old) => format!("it is {}", show(old)),
                Expect::Revision(revision) => format!("at revision {revision}"),
            };
            format!("cas {key} = {} if {condition}", show(value))
        }
        Operation::Lease { ttl_ms: 0 } => format!("lease {key} without a TTL"),
        Operation::Lease { ttl_ms } => format!("lease {key} for {ttl_ms} ms"),
    }
}

fn field_text(bytes: &[u8], base64: bool) -> String {
    match std::str::from_utf8(bytes) {
        Ok(text) if !base64 => text.to_owned(),
        _ => STANDARD.encode(bytes),
    }
}

impl CommandView {
    fn new(command: &Command) -> CommandView {
        let (op, value, by, expect) = match &command.operation {
            Operation::Put { value } => ("put", Some(value), None, None),
            Operation::Delete => ("delete", None, None, None),
            Operation::Append { value } => ("append", Some(value), None, None),
            Operation::Incr { by } => ("incr", None, Some(*by), None),
            Operation::Cas { expect, value } => ("cas", Some(value), None, Some(expect)),
            Operation::Lease { .. } => ("lease", None, None, None),
        };
        let old = match expect {
            Some(Expect::Value(old)) => Some(old),
            _ => None,
        };
        let parts = [Some(&command.key), value, old];
        let base64 = parts.iter().flatten().any(|part| std::str::from_utf8(part).is_err());
        let text = |bytes: &Vec<u8>| field_text(bytes, base64);
        CommandView {
            op,
            key: text(&command.key),
            value: value.map(text),
            by,
            expect_value: old.map(text),
            expect_revision: match expect {
                Some(Expect::Revision(revision)) => Some(*revision),
                _ => None,
            },
            expect_absent: expect.map(|expect| *expect == Expect::Absent),
            ttl_ms: match &command.operation {
                Operation::Lease { ttl_ms } => Some(*ttl_ms),
                _ => None,
            },
            base64,
        }
    }

    fn of_step(step: &Step) -> CommandView {
        match step {
            Step::Write(command) => CommandView::new(command),
            Step::Get { key } => {
                let delete = Command { key: key.clone(), operation: Operation::Delete };
                CommandView { op: "get", ..CommandView::new(&delete) }
            }
        }
    }
}

impl TransactionView {
    fn new(transaction: &Transaction) -> TransactionView {
        TransactionView {
            conditions: transaction.conditions.iter().map(ConditionView::new).collect(),
            then: transaction.then.iter().map(CommandView::of_step).collect(),
            otherwise: transaction.otherwise.iter().map(CommandView::of_step).collect(),
        }
    }
}

impl ConditionView {
    fn new(condition: &Condition) -> ConditionView {
        let value = match &condition.test {
            Test::Value(value) => Some(value),
            Test::Revision(_) | Test::Version(_) | Test::Exists(_) => None,
        };
        let base64 = [Some(&condition.key), value].iter().flatten().any(|part| std::str::from_utf8(part).is_err());
        let text = |bytes: &Vec<u8>| field_text(bytes, base64);
        let (revision, version, exists) = match condition.test {
            Test::Value(_) => (None, None, None),
            Test::Revision(revision) => (Some(revision), None, None),
            Test::Version(version) => (None, Some(version), None),
            Test::Exists(exists) => (None, None, Some(exists)),
        };
        ConditionView { key: text(&condition.key), value: value.map(text), revision, version, exists, base64 }
    }
}

impl ConfigView {
    pub fn new(config: &Config) -> ConfigView {
        let member = |member: &raftctl_raft::Member| MemberView {
            name: member.name.clone(),
            id: member.id.0.to_string(),
            role: if config.is_voter(member.id) { "voter" } else { "learner" },
            address: member.address.clone(),
        };
        ConfigView { joint: config.is_joint(), members: config.members.iter().map(member).collect() }
    }
}

/// Whether an entry names a key for which `is_wanted` returns true. Always false for entries that are no writes, for
/// store requests, and for payloads that cannot be decoded.
pub fn concerns(kind: Kind, payload: &[u8], is_wanted: impl Fn(&[u8]) -> bool) -> bool {
    if kind != Kind::Command {
        return false;
    }
    match decode_write(payload).map(|write| write.update) {
        Ok(UpdateRef::Command(command)) => is_wanted(command.key),
        Ok(UpdateRef::Transaction(transaction)) => transaction.keys().any(is_wanted),
        Err(_) => false,
    }
}

/// The keys that an entry may change, each once, without those in ranges. None for entries that are no writes, and for
/// payloads that cannot be decoded.
pub fn keys_of(kind: Kind, payload: &[u8]) -> Vec<Vec<u8>> {
    match decode_entry(kind, payload) {
        Ok(Entry::Command(command)) => vec![command.key],
        Ok(Entry::Transaction(transaction)) => {
            let keys: BTreeSet<&[u8]> = transaction.keys().filter(|key| transaction.may_change(key)).collect();
            keys.into_iter().map(<[u8]>::to_vec).collect()
        }
        Ok(Entry::Request(request)) => {
            let changes = request.parts().into_iter().filter(|part| part.is_change()).map(|part| part.keys());
            let keys: BTreeSet<Vec<u8>> = changes.filter(|keys| keys.is_one()).map(|keys| keys.key).collect();
            keys.into_iter().collect()
        }
        Ok(Entry::Noop | Entry::Config { .. } | Entry::Tick { .. }) | Err(_) => Vec::new(),
    }
}

/// The session of a write; none for other entries, and for payloads that cannot be decoded.
pub fn session_of(kind: Kind, payload: &[u8]) -> Option<SessionTag> {
    match kind {
        Kind::Command => decode_command(payload).ok()?.session(),
        _ => None,
    }
}

/// Whether an entry gives a key a lease, whose end deletes the key without naming it.
pub fn attaches_lease(kind: Kind, payload: &[u8]) -> bool {
    let is_put = |needs: Vec<Need>| {
        needs.iter().any(|need| matches!(need, Need::Keys(..)))
            && needs.iter().any(|need| matches!(need, Need::Lease(..)))
    };
    kind == Kind::Command && decode_command(payload).is_ok_and(|write| is_put(write.needs()))
}

/// The name of the identity that made a write. None for other entries, and for writes before entry version 14.
pub fn author_of(kind: Kind, payload: &[u8]) -> Option<String> {
    let name = raftctl_kv::codec::entry::author_of(payload).filter(|_| kind == Kind::Command)?;
    Some(printable(name.as_bytes(), false))
}

#[cfg(test)]
mod tests {
    use raftctl_kv::codec::entry::{append_session, encode_store_request, encode_update};
    use raftctl_kv::state_machine::{
        Compare, CompareTo, KeyRange, Put, Relation, SessionId, StoreRequest, Txn, TxnStep, Update,
    };
    use raftctl_raft::LogId;

    use super::*;

    fn command(key: &[u8], operation: Operation) -> Command {
        Command { key: key.to_vec(), operation }
    }

    #[test]
    fn entries_are_described_as_users_type_them() {
        for (operation, says) in [
            (Operation::Put { value: b"green".to_vec() }, "put colour = green"),
            (Operation::Put { value: Vec::new() }, "put colour = \"\""),
            (Operation::Delete, "delete colour"),
            (Operation::Append { value: b"\n".to_vec() }, "append colour += \\n"),
            (Operation::Incr { by: -5 }, "incr colour by -5"),
            (Operation::Cas { expect: Expect::Absent, value: b"x".to_vec() }, "cas colour = x if absent"),
            (Operation::Cas { expect: Expect::Revision(7), value: b"x".to_vec() }, "cas colour = x if at revision 7"),
            (Operation::Lease { ttl_ms: 30_000 }, "lease colour for 30000 ms"),
            (Operation::Lease { ttl_ms: 0 }, "lease colour without a TTL"),
        ] {
            assert_eq!(describe(&Entry::Command(command(b"colour", operation)), false), says);
        }
        assert_eq!(describe(&Entry::Noop, false), "no-op");
    }

    #[test]
    fn a_transaction_reads_as_one_sentence_and_names_what_it_may_write() {
        let condition = |key: &[u8], test| Condition { key: key.to_vec(), test };
        let conditions = vec![
            condition(b"a", Test::Value(b"1".to_vec())),
            condition(b"b", Test::Exists(false)),
            condition(b"", Test::Version(3)),
        ];
        let put = Step::Write(command(b"a", Operation::Put { value: b"2".to_vec() }));
        let then = vec![put, Step::Write(command(b"c", Operation::Delete))];
        let otherwise = vec![Step::Get { key: b"a".to_vec() }];
        let transaction = Transaction { conditions, then, otherwise };
        let says = "txn if a is 1, b absent, \"\" at version 3 then put a = 2; delete c else get a";
        assert_eq!(describe(&Entry::Transaction(transaction.clone()), false), says);
        let mut payload = bytes::BytesMut::new();
        encode_update(&Update::Transaction(transaction), &mut payload);
        assert_eq!(keys_of(Kind::Command, &payload), [b"a".to_vec(), b"c".to_vec()]);
        assert!(concerns(Kind::Command, &payload, |key| key == b"b") && !concerns(Kind::Command, &payload, |_| false));
    }

    #[test]
    fn writes_of_programs_written_for_etcd_read_like_others_and_name_revisions_of_etcd() {
        let view = |request: &StoreRequest, session: SessionId| {
            let mut payload = bytes::BytesMut::new();
            encode_store_request(request, &mut payload);
            append_session(SessionTag { session, serial: 1, awaited_from: 1, opened_ms: 0 }, &mut payload);
            let (kind, id) = (Kind::Command, LogId::new(7, 1));
            let header = RecordHeader { check: 0, link: 0, length_bytes: 0, kind, version: 1, id, wall_ms: 0 };
            EntryView::new(&header, &payload, Place { node: None, file: "", offset: 0 }, false)
        };
        let (program, client) = (SessionId::for_etcd_clients(1), SessionId(1));
        let put = |compares| StoreRequest::Txn(Txn::new(compares, vec![TxnStep::Put(Put::new("k", "v"))], Vec::new()));
        let plain = view(&put(Vec::new()), program);
        assert_eq!((plain.says.as_str(), plain.command.map(|command| command.op)), ("put k = v", Some("put")));
        let at = |revision| vec![Compare::new(KeyRange::one("k"), Relation::Equal, CompareTo::Modified(revision))];
        assert_eq!(view(&put(at(0)), program).says, "txn if revision of k = 0 then put k = v");
        assert_eq!(view(&put(at(5)), program).says, "txn if revision of k = 5 then put k = v, in etcd's revisions");
        let compact = StoreRequest::Compact { revision: 5 };
        assert_eq!(view(&compact, program).says, "compact up to revision 5, in etcd's revisions");
        assert_eq!(view(&compact, client).says, "compact up to revision 5");
    }

    #[test]
    fn keys_and_values_that_are_no_text_are_in_base64() {
        let view = CommandView::new(&command(b"k", Operation::Put { value: vec![0xff, 0] }));
        assert_eq!((view.key.as_str(), view.value.as_deref(), view.base64), ("aw==", Some("/wA="), true));
        let view = CommandView::new(&command(b"k", Operation::Cas { expect: Expect::Absent, value: b"v".to_vec() }));
        assert_eq!((view.value.as_deref(), view.expect_absent, view.base64), (Some("v"), Some(true), false));
    }

    #[test]
    fn times_are_rfc_3339() {
        assert_eq!(time_text(1_764_016_800_123).as_deref(), Some("2025-11-24T20:40:00.123Z"));
        assert_eq!(time_text(u64::MAX), None);
    }
}
