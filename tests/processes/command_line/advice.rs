//! The errors and problems that users meet most. Each test provokes one, types the line that raftctl prints, and sees
//! the problem gone and the data kept.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::common::{Home, Ran, free_address, has_program, is_given, raftctl, wait_for, wait_until};

/// A user without rights.
const NOBODY: u32 = 65_534;

/// The commands in the first line of advice after this code.
fn advised(printed: &str, code: &str) -> String {
    let (_, rest) = printed.split_once(code).unwrap_or_else(|| panic!("no {code} in {printed}"));
    let line = rest.split_once("try:").and_then(|(_, advice)| advice.lines().next()).expect("there is advice");
    let line = &line[line.find("raftctl ").unwrap_or_else(|| panic!("no command in {printed}"))..];
    let line = [", or ", "; then "].iter().fold(line, |line, end| line.split(end).next().unwrap_or(line));
    assert!(!line.contains("--purge") && !line.contains("--fresh"), "{printed}");
    line.to_owned()
}

/// Types a line in the home, which is also the working directory.
fn typed(home: &Home, line: &str) -> Ran {
    home.follow(&format!("cd \"$RAFTCTL_HOME\"; {line}"))
}

fn works(home: &Home, line: &str) -> Ran {
    let ran = typed(home, line);
    assert_eq!(ran.exit, 0, "{line}: {ran:?}");
    ran
}

/// Types a line that fails with this code, and then its advice.
fn is_solved(home: &Home, line: &str, code: &str) {
    let ran = typed(home, line);
    assert_ne!(ran.exit, 0, "{line}: {ran:?}");
    works(home, &advised(&(ran.stderr + &ran.stdout), code));
}

fn with_data(home: Home) -> Home {
    home.ok(&["submit", "put", "colour", "green"]);
    home
}

fn assert_data(home: &Home, cluster: &str) {
    assert_eq!(home.ok(&["get", "colour", "--cluster", cluster]).stdout, "green\n");
}

#[test]
fn a_cluster_without_a_file_accepts_its_first_one_and_a_second_file_gets_its_own_cluster() {
    let home = with_data(Home::alone(&[]));
    for (file, cluster) in [("first.yaml", "demo"), ("second.yaml", "demo-2")] {
        let said = works(&home, &format!("raftctl config init {file} --name demo --nodes 1")).stderr;
        works(&home, &format!("{} -d", said[said.rfind("raftctl cluster up").expect("a next step")..].trim()));
        assert!(home.0.path().join(cluster).is_dir());
    }
    is_solved(&home, "raftctl cluster up -d second.yaml", "E0208");
    is_solved(&home, "mv first.yaml moved.yaml; raftctl cluster up -d moved.yaml", "E0208");
    assert!(!home.0.path().join("demo-3").exists(), "the second file has its cluster already");
    assert_data(&home, "demo");
}

#[test]
#[ignore = "thorough"]
fn a_cluster_that_cannot_be_created_as_typed_is_created_as_advised() {
    let home = with_data(Home::alone(&[]));
    is_solved(&home, "raftctl cluster up -d --nodes 2", "E0209");
    is_solved(&home, "raftctl snapshot save b.snap; raftctl cluster up -d --restore b.snap", "E0219");
    assert_data(&home, "demo-2");
    is_solved(&home, "raftctl get colour", "E0202");
    works(&home, "raftctl get colour");
    is_solved(&home, &format!("raftctl cluster up -d --name api --nodes 2 --set http={}", free_address()), "E0210");
    let restore = "raftctl snapshot restore b.snap --data-dir ./r --name r --listen 127.0.0.1:0 --new-cluster demo";
    is_solved(&home, restore, "E0219");
    let first = "raftctl node --bootstrap --prepare --cluster demo --name n1 --listen 127.0.0.1:0 --data-dir ./other";
    is_solved(&home, first, "E0230");
    assert_data(&home, "demo");
}

#[test]
fn a_request_without_a_majority_names_the_command_that_brings_it_back() {
    let home = with_data(Home::up(&[]));
    home.ok(&["cluster", "kill", "n1", "n2"]);
    // The note comes after 1.5 s, unless the process stalls from then until the timeout.
    let ran = home.run(&["get", "colour", "--timeout", "5s"]);
    assert!(
        ran.stderr.starts_with("2 of 3 nodes on this machine are not running"),
        "it does not wait in silence: {ran:?}"
    );
    works(&home, &advised(&ran.stderr, "E0502"));
    assert_data(&home, "demo");
}

#[test]
#[ignore = "thorough"]
fn every_fault_is_undone_by_the_advice_of_requests_and_of_the_status() {
    let home = with_data(Home::up(&[]));
    for (fault, line, code) in [
        ("kill n1; raftctl cluster pause n2", "raftctl submit put a 1 --timeout 1s", "E050"),
        ("isolate n1; raftctl cluster isolate n2", "raftctl get colour --timeout 1s", "E0502"),
        ("stop n3", "raftctl get colour --node n3 --consistency stale --timeout 300ms", "E0502"),
        // During an election, the status reports only the missing leader.
        ("kill n1; raftctl status --wait writable", "raftctl status --check", "E0702"),
        ("pause n2; raftctl status --wait writable", "raftctl status --check", "E0703"),
        ("down", "raftctl get colour", "E0502"),
    ] {
        works(&home, &format!("raftctl cluster {fault}"));
        // The advice names only the cut links of nodes that report them within 300 ms.
        let ran = wait_for("the advice covers the fault", || {
            let ran = typed(&home, line);
            assert_ne!(ran.exit, 0, "{line}: {ran:?}");
            (!fault.starts_with("isolate") || ran.stderr.contains("cluster heal n1 n2")).then_some(ran)
        });
        works(&home, &advised(&(ran.stderr + &ran.stdout), code));
        home.ok(&["status", "--wait", "healthy"]);
    }
    assert_data(&home, "demo");
}

#[test]
fn a_first_node_starts_again_with_the_line_that_created_it() {
    let home = Home::new();
    let directory = home.0.path().join("first");
    let directory = directory.to_str().expect("a path of ASCII");
    let words = ["node", "--bootstrap", "--name", "n1", "--listen", "127.0.0.1:0", "--data-dir", directory];
    for count in ["1\n", "2\n"] {
        let mut node = raftctl(home.0.path(), &words).stderr(Stdio::null()).spawn().expect("the binary runs");
        wait_until("the node answers", || {
            assert!(node.try_wait().expect("it is ours").is_none(), "the node has ended");
            home.run(&["scan", "--timeout", "1s"]).exit == 0
        });
        home.ok(&["submit", "incr", "starts"]);
        assert_eq!(home.ok(&["get", "starts"]).stdout, count);
        home.ok(&["cluster", "down"]);
        node.wait().expect("it was stopped");
    }
}

fn files_of_root(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let is_of_root = |path: &Path| path.symlink_metadata().is_ok_and(|facts| facts.uid() == 0);
    paths.flat_map(|path| if is_of_root(&path) { vec![path] } else { files_of_root(&path) }).collect()
}

#[test]
fn a_command_that_root_may_not_run_leaves_nothing_behind_and_works_for_the_owner() {
    if !is_given(rustix::process::geteuid().is_root(), "this is not root") {
        return;
    }
    // The owner may have no access to the directory of the build.
    let (home, programs) = (Home::new(), tempfile::tempdir().expect("a directory can be made"));
    let program = programs.path().join("raftctl");
    assert!(Command::new("cp").arg(env!("CARGO_BIN_EXE_raftctl")).arg(&program).status().expect("cp runs").success());
    fs::set_permissions(programs.path(), fs::Permissions::from_mode(0o755)).expect("it is ours");
    chown(home.0.path(), Some(NOBODY), Some(NOBODY)).expect("root may give files away");
    let as_owner = |line: &str| {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-ec", line]).uid(NOBODY).gid(NOBODY).current_dir(home.0.path()).env_clear();
        shell.env("PATH", format!("{}:/usr/bin:/bin", programs.path().display())).env("HOME", home.0.path());
        let ran = Ran::from(shell.output().expect("there is a shell"));
        assert_eq!(ran.exit, 0, "{line}: {ran:?}");
    };
    as_owner("export RAFTCTL_HOME=$HOME; raftctl cluster up -d --nodes 1; raftctl cluster down");
    let mut advice = String::new();
    for line in
        ["cluster start", "cluster restart", "cluster scale 2", "cluster up -d --restart-nodes", "cluster up -d"]
    {
        let ran = home.run(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(files_of_root(home.0.path()), Vec::<PathBuf>::new(), "{line}");
        advice = ran.stderr.split_once("sudo -u ").unwrap_or_else(|| panic!("{line}: {ran:?}")).1.to_owned();
    }
    as_owner(advice.split_once(' ').expect("a command follows the user").1);
}

#[test]
fn nodes_outside_of_a_container_are_not_called_down_inside_of_it() {
    let container = ["--pid", "--fork", "--mount-proc", "--net"];
    let is_possible =
        || Command::new("unshare").args(container).arg("true").output().is_ok_and(|ran| ran.status.success());
    if !has_program("unshare") || !is_given(is_possible(), "this user cannot create namespaces") {
        return;
    }
    let home = Home::alone(&[]);
    for line in ["status --timeout 300ms", "cluster start n1 --timeout 300ms"] {
        let ran = typed(&home, &format!("unshare {} raftctl {line}", container.join(" ")));
        let said = ran.stdout + &ran.stderr;
        assert!(said.contains("in another container") && !said.contains("cluster start"), "{line}: {said}");
    }
}

/// Types a write while the disk is slow, and returns the command in its advice.
fn advice_for_slow_write(home: &Home, line: &str) -> String {
    // On a busy machine, the time may be over before the write is sent. It then has no effect.
    let ran = wait_for("a write is sent, and is not answered in time", || {
        home.ok(&["cluster", "fault", "n1", "--slow-disk", "2s", "--for", "10m"]);
        Some(typed(home, &format!("{line} --timeout 1s"))).filter(|ran| ran.exit != 4)
    });
    assert_eq!(ran.exit, 6, "{ran:?}");
    home.ok(&["cluster", "heal"]);
    format!("{} --timeout 60s", advised(&ran.stderr, "error["))
}

#[test]
fn the_advice_after_an_unknown_outcome_applies_each_write_once() {
    let home = Home::alone(&[]);
    home.ok(&["put", "balance", "100"]);
    let settle = advice_for_slow_write(&home, "raftctl incr balance 10");
    assert!(settle.contains("--settle"), "{settle}");
    let outcome = works(&home, &settle).stdout;
    assert_eq!(works(&home, &settle).stdout, outcome, "the outcome is final");
    if outcome == "not applied\n" {
        works(&home, "raftctl incr balance 10 --timeout 60s");
    }
    assert_eq!(home.ok(&["get", "balance"]).stdout, "110\n");

    let session = "7".repeat(32);
    let ticket_of = |cluster_id: &str| {
        let check = crc32fast::hash(format!("{cluster_id} {session} 0").as_bytes());
        format!("{session}-0-{check:08x}")
    };
    let foreign = home.run(&["submit", "--settle", &ticket_of(&"1".repeat(32)), "--timeout", "60s"]);
    assert!(foreign.exit == 2 && foreign.stderr.contains("another cluster"), "{foreign:?}");
    let ticket = ticket_of(home.json(&["status"])["cluster_id"].as_str().expect("the cluster has an id"));
    let never_sent = format!("raftctl submit --settle {ticket} --timeout 60s");
    assert_eq!(works(&home, &never_sent).stdout, "not applied\n");

    for (key, command) in [("file", "submit -"), ("shell", "shell")] {
        let write = format!("echo 'append {key} x' | raftctl {command}");
        assert_eq!(works(&home, &advice_for_slow_write(&home, &write)).stdout, "closed\n");
        if home.run(&["get", key, "--timeout", "60s"]).exit == 3 {
            works(&home, &format!("{write} --timeout 60s"));
        }
        assert_eq!(home.ok(&["get", key]).stdout, "x\n");
    }
}

#[test]
fn the_advice_of_a_dry_run_changes_no_cluster() {
    let home = with_data(Home::alone(&[]));
    works(&home, "raftctl cluster up -d --nodes 1 --name test && raftctl context use demo");
    works(&home, r"printf 'key,value\ncolour,red\n' | gzip > 'my data.gz'");
    let state = || {
        works(
            &home,
            "for name in demo test; do raftctl scan --cluster $name; raftctl config export --cluster $name; done",
        )
        .stdout
    };
    let follow = |line: &str| {
        let said = typed(&home, line).stderr;
        let advice = said.split_once("try:").and_then(|(_, advice)| advice.lines().next()).expect("there is advice");
        works(&home, advice.split(", or ").next().unwrap_or(advice));
    };
    let before = state();
    follow("raftctl submit '-fmy data.gz' --cluster test --prefix new/ --dry-run");
    follow("raftctl config set election_timeout=2s --dry-run --cluster test");
    follow("raftctl --cluster test config set raft.election_timeout 2s --dry-run");
    follow("raftctl cluster up -d --name test --nodes 2 --dry-run");
    assert_eq!(state(), before);

    follow("RAFTCTL_CLUSTER=test raftctl submit --file='my data.gz' --prefix new/");
    assert_eq!(home.ok(&["scan", "--cluster", "test"]).stdout, "new/colour\tred\n");
    assert_eq!(home.ok(&["scan"]).stdout, "colour\tgreen\n");
}

#[test]
fn join_speaks_of_a_visible_token_only_if_it_got_one() {
    let ran = Home::new().run(&["join", "127.0.0.1:7101", "--learner"]);
    assert!(!ran.stderr.contains("warning") && ran.stderr.contains("raftctl join - --learner"), "{ran:?}");
}

#[test]
fn one_project_deletes_the_cluster_of_another_only_if_its_user_insists() {
    let home = Home::new();
    works(&home, "mkdir .a .b; echo '{cluster: demo, nodes: 1}' | tee .a/raftctl.yaml >.b/raftctl.yaml");
    works(&home, "raftctl cluster up -d .a/raftctl.yaml; raftctl put colour green");
    for (line, insist) in [
        ("up -d raftctl.yaml --fresh", "--adopt"),
        ("up -d - --fresh <raftctl.yaml", "--adopt"),
        ("up -d --fresh", "--cluster demo"),
        ("down --purge", "--cluster demo"),
    ] {
        let said = typed(&home, &format!("cd .b; raftctl cluster {line} --yes")).stderr;
        assert!(said.contains("E0208") && said.contains(insist) && !said.contains("--yes"), "{line}: {said}");
    }
    let other_name = "mkdir .c; cd .c; echo '{cluster: blog, nodes: 1}' >raftctl.yaml";
    assert!(typed(&home, &format!("{other_name}; raftctl cluster down --purge --yes")).stderr.contains("E0208"));
    assert_data(&home, "demo");
    let reset = "raftctl cluster up -d .b/raftctl.yaml --fresh";
    for (edit, exit) in [("echo '{cluster: other, nodes: 1}' >", 0), ("rm", 0), ("echo 'half edited: [' >", 2)] {
        assert_eq!(typed(&home, &format!("{edit} .a/raftctl.yaml; {reset} --dry-run")).exit, exit, "{edit}");
    }
    works(&home, &format!("{reset} --adopt --yes"));
    assert_eq!(home.run(&["get", "colour"]).exit, 3);
}

#[test]
#[ignore = "thorough"]
fn the_advised_replacement_keeps_the_options_of_the_cluster() {
    let home = Home::new();
    let options = "--set limits.max_value_size=3MiB --etcd 127.0.0.1:0";
    works(&home, &format!("echo '{{cluster: demo, nodes: 3}}' >f.yaml; raftctl cluster up -d f.yaml {options}"));
    assert_eq!(works(&home, "cat demo/overrides.yaml").stdout, include_str!("../../formats/overrides-1.yaml"));
    assert!(!works(&home, "raftctl cluster up -d").stderr.contains("differs"), "the file was not edited");
    let said = typed(&home, "raftctl cluster stop n3; rm -r demo/nodes/n3/data; raftctl cluster start n3").stderr;
    // Version 0.5.0 has not recorded the options.
    let of_older = typed(&home, "mv demo/overrides.yaml .kept; raftctl cluster start n3").stderr;
    assert!(of_older.contains("--set etcd=127.0.0.1:0 --set limits.max_value_size=3MiB"), "{of_older}");
    works(&home, "mv .kept demo/overrides.yaml");
    works(&home, &format!("{} --yes", advised(&said, "E0212")));
    works(&home, &format!("raftctl cluster diff f.yaml {options}"));
    works(&home, "raftctl cluster up -d f.yaml --etcd 127.0.0.1:0 --yes; ! grep limits demo/overrides.yaml");
}

#[test]
#[ignore = "thorough"]
fn learners_are_no_majority_that_could_replace_a_lost_voter() {
    let home = Home::new();
    let nodes = "[{name: n1}, {name: n2}, {name: n3, role: learner}]";
    works(&home, &format!("echo '{{cluster: demo, nodes: {nodes}}}' >f.yaml; raftctl cluster up -d f.yaml"));
    works(&home, "raftctl cluster down; rm -r demo/nodes/n1");
    for line in ["raftctl cluster start n1", "raftctl cluster start --timeout 2s"] {
        let said = typed(&home, line).stderr;
        assert!(said.contains("raftctl recover") && !said.contains("replace n1"), "{line}: {said}");
    }
}

#[test]
fn an_unusable_home_names_the_variable_for_another_one() {
    let said = typed(&Home::new(), "touch file; RAFTCTL_HOME=file/home raftctl cluster run -- true").stderr;
    assert!(said.contains("set RAFTCTL_HOME"), "{said}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /dev/full")]
fn a_write_whose_output_fails_says_that_it_was_applied() {
    let home = Home::alone(&[]);
    for line in ["incr count", "incr count -o json", "leases grant 1m"] {
        let ran = typed(&home, &format!("raftctl {line} >/dev/full"));
        assert!(ran.exit == 1 && ran.stderr.contains("was applied, at revision"), "{line}: {ran:?}");
    }
    assert_eq!(home.ok(&["get", "count"]).stdout, "2\n");
}
