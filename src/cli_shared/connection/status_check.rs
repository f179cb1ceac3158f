//! What `status` and `cluster status` share: their options, the report, and the exit code.

use raftctl_admin::status::check;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::api::problems::Gate;

use crate::Context;
use crate::connection::remote;
use crate::connection::status_report::{WaitFor, print, state_not_reached, watch};
use crate::targets::selection;

#[derive(Clone, Debug, Default, clap::Args)]
pub struct Expected {
    /// Exit with 5 unless the cluster is healthy
    #[arg(long)]
    pub check: bool,

    /// Wait for this state until --timeout, and exit with 5 if it is not reached
    #[arg(long, value_name = "STATE")]
    pub wait: Option<WaitFor>,
}

pub fn show(context: &Context, expected: &Expected) -> Result<Exit, Failure> {
    let target = selection::target(context)?;
    let report = remote::block_on_read("the status request", async {
        let mut client = remote::open_even_stopped(context, None).await?;
        let report = watch(context, expected.wait, expected.check, &target, &mut client).await;
        client.close().await;
        Ok(report)
    })?;
    print(context, &report)?;
    if let Some(missed) = expected.wait.filter(|state| !state.is_met(&report)) {
        return Err(state_not_reached(missed, &report));
    }
    if expected.check {
        check(&report, Gate::Check)?;
    }
    if report.any_reachable() { Ok(Exit::Done) } else { Ok(Exit::Unavailable) }
}
