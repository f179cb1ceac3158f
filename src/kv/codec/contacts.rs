//! The report of a node to a peer. It lists the nodes that the sender is connected with, the addresses that they
//! advertise, and whether the sender could connect there. It also names a port at which the peer notices when the
//! sender's process ends. It is a protobuf message, so that later versions can add fields.

use core::fmt;
use core::time::Duration;

use prost::Message as _;
use raftctl_raft::{Index, MEMBERS_MAX, NodeId, Term, WitnessId};

use super::checks::{CheckReport, CheckReportMessage};
use super::convert::Convert;
use super::entry::EntryError;
use super::frame::ADDRESS_BYTES_MAX;
use super::messages::message;

/// Maximum size of an encoded report in bytes, with room for the fields of later versions.
pub const CONTACTS_BYTES_MAX: usize = 2 * MEMBERS_MAX * (ADDRESS_BYTES_MAX + 32);

/// A node with which the sender is connected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contact {
    pub id: NodeId,
    /// The address that it advertises, `host:port`; empty if it advertises none.
    pub address: String,
    /// Whether the node answers at that address; none if the sender has neither dialled the address nor received
    /// anything from there.
    pub answers: Option<bool>,
    /// Whether the node has little free memory. Only the sender's contact with its own id has this field.
    pub lacks_memory: bool,
    /// Whether its disk has room for new entries; none from older versions. Only the sender's own contact has this field.
    pub has_room: Option<bool>,
    /// What the node knows about the witness. Only the sender's own contact has this field.
    pub witness: Option<WitnessReport>,
    /// The state of the node's copy of the user's program. Only the sender's contact with its own id has this field.
    pub program: Option<ProgramReport>,
    /// The round-trip time of the connection; none from older versions, and while the sender is busy.
    pub round_trip_ms: Option<u32>,
    /// Whether the node has lately handed over because it was slow. Only the sender's own contact has this field.
    pub was_slow: bool,
    /// The checks of the node's state; none from older versions. Only the sender's own contact has this field.
    pub checks: Option<CheckReport>,
}

/// Why a leader hands over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slowness {
    pub part: SlowPart,
    pub own_ms: u64,
    /// The time that its followers take, at most.
    pub others_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlowPart {
    Disk,
    Link,
}

impl SlowPart {
    pub fn word(self) -> &'static str {
        match self {
            SlowPart::Disk => "disk",
            SlowPart::Link => "link",
        }
    }
}

impl Slowness {
    pub fn of(part: SlowPart, own: Duration, others: Duration) -> Slowness {
        let ms = |time: Duration| u64::try_from(time.as_micros().div_ceil(1_000).max(1)).unwrap_or(u64::MAX);
        Slowness { part, own_ms: ms(own), others_ms: ms(others) }
    }
}

impl fmt::Display for Slowness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "its {} took {} ms, and those of its followers {} ms", self.part.word(), self.own_ms, self.others_ms)
    }
}

/// The report of one of two voters about their witness.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WitnessReport {
    /// The id that its configuration has for the witness.
    pub id: WitnessId,
    /// The highest version that it has seen there.
    pub version: u64,
    pub is_usable: bool,
}

/// The report of a node about its copy of the user's program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProgramReport {
    /// Whether the node runs a copy.
    pub is_run: bool,
    /// Index of the newest call up to which the copy has answered all calls.
    pub answered_to: Index,
    /// The oldest and the newest version of calls that it understands.
    pub versions: (u32, u32),
    /// The call at which the copy has ended repeatedly, or which it does not answer, and what happened there.
    pub stuck: Option<(Index, String)>,
    /// Why it cannot answer any call: it does not start, or its state is wrong.
    pub out: Option<String>,
    /// Its answer to the first call that copies have answered differently.
    pub disputed: Option<DisputedAnswer>,
    /// The newest term that the node knew when it made this report; zero from older versions.
    pub term: Term,
    /// The last entry of its newest snapshot, from which other copies can continue; zero if there is none.
    pub saved_to: Index,
    /// Whether its state came from another copy, and is in no snapshot yet. A restart may then lose calls.
    pub is_unsaved: bool,
}

/// What a copy has answered to a call that another copy has answered differently.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DisputedAnswer {
    pub call: Index,
    pub digest: u32,
    /// The beginning of the answer.
    pub answer: String,
}

/// Maximum length of a reason or an answer in a report, in bytes.
pub const REPORTED_TEXT_BYTES_MAX: usize = 400;

/// The beginning of a text, short enough for a report.
pub fn shortened(text: &str) -> String {
    if text.len() <= REPORTED_TEXT_BYTES_MAX {
        return text.to_owned();
    }
    format!("{} …", &text[..text.floor_char_boundary(REPORTED_TEXT_BYTES_MAX - 4)])
}

/// Length of the word in an `ExitPort`.
pub const EXIT_WORD_BYTES: usize = 16;

/// A TCP port of the sender. Its connections end with the sender's process. The sender begins each of them with `word`,
/// by which the peer knows that no other program has taken the port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExitPort {
    pub port: u16,
    pub word: [u8; EXIT_WORD_BYTES],
}

pub fn encode_contacts(contacts: &[Contact], exit: Option<&ExitPort>) -> Vec<u8> {
    let message = |one: &Contact| ContactMessage {
        id: one.id.0,
        address: one.address.clone(),
        answers: one.answers,
        lacks_memory: one.lacks_memory,
        has_room: one.has_room,
        round_trip_ms: one.round_trip_ms,
        was_slow: one.was_slow,
        checks: one.checks.clone().map(Convert::to_message),
        program: one.program.as_ref().map(program_to_message),
        witness: one.witness.map(|WitnessReport { id, version, is_usable }| WitnessMessage {
            id: id.0,
            version,
            is_usable,
        }),
    };
    ContactsMessage {
        contacts: contacts.iter().map(message).collect(),
        exit_port: exit.map_or(0, |exit| exit.port.into()),
        exit_word: exit.map_or_else(Vec::new, |exit| exit.word.to_vec()),
    }
    .encode_to_vec()
}

/// Nodes print and dial addresses, so an address with anything but letters, digits and punctuation is dropped.
///
/// # Errors
/// The bytes are not a list of contacts.
pub fn decode_contacts(bytes: &[u8]) -> Result<(Vec<Contact>, Option<ExitPort>), EntryError> {
    let message = ContactsMessage::decode(bytes).map_err(|error| EntryError::Malformed(error.to_string()))?;
    let is_plain =
        |address: &String| address.len() <= ADDRESS_BYTES_MAX && address.bytes().all(|byte| byte.is_ascii_graphic());
    let contact = |one: ContactMessage| Contact {
        id: NodeId(one.id),
        address: Some(one.address).filter(is_plain).unwrap_or_default(),
        answers: one.answers,
        lacks_memory: one.lacks_memory,
        has_room: one.has_room,
        round_trip_ms: one.round_trip_ms,
        was_slow: one.was_slow,
        checks: one.checks.and_then(|message| CheckReport::from_message(message).ok()),
        program: one.program.map(program_from_message),
        witness: one.witness.map(|WitnessMessage { id, version, is_usable }| WitnessReport {
            id: WitnessId(id),
            version,
            is_usable,
        }),
    };
    let port = u16::try_from(message.exit_port).ok().filter(|port| *port != 0);
    let exit = port.zip(message.exit_word.try_into().ok()).map(|(port, word)| ExitPort { port, word });
    Ok((message.contacts.into_iter().map(contact).collect(), exit))
}

fn program_to_message(report: &ProgramReport) -> ProgramMessage {
    let ProgramReport { is_run, answered_to, versions, stuck, out, disputed, term, saved_to, is_unsaved } = report;
    let (stuck_at, stuck_because) = stuck.clone().unwrap_or_default();
    let DisputedAnswer { call, digest, answer } = disputed.clone().unwrap_or_default();
    ProgramMessage {
        is_run: *is_run,
        answered_to: answered_to.0,
        oldest_version: versions.0,
        newest_version: versions.1,
        stuck_at: stuck_at.0,
        stuck_because: shortened(&stuck_because),
        out: out.as_deref().map(shortened),
        disputed_at: call.0,
        digest,
        answer: shortened(&answer),
        term: term.0,
        saved_to: saved_to.0,
        is_unsaved: *is_unsaved,
    }
}

fn program_from_message(message: ProgramMessage) -> ProgramReport {
    let ProgramMessage {
        is_run,
        answered_to,
        stuck_at,
        stuck_because,
        out,
        disputed_at,
        digest,
        answer,
        oldest_version,
        newest_version,
        term,
        saved_to,
        is_unsaved,
    } = message;
    let disputed = DisputedAnswer { call: Index(disputed_at), digest, answer: shortened(&answer) };
    ProgramReport {
        is_run,
        answered_to: Index(answered_to),
        versions: (oldest_version, newest_version),
        stuck: (stuck_at > 0).then(|| (Index(stuck_at), shortened(&stuck_because))),
        out: out.as_deref().map(shortened),
        disputed: (disputed_at > 0).then_some(disputed),
        term: Term(term),
        saved_to: Index(saved_to),
        is_unsaved,
    }
}

message! { ContactsMessage {
    contacts: message repeated<ContactMessage> = 1,
    exit_port: uint32 = 2,
    exit_word: bytes = 3,
} }

message! { ContactMessage {
    id: uint64 = 1,
    address: string = 2,
    answers: bool optional = 3,
    lacks_memory: bool = 4,
    program: message optional<ProgramMessage> = 5,
    has_room: bool optional = 6,
    witness: message optional<WitnessMessage> = 7,
    round_trip_ms: uint32 optional = 8,
            was_slow: bool = 9,
        checks: message optional<CheckReportMessage> = 10,

} }

message! { WitnessMessage {
    id: uint64 = 1,
    version: uint64 = 2,
    is_usable: bool = 3,
} }

message! { ProgramMessage {
    is_run: bool = 1,
    answered_to: uint64 = 2,
    stuck_at: uint64 = 3,
    stuck_because: string = 4,
    out: string optional = 5,
    disputed_at: uint64 = 6,
    digest: uint32 = 7,
    answer: string = 8,
    oldest_version: uint32 = 9,
    newest_version: uint32 = 10,
    term: uint64 = 11,
    saved_to: uint64 = 12,
    is_unsaved: bool = 13,
} }

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn contacts_read_back_without_invalid_addresses() {
        let contact = |id: u64, address: &str, answers| Contact {
            id: NodeId(id),
            address: address.to_owned(),
            answers,
            lacks_memory: id == 2,
            has_room: Some(id == 3),
            round_trip_ms: (id == 2).then_some(40),
            was_slow: id == 3,
            checks: (id == 2).then(|| CheckReport {
                version: "0.5.0".to_owned(),
                checkpoints: vec![crate::codec::checks::Checkpoint::new(Index(9), 7, u64::MAX)],
                verified_to: Index(8),
                is_wrong: true,
                is_copy: true,
            }),
            witness: (id == 1).then_some(WitnessReport { id: WitnessId(9), version: 7, is_usable: true }),
            program: (id == 1).then(|| ProgramReport {
                is_run: true,
                answered_to: Index(9),
                versions: (1, 3),
                stuck: Some((Index(10), "exit status: 3".to_owned())),
                out: Some(String::new()),
                disputed: Some(DisputedAnswer { call: Index(8), digest: 7, answer: "1".to_owned() }),
                term: Term(4),
                saved_to: Index(6),
                is_unsaved: true,
            }),
        };
        let contacts =
            [contact(1, "h:1", Some(true)), contact(2, "", None), contact(u64::MAX, "[::1]:7101", Some(false))];
        let exit = ExitPort { port: u16::MAX, word: [7; EXIT_WORD_BYTES] };
        for exit in [None, Some(exit.clone())] {
            assert_eq!(decode_contacts(&encode_contacts(&contacts, exit.as_ref())), Ok((contacts.to_vec(), exit)));
        }
        for invalid in ["h:1\n", "h ost:1", &"x".repeat(ADDRESS_BYTES_MAX + 1)] {
            let read = decode_contacts(&encode_contacts(&[contact(3, invalid, None)], None));
            assert_eq!(read, Ok((vec![contact(3, "", None)], None)));
        }
        let most = vec![contact(u64::MAX, &"x".repeat(ADDRESS_BYTES_MAX), Some(true)); MEMBERS_MAX];
        assert!(encode_contacts(&most, Some(&exit)).len() <= CONTACTS_BYTES_MAX);
    }

    proptest! {
        #[test]
        fn garbage_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = decode_contacts(&bytes);
        }
    }
}
