//! Earlier states of a cluster: users name a moment, and the logs of its nodes show what was there. The logs are in
//! directories or in an archive; a backup can take the place of a snapshot that is gone.

use std::path::{Path, PathBuf};

use raftctl_archive::folder::Folder;
use raftctl_archive::rules::restore::Reader;
use raftctl_cluster::file_failures::check_readable;
use raftctl_cluster::make::Backup;
use raftctl_cluster::quoting::{quoted, quoted_path};
use raftctl_cluster::replacing::evidence::Found;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::bundle;
use raftctl_inspect::coverage::{Coverage, judge};
use raftctl_inspect::entry::time_text;
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{EarlierState, FindError, Numbering, Search, Target, find_state, written_at};
use raftctl_inspect::nodes::Nodes;
use raftctl_inspect::rescue::Sources;
use raftctl_inspect::stopped_nodes::{Doubt, StoppedError, StoppedNodes, are_of_etcd};
use raftctl_kv::state_machine::KeyRange;
use raftctl_raft::Index;
use raftctl_storage::layout::external_authority_file;
use raftctl_storage::restore::ETCD_CLUSTER;
use raftctl_storage::snapshot_file::label::BackupLabel;
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::Handover;

use crate::Frontend;
use crate::archives::{Archive, Downloaded, is_cluster_file};
use crate::log_failures::{archive_failure, logs_in_bundle, not_read, replay_failure, walk_failure};
use crate::replacer::read_handover;

/// Value of `--program` for a cluster without its program, as in cluster files.
pub const PROGRAM_OFF: &str = "off";

/// Maximum number of older snapshots that a restore from an archive tries. Each costs a download and a replay.
const OLDER_BASES_MAX: usize = 8;

/// How to read the places that a user has named, unless they are an archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The only place is a backup, which is used as it is.
    Backup,
    EtcdMembers,
    /// Directories of nodes or bundles, perhaps with a backup that they continue.
    Logs,
}

impl Origin {
    /// For the keys that go back to an earlier state.
    pub fn of_keys(places: &[PathBuf], moment: Option<Target>) -> Origin {
        match (places, moment) {
            ([file], None) if is_backup_file(file) => Origin::Backup,
            _ if are_of_etcd(places) => Origin::EtcdMembers,
            _ => Origin::Logs,
        }
    }

    /// For the data with which a new cluster begins.
    pub fn of_new_cluster(places: &[PathBuf], moment: Option<Target>) -> Result<Origin, Failure> {
        match (places, Origin::of_keys(places, moment)) {
            ([place], _)
                if moment.is_none()
                    && !is_backup_file(place)
                    && Nodes::at(place).logs.is_empty()
                    && may_have_members(place) =>
            {
                Ok(Origin::Backup)
            }
            ([file], Origin::Logs) if is_backup_file(file) && file.exists() => {
                Err(single_state(file).fix("add the directory of a node whose log continues it: --logs DIR"))
            }
            (_, origin) => Ok(origin),
        }
    }
}

fn single_state(backup: &Path) -> Failure {
    Failure::new(Code::Usage, format!("{} contains the state of a single point in time", backup.display()))
}

/// Whether a place is to be read as a backup: it is a file or a pipe, and neither a bundle nor a cluster file.
pub fn is_backup_file(place: &Path) -> bool {
    !place.is_dir() && !is_cluster_file(place) && matches!(bundle::open(place), Ok(None))
}

/// Whether a directory has members of etcd, or something that may hide one.
pub fn may_have_members(directory: &Path) -> bool {
    let found = Sources::find(&[directory.to_path_buf()]);
    !found.members.is_empty() || found.may_have_more()
}

/// What becomes of the state of the user's program. A snapshot has it as of its own last entry.
#[derive(Clone, Copy, Debug)]
pub enum ProgramUse<'a> {
    /// Only keys are wanted.
    Ignored,
    /// Only the values and leases of these keys are wanted, so the state may lack everything else.
    OnlyKeys(&'a KeyRange),
    /// The program runs the calls after the snapshot again: with this command, or with the one that is known.
    RunsCalls(Option<&'a str>),
}

impl ProgramUse<'_> {
    pub(crate) fn only_keys(&self) -> Option<&KeyRange> {
        if let ProgramUse::OnlyKeys(keys) = self { Some(keys) } else { None }
    }

    pub(crate) fn complete(
        self,
        frontend: &dyn Frontend,
        source: &Source,
        state: &mut EarlierState,
        backup: Option<Index>,
    ) -> Result<Option<Doubt>, Failure> {
        match self {
            ProgramUse::RunsCalls(named) if state.lacks_calls => {
                frontend.complete_program(source, named, &mut state.loaded, backup)
            }
            _ => Ok(None),
        }
    }
}

/// An earlier state, and where it was found.
pub struct ChosenState {
    pub state: EarlierState,
    /// The node or directory whose log it comes from.
    pub from: String,
    pub doubts: Vec<Doubt>,
    /// A time by which the state existed, by the clock of its cluster.
    pub since_ms: Option<u64>,
    /// The state has every write that was acknowledged before this time; none if no such time is known.
    pub complete_until_ms: Option<u64>,
    pub cluster_name: Option<String>,
    /// Whether a label or a node says that the CA key was kept offline. An archive says so in its `access`.
    pub has_external_ca: bool,
}

impl ChosenState {
    /// The state in a backup, or in what was rescued of etcd.
    pub fn of_backup(backup: Backup, label: Option<BackupLabel>, places: &[PathBuf]) -> ChosenState {
        let Backup { cluster_id, loaded, .. } = backup;
        ChosenState {
            state: EarlierState { cluster_id, loaded, wall_ms: None, lacks_calls: false },
            from: places.iter().map(|place| quoted_path(place)).collect::<Vec<_>>().join(" "),
            doubts: Vec::new(),
            since_ms: None,
            complete_until_ms: label.as_ref().and_then(|label| label.complete_until_ms),
            has_external_ca: label.as_ref().is_some_and(|label| label.has_external_ca),
            cluster_name: label.and_then(|label| label.cluster),
        }
    }

    /// `entry 1204, written at 2026-12-19T14:01:58Z`
    pub fn position(&self) -> String {
        let last = self.state.loaded.meta.last.index;
        if self.state.cluster_id == ETCD_CLUSTER {
            return format!("etcd revision {last}");
        }
        let time = self.state.wall_ms.and_then(time_text);
        time.map_or_else(|| format!("entry {last}"), |time| format!("entry {last}, written at {time}"))
    }

    /// Whether the leader is known to have had other keys.
    pub fn is_unverified(&self) -> bool {
        self.doubts.iter().any(|doubt| matches!(doubt, Doubt::OtherState { .. }))
    }

    /// Whether acknowledged writes are known to be missing.
    pub fn lacks_writes(&self) -> bool {
        self.doubts.iter().any(|doubt| matches!(doubt, Doubt::LacksWrites { .. }))
    }

    pub fn into_backup(self) -> Backup {
        let (is_unverified, lacks_writes) = (self.is_unverified(), self.lacks_writes());
        Backup {
            is_unverified,
            lacks_writes,
            has_external_ca: self.has_external_ca,
            ..Backup::new(self.state.cluster_id, self.state.loaded)
        }
    }
}

/// The entry of one log that a moment names. A plain number is an index, as everywhere in `raftctl log`.
pub fn index_in(frontend: &dyn Frontend, source: &Source, target: Target) -> Result<u64, Failure> {
    match target {
        Target::Revision { number, numbering, .. } if numbering != Numbering::Etcd => return Ok(number),
        _ if source.is_of_etcd() => {
            return Err(Failure::new(Code::Usage, "in an etcd log, a point in time must be an entry index")
                .fix(("find the entry with ", raftctl("log show").with(quoted_path(&source.path)))));
        }
        _ => {}
    }
    let entries = source.entries().map_err(|error| walk_failure(source, &error))?;
    let last = entries.flatten().last().map_or_else(|| source.commit_beside(), |entry| entry.header.id.index);
    let found = find_state(source, target, &Search::new(last, wall_ms()), &|_| {});
    let index = found.map_err(|error| moment_failure(source, target, &error))?.loaded.meta.last.index;
    if let Some(shortfall) = judge(target, index, &[Coverage::new(last, written_at(source, last))]).shortfall {
        frontend.alert(&shortfall);
    }
    Ok(index.0)
}

/// The state in directories of nodes at a moment, or at their end. One of the places may be a backup, for a moment from
/// which on the logs are there, but no snapshot.
pub fn in_directories(
    frontend: &dyn Frontend,
    places: &[PathBuf],
    moment: Option<Target>,
    program: ProgramUse<'_>,
) -> Result<ChosenState, Failure> {
    let (files, directories): (Vec<_>, Vec<_>) = places.iter().partition(|place| is_backup_file(place));
    files.iter().try_for_each(|file| check_readable(file))?;
    if let [first, second, ..] = files.as_slice() {
        return Err(Failure::new(
            Code::Usage,
            format!("{} and {} are both backups", first.display(), second.display()),
        )
        .fix("specify only one: the newest from before that point in time"));
    }
    if let ([file], []) = (files.as_slice(), directories.as_slice()) {
        return Err(single_state(file)
            .fix("omit --at and --before, or add to --from the directory of a node whose log continues it"));
    }
    let mut sources = Vec::new();
    for source in directories.iter().map(|place| logs_in(frontend, place)).collect::<Result<Vec<_>, _>>()?.concat() {
        sources.extend(source.with_unrepaired().map_err(|error| walk_failure(&source, &error))?);
    }
    let backup = files.first().map(|file| frontend.read_backup(file)).transpose()?;
    let label = files.first().map(|file| frontend.read_label(file)).transpose()?.flatten();
    let name = files.first().map(|file| file.display().to_string()).unwrap_or_default();
    let backup = backup.as_ref().map(|backup| (name.as_str(), backup.cluster_id, &backup.loaded));
    let progress = frontend.progress("comparing the logs", sources.iter().map(Source::length_bytes).sum());
    let nodes = StoppedNodes::read(&sources, backup, &*progress)
        .map_err(|error| unusable_together(&sources, &files, &error))?
        .with_label(label.clone());
    drop(progress);
    let target = moment.unwrap_or(Target::End);
    let backup_last = backup.map(|(_, _, loaded)| loaded.meta.last.index);
    let failed = |(at, error): (usize, FindError)| {
        let failure = moment_failure(&sources[at], target, &error);
        match backup_last.filter(|last| error.newest().is_some_and(|newest| newest < *last)) {
            Some(last) => failure.fix(advice_to_use_backup(&name, last, label.as_ref())),
            None => failure,
        }
    };
    let mut found = frontend.during("applying the log", || nodes.state(target, wall_ms(), &|_| {})).map_err(failed)?;
    sources.iter().for_each(|source| frontend.report_skipped(source));
    let source = found.source.map(|at| &sources[at]);
    if let Some(source) = source
        && let Some(lost_calls) = program.complete(frontend, source, &mut found.state, backup_last)?
    {
        found.doubts.push(lost_calls);
        found.complete_until_ms = None;
    }
    let since_ms = sources.iter().filter_map(|source| found.state.since_ms(source)).min();
    Ok(ChosenState {
        state: found.state,
        from: source.map_or(name.clone(), Source::name),
        doubts: found.doubts,
        since_ms,
        complete_until_ms: found.complete_until_ms,
        has_external_ca: label.as_ref().is_some_and(|label| label.has_external_ca)
            || sources
                .iter()
                .filter_map(|source| source.data_dir()?.parent().map(external_authority_file))
                .any(|note| note.exists()),
        cluster_name: sources.iter().find_map(Source::cluster_name).or(label.and_then(|label| label.cluster)),
    })
}

/// The state in the archive of a continuous backup at a moment, or its newest one.
pub fn in_archive(
    frontend: &dyn Frontend,
    archive: &Archive,
    moment: Option<Target>,
    program: ProgramUse<'_>,
) -> Result<ChosenState, Failure> {
    replay_archive(frontend, archive, &mut archive.reader()?, moment.unwrap_or(Target::End), program)
}

/// `in_archive` with a reader that is open already. The result has a doubt if the keys differ from those that the leader
/// had after the same entry.
pub fn replay_archive(
    frontend: &dyn Frontend,
    archive: &Archive,
    reader: &mut Reader<'_, Folder>,
    target: Target,
    program: ProgramUse<'_>,
) -> Result<ChosenState, Failure> {
    let of_leader = reader.head.state;
    let differs = |state: &EarlierState| {
        let map = state.loaded.image.map();
        of_leader.is_some_and(|(index, digest)| index == map.applied() && digest != map.sum())
    };
    let replay = |log: &Downloaded| {
        let mut search = Search::new(log.last, wall_ms());
        search.oldest = Some(log.oldest);
        frontend.during("applying the log", || find_state(&log.source, target, &search, &|_| {}))
    };
    let mut log = archive.download(frontend, reader, target)?;
    let mut found = replay(&log);
    // Either the snapshot or the leader was wrong. It was the snapshot if an older one leads to the leader's keys.
    if found.as_ref().is_ok_and(differs) || !log.source.take_warnings().is_empty() {
        let mut next = reader.skipping(log.base);
        for _ in 0..OLDER_BASES_MAX {
            let Ok(mut other) = next else { break };
            let Ok(older) = archive.download(frontend, &mut other, target) else { break };
            next = other.skipping(older.base);
            let Ok(state) = replay(&older) else { continue };
            let agrees = !differs(&state);
            if agrees || found.is_err() {
                *reader = other;
                log = older;
                found = Ok(state);
            }
            if agrees {
                break;
            }
        }
    }
    log.report(frontend, reader);
    let mut state = found.map_err(|error| moment_failure(&log.source, target, &error))?;
    let other_state = differs(&state).then_some(Doubt::OtherState { last: state.loaded.meta.last.index });
    let lost_calls = program.complete(frontend, &log.source, &mut state, None)?;
    let until_ms = match target {
        Target::Time { wall_ms } => Some(wall_ms),
        _ => reader.until_ms(state.loaded.meta.last.index.0).max(state.wall_ms),
    };
    Ok(ChosenState {
        since_ms: state.wall_ms.or(Some(log.oldest.wall_ms)),
        state,
        from: log.source.name(),
        complete_until_ms: until_ms.filter(|_| lost_calls.is_none()),
        doubts: lost_calls.into_iter().chain(other_state).collect(),
        cluster_name: Some(archive.cluster().to_owned()),
        has_external_ca: false,
    })
}

/// The identities of the nodes in these places.
pub fn handovers_in(places: &[PathBuf]) -> Result<Vec<Handover>, Failure> {
    let sources = places.iter().filter(|place| place.is_dir()).flat_map(|place| Nodes::at(place).logs);
    let directories = sources.filter_map(|source| Some(source.data_dir()?.parent()?.to_path_buf()));
    let found: Vec<_> = directories.map(|directory| read_handover(&directory)).collect();
    if let Some(failure) = found.iter().find_map(Found::failure) {
        let fix = "fix that, or move `identity` out of that directory for a copy, which locks out the clients";
        return Err(failure.clone().fix(fix));
    }
    Ok(found.iter().filter_map(Found::present).cloned().collect())
}

/// The logs in a directory or a bundle; there is at least one. A node that cannot be read may have the only copy of a
/// write, so only one that has lost its log is passed over.
fn logs_in(frontend: &dyn Frontend, place: &Path) -> Result<Vec<Source>, Failure> {
    if let Some(bundle) = bundle::open(place).map_err(|error| archive_failure(&error))? {
        return logs_in_bundle(&bundle);
    }
    check_readable(place)?;
    let Nodes { logs, unread, .. } = Nodes::at(place);
    if let Some(node) = logs.first().filter(|node| node.path != place)
        && let Some(member) = Sources::find(&[place.to_path_buf()]).members.first()
    {
        return Err(Failure::new(Code::Usage, format!("{} has data of raftctl and of etcd", place.display()))
            .cause(format!("{} is a node, and {} is a member of etcd", node.name(), member.name()))
            .fix("name only the nodes, or only the members"));
    }
    for node in &unread {
        if logs.is_empty() || !node.has_lost_log() {
            return Err(walk_failure(&node.source, &node.error));
        }
        frontend.alert(&not_read(node));
    }
    Some(logs).filter(|logs| !logs.is_empty()).ok_or_else(|| {
        Failure::new(Code::UnknownFormat, format!("there is no node log in {}", place.display()))
            .fix("specify node directories, such as ~/.local/state/raftctl/demo/nodes/n1")
    })
}

/// The advice when the logs end before the backup does. Their last state would lack writes that the user already has.
fn advice_to_use_backup(name: &str, last: Index, label: Option<&BackupLabel>) -> String {
    let saved = label.and_then(|label| time_text(label.saved_ms)).unwrap_or_else(|| "an unknown time".to_owned());
    format!("add the log of another node, or use --at index:{last} for the newer state in {name}, saved at {saved}")
}

fn unusable_together(sources: &[Source], files: &[&PathBuf], error: &StoppedError) -> Failure {
    match error {
        StoppedError::Walk { source_at, source } => walk_failure(&sources[*source_at], source),
        StoppedError::Histories { groups, .. } => {
            let paths: Vec<&PathBuf> = sources.iter().map(|source| &source.path).chain(files.iter().copied()).collect();
            let places = |group: &Vec<usize>| {
                let mut places: Vec<String> = group.iter().map(|at| quoted_path(paths[*at])).collect();
                places.dedup();
                places.join(" ")
            };
            let choices = groups.iter().map(places).collect::<Vec<_>>().join(", or only ");
            Failure::new(Code::ForkedHistory, "the directories and files belong to different clusters or forks")
                .because(error)
                .fix(format!("specify only {choices}"))
        }
        _ => Failure::new(Code::Redacted, "cannot restore from a redacted log")
            .because(error)
            .fix("use the node's own directory, or a bundle created without --redact-values"),
    }
}

pub(crate) fn moment_failure(source: &Source, target: Target, error: &FindError) -> Failure {
    let flag = if matches!(target, Target::Revision { is_before: true, .. }) { "--before" } else { "--at" };
    let name = source.name();
    match error {
        FindError::Replay(error) => replay_failure(source, error),
        FindError::TwoRevisions { number, .. } | FindError::UncheckedRevision { number } => {
            Failure::new(Code::AmbiguousRevision, format!("revision {number} is ambiguous")).because(error).fix(format!(
                "use {flag} etcd:{number} if an etcd client printed it, or {flag} index:{number} if raftctl did"
            ))
        }
        FindError::TwoTimes { earliest, latest } => {
            Failure::new(Code::AmbiguousTime, "the time is ambiguous").because(error).fix((
                format!("use --at index:{earliest} or --at index:{latest}; with each, you see the keys in "),
                raftctl("scan"),
            ))
        }
        FindError::BeginsLater { first, wall_ms } => {
            let time = time_text(*wall_ms).unwrap_or_default();
            Failure::new(Code::NotInLog, format!("the log of {name} does not reach back to that time"))
                .cause(format!("its oldest entry, {first}, was written at {time}"))
                .fix(advice_for_earlier_time(&name, *first))
        }
        FindError::NoTimes { last } => {
            Failure::new(Code::NotInLog, format!("the log of {name} does not reach back to that time"))
                .because(error)
                .fix(format!("use --at index:{last}, or the log of another node"))
        }
        FindError::Beyond { last } => {
            Failure::new(Code::NotInLog, format!("the log of {name} does not reach that point in time"))
                .because(error)
                .fix(format!("use --at index:{last} or earlier"))
        }
        _ => Failure::new(Code::NotInLog, format!("{name} does not contain that state"))
            .because(error)
            .fix("use a time or a later revision; for one from before a move from etcd, give `get` and `scan` the plain number, and `restore` --from BACKUP"),
    }
}

/// The advice for a time before `first`, the oldest entry of a log.
fn advice_for_earlier_time(log: &str, first: Index) -> Advice {
    let others = match first {
        Index(1) => "the cluster did not exist yet, so use a later time",
        _ => "use a later time, an older backup, or the log of another node",
    };
    let find = raftctl("log show").with(quoted(log)).with("--tail 20");
    (format!("{others}; to undo a write, find its index with `"), find, "`, and restore with --before index:INDEX")
        .into()
}

#[cfg(test)]
mod tests {
    use raftctl_archive::folder::FolderName;
    use raftctl_archive::rules::Objects;
    use raftctl_archive::rules::names::{Name, Snapshot};
    use raftctl_storage::snapshot_file::write_backup;

    use super::*;
    use crate::archives::{ArchiveKey, StoreAccess};
    use crate::testing::{TestFrontend, stopped_cluster};

    #[test]
    fn a_backup_needs_a_log_to_reach_another_moment() {
        let home = tempfile::tempdir().unwrap();
        let node = stopped_cluster(home.path(), "demo").remove(0);
        let backup = home.path().join("backup.snap");
        std::fs::write(&backup, "").unwrap();
        let moment = Some(Target::Time { wall_ms: 1 });
        let alone = [backup.clone()];
        assert_eq!(Origin::of_new_cluster(&alone, None), Ok(Origin::Backup));
        assert!(Origin::of_new_cluster(&alone, moment).unwrap_err().fix_text().contains("--logs DIR"));
        assert_eq!(Origin::of_new_cluster(&[backup, node.clone()], moment), Ok(Origin::Logs));
        assert_eq!(Origin::of_keys(&[node], None), Origin::Logs);
    }

    #[test]
    fn only_a_majority_of_one_cluster_leaves_no_doubt() {
        let home = tempfile::tempdir().unwrap();
        let nodes = stopped_cluster(home.path(), "demo");
        let stranger = stopped_cluster(home.path(), "other").remove(0);
        let may_lack_writes = |places: &[PathBuf]| {
            let found = in_directories(&TestFrontend::default(), places, None, ProgramUse::Ignored);
            let is_gap = |doubt: &Doubt| matches!(doubt, Doubt::MayLackWrites { .. });
            found.map(|found| found.doubts.iter().any(is_gap)).map_err(|failure| failure.code)
        };
        assert_eq!(may_lack_writes(&nodes[..2]), Ok(false));
        assert_eq!(may_lack_writes(&nodes[..1]), Ok(true));
        assert_eq!(may_lack_writes(&[nodes[0].clone(), stranger]), Err(Code::ForkedHistory));
    }

    #[test]
    fn a_restore_passes_several_wrong_snapshots_and_is_unverified_if_none_agrees_with_the_leader() {
        let place = tempfile::tempdir().unwrap();
        let store = place.path().join("store").display().to_string();
        let sample = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/formats/wrong-state/archive");
        assert!(std::process::Command::new("cp").args(["-r", sample, store.as_str()]).status().unwrap().success());
        let name = FolderName::parse("prod-2c44dfdd9c559c9b42f5db98f019df5d").unwrap();
        let access = StoreAccess::open(&store, ArchiveKey::default(), None).unwrap().access;
        let folder = access.open(name.clone()).unwrap();
        let archive = Archive::at(access, store, name).unwrap();
        let restore = |target: Target, digest_change: u64| {
            let mut reader = archive.reader().unwrap();
            reader.head.state = reader.head.state.map(|(index, digest)| (index, digest ^ digest_change));
            let found = replay_archive(&TestFrontend::default(), &archive, &mut reader, target, ProgramUse::Ignored);
            found.unwrap().into_backup()
        };
        let mut backup = restore(Target::End, 1);
        assert!(backup.is_unverified);
        let right = backup.loaded.image.map().sum();

        // These snapshots agree with themselves, but lack the last write.
        let before = restore(Target::Revision { number: 104, numbering: Numbering::Index, is_before: false }, 0);
        backup.loaded.image = before.loaded.image.moved_to(105);
        assert_ne!(backup.loaded.image.map().sum(), right);
        for since_ms in 1..=3 {
            backup.loaded.settings.max_value_size -= 1;
            let file = place.path().join(since_ms.to_string());
            let meta = write_backup(&file, backup.cluster_id, &backup.loaded).unwrap();
            let snapshot = Snapshot {
                last: 105,
                since_ms,
                check: meta.link,
                digest: meta.digest,
                bytes: meta.size_bytes,
                parts: 1,
            };
            folder.put(Name::Part(snapshot, 0), &std::fs::read(file).unwrap()).unwrap();
        }
        let restored = restore(Target::End, 0);
        assert_eq!((restored.is_unverified, restored.loaded.image.map().sum()), (false, right));
    }
}
