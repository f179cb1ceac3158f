//! Transcripts: files with commands and what they printed. A test runs the commands again, and compares.
//!
//! | a line that begins with | is |
//! | --- | --- |
//! | `$` | a line for the shell, whose output and exit code are recorded below it |
//! | `>` | a line for the shell that prepares something. It must succeed, and its output is not recorded |
//! | `~` | the same, but it is repeated until it succeeds |
//! | `#` | a comment |
//! | `1`, `2`, `exit` | a line of stdout, a line of stderr, and the exit code |

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use regex_lite::Regex;
use snapbox::assert::Action;
use snapbox::{Assert, Data};

use super::{Ran, wait_for, wait_until};

/// The variable that makes the tests write what the commands print now.
const REGENERATE: &str = "RAFTCTL_REGENERATE";

/// Patterns for what differs between runs, each with its replacement, in the order of their use.
const REDACTIONS: &[(&str, &str)] = &[
    (r"(?m)^(n\d \| .*\n)+", "[LOG]\n"),
    // Commands print this only when the answer takes long.
    (r"(?m)^\d of \d nodes on this machine are not running; .*\n", ""),
    // Without a cluster, errors point to any node on this machine, such as that of another test.
    (r"; the node in .*? is running, but is not recorded there", ""),
    (r#"(try:   |"fix":").*; for a new cluster, "#, "$1"),
    (r#"\{"line":"(raftctl status --endpoint |sudo -u )[^}]*\},(\{"line":"raftctl cluster up)"#, "$2"),
    (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z", "[TIME]"),
    (r"(take about )[\d.]+ s", "${1}[DURATION]"),
    (r"127\.0\.0\.1:\d{4,5}", "127.0.0.1:[PORT]"),
    (r"\b([0-9a-f]{32}|[0-9a-f]{12}|[0-9a-f]{8})\b", "[ID]"),
    (r#"(checksum"?:? "?|contents give )[0-9a-f]{16}"#, "${1}[CHECKSUM]"),
    (r"\b\d+@\d+\b", "[INDEX]@[TERM]"),
    (r"\b(entry|entries up to|revision) \d+", "$1 [INDEX]"),
    (r"\bterm \d+", "term [TERM]"),
    (r#""(at|commit|first|index|last|last_term|term)": \d+"#, r#""$1": [NUMBER]"#),
    (r#"(?s)"terms": \[.*?\]\s*(,\s*"members")"#, r#""terms": [TERMS]$1"#),
    (r"(?m)^(n\d) +\d+ +\d+ +\d+( +intact)", "$1  [INDEX]  [TERM]  [INDEX]$2"),
    (r"n\d (is the leader|leads now)", "[NODE] $1"),
    (r"(cannot reach )n\d", "${1}[NODE]"),
];

/// The ends of the lines that nodes cause at the same time, and so in any order.
const CONCURRENT: &[&str] = &[": started", ": stopped", ": is ready", ": certificate renewed"];

static PATTERNS: LazyLock<Vec<Regex>> =
    LazyLock::new(|| REDACTIONS.iter().map(|(pattern, _)| Regex::new(pattern).expect("it is valid")).collect());

static PADDING: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(\S)   +").expect("it is valid"));

/// Runs the commands of the transcript `name`, a path below `tests/processes`, and compares all that they print.
///
/// `shell` makes the command for a line. `places` has the temporary directories, each with the word that replaces it.
pub fn replay(name: &str, places: &[(&Path, &str)], shell: impl Fn(&str) -> Command) {
    let recorded = fs::read_to_string(path_of(name)).expect("the transcript can be read");
    let run = |line: &str| Ran::from(shell(line).output().expect("there is a shell"));
    let mut actual = String::new();
    for line in recorded.split_inclusive('\n').filter(|line| !is_result(line)) {
        actual += line;
        match line.trim_end().split_once(' ') {
            Some(("$", command)) => actual += &results(&stable(&run_with_free_ports(command, run), places)),
            Some((">", command)) => {
                let ran = run_with_free_ports(command, run);
                assert_eq!(ran.exit, 0, "{actual}{}", results(&ran));
            }
            Some(("~", command)) => wait_until(&actual, || run(command).exit == 0),
            _ => assert!(line == "\n" || line.starts_with('#'), "{name} has a line of an unknown kind: {line}"),
        }
    }
    assert_recorded(name, &actual);
}

/// Compares a text with the file `name` below `tests/processes`. With `RAFTCTL_REGENERATE=1`, it writes the file.
pub fn assert_recorded(name: &str, actual: &str) {
    // Without `raw`, `...` and `[..]` would match anything, and backslashes would become slashes.
    let expected = Data::read_from(&path_of(name), None).raw();
    let action = if is_recording() { Action::Overwrite } else { Action::Verify };
    if let Err(difference) = Assert::new().action(action).try_eq(Some(&"now"), actual.into(), expected) {
        panic!("{difference}\nIf users are meant to read this, record it with {REGENERATE}=1.");
    }
}

/// The lines that a transcript has below a command.
pub fn results(ran: &Ran) -> String {
    let mut text = String::new();
    for (stream, printed) in [(1, &ran.stdout), (2, &ran.stderr)] {
        for line in printed.lines() {
            text += format!("{stream} {line}").trim_end();
            text.push('\n');
        }
    }
    format!("{text}exit {}\n", ran.exit)
}

fn is_recording() -> bool {
    std::env::var_os(REGENERATE).is_some()
}

fn is_result(line: &str) -> bool {
    line.starts_with(['1', '2']) || line.starts_with("exit ")
}

fn path_of(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/processes").join(name)
}

/// The cluster of another test may have drawn the port of a new or stopped node. It is free after that test.
fn run_with_free_ports(command: &str, run: impl Fn(&str) -> Ran) -> Ran {
    let is_blocked = |ran: &Ran| ran.exit != 0 && ran.stderr.contains("is in use by another process");
    wait_for(&format!("the ports are free: {command}"), || Some(run(command)).filter(|ran| !is_blocked(ran)))
}

/// What a command has printed, without all that depends on the machine or on chance.
fn stable(ran: &Ran, places: &[(&Path, &str)]) -> Ran {
    // The width of a column depends on its values, so a table with a redacted value loses its alignment.
    let paragraph = |text: &str| {
        let redacted = redact(text, places);
        if redacted == text { redacted } else { PADDING.replace_all(&redacted, "$1  ").into_owned() }
    };
    let stdout = ran.stdout.split_inclusive("\n\n").map(paragraph).collect();

    // On a busy machine, a command may have to wait before it succeeds.
    let is_delay = |line: &str| ran.exit == 0 && (line.starts_with("waiting") || line.contains(": waiting for "));
    let stderr = redact(&ran.stderr, places);
    let mut notes: Vec<&str> = stderr.split_inclusive('\n').filter(|line| !is_delay(line)).collect();
    let event = |line: &str| CONCURRENT.iter().position(|end| line.trim_end().ends_with(end));
    for group in notes.chunk_by_mut(|one, next| event(one).is_some() && event(one) == event(next)) {
        group.sort_unstable();
    }
    Ran { exit: ran.exit, stdout, stderr: notes.concat() }
}

fn redact(text: &str, places: &[(&Path, &str)]) -> String {
    let mut text = text.to_owned();
    for (place, word) in places {
        // On macOS, the path of temporary directories has a link in it.
        let real = place.canonicalize().expect("the directory exists");
        for path in [real.as_path(), place] {
            text = text.replace(path.to_str().expect("temporary paths are UTF-8"), word);
        }
    }
    text = text.replace(env!("CARGO_PKG_VERSION"), "[VERSION]");
    for (pattern, (_, replacement)) in PATTERNS.iter().zip(REDACTIONS) {
        text = pattern.replace_all(&text, *replacement).into_owned();
    }
    text
}

/// Makes `command`, which runs a shell, find `binary` as `raftctl`, and keeps the settings of the caller from it.
pub fn isolate_shell(command: &mut Command, binary: &Path) {
    let folder = binary.parent().expect("a program lies in a directory");
    let path = format!("{}:{}", folder.display(), std::env::var("PATH").unwrap_or_default());
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("RAFTCTL_")) {
        command.env_remove(name);
    }
    command.env("PATH", path).env("USER", "ann").env("TZ", "UTC").env("NO_COLOR", "1").env("COLUMNS", "100");
    command.env("RAFTCTL_TIMEOUT", "180s").stdin(Stdio::null());
}
