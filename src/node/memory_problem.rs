//! Decides what `status` says about the memory of this node, and what it advises.

use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_memory::{MemoryLeft, MemoryRoom, Reading};
use raftctl_replica::{WRITE_ANY_KEY, or_delete_keys};
use raftctl_storage::layout::MemoryNeed;

/// The present limit, and the one that would suffice for a state of this size.
pub fn need(room: &MemoryRoom, state_bytes: u64) -> MemoryNeed {
    MemoryNeed::new(room.limit.limit_bytes, room.sufficient_limit(state_bytes))
}

/// What the node knows beside its newest reading.
#[derive(Clone, Copy, Default)]
pub struct MemoryFacts {
    /// The size that the state may reach with what is on the disk already.
    pub state_bytes: u64,
    /// The size of a state from the leader that does not fit.
    pub too_large_state_bytes: Option<u64>,
    pub keeps_deleted_values: bool,
    pub is_compacted_by_clients: bool,
    pub is_shortage_transient: bool,
    pub is_leader: bool,
    /// The note that the previous process has left.
    pub earlier: Option<MemoryNeed>,
}

impl MemoryFacts {
    /// `name` is the name of this node.
    pub fn problem(&self, reading: &Reading, name: Option<&str>) -> Option<Problem> {
        let (called, room) = (name.unwrap_or("a node"), reading.tightest.as_ref()?);
        let problem = |severity, has: &str, fix: String| {
            Some(Problem::new(Code::MemoryShort, severity, name, format!("{called} has {has}: {}", room.limit), fix))
        };
        if let Some(bytes) = self.too_large_state_bytes {
            return problem(
                Severity::Error,
                "too little memory for the data of its leader",
                need(room, bytes).advice(),
            );
        }
        if room.is_nearly_used_up() && self.keeps_deleted_values {
            return problem(Severity::Warning, "little memory left", WRITE_ANY_KEY.to_owned());
        }
        let advice = need(room, self.state_bytes).advice();
        if reading.is_low() && !self.is_shortage_transient {
            // Only the leader knows how large the data has become, and it reports that for a follower that is behind.
            let fix = match self.is_leader {
                true if room.is_worth_deleting(self.state_bytes) => {
                    format!("{advice}, {}", or_delete_keys(self.is_compacted_by_clients))
                }
                false if matches!(reading.left, MemoryLeft::Out { .. }) => "give the node more memory".to_owned(),
                _ => advice,
            };
            return problem(Severity::Error, "too little memory for new entries", fix);
        }
        if room.is_nearly_used_up() {
            let least_mib = room.least_bytes() >> 20;
            let fix = format!("{advice}; with less than {least_mib} MiB left, it accepts no new entries");
            return problem(Severity::Warning, "little memory left", fix);
        }
        let need = self.earlier.filter(|need| room.limit.limit_bytes < need.needed_bytes)?;
        let message = format!("before its last start, {called} {}", need.cause());
        Some(Problem::new(Code::MemoryShort, Severity::Warning, name, message, need.advice()))
    }
}

#[cfg(test)]
mod tests {
    use raftctl_memory::{Gauge, Load, MemoryLimit, MemoryUse};

    use super::*;

    const MIB: u64 = 1 << 20;

    /// The problem of a node that may use 160 MiB.
    fn problem(used_mib: u64, facts: MemoryFacts) -> Option<(Severity, String)> {
        let limits = vec![MemoryLimit::new(160 * MIB, used_mib * MIB, "it allows")];
        let load = Load { state_bytes: facts.state_bytes, pending_bytes_max: 64 * MIB, ..Load::default() };
        let reading = Gauge::default().read(MemoryUse { resident_bytes: 0, limits }, load);
        facts.problem(&reading, Some("n1")).map(|problem| (problem.severity, problem.fix.to_string()))
    }

    #[test]
    fn deleting_is_advised_only_if_the_keys_take_the_memory() {
        let leader = MemoryFacts { state_bytes: 110 * MIB, is_leader: true, ..MemoryFacts::default() };
        let advice = "give it at least 232 MiB of memory";
        assert_eq!(problem(145, leader), Some((Severity::Error, format!("{advice}, {}", or_delete_keys(false)))));
        let compacted = problem(145, MemoryFacts { is_compacted_by_clients: true, ..leader });
        assert!(compacted.is_some_and(|(_, fix)| fix.contains("compact the history")));
        assert_eq!(problem(145, MemoryFacts { is_leader: false, ..leader }), Some((Severity::Error, advice.into())));
        let without_keys = problem(145, MemoryFacts { state_bytes: MIB, ..leader });
        assert_eq!(without_keys, Some((Severity::Error, "give it at least 194 MiB of memory".into())));
        let after_deletion = problem(145, MemoryFacts { keeps_deleted_values: true, ..leader });
        assert_eq!(after_deletion, Some((Severity::Warning, WRITE_ANY_KEY.into())));
    }

    #[test]
    fn a_transient_shortage_is_only_a_warning() {
        let facts = MemoryFacts { is_shortage_transient: true, ..MemoryFacts::default() };
        assert_eq!(problem(145, facts).map(|(severity, _)| severity), Some(Severity::Warning));
    }

    #[test]
    fn a_kill_is_reported_until_the_limit_suffices() {
        let after_kill = |needed_mib: u64| {
            let earlier = Some(MemoryNeed::new(100 * MIB, needed_mib * MIB));
            problem(50, MemoryFacts { earlier, ..MemoryFacts::default() })
        };
        assert_eq!(after_kill(200), Some((Severity::Warning, "give it at least 200 MiB of memory".into())));
        assert_eq!(after_kill(160), None);
    }
}
