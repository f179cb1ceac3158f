//! Encrypts an object with AES-256-GCM, and binds it to its cluster and its name.
//!
//! Each object has a key of its own, derived from a random salt. So the number of objects has no limit, as it would
//! have with random nonces. `docs/internals/archive.md` describes the bytes.

use core::fmt::Display;

use data_encoding::HEXLOWER;
use raftctl_raft::ClusterId;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce};
use ring::rand::{SecureRandom as _, SystemRandom};
use ring::{digest, hkdf, hmac};

use crate::rules::names::Name;
use crate::rules::{ArchiveError, Result};

const MAGIC: &[u8] = b"RAFTARC\n";
const VERSION: u8 = 1;
const KEY_ID: core::ops::Range<usize> = 10..18;
const HEADER_BYTES: usize = 50;

const DAMAGED: &str = "it is truncated or changed, or has the content of another object";

/// It has no `Debug`, so that no message can contain it.
#[derive(Clone, PartialEq, Eq)]
struct Key([u8; 32]);

/// At least one key. The first one encrypts, and the others only open older objects.
#[derive(Clone, PartialEq, Eq)]
pub struct Keys(Vec<Key>);

impl Keys {
    /// Parses one key on each line.
    pub fn parse(text: &str) -> Option<Keys> {
        let keys: Vec<Key> = text.split_whitespace().map(Key::parse).collect::<Option<_>>()?;
        (!keys.is_empty()).then_some(Keys(keys))
    }

    /// The short name of each, as `key_id_in` returns it.
    pub fn ids(&self) -> Vec<String> {
        self.0.iter().map(|key| id_text(&key.id())).collect()
    }

    /// The one with this short name.
    pub fn only(&self, id: &str) -> Option<Keys> {
        self.0.iter().find(|key| id_text(&key.id()) == id).map(|key| Keys(vec![key.clone()]))
    }
}

fn id_text(id: &[u8]) -> String {
    HEXLOWER.encode(&id[..id.len().min(4)])
}

/// The short name of the key of an object; none unless it is encrypted.
pub fn key_id_in(object: &[u8]) -> Option<String> {
    object.get(KEY_ID).filter(|_| is_encrypted(object) == Some(true)).map(id_text)
}

impl Key {
    /// Parses 64 hexadecimal digits.
    fn parse(text: &str) -> Option<Key> {
        let digits: Vec<u32> = text.trim().chars().map(|digit| digit.to_digit(16)).collect::<Option<_>>()?;
        (digits.len() == 64).then(|| Key(core::array::from_fn(|at| (digits[2 * at] * 16 + digits[2 * at + 1]) as u8)))
    }

    /// Tells a wrong key from a damaged object.
    fn id(&self) -> [u8; 8] {
        let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.0), b"raftctl archive key id");
        *tag.as_ref().first_chunk().expect("a tag has 32 bytes")
    }

    fn cipher(&self, header: &[u8]) -> (LessSafeKey, Nonce) {
        let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, &header[KEY_ID.end..HEADER_BYTES]).extract(&self.0);
        let key = secret.expand(&[b"raftctl archive object"], &AES_256_GCM).expect("a key is short enough");
        (LessSafeKey::new(key.into()), Nonce::assume_unique_for_key([0; 12]))
    }
}

fn associated_data(object: &[u8], cluster: ClusterId, name: impl Display) -> Vec<u8> {
    [&object[..HEADER_BYTES], format!("{cluster}/{name}").as_bytes()].concat()
}

fn checksum(associated: &[u8], content: &[u8]) -> digest::Digest {
    let mut context = digest::Context::new(&digest::SHA256);
    context.update(associated);
    context.update(content);
    context.finish()
}

pub fn seal(keys: Option<&Keys>, cluster: ClusterId, name: impl Display, content: &[u8]) -> Result<Vec<u8>> {
    let key = keys.map(|keys| &keys.0[0]);
    let key_id = key.map(Key::id).unwrap_or_default();
    // A generator in this process would repeat its salts in each copy of a resumed virtual machine.
    let mut salt = [0; 32];
    SystemRandom::new().fill(&mut salt).map_err(|_| {
        ArchiveError::unavailable("the system gives no random numbers", "allow the system call getrandom")
    })?;
    let mut object = Vec::with_capacity(HEADER_BYTES + content.len() + digest::SHA256_OUTPUT_LEN);
    for field in [MAGIC, &[VERSION, u8::from(key.is_some())], &key_id, &salt, content] {
        object.extend_from_slice(field);
    }
    let associated = associated_data(&object, cluster, name);
    match key.map(|key| key.cipher(&object)) {
        Some((cipher, nonce)) => {
            let tag = cipher.seal_in_place_separate_tag(nonce, Aad::from(associated), &mut object[HEADER_BYTES..]);
            object.extend_from_slice(tag.expect("an object is far below the limit of the cipher").as_ref());
        }
        None => object.extend_from_slice(checksum(&associated, content).as_ref()),
    }
    Ok(object)
}

/// Whether the object that begins with these bytes is encrypted; none if they do not begin an object.
pub fn is_encrypted(start: &[u8]) -> Option<bool> {
    start.strip_prefix(MAGIC)?.get(1).map(|flag| *flag == 1)
}

/// The length of an encrypted object with this much content.
pub fn encrypted_bytes(content_bytes: u64) -> u64 {
    content_bytes.saturating_add((HEADER_BYTES + AES_256_GCM.tag_len()) as u64)
}

/// With a key, an unencrypted object is refused, because anybody could have written it.
pub fn open(keys: Option<&Keys>, cluster: ClusterId, name: Name, object: Vec<u8>) -> Result<Vec<u8>> {
    unseal(keys, cluster, name, object).map_err(|flaw| match flaw {
        Flaw::Damaged => ArchiveError::Damaged(name, DAMAGED),
        Flaw::Newer => ArchiveError::Newer(name),
        Flaw::WrongKey(how) => ArchiveError::WrongKey(name, how),
    })
}

/// Why an object does not open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Flaw {
    #[error("is damaged: {DAMAGED}")]
    Damaged,
    #[error("was written by a newer version of raftctl")]
    Newer,
    #[error("{0}")]
    WrongKey(&'static str),
}

/// As `open`, also for the objects that have no `Name`.
pub fn unseal(
    keys: Option<&Keys>,
    cluster: ClusterId,
    name: impl Display,
    mut object: Vec<u8>,
) -> Result<Vec<u8>, Flaw> {
    if object.len() < HEADER_BYTES || !object.starts_with(MAGIC) {
        return Err(Flaw::Damaged);
    }
    if object[8] > VERSION {
        return Err(Flaw::Newer);
    }
    let associated = associated_data(&object, cluster, name);
    let wrong_key = |how| Err(Flaw::WrongKey(how));
    let key = keys.map(|keys| keys.0.iter().find(|key| object[KEY_ID] == key.id()).unwrap_or(&keys.0[0]));
    let length = match (key, object[9]) {
        (Some(key), 1) if object[KEY_ID] == key.id() => {
            let (cipher, nonce) = key.cipher(&object);
            cipher
                .open_in_place(nonce, Aad::from(associated), &mut object[HEADER_BYTES..])
                .ok()
                .map(|content| content.len())
        }
        (None, 0) => {
            let parts = object[HEADER_BYTES..].split_last_chunk::<32>();
            parts
                .filter(|(content, sum)| checksum(&associated, content).as_ref() == &sum[..])
                .map(|(content, _)| content.len())
        }
        (Some(_), 1) => return wrong_key("is encrypted with another key"),
        (Some(_), 0) => return wrong_key("is not encrypted, but a key was given"),
        (None, 1) => return wrong_key("is encrypted, but no key was given"),
        _ => None,
    };
    object.truncate(HEADER_BYTES + length.ok_or(Flaw::Damaged)?);
    object.drain(..HEADER_BYTES);
    Ok(object)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_opens_only_unchanged_with_its_key_and_under_its_name() {
        let (keys, cluster) = ([None, Some(&Keys(vec![Key([1; 32])])), Some(&Keys(vec![Key([2; 32])]))], ClusterId(7));
        for key in keys {
            let object = seal(key, cluster, Name::Head, b"content").unwrap();
            assert_eq!(object.windows(7).any(|bytes| bytes == b"content"), key.is_none());
            for other in keys {
                assert_eq!(
                    open(other, cluster, Name::Head, object.clone()).ok(),
                    (other == key).then(|| b"content".to_vec())
                );
            }
            assert!(open(key, ClusterId(8), Name::Head, object.clone()).is_err());
            assert!(open(key, cluster, Name::Log(Default::default()), object.clone()).is_err());
            for at in 0..object.len() {
                let mut changed = object.clone();
                changed[at] ^= 1;
                assert!(open(key, cluster, Name::Head, changed).is_err(), "byte {at}");
                assert!(open(key, cluster, Name::Head, object[..at].to_vec()).is_err(), "length {at}");
            }
        }
    }

    #[test]
    fn the_first_key_encrypts_and_all_decrypt() {
        let (old, new) = ("01".repeat(32), "02".repeat(32));
        let keys = |text: &str| Keys::parse(text).unwrap();
        let both = keys(&format!("{new}\r\n{old}\n"));
        let opens = |with: &Keys, by: &Keys| {
            open(Some(with), ClusterId(7), Name::Head, seal(Some(by), ClusterId(7), Name::Head, b"x").unwrap()).is_ok()
        };
        assert!(opens(&both, &keys(&old)) && opens(&keys(&new), &both) && !opens(&keys(&old), &both));
    }
}
