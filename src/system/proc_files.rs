//! What Linux says about processes in the files of `/proc`.

use std::ffi::OsStr;
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::process::Signal;

use crate::files::FileIdentity;
use crate::process::{OwnedCommand, ProcessEntry};
use crate::usage::Usage;

/// The kernel appends this to the name of a file that was deleted or replaced.
const DELETED: &[u8] = b" (deleted)";

/// Unit of the times in `/proc/PID/stat`, which is the same for every program.
const TICKS_PER_SECOND: u64 = 100;

/// Reads a file of the kernel. Names in it can be any bytes: that of a process is cut after 15, even inside a character.
pub(crate) fn read_text(path: impl AsRef<Path>) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

/// Identifies this boot of the machine. Empty if the system shows only processes, as with `ProcSubset=pid` in a unit of
/// systemd.
pub(crate) fn boot_id() -> String {
    read_text("/proc/sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned()
}

/// When the process started, in clock ticks since boot; none if it has ended.
pub(crate) fn start_of(pid: u32) -> io::Result<Option<u64>> {
    match read_text(file(pid, "stat")) {
        Ok(text) => Ok(start_in(&text)),
        Err(error) if has_ended(&error) => Ok(None),
        Err(error) => Err(error),
    }
}

pub(crate) fn may_bind_low_ports(pid: u32) -> bool {
    const CAP_NET_BIND_SERVICE: u64 = 1 << 10;
    let text = read_text(file(pid, "status")).unwrap_or_default();
    let set = text.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("CapEff:")?.trim(), 16).ok());
    set.is_some_and(|set| set & CAP_NET_BIND_SERVICE != 0)
}

/// Whether the file of a process could not be read because the process has ended. If it ends after the file was opened,
/// the error is ESRCH.
fn has_ended(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::NotFound || error.raw_os_error() == Some(libc::ESRCH)
}

/// Field 22; none for a zombie.
fn start_in(stat: &str) -> Option<u64> {
    if matches!(state_in(stat)?, 'Z' | 'X') {
        return None;
    }
    fields_in(stat)?.nth(19)?.parse().ok()
}

/// Field 3 is the state of the first thread. If that has exited, the process lives as long as field 20 counts others.
fn state_in(stat: &str) -> Option<char> {
    let mut fields = fields_in(stat)?;
    let state = fields.next()?.chars().next()?;
    let has_other_threads = fields.nth(16)?.parse::<u32>().ok()? > 1;
    Some(if state == 'Z' && has_other_threads { 'S' } else { state })
}

/// The fields from the third on. The command in the second one may hold spaces and brackets.
fn fields_in(stat: &str) -> Option<impl Iterator<Item = &str>> {
    Some(stat.rsplit_once(')')?.1.split_ascii_whitespace())
}

pub(crate) fn entry_of(pid: u32) -> Option<ProcessEntry> {
    let stat = read_text(file(pid, "stat")).ok()?;
    let parent = fields_in(&stat)?.nth(1)?.parse().ok()?;
    Some(ProcessEntry { pid, state: state_in(&stat)?, parent })
}

/// Field 5.
pub(crate) fn group_of(pid: u32) -> Option<u32> {
    fields_in(&read_text(file(pid, "stat")).ok()?)?.nth(2)?.parse().ok()
}

pub(crate) fn all() -> impl Iterator<Item = u32> {
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    processes.filter_map(|process| process.file_name().to_str()?.parse().ok())
}

pub(crate) fn command_of(pid: u32) -> Option<OwnedCommand> {
    let owner = fs::metadata(file(pid, "")).ok()?.uid();
    Some(OwnedCommand { owner, words: arguments_of(pid) })
}

pub(crate) fn arguments_of(pid: u32) -> Vec<String> {
    let line = fs::read(file(pid, "cmdline")).unwrap_or_default();
    line.split(|byte| *byte == 0).map(|word| String::from_utf8_lossy(word).into_owned()).collect()
}

/// The value of an environment variable of a process of this user.
pub(crate) fn variable_of(pid: u32, name: &str) -> Option<Vec<u8>> {
    let variables = fs::read(file(pid, "environ")).ok()?;
    let value = |one: &[u8]| Some(one.strip_prefix(name.as_bytes())?.strip_prefix(b"=")?.to_vec());
    variables.split(|byte| *byte == 0).find_map(value)
}

/// The file of the program that a process runs, even if that was deleted.
pub(crate) fn program_of(pid: u32) -> PathBuf {
    file(pid, "exe")
}

/// The first files that a process has opened. A server may have a million more.
pub(crate) fn first_open_paths(pid: u32) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(file(pid, "fd"))
        .into_iter()
        .flatten()
        .flatten()
        .take(256)
        .filter_map(|entry| fs::read_link(entry.path()).ok())
}

/// Turns the target of `program_of` into a path that can be started.
pub(crate) fn startable(path: &Path, pid: u32) -> PathBuf {
    let before = path.as_os_str().as_bytes().strip_suffix(DELETED).filter(|_| !path.exists());
    match before.map(|bytes| Path::new(OsStr::from_bytes(bytes))) {
        None => path.to_path_buf(),
        Some(replaced) if replaced.exists() => replaced.to_path_buf(),
        Some(_) => program_of(pid),
    }
}

pub(crate) fn enclosing_service(pid: u32) -> Option<String> {
    service_in("systemd", &read_text(file(pid, "cgroup")).ok()?)
}

pub(crate) fn is_in_user_service(pid: u32) -> bool {
    let is_it = |line: &str| line.contains("/user@") && line.ends_with(".service");
    read_text(file(pid, "cgroup")).is_ok_and(|text| text.lines().any(is_it))
}

/// The service of systemd whose first process this is.
pub(crate) fn service_of(pid: u32) -> Option<String> {
    let parent = read_text(file(entry_of(pid)?.parent, "comm")).ok()?;
    service_in(parent.trim(), &read_text(file(pid, "cgroup")).ok()?)
}

/// The service in which a process with this parent runs. Only the first process of a service is a child of the service
/// manager; programs that it starts have another parent.
fn service_in(parent: &str, cgroup: &str) -> Option<String> {
    let unit = cgroup.lines().filter_map(|line| line.rsplit('/').next()).find(|unit| unit.ends_with(".service"))?;
    (parent == "systemd").then(|| unit.to_owned())
}

pub(crate) fn open_files_named(
    pid: u32,
    name: &OsStr,
    last: Option<FileIdentity>,
) -> io::Result<Vec<Option<FileIdentity>>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(file(pid, "fd"))? {
        let descriptor = entry?.path();
        // The descriptor may have been closed since the listing.
        let Ok(target) = fs::read_link(&descriptor) else { continue };
        let open = target.file_name().unwrap_or_default().as_bytes();
        if open.strip_suffix(DELETED).unwrap_or(open) == name.as_bytes() {
            found.push(fs::metadata(&descriptor).map(|facts| (facts.dev(), facts.ino())).ok());
            if last.is_some() && found.last() == Some(&last) {
                break;
            }
        }
    }
    Ok(found)
}

pub(crate) fn inherited_descriptors() -> io::Result<Vec<u32>> {
    /// `O_CLOEXEC`, one of the octal flags in `/proc/PID/fdinfo`.
    const CLOSE_ON_EXEC: u32 = 0o2_000_000;
    let mut found = Vec::new();
    for entry in fs::read_dir("/proc/self/fdinfo")? {
        let entry = entry?;
        let Some(number) = entry.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else { continue };
        // The file is missing if the descriptor was closed since the listing.
        let Ok(text) = read_text(entry.path()) else { continue };
        let flags = text.lines().find_map(|line| line.strip_prefix("flags:")).map(str::trim);
        let flags = flags.and_then(|flags| u32::from_str_radix(flags, 8).ok()).unwrap_or(CLOSE_ON_EXEC);
        if flags & CLOSE_ON_EXEC == 0 {
            found.push(number);
        }
    }
    Ok(found)
}

/// Whether this process ignores a signal.
pub(crate) fn ignores(signal: Signal) -> bool {
    let status = read_text("/proc/self/status").unwrap_or_default();
    status.lines().find_map(|line| line.strip_prefix("SigIgn:")).is_some_and(|set| has_signal(set, signal))
}

/// Whether a hexadecimal set of signals has this one: signal N is bit N - 1.
pub(crate) fn has_signal(set: &str, signal: Signal) -> bool {
    u64::from_str_radix(set.trim(), 16).is_ok_and(|set| set & (1 << (signal.as_raw() - 1)) != 0)
}

pub(crate) fn usage_of(pid: u32) -> Option<Usage> {
    let (stat, status) = (read_text(file(pid, "stat")).ok()?, read_text(file(pid, "status")).ok()?);
    Some(Usage { cpu_ms: cpu_ms_in(&stat)?, resident_bytes: resident_bytes_in(&status)? })
}

/// Fields 14 and 15.
fn cpu_ms_in(stat: &str) -> Option<u64> {
    let mut fields = fields_in(stat)?.skip(11);
    let mut ticks = || fields.next()?.parse::<u64>().ok();
    Some((ticks()? + ticks()?) * 1_000 / TICKS_PER_SECOND)
}

fn resident_bytes_in(status: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1_024)
}

/// The table of UDP sockets for addresses like this one. The second column has the local address.
pub(crate) fn udp_sockets(is_ipv4: bool) -> String {
    read_text(if is_ipv4 { "/proc/self/net/udp" } else { "/proc/self/net/udp6" }).unwrap_or_default()
}

/// The table of TCP sockets, as `udp_sockets`.
pub(crate) fn tcp_sockets(is_ipv4: bool) -> io::Result<String> {
    read_text(if is_ipv4 { "/proc/self/net/tcp" } else { "/proc/self/net/tcp6" })
}

fn file(pid: u32, name: &str) -> PathBuf {
    PathBuf::from(format!("/proc/{pid}/{name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_whatever_the_command_is_called() {
        let stat = "12 (a) b (c) S 1 2 3 4 5 6 7 8 9 10 250 50 13 14 15 16 17 18 4242 20";
        assert_eq!(start_in(stat), Some(4242));
        assert_eq!(start_in(&stat.replace(" S ", " Z ")), Some(4242), "other threads still run");
        assert_eq!(start_in(&stat.replace(" S ", " Z ").replace(" 17 ", " 1 ")), None);
        assert_eq!(start_in("nonsense"), None);
        assert_eq!(cpu_ms_in(stat), Some(3_000));
        assert_eq!(resident_bytes_in("Name:\tx\nVmRSS:\t    9216 kB\nThreads:\t1\n"), Some(9_437_184));
        assert_eq!((cpu_ms_in("7 (x) S 1"), resident_bytes_in("Name:\tx\n")), (None, None));
    }

    #[test]
    fn a_process_has_ended_only_if_the_system_says_so() {
        let no_such_process = io::Error::from_raw_os_error(libc::ESRCH);
        assert!(has_ended(&no_such_process) && has_ended(&io::ErrorKind::NotFound.into()));
        assert!(!has_ended(&io::ErrorKind::PermissionDenied.into()));
    }

    #[test]
    fn an_ignored_signal_is_a_bit_of_the_set() {
        assert!(has_signal("\t0000000000001001\n", Signal::HUP));
        assert!(!has_signal("0000000000001000", Signal::HUP) && !has_signal("", Signal::HUP));
    }

    #[test]
    fn a_replaced_program_is_started_from_its_new_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("raftctl");
        let deleted = folder.path().join("raftctl (deleted)");
        assert_eq!(startable(&deleted, 7), PathBuf::from("/proc/7/exe"), "it is only removed");
        fs::write(&path, "").unwrap();
        assert_eq!(startable(&deleted, 7), path);
        assert_eq!(startable(&path, 7), path);
        fs::write(&deleted, "").unwrap();
        assert_eq!(startable(&deleted, 7), deleted, "the file name really ends with ` (deleted)`");
    }

    #[test]
    fn only_the_first_process_of_a_service_is_run_by_the_service_manager() {
        let cgroup = "0::/system.slice/raftctl-prod-n2.service\n";
        assert_eq!(service_in("systemd", cgroup).as_deref(), Some("raftctl-prod-n2.service"));
        assert_eq!(service_in("bash", cgroup), None);
        assert_eq!(service_in("systemd", "0::/user.slice/session-3.scope\n"), None);
    }
}
