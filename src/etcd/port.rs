//! Connections: HTTP/1.1 and HTTP/2 on one port, with TLS or without, each with its bounds.
//!
//! A client that is silent, stops reading or sends garbage loses its connection and does not affect others. A stopping
//! node accepts no new connection. It informs connected clients that they should use another node, and still answers
//! their open requests.

use core::convert::Infallible;
use core::future::poll_fn;
use core::pin::{Pin, pin};
use core::sync::atomic::{AtomicBool, Ordering};
use core::task::{Context, Poll};
use core::time::Duration;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper::{Request, Response, Version};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use raftctl_memory::{Class, connection_bytes};
use raftctl_node::StateHandle;
use raftctl_observe::EtcdLimit;
use raftctl_transport::connection_threads::ConnectionThreads;
use raftctl_transport::isolation::LinkStream;
use raftctl_transport::open_files::is_reserved;
use raftctl_transport::own_waker::{OwnWaker, with_own_waker};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, Semaphore};
use tokio::time::{sleep, timeout};

use crate::access::Caller;
use crate::calls::{Calls, NewCalls};
use crate::cork::CorkedStream;
use crate::http::{self, Body, Connection};
use crate::memory::BUFFERED_BYTES;
use crate::progress::{HEAD_TIME_MAX, ObservedStream, Progress};
use crate::service::{CALLS_MAX, Service};
use crate::{grpc, health, websocket};

/// Maximum number of connections at a time; further ones are refused, also when they would take descriptors that are
/// reserved for the node.
const CONNECTIONS_MAX: u32 = 32_768;

/// Largest head of a request in bytes.
const HEAD_BYTES_MAX: u32 = 16 * 1024;

/// Time for which a client may keep an HTTP/1.1 connection without sending a request.
const IDLE_TIME_MAX: Duration = Duration::from_secs(5 * 60);

/// Maximum number of streams that a client has cancelled before the node has read them, and of streams that are refused
/// because of errors of the client; beyond that, the connection is closed. After a pause of the node, thousands of
/// calls may have timed out.
const RESETS_WAITING_MAX: usize = 16 * 1024;
const REFUSED_STREAMS_MAX: usize = 1_024;

/// Intervals between checks of a connection's progress, and of one that has been served and waits for nothing.
const CHECK_EVERY: Duration = Duration::from_secs(2);
const IDLE_CHECK_EVERY: Duration = Duration::from_secs(10);

/// Interval between pings that detect dead connections, and time limit for their answer.
const PING_EVERY: Duration = Duration::from_secs(10);
const PING_TIME_MAX: Duration = Duration::from_secs(20);

/// Pause after a connection could not be accepted, as when the process has no descriptor left.
const ACCEPT_RETRY_AFTER: Duration = Duration::from_millis(100);

/// Time for which a stopping node lets open calls finish, if it runs that long.
const END_TIME_MAX: Duration = Duration::from_secs(3);

/// Time for which a node that has just started may keep new clients waiting.
const READY_TIME_MAX: Duration = Duration::from_secs(10);

/// Serves until the node stops.
pub async fn run(listener: TcpListener, service: Arc<Service>, turn: StateHandle, threads: ConnectionThreads) {
    run_with_limit(listener, service, turn, threads, CONNECTIONS_MAX).await;
}

pub(crate) async fn run_with_limit(
    listener: TcpListener,
    service: Arc<Service>,
    turn: StateHandle,
    mut threads: ConnectionThreads,
    connections_max: u32,
) {
    let (open, listening) = (Arc::new(Semaphore::new(connections_max as usize)), service.own_account.separate());
    let mut stopping = turn.clone();
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = stopping.stopping() => break,
        };
        let Ok((stream, address)) = accepted.and_then(|(stream, address)| Ok((stream.into_std()?, address.ip())))
        else {
            sleep(ACCEPT_RETRY_AFTER).await;
            continue;
        };
        if is_reserved(&stream) {
            continue;
        }
        let Ok(room) = Arc::clone(&open).try_acquire_owned() else {
            service.limits.note(EtcdLimit::Connections);
            continue;
        };
        let bytes = connection_bytes(service.access.tls().is_some());
        let Ok(memory) = service.allow(&listening, Class::Connection, bytes).await else { continue };
        listening.note_drained();
        service.budget.limit_socket(&stream);
        let (service, turn) = (Arc::clone(&service), turn.clone());
        let (runtime, _) = threads.choose(connections_max as usize - open.available_permits() - 1);
        runtime.spawn(async move {
            if let Ok(stream) = TcpStream::from_std(stream) {
                serve_connection(stream, address, service, turn).await;
            }
            drop((room, memory));
        });
    }
    drop(listener);

    let _ = timeout(END_TIME_MAX, open.acquire_many(connections_max)).await;
}

/// Sets `Service::started` once the node has what was committed before it started. Until then, it only answers
/// liveness probes.
pub async fn note_start(service: Arc<Service>) {
    let mut turn = service.turn.clone();
    tokio::select! {
        // If there is still no leader then, calls fail with an error that says so.
        _ = timeout(READY_TIME_MAX, service.position(false)) => {}
        () = turn.stopping() => {}
    }
    service.started.set(()).expect("only this task sets it");
}

/// Sends nothing until the node has started or a request arrives. A gRPC client waits for the server's first frame, and
/// meanwhile uses its other endpoints. A probe sends its request at once. Returns false if the connection has ended.
async fn stay_silent(
    mut connection: Pin<&mut impl Future>,
    stream: &CorkedStream<impl AsyncWrite + Unpin>,
    shared: &Connection,
) -> bool {
    stream.cork();
    let request = poll_fn(|cx| match connection.as_mut().poll(cx) {
        Poll::Pending if shared.progress.has_valid_request() => Poll::Ready(true),
        end => end.map(|_| false),
    });
    tokio::select! {
        _ = shared.service.started.wait() => true,
        is_open = request => is_open,
    }
}

async fn serve_connection(stream: TcpStream, address: IpAddr, service: Arc<Service>, turn: StateHandle) {
    if !service.access.admits_owner(&stream, address) {
        return;
    }
    // Answers are small, and a client waits for each.
    let _ = stream.set_nodelay(true);
    let authority = service.access.oldest_authority();
    let Some(tls) = service.access.tls() else {
        let caller = service.access.caller(Vec::new(), address);
        return serve_http(stream, caller, service, turn).await;
    };
    match timeout(HEAD_TIME_MAX, tls.accept(stream)).await {
        Ok(Ok(stream)) => {
            let shown = stream.get_ref().1.peer_certificates();
            let caller = service.access.caller(shown.unwrap_or_default().to_vec(), address);
            // If a rotation has ended during the handshake, the client may have verified the node with the old CA.
            if service.access.oldest_authority() == authority {
                serve_http(stream, caller, service, turn).await;
            }
        }
        Ok(Err(error)) => service.access.log_failure(address, &error),
        Err(_) => {}
    }
}

async fn serve_http(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    caller: Caller,
    service: Arc<Service>,
    mut turn: StateHandle,
) {
    let _metered = service.meter.connected();
    let progress = Arc::new(Progress::new());
    let link = &caller.login.client.as_ref().expect("only the node itself calls without a client").link;
    let stream = LinkStream::new(stream, Arc::clone(link));
    let stream = CorkedStream::new(ObservedStream::new(stream, &progress, service.account(&caller.login).clone()));
    let mut calls = Calls::default();
    let new_calls = calls.new_calls();
    let builder = builder(new_calls.clone(), &service, &caller);
    let websocket = websocket::Slot::default();
    let shared = Arc::new(Connection { service, caller, progress, new_calls, wrote_in: 0.into(), websocket });
    let Connection { service, caller, progress, .. } = &*shared;
    let uses_http2 = Notify::new();
    let respond = service_fn(|request: Request<Incoming>| {
        if request.version() == Version::HTTP_2 {
            uses_http2.notify_one();
        }
        respond(Arc::clone(&shared), request)
    });
    let mut connection = pin!(builder.serve_connection_with_upgrades(TokioIo::new(stream.clone()), respond));
    let (is_stopping, is_noted) = (AtomicBool::new(false), AtomicBool::new(false));
    let note_unreadable = || {
        if progress.is_unreadable() && !is_noted.swap(true, Ordering::Relaxed) {
            service.meter.note_unreadable();
        }
    };
    let stopping = async {
        until_shutdown(service, &mut turn, &uses_http2).await;
        is_stopping.store(true, Ordering::Relaxed);
        core::future::pending::<()>().await;
    };
    let reasons_to_end = with_own_waker(async {
        tokio::select! {
            // The client may connect again, and then gets the reason.
            () = service.access.follow_rights(caller) => {}
            () = until_should_close(progress, &note_unreadable) => {}
            () = service.account(&caller.login).reclaimed() => {}
            () = stopping => {}
        }
    });
    let serving = async {
        if !service.started.initialized() && !Box::pin(stay_silent(connection.as_mut(), &stream, &shared)).await {
            return finish(&stream, &shared.websocket).await;
        }
        let waker = OwnWaker::default();
        // The result does not matter: the client is gone.
        poll_fn(|cx| {
            if is_stopping.swap(false, Ordering::Relaxed) {
                connection.as_mut().graceful_shutdown();
                waker.wake();
            }
            poll_connection(connection.as_mut(), &waker, &mut calls, &stream, cx)
        })
        .await;
        finish(&stream, &shared.websocket).await;
    };
    tokio::select! {
        biased;
        () = reasons_to_end => {}
        () = serving => {}
    }
    // A client that gets errors may give up long before the next check.
    note_unreadable();
}

async fn until_should_close(progress: &Progress, after_check: impl Fn()) {
    while !progress.should_close(Instant::now()) {
        after_check();
        sleep(if progress.is_idle() { IDLE_CHECK_EVERY } else { CHECK_EVERY }).await;
    }
}

/// Completes when the client must make its next calls elsewhere. HTTP/1.1 has no GOAWAY, and closing its connection could
/// fail a request. So only a stopping node does that.
async fn until_shutdown(service: &Service, turn: &mut StateHandle, uses_http2: &Notify) {
    let goaway = async {
        uses_http2.notified().await;
        service.draining.until_goaway().await;
    };
    tokio::select! {
        () = turn.stopping() => {}
        () = goaway => {}
    }
}

/// Calls are polled before the connection, so that it sends their answers at once, and after it, so that the calls that
/// it has received begin at once.
fn poll_connection(
    connection: Pin<&mut impl Future>,
    waker: &OwnWaker,
    calls: &mut Calls,
    stream: &CorkedStream<impl AsyncWrite + Unpin>,
    cx: &mut Context<'_>,
) -> Poll<()> {
    waker.expect_poll();
    calls.poll(cx);
    let end = waker.poll(cx, |cx| {
        stream.cork();
        let end = connection.poll(cx).map(drop);
        if matches!(stream.poll_uncork(cx), Poll::Ready(Err(_))) { Poll::Ready(()) } else { end }
    });
    calls.poll(cx);
    end
}

/// Sends the rest of the last response, and then serves the WebSocket if the connection has become one.
async fn finish(stream: &CorkedStream<impl AsyncWrite + Unpin>, websocket: &websocket::Slot) {
    if poll_fn(|cx| stream.poll_uncork(cx)).await.is_ok()
        && let Some(websocket) = websocket.take()
    {
        Box::pin(websocket.run()).await;
    }
}

/// The request counts as open from this call on, before the future is polled.
fn respond(
    shared: Arc<Connection>,
    request: Request<Incoming>,
) -> impl Future<Output = Result<Response<Body>, Infallible>> {
    let open = shared.progress.begin_request();
    if let Some(principal) = shared.caller.login.principal() {
        shared.service.principals.note_use(principal);
    }
    // hyper copies each call's future, so it must be small. It has the head only once, and boxes other requests.
    let (mut head, body) = request.into_parts();
    async move {
        if !shared.service.started.initialized() && !health::is_liveness_probe(&head.uri) {
            // The call has no memory yet for what its client sends meanwhile.
            let _pause = shared.service.account(&shared.caller.login).pause_reading();
            Box::pin(shared.service.started.wait()).await;
        }
        let mut response = match grpc::is_call(&head.headers) {
            true => grpc::respond(&shared, &mut head, body).await,
            false => Box::pin(http::respond(&shared, Request::from_parts(head, body))).await,
        };
        response.body_mut().set_request(open);
        Ok(response)
    }
}

fn builder(new_calls: NewCalls, service: &Service, caller: &Caller) -> Builder<NewCalls> {
    let mut builder = Builder::new(new_calls);
    let stream_bytes = service.budget.capacity().stream_bytes() as usize;
    builder
        .http1()
        .timer(TokioTimer::new())
        // The library also counts idle time here; `Progress` bounds the time for a head.
        .header_read_timeout(IDLE_TIME_MAX)
        .max_buf_size(HEAD_BYTES_MAX as usize)
        .http2()
        .timer(TokioTimer::new())
        // No gRPC client reads this header.
        .auto_date_header(false)
        .max_header_list_size(HEAD_BYTES_MAX)
        .initial_stream_window_size(caller.login.client.as_ref().map(|client| client.stream_window_bytes))
        .initial_connection_window_size(service.budget.connection_window())
        .max_send_buf_size(stream_bytes.min(BUFFERED_BYTES))
        .max_pending_accept_reset_streams(RESETS_WAITING_MAX)
        .max_local_error_reset_streams(REFUSED_STREAMS_MAX)
        // A client that reaches the limit of its connection waits without an error, so only the limit for all
        // connections applies.
        .max_concurrent_streams(u32::try_from(CALLS_MAX).expect("it is a small number"))
        .keep_alive_interval(PING_EVERY)
        .keep_alive_timeout(PING_TIME_MAX);
    builder
}

#[cfg(test)]
mod tests {
    use core::sync::atomic::AtomicUsize;
    use std::io;
    use std::net::Ipv4Addr;

    use bytes::Bytes;
    use http_body_util::{BodyExt as _, Full};
    use hyper::client::conn::http2::handshake;
    use hyper_util::rt::TokioExecutor;
    use raftctl_etcd_protocol::messages::{
        LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse, PutRequest, RangeRequest,
    };
    use raftctl_memory::Purpose;
    use raftctl_transport::identity::any_server_name;
    use raftctl_transport::{Callers, tls_of_client, tls_of_server};
    use rustls::pki_types::ServerName;
    use tokio::io::DuplexStream;
    use tokio_rustls::{TlsAcceptor, TlsConnector};

    use super::*;
    use crate::grpc::{decode, encode};
    use crate::testing;

    struct CountedWrites<W>(W, Arc<AtomicUsize>);

    impl<W: AsyncWrite + Unpin> AsyncWrite for CountedWrites<W> {
        fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
            self.1.fetch_add(1, Ordering::Relaxed);
            Pin::new(&mut self.0).poll_write(cx, bytes)
        }

        /// TLS passes several records in one call, which a socket sends with one `writev`.
        fn poll_write_vectored(
            mut self: Pin<&mut Self>,
            cx: &mut Context<'_>,
            parts: &[io::IoSlice<'_>],
        ) -> Poll<io::Result<usize>> {
            self.1.fetch_add(1, Ordering::Relaxed);
            Pin::new(&mut self.0).poll_write_vectored(cx, parts)
        }

        fn is_write_vectored(&self) -> bool {
            true
        }

        fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
            Pin::new(&mut self.0).poll_flush(cx)
        }

        fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
            Pin::new(&mut self.0).poll_shutdown(cx)
        }
    }

    /// The client's end, the server's end, and the number of the server's writes.
    fn counted_pipe() -> (DuplexStream, impl AsyncRead + AsyncWrite + Unpin + Send + 'static, Arc<AtomicUsize>) {
        let (client, server) = tokio::io::duplex(1 << 20);
        let (reader, writer) = tokio::io::split(server);
        let writes = Arc::new(AtomicUsize::new(0));
        let server = tokio::io::join(reader, CountedWrites(writer, Arc::clone(&writes)));
        (client, server, writes)
    }

    #[tokio::test]
    async fn an_answer_leaves_in_one_write_with_its_headers_and_trailers() {
        let (_node, setup, service) = testing::serve();
        let (client, server, writes) = counted_pipe();
        let caller = service.access.caller(Vec::new(), Ipv4Addr::LOCALHOST.into());
        tokio::spawn(serve_http(server, caller, service, setup.turn));
        assert_one_write_per_answer(client, &writes).await;
    }

    #[tokio::test]
    async fn an_answer_leaves_in_one_write_with_all_its_tls_records() {
        let (_node, setup, service) = testing::serve();
        let (client, server, writes) = counted_pipe();
        let identity = service.access.identity();
        let acceptor = TlsAcceptor::from(Arc::new(tls_of_server(&identity, &[], Callers::default()).unwrap()));
        let connector = TlsConnector::from(Arc::new(tls_of_client(&identity).unwrap()));
        let name = ServerName::try_from(any_server_name(identity.cluster())).unwrap();
        let (client, server) =
            tokio::try_join!(connector.connect(name, client), acceptor.accept(server)).expect("both trust the CA");
        let caller = service.access.caller(Vec::new(), Ipv4Addr::LOCALHOST.into());
        tokio::spawn(serve_http(server, caller, service, setup.turn));
        assert_one_write_per_answer(client, &writes).await;
    }

    #[tokio::test]
    async fn a_lease_is_renewed_on_the_connection_of_a_burst_that_waits_for_memory() {
        let (_node, setup, service) = testing::serve_with_free_memory(256 << 20);
        let (client, server, _) = counted_pipe();
        let caller = service.access.caller(Vec::new(), Ipv4Addr::LOCALHOST.into());
        tokio::spawn(serve_http(server, caller, Arc::clone(&service), setup.turn));
        let (sender, connection) = handshake(TokioExecutor::new(), TokioIo::new(client)).await.expect("it is served");
        tokio::spawn(connection);
        let call = |method: &str, message: Bytes| {
            let request = Request::post(format!("http://localhost/etcdserverpb.{method}"));
            let request = request.header("content-type", "application/grpc").body(Full::new(message)).unwrap();
            let response = sender.clone().send_request(request);
            async { response.await.expect("it is answered").collect().await.expect("it is complete").to_bytes() }
        };
        call("Lease/LeaseGrant", encode(&LeaseGrantRequest { id: 7, ttl: 60 })).await;
        let others = service.own_account.force(Purpose::Request, service.budget.capacity().bytes() / 2);
        let put = encode(&PutRequest { key: vec![1], value: vec![7; 100_000], ..PutRequest::default() });
        let burst: Vec<_> = (0..200).map(|_| tokio::spawn(call("KV/Put", put.clone()))).collect();
        // The client takes turns among its streams, so all have filled their windows by the last renewal.
        for _ in 0..10 {
            let renewal =
                timeout(testing::TIMEOUT, call("Lease/LeaseKeepAlive", encode(&LeaseKeepAliveRequest { id: 7 })));
            let renewed: LeaseKeepAliveResponse = decode(renewal.await.expect("it gets through")).unwrap();
            assert_eq!(renewed.ttl, 60);
        }
        assert!(!burst.iter().any(tokio::task::JoinHandle::is_finished), "the burst waits");
        drop(others);
        for put in burst {
            assert!(!put.await.unwrap().is_empty(), "a refusal has no message");
        }
    }

    async fn assert_one_write_per_answer(
        client: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        writes: &AtomicUsize,
    ) {
        let (mut sender, connection) =
            handshake(TokioExecutor::new(), TokioIo::new(client)).await.expect("it is served");
        tokio::spawn(connection);
        let mut call = async |method: &str, message: Bytes| {
            let request = Request::post(format!("http://localhost/etcdserverpb.KV/{method}"));
            let request = request.header("content-type", "application/grpc").body(Full::new(message)).unwrap();
            let response = sender.send_request(request).await.expect("it is answered");
            response.collect().await.expect("it is complete").to_bytes()
        };
        for length in [1, 256, 2_000, 50_000] {
            call("Put", encode(&PutRequest { key: vec![1], value: vec![7; length], ..PutRequest::default() })).await;
            writes.store(0, Ordering::Relaxed);
            let answer = call("Range", encode(&RangeRequest { key: vec![1], ..RangeRequest::default() })).await;
            assert!(answer.len() > length);
            assert_eq!(writes.load(Ordering::Relaxed), 1, "a value of {length} bytes");
        }
    }
}
