//! Asks a cluster to admit this node: finds the leader, and repeats the request with the same key until the outcome is
//! certain.

use std::time::{Duration, Instant};

use raftctl_kv::api::Explanation;
use raftctl_kv::codec::join::{Admitted, JoinAnswer, JoinRequest};
use raftctl_kv::codec::token::Token;
use raftctl_raft::{ClusterId, ENTRY_VERSION_NEWEST, StorageId};
use raftctl_transport::identity::{Identity, IdentityError, SigningRequest};
use raftctl_transport::join::{JoinError, send_request};

/// Time for the answer of one node, which has to commit the admission first.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(10);

/// Pause before the next attempt.
const RETRY_AFTER: Duration = Duration::from_millis(200);

/// The node that wants to be a member, as it describes itself.
#[derive(Clone, Debug)]
pub struct JoiningNode {
    pub name: String,
    /// `host:port` at which other nodes reach it.
    pub address: String,
    /// The id that its data directory will have.
    pub storage: StorageId,
    /// The node never becomes a voter, whatever the token says.
    pub stays_learner: bool,
}

/// The data that the cluster has sent to a node that it admitted, and the certificate of the node.
pub struct Member {
    pub cluster: ClusterId,
    pub admitted: Admitted,
    pub identity: Identity,
}

/// Why the node did not become a member.
#[derive(Debug, thiserror::Error)]
pub enum RefusedToJoin {
    /// Every attempt ended before a member took the request.
    #[error("no member of the cluster is reachable")]
    Unreachable(#[source] JoinError),
    #[error("the node that answers does not belong to the token's cluster")]
    Impostor(#[source] JoinError),
    #[error("{because}")]
    Refused { because: Explanation },
    #[error("the cluster did not admit the node in time: {because}")]
    Late { because: Explanation },
    #[error("cannot use its certificate")]
    Identity(#[from] IdentityError),
}

/// Sends the request to the members that the token names until one of them answers. If the answer is lost, a repeated
/// request gets the same one. While the cluster makes the node wait, `report` gets the reason, and each other reason.
///
/// # Errors
/// See `RefusedToJoin`. After `Late` the node may have been admitted; the cluster removes it again if it never
/// connects.
pub async fn join(
    token: &Token,
    node: &JoiningNode,
    timeout: Duration,
    report: impl Fn(&Explanation),
) -> Result<Member, RefusedToJoin> {
    let deadline = Instant::now() + timeout;
    let key = SigningRequest::create()?;
    let request = JoinRequest {
        invitation: token.id,
        secret: token.secret.to_vec(),
        name: node.name.clone(),
        address: node.address.clone(),
        storage: node.storage,
        signing_request: key.der()?,
        stays_learner: node.stays_learner,
        speaks: ENTRY_VERSION_NEWEST,
    };
    let mut addresses = token.addresses.clone();
    let (mut last, mut unanswered, mut has_found_member) = (None, None, false);
    let mut waits_for: Option<Explanation> = None;
    for attempt in 0.. {
        let address = addresses[attempt % addresses.len()].clone();
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            break;
        }
        let response = send_request(&address, token.authority, |_| request.encode(), left.min(ANSWER_TIME_MAX)).await;
        has_found_member |= matches!(response, Ok(_) | Err(JoinError::Unanswered { .. }));
        let answer = match response {
            Ok(answer) => answer,
            Err(error) => {
                if matches!(error, JoinError::Unanswered { .. }) {
                    unanswered = Some(error.to_string());
                }
                let may_find_member = has_found_member || attempt + 1 < addresses.len();
                last = Some(Err(unless_hopeless(error, may_find_member)?));
                pause(attempt, addresses.len()).await;
                continue;
            }
        };
        match JoinAnswer::decode(&answer.answer) {
            Ok(JoinAnswer::Admitted(admitted)) => {
                let certified = &admitted.certified;
                let identity = key.complete(&certified.chain, &certified.authorities, None)?;
                return Ok(Member { cluster: answer.cluster, admitted, identity });
            }
            Ok(JoinAnswer::Elsewhere { address }) => {
                // The next attempt goes to the leader.
                addresses.retain(|one| *one != address);
                let next = (attempt + 1) % (addresses.len() + 1);
                addresses.insert(next, address);
                last = Some(Ok("the leader was not found".into()));
            }
            Ok(JoinAnswer::Later { because }) => {
                if waits_for.as_ref() != Some(&because) {
                    report(&because);
                }
                waits_for = Some(because);
                tokio::time::sleep(RETRY_AFTER).await;
            }
            Ok(JoinAnswer::Refused { because }) => return Err(RefusedToJoin::Refused { because }),
            Err(error) => return Err(RefusedToJoin::Refused { because: error.to_string().into() }),
        }
    }
    // The last attempt says little: it may have reached a follower, or the deadline may have cut it short.
    Err(out_of_time(waits_for.map(Ok).or(last), unanswered))
}

/// The error after the last attempt. `unanswered` is the error of an attempt that may have admitted the node.
fn out_of_time(last: Option<Result<Explanation, JoinError>>, unanswered: Option<String>) -> RefusedToJoin {
    match (last, unanswered) {
        (Some(Ok(because)), _) => RefusedToJoin::Late { because },
        (Some(Err(_)), Some(because)) => RefusedToJoin::Late { because: because.into() },
        (Some(Err(error)), None) => RefusedToJoin::Unreachable(error),
        (None, _) => RefusedToJoin::Late { because: "there was no time left for a request".into() },
    }
}

/// Returns `Ok` with the error if another attempt may succeed. `may_find_member`: a member has proved its identity, or
/// there are addresses that were not tried yet.
fn unless_hopeless(error: JoinError, may_find_member: bool) -> Result<JoinError, RefusedToJoin> {
    match error {
        // Another member may have an older certificate, which is valid already. Or another cluster now uses the address
        // of a former member.
        error if may_find_member => Ok(error),
        // If all members have a certificate that is not valid now, a clock is wrong, and another attempt does not help.
        error if error.is_about_time() => Err(RefusedToJoin::Unreachable(error)),
        error @ JoinError::WrongAuthority { .. } => Err(RefusedToJoin::Impostor(error)),
        error => Ok(error),
    }
}

/// Waits only after one attempt at each address.
async fn pause(attempt: usize, members: usize) {
    if (attempt + 1).is_multiple_of(members) {
        tokio::time::sleep(RETRY_AFTER).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_may_have_been_admitted_is_late_even_if_no_member_is_reachable_later() {
        let nobody = || Some(Err(JoinError::Nobody { address: ([127, 0, 0, 1], 7101).into() }));
        assert!(matches!(out_of_time(nobody(), None), RefusedToJoin::Unreachable(_)));
        let RefusedToJoin::Late { because } = out_of_time(nobody(), Some("n1 did not answer".to_owned())) else {
            panic!("the cluster may have admitted the node")
        };
        assert_eq!(because, "n1 did not answer".into());
    }

    #[test]
    fn a_node_of_another_cluster_ends_the_attempts_only_if_no_other_address_is_left() {
        let stranger = || JoinError::WrongAuthority {
            address: ([127, 0, 0, 1], 7101).into(),
            because: "the certificate is from an unknown authority".into(),
        };
        assert!(unless_hopeless(stranger(), true).is_ok(), "the next address may be that of a member");
        assert!(matches!(unless_hopeless(stranger(), false), Err(RefusedToJoin::Impostor(_))));
    }
}
