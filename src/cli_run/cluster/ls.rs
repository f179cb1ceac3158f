//! `raftctl cluster ls`: lists local clusters.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::{saved_contexts, selection};
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cluster::supervisor;
use raftctl_cluster::{leftover, process};
use raftctl_diagnostic::{Exit, Failure};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"))]
#[command(alias = "list")]
#[command(add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl cluster ls
  raftctl cluster ls -o json")]
pub struct Args {}

pub fn run(context: &Context, _arguments: Args) -> Result<Exit, Failure> {
    let home = selection::home(&context.environment)?;
    let used = saved_contexts::used(&saved_contexts::home(&context.environment)?).ok().flatten();
    let mut views = Vec::new();
    for cluster in selection::clusters(&home)? {
        let nodes = selection::nodes(&cluster)?;
        let running = nodes.iter().filter(|node| process::is_held(&node.directory)).count();
        views.push(object! {
            name: cluster.name.clone(),
            // Whether it was selected with `context use`.
            used: used.as_ref() == Some(&cluster.name),
            nodes: nodes.len(),
            running,
            supervisor_pid: supervisor::find(&cluster.directory).map(|file| file.pid),
            directory: cluster.directory.display().to_string(),
        });
    }
    if !context.printer.is_table() {
        context.printer.document("raftctl.clusters/v1", &object! { clusters: views })?;
        return Ok(Exit::Done);
    }
    let mut headings = vec!["CLUSTER", ">NODES", ">RUNNING", ">SUPERVISOR", "DIRECTORY"];
    let has_used = views.iter().any(|view| view.used);
    if has_used {
        headings.insert(1, "USED");
    }
    let mut table = Table::new(&headings);
    for view in &views {
        let mut row = vec![
            Cell::from(view.name.as_str()),
            Cell::from(view.nodes.to_string()),
            Cell::from(view.running.to_string()),
            Cell::known(view.supervisor_pid),
            Cell::from(view.directory.as_str()),
        ];
        if has_used {
            row.insert(1, Cell::from(if view.used { "yes" } else { "" }));
        }
        table.row(row);
    }
    context.printer.table(&table)?;
    for cluster in leftover::find(&home) {
        let name = cluster.name;
        context.printer.note(format_args!(
            "{name} was left behind by an interrupted command; delete it with: raftctl cluster down {name} --purge \
             --yes"
        ));
    }
    // A damaged context must not keep the local clusters from being listed.
    let contexts = saved_contexts::home(&context.environment).and_then(|home| saved_contexts::all(&home));
    let others: Vec<String> = contexts.unwrap_or_default().into_iter().map(|saved| saved.name).collect();
    if !others.is_empty() {
        context.printer.note(format_args!("on other machines: {}; `raftctl context ls` has details", others.join(" ")));
    } else if views.is_empty() {
        context.printer.note("no cluster found; create one with `raftctl cluster up`");
    }
    Ok(Exit::Done)
}
