//! `raftctl check linearizable`: runs clients against a real cluster, breaks nodes meanwhile if wanted, and checks
//! whether the history is linearizable: one server that handles one request after the other could have given the same
//! answers.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{consistency, node_name, timeout};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::connection::{leadership as leader, remote};
use raftctl_cli_shared::local::clusters::temporary::{LocalArgs, TemporaryCluster};
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::progress::{self, with_spinner};
use raftctl_client::ClientOptions;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::Consistency;
use raftctl_raft::NodeId;
use workload::{Plan, Progress};

use super::faults::{Breaker, Fault};
use super::history::{self, OPERATIONS_MAX, Operation};
use super::report::{self, Origin};
use super::{judge, workload};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl check linearizable                                   check the selected cluster for ten seconds
  raftctl check linearizable --local 3 --kill --isolate        use a temporary cluster, with faults
  raftctl check linearizable --local 3 --late --loss           the same with slow and lossy links
  raftctl check linearizable --local 5 --pause --every 4s --duration 1m --record run.jsonl
  raftctl check linearizable --history run.jsonl               check a recorded history
  raftctl check linearizable --consistency stale               fails as soon as a follower lags

Clients run put, get, cas, incr, append and delete on a few keys, one operation at a time each. An operation that does
not complete within --timeout (default: 300ms) has an unknown outcome: it may take effect later, or never. Each fault
lasts half of --every. The keys are deleted afterwards, unless a violation was found.

Exit codes: 7 if the history is not linearizable (the output has a diagram of the smallest part that proves it), 1 if
the search ran out of time, 4 if nothing was acknowledged, 130 after Ctrl-C, which undoes the faults and checks the
history up to then.")]
pub struct Args {
    #[command(flatten)]
    local: LocalArgs,

    /// Number of clients, each with its own connection and session
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=CLIENTS_MAX),
        help_heading = "Operations")]
    clients: u32,

    /// Number of keys in use at a time; a key is replaced after a few hundred operations
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u64).range(1..=KEYS_MAX),
        help_heading = "Operations")]
    keys: u64,

    /// Duration [default: 10s]
    #[arg(long, value_name = "DURATION", value_parser = timeout, help_heading = "Operations")]
    duration: Option<Duration>,

    /// Run this many operations instead of a fixed duration
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=OPERATIONS_MAX as u64),
        conflicts_with = "duration", help_heading = "Operations")]
    count: Option<u64>,

    /// Random seed for operations and faults; their timing still varies between runs
    #[arg(long, value_name = "N", default_value_t = 1, help_heading = "Operations")]
    seed: u64,

    /// Read consistency: linearizable, lease or stale; the check is the same for all
    #[arg(long, value_name = "MODE", default_value = "linearizable", value_parser = consistency,
        help_heading = "Operations")]
    consistency: Consistency,

    /// Send all gets to this node (a name, or `leader`)
    #[arg(long, value_name = "NODE", value_parser = node_name, help_heading = "Operations")]
    read_at: Option<String>,

    /// Kill and restart nodes (local clusters only)
    #[arg(long, help_heading = "Faults")]
    kill: bool,

    /// Pause and resume nodes (local clusters only)
    #[arg(long, help_heading = "Faults")]
    pause: bool,

    /// Cut nodes off from the others, and reconnect them (local clusters only)
    #[arg(long, help_heading = "Faults")]
    isolate: bool,

    /// Delay messages between nodes (local clusters only)
    #[arg(long, help_heading = "Faults")]
    late: bool,

    /// Drop packets between nodes (local clusters only)
    #[arg(long, help_heading = "Faults")]
    loss: bool,

    /// Slow down the disks of nodes (local clusters only)
    #[arg(long, help_heading = "Faults")]
    slow_disk: bool,

    /// Time between faults
    #[arg(long, value_name = "DURATION", default_value = "2s", value_parser = timeout, help_heading = "Faults")]
    every: Duration,

    /// Save the history as JSON Lines
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, help_heading = "History")]
    record: Option<PathBuf>,

    /// Overwrite the file given with --record
    #[arg(long, requires = "record", help_heading = "History")]
    force: bool,

    /// Time limit for the search for a valid order of the operations
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = timeout, help_heading = "History")]
    search_time: Duration,

    /// Check a recorded history instead of a cluster
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, help_heading = "History",
        conflicts_with_all = ["local", "duration", "count", "record", "kill", "pause", "isolate", "late", "loss", "slow_disk",
            "read_at", "set", "force"])]
    history: Option<PathBuf>,
}

const CLIENTS_MAX: i64 = 256;

const KEYS_MAX: u64 = 1_000;

/// Default time for which clients run.
const DURATION: Duration = Duration::from_secs(10);

/// Default time for an operation: shorter than an election, so that some outcomes are unknown.
const OPERATION_TIMEOUT: Duration = Duration::from_millis(300);

/// Maximum time that the main thread waits before it looks at its other tasks.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// First word in the name of a temporary cluster, and in all keys.
const WORD: &str = "check";

pub(super) fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    if let Some(path) = &arguments.history {
        let history = history::read(path)?;
        let judgement =
            with_spinner(context, "checking linearizability", || judge::judge(&history, arguments.search_time));
        return report::report(context, &history, &judgement, Origin::default());
    }
    arguments.local.refuse_another(context)?;
    arguments.record.iter().try_for_each(|path| check_output_file(path, arguments.force))?;
    let interrupt = Interrupt::listen()?;
    // `--timeout` is the time for one operation here: too short for the start of a node or a change of links.
    let untimed = without_timeout(context);
    let Some(mut temporary) = arguments.local.start(&untimed, WORD, &|| interrupt.is_over())? else {
        return check(context, &untimed, None, arguments, &interrupt);
    };
    let selected = temporary.context(&untimed);
    let outcome = check(context, &selected, Some(&mut temporary), arguments, &interrupt);
    match outcome {
        Ok(exit) => temporary.remove(context).map(|()| exit),
        Err(failure) if failure.exit == Exit::Corrupt => {
            let cluster = temporary.keep(context)?;
            context.printer.note(format_args!(
                "{}: data and logs are kept in {}",
                cluster.name,
                cluster.directory.display()
            ));
            Err(failure)
        }
        Err(failure) => {
            temporary.remove_or_warn(context);
            Err(failure)
        }
    }
}

fn without_timeout(context: &Context) -> Context {
    let mut global = context.global.clone();
    global.timeout = None;
    context.detached(global)
}

/// One check of the cluster that `selected` selects.
fn check(
    context: &Context,
    selected: &Context,
    temporary: Option<&mut TemporaryCluster>,
    arguments: &Args,
    interrupt: &Interrupt,
) -> Result<Exit, Failure> {
    let target = selection::target(selected)?;
    let kinds = kinds(arguments);
    if !kinds.is_empty() && target.cluster.is_none() {
        return Err(Failure::new(Code::Usage, "faults such as --kill need a local cluster")
            .cause("endpoints do not give access to the processes of the nodes")
            .fix("use --local 3, or --cluster NAME"));
    }
    selection::print_cluster_unless_named(selected);
    let is_temporary = temporary.is_some();
    let prefix = format!("{WORD}/{:06x}/", rand::random::<u32>() >> 8);
    let options = remote::checked_options(selected, prefix.clone().into_bytes(), Consistency::Linearizable, interrupt)?;
    let plan = plan(context, selected, arguments, options, prefix)?;
    let began = Instant::now();
    let mut breaker = Breaker::new(selected, temporary, kinds, arguments.every, arguments.seed);
    let (history, trouble) = drive(context, plan.clone(), &mut breaker, interrupt)?;
    let elapsed_ms = u64::try_from(began.elapsed().as_millis()).ok();
    // A violation matters more than a file that cannot be written, so the history is checked in any case.
    let unsaved = arguments.record.as_ref().and_then(|path| history::write(path, &history).err());
    if arguments.count.is_none() {
        operations_max_warning(&history, OPERATIONS_MAX).iter().for_each(|text| context.printer.warning(text));
    }
    let judgement = with_spinner(context, "checking linearizability", || judge::judge(&history, arguments.search_time));
    let origin = Origin {
        cluster: target.name,
        seed: Some(arguments.seed),
        faults: Some(breaker.count),
        elapsed_ms,
        interrupted: interrupt.is_over(),
    };
    if !is_temporary && judgement.example.is_none() {
        remove_keys(context, &plan, &history);
    }
    let outcome = context.printer.combined(report::report(context, &history, &judgement, origin), unsaved);
    context.printer.combined(outcome, trouble)
}

/// The warning for a run that reached the maximum number of operations before its time was over.
fn operations_max_warning(history: &[Operation], operations_max: usize) -> Option<String> {
    let last_us = history.iter().map(|operation| operation.call_us).max()?;
    let lasted = humantime::format_duration(Duration::from_millis(last_us / 1_000));
    (history.len() >= operations_max).then(|| {
        format!(
            "the run stopped after {lasted} at the maximum of {operations_max} operations; \
             use fewer --clients for a longer run"
        )
    })
}

fn kinds(arguments: &Args) -> Vec<Fault> {
    let all = [
        (arguments.kill, Fault::Kill),
        (arguments.pause, Fault::Pause),
        (arguments.isolate, Fault::Isolate),
        (arguments.late, Fault::Late),
        (arguments.loss, Fault::Loss),
        (arguments.slow_disk, Fault::SlowDisk),
    ];
    all.into_iter().filter(|(is_wanted, _)| *is_wanted).map(|(_, fault)| fault).collect()
}

fn plan(
    context: &Context,
    selected: &Context,
    arguments: &Args,
    options: ClientOptions,
    prefix: String,
) -> Result<Plan, Failure> {
    let read_at = arguments.read_at.as_deref().map(|name| node_of(selected, &options, name)).transpose()?;
    let duration = arguments.duration.or(arguments.count.is_none().then_some(DURATION));
    Ok(Plan {
        options,
        prefix,
        clients: arguments.clients,
        keys: arguments.keys,
        seed: arguments.seed,
        consistency: arguments.consistency,
        read_at,
        timeout: context.timeout_or(OPERATION_TIMEOUT),
        duration,
        count: arguments.count.unwrap_or(OPERATIONS_MAX as u64),
    })
}

fn node_of(selected: &Context, options: &ClientOptions, name: &str) -> Result<NodeId, Failure> {
    let leader = (name == remote::LEADER).then(|| leader::find(selected, None)).transpose()?.flatten();
    let name = leader.map_or_else(|| name.to_owned(), |found| found.leader);
    remote::node_named(&options.endpoints, &name)
}

/// Runs the clients in a thread of their own, while this thread breaks and heals nodes. Returns the recorded
/// operations, and the first error of breaking and healing.
fn drive(
    context: &Context,
    plan: Plan,
    breaker: &mut Breaker<'_>,
    interrupt: &Interrupt,
) -> Result<(Vec<Operation>, Option<Failure>), Failure> {
    let began = Instant::now();
    let duration = plan.duration;
    let bar = match duration {
        Some(duration) => progress::Progress::of_items(context, "recording", "seconds", Some(duration.as_secs())),
        None => progress::Progress::of_items(context, "recording", "operations", Some(plan.count)),
    };
    let progress = Arc::new(Progress::default());
    let (sender, ended) = channel();
    let (shared, own_interrupt) = (progress.clone(), interrupt.clone());
    // The thread reports its result over the channel, so its handle is not needed.
    std::thread::Builder::new()
        .name("clients".to_owned())
        .spawn(move || drop(sender.send(workload::run(plan, own_interrupt, shared))))
        .map_err(|error| Failure::new(Code::ClientFailed, "cannot start a thread").because(&error))?;
    let mut trouble = None;
    let history = loop {
        let due = breaker.next_time().map(|time| time.saturating_duration_since(Instant::now()));
        match ended.recv_timeout(due.unwrap_or(POLL_INTERVAL).min(POLL_INTERVAL)) {
            Ok(history) => break history,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => panic!("the thread of the clients has panicked"),
        }
        bar.set_done(
            duration.map_or_else(|| progress.operations.load(Ordering::Relaxed), |_| began.elapsed().as_secs()),
        );
        if trouble.is_none() && !interrupt.is_over() {
            trouble = breaker.on_time(Instant::now()).err();
            progress.is_stopping.store(trouble.is_some(), Ordering::Relaxed);
        }
    };
    drop(bar);
    // An interrupt may have stopped a fault half-way. That is no error, and the node is healed in any case.
    let trouble = trouble.filter(|_| !interrupt.is_over());
    let trouble = context.printer.combined(trouble.map_or(Ok(()), Err), breaker.heal().err()).err();
    match history {
        Ok(history) => Ok((history, trouble)),
        Err(failure) => context.printer.combined(Err(failure), trouble),
    }
}

/// Removes the keys of this run. Keys that stay behind cause a warning, not a failure.
fn remove_keys(context: &Context, plan: &Plan, history: &[Operation]) {
    let keys: BTreeSet<&Vec<u8>> = history.iter().map(|operation| &operation.key).collect();
    let removed = remote::block_on(async {
        let mut client = remote::start(plan.options.clone())?;
        client.open_session();
        let removed = remote::delete_keys(&mut client, keys.into_iter().cloned(), remote::REQUEST_TIMEOUT).await;
        client.close().await;
        removed
    });
    if let Err(failure) = removed {
        let cause = failure.cause.unwrap_or(failure.what);
        context.printer.warning(format_args!("could not delete the keys that begin with {}: {cause}", plan.prefix));
    }
}

#[cfg(test)]
mod tests {
    use history::Ended;
    use raftctl_simulator::sim::model::Action;

    use super::*;

    #[test]
    fn a_run_that_ends_at_the_maximum_of_operations_says_when() {
        let ended = Ended::Unknown { error: String::new() };
        let operation =
            |call_us| Operation { process: 0, key: Vec::new(), action: Action::Read, call_us, ended: ended.clone() };
        let history: Vec<Operation> = [500_000, 2_500_000, 1_000_000].map(operation).into();
        assert_eq!(operations_max_warning(&history, 4), None);
        let text = operations_max_warning(&history, 3).expect("it is full");
        assert!(text.contains("after 2s 500ms at the maximum of 3 operations"), "{text}");
    }
}
