//! Handles keys and values that are too long for raftctl. etcd takes them if `--max-request-bytes` is raised.

use std::collections::BTreeSet;

use raftctl_kv::codec::record::RECORD_PAYLOAD_BYTES_MAX;

use super::super::etcd_member::{Database, Row};
use super::super::text::printable;
use super::RescueError;
use super::evidence::Evidence;
use super::replay::Outcome;

/// Number of keys that an error names, and of the bytes that it shows of each.
const NAMED_MAX: usize = 10;
const SHOWN_BYTES_MAX: usize = 200;

/// Compacts the history until it has no row that is too long.
///
/// # Errors
/// Such a row is the current one of its key.
pub(super) fn remove(evidence: &Evidence<'_>, outcome: &mut Outcome) -> Result<(), RescueError> {
    let Database { store, rows, .. } = &mut outcome.database;
    let current: Vec<&Row> = store.keys().values().filter(|row| is_too_long(row)).collect();
    if !current.is_empty() {
        return Err(RescueError::TooLong { explanation: explain(evidence, &current, outcome.last) });
    }
    let mut keys = BTreeSet::new();
    for row in rows.iter() {
        if keys.remove(&row.key) {
            store.compacted_to = store.compacted_to.max(row.at.0);
        }
        if is_too_long(row) {
            keys.insert(&row.key);
        }
    }
    rows.retain(|row| !is_too_long(row));
    Ok(())
}

fn is_too_long(row: &Row) -> bool {
    row.key.len().max(row.value.len()) > RECORD_PAYLOAD_BYTES_MAX as usize
}

/// Names the keys, and says what the newest database lacks.
fn explain(evidence: &Evidence<'_>, rows: &[&Row], last: u64) -> String {
    let describe = |row: &&Row| {
        let key = printable(&row.key[..row.key.len().min(SHOWN_BYTES_MAX)], false);
        let bytes = row.key.len() + row.value.len();
        format!("key {key} (revision {}) has {bytes} bytes with its value; the limit is 16 MiB", row.at.0)
    };
    let mut lines: Vec<String> = rows.iter().take(NAMED_MAX).map(describe).collect();
    if rows.len() > NAMED_MAX {
        lines.push(format!("other keys that are too large: {}", rows.len() - NAMED_MAX));
    }
    let newest = evidence.intact().max_by_key(|(_, summary)| (summary.revision, summary.applied));
    lines.push(match newest.map(|(at, summary)| (evidence.databases[at].path.display(), summary.applied)) {
        Some((path, applied)) if applied < last => format!(
            "the newest intact database is {path}; it LACKS the writes in entries {}..{last}, which only the logs have",
            applied + 1
        ),
        Some((path, applied)) => format!("the newest intact database is {path}; it ends with entry {applied}"),
        None => "no database is intact".to_owned(),
    });
    lines.join("\n")
}
