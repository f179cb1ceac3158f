//! A running cluster as one stream of records: the reports of its nodes, and the starts and ends of their processes on
//! this machine.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_client::story::{Closeness, Follower, News, NodeUpdate, since_boot_us};
use raftctl_cluster::process;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::{self, RunFile};
use raftctl_story::{LostMessages, Merger, Record, State, What};
use tokio::time::{Interval, MissedTickBehavior, interval, timeout};

use crate::Context;
use crate::connection::remote;
use crate::targets::selection::{self, LocalCluster};

/// Delay before records are passed on, so that those of all nodes come in the right order.
const DELAY_US: u64 = 100_000;

/// Interval at which records are passed on and processes are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Maximum time for which all records are held back while a node still reports its past events, which may be older.
const PAST_TIMEOUT_US: u64 = 2_000_000;

/// Number of checks after which a cluster's directory is searched for new nodes.
const CHECKS_PER_SEARCH: u32 = 20;

/// Whether a node reports its events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    /// The node has reported all its past events.
    Heard,
    /// The node is still reporting its past events.
    Telling,
    /// The node does not answer, for this reason.
    Away(String),
    /// The node does not allow this client to read its events, for this reason.
    Refused(String),
}

/// The state of a process, as other processes can see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProcessState {
    /// The process has ended cleanly, or was never started.
    Stopped,
    /// The process has ended without a cleanup.
    Killed,
    Paused,
    Running,
}

/// The process of a node on this machine.
struct Process {
    directory: PathBuf,
    state: ProcessState,
}

/// Converts the times of records, which count from the boot of this machine, into times of day.
pub struct Times {
    /// The time of day at which this machine was booted.
    boot: jiff::Timestamp,
}

impl Times {
    pub fn since_boot() -> Times {
        let up = jiff::SignedDuration::from_micros(i64::try_from(since_boot_us()).unwrap_or(0));
        Times { boot: jiff::Timestamp::now().checked_sub(up).unwrap_or(jiff::Timestamp::UNIX_EPOCH) }
    }

    /// For records from the files of nodes.
    pub fn since_1970() -> Times {
        Times { boot: jiff::Timestamp::UNIX_EPOCH }
    }

    pub fn of(&self, at_us: u64) -> jiff::Timestamp {
        let since = jiff::SignedDuration::from_micros(i64::try_from(at_us).unwrap_or(i64::MAX));
        self.boot.checked_add(since).unwrap_or(jiff::Timestamp::MAX)
    }

    /// The inverse of `of`; none for a time before the boot.
    pub fn since_boot_us(&self, time: jiff::Timestamp) -> Option<u64> {
        u64::try_from(time.duration_since(self.boot).as_micros()).ok()
    }
}

/// The records of the selected cluster, from now on and from the past.
pub struct LiveRecords {
    follower: Follower,
    merger: Merger,
    lost_messages: LostMessages,
    standing: BTreeMap<String, Standing>,
    /// The cluster, if it has nodes on this machine. Their processes show whether they run.
    cluster: Option<LocalCluster>,
    processes: BTreeMap<String, Process>,
    /// Time at which records are passed on even if a node still reports its past events; 0 after the first were passed
    /// on.
    begins_us: u64,
    /// Time of the last check of the processes, and number of checks.
    checked_us: u64,
    checks: u32,
    tick: Interval,
}

impl LiveRecords {
    /// Follows the selected cluster, or one node of it. Must be called inside a runtime.
    ///
    /// # Errors
    /// Those of `remote::options`, or another process answers for the cluster.
    pub async fn open(context: &Context, node: Option<&str>, closeness: Closeness) -> Result<LiveRecords, Failure> {
        let cluster = selection::target(context)?.cluster.filter(|_| node.is_none());
        remote::refuse_other_processes(context).await?;
        let options = remote::options_even_stopped(context, node).await?;
        let follower = Follower::start(options, closeness)
            .map_err(|error| Failure::new(Code::ClientFailed, "cannot open a UDP port").because(&error))?;
        let mut tick = interval(CHECK_INTERVAL);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut live = LiveRecords {
            follower,
            merger: Merger::default(),
            lost_messages: LostMessages::default(),
            standing: BTreeMap::new(),
            cluster,
            processes: BTreeMap::new(),
            begins_us: since_boot_us() + PAST_TIMEOUT_US,
            checked_us: since_boot_us(),
            checks: 0,
            tick,
        };
        live.check_processes();
        Ok(live)
    }

    /// Waits for at most one interval, and returns the new records in order; often there are none. Cancel safe.
    pub async fn next(&mut self) -> Vec<Record> {
        loop {
            tokio::select! {
                update = self.follower.next() => self.take(update),
                _ = self.tick.tick() => {
                    self.check_processes();
                    let now_us = since_boot_us();
                    if now_us < self.begins_us && !self.has_caught_up() {
                        return Vec::new();
                    }
                    self.begins_us = 0;
                    return self.up_to(now_us - DELAY_US);
                }
            }
        }
    }

    /// The past events of the nodes, in order. If a node does not answer within `time_max`, `next` returns its past
    /// events as soon as it does.
    pub async fn past(&mut self, time_max: Duration) -> Vec<Record> {
        let mut past = Vec::new();
        let catch_up = async {
            while !self.has_caught_up() {
                past.extend(self.next().await);
            }
        };
        let _ = timeout(time_max, catch_up).await;
        past.extend(self.rest());
        past
    }

    /// All records that were not returned yet. Unlike `next`, it does not hold back the newest ones.
    pub fn rest(&mut self) -> Vec<Record> {
        self.up_to(since_boot_us())
    }

    /// Records that show which nodes are paused. Nodes that were paused before this command began report nothing, so no
    /// other record shows it.
    pub fn paused(&self) -> Vec<Record> {
        let now_us = since_boot_us();
        let paused = self.processes.iter().filter(|(_, process)| process.state == ProcessState::Paused);
        let records = paused.flat_map(|(name, _)| {
            let mut state = State::down(name.clone());
            state.up = Some(true);
            [What::State(state), What::fault(Some(name), "pause", "was paused".to_owned())]
        });
        records.map(|what| Record::new(now_us, what)).collect()
    }

    fn up_to(&mut self, at_us: u64) -> Vec<Record> {
        self.lost_messages.complete(self.merger.up_to(at_us), at_us)
    }

    /// Whether every node has reported its past events, or does not answer.
    fn has_caught_up(&self) -> bool {
        let has_finished = |standing: &Standing| *standing != Standing::Telling;
        self.standing.len() >= self.follower.nodes().len() && self.standing.values().all(has_finished)
    }

    /// The names of the followed nodes, in the order in which they are shown.
    pub fn nodes(&self) -> Vec<String> {
        self.follower.nodes().map(str::to_owned).collect()
    }

    /// The standing of each node that has answered, or has not answered in time.
    pub fn standing(&self) -> &BTreeMap<String, Standing> {
        &self.standing
    }

    fn take(&mut self, update: NodeUpdate) {
        let NodeUpdate { node, news, .. } = update;
        let standing = match news {
            News::Records { records, has_more } => {
                self.merger.take(records);
                if has_more { Standing::Telling } else { Standing::Heard }
            }
            News::Away { because } => {
                let was_away = matches!(self.standing.get(&node), Some(Standing::Away(_)));
                // If the node's process is on this machine, `check_processes` finds out whether it runs.
                if !self.processes.contains_key(&node) && !was_away {
                    self.merger.take([Record::new(since_boot_us(), What::State(State::down(node.clone())))]);
                }
                Standing::Away(because)
            }
            News::Refused { because } => Standing::Refused(because),
        };
        self.standing.insert(node, standing);
    }

    /// Adds records for the changes of processes since the last check. They get the earliest possible time, because
    /// other nodes can only have reacted later.
    fn check_processes(&mut self) {
        let Some(cluster) = &self.cluster else { return };
        let (before_us, now_us) = (self.checked_us, since_boot_us());
        if self.checks.is_multiple_of(CHECKS_PER_SEARCH) {
            for node in selection::readable_nodes(cluster) {
                if self.processes.contains_key(&node.name) {
                    continue;
                }
                let state = process_state(&node.directory);
                if state.has_ended() {
                    self.merger.take([Record::new(now_us, What::State(State::down(node.name.clone())))]);
                }
                self.processes.insert(node.name, Process { directory: node.directory, state });
            }
        }
        (self.checked_us, self.checks) = (now_us, self.checks.wrapping_add(1));
        for (name, process) in &mut self.processes {
            let state = process_state(&process.directory);
            let (what, says) = match (process.state, state) {
                (before, now) if before == now || before.has_ended() && now.has_ended() => continue,
                (_, ProcessState::Stopped) => ("stop", "was stopped"),
                (_, ProcessState::Killed) => ("kill", "was killed"),
                (before, _) if before.has_ended() => ("start", "was started"),
                (_, ProcessState::Paused) => ("pause", "was paused"),
                (_, ProcessState::Running) => ("resume", "was resumed"),
            };
            process.state = state;
            let at_us = before_us + 1;
            let fault = Record::new(at_us, What::fault(Some(name), what, says.to_owned()));
            if state.has_ended() {
                // The node's own last reports may be newer than `at_us`, and say that it is up. So `down` is repeated.
                let down = |at_us| Record::new(at_us, What::State(State::down(name.clone())));
                self.merger.take([down(at_us), fault, down(now_us)]);
            } else {
                self.merger.take([fault]);
            }
        }
    }
}

impl ProcessState {
    fn has_ended(self) -> bool {
        matches!(self, ProcessState::Stopped | ProcessState::Killed)
    }
}

/// Unlike `RunFile::is_alive`, this asks the system anew each time.
fn has_exited(pid: u32) -> bool {
    raftctl_system::process::entry_of(pid).is_none_or(|process| process.state == 'Z')
}

fn process_state(directory: &Path) -> ProcessState {
    // A process that ends cleanly removes this file at last. So if the file names a dead process, that one was killed.
    match (layout::node_process(directory), RunFile::read(directory)) {
        (Some(run), _) if process::is_paused(run.pid) => ProcessState::Paused,
        (Some(_), _) => ProcessState::Running,
        // The process works in another directory, and this one is a copy.
        (None, Ok(run)) if run.is_alive().unwrap_or(false) && !has_exited(run.pid) => ProcessState::Stopped,
        (None, Ok(_)) => ProcessState::Killed,
        (None, Err(_)) => ProcessState::Stopped,
    }
}
