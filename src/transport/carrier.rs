//! The connection below the frames of a client: QUIC, or TLS. The code above it treats both alike.

use std::sync::Arc;

use quinn::{Connection, ConnectionError};
use raftctl_raft::ClusterId;

use crate::close::{CloseCode, close};
use crate::endpoint;
use crate::identity::{CertificateError, CertificateFacts};
use crate::stream::{StreamReader, StreamWriter};
use crate::tls::{self, Pipe, TlsConnection, TlsStream};
use crate::trust::Chain;

/// A connection whose handshake is done.
pub(crate) enum Secured {
    Quic(Connection),
    Tls(TlsStream),
}

impl Secured {
    /// The protocol that both sides have agreed on.
    pub(crate) fn alpn(&self) -> Vec<u8> {
        match self {
            Secured::Quic(connection) => endpoint::alpn_of(connection),
            Secured::Tls(stream) => tls::alpn_of(stream).to_vec(),
        }
    }

    /// The verified certificate at the other end; none if it showed none.
    pub(crate) fn certificate(&self) -> Result<Option<CertificateFacts>, CertificateError> {
        match self {
            Secured::Quic(connection) => endpoint::peer_of(connection),
            Secured::Tls(stream) => tls::peer_of(stream),
        }
    }

    /// As `certificate`, for a client of this cluster, whose certificate may be from the company's CA.
    pub(crate) fn client_certificate(&self, cluster: ClusterId) -> Result<Option<CertificateFacts>, CertificateError> {
        match self {
            Secured::Quic(connection) => CertificateFacts::of_caller(&endpoint::chain_of(connection), cluster),
            Secured::Tls(stream) => {
                CertificateFacts::of_caller(stream.get_ref().1.peer_certificates().unwrap_or_default(), cluster)
            }
        }
    }

    pub(crate) fn into_carrier(self) -> Carrier {
        match self {
            Secured::Quic(connection) => Carrier::Quic(connection),
            Secured::Tls(stream) => Carrier::Tls(Arc::new(TlsConnection::new(stream))),
        }
    }

    /// Plain bytes in both directions, for a relay. None if the connection has ended.
    pub(crate) async fn into_pipe(self) -> Option<Pipe> {
        match self {
            Secured::Quic(connection) => {
                let (send, receive) = first_stream(&connection).await?;
                Some(Box::new(tokio::io::join(receive, send)))
            }
            Secured::Tls(stream) => Some(stream),
        }
    }
}

#[derive(Clone)]
pub(crate) enum Carrier {
    Quic(Connection),
    Tls(Arc<TlsConnection>),
}

impl Carrier {
    /// The only stream of the connection; none if the connection has ended.
    pub(crate) async fn stream(&self) -> Option<(StreamWriter, StreamReader)> {
        match self {
            Carrier::Quic(connection) => first_stream(connection)
                .await
                .map(|(send, receive)| (StreamWriter::Quic(send), StreamReader::new(receive))),
            Carrier::Tls(tls) => Some((StreamWriter::Tls(tls.clone()), StreamReader::of_tls(tls.clone()))),
        }
    }

    pub(crate) fn chain(&self) -> Chain {
        match self {
            Carrier::Quic(connection) => endpoint::chain_of(connection),
            Carrier::Tls(tls) => tls.chain(),
        }
    }

    pub(crate) fn as_tls(&self) -> Option<&TlsConnection> {
        match self {
            Carrier::Quic(_) => None,
            Carrier::Tls(tls) => Some(tls),
        }
    }

    pub(crate) fn close(&self, code: CloseCode, because: &str) {
        match self {
            Carrier::Quic(connection) => close(connection, code, because),
            Carrier::Tls(tls) => tls.close(code, because),
        }
    }

    pub(crate) async fn closed(&self) -> ConnectionError {
        match self {
            Carrier::Quic(connection) => connection.closed().await,
            Carrier::Tls(tls) => tls.closed().await,
        }
    }

    pub(crate) fn close_reason(&self) -> Option<ConnectionError> {
        match self {
            Carrier::Quic(connection) => connection.close_reason(),
            Carrier::Tls(tls) => tls.close_reason(),
        }
    }

    /// Lets the reason for the close arrive. QUIC does that by itself.
    pub(crate) async fn linger(&self) {
        if let Some(tls) = self.as_tls() {
            tls.linger().await;
        }
    }

    /// Bytes received, and bytes sent.
    pub(crate) fn bytes(&self) -> (u64, u64) {
        match self {
            Carrier::Quic(connection) => {
                let stats = connection.stats();
                (stats.udp_rx.bytes, stats.udp_tx.bytes)
            }
            Carrier::Tls(tls) => (tls.received_bytes(), tls.sent_bytes()),
        }
    }
}

/// The side that has dialled opens the stream.
async fn first_stream(connection: &Connection) -> Option<(quinn::SendStream, quinn::RecvStream)> {
    if connection.side().is_client() { connection.open_bi().await.ok() } else { connection.accept_bi().await.ok() }
}
