//! `raftctl view` for a cluster: shows a running one with buttons that break its nodes, and a stopped one from its logs.
//! If the user names none and none runs, the command starts three nodes, and removes them at its end.

use std::sync::Arc;
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::live::{LiveRecords, Standing, Times};
use raftctl_cli_shared::connection::remote::block_on;
use raftctl_cli_shared::connection::{events, remote, status_report as status};
use raftctl_cli_shared::local::clusters::temporary::{LESSON_WORD, TemporaryCluster};
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::targets::selection::{self, How, LocalCluster, Target};
use raftctl_cli_shared::targets::worlds::warn_of_ignored;
use raftctl_cli_shared::terminal::lines::Missing;
use raftctl_client::story::{Closeness, since_boot_us};
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::spec::Source as Spec;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::ClusterId;
use raftctl_simulator::sim::RunOptions;
use raftctl_story::{Header, Record};
use raftctl_transport::identity::Identity;
use raftctl_view::{Controls, LiveStory, Source, StatusRequest, StoryStore};
use tokio::sync::mpsc;

use super::past::Past;
use super::{Args, entries, keep, program, rules, serve, show, source};

/// First word in the name of a cluster that this command starts.
const TEMPORARY_WORD: &str = "view";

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
    if let Some(target) = target(context, arguments)? {
        warn_of_ignored(context, &options);
        return match target.cluster.filter(|cluster| !selection::is_running(cluster)) {
            Some(stopped) => show_stopped(context, arguments, &stopped),
            None => {
                let interrupt = Interrupt::listen()?;
                block_on(watch(context, arguments, false, interrupt))
            }
        };
    }
    let interrupt = Interrupt::listen()?;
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

/// The cluster to show; none if the user wants to watch, has named no cluster, and none runs on this machine.
///
/// # Errors
/// The cluster that the user has named does not exist, or there are several and the user has named none.
fn target(context: &Context, arguments: &Args) -> Result<Option<Target>, Failure> {
    if arguments.save.is_some() {
        return selection::target(context).map(Some);
    }
    let target = match selection::target(context) {
        Ok(target) => target,
        Err(failure) => {
            let clusters = selection::permanent_clusters(&selection::home(&context.environment)?).unwrap_or_default();
            let is_idle = !clusters.iter().any(selection::is_running);
            return if is_idle && matches!(failure.code, Code::AmbiguousCluster | Code::NoCluster) {
                Ok(None)
            } else {
                Err(failure)
            };
        }
    };
    match (&target.cluster, target.how) {
        (Some(cluster), How::OnlyOne | How::OnlyRunning) if !selection::is_running(cluster) => {
            context.printer.note(format_args!("to show the stopped cluster: raftctl view {}", cluster.name));
            Ok(None)
        }
        _ => Ok(Some(target)),
    }
}

fn show_stopped(context: &Context, arguments: &Args, cluster: &LocalCluster) -> Result<Exit, Failure> {
    if arguments.record.is_some() {
        return Err(Failure::new(Code::NodeDown, format!("{} is down", cluster.name))
            .cause("--record needs running nodes")
            .fix((raftctl("cluster start"), ", or use --save for what the nodes have logged")));
    }
    let opened = source::from_logs(context, &cluster.directory, &quoted_path(&cluster.directory))?;
    context.printer.note(format_args!("{} is down: showing what its nodes have logged", cluster.name));
    show(context, arguments, opened)
}

/// The header of a running cluster's story.
async fn header(context: &Context, title: &str, live: &LiveRecords, began_us: u64) -> Header {
    let mut header = Header::new(title, "cluster", "us");
    header.began = Some(format!("{:.6}", Times::since_boot().of(began_us)));
    header.nodes = live.nodes();
    // Only two voters use a witness.
    if header.nodes.len() == 2 {
        header.witness = status::view_now(context, STATUS_TIMEOUT).await.is_ok_and(|report| report.witness.is_some());
    }
    header
}

/// The buttons for a local cluster. `flags` select it in the commands that the page shows.
fn controls(cluster: &LocalCluster, flags: &str) -> Result<Controls, Failure> {
    let controls = Controls::new(program()?, &cluster.name, flags);
    Ok(match selection::temporary_word(&cluster.name) {
        Some(TEMPORARY_WORD | LESSON_WORD) => controls.without_user_data(),
        _ => controls,
    })
}

/// Serves the page until an interrupt, and sends it all events; with `--save`, saves the events so far instead.
/// `is_fresh`: this command has started the cluster.
async fn watch(context: &Context, arguments: &Args, is_fresh: bool, interrupt: Interrupt) -> Result<Exit, Failure> {
    let target = selection::target(context)?;
    let mut past = Past::logged(context, target.cluster.as_ref());
    let mut live = LiveRecords::open(context, None, Closeness::Details).await?;
    let title = match target.name {
        Some(name) if selection::temporary_word(&name) == Some(LESSON_WORD) => "A lesson".to_owned(),
        Some(name) if !is_fresh => name,
        _ => "A new cluster".to_owned(),
    };
    let mut cluster_id = cluster_id(context);
    let reported = match arguments.save {
        Some(_) => events::past(context, &mut live, false).await?,
        None => live.past(PAST_TIMEOUT).await,
    };
    let records = past.joined(reported, &live);
    let began_us = records.first().map_or_else(since_boot_us, |record| record.at_us);
    let flags = match context.printer.lines().missing(&raftctl("cluster kill")) {
        Some(Missing::Flags(flags)) => format!(" {flags}"),
        _ => String::new(),
    };
    let with_buttons = target.cluster.as_ref().filter(|_| !arguments.read_only);
    let controls = with_buttons.map(|cluster| controls(cluster, &flags)).transpose()?;
    let entries = target.cluster.map(|cluster| entries::of_cluster(cluster, flags));
    let is_fresh = is_fresh && controls.is_some();
    let mut story = LiveStory::new(header(context, &title, &live, began_us).await, controls, is_fresh);
    let status_requests = story.status_requests();
    let story = Arc::new(story);
    let since_beginning = move |record: Record| {
        let at_us = record.at_us.saturating_sub(began_us);
        record.at(at_us)
    };
    story.add(records.into_iter().map(since_beginning).collect());
    if let Some(path) = &arguments.save {
        return keep(context, path, &story.story());
    }
    let first = Source { title: title.clone(), story: None, command: None, live: Some(Arc::clone(&story)), entries };
    let send_records = async {
        let mut round = 0_u32;
        loop {
            round = round.wrapping_add(1);
            if round.is_multiple_of(REPLACEMENT_CHECK_ROUNDS)
                && let Some(replacement) = replacement(context, &live, &mut cluster_id).await
            {
                live = replacement;
            }
            let records = live.next().await.into_iter().filter(|record| !past.has(record));
            let records: Vec<Record> = records.map(since_beginning).collect();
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
