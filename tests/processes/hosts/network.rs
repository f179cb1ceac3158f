//! Simulates several machines: network namespaces on one bridge, each with its own address, which a test can cut off
//! and reconnect.
//!
//! Needs root and `ip` of iproute2. Dropping the value removes everything.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use crate::common::{Ran, is_given};

/// The namespaces of one test.
pub struct Network {
    name: String,
    hosts: usize,
    pub folder: tempfile::TempDir,
}

impl Network {
    /// A network with `hosts` hosts, counted from 1, and host 0 for the administrator; none when the machine does not
    /// allow it.
    pub fn new(label: &str, hosts: usize) -> Option<Network> {
        let network = Network {
            name: format!("rc{}{label}", std::process::id()),
            hosts,
            folder: tempfile::tempdir().expect("a temporary directory can be made"),
        };
        let hub = network.namespace("hub");
        let tried = Command::new("ip").args(["netns", "add", &hub]).output();
        let is_possible = tried.as_ref().is_ok_and(|output| output.status.success());
        if !is_given(is_possible, &format!("network namespaces need root and iproute2: {tried:?}")) {
            return None;
        }
        network.ip_in(&hub, "link add bridge0 type bridge");
        network.ip_in(&hub, "link set bridge0 up");
        for host in 0..=hosts {
            let (own, port) = (network.host(host), format!("port{host}"));
            ip(&["netns", "add", &own]);
            network.ip_in(&hub, &format!("link add {port} type veth peer name eth0 netns {own}"));
            network.ip_in(&hub, &format!("link set {port} master bridge0 up"));
            network.ip_in(&own, "link set lo up");
            network.ip_in(&own, "link set eth0 up");
            network.ip_in(&own, &format!("address add {}/16 dev eth0", address(0, host)));
        }
        Some(network)
    }

    /// Cuts the host off in both directions.
    pub fn cut(&self, host: usize) {
        self.ip_in(&self.namespace("hub"), &format!("link set port{host} down"));
    }

    /// Drops everything that `from` sends to `to`; the other direction stays open.
    pub fn cut_one_way(&self, from: usize, to: usize) {
        self.ip_in(&self.host(from), &format!("route add blackhole {}/32", address(0, to)));
    }

    /// Drops all TCP packets that the host sends, as a firewall would.
    pub fn drop_tcp(&self, host: usize) {
        self.ip_in(&self.host(host), "rule add ipproto tcp blackhole");
    }

    pub fn heal(&self, host: usize) {
        self.ip_in(&self.namespace("hub"), &format!("link set port{host} up"));
    }

    pub fn heal_one_way(&self, from: usize, to: usize) {
        self.ip_in(&self.host(from), &format!("route del blackhole {}/32", address(0, to)));
    }

    /// Moves the host to another address.
    pub fn move_host(&self, host: usize, subnet: usize) {
        self.ip_in(&self.host(host), &format!("address del {}/16 dev eth0", address(0, host)));
        self.ip_in(&self.host(host), &format!("address add {}/16 dev eth0", address(subnet, host)));
    }

    /// Runs any program on a host.
    pub fn program(&self, host: usize, program: &str) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.host(host), program]).stdin(Stdio::null());
        for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("RAFTCTL_")) {
            command.env_remove(name);
        }
        command
    }

    /// Runs the binary on a host; each host has its own state directory.
    pub fn command(&self, host: usize, words: &[&str]) -> Command {
        let mut command = self.program(host, env!("CARGO_BIN_EXE_raftctl"));
        command.args(words).env("RAFTCTL_HOME", self.home(host));
        command
    }

    pub fn run(&self, host: usize, words: &[&str]) -> Ran {
        Ran::from(self.command(host, words).output().expect("ip runs"))
    }

    /// Starts a process that stays; its output is in `host-N.log`.
    pub fn spawn(&self, host: usize, words: &[&str]) -> Child {
        let log = File::options().create(true).append(true).open(self.log(host)).expect("a log can be written");
        let both = log.try_clone().expect("a file can be used twice");
        self.command(host, words).stdout(log).stderr(both).spawn().expect("ip runs")
    }

    pub fn home(&self, host: usize) -> PathBuf {
        self.folder.path().join(format!("host-{host}"))
    }

    pub fn log(&self, host: usize) -> PathBuf {
        self.folder.path().join(format!("host-{host}.log"))
    }

    /// The name of the host's namespace.
    pub fn host(&self, host: usize) -> String {
        self.namespace(&format!("h{host}"))
    }

    fn namespace(&self, part: &str) -> String {
        format!("{}-{part}", self.name)
    }

    fn ip_in(&self, namespace: &str, words: &str) {
        let words: Vec<&str> = ["-n", namespace].into_iter().chain(words.split(' ')).collect();
        ip(&words);
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for host in 1..=self.hosts {
                eprintln!("--- host {host}\n{}", std::fs::read_to_string(self.log(host)).unwrap_or_default());
            }
        }
        let hosts = (0..=self.hosts).map(|host| self.host(host));
        for namespace in hosts.chain([self.namespace("hub")]) {
            // Processes end first. The namespace may not exist, because the constructor failed.
            kill_all_in(&namespace);
            let _ = Command::new("ip").args(["netns", "del", &namespace]).output();
        }
    }
}

/// The address of a host.
pub fn address(subnet: usize, host: usize) -> String {
    format!("10.99.{subnet}.{}", host + 1)
}

/// The node's directory on its host.
pub fn node_directory(home: &Path) -> PathBuf {
    home.join("node")
}

fn kill_all_in(namespace: &str) {
    let pids = Command::new("ip").args(["netns", "pids", namespace]).output().map(|output| output.stdout);
    for pid in String::from_utf8_lossy(&pids.unwrap_or_default()).split_whitespace() {
        let _ = Command::new("kill").args(["-KILL", pid]).status();
    }
}

fn ip(words: &[&str]) {
    let Output { status, stderr, .. } = Command::new("ip").args(words).output().expect("ip runs");
    assert!(status.success(), "ip {}: {}", words.join(" "), String::from_utf8_lossy(&stderr));
}
