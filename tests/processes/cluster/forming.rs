//! Nodes with `--secret` form their cluster by themselves, and clients reach them through one shared address.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::common::{Home, Ran, free_address, has_program, is_given, raftctl, wait_for, wait_until};

/// Three nodes with the same command, each with a state directory of its own.
struct Peers {
    home: Home,
    addresses: [String; 3],
    running: BTreeMap<usize, Child>,
}

impl Peers {
    fn new() -> Peers {
        let peers = Peers { home: Home::new(), addresses: [(); 3].map(|()| free_address()), running: BTreeMap::new() };
        fs::write(peers.path("secret"), "s".repeat(32)).unwrap();
        peers.write_file("election_timeout: 4s, heartbeat_interval: 700ms");
        peers
    }

    fn write_file(&self, raft: &str) {
        let nodes = self.addresses.iter().enumerate().map(|(at, to)| format!("- {{name: n{at}, advertise: '{to}'}}\n"));
        let nodes: String = nodes.collect();
        let text = format!("cluster: demo\nraft: {{{raft}}}\nnodes:\n{nodes}");
        fs::write(self.path("cluster.yaml"), text).unwrap();
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.0.path().join(name)
    }

    fn command(&self, at: usize, line: &str) -> Command {
        let mut command = raftctl(&self.path(&format!("n{at}/home")), &line.split(' ').collect::<Vec<_>>());
        command.current_dir(self.home.0.path());
        command
    }

    fn ok(&self, at: usize, line: &str) -> String {
        let ran = Ran::from(self.command(at, &format!("{line} --timeout 180s")).output().unwrap());
        assert_eq!(ran.exit, 0, "{line}: {ran:?}");
        ran.stdout
    }

    fn start(&mut self, at: usize) {
        let mut node = self.command(at, &format!("node --secret secret --config cluster.yaml --name n{at} --data-dir"));
        node.arg(self.path(&format!("n{at}/node"))).stderr(File::create(self.path(&format!("n{at}.log"))).unwrap());
        self.running.insert(at, node.spawn().unwrap());
    }

    fn stop(&mut self, at: usize) {
        let mut node = self.running.remove(&at).unwrap();
        kill_process(Pid::from_child(&node), Signal::TERM).unwrap();
        assert!(node.wait().unwrap().success());
    }

    fn wipe(&mut self, at: usize) {
        self.stop(at);
        fs::remove_dir_all(self.path(&format!("n{at}"))).unwrap();
    }

    fn wait_for_log(&self, at: usize, text: &str) {
        wait_until(text, || fs::read_to_string(self.path(&format!("n{at}.log"))).unwrap().contains(text));
    }

    /// Waits until `at` is one of three running voters, and returns the id of the cluster.
    fn formed(&self, at: usize) -> Value {
        wait_for("three voters run", || {
            let status: Value =
                serde_json::from_slice(&self.command(at, "status -o json").output().unwrap().stdout).ok()?;
            let members = status["members"].as_array()?;
            let is_whole = members.len() == 3 && members.iter().all(|one| one["reachable"] == true);
            (is_whole && status["voters"] == 3 && status["writable"] == true).then(|| status["cluster_id"].clone())
        })
    }
}

#[test]
#[ignore = "thorough"]
fn peers_form_one_cluster_replace_lost_disks_and_wait_when_the_majority_is_lost() {
    let mut peers = Peers::new();
    peers.start(0);
    peers.start(1);
    peers.wait_for_log(0, "does not answer: n2");
    assert!(!peers.path("n0/node").exists(), "silence is not emptiness");
    peers.start(2);
    let first = peers.formed(2);
    peers.ok(2, "submit put colour green");

    wait_until("a voter that has joined has an admin", || peers.path("n2/home/demo/client/key.pem").exists());
    peers.ok(2, "config set raft.clock_drift=10%");

    // The founder loses its disk, while the secret and a setting change.
    peers.wipe(0);
    fs::write(peers.path("secret"), "t".repeat(32)).unwrap();
    // The heartbeat interval in force is too long for it.
    peers.write_file("election_timeout: 3s");
    peers.start(0);
    assert_eq!(peers.formed(0), first);
    for name in ["n1.log", "n2.log"] {
        let log = fs::read_to_string(peers.path(name)).unwrap();
        assert!(!log.contains("E0304"), "joining needs no forbidden request: {log}");
    }
    wait_until("the file is in force", || peers.ok(1, "config export").contains("election_timeout: 3s"));
    assert!(peers.ok(1, "config export").contains("clock_drift: 10%"), "only the value that conflicts is reset");

    peers.stop(1);
    fs::set_permissions(peers.path("n1/node/identity/key.pem"), fs::Permissions::from_mode(0o660)).unwrap();
    peers.start(1);
    assert_eq!(peers.formed(1), first);

    peers.wipe(0);
    wait_until("n1 has an admin", || peers.path("n1/home/demo/client").exists());
    peers.stop(1);
    fs::remove_dir_all(peers.path("n1/node")).unwrap();
    peers.start(0);
    peers.start(1);
    peers.wait_for_log(0, "has lost its data for good");
    let mut save = peers.command(2, "snapshot save - --from n2/node");
    assert!(save.stdout(File::create(peers.path("left.snap")).unwrap()).status().unwrap().success());
    let said = |at: usize, line: &str| {
        let output = peers.command(at, line).stdin(File::open(peers.path("left.snap")).unwrap()).output().unwrap();
        String::from_utf8(output.stderr).unwrap()
    };
    let restore = |at: usize, name: &str| {
        let listen = &peers.addresses[at];
        said(
            at,
            &format!(
                "snapshot restore - --copy --new-cluster demo --name {name} --data-dir n{at}/node --listen {listen}"
            ),
        )
    };
    wait_until("n0 waits", || said(0, "status --cluster demo").contains("n0 of demo has no data"));
    // The state directory of n1 has outlived its data.
    let is_note = |entry: fs::DirEntry| entry.file_name().to_string_lossy().starts_with(".waiting-");
    wait_until("n1 waits", || fs::read_dir(peers.path("n1/home")).unwrap().flatten().any(is_note));

    assert!(said(1, "cluster up -d --name demo").contains("E0631"));
    let read = peers.command(1, "get colour --cluster demo").output().unwrap();
    assert_eq!(read.status.code(), Some(4), "a node without data does not know whether a key exists");
    assert!(restore(1, "n0").contains("--name n1"));
    assert!(restore(1, "n1").contains("move it out of the state directory"));
    fs::rename(peers.path("n1/home/demo"), peers.path("n1/old")).unwrap();
    assert!(restore(1, "n1").contains("starts by itself"));
    assert!(restore(0, "n0").contains("already has a restored cluster"), "n0 asks its peers again first");
    wait_until("n0 sees both clusters", || said(0, "status --cluster demo").contains("different clusters"));
    wait_until("n1 reports the other cluster", || {
        String::from_utf8(peers.command(1, "status").output().unwrap().stdout).unwrap().contains("runs on n2")
    });
    let began = Instant::now();
    let waited = peers.command(1, "status --wait healthy --timeout 2s").output().unwrap();
    assert!(waited.status.code() == Some(5) && began.elapsed() >= Duration::from_secs(2), "{waited:?}");
    assert!(restore(2, "n2").contains("one that has no data"));
    // The data of the old cluster is kept, but not where a later recovery looks.
    peers.stop(2);
    fs::rename(peers.path("n2/node"), peers.path("n2/node.removed")).unwrap();
    fs::remove_dir_all(peers.path("n2/home")).unwrap();
    peers.start(2);
    assert_ne!(peers.formed(0), first);
    let names = fs::read_dir(peers.path("n2")).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let [kept] = &names.filter(|name| name.contains("removed")).collect::<Vec<_>>()[..] else { panic!("one is kept") };
    assert!(kept != "node.removed" && peers.ok(2, &format!("inspect n2/{kept}")).contains(first.as_str().unwrap()));
    assert_eq!(peers.ok(0, "get colour"), "green\n");

    // Roles follow the file in both directions, and a voter that is always needed may stop.
    let voters = fs::read_to_string(peers.path("cluster.yaml")).unwrap();
    fs::write(peers.path("cluster.yaml"), voters.replace("name: n2", "name: n2, role: learner")).unwrap();
    peers.stop(0);
    peers.start(0);
    peers.wait_for_log(0, "n2 is a learner");
    fs::write(peers.path("short"), "s").unwrap();
    peers.ok(0, "node --secret short --config cluster.yaml --name n0 --data-dir n0/node --pre-stop");

    // The only node that restarts is one that the file demotes.
    fs::write(peers.path("cluster.yaml"), voters.replace("name: n0", "name: n0, role: learner")).unwrap();
    peers.stop(0);
    peers.start(0);
    peers.wait_for_log(0, "n0 is a learner");
    fs::write(peers.path("cluster.yaml"), voters).unwrap();

    peers.stop(0);
    peers.start(0);
    peers.formed(0);
}

#[test]
#[ignore = "thorough"]
fn a_node_learns_of_its_removal_although_all_members_that_it_knows_were_replaced() {
    let mut peers = Peers::new();
    (0..3).for_each(|at| peers.start(at));
    peers.formed(2);
    peers.stop(2);
    fs::rename(peers.path("n2"), peers.path("old")).unwrap();
    for at in [2, 1, 0] {
        if at < 2 {
            peers.wipe(at);
        }
        peers.start(at);
        peers.formed(at);
    }
    peers.wipe(2);
    fs::rename(peers.path("old"), peers.path("n2")).unwrap();
    peers.start(2);
    peers.wait_for_log(2, "a peer reports that this node was removed");
    assert!(peers.running.remove(&2).unwrap().wait().unwrap().success());
    peers.start(2);
    peers.wait_for_log(2, "will not start again");
    assert!(peers.running.remove(&2).unwrap().wait().unwrap().success());

    // A pod would now join again. Its log does not show the removal, so its data stays.
    fs::rename(peers.path("n2/node"), peers.path("n2/node.removed")).unwrap();
    peers.start(2);
    peers.wait_for_log(2, "is kept");
}

#[test]
#[ignore = "thorough"]
fn a_majority_of_old_copies_is_reported_by_the_member_that_knows_better() {
    let mut peers = Peers::new();
    (0..3).for_each(|at| peers.start(at));
    peers.formed(0);
    for at in [1, 2] {
        peers.stop(at);
        let copy = Command::new("cp")
            .arg("-a")
            .arg(peers.path(&format!("n{at}")))
            .arg(peers.path(&format!("old{at}")))
            .status();
        assert!(copy.unwrap().success());
    }
    (1..3).for_each(|at| peers.start(at));
    peers.formed(0);
    peers.ok(0, "leader transfer --to n0");
    for at in [1, 2] {
        peers.ok(0, &format!("member remove n{at} --yes"));
        assert!(peers.running.remove(&at).unwrap().wait().unwrap().success());
        fs::remove_dir_all(peers.path(&format!("n{at}"))).unwrap();
        fs::rename(peers.path(&format!("old{at}")), peers.path(&format!("n{at}"))).unwrap();
    }
    peers.stop(0);
    // Without the secret, no peer ends them.
    for at in [1, 2] {
        let node = peers.command(at, &format!("node --data-dir n{at}/node")).stderr(Stdio::null()).spawn();
        peers.running.insert(at, node.unwrap());
    }
    peers.ok(1, "status --wait writable");
    peers.start(0);
    wait_until("the old copies report n0", || {
        let said = String::from_utf8(peers.command(1, "status").output().unwrap().stdout).unwrap();
        said.contains("E0708 error") && said.contains("keep the data of n0") && !said.contains("check the network")
    });
}

#[test]
fn a_secret_that_all_users_can_read_gets_a_warning() {
    let mut peers = Peers::new();
    fs::set_permissions(peers.path("secret"), fs::Permissions::from_mode(0o644)).unwrap();
    peers.start(0);
    peers.wait_for_log(0, "chmod o= secret");
}

#[test]
#[ignore = "thorough"]
fn the_ca_is_not_replaced_after_a_theft_while_the_stolen_node_or_its_secret_is_accepted() {
    let mut peers = Peers::new();
    (0..3).for_each(|at| peers.start(at));
    peers.formed(0);
    peers.stop(2);
    peers.ok(0, "status --wait writable");
    let run = |line: &str| Ran::from(peers.command(0, line).output().unwrap());
    let trusted = |path: &str| fs::read(peers.path(path).join("ca.pem")).unwrap();
    let (rotate, before) = ("cert rotate --ca --after-theft --yes", trusted("n0/node/identity"));
    let assert_refused = |options: &str, cause: &str| {
        let ran = run(&format!("{rotate} {options}"));
        assert!(ran.exit == 5 && ran.stderr.contains(cause), "{ran:?}");
        assert_eq!(trusted("n0/node/identity"), before);
    };
    assert_refused("--timeout 60s", "do not answer: n2");
    let removal = run("member remove n2 --yes --timeout 60s");
    assert!(removal.stderr.contains("can join again with the shared secret"), "{removal:?}");
    assert_refused("--timeout 60s", "add --new-secret");
    fs::write(peers.path("new"), "t".repeat(32)).unwrap();
    assert_refused("--new-secret new --timeout 5s", "has not reached n0 n1");
    fs::copy(peers.path("new"), peers.path("secret")).unwrap();
    peers.ok(0, &format!("{rotate} --new-secret new"));
    assert_ne!(trusted("n0/node/identity"), before);
    wait_until("the admin of n1 trusts only the new CA", || {
        trusted("n1/home/demo/client") == trusted("n0/node/identity")
    });
}

/// Sends each port of a client to the next node, as a Kubernetes Service does. It ends a minute after the last packet.
fn balancer(nodes: Vec<String>) -> SocketAddr {
    let bound = || {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        socket.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        socket
    };
    let front = bound();
    let address = front.local_addr().unwrap();
    std::thread::spawn(move || {
        let (mut backs, mut packet) = (BTreeMap::new(), vec![0; 65_536]);
        while let Ok((length, client)) = front.recv_from(&mut packet) {
            let node = &nodes[backs.len() % nodes.len()];
            let back = backs.entry(client).or_insert_with(|| {
                let back = bound();
                back.connect(node).unwrap();
                let (from, to, mut packet) = (back.try_clone().unwrap(), front.try_clone().unwrap(), vec![0; 65_536]);
                std::thread::spawn(move || {
                    while from.recv(&mut packet).and_then(|n| to.send_to(&packet[..n], client)).is_ok() {}
                });
                back
            });
            // A lost packet is sent again.
            let _ = back.send(&packet[..length]);
        }
    });
    address
}

#[test]
#[ignore = "thorough"]
fn clients_reach_each_member_through_an_address_that_leads_to_any_of_them() {
    let mut peers = Peers::new();
    (0..3).for_each(|at| peers.start(at));
    peers.formed(1);
    wait_until("a voter that has joined has an admin", || peers.path("n1/home/demo/client/key.pem").exists());
    let admin = fs::read(peers.path("n1/home/demo/client/key.pem")).unwrap();
    peers.ok(1, "cert issue --role admin --name ops --out ops");
    peers.ok(1, "cert revoke cli --identity ops");
    // A user has taken the permit for this pod, and then deletes it.
    peers.ok(1, "member allow-stop n1 --identity ops");
    peers.ok(1, "node --secret secret --config cluster.yaml --name n1 --data-dir n1/node --pre-stop");
    assert!(peers.ok(1, "get raftctl/stop-permit --identity ops").contains("the pod n1"));
    wait_until("the revoked admin is replaced", || {
        fs::read(peers.path("n1/home/demo/client/key.pem")).is_ok_and(|key| key != admin)
            && peers.command(1, "member list").output().unwrap().status.success()
    });
    let secret: Value = serde_json::from_str(&peers.ok(1, "cert issue --role client --name app --out -")).unwrap();
    assert_eq!(secret["metadata"]["name"], "raftctl-app");
    for (name, content) in secret["data"].as_object().unwrap() {
        let place = peers.path("app");
        let line = format!("umask 077; mkdir -p {0}; echo {content} | base64 -d >{0}/{name}", place.display());
        assert_eq!(peers.home.follow(&line).exit, 0);
    }
    let flags = format!("--endpoint {} --identity app", balancer(peers.addresses.to_vec()));
    for at in [0, 1, 2, 2, 1, 0] {
        peers.ok(0, &format!("submit put n {at} {flags}"));
        assert_eq!(peers.ok(0, &format!("get n --node n{at} {flags}")), format!("{at}\n"));
    }
}

/// The options of `unshare` that make a command the first process, as in a container.
const CONTAINER: [&str; 4] = ["--map-root-user", "--pid", "--mount-proc", "--kill-child"];

fn has_namespaces() -> bool {
    let is_possible = || Command::new("unshare").args(CONTAINER).arg("true").status().is_ok_and(|ran| ran.success());
    has_program("unshare") && is_given(is_possible(), "this user cannot create namespaces")
}

#[test]
#[ignore = "thorough"]
fn a_container_with_damaged_files_keeps_running() {
    if !has_namespaces() {
        return;
    }
    let mut peers = Peers::new();
    (0..3).for_each(|at| peers.start(at));
    peers.formed(2);
    peers.stop(2);
    for name in ["node.yaml", "identity/key.pem", "data/hard_state"] {
        let path = peers.path("n2/node").join(name);
        let intact = fs::read(&path).unwrap();
        fs::write(&path, "damaged").unwrap();
        let node = peers.command(2, "node --secret secret --config cluster.yaml --name n2 --data-dir n2/node");
        let mut container = Command::new("unshare");
        container.args(CONTAINER).arg(node.get_program()).args(node.get_args());
        container.envs(node.get_envs().filter_map(|(key, value)| Some((key, value?)))).current_dir(peers.path(""));
        peers.running.insert(2, container.stderr(File::create(peers.path("n2.log")).unwrap()).spawn().unwrap());
        peers.wait_for_log(2, "the container waits");
        let mut container = peers.running.remove(&2).unwrap();
        container.kill().and_then(|()| container.wait()).unwrap();
        wait_until("the address is free", || TcpListener::bind(&peers.addresses[2]).is_ok());
        assert_eq!(fs::read(&path).unwrap(), b"damaged", "{name} is left for inspection");
        fs::write(path, intact).unwrap();
    }
    peers.start(2);
    peers.formed(2);
}

#[test]
#[ignore = "thorough"]
fn the_image_runs_the_binary_without_files_of_this_machine() {
    if !has_namespaces() {
        return;
    }
    let (home, script) = (Home::new(), Path::new(env!("CARGO_MANIFEST_DIR")).join("packaging/image.sh"));
    let line = format!(
        "cd \"$RAFTCTL_HOME\"; '{}' '{}' raftctl:test | tar -x; mkdir root; tar -C root -xf layer.tar --no-same-owner
        grep -q $(sha256sum layer.tar | cut -c1-64) config.json; unshare --map-root-user --root=root /usr/local/bin/raftctl version",
        script.display(),
        env!("CARGO_BIN_EXE_raftctl")
    );
    let ran = home.follow(&line);
    assert!(ran.exit == 0 && ran.stdout.starts_with("raftctl "), "{ran:?}");
}
