//! `raftctl snapshot save DIR --keep N`: regular backups, of which the last ones are kept.
//!
//! Promises: a new backup gets its name only after it was read in the same way as by `snapshot restore`, and only then
//! are the oldest ones removed. A file is removed only if it has a name that such saves use, and by its content it
//! belongs to the same cluster; an unfinished file may also be empty. Several saves may run at the same time: each
//! removes only backups that are older than its own, so the newest one always stays.
//! Unverified backups are counted apart, so they never displace a verified one.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::cluster_name;
use raftctl_cli_shared::connection::backup::{fetch, is_unverified, not_as_announced, read_for_cluster};
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_client::{Aim, Reply};
use raftctl_cluster::atomic_file::{Temporary, publish_new};
use raftctl_cluster::file_failures::unwritable;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::{Answer, RequestBody};
use raftctl_kv::codec::Settings;
use raftctl_raft::{ClusterId, SnapshotId};
use raftctl_storage::snapshot_file::{self, SnapshotError};

use super::save::{SaveArgs, Saved, interrupted, report, unless_interrupted};

/// Age after which an unfinished file that does not change is abandoned: its save was killed.
const LEFTOVER_AGE: Duration = Duration::from_secs(3_600);

/// Maximum number of names that are tried for one backup: saves that begin in the same millisecond want the same one.
const NAMES_TRIED_MAX: usize = 100;

/// Pattern of the time in a name, with 0 for every digit.
const TIME_SHAPE: &str = "00000000T000000.000Z";

/// A backup in the directory; a newer one is greater. The order is that of the times in the names. The last entry says
/// nothing: after a machine went back to an older snapshot of itself, the log is shorter.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Backup {
    /// False if the backup was there before the time in its name. The clock was wrong then, or is wrong now, so the
    /// backup counts as older than all others.
    has_plausible_time: bool,
    path: PathBuf,
}

/// The backups of one cluster in a directory: `demo-20261219T143000.000Z.snap`.
struct Series<'a> {
    directory: &'a Path,
    cluster: ClusterId,
    name: String,
}

pub(super) fn run(context: &Context, arguments: &SaveArgs, count: usize) -> Result<Exit, Failure> {
    let directory = arguments.file.as_path();
    if !directory.is_dir() {
        let is = if directory.exists() { "is not a directory" } else { "does not exist" };
        return Err(Failure::new(Code::Unreadable, format!("{} {is}", directory.display()))
            .cause("with --keep, the backup is written to an existing directory")
            .fix("specify a directory, or omit --keep to write a single file"));
    }
    let interrupt = Interrupt::listen()?;
    let (cluster, name) = unless_interrupted(&interrupt, identify(context))?;
    let series = Series { directory, cluster, name };
    // The abandoned files may use the space that the new backup needs.
    let mut removed = series.remove_leftovers(context);
    let present = series.files(|name| series.is_name(name)).unwrap_or_default();
    // All writes that were acknowledged before this time are in the backup.
    let began = jiff::Timestamp::now();
    let temporary = Temporary::for_data(&directory.join(series.name_at(began)));
    let (id, node, _) = unless_interrupted(&interrupt, fetch(context, arguments.node.as_deref(), temporary.path()))?;
    try_restore(context, temporary.path(), cluster, id)?;
    let unverified = is_unverified(temporary.path())?;
    if interrupt.is_over() {
        return Err(interrupted());
    }
    let place = series.publish(temporary.path(), began)?;
    let first_later = directory.join(series.name_at(began));
    let misdated: Vec<PathBuf> = present.into_iter().filter(|path| *path > first_later).collect();
    let outcome = series.remove_oldest(context, &place, &misdated, count, &mut removed);
    let removed = removed.iter().map(|path| path.display().to_string()).collect();
    let reported = report(context, Saved::new(Some(&place), node, cluster.to_string(), id, removed, unverified));
    outcome.map_err(|error| {
        Failure::new(Code::BackupsKept, "the backup was saved, but some older ones could not be deleted")
            .because(&error)
            .fix(format!("check the permissions of {}", directory.display()))
    })?;
    reported.map(|()| Exit::Done)
}

/// The id and the name of the cluster.
async fn identify(context: &Context) -> Result<(ClusterId, String), Failure> {
    let options = remote::options(context, None).await?;
    let cluster = options.cluster;
    let mut client = remote::start(options)?;
    let reply = client.call(RequestBody::Status, Aim::Anyone, context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    client.close().await;
    match reply.map_err(|error| remote::failure("the backup", &error))? {
        Reply { answer: Answer::Status(status), .. } => {
            let name = cluster_name(&status.cluster);
            name.map(|name| (cluster, name))
                .map_err(|error| remote::unexpected_answer("the status request").cause(error))
        }
        _ => Err(remote::unexpected_answer("the status request")),
    }
}

/// Reads the backup in the same way as `snapshot restore`.
fn try_restore(context: &Context, path: &Path, cluster: ClusterId, id: SnapshotId) -> Result<(), Failure> {
    let backup = read_for_cluster(context, path, &Settings::default())
        .map_err(|failure| failure.fix("save it again from another node with --node; no older backup was deleted"))?;
    let found = backup.loaded.meta.id();
    match (backup.cluster_id, found) == (cluster, id) {
        true => Ok(()),
        false => Err(not_as_announced(format!("it is {found:?} of cluster {}, not {id:?}", backup.cluster_id))),
    }
}

impl Series<'_> {
    fn name_at(&self, time: jiff::Timestamp) -> String {
        format!("{}-{}.snap", self.name, time.strftime("%Y%m%dT%H%M%S%.3fZ"))
    }

    fn is_name(&self, name: &str) -> bool {
        let time = name.strip_prefix(&self.name).and_then(|rest| rest.strip_prefix('-')?.strip_suffix(".snap"));
        let shape = |time: &str| time.replace(|character: char| character.is_ascii_digit(), "0");
        time.is_some_and(|time| shape(time) == TIME_SHAPE)
    }

    /// Whether this is the name that `Temporary` gives to an unfinished backup of this cluster.
    fn is_unfinished_name(&self, name: &str) -> bool {
        let parts = name.strip_suffix(".tmp").and_then(|name| name.rsplit_once('.'));
        parts.is_some_and(|(name, process)| self.is_name(name) && process.bytes().all(|byte| byte.is_ascii_digit()))
    }

    /// The regular files with matching names.
    fn files(&self, is_one: impl Fn(&str) -> bool) -> io::Result<Vec<PathBuf>> {
        let mut found = Vec::new();
        for entry in fs::read_dir(self.directory)? {
            let entry = entry?;
            if entry.file_name().to_str().is_some_and(&is_one) && entry.file_type()?.is_file() {
                found.push(entry.path());
            }
        }
        Ok(found)
    }

    /// Removes the files of killed saves; returns their paths.
    fn remove_leftovers(&self, context: &Context) -> Vec<PathBuf> {
        let is_abandoned = |path: &PathBuf| {
            let facts = fs::metadata(path).ok();
            let age = facts.as_ref().and_then(|facts| facts.modified().ok()?.elapsed().ok());
            let is_ours = snapshot_file::read_head(path).map_or_else(
                // Without a readable head, only an empty file is ours: its save was killed before any data came.
                |_| facts.is_some_and(|facts| facts.len() == 0),
                |(cluster, _)| cluster == self.cluster,
            );
            is_ours && age.is_some_and(|age| age > LEFTOVER_AGE)
        };
        let mut leftovers = self.files(|name| self.is_unfinished_name(name)).unwrap_or_default();
        leftovers.retain(is_abandoned);
        leftovers.retain(|path| match fs::remove_file(path) {
            Ok(()) => true,
            Err(error) => {
                context.printer.warning(format_args!("cannot delete {}: {error}", path.display()));
                false
            }
        });
        leftovers
    }

    /// Gives the finished file the time at which its save began as its name, or the last free millisecond before it.
    fn publish(&self, temporary: &Path, began: jiff::Timestamp) -> Result<PathBuf, Failure> {
        let (mut time, mut tried) = (began, 1);
        loop {
            let place = self.directory.join(self.name_at(time));
            match publish_new(temporary, &place) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists && tried < NAMES_TRIED_MAX => {
                    time -= Duration::from_millis(1);
                    tried += 1;
                }
                published => {
                    return published.map(|()| place.clone()).map_err(|error| unwritable(&place, &error));
                }
            }
        }
    }

    /// Removes the backups before the last `count` that are older than `own`, and adds them to `removed`. Those in
    /// `misdated` were there before the time in their names.
    fn remove_oldest(
        &self,
        context: &Context,
        own: &Path,
        misdated: &[PathBuf],
        count: usize,
        removed: &mut Vec<PathBuf>,
    ) -> io::Result<()> {
        let mut found = Vec::new();
        for path in self.files(|name| self.is_name(name))? {
            match snapshot_file::read_head(&path) {
                Ok((cluster, _)) if cluster == self.cluster => {
                    found.push(Backup { has_plausible_time: !misdated.contains(&path), path });
                }
                Ok(_) => {}
                // Another save has just removed it.
                Err(SnapshotError::Io { source, .. }) if source.kind() == io::ErrorKind::NotFound => {}
                Err(error) => context.printer.warning(format_args!("skipped because it cannot be read: {error}")),
            }
        }
        let own = Backup { has_plausible_time: true, path: own.to_owned() };
        let is_marked = |backup: &Backup| is_unverified(&backup.path).unwrap_or(false);
        let (marked, verified): (Vec<_>, Vec<_>) = found.into_iter().partition(is_marked);
        let mut old = surplus(verified, &own, count);
        let (expired, marked): (Vec<_>, Vec<_>) = marked.into_iter().partition(|backup| Some(backup) < old.last());
        old.extend(expired.into_iter().chain(surplus(marked, &own, count)));
        for Backup { path, .. } in old {
            match fs::remove_file(&path) {
                // Another save has removed it first.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(io::Error::new(error.kind(), format!("{}: {error}", path.display()))),
                Ok(()) => removed.push(path),
            }
        }
        Ok(())
    }
}

/// The backups before the last `count`, except those that are as new as `own`: a concurrent save may have written them,
/// and removes older files itself.
fn surplus(mut found: Vec<Backup>, own: &Backup, count: usize) -> Vec<Backup> {
    found.sort();
    found.truncate(found.len().saturating_sub(count));
    found.retain(|backup| backup < own);
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reported for ArcadeDB: https://github.com/ArcadeData/arcadedb/pull/6786
    #[test]
    fn saves_at_the_same_time_leave_the_newest_backups_whatever_order_they_end_in() {
        let backup = |has_plausible_time: bool, name: &str| Backup { has_plausible_time, path: PathBuf::from(name) };
        let own = [backup(true, "c"), backup(true, "d"), backup(true, "e")];
        for count in 1..=3 {
            for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
                let mut directory = vec![backup(false, "z"), backup(true, "a")];
                directory.extend(own.clone());
                for saved in order {
                    let deleted = surplus(directory.clone(), &own[saved], count);
                    directory.retain(|backup| !deleted.contains(backup));
                }
                directory.sort();
                assert_eq!(directory, own[3 - count..], "--keep {count}, {order:?}");
            }
        }
        // A save removes neither its own backup nor newer ones, even if that leaves more than `count`.
        assert_eq!(surplus(own.to_vec(), &own[0], 1), []);
    }

    #[test]
    fn a_backup_never_replaces_one_with_the_same_name() {
        let place = tempfile::tempdir().unwrap();
        let series = Series { directory: place.path(), cluster: ClusterId(7), name: "demo".to_owned() };
        let began = "2026-12-19T14:30:05Z".parse().unwrap();
        let publish = |content: &str| {
            let temporary = place.path().join("temporary");
            fs::write(&temporary, content).unwrap();
            series.publish(&temporary, began).unwrap().file_name().unwrap().to_str().unwrap().to_owned()
        };
        assert_eq!(publish("one"), "demo-20261219T143005.000Z.snap");
        assert_eq!(publish("two"), "demo-20261219T143004.999Z.snap");
        assert_eq!(fs::read_to_string(place.path().join("demo-20261219T143005.000Z.snap")).unwrap(), "one");
    }

    #[test]
    fn only_files_with_names_of_the_series_belong_to_it() {
        let series = Series { directory: Path::new("."), cluster: ClusterId(7), name: "demo".to_owned() };
        let name = series.name_at("2026-12-19T14:30:05.0429Z".parse().unwrap());
        assert_eq!(name, "demo-20261219T143005.042Z.snap");
        let temporary = Temporary::beside(Path::new(&name));
        assert!(series.is_name(&name) && series.is_unfinished_name(temporary.path().to_str().unwrap()));
        let others =
            ["demo-2-20261219T143005.042Z.snap", "demo.snap", "demo-20261219.snap", "demo-20261219T143005.042Z"];
        for other in others.into_iter().chain(["demo-20261219T143005.042Z.snap.old", "xdemo-20261219T143005.042Z.snap"])
        {
            assert!(!series.is_name(other) && !series.is_unfinished_name(other), "{other}");
        }
    }
}
