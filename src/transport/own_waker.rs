//! Polls a part of a task only when that part was woken. Otherwise each request would poll all parts of its connection.

use core::future::poll_fn;
use core::sync::atomic::{AtomicBool, Ordering};
use core::task::{Context, Poll, Waker};
use std::sync::Arc;
use std::task::Wake;

use futures_util::task::AtomicWaker;

/// The waker of one part. It also wakes the task.
pub struct OwnWaker {
    signal: Arc<Signal>,
    waker: Waker,
}

struct Signal {
    is_woken: AtomicBool,
    task: AtomicWaker,
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.task.wake();
    }
}

impl Default for OwnWaker {
    fn default() -> OwnWaker {
        let signal = Arc::new(Signal { is_woken: AtomicBool::new(true), task: AtomicWaker::new() });
        OwnWaker { waker: Waker::from(Arc::clone(&signal)), signal }
    }
}

impl OwnWaker {
    /// Polls `part` the first time, and when it was woken since the last time.
    pub fn poll<T>(&self, cx: &Context<'_>, part: impl FnOnce(&mut Context<'_>) -> Poll<T>) -> Poll<T> {
        self.signal.task.register(cx.waker());
        match self.signal.is_woken.swap(false, Ordering::Acquire) {
            true => part(&mut Context::from_waker(&self.waker)),
            false => Poll::Pending,
        }
    }

    pub fn wake(&self) {
        self.waker.wake_by_ref();
    }

    /// Until the next `poll`, the part does not wake the task. That saves a turn if the task is running anyway.
    pub fn expect_poll(&self) {
        self.signal.task.take();
    }
}

/// Runs `future` with its own waker.
pub fn with_own_waker<F: Future>(future: F) -> impl Future<Output = F::Output> {
    let (waker, mut future) = (OwnWaker::default(), Box::pin(future));
    poll_fn(move |cx| waker.poll(cx, |cx| future.as_mut().poll(cx)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_is_polled_only_after_its_own_wake_which_reaches_the_task() {
        let (task, part) = (OwnWaker::default(), OwnWaker::default());
        let is_woken = |own: &OwnWaker, outer: &Waker| own.poll(&Context::from_waker(outer), |_| Poll::Ready(()));
        let poll_both = || [is_woken(&task, Waker::noop()), is_woken(&part, &task.waker)].map(|poll| poll.is_ready());
        assert_eq!([poll_both(), poll_both()], [[true, true], [false, false]]);
        task.wake();
        assert_eq!(poll_both(), [true, false]);
        part.wake();
        assert_eq!(poll_both(), [true, true]);
        part.expect_poll();
        part.wake();
        assert_eq!(poll_both(), [false, true]);
    }
}
