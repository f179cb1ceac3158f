//! `raftctl explain leader`: why the leader changed, and the events that show it.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::events;
use raftctl_cli_shared::connection::logged_events::document_time;
use raftctl_cli_shared::terminal::output::object;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_story::{LeaderChange, Link, Record};

use super::evidence::{Evidence, event, moment};

pub(super) fn run(context: &Context, evidence: &Evidence, at_us: u64) -> Result<Exit, Failure> {
    let change = LeaderChange::nearest(&evidence.records, at_us).ok_or_else(|| {
        Failure::new(Code::NoEffect, "there is no record of an election")
            .cause("nodes keep their newest 4,096 events in memory, and log elections at the info level")
            .fix("use --in with a support bundle or a directory of logs")
    })?;
    let steps: Vec<(Option<Link>, &Record)> = change.steps.iter().map(|step| (Some(step.link), &step.record)).collect();
    let printer = &context.printer;
    if !printer.is_table() {
        let view = object! {
            time: document_time(change.at_us),
            term: change.term,
            leader: &change.leader,
            before: change.before.as_deref(),
            cause: change.cause.as_ref().and_then(event),
            // Milliseconds without a committed write; an upper limit if no node saw the end of the old leader.
            pause_ms: change.pause_us().map(|pause_us| pause_us / 1_000),
            events: evidence.proofs(&steps),
        };
        printer.document("raftctl.leader-change/v1", &view)?;
        return Ok(Exit::Done);
    }
    let bold = anstyle::Style::new().bold();
    let nobody = |at_us| format!("; there is no record of a leader since {}", moment(at_us));
    let nobody = change.ended_us.map_or_else(String::new, nobody);
    printer.line_with("", &format!("{}: {bold}{}{bold:#}{nobody}", moment(change.at_us), sentence(&change)))?;
    printer.line("")?;
    printer.table(&evidence.table(&steps))?;
    Ok(Exit::Done)
}

fn sentence(change: &LeaderChange) -> String {
    let LeaderChange { leader, term, .. } = change;
    let Some(before) = &change.before else {
        return format!("{leader} was elected in term {term}; there is no record of a leader before it");
    };
    let what = match before == leader {
        true => format!("{leader} was elected again in term {term}"),
        false => format!("{leader} took over from {before} in term {term}"),
    };
    let up_to = if change.is_end_unseen() { "up to " } else { "" };
    let pause = match change.pause_us() {
        None => String::new(),
        Some(us @ ..1_000_000) => format!("; no write could be committed for {up_to}{} ms", us.div_ceil(1_000)),
        Some(us) => format!("; no write could be committed for {up_to}{:.1} s", us as f64 / 1e6),
    };
    match change.cause.as_ref().and_then(cause) {
        Some(_) if change.is_handover() => format!("{what}, because {before} handed over"),
        Some(cause) => format!("{what}, because {cause}{pause}"),
        None => format!("{what}; there is no record of why {before} stopped answering"),
    }
}

fn cause(record: &Record) -> Option<String> {
    let event = events::view(record, String::new())?;
    Some(format!("{} {}", event.node?, event.text))
}
