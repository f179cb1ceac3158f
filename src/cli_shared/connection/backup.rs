//! Backups: copies a snapshot from a running node, and reads a backup of raftctl or etcd for a new cluster.

pub mod rescued;

use std::io::{IsTerminal as _, Write as _};
use std::path::Path;
use std::time::{Duration, Instant};

use raftctl_client::{Aim, Cause, Client, ClientError};
use raftctl_cluster::file_failures::{cannot_read, unwritable};
use raftctl_cluster::make::Backup;
use raftctl_cluster::private_file;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Circumstance, Code, Exit, Failure};
use raftctl_inspect::moment::Target;
use raftctl_kv::api::{Answer, Consistency, RequestBody};
use raftctl_kv::codec::Settings;
use raftctl_kv::codec::etcd_backup::EtcdBackupError;
use raftctl_raft::{Index, SnapshotId, SnapshotMeta};
use raftctl_recovery::earlier_state::{is_backup_file, may_have_members};
use raftctl_recovery::running_nodes::{TIMEOUT, choose_backup_node, end_of_unreadable_log, has_repair_since};
use raftctl_storage::disk::{Disk as _, RealDisk};
use raftctl_storage::etcd_file::EtcdFile;
use raftctl_storage::restore::ETCD_CLUSTER;
use raftctl_storage::snapshot_file::label::{self, BackupLabel};
use raftctl_storage::snapshot_file::{self, SnapshotError};
use raftctl_system::clock::wall_ms;
use raftctl_system::disk::sync;
use raftctl_system::pipes::STDIN;
use raftctl_transport::identity::is_client_name;

use crate::Context;
use crate::connection::remote;
use crate::terminal::progress::{Progress, with_spinner};

/// The first bytes of compressed files, with the programs that unpack them.
const COMPRESSED_FORMATS: [(&[u8], &str); 4] =
    [(b"\x1f\x8b", "gunzip"), (b"\x28\xb5\x2f\xfd", "unzstd"), (b"\xfd7zXZ", "unxz"), (b"PK\x03\x04", "unzip")];

/// Maximum number of nodes from which the snapshot is requested, one after another.
const NODES_TRIED_MAX: usize = 3;

/// Pause before a backup is requested again from a cluster in which a node repairs itself.
const REPAIR_PAUSE: Duration = Duration::from_secs(1);

pub const UNVERIFIED_CAUSE: &str = "the state of its node had failed a check, so values may be wrong or missing";

/// Saves a backup at `path`. Returns the id of its file, the name of the node, and the id of the cluster.
pub async fn fetch(
    context: &Context,
    node: Option<&str>,
    path: &Path,
) -> Result<(SnapshotId, String, String), Failure> {
    let deadline = Instant::now() + context.timeout_or(TIMEOUT);
    let began_ms = wall_ms();
    let mut client = remote::open(context, node).await?;
    let mut has_waited = false;
    loop {
        let fetched = fetch_from_any(context, &mut client, node.is_some(), path).await;
        let may_succeed_later = match &fetched {
            Err(failure) if failure.code != Code::Unwritable && Instant::now() < deadline => {
                failure.circumstance == Some(Circumstance::StateDamaged)
                    || has_repair_since(&mut client, began_ms).await
            }
            _ => false,
        };
        if !may_succeed_later {
            client.close().await;
            return fetched;
        }
        if !std::mem::replace(&mut has_waited, true) {
            context.printer.note("waiting for a node that repairs its state");
        }
        tokio::time::sleep(REPAIR_PAUSE).await;
    }
}

/// Asks one node after another, unless the client `is_named`, and so talks only to the node that the user has chosen.
async fn fetch_from_any(
    context: &Context,
    client: &mut Client,
    is_named: bool,
    path: &Path,
) -> Result<(SnapshotId, String, String), Failure> {
    let timeout = context.timeout_or(TIMEOUT);
    let began_ms = wall_ms();
    let (cluster_name, behind_ms) = name_and_clock(client, timeout).await?;
    // The snapshot must cover all acknowledged writes. They are at or before the index of a linearizable read.
    let at_least = match end_of_unreadable_log(client).await {
        Some(last) => last,
        None => {
            let read = client.get("-", Consistency::Linearizable, Index(0), timeout).await;
            read.map_err(|error| remote::failure("the backup", &error))?.at
        }
    };
    let mut tried = Vec::new();
    let mut failed: Option<(Failure, bool)> = None;
    loop {
        let chosen = if is_named {
            None
        } else {
            choose_backup_node(client, context.timeout_or(remote::REQUEST_TIMEOUT), &tried).await
        };
        if let Some((failure, has_refused)) = failed.take() {
            // The node has refused, and there is no other one.
            if has_refused && chosen.is_none() {
                return Err(failure);
            }
            let why = failure.cause.as_deref().unwrap_or(&failure.what);
            // If no other node is known, the same one may be asked again.
            let next = if chosen.is_some() { "trying another node" } else { "trying again" };
            context.printer.note(format_args!("{next}: {why}"));
        }
        let aim = chosen.map_or(Aim::Anyone, Aim::Node);
        let fetched = fetch_from(context, client, aim, at_least, timeout, path).await?;
        let has_refused = matches!(&fetched, Err(ClientError::Unavailable(Cause::Refused { .. })));
        let verified = match fetched {
            Ok((id, name)) => verify_received(path, id).map(|cluster| (id, name, cluster)),
            // All nodes give a client the same rights.
            Err(error @ ClientError::Forbidden { .. }) => return Err(remote::failure("the backup", &error)),
            Err(error) if has_refused => Err(remote::failure("the backup", &error)
                .fix("check the disk of that node, or save it from another one with --node")),
            Err(error) => Err(remote::failure("the backup", &error)),
        };
        match verified {
            // Tries another node. If none was chosen, this is impossible: it is unknown which member has answered.
            Err(failure) if tried.len() + 1 < NODES_TRIED_MAX && chosen.is_some() => {
                tried.extend(chosen);
                failed = Some((failure, has_refused));
            }
            last => {
                let (_, node, cluster_id) = last?;
                // Either clock may be the wrong one, so the earlier time counts.
                let complete_until_ms = began_ms.saturating_sub(behind_ms);
                let mut label = BackupLabel::new(Some(cluster_name), wall_ms(), Some(complete_until_ms));
                label.has_external_ca = client.statuses().values().any(|facts| facts.has_external_ca);
                let meta = add_label(path, &label)?;
                return Ok((meta.id(), node, cluster_id));
            }
        }
    }
}

/// The name of the cluster, and the time by which the clock of a node is behind this machine's.
async fn name_and_clock(client: &mut Client, timeout: Duration) -> Result<(String, u64), Failure> {
    let asked_ms = wall_ms();
    // A client that reaches only a follower can save a backup too.
    let reply = client.call(RequestBody::Status, Aim::Read, timeout).await;
    let Answer::Status(status) = reply.map_err(|error| remote::failure("the backup", &error))?.answer else {
        return Err(remote::unexpected_answer("the status request"));
    };
    let clock_ms = client.statuses().get(&status.id).and_then(|facts| facts.clock_ms);
    Ok((status.cluster, clock_ms.map_or(0, |clock_ms| asked_ms.saturating_sub(clock_ms))))
}

/// Adds the label to an unfinished backup.
pub fn add_label(path: &Path, label: &BackupLabel) -> Result<SnapshotMeta, Failure> {
    label::add(path, label).map_err(|error| match &error {
        SnapshotError::Io { source, .. } => unwritable(path, source),
        _ => refused(&error).fix("check this disk, and save the backup again"),
    })
}

/// The label of a backup; none for a file without one, such as a backup of etcd.
pub fn read_label(file: &Path) -> Result<Option<BackupLabel>, Failure> {
    match open_etcd(file)? {
        Some(_) => Ok(None),
        None => label::read(&RealDisk, file).map_err(|error| refused(&error)),
    }
}

/// Copies a snapshot that covers `at_least` from the node that `aim` selects into the file at `path`. Returns the id of
/// the snapshot and the name of the node. The outer error is a problem on this machine, such as a full disk. The inner
/// one means that the node refused or did not answer.
pub async fn fetch_from(
    context: &Context,
    client: &mut Client,
    aim: Aim,
    at_least: Index,
    timeout: Duration,
    path: &Path,
) -> Result<Result<(SnapshotId, String), ClientError>, Failure> {
    let (id, name) = match client.snapshot(at_least, aim, timeout).await {
        Ok(announced) => announced,
        Err(error) => return Ok(Err(error)),
    };
    let mut file = private_file::create(path).map_err(|error| unwritable(path, &error))?;
    let progress = Progress::new(context, format!("saving from {name}"), id.size_bytes);
    let mut offset = 0;
    while offset < id.size_bytes {
        let bytes = match client.snapshot_part(id, offset, aim, timeout).await {
            Ok(bytes) => bytes,
            Err(error) => return Ok(Err(error)),
        };
        file.write_all(&bytes).map_err(|error| unwritable(path, &error))?;
        offset += bytes.len() as u64;
        progress.advance(bytes.len() as u64);
    }
    sync(&file).map_err(|error| unwritable(path, &error))?;
    Ok(Ok((id, name)))
}

/// Checks that the received file is the announced snapshot. Returns the id of its cluster.
pub fn verify_received(path: &Path, id: SnapshotId) -> Result<String, Failure> {
    let (cluster, meta) = snapshot_file::verify(path).map_err(|error| match error {
        SnapshotError::Io { .. } | SnapshotError::Version(_) => refused(&error),
        SnapshotError::Image { source, .. } => {
            Failure::new(Code::Damaged, "the node has sent a snapshot that cannot be restored")
                .cause(format!("the state in its snapshot is wrong: {source}"))
                .fix("save it from another node with --node, or from the log with --at 0s")
        }
        _ => not_as_announced(error.to_string()),
    })?;
    match meta.id() == id {
        true => Ok(cluster.to_string()),
        false => Err(not_as_announced(format!("its digest is {:016x}, not {:016x}", meta.digest, id.digest))),
    }
}

pub fn not_as_announced(cause: String) -> Failure {
    Failure::new(Code::Damaged, "the received snapshot is not the one that the node announced")
        .cause(cause)
        .fix("save it again from another node with --node")
}

/// The warning that `read_for_cluster` prints for the database of an etcd member, or for an unverified backup.
///
/// # Errors
/// The file cannot be read.
pub fn warning_for_file(path: &Path) -> Result<Option<String>, Failure> {
    if is_unverified(path)? {
        return Ok(Some(unverified_warning()));
    }
    Ok(open_etcd(path)?.filter(|file| file.sha256().is_none()).map(|_| may_lack_writes(path)))
}

/// Whether the state in a backup has failed a check.
pub fn is_unverified(file: &Path) -> Result<bool, Failure> {
    Ok(open_etcd(file)?.is_none() && label::is_unverified(&RealDisk, file).map_err(|error| refused(&error))?)
}

/// `is_unverified` for a place that may also be a directory, a bundle or an archive.
pub fn is_unverified_file(place: &Path) -> Result<bool, Failure> {
    Ok(place.exists() && is_backup_file(place) && is_unverified(place)?)
}

pub fn unverified_warning() -> String {
    format!("this backup is unverified ({}): {UNVERIFIED_CAUSE}", Code::BackupUnverified.as_str())
}

fn may_lack_writes(database: &Path) -> String {
    format!(
        "{} has no checksum, like the database in a member's directory: it may lack the last writes, even if etcd was \
         stopped. Specify the directories of the members instead, which also have the logs",
        database.display()
    )
}

/// Verifies and reads a backup, of raftctl or etcd, for a cluster with these settings. A directory stands for what is
/// left of the members of etcd in it.
pub fn read_for_cluster(context: &Context, file: &Path, settings: &Settings) -> Result<Backup, Failure> {
    if file.is_dir() && may_have_members(file) {
        return rescued::read_as_backup(context, &[file.to_path_buf()], Target::End, settings);
    }
    match open_etcd(file)? {
        Some(etcd) => read_etcd(context, file, &etcd, settings),
        None => read_snapshot(context, file).map_err(|failure| match failure.exit {
            Exit::Corrupt => failure.fix("use another backup; nothing was changed"),
            _ => failure,
        }),
    }
}

/// Verifies and reads a snapshot of raftctl, or a backup of etcd.
pub fn read_any(context: &Context, file: &Path) -> Result<Backup, Failure> {
    match open_etcd(file)? {
        Some(etcd) => read_etcd(context, file, &etcd, &Settings::default()),
        None => read_snapshot(context, file),
    }
}

fn read_snapshot(context: &Context, file: &Path) -> Result<Backup, Failure> {
    let progress = Progress::of_file(context, "reading the backup", file);
    let read = snapshot_file::inspect_with_progress(&RealDisk, file, &|bytes| progress.advance(bytes));
    let (cluster_id, loaded) = read.map_err(|error| refused(&error))?;
    drop(progress);
    if is_unverified(file)? {
        context.printer.alert(unverified_warning());
    }
    Ok(Backup::new(cluster_id, loaded))
}

/// Opens a backup of etcd. Returns none for other files.
pub fn open_etcd(file: &Path) -> Result<Option<EtcdFile>, Failure> {
    let found = EtcdFile::open(file).map_err(|error| cannot_read(file, &error))?;
    if found.is_none() {
        refuse_compressed(file)?;
    }
    Ok(found)
}

/// Refuses a compressed file, as scheduled backups often are. Otherwise, it would be reported as damaged.
fn refuse_compressed(file: &Path) -> Result<(), Failure> {
    let mut start = [0; 8];
    RealDisk.open(file).and_then(|file| file.read_at(&mut start, 0)).map_err(|error| cannot_read(file, &error))?;
    match COMPRESSED_FORMATS.iter().find(|(first, _)| start.starts_with(first)) {
        Some((_, program)) => Err(Failure::new(Code::UnknownFormat, format!("{} is compressed", file.display())).fix(
            match file.is_file() && file != Path::new(STDIN) {
                true => format!("unpack it first: {program} {}", quoted_path(file)),
                false => format!("unpack it with {program} before you pass it to this command"),
            },
        )),
        None => Ok(()),
    }
}

/// The file that an argument names; `-` is stdin.
pub fn file_or_stdin(argument: &Path) -> Result<&Path, Failure> {
    match argument == Path::new("-") {
        true if std::io::stdin().is_terminal() => {
            Err(Failure::new(Code::Usage, "stdin is a terminal")
                .fix("pipe the backup into this command, or name its file"))
        }
        true => Ok(Path::new(STDIN)),
        false => Ok(argument),
    }
}

fn read_etcd(context: &Context, path: &Path, file: &EtcdFile, settings: &Settings) -> Result<Backup, Failure> {
    let damaged = |cause: String| {
        Failure::new(Code::Damaged, format!("{} is a damaged etcd backup", path.display()))
            .cause(cause)
            .fix("copy it again from its source, or save it again with `etcdctl snapshot save`")
    };
    let progress = Progress::new(context, format!("checking {}", path.display()), file.length_bytes());
    let mut sha256 = ring::digest::Context::new(&ring::digest::SHA256);
    let read = file.read(&mut |part| {
        sha256.update(part);
        progress.advance(part.len() as u64);
    });
    drop(progress);
    let digest = read.map_err(|error| cannot_read(path, &error))?;
    if file.sha256().is_some_and(|stated| stated != sha256.finish().as_ref()) {
        return Err(damaged("its content does not match the SHA-256 checksum at its end".to_owned()));
    }
    let content = with_spinner(context, "reading the etcd backup", || file.load(digest, settings));
    let content = content.map_err(|error| match &error.source {
        EtcdBackupError::OtherProgram => Failure::new(Code::UnknownFormat, error.to_string())
            .fix(("use a file from `etcdctl snapshot save`, or from: ", raftctl("snapshot save"))),
        EtcdBackupError::TooLong { .. } => {
            Failure::new(Code::TooLarge, format!("{} cannot be restored", path.display()))
                .because(&error.source)
                .fix("delete this key in etcd, then save the backup again")
        }
        source if error.is_unreadable() => cannot_read(path, &std::io::Error::other(source.to_string())),
        source => damaged(source.to_string()),
    })?;
    if file.sha256().is_none() {
        context.printer.alert(may_lack_writes(path));
    }
    if content.has_users {
        context.printer.warning(format_args!(
            "{}: authentication is enabled, so clients need their etcd user name and password",
            path.display()
        ));
        let users = content.loaded.image.users().into_iter().flat_map(|all| all.users());
        let lost = users.filter(|(name, user)| user.password_hash.is_none() && !is_client_name(name));
        let names: Vec<String> = lost.map(|(name, _)| format!("{name:?}")).collect();
        if !names.is_empty() {
            context.printer.alert(format_args!(
                "these etcd users have no password, and no client can have their names: {}\n\
                 a certificate logs in as the user with the name of its client, so add such a user with the same roles",
                names.join(", ")
            ));
        }
    }
    Ok(Backup::new(ETCD_CLUSTER, content.loaded))
}

pub fn refused(error: &SnapshotError) -> Failure {
    match error {
        SnapshotError::Io { path, source } => cannot_read(path, source),
        SnapshotError::Version(_) => {
            Failure::new(Code::EntriesTooNew, "the snapshot was written by a newer version of raftctl")
                .because(error)
                .fix("upgrade raftctl on this machine, then try again")
        }
        _ => Failure::new(Code::Damaged, "the snapshot is damaged").because(error).fix(
            "keep a copy of the damaged file, and look for an older one in the same directory; a running cluster can \
             save a new one",
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_received_file_must_be_the_announced_snapshot() {
        let stored = "../../tests/formats/0.1.0/closed/data/snapshots/00000000000000000116-00000000000000000002.snap";
        let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join(stored);
        let id = snapshot_file::verify(&stored).expect("it is a snapshot").1.id();
        assert!(verify_received(&stored, id).is_ok());
        assert_eq!(
            verify_received(&stored, SnapshotId { digest: id.digest ^ 1, ..id }).expect_err("another one").code,
            Code::Damaged
        );
        let received = tempfile::NamedTempFile::new().expect("it can be made");
        let mut bytes = std::fs::read(&stored).expect("it can be read");
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        std::fs::write(received.path(), bytes).expect("it can be written");
        assert_eq!(verify_received(received.path(), id).expect_err("it is damaged").code, Code::Damaged);
    }

    #[test]
    fn a_compressed_backup_is_refused_with_the_command_that_unpacks_it() {
        let packed = tempfile::NamedTempFile::new().expect("it can be made");
        std::fs::write(packed.path(), b"\x1f\x8b\x08").expect("it can be written");
        let refused = refuse_compressed(packed.path()).expect_err("it is compressed");
        assert!(refused.code == Code::UnknownFormat && refused.fix_text().contains("gunzip "), "{refused:?}");
        assert_eq!(refuse_compressed(Path::new("none")).expect_err("it is missing").code, Code::Unreadable);
    }
}
