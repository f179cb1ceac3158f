//! Counts the results of requests, and records latencies in a histogram with an error of at most 0.1 %.

use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use raftctl_client::ClientError;

/// Longest latency that the histogram distinguishes; longer ones count as this.
const LATENCY_MAX: Duration = Duration::from_secs(3_600);

/// Significant digits of a latency.
const DIGITS: u8 = 3;

/// The result of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Done,
    /// The key does not exist.
    Absent,
    /// The cluster has answered that the condition does not hold.
    ConditionFailed,
    Failed(Trouble),
}

/// Why a request was not acknowledged, in the words of `raftctl pipe`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    Unavailable,
    Unknown,
    SessionExpired,
    Denied,
    TooLarge,
    Invalid,
}

/// All of them with their words, in the order of the report.
pub(super) const TROUBLES: [(Trouble, &str); 6] = [
    (Trouble::Unavailable, "unavailable"),
    (Trouble::Unknown, "unknown"),
    (Trouble::SessionExpired, "session_expired"),
    (Trouble::Denied, "denied"),
    (Trouble::TooLarge, "too_large"),
    (Trouble::Invalid, "invalid"),
];

impl Trouble {
    pub(super) fn of(error: &ClientError) -> Trouble {
        match error {
            ClientError::Unavailable(_) => Trouble::Unavailable,
            ClientError::Unknown(_) => Trouble::Unknown,
            ClientError::SessionExpired => Trouble::SessionExpired,
            ClientError::Denied(_) | ClientError::Forbidden { .. } => Trouble::Denied,
            ClientError::KeyTooLarge { .. } | ClientError::ValueTooLarge { .. } => Trouble::TooLarge,
            ClientError::Invalid { .. } | ClientError::Compacted { .. } | ClientError::Unchanged { .. } => {
                Trouble::Invalid
            }
        }
    }
}

/// Upper bounds of the histogram's buckets from 1 to 10, in tenths: 1, 1.5, 2, 3, 5 and 7. Each other decade has ten
/// times the bounds of the one before.
const BOUNDS_TENTHS: [u64; 6] = [10, 15, 20, 30, 50, 70];

/// Number of decades, from a microsecond on. The last bucket ends beyond `LATENCY_MAX`.
const DECADES: u32 = 10;

/// Latencies in microseconds.
#[derive(Clone, Debug)]
pub(super) struct Latencies(Histogram<u64>);

/// The requests of one kind that the cluster has answered.
#[derive(Clone, Debug)]
pub(super) struct Answered {
    pub latencies: Latencies,
    pub absent: u64,
    pub condition_failed: u64,
}

/// The counts of one interval, or the sum of several.
#[derive(Clone, Debug)]
pub(super) struct Tally {
    pub sent: u64,
    /// By position in the mix.
    pub answered: Vec<Answered>,
    /// By position in `TROUBLES`.
    pub troubles: [u64; TROUBLES.len()],
    /// The error of the first failed request.
    pub first_trouble: Option<String>,
    /// Requests that were due in an open loop, and were never sent.
    pub not_sent: u64,
    /// When the last request was answered.
    pub last_answer: Option<Instant>,
}

impl Latencies {
    pub(super) fn new() -> Latencies {
        Latencies(Histogram::new_with_bounds(1, micros(LATENCY_MAX), DIGITS).expect("the bounds are in order"))
    }

    pub(super) fn record(&mut self, latency: Duration) {
        self.0.saturating_record(micros(latency));
    }

    pub(super) fn add(&mut self, other: &Latencies) {
        self.0.add(&other.0).expect("histograms with the same bounds add up");
    }

    pub(super) fn count(&self) -> u64 {
        self.0.len()
    }

    /// The latency in milliseconds that this share of the requests did not exceed; none without requests.
    pub(super) fn quantile_ms(&self, share: f64) -> Option<f64> {
        (!self.0.is_empty()).then(|| self.0.value_at_quantile(share) as f64 / 1_000.0)
    }

    pub(super) fn max_ms(&self) -> Option<f64> {
        (!self.0.is_empty()).then(|| self.0.max() as f64 / 1_000.0)
    }

    pub(super) fn mean_ms(&self) -> Option<f64> {
        (!self.0.is_empty()).then(|| self.0.mean() / 1_000.0)
    }

    /// A histogram of the latencies, from the first bucket with requests to the last. The bound of each bucket is about
    /// 1.5 times that of the one before.
    pub(super) fn buckets(&self) -> Vec<Bucket> {
        let mut bounds = (0..DECADES).flat_map(|power| BOUNDS_TENTHS.map(|tenths| tenths * 10_u64.pow(power)));
        let mut buckets: Vec<Bucket> = Vec::new();
        let mut up_to_tenths = 0;
        for value in self.0.iter_recorded() {
            let tenths = value.value_iterated_to() * 10;
            while tenths > up_to_tenths || buckets.is_empty() {
                let Some(bound) = bounds.next() else { break };
                up_to_tenths = bound;
                if tenths <= bound || !buckets.is_empty() {
                    buckets.push(Bucket { up_to_ms: bound as f64 / 10_000.0, requests: 0 });
                }
            }
            if let Some(bucket) = buckets.last_mut() {
                bucket.requests += value.count_at_value();
            }
        }
        buckets
    }
}

/// Requests that took longer than the bound of the previous bucket, and at most as long as the bound of this one.
#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize)]
pub(super) struct Bucket {
    pub up_to_ms: f64,
    pub requests: u64,
}

impl Answered {
    fn new() -> Answered {
        Answered { latencies: Latencies::new(), absent: 0, condition_failed: 0 }
    }
}

impl Tally {
    /// An empty tally for this number of kinds.
    pub(super) fn new(kinds: usize) -> Tally {
        Tally {
            sent: 0,
            answered: (0..kinds).map(|_| Answered::new()).collect(),
            troubles: [0; TROUBLES.len()],
            first_trouble: None,
            not_sent: 0,
            last_answer: None,
        }
    }

    /// `error_text` returns the error of a failed request.
    pub(super) fn count(
        &mut self,
        share: usize,
        verdict: Verdict,
        latency: Duration,
        now: Instant,
        error_text: impl FnOnce() -> String,
    ) {
        self.last_answer = self.last_answer.max(Some(now));
        let answered = &mut self.answered[share];
        match verdict {
            Verdict::Done => {}
            Verdict::Absent => answered.absent += 1,
            Verdict::ConditionFailed => answered.condition_failed += 1,
            Verdict::Failed(trouble) => {
                let at = TROUBLES.iter().position(|(one, _)| *one == trouble).expect("every trouble is listed");
                self.troubles[at] += 1;
                if self.first_trouble.is_none() {
                    self.first_trouble = Some(error_text());
                }
                return;
            }
        }
        answered.latencies.record(latency);
    }

    pub(super) fn add(&mut self, other: Tally) {
        self.sent += other.sent;
        self.not_sent += other.not_sent;
        for (mine, theirs) in self.answered.iter_mut().zip(&other.answered) {
            mine.latencies.add(&theirs.latencies);
            mine.absent += theirs.absent;
            mine.condition_failed += theirs.condition_failed;
        }
        for (mine, theirs) in self.troubles.iter_mut().zip(other.troubles) {
            *mine += theirs;
        }
        self.first_trouble = self.first_trouble.take().or(other.first_trouble);
        self.last_answer = self.last_answer.max(other.last_answer);
    }

    /// Number of requests that the cluster has answered, whatever the answer was.
    pub(super) fn acknowledged(&self) -> u64 {
        self.answered.iter().map(|answered| answered.latencies.count()).sum()
    }

    pub(super) fn failed(&self) -> u64 {
        self.troubles.iter().sum()
    }

    pub(super) fn of_trouble(&self, trouble: Trouble) -> u64 {
        TROUBLES.iter().zip(self.troubles).filter(|((one, _), _)| *one == trouble).map(|(_, count)| count).sum()
    }

    /// Requests that were sent, and neither answered nor given up.
    pub(super) fn unfinished(&self) -> u64 {
        self.sent.saturating_sub(self.acknowledged() + self.failed())
    }

    pub(super) fn latencies(&self) -> Latencies {
        let mut all = Latencies::new();
        self.answered.iter().for_each(|answered| all.add(&answered.latencies));
        all
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latencies_are_accurate_to_one_percent_from_a_microsecond_to_an_hour() {
        for micros in [1, 7, 999, 12_345, 1_234_567, 59_000_000, 3_500_000_000] {
            let mut latencies = Latencies::new();
            latencies.record(Duration::from_micros(micros));
            let recorded = latencies.quantile_ms(0.5).unwrap() * 1_000.0;
            assert!(
                (recorded - micros as f64).abs() <= micros as f64 / 100.0,
                "{micros} µs are recorded as {recorded}"
            );
        }
        let mut latencies = Latencies::new();
        latencies.record(Duration::MAX);
        assert_eq!(latencies.count(), 1, "a latency above the maximum is counted, too");
        assert_eq!(Latencies::new().quantile_ms(0.5), None);
    }

    #[test]
    fn quantiles_are_those_of_all_added_parts() {
        let (mut one, mut other) = (Latencies::new(), Latencies::new());
        (1..=900).for_each(|_| one.record(Duration::from_millis(1)));
        (1..=100).for_each(|_| other.record(Duration::from_millis(100)));
        one.add(&other);
        assert_eq!(one.count(), 1_000);
        let near =
            |found: Option<f64>, wanted: f64| assert!((found.unwrap() - wanted).abs() < wanted / 100.0, "{found:?}");
        near(one.quantile_ms(0.9), 1.0);
        near(one.quantile_ms(0.901), 100.0);
        near(one.max_ms(), 100.0);
    }

    #[test]
    fn every_request_is_in_one_bucket() {
        let mut latencies = Latencies::new();
        for micros in [0, 1, 2, 14, 15, 16, 999, 1_000, 1_001, 3_599_000_000, 4_000_000_000] {
            latencies.record(Duration::from_micros(micros));
        }
        let buckets = latencies.buckets();
        assert_eq!(buckets.iter().map(|bucket| bucket.requests).sum::<u64>(), latencies.count());
        assert!(buckets.windows(2).all(|pair| pair[0].up_to_ms < pair[1].up_to_ms));
        let at = |up_to_ms: f64| buckets.iter().find(|bucket| bucket.up_to_ms == up_to_ms).unwrap().requests;
        assert_eq!((at(0.015), at(0.02)), (2, 1), "a bucket includes its upper bound");
    }

    #[test]
    fn failed_requests_are_counted_by_their_cause_and_have_no_latency() {
        let mut tally = Tally::new(2);
        tally.sent = 4;
        let now = Instant::now();
        let error_text = || "because".to_owned();
        tally.count(0, Verdict::Done, Duration::from_millis(1), now, error_text);
        tally.count(1, Verdict::Absent, Duration::from_millis(1), now, error_text);
        tally.count(1, Verdict::Failed(Trouble::Unknown), Duration::from_secs(9), now, error_text);
        let mut all = Tally::new(2);
        all.add(tally);
        assert_eq!((all.acknowledged(), all.failed(), all.unfinished()), (2, 1, 1));
        assert_eq!((all.of_trouble(Trouble::Unknown), all.of_trouble(Trouble::Unavailable)), (1, 0));
        assert_eq!((all.answered[1].absent, all.first_trouble.as_deref()), (1, Some("because")));
        assert!(all.latencies().max_ms().unwrap() < 2.0);
    }
}
