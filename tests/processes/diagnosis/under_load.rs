//! Checks and waits while a client keeps writing, and the threads that long queries get.

use std::fs;

use serde_json::{Value, json};

use crate::common::{Home, STEADY_LEADER, Writer, pipe, wait_for, wait_until};

fn follower(home: &Home) -> &'static str {
    if home.ok(&["leader"]).stdout.trim() == "n3" { "n2" } else { "n3" }
}

#[test]
fn checks_and_waits_succeed_under_a_steady_writer_and_still_notice_a_slow_member() {
    let home = Home::up(STEADY_LEADER);
    let writer = Writer::start(&home);
    let follower = follower(&home);
    // With such a disk, the follower never has the newest entry.
    home.ok(&["cluster", "fault", follower, "--slow-disk", "200ms", "--for", "10m"]);
    for check in [&["--wait", "healthy"][..], &["--check"], &["--wait", "writable", "--check"]] {
        let written = home.json(&["submit", "put", "mark", "set"])["revision"].as_u64().expect("it is written");
        let status = home.json(&[&["status"], check].concat());
        let members = status["members"].as_array().expect("it lists the members");
        assert!(members.iter().all(|member| member["applied"].as_u64() >= Some(written)), "{check:?}: {status}");
    }
    home.ok(&["cluster", "status", "--check", "--timeout", "180s"]);
    home.ok(&["member", "allow-stop", "n1", "--timeout", "180s"]);
    home.ok(&["member", "allow-stop", "n1", "--cancel"]);

    home.ok(&["cluster", "fault", follower, "--slow-disk", "2s", "--for", "10m"]);
    wait_until("a check names the slow member", || {
        let ran = home.run(&["status", "--check", "--timeout", "1s"]);
        ran.exit == 5 && ran.stderr.contains(&format!("cause: {follower} "))
    });
    home.ok(&["cluster", "heal"]);
    home.ok(&["status", "--wait", "healthy"]);

    home.ok(&["leader", "transfer", "--to", follower]);
    home.ok(&["cluster", "restart", "--rolling", "--timeout", "180s"]);
    home.ok(&["cluster", "scale", "4", "--timeout", "180s"]);
    assert_eq!(home.json(&["status", "--wait", "healthy"])["voters_reachable"], 4);
    writer.end(&home);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn sorted_scans_get_few_threads_and_a_lower_priority_than_the_event_loop() {
    const SCANS: usize = 40;
    let home = Home::alone(&[]);
    let filled = home.follow("seq 5000 | sed 's,.*,put orders/& new,' | raftctl submit -f - --timeout 180s");
    assert_eq!(filled.exit, 0, "{filled:?}");
    let pid = home.json(&["status"])["members"][0]["pid"].clone();
    let mut reader = pipe(&home, &[]);
    // Idle threads end after some seconds, which a stall of this test may exceed.
    let threads = wait_for("the threads of queries are seen", || {
        for id in 0..SCANS {
            reader.send(&json!({"id": id, "op": "scan", "prefix": "orders/", "sort": "revision", "limit": 1}));
        }
        for _ in 0..SCANS {
            let answer = reader.line();
            assert_eq!(answer["ok"], true, "{answer}");
        }
        Some(stats_of_threads(&pid, "query")).filter(|threads| !threads.is_empty())
    });
    let event_loop = niceness(&fs::read_to_string(format!("/proc/{pid}/stat")).expect("the node runs"));
    let lowered = (event_loop + 10).min(19);
    assert!(threads.iter().any(|stat| niceness(stat) == lowered), "the event loop has {event_loop}: {threads:?}");
    // A thread lowers its priority with its first scan. It gets none if another thread was faster.
    let awaits_first_scan = |stat: &str| stat.contains("(query-long)") && cpu_ticks(stat) == 0;
    let competing = threads.iter().filter(|stat| niceness(stat) != lowered && !awaits_first_scan(stat)).count();
    assert!(competing <= 2 && threads.len() <= 10, "{threads:?}");
}

/// The file `stat` of each thread of a process whose name begins with `name`.
fn stats_of_threads(pid: &Value, name: &str) -> Vec<String> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).expect("the node runs");
    let stats = threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("stat")).ok());
    stats.filter(|stat| stat.contains(&format!("({name}"))).collect()
}

fn niceness(stat: &str) -> i32 {
    field(stat, 19)
}

fn cpu_ticks(stat: &str) -> i32 {
    field(stat, 14) + field(stat, 15)
}

/// `number` counts from 1, as in proc(5).
fn field(stat: &str, number: usize) -> i32 {
    let (_, after_name) = stat.rsplit_once(") ").expect("the name is in brackets");
    after_name.split(' ').nth(number - 3).and_then(|field| field.parse().ok()).expect("the field is a number")
}
