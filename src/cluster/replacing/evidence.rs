//! All that the decision depends on. No type here has a default, so no caller can omit a piece.

use std::collections::BTreeMap;
use std::path::PathBuf;

use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_diagnostic::Failure;
use raftctl_raft::ClusterId;
use raftctl_transport::identity::{Handover, Position};

use crate::plan::remains::Remains;
use crate::plan::site::Route;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found<T> {
    Present(T),
    Absent,
    Unreadable(Failure),
}

#[derive(Clone, Copy, Debug)]
pub struct Evidence<'a> {
    pub intent: &'a Intent,
    pub nodes: &'a OldNodes,
    /// The store that is restored, that of the new cluster, and then those that `Decision::to_read` has named.
    pub stores: &'a [Store],
    /// What the configuration in the chosen data says, once that is read.
    pub of_data: Option<&'a Handover>,
    /// The short names of the new cluster's backup keys; none if they cannot be read.
    pub own_keys: Option<&'a [String]>,
    /// The clusters that were watched, each with its sign of life if it has shown one.
    pub life: &'a BTreeMap<ClusterId, Option<Life>>,
    pub now_ms: u64,
}

/// A place with archives. One cluster can have an archive in each.
#[derive(Clone, Debug)]
pub struct Store {
    pub address: String,
    pub role: StoreRole,
    /// What it has shown, even if it has stopped answering since.
    pub folders: Vec<FolderFacts>,
    /// Why it cannot be read now.
    pub failure: Option<Failure>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreRole {
    Restored,
    /// That of the new cluster.
    Own,
    /// The node with this directory has recorded it, and has its key and its credentials.
    OfNode(Route, PathBuf),
    /// An archive has recorded it.
    OfArchive,
}

/// What the operator wants.
#[derive(Clone, Debug)]
pub struct Intent {
    /// The name of the new cluster.
    pub name: String,
    pub start: Start,
    /// Whether `backup.restore` has chosen the start, and so has answered for the writes that it gives up.
    pub is_from_setting: bool,
    pub wants_copy: bool,
    pub has_external_ca: bool,
    pub caller: Caller,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caller {
    Command,
    /// Nobody reads its warnings in time. The `approvals` are those of `Family::approval`.
    Pod {
        deployment: Option<String>,
        approvals: Vec<String>,
    },
}

/// How the new cluster is to get its data.
#[derive(Clone, Debug)]
pub enum Start {
    /// Empty, unless there is an archive to continue.
    New,
    /// Empty in any case.
    Fresh,
    /// From the archive if there is one, and otherwise empty.
    Automatic,
    Restore(Box<Restored>),
    /// From the survivors of the cluster `OldNodes::ended`, which has the name `cluster`.
    Recovery {
        cluster: String,
        prefers: Option<Preference>,
    },
}

/// What a recovery continues from if the store has writes that the survivors lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preference {
    Archive,
    Survivor,
}

/// The state that the operator has named.
#[derive(Clone, Debug)]
pub struct Restored {
    pub medium: Medium,
    /// The name of its cluster, if its source records that.
    pub cluster: Option<String>,
    pub last: Position,
    /// The id of its cluster, and what its configuration says.
    pub handover: Handover,
    /// The cluster that the operator has named. The state at an earlier time may be that of a predecessor.
    pub line: ClusterId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Medium {
    /// A state in a store, of which the operator has named no folder.
    Store,
    /// A state in an archive or in the directories of nodes.
    Log,
    /// A backup file, which makes only copies.
    File,
}

/// What the machines of the command have left.
#[derive(Clone, Debug)]
pub struct OldNodes {
    pub remains: Remains,
    pub handovers: Vec<Found<Handover>>,
    /// The cluster whose nodes the command stops for good, or deletes.
    pub ended: Option<ClusterId>,
    /// Whether the directories may be copies of those of a cluster that works.
    pub may_be_copies: bool,
    /// Whether each machine of that cluster has answered.
    pub are_all_seen: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Life {
    /// These voters answer, and are a majority.
    Majority(Vec<String>),
    /// The folder with this name has grown.
    Archive(String),
}

impl<T> Found<T> {
    pub fn present(&self) -> Option<&T> {
        if let Found::Present(value) = self { Some(value) } else { None }
    }

    pub fn failure(&self) -> Option<&Failure> {
        if let Found::Unreadable(failure) = self { Some(failure) } else { None }
    }
}

impl<T> From<Result<Option<T>, Failure>> for Found<T> {
    fn from(result: Result<Option<T>, Failure>) -> Found<T> {
        result.map_or_else(Found::Unreadable, |value| value.map_or(Found::Absent, Found::Present))
    }
}

impl OldNodes {
    /// For a plan of the loop. Its cluster may have members that no file lists.
    pub fn of_plan(ended: Option<ClusterId>, remains: &Remains, handovers: Vec<Found<Handover>>) -> OldNodes {
        OldNodes { remains: remains.clone(), handovers, ended, may_be_copies: false, are_all_seen: false }
    }

    /// For a command that changes no old node. It may have read the identities of some.
    pub fn untouched(handovers: Vec<Found<Handover>>) -> OldNodes {
        OldNodes { remains: Remains::NONE, handovers, ended: None, may_be_copies: false, are_all_seen: false }
    }
}

impl Caller {
    pub fn deployment(&self) -> Option<&str> {
        if let Caller::Pod { deployment, .. } = self { deployment.as_deref() } else { None }
    }
}

impl Store {
    /// Whether the operator has named it.
    pub fn is_given(&self) -> bool {
        matches!(self.role, StoreRole::Restored | StoreRole::Own)
    }
}

/// The newest archive of each cluster, with its store. Of equal ones, the first counts.
pub fn newest_archives(stores: &[Store]) -> BTreeMap<ClusterId, (&Store, &FolderFacts)> {
    let mut all: Vec<_> =
        stores.iter().rev().flat_map(|store| store.folders.iter().map(move |folder| (store, folder))).collect();
    all.sort_by_key(|(_, one)| {
        // A mirror may have all entries, but not all later notes.
        let notes = (one.is_deleted, one.is_split, one.access.as_ref().map(|access| access.config_index));
        (one.has_data, one.last, one.problem.is_none(), one.until_ms, notes)
    });
    all.into_iter().map(|(store, folder)| (folder.id, (store, folder))).collect()
}

/// The folders that a leader has written to between two reads. A folder that only became readable is not among them.
pub fn grown<'a>(before: &[FolderFacts], now: &'a [FolderFacts]) -> Vec<&'a FolderFacts> {
    let has_grown = |folder: &&FolderFacts| match before.iter().find(|old| old.id == folder.id) {
        Some(old) if old.problem.is_some() != folder.problem.is_some() => false,
        Some(old) => folder.last > old.last || folder.until_ms > old.until_ms || folder.has_data && !old.has_data,
        None => true,
    };
    now.iter().filter(has_grown).collect()
}
