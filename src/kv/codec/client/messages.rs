//! The protobuf messages of requests and responses. Tags are part of the format: they are never changed or reused.
//! `docs/internals/wire.md` lists them, and `api` explains the fields.

use bytes::Bytes;

use super::administration::{AdministeredMessage, AdministrationMessage, UnchangedMessage};
use super::facts::FaultRequestMessage;
use super::status::StatusMessage;
use crate::api::{CutLinks, FilePart, Hint, Item, KeyChange, State};
use crate::codec::entry::config::SettingsMessage;
use crate::codec::messages::{message, one_of};
use crate::state_machine::{Current, TransactionOutcome};

message! { Empty {} }

message! { RequestMessage {
    ask: (oneof(AskMessage), tags(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 40, 41, 42, 43)) Option<AskMessage>,
} }

one_of! { AskMessage {
    Write: (bytes = "bytes") Bytes = 1,
    Read: message<ReadMessage> = 2,
    Status: message<Empty> = 3,
    Transfer: message<TransferMessage> = 4,
    Cut: message<CutMessage> = 5,
    Heal: message<HealMessage> = 6,
    /// The lowest entry that the snapshot must cover.
    Snapshot: uint64 = 7,
    SnapshotPart: message<PartMessage> = 8,
    Watch: message<WatchMessage> = 9,
    /// The command of a write, as in `Write`.
    Traced: (bytes = "bytes") Bytes = 10,
    Administer: message<AdministrationMessage> = 11,
    Metrics: message<Empty> = 12,
    ChangeSettings: message boxed<SettingsChangeMessage> = 13,
    Story: message<StoryRequestMessage> = 14,
    /// A message that `query` decodes.
    Query: (bytes = "bytes") Bytes = 15,
    InjectFaults: message boxed<FaultRequestMessage> = 16,
    /// An empty text removes the witness.
    SetWitness: string = 17,
    ReadFile: message<FilePartMessage> = 18,
    CheckWitness: message<Empty> = 19,
    ProbeWitness: message<ProbeMessage> = 20,
    ReadClientFaults: message<Empty> = 21,
    ListClients: message<Empty> = 40,
    ShareClients: (bytes = "bytes") Bytes = 41,
    Declare: (bytes = "bytes") Bytes = 42,
    Keep: (bytes = "bytes") Bytes = 43,
} }

message! { ProbeMessage {
    address: string = 1,
    marker: uint32 = 2,
} }

message! { FilePart = FilePartMessage {
    name: string = 1,
    offset: uint64 = 2,
    length: uint32 = 3,
} }

message! { StoryRequestMessage {
    process: uint64 = 1,
    number: uint64 = 2,
    detailed: bool = 3,
    wait_ms: uint64 = 4,
} }

message! { SettingsChangeMessage {
    settings: message optional<SettingsMessage> = 1,
    /// Both zero if the change applies to any settings in force.
    only_if_index: uint64 = 2,
    only_if_term: uint64 = 3,
} }

message! { WatchMessage {
    keys: (oneof(WatchKeys), tags(1, 2)) Option<WatchKeys>,
    after: uint64 = 3,
    previous: bool = 4,
    wait_ms: uint64 = 5,
} }

one_of! { WatchKeys {
    One: bytes = 1,
    Prefix: bytes = 2,
} }

message! { PartMessage {
    snapshot: message optional<SnapshotIdMessage> = 1,
    offset: uint64 = 2,
    length: uint32 = 3,
} }

message! { SnapshotIdMessage {
    index: uint64 = 1,
    term: uint64 = 2,
    size_bytes: uint64 = 3,
    digest: uint64 = 4,
} }

message! { CutLinks = LinksMessage {
    from: uint64 repeated = 1,
    to: uint64 repeated = 2,
} }

message! { CutMessage {
    links: message optional<LinksMessage> = 1,
    lasts_ms: uint64 optional = 2,
} }

message! { HealMessage {
    /// Empty for all peers.
    peers: uint64 repeated = 1,
} }

message! { ReadMessage {
    query: (oneof(QueryMessage), tags(1, 2)) Option<QueryMessage>,
    consistency: int32 = 3,
    at_least: uint64 = 4,
} }

one_of! { QueryMessage {
    Get: bytes = 1,
    Scan: message<ScanMessage> = 2,
} }

message! { ScanMessage {
    prefix: bytes = 1,
    after: bytes optional = 2,
    limit: uint32 = 3,
    keys_only: bool = 4,
} }

message! { TransferMessage {
    /// Zero if the leader chooses the target.
    to: uint64 = 1,
} }

message! { ResponseMessage {
    answer: (oneof(AnswerMessage), tags(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15)) Option<AnswerMessage>,
    /// The `Reason` of a refusal; zero for none.
    reason: uint32 = 40,
    /// The parts of the advice in a refusal, as JSON; empty for none.
    advice: string = 41,
} }

one_of! { AnswerMessage {
    Written: message<WrittenMessage> = 1,
    Value: message<ValueMessage> = 2,
    Items: message<ItemsMessage> = 3,
    Status: message boxed<StatusMessage> = 4,
    Transferring: uint64 = 5,
    Refused: message<RefusedMessage> = 6,
    Links: message<LinksMessage> = 7,
    Snapshot: message<SnapshotIdMessage> = 8,
    SnapshotPart: (bytes = "bytes") Bytes = 9,
    Changes: message<ChangesMessage> = 10,
    Traced: message<TracedMessage> = 11,
    Administered: message<AdministeredMessage> = 12,
    Metrics: string = 13,
    Found: message<FoundMessage> = 14,
    Story: string = 15,
} }

message! { FoundMessage {
    /// A message that `query` decodes.
    result: bytes = 1,
    at: uint64 = 2,
} }

message! { TracedMessage {
    written: message optional<WrittenMessage> = 1,
    receipt: message optional boxed<ReceiptMessage> = 2,
} }

message! { ReceiptMessage {
    durable_us: uint64 optional = 1,
    acknowledged: message repeated<StageMessage> = 2,
    committed_us: uint64 optional = 3,
    applied_us: uint64 = 4,
} }

message! { StageMessage {
    node: string = 1,
    after_us: uint64 optional = 2,
} }

message! { ChangesMessage {
    changes: message repeated<ChangeMessage> = 1,
    up_to: uint64 = 2,
} }

message! { KeyChange = ChangeMessage {
    revision: uint64 = 1,
    key: bytes = 2,
    current: message optional<StateMessage> = 3,
    previous: message optional<StateMessage> = 4,
} }

message! { State = StateMessage {
    value: bytes = 1,
    revision: uint64 = 2,
    created: uint64 = 3,
    version: uint64 = 4,
} }

message! { WrittenMessage {
    revision: uint64 = 1,
    term: uint64 = 2,
    outcome: message optional<OutcomeMessage> = 3,
} }

message! { OutcomeMessage {
    what: (oneof(OutcomeKind), tags(1, 2, 3, 4, 5, 6, 7, 8)) Option<OutcomeKind>,
} }

one_of! { OutcomeKind {
    Written: message<Empty> = 1,
    Deleted: bool = 2,
    Incremented: sint64 = 3,
    ConditionFailed: message<ConditionFailedMessage> = 4,
    Rejected: message<RejectedMessage> = 5,
    Transaction: message boxed<TransactionMessage> = 6,
    TransactionRejected: message<TransactionRejectedMessage> = 7,
    Leased: bool = 8,
} }

message! { TransactionOutcome = TransactionMessage {
    branch: bool = 1,
    results: message repeated<StepMessage> = 2,
} }

message! { StepMessage {
    what: (oneof(StepKind), tags(1, 2)) Option<StepKind>,
} }

one_of! { StepKind {
    /// The state of the key that the step has read. Failed conditions use the same message.
    Read: message<ConditionFailedMessage> = 1,
    Written: message<OutcomeMessage> = 2,
} }

message! { TransactionRejectedMessage {
    branch: bool = 1,
    step: uint32 = 2,
    because: message optional<RejectedMessage> = 3,
} }

message! { ConditionFailedMessage {
    current: message optional<CurrentMessage> = 1,
} }

message! { Current = CurrentMessage {
    value: bytes = 1,
    revision: uint64 = 2,
    version: uint64 = 3,
} }

message! { RejectedMessage {
    code: int32 = 1,
    size_bytes: uint64 = 2,
    limit_bytes: uint64 = 3,
} }

message! { ValueMessage {
    item: message optional<ItemMessage> = 1,
    at: uint64 = 2,
} }

message! { ItemsMessage {
    items: message repeated<ItemMessage> = 1,
    more: bool = 2,
    at: uint64 = 3,
} }

message! { Item = ItemMessage {
    key: bytes = 1,
    value: bytes = 2,
    revision: uint64 = 3,
    created: uint64 = 4,
    version: uint64 = 5,
} }

message! { RefusedMessage {
    why: (oneof(RefusedKind), tags(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13)) Option<RefusedKind>,
} }

one_of! { RefusedKind {
    NotLeader: message<NotLeaderMessage> = 1,
    Busy: message<Empty> = 2,
    Unavailable: string = 3,
    Unknown: message<Empty> = 4,
    KeyTooLarge: message<SizeMessage> = 5,
    ValueTooLarge: message<SizeMessage> = 6,
    Invalid: string = 7,
    Discarded: message<Empty> = 8,
    /// The log time.
    SessionExpired: uint64 = 9,
    DiskFull: message<Empty> = 10,
    /// The oldest revision that is kept.
    Compacted: uint64 = 11,
    Denied: string = 12,
    Unchanged: message<UnchangedMessage> = 13,
} }

message! { NotLeaderMessage {
    leader: message optional<HintMessage> = 1,
} }

message! { Hint = HintMessage {
    id: uint64 = 1,
    name: string = 2,
    address: string = 3,
} }

message! { SizeMessage {
    size_bytes: uint64 = 1,
    limit_bytes: uint64 = 2,
} }
