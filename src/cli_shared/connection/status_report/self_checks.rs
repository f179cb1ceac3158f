//! The lines of a status about the self-checks of the members.

use raftctl_client::restarts::rough;
use raftctl_client::view::{ChecksView, ClusterView};

/// A member that answers, and its checks.
type Member<'a> = (&'a str, &'a ChecksView);

/// One line with the oldest pass of each check, or with `has_details` one for each member. Exceptions follow.
pub(super) fn lines(report: &ClusterView, has_details: bool) -> Vec<String> {
    let members: Vec<_> =
        report.members.iter().filter_map(|member| Some((member.name.as_str(), member.checks.as_ref()?))).collect();
    Summary { now: &report.time, has_peers: report.members.len() > 1 }.lines(&members, has_details)
}

struct Summary<'a> {
    now: &'a str,
    has_peers: bool,
}

impl Summary<'_> {
    fn lines(&self, members: &[Member<'_>], has_details: bool) -> Vec<String> {
        let all: Vec<&ChecksView> = members.iter().map(|(_, checks)| *checks).collect();
        let mut lines = Vec::new();
        if has_details {
            lines.extend(members.iter().map(|(name, checks)| format!("{name} checked: {}", self.passes(&[checks]))));
        } else if !all.is_empty() {
            lines.push(format!("checked: {}", self.passes(&all)));
        }
        for (name, checks) in members {
            let others = &checks.not_compared;
            if !others.is_empty() {
                lines.push(format!("not compared: {name} with {} (another version)", others.join(" ")));
            }
            if checks.repairs > 0 {
                let last = self.age(checks.last_repair.as_deref());
                lines.push(format!("repairs of {name}: {}, the last {last}", checks.repairs));
            }
        }
        lines
    }

    fn passes(&self, members: &[&ChecksView]) -> String {
        // These times sort as text, and a missing one comes first.
        let oldest =
            |time: fn(&ChecksView) -> Option<&str>| self.age(members.iter().copied().map(time).min().flatten());
        let memory = oldest(|checks| checks.memory_passed.as_deref());
        let files = oldest(|checks| checks.files_passed.as_deref());
        if self.has_peers {
            let comparison = oldest(|checks| checks.comparison_passed.as_deref());
            format!("memory {memory}, files {files}, comparison {comparison}")
        } else {
            format!("memory {memory}, files {files}")
        }
    }

    fn age(&self, time: Option<&str>) -> String {
        let parse = |text: &str| text.parse::<jiff::Timestamp>().ok();
        match time.and_then(parse).zip(parse(self.now)) {
            Some((time, now)) => format!("{} ago", rough(now.duration_since(time).as_secs())),
            None => "not yet".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_has_the_oldest_passes_the_members_of_another_version_and_the_repairs() {
        let at = |time: &str| Some(format!("2027-01-01T{time}Z"));
        let n1 = ChecksView {
            memory_passed: at("11:59:55"),
            comparison_passed: at("11:59:50"),
            not_compared: vec!["n3".to_owned()],
            ..ChecksView::default()
        };
        let mut n2 = n1.clone();
        n2.memory_passed = at("11:59:41");
        n2.files_passed = at("09:00:00");
        n2.repairs = 2;
        n2.last_repair = at("11:00:00");
        let members = [("n1", &n1), ("n2", &n2)];
        let summary = Summary { now: "2027-01-01T12:00:00Z", has_peers: true };
        let expected = [
            "checked: memory 19s ago, files not yet, comparison 10s ago",
            "not compared: n1 with n3 (another version)",
            "not compared: n2 with n3 (another version)",
            "repairs of n2: 2, the last 1h ago",
        ];
        assert_eq!(summary.lines(&members, false), expected);
        assert_eq!(summary.lines(&members, true)[1], "n2 checked: memory 19s ago, files 3h ago, comparison 10s ago");
    }
}
