//! `raftctl watch`: prints changes as they happen.

use std::ffi::OsString;
use std::time::{Duration, Instant};

use raftctl_client::{Aim, Call, Client, Completion, Initial, Watcher};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::{Consistency, KeyChange, Keys, RequestBody, State};
use raftctl_kv::codec::text::values::{self, as_text, event_word};
use raftctl_raft::{ClusterId, Index};
use serde::Serialize;

use crate::Context;
use crate::base::arguments::{ReadOptions, bytes, refuse_options_as_values};
use crate::base::facts;
use crate::connection::remote;
use crate::processes::interrupt::ended;
use crate::terminal::output::printable;
use crate::text::words::counted;

/// Watch a key or a prefix for changes
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Read and write"), add = facts::asks_cluster().reads())]
#[command(group = clap::ArgGroup::new("keys").required(true).args(["key", "prefix"]))]
#[command(after_help = "\
Examples:
  raftctl watch colour
  raftctl watch --prefix user/ --prev
  raftctl watch colour --count 1                  wait for the next change
  raftctl watch --prefix '' --from 120 -o json    all available changes from revision 120 on
  raftctl watch --prefix user/ --initial          print the current keys, then each change

Changes are printed in order, without gaps or duplicates, even if nodes fail. Without --from or --initial, only new
changes are printed. Runs until Ctrl-C, --count or --timeout; exits with 5 if the timeout expires before --count
changes, or with 4 if a read fails at that point, because changes may have been missed. After a recovery or a restore,
the watch warns that the history has a break, and prints the current keys as --initial does.")]
pub struct Args {
    /// Key to watch
    #[arg(value_name = "KEY", allow_negative_numbers = true, add = facts::Offer::Keys)]
    pub key: Option<OsString>,

    /// Watch all keys with this prefix
    #[arg(long, value_name = "PREFIX", allow_hyphen_values = true, add = facts::Offer::Keys)]
    pub prefix: Option<OsString>,

    /// Start with the changes of this revision
    #[arg(long, value_name = "REVISION")]
    pub from: Option<u64>,

    /// Print the current keys first, then all changes without a gap
    #[arg(long, conflicts_with = "from")]
    pub initial: bool,

    /// Print the previous value too
    #[arg(long)]
    pub prev: bool,

    /// Exit after this many changes, not counting those of --initial
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub count: Option<u64>,

    /// Read KEY or PREFIX as base64, and print keys and values as base64
    #[arg(long)]
    pub base64: bool,

    #[command(flatten)]
    pub reading: ReadOptions,
}

/// Time for each of the last requests of a watch whose timeout has expired.
const LAST_CHECK_TIMEOUT: Duration = Duration::from_secs(1);

/// `raftctl.change/v1`. If one text is not UTF-8, all texts of the change are base64.
#[derive(Serialize)]
struct ChangeView {
    /// `put` for all operations that set the key, `delete` for all that removed it.
    event: &'static str,
    key: String,
    revision: u64,
    /// Null when the key was deleted.
    value: Option<String>,
    version: Option<u64>,
    created: Option<u64>,
    /// With --prev: null when the key was created, or when one revision replaced more than 32 MiB of values.
    #[serde(skip_serializing_if = "Option::is_none")]
    previous: Option<Option<PreviousView>>,
    /// With --initial: the key existed when the watch began.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    initial: bool,
    base64: bool,
}

#[derive(Serialize)]
struct PreviousView {
    value: String,
    revision: u64,
    version: u64,
}

/// Runs the watch with an existing client, until `--count` or `--timeout` ends it.
pub async fn follow_until_finished(context: &Context, arguments: &Args, client: &mut Client) -> Result<Exit, Failure> {
    refuse_options_as_values::<Args>(&[("--prefix", &arguments.prefix)])?;
    let keys = match (&arguments.key, &arguments.prefix) {
        (Some(key), _) => Keys::One(bytes(key, arguments.base64)?),
        (None, Some(prefix)) => Keys::Prefix(bytes(prefix, arguments.base64)?),
        (None, None) => unreachable!("the parser demands one of them"),
    };
    let started = Instant::now();
    let Beginning { after, initial } = begin(context, arguments, client, keys.clone()).await?;
    let cluster = client.serving_cluster();
    let (watcher, left) = (Watcher::new(keys.clone(), after, arguments.prev), arguments.count.unwrap_or(u64::MAX));
    let mut watch = Watch { context, arguments, keys: keys.clone(), cluster, watcher, initial, left };
    let time_left = context.global.timeout.map(|timeout| timeout.saturating_sub(started.elapsed()));
    tokio::select! {
        outcome = watch.follow(client) => outcome?,
        closed = context.printer.until_reader_is_gone() => return Err(closed),
        () = ended(time_left) => {
            if context.global.from_environment.contains(&"timeout") {
                context.printer.note("the watch ends because of RAFTCTL_TIMEOUT");
            }
            client.abandon();
            watch.catch_up(client, &keys).await?;
        }
    }
    match arguments.count.filter(|_| watch.left > 0) {
        None => Ok(Exit::Done),
        Some(count) => Err(Failure::new(Code::WatchEnded, "the watch ended too early")
            .cause(format!("the timeout expired before {}", counted(count, "change")))),
    }
}

/// A watch in progress.
struct Watch<'a> {
    context: &'a Context,
    arguments: &'a Args,
    keys: Keys,
    /// The cluster whose revisions the watcher has.
    cluster: ClusterId,
    watcher: Watcher,
    initial: Option<Initial>,
    /// Number of changes that are still wanted.
    left: u64,
}

/// The point at which a watch begins.
struct Beginning {
    after: Index,
    initial: Option<Initial>,
}

/// Finds out where to begin, and prints the existing keys if the user wants them. Fails when no node answers.
async fn begin(context: &Context, arguments: &Args, client: &mut Client, keys: Keys) -> Result<Beginning, Failure> {
    let failed = |error| remote::failure("the watch", &error);
    let reading = &arguments.reading;
    let (consistency, at_least) = (reading.consistency, Index(reading.at_least.unwrap_or(0)));
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    if let Some(from) = arguments.from {
        let at = client.get(keys.first(), Consistency::Stale, at_least, timeout).await.map_err(failed)?.at;
        if from > at.next().0 {
            context.printer.note(format_args!("waiting for revision {from}; the node is at revision {at}"));
        }
        return Ok(Beginning { after: Index(from).prev(), initial: None });
    }
    if !arguments.initial {
        let at = client.get(keys.first(), consistency, at_least, timeout).await.map_err(failed)?.at;
        context.printer.note(format_args!("watching from revision {}", at.next()));
        return Ok(Beginning { after: at, initial: None });
    }
    print_present(context, arguments, client, keys).await
}

async fn print_present(
    context: &Context,
    arguments: &Args,
    client: &mut Client,
    keys: Keys,
) -> Result<Beginning, Failure> {
    let failed = |error| remote::failure("the watch", &error);
    let (consistency, at_least) = (arguments.reading.consistency, Index(arguments.reading.at_least.unwrap_or(0)));
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    let (mut initial, mut count) = (Initial::new(keys), 0);
    while let Some((query, reached)) = initial.question() {
        let ask = RequestBody::Read { query, consistency, at_least: at_least.max(reached) };
        let aim = Aim::of(&ask);
        let reply = client.call(ask, aim, timeout).await.map_err(failed)?;
        for existing in initial.take(reply).map_err(failed)? {
            count += 1;
            print(context, arguments, &existing, true)?;
        }
    }
    context.printer.flush()?;
    let after = initial.since();
    let keys = if count == 1 { "key is" } else { "keys are" };
    context.printer.note(format_args!("{count} {keys} present; watching from revision {}", after.next()));
    Ok(Beginning { after, initial: Some(initial) })
}

impl Watch<'_> {
    async fn follow(&mut self, client: &mut Client) -> Result<(), Failure> {
        let (printer, mut is_silent) = (&self.context.printer, false);
        while self.left > 0 {
            let Call { ask, aim, deadline, .. } = self.watcher.call(0, Instant::now());
            let result = client.call(ask, aim, deadline.saturating_duration_since(Instant::now())).await;
            if client.serving_cluster() != self.cluster {
                self.begin_again(client).await?;
                is_silent = false;
                continue;
            }
            let changes = match self.watcher.take(Completion { token: 0, result }) {
                Err(error) if error.may_retry() => {
                    if !core::mem::replace(&mut is_silent, true) {
                        printer.note("no node answers; the watch continues where it stopped as soon as one does");
                    }
                    continue;
                }
                result => result.map_err(|error| remote::failure("the watch", &error))?,
            };
            if core::mem::take(&mut is_silent) {
                printer.note("connected again");
            }
            self.print_new(&changes)?;
        }
        Ok(())
    }

    /// Continues in the cluster that has replaced the watched one.
    async fn begin_again(&mut self, client: &mut Client) -> Result<(), Failure> {
        let printer = &self.context.printer;
        let Beginning { after, initial } = loop {
            self.cluster = client.serving_cluster();
            printer.alert(format_args!(
                "the cluster {} has replaced the watched one, and may lack changes that were printed; only the keys \
                 that follow exist now",
                self.cluster
            ));
            if !printer.is_table() {
                printer.item("raftctl.watch-break/v1", &serde_json::json!({"cluster_id": self.cluster.to_string()}))?;
            }
            match print_present(self.context, self.arguments, client, self.keys.clone()).await {
                // The other nodes of the new cluster may still be joining.
                Err(failure) if failure.exit == Exit::Unavailable => {}
                begun => break begun?,
            }
        };
        self.watcher = Watcher::new(self.keys.clone(), after, self.arguments.prev);
        self.initial = initial;
        Ok(())
    }

    /// Prints the changes up to now. The node that has served the watch may be cut off, so its silence proves nothing.
    async fn catch_up(&mut self, client: &mut Client, keys: &Keys) -> Result<(), Failure> {
        let (failed, consistency) = (|error| remote::failure("the watch", &error), self.arguments.reading.consistency);
        let now = client.get(keys.first(), consistency, Index(0), LAST_CHECK_TIMEOUT).await.map_err(failed)?.at;
        let aim = if consistency == Consistency::Stale { Aim::Anyone } else { Aim::Leader };
        let deadline = Instant::now() + LAST_CHECK_TIMEOUT;
        while self.left > 0 && self.watcher.told() < now {
            if Instant::now() > deadline {
                let next = self.watcher.told().next();
                self.context.printer.alert(format_args!("more changes may exist; to continue, use --from {next}"));
                break;
            }
            let Call { mut ask, .. } = self.watcher.call(0, Instant::now());
            if let RequestBody::Watch { wait, .. } = &mut ask {
                *wait = Duration::ZERO;
            }
            let result = client.call(ask, aim, LAST_CHECK_TIMEOUT).await;
            let changes = self.watcher.take(Completion { token: 0, result }).map_err(failed)?;
            self.print_new(&changes)?;
        }
        Ok(())
    }

    fn print_new(&mut self, changes: &[KeyChange]) -> Result<(), Failure> {
        let is_new = |change: &&KeyChange| self.initial.as_ref().is_none_or(|initial| !initial.shows(change));
        for change in changes.iter().filter(is_new).take(usize::try_from(self.left).unwrap_or(usize::MAX)) {
            print(self.context, self.arguments, change, false)?;
            self.left -= 1;
        }
        self.context.printer.flush()
    }
}

/// `initial`: the key existed when the watch began.
fn print(context: &Context, arguments: &Args, change: &KeyChange, initial: bool) -> Result<(), Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        return printer.item("raftctl.change/v1", &view(change, arguments, initial));
    }
    let shorten = printer.stdout_is_terminal();
    let text = |bytes: &[u8]| match arguments.base64 {
        true => values::encode_base64(bytes),
        false => printable(bytes, shorten),
    };
    let value = change.current.as_ref().map_or_else(String::new, |state| format!("\t{}", text(&state.value)));
    let before = match &change.previous {
        Some(state) => format!("\t(was {})", text(&state.value)),
        None if arguments.prev && !initial => format!("\t({})", without_previous(change)),
        None => String::new(),
    };
    printer.line(format_args!("{}\t{}\t{}{value}{before}", change.revision, event_word(change), text(&change.key)))
}

/// Why a change comes without the previous value that the user asked for.
fn without_previous(change: &KeyChange) -> &'static str {
    match &change.current {
        Some(state) if state.created == change.revision => "did not exist",
        _ => "the previous value was omitted: one revision changed too much",
    }
}

fn view(change: &KeyChange, arguments: &Args, initial: bool) -> ChangeView {
    let value = |state: &Option<State>| state.as_ref().map(|state| state.value.clone()).unwrap_or_default();
    let (now, before) = (value(&change.current), value(&change.previous));
    let (texts, base64) = as_text(&[&change.key, &now, &before], arguments.base64);
    let previous = change.previous.as_ref().map(|state| PreviousView {
        value: texts[2].clone(),
        revision: state.revision.0,
        version: state.version,
    });
    let current = change.current.as_ref();
    ChangeView {
        event: event_word(change),
        key: texts[0].clone(),
        revision: change.revision.0,
        value: current.map(|_| texts[1].clone()),
        version: current.map(|state| state.version),
        created: current.map(|state| state.created.0),
        previous: (arguments.prev && !initial).then_some(previous),
        initial,
        base64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_key_that_was_created_did_not_exist_before() {
        let change = |current: Option<u64>| KeyChange {
            revision: Index(7),
            key: b"k".to_vec(),
            current: current.map(|created| State {
                value: Vec::new(),
                revision: Index(7),
                created: Index(created),
                version: 1,
            }),
            previous: None,
        };
        assert_eq!(without_previous(&change(Some(7))), "did not exist");
        for left_out in [Some(3), None] {
            assert!(without_previous(&change(left_out)).contains("omitted"), "{left_out:?}");
        }
    }
}
