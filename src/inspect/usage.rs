//! Counts the writes in a log by key, prefix or author, to show what has filled it.
//!
//! An entry counts once for each key or range that it may change, with the bytes of its keys and values. An entry that
//! changes no key by name, such as the grant of a lease, counts once with its payload. Refused requests fill a log too,
//! so they count.

mod largest;

use raftctl_kv::codec::entry::{author_of, user_of};
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_kv::state_machine::KeyRange;
use raftctl_raft::Index;
use raftctl_storage::reader::{Damage, Item, WalkError};
use serde::Serialize;

use self::largest::Largest;
use super::certainty::{Certainty, Commits};
use super::extent::Extent;
use super::filter::Filter;
use super::log::{Progress, meter};
use super::reader::{Event, Gap, Reader};
use super::written_keys::{WrittenKey, with_keys};

/// Maximum number of groups that are counted exactly.
const GROUPS_MAX: usize = 500_000;

/// Maximum length of all their names.
const NAME_BYTES_MAX: usize = 32 << 20;

/// What the writes of a group have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grouping {
    Key,
    /// The key up to the first separator after the prefix of the filter, as in `scan --sum`.
    Prefix {
        separator: u8,
    },
    /// The identity that made the write, or else the etcd user.
    Author,
}

/// The number by which groups are ranked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    Writes,
    Bytes,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Count {
    pub writes: u64,
    pub size_bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    pub name: Vec<u8>,
    pub count: Count,
    /// Otherwise, the count is a lower bound.
    pub is_exact: bool,
}

/// The largest groups of a log. All counts but those of the groups are always exact.
#[derive(Clone, Debug, Default)]
pub struct Usage {
    /// The largest first.
    pub groups: Vec<Group>,
    /// The writes without a key, or without an author.
    pub unnamed: Count,
    pub total: Count,
    /// The writes among the total that are not known to be committed.
    pub uncertain_writes: u64,
    /// For an estimate: the most that was not counted for any group, in the unit of the order.
    pub error_max: Option<u64>,
    pub gaps: Vec<Gap>,
    pub damage: Vec<Damage>,
}

/// Counts the writes that `filter` selects, and returns the `limit` largest groups.
///
/// # Errors
/// There is no log, or it cannot be read.
pub fn usage(
    extent: &Extent,
    commits: &mut Commits,
    filter: &Filter,
    grouping: Grouping,
    order: Order,
    limit: usize,
    progress: &Progress<'_>,
) -> Result<Usage, WalkError> {
    let keys = filter.key.clone().map(KeyRange::one).or_else(|| {
        // The range of the empty prefix would leave out the empty key.
        filter.prefix.clone().filter(|prefix| !prefix.is_empty()).map(KeyRange::prefix)
    });
    let largest = Largest::new(order, GROUPS_MAX, NAME_BYTES_MAX);
    let mut counter = Counter { grouping, keys, largest, usage: Usage::default() };
    let (mut meter, wants_all, mut last) = (meter(progress), filter.is_empty(), Index(0));
    for event in Reader::open(&extent.source, filter.indexes())?.within(extent) {
        if let Event::Item(item) = &event {
            meter(item);
        }
        match &event {
            // After a truncation, an index comes a second time.
            Event::Item(Item::Record { header, payload, .. }) if header.id.index.0 > last.0 => {
                last = header.id.index;
                if wants_all || filter.wants(header, payload) {
                    let before = counter.usage.total.writes;
                    with_keys(header, payload, |keys| counter.entry(header, payload, keys));
                    let writes = counter.usage.total.writes - before;
                    if writes > 0 && !matches!(commits.of(header.id), Certainty::Committed) {
                        counter.usage.uncertain_writes += writes;
                    }
                } else if filter.is_behind(header) {
                    break;
                }
            }
            Event::Item(Item::Damage(damage)) => counter.usage.damage.push(damage.clone()),
            Event::Gap(gap) => counter.usage.gaps.push(*gap),
            _ => {}
        }
    }
    let Counter { largest, usage, .. } = counter;
    let damage = extent.source.confirm(usage.damage)?;
    Ok(Usage { error_max: largest.error_max(), groups: largest.into_groups(limit), damage, ..usage })
}

struct Counter {
    grouping: Grouping,
    /// The keys of the filter. The other keys of a selected transaction do not count.
    keys: Option<KeyRange>,
    largest: Largest,
    usage: Usage,
}

impl Counter {
    fn entry(&mut self, header: &RecordHeader, payload: &[u8], steps: Option<&mut [WrittenKey<'_>]>) {
        let author = match (self.grouping, header.kind) {
            (Grouping::Author, Kind::Command) => author_of(payload).or_else(|| user_of(payload)).map(str::as_bytes),
            _ => None,
        };
        match steps {
            Some([]) if header.kind != Kind::Command || self.keys.is_some() => {}
            Some([]) | None => self.add(author, header.length_bytes.into()),
            Some([step]) => self.write(step, author, step.key.len() + step.value_bytes),
            Some(steps) => {
                // Both branches of a transaction often write the same key.
                steps.sort_unstable_by_key(|step| (step.key, step.range_end));
                for same in steps.chunk_by(|one, next| (one.key, one.range_end) == (next.key, next.range_end)) {
                    self.write(&same[0], author, same.iter().map(|step| step.key.len() + step.value_bytes).sum());
                }
            }
        }
    }

    fn write(&mut self, step: &WrittenKey<'_>, author: Option<&[u8]>, bytes: usize) {
        let key = step.key;
        let prefix_bytes = match &self.keys {
            Some(keys) if !keys.contains(key) && !keys.overlaps(&KeyRange::new(key, step.range_end)) => return,
            Some(keys) if !keys.is_one() => keys.key.len(),
            _ => 0,
        };
        let name = match self.grouping {
            Grouping::Key => Some(key),
            Grouping::Prefix { separator } => {
                Some((prefix_bytes + 1..key.len()).find(|at| key[*at] == separator).map_or(key, |at| &key[..=at]))
            }
            Grouping::Author => author,
        };
        self.add(name, bytes as u64);
    }

    fn add(&mut self, name: Option<&[u8]>, bytes: u64) {
        self.usage.total.add(bytes);
        match name {
            Some(name) => self.largest.add(name, bytes),
            None => self.usage.unnamed.add(bytes),
        }
    }
}

impl Count {
    fn add(&mut self, bytes: u64) {
        self.writes += 1;
        self.size_bytes += bytes;
    }

    fn by(self, order: Order) -> u64 {
        match order {
            Order::Writes => self.writes,
            Order::Bytes => self.size_bytes,
        }
    }
}
