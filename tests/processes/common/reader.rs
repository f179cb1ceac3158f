//! A reader of the manual, who types the commands of a page into a shell and compares their output with the page.
//!
//! - A block that begins with `$ ` holds commands. A command continues after a line that ends with a backslash.
//! - A command must print the lines below it, in their order, and may print others. Numbers may differ, and `…` stands
//!   for any text.
//! - A command must succeed, unless the page shows its `error`, or it has a comment such as `# exits with 5`.
//! - A block whose first line is a comment with only a file name, such as `# prod.yaml` or `// src/main.rs`, is saved as
//!   that file.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use super::TIMEOUT;

/// Beginning of the line that follows the output of each command, with its exit code.
const END: &str = "--- exit code ";

pub struct Reader {
    /// Time in which the reader types the next command.
    pub typing: Duration,
    /// Text of the page, and what the reader types instead, such as the name of their own registry.
    pub replacements: Vec<(String, String)>,
    folder: PathBuf,
    input: ChildStdin,
    output: Receiver<String>,
    process: Child,
}

impl Reader {
    /// Opens a shell in `folder`, with the built raftctl on its path. The last word of `bash` is that shell.
    pub fn new(mut bash: Command, folder: &Path) -> Reader {
        let programs = Path::new(env!("CARGO_BIN_EXE_raftctl")).parent().expect("a program lies in a directory");
        bash.args(["-c", r#"PATH=$0:$PATH exec bash -o pipefail 2>&1"#]).arg(programs).env("NO_COLOR", "1");
        bash.current_dir(folder).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = bash.spawn().expect("there is a shell");
        let input = process.stdin.take().expect("it is a pipe");
        let printed = process.stdout.take().expect("it is a pipe");
        let (sender, output) = channel();
        thread::spawn(move || {
            BufReader::new(printed).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Reader { typing: Duration::ZERO, replacements: Vec::new(), folder: folder.to_owned(), input, output, process }
    }

    /// Types a command, and returns its output and its exit code.
    pub fn run(&mut self, line: &str) -> (Vec<String>, i32) {
        thread::sleep(self.typing);
        // Commands such as ssh would otherwise read the lines that are meant for the shell.
        writeln!(self.input, "{{ {line}\n}} </dev/null\necho \"{END}$?\"").expect("the shell reads");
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

    /// Types a command that must succeed, and returns its output.
    pub fn ok(&mut self, line: &str) -> String {
        let (printed, code) = self.run(line);
        assert_eq!(code, 0, "$ {line}\n{printed:#?}");
        printed.join("\n")
    }

    /// Follows the sections of a page whose headings begin with these texts. A section ends at the next `##` heading,
    /// and a subsection also at the next `###` heading.
    pub fn follow(&mut self, page: &str, headings: &[&str]) {
        let text =
            fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).expect("the manual has this page");
        let text = self.replacements.iter().fold(format!("\n{text}"), |text, (shown, own)| text.replace(shown, own));
        for heading in headings {
            let (_, part) =
                text.split_once(&format!("\n{heading}")).unwrap_or_else(|| panic!("{page} has no {heading}"));
            let part = part.split("\n## ").next().unwrap_or_default();
            let part = if heading.starts_with("### ") { part.split("\n### ").next().unwrap_or_default() } else { part };
            let blocks = part.split("\n```").skip(1).step_by(2).filter_map(|block| Some(block.split_once('\n')?.1));
            let followed = blocks.filter(|block| self.follow_block(page, block)).count();
            assert!(followed > 0, "{page} has commands or files below {heading}");
        }
    }

    /// `follow` with further replacements, which hold only for these sections.
    pub fn follow_with(&mut self, page: &str, headings: &[&str], replacements: &[(&str, &str)]) {
        let others = self.replacements.len();
        self.replacements.extend(replacements.iter().map(|(shown, own)| (shown.to_string(), own.to_string())));
        self.follow(page, headings);
        self.replacements.truncate(others);
    }

    /// Returns whether the block held commands or a file.
    fn follow_block(&mut self, page: &str, block: &str) -> bool {
        if let Some(commands) = block.strip_prefix("$ ") {
            commands.replace("\\\n", "").split("\n$ ").for_each(|command| self.check(page, command));
            return true;
        }
        let comment =
            block.lines().next().and_then(|line| line.strip_prefix("# ").or_else(|| line.strip_prefix("// ")));
        let is_file = |name: &&str| name.contains('.') && !name.trim_start_matches("src/").contains([' ', '/']);
        let Some(name) = comment.filter(is_file) else { return false };
        fs::write(self.folder.join(name), format!("{block}\n")).expect("the folder can be written");
        true
    }

    fn check(&mut self, page: &str, command: &str) {
        let (line, shown) = command.split_once('\n').unwrap_or((command, ""));
        let (printed, code) = self.run(line);
        let mut rest = printed.iter().map(|line| shape(line));
        for wanted in shown.lines().map(shape).filter(|line| !line.is_empty() && line != "…") {
            let is_wanted = |line: String| fits(&wanted, &line);
            // Any node may win an election or answer first, so the rows of nodes have no fixed order.
            let is_row = wanted.starts_with("n0 ") || wanted.starts_with("demo-0 ");
            let found = if is_row { rest.clone().any(is_wanted) } else { rest.any(is_wanted) };
            assert!(found, "{page}\n$ {line}\nlacks {wanted:?} in {printed:#?}");
        }
        let is_expected = match line.split_once("# exits with ") {
            Some((_, shown_code)) => shown_code.parse() == Ok(code),
            None => code == 0 || shown.lines().any(|line| line.starts_with("error")),
        };
        assert!(is_expected, "{page}\n$ {line}\nends with {code}: {printed:#?}");
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        // The shell may have ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Whether a line fits a pattern in which `…` stands for any text.
fn fits(pattern: &str, line: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('…') else { return pattern == line };
    line.strip_prefix(start)
        .is_some_and(|line| (0..=line.len()).any(|at| line.get(at..).is_some_and(|end| fits(rest, end))))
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

#[test]
fn lines_that_differ_only_in_numbers_have_one_shape() {
    assert_eq!(shape("n1: started  12 # a comment"), shape("n3: started 7"));
    assert_eq!(shape("1  founded  |== -x|  32"), shape("2 founded |====|  4096"));
    assert_ne!(shape("revision 4 term 2"), shape("revision 4"));
}

#[test]
fn an_ellipsis_stands_for_any_text() {
    assert!(fits("saved in …, valid…", "saved in /a/b, valid"));
    assert!(!fits("saved in …, valid", "saved in /a/b, valid until") && !fits("saved", "saved in"));
}
