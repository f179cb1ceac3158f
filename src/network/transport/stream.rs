//! Reading a stream into one buffer, and the hello that opens every connection.

use bytes::{Bytes, BytesMut};
use quinn::{ReadError, RecvStream, SendStream};
use tokio::io::AsyncReadExt;

use crate::codec::frame::{FrameError, HELLO_BYTES_MAX, Hello, HelloError, split_frame};

/// Bytes that one read can take.
const READ_BYTES: usize = 64 * 1024;

/// Size of the buffer while reads are short. With thousands of connections, larger ones would never be in the cache.
const SHORT_READ_BYTES: usize = 2 * 1024;

/// The part of a buffer below which its free space leads to a new one. Frames keep their buffer alive, so a buffer must
/// hold many small reads; otherwise a few bytes would pin it.
const READ_SPARE_DIVISOR: usize = 4;

/// Why no acceptable first frame came.
#[derive(Debug, thiserror::Error)]
pub(super) enum GreetError {
    #[error("the stream ended before the hello")]
    EndReason,
    #[error("{0}")]
    Frame(#[from] FrameError),
    #[error("{0}")]
    Hello(#[from] HelloError),
}

pub(super) struct StreamReader {
    stream: RecvStream,
    pub(super) buffer: BytesMut,
    /// Whether a read has ever been long.
    has_long_reads: bool,
    /// The code with which the other side has reset the stream.
    pub(super) reset: Option<u64>,
}

impl StreamReader {
    pub(super) fn new(stream: RecvStream) -> StreamReader {
        StreamReader { stream, buffer: BytesMut::new(), has_long_reads: false, reset: None }
    }

    /// Waits for bytes and adds all that have arrived, up to the buffer's room. False when the stream has ended or was
    /// lost: the connection knows which. Cancel safe.
    pub(super) async fn fill(&mut self) -> bool {
        let size = if self.has_long_reads { READ_BYTES } else { SHORT_READ_BYTES };
        if self.buffer.capacity() - self.buffer.len() < size / READ_SPARE_DIVISOR {
            self.buffer.reserve(size);
        }
        let read = self.stream.read_buf(&mut self.buffer).await.unwrap_or_else(|error| {
            if let Ok(ReadError::Reset(code)) = error.downcast() {
                self.reset = Some(code.into_inner());
            }
            0
        });
        self.has_long_reads |= read > 0 && self.buffer.len() >= SHORT_READ_BYTES;
        read > 0
    }

    /// The next complete frame.
    pub(super) fn frame(&mut self, limit_bytes: usize) -> Result<Option<Bytes>, FrameError> {
        split_frame(&mut self.buffer, limit_bytes)
    }

    pub(super) async fn hello(&mut self) -> Result<Hello, GreetError> {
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

/// Sends the first frame of this side. False when the connection is gone.
pub(super) async fn send_hello(stream: &mut SendStream, hello: &Hello) -> bool {
    let mut out = BytesMut::new();
    hello.encode(&mut out);
    stream.write_all(&out).await.is_ok()
}
