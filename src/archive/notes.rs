//! The objects that describe a cluster, and not its data. The rules of the archive ignore them.
//!
//! `access` has what a successor needs, `deleted` says that the cluster was deleted on purpose, and `moved` names the
//! store in which its backup has gone on.

use std::path::Path;

use raftctl_objects::place::is_in_cloud;
use raftctl_raft::ClusterId;
use raftctl_storage::layout::{self, BackupConfig, NodeFile};
use raftctl_transport::identity::FormerStore;
use raftctl_transport::identity::Handover;

use crate::access::Access;
use crate::folder::{Folder, FolderName};
use crate::rules::end::End;
use crate::rules::lineage::{self, FolderFacts};
use crate::rules::names::Name;
use crate::rules::{ArchiveError, Head, Result};
use crate::seal;
use crate::store::is_same_store;

pub const ACCESS: &str = "access";
pub const DELETED: &str = "deleted";
const MOVED: &str = "moved";

/// What it means if `mark_deleted` fails.
pub const NOT_MARKED: &str = "the archive is not marked as deleted, so a new cluster of this name needs --fresh";

impl Folder {
    /// None in an archive of version 0.3.0.
    pub fn handover(&self) -> Result<Option<Handover>> {
        let Some(object) = self.store.get(&self.path_of(ACCESS), 0)? else { return Ok(None) };
        let unusable = |flaw: String| {
            let fix = "delete that object to restore a copy, which locks out the clients";
            ArchiveError::unavailable(format!("{} {flaw}", self.path_of(ACCESS)), fix)
        };
        let json =
            seal::unseal(self.key.as_ref(), self.name.id, ACCESS, object).map_err(|flaw| unusable(flaw.to_string()))?;
        let mut handover: Handover =
            serde_json::from_slice(&json).map_err(|error| unusable(format!("is invalid: {error}")))?;
        // Anybody who can write to the store could have made an unencrypted object.
        handover.spare.take_if(|_| self.key.is_none());
        Ok(Some(handover))
    }

    /// As `handover`, but none also if the object does not open.
    pub fn handover_if_readable(&self) -> Result<Option<Handover>> {
        let object = self.store.get(&self.path_of(ACCESS), 0)?;
        let json = object.and_then(|object| seal::unseal(self.key.as_ref(), self.name.id, ACCESS, object).ok());
        Ok(json.and_then(|json| serde_json::from_slice(&json).ok()))
    }

    /// Without encryption, anybody who can write to the store may have named an address, in order to collect credentials.
    pub fn trusted_former_stores(&self) -> Result<Vec<FormerStore>> {
        let mut stores = self.handover_if_readable()?.map(|handover| handover.former_stores).unwrap_or_default();
        stores.retain(|store| self.key.is_some() || !is_in_cloud(&store.address));
        Ok(stores)
    }

    /// Also takes back the notes of its deletion and of its own move, because the cluster runs here. The note of a
    /// successor stays, because that has writes of its own.
    pub fn put_handover(&self, mut handover: Handover) -> Result<()> {
        let has_left = |noted: &String| {
            let mut own = handover.former_stores.iter().filter(|store| store.cluster_id == self.name.id);
            own.any(|store| is_same_store(&store.address, noted))
        };
        let mut noted = self.moved_to()?;
        let has_returned = noted.take_if(|noted| has_left(noted)).is_some();
        if noted.is_some() && self.handover_if_readable()?.is_some_and(|stored| stored.store == noted) {
            handover.store = noted;
        }
        self.write_handover(handover)?;
        if has_returned {
            self.store.delete(&self.path_of(MOVED))?;
        }
        if self.is_deleted()? {
            self.store.delete(&self.path_of(DELETED))?;
        }
        Ok(())
    }

    fn write_handover(&self, mut handover: Handover) -> Result<()> {
        handover.spare.take_if(|_| self.key.is_none());
        let json = serde_json::to_vec(&handover).expect("a handover is plain data");
        self.store.put(&self.path_of(ACCESS), seal::seal(self.key.as_ref(), self.name.id, ACCESS, &json)?)
    }

    /// Notes that the backup goes on in the store at `address`. That needs no key, because the old one may be gone.
    pub fn note_move(&self, address: &str) -> Result<()> {
        // A share that is not mounted looks empty.
        let head = self.path_of(&Name::Head.to_string());
        let absent = || ArchiveError::unavailable(format!("{head} is missing"), "check that store");
        self.store.get(&head, 0)?.ok_or_else(absent)?;
        self.name_store(address)?;
        self.store.put(&self.path_of(MOVED), seal::seal(None, self.name.id, MOVED, address.as_bytes())?)
    }

    /// Takes back a note that leads to one of the stores that `is_own` accepts. `address` is that of this store.
    fn withdraw_move(&self, address: &str, is_own: impl Fn(&str) -> bool) -> Result<()> {
        if self.moved_to()?.is_some_and(|noted| is_own(&noted)) {
            self.name_store(address)?;
            self.store.delete(&self.path_of(MOVED))?;
        }
        Ok(())
    }

    /// Authenticates an address, so that a restore may log in there. It does nothing without the key of this archive.
    fn name_store(&self, address: &str) -> Result<()> {
        let key = self.key_of_head()?.and_then(|id| self.key.as_ref()?.only(&id));
        let folder = Folder { key, ..self.clone() };
        let Some(mut handover) = folder.handover_if_readable()? else { return Ok(()) };
        let is_news = handover.store.replace(address.to_owned()).is_none_or(|known| known != address);
        if is_news { folder.write_handover(handover) } else { Ok(()) }
    }

    fn moved_to(&self) -> Result<Option<String>> {
        let object = self.store.get(&self.path_of(MOVED), 0)?;
        let address = object.and_then(|object| seal::unseal(None, self.name.id, MOVED, object).ok());
        Ok(address.and_then(|address| String::from_utf8(address).ok()))
    }

    fn is_deleted(&self) -> Result<bool> {
        Ok(self.store.get(&self.path_of(DELETED), 0)?.is_some())
    }

    /// False if that is unknown. Some stores list a folder within itself.
    fn is_empty(&self) -> bool {
        self.store.names(&self.path_of("")).is_ok_and(|names| names.iter().all(|name| *name == self.name.to_string()))
    }

    fn path_of(&self, object: &str) -> String {
        format!("{}/{object}", self.name)
    }

    /// Deletes the folder. The objects that identify it go last, so that an interrupted deletion is continued.
    fn remove(&self) -> Result<()> {
        let mut names = self.store.names(&self.path_of(""))?;
        names.retain(|name| Name::parse(name).is_some() || [ACCESS, DELETED, MOVED].contains(&name.as_str()));
        names.sort_by_key(|name| (*name == Name::Head.to_string(), name == ACCESS));
        names.iter().try_for_each(|name| self.store.delete(&self.path_of(name)))?;
        self.store.remove_folder(&self.name.to_string())
    }

    /// Fails only if the store does.
    pub fn facts(&self) -> Result<FolderFacts> {
        let mut facts = FolderFacts::new(&self.name.cluster, self.name.id);
        facts.is_deleted = self.is_deleted()?;
        facts.is_authenticated = self.key.is_some();
        facts.key_id = self.key_of_head()?;
        facts.moved_to = self.moved_to()?;
        match Head::read(self) {
            Ok(head) => {
                facts.has_data = !head.spans.is_empty();
                add_end(&mut facts, &End::read(self, &head)?, &head);
                match self.handover() {
                    Ok(handover) => {
                        facts.origin = handover.as_ref().and_then(|handover| handover.origin.clone());
                        facts.access = handover;
                    }
                    Err(error) => facts.problem = Some(error.to_string()),
                }
            }
            Err(error) if error.is_unavailable() => return Err(error),
            Err(error) => {
                let listed = self.store.names(&self.path_of(""))?;
                let names: Vec<Name> = listed.iter().filter_map(|name| Name::parse(name)).collect();
                // A newer version may name its objects differently.
                let is_newer = matches!(error, ArchiveError::Newer(_));
                facts.has_data = is_newer || names.iter().any(|name| name.last() > 0);
                if !is_newer {
                    let unknown = Head::default();
                    add_end(&mut facts, &End::of_names(&names, &unknown), &unknown);
                }
                facts.problem = Some(error.to_string());
            }
        }
        Ok(facts)
    }
}

fn add_end(facts: &mut FolderFacts, end: &End, head: &Head) {
    facts.last = end.last.index;
    facts.last_term = end.last.term;
    facts.last_check = end.last.check;
    facts.change = end.change;
    facts.until_ms = end.until_ms;
    facts.is_split = !end.splits.is_empty();
    facts.digest = head.state.filter(|(index, _)| *index == facts.last).map(|(_, digest)| digest);
    facts.interval_ms = head.interval_ms();
}

impl Access {
    pub fn folder_names(&self) -> Result<Vec<FolderName>> {
        let mut names = self.store()?.names("")?;
        names.sort();
        names.dedup();
        Ok(names.iter().filter_map(|name| FolderName::parse(name)).collect())
    }

    /// All folders in the store.
    pub fn folders(&self) -> Result<Vec<FolderFacts>> {
        let mut folders = Vec::new();
        for name in self.folder_names()? {
            let unreadable = FolderFacts::new(&name.cluster, name.id);
            let folder = self.open(name)?;
            match folder.facts() {
                // Azure's hierarchical namespace keeps a folder after the deletion of its last object.
                Ok(facts) if facts.problem.is_some() && !facts.has_data && folder.is_empty() => {}
                Ok(facts) => folders.push(facts),
                // The folder of another cluster may belong to another user.
                Err(error) => {
                    folders.push(FolderFacts { has_data: true, problem: Some(error.to_string()), ..unreadable })
                }
            }
        }
        Ok(folders)
    }

    /// Deletes the archives of this cluster's predecessors that have no state after `expiry_ms`, and returns their names.
    pub fn expire_predecessors(&self, id: ClusterId, expiry_ms: u64) -> Result<Vec<FolderName>> {
        let mut folders = self.folders()?;
        let mut removed = Vec::new();
        for _ in 0..folders.len() {
            let Some(&oldest) = lineage::expired(&folders, id, expiry_ms).first() else { break };
            let name = FolderName { cluster: oldest.cluster.clone(), id: oldest.id };
            let folder = self.open(name.clone())?;
            // An old machine may have returned while the other folders were read or deleted.
            if folder.facts()? == *oldest {
                folder.remove()?;
                removed.push(name);
            }
            folders = self.folders()?;
        }
        match lineage::earlier(&folders, id).into_iter().find_map(|old| Some((old, old.problem.as_ref()?))) {
            Some((old, problem)) => {
                let cause = format!("{}-{} cannot expire: {problem}", old.cluster, old.id);
                Err(ArchiveError::unavailable(cause, "delete that folder yourself"))
            }
            None => Ok(removed),
        }
    }
}

/// Notes in the archive of the node in `directory` that its cluster is deleted on purpose.
pub fn mark_deleted(directory: &Path) -> Result<()> {
    let unreadable = |error| ArchiveError::unavailable(error, "check the directory of the node");
    let (file, config) =
        (NodeFile::read(directory).map_err(unreadable)?, BackupConfig::read(directory).map_err(unreadable)?);
    let access = Access::of(&config, Some(&layout::identity_dir(directory)))?;
    let folder = access.open(FolderName { cluster: file.cluster, id: file.cluster_id })?;
    if folder.store.list(&folder.path_of(""), None)?.0.is_empty() {
        return Ok(());
    }
    folder.store.put(&folder.path_of(DELETED), seal::seal(folder.key.as_ref(), folder.name.id, DELETED, &[])?)?;

    // A purged trial must not hide the archives of its predecessors.
    let former = folder.trusted_former_stores()?;
    let (own, of_predecessors): (Vec<_>, Vec<_>) = former.into_iter().partition(|one| one.cluster_id == folder.name.id);
    let is_own =
        |noted: &str| own.iter().map(|one| &one.address).chain(&config.to).any(|own| is_same_store(own, noted));
    for store in of_predecessors {
        let access = Access::of_former_store(&store.address, &config, &layout::identity_dir(directory));
        let old = access.and_then(|access| access.open(FolderName::of(&store)));
        // That store may be gone for good. A note that stays only makes a restore from there ask.
        let _ = old.and_then(|old| old.withdraw_move(&store.address, is_own));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sample_of_a_move_opens_without_a_key() {
        let store = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/formats/archive-1-moved");
        let config = BackupConfig { to: Some(store.to_owned()), encrypt: false, ..BackupConfig::default() };
        let folders = Access::of(&config, None).unwrap().folders().unwrap();
        assert_eq!(folders[0].moved_to.as_deref(), Some("/mnt/second"));
    }

    /// Reported for Mimir: https://github.com/grafana/mimir/issues/5441
    #[test]
    fn a_folder_without_objects_is_no_archive() {
        let store = tempfile::tempdir().unwrap();
        let config =
            BackupConfig { to: Some(store.path().display().to_string()), encrypt: false, ..BackupConfig::default() };
        let access = Access::of(&config, None).unwrap();
        let folder = store.path().join(format!("prod-{}", ClusterId(7)));
        std::fs::create_dir(&folder).unwrap();
        assert_eq!(access.folders().unwrap(), []);
        std::fs::write(folder.join(Name::Head.to_string()), "damaged").unwrap();
        assert!(access.folders().unwrap()[0].problem.is_some());
    }
}
