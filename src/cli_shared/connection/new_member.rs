//! Turns a token into a node's directory: the cluster admits the node, which gets its certificate and a first snapshot.
//!
//! A failure is undone: the node asks the cluster to remove it again, and the new files in its directory are deleted.
//! If the node cannot reach the cluster, the cluster removes the absent member when the token expires.

use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use raftctl_client::join::{JoiningNode, Member, RefusedToJoin, join};
use raftctl_client::{Aim, Client, ClientOptions, Endpoint};
use raftctl_cluster::failures::unusable;
use raftctl_cluster::joined::make_room;
use raftctl_cluster::place;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Administration, AdministrationAnswer, Answer, Explanation, MemberChange, Reason, RequestBody};
use raftctl_kv::codec::token::Token;
use raftctl_raft::{Config, NodeId, StorageId, may_have_authority_key};
use raftctl_recovery::running_nodes::TIMEOUT;
use raftctl_storage::disk::RealDisk;
use raftctl_storage::layout::{self, HTTP_DEFAULT, NodeFile, StorageSection};
use raftctl_storage::{restore, snapshot_file};
use raftctl_transport::free_port;
use raftctl_transport::identity::{Authority, Identity, authority_hash, is_for_others};
use rustix::process::Signal;

use crate::Context;
use crate::base::arguments::{advertised, are_on_one_machine};
use crate::base::files::{is_free, refuse_used};
use crate::connection::backup::{UNVERIFIED_CAUSE, fetch_from, is_unverified, verify_received};
use crate::connection::remote;
use crate::connection::remote::clocks_differ;
use crate::processes::signals::Signals;
use crate::targets::selection;
use crate::terminal::progress::Progress;

/// Default port of a node, if it is free.
const PORT_DEFAULT: u16 = 7101;

/// Time for the cluster to remove a node whose setup has failed.
const UNDO_TIMEOUT: Duration = Duration::from_secs(3);

/// Name of the snapshot's file until the node has loaded it.
const SNAPSHOT_FILE: &str = "joining.snap";

/// What the caller has chosen for the new node; everything else has a default.
pub struct Place {
    pub name: Option<String>,
    pub listen: Option<SocketAddr>,
    pub advertise: Option<String>,
    pub directory: Option<PathBuf>,
    pub stays_learner: bool,
}

/// A node that is a member and ready to start.
pub struct Prepared {
    pub cluster: String,
    pub name: String,
    pub id: NodeId,
    /// Address at which other nodes and clients connect.
    pub address: String,
    pub directory: PathBuf,
    /// A client with the node's own certificate.
    pub client: ClientOptions,
    pub others_serve_etcd: bool,
}

/// Time for the leader to send the CA key, or to refuse it.
const KEY_TIMEOUT: Duration = Duration::from_secs(5);

/// Checks whether the node in `directory`, which has joined before, can start again. It no longer needs the token.
///
/// # Errors
/// Its cluster has removed it, or the token is for another cluster.
pub fn check_joined(directory: &Path, token: Option<&Token>) -> Result<(), Failure> {
    let dir = directory.display();
    let advice = "use another directory with --data-dir, or move this one aside first";
    if layout::is_removed(directory) {
        return Err(Failure::new(Code::CannotJoin, format!("the node in {dir} cannot join again"))
            .cause("it was removed from its cluster, and node IDs are never reused")
            .fix(advice));
    }
    let Some(token) = token else { return Ok(()) };
    let Ok(identity) = Identity::load(&layout::identity_dir(directory)) else { return Ok(()) };
    let knows = |der: &Vec<u8>| authority_hash(der).is_ok_and(|hash| hash == token.authority);
    if identity.authorities().iter().any(knows) {
        return Ok(());
    }
    Err(Failure::new(Code::CannotJoin, format!("the node in {dir} belongs to another cluster than this token"))
        .cause(format!("it has joined the cluster with ID {}", identity.cluster()))
        .fix(advice))
}

/// Lets the cluster of `token` admit a node, and creates its directory.
///
/// # Errors
/// The directory or the address is in use, the cluster refuses, or a later step failed; then all steps were undone.
pub fn prepare(context: &Context, token: &Token, place: &Place, timeout: Duration) -> Result<Prepared, Failure> {
    if let Some(directory) = &place.directory {
        refuse_used(directory)?;
    }
    let listen = choose_address(token, place.listen)?;
    let newcomer = JoiningNode {
        name: place.name.clone().unwrap_or_default(),
        address: choose_advertised(token, place.advertise.as_deref(), listen)?,
        storage: StorageId(rand::random()),
        stays_learner: place.stays_learner,
    };
    let member = remote::block_on_request("joining", async {
        let on_wait = |because: &Explanation| {
            let hint = if because.is(Reason::AwaitsSignature) {
                "; run that in another terminal while this waits"
            } else {
                ""
            };
            context.printer.note(format_args!("waiting: {because}{hint}"));
        };
        join(token, &newcomer, timeout, on_wait).await.map_err(|error| not_admitted(token, &error))
    })?;
    let mut prepared = describe(context, place, &newcomer, &member)?;
    if let Err(failure) = check_place(context, &prepared, &member) {
        leave_again(context, &prepared);
        return Err(failure);
    }
    let made = remote::block_on(async {
        tokio::select! {
            made = make_directory(context, &prepared, &newcomer, &member, listen) => made,
            _ = interrupted() => Err(Failure::new(Code::Interrupted, "joining was interrupted")),
        }
    });
    let config = made.inspect_err(|_| {
        leave_again(context, &prepared);
        delete_directory(context, &prepared.directory);
    })?;
    prepared.others_serve_etcd = config.member_urls().next().is_some();
    record(context, &prepared, &member);
    Ok(prepared)
}

/// Checks the directory. Without --data-dir its path contains the names of the cluster and the node, which are known
/// only now.
fn check_place(context: &Context, prepared: &Prepared, member: &Member) -> Result<(), Failure> {
    let (home, directory) = (selection::home(&context.environment)?, &prepared.directory);
    let cluster_directory = home.join(&prepared.cluster);
    let is_own_name = make_room(&home, &prepared.cluster, member.cluster).unwrap_or(false);
    let cause = if !is_free(directory) {
        format!("{} is not empty", directory.display())
    } else if directory.starts_with(&cluster_directory) && !is_own_name {
        format!("{} belongs to another cluster called {}", cluster_directory.display(), prepared.cluster)
    } else {
        return Ok(());
    };
    Err(Failure::new(Code::ClusterExists, "cannot use the directory of the new node")
        .cause(cause)
        .fix("create another token, and choose an empty directory with --data-dir"))
}

fn describe(context: &Context, place: &Place, newcomer: &JoiningNode, member: &Member) -> Result<Prepared, Failure> {
    let admitted = &member.admitted;
    let directory = match &place.directory {
        Some(directory) => std::path::absolute(directory)
            .map_err(|error| Failure::new(Code::StateDirectory, "cannot resolve the directory").because(&error))?,
        None => selection::home(&context.environment)?.join(&admitted.cluster).join("nodes").join(&admitted.name),
    };
    let endpoint = |(id, name, address): &(NodeId, String, String)| Endpoint {
        id: *id,
        name: name.clone(),
        address: address.clone(),
    };
    let endpoints = admitted.members.iter().map(endpoint).collect();
    let client = ClientOptions { cluster: member.cluster, endpoints, identity: member.identity.clone(), pinned: None };
    Ok(Prepared {
        cluster: admitted.cluster.clone(),
        name: admitted.name.clone(),
        id: admitted.id,
        address: newcomer.address.clone(),
        directory,
        client,
        others_serve_etcd: false,
    })
}

/// The CA key, which only a node that joins a single voter gets now. Other nodes ask when they have become voters.
async fn authority_key(mut client: Client) -> Option<Vec<u8>> {
    let reply = client.call(RequestBody::Administer(Administration::AuthorityKey), Aim::Leader, KEY_TIMEOUT).await;
    client.close().await;
    match reply.ok()?.answer {
        Answer::Administered(AdministrationAnswer::AuthorityKey(key)) => Some(key),
        _ => None,
    }
}

/// Returns the configuration in the first snapshot.
async fn make_directory(
    context: &Context,
    prepared: &Prepared,
    newcomer: &JoiningNode,
    member: &Member,
    listen: SocketAddr,
) -> Result<Config, Failure> {
    let directory = &prepared.directory;
    let unwritable = |error: &(dyn std::error::Error + 'static)| unusable(directory, error);
    fs::create_dir_all(directory).map_err(|error| unwritable(&error))?;
    // If this command is killed, the next attempt removes the files.
    let unfinished = place::Place::take(directory, place::NODE_FILE).map_err(|error| unwritable(&error))?;
    let staging_dir = unfinished.staging_dir();
    member.identity.save(&layout::identity_dir(&staging_dir)).map_err(|error| unwritable(&error))?;
    if member.admitted.is_key_external {
        layout::keep_authority_external(&staging_dir).map_err(|error| unwritable(&error))?;
    }
    let file = staging_dir.join(SNAPSHOT_FILE);
    let mut client = remote::start(prepared.client.clone())?;
    // The leader takes a new snapshot first.
    let timeout = context.timeout_or(TIMEOUT);
    let fetched = fetch_from(context, &mut client, Aim::Leader, member.admitted.at, timeout, &file).await?;
    client.close().await;
    let (id, _) = fetched.map_err(|error| remote::failure("the first snapshot", &error))?;
    verify_received(&file, id)?;
    if is_unverified(&file)? {
        return Err(Failure::new(Code::BackupUnverified, "a new member cannot begin with an unverified snapshot")
            .cause(UNVERIFIED_CAUSE)
            .fix(("first solve the problem of the leader: ", raftctl("status"))));
    }
    check_memory(&file)?;
    let progress = Progress::of_file(context, "reading the snapshot", &file);
    let read = snapshot_file::inspect_with_progress(&RealDisk, &file, &|bytes| progress.advance(bytes));
    drop(progress);
    let (cluster, loaded) = read.map_err(|error| unwritable(&error))?;
    if !member.admitted.is_key_external
        && may_have_authority_key(&loaded.meta.config, prepared.id)
        && let Some(key) = authority_key(remote::start(prepared.client.clone())?).await
    {
        let authority = Authority::from_parts(&member.identity.authorities(), &key);
        authority.and_then(|one| one.save(&layout::identity_dir(&staging_dir))).map_err(|error| unwritable(&error))?;
    }
    restore::bootstrap_joining(&staging_dir, cluster, (prepared.id, newcomer.storage), &loaded)
        .map_err(|error| unwritable(&error))?;
    fs::remove_file(&file).map_err(|error| unwritable(&error))?;
    let node_file = NodeFile {
        cluster: prepared.cluster.clone(),
        cluster_id: cluster,
        id: prepared.id,
        name: prepared.name.clone(),
        listen: listen.to_string(),
        advertise: prepared.address.clone(),
        http: Some(HTTP_DEFAULT),
        etcd: None,
        peers: Default::default(),
        storage: StorageSection::default(),
    };
    let entry_version = loaded.meta.config.entry_version;
    node_file.write_new(&staging_dir, entry_version).map_err(|error| unwritable(&error))?;
    unfinished.publish().map_err(|error| unwritable(&error))?;
    unfinished.keep();
    Ok(Config::clone(&loaded.meta.config))
}

/// Refuses a snapshot whose state would get this process killed. The caller notices a file that cannot be read.
fn check_memory(file: &Path) -> Result<(), Failure> {
    let need =
        snapshot_file::memory(&RealDisk, file).ok().and_then(|memory| raftctl_node::lacking_memory(memory.bytes_min));
    let Some(need) = need else { return Ok(()) };
    Err(Failure::new(Code::MemoryShort, "the data of the cluster does not fit into the memory of this node")
        .cause(format!("its limit is {} MiB", need.limit_bytes >> 20))
        .fix((format!("{}, and join with a new token: ", need.advice()), raftctl("token create"))))
}

/// Returns when the user or the system wants this command to end: after Ctrl-C, SIGTERM or the end of the terminal.
async fn interrupted() -> Result<(), Failure> {
    Signals::of(&[Signal::INT, Signal::TERM, Signal::HUP])?.end().await;
    Ok(())
}

/// Asks the cluster to remove the node again.
fn leave_again(context: &Context, prepared: &Prepared) {
    let leaving = remote::block_on(async {
        let mut client: Client = remote::start(prepared.client.clone())?;
        let ask = RequestBody::Administer(Administration::Change(MemberChange::Remove(prepared.id)));
        let left = client.call(ask, Aim::Leader, UNDO_TIMEOUT).await;
        client.close().await;
        left.map_err(|error| remote::failure("leaving", &error))
    });
    if leaving.is_err() {
        let name = &prepared.name;
        let removal = raftctl("member remove").with(name).with("--cluster").with(&prepared.cluster);
        context.printer.warning(format_args!(
            "{name} is still a member; it is removed when the token expires, or with: {removal}"
        ));
    }
}

fn delete_directory(context: &Context, directory: &Path) {
    if directory.exists()
        && let Err(error) = place::remove_directory(directory)
    {
        context.printer.warning(format_args!("could not delete {}: {error}", directory.display()));
    }
}

/// Adds the node to the local clusters, so that commands on this machine find it.
fn record(context: &Context, prepared: &Prepared, member: &Member) {
    let Prepared { cluster, name, address, directory, .. } = prepared;
    let Ok(home) = selection::home(&context.environment) else { return };
    match raftctl_cluster::joined::record(&home, cluster, member.cluster, name, directory) {
        Ok(true) => {}
        Ok(false) => context.printer.warning(format_args!(
            "this machine already has another cluster called {cluster}; to ask this one: raftctl status --endpoint {address} \
             --identity {}",
            quoted_path(&layout::identity_dir(directory))
        )),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            let (old, new) = (quoted_path(&home.join(cluster).join("nodes").join(name)), quoted_path(directory));
            context.printer.warning(format_args!(
                "commands on this machine still use the {name} that this node replaces; once that has left the cluster, \
                 run: rm -r {old} && ln -s {new} {old}"
            ));
        }
        Err(error) => context.printer.warning(format_args!(
            "could not add the node to the local clusters in {}: {error}",
            home.join(cluster).display()
        )),
    }
}

/// Chooses a free address to listen on: the one that the user wants, or this machine's address on the way to the
/// cluster.
fn choose_address(token: &Token, wanted: Option<SocketAddr>) -> Result<SocketAddr, Failure> {
    let taken = |address: SocketAddr, error: &std::io::Error| {
        Failure::new(Code::AddressTaken, format!("cannot use {address}"))
            .because(error)
            .fix("choose another address with --listen")
    };
    let bound = |address| free_port::bind(address, UdpSocket::bind).and_then(|socket| socket.local_addr());
    if let Some(address) = wanted {
        return bound(address).map_err(|error| taken(address, &error));
    }
    let own = routes(token).next().map(|(own, _)| own).ok_or_else(|| {
        Failure::new(Code::NoMemberToJoin, "cannot reach any member of the cluster")
            .cause(format!("the token contains {}", token.addresses.join(" ")))
            .fix("check host names and routes, or set an address with --listen")
    })?;
    let (usual, free) = (SocketAddr::new(own, PORT_DEFAULT), SocketAddr::new(own, 0));
    bound(usual).or_else(|_| bound(free)).map_err(|error| taken(free, &error))
}

/// For each member that has a route: this machine's address on that route, and the member's address. No packet is sent.
fn routes(token: &Token) -> impl Iterator<Item = (IpAddr, IpAddr)> {
    token.addresses.iter().filter(|to| is_for_others(to)).filter_map(|to| {
        let any = if to.starts_with('[') { "[::]:0" } else { "0.0.0.0:0" };
        let socket = UdpSocket::bind(any).ok()?;
        socket.connect(to.as_str()).ok()?;
        Some((socket.local_addr().ok()?.ip(), socket.peer_addr().ok()?.ip()))
    })
}

/// Chooses the address at which other nodes reach this one. It is checked before the cluster is asked: otherwise the
/// cluster would have an unreachable member, and the token would be used up.
fn choose_advertised(token: &Token, wanted: Option<&str>, listen: SocketAddr) -> Result<String, Failure> {
    let refused = |address: &str, cause: &str, fix: String| {
        let failure = Failure::new(Code::InvalidSettings, format!("other nodes cannot connect to {address}"));
        Err(failure.cause(format!("{cause}; the token is still valid")).fix(fix))
    };
    // It looks up host names, and DNS servers remember a name that does not exist yet.
    let own = || {
        routes(token)
            .next()
            .map_or_else(|| "HOST:PORT".to_owned(), |(own, _)| SocketAddr::new(own, listen.port()).to_string())
    };
    if let Some(wanted) = wanted {
        return advertised(wanted)
            .or_else(|cause| refused(wanted, &cause, format!("for example --advertise {}", own())));
    }
    if listen.ip().is_unspecified() {
        let cause = "it is a wildcard address";
        return refused(
            &listen.to_string(),
            cause,
            format!("add --advertise {}, or another address of this machine", own()),
        );
    }
    if listen.ip().is_loopback() && routes(token).any(|(own, member)| own != member && !member.is_loopback()) {
        let cause = "it is only reachable from this machine, and there are members on other machines";
        return refused(&listen.to_string(), cause, format!("use --listen {}", own()));
    }
    Ok(listen.to_string())
}

fn not_admitted(token: &Token, error: &RefusedToJoin) -> Failure {
    match error {
        RefusedToJoin::Unreachable(cause) if cause.is_about_time() => clocks_differ(cause),
        RefusedToJoin::Unreachable(_) => {
            let failure = Failure::new(Code::NoMemberToJoin, "cannot reach any member of the cluster");
            match are_on_one_machine(&token.addresses) {
                true => failure
                    .cause(format!(
                        "{} is only reachable on the machine that created the token",
                        token.addresses.join(" ")
                    ))
                    .fix((
                        "start the nodes there with an address that other machines can reach: ",
                        raftctl("node").with("--data-dir DIR --listen ADDR:PORT"),
                    )),
                false => failure.because(error).fix("check that the nodes are running and reachable over UDP"),
            }
        }
        RefusedToJoin::Impostor(_) => {
            Failure::new(Code::WrongJoinAddress, "this is not the cluster that the token is for")
                .because(error)
                .fix("the token was not sent; create one in the right cluster")
        }
        // The cause contains the command that replaces the member with the same name.
        RefusedToJoin::Refused { because } if because.is(Reason::NameTaken) => {
            Failure::new(Code::JoinRejected, "the cluster rejected this node")
                .because(error)
                .fix("run that on a machine with an admin identity, or use this token with another --name")
        }
        RefusedToJoin::Refused { .. } => Failure::new(Code::JoinRejected, "the cluster rejected this node")
            .because(error)
            .fix(("create a new token with ", raftctl("token create"), ", on a machine with an admin identity")),
        RefusedToJoin::Late { because } if because.is(Reason::AwaitsSignature) => {
            Failure::new(Code::JoinTimeout, "the certificate of the new node was not signed in time")
                .cause("the admin keeps the CA key, and must sign while this command waits")
                .fix((
                    "open another terminal, to run `",
                    raftctl("cert sign").with("--ca DIR"),
                    "` there while the next attempt waits",
                ))
        }
        RefusedToJoin::Late { .. } => Failure::new(Code::JoinTimeout, "the cluster did not admit this node in time")
            .because(error)
            .fix(("before the next attempt, check that the cluster accepts writes: ", raftctl("status"))),
        RefusedToJoin::Identity(_) => Failure::new(Code::InvalidIdentity, "cannot use the certificate").because(error),
    }
}
