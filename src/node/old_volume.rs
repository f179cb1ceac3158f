//! Keeps a node from leading while its own archive has writes that its log lacks, as after a rollback of its volume.
//!
//! The node does not campaign, so its log stays a prefix of the archive. That costs a healthy cluster nothing, because a
//! node without a committed entry cannot win. The first leader that it hears ends all this.

use core::time::Duration;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::Refused;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::{Level, Log};
use raftctl_raft::{Candidacy, Config, Index, LogId, Time};
use raftctl_storage::layout;
use tokio::sync::oneshot;

use crate::event_loop::EventLoop;

/// Time for which an election waits for the store.
const STORE_WAIT_MAX: Duration = Duration::from_secs(5);

/// Time in which a follower that merely lags hears its leader.
const REPORT_AFTER: Duration = Duration::from_secs(3);

/// Asks the archiver whether the archive continues the log with which the node has started.
pub struct StartCheck {
    pub last: LogId,
    /// The checksum of that entry.
    pub check: u32,
    /// The configuration at that entry.
    pub config: Arc<Config>,
    /// Gets the index of the archive's last change if so. Otherwise it is dropped.
    pub missing: oneshot::Sender<u64>,
}

/// Exists from the start of a node until it has a leader.
pub(crate) struct OldVolume {
    dir: PathBuf,
    last: LogId,
    /// The beginning of the note. A note about another log does not count.
    subject: String,
    answer: Option<oneshot::Receiver<u64>>,
    missing: Option<u64>,
    /// The time of the first turn.
    since: Option<Time>,
    is_overdue: bool,
    is_reported: bool,
}

impl OldVolume {
    pub(crate) fn open(
        dir: &Path,
        (last, check): (LogId, u32),
        config: Arc<Config>,
        log: &Log,
    ) -> (OldVolume, StartCheck) {
        let subject = subject(last.index, check);
        // The store is asked in any case, so it makes up for a note that cannot be read.
        let note = layout::behind_archive(dir).ok().flatten();
        let missing = note.and_then(|note| missing_in(&note, &subject));
        if missing.is_none() {
            remove_note(dir, log);
        }
        let (sender, answer) = oneshot::channel();
        let volume = OldVolume {
            dir: dir.to_owned(),
            last,
            subject,
            answer: Some(answer),
            missing,
            since: None,
            is_overdue: false,
            is_reported: false,
        };
        (volume, StartCheck { last, check, config, missing: sender })
    }

    /// For a node whose backup is off. Its note still counts, because its revisions would go backwards all the same.
    pub(crate) fn if_noted(self) -> Option<OldVolume> {
        self.missing.is_some().then_some(self)
    }

    fn candidacy(&self) -> Candidacy {
        match self.missing {
            Some(_) => Candidacy::Behind,
            None if self.answer.is_some() && !self.is_overdue => Candidacy::Postponed,
            None => Candidacy::Allowed,
        }
    }

    pub(crate) fn deadline(&self) -> Option<Time> {
        match self.candidacy() {
            Candidacy::Postponed => Some(self.since? + STORE_WAIT_MAX),
            Candidacy::Behind if !self.is_reported => Some(self.since? + REPORT_AFTER),
            _ => None,
        }
    }

    fn cause(&self) -> Option<String> {
        let last = self.last.index.0;
        Some(format!("its log ends at entry {last}, but its archive has writes up to entry {}", self.missing?))
    }
}

/// Completes when the archiver has answered. Cancel safe.
pub(crate) async fn answered(volume: &mut Option<OldVolume>) {
    if let Some(volume) = volume
        && let Some(answer) = &mut volume.answer
    {
        volume.missing = answer.await.ok().or(volume.missing);
        volume.answer = None;
    } else {
        core::future::pending().await
    }
}

fn subject(last: Index, check: u32) -> String {
    format!("the archive continues entry {} ({check:08x}) with changes up to entry ", last.0)
}

fn missing_in(note: &str, subject: &str) -> Option<u64> {
    note.strip_prefix(subject)?.trim().parse().ok()
}

fn remove_note(dir: &Path, log: &Log) {
    if let Err(error) = layout::end_behind_archive(dir) {
        log.line(Level::Warn, &format!("cannot record that the node has all archived writes: {error}"));
    }
}

impl EventLoop {
    /// Tells the core whether it may campaign. A turn calls this before it looks at its timers.
    pub(crate) fn follow_old_volume(&mut self) {
        let Some(volume) = &mut self.old_volume else { return };
        let now = self.clock.now();
        let core = self.replica.core();
        if core.leader().is_some() || core.last() != volume.last {
            remove_note(&volume.dir, &self.log);
            self.old_volume = None;
            return self.replica.set_candidacy(now, Candidacy::Allowed);
        }
        volume.since.get_or_insert(now);
        let is_due = volume.deadline().is_some_and(|due| now >= due);
        volume.is_overdue |= is_due;
        self.replica.set_candidacy(now, volume.candidacy());
        if !is_due {
            return;
        }
        let Some(missing) = volume.missing else {
            let what = "the store has not answered in time, so this node may lead without a look at its archive";
            return self.log.problem(Level::Warn, Code::BackupStalled, what);
        };
        volume.is_reported = true;
        if let Err(error) = layout::note_behind_archive(&volume.dir, &format!("{}{missing}", volume.subject)) {
            self.log.line(Level::Warn, &format!("cannot record that the node lacks archived writes: {error}"));
        }
        if let Some(Problem { code, message, fix, .. }) = self.old_volume_problem(None) {
            self.log.problem(Level::Error, code, &format!("{message}; {fix}"));
        }
    }

    /// The answer to each request for keys while this node is known to lack archived writes.
    pub(crate) fn old_volume_refusal(&self) -> Option<Refused> {
        let cause = self.old_volume.as_ref()?.cause()?;
        Some(Refused::Unavailable { because: format!("{cause} ({})", Code::BehindArchive).into() })
    }

    pub(crate) fn old_volume_problem(&self, name: Option<&str>) -> Option<Problem> {
        let cause = self.old_volume.as_ref().filter(|volume| volume.is_reported)?.cause()?;
        let message = format!("{} serves nothing: {cause}", name.unwrap_or("this node"));
        let fix = Advice::from((
            "start the members that have these writes; if all volumes are older copies, restore the archive: ",
            raftctl("cluster up").with_cluster_file().with("--fresh --restore ADDRESS"),
            "; on Kubernetes, approve the recovery that the pods propose in their logs; for other containers, or to keep the older state: ",
            raftctl("explain").with(Code::BehindArchive),
        ));
        Some(Problem::new(Code::BehindArchive, Severity::Error, name, message, fix))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sample_counts_only_for_the_log_that_it_is_about() {
        let note = include_str!("../../tests/formats/node-notes-1/behind-archive");
        let missing = [0xc0_ffee, 1].map(|check| missing_in(note, &subject(Index(120), check)));
        assert_eq!(missing, [Some(135), None]);
    }
}
