//! What operators do to a pair of voters with a witness: they restore the witness or a node from a copy, forget to mount
//! the share, and let a disk fill up.
//!
//! A pair survives most of that. Where it cannot, the manual says so, and a run names the case (`DocumentedCase`). The
//! simulator recognises those cases by its own knowledge of all disks, so a node that ignores what it could know still
//! fails the run.

use core::fmt;
use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_kv::codec::contacts::{Contact, WitnessReport};
use raftctl_raft::{Index, NodeId, Term, WitnessSeen, WitnessState};
use raftctl_replica::Input;

use super::checkers::{Checked, ObservedNode};
use super::disk::SimDisk;
use super::faults::Recovery;
use super::plan::Fault;
use super::world::{SimEvent, SimulatedCluster};

/// The cases of "Mistakes that can lose writes" in `docs/reference/witness.md`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DocumentedCase {
    /// The witness is restored while it names a node, and the other node cannot tell that by the version.
    WitnessRestored,
    /// A node is restored from a copy that has the entry that the witness lists, and leads or votes before it has
    /// caught up.
    RestoredNodeLeads,
    /// A node is restored while only it has the newest writes.
    OnlyCopyRestored,
    /// A node has lost entries, and the witness does not let the other one go on. Nothing is lost silently: the pair waits.
    Waits,
}

impl fmt::Display for DocumentedCase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DocumentedCase::WitnessRestored => "the witness was restored while it named a node",
            DocumentedCase::RestoredNodeLeads => "a node was restored, and led or voted before it had caught up",
            DocumentedCase::OnlyCopyRestored => "the only node with the newest writes was restored",
            DocumentedCase::Waits => "a node has lost entries, and the witness does not let the other one go on",
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct Mishaps {
    /// The first case that the manual calls unsafe. After it, the cluster promises nothing.
    unsafe_case: Option<DocumentedCase>,
    /// No quorum was left after the faults.
    pub is_waiting: bool,
    image: Option<Box<Image>>,
    /// The first entry after the last restore of a node. Once the node has it, it has caught up.
    restored_before: Option<Index>,
    /// The highest term that a restore has made that node forget.
    forgotten_term: Term,
    /// The node whose name a restore has erased from the witness, and its term, until a leader has written to the witness
    /// again.
    erased_owner: Option<(NodeId, Term)>,
}

/// A copy of the machine that operators restore.
#[derive(Debug)]
struct Image {
    disk: SimDisk,
    observed: ObservedNode,
    seen: WitnessSeen,
}

impl SimulatedCluster {
    /// The machine that operators restore, or whose disk is damaged; none in worlds without such mishaps. The other voter
    /// keeps its data.
    pub(super) fn victim(&self) -> Option<usize> {
        self.plan.witness.as_ref()?.victim
    }

    /// The share of the witness is restored to one of its last states.
    pub(super) fn strike_witness_restore(&mut self) -> Checked {
        // Nodes read the witness from time to time, and for `status`.
        if self.fault_rng.coin() {
            (0..self.machines.len()).try_for_each(|at| self.check_witness(at))?;
        }
        let Some(config) = self.checkers.possible_configs().pop() else { return Ok(()) };
        let (Some(witness), Some(address)) = (&mut self.witness, config.witness()) else { return Ok(()) };
        let Some((before, after)) = witness.restore(address) else { return Ok(()) };
        // An earlier restore may have brought back the name of an earlier owner.
        let erased = self.mishaps.erased_owner.into_iter().chain(before.owner.map(|owner| (owner, before.term)));
        self.mishaps.erased_owner = erased.max_by_key(|(_, term)| *term);
        self.trace.line(self.now, || format!("✗ the witness is restored to {after:?}"));
        self.note_fault("witness", None, "the witness was restored from a copy");
        Ok(())
    }

    /// An operator makes an image of a machine, or restores the machine from it.
    pub(super) fn strike_node_restore(&mut self) {
        let Some(at) = self.victim().filter(|at| !self.may_lack_data(*at)) else { return };
        let id = self.machines[at].id;
        let Some(image) = self.mishaps.image.take() else {
            let machine = &self.machines[at];
            if !machine.disk_may_fail {
                let (disk, seen) = (machine.disk.image(), machine.witness_seen.clone());
                self.mishaps.image = Some(Box::new(Image { disk, observed: self.checkers.observed_at(at), seen }));
                self.trace.line(self.now, || format!("  an image of {id} is made"));
            }
            return;
        };
        self.trace.line(self.now, || format!("✗ {id} is restored from its image"));
        self.note_fault("disk", Some(at), "was restored from an older image");
        self.kill(at);
        let (other, committed) = (self.machines[1 - at].id, self.checkers.committed());
        let was_held = self.checkers.holds(other, committed);
        let term = self.checkers.note_restored_disk(at, id, image.observed);
        self.mishaps.forgotten_term = self.mishaps.forgotten_term.max(term);
        if !was_held && committed > Index(0) && !self.checkers.holds(id, committed) {
            self.note_documented(DocumentedCase::OnlyCopyRestored);
        }
        let machine = &mut self.machines[at];
        (machine.disk, machine.witness_seen) = (image.disk, image.seen);
        self.mishaps.restored_before = Some(self.checkers.written_to().next());
        self.start_after_a_while(at);
    }

    /// Whether this machine was restored, and may still lack entries that it had.
    pub(super) fn is_behind_its_past(&self, at: usize) -> bool {
        let lacks = |index| !self.checkers.holds(self.machines[at].id, index);
        self.victim() == Some(at) && self.mishaps.restored_before.is_some_and(lacks)
    }

    /// The unsafe case that explains a violation now, if any. A term that a restored node has led before may also get a
    /// second leader, because the node has forgotten its vote.
    pub(super) fn unsafe_case(&self) -> Option<DocumentedCase> {
        let victim = self.victim().map(|at| self.machines[at].id);
        let is_forgotten =
            |term: Term| term <= self.mishaps.forgotten_term && self.checkers.first_leader(term) == victim;
        let is_led_again = (0..self.machines.len()).filter_map(|at| self.term_led(at)).any(is_forgotten);
        self.mishaps.unsafe_case.or(is_led_again.then_some(DocumentedCase::RestoredNodeLeads))
    }

    /// For a while, a machine finds a directory of its own in place of the share.
    pub(super) fn strike_unmount(&mut self, at: usize) {
        let timeout = self.plan.settings.election_timeout;
        let until = self.now + self.fault_rng.span(timeout, timeout * 60);
        let Some(witness) = &mut self.witness else { return };
        witness.unmount(at, until);
        let id = self.machines[at].id;
        self.trace.line(self.now, || format!("✗ the share is not mounted on {id}"));
        self.note_fault("witness", Some(at), "lost the share of the witness");
    }

    /// A disk has too little room for new entries. Its node notices that, and goes on running.
    pub(super) fn strike_low_disk(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        machine.lacks_room = true;
        let id = machine.id;
        self.trace.line(self.now, || format!("✗ the disk of {id} has no room for new entries"));
        self.note_fault("disk", Some(at), "had too little disk space");
        let span = self.fault_rng.span(Duration::from_millis(500), Duration::from_secs(8));
        self.queue.push(self.now + span, SimEvent::Recover(Recovery::LowDisk { at }));
    }

    /// Before a turn of a node: reports to it which disks have room, including its own.
    pub(super) fn note_room(&mut self, at: usize) {
        if !self.plan.has(Fault::LowDisk) {
            return;
        }
        let lacking: Vec<bool> = self.machines.iter().map(|machine| machine.lacks_room).collect();
        // Each node claims that it can use the witness, and reports no version.
        let witness = Some(WitnessReport { is_usable: true, ..WitnessReport::default() });
        let own = |id: NodeId, lacks: &bool| {
            (id, vec![Contact { id, has_room: Some(!lacks), witness, ..Contact::default() }])
        };
        let reports: BTreeMap<_, _> =
            self.machines.iter().zip(&lacking).map(|(one, lacks)| own(one.id, lacks)).collect();
        let machine = &mut self.machines[at];
        let (local, wall_ms) = (machine.clock.local(self.now), machine.clock.wall_ms(self.now));
        if let Some(process) = machine.process.as_mut().filter(|process| process.lacking_room != lacking) {
            process.replica.step(local, wall_ms, Input::DiskLow(lacking[at]));
            process.replica.step(local, wall_ms, Input::Contacts(reports));
            process.lacking_room = lacking;
        }
    }

    /// The machine at `at` has replaced `before` in a witness by `after`. `seen` is the version that its disk had for that
    /// witness.
    pub(super) fn note_swap(&mut self, at: usize, (before, after): (&WitnessState, &WitnessState), seen: u64) {
        let id = self.machines[at].id;
        let could_know = seen > before.version || !self.checkers.has_entry(id, before.listed());
        match self.mishaps.erased_owner {
            // A delayed write of an earlier term may succeed on the restored object. It does not replace the erased name.
            Some((owner, term)) if after.owner.is_none_or(|next| next == owner) && after.term >= term => {
                self.mishaps.erased_owner = None;
            }
            Some((owner, _)) if after.owner.is_some_and(|next| next != owner) && !could_know => {
                self.note_documented(DocumentedCase::WitnessRestored);
            }
            _ => {}
        }
        if after.owner == Some(id) && self.is_behind_its_past(at) && !could_know {
            self.note_documented(DocumentedCase::RestoredNodeLeads);
        }
    }

    pub(super) fn note_documented(&mut self, case: DocumentedCase) {
        self.trace.line(self.now, || format!("! a case that the manual documents: {case}"));
        match case {
            DocumentedCase::Waits => self.mishaps.is_waiting = true,
            _ => _ = self.mishaps.unsafe_case.get_or_insert(case),
        }
    }
}
