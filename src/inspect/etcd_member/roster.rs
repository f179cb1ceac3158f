//! The members of a cluster of etcd, as its log changes them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::BytesMut;
use raftctl_kv::codec::Settings;
use raftctl_kv::codec::entry::encode_config;
use raftctl_kv::codec::etcd_log::{Field, Fields};
use raftctl_raft::{Config, MEMBERS_MAX, Member, NodeId, StorageId};
use serde::Deserialize;

use super::request::number_at;

const REMOVE: u64 = 1;

#[derive(Clone, Debug, Default)]
pub struct Roster {
    members: BTreeMap<u64, About>,
    removed: BTreeSet<u64>,
    /// Whether the members before the first change are unknown.
    is_unknown: bool,
}

/// How etcd describes a member, in the database as in changes of the members.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct About {
    name: String,
    /// Null in a promotion.
    #[serde(rename = "peerURLs")]
    peer_urls: Option<Vec<String>>,
    #[serde(rename = "isLearner")]
    is_learner: bool,
    #[serde(rename = "isPromote")]
    is_promotion: bool,
}

impl About {
    fn urls(&self) -> &[String] {
        self.peer_urls.as_deref().unwrap_or_default()
    }
}

impl Roster {
    /// A roster from a database, unless it has a learner: some releases of etcd 3.5 do not store a promotion there.
    pub fn unless_stale(mut self) -> Roster {
        self.is_unknown |= self.members.values().any(|about| about.is_learner);
        self
    }

    /// Adds a member with its description in JSON, or changes it. `is_learner` replaces what the description says.
    pub fn add(&mut self, id: u64, about: &[u8], is_learner: Option<bool>) {
        let new: About = serde_json::from_slice(about).unwrap_or_default();
        let known = self.members.entry(id).or_default();
        known.is_learner = is_learner.unwrap_or(new.is_learner);
        if !new.name.is_empty() {
            known.name.clone_from(&new.name);
        }
        if !new.urls().is_empty() {
            known.peer_urls = new.peer_urls;
        }
    }

    /// Notes the name that a member has published.
    pub fn rename(&mut self, id: u64, name: &str) {
        if let Some(known) = self.members.get_mut(&id) {
            name.clone_into(&mut known.name);
        }
    }

    /// Applies an entry that changes members, of the first or the second kind. Returns false if it is damaged.
    pub fn apply(&mut self, kind: u64, data: &[u8]) -> bool {
        let fields: Option<Vec<_>> = Fields(data).collect();
        let Some(fields) = fields else { return false };
        let number = |fields: &[(u32, Field<'_>)], wanted: u32| {
            let found = fields.iter().rev().find(|(tag, _)| *tag == wanted);
            found
                .and_then(|(_, value)| if let Field::Number(number) = value { Some(*number) } else { None })
                .unwrap_or(0)
        };
        let bytes = |wanted: u32| {
            let found = fields.iter().filter(move |(tag, _)| *tag == wanted);
            found.filter_map(|(_, value)| if let Field::Bytes(bytes) = value { Some(*bytes) } else { None })
        };
        if kind == 1 {
            self.change(number(&fields, 2), number(&fields, 3), bytes(4).next().unwrap_or_default());
            return true;
        }
        let context = bytes(3).next().unwrap_or_default();
        bytes(2).all(|change| {
            let Some(change) = Fields(change).collect::<Option<Vec<_>>>() else { return false };
            self.change(number(&change, 1), number(&change, 2), context);
            true
        })
    }

    /// The member that an entry removes because of `--force-new-cluster`. Only a client's request gives a change an id.
    pub fn removed_by_force(data: &[u8]) -> Option<NodeId> {
        (number_at(data, 1) == 0 && number_at(data, 2) == REMOVE).then(|| NodeId(number_at(data, 3)))
    }

    /// Makes a change, unless etcd refuses it. etcd checks a change only after it is in the log.
    fn change(&mut self, change: u64, id: u64, context: &[u8]) {
        const ADD: u64 = 0;
        const UPDATE: u64 = 2;
        const ADD_LEARNER: u64 = 3;
        let new: About = serde_json::from_slice(context).unwrap_or_default();
        let was_learner = self.members.get(&id).map(|known| known.is_learner);
        let others = || self.members.iter().filter(|(own, _)| **own != id).map(|(_, about)| about);
        let is_taken = others().flat_map(About::urls).any(|url| new.urls().contains(url));
        let has_learner = others().any(|about| about.is_learner);
        match (change, was_learner) {
            _ if self.removed.contains(&id) => {}
            (REMOVE, Some(_)) => drop((self.members.remove(&id), self.removed.insert(id))),
            // etcd allows one learner unless it is configured otherwise. Then the promotion shows that it had another.
            (ADD, _) if new.is_promotion => self.add(id, context, Some(false)),
            _ if is_taken => {}
            (ADD, None) => self.add(id, context, Some(false)),
            (ADD_LEARNER, None) if !has_learner => self.add(id, context, Some(true)),
            (UPDATE, Some(is_learner)) => self.add(id, context, Some(is_learner)),
            _ => {}
        }
    }

    /// None if the members are unknown, or more than raftctl can have.
    pub fn config(&self) -> Option<Config> {
        let is_possible = |id: &u64| (1..u64::MAX).contains(id);
        if self.is_unknown || !(1..=MEMBERS_MAX).contains(&self.members.len()) || !self.members.keys().all(is_possible)
        {
            return None;
        }
        let member = |(id, about): (&u64, &About)| {
            let url = about.urls().first().map_or("", String::as_str);
            let address = url.split_once("://").map_or(url, |(_, address)| address).to_owned();
            let name = if about.name.is_empty() { format!("{id:x}") } else { about.name.clone() };
            Member { id: NodeId(*id), name, address, storage: StorageId(0) }
        };
        let learners = self.members.iter().filter(|(_, about)| about.is_learner).map(|(id, _)| NodeId(*id)).collect();
        let config = Config::of(self.members.iter().map(member).collect(), learners);
        config.validate().is_ok().then_some(config)
    }

    /// The members as the payload of a configuration entry.
    pub fn payload(&self) -> Option<BytesMut> {
        let mut payload = BytesMut::new();
        encode_config(&self.config()?, &Settings::default(), &mut payload);
        Some(payload)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promotion_makes_a_voter_and_a_stored_learner_may_be_one() {
        let mut roster = Roster::default();
        roster.change(0, 1, br#"{"id":1,"peerURLs":["http://10.0.0.1:2380"],"name":"m1"}"#);
        roster.change(3, 2, br#"{"id":2,"peerURLs":["http://10.0.0.2:2380"],"isLearner":true}"#);
        assert_eq!(roster.clone().unless_stale().config(), None);
        roster.change(0, 2, br#"{"id":2,"peerURLs":null,"isPromote":true}"#);
        let config = roster.unless_stale().config().unwrap();
        assert!(config.is_voter(NodeId(2)) && config.members[1].address == "10.0.0.2:2380", "{config:?}");
    }
}
