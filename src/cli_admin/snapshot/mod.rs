//! `raftctl snapshot`: saves, shows, checks and restores backups. Only `save`, `check` and `keep-cluster` need a cluster.

mod archive;
mod check;
mod earlier;
mod from;
mod keep;
mod keep_cluster;
mod list;
mod restore;
mod save;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::separator;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::archives::KeyArgs;
use raftctl_cli_shared::connection::backup::{file_or_stdin, is_unverified, read_any, read_label};
use raftctl_cli_shared::connection::requests::sums;
use raftctl_cli_shared::terminal::output::{Cell, Table, object, printable};
use raftctl_cli_shared::terminal::values::Items;
use raftctl_cluster::make::Backup;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::entry::{ConfigView, MemberView, time_text};
use raftctl_inspect::moment::Target;
use raftctl_inspect::nodes::Nodes;
use raftctl_inspect::stopped_nodes::are_of_etcd;
use raftctl_raft::SnapshotMeta;
use raftctl_recovery::archives::is_archive;
use raftctl_recovery::earlier_state::{ChosenState, ProgramUse, in_archive};
use serde::Serialize;

use self::archive::ArchiveView;

/// Back up and restore clusters, and inspect snapshot files
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Back up and recover"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl snapshot save backup.snap
  raftctl snapshot save before.snap --at 14:02Z
  raftctl snapshot save rescued.db --from ./etcd-1 ./etcd-2 ./etcd-3
  raftctl snapshot restore backup.snap --new-cluster shop --data-dir ./n1 --name n1 --listen 127.0.0.1:7101
  raftctl snapshot show backup.snap
  raftctl snapshot verify backup.snap
  # on a server, with your own hosts and paths:
  raftctl snapshot save /var/backups/raftctl --keep 7
  raftctl snapshot list prod.yaml
  raftctl snapshot check prod.yaml")]
pub enum Command {
    /// Save a backup of a running cluster, or rescue the data of a broken etcd cluster
    Save(save::SaveArgs),
    /// Restore a backup to a new single-node cluster
    Restore(restore::RestoreArgs),
    /// Show what a snapshot contains
    Show(ShowArgs),
    /// Check the integrity of snapshot files; exits with 7 if one is damaged
    Verify(VerifyArgs),
    /// List the archives of a continuous backup
    List(list::ListArgs),
    /// Check that the continuous backup can restore the writes up to now
    Check(check::CheckArgs),
    /// Keep the running cluster although another archive has writes that it lacks
    KeepCluster(keep_cluster::KeepClusterArgs),
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl snapshot show backup.snap
  raftctl snapshot show backup.snap --items -o json
  raftctl snapshot show backup.snap --sum
  raftctl snapshot show backup.snap --sum --prefix user/
  raftctl snapshot show etcd-snapshot.db
  # on a server, with your own hosts and paths:
  raftctl snapshot show /mnt/backups --key-file backup.key")]
pub struct ShowArgs {
    /// Snapshot file, etcd backup, or the address of an archive; `-` is stdin
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,

    /// List keys and values too
    #[arg(long)]
    pub items: bool,

    /// Print the number and size of the keys for each prefix one level down, the largest first
    #[arg(long, conflicts_with = "items")]
    pub sum: bool,

    /// With --sum: count only the keys with this prefix
    #[arg(long, value_name = "PREFIX", requires = "sum", conflicts_with = "items")]
    pub prefix: Option<OsString>,

    /// With --sum: the character that ends a level [default: /]
    #[arg(long, value_name = "CHARACTER", requires = "sum", conflicts_with = "items", value_parser = separator)]
    pub separator: Option<u8>,

    #[command(flatten)]
    pub archive: KeyArgs,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl snapshot verify backup.snap
  raftctl snapshot verify *.snap -o json

Loads each file as a restore does, which needs memory for its keys; `raftctl inspect` checks one with little memory.
A backup contains every write that was acknowledged before the time under COMPLETE UNTIL.
A pipe such as <(zcat backup.snap.gz) works like a file.
Of the archive of a continuous backup, all objects are read, and the newest state is restored as a trial.")]
pub struct VerifyArgs {
    /// Snapshot files, etcd backups, or addresses of archives; `-` is stdin
    #[arg(value_name = "FILE", required = true, value_hint = clap::ValueHint::FilePath)]
    pub files: Vec<PathBuf>,

    #[command(flatten)]
    pub archive: KeyArgs,
}

/// `raftctl.snapshot/v1`
#[derive(Serialize)]
struct Snapshot<'a> {
    path: String,
    /// `raftctl`, or `etcd` for a backup of etcd.
    format: &'static str,
    /// Null for a backup of etcd.
    cluster_id: Option<String>,
    #[serde(flatten)]
    label: LabelView,
    /// The last entry that it covers, or the last revision of etcd.
    last: u64,
    last_term: u64,
    /// Checksum of that entry's record, which the next record continues.
    last_check: String,
    config_index: u64,
    members: Vec<MemberView>,
    keys: u64,
    leases: u64,
    sessions: u64,
    /// Size of all entries from the first of the log to `last`.
    log_bytes: u64,
    file_bytes: u64,
    /// XXH3 of the whole file.
    digest: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    items: Option<Items<'a>>,
    /// For an archive. The other fields describe its newest state, which has no file.
    #[serde(skip_serializing_if = "Option::is_none")]
    archive: Option<ArchiveView>,
}

#[derive(Serialize)]
struct Verified {
    path: String,
    whole: bool,
    /// False also for a file that could not be read as a snapshot.
    #[serde(skip)]
    is_damaged: bool,
    /// The fault; null for a valid file.
    problem: Option<String>,
    last: Option<u64>,
    last_term: Option<u64>,
    file_bytes: Option<u64>,
    digest: Option<String>,
    #[serde(flatten)]
    label: LabelView,
}

/// The label of a backup. What the file does not record is null.
#[derive(Default, Serialize)]
struct LabelView {
    cluster: Option<String>,
    /// RFC 3339, UTC.
    saved: Option<String>,
    /// The backup contains every write that was acknowledged before this time.
    complete_until: Option<String>,
    /// Whether the state of its node had failed a check.
    unverified: bool,
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    if let Command::Save(arguments) = &command {
        save::refuse_source_as_output(arguments)?;
    }
    match command {
        // A terminal changes line feeds, also when `ssh -t` or `kubectl exec -t` passes its output on to a file.
        Command::Save(arguments) if arguments.file.as_os_str() == "-" && context.printer.stdout_is_terminal() => {
            Err(Failure::new(Code::Usage, "a terminal would damage the backup")
                .fix("redirect it to a file; with `kubectl exec`, `docker exec` or `ssh`, leave out -t"))
        }
        Command::Save(arguments) if are_of_etcd(&arguments.from) => from::run(context, &arguments),
        Command::Save(arguments) if arguments.moment.moment().is_some() => {
            let moment = arguments.moment.moment().expect("it was checked");
            earlier::run(context, &arguments, moment)
        }
        Command::Save(arguments)
            if arguments.from.iter().any(|place| is_archive(place) || Nodes::at(place).sources().next().is_some()) =>
        {
            earlier::run(context, &arguments, Target::End)
        }
        Command::Save(arguments) if !arguments.from.is_empty() => from::run(context, &arguments),
        Command::Save(arguments) => match arguments.keep {
            Some(count) => keep::run(context, &arguments, count as usize),
            None => save::run(context, &arguments),
        },
        Command::Restore(arguments) => restore::run(context, &arguments),
        Command::Show(arguments) => show(context, &arguments),
        Command::Verify(arguments) => verify(context, &arguments),
        Command::List(arguments) => list::run(context, &arguments),
        Command::KeepCluster(arguments) => keep_cluster::run(context, &arguments),
        Command::Check(arguments) => check::run(context, &arguments),
    }
}

fn show(context: &Context, arguments: &ShowArgs) -> Result<Exit, Failure> {
    let file = file_or_stdin(&arguments.file)?;
    let (label, backup, archive) = match arguments.archive.archive_among(&[file.to_owned()], None)? {
        Some(archive) => {
            let found = in_archive(context, &archive, None, ProgramUse::Ignored)?;
            found.doubts.iter().for_each(|doubt| context.printer.alert(doubt));
            (LabelView::of(&found), found.into_backup(), Some(ArchiveView::read(&archive)?))
        }
        None => {
            let backup = read_any(context, file)?;
            (LabelView::read(file)?, backup, None)
        }
    };
    let loaded = &backup.loaded;
    let snapshot = Snapshot { archive, ..Snapshot::new(arguments, &backup, label) };
    let printer = &context.printer;
    let prefix = arguments.prefix.as_deref().unwrap_or_default().as_encoded_bytes();
    let summed = arguments.sum.then(|| loaded.image.map().sums(prefix, arguments.separator.unwrap_or(b'/')));
    if !printer.is_table() {
        let document = object! {
            #[serde(flatten)]
            snapshot,
            sums: summed.map(|(total, groups)| sums::view(&total, &groups, false)),
        };
        printer.document("raftctl.snapshot/v1", &document)?;
        return Ok(Exit::Done);
    }
    let members: Vec<&str> = snapshot.members.iter().map(|member| member.name.as_str()).collect();
    let file = format!("{} bytes, digest {}", snapshot.file_bytes, snapshot.digest);
    let facts = match backup.is_of_etcd() {
        true => vec![
            ("format", "an etcd backup".to_owned()),
            ("revision", snapshot.last.to_string()),
            ("keys", snapshot.keys.to_string()),
            ("leases", snapshot.leases.to_string()),
            ("changes", format!("those after revision {}", loaded.image.map().history().dropped_to())),
            ("file", file),
        ],
        false => vec![
            ("cluster id", backup.cluster_id.to_string()),
            ("last entry", loaded.meta.last.to_string()),
            ("members", format!("{}, by entry {}", members.join(" "), snapshot.config_index)),
            ("keys", snapshot.keys.to_string()),
            ("sessions", snapshot.sessions.to_string()),
            ("covers", format!("{} bytes of log", snapshot.log_bytes)),
            ("file", file),
        ],
    };
    let LabelView { cluster, saved, complete_until, .. } = &snapshot.label;
    let label = [("cluster", cluster), ("saved", saved), ("complete until", complete_until)];
    let lines = label.map(|(name, value)| (name, or_unknown(value.as_deref()))).into_iter();
    let lines = lines.chain(snapshot.archive.iter().flat_map(ArchiveView::lines)).chain(facts);
    for (name, value) in lines.filter(|(name, _)| snapshot.archive.is_none() || !["saved", "file"].contains(name)) {
        printer.line(format_args!("{name:<15} {value}"))?;
    }
    if let Some((total, groups)) = &summed {
        printer.table(&sums::table(context, total, groups, false))?;
    }
    let Some(items) = snapshot.items else { return Ok(Exit::Done) };
    items.print_table(printer)?;
    Ok(Exit::Done)
}

fn check_any(context: &Context, place: &Path, key: &KeyArgs, path: String) -> Result<Verified, Failure> {
    let Some(archive) = key.archive_among(&[place.to_owned()], None)? else {
        return Ok(Verified::intact(path, &read_any(context, place)?.loaded.meta, LabelView::read(place)?));
    };
    let (found, bytes) = archive::verify(context, &archive)?;
    Ok(Verified {
        file_bytes: Some(bytes),
        digest: None,
        ..Verified::intact(path, &found.state.loaded.meta, LabelView::of(&found))
    })
}

fn verify(context: &Context, arguments: &VerifyArgs) -> Result<Exit, Failure> {
    let mut snapshots = Vec::new();
    let mut worst: Option<Failure> = None;
    for file in &arguments.files {
        let path = file.display().to_string();
        snapshots.push(match check_any(context, file_or_stdin(file)?, &arguments.archive, path.clone()) {
            Ok(verified) => verified,
            Err(failure) => {
                let problem = failure.cause.clone().unwrap_or_else(|| failure.what.clone());
                let is_damaged = failure.exit == Exit::Corrupt;
                worst = worst.filter(|before| before.exit == Exit::Corrupt).or(Some(failure));
                Verified::broken(path, problem, is_damaged)
            }
        });
    }
    if let Some(one) = snapshots.iter().find(|one| one.label.unverified) {
        let failure = Failure::new(Code::BackupUnverified, format!("{} can be restored, but is unverified", one.path));
        worst.get_or_insert(
            failure.fix("prefer the continuous backup or an earlier file; otherwise check the restored data"),
        );
    }
    match context.printer.is_table() {
        true => {
            let mut table =
                Table::new(&["SNAPSHOT", "VERDICT", ">LAST", ">TERM", ">BYTES", "DIGEST", "CLUSTER", "COMPLETE UNTIL"]);
            for one in &snapshots {
                table.row([
                    Cell::from(one.path.clone()),
                    Cell::from(match (one.whole, one.is_damaged) {
                        (true, _) if one.label.unverified => "UNVERIFIED",
                        (true, _) => "intact",
                        (false, true) => "DAMAGED",
                        (false, false) => "not read",
                    }),
                    Cell::known(one.last),
                    Cell::known(one.last_term),
                    Cell::known(one.file_bytes),
                    Cell::known(one.digest.clone()),
                    Cell::from(or_unknown(one.label.cluster.as_deref())),
                    Cell::from(or_unknown(one.label.complete_until.as_deref())),
                ]);
            }
            context.printer.table(&table)?;
        }
        false => context.printer.document("raftctl.snapshot-verify/v1", &object! { snapshots })?,
    }
    worst.map_or(Ok(Exit::Done), Err)
}

fn or_unknown(text: Option<&str>) -> String {
    printable(text.unwrap_or("unknown").as_bytes(), false)
}

impl LabelView {
    fn of(found: &ChosenState) -> LabelView {
        LabelView {
            cluster: found.cluster_name.clone(),
            saved: None,
            unverified: found.is_unverified(),
            complete_until: found.complete_until_ms.and_then(time_text),
        }
    }

    fn read(file: &Path) -> Result<LabelView, Failure> {
        let unverified = is_unverified(file)?;
        Ok(read_label(file)?.map_or(LabelView { unverified, ..LabelView::default() }, |label| LabelView {
            unverified,
            cluster: label.cluster,
            saved: time_text(label.saved_ms),
            complete_until: label.complete_until_ms.and_then(time_text),
        }))
    }
}

impl<'a> Snapshot<'a> {
    fn new(arguments: &ShowArgs, backup: &'a Backup, label: LabelView) -> Snapshot<'a> {
        let (loaded, is_of_etcd) = (&backup.loaded, backup.is_of_etcd());
        let meta = &loaded.meta;
        let map = loaded.image.map();
        Snapshot {
            path: arguments.file.display().to_string(),
            format: if is_of_etcd { "etcd" } else { "raftctl" },
            cluster_id: (!is_of_etcd).then(|| backup.cluster_id.to_string()),
            label,
            last: meta.last.index.0,
            last_term: meta.last.term.0,
            last_check: format!("{:08x}", meta.link),
            config_index: meta.config_index.0,
            members: ConfigView::new(&meta.config).members,
            keys: map.len() as u64,
            leases: map.leases().len() as u64,
            sessions: loaded.image.sessions().len() as u64,
            log_bytes: meta.log_bytes,
            file_bytes: meta.size_bytes,
            digest: format!("{:016x}", meta.digest),
            archive: None,
            items: arguments.items.then(|| Items::all(map)),
        }
    }
}

impl Verified {
    fn intact(path: String, meta: &SnapshotMeta, label: LabelView) -> Verified {
        Verified {
            path,
            whole: true,
            is_damaged: false,
            problem: None,
            last: Some(meta.last.index.0),
            last_term: Some(meta.last.term.0),
            file_bytes: Some(meta.size_bytes),
            digest: Some(format!("{:016x}", meta.digest)),
            label,
        }
    }

    fn broken(path: String, problem: String, is_damaged: bool) -> Verified {
        let (last, last_term, file_bytes, digest) = (None, None, None, None);
        Verified {
            path,
            whole: false,
            is_damaged,
            problem: Some(problem),
            last,
            last_term,
            file_bytes,
            digest,
            label: LabelView::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};

    use super::*;

    #[test]
    fn a_compressed_backup_is_not_called_damaged() {
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let packed = tempfile::NamedTempFile::new().expect("a file can be made");
        std::fs::write(packed.path(), b"\x1f\x8b\x08").expect("it can be written");
        let failure = read_any(&context, packed.path()).map(drop).expect_err("it is compressed");
        assert!(failure.code == Code::UnknownFormat && failure.exit != Exit::Corrupt, "{failure:?}");
        assert!(failure.what.ends_with("is compressed"), "{failure:?}");
    }
}
