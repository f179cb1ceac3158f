//! `raftctl cert sign`: lets the admin sign certificates of nodes that do not have the authority's key.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use raftctl_admin::certificates::{Session, load_authority, unusable};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::make::CLIENT_DIRECTORY;
use raftctl_cluster::renew;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::CertifyRequest;
use raftctl_raft::Config;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::{Authority, Identity, NodeCertificate, Subject};
use serde::Serialize;

use super::access::CommandAccess;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl cert sign --ca ca
  raftctl cert sign --ca ca --wait --timeout 10m    run this first, then `join` on the new machine
  raftctl cert sign --ca ca n1.pem n2.pem n3.pem    for nodes whose certificates have expired

Nodes that join, and nodes whose certificate is due for renewal, wait for a signature. The requests are shown before
they are signed. The private key stays on this machine.

A node whose certificate has expired cannot send a request. Copy its identity/cert.pem here, name it as PATH, and copy
it back. The expired nodes of a local cluster need no PATH.")]
pub struct Args {
    /// Certificate files or directories of nodes, to renew in place without contacting the cluster
    #[arg(value_name = "PATH", conflicts_with = "wait", value_hint = clap::ValueHint::AnyPath)]
    pub paths: Vec<PathBuf>,

    /// Directory with the CA: ca.pem and ca-key.pem
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub ca: PathBuf,

    /// Wait for a request
    #[arg(long)]
    pub wait: bool,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

/// Default time limit of `--wait`.
const TIMEOUT: Duration = Duration::from_secs(60);

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let authority = load_authority(&arguments.ca)?;
    let mut paths = arguments.paths.clone();
    let mut refusal = None;
    if paths.is_empty()
        && let Some(cluster) = selection::target(context)?.cluster
    {
        if !is_of_cluster(&authority, &cluster)? {
            return Err(Failure::new(
                Code::InvalidIdentity,
                format!("{} contains a different CA", arguments.ca.display()),
            )
            .fix(format!("name the directory with the CA of {}", cluster.name)));
        }
        renew_admin(context, &cluster, &authority)?;
        for directory in expired_nodes(&cluster)? {
            match read_file(&directory, &authority) {
                Ok(_) => paths.push(directory),
                Err(failure) => refusal = refusal.or(Some(failure)),
            }
        }
    }
    let mut signed = sign_files(context, &paths, &authority, arguments.yes)?;
    if arguments.paths.is_empty() {
        let may_be_down = !arguments.wait && (!signed.is_empty() || refusal.is_some());
        signed.extend(sign_requests(context, arguments, authority, may_be_down)?);
    }
    if let Some(failure) = refusal {
        return Err(failure);
    }
    if !context.printer.is_table() {
        context.printer.document("raftctl.signing/v1", &object! { signed })?;
    }
    Ok(Exit::Done)
}

fn is_of_cluster(authority: &Authority, cluster: &LocalCluster) -> Result<bool, Failure> {
    let mut files = selection::nodes(cluster)?.into_iter().filter_map(|node| NodeFile::read(&node.directory).ok());
    Ok(files.next().is_none_or(|file| file.cluster_id == authority.cluster()))
}

/// Commands renew the admin of a local cluster with the key of a node, which these nodes lack.
fn renew_admin(context: &Context, cluster: &LocalCluster, authority: &Authority) -> Result<(), Failure> {
    let directory = cluster.directory.join(CLIENT_DIRECTORY);
    let renewed = renew::renew_client_with(&cluster.directory, &directory, authority)
        .map_err(|error| unusable(&format!("the identity in {}", directory.display()), &error))?;
    if let Some(admin) = renewed {
        context.printer.note(format_args!("{}: certificate renewed, in {}", admin.subject(), directory.display()));
    }
    Ok(())
}

/// The directories of the expired nodes.
fn expired_nodes(cluster: &LocalCluster) -> Result<Vec<PathBuf>, Failure> {
    let has_expired = |directory: &PathBuf| {
        Identity::load(&layout::identity_dir(directory)).is_ok_and(|node| node.expires() < jiff::Timestamp::now())
    };
    Ok(selection::nodes(cluster)?.into_iter().map(|node| node.directory).filter(has_expired).collect())
}

fn sign_files(context: &Context, paths: &[PathBuf], authority: &Authority, yes: bool) -> Result<Vec<Signed>, Failure> {
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let read: Result<(Vec<_>, Vec<_>), _> = paths.iter().map(|path| read_file(path, authority)).collect();
    let (nodes, certificates) = read?;
    let names: Vec<String> = nodes.iter().map(Signed::text).collect();
    confirm(context, yes, &format!("signing for {}", names.join(", ")))?;
    for (name, certificate) in names.iter().zip(certificates) {
        let path = certificate.path.display().to_string();
        certificate.renew(authority).map_err(|error| unusable(&path, &error))?;
        context.printer.note(format_args!("{name}: signed, in {path}"));
    }
    context.printer.next_step((
        "a running node loads its identity/cert.pem within seconds; when the files are there, run: ",
        raftctl("status").with("--wait healthy"),
    ));
    Ok(nodes)
}

fn read_file(path: &Path, authority: &Authority) -> Result<(Signed, NodeCertificate), Failure> {
    let node = NodeFile::read(path).ok();
    let place = if node.is_some() { layout::identity_dir(path) } else { path.to_owned() };
    let certificate = NodeCertificate::read(&place, authority).map_err(|error| {
        unusable(&path.display().to_string(), &error).fix(
            "name identity/cert.pem of a node, and the CA of its cluster; if the node has missed a CA rotation, replace \
             it, or see \"If nodes have expired\" in docs/operate/certificates.md",
        )
    })?;
    let name = node.map_or_else(|| certificate.facts.name.subject.to_string(), |node| node.name);
    Ok((Signed { name, hosts: certificate.facts.hosts.clone() }, certificate))
}

/// `may_be_down`: nodes had expired, so it is no failure if the cluster does not answer yet.
fn sign_requests(
    context: &Context,
    arguments: &Args,
    authority: Authority,
    may_be_down: bool,
) -> Result<Vec<Signed>, Failure> {
    let deadline = Instant::now() + context.timeout_or(TIMEOUT);
    let signed = remote::block_on_request("signing", async {
        let access = CommandAccess(context);
        let mut session = match Session::open(&access).await {
            // The nodes have not loaded their new certificates yet.
            Err(failure) if may_be_down && failure.code == Code::ClockSkew => {
                context.printer.note("if other nodes need a signature, run this again when the cluster is back");
                return Ok(Vec::new());
            }
            Err(failure) if may_be_down => {
                context.printer.alert(format_args!(
                    "other nodes may wait for a signature, so run this again when the cluster is back: {}",
                    failure.what
                ));
                return Ok(Vec::new());
            }
            opened => opened?,
        };
        let authority = session.authorities().signing(authority, &arguments.ca)?;
        let requests = session.admin().signing_requests(arguments.wait.then_some(deadline)).await?;
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        let config = session.admin().configuration().await?.config;
        let nodes: Vec<Signed> = requests.iter().map(|request| Signed::of(request, &config)).collect();
        let names: Vec<String> = nodes.iter().map(Signed::text).collect();
        confirm(context, arguments.yes, &format!("signing for {}", names.join(", ")))?;
        session.admin().sign_all(&authority, &requests).await?;
        session.close().await;
        names.iter().for_each(|name| context.printer.note(format_args!("{name}: signed")));
        Ok(nodes)
    })?;
    if signed.is_empty() && !may_be_down {
        if arguments.wait {
            return Err(Failure::new(Code::NoEffect, "no node requested a signature in time"));
        }
        context.printer.note("no node is waiting for a signature");
    }
    Ok(signed)
}

/// A node that gets a certificate.
#[derive(Serialize)]
struct Signed {
    name: String,
    hosts: Vec<String>,
}

impl Signed {
    fn of(request: &CertifyRequest, config: &Config) -> Signed {
        let name = match Subject::parse(&request.subject) {
            Some(Subject::Node(id)) => config.name_of(id),
            _ => request.subject.clone(),
        };
        Signed { name, hosts: request.hosts.clone() }
    }

    fn text(&self) -> String {
        format!("{} at {}", self.name, self.hosts.join(" "))
    }
}
