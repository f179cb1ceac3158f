//! `raftctl cluster status`: shows one local cluster with its processes.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{GlobalArguments, cluster_name_or_file};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::status_check;
use raftctl_cli_shared::local::clusters::context_of;
use raftctl_cli_shared::targets::selection;
use raftctl_diagnostic::{Exit, Failure};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"))]
#[command(alias = "ps")]
#[command(add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl cluster status
  raftctl cluster status demo -o json
  raftctl cluster status --wait healthy --timeout 30s

Exits with 0 if any node answers, even without a leader, and with 4 if none does; then it shows what is on disk.")]
#[group(id = "ClusterStatusArgs")]
pub struct Args {
    /// Cluster to show, or its file [default: the selected one]
    #[arg(value_name = "NAME|FILE", value_parser = cluster_name_or_file, add = facts::Offer::ClustersAndFiles)]
    pub name: Option<String>,

    #[command(flatten)]
    pub expected: status_check::Expected,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let cluster = arguments.name.or_else(|| context.global.cluster.clone());
    let context = context.with(GlobalArguments { cluster, ..context.global.clone() });
    if selection::on_hosts(&context)?.is_some() {
        return status_check::show(&context, &arguments.expected);
    }
    let (cluster, _) = selection::local_cluster(&context)?;
    status_check::show(&context_of(&context, &cluster), &arguments.expected)
}
