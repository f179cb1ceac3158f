//! Keeps this node's list of client certificates in a file, sends it to the other members, and reports from it.
//! `api::clients` has the rules of the list.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use raftctl_client::{Client, ClientOptions, Endpoint};
use raftctl_diagnostic::Code;
use raftctl_kv::api::clients::{CLIENTS_MAX, ClientReport, KnownClient, KnownClients, REFRESH_S};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{Answer, ClientId, Refused, Response};
use raftctl_net::host_names::is_loopback;
use raftctl_observe::{Level, Log};
use raftctl_raft::{Index, Member, NodeId};
use raftctl_storage::disk::{self, RealDisk};
use raftctl_storage::layout::files;
use raftctl_system::clock::wall_ms;
use raftctl_system::threads::Threads;
use raftctl_transport::LocalNode;
use raftctl_transport::identity::{
    CertificateFacts, ClientRole, Identity, NODE_ADMIN, Subject, authority_hash, authority_text,
};
use tokio::sync::watch;
use tokio::time::sleep;

use crate::event_loop::EventLoop;
use crate::principal::Port;

/// The file in the node's identity directory.
const FILE: &str = files::CLIENTS.name;

/// Shortest interval between two saves of the list, and between two rounds of sending it.
const INTERVAL: Duration = Duration::from_millis(250);

/// Time for a member to take the list, and the pause after one has not.
const SEND_TIME_MAX: Duration = Duration::from_secs(5);

/// Age up to which the time of an open connection is not updated.
const RECENT_MS: u64 = 60_000;

pub struct ClientList(Arc<watch::Sender<State>>);

struct State {
    known: KnownClients,
    /// The certificates of connections. A connection holds its certificate while it is open.
    open: BTreeMap<(String, Port), Weak<KnownClient>>,
    /// The node's own identity, and the name of the CA that signs.
    identity: Identity,
    signing: String,
    /// The other members that are connected.
    peers: Vec<Endpoint>,
}

impl ClientList {
    /// Reads the list in `directory`, and starts the tasks that save and send it. They end when the list is dropped.
    pub fn open(directory: &Path, identity: Identity, local: LocalNode, log: &Arc<Log>) -> ClientList {
        let path = directory.join(FILE);
        let known = match std::fs::read(&path).and_then(|json| Ok(serde_json::from_slice(&json)?)) {
            Ok(known) => known,
            Err(error) if error.kind() == io::ErrorKind::NotFound => KnownClients::default(),
            Err(error) => {
                log.line(Level::Warn, &format!("cannot read {}, so the list begins anew: {error}", path.display()));
                KnownClients::default()
            }
        };
        let (list, state) = watch::channel(State {
            known,
            open: BTreeMap::new(),
            signing: signing_name(&identity),
            identity,
            peers: Vec::new(),
        });
        tokio::spawn(keep_saved(state.clone(), path, Arc::clone(log)));
        tokio::spawn(keep_shared(state, local));
        let list = Arc::new(list);
        tokio::spawn(keep_fresh(Arc::downgrade(&list)));
        ClientList(list)
    }

    pub fn note_issued(&self, certificate: &CertificateFacts) {
        if let Subject::Client { name, .. } = &certificate.name.subject
            && let Some(client) = entry_of(certificate, name)
        {
            self.add(client);
        }
    }

    /// Notes an attempt to connect with an expired certificate.
    pub(crate) fn note_attempt(&self, certificate: &CertificateFacts, name: &str) {
        if let Some(client) = entry_used_now(certificate, name) {
            self.add(client);
        }
    }

    /// Notes a new connection, and returns the entry of its certificate.
    pub fn note_connected(&self, certificate: &CertificateFacts, name: &str, port: Port) -> Option<KnownClient> {
        let mut client = entry_used_now(certificate, name)?;
        client.uses_etcd = port == Port::Etcd;
        self.add(client.clone());
        Some(client)
    }

    /// The certificate counts as in use until the result is dropped.
    pub(crate) fn hold(&self, client: &KnownClient, port: Port) -> Arc<KnownClient> {
        let mut held = Arc::new(client.clone());
        self.0.send_if_modified(|state| {
            let open = state.open.entry((key_of(client), port)).or_default();
            match open.upgrade() {
                Some(shared) => held = shared,
                None => *open = Arc::downgrade(&held),
            }
            false
        });
        held
    }

    /// Visits the wanted certificates in the list, and those of open connections as of now. Some come twice.
    pub(crate) fn for_each(
        &self,
        is_wanted: impl Fn(&KnownClient) -> bool,
        mut visit: impl FnMut(&KnownClient, &KnownClients),
    ) {
        let state = self.0.borrow();
        let open = state.open_connections(&is_wanted);
        state
            .known
            .all()
            .filter(|client| is_wanted(client))
            .chain(&open)
            .for_each(|client| visit(client, &state.known));
    }

    /// The note about an etcd connection that has outlived its certificate, if there is one.
    pub(crate) fn outlived_note(&self) -> Option<Problem> {
        let state = self.0.borrow();
        let mut of_etcd = state.open.iter().filter(|((_, port), _)| *port != Port::Native);
        of_etcd.find_map(|(_, client)| state.known.note_if_outlived(&*client.upgrade()?, now_s()))
    }

    fn add(&self, client: KnownClient) {
        self.0.send_if_modified(|state| state.known.add(client, &state.signing, now_s()));
    }

    /// Takes the list of another member.
    fn merge(&self, sender: NodeId, mut other: KnownClients) {
        let hosts = other.member_hosts.remove(&sender.0).unwrap_or_default();
        self.0.send_if_modified(|state| state.note_hosts(sender, hosts));
        other.certificates.truncate(CLIENTS_MAX);
        other.others.truncate(CLIENTS_MAX);
        // Both lists are nearly the same, and each addition goes through the whole list.
        let times = |client: &KnownClient| (key_of(client), (client.connected_ms, client.needed_ms));
        let own: BTreeMap<_, _> = self.0.borrow().known.all().map(times).collect();
        let is_news = |client: &&KnownClient| {
            own.get(&key_of(client)).is_none_or(|(connected_ms, needed_ms)| {
                *connected_ms < client.connected_ms || *needed_ms < client.needed_ms
            })
        };
        other.all().filter(is_news).for_each(|client| self.add(client.clone()));
    }
}

impl EventLoop {
    /// Called when the connected members or the node's identity have changed. A member that was away gets the list.
    pub(crate) fn update_client_list(&self) {
        let connected = self.transport.connected_peers();
        let members = self.replica.core().config().members.iter().filter(|member| connected.contains(&member.id));
        let endpoint =
            |member: &Member| Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() };
        self.services.principals.list.0.send_if_modified(|state| {
            state.identity = self.membership.access.identity().clone();
            state.signing = signing_name(&state.identity);
            state.peers = members.map(endpoint).collect();
            let core = self.replica.core();
            state.known.member_hosts.retain(|id, _| core.config().is_member(NodeId(*id)));
            let has_new_hosts = state.note_hosts(core.id(), state.identity.facts().hosts.clone());
            has_new_hosts || state.known != KnownClients::default()
        });
    }

    pub(crate) fn list_clients(&mut self, client: ClientId, id: u64) {
        let mut report = self.client_report();
        if self.native_clients.principal(client).is_some_and(|own| own.limiting_user(self.replica.machine()).is_some())
        {
            // These name keys.
            report.loads.iter_mut().for_each(|load| load.last_refusal = None);
        }
        let json = serde_json::to_vec(&report).expect("a report is plain data");
        self.answer_about_clients(client, id, Ok(json));
    }

    fn client_report(&self) -> ClientReport {
        let (principals, mut report) = (&self.services.principals, ClientReport::default());
        principals.list.0.send_if_modified(State::note_open_connections);
        report.certificates = self.known_clients();
        report.expiries = self.expiries();
        let known = &principals.list.0.borrow().known;
        let accepted: BTreeSet<_> = report.certificates.iter().map(KnownClient::id).collect();
        report.locked_out = known.current(now_s()).filter(|one| !accepted.contains(&one.id())).cloned().collect();
        report.is_full = known.certificates.len().max(known.others.len()) >= CLIENTS_MAX;
        report.loads = principals.meter.loads();
        report.inherited_hosts = self.membership.access.identity().inherited_hosts();
        report.quotas = self.quotas.report();
        report
    }

    pub(crate) fn take_shared_clients(&mut self, client: ClientId, id: u64, json: &[u8]) {
        let sender = self.membership.access.node_of(client).expect("only members are admitted with this request");
        let merged = serde_json::from_slice(json)
            .map(|list| self.services.principals.list.merge(sender, list))
            .map_err(|error| Refused::Invalid { because: error.to_string().into() });
        self.answer_about_clients(client, id, merged.map(|()| Vec::new()));
    }

    pub(crate) fn answer_about_clients(&mut self, client: ClientId, id: u64, result: Result<Vec<u8>, Refused>) {
        let answer = match result {
            Ok(result) => Answer::Found { result, at: Index(0) },
            Err(because) => Answer::Refused(because),
        };
        self.answer(client, Response { id, answer });
    }

    /// The certificates that the cluster has not locked out, with the rights that they have now, in the order of their
    /// expiry.
    pub(crate) fn known_clients(&self) -> Vec<KnownClient> {
        let state = self.services.principals.list.0.borrow();
        let mut clients: Vec<_> = state.known.current(now_s()).cloned().collect();
        if !clients.is_empty() {
            let authorities = self.membership.access.identity().authorities();
            let rules = self.membership.client_rules();
            let own = authorities.iter().filter_map(|der| authority_hash(der).ok());
            let trusted: Vec<String> =
                own.chain(rules.other_cas().hashes()).map(|hash| authority_text(&hash)).collect();
            clients.retain(|client| trusted.contains(&client.issuer));
            clients = clients.iter().filter_map(|client| rules.known(client)).collect();
        }
        clients
    }

    /// Certificates that expire soon, injected faults, and an open rotation, which the leader reports for the whole cluster.
    pub(crate) fn client_problems(&self) -> Vec<Problem> {
        let mut problems = self.expiry_problems();
        problems.extend(self.services.principals.faults.problems());
        problems.extend(self.services.principals.list.outlived_note());
        if self.replica.is_leader() && self.replica.core().config().trust.authorities.len() > 1 {
            let message = "a CA rotation is open, so the old CA is still trusted";
            let option = if self.membership.access.is_key_external() { "--ca=DIR" } else { "--ca" };
            let fix = format!("when `cert show` lists no client of the old CA, run `cert rotate {option} --finish`");
            problems.push(Problem::new(Code::RotationOpen, Severity::Info, None, message, fix));
        }
        problems
    }
}

fn key_of(client: &KnownClient) -> String {
    <[&str; 3]>::from(client.id()).join(" ")
}

/// The entry for a certificate of the client `name`; none if the list leaves it out.
fn entry_of(certificate: &CertificateFacts, name: &str) -> Option<KnownClient> {
    let Subject::Client { role, .. } = &certificate.name.subject else { return None };
    // A node in a container issues a new one for each of its duties, every second.
    if *role == ClientRole::Admin && name == NODE_ADMIN {
        return None;
    }
    let mut client = KnownClient::default();
    (client.name, client.role) = (name.to_owned(), role.to_string());
    client.prefixes = certificate.prefix_list();
    client.backups = certificate.may_back_up;
    client.declared = certificate.follows_declaration;
    client.managed = certificate.is_managed;
    (client.serial, client.issuer) = (certificate.serial.clone(), authority_text(&certificate.issuer));
    (client.issued_s, client.expires_s) = (certificate.issued_s(), certificate.not_after.as_second());
    client.renewable_since_s = certificate.renewable_since_s;
    if let Some(external) = &certificate.external {
        client.issuer = format!("{} {}", external.issuer, client.issuer);
        client.chain.clone_from(&external.chain);
    }
    Some(client)
}

fn entry_used_now(certificate: &CertificateFacts, name: &str) -> Option<KnownClient> {
    let mut client = entry_of(certificate, name)?;
    client.connected_ms = Some(wall_ms());
    client.first_connected_ms = client.connected_ms;
    client.needed_ms = client.connected_ms;
    Some(client)
}

/// Passes on the times of connections, which are too frequent to be saved and sent one by one.
async fn keep_fresh(list: Weak<watch::Sender<State>>) {
    let mut before = KnownClients::default();
    loop {
        sleep(Duration::from_secs(REFRESH_S)).await;
        let Some(list) = list.upgrade() else { return };
        list.send_if_modified(|state| {
            let is_news = state.note_open_connections();
            state.known.remove_replaced(&state.signing, now_s());
            core::mem::replace(&mut before, state.known.clone()) != state.known || is_news
        });
    }
}

async fn keep_saved(mut state: watch::Receiver<State>, path: PathBuf, log: Arc<Log>) {
    static WRITER: Threads = Threads::new("client-list", 1);
    let mut saved = Vec::new();
    while state.changed().await.is_ok() {
        let json = state.borrow_and_update().json();
        if json == saved {
            continue;
        }
        let target = path.clone();
        match WRITER.compute(move || disk::replace(&RealDisk, &target, &json).map(|()| json)).await {
            Some(Ok(json)) => saved = json,
            Some(Err(error)) => log.line(Level::Warn, &format!("cannot write {}: {error}", path.display())),
            None => return,
        }
        sleep(INTERVAL).await;
    }
}

async fn keep_shared(mut state: watch::Receiver<State>, local: LocalNode) {
    while state.changed().await.is_ok() {
        let (json, endpoints, identity) = {
            let state = state.borrow_and_update();
            (state.json(), state.peers.clone(), state.identity.clone())
        };
        let peers: Vec<_> = endpoints.iter().map(|peer| peer.id).collect();
        if peers.is_empty() {
            continue;
        }
        let options = ClientOptions { cluster: identity.cluster(), endpoints, identity, pinned: None };
        // The transport uses the same identity, and reports it if it is unusable.
        let Ok(mut client) = Client::start_in(local.clone(), options) else { continue };
        let is_done = client.share_clients(&peers, json.into(), SEND_TIME_MAX).await;
        client.close().await;
        if !is_done {
            state.mark_changed();
        }
        sleep(if is_done { INTERVAL } else { SEND_TIME_MAX }).await;
    }
}

impl State {
    /// Returns whether other nodes need to hear of it. `top` asks every second, so a recent time is left as it is.
    fn note_open_connections(&mut self) -> bool {
        self.open.retain(|_, client| client.strong_count() > 0);
        let since_ms = wall_ms().checked_sub(RECENT_MS);
        let recent = self.known.all().filter(|known| known.connected_ms > since_ms);
        let recent: BTreeMap<_, _> = recent.map(|known| (known.id(), known.needed_ms)).collect();
        let mut open = self.open_connections(|_| true);
        open.retain(|client| {
            recent.get(&client.id()).is_none_or(|needed_ms| *needed_ms < client.needed_ms.min(since_ms))
        });
        let mut is_news = false;
        for client in open {
            is_news |= self.known.add(client, &self.signing, now_s());
        }
        is_news
    }

    /// Returns whether they have changed.
    fn note_hosts(&mut self, member: NodeId, mut hosts: Vec<String>) -> bool {
        hosts.retain(|host| !is_loopback(host));
        let has_changed = self.known.member_hosts.remove(&member.0).unwrap_or_default() != hosts;
        if !hosts.is_empty() {
            self.known.member_hosts.insert(member.0, hosts);
        }
        has_changed
    }

    fn open_connections(&self, is_wanted: impl Fn(&KnownClient) -> bool) -> Vec<KnownClient> {
        let now_ms = wall_ms();
        let open = self.open.iter().filter_map(|((_, port), client)| Some((*port, client.upgrade()?)));
        let wanted = open.filter(|(_, client)| is_wanted(client));
        wanted.map(|(port, client)| Arc::unwrap_or_clone(client).still_open(port == Port::Native, now_ms)).collect()
    }

    fn json(&self) -> Vec<u8> {
        serde_json::to_vec(&self.known).expect("the list is plain data")
    }
}

fn signing_name(identity: &Identity) -> String {
    identity.signing_authority().map(|hash| authority_text(&hash)).unwrap_or_default()
}

pub(crate) fn now_s() -> i64 {
    jiff::Timestamp::now().as_second()
}
