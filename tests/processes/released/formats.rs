//! Data directories of released versions must open for ever, with the same content.
//!
//! Each version has a folder in `tests/formats/`, made by `make.sh`, with the directories of nodes and with other files
//! in `files`. `expected.json` in each of them is what this test read from it when the version was released. A later
//! version may read more, but everything in `expected.json` stays.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::BytesMut;
use raftctl_inspect::export::{Importer, Line};
use raftctl_inspect::log::Source;
use raftctl_raft::{Config, Extension, LogId, Rules, SettingsRevision};
use raftctl_storage::{Journal, JournalOptions, SyncMode, layout};
use raftctl_transport::identity::{Declarations, Origin, Succession};
use serde_json::{Value, json};

use crate::common::{Ran, copy, raftctl};

mod calls_and_users;
mod files;

/// Size of new segments, which does not matter for reading.
const SEGMENT_SIZE_BYTES: u64 = 133 * 1024;

#[test]
#[ignore = "thorough"]
fn data_directories_of_released_versions_open_for_ever() {
    let nodes = kept();
    assert!(nodes.len() >= 2, "every released version has its directories here");
    for node in nodes {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        copy(&node, folder.path());
        let found = what_is_found(folder.path());
        let expected = node.join("expected.json");
        if std::env::var_os("RAFTCTL_REGENERATE").is_some() && !expected.exists() {
            let text = serde_json::to_string_pretty(&found).expect("it is JSON") + "\n";
            fs::write(&expected, text).expect("it can be written");
        }
        let text = fs::read_to_string(&expected).expect("each directory has its `expected.json`");
        let then: Value = serde_json::from_str(&text).expect("it is JSON");
        for (what, then) in then.as_object().expect("it is an object") {
            assert_eq!(&found[what], then, "{what} of {}", node.display());
        }
    }
}

/// Reads the directory with the commands that only read, then with recovery, which may write, and then with the
/// commands again.
fn what_is_found(dir: &Path) -> Value {
    let before = what_is_read(dir);
    let options =
        JournalOptions { segment_size_bytes: SEGMENT_SIZE_BYTES, sync: SyncMode::Always, rules: Rules::sound() };
    let (journal, found) = Journal::open(&layout::data_dir(dir), options).expect("it opens");
    let snapshot = found.snapshot.as_ref().expect("it has a snapshot");
    let (vote, machine) = (found.hard_state.vote.map(|id| id.0), &snapshot.image);
    let recovered = json!({
        "term": found.hard_state.term.0,
        "vote": vote,
        "first": found.entries.first.0,
        "last": id(found.entries.last_id().expect("it has entries")),
        "last_check": found.last_check,
        "commit_hint": found.commit_hint.0,
        "configurations": found.entries.configs.len(),
        "snapshot": {
            "last": id(snapshot.meta.last),
            "digest": snapshot.meta.digest,
            "log_bytes": snapshot.meta.log_bytes,
            "keys": machine.map().len(),
            "sum": machine.map().sum(),
            "sessions": machine.sessions().len(),
            "log_time_ms": machine.log_time_ms(),
        },
    });
    let settings = found.entries.configs.last().map(|(_, config)| &config.settings_history);
    let of_snapshot = &snapshot.meta.config.settings_history;
    let history = |known: &[SettingsRevision]| -> Vec<Value> {
        known.iter().map(|one| json!([one.index.0, one.by, one.settings.max_value_size])).collect()
    };
    let settings = json!({"log": settings.map(|known| history(known)), "snapshot": history(of_snapshot)});
    let last = found.entries.configs.last().map(|(_, config)| config.witness().map(str::to_owned));
    let witness = json!({"log": last, "snapshot": snapshot.meta.config.witness()});
    let declared = |config: &Config| config.extension(Extension::Declarations).map(|_| Declarations::of(config));
    let in_log = found.entries.configs.last().and_then(|(_, config)| declared(config));
    let declarations = json!({"log": in_log, "snapshot": declared(&snapshot.meta.config)});
    let revoked = |config: &Config| config.trust.revoked.len();
    let revocations = json!({"log": found.entries.configs.last().map(|(_, config)| revoked(config)), "snapshot": revoked(&snapshot.meta.config)});
    let calls_and_users = json!({
        "log": calls_and_users::in_log(&Source::at(dir)),
        "snapshot": calls_and_users::in_state(machine),
        "program": layout::program(dir).expect("it can be read"),
    });
    let etcd_revisions: BTreeMap<String, u64> = machine
        .map()
        .entries()
        .map(|entry| {
            let modified = machine.map().etcd_revisions().of_key(entry).modified;
            (String::from_utf8_lossy(entry.key()).into_owned(), modified)
        })
        .collect();
    journal.close().expect("it closes");
    let after = what_is_read(dir);
    assert_eq!(after["state"], before["state"], "recovery changes nothing that counts");
    assert_eq!(after["export"], before["export"]);
    json!({
        "recovered": recovered,
        "settings": settings,
        "witness": witness,
        "declarations": declarations,
        "revocations": revocations,
        "origin": Origin::of(&snapshot.meta.config),
        "succession": found.entries.configs.last().and_then(|(_, config)| Succession::of(config)),
        "state": before["state"],
        "export": before["export"],
        "segments": before["segments"],
        "authors": before["authors"],
        "calls_and_users": calls_and_users,
        "etcd_revisions": etcd_revisions,
    })
}

fn what_is_read(dir: &Path) -> Value {
    let home = tempfile::tempdir().expect("a temporary folder can be made");
    let path = dir.to_str().expect("temporary folders have plain names");
    let run = |words: &[&str]| -> Ran { raftctl(home.path(), words).output().expect("raftctl can be started").into() };
    let json = |ran: Ran| -> Value { serde_json::from_str(&ran.stdout).expect("it prints JSON") };
    let verified = run(&["log", "verify", path, "-o", "json"]);
    assert_eq!(verified.exit, 0, "{}", verified.stderr);
    let state = json(run(&["log", "state", path, "-o", "json"]));
    let shown = run(&["log", "show", path, "-o", "json"]);
    let files: Vec<Value> = fs::read_dir(layout::log_dir(&layout::data_dir(dir)))
        .expect("it has a log")
        .map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned().into())
        .collect();
    assert_eq!(shown.exit, 0, "{}", shown.stderr);
    let exported = run(&["log", "export", path]);
    assert_eq!(exported.exit, 0, "{}", exported.stderr);
    let kept = dir.join("export.jsonl");
    let then = fs::read(&kept).expect("each directory has its `export.jsonl`");
    assert_eq!(records(exported.stdout.as_bytes()), records(&then), "the old export has the same records as the log");
    json!({
        "state": {"at": state["at"], "keys": state["keys"], "items": state["items"]},
        "export": {"records": shown.stdout.lines().count(), "bytes": records(&then).len()},
        "segments": files.len(),
        "authors": shown.stdout.lines().map(author).collect::<Vec<_>>(),
    })
}

fn author(entry: &str) -> Value {
    serde_json::from_str::<Value>(entry).expect("it is JSON")["author"].take()
}

/// All records of an export, one after another.
fn records(export: &[u8]) -> Vec<u8> {
    let mut importer = Importer::default();
    let mut all = BytesMut::new();
    for line in export.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        if let Line::Record { record, .. } = importer.line(line).expect("an export can be imported") {
            all.extend_from_slice(&record);
        }
    }
    importer.finish().expect("it is whole");
    all.to_vec()
}

fn id(id: LogId) -> Value {
    json!(id.to_string())
}

/// Directories of nodes from all versions.
fn kept() -> Vec<PathBuf> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/formats");
    let inside = folders(&here).into_iter().flat_map(|version| folders(&version));
    inside.filter(|folder| folder.join("data").exists()).collect()
}

/// The folders in a folder, by name.
fn folders(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).expect("it can be listed").map(|entry| entry.expect("an entry").path());
    let mut folders: Vec<PathBuf> = entries.filter(|path| path.is_dir()).collect();
    folders.sort();
    folders
}
