//! The busiest clients: turns the counters of the nodes into rates.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use raftctl_kv::api::clients::ClientLoad;

/// Maximum number of clients on the screen.
const SHOWN_MAX: usize = 5;

/// The counters of each member at one time; none for a member that has not reported them.
pub(super) type Counters = BTreeMap<String, Option<Vec<ClientLoad>>>;

/// The lines of the table for the time between two readings. There are none if all clients were idle.
pub(super) fn table(before: &Counters, after: &Counters, elapsed: Duration) -> Vec<String> {
    let numbers = |load: &ClientLoad| [load.requests, load.writes, load.written_bytes];
    let (mut sums, mut missing) = (BTreeMap::<&str, [u64; 3]>::new(), Vec::new());
    for (node, loads) in after {
        let (Some(Some(earlier)), Some(loads)) = (before.get(node), loads) else {
            missing.push(node.as_str());
            continue;
        };
        let earlier: BTreeMap<_, _> = earlier.iter().map(|load| (&load.name, numbers(load))).collect();
        for load in loads {
            let (old, new) = (earlier.get(&load.name).copied().unwrap_or_default(), numbers(load));
            for (at, sum) in sums.entry(&load.name).or_default().iter_mut().enumerate() {
                // A node that has restarted counts from zero again.
                *sum += new[at].checked_sub(old[at]).unwrap_or(new[at]);
            }
        }
    }
    let mut busiest: Vec<_> = sums.into_iter().filter(|(_, sums)| *sums != [0; 3]).collect();
    busiest.sort_by_key(|(_, sums)| Reverse(*sums));
    busiest.truncate(SHOWN_MAX);

    let width = busiest.iter().map(|(name, _)| name.len()).fold("CLIENT".len(), usize::max);
    let heading = format!("{:width$}  REQUESTS/S  WRITES/S  WRITTEN BYTES/S", "CLIENT");
    let mut lines = Vec::from_iter((!busiest.is_empty()).then_some(heading));
    for (name, sums) in busiest {
        let [requests, writes, bytes] = sums.map(|sum| sum as f64 / elapsed.as_secs_f64());
        lines.push(format!("{name:width$}  {requests:>10.0}  {writes:>8.0}  {bytes:>15.0}"));
    }
    lines.extend((!missing.is_empty()).then(|| format!("the clients of {} are not counted", missing.join(" "))));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, requests: &[(&str, u64)]) -> (String, Option<Vec<ClientLoad>>) {
        let load = |(name, requests): &(&str, u64)| {
            let mut load = ClientLoad::default();
            (load.name, load.requests) = ((*name).to_owned(), *requests);
            load
        };
        (name.to_owned(), Some(requests.iter().map(load).collect()))
    }

    #[test]
    fn rates_add_up_over_nodes_and_survive_a_restart() {
        let before = [node("n1", &[("idle", 9_000), ("shop", 10)]), node("n2", &[("shop", 500)])];
        let after = [
            node("n1", &[("billing", 4), ("idle", 9_000), ("shop", 30)]),
            node("n2", &[("shop", 6)]),
            node("n3", &[("shop", 7_000)]),
        ];
        let lines = table(&before.into(), &after.into(), Duration::from_secs(2));
        let rows: Vec<_> =
            lines[1..].iter().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
        assert_eq!(rows, ["shop 13 0 0", "billing 2 0 0", "the clients of n3 are not counted"]);
    }
}
