//! The commands of the manual, typed one after the other as a reader does: with a pause before each, in which a leader
//! that is cut off gives up, and leases go on.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::common::{Home, Reader, has_program};

/// Time in which a reader types the next line: longer than an election timeout.
const TYPING: Duration = Duration::from_millis(1200);

/// Directories of a checkout that the commands name.
const FOLDERS: [&str; 2] = ["clusters", "examples"];

/// A reader in a directory with the files of a checkout.
fn reader(home: &Home) -> Reader {
    let folder = home.0.path().join(".work");
    fs::create_dir(&folder).expect("a directory can be made");
    for name in FOLDERS {
        symlink(Path::new(env!("CARGO_MANIFEST_DIR")).join(name), folder.join(name)).expect("a link can be made");
    }
    let mut bash = Command::new("bash");
    bash.env("RAFTCTL_HOME", home.0.path());
    let mut reader = Reader::new(bash, &folder);
    reader.typing = TYPING;
    reader
}

/// Types the commands below these headings of a page, on a machine without clusters.
pub fn follow(page: &str, headings: &[&str]) {
    if has_program("bash") {
        let home = Home::new();
        reader(&home).follow(page, headings);
    }
}

/// `follow` for a reader who has begun with the README.
fn follow_after_readme(page: &str, headings: &[&str]) {
    if has_program("bash") {
        let home = Home::new();
        let mut reader = reader(&home);
        reader.ok("raftctl cluster up -d && raftctl cluster down");
        reader.follow(page, headings);
    }
}

#[test]
fn a_new_user_gets_what_the_first_page_shows() {
    follow("README.md", &["# raftctl"]);
}

#[test]
#[ignore = "thorough"]
fn clusters_on_this_machine_change_as_their_page_shows() {
    follow("docs/start/local-clusters.md", &["# Clusters on this machine"]);
    follow("docs/start/local-clusters.md", &["## Change a cluster through its file"]);
}

#[test]
#[ignore = "thorough"]
fn writes_and_reads_print_what_their_page_shows() {
    follow("docs/develop/read-and-write.md", &["# Read and write", "## Leases"]);
}

#[test]
#[ignore = "thorough"]
fn the_tutorial_about_a_write_without_an_answer_works_as_typed() {
    follow_after_readme("docs/operate/inspect-logs.md", &["## What became of a write without an answer?"]);
}

#[test]
#[ignore = "thorough"]
fn requests_over_http_work_as_typed() {
    if has_program("curl") {
        follow("docs/develop/http.md", &["# Keys over HTTP", "## Conditions"]);
    }
}

#[test]
#[ignore = "thorough"]
fn a_program_runs_on_all_nodes_as_its_page_shows() {
    if has_program("python3") {
        follow("docs/develop/programs.md", &["# Your own program, replicated"]);
    }
}
