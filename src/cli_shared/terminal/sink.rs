//! Where the buffered output of a command goes: to stdout, or into memory for another thread to write.

use std::io::{self, Write};

use raftctl_system::threads::Threads;

static WRITER: Threads = Threads::new("stdout", 1).reused();

pub(super) enum Sink {
    Stdout(io::Stdout),
    Memory(Vec<u8>),
}

impl Sink {
    pub(super) fn begin_collecting(&mut self) {
        *self = Sink::Memory(Vec::new());
    }

    /// Later output goes to stdout again.
    pub(super) fn write_collected(&mut self) -> impl Future<Output = io::Result<()>> + use<> {
        let collected = match core::mem::replace(self, Sink::Stdout(io::stdout())) {
            Sink::Memory(bytes) => bytes,
            Sink::Stdout(_) => Vec::new(),
        };
        let written = WRITER.compute(move || io::stdout().write_all(&collected));
        async { written.await.unwrap_or_else(|| Err(io::Error::other("the thread that writes has failed"))) }
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Sink::Stdout(stdout) => stdout.write(bytes),
            Sink::Memory(collected) => collected.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Sink::Stdout(stdout) => stdout.flush(),
            Sink::Memory(_) => Ok(()),
        }
    }
}
