//! The loop of all commands that change a cluster: observe, plan, check, ask, act, and observe again.
//!
//! `plan` makes the choices. `quorum` has the actions that go through the cluster's leader, and `Machines` does the rest.
//! The tests drive this loop with a seeded model of hosts that fail.

pub mod quorum;

use std::time::Duration;

use raftctl_client::view::ClusterReport;

use crate::operator::Operator;
use crate::plan::action::{Action, Check};
use crate::plan::finding::{Question, Refusal, Warning};
use crate::plan::site::Route;
use crate::plan::witness::{NamedWitness, ReadWitness, WitnessContents};
use crate::plan::{self, Goal, Needs, Observed, Plan, releases};
use crate::work_error::WorkError;

/// Maximum number of plans for one goal. A recovery onto several platforms needs the most.
const ROUNDS_MAX: usize = 16;

/// The machines of a cluster, and the user who commands them.
pub trait Machines {
    type Error;

    /// # Errors
    /// Nothing can be observed. A host that does not answer is an observation, not an error.
    fn observe(&self, needs: Needs) -> Result<Observed, Self::Error>;

    /// # Errors
    /// The condition does not hold.
    fn check(&self, check: &Check, round: &Round) -> Result<(), Self::Error>;

    /// Does an action that needs no leader.
    ///
    /// # Errors
    /// It has failed, or its outcome is unknown.
    fn act(&self, action: &Action) -> Result<(), WorkError<Self::Error>>;

    /// Reads the witness of a cluster that is to be replaced. Also returns a machine that reaches it, or else the reason
    /// why none does.
    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String>;

    /// Closes that witness from that machine, or returns the reason why it may still be open.
    fn close_witness(&self, route: &Route, witness: &NamedWitness) -> Result<(), String>;

    /// # Errors
    /// No request can be sent to the nodes.
    fn operator(&self) -> Result<impl Operator<Error = Self::Error>, Self::Error>;

    /// Whether a node names a leader within this time.
    ///
    /// # Errors
    /// No request can be sent to the nodes.
    fn knows_leader(&self, timeout: Duration) -> Result<bool, Self::Error>;

    /// Whether a request that has failed with this error is certain to have no effect.
    fn is_refusal(&self, error: &Self::Error) -> bool;

    fn is_interrupted(&self) -> bool;

    /// # Errors
    /// The user does not agree.
    fn confirm(&self, questions: &[Question]) -> Result<(), Self::Error>;

    /// Whether `confirm` waits for a person, during which hosts may return.
    fn prompts(&self) -> bool {
        false
    }

    fn report(&self, event: Event<'_>);
}

pub enum Event<'a> {
    /// This plan is about to be checked and carried out.
    Planned(&'a Plan),
    Warning(&'a Warning),
    Begun(&'a Action),
    /// The status at the end of a wait for health.
    Status(&'a ClusterReport),
    /// A node has failed with the new binary, so the goal is now a rollback.
    RollingBack,
}

/// An observation, and the plan for it. A preview prints the first round.
#[derive(Debug)]
pub struct Round {
    pub observed: Observed,
    pub plan: Plan,
}

/// Why a command has stopped before its goal.
#[derive(Debug)]
pub enum Halt<E> {
    Refused(Box<Refusal>),
    /// An observation or a check has failed, or the user has not agreed.
    Hindered(Box<E>),
    Failed {
        action: Box<Action>,
        error: Box<WorkError<E>>,
    },
    /// An upgrade has failed for this `cause`. `rollback` has the reason if that has stopped, too.
    RolledBack {
        cause: Box<Halt<E>>,
        rollback: Option<Box<Halt<E>>>,
    },
}

impl<E> From<Refusal> for Halt<E> {
    fn from(refusal: Refusal) -> Halt<E> {
        Halt::Refused(Box::new(refusal))
    }
}

fn hindered<E>(error: E) -> Halt<E> {
    Halt::Hindered(Box::new(error))
}

/// One run of a command.
#[derive(Debug)]
pub struct Driver {
    pub goal: Goal,
    pub done: Vec<Action>,
    /// The nodes on this machine that have joined.
    pub joined: Vec<String>,
    agreed: Vec<Question>,
    passed: Vec<Check>,
    warned: Vec<Warning>,
}

impl Driver {
    pub fn new(goal: Goal) -> Driver {
        Driver {
            goal,
            done: Vec::new(),
            joined: Vec::new(),
            agreed: Vec::new(),
            passed: Vec::new(),
            warned: Vec::new(),
        }
    }

    /// Observes and plans. This changes nothing.
    ///
    /// # Errors
    /// There is no plan.
    pub fn look<M: Machines>(&self, machines: &M) -> Result<Round, Halt<M::Error>> {
        let mut observed = machines.observe(plan::needs(&self.goal, &self.done)).map_err(hindered)?;
        for named in plan::witnesses_to_read(&self.goal, &observed, &self.done) {
            let found = machines.read_witness(&named);
            observed.remains_mut().witnesses.push(ReadWitness { named, found });
        }
        let plan = plan::plan(&self.goal, &observed, &self.done);
        #[cfg(test)]
        let plan = tests::with_planted_mistake(self, &observed, plan);
        Ok(Round { observed, plan: plan? })
    }

    /// Checks whether a plan may begin. This changes nothing.
    ///
    /// # Errors
    /// It would be refused.
    pub fn check<M: Machines>(&mut self, machines: &M, round: &Round) -> Result<(), Halt<M::Error>> {
        round.plan.refusal.clone().map_or(Ok(()), Err)?;
        for check in &round.plan.checks {
            match check {
                Check::Healthy { except } => quorum::check_health(machines, except)?,
                // Probes take time, and nothing that a plan does makes them fail.
                Check::Hosts(_) | Check::Store { .. } | Check::ArchiveNotNewer { .. }
                    if self.passed.contains(check) => {}
                _ => machines.check(check, round).map_err(hindered)?,
            }
            self.passed.push(check.clone());
        }
        Ok(())
    }

    /// Carries out a round, and those that follow from it. Returns the last one.
    ///
    /// # Errors
    /// The goal was not reached. The same command continues from there, or refuses.
    pub fn run<M: Machines>(&mut self, machines: &M, mut round: Round) -> Result<Round, Halt<M::Error>> {
        for _ in 0..ROUNDS_MAX {
            machines.report(Event::Planned(&round.plan));
            self.warn(machines, &round.plan.warnings);
            self.check(machines, &round)?;
            let asked = self.ask(machines, &round.plan.questions)?;
            if machines.prompts() && asked.iter().any(|question| matches!(question, Question::Recover { .. })) {
                // The lost machines may have finished booting.
                round = self.look(machines)?;
                continue;
            }
            match self.act(machines, &round.plan.actions) {
                Ok(Some(next)) => round = next,
                Ok(None) => return Ok(round),
                Err(halt) if self.is_binary_bad(&round, &halt) => return Err(self.roll_back(machines, halt)),
                Err(halt) => return Err(halt),
            }
        }
        Err(Refusal::NotSettling.into())
    }

    /// `look`, then `run`.
    ///
    /// # Errors
    /// As `run`.
    pub fn reach<M: Machines>(&mut self, machines: &M) -> Result<Round, Halt<M::Error>> {
        let round = self.look(machines)?;
        self.run(machines, round)
    }

    /// Goes on with actions that the caller has taken from the end of a round, before it gave that to `run`. Returns the
    /// last round, if there was another one.
    ///
    /// # Errors
    /// As `run`.
    pub fn resume<M: Machines>(&mut self, machines: &M, actions: &[Action]) -> Result<Option<Round>, Halt<M::Error>> {
        self.act(machines, actions)?.map(|round| self.run(machines, round)).transpose()
    }

    fn warn(&mut self, machines: &impl Machines, warnings: &[Warning]) {
        for warning in warnings {
            if !self.warned.contains(warning) {
                machines.report(Event::Warning(warning));
                self.warned.push(warning.clone());
            }
        }
    }

    /// Returns the questions that were new.
    fn ask<M: Machines>(&mut self, machines: &M, questions: &[Question]) -> Result<Vec<Question>, Halt<M::Error>> {
        let new: Vec<Question> = questions.iter().filter(|question| !self.agreed.contains(question)).cloned().collect();
        if !new.is_empty() {
            machines.confirm(&new).map_err(hindered)?;
        }
        self.agreed.extend_from_slice(&new);
        Ok(new)
    }

    /// Does the actions up to the first `Observe`, and returns the round that begins there.
    fn act<M: Machines>(&mut self, machines: &M, actions: &[Action]) -> Result<Option<Round>, Halt<M::Error>> {
        for action in actions {
            let failed = |error| Halt::Failed { action: Box::new(action.clone()), error: Box::new(error) };
            if machines.is_interrupted() {
                return Err(failed(WorkError::Interrupted));
            }
            machines.report(Event::Begun(action));
            let result = match action {
                Action::Observe => Ok(()),
                Action::Await(condition) => quorum::wait(machines, condition),
                Action::Permit(route) => quorum::permit(machines, &route.node),
                Action::Roll { starts, outage } => quorum::roll(machines, starts, *outage),
                Action::Change { step, leaving, purge } => {
                    quorum::change(machines, step, leaving, *purge).map(|joined| self.joined.extend(joined))
                }
                Action::CloseWitness { route, witness } => {
                    if let Err(cause) = machines.close_witness(route, witness) {
                        self.ask(machines, &[Question::LeaveWitnessOpen { address: witness.address.clone(), cause }])?;
                    }
                    Ok(())
                }
                _ => machines.act(action),
            };
            result.map_err(failed)?;
            self.done.push(action.clone());
            if *action == Action::Observe {
                return self.look(machines).map(Some);
            }
        }
        Ok(None)
    }

    fn is_binary_bad<E>(&self, round: &Round, halt: &Halt<E>) -> bool {
        match (&self.goal, &round.observed, halt) {
            (Goal::Upgraded, Observed::Hosts(hosts), Halt::Failed { action, error }) => {
                error.has_node_failed() && releases::tries_binary(hosts, action)
            }
            _ => false,
        }
    }

    fn roll_back<M: Machines>(&self, machines: &M, cause: Halt<M::Error>) -> Halt<M::Error> {
        machines.report(Event::RollingBack);
        let rollback = match Driver::new(Goal::RolledBack { is_automatic: true }).reach(machines) {
            Ok(round) => round.plan.shortfall.map(Halt::from),
            Err(halt) => Some(halt),
        };
        Halt::RolledBack { cause: Box::new(cause), rollback: rollback.map(Box::new) }
    }
}

#[cfg(test)]
mod tests;
