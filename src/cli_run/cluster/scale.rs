//! `raftctl cluster scale N`: changes the number of voters, with nodes on this machine.
//!
//! New nodes join one after another, each once the previous one is a voter. The nodes with the highest numbers leave
//! first. The cluster accepts writes all the time.

use raftctl_backends::local::disks::removed_nodes;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::findings::general_refusal;
use raftctl_cli_shared::local::clusters::outcomes::{self, NodeOutcome};
use raftctl_cli_shared::local::clusters::{context_of, lock, print_kept_data};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::plan::{self, Plan};
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::drive::Driver;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::action::Action;
use raftctl_cluster::plan::finding::Refusal;
use raftctl_cluster::steps::Step;
use raftctl_diagnostic::{Exit, Failure};

use super::show::change_line;
use super::this_machine::ThisMachine;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Start and stop"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl cluster scale 5
  raftctl cluster scale 3 --dry-run
  raftctl cluster scale 3 --purge --yes

Node numbers are never reused: after scaling to 5, 3 and 5 again, the nodes are n1 n2 n3 n6 n7.")]
pub struct Args {
    /// Number of voters; use an odd number
    #[arg(value_name = "N", value_parser = clap::value_parser!(u8).range(1..=9))]
    pub nodes: u8,

    /// Also delete the data of removed nodes
    #[arg(long)]
    pub purge: bool,

    /// Show the plan without changing anything
    #[arg(long, visible_alias = "plan")]
    pub dry_run: bool,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    if let Some(saved) = selection::on_hosts(context)? {
        return Err(
            general_refusal(&saved.name, &Refusal::WrongPlacement).cause("a number does not say which hosts to use")
        );
    }
    let (cluster, how) = selection::local_cluster_to_change(context)?;
    raftctl_cli_shared::targets::joined::refuse_managed(&cluster)?;
    let context = &context_of(context, &cluster);
    let home = selection::home(&context.environment)?;
    let _lock = (!arguments.dry_run).then(|| lock(&home, &cluster.name, "cluster scale")).transpose()?;
    let (count, purge) = (usize::from(arguments.nodes), arguments.purge);
    let goal = Goal::Voters { count, purge };
    let mut machine = ThisMachine::new(context, &cluster, goal.clone());
    machine.yes = arguments.yes;
    machine.title = format!("{} ({how})", cluster.name);
    let mut driver = Driver::new(goal);
    let round = driver.look(&machine.backend()).map_err(|halt| machine.failure(halt, "scaling"))?;
    if arguments.dry_run {
        let line = |step: &Step| {
            let mut line = change_line(step, purge);
            let data = if purge { " and delete its data" } else { " and keep its data" };
            line.text.extend(matches!(step, Step::Remove(_)).then_some(data));
            line
        };
        return plan::show(
            context,
            &Plan::of(&cluster.name, round.plan.steps.changes.iter().map(line).collect(), Vec::new(), None),
        );
    }
    machine.catch_interrupts()?;
    let removed =
        driver.run(&machine.backend(), round).map_err(|halt| machine.failure(halt, "scaling"))?.plan.steps.leaving();
    if purge {
        print_kept_data(context, &removed_nodes(&cluster)?);
    }
    context.printer.note(format_args!("{} has {} now", cluster.name, counted(count, "voter")));
    let joined = driver.done.iter().filter_map(Action::joining_node).map(|node| NodeOutcome::new(&node.name, "joined"));
    let outcomes = joined.chain(removed.iter().map(|name| NodeOutcome::new(name, "removed"))).collect();
    outcomes::print(context, &cluster.name, outcomes).map(|()| Exit::Done)
}
