//! Reading a stream into one buffer, writing it, and the hello that opens every connection.

use core::future::poll_fn;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use quinn::{ReadError, RecvStream, SendStream, Written};
use raftctl_kv::codec::frame::{FrameError, HELLO_BYTES_MAX, Hello, HelloError, split_frame};
use raftctl_kv::codec::segment::Signal;
use tokio::io::AsyncReadExt;

use crate::tls::TlsConnection;

/// Bytes that one read can take.
const READ_BYTES: usize = 64 * 1024;

/// Size of the buffer while reads are short. With thousands of connections, larger ones would never be in the cache.
const SHORT_READ_BYTES: usize = 2 * 1024;

/// The part of a buffer below which its free space leads to a new one. Frames keep their buffer alive, so a buffer must
/// hold many small reads; otherwise a few bytes would pin it.
const READ_SPARE_DIVISOR: usize = 4;

/// Why no acceptable first frame came.
#[derive(Debug, thiserror::Error)]
pub(crate) enum GreetError {
    #[error("the stream ended before the hello")]
    EndReason,
    #[error("{0}")]
    Frame(#[from] FrameError),
    #[error("{0}")]
    Hello(#[from] HelloError),
}

enum Source {
    Quic(RecvStream),
    Tls(Arc<TlsConnection>),
}

pub(crate) struct StreamReader {
    source: Source,
    pub(crate) buffer: BytesMut,
    /// Whether a read has ever been long.
    has_long_reads: bool,
    /// The code with which the other side has reset the stream.
    pub(crate) reset: Option<u64>,
}

impl StreamReader {
    pub(crate) fn new(stream: RecvStream) -> StreamReader {
        StreamReader::of(Source::Quic(stream))
    }

    pub(crate) fn of_tls(connection: Arc<TlsConnection>) -> StreamReader {
        StreamReader::of(Source::Tls(connection))
    }

    fn of(source: Source) -> StreamReader {
        StreamReader { source, buffer: BytesMut::new(), has_long_reads: false, reset: None }
    }

    /// Waits for bytes and adds all that have arrived, up to the buffer's room. False when the stream has ended or was
    /// lost: the connection knows which. Cancel safe.
    pub(crate) async fn fill(&mut self) -> bool {
        let size = if self.has_long_reads { READ_BYTES } else { SHORT_READ_BYTES };
        if self.buffer.capacity() - self.buffer.len() < size / READ_SPARE_DIVISOR {
            self.buffer.reserve(size);
        }
        let read = match &mut self.source {
            Source::Tls(tls) => poll_fn(|context| tls.poll_read(context, &mut self.buffer, &mut self.reset)).await,
            Source::Quic(stream) => stream.read_buf(&mut self.buffer).await.unwrap_or_else(|error| {
                if let Ok(ReadError::Reset(code)) = error.downcast() {
                    self.reset = Some(code.into_inner());
                }
                0
            }),
        };
        self.has_long_reads |= read > 0 && self.buffer.len() >= SHORT_READ_BYTES;
        read > 0
    }

    /// The next complete frame.
    pub(crate) fn frame(&mut self, limit_bytes: usize) -> Result<Option<Bytes>, FrameError> {
        split_frame(&mut self.buffer, limit_bytes)
    }

    pub(crate) async fn hello(&mut self) -> Result<Hello, GreetError> {
        loop {
            if let Some(frame) = self.frame(HELLO_BYTES_MAX)? {
                return Ok(Hello::decode(&frame)?);
            }
            if !self.fill().await {
                return Err(GreetError::EndReason);
            }
        }
    }
}

pub(crate) enum StreamWriter {
    Quic(SendStream),
    Tls(Arc<TlsConnection>),
}

impl StreamWriter {
    /// Writes the front of `chunks`, and advances them; none when the stream is gone. After it was cancelled, the next
    /// call must begin with the same bytes.
    pub(crate) async fn write_chunks(&mut self, chunks: &mut [Bytes]) -> Option<Written> {
        match self {
            StreamWriter::Quic(stream) => stream.write_chunks(chunks).await.ok(),
            StreamWriter::Tls(tls) => poll_fn(|context| tls.poll_write(context, chunks)).await.ok(),
        }
    }

    /// As the function `send_hello`.
    pub(crate) async fn send_hello(&mut self, hello: &Hello) -> bool {
        let mut out = BytesMut::new();
        hello.encode(&mut out);
        let mut chunks = [out.freeze()];
        while !chunks[0].is_empty() && self.write_chunks(&mut chunks).await.is_some() {}
        chunks[0].is_empty()
    }

    /// Ends the stream, and tells the client how many of its requests were read.
    pub(crate) fn reset(&mut self, requests: u64) -> bool {
        match self {
            StreamWriter::Quic(stream) => requests.try_into().is_ok_and(|code| stream.reset(code).is_ok()),
            StreamWriter::Tls(tls) => tls.signal(&Signal::Reset { requests }),
        }
    }

    /// Waits until a close can no longer overtake the bytes that were written. False when the stream is gone.
    pub(crate) async fn finish(&mut self) -> bool {
        match self {
            StreamWriter::Quic(stream) => stream.finish().is_ok() && stream.stopped().await.is_ok(),
            StreamWriter::Tls(_) => true,
        }
    }
}

/// Sends the first frame of this side. False when the connection is gone.
pub(crate) async fn send_hello(stream: &mut SendStream, hello: &Hello) -> bool {
    let mut out = BytesMut::new();
    hello.encode(&mut out);
    stream.write_all(&out).await.is_ok()
}
