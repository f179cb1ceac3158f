//! `raftctl snapshot keep-cluster`: makes the running cluster the one that a restore chooses.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use raftctl_admin::members::LIST_REQUEST;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{admin, remote};
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_cluster::spec::{self, Source};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_recovery::archives::folders_in;
use raftctl_recovery::keeping::{Keeping, Loss, REQUEST};
use serde_json::json;

use super::archive::section_in;

/// Time that the archive has by default to show the choice.
const TIMEOUT: Duration = Duration::from_secs(30);

const POLL_INTERVAL: Duration = Duration::from_millis(500);

const OTHER_RUNS: &str = "stop the other cluster if it still runs, then run this command again";

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster().last_resort())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl snapshot keep-cluster prod.yaml --dry-run
  raftctl snapshot keep-cluster prod.yaml

Use this if `status` reports that another archive has writes that the cluster lacks (E0758), or that a restore has
replaced the cluster by mistake (E0769). It shows the newest of those writes, and asks. A restore then chooses this
cluster, until the other archive gets further writes. Clients that the other cluster has revoked are revoked here too.
A replaced cluster serves keys again, even if the store is gone. A predecessor's archive expires after `backup.keep`.")]
pub struct KeepClusterArgs {
    /// Cluster file with a section `backup:`
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,

    /// Show what would be given up, and change nothing
    #[arg(long)]
    pub dry_run: bool,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

pub(super) fn run(context: &Context, arguments: &KeepClusterArgs) -> Result<Exit, Failure> {
    let spec = spec::read(&Source::File(arguments.file.clone()), None, &[]).map_err(|error| Failure::from(&error))?;
    let (cluster, section) = (&spec.cluster, spec.backup());
    let context = &context.with(context.global.for_cluster(cluster, &context.environment));
    let read = |may_skip_store| plan(context, cluster, &arguments.file, may_skip_store);
    let keeping = with_spinner(context, "reading the archives", || read(true))?;
    let losses = keeping.as_ref().map(|keeping| keeping.losses(&section)).unwrap_or_default();
    match &keeping {
        Some(keeping) => show(context, keeping, &losses)?,
        None => context.printer.note(format_args!("{cluster}: a restore chooses this cluster already")),
    }
    if let Some(shown) = keeping.as_ref().filter(|_| !arguments.dry_run) {
        confirm(context, arguments.yes, &format!("keep {cluster}, and give up the writes in the other archives"))?;
        if let Some(present) = read(true)? {
            refuse_other_plan(shown, &present)?;
            remote::request_with_client(context, None, REQUEST, async |client| present.commit(client).await)?;
        }
        let in_store = || if shown.unknown.is_some() { Ok(None) } else { read(false) };
        with_spinner(context, "waiting for the archive", || wait(context, shown, &in_store))?;
        let result =
            if shown.unknown.is_some() { "it serves keys again" } else { "a restore now chooses this cluster" };
        context.printer.note(format_args!("{cluster}: {result}"));
    }
    if !context.printer.is_table() {
        let describe = |loss: &Loss| json!({"address": loss.address, "last_change": loss.change, "newest_writes": loss.writes, "problem": loss.problem});
        let given_up: Vec<_> = losses.iter().map(describe).collect();
        let changed = keeping.is_some() && !arguments.dry_run;
        let revoked = keeping.map(|keeping| keeping.revoked).unwrap_or_default();
        let kept = json!({"cluster": cluster, "changed": changed, "given_up": given_up, "revoked": revoked});
        context.printer.document("raftctl.snapshot-keep-cluster/v1", &kept)?;
    }
    Ok(Exit::Done)
}

fn plan(context: &Context, cluster: &str, file: &Path, may_skip_store: bool) -> Result<Option<Keeping>, Failure> {
    let (id, config) = remote::read_with_client(context, None, LIST_REQUEST, async |client| {
        let config = admin::of(context, client).configuration().await?.config;
        Ok((client.serving_cluster(), config))
    })?;
    let folders = section_in(file).and_then(|(_, section)| folders_in(&section, None));
    let planned = folders.and_then(|folders| Keeping::plan(&folders, cluster, id, &config, None));
    if may_skip_store && reports_any(context, &[Code::ClusterReplaced])? {
        return Ok(Some(Keeping::without_store(planned, (cluster, id), &config, None)));
    }
    planned
}

fn reports_any(context: &Context, kinds: &[Code]) -> Result<bool, Failure> {
    admin::request(context, "the status request", async |admin| {
        Ok(admin.watch(None, false).await.problems.iter().any(|problem| kinds.contains(&problem.code)))
    })
}

fn show(context: &Context, keeping: &Keeping, losses: &[Loss]) -> Result<(), Failure> {
    let printer = &context.printer;
    let unknown = |cause| {
        format!("gives up the cluster that has replaced this one, with unknown writes and revocations: {cause}")
    };
    let mut lines = Vec::from_iter(keeping.unknown.as_ref().map(unknown));
    for Loss { address, change, writes, problem, save, .. } in losses {
        lines.push(format!("gives up {address}, with changes up to entry {change}"));
        lines.extend(problem.iter().map(|problem| format!("  its writes and revocations may be unread: {problem}")));
        let heading = if writes.is_empty() {
            "any writes are in its snapshots or in older entries"
        } else {
            "its newest writes:"
        };
        lines.push(format!("  {heading}"));
        lines.extend(writes.iter().map(|write| format!("    {write}")));
        lines.push(format!("  to save its keys: {save}"));
    }
    lines.extend(keeping.revoked.iter().map(|name| format!("revokes {name}, as the other cluster has done")));
    for line in lines {
        if printer.is_table() {
            printer.line(line)?;
        } else {
            printer.note(line);
        }
    }
    for name in &keeping.revoked_admins {
        printer
            .alert(format_args!("{name} is an admin here; its certificates from before that revocation stop working"));
    }
    Ok(())
}

fn refuse_other_plan(shown: &Keeping, present: &Keeping) -> Result<(), Failure> {
    if present.approval == shown.approval && present.revoked.iter().all(|name| shown.revoked.contains(name)) {
        return Ok(());
    }
    Err(Failure::new(Code::OtherArchive, "another archive has changed since it was shown").fix(OTHER_RUNS))
}

/// Also waits for the leader, so that `status --check` passes afterwards.
fn wait(
    context: &Context,
    shown: &Keeping,
    read: &dyn Fn() -> Result<Option<Keeping>, Failure>,
) -> Result<(), Failure> {
    let deadline = Instant::now() + context.timeout_or(TIMEOUT);
    let kinds = [Code::ClusterReplaced, Code::OtherArchive];
    let is_reported = || reports_any(context, if shown.unknown.is_some() { &kinds[..1] } else { &kinds });
    while Instant::now() < deadline {
        std::thread::sleep(POLL_INTERVAL);
        match read()? {
            Some(present) => refuse_other_plan(shown, &present)?,
            None if is_reported()? => {}
            None => return Ok(()),
        }
    }
    Err(Failure::new(Code::BackupStalled, "the cluster has recorded the choice, but its backup does not show it yet")
        .fix(("see what the leader reports: ", raftctl("status"))))
}
