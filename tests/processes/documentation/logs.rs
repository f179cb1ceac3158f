//! The guides that read the logs of nodes, and that erase a value from them.

use std::collections::BTreeSet;
use std::path::Path;

use raftctl_storage::snapshot_file;

use crate::common::{Home, content, has_program};

const ERASE: &str = "docs/operate/erase-a-secret.md";

/// The value that the guide writes by mistake.
const SECRET: &str = "hunter2";

/// A stall of a busy machine would otherwise cause elections, and retried writes would add entries.
const STEADY: &str = "raft: {election_timeout: 3s}";

#[test]
#[ignore = "thorough"]
fn logs_are_searched_counted_exported_and_imported_as_their_page_shows() {
    if !has_program("bash") {
        return;
    }
    let home = Home::new();
    let mut reader = home.reader();
    reader.ok(&format!("printf 'cluster: demo\\nnodes: 3\\n{STEADY}\\n' > demo.yaml"));
    reader.ok("raftctl cluster up -d demo.yaml");
    reader.replacements.push(("~/.local/state/raftctl".into(), "$RAFTCTL_HOME".into()));
    reader.follow(
        "docs/operate/inspect-logs.md",
        &[
            "## When did",
            "## Did a request",
            "## What has filled",
            "## Export and import",
            "## What is this file",
            "## What happened",
        ],
    );
}

fn has_secret(bytes: &[u8]) -> bool {
    bytes.windows(SECRET.len()).any(|window| window == SECRET.as_bytes())
}

/// Snapshots are compressed. `snapshot show` lists their keys, but no command lists their history.
fn snapshot_has_secret(home: &Home, path: &Path) -> bool {
    let keys = home.ok(&["snapshot", "show", "--items", &path.to_string_lossy()]).stdout;
    let (_, loaded) = snapshot_file::inspect(path).expect("the snapshot is intact");
    let mut entries = loaded.image.map().history().iter().flat_map(|change| change.previous.iter());
    keys.contains(SECRET) || entries.any(|entry| has_secret(entry.value()))
}

/// The names of the folders in which a file has the secret. The nodes must be stopped.
fn folders_with_secret(home: &Home) -> BTreeSet<String> {
    let is_snapshot = |path: &Path| path.extension().is_some_and(|ending| ending == "snap");
    content(home.0.path())
        .into_iter()
        .filter(|(path, bytes)| has_secret(bytes) || is_snapshot(path) && snapshot_has_secret(home, path))
        .filter_map(|(path, _)| Some(path.parent()?.file_name()?.to_string_lossy().into_owned()))
        .collect()
}

#[test]
#[ignore = "thorough"]
fn an_erased_secret_is_in_no_file_of_the_nodes_and_in_no_new_backup() {
    if !has_program("bash") {
        return;
    }
    let home = Home::new();
    let mut reader = home.reader();
    reader.follow(ERASE, &["# Erase", "## 1."]);
    // Later snapshots move the first one to the kept logs. It stays there only if it is smaller than the log before it.
    let backup = "head -c 20000 /dev/zero | raftctl put large -f - && raftctl snapshot save - --node n1 > /dev/null";
    for _ in 0..4 {
        reader.ok(backup);
    }
    reader.ok("raftctl put colour green");
    reader.ok("raftctl cluster down");
    assert_eq!(Vec::from_iter(folders_with_secret(&home)), ["kept", "log", "snapshots"], "a deletion erases nothing");

    reader.ok("raftctl cluster up -d trial.yaml");
    reader.follow(ERASE, &["## 2.", "## 3.", "## 4.", "## 5."]);
    assert_eq!(reader.ok("raftctl get colour"), "green");
    reader.ok("raftctl cluster down");
    assert_eq!(folders_with_secret(&home), BTreeSet::new());
}
