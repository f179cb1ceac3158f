//! Reads an archive back, one object at a time, so that it needs little memory and uploads continue meanwhile.
//!
//! It reads all that is new since the last verification, and all that a restore of the newest state needs.

use std::collections::VecDeque;

use super::archiver::Node;
use super::catalog::Catalog;
use super::chain::Chain;
use super::names::{Name, Snapshot};
use super::{ArchiveError, Head, Objects, Result};

pub(super) struct Verification {
    steps: VecDeque<Step>,
    chain: Chain,
    pub last: u64,
    /// The snapshot that replaces all older objects once it has been read.
    pub oldest_kept: Option<Snapshot>,
}

#[derive(Clone, Copy)]
enum Step {
    Part(Snapshot, u64),
    Begin(Chain),
    /// The log must lead to this entry, and to its checksum if that is known.
    Reach(Chain),
}

impl Verification {
    /// `spans` are those of the head that have not expired. States from before `expiry_ms` may be deleted.
    pub fn plan(catalog: &Catalog, head: &Head, spans: &[(u64, u64)], expiry_ms: u64, now_ms: u64) -> Result<Self> {
        catalog.require(spans)?;
        let oldest_kept = catalog.oldest_kept(expiry_ms, now_ms).filter(|kept| kept.last <= head.last);
        let oldest_kept = oldest_kept.filter(|kept| catalog.names().any(|name| name.is_replaced_by(kept)));
        let parts = |snapshot: Snapshot| (0..snapshot.parts).map(move |part| Step::Part(snapshot, part));
        let mut steps: VecDeque<Step> = oldest_kept.into_iter().flat_map(parts).collect();
        for &(first, last) in spans.iter().filter(|(_, last)| *last >= head.verified_to) {
            let base = catalog.base(|snapshot| snapshot.last <= head.verified_to.max(first))?;
            steps.push_back(Step::Begin(Chain::after(&base)));
            for snapshot in catalog.snapshots().filter(|snapshot| *snapshot >= base && snapshot.last <= last) {
                steps.push_back(Step::Reach(Chain::after(&snapshot)));
                steps.extend(parts(snapshot));
            }
            steps.push_back(Step::Reach(Chain { last, check: (last == head.last).then_some(head.check) }));
        }
        let last = spans.last().map_or(0, |(_, last)| head.last.min(*last));
        Ok(Verification { steps, chain: Chain { last: 0, check: None }, last, oldest_kept })
    }

    /// Returns whether everything has been read.
    pub fn step(&mut self, objects: &impl Objects, node: &mut impl Node, catalog: &Catalog) -> Result<bool> {
        match self.steps.front().copied() {
            Some(Step::Part(snapshot, part)) => {
                let name = Name::Part(snapshot, part);
                if !node.matches_state(&snapshot, part, &objects.get(name)?)? {
                    return Err(ArchiveError::Damaged(name, "it is not what was uploaded"));
                }
            }
            Some(Step::Begin(chain)) => self.chain = chain,
            Some(Step::Reach(goal)) if self.chain.last < goal.last => {
                let log = catalog.next(self.chain.last)?;
                self.chain.extend(log, &objects.get(Name::Log(log))?, goal.last)?;
                return Ok(false);
            }
            Some(Step::Reach(goal)) if goal.check.is_some() && self.chain != goal => {
                return Err(ArchiveError::Diverged(goal.last));
            }
            _ => {}
        }
        self.steps.pop_front();
        Ok(self.steps.is_empty())
    }
}
