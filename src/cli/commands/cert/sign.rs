//! `raftctl cert sign`: lets the admin sign certificates of nodes that do not have the authority's key.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use raftctl_admin::certificates::{Session, load_authority};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::CertifyRequest;
use raftctl_raft::Config;
use raftctl_transport::identity::Subject;
use serde::Serialize;

use super::access::CommandAccess;
use crate::Context;
use crate::base::facts;
use crate::connection::remote;
use crate::terminal::confirm::confirm;
use crate::terminal::output::object;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl cert sign --ca ca
  raftctl cert sign --ca ca --wait --timeout 10m    run this first, then `join` on the new machine

Nodes that join, and nodes whose certificate is due for renewal, wait for a signature. The requests are shown before
they are signed. The private key stays on this machine.")]
pub struct Args {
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
    let deadline = Instant::now() + context.timeout_or(TIMEOUT);
    let signed = remote::block_on_request("signing", async {
        let access = CommandAccess(context);
        let mut session = Session::open(&access).await?;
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
    if signed.is_empty() {
        if arguments.wait {
            return Err(Failure::new(Code::NoEffect, "no node requested a signature in time"));
        }
        context.printer.note("no node is waiting for a signature");
    }
    if !context.printer.is_table() {
        context.printer.document("raftctl.signing/v1", &object! { signed })?;
    }
    Ok(Exit::Done)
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
