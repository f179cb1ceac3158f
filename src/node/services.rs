//! Services of a node for others than Raft peers and raftctl's own clients: health checks, and the API for programs
//! written for etcd.
//!
//! A node that cannot use the address of a service runs without that service, and reports it. The caller that starts
//! the node provides the etcd service, which gets the listener and a handle of the event loop.

use core::convert::Infallible;
use core::time::Duration;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;

use raftctl_observe::{EtcdMeter, Level, Log, RefusalLog};
use raftctl_raft::{ClusterId, NodeId};
use raftctl_storage::layout::{EtcdAddress, NodeFile, is_etcd_private};
use raftctl_system::sockets;
use raftctl_transport::budget::Budget;
use raftctl_transport::identity::ClientRules;
use raftctl_transport::{LocalNode, free_port};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use crate::client_faults::ClientFaults;
use crate::event_loop::ProcessInfo;
use crate::http::{self, PageRequest};
use crate::journal_thread::describe;
use crate::known_clients::ClientList;
use crate::members::{IdentityWatch, MemberAddress, MembershipSync};
use crate::principal::Principals;
use crate::queries::Queries;
use crate::report::{ETCD_UNUSABLE, HTTP_UNUSABLE};
use crate::state_queries::{PendingQueries, StateHandle};

/// Longest wait of a stopping node for its services to end.
const END_TIME_MAX: Duration = Duration::from_secs(1);

/// Serves programs written for etcd, on threads of its own; returns an error when it cannot begin.
pub type ServeEtcd = fn(EtcdSetup) -> io::Result<()>;

/// Everything that the etcd service needs.
pub struct EtcdSetup {
    pub listener: TcpListener,
    /// Whether clients must use TLS.
    pub is_encrypted: bool,
    /// The only user of this machine, besides root, whose programs may connect; none if all may.
    pub only_user: Option<u32>,
    pub turn: StateHandle,
    pub cluster: ClusterId,
    pub node: NodeId,
    /// Access to this node within its process, without the network.
    pub local: LocalNode,
    /// Addresses of the members at the start; this node comes first.
    pub members: Vec<MemberAddress>,
    /// The node's present certificate and key: for TLS, for writes, and for the tokens of users who have logged in.
    pub identity: IdentityWatch,
    /// The revocations and the declared clients.
    pub client_rules: watch::Receiver<Arc<ClientRules>>,
    /// Counters that the node's metrics include.
    pub meter: Arc<EtcdMeter>,
    pub principals: Arc<Principals>,
    pub budget: Arc<Budget>,
    pub log: Arc<Log>,
    /// The service drops this when it has ended.
    pub running: Running,
}

/// Proof that a service still runs: the service drops it when it has stopped.
pub struct Running {
    _held: mpsc::Sender<Infallible>,
}

/// The event loop's side of the services.
pub struct Services {
    /// Requests for the HTTP pages.
    pub page_requests: mpsc::Receiver<PageRequest>,
    pub state_queries: PendingQueries,
    pub queries: Queries,
    pub turn: StateHandle,
    pub principals: Arc<Principals>,
    /// None when the node does not serve programs written for etcd.
    pub etcd_meter: Option<Arc<EtcdMeter>>,
    running: mpsc::Receiver<Infallible>,
}

impl Services {
    /// Starts the services that `node.yaml` names. For port 0, saves there which free port was chosen.
    pub async fn start(
        dir: &Path,
        file: &NodeFile,
        facts: &mut ProcessInfo,
        log: &Arc<Log>,
        faults: ClientFaults,
        (membership, local, budget, etcd): (&MembershipSync, LocalNode, &Arc<Budget>, Option<OpenedPort>),
    ) -> Services {
        let (pages, page_requests) = mpsc::channel(http::CONNECTIONS_MAX);
        let (held, running) = mpsc::channel(1);
        let (turn, state_queries) = PendingQueries::new(pages.clone());
        let queries = Queries::new(turn.clone());
        let principals = principals(membership, local.clone(), faults, log);
        let (mut new_file, mut etcd_meter) = (file.clone(), None);
        if let Some(wanted) = file.http {
            match http::start(wanted, pages).await {
                Ok(address) => {
                    facts.http = Some(address.to_string());
                    new_file.http = Some(address);
                }
                Err(error) => {
                    facts.is_http_unusable = true;
                    let what = format!("health checks and metrics are not available: cannot use {wanted}: {error}");
                    log.problem(Level::Warn, HTTP_UNUSABLE, &what);
                }
            }
        }
        if let Some(port) = etcd {
            let (meter, only_user) = (Arc::new(EtcdMeter::default()), only_etcd_user(dir));
            let started = port.and_then(|EtcdPort { listener, address, serve }| {
                let setup = EtcdSetup {
                    listener,
                    is_encrypted: address.is_encrypted(),
                    only_user,
                    turn: turn.clone(),
                    cluster: file.cluster_id,
                    node: file.id,
                    local,
                    members: membership.addresses(file, own_address(file)),
                    identity: membership.identity(),
                    client_rules: membership.watch_client_rules(),
                    meter: Arc::clone(&meter),
                    principals: Arc::clone(&principals),
                    budget: Arc::clone(budget),
                    log: Arc::clone(log),
                    running: Running { _held: held },
                };
                serve(setup).map(|()| address).map_err(|error| EtcdUnusable { wanted: address, error })
            });
            match started {
                Ok(address) => {
                    let whom = whom_served(address, only_user);
                    let endpoint = address.endpoint(&file.advertise);
                    log.line(Level::Info, &format!("serving the etcd API at {endpoint}, for {whom}"));
                    facts.etcd = Some(endpoint);
                    (new_file.etcd, etcd_meter) = (Some(address), Some(meter));
                }
                Err(EtcdUnusable { wanted, error }) => {
                    facts.is_etcd_unusable = true;
                    let what = format!("the etcd API is not available: cannot use {wanted}: {error}");
                    log.problem(Level::Warn, ETCD_UNUSABLE, &what);
                }
            }
        }
        save_ports(dir, file, &new_file, log);
        Services { page_requests, state_queries, queries, turn, principals, etcd_meter, running }
    }

    /// Lets the services end, and waits a little for that.
    pub async fn end(self) {
        let Services { page_requests, state_queries, queries, mut running, .. } = self;
        drop((page_requests, state_queries, queries));
        let _ = timeout(END_TIME_MAX, running.recv()).await;
    }
}

/// The port for programs written for etcd. It is open before the node reports its URL to peers.
pub struct EtcdPort {
    listener: TcpListener,
    address: EtcdAddress,
    serve: ServeEtcd,
}

type OpenedPort = Result<EtcdPort, EtcdUnusable>;

/// Why that port could not be opened.
pub struct EtcdUnusable {
    wanted: EtcdAddress,
    error: io::Error,
}

impl EtcdPort {
    /// None if no port is configured.
    pub fn open(file: &NodeFile, serve: ServeEtcd) -> Option<Result<EtcdPort, EtcdUnusable>> {
        let wanted = file.etcd?;
        let opened = || {
            let listener = free_port::bind(wanted.socket(), TcpListener::bind)?;
            listener.set_nonblocking(true)?;
            Ok(EtcdPort { address: wanted.with_port(listener.local_addr()?.port()), listener, serve })
        };
        Some(opened().map_err(|error| EtcdUnusable { wanted, error }))
    }

    /// The URL for programs; empty when there is no port.
    pub fn url(port: Option<&Result<EtcdPort, EtcdUnusable>>, file: &NodeFile) -> String {
        let port = port.and_then(|port| port.as_ref().ok());
        port.map_or_else(String::new, |port| port.address.url(&file.advertise))
    }
}

/// As `EtcdSetup::only_user`. The tests that root runs often start their programs as other users.
fn only_etcd_user(dir: &Path) -> Option<u32> {
    let own = rustix::process::geteuid();
    (is_etcd_private(dir) && !own.is_root() && sockets::knows_owners()).then(|| own.as_raw())
}

fn whom_served(address: EtcdAddress, only_user: Option<u32>) -> &'static str {
    match only_user {
        Some(_) => "this user and root",
        None if address.is_encrypted() => "clients with certificates",
        None => "all users of this machine",
    }
}

/// The address at which this node reaches itself.
fn own_address(file: &NodeFile) -> String {
    let Ok(listen) = file.listen.parse::<SocketAddr>() else { return file.listen.clone() };
    raftctl_net::host_names::on_own_machine(listen).to_string()
}

fn save_ports(dir: &Path, file: &NodeFile, new_file: &NodeFile, log: &Log) {
    if new_file != file
        && let Err(error) = new_file.write(dir)
    {
        log.line(Level::Warn, &format!("cannot save the chosen ports in node.yaml: {}", describe(&error)));
    }
}

fn principals(membership: &MembershipSync, local: LocalNode, faults: ClientFaults, log: &Arc<Log>) -> Arc<Principals> {
    let access = &membership.access;
    let list = ClientList::open(access.directory(), access.identity().clone(), local, log);
    Arc::new(Principals::new(list, RefusalLog::new(Arc::clone(log)), faults))
}
