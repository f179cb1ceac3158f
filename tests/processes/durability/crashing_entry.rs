//! The way out when no node can apply an entry.

use std::path::{Path, PathBuf};
use std::process::Command;

use bytes::BytesMut;
use raftctl_kv::codec::{Kind, WriteBatch, append_record};
use raftctl_raft::{LogId, Rules, WriteSeq};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_storage::{Journal, JournalOptions, Recovered};

use crate::access::sharing::assert_prints;
use crate::common::{Home, wait_for, wait_until};

pub const PAGE: &str = "docs/emergencies/crashing-entry.md";

fn open(node: &Path) -> (Journal, Recovered) {
    let storage = NodeFile::read(node).unwrap().storage;
    let options =
        JournalOptions { segment_size_bytes: storage.segment_size_bytes, sync: storage.sync, rules: Rules::sound() };
    Journal::open(&layout::data_dir(node), options).unwrap()
}

/// Appends a command that has a valid checksum and no meaning.
fn append_fatal_entry(mut journal: Journal, found: &Recovered, wall_ms: u64) {
    let index = found.entries.last().next();
    let id = LogId { index, term: found.hard_state.term };
    let mut record = BytesMut::new();
    append_record(&mut record, found.last_check, Kind::Command, id, wall_ms, |payload| {
        payload.extend_from_slice(&[0xff])
    });
    let batch = WriteBatch {
        seq: WriteSeq(1),
        hard_state: None,
        reset_to: None,
        truncate_from: None,
        records: vec![record.freeze()],
        range: Some((index, index)),
        commit_hint: found.commit_hint,
        compact_to: None,
    };
    journal.write_group(&[batch]).unwrap();
    journal.close().unwrap();
}

/// If the logs of these stopped nodes are equal, appends a fatal entry to each, and returns its index.
pub fn append_to_equal_logs(nodes: &[PathBuf]) -> Option<String> {
    let index = append_if_equal(nodes);
    // The nodes may run as another user, and opening a log can create files.
    for node in nodes {
        assert!(Command::new("chown").args(["-R", "--reference"]).args([node, node]).status().unwrap().success());
    }
    index
}

fn append_if_equal(nodes: &[PathBuf]) -> Option<String> {
    let logs: Vec<_> = nodes.iter().map(|node| open(node)).collect();
    let end = |found: &Recovered| (found.last_check, found.hard_state.term);
    let logs = logs.iter().all(|(_, found)| end(found) == end(&logs[0].1)).then_some(logs)?;
    let index = logs[0].1.entries.last().next().to_string();
    let wall_ms = raftctl_system::clock::wall_ms();
    logs.into_iter().for_each(|(journal, found)| append_fatal_entry(journal, &found, wall_ms));
    Some(index)
}

/// Follows the guide until it has a copy of the directories, and then these sections.
fn rehearse(nodes: usize, backup: &str, headings: &[&str]) {
    let home = Home::new();
    let (reader, clients) = (&mut home.reader(), "clients: {app: {role: client}}");
    reader.ok(&format!(
        "mkdir store; openssl rand -hex 32 >key; echo \"{{cluster: prod, nodes: {nodes}, {clients}, {backup}}}\" >prod.yaml"
    ));
    reader.ok("raftctl cluster up -d prod.yaml && raftctl put colour green");
    reader.ok("raftctl cert issue --name app --out app");
    if !backup.is_empty() {
        reader.ok("raftctl snapshot check prod.yaml");
    }
    let directories: Vec<_> = (1..=nodes).map(|number| home.0.path().join(format!("prod/nodes/n{number}"))).collect();
    let index = wait_for("the nodes end with equal logs", || {
        reader.ok("raftctl cluster start --wait healthy && raftctl cluster kill $(ls $RAFTCTL_HOME/prod/nodes)");
        append_to_equal_logs(&directories)
    });
    // Nothing announces the first crash, so this start may still succeed.
    reader.run("raftctl cluster start");
    wait_until("a node crashes", || home.run(&["status"]).stdout.contains("E0766"));
    reader.ok("raftctl cluster down");
    for (shown, own) in
        [("1204", index.as_str()), ("~/.local/state/raftctl", "$RAFTCTL_HOME"), ("s3://backups/raftctl", "$PWD/store")]
    {
        reader.replacements.push((shown.to_owned(), own.to_owned()));
    }
    // The section for SSH has the restore from an archive.
    reader.replacements.push(("up prod.yaml".into(), "up -d prod.yaml".into()));
    reader.follow(PAGE, &["### 1. Copy"]);
    for command in ["cluster start", "status", "cluster logs"] {
        assert_prints(reader, &format!("raftctl {command}"), &format!("has crashed while applying entry {index}"));
    }
    reader.ok(&format!("raftctl cluster down && raftctl log show n1 --index {index}"));
    reader.replacements.extend(
        [("n1$ ", "$ "), ("/srv/raft", "$RAFTCTL_HOME/prod/nodes")].map(|(shown, own)| (shown.into(), own.into())),
    );
    reader.follow(PAGE, &["## By hand"]);
    assert!(reader.ok("raftctl snapshot show backup.snap --items").contains("green"));
    reader.follow(PAGE, headings);
}

#[test]
#[ignore = "thorough"]
fn the_guide_returns_to_the_state_in_the_directories() {
    rehearse(3, "", &["### 2. Restore the copies"]);
}

#[test]
#[ignore = "thorough"]
fn the_guide_returns_to_the_state_in_the_archive() {
    rehearse(1, "backup: {to: $PWD/store, key_file: key}", &["### Restore a continuous backup"]);
}
