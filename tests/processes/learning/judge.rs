//! `raftctl judge`: the finished examples pass, the judge finds every mistake that is planted in them and explains it
//! in a few lines, and names the line of a program that breaks the protocol.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use serde_json::Value;

use crate::common::{Home, Ran, has_program, raftctl, wait_for, wait_until};

mod extensions;
mod mistakes;
mod rare_mistakes;
mod real_bugs;
mod search;
mod variants;

use rare_mistakes::RARE_MISTAKES;

/// Longest output for one failure, in lines.
const LINES_MAX: usize = 30;

/// Enough seeds for every kind of plan. The full measurement in `search` runs more.
const SEEDS: &str = "8";

fn example(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/raft-in-python").join(name)
}

/// The finished example in JavaScript, as a command: the interpreter and the file. None when there is no Node.js.
fn example_with_more() -> Option<[String; 2]> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/raft-in-javascript/raft.js");
    has_program("node").then(|| ["node".to_owned(), text(&file).to_owned()])
}

/// Path of the interpreter itself: a wrapper that looks for it takes longer than Python, and each node starts one. None
/// when there is no Python.
fn python() -> Option<String> {
    let asked = ["-c", "import sys; print(sys.executable)"];
    let found = || Command::new("python3").args(asked).output().expect("python3 runs").stdout;
    has_program("python3").then(|| String::from_utf8(found()).expect("a path of ASCII").trim().to_owned())
}

fn text(path: &Path) -> &str {
    path.to_str().expect("a path of ASCII")
}

/// Runs the judge with enough time for a busy machine, on which a slow answer would otherwise be a failure.
fn judge(home: &Home, arguments: &[&str], program: &[&str]) -> Ran {
    home.run(&[&["judge", "--timeout", "120s"], arguments, &["--"], program].concat())
}

#[test]
#[ignore = "thorough"]
fn the_finished_example_passes_every_level() {
    let Some(python) = python() else { return };
    let ran = judge(&Home::new(), &["--seeds", SEEDS], &[&python, text(&example("raft.py"))]);
    assert_eq!((ran.exit, ran.stdout.matches("passed").count()), (0, 6), "{ran:?}");
}

/// This example was written from the manual alone.
#[test]
#[ignore = "thorough"]
fn the_finished_example_with_more_passes_all_levels_there_are() {
    let Some([node, file]) = example_with_more() else { return };
    let ran = judge(&Home::new(), &["--up-to", "11", "--seeds", SEEDS], &[&node, &file]);
    assert_eq!((ran.exit, ran.stdout.matches("passed").count()), (0, 11), "{ran:?}");
    assert!(ran.stdout.ends_with("together: retries, snapshots, reads, members\n"), "{ran:?}");
}

#[test]
fn the_skeleton_fails_the_first_level_and_its_report_names_what_is_missing() {
    let Some(python) = python() else { return };
    let home = Home::new();
    let skeleton = home.ok(&["judge", "--skeleton"]).stdout;
    assert_eq!(skeleton, fs::read_to_string(example("skeleton.py")).expect("it is there"));
    assert!(skeleton.lines().count() < 100);
    let file = home.0.path().join("raft.py");
    fs::write(&file, skeleton).expect("it can be written");
    let (story, program) = (home.0.path().join("failure.story"), [python.as_str(), text(&file)]);
    let ran = judge(&home, &["--save", text(&story)], &program);
    assert!(ran.exit == 5 && ran.stdout.starts_with("level 1  failed"), "{ran:?}");
    assert!(ran.stderr.contains("n1, n2 and n3 never answered a RequestVote"), "{ran:?}");
    assert!(ran.stdout.lines().count() + ran.stderr.lines().count() < LINES_MAX, "{ran:?}");
    assert_eq!(judge(&home, &["--save", text(&story)], &program).exit, 1, "nothing is overwritten");
    let saved = home.ok(&["view", text(&story), "--save", "-"]).stdout;
    assert!(saved.contains("\"is\":\"broken\"") && saved.contains("Vote asked=1 last=0@0"), "{saved}");
}

#[test]
#[ignore = "thorough"]
fn a_failure_of_a_steered_run_is_shortened_and_repeated() {
    let Some(python) = python() else { return };
    let home = Home::new();
    let mistake = RARE_MISTAKES.iter().find(|mistake| mistake.what.ends_with("keeps the results until then"));
    let file = home.0.path().join("raft.py");
    fs::write(&file, with_swaps(&example("raft.py"), mistake.expect("it is listed").swaps)).expect("it can be written");
    let story = home.0.path().join("failure.story");
    let ran = judge(&home, &["--level", "5", "--seed", "7", "--save", text(&story)], &[&python, text(&file)]);
    assert!(ran.exit == 5 && ran.stderr.contains("broken: clients hear the truth"), "{ran:?}");
    assert!(ran.stdout.contains("dropped") && !ran.stdout.contains("more steps"), "the cause is shown: {ran:?}");
    assert!(ran.stdout.lines().count() + ran.stderr.lines().count() <= LINES_MAX, "{ran:?}");
    home.ok(&["view", text(&story), "--save", "-"]);
}

/// The program in this file, after these replacements.
fn with_swaps(file: &Path, swaps: &[(&str, &str)]) -> String {
    swaps.iter().fold(fs::read_to_string(file).expect("the example is there"), |program, (from, to)| {
        assert_eq!(program.matches(from).count(), 1, "{from}");
        program.replace(from, to)
    })
}

/// Level 7 is judged only on request. The finished example in Python fails it, because it does not remember which
/// writes it has done.
#[test]
#[ignore = "thorough"]
fn a_write_that_comes_twice_is_done_once_at_level_7() {
    const ONCE: [(&str, &str); 2] = [
        (
            "self.commit, self.applied, self.state = 0, 0, {}",
            "self.commit, self.applied, self.state, self.done = 0, 0, {}, set()",
        ),
        (
            r#"            if command["op"] == "put":"#,
            r#"            is_new = command["id"] not in self.done
            self.done.add(command["id"])
            if command["op"] == "put" and is_new:"#,
        ),
    ];
    let Some(python) = python() else { return };
    let home = Home::new();
    let twice = judge(&home, &["--level", "7"], &[&python, text(&example("raft.py"))]);
    assert!(twice.exit == 5 && twice.stderr.contains("clients hear the truth"), "{twice:?}");
    assert!(twice.stdout.contains("the answer got lost") && twice.stdout.contains("asked n"), "{twice:?}");
    let file = home.0.path().join("once.py");
    fs::write(&file, with_swaps(&example("raft.py"), &ONCE)).expect("it can be written");
    let once = judge(&home, &["--level", "7", "--seeds", SEEDS], &[&python, text(&file)]);
    assert_eq!(once.exit, 0, "{once:?}");
}

#[test]
#[ignore = "thorough"]
fn level_11_combines_the_features_that_a_program_offers_and_needs_two() {
    let (Some(python), Some([node, file])) = (python(), example_with_more()) else { return };
    let home = Home::new();
    let without_members = ("function command({ command }) {", "function command({ command }) {\n  command.key.length;");
    let program = with_swaps(Path::new(&file), &[("if (!volatile.answers.has(id)) {", "{"), without_members]);
    let ran = judge(&home, &["--level", "11", "--seeds", "2"], &[&node, "-e", &program]);
    assert_eq!(ran.stdout, "level 11  passed  these features together: snapshots, reads\n", "{ran:?}");
    let ran = judge(&home, &["--level", "11"], &[&python, text(&example("raft.py"))]);
    assert!(ran.exit == 5 && ran.stdout.starts_with("level 11  failed"), "{ran:?}");
    assert!(ran.stdout.contains("it needs two, and the program offers none"), "{ran:?}");
    let ran = judge(&home, &["--level", "11", "--time-limit", "100ms"], &["sleep", "600"]);
    assert!(ran.stdout.starts_with("level 11  failed  these features together\n"), "they are unknown: {ran:?}");
}

/// Programs that hang, do nothing, do not start or are missing do not prevent the others from being judged.
#[test]
fn broken_programs_of_a_class_do_not_prevent_the_others_from_being_judged() {
    const SILENT: &str =
        r#"while read line; do echo '{"type":"done","role":"follower","commitIndex":0,"wakeAt":null}'; done"#;
    let home = Home::new();
    let class = home.0.path().join("class");
    for (name, program) in [("ada", "exec sleep 600"), ("ben", SILENT), ("cem", "exit 3"), ("dee", ""), (".git", "")] {
        fs::create_dir_all(class.join(name)).expect("a directory");
        if !program.is_empty() {
            fs::write(class.join(name).join("run"), program).expect("it can be written");
        }
    }
    let arguments =
        ["judge", "-o", "json", "--class", text(&class), "--up-to", "2", "--seeds", "1", "--seed-from", "a secret"];
    let limits = ["--timeout", "3s", "--time-limit", "60s", "--", "sh", "run"];
    let judged: Value =
        serde_json::from_str(&home.ok(&[&arguments[..], &limits].concat()).stdout).expect("one document");
    let programs = judged["programs"].as_array().expect("a list");
    let reasons: Vec<String> =
        programs.iter().map(|one| format!("{} {} {}", one["program"], one["points"], one["reason"])).collect();
    let expected = [
        "did not finish its answer within 3s",
        "no node has ever asked for votes",
        "exited with code 3",
        "exited with",
    ];
    assert_eq!(reasons.len(), expected.len(), "{reasons:?}");
    for ((reason, expected), name) in reasons.iter().zip(expected).zip(["ada", "ben", "cem", "dee"]) {
        assert!(reason.starts_with(&format!("\"{name}\" 0 \"level 1: ")) && reason.contains(expected), "{reason}");
    }
    let levels = &programs[1]["judgement"]["levels"];
    assert!(levels[1]["level"] == 2 && levels[1]["verdict"] == "failed", "a failure hides no other level: {levels}");
}

#[test]
fn the_judge_stops_at_its_time_limit() {
    let home = Home::new();
    let ran = home.run(&["judge", "--timeout", "10m", "--time-limit", "1s", "-o", "json", "--", "sleep", "600"]);
    let document: Value = serde_json::from_str(&ran.stdout).expect("one document");
    assert!(ran.exit == 5 && document["error"]["code"] == "E0907", "{ran:?}");
    assert!(document["points"] == 0 && document["points_max"] == 6 && document["failure"].is_null(), "{document}");
}

#[test]
#[ignore = "thorough"]
fn a_program_that_violates_the_protocol_is_named_with_its_line() {
    const DONE: &str = r#"{"type":"done","role":"follower","commitIndex":0,"wakeAt":null}"#;
    let home = Home::new();
    for (script, code, message) in [
        ("echo hello; cat".to_owned(), "E0905", "not a JSON object\n  cause: hello"),
        ("echo oops >&2; exit 3".to_owned(), "E0905", "exited with code 3\n  cause: oops"),
        ("exec >&-; exec sleep 600".to_owned(), "E0905", "closed its stdout"),
        (
            r#"yes '{"type":"store","currentTerm":0,"votedFor":null,"log":[]}'"#.to_owned(),
            "E0905",
            "printed 10000 lines without finishing",
        ),
        ("yes | tr -d '\\n'".to_owned(), "E0905", "a line of more than 1048576 bytes"),
        (format!("printf '%s\\nmore\\n' '{DONE}'; cat"), "E0905", "after `done`: more"),
        (
            format!("while read line; do echo '{}'; done", DONE.replace("role", "state")),
            "E0905",
            "unknown field `state`",
        ),
        // A program that does nothing has no leader.
        (format!("while read line; do echo '{DONE}'; done"), "E0904", "no node has ever asked for votes"),
    ] {
        let ran = judge(&home, &[], &["sh", "-c", &script]);
        assert!(ran.exit == 5 && ran.stderr.contains(code) && ran.stderr.contains(message), "{script}: {ran:?}");
    }
    for program in [&["sleep", "600"][..], &["sh", "-c", "yes >&2"]] {
        let ran = home.run(&[&["judge", "--timeout", "1s", "--"], program].concat());
        assert!(ran.exit == 5 && ran.stderr.contains("did not finish its answer within 1s"), "{program:?}: {ran:?}");
    }
    let ran =
        home.run(&["judge", "--timeout", "5s", "--", "sh", "-c", &format!("printf '%s' '{DONE}'; exec sleep 600")]);
    assert!(ran.exit == 5 && ran.stderr.contains("its last line has no line break"), "{ran:?}");
    let script = format!("while read line; do seq 20 >&2; echo '{DONE}'; done");
    let ran = judge(&home, &["--stderr", "-o", "json"], &["sh", "-c", &script]);
    let document: Value = serde_json::from_str(&ran.stdout).expect("one document");
    let lines = document["failure"]["stderr"].as_array().expect("it was asked for").iter();
    let lines: Vec<String> = lines.filter_map(|line| line["text"].as_str().map(str::to_owned)).collect();
    let answer: Vec<String> = (1..=20).map(|number| number.to_string()).collect();
    assert!(lines.starts_with(&answer) && lines.len().is_multiple_of(answer.len()), "every line is kept: {lines:?}");
    let story = home.0.path().join("failure.story");
    let ran = judge(&home, &["--save", text(&story)], &["sh", "-c", "echo hello; cat"]);
    assert!(ran.stderr.contains("failure.story was not written") && !story.exists(), "{ran:?}");
    let ran = judge(&home, &[], &["./no-such-node"]);
    assert!(ran.exit == 127 && ran.stderr.contains("cannot run ./no-such-node"), "{ran:?}");
}

#[test]
fn the_nodes_end_with_the_judge_however_that_ends() {
    let home = Home::new();
    for (signal, exit) in [(Signal::INT, Some(130)), (Signal::KILL, None)] {
        let file = home.0.path().join(format!("pid-{}", signal.as_raw()));
        let script = format!("echo $$ > {0}.new; mv {0}.new {0}; exec sleep 600", text(&file));
        let mut judge = raftctl(home.0.path(), &["judge", "--timeout", "10m", "--", "sh", "-c", &script]);
        let mut judge = judge.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the binary runs");
        let node =
            wait_for("a node starts", || fs::read_to_string(&file).ok()?.trim().parse().ok().and_then(Pid::from_raw));
        kill_process(Pid::from_child(&judge), signal).expect("it runs");
        assert_eq!(judge.wait().expect("it ends").code(), exit);
        wait_until("the node ends, too", || test_kill_process(node).is_err());
    }
}
