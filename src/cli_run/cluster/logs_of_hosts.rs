//! `cluster logs` for nodes on hosts: each host selects its lines, and this merges them.

use std::sync::mpsc;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::threads;
use raftctl_cli_shared::hosts::forward::{self, invocation, readable};
use raftctl_cli_shared::hosts::visit::{fleet_to_read, warn_of_former, warn_of_others};
use raftctl_cli_shared::targets::saved_contexts::SavedContext;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_hosts::fleet::Machine;
use raftctl_hosts::parallel::at_once;
use raftctl_observe::LogLine;

use super::log_lines::{node_style, print_line};

/// Maximum number of lines that wait for the output with `--follow`.
const LINES_MAX: usize = 1_024;

/// `options`: those of the command on each host. `last`: the number of lines of all nodes together.
pub fn run(
    context: &Context,
    saved: &SavedContext,
    names: &[String],
    options: &[String],
    last: Option<usize>,
) -> Result<Exit, Failure> {
    let fleet = fleet_to_read(context, saved)?;
    let (machines, mut failures) = readable(context, &fleet, names)?;
    match names {
        [] => warn_of_others(context, &fleet),
        _ => warn_of_former(context, &fleet, &machines),
    }
    let print = |position: usize, line: &str| {
        print_line(context, &machines[position].site.route.node, node_style(position), line)
    };
    if options.iter().any(|option| option == "--follow") {
        failures.iter().for_each(|failure| context.printer.alert(&failure.what));
        let wanted: Vec<String> = machines.iter().map(|one| one.session.name.clone()).collect();
        return follow(
            context,
            fleet.into_machines().into_iter().filter(|one| wanted.contains(&one.session.name)).collect(),
            options,
        );
    }
    let mut all = Vec::new();
    let read = |machine: &&Machine| {
        let mut lines = Vec::new();
        read_lines(machine, options, |line| lines.push(line)).map(|()| lines)
    };
    for (position, lines) in at_once(&machines, read)?.into_iter().enumerate() {
        // A line without a time, as of a panic, stays after the one before it.
        let mut time = None;
        for line in lines.map_err(|failure| failures.push(failure)).unwrap_or_default() {
            time = LogLine::parse(&line).map(|line| line.time).or(time);
            all.push((time, position, line));
        }
    }
    all.sort_by_key(|(time, ..)| *time);
    let skipped = last.map_or(0, |count| all.len().saturating_sub(count));
    all.iter().skip(skipped).try_for_each(|(_, position, line)| print(*position, line))?;
    context.printer.flush()?;
    failures.into_iter().next().map_or(Ok(Exit::Done), |failure| Err(failure.also("its lines are missing")))
}

fn read_lines(machine: &Machine, options: &[String], mut take: impl FnMut(String)) -> Result<(), Failure> {
    let words = ["cluster", "logs"].into_iter().chain(options.iter().map(String::as_str));
    let (prefix, mut rest) = (format!("{} | ", machine.record()?.node), Vec::new());
    forward::read(machine, invocation(machine, words)?, &[], |bytes| {
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            rest.extend(part);
            if rest.pop_if(|byte| *byte == b'\n').is_some() {
                let line = String::from_utf8_lossy(&rest);
                take(line.strip_prefix(&prefix).unwrap_or(&line).to_owned());
                rest.clear();
            }
        }
        Ok(())
    })
}

/// Prints lines as they arrive, until all connections are lost.
fn follow(context: &Context, machines: Vec<Machine>, options: &[String]) -> Result<Exit, Failure> {
    let (sender, lines) = mpsc::sync_channel(LINES_MAX);
    let names: Vec<String> = machines.iter().map(|one| one.site.route.node.clone()).collect();
    for (position, machine) in machines.into_iter().enumerate() {
        let (sender, options) = (sender.clone(), options.to_vec());
        // A send fails only when this command is ending.
        threads::start(move || {
            let ended = read_lines(&machine, &options, |line| drop(sender.send(Ok((position, line)))));
            ended.unwrap_or_else(|failure| drop(sender.send(Err(failure))));
        })?;
    }
    drop(sender);
    for line in lines {
        match line {
            Ok((position, line)) => print_line(context, &names[position], node_style(position), &line)?,
            Err(failure) => context.printer.alert(format_args!("{}; its lines are missing from now on", failure.what)),
        }
        context.printer.flush()?;
    }
    Err(Failure::new(Code::HostUnreachable, "no host sends its lines any more").fix("run the same command again"))
}
