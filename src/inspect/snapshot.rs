//! Describes a snapshot file, and checks every byte of it. It does not load the state.

use std::io;
use std::path::Path;

use raftctl_kv::state_machine::Entry;
use raftctl_storage::check_record;
use raftctl_storage::disk::{self, Disk};
use raftctl_storage::layout::{self, parse_partial_name, parse_snapshot_name};
use raftctl_storage::snapshot_file::{self, SNAPSHOT_MAGIC, SnapshotError};
use serde_json::{Value, json};

use super::entry::{ConfigView, time_text};
use super::identify::{Finding, LAST_CHANGES, UNCHECKED_DIGESTS, UNVERIFIED, modified, settings_above};
use super::log::Progress;
use super::text::printable;

pub(super) const ABOUT: &str = "the state up to an entry";

/// Whether a file is a complete or partial snapshot, by its first bytes or its name.
pub(super) fn is_snapshot(name: &str, start: &[u8]) -> bool {
    start.starts_with(&SNAPSHOT_MAGIC) || parse_snapshot_name(name).is_some() || parse_partial_name(name).is_some()
}

/// Checks the whole file, unless a node is still receiving it.
pub(super) fn snapshot(disk: &dyn Disk, path: &Path, name: &str, progress: &Progress<'_>) -> Finding {
    if let Some(last) = parse_partial_name(name) {
        let length = disk.open(path).and_then(|file| file.length_bytes()).map_or(Value::Null, Value::from);
        return Finding::new(path, "snapshot-part", "a partly received snapshot; not used yet")
            .fact("last", last.index.0)
            .fact("last_term", last.term.0)
            .fact("received_bytes", length);
    }
    let finding = with_header(disk, Finding::new(path, "snapshot", ABOUT));
    let (meta, overview) = match snapshot_file::overview(disk, path, progress) {
        Ok(found) => found,
        Err(SnapshotError::Io { source, .. }) => return Finding::unreadable(path, &source),
        Err(error) => {
            let (offset, damage) = match error {
                SnapshotError::Damaged(damage) => (Some(damage.offset), damage.to_string()),
                error => (None, error.to_string()),
            };
            let file_bytes = disk.open(path).and_then(|file| file.length_bytes()).ok();
            return finding.fact("file_bytes", file_bytes).fact("damage_offset", offset).damaged(damage);
        }
    };
    let finding = finding
        .checked()
        .fact("keys", overview.keys)
        .fact("sessions", overview.sessions)
        .fact("file_bytes", meta.size_bytes)
        .fact("digest", format!("{:016x}", meta.digest))
        .fact("digest_check", "whole")
        // Scripts may read this field.
        .fact(UNCHECKED_DIGESTS, json!([]))
        .fact(LAST_CHANGES, overview.newest.iter().map(change).collect::<Value>());
    if let Some(damage) = check_record::distrust(disk, path) {
        return finding.damaged(damage.to_string());
    }
    match parse_snapshot_name(name) {
        Some(named) if named != meta.last => {
            let is = layout::snapshot_name(meta.last);
            finding.damaged(format!("{} at byte 0: snapshot: according to its header this is {is}", path.display()))
        }
        _ => finding,
    }
}

/// Adds what the header says, if it is intact. Only a backup has the name of its cluster and a time.
fn with_header(disk: &dyn Disk, finding: Finding) -> Finding {
    let path = finding.path.clone();
    let Ok((cluster, head)) = snapshot_file::read_head_on(disk, &path) else { return finding };
    let finding = if let Ok(Some(label)) = snapshot_file::label::read(disk, &path) {
        finding
            .fact("cluster", label.cluster)
            .fact("saved", time_text(label.saved_ms))
            .fact("complete_until", label.complete_until_ms.and_then(time_text))
    } else {
        let name = settings_above(disk, &path, cluster).map(|settings| settings.cluster);
        finding.fact("cluster", name).fact("written", modified(&path))
    };
    let is_unverified = snapshot_file::label::is_unverified(disk, &path).unwrap_or(true);
    let finding = if is_unverified { finding.fact(UNVERIFIED, true) } else { finding };
    finding
        .fact("cluster_id", cluster.to_string())
        .fact("last", head.last.index.0)
        .fact("last_term", head.last.term.0)
        .fact("last_check", format!("{:08x}", head.link))
        .fact("config_index", head.config_index.0)
        .fact("members", json!(ConfigView::new(&head.config).members))
        .fact("log_bytes", head.log_bytes)
}

/// Describes the file that says which snapshots a node trusts.
pub(super) fn check_record(disk: &dyn Disk, path: &Path) -> io::Result<Finding> {
    let finding = Finding::of_known(path, &layout::files::CHECKS);
    match check_record::read(disk, disk::parent(path)) {
        Ok(record) => Ok(finding.checked().fact("outvoted", record.outvoted).fact("agreed_to", record.agreed_to.0)),
        Err(error) if error.raw_os_error().is_some() => Err(error),
        Err(error) => Ok(finding.damaged(format!("{}: {error}", path.display()))),
    }
}

fn change(entry: &Entry) -> Value {
    json!({"revision": entry.revision(), "key": printable(entry.key(), true), "value": printable(entry.value(), true)})
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::Arc;

    use raftctl_kv::codec::Settings;
    use raftctl_kv::state_machine::{SessionLimits, StateMachine};
    use raftctl_raft::{ClusterId, Config, Index, LogId, Member, NodeId, Rules, StorageId};
    use raftctl_storage::bootstrap::{self, Bootstrap};
    use raftctl_storage::layout::SyncMode;
    use raftctl_storage::{Journal, JournalOptions, SnapshotHead};

    use super::super::identify::identify;
    use super::*;

    /// The data directory of a new node, with a snapshot that ends with entry 2.
    fn node_with_snapshot() -> (tempfile::TempDir, std::path::PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let (id, storage, settings) = (NodeId(1), StorageId(7), Settings::default());
        let member = Member { id, name: "n1".to_owned(), address: "127.0.0.1:1".to_owned(), storage };
        let config = Config::of(vec![member], Vec::new());
        let founding = Bootstrap {
            cluster_id: ClusterId(5),
            node: id,
            storage,
            config: config.clone(),
            settings: settings.clone(),
            wall_ms: 1,
        };
        bootstrap::bootstrap(folder.path(), &founding).unwrap();
        let options = JournalOptions { segment_size_bytes: 64 * 1024, sync: SyncMode::Always, rules: Rules::sound() };
        let (journal, _) = Journal::open(&layout::data_dir(folder.path()), options).unwrap();
        let mut machine = StateMachine::new(100, SessionLimits::default());
        machine.skip(1, 0);
        machine.put(2, 1, b"k", b"v");
        let (last, config) = (LogId::new(2, 1), Arc::new(config));
        let head = SnapshotHead { last, config, settings, config_index: Index(1), link: 9, log_bytes: 300 };
        journal.snapshots().write(&head, &machine).unwrap();
        journal.close().unwrap();
        let path = layout::snapshot_dir(&layout::data_dir(folder.path())).join(layout::snapshot_name(last));
        (folder, path)
    }

    fn fact<'a>(finding: &'a Finding, name: &str) -> &'a Value {
        let found = finding.facts.iter().find(|(known, _)| *known == name);
        &found.unwrap_or_else(|| panic!("{name} is a fact of {finding:?}")).1
    }

    #[test]
    fn a_snapshot_is_recognized_by_its_content_in_any_directory() {
        let (folder, path) = node_with_snapshot();
        let copy = folder.path().join("copy");
        fs::copy(&path, &copy).unwrap();
        for path in [&path, &copy] {
            let found = identify(path, &|_| {}).unwrap();
            assert_eq!((found.kind, found.is_damaged()), ("snapshot", false), "{found:?}");
            assert_eq!((fact(&found, "last"), fact(&found, "keys")), (&json!(2), &json!(1)));
            assert_eq!(fact(&found, "members")[0]["name"], "n1");
            assert_eq!(*fact(&found, "file_bytes"), json!(fs::metadata(path).unwrap().len()));
        }
        let inside = identify(path.parent().unwrap(), &|_| {}).unwrap();
        assert_eq!((inside.kind, inside.inside.len()), ("snapshot-directory", 1));
        let data = identify(&layout::data_dir(folder.path()), &|_| {}).unwrap();
        assert!(data.inside.iter().any(|one| one.kind == "snapshot"), "{data:?}");
    }

    #[test]
    fn damage_is_reported_with_its_position_and_a_wrong_file_name_counts_as_damage() {
        let (_folder, path) = node_with_snapshot();
        let mut bytes = fs::read(&path).unwrap();
        let end = bytes.len() - 10;
        bytes[end] ^= 1;
        fs::write(&path, &bytes).unwrap();
        let found = identify(&path, &|_| {}).unwrap();
        assert_eq!((found.kind, fact(&found, "last")), ("snapshot", &json!(2)));
        assert!(found.damage[0].contains("at byte"), "{:?}", found.damage);
        bytes[end] ^= 1;
        let renamed = path.with_file_name(layout::snapshot_name(LogId::new(3, 1)));
        fs::write(&renamed, &bytes).unwrap();
        let found = identify(&renamed, &|_| {}).unwrap();
        assert!(found.damage[0].contains(&layout::snapshot_name(LogId::new(2, 1))), "{:?}", found.damage);
    }

    #[test]
    fn a_snapshot_that_is_being_written_or_received_is_not_checked() {
        let (_folder, path) = node_with_snapshot();
        let bytes = fs::read(&path).unwrap();
        let part = format!("{:020}-{:020}-{:016x}-{}.part", 2, 1, 77, 900);
        for name in [part, "x.snap.tmp".to_owned()] {
            let unfinished = path.with_file_name(name);
            fs::write(&unfinished, &bytes[..bytes.len() / 2]).unwrap();
            let found = identify(&unfinished, &|_| {}).unwrap();
            assert_eq!((found.kind, found.is_damaged()), ("snapshot-part", false), "{found:?}");
        }
    }

    #[test]
    fn a_backup_of_etcd_is_described_by_its_content() {
        let backup = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats/etcd-3.4/snapshot.db");
        let found = identify(&backup, &|_| {}).unwrap();
        assert_eq!((found.kind, found.is_damaged()), ("etcd-backup", false), "{found:?}");
        let facts = ["revision", "keys", "leases", "changes_after"].map(|name| fact(&found, name).clone());
        assert_eq!(facts, [9, 4, 1, 4].map(|number| json!(number)));
        let cut = tempfile::NamedTempFile::new().unwrap();
        let bytes = fs::read(&backup).unwrap();
        fs::write(cut.path(), &bytes[..bytes.len() / 2]).unwrap();
        let found = identify(cut.path(), &|_| {}).unwrap();
        assert!(found.damage[0].contains("it is truncated"), "{:?}", found.damage);
    }
}
