//! The thread that writes the log files of this process. A frozen disk blocks only this thread, so the event loop can
//! still report the disk and send clients elsewhere.

use std::sync::LazyLock;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::{Duration, Instant};

/// Maximum number of writes that wait for the disk.
const JOBS_MAX: usize = 4_096;

/// Longest time for which a process that ends waits for its last lines.
const FLUSH_TIME_MAX: Duration = Duration::from_secs(2);
const FLUSH_RETRY_AFTER: Duration = Duration::from_millis(10);

type Job = Box<dyn FnOnce() + Send>;

/// None if the system provides no thread.
static QUEUE: LazyLock<Option<SyncSender<Job>>> = LazyLock::new(|| {
    let (queue, jobs) = sync_channel::<Job>(JOBS_MAX);
    let thread = std::thread::Builder::new().name("log".to_owned());
    thread.spawn(move || jobs.into_iter().for_each(|job| job())).ok().map(|_| queue)
});

/// Runs a job after all earlier ones. Returns false if too many wait, so that this one is dropped.
pub fn submit(job: impl FnOnce() + Send + 'static) -> bool {
    let Some(queue) = &*QUEUE else {
        job();
        return true;
    };
    queue.try_send(Box::new(job)).is_ok()
}

/// Waits for the jobs so far. Call this before the process ends.
pub fn flush() {
    let began = Instant::now();
    // If the disk does not answer in time, there is no place to report that.
    while let Some(left) = FLUSH_TIME_MAX.checked_sub(began.elapsed()) {
        let (pending, done) = sync_channel::<()>(0);
        if submit(move || drop(pending)) {
            let _ = done.recv_timeout(left);
            return;
        }
        std::thread::sleep(FLUSH_RETRY_AFTER);
    }
}
