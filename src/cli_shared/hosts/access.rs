//! Lets a command send requests to the nodes on hosts: it gets a context with an admin's identity, and a tunnel.
//!
//! Root on a voter can read the CA key anyway. So the identity is signed there, and needs no running cluster.

use std::cell::RefCell;
use std::path::PathBuf;

use raftctl_cluster::atomic_file::TemporaryDirectory;
use raftctl_cluster::file_failures::scratch_directory;
use raftctl_cluster::local::LocalCluster;
use raftctl_cluster::plan::finding::Refusal;
use raftctl_cluster::plan::site::Site;
use raftctl_cluster::spec::NodeConfig;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::fleet::Fleet;
use raftctl_hosts::protocol::{Request, Signed};
use raftctl_hosts::tunnel::{Gateway, SavedHost};
use raftctl_net::host_names::on_own_machine;
use raftctl_raft::ClusterId;
use raftctl_transport::identity::{ClientRole, Identity, SigningRequest, Subject, is_client_name};
use raftctl_transport::tunnel::is_set as has_tunnel;

use super::wording::Words;
use crate::Context;
use crate::base::arguments::GlobalArguments;
use crate::connection::tunnel;
use crate::targets::saved_contexts::{self, SavedContext};
use crate::targets::selection::{self, About};

/// Remaining lifetime below which an identity is replaced.
const LIFETIME_MIN: jiff::SignedDuration = jiff::SignedDuration::from_hours(14 * 24);

/// Name in the certificate of a user whose login cannot stand in one.
const NAME_DEFAULT: &str = "operator";

pub struct Access {
    /// It selects the cluster.
    pub context: Context,
    /// The name of the cluster, and the directory of its context.
    pub cluster: LocalCluster,
    saved: SavedContext,
    id: ClusterId,
    is_kept: bool,
    gateways: RefCell<Vec<Gateway>>,
    _scratch: TemporaryDirectory,
}

/// The context with the name of this cluster.
///
/// # Errors
/// A local cluster has that name.
pub fn saved_context(context: &Context, cluster: &str) -> Result<Option<SavedContext>, Failure> {
    let saved = saved_contexts::find(&saved_contexts::home(&context.environment)?, cluster)?;
    if saved.is_none() {
        let other = "choose another name in the file, or run this on a machine without that cluster";
        saved_contexts::refuse_taken(&context.environment, cluster).map_err(|failure| failure.fix(other))?;
    }
    Ok(saved)
}

impl Access {
    /// With `keeps`, the context is saved for later commands.
    ///
    /// # Errors
    /// No host has a node, or there is no identity and no host has the CA key.
    pub fn open(context: &Context, fleet: &Fleet, keeps: bool) -> Result<Access, Failure> {
        let (name, scratch) = (&fleet.hosts.cluster, scratch_directory()?);
        let id = fleet.hosts.refuse_conflict().and_then(|()| fleet.hosts.cluster_id().ok_or(Refusal::NoCluster));
        let id = id.map_err(|refusal| Words::new(context, fleet).refusal(&refusal))?;
        let known = saved_context(context, name)?;
        // The context of a replaced cluster follows to its successor.
        let is_outdated = known.as_ref().is_none_or(|saved| saved.cluster_id != id.to_string() || !saved.has_hosts());
        let known = known.map(|saved| SavedContext { cluster_id: id.to_string(), ..saved });
        let global = GlobalArguments { identity: None, ..context.global.for_cluster(name, &context.environment) };
        let mut own = context.with(global);
        let identity = identity(fleet, known.as_ref())?;
        let gateways: Vec<Gateway> =
            fleet.machines().map(|machine| (saved_host(&machine.site), machine.session.agent.clone())).collect();
        let addresses: Vec<String> = gateways.iter().filter_map(|(host, _)| host.address.clone()).collect();
        let saved = match (known, identity) {
            (Some(saved), None) => saved,
            (Some(saved), Some(new)) if keeps => {
                new.save(&saved.identity).map_err(|error| unusable(&error))?;
                context.printer.note(format_args!("{name}: the context has a new identity, {}", new.subject()));
                saved
            }
            (_, new) => {
                let directory = scratch.path().join("identity");
                let new = new.expect("without a context there is a new one");
                new.save(&directory).map_err(|error| unusable(&error))?;
                if keeps {
                    context.printer.note(format_args!("{name}: your identity is {}", new.subject()));
                } else {
                    own.environment.home = Some(PathBuf::from(scratch.path()));
                }
                saved_contexts::save(&own.environment, name, &addresses, &directory)?
            }
        };
        let cluster = LocalCluster { name: name.clone(), directory: saved.directory() };
        let gateways = RefCell::new(gateways);
        let access = Access { context: own, cluster, saved, id, is_kept: keeps, gateways, _scratch: scratch };
        if keeps && is_outdated {
            let sites = fleet.hosts.sites.iter().filter(|site| site.route.is_listed || site.node().is_some());
            access.saved.set_hosts(&sites.map(saved_host).collect::<Vec<_>>())?;
        }
        access.learn(addresses)?;
        selection::advise_about(context, About::Hosts(name.clone()));
        // A firewall may limit the rate of SSH connections.
        if !has_tunnel(id) {
            if context.global.identity.is_some() {
                context
                    .printer
                    .alert(format_args!("--identity is not used: this command has that of the context {name}"));
            }
            tunnel::open(context, id, access.gateways.borrow().clone())?;
        }
        Ok(access)
    }

    /// Whether it is for the cluster that the hosts have now.
    pub fn fits(&self, fleet: &Fleet, keeps: bool) -> bool {
        fleet.hosts.cluster_id() == Some(self.id) && (self.is_kept || !keeps)
    }

    /// Saves these hosts and their addresses in the context. A silent host keeps its address, which a restore needs.
    pub fn remember<'a>(&self, sites: impl Iterator<Item = &'a Site>) -> Result<(), Failure> {
        let known = self.saved.hosts()?;
        let kept =
            |site: &Site| known.iter().find(|host| !site.answers() && host.destination == site.route.destination);
        let hosts: Vec<_> = sites.map(|site| kept(site).cloned().unwrap_or_else(|| saved_host(site))).collect();
        self.saved.set_hosts(&hosts)
    }

    /// Adds these addresses of nodes to the context. If all nodes have moved, none can tell it about the others.
    pub fn learn(&self, mut addresses: Vec<String>) -> Result<(), Failure> {
        let known = self.saved.addresses();
        addresses.retain(|address| !known.contains(address));
        if addresses.is_empty() { Ok(()) } else { self.saved.learn(&[addresses, known].concat()) }
    }

    /// Lets requests reach a node with these new settings.
    pub fn follow(&self, config: &NodeConfig) -> Result<(), Failure> {
        self.learn(config.advertised().into_iter().collect())?;
        // The tunnel for an address leads to where its node has listened.
        let local = config.listen.filter(|listen| listen.port() != 0).map(|listen| on_own_machine(listen).to_string());
        let is_stale = |host: &SavedHost| host.address == config.advertised() && host.local != local;
        let mut gateways = self.gateways.borrow_mut();
        let Some((host, _)) = gateways.iter_mut().find(|(host, _)| is_stale(host)) else { return Ok(()) };
        host.local = local;
        tunnel::open(&self.context, self.id, gateways.clone()).map(drop)
    }
}

fn saved_host(site: &Site) -> SavedHost {
    SavedHost {
        node: site.node().map_or(&site.route.node, |node| &node.name).clone(),
        destination: site.route.destination.clone(),
        address: site.node().map(|node| node.address.clone()),
        local: site.node().and_then(|node| node.config.listen).map(|listen| on_own_machine(listen).to_string()),
    }
}

fn unusable(error: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new(Code::InvalidIdentity, "cannot create an identity for this machine").because(error)
}

/// The name of a user's identity: `john-doe` for `John.Doe`.
fn name_for(login: &str) -> String {
    let name = login.to_ascii_lowercase().replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
    if is_client_name(&name) { name } else { NAME_DEFAULT.to_owned() }
}

/// A new identity; none if the context has one that will do.
fn identity(fleet: &Fleet, saved: Option<&SavedContext>) -> Result<Option<Identity>, Failure> {
    let signers = fleet.machines().filter_map(|machine| Some((machine.site.node()?.ca_made_s?, machine)));
    let signer = signers.max_by_key(|(made_s, _)| *made_s);
    let is_good = |known: &Identity| {
        let is_admin = matches!(known.subject(), Subject::Client { role: ClientRole::Admin, .. });
        let is_fresh = !known.until_renewal(LIFETIME_MIN, jiff::Timestamp::now()).is_zero();
        // One from before a rotation of the CA ends with that rotation.
        is_admin
            && Some(known.cluster()) == fleet.hosts.cluster_id()
            && signer.is_none_or(|(made_s, _)| is_fresh && known.facts().not_before.as_second() >= made_s)
    };
    if saved.is_some_and(|saved| Identity::load(&saved.identity).is_ok_and(|known| is_good(&known))) {
        return Ok(None);
    }
    let Some((_, signer)) = signer else {
        let add = raftctl("context add").with(&fleet.hosts.cluster).with("--endpoint HOST:PORT --identity DIR");
        return Err(Failure::new(
            Code::InvalidIdentity,
            format!("this machine has no admin identity for {}", fleet.hosts.cluster),
        )
        .cause("none of the hosts that answer has the CA key")
        .fix(("if you keep that key offline, issue an identity with it, then: ", add)));
    };
    let name = name_for(&std::env::var("USER").unwrap_or_default());
    let key = SigningRequest::create().map_err(|error| unusable(&error))?;
    let (request, data_dir) = (key.der().map_err(|error| unusable(&error))?, signer.record()?.data_dir.clone());
    let Signed { chain, authorities } = signer.session.ask(&Request::Sign { data_dir, name, request })?;
    key.complete(&chain, &authorities, None).map(Some).map_err(|error| unusable(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_is_named_after_any_login() {
        assert_eq!(["John.Doe", "ann@corp", ""].map(name_for), ["john-doe", "ann-corp", NAME_DEFAULT]);
    }
}
