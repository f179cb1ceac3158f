//! `raftctl cluster env`: prints the variables with which programs find a local cluster.

use std::collections::BTreeMap;
use std::ffi::OsString;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::variables::{self, ETCD_ENDPOINTS};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::{Code, Exit, Failure};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl cluster env
  eval \"$(raftctl cluster env --cluster demo)\"
  raftctl cluster env -o json | jq -r .variables.RAFTCTL_CLUSTER

These are the variables that `cluster run` gives its command, quoted for sh, bash and zsh. Variables that would select
another cluster are unset; in JSON, they are null.")]
pub struct Args {}

pub fn run(context: &Context) -> Result<Exit, Failure> {
    let (cluster, _) = selection::local_cluster(context)?;
    let mut variables = BTreeMap::new();
    for (name, value) in variables::of_cluster(context, &cluster)? {
        let value = value.map(OsString::into_string).transpose().map_err(|_| {
            Failure::new(Code::Usage, format!("cannot print {name}"))
                .cause("the path of the state directory is not UTF-8")
                .fix("rename that directory")
        })?;
        variables.insert(name, value);
    }
    if !variables.contains_key(ETCD_ENDPOINTS) {
        let name = &cluster.name;
        context
            .printer
            .note(format_args!("{name} does not serve the etcd API, so the variables of etcdctl stay as they are"));
    }
    if !context.printer.is_table() {
        context.printer.document("raftctl.cluster-env/v1", &object! { cluster: cluster.name, variables })?;
        return Ok(Exit::Done);
    }
    for (name, value) in &variables {
        match value {
            Some(value) => context.printer.data_line(format_args!("export {name}={}", quoted(value)))?,
            None => context.printer.data_line(format_args!("unset {}", quoted(name)))?,
        }
    }
    Ok(Exit::Done)
}
