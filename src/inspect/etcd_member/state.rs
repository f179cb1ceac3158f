//! Earlier states of a member of etcd, for the commands that replay a log.
//!
//! `Store` decides what each entry does, and the state machine only gets the resulting changes. It counts just the entries
//! that it applies. Keys keep the revisions of etcd all the same: see `EtcdRevisions`.

use std::iter;
use std::sync::{Arc, OnceLock};

use raftctl_kv::codec::{EntryError, Kind, RecordHeader, Settings};
use raftctl_kv::state_machine::{
    Applied, DeleteRange, EtcdRevisions, KeyRange, LeaseId, Outcome, Put, SessionId, SessionLimits, SessionTag,
    Sessions, StateMachine, StoreRequest, StoreWrite, Txn, TxnStep,
};
use raftctl_raft::{ENTRY_VERSION_NEWEST, Index};
use raftctl_storage::reader::Item;

use super::items::Items;
use super::{Action, Database, EtcdMember, Op, Request, Row, Store};

/// What a replay of etcd's log needs besides the state machine.
#[derive(Debug, Default)]
pub struct EtcdState {
    store: Store,
    /// The entries that follow, as etcd wrote them.
    entries: Option<Items>,
    /// The entries that may have had another outcome, in ascending order.
    pub uncertain: Vec<Index>,
    /// Whether the keys may differ from those of etcd since such an entry.
    may_differ: bool,
    /// The compacted revision and the rows of the database, once an entry has needed them.
    stored: OnceLock<Option<(u64, Vec<Row>)>>,
}

impl EtcdMember {
    /// Whether the log begins with the first entry of the cluster, and shows no earlier keys. A cluster that was restored
    /// from a backup begins with a snapshot of entries that only add members. Only a database can confirm the answer.
    pub(in super::super) fn is_complete(&self) -> bool {
        self.logs.first().is_some_and(|file| file.sequence == 0) && !self.log_facts().is_restored
    }

    /// Whether the database has changes that a replay from entry 1 does not make: it is older than the log, or
    /// `--force-new-cluster` has overwritten an entry. False if the log or the database does not tell.
    pub(in super::super) fn has_unlogged_keys(self: &Arc<EtcdMember>) -> bool {
        let Some((path, applied)) = self.database() else { return false };
        let Ok(Database { store: stored, .. }) = self.content_of(path) else { return false };
        let mut store = Store::default();
        for item in self.untranslated(Index(1)) {
            match item {
                Item::Record { header, .. } if header.id.index > applied.index => break,
                Item::Record { header, payload, .. } if header.kind == Kind::Command => {
                    let request = Request::of(&payload);
                    if !store.admits(&request).1 {
                        return false;
                    }
                    store.apply(&request);
                }
                Item::Damage(_) => return false,
                _ => {}
            }
        }
        // Damage explains a single key.
        stored.revision > store.revision
            || stored.keys().keys().filter(|key| !store.keys().contains_key(*key)).count() > 1
    }

    /// The state of a new cluster, whose revision is 1.
    pub(in super::super) fn begin(self: &Arc<EtcdMember>) -> (StateMachine, EtcdState) {
        let mut machine = StateMachine::new(u64::MAX, SessionLimits::default());
        machine.set_entry_version(ENTRY_VERSION_NEWEST);
        machine.skip(1, 0);
        (machine, EtcdState { entries: Some(self.untranslated(Index(1))), ..EtcdState::default() })
    }

    /// The state of the newest database, without the entries after it.
    ///
    /// # Errors
    /// A sentence that says what is damaged.
    pub(in super::super) fn load(
        self: &Arc<EtcdMember>,
        settings: &Settings,
    ) -> Result<(StateMachine, EtcdState), String> {
        let (path, last) = self.database().ok_or("there is no database")?;
        let database = self.content_of(path)?;
        let mut store = database.store.clone();
        if self.state_facts().may_be_ahead {
            self.undo_later_alarms(&mut store, last.index);
        }
        let image = database.into_state(settings).map_err(|error| error.to_string())?;
        // The next change gets the next revision, because the log goes on.
        let applied = image.applied();
        let revisions = EtcdRevisions::restored([[1, 1, applied]], applied).ok_or("it has no revision")?;
        let map = image.map().clone().with_etcd_revisions(revisions);
        let mut machine = StateMachine::restore(map, Sessions::new(SessionLimits::default()), 0, 0);
        machine.set_users(image.users().cloned());
        // etcd had accepted every value in its log.
        machine.set_value_bytes_max(u64::MAX);
        Ok((machine, EtcdState { store, entries: Some(self.untranslated(last.index.next())), ..EtcdState::default() }))
    }

    fn undo_later_alarms(self: &Arc<EtcdMember>, store: &mut Store, applied: Index) {
        let alarms = |first: Index| {
            self.untranslated(first).filter_map(|item| match item {
                Item::Record { header, payload, .. } if header.kind == Kind::Command => {
                    let action = Request::of(&payload).action;
                    matches!(action, Action::Alarm { .. }).then_some((header.id.index, action))
                }
                _ => None,
            })
        };
        let later = alarms(applied.next()).filter(|(index, _)| *index > applied).map(|(_, action)| action);
        // The whole log is only read if a later entry has an alarm.
        let earlier = iter::once_with(|| alarms(Index(1)).filter(|(index, _)| *index <= applied).collect::<Vec<_>>());
        let earlier = earlier.flat_map(|found| found.into_iter().rev()).map(|(_, action)| action);
        // etcdctl only turns off alarms that are on.
        for alarm in store.undo_alarms(later, earlier) {
            store.set_alarm(alarm, !self.is_complete());
        }
    }

    /// Reads one of the databases as a whole.
    ///
    /// # Errors
    /// A sentence that says what is damaged.
    pub(in super::super) fn content_of(&self, path: &std::path::Path) -> Result<Database, String> {
        self.read_database(path, |file| {
            let compacted_to = file.facts()?.compacted_to;
            file.with(|file| Database::read(file, compacted_to))
        })
    }
}

impl EtcdState {
    /// Applies the next entry; returns none if it is no write, or if etcd has refused it.
    ///
    /// # Errors
    /// The entry is damaged, or of a later version.
    pub fn apply(&mut self, machine: &mut StateMachine, header: &RecordHeader) -> Result<Option<Applied>, EntryError> {
        let found = self.entries.iter_mut().flatten().find_map(|item| match item {
            Item::Record { header: own, payload, .. } if own.id == header.id => Some((own.kind, payload)),
            _ => None,
        });
        let request = match found {
            Some((Kind::Command, data)) => Request::of(&data),
            Some(_) => return Ok(None),
            None => return Err(EntryError::Malformed("the log changed while it was being read".to_owned())),
        };
        let is_admitted = self.admits(&request, header.id.index);
        let effect = self.store.apply_if(is_admitted, &request);
        let mirrored = match request.action {
            Action::Unknown => return Err(EntryError::UnknownCommand),
            _ if effect.is_refused => return Ok(None),
            Action::Write { .. } => {
                StoreRequest::Txn(Txn::new(Vec::new(), effect.rows.iter().map(step).collect(), Vec::new()))
            }
            Action::Compact(_) => StoreRequest::Compact { revision: self.store.compacted_to },
            Action::Grant { lease, ttl_s } => {
                let ttl_ms = ttl_s.max(1).cast_unsigned().saturating_mul(1_000);
                StoreRequest::GrantLease { id: LeaseId(lease), ttl_ms }
            }
            Action::Revoke(lease) => StoreRequest::RevokeLease { id: LeaseId(lease) },
            Action::Users(_) => {
                machine.set_users(Some(Arc::new(self.store.users.clone())));
                StoreRequest::Txn(Txn::new(Vec::new(), Vec::new(), Vec::new()))
            }
            Action::Alarm { .. } | Action::V2 { .. } | Action::Nothing => return Ok(None),
        };
        // With this session, a change gets etcd's next revision.
        let (session, serial) = (SessionId::for_etcd_clients(0), header.id.index.0);
        let write =
            StoreWrite::new(mirrored, Some(SessionTag { session, serial, awaited_from: serial, opened_ms: 0 }), 0);
        let outcome =
            if effect.has_failed_condition { Outcome::ConditionFailed { current: None } } else { Outcome::Written };
        Ok(Some(machine.apply_request(machine.applied() + 1, header.id.term.0, &write, |_| outcome)))
    }

    /// Whether etcd has probably carried out a request. Releases differ in the permissions that they check, so the
    /// database decides where it can.
    fn admits(&mut self, request: &Request, index: Index) -> bool {
        let (is_likely, is_certain) = self.store.admits(request);
        if is_certain {
            let reads_keys = matches!(&request.action, Action::Write { txn, .. }
                if self.may_differ && (!txn.is_unconditional() || txn.ops().any(|op| matches!(op, Op::Delete(_)))));
            self.uncertain.extend(reads_keys.then_some(index));
            return is_likely;
        }
        let is_stored = self.is_stored(request, index);
        if is_stored == Some(false) {
            return false;
        }
        // Even a stored change proves nothing: a user with more rights may have repeated the request.
        self.uncertain.push(index);
        self.may_differ = true;
        is_likely
    }

    /// Whether the next revision in the database has the change of a request; none if the database does not tell.
    fn is_stored(&self, request: &Request, index: Index) -> Option<bool> {
        let member = &self.entries.as_ref()?.member;
        let (path, _) = member.database().filter(|(_, applied)| index <= applied.index && !self.may_differ)?;
        let read = || member.content_of(path).ok().map(|database| (database.store.compacted_to, database.rows));
        let (compacted_to, rows) = self.stored.get_or_init(read).as_ref()?;
        let next = rows.get(rows.partition_point(|row| row.at.0 <= self.store.revision));
        self.store.begins_with(request, next).filter(|_| self.store.revision >= *compacted_to)
    }
}

fn step(row: &Row) -> TxnStep {
    if row.is_deletion {
        return TxnStep::DeleteRange(DeleteRange::new(KeyRange::one(row.key.to_vec())));
    }
    let mut put = Put::new(row.key.to_vec(), row.value.to_vec());
    put.lease = Some(LeaseId(row.lease));
    TxnStep::Put(put)
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use serde_json::Value;

    use super::super::super::etcd_samples::data;
    use super::super::super::log::Source;
    use super::super::super::replay::{Begin, Replay};
    use super::*;

    /// Key, value, the revisions of its creation and last change, version and lease.
    type Row = (Vec<u8>, Vec<u8>, [i64; 4]);

    /// The keys as etcd printed them.
    fn printed(version: &str) -> Vec<Row> {
        let printed = std::fs::read(data(version).join("keys.json")).unwrap();
        let printed: Value = serde_json::from_slice(&printed).unwrap();
        let row = |key: &Value| {
            let bytes = |name: &str| {
                let text = key[name].as_str().unwrap_or_default();
                base64::engine::general_purpose::STANDARD.decode(text).unwrap()
            };
            let numbers = ["create_revision", "mod_revision", "version", "lease"];
            (bytes("key"), bytes("value"), numbers.map(|name| key[name].as_i64().unwrap_or(0)))
        };
        printed["kvs"].as_array().unwrap().iter().map(row).collect()
    }

    fn rows(machine: &StateMachine) -> Vec<Row> {
        let revisions = machine.map().etcd_revisions();
        let row = |entry: &raftctl_kv::state_machine::Entry| {
            let of = revisions.of_key(entry);
            let numbers = [of.created, of.modified, entry.version(), entry.lease().0.cast_unsigned()];
            (entry.key().to_vec(), entry.value().to_vec(), numbers.map(u64::cast_signed))
        };
        machine.map().entries().map(row).collect()
    }

    #[test]
    fn the_log_gives_the_state_that_etcd_had_with_its_database_and_without() {
        for (version, member) in [("3.4", "m1"), ("3.4", "m2"), ("3.5", "m2")] {
            let (source, mut revisions) = (Source::at(data(version).join(member)), Vec::new());
            for begin in [Begin::Early, Begin::Near(Index(u64::MAX))] {
                let mut replay = Replay::open(&source, begin, &|_| {}).unwrap();
                assert_eq!(replay.base().is_none(), begin == Begin::Early);
                while replay.step().unwrap().is_some() {}
                assert_eq!(rows(replay.machine()), printed(version), "{version} {member} {begin:?}");
                let users = replay.machine().users().expect("there are users");
                assert!(users.is_on() && users.users().len() == 2 && users.roles().len() == 2, "{users:?}");
                revisions.push(users.revision());
            }
            // The database has the number that etcd has counted.
            assert_eq!(revisions[0], revisions[1], "{version} {member}");
        }
    }
}
