//! Requests to the stores that speak HTTP: one connection for each, because a witness gets few requests.

use std::error::Error as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::client::conn::http1;
use hyper::header::HeaderMap;
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use raftctl_transport::host_names::addresses_of;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::StoreError;
use crate::credentials::{text_of, unreadable};
use crate::proxy::Proxy;

/// Maximum number of bytes that are read of an answer: a witness in base64, and what surrounds it.
pub const ANSWER_BYTES_MAX: usize = 16 * 1024;

/// A large transfer has much more time, which an address that drops packets must not use up.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(10);

/// Files for an encrypted connection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsFiles {
    /// Certificates of authorities that are trusted instead of those of the system.
    pub authorities: Option<PathBuf>,
    /// Certificate and private key of this client.
    pub client: Option<(PathBuf, PathBuf)>,
}

#[derive(Debug)]
pub struct Answer {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: Bytes,
}

impl Answer {
    /// The beginning of the body, as one line for an error.
    pub fn quoted(&self) -> String {
        const CHARACTERS_MAX: usize = 200;
        let words = String::from_utf8_lossy(&self.body).split_whitespace().collect::<Vec<_>>().join(" ");
        words.chars().filter(|one| !one.is_control()).take(CHARACTERS_MAX).collect()
    }
}

impl TlsFiles {
    pub fn load(&self) -> Result<Arc<ClientConfig>, StoreError> {
        let mut roots = RootCertStore::empty();
        let authorities = match &self.authorities {
            Some(file) => certificates(file)?,
            // Some of the system's certificates may be damaged. The others are enough for most servers.
            None => rustls_native_certs::load_native_certs().certs,
        };
        roots.add_parsable_certificates(authorities);
        let unusable = |error: rustls::Error| StoreError::Unusable(error.to_string());
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let builder = builder.map_err(unusable)?.with_root_certificates(roots);
        let config = match &self.client {
            None => builder.with_no_client_auth(),
            Some((certificate, key)) => {
                let secret =
                    PrivateKeyDer::from_pem_slice(text_of(key)?.as_bytes()).map_err(|error| unreadable(key, &error))?;
                builder.with_client_auth_cert(certificates(certificate)?, secret).map_err(unusable)?
            }
        };
        Ok(Arc::new(config))
    }
}

fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text_of(file)?.as_bytes()).collect();
    let found = read.map_err(|error| unreadable(file, &error))?;
    if found.is_empty() { Err(unreadable(file, &"it has no certificate in PEM format")) } else { Ok(found) }
}

/// Sends a request to `place`, `HOST:PORT`.
pub async fn send(
    place: &str,
    tls: Option<&Arc<ClientConfig>>,
    request: Request<Full<Bytes>>,
) -> Result<Answer, StoreError> {
    send_within(place, tls, request, ANSWER_BYTES_MAX).await
}

/// `send` for an answer of up to `bytes_max` bytes.
pub async fn send_within(
    place: &str,
    tls: Option<&Arc<ClientConfig>>,
    request: Request<Full<Bytes>>,
    bytes_max: usize,
) -> Result<Answer, StoreError> {
    send_through(None, place, tls, request, bytes_max).await
}

/// `send_within`, through a proxy if one is given.
pub(crate) async fn send_through(
    proxy: Option<&Proxy>,
    place: &str,
    tls: Option<&Arc<ClientConfig>>,
    request: Request<Full<Bytes>>,
    bytes_max: usize,
) -> Result<Answer, StoreError> {
    let first_hop = proxy.map_or(place, |proxy| &proxy.place);
    let unreachable = |error: std::io::Error| StoreError::Unreachable(format!("{first_hop}: {error}"));
    let addresses = addresses_of(first_hop).await.map_err(unreachable)?;
    let connected = tokio::time::timeout(CONNECT_TIME_MAX, TcpStream::connect(&addresses[..])).await;
    let mut stream = connected.unwrap_or_else(|elapsed| Err(elapsed.into())).map_err(unreachable)?;
    // Otherwise a request waits for the acknowledgement of the handshake's last packet.
    stream.set_nodelay(true).map_err(unreachable)?;
    if let Some(proxy) = proxy {
        proxy.open_tunnel(&mut stream, place).await.map_err(unreachable)?;
    }
    let Some(tls) = tls else { return exchange(stream, request, bytes_max).await };
    let host = place.rsplit_once(':').map_or(place, |(host, _)| host).trim_matches(['[', ']']);
    let name =
        ServerName::try_from(host.to_owned()).map_err(|error| StoreError::Unusable(format!("{host}: {error}")))?;
    let stream = TlsConnector::from(Arc::clone(tls)).connect(name, stream).await.map_err(unreachable)?;
    exchange(stream, request, bytes_max).await
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    request: Request<Full<Bytes>>,
    bytes_max: usize,
) -> Result<Answer, StoreError> {
    let broken = |error: hyper::Error| {
        let because = error.source().map(|source| format!(": {source}")).unwrap_or_default();
        StoreError::Unreachable(format!("{error}{because}"))
    };
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(broken)?;
    let answer = async {
        let (head, body) = sender.send_request(request).await.map_err(broken)?.into_parts();
        let body = Limited::new(body, bytes_max).collect().await;
        let body = match body {
            Ok(body) => body.to_bytes(),
            // The status says enough: proxies send long pages with their errors.
            Err(_) if !head.status.is_success() => Bytes::new(),
            Err(error) if error.is::<LengthLimitError>() => return Err(StoreError::Unreadable(error.to_string())),
            Err(error) => return Err(StoreError::Unreachable(error.to_string())),
        };
        Ok(Answer { status: head.status, headers: head.headers, body })
    };
    // The connection moves the bytes, and knows best why that fails.
    let failure = async {
        match connection.await {
            Ok(()) => core::future::pending().await,
            Err(error) => Err(broken(error)),
        }
    };
    tokio::select! {
        biased;
        failure = failure => failure,
        answer = answer => answer,
    }
}
