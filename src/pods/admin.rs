//! A voter as a client of its own cluster. It has the CA key, so it can issue itself an admin's rights.

use std::cell::RefCell;
use std::pin::Pin;
use std::time::Duration;

use raftctl_admin::Admin;
use raftctl_client::{Aim, Client, ClientOptions, Endpoint};
use raftctl_cluster::waiting::Waiting;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::stored_state;
use raftctl_kv::api::{Answer, NodeStatus, RequestBody};
use raftctl_raft::NodeId;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::{Authority, ClientRole, NODE_ADMIN};
use tokio::runtime::Runtime;

use crate::group::Group;
use crate::{Event, Pod};

/// Time to find the leader, and for a member to answer.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) fn runtime() -> Result<Runtime, Failure> {
    let built = tokio::runtime::Builder::new_current_thread().enable_all().build();
    built.map_err(|error| Failure::new(Code::ClientFailed, "cannot start the client runtime").because(&error))
}

/// The options of a client that begins at this node; none while the node lacks the CA key.
pub(crate) fn as_admin(group: &Group) -> Option<ClientOptions> {
    let identity = Authority::load(&layout::identity_dir(&group.directory))
        .ok()?
        .issue_client(ClientRole::Admin, NODE_ADMIN)
        .ok()?;
    let own = Endpoint {
        id: NodeFile::read(&group.directory).ok()?.id,
        name: group.name.clone(),
        address: raftctl_net::host_names::on_own_machine(group.listen).to_string(),
    };
    Some(ClientOptions { cluster: identity.cluster(), endpoints: vec![own], identity, pinned: None })
}

/// A client whose requests block. It serves its connections only during requests, so it is not kept across pauses.
pub(crate) struct Session<'a> {
    pod: &'a Pod,
    /// None only while the session is dropped.
    client: RefCell<Option<Client>>,
    runtime: Runtime,
}

impl<'a> Session<'a> {
    pub fn open(pod: &'a Pod, client: impl Future<Output = Result<Client, Failure>>) -> Result<Session<'a>, Failure> {
        let runtime = runtime()?;
        let client = runtime.block_on(client)?;
        Ok(Session { pod, client: RefCell::new(Some(client)), runtime })
    }

    pub fn start(pod: &'a Pod, options: ClientOptions) -> Result<Session<'a>, Failure> {
        let failed = |error| Failure::new(Code::ClientFailed, "cannot start the client").because(&error);
        Session::open(pod, async { Client::start(options).map_err(failed) })
    }

    /// A session as an admin; none while this node lacks the CA key, or knows no leader.
    pub fn with_leader(pod: &'a Pod) -> Result<Option<Session<'a>>, Failure> {
        let Some(options) = as_admin(&pod.group) else { return Ok(None) };
        let own = options.endpoints[0].id;
        let session = Session::start(pod, options)?;
        Ok(session.status(own).and_then(|status| status.leader).map(|_| session))
    }

    pub fn request<T>(&self, work: impl AsyncFnOnce(&mut Admin<'_>) -> T) -> T {
        let mut client = self.client.borrow_mut();
        let client = client.as_mut().expect("the session is open");
        let mut admin = Admin::of(client, self.pod.timeout, |event| self.pod.report(Event::Admin(event)))
            .with_local_facts(|| self.pod.process.local_facts());
        // The future is boxed, because otherwise the runtime would be compiled again for each request.
        let work: Pin<Box<dyn Future<Output = T> + '_>> = Box::pin(work(&mut admin));
        self.runtime.block_on(work)
    }

    pub fn status(&self, node: NodeId) -> Option<Box<NodeStatus>> {
        self.request(async |admin| status(admin, node).await)
    }
}

impl Drop for Session<'_> {
    fn drop(&mut self) {
        if let Some(client) = self.client.take() {
            self.runtime.block_on(client.close());
        }
    }
}

pub(crate) async fn status(admin: &mut Admin<'_>, node: NodeId) -> Option<Box<NodeStatus>> {
    match admin.client().call(RequestBody::Status, Aim::Node(node), ANSWER_TIMEOUT).await.ok()?.answer {
        Answer::Status(status) => Some(status),
        _ => None,
    }
}

/// Whether this node knows a leader; false if it cannot be asked.
pub(crate) fn has_leader(pod: &Pod) -> bool {
    matches!(Session::with_leader(pod), Ok(Some(_)))
}

/// Whether this node has a leader, or is the only member, as it is right after a restore.
pub(crate) fn is_alive(pod: &Pod) -> bool {
    let directory = &pod.group.directory;
    let is_alone = || stored_state::read(directory).config.is_some_and(|(_, config)| config.members.len() == 1);
    let is_behind = raftctl_storage::layout::behind_archive_file(directory).exists();
    !is_behind && !is_damaged(pod) && NodeFile::read(directory).is_ok() && (has_leader(pod) || is_alone())
}

/// Whether this node cannot start with its data.
pub(crate) fn is_damaged(pod: &Pod) -> bool {
    pod.home.as_ref().is_ok_and(|home| Waiting::refuse_damaged(home, &pod.group.cluster).is_err())
}
