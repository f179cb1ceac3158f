//! `raftctl view` without an argument: shows a running cluster, with buttons that break its nodes. If no cluster runs,
//! the command starts three nodes, and removes them at its end.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use raftctl_client::story::{Closeness, since_boot_us};
use raftctl_cluster::spec::Source as Spec;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::ClusterId;
use raftctl_simulator::sim::RunOptions;
use raftctl_story::{Header, Record, What};
use raftctl_transport::identity::Identity;
use raftctl_view::{Controls, EntrySource, LiveStory, Source, StatusRequest, StoryStore};
use tokio::sync::mpsc;

use super::{Args, keep, program, rules, serve};
use crate::Context;
use crate::connection::live::{LiveRecords, Standing, Times};
use crate::connection::remote;
use crate::connection::remote::block_on;
use crate::connection::status_report as status;
use crate::local::clusters::temporary::{LESSON_WORD, TemporaryCluster};
use crate::processes::interrupt::Interrupt;
use crate::targets::selection::{self, How};
use crate::targets::worlds::warn_of_ignored;
use crate::terminal::lines::Missing;

/// First word in the name of a cluster that this command starts.
const TEMPORARY_WORD: &str = "view";

/// Maximum number of events from before the start of this command that the page shows.
const PAST_EVENTS: usize = 12;

/// Time limit for the nodes to report past events.
const PAST_TIMEOUT: Duration = Duration::from_secs(2);

/// Interval between checks whether the cluster was removed and created again, in rounds of 50 ms.
const REPLACEMENT_CHECK_ROUNDS: u32 = 20;

/// Time limit for the status of a node.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// Default number of nodes of a cluster that this command starts.
const NODES: u64 = 3;

pub(super) fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let options = arguments.world.options();
    if !options.rules.are_sound() {
        return Err(Failure::new(Code::InvalidStory, "real nodes follow every rule")
            .fix(("use --break with a seed or a story: ", raftctl("view").with("figure_8 --break R47"))));
    }
    let interrupt = Interrupt::listen()?;
    if is_running(context)? {
        warn_of_ignored(context, &options);
        return block_on(watch(context, arguments, false, interrupt));
    }
    warn_of_ignored(context, &RunOptions { nodes: None, ..options });
    if let Some(name) = running_lesson(context)? {
        context.printer.note(format_args!("to show the lesson in progress: raftctl view --cluster {name}"));
    }
    let nodes = usize::try_from(arguments.world.nodes.unwrap_or(NODES)).unwrap_or(usize::MAX);
    context.printer.note(format_args!("no cluster is running: starting {nodes} nodes, which are removed at the end"));
    let spec = Spec::Size { cluster: TEMPORARY_WORD.to_owned(), nodes };
    let cluster = TemporaryCluster::start(context, TEMPORARY_WORD, &spec, &[], |_| {}, &|| interrupt.is_over())?;
    let outcome = match interrupt.is_over() {
        true => Err(Failure::new(Code::Interrupted, "the start was interrupted")),
        false => block_on(watch(&cluster.context(context), arguments, true, interrupt)),
    };
    let removed = cluster.remove(context);
    outcome.and_then(|exit| removed.map(|()| exit))
}

/// The name of a lesson's cluster that runs. Like all temporary clusters, it is shown only to users who name it.
fn running_lesson(context: &Context) -> Result<Option<String>, Failure> {
    let clusters = selection::clusters(&selection::home(&context.environment)?)?;
    let is_lesson = |name: &str| selection::temporary_word(name) == Some(LESSON_WORD);
    Ok(clusters.into_iter().find(|one| is_lesson(&one.name) && selection::is_running(one)).map(|one| one.name))
}

/// Whether there is a running cluster to show. Returns false only if the user has named none and no cluster runs on
/// this machine.
///
/// # Errors
/// The cluster that the user has named does not run, or several clusters run and the user has named none.
fn is_running(context: &Context) -> Result<bool, Failure> {
    let target = match selection::target(context) {
        Ok(target) => target,
        Err(failure) => {
            let clusters = selection::permanent_clusters(&selection::home(&context.environment)?).unwrap_or_default();
            let is_idle = !clusters.iter().any(selection::is_running);
            return if is_idle && matches!(failure.code, Code::AmbiguousCluster | Code::NoCluster) {
                Ok(false)
            } else {
                Err(failure)
            };
        }
    };
    match &target.cluster {
        Some(cluster) if !selection::is_running(cluster) => match target.how {
            How::OnlyOne | How::OnlyRunning => Ok(false),
            How::Flag | How::Environment | How::Used => {
                Err(Failure::new(Code::NodeDown, format!("{} is down", cluster.name))
                    .cause("a stopped cluster cannot be shown")
                    .fix(raftctl("cluster start")))
            }
        },
        _ => Ok(true),
    }
}

/// Serves the page until an interrupt, and sends it all events. `is_fresh`: this command has started the cluster.
async fn watch(context: &Context, arguments: &Args, is_fresh: bool, interrupt: Interrupt) -> Result<Exit, Failure> {
    let target = selection::target(context)?;
    let opened_us = since_boot_us();
    let mut live = LiveRecords::open(context, None, Closeness::Details).await?;
    let title = match target.name {
        Some(name) if selection::temporary_word(&name) == Some(LESSON_WORD) => "A lesson".to_owned(),
        Some(name) if !is_fresh => name,
        _ => "A new cluster".to_owned(),
    };
    let mut cluster_id = cluster_id(context);
    let (past, began_us) = past(&mut live, opened_us).await;
    let mut header = Header::new(&title, "cluster", "us");
    header.began = Some(format!("{:.6}", Times::new().of(began_us)));
    header.nodes = live.nodes();
    // Only two voters use a witness.
    if header.nodes.len() == 2 {
        header.witness = status::view_now(context, STATUS_TIMEOUT).await.is_ok_and(|report| report.witness.is_some());
    }
    let flags = match context.printer.lines().missing(&raftctl("cluster kill")) {
        Some(Missing::Flags(flags)) => format!(" {flags}"),
        _ => String::new(),
    };
    let controls = match target.cluster.as_ref().filter(|_| !arguments.read_only) {
        None => None,
        Some(cluster) => Some(Controls::new(program()?, &cluster.name, &flags)),
    };
    let entries = target.cluster.map(|cluster| EntrySource::Cluster { name: cluster.name, flags });
    let is_fresh = is_fresh && controls.is_some();
    let mut story = LiveStory::new(header, controls, is_fresh);
    let status_requests = story.status_requests();
    let story = Arc::new(story);
    let since_beginning = move |record: Record| {
        let at_us = record.at_us.saturating_sub(began_us);
        record.at(at_us)
    };
    story.add(past.into_iter().map(since_beginning).collect());
    let first = Source { title: title.clone(), story: None, command: None, live: Some(Arc::clone(&story)), entries };
    let send_records = async {
        let (mut old_nodes, mut round) = (BTreeSet::new(), 0_u32);
        loop {
            round = round.wrapping_add(1);
            if round.is_multiple_of(REPLACEMENT_CHECK_ROUNDS)
                && let Some(replacement) = replacement(context, &live, &mut cluster_id).await
            {
                live = replacement;
            }
            let mut records: Vec<Record> = live.next().await.into_iter().map(since_beginning).collect();
            for (node, _) in live.standing().iter().filter(|(_, standing)| **standing == Standing::TooOld) {
                if old_nodes.insert(node.clone()) {
                    let says = "runs an older version, which reports only its progress".to_owned();
                    let (node, what) = (node.clone(), "older-version".to_owned());
                    let what = What::Event { node, what, says, rule: None, term: None, index: None, seq: None };
                    records.push(Record::new(since_boot_us() - began_us, what));
                }
            }
            story.add(records);
        }
    };
    let outcome = tokio::select! {
        outcome = serve(context, arguments, &title, StoryStore::new(program()?, rules(), first), interrupt) => outcome,
        () = send_records => unreachable!("its loop never ends"),
        () = answer_status_requests(context, status_requests) => unreachable!("it never ends"),
    };
    let Some(path) = &arguments.record else { return outcome };
    context.printer.combined(outcome, keep(context, path, &story.story()).err())
}

/// The id of the selected cluster, from this client's identity.
fn cluster_id(context: &Context) -> Option<ClusterId> {
    let target = selection::target(context).ok()?;
    Identity::load(&target.identity).ok().map(|identity| identity.cluster())
}

/// Follows a new cluster that has replaced the old one under the same name; none if there is no new one. `live` cannot
/// follow it, because its nodes refuse the old identity.
async fn replacement(context: &Context, live: &LiveRecords, id: &mut Option<ClusterId>) -> Option<LiveRecords> {
    if live.standing().values().any(|standing| !matches!(standing, Standing::Away(_))) {
        return None;
    }
    let new_id = cluster_id(context).filter(|new| Some(*new) != *id)?;
    let live = LiveRecords::open(context, None, Closeness::Details).await.ok()?;
    *id = Some(new_id);
    Some(live)
}

/// The first records for the page, and the time of the earliest: the newest events from before `opened_us`, and all
/// later ones.
async fn past(live: &mut LiveRecords, opened_us: u64) -> (Vec<Record>, u64) {
    let mut past = live.past(PAST_TIMEOUT).await;
    let older = past.iter().filter(|record| record.at_us < opened_us).count();
    past.drain(..older.saturating_sub(PAST_EVENTS));
    past.extend(live.paused());
    let began_us = past.first().map_or(opened_us, |record| record.at_us);
    (past, began_us)
}

/// Answers the page's requests for the status of the nodes.
async fn answer_status_requests(context: &Context, mut requests: mpsc::Receiver<StatusRequest>) {
    let mut client = None;
    while let Some(request) = requests.recv().await {
        if client.is_none() {
            client = remote::open_even_stopped(context, None).await.ok();
        }
        let Some(open) = &mut client else { continue };
        if let Ok(report) = status::view_within(context, open, STATUS_TIMEOUT).await {
            let members = serde_json::to_vec(&report.members).expect("a status is plain data");
            // The page may have been closed.
            let _ = request.send(members);
            if report.members.iter().all(|member| !member.reachable) {
                client = None;
            }
        }
    }
    core::future::pending().await
}
