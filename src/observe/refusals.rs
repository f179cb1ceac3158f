//! Logs who was refused, and why. Refused clients retry for ever, so the rate is bounded.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use raftctl_diagnostic::Code;

use crate::{Level, Log};

/// Time for which a line is not repeated.
const PERIOD: Duration = Duration::from_secs(60);

/// Maximum number of refusals in a period, for each code. So strangers cannot hide the refused requests of known clients.
const LINES_MAX: usize = 30;

pub struct RefusalLog {
    log: Arc<Log>,
    periods: Mutex<BTreeMap<&'static str, Period>>,
}

struct Period {
    began: Instant,
    lines: BTreeSet<String>,
}

impl RefusalLog {
    pub fn new(log: Arc<Log>) -> RefusalLog {
        RefusalLog { log, periods: Mutex::default() }
    }

    /// The address has no port, because each retry comes from another one.
    pub fn note(&self, code: Code, who: &str, address: Option<IpAddr>, because: &str) {
        let place = address.map(|address| format!(" at {}", address.to_canonical())).unwrap_or_default();
        let line = format!("rejected {who}{place}: {because}");
        let now = Instant::now();
        let mut periods = self.periods.lock().unwrap_or_else(PoisonError::into_inner);
        let line = periods.entry(code.as_str()).or_insert_with(|| Period::new(now)).admit(line, now);
        drop(periods);
        if let Some(line) = line {
            self.log.problem(Level::Warn, code, &line);
        }
    }
}

impl Period {
    fn new(began: Instant) -> Period {
        Period { began, lines: BTreeSet::new() }
    }

    /// The line to log for this refusal, if any.
    fn admit(&mut self, line: String, now: Instant) -> Option<String> {
        if now.duration_since(self.began) >= PERIOD {
            *self = Period::new(now);
        }
        if self.lines.len() > LINES_MAX || !self.lines.insert(line.clone()) {
            return None;
        }
        if self.lines.len() <= LINES_MAX {
            return Some(line);
        }
        let left_s = PERIOD.saturating_sub(now.duration_since(self.began)).as_secs() + 1;
        Some(format!("more than {LINES_MAX} different refusals in a minute; the others are not logged for {left_s} s"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_refusals_costs_a_few_lines_a_minute_and_says_that_some_are_missing() {
        let began = Instant::now();
        let mut period = Period::new(began);
        let lines: Vec<String> =
            (0..1_000).filter_map(|number| period.admit((number / 2).to_string(), began)).collect();
        assert_eq!(lines.len(), LINES_MAX + 1);
        assert_eq!(lines[1], "1");
        assert!(lines[LINES_MAX].contains("not logged"));
        assert_eq!(period.admit("0".to_owned(), began + PERIOD).as_deref(), Some("0"));
    }
}
