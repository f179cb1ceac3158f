//! Keeps later commands from logging in to a stolen host.

use raftctl_cluster::plan::site::Route;
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::binaries::Binaries;
use raftctl_hosts::fleet::{Fleet, LOCK_TIMEOUT, Locking};
use raftctl_hosts::former_hosts::hosts_of;
use raftctl_hosts::session::Agent;
use raftctl_hosts::transport::OverSsh;
use raftctl_raft::Member;

use super::wording;
use crate::Context;
use crate::targets::saved_contexts::SavedContext;

/// Keeps only the hosts of these members, in the context and in the records on those hosts.
pub fn forget(context: &Context, saved: &SavedContext, members: &[Member]) -> Result<(), Failure> {
    let (hosts, unknown) = hosts_of(members, saved.hosts()?);
    let outcome = unknown.map_or(Ok(()), |member| {
        let what = format!("the context {} does not know the host of {}", saved.name, member.name);
        Err(Failure::new(Code::HostConflict, what))
    });
    if hosts.is_empty() {
        return outcome;
    }
    saved.set_hosts(&hosts)?;
    let routes: Vec<Route> = hosts.iter().map(|host| Route::new(&host.node, &host.destination, true)).collect();
    let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
    let locking = Locking { timeout: context.timeout_or(LOCK_TIMEOUT), holder: wording::running_here("cert rotate") };
    let mut fleet = Fleet::new(&saved.name, Box::new(OverSsh), Binaries::new(&[])?, Agent::Installed, Some(locking));
    raftctl_hosts::former_hosts::forget(&mut fleet, &routes, &names, &|notice| wording::notice(context, notice))?;
    outcome
}
