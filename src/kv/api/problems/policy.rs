//! What a problem blocks, and how Prometheus sees it. `table` has the policy of each problem.

use raftctl_diagnostic::Code;

use super::table::{POLICIES, UNKNOWN};
use super::{Problem, Severity};

/// A check or an operation that a problem can block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gate {
    /// `status --check`.
    Check,
    /// `helm test`.
    HelmTest,
    /// `--wait healthy`.
    Healthy,
    /// The wait with which a plan ends. The steps before it run, because they may be the remedy.
    Plan,
    /// The start of an upgrade, during which the problem would look like a failure of the new binary.
    Upgrade,
    /// The permit to stop the last voter that does not have such a problem. A node that has one votes, but serves nothing.
    Permit,
    /// The readiness probes of the node. No problem fails a liveness probe, because a restart is no remedy.
    Readiness,
    /// etcd's `/readyz/data_corruption` and `/health` at the node. It also raises the alarm `CORRUPT`.
    Integrity,
}

/// The consequences of the problems with one code.
#[derive(Clone, Copy, Debug)]
pub struct Policy {
    pub code: Code,
    /// The lowest severity at which the problem blocks anything.
    pub from: Severity,
    pub blocks: &'static [Gate],
    pub alert: Alert,
}

/// How Prometheus sees a problem. Nodes report their warnings and errors in the metric `raftctl_problem`.
#[derive(Clone, Copy, Debug)]
pub enum Alert {
    /// The problem is only ever a note.
    Silent,
    /// The alert `RaftctlProblem`, which names the code.
    General,
    /// An alert for this code alone.
    Own(AlertRule),
    /// The alerts with these names cover it, mostly from other metrics.
    CoveredBy(&'static [&'static str]),
}

/// An alert on `raftctl_problem`.
#[derive(Clone, Copy, Debug)]
pub struct AlertRule {
    pub name: &'static str,
    /// How long the problem must last, as Prometheus writes it.
    pub duration: &'static str,
    /// The label `severity`.
    pub severity: &'static str,
    /// With `NODE` in it, each node has its own alert. With `CLUSTER`, there is one, whichever nodes report the problem.
    pub summary: &'static str,
    /// It ends with a command, which gets the option `--cluster`.
    pub description: &'static str,
}

impl Policy {
    pub const ALL: &[Policy] = POLICIES;

    /// None if this version knows no problem with that code.
    pub fn of(code: Code) -> Option<&'static Policy> {
        POLICIES.iter().find(|policy| policy.code == code)
    }
}

impl Problem {
    pub fn blocks(&self, gate: Gate) -> bool {
        let policy = Policy::of(self.code).unwrap_or(&UNKNOWN);
        self.severity >= policy.from && policy.blocks.contains(&gate)
    }

    /// Whether this problem blocks a gate of the node `reporter`. A node also reports the problems of others.
    pub fn blocks_at(&self, gate: Gate, reporter: &str) -> bool {
        self.blocks(gate) && self.node.as_deref().is_none_or(|node| node == reporter)
    }

    /// The severity that a node sends. Commands that do not know the policy let every error block waits and plans.
    pub(crate) fn sent_severity(&self) -> Severity {
        if self.blocks(Gate::Healthy) { self.severity } else { self.severity.min(Severity::Warning) }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_diagnostic::Exit;

    use super::Gate::{Check, Healthy, HelmTest, Integrity, Permit, Plan, Readiness, Upgrade};
    use super::*;

    fn problem(code: Code, severity: Severity) -> Problem {
        Problem::new(code, severity, Some("n1"), "it is so", "do this")
    }

    fn blocked(problem: &Problem) -> Vec<Gate> {
        let all = [Check, HelmTest, Healthy, Plan, Upgrade, Permit, Readiness, Integrity];
        all.into_iter().filter(|gate| problem.blocks(*gate)).collect()
    }

    #[test]
    fn every_code_of_a_problem_has_one_policy() {
        // Commands and nodes fail with these, but no status has them.
        let failures = [
            Code::StateNotReached,
            Code::OtherCopyRuns,
            Code::MachineProblem,
            Code::ProgramSilent,
            Code::UnknownProgram,
            Code::BackupUnverified,
        ];
        for code in Code::ALL.iter().filter(|code| code.as_str().starts_with("E07")) {
            assert_ne!(Policy::of(*code).is_some(), failures.contains(code), "{code}");
        }
        assert!(POLICIES.is_sorted_by(|one, next| one.code < next.code));
    }

    #[test]
    fn a_note_blocks_nothing_and_whatever_blocks_also_fails_the_check() {
        for policy in POLICIES {
            let code = policy.code;
            assert_eq!(blocked(&problem(code, Severity::Info)), [], "{code}");
            assert_eq!(policy.blocks.contains(&Check), !policy.blocks.is_empty(), "{code}");
            if policy.blocks.contains(&Check) && !policy.blocks.contains(&Healthy) {
                assert_eq!(code.exit(), Exit::Condition, "the check fails with {code}");
            }
        }
    }

    #[test]
    fn expiries_full_quotas_and_rival_archives_fail_only_the_check() {
        for code in [Code::CertificateExpiring, Code::KnownClientExpiring, Code::QuotaFull, Code::OtherArchive] {
            for severity in [Severity::Warning, Severity::Error] {
                let problem = problem(code, severity);
                assert_eq!(blocked(&problem), [Check], "{code}");
                assert_eq!(problem.sent_severity(), Severity::Warning, "{code}");
            }
        }
    }

    #[test]
    fn a_node_that_refuses_reads_makes_only_itself_unready() {
        for code in [Code::StateDamaged, Code::BehindArchive] {
            let problem = problem(code, Severity::Error);
            assert!(problem.blocks_at(Readiness, "n1") && !problem.blocks_at(Readiness, "n2"), "{code}");
        }
    }
}
