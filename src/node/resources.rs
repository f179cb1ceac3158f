//! Resources that a node may run out of, in addition to disk space: memory, open files, inodes, and room for changes
//! that programs have not compacted. The node warns before a resource is used up.

use std::path::Path;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::{EtcdLimit, Level};
use raftctl_storage::disk_space::INODES_MIN;
use raftctl_storage::layout;
use raftctl_transport::open_files::OpenFiles;

use crate::event_loop::EventLoop;

/// Code of the problem that a node will soon refuse clients, because its process may not open more files and
/// connections.
pub const OPEN_FILES_LOW: Code = Code::OpenFiles;

/// Code of the problem that a node's disk will soon accept no more files.
pub const INODES_LOW: Code = Code::InodesShort;

/// Code of the problem that nodes will soon drop the oldest changes from the history, because programs have not
/// compacted it.
pub const HISTORY_LONG: Code = Code::HistoryUncompacted;

/// Code of the problem that clients have reached a limit of a node.
pub const LIMIT_REACHED: Code = Code::ClientLimit;

const MIB: u64 = 1 << 20;

/// Bytes of all files below a directory; unreadable ones count as empty.
pub fn bytes_below(dir: &Path) -> u64 {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let size = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => bytes_below(&entry.path()),
        Ok(found) => found.len(),
        Err(_) => 0,
    };
    entries.map(size).sum()
}

impl EventLoop {
    /// Logs when the history becomes long, and when it is short again.
    pub(crate) fn note_history(&mut self) {
        let long = self.long_history();
        if core::mem::replace(&mut self.memory.is_history_long, long.is_some()) == long.is_some() {
            return;
        }
        match long.map(|use_bytes| self.history_problem(use_bytes)) {
            Some((message, fix)) => self.log.problem(Level::Warn, HISTORY_LONG, &format!("{message}: {fix}")),
            None => self.log.line(Level::Info, "the history of changes has room again"),
        }
    }

    /// Size and limit of a history that has reached three quarters of its limit.
    fn long_history(&self) -> Option<(u64, u64)> {
        let use_bytes = self.replica.machine().map().history().uncompacted_bytes();
        use_bytes.filter(|(bytes, limit_bytes)| *bytes > limit_bytes / 4 * 3)
    }

    /// The message about a long history, and the advice.
    fn history_problem(&self, (bytes, limit_bytes): (u64, u64)) -> (String, Advice) {
        let (kept, limit) = (bytes / MIB, limit_bytes / MIB);
        let message =
            format!("clients have not compacted {kept} MiB of changes; above {limit} MiB the oldest are discarded");
        let more = (2 * self.replica.settings().0.history_bytes).div_ceil(MIB);
        let fix = Advice::from((
            "make them compact more often, or keep more: `",
            raftctl("config set").with(format_args!("limits.history_bytes={more}MiB")),
            "`",
        ));
        (message, fix)
    }

    /// A problem for each resource that is nearly used up. `name`: the name of this node.
    pub(crate) fn scarce_resources(&self, name: Option<&str>) -> Vec<Problem> {
        let called = name.unwrap_or("a node");
        let files = OpenFiles::recent().filter(|files| files.is_nearly_used_up()).map(|files| {
            let message = format!("{called} has {} of {} files and connections open", files.open, files.limit);
            let fix = "close idle connections, or raise the hard limit (LimitNOFILE= in a unit) and restart the node";
            Problem::new(OPEN_FILES_LOW, Severity::Warning, name, message, fix)
        });
        let inodes = self.free_inodes().filter(|free| *free < 2 * INODES_MIN).map(|free| {
            let message = format!("the disk of {called} has inodes for only {free} more files");
            let fix = format!(
                "delete files there (`df -i` shows the disks); with fewer than {INODES_MIN} the node accepts no new \
                 entries"
            );
            Problem::new(INODES_LOW, Severity::Warning, name, message, fix)
        });
        let memory = self.memory_problem(name);
        // All nodes have the same history, so one of them reports it.
        let history = self.long_history().filter(|_| self.replica.is_leader()).map(|use_bytes| {
            let (message, fix) = self.history_problem(use_bytes);
            Problem::new(HISTORY_LONG, Severity::Warning, None, message, fix)
        });
        files.into_iter().chain(inodes).chain(memory).chain(history).collect()
    }

    /// A problem for each limit that has refused or delayed clients recently. `name`: the name of this node.
    pub(crate) fn reached_limits(&self, name: Option<&str>) -> Vec<Problem> {
        let of_etcd = self.services.etcd_meter.iter().flat_map(|meter| meter.reached_limits()).map(EtcdLimit::effect);
        let own = self.transport.has_most_clients().then_some("refuses new clients at its limit of open connections");
        let slow =
            self.memory.has_reclaimed().then_some("has disconnected slow clients, because it needed their memory");
        let fix = "look for a client that leaks connections or does not read its responses, or spread the clients \
            over all nodes; if memory is the limit, give the node more";
        let message = |effect| format!("{} {effect}", name.unwrap_or("a node"));
        of_etcd
            .chain(own)
            .chain(slow)
            .map(|effect| Problem::new(LIMIT_REACHED, Severity::Warning, name, message(effect), fix))
            .collect()
    }

    /// Memory, files, inodes, history and keys as numbers, for metrics.
    pub(crate) fn resources(&self) -> Vec<(&'static str, &'static str, u64)> {
        let files = OpenFiles::count().ok().into_iter().flat_map(|files| {
            [
                ("raftctl_open_files", "Files and connections that the process has open.", files.open),
                ("raftctl_open_files_limit", "Files and connections that the process may have open.", files.limit),
            ]
        });
        let inodes = self.free_inodes().map(|free| {
            ("raftctl_disk_free_inodes", "Number of files that the disk with the node's data can still take.", free)
        });
        let memory = self.memory.tightest().into_iter().flat_map(|room| {
            let limit = room.limit.limit_bytes;
            [
                (
                    "raftctl_memory_limit_bytes",
                    "The tightest memory limit: that of the cgroup, the process or the machine.",
                    limit,
                ),
                (
                    "raftctl_memory_free_bytes",
                    "Memory that is free below that limit, including memory that the process can use again.",
                    room.free_bytes,
                ),
                (
                    "raftctl_memory_needed_bytes",
                    "Free memory below which the node accepts no new entries.",
                    room.levels.needed,
                ),
            ]
        });
        let history = self.replica.machine().map().history().uncompacted_bytes();
        let history = history.into_iter().flat_map(|(bytes, limit_bytes)| {
            [
                ("raftctl_history_bytes", "Changes that clients have not compacted yet.", bytes),
                ("raftctl_history_limit_bytes", "Size above which the oldest of them are discarded.", limit_bytes),
            ]
        });
        let map = self.replica.machine().map();
        let keys = [
            ("raftctl_keys", "Number of keys.", map.len() as u64),
            ("raftctl_key_value_bytes", "Size of all keys and their present values.", map.bytes()),
        ];
        files.chain(inodes).chain(memory).chain(history).chain(keys).collect()
    }

    fn free_inodes(&self) -> Option<u64> {
        layout::free_inodes(Path::new(&self.facts.data_dir)).ok().flatten()
    }
}
