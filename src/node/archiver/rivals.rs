//! Lets the leader find out, on another thread, whether a restore would choose its archive.

use std::time::{Duration, Instant};

use raftctl_archive::access::Access;
use raftctl_archive::rules::lineage::{Family, FolderFacts};
use raftctl_archive::rules::{ArchiveError, lineage};
use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_raft::{ClusterId, Index};
use raftctl_transport::identity::KeepRequest;

use crate::archiver::background::Task;

/// The pause after a look doubles between these, because a second restore most likely begins with the first.
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_mins(3);

/// The longest pause while there is a problem.
const PAUSE_WITH_PROBLEM: Duration = Duration::from_secs(15);

/// Time for which a round waits for a look that it has begun.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// Time after which the first look of a leader is reported as unfinished. Later ones get `PAUSE_MAX`.
const FIRST_LOOK_MAX: Duration = Duration::from_secs(15);

/// Maximum number of folders and of clients that a problem names.
const NAMED_MAX: usize = 8;

#[derive(Default)]
pub(super) struct RivalWatch {
    /// The look under way, and when it began.
    task: Option<(Task<Option<Problem>>, Instant)>,
    /// The configuration at the beginning of the last look. A later one may have new marks.
    config_index: Index,
    /// When `problem` was last set.
    judged_at: Option<Instant>,
    pause: Duration,
    pub problem: Option<Problem>,
}

impl RivalWatch {
    pub(super) fn has_judged(&self) -> bool {
        self.judged_at.is_some()
    }

    /// The leader's folder must have data, and the `access` of this configuration.
    pub(super) fn step(&mut self, access: &Access, id: ClusterId, config_index: Index) {
        let may_be_settled = self.problem.is_some() && config_index != self.config_index;
        if self.task.is_none() && (may_be_settled || self.judged_at.is_none_or(|at| at.elapsed() >= self.pause)) {
            self.config_index = config_index;
            let access = access.clone();
            match Task::start(move || Ok(judge(&access.folders()?, id))) {
                Ok(task) => self.task = Some((task, Instant::now())),
                Err(error) => self.note(Some(uncompared(&error.to_string()))),
            }
        }
        let Some((task, began)) = self.task.take() else { return };
        match task.wait(began + WAIT_MAX) {
            Ok(problem) => self.note(problem),
            Err(ArchiveError::Pending) => {
                if began.elapsed() > if self.has_judged() { PAUSE_MAX } else { FIRST_LOOK_MAX } {
                    self.note(Some(uncompared("the store has not sent them yet")));
                }
                self.task = Some((task, began));
            }
            Err(error) => self.note(Some(uncompared(&error.to_string()))),
        }
    }

    fn note(&mut self, problem: Option<Problem>) {
        self.pause = (self.pause * 2).clamp(PAUSE_MIN, if problem.is_some() { PAUSE_WITH_PROBLEM } else { PAUSE_MAX });
        self.judged_at = Some(Instant::now());
        // A look that fails does not end the alert about a rival.
        let has_failed = problem.as_ref().is_some_and(|new| new.code == Code::ArchivesUncompared);
        self.problem = self.problem.take().filter(|old| has_failed && old.code == Code::OtherArchive).or(problem);
    }
}

fn uncompared(cause: &str) -> Problem {
    let message = format!("cannot compare the archives in the store: {cause}");
    let fix = "check the store, and allow listing and reading everything below `backup.to`";
    Problem::new(Code::ArchivesUncompared, Severity::Warning, None, message, fix)
}

/// Only a warning, because the cluster works and must remain changeable.
fn judge(folders: &[FolderFacts], id: ClusterId) -> Option<Problem> {
    let own = folders.iter().find(|folder| folder.id == id && folder.has_data);
    let Some(own) = own.filter(|own| own.problem.is_none()) else {
        return Some(uncompared(own.and_then(|own| own.problem.as_deref()).unwrap_or("it lacks that of this cluster")));
    };
    let rivals = lineage::rivals(folders, id);
    if rivals.is_empty() {
        return None;
    }
    // The store has not even listed these, so they may be predecessors that are replaced.
    if rivals.iter().all(|rival| rival.change.index == u64::MAX) {
        return Some(uncompared(&listed(rivals.into_iter().map(describe))));
    }
    let family = Family::of(folders, &[&own.cluster]);
    let is_drill = family.folders().all(|folder| folder.id != id);
    let what = if is_drill {
        "this cluster is a copy, and a restore would choose another archive"
    } else if !family.candidates().contains(&own) {
        "another cluster has replaced this one, and its archive may have writes that this cluster lacks"
    } else if rivals.iter().all(|rival| rival.problem.is_some()) {
        "another archive cannot be read, and may have writes that this cluster lacks"
    } else {
        "another archive has writes that this cluster lacks"
    };
    let keep = match own.deployment() {
        None => Advice::from(raftctl("snapshot keep-cluster").with("FILE")),
        place => format!("set the chart's value `archive: {}`", family.approval(id, true, place)).into(),
    };
    let first = if is_drill { "a test restore needs no action" } else { "stop the cluster that is not the right one" };
    let losses = revocations(folders, own).unwrap_or_default();
    let fix = (
        format!("{first}; to keep this cluster, and give up the other's writes{losses}: "),
        keep,
        "; to continue the other archive, restore it: ",
        raftctl("explain").with(Code::OtherArchive),
    );
    let message = format!("{what}: {}", listed(rivals.into_iter().map(describe)));
    Some(Problem::new(Code::OtherArchive, Severity::Warning, None, message, fix))
}

/// On Kubernetes, no question announces them.
fn revocations(folders: &[FolderFacts], own: &FolderFacts) -> Option<String> {
    let access = own.access.as_ref()?;
    let names = KeepRequest::between(access, lineage::keep(folders, &own.cluster, access, 0)).revoked;
    (!names.is_empty()).then(|| format!(" (this also revokes {})", listed(names.into_keys())))
}

fn describe(folder: &FolderFacts) -> String {
    let place = folder.deployment().map(|place| format!(" of {place}")).unwrap_or_default();
    let state = folder.problem.clone().unwrap_or_else(|| format!("up to entry {}", folder.change.index));
    format!("{}-{}{place} ({state})", folder.cluster, folder.id)
}

fn listed(texts: impl ExactSizeIterator<Item = String>) -> String {
    let more = (texts.len() > NAMED_MAX).then(|| format!("and {} more", texts.len() - NAMED_MAX));
    texts.take(NAMED_MAX).chain(more).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_the_store_withholds_is_unknown_and_no_rival() {
        let folder = |id| FolderFacts { has_data: true, ..FolderFacts::new("prod", ClusterId(id)) };
        let mut folders = [folder(1), FolderFacts { problem: Some("status 503".to_owned()), ..folder(2) }];
        assert_eq!(judge(&folders, ClusterId(1)).unwrap().code, Code::ArchivesUncompared);
        folders[1].change.index = 9;
        assert_eq!(judge(&folders, ClusterId(1)).unwrap().code, Code::OtherArchive);
    }
}
