//! A small HTTP/1.1 client. A connection has no task of its own, so it makes progress only during a request.

use std::error::Error as _;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::client::conn::http1;
use hyper::header::HeaderMap;
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use raftctl_net::host_names::addresses_of;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::StoreError;
use crate::proxy::Proxy;
use crate::tls::handshake_error;

/// Maximum number of bytes that are read of an answer: a witness in base64, and what surrounds it.
pub const ANSWER_BYTES_MAX: usize = 16 * 1024;

/// A large transfer has much more time, which an address that drops packets must not use up.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(10);

pub(crate) struct Connection {
    sender: http1::SendRequest<Full<Bytes>>,
    /// Moves the bytes; none once the connection has ended.
    driver: Option<Pin<Box<dyn Future<Output = hyper::Result<()>> + Send>>>,
}

#[derive(Clone, Debug)]
pub struct Answer {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: Bytes,
}

impl Answer {
    pub(crate) fn not_found() -> Answer {
        Answer { status: StatusCode::NOT_FOUND, headers: HeaderMap::new(), body: Bytes::new() }
    }

    /// The beginning of the body, as one line for an error.
    pub fn quoted(&self) -> String {
        const CHARACTERS_MAX: usize = 200;
        let words = String::from_utf8_lossy(&self.body).split_whitespace().collect::<Vec<_>>().join(" ");
        words.chars().filter(|one| !one.is_control()).take(CHARACTERS_MAX).collect()
    }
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
    Connection::open(None, place, tls).await?.exchange(request, bytes_max).await
}

fn broken(error: hyper::Error) -> StoreError {
    let because = error.source().map(|source| format!(": {source}")).unwrap_or_default();
    StoreError::Unreachable(format!("{error}{because}"))
}

impl Connection {
    pub(crate) async fn open(
        proxy: Option<&Proxy>,
        place: &str,
        tls: Option<&Arc<ClientConfig>>,
    ) -> Result<Connection, StoreError> {
        let first_hop = proxy.map_or(place, |proxy| &proxy.place);
        let role = if proxy.is_some() { "its proxy " } else { "" };
        let unreachable = |error: std::io::Error| StoreError::Unreachable(format!("{role}{first_hop}: {error}"));
        let addresses = addresses_of(first_hop).await.map_err(unreachable)?;
        let connected = tokio::time::timeout(CONNECT_TIME_MAX, TcpStream::connect(&addresses[..])).await;
        let mut stream = connected.unwrap_or_else(|elapsed| Err(elapsed.into())).map_err(unreachable)?;
        // Otherwise a request waits for the acknowledgement of the handshake's last packet.
        stream.set_nodelay(true).map_err(unreachable)?;
        if let Some(proxy) = proxy {
            proxy.open_tunnel(&mut stream, place).await.map_err(unreachable)?;
        }
        let Some(tls) = tls else { return Connection::over(stream).await };
        let host = place.rsplit_once(':').map_or(place, |(host, _)| host).trim_matches(['[', ']']);
        let name =
            ServerName::try_from(host.to_owned()).map_err(|error| StoreError::Unusable(format!("{host}: {error}")))?;
        let stream = TlsConnector::from(Arc::clone(tls)).connect(name, stream).await;
        Connection::over(stream.map_err(|error| handshake_error(place, &error))?).await
    }

    async fn over(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Result<Connection, StoreError> {
        let (sender, driver) = http1::handshake(TokioIo::new(stream)).await.map_err(broken)?;
        Ok(Connection { sender, driver: Some(Box::pin(driver)) })
    }

    pub(crate) fn is_open(&self) -> bool {
        self.driver.is_some()
    }

    pub(crate) async fn exchange(
        &mut self,
        request: Request<Full<Bytes>>,
        bytes_max: usize,
    ) -> Result<Answer, StoreError> {
        let Connection { sender, driver } = self;
        let answer = async {
            sender.ready().await.map_err(broken)?;
            let (head, body) = sender.send_request(request).await.map_err(broken)?.into_parts();
            let body = match Limited::new(body, bytes_max).collect().await {
                Ok(body) => body.to_bytes(),
                // The status says enough: proxies send long pages with their errors.
                Err(_) if !head.status.is_success() => Bytes::new(),
                Err(error) if error.is::<LengthLimitError>() => return Err(StoreError::Unreadable(error.to_string())),
                Err(error) => return Err(StoreError::Unreachable(error.to_string())),
            };
            Ok(Answer { status: head.status, headers: head.headers, body })
        };
        // The driver knows best why a connection fails.
        let failure = async {
            if let Some(running) = driver {
                let ended = running.await;
                *driver = None;
                ended.map_err(broken)?;
            }
            core::future::pending().await
        };
        tokio::select! {
            biased;
            failure = failure => failure,
            answer = answer => answer,
        }
    }
}
