//! Checks whether programs written for etcd can reach a node: requests its version.

use core::time::Duration;
use std::io;
use std::sync::Arc;

use raftctl_net::host_names::addresses_of;
use raftctl_transport::identity::Identity;
use raftctl_transport::tls_of_client;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

/// Maximum number of bytes that are read of an answer.
const ANSWER_BYTES_MAX: u64 = 4 * 1024;

/// Why a program could not reach the node.
#[derive(Debug, thiserror::Error)]
pub enum Unreachable {
    #[error("cannot connect: {0}")]
    Connect(io::Error),
    /// One side does not trust the other's certificate.
    #[error("one side does not accept the other's certificate: {0}")]
    Certificate(io::Error),
    #[error("it does not answer like a raftctl node")]
    Answer,
    #[error("no answer in time")]
    Silent,
}

/// Requests the version at `endpoint`, `HOST:PORT` or `https://HOST:PORT`, with a client's certificate for the latter.
///
/// # Errors
/// See `Unreachable`.
pub async fn reach(endpoint: &str, identity: &Identity, time_max: Duration) -> Result<(), Unreachable> {
    timeout(time_max, request_version(endpoint, identity)).await.unwrap_or(Err(Unreachable::Silent))
}

async fn request_version(endpoint: &str, identity: &Identity) -> Result<(), Unreachable> {
    let (is_encrypted, place) = match endpoint.strip_prefix("https://") {
        Some(place) => (true, place),
        None => (false, endpoint),
    };
    let addresses = addresses_of(place).await.map_err(Unreachable::Connect)?;
    let stream = TcpStream::connect(&addresses[..]).await.map_err(Unreachable::Connect)?;
    if !is_encrypted {
        return read_version(stream, place).await.map_err(Unreachable::Connect)?;
    }
    let refused = |error| Unreachable::Certificate(io::Error::other(error));
    let host = place.rsplit_once(':').map_or(place, |(host, _)| host).trim_matches(['[', ']']);
    let name = ServerName::try_from(host.to_owned()).map_err(|error| refused(error.to_string()))?;
    let tls = tls_of_client(identity).map_err(|error| refused(error.to_string()))?;
    let stream = TlsConnector::from(Arc::new(tls)).connect(name, stream).await.map_err(Unreachable::Certificate)?;
    // With TLS 1.3 the node rejects a client's certificate only after the handshake.
    read_version(stream, place).await.map_err(Unreachable::Certificate)?
}

async fn read_version(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    host: &str,
) -> io::Result<Result<(), Unreachable>> {
    let request = format!("GET /version HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    let read = stream.take(ANSWER_BYTES_MAX).read_to_end(&mut answer).await;
    if answer.is_empty() {
        read?;
    }
    Ok(if answer.starts_with(b"HTTP/1.1 200 ") { Ok(()) } else { Err(Unreachable::Answer) })
}
