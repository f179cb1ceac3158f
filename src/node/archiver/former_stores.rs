//! Notes in each former store where the backup has gone on, so that an outdated cluster file leads to the new store.
//!
//! Each node keeps the list on its disk, and the leader shares it through the object `access`. A store that is gone for
//! good stays in the list, and fails no check.

use std::time::{Duration, Instant};

use raftctl_archive::access::Access;
use raftctl_archive::folder::FolderName;
use raftctl_archive::rules::{ArchiveError, Result};
use raftctl_archive::store::{add_former_stores, is_same_folder, split_options};
use raftctl_observe::Level;
use raftctl_storage::layout::{self, files};
use raftctl_transport::identity::FormerStore;

use crate::archiver::background::Task;
use crate::backup::ArchiverSetup;

/// The pause after a failed attempt doubles between these.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_mins(5);

type Outcomes = Vec<(FormerStore, Result<()>)>;

pub(super) struct FormerStores<'a> {
    setup: &'a ArchiverSetup,
    /// The oldest comes first.
    list: Vec<FormerStore>,
    /// Whether this node has seen its archive in the present store. No note leads there before that.
    has_seen: bool,
    /// The attempt under way, with its result for each store. A store may never answer.
    task: Option<Task<Outcomes>>,
    pause: Duration,
    due: Instant,
}

impl<'a> FormerStores<'a> {
    pub(super) fn open(setup: &'a ArchiverSetup) -> FormerStores<'a> {
        let noted = layout::read_json_note(&setup.dir, &files::FORMER_STORES).unwrap_or_else(|error| {
            setup.log.line(Level::Warn, &format!("cannot read the list of former stores: {error}"));
            None
        });
        let mut list = Vec::new();
        add_former_stores(&mut list, noted.unwrap_or_default(), setup.config.to.as_deref().unwrap_or_default());
        let has_seen = layout::seen_store(&setup.dir, setup.file.cluster_id) == setup.config.to;
        FormerStores { setup, list, has_seen, task: None, pause: Duration::ZERO, due: Instant::now() }
    }

    pub(super) fn list(&self) -> &[FormerStore] {
        &self.list
    }

    /// Records that the present store has the archive. The store in which this node has last seen it becomes a former one.
    pub(super) fn note_present_store(&mut self) {
        if self.has_seen {
            return;
        }
        let ArchiverSetup { dir, file, config, .. } = self.setup;
        let left = layout::seen_store(dir, file.cluster_id)
            .map(|seen| FormerStore::new(&seen, &file.cluster, file.cluster_id));
        // The backup may have been there before, and has then taken back its note.
        self.list.retain(|known| left.as_ref().is_none_or(|left| !is_same_folder(known, left)));
        self.has_seen = self.add(left.into_iter().collect())
            && layout::note_seen_store(dir, file.cluster_id, config.to.as_deref().unwrap_or_default()).is_ok();
    }

    /// Adds those that are not in the list yet. Returns false if it could not be saved.
    pub(super) fn add(&mut self, stores: Vec<FormerStore>) -> bool {
        add_former_stores(&mut self.list, stores, self.setup.config.to.as_deref().unwrap_or_default());
        self.save()
    }

    fn save(&self) -> bool {
        let list = Some(&self.list).filter(|list| !list.is_empty());
        let saved = layout::write_json_note(&self.setup.dir, &files::FORMER_STORES, list);
        saved.inspect_err(|error| self.warn(&format!("cannot save the list of former stores: {error}"))).is_ok()
    }

    fn warn(&self, text: &str) {
        self.setup.log.line(Level::Warn, text);
    }

    /// Writes the notes that are owed. Only the first attempt is awaited, and only for `wait`.
    pub(super) fn step(&mut self, wait: Duration) {
        let now = Instant::now();
        let deadline = if self.task.is_none() && self.pause.is_zero() { now + wait } else { now };
        let owed: Vec<FormerStore> = self.list.iter().filter(|store| !store.is_noted).cloned().collect();
        if self.has_seen && self.task.is_none() && now >= self.due && !owed.is_empty() {
            let (config, identity) = (self.setup.config.clone(), layout::identity_dir(&self.setup.dir));
            let note = move |store: &FormerStore| {
                let folder =
                    Access::of_former_store(&store.address, &config, &identity)?.open(FolderName::of(store))?;
                folder.note_move(config.to.as_deref().unwrap_or_default())
            };
            // Without a free thread, the next round tries again.
            self.task = Task::start(move || Ok(owed.iter().map(|store| (store.clone(), note(store))).collect())).ok();
        }
        let results = match self.task.as_ref().map(|task| task.wait(deadline)) {
            None | Some(Err(ArchiveError::Pending)) => return,
            Some(results) => results.unwrap_or_default(),
        };
        for (store, result) in results {
            match result {
                Ok(()) => self.list.iter_mut().filter(|known| **known == store).for_each(|known| known.is_noted = true),
                Err(error) if self.pause.is_zero() => self.warn(&format!(
                    "cannot note the new store in the former store {}: {error}; the node keeps trying",
                    split_options(&store.address).0
                )),
                Err(_) => {}
            }
        }
        self.save();
        self.pause = (self.pause * 2).clamp(PAUSE_MIN, PAUSE_MAX);
        (self.task, self.due) = (None, now + self.pause);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sample_is_owed_once_and_never_for_the_present_store() {
        let text = include_str!("../../../tests/formats/node-notes-1/former-stores.json");
        let sample: Vec<FormerStore> = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&sample).unwrap(), text.trim_end());
        for (present, count) in [("/mnt/other", 1), ("/mnt/share/backups/", 0)] {
            let mut list = Vec::new();
            add_former_stores(&mut list, [sample.clone(), sample.clone()].concat(), present);
            assert_eq!(list, sample[..count]);
        }
    }
}
