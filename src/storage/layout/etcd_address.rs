//! The address at which a node serves programs that were written for etcd, as people write it. On loopback the
//! connection is plain, unless the address begins with `https://`; elsewhere it is always encrypted.

use core::fmt;
use core::str::FromStr;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{FileError, files, replace_small};
use crate::disk::{Disk as _, RealDisk};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct EtcdAddress {
    socket: SocketAddr,
    is_encrypted: bool,
    /// No part of the text, because older versions must be able to read `node.yaml`: see `set_etcd_private`.
    is_private: bool,
}

/// Whether the etcd port of the node in this directory is private.
pub fn is_etcd_private(dir: &Path) -> bool {
    // If in doubt, other users stay out.
    files::ETCD_PRIVATE.path_in(dir).try_exists().unwrap_or(true)
}

/// Saves that for the node's next start.
///
/// # Errors
/// The file could not be written or removed.
pub fn set_etcd_private(dir: &Path, is_private: bool) -> Result<(), FileError> {
    let path = files::ETCD_PRIVATE.path_in(dir);
    if is_private {
        return replace_small(path, b"The etcd port serves only the user who runs this node, and root.\n");
    }
    match RealDisk.remove(&path) {
        Err(source) if source.kind() != ErrorKind::NotFound => Err(FileError::Io { path, source }),
        _ => Ok(()),
    }
}

/// Why a text is no such address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EtcdAddressError {
    #[error("it is not an IP address and port")]
    NoAddress,
    #[error("{socket} can be reached from other machines, so the connection must be encrypted")]
    Plain { socket: SocketAddr },
}

impl EtcdAddressError {
    /// An example of what to write instead.
    pub fn instead(&self) -> String {
        match self {
            EtcdAddressError::NoAddress => "127.0.0.1:2379".to_owned(),
            EtcdAddressError::Plain { socket } => format!("https://{socket}"),
        }
    }
}

impl EtcdAddress {
    /// A free port that only programs on the same machine reach.
    pub const FREE_LOOPBACK: EtcdAddress = EtcdAddress {
        socket: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0),
        is_encrypted: false,
        is_private: false,
    };

    pub fn socket(self) -> SocketAddr {
        self.socket
    }

    pub fn ip(self) -> IpAddr {
        self.socket.ip()
    }

    /// Zero for a port that is still to be picked.
    pub fn port(self) -> u16 {
        self.socket.port()
    }

    /// Whether clients speak TLS there, and show a certificate of the cluster.
    pub fn is_encrypted(self) -> bool {
        self.is_encrypted
    }

    #[must_use]
    pub fn with_port(self, port: u16) -> EtcdAddress {
        EtcdAddress { socket: SocketAddr::new(self.socket.ip(), port), ..self }
    }

    /// Whether the port serves only the user who runs the node, and root.
    pub fn is_private(self) -> bool {
        self.is_private
    }

    #[must_use]
    pub fn private_if(self, is_private: bool) -> EtcdAddress {
        EtcdAddress { is_private, ..self }
    }

    /// Whether `self` is what `wanted` asks for; a wanted port of 0 allows any.
    pub fn satisfies(self, wanted: EtcdAddress) -> bool {
        let own = self.private_if(wanted.is_private);
        own == wanted || wanted.port() == 0 && own.with_port(0) == wanted
    }

    /// The address for programs, as `etcdctl --endpoints` takes it. `advertise` is the address at which others find the
    /// node; its host is used for a node that listens at all addresses of its machine.
    pub fn endpoint(self, advertise: &str) -> String {
        let socket = match self.socket.ip().is_unspecified() {
            false => self.socket.to_string(),
            true => {
                let host = advertise.rsplit_once(':').map_or(advertise, |(host, _)| host);
                format!("{host}:{}", self.port())
            }
        };
        if self.is_encrypted { format!("https://{socket}") } else { socket }
    }

    /// The address as a URL.
    pub fn url(self, advertise: &str) -> String {
        let endpoint = self.endpoint(advertise);
        if self.is_encrypted { endpoint } else { format!("http://{endpoint}") }
    }
}

impl FromStr for EtcdAddress {
    type Err = EtcdAddressError;

    fn from_str(text: &str) -> Result<EtcdAddress, EtcdAddressError> {
        let (asked, bare) = match (text.strip_prefix("https://"), text.strip_prefix("http://")) {
            (Some(bare), _) => (Some(true), bare),
            (None, Some(bare)) => (Some(false), bare),
            (None, None) => (None, text),
        };
        let socket: SocketAddr = bare.parse().map_err(|_| EtcdAddressError::NoAddress)?;
        match (asked, socket.ip().is_loopback()) {
            (Some(false), false) => Err(EtcdAddressError::Plain { socket }),
            (asked, is_loopback) => {
                Ok(EtcdAddress { socket, is_encrypted: asked.unwrap_or(!is_loopback), is_private: false })
            }
        }
    }
}

/// The shortest text that is read as this address.
impl fmt::Display for EtcdAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = if self.is_encrypted && self.socket.ip().is_loopback() { "https://" } else { "" };
        write!(f, "{start}{}", self.socket)
    }
}

impl TryFrom<String> for EtcdAddress {
    type Error = EtcdAddressError;

    fn try_from(text: String) -> Result<EtcdAddress, EtcdAddressError> {
        text.parse()
    }
}

impl From<EtcdAddress> for String {
    fn from(address: EtcdAddress) -> String {
        address.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_may_be_plain() {
        for (text, is_encrypted, shown) in [
            ("127.0.0.1:2379", false, "127.0.0.1:2379"),
            ("http://[::1]:0", false, "[::1]:0"),
            ("https://127.0.0.1:2379", true, "https://127.0.0.1:2379"),
            ("10.0.0.7:2379", true, "10.0.0.7:2379"),
            ("https://0.0.0.0:0", true, "0.0.0.0:0"),
        ] {
            let address: EtcdAddress = text.parse().unwrap();
            assert_eq!((address.is_encrypted(), address.to_string().as_str()), (is_encrypted, shown), "{text}");
            assert_eq!(shown.parse(), Ok(address));
            assert_eq!(String::from(address), shown, "node.yaml says the same");
        }
        let plain = "http://10.0.0.7:2379".parse::<EtcdAddress>().unwrap_err();
        assert!(plain.instead().starts_with("https://10.0.0.7:2379"), "{plain}");
        for none in ["localhost:2379", "2379", "", "https://", "ftp://127.0.0.1:1", "127.0.0.1:1/"] {
            assert_eq!(none.parse::<EtcdAddress>(), Err(EtcdAddressError::NoAddress), "{none}");
        }
    }

    #[test]
    fn programs_are_led_to_an_address_that_they_can_reach() {
        let of = |text: &str, advertise| text.parse::<EtcdAddress>().unwrap().endpoint(advertise);
        assert_eq!(of("127.0.0.1:1", "10.0.0.7:7101"), "127.0.0.1:1");
        assert_eq!(of("0.0.0.0:1", "n1.example:7101"), "https://n1.example:1");
        assert_eq!(of("[::]:1", "[fd00::1]:7101"), "https://[fd00::1]:1");
        let plain: EtcdAddress = "127.0.0.1:1".parse().unwrap();
        assert_eq!(plain.url(""), "http://127.0.0.1:1");
        assert!(
            plain.satisfies("127.0.0.1:0".parse().unwrap()) && !plain.satisfies("https://127.0.0.1:0".parse().unwrap())
        );
    }
}
