//! The output of `--plan` and `--dry-run`: the steps, and for a change of members the quorum at each step.
//!
//! Neither option changes anything.

use std::fmt;

use raftctl_admin::quorums::{Stage, VoterSet};
use raftctl_diagnostic::advice::Advice;
use raftctl_diagnostic::{Code, Exit, Failure};
use serde::Serialize;

use crate::terminal::context::Context;
use crate::terminal::output::{Cell, Table};
use crate::text::setting::Setting;

/// `raftctl.plan/v1`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Plan {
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
pub struct Refusal {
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
    pub fn warning(kind: &'static str, message: impl Into<Advice>) -> Finding {
        Finding { kind, message: message.into(), is_advice: false }
    }

    pub fn advice(kind: &'static str, message: Advice) -> Finding {
        Finding { kind, message, is_advice: true }
    }

    /// The finding with complete commands, so that JSON has the same ones as the terminal.
    #[must_use]
    pub fn worded(self, context: &Context) -> Finding {
        Finding { message: context.printer.worded(self.message).into(), ..self }
    }

    pub fn print(&self, context: &Context) {
        if self.is_advice {
            context.printer.next_step(self.message.clone())
        } else {
            context.printer.alert(context.printer.worded(self.message.clone()))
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

/// Prints the plan; the exit code is 5 if the change would be refused.
pub fn show(context: &Context, plan: &Plan) -> Result<Exit, Failure> {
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
