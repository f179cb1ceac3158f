//! Names in certificates: one raftctl URI in each, in exactly one spelling, and the DNS names of nodes.
//!
//! This file does not check signatures: TLS has done that before a name is read.

use std::fmt;
use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use raftctl_kv::api::Right;
use raftctl_kv::state_machine::Prefixes;
use raftctl_raft::{ClusterId, NodeId};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

/// Longest client name in a certificate, in characters of `[a-z0-9-]`.
pub const CLIENT_NAME_LENGTH_MAX: usize = 40;

/// The admin that raftctl creates for the commands on the machine of a node.
pub const LOCAL_ADMIN: &str = raftctl_kv::api::clients::LOCAL_ADMIN;

/// The admin as which a node with a shared secret does its duties.
pub const NODE_ADMIN: &str = "node-secret";

/// Beginning of the URI in each certificate.
pub(super) const URI_START: &str = "raftctl://";

/// Stands between the name of a limited identity and its prefixes. They are part of the name on purpose: a version that
/// cannot enforce them cannot read the name either, so it neither accepts nor signs such a certificate.
const PREFIXES_START: &str = "?prefixes=";

/// End of the DNS names of nodes.
const SERVER_NAME_END: &str = "raftctl.internal";

/// The kind of holder that a certificate names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// Issues certificates; never connects.
    Authority,
    /// Speaks Raft, under its own id only.
    Node(NodeId),
    /// Sends requests, and may never speak Raft.
    Client { role: ClientRole, name: String },
}

impl Subject {
    /// Reads the end of a name in a certificate, such as `node/3` or `client/app1`; none for names that raftctl does
    /// not write.
    pub fn parse(text: &str) -> Option<Subject> {
        parse_name(&format!("{}/{text}", ClusterId::default())).map(|name| name.subject)
    }

    /// As `parse`, also for a name with prefixes. Only clients and readers can have them.
    pub fn parse_limited(text: &str) -> Option<(Subject, Option<Prefixes>)> {
        parse_limited_name(&format!("{}/{text}", ClusterId::default())).map(|(name, prefixes)| (name.subject, prefixes))
    }

    /// The text that `parse_limited` reads.
    pub fn limited_path(&self, prefixes: Option<&Prefixes>) -> String {
        match prefixes {
            None => self.path(),
            Some(prefixes) => format!("{}{PREFIXES_START}{}", self.path(), URL_SAFE_NO_PAD.encode(prefixes.as_bytes())),
        }
    }

    /// The text that `parse` reads.
    pub fn path(&self) -> String {
        match self {
            Subject::Authority => "authority".to_owned(),
            Subject::Node(id) => format!("node/{}", id.0),
            Subject::Client { role, name } => format!("{role}/{name}"),
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subject::Authority => f.write_str("the authority"),
            Subject::Node(id) => f.write_str(&id.numbered()),
            Subject::Client { role, name } => write!(f, "{role} {name}"),
        }
    }
}

/// Rights of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ClientRole {
    /// Everything, including changes of members and of trusted authorities.
    Admin,
    /// Reads and writes keys.
    Client,
    /// Reads.
    Reader,
}

impl ClientRole {
    pub const ALL: [ClientRole; 3] = [ClientRole::Admin, ClientRole::Client, ClientRole::Reader];

    /// Reads what `word` has returned.
    pub fn parse(word: &str) -> Option<ClientRole> {
        ClientRole::ALL.into_iter().find(|role| role.word() == word)
    }

    /// Whether this role may do everything that `other` may.
    pub fn includes(self, other: ClientRole) -> bool {
        self == other || self == ClientRole::Admin || other == ClientRole::Reader
    }

    pub fn may(self, right: Right) -> bool {
        right <= self.highest_right()
    }

    pub fn highest_right(self) -> Right {
        match self {
            ClientRole::Admin => Right::Administer,
            ClientRole::Client => Right::Write,
            ClientRole::Reader => Right::Read,
        }
    }

    /// The word for this role in certificates and messages.
    pub const fn word(self) -> &'static str {
        match self {
            ClientRole::Admin => "admin",
            ClientRole::Client => "client",
            ClientRole::Reader => "reader",
        }
    }
}

impl fmt::Display for ClientRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// The name in a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerName {
    pub cluster: ClusterId,
    pub subject: Subject,
}

/// Why bytes are not a certificate of raftctl.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    #[error("cannot parse the certificate")]
    Unreadable,
    #[error("the certificate does not contain exactly one raftctl:// name")]
    NoName,
    #[error("the certificate's name {0:?} is not a raftctl name")]
    UnknownName(String),
}

/// Reads the name in a certificate. It does not check the signature: TLS has done that.
pub fn name_in(certificate: &[u8]) -> Result<PeerName, CertificateError> {
    let (_, parsed) = X509Certificate::from_der(certificate).map_err(|_| CertificateError::Unreadable)?;
    name_of(&parsed).map(|(name, _)| name)
}

/// The DNS name under which a node's certificate is checked when it is dialled: the standard TLS check of this name
/// proves which node answered, whatever address it was dialled at.
pub fn node_server_name(cluster: ClusterId, id: NodeId) -> String {
    format!("{id}.{cluster}.{SERVER_NAME_END}")
}

/// The DNS name that every node of a cluster carries, for dialling an address without knowing which node is there.
pub fn any_server_name(cluster: ClusterId) -> String {
    format!("node.{cluster}.{SERVER_NAME_END}")
}

/// Whether a certificate with this DNS name could prove that its holder is a node.
pub(super) fn is_server_name(name: &str) -> bool {
    name.trim_end_matches('.').to_ascii_lowercase().ends_with(SERVER_NAME_END)
}

/// The host of an address, as a certificate can name it: a host name or an IP address, without port and brackets.
pub fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

/// The hosts that the first certificate of a node with these addresses names, and so every later one.
pub fn address_hosts(advertise: &str, listen: &str) -> Vec<String> {
    let addresses = core::iter::once(advertise).chain(Some(listen).filter(|listen| is_for_others(listen)));
    let mut hosts: Vec<String> = addresses.map(|address| host_of(address).to_owned()).collect();
    hosts.dedup();
    hosts
}

/// Whether other machines could connect to `address`: `0.0.0.0` and `[::]` stand for all addresses of a machine, and
/// port 0 for any port.
pub fn is_for_others(address: &str) -> bool {
    let has_port = address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok_and(|port| port > 0));
    has_port && !host_of(address).parse::<IpAddr>().is_ok_and(|host| host.is_unspecified())
}

/// Whether `name` may stand in a client certificate.
pub fn is_client_name(name: &str) -> bool {
    (1..=CLIENT_NAME_LENGTH_MAX).contains(&name.len())
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
}

pub(super) fn name_of(certificate: &X509Certificate<'_>) -> Result<(PeerName, Option<Prefixes>), CertificateError> {
    let extension = certificate.subject_alternative_name().map_err(|_| CertificateError::NoName)?;
    let names = extension.map(|found| found.value.general_names.as_slice()).unwrap_or_default();
    let mut ours = names.iter().filter_map(|name| match name {
        GeneralName::URI(text) => text.strip_prefix(URI_START),
        _ => None,
    });
    let (Some(text), None) = (ours.next(), ours.next()) else {
        return Err(CertificateError::NoName);
    };
    parse_limited_name(text).ok_or_else(|| CertificateError::UnknownName(text.to_owned()))
}

/// The hosts that were passed to `Authority::sign`.
pub(super) fn hosts_in(certificate: &X509Certificate<'_>) -> Vec<String> {
    let extension = certificate.subject_alternative_name().ok().flatten();
    let names = extension.map(|found| found.value.general_names.as_slice()).unwrap_or_default();
    let host = |name: &GeneralName<'_>| match name {
        GeneralName::DNSName(host) if !is_server_name(host) => Some((*host).to_owned()),
        GeneralName::IPAddress(bytes) => match bytes.len() {
            4 => <[u8; 4]>::try_from(*bytes).ok().map(|bytes| IpAddr::from(bytes).to_string()),
            _ => <[u8; 16]>::try_from(*bytes).ok().map(|bytes| IpAddr::from(bytes).to_string()),
        },
        _ => None,
    };
    names.iter().filter_map(host).collect()
}

fn parse_limited_name(text: &str) -> Option<(PeerName, Option<Prefixes>)> {
    let Some((name, prefixes)) = text.split_once(PREFIXES_START) else { return Some((parse_name(text)?, None)) };
    let (name, prefixes) = (parse_name(name)?, Prefixes::from_bytes(&URL_SAFE_NO_PAD.decode(prefixes).ok()?)?);
    let can_be_limited = matches!(name.subject, Subject::Client { role: ClientRole::Client | ClientRole::Reader, .. });
    can_be_limited.then_some((name, Some(prefixes)))
}

/// Parses what follows `raftctl://`, in the one spelling that `name_text` writes.
fn parse_name(text: &str) -> Option<PeerName> {
    let (cluster, rest) = text.split_once('/')?;
    let cluster = cluster.parse().ok()?;
    let subject = match rest.split_once('/') {
        None if rest == "authority" => Subject::Authority,
        Some(("node", id)) => Subject::Node(NodeId(id.parse().ok().filter(|id| *id > 0)?)),
        Some((word, name)) if is_client_name(name) => {
            let role = ClientRole::parse(word)?;
            Subject::Client { role, name: name.to_owned() }
        }
        _ => return None,
    };
    (name_text(cluster, &subject) == text).then_some(PeerName { cluster, subject })
}

fn name_text(cluster: ClusterId, subject: &Subject) -> String {
    format!("{cluster}/{}", subject.path())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn only_one_spelling_of_a_name_is_read() {
        let cluster = ClusterId(0xabc);
        let good = format!("{cluster}/node/7");
        assert_eq!(parse_name(&good), Some(PeerName { cluster, subject: Subject::Node(NodeId(7)) }));
        for bad in ["abc/node/7".to_owned(), good.to_uppercase(), good.clone() + "/", good + "0x"] {
            assert_eq!(parse_name(&bad), None, "{bad}");
        }
        for rest in ["node/0", "node/07", "node/+7", "node/-1", "node/", "client/", "client/A", "authority/", "x"] {
            assert_eq!(parse_name(&format!("{cluster}/{rest}")), None, "{rest}");
        }
    }

    #[test]
    fn each_role_has_a_name_of_its_own() {
        let cluster = ClusterId(0xabc);
        for (role, text) in
            [(ClientRole::Admin, "admin"), (ClientRole::Client, "client"), (ClientRole::Reader, "reader")]
        {
            let subject = Subject::Client { role, name: "ann".to_owned() };
            assert_eq!(parse_name(&format!("{cluster}/{text}/ann")), Some(PeerName { cluster, subject }));
        }
        assert_eq!(parse_name(&format!("{cluster}/owner/ann")), None);
    }

    proptest! {
        #[test]
        fn garbage_certificates_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            prop_assert!(name_in(&bytes).is_err());
        }
    }
}
