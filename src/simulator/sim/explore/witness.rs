//! The witness of a small world, and what its operator does wrong.

use raftctl_raft::{LogId, NodeId, Term, WitnessAnswer, WitnessId, WitnessRequest, WitnessState};

use super::bounds::Mishap;

/// Address of the witness.
pub(super) const ADDRESS: &str = "witness";

/// Id of the object on the share, and of the one that a node finds if the share is not mounted.
pub(super) const SHARED_ID: WitnessId = WitnessId(1);
pub(super) const STRAY_ID: WitnessId = WitnessId(2);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ExploredWitness {
    pub shared: WitnessState,
    /// What the object held before its last write; kept only in worlds that restore it.
    earlier: WitnessState,
    stray: WitnessState,
    /// One bit for each node whose share is not mounted.
    unmounted: u8,
    /// Swaps that their node has given up, and that the witness may still carry out.
    pub late_swaps: Vec<WitnessState>,
}

impl ExploredWitness {
    pub(super) fn new() -> ExploredWitness {
        let [shared, stray] = [SHARED_ID, STRAY_ID].map(|id| WitnessState { id, ..WitnessState::default() });
        ExploredWitness { shared, earlier: shared, stray, ..ExploredWitness::default() }
    }

    /// Carries out a request of the node at `place`.
    pub(super) fn answer(&mut self, place: u8, request: WitnessRequest, mishap: Mishap) -> WitnessAnswer {
        if self.unmounted & 1 << place != 0 { self.stray.carry_out(request) } else { self.on_share(request, mishap) }
    }

    pub(super) fn give_up(&mut self, swap: WitnessState) {
        if let Err(place) = self.late_swaps.binary_search(&swap) {
            self.late_swaps.insert(place, swap);
        }
    }

    pub(super) fn swap_late(&mut self, place: u8, mishap: Mishap) {
        let late = self.late_swaps.remove(usize::from(place));
        // Nobody waits for the answer any more.
        let _ = self.on_share(WitnessRequest::Swap(late), mishap);
    }

    fn on_share(&mut self, request: WitnessRequest, mishap: Mishap) -> WitnessAnswer {
        let before = self.shared;
        let answer = self.shared.carry_out(request);
        if answer == WitnessAnswer::Swapped && mishap == Mishap::RestoreWitness {
            self.earlier = before;
        }
        answer
    }

    /// Mounts or unmounts the share of the node at `place`.
    pub(super) fn remount(&mut self, place: u8) {
        self.unmounted ^= 1 << place;
    }

    /// Whether the nodes can survive a restore of the object now: it names nobody, or each other voter has seen that it
    /// was newer. `seen` has the highest version that each voter has seen.
    pub(super) fn may_be_restored(&self, mut seen: impl Iterator<Item = (NodeId, u64)>) -> bool {
        let is_noticed = |owner| seen.all(|(id, version)| id == owner || version > self.earlier.version);
        self.earlier != self.shared && self.shared.owner.is_none_or(is_noticed)
    }

    pub(super) fn restore(&mut self) {
        self.shared = self.earlier;
    }

    /// Appends the state to `bytes`, in a compact form.
    pub(super) fn write(&self, bytes: &mut Vec<u8>) {
        let ExploredWitness { shared, earlier, stray, unmounted, late_swaps } = self;
        bytes.extend([*unmounted, u8::try_from(late_swaps.len()).expect("there are few requests")]);
        for state in [shared, earlier, stray].into_iter().chain(late_swaps) {
            let WitnessState { id, version, term, owner, last, owner_last } = *state;
            let owner = owner.map_or(0, |owner| owner.0);
            let numbers =
                [id.0, version, term.0, owner, last.term.0, last.index.0, owner_last.term.0, owner_last.index.0];
            bytes.extend(numbers.map(|small| u8::try_from(small).expect("a small world has small numbers")));
        }
    }

    /// Reads what `write` has written, byte by byte.
    pub(super) fn read(mut next: impl FnMut() -> u8) -> ExploredWitness {
        let (unmounted, late) = (next(), next());
        let mut state = || {
            let [id, version, term, owner, last_term, last, owner_term, owner_last] =
                core::array::from_fn(|_| u64::from(next()));
            WitnessState {
                id: WitnessId(id),
                version,
                term: Term(term),
                owner: (owner > 0).then_some(NodeId(owner)),
                last: LogId::new(last, last_term),
                owner_last: LogId::new(owner_last, owner_term),
            }
        };
        let (shared, earlier, stray) = (state(), state(), state());
        ExploredWitness { shared, earlier, stray, unmounted, late_swaps: (0..late).map(|_| state()).collect() }
    }
}
