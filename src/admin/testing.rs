//! A cluster in memory for unit tests. Its leader is n1, and it stores one key.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use raftctl_client::view::{ClusterView, Evidence};
use raftctl_client::{Aim, Cause, ClientError, Endpoint};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{
    Administration, AdministrationAnswer, Answer, MemberHealth, MemberKind, MemberStatus, NodeState, NodeStatus,
};
use raftctl_kv::state_machine::{Operation, Test};
use raftctl_raft::{Config, Index, LogId, Member, NodeId, StorageId};

use crate::members::View;
use crate::{Admin, Event, Requests, StoredValue, WriteOutcome};

const LEADER: NodeId = NodeId(1);

pub struct FakeNode {
    id: NodeId,
    pub is_up: bool,
    pub starts: u32,
    /// False for a voter that is cut off, while the leader has not noticed it yet.
    pub gets_entries: bool,
    problems: Vec<Problem>,
}

impl FakeNode {
    /// Lets the node report an error of its own.
    pub fn report(&mut self, code: Code) {
        self.problems.push(Problem::new(code, Severity::Error, Some(&name_of(self.id)), "so", "act"));
    }
}

#[derive(Default)]
pub struct FakeCluster {
    nodes: Vec<FakeNode>,
    last_entry: Index,
    pub now: Duration,
    pub stored: Option<StoredValue>,
    pub lease_ms: u64,
    /// Makes reads miss the value, as if it had been written right after them.
    pub reads_nothing: bool,
    pub value_size_max: usize,
    pub administered: Vec<Administration>,
    /// The next requests for a new authority lose their answers. Each element says whether one takes effect.
    pub lost_successions: VecDeque<bool>,
    authorities: Vec<Vec<u8>>,
    pub events: Rc<RefCell<Vec<Event>>>,
}

/// The result of a future that never waits.
pub fn finish<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => panic!("the fake cluster answers at once"),
    }
}

fn name_of(id: NodeId) -> String {
    format!("n{}", id.0)
}

impl FakeCluster {
    pub fn of(voters: u64) -> FakeCluster {
        let node = |id| FakeNode { id: NodeId(id), is_up: true, starts: 0, gets_entries: true, problems: Vec::new() };
        FakeCluster { nodes: (1..=voters).map(node).collect(), value_size_max: usize::MAX, ..FakeCluster::default() }
    }

    pub fn node(&mut self, name: &str) -> &mut FakeNode {
        self.nodes.iter_mut().find(|node| name_of(node.id) == name).unwrap()
    }

    pub fn admin(&mut self) -> Admin<'static, &mut FakeCluster> {
        let events = Rc::clone(&self.events);
        Admin::new(self, None, move |event| events.borrow_mut().push(event))
    }

    pub fn view(&self) -> View {
        let member = |FakeNode { id, .. }: &FakeNode| Member {
            id: *id,
            name: name_of(*id),
            address: format!("host{}:1", id.0),
            storage: StorageId(id.0.into()),
        };
        let mut config = Config::of(self.nodes.iter().map(member).collect(), Vec::new());
        config.trust.authorities.clone_from(&self.authorities);
        View { config, at: LogId::default(), log_time_ms: 0 }
    }

    pub fn status(&self, id: NodeId) -> NodeStatus {
        let member = |node: &FakeNode| MemberStatus {
            id: node.id,
            name: name_of(node.id),
            role: MemberKind::Voter,
            matched: Some(if node.gets_entries { self.last_entry } else { Index(0) }),
            last_contact_ms: node.is_up.then_some(0),
            ..MemberStatus::default()
        };
        let standing = |node: &FakeNode| if node.is_up { MemberHealth::KeepsUp } else { MemberHealth::Silent };
        NodeStatus {
            id,
            name: name_of(id),
            state: if id == LEADER { NodeState::Leader } else { NodeState::Follower },
            leader: Some(LEADER),
            quorum_contact: true,
            election_timeout_ms: 1_000,
            members: self.nodes.iter().map(member).collect(),
            standings: self.nodes.iter().map(|node| (node.id, standing(node))).collect(),
            problems: self.nodes.iter().filter(|node| node.id == id).flat_map(|node| node.problems.clone()).collect(),
            ..NodeStatus::default()
        }
    }
}

impl Requests for &mut FakeCluster {
    fn now(&self) -> Duration {
        self.now
    }

    async fn pause(&mut self, time: Duration) {
        self.now += time;
    }

    async fn report(&mut self, _: Duration) -> Result<ClusterView, Failure> {
        let answer = |node: &FakeNode| {
            let endpoint = Endpoint { id: node.id, name: name_of(node.id), address: String::new() };
            (endpoint, node.is_up.then(|| self.status(node.id)).ok_or(ClientError::Unavailable(Cause::NoLeader)))
        };
        let answers: Vec<_> = self.nodes.iter().map(answer).collect();
        let mut report = ClusterView::of(&answers, &Evidence::default(), &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        for (member, node) in report.members.iter_mut().zip(&self.nodes) {
            member.started = node.is_up.then(|| node.starts.to_string());
        }
        Ok(report)
    }

    async fn read(&mut self, _: &str, _: Duration) -> Result<Option<StoredValue>, ClientError> {
        Ok(self.stored.clone().filter(|_| !self.reads_nothing))
    }

    async fn write_if(
        &mut self,
        _: &str,
        test: Test,
        operations: Vec<Operation>,
        _: Duration,
    ) -> Result<WriteOutcome, ClientError> {
        let holds = match test {
            Test::Exists(exists) => self.stored.is_some() == exists,
            Test::Revision(revision) => self.stored.as_ref().is_some_and(|stored| stored.revision.0 == revision),
            other => panic!("the permit does not use {other:?}"),
        };
        if !holds {
            return Ok(WriteOutcome::TestFailed);
        }
        self.last_entry.0 += 1;
        for operation in operations {
            match operation {
                Operation::Put { value } if value.len() > self.value_size_max => return Ok(WriteOutcome::TooLarge),
                Operation::Put { value } => self.stored = Some(StoredValue { value, revision: self.last_entry }),
                Operation::Delete => self.stored = None,
                Operation::Lease { ttl_ms } => self.lease_ms = ttl_ms,
                _ => {}
            }
        }
        Ok(WriteOutcome::Applied(self.last_entry))
    }

    async fn administer(&mut self, request: Administration, _: Aim, _: Duration) -> Result<Answer, ClientError> {
        if request == Administration::Config {
            let View { config, at, log_time_ms } = self.view();
            return Ok(Answer::Administered(AdministrationAnswer::Config {
                config: Box::new(config),
                at,
                log_time_ms,
            }));
        }
        if request == Administration::Succeed {
            let lost = self.lost_successions.pop_front();
            self.authorities.extend(lost.unwrap_or(true).then(Vec::new));
            if lost.is_some() {
                return Err(ClientError::Unknown(Cause::LeadershipLost { node: name_of(LEADER) }));
            }
        }
        self.administered.push(request);
        Ok(Answer::Administered(AdministrationAnswer::Changed { at: LogId::default() }))
    }
}
