//! `raftctl snapshot list`: one line for each archive at an address.

use std::path::PathBuf;

use indicatif::HumanBytes;
use raftctl_archive::overview::Overview;
use raftctl_archive::rules::catalog::gaps;
use raftctl_archive::rules::lineage::{self, Choice, FolderFacts};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_inspect::entry::time_text;
use raftctl_recovery::archives::{ArchiveKey, StoreAccess, name_of, unusable};
use serde::Serialize;

use super::archive::section_in;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl snapshot list prod.yaml
  raftctl snapshot list /mnt/backups --key-file backup.key -o json

Each restore and each recovery begins a new archive. FROM and UNTIL enclose the times that one can restore, and `*` marks
the one that a restore chooses. The list comes from the names of the objects; `snapshot verify` reads them.")]
pub struct ListArgs {
    /// Cluster file, or the address in its `backup.to`
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::AnyPath)]
    pub place: PathBuf,

    /// File with the key of an encrypted archive [default: that of the cluster file]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub key_file: Option<PathBuf>,
}

/// One entry of `raftctl.snapshot-list/v1`. Times are in RFC 3339, UTC, and what is unknown is null.
#[derive(Serialize)]
struct Listed {
    /// The address of its folder, without options.
    address: String,
    cluster: String,
    cluster_id: String,
    /// `new`, `successor` or `copy`. Version 0.3.0 has recorded none.
    origin: Option<&'static str>,
    /// The id of the cluster whose data it began with.
    source: Option<String>,
    from: Option<String>,
    until: Option<String>,
    gaps: Vec<(Option<String>, Option<String>)>,
    keys: Option<u64>,
    bytes: Option<u64>,
    /// The short names of the backup keys that it needs.
    backup_keys: Vec<String>,
    verified: Option<String>,
    /// Whether a restore from the address chooses it.
    newest: bool,
    /// Whether its cluster was deleted on purpose.
    deleted: bool,
    problem: Option<String>,
}

pub(super) fn run(context: &Context, arguments: &ListArgs) -> Result<Exit, Failure> {
    let file = arguments.place.is_file().then(|| section_in(&arguments.place)).transpose()?;
    let (cluster, section) = file.as_ref().map(|(cluster, section)| (cluster.as_str(), section)).unzip();
    let address =
        section.and_then(|section| section.to.clone()).unwrap_or_else(|| arguments.place.display().to_string());
    let key = ArchiveKey { key_file: arguments.key_file.as_deref(), ..ArchiveKey::default() };
    let store = StoreAccess::open(&address, key, section)?;
    let archives = with_spinner(context, "listing the archives", || read_all(&store, cluster))?;
    if !context.printer.is_table() {
        return context.printer.document("raftctl.snapshot-list/v1", &object! { archives }).map(|()| Exit::Done);
    }
    if archives.is_empty() {
        context.printer.note(format_args!("there is no archive at {}", store.root));
        return Ok(Exit::Done);
    }
    let mut table = Table::new(&["", "ARCHIVE", "ORIGIN", "FROM", "UNTIL", ">KEYS", ">SIZE", "BACKUP KEY"]);
    archives.iter().for_each(|archive| table.row(archive.row()));
    context.printer.table(&table)?;
    if store.named.is_none() && archives.iter().all(|archive| !archive.newest) {
        context.printer.warning("a restore cannot choose among these by itself; `raftctl explain E0446` says why");
    }
    for Listed { address, problem, gaps, .. } in &archives {
        problem.iter().for_each(|problem| context.printer.warning(format_args!("{address}: {problem}")));
        for (from, to) in gaps.iter().filter_map(|(from, to)| from.as_ref().zip(to.as_ref())) {
            context.printer.warning(format_args!("{address} has a gap from {from} to {to}"));
        }
    }
    Ok(Exit::Done)
}

/// The oldest comes first.
fn read_all(store: &StoreAccess, cluster: Option<&str>) -> Result<Vec<Listed>, Failure> {
    let folders = store.access.folders().map_err(unusable)?;
    let choice = lineage::for_restore(&folders, cluster);
    let wanted = folders.iter().filter(|folder| store.named.as_ref().is_none_or(|named| named.id == folder.id));
    let listed = |folder| Listed { newest: choice == Choice::One(folder), ..Listed::read(store, folder) };
    let mut archives: Vec<Listed> = wanted.map(listed).collect();
    archives.sort_by(|one, other| one.until.cmp(&other.until));
    Ok(archives)
}

impl Listed {
    fn read(store: &StoreAccess, folder: &FolderFacts) -> Listed {
        let read = store.access.open(name_of(folder)).and_then(|folder| Overview::read(&folder));
        let overview = read.as_ref().ok();
        let spans = overview.map_or(&[][..], |overview| &overview.spans);
        let head = overview.and_then(|overview| overview.head.as_ref());
        let counted = head.and_then(|head| head.key_count);
        // The head may be older than the first writes.
        let is_current = head.and_then(|head| head.state).is_some_and(|(index, _)| index >= folder.change.index);
        let keys = counted.filter(|count| *count > 0 || is_current);
        let problems = [
            folder.problem.clone(),
            read.as_ref().err().map(ToString::to_string),
            head.and_then(|head| head.damage.clone()),
        ];
        Listed {
            address: format!("{}/{}", store.root, name_of(folder)),
            cluster: folder.cluster.clone(),
            cluster_id: folder.id.to_string(),
            origin: match &folder.origin {
                Some(origin) if origin.predecessors.is_empty() => Some("copy"),
                Some(_) => Some("successor"),
                None => counted.map(|_| "new"),
            },
            source: folder.origin.as_ref().map(|origin| origin.source.to_string()),
            from: spans.first().and_then(|span| time_text(span.from_ms)),
            until: spans.last().and_then(|span| time_text(span.until_ms.max(span.from_ms))),
            gaps: gaps(spans).into_iter().map(|(from, to)| (time_text(from), time_text(to))).collect(),
            keys,
            bytes: overview.map(|overview| overview.bytes),
            backup_keys: overview.map(|overview| overview.key_ids.clone()).unwrap_or_default(),
            verified: head.and_then(|head| time_text(head.verified_ms?)),
            newest: false,
            deleted: folder.is_deleted,
            problem: problems.into_iter().flatten().next(),
        }
    }

    fn row(&self) -> [Cell; 8] {
        let source = self.source.as_ref().map(|source| format!(" of {source:.8}")).unwrap_or_default();
        let deleted = if self.deleted { ", purged" } else { "" };
        let seconds = |time: &Option<String>| time.as_ref().map(|time| format!("{time:.19}Z"));
        [
            Cell::from(if self.newest { "*" } else { "" }),
            Cell::from(format!("{}-{}", self.cluster, self.cluster_id)),
            Cell::from(format!("{}{source}{deleted}", self.origin.unwrap_or("unknown"))),
            Cell::known(seconds(&self.from)),
            Cell::known(seconds(&self.until)),
            Cell::known(self.keys),
            Cell::known(self.bytes.map(HumanBytes)),
            Cell::known(Some(self.backup_keys.join(" ")).filter(|keys| !keys.is_empty())),
        ]
    }
}
