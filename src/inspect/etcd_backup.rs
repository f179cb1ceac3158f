//! Describes a backup or a database of etcd, and checks it, in memory that does not grow with the file.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use data_encoding::HEXLOWER;
use raftctl_kv::codec::bolt::{BoltError, BoltReader};
use raftctl_kv::codec::etcd_backup::{self, EtcdBackupError, StoredChange};
use raftctl_storage::disk::Disk;
use raftctl_storage::etcd_file::EtcdFile;
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64;

use super::identify::{Finding, LAST_CHANGES};
use super::log::Progress;
use super::text::printable;

/// Why a database, unlike a backup, cannot be checked in full.
pub(super) const NO_CHECKSUM: &str = "its values have no checksum";

/// Number of changes that are shown.
const CHANGES_SHOWN: u64 = 5;

/// Number of changes whose keys are counted in one pass over the file.
const CHANGES_PER_PASS: u64 = 400_000;

/// Describes a backup of etcd; none if the file is something else.
pub(super) fn describe(disk: &dyn Disk, path: &Path, progress: &Progress<'_>) -> io::Result<Option<Finding>> {
    let Some(file) = EtcdFile::open_on(disk, path)? else { return Ok(None) };
    let sha256 = file.sha256().map(|bytes| HEXLOWER.encode(bytes.as_ref()));
    let mut finding = Finding::new(path, "etcd-backup", "an etcd backup, for `raftctl cluster up --restore`")
        .fact("file_bytes", file.length_bytes())
        .fact("sha256", sha256);
    match file.with(|buckets| content(buckets, CHANGES_PER_PASS)) {
        Ok(facts) => finding.facts.extend(facts),
        Err(error) if error.is_unreadable() => return Ok(Some(Finding::unreadable(path, &error.source))),
        Err(error) => return Ok(Some(finding.damaged(error.to_string()))),
    }
    let Some(stated) = file.sha256() else {
        return Ok(Some(finding.unchecked(NO_CHECKSUM)));
    };
    let mut computed = ring::digest::Context::new(&ring::digest::SHA256);
    file.read(&mut |part| {
        computed.update(part);
        progress(part.len() as u64);
    })?;
    if computed.finish().as_ref() != stated {
        let damage = format!("{}: its content does not match the SHA-256 checksum at its end", path.display());
        finding = finding.damaged(damage);
    }
    Ok(Some(finding.checked()))
}

fn content(buckets: &BoltReader<'_>, changes_per_pass: u64) -> Result<Vec<(&'static str, Value)>, EtcdBackupError> {
    let facts = etcd_backup::facts(buckets)?;
    // An empty etcd has revision 1.
    let revision = etcd_backup::check(buckets)?.max(facts.compacted_to).max(1);
    let changes = count_rows(buckets, "key")?;
    let passes = changes.div_ceil(changes_per_pass);
    let keys = (0..passes).map(|pass| count_keys(buckets, pass, passes)).sum::<Result<usize, _>>()?;
    let name = |about: &[u8]| serde_json::from_slice::<Value>(about).ok()?.get("name").cloned();
    Ok(vec![
        ("revision", revision.into()),
        ("keys", keys.into()),
        ("leases", count_rows(buckets, "lease")?.into()),
        ("changes_after", facts.compacted_to.into()),
        ("member_names", facts.members.iter().filter_map(|member| name(&member.about)).collect()),
        (LAST_CHANGES, last_changes(buckets, changes)?),
    ])
}

fn count_rows(buckets: &BoltReader<'_>, bucket: &str) -> Result<u64, BoltError> {
    let mut count = 0;
    buckets.visit(bucket, &mut |_, _| {
        count += 1;
        Ok::<(), BoltError>(())
    })?;
    Ok(count)
}

/// Counts the existing keys whose hash belongs to this pass. Only the newest change of a key says whether it exists, so
/// a single pass would have to remember all keys.
fn count_keys(buckets: &BoltReader<'_>, pass: u64, passes: u64) -> Result<usize, EtcdBackupError> {
    let mut existing = BTreeSet::new();
    each_change(buckets, &mut |change| {
        let hash = xxh3_64(change.key);
        if change.is_deletion {
            existing.remove(&hash);
        } else if hash % passes == pass && !change.key.is_empty() {
            existing.insert(hash);
        }
    })?;
    Ok(existing.len())
}

fn last_changes(buckets: &BoltReader<'_>, changes: u64) -> Result<Value, EtcdBackupError> {
    let mut left = changes;
    let mut last = Vec::new();
    each_change(buckets, &mut |change| {
        if left <= CHANGES_SHOWN && !change.key.is_empty() {
            let value = (!change.is_deletion).then(|| printable(change.value, true));
            last.push(json!({"revision": change.at.0, "key": printable(change.key, true), "value": value}));
        }
        left = left.saturating_sub(1);
    })?;
    Ok(last.into())
}

fn each_change(buckets: &BoltReader<'_>, take: &mut dyn FnMut(StoredChange<'_>)) -> Result<(), EtcdBackupError> {
    let damaged = || EtcdBackupError::Record { bucket: "key", explanation: "a change is damaged".to_owned() };
    buckets.visit("key", &mut |key, value| StoredChange::of(key, value).map(&mut *take).ok_or_else(damaged)).map(drop)
}

#[cfg(test)]
mod tests {
    use raftctl_kv::codec::Settings;

    use super::super::etcd_samples::data;
    use super::*;

    #[test]
    fn any_number_of_passes_counts_the_keys_that_a_restore_finds() {
        for version in ["3.4", "3.5"] {
            let file = EtcdFile::open(&data(version).join("m2/member/snap/db")).unwrap().unwrap();
            let image = file.load(0, &Settings::default()).unwrap().loaded.image;
            for changes_per_pass in [1, 7, CHANGES_PER_PASS] {
                let facts = file.with(|buckets| content(buckets, changes_per_pass)).unwrap();
                assert!(facts.contains(&("keys", image.map().len().into())), "{facts:?}");
                assert!(facts.contains(&("revision", image.applied().into())), "{facts:?}");
            }
        }
    }
}
