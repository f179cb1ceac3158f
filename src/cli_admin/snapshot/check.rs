//! `raftctl snapshot check`: shows that this machine could restore all that the cluster has acknowledged so far.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::entry::time_text;
use raftctl_kv::api::Consistency;
use raftctl_raft::{ClusterId, Index};
use raftctl_recovery::archives::Archive;
use serde_json::json;

use super::archive::{section_in, verify};

/// Time that the archive has by default to reach the cluster.
const TIMEOUT: Duration = Duration::from_secs(30);

const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl snapshot check prod.yaml

Asks the cluster for its last entry, and waits up to 30 seconds or --timeout until the archive has it. It then reads all
objects and restores the newest state as a trial, with the key and the credentials that this machine has. Nothing is
changed. Exits with 7 if the archive is behind or damaged, and with 2 if a restore would not choose it by itself.")]
pub struct CheckArgs {
    /// Cluster file with a section `backup:`
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,
}

pub(super) fn run(context: &Context, arguments: &CheckArgs) -> Result<Exit, Failure> {
    let (cluster, section) = section_in(&arguments.file)?;
    let (id, last) =
        last_entry(&context.with(context.global.for_cluster(&cluster, &context.environment))).map_err(|failure| {
            failure.also("this check needs the running cluster; without it, use `snapshot list` and `snapshot verify`")
        })?;
    let archive = Archive::of_cluster(&section, &cluster, id)?;
    let deadline = Instant::now() + context.timeout_or(TIMEOUT);
    let reached = with_spinner(context, "waiting for the newest entries", || wait_for(&archive, last, deadline))?;
    if reached < last.0 {
        return Err(Failure::new(Code::NotInArchive, format!("the archive of {cluster} is behind"))
            .cause(format!("it can restore entries up to {reached}, and the cluster has {last}"))
            .fix(("see what the leader reports: ", raftctl("status").with(format_args!("--cluster {cluster}")))));
    }
    let (found, bytes) = verify(context, &archive)?;
    archive.check_chosen()?;
    let loaded = &found.state.loaded;
    let (restored, keys) = (loaded.meta.last.index, loaded.image.map().len());
    if context.printer.is_table() {
        let keys = counted(keys, "key");
        context
            .printer
            .line(format_args!("{cluster}: the archive restores all writes so far: {keys} after entry {restored}"))?;
    } else {
        let until = found.complete_until_ms.and_then(time_text);
        let checked =
            json!({"cluster": cluster, "last": restored.0, "keys": keys, "bytes": bytes, "complete_until": until});
        context.printer.document("raftctl.snapshot-check/v1", &checked)?;
    }
    Ok(Exit::Done)
}

fn last_entry(context: &Context) -> Result<(ClusterId, Index), Failure> {
    const WHAT: &str = "the request for the last entry";
    // A handler for Ctrl-C would stay installed, and swallow the signal during the long wait and the trial.
    remote::block_on(remote::with_client(context, None, async |client| {
        let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
        let read = client.get(b"backup", Consistency::Linearizable, Index(0), timeout).await;
        Ok((client.serving_cluster(), read.map_err(|error| remote::failure(WHAT, &error))?.at))
    }))
}

/// Waits for the entry, and for the head of a new archive. Returns the last entry that the archive can restore.
fn wait_for(archive: &Archive, wanted: Index, deadline: Instant) -> Result<u64, Failure> {
    loop {
        let reached = archive.reader()?.spans().last().map_or(0, |span| span.last);
        if reached >= wanted.0 && archive.has_data()? || Instant::now() >= deadline {
            return Ok(reached);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}
