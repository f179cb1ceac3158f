//! Images for the tests of modules that store images without reading them.

use bytes::BytesMut;
use raftctl_raft::ENTRY_VERSION_NEWEST;

use super::super::entry::{append_session, decode_stamp, decode_write, encode_command};
use super::super::record::{Kind, RECORD_HEADER_BYTES, RecordHeader};
use super::Image;
use crate::state_machine::{Command, Operation, SessionId, SessionLimits, SessionTag, StateMachine};

/// The state before the first entry of a log.
pub fn empty(value_bytes_max: u64) -> Image {
    StateMachine::new(value_bytes_max, SessionLimits::default())
}

/// `empty` in a cluster whose members all run this program.
pub fn newest(value_bytes_max: u64) -> Image {
    let mut image = empty(value_bytes_max);
    image.set_entry_version(ENTRY_VERSION_NEWEST);
    image
}

/// Appends the payload of an entry that puts a value.
pub fn put(key: &[u8], value: Vec<u8>, out: &mut BytesMut) {
    encode_command(&Command { key: key.to_vec(), operation: Operation::Put { value } }, out);
}

/// Applies one record. The image must be as of the entry before it.
pub fn apply(image: &mut Image, record: &[u8]) {
    let header = RecordHeader::read(record, raftctl_raft::Index(0)).expect("a whole record was made");
    let (index, payload) = (header.id.index.0, &record[RECORD_HEADER_BYTES..]);
    match header.kind {
        Kind::Command => {
            let write = decode_write(payload).expect("a known payload was made");
            image.apply(index, header.id.term.0, write);
        }
        Kind::Tick => image.skip(index, decode_stamp(payload).expect("a stamp was made")),
        _ => image.skip(index, 0),
    }
}

/// Makes the command in `out` the first write of a session of its own.
pub fn in_session(id: u128, out: &mut BytesMut) {
    append_session(SessionTag { session: SessionId(id), serial: 1, awaited_from: 1, opened_ms: 0 }, out);
}

/// A role as older releases of etcd can store it.
pub fn add_role_for_empty_key(image: &mut Image, name: &str) {
    use crate::state_machine::{Access, KeyRange, Permission, Role, Users};
    let role = Role::new(vec![Permission::new(KeyRange::new("", [0]), Access::Read)]);
    image.set_users(Some(Users::restore([0, 1, 0], [].into(), [(name.to_owned(), role)].into()).into()));
}
