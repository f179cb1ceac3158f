//! `raftctl config`: writes a cluster file to start from, checks cluster files, describes them for editors, and shows
//! the settings in force.

mod exported_clients;
mod history;
mod init;
mod shared;
mod view;

use std::path::PathBuf;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cluster::spec::{self, Source};
use raftctl_diagnostic::{Exit, Failure};

/// Create and check cluster files, and show and change settings
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Configure"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl config init
  raftctl config check raftctl.yaml
  raftctl config view --show-origin
  raftctl config set raft.election_timeout=2s")]
pub enum Command {
    /// Create a cluster file with all keys and their defaults
    Init(init::Args),

    /// Check cluster files for errors
    Check(CheckArgs),

    /// Print the JSON Schema of cluster files, for editors
    Schema(SchemaArgs),

    /// Show the settings in effect, and where they come from
    View(view::Args),

    /// Change cluster-wide settings without a restart
    Set(shared::SetArgs),

    /// Apply the cluster-wide settings of a cluster file, or go back to an earlier revision
    Apply(shared::ApplyArgs),

    /// Print the cluster as a cluster file
    Export(shared::ExportArgs),

    /// Show who changed which cluster-wide setting, and when
    History(history::Args),
}

#[derive(Clone, Debug, clap::Args)]
#[command(alias = "validate")]
#[command(add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl config init
  raftctl config check raftctl.yaml")]
pub struct CheckArgs {
    /// Cluster files to check; `-` is stdin
    #[arg(value_name = "FILE", required = true, value_hint = clap::ValueHint::FilePath)]
    pub files: Vec<PathBuf>,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl config schema > cluster.schema.json

With the YAML language server, a cluster file that begins with
  # yaml-language-server: $schema=cluster.schema.json
gets completion and validation while you edit it.")]
pub struct SchemaArgs {}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Init(arguments) => init::run(context, &arguments),
        Command::Check(arguments) => check(context, &arguments),
        Command::Schema(SchemaArgs {}) => {
            let schema = serde_json::to_string_pretty(&spec::schema()).expect("a schema is plain data");
            context.printer.line(schema)?;
            Ok(Exit::Done)
        }
        Command::View(arguments) => view::run(context, &arguments),
        Command::Set(arguments) => shared::set(context, &arguments),
        Command::Apply(arguments) => shared::apply(context, &arguments),
        Command::Export(shared::ExportArgs {}) => shared::export(context),
        Command::History(history::Args {}) => history::run(context),
    }
}

/// Checks all files, and prints the error of each bad one.
fn check(context: &Context, arguments: &CheckArgs) -> Result<Exit, Failure> {
    let mut exit = Exit::Done;
    for path in &arguments.files {
        let source = if path.as_os_str() == "-" { Source::Stdin } else { Source::File(path.clone()) };
        let spec = match spec::check(&source) {
            Ok(spec) => spec,
            Err(error) => {
                let failure = Failure::from(&error);
                context.printer.failure(&failure);
                exit = failure.exit;
                continue;
            }
        };
        let view = Checked {
            file: source.label(),
            cluster: spec.cluster.clone(),
            voters: spec.voters(),
            learners: spec.nodes.len() - spec.voters(),
        };
        if !context.printer.is_table() {
            context.printer.item("raftctl.config-check/v1", &view)?;
            continue;
        }
        let Checked { file, cluster, voters, learners } = view;
        let count = |number: usize, what: &str| format!("{number} {what}{}", if number == 1 { "" } else { "s" });
        let (voters, learners) = (count(voters, "voter"), count(learners, "learner"));
        context.printer.line(format_args!("{file}: cluster {cluster}, {voters}, {learners}: OK"))?;
    }
    Ok(exit)
}

#[derive(serde::Serialize)]
struct Checked {
    file: String,
    cluster: String,
    voters: usize,
    learners: usize,
}
