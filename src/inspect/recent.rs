//! Decides whether the history in a node's memory shows keys as a replay of its log would.

use raftctl_kv::codec::{Entry, RecordHeader, decode_entry};
use raftctl_kv::state_machine::{Command, Operation, Step};
use raftctl_raft::Index;
use raftctl_storage::reader::Item;

use super::entry_times::last_at;
use super::log::Source;
use super::moment::{Numbering, Search, Target};

/// The last entry of the state at `target`, found without a replay. A plain number counts as an index.
///
/// None if only `find_state` can find that state, or explain what is wrong with the target.
pub fn last_entry(source: &Source, target: Target, search: &Search<'_>) -> Option<RecordHeader> {
    let index = match target {
        Target::Time { wall_ms } => last_at(source, wall_ms, search, &|_| {}).ok()?,
        Target::Revision { numbering: Numbering::Etcd, .. } | Target::End => return None,
        Target::Revision { number, is_before, .. } => Index(number.checked_sub(u64::from(is_before))?),
    };
    let mut records = source.walk().ok()?.starting_at(index).filter_map(|item| match item {
        Item::Record { header, payload, .. } if header.id.index >= index => Some((header, payload)),
        _ => None,
    });
    let (entry, _) = records.next().filter(|(header, _)| header.id.index == index)?;
    let last = records.try_fold(index, |previous, (header, payload)| {
        let is_next = header.id.index == previous.next();
        (is_next && !hides_the_past(&decode_entry(header.kind, &payload).ok()?)).then_some(header.id.index)
    })?;
    (index..=last).contains(&search.up_to).then_some(entry)
}

/// A node shows only its present configuration. And a lease that is removed from a key also vanishes from its history.
fn hides_the_past(entry: &Entry) -> bool {
    let removes_lease = |command: &Command| matches!(command.operation, Operation::Lease { ttl_ms: 0 });
    match entry {
        Entry::Config { .. } => true,
        Entry::Command(command) => removes_lease(command),
        Entry::Transaction(transaction) => {
            let mut steps = transaction.then.iter().chain(&transaction.otherwise);
            steps.any(|step| matches!(step, Step::Write(command) if removes_lease(command)))
        }
        Entry::Noop | Entry::Tick { .. } | Entry::Request(_) => false,
    }
}
