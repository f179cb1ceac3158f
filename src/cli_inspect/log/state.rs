//! `raftctl log state`: shows the keys and values at an entry, the changes between two entries, and the history of a
//! key.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt as _;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::earlier_state::moment;
use raftctl_cli_shared::terminal::documents::LazyList;
use raftctl_cli_shared::terminal::output::{Cell, object, printable};
use raftctl_cli_shared::terminal::progress::{Progress, with_spinner};
use raftctl_cli_shared::terminal::values::{ItemView, Items};
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_inspect::certainty::Certainty;
use raftctl_inspect::effects::Effect;
use raftctl_inspect::entry::{EntryView, author_of};
use raftctl_inspect::filter::Filter;
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{Numbering, Target};
use raftctl_inspect::replay::{Begin, Change, Replay, ReplayError, Step, changes, length_bytes};
use raftctl_kv::codec::Kind;
use raftctl_kv::state_machine::{Applied, Branch, Entry, Outcome, StateMachine, TransactionRejection};
use raftctl_raft::{Index, LogId};
use raftctl_recovery::earlier_state::index_in;
use raftctl_recovery::log_failures::replay_failure;
use serde::Serialize;

use super::program::ReadRequest;
use super::reading::Reading;
use super::unread::UnreadNodes;
use super::{answers, preview};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl log state n1 --at 120
  raftctl log state n1 --at 120 --diff 150
  raftctl log state n1 --key colour
  raftctl log state ./copy-of-data --at 120 --prefix user/ -o json
  raftctl log state n1 --read '{\"balance\": \"ann\"}'

Replays the log, starting from a snapshot if possible. Exits with 3 if the key given with --key does not exist.
With --read, your program replays the calls in the log. The answer is shown with the calls that
changed it.")]
pub struct Args {
    /// Node, data directory, or a node in a bundle (FILE:NODE) [default: the most complete log]
    #[arg(value_name = "NODE|PATH")]
    pub source: Option<OsString>,

    /// Show the state after this entry, at a time such as 14:02Z or 10m, or at etcd:REVISION [default: the last]
    #[arg(long, value_name = "INDEX|TIME", value_parser = moment)]
    pub at: Option<Target>,

    /// Show what changed up to this entry or time
    #[arg(long, value_name = "INDEX|TIME", value_parser = moment, conflicts_with_all = ["read", "program"])]
    pub diff: Option<Target>,

    /// Show only this key, with its history
    #[arg(long, value_name = "KEY", conflicts_with_all = ["prefix", "read", "program"])]
    pub key: Option<OsString>,

    /// Show only keys with this prefix
    #[arg(long, value_name = "PREFIX", conflicts_with_all = ["read", "program"])]
    pub prefix: Option<OsString>,

    #[command(flatten)]
    pub request: ReadRequest,
}

/// `raftctl.log-state/v1`
#[derive(Serialize)]
struct State<'a> {
    node: Option<String>,
    path: String,
    at: u64,
    term: u64,
    /// Last entry of the snapshot from which it was computed; null when the log alone was enough.
    snapshot: Option<u64>,
    /// Last entry that this disk alone proves to be committed.
    commit: u64,
    /// Whether the entries up to `at` are committed, by all logs at hand.
    committed: Certainty,
    /// Number of keys in the whole state.
    keys: u64,
    items: Items<'a>,
    /// With --key: the writes to it, as far back as the disk goes.
    #[serde(skip_serializing_if = "Option::is_none")]
    history: Option<Vec<Written>>,
}

/// One write to a key.
#[derive(Serialize)]
struct Written {
    entry: EntryView,
    /// The identity that made the write; null if the log does not say.
    author: Option<String>,
    /// The entry as the table shows it.
    #[serde(skip)]
    text: String,
    /// The effect of the write, in one sentence.
    effect: String,
    /// The effect as one of the words of `log show`; null if the entry is no write.
    outcome: Option<&'static str>,
    /// The key after the write; null when it does not exist.
    after: Option<ItemView>,
    committed: Certainty,
}

#[derive(Serialize)]
struct ChangeView {
    /// `added removed changed`.
    change: &'static str,
    before: Option<ItemView>,
    after: Option<ItemView>,
}

pub(super) fn run(context: &Context, unread: &UnreadNodes, arguments: Args) -> Result<Exit, Failure> {
    let reading = Reading::one(context, unread, arguments.source.as_ref(), &needed_entries(&arguments))?;
    let source = reading.source();
    let index = |moment: Option<Target>| {
        let find = || moment.map(|moment| index_in(context, source, moment)).transpose();
        with_spinner(context, "finding the entry", find)
    };
    let (at, to) = (index(arguments.at)?, index(arguments.diff)?);
    let earliest = at.into_iter().chain(to).min().unwrap_or(u64::MAX);
    let needs_history = to.is_none() && (arguments.key.is_some() || arguments.request.read.is_some());
    let begin = if needs_history { Begin::Early } else { Begin::Near(Index(earliest)) };
    let progress = Progress::new(context, format!("applying {}", source.name()), length_bytes(source, begin));
    match to {
        Some(to) => difference(context, &arguments, &reading, (at, to), &progress),
        None if arguments.request.read.is_some() => answers::run(context, &arguments.request, at, &reading, &progress),
        None => state(context, &arguments, &reading, (begin, at), &progress),
    }
}

/// The entries up to the latest state that the user has asked for.
fn needed_entries(arguments: &Args) -> Filter {
    let all = Filter::default();
    match (arguments.at, arguments.diff.or(arguments.at)) {
        (Some(Target::Time { wall_ms: one }), Some(Target::Time { wall_ms: other })) => {
            Filter { until_ms: Some(one.max(other)), ..all }
        }
        (Some(Target::Revision { number: one, numbering, .. }), Some(Target::Revision { number: other, .. }))
            if numbering != Numbering::Etcd =>
        {
            Filter { index: Some((0, one.max(other))), ..all }
        }
        _ => all,
    }
}

fn state(
    context: &Context,
    arguments: &Args,
    reading: &Reading<'_>,
    (begin, at): (Begin, Option<u64>),
    progress: &Progress,
) -> Result<Exit, Failure> {
    let source = reading.source();
    let failed = |error: ReplayError| replay_failure(source, &error);
    let advance = |bytes| progress.advance(bytes);
    let mut replay = Replay::open(source, begin, &advance).map_err(failed)?;
    let key = arguments.key.as_deref().map(OsStr::as_bytes);
    let mut history = Vec::new();
    let mut has_calls = replay.machine().program().is_some();
    let mut note = |machine: &StateMachine, step: &Step| {
        // Only a cluster without keys is checked for calls: clusters with a program seldom have keys, and the others
        // would pay for a second look at each entry.
        has_calls |= machine.map().is_empty() && step.is_call();
        if let Some(key) = key
            && step.concerns(key, machine)
        {
            history.push(Written::new(source, machine, step, key));
        }
    };
    run_to(&mut replay, at, &mut note).map_err(failed)?;
    progress.finish();
    let committed = reading.check_state(replay.at());
    for written in &mut history {
        let id = LogId::new(written.entry.index, written.entry.term);
        written.committed = reading.certainty(id);
        if !replay.is_certain(id.index) {
            (written.outcome, written.effect) = (None, format!("outcome unknown; perhaps {}", written.effect));
        }
    }
    if let Some(base) = replay.base().filter(|_| key.is_some()) {
        reading.check_replay(base);
    }
    let machine = replay.machine();
    let items = Items { is_wanted: &|key| is_wanted(arguments, key), ..all_items(source, machine) };
    let is_absent = key.is_some_and(|key| machine.map().get(key).is_none());
    let state = State {
        node: source.node.clone(),
        path: source.path.display().to_string(),
        at: replay.at().index.0,
        term: replay.at().term.0,
        snapshot: replay.base().map(|base| base.index.0),
        commit: source.newest_commit().0,
        committed,
        keys: machine.map().len() as u64,
        items,
        history: key.map(|_| history),
    };
    match context.printer.is_table() {
        true => print(context, &state, has_calls)?,
        false => context.printer.document("raftctl.log-state/v1", &state)?,
    }
    Ok(if is_absent { Exit::Absent } else { Exit::Done })
}

/// Replays entries up to `at`, or to the end.
fn run_to(
    replay: &mut Replay<'_>,
    at: Option<u64>,
    look: &mut dyn FnMut(&StateMachine, &Step),
) -> Result<(), ReplayError> {
    match replay.run_to(Index(at.unwrap_or(u64::MAX)), look) {
        Err(ReplayError::Ends { .. }) if at.is_none() => Ok(()),
        other => other,
    }
}

fn print(context: &Context, state: &State<'_>, has_calls: bool) -> Result<(), Failure> {
    let printer = &context.printer;
    let from = state.snapshot.map_or_else(String::new, |last| format!(", from the snapshot at entry {last}"));
    let keys = counted(state.keys, "key");
    printer.note(format_args!("after entry {}@{}: {keys}{from}", state.at, state.term));
    if has_calls {
        printer.note("the log also contains program calls; query the program with --read REQUEST");
    }
    let shorten = printer.stdout_is_terminal();
    if let Some(history) = &state.history {
        if state.snapshot.is_some() {
            printer.note("`log show --key` also lists the writes before the snapshot, if they are still logged");
        }
        let row = |written: &Written| {
            let entry = &written.entry;
            vec![
                Cell::from(entry.index.to_string()),
                Cell::from(entry.term.to_string()),
                Cell::known(entry.time.clone()),
                Cell::known(written.author.as_ref()),
                Cell::from(preview(&written.text, shorten)),
                Cell::from(written.committed.mark(written.effect.clone())),
            ]
        };
        let headings = [">INDEX", ">TERM", "TIME", "AUTHOR", "CONTENT", "EFFECT"];
        return printer.long_table(&headings, || history.iter().map(row));
    }
    state.items.print_table(printer)
}

fn difference(
    context: &Context,
    arguments: &Args,
    reading: &Reading<'_>,
    (at, to): (Option<u64>, u64),
    progress: &Progress,
) -> Result<Exit, Failure> {
    let source = reading.source();
    let failed = |error: ReplayError| replay_failure(source, &error);
    let last = |replay: &Replay<'_>| replay.at().index.0;
    let earlier = at.map_or(to, |at| at.min(to));
    let advance = |bytes| progress.advance(bytes);
    let mut replay = Replay::open(source, Begin::Near(Index(earlier)), &advance).map_err(failed)?;
    replay.run_to(Index(earlier), &mut |_, _| {}).map_err(failed)?;
    let first = replay.machine().clone();
    let later = at.map(|at| at.max(to));
    run_to(&mut replay, later, &mut |_, _| {}).map_err(failed)?;
    progress.finish();
    let committed = reading.check_state(replay.at());
    let at = at.unwrap_or(last(&replay));
    let (from, then) = if at <= to { (&first, replay.machine()) } else { (replay.machine(), &first) };
    let is_wanted = |change: &Change| {
        let (Change::Added(entry) | Change::Removed(entry) | Change::Changed { to: entry, .. }) = change;
        is_wanted(arguments, entry.key())
    };
    let found = || changes(from, then).filter(is_wanted);
    if context.printer.is_table() {
        context.printer.note(format_args!("changes after entry {to}, compared with entry {at}"));
        let shorten = context.printer.stdout_is_terminal();
        for change in found() {
            context.printer.line(line(&change, shorten))?;
        }
        return Ok(Exit::Done);
    }
    let view = |entry: &Entry| all_items(source, replay.machine()).view(entry);
    let changes = LazyList(|| found().map(|change| ChangeView::new(change, &view)));
    let (node, path) = (source.node.clone(), source.path.display().to_string());
    context.printer.document("raftctl.log-state-diff/v1", &object! { node, path, from: at, to, changes, committed })?;
    Ok(Exit::Done)
}

/// `+ colour = green`, `- colour = red`, `~ colour = red → green`
fn line(change: &Change, shorten: bool) -> String {
    let text = |bytes: &[u8]| printable(bytes, shorten);
    match change {
        Change::Added(entry) => format!("+ {} = {}", text(entry.key()), text(entry.value())),
        Change::Removed(entry) => format!("- {} = {}", text(entry.key()), text(entry.value())),
        Change::Changed { from, to } => {
            format!("~ {} = {} → {}", text(from.key()), text(from.value()), text(to.value()))
        }
    }
}

fn all_items<'a>(source: &Source, machine: &'a StateMachine) -> Items<'a> {
    Items { has_etcd_revisions: source.is_of_etcd(), ..Items::all(machine.map()) }
}

fn is_wanted(arguments: &Args, key: &[u8]) -> bool {
    arguments.key.as_deref().is_none_or(|wanted| wanted.as_bytes() == key)
        && arguments.prefix.as_deref().is_none_or(|prefix| key.starts_with(prefix.as_bytes()))
}

impl Written {
    fn new(source: &Source, machine: &StateMachine, step: &Step, key: &[u8]) -> Written {
        let after = machine.map().get(key);
        let entry = step.entry.view(source.node.as_deref(), false);
        let outcome = Effect::of(step, machine);
        // A lease can end at the very entry whose write is refused.
        let is_refused = !step.is_of_etcd() && matches!(outcome, Some(Effect::Refused(_)));
        let effect = match step.has_vanished(key, machine) || is_refused && has_changed(machine, key) {
            true if matches!(step.entry.header.kind, Kind::Unknown(_)) => effect(step, after),
            true => "deleted: its lease had expired or was revoked".to_owned(),
            false if step.is_of_etcd() && step.applied.is_some() && !has_changed(machine, key) => UNCHANGED.to_owned(),
            false if step.applied.is_some() && after.is_none() && has_changed(machine, key) => "deleted".to_owned(),
            false => effect(step, after),
        };
        Written {
            effect,
            author: author_of(step.entry.header.kind, &step.entry.payload),
            outcome: outcome.as_ref().map(Effect::word),
            after: after.map(|after| all_items(source, machine).view(after)),
            entry,
            text: step.entry.text(false),
            committed: Certainty::Unknown,
        }
    }
}

impl ChangeView {
    fn new(change: Change, view: &dyn Fn(&Entry) -> ItemView) -> ChangeView {
        match change {
            Change::Added(entry) => ChangeView { change: "added", before: None, after: Some(view(&entry)) },
            Change::Removed(entry) => ChangeView { change: "removed", before: Some(view(&entry)), after: None },
            Change::Changed { from, to } => {
                ChangeView { change: "changed", before: Some(view(&from)), after: Some(view(&to)) }
            }
        }
    }
}

const UNCHANGED: &str = "nothing: the key stayed as it was";

/// Whether the last applied entry has changed a key.
fn has_changed(machine: &StateMachine, key: &[u8]) -> bool {
    machine.map().history().after(machine.applied() - 1).any(|change| change.key() == key)
}

/// The effect of a write in the log of etcd, whose indexes are not those of the state machine.
fn effect_in_etcd(step: &Step, after: Option<&Entry>) -> String {
    match (&step.applied, after) {
        (Some(Applied::Written(written)), Some(entry)) if entry.revision() == written.revision => {
            format!("version {}: {}", entry.version(), printable(entry.value(), true))
        }
        (Some(_), Some(_)) => UNCHANGED.to_owned(),
        (Some(_), None) => "deleted".to_owned(),
        (None, _) => "nothing: etcd refused it".to_owned(),
    }
}

/// The effect of a write, in one sentence.
pub(super) fn effect(step: &Step, after: Option<&Entry>) -> String {
    if step.is_of_etcd() {
        return effect_in_etcd(step, after);
    }
    let (effect, written) = match (Effect::in_raftctl(step), &step.applied) {
        (Some(Effect::Nothing(reason)), _) => return format!("nothing: {reason}"),
        (Some(effect), Some(Applied::Written(written))) => (effect, written),
        _ => return "nothing".to_owned(),
    };
    match &written.outcome {
        Outcome::Written | Outcome::Incremented { .. } => match after {
            Some(entry) => format!("version {}: {}", entry.version(), printable(entry.value(), true)),
            None => "written".to_owned(),
        },
        Outcome::Deleted { .. } => "deleted".to_owned(),
        Outcome::ConditionFailed { .. } => "nothing: the condition did not hold".to_owned(),
        Outcome::Rejected { .. } => "nothing: it was rejected".to_owned(),
        Outcome::Leased { .. } => "leased".to_owned(),
        Outcome::Transaction(_) => {
            let branch = match effect {
                Effect::Refused(_) => return format!("nothing: {effect}"),
                Effect::ConditionFailed => Branch::Otherwise,
                _ => Branch::Then,
            };
            let changed = after.filter(|entry| entry.revision() == written.revision);
            let value =
                changed.map(|entry| format!(": version {}: {}", entry.version(), printable(entry.value(), true)));
            format!("took its {} branch{}", branch.word(), value.unwrap_or_default())
        }
        Outcome::TransactionRejected(rejection) => rejected(rejection),
    }
}

/// The effect of a rejected transaction. Users count its steps from 1, as `submit txn` does.
fn rejected(rejection: &TransactionRejection) -> String {
    format!("nothing: step {} of its {} branch was rejected", rejection.step + 1, rejection.branch.word())
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::Rejection;

    use super::*;

    #[test]
    fn the_first_step_of_a_transaction_is_step_1() {
        let rejection = TransactionRejection { branch: Branch::Then, step: 0, because: Rejection::Overflow };
        assert_eq!(rejected(&rejection), "nothing: step 1 of its then branch was rejected");
    }
}
