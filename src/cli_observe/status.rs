//! `raftctl status`: shows the leader, the progress of all members, and problems.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::status_check;
use raftctl_diagnostic::{Exit, Failure};

/// Show the state of a cluster: leader, members and problems
#[derive(Clone, Debug, Default, clap::Args)]
#[command(add = facts::Heading("Observe"))]
#[command(add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl status
  raftctl status --check && echo healthy
  raftctl status --wait writable --timeout 30s
  raftctl status -o json | jq .leader

Failure tolerance is the number of voters that can still fail without blocking writes. Only voters that are connected
to the leader and keep up with it count. A witness counts only if both voters can use it. In JSON, this summary is the
object `judgement`, with `takes_writes`, `takes_reads` and `can_lose`. Unknown values are null.

In a healthy cluster, every member has applied all that was committed when the check began. Members get two seconds for
that, or two election timeouts if that is longer. So the check also passes while clients write.

--check also fails for problems that need you although the cluster works, such as a certificate that will expire, a full
quota or a stalled backup. --wait healthy ignores those.

Exits with 0 if any node answers, even without a leader, and with 4 if none does. With --check or --wait, exits with 5
if the cluster is not in the requested state.")]
pub struct Args {
    #[command(flatten)]
    pub expected: status_check::Expected,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    status_check::show(context, &arguments.expected)
}
