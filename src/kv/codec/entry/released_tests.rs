//! Writes and applies random logs of every entry version, and compares their bytes, states and answers with digests
//! from the released program. They must be the same, because old and new nodes compare digests and exchange snapshots
//! during an upgrade.

use core::convert::Infallible;

use bytes::BytesMut;
use rapidhash::v3::rapidhash_v3;

use crate::codec::entry::{
    append_session, append_stamp, decode_command, encode_store_request, encode_update, plain_put,
};
use crate::codec::snapshot::{ImageDecoder, encode_image};
use crate::state_machine::{
    Applied, Command, Compare, CompareTo, Condition, DeleteRange, Expect, HistoryLimits, KeyRange, LeaseId, Operation,
    Order, Put, RangeQuery, Relation, SessionId, SessionLimits, SessionTag, StateMachine, Step, StoreRequest, Test,
    Transaction, Txn, TxnStep, Update,
};

const VALUE_BYTES_MAX: u64 = 24;

/// A log that is written and applied at the same time.
struct Log {
    random: u64,
    entry_version: u16,
    machine: StateMachine,
    /// Payload of the newest write.
    payload: BytesMut,
    /// Newest number in each session, and the log time at which it began.
    sessions: [(u64, u64); 4],
}

impl Log {
    fn new(seed: u64, entry_version: u16) -> Log {
        let (sessions, history) = match seed % 2 {
            0 => (SessionLimits::default(), HistoryLimits::default()),
            _ => (SessionLimits::tiny(), HistoryLimits::tiny()),
        };
        let mut machine = StateMachine::new(VALUE_BYTES_MAX, sessions).with_history(history);
        machine.set_entry_version(entry_version);
        Log { random: seed, entry_version, machine, payload: BytesMut::new(), sessions: [(0, 0); 4] }
    }

    /// Applies the next entry. Gives the answer to a write.
    fn step(&mut self) -> Option<Applied> {
        let revision = self.machine.applied() + 1;
        match self.below(40) {
            0 => {
                self.entry_version = (self.entry_version + self.below(2) as u16).min(6);
                self.machine.set_entry_version(self.entry_version);
                let limits = HistoryLimits { changes_max: self.below(40) as usize, bytes_max: 9_000 };
                self.machine.set_history_limits(limits);
                self.machine.skip(revision, 0);
                return None;
            }
            1..=3 => {
                let elapsed_ms = if self.below(15) == 0 { 7_000 } else { self.below(40) };
                self.machine.skip(revision, elapsed_ms);
                return None;
            }
            4 => self.machine = self.restored(),
            _ => {}
        }
        self.payload.clear();
        self.write();
        if self.below(4) > 0 {
            let tag = self.tag();
            append_session(tag, &mut self.payload);
        }
        append_stamp(self.below(3), &mut self.payload);
        Some(match plain_put(&self.payload) {
            Some((key, value)) => self.machine.put(revision, 7, key, value),
            None => {
                let write = decode_command(&self.payload).expect("it was just written");
                write.apply(&mut self.machine, revision, 7, &self.payload)
            }
        })
    }

    /// A snapshot of the state. It holds everything that replicas compare.
    fn image(&self) -> Vec<u8> {
        let mut image = Vec::new();
        let Ok(()) = encode_image::<Infallible>(None, &self.machine, &mut |piece| {
            image.extend_from_slice(piece);
            Ok(())
        });
        image
    }

    fn restored(&self) -> StateMachine {
        let image = self.image();
        let mut decoder = ImageDecoder::new(image.len() as u64, VALUE_BYTES_MAX);
        image.chunks(99).for_each(|piece| decoder.feed(piece).expect("a part of an image"));
        decoder.finish().expect("a whole image")
    }

    fn write(&mut self) {
        if self.entry_version >= 5 && self.below(2) == 0 {
            let request = self.request();
            return encode_store_request(&request, &mut self.payload);
        }
        let update = match self.below(3) {
            0 if self.entry_version >= 2 => Update::Transaction(self.transaction()),
            _ => Update::Command(self.command()),
        };
        encode_update(&update, &mut self.payload);
    }

    fn tag(&mut self) -> SessionTag {
        let (at, now_ms) = (self.below(4) as usize, self.machine.log_time_ms());
        let session = SessionId(at as u128);
        if self.machine.sessions().get(session).is_none() {
            self.sessions[at].1 = now_ms;
        }
        let (newest, opened_ms) = self.sessions[at];
        let serial = if self.below(5) > 0 { newest + 1 } else { newest.saturating_sub(self.below(4)).max(1) };
        self.sessions[at].0 = newest.max(serial);
        SessionTag { session, serial, awaited_from: serial.saturating_sub(self.below(4)), opened_ms }
    }

    fn command(&mut self) -> Command {
        let newest = self.machine.applied();
        let operation = match self.below(if self.entry_version >= 2 { 12 } else { 9 }) {
            0..=3 => Operation::Put { value: self.value() },
            4 => Operation::Delete,
            5 => Operation::Append { value: self.value() },
            6 => Operation::Incr { by: [1, -7, i64::MAX][self.below(3) as usize] },
            7 | 8 => {
                let expect = match self.below(3) {
                    0 => Expect::Absent,
                    1 => Expect::Value(self.value()),
                    _ => Expect::Revision(newest.saturating_sub(self.below(9))),
                };
                Operation::Cas { expect, value: self.value() }
            }
            _ => Operation::Lease { ttl_ms: self.below(50) },
        };
        Command { key: self.key(), operation }
    }

    fn transaction(&mut self) -> Transaction {
        loop {
            let steps = |log: &mut Log| {
                let step = |log: &mut Log| match log.below(4) {
                    0 => Step::Get { key: log.key() },
                    _ => Step::Write(log.command()),
                };
                (0..log.below(5)).map(|_| step(log)).collect::<Vec<_>>()
            };
            let newest = self.machine.applied();
            let test = match self.below(4) {
                0 => Test::Exists(self.below(2) == 0),
                1 => Test::Value(self.value()),
                2 => Test::Version(self.below(4)),
                _ => Test::Revision(newest.saturating_sub(self.below(9))),
            };
            let conditions = (0..self.below(2)).map(|_| Condition { key: self.key(), test: test.clone() }).collect();
            let transaction = Transaction { conditions, then: steps(self), otherwise: steps(self) };
            if transaction.check().is_ok() {
                return transaction;
            }
        }
    }

    fn request(&mut self) -> StoreRequest {
        loop {
            let request = match self.below(9) {
                0 | 1 => StoreRequest::GrantLease { id: self.lease(), ttl_ms: self.below(60) },
                2 => StoreRequest::RenewLeases { ids: vec![self.lease(), self.lease()] },
                3 => StoreRequest::RevokeLease { id: self.lease() },
                4 => StoreRequest::Compact { revision: self.machine.applied().saturating_sub(self.below(30)) },
                _ => StoreRequest::Txn(self.txn(2)),
            };
            if request.check().is_ok() {
                return request;
            }
        }
    }

    fn txn(&mut self, depth: u64) -> Txn {
        let number = self.below(4) as i64;
        let relations = [Relation::Equal, Relation::Greater, Relation::Less, Relation::NotEqual];
        let relation = relations[self.below(4) as usize];
        let operand = match self.below(5) {
            0 => CompareTo::Version(number),
            1 => CompareTo::Created(number * 9),
            2 => CompareTo::Modified(number * 20),
            3 => CompareTo::Value(self.value()),
            _ => CompareTo::Lease(self.lease()),
        };
        let compares = (0..self.below(2)).map(|_| Compare::new(self.range(), relation, operand.clone())).collect();
        let steps = |log: &mut Log| (0..log.below(4)).map(|_| log.txn_step(depth)).collect::<Vec<_>>();
        Txn::new(compares, steps(self), steps(self))
    }

    fn txn_step(&mut self, depth: u64) -> TxnStep {
        match self.below(8) {
            0 | 1 => {
                let mut query = RangeQuery::new(self.range());
                (query.limit, query.descending) = (self.below(3), self.below(2) == 0);
                query.order = [Order::Key, Order::Value, Order::Modified][self.below(3) as usize];
                query.revision = [0, self.machine.applied().saturating_sub(self.below(9))][self.below(2) as usize];
                TxnStep::Range(query)
            }
            2 => {
                let mut deletion = DeleteRange::new(self.range());
                deletion.wants_previous = self.below(2) == 0;
                TxnStep::DeleteRange(deletion)
            }
            3 if depth > 0 => TxnStep::Txn(self.txn(depth - 1)),
            _ => {
                let mut put = Put::new(self.key(), self.value());
                put.value = put.value.filter(|_| self.below(5) > 0);
                put.lease = [Some(LeaseId::NONE), Some(self.lease()), None][self.below(3) as usize];
                put.wants_previous = self.below(2) == 0;
                TxnStep::Put(put)
            }
        }
    }

    fn range(&mut self) -> KeyRange {
        match self.below(3) {
            0 => KeyRange::one(self.key()),
            1 => KeyRange::prefix(self.key()),
            _ => KeyRange::new(self.key(), self.key()),
        }
    }

    fn lease(&mut self) -> LeaseId {
        LeaseId(self.below(5) as i64 - 2)
    }

    /// Few keys, so that most writes concern a key that was written before. One is longer than the part of a key that
    /// the map stores in its tree.
    fn key(&mut self) -> Vec<u8> {
        let keys = ["", "a", "ab", "a\u{7f}", "b", "c", "a key that is longer than most"];
        keys[self.below(7) as usize].into()
    }

    fn value(&mut self) -> Vec<u8> {
        let number = self.below(30);
        if number < 20 { number.to_string().into_bytes() } else { vec![b'v'; number as usize - 4] }
    }

    /// The next random number below `end`, by SplitMix64.
    fn below(&mut self, end: u64) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.random ^ self.random >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ mixed >> 31) % end
    }
}

#[test]
fn logs_of_every_version_lead_to_what_the_released_program_made_of_them() {
    let released = [
        0xe829_a7fa_8d30_0513,
        0xd037_a450_e0d7_6fa5,
        0x0ac1_2837_ed6d_d1cc,
        0x6de0_dccb_077b_3e95,
        0xfbdf_5df3_84ad_5d01,
        0x8f87_7c0f_f1ad_e782,
    ];
    for (entry_version, released) in (1..).zip(released) {
        assert_eq!(digest(entry_version), released, "entry version {entry_version}");
    }
}

/// Digest of some logs that begin with this entry version, and of their states.
fn digest(entry_version: u16) -> u64 {
    let mut digests = Vec::new();
    for seed in 0..4 {
        let mut log = Log::new(seed, entry_version);
        for entry in 1..=1_000 {
            log.step();
            digests.extend(rapidhash_v3(&log.payload).to_le_bytes());
            if entry % 50 == 0 {
                digests.extend(rapidhash_v3(&log.image()).to_le_bytes());
            }
        }
    }
    rapidhash_v3(&digests)
}
