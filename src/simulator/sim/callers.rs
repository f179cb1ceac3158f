//! Clients that call the user's program. Each has a session, so a call is repeated until it has an answer or
//! `CALL_TIMEOUT` has passed.

use core::time::Duration;
use std::collections::BTreeMap;

use bytes::BytesMut;
use raftctl_kv::api::{Answer, RequestBody};
use raftctl_kv::codec::entry::{encode_store_request, unpack_response};
use raftctl_kv::state_machine::{ProgramAnswer, StoreRequest, StoreResponse};
use raftctl_router::Completion;

use super::checkers::{Checked, hold};
use super::client_links::ClientLinks;
use super::programs::{Fate, call_bytes};
use super::recover::Phase;
use super::rng::SeededRng;
use super::world::{SimEvent, SimulatedCluster};

/// Number of callers, and mean pause between two calls.
const COUNT: usize = 4;
const PAUSE: Duration = Duration::from_millis(150);

/// Mean pause between calls once the faults are over. Callers go on until all copies of the program are equal, because
/// nodes recognize a wrong copy only by its answers.
const QUIET_PAUSE: Duration = Duration::from_secs(2);

/// Longest wait for the answer to a call.
const CALL_TIMEOUT: Duration = Duration::from_secs(40);

#[derive(Debug)]
pub(super) struct Callers {
    /// Number of calls without an answer.
    open: usize,
    next_number: u64,
    /// Answers that callers got, by the number of the call.
    answers: BTreeMap<u64, Option<ProgramAnswer>>,
}

impl Callers {
    /// Lowest client number of a caller.
    pub(super) const FIRST: usize = 2_000;

    pub(super) fn new(nodes: usize, links: &mut ClientLinks, rng: &mut SeededRng) -> Callers {
        for client in Callers::FIRST..Callers::FIRST + COUNT {
            links.add(client, nodes, None, rng);
            links.router(client).open_session();
        }
        Callers { open: 0, next_number: 1, answers: BTreeMap::new() }
    }

    /// Whether this is the number of a caller.
    pub(super) fn is_caller(client: usize) -> bool {
        client >= Callers::FIRST
    }

    pub(super) fn are_idle(&self) -> bool {
        self.open == 0
    }

    /// Compares the answers that callers got with the calls that took effect. `run` has the numbers of these calls, in
    /// order.
    pub(super) fn check(&self, run: &[u64], has_wrong_copies: bool) -> Checked {
        let place: BTreeMap<u64, usize> = run.iter().enumerate().map(|(at, number)| (*number, at + 1)).collect();
        for (number, answer) in &self.answers {
            let found = place.get(number);
            match answer {
                Some(ProgramAnswer::Skipped(_)) => {
                    hold(found.is_none(), "R138 skipped calls", || format!("call {number} was skipped, but it ran"))?;
                }
                Some(ProgramAnswer::Done(answer)) if !has_wrong_copies => {
                    let expected = found.map(ToString::to_string);
                    let text = String::from_utf8_lossy(answer);
                    hold(expected.as_deref() == Some(&*text), "R138 answered calls", || {
                        format!("call {number} was answered with {text}, but its result is {expected:?}")
                    })?;
                }
                _ => hold(found.is_some(), "R138 answered calls", || {
                    format!("call {number} was answered, but it is lost")
                })?,
            }
        }
        Ok(())
    }
}

impl SimulatedCluster {
    pub(super) fn plan_callers(&mut self) {
        for number in 0..COUNT {
            self.queue.push(self.now + PAUSE, SimEvent::ClientActs { client: Callers::FIRST + number });
        }
    }

    pub(super) fn caller_acts(&mut self, client: usize) -> Checked {
        let (now, nodes, is_quiet) = (self.now, self.plan.nodes, self.clients.are_quiet);
        // A log that grows would keep nodes behind bad links from catching up.
        let is_over = matches!(self.phase, Phase::Converging { .. })
            || is_quiet && self.have_same_programs(&(0..self.machines.len()).collect::<Vec<_>>());
        let Some(programs) = &mut self.programs else { return Ok(()) };
        if is_over {
            self.queue.push(now + QUIET_PAUSE, SimEvent::ClientActs { client });
            return Ok(());
        }
        let fate = if is_quiet { Fate::Fine } else { programs.fate(nodes) };
        let number = programs.callers.next_number;
        programs.callers.next_number += 1;
        programs.callers.open += 1;
        let mut bytes = BytesMut::new();
        encode_store_request(&StoreRequest::Call { call: call_bytes(number, fate) }, &mut bytes);
        self.call(client, number, RequestBody::Write(bytes.freeze()), None, CALL_TIMEOUT)
    }

    pub(super) fn caller_hears(&mut self, client: usize, completion: Completion) {
        let pause = if self.clients.are_quiet { QUIET_PAUSE } else { PAUSE };
        let Some(programs) = &mut self.programs else { return };
        programs.callers.open -= 1;
        if let Ok(Answer::Written { outcome, .. }) = completion.result.map(|reply| reply.answer)
            && let Ok(Ok(StoreResponse::Called { answer })) = unpack_response(outcome)
        {
            programs.callers.answers.insert(completion.token, answer);
        }
        let pause = programs.rng.around(pause);
        self.queue.push(self.now + pause, SimEvent::ClientActs { client });
    }
}
