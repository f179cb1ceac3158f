//! The timers of a node's network tasks, and of its turn.
//!
//! Tokio keeps timers in slots. It wakes a sleeping process not only when a timer is due, but also when a slot begins,
//! to sort the timers in it, and at the former time of each timer that was moved. QUIC moves its timers with every
//! packet, so a third of all wake-ups of an idle node were useless. Here one kernel timer is set to the earliest due
//! time, and nothing else wakes the process.

use core::future::poll_fn;
use core::pin::Pin;
use core::task::{Context, Poll, Waker};
use core::time::Duration;
use std::collections::BTreeSet;
use std::io;
use std::net::UdpSocket;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use quinn::{AsyncTimer, AsyncUdpSocket, Runtime, TokioRuntime};
use tokio::sync::Notify;
use tokio::task::AbortHandle;

use crate::alarm::Alarm;
use crate::packet_faults::PacketFaults;
use crate::socket::Socket;

/// Longest delay of a timer: timers that are due within this time share a wake-up.
const SLACK: Duration = Duration::from_millis(1);

/// Shortest interval between two moves of the kernel's timer to a later time. A busy node is awake anyway, so it gains
/// nothing from such a move.
const ALARM_DELAYED_AT_MOST_EVERY: Duration = Duration::from_millis(10);

/// All timers of one endpoint, as the runtime that its connections use.
#[derive(Debug)]
pub(crate) struct Timers {
    queue: Arc<Queue>,
    /// Wakes the tasks whose timers are due.
    waking_task: AbortHandle,
    /// Faults of the endpoint's socket.
    packet_faults: Arc<PacketFaults>,
}

#[derive(Debug)]
struct Queue {
    alarm: Alarm,
    /// Notified when the kernel's timer is set to an earlier time than all timers here.
    too_early: Notify,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    entries: Vec<Entry>,
    /// The due time and the place of each entry that has one. A node has a timer for each connection.
    order: BTreeSet<(Instant, usize)>,
    /// Unused places in `entries`.
    free: Vec<usize>,
    /// The time that the kernel's timer is set to, without the slack.
    alarm: Option<Instant>,
    /// When the kernel's timer was last moved to a later time.
    delayed_at: Option<Instant>,
}

#[derive(Debug, Default)]
struct Entry {
    /// None once its task was woken.
    due: Option<Instant>,
    waker: Option<Waker>,
}

impl Timers {
    /// Must be called inside a tokio runtime.
    pub(crate) fn start() -> io::Result<Timers> {
        let queue = Arc::new(Queue { alarm: Alarm::new()?, too_early: Notify::new(), state: Mutex::default() });
        let waking_task = tokio::spawn(wake_due_tasks(queue.clone())).abort_handle();
        Ok(Timers { queue, waking_task, packet_faults: Arc::default() })
    }

    pub(crate) fn packet_faults(&self) -> &Arc<PacketFaults> {
        &self.packet_faults
    }

    /// The endpoint's socket, while it is open.
    pub(crate) fn socket(&self) -> Option<Arc<Socket>> {
        self.packet_faults.socket()
    }

    /// Waits until `due`, and at most a millisecond longer.
    pub(crate) async fn sleep_until(&self, due: Instant) {
        self.timer(due).done().await;
    }

    pub(crate) fn timer(&self, due: Instant) -> Timer {
        Timer::new(self.queue.clone(), due)
    }
}

impl Drop for Timers {
    fn drop(&mut self) {
        self.waking_task.abort();
    }
}

impl Runtime for Timers {
    fn new_timer(&self, due: Instant) -> Pin<Box<dyn AsyncTimer>> {
        Box::pin(self.timer(due))
    }

    fn spawn(&self, future: Pin<Box<dyn Future<Output = ()> + Send>>) {
        TokioRuntime.spawn(future);
    }

    fn wrap_udp_socket(&self, socket: UdpSocket) -> io::Result<Arc<dyn AsyncUdpSocket>> {
        let socket = Arc::new(Socket::new(socket, self.packet_faults.clone())?);
        self.packet_faults.use_socket(&socket);
        Ok(socket)
    }
}

async fn wake_due_tasks(queue: Arc<Queue>) {
    loop {
        tokio::select! {
            fired = queue.alarm.fired() => {
                if fired.is_err() {
                    return;
                }
                for waker in queue.take_due(Instant::now()) {
                    waker.wake();
                }
            }
            () = queue.too_early.notified() => queue.delay_alarm(Instant::now()),
        }
    }
}

impl State {
    /// Returns the former due time.
    fn set_due(&mut self, place: usize, due: Option<Instant>) -> Option<Instant> {
        let before = core::mem::replace(&mut self.entries[place].due, due);
        if let Some(before) = before {
            self.order.remove(&(before, place));
        }
        self.order.extend(due.map(|due| (due, place)));
        before
    }

    fn may_delay_alarm(&self, now: Instant) -> bool {
        self.delayed_at.is_none_or(|at| now > at + ALARM_DELAYED_AT_MOST_EVERY)
    }
}

impl Queue {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }

    /// The tasks to wake now.
    fn take_due(&self, now: Instant) -> Vec<Waker> {
        let mut state = self.lock();
        let mut wakers = Vec::new();
        while let Some((_, place)) = state.order.first().copied().filter(|(due, _)| *due <= now) {
            state.set_due(place, None);
            wakers.extend(state.entries[place].waker.take());
        }
        state.alarm = None;
        self.set_alarm(&mut state, now);
        wakers
    }

    /// Moves one timer. If it is now due before all others, the kernel's timer moves, too.
    fn change(&self, place: usize, due: Instant) {
        let mut state = self.lock();
        let before = state.set_due(place, Some(due));
        if state.alarm.is_none_or(|alarm| due < alarm) {
            self.set_alarm(&mut state, Instant::now());
            return;
        }
        // The kernel's timer was set for this one, and now fires too early. Other timers will move before the node
        // sleeps again, so another task corrects it after them. A busy node would correct it with every packet, and is
        // awake anyway.
        if before == state.alarm && before != Some(due) && state.may_delay_alarm(Instant::now()) {
            self.too_early.notify_one();
        }
    }

    /// Moves the kernel's timer to a later time when it would wake no task.
    fn delay_alarm(&self, now: Instant) {
        let mut state = self.lock();
        if state.may_delay_alarm(now) && self.set_alarm(&mut state, now) {
            state.delayed_at = Some(now);
        }
    }

    /// Sets the kernel's timer to the earliest due time. Returns whether that has changed.
    fn set_alarm(&self, state: &mut State, now: Instant) -> bool {
        let first = state.order.first().map(|(due, _)| *due);
        if first == state.alarm {
            return false;
        }
        state.alarm = first;
        let left = first.map(|due| due.saturating_duration_since(now) + SLACK);
        self.alarm.set(left).expect("a timer can be set to any time to come");
        true
    }
}

/// One timer, which can be moved at any time.
#[derive(Debug)]
pub(crate) struct Timer {
    queue: Arc<Queue>,
    place: usize,
    due: Instant,
}

impl Timer {
    fn new(queue: Arc<Queue>, due: Instant) -> Timer {
        let mut state = queue.lock();
        let place = state.free.pop().unwrap_or_else(|| {
            state.entries.push(Entry::default());
            state.entries.len() - 1
        });
        drop(state);
        queue.change(place, due);
        Timer { queue, place, due }
    }

    pub(crate) fn move_to(&mut self, due: Instant) {
        self.due = due;
        self.queue.change(self.place, due);
    }

    /// Waits until the timer is due. Cancel safe.
    pub(crate) async fn done(&mut self) {
        poll_fn(|context| self.poll_due(context)).await;
    }

    fn poll_due(&mut self, context: &Context<'_>) -> Poll<()> {
        if Instant::now() >= self.due {
            return Poll::Ready(());
        }
        let waker = &mut self.queue.lock().entries[self.place].waker;
        match waker {
            Some(waker) => waker.clone_from(context.waker()),
            None => *waker = Some(context.waker().clone()),
        }
        Poll::Pending
    }
}

impl AsyncTimer for Timer {
    fn reset(mut self: Pin<&mut Self>, due: Instant) {
        self.move_to(due);
    }

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        self.poll_due(context)
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        let mut state = self.queue.lock();
        // The kernel's timer stays as it is: usually the next timer is for the same time.
        state.set_due(self.place, None);
        state.entries[self.place].waker = None;
        state.free.push(self.place);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn timers_end_when_they_are_due_whichever_was_set_first() {
        let timers = Timers::start().expect("the kernel has timers");
        let start = Instant::now();
        let sleep = async |millis| {
            let due = start + Duration::from_millis(millis);
            timers.sleep_until(due).await;
            assert!(Instant::now() >= due);
        };
        let all = async {
            tokio::select! {
                () = sleep(3_600_000) => panic!("this one is not due"),
                _ = async { tokio::join!(sleep(60), sleep(0), sleep(20), sleep(40)) } => {}
            }
        };
        tokio::time::timeout(TIMEOUT, all).await.expect("all that are due end");
    }

    #[tokio::test]
    async fn a_timer_that_is_moved_ends_at_its_new_time() {
        let timers = Timers::start().expect("the kernel has timers");
        let start = Instant::now();
        for (from, to) in [(SLACK * 600_000, SLACK * 10), (SLACK * 20, SLACK * 40)] {
            let mut timer = timers.new_timer(start + from);
            let _ = poll_fn(|context| Poll::Ready(timer.as_mut().poll(context))).await;
            timer.as_mut().reset(start + to);
            let ends = poll_fn(|context| timer.as_mut().poll(context));
            tokio::time::timeout(TIMEOUT, ends).await.expect("it ends");
            assert!(start.elapsed() >= to);
        }
        assert_eq!(timers.queue.lock().free.len(), 1, "its place is used again");
    }
}
