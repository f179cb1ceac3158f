//! Finds the IP addresses to dial: those of host names, and those of the nodes on this machine.
//!
//! If name servers do not answer, the system may need half a minute to say so, and a look-up cannot be cancelled. A
//! tokio runtime that ends waits for its own threads, so it would delay the end of a command whose time limit has
//! passed. Therefore each look-up has a thread of its own, for which nothing waits.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs as _};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use raftctl_system::threads::Threads;
use tokio::sync::watch;

/// The result of a look-up; an error as its kind and its text.
type Found = Result<Vec<SocketAddr>, (ErrorKind, String)>;

type LookUps = BTreeMap<String, watch::Receiver<Option<Found>>>;

/// Look-ups without a result yet, by `host:port`. If the first name server is down, the result takes five seconds. A
/// client that has given up its first attempt to connect by then gets the result in the next attempt.
static LOOK_UPS: Mutex<LookUps> = Mutex::new(BTreeMap::new());

/// Threads for look-ups: one for each name, and a cluster has far fewer.
static THREADS: Threads = Threads::new("host-names", 256);

type Resolver = Box<dyn Fn(&str) -> Option<io::Result<SocketAddr>> + Send + Sync>;

static FIRST_RESOLVER: OnceLock<Resolver> = OnceLock::new();

/// Makes this process ask `resolver` before the system. It may block, and returns none for a `host:port` that it does
/// not know.
pub fn ask_first(resolver: impl Fn(&str) -> Option<io::Result<SocketAddr>> + Send + Sync + 'static) {
    FIRST_RESOLVER.get_or_init(|| Box::new(resolver));
}

/// The addresses at which this machine reaches its own nodes, by their advertised addresses.
static OWN_NODES: Mutex<BTreeMap<String, SocketAddr>> = Mutex::new(BTreeMap::new());

/// The address at which a machine reaches its own node, which listens at `listen`.
pub fn on_own_machine(listen: SocketAddr) -> SocketAddr {
    match listen.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => (Ipv4Addr::LOCALHOST, listen.port()).into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => (Ipv6Addr::LOCALHOST, listen.port()).into(),
        _ => listen,
    }
}

/// Whether this host name or IP address leads only to the machine on which it is used.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// Makes this process look for a node on this machine first where it listens. The advertised address is meant for other
/// machines: a machine behind NAT may not reach it, and Debian maps the name of a machine to 127.0.1.1.
pub fn note_own_node(advertised: &str, listen: &str) {
    if let Some(listen) = listen.parse().ok().filter(|listen: &SocketAddr| listen.port() != 0) {
        own_nodes().insert(advertised.to_owned(), on_own_machine(listen));
    }
}

fn own_nodes() -> MutexGuard<'static, BTreeMap<String, SocketAddr>> {
    OWN_NODES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// All addresses of `host:port`, at least one, in the order in which to try them.
///
/// # Errors
/// The host name has no address, or no name server answers.
pub async fn addresses_of(host_and_port: &str) -> io::Result<Vec<SocketAddr>> {
    let found = resolve(host_and_port).await;
    let Some(own) = own_nodes().get(host_and_port).copied() else { return found };
    // The others remain, because a node whose directory is here may run in another container.
    let others = found.unwrap_or_default().into_iter().filter(|address| *address != own);
    Ok([own].into_iter().chain(others).collect())
}

async fn resolve(host_and_port: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = host_and_port.parse() {
        return Ok(vec![address]);
    }
    let mut answer = look_up(host_and_port, |host_and_port| {
        match FIRST_RESOLVER.get().and_then(|resolver| resolver(host_and_port)) {
            Some(found) => Ok(vec![found?]),
            None => Ok(host_and_port.to_socket_addrs()?.collect()),
        }
    })?;
    let found = answer.wait_for(Option::is_some).await.map_err(io::Error::other)?.clone();
    match found {
        Some(Ok(found)) if !found.is_empty() => Ok(found),
        Some(Err((kind, text))) => Err(io::Error::new(kind, text)),
        _ => Err(io::Error::new(ErrorKind::NotFound, "the host name has no address")),
    }
}

/// Looks up a name on a thread of its own, unless another thread does that already.
pub fn look_up(
    host_and_port: &str,
    find: impl FnOnce(&str) -> io::Result<Vec<SocketAddr>> + Send + 'static,
) -> io::Result<watch::Receiver<Option<Found>>> {
    let mut look_ups = look_ups();
    if let Some(answer) = look_ups.get(host_and_port) {
        return Ok(answer.clone());
    }
    let (sender, answer) = watch::channel(None);
    let name = host_and_port.to_owned();
    THREADS.call(move || {
        let found = find(&name).map_err(|error| (error.kind(), error.to_string()));
        self::look_ups().remove(&name);
        sender.send_replace(Some(found));
    })?;
    look_ups.insert(host_and_port.to_owned(), answer.clone());
    Ok(answer)
}

fn look_ups() -> MutexGuard<'static, LookUps> {
    LOOK_UPS.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn a_runtime_ends_although_no_name_server_answers() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("there is a runtime");
        let (server, silence) = channel::<()>();
        runtime.block_on(async {
            let silent = move |_: &str| silence.recv().map(|()| Vec::new()).map_err(io::Error::other);
            drop(look_up("silent.example:7101", silent).expect("there are threads"));
        });
        // This would wait for ever for a thread of the runtime.
        drop(runtime);
        drop(server);
    }

    #[tokio::test]
    async fn a_second_attempt_gets_the_result_of_the_first_look_up() {
        let address = SocketAddr::from(([10, 0, 0, 1], 7101));
        let (server, answers) = channel();
        let slow = move |_: &str| answers.recv().map_err(io::Error::other);
        drop(look_up("late.example:7101", slow).expect("there are threads"));
        let again = look_up("late.example:7101", |_| Err(io::Error::other("there is a second look-up")));
        server.send(vec![address]).expect("the thread waits");
        let mut again = again.expect("there is a look-up");
        let found = again.wait_for(Option::is_some).await.expect("the thread answers").clone();
        assert_eq!(found, Some(Ok(vec![address])));
    }

    #[tokio::test]
    async fn an_address_needs_no_name_server() {
        let address = SocketAddr::from(([127, 0, 0, 1], 7101));
        assert_eq!(addresses_of("127.0.0.1:7101").await.expect("it is an address"), [address]);
        assert!(addresses_of("localhost").await.is_err(), "the port is missing");
    }

    #[tokio::test]
    async fn a_node_on_this_machine_is_tried_first_where_it_listens() {
        for (advertised, listen, expected) in [
            ("192.0.2.1:7101", "10.0.0.1:7101", &["10.0.0.1:7101", "192.0.2.1:7101"][..]),
            ("192.0.2.2:7101", "0.0.0.0:7102", &["127.0.0.1:7102", "192.0.2.2:7101"]),
            ("192.0.2.3:7101", "192.0.2.3:7101", &["192.0.2.3:7101"]),
            ("192.0.2.4:7101", "0.0.0.0:0", &["192.0.2.4:7101"]),
        ] {
            note_own_node(advertised, listen);
            let found = addresses_of(advertised).await.expect("it is an address");
            assert_eq!(found.iter().map(ToString::to_string).collect::<Vec<_>>(), expected);
        }
    }
}
