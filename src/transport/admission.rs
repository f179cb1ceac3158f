//! Decides whether a client may use this node. Whether it comes over QUIC, over TCP or through a relay, a connection
//! gets its identity in `authenticate`, and nowhere else.

use std::net::SocketAddr;
use std::sync::Arc;

use quinn::ConnectionError;
use raftctl_kv::codec::frame::ConnectionKind;
use raftctl_memory::{Class, connection_bytes};
use raftctl_raft::{NodeId, Registration};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

use crate::TransportEvent;
use crate::budget::Allowance;
use crate::carrier::{Carrier, Secured};
use crate::close::{CloseCode, REMOVED, close};
use crate::courier::Courier;
use crate::endpoint::{CLIENT_ALPN, RELAY_ALPN};
use crate::greeting::{check_version, hello_to};
use crate::identity::{CertificateError, CertificateFacts, ClientRole, Subject};
use crate::isolation::{ClientLink, LinkStream, name_link, silence_if_isolated};
use crate::peer::handshake_refusal;
use crate::relay;
use crate::session::{self, DISTRUSTED};
use crate::shared::Shared;
use crate::stream::{StreamReader, StreamWriter};
use crate::tls::{self, Pipe};

/// The place of a connection, and its memory.
pub(crate) type Room = (OwnedSemaphorePermit, Option<Allowance>);

/// An authenticated client, with its place among the connections of this node.
pub(crate) enum Admitted {
    Client(Box<Client>),
    /// A client that wants to be relayed to a member.
    Relay {
        connection: Secured,
        address: SocketAddr,
        room: Room,
    },
}

/// A client whose hello has been accepted.
pub(crate) struct Client {
    pub(crate) connection: Carrier,
    pub(crate) address: SocketAddr,
    pub(crate) facts: CertificateFacts,
    pub(crate) speaks: u16,
    pub(crate) send: StreamWriter,
    pub(crate) reader: StreamReader,
    pub(crate) room: Room,
}

impl Admitted {
    /// Serves the connection to its end. It needs a `courier` on any other thread than that of the event loop.
    pub(crate) async fn serve(self, shared: &Arc<Shared>, courier: Option<Courier>) {
        let client = match self {
            Admitted::Client(client) => client,
            Admitted::Relay { connection, address, room: _room } => {
                let Some(pipe) = Box::pin(relay::serve(shared, connection)).await else { return };
                // The relay ends at this node. Inside of it, the client cannot ask for another one.
                let Some(Admitted::Client(client)) = Box::pin(admit_tls(shared, pipe, address)).await else { return };
                client
            }
        };
        session::serve(shared, *client, courier).await;
    }
}

/// Waits for a handshake within its time limit, and reports a refused certificate.
pub(crate) async fn handshake<T>(
    shared: &Shared,
    address: SocketAddr,
    accepting: impl Future<Output = Result<T, ConnectionError>>,
) -> Option<T> {
    let error = match timeout(shared.limits.hello_time_max, accepting).await.ok()? {
        Ok(connection) => return Some(connection),
        Err(error) => error,
    };
    shared.report_refusal(None, address, handshake_refusal(&error)?).await;
    None
}

/// As `admit`, before the TLS handshake.
pub(crate) async fn admit_tls(shared: &Shared, pipe: Pipe, address: SocketAddr) -> Option<Admitted> {
    let (config, link) = (shared.configs().tls.clone(), shared.isolation.link());
    let pipe = Box::new(LinkStream::new(pipe, Arc::clone(&link)));
    let stream = handshake(shared, address, tls::accept(config, pipe)).await?;
    admit(shared, Secured::Tls(stream), &link, address).await
}

/// Checks the certificate and the hello of a client. If it is refused, it gets the reason.
pub(crate) async fn admit(
    shared: &Shared,
    connection: Secured,
    link: &ClientLink,
    address: SocketAddr,
) -> Option<Admitted> {
    let checked = authenticate(shared, &connection);
    if let Ok(facts) = &checked {
        name_link(shared, link, facts);
        // Waiting would take a place from the handshakes of other clients. This client does not see the close.
        if link.is_isolated() {
            if let Secured::Quic(connection) = &connection {
                silence_if_isolated(shared, facts, connection);
                close(connection, CloseCode::Done, "");
            }
            return None;
        }
    }
    let checked = checked.and_then(|facts| Ok((take_room(shared, &facts)?, facts)));
    let checked = match (&connection.alpn()[..], checked) {
        (RELAY_ALPN, Ok((room, _))) => return Some(Admitted::Relay { connection, address, room }),
        (RELAY_ALPN | CLIENT_ALPN, checked) => checked,
        _ => Err(Refusal::new("no protocol was agreed on")),
    };
    let connection = connection.into_carrier();
    let greeted =
        timeout(shared.limits.hello_time_max, async { greet(shared, &connection, address, checked?).await }).await;
    match greeted.unwrap_or_else(|_| Err(Refusal::silent())) {
        Ok(client) => Some(Admitted::Client(Box::new(client))),
        Err(refusal) => {
            refusal.carry_out(shared, &connection, address).await;
            None
        }
    }
}

fn authenticate(shared: &Shared, connection: &Secured) -> Result<CertificateFacts, Refusal> {
    let facts = certificate_of(shared, connection.client_certificate(shared.cluster))?;
    check_holder(shared, &facts).map(|()| facts)
}

/// Checks what may have changed since the handshake began.
pub(crate) fn check_again(shared: &Shared, connection: &Carrier, facts: &CertificateFacts) -> Result<(), Refusal> {
    let is_trusted = shared.trusted.borrow().still_accepts(&connection.chain());
    if is_trusted { check_holder(shared, facts) } else { Err(Refusal::new(DISTRUSTED)) }
}

fn check_holder(shared: &Shared, facts: &CertificateFacts) -> Result<(), Refusal> {
    match &facts.name.subject {
        Subject::Authority => Err(Refusal::new("the certificate is a CA certificate")),
        Subject::Node(id) if *id != shared.local && shared.roster().is_removed(*id) => Err(Refusal::removed(*id)),
        Subject::Node(_) => Ok(()),
        Subject::Client { .. } => match shared.client_rules().judge(facts) {
            Ok(_) => Ok(()),
            Err(refusal) => Err(Refusal { client: Some(facts.holder_text()), ..Refusal::new(refusal.closing_text()) }),
        },
    }
}

fn take_room(shared: &Shared, facts: &CertificateFacts) -> Result<Room, Refusal> {
    let busy = |because| Refusal { code: CloseCode::Busy, ..Refusal::new(because) };
    let place = shared.client_room.clone().try_acquire_owned().map_err(|_| busy("too many client connections"))?;
    if matches!(facts.name.subject, Subject::Node(_)) {
        return Ok((place, None));
    }
    let is_admin = || shared.client_rules().judge(facts).is_ok_and(|holder| holder.rights.role == ClientRole::Admin);
    let allow = |class| shared.budget.allow(class, connection_bytes(true));
    let memory = allow(Class::Connection).or_else(|| if is_admin() { allow(Class::Essential) } else { None });
    Ok((place, Some(memory.ok_or_else(|| busy("not enough memory for another connection"))?)))
}

async fn greet(
    shared: &Shared,
    connection: &Carrier,
    address: SocketAddr,
    (room, facts): (Room, CertificateFacts),
) -> Result<Client, Refusal> {
    let (mut send, mut reader) = connection.stream().await.ok_or_else(Refusal::unreported)?;
    let hello = reader.hello().await.map_err(|error| match connection.close_reason() {
        // A client leaves without a hello if it has reached another node than it wanted, or has found a quicker way.
        Some(_) => Refusal::unreported(),
        None => Refusal::new(error.to_string()),
    })?;
    check_version(&hello).map_err(|because| Refusal::new(format!("the client {because}")))?;
    if hello.cluster != shared.cluster || hello.kind != ConnectionKind::Client {
        return Err(Refusal::new(format!("the client expects cluster {}", hello.cluster)));
    }
    if !send.send_hello(&hello_to(shared, Registration::default(), hello.kind)).await {
        return Err(Refusal::unreported());
    }
    Ok(Client { connection: connection.clone(), address, facts, speaks: hello.speaks, send, reader, room })
}

/// Why a connection is closed after its handshake.
pub(crate) struct Refusal {
    pub(crate) peer: Option<NodeId>,
    /// The holder of the certificate, if that is a client.
    pub(crate) client: Option<String>,
    pub(crate) code: CloseCode,
    pub(crate) because: String,
}

impl Refusal {
    pub(crate) fn new(because: impl Into<String>) -> Refusal {
        Refusal { peer: None, client: None, code: CloseCode::Refused, because: because.into() }
    }

    pub(crate) fn removed(id: NodeId) -> Refusal {
        Refusal { peer: Some(id), code: CloseCode::Removed, ..Refusal::new(REMOVED) }
    }

    pub(crate) fn silent() -> Refusal {
        Refusal::new("no hello came in time")
    }

    /// For a connection that the other side has closed: there is nothing to report.
    pub(crate) fn unreported() -> Refusal {
        Refusal { code: CloseCode::Done, ..Refusal::new("") }
    }

    /// Closes the connection, and reports the reason.
    pub(crate) async fn carry_out(self, shared: &Shared, connection: &Carrier, address: SocketAddr) {
        connection.close(self.code, &self.because);
        if let Some(client) = self.client {
            shared
                .report(TransportEvent::ClientRefused {
                    client,
                    address: Some(address),
                    because: self.because,
                    expired: None,
                })
                .await;
        } else if !self.because.is_empty() {
            shared.report_refusal(self.peer, address, self.because).await;
        }
        connection.linger().await;
    }
}

/// The certificate at the other end, which must exist. It must be from this cluster, or be that of a predecessor's client.
pub(crate) fn certificate_of(
    shared: &Shared,
    shown: Result<Option<CertificateFacts>, CertificateError>,
) -> Result<CertificateFacts, Refusal> {
    let facts = shown.map_err(|error| Refusal::new(error.to_string()))?;
    let Some(facts) = facts else {
        return Err(Refusal::new("a certificate is required"));
    };
    let is_client = matches!(facts.name.subject, Subject::Client { .. });
    if facts.name.cluster == shared.cluster
        || is_client && shared.client_rules().predecessor(facts.name.cluster).is_some()
    {
        return Ok(facts);
    }
    Err(Refusal::new(format!("the certificate belongs to cluster {}", facts.name.cluster)))
}
