//! Backups neither fill the disk of a node, nor shorten the history that it can restore.

use std::fs;
use std::path::{Path, PathBuf};

use raftctl_storage::layout::set_keep_logs_bytes;

use crate::common::{Home, SmallDisk, copy, noise, wait_until};

#[test]
fn backups_of_a_quiet_cluster_leave_three_snapshots_and_all_earlier_moments() {
    // A restored cluster has no log from entry 1, so its history depends on its first snapshot.
    let source = Home::alone(&[]);
    source.ok(&["submit", "put", "large", &noise(1)[..60_000]]);
    source.ok(&["submit", "put", "prod/colour", "green"]);
    let first = back_up(&source, 0);
    for keep_logs in ["storage.keep_logs=1GiB", "storage.keep_logs=16KiB"] {
        let home = Home::alone(&["--restore", &first, "--set", keep_logs, "--set", "storage.retain_entries=2"]);
        let deletion = home.json(&["submit", "delete", "prod/colour"])["revision"].to_string();
        for round in 0..8 {
            back_up(&home, round);
        }
        wait_until("three snapshots are left", || snapshots_in(&data_of(&home)) == 3);
        home.ok(&["restore", "--prefix", "prod/", "--before", &deletion]);
        assert_eq!(home.ok(&["get", "prod/colour"]).stdout, "green\n");
    }
}

#[test]
fn a_start_removes_snapshots_that_have_filled_the_disk() {
    let Some(disk) = SmallDisk::mount(400) else { return };
    let home = Home(tempfile::tempdir_in(&disk.0).expect("the disk can be written"));
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    home.ok(&["submit", "put", "large", &noise(1)[..100_000]]);
    let (data, pile) = (data_of(&home), disk.0.join("pile"));
    for round in 0..8 {
        back_up(&home, round);
        wait_until("the node has cleaned up", || snapshots_in(&data) <= 2);
        copy(&data.join("snapshots"), &pile);
    }
    home.ok(&["cluster", "down"]);
    copy(&pile, &data.join("snapshots"));
    assert_eq!(snapshots_in(&data), 8);
    fs::remove_file(data.join("reserve")).expect("the node has a reserve");
    // In containers, every start saves the settings again.
    let save_settings =
        || set_keep_logs_bytes(&home.0.path().join("demo/nodes/n1"), 1 << 20).expect("it needs no space");
    save_settings();
    disk.fill();
    save_settings();

    home.ok(&["cluster", "start"]);
    assert_eq!(snapshots_in(&data), 2);
    assert_eq!(home.ok(&["get", "round"]).stdout, "7\n");
}

/// Writes a key, so that the node needs another snapshot, and returns the path of the backup.
fn back_up(home: &Home, round: u32) -> String {
    let backup = home.0.path().join("backup.snap").display().to_string();
    home.ok(&["submit", "put", "round", &round.to_string()]);
    home.ok(&["snapshot", "save", &backup, "--force"]);
    backup
}

fn data_of(home: &Home) -> PathBuf {
    home.0.path().join("demo/nodes/n1/data")
}

fn snapshots_in(data: &Path) -> usize {
    let files = ["snapshots", "kept"].into_iter().flat_map(|part| fs::read_dir(data.join(part))).flatten().flatten();
    files.filter(|file| file.path().extension().is_some_and(|ending| ending == "snap")).count()
}
