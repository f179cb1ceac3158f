//! Starts the archiver of the continuous backup, which the caller of the node provides, and reports its state.
//!
//! The archiver may hang in a call to its store, so the event loop decides whether it is late.

use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::Advice;
use raftctl_kv::api::ArchiveFacts;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::{Level, Log};
use raftctl_raft::{Config, Index};
use raftctl_storage::Recovered;
use raftctl_storage::layout::{BackupConfig, NodeFile};
use tokio::sync::watch;

use crate::archiver;
use crate::event_loop::ProcessInfo;
use crate::old_volume::{OldVolume, StartCheck};
use crate::replaced::Replacement;
use crate::start::{NodeError, NodeOptions};
use crate::state_queries::StateHandle;

/// Time for which the archive may be behind before that is a problem.
const DELAY_MAX: Duration = Duration::from_secs(30);

/// Time for which the leader's last look at the archive supports what it reports.
const SEEN_AGE_MAX: Duration = Duration::from_secs(60);

const FINISH_TIME_MAX: Duration = Duration::from_secs(3);

const STORE_FIX: &str = "check the store, and the network to it";

pub struct ArchiverSetup {
    pub dir: PathBuf,
    pub file: NodeFile,
    pub config: BackupConfig,
    pub turn: StateHandle,
    pub log: Arc<Log>,
    pub report: watch::Sender<ArchiverReport>,
    /// The node serves no keys while this has a value. It also removes the value itself.
    pub replacement: watch::Sender<Option<Replacement>>,
    /// It closes when the node has stopped. A leader first sends its state.
    pub stopped: mpsc::Receiver<FinalState>,
    /// The node postpones its campaigns until this is answered or dropped.
    pub start_check: Option<StartCheck>,
}

/// The state of a leader that has stopped.
#[derive(Clone, Debug)]
pub struct FinalState {
    pub last: u64,
    /// The digest of its keys.
    pub digest: u64,
    pub key_count: u64,
    pub config: (Index, Arc<Config>),
}

#[derive(Clone, Debug)]
pub struct ArchiverLink {
    pub reports: watch::Receiver<ArchiverReport>,
    stopped: mpsc::SyncSender<FinalState>,
    /// Whether the node was the leader when it began to stop.
    pub was_leader: bool,
}

impl ArchiverLink {
    /// Waits briefly for the last upload. If the whole cluster stops, no other node makes it.
    pub(crate) async fn finish(mut self, state: FinalState, log: &Log) {
        let ended = async { while self.reports.changed().await.is_ok() {} };
        if self.stopped.try_send(state).is_ok() && tokio::time::timeout(FINISH_TIME_MAX, ended).await.is_err() {
            log.problem(Level::Warn, Code::BackupStalled, "the last upload has not finished in time");
        }
    }
}

#[derive(Clone, Debug)]
pub struct ArchiverReport {
    /// What the archiver has found. Others get it from `recent_facts`.
    pub facts: ArchiveFacts,
    /// When the leader last saw that the store has what `facts` says.
    pub seen_at: Option<Instant>,
    /// The last time at which this node had nothing left to upload.
    pub current_at: Instant,
    /// Why the last attempt failed, and the next step.
    pub error: Option<(String, Advice)>,
    /// What the last verification found.
    pub damage: Option<String>,
    /// Whether a node has caused that, and not the store.
    pub is_damage_of_node: bool,
    /// Why the last deletion failed.
    pub undeleted: Option<String>,
    /// Why a restore may not choose this archive.
    pub rivalry: Option<Problem>,
}

/// Adds the link to the archiver to `facts`. None if nothing can show that the log is behind an archive.
pub(crate) fn start(
    options: &NodeOptions,
    file: &NodeFile,
    (found, known): (&Recovered, &[(Index, Arc<Config>)]),
    (turn, replacement): (StateHandle, watch::Sender<Option<Replacement>>),
    log: &Arc<Log>,
    facts: &mut ProcessInfo,
) -> Result<Option<OldVolume>, NodeError> {
    let config = BackupConfig::read(&options.dir).map_err(NodeError::Settings)?;

    let last = found.entries.last_id().unwrap_or(found.before_first);
    let (_, newest) = known.last().expect("a node has a configuration");
    let (volume, check) = OldVolume::open(&options.dir, (last, found.last_check), Arc::clone(newest), log);
    let Some(address) = &config.to else { return Ok(volume.if_noted()) };
    let (report, reports) = watch::channel(ArchiverReport::new(address));
    let (dir, file, log, start_check) = (options.dir.clone(), file.clone(), Arc::clone(log), Some(check));
    let (sender, stopped) = mpsc::sync_channel(1);
    archiver::start(ArchiverSetup { dir, file, config, turn, log, report, replacement, stopped, start_check })
        .map_err(|source| NodeError::System { what: "cannot start the continuous backup", source })?;
    facts.backup = Some(ArchiverLink { reports, stopped: sender, was_leader: false });
    Ok(Some(volume))
}

/// The name under which the list of revocations has a stolen backup key. No client can have it.
pub fn revocation_of_key(key_id: &str) -> String {
    format!("backup key {key_id}")
}

/// The name, the meaning and the value of each metric.
pub(crate) fn gauges(facts: Option<&ArchiveFacts>) -> Vec<(&'static str, &'static str, u64)> {
    let mut gauges = vec![("raftctl_backup_enabled", "1 if the node has a continuous backup.", facts.is_some().into())];
    let help = "Time until which the archive is complete. Only the leader reports it.";
    let until_ms = facts.and_then(|facts| facts.until_ms);
    gauges.extend(until_ms.map(|until_ms| ("raftctl_backup_complete_timestamp_seconds", help, until_ms / 1_000)));
    gauges
}

impl ArchiverReport {
    /// The report of a node that has nothing to do.
    pub fn new(address: &str) -> ArchiverReport {
        let mut facts = ArchiveFacts::default();
        address.clone_into(&mut facts.address);
        ArchiverReport {
            facts,
            seen_at: None,
            current_at: Instant::now(),
            error: None,
            damage: None,
            is_damage_of_node: false,
            undeleted: None,
            rivalry: None,
        }
    }

    /// An archiver that cannot open its store does not know what is left to upload.
    pub(crate) fn was_current_after(&self, time: Instant) -> bool {
        self.current_at > time && self.error.is_none()
    }

    /// The times are unknown once the leader has not seen the archive for a minute.
    pub(crate) fn recent_facts(&self) -> ArchiveFacts {
        let is_recent = self.seen_at.is_some_and(|seen_at| seen_at.elapsed() <= SEEN_AGE_MAX);
        let mut facts = if is_recent { self.facts.clone() } else { ArchiverReport::new(&self.facts.address).facts };
        facts.key_id.clone_from(&self.facts.key_id);
        facts
    }

    /// The problem of a leader that encrypts with a key which the response to a theft has revoked.
    pub(crate) fn stolen_key(&self, config: &Config) -> Option<Problem> {
        let id = self.facts.key_id.as_ref()?;
        config.trust.revoked.iter().find(|one| one.name == revocation_of_key(id))?;
        let message = format!("new writes are archived with the stolen backup key {id}, so the thief can read them");
        let fix = "begin a new archive with a new key, as docs/emergencies/stolen-machine.md shows";
        Some(Problem::new(Code::StolenBackupKey, Severity::Warning, None, message, fix))
    }

    /// None is an error, because the cluster works and must remain changeable.
    pub(crate) fn problems(&self, node: Option<&str>) -> impl Iterator<Item = Problem> + use<> {
        let delay = self.current_at.elapsed();
        let late = (delay > DELAY_MAX).then(|| (format!("it is {} s behind", delay.as_secs()), STORE_FIX.into()));
        let unseen = self
            .seen_at
            .map(|seen_at| seen_at.elapsed())
            .filter(|age| *age > SEEN_AGE_MAX)
            .map(|age| (format!("the leader has not seen the archive for {} s", age.as_secs()), STORE_FIX.into()));
        let stalled = self.error.clone().or(late).or(unseen).map(|(cause, fix)| {
            let place = node.map_or_else(String::new, |node| format!(" on {node}"));
            Problem::new(
                Code::BackupStalled,
                Severity::Warning,
                node,
                format!("the backup is stalled{place}: {cause}"),
                fix,
            )
        });
        let damaged = self.damage.as_ref().map(|cause| {
            let step = if self.is_damage_of_node {
                "check the memory of the node that was the leader then"
            } else {
                "find out what changes objects in the store"
            };
            let fix = format!(
                "{step}; the backup continues from a new snapshot, and this warning ends with the first verification \
                 after `backup.verify_every`"
            );
            Problem::new(Code::BackupDamaged, Severity::Warning, node, format!("the archive is damaged: {cause}"), fix)
        });
        let undeleted = self.undeleted.as_ref().map(|cause| {
            let fix = "allow deletions, unless the store forbids them on purpose";
            Problem::new(
                Code::BackupUndeleted,
                Severity::Info,
                node,
                format!("the archive keeps growing: {cause}"),
                fix,
            )
        });
        [stalled, damaged, undeleted, self.rivalry.clone()].into_iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_of_an_archiver_that_hangs_becomes_unknown() {
        for (age, is_known) in [(Duration::ZERO, true), (SEEN_AGE_MAX + Duration::from_secs(1), false)] {
            let mut report = ArchiverReport::new("/store");
            report.facts.until_ms = Some(5_000);
            report.seen_at = Instant::now().checked_sub(age);
            let facts = report.recent_facts();
            assert_eq!(facts.address, "/store");
            assert_eq!(facts.until_ms.is_some(), is_known);
            assert_eq!(gauges(Some(&facts)).len(), 1 + usize::from(is_known));
            assert_eq!(report.problems(None).any(|problem| problem.code == Code::BackupStalled), !is_known);
        }
    }
}
