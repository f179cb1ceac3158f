//! A client connection over TLS, on TCP or through a relay. With the signals of `codec::segment`, it ends in the same
//! ways as a QUIC connection, and reports them with the same errors.

use core::future::poll_fn;
use core::pin::{Pin, pin};
use core::task::{Context, Poll, Waker, ready};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::{Buf as _, Bytes, BytesMut};
use quinn::{ApplicationClose, ConnectionClose, ConnectionError, TransportErrorCode, Written};
use quinn_proto::TransportError;
use raftctl_kv::codec::segment::{SEGMENT_HEADER_BYTES, SegmentReader, Signal, data_header};
use rustls::AlertDescription;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncBufRead as _, AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::sync::{Notify, SetOnce};
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::close::{CLOSE_REASON_WAIT, CloseCode};
use crate::identity::{CertificateError, CertificateFacts};
use crate::trust::Chain;

/// Bytes that one system call reads. By itself, rustls reads 4 KiB at a time.
const READ_BYTES: usize = 16 * 1024;

/// Bytes of the stream that one segment carries, and after which a read returns.
const DATA_BYTES_MAX: usize = 64 * 1024 - SEGMENT_HEADER_BYTES;

pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// Ordered bytes in both directions: a TCP connection, or a stream to a relay.
pub(crate) type Pipe = Box<dyn Duplex>;

/// Boxed, because each future that holds it would grow by more than a kilobyte.
pub(crate) type TlsStream = Box<tokio_rustls::TlsStream<Pipe>>;

pub(crate) fn tcp_pipe(stream: TcpStream) -> Pipe {
    // This fails only if the connection has ended, which the first read reports.
    let _ = stream.set_nodelay(true);
    Box::new(BufReader::with_capacity(READ_BYTES, stream))
}

pub(crate) async fn connect(
    config: Arc<rustls::ClientConfig>,
    name: String,
    pipe: Pipe,
) -> Result<TlsStream, ConnectionError> {
    let name = ServerName::try_from(name).expect("the name of a node is a DNS name");
    let stream = TlsConnector::from(config).connect(name, pipe).await;
    stream.map(|stream| Box::new(stream.into())).map_err(|error| as_quic_error(&error))
}

pub(crate) async fn accept(config: Arc<rustls::ServerConfig>, pipe: Pipe) -> Result<TlsStream, ConnectionError> {
    match TlsAcceptor::from(config).accept(pipe).into_fallible().await {
        Ok(stream) => Ok(Box::new(stream.into())),
        Err((error, pipe)) => {
            linger(pipe).await;
            Err(as_quic_error(&error))
        }
    }
}

/// Ends the sending side, and waits a little for the other side to close. A socket that is closed with unread input
/// resets its connection, which may discard the last bytes that it has sent.
pub(crate) async fn linger(mut pipe: impl Duplex) {
    let drained = async {
        pipe.shutdown().await?;
        tokio::io::copy(&mut pipe, &mut tokio::io::sink()).await
    };
    // The connection is over in any case.
    let _ = timeout(CLOSE_REASON_WAIT, drained).await;
}

pub(crate) fn alpn_of(stream: &TlsStream) -> &[u8] {
    stream.get_ref().1.alpn_protocol().unwrap_or_default()
}

/// The facts in the certificate at the other end, which TLS has verified. None when it showed none.
pub(crate) fn peer_of(stream: &TlsStream) -> Result<Option<CertificateFacts>, CertificateError> {
    let leaf = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
    leaf.map(|leaf| CertificateFacts::of(leaf)).transpose()
}

fn as_quic_error(error: &io::Error) -> ConnectionError {
    match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::AlertReceived(alert)) => ConnectionError::ConnectionClosed(ConnectionClose {
            error_code: TransportErrorCode::crypto((*alert).into()),
            frame_type: None,
            reason: Bytes::new(),
        }),
        Some(rustls::Error::InvalidCertificate(_)) => {
            transport_error(TransportErrorCode::crypto(AlertDescription::BadCertificate.into()), error)
        }
        Some(_) => transport_error(TransportErrorCode::PROTOCOL_VIOLATION, error),
        None if error.kind() == io::ErrorKind::TimedOut => ConnectionError::TimedOut,
        None => ConnectionError::Reset,
    }
}

fn transport_error(code: TransportErrorCode, reason: &impl ToString) -> ConnectionError {
    ConnectionError::TransportError(TransportError { code, frame: None, reason: reason.to_string() })
}

/// Polls once, and registers no task. The runtime's budget does not apply: one turn may answer a thousand clients.
pub(crate) fn poll_once<T>(future: impl Future<Output = T>) -> Poll<T> {
    pin!(tokio::task::unconstrained(future)).poll(&mut Context::from_waker(Waker::noop()))
}

/// An established connection. One task may read and one may write; any thread may close it.
pub(crate) struct TlsConnection {
    state: Mutex<State>,
    end: SetOnce<ConnectionError>,
    /// Notified when `linger` is done.
    released: Notify,
    received_bytes: AtomicU64,
    sent_bytes: AtomicU64,
}

struct State {
    /// None once `linger` has begun.
    stream: Option<TlsStream>,
    segments: SegmentReader,
    /// Bytes at the front of the writer's chunks that TLS has taken, and the pipe has not.
    unflushed_bytes: usize,
}

impl TlsConnection {
    pub(crate) fn new(mut stream: TlsStream) -> TlsConnection {
        // TLS must take each segment as a whole. The next one waits until it is flushed, which bounds the buffer.
        match &mut *stream {
            tokio_rustls::TlsStream::Client(stream) => stream.get_mut().1.set_buffer_limit(None),
            tokio_rustls::TlsStream::Server(stream) => stream.get_mut().1.set_buffer_limit(None),
        }
        let state = Mutex::new(State { stream: Some(stream), segments: SegmentReader::default(), unflushed_bytes: 0 });
        let (end, released, received_bytes, sent_bytes) = Default::default();
        TlsConnection { state, end, released, received_bytes, sent_bytes }
    }

    /// Appends the bytes of the stream that have arrived, and returns their number; zero after its end or its `reset`.
    pub(crate) fn poll_read(
        &self,
        context: &mut Context<'_>,
        data: &mut BytesMut,
        reset: &mut Option<u64>,
    ) -> Poll<usize> {
        let State { stream: Some(stream), segments, .. } = &mut *self.lock() else { return Poll::Ready(0) };
        let before = data.len();
        while reset.is_none() && !self.end.initialized() && data.len() - before < DATA_BYTES_MAX {
            match Pin::new(&mut *stream).poll_fill_buf(context) {
                Poll::Pending if data.len() == before => return Poll::Pending,
                Poll::Pending => break,
                Poll::Ready(Err(error)) => self.end_with(as_quic_error(&error)),
                Poll::Ready(Ok([])) => self.end_with(ConnectionError::Reset),
                Poll::Ready(Ok(mut input)) => {
                    let offered = input.len();
                    match segments.read(&mut input, data) {
                        Ok(None | Some(Signal::Ping)) => {}
                        Ok(Some(Signal::Reset { requests })) => *reset = Some(requests),
                        Ok(Some(Signal::Close { code, because })) => {
                            let close = ApplicationClose { error_code: code.into(), reason: because.into() };
                            self.end_with(ConnectionError::ApplicationClosed(close));
                        }
                        Err(error) => self.end_with(transport_error(TransportErrorCode::PROTOCOL_VIOLATION, &error)),
                    }
                    let consumed = offered - input.len();
                    self.received_bytes.fetch_add(consumed as u64, Ordering::Relaxed);
                    Pin::new(&mut *stream).consume(consumed);
                }
            }
        }
        Poll::Ready(data.len() - before)
    }

    /// Writes the front of `chunks`, and advances them. After `Pending`, the next call must begin with the same bytes.
    /// An error does not end the connection, because answers and the reason for the end may still be unread.
    pub(crate) fn poll_write(&self, context: &mut Context<'_>, chunks: &mut [Bytes]) -> Poll<io::Result<Written>> {
        let State { stream, unflushed_bytes, .. } = &mut *self.lock();
        let stream = stream.as_mut().filter(|_| !self.end.initialized()).ok_or(io::ErrorKind::NotConnected)?;
        if *unflushed_bytes == 0 {
            let length = chunks.iter().map(Bytes::len).sum::<usize>().min(DATA_BYTES_MAX);
            let mut segment = Vec::with_capacity(SEGMENT_HEADER_BYTES + length);
            segment.extend(data_header(length));
            for chunk in &*chunks {
                segment.extend_from_slice(&chunk[..chunk.len().min(SEGMENT_HEADER_BYTES + length - segment.len())]);
            }
            ready!(self.poll_segment(context, stream, &segment))?;
            *unflushed_bytes = length;
        }
        ready!(Pin::new(stream).poll_flush(context))?;
        let bytes = *unflushed_bytes;
        for chunk in &mut *chunks {
            let part = chunk.len().min(*unflushed_bytes);
            chunk.advance(part);
            *unflushed_bytes -= part;
        }
        Poll::Ready(Ok(Written { bytes, chunks: chunks.iter().take_while(|chunk| chunk.is_empty()).count() }))
    }

    fn poll_segment(&self, context: &mut Context<'_>, stream: &mut TlsStream, segment: &[u8]) -> Poll<io::Result<()>> {
        let taken = ready!(Pin::new(stream).poll_write(context, segment))?;
        self.sent_bytes.fetch_add(taken as u64, Ordering::Relaxed);
        Poll::Ready(if taken == segment.len() { Ok(()) } else { Err(io::ErrorKind::WriteZero.into()) })
    }

    /// Sends a signal without waiting. Returns false if the connection is broken.
    pub(crate) fn signal(&self, signal: &Signal) -> bool {
        let State { stream: Some(stream), unflushed_bytes, .. } = &mut *self.lock() else { return false };
        // The writer waits for room, and a poll from here would replace its waker.
        if *signal == Signal::Ping && *unflushed_bytes > 0 {
            return true;
        }
        let sent = poll_once(poll_fn(|context| {
            ready!(self.poll_segment(context, stream, &signal.encode()))?;
            Pin::new(&mut *stream).poll_flush(context)
        }));
        !matches!(sent, Poll::Ready(Err(_)))
    }

    pub(crate) fn close(&self, code: CloseCode, because: &str) {
        if !self.end.initialized() {
            self.signal(&Signal::Close { code: code.number(), because: because.to_owned() });
            self.end_with(ConnectionError::LocallyClosed);
        }
    }

    pub(crate) fn end_with(&self, error: ConnectionError) {
        // The first reason counts.
        let _ = self.end.set(error);
    }

    pub(crate) fn close_reason(&self) -> Option<ConnectionError> {
        self.end.get().cloned()
    }

    /// Waits until this side has closed the connection, or has read its end.
    pub(crate) async fn closed(&self) -> ConnectionError {
        self.end.wait().await.clone()
    }

    /// Lets the last bytes of a closed connection arrive, and frees its descriptor.
    pub(crate) async fn linger(&self) {
        let stream = self.lock().stream.take();
        if let Some(stream) = stream {
            linger(stream).await;
        }
        self.released.notify_one();
    }

    /// Waits until `linger` is done; only one task may wait.
    pub(crate) async fn until_released(&self) {
        self.released.notified().await;
    }

    /// Empty once `linger` has begun.
    pub(crate) fn chain(&self) -> Chain {
        self.lock()
            .stream
            .as_ref()
            .and_then(|stream| stream.get_ref().1.peer_certificates())
            .unwrap_or_default()
            .to_vec()
    }

    pub(crate) fn received_bytes(&self) -> u64 {
        self.received_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn sent_bytes(&self) -> u64 {
        self.sent_bytes.load(Ordering::Relaxed)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }
}
