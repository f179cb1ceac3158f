//! Threads for work that takes long.

use std::sync::mpsc::{SendError, sync_channel};

/// Niceness of threads that take snapshots: on a busy machine, such a thread gets a tenth of the processor time of one
/// that serves a client. With less, it might never finish a snapshot while the log grows.
const NICENESS: i32 = 10;

/// Lowers the priority of this thread. Only Linux has a niceness for each thread: elsewhere, the whole process would be
/// slowed down, so nothing changes there.
pub fn lower_priority() {
    if crate::is_linux() {
        // If the system refuses, only latency suffers.
        let _ = rustix::process::nice(NICENESS);
    }
}

/// Does `work` on a thread of its own, without waiting for it. If the system has no thread left, does it here.
pub fn run_aside<F: FnOnce() + Send + 'static>(name: &str, work: F) {
    let (sender, receiver) = sync_channel::<F>(1);
    let thread = std::thread::Builder::new().name(name.to_owned());
    // A thread that does not start drops its receiver, and so the work comes back.
    drop(thread.spawn(move || receiver.recv().map(|work| work())));
    if let Err(SendError(work)) = sender.send(work) {
        work();
    }
}
