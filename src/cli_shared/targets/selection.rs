//! Which cluster a command works on.
//!
//! Order: `--endpoint` or `--cluster` › `RAFTCTL_ENDPOINT` or `RAFTCTL_CLUSTER` › `context use` › the only running
//! local cluster › the only local cluster. In all other cases the command is refused with a list of clusters. The last
//! two never choose a temporary cluster, which belongs to the command that created it. A name belongs to a local
//! cluster or to a context, never to both; commands that need processes and files follow the same order, and are
//! refused if it leads to a cluster elsewhere. Local clusters include those that a node on this machine has joined;
//! `joined` decides which identity is used for them. This module only reads; it creates and changes nothing.
//! `docs/reference/cluster-selection.md` has the same rule for users.

use std::ffi::OsStr;
use std::fmt;
use std::path::{Path, PathBuf};

use raftctl_cluster::failures::unreadable;
use raftctl_cluster::joined::managed_clusters;
use raftctl_cluster::waiting::Waiting;
use raftctl_cluster::{applied, make};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};

use crate::base::arguments::{Environment, GlobalArguments, cluster_name};
use crate::base::facts::Place;
pub use raftctl_cluster::local::{
    LocalCluster, LocalNode, clusters, find, is_node_running, is_running, is_stopped, nodes, nodes_with_removed,
    readable_nodes, temporary_word,
};
use raftctl_cluster::local::{NodeState, node_states};
use raftctl_cluster::slow_disks;
use raftctl_storage::layout;

use crate::targets::joined;
pub use crate::targets::local_clusters::{Endpoint, home};
use crate::targets::saved_contexts::{self, SavedContext};
use crate::targets::saved_hosts::applied_file;
use crate::terminal::context::Context;
pub use crate::terminal::context::How;
use raftctl_cluster::quoting::quoted_path;

use crate::terminal::lines::Missing;
use crate::text::hints;

/// The nodes to ask, and the identity for them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// Name of the cluster; none when the user gave endpoints.
    pub name: Option<String>,
    /// The local cluster, if its nodes are on this machine.
    pub cluster: Option<LocalCluster>,
    pub how: How,
    pub endpoints: Vec<Endpoint>,
    /// Certificate, key and authority of a client.
    pub identity: PathBuf,
}

/// The options and variables that can name a cluster.
#[derive(Clone, Copy)]
struct Naming<'a> {
    global: &'a GlobalArguments,
    environment: &'a Environment,
}

impl Naming<'_> {
    fn of(context: &Context) -> Naming<'_> {
        Naming { global: &context.global, environment: &context.environment }
    }
}

/// The cluster that a command works on, and that its advice is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum About {
    /// A cluster whose nodes are on this machine.
    Local(String),
    /// A context.
    Remote(String),
    /// A context whose nodes are managed over SSH.
    Hosts(String),
    /// A cluster without a name: the flags that found it.
    Flags(String),
}

/// Makes the commands in advice act on this cluster from now on.
pub fn advise_about(context: &Context, about: About) {
    let (environment, subject) = (context.environment.clone(), about.clone());
    context.printer.lines().set_applied_file(move || match &subject {
        About::Remote(name) | About::Hosts(name) => applied_file(&environment, name),
        About::Local(name) => {
            let cluster = find(&home(&environment).ok()?, name)?;
            let file = make::read_record(&cluster.directory).ok()??.file.filter(|file| file.is_file())?;
            Some(applied::arguments(&cluster, &file))
        }
        About::Flags(_) => None,
    });
    let environment = context.environment.clone();
    context.printer.lines().mean(move |place, typed| missing(&environment, &about, place, typed));
}

/// What a command in advice lacks to act on this cluster; none if it finds the cluster without flags.
fn missing(environment: &Environment, about: &About, place: Place, typed: Option<&OsStr>) -> Option<Missing> {
    let asks_cluster = place == Place::Cluster;
    let name = match about {
        About::Flags(flags) if asks_cluster => return Some(Missing::Flags(flags.clone())),
        About::Remote(name) if asks_cluster => name,
        About::Flags(_) | About::Remote(_) => return Some(Missing::Machine),
        About::Local(name) => name,
        About::Hosts(name) if asks_cluster => name,
        About::Hosts(name) => return Some(Missing::Flags(format!("--cluster {name}"))),
    };
    // The user may type the command in a shell with the variables that this process has, or in one without them.
    let without = Environment { cluster: None, endpoint: None, ..environment.clone() };
    let is_plain = [environment, &without].iter().all(|one| default_cluster(one, asks_cluster).as_ref() == Some(name));
    // The default may have changed when the user pastes the command, so a name that the user has typed stays.
    (!is_plain || typed == Some(name.as_ref())).then(|| Missing::Flags(format!("--cluster {name}")))
}

/// The cluster or the endpoints that the command line, the environment, `context use` and the state directory select.
/// Each call of one command gets the same cluster.
pub fn target(context: &Context) -> Result<Target, Failure> {
    let is_given = is_named(context) || endpoints_given(Naming::of(context))?.is_some();
    if let Some((name, how)) = context.chosen.get().filter(|_| !is_given) {
        let named = context.with(context.global.for_cluster(name, &context.environment));
        return Ok(Target { how: *how, ..select(&named)? });
    }
    let target = select(context)?;
    if let Some(name) = target.name.as_ref().filter(|_| !is_given) {
        context.chosen.get_or_init(|| (name.clone(), target.how));
    }
    Ok(target)
}

fn select(context: &Context) -> Result<Target, Failure> {
    if let Some((addresses, how)) = endpoints_given(Naming::of(context))? {
        let identity = context.global.identity.clone().ok_or_else(|| {
            Failure::new(Code::NoIdentity, "no identity given for these endpoints")
                .cause("nodes accept only clients with a certificate of their cluster")
                .fix(("add --identity DIR, or save both with `", raftctl("context add"), "`"))
        })?;
        if how == How::Flag {
            let flags = format!("--endpoint {} --identity {}", addresses.join(","), quoted_path(&identity));
            advise_about(context, About::Flags(flags));
        }
        return Ok(Target { name: None, cluster: None, how, endpoints: without_names(addresses), identity });
    }
    if let Some((saved, how)) = remote_cluster(Naming::of(context))? {
        let about = if saved.has_hosts() { About::Hosts } else { About::Remote };
        advise_about(context, about(saved.name.clone()));
        let endpoints = without_names(saved.addresses());
        let identity = context.global.identity.clone().unwrap_or(saved.identity);
        return Ok(Target { name: Some(saved.name), cluster: None, how, endpoints, identity });
    }
    let (cluster, how) =
        local_cluster(context).map_err(|failure| with_contexts(&context.environment, failure, |_| true))?;
    let endpoints = endpoints(context, &cluster)?;
    let identity = context.global.identity.clone().unwrap_or_else(|| joined::identity(&cluster));
    Ok(Target { name: Some(cluster.name.clone()), cluster: Some(cluster), how, endpoints, identity })
}

/// The failure of a command that could also use a context: if there is no local cluster, the contexts are listed.
fn with_contexts(environment: &Environment, failure: Failure, is_usable: fn(&SavedContext) -> bool) -> Failure {
    if failure.code != Code::NoCluster {
        return failure;
    }
    let saved = saved_contexts::home(environment).and_then(|home| saved_contexts::all(&home)).unwrap_or_default();
    let Some(first) = saved.iter().find(|saved| is_usable(saved)) else { return failure };
    let names: Vec<&str> = saved.iter().map(|one| one.name.as_str()).collect();
    Failure::new(Code::NoCluster, "no cluster selected")
        .cause(format!("no cluster is on this machine; the contexts are: {}", names.join(" ")))
        .fix((
            format!("--cluster {}; or select it for all commands: ", first.name),
            raftctl("context use").with(&first.name),
        ))
}

/// Prints which cluster a write will go to, if the user may have another one in mind: neither the command line nor the
/// environment names it, and `context use` has chosen it or there are several.
pub fn print_cluster_unless_named(context: &Context) {
    if cluster_given(Naming::of(context)).is_some()
        || !endpoints_given(Naming::of(context)).is_ok_and(|given| given.is_none())
    {
        return;
    }
    let (cluster, how) = match remote_cluster(Naming::of(context)) {
        Ok(Some((saved, how))) => (saved.name, how),
        // A stopped cluster gets no write, and the error will name it.
        Ok(None) => match choose_local(Naming::of(context)) {
            Ok((cluster, how)) if (how == How::Used || !is_the_only_one(&cluster)) && !is_stopped(&cluster) => {
                (cluster.name, how)
            }
            _ => return,
        },
        Err(_) => return,
    };
    context.printer.note(format_args!("writing to {cluster} ({how})"));
}

/// Whether there is no other cluster on this machine, not even a temporary one.
fn is_the_only_one(cluster: &LocalCluster) -> bool {
    cluster.directory.parent().is_some_and(|home| clusters(home).is_ok_and(|all| all.len() == 1))
}

/// The selected context, if a context is selected.
fn remote_cluster(naming: Naming<'_>) -> Result<Option<(SavedContext, How)>, Failure> {
    if endpoints_given(naming)?.is_some() {
        return Ok(None);
    }
    if let Some((name, how)) = cluster_given(naming) {
        return Ok(saved_contexts::find(&saved_contexts::home(naming.environment)?, name)?.map(|saved| (saved, how)));
    }
    Ok(match used(naming.environment)? {
        Some(Used::Remote(saved)) => Some((saved, How::Used)),
        _ => None,
    })
}

/// The selected context, if its nodes are managed over SSH.
pub fn with_hosts(context: &Context) -> Option<(SavedContext, How)> {
    // The command reports a choice that is invalid when it selects a local cluster.
    remote_cluster(Naming::of(context)).ok().flatten().filter(|(saved, _)| saved.has_hosts())
}

/// `with_hosts` for a command that works on those hosts. It says which cluster it uses.
pub fn on_hosts(context: &Context) -> Result<Option<SavedContext>, Failure> {
    let Some((saved, how)) = with_hosts(context) else { return Ok(None) };
    if how == How::Used {
        context.printer.note(format_args!("using {} ({how})", saved.name));
    }
    advise_about(context, About::Hosts(saved.name.clone()));
    Ok(Some(saved))
}

/// The selected context, if its nodes are managed over SSH, and its identity has expired or is missing.
pub fn with_unusable_identity(context: &Context) -> Option<SavedContext> {
    let (saved, _) = with_hosts(context)?;
    let is_usable = || {
        let identity = raftctl_transport::identity::Identity::load(&saved.identity);
        identity.is_ok_and(|identity| identity.facts().not_after > jiff::Timestamp::now())
    };
    (context.global.identity.is_none() && !is_usable()).then_some(saved)
}

/// The choice of `context use`.
pub enum Used {
    Remote(SavedContext),
    Local(LocalCluster),
}

/// The choice of `context use`, if there is one. A cluster that is gone causes an error, so that no command uses
/// another one instead.
pub fn used(environment: &Environment) -> Result<Option<Used>, Failure> {
    let contexts = saved_contexts::home(environment)?;
    let Some(name) = saved_contexts::used(&contexts)? else { return Ok(None) };
    selectable(environment, &name).map(Some).map_err(|failure| match failure.code {
        Code::UnknownCluster | Code::InvalidName => {
            Failure::new(Code::UnknownCluster, format!("`{name}`, selected with `context use`, no longer exists"))
                .cause("no context or local cluster has that name")
                .fix((raftctl("context use").with("--none"), ", or select another one"))
        }
        _ => failure,
    })
}

/// Ends the selection of a deleted cluster.
pub fn deselect(context: &Context, name: &str) -> Result<(), Failure> {
    if saved_contexts::deselect(&saved_contexts::home(&context.environment)?, name)? {
        context
            .printer
            .note(format_args!("{name} was the cluster selected with `context use`; no cluster is selected now"));
    }
    Ok(())
}

/// The context or the local cluster with this name.
pub fn selectable(environment: &Environment, name: &str) -> Result<Used, Failure> {
    let (contexts, home) = (saved_contexts::home(environment)?, home(environment)?);
    if let Some(saved) = saved_contexts::find(&contexts, name)? {
        return Ok(Used::Remote(saved));
    }
    let clusters = clusters(&home)?;
    if let Some(cluster) = clusters.iter().find(|cluster| cluster.name == name) {
        return Ok(Used::Local(cluster.clone()));
    }
    let contexts = saved_contexts::all(&contexts)?;
    let known = contexts.iter().map(|saved| saved.name.as_str()).chain(clusters.iter().map(|one| one.name.as_str()));
    let known: Vec<&str> = known.collect();
    let failure = Failure::new(Code::UnknownCluster, format!("no context or cluster `{name}` found"));
    Err(match known.is_empty() {
        true => failure.cause("there are no contexts and no clusters").fix((
            raftctl("context add").with("--help"),
            ", or ",
            raftctl("cluster up"),
        )),
        false => {
            let near = hints::did_you_mean(name, known.iter().copied());
            let fix = near.map_or_else(|| "use one of these names".to_owned(), |near| format!("did you mean {near}?"));
            failure.cause(format!("the names are: {}", known.join(" "))).fix(fix)
        }
    })
}

/// The cluster that a command without a name uses; none when that is not clear. `sees_contexts`: the command needs no
/// processes or files of nodes.
pub fn default_cluster(environment: &Environment, sees_contexts: bool) -> Option<String> {
    let naming = Naming { global: &GlobalArguments::default(), environment };
    if sees_contexts {
        if endpoints_given(naming).ok()?.is_some() {
            return None;
        }
        if let Some((saved, _)) = remote_cluster(naming).ok()? {
            return Some(saved.name);
        }
    }
    choose_local(naming).ok().map(|(cluster, _)| cluster.name)
}

/// The selected local cluster, for commands that need processes and files.
///
/// # Errors
/// None is selected, or endpoints or a context are. No local cluster ever stands in for those.
pub fn local_cluster(context: &Context) -> Result<(LocalCluster, How), Failure> {
    let (cluster, how) = choose_local(Naming::of(context))?;
    advise_about(context, About::Local(cluster.name.clone()));
    Ok((cluster, how))
}

/// Whether endpoints or a context are selected, so that only a connection reaches the cluster.
pub fn is_only_remote(context: &Context) -> bool {
    let naming = Naming::of(context);
    matches!(endpoints_given(naming), Ok(Some(_))) || matches!(remote_cluster(naming), Ok(Some(_)))
}

/// Refuses endpoints and contexts, for a command that would otherwise choose a local cluster by a rule of its own.
pub fn refuse_remote(context: &Context) -> Result<(), Failure> {
    require_local(Naming::of(context))
}

fn require_local(naming: Naming<'_>) -> Result<(), Failure> {
    const NEEDS: &str = "this command needs the processes or files of the nodes";
    const ON_THEIR_MACHINES: &str = "run it on the nodes' own machines";
    let failure = if let Some((addresses, how)) = endpoints_given(naming)? {
        let source = if how == How::Flag { "--endpoint" } else { "RAFTCTL_ENDPOINT" };
        Failure::new(Code::NoCluster, format!("this command cannot use the cluster at {}", addresses.join(",")))
            .cause(format!("{NEEDS}, and {source} gives only addresses"))
            .fix(format!("{ON_THEIR_MACHINES}, without {source}"))
    } else if let Some((saved, how)) = remote_cluster(naming)? {
        let code = if how == How::Used { Code::NoCluster } else { Code::UnknownCluster };
        if saved.has_hosts() {
            runs_on_hosts(code, &saved.name)
        } else {
            Failure::new(code, format!("`{}` is not a local cluster", saved.name))
                .cause(format!("it is a context ({how}), and {NEEDS}"))
                .fix(ON_THEIR_MACHINES)
        }
    } else {
        return Ok(());
    };
    let local = permanent_clusters(&home(naming.environment)?).unwrap_or_default();
    if local.is_empty() {
        return Err(failure);
    }
    let instead = format!("; if you mean a cluster on this machine ({}), name it with --cluster", names(&local));
    let fix = (failure.fix.clone().unwrap_or_default(), instead);
    Err(failure.fix(fix))
}

/// `local_cluster` for commands that change it: also prints its name if `context use` has chosen it, because the user
/// may have forgotten that.
pub fn local_cluster_to_change(context: &Context) -> Result<(LocalCluster, How), Failure> {
    let (cluster, how) = local_cluster(context)?;
    if how == How::Used {
        context.printer.note(format_args!("using {} ({how})", cluster.name));
    }
    Ok((cluster, how))
}

fn runs_on_hosts(code: Code, name: &str) -> Failure {
    Failure::new(code, format!("`{name}` is not a local cluster"))
        .cause("its nodes run on hosts, and this command works only with nodes on this machine")
        .fix(("to change its members or settings, edit its file and run ", raftctl("cluster up").with_cluster_file()))
}

fn choose_local(naming: Naming<'_>) -> Result<(LocalCluster, How), Failure> {
    require_local(naming)?;
    let home = home(naming.environment)?;
    if let Some((name, how)) = cluster_given(naming) {
        return Ok((named(&home, name)?, how));
    }
    if let Some(Used::Local(cluster)) = used(naming.environment)? {
        return Ok((cluster, How::Used));
    }
    let mut all = permanent_clusters(&home)?;
    // This reads the files of every node, which a single cluster does not need.
    if all.len() > 1 {
        let (unusable, usable): (Vec<_>, Vec<_>) = all.into_iter().partition(is_unusable);
        all = if usable.is_empty() { unusable } else { usable };
    }
    let running: Vec<&LocalCluster> = all.iter().filter(|cluster| is_running(cluster)).collect();
    match (running.as_slice(), all.as_slice()) {
        ([one], _) => Ok(((*one).clone(), How::OnlyRunning)),
        ([], [one]) => Ok((one.clone(), How::OnlyOne)),
        ([], []) => Err(with_contexts(naming.environment, no_cluster_failure(&home), SavedContext::has_hosts)),
        (several, _) => {
            let state = if several.is_empty() { "none is running" } else { "several are running" };
            Err(Failure::new(Code::AmbiguousCluster, "ambiguous cluster")
                .cause(format!("{state}; the clusters are: {}", names(&all)))
                .fix((
                    format!("add --cluster NAME, such as --cluster {}; or select one for all commands: ", all[0].name),
                    raftctl("context use").with(&all[0].name),
                )))
        }
    }
}

/// Whether no node on this machine can take part in the cluster any more: the nodes have left or were deleted, or
/// `recover apply` has replaced the cluster.
fn is_unusable(cluster: &LocalCluster) -> bool {
    let may_run = |seen: &Option<NodeState>| seen.as_ref().is_none_or(|seen| !seen.is_superseded);
    node_states(cluster).is_ok_and(|nodes| !nodes.iter().any(|(_, seen)| may_run(seen)))
}

/// The cause and the advice for a state directory without clusters.
fn with_running_node(failure: Failure, home: &Path) -> Failure {
    let empty = format!("{} contains no clusters", home.display());
    let Some((way, running)) = joined::running_node().and_then(|node| Some((node.status_command()?, node.directory)))
    else {
        // On a host, a new local cluster would get the commands that are meant for the cluster there.
        return match managed_clusters().join(" ").as_str() {
            "" => failure.cause(empty).fix(raftctl("cluster up")),
            names => failure
                .cause(format!("{empty}; this machine is a host of {names}, and no running node was found"))
                .fix("run this on the machine with the cluster file; `systemctl list-units --all 'raftctl*'` lists the nodes here"),
        };
    };
    let failure =
        failure.cause(format!("{empty}; the node in {} is running, but is not recorded there", running.display()));
    // On a host, the command can only be meant for the cluster there.
    match joined::as_owner(&running).filter(|_| !managed_clusters().is_empty()) {
        Some(as_owner) => failure.fix(as_owner),
        None => failure.fix((format!("{way}; for a new cluster, "), raftctl("cluster up"))),
    }
}

/// Why no cluster below `home` can be chosen automatically.
pub fn no_cluster_failure(home: &Path) -> Failure {
    let failure = Failure::new(Code::NoCluster, "no cluster found");
    match clusters(home).unwrap_or_default().as_slice() {
        [] => with_running_node(failure, home),
        temporary => failure
            .cause(format!("there are only temporary clusters, which must be named: {}", names(temporary)))
            .fix((raftctl("cluster up"), format!(", or --cluster {}", temporary[0].name))),
    }
}

/// Whether the command line or the environment names the cluster.
pub fn is_named(context: &Context) -> bool {
    cluster_given(Naming::of(context)).is_some()
}

/// The cluster called `name` below `home`.
pub fn named(home: &Path, name: &str) -> Result<LocalCluster, Failure> {
    cluster_name(name).map_err(|error| {
        Failure::new(Code::InvalidName, format!("`{name}` is not a valid cluster name")).cause(error)
    })?;
    Waiting::refuse_damaged(home, name)?;
    if let Some(cluster) = find(home, name) {
        return Ok(cluster);
    }
    Waiting::refuse(home, name)?;
    let all = clusters(home)?;
    let failure = Failure::new(Code::UnknownCluster, format!("cluster `{name}` not found"));
    Err(match all.is_empty() {
        true => with_running_node(failure, home),
        false => {
            let failure = failure.cause(format!("{} contains: {}", home.display(), names(&all)));
            // The command may stop or change the cluster, so only a similar name is suggested.
            match hints::did_you_mean(name, all.iter().map(|one| one.name.as_str())) {
                Some(near) => failure.fix(format!("--cluster {near}")),
                None => failure.fix((raftctl("cluster ls"), " lists the clusters")),
            }
        }
    })
}

/// The selected local cluster, if `word` is the name of one of its nodes, and not that of a cluster. With
/// --cluster, a node of that cluster comes first.
pub fn cluster_with_node(global: &GlobalArguments, environment: &Environment, word: &str) -> Option<LocalCluster> {
    let (cluster, _) = choose_local(Naming { global, environment }).ok()?;
    let is_typed = global.cluster.as_ref().is_some_and(|typed| typed != word);
    let is_cluster = !is_typed && find(&home(environment).ok()?, word).is_some();
    (node_named(&cluster, word).is_ok() && !is_cluster).then_some(cluster)
}

/// The clusters that may be chosen automatically: all except the temporary ones.
pub fn permanent_clusters(home: &Path) -> Result<Vec<LocalCluster>, Failure> {
    let mut all = clusters(home)?;
    all.retain(|cluster| temporary_word(&cluster.name).is_none());
    Ok(all)
}

/// The node called `name`. `leader` is not resolved here, because that needs a running cluster.
pub fn node_named(cluster: &LocalCluster, name: &str) -> Result<LocalNode, Failure> {
    let all = nodes(cluster)?;
    if let Some(node) = all.iter().find(|node| node.name == name) {
        return Ok(node.clone());
    }
    let list = all.iter().map(|node| node.name.as_str()).collect::<Vec<_>>().join(" ");
    Err(Failure::new(Code::UnknownNode, format!("cluster `{}` has no node `{name}`", cluster.name))
        .cause(format!("the nodes are: {list}"))
        .fix("use one of these names"))
}

/// The addresses in several lists, in the form of `--endpoint` and its variable.
pub fn endpoints_of(lists: &[String]) -> Vec<String> {
    let parts = lists.iter().flat_map(|list| list.split(','));
    parts.map(str::trim).filter(|one| !one.is_empty()).map(str::to_owned).collect()
}

fn endpoints_given(naming: Naming<'_>) -> Result<Option<(Vec<String>, How)>, Failure> {
    let Naming { global, environment } = naming;
    if !global.endpoint.is_empty() {
        return Ok(Some((endpoints_of(&global.endpoint), How::Flag)));
    }
    let Some(list) = environment.endpoint.as_ref().filter(|_| global.cluster.is_none()) else { return Ok(None) };
    if environment.cluster.is_some() {
        return Err(Failure::new(Code::TwoTargets, "RAFTCTL_CLUSTER and RAFTCTL_ENDPOINT cannot be used together")
            .fix("unset one of them, or name the cluster with --cluster"));
    }
    Ok(Some((endpoints_of(std::slice::from_ref(list)), How::Environment)))
}

fn cluster_given(naming: Naming<'_>) -> Option<(&str, How)> {
    let flag = naming.global.cluster.as_deref().map(|name| (name, How::Flag));
    flag.or_else(|| naming.environment.cluster.as_deref().map(|name| (name, How::Environment)))
}

/// Endpoints of which only the addresses are known.
fn without_names(addresses: Vec<String>) -> Vec<Endpoint> {
    addresses.into_iter().map(|address| Endpoint { name: None, id: None, address }).collect()
}

/// The addresses of the nodes. Nodes whose files cannot be read are left out with a warning: the others may be a
/// majority.
fn endpoints(context: &Context, cluster: &LocalCluster) -> Result<Vec<Endpoint>, Failure> {
    let (mut endpoints, mut unknown) = (Vec::new(), Vec::new());
    for (node, seen) in node_states(cluster)? {
        match seen.map(|seen| seen.file) {
            Some(Ok(file)) => {
                raftctl_net::host_names::note_own_node(&file.advertise, &file.listen);
                endpoints.push(Endpoint { name: Some(node.name), id: Some(file.id.0), address: file.advertise });
            }
            Some(Err(error)) => {
                let fix = joined::as_owner(&layout::node_file(&node.directory));
                let fix = fix.unwrap_or_else(|| ("run ", raftctl("inspect"), " on this directory").into());
                let failure = unreadable(&node.directory, &error).fix(fix);
                unknown.push((node, failure));
            }
            None => {
                let place = node.directory.display();
                let failure = Failure::new(Code::ClusterFiles, format!("cannot read {place}"));
                let failure = failure.cause(format!("the disk of {place} does not answer")).fix("check this disk");
                unknown.push((node, failure));
            }
        }
    }
    if endpoints.is_empty() && !unknown.is_empty() {
        return Err(unknown.swap_remove(0).1);
    }
    for (node, failure) in unknown.into_iter().filter(|(node, _)| slow_disks::is_first_warning(&node.directory)) {
        let cause = failure.cause.unwrap_or_default();
        context.printer.warning(format_args!("{} was skipped: {cause}", node.name));
    }
    Ok(endpoints)
}

fn names(clusters: &[LocalCluster]) -> String {
    clusters.iter().map(|cluster| cluster.name.as_str()).collect::<Vec<_>>().join(" ")
}

impl fmt::Display for How {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            How::Flag => "named on the command line",
            How::Environment => "named by the environment",
            How::Used => "chosen with `context use`",
            How::OnlyRunning => "the only running cluster",
            How::OnlyOne => "the only one there is",
        })
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use raftctl_raft::{ClusterId, NodeId};
    use raftctl_storage::layout::{NodeFile, RunFile, StorageSection};
    use raftctl_transport::identity::{Authority, ClientRole};

    use super::*;
    use crate::base::arguments::GlobalArguments;

    fn context(home: &Path) -> Context {
        let environment = Environment { home: Some(home.to_path_buf()), ..Environment::default() };
        Context::new(GlobalArguments::default(), environment)
    }

    fn make(home: &Path, name: &str, nodes: &[&str]) {
        for (position, node) in nodes.iter().enumerate() {
            let directory = home.join(name).join("nodes").join(node);
            fs::create_dir_all(directory.join("data")).unwrap();
            let id = position + 1;
            let file = NodeFile {
                cluster: name.to_owned(),
                cluster_id: ClusterId(7),
                id: NodeId(id as u64),
                name: (*node).to_owned(),
                listen: "127.0.0.1:0".to_owned(),
                advertise: format!("127.0.0.1:71{id:02}"),
                http: None,
                etcd: None,
                peers: Default::default(),
                storage: StorageSection::default(),
            };
            file.write(&directory).unwrap();
        }
        fs::write(home.join(name).join("cluster.yaml"), "cluster: x\n").unwrap();
    }

    /// Makes this process the one that runs the node in `directory`, while the returned file is open.
    fn run_here(directory: &Path) -> fs::File {
        RunFile::of_this_process("2026-11-24T20:40:00Z".to_owned()).unwrap().write(directory).unwrap();
        fs::File::create(layout::lock_file(&layout::data_dir(directory))).unwrap()
    }

    #[test]
    fn the_only_cluster_is_chosen_and_of_several_the_only_running_one() {
        let home = tempfile::tempdir().unwrap();
        let context = context(home.path());
        assert_eq!(local_cluster(&context).unwrap_err().code, Code::NoCluster);

        make(home.path(), "a", &["n1"]);
        fs::create_dir(home.path().join("not-a-cluster")).unwrap();
        assert_eq!(local_cluster(&context).unwrap().1, How::OnlyOne);

        make(home.path(), "b", &["n1"]);
        let failure = local_cluster(&context).unwrap_err();
        assert_eq!((failure.code, failure.exit.code()), (Code::AmbiguousCluster, 2));
        assert!(failure.fix_text().ends_with("raftctl context use a"), "{}", failure.fix_text());
        assert!(failure.cause.unwrap().contains("a b"));

        let _lock = run_here(&home.path().join("b/nodes/n1"));
        let run = RunFile::read(&home.path().join("b/nodes/n1")).unwrap();
        let stale = RunFile { start_ticks: run.start_ticks + 1, ..run.clone() };
        stale.write(&home.path().join("a/nodes/n1")).unwrap();
        let chosen = || local_cluster(&context).map(|(cluster, how)| (cluster.name, how)).unwrap();
        assert_eq!(chosen(), ("b".to_owned(), How::OnlyRunning));
        // a is a copy of b, and has its `run.json`.
        run.write(&home.path().join("a/nodes/n1")).unwrap();
        assert_eq!(chosen(), ("b".to_owned(), How::OnlyRunning));
    }

    #[test]
    fn a_temporary_cluster_is_used_only_by_its_name() {
        let home = tempfile::tempdir().unwrap();
        let mut context = context(home.path());
        make(home.path(), "run-3fa91c", &["n1"]);
        let _temporary = run_here(&home.path().join("run-3fa91c/nodes/n1"));
        let failure = local_cluster(&context).unwrap_err();
        assert_eq!((failure.code, failure.cause.unwrap().contains("run-3fa91c")), (Code::NoCluster, true));
        assert_eq!(default_cluster(&context.environment, true), None);

        // This cluster is not temporary: generated names begin with `run` or another word for a command.
        make(home.path(), "shop-202612", &["n1"]);
        let chosen = |context: &Context| select(context).map(|found| (found.name.unwrap(), found.how)).unwrap();
        assert_eq!(chosen(&context), ("shop-202612".to_owned(), How::OnlyOne));
        let _lock = run_here(&home.path().join("shop-202612/nodes/n1"));
        assert_eq!(chosen(&context), ("shop-202612".to_owned(), How::OnlyRunning));
        context.environment.cluster = Some("run-3fa91c".to_owned());
        assert_eq!(chosen(&context), ("run-3fa91c".to_owned(), How::Environment));
    }

    #[test]
    fn a_node_whose_files_cannot_be_read_is_left_out_while_there_are_others() {
        let home = tempfile::tempdir().unwrap();
        make(home.path(), "a", &["n1", "n2", "n3"]);
        let context = context(home.path());
        let spoil = |node: &str| fs::write(home.path().join("a/nodes").join(node).join("node.yaml"), "").unwrap();
        spoil("n2");
        let names: Vec<_> = target(&context).unwrap().endpoints.into_iter().filter_map(|one| one.name).collect();
        assert_eq!(names, ["n1", "n3"]);
        ["n1", "n3"].into_iter().for_each(spoil);
        assert_eq!(target(&context).unwrap_err().code, Code::ClusterFiles);
    }

    #[test]
    fn a_flag_wins_over_the_environment_and_the_environment_over_what_runs() {
        let home = tempfile::tempdir().unwrap();
        make(home.path(), "a", &["n1"]);
        make(home.path(), "b", &["n1"]);
        let mut context = context(home.path());
        context.environment.cluster = Some("a".to_owned());
        assert_eq!(local_cluster(&context).unwrap().0.name, "a");
        context.global.cluster = Some("b".to_owned());
        assert_eq!(local_cluster(&context).unwrap().0.name, "b");
        context.global.cluster = Some("bb".to_owned());
        let failure = local_cluster(&context).unwrap_err();
        assert_eq!(
            (failure.code, failure.fix_text().as_str()),
            (Code::UnknownCluster, "raftctl cluster ls lists the clusters")
        );
        context.global.cluster = Some("../b".to_owned());
        assert_eq!(local_cluster(&context).unwrap_err().code, Code::InvalidName);
    }

    #[test]
    fn endpoints_come_from_the_nodes_or_as_given_with_an_identity() {
        let home = tempfile::tempdir().unwrap();
        make(home.path(), "a", &["n2", "n10", "n1"]);
        let mut context = context(home.path());
        let found = target(&context).unwrap();
        let names: Vec<&str> = found.endpoints.iter().filter_map(|one| one.name.as_deref()).collect();
        assert_eq!(names, ["n1", "n2", "n10"]);
        assert_eq!(found.endpoints[0].address, "127.0.0.1:7103");
        assert!(found.identity.ends_with("a/client"));

        context.environment.endpoint = Some("h:1, h:2,".to_owned());
        assert_eq!(target(&context).unwrap_err().code, Code::NoIdentity);
        context.global.identity = Some(PathBuf::from("/id"));
        let given = target(&context).unwrap();
        let addresses: Vec<&str> = given.endpoints.iter().map(|one| one.address.as_str()).collect();
        assert_eq!((addresses, given.how), (vec!["h:1", "h:2"], How::Environment));
        context.environment.cluster = Some("a".to_owned());
        assert_eq!(target(&context).unwrap_err().code, Code::TwoTargets);
        context.global.cluster = Some("a".to_owned());
        assert_eq!(
            target(&context).unwrap().how,
            How::Flag,
            "a flag decides although two variables contradict each other"
        );
    }

    #[test]
    fn a_chosen_context_wins_over_local_clusters_but_not_over_flags() {
        let home = tempfile::tempdir().unwrap();
        make(home.path(), "a", &["n1"]);
        let mut context = context(home.path());
        let source = home.path().join("source");
        let authority = Authority::create("prod", ClusterId(7)).unwrap();
        authority.issue_client(ClientRole::Client, "ops").unwrap().save(&source).unwrap();
        saved_contexts::save(&context.environment, "prod", &["h:1".to_owned()], &source).unwrap();
        let chosen = |context: &Context| select(context).map(|found| (found.name.unwrap(), found.how)).unwrap();
        assert_eq!(chosen(&context), ("a".to_owned(), How::OnlyOne));

        saved_contexts::choose(&saved_contexts::home(&context.environment).unwrap(), Some("prod")).unwrap();
        assert_eq!(chosen(&context), ("prod".to_owned(), How::Used));
        assert_eq!(
            local_cluster(&context).unwrap_err().code,
            Code::NoCluster,
            "no local cluster stands in for the context"
        );
        context.environment.cluster = Some("a".to_owned());
        assert_eq!(chosen(&context), ("a".to_owned(), How::Environment));
        context.global.cluster = Some("prod".to_owned());
        assert_eq!(chosen(&context), ("prod".to_owned(), How::Flag));
        let failure = local_cluster(&context).unwrap_err();
        assert_eq!(failure.code, Code::UnknownCluster);
        assert!(failure.cause.unwrap().contains("it is a context"));
    }

    #[test]
    fn contexts_are_listed_if_none_is_selected_and_no_cluster_is_on_this_machine() {
        let home = tempfile::tempdir().unwrap();
        let context = context(home.path());
        let elsewhere = tempfile::tempdir().unwrap();
        let source = elsewhere.path().join("ops");
        let authority = Authority::create("prod", ClusterId(7)).unwrap();
        authority.issue_client(ClientRole::Client, "ops").unwrap().save(&source).unwrap();
        saved_contexts::save(&context.environment, "prod", &["h:1".to_owned()], &source).unwrap();
        let failure = target(&context).unwrap_err();
        assert_eq!(failure.code, Code::NoCluster);
        assert!(failure.fix_text().ends_with("raftctl context use prod"), "{}", failure.fix_text());
        let failure = local_cluster(&context).unwrap_err();
        assert!(failure.fix_text().contains("raftctl cluster up"), "it needs a node on this machine");
    }

    #[test]
    fn a_chosen_local_cluster_is_used_by_all_commands_and_refused_once_it_is_deleted() {
        let home = tempfile::tempdir().unwrap();
        make(home.path(), "a", &["n1"]);
        make(home.path(), "b", &["n1"]);
        let context = context(home.path());
        let contexts = saved_contexts::home(&context.environment).unwrap();
        saved_contexts::choose(&contexts, Some("b")).unwrap();
        assert_eq!(local_cluster(&context).map(|(cluster, how)| (cluster.name, how)).unwrap(), ("b".into(), How::Used));
        assert_eq!(target(&context).unwrap().name.as_deref(), Some("b"));
        assert_eq!(default_cluster(&context.environment, true).as_deref(), Some("b"));

        fs::remove_dir_all(home.path().join("b")).unwrap();
        assert_eq!(
            target(&context).unwrap_err().code,
            Code::UnknownCluster,
            "a running command takes no other cluster"
        );
        for failure in [local_cluster(&context).unwrap_err(), select(&context).unwrap_err()] {
            assert!(failure.code == Code::UnknownCluster && failure.fix_text().contains("context use --none"));
        }
        assert!(
            saved_contexts::deselect(&contexts, "b").unwrap() && !saved_contexts::deselect(&contexts, "b").unwrap()
        );
        assert_eq!(local_cluster(&context).unwrap().0.name, "a");
        let failure = selectable(&context.environment, "aa").err().unwrap();
        assert_eq!((failure.code, failure.fix_text().as_str()), (Code::UnknownCluster, "use one of these names"));
    }
}
