//! Directories of nodes and clusters: lost, on a volume of their own, or created from a file whose cluster was renamed.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::symlink;
use std::process::{Command, Stdio};

use raftctl_storage::layout::RunFile;

use crate::common::{Home, Ran, copy, found_cluster, is_given, raftctl, wait_until};

/// Reported for YugabyteDB: https://github.com/yugabyte/yugabyte-db/issues/3058
#[test]
fn a_lost_node_is_named_at_once_and_replaced_as_advised() {
    let home = Home::up(&[]);
    let nodes = home.0.path().join("demo/nodes");
    home.ok(&["cluster", "stop", "n2"]);
    fs::remove_dir_all(nodes.join("n2")).expect("its directory can be removed");
    home.ok(&["cluster", "stop", "n3"]);
    let told = home.run(&["cluster", "up", "-d"]);
    assert_eq!((told.exit, told.stderr.contains("nodes/n2 is missing")), (1, true), "{}", told.stderr);
    assert!(told.stderr.contains("n3: started"), "the others run: {}", told.stderr);
    let advice = told.stderr.split_once("replace n2: ").expect("it says how to replace the node").1;
    let followed = home.follow(advice);
    assert_eq!(followed.exit, 0, "{advice}: {}", followed.stderr);
    home.ok(&["status", "--wait", "healthy"]);

    home.ok(&["cluster", "down"]);
    fs::write(nodes.join("n1/node.yaml"), "").expect("the file can be emptied");
    let told = home.run(&["cluster", "up", "-d"]);
    assert_eq!((told.exit, told.stderr.contains("node.yaml is empty")), (1, true), "{}", told.stderr);
    home.ok(&["submit", "put", "colour", "green"]);
}

#[test]
fn a_node_whose_directory_was_moved_exits_when_another_one_takes_its_place() {
    let home = Home::alone(&[]);
    home.ok(&["put", "colour", "green"]);
    home.ok(&["snapshot", "save", home.0.path().join("early.snap").to_str().expect("a plain path")]);
    let deleted = home.json(&["submit", "delete", "colour"])["revision"].to_string();
    let old = RunFile::read(&home.0.path().join("demo/nodes/n1")).expect("it runs");
    let fresh = r#"cd "$RAFTCTL_HOME"; raftctl cluster up -d --nodes 1 --fresh --yes --restore"#;
    let refused = home.follow(&format!("{fresh} demo/nodes --before index:{deleted}"));
    let with_logs = home.follow(&format!("{fresh} early.snap --logs demo/nodes/n1"));
    assert!(with_logs.stderr.contains("--fresh would delete demo/nodes/n1"), "{with_logs:?}");
    let advice = refused.stderr.split_once("restore that: ").unwrap_or_else(|| panic!("{refused:?}")).1;
    assert_eq!(home.follow(&format!("cd \"$RAFTCTL_HOME\"; {advice}")).exit, 0);
    fs::rename(home.0.path().join("demo/nodes"), home.0.path().join("moved")).expect("it can be moved");
    assert_eq!(home.follow(&format!("{fresh} state.snap")).exit, 0);
    wait_until("the old node has exited", || old.is_alive().is_ok_and(|is_alive| !is_alive));
    home.ok(&["status", "--wait", "healthy"]);
    assert_eq!(home.ok(&["get", "colour"]).stdout, "green\n");
}

#[test]
fn a_node_whose_directory_was_deleted_exits() {
    let home = Home::alone(&[]);
    let directory = home.0.path().join("demo/nodes/n1");
    let node = RunFile::read(&directory).expect("it runs");
    // The node may create a file meanwhile.
    wait_until("its data is deleted", || fs::remove_dir_all(directory.join("data")).is_ok());
    wait_until("it has exited", || node.is_alive().is_ok_and(|is_alive| !is_alive));
    assert!(fs::read_to_string(directory.join("node.log")).expect("it has a log").contains("was deleted"));
}

/// Debian gives its host name this address.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs a second loopback address")]
fn a_node_joins_a_member_at_another_loopback_address() {
    let home = Home::new();
    let file = home.0.path().join("demo.yaml");
    fs::write(&file, "cluster: demo\nnodes: [{name: n1, listen: '127.0.1.1:0'}]\n").expect("it can be written");
    home.ok(&["cluster", "up", "-d", file.to_str().expect("temporary paths are UTF-8")]);
    let joined = home.follow("raftctl token create | raftctl join - --prepare --listen 127.0.0.1:0");
    assert_eq!(joined.exit, 0, "{joined:?}");
}

#[test]
fn a_piped_token_for_another_cluster_does_not_start_an_old_node() {
    let home = Home::alone(&[]);
    home.ok(&["cluster", "up", "-d", "--nodes", "1", "--name", "restored"]);
    let join = r#"raftctl join - --prepare --data-dir "$RAFTCTL_HOME/demo/nodes/n1""#;
    let refused = home.follow(&format!("raftctl token create --cluster restored | {join}"));
    assert!(refused.exit == 2 && refused.stderr.contains("E0614"), "{refused:?}");
    // Editors and shells of Windows write a byte order mark.
    let mark = r#"cd "$RAFTCTL_HOME"; { printf '\357\273\277'; raftctl token create --cluster restored; } >token;"#;
    for line in [format!("{join} <token"), join.replace(" - ", " @token ")] {
        let refused = home.follow(&format!("{mark} {line}"));
        assert!(refused.exit == 2 && refused.stderr.contains("E0614"), "{line}: {refused:?}");
    }
    for own in [format!("raftctl token create --cluster demo | {join}"), format!("{join} </dev/null")] {
        let joined = home.follow(&own);
        assert!(joined.exit == 0 && joined.stderr.contains("has already joined demo as n1"), "{joined:?}");
    }
}

/// It may be on a stick or a share that is to be unmounted.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs /proc")]
fn a_cluster_in_the_background_leaves_the_directory_of_its_user() {
    let home = Home::new();
    let folder = home.0.path().join("stick");
    fs::create_dir(&folder).expect("a directory can be made");
    let run = |words: &[&str]| {
        let mut command = raftctl(home.0.path(), words);
        Ran::from(command.current_dir(&folder).env("RAFTCTL_HOME", "../state").output().expect("the binary runs"))
    };
    let started = run(&["cluster", "up", "-d", "--nodes", "1", "--restart-nodes"]);
    let is_here = |process: &fs::DirEntry| fs::read_link(process.path().join("cwd")).is_ok_and(|place| place == folder);
    let busy = fs::read_dir("/proc").expect("this is Linux").flatten().filter(is_here).count();
    let put = run(&["submit", "put", "colour", "green"]);
    let stopped = run(&["cluster", "down"]);
    assert_eq!((started.exit, put.exit, stopped.exit), (0, 0, 0), "{started:?} {put:?} {stopped:?}");
    assert_eq!(busy, 0);
}

/// `--speaks` makes this program as old as the one that somebody starts by mistake after an upgrade.
#[test]
fn a_program_that_would_misread_the_log_opens_no_directory() {
    let home = Home::alone(&[]);
    let node = home.0.path().join("demo/nodes/n1");
    let text = fs::read_to_string(node.join("node.yaml")).expect("it is there");
    assert!(text.contains("upgrade_raftctl_for_entry_version: "), "released programs refuse this key: {text}");
    home.ok(&["cluster", "stop", "n1"]);
    let refused = home.run(&["node", "--data-dir", node.to_str().expect("a path of ASCII"), "--speaks", "10"]);
    assert!(refused.exit == 2 && refused.stderr.contains("E0407"), "{refused:?}");
    assert!(refused.stderr.contains("upgrade raftctl"), "{refused:?}");
    home.ok(&["cluster", "start", "n1"]);
}

/// Reported for MySQL: https://github.com/docker-library/mysql/issues/186
/// Reported for PostgreSQL: https://github.com/canonical/postgresql-operator/issues/1336
#[test]
fn the_root_of_a_volume_is_a_data_directory_and_a_used_one_is_not() {
    let (home, volume) = (Home::new(), tempfile::tempdir().expect("a temporary folder can be made"));
    let directory = volume.path().to_str().expect("a path of ASCII");
    let mounted = Command::new("mount").args(["-t", "tmpfs", "tmpfs", directory]).output();
    if !is_given(mounted.is_ok_and(|mount| mount.status.success()), "mounting a file system needs root") {
        return;
    }
    fs::create_dir(volume.path().join("lost+found")).expect("a directory can be made");
    let words = [
        "node",
        "--bootstrap",
        "--name",
        "n1",
        "--cluster",
        "shop",
        "--data-dir",
        directory,
        "--listen",
        "127.0.0.1:0",
    ];
    let mut node = raftctl(home.0.path(), &words);
    let mut node = node.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the binary runs");
    wait_until("the node runs", || volume.path().join("run.json").exists());
    let again = home.run(&words.map(|word| if word == "shop" { "web" } else { word }));
    home.ok(&["cluster", "down", "shop", "--purge", "--yes"]);
    node.wait().expect("it was started here");
    let left: Vec<_> =
        fs::read_dir(volume.path()).expect("it is mounted").flatten().map(|one| one.file_name()).collect();
    fs::write(volume.path().join("thesis.txt"), "").expect("a file can be made");
    let used = home.run(&words);
    // Unmounts before the assertion, because a mounted folder cannot be removed.
    Command::new("umount").args(["-l", directory]).output().expect("a process that can mount can unmount");
    assert!(again.stderr.contains("start the existing node"), "{}", again.stderr);
    assert_eq!(left, ["lost+found"]);
    assert_eq!((used.exit, used.stderr.contains("thesis.txt")), (5, true), "{}", used.stderr);
}

/// After an error, the system makes a disk read-only. If a majority is lost, too, its data is all that is left.
#[test]
fn a_node_on_a_read_only_disk_can_be_scanned_for_a_recovery() {
    let (home, disk) = (Home::new(), tempfile::tempdir().expect("a temporary folder can be made"));
    let mount =
        |options: &str| Command::new("mount").args(["-t", "tmpfs", "-o", options, "tmpfs"]).arg(disk.path()).output();
    if !is_given(mount("size=100m").is_ok_and(|mount| mount.status.success()), "mounting a file system needs root") {
        return;
    }
    found_cluster(disk.path(), "shop", 3, 1_000);
    let node = disk.path().join("shop/nodes/n1");
    // The first start of a node creates this file.
    fs::write(node.join("data/lock"), "").expect("a file can be made");
    let remounted = mount("remount,ro");
    let scanned = home.run(&["recover", "scan", node.to_str().expect("a path of ASCII")]);
    // Unmounts before the assertion, because a mounted folder cannot be removed.
    Command::new("umount").arg("-l").arg(disk.path()).output().expect("a process that can mount can unmount");
    assert!(remounted.is_ok_and(|mount| mount.status.success()));
    assert_eq!(scanned.exit, 0, "{}", scanned.stderr);
}

/// Reported for mailcow: https://github.com/mailcow/mailcow-dockerized/issues/1284
/// Reported for ydotool: https://github.com/ReimuNotMoe/ydotool/issues/134
#[test]
fn a_user_who_renames_a_cluster_in_its_file_is_told_where_the_data_is() {
    let home = Home::new();
    let file = home.0.path().join("three.yaml");
    let path = file.to_str().expect("a path of ASCII");
    let write = |text: &str| fs::write(&file, text).expect("the file can be written");
    write("cluster: shop\nnodes: 1\n");
    home.ok(&["cluster", "up", "-d", path]);
    let put = home.ok(&["submit", "put", "key", "-"]);
    assert!(put.stderr.contains("-f -"), "the word is stored, and there is a hint: {}", put.stderr);
    write("cluster: store\nnodes: 1\n");
    let renamed = home.ok(&["cluster", "up", path, "--dry-run"]);
    assert!(renamed.stderr.contains("created shop before"), "{}", renamed.stderr);
    let named = home.ok(&["cluster", "up", path, "--dry-run", "--name", "web"]);
    assert!(!named.stderr.contains("shop"), "several from one file are wanted: {}", named.stderr);
}

/// Somebody copies the directory of a running cluster to try something out. The copy has the process ids, the addresses
/// and the identities of the original.
#[test]
#[ignore = "thorough"]
fn no_command_for_the_copy_of_a_cluster_reaches_the_original() {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--restart-nodes", "--nodes", "2", "--name", "prod"]);
    home.ok(&["submit", "put", "who", "prod"]);
    let before = home.json(&["status"]);
    let pids =
        |status: &serde_json::Value| [&status["members"][0]["pid"], &status["members"][1]["pid"]].map(Clone::clone);
    copy(&home.0.path().join("prod"), &home.0.path().join("try"));
    for line in [
        "submit delete --all",
        "submit put who try",
        "call 1",
        "member remove n2 --yes",
        "leader transfer",
        "config set limits.history_changes=7",
        "cluster scale 1 --yes",
        "cluster kill n1",
        "cluster pause n1",
        "cluster isolate n1",
        "cluster fault n1 --delay 1s",
        "cluster stop",
        "events",
        "cluster down",
        "cluster restart n1",
        "cluster up -d --restart-nodes --timeout 1s",
    ] {
        let words: Vec<&str> = line.split(' ').chain(["--cluster", "try"]).collect();
        let ran = home.run(&words);
        assert!(!ran.stdout.contains("prod"), "{line}: {ran:?}");
        let now = home.json(&["status", "--cluster", "prod"]);
        assert_eq!(pids(&now), pids(&before), "{line}: {ran:?}");
        assert!(now["members"].as_array().is_some_and(|members| members.len() == 2), "{line}: {ran:?}");
    }
    let mut piped = raftctl(home.0.path(), &["pipe", "--cluster", "try"]);
    let mut piped =
        piped.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    // The command may refuse before it reads.
    let _ =
        piped.stdin.take().expect("it is a pipe").write_all(b"{\"op\":\"put\",\"key\":\"who\",\"value\":\"try\"}\n");
    let piped = piped.wait_with_output().expect("it ends");
    assert!(!String::from_utf8_lossy(&piped.stdout).contains("revision"), "{piped:?}");

    let purged = home.ok(&["cluster", "down", "try", "--purge", "--yes"]);
    assert!(purged.stderr.contains(&home.0.path().join("try").display().to_string()), "it names what goes: {purged:?}");
    assert_eq!(home.ok(&["get", "who", "--cluster", "prod"]).stdout, "prod\n");
    // The original is still the original under another name.
    fs::rename(home.0.path().join("prod"), home.0.path().join("shop")).expect("it can be renamed");
    assert_eq!(home.ok(&["get", "who", "--cluster", "shop"]).stdout, "prod\n");
    home.ok(&["cluster", "kill", "n1", "--cluster", "shop"]);
}

#[test]
fn only_the_link_to_a_cluster_is_deleted_and_a_question_names_every_directory_that_goes() {
    let (home, elsewhere) = (Home::new(), tempfile::tempdir().expect("a temporary folder can be made"));
    found_cluster(home.0.path(), "prod", 1, 1);
    let (nodes, moved) = (home.0.path().join("prod/nodes"), elsewhere.path().join("n1"));
    fs::rename(nodes.join("n1"), &moved)
        .or_else(|_| {
            copy(&nodes.join("n1"), &moved);
            fs::remove_dir_all(nodes.join("n1"))
        })
        .expect("it can be moved");
    symlink(&moved, nodes.join("n1")).expect("a link can be made");
    symlink("prod", home.0.path().join("current")).expect("a link can be made");
    let removed = home.ok(&["cluster", "down", "current", "--purge", "--yes"]);
    assert!(removed.stderr.contains("prod is unchanged"), "{removed:?}");
    assert!(!home.0.path().join("current").is_symlink() && nodes.join("n1/node.yaml").exists());
    let asked = home.run(&["cluster", "down", "prod", "--purge"]);
    assert!(asked.exit != 0 && asked.stderr.contains(&moved.display().to_string()), "{asked:?}");
    fs::create_dir(elsewhere.path().join("fast")).expect("it can be made");
    symlink(elsewhere.path().join("fast"), moved.join("logs")).expect("a link can be made");
    let removed = home.ok(&["cluster", "down", "prod", "--purge", "--yes"]);
    assert!(removed.stderr.contains("fast was linked") && elsewhere.path().join("fast").exists(), "{removed:?}");
    assert!(removed.stderr.contains(&moved.display().to_string()) && !moved.exists(), "{removed:?}");
}
