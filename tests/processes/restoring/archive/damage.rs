//! Wrong states in snapshots, backups and archives, and damaged files of a running node.

use std::os::unix::fs::FileExt as _;

use raftctl_kv::codec::checks::{CheckRecord, DistrustedRange};
use raftctl_raft::Index;
use raftctl_storage::check_record;
use raftctl_storage::disk::RealDisk;

use super::*;

const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/formats/wrong-state");

const DATA: &str = "$RAFTCTL_HOME/demo/nodes/n1/data";

impl Site {
    fn prints(&self, line: &str, parts: &[&str]) {
        let printed = self.ok(&format!("({line}) 2>&1"));
        assert!(parts.iter().all(|part| printed.contains(part)), "{line} {parts:?}: {printed}");
    }

    fn data_file(&self, pattern: &str) -> PathBuf {
        self.ok(&format!("ls -d {DATA}/{pattern} | tail -1")).trim().into()
    }

    fn damage(&self, pattern: &str, offset: u64) {
        let file = fs::File::options().write(true).open(self.data_file(pattern)).unwrap();
        file.write_all_at(b"damage", offset).unwrap();
    }

    fn check_files_until(&self, code: &str) {
        self.ok(&format!("echo {{}} > {DATA}/file-check.json"));
        wait_until(code, || self.run("raftctl status 2>&1").stdout.contains(code));
    }
}

/// Version 0.4.0 wrote the samples after `balance=1000` had become `balance=9000` in its memory.
#[test]
fn a_wrong_snapshot_is_not_intact_and_does_not_block_its_archive() {
    let site = Site::new(1, "");
    for command in ["snapshot verify", "inspect"] {
        assert_eq!(site.run(&format!("raftctl {command} {SAMPLES}/backup.snap")).exit, 7, "{command}");
    }
    let parts = ["balance=1000", "105@2", "already wrong when it was uploaded"];
    site.prints(&format!("raftctl snapshot show {SAMPLES}/archive --items"), &parts);
}

#[test]
fn an_unverified_backup_says_so_and_displaces_no_other() {
    let site = Site::new(1, "");
    site.ok(&format!("cp {SAMPLES}/unverified.snap copy"));
    site.fails("raftctl snapshot verify copy", &["E0767"]);
    site.prints("raftctl inspect copy", &["UNVERIFIED"]);
    site.prints("raftctl snapshot show copy -o json | tr -d ' '", &[r#""unverified":true"#]);
    site.prints("raftctl cluster up -d --nodes 1 --restore copy && raftctl get a", &["E0767", "balance="]);

    site.ok("mkdir kept; raftctl snapshot save kept --keep 2; raftctl snapshot save kept --keep 2");
    let listed = site.ok("ls kept/*");
    let (verified, marked) = listed.trim().split_once('\n').unwrap();
    raftctl_storage::snapshot_file::label::mark_unverified(&site.path(marked)).unwrap();
    site.ok(&format!("raftctl snapshot save kept --keep 2 && test -e {verified}"));
}

#[test]
fn the_snapshots_of_an_outvoted_node_serve_no_restore() {
    let site = Site::up(1, "");
    site.ok("raftctl cluster down");
    let mut record = CheckRecord { outvoted: true, ..CheckRecord::default() };
    check_record::write(&RealDisk, &site.data_file(""), &record).unwrap();
    site.prints(&format!("raftctl snapshot save a.snap --from {DATA}"), &["skipped a snapshot", "outvoted"]);
    site.ok("raftctl snapshot verify a.snap");
    site.fails(&format!("raftctl log verify {DATA}"), &["outvoted"]);
    site.ok(&format!("raftctl snapshot save b.snap --from {DATA} {}", site.data_file("snapshots/*").display()));
    site.fails("raftctl snapshot verify b.snap", &["E0767"]);

    let last = site.home.json(&["snapshot", "show", site.path("a.snap").to_str().unwrap()])["last"].as_u64().unwrap();
    record.outvoted = false;
    record.distrusted.push(DistrustedRange::new(Index(0), Index(last)));
    check_record::write(&RealDisk, &site.data_file(""), &record).unwrap();
    site.ok("raftctl cluster up -d demo.yaml");
    site.write("second 2");
    site.ok("ls store/*/untrusted-* && raftctl snapshot check demo.yaml && raftctl status --check");
    site.fails(&format!("raftctl snapshot save c.snap --from store --key-file key --at index:{last}"), &["outvoted"]);
}

#[test]
fn a_single_node_repairs_its_damaged_files_and_starts_again() {
    let site = Site::new(1, "");
    site.ok("raftctl cluster up -d --nodes 1 && raftctl put a $(printf %09000d 7) && raftctl snapshot save a.snap");
    for (pattern, offset) in [("snapshots/*", 200), ("log/0*", 6_000), ("hard_state", 70), ("starts", 5)] {
        site.damage(pattern, offset);
    }
    site.ok(&format!("echo damage > {DATA}/checks"));
    site.check_files_until("E0762");
    wait_until("the next check passes", || site.run("raftctl status --check").exit == 0);
    site.ok(&format!("grep -q damage {DATA}/evidence/*.damaged && raftctl log verify"));
    site.ok("raftctl put b 2 && raftctl cluster down && raftctl cluster up -d");
    site.prints("raftctl get a && raftctl get b && raftctl status", &["0007\n2\n", "E0762"]);
}

#[test]
fn the_advice_for_a_file_that_the_node_does_not_repair_ends_the_problem() {
    let site = Site::new(3, "");
    let wait_for_check = || wait_until("the check passes", || site.run("raftctl status --check").exit == 0);
    site.ok("raftctl cluster up -d");
    site.damage("../identity/key.pem", 5);
    site.check_files_until("raftctl cert rotate n1");
    site.ok("raftctl cert rotate n1");
    wait_for_check();

    for report in ["E0762", "has tried 2 repairs", "has tried 3 repairs"] {
        site.damage("hard_state", 70);
        site.check_files_until(report);
        wait_for_check();
    }
    site.damage("hard_state", 70);
    site.check_files_until("replace the node: raftctl cluster up -d --yes --cluster demo");
    site.prints("raftctl cluster up -d --yes --cluster demo", &["n1.id1"]);
    wait_for_check();
}

#[test]
fn a_replacement_that_nobody_signs_asks_once_and_names_the_missing_signature() {
    let site = Site::new(3, "");
    site.ok("raftctl cluster up -d --external-ca && raftctl cluster stop n3 && raftctl put a 1");
    site.ok("mv $RAFTCTL_HOME/demo/nodes/n3 lost");
    let printed = site.ok("! raftctl cluster up -d --yes --timeout 3s 2>&1");
    assert_eq!(printed.matches("in another terminal while this waits").count(), 1, "{printed}");
    assert!(printed.contains("was not signed in time") && !printed.contains("token"), "{printed}");

    let sign = "raftctl cert sign --ca $RAFTCTL_HOME/demo/ca --yes";
    site.ok(&format!(
        "raftctl cluster up -d --yes 2>&1 | while read -r line; do case $line in waiting*) {sign};; esac; done"
    ));
    site.ok("raftctl status --wait healthy");
}

#[test]
fn a_signature_of_an_external_ca_replaces_a_damaged_identity() {
    let site = Site::new(1, "");
    site.ok("raftctl cluster up -d --nodes 1 --external-ca");
    site.ok("echo damaged >$RAFTCTL_HOME/demo/nodes/n1/identity/cert.pem");
    site.check_files_until("for a new identity: raftctl cert sign");
    site.ok("raftctl cert sign --ca $RAFTCTL_HOME/demo/ca --wait --yes");
    wait_until("the next check passes", || site.run("raftctl status --check").exit == 0);
}

#[test]
fn a_node_that_must_not_repair_reports_the_damage_until_it_is_gone() {
    let site = Site::new(1, "");
    site.ok("raftctl cluster up -d --nodes 1 --set storage.on_corruption=refuse && raftctl snapshot save a.snap");
    let snapshot = site.data_file("snapshots/*");
    let intact = fs::read(&snapshot).unwrap();
    site.damage("snapshots/*", 200);
    site.check_files_until("E0764");
    site.prints("! raftctl status --check", &["data/snapshots/", "on_corruption: refuse"]);
    fs::write(snapshot, intact).unwrap();
    wait_until("the next check passes", || site.run("raftctl status --check").exit == 0);
}

#[test]
#[ignore = "thorough"]
fn a_damaged_segment_stays_until_the_archive_has_its_other_entries() {
    let site = Site::up(1, "");
    site.write("large $(printf %019000d 7)");
    site.ok("mv store away");
    let revision = site.home.json(&["submit", "put", "a", "unarchived"])["revision"].take();
    site.ok("raftctl put a later");
    site.damage("log/0*", 12_000);
    site.check_files_until("for the archive to get the log");
    site.ok("mv away store");
    wait_until("the repair ends", || site.run("raftctl status 2>&1").stdout.contains("dropped its earlier states"));
    site.ok(&format!("raftctl snapshot save a.snap --from store --key-file key --at index:{revision}"));
    site.prints("raftctl snapshot show a.snap --items", &["unarchived"]);
}
