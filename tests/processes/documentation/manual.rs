//! The commands of the manual, typed one after the other as a reader does: with a pause before each, in which a leader
//! that is cut off gives up, and leases go on.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use crate::common::{Home, Reader, free_address, has_program};

/// Time in which a reader types the next line: longer than an election timeout.
const TYPING: Duration = Duration::from_millis(1200);

/// Directories of a checkout that the commands name.
const FOLDERS: [&str; 2] = ["clusters", "examples"];

/// As much of pytest as the manual's fixture needs. `python3 -m pytest` finds it in the current directory.
const PYTEST: &str = r#"
import contextlib

def fixture(scope):
    return contextlib.contextmanager

if __name__ == "__main__":
    import conftest, test_shop
    with conftest.cluster() as name:
        test_shop.test_stock(name)
    print("1 passed")
"#;

/// A reader in a directory with the files of a checkout.
fn reader(home: &Home) -> Reader {
    let (mut reader, folder) = (home.reader(), home.0.path().join(".work"));
    for name in FOLDERS {
        symlink(Path::new(env!("CARGO_MANIFEST_DIR")).join(name), folder.join(name)).expect("a link can be made");
    }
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
        reader.ok("raftctl cluster up -d clusters/demo.yaml && raftctl cluster down");
        reader.follow(page, headings);
    }
}

/// `follow` for a page that shows a fixed port, which may be in use on this machine.
fn follow_on_free_port(page: &str, shown_port: u16, headings: &[&str]) {
    if has_program("bash") {
        let home = Home::new();
        let mut reader = reader(&home);
        let address = free_address();
        let (_, port) = address.rsplit_once(':').expect("an address has a port");
        reader.replacements.push((shown_port.to_string(), port.to_owned()));
        reader.follow(page, headings);
    }
}

/// Makes the reader give `--before` the revision that the deletion has printed, because each election shifts it.
fn use_printed_revision(reader: &mut Reader, deletion: &str, shown_revision: u64) {
    reader.replacements.extend([
        (deletion.to_owned(), format!("{deletion} | tee deletion")),
        (format!("--before {shown_revision}"), "--before $(cut -d ' ' -f 2 deletion)".to_owned()),
    ]);
}

#[test]
fn a_new_user_gets_what_the_first_page_shows() {
    if !has_program("bash") {
        return;
    }
    let home = Home::new();
    let mut reader = reader(&home);
    // Cargo has already built the binary that `cargo run` would start.
    reader.replacements.push(("\ncargo run -- ".to_owned(), "\n$ raftctl ".to_owned()));
    reader.follow("README.md", &["# raftctl", "## Try it"]);
    reader.ok("raftctl explain leader && raftctl cluster down --purge --yes");
}

#[test]
#[ignore = "thorough"]
fn the_tutorial_works_as_typed_beside_another_cluster() {
    if !has_program("bash") {
        return;
    }
    let home = Home::new();
    let mut reader = reader(&home);
    reader.ok("raftctl cluster up -d --nodes 1");
    use_printed_revision(&mut reader, "delete --prefix shop/", 11);
    reader.follow("docs/start/tutorial.md", &["## 1.", "## 2.", "## 3.", "## 4.", "## 5.", "## 6.", "## 7."]);
}

#[test]
#[ignore = "thorough"]
fn a_pair_fails_over_as_its_page_shows() {
    follow("docs/deploy/two-machines.md", &["## 2.", "## 3.", "## 4."]);
}

#[test]
#[ignore = "thorough"]
fn commands_run_under_a_lock_as_its_page_shows() {
    if has_program("bash") {
        let home = Home::alone(&[]);
        reader(&home).follow("docs/develop/locks.md", &["## Run a command", "## When a holder is gone"]);
    }
}

#[test]
#[ignore = "thorough"]
fn clusters_on_this_machine_change_as_their_page_shows() {
    follow("docs/start/local-clusters.md", &["## Start and stop a cluster"]);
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
fn the_search_for_a_value_in_a_log_works_as_typed() {
    follow_after_readme("docs/operate/inspect-logs.md", &["## When did a key get this value?"]);
}

#[test]
#[ignore = "thorough"]
fn requests_over_http_work_as_typed() {
    if has_program("curl") {
        follow_on_free_port("docs/develop/http.md", 23791, &["# Keys over HTTP", "## Conditions"]);
    }
}

#[test]
#[ignore = "thorough"]
fn a_program_runs_on_all_nodes_as_its_page_shows() {
    if has_program("python3") {
        follow("docs/develop/programs.md", &["# Your own program, replicated"]);
    }
}

#[test]
fn temporary_clusters_serve_tests_as_their_page_shows() {
    if !["bash", "python3", "etcdctl"].into_iter().all(has_program) {
        return;
    }
    let home = Home::new();
    // Each command has its own cluster, so pauses between them would change nothing.
    let mut reader = home.reader();
    fs::write(home.0.path().join(".work/pytest.py"), PYTEST).expect("the folder can be written");
    let headings = ["## Run a test", "## Connect", "## A fixture", "## Use a cluster file", "## Run jobs", "## Keep"];
    reader.follow("docs/develop/clusters-for-tests.md", &headings);
}

#[test]
#[ignore = "thorough"]
fn fencing_stops_the_late_write_of_a_holder_that_was_cut_off() {
    let home = Home::new();
    home.reader().follow("docs/develop/test-with-faults.md", &["## Example"]);
}
