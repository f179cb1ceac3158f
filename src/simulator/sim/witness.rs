//! The witness of a simulated pair of voters: an object that both can reach, and swap atomically (R141). Operators may
//! give the cluster another one (R148).
//!
//! It gives each request one answer, which only the process that asked can get. Either way may take long or fail: then
//! the node gives the request up, but the witness may still carry it out later, even when the process has ended.
//!
//! Its objects lie on a share. A machine on which that is not mounted has objects of its own at the same addresses.
//! `mishaps` has what operators do to it.

use core::time::Duration;
use std::collections::BTreeMap;
use std::path::Path;

use raftctl_raft::{Change, Config, Time, WitnessAnswer, WitnessId, WitnessRequest, WitnessState};
use raftctl_replica::Input;
use raftctl_storage::{layout, witness_seen};

use super::checkers::Checked;
use super::plan::{Plan, WitnessPlan};
use super::process::DIRECTORY;
use super::rng::SeededRng;
use super::world::{SimEvent, SimulatedCluster};

/// Random stream of the witness.
const PURPOSE_WITNESS: u64 = 14;

/// Address of the witness in the first configuration.
const FIRST_WITNESS: &str = "witness";

/// Number of earlier states to which an object can be restored.
const COPIES: usize = 4;

/// Stands for a time that never comes.
const NEVER: Time = Time(u64::MAX);

#[derive(Debug)]
pub(super) struct SimulatedWitness {
    plan: WitnessPlan,
    rng: SeededRng,
    /// The last states of each object, oldest first, by its address and the machine whose own disk has it, if any.
    objects: BTreeMap<(String, Option<usize>), Vec<WitnessState>>,
    /// Machines on which the share is not mounted, each with the end of that time.
    unmounted: BTreeMap<usize, Time>,
    /// Machines that cannot reach it, each with the end of that time.
    cut_off: BTreeMap<usize, Time>,
    slow_until: Time,
}

/// A planned event of the witness.
#[derive(Debug)]
pub(super) enum WitnessStep {
    /// A request reaches the witness. If it `is_given_up`, its node has got its answer from elsewhere.
    Asked { at: usize, incarnation: u64, named: (String, WitnessId), request: WitnessRequest, is_given_up: bool },
    Answered {
        at: usize,
        incarnation: u64,
        answer: WitnessAnswer,
        /// What the answer shows, and the witness that was asked.
        found: Option<Box<(WitnessState, (String, WitnessId))>>,
    },
}

impl SimulatedWitness {
    pub(super) fn of(plan: &Plan) -> Option<SimulatedWitness> {
        let witness = plan.witness.clone()?;
        let first = WitnessState { id: WitnessId(witness.has_id.into()), ..WitnessState::default() };
        Some(SimulatedWitness {
            plan: witness,
            rng: SeededRng::stream(plan.seed, PURPOSE_WITNESS),
            objects: BTreeMap::from([((FIRST_WITNESS.to_owned(), None), vec![first])]),
            unmounted: BTreeMap::new(),
            cut_off: BTreeMap::new(),
            slow_until: Time::default(),
        })
    }

    /// Adds the witness to the first configuration.
    pub(super) fn name_in(&self, first: &mut Config) {
        first.set_witness(FIRST_WITNESS, WitnessId(self.plan.has_id.into()));
    }

    /// What the share holds, if it has the object that `config` names.
    pub(super) fn named_by(&self, config: &Config) -> Option<&WitnessState> {
        let state = self.objects.get(&(config.witness()?.to_owned(), None))?.last()?;
        [WitnessId::NONE, state.id].contains(&config.witness_id()).then_some(state)
    }

    /// Where a machine finds the object with this address now.
    fn place(&self, at: usize, address: &str, now: Time) -> (String, Option<usize>) {
        (address.to_owned(), self.unmounted.get(&at).filter(|until| now < **until).map(|_| at))
    }

    fn write(&mut self, place: (String, Option<usize>), state: WitnessState) {
        let states = self.objects.entry(place).or_default();
        states.drain(..states.len().saturating_sub(COPIES));
        states.push(state);
    }

    pub(super) fn unmount(&mut self, at: usize, until: Time) {
        self.unmounted.insert(at, until);
    }

    /// Puts an earlier state of an object back on the share. Returns the state before, and the restored one.
    pub(super) fn restore(&mut self, address: &str) -> Option<(WitnessState, WitnessState)> {
        let place = (address.to_owned(), None);
        let (before, earlier) = self.objects.get(&place)?.split_last().filter(|(_, earlier)| !earlier.is_empty())?;
        let states = (*before, *self.rng.pick(earlier));
        self.write(place, states.1);
        Some(states)
    }

    fn reaches(&self, at: usize, now: Time) -> bool {
        self.cut_off.get(&at).is_none_or(|until| now >= *until)
    }

    fn latency(&mut self) -> Duration {
        let least = if self.plan.is_distant { self.plan.latency_max * 2 / 3 } else { Duration::from_micros(50) };
        self.rng.span(least, self.plan.latency_max)
    }

    /// Time until a request reaches the witness. Its node gives up after `timeout`.
    fn time_to_arrive(&mut self, now: Time, timeout: Duration) -> Duration {
        let latency = self.latency();
        if self.rng.happens(self.plan.late_per_million) {
            latency + self.rng.span(timeout, timeout * 20)
        } else if now < self.slow_until {
            latency + self.rng.span(Duration::ZERO, timeout)
        } else {
            latency
        }
    }

    /// Ends all faults. Only the machines `without` can no longer reach the witness.
    pub(super) fn calm(&mut self, without: &[usize]) {
        (self.plan.late_per_million, self.plan.lost_per_million) = (0, 0);
        if !self.plan.is_distant {
            self.plan.latency_max = Duration::from_millis(1);
        }
        self.unmounted.clear();
        self.slow_until = Time::default();
        self.cut_off = without.iter().map(|at| (*at, NEVER)).collect();
    }
}

impl SimulatedCluster {
    /// A node asks the witness. It gives up after an election timeout, or after two if the witness is distant.
    pub(super) fn ask_witness(&mut self, at: usize, request: WitnessRequest) {
        let (now, id, incarnation) = (self.now, self.machines[at].id, self.machines[at].incarnation);
        let process = self.machines[at].process.as_ref().expect("it has just asked");
        let named = named_by(process.replica.core().config()).expect("otherwise it would ask none");
        let witness = self.witness.as_mut().expect("nodes ask only the witness of their configuration");
        let timeout = self.plan.settings.election_timeout * if witness.plan.is_distant { 2 } else { 1 };
        let arrives = now + witness.time_to_arrive(now, timeout);
        let is_lost = !witness.reaches(at, now);
        let is_answer_lost = witness.rng.happens(witness.plan.lost_per_million);
        let is_given_up = is_lost || is_answer_lost || arrives >= now + timeout;
        self.trace.event(now, 10, id.0);
        self.trace.line(now, || format!("  {id} asks the witness: {request:?}"));
        if !is_lost {
            let step = WitnessStep::Asked { at, incarnation, named, request, is_given_up };
            self.queue.push(arrives, SimEvent::Witness(step));
        }
        if is_given_up {
            let step = WitnessStep::Answered { at, incarnation, answer: WitnessAnswer::Failed, found: None };
            self.queue.push(now + timeout, SimEvent::Witness(step));
        }
    }

    pub(super) fn step_witness(&mut self, step: WitnessStep) -> Checked {
        let now = self.now;
        match step {
            WitnessStep::Asked { at, incarnation, named, request, is_given_up } => {
                let answer = self.carry_out_on_witness(at, &named, request);
                let witness = self.witness.as_mut().expect("it was asked");
                let (latency, id) = (witness.latency(), self.machines[at].id);
                self.trace.line(now, || {
                    let late = if is_given_up { ", which that has given up" } else { "" };
                    format!("  the witness gets a request of {id}{late}: {request:?}, {answer:?}")
                });
                if !is_given_up {
                    let found = request.state_after(answer).map(|state| Box::new((state, named)));
                    let step = WitnessStep::Answered { at, incarnation, answer, found };
                    self.queue.push(now + latency, SimEvent::Witness(step));
                }
                Ok(())
            }
            WitnessStep::Answered { at, incarnation, answer, found } => {
                if self.process_of(at, incarnation).is_none() {
                    return Ok(());
                }
                if let Some(found) = found {
                    self.note_witness(at, &found.1, &found.0);
                }
                self.input(at, Input::WitnessAnswered(answer))
            }
        }
    }

    fn carry_out_on_witness(
        &mut self,
        at: usize,
        named: &(String, WitnessId),
        request: WitnessRequest,
    ) -> WitnessAnswer {
        let witness = self.witness.as_mut().expect("it was asked");
        let place = witness.place(at, &named.0, self.now);
        let found = witness.objects.get(&place).and_then(|states| states.last().copied());
        let Some(before) = found.filter(|_| witness.cut_off.get(&at) != Some(&NEVER)) else {
            return WitnessAnswer::Failed;
        };
        let mut after = before;
        let answer = after.carry_out(request);
        if answer == WitnessAnswer::Swapped {
            witness.write(place, after);
            self.note_swap(at, (&before, &after), self.machines[at].witness_seen.version_of(&named.0, named.1));
        }
        answer
    }

    /// A node notes a new version on its disk. If that fails, it goes on, as a real node does.
    fn note_witness(&mut self, at: usize, (address, id): &(String, WitnessId), state: &WitnessState) {
        let machine = &mut self.machines[at];
        if let Some(seen) = machine.witness_seen.after(address, *id, state).filter(|_| !machine.is_stuck)
            && witness_seen::note(&machine.disk, &layout::data_dir(Path::new(DIRECTORY)), &seen).is_ok()
        {
            machine.witness_seen = seen;
        }
    }

    /// A node that starts reads what it has noted.
    pub(super) fn recall_witness(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        let Some(process) = machine.process.as_mut().filter(|_| self.witness.is_some()) else { return };
        let noted = witness_seen::read(&machine.disk, &layout::data_dir(Path::new(DIRECTORY)));
        machine.witness_seen = noted.unwrap_or_default();
        process.inbox.push_back(Input::WitnessSeen(Box::new(machine.witness_seen.clone())));
    }

    /// A node reads the witness although its core has not asked for that.
    pub(super) fn check_witness(&mut self, at: usize) -> Checked {
        let process = self.machines[at].process.as_ref();
        let Some(named) = process.and_then(|process| named_by(process.replica.core().config())) else { return Ok(()) };
        let WitnessAnswer::Holds(state) = self.carry_out_on_witness(at, &named, WitnessRequest::Read) else {
            return Ok(());
        };
        self.note_witness(at, &named, &state);
        self.input(at, Input::WitnessSeen(Box::new(self.machines[at].witness_seen.clone())))
    }

    /// The leader creates an object, and returns the change that names it. It does not test whether the other voter sees
    /// the same share, as a real leader does: safety must not depend on that. `number` differs with each call.
    pub(super) fn create_witness(&mut self, leader: usize, number: u64) -> Change {
        let core = self.machines[leader].process.as_ref().expect("the leader runs").replica.core();
        let witness = self.witness.as_mut().expect("only worlds with a witness get another one");
        let has_id = core.config().allows_witness_id();
        let id = if has_id { WitnessId::drawn(witness.rng.roll()) } else { WitnessId::NONE };
        let address = if has_id && witness.rng.coin() { FIRST_WITNESS.to_owned() } else { format!("witness {number}") };
        witness.write(witness.place(leader, &address, self.now), core.first_witness_state(id));
        Change::NameWitness { address, id }
    }

    /// The witness is slow for a while, or one node or none can reach it.
    pub(super) fn strike_witness(&mut self, at: usize) {
        let (now, timeout) = (self.now, self.plan.settings.election_timeout);
        let until = now + self.fault_rng.span(timeout / 4, timeout * 12);
        let Some(witness) = &mut self.witness else { return };
        let what = match self.fault_rng.below(3) {
            0 => {
                witness.slow_until = until;
                "is slow".to_owned()
            }
            1 => {
                witness.cut_off.insert(at, until);
                format!("does not hear {}", self.machines[at].id)
            }
            _ => {
                witness.cut_off = (0..self.machines.len()).map(|at| (at, until)).collect();
                "hears nobody".to_owned()
            }
        };
        self.trace.line(now, || format!("✗ the witness {what}"));
        self.note_fault("witness", None, format_args!("the witness {what}"));
    }
}

fn named_by(config: &Config) -> Option<(String, WitnessId)> {
    Some((config.witness()?.to_owned(), config.witness_id()))
}
