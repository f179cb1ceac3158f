//! Join tokens: one line of text with which a joining node and the cluster authenticate each other.
//!
//! ```text
//! raftctl1.<base64url of: id 8 | secret 16 | hash of the authority's key 32 | addresses, with commas | CRC-32 4>
//! ```
//!
//! The checksum shows whether a refused token was cut or mistyped, without a request to the cluster. A token is a
//! secret: `Debug` does not show it.

use core::fmt;
use core::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Buf;
use raftctl_raft::InvitationId;

/// Beginning of every token, with the version.
const START: &str = "raftctl1.";

/// Length of a secret in bytes, long enough that nobody can guess it.
pub const SECRET_BYTES: usize = 16;

const HASH_BYTES: usize = 32;
const CHECK_BYTES: usize = 4;

/// Longest token that is read, in characters: room for the addresses of the largest cluster.
pub const TOKEN_CHARACTERS_MAX: usize = 8 * 1024;

/// Everything that a joining node needs to know.
#[derive(Clone, PartialEq, Eq)]
pub struct Token {
    pub id: InvitationId,
    pub secret: [u8; SECRET_BYTES],
    /// SHA-256 of the public key of the cluster's authority.
    pub authority: [u8; HASH_BYTES],
    /// `host:port` of members, at least one.
    pub addresses: Vec<String>,
}

/// Why a text is not a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    #[error("a token starts with {START}")]
    Start,
    #[error("the token is incomplete or was changed")]
    Damaged,
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = Vec::new();
        bytes.extend_from_slice(&self.id.0.to_le_bytes());
        bytes.extend_from_slice(&self.secret);
        bytes.extend_from_slice(&self.authority);
        bytes.extend_from_slice(self.addresses.join(",").as_bytes());
        let check = crc32fast::hash(&bytes);
        bytes.extend_from_slice(&check.to_le_bytes());
        write!(f, "{START}{}", URL_SAFE_NO_PAD.encode(bytes))
    }
}

impl FromStr for Token {
    type Err = TokenError;

    fn from_str(text: &str) -> Result<Token, TokenError> {
        let text = text.trim();
        let encoded = text.strip_prefix(START).ok_or(TokenError::Start)?;
        if text.len() > TOKEN_CHARACTERS_MAX {
            return Err(TokenError::Damaged);
        }
        let bytes = URL_SAFE_NO_PAD.decode(encoded).map_err(|_| TokenError::Damaged)?;
        let (body, mut check) =
            bytes.split_last_chunk::<CHECK_BYTES>().map_or((&[][..], &[][..]), |(a, b)| (a, &b[..]));
        let is_whole = body.len() > size_of::<u64>() + SECRET_BYTES + HASH_BYTES;
        if !is_whole || crc32fast::hash(body) != check.get_u32_le() {
            return Err(TokenError::Damaged);
        }
        let mut rest = body;
        let id = InvitationId(rest.get_u64_le());
        let (mut secret, mut authority) = ([0; SECRET_BYTES], [0; HASH_BYTES]);
        rest.copy_to_slice(&mut secret);
        rest.copy_to_slice(&mut authority);
        let addresses = core::str::from_utf8(rest).map_err(|_| TokenError::Damaged)?;
        Ok(Token { id, secret, authority, addresses: addresses.split(',').map(str::to_owned).collect() })
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Token({} for {})", self.id, self.addresses.join(","))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn token() -> Token {
        let addresses = vec!["10.0.0.1:7101".to_owned(), "[::1]:7102".to_owned()];
        Token { id: InvitationId(7), secret: [9; SECRET_BYTES], authority: [3; HASH_BYTES], addresses }
    }

    /// Attack: a token is cut or changed.
    #[test]
    fn a_token_is_read_as_it_was_written_and_every_change_is_noticed() {
        let text = token().to_string();
        assert_eq!(format!(" {text}\n").parse(), Ok(token()));
        for at in START.len()..text.len() {
            let mut changed = text.clone().into_bytes();
            changed[at] = if changed[at] == b'A' { b'B' } else { b'A' };
            let changed = String::from_utf8(changed).expect("it is still ASCII");
            assert_eq!(changed.parse::<Token>(), Err(TokenError::Damaged), "character {at}");
            assert_eq!(text[..at].parse::<Token>(), Err(TokenError::Damaged), "cut at {at}");
        }
        assert_eq!("abc".parse::<Token>(), Err(TokenError::Start));
    }

    #[test]
    fn a_secret_is_not_shown() {
        let shown = format!("{:?}", token());
        assert!(!shown.contains('9') && shown.contains("10.0.0.1:7101"), "{shown}");
    }

    proptest! {
        #[test]
        fn any_text_is_read_or_refused(text in "\\PC*") {
            prop_assert!(text.parse::<Token>().is_err());
            let marked = [START, &text].concat();
            prop_assert!(marked.parse::<Token>().is_err());
        }
    }
}
