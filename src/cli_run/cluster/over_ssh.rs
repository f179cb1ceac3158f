//! Runs the commands below `cluster` for nodes on hosts, and prints their results.

use raftctl_archive::rules::lineage::{Choice, choose};
use raftctl_backends::hosts::Options;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::leadership;
use raftctl_cli_shared::connection::remote::{LEADER, REQUEST_TIMEOUT};
use raftctl_cli_shared::connection::status_report::{WaitFor, wait_for_state};
use raftctl_cli_shared::hosts::access::saved_context;
use raftctl_cli_shared::hosts::machines::HostMachines;
use raftctl_cli_shared::hosts::wording::listed;
use raftctl_cli_shared::local::clusters::outcomes::{self, NodeOutcome};
use raftctl_cli_shared::targets::saved_contexts::SavedContext;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::plan::{self, Plan};
use raftctl_cli_shared::text::setting::settings_of;
use raftctl_cluster::drive::Round;
use raftctl_cluster::plan::action::{Action, SiteAction};
use raftctl_cluster::plan::site::{Route, Site, SiteState};
use raftctl_cluster::plan::{FileGoal, Goal, Observed, has_created};
use raftctl_cluster::steps::Description;
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_hosts::fleet::Machine;
use raftctl_recovery::replacer::Replacer;

use super::create::describe_backup;
use super::request::Request;
use super::show::{Comparison, show_change, show_diff};

pub(super) fn up(context: &Context, request: Request) -> Result<Exit, Failure> {
    let machines = connect(context, &request)?;
    let is_empty =
        machines.fleet().hosts.sites.iter().all(|site| !site.answers() || matches!(site.state, SiteState::Empty));
    if !request.restores_by_itself()
        || !is_empty
        || choose(&machines.hosts.folders()?, &request.cluster.name) == Choice::None
    {
        return apply(context, &request, &machines);
    }
    // The context names the lost hosts, and only a confirmation gives them up.
    let has_context = machines.fleet().hosts.context_id.is_some();
    drop(machines);
    let request = request.restoring(context, has_context)?;
    apply(context, &request, &connect(context, &request)?)
}

fn connect<'a>(context: &'a Context, request: &'a Request) -> Result<HostMachines<'a>, Failure> {
    let arguments = &request.arguments;
    let spec = &request.description.as_ref().expect("only a file has hosts").spec;
    refuse_options(request)?;
    let options = Options {
        file: Some(spec),
        binaries: &arguments.binary,
        only_looks: arguments.dry_run,
        yes: arguments.yes,
        backup: request.unpacked.as_ref().map(|(path, _)| path.as_path()).or(arguments.restore.as_deref()),
        backup_contents: request.backup.as_ref().map(describe_backup),
        replacer: Some(&request.replacer),
    };
    HostMachines::connect(context, &spec.cluster, request.goal(), options)
}

fn apply(context: &Context, request: &Request, machines: &HostMachines<'_>) -> Result<Exit, Failure> {
    let arguments = &request.arguments;
    let spec = &request.description.as_ref().expect("only a file has hosts").spec;
    if !arguments.dry_run {
        let (round, done) = machines.run().map_err(|failure| {
            // The same command resumes a creation that is not finished. With --fresh, this may still be the old cluster.
            let files = machines.fleet().hosts.files();
            let is_finished = files.restored.is_some() && !files.is_creating && !arguments.fresh;
            if is_finished { request.after_creation(failure) } else { failure }
        })?;
        machines.print_remarks(&round);
        return print_cluster(context, machines, &done).map(|()| Exit::Done);
    }
    let (round, shown, _) = machines.preview()?;
    if !has_created(&round.plan.actions) {
        return show_change(context, &shown, &comparison(machines, &round)?);
    }
    let mut placed = spec.clone();
    for node in &mut placed.nodes {
        let new =
            round.plan.actions.iter().find_map(|action| action.new_node().filter(|new| new.route.node == node.name));
        node.own.listen = new.and_then(|new| new.config.listen);
    }
    plan::show(context, &Plan { settings: settings_of(&placed), ..shown })
}

pub(super) fn diff(context: &Context, description: &Description) -> Result<Exit, Failure> {
    let goal =
        Goal::File(Box::new(FileGoal { description: description.clone(), purge: false, adopts: false, backup: None }));
    let replacer = Replacer::of_file(&description.spec.cluster, Some(&description.spec), false);
    let options =
        Options { file: Some(&description.spec), replacer: Some(&replacer), only_looks: true, ..Options::default() };
    let machines = HostMachines::connect(context, &description.spec.cluster, goal, options)?;
    let (round, shown, _) = machines.preview()?;
    round
        .plan
        .steps
        .start
        .iter()
        .for_each(|name| context.printer.alert(format_args!("`cluster up` would start {name}")));
    // Differences describe only the members of an existing cluster.
    let services = match has_created(&round.plan.actions) {
        true => shown.steps.clone(),
        false => machines.say(|words| [words.services(&round.plan), words.old_nodes(&round.plan)].concat()),
    };
    show_diff(context, description.file.as_deref(), &Plan { steps: services, ..shown }, &comparison(&machines, &round)?)
}

fn comparison<'a>(machines: &HostMachines<'_>, Round { plan, .. }: &'a Round) -> Result<Comparison<'a>, Failure> {
    let asks = machines.say(|words| words.questions(&[&plan.questions[..], &plan.later_questions].concat()));
    let is_running = machines.fleet().hosts.is_any_running();
    let access = is_running.then(|| machines.access()).transpose()?;
    Ok(Comparison::of(access.as_ref().map(|access| &access.context), &plan.steps, asks))
}

fn refuse_options(Request { arguments, unpacked, .. }: &Request) -> Result<(), Failure> {
    if arguments.external_ca {
        return Err(Failure::new(Code::Unsupported, "--external-ca cannot be used with hosts")
            .fix("create that cluster by hand; this command can then adopt it, but cannot add nodes without you"));
    }
    let needs_logs = arguments.earlier.is_used() || arguments.restore.as_ref().is_some_and(|place| !place.is_file());
    if needs_logs && unpacked.is_none() {
        let save = raftctl("snapshot save").with("FILE --from DIR --at TIME");
        return Err(Failure::new(
            Code::Unsupported,
            "a cluster on hosts can only be restored from a whole backup file or an archive",
        )
        .fix(("save that state as a file first: ", save)));
    }
    Ok(())
}

fn was_started(done: &[Action], route: &Route) -> bool {
    let starts = done
        .iter()
        .filter(|action| matches!(action, Action::Site(SiteAction::Start(_)) | Action::Site(SiteAction::TryStart(_))));
    starts.flat_map(Action::starts).any(|start| start.route == *route)
}

fn print_cluster(context: &Context, machines: &HostMachines<'_>, done: &[Action]) -> Result<(), Failure> {
    if context.printer.is_table() {
        machines.print_health();
        return Ok(());
    }
    let (fleet, made) = (machines.fleet(), has_created(done));
    let node = |Machine { site, state, .. }: &Machine| {
        let (node, record) = state.node.as_ref().zip(site.record.as_ref()).filter(|_| site.route.is_listed)?;
        let is_new = done.iter().filter_map(Action::new_node).any(|new| new.route == site.route);
        Some(object! {
            name: record.node.clone(),
            outcome: if is_new && !made { "joined" } else if was_started(done, &site.route) { "started" } else { "running" },
            address: node.file.advertise.clone(),
            etcd: node.file.etcd_endpoint(),
            host: site.route.destination.clone(),
            data_dir: record.data_dir.display().to_string(),
        })
    };
    let (cluster, nodes) = (&fleet.hosts.cluster, fleet.machines().filter_map(node).collect::<Vec<_>>());
    let directory = saved_context(context, cluster)?.map(|saved| saved.directory().display().to_string());
    let (leader, warnings) = (machines.leader.take(), machines.findings.all());
    context.printer.document("raftctl.cluster-up/v1", &object! { cluster, directory, made, leader, nodes, warnings })
}

/// The names with that of the present leader in place of `leader`.
pub(super) fn resolved(context: &Context, saved: &SavedContext, names: &[String]) -> Result<Vec<String>, Failure> {
    let named = context.with(context.global.for_cluster(&saved.name, &context.environment));
    let leader = || {
        let found = leadership::find(&named, Some(named.timeout_or(REQUEST_TIMEOUT)))?;
        found.map(|said| said.leader).ok_or_else(|| leadership::nobody(&named))
    };
    names.iter().map(|name| if name == LEADER { leader() } else { Ok(name.clone()) }).collect()
}

/// Refuses to stop all nodes of a cluster that the command does not name.
pub(super) fn require_name(context: &Context, saved: &SavedContext) -> Result<(), Failure> {
    if selection::is_named(context) {
        return Ok(());
    }
    Err(Failure::new(
        Code::AmbiguousCluster,
        format!("this would stop all nodes of {}, which runs on hosts", saved.name),
    )
    .fix(("if you mean that, name it: ", same_command().with("--cluster", &saved.name))))
}

/// Starts, stops or restarts the named nodes, and then waits for a `state` of the cluster.
pub(super) fn change_nodes(
    context: &Context,
    saved: &SavedContext,
    goal: &Goal,
    state: Option<WaitFor>,
) -> Result<Exit, Failure> {
    let machines = HostMachines::connect(context, &saved.name, goal.clone(), Options::default())?;
    let (round, done) = machines.run()?;
    let mut nodes = Vec::new();
    let is_named = |site: &&Site| goal.names().is_empty() || goal.names().contains(&site.route.node);
    for site in machines.fleet().hosts.nodes().map(|(site, _)| site).filter(is_named) {
        let outcome = match goal {
            Goal::Stopped(_) => "stopped",
            Goal::Restarted { .. } => "restarted",
            _ if was_started(&done, &site.route) => "started",
            _ => {
                context.printer.note(format_args!("{}: already running", site.route));
                "running"
            }
        };
        nodes.push(NodeOutcome::new(&site.route.node, outcome));
    }
    outcomes::print_with_warnings(context, vec![(saved.name.clone(), nodes)], machines.findings.all())?;
    machines.require_whole(&round)?;
    if let Some(state) = state {
        let access = machines.access()?;
        wait_for_state(&access.context, &access.cluster, state)?;
        context.printer.note(format_args!("{}: is {}", saved.name, state.word()));
    }
    Ok(Exit::Done)
}

/// The nodes that these actions stop; none if they stop no node.
fn stopped_by(actions: &[Action]) -> Option<Vec<Route>> {
    actions.iter().find_map(|action| match action {
        Action::Site(SiteAction::Stop(routes) | SiteAction::StopAll(routes)) => Some(routes.clone()),
        _ => None,
    })
}

/// Refuses a file that is outdated, or that of another cluster, before all nodes are stopped or deleted.
fn refuse_unlisted(hosts: &Observed) -> Result<(), Failure> {
    let Some((site, _)) = hosts.nodes().find(|(site, _)| !site.route.is_listed) else { return Ok(()) };
    Err(Failure::new(Code::OtherFile, format!("the cluster {} does not match this file", hosts.cluster))
        .cause(format!("it has a node on {}, which is not in the file", site.route.destination))
        .fix("use its current file"))
}

/// `take_down` for the cluster of a context.
pub(super) fn down(context: &Context, saved: &SavedContext, goal: Goal, options: Options<'_>) -> Result<Exit, Failure> {
    if !options.only_looks {
        require_name(context, saved)?;
    }
    take_down(context, &saved.name, goal, options)
}

/// Stops or deletes all nodes. The file in `options` names the hosts if this machine has no context.
pub(super) fn take_down(context: &Context, cluster: &str, goal: Goal, options: Options<'_>) -> Result<Exit, Failure> {
    let is_purged = matches!(goal, Goal::Purged);
    let Options { file, only_looks, .. } = options;
    let machines = HostMachines::connect(context, cluster, goal, options)?;
    if file.is_some() {
        refuse_unlisted(&machines.fleet().hosts)?;
    }
    if only_looks {
        let (_, shown, _) = machines.preview()?;
        return plan::show(context, &shown);
    }
    let (_, done) = machines.run()?;
    let stopped = stopped_by(&done);
    let all: Vec<Route> = machines.fleet().hosts.sites.iter().map(|site| site.route.clone()).collect();
    let routes = if is_purged { all } else { stopped.clone().unwrap_or_default() };
    let (printer, hosts) = (&context.printer, listed(&routes));
    if is_purged {
        selection::deselect(context, cluster)?;
        match stopped {
            Some(_) => printer.note(format_args!("{cluster}: removed from {hosts}; other hosts were not changed")),
            None if file.is_some() => {
                printer.alert(format_args!("{cluster}: nothing is deleted; it has no node on {hosts}"))
            }
            None => printer.alert(format_args!("{cluster}: only the context is deleted; it has no node on {hosts}")),
        }
    } else {
        printer.next_step((
            "enabled services start again when their hosts boot, and all with: ",
            raftctl("cluster start"),
        ));
    }
    let nodes = routes.iter().map(|route| NodeOutcome::new(&route.node, if is_purged { "removed" } else { "stopped" }));
    outcomes::print_with_warnings(context, vec![(cluster.to_owned(), nodes.collect())], machines.findings.all())
        .map(|()| Exit::Done)
}
