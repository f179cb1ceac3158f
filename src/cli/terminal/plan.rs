//! The output of `--plan` and `--dry-run`: the steps, and for a change of members the quorum at each step.
//!
//! The failure tolerance counts only voters that keep up now, as in `status`. Neither option changes anything.

use std::fmt;

use raftctl_diagnostic::advice::Advice;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::judgement::spare;
use raftctl_raft::quorum::majority;
use raftctl_raft::{Config, NodeId};
use serde::Serialize;

use crate::terminal::context::Context;
use crate::terminal::output::{Cell, Table};
use crate::text::setting::Setting;

/// `raftctl.plan/v1`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Plan {
    pub cluster: String,
    /// The steps in order, a few words each.
    pub steps: Vec<String>,
    /// Those of the steps that delete data.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub deletions: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Finding>,
    /// The configurations on the way; empty if the members stay the same.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub quorums: Vec<Stage>,
    /// The settings of the cluster, if a cluster file describes it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<Setting>,
    /// Why the cluster would refuse the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Refusal>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Refusal {
    pub code: Code,
    pub because: String,
}

/// One action of a plan, or one part of a question.
#[derive(Clone, Debug)]
pub struct Line {
    pub text: String,
    pub deletes: bool,
}

/// A warning, for people and for scripts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// A word for scripts. Unlike the message, it stays the same in later releases.
    kind: &'static str,
    message: Advice,
    /// Whether it only names a next step, which `--quiet` leaves out.
    #[serde(skip)]
    is_advice: bool,
}

impl Line {
    pub fn plain(text: String) -> Line {
        Line { text, deletes: false }
    }

    pub fn deletion(text: String) -> Line {
        Line { text, deletes: true }
    }
}

impl fmt::Display for Line {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}{}", self.text, if self.deletes { "  [DELETES DATA]" } else { "" })
    }
}

impl Finding {
    pub fn warning(kind: &'static str, message: String) -> Finding {
        Finding { kind, message: message.into(), is_advice: false }
    }

    pub fn advice(kind: &'static str, message: Advice) -> Finding {
        Finding { kind, message, is_advice: true }
    }

    pub fn print(&self, context: &Context) {
        if self.is_advice {
            context.printer.next_step(self.message.clone())
        } else {
            context.printer.alert(&self.message)
        }
    }
}

impl Plan {
    pub fn of(cluster: &str, lines: Vec<Line>, warnings: Vec<Finding>, refused: Option<&Failure>) -> Plan {
        let deletions = lines.iter().filter(|line| line.deletes).map(|line| line.text.clone()).collect();
        let refused = refused.map(|failure| Refusal { code: failure.code, because: failure.to_string() });
        let steps = lines.into_iter().map(|line| line.text).collect();
        Plan { cluster: cluster.to_owned(), steps, deletions, warnings, refused, ..Plan::default() }
    }

    pub fn print_steps(&self, context: &Context) -> Result<(), Failure> {
        let line = |step: &String| Line { text: step.clone(), deletes: self.deletions.contains(step) };
        self.steps.iter().try_for_each(|step| context.printer.line(line(step)))
    }
}

/// The quorum while one configuration is in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Stage {
    /// `now`, `between` or `after`.
    pub when: &'static str,
    /// New voters that are assumed never to answer: the worst case.
    pub without: Vec<String>,
    /// The voters; two sets in a joint configuration, which needs a majority of each (§6).
    pub sets: Vec<VoterSet>,
    /// Number of further failures that writes survive, whichever of the voters that keep up fail; null when writes do
    /// not work.
    pub tolerates: Option<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct VoterSet {
    pub voters: Vec<String>,
    pub quorum: usize,
    /// Voters that keep up and are in touch with the leader.
    pub answering: usize,
}

impl Stage {
    fn of(when: &'static str, config: &Config, counts: &dyn Fn(NodeId) -> bool) -> Stage {
        let name = |id: &NodeId| config.name_of(*id);
        let set = |voters: &Vec<NodeId>| VoterSet {
            voters: voters.iter().map(name).collect(),
            quorum: majority(voters.len()),
            answering: voters.iter().filter(|id| counts(**id)).count(),
        };
        let halves = voter_sets(config);
        Stage { when, without: Vec::new(), sets: halves.iter().map(set).collect(), tolerates: spare(&halves, counts) }
    }
}

/// The sets of voters that each need a majority: two while joint.
pub(crate) fn voter_sets(config: &Config) -> Vec<Vec<NodeId>> {
    [&config.voters, &config.outgoing].into_iter().filter(|voters| !voters.is_empty()).cloned().collect()
}

/// The stages from `config` through `steps`, which come from `raft::Change::steps`. `counts` says which voters keep up
/// now. If there are new voters, the last stage comes a second time, as if none of them answered.
pub(crate) fn stages(config: &Config, steps: &[Config], counts: impl Fn(NodeId) -> bool) -> Vec<Stage> {
    let mut stages = vec![Stage::of("now", config, &counts)];
    let Some((last, between)) = steps.split_last() else { return stages };
    stages.extend(between.iter().map(|step| Stage::of("between", step, &counts)));
    stages.push(Stage::of("after", last, &counts));
    let new: Vec<NodeId> = last.voters.iter().copied().filter(|id| !config.is_voter(*id)).collect();
    if !new.is_empty() {
        let names = new.iter().filter_map(|id| last.member(*id)).map(|member| member.name.clone());
        let worst = Stage::of("after", last, &|id| counts(id) && !new.contains(&id));
        stages.push(Stage { without: names.collect(), ..worst });
    }
    stages
}

/// Prints the plan; the exit code is 5 if the change would be refused.
pub(crate) fn show(context: &Context, plan: &Plan) -> Result<Exit, Failure> {
    let printer = &context.printer;
    let exit = if plan.refused.is_some() { Exit::Condition } else { Exit::Done };
    if !printer.is_table() {
        printer.document("raftctl.plan/v1", plan)?;
        return Ok(exit);
    }
    plan.print_steps(context)?;
    if !plan.quorums.is_empty() {
        printer.line("")?;
        printer.table(&table(&plan.quorums))?;
    }
    if !plan.settings.is_empty() {
        printer.line("")?;
        let mut table = Table::new(&["SETTING", "VALUE", "ORIGIN"]);
        for setting in &plan.settings {
            let Setting { name, value, .. } = setting.clone();
            table.row([Cell::from(name), Cell::known(value), Cell::from(setting.origin())]);
        }
        printer.table(&table)?;
    }
    if let Some(Refusal { code, because }) = &plan.refused {
        printer.line("")?;
        printer.line(format_args!("the change would be refused with {code}: {because}"))?;
    }
    Ok(exit)
}

fn table(stages: &[Stage]) -> Table {
    let mut table = Table::new(&["WHEN", "VOTERS", ">QUORUM", ">KEEPING UP", ">FAILURE TOLERANCE"]);
    for stage in stages {
        let each = |part: &dyn Fn(&VoterSet) -> String| stage.sets.iter().map(part).collect::<Vec<_>>().join(" and ");
        let when = match stage.without.as_slice() {
            [] => stage.when.to_owned(),
            silent => format!("{}, if {} never answers", stage.when, silent.join(" ")),
        };
        let tolerates = stage.tolerates.map_or_else(|| "not writable".to_owned(), |count| count.to_string());
        table.row([
            Cell::from(when),
            Cell::from(each(&|set| set.voters.join(" "))),
            Cell::from(each(&|set| set.quorum.to_string())),
            Cell::from(each(&|set| set.answering.to_string())),
            Cell::from(tolerates),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Change, Index, Member, StorageId};

    use super::*;

    fn config(voters: u64, learners: &[u64]) -> Config {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: format!("host:{id}"),
            storage: StorageId(id.into()),
        };
        let ids = (1..=voters).chain(learners.iter().copied());
        Config::of(ids.map(member).collect(), learners.iter().copied().map(NodeId).collect())
    }

    /// `quorum/answering` of each set, and the number of tolerated failures; `-` when writes do not work.
    fn described(config: &Config, change: &Change, silent: &[u64]) -> Vec<String> {
        let steps = change.steps(config, Index(1)).unwrap();
        let stage = |stage: Stage| {
            let sets: Vec<String> = stage.sets.iter().map(|set| format!("{}/{}", set.quorum, set.answering)).collect();
            let lose = stage.tolerates.map_or_else(|| "-".to_owned(), |count| count.to_string());
            format!("{}{} {} {lose}", stage.when, stage.without.concat(), sets.join("&"))
        };
        stages(config, &steps, |id| !silent.contains(&id.0)).into_iter().map(stage).collect()
    }

    #[test]
    fn tolerated_failures_are_counted_from_the_voters_that_keep_up_now() {
        let remove = Change::Remove { id: NodeId(3) };
        assert_eq!(described(&config(3, &[]), &remove, &[]), ["now 2/3 1", "after 2/2 0"]);
        assert_eq!(described(&config(3, &[]), &remove, &[3]), ["now 2/2 0", "after 2/2 0"]);
        assert_eq!(
            described(&config(3, &[]), &remove, &[2]),
            ["now 2/2 0", "after 2/1 -"],
            "n2 does not answer, so n3 is the wrong node to remove"
        );
        assert_eq!(described(&config(5, &[]), &remove, &[3]), ["now 3/4 1", "after 3/4 1"]);
    }

    #[test]
    fn a_new_voter_is_shown_with_the_worst_case_that_it_never_answers() {
        let promote = Change::Promote { id: NodeId(4) };
        assert_eq!(described(&config(3, &[4]), &promote, &[]), ["now 2/3 1", "after 3/4 1", "aftern4 3/3 0"]);
        assert_eq!(described(&config(1, &[4]), &promote, &[]), ["now 1/1 0", "after 2/2 0", "aftern4 2/1 -"]);
    }

    #[test]
    fn while_joint_both_majorities_are_needed() {
        let voters = [1, 2, 4].map(NodeId).to_vec();
        let swap = Change::Replace { voters, learners: Vec::new(), auto_leave: true };
        let expected = ["now 2/2 0", "between 2/3&2/2 0", "after 2/3 1", "aftern4 2/2 0"];
        assert_eq!(described(&config(3, &[4]), &swap, &[3]), expected);
    }
}
