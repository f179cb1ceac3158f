//! What the product can see of the model: folders, logs, identities and the witness.

use std::sync::LazyLock;

use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_inspect::outline::Outline;
use raftctl_raft::{ClusterId, Index, LogId, NodeId, WitnessId};
use raftctl_transport::identity::{Authority, Handover, Position, UsedWitness};

use super::ledger::Set;
use super::mistakes::Mistake;
use super::steps::{Goal, Link, Named, Node, Place, Request, Version};
use super::world::{Cluster, Config, Entry, Folder, Status, Survivor, World, address_of, end, id_of};
use crate::plan::remains::{Log, Remains};
use crate::plan::site::Route;
use crate::plan::witness::{NamedWitness, ReadWitness, WitnessContents};
use crate::replacing::evidence::{Found, OldNodes};

const VOTERS: u64 = 5;
pub(super) const KEY: &str = "team";
pub(super) const MIRROR: &str = "/mirror";
pub(super) const EMPTY_STORE: &str = "/empty";

/// Each has one CA and its spare CA. All seeds share them, because keys take long to make.
static CAS: LazyLock<Vec<Handover>> = LazyLock::new(|| {
    let make = |_| {
        let authority = Authority::create("model", ClusterId(1)).unwrap();
        let mut config = raftctl_raft::Config::default();
        config.trust.authorities = authority.certificates();
        let mut handover = Handover::of_config(ClusterId(1), Index(0), &config);
        handover.add_spare(&authority).unwrap();
        handover
    };
    (0..32).map(make).collect()
});

fn witness_of(at: usize) -> String {
    format!("/witness-{at}")
}

pub(super) fn revoked_in(handover: &Handover) -> Set {
    handover.revoked.values().fold(0, |set, number| set | 1 << number)
}

pub(super) fn cas_in(handover: &Handover) -> Set {
    let number = |der| CAS.iter().position(|ca| ca.authorities.contains(der)).unwrap();
    handover.authorities.iter().fold(0, |set, der| set | 1 << number(der))
}

impl Entry {
    fn id(&self) -> LogId {
        LogId::new(self.index, self.term)
    }

    pub(super) fn position(&self) -> Position {
        Position::of(self.id(), Some(self.number))
    }

    /// The newest write identifies the keys.
    pub(super) fn digest(&self) -> u64 {
        self.writes.leading_zeros().into()
    }
}

impl Config {
    fn cas(self) -> impl Iterator<Item = &'static Handover> {
        [self.ca].into_iter().chain(self.old_ca).map(|number| &CAS[number])
    }

    fn add_spare(self, handover: &mut Handover) {
        handover.authorities = self.cas().map(|ca| ca.authorities[0].clone()).collect();
        handover.spare.clone_from(&self.cas().last().unwrap().spare);
    }
}

pub(super) fn last_change(log: &[Entry]) -> Entry {
    log.iter().rfind(|entry| entry.is_change).copied().unwrap_or_default()
}

impl Survivor {
    fn read(&self, at: usize, node: u64) -> Log {
        let mut outline = Outline::default();
        self.log.iter().for_each(|entry| outline.push(entry.id()));
        outline.commit = self.commit;
        outline.last_check = Some(format!("{:08x}", end(&self.log).number));
        outline.node_term = Some(end(&self.log).term);
        Log {
            outline,
            voter_sets: vec![(1..=VOTERS).map(|voter| (NodeId(voter), String::new())).collect()],
            stores: vec![address_of(self.store)],
            can_vote: self.node != Node::Learner,
            ..Log::example(&Route::new("n", "h", true), id_of(at), NodeId(node), last_change(&self.log).id())
        }
    }
}

impl Cluster {
    pub(super) fn voter(&self, store: usize) -> Survivor {
        Survivor { log: self.log.clone(), commit: end(&self.log).index, node: Node::Follower, store }
    }

    /// What its nodes conclude when they start.
    pub(super) fn finds_newer_archive(&self) -> bool {
        let Some(folder) = self.folder.as_ref().filter(|_| self.link != Link::Cut) else { return false };
        folder.log.starts_with(&self.log) && last_change(&folder.log).index > end(&self.log).index
    }
}

impl World {
    /// Without a spare CA, as in the data.
    pub(super) fn handover(&self, at: usize, config: Config) -> Handover {
        let mut handover = Handover::of_config(id_of(at), Index(config.index), &raftctl_raft::Config::default());
        let mut revoked = config.revoked;
        while let Some(number) = revoked.checked_ilog2() {
            handover.revoked.insert(number.to_string(), number.into());
            revoked ^= 1 << number;
        }
        handover.origin.clone_from(&self.clusters[at].origin);
        handover.declarations = config.removed.to_string();
        if self.mistake != Some(Mistake::TrustsAnySpareCa) {
            handover.trusted = config.cas().map(|ca| ca.trusted[0].clone()).collect();
        }
        handover.witnesses = Some(vec![UsedWitness::new(&witness_of(at), WitnessId::NONE)]);
        handover.succession = config.succession.map(|number| self.successions[number].clone());
        handover
    }

    /// `store` is the number of the store that the folder names.
    fn facts(&self, at: usize, folder: &Folder, store: usize) -> FolderFacts {
        let cluster = &self.clusters[at];
        let last = end(&folder.log);
        let mut facts = FolderFacts::new(&cluster.name, id_of(at));
        facts.has_data = !folder.log.is_empty();
        facts.is_deleted = folder.is_purged;
        facts.is_split = folder.is_split;
        facts.until_ms = folder.until_ms;
        facts.last = last.index;
        if cluster.folder.as_ref().is_some_and(|present| !present.is_readable) {
            return FolderFacts { problem: Some("another key".to_owned()), change: facts.end(), ..facts };
        }
        let mut access = self.handover(at, folder.access.config);
        facts.is_authenticated = true;
        facts.key_id = Some(KEY.to_owned());
        facts.last_check = Some(last.number);
        if folder.version == Version::Released {
            facts.change = facts.end();
            access.trusted.clear();
            access.witnesses = None;
        } else {
            facts.last_term = Some(last.term);
            facts.change = last_change(&folder.log).position();
            access.store = Some(address_of(store));
            access.deployment = cluster.place.deployment().map(str::to_owned);
        }
        FolderFacts { digest: Some(last.digest()), origin: cluster.origin.clone(), access: Some(access), ..facts }
    }

    /// Those of the present store, without the spare CAs, which only the decision needs.
    pub(super) fn folders(&self) -> Vec<FolderFacts> {
        self.read(self.stored(), self.store)
    }

    fn read<'a>(&self, stored: impl Iterator<Item = (usize, &'a Folder)>, store: usize) -> Vec<FolderFacts> {
        let mut folders: Vec<FolderFacts> = stored.map(|(at, folder)| self.facts(at, folder, store)).collect();
        self.mistake.into_iter().for_each(|mistake| mistake.misread_store(&mut folders));
        folders
    }

    fn outdated(&self) -> impl Iterator<Item = (usize, &Folder)> {
        self.clusters.iter().enumerate().filter_map(|(at, cluster)| Some((at, cluster.outdated.as_ref()?)))
    }

    /// The folders at an address, with their spare CAs; none if that store does not answer.
    pub(super) fn folders_at(&self, address: &str, request: Request) -> Option<Vec<FolderFacts>> {
        let (stored, store): (Vec<_>, _) = match &self.outdated_store {
            Some((outdated, store)) if outdated == address => (self.outdated().collect(), *store),
            _ if address == address_of(self.store) && request.reads_store => (self.stored().collect(), self.store),
            _ => return (address == EMPTY_STORE).then(Vec::new),
        };
        let mut folders = self.read(stored.iter().copied(), store);
        for (facts, (_, folder)) in folders.iter_mut().zip(stored) {
            facts.access.iter_mut().for_each(|access| folder.access.config.add_spare(access));
            facts.moved_to = (address != MIRROR && address != address_of(store)).then(|| address_of(store));
        }
        Some(folders)
    }

    /// The address that a request names. None unless a survivor or an archive leads from there to the present store.
    pub(super) fn named_store(&self, request: Request) -> Option<String> {
        let is_plain = !request.wants_copy && !request.has_other_name;
        let of_survivors = matches!(request.goal, Goal::Recover(..))
            && self.reached(request).iter().all(|survivor| survivor.store == self.store);
        let leads_on = |(at, folder): (usize, &Folder)| {
            let is_readable = self.clusters[at].folder.as_ref().is_some_and(|present| present.is_readable);
            is_readable && !folder.is_purged && folder.version != Version::Released
        };
        let is_original = |(_, folder): (usize, &Folder)| !folder.log.is_empty() && !folder.access.config.is_drill;
        match (request.store, request.goal) {
            (Named::Present, _) => Some(address_of(self.store)),
            (Named::Empty, _) => (is_plain && of_survivors).then(|| EMPTY_STORE.to_owned()),
            (Named::Outdated, Goal::Automatic | Goal::RestoreStore | Goal::Recover(..)) => {
                let (address, _) = self.outdated_store.clone().filter(|(_, store)| *store == self.store)?;
                (is_plain && self.outdated().all(leads_on) && self.outdated().any(is_original)).then_some(address)
            }
            (Named::Outdated, _) => None,
        }
    }

    /// The nodes that a command finds.
    pub(super) fn reached(&self, request: Request) -> Vec<Survivor> {
        let Some(cluster) = request.ended().and_then(|at| self.clusters.get(at)) else { return Vec::new() };
        let has_majority = request.deletes.is_some() && request.reaches_all && cluster.status != Status::Lost;
        let majority = (0..3).filter(|_| has_majority).map(|_| cluster.voter(self.store));
        cluster.survivors.iter().cloned().chain(majority).collect()
    }

    pub(super) fn old_nodes(&self, request: Request, reached: &[Survivor]) -> OldNodes {
        let Some(at) = request.ended().filter(|_| !reached.is_empty()) else { return OldNodes::untouched(Vec::new()) };
        let identity = |survivor: &Survivor| {
            let config = end(&survivor.log).config;
            let mut handover = self.handover(at, config);
            handover.last_term = Some(survivor.read(at, 1).last().term.0);
            if survivor.node != Node::Learner {
                config.add_spare(&mut handover);
            }
            Found::Present(handover)
        };
        let logs = reached.iter().zip(1..).map(|(survivor, node)| survivor.read(at, node)).collect();
        let mut remains = Remains { logs, ..Remains::NONE };
        if request.is_of_pod() {
            remains.logs = remains.newest_of(id_of(at)).cloned().into_iter().collect();
        }
        if self.clusters[at].continues_alone {
            let named =
                NamedWitness { is_in_use: true, ..NamedWitness::at(id_of(at), &witness_of(at), WitnessId::NONE) };
            let contents = WitnessContents { owner: Some(VOTERS), ..WitnessContents::default() };
            remains.witnesses.push(ReadWitness { named, found: Ok((remains.logs[0].route.clone(), contents)) });
        }
        OldNodes {
            remains,
            handovers: reached.iter().filter(|_| request.goal != Goal::Fresh).map(identity).collect(),
            ended: Some(id_of(at)),
            may_be_copies: request.place == Place::ByHand,
            are_all_seen: request.is_of_pod() && request.reaches_all && self.clusters[at].status == Status::Lost,
        }
    }
}
