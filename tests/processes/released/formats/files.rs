//! Files that released versions or users wrote for later use: backups, bundles, stories, scripts, cluster files, scans,
//! plans, histories, contexts and progress. Commands that read them find the same as when the version was released.

use std::fs;
use std::path::Path;

use raftctl_inspect::bundle;
use raftctl_inspect::log::Source;
use serde_json::{Map, Value};

use super::{calls_and_users, folders};
use crate::common::{Ran, copy, raftctl};

/// Commands for the files, and the parts of their documents that depend only on the files.
const READERS: &[(&str, &[&str])] = &[
    ("snapshot verify backup.snap", &["/snapshots"]),
    ("snapshot show backup.snap --items", &["/last", "/last_term", "/members", "/sessions", "/items"]),
    ("log state bundle.tar:n1", &["/at", "/keys", "/items"]),
    ("log show bundle.tar:n1 --kind config", &["/index", "/config"]),
    ("log stat redacted.tar", &["/logs"]),
    ("inspect bundle.tar", &["/findings/0/facts", "/findings/0/inside/0/facts"]),
    ("explain leader --in bundle.tar", &["/leader", "/term", "/time"]),
    ("recover report plan.json", &["/chosen", "/survivors", "/lost", "/losses", "/checksum"]),
    ("recover plan scan.json --lost n1,n3 --out new.json", &["/chosen", "/survivors", "/losses", "/checksum"]),
    ("check linearizable --history history.jsonl", &["/linearizable", "/operations", "/acknowledged", "/keys"]),
    ("check linearizable --history violation.jsonl", &["/linearizable", "/unknown", "/counterexample"]),
    ("view recorded.story --save -", &["/title", "/nodes", "/what"]),
    ("view simulated.story --save -", &["/title", "/nodes", "/what"]),
    ("view written.story --save -", &["/title", "/nodes", "/what", "/late_us"]),
    // In a later version, the simulated world may take another course.
    ("sim run failure.script", &["/schema", "/runs/0/seed"]),
    ("sim swarm --seed 14 --count 1 --break R47-own --resume swarm.json", &["/finished", "/failed"]),
    ("config check cluster.yaml", &["/cluster", "/voters", "/learners"]),
    ("config check starter.yaml", &["/cluster", "/voters", "/learners"]),
    ("config check exported.yaml", &["/cluster", "/voters", "/learners"]),
    ("config view --file cluster.yaml --cluster formats", &["/settings"]),
    ("config view --data-dir home/formats/nodes/n1 --cluster formats", &["/settings"]),
    ("config view --data-dir node --cluster formats", &["/settings"]),
    ("cluster ls", &["/clusters"]),
    ("cluster diff --cluster formats", &["/differences", "/changes"]),
    ("context ls", &["/contexts"]),
    ("learn", &["/lessons/0/done", "/lessons/0/guesses"]),
    ("hunt", &["/riddles/0/solved", "/riddles/0/hints"]),
    ("snapshot restore backup.snap --data-dir restored --name n1 --listen 127.0.0.1:7101", &["/keys", "/last"]),
    ("log state ./restored", &["/keys", "/items"]),
];

/// Logs with calls of a program and users of the etcd API. `restored` begins with the state in the backup.
const LOGS: &[&str] = &["bundle.tar:n1", "restored"];

#[test]
#[ignore = "thorough"]
fn files_of_released_versions_are_read_for_ever() {
    let versions = folders(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/formats"));
    let kept: Vec<_> = versions.iter().map(|version| version.join("files")).filter(|files| files.exists()).collect();
    assert!(!kept.is_empty(), "there are files of a released version");
    for files in kept {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        copy(&files, folder.path());
        let expected = files.join("expected.json");
        if std::env::var_os("RAFTCTL_REGENERATE").is_some() && !expected.exists() {
            let read =
                READERS.iter().map(|(command, parts)| ((*command).to_owned(), found(folder.path(), command, parts)));
            let logs =
                LOGS.iter().map(|log| (calls_and_users_of(log), calls_and_users::in_log(&log_in(folder.path(), log))));
            let found: Map<String, Value> = read.chain(logs).collect();
            fs::write(&expected, serde_json::to_string_pretty(&found).expect("it is JSON") + "\n")
                .expect("it can be written");
            continue;
        }
        let text = fs::read_to_string(&expected).expect("what was found then is kept");
        let then: Map<String, Value> = serde_json::from_str(&text).expect("it is JSON");
        for (command, parts) in READERS {
            // An older version had no such file.
            let Some(then) = then.get(*command) else { continue };
            let now = found(folder.path(), command, parts);
            assert!(is_still_there(then, &now), "{command} in {}:\n{then:#}\nis now\n{now:#}", files.display());
        }
        for log in LOGS {
            let Some(then) = then.get(&calls_and_users_of(log)) else { continue };
            let now = calls_and_users::in_log(&log_in(folder.path(), log));
            assert!(is_still_there(then, &now), "{log} in {}:\n{then:#}\nis now\n{now:#}", files.display());
        }
    }
}

/// The name of what a log contains, among the results of the commands.
fn calls_and_users_of(log: &str) -> String {
    format!("calls and users of {log}")
}

fn log_in(folder: &Path, name: &str) -> Source {
    let path = folder.join(name);
    let bundled = bundle::open(&path).expect("an archive is a bundle").and_then(|bundle| bundle.named());
    bundled.unwrap_or_else(|| Source::at(path))
}

/// These parts of all documents that a command prints.
fn found(folder: &Path, command: &str, parts: &[&str]) -> Value {
    let words: Vec<&str> = command.split(' ').chain(["-o", "json"]).collect();
    let ran = Ran::from(raftctl(&folder.join("home"), &words).current_dir(folder).output().expect("raftctl runs"));
    let text = ran.stdout.replace(folder.to_str().expect("temporary folders have plain names"), "");
    let documents = serde_json::Deserializer::from_str(&text).into_iter::<Value>();
    let parts_of = |document: Value| -> Map<String, Value> {
        let named = parts.iter().filter_map(|part| Some(((*part).to_owned(), document.pointer(part)?.clone())));
        named.collect()
    };
    let found = documents.map(|document| parts_of(document.expect("it prints JSON"))).filter(|parts| !parts.is_empty());
    let found: Vec<Value> = found.map(Value::Object).collect();
    assert!(!found.is_empty(), "{command}: {ran:?}");
    found.into()
}

/// Whether everything is still there. A later version may add fields, and members of a list.
fn is_still_there(then: &Value, now: &Value) -> bool {
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => {
            then.iter().all(|(name, then)| now.get(name).is_some_and(|now| is_still_there(then, now)))
        }
        (Value::Array(then), Value::Array(now)) => {
            let mut now = now.iter();
            then.iter().all(|then| now.any(|now| is_still_there(then, now)))
        }
        _ => then == now,
    }
}
