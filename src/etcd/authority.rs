//! Replaces an invalid `:authority` in HTTP/2 requests, before the HTTP/2 library refuses them.
//!
//! Version 3.5.0 of etcd's Go client sends `#initially=[…]`, and `etcdctl` 3.4 sends whole URLs. etcd ignores the field.
//! The replacement has as many bytes as the encoded value, so frames keep their length. It is never longer than the
//! decoded value, so the header table of the node (RFC 7541) keeps every entry that the table of the client has.

use core::ops::Range;
use core::pin::Pin;
use core::task::{Context, Poll, ready};
use std::io;

use hyper::http::uri::Authority;
use tokio::io::{AsyncRead, ReadBuf};

/// Beginning of every HTTP/2 connection. After this many bytes the version of HTTP is known.
pub const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Length of the head of a frame, and of the largest payload that the node accepts.
const HEAD_BYTES: usize = 9;
const PAYLOAD_BYTES_MAX: usize = 16 * 1024;

/// The kind of frame that begins a request, and its flags that put bytes before the fields.
const HEADERS: u8 = 1;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

/// Characters whose Huffman codes have 5, 6, … 13 bits, in the order of these codes (RFC 7541, appendix B). They include
/// all characters of URLs.
const BY_CODE_LENGTH: [&[u8]; 9] = [
    b"012aceiost",
    b" %-./3456789=A_bdfghlmnpru",
    b":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz",
    b"&*,;XZ",
    b"",
    b"!\"()?",
    b"'+|",
    b"#>",
    b"\0$@[]~",
];

/// The state of one connection.
#[derive(Default)]
pub struct AuthorityRepair {
    position: Position,
    /// Bytes that were read, but not passed on. The first `ready_bytes` are repaired; an incomplete frame follows.
    held: Vec<u8>,
    ready_bytes: usize,
}

#[derive(Clone, Copy)]
enum Position {
    /// After this many bytes of the preface.
    Preface(usize),
    /// This many bytes before the next frame.
    BeforeFrame(usize),
    OtherProtocol,
}

impl Default for Position {
    fn default() -> Position {
        Position::Preface(0)
    }
}

impl AuthorityRepair {
    /// As `AsyncRead::poll_read` of `stream`.
    pub fn poll_read(
        &mut self,
        stream: &mut (impl AsyncRead + Unpin),
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        while self.ready_bytes == 0 {
            ready!(Pin::new(&mut *stream).poll_read(cx, buf))?;
            let new = &mut buf.filled_mut()[before..];
            if new.is_empty() {
                return Poll::Ready(Ok(()));
            }
            let passed = if self.held.is_empty() { self.position.repair(new) } else { 0 };
            self.held.extend_from_slice(&new[passed..]);
            buf.set_filled(before + passed);
            if passed > 0 {
                return Poll::Ready(Ok(()));
            }
            self.ready_bytes = self.position.repair(&mut self.held);
        }
        let count = self.ready_bytes.min(buf.remaining());
        buf.put_slice(&self.held[..count]);
        self.held = self.held.split_off(count);
        self.ready_bytes -= count;
        Poll::Ready(Ok(()))
    }
}

impl Position {
    /// Repairs the next bytes, and returns how many are done. The others begin a frame that is not complete.
    fn repair(&mut self, bytes: &mut [u8]) -> usize {
        let mut done = 0;
        while let rest @ [_, ..] = &mut bytes[done..] {
            let (next, used) = match *self {
                Position::OtherProtocol => return bytes.len(),
                Position::Preface(at) if rest[0] != PREFACE[at] => (Position::OtherProtocol, 0),
                Position::Preface(at) if at + 1 < PREFACE.len() => (Position::Preface(at + 1), 1),
                Position::Preface(_) => (Position::BeforeFrame(0), 1),
                Position::BeforeFrame(0) => {
                    let Some(&[a, b, c, kind, flags, ..]) = rest.first_chunk::<HEAD_BYTES>() else { break };
                    let length = u32::from_be_bytes([0, a, b, c]) as usize;
                    if kind == HEADERS && length <= PAYLOAD_BYTES_MAX {
                        let Some(payload) = rest.get_mut(HEAD_BYTES..HEAD_BYTES + length) else { break };
                        repair_fields(
                            payload,
                            usize::from(flags & PADDED != 0) + 5 * usize::from(flags & PRIORITY != 0),
                        );
                    }
                    (Position::BeforeFrame(length), HEAD_BYTES)
                }
                Position::BeforeFrame(left) => {
                    (Position::BeforeFrame(left.saturating_sub(rest.len())), left.min(rest.len()))
                }
            };
            (*self, done) = (next, done + used);
        }
        done
    }
}

/// Goes through the fields from `at` on, up to a new `:authority` or the end. The library finds all other mistakes.
fn repair_fields(block: &mut [u8], mut at: usize) -> Option<()> {
    loop {
        let (has_value, index_bits) = match *block.get(at)? {
            0x80.. => (false, 7),
            0x40.. => (true, 6),
            // A new size of the table.
            0x20.. => (false, 5),
            _ => (true, 4),
        };
        let index = integer(block, &mut at, index_bits)?;
        if !has_value {
            continue;
        }
        let is_authority = match index {
            0 => Text::read(block, &mut at)?.decoded(block).is_some_and(|name| name == b":authority"),
            index => index == 1,
        };
        let value = Text::read(block, &mut at)?;
        if is_authority {
            let decoded = value.decoded(block)?;
            if Authority::try_from(&decoded[..]).is_err() && value.bytes.len() <= decoded.len() {
                block[value.start] &= 0x7f;
                block[value.bytes].fill(b'x');
            }
            return Some(());
        }
    }
}

/// Reads an integer that begins in the lowest `bits` of a byte.
fn integer(block: &[u8], at: &mut usize, bits: u32) -> Option<usize> {
    let mut next = || block.get(core::mem::replace(at, *at + 1)).map(|byte| usize::from(*byte));
    let full = (1 << bits) - 1;
    let mut number = next()? & full;
    if number < full {
        return Some(number);
    }
    for shift in [0, 7, 14] {
        let byte = next()?;
        number += (byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

/// The place of a name or a value. Its first bit says whether it is in Huffman code.
struct Text {
    start: usize,
    bytes: Range<usize>,
}

impl Text {
    fn read(block: &[u8], at: &mut usize) -> Option<Text> {
        let start = *at;
        let length = integer(block, at, 7)?;
        let bytes = *at..*at + length;
        *at = bytes.end;
        (bytes.end <= block.len()).then_some(Text { start, bytes })
    }

    /// None if it has a character that is not in `BY_CODE_LENGTH`.
    fn decoded(&self, block: &[u8]) -> Option<Vec<u8>> {
        let bytes = &block[self.bytes.clone()];
        if block[self.start] < 0x80 {
            return Some(bytes.to_vec());
        }
        // The code is canonical: `rank` counts the codes of this length that come before the bits so far.
        let (mut decoded, mut rank, mut length) = (Vec::new(), 0, 0_usize);
        for bit in bytes.iter().flat_map(|byte| (0..8).rev().map(move |at| usize::from(byte >> at & 1))) {
            (rank, length) = (2 * rank + bit, length + 1);
            let Some(row) = length.checked_sub(5) else { continue };
            let characters = BY_CODE_LENGTH.get(row)?;
            match characters.get(rank) {
                Some(character) => {
                    decoded.push(*character);
                    (rank, length) = (0, 0);
                }
                None => rank -= characters.len(),
            }
        }
        Some(decoded)
    }
}

#[cfg(test)]
mod tests {
    use core::task::Waker;

    use proptest::prelude::*;

    use super::*;

    /// `www.example.com` in Huffman code, from RFC 7541, C.4.1.
    const VALID: &[u8] = b"\x8c\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff";

    /// `https://www.example.com`, from C.6.1.
    const URL: &[u8] = b"\x91\x9d\x29\xad\x17\x18\x63\xc7\x8f\x0b\x97\xc8\xe9\xae\x82\xae\x43\xd3";

    fn frame(kind: u8, payload: &[u8]) -> Vec<u8> {
        [&u32::try_from(payload.len()).unwrap().to_be_bytes()[1..], &[kind, 4, 0, 0, 0, 1], payload].concat()
    }

    /// What the library gets if it reads at most `size` bytes at a time.
    fn passed_on(mut sent: &[u8], size: usize) -> Vec<u8> {
        let (mut repair, mut all, mut room) = (AuthorityRepair::default(), Vec::new(), vec![0; size]);
        loop {
            let mut buf = ReadBuf::new(&mut room);
            assert!(repair.poll_read(&mut sent, &mut Context::from_waker(Waker::noop()), &mut buf).is_ready());
            match buf.filled() {
                [] => return all,
                new => all.extend(new),
            }
        }
    }

    #[test]
    fn only_an_invalid_authority_changes_however_the_bytes_are_divided() {
        let request = |authority: &[u8]| frame(HEADERS, &[b"\x83\x86\x44\x02/a\x41", authority, b"\x90"].concat());
        let connection = |url: &[u8], list: &[u8]| {
            [&PREFACE[..], &frame(4, b""), &request(VALID), &frame(0, &request(URL)), &request(url), &request(list)]
                .concat()
        };
        let (sent, expected) = (connection(URL, b"\x05#a=[]"), connection(b"\x11xxxxxxxxxxxxxxxxx", b"\x05xxxxx"));
        for size in 1..=sent.len() {
            assert_eq!(passed_on(&sent, size), expected, "in parts of {size}");
        }
        assert_eq!(passed_on(b"POST / HTTP/1.1\r\n", 3), b"POST / HTTP/1.1\r\n");
    }

    proptest! {
        #[test]
        fn any_frame_keeps_its_length(payload in proptest::collection::vec(any::<u8>(), 0..40), first in 0..0x42_u8) {
            let sent = [&PREFACE[..], &frame(HEADERS, &[&[first], &payload[..]].concat())].concat();
            prop_assert_eq!(passed_on(&sent, 7).len(), sent.len());
        }
    }
}
