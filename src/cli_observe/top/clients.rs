//! Ranks the clients by what they cost: turns the counters of the nodes into rates.

use std::collections::BTreeMap;
use std::time::Duration;

use raftctl_kv::api::clients::{ClientLoad, ClientReport, REQUEST_COST_BYTES};
use serde::Serialize;

/// Maximum number of clients on the screen, and of the notes below them.
const SHOWN_MAX: usize = 5;

/// Cost of an open watch in a second, in bytes. So an idle client that holds thousands of them is listed early.
const WATCH_COST_BYTES: f64 = 32.0;

/// Part of a quota from which the screen mentions it.
const QUOTA_WARNING: f64 = 0.8;

const HEADINGS: [&str; 8] = ["COST", "REQ/S", "WRITES/S", "IN B/S", "OUT B/S", "WATCHES", "LEASES/S", "REFUSED/S"];

/// The counters of each member at one time; none for a member that has not reported them.
pub(super) type Counters = BTreeMap<String, Option<ClientReport>>;

#[derive(Default, Serialize)]
pub(super) struct Ranking {
    /// The most expensive first.
    clients: Vec<Row>,
    pub uncounted_nodes: Vec<String>,
}

#[derive(Default, Serialize)]
struct Row {
    name: String,
    cost_percent: f64,
    requests_per_second: f64,
    writes_per_second: f64,
    written_bytes_per_second: f64,
    sent_bytes_per_second: f64,
    watches: u64,
    lease_requests_per_second: f64,
    refusals_per_second: f64,
    /// Since the nodes have started.
    refusals: u64,
    last_refusal: Option<String>,
    stored_bytes: Option<u64>,
    quota_bytes: Option<u64>,
}

impl Ranking {
    pub(super) fn between(before: &Counters, after: &Counters, elapsed: Duration) -> Ranking {
        let mut rows = BTreeMap::<&str, Row>::new();
        let mut uncounted_nodes = Vec::new();
        let unseen = ClientLoad::default();
        for (node, report) in after {
            let (Some(Some(earlier)), Some(report)) = (before.get(node), report) else {
                uncounted_nodes.push(node.clone());
                continue;
            };
            let earlier: BTreeMap<_, _> = earlier.loads.iter().map(|load| (&load.name, load)).collect();
            for load in report.loads.iter().filter(|load| load.requests + load.refusals > 0) {
                let old = earlier.get(&load.name).copied().unwrap_or(&unseen);
                rows.entry(&load.name).or_default().add(old, load, elapsed);
            }
            for quota in &report.quotas {
                let row = rows.entry(&quota.name).or_default();
                row.stored_bytes = Some(quota.stored_bytes);
                row.quota_bytes = Some(quota.quota_bytes);
            }
        }
        let total = rows.values().map(Row::cost).sum::<f64>().max(1.0);
        let complete =
            |(name, row): (&str, Row)| Row { name: name.to_owned(), cost_percent: 100.0 * row.cost() / total, ..row };
        let mut clients: Vec<Row> = rows.into_iter().map(complete).collect();
        clients.sort_by(|first, second| second.cost_percent.total_cmp(&first.cost_percent));
        Ranking { clients, uncounted_nodes }
    }

    /// The lines for the screen. Idle clients have no row.
    pub(super) fn table(&self) -> Vec<String> {
        let busiest: Vec<&Row> = self.clients.iter().filter(|row| row.cost() > 0.0).take(SHOWN_MAX).collect();
        let width = busiest.iter().map(|row| row.name.len()).fold("CLIENT".len(), usize::max);
        let line = |name: &str, cells: [String; 8]| {
            let aligned = cells.iter().zip(HEADINGS).map(|(cell, heading)| format!("{cell:>0$}", heading.len()));
            format!("{name:width$}  {}", aligned.collect::<Vec<_>>().join("  "))
        };
        let mut lines = Vec::from_iter((!busiest.is_empty()).then(|| line("CLIENT", HEADINGS.map(str::to_owned))));
        lines.extend(busiest.iter().map(|row| line(&row.name, row.cells())));
        lines.extend(self.clients.iter().flat_map(Row::notes).flatten().take(SHOWN_MAX));
        if !self.uncounted_nodes.is_empty() {
            lines.push(format!("the clients of {} are not counted", self.uncounted_nodes.join(" ")));
        }
        lines
    }
}

impl Row {
    fn add(&mut self, old: &ClientLoad, new: &ClientLoad, elapsed: Duration) {
        // A node that has restarted counts from zero again.
        let rate = |old: u64, new: u64| new.checked_sub(old).unwrap_or(new) as f64 / elapsed.as_secs_f64();
        self.requests_per_second += rate(old.requests, new.requests);
        self.writes_per_second += rate(old.writes, new.writes);
        self.written_bytes_per_second += rate(old.written_bytes, new.written_bytes);
        self.sent_bytes_per_second += rate(old.sent_bytes, new.sent_bytes);
        self.lease_requests_per_second += rate(old.lease_requests, new.lease_requests);
        self.refusals_per_second += rate(old.refusals, new.refusals);
        self.watches += new.watches;
        self.refusals += new.refusals;
        if new.last_refusal.is_some() && (self.last_refusal.is_none() || new.refusals != old.refusals) {
            self.last_refusal.clone_from(&new.last_refusal);
        }
    }

    fn cost(&self) -> f64 {
        self.requests_per_second * REQUEST_COST_BYTES as f64
            + self.written_bytes_per_second
            + self.sent_bytes_per_second
            + self.watches as f64 * WATCH_COST_BYTES
    }

    fn cells(&self) -> [String; 8] {
        [
            format!("{:.0}%", self.cost_percent),
            short(self.requests_per_second),
            short(self.writes_per_second),
            short(self.written_bytes_per_second),
            short(self.sent_bytes_per_second),
            self.watches.to_string(),
            short(self.lease_requests_per_second),
            short(self.refusals_per_second),
        ]
    }

    fn notes(&self) -> [Option<String>; 2] {
        let name = &self.name;
        let used = self.stored_bytes.zip(self.quota_bytes).map(|(stored, quota)| stored as f64 / quota as f64);
        let refusal = self.last_refusal.as_ref().filter(|_| self.refusals_per_second > 0.0);
        [
            used.filter(|used| *used >= QUOTA_WARNING)
                .map(|used| format!("quota of {name}: {:.0}% used", used * 100.0)),
            refusal.map(|because| format!("refused {name}: {because}")),
        ]
    }
}

/// A number in at most five characters.
fn short(number: f64) -> String {
    let units = [(1e9, "G"), (1e6, "M"), (1e3, "k")];
    let (size, unit) = units.into_iter().find(|(size, _)| number >= 9.999 * size).unwrap_or((1.0, ""));
    format!("{:.0}{unit}", number / size)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each client has a name, requests and sent bytes.
    fn node(name: &str, clients: &[(&str, u64, u64)]) -> (String, Option<ClientReport>) {
        let mut report = ClientReport::default();
        for &(name, requests, sent_bytes) in clients {
            let load = ClientLoad { name: name.to_owned(), requests, sent_bytes, ..ClientLoad::default() };
            report.loads.push(load);
        }
        (name.to_owned(), Some(report))
    }

    #[test]
    fn rates_add_up_over_nodes_survive_a_restart_and_are_ranked_by_cost() {
        let before = [node("n1", &[("idle", 9_000, 0), ("billing", 10, 0)]), node("n2", &[("billing", 500, 0)])];
        let after = [
            node("n1", &[("shop", 4, 40_000_000), ("idle", 9_000, 0), ("billing", 30, 0)]),
            node("n2", &[("billing", 6, 0)]),
            node("n3", &[("billing", 7_000, 0)]),
        ];
        let lines = Ranking::between(&before.into(), &after.into(), Duration::from_secs(2)).table();
        let rows: Vec<_> =
            lines[1..].iter().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
        assert_eq!(
            rows,
            ["shop 100% 2 0 0 20M 0 0 0", "billing 0% 13 0 0 0 0 0 0", "the clients of n3 are not counted"]
        );
    }
}
