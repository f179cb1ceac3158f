//! Runs commands that read the files of a node on its host.

use std::ffi::OsString;
use std::io::Write as _;
use std::time::Duration;

use clap::ValueEnum as _;
use raftctl_cluster::plan::processes::named;
use raftctl_cluster::plan::safety;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_hosts::fleet::{Fleet, Machine};
use raftctl_hosts::protocol::{Invocation, Kind, Request};
use raftctl_hosts::session::Sink;

use super::visit::{fleet_to_read, warn_of_former};
use super::wording::Words;
use crate::Context;
use crate::connection::{remote, status_report};
use crate::targets::selection;

/// Maximum number of bytes of a command's stderr that are kept for an error.
const ERROR_BYTES_MAX: usize = 64 * 1024;

/// Time for the members to say whether a node keeps up.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// The machines of the named nodes, or of all, and the reasons why others cannot be read.
pub fn readable<'a>(
    context: &Context,
    fleet: &'a Fleet,
    names: &[String],
) -> Result<(Vec<&'a Machine>, Vec<Failure>), Failure> {
    let sites = named(&fleet.hosts, names).map_err(|refusal| Words::new(context, fleet).refusal(&refusal))?;
    let machines = sites.iter().map(|site| fleet.at(&site.route)).collect::<Result<_, _>>()?;
    let others = fleet.hosts.sites.iter().filter(|_| names.is_empty());
    Ok((machines, others.filter_map(|site| fleet.at(&site.route).and_then(Machine::record).err()).collect()))
}

/// A command for the node of this machine.
pub fn invocation(
    machine: &Machine,
    arguments: impl IntoIterator<Item: Into<OsString>>,
) -> Result<Invocation, Failure> {
    let (data_dir, arguments) = (machine.record()?.data_dir.clone(), arguments.into_iter().map(Into::into).collect());
    Ok(Invocation { data_dir, arguments, output: None, file: None })
}

/// Runs a command, and passes its stdout to `sink`.
///
/// # Errors
/// It ends with another code than 0 and those in `also_fine`.
pub fn read(
    machine: &Machine,
    invocation: Invocation,
    also_fine: &[u8],
    mut sink: impl FnMut(&[u8]) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut errors = Vec::new();
    let split: Sink<'_, Failure> = &mut |kind, bytes| {
        if kind == Kind::Data {
            return sink(bytes);
        }
        errors.extend(bytes.iter().take(ERROR_BYTES_MAX.saturating_sub(errors.len())));
        Ok(())
    };
    let code: u8 = machine.session.stream(&Request::Run(Box::new(invocation)), None, split)?;
    if code == 0 || also_fine.contains(&code) {
        return Ok(());
    }
    let text = String::from_utf8_lossy(&errors);
    let error = text.lines().find_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let parts: Vec<&str> = ["message", "cause"].iter().filter_map(|key| error.as_ref()?[key].as_str()).collect();
    Err(Failure::new(
        Code::HostUnsuitable,
        format!("{}: the command failed with exit code {code}", machine.session.name),
    )
    .cause(if parts.is_empty() { text.trim().to_owned() } else { parts.join(": ") }))
}

/// Runs the typed command on the host of the node whose log it reads. Returns none if `sources` are not nodes on hosts.
/// `needs_newest`: the answer would be incomplete without entries that only other nodes have.
///
/// # Errors
/// The command is about several nodes, or the host cannot be reached.
pub fn offline_command(
    context: &Context,
    sources: &[OsString],
    typed: &[OsString],
    needs_newest: bool,
) -> Result<Option<Exit>, Failure> {
    let is_name = |source: &OsString| source.to_str().is_some_and(|text| !text.contains(['/', '.']));
    let saved = if sources.iter().all(is_name) { selection::on_hosts(context)? } else { None };
    let Some(saved) = saved else { return Ok(None) };
    let [node] = sources else {
        return Err(Failure::new(Code::Usage, format!("the logs of {} are on different machines", saved.name)).fix((
            "name one node; or fetch all logs with `",
            raftctl("bundle").with("logs.tar --with-log"),
            "`, and name that file",
        )));
    };
    let fleet = fleet_to_read(context, &saved)?;
    let machine = readable(context, &fleet, &[node.to_string_lossy().into_owned()])?.0[0];
    warn_of_former(context, &fleet, &[machine]);
    context.printer.note(format_args!("{}: reading {}", machine.session.name, machine.record()?.data_dir.display()));
    if needs_newest && !keeps_up(context, machine) {
        let node = node.display();
        context.printer.alert(format_args!("the result may be incomplete: {node} is not known to keep up with a leader, so other nodes may have later entries"));
    }
    let output = context.global.output.and_then(|format| Some(format.to_possible_value()?.get_name().to_owned()));
    let request = Request::Run(Box::new(Invocation { output, ..invocation(machine, typed.iter().skip(1).cloned())? }));
    let code = machine.session.stream(&request, None, &mut |kind, bytes| match kind {
        Kind::Data => context.printer.bytes(bytes).and_then(|()| context.printer.flush()),
        _ => Ok(std::io::stderr().write_all(bytes)?),
    })?;
    Ok(Some(Exit::Of(code)))
}

/// The host cannot compare its log with the others, so the leader is asked.
fn keeps_up(context: &Context, machine: &Machine) -> bool {
    let name = &machine.site.route.node;
    machine.site.is_running()
        && remote::block_on(status_report::view_now(context, STATUS_TIMEOUT)).is_ok_and(|report| {
            // The leader judges only voters.
            let has_all = safety::member(&report, name).is_some_and(|member| member.lag == Some(0));
            report.leader.is_some() && (safety::keeps_up(&report, name) || has_all)
        })
}
