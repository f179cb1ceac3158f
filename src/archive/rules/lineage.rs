//! Says which folder of a store is that of production. Each restore or recovery begins a new folder, and so does a drill.
//!
//! A cluster has a mark for each cluster that it has replaced. A folder with data is a *candidate*, unless it is purged,
//! or another folder with data marks its last change. `docs/internals/successors.md` has the rules and their reasons.

mod inferred;

use core::cmp::Reverse;
use std::collections::BTreeSet;

use raftctl_raft::ClusterId;
use raftctl_transport::identity::{Handover, Mark, Origin, Position, Succession, as_text};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

/// Agents send these fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderFacts {
    pub cluster: String,
    #[serde(with = "as_text::display")]
    pub id: ClusterId,
    /// False until the first snapshot is complete.
    pub has_data: bool,
    pub is_deleted: bool,
    /// The time until which it is complete.
    pub until_ms: u64,
    /// Its last entry, and the digest of the keys after that, if the head has it.
    pub last: u64,
    pub digest: Option<u64>,
    /// Whether a leader has found another history in it.
    pub is_split: bool,
    pub origin: Option<Origin>,
    /// Why its head or its origin cannot be read. The folder may then have anything.
    pub problem: Option<String>,
    pub last_term: Option<u64>,
    pub last_check: Option<u32>,
    /// No later entry has a write of a client, a change of access, or new marks.
    pub change: Position,
    /// Time within which a running leader raises `until_ms`.
    pub interval_ms: u64,
    /// Its object `access`, which 0.3.0 has not written.
    pub access: Option<Handover>,
    /// False without encryption, because anybody who can write to the store may have made such a folder.
    pub is_authenticated: bool,
    /// The short name of the key that has encrypted its head.
    pub key_id: Option<String>,
    /// The store in which the backup has gone on. Anybody who can write to this store may have named it.
    pub moved_to: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Choice<'a> {
    None,
    One(&'a FolderFacts),
    /// Only the user can choose. The newest comes first.
    Several(Vec<&'a FolderFacts>),
}

impl<'a> Choice<'a> {
    pub fn folders(&self) -> Vec<&'a FolderFacts> {
        match self {
            Choice::None => Vec::new(),
            Choice::One(only) => vec![only],
            Choice::Several(all) => all.clone(),
        }
    }

    fn among(mut candidates: Vec<&'a FolderFacts>) -> Choice<'a> {
        candidates.sort_by_key(|folder| Reverse(folder.until_ms));
        match candidates[..] {
            [] => Choice::None,
            [only] => Choice::One(only),
            _ => Choice::Several(candidates),
        }
    }
}

impl FolderFacts {
    pub fn new(cluster: &str, id: ClusterId) -> FolderFacts {
        let cluster = cluster.to_owned();
        FolderFacts {
            cluster,
            id,
            has_data: false,
            is_deleted: false,
            until_ms: 0,
            last: 0,
            digest: None,
            is_split: false,
            origin: None,
            problem: None,
            last_term: None,
            last_check: None,
            // No mark covers a folder whose end is unknown.
            change: Position::new(u64::MAX, None, None),
            interval_ms: 0,
            access: None,
            is_authenticated: false,
            key_id: None,
            moved_to: None,
        }
    }

    pub fn end(&self) -> Position {
        Position::new(self.last, self.last_term, self.last_check)
    }

    pub fn deployment(&self) -> Option<&str> {
        self.access.as_ref()?.deployment.as_deref()
    }

    /// The mark of a cluster that replaces all that this folder has now.
    pub fn mark(&self, now_ms: u64) -> Mark {
        Mark::new(&self.cluster, self.id, self.end(), now_ms)
    }

    fn recorded(&self) -> Option<&Succession> {
        self.access.as_ref()?.succession.as_ref()
    }

    fn began_ms(&self) -> u64 {
        self.origin.as_ref().map_or(0, |origin| origin.began_ms)
    }
}

/// A folder, with what its cluster has replaced.
#[derive(Clone, Debug)]
struct Relative<'a> {
    folder: &'a FolderFacts,
    succession: Succession,
    /// Whether it was purged, or replaced by a cluster that was.
    is_purged: bool,
    /// If it has taken the data of a drill into production: the name of that drill's original.
    original: Option<String>,
}

impl Relative<'_> {
    /// A recovery by hand changes the name, so a cluster also has the names of those that it has replaced.
    fn names(&self) -> impl Iterator<Item = &str> {
        let own = self.folder.cluster.as_str();
        // Only the default name shows that an unreadable folder is that of such a recovery.
        let guessed = own.split_once("-recovered").filter(|_| self.folder.problem.is_some()).map(|(name, _)| name);
        let marked = self.succession.marks.iter().map(|mark| mark.cluster.as_str());
        marked.chain([own]).chain(guessed).chain(self.original.as_deref())
    }

    fn marks(&self, old: &FolderFacts) -> bool {
        // A purged trial must not take with it a cluster that has run since, or that of another deployment.
        let is_withdrawn = self.is_purged
            && !old.is_deleted
            && (!self.succession.covers(old.id, old.end())
                || old.problem.is_some()
                || old.deployment().is_some_and(|other| Some(other) != self.folder.deployment()));
        self.folder.has_data && !is_withdrawn && self.succession.covers(old.id, old.change)
    }

    fn descends_from(&self, old: ClusterId) -> bool {
        let has_its_data = self.folder.origin.as_ref().is_some_and(|origin| origin.source == old);
        self.folder.succeeds(old) || has_its_data && self.has_mark_for(old)
    }

    fn has_mark_for(&self, old: ClusterId) -> bool {
        self.succession.marks.iter().any(|mark| mark.cluster_id == old)
    }
}

fn relatives(folders: &[FolderFacts]) -> Vec<Relative<'_>> {
    let with_data: Vec<&FolderFacts> = folders.iter().filter(|folder| folder.has_data).collect();
    let succession =
        |folder: &FolderFacts| folder.recorded().cloned().unwrap_or_else(|| inferred::succession(folder, &with_data));
    let relative =
        |folder| Relative { folder, succession: succession(folder), is_purged: folder.is_deleted, original: None };
    let mut all: Vec<Relative<'_>> = folders.iter().map(relative).collect();
    for heir in all.iter_mut().filter(|one| one.folder.recorded().is_some_and(|own| own.copy_of.is_none())) {
        let source = heir.folder.origin.as_ref().map(|origin| origin.source).filter(|id| heir.has_mark_for(*id));
        let drill = folders.iter().find(|folder| Some(folder.id) == source);
        heir.original = drill.and_then(|drill| drill.recorded()?.copy_of.clone());
    }
    let purged: Vec<Relative<'_>> = all.iter().filter(|one| one.is_purged).cloned().collect();
    all.iter_mut().for_each(|old| old.is_purged |= purged.iter().any(|new| new.marks(old.folder)));
    all
}

/// The folders with data that no other one of these replaces.
fn ends<'a>(members: &[Relative<'a>]) -> Vec<&'a FolderFacts> {
    // A store may show new marks before the entry that has made them, so two folders can mark each other.
    let is_end = |old: &&Relative<'a>| !members.iter().any(|new| new.marks(old.folder) && !old.marks(new.folder));
    let with_data = || members.iter().filter(|member| member.folder.has_data);
    let has_end = with_data().any(|member| is_end(&member));
    with_data().filter(|member| !has_end || is_end(member)).map(|member| member.folder).collect()
}

fn without_purged(mut folders: Vec<&FolderFacts>) -> Vec<&FolderFacts> {
    folders.retain(|folder| !folder.is_deleted);
    folders
}

/// The folders that compete for a name.
#[derive(Clone, Debug)]
pub struct Family<'a> {
    /// A recovery by hand adds a name.
    names: BTreeSet<String>,
    members: Vec<Relative<'a>>,
    /// Copies under that name which have replaced nothing.
    drills: Vec<Relative<'a>>,
}

impl<'a> Family<'a> {
    pub fn of(folders: &'a [FolderFacts], names: &[&str]) -> Family<'a> {
        let names = names.iter().map(ToString::to_string).collect();
        let mut family = Family { names, members: Vec::new(), drills: Vec::new() };
        let mut others = relatives(folders);
        // Only all names of the originals show which copies are drills.
        others.sort_by_key(|other| other.succession.copy_of.is_some());
        while let Some(at) = others.iter().position(|other| other.names().any(|name| family.has_name(name))) {
            let found = others.remove(at);
            if family.is_drill(&found.succession) {
                family.drills.push(found);
            } else {
                family.names.extend(found.names().map(str::to_owned));
                family.members.push(found);
            }
        }
        // In a store of its own, a copy has no original to compete with.
        if family.members.iter().all(|member| !member.folder.has_data) {
            family.members.append(&mut family.drills);
        }
        family.members.sort_by_key(|member| member.folder.until_ms);
        family
    }

    fn has_name(&self, name: &str) -> bool {
        self.names.contains(name)
    }

    /// Whether the cluster with this record is a copy that has left a cluster of this family in place.
    pub fn is_drill(&self, succession: &Succession) -> bool {
        succession.copy_of.as_ref().is_some_and(|original| self.has_name(original))
    }

    /// All but the drills, also those without data. The newest comes last.
    pub fn folders(&self) -> impl Iterator<Item = &'a FolderFacts> {
        self.members.iter().map(|member| member.folder)
    }

    pub fn candidates(&self) -> Vec<&'a FolderFacts> {
        without_purged(ends(&self.members))
    }

    /// What a cluster of this name continues. Only with `Choice::None` may it start empty.
    pub fn choice(&self) -> Choice<'a> {
        let is_replaced = |drill: &FolderFacts| self.members.iter().any(|member| member.marks(drill));
        let mut drills = without_purged(ends(&self.drills));
        drills.retain(|drill| !is_replaced(drill));
        match Choice::among(self.candidates()) {
            // The original may have been purged because its copy is in use.
            Choice::None if !drills.is_empty() => Choice::Several(drills),
            choice => choice,
        }
    }

    /// A folder that is no candidate, but that an operator may take for production: the newest one that a purged cluster
    /// has replaced, or a copy that began after all others had ended.
    pub fn passed_over(&self) -> Option<&'a FolderFacts> {
        let is_kept = |folder: &&FolderFacts| folder.has_data && !folder.is_deleted;
        let replaced = self.folders().filter(is_kept).last().filter(|_| self.candidates().is_empty());
        let drills = self.drills.iter().map(|drill| drill.folder).filter(is_kept);
        let newest = drills.max_by_key(|drill| drill.until_ms);
        replaced.or(newest.filter(|drill| self.folders().all(|folder| folder.until_ms < drill.began_ms())))
    }

    /// Adds marks for the folders that `is_replaced` selects, and inherits theirs.
    pub fn mark(&self, succession: &mut Succession, now_ms: u64, is_replaced: impl Fn(&FolderFacts) -> bool) {
        let replaced = || self.members.iter().filter(|member| member.folder.has_data && is_replaced(member.folder));
        let is_gone = |mark: &&Mark| self.folders().all(|folder| folder.id != mark.cluster_id || is_replaced(folder));
        let inherited = replaced().flat_map(|member| &member.succession.marks).filter(is_gone).cloned();
        inherited.chain(replaced().map(|member| member.folder.mark(now_ms))).for_each(|mark| succession.add(mark));
    }

    /// The word with which an operator lets `deployment` continue the cluster `chosen`. It names the last change of each
    /// candidate, so it expires with the next one. A cluster that `is_kept` may go on changing.
    pub fn approval(&self, chosen: ClusterId, is_kept: bool, deployment: Option<&str>) -> String {
        // A recovery gives up an unreadable folder, so an old word must not cover its later changes.
        let may_change = |folder: &FolderFacts| is_kept && folder.id == chosen && folder.problem.is_none();
        let shown = self.choice().folders().into_iter().filter(|folder| !may_change(folder));
        let positions: BTreeSet<String> =
            shown.map(|folder| format!(" {}:{}", folder.id, folder.change.index)).collect();
        let text = format!("{chosen} {is_kept} {}{}", deployment.unwrap_or_default(), String::from_iter(positions));
        let hash = digest(&SHA256, text.as_bytes());
        let short = u32::from_be_bytes(*hash.as_ref().first_chunk().expect("a hash has 32 bytes"));
        format!("{}-{:.8}-{short:08x}", if is_kept { "keep" } else { "restore" }, chosen.to_string())
    }
}

/// `Family::choice` for this name.
pub fn choose<'a>(folders: &'a [FolderFacts], name: &str) -> Choice<'a> {
    Family::of(folders, &[name]).choice()
}

/// The folder that a user means by the address of the store. That may be a purged one, or the original of a drill.
pub fn for_restore<'a>(folders: &'a [FolderFacts], name: Option<&str>) -> Choice<'a> {
    let family = Family::of(folders, name.as_slice());
    let is_original = |member: &Relative<'_>| member.folder.has_data && member.succession.copy_of.is_none();
    let mut members = family.members.clone();
    if !members.iter().any(is_original) {
        let all = relatives(folders);
        let has_original = all.iter().any(is_original);
        if has_original || members.is_empty() {
            let own = family.candidates();
            members = all;
            members.retain(|member| !has_original || is_original(member) || own.contains(&member.folder));
        }
    }
    let mut ends = ends(&members);
    let candidates = without_purged(ends.clone());
    if candidates.is_empty() {
        ends.extend(family.choice().folders());
    } else {
        ends.retain(|folder| !folder.is_deleted || inferred::has_outlived(folder, &candidates));
    }
    Choice::among(ends)
}

/// What the cluster with this id has replaced, according to its folder.
pub fn succession_of(folders: &[FolderFacts], id: ClusterId) -> Option<Succession> {
    relatives(folders).into_iter().find(|member| member.folder.id == id).map(|member| member.succession)
}

/// The folders because of which a restore would not choose that of this cluster; none until that has data.
pub fn rivals(folders: &[FolderFacts], id: ClusterId) -> Vec<&FolderFacts> {
    let Some(own) = folders.iter().find(|folder| folder.id == id && folder.has_data) else { return Vec::new() };
    let family = Family::of(folders, &[&own.cluster]);
    let candidates = family.candidates();
    let mut rivals = if candidates.is_empty() && !own.is_deleted { ends(&family.members) } else { candidates };
    rivals.retain(|folder| folder.id != id);
    rivals
}

/// The clusters that stop this one, if their marks cover its last change.
///
/// A wrong stop is an outage, so each doubt leaves a cluster out. It is then only a rival.
pub fn successors(folders: &[FolderFacts], id: ClusterId) -> Vec<&FolderFacts> {
    let all = relatives(folders);
    // Only `snapshot keep-cluster`, or a start without its data, marks a cluster without descending from it.
    let is_given_up = |new: &Relative<'_>| {
        let mut others = all.iter().filter(|other| other.has_mark_for(new.folder.id));
        others.any(|other| !other.descends_from(new.folder.id) && !new.marks(other.folder))
    };
    let is_successor = |new: &&Relative<'_>| {
        let is_trusted = new.folder.is_authenticated && new.folder.has_data && new.folder.problem.is_none();
        let is_original = new.folder.recorded().is_some_and(|succession| succession.copy_of.is_none());
        is_trusted && is_original && new.folder.succeeds(id) && !new.is_purged && !is_given_up(new)
    };
    // A mark says nothing about a second history.
    let is_split = folders.iter().any(|own| own.id == id && own.is_split);
    all.iter().filter(is_successor).filter(|_| !is_split).map(|new| new.folder).collect()
}

/// The successor because of which this cluster must serve no keys. `change` is the last one in the log of its node.
pub fn replaced_by(folders: &[FolderFacts], id: ClusterId, change: Position) -> Option<&FolderFacts> {
    // A node may lag behind the archive.
    let archived = folders.iter().find(|own| own.id == id && own.has_data).map_or(change, |own| own.change);
    let covers_both = |succession: &Succession| succession.covers(id, change) && succession.covers(id, archived);
    let covering = successors(folders, id).into_iter().filter(|new| new.recorded().is_some_and(covers_both));
    covering.max_by_key(|new| new.began_ms())
}

/// Whether the store shows that this `successor` no longer stops the cluster. An absent or unreadable folder shows nothing.
pub fn has_withdrawn(folders: &[FolderFacts], successor: ClusterId, id: ClusterId) -> bool {
    folders.iter().any(|folder| folder.id == successor && folder.has_data && folder.problem.is_none())
        && successors(folders, id).iter().all(|folder| folder.id != successor)
}

/// The last committed entry of this cluster that a successor has marked.
pub fn marked_until(folders: &[FolderFacts], id: ClusterId) -> Option<u64> {
    let marks = successors(folders, id).into_iter().filter_map(FolderFacts::recorded).flat_map(|one| &one.marks);
    marks.filter(|mark| mark.cluster_id == id).map(|mark| mark.commit).max()
}

/// The marks and the revocations with which the running cluster of `own` becomes the only candidate for its `name`.
pub fn keep(folders: &[FolderFacts], name: &str, own: &Handover, now_ms: u64) -> Handover {
    let family = Family::of(folders, &[name]);
    let mut kept = own.clone();
    let mut succession = kept.succession.or_else(|| succession_of(folders, own.cluster_id)).unwrap_or_default();
    family.mark(&mut succession, now_ms, |folder| folder.id != own.cluster_id);
    succession.copy_of.take_if(|original| family.has_name(original));
    kept.succession = Some(succession);
    family.folders().flat_map(|folder| &folder.access).for_each(|other| kept.add_revocations(other));
    kept
}

/// The folder in the chain up to `newest` that has the state at this time.
pub fn at_time<'a>(folders: &'a [FolderFacts], newest: &'a FolderFacts, wall_ms: u64) -> &'a FolderFacts {
    let earlier = |later: &&'a FolderFacts| {
        let origin = later.origin.as_ref().filter(|origin| origin.began_ms > wall_ms)?;
        // A cluster that has gone back to older data has replaced another one than its source.
        let replaced = origin.predecessors.last().map(|replaced| replaced.cluster_id);
        let with_id = |id| folders.iter().find(|folder| folder.id == id && folder.has_data);
        replaced.and_then(with_id).or_else(|| with_id(origin.source))
    };
    core::iter::successors(Some(newest), earlier).take(folders.len()).last().unwrap_or(newest)
}

/// The newest cluster in the line of this one. Its CAs and its clients count, also for a restore of an earlier state.
pub fn newest_of_line(folders: &[FolderFacts], id: ClusterId) -> ClusterId {
    let (mut line, mut others): (Vec<_>, Vec<_>) = relatives(folders).into_iter().partition(|one| one.folder.id == id);
    // A copy after a theft may have older data than the cluster that it replaces. An empty cluster begins another line.
    let sharing = sharing_data(folders, id);
    let is_next = |next: &Relative<'_>, line: &[Relative<'_>]| {
        let has_replaced = |old: ClusterId| next.folder.succeeds(old) || next.has_mark_for(old);
        sharing.contains(&next.folder.id) && (has_replaced(id) || line.iter().any(|old| has_replaced(old.folder.id)))
    };
    while let Some(at) = others.iter().position(|next| is_next(next, &line)) {
        line.push(others.remove(at));
    }
    let is_copy = |end: &FolderFacts| end.recorded().is_some_and(|succession| succession.copy_of.is_some());
    let newest =
        ends(&line).into_iter().max_by_key(|end| (end.id == id, !end.is_deleted, !is_copy(end), end.began_ms()));
    newest.map_or(id, |folder| folder.id)
}

/// This cluster, and all that restores and recoveries connect with it.
fn sharing_data(folders: &[FolderFacts], id: ClusterId) -> BTreeSet<ClusterId> {
    let group = |folder: &FolderFacts| {
        let origin = folder.origin.as_ref()?;
        Some(origin.predecessors.iter().map(|old| old.cluster_id).chain([origin.source, folder.id]).collect())
    };
    let mut groups: Vec<BTreeSet<ClusterId>> = folders.iter().filter_map(group).collect();
    let mut found = BTreeSet::from([id]);
    while let Some(at) = groups.iter().position(|group| !group.is_disjoint(&found)) {
        found.extend(groups.remove(at));
    }
    found
}

/// The folders of the clusters whose data or clients this one has, directly or not. The oldest comes first.
pub fn earlier(folders: &[FolderFacts], id: ClusterId) -> Vec<&FolderFacts> {
    let (mut line, mut others): (Vec<_>, Vec<_>) = relatives(folders).into_iter().partition(|one| one.folder.id == id);
    while let Some(at) = others.iter().position(|old| line.iter().any(|member| member.descends_from(old.folder.id))) {
        line.push(others.remove(at));
    }
    let mut earlier: Vec<&FolderFacts> = line.iter().skip(1).map(|member| member.folder).collect();
    earlier.sort_by_key(|folder| folder.began_ms());
    earlier
}

/// Those of `earlier` that were replaced before `expiry_ms`. Nothing expires unless this cluster is, and then stays, the
/// only candidate.
pub fn expired(folders: &[FolderFacts], id: ClusterId, expiry_ms: u64) -> Vec<&FolderFacts> {
    let Some(own) = folders.iter().find(|folder| folder.id == id) else { return Vec::new() };
    let is_only = |folders: &[FolderFacts]| choose(folders, &own.cluster) == Choice::One(own);
    let earlier = earlier(folders, id);
    if !is_only(folders) || earlier.iter().any(|old| old.problem.is_some()) {
        return Vec::new();
    }
    // Marks that are inferred are not inherited, so those of the whole line count.
    let line = relatives(folders)
        .into_iter()
        .filter(|one| one.folder.id == id || one.folder.recorded().is_none() && earlier.contains(&one.folder));
    let marks: Vec<Mark> = line.flat_map(|member| member.succession.marks).collect();
    let all: Vec<&FolderFacts> = folders.iter().collect();
    let mut remaining = folders.to_vec();
    let has_expired = |old: &&FolderFacts| {
        let is_marked = marks.iter().any(|mark| mark.made_ms < expiry_ms && mark.covers(old.id, old.change));
        let may_have_more = old.is_split || own.recorded().is_none() && inferred::has_forked(old, &all);
        remaining.retain(|folder| folder.id != old.id);
        is_marked && old.until_ms < expiry_ms && !may_have_more && is_only(&remaining)
    };
    earlier.into_iter().take_while(has_expired).collect()
}
