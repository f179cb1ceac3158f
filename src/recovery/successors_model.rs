//! A seeded model of a cluster that is lost again and again, with its clients, its drills and its returning nodes.
//!
//! It drives the real choice of the archive, the real takeover and real TLS handshakes. `RAFTCTL_SUCCESSOR_SEEDS` sets
//! the number of seeds.

use raftctl_archive::rules::lineage::{self, Choice, FolderFacts};
use raftctl_cluster::takeover::{Beginning, Takeover, Wishes};
use raftctl_kv::api::clients::KnownClient;
use raftctl_node::wall_ms;
use raftctl_raft::{ClusterId, Config, ENTRY_VERSION_NEWEST, Index, LogId, NodeId, Revoked};
use raftctl_transport::identity::{
    Authority, ClientRole, ClientRules, Handover, Identity, Origin, PREDECESSORS_MAX, authority_hash, authority_text,
};
use raftctl_transport::testing::{Caller, handshake};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

const NAME: &str = "prod";
const STEPS: usize = 24;

struct Cluster {
    authority: Authority,
    config: Config,
    node: Identity,
    /// The index of its last entry. Each write also changes the digest to that.
    last: u64,
    folder: FolderFacts,
    /// The clusters whose clients it must serve, the newest last.
    predecessors: Vec<ClusterId>,
    /// The certificates of its own CAs.
    issued: Vec<KnownClient>,
    is_drill: bool,
}

struct Client {
    identity: Identity,
    is_revoked: bool,
    /// Whether the end of a CA rotation has locked it out.
    is_outdated: bool,
}

struct World {
    random: SmallRng,
    now_ms: u64,
    clusters: Vec<Cluster>,
    production: usize,
    clients: Vec<Client>,
    /// Whether the store has a folder besides that of production which a user may want.
    is_ambiguous: bool,
    story: Vec<String>,
}

impl Cluster {
    fn new(name: &str, authority: Authority, config: Config, last: u64) -> Cluster {
        let mut folder = FolderFacts::new(name, authority.cluster());
        folder.origin = Origin::of(&config);
        let node = node_of(&authority);
        Cluster { authority, config, node, last, folder, predecessors: Vec::new(), issued: Vec::new(), is_drill: false }
    }

    fn id(&self) -> ClusterId {
        self.authority.cluster()
    }

    fn write(&mut self, now_ms: u64) {
        self.last += 1;
        self.folder.last = self.last;
        self.folder.digest = Some(self.last);
        self.folder.has_data = true;
        self.folder.until_ms = now_ms;
    }

    fn handover(&self) -> Handover {
        let mut handover = Handover::of_config(self.id(), Index(self.last), &self.config);
        handover.known.clone_from(&self.issued);
        handover.add_spare(&self.authority).unwrap();
        // As in an archive.
        serde_json::from_str(&serde_json::to_string(&handover).unwrap()).unwrap()
    }

    fn trust(&mut self, authority: Authority) {
        self.config.trust.authorities = authority.certificates();
        self.node = node_of(&authority);
        self.authority = authority;
    }

    fn serves(&self, kind: Caller, client: &Identity) -> bool {
        let rules = ClientRules::of(&self.config);
        handshake((kind, client), &self.node, &rules).is_ok() && rules.judge(client.facts()).is_ok()
    }

    /// Whether this node stops for good when it calls a node of `other`.
    fn retires_at(&self, other: &Cluster) -> bool {
        let shown = handshake((Caller::Node, &self.node), &other.node, &ClientRules::of(&other.config));
        shown.is_ok_and(|facts| facts.statement.about(self.id()).is_some())
    }
}

fn node_of(authority: &Authority) -> Identity {
    authority.issue_node(NodeId(1), &["127.0.0.1".to_owned()]).unwrap()
}

fn signing_ca(authority: &Authority) -> String {
    authority_text(&authority_hash(&authority.certificates()[0]).unwrap())
}

fn first_config() -> Config {
    Config { entry_version: ENTRY_VERSION_NEWEST, ..Config::default() }
}

impl World {
    fn new(seed: u64) -> World {
        let mut random = SmallRng::seed_from_u64(seed);
        let authority = Authority::create(NAME, ClusterId(random.random())).unwrap();
        let mut first = Cluster::new(NAME, authority, first_config(), 1);
        let now_ms = wall_ms();
        first.write(now_ms);
        let story = vec![format!("seed {seed}")];
        World { random, now_ms, clusters: vec![first], production: 0, clients: Vec::new(), is_ambiguous: false, story }
    }

    fn tell(&mut self, event: impl Into<String>) {
        self.now_ms += 1;
        self.story.push(event.into());
    }

    #[track_caller]
    fn assert(&self, holds: bool, rule: &str) {
        assert!(holds, "{rule}\n{}", self.story.join("\n"));
    }

    fn production(&mut self) -> &mut Cluster {
        &mut self.clusters[self.production]
    }

    fn step(&mut self) {
        match self.random.random_range(0..13) {
            0..=2 => self.issue(),
            3 => self.revoke(),
            4..=6 => self.lose_production(),
            7 | 8 => self.drill(),
            9 => self.rotate(),
            10 => self.expire(),
            _ => self.boot_old_nodes(),
        }
        self.tell("a write");
        let now_ms = self.now_ms;
        self.production().write(now_ms);
        self.check_archive();
        if !self.clients.is_empty() {
            let client = self.random.random_range(0..self.clients.len());
            self.check_client(client);
        }
    }

    fn issue(&mut self) {
        let name = format!("client-{}", self.clients.len());
        self.tell(format!("{name} gets a certificate"));
        let identity = self.production().authority.issue_client(ClientRole::Client, &name).unwrap();
        let mut known = KnownClient::default();
        known.role = "client".to_owned();
        known.issuer = signing_ca(&self.production().authority);
        self.production().issued.push(known);
        self.clients.push(Client { identity, is_revoked: false, is_outdated: false });
    }

    fn revoke(&mut self) {
        let Some(index) = self.clients.iter().position(|client| !client.is_revoked) else { return };
        let name = format!("client-{index}");
        self.tell(format!("{name} is revoked"));
        self.clients[index].is_revoked = true;
        let issued_until_s = self.clients[index].identity.facts().issued_s();
        self.production().config.trust.revoked.push(Revoked { name, issued_until_s });
    }

    /// Begins a CA rotation, or finishes the open one.
    fn rotate(&mut self) {
        let old = &self.clusters[self.production].authority;
        let certificates = old.certificates();
        if self.clusters[self.production].predecessors.len() > PREDECESSORS_MAX {
            return;
        }
        if certificates.len() == 1 {
            let new = Authority::succeed_with_spare(old).unwrap();
            self.tell("a rotation begins");
            return self.production().trust(new);
        }
        let new = Authority::from_parts(&certificates[..1], &old.key()).unwrap();
        for client in &mut self.clients {
            client.is_outdated |= client.identity.authorities()[0] != certificates[0];
        }
        self.tell("the rotation ends");
        self.production().trust(new);
        self.production().predecessors.clear();
    }

    /// Creates a cluster with the data of production, and returns its position.
    fn restore(&mut self, name: &str, wishes: Wishes) -> usize {
        let id = ClusterId(self.random.random());
        self.tell(format!("{name} {id} is restored with {wishes:?}"));
        let source = &self.clusters[self.production];
        let takeover = Takeover::decide(Some(source.handover()), wishes);
        let last = LogId::new(source.last, 1);
        let beginning = Beginning { source: source.id(), last, digest: Some(source.last), wall_ms: self.now_ms };
        // The state may be older than every revocation.
        let of_data = Handover::of_config(source.id(), Index(1), &first_config());
        let founding = takeover.found(name, id, &of_data, beginning).unwrap();
        let mut config = first_config();
        founding.add_to(&mut config);
        let mut cluster = Cluster::new(name, founding.authority, config, source.last + 1_000);
        cluster.is_drill = wishes.copy || wishes.other_name;
        if !cluster.is_drill {
            cluster.predecessors.clone_from(&source.predecessors);
            let is_full = cluster.predecessors.len() >= PREDECESSORS_MAX && source.authority.certificates().len() == 1;
            let has_own_clients = source.issued.iter().any(|client| client.issuer == signing_ca(&source.authority));
            if is_full && has_own_clients {
                cluster.predecessors.clear();
            }
            cluster.predecessors.extend((!is_full || has_own_clients).then_some(source.id()));
        }
        self.clusters.push(cluster);
        self.clusters.len() - 1
    }

    fn lose_production(&mut self) {
        while self.random.random_ratio(1, 3) {
            self.restore(NAME, Wishes::default());
            self.tell("the restore is interrupted before the first snapshot");
            self.check_archive();
        }
        // A recovery by hand changes the name.
        let name = if self.random.random_ratio(1, 4) { "prod-recovered" } else { NAME };
        self.production = self.restore(name, Wishes::default());
        self.is_ambiguous = false;
        for client in 0..self.clients.len() {
            self.check_client(client);
        }
    }

    fn drill(&mut self) {
        let has_same_name = self.random.random_bool(0.5);
        let name = if has_same_name { NAME } else { "staging" };
        let drill = self.restore(name, Wishes { copy: has_same_name, other_name: !has_same_name, external_ca: false });
        self.tell("the drill writes");
        self.clusters[drill].write(self.now_ms);
        self.clusters[drill].folder.is_deleted = self.random.random_bool(0.5);
        let (drill, production) = (&self.clusters[drill], &self.clusters[self.production]);
        let tester = drill.authority.issue_client(ClientRole::Admin, "tester").unwrap();
        let tester = tester.trusting(&production.authority.certificates()).unwrap();
        self.assert(!production.serves(Caller::Program, &tester), "production refuses the clients of a drill");
        self.assert(!production.retires_at(drill), "a drill cannot stop production");
    }

    /// Production deletes the archive of its oldest predecessor.
    fn expire(&mut self) {
        let folders: Vec<FolderFacts> = self.clusters.iter().map(|cluster| cluster.folder.clone()).collect();
        let keep_ms = self.random.random_range(0..20);
        for drill in self.clusters.iter().filter(|cluster| cluster.is_drill) {
            self.assert(lineage::expired(&folders, drill.id(), u64::MAX).is_empty(), "a drill deletes no archive");
        }
        let production = &self.clusters[self.production];
        let expired = lineage::expired(&folders, production.id(), self.now_ms - keep_ms);
        // The last archive with the old name would take that name with it.
        let Some(oldest) = expired.first().filter(|_| production.folder.cluster == NAME) else { return };
        self.assert(oldest.until_ms < self.now_ms - keep_ms, "only expired states are deleted");
        self.tell(format!("the archive of {} expires", oldest.id));
        self.clusters.retain(|cluster| cluster.id() != oldest.id);
        self.production = self.clusters.iter().rposition(|one| !one.is_drill && one.folder.has_data).unwrap();
    }

    fn boot_old_nodes(&mut self) {
        let old = self.random.random_range(0..self.clusters.len());
        if old == self.production || self.clusters[old].is_drill || !self.clusters[old].folder.has_data {
            return;
        }
        self.tell(format!("the nodes of {} boot", self.clusters[old].id()));
        let production = &self.clusters[self.production];
        if production.predecessors.contains(&self.clusters[old].id()) {
            self.assert(self.clusters[old].retires_at(production), "an old node retires at its successor");
        }
        self.assert(!production.retires_at(&self.clusters[old]), "an old node cannot stop its successor");
        if self.random.random_ratio(1, 4) {
            self.tell("they are cut off from the successor, and accept a write");
            self.clusters[old].write(self.now_ms);
            self.is_ambiguous = true;
        }
    }

    fn check_client(&mut self, index: usize) {
        let other = self.random.random_range(0..self.clusters.len());
        let (other, production) = (&self.clusters[other], &self.clusters[self.production]);
        let Client { identity, is_revoked, is_outdated } = &self.clients[index];
        let is_inherited = production.predecessors.contains(&identity.cluster());
        let is_known = is_inherited || identity.cluster() == production.id();
        for kind in [Caller::Client, Caller::Program] {
            let is_served = production.serves(kind, identity);
            let rule = format!("client-{index} as a {kind:?} is served unless it is locked out");
            self.assert(is_served == (is_known && !is_revoked && !is_outdated), &rule);
            if other.is_drill {
                self.assert(!other.serves(kind, identity), "a drill refuses the clients of production");
            }
        }
        if is_inherited && !is_outdated && other.id() != production.id() {
            self.assert(!other.serves(Caller::Client, identity), "a client that has met the successor stays with it");
        }
    }

    /// Whether a drill remains whose source no folder knows any more.
    fn has_forgotten(&self) -> bool {
        let is_known = |id| {
            let origins = self.clusters.iter().filter(|one| one.folder.has_data).flat_map(|one| &one.folder.origin);
            let predecessors = origins.flat_map(|origin| &origin.predecessors).map(|one| one.cluster_id);
            self.clusters.iter().map(Cluster::id).chain(predecessors).any(|known| known == id)
        };
        let drills = self.clusters.iter().filter(|cluster| cluster.is_drill);
        drills.flat_map(|drill| &drill.folder.origin).any(|origin| !is_known(origin.source))
    }

    fn check_archive(&self) {
        let folders: Vec<FolderFacts> = self.clusters.iter().map(|cluster| cluster.folder.clone()).collect();
        let production = &folders[self.production];
        match lineage::newest(&folders, Some(NAME)) {
            Choice::One(chosen) => {
                self.assert(chosen == production, "a restore finds production");
                self.assert(!self.is_ambiguous, "a restore asks if the chain has forked");
            }
            Choice::Several(all) => self
                .assert((self.is_ambiguous || self.has_forgotten()) && all.contains(&production), "it asks only then"),
            Choice::None => self.assert(false, "a restore finds an archive"),
        }
        let first = &folders[self.clusters.iter().position(|one| !one.is_drill && one.folder.has_data).unwrap()];
        self.assert(lineage::last_successor(&folders, first) == production, "production decides who may use old data");
        self.assert(lineage::history(&folders, NAME).contains(&production), "no empty cluster starts beside it");
        let purged = |folder: &FolderFacts| FolderFacts { is_deleted: true, ..folder.clone() };
        let is_running = |cluster: &Cluster| cluster.is_drill || cluster.id() == production.id;
        let after_purge: Vec<FolderFacts> = self
            .clusters
            .iter()
            .map(|one| if is_running(one) { purged(&one.folder) } else { one.folder.clone() })
            .collect();
        let may_start = lineage::history(&after_purge, NAME).is_empty();
        self.assert(
            may_start != self.is_ambiguous || self.has_forgotten(),
            "after a purge, an empty cluster may start",
        );
    }
}

#[test]
fn a_restore_asks_if_a_copy_may_have_become_the_real_cluster() {
    for (is_requested, source_writes, outlived_ms, asks) in [
        (true, false, 5, false),
        (true, false, 90_000, true),
        (false, false, 90_000, true),
        (true, true, 90_000, false),
        (true, true, 7_200_000, true),
    ] {
        let mut world = World::new(0);
        let copy = world.restore(NAME, Wishes { copy: is_requested, external_ca: true, other_name: false });
        let later_ms = world.now_ms + 10;
        if source_writes {
            world.production().write(later_ms);
        }
        world.production().folder.until_ms = later_ms;
        world.clusters[copy].write(later_ms + outlived_ms);
        let folders: Vec<FolderFacts> = world.clusters.iter().map(|cluster| cluster.folder.clone()).collect();
        let wanted = if asks { Choice::Several(vec![&folders[1], &folders[0]]) } else { Choice::One(&folders[0]) };
        assert_eq!(lineage::newest(&folders, Some(NAME)), wanted);
    }
}

#[test]
fn clients_and_restores_follow_production_through_every_loss() {
    let seeds = std::env::var("RAFTCTL_SUCCESSOR_SEEDS").map_or(40, |count| count.parse().unwrap());
    for seed in 0..seeds {
        let mut world = World::new(seed);
        (0..STEPS).for_each(|_| world.step());
    }
}
