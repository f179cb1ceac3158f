//! Compares the answers to transaction clients with the committed log.
//!
//! The model of the store applies the writes of these clients. Transactions and requests take effect completely or not
//! at all, keys expire when log time has passed the end of their lease, and each change comes with the previous state
//! of its key. Every write of a transaction client is one entry without a session, so the log allows exactly one
//! outcome.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::api::{Item, KeyChange, State};
use raftctl_kv::codec::Kind;
use raftctl_kv::codec::entry::{
    LoggedWrite, decode_command, decode_config, decode_stamp, unpack_response, unpack_response_as_of,
};
use raftctl_kv::state_machine::{
    ENTRY_VERSION_OF_ETCD_REVISIONS, ENTRY_VERSION_OF_NEWEST_CHANGE, ENTRY_VERSION_OF_REQUESTS, Entry, Outcome,
    RangeQuery, StoreError, StoreRequest, StoreResponse, UpdateRef,
};
use raftctl_raft::{Index, Time};

use super::checkers::{Checked, Checkers, hold};
use super::script::Violation;
use super::store_model::{Answer, Change, Known, Lease, StoreModel, known};
use super::txn_clients::{ACCOUNTS, DEPOSIT, Note, account};
use super::watch_clients::ReceivedChanges;

/// Tolerance for log time, which is counted in whole milliseconds. The rest of a millisecond counts for the next time
/// stamp.
const ROUNDING: Duration = Duration::from_millis(2);

/// The result that the log gives for one write.
enum Expected {
    Outcome(Outcome),
    Answer(Result<Answer, StoreError>),
    /// A compaction up to this revision. The model does not know how much of the past is kept.
    Compaction(u64),
}

struct TxnChecker {
    model: StoreModel,
    /// Whether the log may have a [`StoreRequest`] (R114).
    has_requests: bool,
    /// Entries with commands of other clients. The model does not know whether they have changed a key.
    commands: BTreeSet<u64>,
}

/// Compares everything that clients have noted with the log. No clock runs faster than true time by more than
/// `drift_ppm`. If it is none, clocks jump, and the duration of leases cannot be checked.
pub(super) fn judge(checkers: &Checkers, notes: &[Note], heard: &[ReceivedChanges], drift_ppm: Option<u32>) -> Checked {
    let mut by_index: BTreeMap<Index, Vec<&Note>> = BTreeMap::new();
    for note in notes {
        match note {
            Note::Write { revision: at, .. } | Note::Scan { at, .. } | Note::Range { at, .. } => {
                by_index.entry(*at).or_default().push(note);
            }
            Note::Changes { .. } | Note::Compacted { .. } => {}
        }
    }
    let mut checker = TxnChecker { model: StoreModel::new(u64::MAX), has_requests: false, commands: BTreeSet::new() };
    for note in by_index.remove(&Index(0)).into_iter().flatten() {
        checker.compare(note, None)?;
    }
    check_agreement(notes, heard)?;
    for (id, kind, payload) in checkers.committed_entries() {
        let proposed = checkers.proposed(id.index);
        let expected = checker.apply(id.index, proposed, kind, payload)?;
        let ended = checker.model.end(kind == Kind::Tick);
        ended.iter().try_for_each(|lease| check_end(id.index, proposed, lease, drift_ppm))?;
        for note in by_index.remove(&id.index).into_iter().flatten() {
            checker.compare(note, expected.as_ref())?;
        }
    }
    hold(by_index.is_empty(), "I12 transactions", || "an answer is as of an index that is not committed".to_owned())?;
    notes.iter().try_for_each(|note| checker.check_changes(note))?;
    heard.iter().try_for_each(|heard| checker.check_heard(heard))
}

/// Checks that all nodes name the same revision for the state after an entry.
fn check_agreement(notes: &[Note], heard: &[ReceivedChanges]) -> Checked {
    let looked = notes.iter().filter_map(|note| match note {
        Note::Range { at, revision, .. } => Some((at.0, *revision)),
        _ => None,
    });
    let mut names = BTreeMap::new();
    for (at, revision) in looked.chain(heard.iter().flat_map(|heard| heard.seen().iter().copied())) {
        let first = *names.entry(at).or_insert(revision);
        hold(first == revision, "I12 former states", || {
            format!("the state as of {at} is called both {first} and {revision}")
        })?;
    }
    Ok(())
}

/// R110: by true time, no lease ends earlier than it says.
fn check_end(at: Index, now: Time, lease: &Lease, drift_ppm: Option<u32>) -> Checked {
    let lasted = now.since(lease.since);
    let counted = drift_ppm.map(|drift_ppm| lasted + lasted * drift_ppm / 1_000_000 + ROUNDING);
    hold(counted.is_none_or(|counted| counted >= Duration::from_millis(lease.ttl_ms)), "R110 leases", || {
        format!("a lease of {} ms has ended after {lasted:?}, at {at}", lease.ttl_ms)
    })
}

impl TxnChecker {
    fn apply(&mut self, at: Index, proposed: Time, kind: Kind, payload: &[u8]) -> Result<Option<Expected>, Violation> {
        match kind {
            Kind::Command => {
                let write = decode_command(payload).expect("replicas propose only commands that they can decode");
                self.model.begin(proposed, write.elapsed_ms());
                Ok(match write {
                    LoggedWrite::Request(write) => {
                        hold(self.has_requests, "R114 versions", || {
                            format!("{at} is a request, which not every member understands")
                        })?;
                        Some(match write.request {
                            StoreRequest::Compact { revision } => Expected::Compaction(revision),
                            request => Expected::Answer(self.model.request(&request, 0)),
                        })
                    }
                    LoggedWrite::Update(write) => match write.update {
                        UpdateRef::Transaction(_) => {
                            Some(Expected::Outcome(self.model.update(&write.update.to_update())))
                        }
                        UpdateRef::Command(_) => {
                            self.commands.insert(at.0);
                            None
                        }
                    },
                })
            }
            Kind::Tick => {
                self.model.begin(proposed, decode_stamp(payload).expect("a leader has written it"));
                Ok(None)
            }
            Kind::Config => {
                let (config, _) = decode_config(payload).expect("configurations can be read");
                self.model.begin(proposed, 0);
                if config.entry_version >= ENTRY_VERSION_OF_REQUESTS {
                    self.has_requests = true;
                    self.model.give_ids();
                }
                if config.entry_version >= ENTRY_VERSION_OF_NEWEST_CHANGE {
                    self.model.name_newest_change();
                }
                if config.entry_version >= ENTRY_VERSION_OF_ETCD_REVISIONS {
                    self.model.count_changes();
                }
                Ok(None)
            }
            _ => {
                self.model.begin(proposed, 0);
                Ok(None)
            }
        }
    }

    /// Checks an answer about the state after the entry that was just applied. `expected` is the result of that entry.
    fn compare(&self, note: &Note, expected: Option<&Expected>) -> Checked {
        match note {
            Note::Write { revision, outcome } => {
                let (is_so, log) = match expected {
                    None => (false, "nothing".to_owned()),
                    Some(Expected::Outcome(expected)) => (expected == outcome, format!("{expected:?}")),
                    Some(Expected::Answer(expected)) => {
                        let (heard, newest) = unpack_response_as_of(outcome.clone())
                            .map_or((None, None), |(result, newest)| (Some(Answer::of(result)), newest));
                        if expected.is_ok() {
                            self.check_revision(revision.0, newest.unwrap_or(revision.0))?;
                        }
                        (heard.as_ref() == Some(expected), format!("{expected:?}"))
                    }
                    Some(Expected::Compaction(to)) => {
                        let is_so = match unpack_response(outcome.clone()) {
                            Ok(Ok(StoreResponse::Compacted)) => *to < revision.0,
                            // A compaction goes no further than the newest change, whatever revision it names.
                            Ok(Err(StoreError::Compacted { oldest })) => {
                                *to <= oldest || self.is_revision(revision.0, oldest)
                            }
                            _ => false,
                        };
                        (is_so, format!("a compaction up to {to}"))
                    }
                };
                hold(is_so, "I12 transactions", || {
                    format!("the write at {revision} is answered with {outcome:?}, and the log gives {log}")
                })
            }
            Note::Scan { at, floor, items, is_stale } => {
                let item = |(key, known): (&Vec<u8>, &Known)| Item {
                    key: key.clone(),
                    value: known.value.clone(),
                    revision: Index(known.revision),
                    created: Index(known.created),
                    version: known.version,
                };
                let keys = &self.model.keys;
                hold(keys.iter().map(item).eq(items.iter().cloned()), "I12 transactions", || {
                    format!("a client was shown {items:?} as of {at}, and the log gives {keys:?}")
                })?;
                hold(*is_stale || at >= floor, "I12 transactions", || {
                    format!("a client was shown the keys as of {at}, after another answer had shown {floor}")
                })?;
                check_sum(items, *at)
            }
            Note::Range { at, revision, query, answer } => {
                self.check_etcd_revision(at.0, *revision)?;
                self.check_range(*at, query, answer)
            }
            Note::Changes { .. } | Note::Compacted { .. } => Ok(()),
        }
    }

    /// Checks the revision that clients written for etcd see for the state after an entry. The model does not know which
    /// commands of other clients have changed a key, and so it may miss some revisions.
    fn check_etcd_revision(&self, at: u64, revision: u64) -> Checked {
        let known = self.model.etcd_revision_at(at);
        let is_so = revision == known || (known..=at).contains(&revision) && !self.commands.is_empty();
        hold(is_so, "I12 former states", || {
            format!("programs written for etcd see revision {revision} for the state as of {at}, not {known}")
        })
    }

    /// Checks the revision of the newest change up to an entry.
    fn check_revision(&self, at: u64, revision: u64) -> Checked {
        hold(self.is_revision(at, revision), "I12 former states", || {
            format!("the state as of {at} is called {revision}, not {}", self.model.revision_at(at))
        })
    }

    fn is_revision(&self, at: u64, revision: u64) -> bool {
        let known = self.model.revision_at(at);
        revision == known || (known..=at).contains(&revision) && self.commands.contains(&revision)
    }

    /// Checks a read of a former state. The model knows all of them, but not how many a node still knows.
    fn check_range(&self, at: Index, query: &RangeQuery, answer: &Result<Answer, StoreError>) -> Checked {
        let known = self.model.look(query);
        let is_so = match answer {
            Err(StoreError::Compacted { oldest }) => query.revision < *oldest && *oldest <= at.0 + 1,
            answer => *answer == known,
        };
        hold(is_so, "I12 former states", || {
            format!("as of {at}, {query:?} is answered with {answer:?}, and the log gives {known:?}")
        })
    }

    /// R136, etcd's promise "reliable": a watch gets every change that it asked for, up to the last revision for which
    /// the node has confirmed that.
    fn check_heard(&self, heard: &ReceivedChanges) -> Checked {
        let ReceivedChanges { asked, after, certain_to, changes, .. } = heard;
        heard.seen().iter().try_for_each(|(at, revision)| self.check_etcd_revision(*at, *revision))?;
        let Some(after) = after else { return Ok(()) };
        let is_wanted = |(revision, key, current, _): &&Change| {
            (after + 1..=*certain_to).contains(revision)
                && asked.keys.contains(key)
                && !(asked.without_puts && current.is_some())
        };
        let all: Vec<Change> = self.model.changes.iter().filter(is_wanted).map(without_leases).collect();
        let state = |entry: &Option<Entry>| entry.as_ref().map(|entry| known(entry).1);
        let received = changes.iter().filter(|change| change.revision <= *certain_to).map(|change| {
            let (current, previous) = (state(&change.current), state(&change.previous));
            without_leases(&(change.revision, change.key().to_vec(), current, previous))
        });
        let received: Vec<Change> = received.collect();
        let is_same = |(received, known): (&Change, &Change)| {
            let (revision, key, current, previous) = received;
            let lacks_previous = previous.is_none() && current.is_some() && heard.without_previous.contains(revision);
            received == known || lacks_previous && (revision, key, current) == (&known.0, &known.1, &known.2)
        };
        hold(received.len() == all.len() && received.iter().zip(&all).all(is_same), "R136 watches", || {
            let keys = &asked.keys;
            format!(
                "reliable: a watch of {keys:?} from {after} to {certain_to} got {received:?}, and the log has {all:?}"
            )
        })
    }

    /// R115: a client that continues after the last revision that it has got receives each change once.
    fn check_changes(&self, note: &Note) -> Checked {
        match note {
            Note::Changes { after, up_to, changes } => {
                let is_between = |change: &&Change| change.0 > after.0 && change.0 <= up_to.0;
                let known: Vec<KeyChange> = self.model.changes.iter().filter(is_between).map(key_change).collect();
                hold(up_to >= after && known == *changes, "R115 watches", || {
                    format!("a watch from {after} on got {changes:?} up to {up_to}, and the log has {known:?}")
                })
            }
            Note::Compacted { after, oldest } => hold(oldest.prev() > *after, "R115 watches", || {
                format!("a watch from {after} on is refused, though all changes from {oldest} on are kept")
            }),
            Note::Write { .. } | Note::Scan { .. } | Note::Range { .. } => Ok(()),
        }
    }
}

/// The lease of a key may change without a change of the key.
fn without_leases((revision, key, current, previous): &Change) -> Change {
    let plain = |known: &Option<Known>| known.clone().map(|known| Known { lease: 0, ..known });
    (*revision, key.clone(), plain(current), plain(previous))
}

fn key_change((revision, key, current, previous): &Change) -> KeyChange {
    let state = |known: &Option<Known>| {
        known.as_ref().map(|known| State {
            value: known.value.clone(),
            revision: Index(known.revision),
            created: Index(known.created),
            version: known.version,
        })
    };
    KeyChange { revision: Index(*revision), key: key.clone(), current: state(current), previous: state(previous) }
}

/// Transfers never change the sum of all accounts.
fn check_sum(items: &[Item], at: Index) -> Checked {
    let accounts: Vec<Vec<u8>> = (0..ACCOUNTS).map(account).collect();
    let held = items.iter().filter(|item| accounts.contains(&item.key));
    let balances: Vec<i64> =
        held.map(|item| String::from_utf8_lossy(&item.value).parse().unwrap_or(i64::MIN)).collect();
    let sum = balances.iter().fold(0_i64, |sum, balance| sum.saturating_add(*balance));
    let is_whole = balances.is_empty() || balances.len() == accounts.len() && sum == DEPOSIT * ACCOUNTS as i64;
    hold(is_whole, "I12 transactions", || format!("as of {at} there are {balances:?} in the accounts"))
}

#[cfg(test)]
mod tests {
    use raftctl_kv::codec::entry::pack_response;
    use raftctl_kv::state_machine::{Put, Txn, TxnStep};

    use super::*;

    #[test]
    fn a_compaction_beyond_the_newest_change_may_find_everything_before_that_change_compacted() {
        let mut checker = TxnChecker { model: StoreModel::new(9), has_requests: true, commands: BTreeSet::new() };
        checker.model.name_newest_change();
        checker.model.end(false);
        let put = TxnStep::Put(Put::new("key", "value"));
        checker.model.request(&StoreRequest::Txn(Txn::new(Vec::new(), vec![put], Vec::new())), 0).unwrap();
        (2..=10).for_each(|_| drop(checker.model.end(false)));
        let refused = |oldest: u64| {
            let outcome = pack_response(Err(StoreError::Compacted { oldest }));
            checker.compare(&Note::Write { revision: Index(10), outcome }, Some(&Expected::Compaction(8)))
        };
        refused(2).unwrap();
        refused(8).unwrap();
        refused(3).unwrap_err();
    }
}
