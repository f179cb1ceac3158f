//! The JSON documents of commands: `tests/released/json-fields.txt` lists commands for a small cluster, in the order in
//! which they run.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::{asked, collect, released};
use crate::common::{Home, Pipe, Ran, pipe, raftctl};

/// Mark before a command that runs until it is killed.
const FIRST_LINE: &str = "first line of ";

#[test]
#[ignore = "thorough"]
fn every_json_document_has_the_fields_it_had() {
    let home = Home::up(&[]);
    // Entries of every kind, for the commands that show a log.
    for write in [
        &["put", "greeting", "hello", "--ttl", "1h"][..],
        &["incr", "count"],
        &["cas", "greeting", "hi", "--expect", "hello"],
    ] {
        home.ok(&[&["submit"], write].concat());
    }
    let text = released("json-fields.txt");
    let (mut open, mut missing) = (pipe(&home, &[]), Vec::new());
    for (asked, fields) in asked(&text) {
        let documents = match asked.strip_prefix("pipe ") {
            Some(request) => lines_of_a_pipe(&mut open, request),
            None if asked == "pipe" => answers_of_a_pipe(&home),
            None => documents(&home, &asked.replace("TOKEN", "@.token")),
        };
        let mut found = BTreeSet::new();
        documents.iter().for_each(|document| collect("", document, &mut found));
        missing.extend(fields.iter().filter(|field| !found.contains(**field)).map(|field| format!("{asked}: {field}")));
        if let Some(given) = documents[0]["token"].as_str() {
            std::fs::write(home.0.path().join(".token"), given).expect("there is room");
        }
    }
    assert!(missing.is_empty(), "these fields were there once:\n{}", missing.join("\n"));
}

/// The documents that a command prints: one, or one per line; for a failed command, its error. In the command, `HOME`
/// stands for the state directory and `SAMPLES` for a directory of stored files, and words with spaces are in single
/// quotes.
fn documents(home: &Home, asked: &str) -> Vec<Value> {
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/formats/entries-6");
    let place = home.0.path().display().to_string();
    let (command, is_endless) = asked.strip_prefix(FIRST_LINE).map_or((asked, false), |command| (command, true));
    let command = command.replace("HOME", &place).replace("SAMPLES", samples);
    let quoted = command.split('\'').enumerate();
    let words = quoted.flat_map(|(at, part)| if at % 2 == 1 { vec![part] } else { part.split_whitespace().collect() });
    let mut command = raftctl(home.0.path(), &["-o", "json"]);
    // Some commands write files into the current directory.
    command.args(words).current_dir(home.0.path());
    let ran = if is_endless { first_line(&mut command) } else { command.output().expect("raftctl runs").into() };
    let text = if ran.stdout.is_empty() { &ran.stderr } else { &ran.stdout };
    let read = serde_json::Deserializer::from_str(text).into_iter().collect::<Result<Vec<Value>, _>>();
    let documents = read.unwrap_or_else(|error| panic!("{asked}: {error}: {text}"));
    assert!(!documents.is_empty(), "{asked} says nothing");
    documents
}

fn first_line(command: &mut Command) -> Ran {
    let mut child = command.stdout(Stdio::piped()).spawn().expect("raftctl runs");
    let mut stdout = String::new();
    let output = child.stdout.take().expect("stdout is piped");
    BufReader::new(output).read_line(&mut stdout).expect("it is text");
    child.kill().and_then(|()| child.wait()).expect("it can be ended");
    Ran { exit: 0, stdout, stderr: String::new() }
}

fn answers_of_a_pipe(home: &Home) -> Vec<Value> {
    let mut pipe = pipe(home, &[]);
    let requests = [
        json!({"id": 0, "op": "hello"}),
        json!({"id": 1, "op": "put", "key": "k", "value": "v"}),
        json!({"id": 2, "op": "get", "key": "k"}),
        json!({"id": 3, "op": "scan"}),
        json!({"id": 4, "op": "status"}),
        json!("nonsense"),
    ];
    let ask = |request: &Value| {
        pipe.send(request);
        pipe.line()
    };
    requests.iter().map(ask).collect()
}

/// All lines that a request causes: its answer, for `watch` also the first event, and for `cancel` also the last line
/// of the cancelled request.
fn lines_of_a_pipe(pipe: &mut Pipe, request: &str) -> Vec<Value> {
    let request: Value = serde_json::from_str(request).expect("the list has requests in JSON");
    pipe.send(&request);
    let mut lines = Vec::new();
    let has = |lines: &[Value], field: &str| lines.iter().any(|line| !line[field].is_null());
    let is_whole = |lines: &[Value]| match request["op"].as_str() {
        Some("watch") => has(lines, "ok") && has(lines, "event"),
        Some("cancel") => has(lines, "ok") && has(lines, "end"),
        _ => has(lines, "ok"),
    };
    while !is_whole(&lines) {
        lines.push(pipe.line());
    }
    lines
}
