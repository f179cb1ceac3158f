//! Decay of sectors that were stored safely, without any write: bits flip, and sectors are zeroed, return to what they
//! held before, hold what was meant for another place, or are confused with another one when they are read.
//!
//! The disk remembers which of its bytes differ from what was stored last, until they are written over or their file is
//! removed. So the simulation can ask how many intact copies of an entry exist. In a file whose end may still be in
//! doubt, only those sectors decay that are followed by a whole marker which is durable. Damage behind the last such
//! marker, or in it, leaves the same bytes as a write that never completed, and no reader can tell the two apart.

use std::collections::BTreeMap;
use std::ops::Range;

use raftctl_storage::segment::{MARKER_BYTES, Marker};

use super::disk::{DiskState, File, SECTOR_BYTES, Sector, SimDisk};
use super::rng::SeededRng;

/// How a sector decays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decay {
    /// One bit flips.
    BitFlip,
    Zeroed,
    /// The sector returns to what it held before the last write.
    Stale,
    /// The last write went to another sector, of this file or of another one, and this one is stale.
    Misdirected,
}

/// Which sectors of a file may decay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exposure {
    No,
    /// Only sectors that are followed by a whole marker which is durable.
    Vouched,
    All,
}

/// Former content of a sector; none for zeros.
type Former = Option<Box<Sector>>;

/// The past of a file's sectors, and the bytes that are not what was stored last.
#[derive(Debug, Default)]
pub struct Age {
    /// By sector: what it held before its last sync.
    sectors: BTreeMap<usize, Former>,
    /// Wrong bytes. The ranges do not overlap.
    wrong: Vec<Range<usize>>,
    /// Ranges written since the last sync; a loss of power may undo that.
    rewritten: Vec<Range<usize>>,
}

/// A read that will return a wrong sector, once.
#[derive(Debug)]
pub struct Misread {
    file: u64,
    sector: usize,
    content: Former,
}

impl Age {
    /// Bytes were written. If some were wrong, the next sync mends them.
    pub fn written(&mut self, span: Range<usize>) {
        if self.wrong.iter().any(|wrong| wrong.start < span.end && span.start < wrong.end) {
            self.rewritten.push(span);
        }
    }

    /// Power was lost, so what was written since the last sync may be missing.
    pub fn forget_unsynced(&mut self) {
        self.rewritten.clear();
    }

    /// The file was synced. `former` has the states of its sectors since the last sync, oldest first.
    pub fn synced(&mut self, former: BTreeMap<usize, Vec<Former>>) {
        for span in std::mem::take(&mut self.rewritten) {
            let cut = |wrong: &Range<usize>| {
                let before = wrong.start..wrong.end.min(span.start);
                let behind = wrong.start.max(span.end)..wrong.end;
                [before, behind]
            };
            self.wrong = self.wrong.iter().flat_map(cut).filter(|part| !part.is_empty()).collect();
        }
        for (sector, mut versions) in former {
            self.sectors.insert(sector, versions.swap_remove(0));
        }
    }
}

impl SimDisk {
    /// Lets the disk remember former contents of sectors, which `decay` needs.
    pub fn may_decay(&self) {
        self.state().may_decay = true;
    }

    /// Lets one sector decay in a file that `exposure` allows. Returns false if no sector can.
    pub fn decay(&self, how: Decay, rng: &mut SeededRng, exposure: impl Fn(&str) -> Exposure) -> bool {
        let state = &mut *self.state();
        let places = state.places(&exposure);
        let Some((file, sector)) = pick(&places, rng) else { return false };
        let former = || state.files[&file].age.sectors.get(&sector).cloned();
        match how {
            Decay::BitFlip => {
                let at = sector * SECTOR_BYTES + rng.below(SECTOR_BYTES as u64) as usize;
                let file = state.file(file);
                file.bytes[at] ^= 1 << rng.below(8);
                file.age.wrong.push(at..at + 1);
                state.counts.sectors_rotten += 1;
            }
            Decay::Zeroed => {
                state.file(file).replace(sector, None);
                state.counts.sectors_rotten += 1;
            }
            Decay::Stale => {
                let Some(former) = former() else { return false };
                state.file(file).replace(sector, former.as_deref());
                state.counts.sectors_stale += 1;
            }
            Decay::Misdirected => {
                let Some(former) = former() else { return false };
                let content = state.files[&file].copy_of(sector);
                let others: Vec<(u64, usize)> = places.into_iter().filter(|place| *place != (file, sector)).collect();
                let Some((other, target)) = pick(&others, rng) else { return false };
                state.file(file).replace(sector, former.as_deref());
                state.file(other).replace(target, content.as_deref());
                state.counts.sectors_misdirected += 1;
            }
        }
        true
    }

    /// Makes the next read of one of these sectors return another sector, or a copy of this one as it is now. Returns
    /// false if there is no sector.
    pub fn misread_once(&self, rng: &mut SeededRng, exposure: impl Fn(&str) -> Exposure) -> bool {
        let state = &mut *self.state();
        let places = state.places(&exposure);
        let Some((file, sector)) = pick(&places, rng) else { return false };
        let Some((other, source)) = pick(&places, rng) else { return false };
        let content = state.files[&other].copy_of(source);
        state.misread = Some(Misread { file, sector, content });
        true
    }

    /// Whether a file that `counts` selects holds a wrong byte, or is about to be misread.
    pub fn is_damaged(&self, counts: impl Fn(&str) -> bool) -> bool {
        let state = self.state();
        // A loss of power may restore a removed name.
        let names = state.names.iter().chain(&state.durable_names);
        names.filter(|(path, _)| counts(path)).filter_map(|(_, node)| node.file()).any(|id| {
            !state.files[&id].age.wrong.is_empty() || state.misread.as_ref().is_some_and(|misread| misread.file == id)
        })
    }
}

impl DiskState {
    /// The sectors that may decay: synced, and not all zeros.
    fn places(&self, exposure: &impl Fn(&str) -> Exposure) -> Vec<(u64, usize)> {
        let mut places = Vec::new();
        for (path, node) in &self.names {
            let Some(id) = node.file() else { continue };
            let exposure = exposure(path);
            if exposure == Exposure::No {
                continue;
            }
            let file = &self.files[&id];
            let exposed_bytes = if exposure == Exposure::All { file.synced_length } else { file.last_durable_marker() };
            let sectors = (0..exposed_bytes / SECTOR_BYTES)
                .filter(|sector| !file.unsynced.contains_key(sector) && !file.falsely_clean.contains_key(sector))
                .filter(|sector| file.sector(*sector).iter().any(|byte| *byte != 0));
            places.extend(sectors.map(|sector| (id, sector)));
        }
        places
    }

    fn file(&mut self, id: u64) -> &mut File {
        self.files.get_mut(&id).expect("names point to files")
    }

    /// Replaces bytes in the buffer of a read, if this is the read that goes wrong.
    pub(super) fn misread(&mut self, file: u64, start: usize, buffer: &mut [u8]) {
        let span = start..start + buffer.len();
        let Some(misread) = self.misread.take_if(|misread| {
            let sector = misread.sector * SECTOR_BYTES..(misread.sector + 1) * SECTOR_BYTES;
            misread.file == file && sector.start < span.end && span.start < sector.end
        }) else {
            return;
        };
        self.counts.sectors_misread += 1;
        let content = misread.content.as_deref().unwrap_or(&[0; SECTOR_BYTES]);
        for (at, byte) in (misread.sector * SECTOR_BYTES..).zip(content) {
            if span.contains(&at) {
                buffer[at - span.start] = *byte;
            }
        }
    }
}

impl File {
    /// Offset of the last marker that no loss of power can take away; zero if there is none.
    fn last_durable_marker(&self) -> usize {
        let is_durable = |at: usize| {
            let sector = at / SECTOR_BYTES;
            let oldest = self.unsynced.get(&sector).map(|states| &states[0]);
            let stored = self.falsely_clean.get(&sector).or(oldest);
            let is_stored = |stored: &Former| stored.as_ref().map_or(0, |old| old[at % SECTOR_BYTES]) == self.bytes[at];
            stored.is_none_or(is_stored) && !self.age.wrong.iter().any(|wrong| wrong.contains(&at))
        };
        let is_marker = |at: &usize| Marker::is_likely(&self.bytes[*at..]) && (*at..at + MARKER_BYTES).all(is_durable);
        (0..(self.synced_length + 1).saturating_sub(MARKER_BYTES)).rev().find(is_marker).unwrap_or(0)
    }

    /// Replaces a whole sector. The bytes that change are wrong from now on.
    fn replace(&mut self, sector: usize, content: Option<&Sector>) {
        let content = content.unwrap_or(&[0; SECTOR_BYTES]);
        for (at, byte) in (sector * SECTOR_BYTES..).zip(content) {
            if self.bytes[at] != *byte {
                self.bytes[at] = *byte;
                match self.age.wrong.last_mut().filter(|wrong| wrong.end == at) {
                    Some(wrong) => wrong.end += 1,
                    None => self.age.wrong.push(at..at + 1),
                }
            }
        }
    }
}

fn pick(places: &[(u64, usize)], rng: &mut SeededRng) -> Option<(u64, usize)> {
    (!places.is_empty()).then(|| *rng.pick(places))
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use raftctl_raft::{Index, StorageId};
    use raftctl_storage::disk::{self, Disk, DiskFile};

    use super::*;

    const ALL: fn(&str) -> Exposure = |_| Exposure::All;

    /// Three sectors of ones, overwritten with twos, then a fourth sector of threes that ends with a marker.
    fn a_file() -> (SimDisk, Arc<dyn DiskFile>) {
        let disk = SimDisk::new();
        disk.may_decay();
        let file = disk.create(Path::new("/f")).unwrap();
        file.write_at(&[1; 3 * SECTOR_BYTES], 0).unwrap();
        file.sync().unwrap();
        file.write_at(&[2; 3 * SECTOR_BYTES], 0).unwrap();
        file.sync().unwrap();
        file.write_at(&[3; SECTOR_BYTES], 3 * SECTOR_BYTES as u64).unwrap();
        let (offset, last) = ((4 * SECTOR_BYTES - MARKER_BYTES) as u64, Index(1));
        let marker = Marker { sequence: 1, offset, last, last_check: 0, commit_hint: last, continued: false };
        file.write_at(&marker.encode(StorageId(1)), offset).unwrap();
        file.sync().unwrap();
        (disk, file)
    }

    fn sectors(disk: &SimDisk) -> Vec<u8> {
        let bytes = disk::read_whole(disk, Path::new("/f"), 1 << 20).unwrap();
        bytes.chunks(SECTOR_BYTES).map(|sector| sector[0]).collect()
    }

    #[test]
    fn a_stale_sector_holds_what_it_held_before_and_is_damage_until_it_is_written_again() {
        let (disk, file) = a_file();
        assert!(!disk.is_damaged(|_| true));
        assert!(disk.decay(Decay::Stale, &mut SeededRng::new(3), |_| Exposure::Vouched));
        let found = sectors(&disk);
        let at = found.iter().position(|byte| *byte == 1).expect("one of the first three is stale");
        assert_eq!(found.iter().filter(|byte| **byte == 2).count(), 2, "{found:?}");
        assert!(disk.is_damaged(|_| true) && !disk.is_damaged(|path| path != "/f"));
        file.write_at(&[4; 100], (at * SECTOR_BYTES) as u64).unwrap();
        file.sync().unwrap();
        assert!(disk.is_damaged(|_| true), "a part of it is still stale");
        file.write_at(&[4; SECTOR_BYTES], (at * SECTOR_BYTES) as u64).unwrap();
        assert!(disk.is_damaged(|_| true), "a loss of power could bring it back");
        file.sync().unwrap();
        assert!(!disk.is_damaged(|_| true));
    }

    #[test]
    fn a_misdirected_write_is_missing_in_one_place_and_too_much_in_another() {
        let (mut far, mut near) = (0, 0);
        for seed in 0..40 {
            let (disk, _) = a_file();
            assert!(disk.decay(Decay::Misdirected, &mut SeededRng::new(seed), ALL));
            match sectors(&disk)[..] {
                [_, _, _, 0] => far += 1,
                [_, _, _, 3] | [_, _, _, 2] => near += 1,
                ref found => panic!("{found:?}"),
            }
        }
        assert!(far > 2 && near > 2, "{far} {near}");
    }

    #[test]
    fn the_last_write_never_decays_because_nothing_after_it_vouches_for_it() {
        for seed in 0..40 {
            let (disk, _) = a_file();
            assert!(disk.decay(Decay::Zeroed, &mut SeededRng::new(seed), |_| Exposure::Vouched));
            assert_eq!(sectors(&disk)[3], 3, "the last write could be one that never completed");
            assert!(!disk.decay(Decay::Zeroed, &mut SeededRng::new(seed), |_| Exposure::No));
        }
    }

    #[test]
    fn a_sector_is_misread_once() {
        let (disk, _) = a_file();
        let wrong = (0..40).find(|seed| disk.misread_once(&mut SeededRng::new(*seed), ALL)).expect("there are sectors");
        assert!(disk.is_damaged(|_| true), "seed {wrong}");
        let sound = [2, 2, 2, 3];
        let found = sectors(&disk);
        assert!(!disk.is_damaged(|_| true) && sectors(&disk) == sound, "only once");
        assert_eq!(disk.counts().sectors_misread, 1, "{found:?}");
    }
}
