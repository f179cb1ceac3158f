//! Frames separate the messages on a stream: each is a length, followed by that many bytes. The first frame of every
//! connection is a hello.
//!
//! ```text
//!  0        4
//!  | length | body: `length` bytes …        all numbers little-endian
//! ```
//!
//! The decoder first compares each length with a limit. Memory grows with the bytes that arrive, never with the length
//! that a sender claims.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use raftctl_raft::{CLIENT_URL_BYTES_MAX, ClusterId, Index, LINEAGE_MAX, Lineage, NodeId, Registration, StorageId};

/// Bytes of the length before each frame.
pub const FRAME_LENGTH_BYTES: usize = 4;

/// Version of everything after the hello. Peers and clients with another version are refused.
pub const PROTOCOL_VERSION: u16 = 1;

/// Newest version of the messages that this program understands.
pub const MESSAGES_VERSION: u8 = 3;

/// Oldest version of the messages that this program understands, that of 0.6.0.
pub const MESSAGES_VERSION_MIN: u8 = 2;

/// First version in which a leader checks the `WriteOrder` of a write. An older one would ignore it.
pub const MESSAGES_VERSION_OF_ORDER: u8 = 3;

/// Length of the part of a hello's body that every version sends.
pub const HELLO_BYTES_MIN: usize = 64;

/// Longest hello that a node reads. A later version may send a longer one than this version.
pub const HELLO_BYTES_MAX: usize = 1_024;

/// Longest address, `host:port`, that a node can advertise.
pub const ADDRESS_BYTES_MAX: usize = 300;

/// Length of `Hello::registered`.
const REGISTERED_BYTES: usize = 24;

const HELLO_MAGIC: u32 = u32::from_le_bytes(*b"RCTL");

/// Why the rest of a stream cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("a frame claims {length_bytes} bytes, above the limit of {limit_bytes}")]
    TooLong { length_bytes: u64, limit_bytes: u64 },
    #[error("a frame of {length_bytes} bytes is too short for what it must hold")]
    TooShort { length_bytes: u64 },
}

/// Takes the next frame from the front of `buffer`, and returns its body; none until all of it has arrived.
pub fn split_frame(buffer: &mut BytesMut, limit_bytes: usize) -> Result<Option<Bytes>, FrameError> {
    let Ok(length) = (&buffer[..]).try_get_u32_le() else {
        return Ok(None);
    };
    if length as usize > limit_bytes {
        return Err(FrameError::TooLong { length_bytes: u64::from(length), limit_bytes: limit_bytes as u64 });
    }
    if buffer.len() - FRAME_LENGTH_BYTES < length as usize {
        return Ok(None);
    }
    buffer.advance(FRAME_LENGTH_BYTES);
    Ok(Some(buffer.split_to(length as usize).freeze()))
}

/// Appends one frame. `body` appends its body directly to `out`.
pub fn append_frame(out: &mut BytesMut, body: impl FnOnce(&mut BytesMut)) {
    let start = out.len();
    out.put_u32_le(0);
    body(out);
    let length = u32::try_from(out.len() - start - FRAME_LENGTH_BYTES).expect("frames are far below 4 GiB");
    out[start..start + FRAME_LENGTH_BYTES].copy_from_slice(&length.to_le_bytes());
}

/// Bytes to be sent. Small pieces are collected in one buffer, and records are passed on without a copy.
#[derive(Debug, Default)]
pub struct Chunks {
    pieces: Vec<Bytes>,
    tail: BytesMut,
    bytes: usize,
}

impl Chunks {
    /// Number of all bytes.
    pub fn len(&self) -> usize {
        self.bytes
    }

    pub fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// Lets `write` append small pieces.
    pub fn put(&mut self, write: impl FnOnce(&mut BytesMut)) {
        let before = self.tail.len();
        write(&mut self.tail);
        self.bytes += self.tail.len() - before;
    }

    /// Appends bytes by reference.
    pub fn push(&mut self, bytes: Bytes) {
        if bytes.is_empty() {
            return;
        }
        if !self.tail.is_empty() {
            self.pieces.push(self.tail.split().freeze());
        }
        self.bytes += bytes.len();
        self.pieces.push(bytes);
    }

    /// Moves all bytes to the end of `out`, in order, and keeps the empty buffer.
    pub fn drain_into(&mut self, out: &mut Vec<Bytes>) {
        out.append(&mut self.pieces);
        if !self.tail.is_empty() {
            out.push(self.tail.split().freeze());
        }
        self.bytes = 0;
    }
}

/// Purpose of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConnectionKind {
    /// Votes, control, appends, heartbeats.
    Consensus,
    /// Entries that were read from log files, and snapshots, for peers that are far behind.
    Bulk,
    Client,
}

impl ConnectionKind {
    const fn to_byte(self) -> u8 {
        match self {
            ConnectionKind::Consensus => 1,
            ConnectionKind::Bulk => 2,
            ConnectionKind::Client => 3,
        }
    }

    const fn from_byte(byte: u8) -> Option<ConnectionKind> {
        match byte {
            1 => Some(ConnectionKind::Consensus),
            2 => Some(ConnectionKind::Bulk),
            3 => Some(ConnectionKind::Client),
            _ => None,
        }
    }
}

/// The first frame in each direction of a connection. The connection is used only after each side has accepted the
/// hello of the other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hello {
    pub version: u16,
    pub kind: ConnectionKind,
    /// Newest version of the messages that the sender understands.
    pub messages: u8,
    pub cluster: ClusterId,
    /// The sender; zero for a client.
    pub node: NodeId,
    /// Storage id that the sender's data directory got when it was made; zero for a client.
    pub storage: StorageId,
    /// Newest version of log entries that the sender understands; zero if it does not send one.
    pub speaks: u16,
    /// Address at which other nodes should reach the sender, `host:port`; empty if it does not send one.
    pub advertised: String,
    /// The starts of the sender's data directory, which distinguish it from copies (R116). Empty for a client.
    pub lineage: Lineage,
    /// URL at which programs written for etcd reach the sender. Empty if it does not serve them, or sends no lineage.
    pub client_url: String,
    /// The receiver's start that the newest committed configuration registers, as far as the sender knows. A receiver
    /// whose log is far behind, and that restarts again and again, could otherwise forget this start before it learns
    /// of it. Zero if the sender knows none, sends no lineage, or has no room for it.
    pub registered: Registration,
}

/// Why bytes are not a hello.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HelloError {
    #[error("the first frame is not a raftctl hello")]
    NotAHello,
    #[error("the hello names connection kind {0}, which is not known")]
    UnknownKind(u8),
    #[error("the hello's address is invalid")]
    Address,
    #[error("the hello's list of starts is cut off or too long")]
    Lineage,
    #[error("the hello's client URL is invalid")]
    ClientUrl,
}

impl Hello {
    /// Appends the hello as a frame. An address or a URL that is too long is left out.
    pub fn encode(&self, out: &mut BytesMut) {
        append_frame(out, |out| {
            let start = out.len();
            out.put_u32_le(HELLO_MAGIC);
            out.put_u16_le(self.version);
            out.put_u8(self.kind.to_byte());
            out.put_u8(self.messages);
            out.put_u64_le(self.node.0);
            out.put_u128_le(self.cluster.0);
            out.put_u128_le(self.storage.0);
            out.put_u128_le(0);
            out.put_u16_le(self.speaks);
            put_text(out, &self.advertised, ADDRESS_BYTES_MAX);
            if !self.lineage.ids.is_empty() {
                out.put_u64_le(self.lineage.known_at.0);
                out.put_u16_le(self.lineage.ids.len() as u16);
                self.lineage.ids.iter().for_each(|id| out.put_u128_le(id.0));
                put_text(out, &self.client_url, CLIENT_URL_BYTES_MAX);
                if self.registered.is_committed && out.len() - start + REGISTERED_BYTES <= HELLO_BYTES_MAX {
                    out.put_u128_le(self.registered.storage.0);
                    out.put_u64_le(self.registered.at.0);
                }
            }
        });
    }

    /// Decodes the body of a hello. Earlier versions send a shorter one, and later versions may send a longer one. The
    /// fields that all versions know never move, so that a node can report a version mismatch.
    pub fn decode(body: &[u8]) -> Result<Hello, HelloError> {
        if body.len() < HELLO_BYTES_MIN {
            return Err(HelloError::NotAHello);
        }
        let mut fields = body;
        if fields.get_u32_le() != HELLO_MAGIC {
            return Err(HelloError::NotAHello);
        }
        let version = fields.get_u16_le();
        let kind = fields.get_u8();
        let kind = ConnectionKind::from_byte(kind).ok_or(HelloError::UnknownKind(kind))?;
        let mut hello = Hello {
            version,
            kind,
            messages: fields.get_u8(),
            node: NodeId(fields.get_u64_le()),
            cluster: ClusterId(fields.get_u128_le()),
            storage: StorageId(fields.get_u128_le()),
            speaks: 0,
            advertised: String::new(),
            lineage: Lineage::default(),
            client_url: String::new(),
            registered: Registration::default(),
        };
        fields.advance(size_of::<u128>());
        if fields.is_empty() {
            return Ok(hello);
        }
        hello.speaks = fields.try_get_u16_le().map_err(|_| HelloError::NotAHello)?;
        hello.advertised = text(&mut fields, ADDRESS_BYTES_MAX).ok_or(HelloError::Address)?;
        if !fields.is_empty() {
            hello.lineage = lineage(&mut fields).ok_or(HelloError::Lineage)?;
        }
        if !fields.is_empty() {
            hello.client_url = text(&mut fields, CLIENT_URL_BYTES_MAX).ok_or(HelloError::ClientUrl)?;
        }
        if fields.len() >= REGISTERED_BYTES {
            let (storage, at) = (StorageId(fields.get_u128_le()), Index(fields.get_u64_le()));
            hello.registered = Registration { storage, at, is_committed: true };
        }
        Ok(hello)
    }
}

fn put_text(out: &mut BytesMut, text: &str, bytes_max: usize) {
    let text = Some(text.as_bytes()).filter(|text| text.len() <= bytes_max).unwrap_or_default();
    out.put_u16_le(text.len() as u16);
    out.put_slice(text);
}

fn lineage(fields: &mut &[u8]) -> Option<Lineage> {
    let known_at = Index(fields.try_get_u64_le().ok()?);
    let count = usize::from(fields.try_get_u16_le().ok()?);
    let ids =
        (1..=LINEAGE_MAX).contains(&count).then(|| (0..count).map(|_| fields.try_get_u128_le().ok().map(StorageId)));
    Some(Lineage { known_at, ids: ids?.collect::<Option<_>>()? })
}

/// Decodes a text. Nodes print and dial it, so it may have only ASCII letters, digits and punctuation.
fn text(fields: &mut &[u8], bytes_max: usize) -> Option<String> {
    let length = usize::from(fields.try_get_u16_le().ok()?);
    let (bytes, rest) = fields.split_at_checked(length)?;
    *fields = rest;
    let is_plain = bytes.len() <= bytes_max && bytes.iter().all(u8::is_ascii_graphic);
    is_plain.then(|| String::from_utf8_lossy(bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_come_out_as_they_went_in_wherever_the_stream_is_cut() {
        let mut stream = BytesMut::new();
        for body in [&b"one"[..], b"", b"three"] {
            append_frame(&mut stream, |out| out.put_slice(body));
        }
        for cut in 0..=stream.len() {
            let mut buffer = BytesMut::from(&stream[..cut]);
            let mut frames = Vec::new();
            while let Some(frame) = split_frame(&mut buffer, 5).unwrap() {
                frames.push(frame);
            }
            buffer.extend_from_slice(&stream[cut..]);
            while let Some(frame) = split_frame(&mut buffer, 5).unwrap() {
                frames.push(frame);
            }
            assert_eq!(frames, [&b"one"[..], b"", b"three"]);
        }
    }

    /// Attack: a length of 4 GiB, deep nesting, half a message.
    #[test]
    fn a_length_above_the_limit_is_refused_before_its_bytes_arrive() {
        let mut buffer = BytesMut::from(&u32::MAX.to_le_bytes()[..]);
        let refused = FrameError::TooLong { length_bytes: u64::from(u32::MAX), limit_bytes: 5 };
        assert_eq!(split_frame(&mut buffer, 5), Err(refused));
    }

    #[test]
    fn chunks_keep_order_and_do_not_copy_what_is_pushed() {
        let record = Bytes::from(vec![7; 100]);
        let mut chunks = Chunks::default();
        chunks.put(|out| out.put_slice(b"head"));
        chunks.push(record.clone());
        chunks.put(|out| out.put_slice(b"next"));
        chunks.put(|out| out.put_slice(b"more"));
        assert_eq!(chunks.len(), 112);
        let mut out = Vec::new();
        chunks.drain_into(&mut out);
        assert_eq!(out, [Bytes::from_static(b"head"), record.clone(), Bytes::from_static(b"nextmore")]);
        assert_eq!(out[1].as_ptr(), record.as_ptr());
        assert!(chunks.is_empty());
    }

    fn hello(advertised: &str) -> Hello {
        Hello {
            version: PROTOCOL_VERSION,
            kind: ConnectionKind::Bulk,
            messages: MESSAGES_VERSION,
            cluster: ClusterId(3),
            node: NodeId(2),
            storage: StorageId(5),
            speaks: 7,
            advertised: advertised.to_owned(),
            lineage: Lineage { known_at: Index(9), ids: vec![StorageId(5), StorageId(8)] },
            client_url: "http://h:2379".to_owned(),
            registered: Registration { storage: StorageId(4), at: Index(8), is_committed: true },
        }
    }

    fn body_of(hello: &Hello) -> Vec<u8> {
        let mut out = BytesMut::new();
        hello.encode(&mut out);
        out[FRAME_LENGTH_BYTES..].to_vec()
    }

    #[test]
    fn a_hello_reads_back_and_a_cut_or_foreign_one_does_not() {
        let hello = hello("n2.example:7101");
        let body = body_of(&hello);
        assert_eq!(Hello::decode(&body), Ok(hello));
        let (lineage_bytes, url_bytes) = (8 + 2 + 2 * 16, 2 + 13);
        let with_url = body.len() - REGISTERED_BYTES;
        let earlier = [HELLO_BYTES_MIN, with_url - url_bytes - lineage_bytes, with_url - url_bytes];
        for length in (0..with_url).filter(|length| !earlier.contains(length)) {
            Hello::decode(&body[..length]).expect_err("it is cut");
        }
        assert_eq!(Hello::decode(&[b'G'; HELLO_BYTES_MIN]), Err(HelloError::NotAHello));
        let mut unknown = body;
        unknown[6] = 9;
        assert_eq!(Hello::decode(&unknown), Err(HelloError::UnknownKind(9)));
    }

    #[test]
    fn hellos_of_earlier_and_later_versions_are_read() {
        let mut body = body_of(&hello("a:1"));
        let before_registered = Hello { registered: Registration::default(), ..hello("a:1") };
        assert_eq!(Hello::decode(&body[..body.len() - REGISTERED_BYTES]), Ok(before_registered.clone()));
        let without_lineage = Hello { lineage: Lineage::default(), client_url: String::new(), ..before_registered };
        assert_eq!(body_of(&without_lineage), body[..HELLO_BYTES_MIN + 4 + 3]);
        assert_eq!(Hello::decode(&body_of(&without_lineage)), Ok(without_lineage.clone()));
        let earliest = Hello { speaks: 0, advertised: String::new(), ..without_lineage };
        assert_eq!(Hello::decode(&body[..HELLO_BYTES_MIN]), Ok(earliest));
        body.extend_from_slice(b"what is not known yet");
        assert_eq!(Hello::decode(&body), Ok(hello("a:1")));
    }

    #[test]
    fn an_address_that_could_not_be_printed_or_is_too_long_never_arrives() {
        for bad in ["a\u{1b}[2J:1", "a b:1", "\u{e9}:1"] {
            assert_eq!(Hello::decode(&body_of(&hello(bad))), Err(HelloError::Address), "{bad:?}");
            let served = Hello { client_url: bad.to_owned(), ..hello("") };
            assert_eq!(Hello::decode(&body_of(&served)), Err(HelloError::ClientUrl), "{bad:?}");
        }
        let mut longest = hello(&"a".repeat(ADDRESS_BYTES_MAX));
        longest.lineage.ids.resize(LINEAGE_MAX, StorageId(1));
        longest.client_url = "u".repeat(CLIENT_URL_BYTES_MAX);
        assert!(body_of(&longest).len() <= HELLO_BYTES_MAX);
        longest.registered = Registration::default();
        assert_eq!(Hello::decode(&body_of(&longest)), Ok(longest.clone()), "there is no room for the registered start");
        let longest = longest.advertised;
        assert_eq!(Hello::decode(&body_of(&hello(&(longest + "a")))), Ok(hello("")));
    }
}
