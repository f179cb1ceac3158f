//! `raftctl bench`: puts a cluster under load, and reports how fast it answers and which resources that takes.
//!
//! One run: a check that the cluster answers, writes of the keys to be read, the connections, a warm-up, a
//! measurement, a report. `mix` chooses the kinds of requests, `keys` their keys, `schedule` their times; `requests`
//! builds them and judges answers, `load` keeps them in flight, `meter` follows the run.

mod clean;
mod connect;
mod fill;
mod keys;
mod load;
mod meter;
mod mix;
mod precise_timer;
mod report;
mod requests;
mod schedule;
mod tally;
mod usage;

use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::ValueEnum as _;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{GlobalArguments, consistency, timeout, wait};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::local::clusters::temporary::LocalArgs;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::progress::{Progress, with_spinner};
use raftctl_cli_shared::text::words::counted;
use raftctl_client::ClientOptions;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{CommandLine, raftctl};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::{Consistency, KEY_SIZE_MAX};

use keys::{Distribution, Keys};
use load::{Length, Load, Plan, Times};
use meter::Meter;
use mix::{Kind, Mix};
use report::{Report, RunEnd};
use requests::Workload;

/// Benchmark a cluster: throughput, latency and resource usage
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Test"), add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl bench --local 3                                  use a temporary cluster
  raftctl bench --mix put --connections 1 --in-flight 1    latency of one write at a time
  raftctl bench --rate 2000 --duration 60s                 latency at a fixed rate
  raftctl bench --mix get=95,put=5 --distribution zipf --keys 1000000
  raftctl bench --mix put --count 1000000 --keys 1000000 --distribution sequential
  raftctl bench --local 3 -o json | jq .latency.p99_ms
  raftctl bench --mix call --call '{\"open\": \"{key}\", \"with\": 1}'     calls to your own program

By default, a closed loop sends the next request when an earlier one completes, so latency limits the rate. With
--rate, requests follow a schedule and latency counts from the scheduled time, so that cluster stalls are visible.
put, incr and append each use their own keys below the prefix. The keys for gets are written first, up to a million.

Check `errors` and `unfinished` first: unless both are 0, the other figures mean little. `not_sent` counts requests that
missed their schedule, because the rate was too high for the cluster or for --in-flight. `acknowledged` includes reads of
absent keys and failed conditions. Keys stay below the prefix unless you pass --clean.

Exit codes: 4 if nothing was acknowledged, 6 if nothing was acknowledged but some writes may have been applied, 130
after Ctrl-C, which prints the results so far.")]
pub struct Args {
    #[command(flatten)]
    local: LocalArgs,

    /// Request types and their weights: put, get, cas, incr, append, delete, txn, call
    #[arg(long, value_name = "KIND=WEIGHT,…", default_value = "put=50,get=50", value_parser = Mix::parse,
        help_heading = "Requests")]
    mix: Mix,

    /// Request that `call` in the mix sends to the cluster's program; {key} and {value} are substituted in each request
    #[arg(long, value_name = "REQUEST", help_heading = "Requests")]
    call: Option<String>,

    /// Number of keys
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..=KEYS_MAX),
        help_heading = "Requests")]
    keys: u64,

    /// How requests are distributed over the keys
    #[arg(long, value_name = "MODE", value_enum, default_value = "uniform", help_heading = "Requests")]
    distribution: Distribution,

    /// Size of each value in bytes
    #[arg(long, value_name = "BYTES", default_value_t = 256, value_parser = clap::value_parser!(u32).range(0..=VALUE_BYTES_MAX),
        help_heading = "Requests")]
    value_size: u32,

    /// Read consistency: linearizable, lease or stale
    #[arg(long, value_name = "MODE", default_value = "linearizable", value_parser = consistency, help_heading = "Requests")]
    consistency: Consistency,

    /// Write without a session: a write in flight when the leader is lost counts as unknown
    #[arg(long, help_heading = "Requests")]
    no_session: bool,

    /// Prefix of all keys
    #[arg(long, value_name = "TEXT", default_value = PREFIX, help_heading = "Requests")]
    prefix: String,

    /// Delete the benchmark's keys below the prefix afterwards
    #[arg(long, conflicts_with_all = ["local", "set"], help_heading = "Requests")]
    clean: bool,

    /// Random seed; each connection draws the same requests, keys and values for the same seed
    #[arg(long, value_name = "N", default_value_t = 1, help_heading = "Requests")]
    seed: u64,

    /// Number of clients, each with its own connection
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=CONNECTIONS_MAX),
        help_heading = "Load")]
    connections: u32,

    /// Maximum requests in flight per connection
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=IN_FLIGHT_MAX),
        help_heading = "Load")]
    in_flight: u32,

    /// Send at a fixed rate, in requests per second over all connections (open loop)
    #[arg(long, value_name = "PER SECOND", value_parser = rate, help_heading = "Load")]
    rate: Option<f64>,

    /// Measurement time [default: 10s]
    #[arg(long, value_name = "DURATION", value_parser = timeout, conflicts_with = "count", help_heading = "Load")]
    duration: Option<Duration>,

    /// Measure this many requests instead of a fixed duration
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), help_heading = "Load")]
    count: Option<u64>,

    /// Warm-up time before measuring [default: 2s, or none with --count]
    #[arg(long, value_name = "DURATION", value_parser = wait, help_heading = "Load")]
    warm_up: Option<Duration>,

    /// Number of client threads; use more only if the client's CPU is the bottleneck
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=THREADS_MAX),
        help_heading = "Load")]
    threads: u32,
}

/// Default prefix of the keys.
const PREFIX: &str = "bench/";

const KEYS_MAX: u64 = 1_000_000_000;

/// Maximum number of keys for a mix with `cas` or `txn`, which keeps a revision of each key.
const REVISION_KEYS_MAX: u64 = 10_000_000;

const VALUE_BYTES_MAX: i64 = 64 * 1024 * 1024;

const CONNECTIONS_MAX: i64 = 16_384;

/// Maximum number of requests that a node accepts from one connection at a time.
const IN_FLIGHT_MAX: i64 = 4_096;

const THREADS_MAX: i64 = 64;

/// Highest rate of an open loop, in requests per second.
const RATE_MAX: f64 = 10_000_000.0;

const DURATION: Duration = Duration::from_secs(10);
const WARM_UP: Duration = Duration::from_secs(2);

/// First word of the name of a temporary cluster.
const TEMPORARY_WORD: &str = "bench";

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    check(context, arguments)?;
    // Each connection has its own sockets. If this fails, the one that is too many reports the limit.
    let _ = raftctl_node::raise_limit();
    let interrupt = Interrupt::listen()?;
    let Some(temporary) =
        arguments.local.start(&without_short_timeout(context), TEMPORARY_WORD, &|| interrupt.is_over())?
    else {
        return measure(context, arguments, &interrupt);
    };
    match measure(&temporary.context(context), arguments, &interrupt) {
        Ok(exit) => temporary.remove(context).map(|()| exit),
        Err(failure) => {
            temporary.remove_or_warn(context);
            Err(failure)
        }
    }
}

/// The same context, but with the default timeout if `--timeout` is shorter. A short `--timeout` is meant for the
/// measured requests only: the nodes need more time to start, and clients to connect.
fn without_short_timeout(context: &Context) -> Context {
    let timeout = context.global.timeout.filter(|timeout| *timeout >= remote::REQUEST_TIMEOUT);
    context.with(GlobalArguments { timeout, ..context.global.clone() })
}

/// Refuses options that contradict each other.
fn check(context: &Context, arguments: &Args) -> Result<(), Failure> {
    let wrong = |what: String| Err(Failure::new(Code::Usage, what));
    arguments.local.refuse_another(context)?;
    if arguments.mix.has(Kind::Call) != arguments.call.is_some() {
        return Err(Failure::new(Code::Usage, "--mix call and --call must be used together")
            .fix("for example --mix call --call '{\"open\": \"{key}\", \"with\": 1}'"));
    }
    if arguments.mix.expects_revisions() && arguments.keys > REVISION_KEYS_MAX {
        return wrong(format!("a mix with cas or txn can have at most {REVISION_KEYS_MAX} keys"));
    }
    let key_bytes_max = arguments.prefix.len() + 2 + keys::DIGITS;
    if key_bytes_max > KEY_SIZE_MAX {
        return wrong(format!("keys with this prefix would have {key_bytes_max} bytes; the maximum is {KEY_SIZE_MAX}"));
    }
    Ok(())
}

/// One run against the selected cluster.
fn measure(context: &Context, arguments: &Args, interrupt: &Interrupt) -> Result<Exit, Failure> {
    let target = selection::target(context)?;
    selection::print_cluster_unless_named(context);
    let key = arguments.prefix.clone().into_bytes();
    let options = remote::checked_options(&without_short_timeout(context), key, arguments.consistency, interrupt)?;
    let plan = Arc::new(plan(arguments, options, context));
    fill(context, &plan, interrupt)?;
    let load = with_spinner(context, "connecting the clients", || Load::connect(&plan, interrupt))?;
    let times = Times::of(&plan, Instant::now());
    let mut meter = Meter::new(context, target.cluster.as_ref(), &plan, times);
    let ran = load.run(times, &mut meter);
    meter.finish();
    ran?;
    let ended = RunEnd {
        times,
        stopped: Instant::now(),
        interrupted: interrupt.is_over(),
        cluster: target.name.clone(),
        distribution: distribution_word(arguments.distribution),
    };
    let report = Report::of(&plan, &meter, ended);
    // The keys are deleted even if the report cannot be printed.
    let printed = report.print(context, &plan).and_then(|()| context.printer.flush());
    let outcome = printed.and_then(|()| report::outcome(interrupt.is_over(), &meter.measured, &meter.warm));
    if arguments.clean {
        let cleaned = clean(context, &plan);
        return outcome.and_then(|exit| cleaned.map(|()| exit));
    }
    if arguments.local.local.is_none() {
        advise_deletion(context, &arguments.prefix);
    }
    outcome
}

fn plan(arguments: &Args, options: ClientOptions, context: &Context) -> Plan {
    let workload = Workload::new(
        arguments.mix.clone(),
        Keys::new(arguments.keys, arguments.distribution),
        arguments.prefix.clone().into_bytes(),
        arguments.value_size as usize,
        arguments.consistency,
        arguments.seed,
    )
    .calling(arguments.call.as_deref());
    let length = match arguments.count {
        Some(count) => Length::Requests(count),
        None => Length::For(arguments.duration.unwrap_or(DURATION)),
    };
    let warm_up = if arguments.count.is_some() { Duration::ZERO } else { WARM_UP };
    Plan {
        options,
        workload: Arc::new(workload),
        connections: arguments.connections,
        in_flight: arguments.in_flight,
        threads: arguments.threads.min(arguments.connections),
        rate: arguments.rate,
        with_session: !arguments.no_session,
        timeout: context.timeout_or(remote::REQUEST_TIMEOUT),
        warm_up: arguments.warm_up.unwrap_or(warm_up),
        length,
    }
}

/// Writes the keys that the gets of this load will read.
fn fill(context: &Context, plan: &Plan, interrupt: &Interrupt) -> Result<(), Failure> {
    let workload = &plan.workload;
    if !workload.mix.has(Kind::Get) {
        return Ok(());
    }
    let count = workload.keys.count().min(fill::KEYS_MAX);
    if count < workload.keys.count() {
        context.printer.note(format_args!("only {count} keys are written first, so some gets may find nothing"));
    }
    remote::block_on(async {
        let mut client = remote::start(plan.options.clone())?;
        client.open_session();
        let bytes = count * (workload.prefix.len() + keys::DIGITS + 2 + workload.value_bytes) as u64;
        let progress = Progress::new(context, "writing the keys to read", bytes);
        let timeout = plan.timeout.max(remote::REQUEST_TIMEOUT);
        let written = fill::write_missing(&mut client, workload, timeout, interrupt, &progress).await;
        client.close().await;
        drop(progress);
        match written? {
            0 => {}
            written => context.printer.note(format_args!("{} written for gets", counted(written, "key"))),
        }
        Ok(())
    })
}

fn clean(context: &Context, plan: &Plan) -> Result<(), Failure> {
    remote::block_on(async {
        let mut client = remote::start(plan.options.clone())?;
        client.open_session();
        let timeout = plan.timeout.max(remote::REQUEST_TIMEOUT);
        let progress = Progress::of_items(context, "deleting", "keys", None);
        let removed = clean::remove_keys(&mut client, &plan.workload, timeout, &progress).await;
        drop(progress);
        client.close().await;
        context.printer.note(format_args!("{} deleted", counted(removed?, "key")));
        Ok(())
    })
}

/// Says that the keys are still in the cluster, and how to delete them.
fn advise_deletion(context: &Context, prefix: &str) {
    context.printer.next_step((
        format!("the keys that were written below `{prefix}` are still there; delete them with: "),
        deletion(prefix),
    ));
}

/// The command that deletes the keys of a load. Below a prefix that the user has chosen there may be other keys, which
/// `--clean` keeps.
fn deletion(prefix: &str) -> CommandLine {
    match prefix {
        PREFIX => raftctl("submit delete").with("--prefix").with(PREFIX),
        _ => raftctl("bench").with("--mix put --count 1 --clean --prefix").with(quoted(prefix)),
    }
}

fn distribution_word(distribution: Distribution) -> String {
    distribution.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
}

fn rate(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(rate) if rate > 0.0 && rate <= RATE_MAX => Ok(rate),
        _ => Err(format!("must be a number of requests per second, above 0 and at most {RATE_MAX}")),
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::Environment;

    use super::*;

    #[test]
    fn other_keys_below_the_prefix_of_a_load_are_never_deleted() {
        assert_eq!(deletion("bench/").to_string(), "raftctl submit delete --prefix bench/");
        for prefix in ["app/", "", "a b"] {
            let line = deletion(prefix).to_string();
            assert!(line.contains(" --clean ") && line.ends_with(&format!("--prefix {}", quoted(prefix))), "{line}");
        }
    }

    #[test]
    fn a_short_timeout_applies_only_to_measured_requests() {
        let used = |timeout: Option<u64>| {
            let global = GlobalArguments { timeout: timeout.map(Duration::from_secs), ..GlobalArguments::default() };
            let context = without_short_timeout(&Context::new(global, Environment::default()));
            context.global.timeout.map(|timeout| timeout.as_secs())
        };
        assert_eq!([None, Some(1), Some(180)].map(used), [None, None, Some(180)]);
    }
}
