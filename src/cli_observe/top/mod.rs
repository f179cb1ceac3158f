//! `raftctl top`: shows a running cluster in a terminal, with keys that break it.

mod clients;
mod frame;
mod terminal;

use std::process::Stdio;
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::events::refuse_if_denied;
use raftctl_cli_shared::connection::live::{LiveRecords, Times};
use raftctl_cli_shared::connection::{remote, status_report as status};
use raftctl_cli_shared::processes::signals::Signals;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::terminal_size;
use raftctl_client::Client;
use raftctl_client::story::Closeness;
use raftctl_client::view::ClusterView;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::NodeId;
use raftctl_story::Record;
use raftctl_system::process::own_program;
use tokio::process::Command;
use tokio::sync::mpsc;
use tokio::time::interval;

use clients::Ranking;
use frame::Picture;
use terminal::{Key, Terminal};

/// Monitor a running cluster in the terminal: leader, replication progress, busiest clients and events
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl top
  raftctl top --cluster demo
  raftctl top | cat                         print one frame
  raftctl top -o json                       the load of all clients in one second

The line of each node shows its last minute: thick while it leads, dashed while it requests votes, in the colour of the
term. LOG is the end of its log, by terms: | follows the last committed entry, ? follows each entry that is not on disk.

The left and right arrows go from event to event and show the nodes as they were then. Keys that inject a fault show
their command first, and work for clusters on this machine. Times are UTC.

COST is a client's part of the load: its bytes in and out, 1 KiB for each request, and 32 bytes a second for each watch.
The renewal of a lease counts as a write. Health checks do not count.")]
pub struct Args {}

/// Time for the nodes to report their events before the first picture is drawn.
const EVENTS_TIMEOUT: Duration = Duration::from_secs(2);

/// Interval between requests for the status of the nodes.
const STATUS_INTERVAL: Duration = Duration::from_secs(1);

/// Time for the answer of a node.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// Size of a terminal that does not report it.
const SIZE: (usize, usize) = (80, 24);

/// The way out comes first, because a narrow terminal cuts the end.
const KEYS: &str = "q quit  ↑↓ node  ←→ time  k kill  p pause  i isolate  r restart  h heal  w write";

pub fn run(context: &Context, _: &Args) -> Result<Exit, Failure> {
    if !context.printer.is_table() {
        return remote::block_on(print_document(context));
    }
    let target = selection::target(context)?;
    remote::block_on(async {
        let mut live = LiveRecords::open(context, None, Closeness::States).await?;
        let mut client = remote::open_even_stopped(context, None).await?;
        let mut picture = Picture::new(target.name.unwrap_or_else(|| "cluster".to_owned()), live.nodes());
        take(&mut picture, &live.past(EVENTS_TIMEOUT).await);
        refuse_if_denied(&live)?;
        // Without a terminal, no later picture corrects this one, so a slow node gets as much time as with `status`.
        let timeout = if context.printer.stdout_is_terminal() { STATUS_TIMEOUT } else { status::ANSWER_TIMEOUT };
        let first = status::view_within(context, &mut client, timeout).await?;
        report(&mut picture, &first);
        let outcome = match context.printer.stdout_is_terminal() {
            true => {
                let cluster = target.cluster.map(|cluster| cluster.name);
                draw_until_quit(context, &mut picture, &mut live, &mut client, cluster).await
            }
            false => {
                picture.clients = measure(&mut client, &first).await.table();
                print(context, &mut picture)
            }
        };
        client.close().await;
        outcome
    })
}

async fn print_document(context: &Context) -> Result<Exit, Failure> {
    let mut client = remote::open(context, None).await?;
    let status = status::view_within(context, &mut client, status::ANSWER_TIMEOUT).await?;
    let mut ranking = measure(&mut client, &status).await;
    let silent = status.members.iter().filter(|member| !member.reachable);
    ranking.uncounted_nodes.extend(silent.map(|member| member.name.clone()));
    client.close().await;
    if ranking.uncounted_nodes.len() == status.members.len() {
        return Err(Failure::new(Code::NoEffect, "no node reports its clients")
            .cause("the nodes do not answer, or this identity is limited to prefixes")
            .fix(raftctl("status")));
    }
    context.printer.document("raftctl.top/v1", &ranking)?;
    Ok(Exit::Done)
}

/// Takes the two readings that a rate needs.
async fn measure(client: &mut Client, status: &ClusterView) -> Ranking {
    let mut reading = None;
    busiest_clients(client, status, &mut reading, status::ANSWER_TIMEOUT).await;
    tokio::time::sleep(STATUS_INTERVAL).await;
    busiest_clients(client, status, &mut reading, status::ANSWER_TIMEOUT).await
}

/// Prints one picture, with as many lines as it needs.
fn print(context: &Context, picture: &mut Picture) -> Result<Exit, Failure> {
    picture.pass_second();
    for line in picture.draw(SIZE, &clock(), false) {
        context.printer.line(line.trim_end())?;
    }
    Ok(Exit::Done)
}

/// Draws until the user quits.
async fn draw_until_quit(
    context: &Context,
    picture: &mut Picture,
    live: &mut LiveRecords,
    client: &mut Client,
    cluster: Option<String>,
) -> Result<Exit, Failure> {
    let failed = |error| Failure::new(Code::ClientFailed, "cannot use this terminal").because(&error);
    let has_colours = context.printer.stderr_colors() != anstream::ColorChoice::Never;
    // A signal that ended the process at once would leave the terminal without a cursor.
    let mut signals = Signals::listen()?;
    let mut terminal = Terminal::take().map_err(failed)?;
    let (mut keys, mut size, mut pending) = (terminal::keys()?, SIZE, None::<Vec<String>>);
    let (sender, mut reports) = mpsc::channel(1);
    // The requests run concurrently with the keys, so that a silent node does not block the keys.
    let status_requests = keep_requesting(context, client, sender);
    tokio::pin!(status_requests);
    loop {
        let now = terminal_size().unwrap_or(SIZE);
        if core::mem::replace(&mut size, now) != now {
            terminal.forget();
        }
        picture.keys = match &pending {
            Some(arguments) => format!("raftctl {}   Enter runs it, Esc cancels", arguments.join(" ")),
            None if cluster.is_some() => KEYS.to_owned(),
            None => "q quit  ↑↓ node  ←→ time".to_owned(),
        };
        terminal.show(picture.draw(size, &clock(), has_colours)).map_err(failed)?;
        tokio::select! {
            records = live.next() => take(picture, &records),
            () = &mut status_requests => unreachable!("they never end"),
            () = signals.end() => return Ok(Exit::Interrupted),
            Some(received) = reports.recv() => {
                picture.pass_second();
                let (status, clients) = received?;
                report(picture, &status);
                picture.clients = clients;
            }
            Some(key) = keys.recv() => match (key, pending.take()) {
                (Key::Enter, Some(arguments)) => run_command(cluster.as_deref().unwrap_or_default(), &arguments),
                (_, Some(_)) => {}
                (Key::Letter('q'), None) => return Ok(Exit::Done),
                (Key::Up, None) => picture.chosen = picture.chosen.saturating_sub(1),
                (Key::Down, None) => picture.chosen = (picture.chosen + 1).min(picture.nodes.len().saturating_sub(1)),
                (Key::Left, None) => picture.go_back(),
                (Key::Right, None) => picture.go_forward(),
                (Key::Escape, None) => picture.go_to_now(),
                (Key::Letter(letter), None) if cluster.is_some() => pending = command_of(letter, picture),
                _ => {}
            },
        }
    }
}

/// The arguments of the command that a key runs for the chosen node.
fn command_of(letter: char, picture: &Picture) -> Option<Vec<String>> {
    let node = picture.nodes.get(picture.chosen)?;
    let verb = match letter {
        'k' => "kill",
        'p' if !node.is_paused => "pause",
        'p' => "resume",
        'i' => "isolate",
        'r' => "restart",
        'h' => "heal",
        'w' => return Some(["submit", "put", "colour", "green"].map(str::to_owned).to_vec()),
        _ => return None,
    };
    Some(vec!["cluster".to_owned(), verb.to_owned(), node.name.clone()])
}

/// Runs this binary with these arguments. The screen will show the effect.
fn run_command(cluster: &str, arguments: &[String]) {
    let Ok(program) = own_program() else { return };
    let mut command = Command::new(program);
    command.args(arguments).env("RAFTCTL_CLUSTER", cluster);
    command.env_remove("RAFTCTL_ENDPOINT").env_remove("RAFTCTL_IDENTITY");
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    if let Ok(mut child) = command.spawn() {
        tokio::spawn(async move { child.wait().await });
    }
}

/// Sends the status and the table of the busiest clients every second. Never returns.
async fn keep_requesting(
    context: &Context,
    client: &mut Client,
    sender: mpsc::Sender<Result<(ClusterView, Vec<String>), Failure>>,
) {
    let (mut seconds, mut reading) = (interval(STATUS_INTERVAL), None);
    loop {
        seconds.tick().await;
        let both = async {
            let status = status::view_within(context, client, STATUS_TIMEOUT).await?;
            let clients = busiest_clients(client, &status, &mut reading, STATUS_TIMEOUT).await.table();
            Ok((status, clients))
        };
        let _ = sender.send(both.await).await;
    }
}

/// Reads the counters of the members, and returns the ranking for the time since the `last` reading.
async fn busiest_clients(
    client: &mut Client,
    status: &ClusterView,
    last: &mut Option<(Instant, clients::Counters)>,
    timeout: Duration,
) -> Ranking {
    let answering = status.members.iter().filter(|member| member.reachable);
    let (ids, names): (Vec<_>, Vec<_>) =
        answering.filter_map(|member| Some((NodeId(member.id.parse().ok()?), member.name.clone()))).unzip();
    let now = Instant::now();
    let reports = client.client_reports(&ids, timeout).await;
    let counters = names.into_iter().zip(reports.into_iter().map(Result::ok)).collect();
    let ranking = last.as_ref().map(|(then, before)| Ranking::between(before, &counters, now - *then));
    *last = Some((now, counters));
    ranking.unwrap_or_default()
}

fn take(picture: &mut Picture, records: &[Record]) {
    let times = Times::since_boot();
    for record in records {
        picture.take(record, || times.of(record.at_us).strftime("%H:%M:%S%.3f").to_string());
    }
}

/// Adds the facts that come from the status of the nodes, not from their events.
fn report(picture: &mut Picture, report: &ClusterView) {
    picture.summary = format!("{}   {}", status::leader_and_term(report), status::availability(report));
    picture.problems = report.problems.iter().map(|problem| format!("{} {}", problem.code, problem.message)).collect();
    for node in &mut picture.nodes {
        if let Some(member) = report.members.iter().find(|member| member.name == node.name) {
            node.sync_ms = member.sync_p99_ms;
            (node.heard_ms, node.disk_free_bytes) = (member.last_contact_ms, member.disk_free_bytes);
        }
    }
}

fn clock() -> String {
    jiff::Timestamp::now().strftime("%H:%M:%S UTC").to_string()
}
