//! Listens on loopback, and limits connections.
//!
//! There is no option for another address: users on other machines need `ssh -L`, or a saved story. Each connection
//! carries one request, which has ten seconds. Only uploads, streams, and requests that run a command may take longer.

use std::convert::Infallible;
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::laboratory::ServedLaboratory;
use super::requests::{self, Site};
use super::story_store::StoryStore;

/// Maximum number of streams at a time. Each page that is visible keeps one open. During a lesson, each page keeps
/// another one.
pub(super) const STREAMS_MAX: usize = 48;

/// Maximum number of connections at a time; others wait until one has ended. It exceeds `STREAMS_MAX`, so that streams
/// never keep other requests waiting.
pub(super) const CONNECTIONS_MAX: usize = STREAMS_MAX + 16;

/// Maximum length of the request line and all headers.
const HEAD_BYTES_MAX: usize = 8 * 1024;

/// Time limit of a request, from its first byte to the last of its answer.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(if cfg!(test) { 1 } else { 10 });

/// Pause after a connection could not be accepted, for example because the process has no file descriptor left.
const ACCEPT_RETRY_AFTER: Duration = Duration::from_millis(100);

/// What a server shows.
pub enum Content {
    Stories(Box<StoryStore>),
    Laboratory(ServedLaboratory),
}

impl From<StoryStore> for Content {
    fn from(story_store: StoryStore) -> Content {
        Content::Stories(Box::new(story_store))
    }
}

/// A server that listens.
pub struct Server {
    listener: TcpListener,
    site: Arc<Site>,
}

impl Server {
    /// Listens on a loopback port; 0 takes a free one.
    ///
    /// # Errors
    /// The port cannot be used.
    pub async fn bind(port: u16, content: impl Into<Content>) -> io::Result<Server> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
        let site = Arc::new(Site::new(listener.local_addr()?.port(), content.into()));
        Ok(Server { listener, site })
    }

    /// The address of the page, with its secret.
    pub fn address(&self) -> String {
        self.site.address()
    }

    /// An address that opens the page only once. The browser gets it on its command line, which other users of this
    /// machine can read.
    pub fn one_time_address(&self) -> String {
        self.site.one_time_address()
    }

    /// Serves until the caller drops this future.
    pub async fn serve(self) {
        let permits = Arc::new(Semaphore::new(CONNECTIONS_MAX));
        loop {
            let permit = Arc::clone(&permits).acquire_owned().await.expect("this semaphore is never closed");
            let Ok((stream, _)) = self.listener.accept().await else {
                sleep(ACCEPT_RETRY_AFTER).await;
                continue;
            };
            let site = Arc::clone(&self.site);
            tokio::spawn(async move {
                serve_connection(stream, site).await;
                drop(permit);
            });
        }
    }
}

/// Serves one request. Errors concern only the client.
async fn serve_connection(stream: TcpStream, site: Arc<Site>) {
    let may_take_long = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&may_take_long);
    let service = service_fn(move |request| {
        let (site, may_take_long) = (Arc::clone(&site), Arc::clone(&flag));
        async move { Ok::<_, Infallible>(requests::answer(&site, request, &may_take_long).await) }
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).keep_alive(false).max_header_size(HEAD_BYTES_MAX);
    builder.header_read_timeout(REQUEST_TIME_MAX);
    let mut connection = std::pin::pin!(builder.serve_connection(TokioIo::new(stream), service));
    let outcome = timeout(REQUEST_TIME_MAX, connection.as_mut()).await;
    if outcome.is_err() && may_take_long.load(Ordering::Relaxed) {
        let _ = connection.await;
    }
}
