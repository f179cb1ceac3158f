//! Clusters over several machines, as network namespaces: members with their own addresses join, move and leave while a
//! client writes, and are cut off from each other in both directions and in one.

mod guides;
pub mod machines;
mod network;
pub mod over_ssh;

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use network::{Network, address, node_directory};
use serde_json::{Value, json};

use crate::common::{Ran, wait_for, wait_until};

const PORT: u16 = 7101;

/// The administrator on host 0, who reaches the cluster at one address.
struct Admin<'a> {
    network: &'a Network,
    endpoint: String,
}

impl Admin<'_> {
    fn words<'b>(&'b self, identity: &'b str, words: &[&'b str]) -> Vec<&'b str> {
        let mut all = words.to_vec();
        all.extend(["--endpoint", &self.endpoint, "--identity", identity]);
        all
    }

    fn identity(&self) -> String {
        self.network.home(1).join("main/client").display().to_string()
    }

    fn ok(&self, words: &[&str]) -> Ran {
        let identity = self.identity();
        let ran = self.network.run(0, &self.words(&identity, words));
        assert_eq!(ran.exit, 0, "{words:?}: {}{}", ran.stdout, ran.stderr);
        ran
    }

    fn status(&self) -> Value {
        let identity = self.identity();
        let ran = self.network.run(0, &self.words(&identity, &["status", "-o", "json"]));
        serde_json::from_str(&ran.stdout).unwrap_or_default()
    }

    /// Waits until `wanted` accepts the status.
    fn wait(&self, what: &str, wanted: impl Fn(&Value) -> bool) -> Value {
        wait_for(what, || Some(self.status()).filter(&wanted))
    }

    /// Waits until this many voters are connected and have all entries.
    fn wait_healthy(&self, voters: u64) -> Value {
        self.wait("a healthy cluster", |status| {
            let members = status["members"].as_array().cloned().unwrap_or_default();
            let is_good = |member: &Value| member["reachable"] == json!(true) && member["lag"] == json!(0);
            status["voters"] == json!(voters) && status["writable"] == json!(true) && members.iter().all(is_good)
        })
    }
}

/// Starts a cluster with the node of host 1.
fn found(network: &Network) -> Child {
    let (directory, listen) = (node_directory(&network.home(1)), format!("{}:{PORT}", address(0, 1)));
    let directory = directory.display().to_string();
    let words = ["node", "--bootstrap", "--name", "n1", "--listen", &listen, "--data-dir", &directory];
    network.spawn(1, &words)
}

fn join(network: &Network, admin: &Admin<'_>, host: usize) -> Child {
    let token = network.folder.path().join(format!("token-{host}"));
    let name = format!("n{host}");
    std::fs::write(&token, admin.ok(&["token", "create", "--name", &name]).stdout).expect("a token can be written");
    let (directory, listen) = (node_directory(&network.home(host)), format!("{}:{PORT}", address(0, host)));
    let token = format!("@{}", token.display());
    network.spawn(host, &["join", &token, "--listen", &listen, "--data-dir", &directory.display().to_string()])
}

fn stop(node: &mut Child) -> i32 {
    let pid = rustix::process::Pid::from_child(node);
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("it runs");
    node.wait().expect("it can be waited for").code().expect("it ends by itself")
}

/// Writes one key after another through one `pipe`, as fast as the answers come.
struct Writer {
    is_over: Arc<AtomicBool>,
    thread: JoinHandle<Written>,
}

struct Written {
    count: u64,
    longest_gap: Duration,
    /// All answers without a revision.
    failed: Vec<Value>,
}

impl Writer {
    fn start(admin: &Admin<'_>) -> Writer {
        let identity = admin.identity();
        let mut pipe = admin
            .network
            .command(0, &admin.words(&identity, &["pipe", "--timeout", "180s"]))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("pipe starts");
        let is_over = Arc::new(AtomicBool::new(false));
        let ends = is_over.clone();
        let thread = std::thread::spawn(move || {
            let mut input = pipe.stdin.take().expect("stdin is piped");
            let mut answers = BufReader::new(pipe.stdout.take().expect("stdout is piped")).lines();
            let mut written = Written { count: 0, longest_gap: Duration::ZERO, failed: Vec::new() };
            let mut last = Instant::now();
            while !ends.load(Ordering::Relaxed) {
                let number = written.count + 1;
                let request =
                    json!({"id": number, "op": "put", "key": format!("k{number:07}"), "value": number.to_string()});
                writeln!(input, "{request}").expect("pipe reads");
                let answer = answers.next().expect("every request is answered").expect("the answer is text");
                let answer: Value = serde_json::from_str(&answer).expect("the answer is JSON");
                if answer["ok"] != json!(true) {
                    written.failed.push(answer);
                }
                written.count = number;
                written.longest_gap = written.longest_gap.max(last.elapsed());
                last = Instant::now();
            }
            drop(input);
            pipe.wait().expect("it ends with its input");
            written
        });
        Writer { is_over, thread }
    }

    fn finish(self) -> Written {
        self.is_over.store(true, Ordering::Relaxed);
        self.thread.join().expect("the writer does not panic")
    }
}

/// Reported for etcd: https://github.com/etcd-io/etcd/issues/1488
/// Reported for rqlite: https://github.com/rqlite/rqlite/issues/818
#[test]
#[ignore = "thorough"]
fn a_cluster_grows_moves_and_shrinks_under_a_writer_that_notices_nothing() {
    let Some(network) = Network::new("a", 5) else { return };
    let mut admin = Admin { network: &network, endpoint: format!("{}:{PORT}", address(0, 1)) };
    let mut nodes = vec![found(&network)];
    admin.wait_healthy(1);
    // With the default, a stall of a busy machine makes voters count as unreachable, and removals are refused.
    admin.ok(&["config", "set", "raft.election_timeout=3s"]);
    let writer = Writer::start(&admin);
    let began = Instant::now();
    let tell = |what: &str| println!("{:5.1} s  {what}", began.elapsed().as_secs_f32());
    for host in 2..=5 {
        nodes.push(join(&network, &admin, host));
        admin.wait_healthy(host as u64);
        tell(&format!("n{host} has joined and votes"));
    }

    for host in 1..=5 {
        admin.endpoint = match host {
            5 => format!("{}:{PORT}", address(1, 1)),
            _ => format!("{}:{PORT}", address(0, 5)),
        };
        assert_eq!(stop(&mut nodes[host - 1]), 0);
        network.move_host(host, 1);
        let listen = format!("{}:{PORT}", address(1, host));
        let directory = node_directory(&network.home(host)).display().to_string();
        let words = ["node", "--data-dir", &directory, "--listen", &listen, "--advertise", &listen];
        nodes[host - 1] = network.spawn(host, &words);
        let name = format!("n{host}");
        admin.wait("the new address", |status| {
            let members = status["members"].as_array().cloned().unwrap_or_default();
            members.iter().any(|member| member["name"] == json!(name) && member["address"] == json!(listen))
        });
        admin.wait_healthy(5);
        tell(&format!("{name} has moved to {listen}"));
    }

    admin.endpoint = format!("{}:{PORT}", address(1, 1));
    for (host, left) in [(5, 4), (4, 3)] {
        admin.ok(&["member", "remove", &format!("n{host}"), "--yes"]);
        assert_eq!(nodes[host - 1].wait().expect("it ends by itself").code(), Some(0));
        admin.wait_healthy(left);
        tell(&format!("n{host} has left"));
    }

    let term = admin.status()["term"].clone();
    let directory = node_directory(&network.home(5)).display().to_string();
    let returned = network.run(5, &["node", "--data-dir", &directory]);
    assert!(returned.exit == 0 && returned.stderr.contains("removed"), "{}", returned.stderr);
    let written = writer.finish();
    assert_eq!(admin.wait_healthy(3)["term"], term, "a removed node does not disturb the cluster");

    assert_eq!(written.failed, Vec::<Value>::new(), "of {} writes", written.count);
    let scanned = admin.ok(&["scan", "k", "--keys-only", "-o", "json"]).stdout;
    assert_eq!(scanned.lines().count() as u64, written.count, "every acknowledged write is there");
    println!("{} writes, none failed, none lost; the longest gap was {:?}", written.count, written.longest_gap);
}

#[test]
#[ignore = "thorough"]
fn five_hosts_are_cut_apart_and_their_clients_hear_what_one_copy_would_say() {
    let Some(network) = Network::new("b", 5) else { return };
    let admin = Admin { network: &network, endpoint: format!("{}:{PORT}", address(0, 1)) };
    let mut nodes = vec![found(&network)];
    admin.wait_healthy(1);
    for host in 2..=5 {
        nodes.push(join(&network, &admin, host));
        admin.wait_healthy(host as u64);
    }
    let identity = admin.identity();
    let words = admin.words(&identity, &["check", "linearizable", "--duration", "12s", "--clients", "6"]);
    let commit = |status: &Value| status["members"][0]["commit"].as_u64();
    let before = commit(&admin.wait("an answer", |status| commit(status).is_some())).map(|index| index + 10);
    let check = network.command(0, &words).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("check starts");
    admin.wait("the check has reached its only endpoint", |status| commit(status) > before);
    let leads = |status: &Value, host: usize| status["leader"] == json!(format!("n{host}"));
    let leader = |status: &Value| (1..=5).find(|host| leads(status, *host));
    for one_way in [false, true] {
        let status = admin.wait("a leader", |status| leader(status).is_some());
        let old = leader(&status).expect("there is one");
        let others: Vec<usize> = (1..=5).filter(|host| *host != old).collect();
        match one_way {
            false => network.cut(old),
            // The old leader hears the others, but they do not hear it.
            true => others.iter().for_each(|other| network.cut_one_way(old, *other)),
        }
        let elsewhere = Admin { network: &network, endpoint: format!("{}:{PORT}", address(0, others[0])) };
        elsewhere.wait("another leader", |status| leader(status).is_some_and(|host| host != old));
        match one_way {
            false => network.heal(old),
            true => others.iter().for_each(|other| network.heal_one_way(old, *other)),
        }
        elsewhere.wait_healthy(5);
    }
    let checked = Ran::from(check.wait_with_output().expect("it ends by itself"));
    assert_eq!(checked.exit, 0, "{}{}", checked.stdout, checked.stderr);
    for node in &mut nodes {
        assert_eq!(stop(node), 0);
    }
}

/// R150. The election timeout is long, so that a busy machine cannot blur the difference.
#[test]
#[ignore = "thorough"]
fn a_dead_machine_is_replaced_before_the_election_timeout_and_a_paused_process_is_not() {
    const TIMEOUT_MS: u64 = 3_000;
    let Some(network) = Network::new("s", 3) else { return };
    let admin_at = |host: usize| Admin { network: &network, endpoint: format!("{}:{PORT}", address(0, host)) };
    let mut nodes = vec![found(&network)];
    for host in 2..=3 {
        admin_at(1).wait_healthy(host as u64 - 1);
        nodes.push(join(&network, &admin_at(1), host));
    }
    admin_at(1).wait_healthy(3);
    admin_at(1).ok(&["config", "set", &format!("raft.election_timeout={TIMEOUT_MS}ms")]);
    let leader = |status: &Value| (1..=3).find(|host| status["leader"] == json!(format!("n{host}")));
    // How long the successor of `old` has waited before its campaign, and its log.
    let successor = |old: usize| {
        let status =
            admin_at(old % 3 + 1).wait("another leader", |status| leader(status).is_some_and(|new| new != old));
        let log = std::fs::read_to_string(network.log(leader(&status).unwrap())).unwrap();
        let (_, waited) = log.rsplit_once("its election timeout (").expect("a timeout has begun the campaign");
        (waited.split(' ').next().unwrap().parse::<u64>().unwrap(), log)
    };

    let paused = leader(&admin_at(1).wait_healthy(3)).expect("a healthy cluster has a leader");
    let pid = rustix::process::Pid::from_child(&nodes[paused - 1]);
    rustix::process::kill_process(pid, rustix::process::Signal::STOP).unwrap();
    let (waited_ms, log) = successor(paused);
    assert!(waited_ms >= TIMEOUT_MS && !log.contains("its machine does not answer"), "{log}");
    rustix::process::kill_process(pid, rustix::process::Signal::CONT).unwrap();

    let dead = leader(&admin_at(1).wait_healthy(3)).expect("a healthy cluster has a leader");
    // A follower watches the machine from the first heartbeat on, which a linearizable read brings.
    for host in 1..=3 {
        admin_at(host).ok(&["scan", "k", "--node", &format!("n{host}")]);
    }
    network.cut(dead);
    let (waited_ms, log) = successor(dead);
    assert!(waited_ms < TIMEOUT_MS && log.contains(&format!("peer n{dead}: its machine does not answer")), "{log}");
}

/// R150: the followers notice the firewall while the leader still works.
#[test]
#[ignore = "thorough"]
fn a_firewall_that_begins_to_drop_tcp_does_not_make_a_paused_leader_look_dead() {
    let Some(network) = Network::new("f", 3) else { return };
    let admin = Admin { network: &network, endpoint: format!("{}:{PORT}", address(0, 1)) };
    let mut nodes = vec![found(&network)];
    for host in 2..=3 {
        admin.wait_healthy(host as u64 - 1);
        nodes.push(join(&network, &admin, host));
    }
    admin.wait_healthy(3);
    admin.ok(&["config", "set", "raft.election_timeout=2s"]);
    // A stall may have caused an election while the timeout was still short.
    admin.ok(&["leader", "transfer", "--to", "n1"]);
    assert_eq!(admin.wait_healthy(3)["leader"], "n1");
    // `ActiveOpens` of the follower's host.
    let attempts = |follower: &Child| -> u64 {
        let counters = std::fs::read_to_string(format!("/proc/{}/net/snmp", follower.id())).unwrap();
        counters.lines().rfind(|line| line.starts_with("Tcp:")).unwrap().split(' ').nth(5).unwrap().parse().unwrap()
    };
    let wait_for_attempts = |what: &str, count: u64| {
        let before: Vec<u64> = nodes[1..].iter().map(attempts).collect();
        wait_until(what, || nodes[1..].iter().zip(&before).all(|(node, before)| attempts(node) >= before + count));
    };
    wait_for_attempts("each follower tests the port of the leader", 2);
    network.drop_tcp(1);
    wait_for_attempts("a test of each follower has failed, and the next one has begun", 4);
    rustix::process::kill_process(rustix::process::Pid::from_child(&nodes[0]), rustix::process::Signal::STOP).unwrap();
    let logs = || [2, 3].map(|host| std::fs::read_to_string(network.log(host)).unwrap()).concat();
    wait_until("another node leads", || logs().contains("became leader"));
    assert!(!logs().contains("its machine does not answer"), "{}", logs());
}
