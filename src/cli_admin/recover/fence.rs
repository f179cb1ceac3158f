//! `raftctl recover fence`: fences the witness of a replaced cluster, if the restore or the recovery could not.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::old_witness;
use raftctl_cli_shared::local::clusters::losses::close_witness;
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::plan::witness::NamedWitness;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::{ClusterId, WitnessId};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl recover fence /mnt/share/prod --cluster-id 7e392a73a8c0e1699ff23f7b8dcf4c9a

A successor fences the old witness by itself. If it could not, it prints this command. Fencing cannot be undone: no
node of that cluster can use the witness again.")]
#[group(id = "RecoverFenceArgs")]
pub struct Args {
    /// Address of the old witness
    #[arg(value_name = "ADDRESS", value_hint = clap::ValueHint::DirPath)]
    pub address: String,

    /// Id of the cluster that was replaced; the witness of another cluster is refused
    #[arg(long, value_name = "ID")]
    pub cluster_id: ClusterId,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

pub(super) fn run(context: &Context, Args { address, cluster_id, yes }: &Args) -> Result<Exit, Failure> {
    let witness = NamedWitness::at(*cluster_id, address, WitnessId::NONE);
    let failed = |cause: String| {
        Failure::new(Code::WitnessUnusable, format!("cannot fence the witness {address}"))
            .cause(format!("it {cause}"))
            .fix("run this on a machine that reaches the witness, as a user who may write to it")
    };
    let (_, contents) = old_witness::read(&witness).map_err(failed)?;
    if !contents.is_closed {
        confirm(context, *yes, &close_witness(address, &[]))?;
        old_witness::close(&witness).map_err(failed)?;
    }
    if context.printer.is_table() {
        let state = if contents.is_closed { "was fenced already" } else { "is fenced" };
        context.printer.line(format_args!("the witness {address} {state}"))?;
    } else {
        let result = object! { address, cluster_id: cluster_id.to_string(), was_fenced: contents.is_closed };
        context.printer.document("raftctl.recover-fence/v1", &result)?;
    }
    Ok(Exit::Done)
}
