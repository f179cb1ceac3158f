//! The daily check of the node's files, on a thread of its own. `raftctl_storage::file_check` reads and decides, and
//! `repair` carries out the decision.

mod remedy;
mod repair;

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, thread};

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::Advice;
use raftctl_kv::api::NodeStatus;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::{Level, Log};
use raftctl_raft::Core;
use raftctl_storage::aligned_buffer::BLOCK_BYTES;
use raftctl_storage::disk::{self, Disk, RealDisk};
use raftctl_storage::file_check::rules::{Cursor, Part, Schedule};
use raftctl_storage::file_check::{FileCheck, Finding};
use raftctl_storage::layout::{self, NodeFile, files};
use raftctl_storage::{Note, OnCorruption, starts};
use raftctl_system::clock::wall_ms;
use raftctl_system::threads::{Threads, lower_priority};
use raftctl_transport::identity::Identity;
use tokio::sync::{mpsc, watch};

use self::remedy::Remedy;
use self::repair::{Job, NodeLink, doubts_state};
use crate::journal_thread::describe;
use crate::start::NodeError;

const BYTES_PER_SECOND: f64 = 16e6;

/// Interval at which the thread looks at the clock and at the schedule.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// Shortest interval at which a check stores its progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Bounds of the pause after a check that has not passed. It doubles each time.
const RETRY_PAUSE_MIN: Duration = Duration::from_secs(5);
const RETRY_PAUSE_MAX: Duration = Duration::from_hours(1);

const SCHEDULE_BYTES_MAX: usize = 16 << 10;

/// Bytes of each file of the identity that are compared.
const IDENTITY_BYTES_MAX: usize = 1 << 20;

/// The event loop's handle of the thread, which ends when this is dropped.
pub(crate) struct FileChecks {
    pub(crate) jobs: mpsc::Receiver<Job>,
    name: String,
    report: watch::Receiver<Report>,
}

#[derive(Default)]
struct Report {
    schedule: Schedule,
    problem: Option<FileProblem>,
}

#[derive(PartialEq)]
struct FileProblem {
    /// Completes a sentence that begins with the name of the node.
    what: String,
    remedy: Remedy,
}

struct Checker {
    dir: PathBuf,
    on_corruption: OnCorruption,
    files: FileCheck,
    node: NodeLink,
    log: Arc<Log>,
    report: watch::Sender<Report>,
}

impl FileChecks {
    /// `notes` are those of this start.
    pub(crate) fn start(dir: &Path, file: &NodeFile, notes: &[Note], log: &Arc<Log>) -> Result<FileChecks, NodeError> {
        // Tests run many nodes in one process.
        static THREADS: Threads = Threads::new("file-check", 1_024);
        let (sender, jobs) = mpsc::channel(1);
        let node = NodeLink(sender);
        let paced = node.clone();
        let pace = move |bytes: usize| {
            thread::sleep(Duration::from_secs_f64(bytes.max(BLOCK_BYTES) as f64 / BYTES_PER_SECOND));
            paced.ensure_running()
        };
        let files = FileCheck::new(Arc::new(RealDisk), dir, Arc::new(pace));
        let (report, reports) = watch::channel(Report::default());
        let on_corruption = file.storage.on_corruption;
        let checker = Checker { dir: dir.to_owned(), on_corruption, files, node, log: Arc::clone(log), report };
        let has_damage = notes.iter().any(|note| matches!(note, Note::SnapshotPassedOver { .. }));
        THREADS
            .call(move || checker.run(has_damage))
            .map_err(|source| NodeError::System { what: "cannot start a thread", source })?;
        Ok(FileChecks { jobs, name: file.name.clone(), report: reports })
    }

    pub(crate) fn complete(&self, status: &mut NodeStatus, core: &Core) {
        let report = self.report.borrow();
        let name = &self.name;
        // While the state is in doubt, only its own checks decide about a replacement.
        let is_replaceable =
            core.config().voters.iter().any(|voter| *voter != core.id()) && !doubts_state(&status.problems);
        let checks = status.checks.get_or_insert_default();
        checks.files_passed_ms = report.schedule.passed_ms;
        let mut add = |code: Code, what: &str, fix: Advice| {
            status.problems.push(Problem::new(code, Severity::Warning, Some(name), format!("{name} {what}"), fix));
        };
        if let Some(problem) = &report.problem {
            let remedy = match problem.remedy {
                Remedy::ReplaceNode if !is_replaceable => Remedy::SaveBackup,
                remedy => remedy,
            };
            checks.needs_replacement |= remedy == Remedy::ReplaceNode;
            add(Code::FileDamaged, &problem.what, remedy.advice(name));
        }
        if let Some(damage) = report.schedule.recent_repair(wall_ms()) {
            let fix = "check its disk and its memory; this warning ends a day after the repair".into();
            let count = report.schedule.recent_attempts(wall_ms());
            let repeats =
                if count > 1 { format!("; it has tried {count} repairs within a day") } else { String::new() };
            add(Code::StateRepaired, &format!("has repaired a damaged file: {damage}{repeats}"), fix);
        }
    }
}

impl Checker {
    fn run(&self, has_damage: bool) {
        lower_priority();
        let mut stored = self.read_schedule();
        let mut schedule = stored.clone().unwrap_or_else(|| Schedule::first(wall_ms()));
        if has_damage {
            schedule.due_ms = 0;
            schedule.cursor = Cursor::default();
        }
        self.report.send_modify(|report| report.schedule = schedule.clone());
        if stored.is_none() {
            self.store(&schedule);
        }
        // Known damage must be reported again at once.
        let may_wait = !has_damage && !schedule.has_failed;
        while may_wait && self.node.ask(|node| node.replica.checks_await_replay()).is_ok_and(|awaits| awaits) {
            thread::sleep(LOOK_INTERVAL);
        }
        let mut pause = Duration::ZERO;
        let mut retry_at = Instant::now();
        let mut change_times = Vec::new();
        while self.node.ensure_running().is_ok() {
            // An operator may ask for a check by changing the file.
            if let Some(changed) = self.read_schedule().filter(|found| Some(found) != stored.as_ref()) {
                schedule.reschedule(&changed);
                stored = Some(changed);
                retry_at = Instant::now();
            }
            if schedule.is_due(wall_ms()) && (Instant::now() >= retry_at || self.change_times() != change_times) {
                change_times = self.change_times();
                match self.check_and_repair(&mut schedule) {
                    Ok(problem) => self.set_problem(problem),
                    // A single failure may come from a passing shortage, such as one of file descriptors.
                    Err(_) if pause.is_zero() => {}
                    Err(error) => self.set_problem(Some(FileProblem {
                        what: format!("cannot check its files: {error}"),
                        remedy: Remedy::SaveBackup,
                    })),
                }
                let has_passed = !schedule.is_due(wall_ms());
                pause = if has_passed { Duration::ZERO } else { (2 * pause).clamp(RETRY_PAUSE_MIN, RETRY_PAUSE_MAX) };
                retry_at = Instant::now() + pause;
                stored = self.read_schedule();
            }
            thread::sleep(LOOK_INTERVAL);
        }
    }

    /// When the files that an operator can repair were changed. A change ends the pause after a failed check.
    fn change_times(&self) -> Vec<(i64, i64)> {
        let identity = layout::identity_dir(&self.dir);
        let names = RealDisk.list(&identity).unwrap_or_default();
        let mut paths: Vec<PathBuf> = names.iter().map(|name| identity.join(name)).collect();
        paths.extend([
            identity,
            files::SETTINGS.path_in(&self.dir),
            layout::witness_file(&layout::data_dir(&self.dir)),
        ]);
        paths.iter().filter_map(|path| path.metadata().ok()).map(|file| (file.ctime(), file.ctime_nsec())).collect()
    }

    /// Returns the problem that remains. The bound on repairs ends the loop.
    fn check_and_repair(&self, schedule: &mut Schedule) -> io::Result<Option<FileProblem>> {
        // Such a node has set damaged files aside, and reports that already.
        if self.node.ask(|node| node.is_recovering)? {
            return Ok(None);
        }
        loop {
            let found = self.check(schedule)?;
            let Some(first) = found.iter().min_by_key(|finding| finding.part == Part::Other) else { return Ok(None) };
            let file = first.file.strip_prefix(&self.dir).unwrap_or(&first.file).display();
            let more = if found.len() > 1 { format!(" (and {} more)", found.len() - 1) } else { String::new() };
            let damage = format!("{file}{more}: {}", first.explanation);
            let with_remedy = |state: &dyn std::fmt::Display, remedy: Remedy| {
                Some(FileProblem { what: format!("has a damaged file: {damage}; {state}"), remedy })
            };
            let problem = |state: &dyn std::fmt::Display| with_remedy(state, Remedy::SaveBackup);
            let parts: Vec<Part> = found.iter().map(|finding| finding.part).collect();
            let repair = match schedule.begin_repair(&parts, self.on_corruption, self.node.obstacle()?, wall_ms()) {
                Ok(repair) => repair,
                Err(obstacle) => {
                    let remedy = Remedy::of(obstacle, &first.file, &self.dir);
                    if matches!(remedy, Remedy::RenewIdentity { is_key_external: true }) {
                        // No file changes before the admin has signed.
                        self.node.ask(|node| node.request_renewal())?;
                    }
                    return Ok(with_remedy(&obstacle, remedy));
                }
            };
            self.store(schedule);
            self.set_problem(problem(&"the node is repairing it"));
            if let Err(error) = self.files.keep_evidence(&found) {
                self.log.line(Level::Warn, &format!("cannot keep a copy of the damaged file: {error}"));
            }
            let repaired = self.node.repair(repair, &self.files, &|state| self.set_problem(problem(&state)));
            let damage = match repaired {
                Ok(None) => damage,
                Ok(Some(cost)) => format!("{damage}; {cost}"),
                Err(error) => return Ok(problem(&format_args!("the repair has failed: {error}"))),
            };
            self.log.problem(Level::Warn, Code::StateRepaired, &format!("repaired a damaged file: {damage}"));
            schedule.repaired = Some((wall_ms(), damage));
            self.store(schedule);
        }
    }

    fn check(&self, schedule: &mut Schedule) -> io::Result<Vec<Finding>> {
        let start = schedule.cursor;
        let mut stored_at = Instant::now();
        let mut advance = |cursor| {
            schedule.cursor = cursor;
            if stored_at.elapsed() >= PROGRESS_INTERVAL {
                stored_at = Instant::now();
                self.store(schedule);
            }
        };
        let others =
            |disk: &dyn Disk| self.check_identity(disk).into_iter().chain(self.compare_with_node(disk)).collect();
        // The node may still truncate entries that are not committed.
        let durable = self.node.ask(|node| node.replica.core().durable().min(node.replica.core().commit()))?;
        let found = self.files.run(start, durable, &mut advance, &others)?;
        if found.is_empty() {
            schedule.note_passed(wall_ms());
        } else {
            schedule.note_failed(found.iter().map(|finding| finding.part), wall_ms());
        }
        self.store(schedule);
        Ok(found)
    }

    /// The identity is loaded through the cache, so its files are also compared with the disk.
    fn check_identity(&self, uncached: &dyn Disk) -> Option<Finding> {
        let folder = layout::identity_dir(&self.dir);
        if let Err(error) = Identity::load(&folder) {
            return Some(Finding::new(Part::Other, folder, describe(&error)));
        }
        let differs = |path: &PathBuf| {
            let read = |disk: &dyn Disk| disk::read_whole(disk, path, IDENTITY_BYTES_MAX).ok();
            path.is_file() && read(&RealDisk).is_some_and(|cached| read(uncached) != Some(cached))
        };
        let path = uncached.list(&folder).ok()?.iter().map(|name| folder.join(name)).find(differs)?;
        Some(Finding::new(Part::Other, path, "the disk does not have the bytes that are in the cache"))
    }

    /// Finds what no checksum shows: a deleted snapshot, and a changed digit in `starts`.
    fn compare_with_node(&self, disk: &dyn Disk) -> Vec<Finding> {
        let known = self.node.ask(|node| (node.newest_snapshot(), node.copies.lineage.ids.last().copied()));
        let Ok((newest, start)) = known else { return Vec::new() };
        let data_dir = layout::data_dir(&self.dir);
        let mut found = Vec::new();
        if let Some(last) = newest {
            let path = layout::snapshot_dir(&data_dir).join(layout::snapshot_name(last));
            if disk.exists(&path).is_ok_and(|exists| !exists) {
                found.push(Finding::new(Part::Snapshot(last), path, "it is missing"));
            }
        }
        if starts::read(disk, &data_dir).is_ok_and(|noted| noted.and_then(|noted| noted.ids.last().copied()) != start) {
            found.push(Finding::new(Part::Starts, layout::starts_file(&data_dir), "it lacks the present start"));
        }
        found
    }

    fn set_problem(&self, problem: Option<FileProblem>) {
        if self.node.ensure_running().is_err() || self.report.borrow().problem == problem {
            return;
        }
        if let Some(problem) = &problem {
            self.log.problem(Level::Warn, Code::FileDamaged, &format!("this node {}", problem.what));
        }
        self.report.send_modify(|report| report.problem = problem);
    }

    fn schedule_file(&self) -> PathBuf {
        files::FILE_CHECK.path_in(&layout::data_dir(&self.dir))
    }

    /// A schedule that cannot be read only makes the next check come early.
    fn read_schedule(&self) -> Option<Schedule> {
        serde_json::from_slice(&disk::read_whole(&RealDisk, &self.schedule_file(), SCHEDULE_BYTES_MAX).ok()?).ok()
    }

    fn store(&self, schedule: &Schedule) {
        let json = serde_json::to_vec(schedule).expect("a schedule is plain data");
        if self.node.ensure_running().is_ok()
            && let Err(error) = disk::replace(&RealDisk, &self.schedule_file(), &json)
        {
            self.log.line(Level::Warn, &format!("cannot write {}: {error}", self.schedule_file().display()));
        }
        self.report.send_modify(|report| report.schedule = schedule.clone());
    }
}
