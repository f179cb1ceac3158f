//! Picks free ports that stay free while their node is down, so that it can use the same port again.

use std::io;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;

/// Ports that operating systems do not give to programs that ask for any free port. So no program takes one by chance
/// while its node is down.
pub(crate) const PORTS: Range<u16> = 13_000..32_000;
/// Ports that are tried before the system picks one. When all of them are taken, something else is wrong.
const TRIES: usize = 100;

/// Calls `bind` with `address`. If its port is 0, picks a free port that stays free while the node is down.
///
/// # Errors
/// The errors of `bind`.
pub fn bind<S>(address: SocketAddr, bind: impl Fn(SocketAddr) -> io::Result<S>) -> io::Result<S> {
    if address.port() != 0 {
        return bind(address);
    }
    let drawn = || SocketAddr::new(address.ip(), rand::random_range(PORTS));
    let is_taken = |error: &io::Error| error.kind() == io::ErrorKind::AddrInUse;
    // A node uses its port number for both protocols.
    let bind_if_free = |address| {
        drop((TcpListener::bind(address)?, UdpSocket::bind(address)?));
        bind(address)
    };
    let tried = (0..TRIES).map(|_| bind_if_free(drawn())).find(|tried| !tried.as_ref().is_err_and(is_taken));
    tried.unwrap_or_else(|| bind(address))
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, UdpSocket};

    use super::*;

    #[test]
    fn a_port_is_picked_outside_of_the_range_of_the_system() {
        let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let picked = bind(any, UdpSocket::bind).unwrap();
        let port = picked.local_addr().unwrap().port();
        assert!(PORTS.contains(&port), "{port}");
        assert_eq!(bind(picked.local_addr().unwrap(), UdpSocket::bind).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }

    #[test]
    fn taken_ports_are_passed_over_and_other_errors_are_not() {
        let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let only_any = |address: SocketAddr| match address.port() {
            0 => Ok(()),
            _ => Err(io::ErrorKind::AddrInUse.into()),
        };
        bind(any, only_any).unwrap();
        let refused = bind(any, |_| Err::<(), _>(io::ErrorKind::AddrNotAvailable.into()));
        assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::AddrNotAvailable);
    }
}
