//! Commands either do what they promise or refuse: a restart that would fail is refused before it begins, an upgrade
//! reaches every node however it was started, advice names the right cluster, and questions at a terminal are answered.
//!
//! The tests wait for events, never for a fixed time. Consecutive scenarios share a cluster.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use raftctl_cli::help;
use raftctl_cli_shared::base::facts::{self, Facts, Place};
use raftctl_raft::ClusterId;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::{Authority, ClientRole, SigningRequest, Subject};
use rustix::fs::{CWD, FileType, Mode, mknodat};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use unicode_width::UnicodeWidthStr as _;

use crate::common::{Home, Ran, STEADY_LEADER, Terminal, found_cluster, free_address, raftctl, wait_for, wait_until};

#[test]
#[ignore = "thorough"]
fn a_restart_that_would_fail_stops_no_node() {
    let home = Home::up(&[]);
    let nodes = home.0.path().join("demo/nodes");
    let before = pids(&home);
    grant_group_access(&nodes);
    for arguments in [&["cluster", "restart"][..], &["cluster", "restart", "n2"], &["cluster", "restart", "--rolling"]]
    {
        let refused = home.run(arguments);
        assert!(refused.exit == 1 && refused.stderr.contains("E0221"), "{arguments:?}: {refused:?}");
        assert_eq!(pids(&home), before, "{arguments:?}: nothing was stopped");
    }
    home.ok(&["submit", "put", "still", "here"]);
    // The advice in the error solves the problem.
    let refused = home.run(&["cluster", "restart", "-o", "json"]);
    let error: Value = serde_json::from_str(&refused.stderr).expect("one error");
    let advice = error["fix"].as_str().expect("it says what to try");
    assert_eq!(error["commands"], serde_json::json!([{"line": advice, "kind": "changes"}]));
    assert!(Command::new("/bin/sh").args(["-c", advice]).status().expect("a shell runs").success(), "{advice}");
    home.ok(&["cluster", "restart"]);
    assert!(pids(&home).iter().all(|pid| !before.contains(pid)));
    assert_eq!(home.ok(&["get", "still"]).stdout, "here\n");

    // As root, the command would write files that the user of the nodes cannot read.
    if rustix::process::geteuid().is_root() {
        let before = pids(&home);
        std::os::unix::fs::chown(nodes.join("n1"), Some(12_345), None).expect("root may give files away");
        let refused = home.run(&["cluster", "restart"]);
        assert!(refused.exit == 1 && refused.stderr.contains("sudo -u '#12345'"), "{refused:?}");
        assert!(!refused.stderr.contains("chown"), "{refused:?}");
        assert_eq!(pids(&home), before);
        std::os::unix::fs::chown(nodes.join("n1"), Some(0), None).expect("root may take files back");
    }
}

/// Reported for Headlamp: https://github.com/kubernetes-sigs/headlamp/issues/1628
#[test]
#[ignore = "thorough"]
fn a_node_whose_files_cannot_be_read_is_left_out_of_commands_that_others_can_answer() {
    let home = Home::up(STEADY_LEADER);
    home.ok(&["submit", "put", "k", "v"]);
    let node = home.0.path().join("demo/nodes/n2");
    let file = layout::node_file(&node);
    let intact = fs::read(&file).expect("it has a file");
    fs::write(&file, "").expect("it can be written");
    let read = home.ok(&["get", "k"]);
    assert!(read.stdout == "v\n" && read.stderr.matches("n2 was skipped").count() == 1, "{read:?}");
    home.ok(&["submit", "put", "k", "w"]);
    assert_eq!(home.json(&["status"])["writable"], true);
    fs::write(&file, intact).expect("it can be written");

    // A process that opens a pipe without a writer waits for ever, as with a disk that hangs.
    let run_file = layout::run_file(&node);
    fs::remove_file(&run_file).expect("the node runs");
    mknodat(CWD, &run_file, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0).expect("a pipe can be made");
    let read = home.ok(&["get", "k"]);
    assert!(read.stdout == "w\n" && read.stderr.contains("n2 was skipped: the disk of "), "{read:?}");
    assert_eq!(home.json(&["status"])["writable"], true);
}

#[test]
#[ignore = "thorough"]
fn an_upgrade_reaches_the_nodes_of_a_supervisor_that_runs_the_old_program() {
    let home = Home::new();
    let place = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("there is room beside the binary");
    let program = place.path().join("raftctl");
    let replace = || {
        let _ = fs::remove_file(&program);
        fs::hard_link(env!("CARGO_BIN_EXE_raftctl"), &program).expect("it lies on the same disk");
    };
    replace();
    let mut supervisor = with_program(&program, &home, &["cluster", "up", "--nodes", "3"]);
    let mut supervisor = supervisor.stderr(Stdio::null()).spawn().expect("it runs");
    wait_until("three nodes run", || pids(&home).len() == 3);
    home.ok(&["status", "--wait", "healthy", "--timeout", "180s"]);
    let before = pids(&home);
    replace();
    let restarted = wait_for("the first command has released its lock", || {
        let output = with_program(&program, &home, &["cluster", "restart", "--rolling"]).output().expect("it runs");
        (!String::from_utf8_lossy(&output.stderr).contains("E0215")).then_some(output)
    });
    assert!(restarted.status.success(), "{}", String::from_utf8_lossy(&restarted.stderr));
    let is_new = |pid: &u32| fs::read_link(format!("/proc/{pid}/exe")).is_ok_and(|path| path == program);
    let after = pids(&home);
    assert!(after.len() == 3 && after.iter().all(|pid| !before.contains(pid) && is_new(pid)), "{before:?} {after:?}");

    // After a stop, a node is a child of the supervisor when it starts again.
    home.ok(&["cluster", "stop", "n2"]);
    home.ok(&["cluster", "start", "n2"]);
    assert!(pids(&home).len() == 3 && pids(&home).iter().any(is_new));
    end(&mut supervisor);
    assert_eq!(pids(&home), [0; 0], "the supervisor still stops all nodes");
}

#[test]
#[ignore = "thorough"]
fn nodes_that_die_come_back_and_those_that_were_stopped_do_not() {
    let home = Home::up(&["--restart-nodes"]);
    let dies_and_comes_back = |node: &str| {
        let before = pid(&home, node).expect("it runs");
        home.ok(&["cluster", "kill", node]);
        wait_until(&format!("{node} runs again"), || pid(&home, node).is_some_and(|pid| pid != before));
    };
    dies_and_comes_back("n1");
    home.ok(&["cluster", "stop", "n2"]);
    // n3 dies after n2 was stopped. Once the supervisor has restarted n3, it has also decided about n2.
    dies_and_comes_back("n3");
    assert_eq!(pid(&home, "n2"), None, "it was stopped");
    home.ok(&["cluster", "start", "n2"]);
    dies_and_comes_back("n2");

    let keeper = supervisor_pid(&home).expect("a supervisor runs");
    let running = pids(&home);
    kill_process(Pid::from_raw(keeper).expect("a pid"), Signal::KILL).expect("it is ours");
    wait_until("the supervisor has ended", || supervisor_pid(&home).is_none());
    assert_eq!(pids(&home), running, "the nodes do not need it");
    home.ok(&["cluster", "up", "-d", "--restart-nodes"]);
    dies_and_comes_back("n1");
    home.ok(&["cluster", "down"]);
    assert_eq!((pids(&home).len(), supervisor_pid(&home)), (0, None));

    // The same in the foreground, where nodes are started again only if the user asks for that.
    let mut plain = raftctl(home.0.path(), &["cluster", "up"]);
    let mut plain = plain.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("raftctl runs");
    wait_until("three nodes run", || pids(&home).len() == 3);
    let refused = wait_for("the first command has released its lock", || {
        Some(home.run(&["cluster", "up", "-d", "--restart-nodes"])).filter(|ran| !ran.stderr.contains("E0215"))
    });
    assert!(refused.exit == 5 && refused.stderr.contains("E0223"), "{refused:?}");
    end(&mut plain);
    let mut reviving = raftctl(home.0.path(), &["cluster", "up", "--restart-nodes"]);
    let mut reviving = reviving.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("raftctl runs");
    wait_until("three nodes run", || pids(&home).len() == 3);
    home.ok(&["cluster", "stop", "n2"]);
    dies_and_comes_back("n3");
    assert_eq!(pid(&home, "n2"), None, "it was stopped");
    end(&mut reviving);
}

/// Reported for K9s: https://github.com/derailed/k9s/issues/109
#[test]
#[ignore = "thorough"]
fn a_name_on_the_command_line_selects_the_cluster_and_advice_repeats_it() {
    let home = Home::new();
    let port = free_address();
    let file = home.0.path().join("one.yaml");
    fs::write(&file, format!("cluster: web\nnodes:\n- name: n1\n  listen: {port}\n")).expect("it can be written");
    let file = file.to_str().expect("temporary paths are UTF-8");
    let up = home.json(&["cluster", "up", "-d", file]);
    assert_eq!((&up["cluster"], &up["made"], &up["leader"]), (&"web".into(), &true.into(), &"n1".into()), "{up}");
    home.ok(&["submit", "put", "k", "v"]);
    home.ok(&["snapshot", "save", path(&home, "web.snap")]);
    home.ok(&["cluster", "down"]);
    let up = home.json(&["cluster", "up", "-d"]);
    assert_eq!(
        (&up["cluster"], &up["made"]),
        (&"web".into(), &false.into()),
        "the only cluster was started again: {up}"
    );

    // A second cluster from the same file, while the first uses its ports.
    let copy = home.ok(&["cluster", "up", "-d", file, "--cluster", "shop", "--restore", path(&home, "web.snap")]);
    assert!(copy.stderr.contains(&format!("another cluster uses {port}")), "{copy:?}");
    assert_eq!(home.ok(&["get", "k", "--cluster", "shop"]).stdout, "v\n");
    let unclear = home.run(&["cluster", "up", file, "--cluster", "shop", "--name", "other"]);
    assert_eq!(unclear.exit, 2, "{unclear:?}");

    let stopped = home.json(&["cluster", "down", "shop"]);
    assert_eq!(stopped["nodes"][0]["outcome"], "stopped", "{stopped}");
    let fix = |arguments: &[&str]| {
        let failed = home.run(&[arguments, &["--timeout", "300ms", "-o", "json"]].concat());
        let error: Value = serde_json::from_str(&failed.stderr).unwrap_or_else(|_| panic!("{failed:?}"));
        error["fix"].as_str().unwrap_or_default().to_owned()
    };
    assert_eq!(fix(&["get", "k", "--cluster", "shop"]), "raftctl cluster up -d --cluster shop");
    assert_eq!(fix(&["cluster", "pause", "n1", "--cluster", "shop"]), "raftctl cluster start --cluster shop n1");
    let status = home.run(&["status", "--cluster", "shop", "-o", "json"]);
    let status: Value = serde_json::from_str(&status.stdout).expect("stdout has JSON although the command failed");
    let problems = status["problems"].as_array().expect("a list");
    let fixes: Vec<&str> = problems.iter().filter_map(|one| one["fix"].as_str()).collect();
    assert!(fixes.iter().any(|fix| fix.contains("raftctl cluster start --cluster shop")), "{fixes:?}");
    let start = serde_json::json!({"line": "raftctl cluster start --cluster shop n1", "kind": "changes"});
    assert!(problems.iter().any(|one| one["commands"][0] == start), "{problems:?}");
    home.ok(&["cluster", "down", "web"]);
    home.ok(&["cluster", "start", "--cluster", "shop"]);
    home.ok(&["cluster", "kill", "n1"]);
    home.ok(&["cluster", "down", "web", "--purge", "--yes"]);
    assert_eq!(fix(&["cluster", "pause", "n1"]), "raftctl cluster start n1", "the only cluster needs no name");
}

#[test]
fn files_with_values_are_readable_only_by_their_owner() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    home.ok(&["submit", "put", "secret", "value"]);
    let (snapshot, bundle, history) = (path(&home, "a.snap"), path(&home, "a.tar"), path(&home, "a.jsonl"));
    home.ok(&["snapshot", "save", snapshot]);
    fs::set_permissions(snapshot, fs::Permissions::from_mode(0o644)).expect("it is ours");
    home.ok(&["snapshot", "save", snapshot, "--force"]);
    home.ok(&["bundle", bundle, "--with-log"]);
    home.ok(&["check", "linearizable", "--count", "20", "--record", history, "--timeout", "180s"]);
    for file in [snapshot, bundle, history] {
        let mode = fs::metadata(file).expect("it was written").permissions().mode() & 0o777;
        assert_eq!(mode, 0o600, "{file}");
    }
}

#[test]
#[ignore = "thorough"]
fn a_new_backup_is_verified_before_the_oldest_of_the_same_cluster_is_removed() {
    let home = Home::alone(&[]);
    let folder = home.0.path().join("backups");
    fs::create_dir(&folder).expect("a folder can be made");
    let place = folder.to_str().expect("temporary paths are UTF-8");
    let keep = |count: &str| home.json(&["snapshot", "save", place, "--keep", count]);
    let names = || -> Vec<PathBuf> {
        let mut names: Vec<PathBuf> =
            fs::read_dir(&folder).expect("it can be listed").map(|entry| entry.expect("an entry").path()).collect();
        names.sort();
        names
    };
    let by_hand = folder.join("before-upgrade.snap");
    home.ok(&["snapshot", "save", by_hand.to_str().expect("temporary paths are UTF-8")]);
    let [foreign, leftover, unfinished] = ["", ".11.tmp", ".12.tmp"].map(|end| {
        let path = folder.join(format!("demo-20200101T000000.000Z.snap{end}"));
        fs::copy(&by_hand, &path).expect("it can be copied");
        path
    });
    fs::write(&foreign, "not a snapshot").expect("it can be written");
    let long_ago = std::time::SystemTime::now() - std::time::Duration::from_secs(7_200);
    fs::File::options().write(true).open(&leftover).and_then(|file| file.set_modified(long_ago)).expect("it is ours");

    let first = keep("2");
    assert_eq!(first["removed"], serde_json::json!([leftover]), "the file of a save that was killed");
    home.ok(&["submit", "put", "k", "v"]);
    let [second, third] = [keep("2"), keep("2")];
    assert_eq!((&second["removed"], &third["removed"]), (&serde_json::json!([]), &serde_json::json!([first["path"]])));
    let newest = Path::new(third["path"].as_str().expect("a path"));
    let kept = [&by_hand, &foreign, &unfinished, Path::new(second["path"].as_str().expect("a path")), newest];
    let mut kept = kept.map(Path::to_path_buf);
    kept.sort();
    assert_eq!(names(), kept);
    assert_eq!(fs::metadata(newest).expect("it is there").permissions().mode() & 0o777, 0o600);

    // The node cannot take a snapshot any more, and has none.
    let snapshots = home.0.path().join("demo/nodes/n1/data/snapshots");
    fs::rename(&snapshots, snapshots.with_extension("away")).expect("it can be moved");
    fs::write(&snapshots, "").expect("a file takes its place");
    let fails = |arguments: &[&str], exit: i32, code: &str| {
        let ran = home.run(&[&["snapshot", "save"], arguments].concat());
        assert!(ran.exit == exit && ran.stderr.contains(code), "{arguments:?}: {ran:?}");
        assert_eq!(names(), kept, "{arguments:?}: nothing was removed, and nothing left");
    };
    fails(&[place, "--keep", "1", "--timeout", "10s"], 4, "E05");
    fails(&[place], 2, "--keep 7");
    fails(&[newest.to_str().expect("a path"), "--keep", "1"], 2, "is not a directory");
    fails(&["missing", "--keep", "1"], 2, "does not exist");
    fails(&[place, "--keep", "0"], 2, "E0101");
    home.ok(&["cluster", "down"]);
    fails(&[place, "--keep", "1", "--timeout", "300ms"], 4, "E05");

    // Another cluster with the same name has no backups there yet.
    home.ok(&["cluster", "up", "-d", "--fresh", "--yes", "--nodes", "1"]);
    assert_eq!(keep("1")["removed"], serde_json::json!([]));
    assert_eq!(names().len(), kept.len() + 1);
}

/// As at a shutdown. Otherwise, each such backup would leave an unfinished file of its own.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn a_backup_that_a_service_manager_ends_removes_its_file() {
    let home = Home::alone(&[]);
    let folder = home.0.path().join("backups");
    fs::create_dir(&folder).expect("a folder can be made");
    let file = folder.join("demo.snap");
    // The backup waits for the node.
    home.ok(&["cluster", "pause", "n1"]);
    let words = ["snapshot", "save", file.to_str().expect("temporary paths are UTF-8")];
    let mut save = raftctl(home.0.path(), &words).stderr(Stdio::null()).spawn().expect("the binary runs");
    let status = format!("/proc/{}/status", save.id());
    wait_until("it handles SIGTERM", || {
        let status = fs::read_to_string(&status).unwrap_or_default();
        let handled = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
        let handled = handled.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or_default();
        handled & (1 << (Signal::TERM.as_raw() - 1)) != 0
    });
    kill_process(Pid::from_child(&save), Signal::TERM).expect("it is ours");
    assert_eq!(save.wait().expect("it ends").code(), Some(130));
    assert_eq!(fs::read_dir(&folder).expect("it can be listed").count(), 0);
}

#[test]
fn the_cron_line_in_the_manual_is_valid() {
    let manual =
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference/restores.md")).expect("a manual");
    let command = manual.lines().find_map(|line| line.strip_prefix("0 3 * * * ")?.strip_suffix(" >/dev/null"));
    help::command().try_get_matches_from(command.expect("it has one").split(' ')).expect("raftctl accepts it");
}

#[test]
#[ignore = "thorough"]
fn a_cluster_whose_certificates_have_expired_starts() {
    let home = Home::up(&[]);
    home.ok(&["submit", "put", "k", "v"]);
    home.ok(&["cluster", "down"]);
    let cluster = home.0.path().join("demo");
    let authority = Authority::load(&cluster.join("nodes/n1/identity")).expect("a voter has the key");
    let subject = Subject::Client { role: ClientRole::Admin, name: "cli".to_owned() };
    replace_by_expired(&authority, &subject, &cluster.join("client"));
    for name in ["n1", "n2", "n3"] {
        let node = cluster.join("nodes").join(name);
        let id = NodeFile::read(&node).expect("it has a file").id;
        replace_by_expired(&authority, &Subject::Node(id), &layout::identity_dir(&node));
    }
    home.ok(&["cluster", "up", "-d"]);
    assert_eq!(home.ok(&["get", "k"]).stdout, "v\n");
    home.ok(&["cert", "show", "--within", "30d"]);
}

#[test]
fn help_is_also_a_command_and_synonyms_work() {
    let home = Home::new();
    for (arguments, same) in [
        (&["help"][..], &["--help"][..]),
        (&["help", "cluster"], &["cluster", "--help"]),
        (&["cluster", "help", "up"], &["cluster", "up", "--help"]),
        (&["cluster", "list", "-o", "json"], &["cluster", "ls", "-o", "json"]),
    ] {
        let (ran, expected) = (home.run(arguments), home.run(same));
        assert_eq!((ran.exit, &ran.stdout), (0, &expected.stdout), "{arguments:?}: {}", ran.stderr);
    }
}

#[test]
#[ignore = "thorough"]
fn commands_that_change_something_report_it_in_json() {
    let home = Home::alone(&[]);
    let place = home.0.path().join("files");
    let place = |name: &str| place.join(name).to_str().expect("a path of ASCII").to_owned();
    let identity = place("app");
    home.ok(&["cert", "issue", "--role", "client", "--name", "app", "--out", &identity]);
    let invitation = home.json(&["token", "create"])["id"].as_str().expect("it has an id").to_owned();
    assert_eq!(home.json(&["token", "revoke", &invitation])["id"], invitation.as_str());
    let plan = home.run(&["member", "remove", "leader", "--plan"]);
    assert!(plan.stdout.starts_with("remove n1\n"), "the plan names the leader: {plan:?}");
    for (arguments, schema, outcome) in [
        (&["cluster", "scale", "2"][..], "cluster-nodes", "joined"),
        (&["member", "demote", "n2", "--yes"], "member-change", "demoted"),
        (&["member", "promote", "n2"], "member-change", "promoted"),
        (&["cluster", "scale", "1", "--yes"], "cluster-nodes", "removed"),
        (&["context", "add", "far", "--endpoint", "127.0.0.1:1", "--identity", &identity], "context", "saved"),
        (&["context", "use", "far"], "context", "used"),
        (&["context", "remove", "far"], "context", "removed"),
        (&["cert", "revoke", "app"], "revocation", ""),
        (
            &["generate", "systemd", "--data-dir", path(&home, "demo/nodes/n1"), "--out", &place("units")],
            "files-written",
            "",
        ),
    ] {
        let report = home.json(arguments);
        assert_eq!(report["schema"], format!("raftctl.{schema}/v1"), "{arguments:?}");
        let found = report["outcome"].as_str().or(report["nodes"][0]["outcome"].as_str()).unwrap_or_default();
        assert_eq!(found, outcome, "{arguments:?}: {report}");
    }
    home.ok(&["cluster", "pause", "n1"]);
    assert!(home.run(&["status"]).stdout.starts_with("cluster demo "), "the name is shown though no node answers");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn a_person_at_a_terminal_is_answered() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    let absent = at_terminal(&home, "get nokey", "");
    assert!(absent.exit == 3 && absent.stdout.contains("key `nokey` not found"), "{absent:?}");
    assert_eq!(home.run(&["get", "nokey"]).stderr, "", "scripts know it by the exit code");

    for silence in ["-q", "-o json"] {
        let asked = at_terminal(&home, &format!("member remove n1 {silence}"), "n\r");
        assert!(asked.exit != 0 && asked.stdout.contains("[y/N]"), "a question is never silent: {asked:?}");
    }

    ctrl_c_answers_a_question(&home);

    // A terminal without bracketed paste sends pasted lines at once.
    at_terminal(&home, "shell", "put a 1\rput b 2\rput c 3\rput d 4\rput e 5\r\\quit\r");
    assert_eq!(home.ok(&["scan", "--keys-only"]).stdout, "a\nb\nc\nd\ne\n");

    let mut watch = raftctl(home.0.path(), &["watch", "--prefix", "", "--from", "1"]);
    let mut watch = watch.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("raftctl runs");
    let mut line = String::new();
    let mut output = std::io::BufReader::new(watch.stdout.take().expect("stdout is piped"));
    std::io::BufRead::read_line(&mut output, &mut line).expect("changes come");
    signal(&watch, Signal::INT);
    let ended = watch.wait_with_output().expect("it ends");
    assert_eq!((ended.status.code(), ended.stderr.as_slice()), (Some(130), &b""[..]));

    home.ok(&["cluster", "pause", "n1"]);
    for (words, may_change) in [(&["get", "a"][..], false), (&["submit", "put", "a", "2"], true)] {
        let mut waiting = raftctl(home.0.path(), &[words, &["--timeout", "180s"]].concat());
        let mut waiting = waiting.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("raftctl runs");
        wait_until("it handles Ctrl-C", || catches(&waiting, Signal::INT));
        // The first one may come before the command waits for it.
        wait_until("Ctrl-C ends it", || {
            signal(&waiting, Signal::INT);
            waiting.try_wait().expect("the child is ours").is_some()
        });
        let ended = Ran::from(waiting.wait_with_output().expect("it ends"));
        assert!(ended.exit == 130 && ended.stderr.contains("was interrupted"), "{words:?}: {ended:?}");
        assert_eq!(ended.stderr.contains("will not be applied"), may_change, "{words:?}: {ended:?}");
    }
}

/// Whether a process handles this signal.
fn catches(child: &Child, signal: Signal) -> bool {
    let status = fs::read_to_string(format!("/proc/{}/status", child.id())).expect("it runs");
    let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).expect("Linux shows it");
    let caught = u64::from_str_radix(caught.trim(), 16).expect("a mask");
    caught & (1 << (signal.as_raw() - 1)) != 0
}

fn ctrl_c_answers_a_question(home: &Home) {
    let asked = Terminal::raftctl(80, home, "member remove n1");
    asked.read_until("[y/N]");
    assert_eq!(asked.interrupt().exit, 130);
    assert_eq!(home.json(&["member", "list"])["members"][0]["name"], "n1");
}

#[test]
fn ctrl_c_ends_the_wait_for_a_restarted_node_which_continues() {
    let home = Home::new();
    let file = path(&home, "demo.yaml");
    fs::write(file, "cluster: demo\nnodes: [{name: n1}, {name: n2, role: learner}]\n").expect("it can be written");
    home.ok(&["cluster", "up", "-d", file, "--timeout", "180s"]);
    // Without a leader, no restarted node becomes healthy or catches up.
    home.ok(&["cluster", "pause", "n1"]);
    for how in ["--wait", "--rolling"] {
        let restart = Terminal::raftctl(80, &home, &format!("cluster restart n2 {how}"));
        restart.read_until("started");
        let node = layout::RunFile::read(Path::new(path(&home, "demo/nodes/n2"))).expect("it runs");
        assert_eq!(restart.interrupt().exit, 130, "{how}");
        assert!(node.is_alive().expect("the system says it"), "{how}: the node belongs to no terminal");
    }
    home.ok(&["cluster", "resume", "n1"]);
    home.ok(&["status", "--wait", "healthy"]);
}

#[test]
fn a_cluster_whose_deletion_is_not_confirmed_continues_to_run() {
    let home = Home::new();
    for name in ["a", "b"] {
        home.ok(&["cluster", "up", "-d", "--nodes", "1", "--name", name]);
    }
    for (typed, running) in [("n\r", &["a", "b"][..]), ("y\rn\r", &["b"])] {
        let refused = at_terminal(&home, "cluster down --all --purge", typed);
        assert!(refused.exit == 2 && refused.stdout.contains("E0214"), "{refused:?}");
        let list = home.json(&["cluster", "ls"]);
        let clusters = list["clusters"].as_array().expect("a list").iter().filter(|cluster| cluster["running"] == 1);
        let names: Vec<&str> = clusters.filter_map(|cluster| cluster["name"].as_str()).collect();
        assert_eq!(names, running, "after {typed:?}");
    }
}

#[test]
fn top_restores_the_terminal_when_a_signal_ends_it() {
    let home = Home::alone(&[]);
    let top = Terminal::raftctl(80, &home, "top");
    top.read_until("\x1b[?1049h");
    signal(&top.process, Signal::TERM);
    let shown = top.finish().stdout;
    assert!(shown.contains("\x1b[?25h\x1b[?1049l"), "{shown}");
}

#[test]
#[ignore = "thorough"]
fn every_line_fits_the_terminal() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    for (key, value) in [("name", "値段".repeat(40)), ("👩‍💻", "a word ".repeat(9)), ("k", "v".repeat(200))] {
        home.ok(&["submit", "put", key, &value]);
    }
    for columns in [60, 80] {
        for arguments in [
            "status",
            "member list",
            "log show n1",
            "log state n1 2>/dev/null",
            "log diff n1 n1 2>/dev/null",
            "scan",
            "cluster ls",
            "explain E0503",
            "explain R47",
            "explain quorum",
            "explain leader",
            "explain vote n1",
        ] {
            let ran = at_terminal_of(columns, &home, arguments, "");
            let text = anstream::adapter::strip_str(&ran.stdout).to_string();
            assert!(text.lines().count() > 1, "{arguments}: {ran:?}");
            for line in text.lines() {
                // A tab moves to the next multiple of eight.
                let width = line.trim_end().split('\t').map(str::width).reduce(|at, next| (at / 8 + 1) * 8 + next);
                let width = width.unwrap_or(0);
                assert!(width <= columns, "{arguments} at {columns}: {line:?} has {width} columns");
            }
        }
    }
}

#[test]
#[ignore = "thorough"]
fn the_first_words_of_a_cluster_fit_the_terminal() {
    let home = Home::new();
    let cluster = Terminal::raftctl(80, &home, "cluster up --nodes 1");
    let shown = cluster.read_until("break them");
    let shown = anstream::adapter::strip_str(&shown).to_string();
    let told = shown.lines().filter(|line| line.contains("Ctrl-C") || line.contains("break them"));
    // Progress that was drawn in the same line ends with a carriage return.
    let widths = told.map(|line| line.trim_end().rsplit('\r').next().unwrap_or_default().width());
    assert!(widths.max().is_some_and(|width| width <= 80), "{shown}");
    cluster.press("\x03");
    cluster.finish();
}

#[test]
#[ignore = "thorough"]
fn commands_typed_in_a_lesson_print_as_outside_of_it() {
    let home = Home::new();
    let lesson = Terminal::raftctl(120, &home, "learn 1");
    // Answers the question, and runs the command that pauses n1.
    lesson.press("3\r\r");
    lesson.read_until("resume it with");
    let clusters = home.json(&["cluster", "ls"]);
    let name = clusters["clusters"][0]["name"].as_str().expect("the lesson has a cluster");
    let typed = format!("status\rget nokey\rcluster down\rraftctl cluster resume --cluster {name} n1\r");
    lesson.press(&typed);
    let shown = lesson.read_until("n1: resumed");
    assert!(shown.lines().any(|line| line.contains("NODE") && line.contains("PID")), "no line is broken: {shown}");
    assert!(shown.contains("key `nokey` not found") && shown.contains("is not available in a lesson"), "{shown}");
    lesson.press("q\r");
    lesson.read_until("your guesses are kept");
    lesson.finish();
}

/// Learners may change the nodes in another way than the lesson. Then only a command of theirs can help. At the end,
/// they complete the script of an exercise.
#[test]
#[ignore = "thorough"]
fn a_lesson_that_waits_takes_commands_and_ends_with_an_exercise() {
    let home = Home::new();
    let steps = "steps:\n  - do: status\n    expect: {get: colour, is: green}\n";
    let exercise = "{ask: Who leads?, script: \"cluster 3\\nelect n1\\nexpect leader …\", answer: n1, why: It won.}";
    let text = format!("lesson: Mine\ncluster: {{nodes: 1}}\n{steps}exercises: {exercise}\n");
    let file = path(&home, "mine.yaml");
    fs::write(file, text).expect("it can be written");
    let lesson = Terminal::raftctl(120, &home, &format!("learn {file}"));
    lesson.press("\r");
    lesson.read_until("The lesson waits");
    lesson.press("submit put colour green\r");
    let shown = lesson.read_until("Enter shows it");
    assert!(!shown.contains("went differently"), "{shown}");
    lesson.press("n2\rn1\r");
    let Ran { exit, stdout: rest, .. } = lesson.finish();
    assert!(rest.contains("✗ Wrong: with n2") && rest.contains("✓ Right. It won."), "{rest}");
    assert_eq!(exit, 0);
}

/// The output of a command at a terminal, into which the test types at once.
fn at_terminal(home: &Home, arguments: &str, typed: &str) -> Ran {
    at_terminal_of(80, home, arguments, typed)
}

fn at_terminal_of(columns: usize, home: &Home, arguments: &str, typed: &str) -> Ran {
    let terminal = Terminal::raftctl(columns as u16, home, arguments);
    terminal.press(typed);
    terminal.finish()
}

#[test]
fn a_backup_is_not_written_to_a_terminal() {
    let refused = at_terminal(&Home::new(), "snapshot save -", "");
    assert!(refused.stdout.contains("would damage the backup"), "{refused:?}");
}

fn with_program(program: &Path, home: &Home, arguments: &[&str]) -> Command {
    let mut command = Command::new(program);
    command.args(arguments).env("RAFTCTL_HOME", home.0.path()).stdin(Stdio::null()).stdout(Stdio::null());
    command.stderr(Stdio::piped());
    command
}

/// Replaces an identity by one that expired ten days ago.
fn replace_by_expired(authority: &Authority, subject: &Subject, directory: &Path) {
    let request = SigningRequest::create().expect("a key can be made");
    let chain = authority.sign(&request.der().expect("it is a request"), subject, &[], -10).expect("it signs");
    let expired = request.complete(&chain, &authority.certificates(), None).expect("it is an identity");
    expired.save(directory).expect("it can be replaced");
}

fn grant_group_access(place: &Path) {
    for entry in fs::read_dir(place).expect("it can be listed").flatten() {
        let mode = if entry.path().is_dir() { 0o750 } else { 0o640 };
        fs::set_permissions(entry.path(), fs::Permissions::from_mode(mode)).expect("it is ours");
        if entry.path().is_dir() {
            grant_group_access(&entry.path());
        }
    }
}

/// A path in the home. It leaks its memory, which does not matter in a short test.
fn path(home: &Home, name: &str) -> &'static str {
    Box::leak(home.0.path().join(name).display().to_string().into_boxed_str())
}

/// Process ids of the running nodes.
fn pids(home: &Home) -> Vec<u32> {
    ["n1", "n2", "n3"].iter().filter_map(|node| pid(home, node)).collect()
}

fn pid(home: &Home, node: &str) -> Option<u32> {
    let directory: PathBuf = home.0.path().join("demo/nodes").join(node);
    let run = layout::RunFile::read(&directory).ok().filter(|run| run.is_alive().unwrap_or(false))?;
    layout::is_locked(&directory).unwrap_or(false).then_some(run.pid)
}

fn supervisor_pid(home: &Home) -> Option<i32> {
    let listed = home.json(&["cluster", "ls"]);
    listed["clusters"][0]["supervisor_pid"].as_i64().and_then(|pid| i32::try_from(pid).ok())
}

fn signal(child: &Child, signal: Signal) {
    kill_process(Pid::from_child(child), signal).expect("the child is ours");
}

/// Stops a supervisor with SIGTERM, and waits for it.
fn end(supervisor: &mut Child) {
    signal(supervisor, Signal::TERM);
    let status = wait_for("it ends", || supervisor.try_wait().expect("the child is ours"));
    assert_eq!(status.code(), Some(0));
}

/// Each command that needs a cluster, with arguments.
const WITH_A_CLUSTER: &[(&str, &str)] = &[
    ("get", "a"),
    ("scan", ""),
    ("watch", "a"),
    ("submit", "-f -"),
    ("submit put", "a b"),
    ("submit append", "a b"),
    ("submit incr", "a"),
    ("submit cas", "a --absent b"),
    ("submit delete", "a"),
    ("submit lease", "a 5s"),
    ("submit txn", "-f txn.yaml"),
    ("leases list", ""),
    ("leases grant", "5s"),
    ("leases revoke", "1"),
    ("leases show", "1"),
    ("leases keep-alive", "1"),
    ("top", ""),
    ("doctor", ""),
    ("lock", "job -- true"),
    ("snapshot save", "a.snap"),
    ("restore", "--prefix a --at 1"),
    ("config view", ""),
    ("config history", ""),
    ("config set", "limits.history_changes=7"),
    ("config export", ""),
    ("config apply", "--revision 1"),
    ("pipe", ""),
    ("shell", ""),
    ("call", "1"),
    ("elect", "a b"),
    ("events", ""),
    ("cert issue", "--role admin --name a --out a"),
    ("cert revoke", "77"),
    ("cert rotate", ""),
    ("cert show", ""),
    ("leader", ""),
    ("leader transfer", ""),
    ("generate prometheus", ""),
    ("view", "--no-open"),
    ("status", ""),
    ("metrics", ""),
    ("bench", "--duration 100ms"),
    ("member list", ""),
    ("member allow-stop", "n1"),
    ("member remove", "n1 --yes"),
    ("member promote", "n1"),
    ("member demote", "n1 --yes"),
    ("leave", "n1 --yes"),
    ("token create", ""),
    ("token list", ""),
    ("token revoke", "1"),
    ("check linearizable", "--duration 100ms"),
    ("log state", "n1"),
    ("log verify", "n1"),
    ("log export", "n1"),
    ("log diff", "n1 n1"),
    ("log bisect", "n1 --until key=a"),
    ("log show", "n1"),
    ("log stat", "n1"),
    ("bundle", "a.tar"),
    ("cluster diff", ""),
    ("cluster status", ""),
    ("cluster env", ""),
    ("cluster logs", ""),
    ("cluster heal", ""),
    ("cluster fault", "n1 --late 1ms"),
    ("cluster isolate", "n1"),
    ("cluster pause", "n1"),
    ("cluster resume", "n1"),
    ("cluster start", ""),
    ("cluster restart", ""),
    ("cluster kill", "n1"),
    ("cluster scale", "1"),
    ("cluster stop", ""),
    ("cluster down", ""),
];

/// A context of another machine is selected, and one cluster is on this machine. Each command uses the selected one, or
/// is refused because it needs files or processes.
#[test]
#[ignore = "thorough"]
fn one_rule_decides_for_all_commands_which_cluster_they_mean() {
    let home = Home::new();
    found_cluster(home.0.path(), "here", 1, 1);
    let identity = home.0.path().join("ops");
    let authority = Authority::create("far", ClusterId(9)).expect("it can be made");
    authority
        .issue_client(ClientRole::Admin, "ops")
        .and_then(|issued| issued.save(&identity))
        .expect("it can be saved");
    let identity = identity.to_str().expect("a path of ASCII");
    home.ok(&["context", "add", "far", "--endpoint", "127.0.0.1:1", "--identity", identity]);
    home.ok(&["context", "use", "far"]);
    let transaction = "then: [{op: put, key: a, value: b}]\n";
    fs::write(home.0.path().join("txn.yaml"), transaction).expect("it can be written");
    let root = help::command();
    let commands = facts::commands(&root).into_iter();
    let place = |command: &clap::Command| command.get::<Facts>().map_or(Place::Elsewhere, |facts| facts.place);
    let places = commands.map(|(words, command)| (words, place(command)));
    // `cluster upgrade` can use neither of these clusters, because it needs hosts.
    for (words, place) in places.filter(|(words, place)| *place != Place::Elsewhere && words != "cluster upgrade") {
        let known = WITH_A_CLUSTER.iter().find(|(known, _)| *known == words);
        let (_, arguments) = known.unwrap_or_else(|| panic!("`{words}` is missing in the table"));
        let line: Vec<&str> =
            words.split(' ').chain(["--timeout", "200ms"]).chain(arguments.split_whitespace()).collect();
        let mut command = raftctl(home.0.path(), &line);
        let ran = Ran::from(command.current_dir(home.0.path()).output().expect("the binary runs"));
        let said = format!("{}{}", ran.stdout, ran.stderr);
        let is_refused = said.contains("`far` is not a local cluster");
        assert!(
            if is_refused { place == Place::Nodes || words == "leave" } else { said.contains("127.0.0.1:1") },
            "{words}: {ran:?}"
        );
    }
}
