//! Changes between the configurations of a log. Each entry has the whole configuration, so it is compared with the one
//! before.

use std::cell::RefCell;
use std::collections::BTreeMap;

use raftctl_kv::codec::entry::decode_config;
use raftctl_kv::codec::{Kind, Settings};
use raftctl_raft::{Config, Extension, Index, LogId, Member, WitnessId};
use raftctl_storage::snapshot_file;

use super::log::Source;

/// Changes in a configuration entry, except those of members and votes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfigChange {
    /// The settings of the cluster before and after the entry; none if it does not change them.
    pub settings: Option<(Settings, Settings)>,
    /// The address of the witness before and after the entry; none if it does not change it.
    pub witness: Option<(Option<String>, Option<String>)>,
    /// Another id for the witness at the same address.
    pub witness_id: Option<WitnessId>,
    /// The declared clients before and after the entry, as JSON or empty; none if it does not change them.
    pub declarations: Option<(String, String)>,
    /// Members for which the entry registers another start of their data directory.
    pub started: Vec<String>,
    /// Members with another address.
    pub moved: Vec<Member>,
    /// For each new invitation, the name of the node that may use it; none for any node.
    pub invited: Vec<Option<String>>,
    /// Number of invitations that were removed, because they were used or had ended.
    pub invitations_over: usize,
    /// Names whose certificates are revoked.
    pub revoked: Vec<String>,
    pub has_other_authorities: bool,
    /// The clusters that this one has replaced after the entry, as JSON; none if it does not change them.
    pub succession: Option<String>,
    /// New limit for the version of later entries; none if the entry does not change it.
    pub entry_version: Option<u16>,
}

/// The configuration changes of one log. A caller that walks over the log passes the configurations here, so that they
/// need not be read again.
#[derive(Debug)]
pub struct ConfigChanges<'a> {
    source: &'a Source,
    known: RefCell<BTreeMap<LogId, ConfigChange>>,
    /// The configuration that the walk has passed last.
    passed: RefCell<Option<Known>>,
}

/// A configuration, with the settings in the same entry.
type Known = (Config, Settings);

impl<'a> ConfigChanges<'a> {
    pub fn of(source: &'a Source) -> ConfigChanges<'a> {
        ConfigChanges { source, known: RefCell::default(), passed: RefCell::default() }
    }

    /// Notes that a walk begins, or continues after a gap in the log.
    pub fn begin(&self) {
        self.passed.replace(None);
    }

    /// Notes that a walk has reached this configuration.
    pub fn pass(&self, id: LogId, payload: &[u8]) {
        let now = decode_config(payload).ok();
        let before = self.passed.replace(now.clone());
        if let Some(now) = now.filter(|_| before.is_some() || id.index == Index(1)) {
            self.known.borrow_mut().insert(id, ConfigChange::between(before.as_ref(), &now, id.index));
        }
    }

    /// The changes in this configuration entry; empty if they cannot be determined.
    pub fn at(&self, id: LogId) -> ConfigChange {
        if !self.known.borrow().contains_key(&id) {
            self.read(id);
        }
        self.known.borrow().get(&id).cloned().unwrap_or_default()
    }

    /// Reads the log up to this entry, to find the configuration before it.
    fn read(&self, until: LogId) {
        let Ok(entries) = self.source.entries() else { return };
        let (mut before, mut is_first) = (None, true);
        for entry in entries {
            // After damage, a configuration may be missing.
            let Ok(entry) = entry else {
                before = None;
                continue;
            };
            let id = entry.header.id;
            if core::mem::take(&mut is_first) {
                before = self.before(id.index);
            }
            if entry.header.kind == Kind::Config {
                let now = decode_config(&entry.payload).ok();
                if let Some(now) = &now {
                    self.known.borrow_mut().insert(id, ConfigChange::between(before.as_ref(), now, id.index));
                }
                before = now;
            }
            if id.index >= until.index {
                break;
            }
        }
    }

    /// The configuration in force before the first entry in the log, if a snapshot has it.
    fn before(&self, first: Index) -> Option<Known> {
        let heads = self.source.snapshots().into_iter().filter_map(|snapshot| {
            let (_, head) = snapshot_file::read_head_on(self.source.disk(), &snapshot.path).ok()?;
            (head.config_index < first && head.last.index.next() >= first).then_some(head)
        });
        heads.max_by_key(|head| head.config_index).map(|head| (Config::clone(&head.config), head.settings))
    }
}

impl ConfigChange {
    /// Compares two configurations. Without the earlier one, the history of the settings still shows how these have
    /// changed.
    fn between(before: Option<&Known>, (now, settings): &Known, at: Index) -> ConfigChange {
        let Some((old, settings_before)) = before else {
            let settings = match now.settings_history.as_slice() {
                [.., old, new] if new.index == at => Some((old.settings.clone(), new.settings.clone())),
                _ => None,
            };
            return ConfigChange { settings, ..ConfigChange::default() };
        };
        let both = || now.members.iter().filter_map(|one| Some((one, old.member(one.id)?)));
        let started = both().filter(|(one, was)| one.storage != was.storage).map(|(one, _)| one.name.clone());
        let moved = both().filter(|(one, was)| one.address != was.address).map(|(one, _)| one.clone());
        let (trust, trust_before) = (&now.trust, &old.trust);
        let (witness, witness_before) = (now.witness(), old.witness());
        let is_new = |id| trust_before.invitations.iter().all(|one| one.id != id);
        let is_removed = |id| trust.invitations.iter().all(|one| one.id != id);
        let invited = trust.invitations.iter().filter(|one| is_new(one.id)).map(|one| one.name.clone());
        let revoked = trust.revoked.iter().filter(|one| !trust_before.revoked.contains(one));
        let declared = |config: &Config| config.extension(Extension::Declarations).unwrap_or_default().to_owned();
        ConfigChange {
            declarations: Some((declared(old), declared(now))).filter(|(before, after)| before != after),
            settings: (settings != settings_before).then(|| (settings_before.clone(), settings.clone())),
            witness: (witness != witness_before)
                .then(|| (witness_before.map(str::to_owned), witness.map(str::to_owned))),
            witness_id: Some(now.witness_id()).filter(|id| witness == witness_before && *id != old.witness_id()),
            started: started.collect(),
            moved: moved.collect(),
            invited: invited.collect(),
            invitations_over: trust_before.invitations.iter().filter(|one| is_removed(one.id)).count(),
            revoked: revoked.map(|one| one.name.clone()).collect(),
            succession: now
                .extension(Extension::Succession)
                .filter(|text| old.extension(Extension::Succession) != Some(text))
                .map(str::to_owned),
            has_other_authorities: trust.authorities != trust_before.authorities,
            entry_version: (now.entry_version != old.entry_version).then_some(now.entry_version),
        }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use raftctl_raft::{Goal, Invitation, InvitationId, NodeId, Revoked, SettingsRevision, StorageId, WITNESS};

    use super::*;

    fn member(id: u64) -> Member {
        let (name, address) = (format!("n{id}"), format!("host{id}:7101"));
        Member { id: NodeId(id), name, address, storage: StorageId(id.into()) }
    }

    #[test]
    fn an_entry_is_compared_with_the_one_before() {
        let old = Config { entry_version: 3, ..Config::of((1..=3).map(member).collect(), Vec::new()) };
        let mut new = Config { entry_version: 4, ..old.clone() };
        new.members[1].storage = StorageId(77);
        new.members[2].address = "elsewhere:7101".to_owned();
        new.trust.revoked = vec![Revoked { name: "anna".to_owned(), issued_until_s: 5 }];
        let (id, name) = (InvitationId(9), Some("n4".to_owned()));
        let invitation = Invitation { id, secret_hash: [0; 32], ends_ms: 1, name, goal: Goal::Voter, taken: None };
        new.trust.invitations = vec![invitation];
        new.client_urls.insert(WITNESS, "/mnt/share/raft".to_owned());
        let slow = Settings { election_timeout: Duration::from_secs(2), ..Settings::default() };
        let (before, now) = ((old, Settings::default()), (new, slow));
        let expected = ConfigChange {
            settings: Some((before.1.clone(), now.1.clone())),
            witness: Some((None, Some("/mnt/share/raft".to_owned()))),
            started: vec!["n2".to_owned()],
            moved: vec![now.0.members[2].clone()],
            invited: vec![Some("n4".to_owned())],
            revoked: vec!["anna".to_owned()],
            entry_version: Some(4),
            ..ConfigChange::default()
        };
        assert_eq!(ConfigChange::between(Some(&before), &now, Index(7)), expected);
        assert_eq!(ConfigChange::between(Some(&now), &now, Index(7)), ConfigChange::default());
        assert_eq!(ConfigChange::between(Some(&now), &before, Index(8)).invitations_over, 1);
        let mut void = now.clone();
        void.0.set_witness("/mnt/share/raft", WitnessId::VOID);
        assert_eq!(ConfigChange::between(Some(&now), &void, Index(8)).witness_id, Some(WitnessId::VOID));
    }

    #[test]
    fn the_history_shows_changes_of_settings_without_the_configuration_before() {
        let revision = |index, max_value_size| SettingsRevision {
            index: Index(index),
            settings: Settings { max_value_size, ..Settings::default() },
            ..SettingsRevision::default()
        };
        let settings_history = vec![revision(1, 10), revision(7, 20)];
        let now = Config { settings_history, ..Config::of(vec![member(1)], Vec::new()) };
        let now = (now, revision(7, 20).settings);
        let change = |at| ConfigChange::between(None, &now, Index(at)).settings;
        assert_eq!(change(7), Some((revision(1, 10).settings, revision(7, 20).settings)));
        assert_eq!(change(8), None, "it repeats them");
    }
}
