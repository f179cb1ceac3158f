//! Segments carry the stream of a client over TLS, together with the signals that QUIC has and TCP lacks.
//!
//! ```text
//!  0      1        4
//!  | kind | length | body: `length` bytes …        all numbers little-endian
//! ```
//!
//! Segments lie below frames, so a signal need not wait for the end of a long frame.

use bytes::{Buf as _, BytesMut};

pub const SEGMENT_HEADER_BYTES: usize = 4;

/// Longest body of a signal.
const SIGNAL_BYTES_MAX: usize = 1_024;

const DATA: u8 = 0;
const PING: u8 = 1;
const RESET: u8 = 2;
const CLOSE: u8 = 3;

/// A segment that is not a part of the stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Signal {
    /// The node is alive, but has no answer yet.
    Ping,
    /// The node has read this many requests, and reads no more.
    Reset {
        requests: u64,
    },
    Close {
        code: u32,
        because: String,
    },
}

/// The rest of the connection cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a segment of kind {kind} cannot have {length_bytes} bytes")]
pub struct SegmentError {
    kind: u8,
    length_bytes: usize,
}

/// The header before this many bytes of the stream.
pub fn data_header(length_bytes: usize) -> [u8; SEGMENT_HEADER_BYTES] {
    header(DATA, length_bytes)
}

fn header(kind: u8, length_bytes: usize) -> [u8; SEGMENT_HEADER_BYTES] {
    assert!(length_bytes < 1 << 24, "the length of a segment has three bytes");
    ((length_bytes as u32) << 8 | u32::from(kind)).to_le_bytes()
}

impl Signal {
    /// The whole segment. A long reason is cut off.
    pub fn encode(&self) -> Vec<u8> {
        let (kind, mut body) = match self {
            Signal::Ping => (PING, Vec::new()),
            Signal::Reset { requests } => (RESET, requests.to_le_bytes().to_vec()),
            Signal::Close { code, because } => (CLOSE, [&code.to_le_bytes(), because.as_bytes()].concat()),
        };
        body.truncate(SIGNAL_BYTES_MAX);
        [&header(kind, body.len())[..], &body].concat()
    }

    /// A kind of a later version counts as a ping.
    fn decode(kind: u8, mut body: &[u8]) -> Option<Signal> {
        Some(match kind {
            RESET => Signal::Reset { requests: body.try_get_u64_le().ok()? },
            CLOSE => Signal::Close { code: body.try_get_u32_le().ok()?, because: String::from_utf8_lossy(body).into() },
            _ => Signal::Ping,
        })
    }
}

/// Reads segments from pieces of any size.
#[derive(Debug, Default)]
pub struct SegmentReader {
    /// Bytes of the stream that come before the next header.
    data_left: usize,
    /// The incomplete header or signal.
    partial: Vec<u8>,
}

impl SegmentReader {
    /// Consumes `input` up to its end or the next signal, and appends the bytes of the stream to `data`.
    ///
    /// # Errors
    /// A signal is too long or too short.
    pub fn read(&mut self, input: &mut &[u8], data: &mut BytesMut) -> Result<Option<Signal>, SegmentError> {
        loop {
            let piece = take_up_to(input, self.data_left);
            data.extend_from_slice(piece);
            self.data_left -= piece.len();
            if !self.collect(input, SEGMENT_HEADER_BYTES) {
                return Ok(None);
            }
            let (kind, length_bytes) = (self.partial[0], (&self.partial[1..]).get_uint_le(3) as usize);
            if kind == DATA {
                self.data_left = length_bytes;
                self.partial.clear();
                continue;
            }
            let error = SegmentError { kind, length_bytes };
            if length_bytes > SIGNAL_BYTES_MAX {
                return Err(error);
            }
            if !self.collect(input, SEGMENT_HEADER_BYTES + length_bytes) {
                return Ok(None);
            }
            let signal = Signal::decode(kind, &self.partial[SEGMENT_HEADER_BYTES..]);
            self.partial.clear();
            return signal.map(Some).ok_or(error);
        }
    }

    /// Returns whether `partial` has reached this length.
    fn collect(&mut self, input: &mut &[u8], length: usize) -> bool {
        self.partial.extend_from_slice(take_up_to(input, length.saturating_sub(self.partial.len())));
        self.partial.len() >= length
    }
}

fn take_up_to<'a>(input: &mut &'a [u8], length: usize) -> &'a [u8] {
    let (piece, rest) = input.split_at(length.min(input.len()));
    *input = rest;
    piece
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn read_in_pieces(bytes: &[u8], size: usize) -> Result<(Vec<u8>, Vec<Signal>), SegmentError> {
        let (mut reader, mut data, mut signals) = (SegmentReader::default(), BytesMut::new(), Vec::new());
        for mut piece in bytes.chunks(size) {
            while let Some(signal) = reader.read(&mut piece, &mut data)? {
                signals.push(signal);
            }
        }
        Ok((data.to_vec(), signals))
    }

    proptest! {
        #[test]
        fn data_and_signals_read_back_from_pieces_of_any_size(data: Vec<u8>, because: String, size in 1..99_usize) {
            let signals = vec![Signal::Ping, Signal::Reset { requests: 7 }, Signal::Close { code: 2, because }];
            let after_data = |signal: &Signal| [&data_header(data.len())[..], &data, &signal.encode()].concat();
            let bytes: Vec<u8> = signals.iter().flat_map(after_data).collect();
            prop_assert_eq!(read_in_pieces(&bytes, size), Ok((data.repeat(3), signals)));
        }

        #[test]
        fn any_bytes_are_read_or_refused(bytes in proptest::collection::vec(prop_oneof![Just(0), 0..9_u8], 0..99)) {
            prop_assert_eq!(read_in_pieces(&bytes, 1), read_in_pieces(&bytes, 99));
        }
    }
}
