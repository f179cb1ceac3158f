//! Ranges, leases, locks and elections on the command line, with leaders that die, holders that are paused and clusters
//! that restart.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use serde_json::{Value, json};

use crate::access::users::post;
use crate::applications::etcd::{node_dir, served_at};
use crate::common::{Home, has_program, pipe, raftctl, wait_until};

/// Command of a lock's holder: it prints its token, waits for a line of input, and exits with code 7.
const WORK: [&str; 4] = ["--", "sh", "-c", "echo $RAFTCTL_LOCK_TOKEN; read line; exit 7"];

#[test]
fn an_unset_variable_takes_no_lock() {
    let home = Home::new();
    for (words, what) in [(&["lock", "", "--", "true"][..], "is empty"), (&["lock", "job", "--"], "no command")] {
        let refused = home.run(words);
        assert!(refused.exit == 2 && refused.stderr.contains("E0101") && refused.stderr.contains(what), "{refused:?}");
    }
}

#[test]
#[ignore = "thorough"]
fn ranges_are_counted_sorted_deleted_and_still_seen_as_they_were() {
    let home = Home::alone(&[]);
    for (key, value) in [("a/1", "x"), ("a/2", "z"), ("a/3", "y"), ("b", "w")] {
        home.ok(&["submit", "put", key, value]);
    }
    let before = home.json(&["submit", "put", "a/1", "v"])["revision"].as_u64().expect("a number");
    let scan = |arguments: &[&str]| home.ok(&[&["scan"], arguments].concat()).stdout;
    assert_eq!(scan(&["a/", "--count"]), "3\n");
    assert_eq!(scan(&["--from", "a/2", "--to", "b", "--keys-only"]), "a/2\na/3\n");
    assert_eq!(scan(&["--sort", "value", "--keys-only"]), "a/1\nb\na/3\na/2\n");
    assert_eq!(scan(&["--sort", "revision", "--reverse", "--limit", "1"]), "a/1\tv\n");
    assert_eq!(scan(&["a/", "--at", &(before - 1).to_string()]), "a/1\tx\na/2\tz\na/3\ty\n");

    let plan = home.json(&["submit", "delete", "--prefix", "a/", "--dry-run"]);
    assert_eq!(plan["steps"], json!(["delete 3 keys"]));
    let deleted = home.ok(&["submit", "delete", "--prefix", "a/"]).stdout;
    assert!(deleted.trim_end().ends_with(" deleted 3"), "{deleted}");
    assert_eq!(scan(&["--keys-only"]), "b\n");
    assert_eq!(home.run(&["get", "a/1"]).exit, 3);
    assert_eq!(home.ok(&["get", "a/1", "--at", &before.to_string()]).stdout, "v\n");
    let to_come = home.run(&["scan", "--at", "1000000"]);
    assert!(to_come.exit == 2 && to_come.stderr.contains("does not exist yet"), "{to_come:?}");
    for not_set in ["--prefix", "--from"] {
        let all = home.run(&["submit", "delete", not_set, ""]);
        assert!(all.exit == 2 && all.stderr.contains("--all"), "{all:?}");
    }
    assert_eq!(scan(&["--keys-only"]), "b\n");

    // The lines of a file take effect in their order, also around one that deletes a range.
    let lines = home.0.path().join("lines");
    let many: String = (0..300).map(|number| format!("put c/{number} v\n")).collect();
    std::fs::write(&lines, format!("{many}delete --prefix c/\nput c/new v\n")).expect("it can be written");
    home.ok(&["submit", "-f", &lines.display().to_string()]);
    assert_eq!(scan(&["c/", "--keys-only"]), "c/new\n");
}

/// Reported for gocron: https://github.com/go-co-op/gocron/issues/841
/// Reported for bossbat: https://github.com/airbnb/bossbat/issues/17
#[test]
#[ignore = "thorough"]
fn a_job_that_three_machines_start_runs_once_with_the_line_of_the_manual() {
    let home = Home::alone(&[]);
    let manual = include_str!("../../../docs/develop/locks.md");
    let line = manual.lines().find(|line| line.contains("--absent")).expect("the manual has such a line");
    let line = line.replace("./nightly.sh", "echo ran");
    // The machines run the line one after the other. So a mere lock would be free each time, and the job would run
    // three times.
    let ran = [(); 3].map(|()| home.follow(&line).stdout.contains("ran\n"));
    assert_eq!(ran, [true, false, false]);
}

#[test]
fn the_keys_of_a_lease_vanish_together_unless_it_is_renewed() {
    let home = Home::alone(&[]);
    let lease = home.ok(&["leases", "grant", "3m"]).stdout.trim_end().to_owned();
    for key in ["s/a", "s/b"] {
        home.ok(&["submit", "put", key, "v", "--lease", &lease]);
    }
    let renewed = home.json(&["leases", "keep-alive", &lease, "--once"]);
    assert_eq!((&renewed["ttl_ms"], renewed.get("key_count")), (&json!(180_000), Some(&Value::Null)), "not counted");
    let shown = home.json(&["leases", "show", &lease]);
    assert_eq!((&shown["keys"], &shown["ttl_ms"]), (&json!(["s/a", "s/b"]), &json!(180_000)));
    assert!(shown["left_ms"].as_u64().is_some_and(|left| left <= 180_000), "{shown}");
    assert_eq!(home.json(&["leases", "list"])["leases"][0]["key_count"], 2);
    assert_eq!(home.ok(&["leases", "keep-alive", &lease, "--once"]).stdout, format!("{lease} 180s\n"));

    let revoked = home.json(&["leases", "revoke", &lease])["revision"].to_string();
    let gone = home.ok(&["watch", "--prefix", "s/", "--from", &revoked, "--count", "2", "-o", "json"]).stdout;
    let gone: Vec<Value> = gone.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!(gone.iter().map(|change| change["revision"].to_string()).collect::<Vec<_>>(), [&*revoked, &*revoked]);
    for arguments in [&["leases", "keep-alive", &lease][..], &["submit", "put", "s/c", "v", "--lease", &lease]] {
        let refused = home.run(arguments);
        assert!(refused.exit == 5 && refused.stderr.contains("E0519"), "{refused:?}");
    }
    // `lease` treats these names as keys, although they are also names of commands.
    home.ok(&["submit", "put", "grant", "v", "--ttl", "1h"]);
    home.ok(&["lease", "grant", "off"]);
    assert!(home.json(&["leases", "list"])["leases"].as_array().is_some_and(Vec::is_empty));
    home.ok(&["submit", "delete", "grant"]);
    let absent = home.run(&["lease", "grant", "30s"]);
    assert!(absent.exit == 3 && absent.stderr.contains("try: raftctl leases grant 30s"), "{absent:?}");
}

#[test]
#[ignore = "thorough"]
fn a_lock_goes_from_one_to_the_next_though_the_leader_dies_and_the_cluster_restarts() {
    let home = Home::up(&[]);
    let mut first = Running::start(&home, &[&["lock", "job", "--ttl", "180s"], &WORK[..]].concat());
    let token = first.number();
    let busy = home.run(&["lock", "job", "--wait", "0s", "--", "true"]);
    assert!(busy.exit == 5 && busy.stderr.contains("E0521"), "{busy:?}");
    let mut second = Running::start(&home, &[&["lock", "job", "--ttl", "180s"], &WORK[..]].concat());
    wait_until("the second one is in line", || count(&home, "job/") == 2);
    let mut third = Running::start(&home, &[&["lock", "job", "--ttl", "180s"], &WORK[..]].concat());
    wait_until("the third one is behind it", || count(&home, "job/") == 3);

    home.ok(&["cluster", "kill", "leader", "--signal", "KILL"]);
    home.ok(&["status", "--wait", "writable"]);
    assert_eq!(count(&home, "job/"), 3, "all clients have kept their places in the queue");
    assert_eq!(first.finish(), 7, "the exit code is the command's");
    let next = second.number();
    assert!(next > token, "{next} is a later token than {token}");

    home.ok(&["cluster", "stop"]);
    home.ok(&["cluster", "start"]);
    home.ok(&["status", "--wait", "writable"]);
    assert_eq!(count(&home, "job/"), 2, "the lock outlives the cluster's restart");
    assert_eq!(second.finish(), 7);
    assert!(third.number() > next);
    third.signal(Signal::TERM);
    assert_eq!(third.ended(), 128 + 15, "it was passed on");
    assert_eq!(count(&home, "job/"), 0);
    assert_eq!(home.run(&["lock", "job", "--", "/no/such/program"]).exit, 127);
}

/// Reported for Consul: https://github.com/hashicorp/consul/issues/2022
#[test]
fn a_holder_that_was_paused_for_too_long_finds_its_command_ended() {
    let home = Home::alone(&[]);
    let mut first = Running::start(&home, &[&["lock", "job", "--ttl", "6s"], &WORK[..]].concat());
    let token = first.number();
    first.signal(Signal::STOP);
    let mut second = Running::start(&home, &[&["lock", "job", "--ttl", "180s"], &WORK[..]].concat());
    assert!(second.number() > token, "the lock was free when its lease had ended");
    first.signal(Signal::CONT);
    assert_eq!(first.ended(), 5);

    // Once `raftctl lock` is killed, it neither renews the lease nor can end its command. So the command must end with
    // it.
    second.signal(Signal::KILL);
    let mut rest = String::new();
    second.output.read_to_string(&mut rest).expect("its output ends with the command");
    assert_eq!(rest, "");
}

/// Reported for Consul: https://github.com/hashicorp/consul/issues/9788
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn a_lost_lock_ends_also_processes_whose_parents_have_exited() {
    let home = Home::alone(&[]);
    // Each line of output is the id of a process: one from a shell that has exited, one in a session of its own, and
    // one that a shell starts when it is told to end.
    let script = "(sleep 600 & echo $!); setsid sh -c 'sleep 600 & echo $!; exit' & \
                  sh -c 'trap \"(sleep 600 & echo \\$!); exit\" TERM; echo 0; while :; do sleep 0.05; done'";
    let mut holder = Running::start(&home, &["lock", "job", "--", "sh", "-c", script]);
    let mut started: Vec<u64> = (0..3).map(|_| holder.number()).collect();
    let lease = home.ok(&["scan", "job/", "--keys-only"]).stdout.trim_end().rsplit('/').next().map(str::to_owned);
    home.ok(&["leases", "revoke", &lease.expect("the lock is a key")]);
    started.push(holder.number());
    assert_eq!(holder.ended(), 5);
    for process in started.into_iter().filter(|process| *process > 0) {
        let state = std::fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
        assert!(state.is_empty() || state.contains(") Z "), "{state}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn all_processes_of_a_command_have_ended_before_the_next_holder_begins() {
    let home = Home::alone(&[]);
    // The step takes a moment to end, and its shell does not wait for it.
    let job = "sh -c 'trap \"sleep 0.2; exit\" TERM; echo $$; while :; do sleep 0.05; done' & read line";
    for signal in [None, Some(Signal::TERM), Some(Signal::HUP), Some(Signal::KILL)] {
        let ttl = if signal == Some(Signal::KILL) { "4s" } else { "180s" };
        let mut holder = Running::start(&home, &["lock", "job", "--ttl", ttl, "--", "sh", "-c", job]);
        let step = holder.number();
        match signal {
            Some(signal) => holder.signal(signal),
            None => assert_eq!(holder.finish(), 0),
        }
        let state = home.run(&["lock", "job", "--", "cat", &format!("/proc/{step}/stat")]);
        assert!(state.exit == 1 || state.stdout.contains(") Z "), "{signal:?}: {state:?}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn a_job_ends_before_the_next_holder_begins_when_its_group_is_killed_or_stopped() {
    let home = Home::alone(&[]);
    // The kernel cuts this name inside a character.
    let shell = home.0.path().join("резервная");
    std::os::unix::fs::symlink("/bin/sh", &shell).expect("it can be made");
    let job = format!("setsid '{}' -c 'trap \"\" TERM; echo $$; sleep 60; true'; true", shell.display());
    let holders = [("killed", Signal::KILL), ("stopped", Signal::STOP)].map(|(name, signal)| {
        let mut command = raftctl(home.0.path(), &["lock", name, "--ttl", "6s", "--", "sh", "-c", &job]);
        let mut holder = Running::of(command.process_group(0));
        let step = holder.number();
        kill_process_group(Pid::from_child(&holder.child), signal).expect("it runs");
        (name, step, holder)
    });
    for (name, step, _) in &holders {
        let state = home.run(&["lock", name, "--", "grep", "State:", &format!("/proc/{step}/status")]);
        assert!(state.exit == 2 || state.stdout.contains("zombie"), "{name}: {state:?}");
    }
    let [_, (_, _, mut stopped)] = holders;
    stopped.signal(Signal::CONT);
    assert_eq!(stopped.ended(), 5);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs setsid")]
fn a_signal_reaches_the_command_once() {
    let home = Home::alone(&[]);
    let job = "trap 'echo term' TERM; trap 'echo usr' USR1; echo 0; while :; do sleep 0.02; done 2>/dev/null";
    // With `setsid`, the command is outside the group that gets the signal.
    for (start, to_group) in [("env", true), ("env", false), ("setsid", true)] {
        let mut command =
            raftctl(home.0.path(), &["lock", &format!("{start}{to_group}"), "--", start, "sh", "-c", job]);
        let mut holder = Running::of(command.process_group(0));
        holder.number();
        match to_group {
            true => kill_process_group(Pid::from_child(&holder.child), Signal::TERM).expect("it runs"),
            false => holder.signal(Signal::TERM),
        }
        assert_eq!(holder.line(), "term");
        for _ in 0..2 {
            holder.signal(Signal::USR1);
            assert_eq!(holder.line(), "usr", "{start} {to_group}");
        }
    }
}

#[test]
fn a_pipe_or_shell_that_is_interrupted_leaves_its_locks_to_a_program_that_still_runs() {
    let home = Home::alone(&[]);
    let start = |command: &str, lines: &str| {
        let mut running = Running::start(&home, &[command]);
        writeln!(running.child.stdin.as_mut().expect("it is piped"), "{lines}").expect("it is read");
        assert_ne!(running.line(), "");
        running
    };
    let mut pipe = start("pipe", r#"{"op":"lock","name":"job/pipe","ttl_ms":180000}"#);
    pipe.signal(Signal::INT);
    assert!(pipe.line().contains(r#""end":"interrupted""#));
    let mut shell = start("shell", "lock job/shell --ttl 180s\nwatch k");
    // The first one may come before the watch waits for it.
    wait_until("Ctrl-C ends the shell", || {
        shell.signal(Signal::INT);
        shell.child.try_wait().expect("it is ours").is_some()
    });
    assert_eq!((pipe.ended(), count(&home, "job/")), (130, 2));
}

#[test]
fn a_command_that_exits_while_its_holder_is_stopped_keeps_its_exit_code() {
    let home = Home::alone(&[]);
    let mut holder = Running::start(&home, &[&["lock", "job", "--ttl", "4s"], &WORK[..]].concat());
    holder.number();
    holder.signal(Signal::STOP);
    holder.child.stdin.as_mut().expect("it is piped").write_all(b"\n").expect("it is read");
    wait_until("the lease has expired", || count(&home, "job/") == 0);
    holder.signal(Signal::CONT);
    assert_eq!(holder.ended(), 7);
}

#[test]
fn raftctl_dies_of_the_ctrl_c_that_has_killed_its_command() {
    let home = Home::alone(&[]);
    for command in [&["lock", "job"][..], &["cluster", "run", "--nodes", "1", "--keep", "never"]] {
        let words = [command, &["--", "sh", "-c", "echo 0; exec sleep 600"]].concat();
        let mut running = Running::of(raftctl(home.0.path(), &words).process_group(0));
        running.number();
        kill_process_group(Pid::from_child(&running.child), Signal::INT).expect("it runs");
        assert_eq!(running.child.wait().expect("it ends").signal(), Some(Signal::INT.as_raw()), "{command:?}");
    }
    assert_eq!(count(&home, "job/"), 0);
    assert_eq!(home.run(&["lock", "job", "--", "sh", "-c", "kill -INT $$"]).exit, 130, "only the command got it");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn an_orphan_that_the_command_has_not_started_is_left_alone() {
    let home = Home::alone(&[]);
    let script = "(until [ -e began ]; do sleep 0.02; done; (sleep 600 & echo $!); echo 0) & \
                  exec \"$0\" lock job -- sh -c 'touch began; read line'";
    let mut shell = Command::new("sh");
    shell.args(["-c", script, env!("CARGO_BIN_EXE_raftctl")]).current_dir(home.0.path());
    let mut holder = Running::of(shell.env("RAFTCTL_HOME", home.0.path()));
    let orphan = holder.number();
    // The shell prints the id before that process has become `sleep`.
    wait_until("the orphan sleeps", || {
        std::fs::read_to_string(format!("/proc/{orphan}/stat")).is_ok_and(|state| state.contains("(sleep) "))
    });
    assert_eq!((holder.number(), holder.finish()), (0, 0));
    let state = std::fs::read_to_string(format!("/proc/{orphan}/stat")).unwrap_or_default();
    assert!(state.contains("(sleep) ") && !state.contains(") Z "), "{state}");
    let orphan = i32::try_from(orphan).ok().and_then(Pid::from_raw).expect("it is an id");
    kill_process(orphan, Signal::KILL).expect("it runs");
}

#[test]
fn locks_are_renewed_while_nobody_reads_the_output() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "large", &"v".repeat(100_000)]);
    let mut pipe = pipe(&home, &[]);
    assert_eq!(pipe.ask(&json!({"id": 0, "op": "lock", "name": "job/pipe", "ttl_ms": 6000}))["ok"], true);
    (1..=30).for_each(|id| pipe.send(&json!({"id": id, "op": "get", "key": "large"})));
    let mut shell = Running::start(&home, &["shell"]);
    let lines = b"lock job/shell --ttl 6s\nget large\nget large\n";
    shell.child.stdin.as_mut().expect("it is piped").write_all(lines).expect("it is read");
    wait_until("both hold their locks", || count(&home, "job/") == 2);
    home.ok(&["submit", "put", "clock", "v", "--ttl", "6500ms"]);
    wait_until("a lease of their length has ended", || home.run(&["get", "clock"]).exit == 3);
    assert_eq!(count(&home, "job/"), 2);
    assert!((1..=30).all(|_| pipe.line()["found"] == true));
}

#[test]
fn a_plain_key_that_blocks_a_lock_is_named() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "deploy/version", "7"]);
    let leader = home.run(&["elect", "deploy"]);
    assert!(leader.exit == 3 && leader.stdout.is_empty() && leader.stderr.contains("deploy/version"), "{leader:?}");
    assert_eq!(pipe(&home, &[]).ask(&json!({"id": 1, "op": "holder", "name": "deploy"}))["found"], false);
    let mut waiting = raftctl(home.0.path(), &["lock", "deploy"]);
    let mut waiting = Running::of(waiting.stderr(Stdio::piped()));
    let mut notes = BufReader::new(waiting.child.stderr.take().expect("it is piped")).lines();
    assert!(notes.any(|line| line.expect("it is text").contains("deploy/version")));
    // These wait directly behind a real client of the lock.
    let late = home.run(&["lock", "deploy", "--wait", "0s", "--", "true"]);
    assert!(late.exit == 5 && late.stderr.contains("deploy/version"), "{late:?}");
    let late = pipe(&home, &[]).ask(&json!({"id": 1, "op": "lock", "name": "deploy", "timeout_ms": 5000}));
    assert!(late["message"].to_string().contains("deploy/version"), "{late}");
}

#[test]
fn who_waits_for_a_lock_under_which_it_runs_is_told() {
    let home = Home::alone(&[]);
    let inner = env!("CARGO_BIN_EXE_raftctl");
    let waits = home.run(&["lock", "job", "--", "sh", "-c", &format!("'{inner}' lock job --wait 100ms -- true")]);
    assert!(waits.exit == 5 && waits.stderr.contains("holds this lock while it runs"), "{waits:?}");
    let other = home.run(&["lock", "job", "--", inner, "lock", "other", "--", "true"]);
    assert_eq!((other.exit, other.stderr.contains("holds this lock")), (0, false), "{other:?}");
}

#[test]
#[ignore = "thorough"]
fn a_command_has_ended_before_the_lease_of_a_holder_that_cannot_renew_it() {
    const TTL: Duration = Duration::from_secs(18);
    let home = Home::alone(&[]);
    let mut holder = Running::start(&home, &[&["lock", "job", "--ttl", "18s"], &WORK[..]].concat());
    holder.number();
    home.ok(&["cluster", "pause", "n1"]);
    let paused = Instant::now();
    assert_eq!(holder.ended(), 5);
    assert!(
        paused.elapsed() < TTL,
        "it ended {:?} after the last moment at which its lease was renewed",
        paused.elapsed()
    );
    home.ok(&["cluster", "resume", "n1"]);
}

#[test]
fn etcdctl_and_raftctl_exclude_each_other() {
    if !has_program("etcdctl") {
        return;
    }
    let home = Home::alone(&["--etcd", "127.0.0.1:0"]);
    let endpoint = home.json(&["status"])["members"][0]["etcd"].as_str().expect("it serves").to_owned();
    let etcdctl = |script: &str| {
        let mut command = Command::new("etcdctl");
        command.env("ETCDCTL_API", "3").env("ETCDCTL_ENDPOINTS", &endpoint);
        Running::of(command.args(["lock", "job", "--", "sh", "-c", script]))
    };
    // `etcdctl lock` gives its command no stdin.
    let end = home.0.path().join("end");
    let mut first = etcdctl(&format!("echo $ETCD_LOCK_REV; until [ -e '{}' ]; do sleep 0.02; done", end.display()));
    let token = first.number();
    assert_eq!(home.run(&["lock", "job", "--wait", "0s", "--", "true"]).exit, 5);
    let mut second = Running::start(&home, &[&["lock", "job", "--ttl", "180s"], &WORK[..]].concat());
    wait_until("raftctl waits for etcdctl", || count(&home, "job/") == 2);
    let mut third = etcdctl("echo $ETCD_LOCK_REV");
    wait_until("etcdctl waits for raftctl", || count(&home, "job/") == 3);
    std::fs::write(&end, "").expect("it can be written");
    let next = second.number();
    assert!(next > token && first.ended() == 0, "{next} comes after {token}");
    assert_eq!((count(&home, "job/"), second.finish()), (2, 7));
    assert!(third.number() > next, "a later holder has a higher token, whichever client it uses");
}

/// The leader has the entry of the first call in its log, and commits it only when the caller has given up.
#[test]
#[ignore = "thorough"]
fn a_call_for_a_lock_that_timed_out_does_not_block_the_next_one() {
    let home = Home::new();
    // Of two nodes, only the one with the longer log can be elected later.
    let options = ["--nodes", "2", "--etcd", "127.0.0.1:0", "--set", "raft.election_timeout=3s"];
    home.ok(&[&["cluster", "up", "-d"], &options[..]].concat());
    let leader = home.ok(&["leader"]).stdout.trim().to_owned();
    let follower = if leader == "n1" { "n2" } else { "n1" };
    let endpoint = served_at(&node_dir(&home, &leader));
    for lease in ["1", "2"] {
        let granted = post(&endpoint, "lease/grant", &json!({"ID": lease, "TTL": "600"}), "");
        assert_eq!(granted["ID"], lease, "{granted}");
    }
    let lock = |lease: &str| post(&endpoint, "lock/lock", &json!({"name": "bmFtZQ==", "lease": lease}), "");
    home.ok(&["cluster", "pause", follower]);
    let late = lock("1");
    assert_eq!(late["message"], "etcdserver: request timed out", "{late}");
    home.ok(&["cluster", "resume", follower]);
    home.ok(&["status", "--wait", "writable"]);
    let next = lock("2");
    assert!(next["key"].is_string(), "{next}");
    wait_until("the key of the first call is gone", || count(&home, "name/") == 1);
}

#[test]
fn the_candidate_with_the_oldest_key_leads_and_observers_see_it() {
    let home = Home::alone(&[]);
    let nobody = home.run(&["elect", "boss"]);
    assert_eq!((nobody.exit, &*nobody.stdout), (3, ""));
    let mut observer = Running::start(&home, &["elect", "boss", "--observe"]);
    assert_eq!(observer.line(), "no leader");
    // Takes part like a program with an etcd client.
    let lease = home.ok(&["leases", "grant", "3m"]).stdout.trim_end().to_owned();
    home.ok(&["submit", "put", &format!("boss/{lease}"), "other", "--lease", &lease]);
    assert!(observer.line().ends_with(" leader other"));
    let mut candidate = Running::start(&home, &["elect", "boss", "me"]);
    wait_until("the candidate waits", || count(&home, "boss/") == 2);
    assert_eq!(home.json(&["elect", "boss"])["leader"], "other");
    home.ok(&["leases", "revoke", &lease]);
    let elected = candidate.line();
    assert!(elected.starts_with("token ") && elected.ends_with(" leader me"), "{elected}");
    assert_eq!(observer.line(), elected);
    candidate.signal(Signal::INT);
    assert_eq!(candidate.ended(), 0);
    assert_eq!(observer.line(), "no leader");
    let (reader, writer) = std::io::pipe().expect("a pipe can be made");
    drop(reader);
    let unheard = raftctl(home.0.path(), &["elect", "boss", "me"]).stdout(writer).status().expect("it runs");
    assert!(unheard.success(), "{unheard:?}");
    assert_eq!(home.run(&["elect", "boss"]).exit, 3, "a leader that cannot say so resigns");
}

#[test]
fn programs_and_people_at_a_prompt_hold_locks_too() {
    let home = Home::alone(&[]);
    let mut pipe = pipe(&home, &[]);
    let first = pipe.ask(&json!({"id": 1, "op": "lock", "name": "job", "value": "me"}));
    assert_eq!(first["ok"], true, "{first}");
    let holder = pipe.ask(&json!({"id": 2, "op": "holder", "name": "job"}));
    assert_eq!((&holder["value"], &holder["token"]), (&json!("me"), &first["token"]));
    // This time also limits each write for the place in the queue, which may take seconds on a busy machine.
    let late = pipe.ask(&json!({"id": 3, "op": "lock", "name": "job", "timeout_ms": 5000}));
    assert_eq!((&late["error"], &late["code"]), (&json!("unavailable"), &json!("E0521")));
    pipe.send(&json!({"id": 4, "op": "lock", "name": "job"}));
    wait_until("the next one waits", || count(&home, "job/") == 2);
    pipe.send(&json!({"id": 5, "op": "cancel", "target": 1}));
    let mut lines = [pipe.line(), pipe.line(), pipe.line()];
    lines.sort_by_key(|line| line["id"].as_u64());
    assert_eq!((&lines[0]["end"], &lines[2]["found"]), (&json!("cancelled"), &json!(true)));
    assert!(lines[1]["token"].as_u64() > first["token"].as_u64(), "{lines:?}");
    let lease = lines[1]["lease"].clone();
    pipe.send(&json!({"id": 6, "op": "revoke", "lease": lease}));
    // On a busy machine, the lock may learn of its end before the answer arrives.
    let mut lines = [pipe.line(), pipe.line()];
    lines.sort_by_key(|line| line["id"].as_u64());
    let [lost, revoked] = lines;
    assert_eq!((&lost["id"], &revoked["ok"]), (&json!(4), &json!(true)));
    assert_eq!((&lost["end"], &lost["code"]), (&json!("lost"), &json!("E0520")));

    let mut shell = raftctl(home.0.path(), &["shell", "-o", "json"]);
    let mut shell = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("raftctl runs");
    let lines = "lock job\nlock job --wait 0s\nscan job/ --count\nunlock job\nscan job/ --count\n";
    shell.stdin.take().expect("it is piped").write_all(lines.as_bytes()).expect("it is read");
    let ended = shell.wait_with_output().expect("it ends");
    let answers: Vec<Value> =
        String::from_utf8_lossy(&ended.stdout).lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!(ended.status.code(), Some(5), "the second line failed");
    assert_eq!(
        (&answers[0]["schema"], &answers[1]["count"], &answers[2]["count"]),
        (&json!("raftctl.lock/v1"), &json!(1), &json!(0))
    );
}

fn count(home: &Home, prefix: &str) -> u64 {
    home.ok(&["scan", prefix, "--count"]).stdout.trim_end().parse().expect("a number")
}

/// A command in the background, which ends when this is dropped.
struct Running {
    child: Child,
    output: BufReader<ChildStdout>,
}

impl Running {
    fn start(home: &Home, arguments: &[&str]) -> Running {
        Running::of(&mut raftctl(home.0.path(), arguments))
    }

    fn of(command: &mut Command) -> Running {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it runs");
        let output = BufReader::new(child.stdout.take().expect("stdout is piped"));
        Running { child, output }
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.output.read_line(&mut line).expect("it can be read");
        line.trim_end().to_owned()
    }

    fn number(&mut self) -> u64 {
        let line = self.line();
        line.parse().unwrap_or_else(|_| panic!("{line:?} is a token"))
    }

    /// Tells `WORK` to end, and returns its exit code.
    fn finish(&mut self) -> i32 {
        self.child.stdin.as_mut().expect("stdin is piped").write_all(b"\n").expect("it is read");
        self.ended()
    }

    fn ended(&mut self) -> i32 {
        // `wait` would close stdin first, and `WORK` also ends with its input.
        let _input = self.child.stdin.take();
        self.child.wait().expect("it ends").code().expect("it ends by itself")
    }

    fn signal(&self, signal: Signal) {
        let pid = Pid::from_child(&self.child);
        kill_process(pid, signal).expect("it runs");
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
