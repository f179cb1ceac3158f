//! Reads each store with the key and the credentials of whoever has named it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use raftctl_archive::access::{Access, key_files, read_keys};
use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_archive::store::{is_same_store, split_options, with_own_files};
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_cluster::replacing::evidence::{OldNodes, StoreRole};
use raftctl_diagnostic::{Code, Failure};
use raftctl_objects::place::is_in_cloud;
use raftctl_raft::ClusterId;
use raftctl_storage::layout::BackupConfig;

use super::Replacer;
use super::life::WatchedStore;
use crate::archives::{Archive, Listing, folder_address, name_of, unusable};

/// The machines of the nodes, which may reach stores that this machine does not.
pub trait OtherMachines {
    /// Lists a store with the secrets that this section names.
    fn folders(&self, section: &BackupConfig) -> Result<Vec<FolderFacts>, Failure>;

    /// Lists a store with the secrets of the node in `directory`.
    fn folders_of_node(&self, route: &Route, directory: &Path, address: &str) -> Result<Vec<FolderFacts>, Failure>;

    /// As `Frontend::read_witness`.
    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String>;
}

/// None if the nodes are on this machine.
pub type Lister<'a> = Option<&'a dyn OtherMachines>;

/// An archive, and a node on a host that can read it.
#[derive(Clone, Debug)]
pub struct ArchiveOfNode {
    pub route: Route,
    pub directory: PathBuf,
    pub address: String,
}

/// The hosts may have lost their way to a store. But an empty directory on this machine says nothing about theirs.
///
/// # Errors
/// The `failure` of the hosts, unless this machine has `listed` a folder.
pub fn in_place_of_hosts(
    listed: Result<Vec<FolderFacts>, Failure>,
    failure: Failure,
) -> Result<Vec<FolderFacts>, Failure> {
    listed.ok().filter(|folders| !folders.is_empty()).ok_or(failure)
}

impl Replacer {
    pub(super) fn read_stores(&self, lister: Lister<'_>) {
        let restored = self.restored.as_ref().map(Archive::folders);
        let gathered = &mut *self.gathered.borrow_mut();
        for store in gathered.stores.iter_mut().filter(|store| !store.is_given_up()) {
            store.note(self.list(store, restored.as_ref(), lister), &mut gathered.life);
        }
    }

    pub(super) fn add_store(&self, address: &str, role: &StoreRole, lister: Lister<'_>) {
        let gathered = &mut *self.gathered.borrow_mut();
        if lister.is_some() && *role == StoreRole::OfArchive && is_in_cloud(address) {
            self.unverified.borrow_mut().insert(address.to_owned());
        }
        let mut store = WatchedStore::new(address, role.clone());
        store.note(self.list(&store, None, lister), &mut gathered.life);
        gathered.stores.push(store);
    }

    /// `restored` is the present listing of the store that is restored.
    fn list(&self, store: &WatchedStore, restored: Option<&Listing>, lister: Lister<'_>) -> Listing {
        let WatchedStore { address, role, .. } = store;
        let list_here = || match (self.access(address, role)?, self.restored.as_ref().zip(restored)) {
            (access, Some((archive, (Some(folders), None)))) if archive.is_in(address, &access) => Ok(folders.clone()),
            (access, _) => access.folders().map_err(unusable),
        };
        // Only this machine has the user's key.
        let has_secrets = match role {
            StoreRole::OfArchive if self.restored.is_some() => false,
            _ => self.key_file.is_none() && self.section.to.is_some(),
        };
        let listed = match (role, lister) {
            (StoreRole::Restored, _) => return restored.cloned().unwrap_or_default(),
            (StoreRole::OfNode(route, directory), Some(hosts)) => hosts.folders_of_node(route, directory, address),
            (_, Some(hosts)) if has_secrets => hosts
                .folders(&self.section_at(address, role))
                .or_else(|failure| in_place_of_hosts(list_here(), failure)),
            _ => list_here(),
        };
        match listed {
            Ok(folders) => (Some(folders), None),
            Err(failure) if *role == StoreRole::Own => (None, Some(failure)),
            Err(failure) => {
                let place = split_options(address).0;
                let what = format!("cannot read the store {place}, which the old cluster has used");
                let cause = failure.cause.clone().or(Some(failure.what.clone()));
                (None, Some(Failure { what, fix: None, cause, ..failure }))
            }
        }
    }

    fn section_at(&self, address: &str, role: &StoreRole) -> BackupConfig {
        let own = self.section.to.as_deref().unwrap_or_default();
        let to = if *role == StoreRole::Own { address.to_owned() } else { with_own_files(address, own) };
        BackupConfig { to: Some(to), ..self.section.clone() }
    }

    /// A store as this machine reaches it.
    fn access(&self, address: &str, role: &StoreRole) -> Result<Access, Failure> {
        if self.unverified.borrow().contains(address) && !self.finds_record_of(address) {
            return Err(Failure::new(Code::ArchiveUnreachable, format!("this machine does not log in at {address}"))
                .cause("only a host has reported that address")
                .fix("if that store is yours, name it in `backup.to`"));
        }
        self.unverified.borrow_mut().remove(address);
        self.trusted_access(address, role)
    }

    /// Whether the operator's stores lead to this address when this machine reads them itself.
    fn finds_record_of(&self, address: &str) -> bool {
        let list = |address: &str, role| self.trusted_access(address, &role).ok()?.folders().ok();
        let leads_there = |folders: Option<Vec<FolderFacts>>| {
            leads_to(address, folders.unwrap_or_default(), |next| list(next, StoreRole::OfArchive).unwrap_or_default())
        };
        self.restored.as_ref().is_some_and(|archive| leads_there(archive.folders().0))
            || self.section.to.as_deref().is_some_and(|own| leads_there(list(own, StoreRole::Own)))
    }

    fn trusted_access(&self, address: &str, role: &StoreRole) -> Result<Access, Failure> {
        match (role, &self.restored) {
            (StoreRole::OfNode(_, directory), _) => return Access::of_node(directory, address).map_err(unusable),
            (StoreRole::OfArchive, Some(archive)) => {
                return archive.access_at(&with_own_files(address, &archive.store_address));
            }
            _ => {}
        }
        let mut access = Access::of(&self.section_at(address, role), self.delivered.as_deref()).map_err(unusable)?;
        if let Some(file) = &self.key_file {
            let files = [vec![file.clone()], key_files(&self.section)].concat();
            access.key = Some(read_keys(&files).map_err(unusable)?);
        }
        Ok(access)
    }

    /// The newest archive of a cluster, as this machine reaches it.
    pub(super) fn open(&self, id: ClusterId) -> Result<Archive, Failure> {
        let (store, folder) = self.newest(id).expect("the decision has chosen an archive that was listed");
        let archive = Archive::at(self.access(&store.address, &store.role)?, store.address, name_of(&folder))?;
        archive.check_access().map(|()| archive.with_history(self.history))
    }

    /// For a cluster on hosts: the node that must download an archive; none if this machine can.
    pub(super) fn node_for_download(&self, id: ClusterId, nodes: &OldNodes) -> Result<Option<ArchiveOfNode>, Failure> {
        let (store, folder) = self.newest(id).expect("the decision has chosen an archive that was listed");
        let address = folder_address(&folder, &store.address);
        // The operator's credentials must not go to an address that only a host has named.
        if let StoreRole::OfNode(route, directory) = store.role {
            return Ok(Some(ArchiveOfNode { route, directory, address }));
        }
        let Err(failure) = self.open(id).and_then(|archive| archive.check_head()) else { return Ok(None) };
        let knows_store = |log: &&Log| log.stores.iter().any(|own| is_same_store(own, &store.address));
        let log = nodes.ended.and_then(|ended| nodes.remains.logs_of(ended).find(knows_store)).ok_or(failure)?;
        Ok(Some(ArchiveOfNode { route: log.route.clone(), directory: log.directory.clone(), address }))
    }
}

/// Whether an encrypted archive names the store `wanted`, among these folders or in the stores that they lead to.
fn leads_to(wanted: &str, mut folders: Vec<FolderFacts>, list: impl Fn(&str) -> Vec<FolderFacts>) -> bool {
    let mut listed = BTreeSet::new();
    loop {
        let authenticated = folders.iter().filter(|folder| folder.is_authenticated);
        let mut named = authenticated.filter_map(|folder| folder.access.as_ref()?.store.clone());
        if named.clone().any(|address| is_same_store(&address, wanted)) {
            return true;
        }
        let Some(next) = named.find(|address| listed.insert(address.clone())) else { return false };
        folders.extend(list(&next));
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cluster::replacing::evidence::Start;
    use raftctl_raft::{Config, Index};
    use raftctl_transport::identity::Handover;

    use super::*;

    #[test]
    fn a_recorded_address_keeps_its_store_and_gets_only_the_files_of_the_operator() {
        let recorded = "s3://b/prod/?credentials=/login&endpoint=https://s3.example&ca=/";
        let usable = with_own_files(recorded, "s3://other?credentials=mine");
        assert_eq!(usable, "s3://b/prod?credentials=mine&endpoint=https://s3.example");
        assert_eq!(with_own_files(recorded, "gs://other?credentials=mine"), "s3://b/prod?endpoint=https://s3.example");
        assert!(is_same_store(recorded, &usable));
        assert!(!is_same_store(recorded, "s3://b/prod?endpoint=https://other.example"));
    }

    struct EmptyHosts;

    impl OtherMachines for EmptyHosts {
        fn folders(&self, _: &BackupConfig) -> Result<Vec<FolderFacts>, Failure> {
            Ok(Vec::new())
        }

        fn folders_of_node(&self, _: &Route, _: &Path, _: &str) -> Result<Vec<FolderFacts>, Failure> {
            Ok(Vec::new())
        }

        fn read_witness(&self, _: &NamedWitness) -> Result<(Route, WitnessContents), String> {
            Err("does not exist".to_owned())
        }
    }

    #[test]
    fn this_machine_does_not_log_in_at_an_address_that_only_a_host_has_reported() {
        let own = tempfile::tempdir().unwrap();
        let section =
            BackupConfig { to: Some(own.path().display().to_string()), encrypt: false, ..BackupConfig::default() };
        let replacer = Replacer::new("prod", Start::Automatic, section);
        for (address, is_allowed) in [("/share", true), ("s3://bucket/prod?endpoint=https://s3.example", false)] {
            replacer.add_store(address, &StoreRole::OfArchive, Some(&EmptyHosts));
            assert_eq!(replacer.access(address, &StoreRole::OfArchive).is_ok(), is_allowed, "{address}");
        }
    }

    #[test]
    fn only_encrypted_archives_lead_from_store_to_store() {
        let naming = |address: &str, is_authenticated| {
            let mut access = Handover::of_config(ClusterId(7), Index(1), &Config::default());
            access.store = Some(address.to_owned());
            vec![FolderFacts { access: Some(access), is_authenticated, ..FolderFacts::new("prod", ClusterId(7)) }]
        };
        assert!(leads_to("/third", naming("/second", true), |_| naming("/third", true)));
        assert!(!leads_to("/third", naming("/second", true), |_| naming("/third", false)));
        assert!(!leads_to("/other", naming("/second", true), |_| naming("/third", true)));
    }
}
