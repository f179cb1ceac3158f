//! `raftctl recover FILE`: recovers a cluster on hosts in one command. `cluster::plan` has the rules.

use std::path::{Path, PathBuf};

use raftctl_backends::hosts::Options;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::hosts::machines::HostMachines;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::plan;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::action::{Action, SiteAction};
use raftctl_cluster::plan::site::{Node, Site};
use raftctl_cluster::replacing::evidence::Start;
use raftctl_cluster::spec::{self, Source};
use raftctl_cluster::steps::Description;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_recovery::replacer::Replacer;

#[derive(Clone, Debug, clap::Args)]
#[group(id = "RecoverHostsArgs")]
pub struct Args {
    /// File of a cluster on hosts, with the hosts that it is to have afterwards
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// File for a copy of the recovered data [default: a new one in the state directory]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, requires = "file")]
    pub backup: Option<PathBuf>,

    /// Binary for hosts that cannot run this one; repeatable. Nodes keep the version of the survivors
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, requires = "file")]
    pub binary: Vec<PathBuf>,

    /// Create a copy, which refuses the clients of the old cluster; for example after a theft
    #[arg(long, requires = "file")]
    pub copy: bool,

    /// What to continue from if the continuous backup has writes that the survivors lack [default: refuse]
    #[arg(long, value_name = "SOURCE", requires = "file")]
    pub prefer: Option<super::Preferred>,

    /// Show the plan without changing anything
    #[arg(long, requires = "file")]
    pub dry_run: bool,

    /// Skip the confirmation
    #[arg(long, requires = "file")]
    pub yes: bool,
}

pub(super) fn run(context: &Context, path: &Path, arguments: &Args) -> Result<Exit, Failure> {
    let source = if path.as_os_str() == "-" { Source::Stdin } else { Source::File(path.to_path_buf()) };
    let steps = || ("for the steps without SSH, see ", raftctl("recover").with("--help"));
    let spec = spec::read(&source, context.global.cluster.as_deref(), &[]).map_err(|error| match path.is_file() {
        true => Failure::from(&error),
        false => Failure::from(&error).fix(("name a cluster file; ", steps())),
    })?;
    if !spec.has_hosts() {
        return Err(Failure::new(Code::Usage, format!("the nodes in {} have no hosts", path.display())).fix(steps()));
    }
    let goal =
        Goal::Recovered(Box::new(Description { spec: spec.clone(), file: source.stored_path(), is_fresh: false }));
    let start = Start::Recovery { cluster: spec.cluster.clone(), prefers: arguments.prefer.map(Into::into) };
    let mut replacer = Replacer::new(&spec.cluster, start, spec.backup());
    replacer.intent.wants_copy = arguments.copy;
    replacer.has_etcd_port = spec.has_etcd_port();
    let options = Options {
        file: Some(&spec),
        binaries: &arguments.binary,
        only_looks: arguments.dry_run,
        yes: arguments.yes,
        backup: arguments.backup.as_deref(),
        replacer: Some(&replacer),
        ..Options::default()
    };
    let machines = HostMachines::connect(context, &spec.cluster, goal, options)?;
    if arguments.dry_run {
        let (_, shown, _) = machines.preview()?;
        machines.say(|words| words.survivors()).iter().for_each(|line| context.printer.note(line));
        return plan::show(context, &shown);
    }
    let (round, done) = machines.run()?;
    machines.print_remarks(&round);
    if context.printer.is_table() {
        machines.print_health();
        return Ok(Exit::Done);
    }
    let hosts = &machines.fleet().hosts;
    let node = |(site, node): (&Site, &Node)| {
        object! { name: node.name.clone(), host: site.route.destination.clone(), address: node.address.clone() }
    };
    // A run that continues an interrupted one has neither a source nor a backup.
    let source = done.iter().find_map(|action| {
        if let Action::Site(SiteAction::SaveSurvivor { route, .. }) = action { Some(&route.node) } else { None }
    });
    let result = object! {
        cluster: &hosts.cluster,
        cluster_id: hosts.cluster_id().map(|id| id.to_string()),
        source,
        from_archive: replacer.chosen_archive().is_some(),
        backup: source.and(machines.hosts.backup()).map(|path| path.display().to_string()),
        leader: machines.leader.take(),
        nodes: hosts.nodes().map(node).collect::<Vec<_>>(),
        warnings: machines.findings.all(),
    };
    context.printer.document("raftctl.recover/v1", &result).map(|()| Exit::Done)
}
