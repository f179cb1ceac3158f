//! The fields of a command that say who wrote it. The node that has authenticated the client appends them.

use bytes::{BufMut, BytesMut};
use prost::encoding::encode_varint;

use super::{EntryError, decode_fields, usual_put};
use crate::state_machine::Prefixes;

/// Protobuf keys of the byte strings with the numbers 40 and 41.
const AUTHOR_KEY: [u8; 2] = [0xc2, 0x02];
const PREFIXES_KEY: [u8; 2] = [0xca, 0x02];

/// Appends the name of the author to an encoded command.
pub fn append_author(name: &str, out: &mut BytesMut) {
    append_field(AUTHOR_KEY, name.as_bytes(), out);
}

/// Appends the prefixes of a limited author, against which every replica then checks the request.
pub fn append_prefixes(prefixes: &Prefixes, out: &mut BytesMut) {
    append_field(PREFIXES_KEY, prefixes.as_bytes(), out);
}

/// The author of a command; none if it was written before entry version 14.
pub fn author_of(payload: &[u8]) -> Option<&str> {
    core::str::from_utf8(decode_fields(payload).ok()?.author?).ok()
}

/// What `append_prefixes` has appended.
pub fn prefixes_of(payload: &[u8]) -> Option<Prefixes> {
    decode_fields(payload).ok()?.prefixes()
}

/// Whether a command already has one of these fields.
///
/// # Errors
/// The command is malformed. Nothing may be appended then, because an unfinished field would swallow it.
#[inline]
pub fn has_author(payload: &[u8]) -> Result<bool, EntryError> {
    match usual_put(payload).map_or(payload, |(_, _, rest)| rest) {
        [] => Ok(false),
        rest => decode_fields(rest).map(|fields| fields.author.or(fields.prefixes).is_some()),
    }
}

/// Whether the end of a payload is empty or only names the author, which does not matter for applying it.
#[inline(always)]
pub(super) fn is_at_most_author(rest: &[u8]) -> bool {
    match rest.strip_prefix(&AUTHOR_KEY) {
        Some([length @ ..0x80, name @ ..]) => usize::from(*length) == name.len(),
        _ => rest.is_empty(),
    }
}

fn append_field(key: [u8; 2], bytes: &[u8], out: &mut BytesMut) {
    out.put_slice(&key);
    encode_varint(bytes.len() as u64, out);
    out.put_slice(bytes);
}

#[cfg(test)]
mod tests {
    use super::super::{append_stamp, decode_command, encode_command, encode_store_request, plain_put};
    use super::*;
    use crate::state_machine::{
        Command, ENTRY_VERSION_OF_AUTHORS, LeaseId, Operation, Put, SessionLimits, StateMachine, StoreRequest, Txn,
        TxnStep,
    };

    #[test]
    fn a_put_with_an_author_keeps_the_fast_path() {
        let mut payload = BytesMut::new();
        encode_command(&Command { key: b"k".into(), operation: Operation::Put { value: b"v".into() } }, &mut payload);
        assert_eq!(has_author(&payload), Ok(false));
        append_author("shop", &mut payload);
        assert_eq!((plain_put(&payload), has_author(&payload)), (Some((&b"k"[..], &b"v"[..])), Ok(true)));
        append_stamp(7, &mut payload);
        assert_eq!((plain_put(&payload), author_of(&payload)), (None, Some("shop")));
    }

    #[test]
    fn prefixes_protect_a_lease_only_once_every_member_checks_them() {
        let id = LeaseId(7);
        let put = TxnStep::Put(Put { lease: Some(id), ..Put::new("billing/rate", "19") });
        let requests = [
            ("billing/", StoreRequest::GrantLease { id, ttl_ms: 1_000 }),
            ("billing/", StoreRequest::Txn(Txn::new(Vec::new(), vec![put], Vec::new()))),
            ("shop/", StoreRequest::RevokeLease { id }),
        ];
        for (version, keys_left) in [(ENTRY_VERSION_OF_AUTHORS - 1, 0), (ENTRY_VERSION_OF_AUTHORS, 1)] {
            let mut machine = StateMachine::new(1024, SessionLimits::default());
            machine.set_entry_version(version);
            for (revision, (prefix, request)) in (1..).zip(&requests) {
                let mut payload = BytesMut::new();
                encode_store_request(request, &mut payload);
                append_prefixes(&Prefixes::new([*prefix]).unwrap(), &mut payload);
                decode_command(&payload).unwrap().apply(&mut machine, revision, 1, &payload);
            }
            assert_eq!(machine.map().len(), keys_left, "entry version {version}");
        }
    }
}
