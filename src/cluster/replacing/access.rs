//! Whom a new cluster admits: the CAs and the clients of the newest state of its line, without anybody who was revoked.

use raftctl_archive::rules::lineage::{Family, FolderFacts, newest_of_line};
use raftctl_raft::ClusterId;
use raftctl_transport::identity::{Handover, Succession};

use super::evidence::{Found, Medium, Start};
use super::source::has_entry;
use super::{Situation, Source};
use crate::plan::remains::Log;
use crate::takeover::CopyReason;

impl Situation<'_> {
    pub(super) fn of_nodes(&self) -> impl Iterator<Item = &Handover> {
        self.evidence.nodes.handovers.iter().filter_map(Found::present)
    }

    /// All that is known about the clients of a cluster.
    pub(super) fn handovers_of(&self, id: ClusterId) -> impl Iterator<Item = &Handover> {
        let of_data = self.restored().map(|restored| &restored.handover);
        let archived = self.folder(id).and_then(|folder| folder.access.as_ref());
        of_data.into_iter().chain(archived).chain(self.of_nodes()).filter(move |handover| handover.cluster_id == id)
    }

    /// None for an empty cluster, and if the data is all that is known.
    pub(super) fn inherit(&self, source: Source, family: &Family<'_>) -> Option<Handover> {
        let line = self.restored().map_or(source.cluster_id(), |restored| Some(self.newest_after(restored.line)))?;
        let mut states: Vec<Handover> = self.handovers_of(line).cloned().collect();
        let archived = self.folder(line).and_then(|folder| folder.access.as_ref());
        for state in states.iter_mut().filter(|state| Some(&**state) != archived) {
            state.config_index = self.reliable_index(source, state);
        }
        states.sort_by_key(|state| state.config_index);
        let newest = states.last()?;
        let with_spare = states.iter().rfind(|state| has_spare(state) && !state.has_retired_authority(newest));
        let mut handover = with_spare.cloned().unwrap_or_else(|| without_spare(newest.clone()));
        states.iter().for_each(|state| handover.merge(state));
        let is_related = |other: &&Handover| {
            source.cluster_id() == Some(other.cluster_id)
                || family.folders().any(|folder| folder.id == other.cluster_id)
                || matches!(self.evidence.intent.start, Start::Recovery { .. })
        };
        let related = family.folders().flat_map(|folder| &folder.access).chain(self.of_nodes().filter(is_related));
        related.chain(self.heirs_of_drills(family)).for_each(|other| handover.add_revocations(other));
        Some(handover)
    }

    /// The clusters that have taken a drill into production. One that could not read the original's folder has no mark
    /// for it, and so is not in its family.
    fn heirs_of_drills(&self, family: &Family<'_>) -> impl Iterator<Item = &Handover> {
        let has_replaced_drill = move |succession: &Succession| {
            let mut marks = succession.marks.iter();
            succession.copy_of.is_none() && marks.any(|mark| family.is_drill(&self.succession_of(mark.cluster_id)))
        };
        let archived = self.folders.iter().flat_map(|folder| &folder.access);
        archived.filter(move |other| other.succession.as_ref().is_some_and(has_replaced_drill))
    }

    /// How far the configuration of a node counts. That of a cut-off leader has a high index, but was never committed.
    fn reliable_index(&self, source: Source, state: &Handover) -> u64 {
        let archived = self.folder(state.cluster_id);
        let logs = self.evidence.nodes.remains.logs_of(state.cluster_id);
        // An operator may choose an archive that is behind a survivor. A client that was removed since must stay out.
        let is_ahead = |log: &Log| {
            let has_committed_it = state.config_index <= log.outline.commit;
            let is_later =
                |one: &FolderFacts| one.last < state.config_index && one.last_term <= Some(log.last().term.0);
            // A follower does not know that its last entry is committed, and nothing in such an archive contradicts it.
            let is_continued = |one: &FolderFacts| {
                has_entry(&log.outline, one.end()) && one.access.iter().all(|access| access.config_index <= one.last)
            };
            archived.is_some_and(|one| is_later(one) && (has_committed_it || is_continued(one)))
        };
        if matches!(source, Source::Archive(_)) && !logs.clone().any(is_ahead) {
            return 0;
        }
        // A pod reads only its own log. The log of a peer that ends in a later term has all that this node had committed.
        let is_unread = |term: &u64| logs.clone().all(|log| log.last().term.0 != *term);
        let is_overtaken = |term| self.handovers_of(state.cluster_id).any(|other| other.last_term > Some(term));
        if state.last_term.filter(is_unread).is_some_and(is_overtaken) {
            return 0;
        }
        let newest_term = logs.clone().map(|log| log.last().term.0).chain(archived.and_then(|one| one.last_term)).max();
        let outdated =
            logs.filter(|log| Some(log.last().term.0) < newest_term && state.config_index <= log.last().index.0);
        outdated.map(|log| log.outline.commit).fold(state.config_index, u64::min)
    }

    /// The newest cluster in the line of this one. Without an archive, only the nodes of a later cluster know of it.
    fn newest_after(&self, id: ClusterId) -> ClusterId {
        let archived = newest_of_line(self.folders, id);
        let has_replaced_it = |handover: &&Handover| {
            let mut marks = handover.succession.iter().flat_map(|succession| &succession.marks);
            let Some(origin) = &handover.origin else { return false };
            let Some(folder) = self.folder(archived) else { return marks.any(|mark| mark.cluster_id == id) };
            let has_its_data = [id, archived].contains(&origin.source);
            has_its_data
                && self.folder(handover.cluster_id).is_none()
                && marks.any(|mark| mark.covers(archived, folder.change))
        };
        let later = self.of_nodes().filter(has_replaced_it).max_by_key(|handover| handover.config_index);
        later.map_or(archived, |handover| handover.cluster_id)
    }

    pub(super) fn loses_external_ca(&self, source: Source) -> bool {
        let had_one = source.cluster_id().is_some_and(|id| self.handovers_of(id).any(|old| old.has_external_ca));
        had_one && !self.evidence.intent.has_external_ca
    }

    /// None for a successor.
    pub(super) fn copy_reason(&self, handover: Option<&Handover>) -> Option<CopyReason> {
        let intent = self.evidence.intent;
        let reasons = [
            (intent.wants_copy, CopyReason::Requested),
            (self.restored().is_some_and(|restored| restored.medium == Medium::File), CopyReason::BackupFile),
            (self.has_other_name(), CopyReason::OtherName),
            (intent.has_external_ca, CopyReason::ExternalCa),
            (handover.is_none_or(|handover| handover.spare.is_none()), CopyReason::NoSpareCa),
        ];
        reasons.into_iter().find(|(applies, _)| *applies).map(|(_, reason)| reason)
    }
}

fn without_spare(mut handover: Handover) -> Handover {
    handover.spare = None;
    handover
}

fn has_spare(handover: &Handover) -> bool {
    handover.spare.as_ref().is_some_and(|spare| spare.top_among(&handover.authorities).is_some())
}
