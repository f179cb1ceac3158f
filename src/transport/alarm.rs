//! One alarm, which can be moved at any time: a timer of the kernel, or of the runtime if the kernel has none.

use std::io;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use raftctl_system::timer::KernelTimer;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::sync::Notify;

#[derive(Debug)]
pub(crate) enum Alarm {
    Kernel(AsyncFd<KernelTimer>),
    /// Wakes the process more often than needed: see `timers`.
    Runtime {
        due: Mutex<Option<Instant>>,
        /// Notified when `due` has changed.
        moved: Notify,
    },
}

impl Alarm {
    /// Must be called inside a tokio runtime.
    pub(crate) fn new() -> io::Result<Alarm> {
        match KernelTimer::new()? {
            Some(timer) => {
                #[expect(deprecated, reason = "a descriptor that is owned stays open")]
                let timer = AsyncFd::with_interest(timer, Interest::READABLE)?;
                Ok(Alarm::Kernel(timer))
            }
            None => Ok(Alarm::Runtime { due: Mutex::new(None), moved: Notify::new() }),
        }
    }

    /// None switches the alarm off.
    pub(crate) fn set(&self, after: Option<Duration>) -> io::Result<()> {
        match self {
            Alarm::Kernel(timer) => timer.get_ref().set(after),
            Alarm::Runtime { due, moved } => {
                *due.lock().expect("no holder of this lock panics") = after.map(|after| Instant::now() + after);
                moved.notify_one();
                Ok(())
            }
        }
    }

    /// Waits until the alarm is due. Cancel safe.
    pub(crate) async fn fired(&self) -> io::Result<()> {
        let (due, moved) = match self {
            Alarm::Kernel(timer) => return timer.readable().await.map(|mut fired| fired.clear_ready()),
            Alarm::Runtime { due, moved } => (due, moved),
        };
        loop {
            let next = *due.lock().expect("no holder of this lock panics");
            let is_due = async {
                match next {
                    Some(next) => tokio::time::sleep_until(next.into()).await,
                    None => core::future::pending().await,
                }
            };
            tokio::select! {
                () = moved.notified() => {}
                () = is_due => {
                    let mut due = due.lock().expect("no holder of this lock panics");
                    if *due == next {
                        *due = None;
                        return Ok(());
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_alarm_fires_once_at_the_last_time_that_was_set() {
        let runtime = Alarm::Runtime { due: Mutex::new(None), moved: Notify::new() };
        for alarm in [Alarm::new().expect("there is a timer"), runtime] {
            let (start, hour) = (Instant::now(), Duration::from_secs(3_600));
            let waits = async { tokio::time::timeout(Duration::from_millis(20), alarm.fired()).await.is_err() };
            alarm.set(Some(hour)).expect("it can be set");
            assert!(waits.await);
            let move_it = async { alarm.set(Some(Duration::from_millis(30))) };
            let (fired, moved) = tokio::join!(tokio::time::timeout(hour, alarm.fired()), move_it);
            assert!(fired.is_ok() && moved.is_ok() && start.elapsed() >= Duration::from_millis(50));
            alarm.set(None).expect("it can be switched off");
            assert!(tokio::time::timeout(Duration::from_millis(20), alarm.fired()).await.is_err(), "it fired once");
        }
    }
}
