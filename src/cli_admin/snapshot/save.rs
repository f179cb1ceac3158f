//! `raftctl snapshot save`: saves a backup of a running cluster.
//!
//! The backup has everything that was acknowledged before the command began: a linearizable read returns an index that
//! covers all of it, and the command asks a node for a snapshot up to at least that index. It prefers a follower, to
//! leave the leader to its work. The file comes in parts, and gets its name only when its digest was verified and it is
//! synced. If the node fails in the middle, the command asks another one and begins again, because that node has a
//! different file. With --keep, `keep` continues from there.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::connection::archives::KeyArgs;
use raftctl_cli_shared::connection::backup::{fetch, is_unverified, unverified_warning};
use raftctl_cli_shared::connection::earlier_state::MomentArgs;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cluster::atomic_file::{Temporary, publish, publish_new};
use raftctl_cluster::file_failures::unwritable;
use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::SnapshotId;
use serde::Serialize;

#[derive(Clone, Debug, clap::Args)]
#[command(alias = "create")]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl snapshot save backup.snap
  raftctl snapshot save backup.snap --node n3 --force
  raftctl snapshot save before.snap --at 14:02Z                     as it was at that time today (UTC)
  raftctl snapshot save intact.snap --before 1204                   as it was before this revision
  raftctl snapshot save old.snap --at 10m --from ./old-n1 ./old-n2  from stopped nodes
  raftctl snapshot save rescued.db --from ./etcd-1 ./etcd-2 ./etcd-3
  # on a server, with your own hosts and paths:
  raftctl snapshot save - | ssh store 'umask 077; cat > backup.snap'
  raftctl snapshot save /var/backups/raftctl --keep 7

The backup contains everything acknowledged before it started. The file appears only once it is verified and durable,
and only its owner can read it. --timeout limits the time without progress [default: 60s].

--keep is meant for scheduled backups: it writes a new file named after the cluster and the time (UTC), such as
demo-20261219T143000.000Z.snap, verifies it, and then deletes all but the last N backups of the same cluster. If
anything fails, nothing is deleted. This needs memory for all keys, and a raftctl as new as the cluster's. Rename a backup
to keep it. Unverified backups are counted apart.

--at and --before go back to an earlier point in time, with the logs that the nodes still have; `raftctl status` shows
how far back they reach. `raftctl log bisect` finds the entry that changed a key.

--from reads the data directories of etcd members that no longer start, and changes nothing in them. The backup
has all committed writes that are left on any of them. The report begins with a verdict: complete, may lack writes, or
lacks writes. With the last one, the file is written, and the exit code is 7.
With --at or --before, specify a point in time as etcd:REVISION or index:ENTRY. Damaged files may allow
only one of these forms.

With -o json, `reasons` says why a rescue of etcd is not complete. Unless another remedy is given, add another member:
  missing-entries      no log has some committed entries; the result ends before them
  single-pages         the newest database is damaged;
                       `log show` has the logged values of the keys in doubt
  no-database          the result has only keys from the logs; add a member or a recent backup
  left-out             the database predates a restore, so later writes are only listed;
                       add a member or a later backup
  v2-keys              a backup cannot hold keys of the v2 API; write them again
  no-password          passwords are lost; if root's is among them, the report has a new one
  no-majority          too few logs are intact;
                       after --force-new-cluster, rescue the removed members separately
  older-copies         the cluster went on after these logs; stop all members, and copy them again
  unused               a file was skipped;
                       unpack it, make it readable, name it after --from, or move it away
  unconnected          two sources may be unrelated; rescue each separately, and compare the results
  copies-differ        two sources disagree, and no third one decides
  uncertain-entries    the effect of an entry depends on etcd's version, or on a restart
  unchecked            some data is in only one source, so damage would go unnoticed
  rewound              only the keys went back in time, not leases and users;
                       add a backup from before that point

The rescue replays the log on each intact database, and compares the results. The log corrects single damaged values, but
a database that records other changes wins. A database counts as damaged if the name of a user or role is not UTF-8.
Passwords of etcd 3.4 cannot be compared.

A current value above 16 MiB stops the rescue. The rescued history lacks the deletions at the revision of the last
compaction, and has only the net change of each transaction.")]
pub struct SaveArgs {
    /// Output file; `-` is stdout; with --keep, an existing directory
    #[arg(value_name = "FILE|DIR", value_hint = clap::ValueHint::AnyPath)]
    pub file: PathBuf,

    /// Write a new file to the directory, and keep only the last N backups
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..), conflicts_with_all = ["force", "at", "before"])]
    pub keep: Option<u32>,

    /// Node to take the snapshot from [default: a follower]
    #[arg(long, value_name = "NODE", value_parser = node_name,
        add = facts::Offer::Nodes)]
    pub node: Option<String>,

    /// Overwrite an existing file
    #[arg(long)]
    pub force: bool,

    #[command(flatten)]
    pub moment: MomentArgs,

    #[command(flatten)]
    pub archive: KeyArgs,

    /// With --at or --before, if the log has program calls: the command of the program that replays them, or `off`
    #[arg(long, value_name = "COMMAND", value_hint = clap::ValueHint::CommandString)]
    pub program: Option<String>,

    /// Create the backup offline, from the data directories of broken etcd members, or from node directories or a
    /// bundle, and optionally an older backup; or from an archive, by its address or its cluster file
    #[arg(long, value_name = "DIR", num_args = 1.., conflicts_with_all = ["node", "keep"],
        value_hint = clap::ValueHint::DirPath)]
    pub from: Vec<PathBuf>,
}

/// `raftctl.snapshot-save/v1`
#[derive(Serialize)]
pub(super) struct Saved {
    /// Null for stdout.
    path: Option<String>,
    node: String,
    cluster_id: String,
    last: u64,
    last_term: u64,
    file_bytes: u64,
    digest: String,
    /// Older files that were removed because of --keep.
    removed: Vec<String>,
    /// Whether the state of the node had failed a check.
    unverified: bool,
}

impl Saved {
    pub(super) fn new(
        path: Option<&Path>,
        node: String,
        cluster_id: String,
        id: SnapshotId,
        removed: Vec<String>,
        unverified: bool,
    ) -> Saved {
        Saved {
            path: path.map(|path| path.display().to_string()),
            node,
            cluster_id,
            last: id.last.index.0,
            last_term: id.last.term.0,
            file_bytes: id.size_bytes,
            digest: format!("{:016x}", id.digest),
            removed,
            unverified,
        }
    }
}

/// Refuses to replace one of the files that the backup is made from: a damaged member may have the only copy.
pub(super) fn refuse_source_as_output(arguments: &SaveArgs) -> Result<(), Failure> {
    let Ok(output) = arguments.file.canonicalize() else { return Ok(()) };
    let folders = ["member/wal", "member/snap", "data/log", "data/snapshots"];
    let is_stored = output.parent().is_some_and(|folder| folders.iter().any(|name| folder.ends_with(name)));
    let is_source = |place: &PathBuf| {
        place.canonicalize().is_ok_and(|place| place == output || is_stored && output.starts_with(place))
    };
    match arguments.from.iter().any(is_source) {
        true => Err(Failure::new(Code::Unwritable, format!("{} is one of the sources", arguments.file.display()))
            .fix("write the backup to a new file, outside the data directories")),
        false => Ok(()),
    }
}

pub(super) fn run(context: &Context, arguments: &SaveArgs) -> Result<Exit, Failure> {
    if arguments.file.is_dir() {
        let place = arguments.file.display();
        return Err(Failure::new(Code::Unreadable, format!("{place} is a directory"))
            .cause("a backup is a single file")
            .fix((
                "use ",
                same_command().omit("--force").with("--keep", "7"),
                " to write a new file there and keep the last 7",
            )));
    }
    let (to_stdout, place) = arguments.output();

    check_output_file(&place, to_stdout || arguments.force)?;
    let temporary = Temporary::for_data(&place);
    let saving = fetch(context, arguments.node.as_deref(), temporary.path());
    let (id, node, cluster) = match to_stdout {
        true => remote::block_on_request("the backup", saving).map_err(|failure| match failure.code {
            Code::Unwritable => failure.fix("free disk space, or set TMPDIR to a directory on another disk"),
            _ => failure,
        })?,
        false => unless_interrupted(&Interrupt::listen()?, saving)?,
    };
    let unverified = is_unverified(temporary.path())?;
    if unverified {
        context.printer.alert(unverified_warning());
    }
    if to_stdout {
        print_file(temporary.path())?;
    } else {
        publish_at(temporary.path(), &place, arguments.force)?;
    }
    let path = (!to_stdout).then_some(place.as_path());
    report(context, Saved::new(path, node, cluster, id, Vec::new(), unverified))?;
    Ok(Exit::Done)
}

impl SaveArgs {
    /// Whether the backup goes to stdout, and the path beside which it is kept until it is complete.
    pub(super) fn output(&self) -> (bool, PathBuf) {
        let to_stdout = self.file == Path::new("-");
        (to_stdout, if to_stdout { std::env::temp_dir().join("raftctl-snapshot") } else { self.file.clone() })
    }
}

pub(super) fn print_file(path: &Path) -> Result<(), Failure> {
    copy_to_stdout(&mut File::open(path).map_err(|error| unwritable(path, &error))?, &mut io::stdout().lock())
}

/// Does a part of a backup, unless an interrupt comes. The caller then removes the unfinished file: otherwise, such
/// files could fill the disk.
pub(super) fn unless_interrupted<'a, T: 'a>(
    interrupt: &Interrupt,
    work: impl Future<Output = Result<T, Failure>> + 'a,
) -> Result<T, Failure> {
    let mut waiting = interrupt.clone();
    let done = remote::block_on(async move {
        tokio::select! {
            done = work => done,
            () = waiting.wait() => Err(interrupted()),
        }
    })?;
    // The interrupt may have come while the work was busy with the disk.
    if interrupt.is_over() { Err(interrupted()) } else { Ok(done) }
}

/// The result of a rescue whose file is written. `lacks_writes`: writes are known to be missing in it.
pub(super) fn end_rescue(place: &Path, lacks_writes: bool) -> Result<Exit, Failure> {
    if !lacks_writes {
        return Ok(Exit::Done);
    }
    let name = if place == Path::new("-") { "the backup".to_owned() } else { place.display().to_string() };
    Err(Failure::new(Code::RescueLacksWrites, format!("{name} is saved, but lacks writes"))
        .cause("the sources do not have all committed writes")
        .fix("add other members or a backup to --from; if there are none, this file has all that is left"))
}

pub(super) fn interrupted() -> Failure {
    Failure::new(Code::Interrupted, "the backup was interrupted").cause("its unfinished file was removed")
}

/// Gives a complete backup its name.
pub(super) fn publish_at(temporary: &Path, place: &Path, may_replace: bool) -> Result<(), Failure> {
    let publish = if may_replace { publish } else { publish_new };
    publish(temporary, place).map_err(|error| not_published(place, &error))
}

/// The failure for a complete backup that did not get its name.
fn not_published(place: &Path, error: &io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::AlreadyExists => Failure::new(Code::Unwritable, format!("{} already exists", place.display()))
            .cause("another command wrote it during the backup")
            .fix(("use --force to overwrite it", same_command().with_flag("--force").implied())),
        _ => unwritable(place, error),
    }
}

/// Copies the whole backup to stdout. Unlike other output it is worthless if its reader ends early, so that is an
/// error.
fn copy_to_stdout(backup: &mut impl Read, stdout: &mut impl Write) -> Result<(), Failure> {
    io::copy(backup, stdout).and_then(|_| stdout.flush()).map_err(|error| {
        Failure::new(Code::OutputFailed, "the backup on stdout is incomplete")
            .because(&error)
            .fix("check the program that reads it, then save the backup again")
    })
}

/// Prints the result; on stderr if the backup itself goes to stdout.
pub(super) fn report(context: &Context, saved: Saved) -> Result<(), Failure> {
    let printer = &context.printer;
    let says = format!(
        "entries 1..{} of term {}, {} bytes, digest {}, from {}",
        saved.last, saved.last_term, saved.file_bytes, saved.digest, saved.node
    );
    match &saved.path {
        None => printer.note(format_args!("snapshot of {says}")),
        Some(path) if printer.is_table() => {
            printer.line(format_args!("{path}: {says}"))?;
            saved.removed.iter().try_for_each(|path| printer.line(format_args!("{path}: removed")))?;
        }
        Some(_) => printer.document("raftctl.snapshot-save/v1", &saved)?,
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_whose_name_another_one_has_taken_says_how_to_go_on() {
        let refused = not_published(Path::new("a.snap"), &io::ErrorKind::AlreadyExists.into());
        assert_eq!(
            (refused.what.as_str(), refused.fix_text().as_str()),
            ("a.snap already exists", "use --force to overwrite it")
        );
    }

    #[test]
    fn a_reader_that_ends_early_leaves_an_incomplete_backup() {
        let (reader, mut stdout) = io::pipe().expect("a pipe can be made");
        drop(reader);
        let failure = copy_to_stdout(&mut &b"backup"[..], &mut stdout).expect_err("nobody reads it");
        assert!(!failure.is_silent() && failure.exit == Exit::Failed, "{failure:?}");
        assert!(copy_to_stdout(&mut &b"backup"[..], &mut io::sink()).is_ok());
    }
}
