//! Loses a cluster again and again, with real keys, and checks with TLS handshakes whom each new cluster serves.

use raftctl_kv::api::clients::KnownClient;

use raftctl_raft::{ClusterId, Config, ENTRY_VERSION_NEWEST, Index, LogId, NodeId, Revoked};
use raftctl_transport::identity::{
    Authority, ClientRole, ClientRules, Handover, Identity, PREDECESSORS_MAX, authority_hash, authority_text,
};
use raftctl_transport::testing::{Caller, handshake};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::takeover::{Beginning, CopyReason, Takeover};

const SEEDS: u64 = 6;
const NAME: &str = "prod";
const STEPS: usize = 24;

struct Cluster {
    authority: Authority,
    config: Config,
    node: Identity,
    /// The index of its last entry.
    last: u64,
    /// The clusters whose clients it must serve, the newest last.
    predecessors: Vec<ClusterId>,
    /// The certificates that it has issued or inherited.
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

    story: Vec<String>,
}

impl Cluster {
    fn new(authority: Authority, config: Config, last: u64) -> Cluster {
        let node = node_of(&authority);
        Cluster { authority, config, node, last, predecessors: Vec::new(), issued: Vec::new(), is_drill: false }
    }

    fn id(&self) -> ClusterId {
        self.authority.cluster()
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

fn wall_ms() -> u64 {
    jiff::Timestamp::now().as_millisecond().unsigned_abs()
}

fn first_config() -> Config {
    Config { entry_version: ENTRY_VERSION_NEWEST, ..Config::default() }
}

impl World {
    fn new(seed: u64) -> World {
        let mut random = SmallRng::seed_from_u64(seed);
        let authority = Authority::create(NAME, ClusterId(random.random())).unwrap();
        let first = Cluster::new(authority, first_config(), 1);
        let now_ms = wall_ms();
        let story = vec![format!("seed {seed}")];
        World { random, now_ms, clusters: vec![first], production: 0, clients: Vec::new(), story }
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
        match self.random.random_range(0..12) {
            0..=2 => self.issue(),
            3 => self.revoke(),
            4..=6 => self.lose_production(),
            7 | 8 => self.drill(),
            9 => self.rotate(),

            _ => self.boot_old_nodes(),
        }

        if !self.clients.is_empty() {
            let client = self.random.random_range(0..self.clients.len());
            self.check_client(client);
        }
    }

    fn issue(&mut self) {
        let name = format!("client-{}", self.clients.len());
        self.tell(format!("{name} gets a certificate"));
        let identity = self.production().authority.issue_client(ClientRole::Client, &name).unwrap();
        let known = KnownClient {
            name,
            role: "client".to_owned(),
            issuer: signing_ca(&self.production().authority),
            ..KnownClient::default()
        };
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
    fn restore(&mut self, copy: Option<CopyReason>) -> usize {
        let id = ClusterId(self.random.random());
        self.tell(format!("{id} is restored; reason for a copy: {copy:?}"));
        let source = &self.clusters[self.production];
        let takeover = Takeover::new(Some(source.handover()), copy, None);
        let last = LogId::new(source.last, 1);
        let beginning = Beginning { source: source.id(), last, digest: Some(source.last), wall_ms: self.now_ms };
        // The state may be older than every revocation.
        let of_data = Handover::of_config(source.id(), Index(1), &first_config());
        let founding = takeover.found(NAME, id, &of_data, beginning).unwrap();
        let mut config = first_config();
        founding.add_to(&mut config);
        let mut cluster = Cluster::new(founding.authority, config, source.last + 1_000);
        cluster.is_drill = copy.is_some();
        if !cluster.is_drill {
            let warning = takeover.outlook(NAME, Some(&of_data)).lockout.unwrap_or_default();
            cluster.issued = founding.known;
            cluster.predecessors = self.generations_after(&warning);
        }
        self.clusters.push(cluster);
        self.clusters.len() - 1
    }

    /// The clusters whose clients the successor of production must serve: all that its warning does not name.
    fn generations_after(&self, warning: &str) -> Vec<ClusterId> {
        let source = &self.clusters[self.production];
        let generations =
            self.clusters.iter().filter(|one| one.id() == source.id() || source.predecessors.contains(&one.id()));
        let (dropped, kept): (Vec<_>, Vec<_>) =
            generations.partition(|one| warning.contains(&signing_ca(&one.authority)));
        self.assert(kept.len() == PREDECESSORS_MAX.min(source.predecessors.len() + 1), "only a full chain drops a CA");
        for client in self.clients.iter().filter(|client| !client.is_revoked && !client.is_outdated) {
            let is_named =
                warning.split([',', ':', '\n']).any(|part| part.trim() == client.identity.subject().to_string());
            let is_dropped = dropped.iter().any(|one| one.id() == client.identity.cluster());
            self.assert(is_named == is_dropped, "the warning names exactly the clients that it locks out");
        }
        kept.into_iter().map(Cluster::id).collect()
    }

    fn lose_production(&mut self) {
        self.production = self.restore(None);
        for client in 0..self.clients.len() {
            self.check_client(client);
        }
    }

    fn drill(&mut self) {
        let drill = self.restore(Some(CopyReason::Requested));
        let (drill, production) = (&self.clusters[drill], &self.clusters[self.production]);
        let tester = drill.authority.issue_client(ClientRole::Admin, "tester").unwrap();
        let tester = tester.trusting(&production.authority.certificates()).unwrap();
        self.assert(!production.serves(Caller::Program, &tester), "production refuses the clients of a drill");
        self.assert(!production.retires_at(drill), "a drill cannot stop production");
    }

    fn boot_old_nodes(&mut self) {
        let old = self.random.random_range(0..self.clusters.len());
        if old == self.production || self.clusters[old].is_drill {
            return;
        }
        self.tell(format!("the nodes of {} boot", self.clusters[old].id()));
        let production = &self.clusters[self.production];
        if production.predecessors.contains(&self.clusters[old].id()) {
            self.assert(self.clusters[old].retires_at(production), "an old node retires at its successor");
        }
        self.assert(!production.retires_at(&self.clusters[old]), "an old node cannot stop its successor");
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
}

#[test]
fn a_full_chain_drops_only_the_generation_with_the_fewest_clients() {
    for smallest in 0..=PREDECESSORS_MAX {
        let mut world = World::new(100 + smallest as u64);
        for generation in 0..=PREDECESSORS_MAX {
            world.issue();
            if generation != smallest {
                world.issue();
            }
            world.production = world.restore(None);
        }
        let dropped = world.clusters[smallest].id();
        assert!(!world.production().predecessors.contains(&dropped));
        world.lose_production();
    }
}

#[test]
fn a_client_outlasts_more_restores_than_a_statement_can_name() {
    let mut world = World::new(200);
    for generation in 0..20 {
        if [0, 6].contains(&generation) {
            world.issue();
        }
        world.lose_production();
    }
    assert_eq!(world.production().issued.len(), 2);
}

#[test]
fn clients_follow_production_through_every_loss() {
    for seed in 0..SEEDS {
        let mut world = World::new(seed);
        (0..STEPS).for_each(|_| world.step());
    }
}
