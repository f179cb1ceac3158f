//! Breaks one node of a local cluster after the other while clients continue, and heals each before the next.
//!
//! It uses the same commands as a user. At the end, for whatever reason, it heals the node that is still broken. Links
//! are cut only for a limited time, so that they come back even if the check is killed.

use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::GlobalArguments;
use raftctl_cli_shared::connection::leadership as leader;
use raftctl_cli_shared::local::clusters::faults::{Cut, Slowdown, heal, isolate, kill, pause, resume, set_slowdown};
use raftctl_cli_shared::local::clusters::start_and_wait;
use raftctl_cli_shared::local::clusters::temporary::TemporaryCluster;
use raftctl_cli_shared::targets::selection::{self, LocalNode};
use raftctl_diagnostic::Failure;
use raftctl_kv::api::FAULT_TIME_MAX;
use raftctl_simulator::sim::rng::SeededRng;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Kill,
    Pause,
    Isolate,
    Late,
    Loss,
    SlowDisk,
}

/// Time after which links and disks heal by themselves; `--every` if that is longer.
const HEALED_AFTER: Duration = Duration::from_secs(60);

/// Delay of the messages and of the writes to the disk of a slow node: some operations take longer than their timeout.
const LATE: Duration = Duration::from_millis(100);
const JITTER: Duration = Duration::from_millis(50);

/// Part of the packets that a lossy node loses.
const LOSS_PER_MILLION: u32 = 200_000;

pub(super) struct Breaker<'a> {
    context: Context,
    temporary: Option<&'a mut TemporaryCluster>,
    kinds: Vec<Fault>,
    every: Duration,
    rng: SeededRng,
    broken: Option<(Fault, String)>,
    next: Option<Instant>,
    /// Number of faults so far.
    pub count: u64,
}

impl<'a> Breaker<'a> {
    /// Each fault lasts half of `every`. `temporary` is the cluster of the nodes, if the command has created it.
    pub(super) fn new(
        context: &Context,
        temporary: Option<&'a mut TemporaryCluster>,
        kinds: Vec<Fault>,
        every: Duration,
        seed: u64,
    ) -> Breaker<'a> {
        // The command prints only one document, the report of the check.
        let is_talking = context.printer.is_table() || context.global.verbose;
        let quiet = context.global.quiet || !is_talking;
        let context = context.with(GlobalArguments { output: None, quiet, ..context.global.clone() });
        let next = (!kinds.is_empty()).then(|| Instant::now() + every / 2);
        Breaker { context, temporary, kinds, every, rng: SeededRng::stream(seed, 0), broken: None, next, count: 0 }
    }

    /// When `on_time` has to be called next; none when there is nothing to do.
    pub(super) fn next_time(&self) -> Option<Instant> {
        self.next
    }

    /// Breaks or heals a node if that is due. Call it from the main thread, as `process::spawn` demands.
    ///
    /// # Errors
    /// A node does not come back, or cannot get a signal.
    pub(super) fn on_time(&mut self, now: Instant) -> Result<(), Failure> {
        if self.next.is_none_or(|next| now < next) {
            return Ok(());
        }
        let outcome = if self.broken.is_some() { self.heal() } else { self.inject() };
        self.next = Some(Instant::now() + self.every / 2);
        outcome
    }

    /// Breaks a running node: in half of all cases the leader, if there is one.
    fn inject(&mut self) -> Result<(), Failure> {
        let (cluster, _) = selection::local_cluster(&self.context)?;
        let nodes = selection::nodes(&cluster)?;
        let fault = *self.rng.pick(&self.kinds);
        let leader = if self.rng.coin() { leader::find(&self.context, None)? } else { None };
        let leader = leader.as_ref().map(|found| found.leader.as_str());
        let Some(node) = choose(&nodes, selection::is_node_running, leader, &mut self.rng) else { return Ok(()) };
        if matches!(fault, Fault::Isolate | Fault::Late | Fault::Loss) && nodes.len() == 1 {
            return Ok(()); // A single node has no links.
        }
        // A fault that fails half-way is healed, too.
        self.broken = Some((fault, node.name.clone()));
        self.count += 1;
        let node = vec![node.clone()];
        let cut = Cut { one_way: false, lasts: Some(HEALED_AFTER.max(self.every)) };
        let slow = Slowdown { lasts: HEALED_AFTER.max(self.every).min(FAULT_TIME_MAX), ..Slowdown::default() };
        let slow = match fault {
            Fault::Late => Slowdown { late: LATE, jitter: JITTER, ..slow },
            Fault::Loss => Slowdown { loss_per_million: LOSS_PER_MILLION, ..slow },
            _ => Slowdown { disk: LATE, ..slow },
        };
        match fault {
            Fault::Kill => kill(&self.context, node, "KILL"),
            Fault::Pause => pause(&self.context, &node),
            Fault::Isolate => isolate(&self.context, &cluster, &node, &nodes, cut),
            Fault::Late | Fault::Loss | Fault::SlowDisk => set_slowdown(&self.context, &cluster, &node, &nodes, slow),
        }
        .map(drop)
    }

    /// Heals the broken node.
    ///
    /// # Errors
    /// A node does not come back.
    pub(super) fn heal(&mut self) -> Result<(), Failure> {
        let Some((fault, name)) = &self.broken else { return Ok(()) };
        let (cluster, _) = selection::local_cluster(&self.context)?;
        let node = [selection::node_named(&cluster, name)?];
        match (fault, &mut self.temporary) {
            (Fault::Kill, Some(temporary)) => temporary.start_node(&self.context, name)?,
            (Fault::Kill, None) => start_and_wait(&self.context, &cluster, &node)?,
            (Fault::Pause, _) => drop(resume(&self.context, &node)?),
            (Fault::Isolate | Fault::Late | Fault::Loss | Fault::SlowDisk, _) => {
                drop(heal(&self.context, &cluster, &node)?);
            }
        }
        self.broken = None;
        Ok(())
    }
}

/// The leader, or any other node if there is none or it runs on another machine. A node that the user has stopped cannot
/// be broken, and stays down.
fn choose<'n>(
    nodes: &'n [LocalNode],
    is_running: impl Fn(&LocalNode) -> bool,
    leader: Option<&str>,
    rng: &mut SeededRng,
) -> Option<&'n LocalNode> {
    let running: Vec<&LocalNode> = nodes.iter().filter(|node| is_running(node)).collect();
    let leader = running.iter().find(|node| Some(node.name.as_str()) == leader).copied();
    leader.or_else(|| (!running.is_empty()).then(|| *rng.pick(&running)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_nodes_that_run_here_are_broken() {
        let nodes = ["n1", "n2", "n3"].map(|name| LocalNode { name: name.to_owned(), directory: name.into() });
        let mut rng = SeededRng::new(1);
        let mut chosen = |down: &[&str], leader| {
            let is_running = |node: &LocalNode| !down.contains(&node.name.as_str());
            choose(&nodes, is_running, leader, &mut rng).map(|node| node.name.clone())
        };
        assert_eq!(chosen(&["n1"], Some("n2")).as_deref(), Some("n2"));
        for leader in [None, Some("n1"), Some("elsewhere")] {
            assert!((0..50).all(|_| chosen(&["n1", "n3"], leader).as_deref() == Some("n2")), "{leader:?}");
        }
        assert_eq!(chosen(&["n1", "n2", "n3"], None), None);
    }
}
