//! What leads a student through `raftctl judge`: the skeletons, the hints, and the walkthrough.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use raftctl_judge::hints::{self, Trace};
use raftctl_judge::{Complaint, Plan, Programs, Promise, Take};
use regex_lite::Regex;
use serde_json::{Value, json};

use crate::common::{Home, Ran, has_program, is_given};

/// Enough time for a busy machine.
const JUDGE: &str = "raftctl judge --timeout 120s";

const DONE: &str = r#"{"type":"done","role":"follower","commitIndex":0,"wakeAt":null}"#;

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("the file is there")
}

fn write(home: &Home, name: &str, text: &str) {
    fs::write(home.0.path().join(name), text).expect("it can be written");
}

fn shell(home: &Home, line: &str) -> Ran {
    home.follow(&format!("cd \"$RAFTCTL_HOME\"; {line}"))
}

fn judged(home: &Home, arguments: &str) -> Value {
    let ran = shell(home, &format!("{JUDGE} -o json {arguments}"));
    assert_eq!(ran.exit, 5, "{ran:?}");
    serde_json::from_str(&ran.stdout).expect("one document")
}

/// Nodes, terms and indexes depend on the search.
fn without_numbers(text: &str) -> String {
    Regex::new(r"\d+").expect("it is valid").replace_all(text, "0").into_owned()
}

/// Asserts that the output has the failure that the walkthrough quotes for a level. `…` stands for any text.
fn assert_quoted(level: usize, output: &str) {
    let page = read("docs/learn/walkthrough.md");
    let (_, chapter) = page.split_once(&format!("\n## Level {level}\n")).expect("each level has a chapter");
    let cause = chapter.lines().find_map(|line| line.strip_prefix("  cause: ")).expect("it quotes a failure");
    let cause = without_numbers(cause);
    let is_quoted = |line: &str| cause.split('…').all(|part| line.contains(part.trim_matches([' ', '.'])));
    assert!(without_numbers(output).lines().any(is_quoted), "level {level}: {cause}\n{output}");
}

fn check_skeleton(build: &str, program: &str) {
    let home = Home::new();
    let built = shell(&home, build);
    assert_eq!(built.exit, 0, "{built:?}");
    let ran = shell(&home, &format!("{JUDGE} -- {program}"));
    assert!(ran.exit == 5 && ran.stdout.starts_with("level 1  failed") && ran.stderr.contains("E0904"), "{ran:?}");
    assert!(ran.stderr.contains("walkthrough.md#level-1") && !ran.stderr.contains("Nothing is wrong"), "{ran:?}");
    assert_quoted(1, &ran.stderr);

    // Level 1 sends the skeleton only three kinds of input, and no long line.
    let put = json!({"id": 1, "op": "put", "key": "x", "value": "1".repeat(100_000)});
    let get = json!({"id": 2, "op": "get", "key": "x"});
    let members = json!({"id": 3, "op": "members", "value": ["n1", "n2"]});
    let log = json!([&put, &get, &members, &Value::Null].map(|command| json!({"term": 1, "command": command})));
    let inputs = [
        json!({"type": "init", "id": "n1", "peers": ["n2"], "currentTerm": 1, "votedFor": null, "log": log}),
        json!({"type": "wake"}),
        json!({"type": "command", "command": get}),
        json!({"type": "RequestVoteReply", "from": "n2", "term": 1, "voteGranted": false}),
        json!({"type": "AppendEntries", "from": "n2", "term": 1, "leaderId": "n2", "prevLogIndex": 0,
            "prevLogTerm": 0, "entries": log, "leaderCommit": 0, "extra": 1}),
        json!({"type": "AppendEntriesReply", "from": "n2", "term": 1, "success": true, "matchIndex": 0, "extra": 1}),
        json!({"type": "InstallSnapshot", "from": "n2", "term": 1, "leaderId": "n2", "lastIncludedIndex": 1,
            "lastIncludedTerm": 1, "data": {}}),
        json!({"type": "InstallSnapshotReply", "from": "n2", "term": 1, "matchIndex": 0}),
    ];
    let lines = inputs.map(|input| input.to_string().replacen('{', r#"{"time":0,"random":0.5,"#, 1) + "\n");
    write(&home, "inputs", &lines.concat());
    let ran = shell(&home, &format!("{program} < inputs"));
    assert_eq!((ran.exit, ran.stdout.matches("\"done\"").count()), (0, lines.len()), "{}", ran.stderr);
    let stored: Value = serde_json::from_str(ran.stdout.lines().nth(1).expect("it campaigns")).expect("JSON");
    assert!(stored["log"] == log, "commands are stored unchanged");
}

#[test]
fn the_python_skeleton_speaks_the_protocol_and_elects_no_leader() {
    if has_program("python3") {
        check_skeleton("raftctl judge --skeleton python > raft.py", "python3 raft.py");
    }
}

#[test]
fn the_go_skeleton_speaks_the_protocol_and_elects_no_leader() {
    if has_program("go") {
        check_skeleton("raftctl judge --skeleton go > raft.go; GOCACHE=$PWD/cache go build -o raft raft.go", "./raft");
    }
}

#[test]
fn the_javascript_skeleton_speaks_the_protocol_and_elects_no_leader() {
    if has_program("node") {
        check_skeleton("raftctl judge --skeleton javascript > raft.js", "node raft.js");
    }
}

/// Cargo builds it as an example, which saves compiling serde again.
#[test]
fn the_rust_skeleton_speaks_the_protocol_and_elects_no_leader() {
    assert_eq!(Home::new().ok(&["judge", "--skeleton", "rust"]).stdout, read("examples/raft-in-rust/skeleton.rs"));
    let built = Path::new(env!("CARGO_BIN_EXE_raftctl")).with_file_name("examples/skeleton");
    if is_given(built.exists(), "the example `skeleton` is not built") {
        check_skeleton(&format!("ln -s '{}' raft", built.display()), "./raft");
    }
}

#[test]
fn each_kind_of_failure_prints_the_command_for_its_next_hint() {
    let home = Home::new();
    let counter = DONE.replace("\"commitIndex\":0", "\"commitIndex\":'$$'");
    for (script, rule, place) in [
        (format!("while read line; do echo '{DONE}'; done"), "elects a leader", "n1 sets `wakeAt` to null"),
        (format!("while read line; do echo '{counter}'; done"), "depends only on its inputs", "in another"),
        (format!("read line; printf '%s\\nmore\\n' '{DONE}'; cat"), "exactly one line", "← {\"type\":\"done\""),
        ("echo \"it's me\"; cat".to_owned(), "one JSON object", "← it's me"),
        ("exit 3".to_owned(), "until stdin ends", "→ {\"type\":\"init\""),
    ] {
        let mut ran = home.run(&["judge", "--timeout", "150s", "--", "sh", "-c", &script]);
        for stage in 1..=3 {
            assert!(!ran.stdout.contains(&format!("hint {stage} of 3")), "{ran:?}");
            let label = format!("hint {stage}: ");
            let next = ran.stderr.lines().find_map(|line| line.trim().strip_prefix(&label));
            ran = home.follow(next.unwrap_or_else(|| panic!("{ran:?}")));
            assert!(ran.exit == 5 && ran.stdout.contains(&format!("hint {stage} of 3")), "{ran:?}");
        }
        assert!(ran.stdout.contains(rule) && ran.stdout.contains(place) && !ran.stderr.contains("--hint"), "{ran:?}");
    }
}

#[test]
fn the_next_hint_keeps_the_time_limit_and_hides_the_secret() {
    let document = judged(&Home::new(), "--seed-from autumn --time-limit 100ms --hint -- sleep 600");
    let next = "raftctl judge --level 1 --seed 1 --time-limit 100ms --timeout 2m --hint 2 -- sleep 600";
    assert!(document["next_hint"] == next && document["hints"][0]["stage"] == 1, "{document}");
}

/// Another test keeps the table equal to the judge's output.
#[test]
fn the_walkthrough_quotes_failures_of_planted_mistakes() {
    let table = read("tests/processes/learning/judge/found.md");
    for level in [3, 4, 5, 6, 7, 8, 10, 11] {
        assert_quoted(level, &table);
    }
}

#[test]
fn the_walkthrough_quotes_failures_of_unfinished_programs() {
    if !has_program("python3") {
        return;
    }
    let home = Home::new();
    let source = read("examples/raft-in-python/raft.py");
    write(&home, "elects.py", &source.replace("self.take_command,", "lambda line: None,"));
    let document = judged(&home, "--level 2 --hint 3 -- python3 elects.py");
    assert_quoted(2, &document["failure"]["what"].to_string());
    let turn = &document["hints"][2]["turns"][0];
    assert!(turn["text"].to_string().contains("neither stores nor redirects"), "{document}");
    assert!(turn["input"].to_string().contains("command") && turn["output"][0].to_string().contains("done"), "{turn}");
    write(&home, "raft.py", &source);
    assert_quoted(9, &shell(&home, &format!("{JUDGE} --level 9 -- python3 raft.py")).stderr);
}

/// A process for each node.
struct Nodes(Vec<(Child, BufReader<ChildStdout>)>);

impl Programs for Nodes {
    type Fault = Complaint;

    fn begin(&mut self, _: usize) {}

    fn ask(&mut self, node: usize, line: &str, take: Take<'_>) -> Result<(), Complaint> {
        let (child, stdout) = &mut self.0[node];
        writeln!(child.stdin.as_mut().expect("it is a pipe"), "{line}").expect("the node reads");
        while !take(&stdout.lines().next().expect("the node answers").expect("with text"))? {}
        Ok(())
    }
}

#[test]
#[ignore = "thorough"]
fn hints_blame_no_decision_of_the_finished_examples() {
    for (program, file, levels) in [("python3", "python/raft.py", 6), ("node", "javascript/raft.js", 11)] {
        if !has_program(program) {
            continue;
        }
        let mut command = Command::new(program);
        command.arg(format!("{}/examples/raft-in-{file}", env!("CARGO_MANIFEST_DIR")));
        let start = |_| {
            let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts");
            let stdout = BufReader::new(child.stdout.take().expect("it is a pipe"));
            (child, stdout)
        };
        let mut nodes = Nodes((0..5).map(start).collect());
        for (level, seed) in (3..=levels).flat_map(|level| (1..=2).map(move |seed| (level, seed))) {
            let (trace, report) = Trace::record(&mut nodes, &Plan::of(level, seed));
            assert_eq!(report.expect("it speaks the protocol").broken, None);
            let places = hints::places(&trace, Promise::LogMatching);
            assert!(places[0].says.contains("shows the violation"), "{file}, level {level}, seed {seed}: {places:?}");
        }
        for (mut child, _) in nodes.0 {
            child.wait().expect("it ends with its stdin");
        }
    }
}
