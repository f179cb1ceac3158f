//! The part of `doctor` that checks the machine: speed of disk syncs, sockets, network paths, clock, limits.

use std::fs::OpenOptions;
use std::net::{SocketAddr, ToSocketAddrs as _, UdpSocket};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fmt, io};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::threads;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::targets::selection;
use raftctl_client::SOCKET_BUFFER_BYTES;
use raftctl_cluster::atomic_file::Temporary;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::problems;
use raftctl_kv::codec::settings::Settings;
use raftctl_storage::disk_space::{INODES_MIN, SpaceThresholds};
use raftctl_storage::layout;
use raftctl_system::memory::MemoryLimits;
use raftctl_system::sockets;
use rustix::process::{Resource, getrlimit};

use super::Finding;

/// Number of timed writes, and the maximum time for all of them.
const WRITES: usize = 300;
const WRITES_TIME_MAX: Duration = Duration::from_secs(1);

/// Size of a write, similar to a small group of entries.
const WRITE_BYTES: usize = 4_096;

/// Smallest size of datagrams that every path must carry: QUIC needs 1,200 bytes, and the headers of IPv6 and UDP come
/// on top.
const PATH_MTU_MIN: u32 = 1_280;

/// Memory of a small node. A node keeps all its data in memory, so the real need depends on the data.
const MEMORY_MIN: u64 = 128 * MIB;

/// Number of files and sockets of a node and its clients.
const OPEN_FILES_MIN: u64 = 1_024;

/// Address that belongs to no host (RFC 5737), so the path to it is the default route. No packet is sent.
const UNUSED_ADDRESS: &str = "192.0.2.1:9";

/// File that systemd-timesyncd creates once the clock is synchronised.
const CLOCK_NOTE: &str = "/run/systemd/timesync/synchronized";

const SPACE: &str = "disk space";
pub(super) const INODES: &str = "inodes";
pub(super) const MEMORY: &str = "memory";
pub(super) const OPEN_FILES: &str = "open files";
const MIB: u64 = 1 << 20;

/// Times until a write is durable.
pub(super) struct SyncTimes {
    pub median: Duration,
    pub p99: Duration,
    count: usize,
    directory: PathBuf,
}

impl fmt::Display for SyncTimes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [median, p99] = [self.median, self.p99].map(super::milliseconds);
        let (count, directory) = (self.count, self.directory.display());
        write!(f, "sync latency: median {median} ms, p99 {p99} ms ({count} writes in {directory})")
    }
}

/// Measures small synced writes in `directory`, or in the directory of local clusters, or in its parent if that does
/// not exist.
pub(super) fn measure_disk(context: &Context, directory: Option<&Path>) -> Result<SyncTimes, Failure> {
    let directory = match directory {
        // The directory of a node is checked before it is created.
        Some(given) if !given.exists() => {
            let above = std::path::absolute(given).ok();
            let above = above.as_deref().and_then(|path| path.ancestors().find(|path| path.exists()));
            let above = above.unwrap_or(given).to_path_buf();
            let (given, shown) = (given.display(), above.display());
            context.printer.alert(format_args!("{given} does not exist, so this checks the disk of {shown}"));
            above
        }
        Some(given) => given.to_path_buf(),
        None => {
            let home = selection::home(&context.environment)?;
            home.ancestors().find(|path| path.is_dir()).unwrap_or(Path::new("/")).to_path_buf()
        }
    };
    let temporary = Temporary::beside(&directory.join(".doctor"));
    let path = temporary.path().to_path_buf();
    let times = remote::block_on_read("the disk check", async {
        let (sender, times) = tokio::sync::oneshot::channel();
        // The send fails only if the user has interrupted the check.
        threads::start(move || drop(sender.send(time_writes(&path))))?;
        times.await.expect("timing does not panic").map_err(|error| {
            Failure::new(Code::Unwritable, format!("cannot write {}", directory.display()))
                .because(&error)
                .fix("use --data-dir with a node directory that this user can write to")
        })
    })?;
    let at = |share: usize| times[(times.len() - 1) * share / 100];
    Ok(SyncTimes { median: at(50), p99: at(99), count: times.len(), directory })
}

/// The times, sorted. The file gets its length and blocks first, like a segment of the log.
fn time_writes(path: &Path) -> io::Result<Vec<Duration>> {
    let file = OpenOptions::new().write(true).create_new(true).open(path)?;
    file.write_all_at(&vec![0; WRITES * WRITE_BYTES], 0)?;
    file.sync_all()?;
    let began = Instant::now();
    let mut times = Vec::with_capacity(WRITES);
    for number in 0..WRITES {
        let start = Instant::now();
        file.write_all_at(&[1; WRITE_BYTES], (number * WRITE_BYTES) as u64)?;
        file.sync_data()?;
        times.push(start.elapsed());
        if began.elapsed() > WRITES_TIME_MAX {
            break;
        }
    }
    times.sort();
    Ok(times)
}

/// A file system in memory will do for experiments, so it is no failure.
pub(super) fn disk(times: &SyncTimes) -> Finding {
    if !raftctl_system::disk::is_in_memory(&times.directory) {
        return Finding::good("disk", times.to_string());
    }
    let found = format!("{} is in memory, so each boot deletes its files; {times}", times.directory.display());
    Finding::unknown("disk", found, "keep data that matters in a directory on a disk")
}

/// Checks the free space where the writes were timed: with too little, a node takes no new entries (E0713).
pub(super) fn disk_space(times: &SyncTimes) -> Finding {
    let directory = times.directory.display();
    match layout::disk_free_bytes(&times.directory) {
        Ok(free) => judge_space(free, &directory.to_string()),
        Err(error) => Finding::unknown(SPACE, error.to_string(), format!("df {directory}")),
    }
}

fn judge_space(free: u64, directory: &str) -> Finding {
    let needed = SpaceThresholds::of(Settings::default().max_pending_bytes).low_bytes;
    let [free_mib, needed_mib] = [free, needed].map(|bytes| bytes / MIB);
    let found =
        format!("{free_mib} MiB free in {directory}; a node stops accepting writes with less than {needed_mib}");
    match free < problems::disk_noted_bytes(needed) {
        true => Finding::wrong(SPACE, found, "free up space, or use --data-dir with a directory on another disk"),
        false => Finding::good(SPACE, found),
    }
}

/// Checks the free inodes where the writes were timed; none for file systems without a limit for the number of files.
pub(super) fn inodes(times: &SyncTimes) -> Option<Finding> {
    let free = layout::free_inodes(&times.directory).ok()??;
    let found = format!(
        "{free} free in {}; a node stops accepting writes with fewer than {INODES_MIN}",
        times.directory.display()
    );
    Some(match free < 2 * INODES_MIN {
        true => Finding::wrong(INODES, found, "delete files there: `df -i` shows the inodes of each file system"),
        false => Finding::good(INODES, found),
    })
}

/// The memory that a node would have if it were started in the same place as this command.
fn memory() -> Finding {
    let limits = MemoryLimits::of_this_process().look().limits;
    let Some(nearest) = limits.iter().min_by_key(|limit| limit.free_bytes()) else {
        return Finding::unknown(
            MEMORY,
            "the system does not report its memory",
            "check with `free -m`, or with `vm_stat` on macOS",
        );
    };
    match nearest.free_bytes() < MEMORY_MIN {
        true => Finding::wrong(MEMORY, nearest.to_string(), "stop other programs, or raise that limit"),
        false => Finding::good(MEMORY, nearest.to_string()),
    }
}

/// All findings except those about the disk. `addresses` are those of nodes, `host:port`.
pub(super) fn findings(addresses: &[String]) -> Vec<Finding> {
    let mut findings = vec![memory(), socket_buffers(), clock(), open_files()];
    let unused = [UNUSED_ADDRESS.to_owned()];
    let (addresses, is_known) = if addresses.is_empty() { (&unused[..], false) } else { (addresses, true) };
    findings.extend(addresses.iter().map(|address| path_mtu(address, if is_known { address } else { "anywhere" })));
    findings
}

fn socket_buffers() -> Finding {
    const CHECK: &str = "socket buffers";
    let granted = || -> io::Result<usize> {
        let socket = UdpSocket::bind("127.0.0.1:0")?;
        sockets::granted_buffer_bytes(&socket, SOCKET_BUFFER_BYTES)
    };
    let kib = |bytes: usize| format!("{} KiB", bytes / 1_024);
    match granted() {
        Ok(bytes) if bytes >= SOCKET_BUFFER_BYTES => Finding::good(CHECK, kib(bytes)),
        Ok(bytes) => Finding::wrong(
            CHECK,
            format!(
                "{} of the {} that nodes request; bursts may be dropped and retransmitted",
                kib(bytes),
                kib(SOCKET_BUFFER_BYTES)
            ),
            sockets::command_for_larger_buffers(SOCKET_BUFFER_BYTES),
        ),
        Err(error) => Finding::unknown(CHECK, error.to_string(), "check that this user may open sockets"),
    }
}

fn clock() -> Finding {
    const CHECK: &str = "clock";
    match Path::new(CLOCK_NOTE).exists() {
        true => Finding::good(CHECK, "synchronised"),
        // Another service may synchronise the clock. Consensus does not need that, but the validity of certificates
        // does.
        false => Finding::unknown(
            CHECK,
            "not synchronised by systemd-timesyncd; another service may do it",
            "check with `timedatectl` or `chronyc tracking`, or in the settings of macOS; certificates are rejected if \
             clocks differ too much",
        ),
    }
}

/// Checks the hard limit, to which nodes raise their soft limit.
fn open_files() -> Finding {
    match getrlimit(Resource::Nofile).maximum {
        Some(limit) if limit < OPEN_FILES_MIN => Finding::wrong(
            OPEN_FILES,
            format!("limited to {limit}; a node with many clients needs {OPEN_FILES_MIN}"),
            "LimitNOFILE=65536 in the systemd unit, or a higher hard limit in /etc/security/limits.conf",
        ),
        Some(limit) => Finding::good(OPEN_FILES, format!("limited to {limit}")),
        None => Finding::good(OPEN_FILES, "no limit"),
    }
}

fn path_mtu(address: &str, called: &str) -> Finding {
    const CHECK: &str = "path MTU";
    let mtu = || -> io::Result<u32> {
        let remote = address.to_socket_addrs()?.next().ok_or(io::ErrorKind::NotFound)?;
        let any: SocketAddr = if remote.is_ipv4() { ([0, 0, 0, 0], 0).into() } else { ([0_u16; 8], 0).into() };
        let socket = UdpSocket::bind(any)?;
        socket.connect(remote)?;
        sockets::path_mtu(&socket)
    };
    match mtu() {
        Ok(mtu) if mtu >= PATH_MTU_MIN => Finding::good(CHECK, format!("{mtu} bytes to {called}")),
        Ok(mtu) => Finding::wrong(
            CHECK,
            format!("{mtu} bytes to {called}, but QUIC needs {PATH_MTU_MIN}"),
            "increase the MTU of the link or tunnel on that route",
        ),
        Err(error) => Finding::unknown(CHECK, format!("to {called}: {error}"), "check the host name and the route"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::State;
    use super::*;

    #[test]
    fn writes_are_timed_within_their_bound() {
        let folder = tempfile::tempdir().unwrap();
        let times = time_writes(&folder.path().join("f")).unwrap();
        assert!((1..=WRITES).contains(&times.len()) && times.is_sorted());
        assert!(time_writes(&folder.path().join("nothing/f")).is_err());
    }

    #[test]
    fn a_disk_on_which_a_node_would_take_no_writes_is_not_good() {
        for (free, state) in [(287, State::Wrong), (288, State::Wrong), (511, State::Wrong), (512, State::Good)] {
            let found = judge_space(free * MIB, "/srv");
            assert_eq!(found.state, state, "{free} MiB");
            assert!(
                found.found.ends_with("with less than 288"),
                "the documentation names this number: {}",
                found.found
            );
        }
    }

    #[test]
    fn the_loopback_carries_enough_and_what_has_no_address_is_unknown() {
        assert_eq!(path_mtu("127.0.0.1:9", "here").state, State::Good);
        assert_eq!(path_mtu("no port", "nowhere").state, State::Unknown);
    }
}
