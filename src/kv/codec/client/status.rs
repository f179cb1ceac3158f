//! The table of a node's status on the wire. `api::NodeStatus` explains the fields.

use raftctl_raft::{Index, LogId, Settings};

use super::facts::{
    ArchiveFactsMessage, CheckFactsMessage, FaultsMessage, OldestStateMessage, ProblemMessage, ProgramFactsMessage,
    StandingMessage, VoterSetMessage, WitnessFactsMessage,
};
use super::messages::LinksMessage;
use crate::api::previous_release;
use crate::api::{CutLinks, MemberKind, MemberStatus, NodeState, NodeStatus};
use crate::codec::EntryError;
use crate::codec::convert::{Convert, convert};
use crate::codec::entry::config::SettingsMessage;
use crate::codec::messages::message;

/// As `message!`, for a status. Its fields are in two messages, and the second is a field of the first.
macro_rules! status {
    (
        { $($(#[$doc:meta])* $field:ident: $kind:ident $($label:ident)* $(<$of:ident>)? = $tag:tt,)* }
        { $($inner:ident: $inner_kind:ident $($inner_label:ident)* $(<$inner_of:ident>)? = $inner_tag:tt,)* }
    ) => {
        message! { StatusMessage {
            $($(#[$doc])* $field: $kind $($label)* $(<$of>)? = $tag,)*
            facts: message optional boxed<FactsMessage> = 42,
        } }

        message! { FactsMessage {
            $($inner: $inner_kind $($inner_label)* $(<$inner_of>)? = $inner_tag,)*
            settings: message optional<SettingsMessage> = 6,
            /// The configuration entry that has these settings.
            settings_index: uint64 = 7,
            settings_term: uint64 = 8,
            has_secret: bool optional = 17,
            reports_expiries: bool = 23,
        } }

        impl Convert<StatusMessage> for NodeStatus {
            fn to_message(self) -> StatusMessage {
                let (settings, at) = self.settings.unzip();
                let at = at.unwrap_or(LogId::ZERO);
                let facts = FactsMessage {
                    $($inner: self.$inner.to_message(),)*
                    settings: settings.map(Convert::to_message),
                    settings_index: at.index.0,
                    settings_term: at.term.0,
                    has_secret: Some(self.has_secret),
                    reports_expiries: previous_release::REPORTS_EXPIRIES,
                };
                StatusMessage { $($field: self.$field.to_message(),)* facts: Some(Box::new(facts)) }
            }

            fn from_message(message: StatusMessage) -> Result<NodeStatus, EntryError> {
                let facts = message.facts.unwrap_or_default();
                let at = LogId::new(facts.settings_index, facts.settings_term);
                Ok(NodeStatus {
                    $($field: Convert::from_message(message.$field)?,)*
                    $($inner: Convert::from_message(facts.$inner)?,)*
                    settings: facts.settings.map(Settings::from_message).transpose()?.map(|settings| (settings, at)),
                    has_secret: facts.has_secret == Some(true),
                })
            }
        }
    };
}

status! { {
    cluster: string = 1,
    cluster_id: string = 2,
    name: string = 3,
    id: uint64 = 4,
    state: string = 5,
    term: uint64 = 6,
    /// Zero if the node knows none.
    leader: uint64 = 7,
    durable: uint64 = 8,
    commit: uint64 = 9,
    applied: uint64 = 10,
    first: uint64 = 11,
    last: uint64 = 12,
    elections: uint64 = 13,
    config_index: uint64 = 14,
    members: message repeated<MemberStatusMessage> = 15,
    quorum_contact: bool = 16,
    pid: uint32 = 17,
    version: string = 18,
    started: string = 19,
    data_dir: string = 20,
    log_file: string = 21,
    sync_p99_ms: double optional = 22,
    disk_free_bytes: uint64 optional = 23,
    cert_expires: string optional = 24,
    digest: message optional<DigestMessage> = 25,
    election_timeout_ms: uint64 = 26,
    unsafe_sync: bool = 27,
    refused_messages: uint64 = 28,
    log_time_ms: uint64 = 29,
    cut: message optional<LinksMessage> = 30,
    snapshot: uint64 = 31,
    snapshot_time: string optional = 32,
    disk_low: bool = 33,
    lease_ms: uint64 optional = 34,
    http: string optional = 35,
    speaks: uint32 = 36,
    entry_version: uint32 = 37,
    joint: bool = 38,
    authority_expires: string optional = 39,
    cert_serial: string optional = 40,
    cert_issuer: string optional = 41,
} {
    problems: message repeated<ProblemMessage> = 1,
    voter_sets: message repeated<VoterSetMessage> = 2,
    standings: message repeated<StandingMessage> = 3,
    apart_from: uint64 repeated = 4,
    disk_needed_bytes: uint64 optional = 5,
    etcd: string optional = 9,
    faults: message optional<FaultsMessage> = 10,
    etcd_auth: bool = 11,
    program: message optional<ProgramFactsMessage> = 12,
    witness: message optional<WitnessFactsMessage> = 13,
    oldest_state: message optional<OldestStateMessage> = 14,
    backup: message optional<ArchiveFactsMessage> = 50,
    clock_ms: uint64 optional = 15,
    build: string optional = 16,
    secret_fingerprint: string optional = 18,
    clients: uint32 = 19,
    checks: message optional<CheckFactsMessage> = 20,
    has_external_ca: bool = 40,
} }

impl Convert<String> for NodeState {
    fn to_message(self) -> String {
        self.word().to_owned()
    }

    fn from_message(word: String) -> Result<NodeState, EntryError> {
        Ok(NodeState::from_word(&word).unwrap_or_default())
    }
}

impl Convert<String> for MemberKind {
    fn to_message(self) -> String {
        self.word().to_owned()
    }

    fn from_message(word: String) -> Result<MemberKind, EntryError> {
        Ok(MemberKind::from_word(&word).unwrap_or_default())
    }
}

message! { MemberStatus = MemberStatusMessage {
    id: uint64 = 1,
    name: string = 2,
    address: string = 3,
    role: string = 4,
    matched: uint64 optional = 5,
    last_contact_ms: uint64 optional = 6,
    rising: bool = 7,
} }

message! { DigestMessage {
    at: uint64 = 1,
    text: string = 2,
} }

convert! { (Index, String) = DigestMessage { ((Index(at), text)) = (DigestMessage { at, text }), } }

/// Most nodes have cut no links, and then there is no message.
impl Convert<Option<LinksMessage>> for CutLinks {
    fn to_message(self) -> Option<LinksMessage> {
        (!self.is_empty()).then(|| self.to_message())
    }

    fn from_message(message: Option<LinksMessage>) -> Result<CutLinks, EntryError> {
        message.map_or_else(|| Ok(CutLinks::default()), CutLinks::from_message)
    }
}
