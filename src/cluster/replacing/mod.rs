//! The one decision before each new cluster: an empty one, a restore or a recovery, on any placement.
//!
//! A placement gathers the `evidence`, calls `decide`, and acts. `stores` finds the archives, `source` chooses the data,
//! `access` the clients, and `witnesses` what to fence. `danger` says what warns, asks or refuses.
//! `docs/internals/successors.md` has the rules and their reasons.

mod access;
pub mod danger;
pub mod evidence;
mod source;
mod stores;
#[cfg(test)]
mod tests;
pub mod witnesses;

use raftctl_archive::rules::lineage::{self, Family, FolderFacts};
use raftctl_raft::quorum::majority;
use raftctl_raft::{ClusterId, NodeId};
use raftctl_storage::restore::{ETCD_CLUSTER, RESTORED_INDEX_MIN};
use raftctl_transport::identity::{Mark, Position, Succession};

use self::danger::{Danger, Reaction};
use self::evidence::{Caller, Evidence, Found, Intent, Life, Restored, Start, StoreRole};
use self::witnesses::OldWitness;
use crate::plan::remains::Log;
use crate::takeover::Takeover;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    pub source: Source,
    /// Successor or copy, the clients, and the marks.
    pub takeover: Takeover,
    pub dangers: Vec<Danger>,
    pub witnesses: Vec<OldWitness>,
    /// On Kubernetes: the sources that the operator can choose, each with the word that approves it.
    pub options: Vec<(Source, String)>,
}

/// The data of the new cluster, with the id of the cluster that it comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    Empty,
    /// The newest state in that folder.
    Archive(ClusterId),
    /// The log that `Remains::newest_of` returns.
    Survivor(ClusterId),
    /// The state in `Start::Restore`.
    Restored(ClusterId),
}

/// Whether the new cluster takes the place of the old ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Claim {
    /// It must not run beside them: it serves their clients, or nobody has asked for a second cluster.
    Exclusive,
    /// A copy in place of their nodes. After a theft, the thief may keep the old cluster running.
    Always,
    /// It is a drill if one of them still runs.
    IfEnded,
    Never,
}

struct Situation<'a> {
    evidence: Evidence<'a>,
    folders: &'a [FolderFacts],
}

pub fn decide(evidence: Evidence<'_>) -> Decision {
    let folders = stores::merge(evidence.stores);
    let situation = Situation { evidence, folders: &folders };
    let originals = situation.family(situation.old_name());
    let (mut source, mut objection) = situation.choose(&originals);
    let mut handover = situation.inherit(source, &originals);
    let mut copy = situation.copy_reason(handover.as_ref());
    let claim = situation.claim(source, copy.is_some(), &originals);
    // A copy with another name competes only with the earlier clusters of its own name.
    let name = &evidence.intent.name;
    let rivals = if situation.has_other_name() { Family::of(&folders, &[name]) } else { situation.family(name) };
    let mut dangers = situation.dangers_of_life(claim, source, &rivals);
    let runs_beside = dangers.iter().any(|danger| matches!(danger, Danger::RunsBeside(_)));
    let replaces = claim != Claim::Never && !(claim == Claim::IfEnded && runs_beside);
    if let Some(survivor) = situation.survivor()
        && !replaces
        && (objection.is_some() || source.cluster_id() != Some(survivor.cluster_id))
    {
        // A drill takes nothing from the archive of its original.
        source = Source::Survivor(survivor.cluster_id);
        handover = situation.inherit(source, &originals);
        copy = copy.or(situation.copy_reason(handover.as_ref()));
        objection = None;
    }
    dangers.extend(situation.wrong_key(source).filter(|_| replaces));
    dangers.extend(objection);
    let is_approved = situation.approved(&originals).is_some();
    dangers.extend(situation.unknowns(source, &originals, is_approved));
    dangers.extend(situation.dangers_of_survivors(source));
    if replaces {
        dangers.extend(situation.losses(source, &rivals, is_approved));
        let passed_over = rivals.passed_over().filter(|folder| Some(folder.id) != source.cluster_id());
        dangers.extend(passed_over.map(|folder| Danger::PassesOver(folder.id)));
    }

    let is_rotating = handover.as_ref().is_some_and(|handover| handover.authorities.len() > 1);
    dangers.extend((copy.is_none() && is_rotating).then_some(Danger::RotationOpen));
    let former_stores = if replaces && copy.is_none() { situation.former_stores(&originals) } else { Vec::new() };
    dangers.extend(situation.left_store(source, &former_stores).filter(|_| replaces));
    dangers.extend(situation.loses_external_ca(source).then_some(Danger::CaKeyOnNodes));
    let succession = situation.succession(source, replaces.then_some(&rivals), is_approved);
    let options = situation.options(&originals);
    let takeover = Takeover::new(handover, copy, succession).with_former_stores(former_stores);
    let witnesses = situation.old_witnesses(source, &takeover, replaces.then_some(&rivals));
    Decision { source, takeover, dangers, witnesses, options }
}

impl Decision {
    /// The first reason why the cluster must not be created.
    pub fn refusal(&self, intent: &Intent) -> Option<&Danger> {
        let refusals = self.dangers.iter().filter(|danger| danger.reaction(intent) == Reaction::Refuse);
        refusals.min_by_key(|danger| matches!(danger, Danger::NotWatched(_)))
    }

    /// The store to read before the next call of `decide`.
    pub fn to_read(&self) -> Option<(&str, &StoreRole)> {
        self.dangers.iter().find_map(|danger| match danger {
            Danger::NotRead(address, role) => Some((address.as_str(), role)),
            _ => None,
        })
    }

    /// The clusters to watch before the next call of `decide`.
    pub fn to_watch(&self) -> Vec<ClusterId> {
        let id = |danger: &Danger| if let Danger::NotWatched(id) = danger { Some(*id) } else { None };
        self.dangers.iter().filter_map(id).collect()
    }
}

impl Source {
    pub fn cluster_id(self) -> Option<ClusterId> {
        match self {
            Source::Empty => None,
            Source::Archive(id) | Source::Survivor(id) | Source::Restored(id) => Some(id),
        }
    }
}

impl<'a> Situation<'a> {
    fn folder(&self, id: ClusterId) -> Option<&'a FolderFacts> {
        self.folders.iter().find(|folder| folder.id == id)
    }

    fn restored(&self) -> Option<&'a Restored> {
        if let Start::Restore(restored) = &self.evidence.intent.start { Some(restored) } else { None }
    }

    /// The best log of a recovery.
    fn survivor(&self) -> Option<&'a Log> {
        let Evidence { intent, nodes, .. } = self.evidence;
        nodes.remains.newest_of(nodes.ended?).filter(|_| matches!(intent.start, Start::Recovery { .. }))
    }

    /// The name of the cluster that the data comes from.
    fn old_name(&self) -> &'a str {
        let intent = self.evidence.intent;
        match &intent.start {
            Start::Recovery { cluster, .. } => cluster,
            Start::Restore(restored) => {
                let archived = self.folder(restored.line).map(|folder| &folder.cluster);
                archived.or(restored.cluster.as_ref()).unwrap_or(&intent.name)
            }
            Start::New | Start::Fresh | Start::Automatic => &intent.name,
        }
    }

    /// The folders with this name, or with one that the old cluster has had. It may have no folder that shows those.
    fn family(&self, name: &str) -> Family<'a> {
        let old = self.restored().map(|restored| restored.line).or_else(|| Some(self.survivor()?.cluster_id));
        let marks = old.map(|id| self.succession_of(id).marks).unwrap_or_default();
        let names: Vec<&str> = marks.iter().map(|mark| mark.cluster.as_str()).chain([name, self.old_name()]).collect();
        Family::of(self.folders, &names)
    }

    /// Whether a restore has a name that no cluster in the line of its data has had.
    fn has_other_name(&self) -> bool {
        let name = &self.evidence.intent.name;
        self.restored().is_some_and(|restored| {
            let is_related = Family::of(self.folders, &[name]).folders().any(|folder| folder.id == restored.line);
            self.old_name() != name && !is_related
        })
    }

    fn claim(&self, source: Source, is_copy: bool, originals: &Family<'_>) -> Claim {
        let Evidence { intent, nodes, .. } = self.evidence;
        let is_drill = |id| originals.is_drill(&self.succession_of(id));
        let is_recovery = self.survivor().is_some();
        let is_original = |id: ClusterId| {
            let is_continued = is_recovery || source.cluster_id() == Some(id);
            !is_drill(id) && (is_continued || originals.folders().any(|folder| folder.id == id))
        };
        let is_unprompted = matches!(intent.start, Start::New | Start::Automatic) && !intent.wants_copy;
        if is_recovery
            && nodes.ended.is_some_and(is_drill)
            && originals.folders().all(|one| Some(one.id) != nodes.ended)
        {
            Claim::Never
        } else if !is_copy || is_unprompted || is_recovery && !intent.wants_copy && !nodes.may_be_copies {
            Claim::Exclusive
        } else if nodes.ended.is_some_and(is_original) && !nodes.may_be_copies && source != Source::Empty {
            Claim::Always
        } else if intent.wants_copy && !is_recovery && !self.has_other_name() && !self.are_purged(originals) {
            Claim::Never
        } else {
            Claim::IfEnded
        }
    }

    fn are_purged(&self, family: &Family<'_>) -> bool {
        let is_read = self.evidence.stores.iter().all(|store| store.failure.is_none());
        is_read && family.candidates().is_empty() && family.folders().any(|folder| folder.is_deleted)
    }

    fn dangers_of_life(&self, claim: Claim, source: Source, rivals: &Family<'_>) -> Vec<Danger> {
        let is_refused_anyway = source == Source::Empty && claim == Claim::Exclusive && !rivals.candidates().is_empty();
        if claim == Claim::Never || is_refused_anyway {
            return Vec::new();
        }
        let mut watched: Vec<ClusterId> = rivals.folders().map(|folder| folder.id).collect();
        let own = source.cluster_id().filter(|id| *id != ETCD_CLUSTER && !self.has_other_name());
        watched.extend(own.filter(|id| !watched.contains(id)));
        watched.retain(|id| !self.is_ended_by_command(*id));
        let danger = |life: &Life| match claim {
            Claim::Exclusive => Danger::StillRuns(life.clone()),
            _ => Danger::RunsBeside(life.clone()),
        };
        let judge =
            |id| self.evidence.life.get(&id).map_or(Some(Danger::NotWatched(id)), |life| life.as_ref().map(danger));
        watched.into_iter().filter_map(judge).collect()
    }

    /// Whether the command deletes so many voters that the others cannot go on. Their leader may write until then.
    fn is_ended_by_command(&self, id: ClusterId) -> bool {
        let nodes = self.evidence.nodes;
        if nodes.ended != Some(id) || self.survivor().is_some() {
            return false;
        }
        let Some(newest) = nodes.remains.newest_of(id) else { return nodes.are_all_seen };
        let is_left = |(voter, _): &&(NodeId, String)| nodes.remains.logs_of(id).all(|log| log.node != *voter);
        let lacks_majority =
            |voters: &Vec<(NodeId, String)>| voters.iter().filter(is_left).count() < majority(voters.len());
        // An outdated log may not know the present voters, and a witness lets one of two go on.
        let config_index = self.folder(id).and_then(|folder| folder.access.as_ref()).map_or(0, |one| one.config_index);
        let may_continue_alone = newest.witnesses.iter().any(|witness| witness.is_in_use)
            && newest.voter_sets.iter().flatten().any(|voter| is_left(&voter));
        newest.last().index.0 >= config_index && !may_continue_alone && newest.voter_sets.iter().any(lacks_majority)
    }

    fn unknowns(&self, source: Source, originals: &Family<'a>, is_approved: bool) -> Vec<Danger> {
        let nodes = self.evidence.nodes;
        let unread = self.unread_stores(originals).into_iter().map(|store| store.danger(is_approved));
        let mut dangers: Vec<Danger> = self.store_to_read(originals).into_iter().chain(unread).collect();
        if source != Source::Empty {
            dangers.extend(nodes.handovers.iter().filter_map(Found::failure).cloned().map(Danger::IdentityUnreadable));
            dangers.extend(self.unchecked_store(originals).into_iter().map(Danger::StoreNotChecked));
            // The names of its objects show that a cluster began empty. With another name, it has replaced none of these.
            let began_empty = |folder: &FolderFacts| (1..RESTORED_INDEX_MIN).contains(&folder.last);
            let unreadable = self.folders.iter().filter(|folder| folder.problem.is_some() && !began_empty(folder));
            let strangers = unreadable.filter(|folder| originals.folders().all(|related| related.id != folder.id));
            dangers.extend(strangers.map(|folder| Danger::StrangerUnreadable(folder.id)));
        }
        dangers
    }

    fn losses(&self, source: Source, rivals: &Family<'a>, is_approved: bool) -> Vec<Danger> {
        let mut left_out = if self.has_other_name() { rivals.candidates() } else { self.left_out(source, rivals) };
        // The question about the deletion of a cluster has named its loss.
        let is_deleted_now = |id| self.survivor().is_none() && self.evidence.nodes.ended == Some(id);
        left_out.retain(|folder| !is_deleted_now(folder.id) || source.cluster_id() == Some(folder.id));
        let danger = |folder: &FolderFacts| match folder.problem {
            Some(_) if !is_approved => Danger::FolderUnreadable(folder.id),
            None if !self.has_other_name() && self.takes_end_of_store(folder.id) => Danger::StoreOutdated(folder.id),
            _ => Danger::GivesUpArchive(folder.id),
        };
        left_out.into_iter().map(danger).collect()
    }

    /// What a cluster has replaced, according to its nodes and its folder.
    fn succession_of(&self, id: ClusterId) -> Succession {
        // A drill that was kept never becomes one again. A leader that was cut off before may have a later index.
        let is_no_drill = |succession: &Succession| succession.copy_of.is_none();
        let newest = self
            .handovers_of(id)
            .max_by_key(|one| (one.succession.as_ref().is_some_and(is_no_drill), one.config_index));
        let recorded = newest.and_then(|handover| handover.succession.clone());
        recorded.or_else(|| lineage::succession_of(self.folders, id)).unwrap_or_else(|| {
            let mut succession = Succession::default();
            let origin = newest.and_then(|handover| handover.origin.as_ref());
            if let Some(origin) = origin.filter(|origin| !origin.predecessors.is_empty()) {
                let last = Position::new(origin.last, None, None);
                succession.add(Mark::new(self.old_name(), origin.source, last, origin.began_ms));
            }
            succession
        })
    }

    /// The mark for the data itself, which needs no store.
    fn own_mark(&self, source: Source) -> Option<Mark> {
        let now_ms = self.evidence.now_ms;
        match source {
            Source::Empty | Source::Restored(ETCD_CLUSTER) => None,
            Source::Archive(id) => Some(self.folder(id)?.mark(now_ms)),
            Source::Restored(id) => Some(Mark::new(self.old_name(), id, self.restored()?.last, now_ms)),
            Source::Survivor(id) => {
                let outline = &self.survivor()?.outline;
                let mut mark = Mark::new(self.old_name(), id, source::end_of(outline), now_ms);
                mark.commit = mark.commit.min(outline.commit);
                Some(mark)
            }
        }
    }

    /// `replaced` is none for a cluster that leaves the others in place.
    fn succession(&self, source: Source, replaced: Option<&Family<'_>>, is_approved: bool) -> Option<Succession> {
        let Evidence { intent, now_ms, .. } = self.evidence;
        let mut succession = Succession::default();
        match source.cluster_id() {
            Some(id) if replaced.is_some() && !self.has_other_name() => {
                succession = self.succession_of(id);
                self.own_mark(source).into_iter().for_each(|mark| succession.add(mark));
                // Who restores a drill in place of its original has chosen it.
                let is_chosen = self.survivor().is_none() || self.folder(id).is_some();
                if is_chosen && replaced.is_some_and(|family| family.is_drill(&succession)) {
                    succession.copy_of = None;
                }
            }
            // A drill must not compete for the name that it runs under, whichever name its data had.
            Some(_) if replaced.is_none() && self.survivor().is_none() => {
                succession.copy_of = Some(intent.name.clone())
            }
            Some(id) if replaced.is_none() && intent.name != self.old_name() => {
                succession.copy_of = self.succession_of(id).copy_of.or_else(|| Some(self.old_name().to_owned()));
            }
            Some(_) => succession.copy_of = Some(self.old_name().to_owned()),
            None => {}
        }
        let is_given_up = |folder: &FolderFacts| match source {
            Source::Empty => intent.caller == Caller::Command || !self.is_of_other_deployment(folder),
            _ => folder.problem.is_none() || is_approved,
        };
        replaced.into_iter().for_each(|family| family.mark(&mut succession, now_ms, is_given_up));
        // The other survivors join a cluster that marks theirs, which may have no folder.
        if let Some(id) = self.survivor().filter(|_| replaced.is_some()).map(|log| log.cluster_id)
            && succession.marks.iter().all(|mark| mark.cluster_id != id)
        {
            self.own_mark(Source::Survivor(id)).into_iter().for_each(|mark| succession.add(mark));
        }
        Some(succession).filter(|succession| source != Source::Empty || !succession.marks.is_empty())
    }
}
