//! Earlier states of a cluster: users name a moment, and the logs of its nodes show what was there. The logs are those of
//! a running cluster, or in directories; a backup can take the place of a snapshot that is gone.

use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_archive::folder::Folder;
use raftctl_archive::rules::ArchiveError;
use raftctl_archive::rules::restore::Reader;
use raftctl_client::{Aim, Client};
use raftctl_cluster::make::Backup;
use raftctl_cluster::spec::Spec;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::bundle;
use raftctl_inspect::coverage::{Coverage, judge};
use raftctl_inspect::entry::time_text;
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{
    EarlierState, FindError, NodeClock, Numbering, Search, Target, check_node_clocks, find_state, written_at,
};
use raftctl_inspect::stopped_nodes::{Doubt, StoppedError, StoppedNodes, are_of_etcd, logs_at};
use raftctl_kv::api::{Answer, Consistency, NodeState, NodeStatus, OldestState, Query, RequestBody};
use raftctl_kv::codec::Settings;
use raftctl_kv::state_machine::KeyRange;
use raftctl_node::wall_ms;
use raftctl_raft::{Index, NodeId, Term};
use raftctl_storage::restore::ETCD_CLUSTER;
use raftctl_storage::snapshot_file::label::BackupLabel;

use crate::Context;
use crate::base::arguments::past_instant;
use crate::base::files::check_readable;
use crate::connection::archives::{Archive, KeyArgs};
use crate::connection::backup::rescued::{may_have_members, read_as_backup};
use crate::connection::backup::{STATUS_TIMEOUT, TIMEOUT, read_for_cluster, read_label};
use crate::connection::remote_log::RemoteLog;
use crate::connection::{recent_keys, remote};
use crate::targets::log_source::{archive_failure, logs_in_bundle, replay_failure, walk_failure};
use crate::targets::program_calls::complete_program;
use crate::terminal::progress::{Progress, with_spinner};
use crate::text::words::{quoted, quoted_path};

/// The options with which a user names a moment.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct MomentArgs {
    /// Go back to this time, such as 14:02Z or 10m, or to the state after this revision (etcd:N for an etcd revision)
    #[arg(long, value_name = "TIME|REVISION", value_parser = moment)]
    pub at: Option<Target>,

    /// Go back to the state before this time or revision, such as the entry that `log bisect` found
    #[arg(long, value_name = "TIME|REVISION", conflicts_with = "at", value_parser = moment_before)]
    pub before: Option<Target>,
}

impl MomentArgs {
    pub fn moment(&self) -> Option<Target> {
        self.at.or(self.before)
    }

    /// The option that selects the same state in another command. A time is absolute in it.
    pub fn option(&self) -> Option<String> {
        match self.moment()? {
            Target::Time { wall_ms } => Some(format!("--at {}", time_text(wall_ms)?)),
            Target::Revision { number, numbering, is_before } => {
                let prefix = match numbering {
                    Numbering::Index => "index:",
                    Numbering::Etcd => "etcd:",
                    _ => "",
                };
                Some(format!("--{} {prefix}{number}", if is_before { "before" } else { "at" }))
            }
            _ => None,
        }
    }
}

/// The options with which a new cluster goes further than a backup, or less far than a log.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct LogsArgs {
    #[command(flatten)]
    pub moment: MomentArgs,

    /// Directory of a node whose log continues the backup; repeatable
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub logs: Vec<PathBuf>,

    #[command(flatten)]
    pub key: KeyArgs,
}

impl LogsArgs {
    pub fn is_used(&self) -> bool {
        !self.logs.is_empty() || self.moment.moment().is_some()
    }
}

/// Reads what a new cluster begins with: a backup, perhaps with the logs after it, or the directory of a node.
///
/// # Errors
/// It cannot be read, or does not reach the moment.
pub fn backup_for_new(
    context: &Context,
    place: &Path,
    earlier: &LogsArgs,
    file: Option<&Spec>,
    program: Option<&str>,
) -> Result<Backup, Failure> {
    let settings = &file.map(|file| file.settings.clone()).unwrap_or_default();
    let places: Vec<PathBuf> = [place.to_path_buf()].into_iter().chain(earlier.logs.iter().cloned()).collect();
    if let Some(archive) = Archive::among(&places, &earlier.key, file.map(Spec::backup).as_ref())? {
        let program = program.or_else(|| Some(&file?.common.program.as_ref()?.command));
        return Ok(announced(
            context,
            in_archive(context, &archive, earlier.moment.moment(), ProgramUse::RunsCalls(program))?,
        ));
    }
    if !earlier.is_used() && (is_backup_file(place) || logs_at(place).is_empty() && may_have_members(place)) {
        let backup = read_for_cluster(context, place, settings)?;
        let label = if backup.is_of_etcd() { None } else { read_label(place)? };
        note_completeness(context, label.and_then(|label| label.complete_until_ms));
        return Ok(backup);
    }
    if are_of_etcd(&places) {
        return read_as_backup(context, &places, earlier.moment.moment().unwrap_or(Target::End), settings);
    }
    if is_backup_file(place) && place.exists() && earlier.logs.is_empty() {
        return Err(Failure::new(
            Code::Usage,
            format!("{} contains the state of a single point in time", place.display()),
        )
        .fix("add the directory of a node whose log continues it: --logs DIR"));
    }
    let found = in_directories(context, &places, earlier.moment.moment(), ProgramUse::RunsCalls(program))?;
    Ok(announced(context, found))
}

fn announced(context: &Context, found: Found) -> Backup {
    context.printer.note(format_args!("the state after {}, from {}", found.position(), found.from));
    found.warn(context);
    found.into_backup()
}

/// Whether a place is to be read as a backup: it is a file or a pipe, and no bundle.
pub fn is_backup_file(place: &Path) -> bool {
    !place.is_dir() && matches!(bundle::open(place), Ok(None))
}

/// Reads a moment for any command. A number is a revision, perhaps after `index:` or `etcd:`; all else is a time.
pub fn moment(text: &str) -> Result<Target, String> {
    let text = text.trim();
    let prefixes = [("index:", Numbering::Index), ("etcd:", Numbering::Etcd), ("", Numbering::Unstated)];
    for (prefix, numbering) in prefixes {
        if let Some(number) = text.strip_prefix(prefix).and_then(|number| number.parse().ok()) {
            return Ok(Target::Revision { number, numbering, is_before: false });
        }
    }
    let time = past_instant(text).map_err(|error| format!("{error}; a revision such as 1200 works, too"))?;
    Ok(Target::Time { wall_ms: u64::try_from(time.as_millisecond()).unwrap_or(0) })
}

fn moment_before(text: &str) -> Result<Target, String> {
    match moment(text)? {
        Target::Revision { number: 0, .. } => Err("revisions start at 1".to_owned()),
        Target::Revision { number, numbering, .. } => Ok(Target::Revision { number, numbering, is_before: true }),
        Target::Time { wall_ms } => Ok(Target::Time { wall_ms: wall_ms.saturating_sub(1) }),
        other => Ok(other),
    }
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
    fn only_keys(&self) -> Option<&KeyRange> {
        if let ProgramUse::OnlyKeys(keys) = self { Some(keys) } else { None }
    }

    fn complete(
        self,
        context: &Context,
        source: &Source,
        state: &mut EarlierState,
        backup: Option<Index>,
    ) -> Result<Option<Doubt>, Failure> {
        match self {
            ProgramUse::RunsCalls(named) if state.lacks_calls => {
                complete_program(context, source, named, &mut state.loaded, backup)
            }
            _ => Ok(None),
        }
    }
}

/// An earlier state, and where it was found.
pub struct Found {
    pub state: EarlierState,
    /// The node or directory whose log it comes from.
    pub from: String,
    pub doubts: Vec<Doubt>,
    /// A time by which the state existed, by the clock of its cluster.
    pub since_ms: Option<u64>,
    /// The state has every write that was acknowledged before this time; none if no such time is known.
    pub complete_until_ms: Option<u64>,
    pub cluster_name: Option<String>,
}

impl Found {
    /// Prints until when the state is complete, and the doubts. Returns them for the field `warnings` of a document.
    pub fn warn(&self, context: &Context) -> Vec<String> {
        note_completeness(context, self.complete_until_ms);
        self.doubts.iter().for_each(|doubt| context.printer.alert(doubt));
        self.doubts.iter().map(Doubt::to_string).collect()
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

    pub fn into_backup(self) -> Backup {
        Backup { cluster_id: self.state.cluster_id, loaded: self.state.loaded }
    }
}

fn note_completeness(context: &Context, until_ms: Option<u64>) {
    match until_ms.and_then(time_text) {
        Some(time) => context.printer.note(format_args!("this state is complete until {time}")),
        None => context.printer.note("the source does not record until when this state is complete"),
    }
}

/// A node from which the state may come.
struct Candidate {
    id: NodeId,
    name: String,
    cluster_name: String,
    oldest: Option<OldestState>,
    /// Its term, if it is the leader.
    leads: Option<Term>,
    /// Time by which its clock is ahead of this machine's; none if it was not asked, or does not say.
    ahead_ms: Option<i64>,
}

/// The state of the running cluster at a moment. Prefers a follower, or takes it from `node`. Each node keeps its own
/// logs, so the next one is asked if the first does not reach back that far.
///
/// # Errors
/// No node reaches back to that moment, or none answers, or the user may not read backups.
pub fn in_cluster(
    context: &Context,
    node: Option<&str>,
    moment: Target,
    program: ProgramUse<'_>,
) -> Result<Found, Failure> {
    let timeout = context.timeout_or(TIMEOUT);
    let runtime = remote::runtime()?;
    let began_ms = wall_ms();
    let (client, candidates, committed) = runtime.block_on(async {
        let mut client = remote::open(context, node).await?;
        let read = client.get("-", Consistency::Linearizable, Index(0), timeout).await;
        let failed = |error| match error {
            raftctl_client::ClientError::Forbidden { .. } => {
                remote::failure(WHAT, &error).cause("it needs the log, which a limited identity may not read")
            }
            _ => remote::failure(WHAT, &error),
        };
        let committed = read.map_err(failed)?.at;
        let mut candidates = candidates(&mut client, node.is_some()).await;
        if matches!(moment, Target::Time { .. }) {
            for candidate in &mut candidates {
                candidate.ahead_ms = clock_ahead_ms(&mut client, candidate.id).await;
            }
        }
        Ok::<_, Failure>((client, candidates, committed))
    })?;
    let first = candidates.first().map(|one| one.id).unwrap_or_default();
    let log = RemoteLog::new(runtime, client, first, timeout);
    let found = search(context, &log, &candidates, moment, (committed, began_ms), program);
    log.close();
    found
}

/// A time by which a state of the running cluster existed, according to the log of a node. None if the state is of
/// another cluster, or the log cannot be read.
///
/// # Errors
/// No cluster is selected.
pub fn since_ms_in_cluster(context: &Context, state: &EarlierState) -> Result<Option<u64>, Failure> {
    let (runtime, timeout) = (remote::runtime()?, context.timeout_or(STATUS_TIMEOUT));
    let mut client = runtime.block_on(remote::open(context, None))?;
    let answer = runtime.block_on(client.call(RequestBody::Status, Aim::Leader, timeout)).map(|reply| reply.answer);
    let leader = match answer {
        Ok(Answer::Status(status)) if status.cluster_id == state.cluster_id.to_string() => Some(status),
        _ => None,
    };
    let log = RemoteLog::new(runtime, client, leader.as_ref().map(|status| status.id).unwrap_or_default(), timeout);
    let found = leader.and_then(|status| state.since_ms(&log.source(&status.name)));
    log.close();
    Ok(found)
}

/// Time to wait for a node that is behind, before the next one is asked.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// Name of the request in errors.
const WHAT: &str = "the read of the earlier state";

/// The nodes in the order in which they are asked: followers first, those that have applied most.
async fn candidates(client: &mut Client, is_pinned: bool) -> Vec<Candidate> {
    let statuses = client.status_of_all(&[], STATUS_TIMEOUT).await;
    let mut known: Vec<_> = statuses.into_iter().filter_map(|(_, status)| status.ok()).collect();
    if is_pinned {
        // All answers come from the node that the user has chosen.
        known.truncate(1);
    }
    known.sort_by_key(|status| (status.node_state() != NodeState::Follower, std::cmp::Reverse(status.applied)));
    let facts = client.facts();
    let oldest = |id| facts.get(&id).and_then(|facts| facts.oldest_state);
    let candidate = |status: NodeStatus| {
        let leads = status.is_leader().then_some(status.term);
        Candidate {
            id: status.id,
            oldest: oldest(status.id),
            name: status.name,
            cluster_name: status.cluster,
            leads,
            ahead_ms: None,
        }
    };
    known.into_iter().map(candidate).collect()
}

/// The least time by which the clock of a node is ahead of this machine's; negative if it is behind.
pub async fn clock_ahead_ms(client: &mut Client, node: NodeId) -> Option<i64> {
    let asked_ms = wall_ms();
    client.call(RequestBody::Status, Aim::Node(node), STATUS_TIMEOUT).await.ok()?;
    let (answered_ms, clock_ms) = (wall_ms(), client.facts().get(&node)?.clock_ms?);
    clock_ms.checked_signed_diff(clock_ms.max(asked_ms).min(answered_ms))
}

/// `check_node_clocks` with a failure that names the node.
fn check_clocks(
    source: &Source,
    nodes: &[Candidate],
    (time_ms, term): (u64, Option<Term>),
    search: &Search<'_>,
) -> Result<(), Failure> {
    let clock = |node: &Candidate| NodeClock::new(node.leads, node.ahead_ms);
    let clocks: Vec<NodeClock> = nodes.iter().map(clock).collect();
    check_node_clocks(source, &clocks, (time_ms, term), search).map_err(|(at, error)| {
        let failure = moment_failure(source, Target::Time { wall_ms: time_ms }, &error);
        let Some(ahead_ms) = nodes[at].ahead_ms.filter(|_| error.is_ambiguous()) else { return failure };
        let (seconds, how) =
            (ahead_ms.unsigned_abs().div_ceil(1_000), if ahead_ms < 0 { "behind" } else { "ahead of" });
        failure.cause(format!("{error}; the clock of {} is {seconds} s {how} this machine's", nodes[at].name))
    })
}

/// `committed` is the result of a linearizable read that began at `began_ms`.
fn search(
    context: &Context,
    log: &RemoteLog,
    candidates: &[Candidate],
    moment: Target,
    (committed, began_ms): (Index, u64),
    program: ProgramUse<'_>,
) -> Result<Found, Failure> {
    let mut best: Option<(Index, Failure)> = None;
    // The date of a snapshot file comes from another clock than the times of entries, so it is the last resort.
    let has_file = |one: &&Candidate| matches!((moment, one.oldest), (Target::Time { wall_ms }, Some(oldest)) if oldest.wall_ms <= wall_ms);
    let by_file = candidates.iter().filter(has_file).map(|one| (one, true));
    let attempts = candidates.iter().map(|one| (one, false)).chain(by_file);
    for (at, (Candidate { id, name, cluster_name, oldest, .. }, is_by_file)) in attempts.enumerate() {
        let log = log.of(*id);
        let query = Query::Get { key: b"-".to_vec() };
        let read = RequestBody::Read { query, consistency: Consistency::Stale, at_least: committed };
        let is_last = at + 1 == candidates.len();
        let timeout = if is_last { context.timeout_or(TIMEOUT) } else { context.timeout_or(CATCH_UP_TIMEOUT) };
        let ready = log.with_client(async |client| client.call(read, Aim::Node(*id), timeout).await);
        // A small request first: it shows whether this user may read the log, and whether the node knows the request.
        let allowed = ready.and_then(|_| log.part("hard_state", 0, 1));
        if let Err(error) = allowed {
            best = best.or(Some((Index(u64::MAX), remote::failure(WHAT, &error))));
            continue;
        }
        let source = log.source(name);
        let mut search = Search::new(committed, wall_ms());
        search.oldest = oldest.filter(|_| is_by_file);
        let recent = || recent_keys::read(context, (&log, &source), moment, &search, program.only_keys()?);
        let find = || recent().map_or_else(|| find_state(&source, moment, &search, &|_| {}), Ok);
        let found = with_spinner(context, &format!("reading the log of {name}"), find);
        if let Target::Time { wall_ms } = moment {
            search.oldest = *oldest;
            let term = found.as_ref().ok().map(|state| state.loaded.meta.last.term);
            check_clocks(&source, candidates, (wall_ms, term), &search)?;
        }
        match found {
            Ok(mut state) => {
                if matches!(moment, Target::Time { .. }) && candidates.iter().all(|node| node.ahead_ms.is_none()) {
                    context.printer.alert("the clocks were not compared: the nodes do not report theirs");
                }
                let dated = is_by_file.then(|| Doubt::DatedByFile { name: name.clone() });
                let last = state.loaded.meta.last.index;
                let written_ms = state.wall_ms.or_else(|| written_at(&source, last));
                let judged =
                    judge(moment, last, &[Coverage::new(last, written_ms), Coverage::new(committed, Some(began_ms))]);
                let of_program = program.complete(context, &source, &mut state, None)?;
                let complete_until_ms = judged.complete_until_ms.filter(|_| of_program.is_none());
                let doubts =
                    [of_program, dated, judged.shortfall.map(Doubt::EndsEarlier)].into_iter().flatten().collect();
                let cluster_name = Some(cluster_name.clone());
                let promised = oldest.filter(|oldest| oldest.index >= state.loaded.meta.last.index);
                let since_ms = state.since_ms(&source).or(promised.map(|oldest| oldest.wall_ms));
                return Ok(Found { state, from: name.clone(), doubts, since_ms, complete_until_ms, cluster_name });
            }
            Err(error) if error.is_ambiguous() => return Err(moment_failure(&source, moment, &error)),
            Err(error) => {
                let oldest = error.oldest().unwrap_or(Index(u64::MAX));
                let failure = moment_failure(&source, moment, &error);
                if best.as_ref().is_none_or(|(before, _)| oldest < *before) {
                    best = Some((oldest, failure));
                }
            }
        }
    }
    let nobody = || Failure::new(Code::NoEffect, "no node answers").fix(raftctl("status"));
    Err(best.map_or_else(nobody, |(_, failure)| failure))
}

/// The entry of one log that a moment names. A plain number is an index, as everywhere in `raftctl log`.
///
/// # Errors
/// The moment is ambiguous, or the log does not reach it.
pub fn index_in(context: &Context, source: &Source, target: Target) -> Result<u64, Failure> {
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
        context.printer.alert(shortfall);
    }
    Ok(index.0)
}

/// The state in directories of nodes at a moment, or at their end. One of the places may be a backup, for a moment from
/// which on the logs are there, but no snapshot.
///
/// # Errors
/// A place has no log, the places are not of one history, or none reaches back that far.
pub fn in_directories(
    context: &Context,
    places: &[PathBuf],
    moment: Option<Target>,
    program: ProgramUse<'_>,
) -> Result<Found, Failure> {
    let (files, directories): (Vec<_>, Vec<_>) = places.iter().partition(|place| is_backup_file(place));
    files.iter().try_for_each(|file| check_readable(file))?;
    if let [one, other, ..] = files.as_slice() {
        return Err(Failure::new(Code::Usage, format!("{} and {} are both backups", one.display(), other.display()))
            .fix("specify only one: the newest from before that point in time"));
    }
    if let ([file], []) = (files.as_slice(), directories.as_slice()) {
        return Err(Failure::new(
            Code::Usage,
            format!("{} contains the state of a single point in time", file.display()),
        )
        .fix("omit --at and --before, or add to --from the directory of a node whose log continues it"));
    }
    let mut sources = Vec::new();
    for source in directories.iter().map(|place| logs_in(place)).collect::<Result<Vec<_>, _>>()?.concat() {
        sources.extend(source.with_unrepaired().map_err(|error| walk_failure(&source, &error))?);
    }
    let backup = files.first().map(|file| read_for_cluster(context, file, &Settings::default())).transpose()?;
    let label = files.first().map(|file| read_label(file)).transpose()?.flatten();
    let name = files.first().map(|file| file.display().to_string()).unwrap_or_default();
    let backup = backup.as_ref().map(|backup| (name.as_str(), backup.cluster_id, &backup.loaded));
    let progress = Progress::new(context, "comparing the logs", sources.iter().map(Source::length_bytes).sum());
    let nodes = StoppedNodes::read(&sources, backup, &|bytes| progress.advance(bytes))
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
    let mut found =
        with_spinner(context, "applying the log", || nodes.state(target, wall_ms(), &|_| {})).map_err(failed)?;
    let source = found.source.map(|at| &sources[at]);
    if let Some(source) = source
        && let Some(lost_calls) = program.complete(context, source, &mut found.state, backup_last)?
    {
        found.doubts.push(lost_calls);
        found.complete_until_ms = None;
    }
    let since_ms = sources.iter().filter_map(|source| found.state.since_ms(source)).min();
    Ok(Found {
        state: found.state,
        from: source.map_or(name.clone(), Source::name),
        doubts: found.doubts,
        since_ms,
        complete_until_ms: found.complete_until_ms,
        cluster_name: sources.iter().find_map(Source::cluster_name).or(label.and_then(|label| label.cluster)),
    })
}

/// The state in the archive of a continuous backup at a moment, or its newest one.
///
/// # Errors
/// The archive lacks anything of that state.
pub fn in_archive(
    context: &Context,
    archive: &Archive,
    moment: Option<Target>,
    program: ProgramUse<'_>,
) -> Result<Found, Failure> {
    replay_archive(context, archive, &mut archive.reader()?, moment.unwrap_or(Target::End), program)
}

/// `in_archive` with a reader that is open already.
///
/// # Errors
/// As `in_archive`, or the keys differ from those that the cluster had after the same entry.
pub fn replay_archive(
    context: &Context,
    archive: &Archive,
    reader: &mut Reader<'_, Folder>,
    target: Target,
    program: ProgramUse<'_>,
) -> Result<Found, Failure> {
    let log = archive.download(context, reader, target)?;
    let mut search = Search::new(log.last, wall_ms());
    search.oldest = Some(log.oldest);
    let found = with_spinner(context, "applying the log", || find_state(&log.source, target, &search, &|_| {}));
    let mut state = found.map_err(|error| moment_failure(&log.source, target, &error))?;
    let (last, digest) = (state.loaded.meta.last.index.0, state.loaded.image.map().sum());
    if reader.head.state.is_some_and(|(index, of_cluster)| index == last && of_cluster != digest) {
        return Err(archive.failure(ArchiveError::OtherState(last), &[]));
    }
    let lost_calls = program.complete(context, &log.source, &mut state, None)?;
    let until_ms = match target {
        Target::Time { wall_ms } => Some(wall_ms),
        _ => reader.until_ms(state.loaded.meta.last.index.0).max(state.wall_ms),
    };
    Ok(Found {
        since_ms: state.wall_ms.or(Some(log.oldest.wall_ms)),
        state,
        from: log.source.name(),
        complete_until_ms: until_ms.filter(|_| lost_calls.is_none()),
        doubts: lost_calls.into_iter().collect(),
        cluster_name: Some(archive.cluster().to_owned()),
    })
}

/// The logs in a directory or a bundle; there is at least one.
fn logs_in(place: &Path) -> Result<Vec<Source>, Failure> {
    if let Some(bundle) = bundle::open(place).map_err(|error| archive_failure(&error))? {
        return logs_in_bundle(&bundle);
    }
    check_readable(place)?;
    Some(logs_at(place)).filter(|logs| !logs.is_empty()).ok_or_else(|| {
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
            Failure::new(Code::ForkedHistory, "the directories and files do not share one history")
                .because(error)
                .fix(format!("specify only {choices}"))
        }
        _ => Failure::new(Code::Redacted, "cannot restore from a redacted log")
            .because(error)
            .fix("use the node's own directory, or a bundle created without --redact-values"),
    }
}

fn moment_failure(source: &Source, target: Target, error: &FindError) -> Failure {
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
    use super::*;

    #[test]
    fn a_number_is_a_revision_and_everything_else_a_time() {
        let revision = |numbering, is_before| Ok(Target::Revision { number: 1_200, numbering, is_before });
        assert_eq!(moment("1200"), revision(Numbering::Unstated, false));
        assert_eq!(moment("index:1200"), revision(Numbering::Index, false));
        assert_eq!(moment_before("etcd:1200"), revision(Numbering::Etcd, true));
        assert_eq!(moment("2020-01-01 00:00Z"), Ok(Target::Time { wall_ms: 1_577_836_800_000 }));
        assert!(matches!(moment("10m"), Ok(Target::Time { .. })) && moment_before("0").is_err());
        assert!(moment("yesterday").is_err_and(|error| error.contains("revision")));
    }
}
