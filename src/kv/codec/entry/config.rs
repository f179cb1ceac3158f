//! Configurations as payloads: members, votes, trust, and the settings of the cluster.

use core::time::Duration;

use bytes::BytesMut;
use prost::Message;
use raftctl_raft::{
    Config, ConfigLength, Extension, Goal, Index, Invitation, InvitationId, Member, NodeId, PendingPromotion, Revoked,
    SettingsRevision, StorageId, Taken, Trust, WitnessId,
};

use super::super::record::RECORD_HEADER_BYTES;
use super::super::settings::{CLOCK_DRIFT_PPM_DEFAULT, Settings};
use super::{EntryError, malformed};
use crate::codec::convert::{Convert, convert};
use crate::codec::messages::message;
use crate::state_machine::{HistoryLimits, StateMachine};

/// First entry version for which the header of a snapshot says that its writer knew the version.
pub const ENTRY_VERSION_OF_MARKS: u16 = 11;

pub fn encode_config(config: &Config, settings: &Settings, out: &mut BytesMut) {
    let settings = Some(settings.clone().to_message());
    let message = ConfigMessage { settings, ..config_to_message(config) };
    message.encode(out).expect("a growing buffer has room");
}

/// What the header of a snapshot has besides the configuration. Programs that do not know a part skip it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OfSnapshot {
    /// Version of entries whose rules the program knew that has applied them. Absent up to version 10.
    pub applied_version: u16,
    /// Sections that continue the image, so that older programs can read the rest of a backup.
    pub sections: Vec<u8>,
    /// Whether the state has failed a check, and has got new digests so that it can be restored.
    pub is_unverified: bool,
}

/// Encodes the configuration in the header of a snapshot.
pub fn encode_config_of_snapshot(config: &Config, settings: &Settings, sections: Vec<u8>, out: &mut BytesMut) {
    let settings = Some(settings.clone().to_message());
    let applied_version = if config.entry_version >= ENTRY_VERSION_OF_MARKS { config.entry_version.into() } else { 0 };
    let message = ConfigMessage { settings, applied_version, sections, ..config_to_message(config) };
    message.encode(out).expect("a growing buffer has room");
}

/// Reads what `encode_config_of_snapshot` wrote.
pub fn decode_config_of_snapshot(payload: &[u8]) -> Result<(Config, Settings, OfSnapshot), EntryError> {
    let ConfigMessage { applied_version, sections, is_unverified, .. } =
        ConfigMessage::decode(payload).map_err(malformed)?;
    let applied_version = u16::try_from(applied_version).unwrap_or(u16::MAX);
    decode_config(payload)
        .map(|(config, settings)| (config, settings, OfSnapshot { applied_version, sections, is_unverified }))
}

/// What a backup says about itself. The snapshots of nodes have no label. Times are in milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupLabel {
    /// Name of the cluster; none if the source of the backup did not have it.
    pub cluster: Option<String>,
    /// When the backup was saved. It contains no later write.
    pub saved_ms: u64,
    /// The backup contains every write that was acknowledged before this time; none if no such time is known.
    pub complete_until_ms: Option<u64>,
    /// Whether the admin of the cluster is known to keep the CA key offline.
    pub has_external_ca: bool,
}

impl BackupLabel {
    pub fn new(cluster: Option<String>, saved_ms: u64, complete_until_ms: Option<u64>) -> BackupLabel {
        BackupLabel { cluster, saved_ms, complete_until_ms, has_external_ca: false }
    }
}

/// Appends a label to an encoded configuration. It becomes one more field, which older versions skip.
pub fn append_label(label: &BackupLabel, out: &mut Vec<u8>) {
    let label = Some(LabelMessage {
        cluster: label.cluster.clone().unwrap_or_default(),
        saved_ms: label.saved_ms,
        complete_until_ms: label.complete_until_ms.unwrap_or_default(),
        has_external_ca: label.has_external_ca,
    });
    out.extend(ConfigMessage { label, ..ConfigMessage::default() }.encode_to_vec());
}

/// The field that sets `OfSnapshot::is_unverified` when it is appended to an encoded configuration.
pub fn unverified_mark() -> Vec<u8> {
    ConfigMessage { is_unverified: true, ..ConfigMessage::default() }.encode_to_vec()
}

/// Reads the label in an encoded configuration, if it has one.
pub fn decode_label(payload: &[u8]) -> Result<Option<BackupLabel>, EntryError> {
    Ok(ConfigMessage::decode(payload).map_err(malformed)?.label.map(|label| BackupLabel {
        cluster: Some(label.cluster).filter(|name| !name.is_empty()),
        saved_ms: label.saved_ms,
        complete_until_ms: Some(label.complete_until_ms).filter(|time| *time > 0),
        has_external_ca: label.has_external_ca,
    }))
}

/// Length of the record of any configuration that has these settings, for the leader's core.
pub fn config_length(settings: &Settings) -> ConfigLength {
    let settings = ConfigMessage { settings: Some(settings.clone().to_message()), ..ConfigMessage::default() };
    fn bytes(length: usize) -> u32 {
        u32::try_from(length).expect("a configuration is far below 4 GiB")
    }
    ConfigLength {
        fixed_bytes: bytes(RECORD_HEADER_BYTES + settings.encoded_len()),
        variable_bytes: |config| bytes(config_to_message(config).encoded_len()),
    }
}

/// Encodes a configuration without settings, as in messages about snapshots.
pub fn encode_members(config: &Config, out: &mut BytesMut) {
    config_to_message(config).encode(out).expect("a growing buffer has room");
}

/// Bytes that `encode_members` appends.
pub fn members_bytes(config: &Config) -> usize {
    config_to_message(config).encoded_len()
}

fn config_to_message(config: &Config) -> ConfigMessage {
    let ids = |list: &[NodeId]| list.iter().map(|id| id.0).collect();
    ConfigMessage {
        voters: ids(&config.voters),
        outgoing: ids(&config.outgoing),
        learners: ids(&config.learners),
        next_learners: ids(&config.next_learners),
        auto_leave: config.auto_leave,
        members: config.members.iter().map(|member| member_to_message(config, member)).collect(),
        next_id: config.next_id.0,
        settings: None,
        rising: config.rising.clone().to_message(),
        entry_version: config.entry_version.into(),
        trust: (config.trust != Trust::default()).then(|| config.trust.clone().to_message()),
        settings_history: config.settings_history.clone().to_message(),
        applied_version: 0,
        sections: Vec::new(),
        witness: config.witness().unwrap_or_default().to_owned(),
        witness_id: config.witness_id().0,
        declarations: config.extension(Extension::Declarations).unwrap_or_default().to_owned(),
        origin: config.extension(Extension::Origin).unwrap_or_default().to_owned(),
        succession: config.extension(Extension::Succession).unwrap_or_default().to_owned(),
        label: None,
        is_unverified: false,
    }
}

pub fn decode_config(payload: &[u8]) -> Result<(Config, Settings), EntryError> {
    let message = ConfigMessage::decode(payload).map_err(malformed)?;
    let settings = message.settings.clone();
    let settings = settings.ok_or_else(|| EntryError::Malformed("a configuration has no settings".to_owned()))?;
    Ok((config_from_message(message)?, Settings::from_message(settings)?))
}

/// Reads what `encode_members` wrote.
pub fn decode_members(payload: &[u8]) -> Result<Config, EntryError> {
    config_from_message(ConfigMessage::decode(payload).map_err(malformed)?)
}

fn config_from_message(message: ConfigMessage) -> Result<Config, EntryError> {
    let ids = |list: Vec<u64>| list.into_iter().map(NodeId).collect();
    let client_urls = message.members.iter().map(|member| (NodeId(member.id), member.client_url.clone()));
    let client_urls = client_urls.filter(|(_, url)| !url.is_empty()).collect();
    let members = message.members.into_iter().map(member_from_message).collect::<Result<Vec<_>, _>>()?;
    let mut config = Config {
        voters: ids(message.voters),
        outgoing: ids(message.outgoing),
        learners: ids(message.learners),
        next_learners: ids(message.next_learners),
        auto_leave: message.auto_leave,
        members,
        next_id: NodeId(message.next_id),
        rising: Convert::from_message(message.rising)?,
        entry_version: u16::try_from(message.entry_version)
            .map_err(|_| EntryError::Malformed("the entry version is too large".to_owned()))?,
        trust: message.trust.map(Trust::from_message).transpose()?.unwrap_or_default(),
        settings_history: Convert::from_message(message.settings_history)?,
        client_urls,
    };
    config.set_witness(&message.witness, WitnessId(message.witness_id));
    config.set_extension(Extension::Declarations, &message.declarations);
    config.set_extension(Extension::Origin, &message.origin);
    config.set_extension(Extension::Succession, &message.succession);
    Ok(config)
}

impl Convert<InvitationMessage> for Invitation {
    fn to_message(self) -> InvitationMessage {
        let replaces = match self.goal {
            Goal::InPlaceOf(id) => id.0,
            Goal::Learner | Goal::Voter => 0,
        };
        InvitationMessage {
            id: self.id.0,
            secret_hash: self.secret_hash.to_vec(),
            ends_ms: self.ends_ms,
            name: self.name,
            learner: self.goal == Goal::Learner,
            replaces,
            taken_by: self.taken.map_or(0, |taken| taken.by.0),
            key_hash: self.taken.map_or_else(Vec::new, |taken| taken.key_hash.to_vec()),
        }
    }

    fn from_message(message: InvitationMessage) -> Result<Invitation, EntryError> {
        let hash = |bytes: Vec<u8>| {
            <[u8; 32]>::try_from(bytes).map_err(|_| EntryError::Malformed("a hash has 32 bytes".to_owned()))
        };
        let taken = match Option::<NodeId>::from_message(message.taken_by)? {
            Some(by) => Some(Taken { by, key_hash: hash(message.key_hash)? }),
            None => None,
        };
        let goal = match Option::<NodeId>::from_message(message.replaces)? {
            Some(id) => Goal::InPlaceOf(id),
            None if message.learner => Goal::Learner,
            None => Goal::Voter,
        };
        Ok(Invitation {
            id: InvitationId(message.id),
            secret_hash: hash(message.secret_hash)?,
            ends_ms: message.ends_ms,
            name: message.name,
            goal,
            taken,
        })
    }
}

fn member_to_message(config: &Config, member: &Member) -> MemberMessage {
    MemberMessage {
        id: member.id.0,
        name: member.name.clone(),
        address: member.address.clone(),
        storage: member.storage.to_message(),
        client_url: config.client_url(member.id).unwrap_or_default().to_owned(),
    }
}

fn member_from_message(message: MemberMessage) -> Result<Member, EntryError> {
    let (id, storage) = (NodeId(message.id), StorageId::from_message(message.storage)?);
    Ok(Member { id, name: message.name, address: message.address, storage })
}

convert! { SettingsRevision = SettingsRevisionMessage {
    [settings] (SettingsRevision { index: Index(index), by, wall_ms, settings })
        = (SettingsRevisionMessage { index, by, wall_ms, settings: Some(settings) }),
} }

/// These settings as they are read after they were stored: durations are in whole microseconds.
pub fn settings_as_stored(settings: &Settings) -> Settings {
    Settings::from_message(settings.clone().to_message()).expect("every number is a setting")
}

impl Convert<SettingsMessage> for Settings {
    fn to_message(self) -> SettingsMessage {
        let micros = |span: Duration| u64::try_from(span.as_micros()).expect("timeouts are far below 500,000 years");
        let (defaults, if_changed) =
            (Settings::default(), |number: u64, default: u64| (number != default).then_some(number));
        SettingsMessage {
            election_timeout_us: micros(self.election_timeout),
            heartbeat_interval_us: micros(self.heartbeat_interval),
            pre_vote: self.pre_vote,
            check_quorum: self.check_quorum,
            lease_reads: self.lease_reads,
            clock_drift_ppm: (self.clock_drift_ppm != CLOCK_DRIFT_PPM_DEFAULT).then_some(self.clock_drift_ppm),
            max_inflight_bytes: self.max_inflight_bytes,
            max_value_size: self.max_value_size,
            max_pending_bytes: self.max_pending_bytes,
            history_changes: if_changed(self.history_changes, defaults.history_changes),
            history_bytes: if_changed(self.history_bytes, defaults.history_bytes),
        }
    }

    fn from_message(message: SettingsMessage) -> Result<Settings, EntryError> {
        let defaults = Settings::default();
        Ok(Settings {
            election_timeout: Duration::from_micros(message.election_timeout_us),
            heartbeat_interval: Duration::from_micros(message.heartbeat_interval_us),
            pre_vote: message.pre_vote,
            check_quorum: message.check_quorum,
            lease_reads: message.lease_reads,
            clock_drift_ppm: message.clock_drift_ppm.unwrap_or(CLOCK_DRIFT_PPM_DEFAULT),
            max_inflight_bytes: message.max_inflight_bytes,
            max_value_size: message.max_value_size,
            max_pending_bytes: message.max_pending_bytes,
            history_changes: message.history_changes.unwrap_or(defaults.history_changes),
            history_bytes: message.history_bytes.unwrap_or(defaults.history_bytes),
        })
    }
}

/// Applies a configuration to the replicated state. Callers do this before they pass its entry to the state, and when
/// they read a snapshot with it.
pub fn configure(machine: &mut StateMachine, config: &Config, settings: &Settings) {
    machine.set_value_bytes_max(settings.max_value_size);
    machine.set_entry_version(config.entry_version);
    let changes_max = usize::try_from(settings.history_changes).unwrap_or(usize::MAX);
    machine.set_history_limits(HistoryLimits { changes_max, bytes_max: settings.history_bytes });
}

message! { ConfigMessage {
    voters: uint64 repeated = 1,
    outgoing: uint64 repeated = 2,
    learners: uint64 repeated = 3,
    next_learners: uint64 repeated = 4,
    auto_leave: bool = 5,
    members: message repeated<MemberMessage> = 6,
    next_id: uint64 = 7,
    settings: message optional<SettingsMessage> = 8,
    rising: message repeated<RisingMessage> = 9,
    /// Absent for the first version.
    entry_version: uint32 = 10,
    trust: message optional<TrustMessage> = 11,
    settings_history: message repeated<SettingsRevisionMessage> = 12,
    /// This field and the next one are only in the header of a snapshot.
    applied_version: uint32 = 13,
    sections: bytes = 14,
    /// Address of the witness; empty without one.
    witness: string = 15,
    /// Id of the witness; zero for one without an id.
    witness_id: uint64 = 16,
    /// The declared clients, as JSON; empty without any.
    declarations: string = 17,
    /// The origin of a restored or recovered cluster, as JSON; empty for any other.
    origin: string = 18,
    /// The clusters that this one has replaced, as JSON; empty without any.
    succession: string = 19,
    /// Only in the header of a backup.
    label: message optional<LabelMessage> = 32,
    /// Only in the header of a snapshot or a backup.
    is_unverified: bool = 33,
} }

message! { LabelMessage {
    cluster: string = 1,
    saved_ms: uint64 = 2,
    complete_until_ms: uint64 = 3,
    has_external_ca: bool = 4,
} }

message! { SettingsRevisionMessage {
    index: uint64 = 1,
    by: string = 2,
    wall_ms: uint64 = 3,
    settings: message optional<SettingsMessage> = 4,
} }

message! { PendingPromotion = RisingMessage {
    id: uint64 = 1,
    replaces: uint64 = 2,
} }

message! { Trust = TrustMessage {
    invitations: message repeated<InvitationMessage> = 1,
    authorities: bytes repeated = 2,
    revoked: message repeated<RevokedMessage> = 3,
} }

message! { InvitationMessage {
    id: fixed64 = 1,
    secret_hash: bytes = 2,
    ends_ms: uint64 = 3,
    name: string optional = 4,
    learner: bool = 5,
    replaces: uint64 = 6,
    taken_by: uint64 = 7,
    key_hash: bytes = 8,
} }

message! { Revoked = RevokedMessage {
    name: string = 1,
    issued_until_s: int64 = 2,
} }

message! { MemberMessage {
    id: uint64 = 1,
    name: string = 2,
    address: string = 3,
    storage: bytes = 4,
    client_url: string = 5,
} }

message! { SettingsMessage {
    election_timeout_us: uint64 = 1,
    heartbeat_interval_us: uint64 = 2,
    pre_vote: bool = 3,
    check_quorum: bool = 4,
    max_inflight_bytes: uint64 = 5,
    max_value_size: uint64 = 6,
    max_pending_bytes: uint64 = 7,
    lease_reads: bool = 8,
    /// None for the default, here and in the following fields.
    clock_drift_ppm: uint32 optional = 9,
    history_changes: uint64 optional = 10,
    history_bytes: uint64 optional = 11,
} }

#[cfg(test)]
mod tests {
    use super::*;

    /// R141: a node that forgets the witness could need a voter that is gone.
    #[test]
    fn entries_and_snapshots_keep_the_witness_and_the_declared_clients() {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: format!("h{id}:1"),
            storage: StorageId(id.into()),
        };
        let mut config = Config::of(vec![member(1), member(2)], Vec::new());
        config.client_urls.insert(NodeId(2), "http://h2".to_owned());
        config.set_witness("file:/witness", WitnessId(u64::MAX - 1));
        config.set_extension(Extension::Declarations, r#"{"clients":{}}"#);
        config.set_extension(Extension::Origin, r#"{"last":1}"#);
        let settings = Settings::default();
        let mut entry = BytesMut::new();
        encode_config(&config, &settings, &mut entry);
        assert_eq!(decode_config(&entry).expect("it was just written").0, config);
        let mut header = BytesMut::new();
        encode_config_of_snapshot(&config, &settings, Vec::new(), &mut header);
        assert_eq!(decode_config_of_snapshot(&header).expect("it was just written").0, config);
        let mut members = BytesMut::new();
        encode_members(&config, &mut members);
        assert_eq!(decode_members(&members).expect("it was just written"), config);
    }
}
