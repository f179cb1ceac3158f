//! The evidence for explanations: the events that nodes remember, and their logs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::Timestamp;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::events::{self, EventView};
use raftctl_cli_shared::connection::live::{LiveRecords, Times};
use raftctl_cli_shared::connection::logged_events::{document_time, logs_failure, omissions, read_logs, time};
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_client::story::Closeness;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::node_logs::{self, NodeLogsError};
use raftctl_story::{Link, Record, What};
use serde::Serialize;

/// Time to wait for nodes of this machine. Events that they do not report are in their logs.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Records in order, with times in microseconds since 1970.
pub(super) struct Evidence {
    pub records: Vec<Record>,
}

/// An event and its part in the explanation.
#[derive(Serialize)]
pub(super) struct Proof<'a> {
    why: Option<&'static str>,
    #[serde(flatten)]
    event: EventView<'a>,
}

impl Evidence {
    /// Reads the logs at `places`. Without places, it asks the nodes of the selected cluster; if they are on this
    /// machine, their logs add the events before the last start, and those of stopped nodes.
    pub(super) fn gather(context: &Context, places: &[PathBuf]) -> Result<Evidence, Failure> {
        let records = match places {
            [] => of_cluster(context)?,
            places => read_logs(context, places)?.logged.records,
        };
        Ok(Evidence { records })
    }

    /// One line for each record, with its time and node, and the rule or the code that explains more.
    pub(super) fn table(&self, steps: &[(Option<Link>, &Record)]) -> Table {
        let days = steps.iter().map(|(_, record)| time_text(record.at_us, "%F"));
        let is_one_day = days.collect::<std::collections::BTreeSet<_>>().len() < 2;
        let format = if is_one_day { "%T%.3f" } else { "%F %T%.3f" };
        let has_links = steps.iter().any(|(link, _)| link.is_some());
        let headings = ["WHY", "TIME", "NODE", "PROOF", "EVENT"];
        let mut table = Table::new(&headings[usize::from(!has_links)..]);
        for (link, record) in steps {
            let Some(event) = events::view(record, time_text(record.at_us, format)) else { continue };
            let why = has_links.then(|| Cell::from(link.map_or("", word)));
            let proof = event.rule.or(code(event.event).map(Code::as_str));
            let rest = [event.time, event.node.unwrap_or("–").to_owned(), proof.unwrap_or("–").to_owned(), event.text];
            table.row(why.into_iter().chain(rest.map(Cell::from)));
        }
        table
    }

    /// The same records, for programs.
    pub(super) fn proofs<'a>(&self, steps: &[(Option<Link>, &'a Record)]) -> Vec<Proof<'a>> {
        let proof = |(link, record): &(Option<Link>, &'a Record)| {
            Some(Proof { why: link.map(word).filter(|word| !word.is_empty()), event: event(record)? })
        };
        steps.iter().filter_map(proof).collect()
    }
}

/// Date, time and zone, for use in a sentence.
pub(super) fn moment(at_us: u64) -> String {
    time_text(at_us, "%F %T UTC")
}

/// A time in UTC, as logs show it.
fn time_text(at_us: u64, format: &str) -> String {
    time(at_us).strftime(format).to_string()
}

/// A record as an event with a time in UTC, as documents have it.
pub(super) fn event(record: &Record) -> Option<EventView<'_>> {
    events::view(record, document_time(record.at_us))
}

pub(super) fn micros(time: Timestamp) -> u64 {
    u64::try_from(time.as_microsecond()).unwrap_or(0)
}

fn word(link: Link) -> &'static str {
    match link {
        Link::Because => "because",
        Link::Meanwhile => "meanwhile",
        Link::SinceThen => "since then",
        _ => "",
    }
}

/// The error code whose page explains an event that no rule of Raft is about.
fn code(event: &str) -> Option<Code> {
    Some(match event {
        // After a node has crashed, its peers report `peer-lost`.
        "peer-lost" | "kill" => Code::MemberSilent,
        "isolate" | "cut" => Code::LinksCut,
        "late" | "loss" | "slow-disk" | "client-isolated" | "reply-lost" => Code::InjectedFault,
        "stopped" => Code::NodeStopped,
        _ => return None,
    })
}

fn of_cluster(context: &Context) -> Result<Vec<Record>, Failure> {
    let cluster = selection::target(context)?.cluster;
    let is_running = cluster.as_ref().is_none_or(selection::is_running);
    let mut records = match &cluster {
        Some(cluster) => read_local_logs(context, &cluster.directory, is_running)?,
        None => Vec::new(),
    };
    if is_running {
        let remembered = events_in_memory(context, cluster.is_some())?;
        let mut since: BTreeMap<&str, u64> = BTreeMap::new();
        for record in &remembered {
            if let What::Event { node, .. } = &record.what {
                since.entry(node).or_insert(record.at_us);
            }
        }
        let is_remembered = |record: &Record| {
            record.what.node().and_then(|node| since.get(node)).is_some_and(|since| record.at_us >= *since)
        };
        records.retain(|record| !is_remembered(record));
        records.extend(remembered);
        records.sort_by_key(|record| record.at_us);
    }
    Ok(records)
}

/// The events in the logs of a local cluster. If they cannot be read, running nodes still report those in memory.
fn read_local_logs(context: &Context, directory: &Path, is_running: bool) -> Result<Vec<Record>, Failure> {
    let places = [directory.to_owned()];
    match node_logs::read(&places) {
        Ok(found) => {
            omissions(&found).into_iter().for_each(|warning| context.printer.warning(warning));
            Ok(found.logged.records)
        }
        Err(NodeLogsError::NoLogs) => Ok(Vec::new()),
        Err(error) if is_running => {
            context.printer.warning(format_args!("events before the last start may be missing: {error}"));
            Ok(Vec::new())
        }
        Err(error) => Err(logs_failure(&places, &error)),
    }
}

/// The events that the nodes have in memory: more than in their logs, but only since their last start.
fn events_in_memory(context: &Context, is_here: bool) -> Result<Vec<Record>, Failure> {
    let times = Times::since_boot();
    let records = remote::block_on(async {
        let mut live = LiveRecords::open(context, None, Closeness::Events).await?;
        match is_here {
            true => Ok(live.past(TIMEOUT).await),
            false => events::past(context, &mut live, false).await,
        }
    })?;
    let by_clock = |record: Record| {
        let at_us = micros(times.of(record.at_us));
        record.at(at_us)
    };
    Ok(records.into_iter().map(by_clock).collect())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};

    use super::*;

    #[test]
    fn logs_that_cannot_be_read_are_an_error_unless_nodes_run() {
        let place = tempfile::tempdir().expect("there is room");
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let found = read_local_logs(&context, place.path(), false).expect("a cluster may have no logs yet");
        assert!(found.is_empty());
        // Nobody can read a link to itself, not even root.
        let node = place.path().join("nodes/n1");
        fs::create_dir_all(&node).expect("there is room");
        std::os::unix::fs::symlink("node.log", node.join("node.log")).expect("there is room");
        let failure = read_local_logs(&context, place.path(), false).expect_err("the log cannot be read");
        assert_eq!(failure.code, Code::Unreadable);
        assert!(read_local_logs(&context, place.path(), true).expect("running nodes are asked").is_empty());
    }
}
