//! The hosts of `tests/beds/hosts`, with a real systemd and a real sshd, and the laptop of their operator.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Condvar, LazyLock, Mutex};
use std::time::Instant;

use serde_json::Value;

use crate::common::{Bed, Ran};

/// Number of beds that run at once. With more, two cores would miss the timeouts of SSH and of elections.
const BEDS_MAX: usize = 3;

const PROGRAMS: &[&str] = &["/lib/systemd/systemd", "/usr/sbin/sshd", "dbus-daemon", "ssh", "sudo", "ip", "strip"];

/// Sessions must work with these settings, too, and errors must still name their cause.
const SSH_CONFIG: &str = "LogLevel QUIET\nHost h2\nStdinNull yes\n";

/// The built binary without its symbols, because the tests copy and hash it hundreds of times.
pub static BINARY: LazyLock<PathBuf> = LazyLock::new(|| STRIPPED.0.clone());

/// The stripped binary, and its place in the store of a host. Test processes share both, and the other build,
/// through files, because making them takes a second.
static STRIPPED: LazyLock<(PathBuf, String)> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("hosts");
    fs::create_dir_all(&folder).unwrap();
    let lock = fs::File::create(folder.join("lock")).unwrap();
    lock.lock().unwrap();
    let built = env!("CARGO_BIN_EXE_raftctl");
    let build_time = format!("{:?} ", fs::metadata(built).unwrap().modified().unwrap());
    let binary = folder.join("raftctl");
    let note = folder.join("note");
    let noted = fs::read_to_string(&note).unwrap_or_default();
    if let Some(place) = noted.strip_prefix(&build_time) {
        return (binary, place.to_owned());
    }
    let unfinished = folder.join("unfinished");
    assert!(Command::new("strip").arg("-o").arg(&unfinished).arg(built).status().unwrap().success());
    fs::rename(unfinished, &binary).unwrap();
    fs::write(folder.join("next"), with_other_build_id(&binary)).unwrap();
    let place = place_in_store(&binary);
    fs::write(note, build_time + &place).unwrap();
    (binary, place)
});

fn with_other_build_id(binary: &Path) -> Vec<u8> {
    let printed = Command::new(binary).args(["version", "-o", "json"]).output().unwrap().stdout;
    let version: Value = serde_json::from_slice(&printed).unwrap();
    let id = &u64::from_str_radix(version["build"].as_str().unwrap(), 16).unwrap().to_be_bytes()[2..];
    let mut bytes = fs::read(binary).unwrap();
    match bytes[..1 << 16].windows(id.len()).position(|part| part == id) {
        Some(at) => bytes[at] ^= 1,
        None => bytes.push(0),
    }
    bytes
}

pub struct Machines {
    pub bed: Bed,
    prefix: &'static str,
    count: usize,
    _slot: Slot,
}

impl Machines {
    /// Empty hosts, whose names are `prefix` and a number; none if this machine cannot run them.
    pub fn named(prefix: &'static str, count: usize) -> Option<Machines> {
        let slot = Slot::wait();
        let names: Vec<String> = (1..=count).map(|host| format!("{prefix}{host}")).collect();
        let bed = Bed::up("hosts", PROGRAMS, &names.iter().map(String::as_str).collect::<Vec<_>>())?;
        let config = bed.directory().join("laptop/.ssh/config");
        fs::write(&config, fs::read_to_string(&config).unwrap() + SSH_CONFIG).unwrap();
        Some(Machines { bed, prefix, count, _slot: slot })
    }

    /// The empty hosts h1 and so on, and `prod.yaml` with this text. The laptop reaches only their TCP ports.
    pub fn new(count: usize, file: &str) -> Option<Machines> {
        let machines = Machines::named("h", count)?;
        machines.bed.ok("run", &["--", "ip", "rule", "add", "ipproto", "udp", "blackhole"]);
        machines.bed.ok("run", &["--", "ip", "rule", "add", "ipproto", "tcp", "dport", "7101", "blackhole"]);
        machines.write("prod.yaml", file);
        Some(machines)
    }

    /// As `new`, with the agent installed. That saves an upload in each command.
    pub fn with_agents(count: usize, file: &str) -> Option<Machines> {
        let machines = Machines::new(count, file)?;
        machines.install_agents(count);
        Some(machines)
    }

    /// Installs the agent on the first `count` hosts.
    pub fn install_agents(&self, count: usize) {
        let (_, stored) = &*STRIPPED;
        for host in 1..=count {
            self.install(host, stored);
            std::os::unix::fs::symlink(stored, self.file(host, "/usr/local/lib/raftctl/agent-1")).unwrap();
        }
    }

    /// Hosts that run the cluster of this file.
    pub fn with_cluster(count: usize, file: &str) -> Option<Machines> {
        Machines::with_agents(count, file).inspect(|machines| drop(machines.ok("cluster up prod.yaml")))
    }

    /// A file in the operator's working directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.bed.work().join(name)
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    /// The place where the test finds a file of a host.
    pub fn file(&self, host: usize, path: &str) -> PathBuf {
        let inside = path.strip_prefix("/usr").unwrap_or(path).trim_start_matches('/');
        self.bed.directory().join(format!("roots/{}{host}/{inside}", self.prefix))
    }

    /// Copies raftctl to a host.
    pub fn install(&self, host: usize, path: &str) {
        install(&BINARY, &self.file(host, path));
    }

    /// Boots a newly installed machine.
    pub fn wipe(&self, host: usize) {
        self.bed.ok("wipe", &[&format!("{}{host}", self.prefix)]);
    }

    /// Runs a script as root on a host.
    pub fn ssh(&self, host: usize, script: &str) -> Ran {
        Ran::from(self.bed.command("run", &["--", "ssh", &format!("{}{host}", self.prefix), script]).output().unwrap())
    }

    /// As `ssh`, for a script whose commands must all succeed. Returns its output.
    #[track_caller]
    pub fn on(&self, host: usize, script: &str) -> String {
        let ran = self.ssh(host, &format!("set -e\n{script}"));
        assert_eq!(ran.exit, 0, "on host {host}: {script}\n{}{}", ran.stdout, ran.stderr);
        ran.stdout
    }

    /// Writes a file below `/etc/systemd/system`, and lets systemd read it.
    pub fn write_unit(&self, host: usize, name: &str, text: &str) {
        let path = self.file(host, "/etc/systemd/system").join(name);
        fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(path, text)).unwrap();
        self.on(host, "systemctl daemon-reload");
    }

    /// raftctl on the laptop of `user`, in the directory with the cluster file.
    pub fn command(&self, user: &str, line: &str) -> Command {
        let mut command = self.bed.command("run", &["--"]);
        command.arg(&*BINARY).args(line.split(' ')).env("RAFTCTL_TIMEOUT", "180s");
        command.env("USER", user).env("RAFTCTL_HOME", self.path(user)).env("TMPDIR", self.path(""));
        command
    }

    pub fn run(&self, line: &str) -> Ran {
        let began = Instant::now();
        let ran = Ran::from(self.command("ann", line).output().unwrap());
        // A failed test shows what has happened on its bed before.
        println!("{:5.1} s, exit {}: {line}", began.elapsed().as_secs_f64(), ran.exit);
        ran
    }

    /// As `run`, for another operator.
    pub fn colleague(&self, line: &str) -> Ran {
        Ran::from(self.command("bob", line).output().unwrap())
    }

    #[track_caller]
    pub fn ok(&self, line: &str) -> Ran {
        let ran = self.run(line);
        assert_eq!(ran.exit, 0, "{line}: {}{}", ran.stdout, ran.stderr);
        ran
    }

    #[track_caller]
    pub fn fails(&self, line: &str, parts: &[&str]) {
        let ran = self.run(line);
        assert!(ran.exit != 0 && parts.iter().all(|part| ran.stderr.contains(part)), "{line}: {parts:?} in {ran:?}");
    }

    pub fn status(&self) -> Value {
        serde_json::from_str(&self.ok("status --cluster prod --wait healthy -o json").stdout).unwrap()
    }

    /// The nodes that run another build than the command, according to `status`.
    pub fn on_other_build(&self) -> Vec<String> {
        let text = self.ok("status --cluster prod --wait healthy").stdout;
        let mut lines = text.lines().filter(|line| line.starts_with("version ") && !line.ends_with("this command"));
        let Some(line) = lines.next() else { return Vec::new() };
        assert_eq!(lines.next(), None, "there is one other build: {text}");
        let mut names: Vec<String> = line.rsplit(": ").next().unwrap().split(", ").map(str::to_owned).collect();
        names.sort();
        names
    }

    /// Provides `next`, which is this binary with another build id.
    pub fn make_other_build(&self) {
        if !self.path("next").exists() {
            std::os::unix::fs::symlink(BINARY.with_file_name("next"), self.path("next")).unwrap();
        }
    }

    /// Kills the command each time that it reports one of these steps, and repeats it until it ends. Returns the kills.
    pub fn killed_at_each(&self, line: &str, steps: &[&str]) -> usize {
        for kills in 0..20 {
            let mut child = self.command("ann", line).stderr(Stdio::piped()).spawn().unwrap();
            let mut said = Vec::new();
            for note in BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap) {
                if steps.iter().any(|step| note.contains(step)) {
                    child.kill().unwrap();
                }
                said.push(note);
            }
            if let Some(code) = child.wait().unwrap().code() {
                assert_eq!(code, 0, "{line}: {said:#?}");
                return kills;
            }
        }
        panic!("{line} makes no progress");
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        for host in (1..=self.count).filter(|_| std::thread::panicking()) {
            let mut journal = Command::new("journalctl");
            journal.args(["-n", "20", "-o", "cat", "-u", "raftctl*", "-D"]).arg(self.file(host, "/var/log/journal"));
            let lines = journal.output().map(|output| output.stdout).unwrap_or_default();
            eprintln!("--- host {host}\n{}", String::from_utf8_lossy(&lines));
        }
    }
}

/// Copies a program. A file that this process writes could still be open in the child of another test, and not run.
pub fn install(from: &Path, to: &Path) {
    assert!(Command::new("install").args(["-D", "-m", "755"]).args([from, to]).status().unwrap().success());
}

/// The path at which a host keeps this binary.
pub fn place_in_store(binary: &Path) -> String {
    let sum = Ran::from(Command::new("sha256sum").arg(binary).output().unwrap()).stdout;
    format!("/usr/local/lib/raftctl/{}/raftctl", &sum[..16])
}

#[track_caller]
pub fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in:\n{text}");
    }
}

/// The right to run one of `BEDS_MAX` beds.
struct Slot;

static BEDS: Mutex<usize> = Mutex::new(0);
static BED_ENDED: Condvar = Condvar::new();

impl Slot {
    fn wait() -> Slot {
        *BED_ENDED.wait_while(BEDS.lock().unwrap(), |beds| *beds == BEDS_MAX).unwrap() += 1;
        Slot
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        *BEDS.lock().unwrap() -= 1;
        BED_ENDED.notify_one();
    }
}
