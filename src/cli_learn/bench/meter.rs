//! Follows a load: adds up the counts of the threads, updates a bar or prints a line every second, and samples the
//! resource usage of the processes at the beginning and the end of the measurement.

use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::targets::selection::LocalCluster;
use raftctl_cli_shared::terminal::bars;
use raftctl_cli_shared::terminal::values::millis;

use super::load::{Interval, Length, Plan, Times, Watcher};
use super::tally::{Latencies, Tally};
use super::usage::{self, NodeUsage, Usage};

/// The resource usage of all processes up to one time.
#[derive(Clone, Debug)]
pub(super) struct Sample {
    pub client: Option<Usage>,
    /// None where the nodes are not on this machine.
    pub nodes: Option<Vec<NodeUsage>>,
}

pub(super) struct Meter<'a> {
    context: &'a Context,
    /// The cluster, if its nodes run on this machine.
    cluster: Option<&'a LocalCluster>,
    times: Times,
    length: Length,
    threads: u32,
    bar: ProgressBar,
    /// Sum of the reports that threads have sent for the current second.
    second: CurrentSecond,
    pub warm: Tally,
    pub measured: Tally,
    /// Answers during the measurement, also to requests of the warm-up.
    pub answers_while_measuring: u64,
    pub before: Option<Sample>,
    pub after: Option<Sample>,
}

struct CurrentSecond {
    /// Number of threads that have reported.
    reports: u32,
    span: Duration,
    acknowledged: u64,
    failed: u64,
    latencies: Latencies,
}

impl CurrentSecond {
    fn new() -> CurrentSecond {
        CurrentSecond { reports: 0, span: Duration::ZERO, acknowledged: 0, failed: 0, latencies: Latencies::new() }
    }
}

impl<'a> Meter<'a> {
    pub(super) fn new(context: &'a Context, cluster: Option<&'a LocalCluster>, plan: &Plan, times: Times) -> Meter<'a> {
        let bar = if context.printer.may_draw() { bar(plan) } else { ProgressBar::hidden() };
        Meter {
            context,
            cluster,
            times,
            length: plan.length,
            threads: plan.threads,
            bar,
            second: CurrentSecond::new(),
            warm: Tally::new(plan.workload.mix.shares().len()),
            measured: Tally::new(plan.workload.mix.shares().len()),
            answers_while_measuring: 0,
            before: None,
            after: None,
        }
    }

    /// Ends the run: removes the bar, and takes the samples that are still missing.
    pub(super) fn finish(&mut self) {
        self.bar.finish_and_clear();
        if self.before.is_some() {
            self.after.get_or_insert_with(|| sample(self.cluster));
        }
    }

    fn show(&mut self) {
        let second = std::mem::replace(&mut self.second, CurrentSecond::new());
        let span = second.span.as_secs_f64() / f64::from(self.threads);
        let rate = second.acknowledged as f64 / span.max(0.001);
        let p99 = second.latencies.quantile_ms(0.99).map_or_else(|| "–".to_owned(), |ms| format!("{ms:.1} ms"));
        let mut text = format!("{rate:.0} requests/s, p99 {p99}");
        if second.failed > 0 {
            text.push_str(&format!(", {} failed", second.failed));
        }
        let now = Instant::now();
        let is_warming_up = now < self.times.measured_from;
        if self.bar.is_hidden() {
            let since = now.saturating_duration_since(self.times.start).as_secs_f64();
            let stage = if is_warming_up { " (warm-up)" } else { "" };
            self.context.printer.note(format_args!("{since:.0} s{stage}: {text}"));
            return;
        }
        self.bar.set_position(match self.length {
            Length::For(_) => millis(now.saturating_duration_since(self.times.measured_from)),
            Length::Requests(_) => self.measured.acknowledged() + self.measured.failed(),
        });
        self.bar.set_message(if is_warming_up { format!("warming up, {text}") } else { text });
    }
}

impl Watcher for Meter<'_> {
    fn next_time(&self) -> Option<Instant> {
        match (&self.before, &self.after) {
            (None, _) => Some(self.times.measured_from),
            (Some(_), None) => self.times.end,
            (Some(_), Some(_)) => None,
        }
    }

    fn on_time(&mut self, now: Instant) {
        if self.before.is_none() && now >= self.times.measured_from {
            self.before = Some(sample(self.cluster));
        }
        if self.before.is_some() && self.after.is_none() && self.times.end.is_some_and(|end| now >= end) {
            self.after = Some(sample(self.cluster));
        }
    }

    fn on_interval(&mut self, interval: Interval) {
        let second = &mut self.second;
        second.reports += 1;
        second.span += interval.span;
        for tally in [&interval.warm, &interval.measured] {
            second.acknowledged += tally.acknowledged();
            second.failed += tally.failed();
            second.latencies.add(&tally.latencies());
        }
        let is_complete = second.reports >= self.threads;
        self.answers_while_measuring += interval.answers_while_measuring;
        self.warm.add(interval.warm);
        self.measured.add(interval.measured);
        // The last second may be incomplete. It needs no line, because the final report follows at once.
        if is_complete && interval.span >= super::load::INTERVAL / 2 {
            self.show();
        }
    }
}

fn bar(plan: &Plan) -> ProgressBar {
    let (length, template) = match plan.length {
        Length::For(duration) => (millis(duration), "[{bar:30}] {msg}"),
        Length::Requests(count) => (count, "[{bar:30}] {pos} of {len}, {msg}"),
    };
    let style = ProgressStyle::with_template(template).expect("the template is a constant").progress_chars("=> ");
    let bar = bars::show(ProgressBar::hidden().with_style(style).with_message("starting"));
    bar.set_length(length);
    bar
}

fn sample(cluster: Option<&LocalCluster>) -> Sample {
    Sample { client: usage::of_this_process(), nodes: cluster.map(usage::of_nodes) }
}
