//! The scheduler for fair shares, for calls that run as tasks on other threads: those of gRPC, JSON and HTTP.
//!
//! Their writes share one session, whose order the leader keeps. So they must wait here, before they get a number.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use raftctl_raft::Time;
use raftctl_replica::shares::{Contention, Limited, Scheduler, Ticket, Work};
use tokio::sync::oneshot;

use crate::principal::Principal;

/// Number of new calls after which those that have given up are dropped. The service bounds the others.
const SWEEP_EVERY: u64 = 16 * 1024;

pub struct Gate {
    started: Instant,
    /// Of all protocols. It has its own lock, because the event loop takes it too.
    contention: Mutex<Contention>,
    waiting: Mutex<Waiting>,
}

#[derive(Default)]
struct Waiting {
    scheduler: Scheduler<oneshot::Sender<Pass>>,
    arrivals: u64,
}

/// A part of the window of an identity, until this is dropped.
#[derive(Default)]
pub struct Pass {
    /// None without contention.
    held: Option<(Arc<Gate>, Ticket)>,
    answer_cost: Option<usize>,
}

impl Gate {
    pub(crate) fn new() -> Arc<Gate> {
        Arc::new(Gate { started: Instant::now(), contention: Mutex::default(), waiting: Mutex::default() })
    }

    /// Notes that the identity with this name uses the node.
    pub(crate) fn note_present(&self, name: Option<&str>) -> Limited {
        self.note_present_at(self.now(), name)
    }

    fn note_present_at(&self, now: Time, name: Option<&str>) -> Limited {
        let mut contention = self.contention.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(name) = name {
            contention.note(now, name);
        }
        contention.limited(now)
    }

    pub fn note_renewal(&self) {
        self.contention.lock().unwrap_or_else(PoisonError::into_inner).note_renewal(self.now());
    }

    /// Waits until the work may begin. Cancel safe.
    pub async fn enter(self: &Arc<Self>, principal: &Principal, work: Work) -> Pass {
        let now = self.now();
        if !work.is_among(self.note_present_at(now, Some(&principal.name))) {
            return Pass::default();
        }
        let pass = {
            let mut waiting = self.waiting();
            if let Some(ticket) = waiting.scheduler.try_begin(now, principal.identity(), work) {
                return Pass { held: Some((Arc::clone(self), ticket)), answer_cost: None };
            }
            let (sender, pass) = oneshot::channel();
            waiting.arrivals += 1;
            if waiting.arrivals.is_multiple_of(SWEEP_EVERY) {
                waiting.scheduler.retain(|sender| !sender.is_closed());
            }
            waiting.scheduler.push(principal.identity(), work, sender);
            pass
        };
        self.release(now);
        pass.await.expect("only calls that have given up are dropped")
    }

    fn release(self: &Arc<Self>, now: Time) {
        loop {
            // Sending may drop a pass, which takes the lock.
            let next = self.waiting().scheduler.pop(now);
            let Some((ticket, sender)) = next else { return };
            // Dropping the pass of each call that has given up would recurse as deep as the queue is long.
            if let Err(mut unwanted) = sender.send(Pass { held: Some((Arc::clone(self), ticket)), answer_cost: None }) {
                unwanted.end();
            }
        }
    }

    fn now(&self) -> Time {
        Time::default() + self.started.elapsed()
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Pass {
    /// Ends work that has succeeded, with an answer of this size.
    pub fn finish(mut self, answer_bytes: usize) {
        self.answer_cost = Some(answer_bytes);
    }

    fn end(&mut self) -> Option<(Arc<Gate>, Time)> {
        let (gate, ticket) = self.held.take()?;
        let now = gate.now();
        gate.waiting().scheduler.end(now, ticket, self.answer_cost);
        Some((gate, now))
    }
}

impl Drop for Pass {
    fn drop(&mut self) {
        if let Some((gate, now)) = self.end() {
            gate.release(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use core::task::{Context, Waker};

    use raftctl_observe::client_meter::ClientMeter;

    use super::*;

    #[test]
    fn a_full_window_stops_only_its_identity_and_calls_that_give_up_lose_no_room() {
        let meter = ClientMeter::default();
        let [shop, billing] = ["shop", "billing"].map(|name| Principal::new(meter.counter(name), name.into(), None));
        let gate = Gate::new();
        let context = &mut Context::from_waker(Waker::noop());
        let enter = |principal| Box::pin(gate.enter(principal, Work::write(1 << 20)));
        gate.note_present(Some("billing"));
        let first = enter(&shop).as_mut().poll(context);
        let mut later = [enter(&shop), enter(&shop), enter(&shop)];
        assert!(later.iter_mut().all(|call| call.as_mut().poll(context).is_pending()));
        assert!(enter(&billing).as_mut().poll(context).is_ready());
        let [before_its_turn, in_its_turn, mut last] = later;
        drop((before_its_turn, first, in_its_turn));
        assert!(last.as_mut().poll(context).is_ready());
    }
}
