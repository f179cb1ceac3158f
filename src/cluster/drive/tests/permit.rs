//! The real stop permit, on the key of the model. A rival competes for it, as a script would that reboots machines.

use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use raftctl_admin::permit::{PermitRequest, Purpose, TTL};
use raftctl_admin::{Admin, Requests, StoredValue, WriteOutcome};
use raftctl_client::view::ClusterView;
use raftctl_client::{Aim, Cause, ClientError};
use raftctl_diagnostic::Failure;
use raftctl_kv::api::{Administration, Answer};
use raftctl_kv::state_machine::{Operation, Test};
use raftctl_raft::{Index, NodeId};

use super::command::{Command, Error};
use super::mistakes::{Mistake, PLANTED};
use super::world::World;
use super::{Rule, Run};
use crate::inventory::Placement;

const COMMAND: &str = "a command";
const RIVAL: &str = "the rival";

/// The key of the permit in one cluster, and what really happened.
#[derive(Default)]
pub(super) struct Permit {
    stored: Option<StoredValue>,
    /// The grants that their holders have not returned.
    grants: Vec<Grant>,
}

struct Grant {
    holder: &'static str,
    node: NodeId,
    purpose: Purpose,
    /// How often the node had started at that time.
    starts: u64,
}

/// The node for which the rival has the permit.
#[derive(Clone, Copy)]
pub(super) struct Reboot {
    cluster: usize,
    node: NodeId,
    is_down: bool,
}

/// The requests of one caller. Those of a command may fail, and the rival may act between them.
struct ModelRequests<'a> {
    run: &'a Run,
    cluster: usize,
    command: Option<&'a Command<'a>>,
    now: Duration,
}

impl ModelRequests<'_> {
    /// The fault comes before the request, so that the last report is still true when the permit is granted.
    fn reach_leader(&self) -> Result<(), ClientError> {
        let has_failed = self.command.is_some_and(|command| command.draw_fault(90).is_err());
        if has_failed || !self.run.world.borrow().works(self.cluster) {
            return Err(ClientError::Unavailable(Cause::NoLeader));
        }
        Ok(())
    }
}

impl Requests for ModelRequests<'_> {
    fn now(&self) -> Duration {
        self.now
    }

    async fn pause(&mut self, _: Duration) {
        self.now += Duration::from_secs(2);
    }

    async fn report(&mut self, _: Duration) -> Result<ClusterView, Failure> {
        self.command.map_or(Ok(()), |command| command.draw_fault(90))?;
        Ok(self.run.world.borrow().report(self.cluster))
    }

    async fn read(&mut self, _: &str, _: Duration) -> Result<Option<StoredValue>, ClientError> {
        self.reach_leader()?;
        Ok(self.run.world.borrow().clusters[self.cluster].permit.stored.clone())
    }

    async fn write_if(
        &mut self,
        _: &str,
        test: Test,
        operations: Vec<Operation>,
        _: Duration,
    ) -> Result<WriteOutcome, ClientError> {
        self.reach_leader()?;
        let mut world = self.run.world.borrow_mut();
        let stored = &world.clusters[self.cluster].permit.stored;
        let holds = match test {
            _ if PLANTED.get() == Some(Mistake::WritesPermitBlindly) => true,
            Test::Exists(exists) => stored.is_some() == exists,
            Test::Revision(revision) => stored.as_ref().is_some_and(|stored| stored.revision.0 == revision),
            other => panic!("the model lacks the test {other:?}"),
        };
        if !holds {
            return Ok(WriteOutcome::TestFailed);
        }
        world.settle();
        let cluster = &mut world.clusters[self.cluster];
        let revision = Index(cluster.index);
        for operation in operations {
            match operation {
                Operation::Put { value } => cluster.permit.stored = Some(StoredValue { value, revision }),
                Operation::Delete => cluster.permit.stored = None,
                _ => {}
            }
        }
        Ok(WriteOutcome::Applied(revision))
    }

    async fn administer(&mut self, request: Administration, _: Aim, _: Duration) -> Result<Answer, ClientError> {
        panic!("the permit sends no {request:?}")
    }
}

fn at_once<T>(work: impl Future<Output = T>) -> T {
    match pin!(work).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => panic!("nothing in the model waits"),
    }
}

impl Command<'_> {
    pub fn take_permit(&self, node: &str, purpose: Purpose) -> Result<(), Failure> {
        let cluster = self.cluster.get().ok_or(Error::Lost)?;
        self.run.take_permit(cluster, Some(self), node, purpose)
    }

    pub fn return_permit(&self) -> Result<(), Failure> {
        self.run.return_permit(self.cluster.get().ok_or(Error::Lost)?, Some(self))
    }
}

impl Run {
    fn admin<'a>(&'a self, cluster: usize, command: Option<&'a Command<'a>>) -> Admin<'a, ModelRequests<'a>> {
        Admin::new(ModelRequests { run: self, cluster, command, now: Duration::ZERO }, None, drop)
    }

    /// Without a command, the rival asks.
    fn take_permit<'a>(
        &'a self,
        cluster: usize,
        command: Option<&'a Command<'a>>,
        node: &str,
        purpose: Purpose,
    ) -> Result<(), Failure> {
        let holder = if command.is_some() { COMMAND } else { RIVAL };
        // A caller that asks again has given up its earlier permit.
        self.world.borrow_mut().clusters[cluster].permit.grants.retain(|grant| grant.holder != holder);
        // Nothing changes while the rival waits.
        let wait = Duration::from_secs(command.is_some().into());
        let request = PermitRequest { node, holder, ttl: TTL, purpose, wait };
        at_once(self.admin(cluster, command).take_permit(&request))?;
        self.note(|| format!("  {holder} has the permit for {node} ({purpose:?})"));

        let mut world = self.world.borrow_mut();
        let Some(node) = world.clusters[cluster].config.member_named(node).map(|member| member.id) else {
            return Ok(());
        };
        let others = world.clusters[cluster].permit.grants.iter().filter(|grant| is_unused(&world, cluster, grant));
        // Whoever may stop a node does not count on its vote.
        let mut competing = others.filter(|grant| purpose != Purpose::Leave || grant.node != node);
        self.expect(competing.next().is_none(), Rule::Permit);
        self.expect(purpose == Purpose::Leave || world.works_without(cluster, node), Rule::Permit);
        let starts = world.starts(cluster, node);
        world.clusters[cluster].permit.grants.push(Grant { holder, node, purpose, starts });
        Ok(())
    }

    fn return_permit<'a>(&'a self, cluster: usize, command: Option<&'a Command<'a>>) -> Result<(), Failure> {
        let holder = if command.is_some() { COMMAND } else { RIVAL };
        self.world.borrow_mut().clusters[cluster].permit.grants.retain(|grant| grant.holder != holder);
        at_once(self.admin(cluster, command).return_permit(|_, other| other == holder)).map(drop)
    }

    /// The rival may take its next steps: ask for the permit, cancel it, stop its node, or start that again. A slow
    /// command may miss a whole reboot.
    pub fn let_rival_act(&self, cluster: Option<usize>) {
        if !self.has_rival {
            return;
        }
        for _ in 0..[0, 0, 0, 0, 0, 1, 1, 3][self.below(8)] {
            match (self.reboot.get(), cluster) {
                (None, None) => {}
                (None, Some(cluster)) => {
                    let voters = self.world.borrow().clusters[cluster].config.voters.clone();
                    if !self.begin_reboot(cluster, voters[self.below(voters.len())]) {
                        return;
                    }
                }
                (Some(reboot), _) if reboot.is_down => self.end_reboot(),
                (Some(_), _) if self.below(4) == 0 => self.cancel_reboot(),
                (Some(_), _) => self.stop_for_reboot(),
            }
        }
    }

    /// Returns whether the rival has got the permit. Among pods, it is the hook of the pod that stops.
    pub fn begin_reboot(&self, cluster: usize, node: NodeId) -> bool {
        let name = self.world.borrow().clusters[cluster].config.name_of(node);
        let is_running = self.world.borrow().process(cluster, node).is_some();
        let purpose = if self.placement == Placement::Pods { Purpose::StopItself } else { Purpose::Stop };
        let is_granted = is_running && self.take_permit(cluster, None, &name, purpose).is_ok();
        self.reboot.set(is_granted.then_some(Reboot { cluster, node, is_down: false }));
        is_granted
    }

    pub fn cancel_reboot(&self) {
        let Some(reboot) = self.reboot.take() else { return };
        let returned = self.return_permit(reboot.cluster, None);
        self.note(|| format!("the rival returns its permit (done: {})", returned.is_ok()));
    }

    pub fn stop_for_reboot(&self) {
        let Some(reboot) = self.reboot.get() else { return };
        self.note(|| format!("the rival stops node {}", reboot.node.0));
        let mut world = self.world.borrow_mut();
        if let Some(host) = world.host_with(reboot.cluster, reboot.node) {
            world.machines[host].process = None;
        }
        world.settle();
        self.reboot.set(Some(Reboot { is_down: true, ..reboot }));
    }

    /// Whether a majority remains if the rival uses its permit now.
    pub fn survives_reboot(&self, world: &World) -> bool {
        let Some(Reboot { cluster, node, .. }) = self.reboot.get() else { return true };
        let mut grants = world.clusters[cluster].permit.grants.iter();
        !grants.any(|grant| grant.holder == RIVAL && is_unused(world, cluster, grant))
            || world.works_without(cluster, node)
    }

    /// The rival starts its node again. It leaves the permit, which is used up then.
    pub fn end_reboot(&self) {
        let Some(Reboot { cluster, node, is_down: true }) = self.reboot.take() else { return };
        self.note(|| format!("the rival starts node {}", node.0));
        let mut world = self.world.borrow_mut();
        if let Some(host) = world.host_with(cluster, node).filter(|host| !world.machines[*host].is_off) {
            world.start(host);
        }
        world.settle();
    }

    /// Between two commands, the rival finishes, and its permit expires. That of a killed command stays.
    pub fn end_rival(&self) {
        self.end_reboot();
        for cluster in &mut self.world.borrow_mut().clusters {
            let Permit { stored, grants } = &mut cluster.permit;
            if stored.take_if(|stored| String::from_utf8_lossy(&stored.value).contains(RIVAL)).is_some() {
                // A command that shares the key loses its permit, too.
                grants.clear();
            }
            grants.retain(|grant| grant.holder != RIVAL);
        }
    }
}

/// Whether the holder of a grant may still stop its node, wait for its return, or take its vote.
fn is_unused(world: &World, cluster: usize, grant: &Grant) -> bool {
    world.clusters[cluster].config.is_member(grant.node)
        && world.host_with(cluster, grant.node).is_some()
        && (grant.purpose == Purpose::Leave || world.starts(cluster, grant.node) == grant.starts)
}
