//! An earlier state of the state machine: the entries of a log, applied again from the first one or from a snapshot.
//!
//! If the last applied entry is committed, the result is the state that every node had there. A replay applies only
//! entries that have the checksum of the one before them, so damage elsewhere in the directory does not change the
//! state. A replay that reaches the end of the log still reports it. It needs memory only for the state.

use std::path::Path;
use std::sync::Arc;

use raftctl_kv::codec::entry::{decode_command, decode_config, decode_stamp};
use raftctl_kv::codec::record::LINK_ORIGIN;
use raftctl_kv::codec::{EntryError, Kind, Settings, apply_entry};
use raftctl_kv::state_machine::{Applied, Entry, KeyRange, SessionLimits, StateMachine};
use raftctl_raft::{Index, LogId, SnapshotMeta};
use raftctl_storage::check_record;
use raftctl_storage::reader::{Damage, DamageKind, Item, Walk, WalkError};
use raftctl_storage::snapshot_file::{self, Loaded, SnapshotError};

use super::calls::call_in;
use super::entry::concerns;
use super::etcd_member::{EtcdMember, EtcdState, is_of_etcd};
use super::log::{Progress, Source, StoredEntry, watch};
use super::requests::mentions_keys;
use super::unreadable::in_snapshot;

/// Where a replay begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Begin {
    /// At the newest usable snapshot up to this entry, or else at the first entry.
    Near(Index),
    /// As early as the files allow, to see all that happened.
    Early,
}

/// What a replay builds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Builds {
    State,
    /// Nothing: it only finds out how far a replay would come. Its state machine stays empty.
    Position,
}

/// The number of bytes that a replay reads to reach the end of the log.
pub fn length_bytes(source: &Source, begin: Begin) -> u64 {
    let Ok(walk) = source.walk() else { return 0 };
    let snapshots = source.snapshots();
    let base = match begin {
        Begin::Near(to) => snapshots.iter().find(|snapshot| snapshot.last.index <= to),
        Begin::Early => snapshots.last().filter(|_| walk.first_index() > Some(Index(1))),
    };
    let walk = walk.starting_at(base.map_or(Index(0), |snapshot| snapshot.last.index.next()));
    let log_bytes: u64 = walk.segments().map(|segment| segment.length_bytes).sum();
    log_bytes + base.map_or(0, |snapshot| source.file_bytes(&snapshot.path))
}

/// A state machine that applies a log entry by entry.
pub struct Replay<'a> {
    source: Source,
    progress: &'a Progress<'a>,
    builds: Builds,
    machine: StateMachine,
    /// The last entry that was applied, and its checksum.
    at: LogId,
    check: u32,
    /// The snapshot that the replay began with; none if it began before entry 1.
    base: Option<LogId>,
    items: Box<dyn Iterator<Item = Item> + 'a>,
    pending: Option<StoredEntry>,
    damage: Option<Damage>,
    /// What entries of etcd need besides the state machine.
    etcd: EtcdState,
}

/// One entry that was applied.
#[derive(Clone, Debug)]
pub struct Step {
    pub entry: StoredEntry,
    /// Result of the write; none for entries that write nothing.
    pub applied: Option<Applied>,
}

/// Why the state at an entry is not available.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    #[error(transparent)]
    Walk(#[from] WalkError),
    #[error("{damage}")]
    Damaged { damage: Damage, reached: LogId },
    #[error("the log starts at entry {first}, and no snapshot covers the entries before it")]
    BeginsLater { first: Index },
    #[error("the oldest available state is that of entry {oldest}")]
    Forgotten { oldest: LogId },
    #[error("the last entry is {last}")]
    Ends { last: LogId },
    #[error("cannot apply entry {id}")]
    NotUnderstood { id: LogId, source: EntryError },
}

impl<'a> Replay<'a> {
    /// A replay at the beginning that `begin` asks for.
    ///
    /// # Errors
    /// There is no log, or neither its first entry nor a usable snapshot. If a snapshot is damaged, the error names it.
    pub fn open(source: &Source, begin: Begin, progress: &'a Progress<'a>) -> Result<Replay<'a>, ReplayError> {
        Replay::open_for(Builds::State, source, begin, progress)
    }

    pub(super) fn open_for(
        builds: Builds,
        source: &Source,
        begin: Begin,
        progress: &'a Progress<'a>,
    ) -> Result<Replay<'a>, ReplayError> {
        if let Some(member) = source.etcd() {
            return Replay::of_etcd(source, member, begin, progress);
        }
        let walk = source.walk()?;
        let first = walk.first_index().unwrap_or(Index(1));
        let may_be_empty = first == Index(1);
        if begin == Begin::Early && may_be_empty {
            return Ok(Replay::from_nothing(builds, source, walk, progress));
        }
        let mut snapshots = [source.snapshots(), if may_be_empty { Vec::new() } else { source.snapshots_of_others() }];
        if begin == Begin::Early {
            snapshots.iter_mut().for_each(|group| group.reverse());
        }
        let wanted = |last: Index| match begin {
            Begin::Near(to) => last <= to,
            Begin::Early => true,
        };
        let (mut oldest, mut damaged) = (None, None);
        for snapshot in snapshots.iter().flatten().filter(|snapshot| snapshot.last.index.next() >= first) {
            oldest = Some(oldest.map_or(snapshot.last, |oldest: LogId| oldest.min(snapshot.last)));
            if !wanted(snapshot.last.index) {
                continue;
            }
            match read_snapshot(builds, source, &snapshot.path, progress) {
                Ok((meta, machine)) => {
                    if let Some(replay) = Replay::from_snapshot(builds, source, &meta, machine, progress)? {
                        return Ok(replay);
                    }
                }
                Err(error) => {
                    let damage = in_snapshot(&snapshot.path, error);
                    source.warn(format!("skipped a snapshot of {}: {damage}", source.name()));
                    damaged.get_or_insert((damage, snapshot.last));
                }
            }
        }
        match (may_be_empty, damaged, oldest) {
            (true, ..) => Ok(Replay::from_nothing(builds, source, walk, progress)),
            (false, Some((damage, reached)), _) => Err(ReplayError::Damaged { damage, reached }),
            (false, None, Some(oldest)) => Err(ReplayError::Forgotten { oldest }),
            (false, None, None) => Err(ReplayError::BeginsLater { first }),
        }
    }

    fn from_nothing(builds: Builds, source: &Source, walk: Walk, progress: &'a Progress<'a>) -> Replay<'a> {
        Replay {
            source: source.clone(),
            progress,
            builds,
            machine: empty_machine(),
            at: LogId::ZERO,
            check: LINK_ORIGIN,
            base: None,
            items: Box::new(watch(walk, progress)),
            pending: None,
            damage: None,
            etcd: EtcdState::default(),
        }
    }

    /// A replay of the log of etcd. Its database takes the place of a snapshot, unless an older state is wanted and the
    /// log begins with the cluster.
    fn of_etcd(
        source: &Source,
        member: &Arc<EtcdMember>,
        begin: Begin,
        progress: &'a Progress<'a>,
    ) -> Result<Replay<'a>, ReplayError> {
        let database = member.database();
        let is_near = |last: Index| matches!(begin, Begin::Near(to) if last <= to);
        let mut replay = Replay::from_nothing(Builds::State, source, source.walk()?, progress);
        match database {
            _ if !database.is_some_and(|(_, last)| is_near(last.index))
                && member.is_complete()
                && !member.has_unlogged_keys() =>
            {
                (replay.machine, replay.etcd) = member.begin();
            }
            Some((_, last)) if begin != Begin::Early && !is_near(last.index) => {
                return Err(ReplayError::Forgotten { oldest: last });
            }
            Some((path, last)) => {
                let failed = |explanation: String| {
                    let (file, kind) = (path.into(), DamageKind::Snapshot);
                    ReplayError::Damaged { damage: Damage { file, offset: 0, kind, explanation }, reached: last }
                };
                (replay.machine, replay.etcd) = member.load(&Settings::default()).map_err(failed)?;
                (replay.at, replay.base) = (last, Some(last));
                replay.items = Box::new(watch(source.walk()?.starting_at(last.index.next()), progress));
            }
            None => {
                let first = source.walk()?.first_index().unwrap_or(Index(1));
                return Err(ReplayError::BeginsLater { first });
            }
        }
        replay.pending = replay.next_entry();
        // The database does not have the checksum of its last entry.
        replay.check = replay.pending.as_ref().map_or(LINK_ORIGIN, |entry| entry.header.link);
        Ok(replay)
    }

    /// A replay of the entries after a backup; none if the log does not continue from its last entry.
    ///
    /// # Errors
    /// There is no log.
    pub fn after(
        source: &Source,
        backup: Loaded,
        progress: &'a Progress<'a>,
    ) -> Result<Option<Replay<'a>>, ReplayError> {
        let meta = backup.meta.clone();
        Replay::from_snapshot(Builds::State, source, &meta, machine_of(backup), progress)
    }

    /// None if the log does not continue from the snapshot's last entry, unless the snapshot will replace the log.
    fn from_snapshot(
        builds: Builds,
        source: &Source,
        meta: &SnapshotMeta,
        machine: StateMachine,
        progress: &'a Progress<'a>,
    ) -> Result<Option<Replay<'a>>, ReplayError> {
        let (last, check) = (meta.last, meta.link);
        let walk = source.walk()?.starting_at(last.index.next());
        let mut replay = Replay {
            source: source.clone(),
            progress,
            builds,
            machine,
            at: last,
            check,
            base: Some(last),
            items: Box::new(watch(walk, progress)),
            pending: None,
            damage: None,
            etcd: EtcdState::default(),
        };
        replay.pending = replay.next_entry();
        let is_other = |entry: &StoredEntry| entry.header.id.index == last.index.next() && entry.header.link != check;
        if replay.pending.as_ref().is_some_and(is_other) {
            if !will_replace_log(source, last) {
                return Ok(None);
            }
            replay.items = Box::new(std::iter::empty());
            (replay.pending, replay.damage) = (None, None);
        }
        Ok(Some(replay))
    }

    /// Applies the next entry; returns none at the end of the log.
    ///
    /// # Errors
    /// The next entry is damaged, missing, or of a kind that this version does not know.
    pub fn step(&mut self) -> Result<Option<Step>, ReplayError> {
        let Some(entry) = self.pending.take().or_else(|| self.next_entry()) else {
            return match self.damage.take() {
                Some(damage) => self.continue_after_damage(damage),
                None => Ok(None),
            };
        };
        if !self.is_next(&entry) {
            let damage = self.damage.take().unwrap_or_else(|| Damage {
                file: entry.file.clone(),
                offset: entry.offset,
                kind: DamageKind::Chain,
                explanation: format!("entry {} does not follow entry {}", entry.header.id, self.at),
            });
            return self.continue_after_damage(damage);
        }
        let applied = match self.builds {
            Builds::Position => check_understood(&entry).map(|()| None),
            Builds::State if is_of_etcd(&entry.header) => self.etcd.apply(&mut self.machine, &entry.header),
            Builds::State => apply_entry(&mut self.machine, entry.header.id, entry.header.kind, &entry.payload),
        };
        let applied = applied.map_err(|source| ReplayError::NotUnderstood { id: entry.header.id, source })?;
        if matches!(self.etcd.uncertain[..], [first] if first == entry.header.id.index) {
            self.source.warn(format!(
                "the files do not show whether etcd carried out entry {}, so later results may be wrong",
                entry.header.id.index
            ));
        }
        self.at = entry.header.id;
        self.check = entry.header.check;
        Ok(Some(Step { entry, applied }))
    }

    /// Looks again for entries after the last applied one, which a running node may have added.
    pub(super) fn refresh(&mut self) -> Result<(), WalkError> {
        self.items = Box::new(watch(self.source.walk()?.starting_at(self.at.index.next()), self.progress));
        Ok(())
    }

    /// Whether the entry continues the chain after the last applied one.
    fn is_next(&self, entry: &StoredEntry) -> bool {
        entry.header.id.index == self.at.index.next() && entry.header.link == self.check
    }

    /// Continues with a new walk if the damage has vanished: a running node writes entries, and removes old segments,
    /// while this replay reads them.
    fn continue_after_damage(&mut self, damage: Damage) -> Result<Option<Step>, ReplayError> {
        let reached = self.at;
        if !self.source.confirm(vec![damage.clone()])?.is_empty() {
            return Err(ReplayError::Damaged { damage, reached });
        }
        let walk = self.source.walk()?;
        let is_removed = walk.first_index().is_some_and(|first| first > reached.index.next());
        if let Some(oldest) = self.source.snapshots().last().filter(|_| is_removed) {
            return Err(ReplayError::Forgotten { oldest: oldest.last });
        }
        self.items = Box::new(watch(walk.starting_at(reached.index.next()), self.progress));
        let entry = self.next_entry();
        if entry.as_ref().is_some_and(|entry| self.is_next(entry)) {
            self.pending = entry;
            return self.step();
        }
        match (entry, self.damage.take()) {
            (None, None) => Ok(None),
            (_, found) => Err(ReplayError::Damaged { damage: found.unwrap_or(damage), reached }),
        }
    }

    /// Applies everything up to `to`, and calls `look` after each step.
    ///
    /// # Errors
    /// Those of `step`; also if the log ends before `to`, or the replay is already past it.
    pub fn run_to(&mut self, to: Index, look: &mut dyn FnMut(&StateMachine, &Step)) -> Result<(), ReplayError> {
        if self.at.index > to {
            return Err(ReplayError::Forgotten { oldest: self.at });
        }
        while self.at.index < to {
            match self.step()? {
                Some(step) => look(&self.machine, &step),
                None => return Err(ReplayError::Ends { last: self.at }),
            }
        }
        Ok(())
    }

    /// Whether the outcome of an applied entry follows from the files. In etcd, it can depend on the release.
    pub fn is_certain(&self, index: Index) -> bool {
        self.etcd.uncertain.is_empty() || self.etcd.uncertain.binary_search(&index).is_err()
    }

    pub fn machine(&self) -> &StateMachine {
        &self.machine
    }

    /// The state at the last applied entry.
    pub fn into_machine(self) -> StateMachine {
        self.machine
    }

    /// The checksum of the last applied entry, which the next one must continue.
    pub fn check(&self) -> u32 {
        self.check
    }

    /// The last entry that was applied.
    pub fn at(&self) -> LogId {
        self.at
    }

    /// The snapshot that the replay began with; none if it began before entry 1.
    pub fn base(&self) -> Option<LogId> {
        self.base
    }

    /// The next entry after the last applied one, whether or not it continues the chain. Remembers the first damage on
    /// the way.
    fn next_entry(&mut self) -> Option<StoredEntry> {
        for item in self.items.by_ref() {
            match item {
                Item::Record { file, offset, header, payload } if header.id.index > self.at.index => {
                    return Some(StoredEntry { file, offset, header, payload });
                }
                Item::Damage(damage) => self.damage = self.damage.take().or(Some(damage)),
                _ => {}
            }
        }
        None
    }
}

impl Step {
    /// Whether the entry names `key`, or the key vanished with it. `machine` is the state after the entry.
    pub fn concerns(&self, key: &[u8], machine: &StateMachine) -> bool {
        self.mentions(key) || self.has_vanished(key, machine)
    }

    /// Whether the entry changed `key` without naming it: the key's lease had ended.
    pub fn has_vanished(&self, key: &[u8], machine: &StateMachine) -> bool {
        // Entries of etcd that write nothing do not count as applied.
        if is_of_etcd(&self.entry.header) && self.applied.is_none() {
            return false;
        }
        let before = machine.applied() - 1;
        !self.mentions(key) && machine.map().history().after(before).any(|change| change.key() == key)
    }

    /// Whether etcd has written the entry. Then `applied` is none if etcd has refused the write.
    pub fn is_of_etcd(&self) -> bool {
        is_of_etcd(&self.entry.header)
    }

    /// Whether the entry is a call of the user's program.
    pub fn is_call(&self) -> bool {
        call_in(self.entry.header.kind, &self.entry.payload).is_some()
    }

    fn mentions(&self, key: &[u8]) -> bool {
        let (kind, payload) = (self.entry.header.kind, &self.entry.payload);
        concerns(kind, payload, |named| named == key) || mentions_keys(kind, payload, &KeyRange::one(key))
    }
}

/// A key that differs between two states.
#[derive(Clone, Debug)]
pub enum Change {
    Added(Entry),
    Removed(Entry),
    Changed { from: Entry, to: Entry },
}

/// The keys of `to` that differ from `from`, in order.
pub fn changes<'a>(from: &'a StateMachine, to: &'a StateMachine) -> impl Iterator<Item = Change> + 'a {
    let mut old_entries = from.map().entries().peekable();
    let mut new_entries = to.map().entries().peekable();
    std::iter::from_fn(move || {
        loop {
            let order = match (old_entries.peek(), new_entries.peek()) {
                (None, None) => return None,
                (Some(_), None) => std::cmp::Ordering::Less,
                (None, Some(_)) => std::cmp::Ordering::Greater,
                (Some(old), Some(new)) => old.key().cmp(new.key()),
            };
            match order {
                std::cmp::Ordering::Less => return old_entries.next().cloned().map(Change::Removed),
                std::cmp::Ordering::Greater => return new_entries.next().cloned().map(Change::Added),
                std::cmp::Ordering::Equal => {
                    let (from, to) = (old_entries.next()?, new_entries.next()?);
                    if from.revision() != to.revision() || from.created() != to.created() {
                        return Some(Change::Changed { from: from.clone(), to: to.clone() });
                    }
                }
            }
        }
    })
}

/// Fails where `apply_entry` would.
fn check_understood(entry: &StoredEntry) -> Result<(), EntryError> {
    match entry.header.kind {
        Kind::Noop => Ok(()),
        Kind::Tick => decode_stamp(&entry.payload).map(drop),
        Kind::Config => decode_config(&entry.payload).map(drop),
        Kind::Command => decode_command(&entry.payload).map(drop),
        Kind::Unknown(byte) => Err(EntryError::UnknownKind(byte)),
    }
}

fn read_snapshot(
    builds: Builds,
    source: &Source,
    path: &Path,
    progress: &Progress<'_>,
) -> Result<(SnapshotMeta, StateMachine), SnapshotError> {
    if let Some(damage) = check_record::distrust(source.disk(), path) {
        return Err(SnapshotError::Damaged(damage));
    }
    if let Some(data) = source.data_dir()
        && source.disk().exists(&check_record::path(&data)).unwrap_or(true)
        && let Err(error) = check_record::read(source.disk(), &data)
    {
        source.warn(format!("cannot tell whether {} was outvoted: data/checks: {error}", source.name()));
    }
    if builds == Builds::Position {
        return snapshot_file::overview(source.disk(), path, progress).map(|(meta, _)| (meta, empty_machine()));
    }
    let (_, loaded) = snapshot_file::inspect_with_progress(source.disk(), path, progress)?;
    Ok((loaded.meta.clone(), machine_of(loaded)))
}

fn empty_machine() -> StateMachine {
    StateMachine::new(Settings::default().max_value_size, SessionLimits::default())
}

/// Whether the next start of the node discards the log for a snapshot that the log does not continue. The node has
/// received such a snapshot from a leader of a term that it knows, and has not installed it yet (R86). The log then has
/// no committed entry that the snapshot lacks.
fn will_replace_log(source: &Source, last: LogId) -> bool {
    let is_known = source.hard_state().is_some_and(|slot| slot.hard_state.term >= last.term);
    is_known && source.newest_commit_in_log() < last.index
}

/// The state that a snapshot holds.
fn machine_of(loaded: Loaded) -> StateMachine {
    let mut machine = loaded.image;
    machine.set_value_bytes_max(loaded.settings.max_value_size);
    machine
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use bytes::BytesMut;
    use raftctl_kv::codec::{WriteBatch, append_record};
    use raftctl_raft::{ClusterId, Config, HardState, Member, NodeId, Rules, SnapshotMeta, StorageId, Term, WriteSeq};
    use raftctl_storage::bootstrap::{Bootstrap, bootstrap};
    use raftctl_storage::restore::{bootstrap_from_snapshot, bootstrap_joining};
    use raftctl_storage::{Journal, JournalOptions, SyncMode, layout};

    use super::*;

    fn founding() -> Bootstrap {
        let (id, storage) = (NodeId(1), StorageId(7));
        let member = Member { id, name: "n1".to_owned(), address: "127.0.0.1:1".to_owned(), storage };
        let config = Config::of(vec![member], Vec::new());
        Bootstrap { cluster_id: ClusterId(5), node: id, storage, config, settings: Settings::default(), wall_ms: 1 }
    }

    /// The state as of an entry that writes the only key.
    fn state(last: LogId) -> Loaded {
        let mut image = StateMachine::new(100, SessionLimits::default());
        (1..last.index.0).for_each(|index| image.skip(index, 0));
        image.put(last.index.0, 1, b"k", b"v");
        let (config, config_index) = (Arc::new(founding().config), Index(1));
        let meta = SnapshotMeta { last, config, config_index, size_bytes: 0, digest: 0, link: 9, log_bytes: 300 };
        Loaded { meta, settings: Settings::default(), image }
    }

    #[test]
    fn an_error_names_the_damaged_snapshot_without_which_there_is_no_state() {
        let folder = tempfile::tempdir().unwrap();
        bootstrap_from_snapshot(folder.path(), &founding(), &state(LogId::new(2, 1))).unwrap();

        let source = Source::at(folder.path());
        let open =
            || Replay::open(&source, Begin::Near(Index(u64::MAX)), &|_| {}).map(|replay| replay.machine().map().len());
        assert!(matches!(open(), Ok(1)));
        let path = source.snapshots().remove(0).path;
        let mut bytes = fs::read(&path).unwrap();
        let end = bytes.len() - 10;
        bytes[end] ^= 1;
        fs::write(&path, &bytes).unwrap();
        let Err(ReplayError::Damaged { damage, .. }) = open() else { panic!("the snapshot is damaged") };
        assert_eq!((&*damage.file, damage.kind), (&*path, DamageKind::Snapshot));
    }

    #[test]
    fn segments_that_a_running_node_removes_meanwhile_are_no_damage() {
        let (own, later) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        bootstrap(own.path(), &founding()).unwrap();
        bootstrap_from_snapshot(later.path(), &founding(), &state(LogId::new(2, 1))).unwrap();
        layout::RunFile::of_this_process("2026-11-24T20:40:00Z".to_owned()).unwrap().write(own.path()).unwrap();
        let _locks =
            [&own, &later].map(|one| fs::File::create(layout::lock_file(&layout::data_dir(one.path()))).unwrap());

        let (source, progress) = (Source::at(own.path()), |_: u64| {});
        let mut replay = Replay::open(&source, Begin::Early, &progress).unwrap();
        let data = layout::data_dir(own.path());
        fs::rename(&data, own.path().join("before")).unwrap();
        fs::rename(layout::data_dir(later.path()), &data).unwrap();
        let oldest = source.snapshots()[0].last;
        assert!(matches!(replay.step(), Err(ReplayError::Forgotten { oldest: found }) if found == oldest));
    }

    /// Appends no-ops of term 1 up to entry 5 to a new log. The node has seen term 2 since.
    fn append_to(dir: &Path, commit: u64) {
        let mut link = Source::at(dir).entries().unwrap().next().unwrap().unwrap().header.check;
        let mut records = BytesMut::new();
        for index in 2..=5 {
            link = append_record(&mut records, link, Kind::Noop, LogId::new(index, 1), 2_000, |_| {});
        }
        let options = JournalOptions { segment_size_bytes: 64 * 1024, sync: SyncMode::Always, rules: Rules::sound() };
        let (mut journal, _) = Journal::open(&layout::data_dir(dir), options).unwrap();
        let appended = WriteBatch {
            seq: WriteSeq(1),
            hard_state: Some(HardState { term: Term(2), vote: None }),
            reset_to: None,
            truncate_from: None,
            range: Some((Index(2), Index(5))),
            records: vec![records.freeze()],
            commit_hint: Index(1),
            compact_to: None,
        };
        let (seq, commit_hint) = (WriteSeq(2), Index(commit));
        let committed = WriteBatch { seq, records: Vec::new(), range: None, commit_hint, ..appended.clone() };
        journal.write_group(&[appended]).unwrap();
        journal.write_group(&[committed]).unwrap();
        journal.close().unwrap();
    }

    #[test]
    fn a_snapshot_that_waits_to_be_installed_counts_in_place_of_the_log() {
        let received = LogId::new(3, 2);
        // If the log knows its entry 3 to be committed, the snapshot cannot be right.
        for (commit, base, last) in [(1, Some(received), received), (4, None, LogId::new(5, 1))] {
            let (own, leader) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
            let Bootstrap { cluster_id, node, storage, .. } = founding();
            bootstrap(own.path(), &founding()).unwrap();
            append_to(own.path(), commit);
            bootstrap_joining(leader.path(), cluster_id, (node, storage), &state(received)).unwrap();
            let sent = Source::at(leader.path()).snapshots().remove(0).path;
            let folder = layout::snapshot_dir(&layout::data_dir(own.path()));
            fs::create_dir_all(&folder).unwrap();
            fs::copy(&sent, folder.join(sent.file_name().unwrap())).unwrap();

            let (source, progress) = (Source::at(own.path()), |_: u64| {});
            let mut replay = Replay::open(&source, Begin::Near(Index(u64::MAX)), &progress).unwrap();
            while replay.step().unwrap().is_some() {}
            assert_eq!((replay.base(), replay.at()), (base, last));
        }
    }
}
