//! The client's view of a session: it numbers the writes and remembers which of them are still awaited, so that the
//! client can send a write again without a second effect (R107).
//!
//! A write gets its number when it is first sent and keeps it for all attempts. The router decides whether to send it
//! again.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use raftctl_kv::codec::entry::append_session;
use raftctl_kv::state_machine::{SessionId, SessionTag};

pub(crate) struct Session {
    id: SessionId,
    /// The leader's time in the replicated log at which the session says that it was opened; none until a node has
    /// reported that time.
    opened_ms: Option<u64>,
    /// The lowest number whose answer is awaited.
    awaited_from: u64,
    /// Whether each number from `awaited_from` on is still awaited. It grows while the oldest write waits, up to
    /// `WINDOW_MAX`.
    awaited: VecDeque<bool>,
}

/// The number of a write within a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Numbered {
    pub session: SessionId,
    pub serial: u64,
    /// Length of the command before the number was appended.
    pub command_bytes: usize,
}

/// Maximum distance from the oldest awaited write to the newest: the number of answers that a cluster keeps for a
/// session.
pub(crate) const WINDOW_MAX: usize = 64 * 1024;

impl Session {
    /// A session whose id is this random number.
    pub(crate) fn new(random: u128) -> Session {
        Session::with_id(SessionId(random))
    }

    /// A session for the writes that a node passes on for clients of its etcd API.
    pub(crate) fn for_etcd_clients(random: u128) -> Session {
        Session::with_id(SessionId::for_etcd_clients(random))
    }

    fn with_id(id: SessionId) -> Session {
        Session { id, opened_ms: None, awaited_from: 1, awaited: VecDeque::new() }
    }

    /// The next session of the same client.
    pub(crate) fn next(&self, random: u128) -> Session {
        if self.id.is_for_etcd_clients() { Session::for_etcd_clients(random) } else { Session::new(random) }
    }

    pub(crate) fn id(&self) -> SessionId {
        self.id
    }

    /// Notes the log time that a node has reported. The latest one before the first write counts.
    pub(crate) fn learn(&mut self, log_time_ms: u64) {
        if self.awaited_from == 1 && self.awaited.is_empty() {
            self.opened_ms = self.opened_ms.max(Some(log_time_ms));
        }
    }

    pub(crate) fn knows_time(&self) -> bool {
        self.opened_ms.is_some()
    }

    /// Whether another write may get a number before the oldest one has its answer.
    pub(crate) fn has_room(&self) -> bool {
        self.awaited.len() < WINDOW_MAX
    }

    /// Gives a command the next number.
    pub(crate) fn number(&mut self, command: Bytes) -> (Bytes, Numbered) {
        let serial = self.awaited_from + self.awaited.len() as u64;
        self.awaited.push_back(true);
        let numbered = Numbered { session: self.id, serial, command_bytes: command.len() };
        (self.tag(command, numbered), numbered)
    }

    /// Appends the fields of this session to a command, in place of any that it has.
    pub(crate) fn tag(&self, mut command: Bytes, numbered: Numbered) -> Bytes {
        let opened_ms = self.opened_ms.expect("writes wait until a log time is known");
        let tag = SessionTag { session: self.id, serial: numbered.serial, awaited_from: self.awaited_from, opened_ms };
        command.truncate(numbered.command_bytes);
        extended(command, |out| append_session(tag, out))
    }

    /// Whether a write that was given up could take effect after the next one. The cluster discards it only if the next
    /// one says that neither it nor an earlier write is awaited.
    pub(crate) fn could_apply_later(&self, write: Numbered) -> bool {
        write.session == self.id && write.serial >= self.awaited_from
    }

    /// Notes that the caller has the outcome of a write.
    pub(crate) fn settle(&mut self, numbered: Numbered) {
        if numbered.session != self.id {
            return;
        }
        let at = usize::try_from(numbered.serial - self.awaited_from).expect("the window is short");
        self.awaited[at] = false;
        while self.awaited.front() == Some(&false) {
            self.awaited.pop_front();
            self.awaited_from += 1;
        }
    }
}

/// Appends to a command, without a copy if nothing shares it.
pub(crate) fn extended(command: Bytes, append: impl FnOnce(&mut BytesMut)) -> Bytes {
    let mut bytes = command.try_into_mut().unwrap_or_else(|shared| BytesMut::from(&shared[..]));
    append(&mut bytes);
    bytes.freeze()
}

#[cfg(test)]
mod tests {
    use raftctl_kv::codec::entry::{decode_write, encode_command};
    use raftctl_kv::state_machine::{Command, Operation};

    use super::*;

    fn command() -> Bytes {
        let mut out = BytesMut::new();
        encode_command(&Command { key: b"k".to_vec(), operation: Operation::Delete }, &mut out);
        out.freeze()
    }

    #[test]
    fn writes_are_numbered_from_one_and_say_which_answers_are_awaited() {
        let mut session = Session::new(7);
        assert!(!session.knows_time());
        session.learn(70);
        session.learn(50);
        let next = |session: &mut Session| {
            let (bytes, numbered) = session.number(command());
            let tag = decode_write(&bytes).unwrap().session.unwrap();
            assert_eq!((tag.session, tag.serial, tag.opened_ms), (session.id(), numbered.serial, 70));
            assert_eq!(bytes[..numbered.command_bytes], command());
            (numbered, tag.serial, tag.awaited_from)
        };
        let (first, ..) = next(&mut session);
        let (second, serial, awaited_from) = next(&mut session);
        assert_eq!((serial, awaited_from), (2, 1));
        session.settle(second);
        session.learn(90);
        let (third, serial, awaited_from) = next(&mut session);
        assert_eq!((serial, awaited_from), (3, 1), "the first one is awaited still");
        session.settle(first);
        let (_, serial, awaited_from) = next(&mut session);
        assert_eq!((serial, awaited_from), (4, 3));
        session.settle(third);
        session.settle(Numbered { session: SessionId(1), ..third });
        assert_eq!(session.awaited.len(), 1);
    }

    #[test]
    fn the_number_of_writes_after_the_oldest_unanswered_one_is_bounded() {
        let mut session = Session::new(7);
        session.learn(0);
        let (_, oldest) = session.number(command());
        while session.has_room() {
            let (_, numbered) = session.number(command());
            session.settle(numbered);
        }
        assert_eq!(session.awaited.len(), WINDOW_MAX);
        session.settle(oldest);
        assert!(session.has_room() && session.awaited.is_empty());
    }
}
