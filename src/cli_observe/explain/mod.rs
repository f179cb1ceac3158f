//! `raftctl explain`: shows the page of an error code, a rule of Raft or a word of the glossary, all offline; and
//! explains why a cluster's leader changed, which node led a term, and which nodes refused a vote.

mod evidence;
mod leader;
mod votes;

use std::path::PathBuf;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::past_instant;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::text::catalogue::{self, Page, Rule, Word, rules};
use raftctl_cli_shared::text::hints;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use serde::Serialize;

use evidence::{Evidence, micros};

/// Explain an error code or a rule of Raft
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl explain E0201
  raftctl explain R47
  raftctl explain snapshot               what it is, and the rules about it
  raftctl explain leader
  raftctl explain leader --at 14:02Z
  raftctl explain leader --in bundle.tar
  raftctl explain term 2
  raftctl explain vote n2 --at 10m

`explain leader` shows why the leader changed, `explain term` who led a term, and `explain vote` who voted for a node or
refused to, each with the events that show it. The events come from the nodes' memory. For a cluster on this machine
they also come from its logs, even while it is stopped. Times are UTC, as in the logs, unless you add a time zone:
'2026-12-18 14:02+01:00'.")]
pub struct Args {
    /// Error code such as E0201, rule such as R47, term such as quorum, or `leader`, `term` or `vote` [default: list
    /// all rules and codes]
    #[arg(value_name = "CODE")]
    pub word: Option<String>,

    /// With `term`: the term number; with `vote`: a node name
    #[arg(value_name = "TERM|NODE")]
    pub of: Option<String>,

    /// With `leader` or `vote`: explain the one nearest to this time, such as 14:02Z or 10m [default: the last one]
    #[arg(long, value_name = "TIME", value_parser = past_instant, requires = "word")]
    pub at: Option<jiff::Timestamp>,

    /// With `leader`, `term` or `vote`: read a support bundle, or a directory or file of logs; repeatable
    #[arg(long = "in", value_name = "PATH", value_hint = clap::ValueHint::AnyPath, requires = "word")]
    pub places: Vec<PathBuf>,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let Args { word: Some(word), of, at, places } = arguments else { return list(context) };
    let (word, of) = with_second_part(word, of);
    let wrong =
        |what: String, example: &str| Err(Failure::new(Code::Usage, what).fix(raftctl("explain").with(example)));
    let evidence = || Evidence::gather(context, &places);
    let at_us = at.map_or(u64::MAX, micros);
    match (word.as_str(), of) {
        // Alone, they are words like any other.
        ("term" | "vote", None) if at.is_none() && places.is_empty() => {}
        ("leader", None) => return leader::run(context, &evidence()?, at_us),
        ("term", _) if at.is_some() => {
            return wrong("--at cannot be used with `term`".to_owned(), "term 7");
        }
        ("term", of) => {
            let Some(term) = of.and_then(|of| of.parse().ok()) else {
                return wrong("`explain term` needs the number of a term".to_owned(), "term 7");
            };
            return votes::term(context, &evidence()?, term);
        }
        ("vote", Some(node)) => return votes::vote(context, &evidence()?, &node, at_us),
        ("vote", None) => return wrong("`explain vote` needs a node".to_owned(), "vote n1"),
        (word, Some(of)) => return wrong(format!("`{of}` cannot be used with `{word}`"), "--help"),
        (word, None) if at.is_some() || !places.is_empty() => {
            let flag = if at.is_some() { "--at" } else { "--in" };
            return wrong(format!("{flag} cannot be used with `{word}`"), "leader");
        }
        _ => {}
    }
    let wanted = word.to_uppercase();
    if let Some(page) = catalogue::page(&wanted) {
        return explain_error(context, page);
    }
    let rules = rules();
    if let Some(rule) = rules.iter().find(|rule| rule.rule == wanted) {
        return explain_rule(context, rule);
    }
    if let Some(found) = catalogue::word(&word) {
        let names =
            |rule: &&Rule| rule.rule.starts_with('R') && rule.meaning.to_lowercase().contains(&word.to_lowercase());
        explain_word(context, found, &rules.iter().filter(names).collect::<Vec<_>>())?;
        match word.as_str() {
            "term" => context.printer.note("who led term 7: raftctl explain term 7"),
            "vote" => context.printer.note("who voted for n1: raftctl explain vote n1"),
            _ => {}
        }
        return Ok(Exit::Done);
    }
    let known = catalogue::pages().map(|page| page.code).chain(rules.iter().map(|rule| rule.rule));
    let failure = Failure::new(Code::NoPage, format!("no page for `{word}`"));
    Err(match hints::did_you_mean(&wanted, known) {
        Some(near) => failure.fix(raftctl("explain").with(near)),
        None => match catalogue::name_with(&word) {
            Some(name) => failure.fix(raftctl("explain").with(quoted(name))),
            None => failure.fix((raftctl("explain"), " lists all rules and codes")),
        },
    })
}

/// Joins the two parts of a name that was typed without quotes, such as `election timeout`.
fn with_second_part(word: String, of: Option<String>) -> (String, Option<String>) {
    let Some(second) = of else { return (word, None) };
    let name = format!("{word} {second}").to_lowercase();
    match catalogue::word(&name) {
        Some(found) if found.word.to_lowercase().contains(&name) => (name, None),
        _ => (word, Some(second)),
    }
}

fn explain_error(context: &Context, page: &Page) -> Result<Exit, Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        printer.document("raftctl.explanation/v1", &document(page))?;
        return Ok(Exit::Done);
    }
    let bold = anstyle::Style::new().bold();
    printer.line(format_args!("{bold}{}: {}{bold:#}\n", page.code, page.title))?;
    printer.line_with("", page.meaning)?;
    printer.line("")?;
    printer.line_with("", &format!("What to do: {}", page.action))?;
    printer.line(format_args!("Usual exit code: {}", page.exit.code()))?;
    Ok(Exit::Done)
}

fn explain_rule(context: &Context, rule: &Rule) -> Result<Exit, Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        printer.document("raftctl.explanation/v1", rule)?;
        return Ok(Exit::Done);
    }
    let bold = anstyle::Style::new().bold();
    printer.line_with("", &format!("{bold}{}{bold:#}: {}", rule.rule, rule.meaning))?;
    for (name, value) in [("Source", &rule.source), ("Code", &rule.code), ("Script", &rule.script)] {
        if let Some(value) = value {
            printer.line_with("", &format!("{name}: {value}"))?;
        }
    }
    Ok(Exit::Done)
}

/// `rules` are those that use the word.
fn explain_word(context: &Context, found: Word, rules: &[&Rule]) -> Result<(), Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        let rules = rules.iter().map(|rule| rule.rule).collect::<Vec<_>>();
        return printer
            .document("raftctl.explanation/v1", &object! { word: found.word, meaning: found.meaning, rules });
    }
    let bold = anstyle::Style::new().bold();
    let (word, meaning) = (found.word.replace('`', ""), found.meaning_without_links().replace('`', ""));
    printer.line_with("", &format!("{bold}{word}{bold:#}: {meaning}"))?;
    if rules.is_empty() {
        return Ok(());
    }
    printer.line("")?;
    let mut table = Table::new(&["RULE", "MEANING"]);
    rules.iter().for_each(|rule| table.row([Cell::from(rule.rule), Cell::from(rule.meaning.as_str())]));
    printer.table(&table)
}

fn list(context: &Context) -> Result<Exit, Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        let errors = catalogue::pages().map(document).collect::<Vec<_>>();
        printer.document("raftctl.explanations/v1", &object! { errors, rules: rules() })?;
        return Ok(Exit::Done);
    }
    let mut table = Table::new(&["CODE", "MEANING"]);
    for rule in rules() {
        table.row([Cell::from(rule.rule), Cell::from(rule.meaning)]);
    }
    for page in catalogue::pages() {
        table.row([Cell::from(page.code), Cell::from(page.title)]);
    }
    printer.table(&table)?;
    Ok(Exit::Done)
}

fn document(page: &Page) -> impl Serialize {
    let Page { code, title, meaning, action, exit } = *page;
    object! { code, title, meaning, action, exit: exit.code() }
}
