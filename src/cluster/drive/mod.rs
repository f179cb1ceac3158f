//! The loop of all commands that change a cluster: observe, plan, check, ask, act, and observe again.
//!
//! `plan` makes the choices. `quorum` has the actions that go through the cluster's leader, and a `Backend` does the rest.
//! The tests drive this loop with a seeded model of all placements, whose sites fail.

pub mod quorum;

use std::time::Duration;

use raftctl_client::view::ClusterView;
use raftctl_diagnostic::Failure;

use crate::inventory::Placement;
use crate::operator::Operator;
use crate::plan::action::{Action, Change, Check, SiteAction, WorkstationAction};
use crate::plan::finding::{Question, Refusal, Warning};
use crate::plan::site::Route;
use crate::plan::witness::{NamedWitness, ReadWitness, WitnessContents};
use crate::plan::{self, Goal, Needs, Observed, Plan, releases};
use crate::work_error::WorkError;

/// Maximum number of plans for one goal. A recovery onto several platforms needs the most.
const ROUNDS_MAX: usize = 16;

/// The sites of a cluster, and the user who commands them. Pods have neither, and need only `Membership`.
pub trait Backend {
    fn placement(&self) -> Placement;

    /// A host that does not answer is an observation, not an error.
    fn observe(&self, needs: Needs) -> Result<Observed, Failure>;

    fn check(&self, check: &Check, round: &Round) -> Result<(), Failure>;

    /// Called before each action, also before those that the loop does itself.
    fn begin(&self, action: &Action) -> Result<(), Failure>;

    /// After an error, the outcome may be unknown.
    fn act(&self, action: &SiteAction) -> Result<(), WorkError>;

    fn act_on_workstation(&self, action: WorkstationAction) -> Result<(), Failure>;

    /// Reads the witness of a cluster that is to be replaced. Also returns a machine that reaches it, or else the reason
    /// why none does.
    fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String>;

    /// Closes that witness from that machine, or returns the reason why it may still be open.
    fn close_witness(&self, route: &Route, witness: &NamedWitness) -> Result<(), String>;

    /// Sends requests to the nodes.
    fn operator(&self) -> Result<Box<dyn Operator + '_>, Failure>;

    /// Whether a node names a leader within this time.
    fn knows_leader(&self, timeout: Duration) -> Result<bool, Failure>;

    fn is_interrupted(&self) -> bool;

    /// Fails if the user does not agree.
    fn confirm(&self, questions: &[Question]) -> Result<(), Failure>;

    /// Whether `confirm` waits for a person, during which hosts may return.
    fn prompts(&self) -> bool {
        false
    }

    fn report(&self, event: Event<'_>);

    /// Shows the progress of this many actions, until the result is dropped. Each call of it counts one as done.
    fn show_progress(&self, _action_count: usize) -> Box<dyn Fn()> {
        Box::new(|| {})
    }
}

pub enum Event<'a> {
    /// This plan is about to be checked and carried out.
    Planned(&'a Plan),
    Warning(&'a Warning),
    /// The status at the end of a wait for health.
    Status(&'a ClusterView),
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
pub enum Halt {
    Refused(Box<Refusal>),
    /// An observation or a check has failed, or the user has not agreed.
    Hindered(Box<Failure>),
    Failed {
        action: Box<Action>,
        error: Box<WorkError>,
    },
    /// An upgrade has failed for this `cause`. `rollback` has the reason if that has stopped, too.
    RolledBack {
        cause: Box<Halt>,
        rollback: Option<Box<Halt>>,
    },
}

impl From<Refusal> for Halt {
    fn from(refusal: Refusal) -> Halt {
        Halt::Refused(Box::new(refusal))
    }
}

fn hindered(error: Failure) -> Halt {
    Halt::Hindered(Box::new(error))
}

/// One run of a command.
#[derive(Debug)]
pub struct Driver {
    pub goal: Goal,
    pub done: Vec<Action>,
    agreed: Vec<Question>,
    passed: Vec<Check>,
    warned: Vec<Warning>,
}

impl Driver {
    pub fn new(goal: Goal) -> Driver {
        Driver { goal, done: Vec::new(), agreed: Vec::new(), passed: Vec::new(), warned: Vec::new() }
    }

    /// Observes and plans. This changes nothing.
    ///
    /// # Errors
    /// There is no plan.
    pub fn look(&self, backend: &dyn Backend) -> Result<Round, Halt> {
        let mut observed =
            backend.observe(plan::needs(&self.goal, backend.placement().policy(), &self.done)).map_err(hindered)?;
        if plan::replaces_damaged(&self.goal, &observed, &self.done) {
            quorum::add_damaged(backend, &mut observed).map_err(hindered)?;
        }
        for named in plan::witnesses_to_read(&self.goal, &observed, &self.done) {
            let found = backend.read_witness(&named);
            observed.remains.witnesses.push(ReadWitness { named, found });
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
    pub fn check(&mut self, backend: &dyn Backend, round: &Round) -> Result<(), Halt> {
        round.plan.refusal.clone().map_or(Ok(()), Err)?;
        if let Some(except) = &round.plan.needs_health_except {
            quorum::check_health(backend, except)?;
        }
        for check in &round.plan.checks {
            // Probes take time, and nothing that a plan does makes them fail.
            let is_lasting = match check {
                Check::Sites(readiness) => !readiness.demands.is_empty(),
                Check::Store { .. } => true,
                Check::BackupSurvives | Check::BackupFile { .. } | Check::Replacement { .. } => false,
            };
            if !(is_lasting && self.passed.contains(check)) {
                backend.check(check, round).map_err(hindered)?;
                self.passed.push(check.clone());
            }
        }
        Ok(())
    }

    /// Carries out a round, and those that follow from it. Returns the last one.
    ///
    /// # Errors
    /// The goal was not reached. The same command continues from there, or refuses.
    pub fn run(&mut self, backend: &dyn Backend, mut round: Round) -> Result<Round, Halt> {
        for _ in 0..ROUNDS_MAX {
            backend.report(Event::Planned(&round.plan));
            self.warn(backend, &round.plan.warnings);
            self.check(backend, &round)?;
            let asked = self.ask(backend, &round.plan.questions)?;
            if backend.prompts() && asked.iter().any(|question| matches!(question, Question::Recover { .. })) {
                // The lost machines may have finished booting.
                round = self.look(backend)?;
                continue;
            }
            // The store may have changed while the user was thinking.
            let mut decisions = round.plan.checks.iter().filter(|check| matches!(check, Check::Replacement { .. }));
            if !asked.is_empty() {
                decisions.try_for_each(|check| backend.check(check, &round)).map_err(hindered)?;
            }
            match self.act(backend, &round.plan.actions) {
                Ok(Some(next)) => round = next,
                Ok(None) => return Ok(round),
                Err(halt) if self.is_binary_bad(&round, &halt) => return Err(self.roll_back(backend, halt)),
                Err(halt) => return Err(halt),
            }
        }
        Err(Refusal::NotSettling.into())
    }

    /// `look`, then `run`.
    pub fn reach(&mut self, backend: &dyn Backend) -> Result<Round, Halt> {
        let round = self.look(backend)?;
        self.run(backend, round)
    }

    fn warn(&mut self, backend: &dyn Backend, warnings: &[Warning]) {
        for warning in warnings {
            if !self.warned.contains(warning) {
                backend.report(Event::Warning(warning));
                self.warned.push(warning.clone());
            }
        }
    }

    /// Returns the questions that were new.
    fn ask(&mut self, backend: &dyn Backend, questions: &[Question]) -> Result<Vec<Question>, Halt> {
        let new: Vec<Question> = questions.iter().filter(|question| !self.agreed.contains(question)).cloned().collect();
        if !new.is_empty() {
            backend.confirm(&new).map_err(hindered)?;
        }
        self.agreed.extend_from_slice(&new);
        Ok(new)
    }

    /// Does the actions up to the first `Observe`, and returns the round that begins there.
    fn act(&mut self, backend: &dyn Backend, actions: &[Action]) -> Result<Option<Round>, Halt> {
        let action_count = actions.iter().take_while(|action| **action != Action::Observe).count();
        let count_action = backend.show_progress(action_count);
        for action in actions {
            let failed = |error| Halt::Failed { action: Box::new(action.clone()), error: Box::new(error) };
            if backend.is_interrupted() && !self.completes_removal(action) {
                return Err(failed(WorkError::Interrupted));
            }
            backend.begin(action).map_err(|failure| failed(failure.into()))?;
            let result = match action {
                Action::Observe => Ok(()),
                Action::Await(condition) => quorum::wait(backend, condition),
                Action::Permit(route) => quorum::permit(backend, &route.node),
                Action::Roll { starts, outage } => quorum::roll(backend, starts, *outage),
                Action::Change { change, leaving } => quorum::change(backend, change, leaving),
                Action::HandOver => quorum::hand_over(backend),
                Action::CloseWitness { route, witness } => {
                    if let Err(cause) = backend.close_witness(route, witness) {
                        self.ask(backend, &[Question::LeaveWitnessOpen { witness: witness.clone(), cause }])?;
                    }
                    Ok(())
                }
                Action::Site(action) => backend.act(action),
                Action::Workstation(action) => backend.act_on_workstation(*action).map_err(WorkError::from),
            };
            result.map_err(failed)?;
            self.done.push(action.clone());
            count_action();
            if *action == Action::Observe {
                return self.look(backend).map(Some);
            }
        }
        Ok(None)
    }

    /// A local node that has left is in no later plan, so only this action can retire its directory.
    fn completes_removal(&self, action: &Action) -> bool {
        let has_removed = matches!(self.done.last(), Some(Action::Change { change: Change::Remove(_), .. }));
        has_removed && matches!(action, Action::Site(SiteAction::Retire { .. }))
    }

    fn is_binary_bad(&self, round: &Round, halt: &Halt) -> bool {
        let (Goal::Upgraded, Halt::Failed { action, error }) = (&self.goal, halt) else { return false };
        error.has_node_failed() && releases::tries_binary(&round.observed, action)
    }

    fn roll_back(&self, backend: &dyn Backend, cause: Halt) -> Halt {
        backend.report(Event::RollingBack);
        let rollback = match Driver::new(Goal::RolledBack { is_automatic: true }).reach(backend) {
            Ok(round) => round.plan.shortfall.map(Halt::from),
            Err(halt) => Some(halt),
        };
        Halt::RolledBack { cause: Box::new(cause), rollback: rollback.map(Box::new) }
    }
}

#[cfg(test)]
mod tests;
