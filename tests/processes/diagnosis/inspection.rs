//! `inspect` on single log files and snapshots, and the plain listing of `log show`.

use std::fs;
use std::path::{Path, PathBuf};

use raftctl_storage::layout::files::{self, Folder};

use crate::common::{Home, Reader, wait_until};

const FORMATS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/formats");
const ETCD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/etcd/3.5/m2/member");

/// A shell in which `$F` has the samples of earlier formats, and `$E` those of etcd. The node in `$N` has a segment
/// whose last two entries were replaced.
fn with_samples(home: &Home) -> Reader {
    let mut shell = home.reader();
    shell.ok(&format!("F='{FORMATS}'; E='{ETCD}'; N=$F/entries-11/closed"));
    shell
}

#[track_caller]
fn assert_prints(shell: &mut Reader, line: &str, exit: i32, parts: &[&str]) -> String {
    let (printed, code) = shell.run(line);
    let text = printed.join("\n");
    assert!(code == exit && parts.iter().all(|part| text.contains(part)), "{line}: {parts:?}: {code}\n{text}");
    text
}

/// Types the command that the last line of an inspection names.
#[track_caller]
fn follow_advice(shell: &mut Reader, printed: &str) -> String {
    let last = printed.lines().last().unwrap_or_default();
    let (_, command) = last.split_once(": raftctl ").unwrap_or_else(|| panic!("no command is named: {printed}"));
    shell.ok(&format!("raftctl {command}"))
}

fn files_below(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).expect("it is a directory").map(|entry| entry.expect("it is listed").path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

#[test]
fn each_kind_of_file_says_whose_it_is_and_how_it_ends_and_names_a_command_that_works() {
    let home = Home::alone(&[]);
    let mut shell = with_samples(&home);
    shell.ok("raftctl put colour green && raftctl snapshot save backup && raftctl log export n1 > 'an export'");
    shell.ok("cp $RAFTCTL_HOME/demo/nodes/n1/data/log/*1.seg copy; mkdir loose; cp copy loose/a; cp $E/wal/* wal");
    for (file, parts) in [
        ("$RAFTCTL_HOME/demo/nodes/n1/data/log/*1.seg", &["demo (id ", "n1 (id 1)", "|ss", "put colour = green"][..]),
        ("$RAFTCTL_HOME/demo/nodes/n1/data/snapshots/*.snap", &["demo (id ", "|ss", "colour  green"]),
        ("copy", &["its name is unknown", "n1 (id 1)", "entries      1..", "put colour = green"]),
        ("loose", &["n1 (id 1)", "put colour = green"]),
        ("backup", &["demo (id ", "all writes acknowledged before", "|ss", "colour  green"]),
        ("'an export'", &["n1 (id 1)", "|==", "put colour = green"]),
        ("wal", &["etcd member", "written      unknown", "put last = one"]),
        ("$F/etcd-3.4/snapshot.db", &["revision 9", "colour  red"]),
    ] {
        let printed = assert_prints(&mut shell, &format!("raftctl inspect {file}"), 0, parts);
        assert!(printed.contains(": no damage found") && !printed.contains("founded"), "{printed}");
        assert!(follow_advice(&mut shell, &printed).contains(if file == "wal" { "last" } else { "colour" }));
    }
    assert_prints(&mut shell, "raftctl inspect copy -v", 0, &["founded"]);
    assert_prints(&mut shell, "cp $E/snap/*.snap s; raftctl inspect s", 0, &["after entry 62, in term 3"]);
    let printed = assert_prints(&mut shell, "raftctl inspect n1 -o json", 0, &["digest_check"]);
    assert!(!printed.contains("green"), "bundles contain this, so it must have no values: {printed}");
}

#[test]
fn the_files_of_all_earlier_versions_are_intact() {
    let has_data = |path: &PathBuf| {
        path.ends_with("export.jsonl") || path.extension().is_some_and(|ending| ending == "seg" || ending == "snap")
    };
    let is_sound = |path: &PathBuf| !path.starts_with(Path::new(FORMATS).join("wrong-state"));
    let home = Home::new();
    for file in files_below(Path::new(FORMATS)).into_iter().filter(has_data).filter(is_sound) {
        let printed = home.ok(&["inspect", &file.display().to_string()]).stdout;
        assert!(printed.contains(": no damage found\n") && printed.contains("|\n  s snapshot"), "{printed}");
    }
}

#[test]
fn a_segment_in_place_is_drawn_as_in_its_node_and_a_copy_claims_no_more_than_it_knows() {
    let home = Home::new();
    let mut shell = with_samples(&home);
    let node = shell.ok("raftctl inspect $N");
    let diagram = node.lines().find(|line| line.contains("1..154  |")).expect("the node has a diagram").trim();
    assert_prints(&mut shell, "raftctl inspect $N/data/log/*1.seg", 0, &[diagram, "has replaced"]);
    assert_prints(&mut shell, "(cd $N/data/log; raftctl inspect *1.seg)", 0, &[diagram, "formats (id "]);
    shell.ok("cp $N/data/log/*1.seg copy");
    assert_prints(&mut shell, "raftctl inspect copy", 0, &["up to entry 154; unknown for later entries"]);
}

#[test]
fn a_file_that_is_truncated_changed_or_packed_is_never_called_intact() {
    let home = Home::new();
    let mut shell = with_samples(&home);
    shell.ok("cp $N/data/log/*1.seg segment; cp $F/labelled-backup/shop.snap backup; cp $F/etcd-3.4/snapshot.db etcd");
    for (make, exit, says) in [
        ("head -c 6000 segment", 0, "its end may be missing"),
        ("head -c 5987 segment", 0, "its end may be missing"),
        ("head -c 100 segment", 7, "entries      unknown"),
        ("head -c 6000 segment; printf X; tail -c +6002 segment", 7, "=!="),
        ("head -c 600 backup", 7, "s!|"),
        ("head -c 600 backup", 7, "the file ends within a block"),
        ("cat backup; head -c 90 /dev/zero", 7, "after its end"),
        ("head -n 50 $N/export.jsonl", 7, "the last line of the export is missing"),
        ("LC_ALL=C tr x y < etcd", 7, "DAMAGED"),
        ("true", 2, "file is empty"),
        ("gzip -c segment", 2, "gzip -dc ./file | raftctl inspect /dev/stdin"),
    ] {
        let printed = assert_prints(&mut shell, &format!("{{ {make}; }} > file; raftctl inspect file"), exit, &[says]);
        assert!(!printed.contains("no damage found"), "{make}: {printed}");
    }
    assert_prints(&mut shell, "gzip -dc < file | raftctl inspect /dev/stdin", 0, &["no damage found"]);
}

#[test]
fn a_file_that_was_only_identified_is_never_called_intact() {
    let home = Home::alone(&[]);
    let mut shell = with_samples(&home);
    shell.ok("raftctl put colour green && raftctl scan -o json > keys && raftctl snapshot save backup");
    assert_prints(&mut shell, "raftctl inspect backup", 0, &["backup: no damage found"]);
    assert_prints(&mut shell, "raftctl inspect n1", 0, &[": no damage found", "not checked  ", "key.pem"]);
    assert!(!shell.ok("raftctl inspect n1").contains("events.jsonl"));
    assert_prints(&mut shell, "raftctl inspect demo", 0, &["demo: no damage found"]);
    assert!(follow_advice(&mut shell, &home.reader().ok("raftctl inspect keys")).contains("colour"));
    shell.ok("raftctl cluster down; cp -R $RAFTCTL_HOME/demo/nodes/n1 node");
    for (file, make, exit, says) in [
        ("node/identity/clients.json", "echo garbage", 0, ": not checked"),
        ("node/events.jsonl", "echo garbage", 0, ": not checked"),
        ("node/data/starts", "echo garbage", 7, "never put an older copy"),
        ("node/node.yaml", r"printf '\377\0'", 7, "DAMAGED"),
        ("node/data/snapshots/c.snap.tmp", "head -c 200 backup", 0, ": not checked"),
        ("c.tmp", "head -c 200 backup", 7, "DAMAGED"),
        ("c.snap.tmp", "head -c 200 backup", 7, "DAMAGED"),
        ("cut", "head -c 50 keys", 0, "raftctl submit -f ./cut --dry-run"),
        ("users.csv", "echo key,value", 2, "users.csv --dry-run"),
    ] {
        let printed = assert_prints(&mut shell, &format!("{make} > {file}; raftctl inspect {file}"), exit, &[says]);
        assert!(!printed.contains("no damage found"), "{file}: {printed}");
    }
    for file in ["cert.pem", "key.pem"] {
        shell.ok(&format!("cp -R $RAFTCTL_HOME/demo/nodes/n1 {file}.d; echo garbage > {file}.d/identity/{file}"));
        assert_prints(&mut shell, &format!("raftctl inspect {file}.d"), 7, &["in 1 place", "damaged-node.md"]);
    }
}

#[test]
fn every_entry_of_a_directory_of_backups_is_accounted_for() {
    let home = Home::new();
    let mut shell = with_samples(&home);
    shell.ok("mkdir few many few/below; cp $F/labelled-backup/shop.snap few/good.snap; : > few/empty.snap");
    let parts = ["good.snap: no damage found", "empty.snap: not checked", "below: not checked"];
    assert_prints(&mut shell, "raftctl inspect few", 2, &parts);
    shell.ok("{ printf X; tail -c +2 few/good.snap; } > few/bad.snap");
    assert_prints(&mut shell, "raftctl inspect few -o json", 7, &["few/empty.snap", "few/bad.snap at byte 0"]);
    shell.ok("tee $(seq -f many/%g.snap 100) < few/good.snap > /dev/null; touch $(seq -f many/z%g.tmp 1000)");
    assert_prints(&mut shell, "raftctl inspect many -o json", 2, &[r#""count": 100"#, "first 1000 of its 1100"]);
}

#[test]
fn damage_is_counted_once_and_has_advice_that_fits_the_file() {
    let home = Home::new();
    let mut shell = with_samples(&home);
    shell.ok("change() { printf X | dd of=$1 bs=1 seek=$2 conv=notrunc 2> /dev/null; }");
    shell.ok("for copy in header entry vote; do cp -R $N $copy; done; cp $N/data/log/*1.seg segment");
    for (line, parts) in [
        ("change header/data/log/*1.seg 2; raftctl inspect ./header", &["in 1 place", "try:"][..]),
        ("change entry/data/log/*1.seg 4160; raftctl inspect entry/data/log/*1.seg", &["in 1 place", "try:"]),
        ("change segment 2; raftctl inspect segment", &["at byte 2", "try:"]),
        ("change vote/data/hard_state 20; raftctl inspect ./vote", &["in 1 place", "never put an older copy"]),
    ] {
        assert_prints(&mut shell, line, 7, parts);
    }
    let printed = assert_prints(&mut shell, "cp vote/data/hard_state copy; raftctl inspect copy", 7, &["one slot"]);
    assert!(!printed.contains("cleanly closed") && !printed.contains("these entries"), "{printed}");
    assert_prints(&mut shell, "touch vote/data/in-use; raftctl inspect ./vote", 0, &["not fully checked: hard_state"]);
}

#[test]
fn a_listing_warns_if_the_end_of_a_copy_may_be_missing() {
    let home = Home::new();
    let mut shell = with_samples(&home);
    for length in [6000, 5987] {
        shell.ok(&format!("head -c {length} $N/data/log/*1.seg > cut"));
        for options in ["", "--reverse", "--tail 1", "-o json"] {
            assert_prints(&mut shell, &format!("raftctl log show ./cut {options}"), 0, &["may be missing"]);
        }
        for command in ["verify", "export"] {
            assert_prints(&mut shell, &format!("raftctl log {command} ./cut"), 0, &["may be missing"]);
        }
    }
    assert!(!shell.ok("raftctl log show $N $N/export.jsonl $N/data/log/*.seg").contains("may be missing"));
}

#[test]
fn a_bundle_on_stdout_has_the_inspection_of_its_nodes() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    assert_prints(&mut shell, "raftctl bundle - | tar -xOf - raftctl-bundle/n1/inspect.json", 0, &["data-directory"]);
}

#[test]
fn an_archive_is_described_without_its_key() {
    let home = Home::new();
    let mut shell = with_samples(&home);
    let parts = ["not fully checked", "demo (id e98f", "..4", "2026-12-30T06:37:49Z", "--key-file"];
    assert_prints(&mut shell, "raftctl inspect $F/archive-1", 0, &parts);
    assert_prints(&mut shell, "raftctl inspect $F/archive-1/*/log-*", 0, &parts);
    assert_prints(&mut shell, "cp $F/archive-1/*/log-* object; raftctl inspect object", 0, &["entries      unknown"]);
    shell.ok("cp -R $F/archive-1 store; for object in store/*/log-*; do echo >> $object; done");
    assert_prints(&mut shell, "raftctl inspect store/*/log-*", 7, &["the length that its name states"]);
}

#[test]
fn every_file_of_a_node_is_known() {
    let home = Home::new();
    let mut shell = home.reader();
    shell.ok("mkdir store; printf '%064d' 7 > key");
    shell.ok(r#"printf 'cluster: demo\nnodes: 1\nbackup:\n  to: %s\n  key_file: key\n' "$PWD/store" > demo.yaml"#);
    shell.ok("raftctl cluster up -d demo.yaml && raftctl cert issue --role client --name shop --out shop");
    shell.ok("raftctl put colour green && raftctl snapshot save backup.snap");
    let node = home.0.path().join("demo/nodes/n1");
    wait_until("the node has saved its clients", || node.join("identity/clients.json").exists());
    // While the node replaces a file, it has a temporary one.
    wait_until("layout/files.rs declares every file that `raftctl inspect n1` finds", || {
        let printed = assert_prints(&mut shell, "raftctl inspect n1 -o json", 0, &["known-clients"]);
        ["foreign", "other"].iter().all(|kind| !printed.contains(&format!(r#""kind": "{kind}""#)))
    });
}

#[test]
fn every_file_of_a_node_that_the_manual_lists_is_declared() {
    let page = include_str!("../../../docs/internals/formats.md");
    let (_, section) = page.split_once("## A node's directory").expect("the page has this section");
    let rows = section.lines().take_while(|line| !line.starts_with("## ")).filter(|line| line.starts_with('|'));
    let paths: Vec<&str> = rows.filter_map(|row| row.split('`').nth(1)).collect();
    assert!(paths.len() > 20, "{paths:?}");
    for path in paths {
        let (folder, name) = match path.trim_end_matches('/').split('/').collect::<Vec<_>>()[..] {
            ["identity", name] => (Folder::Identity, name),
            ["data", name, ..] => (Folder::Data, name),
            [name] => (Folder::Node, name),
            _ => panic!("{path} is in an unknown directory"),
        };
        assert!(files::find(folder, name).is_some(), "declare {path} in layout/files.rs");
    }
}

/// Only Linux counts all private memory of a process against the limit for its data.
#[cfg(target_os = "linux")]
#[test]
fn a_state_larger_than_the_memory_is_inspected() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    let puts = r#"for n in $(seq 160); do printf '{"op":"put","key":"k%s","value":"%0500000d"}\n' $n $n; done"#;
    shell.ok(&format!("{puts} | raftctl pipe > /dev/null"));
    shell.ok("raftctl snapshot save backup.snap && raftctl put k LAST && raftctl cluster down");
    let limited = |path: &str| format!("(ulimit -d 50000; raftctl inspect {path})");
    assert_prints(&mut shell, &limited("backup.snap"), 0, &["keys         160"]);
    assert_prints(&mut shell, &limited("n1"), 0, &["with 160 keys"]);
    // For a node that recovers, `inspect` also finds out how far a replay would come.
    shell.ok("touch $RAFTCTL_HOME/demo/nodes/n1/data/recovering");
    assert_prints(&mut shell, &limited("n1"), 0, &["recoverable  up to entry"]);
}

#[test]
fn the_log_of_a_process_leads_to_its_messages_and_to_the_raft_log() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok("raftctl put colour green");
    assert_prints(&mut shell, "raftctl log show node.log", 2, &["raftctl cluster logs", "raftctl log show"]);
    shell.ok("cd $RAFTCTL_HOME/demo/nodes");
    let parts = ["the text log of a node's process", "tail -n 50 n1/node.log"];
    let printed = assert_prints(&mut shell, "raftctl log show n1/node.log", 2, &parts);
    assert!(follow_advice(&mut shell, &printed).contains("put colour = green"));
}

#[test]
fn only_the_plain_table_folds_bookkeeping_and_never_a_decision_of_a_user() {
    let home = Home::new();
    let mut shell = with_samples(&home);
    let parts = ["voters (n1 n2 n3)", "2..4  bookkeeping (1 election, 3 node starts); --all", "1KiB → 2KiB"];
    assert!(!assert_prints(&mut shell, "raftctl log show $N", 0, &parts).contains("2  2026-12-23T00:28:05.285Z"));
    for options in ["--all", "--index 1..", "--tail 200", "--limit 200", "--reverse", "--csv", "-o json"] {
        let printed = assert_prints(&mut shell, &format!("raftctl log show $N {options}"), 0, &["noop"]);
        assert!(!printed.contains("bookkeeping") && printed.lines().count() >= 160, "{options}: {printed}");
    }
}
