//! Compares what raftctl says about a cluster with what the cluster then does: whether it accepts writes, and how many
//! nodes it can lose.

use raftctl_kv::codec::Settings;
use raftctl_raft::{Config, Member, StorageId};
use raftctl_storage::bootstrap::{self, Bootstrap};
use raftctl_storage::layout::{self, NodeFile};
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use serde_json::{Value, json};

use crate::common::{Home, wait_for, wait_until};

const NODES: [&str; 3] = ["n1", "n2", "n3"];

fn status(home: &Home) -> Value {
    serde_json::from_str(&home.run(&["status", "-o", "json"]).stdout).expect("status prints JSON, whatever is wrong")
}

fn standing(status: &Value, node: &str) -> Value {
    let voters = status["judgement"]["voters"].as_array().expect("a list");
    voters.iter().find(|voter| voter["name"] == node).map_or(Value::Null, |voter| voter["standing"].clone())
}

#[test]
#[ignore = "thorough"]
fn a_voter_that_is_cut_off_does_not_count_and_the_last_healthy_follower_is_not_restarted() {
    // With the default, a stall of a busy machine causes an election, and the nodes change their roles.
    let home = Home::up(&["--set", "raft.election_timeout=3s"]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    wait_until("all are connected", || status(&home)["tolerates_failures"] == 1);
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    let others: Vec<&str> = NODES.into_iter().filter(|node| *node != leader).collect();
    let [healthy, cut] = others[..] else { panic!("two follow") };
    home.ok(&["cluster", "isolate", healthy, "--from", cut]);
    let text = home.ok(&["status", "-v"]).stdout;
    let told =
        ["failure tolerance: 0", "keeping up: 3 of 3", &format!("{} and {} are not connected", others[0], others[1])];
    assert!(told.iter().all(|part| text.contains(part)), "{text}");
    home.ok(&["cluster", "heal"]);
    home.ok(&["cluster", "isolate", cut]);
    let seen = wait_for("the leader misses it", || Some(status(&home)).filter(|seen| standing(seen, cut) == "silent"));
    let told = ["writable", "voters", "voters_reachable", "tolerates_failures"].map(|field| seen[field].clone());
    assert_eq!(told, [json!(true), json!(3), json!(2), json!(0)], "{seen}");
    let text = home.ok(&["status", "-v"]).stdout;
    assert!(
        text.contains("failure tolerance: 0") && text.contains(&format!("not {cut}, which is not connected")),
        "{text}"
    );
    let metrics = home.ok(&["metrics", &leader]).stdout;
    assert!(metrics.contains("raftctl_can_lose_voters"), "{metrics}");

    let refused = home.run(&["cluster", "restart", healthy, "--rolling"]);
    assert!(refused.exit == 5 && refused.stderr.contains("error[E1001]"), "{refused:?}");
    let refused = home.run(&["leader", "transfer", "--to", cut]);
    assert!(refused.exit == 4 && refused.stderr.contains("it is not connected to the leader"), "{refused:?}");
    home.ok(&["submit", "put", "k", "v"]);

    home.ok(&["cluster", "kill", healthy]);
    assert_ne!(home.run(&["submit", "put", "k", "w", "--timeout", "2s"]).exit, 0, "it said so");
    let seen = wait_for("there is no leader", || Some(status(&home)).filter(|seen| seen["leader"].is_null()));
    assert_eq!((&seen["writable"], &seen["judgement"]["takes_writes"]), (&json!(false), &json!(false)), "{seen}");
    assert_eq!(home.run(&["status"]).exit, 0, "a node answers");
    home.ok(&["cluster", "heal"]);
    home.ok(&["cluster", "start", healthy]);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
}

#[test]
#[ignore = "thorough"]
fn a_stopped_cluster_says_who_votes_by_its_newest_configuration() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "scale", "5"]);
    home.ok(&["cluster", "scale", "3", "--yes"]);
    home.ok(&["cluster", "down"]);
    let ran = home.run(&["status", "-o", "json"]);
    assert_eq!(ran.exit, 4, "no node answers");
    let seen: Value = serde_json::from_str(&ran.stdout).expect("stdout has JSON although the command failed");
    let told = ["voters", "quorum", "writable"].map(|field| seen[field].clone());
    assert_eq!(told, [json!(3), json!(2), json!(false)], "{seen}");
    let roles: Vec<&Value> = seen["members"].as_array().expect("a list").iter().map(|one| &one["role"]).collect();
    assert_eq!(roles, [&json!("voter"); 3], "{seen}");
}

/// The disk is not full: the nodes are configured to keep more of it free than there is.
#[test]
#[ignore = "thorough"]
fn a_full_disk_is_said_to_take_deletions_and_no_other_writes() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "down"]);
    let directories = NODES.map(|node| home.0.path().join("demo/nodes").join(node));
    let free = layout::disk_free_bytes(home.0.path()).expect("a disk says how much is free");
    let settings = Settings { max_pending_bytes: free / 3, ..Settings::default() };
    let files = directories.clone().map(|directory| NodeFile::read(&directory).expect("it has run"));
    let member = |file: &NodeFile| Member {
        id: file.id,
        name: file.name.clone(),
        address: file.advertise.clone(),
        storage: StorageId(u128::from(file.id.0)),
    };
    let config = Config::of(files.iter().map(member).collect(), Vec::new());
    for (directory, file) in directories.iter().zip(&files) {
        std::fs::remove_dir_all(layout::data_dir(directory)).expect("it has stopped");
        let founding = Bootstrap {
            cluster_id: file.cluster_id,
            node: file.id,
            storage: StorageId(u128::from(file.id.0)),
            config: config.clone(),
            settings: settings.clone(),
            wall_ms: 0,
        };
        bootstrap::bootstrap(directory, &founding).expect("data can be founded");
    }
    home.ok(&["cluster", "start"]);
    let seen = wait_for("a leader that knows its disk", || {
        let seen = status(&home);
        let is_told = seen["problems"].as_array().is_some_and(|all| all.iter().any(|one| one["code"] == "E0713"));
        Some(seen).filter(|seen| is_told && !seen["leader"].is_null())
    });
    let judged = ["takes_writes", "takes_reads", "can_lose"].map(|field| seen["judgement"][field].clone());
    assert_eq!((&seen["writable"], judged), (&json!(false), [json!(false), json!(true), json!(0)]), "{seen}");
    let problems = seen["problems"].as_array().expect("a list");
    let full = problems.iter().find(|one| one["code"] == "E0713").expect("it was there");
    assert!(full["message"].as_str().is_some_and(|message| message.contains("MiB free, but it needs")));

    wait_until("the time is over, and the cause is known", || {
        let waited = home.run(&["status", "--wait", "writable", "--timeout", "1s"]);
        assert_ne!(waited.exit, 0, "{waited:?}");
        waited.exit == 5 && waited.stderr.contains("its disk is nearly full")
    });
    let refused = home.run(&["submit", "put", "k", "v"]);
    assert!(refused.exit == 4 && refused.stderr.contains("E0515"), "{refused:?}");
    home.ok(&["submit", "delete", "k"]);
}

/// The memory limit is set just above what the node uses, so the test needs no large data.
/// Reported for etcd: https://github.com/etcd-io/etcd/issues/14362
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn a_node_with_little_memory_takes_deletions_alone_until_it_may_have_more() {
    const SPARE: u64 = 12 << 20;
    if std::env::var_os("PORTABLE_RAFTCTL").is_some() {
        return eprintln!("skipped: only Linux tells a node how much memory is left");
    }
    let home = Home::alone(&[]);
    let pid = status(&home)["members"][0]["pid"].as_i64().expect("it runs");
    let told = std::fs::read_to_string(format!("/proc/{pid}/status")).expect("it runs");
    let size = told.lines().find_map(|line| line.strip_prefix("VmSize:")).expect("all processes have one");
    let size: u64 = size.trim().trim_end_matches(" kB").parse().expect("a number");
    let pid = Pid::from_raw(i32::try_from(pid).expect("ids are small"));
    let limit = |current| prlimit(pid, Resource::As, Rlimit { current, maximum: None }).expect("it is ours");
    home.ok(&["submit", "put", "k", "v"]);
    limit(Some(size * 1_024 + SPARE));
    let seen = wait_for("it is said", || Some(status(&home)).filter(|seen| seen["writable"] == false));
    let problems = seen["problems"].to_string();
    assert!(problems.contains("E0624") && problems.contains("`ulimit -v` allows"), "{problems}");
    let refused = home.run(&["submit", "put", "k", "w"]);
    assert!(refused.exit == 4 && refused.stderr.contains("E0522"), "{refused:?}");
    assert_eq!(home.ok(&["get", "k"]).stdout, "v\n");
    home.ok(&["submit", "delete", "k"]);
    limit(None);
    wait_until("it takes writes again", || status(&home)["writable"] == true);
    home.ok(&["submit", "put", "k", "w"]);

    limit(Some(size * 1_024 + SPARE));
    wait_until("it is said again", || status(&home)["writable"] == false);
    let data = seen["members"][0]["data_dir"].as_str().expect("it is local");
    let second = home.run(&["node", "--data-dir", data.trim_end_matches("/data")]);
    assert!(second.stderr.contains("E0604") && !second.stderr.contains("killed"), "{second:?}");
    home.ok(&["cluster", "kill", "n1"]);
    let problems = status(&home)["problems"].to_string();
    assert!(problems.contains("killed for lack of memory") && problems.contains("give it at least"), "{problems}");
    home.ok(&["cluster", "start", "n1"]);
    home.ok(&["cluster", "stop", "n1"]);
    assert!(!status(&home)["problems"].to_string().contains("memory"), "a node that has stopped was not killed");
}
