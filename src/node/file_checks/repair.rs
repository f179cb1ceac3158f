//! Repairs damaged files from the thread of the check. The event loop and the journal each do their own steps.
//!
//! Nothing is discarded before a new snapshot covers it, and has been read back from the disk.

use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};
use std::{io, thread};

use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::Problem;
use raftctl_raft::{Index, LogId};
use raftctl_replica::{CheckInput, Input};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::file_check::FileCheck;
use raftctl_storage::file_check::rules::{Obstacle, Repair};
use raftctl_storage::{Journal, WriteError, starts};
use raftctl_system::clock::wall_ms;
use tokio::sync::mpsc;

use crate::event_loop::EventLoop;

/// Longest wait for one step, such as a large snapshot.
const STEP_TIME_MAX: Duration = Duration::from_mins(30);

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Time in which peers get the last entries of a segment before it is discarded.
const LAST_READS_TIME: Duration = Duration::from_secs(2);

/// Longest wait for the archive to get those entries. Until then, the damage may keep the node from starting.
const ARCHIVE_TIME_MAX: Duration = Duration::from_hours(1);

pub(crate) type Job = Box<dyn FnOnce(&mut EventLoop) + Send>;

/// Each call blocks, and fails once the node has stopped.
#[derive(Clone)]
pub(super) struct NodeLink(pub(super) mpsc::Sender<Job>);

impl NodeLink {
    pub(super) fn ensure_running(&self) -> io::Result<()> {
        if self.0.is_closed() { Err(stopped()) } else { Ok(()) }
    }

    pub(super) fn ask<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut EventLoop) -> T + Send + 'static,
    ) -> io::Result<T> {
        let (sender, answer) = channel();
        self.send(Box::new(move |node| drop(sender.send(job(node)))), &answer)
    }

    fn ask_journal<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut Journal) -> Result<T, WriteError> + Send + 'static,
    ) -> io::Result<T> {
        let (sender, answer) = channel();
        let job = move |journal: &mut Journal| job(journal).map(|result| drop(sender.send(result)));
        self.send(Box::new(move |node| node.journal.submit_job(Box::new(job))), &answer)
    }

    fn send<T>(&self, job: Job, answer: &Receiver<T>) -> io::Result<T> {
        self.0.blocking_send(job).map_err(|_| stopped())?;
        answer.recv().map_err(|_| stopped())
    }

    pub(super) fn obstacle(&self) -> io::Result<Option<Obstacle>> {
        self.ask(|node| node.obstacle_to_repair())
    }

    /// Returns what the repair has cost, if anything. `report` gets the reason for a long wait.
    pub(super) fn repair(
        &self,
        repair: Repair,
        files: &FileCheck,
        report: &dyn Fn(&str),
    ) -> io::Result<Option<String>> {
        if repair.rewrites_record {
            self.ask(|node| node.step_now(CheckInput::record_damaged()))?;
            wait_for("a new record", || self.ensure_running().map(|()| files.record().ok()))?;
        }
        if repair.rewrites_hard_state {
            self.ask_journal(Journal::rewrite_hard_state)?;
        }
        if repair.rewrites_starts {
            self.ask(|node| starts::note(&RealDisk, Path::new(&node.facts.data_dir), &node.copies.lineage))??;
        }
        let close = |sequence| self.ask_journal(move |journal| journal.close_segments(sequence));
        let log_end = repair.segment.map(close).transpose()?;
        let Some(needed) = repair.snapshots.iter().map(|last| last.index).chain(log_end).max() else { return Ok(None) };
        let mut verified = self.new_snapshot(needed)?;
        files.snapshot(verified).map_err(io::Error::other)?;
        let is_archived = log_end.is_none() || self.wait_for_readers(report)?;
        // Newer snapshots may have displaced that one meanwhile.
        if let Some(newest) = self.ask(|node| node.newest_snapshot())?.filter(|newest| *newest != verified) {
            files.snapshot(newest).map_err(io::Error::other)?;
            verified = newest;
        }
        // The state may have failed a check meanwhile. Its repair then needs the older files.
        let dropped = self.ask(move |node| match node.obstacle_to_repair() {
            Some(obstacle) => Err(obstacle),
            None => {
                node.step_now(Input::LogDamaged(log_end.unwrap_or_default()));
                Ok(())
            }
        });
        dropped?.map_err(io::Error::other)?;
        self.ask_journal(move |journal| {
            repair.snapshots.iter().try_for_each(|last| journal.discard_snapshot(*last, verified))?;
            repair.segment.map_or(Ok(()), |sequence| journal.discard_segments(sequence, verified))
        })?;
        wait_for("the removal of the files", || {
            self.ask_journal(|journal| Ok((!journal.has_old_files()).then_some(())))
        })?;
        let gap = if is_archived { "" } else { ", which the archive may lack too" };
        Ok(log_end.map(|_| format!("it has dropped its earlier states{gap}")))
    }

    /// Waits until this node has nothing left to upload. Returns false if that takes too long.
    fn wait_for_readers(&self, report: &dyn Fn(&str)) -> io::Result<bool> {
        let began = Instant::now();
        let reports = self.ask(|node| node.facts.backup.as_ref().map(|link| link.reports.clone()))?;
        while began.elapsed() < ARCHIVE_TIME_MAX {
            thread::sleep(LAST_READS_TIME);
            self.ensure_running()?;
            if reports.as_ref().is_none_or(|reports| reports.borrow().was_current_after(began)) {
                return Ok(true);
            }
            report("the repair waits up to an hour for the archive to get the log");
        }
        Ok(false)
    }

    /// Has the state in memory written, once it includes the entry `needed`. The write verifies that state.
    fn new_snapshot(&self, needed: Index) -> io::Result<LogId> {
        let before = self.ask(|node| node.counts.snapshots_taken)?;
        let mut requested_after = None;
        wait_for("a new snapshot", || {
            self.obstacle()?.map_or(Ok(()), |obstacle| Err(io::Error::other(obstacle)))?;
            let (applied, taken, newest) = self
                .ask(|node| (node.replica.machine().applied(), node.counts.snapshots_taken, node.newest_snapshot()))?;
            let found = newest.filter(|last| taken > before && last.index >= needed);
            // A snapshot that was under way may end too early.
            if found.is_none() && applied >= needed.0 && requested_after.replace(taken) != Some(taken) {
                self.ask(|node| node.step_now(Input::SnapshotDamaged))?;
            }
            Ok(found)
        })
    }
}

impl EventLoop {
    pub(super) fn newest_snapshot(&self) -> Option<LogId> {
        self.replica.core().snapshot().map(|meta| meta.last)
    }

    fn step_now(&mut self, input: Input) {
        self.replica.step(self.clock.now(), wall_ms(), input);
    }

    fn obstacle_to_repair(&self) -> Option<Obstacle> {
        let problems = self.replica.status(self.clock.now()).problems;
        if self.is_recovering || doubts_state(&problems) {
            return Some(Obstacle::StateInDoubt);
        }
        self.disk.is_low().then_some(Obstacle::DiskLow)
    }
}

pub(super) fn doubts_state(problems: &[Problem]) -> bool {
    let doubts = [Code::StateDamaged, Code::StateUnverified, Code::ReplicasDiffer];
    problems.iter().any(|problem| doubts.contains(&problem.code))
}

fn wait_for<T>(what: &str, mut look: impl FnMut() -> io::Result<Option<T>>) -> io::Result<T> {
    let deadline = Instant::now() + STEP_TIME_MAX;
    while Instant::now() < deadline {
        if let Some(found) = look()? {
            return Ok(found);
        }
        thread::sleep(POLL_INTERVAL);
    }
    Err(io::Error::other(format!("timed out while waiting for {what}")))
}

fn stopped() -> io::Error {
    io::Error::other("the node has stopped")
}
