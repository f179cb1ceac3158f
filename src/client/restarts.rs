//! Nodes that are restarted when they die: how often, why, and when next. Their supervisor records this, and `status`
//! shows it.
//!
//! Pure: the caller passes in the time and the records.

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_kv::api::problems::{Problem, Severity};
use serde::{Deserialize, Serialize};

/// Seconds for which a death counts as a problem of the cluster. Older ones are only counted.
const RECENT_SECONDS: i64 = 600;

/// The restarts of one node after it has died.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRestarts {
    pub node: String,
    /// Number of restarts since a user has started it.
    pub count: u32,
    /// How it ended the last time, such as `ended with code 1`.
    pub ended: String,
    /// Time of that end. RFC 3339, UTC.
    pub ended_at: String,
    /// The last error in its log before that end.
    pub reason: Option<String>,
    /// Time of the next start; null unless one is planned.
    pub next_start: Option<String>,
}

impl NodeRestarts {
    fn is_recent(&self, now: jiff::Timestamp) -> bool {
        seconds_between(&self.ended_at, now).is_some_and(|seconds| seconds < RECENT_SECONDS)
    }

    /// `ended with code 1: E0507 …`
    fn why(&self) -> String {
        self.reason.as_ref().map_or_else(|| self.ended.clone(), |reason| format!("{}: {reason}", self.ended))
    }

    fn times(&self) -> String {
        match self.count {
            1 => "once".to_owned(),
            count => format!("{count} times"),
        }
    }
}

/// Adds a problem for each node that died recently. A node that is down has a problem already, which says more.
pub(crate) fn add_problems(problems: &mut Vec<Problem>, restarts: &[NodeRestarts], now: jiff::Timestamp) {
    for one in restarts.iter().filter(|one| one.next_start.is_some() || one.is_recent(now)) {
        let (name, why, times) = (&one.node, one.why(), one.times());
        let fix = Advice::from(raftctl("cluster logs").with(name));
        let silent = problems
            .iter_mut()
            .find(|problem| problem.code == Code::MemberSilent && problem.node.as_ref() == Some(name));
        let next = one.next_start.as_ref().and_then(|next| Some(-seconds_between(next, now)?));
        if let Some(problem) = silent {
            let pause = next.map_or_else(String::new, |seconds| format!(", next {}", until(seconds)));
            problem.message = match (one.count, next) {
                (0, Some(seconds)) => format!("{name} is down and will be restarted {}; it {why}", until(seconds)),
                _ => format!("{name} keeps crashing: restarted {times}{pause}; it {why}"),
            };
            problem.fix = fix;
        } else if let Some(ago) = seconds_between(&one.ended_at, now).filter(|_| one.count > 0) {
            let last = if one.count > 1 { "last " } else { "" };
            let message = format!("{name} crashed and was restarted {times}, {last}{} ago; it {why}", rough(ago));
            problems.push(Problem::new(Code::MemberRestarted, Severity::Warning, Some(name), message, fix));
        }
    }
    problems.sort_by_key(|problem| core::cmp::Reverse(problem.severity));
}

fn until(seconds: i64) -> String {
    if seconds > 0 { format!("in {}", rough(seconds)) } else { "immediately".to_owned() }
}

fn seconds_between(then: &str, now: jiff::Timestamp) -> Option<i64> {
    Some(now.duration_since(then.parse().ok()?).as_secs())
}

/// `5m`: in the largest unit that fits.
pub fn rough(seconds: i64) -> String {
    let units = [("d", 86_400), ("h", 3_600), ("m", 60)];
    let fitting = units.into_iter().find(|(_, length)| seconds >= *length);
    let (unit, length) = fitting.unwrap_or(("s", 1));
    format!("{}{unit}", seconds.max(0) / length)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(restarts: &NodeRestarts, is_down: bool, now: &str) -> Vec<(&'static str, String, String)> {
        let down =
            Problem::new(Code::MemberSilent, Severity::Error, Some("n2"), "n2 is down", "raftctl cluster start n2");
        let mut problems = Vec::from_iter(is_down.then_some(down));
        add_problems(&mut problems, std::slice::from_ref(restarts), now.parse().unwrap());
        problems.into_iter().map(|problem| (problem.code.as_str(), problem.message, problem.fix.to_string())).collect()
    }

    #[test]
    fn a_node_that_keeps_crashing_is_reported_with_its_pause_and_reason_and_not_for_ever() {
        let fix = "raftctl cluster logs n2".to_owned();
        let mut one = NodeRestarts {
            node: "n2".to_owned(),
            count: 7,
            ended: "ended with code 1".to_owned(),
            ended_at: "2026-12-20T04:00:00Z".to_owned(),
            reason: Some("its port is taken".to_owned()),
            next_start: Some("2026-12-20T04:00:25.5Z".to_owned()),
        };
        let text = "n2 keeps crashing: restarted 7 times, next in 20s; it ended with code 1: its port is taken";
        assert_eq!(problems(&one, true, "2026-12-20T04:00:05Z"), [("E0702", text.to_owned(), fix.clone())]);

        one.next_start = None;
        let text = "n2 crashed and was restarted 7 times, last 2m ago; it ended with code 1: its port is taken";
        assert_eq!(problems(&one, false, "2026-12-20T04:02:05Z"), [("E0725", text.to_owned(), fix)]);
        assert_eq!(problems(&one, false, "2026-12-20T04:10:05Z"), []);
        let down = &problems(&one, true, "2026-12-20T04:10:05Z")[0];
        assert_eq!(down.1, "n2 is down", "a user has stopped it since");
    }
}
