//! Clients that a user has cut off on purpose. Nothing reaches them and nothing of theirs arrives, as in a partition.
//!
//! This happens below the protocols, so their timers run as they would on a broken network. Bytes of a TCP connection
//! wait in the kernel, and arrive late. QUIC packets are dropped. While no client is isolated, a read or a write costs
//! two looks at an atomic.

use core::pin::Pin;
use core::sync::atomic::{AtomicBool, Ordering};
use core::task::{Context, Poll, ready};
use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use quinn::Connection;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf, copy, sink};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::endpoint::IDLE_MIN;
use crate::identity::CertificateFacts;
use crate::shared::Shared;

/// The names of the clients that a node is cut off from.
#[derive(Debug, Default)]
pub struct Isolation {
    is_on: AtomicBool,
    clients: watch::Sender<BTreeSet<String>>,
}

impl Isolation {
    pub(crate) fn set(&self, clients: BTreeSet<String>) {
        self.is_on.store(!clients.is_empty(), Ordering::Relaxed);
        self.clients.send_replace(clients);
    }

    #[inline]
    fn is_on(&self) -> bool {
        self.is_on.load(Ordering::Relaxed)
    }

    /// The link of a new connection, whose client has no name yet.
    pub fn link(self: &Arc<Self>) -> Arc<ClientLink> {
        let (certificate, user, is_broken) = Default::default();
        Arc::new(ClientLink { isolation: Arc::clone(self), certificate, user, is_broken })
    }
}

/// The network path of one connection, and the names of its client.
#[derive(Debug)]
pub struct ClientLink {
    isolation: Arc<Isolation>,
    certificate: OnceLock<String>,
    /// The etcd user of its newest call with a login.
    user: Mutex<Option<Arc<str>>>,
    is_broken: AtomicBool,
}

impl ClientLink {
    /// Notes the name in the client's certificate.
    pub fn note_certificate(&self, name: &str) {
        self.certificate.get_or_init(|| name.to_owned());
    }

    /// Notes the user of a call, and waits while that user is isolated: the call has not arrived until then.
    pub async fn pass_as(&self, user: &Arc<str>) {
        *self.user.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::clone(user));
        if self.is_isolated() {
            Box::pin(self.until_healed()).await;
        }
    }

    /// Lets all further reads and writes fail.
    pub fn break_off(&self) {
        self.is_broken.store(true, Ordering::Relaxed);
    }

    #[inline]
    pub(crate) fn is_isolated(&self) -> bool {
        self.isolation.is_on() && self.is_among(&self.isolation.clients.borrow())
    }

    fn is_among(&self, clients: &BTreeSet<String>) -> bool {
        let user = self.user.lock().unwrap_or_else(PoisonError::into_inner);
        self.certificate.get().map(String::as_str).into_iter().chain(user.as_deref()).any(|name| clients.contains(name))
    }

    async fn until_healed(&self) {
        let mut clients = self.isolation.clients.subscribe();
        clients.wait_for(|clients| !self.is_among(clients)).await.expect("this link keeps the sender");
    }
}

type Healed = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A stream of bytes that stands still while its client is isolated.
pub struct LinkStream<S: AsyncRead + Send + Unpin + 'static> {
    /// None only while this is dropped.
    stream: Option<S>,
    link: Arc<ClientLink>,
    /// One for each direction, because different tasks may read and write.
    healed: [Option<Healed>; 2],
}

const READING: usize = 0;
const WRITING: usize = 1;

impl<S: AsyncRead + Send + Unpin + 'static> LinkStream<S> {
    pub fn new(stream: S, link: Arc<ClientLink>) -> LinkStream<S> {
        LinkStream { stream: Some(stream), link, healed: [None, None] }
    }

    #[inline]
    fn poll_open(&mut self, direction: usize, cx: &mut Context<'_>) -> Poll<io::Result<Pin<&mut S>>> {
        if self.link.is_isolated() {
            ready!(poll_healed(&mut self.healed[direction], &self.link, cx));
        }
        let stream = self.stream.as_mut().filter(|_| !self.link.is_broken.load(Ordering::Relaxed));
        Poll::Ready(stream.map(Pin::new).ok_or_else(|| io::ErrorKind::ConnectionReset.into()))
    }
}

#[cold]
fn poll_healed(healed: &mut Option<Healed>, link: &Arc<ClientLink>, cx: &mut Context<'_>) -> Poll<()> {
    let link = Arc::clone(link);
    ready!(healed.get_or_insert_with(|| Box::pin(async move { link.until_healed().await })).as_mut().poll(cx));
    *healed = None;
    Poll::Ready(())
}

/// An isolated client must not learn that the node has given up its connection.
impl<S: AsyncRead + Send + Unpin + 'static> Drop for LinkStream<S> {
    fn drop(&mut self) {
        if self.link.is_isolated()
            && let (Some(mut stream), Ok(runtime)) = (self.stream.take(), Handle::try_current())
        {
            let link = Arc::clone(&self.link);
            runtime.spawn(async move {
                let mut lost = sink();
                tokio::select! {
                    () = link.until_healed() => {}
                    // The descriptor is free as soon as the client gives up, too.
                    _ = copy(&mut stream, &mut lost) => {}
                }
            });
        }
    }
}

impl<S: AsyncRead + Send + Unpin + 'static> AsyncRead for LinkStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_open(READING, cx))?.poll_read(cx, buf)
    }
}

impl<S: AsyncRead + AsyncWrite + Send + Unpin + 'static> AsyncWrite for LinkStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.poll_open(WRITING, cx))?.poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_open(WRITING, cx))?.poll_write_vectored(cx, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.as_ref().is_some_and(S::is_write_vectored)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_open(WRITING, cx))?.poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_open(WRITING, cx))?.poll_shutdown(cx)
    }
}

/// Gives a link the name that the rules have for this certificate. A node has none.
pub(crate) fn name_link(shared: &Shared, link: &ClientLink, certificate: &CertificateFacts) {
    if let Ok(holder) = shared.client_rules().judge(certificate) {
        link.note_certificate(&holder.name);
    }
}

/// If the holder of the certificate is isolated, drops all packets of its connection until it is healed.
pub(crate) fn silence_if_isolated(shared: &Shared, certificate: &CertificateFacts, connection: &Connection) {
    if !shared.isolation.is_on() {
        return;
    }
    let link = shared.isolation.link();
    name_link(shared, &link, certificate);
    if !link.is_isolated() {
        return;
    }
    let (silenced, connection) =
        (shared.timers.packet_faults().silence(connection.remote_address()), connection.clone());
    tokio::spawn(async move {
        // Until the client has timed out, too, its packets would get a stateless reset. Later, its port may be another's.
        let forgotten = async {
            connection.closed().await;
            sleep(2 * IDLE_MIN).await;
        };
        tokio::select! {
            () = link.until_healed() => {}
            () = forgotten => {}
        }
        drop(silenced);
    });
}

#[cfg(test)]
mod tests {
    use core::future::poll_fn;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};

    use super::*;
    use crate::tls::poll_once;

    fn connect(isolation: &Arc<Isolation>, name: &str) -> (DuplexStream, LinkStream<DuplexStream>) {
        let ((client, node), link) = (duplex(64), isolation.link());
        link.note_certificate(name);
        (client, LinkStream::new(node, link))
    }

    fn isolate(isolation: &Isolation, names: &[&str]) {
        isolation.set(names.iter().map(|name| (*name).to_owned()).collect());
    }

    #[tokio::test]
    async fn bytes_of_an_isolated_client_arrive_late_and_those_of_others_at_once() {
        let isolation = Arc::default();
        let ((mut app, mut of_app), (mut other, mut of_other)) = (connect(&isolation, "app"), connect(&isolation, "b"));
        isolate(&isolation, &["app"]);
        app.write_u8(1).await.unwrap();
        other.write_u8(2).await.unwrap();
        assert_eq!(of_other.read_u8().await.unwrap(), 2);
        assert!(poll_once(of_app.write_u8(3)).is_pending());
        let late = tokio::spawn(async move { of_app.read_u8().await.unwrap() });
        tokio::task::yield_now().await;
        assert!(!late.is_finished());
        isolate(&isolation, &[]);
        assert_eq!(late.await.unwrap(), 1);
    }

    #[tokio::test]
    async fn an_isolated_client_sees_the_end_of_its_connection_only_when_it_is_healed() {
        let isolation = Arc::default();
        let (mut client, node) = connect(&isolation, "app");
        isolate(&isolation, &["app"]);
        drop(node);
        tokio::task::yield_now().await;
        assert!(poll_once(client.read_u8()).is_pending());
        isolate(&isolation, &[]);
        assert_eq!(client.read_u8().await.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
    }

    #[tokio::test]
    async fn the_call_of_an_isolated_user_waits_and_silences_its_connection() {
        let isolation = Arc::default();
        let (_client, mut node) = connect(&isolation, "app");
        isolate(&isolation, &["alice"]);
        let link = Arc::clone(&node.link);
        assert!(poll_once(link.pass_as(&"bob".into())).is_ready());
        assert!(poll_once(link.pass_as(&"alice".into())).is_pending());
        assert!(poll_once(poll_fn(|cx| Pin::new(&mut node).poll_flush(cx))).is_pending());
    }
}
