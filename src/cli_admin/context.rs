//! `raftctl context`: names for clusters on other machines, and the cluster that commands use when none is named.
//!
//! This module has the commands; `contexts` has the files, and `selection` resolves a name for other commands.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::cluster_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::targets::saved_contexts::SavedContext;
use raftctl_cli_shared::targets::selection::Used;
use raftctl_cli_shared::targets::{identity_secret, saved_contexts, selection};
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cluster::atomic_file::TemporaryDirectory;
use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_transport::identity::Identity;

/// Manage connections to remote clusters
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Configure"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl context add prod --endpoint n1.example:7101,n2.example:7101 --identity ./ops
  raftctl context use prod
  raftctl status --cluster prod")]
pub enum Command {
    /// Save the addresses and identity for a remote cluster
    Add(AddArgs),

    /// Select the default cluster: a context, or a local cluster
    Use(UseArgs),

    /// List contexts
    Ls(LsArgs),

    /// Delete a context and its copy of the identity
    Rm(RmArgs),
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl context add prod --endpoint n1.example:7101,n2.example:7101 --identity ./ops

--endpoint takes one or more nodes; the others are discovered. --identity is a directory with cert.pem, key.pem and
ca.pem, which are copied. If no node answers, the context is still saved, and the next command discovers the others.

`--identity -` reads a Kubernetes Secret from stdin, as `cert issue --out -` prints it. See
docs/operate/kubernetes.md.")]
#[group(id = "ContextAddArgs")]
pub struct AddArgs {
    /// Name of the context; local clusters cannot have the same name
    #[arg(value_name = "NAME", value_parser = cluster_name)]
    pub name: String,
    /// Replace the identity of an existing context, and its addresses if --endpoint is given
    #[arg(long)]
    pub force: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl context use prod
  raftctl context use demo          a local cluster
  raftctl context use --none        clear the selection

--cluster, --endpoint and their environment variables take precedence. `cluster` commands only see local clusters; they use
the selected one if it is local.")]
#[group(id = "ContextUseArgs")]
pub struct UseArgs {
    /// Context or local cluster to select
    #[arg(value_name = "NAME", required_unless_present = "none",
        add = facts::Offer::Clusters)]
    pub name: Option<String>,

    /// Clear the selection
    #[arg(long, conflicts_with = "name")]
    pub none: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(alias = "list", add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl context ls
  raftctl context ls -o json")]
#[group(id = "ContextLsArgs")]
pub struct LsArgs {}

#[derive(Clone, Debug, clap::Args)]
#[command(aliases = ["remove", "delete"], add = facts::chooses_no_cluster().last_resort())]
#[command(after_help = "\
Examples:
  raftctl context rm prod")]
#[group(id = "ContextRmArgs")]
pub struct RmArgs {
    /// Context to delete
    #[arg(value_name = "NAME", add = facts::Offer::Contexts)]
    pub name: String,
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    let home = saved_contexts::home(&context.environment)?;
    match command {
        Command::Add(AddArgs { name, force }) => add(context, &name, force)?,
        Command::Use(UseArgs { name, .. }) => {
            let chosen = name.as_deref().map(|name| selection::selectable(&context.environment, name)).transpose()?;
            saved_contexts::choose(&home, name.as_deref())?;
            let now = match chosen {
                None => "no cluster is selected".to_owned(),
                Some(Used::Remote(saved)) => format!("{} is selected", saved.name),
                Some(Used::Local(cluster)) => format!("{} is selected, a local cluster", cluster.name),
            };
            context.printer.note(now);
            print_result(context, name.as_deref(), "used")?;
        }
        Command::Ls(LsArgs {}) => list(context, &home)?,
        Command::Rm(RmArgs { name }) => {
            let was_selected = saved_contexts::used(&home).is_ok_and(|used| used.as_ref() == Some(&name));
            saved_contexts::remove(&home, &name)?;
            let selection = if was_selected { "; no cluster is selected now" } else { "" };
            context.printer.note(format_args!("{name}: deleted{selection}"));
            print_result(context, Some(&name), "removed")?;
        }
    }
    Ok(Exit::Done)
}

fn add(context: &Context, name: &str, force: bool) -> Result<(), Failure> {
    let endpoints = selection::endpoints_of(&context.global.endpoint);
    let identity = context.global.identity.as_deref().ok_or_else(|| {
        Failure::new(Code::NoIdentity, "no identity given for this cluster").fix("add --identity DIR")
    })?;
    let unpacked = (identity.as_os_str() == "-").then(identity_from_stdin).transpose()?;
    let identity = unpacked.as_ref().map_or(identity, TemporaryDirectory::path);
    let saved = match saved_contexts::find(&saved_contexts::home(&context.environment)?, name)? {
        Some(saved) if force => saved_contexts::replace(&saved, &endpoints, identity).map(|()| saved)?,
        Some(_) => {
            return saved_contexts::refuse_context(&context.environment, name).map_err(|failure| {
                failure.fix((
                    "choose another name, or add --force to replace its identity",
                    same_command().with_flag("--force").implied(),
                ))
            });
        }
        None => saved_contexts::save(&context.environment, name, &endpoints, identity)?,
    };
    // A context with hosts knows all members, and may need SSH to reach them.
    if !saved.has_hosts()
        && let Err(failure) = remote::learn_members(context, name)
    {
        context.printer.alert(format_args!("{name}: the other members are not known yet: {failure}"));
    }
    let SavedContext { cluster_id, .. } = saved;
    context.printer.note(format_args!("{name}: saved, for the cluster with ID {cluster_id}"));
    print_result(context, Some(name), "saved")
}

fn identity_from_stdin() -> Result<TemporaryDirectory, Failure> {
    let directory = raftctl_cluster::file_failures::scratch_directory()?;
    identity_secret::unpack(std::io::stdin().lock(), directory.path())?;
    Ok(directory)
}

/// Prints the result for scripts; users have already read a note.
fn print_result(context: &Context, name: Option<&str>, outcome: &'static str) -> Result<(), Failure> {
    match context.printer.is_table() {
        true => Ok(()),
        false => context.printer.document("raftctl.context/v1", &object! { name, outcome }),
    }
}

fn list(context: &Context, home: &std::path::Path) -> Result<(), Failure> {
    let used = saved_contexts::used(home).ok().flatten();
    let is_used = |name: &String| used.as_ref() == Some(name);
    let line = |saved: SavedContext| {
        // If the identity cannot be read, its subject and its expiry are unknown.
        let identity = Identity::load(&saved.identity).ok();
        let used = is_used(&saved.name);
        object! {
            name: saved.name,
            used,
            endpoints: saved.endpoints,
            cluster_id: saved.cluster_id,
            subject: identity.as_ref().map(|identity| identity.subject().to_string()),
            cert_expires: identity.map(|identity| identity.expires().to_string()),
        }
    };
    let contexts: Vec<_> = saved_contexts::all(home)?.into_iter().map(line).collect();
    let clusters = selection::clusters(&selection::home(&context.environment)?)?.into_iter();
    let cluster = |selection::LocalCluster { name, .. }| {
        let used = is_used(&name);
        object! { name, used }
    };
    let clusters: Vec<_> = clusters.map(cluster).collect();
    if !context.printer.is_table() {
        return context.printer.document("raftctl.contexts/v1", &object! { contexts, clusters });
    }
    let mut table = Table::new(&["CONTEXT", "USED", "AS", "EXPIRES", "ENDPOINTS"]);
    for one in &contexts {
        table.row([
            Cell::from(one.name.as_str()),
            Cell::from(if one.used { "yes" } else { "" }),
            Cell::known(one.subject.as_ref()),
            Cell::known(one.cert_expires.as_ref()),
            Cell::from(one.endpoints.join(",")),
        ]);
    }
    for one in &clusters {
        table.row([
            Cell::from(one.name.as_str()),
            Cell::from(if one.used { "yes" } else { "" }),
            Cell::from("–"),
            Cell::from("–"),
            Cell::from("on this machine"),
        ]);
    }
    context.printer.table(&table)
}
