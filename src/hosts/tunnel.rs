//! Carries the QUIC packets of this command over SSH, for clusters whose UDP ports are closed to this machine.
//!
//! Each node gets a local UDP port and an `ssh` to its host, where `relay` sends the packets on. If that host is down,
//! another one takes over. TLS still ends at the node, so the relay needs no rights.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{self, SyncSender};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::ClusterId;
use raftctl_transport::tunnel;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _};

use crate::parallel;
use crate::ssh::{Ssh, check_binaries};

/// The binary on a host that serves `raftctl host`. The number is the version of its protocol.
pub const AGENT: &str = "/usr/local/lib/raftctl/agent-1";

/// The first line of stdin is the path of the binary, and the second one the address of the node.
const COMMAND: &str = concat!("sh -c '", check_binaries!(), "read -r agent && exec \"$agent\" host relay'");

const MARKER: &str = "raftctl-relay";

/// Length of the local port and of the packet's length, which precede each packet.
const HEADER_BYTES: usize = 4;

/// Maximum number of nodes, and of clients for each node.
const NODES_MAX: usize = 64;
const CLIENTS_MAX: usize = 512;

/// Maximum number of packets that wait for the SSH connection. QUIC sends lost ones again.
const PACKETS_MAX: usize = 1_024;

/// Pause before the next host is tried. It doubles with each failure in a row, up to the second value.
const RETRY_AFTER: (Duration, Duration) = (Duration::from_millis(300), Duration::from_secs(10));

/// Time for the other hosts after the first has answered, in addition to the time that this one has needed.
const OTHERS_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum time that a slow connection adds to the wait for a silent node.
const PATIENCE_MAX: Duration = Duration::from_secs(10);

/// The machine of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedHost {
    pub node: String,
    /// The argument for `ssh`.
    pub destination: String,
    /// The advertised address of the node; none before it has joined.
    pub address: Option<String>,
    /// The address at which the host itself reaches the node.
    pub local: Option<String>,
}

/// A host, and the path of its agent.
pub type Gateway = (SavedHost, String);

/// The hosts of one tunnel.
struct Gateways {
    all: Vec<Gateway>,
    /// The destinations that have refused a login. Further attempts could get this machine banned there.
    refused: Mutex<BTreeSet<String>>,
    on_refusal: Box<dyn Fn(&str) + Send + Sync>,
}

/// Reports whether the first attempt for the node at an address has succeeded.
type Started = SyncSender<(String, Result<(), Failure>)>;

/// Sends all later connections with this cluster through these hosts. Returns those that have not answered yet.
/// `on_refusal` gets each destination that refuses a later login, and is therefore given up.
///
/// # Errors
/// No host can be reached.
pub fn open(
    cluster: ClusterId,
    all: Vec<Gateway>,
    on_refusal: impl Fn(&str) + Send + Sync + 'static,
) -> Result<Vec<SavedHost>, Failure> {
    let (began, (started, results)) = (Instant::now(), mpsc::sync_channel(all.len()));
    let gateways = Arc::new(Gateways { all, refused: Mutex::default(), on_refusal: Box::new(on_refusal) });
    let mut entrances = BTreeMap::new();
    for address in gateways.all.iter().filter_map(|(host, _)| host.address.clone()) {
        let entrance = forward(&address, &gateways, Some(started.clone()))?;
        entrances.insert(address, entrance);
    }
    drop(started);
    let mut silent: Vec<SavedHost> = gateways.all.iter().map(|(host, _)| host.clone()).collect();
    let mut heard = |(address, result): (String, Result<(), Failure>)| {
        silent.retain(|host| host.address.as_ref().is_some_and(|own| result.is_err() || *own != address));
        result
    };
    let mut failures: Vec<Failure> = results.iter().map(&mut heard).map_while(Result::err).collect();
    if !failures.is_empty() && failures.len() == entrances.len() {
        return Err(failures.swap_remove(0));
    }
    // An SSH session takes about as many round trips as a QUIC connection with its first answer, or more.
    let patience = began.elapsed().mul_f32(1.5).min(PATIENCE_MAX);
    // A node behind a slower connection would seem to be down.
    let deadline = Instant::now() + began.elapsed() + OTHERS_TIMEOUT;
    while results.recv_timeout(deadline.saturating_duration_since(Instant::now())).map(&mut heard).is_ok() {}
    let entrances = Mutex::new(entrances);
    let entrance = move |address: &str| {
        let mut entrances = entrances.lock().unwrap_or_else(PoisonError::into_inner);
        if !entrances.contains_key(address) && entrances.len() < NODES_MAX {
            entrances.insert(address.to_owned(), forward(address, &gateways, None).ok()?);
        }
        entrances.get(address).copied()
    };
    tunnel::set(cluster, Arc::new(entrance), patience);
    Ok(silent)
}

/// Opens the local port for one node. Its threads end with the process.
fn forward(address: &str, gateways: &Arc<Gateways>, mut started: Option<Started>) -> Result<SocketAddr, Failure> {
    let no_port = |error: io::Error| Failure::new(Code::ClientFailed, "cannot open a UDP port").because(&error);
    let socket = Arc::new(UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).map_err(no_port)?);
    let entrance = socket.local_addr().map_err(no_port)?;
    let input: Arc<Mutex<Option<UnixStream>>> = Arc::default();
    let (from_clients, to_host) = (Arc::clone(&socket), Arc::clone(&input));
    parallel::start(move || {
        let mut packet = vec![0; usize::from(u16::MAX)];
        while let Ok((length, client)) = from_clients.recv_from(&mut packet) {
            if let Some(input) = to_host.lock().unwrap_or_else(PoisonError::into_inner).as_mut() {
                // The other thread sees the end of the session, too, and starts the next one.
                let _ = input.write_all(&framed(client.port(), &packet[..length]));
            }
        }
    })?;
    let (address, gateways, mut order) = (address.to_owned(), Arc::clone(gateways), gateways.all.clone());
    order.sort_by_key(|(host, _)| host.address.as_ref() != Some(&address));
    parallel::start(move || {
        let mut pause = RETRY_AFTER.0;
        for gateway in order.iter().cycle() {
            let destination = &gateway.0.destination;
            let refused = || gateways.refused.lock().unwrap_or_else(PoisonError::into_inner);
            if started.is_none() && refused().contains(destination) {
                std::thread::sleep(RETRY_AFTER.0);
                continue;
            }
            // While it is locked, packets wait in the socket.
            let mut input = input.lock().unwrap_or_else(PoisonError::into_inner);
            let note_refusal = || {
                if refused().insert(destination.clone()) && started.is_none() {
                    (gateways.on_refusal)(destination);
                }
            };
            let session = connect(gateway, &address, note_refusal).map(|(ssh, stdin)| {
                *input = Some(stdin);
                ssh
            });
            drop(input);
            if let Some(started) = started.take() {
                // The command does not wait for the slowest host.
                let _ = started.send((address.clone(), session.as_ref().map(drop).map_err(Failure::clone)));
            }
            if let Ok(mut ssh) = session {
                while deliver(&mut ssh, &socket).is_ok() {}
                pause = RETRY_AFTER.0;
            }
            std::thread::sleep(pause);
            pause = (pause * 2).min(RETRY_AFTER.1);
        }
    })?;
    Ok(entrance)
}

fn connect((host, agent): &Gateway, address: &str, on_refusal: impl FnOnce()) -> Result<(Ssh, UnixStream), Failure> {
    let (mut ssh, mut input) = Ssh::start(&host.destination, COMMAND)?;
    // Behind NAT, a host may not reach the address that its node advertises.
    let address = host.local.as_deref().filter(|_| host.address.as_deref() == Some(address)).unwrap_or(address);
    let sent = input.write_all(format!("{agent}\n{address}\n").as_bytes());
    // A node without clients sends nothing.
    match sent.and_then(|()| ssh.line_after(MARKER)).and_then(|_| ssh.output.get_ref().set_read_timeout(None)) {
        Ok(()) => Ok((ssh, input)),
        Err(_) => {
            if ssh.is_login_refused() {
                on_refusal();
            }
            Err(ssh.failure(format!("cannot reach the cluster over UDP, or over SSH to {}", host.destination)))
        }
    }
}

/// Passes one packet from the host to its client.
fn deliver(ssh: &mut Ssh, socket: &UdpSocket) -> io::Result<()> {
    let mut header = [0; HEADER_BYTES];
    ssh.output.read_exact(&mut header)?;
    let (port, mut packet) = unframed(header);
    ssh.output.read_exact(&mut packet)?;
    // The client may have closed its port.
    let _ = socket.send_to(&packet, (Ipv4Addr::LOCALHOST, port));
    Ok(())
}

fn framed(port: u16, packet: &[u8]) -> Vec<u8> {
    let length = u16::try_from(packet.len()).expect("a UDP packet has at most 65,535 bytes");
    [&port.to_be_bytes()[..], &length.to_be_bytes(), packet].concat()
}

/// The port in a header, and room for its packet.
fn unframed([one, two, three, four]: [u8; HEADER_BYTES]) -> (u16, Vec<u8>) {
    (u16::from_be_bytes([one, two]), vec![0; usize::from(u16::from_be_bytes([three, four]))])
}

/// The end of a tunnel on a host: sends the packets of each client from a port of its own. Returns when stdin closes.
///
/// # Errors
/// The address has no IP address here, or no port is free.
pub fn relay() -> Result<(), Failure> {
    crate::block_on(relay_packets())?
        .map_err(|error| Failure::new(Code::HostUnsuitable, "cannot forward packets").because(&error))
}

async fn relay_packets() -> io::Result<()> {
    let (mut input, mut address) = (tokio::io::BufReader::new(tokio::io::stdin()), String::new());
    (&mut input).take(1_024).read_line(&mut address).await?;
    let node = tokio::net::lookup_host(address.trim()).await?.next().ok_or(io::ErrorKind::NotFound)?;
    let (answers, mut waiting) = tokio::sync::mpsc::channel::<Vec<u8>>(PACKETS_MAX);
    answers.send(format!("{MARKER}\n").into_bytes()).await.map_err(io::Error::other)?;
    tokio::spawn(async move {
        let (mut output, mut batch) = (tokio::io::stdout(), Vec::new());
        while waiting.recv_many(&mut batch, PACKETS_MAX).await > 0 {
            output.write_all(&std::mem::take(&mut batch).concat()).await?;
            output.flush().await?;
        }
        io::Result::Ok(())
    });
    let mut clients: VecDeque<(u16, Arc<tokio::net::UdpSocket>, tokio::task::AbortHandle)> = VecDeque::new();
    let mut header = [0; HEADER_BYTES];
    while input.read_exact(&mut header).await.is_ok() {
        let (port, mut packet) = unframed(header);
        input.read_exact(&mut packet).await?;
        let known = clients.iter().rposition(|(one, ..)| *one == port).and_then(|at| clients.remove(at));
        let client = match known {
            Some(client) => client,
            None => {
                let socket = Arc::new(tokio::net::UdpSocket::bind(any_port_for(node)).await?);
                (port, Arc::clone(&socket), tokio::spawn(answer(socket, port, answers.clone())).abort_handle())
            }
        };
        // A packet that cannot be sent is lost, as on any network.
        let _ = client.1.send_to(&packet, node).await;
        clients.push_back(client);
        if clients.len() > CLIENTS_MAX {
            clients.pop_front().into_iter().for_each(|(.., task)| task.abort());
        }
    }
    Ok(())
}

async fn answer(socket: Arc<tokio::net::UdpSocket>, port: u16, answers: tokio::sync::mpsc::Sender<Vec<u8>>) {
    let mut packet = vec![0; usize::from(u16::MAX)];
    while let Ok((length, _)) = socket.recv_from(&mut packet).await {
        if answers.send(framed(port, &packet[..length])).await.is_err() {
            return;
        }
    }
}

/// The address to bind for packets to `peer`.
pub fn any_port_for(peer: SocketAddr) -> SocketAddr {
    if peer.is_ipv4() { (Ipv4Addr::UNSPECIFIED, 0).into() } else { (std::net::Ipv6Addr::UNSPECIFIED, 0).into() }
}
