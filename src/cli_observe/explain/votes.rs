//! `raftctl explain term` and `raftctl explain vote`: show the leader of a term, and the votes of each candidate.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::logged_events::document_time;
use raftctl_cli_shared::terminal::output::object;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_story::{Ballot, Link, Record, TermReport};
use serde::Serialize;

use super::evidence::{Evidence, event, moment};

pub(super) fn term(context: &Context, evidence: &Evidence, term: u64) -> Result<Exit, Failure> {
    let report = TermReport::of(&evidence.records, term).ok_or_else(|| {
        Failure::new(Code::NoEffect, format!("there is no record of term {term}"))
            .cause("nodes keep their newest 4,096 events in memory, and log elections at the info level")
            .fix((raftctl("events").with("--what became-leader"), " lists the terms that are known"))
    })?;
    let sentence = match (&report.leader, &report.next) {
        (Some((leader, since)), None) => format!("{leader} has led term {term} since {}", moment(*since)),
        (Some((leader, since)), Some((next, later, until))) => {
            let [since, until] = [since, until].map(|at_us| moment(*at_us));
            format!("{leader} led term {term} from {since} until {next} took over in term {later} at {until}")
        }
        (None, _) => format!("term {term} had no leader"),
    };
    let view = object! {
        term,
        leader: report.leader.as_ref().map(|(leader, _)| leader.as_str()),
        since: report.leader.as_ref().map(|(_, since)| document_time(*since)),
        // When the next leader took over.
        until: report.next.as_ref().map(|(_, _, until)| document_time(*until)),
        events: evidence.proofs(&steps(&report.events)),
    };
    show(context, evidence, &sentence, ("raftctl.term/v1", &view), &report.events)
}

pub(super) fn vote(context: &Context, evidence: &Evidence, node: &str, at_us: u64) -> Result<Exit, Failure> {
    let ballot = Ballot::nearest(&evidence.records, node, at_us).ok_or_else(|| {
        Failure::new(Code::NoEffect, format!("there is no record of a vote of {node}"))
            .cause("according to the available events, it has neither requested nor granted a vote")
            .fix((raftctl("events").with("--what vote-granted --what vote-refused"), " lists all votes"))
    })?;
    let Ballot { candidate, term, pre, has_won, granted, refused, cut, events, .. } = &ballot;
    let outcome = match (pre, has_won) {
        (true, _) => format!("{candidate} ran a pre-vote for term {term}"),
        (false, true) => format!("{candidate} was elected in term {term}"),
        (false, false) => format!("{candidate} requested votes in term {term} and was not elected"),
    };
    let yes = if granted.is_empty() { String::new() } else { format!("; {} voted for it", granted.join(" and ")) };
    let no: String = refused.iter().map(|(node, reason)| format!("; {node} refused: {reason}")).collect();
    let cut = cut.as_ref().and_then(event).map_or_else(String::new, |cut| format!("; it {}", cut.text));
    let sentence = format!("{outcome}{cut}{yes}{no}");
    let asked = events.iter().find(|event| Some(*event) != ballot.cut.as_ref());
    let sentence = asked.map_or(sentence.clone(), |asked| format!("{}: {sentence}", moment(asked.at_us)));
    let view = object! {
        candidate,
        term: *term,
        // A pre-vote: the candidate only asked whether it would win.
        pre_vote: *pre,
        won: *has_won,
        granted,
        refused: refused.iter().map(|(node, reason)| object! { node, reason }).collect::<Vec<_>>(),
        events: evidence.proofs(&steps(events)),
    };
    show(context, evidence, &sentence, ("raftctl.ballot/v1", &view), events)
}

fn steps(events: &[Record]) -> Vec<(Option<Link>, &Record)> {
    events.iter().map(|event| (None, event)).collect()
}

fn show<T: Serialize>(
    context: &Context,
    evidence: &Evidence,
    sentence: &str,
    (schema, view): (&'static str, &T),
    events: &[Record],
) -> Result<Exit, Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        printer.document(schema, view)?;
        return Ok(Exit::Done);
    }
    let bold = anstyle::Style::new().bold();
    printer.line_with("", &format!("{bold}{sentence}{bold:#}"))?;
    printer.line("")?;
    printer.table(&evidence.table(&steps(events)))?;
    Ok(Exit::Done)
}
