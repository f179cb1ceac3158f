//! The whole replicated state: the map, the sessions, the users and the log time, applied entry by entry.
//!
//! Everything here depends on the log alone, not on a clock or on chance. Log time is the sum of the time stamps that
//! leaders write into the log (R110), so every replica ends a session at the same entry. A clone is a snapshot and
//! costs the same whatever the state holds.

use std::sync::Arc;

use super::calls::ProgramState;
use super::command::{Outcome, UpdateRef};
use super::deletions::ENTRY_VERSION_OF_DELETIONS;
use super::etcd_revisions::{ENTRY_VERSION_OF_ETCD_REVISIONS, EtcdRevisions};
use super::history::{ENTRY_VERSION_OF_NEWEST_CHANGE, HistoryLimits};
use super::kv::{DIGEST_INTERVAL, KeyValueMap};
use super::needs::Need;
use super::prefixes::{ENTRY_VERSION_OF_AUTHORS, Prefixes, Verdict};
use super::requests::{ENTRY_VERSION_OF_REQUESTS, StoreRequest};
use super::responses::{StoreError, StoreResult};
use super::sessions::{Applied, SessionLimits, SessionTag, Sessions, Written};
use super::users::{UserChange, Users, UsersError};
use super::verification::InjectedDamage;

/// Memory that each key takes in addition to its bytes: 32 in its entry, about 16 in the allocator, and about 32 in the
/// tree.
pub(crate) const KEY_MEMORY_BYTES: u64 = 80;

/// The state as of one log index.
#[derive(Clone, Debug)]
pub struct StateMachine {
    map: KeyValueMap,
    sessions: Sessions,
    log_time_ms: u64,
    /// The part of the newest published digest that does not come from the map: sessions, leases, log time, newest
    /// change and users.
    published: u64,
    /// The state of the user's program from a snapshot. None while the node runs the program, because then its process
    /// has the state.
    program: Option<Arc<ProgramState>>,
    /// None as long as there has never been a user.
    users: Option<Arc<Users>>,
    /// Whether the entry version in force has prefixes. Before it, older members skip them, so all members must.
    checks_prefixes: bool,
}

/// A write as the log carries it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriteRef<'a> {
    pub update: UpdateRef<'a>,
    /// None for a write that takes effect again if the client repeats it.
    pub session: Option<SessionTag>,
    /// The leader's time stamp: milliseconds since its last one; zero for none.
    pub elapsed_ms: u64,
}

/// A request as the log carries it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreWrite {
    pub request: StoreRequest,
    /// As in `WriteRef`.
    pub session: Option<SessionTag>,
    /// As in `WriteRef`.
    pub elapsed_ms: u64,
    /// The prefixes of a limited author, if the request names a lease.
    pub prefixes: Option<Prefixes>,
}

impl StoreWrite {
    pub fn new(request: StoreRequest, session: Option<SessionTag>, elapsed_ms: u64) -> StoreWrite {
        StoreWrite { request, session, elapsed_ms, prefixes: None }
    }
}

impl StateMachine {
    /// The state before the first entry of a log.
    pub fn new(value_bytes_max: u64, sessions: SessionLimits) -> StateMachine {
        StateMachine {
            map: KeyValueMap::new(value_bytes_max),
            sessions: Sessions::new(sessions),
            log_time_ms: 0,
            published: 0,
            program: None,
            users: None,
            checks_prefixes: false,
        }
    }

    /// The same state with other limits on its history, which must still be empty.
    #[must_use]
    pub fn with_history(self, limits: HistoryLimits) -> StateMachine {
        StateMachine { map: self.map.with_history(limits), ..self }
    }

    /// The state from a snapshot. `sessions_sum_published` is what the method of the same name returned when the
    /// snapshot was taken.
    pub fn restore(
        map: KeyValueMap,
        sessions: Sessions,
        log_time_ms: u64,
        sessions_sum_published: u64,
    ) -> StateMachine {
        StateMachine {
            map,
            sessions,
            log_time_ms,
            published: sessions_sum_published,
            program: None,
            users: None,
            checks_prefixes: false,
        }
    }

    /// The same state as of a later revision, after which another log begins. All earlier revisions count as compacted:
    /// a client may know them from a history that this state does not have. Only the history of a state that was
    /// imported from another store can still be read.
    #[must_use]
    pub fn moved_to(mut self, revision: u64) -> StateMachine {
        self.map.move_to(revision);
        self
    }

    /// Applies the write of the entry at `revision`, written in `term`. The entry must be the one after the last
    /// applied (R50).
    pub fn apply(&mut self, revision: u64, term: u64, write: WriteRef<'_>) -> Applied {
        let WriteRef { update, session, elapsed_ms } = write;
        self.execute_once(revision, term, session, elapsed_ms, |map, _, now_ms| map.apply(revision, now_ms, &update))
    }

    /// Applies the request of the entry at `revision`, as `apply` does with a write. `pack` encodes the answer as an
    /// outcome, which the session stores and the client gets.
    pub fn apply_request(
        &mut self,
        revision: u64,
        term: u64,
        write: &StoreWrite,
        pack: impl FnOnce(StoreResult) -> Outcome,
    ) -> Applied {
        self.apply_request_with_newest_change(revision, term, write, |result, _| pack(result))
    }

    /// As `apply_request`. If the request has changed no key, `pack` also gets the revision of the newest change before
    /// it, from entry version 7 on. For clients written for etcd, it always gets their revision of the state after the
    /// request, from entry version 10 on.
    pub fn apply_request_with_newest_change(
        &mut self,
        revision: u64,
        term: u64,
        write: &StoreWrite,
        pack: impl FnOnce(StoreResult, Option<u64>) -> Outcome,
    ) -> Applied {
        // Leaders write requests only once this version is in force, so it is in force now.
        self.set_entry_version(ENTRY_VERSION_OF_REQUESTS);
        let StoreWrite { request, session, elapsed_ms, prefixes } = write;
        if let Some(prefixes) = prefixes
            && self.checks_prefixes
            && prefixes.decide(&Need::of_request(request), Some(self.map.leases())) != Verdict::Allowed
        {
            let outcome = pack(Err(StoreError::Users(UsersError::Denied)), None);
            return self.refuse(revision, term, *session, *elapsed_ms, outcome);
        }
        let is_for_etcd_client = session.is_some_and(|tag| tag.session.is_for_etcd_clients());
        self.execute_once(revision, term, *session, *elapsed_ms, |map, users, now_ms| {
            let changed = match request {
                StoreRequest::ChangeUsers(change) => change_users(users, revision, change),
                _ => Ok(()),
            };
            let result = match is_for_etcd_client {
                true => map.perform_for_etcd_client(revision, now_ms, request),
                false => map.perform(revision, now_ms, request),
            };
            let result = changed.map_err(StoreError::Users).and(result);
            if is_for_etcd_client && map.etcd_revisions().count_changes() {
                return pack(result, Some(map.etcd_revision()));
            }
            let newest_change = map.history().newest_change();
            pack(result, newest_change.filter(|newest| *newest < revision))
        })
    }

    /// As `apply_request`, but faster, for a call of the user's program with neither session nor time stamp. The
    /// program answers it, and the map does not change.
    pub fn call(&mut self, revision: u64) {
        self.set_entry_version(ENTRY_VERSION_OF_REQUESTS);
        self.skip(revision, 0);
    }

    /// Counts an entry as applied, but refuses its write, because the user may not make it. `outcome` says why, and is
    /// also the answer if the client repeats the write.
    pub fn refuse(
        &mut self,
        revision: u64,
        term: u64,
        session: Option<SessionTag>,
        elapsed_ms: u64,
        outcome: Outcome,
    ) -> Applied {
        self.execute_once(revision, term, session, elapsed_ms, |_, _, _| outcome)
    }

    fn execute_once(
        &mut self,
        revision: u64,
        term: u64,
        session: Option<SessionTag>,
        elapsed_ms: u64,
        execute: impl FnOnce(&mut KeyValueMap, &mut Option<Arc<Users>>, u64) -> Outcome,
    ) -> Applied {
        let before_ms = self.log_time_ms;
        self.log_time_ms = before_ms.saturating_add(elapsed_ms);
        let now_ms = self.log_time_ms;
        let (map, users) = (&mut self.map, &mut self.users);
        let execute = || Written { revision, term, outcome: execute(map, users, now_ms) };
        let applied = match session {
            None => Applied::Written(execute()),
            Some(tag) => self.sessions.execute_once(before_ms, now_ms, tag, execute),
        };
        if self.map.applied() < revision {
            self.map.skip(revision, now_ms);
        }
        self.finish(revision, elapsed_ms);
        applied
    }

    /// As `apply`, but faster, for a put with neither session nor time stamp. Most writes are of this kind.
    #[inline]
    pub fn put(&mut self, revision: u64, term: u64, key: &[u8], value: &[u8]) -> Applied {
        let outcome = self.map.put(revision, self.log_time_ms, key, value);
        self.finish(revision, 0);
        Applied::Written(Written { revision, term, outcome })
    }

    /// Counts an entry without a write as applied. `elapsed_ms` is its time stamp, or zero. An entry with a time stamp
    /// is a tick, and also ends overdue leases.
    pub fn skip(&mut self, revision: u64, elapsed_ms: u64) {
        self.log_time_ms = self.log_time_ms.saturating_add(elapsed_ms);
        self.map.skip(revision, self.log_time_ms);
        if elapsed_ms > 0 {
            self.end_overdue_leases();
        }
        self.finish(revision, elapsed_ms);
    }

    /// Whether a tick with this time stamp ends a lease that has more keys than `keys_max`.
    pub fn tick_ends_more_keys_than(&self, elapsed_ms: u64, keys_max: usize) -> bool {
        self.map.has_overdue_lease_with_more_keys_than(self.log_time_ms.saturating_add(elapsed_ms), keys_max)
    }

    /// Adopts the rules of this entry version, if it is newer than the one in force. The version comes with a
    /// configuration entry, and the caller sets it before it calls `skip` for that entry.
    pub fn set_entry_version(&mut self, version: u16) {
        if version >= ENTRY_VERSION_OF_REQUESTS {
            self.map.give_leases_ids();
        }
        if version >= ENTRY_VERSION_OF_DELETIONS {
            self.map.keep_deletions();
        }
        if version >= ENTRY_VERSION_OF_NEWEST_CHANGE {
            self.map.track_newest_change();
        }
        if version >= ENTRY_VERSION_OF_ETCD_REVISIONS {
            self.map.count_changes();
        }
        self.checks_prefixes |= version >= ENTRY_VERSION_OF_AUTHORS;
    }

    /// Whether the rules of this entry version have produced this state. Not so if a program has applied the entries that
    /// does not know the version.
    pub fn follows(&self, version: u16) -> bool {
        let history = self.map.history();
        (version < ENTRY_VERSION_OF_REQUESTS || self.takes_requests())
            && (version < ENTRY_VERSION_OF_DELETIONS || history.deletions().is_some())
            && (version < ENTRY_VERSION_OF_NEWEST_CHANGE || history.compaction_numbers().is_some())
            && (version < ENTRY_VERSION_OF_ETCD_REVISIONS || self.map.etcd_revisions().count_changes())
    }

    /// Changes the limits of the history to those in a configuration. This has no effect before entry version 6.
    pub fn set_history_limits(&mut self, limits: HistoryLimits) {
        self.map.set_history_limits(limits);
    }

    /// Ends overdue leases as part of the entry that was applied last, up to the limit for one entry. That entry has
    /// already ended those without ids.
    pub fn end_overdue_leases(&mut self) {
        self.map.end_overdue_leases(self.log_time_ms);
    }

    /// Whether the entry version in force has requests.
    pub fn takes_requests(&self) -> bool {
        self.map.leases().have_ids()
    }

    /// Changes the size of the longest accepted value, from the next write on.
    pub fn set_value_bytes_max(&mut self, bytes: u64) {
        self.map.set_value_bytes_max(bytes);
    }

    pub fn map(&self) -> &KeyValueMap {
        &self.map
    }

    pub fn sessions(&self) -> &Sessions {
        &self.sessions
    }

    /// Approximate size of a snapshot before compression: keys and values, history, deletions, sessions, the user's
    /// program and the users of the etcd API.
    pub fn bytes(&self) -> u64 {
        let history = self.map.history();
        let deletions = history.deletions().map_or(0, |deletions| deletions.bytes());
        let program = self.program.as_ref().map_or(0, |program| program.bytes());
        let users = self.users.as_ref().map_or(0, |users| users.bytes());
        let others = self.sessions.bytes() + program + users + self.map.etcd_revisions().bytes();
        self.map.bytes() + history.held_bytes() + deletions + others
    }

    /// Approximate memory that this state takes.
    pub fn memory_bytes(&self) -> u64 {
        self.bytes() + self.map.len() as u64 * KEY_MEMORY_BYTES + self.map.leases().memory_bytes()
    }

    /// A placeholder for a state whose memory is needed for its replacement. It must answer no read and apply no entry.
    /// It keeps the users, so that their rights stay in force.
    #[must_use]
    pub fn without_keys(&self) -> StateMachine {
        StateMachine { map: self.map.without_keys(), ..self.clone() }
    }

    /// Index of the last entry that was applied.
    pub fn applied(&self) -> u64 {
        self.map.applied()
    }

    /// Log time in milliseconds since the first entry, as counted by the clocks of the leaders. It never exceeds the
    /// time that has really passed.
    pub fn log_time_ms(&self) -> u64 {
        self.log_time_ms
    }

    /// The state of the user's program, if a snapshot had one and no process has taken it.
    pub fn program(&self) -> Option<&Arc<ProgramState>> {
        self.program.as_ref()
    }

    /// Sets the state of the user's program as of the last applied entry. Returns the previous state.
    pub fn set_program(&mut self, program: Option<Arc<ProgramState>>) -> Option<Arc<ProgramState>> {
        core::mem::replace(&mut self.program, program)
    }

    /// The users of the etcd API; none if there has never been one.
    pub fn users(&self) -> Option<&Arc<Users>> {
        self.users.as_ref()
    }

    /// The etcd revisions that this state names. Computing them takes a look at every key.
    pub fn named_etcd_revisions(&self) -> EtcdRevisions {
        self.map.named_etcd_revisions()
    }

    /// Drops the etcd revisions that a copy of this state from before no longer named.
    pub fn drop_unnamed_etcd_revisions(&mut self, named: EtcdRevisions) {
        self.map.drop_unnamed_etcd_revisions(named);
    }

    /// Sets the users from a snapshot or a backup.
    pub fn set_users(&mut self, users: Option<Arc<Users>>) {
        self.users = users;
    }

    /// The newest published digest and the index it belongs to: of the map, the sessions, the leases, the log time, the
    /// revisions of the newest change and the users.
    pub fn digest(&self) -> Option<(u64, u64)> {
        self.map.digest().map(|(index, sum)| (index, sum.wrapping_add(self.published)))
    }

    /// The digest of the same parts as in `digest`, after the last applied entry. It takes constant time.
    pub fn present_digest(&self) -> u64 {
        self.map.sum().wrapping_add(self.sum_beside_keys())
    }

    /// Damages the state on purpose. `choice` selects the key, lease or session. Returns false if there is none.
    pub fn inject(&mut self, damage: InjectedDamage, choice: usize) -> bool {
        match damage {
            InjectedDamage::Value => self.map.damage_value(choice, false),
            InjectedDamage::ValueAndHash => self.map.damage_value(choice, true),
            InjectedDamage::Lease => self.map.damage_lease(choice),
            InjectedDamage::Session => self.sessions.damage(choice),
            InjectedDamage::User => self.users.as_mut().is_some_and(|users| Arc::make_mut(users).damage()),
        }
    }

    /// The part of the published digest that does not come from the map.
    pub fn sessions_sum_published(&self) -> u64 {
        self.published
    }

    /// The result of a session's write, if that is applied already. A repeated write then needs no new entry.
    pub fn answer(&self, tag: SessionTag) -> Option<Written> {
        self.sessions.answer(tag).cloned()
    }

    #[inline]
    fn finish(&mut self, revision: u64, elapsed_ms: u64) {
        if elapsed_ms > 0 {
            self.sessions.expire(self.log_time_ms);
        }
        if revision.is_multiple_of(DIGEST_INTERVAL) {
            self.published = self.sum_beside_keys();
        }
    }

    fn sum_beside_keys(&self) -> u64 {
        let leases = self.map.leases().sum();
        let newest_change = self.map.history().newest_change().unwrap_or_default();
        let users = self.users.as_ref().map_or(0, |users| users.sum());
        let revisions = self.map.etcd_revisions();
        let etcd_revision = if revisions.count_changes() { revisions.newest() } else { 0 };
        let parts = [self.sessions.sum(), self.log_time_ms, leases, newest_change, users, etcd_revision];
        parts.into_iter().fold(0, u64::wrapping_add)
    }
}

fn change_users(users: &mut Option<Arc<Users>>, index: u64, change: &UserChange) -> Result<(), UsersError> {
    let mut changed = users.clone().unwrap_or_default();
    Arc::make_mut(&mut changed).change(index, change)?;
    *users = Some(changed);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::command::{CommandRef, OperationRef, Outcome};
    use super::super::sessions::SessionId;
    use super::*;

    const LIMITS: SessionLimits = SessionLimits {
        lifetime_ms: 1_000,
        sessions_max: 10,
        answers_max: 10,
        session_bytes_max: 10_000,
        table_bytes_max: 100_000,
    };

    fn incr(session: Option<(u128, u64)>, elapsed_ms: u64) -> WriteRef<'static> {
        let command = CommandRef { key: b"k", operation: OperationRef::Incr { by: 1 } };
        let tag = |(session, serial)| SessionTag { session: SessionId(session), serial, awaited_from: 1, opened_ms: 0 };
        WriteRef { update: UpdateRef::Command(command), session: session.map(tag), elapsed_ms }
    }

    fn counted(revision: u64, value: i64) -> Applied {
        Applied::Written(Written { revision, term: 7, outcome: Outcome::Incremented { value } })
    }

    #[test]
    fn a_repeated_write_changes_only_the_index_and_the_log_time() {
        let mut machine = StateMachine::new(100, LIMITS);
        assert_eq!(machine.apply(1, 7, incr(Some((1, 1)), 5)), counted(1, 1));
        let before = machine.map().get(b"k").unwrap().clone();
        assert_eq!(machine.apply(2, 8, incr(Some((1, 1)), 5)), counted(1, 1), "the first answer, with its own term");
        let after = machine.map().get(b"k").unwrap();
        assert_eq!((after.revision(), after.version()), (before.revision(), before.version()));
        assert_eq!((machine.applied(), machine.log_time_ms()), (2, 10));
        assert_eq!(machine.apply(3, 7, incr(None, 0)), counted(3, 2));
    }

    #[test]
    fn the_time_stamp_of_an_entry_ends_sessions_only_after_its_own_write() {
        let mut machine = StateMachine::new(100, LIMITS);
        assert_eq!(machine.apply(1, 7, incr(Some((1, 1)), 5_000)), counted(1, 1), "the session opens");
        assert_eq!(
            machine.apply(2, 7, incr(Some((1, 2)), 999)),
            counted(2, 2),
            "the session is used before it expires"
        );
        assert_eq!(machine.apply(3, 7, incr(Some((1, 1)), 1_000)), Applied::SessionExpired);
        assert_eq!(
            machine.apply(4, 7, incr(Some((1, 1)), 0)),
            Applied::SessionExpired,
            "an expired session does not open again"
        );
        assert_eq!(
            machine.apply(5, 7, incr(Some((2, 1)), 0)),
            Applied::SessionExpired,
            "another session of the same age does not open either"
        );
        machine.skip(6, 1);
        assert_eq!((machine.applied(), machine.log_time_ms(), machine.sessions().len()), (6, 7_000, 0));
        assert_eq!(machine.map().get(b"k").unwrap().value(), b"2");
    }

    #[test]
    fn a_write_does_not_reopen_a_session_that_its_own_time_stamp_ends() {
        let mut machine = StateMachine::new(100, LIMITS);
        assert_eq!(machine.apply(1, 7, incr(Some((1, 1)), 0)), counted(1, 1));
        assert_eq!(machine.apply(2, 7, incr(Some((1, 1)), 1_000)), Applied::SessionExpired);
        assert_eq!(machine.map().get(b"k").unwrap().value(), b"1");
    }

    #[test]
    fn a_put_has_the_same_effect_as_apply() {
        let mut long = StateMachine::new(100, LIMITS);
        // A session and some log time, so that the digest covers more than the map.
        assert_eq!(long.apply(1, 7, incr(Some((1, 1)), 5)), counted(1, 1));
        let mut short = long.clone();
        for revision in 2..=2 * DIGEST_INTERVAL {
            let key = [b'k', (revision % 7) as u8];
            let value = vec![b'v'; (revision % 103) as usize];
            let command = CommandRef { key: &key, operation: OperationRef::Put { value: &value } };
            let write = WriteRef { update: UpdateRef::Command(command), session: None, elapsed_ms: 0 };
            assert_eq!(short.put(revision, 3, &key, &value), long.apply(revision, 3, write));
        }
        assert_eq!((short.digest(), short.map().facts()), (long.digest(), long.map().facts()));
    }

    #[test]
    fn a_plain_call_is_what_apply_makes_of_it() {
        let mut long = StateMachine::new(100, LIMITS);
        assert_eq!(long.apply(1, 7, incr(Some((1, 1)), 5)), counted(1, 1));
        let mut short = long.clone();
        let write = StoreWrite::new(StoreRequest::Call { call: b"1".to_vec() }, None, 0);
        for revision in 2..=2 * DIGEST_INTERVAL {
            short.call(revision);
            long.apply_request(revision, 3, &write, |_| Outcome::Written);
        }
        assert_eq!((short.digest(), short.map().facts()), (long.digest(), long.map().facts()));
    }

    #[test]
    fn a_tick_ends_sessions() {
        let mut machine = StateMachine::new(100, LIMITS);
        machine.apply(1, 7, incr(Some((1, 1)), 0));
        machine.skip(2, 999);
        assert_eq!(machine.sessions().len(), 1);
        machine.skip(3, 1);
        assert!(machine.sessions().is_empty());
    }

    #[test]
    fn the_digest_covers_sessions_and_time() {
        let digest = |last: &dyn Fn(&mut StateMachine)| {
            let mut machine = StateMachine::new(100, LIMITS);
            for revision in 1..DIGEST_INTERVAL {
                machine.skip(revision, 0);
            }
            assert_eq!(machine.digest(), None);
            last(&mut machine);
            assert_eq!(machine.digest().unwrap().0, DIGEST_INTERVAL);
            machine.digest()
        };
        let digests = [
            digest(&|machine| machine.skip(DIGEST_INTERVAL, 0)),
            digest(&|machine| machine.skip(DIGEST_INTERVAL, 1)),
            digest(&|machine| drop(machine.apply(DIGEST_INTERVAL, 7, incr(None, 0)))),
            digest(&|machine| drop(machine.apply(DIGEST_INTERVAL, 7, incr(Some((1, 1)), 0)))),
            digest(&|machine| drop(machine.apply(DIGEST_INTERVAL, 7, incr(Some((1, 2)), 0)))),
            digest(&|machine| drop(machine.apply(DIGEST_INTERVAL, 7, incr(Some((2, 1)), 0)))),
        ];
        for (at, digest) in digests.iter().enumerate() {
            assert!(!digests[..at].contains(digest), "digest {at} equals that of another state");
        }
    }
}
