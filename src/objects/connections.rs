//! Carries the requests of `object_store` over our HTTP client.
//!
//! Each answer without success becomes a `Failure`, because the library's own errors drop the headers and hide the body.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::header::{CONTENT_LENGTH, HOST, HeaderValue};
use hyper::{Request, Response, Uri};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use rustls::ClientConfig;

use crate::http::{Answer, Connection};
use crate::proxy::Proxy;
use crate::tls::TlsFiles;
use crate::{StoreError, on_own_thread, within};

/// Time for which an unused connection is kept. S3 closes it after about 20 seconds.
const IDLE_TIME_MAX: Duration = Duration::from_secs(15);

const IDLE_CONNECTIONS_MAX: usize = 4;

/// Maximum size of an answer with credentials.
const TOKEN_BYTES_MAX: usize = 128 << 10;

/// Time for a connection to a metadata service. Outside of its cloud, its address drops all packets.
const METADATA_CONNECT_TIME_MAX: Duration = Duration::from_secs(2);

/// Time for a token. All requests to the store wait for it.
const LOGIN_TIME_MAX: Duration = Duration::from_secs(6);

#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("{0}")]
    NoAnswer(StoreError),
    #[error("{}: {} {}", .0, .1.status, .1.quoted())]
    Refused(String, Answer),
}

pub(crate) struct Settings {
    /// `HOST:PORT` of the store. All other hosts give credentials.
    pub store: String,
    pub store_tls: Option<Arc<ClientConfig>>,
    pub tls_files: TlsFiles,
    pub proxy: Option<Proxy>,
    pub uses_proxy_variables: bool,
    /// Whether connections are used again. A request must then be safe to repeat, because they may have been closed.
    pub keeps_connections: bool,
    pub answer_bytes_max: usize,
}

#[derive(Clone)]
pub(crate) struct Connections {
    settings: Arc<Settings>,
    idle: Arc<Mutex<Vec<(Instant, Connection)>>>,
}

impl Failure {
    /// Whether a service for tokens may answer the same request soon.
    pub(crate) fn may_pass(&self) -> bool {
        match self {
            Failure::NoAnswer(error) => matches!(error, StoreError::Unreachable(_)),
            Failure::Refused(_, answer) => matches!(answer.status.as_u16(), 404 | 410 | 429 | 500..),
        }
    }

    /// The one that has caused an error of the library.
    pub(crate) fn behind(error: &object_store::Error) -> Option<Failure> {
        let first: &(dyn core::error::Error + 'static) = error;
        core::iter::successors(Some(first), |error| error.source()).find_map(|error| error.downcast_ref()).cloned()
    }
}

impl Connections {
    pub(crate) fn new(settings: Settings) -> Connections {
        Connections { settings: Arc::new(settings), idle: Arc::default() }
    }

    /// A NAT that has forgotten one connection has probably forgotten all.
    pub(crate) fn close_idle(&self) {
        self.idle().clear();
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(Instant, Connection)>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) async fn send(&self, request: HttpRequest) -> Result<Answer, Failure> {
        let (mut head, body) = request.into_parts();
        let invalid = |error: &dyn fmt::Display| Failure::NoAnswer(StoreError::Unusable(error.to_string()));
        let body = body.collect().await.map_err(|error| invalid(&error))?.to_bytes();
        let authority = head.uri.authority().cloned().ok_or_else(|| invalid(&"an address has no host"))?;
        let is_encrypted = head.uri.scheme_str() == Some("https");
        let place =
            format!("{}:{}", authority.host(), authority.port_u16().unwrap_or(if is_encrypted { 443 } else { 80 }));
        head.headers.entry(HOST).or_insert(HeaderValue::from_str(authority.as_str()).map_err(|error| invalid(&error))?);
        head.uri = head.uri.path_and_query().cloned().map(Uri::from).unwrap_or_default();
        let request = Request::from_parts(head, Full::new(body));
        let answer = if place == self.settings.store {
            self.ask_store(request).await
        } else {
            // Every request would otherwise carry this large future on its stack.
            within(LOGIN_TIME_MAX, Box::pin(self.ask_login_service(&place, is_encrypted, request))).await
        };
        let answer = answer.map_err(Failure::NoAnswer)?;
        if answer.status.is_success() { Ok(answer) } else { Err(Failure::Refused(place, answer)) }
    }

    async fn ask_store(&self, request: Request<Full<Bytes>>) -> Result<Answer, StoreError> {
        let Settings { store, store_tls, answer_bytes_max, .. } = &*self.settings;
        let used = self.idle().pop().filter(|(since, _)| since.elapsed() < IDLE_TIME_MAX);
        if let Some((_, mut connection)) = used
            && let Ok(answer) = connection.exchange(request.clone(), *answer_bytes_max).await
        {
            self.keep(connection);
            return Ok(answer);
        }
        let proxy = self.proxy_for(store, store_tls.is_some())?;
        let mut connection = Connection::open(proxy.as_ref(), store, store_tls.as_ref()).await?;
        let answer = connection.exchange(request, *answer_bytes_max).await?;
        self.keep(connection);
        Ok(answer)
    }

    async fn ask_login_service(
        &self,
        place: &str,
        is_encrypted: bool,
        request: Request<Full<Bytes>>,
    ) -> Result<Answer, StoreError> {
        let mut connection = if is_encrypted {
            // A store with its own CA may still take its tokens from a public service.
            let files = self.settings.tls_files.clone();
            let tls = on_own_thread(move || files.load_with(true)).await??;
            Connection::open(self.proxy_for(place, true)?.as_ref(), place, Some(&tls)).await?
        } else {
            within(METADATA_CONNECT_TIME_MAX, Connection::open(None, place, None)).await?
        };
        connection.exchange(request, TOKEN_BYTES_MAX).await
    }

    fn keep(&self, connection: Connection) {
        let mut idle = self.idle();
        idle.retain(|(since, _)| since.elapsed() < IDLE_TIME_MAX);
        if self.settings.keeps_connections && connection.is_open() && idle.len() < IDLE_CONNECTIONS_MAX {
            idle.push((Instant::now(), connection));
        }
    }

    fn proxy_for(&self, place: &str, is_encrypted: bool) -> Result<Option<Proxy>, StoreError> {
        if self.settings.proxy.is_none() && self.settings.uses_proxy_variables && is_encrypted {
            return Proxy::from_environment(place.rsplit_once(':').map_or(place, |(host, _)| host));
        }
        Ok(self.settings.proxy.clone())
    }
}

#[async_trait::async_trait]
impl HttpService for Connections {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let answer = self.send(request).await.map_err(|failure| HttpError::new(HttpErrorKind::Unknown, failure))?;
        let Answer { status, mut headers, body } = answer;
        // The library needs the length, which a chunked answer lacks.
        headers.insert(CONTENT_LENGTH, body.len().into());
        let mut response = Response::new(body.into());
        *response.status_mut() = status;
        *response.headers_mut() = headers;
        Ok(response)
    }
}

impl HttpConnector for Connections {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connections").field("store", &self.settings.store).finish_non_exhaustive()
    }
}
