//! Conventions of Unix tools: ignored signals stay ignored, and a stream ends when its reader is gone.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, Command, Stdio};

use crate::common::{Home, pipe, raftctl, wait_for, wait_until};

/// SIGHUP and SIGINT in a mask of signals.
const HUP_AND_INT: u64 = 0b11;

fn ignored_by(status: &str) -> u64 {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).expect("Linux shows it");
    u64::from_str_radix(mask.trim(), 16).expect("a mask") & HUP_AND_INT
}

/// Starts a command, and reads its first line. Then its stdout is closed, and its stdin stays open.
fn after_first_line(command: &mut Command, input: &str) -> Child {
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it runs");
    writeln!(child.stdin.as_mut().expect("it is piped"), "{input}").expect("it is taken");
    let line = BufReader::new(child.stdout.take().expect("it is piped")).lines().next();
    assert!(line.is_some(), "{command:?} prints a line");
    child
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn ignored_signals_stay_ignored() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "k", "v"]);
    for command in ["lock job", "cluster run --nodes 1"] {
        let ran = home.follow(&format!("trap '' HUP INT; raftctl {command} -- cat /proc/self/status"));
        assert_eq!(ignored_by(&ran.stdout), HUP_AND_INT, "{command}");
        let ran = home.follow(&format!("bash -c \"trap '' CHLD; exec raftctl {command} -- sh -c 'exit 7'\""));
        assert_eq!(ran.exit, 7, "{command}: {ran:?}");
    }
    for (command, input) in [("elect boss me", ""), ("pipe", r#"{"op":"ping"}"#), ("shell", "get k")] {
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("trap '' HUP INT; exec \"$0\" {command}"), env!("CARGO_BIN_EXE_raftctl")]);
        let mut child = after_first_line(shell.env("RAFTCTL_HOME", home.0.path()), input);
        let status = std::fs::read_to_string(format!("/proc/{}/status", child.id())).expect("it runs");
        child.kill().and_then(|()| child.wait()).expect("it can be ended");
        assert_eq!(ignored_by(&status), HUP_AND_INT, "{command}");
    }
}

#[test]
fn a_quiet_stream_ends_when_its_reader_is_gone() {
    let home = Home::alone(&[]);
    home.ok(&["submit", "put", "k", "v"]);
    let streams = [
        ("watch k --initial", ""),
        ("elect boss --observe", ""),
        ("events -f", ""),
        ("cluster logs -f", ""),
        ("log show n1 -f", ""),
        ("pipe", r#"{"op":"watch","key":"k"}"#),
        ("shell", "watch k --initial"),
    ];
    let start = |(command, input): (&'static str, &str)| {
        (command, after_first_line(&mut raftctl(home.0.path(), &command.split(' ').collect::<Vec<_>>()), input))
    };
    for (command, mut child) in streams.map(start) {
        assert!(wait_for(command, || child.try_wait().expect("it is ours")).success(), "{command}");
    }
}

#[test]
fn a_pipe_stays_on_its_cluster_and_a_file_changes_no_other_one() {
    let home = Home::alone(&["--name", "one"]);
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--name", "two"]);
    home.ok(&["context", "use", "one"]);
    let mut pipe = pipe(&home, &[]);
    let mut cluster = || pipe.ask(&serde_json::json!({"id": 1, "op": "status"}))["status"]["cluster"].clone();
    assert_eq!(cluster(), "one");
    home.ok(&["context", "use", "two"]);
    assert_eq!(cluster(), "one");
    let applied = home.follow("raftctl config export --cluster one | raftctl config apply -");
    assert!(applied.exit == 2 && applied.stderr.contains("--cluster one"), "{applied:?}");
    let unknown = home.follow("printf 'cluster: staging\\nnodes: 1\\n' | raftctl config apply -");
    assert!(unknown.exit == 2 && unknown.stderr.contains("--cluster two"), "{unknown:?}");
    assert!(home.ok(&["config", "set", "raft.election_timeout=2s"]).stderr.contains("writing to two"));
}

#[test]
fn a_watch_on_a_node_that_is_cut_off_does_not_end_as_if_nothing_had_changed() {
    let home = Home::up(&[]);
    home.ok(&["cluster", "isolate", "n2"]);
    let from = home.json(&["put", "k", "v"])["revision"].to_string();
    let ran = home.run(&["watch", "k", "--node", "n2", "--from", &from, "--timeout", "1s"]);
    assert_eq!(ran.exit, 4, "{ran:?}");
}

#[test]
fn a_watch_leaves_a_leader_that_is_cut_off() {
    let home = Home::up(&[]);
    home.ok(&["leader", "transfer", "--to", "n1"]);
    let mut pipe = pipe(&home, &[]);
    pipe.ask(&serde_json::json!({"id": 2, "op": "watch", "key": "k"}));
    home.ok(&["cluster", "isolate", "n1"]);
    home.ok(&["put", "k", "new"]);
    let waiting = std::thread::spawn(move || pipe.events(1));
    wait_until("the watch sees the change", || waiting.is_finished());
    assert_eq!(waiting.join().expect("an event arrives")[0]["value"], "new");
}

#[test]
fn a_stopped_holder_reports_a_lock_that_was_taken_away_before_its_command_exited() {
    let home = Home::alone(&[]);
    let job = r#"kill -STOP $HOLDER; raftctl delete "$RAFTCTL_LOCK_KEY"; echo $$ >"$RAFTCTL_HOME/.job""#;
    let ran = home.follow(&format!(
        r#"JOB='{job}' sh -c 'HOLDER=$$ exec raftctl lock job -- sh -c "$JOB"' &
           until [ -s "$RAFTCTL_HOME/.job" ] && ! kill -0 $(cat "$RAFTCTL_HOME/.job"); do sleep 0.05; done
           kill -CONT $!; wait $!"#
    ));
    assert_eq!(ran.exit, 5, "{ran:?}");
}
