//! Chooses the log that can answer, and says what an answer lacks. Every `log` command that reports on the history
//! does both here.

use std::cell::RefCell;
use std::ffi::OsString;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::targets::log_source;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_diagnostic::advice::{Advice, same_command};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::certainty::{Certainty, Commits};
use raftctl_inspect::extent::{Extent, best, best_by_damage};
use raftctl_inspect::filter::Filter;
use raftctl_inspect::log::Source;
use raftctl_inspect::log_end::MAY_BE_MISSING;
use raftctl_inspect::reader::Gap;
use raftctl_raft::{Index, LogId};
use raftctl_recovery::log_failures::walk_failure;

use super::remote;
use super::unread::UnreadNodes;

/// A log that a command reads, with the other logs of its cluster that are within reach.
pub(super) struct Reading<'a> {
    context: &'a Context,
    pub(super) own: Extent,
    others: Vec<Extent>,
    pub(super) commits: RefCell<Commits>,
}

impl<'a> Reading<'a> {
    /// The named log, or else the one that has most of the wanted entries.
    pub(super) fn one(
        context: &'a Context,
        unread: &UnreadNodes,
        name: Option<&OsString>,
        wanted: &Filter,
    ) -> Result<Self, Failure> {
        let names = name.map_or(&[][..], std::slice::from_ref);
        if remote::is_needed(context, names) {
            return Reading::remote(context, name, wanted);
        }
        if let Some(name) = name
            && !log_source::is_whole_cluster(context, name)?
        {
            let source = log_source::source(context, name)?;
            return Reading::beside(context, &source, &log_source::logs_beside(context, &source));
        }
        Reading::best_on_disk(context, &unread.logs_of(context, &log_source::sources(context, names)?)?, wanted)
    }

    /// The named logs, or else the one that has most of the wanted entries. They are for listings, which can skip a gap.
    pub(super) fn several(
        context: &'a Context,
        unread: &UnreadNodes,
        names: &[OsString],
        wanted: &Filter,
    ) -> Result<Vec<Self>, Failure> {
        if remote::is_needed(context, names) {
            let names = names.iter().map(Some).chain(names.is_empty().then_some(None));
            return names.map(|name| Reading::remote(context, name, wanted)).collect();
        }
        let logs = unread.logs_of(context, &log_source::sources(context, names)?)?;
        let logs: Vec<Source> = logs.into_iter().map(Source::across_gaps).collect();
        if names.is_empty() {
            Ok(vec![Reading::best_on_disk(context, &logs, wanted)?])
        } else {
            Reading::each(context, &logs)
        }
    }

    pub(super) fn each(context: &'a Context, sources: &[Source]) -> Result<Vec<Self>, Failure> {
        let mut known = KnownExtents::default();
        let reading = |source| {
            let Reading { own, others, .. } =
                known.reading(context, source, &log_source::logs_beside(context, source))?;
            Ok(Reading::new(context, own, others, sources))
        };
        sources.iter().map(reading).collect()
    }

    /// `named` are further logs that may show which entries are committed.
    fn new(context: &'a Context, own: Extent, others: Vec<Extent>, named: &[Source]) -> Self {
        let (around, mut logs) = (log_source::logs_around(&own.source), Vec::new());
        for log in others.iter().map(|other| &other.source).chain(named).chain(&around) {
            if *log != own.source && !logs.contains(log) {
                logs.push(log.clone());
            }
        }
        Reading { context, commits: RefCell::new(Commits::new(&own, logs)), own, others }
    }

    fn beside(context: &'a Context, source: &Source, others: &[Source]) -> Result<Self, Failure> {
        KnownExtents::default().reading(context, source, others)
    }

    fn remote(context: &'a Context, name: Option<&OsString>, wanted: &Filter) -> Result<Self, Failure> {
        let (source, others) = remote::logs(context, name)?;
        if name.is_some() {
            return Reading::beside(context, &source, &others);
        }
        let choose = |current: Vec<Extent>, earlier: &[Extent]| Ok(best(&current, earlier, wanted).cloned());
        Reading::best_of(context, &[vec![source], others].concat(), choose)
    }

    fn best_on_disk(context: &'a Context, sources: &[Source], wanted: &Filter) -> Result<Self, Failure> {
        Reading::best_of(context, sources, |mut current, earlier| {
            keep_one_cluster(&mut current)?;
            let earlier: Vec<Extent> =
                earlier.iter().filter(|log| current.iter().any(|kept| kept.source == log.source)).cloned().collect();
            let bytes = current.iter().map(|log| log.source.length_bytes() + log.source.snapshot_bytes()).max();
            let progress = Progress::new(context, "choosing a log", bytes.unwrap_or(0));
            Ok(best_by_damage(current, &earlier, wanted, &|bytes| progress.advance(bytes)))
        })
    }

    /// `choose` gets the logs, and the same logs as they were read a moment earlier.
    fn best_of(
        context: &'a Context,
        sources: &[Source],
        choose: impl FnOnce(Vec<Extent>, &[Extent]) -> Result<Option<Extent>, Failure>,
    ) -> Result<Self, Failure> {
        let mut others = KnownExtents::default().of(context, sources);
        let newest = others.iter().map(|log| log.last).max();
        let read_again = |log: &Extent| if Some(log.last) < newest { Extent::of(&log.source).ok() } else { None };
        let current: Vec<Extent> = others.iter().map(|log| read_again(log).unwrap_or_else(|| log.clone())).collect();
        let Some(own) = choose(current, &others)? else {
            // No log can be read, and this gives the reason.
            return Reading::beside(context, &sources[0], &[]);
        };
        others.retain(|other| other.cluster == own.cluster);
        context.printer.note(format_args!("the log of {}:", own.source.name()));
        Ok(Reading::new(context, own, others, &[]))
    }

    pub(super) fn source(&self) -> &Source {
        &self.own.source
    }

    /// Warns if wanted entries may be older than the log.
    pub(super) fn check_start(&self, wanted: &Filter) {
        if self.own.lacks_start(wanted) {
            let name = self.source().name();
            self.warn_of_start(format!("{name} has no entries before {}", self.own.first));
        }
    }

    /// Warns if a replay has begun at a snapshot, and so has not seen the writes before it.
    pub(super) fn check_replay(&self, base: LogId) {
        let first = base.index.next();
        if first > Index(1) {
            let name = self.source().name();
            self.warn_of_start(format!("{name} can replay no entries before {first}"));
        }
    }

    /// Warns if wanted entries may be newer than the log.
    pub(super) fn check_end(&self, wanted: &Filter) {
        let name = self.source().name();
        let last = self.own.last.index;
        if let Some(newer) = self.own.outdated_by(&self.others, wanted) {
            let other = newer.source.name();
            self.warn((format!("{name} ends at entry {last}\n{other} has later entries: "), on_log(other)));
        } else if self.own.ends_before_commit(wanted) {
            self.warn(format!("{name} ends at entry {last}, but entries up to {} are committed", self.own.commit));
        }
        if self.own.may_be_truncated && self.own.may_continue(wanted) {
            self.context.printer.alert(format_args!("the end of {name} {MAY_BE_MISSING}"));
        }
    }

    /// `check_end` for the state after an entry. The state after the last entry passes for the newest one.
    pub(super) fn check_state(&self, at: LogId) -> Certainty {
        if at.index >= self.own.last.index {
            self.check_end(&Filter::default());
        }
        self.check_committed(at)
    }

    /// Warns if a conclusion from the entries up to `last` is not certain.
    pub(super) fn check_committed(&self, last: LogId) -> Certainty {
        let (certainty, printer) = (self.certainty(last), &self.context.printer);
        let range = || format!("{}..{}", self.commits.borrow().first_uncertain(last), last.index);
        match certainty {
            Certainty::Committed => {}
            Certainty::Superseded => printer.alert(format_args!(
                "entry {} was never committed, so the cluster never had this state; use the log of another node",
                last.index
            )),
            _ => printer.alert(format_args!("entries {} may not be committed, and could still be replaced", range())),
        }
        log_source::print_warnings(self.context, self.source());
        certainty
    }

    /// The highest commit index that covers no uncommitted entry of this log. A node's own index can be higher, because a
    /// later segment may have replaced the end of this one.
    pub(super) fn commit_limit(&self) -> Index {
        match self.certainty(self.own.last) {
            Certainty::Committed => Index(u64::MAX),
            _ => self.commits.borrow().first_uncertain(self.own.last).prev(),
        }
    }

    pub(super) fn certainty(&self, id: LogId) -> Certainty {
        self.commits.borrow_mut().of(id)
    }

    /// Warns of a gap. Returns an error if the node has removed entries from the middle of the answer. At the start, that
    /// is no worse than if the command had begun a moment later.
    pub(super) fn check_gap(&self, gap: Gap) -> Option<Failure> {
        let name = self.source().name();
        self.context.printer.alert(format_args!("{name}: {gap}"));
        (gap.is_removed && gap.first > self.own.first).then(|| {
            Failure::new(Code::NotInLog, format!("the result for {name} is incomplete")).cause(gap.to_string()).fix(
                "run it again with the output in a file, or use the log of another node; storage.keep_logs keeps more",
            )
        })
    }

    fn warn_of_start(&self, gap: String) {
        let Some(older) =
            self.others.iter().filter(|other| other.first < self.own.first).min_by_key(|other| other.first)
        else {
            return self.warn(gap);
        };
        let other = older.source.name();
        self.warn((format!("{gap}\n{other} begins at entry {}: ", older.first), on_log(other)));
    }

    fn warn(&self, gap: impl Into<Advice>) {
        let printer = &self.context.printer;
        printer.alert(printer.worded(("the result may be incomplete: ", gap)));
    }
}

/// Leaves out the nodes that a recovery has replaced. No log can answer for two other clusters.
fn keep_one_cluster(logs: &mut Vec<Extent>) -> Result<(), Failure> {
    if logs.iter().any(|log| !log.source.is_superseded()) {
        logs.retain(|log| !log.source.is_superseded());
    }
    let mut known = logs.iter().filter(|log| log.cluster.is_some());
    let Some(first) = known.next() else { return Ok(()) };
    let Some(other) = known.find(|log| log.cluster != first.cluster) else { return Ok(()) };
    let (one, other) = (first.source.name(), other.source.name());
    Err(Failure::new(Code::OtherCluster, format!("{one} and {other} belong to different clusters"))
        .fix(("name one node, or a directory with the nodes of one cluster: ", on_log(one))))
}

fn on_log(name: String) -> Advice {
    same_command().omit("source").omit("sources").with_arguments([name]).into()
}

/// The extents that were read so far; none for an unreadable log. Each takes a pass over a segment, and every log of a
/// cluster is compared with all others.
#[derive(Default)]
struct KnownExtents(Vec<(Source, Option<Extent>)>);

impl KnownExtents {
    fn reading<'a>(
        &mut self,
        context: &'a Context,
        source: &Source,
        others: &[Source],
    ) -> Result<Reading<'a>, Failure> {
        // A log that is behind is read after the others, so that a running node has had time to get their entries.
        let others = self.of(context, others);
        if let Some(Some(own)) = self.find(source)
            && others.iter().all(|other| other.last <= own.last)
        {
            return Ok(Reading::new(context, own.clone(), others, &[]));
        }
        let own = Extent::of(source).map_err(|error| walk_failure(source, &error))?;
        self.0.push((source.clone(), Some(own.clone())));
        Ok(Reading::new(context, own, others, &[]))
    }

    fn of(&mut self, context: &Context, sources: &[Source]) -> Vec<Extent> {
        for source in sources {
            if self.find(source).is_none() {
                let extent = Extent::of(source);
                if let Err(error) = &extent {
                    context.printer.alert(format_args!("not compared with {}: {error}", source.name()));
                }
                self.0.push((source.clone(), extent.ok()));
            }
        }
        sources.iter().filter_map(|source| self.find(source)?.clone()).collect()
    }

    fn find(&self, source: &Source) -> Option<&Option<Extent>> {
        let is_same = |known: &Source| known == source && known.crosses_gaps() == source.crosses_gaps();
        self.0.iter().find(|(known, _)| is_same(known)).map(|(_, extent)| extent)
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};

    use super::*;
    use crate::testing::GrowingLog;

    #[test]
    fn a_log_is_read_again_only_if_it_was_behind() {
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let mut logs = folders.each_ref().map(|folder| GrowingLog::new(folder.path()));
        let sources = folders.each_ref().map(|folder| Source::at(folder.path()));
        let mut known = KnownExtents::default();
        let mut ends = |own: usize, other: usize| {
            let reading = known.reading(&context, &sources[own], &sources[other..=other]).unwrap();
            (reading.own.last.index.0, reading.others[0].last.index.0)
        };
        logs[0].append(1, 1);
        assert_eq!(ends(0, 1), (2, 1));
        logs.iter_mut().for_each(|log| log.append(5, 1));
        assert_eq!(ends(0, 1), (2, 1));
        assert_eq!(ends(1, 0), (6, 2));
    }
}
