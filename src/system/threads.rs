//! Work that takes too long for the thread that finds it.

use std::sync::mpsc::{SendError, sync_channel};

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
