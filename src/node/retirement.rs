//! Stops a node for good when it meets the successor of its cluster, and lets the successor report that.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_observe::Level;
use raftctl_raft::{ClusterId, Index, LogId, Term};
use raftctl_transport::identity::Replaced;

use crate::event_loop::EventLoop;

/// Maximum number of retired nodes that a node reports.
const REPORTED_MAX: usize = 16;

#[derive(Default)]
pub(crate) struct Retirement {
    /// Why this node must stop, once it has met a successor.
    pub own: Option<String>,
    /// The last words of the old nodes that have met this one, by their addresses.
    others: BTreeMap<SocketAddr, String>,
}

impl EventLoop {
    pub(crate) fn retire(&mut self, by: ClusterId, address: SocketAddr, replaced: Replaced) {
        let core = self.replica.core();
        let name = self.name_of(core.id());
        let mut directory = self.facts.data_dir.trim_end_matches("/data").to_owned();
        if self.facts.secret.is_some() {
            // Such a node moves its data there, and joins the successor.
            directory += &format!(".removed.{:.8}", replaced.cluster_id.to_string());
        }
        let first = first_missing(replaced.kept(), core.last(), |index| core.term_at(index));
        let writes = missing_writes(&name, &directory, first, core.is_recovering());
        let last = replaced.last;
        self.retirement.own = Some(format!("the cluster {by} at {address} continues after entry {last}; {writes}"));
    }

    pub(crate) fn note_retired(&mut self, address: SocketAddr, reason: String) {
        let address = SocketAddr::new(address.ip().to_canonical(), address.port());
        let others = &mut self.retirement.others;
        if others.len() < REPORTED_MAX && others.insert(address, reason.clone()).is_none() {
            self.log.problem(Level::Warn, Code::Superseded, &retired(address, &reason));
        }
    }

    /// They do no harm any more, so `status --check` passes.
    pub(crate) fn retired_nodes(&self, name: Option<&str>) -> Vec<Problem> {
        let fix = (
            "its data is kept on its machine, where reading it may need root; `",
            raftctl("explain").with(Code::FormerNodes),
            "` shows how to copy writes",
        );
        let problem = |(address, reason): (&SocketAddr, &String)| {
            Problem::new(Code::Superseded, Severity::Info, name, retired(*address, reason), fix.clone())
        };
        self.retirement.others.iter().map(problem).collect()
    }
}

/// A recovering node has cut its log at the damage, so its log does not show all that it has stored.
fn missing_writes(name: &str, directory: &str, first: Option<Index>, is_recovering: bool) -> String {
    match first {
        _ if is_recovering => {
            format!("{name} has a damaged log, which may have writes that it lacks; see: raftctl inspect {directory}")
        }
        Some(first) => {
            format!(
                "{name} may have writes that it lacks; to list them: raftctl log show {directory} --index {first}.."
            )
        }
        None => format!("it has all writes of {name}"),
    }
}

fn retired(address: SocketAddr, reason: &str) -> String {
    format!("an old node at {address} has stopped for good, and said: {reason}")
}

/// The first entry of a log that may be committed, and that a successor lacks which has `kept` the entries up to that
/// one. `last` ends the log.
fn first_missing(kept: LogId, last: LogId, term_at: impl Fn(Index) -> Option<Term>) -> Option<Index> {
    // The leader of the last kept term had all entries that were committed before (I4).
    if (last.term, last.index) <= (kept.term, kept.index) {
        return None;
    }
    // Two logs are the same up to any entry that both have (Log Matching).
    let mut shared = kept.index.min(last.index);
    while shared > Index(0) && term_at(shared).is_some_and(|term| term != kept.term) {
        shared = shared.prev();
    }
    Some(shared.next())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_log_never_counts_as_contained_in_the_successor() {
        assert_eq!(missing_writes("n1", "/data", None, false), "it has all writes of n1");
        assert!(missing_writes("n1", "/data", None, true).contains("may have writes"));
    }

    #[test]
    fn the_list_begins_no_later_than_the_first_entry_that_the_successor_lacks() {
        let first = |terms: &[u64]| {
            let last = LogId::new(terms.len() as u64, terms[terms.len() - 1]);
            let term_at = |index: Index| terms.get(index.0 as usize - 1).map(|term| Term(*term));
            first_missing(LogId::new(4, 2), last, term_at).map(|index| index.0)
        };
        assert_eq!(first(&[1, 2, 2]), None);
        assert_eq!(first(&[1, 2, 2, 2]), None);
        assert_eq!(first(&[1, 1, 1, 1, 1]), None, "a later leader has discarded these entries");
        assert_eq!(first(&[1, 2, 2, 2, 2]), Some(5));
        assert_eq!(first(&[1, 2, 3]), Some(3), "the lost majority has used the index again");
        assert_eq!(first(&[1, 1, 1, 3]), Some(1));
    }
}
