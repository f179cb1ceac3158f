//! Simulated archives whose store is emptied, unmounted or busy, loses or expires objects, or is used by a clone.

use std::collections::BTreeMap;

use super::*;
use crate::rules::chain::records;
use crate::rules::histories::Fork;

/// The age at which the store's lifecycle rule deletes an object, as the manual advises it.
const LIFECYCLE_MS: u64 = 2 * POLICY.keep_ms + 3 * POLICY.verify_every_ms;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Emptied,
    /// Somebody deletes single objects.
    Lost,
    /// A lifecycle rule deletes old objects, while the cluster is mostly idle.
    Expired,
    /// The share is absent for a few seconds.
    Unmounted,
    Busy,
    /// A copy with the same id and term commits other entries.
    Cloned,
}

/// A cluster, or its clone.
#[derive(Default)]
struct Machine {
    cluster: Cluster,
    /// The leader, and a former one that has not stopped yet.
    uploaders: [Option<Archiver>; 2],
    /// When somebody else last changed the store.
    disturbed_ms: u64,
}

struct World {
    faults: Vec<Fault>,
    is_compacted: bool,
    store: Store,
    /// The first is the original.
    machines: Vec<Machine>,
    now_ms: u64,
    written_ms: BTreeMap<Name, u64>,
    /// When a leader first said that it can restore.
    begun_ms: Option<u64>,
}

#[test]
fn an_emptied_store_is_noticed_and_filled_again() {
    for_each_seed(|seed| simulate(seed, &[Fault::Emptied]));
}

#[test]
fn lost_objects_are_noticed_and_replaced() {
    for_each_seed(|seed| simulate(seed, &[Fault::Lost]));
}

#[test]
fn a_lifecycle_rule_spares_what_an_idle_cluster_needs() {
    for_each_seed(|seed| simulate(seed, &[Fault::Expired]));
}

#[test]
fn a_share_that_is_absent_for_seconds_leaves_no_damage() {
    for_each_seed(|seed| simulate(seed, &[Fault::Unmounted]));
}

#[test]
fn a_busy_store_leaves_no_damage() {
    for_each_seed(|seed| simulate(seed, &[Fault::Busy]));
}

#[test]
fn the_history_of_a_clone_is_never_taken_for_the_only_one() {
    for_each_seed(|seed| simulate(seed, &[Fault::Cloned]));
}

#[test]
fn a_clone_in_a_busy_store_that_is_emptied_causes_no_wrong_restore() {
    for_each_seed(|seed| simulate(seed, &[Fault::Cloned, Fault::Busy, Fault::Emptied]));
}

/// A proxy whose store is down: it answers every request with "not found".
struct Proxy;

impl Objects for Proxy {
    fn get(&self, name: Name) -> Result<Vec<u8>> {
        Err(ArchiveError::Missing(name))
    }

    fn put(&self, _: Name, _: &[u8]) -> Result<()> {
        Err(ArchiveError::unavailable("not found", ""))
    }

    fn delete(&self, _: Name) -> Result<()> {
        Ok(())
    }

    fn list(&self, _: Option<&str>) -> Result<Page<Name>> {
        Err(ArchiveError::unavailable("its list of objects is incomplete", ""))
    }

    fn list_from(&self, _: Place) -> Result<Page<Name>> {
        self.list(None)
    }
}

#[test]
fn a_proxy_that_finds_nothing_leaves_no_damage() {
    let mut archiver = Archiver::new(POLICY, true, 0);
    for read_ms in [1, 1 + POLICY.absence_ms, 1 + 2 * POLICY.absence_ms] {
        let uploaded =
            archiver.upload(&Proxy, &mut Cluster::default(), Committed { last: 0, digest: 0, key_count: 0, read_ms });
        assert!(uploaded.is_err_and(|error| error.is_unavailable()));
    }
    assert_eq!(archiver.head().damage, None);
}

fn simulate(seed: u64, faults: &[Fault]) {
    let store = Store {
        seed: Cell::new(seed),
        forbids_deletion: seed.is_multiple_of(7),
        ignores_places: seed.is_multiple_of(5),
        pending_percent: if seed % 4 == 1 { 10 } else { 0 },
        needs_head: faults == [Fault::Unmounted],
        ..Store::default()
    };
    let mut world = World {
        faults: faults.to_vec(),
        is_compacted: seed.is_multiple_of(3),
        store,
        machines: vec![Machine::default()],
        now_ms: 1,
        written_ms: BTreeMap::new(),
        begun_ms: None,
    };
    world.machines[0].cluster.write();
    let turning_point = 10 + world.store.below(30);
    for step in 0..60 {
        if step == turning_point && world.begun_ms.is_some() {
            world.turn();
        }
        world.disturb(step);
        world.step(step < turning_point);
    }
    world.calm_down();
}

impl World {
    fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    /// Whether the archive must stay free of damage.
    fn is_harmless(&self) -> bool {
        self.faults.iter().all(|fault| matches!(fault, Fault::Expired | Fault::Unmounted | Fault::Busy))
    }

    fn note_disturbance(&mut self) {
        self.machines.iter_mut().for_each(|machine| machine.disturbed_ms = self.now_ms);
    }

    /// The faults that happen once.
    fn turn(&mut self) {
        if self.has(Fault::Cloned) {
            // A resumed image has a running archiver, and a booted one has none.
            let resumed = self.machines[0].uploaders[1].take().filter(|_| self.store.below(2) == 0);
            let cluster = self.machines[0].cluster.clone();
            self.machines.push(Machine { cluster, uploaders: [resumed, None], disturbed_ms: self.now_ms });
        }
        if self.has(Fault::Unmounted) {
            let share = self.store.objects.take();
            for _ in 0..2 {
                self.note_disturbance();
                self.now_ms += self.store.below(POLICY.absence_ms / 2);
                self.work(0, 0, 1, 16);
            }
            *self.store.objects.get_mut() = share;
            self.note_disturbance();
        }
    }

    fn disturb(&mut self, step: u64) {
        match self.store.below(16) {
            0 if self.has(Fault::Emptied) && step > 5 => {
                self.store.objects.take();
                self.note_disturbance();
            }
            1 | 2 if self.has(Fault::Lost) => {
                let at = self.store.below(self.store.objects.borrow().len() as u64 + 1) as usize;
                let name = self.store.objects.get_mut().keys().nth(at).copied();
                self.store.objects.get_mut().retain(|other, _| Some(*other) != name);
                self.note_disturbance();
            }
            3..=5 if self.has(Fault::Busy) => self.store.is_busy = self.store.below(2) == 0,
            6 if !self.has(Fault::Expired) => {
                self.store.failing_percent = [0, 0, 20, 100][self.store.below(4) as usize]
            }
            _ => {}
        }
        if self.has(Fault::Expired) {
            let is_young = |name: Name, at_ms: u64| name == Name::Head || self.now_ms - at_ms < LIFECYCLE_MS;
            let objects = self.store.objects.get_mut();
            objects.retain(|name, _| is_young(*name, *self.written_ms.entry(*name).or_insert(self.now_ms)));
        }
    }

    fn step(&mut self, is_early: bool) {
        let is_slow = self.has(Fault::Expired);
        self.now_ms += self.store.below(if is_slow { 8_000 } else { 2_000 });
        let at = self.store.below(self.machines.len() as u64) as usize;
        let uploader = usize::from(at == 0 && self.begun_ms.is_some() && self.store.below(5) == 0);
        let machine = &mut self.machines[at];
        match self.store.below(16) {
            0 => machine.uploaders[uploader] = None,
            1 if self.is_compacted => machine.cluster.compacted = machine.cluster.last(),
            2 | 3 => self.check_restore(Wanted::Newest),
            4 => self.check_restore(Wanted::Time(self.store.below(self.now_ms))),
            5 => self.check_restore(Wanted::Entry(self.store.below(self.machines[at].cluster.last() + 2))),
            _ => {}
        }
        let writes = if is_slow && !is_early { 0 } else { self.store.below(4) };
        self.work(at, uploader, writes, if is_slow { 100 } else { self.store.below(24) });
    }

    /// Commits entries, and runs one uploader. Returns whether it has found another history.
    fn work(&mut self, at: usize, uploader: usize, writes: u64, steps: u64) -> bool {
        let writes_before = self.store.writes.get();
        let Machine { cluster, uploaders, .. } = &mut self.machines[at];
        cluster.now_ms = self.now_ms + 1;
        (0..writes).for_each(|_| cluster.write());
        self.now_ms = cluster.now_ms;
        let was_begun = self.begun_ms.is_some();
        let archiver = uploaders[uploader].get_or_insert_with(|| Archiver::new(POLICY, was_begun, self.now_ms));
        let error = round(archiver, &self.store, cluster, steps).err().filter(|error| !error.is_unavailable());
        assert!(error.is_none() || self.machines.len() > 1, "{error:?}");
        if self.store.writes.get() > writes_before && self.machines.len() > 1 {
            self.machines[1 - at].disturbed_ms = self.now_ms;
        }
        self.check_claim(at, uploader);
        error.is_some()
    }

    /// Runs `read` while the store answers all requests.
    fn without_errors<T>(&mut self, read: impl FnOnce(&World) -> T) -> T {
        let failing_percent = core::mem::take(&mut self.store.failing_percent);
        let is_busy = core::mem::take(&mut self.store.is_busy);
        let result = read(self);
        self.store.failing_percent = failing_percent;
        self.store.is_busy = is_busy;
        result
    }

    /// What a leader has seen since the last disturbance must be true. The node withdraws it after two intervals.
    fn check_claim(&mut self, at: usize, uploader: usize) {
        let machine = &self.machines[at];
        let archiver = machine.uploaders[uploader].as_ref().unwrap();
        let spans = archiver.spans();
        if self.is_harmless() {
            assert_eq!(archiver.head().damage, None, "an error of the store counts as damage");
        }
        assert!(gaps(&spans).iter().all(|(from_ms, _)| *from_ms > 0), "{spans:?}");
        let Some(span) = spans.last() else { return };
        self.begun_ms.get_or_insert(self.now_ms);
        let seen_ms = archiver.seen_ms().unwrap();
        if seen_ms > machine.disturbed_ms && self.now_ms - seen_ms <= 2 * POLICY.audit_every_ms {
            let restored = self.without_errors(|world| world.restore(Wanted::Entry(span.last), None));
            let is_own = |restored: &Restored| self.machines[at].cluster.has(restored.end);
            assert!(restored.as_ref().is_ok_and(is_own), "a false claim of {span:?}: {restored:?}");
        }
    }

    /// A restore that succeeds must return a prefix of one history.
    fn restore(&self, wanted: Wanted, history: Option<u32>) -> Result<Restored> {
        let mut reader = Reader::open(&self.store)?;
        history.map_or(Ok(()), |id| reader.choose(id))?;
        let mut got = Vec::new();
        let (base, last) = reader.fetch(wanted, &mut got)?;
        let is_source = |cluster: &&Cluster| {
            cluster.has(base.point()) && last <= cluster.last() && got[2..] == cluster.records(base.last, last)
        };
        let source = self.machines.iter().map(|machine| &machine.cluster).find(is_source).expect("histories are mixed");
        let end = (last, source.log[last as usize - 1].1);
        Ok(Restored { base: base.last, end, has_warning: reader.split().is_some() })
    }

    fn check_restore(&mut self, wanted: Wanted) {
        match self.restore(wanted, None) {
            Ok(restored) => {
                let has_doubts = self.store.is_busy || self.store.failing_percent > 0;
                assert!(has_doubts || !self.has_rival(&restored), "another history is concealed: {restored:?}");
            }
            Err(ArchiveError::Forked(fork)) => self.without_errors(|world| world.check_choices(&fork)),
            Err(error) if wanted == Wanted::Newest && self.is_harmless() && !self.is_compacted => {
                assert!(error.is_unavailable() || self.begun_ms.is_none(), "an intact archive is refused: {error}");
            }
            Err(_) => {}
        }
    }

    /// Whether the store has another entry at an index that a restore has replayed.
    fn has_rival(&self, restored: &Restored) -> bool {
        let source = self.machines.iter().find(|machine| machine.cluster.has(restored.end)).unwrap();
        self.store.objects.borrow().iter().any(|(name, content)| {
            let (Some(log), Some(content)) = (name.log(), content) else { return false };
            let mut points = records(content, log.first).map(|(header, _)| (header.id.index.0, header.check));
            points.any(|point| restored.base < point.0 && point.0 <= restored.end.0 && !source.cluster.has(point))
        })
    }

    /// The next steps that the error names must work.
    fn check_choices(&self, fork: &Fork) {
        assert!(self.machines.len() > 1 && fork.histories.len() > 1, "{fork:?}");
        // One copy may let the objects of the other one expire.
        let is_kept = self.store.forbids_deletion || self.now_ms < POLICY.keep_ms + POLICY.verify_every_ms;
        let is_whole = self.faults == [Fault::Cloned] && !self.is_compacted && is_kept;
        for history in &fork.histories {
            match self.restore(Wanted::Newest, Some(history.id)) {
                Ok(restored) => assert_eq!(restored.end, (history.last, history.id)),
                Err(error) => assert!(!is_whole, "{history:?} of {fork:?}: {error}"),
            }
            _ = self.restore(Wanted::Time(self.store.below(self.now_ms)), Some(history.id));
        }
        if let Some(shared) = fork.shared {
            let restored = self.restore(Wanted::Entry(shared), None);
            let is_shared = |restored: &Restored| self.machines.iter().all(|machine| machine.cluster.has(restored.end));
            assert!(restored.as_ref().map_or(!is_whole, is_shared), "{fork:?}: {restored:?}");
        }
    }

    /// The faults end, and the clone is stopped. The leader then repairs the archive, or says what it cannot repair.
    fn calm_down(&mut self) {
        self.store.failing_percent = 0;
        self.store.pending_percent = 0;
        self.store.is_busy = false;
        if self.settle() {
            let restored = self.restore(Wanted::Newest, None);
            let is_honest = |restored: &Restored| restored.has_warning || self.machines[0].cluster.has(restored.end);
            assert!(restored.as_ref().ok().is_none_or(is_honest), "the clone's state is restored without a word");
            self.check_restore(Wanted::Newest);
            // The operator follows the advice.
            self.store.objects.take();
            self.note_disturbance();
            assert!(!self.settle(), "an empty store is taken for another history");
        }
        let Machine { cluster, uploaders: [Some(archiver), _], .. } = &self.machines[0] else { unreachable!() };
        let spans = archiver.spans();
        assert!(
            archiver.is_current() && spans.last().is_some_and(|span| span.last == cluster.last()),
            "no repair: {spans:?} {:?}",
            archiver.head()
        );
        assert!(self.now_ms - archiver.seen_ms().unwrap() <= POLICY.audit_every_ms, "the claim is not renewed");
        let restored = self.restore(Wanted::Newest, None).unwrap();
        assert!(restored.end.0 == cluster.last() && cluster.has(restored.end));
        if self.is_harmless() && !self.is_compacted {
            // Before the first head, each uploader may begin with a snapshot of its own.
            let begun_ms = self.begun_ms.unwrap_or(u64::MAX);
            assert!(gaps(&spans).iter().all(|(from_ms, _)| *from_ms <= begun_ms), "a false gap: {spans:?}");
        }
    }

    /// Returns whether the leader ends up with an error about another history.
    fn settle(&mut self) -> bool {
        let mut is_diverged = false;
        for _ in 0..6 {
            self.now_ms += POLICY.audit_every_ms;
            is_diverged = self.work(0, 0, u64::from(!self.has(Fault::Expired)), 1_000);
        }
        // This upload publishes what the last maintenance has found.
        self.work(0, 0, 0, 0) || is_diverged
    }
}

#[derive(Debug)]
struct Restored {
    base: u64,
    end: Point,
    has_warning: bool,
}
