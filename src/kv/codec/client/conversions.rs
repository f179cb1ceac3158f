//! Converts requests and answers to protobuf messages and back.

use core::time::Duration;

use raftctl_raft::{Index, LogId, NodeId, SnapshotId, Term};

use super::administration::UnchangedMessage;
use super::messages::{
    AnswerMessage, AskMessage, ChangesMessage, ConditionFailedMessage, CutMessage, Empty, FoundMessage, HealMessage,
    ItemsMessage, NotLeaderMessage, OutcomeKind, OutcomeMessage, PartMessage, ProbeMessage, QueryMessage, ReadMessage,
    ReceiptMessage, RefusedKind, RefusedMessage, RejectedMessage, ScanMessage, SettingsChangeMessage, SizeMessage,
    SnapshotIdMessage, StageMessage, StepKind, StepMessage, StoryRequestMessage, TracedMessage,
    TransactionRejectedMessage, TransferMessage, ValueMessage, WatchKeys, WatchMessage, WrittenMessage,
};
use crate::api::{
    Answer, Consistency, Explanation, Keys, Query, Refused, RequestBody, SettingsChange, StoryPlace, StoryRequest,
    WriteTimings,
};
use crate::codec::EntryError;
use crate::codec::convert::{Convert, convert};
use crate::state_machine::{Branch, Outcome, Rejection, StepOutcome, TransactionRejection};

convert! { RequestBody = AskMessage {
    (RequestBody::Query(question)) = (AskMessage::Query(question)),
    [change] (RequestBody::ChangeSettings(change)) = (AskMessage::ChangeSettings(change)),
    (RequestBody::SetWitness(address)) = (AskMessage::SetWitness(address)),
    (RequestBody::Declare(change)) = (AskMessage::Declare(change)),
    (RequestBody::Keep(request)) = (AskMessage::Keep(request)),
    (RequestBody::CheckWitness) = (AskMessage::CheckWitness(Empty {})),
    (RequestBody::ProbeWitness { address, marker }) = (AskMessage::ProbeWitness(ProbeMessage { address, marker })),
    [wait] (RequestBody::Story(StoryRequest { after: StoryPlace { process, number }, detailed, wait }))
        = (AskMessage::Story(StoryRequestMessage { process, number, detailed, wait_ms: wait })),
    [request] (RequestBody::InjectFaults(request)) = (AskMessage::InjectFaults(request)),
    [part] (RequestBody::ReadFile(part)) = (AskMessage::ReadFile(part)),
    (RequestBody::ReadClientFaults) = (AskMessage::ReadClientFaults(Empty {})),
    (RequestBody::ListClients) = (AskMessage::ListClients(Empty {})),
    (RequestBody::ShareClients(list)) = (AskMessage::ShareClients(list)),
    (RequestBody::Write(command)) = (AskMessage::Write(command)),
    (RequestBody::Traced(command)) = (AskMessage::Traced(command)),
    [query consistency] (RequestBody::Read { query, consistency, at_least: Index(at_least) })
        = (AskMessage::Read(ReadMessage { query: Some(query), consistency, at_least })),
    [keys wait] (RequestBody::Watch { keys, after: Index(after), previous, wait })
        = (AskMessage::Watch(WatchMessage { keys: Some(keys), after, previous, wait_ms: wait })),
    (RequestBody::Status) = (AskMessage::Status(Empty {})),
    (RequestBody::Metrics) = (AskMessage::Metrics(Empty {})),
    [to] (RequestBody::Transfer { to }) = (AskMessage::Transfer(TransferMessage { to })),
    [links lasts] (RequestBody::Cut { links, lasts })
        = (AskMessage::Cut(CutMessage { links: Some(links), lasts_ms: lasts })),
    [peers] (RequestBody::Heal { peers }) = (AskMessage::Heal(HealMessage { peers })),
    (RequestBody::Snapshot { at_least: Index(at_least) }) = (AskMessage::Snapshot(at_least)),
    [snapshot] (RequestBody::SnapshotPart { snapshot, offset, length })
        = (AskMessage::SnapshotPart(PartMessage { snapshot: Some(snapshot), offset, length })),
    [what] (RequestBody::Administer(what)) = (AskMessage::Administer(what)),
} }

convert! { Query = QueryMessage {
    (Query::Get { key }) = (QueryMessage::Get(key)),
    (Query::Scan { prefix, after, limit, keys_only })
        = (QueryMessage::Scan(ScanMessage { prefix, after, limit, keys_only })),
} }

convert! { Keys = WatchKeys {
    (Keys::One(key)) = (WatchKeys::One(key)),
    (Keys::Prefix(prefix)) = (WatchKeys::Prefix(prefix)),
} }

convert! { Consistency = i32 {
    (Consistency::Linearizable) = (0),
    (Consistency::Stale) = (1),
    (Consistency::Lease) = (2),
} }

impl Convert<SettingsChangeMessage> for SettingsChange {
    fn to_message(self) -> SettingsChangeMessage {
        let LogId { index, term } = self.only_if.unwrap_or(LogId::ZERO);
        let settings = Some(self.settings.to_message());
        SettingsChangeMessage { settings, only_if_index: index.0, only_if_term: term.0 }
    }

    fn from_message(message: SettingsChangeMessage) -> Result<SettingsChange, EntryError> {
        let settings = Convert::from_message(message.settings.ok_or(EntryError::UnknownCommand)?)?;
        let at = LogId::new(message.only_if_index, message.only_if_term);
        Ok(SettingsChange { settings, only_if: (at != LogId::ZERO).then_some(at) })
    }
}

convert! { Answer = AnswerMessage {
    (Answer::Found { result, at: Index(at) }) = (AnswerMessage::Found(FoundMessage { result, at })),
    (Answer::Story(text)) = (AnswerMessage::Story(text)),
    [outcome] (Answer::Written { revision: Index(revision), term: Term(term), outcome })
        = (AnswerMessage::Written(WrittenMessage { revision, term, outcome: Some(outcome) })),
    [outcome receipt] (Answer::Traced { revision: Index(revision), term: Term(term), outcome, receipt })
        = (AnswerMessage::Traced(TracedMessage {
            written: Some(WrittenMessage { revision, term, outcome: Some(outcome) }),
            receipt: Some(receipt),
        })),
    [item] (Answer::Value { item, at: Index(at) }) = (AnswerMessage::Value(ValueMessage { item, at })),
    [items] (Answer::Items { items, more, at: Index(at) }) = (AnswerMessage::Items(ItemsMessage { items, more, at })),
    [changes] (Answer::Changes { changes, up_to: Index(up_to) })
        = (AnswerMessage::Changes(ChangesMessage { changes, up_to })),
    [status] (Answer::Status(status)) = (AnswerMessage::Status(status)),
    (Answer::Metrics(text)) = (AnswerMessage::Metrics(text)),
    (Answer::Transferring { to: NodeId(to) }) = (AnswerMessage::Transferring(to)),
    [links] (Answer::Links(links)) = (AnswerMessage::Links(links)),
    [snapshot] (Answer::Snapshot(snapshot)) = (AnswerMessage::Snapshot(snapshot)),
    (Answer::SnapshotPart(bytes)) = (AnswerMessage::SnapshotPart(bytes)),
    [answer] (Answer::Administered(answer)) = (AnswerMessage::Administered(answer)),
    [refused] (Answer::Refused(refused)) = (AnswerMessage::Refused(RefusedMessage { why: Some(refused) })),
} }

convert! { SnapshotId = SnapshotIdMessage {
    (SnapshotId { last: LogId { index: Index(index), term: Term(term) }, size_bytes, digest })
        = (SnapshotIdMessage { index, term, size_bytes, digest }),
} }

/// Messages hold these times in microseconds.
impl Convert<ReceiptMessage> for WriteTimings {
    fn to_message(self) -> ReceiptMessage {
        let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        let stage = |(node, time): (String, Option<Duration>)| StageMessage { node, after_us: time.map(micros) };
        ReceiptMessage {
            durable_us: self.durable.map(micros),
            acknowledged: self.acknowledged.into_iter().map(stage).collect(),
            committed_us: self.committed.map(micros),
            applied_us: micros(self.applied),
        }
    }

    fn from_message(message: ReceiptMessage) -> Result<WriteTimings, EntryError> {
        let stage = |stage: StageMessage| (stage.node, stage.after_us.map(Duration::from_micros));
        Ok(WriteTimings {
            durable: message.durable_us.map(Duration::from_micros),
            acknowledged: message.acknowledged.into_iter().map(stage).collect(),
            committed: message.committed_us.map(Duration::from_micros),
            applied: Duration::from_micros(message.applied_us),
        })
    }
}

convert! { Outcome = OutcomeMessage { [what] (what) = (OutcomeMessage { what: Some(what) }), } }

convert! { Outcome = OutcomeKind {
    (Outcome::Written) = (OutcomeKind::Written(Empty {})),
    (Outcome::Deleted { found }) = (OutcomeKind::Deleted(found)),
    (Outcome::Leased { found }) = (OutcomeKind::Leased(found)),
    (Outcome::Incremented { value }) = (OutcomeKind::Incremented(value)),
    [current] (Outcome::ConditionFailed { current })
        = (OutcomeKind::ConditionFailed(ConditionFailedMessage { current })),
    [because] (Outcome::Rejected { because }) = (OutcomeKind::Rejected(because)),
    [transaction] (Outcome::Transaction(transaction)) = (OutcomeKind::Transaction(transaction)),
    [branch because] (Outcome::TransactionRejected(TransactionRejection { branch, step, because }))
        = (OutcomeKind::TransactionRejected(TransactionRejectedMessage { branch, step, because: Some(because) })),
} }

convert! { Branch = bool { (Branch::Then) = (false), (Branch::Otherwise) = (true), } }

convert! { StepOutcome = StepMessage {
    [current] (StepOutcome::Read(current))
        = (StepMessage { what: Some(StepKind::Read(ConditionFailedMessage { current })) }),
    [outcome] (StepOutcome::Written(outcome))
        = (StepMessage { what: Some(StepKind::Written(outcome)) }) if (!is_transaction(&outcome)),
} }

/// Whether an outcome is that of a transaction, which a step cannot have.
fn is_transaction(outcome: &OutcomeMessage) -> bool {
    matches!(outcome.what, Some(OutcomeKind::Transaction(_) | OutcomeKind::TransactionRejected(_)))
}

convert! { Rejection = RejectedMessage {
    (Rejection::NotANumber) = (RejectedMessage { code: 1, size_bytes: 0, limit_bytes: 0 }),
    (Rejection::Overflow) = (RejectedMessage { code: 2, size_bytes: 0, limit_bytes: 0 }),
    (Rejection::ValueTooLarge { size_bytes, limit_bytes }) = (RejectedMessage { code: 3, size_bytes, limit_bytes }),
    (Rejection::ResultTooLarge { limit_bytes }) = (RejectedMessage { code: 4, size_bytes: 0, limit_bytes }),
} }

/// The outer message has fields for the reason and the advice. 0.6.0 finds the advice only at the end of the text.
impl Convert<String> for Explanation {
    fn to_message(self) -> String {
        self.to_string()
    }

    fn from_message(text: String) -> Result<Explanation, EntryError> {
        Ok(text.into())
    }
}

convert! { Refused = RefusedKind {
    [leader] (Refused::NotLeader { leader }) = (RefusedKind::NotLeader(NotLeaderMessage { leader })),
    (Refused::Busy) = (RefusedKind::Busy(Empty {})),
    [because] (Refused::Unavailable { because }) = (RefusedKind::Unavailable(because)),
    (Refused::Unknown) = (RefusedKind::Unknown(Empty {})),
    (Refused::KeyTooLarge { size_bytes, limit_bytes })
        = (RefusedKind::KeyTooLarge(SizeMessage { size_bytes, limit_bytes })),
    (Refused::ValueTooLarge { size_bytes, limit_bytes })
        = (RefusedKind::ValueTooLarge(SizeMessage { size_bytes, limit_bytes })),
    [because] (Refused::Invalid { because }) = (RefusedKind::Invalid(because)),
    (Refused::Discarded) = (RefusedKind::Discarded(Empty {})),
    (Refused::DiskFull) = (RefusedKind::DiskFull(Empty {})),
    (Refused::SessionExpired { log_time_ms }) = (RefusedKind::SessionExpired(log_time_ms)),
    (Refused::Compacted { oldest: Index(oldest) }) = (RefusedKind::Compacted(oldest)),
    [because] (Refused::Denied { because }) = (RefusedKind::Denied(because)),
    [problem because] (Refused::Unchanged { problem, because })
        = (RefusedKind::Unchanged(UnchangedMessage { problem, because })),
} }
