//! Connects to the selected cluster.

use std::convert::Infallible;
use std::future::Future;
use std::io::ErrorKind;
use std::path::Path;
use std::pin::{Pin, pin};
use std::time::{Duration, Instant};

use raftctl_admin::errors::{
    OPEN_THE_PORT, UNKNOWN_CA, new_identity, not_accepted, repeat_only_if_harmless, wait_for_writes,
};
use raftctl_backends::local::failures::as_user;
use raftctl_client::{
    Aim, Client, ClientError, ClientOptions, Completion, DataRequest, Done, Endpoint, IdentifyError, Reply,
    with_addresses_of,
};
use raftctl_cluster::local::{LocalCluster, LocalNode, original};
use raftctl_cluster::make::CLIENT_DIRECTORY;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::{check, place, process, renew, supervisor};
use raftctl_diagnostic::advice::{Advice, last_resort, raftctl};
use raftctl_diagnostic::{Circumstance, Code, Failure};
use raftctl_hosts::tunnel::{AGENT, SavedHost};
use raftctl_kv::api::{Answer, Consistency, Item, MemberStatus, RequestBody};
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_pods::kubernetes::StatefulSet;
use raftctl_raft::{Index, NodeId};
use raftctl_system::sockets::is_udp_address_used;
use raftctl_transport::identity::{Authority, ClientRole, Identity, IdentityError, Subject};
use tokio::runtime::Runtime;

use crate::base::arguments::GlobalArguments;
use crate::connection::first_contact::{IDENTIFY_TIMEOUT, identify_until};
use crate::connection::{renewal, tunnel};
use crate::processes::interrupt::Interrupt;
use crate::processes::signals::until_ctrl_c;
use crate::targets::joined;
use crate::targets::saved_contexts::{self, SavedContext};
use crate::targets::selection::{self, Target};
use crate::terminal::context::Context;
use crate::text::hints::issue_options;
use crate::text::words::counted;

pub use raftctl_admin::REQUEST_TIMEOUT;
pub use raftctl_admin::errors::{clocks_differ, failure, unexpected_answer};
pub use raftctl_admin::members::LEADER;
pub use raftctl_admin::store_errors::not_done;

/// Time after which a user learns that a request may be waiting for nodes that are down.
const SILENCE_MAX: Duration = Duration::from_millis(1_500);

/// Time for the nodes to answer over UDP before their hosts are reached over SSH.
const DIRECT_TIMEOUT: Duration = Duration::from_millis(500);

/// Time for the endpoints of a new context to name the other members. The context is saved in any case.
const LEARN_TIMEOUT: Duration = Duration::from_secs(3);

/// Usual time for which a local cluster may be without a process: another command may be restarting it.
const RESTART_TIMEOUT: Duration = Duration::from_millis(500);

/// Interval between two checks whether a stopped cluster has a process again.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Time for the other endpoints after the first one has answered.
const OTHERS_TIMEOUT: Duration = Duration::from_millis(100);

/// Remaining lifetime below which a client's certificate causes a warning, in seconds.
const CERTIFICATE_NOTED_S: i64 = 14 * 24 * 3_600;

/// Runs `work` on a runtime of its own. Tasks that it spawned end with it.
pub fn block_on<'a, T: 'a>(work: impl Future<Output = Result<T, Failure>> + 'a) -> Result<T, Failure> {
    let mut result = None;
    run_to_end(Box::pin(async { result = Some(work.await) }))?;
    result.expect("the work has ended")
}

/// Not generic, because otherwise the runtime would be compiled again for each command.
fn run_to_end(work: Pin<Box<dyn Future<Output = ()> + '_>>) -> Result<(), Failure> {
    runtime()?.block_on(work);
    Ok(())
}

/// A runtime, for work that continues next to other work.
pub fn runtime() -> Result<Runtime, Failure> {
    let built = tokio::runtime::Builder::new_current_thread().enable_all().build();
    built.map_err(|error| Failure::new(Code::ClientFailed, "cannot start the client runtime").because(&error))
}

/// `block_on` for one request: Ctrl-C ends it with exit code 130, and the error says what is not known.
pub fn block_on_request<'a, T: 'a>(
    what: &'a str,
    work: impl Future<Output = Result<T, Failure>> + 'a,
) -> Result<T, Failure> {
    block_unless_interrupted(work, move || {
        Failure::new(Code::Interrupted, format!("{what} was interrupted"))
            .cause("if it was already sent, it may or may not have been applied")
            .fix(repeat_only_if_harmless())
    })
}

/// `block_on_request` for a request that changes nothing.
pub fn block_on_read<'a, T: 'a>(
    what: &'a str,
    work: impl Future<Output = Result<T, Failure>> + 'a,
) -> Result<T, Failure> {
    block_unless_interrupted(work, move || Failure::new(Code::Interrupted, format!("{what} was interrupted")))
}

fn block_unless_interrupted<'a, T: 'a>(
    work: impl Future<Output = Result<T, Failure>> + 'a,
    interrupted: impl FnOnce() -> Failure + 'a,
) -> Result<T, Failure> {
    let mut result = None;
    run_until_ctrl_c(Box::pin(async { result = Some(work.await) }))?;
    result.unwrap_or_else(|| Err(interrupted()))
}

fn run_until_ctrl_c(work: Pin<Box<dyn Future<Output = ()> + '_>>) -> Result<(), Failure> {
    run_to_end(Box::pin(async {
        tokio::select! {
            () = work => {}
            () = until_ctrl_c() => {}
        }
    }))
}

/// A client of the selected cluster. Must be called inside a runtime.
///
/// # Errors
/// No cluster is selected, it is stopped, its identity cannot be read, or `node` is not one of its nodes.
pub async fn open(context: &Context, node: Option<&str>) -> Result<Client, Failure> {
    start(options(context, node).await?)
}

/// Runs `work` with a client of the selected cluster. Closes the client also if `work` fails.
///
/// # Errors
/// Those of `open` and of `work`.
pub async fn with_client<T>(
    context: &Context,
    node: Option<&str>,
    work: impl AsyncFnOnce(&mut Client) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let mut client = open(context, node).await?;
    let mut result = None;
    finish_or_explain(context, pin!(async { result = Some(work(&mut client).await) })).await;
    client.close().await;
    result.expect("the work has ended")
}

/// Not generic, because otherwise `select!` would be compiled again for each command.
async fn finish_or_explain(context: &Context, work: Pin<&mut dyn Future<Output = ()>>) {
    tokio::select! {
        () = work => {}
        never = note_nodes_down(context) => match never {},
    }
}

/// Says once why a request takes long, if half of the nodes on this machine are down. The request goes on, because
/// another command may start them.
async fn note_nodes_down(context: &Context) -> Infallible {
    tokio::time::sleep(SILENCE_MAX).await;
    if let Ok(Target { cluster: Some(cluster), .. }) = selection::target(context) {
        let nodes = selection::readable_nodes(&cluster);
        let down =
            nodes.iter().filter(|node| !selection::is_node_running(node) && !process::is_hidden(&node.directory));
        let down: Vec<&str> = down.map(|node| node.name.as_str()).collect();
        if !down.is_empty() && down.len() * 2 >= nodes.len() && !crate::targets::joined::is_managed(&cluster) {
            let count =
                format!("{} of {} nodes on this machine are not running; start them with: ", down.len(), nodes.len());
            context.printer.next_step((count, raftctl("cluster start").with(down.join(" "))));
        }
    }
    std::future::pending().await
}

/// `with_client` for one request, which `what` names in errors: Ctrl-C ends it, as in `block_on_request`.
pub fn request_with_client<T>(
    context: &Context,
    node: Option<&str>,
    what: &str,
    work: impl AsyncFnOnce(&mut Client) -> Result<T, Failure>,
) -> Result<T, Failure> {
    block_on_request(what, with_client(context, node, work))
}

/// `request_with_client` for a request that changes nothing.
pub fn read_with_client<T>(
    context: &Context,
    node: Option<&str>,
    what: &str,
    work: impl AsyncFnOnce(&mut Client) -> Result<T, Failure>,
) -> Result<T, Failure> {
    block_on_read(what, with_client(context, node, work))
}

/// The options for any number of clients of the selected cluster; the same errors as `open`.
pub async fn options(context: &Context, node: Option<&str>) -> Result<ClientOptions, Failure> {
    let mut target = selection::target(context)?;
    let identity = identity_for(context, &target)?;
    if !add_members_elsewhere(&mut target) && wait_until_started(context, &target).await? {
        // The nodes may have other addresses now.
        target = selection::target(context)?;
    }
    options_with(context, &target, identity, node).await
}

/// `open` for commands that also show a stopped cluster, or wait until it runs.
pub async fn open_even_stopped(context: &Context, node: Option<&str>) -> Result<Client, Failure> {
    start(options_even_stopped(context, node).await?)
}

/// `options` for commands that also show a stopped cluster, or wait until it runs.
pub async fn options_even_stopped(context: &Context, node: Option<&str>) -> Result<ClientOptions, Failure> {
    let mut target = selection::target(context)?;
    let identity = identity_for(context, &target)?;
    add_members_elsewhere(&mut target);
    options_with(context, &target, identity, node).await
}

/// Adds members on other machines while the nodes on this one are stopped. Returns whether there are any.
fn add_members_elsewhere(target: &mut Target) -> bool {
    let cluster = target.cluster.as_ref().filter(|cluster| selection::is_stopped(cluster));
    let others = cluster.map(joined::members_elsewhere).unwrap_or_default();
    let is_elsewhere = !others.is_empty();
    target.endpoints.extend(others);
    is_elsewhere
}

/// Refuses a stopped local cluster at whose addresses another process answers: its directory may be a copy of a running
/// one, and the requests of this command would reach the original.
pub async fn refuse_other_processes(context: &Context) -> Result<(), Failure> {
    let target = selection::target(context)?;
    let Some(cluster) = &target.cluster else { return Ok(()) };
    let taken = || {
        let is_taken = |one: &&selection::Endpoint| one.address.parse().is_ok_and(is_udp_address_used);
        // A node that is just starting has locked its data before it opens its port.
        target.endpoints.iter().find(is_taken).filter(|_| selection::is_stopped(cluster))
    };
    let deadline = Instant::now() + RESTART_TIMEOUT;
    while let Some(one) = taken() {
        if Instant::now() >= deadline {
            let (node, address) = (one.name.as_deref().unwrap_or("a node"), &one.address);
            return Err(stopped(&cluster.name).cause(format!(
                "another process has the address of {node}, {address}: perhaps {} is a copy; nothing was sent",
                cluster.directory.display()
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Refuses a stopped local cluster, so that no command waits in vain for an answer. If the user has set a time limit, or
/// a supervisor is at work, another command may be starting the cluster. Returns whether it had to wait.
async fn wait_until_started(context: &Context, target: &Target) -> Result<bool, Failure> {
    let Some(cluster) = &target.cluster else { return Ok(false) };
    let (began, mut has_waited) = (Instant::now(), false);
    while selection::is_stopped(cluster) {
        let usual = if is_supervised(cluster) { REQUEST_TIMEOUT } else { RESTART_TIMEOUT };
        if began.elapsed() >= context.timeout_or(usual) {
            if let Some(original) = original(cluster) {
                let cause =
                    format!("its directory is a copy of the directory of {}, so nothing was sent", original.name);
                return Err(unavailable(&format!("{} is stopped", cluster.name))
                    .cause(cause)
                    .fix(format!("use --cluster {}", original.name)));
            }
            if selection::nodes(cluster).is_ok_and(|nodes| nodes.is_empty()) && joined::is_managed(cluster) {
                let way = joined::advice_for_managed(&cluster.name);
                return Err(unavailable(&format!("this user has no record of the node of {} here", cluster.name))
                    .cause("`cluster up` has created it for another user, so nothing was sent")
                    .fix(way));
            }
            let failure =
                stopped(&cluster.name).cause("none of its nodes is running on this machine, so nothing was sent");
            let start = raftctl("cluster up").with(format_args!("-d --cluster {}", cluster.name));
            return Err(match selection::nodes(cluster).is_ok_and(|nodes| nodes.is_empty()) {
                true => {
                    failure.fix((start, format!("; if it has nodes on other machines: {}", endpoint_flags(target))))
                }
                false => failure,
            });
        }
        has_waited = true;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(has_waited)
}

/// Whether a supervisor has nodes to start: those that no user has stopped.
fn is_supervised(cluster: &LocalCluster) -> bool {
    let is_wanted = |node: &LocalNode| !supervisor::is_stopped(&cluster.directory, &node.name);
    supervisor::find(&cluster.directory).is_some() && selection::readable_nodes(cluster).iter().any(is_wanted)
}

/// The failure of a command that needs a running cluster.
pub fn stopped(name: &str) -> Failure {
    unavailable(&format!("{name} is stopped")).fix(raftctl("cluster up").with(format_args!("-d --cluster {name}")))
}

/// The flags with which a user names a member whose address this machine does not know.
fn endpoint_flags(target: &Target) -> String {
    format!("add --endpoint HOST:PORT --identity {}", quoted_path(&target.identity))
}

fn identity_for(context: &Context, target: &Target) -> Result<Identity, Failure> {
    let own_cluster = target.cluster.as_ref().filter(|_| context.global.identity.is_none());
    if let Some(cluster) = own_cluster.filter(|_| !target.identity.exists()) {
        return Err(joined::no_identity(cluster));
    }
    let mut loaded = Identity::load(&target.identity);
    if let (Err(error), Some(cluster)) = (&loaded, own_cluster)
        && is_damaged(error)
        && target.identity == cluster.directory.join(CLIENT_DIRECTORY)
        && let Ok(Some(new)) = renew::replace_client(&cluster.directory)
    {
        context.printer.note(format_args!("{}: was replaced by a new identity: {error}", target.identity.display()));
        loaded = Ok(new);
    }
    let identity = loaded.map_err(|error| {
        let what = format!("cannot use the identity in {}", target.identity.display());
        let failure = Failure::new(Code::InvalidIdentity, what).because(&error);
        match error {
            IdentityError::Owner { owner, .. } => failure.fix(as_user(&check::user_name(owner))),
            IdentityError::Mode { .. } if !place::keeps_permissions(&target.identity) => {
                failure.cause(place::NO_PERMISSIONS).fix("copy the identity to a local file system")
            }
            _ => failure,
        }
    })?;
    let identity = renewed(context, target, identity)?;
    check_lifetime(context, &identity, &target.identity)?;
    Ok(identity)
}

/// Whether the files of an identity are there, but not as they were written.
fn is_damaged(error: &IdentityError) -> bool {
    match error {
        IdentityError::Malformed { .. } | IdentityError::KeyMismatch { .. } => true,
        IdentityError::Read { source, .. } => source.kind() == ErrorKind::NotFound,
        _ => false,
    }
}

async fn options_with(
    context: &Context,
    target: &Target,
    identity: Identity,
    node: Option<&str>,
) -> Result<ClientOptions, Failure> {
    // In a pod of the cluster, commands find the other pods as its node does. Otherwise DNS does.
    if let Some(Ok(set)) =
        context.environment.node.get("RAFTCTL_NODE_STATEFUL_SET").map(|name| StatefulSet::of_this_pod(name))
    {
        set.resolve_pods();
    }
    let mut endpoints = endpoints(context, target, &identity).await?;
    if node.is_some_and(|name| name != LEADER && endpoints.iter().all(|one| one.name != name)) {
        // In a cluster on several machines, only the nodes of this one are known at first.
        endpoints = with_all_members(endpoints, &identity).await;
    }
    let pinned = match node {
        None => None,
        Some(LEADER) => {
            let leader = find_leader(context, &identity, &endpoints).await?;
            if endpoints.iter().all(|one| one.id != leader) {
                endpoints = with_all_members(endpoints, &identity).await;
            }
            Some(leader)
        }
        Some(name) => Some(node_named(&endpoints, name)?),
    };
    let mut options = ClientOptions { cluster: identity.cluster(), endpoints, identity, pinned };
    renewal::keep_valid(context, &mut options, target).await;
    Ok(options)
}

/// Replaces a client's certificate that will soon expire, if the nodes are on this machine and one of them has the key
/// that signs. Users who name an identity have to renew it themselves.
fn renewed(context: &Context, target: &Target, identity: Identity) -> Result<Identity, Failure> {
    let is_of_client = matches!(identity.subject(), Subject::Client { .. }) && identity.facts().external.is_none();
    let Some(cluster) = target.cluster.as_ref().filter(|_| is_of_client && context.global.identity.is_none()) else {
        return Ok(identity);
    };
    let is_due = |identity: &Identity| is_due(identity, jiff::Timestamp::now());
    if !is_due(&identity) {
        return Ok(identity);
    }
    match renew::renew_client(&cluster.directory, &target.identity, is_due) {
        Ok(renewed) => Ok(renewed.unwrap_or(identity)),
        // The present certificate is still valid.
        Err(error) if seconds_left(&identity) > 0 => {
            context.printer.detail(format_args!("could not renew the certificate of this client: {error}"));
            Ok(identity)
        }
        Err(error) => {
            let place = target.identity.display();
            Err(Failure::new(
                Code::ClientExpired,
                format!("the certificate in {place} has expired and cannot be renewed"),
            )
            .because(&error)
            .fix("run the same command as the owner of the cluster's directory"))
        }
    }
}

/// Whether the certificate must be replaced now.
fn is_due(identity: &Identity, now: jiff::Timestamp) -> bool {
    identity.until_renewal(jiff::SignedDuration::from_secs(CERTIFICATE_NOTED_S), now).is_zero()
}

fn seconds_left(identity: &Identity) -> i64 {
    identity.expires().as_second() - jiff::Timestamp::now().as_second()
}

/// Warns about the certificate of a client on another machine, which is not renewed automatically. A node renews its
/// own.
fn check_lifetime(context: &Context, identity: &Identity, directory: &Path) -> Result<(), Failure> {
    let left_s = seconds_left(identity);
    let is_of_node = matches!(identity.subject(), Subject::Node(_));
    if left_s <= 0 {
        return Err(Failure::new(
            Code::ClientExpired,
            format!("the certificate in {} has expired", directory.display()),
        )
        .cause(format!(
            "it was valid until {}, and the local clock says {}",
            identity.expires(),
            jiff::Timestamp::now()
        ))
        .fix(match is_of_node {
            true if Authority::load(directory).is_ok() => {
                Advice::from("start the node: it gets a new one automatically")
            }
            // No other node accepts a request with this certificate.
            true => {
                let token = raftctl("token create").with("--replace NODE");
                let sign = raftctl("cert sign").with("--ca DIR cert.pem");
                ("where the CA key is, run: ", sign, "; or replace the node, with a token from an admin: ", token)
                    .into()
            }
            false if identity.facts().is_managed => crate::targets::identity_secret::MANAGED_ADVICE.into(),
            false if identity.facts().external.is_some() => "get a new one from the CA that has issued it".into(),
            false if lacks_local_key(context) => sign_for_admin(),
            false => (raftctl("explain").with(Code::ClientExpired), " explains how to get a new one").into(),
        }));
    }
    // The certificates of a company's CA often last only a day, and its own tools renew them.
    let facts = identity.facts();
    let is_renewed = is_of_node || facts.renewable_since_s.is_some() || facts.external.is_some() || facts.is_managed;
    if left_s < CERTIFICATE_NOTED_S && !is_renewed {
        let days = left_s / (24 * 3_600);
        let expires = format!("the certificate of this client expires in {}; ", counted(days, "day"));
        let advice = crate::targets::identity_secret::replacement(identity, directory)
            .unwrap_or_else(|| if lacks_local_key(context) { sign_for_admin() } else { renewal(identity) });
        context.printer.warning(context.printer.worded((expires, advice)));
    }
    Ok(())
}

/// Whether the command uses the admin of a local cluster with an external CA.
fn lacks_local_key(context: &Context) -> bool {
    let cluster = selection::target(context).ok().and_then(|target| target.cluster);
    let nodes = cluster.and_then(|cluster| selection::nodes(&cluster).ok()).unwrap_or_default();
    context.global.identity.is_none()
        && nodes.iter().any(|node| raftctl_storage::layout::external_authority_file(&node.directory).exists())
}

fn sign_for_admin() -> Advice {
    ("no node has the CA key, so sign with yours: ", raftctl("cert sign").with("--ca DIR")).into()
}

/// How the user of this identity gets a new certificate. The cluster renews only those of admins on request.
fn renewal(identity: &Identity) -> Advice {
    match identity.subject() {
        Subject::Client { role, name } if *role != ClientRole::Admin => {
            let facts = identity.facts();
            new_certificate(&issue_options(role.word(), name, &facts.prefix_list(), facts.may_back_up))
        }
        _ => ("renew it: ", raftctl("cert rotate")).into(),
    }
}

/// The command with which an admin issues a new certificate to a client.
pub fn new_certificate(options: &str) -> Advice {
    ("an admin can issue a new one: ", raftctl("cert issue").with(options).with("--out DIR").for_admin()).into()
}

/// Like `options`, but also reads `key` once, to check that the cluster answers.
///
/// # Errors
/// As `options`; or the read was not answered, or an interrupt came.
pub fn checked_options(
    context: &Context,
    key: Vec<u8>,
    consistency: Consistency,
    interrupt: &Interrupt,
) -> Result<ClientOptions, Failure> {
    let mut interrupt = interrupt.clone();
    block_on(async {
        let options = options(context, None).await?;
        let mut client = start(options.clone())?;
        let wait = context.timeout_or(REQUEST_TIMEOUT);
        let read = tokio::select! {
            read = client.get(key, consistency, Index(0), wait) => read,
            () = interrupt.wait() => {
                return Err(Failure::new(Code::Interrupted, "the first read was interrupted").cause("nothing else was sent"));
            }
        };
        client.close().await;
        read.map_err(|error| failure("the first read", &error))?;
        Ok(options)
    })
}

/// A client with the options of `options`. Must be called inside a runtime.
pub fn start(options: ClientOptions) -> Result<Client, Failure> {
    raftctl_admin::start_client(options)
}

async fn endpoints(context: &Context, target: &Target, identity: &Identity) -> Result<Vec<Endpoint>, Failure> {
    let known = target.endpoints.iter().filter_map(|one| {
        let id = NodeId(one.id?);
        Some(Endpoint { id, name: one.name.clone().unwrap_or_else(|| id.numbered()), address: one.address.clone() })
    });
    let known: Vec<Endpoint> = known.collect();
    if !known.is_empty() {
        return Ok(known);
    }
    let saved = match target.name.as_ref().filter(|_| target.cluster.is_none()) {
        Some(name) => saved_contexts::find(&saved_contexts::home(&context.environment)?, name)?,
        None => None,
    };
    let members = match saved.as_ref().filter(|saved| saved.has_hosts()) {
        Some(saved) => identify_on_hosts(context, saved, target, identity).await?,
        None => identify_all(context, target, identity).await?,
    };

    // An identity of another cluster may have been given for this command.
    let saved =
        saved.filter(|saved| saved.cluster_id == identity.cluster().to_string() || saved.identity == target.identity);
    let addresses: Vec<String> = members.iter().map(|member| member.address.clone()).collect();
    if let Some(Err(failure)) = saved.map(|saved| saved.learn(&addresses)) {
        context.printer.detail(format_args!("the addresses of the members were not saved: {}", failure.what));
    }
    Ok(members)
}

/// Asks the endpoints of a context once for the addresses of all members, and saves those.
///
/// # Errors
/// No node answers soon, or it does not accept the identity.
pub fn learn_members(context: &Context, name: &str) -> Result<(), Failure> {
    // A time limit of the user would make the first contact wait for nodes that do not run yet.
    let global =
        GlobalArguments { identity: None, timeout: None, ..context.global.for_cluster(name, &context.environment) };
    let context = context.with(global);
    let target = selection::target(&context)?;
    let identity = Identity::load(&target.identity)
        .map_err(|error| Failure::new(Code::InvalidIdentity, "cannot use the identity").because(&error))?;
    block_on_read("the request for the members", async {
        let learnt = tokio::time::timeout(LEARN_TIMEOUT, endpoints(&context, &target, &identity)).await;
        learnt.unwrap_or_else(|_| Err(unavailable("no endpoint answers"))).map(drop)
    })
}

/// `identify_all` over UDP if that is open, and otherwise over SSH.
async fn identify_on_hosts(
    context: &Context,
    saved: &SavedContext,
    target: &Target,
    identity: &Identity,
) -> Result<Vec<Endpoint>, Failure> {
    if !raftctl_transport::tunnel::is_set(identity.cluster()) {
        if let Ok(Ok(answering)) = tokio::time::timeout(DIRECT_TIMEOUT, identify_all(context, target, identity)).await {
            return Ok(answering);
        }
        let gateways = saved.hosts()?.into_iter().map(|host| (host, AGENT.to_owned())).collect();
        for SavedHost { node, destination, .. } in tunnel::open(context, identity.cluster(), gateways)? {
            context
                .printer
                .alert(format_args!("cannot run raftctl on {destination} over SSH, so {node} may only seem down"));
        }
    }
    identify_all(context, target, identity).await.map_err(|failure| match failure.code {
        Code::NoEffect => failure.fix(("if its nodes are stopped: ", raftctl("cluster start"))),
        // A client that was removed on purpose is not told how to become an admin.
        Code::CertificateRefused if failure.circumstance == Some(Circumstance::ClientUndeclared) => failure,
        Code::CertificateRefused if target.identity == saved.identity => failure.fix((
            "to get a new identity over SSH: ",
            raftctl("cluster status").with("FILE"),
            "\nif the error remains, as after a revocation, first delete the context: ",
            raftctl("context rm").with(&saved.name),
        )),
        _ => failure,
    })
}

/// All members, as the nodes at these addresses report them. Silent addresses do not delay the others for long.
async fn identify_all(context: &Context, target: &Target, identity: &Identity) -> Result<Vec<Endpoint>, Failure> {
    let mut requests = tokio::task::JoinSet::new();
    let retry_until = Instant::now() + context.timeout_or(Duration::ZERO);
    for one in &target.endpoints {
        let (identity, address) = (identity.clone(), one.address.clone());
        requests.spawn(async move { (identify_until(retry_until, &identity, &address).await, address) });
    }
    let (mut known, mut members, mut last, mut foreign) = (Vec::new(), None, None, Vec::new());
    let mut deadline = tokio::time::Instant::from(retry_until) + IDENTIFY_TIMEOUT * 2;
    while let Ok(Some(answer)) = tokio::time::timeout_at(deadline, requests.join_next()).await {
        let (answer, address) = answer.expect("asking for a name does not panic");
        foreign.extend(answer.as_ref().is_err_and(IdentifyError::is_other_cluster).then_some(address));
        match answer {
            Ok((endpoint, reported)) => {
                known.push(endpoint);
                members = members.or(reported);
            }
            // The error of a node that answers but does not trust this client is more useful than that of a silent one.
            Err(error) if last.as_ref().is_none_or(|last: &IdentifyError| !last.is_denied()) => last = Some(error),
            Err(_) => {}
        }
        if known.len() == 1 {
            deadline = deadline.min(tokio::time::Instant::now() + OTHERS_TIMEOUT);
        } else if last.as_ref().is_some_and(IdentifyError::is_denied) {
            deadline = deadline.min(tokio::time::Instant::now() + IDENTIFY_TIMEOUT);
        }
    }
    match last {
        _ if !known.is_empty() => {
            let members = with_addresses_of(known, members);
            // A context may remember the address of a former member, which another cluster is free to use.
            foreign.retain(|address| target.name.is_none() || members.iter().any(|one| one.address == *address));
            warn_of_other_cluster(context, foreign);
            Ok(members)
        }
        Some(IdentifyError::Dial(error)) if error.is_expired() => Err(raftctl_admin::errors::node_expired(&error)),
        Some(IdentifyError::Dial(error)) if error.is_about_time() => Err(clocks_differ(&error)),
        Some(error) if error.is_other_cluster() => Err(other_cluster(&error, target)),
        Some(IdentifyError::Dial(error)) if error.is_denied() => Err(not_accepted(&error, error.reason())),
        Some(error) => Err(Failure::new(Code::NoEffect, "no endpoint is reachable").because(&error).fix((
            "check these addresses: ",
            target.endpoints.iter().map(|one| one.address.as_str()).collect::<Vec<_>>().join(" "),
            format!(", and {OPEN_THE_PORT}\non the machine of a node, `status` shows whether it runs"),
        ))),
        None => Err(Failure::new(Code::NoEffect, "no endpoint is reachable")
            .cause("this machine knows no address of a member")
            .fix(endpoint_flags(target))),
    }
}

/// Names the addresses at which another cluster answers. Only obsolete nodes may accept an identity from before a restore.
fn warn_of_other_cluster(context: &Context, mut addresses: Vec<String>) {
    addresses.sort();
    if !addresses.is_empty() {
        context.printer.alert(format_args!(
            "another cluster answers at {}; if yours was restored, this identity reaches only obsolete nodes (E0303)",
            addresses.join(" ")
        ));
    }
}

/// All members, as one of the nodes reports them, so that names can be used and no member is missing. Nodes that have
/// answered keep the address at which they did: it may belong to a tunnel.
async fn with_all_members(answering: Vec<Endpoint>, identity: &Identity) -> Vec<Endpoint> {
    let (cluster, endpoints) = (identity.cluster(), answering.clone());
    let Ok(mut client) = start(ClientOptions { cluster, endpoints, identity: identity.clone(), pinned: None }) else {
        return answering;
    };
    let reply = client.call(RequestBody::Status, Aim::Anyone, IDENTIFY_TIMEOUT).await;
    client.close().await;
    let Ok(Reply { answer: Answer::Status(status), .. }) = reply else { return answering };
    let member = |MemberStatus { id, name, address, .. }| Endpoint { id, name, address };
    with_addresses_of(answering, Some(status.members.into_iter().map(member).collect()))
}

/// The known node with this name.
///
/// # Errors
/// There is no such node.
pub fn node_named(endpoints: &[Endpoint], name: &str) -> Result<NodeId, Failure> {
    endpoints.iter().find(|endpoint| endpoint.name == name).map(|endpoint| endpoint.id).ok_or_else(|| {
        let names: Vec<&str> = endpoints.iter().map(|endpoint| endpoint.name.as_str()).collect();
        Failure::new(Code::UnknownNode, format!("node {name} not found"))
            .cause(format!("the nodes are: {}", names.join(", ")))
    })
}

async fn find_leader(context: &Context, identity: &Identity, endpoints: &[Endpoint]) -> Result<NodeId, Failure> {
    let (cluster, identity, endpoints) = (identity.cluster(), identity.clone(), endpoints.to_vec());
    let mut client = start(ClientOptions { cluster, endpoints, identity, pinned: None })?;
    let statuses = client.status_of_all(&[], context.timeout_or(IDENTIFY_TIMEOUT).min(IDENTIFY_TIMEOUT)).await;
    client.close().await;
    let known = statuses.iter().filter_map(|(_, status)| status.as_ref().ok());
    let newest = known.filter(|status| status.leader.is_some()).max_by_key(|status| status.term);
    newest
        .and_then(|status| status.leader)
        .ok_or_else(|| unavailable("there is no leader").fix(wait_for_writes()).for_lack_of_nodes())
}

fn unavailable(what: &str) -> Failure {
    Failure::new(Code::NoEffect, what)
}

/// The failure for an address at which a node of another cluster answers.
fn other_cluster(error: &IdentifyError, target: &Target) -> Failure {
    let failure = Failure::new(Code::CertificateRefused, UNKNOWN_CA)
        .cause(format!("{error}; the identity in {} does not have the CA of that node", target.identity.display()));
    let Some(name) = target.name.as_ref().filter(|_| target.cluster.is_none()) else {
        return failure.fix(new_identity());
    };
    let removal = raftctl("context rm").with(name);
    failure.fix((new_identity(), "; only if that is the identity of the context, also run: ", last_resort(removal)))
}

/// One page of a scan.
pub struct Page {
    pub items: Vec<Item>,
    pub more: bool,
}

/// Reads the page that a `DataRequest::page` asks for.
pub async fn scan_page(client: &mut Client, page: &DataRequest, timeout: Duration) -> Result<Page, ClientError> {
    match client.send(page, timeout).await?.result {
        Ok(Done::Items { items, more, .. }) => Ok(Page { items, more }),
        _ => Err(ClientError::Invalid { because: "the scan got an unexpected response".into() }),
    }
}

/// Maximum number of deletions in flight.
const DELETES_MAX: usize = 1_000;

/// Removes these keys, many at a time, each within `timeout`; returns their number.
///
/// # Errors
/// A removal was not acknowledged; keys may be left.
pub async fn delete_keys(
    client: &mut Client,
    keys: impl IntoIterator<Item = Vec<u8>>,
    timeout: Duration,
) -> Result<u64, Failure> {
    let mut keys = keys.into_iter().peekable();
    let mut done: Vec<Completion> = Vec::new();
    let mut removed = 0;
    while keys.peek().is_some() {
        let deadline = Instant::now() + timeout;
        let call =
            |(token, key)| DataRequest::write(Command { key, operation: Operation::Delete }).to_call(token, deadline);
        client.submit((0..).zip(keys.by_ref().take(DELETES_MAX)).map(call));
        while client.open() > 0 {
            client.completions(&mut done).await;
            for completion in done.drain(..) {
                completion.result.map_err(|error| failure("removing a key", &error))?;
                removed += 1;
            }
        }
    }
    Ok(removed)
}

#[cfg(test)]
mod tests {
    use raftctl_raft::ClusterId;

    use super::*;

    #[test]
    fn a_certificate_is_renewed_before_it_expires_and_if_it_is_not_valid_yet() {
        let identity = Authority::create("demo", ClusterId(7)).unwrap().issue_client(ClientRole::Admin, "cli").unwrap();
        let in_days = |days: i64| jiff::Timestamp::now() + jiff::SignedDuration::from_hours(24 * days);
        assert_eq!([-100, 0, 89].map(|days| is_due(&identity, in_days(days))), [true, false, true]);
    }

    #[test]
    fn a_client_that_may_not_renew_its_certificate_is_sent_to_an_admin() {
        let authority = Authority::create("demo", ClusterId(7)).unwrap();
        let advice = |role| renewal(&authority.issue_client(role, "app").unwrap()).to_string();
        assert_eq!(advice(ClientRole::Admin), "renew it: raftctl cert rotate");
        assert!(advice(ClientRole::Reader).ends_with("raftctl cert issue --role reader --name app --out DIR"));
    }
}
