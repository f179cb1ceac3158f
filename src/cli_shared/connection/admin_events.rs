//! Prints what an `Admin` reports while it works.

use std::time::Duration;

use raftctl_admin::Event;
use raftctl_admin::members::Confirmations;
use raftctl_diagnostic::advice::raftctl;
use raftctl_witness::failover_time;

use crate::Context;

pub fn print(context: &Context, event: Event) {
    let printer = &context.printer;
    match event {
        Event::WaitingForPermit { node, cause } => {
            printer.note(format_args!("{node}: waiting for the permit to stop: {cause}"));
        }
        Event::WitnessDoubts(doubts) => printer.alert(format_args!("the witness was not fully checked: {doubts}")),
        Event::StopsWithoutPermit { node, cause } => {
            printer.warning(format_args!("{node} stops without a permit: {cause}"));
        }
        Event::ReplacesLearner(name) => printer.next_step((
            format!("{name} is a learner, but a node that replaces it becomes a voter; for another learner: "),
            raftctl("member remove").with(&name),
            ", then ",
            raftctl("token create").with("--learner"),
        )),
        Event::WitnessProblem { node, problem } => {
            printer.warning(format_args!("{node} could not continue alone: {problem}"));
        }
        // The voters have only read, and a write takes about as long.
        Event::WitnessMeasured { election_timeout, read_time } => {
            printer.note(expected_failover(election_timeout, read_time, read_time));
        }
    }
}

/// Names the members that may not have applied a change. `effect` says what such a node does.
pub fn warn_of_unconfirmed(context: &Context, confirmations: &Confirmations, effect: &str) {
    if let Some(failure) = &confirmations.check_failure {
        context.printer.alert(format_args!("cannot ask the members for their confirmations: {failure}"));
    }
    if let Some(first) = confirmations.unconfirmed.first() {
        let names = confirmations.unconfirmed.join(", ");
        context.printer.alert(format_args!("no confirmation from {names}: a node {effect} until it has caught up"));
        context.printer.next_step((
            "stop a node that stays behind, but first check that the majority can spare it: ",
            raftctl("member allow-stop").with("--dry-run").with(first),
        ));
    }
}

/// The time without writes after the leader's machine has died, in words.
pub fn expected_failover(election_timeout: Duration, read_time: Duration, write_time: Duration) -> String {
    format!(
        "expect a failover to take about {:.1} s",
        failover_time(election_timeout, read_time, write_time).as_secs_f64()
    )
}
