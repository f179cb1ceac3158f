//! Finds the stores that the old cluster has recorded, and judges those that cannot be read.

use raftctl_archive::rules::lineage::{Family, FolderFacts};
use raftctl_archive::store::{add_former_stores, is_same_store};
use raftctl_diagnostic::{Code, Failure};
use raftctl_objects::place::is_in_cloud;
use raftctl_raft::ClusterId;
use raftctl_transport::identity::FormerStore;

use super::danger::Danger;
use super::evidence::{Caller, Medium, Start, Store, StoreRole, newest_archives};
use super::{Situation, Source};
use crate::plan::remains::Log;

/// A survivor or an archive says that its cluster used this store when it had reached this entry.
struct Record<'a> {
    address: &'a str,
    cluster_id: ClusterId,
    index: u64,
    role: StoreRole,
    /// Whether credentials may be sent to the address.
    is_trusted: bool,
    /// Whether an archive says that its backup has gone on there.
    is_move: bool,
}

/// A store that cannot be read, or not completely.
pub(super) struct Unread<'a> {
    pub address: &'a str,
    pub failure: Failure,
    is_given: bool,
    pub is_recorded: bool,
    /// Whether the cluster has gone on in another store.
    pub is_former: bool,
    /// Whether the backup that is restored has gone on in this store.
    is_later: bool,
}

/// The newest archive of each cluster. If that is damaged, another archive of the cluster still knows its clients.
pub(super) fn merge(stores: &[Store]) -> Vec<FolderFacts> {
    let completed = |(_, newest): (&Store, &FolderFacts)| {
        let others = stores.iter().flat_map(|store| &store.folders).filter(|other| other.id == newest.id);
        let best =
            others.filter_map(|other| Some((other.access.as_ref()?.config_index, other))).max_by_key(|one| one.0);
        match best.filter(|_| newest.problem.is_some() && newest.access.is_none()) {
            Some((_, FolderFacts { access, origin, is_authenticated, .. })) => {
                let (access, origin) = (access.clone(), origin.clone());
                FolderFacts { access, origin, is_authenticated: *is_authenticated, ..newest.clone() }
            }
            None => newest.clone(),
        }
    };
    newest_archives(stores).into_values().map(completed).collect()
}

impl<'a> Situation<'a> {
    fn archives(&self) -> impl Iterator<Item = &'a FolderFacts> + use<'a> {
        self.evidence.stores.iter().flat_map(|store| &store.folders)
    }

    /// The clusters whose newest archive matters.
    fn newest_clusters(&self, family: &Family<'a>) -> Vec<ClusterId> {
        let candidates = family.candidates().into_iter().map(|folder| folder.id);
        candidates.chain(self.restored().map(|restored| restored.line)).chain(self.evidence.nodes.ended).collect()
    }

    fn records(&self, family: &Family<'a>) -> Vec<Record<'a>> {
        let (intent, nodes) = (self.evidence.intent, self.evidence.nodes);
        let is_test = self.has_other_name() || intent.wants_copy && nodes.ended.is_none();
        // With `backup.to: off`, the operator of a pod gives up all archives.
        let has_given_up = matches!(intent.caller, Caller::Pod { .. }) && self.evidence.stores.is_empty();
        if is_test || has_given_up || matches!(intent.start, Start::Fresh) {
            return Vec::new();
        }
        let of_nodes = self.ended_logs().flat_map(|log| {
            log.stores.iter().map(|address| Record {
                address,
                cluster_id: log.cluster_id,
                index: log.outline.commit,
                role: StoreRole::OfNode(log.route.clone(), log.directory.clone()),
                is_trusted: true,
                is_move: false,
            })
        });
        let ids = self.newest_clusters(family);
        let of_archives = self.archives().filter(|folder| ids.contains(&folder.id)).flat_map(|folder| {
            let is_among = |one: Option<&str>, address| one.is_some_and(|one| is_same_store(one, address));
            let (named, moved_to) = (store_in(folder), folder.moved_to.as_deref());
            named.into_iter().chain(moved_to).map(move |address| Record {
                address,
                cluster_id: folder.id,
                index: folder.last,
                role: StoreRole::OfArchive,
                is_trusted: folder.is_authenticated && is_among(named, address) || !is_in_cloud(address),
                is_move: is_among(moved_to, address),
            })
        });
        of_nodes.chain(of_archives).collect()
    }

    fn is_read(&self, address: &str) -> bool {
        self.evidence.stores.iter().any(|store| is_same_store(&store.address, address))
    }

    /// The next recorded store that nobody has tried yet.
    pub(super) fn store_to_read(&self, family: &Family<'a>) -> Option<Danger> {
        let next =
            self.records(family).into_iter().find(|record| record.is_trusted && !self.is_read(record.address))?;
        Some(Danger::NotRead(next.address.to_owned(), next.role))
    }

    pub(super) fn unread_stores(&self, family: &Family<'a>) -> Vec<Unread<'a>> {
        let (records, ids) = (self.records(family), self.newest_clusters(family));
        let is_outdated = |record: &Record<'_>| {
            let mut later = self.archives().filter(|one| one.id == record.cluster_id && one.last > record.index);
            later.any(|folder| store_in(folder).is_some_and(|address| !is_same_store(address, record.address)))
        };
        let unread = |address: &'a str, failure, is_given| {
            let naming = || records.iter().filter(|record| is_same_store(record.address, address));
            let is_recorded = naming().next().is_some();
            let is_later = self.restored().is_some() && naming().any(|record| record.is_move);
            let is_former = is_recorded && naming().all(is_outdated);
            Unread { address, failure, is_given, is_recorded, is_former, is_later }
        };
        let failure_of = |store: &Store| {
            store
                .failure
                .clone()
                .or_else(|| self.hidden_failure(store, &ids))
                .or_else(|| self.emptied(store, &records, family))
        };
        let stores = self.evidence.stores.iter();
        let mut found: Vec<Unread<'a>> =
            stores.filter_map(|store| Some(unread(&store.address, failure_of(store)?, store.is_given()))).collect();
        for Record { address, .. } in records.iter().filter(|one| !one.is_trusted && !self.is_read(one.address)) {
            if found.iter().all(|known| !is_same_store(known.address, address)) {
                let failure = Failure::new(Code::ArchiveUnreachable, format!("the store {address} was not read"))
                    .cause("only an unauthenticated object names it, so it gets no credentials");
                found.push(unread(address, failure, false));
            }
        }
        found
    }

    /// An archive of unknown length must not hide behind one that another store has of the same cluster.
    fn hidden_failure(&self, store: &Store, ids: &[ClusterId]) -> Option<Failure> {
        let has_other = |id| ids.contains(&id) && self.folder(id).is_some_and(|newest| newest.problem.is_none());
        let hidden = store.folders.iter().find(|folder| folder.change.index == u64::MAX && has_other(folder.id))?;
        let failure = Failure::new(Code::ArchiveUnreachable, format!("cannot read the archive in {}", store.address));
        Some(failure.cause(hidden.problem.clone()?))
    }

    /// A recorded store has had an archive. Here, it may be a share that is not mounted.
    fn emptied(&self, store: &Store, records: &[Record<'_>], family: &Family<'a>) -> Option<Failure> {
        let record = records.iter().find(|record| is_same_store(record.address, &store.address))?;
        let is_emptied = match store.role {
            StoreRole::Restored | StoreRole::Own => false,
            StoreRole::OfNode(..) => self.lacks_archive_of_nodes(store, family),
            StoreRole::OfArchive => {
                let name = &self.folder(record.cluster_id)?.cluster;
                let is_related = |id| family.folders().any(|folder| folder.id == id);
                store.folders.iter().all(|folder| folder.cluster != *name && !is_related(folder.id))
            }
        };
        is_emptied.then(|| no_archive(store))
    }

    fn ended_logs(&self) -> impl Iterator<Item = &'a Log> + use<'a> {
        let nodes = self.evidence.nodes;
        nodes.ended.into_iter().flat_map(|id| nodes.remains.logs_of(id))
    }

    /// Whether an old node has backed up to this store, which shows no related folder.
    fn lacks_archive_of_nodes(&self, store: &Store, family: &Family<'a>) -> bool {
        let mut used = self.ended_logs().filter_map(|log| log.stores.last());
        let is_related = |id| self.evidence.nodes.ended == Some(id) || family.folders().any(|folder| folder.id == id);
        used.any(|address| is_same_store(address, &store.address))
            && store.failure.is_none()
            && !store.folders.iter().any(|folder| is_related(folder.id))
    }

    /// This doubt only warns, because the old cluster may never have had an archive.
    pub(super) fn unchecked_store(&self, family: &Family<'a>) -> Option<Failure> {
        self.own_store().filter(|store| self.lacks_archive_of_nodes(store, family)).map(no_archive)
    }

    fn own_store(&self) -> Option<&'a Store> {
        self.evidence.stores.iter().find(|store| store.role == StoreRole::Own)
    }

    /// With another key, nobody could read both parts of the backup.
    pub(super) fn wrong_key(&self, source: Source) -> Option<Danger> {
        let (keys, own) = (self.evidence.own_keys?, self.own_store()?);
        let line = self.restored().map(|restored| restored.line);
        let continued = [source.cluster_id(), line, self.survivor().map(|log| log.cluster_id)];
        let is_closed = |folder: &&FolderFacts| {
            continued.contains(&Some(folder.id))
                && !folder.is_deleted
                && folder.key_id.as_ref().is_some_and(|id| !keys.contains(id))
        };
        own.folders.iter().find(is_closed).filter(|_| !self.has_other_name()).map(|folder| Danger::WrongKey(folder.id))
    }

    /// The stores in which a successor must note its own, including those that its predecessors still owe a note.
    pub(super) fn former_stores(&self, family: &Family<'a>) -> Vec<FormerStore> {
        let of_record = |record: Record<'_>| {
            let name = self.folder(record.cluster_id).map_or(self.old_name(), |folder| &folder.cluster);
            FormerStore::new(record.address, name, record.cluster_id)
        };
        let recorded = self.records(family).into_iter().filter(|record| record.is_trusted).map(of_record);
        let ids = self.newest_clusters(family);
        let trusted = self.folders.iter().filter(|folder| folder.is_authenticated && ids.contains(&folder.id));
        let inherited = trusted.flat_map(|folder| &folder.access).flat_map(|access| access.former_stores.clone());
        let own = self.own_store().map_or("", |store| &store.address);
        let mut owed = Vec::new();
        add_former_stores(&mut owed, inherited.filter(|store| !store.is_noted).chain(recorded).collect(), own);
        owed
    }

    /// Two addresses may lead to one store, so its contents decide whether the new cluster has another one.
    pub(super) fn left_store(&self, source: Source, noted: &[FormerStore]) -> Option<Danger> {
        let newest = self.folder(source.cluster_id()?).filter(|_| !self.has_other_name())?;
        let own = self.own_store().filter(|store| store.failure.is_none())?;
        let has_it = own.folders.iter().any(|folder| folder.id == newest.id && folder.last >= newest.last);
        let (store, _) = newest_archives(self.evidence.stores)[&newest.id];
        let gets_note = noted.iter().any(|former| is_same_store(&former.address, &store.address));
        (!has_it && !gets_note).then_some(Danger::LeavesStore(newest.id))
    }

    /// Whether a restore takes the end of this cluster's archive in a store, although the operator has not chosen that.
    pub(super) fn takes_end_of_store(&self, id: ClusterId) -> bool {
        let Some(restored) = self.restored().filter(|one| one.medium == Medium::Store && one.line == id) else {
            return false;
        };
        let stores = self.evidence.stores.iter().filter(|store| store.role == StoreRole::Restored);
        let mut own = stores.flat_map(|store| &store.folders).filter(|folder| folder.id == id);
        restored.handover.cluster_id == id && own.any(|folder| folder.change.index <= restored.last.index)
    }
}

impl Unread<'_> {
    /// An approval names the stores that could not be read.
    pub(super) fn danger(self, is_approved: bool) -> Danger {
        match self {
            Unread { is_former: true, failure, .. } => Danger::FormerStoreUnreadable(failure),
            Unread { is_later: true, failure, .. } => Danger::LaterStoreUnreadable(failure),
            Unread { is_given: true, failure, .. } => Danger::StoreUnreadable(failure),
            Unread { failure, .. } if is_approved => Danger::GivesUpStore(failure),
            Unread { failure, .. } => Danger::RecordedStoreUnreadable(failure),
        }
    }

    pub(super) fn needs_approval(&self) -> bool {
        !self.is_former && !self.is_given
    }
}

fn no_archive(store: &Store) -> Failure {
    let what = format!("the store {}, which the old cluster has used, has no archive", store.address);
    Failure::new(Code::ArchiveUnreachable, what).cause("it was emptied, or this machine sees another place")
}

fn store_in(folder: &FolderFacts) -> Option<&str> {
    folder.access.as_ref()?.store.as_deref()
}
