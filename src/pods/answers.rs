//! Answers the questions of a pod's peers, and invites those that have no data.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, TryLockError};
use std::time::Duration;

use raftctl_admin::Admin;
use raftctl_admin::invitations::INVITATION;
use raftctl_client::{Aim, Endpoint};
use raftctl_cluster::joined::has_joined;
use raftctl_cluster::process;
use raftctl_cluster::spec::MemberRole;
use raftctl_cluster::takeover::handover_in;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_formation::{Admission, Presence, admission};
use raftctl_kv::api::{MemberChange, RequestBody};
use raftctl_raft::{NodeId, TrustChange};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_system::threads::Threads;

use crate::admin::{ANSWER_TIMEOUT, Session, as_admin, is_alive, runtime, status};
use crate::directory::former;
use crate::group::{Question, Reply, Request};
use crate::{Pod, channel, describe, lost_majority, release_test, schedule};

/// Time for all steps of an invitation.
const INVITATION_TIMEOUT: Duration = Duration::from_secs(10);

/// Lifetime of a token, within which its node must download a snapshot.
const TOKEN_TTL: Duration = Duration::from_secs(3_600);

/// An answer may wait for the leader or for the Kubernetes API, and must not hold up the others.
static ANSWERING: Threads = Threads::new("answer", 512).reused();

/// The presence of this node while its directory has no member.
#[derive(Clone)]
pub struct IdlePresence(Arc<Mutex<Presence>>);

impl IdlePresence {
    fn lock(&self) -> MutexGuard<'_, Presence> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set(&self, presence: Presence) {
        *self.lock() = presence;
    }
}

/// Starts the thread that answers peers. It also ends the process on a signal until the node handles signals itself:
/// the first process of a container has no default handlers.
///
/// `listen_for_signals` is called inside a runtime, and returns a function that waits for the next signal.
pub fn start<W: AsyncFnMut() + Send + 'static>(
    pod: &Arc<Pod>,
    listen_for_signals: impl FnOnce() -> Result<W, Failure>,
) -> Result<IdlePresence, Failure> {
    let runtime = runtime()?;
    let entered = runtime.enter();
    let listener = channel::bind(pod.group.listen).map_err(|error| {
        Failure::new(Code::ListenFailed, format!("cannot answer peers on TCP port {}", pod.group.listen))
            .because(&error)
            .fix("free the port, or give this node another one in the list of peers")
    })?;
    let mut next_signal = listen_for_signals()?;
    drop(entered);
    let idle = IdlePresence(Arc::new(Mutex::new(Presence::Joining)));
    let answer = {
        let pod = Arc::clone(pod);
        let idle = idle.clone();
        move |request| answer(Arc::clone(&pod), idle.clone(), request)
    };
    let pod = Arc::clone(pod);
    schedule::start_thread(move || {
        let end = async {
            loop {
                next_signal().await;
                if process::running(&pod.group.directory).is_none_or(|run| run.pid != std::process::id()) {
                    std::process::exit(0);
                }
            }
        };
        runtime.block_on(async { tokio::join!(pod.group.secret.serve(listener, answer), end) });
    })?;
    Ok(idle)
}

async fn answer(pod: Arc<Pod>, idle: IdlePresence, request: Vec<u8>) -> Vec<u8> {
    let reply = ANSWERING.compute(move || reply(&pod, &idle, &request)).await;
    let reply = reply.unwrap_or_else(|| Reply::Refused("its answer has panicked".to_owned()));
    serde_json::to_vec(&reply).expect("a reply is plain data")
}

fn reply(pod: &Pod, idle: &IdlePresence, request: &[u8]) -> Reply {
    let group = &pod.group;
    let request: Request = match serde_json::from_slice(request) {
        Ok(request) => request,
        Err(error) => return Reply::Refused(format!("it does not understand the request: {error}")),
    };
    if request.to != group.name {
        return Reply::Refused(format!("{} answers at its address", group.name));
    }
    match request.question {
        Question::Presence => {}
        Question::Token(role) => return token_for(pod, &request.from, role),
        Question::Handover => return handover(&group.directory),
        Question::IsAlive => return Reply::IsAlive(is_alive(pod)),
        Question::Volume => return Reply::Volume(lost_majority::volume(pod)),
        Question::Health => return release_test::health(pod),
        Question::WasRemoved { cluster, id } => {
            let is_own = NodeFile::read(&group.directory).is_ok_and(|file| file.cluster_id.to_string() == cluster);
            return Reply::WasRemoved(is_own && was_removed(pod, NodeId(id)));
        }
    }
    // The directory is read under the lock, so that data that appears meanwhile is never reported as emptiness.
    let idle = idle.lock();
    if !has_joined(&group.directory) {
        return Reply::Presence(idle.clone());
    }
    match NodeFile::read(&group.directory) {
        Ok(_) if layout::is_removed(&group.directory) => Reply::Presence(Presence::Former),
        Ok(file) => Reply::Presence(Presence::Member { cluster: file.cluster_id.to_string() }),
        Err(error) => Reply::Refused(error.to_string()),
    }
}

/// A peer with the shared secret could also join as a voter, and get the CA key.
fn handover(directory: &Path) -> Reply {
    let directory = if has_joined(directory) { directory.to_path_buf() } else { former(directory) };
    match handover_in(&directory) {
        Ok(Some(handover)) => Reply::Handover(Box::new(handover)),
        Ok(None) => Reply::Refused("it has no data".to_owned()),
        Err(error) => Reply::Refused(error.to_string()),
    }
}

/// Whether the leader reports that the member with this id was removed; false if that is unknown.
fn was_removed(pod: &Pod, id: NodeId) -> bool {
    let Ok(Some(session)) = Session::with_leader(pod) else { return false };
    let view = session.request(async |admin| tokio::time::timeout(ANSWER_TIMEOUT, admin.configuration()).await);
    matches!(view, Ok(Ok(view)) if id < view.config.next_id && view.config.member(id).is_none())
}

/// The answer to a peer that has no data.
fn token_for(pod: &Pod, name: &str, role: MemberRole) -> Reply {
    static INVITING: Mutex<()> = Mutex::new(());
    let refused = |because: &str| Reply::Refused(because.to_owned());
    match pod.group.lists(name) {
        Ok(true) => {}
        Ok(false) => return refused(&format!("its list of peers lacks {name}")),
        Err(error) => return refused(&format!("it does not know its peers: {error}")),
    }
    let _inviting = match INVITING.try_lock() {
        Err(TryLockError::WouldBlock) => return refused("it is admitting another node"),
        locked => locked,
    };
    let Some(options) = as_admin(&pod.group) else { return refused("it does not have the CA key") };
    let own = options.endpoints[0].id;
    let Some(authority) = options.identity.signing_authority() else { return refused("its CA is damaged") };
    let invited = Session::start(pod, options).and_then(|session| {
        session.request(async |admin| {
            let invitation = invite(admin, own, authority, name, role);
            tokio::time::timeout(INVITATION_TIMEOUT, invitation).await.unwrap_or(Ok(Reply::NoLeader))
        })
    });
    invited.unwrap_or_else(|failure| match failure.exit {
        Exit::Unavailable => Reply::NoLeader,
        _ => Reply::Refused(describe(&failure)),
    })
}

/// `own` is the id of this node, and `authority` the hash of the CA that signs.
async fn invite(
    admin: &mut Admin<'_>,
    own: NodeId,
    authority: [u8; 32],
    name: &str,
    role: MemberRole,
) -> Result<Reply, Failure> {
    if status(admin, own).await.is_none_or(|status| status.leader.is_none()) {
        return Ok(Reply::NoLeader);
    }
    loop {
        let view = admin.configuration().await?;
        let mut is_running = false;
        if let Some(old) = view.config.member_named(name) {
            let client = admin.client();
            client.learn(&Endpoint { id: old.id, name: old.name.clone(), address: old.address.clone() });
            is_running = client.call(RequestBody::Status, Aim::Node(old.id), ANSWER_TIMEOUT).await.is_ok();
        }
        match admission(&view.config, name, role == MemberRole::Learner, is_running) {
            Admission::Invite(goal) => {
                // A node that keeps failing must not use up the invitations of the cluster.
                let invitations = view.config.trust.invitations.iter();
                for earlier in invitations.filter(|invitation| invitation.name.as_deref() == Some(name)) {
                    admin.change(INVITATION, MemberChange::Trust(TrustChange::Withdraw(earlier.id))).await?;
                }
                let token = admin.open_invitation(&view, authority, Some(name), goal, TOKEN_TTL).await?;
                return Ok(Reply::Token(token.to_string()));
            }
            Admission::RemoveFirst(id) => {
                admin.change("the removal of its former node", MemberChange::Remove(id)).await?;
            }
            _ => return Ok(Reply::Refused(format!("another node called {name} is running"))),
        }
    }
}
