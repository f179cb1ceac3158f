//! `raftctl get`: reads one value.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::bytes;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::connection::requests::earlier::moment_in_logs;
use raftctl_cli_shared::connection::requests::get::{print_earlier, read_and_print};
use raftctl_cli_shared::terminal::output::printable;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Exit, Failure};

pub use raftctl_cli_shared::connection::requests::get::Args;

/// Returns what a user may have meant by a word that is no key, such as `nodes`.
pub type Guess = fn(&str) -> Option<Advice>;

pub fn run(context: &Context, arguments: Args, guess: Guess) -> Result<Exit, Failure> {
    let read = remote::read_with_client(context, arguments.reading.node.as_deref(), "the read", async |client| {
        match moment_in_logs(context, client, "the read", bytes(&arguments.key, arguments.base64)?, arguments.at)
            .await?
        {
            Some(moment) => Ok(Err(moment)),
            None => read_and_print(context, &arguments, client).await.map(Ok),
        }
    })?;
    let exit = read.or_else(|moment| {
        print_earlier(context, &arguments, moment.target).map_err(|failure| moment.failure(failure))
    })?;
    if exit == Exit::Absent {
        explain_absence(context, &printable(&bytes(&arguments.key, arguments.base64)?, true), guess);
    }
    Ok(exit)
}

/// Scripts recognize a missing key by the exit code, so they get a note only if the key looks like a mistake.
fn explain_absence(context: &Context, key: &str, guess: Guess) {
    let printer = &context.printer;
    let advice = match key.strip_suffix('*') {
        Some(prefix) => Some(("for all keys with a prefix: ", raftctl("scan").with(quoted(prefix))).into()),
        // Keys such as `leader` are common, and plurals such as `nodes` are not.
        None if key.ends_with('s') || printer.stdout_is_terminal() => guess(key),
        None => None,
    };
    if advice.is_some() || printer.stdout_is_terminal() {
        printer.note(format_args!("key `{key}` not found"));
    }
    advice.into_iter().for_each(|advice| printer.next_step(advice));
}
