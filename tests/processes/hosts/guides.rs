//! The guides for several machines, typed line by line on three hosts as the pages show them.
//!
//! Each host has its own disk below `/srv` and `/etc`. Three programs replace what a test machine lacks: `host` is a
//! shell on a host, `ssh` such a shell on another one, and `systemctl` runs the `ExecStart=` lines of the generated
//! units.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use super::network::Network;
use crate::common::{Ran, wait_until};

/// `host DISK COMMAND`
const HOST: &str = r#"#!/bin/sh
mount --bind "$1/srv" /srv && mount --bind "$1/etc" /etc || exit 1
export DISK="$1" HOME="$1/home"
cd "$HOME" && exec /bin/sh -c "$2"
"#;

/// `ssh n2 COMMAND`
const SSH: &str = r#"#!/bin/sh
exec ip netns exec "HOSTS${1#n}" host "${DISK%-*}-${1#n}" "$2"
"#;

const SYSTEMCTL: &str = r#"#!/bin/sh
case "$*" in
daemon-reload) ;;
"enable --now "*)
    line=$(sed -n 's/^ExecStart=//p' "/etc/systemd/system/$3.service")
    [ -n "$line" ] || exit 1
    setsid /bin/sh -c "exec $line" </dev/null >>"$DISK/$3.log" 2>&1 &
    echo $! >"$DISK/$3.pid" ;;
"disable --now "*)
    pid=$(cat "$DISK/$3.pid") && kill "$pid" || exit 1
    while [ -e "/proc/$pid/exe" ]; do sleep 0.1; done ;;
*) exit 2 ;;
esac
"#;

struct Machines {
    network: Network,
    programs: PathBuf,
}

impl Machines {
    /// The hosts n1 to n3 with the addresses 10.0.0.1 to 10.0.0.3.
    fn new() -> Option<Machines> {
        let network = Network::new("g", 3)?;
        let programs = network.folder.path().join("programs");
        fs::create_dir(&programs).expect("the folder can be written");
        let ssh = SSH.replace("HOSTS", network.host(0).strip_suffix('0').expect("hosts have numbers"));
        for (name, text) in [("host", HOST), ("ssh", &ssh), ("systemctl", SYSTEMCTL)] {
            let path = programs.join(name);
            fs::write(&path, text).expect("the folder can be written");
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("the file is ours");
        }
        let machines = Machines { network, programs };
        for host in 1..=3 {
            machines.network.add_address(host, &format!("10.0.0.{host}/24"));
            machines.install(host);
        }
        Some(machines)
    }

    fn disk(&self, host: usize) -> PathBuf {
        self.network.folder.path().join(format!("disk-{host}"))
    }

    /// A newly installed machine.
    fn install(&self, host: usize) {
        let disk = self.disk(host);
        for folder in ["srv", "home", "etc/systemd/system"] {
            fs::create_dir_all(disk.join(folder)).expect("the folder can be written");
        }
        fs::copy("/etc/passwd", disk.join("etc/passwd")).expect("there are users");
    }

    /// The machine is lost with its disk, and a new one replaces it.
    fn replace(&self, host: usize) {
        self.network.kill_all(host);
        fs::remove_dir_all(self.disk(host)).expect("no process uses it");
        self.install(host);
    }

    fn run(&self, host: usize, line: &str) -> Ran {
        let program = Path::new(env!("CARGO_BIN_EXE_raftctl")).parent().expect("it lies in a folder");
        let path = format!("{}:{}:/usr/sbin:/usr/bin:/sbin:/bin", self.programs.display(), program.display());
        let mut shell = self.network.program(host, &self.programs.join("host").display().to_string());
        shell.arg(self.disk(host)).arg(line).env("PATH", path).env("NO_COLOR", "1");
        shell.env_remove("XDG_STATE_HOME").env_remove("XDG_CONFIG_HOME");
        Ran::from(shell.output().expect("ip runs"))
    }

    fn ok(&self, host: usize, line: &str) -> Ran {
        let ran = self.run(host, line);
        let log = |host| {
            let files = fs::read_dir(self.disk(host)).expect("it has a disk").flatten().map(|file| file.path());
            let logs = files.filter(|path| path.extension().is_some_and(|end| end == "log"));
            logs.map(|path| fs::read_to_string(path).unwrap_or_default()).collect::<String>()
        };
        assert_eq!(ran.exit, 0, "n{host}$ {line}\n{}{}\n{}", ran.stdout, ran.stderr, log(host));
        ran
    }

    /// Types the commands in a section of a page, which have the form `n1$ COMMAND`.
    fn follow(&self, page: &str, heading: &str) {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(page);
        let text = fs::read_to_string(path).expect("the manual has this page");
        let (_, part) = text.split_once(heading).expect("the page has this heading");
        let part = part.split("\n## ").next().unwrap_or_default();
        let mut typed = 0;
        for line in part.lines().map(str::trim) {
            let Some((host, command)) = line.strip_prefix('n').and_then(|line| line.split_once("$ ")) else { continue };
            // The test cannot answer the command's question.
            let yes = if command.starts_with("raftctl recover apply") { " --yes" } else { "" };
            self.ok(host.parse().expect("hosts are called n1 to n3"), &format!("{command}{yes}"));
            typed += 1;
        }
        assert!(typed > 5, "{page} has no commands for machines below {heading}");
    }

    /// All three nodes run, and commands work on each host without options.
    fn assert_they_serve(&self) {
        for host in 1..=3 {
            self.ok(host, "raftctl status --wait healthy --timeout 180s");
            let members = self.ok(host, "raftctl member list").stdout;
            assert_eq!(members.matches(" voter").count(), 3, "{members}");
            assert_eq!(self.ok(host, "raftctl get colour --timeout 60s").stdout, "green\n");
        }
    }
}

/// Reported for K3s: https://github.com/k3s-io/k3s/issues/6213
/// Reported for CockroachDB: https://github.com/cockroachdb/docs/issues/7717
#[test]
#[ignore = "thorough"]
fn a_user_who_follows_the_guides_on_three_machines_ends_with_services_that_run() {
    let Some(machines) = Machines::new() else { return };
    machines.follow("deploy/by-hand.md", "## Create a cluster");
    machines.ok(1, "raftctl submit put colour green");
    machines.assert_they_serve();

    [2, 3].into_iter().for_each(|host| machines.replace(host));
    wait_until("status names the way on", || machines.run(1, "raftctl status").stdout.contains("raftctl recover"));
    let write = machines.run(1, "raftctl submit put colour red --timeout 2s").stderr;
    assert!(write.contains("raftctl recover"), "the error of a write also names the command: {write}");
    machines.follow("emergencies/lost-quorum-by-hand.md", "# Recovery after the loss of a majority");
    machines.assert_they_serve();

    let asked = machines.run(3, "raftctl cluster down prod-recovered --purge").stderr;
    assert!(asked.contains("n3 is still a member (raftctl leave n3 removes it)"), "{asked}");
    machines.ok(3, "raftctl leave --yes");
    assert!(!machines.ok(2, "raftctl member list").stdout.contains("n3"), "it left by its own certificate");

    // The machine on which the cluster was created has the only admin identity.
    machines.ok(1, "raftctl leave --yes");
    let members = || machines.run(1, "raftctl member list --cluster prod-recovered").stdout;
    wait_until("an admin without a node reaches the others", || members().contains("n2") && !members().contains("n1"));
}
