//! Health checks and metrics over plain HTTP: `/healthz`, `/readyz` and `/metrics`, and nothing else.
//!
//! Each connection serves one request. Slow clients, garbage and many connections do not delay other clients: each
//! connection has a time limit, and if there are too many, the newest replaces the oldest. Every answer comes from the
//! event loop, so an answer proves that the node is working. There is no encryption and no certificate, so the node
//! listens on loopback unless it is configured otherwise.

use core::convert::Infallible;
use core::time::Duration;
use std::io;
use std::net::SocketAddr;

use hyper::body::Incoming;
use hyper::header;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use raftctl_transport::accept::serve_newest;
use raftctl_transport::free_port;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

/// Maximum number of connections at a time.
pub const CONNECTIONS_MAX: usize = 64;

/// Time limit of a connection. It begins when the node accepts the connection, even if the client sends nothing.
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(10);

/// Time limit for the event loop's answer. The answer for `/readyz` waits until this node has caught up.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(2);

/// Longest request line with its headers.
const HEAD_BYTES_MAX: usize = 8 * 1024;

/// Bytes that are read and dropped after the answer, so that closing the connection does not cut the answer off.
const LEFTOVER_BYTES_MAX: u64 = 64 * 1024;

/// The pages that are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    Health,
    Readiness,
    /// Whether no problem puts the node's state in doubt. Only the etcd API serves it.
    Integrity,
    Metrics,
}

/// A request for a page, sent to the event loop.
#[derive(Debug)]
pub struct PageRequest {
    pub page: Page,
    pub answer: oneshot::Sender<Reply>,
}

/// The answer to a request for a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// Whether the node is healthy or ready.
    pub is_good: bool,
    pub text: String,
}

/// Begins to serve at `address`, until the runtime ends. Returns the address with the real port, because port 0 stands
/// for a free one.
///
/// # Errors
/// The address cannot be used.
pub async fn start(address: SocketAddr, requests: mpsc::Sender<PageRequest>) -> io::Result<SocketAddr> {
    let listener = free_port::bind(address, std::net::TcpListener::bind)?;
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    let bound = listener.local_addr()?;
    tokio::spawn(serve(listener, requests));
    Ok(bound)
}

async fn serve(listener: TcpListener, requests: mpsc::Sender<PageRequest>) {
    let serve = |stream| {
        let requests = requests.clone();
        async move {
            // A client that has not read the answer by then does not get it.
            let _ = timeout(CONNECTION_TIME_MAX, serve_connection(stream, &requests)).await;
        }
    };
    serve_newest(listener, CONNECTIONS_MAX, serve).await;
}

/// Serves one request, and ends the connection.
async fn serve_connection(mut stream: impl AsyncRead + AsyncWrite + Unpin, requests: &mpsc::Sender<PageRequest>) {
    let service = service_fn(|request| async move { Ok::<_, Infallible>(respond(&request, requests).await) });
    let mut builder = http1::Builder::new();
    builder.keep_alive(false).title_case_headers(true).max_buf_size(HEAD_BYTES_MAX);
    // A client may end its sending side before it reads.
    builder.half_close(true);
    // An error means that the client has gone or has sent garbage.
    let _ = builder.serve_connection(TokioIo::new(&mut stream), service).await;
    let _ = stream.shutdown().await;
    let _ = tokio::io::copy(&mut stream.take(LEFTOVER_BYTES_MAX), &mut tokio::io::sink()).await;
}

async fn respond(request: &Request<Incoming>, requests: &mpsc::Sender<PageRequest>) -> Response<String> {
    let (status, text) = match page(request.method(), request.uri().path()) {
        Ok(page) => {
            let reply = request_page(page, requests).await;
            (if reply.is_good { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, reply.text)
        }
        Err(refusal) => (refusal, format!("{refusal}\n")),
    };
    Response::builder()
        .status(status)
        .header(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")
        .header(header::CACHE_CONTROL, "no-store")
        .header(header::ALLOW, "GET, HEAD")
        .body(text)
        .expect("the headers are plain")
}

/// The requested page, or the status with which the request is refused.
fn page(method: &Method, path: &str) -> Result<Page, StatusCode> {
    if !matches!(*method, Method::GET | Method::HEAD) {
        return Err(StatusCode::METHOD_NOT_ALLOWED);
    }
    match path {
        "/healthz" => Ok(Page::Health),
        "/readyz" => Ok(Page::Readiness),
        "/metrics" => Ok(Page::Metrics),
        _ => Err(StatusCode::NOT_FOUND),
    }
}

/// Requests a page from the event loop, and waits for a limited time.
pub(crate) async fn request_page(page: Page, requests: &mpsc::Sender<PageRequest>) -> Reply {
    let (sender, answer) = oneshot::channel();
    let unanswered = |text: &str| Reply { is_good: false, text: format!("{text}\n") };
    if requests.send(PageRequest { page, answer: sender }).await.is_err() {
        return unanswered("the node is stopping");
    }
    match timeout(ANSWER_TIME_MAX, answer).await {
        Ok(Ok(reply)) => reply,
        Ok(Err(_)) => unanswered("the node is stopping"),
        Err(_) if page == Page::Readiness => unanswered("the node has not caught up yet"),
        Err(_) => unanswered("the node is too busy to answer"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The response to these bytes from a node that is healthy and ready.
    async fn response_to(bytes: &[u8]) -> String {
        let (mut client, server) = tokio::io::duplex(2 * HEAD_BYTES_MAX);
        let (requests, mut arriving) = mpsc::channel::<PageRequest>(1);
        let node = async move {
            while let Some(request) = arriving.recv().await {
                let text = format!("{:?} is good\n", request.page);
                request.answer.send(Reply { is_good: true, text }).expect("the connection waits for it");
            }
        };
        let talk = async move {
            client.write_all(bytes).await.expect("it is read");
            client.shutdown().await.expect("it is open");
            let mut text = String::new();
            client.read_to_string(&mut text).await.expect("it is text");
            text
        };
        let serving = async move { serve_connection(server, &requests).await };
        tokio::join!(talk, serving, node).0
    }

    /// The answer without its `Date` header, of which it must have one.
    fn without_date(answer: &str) -> String {
        let (date, others): (Vec<&str>, Vec<&str>) = answer.split("\r\n").partition(|line| line.starts_with("Date: "));
        let [date] = date[..] else { panic!("one date: {answer}") };
        jiff::fmt::strtime::parse("Date: %a, %d %b %Y %H:%M:%S GMT", date).expect("a date as HTTP has it");
        others.join("\r\n")
    }

    #[tokio::test]
    async fn pages_are_served_and_head_requests_get_only_the_headers() {
        for (path, page) in [("/healthz", "Health"), ("/readyz?verbose", "Readiness"), ("/metrics", "Metrics")] {
            let body = format!("{page} is good\n");
            let response = response_to(format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n").as_bytes()).await;
            let (headers, found) = response.split_once("\r\n\r\n").expect("headers end");
            assert!(headers.starts_with("HTTP/1.1 200 OK\r\n"), "{headers}");
            assert!(headers.contains(&format!("Content-Length: {}", body.len())), "{headers}");
            assert_eq!(found, body);
            let alone = response_to(format!("HEAD {path} HTTP/1.1\r\n\r\n").as_bytes()).await;
            assert_eq!(without_date(&alone), without_date(&format!("{headers}\r\n\r\n")));
        }
        let refused = response_to(b"HEAD /nothing HTTP/1.1\r\n\r\n").await;
        assert!(refused.starts_with("HTTP/1.1 404 ") && refused.ends_with("\r\n\r\n"), "{refused}");
    }

    #[tokio::test]
    async fn invalid_requests_are_refused_and_unfinished_ones_get_no_answer() {
        let long = format!("GET /metrics HTTP/1.1\r\nX: {}", "x".repeat(HEAD_BYTES_MAX));
        for (bytes, status) in [
            (&b"GET / HTTP/1.1\r\n\r\n"[..], "404"),
            (b"GET /metrics/../../etc/passwd HTTP/1.1\r\n\r\n", "404"),
            (b"POST /metrics HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc", "405"),
            (b"GET /metrics\r\n\r\n", "400"),
            (b"GET  /metrics HTTP/1.1\r\n\r\n", "400"),
            (b"GET /metrics HTTP/2\r\n\r\n", "400"),
            (b"\x16\x03\x01\xff\xfe\r\n\r\n", "400"),
            (long.as_bytes(), "431"),
        ] {
            let answer = response_to(bytes).await;
            assert!(
                answer.starts_with(&format!("HTTP/1.1 {status} ")),
                "{:?}: {answer}",
                String::from_utf8_lossy(bytes)
            );
        }
        for unfinished in [&b"GET /metrics HTTP/1.1\r\n"[..], b"\r\n\r\n", b""] {
            assert_eq!(response_to(unfinished).await, "", "{:?}", String::from_utf8_lossy(unfinished));
        }
    }

    #[tokio::test]
    async fn the_newest_connection_is_served_although_many_others_send_nothing() {
        let (requests, mut arriving) = mpsc::channel::<PageRequest>(CONNECTIONS_MAX);
        let address = start(([127, 0, 0, 1], 0).into(), requests).await.expect("loopback has a port");
        let mut silent = Vec::new();
        for _ in 0..3 * CONNECTIONS_MAX {
            silent.push(tokio::net::TcpStream::connect(address).await.expect("it listens"));
        }
        let mut client = tokio::net::TcpStream::connect(address).await.expect("it listens");
        client.write_all(b"GET /healthz HTTP/1.1\r\n\r\n").await.expect("it reads");
        let request = arriving.recv().await.expect("it is passed on");
        request.answer.send(Reply { is_good: false, text: "no\n".to_owned() }).expect("it waits");
        let mut text = String::new();
        client.read_to_string(&mut text).await.expect("it is text");
        assert!(text.starts_with("HTTP/1.1 503 ") && text.ends_with("\r\n\r\nno\n"), "{text}");
        let mut first = silent.swap_remove(0);
        let ended = timeout(CONNECTION_TIME_MAX / 2, first.read(&mut [0])).await.expect("it made room");
        assert_eq!(ended.expect("it was closed without an error"), 0);
    }
}
