//! `raftctl events`: lists the events at the nodes in the order of time, and lets scripts wait for one.

use std::path::PathBuf;

use anstyle::{AnsiColor, Style};
use clap_complete::{ArgValueCandidates, CompletionCandidate};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{node_name, span_end};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::connection::events::{past, refuse_if_denied, view};
use raftctl_cli_shared::connection::live::{LiveRecords, Times};
use raftctl_cli_shared::connection::logged_events::{document_time, incomplete_failure, read_logs};
use raftctl_cli_shared::connection::recording::{self, Recording};
use raftctl_cli_shared::connection::{candidates, remote};
use raftctl_cli_shared::processes::interrupt::ended;
use raftctl_cli_shared::processes::signals::until_ctrl_c;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::text::event_condition::{self, Condition};
use raftctl_client::story::Closeness;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_story::Record;

/// Show elections, votes, faults and other events of all nodes, or wait for one
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl events
  raftctl events --since 10m --what became-leader
  raftctl events -f -o json
  raftctl events --until 'became-leader term>7' --timeout 10s
  raftctl events -f --flow --story failover.story
  raftctl events ./copy-of-data --what became-leader

Elections, votes, membership changes, snapshots and faults, in chronological order. A running node reports its newest
4,096 events since it was started. --until waits for the next matching event; with --since, one that has already
happened counts too. Exits with 5 if it does not happen within --timeout.

With a PATH, and for a stopped local cluster, the events come from the files of the nodes. If those of a node cannot be
read, it prints the others, and exits with 2.")]
pub struct Args {
    /// Directories with nodes, bundles, or logs of nodes [default: the selected cluster]
    #[arg(value_name = "PATH", value_hint = clap::ValueHint::AnyPath, conflicts_with_all = ["follow", "flow"])]
    pub paths: Vec<PathBuf>,

    /// Keep printing new events until interrupted
    #[arg(short, long)]
    pub follow: bool,

    /// Show only events since this time or age, such as 10m
    #[arg(long, value_name = "TIME", value_parser = span_end)]
    pub since: Option<jiff::Timestamp>,

    /// Show only events of this node (a name, or `leader`)
    #[arg(long, value_name = "NODE", value_parser = node_name, add = ArgValueCandidates::new(candidates::node_names))]
    pub node: Option<String>,

    /// Show only events with this name; repeatable
    #[arg(long, value_name = "EVENT", value_parser = event_condition::name, add = ArgValueCandidates::new(names))]
    pub what: Vec<String>,

    /// Show only the last N events; with --follow, exit after N new ones
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub count: Option<u64>,

    /// Wait for an event: its name, and conditions on term, index and node
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse, conflicts_with = "count")]
    pub until: Option<Condition>,

    /// Include messages and commits; only for clusters started with `cluster up`
    #[arg(long)]
    pub flow: bool,

    /// Also save everything in this file, for `raftctl view`
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub story: Option<PathBuf>,

    /// Overwrite the file given with --story
    #[arg(long, requires = "story")]
    pub force: bool,
}

fn names() -> Vec<CompletionCandidate> {
    event_condition::names().map(CompletionCandidate::new).collect()
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    arguments.story.iter().try_for_each(|path| check_output_file(path, arguments.force))?;
    context.printer.check_span(arguments.since, None);
    if !arguments.paths.is_empty() {
        return from_files(context, arguments, &arguments.paths);
    }
    let target = selection::target(context)?;
    let waits = arguments.follow || arguments.until.is_some();
    if let Some(stopped) = target.cluster.filter(|cluster| !waits && !selection::is_running(cluster)) {
        return from_files(context, arguments, &[stopped.directory]);
    }
    let mut listing = Listing::new(context, arguments, target.name.as_deref().unwrap_or("A cluster"));
    let outcome = remote::block_on(async {
        let closeness = match (arguments.flow, &arguments.story) {
            (true, _) => Closeness::Details,
            (false, Some(_)) => Closeness::States,
            (false, None) => Closeness::Events,
        };
        let mut live = LiveRecords::open(context, arguments.node.as_deref(), closeness).await?;
        listing.story.iter_mut().for_each(|story| story.set_nodes(live.nodes()));
        tokio::select! {
            outcome = listing.fill(&mut live) => outcome,
            () = until_ctrl_c() => Ok(Exit::Interrupted),
        }
    });
    let Some((path, story)) = arguments.story.as_ref().zip(listing.story) else { return outcome };
    // Scripts need to know that an event did not happen, even if the file cannot be written.
    context.printer.combined(outcome, recording::save(context, path, &story.finish()).err())
}

fn from_files(context: &Context, arguments: &Args, places: &[PathBuf]) -> Result<Exit, Failure> {
    let mut found = read_logs(context, places)?;
    let logged = &mut found.logged;
    if let Some(node) = &arguments.node {
        if !logged.nodes.contains(node) {
            return Err(Failure::new(Code::UnknownNode, format!("these files have no events of {node}"))
                .fix(format!("use one of: {}", logged.nodes.join(" "))));
        }
        logged.records.retain(|record| record.what.node() == Some(node));
    }
    let listing = Listing { context, arguments, times: Times::since_1970(), story: None };
    let has_happened = listing.print_past(&logged.records)?;
    if let Some(path) = &arguments.story {
        let began = document_time(logged.records.first().map_or(0, |record| record.at_us));
        recording::save(context, path, &logged.story(found.cluster.as_deref().unwrap_or("A cluster"), began))?;
    }
    let never =
        || Failure::new(Code::EventTimeout, "these files have no such event").fix("omit --until to see all events");
    let failure = incomplete_failure(&found).or_else(|| (arguments.until.is_some() && !has_happened).then(never));
    failure.map_or(Ok(Exit::Done), Err)
}

/// The state of the output.
struct Listing<'a> {
    context: &'a Context,
    arguments: &'a Args,
    times: Times,
    story: Option<Recording>,
}

impl<'a> Listing<'a> {
    fn new(context: &'a Context, arguments: &'a Args, title: &str) -> Listing<'a> {
        let story = arguments.story.is_some().then(|| Recording::new(title));
        Listing { context, arguments, times: Times::since_boot(), story }
    }

    /// Prints past events, and then new ones as long as they are wanted.
    async fn fill(&mut self, live: &mut LiveRecords) -> Result<Exit, Failure> {
        let Args { follow, since, until, .. } = self.arguments;
        let past = past(self.context, live, *follow || until.is_some()).await?;
        past.iter().for_each(|record| self.record(record));
        // Without `--since`, only a new event can end the wait of `--until`, so past events are skipped.
        if (until.is_none() || since.is_some()) && self.print_past(&past)? {
            return Ok(Exit::Done);
        }
        if !follow && until.is_none() {
            return Ok(Exit::Done);
        }
        self.context.printer.flush()?;
        let (timeout, printer) = (self.context.global.timeout, &self.context.printer);
        tokio::select! {
            outcome = self.follow(live) => outcome,
            closed = printer.until_reader_is_gone() => Err(closed),
            () = ended(timeout) => match until {
                None => Ok(Exit::Done),
                Some(_) => Err(Failure::new(Code::EventTimeout, "the event did not happen in time")
                    .fix("use a longer --timeout, or --since if it may have happened already")),
            },
        }
    }

    /// Returns whether the awaited event is among them, which ends the list.
    fn print_past(&self, past: &[Record]) -> Result<bool, Failure> {
        let mut shown = past.iter().enumerate().filter(|(_, record)| self.is_shown(record));
        let count = self.arguments.count.filter(|_| !self.arguments.follow);
        let first = count.and_then(|count| shown.nth_back(usize::try_from(count - 1).unwrap_or(usize::MAX)));
        for record in &past[first.map_or(0, |(place, _)| place)..] {
            if self.is_shown(record) {
                self.print(record)?;
            }
            if self.is_awaited(record) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn follow(&mut self, live: &mut LiveRecords) -> Result<Exit, Failure> {
        let mut left = self.arguments.count.unwrap_or(u64::MAX);
        loop {
            let records = live.next().await;
            for record in &records {
                self.record(record);
                if self.is_shown(record) {
                    self.print(record)?;
                    left -= 1;
                }
                if left == 0 || self.is_awaited(record) {
                    return Ok(Exit::Done);
                }
            }
            if !records.is_empty() {
                self.context.printer.flush()?;
            }
            refuse_if_denied(live)?;
        }
    }

    fn is_in_time(&self, record: &Record) -> bool {
        self.arguments.since.is_none_or(|since| self.times.of(record.happened_us()) >= since)
    }

    fn is_shown(&self, record: &Record) -> bool {
        let what = &self.arguments.what;
        let is_named = |name: &str| what.is_empty() || what.iter().any(|one| one == name);
        self.is_in_time(record) && view(record, String::new()).is_some_and(|view| is_named(view.event))
    }

    /// Whether `--until` waits for this event. It may be one that `--what` hides.
    fn is_awaited(&self, record: &Record) -> bool {
        let Some((until, view)) = self.arguments.until.as_ref().zip(view(record, String::new())) else { return false };
        self.is_in_time(record) && until.holds(view.event, view.node, view.term, view.index)
    }

    fn print(&self, record: &Record) -> Result<(), Failure> {
        let Some(view) = view(record, format!("{:.6}", self.times.of(record.happened_us()))) else { return Ok(()) };
        let printer = &self.context.printer;
        if printer.is_table() {
            let (time, node) = (format!("{:.3}", self.times.of(record.happened_us())), view.node.unwrap_or("–"));
            let style = style(view.event);
            printer.line_with(&format!("{time}  {node}  "), &format!("{style}{}{style:#}", view.text))
        } else {
            printer.item("raftctl.event/v1", &view)
        }
    }

    /// Adds a record to the file.
    fn record(&mut self, record: &Record) {
        self.story.iter_mut().for_each(|story| story.take(record));
    }
}

/// Highlights leaders and faults.
fn style(event: &str) -> Style {
    match event {
        "became-leader" => AnsiColor::Green.on_default().bold(),
        "kill" | "pause" | "isolate" | "cut" | "late" | "loss" | "slow-disk" | "stopped" | "stalled"
        | "entries-lost" | "peer-regressed" => AnsiColor::Red.on_default(),
        _ => Style::new(),
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};
    use raftctl_raft::event::CampaignCause;
    use raftctl_raft::message::VoteRefusal;
    use raftctl_raft::{Event, LogId, NodeId, Term};
    use raftctl_story::What;

    use super::*;

    #[test]
    fn an_event_that_is_not_shown_ends_the_wait_for_it() {
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let arguments = Args {
            paths: Vec::new(),
            follow: false,
            since: None,
            node: None,
            what: vec!["became-leader".to_owned()],
            count: None,
            until: Condition::parse("commit-advanced index>=9").ok(),
            flow: false,
            story: None,
            force: false,
        };
        let listing = Listing::new(&context, &arguments, "A cluster");
        let is_shown_and_awaited = |event: &Event| {
            let record = Record::of_raft(1, "n1", event, |id| id.to_string());
            (listing.is_shown(&record), listing.is_awaited(&record))
        };
        assert_eq!(is_shown_and_awaited(&Event::CommitAdvanced { to: LogId::new(8, 3) }), (false, false));
        assert_eq!(is_shown_and_awaited(&Event::CommitAdvanced { to: LogId::new(9, 3) }), (false, true));
        let reason = CampaignCause::LeaderGone;
        assert_eq!(is_shown_and_awaited(&Event::BecamePreCandidate { term: Term(4), reason }), (false, false));
    }

    #[test]
    fn an_event_says_what_it_is_about_and_why_it_happened() {
        let document = |event: &Event| {
            let record = Record::of_raft(1, "n1", event, |id| id.to_string());
            serde_json::to_value(view(&record, "now".into())).expect("plain data")
        };
        let reason = CampaignCause::LeaderGone;
        let campaign = document(&Event::BecamePreCandidate { term: Term(4), reason });
        assert_eq!((&campaign["event"], &campaign["term"]), (&"became-pre-candidate".into(), &4.into()));
        assert_eq!((&campaign["cause"], &campaign["rule"]), (&"the leader's process is gone".into(), &"R132".into()));
        let reason = VoteRefusal::LogBehind { mine: LogId::new(7, 3) };
        let refused = document(&Event::VoteRefused { pre: false, to: NodeId(2), asked: Term(5), reason });
        assert_eq!((&refused["cause"], &refused["term"]), (&"own log ends later, at 7@3".into(), &5.into()));
        let refusal = serde_json::json!({"pre": false, "to": "n2", "asked": 5, "reason": {"log-behind": {"mine": {"term": 3, "index": 7}}}});
        assert_eq!(refused["fields"], refusal);
        let commit = document(&Event::CommitAdvanced { to: LogId::new(9, 3) });
        assert_eq!((&commit["index"], &commit["cause"], &commit["seq"]), (&9.into(), &().into(), &().into()));
        assert!(view(&Record::new(1, What::Got { node: "n1".into(), m: String::new() }), String::new()).is_none());
    }
}
