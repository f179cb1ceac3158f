//! `raftctl get`: reads one value.

use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Exit, Failure};

use crate::Context;
use crate::base::arguments::bytes;
use crate::connection::remote;
use crate::connection::requests::earlier::moment_in_logs;
pub use crate::connection::requests::get::Args;
use crate::connection::requests::get::{print_earlier, read_and_print};
use crate::entry::guesses;
use crate::terminal::output::printable;

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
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
        explain_absence(context, &printable(&bytes(&arguments.key, arguments.base64)?, true));
    }
    Ok(exit)
}

/// Scripts recognize a missing key by the exit code, so they get a note only if the key looks like a mistake.
fn explain_absence(context: &Context, key: &str) {
    let printer = &context.printer;
    let advice = match key.strip_suffix('*') {
        Some(prefix) => Some(("for all keys with a prefix: ", raftctl("scan").with(quoted(prefix))).into()),
        // Keys such as `leader` are common, and plurals such as `nodes` are not.
        None if key.ends_with('s') || printer.stdout_is_terminal() => {
            guesses::instead_of_key(key).map(|meaning| meaning.advice)
        }
        None => None,
    };
    if advice.is_some() || printer.stdout_is_terminal() {
        printer.note(format_args!("key `{key}` not found"));
    }
    advice.into_iter().for_each(|advice| printer.next_step(advice));
}
