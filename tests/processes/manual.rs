//! The commands of the manual, typed one after the other as a reader does: with a pause before each, in which a leader
//! that is cut off gives up, and leases go on.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use crate::common::{Home, TIMEOUT, has_program};

/// Time in which a reader types the next line: longer than an election timeout.
const TYPING: Duration = Duration::from_millis(1200);

/// Beginning of the line that follows the output of each command, with its exit code.
const END: &str = "--- exit code ";

/// Directories of a checkout that the commands name.
const FOLDERS: [&str; 2] = ["clusters", "examples"];

/// A shell in a directory with the files of a checkout.
struct Shell {
    input: ChildStdin,
    output: Receiver<String>,
    home: Home,
    process: std::process::Child,
}

impl Shell {
    fn new() -> Shell {
        let home = Home::new();
        let folder = home.0.path().join(".work");
        fs::create_dir(&folder).expect("a directory can be made");
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        for name in FOLDERS {
            symlink(root.join(name), folder.join(name)).expect("a link can be made");
        }
        let program = Path::new(env!("CARGO_BIN_EXE_raftctl")).parent().expect("a program lies in a directory");
        let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap_or_default());
        let mut command = Command::new("bash");
        command.args(["-c", "exec bash 2>&1"]).current_dir(folder).stdin(Stdio::piped()).stdout(Stdio::piped());
        command.env("RAFTCTL_HOME", home.0.path()).env("PATH", path).env("NO_COLOR", "1");
        let mut process = command.spawn().expect("there is a shell");
        let (input, output) =
            (process.stdin.take().expect("it is a pipe"), process.stdout.take().expect("it is a pipe"));
        let (sender, receiver) = channel();
        thread::spawn(move || {
            for line in BufReader::new(output).lines().map_while(Result::ok) {
                // The test may have failed already.
                let _ = sender.send(line);
            }
        });
        Shell { input, output: receiver, home, process }
    }

    /// Types a command, and returns its output and its exit code.
    fn run(&mut self, line: &str) -> (Vec<String>, i32) {
        thread::sleep(TYPING);
        writeln!(self.input, "{line}\necho \"{END}$?\"").expect("the shell reads");
        let mut printed = Vec::new();
        loop {
            let next =
                self.output.recv_timeout(TIMEOUT).unwrap_or_else(|_| panic!("$ {line}\nhangs after {printed:#?}"));
            // The last line of the output may have no end of its own.
            match next.split_once(END) {
                Some((rest, code)) => {
                    printed.extend((!rest.is_empty()).then(|| rest.to_owned()));
                    return (printed, code.parse().expect("an exit code"));
                }
                None => printed.push(next),
            }
        }
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // It may have ended, and its nodes end with the home.
        let _ = self.process.kill();
        let _ = self.process.wait();
        let _ = fs::remove_dir_all(self.home.0.path().join(".work"));
    }
}

/// A line without what differs from run to run: numbers, the drawing of a log, and the width of columns.
fn shape(line: &str) -> String {
    let drawn = line.split('|').enumerate().map(|(part, text)| {
        let is_drawing = part % 2 == 1 && text.chars().all(|letter| "=x-~st! ".contains(letter));
        if is_drawing { "" } else { text }
    });
    let line = drawn.collect::<Vec<_>>().join("|");
    let line = line.split('#').next().unwrap_or_default();
    let mut shape = String::new();
    for letter in line.split_whitespace().collect::<Vec<_>>().join(" ").chars() {
        let letter = if letter.is_ascii_digit() { '0' } else { letter };
        if !(letter == '0' && shape.ends_with('0')) {
            shape.push(letter);
        }
    }
    shape
}

/// Types the commands below these headings of a page. Each prints the lines that the page shows, in their order, and
/// perhaps others. A command without output on the page succeeds.
fn follow(page: &str, headings: &[&str]) {
    if has_program("bash") {
        follow_in(&mut Shell::new(), page, headings);
    }
}

/// `follow` for a reader who has begun with the README.
fn follow_after_readme(page: &str, headings: &[&str]) {
    if has_program("bash") {
        let mut shell = Shell::new();
        assert_eq!(shell.run("raftctl cluster up -d && raftctl cluster down").1, 0);
        follow_in(&mut shell, page, headings);
    }
}

fn follow_in(shell: &mut Shell, page: &str, headings: &[&str]) {
    let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).expect("the manual has this page");
    for heading in headings {
        let (_, part) = text.split_once(&format!("{heading}\n")).unwrap_or_else(|| panic!("{page} has no {heading}"));
        let part = part.split("\n## ").next().unwrap_or_default();
        let blocks = part.split("```\n").skip(1).step_by(2).filter(|block| block.starts_with("$ "));
        let mut typed = 0;
        for command in blocks.flat_map(|block| block["$ ".len()..].split("\n$ ")) {
            let (line, shown) = command.split_once('\n').unwrap_or((command, ""));
            let (printed, code) = shell.run(line);
            let mut rest = printed.iter().map(|line| shape(line));
            for wanted in shown.lines().map(shape).filter(|line| !line.is_empty()) {
                // Any node may win an election, so the rows of nodes have no fixed order.
                let is_row = wanted.starts_with("n0 ");
                let found =
                    if is_row { rest.clone().any(|line| line == wanted) } else { rest.any(|line| line == wanted) };
                assert!(found, "{page}\n$ {line}\nlacks {wanted:?} in {printed:#?}");
            }
            assert!(code == 0 || !shown.is_empty(), "{page}\n$ {line}\nends with {code}: {printed:#?}");
            typed += 1;
        }
        assert!(typed > 0, "{page} has commands below {heading}");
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

#[test]
fn lines_that_differ_only_in_numbers_have_one_shape() {
    assert_eq!(shape("n1: started  12 # a comment"), shape("n3: started 7"));
    assert_eq!(shape("1  founded  |== -x|  32"), shape("2 founded |====|  4096"));
    assert_ne!(shape("revision 4 term 2"), shape("revision 4"));
}
