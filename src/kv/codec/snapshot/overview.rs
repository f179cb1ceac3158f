//! Checks an image without building its state, so that memory does not grow with the keys.
//!
//! The image states the digests that the node has kept up write by write. So this compares the stored bytes with what
//! the node should have had in its memory. Only loading also checks the references from changes and leases to keys.

use super::{ImageDecoder, ImageError, RestoringChanges, SECTION_KEYS};
use crate::state_machine::{Entry, EtcdRevisions, LeaseId, MapFacts, ProgramState, RestoreError};

/// What an image holds, in numbers.
#[derive(Clone, Debug, Default)]
pub struct Overview {
    /// Index of the last entry that was applied.
    pub applied: u64,
    pub keys: u64,
    pub sessions: u64,
    /// The keys that were written last, the oldest first.
    pub newest: Vec<Entry>,
    /// The state of the user's program. Only `ImageDecoder::for_program` keeps it.
    pub program: Option<ProgramState>,
    pub(super) keeps_program: bool,
    newest_max: usize,
    stated: MapFacts,
    sum: u64,
    last_key: Vec<u8>,
    scratch: Vec<u8>,
}

/// Number of keys that an overview keeps.
const NEWEST_KEYS: usize = 5;

impl Overview {
    pub(super) fn begin(&mut self, facts: MapFacts) {
        self.applied = facts.applied;
        self.stated = facts;
    }

    pub(super) fn key(
        &mut self,
        history: [u64; 3],
        key: &[u8],
        value: &[u8],
        lease: LeaseId,
    ) -> Result<(), RestoreError> {
        let before = (self.keys > 0).then_some(&self.last_key[..]);
        self.keys += 1;
        self.stated.check_key(self.keys, before, key, history)?;
        key.clone_into(&mut self.last_key);
        self.sum = self.sum.wrapping_add(Entry::hash_of(&mut self.scratch, history, key, value, lease));
        let [_, revision, _] = history;
        let position = self.newest.partition_point(|kept| kept.revision() <= revision);
        if position > 0 || self.newest.len() < self.newest_max {
            self.newest.insert(position, Entry::restored(&mut self.scratch, history, key, value, lease));
            self.newest.drain(..self.newest.len().saturating_sub(self.newest_max));
        }
        Ok(())
    }
}

impl ImageDecoder {
    /// A decoder that keeps only an overview. It ends with `finish_overview`.
    pub fn for_overview(limit_bytes: u64) -> ImageDecoder {
        let overview = Overview { newest_max: NEWEST_KEYS, ..Overview::default() };
        ImageDecoder { overview: Some(overview), ..ImageDecoder::new(limit_bytes, 0) }
    }

    /// As `for_overview`, but it also keeps the state of the user's program.
    pub fn for_program(limit_bytes: u64) -> ImageDecoder {
        let overview = Overview { keeps_program: true, ..Overview::default() };
        ImageDecoder { overview: Some(overview), ..ImageDecoder::new(limit_bytes, 0) }
    }

    /// As `for_overview`, but it checks only the keys, and allocates nothing for them. For a writer, which can check the
    /// other sections in its state.
    pub fn for_keys() -> ImageDecoder {
        ImageDecoder { overview: Some(Overview::default()), kind_max: SECTION_KEYS, ..ImageDecoder::new(u64::MAX, 0) }
    }

    /// The overview, once all of the image was taken.
    ///
    /// # Errors
    /// Bytes or sections are missing, or a section does not have its digest.
    pub fn finish_overview(self) -> Result<Overview, ImageError> {
        self.check_complete()?;
        let mut overview = self.overview.expect("the decoder was made for an overview");
        overview.stated.check_totals(overview.keys, overview.sum)?;
        self.changes.map_or(Ok(()), RestoringChanges::check_digests)?;
        if !self.runs.is_empty() && EtcdRevisions::restored(self.runs, overview.applied).is_none() {
            return Err(ImageError::EtcdRevisions);
        }
        if let Some(sessions) = self.sessions {
            overview.sessions = sessions.finish()?.0.len() as u64;
        }
        overview.program = self.program.filter(|_| overview.keeps_program);
        Ok(overview)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{decoded, encoded, sample};
    use super::*;

    fn is_accepted(bytes: &[u8]) -> bool {
        let mut decoder = ImageDecoder::for_overview(u64::MAX);
        bytes.chunks(7).try_for_each(|piece| decoder.feed(piece)).is_ok() && decoder.finish_overview().is_ok()
    }

    #[test]
    fn an_overview_and_a_load_agree_about_every_changed_byte() {
        let mut newest = sample();
        newest.set_entry_version(raftctl_raft::ENTRY_VERSION_NEWEST);
        newest.skip(7, 0);
        for intact in [encoded(&sample()), encoded(&newest)] {
            assert!(is_accepted(&intact));
            for at in 0..intact.len() {
                let mut changed = intact.clone();
                changed[at] ^= 0x40;
                let error = decoded(&changed, 7).err();
                assert_eq!(is_accepted(&changed), error.is_none(), "byte {at}: {error:?}");
            }
        }
    }
}
