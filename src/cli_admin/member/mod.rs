//! `raftctl member`: lists the members of the cluster, and changes them. New members come by `token create` and `join`.
//!
//! `--plan` shows the effect of a change before it is made, with the quorum at each step. The leader decides: it
//! refuses a change after which too few voters would answer.

mod allow_stop;

use std::time::Duration;

use raftctl_admin::member_plan::LeaderView;
use raftctl_admin::members::{LIST_REQUEST, View};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{GlobalArguments, node_name};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{admin, invitations, members, remote, status_report};
use raftctl_cli_shared::local::clusters::{context_of, retire};
use raftctl_cli_shared::targets::selection::{How, LocalCluster};
use raftctl_cli_shared::targets::{joined, selection};
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::terminal::plan::{self, Plan, Refusal};
use raftctl_client::view::{ClusterView, MemberView};
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::{MemberChange, MemberKind};
use raftctl_raft::{Member, NodeId};
use serde::Serialize;

/// List, remove, promote and demote members
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Manage members and certificates"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl member list
  raftctl member remove n3 --plan

There is no `member add`: run `raftctl token create` here, then `raftctl join -` on the new machine.")]
pub enum Command {
    /// List members, their roles, and open invitations
    #[command(alias = "ls")]
    #[command(add = facts::asks_cluster().reads())]
    #[command(after_help = "\
Examples:
  raftctl member list
  raftctl member list -o json | jq -r '.members[].name'")]
    List,
    /// Remove a node from the cluster permanently
    #[command(aliases = ["rm", "delete"])]
    #[command(add = facts::asks_cluster().last_resort())]
    #[command(after_help = "\
Examples:
  raftctl member remove n3 --plan           show the effect on the quorum, step by step
  raftctl member remove n3
  raftctl token create --replace n2         for a dead node: replace it with a new one in a single step

The node's process exits automatically. Its name can be reused, but its data cannot: a node always joins with a new
directory. A removed node deletes its CA key. If its machine is lost, follow docs/emergencies/stolen-machine.md.")]
    Remove(CarefulArgs),
    /// Turn a learner into a voter
    Promote(PromoteArgs),
    /// Turn a voter into a learner
    #[command(add = facts::asks_cluster())]
    #[command(after_help = "\
Examples:
  raftctl member demote n3 --plan
  raftctl member demote n3")]
    Demote(CarefulArgs),
    /// Get the cluster's permit to stop a node, for example before a reboot
    AllowStop(allow_stop::Args),
}

/// A change that costs a vote.
#[derive(Clone, Debug, clap::Args)]
pub struct CarefulArgs {
    /// Name of the node
    #[arg(value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub node: String,

    #[command(flatten)]
    pub careful: ConfirmArgs,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl member demote n3
  raftctl member promote n3 --plan
  raftctl member promote n3

Joining nodes become voters automatically; use this for nodes that joined with --learner or were demoted.")]
pub struct PromoteArgs {
    /// Name of the node
    #[arg(value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub node: String,

    /// Show the effect on the quorum without changing anything
    #[arg(long, visible_alias = "dry-run")]
    pub plan: bool,
}

/// Remove a node on this machine from its cluster
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Manage members and certificates"), add = facts::asks_cluster().last_resort())]
#[command(after_help = "\
Examples:
  raftctl leave n3 --plan
  raftctl leave n3 --yes
  # on a server, with your own hosts and paths:
  raftctl leave                     remove the only node on this machine

The same as `member remove`.")]
pub struct LeaveArgs {
    /// Node to remove [default: the only one on this machine]
    #[arg(value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub node: Option<String>,

    #[command(flatten)]
    pub careful: ConfirmArgs,
}

/// Options of changes that cost a vote.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct ConfirmArgs {
    /// Show the effect on the quorum without changing anything
    #[arg(long, visible_alias = "dry-run")]
    pub plan: bool,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

/// The change that the user wants for a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verb {
    Remove,
    Promote,
    Demote,
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    if !matches!(command, Command::List) {
        selection::print_cluster_unless_named(context);
    }
    match command {
        Command::List => list(context),
        Command::AllowStop(arguments) => allow_stop::run(context, &arguments),
        Command::Remove(CarefulArgs { node, careful }) => change(context, Verb::Remove, &node, careful),
        Command::Demote(CarefulArgs { node, careful }) => change(context, Verb::Demote, &node, careful),
        Command::Promote(PromoteArgs { node, plan }) => {
            change(context, Verb::Promote, &node, ConfirmArgs { plan, yes: true })
        }
    }
}

pub fn leave(context: &Context, arguments: LeaveArgs) -> Result<Exit, Failure> {
    let (own_context, node) = match arguments.node {
        Some(node) => (None, node),
        None => {
            let (cluster, _) = selection::local_cluster(context)?;
            let nodes = selection::nodes(&cluster)?;
            if nodes.is_empty() {
                return Err(Failure::new(Code::UnknownNode, format!("no node of {} is on this machine", cluster.name))
                    .cause("it may have left already")
                    .fix(raftctl("member list")));
            }
            let [node] = nodes.as_slice() else {
                let names: Vec<&str> = nodes.iter().map(|node| node.name.as_str()).collect();
                return Err(Failure::new(Code::UnknownNode, "ambiguous node")
                    .cause(format!("the nodes of {} on this machine are: {}", cluster.name, names.join(" ")))
                    .fix(same_command().with_arguments(["NODE"])));
            };
            // Without its name, the request could go to another cluster, which may have a node of the same name.
            (Some(context_of(context, &cluster)), node.name.clone())
        }
    };
    let context = own_context.as_ref().unwrap_or(context);
    change(context, Verb::Remove, &node, arguments.careful)
}

fn change(context: &Context, verb: Verb, node: &str, careful: ConfirmArgs) -> Result<Exit, Failure> {
    let own_context = if verb == Verb::Remove { as_the_node(context, node) } else { None };
    let context = own_context.as_ref().unwrap_or(context);
    let leader = admin::request(context, &format!("{} {node}", verb.word()), async |admin| admin.leader_view().await)?;
    let node = if node == remote::LEADER { leader.status.name.as_str() } else { node };
    let what = format!("{} {node}", verb.word());
    let member = leader.view.member(node)?.clone();
    let cluster = leader.status.cluster.clone();
    if careful.plan {
        return plan::show(context, &planned(&leader, verb, &member));
    }
    if !careful.yes {
        let question = format!("{} {node} {} {cluster} ({})", verb.word(), verb.preposition(), how(context)?);
        confirm(context, false, &question)?;
    }
    // Afterwards another cluster may be the only one that runs here.
    let here = selection::target(context)?.cluster;
    let at = members::change_once(context, &what, verb.change(member.id))?;
    context.printer.note(format_args!("{node}: {} {cluster}", verb.result_text()));
    if verb == Verb::Remove && leader.admits_by_secret() {
        context.printer.warning(format_args!(
            "{node} can join again with the shared secret; if it was stolen, see docs/emergencies/stolen-machine.md"
        ));
    }
    if let Some(here) = here.filter(|_| verb == Verb::Remove) {
        retire_here(context, &here, &member)?;
    }
    if !context.printer.is_table() {
        let changed = object! { cluster: &cluster, node, outcome: verb.outcome(), config_index: at.index.0 };
        context.printer.document("raftctl.member-change/v1", &changed)?;
    }
    Ok(Exit::Done)
}

/// A context with the identity of the node that is to be removed, if this machine has no admin's identity: a node may
/// remove only itself.
fn as_the_node(context: &Context, node: &str) -> Option<Context> {
    let target = selection::target(context).ok().filter(|_| context.global.identity.is_none())?;
    let identity = joined::identity_of_node(&target.cluster?, node)?;
    Some(context.with(GlobalArguments { identity: Some(identity), ..context.global.clone() }))
}

/// How the cluster was selected, for a question to the user.
fn how(context: &Context) -> Result<How, Failure> {
    selection::target(context).map(|target| target.how)
}

/// Cleans up the files and process of a removed member, if it ran on this machine.
fn retire_here(context: &Context, cluster: &LocalCluster, member: &Member) -> Result<(), Failure> {
    // `nodes` would leave the node out if its process has already noted its removal.
    let nodes = selection::nodes_with_removed(cluster)?;
    match nodes.iter().find(|node| node.name == member.name) {
        Some(node) => retire(context, node, false),
        None => Ok(()),
    }
}

/// The leader's forecast, in words.
fn planned(leader: &LeaderView, verb: Verb, member: &Member) -> Plan {
    let forecast = leader.forecast(verb.change(member.id));
    let word = verb.word();
    let mut steps = vec![if forecast.changes_nothing {
        format!("nothing to {word}: {} already has that role", member.name)
    } else {
        format!("{word} {}", member.name)
    }];
    if forecast.hands_over {
        steps.push(format!("{} is the leader: another voter takes over", member.name));
    }
    let refused = forecast.refusal.map(|(problem, because)| Refusal { code: problem.error_code(), because });
    Plan { cluster: leader.status.cluster.clone(), steps, quorums: forecast.quorums, refused, ..Plan::default() }
}

/// `raftctl.members/v1`, one member.
#[derive(Serialize)]
struct InvitationView<'a> {
    #[serde(flatten)]
    about: Brief<'a>,
    /// The member whose place it will take.
    replaces: Option<String>,
}

#[derive(Serialize)]
struct Brief<'a> {
    name: &'a str,
    id: &'a str,
    role: Option<&'a str>,
    /// Whether it becomes a voter automatically.
    rising: bool,
    address: &'a str,
    last_contact_ms: Option<u64>,
    lag: Option<u64>,
    cert_expires: Option<&'a str>,
}

fn list(context: &Context) -> Result<Exit, Failure> {
    let (view, seen) = remote::read_with_client(context, None, LIST_REQUEST, async |client| {
        let view = members::view(context, client).await?;
        let seen = status_report::view_through(context, client).await?;
        Ok((view, seen))
    })?;
    let members: Vec<InvitationView> = seen.members.iter().map(|member| listed(&view, member)).collect();
    let invitations = invitations::invitations(&view);
    if !context.printer.is_table() {
        let document = serde_json::json!({ "cluster": seen.cluster, "members": members, "invitations": invitations });
        context.printer.document("raftctl.members/v1", &document)?;
        return Ok(Exit::Done);
    }
    context.printer.table(&table(&seen, &members))?;
    if !invitations.is_empty() {
        context.printer.line("\nInvitations")?;
        context.printer.table(&invitations::table(invitations))?;
    }
    Ok(Exit::Done)
}

fn listed<'a>(view: &View, member: &'a MemberView) -> InvitationView<'a> {
    let rising = view.config.rising.iter().find(|rising| rising.id.0.to_string() == member.id);
    let about = Brief {
        name: &member.name,
        id: &member.id,
        role: member.role.map(MemberKind::word),
        rising: rising.is_some(),
        address: &member.address,
        last_contact_ms: member.last_contact_ms,
        lag: member.lag,
        cert_expires: member.cert_expires.as_deref(),
    };
    InvitationView { about, replaces: rising.and_then(|rising| rising.replaces).map(|old| view.name(old)) }
}

fn table(seen: &ClusterView, members: &[InvitationView]) -> Table {
    let mut table = Table::new(&["NODE", ">ID", "ROLE", "ADDRESS", ">LAST CONTACT", ">LAG", "CERT EXPIRES"]);
    for InvitationView { about, replaces } in members {
        let role = match (about.role, about.rising, replaces) {
            (_, _, Some(old)) => format!("learner, will replace {old}"),
            (_, true, None) => "learner, will be a voter".to_owned(),
            (Some(role), _, _) if seen.leader.as_deref() == Some(about.name) => format!("{role}, leader"),
            (role, _, _) => role.unwrap_or("–").to_owned(),
        };
        let contact = about.last_contact_ms.map(|age_ms| {
            let age = Duration::from_millis(age_ms);
            let rounded = if age_ms < 1_000 { age } else { Duration::from_secs(age.as_secs()) };
            humantime::format_duration(rounded).to_string()
        });
        table.row([
            Cell::from(about.name),
            Cell::from(about.id),
            Cell::from(role),
            Cell::from(about.address),
            Cell::known(contact),
            Cell::known(about.lag),
            Cell::known(about.cert_expires.map(|time| time.split('T').next().unwrap_or(time).to_owned())),
        ]);
    }
    table
}

impl Verb {
    fn change(self, id: NodeId) -> MemberChange {
        match self {
            Verb::Remove => MemberChange::Remove(id),
            Verb::Promote => MemberChange::Promote(id),
            Verb::Demote => MemberChange::Demote(id),
        }
    }

    fn word(self) -> &'static str {
        match self {
            Verb::Remove => "remove",
            Verb::Promote => "promote",
            Verb::Demote => "demote",
        }
    }

    /// A stable word for scripts.
    fn outcome(self) -> &'static str {
        match self {
            Verb::Remove => "removed",
            Verb::Promote => "promoted",
            Verb::Demote => "demoted",
        }
    }

    fn preposition(self) -> &'static str {
        if self == Verb::Remove { "from" } else { "in" }
    }

    fn result_text(self) -> &'static str {
        match self {
            Verb::Remove => "is no longer a member of",
            Verb::Promote => "is now a voter in",
            Verb::Demote => "is now a learner in",
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::Environment;

    use super::*;

    #[test]
    fn a_machine_whose_node_has_left_is_not_asked_which_node_should_leave() {
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir(home.path().join("prod")).unwrap();
        std::fs::write(home.path().join("prod/cluster.yaml"), "cluster: prod\n").unwrap();
        let environment = Environment { home: Some(home.path().to_path_buf()), ..Environment::default() };
        let context = Context::new(GlobalArguments::default(), environment);
        let careful = ConfirmArgs { plan: false, yes: true };
        let failure = leave(&context, LeaveArgs { node: None, careful }).unwrap_err();
        assert_eq!((failure.code, failure.what.as_str()), (Code::UnknownNode, "no node of prod is on this machine"));
    }
}
