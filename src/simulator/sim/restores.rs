//! Clusters that are restored from a backup while clients still remember the old cluster (R137).
//!
//! During each run the simulator keeps a snapshot as a backup. After the run it restores that backup, lets the new
//! cluster write, and then restores the same backup again, as after a restore that went wrong. Each time the clients
//! come with all that they have seen: revisions, which serve as fencing tokens, and the positions of their watches.
//! Clocks may be wrong.

use core::time::Duration;
use std::path::Path;
use std::sync::Arc;

use bytes::BytesMut;
use raftctl_kv::api::{Answer, ClientId, Consistency, Keys, Query, Refused, Request, RequestBody};
use raftctl_kv::codec::Loaded;
use raftctl_kv::codec::entry::encode_command;
use raftctl_kv::state_machine::{Command, KeyRange, Operation, RangeQuery};
use raftctl_kv::watchers::{MessageContent, NewWatch, Next, Reached, StreamRequest, WatchFrom};
use raftctl_raft::{Index, NodeId, Time};
use raftctl_replica::{Image, Input, Outputs, SnapshotJob};
use raftctl_storage::bootstrap::Bootstrap;
use raftctl_storage::disk::Disk;
use raftctl_storage::restore::bootstrap_from_snapshot_on;

use super::checkers::{Checked, hold};
use super::plan::Fault;
use super::process::{CLUSTER, Clock, DIRECTORY, Machine, Process, first_config, storage_of};
use super::script::Violation;
use super::txn_clients::PREFIX;
use super::world::SimulatedCluster;

/// Turns within which a single node must answer.
const TURNS_MAX: usize = 1_000;

/// Largest error of a clock when a backup is restored.
const WRONG_CLOCK_MS: u64 = 100 * 24 * 3_600_000;

const CLIENT: ClientId = ClientId(1);

impl SimulatedCluster {
    /// Keeps the 2nd, 3rd, 5th, 9th snapshot and so on as the backup, each in place of the one before. So the backup
    /// comes from the second half of a run's snapshots.
    pub(super) fn keep_backup(&mut self, job: &SnapshotJob) {
        if let SnapshotJob::Take { meta, image } = job
            && self.counts.snapshots_taken.is_power_of_two()
        {
            let Image { machine, settings } = Image::clone(image);
            self.backup = Some(Loaded { meta: meta.clone(), settings, image: machine });
        }
    }

    /// Restores the backup, if there is one, and lets the clients continue there.
    pub(super) fn restore_backup(&mut self) -> Checked {
        let Some(backup) = self.backup.take() else { return Ok(()) };
        let mut remembered = self.checkers.committed();
        let mut wall_ms = Clock::new(1).wall_ms(self.now);
        if self.plan.has(Fault::Jump) {
            wall_ms = wall_ms + self.fault_rng.below(2 * WRONG_CLOCK_MS) - WRONG_CLOCK_MS;
        }
        for _ in 0..2 {
            remembered = Restored::of(self, &backup, wall_ms)?.welcome(remembered)?;
            wall_ms += 1_000;
            self.counts.restores += 1;
        }
        Ok(())
    }
}

/// The only node of a cluster that was restored from a backup.
struct Restored {
    process: Process,
    now: Time,
    wall_ms: u64,
}

impl Restored {
    fn of(world: &SimulatedCluster, backup: &Loaded, wall_ms: u64) -> Result<Restored, Violation> {
        let machine = Machine::new(NodeId(1), Clock::new(1));
        let founding = Bootstrap {
            cluster_id: CLUSTER,
            node: machine.id,
            storage: storage_of(machine.id),
            config: first_config(1),
            settings: world.plan.settings.clone(),
            wall_ms,
        };
        let disk = Arc::new(machine.disk.clone()) as Arc<dyn Disk>;
        bootstrap_from_snapshot_on(&disk, Path::new(DIRECTORY), &founding, backup).map_err(broken)?;
        let (journal, found) = machine.open(&world.plan.disk, world.plan.rules).map_err(broken)?;
        let (limits, now) = (world.plan.limits.clone(), Time::from_millis(1));
        let process = Process::boot(journal, found, limits, world.plan.rules, 1, now, world.watch_clients.limits);
        Ok(Restored { process: process.map_err(broken)?, now, wall_ms })
    }

    /// Serves clients that remember everything up to a revision. Returns the newest revision that they have seen now.
    fn welcome(mut self, remembered: Index) -> Result<Index, Violation> {
        let key = [PREFIX, b"restored"].concat();
        let mut command = BytesMut::new();
        encode_command(&Command { key, operation: Operation::Put { value: b"1".to_vec() } }, &mut command);
        let written = self.ask(RequestBody::Write(command.freeze()))?;
        let Answer::Written { revision, .. } = written else { return Err(broken(format!("{written:?}"))) };
        let is_later = |what: &str, at: Index| {
            hold(at > remembered, "R137 restores", || {
                format!("{what} has revision {at}, and clients have seen {remembered}")
            })
        };
        is_later("a write", revision)?;
        let (query, consistency) = (Query::Get { key: b"k".to_vec() }, Consistency::Linearizable);
        match self.ask(RequestBody::Read { query, consistency, at_least: remembered })? {
            Answer::Value { at, .. } => is_later("a read", at)?,
            other => return Err(broken(format!("a read gets {other:?}"))),
        }
        let (keys, wait) = (Keys::Prefix(PREFIX.to_vec()), Duration::ZERO);
        match self.ask(RequestBody::Watch { keys, after: remembered, previous: true, wait })? {
            Answer::Refused(Refused::Compacted { oldest }) => is_later("the oldest change", oldest)?,
            other => return Err(broken(format!("a watch continues after {remembered} and gets {other:?}"))),
        }
        self.check_etcd_clients(remembered)?;
        Ok(revision)
    }

    /// Clients written for etcd continue to watch after the last revision that they know, and read the state at it.
    /// Both must fail, because the restored cluster has never had that revision.
    fn check_etcd_clients(&mut self, remembered: Index) -> Checked {
        let (map, watchers) = (self.process.replica.map(), &mut self.process.watchers);
        let (now, revisions) = (map.etcd_revision(), map.etcd_revisions());
        hold(now > remembered.0, "R137 restores", || format!("clients see {now} after {remembered}"))?;
        watchers.take(core::iter::empty(), Reached::of(map));
        let stream = watchers.open();
        let (keys, from) = (KeyRange::prefix(PREFIX.to_vec()), WatchFrom::EtcdRevision(remembered.0.cast_signed() + 1));
        watchers.ask(stream, StreamRequest::Create(NewWatch { keys: keys.clone(), from, ..NewWatch::default() }));
        let next = loop {
            match watchers.next(stream) {
                Next::Message(message) if message.news == MessageContent::Created => {}
                Next::Behind => watchers.catch_up(stream, map),
                next => break next,
            }
        };
        let is_ended =
            matches!(&next, Next::Message(message) if matches!(message.news, MessageContent::Compacted { .. }));
        hold(is_ended, "R137 restores", || format!("a watch from {from:?} on hears {next:?}"))?;
        let mut query = RangeQuery::new(keys);
        query.revision = remembered.0;
        let found = map.range(&revisions.query_by_index(&query));
        hold(found.is_err(), "R137 restores", || format!("there is a state of revision {remembered}: {found:?}"))
    }

    /// Runs the node until it has answered.
    fn ask(&mut self, ask: RequestBody) -> Result<Answer, Violation> {
        let mut out = Outputs::default();
        let mut is_asked = false;
        for _ in 0..TURNS_MAX {
            let Restored { process, now, wall_ms } = self;
            let is_leader = process.replica.is_leader();
            if is_leader && !is_asked {
                let request = Request { id: 1, ask: ask.clone() };
                process.replica.step(*now, *wall_ms, Input::Client { client: CLIENT, request });
                is_asked = true;
            }
            process.replica.step(*now, *wall_ms, Input::Tick);
            process.replica.take_outputs(*now, *wall_ms, &mut out);
            if let Some(write) = out.write.take() {
                let written = process.journal.write_group(&[write]).map_err(broken)?;
                process.replica.step(*now, *wall_ms, Input::Persisted(written));
            } else if !out.more && out.long_jobs.is_empty() {
                *now = process.replica.next_deadline().map_or(*now, |due| due.max(*now));
            }
            for job in out.long_jobs.drain(..) {
                process.replica.step(*now, *wall_ms, job.carry_out());
            }
            if let Some((_, response)) = out.answers.pop() {
                return Ok(response.answer);
            }
        }
        Err(broken(format!("no answer to {ask:?}")))
    }
}

fn broken(what: impl ToString) -> Violation {
    Violation { rule: "R137 restores", what: what.to_string() }
}
