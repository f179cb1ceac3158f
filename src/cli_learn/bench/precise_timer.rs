//! A timer that is accurate to a few microseconds, where the system has one. The runtime's own timer has steps of a
//! millisecond, which is longer than a request takes: an open loop would measure the timer.

use std::io;
use std::time::Instant;

use raftctl_system::timer::KernelTimer;
use tokio::io::unix::AsyncFd;

/// None: the timer of the runtime has to do.
pub(super) struct PreciseTimer(Option<AsyncFd<KernelTimer>>);

impl PreciseTimer {
    /// # Errors
    /// The operating system has no timer available. Must be called inside a runtime.
    #[expect(deprecated, reason = "`AsyncFd::new` is unsound if other code closes the descriptor; this one is owned")]
    pub(super) fn new() -> io::Result<PreciseTimer> {
        Ok(PreciseTimer(KernelTimer::new()?.map(AsyncFd::new).transpose()?))
    }

    /// Waits until `time`. Cancel safe.
    ///
    /// # Errors
    /// The operating system cannot set the timer.
    pub(super) async fn until(&self, time: Instant) -> io::Result<()> {
        let Some(timer) = &self.0 else {
            tokio::time::sleep_until(time.into()).await;
            return Ok(());
        };
        loop {
            let wait = time.saturating_duration_since(Instant::now());
            if wait.is_zero() {
                return Ok(());
            }
            // Setting the timer discards an earlier expiration that no task has read.
            timer.get_ref().set(Some(wait))?;
            timer.readable().await?.clear_ready();
        }
    }
}
