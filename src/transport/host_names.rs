//! Finds the IP addresses of host names.
//!
//! If name servers do not answer, the system may need half a minute to say so, and a look-up cannot be cancelled. A
//! tokio runtime that ends waits for its own threads, so it would delay the end of a command whose time limit has
//! passed. Therefore each look-up has a thread of its own, for which nothing waits.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, ToSocketAddrs as _};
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

/// The listen addresses of the nodes on this machine, by their advertised addresses.
static OWN_NODES: Mutex<BTreeMap<String, SocketAddr>> = Mutex::new(BTreeMap::new());

/// Lets this process reach a node on this machine whose advertised name means loopback only here. Debian and Ubuntu
/// map the name of a machine to 127.0.1.1.
pub fn note_own_node(advertised: &str, listen: &str) {
    let is_external = |listen: &SocketAddr| !listen.ip().is_loopback() && !listen.ip().is_unspecified();
    if let Some(listen) = listen.parse().ok().filter(is_external) {
        OWN_NODES.lock().unwrap_or_else(PoisonError::into_inner).insert(advertised.to_owned(), listen);
    }
}

fn or_own_node(host_and_port: &str, found: Vec<SocketAddr>) -> Vec<SocketAddr> {
    match OWN_NODES.lock().unwrap_or_else(PoisonError::into_inner).get(host_and_port) {
        Some(listen) if found.iter().any(|address| address.ip().is_loopback()) => vec![*listen],
        _ => found,
    }
}

/// All addresses of `host:port`, at least one.
///
/// # Errors
/// The host name has no address, or no name server answers.
pub async fn addresses_of(host_and_port: &str) -> io::Result<Vec<SocketAddr>> {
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
        Some(Ok(found)) if !found.is_empty() => Ok(or_own_node(host_and_port, found)),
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
}
