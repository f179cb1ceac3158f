//! Decides what a command does to a cluster. This module is pure: values go in, and a plan comes out.
//!
//! A plan depends on the goal, on what was observed, and on the actions that the command has done. A preview prints the
//! plan, and `drive` carries it out. An interrupted command leaves no notes for its successor, which observes again.
//!
//! There is one planner for all placements, and `policy` has every rule by which their plans differ. `comparison`
//! compares what was `observed` with a cluster file, and finds `steps`. `changes` turns steps into actions, for a `file`,
//! a number of voters, or `pods`. `creation`, `processes`, `recovery` and `releases` plan the other goals, and
//! `replacement` has the safety rules of all plans that replace a cluster.

pub mod action;
pub mod addresses;
mod backup;
mod changes;
pub mod comparison;
mod counted;
mod creation;
pub mod damaged;
pub mod differences;
mod file;
pub mod finding;
pub mod observed;
pub mod old_nodes;
pub mod order;
pub mod pods;
pub mod policy;
pub mod processes;
pub mod readiness;
mod recovery;
pub mod releases;
pub mod remains;
pub mod replacement;
pub mod safety;
pub mod site;
pub mod steps;
pub mod survey;
pub mod volumes;
pub mod witness;

use raftctl_inspect::outline::Outline;
use raftctl_raft::{ClusterId, NodeId};

use self::action::{Action, Check, Origin, SiteAction};
use self::finding::{Question, Refusal, Warning};
pub use self::observed::Observed;
use self::pods::PodGoal;
use self::policy::Policy;
use self::site::{Route, Site, SiteState};
use self::steps::{Description, Steps};
use self::witness::NamedWitness;
use crate::record::FlatSettings;

/// The state that a command wants. An empty list of names means all nodes.
#[derive(Clone, Debug)]
pub enum Goal {
    File(Box<FileGoal>),
    Voters {
        count: usize,
        purge: bool,
    },
    Running(Vec<String>),
    Stopped(Vec<String>),
    Restarted {
        names: Vec<String>,
        is_rolling: bool,
    },
    Purged,
    Upgraded,
    /// `is_automatic`: a node has failed with the new binary.
    RolledBack {
        is_automatic: bool,
    },
    Finished,
    Recovered(Box<Description>),
    Pods(PodGoal),
}

/// The cluster matches a description, and all its nodes run.
#[derive(Clone, Debug)]
pub struct FileGoal {
    pub description: Description,
    /// Whether the data of removed nodes is deleted.
    pub purge: bool,
    /// Whether a local cluster that belongs to another file takes this one.
    pub adopts: bool,
    /// The backup with which a new cluster begins.
    pub backup: Option<BackupFacts>,
}

#[derive(Clone, Debug)]
pub struct BackupFacts {
    pub cluster_id: ClusterId,
    pub outline: Outline,
    pub voter_sets: Vec<Vec<(NodeId, String)>>,
    pub witness: Option<NamedWitness>,
    pub digest: String,
    pub settings: FlatSettings,
    /// The clusters whose successor the new one is, the newest last.
    pub predecessors: Vec<ClusterId>,
}

/// The costly observations that the next plan needs.
#[derive(Clone, Copy, Debug, Default)]
pub struct Needs {
    pub leader: Option<Patience>,
    /// The binary that this command would install on each host.
    pub offers: bool,
    /// The extent of each node's log.
    pub logs: bool,
    /// The same, but only for the nodes of replaced clusters.
    pub old_logs: bool,
    /// Whether the running nodes are part of a working majority.
    pub majority: bool,
    /// Whether the cluster of the context answers, if no known host has a node.
    pub moved: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patience {
    /// The plan can do without a leader.
    Brief,
    Full,
}

#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The actions after an `Observe` are a forecast. The next plan replaces them.
    pub actions: Vec<Action>,
    /// What must hold before the first action, and only the machines can tell.
    pub checks: Vec<Check>,
    /// The cluster must be writable first, and all members must answer, except perhaps these.
    pub needs_health_except: Option<Vec<String>>,
    /// Why the actions must not begin. A preview still shows them.
    pub refusal: Option<Refusal>,
    pub questions: Vec<Question>,
    /// Questions that wait until a leader has confirmed their reasons.
    pub later_questions: Vec<Question>,
    /// What the user should know before the first action.
    pub warnings: Vec<Warning>,
    /// What is still true after the last action.
    pub remarks: Vec<Warning>,
    /// What the forecast cannot know.
    pub unknowns: Vec<Warning>,
    /// Why the actions do not reach the whole goal.
    pub shortfall: Option<Refusal>,
    /// The nodes whose services the actions take over, or install again.
    pub services: Vec<Route>,
    /// The comparison with the cluster file.
    pub steps: Steps,
}

/// Plans the way to a goal. `done` has the actions of this command so far.
///
/// # Errors
/// There is no way, or too little is known to find one.
pub fn plan(goal: &Goal, observed: &Observed, done: &[Action]) -> Result<Plan, Refusal> {
    observed.refuse_conflict()?;
    let Policy { shares_machine, has_services, file_wins, .. } = observed.policy();
    let mut plan = match goal {
        Goal::Pods(goal) if file_wins => pods::plan(goal, observed).map(Plan::from).map_err(Refusal::from),
        _ if file_wins => Err(Refusal::WrongPlacement),
        Goal::File(goal) => match observed.require_all() {
            Ok(()) => {
                file::plan(goal, observed, done).map(|plan| backup::for_file(plan, &goal.description, observed, done))
            }
            Err(refusal) => old_nodes::disable_despite(refusal, observed),
        },
        Goal::Voters { count, purge } if shares_machine => changes::scale(*count, *purge, observed),
        Goal::Running(names) => processes::start(observed, names, done),
        Goal::Stopped(names) if names.is_empty() => processes::stop_all(observed),
        Goal::Stopped(names) => processes::stop(observed, names),
        Goal::Restarted { names, is_rolling } => processes::restart(observed, names, *is_rolling, done),
        Goal::Purged => processes::purge(observed),
        Goal::Upgraded if has_services => releases::upgrade(observed, done),
        Goal::RolledBack { is_automatic } if has_services => releases::roll_back(observed, *is_automatic, done),
        Goal::Finished if has_services => releases::finish(observed, done),
        Goal::Recovered(description) if has_services => recovery::plan(description, observed, done),
        Goal::Pods(_)
        | Goal::Voters { .. }
        | Goal::Upgraded
        | Goal::RolledBack { .. }
        | Goal::Finished
        | Goal::Recovered(_) => Err(Refusal::WrongPlacement),
    }?;
    plan.warnings.extend(old_nodes::warnings(observed));
    Ok(plan)
}

/// What the next plan for this goal has to know.
pub fn needs(goal: &Goal, policy: Policy, done: &[Action]) -> Needs {
    let leader = Some(if has_waited(done) { Patience::Full } else { Patience::Brief });
    let is_old = !has_created(done);
    match goal {
        Goal::File(goal) => Needs {
            leader,
            offers: true,
            logs: is_old && goal.description.is_fresh,
            old_logs: true,
            ..Needs::default()
        },
        Goal::Recovered(_) => {
            let is_undecided = is_old && !has_waited(done);
            Needs { leader, offers: true, logs: is_undecided, old_logs: true, majority: is_undecided, moved: false }
        }
        Goal::Running(_) if done.is_empty() => Needs::default(),
        Goal::Stopped(_) | Goal::Restarted { .. } | Goal::Purged if policy.may_break_majority => Needs::default(),
        Goal::Running(_) | Goal::Stopped(_) | Goal::Restarted { .. } | Goal::Purged => {
            Needs { leader: Some(Patience::Brief), moved: matches!(goal, Goal::Purged), ..Needs::default() }
        }
        Goal::Upgraded => Needs { leader: Some(Patience::Full), offers: true, ..Needs::default() },
        Goal::Voters { .. } | Goal::RolledBack { .. } | Goal::Finished | Goal::Pods(_) => {
            Needs { leader: Some(Patience::Full), ..Needs::default() }
        }
    }
}

/// The witnesses that must be read before the next plan, because that may replace their cluster.
pub fn witnesses_to_read(goal: &Goal, observed: &Observed, done: &[Action]) -> Vec<NamedWitness> {
    match goal {
        _ if !needs(goal, observed.policy(), done).logs => Vec::new(),
        Goal::File(goal) => creation::witnesses(goal, observed),
        _ => recovery::witnesses(observed),
    }
}

/// Whether the next plan replaces running nodes that have given up their repair, so that they must be asked.
pub fn replaces_damaged(goal: &Goal, observed: &Observed, done: &[Action]) -> bool {
    // Elsewhere another plan follows once there is a leader.
    let may_be_last = observed.leader.is_ok() || observed.policy().starts_without_leader && observed.is_any_running();
    let continues = |description: &Description| !description.is_fresh || observed.files().is_creating;
    goal.description().is_some_and(continues) && may_be_last && !has_created(done)
}

/// Whether these actions create a cluster.
pub fn has_created(actions: &[Action]) -> bool {
    actions.iter().filter_map(Action::new_node).any(|new| !matches!(new.origin, Origin::Join { .. }))
}

fn has_waited(done: &[Action]) -> bool {
    done.iter().any(|action| matches!(action, Action::Await(_)))
}

impl Goal {
    /// Whether the data of removed nodes is deleted.
    pub fn purges(&self) -> bool {
        match self {
            Goal::File(goal) => goal.purge,
            Goal::Voters { purge, .. } => *purge,
            _ => false,
        }
    }

    /// The nodes that the goal is about; empty for all.
    pub fn names(&self) -> &[String] {
        match self {
            Goal::Running(names) | Goal::Stopped(names) | Goal::Restarted { names, .. } => names,
            _ => &[],
        }
    }

    /// The description that the cluster has to match, if the goal is a cluster file.
    pub fn description(&self) -> Option<&Description> {
        if let Goal::File(goal) = self { Some(&goal.description) } else { None }
    }
}

impl Plan {
    /// The warnings of a preview. It lists all differences anyway.
    pub fn findings_of_preview(&self) -> impl Iterator<Item = &Warning> {
        let all = self.unknowns.iter().chain(&self.warnings).chain(&self.remarks);
        all.filter(|warning| !matches!(warning, Warning::NotInForce(_)))
    }

    /// The questions now and later, for a preview.
    pub fn all_questions(&self) -> Vec<Question> {
        [&self.questions[..], &self.later_questions].concat()
    }

    /// The question before this witness is closed.
    pub fn question_about(&self, witness: &NamedWitness) -> Option<&Question> {
        let is_about_it = |question: &&Question| matches!(question, Question::CloseWitness { address, .. } if *address == witness.address);
        self.questions.iter().find(is_about_it)
    }

    /// Adds an action, unless it concerns no node.
    fn push(&mut self, action: impl Into<Action>) {
        let action = action.into();
        if !action.is_empty() {
            self.actions.push(action);
        }
    }

    /// Adds an action whose effect cannot be observed, unless it is done or planned.
    fn push_once(&mut self, action: Action, done: &[Action]) {
        if !done.contains(&action) && !self.actions.contains(&action) {
            self.push(action);
        }
    }

    fn ask(&mut self, question: Question) {
        if !self.questions.contains(&question) {
            self.questions.push(question);
        }
    }

    /// Keeps the first reason.
    fn refuse(&mut self, refusal: Option<Refusal>) {
        self.refusal = self.refusal.take().or(refusal);
    }

    /// Removes the services of these sites. It is the only way to such an action, so no deletion lacks its question.
    fn retire<'a>(&mut self, sites: impl IntoIterator<Item = &'a Site>, purge: bool) {
        let mut routes = Vec::new();
        for site in sites.into_iter().filter(|site| site.record.is_some()) {
            let route = || site.route.clone();
            if purge {
                self.ask(Question::Delete(route()));
            } else if matches!(site.state, SiteState::Replaced(_)) {
                self.ask(Question::SetAside(route()));
            }
            self.warnings.push(Warning::UnitRemoved(route()));
            if purge || !site.route.is_listed {
                self.warnings.push(Warning::DataLeft(route()));
            }
            routes.push(route());
        }
        self.push(Action::Site(SiteAction::Retire { routes, purge }));
    }

    /// Adds the differences that no action removes.
    fn warn_of_drift(&mut self) {
        let kept = self.steps.differences.iter().filter(|difference| !difference.edited);
        self.warnings.extend(kept.cloned().map(Warning::NotInForce));
    }
}
