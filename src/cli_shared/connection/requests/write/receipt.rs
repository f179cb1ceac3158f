//! Prints the stages of one write as a small timeline.

use std::time::Duration;

use raftctl_kv::api::WriteTimings;
use serde::Serialize;

/// Width of the longest bar, in characters. The text after it still fits a line of 80.
const BAR_CHARACTERS: usize = 32;

/// Times since the leader received the write. Null: the stage came only after the answer.
#[derive(Debug, Serialize)]
pub struct ReceiptView {
    leader_durable_ms: Option<f64>,
    acknowledged: Vec<AcknowledgedView>,
    committed_ms: Option<f64>,
    applied_ms: f64,
}

#[derive(Debug, Serialize)]
struct AcknowledgedView {
    node: String,
    after_ms: Option<f64>,
}

pub fn view(receipt: &WriteTimings) -> ReceiptView {
    let acknowledged = receipt
        .acknowledged
        .iter()
        .map(|(node, time)| AcknowledgedView { node: node.clone(), after_ms: time.map(millis) });
    ReceiptView {
        leader_durable_ms: receipt.durable.map(millis),
        acknowledged: acknowledged.collect(),
        committed_ms: receipt.committed.map(millis),
        applied_ms: millis(receipt.applied),
    }
}

/// One line for each stage, in the order of their times. `receipt` is none when the leader has none, because it was
/// tracing too many writes, or the write had been applied before.
pub fn timeline(receipt: Option<&WriteTimings>, leader: &str, answered: Duration) -> Vec<String> {
    let Some(receipt) = receipt else {
        return vec![format!("answered after {:.2} ms; the leader has no timing details", millis(answered))];
    };
    let mut stages = vec![(format!("synced to disk on {leader}, the leader"), receipt.durable)];
    let acknowledged = receipt.acknowledged.iter();
    stages.extend(acknowledged.map(|(node, time)| (format!("synced to disk on {node}"), *time)));
    stages.push(("committed".to_owned(), receipt.committed));
    stages.push(("applied".to_owned(), Some(receipt.applied)));
    stages.sort_by_key(|(_, time)| time.unwrap_or(Duration::MAX));
    let longest = stages.iter().filter_map(|(_, time)| *time).max().unwrap_or_default();
    let mut lines = vec![line("received by the leader", Some(Duration::ZERO), longest)];
    lines.extend(stages.iter().map(|(what, time)| line(what, *time, longest)));
    lines.push(format!("answered {:.2} ms after the client started, including the connection setup", millis(answered)));
    lines
}

fn line(what: &str, time: Option<Duration>, longest: Duration) -> String {
    let Some(time) = time else { return format!("{:>10}  {what}: not before the response", "–") };
    let share = time.as_secs_f64() / longest.as_secs_f64().max(f64::MIN_POSITIVE);
    let bar = "▏".to_owned() + &"█".repeat((share * BAR_CHARACTERS as f64).round() as usize);
    format!("{:>7.2} ms  {bar} {what}", millis(time))
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1_000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stages_stand_in_the_order_of_their_times_and_what_is_not_known_is_said() {
        let micros = |micros| Some(Duration::from_micros(micros));
        let receipt = WriteTimings {
            durable: micros(900),
            acknowledged: vec![("n2".to_owned(), micros(700)), ("n3".to_owned(), None)],
            committed: micros(900),
            applied: Duration::from_micros(1_000),
        };
        let lines = timeline(Some(&receipt), "n1", Duration::from_millis(3));
        let expected = [
            "   0.00 ms  ▏ received by the leader",
            "   0.70 ms  ▏██████████████████████ synced to disk on n2",
            "   0.90 ms  ▏█████████████████████████████ synced to disk on n1, the leader",
            "   0.90 ms  ▏█████████████████████████████ committed",
            "   1.00 ms  ▏████████████████████████████████ applied",
            "         –  synced to disk on n3: not before the response",
            "answered 3.00 ms after the client started, including the connection setup",
        ];
        assert_eq!(lines, expected);
        assert!(lines.iter().all(|line| line.chars().count() <= 80));
        assert_eq!(timeline(None, "n1", Duration::ZERO).len(), 1);
    }
}
