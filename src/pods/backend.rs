//! Observes and changes a cluster of pods through requests. Kubernetes or Compose starts and stops the nodes.

use std::cell::RefCell;
use std::time::Duration;

use raftctl_admin::errors::failure;
use raftctl_admin::permit::{PermitRequest, Purpose};
use raftctl_client::Aim;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::inventory::Placement;
use raftctl_cluster::operator::Membership;
use raftctl_cluster::plan::Observed;
use raftctl_cluster::plan::observed::{Leader, NoLeader};
use raftctl_cluster::plan::pods::PodGoal;
use raftctl_cluster::record::FlatSettings;
use raftctl_cluster::shared_settings;
use raftctl_diagnostic::Failure;
use raftctl_kv::api::{MemberChange, RequestBody};
use raftctl_raft::{Config, NodeId};
use raftctl_storage::layout::NodeFile;

use crate::Pod;
use crate::admin::{ANSWER_TIMEOUT, Session};

/// Lifetime of the permit to take a vote, whose holder may end at any time.
const VOTE_TTL: Duration = Duration::from_secs(30);

/// One attempt at one goal. Its session lasts even if this node is demoted meanwhile, and loses the CA key.
pub(crate) struct PodBackend<'a> {
    pod: &'a Pod,
    session: Session<'a>,
    goal: &'a PodGoal,
    /// The configuration that was observed last.
    config: RefCell<Option<Config>>,
}

/// The name under which this node takes the permit.
fn holder() -> String {
    format!("the node on {}", rustix::system::uname().nodename().to_string_lossy())
}

impl<'a> PodBackend<'a> {
    pub fn new(pod: &'a Pod, session: Session<'a>, goal: &'a PodGoal) -> PodBackend<'a> {
        PodBackend { pod, session, goal, config: RefCell::new(None) }
    }

    /// Asks only for what the goal depends on.
    pub fn observe(&self) -> Result<Observed, Failure> {
        let cluster = &self.pod.group.cluster;
        Ok(match self.goal {
            PodGoal::Settings { .. } => {
                let Ok(config) = self.read_config() else {
                    return Ok(Observed { leader: Err(NoLeader::NoAnswer), ..Observed::new(cluster, Placement::Pods) });
                };
                let settings = self.session.request(async |admin| shared_settings::in_force(admin, &config).await);
                Observed::of_pods(cluster, Leader { name: None, config, settings }, |_| true)
            }
            PodGoal::Roles(_) => self.observe_members(None)?,
            // Only the leader has this goal.
            PodGoal::Replicas(_) => self.observe_members(Some(self.own_id()?))?,
        })
    }

    /// Asks this node to hand over. It does not wait for the successor, which continues by itself.
    pub fn hand_over(&self) -> Result<(), Failure> {
        let own = Aim::Node(self.own_id()?);
        let transfer = RequestBody::Transfer { to: None };
        let handed = self.session.request(async |admin| admin.client().call(transfer, own, ANSWER_TIMEOUT).await);
        handed.map(drop).map_err(|error| failure("the handover", &error))
    }

    fn own_id(&self) -> Result<NodeId, Failure> {
        let directory = &self.pod.group.directory;
        let file = NodeFile::read(directory).map_err(|error| unusable(directory, &error))?;
        Ok(file.id)
    }

    /// The members, and which of them answer.
    fn observe_members(&self, leader: Option<NodeId>) -> Result<Observed, Failure> {
        let config = self.read_config()?;
        let leader = Leader { name: leader.map(|id| config.name_of(id)), config, settings: FlatSettings::new() };
        let statuses = self.session.request(async |admin| admin.client().status_of_all(&[], ANSWER_TIMEOUT).await);
        Ok(Observed::of_pods(&self.pod.group.cluster, leader, |member| {
            statuses.iter().any(|(endpoint, status)| endpoint.id == member.id && status.is_ok())
        }))
    }

    fn read_config(&self) -> Result<Config, Failure> {
        let config = self.session.request(async |admin| admin.configuration().await)?.config;
        self.config.replace(Some(config.clone()));
        Ok(config)
    }
}

impl Membership for PodBackend<'_> {
    /// The configuration of the plan. A pod may rejoin under its name at any time, and a removal must not hit the new node.
    fn config(&self) -> Result<Config, Failure> {
        let observed = self.config.borrow().clone();
        observed.map_or_else(|| self.read_config(), Ok)
    }

    fn change(&self, what: &str, change: MemberChange) -> Result<(), Failure> {
        let config = self.config()?;
        let what = match &change {
            MemberChange::Promote(id) | MemberChange::Demote(id) => format!("the new role of {}", config.name_of(*id)),
            MemberChange::Remove(id) => format!("the removal of {}", config.name_of(*id)),
            _ => what.to_owned(),
        };
        self.session.request(async |admin| admin.change(&what, change).await).map(drop)
    }

    fn change_settings(&self, wanted: &[String]) -> Result<(), Failure> {
        self.session.request(async |admin| shared_settings::bring_into_force(admin, wanted).await).map(drop)
    }

    /// Does not wait, because the goal is tried again.
    fn take_permit_to_leave(&self, node: &str) -> Result<(), Failure> {
        let holder = holder();
        let request =
            PermitRequest { node, holder: &holder, ttl: VOTE_TTL, purpose: Purpose::Leave, wait: Duration::ZERO };
        self.session.request(async |admin| admin.take_permit(&request).await)
    }

    fn return_stop_permit(&self) -> Result<(), Failure> {
        let own = holder();
        self.session.request(async |admin| admin.return_permit(|_, holder| holder == own).await).map(drop)
    }
}
