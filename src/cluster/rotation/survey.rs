//! Checks that a thief cannot get the new CA, and finds out what the lock-out will leave to the operator.

use std::collections::BTreeSet;
use std::time::Instant;

use raftctl_admin::certificates::rotation::{POLL_INTERVAL, STATUS_TIMEOUT};
use raftctl_admin::certificates::{Access, Session};
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::api::NodeStatus;
use raftctl_kv::api::clients::KnownClient;
use raftctl_raft::Member;
use raftctl_transport::identity::Declarations;

use super::measures::{self, Measure, Precondition, StolenSecret};
use super::{TIMEOUT, TheftEvent, thief_may_renew};

/// The cluster before the lock-out.
pub struct Survey {
    pub members: Vec<Member>,
    /// Certificates of `client_ca` and passwords do not depend on the CA, so they outlast the lock-out.
    pub declarations: Declarations,
    /// The known clients, except the one that the rotation renews. The members forget them with the old CA.
    pub locked_out: Vec<KnownClient>,
    /// Reasons why `locked_out` may be incomplete.
    pub gaps: Vec<String>,
    /// The names of predecessors, which end with the old CA.
    pub inherited_hosts: Vec<String>,
    pub stolen_secrets: Vec<StolenSecret>,
    /// The short names of the keys with which the members encrypt the backup.
    pub backup_keys: BTreeSet<String>,
}

/// Whether a member may get the new CA.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Readiness {
    Ready,
    /// It may be the stolen node.
    Silent,
    /// It has a shared secret that is not known to be the new one.
    OtherSecret,
}

/// Surveys the cluster, once all members answer and none has another secret than the one with this fingerprint.
pub async fn survey(
    access: &impl Access,
    fingerprint: Option<&str>,
    on_event: &dyn Fn(TheftEvent<'_>),
) -> Result<Survey, Failure> {
    let mut session = Session::open(access).await?;
    wait_until_ready(&mut session, fingerprint, on_event).await?;
    let facts: Vec<NodeStatus> = session.admin().client().statuses().into_values().collect();
    let known = session.known_clients().await;
    let own_serial = &session.own.facts().serial;
    let survey = Survey {
        members: session.view.config.members.clone(),
        declarations: Declarations::of(&session.view.config),
        locked_out: known.clients.into_iter().filter(|client| client.serial != *own_serial).collect(),
        gaps: known.gaps,
        inherited_hosts: known.inherited_hosts,
        stolen_secrets: measures::stolen_secrets(&facts),
        backup_keys: facts.iter().filter_map(|facts| facts.backup.as_ref()?.key_id.clone()).collect(),
    };
    session.close().await;
    Ok(survey)
}

/// Returns the name and the readiness of each member, once all preconditions hold.
async fn wait_until_ready(
    session: &mut Session<'_, impl Access>,
    fingerprint: Option<&str>,
    on_event: &dyn Fn(TheftEvent<'_>),
) -> Result<(), Failure> {
    let deadline = Instant::now() + session.admin().timeout_or(TIMEOUT);
    let mut announced = Vec::new();
    loop {
        let statuses = session.admin().client().status_of_all(&[], STATUS_TIMEOUT).await;
        let mut members = Vec::new();
        for (node, status) in statuses {
            members.push((session.view.name(node.id), readiness(status.as_ref().ok(), fingerprint)));
        }
        let awaited = awaited_members(&members, fingerprint.is_some())?;
        if awaited.is_empty() {
            return Ok(());
        }
        if Instant::now() >= deadline {
            let fix = ("replace the secret there; ", raftctl("cert show"), " lists the fingerprint on each node");
            return Err(thief_may_renew(format!("the new secret has not reached {}", awaited.join(" "))).fix(fix));
        }
        if awaited != announced {
            on_event(TheftEvent::WaitingForSecret(&awaited));
            announced = awaited;
        }
        session.admin().pause(POLL_INTERVAL).await;
    }
}

/// The members that the new secret has yet to reach. Fails for a precondition that waiting does not bring about.
fn awaited_members(members: &[(String, Readiness)], has_new_secret: bool) -> Result<Vec<String>, Failure> {
    let mut awaited = Vec::new();
    for measure in measures::all() {
        let Measure::Require(precondition) = measure else { continue };
        match precondition {
            Precondition::AllMembersAnswer => {
                let silent = names_with(members, Readiness::Silent);
                if !silent.is_empty() {
                    // No command names a silent node, because only the user knows which one is stolen.
                    let removal = ("\nthen remove the stolen one: ", raftctl("member remove").with("NODE"));
                    let start = ("start the nodes that you still have; ", raftctl("status"), " says how");
                    return Err(thief_may_renew(format!("these members do not answer: {}", silent.join(" ")))
                        .fix((start, removal)));
                }
            }
            Precondition::NewSharedSecret => {
                awaited = names_with(members, Readiness::OtherSecret);
                if !awaited.is_empty() && !has_new_secret {
                    let cause = format!("whoever has the shared secret can join through {}", awaited.join(" "));
                    return Err(thief_may_renew(cause).fix(
                        "replace the secret on every node, then add --new-secret FILE; see \
                         docs/emergencies/stolen-machine.md",
                    ));
                }
            }
        }
    }
    Ok(awaited)
}

fn names_with(members: &[(String, Readiness)], wanted: Readiness) -> Vec<String> {
    members.iter().filter(|(_, readiness)| *readiness == wanted).map(|(name, _)| name.clone()).collect()
}

/// `status`: none if the member does not answer. `fingerprint`: that of the new secret.
fn readiness(status: Option<&NodeStatus>, fingerprint: Option<&str>) -> Readiness {
    let Some(status) = status else { return Readiness::Silent };
    let has_other = fingerprint.is_none() || status.secret_fingerprint.as_deref() != fingerprint;
    if status.has_secret && has_other { Readiness::OtherSecret } else { Readiness::Ready }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_ready_only_if_it_reports_the_new_secret_or_that_it_has_none() {
        let judged = |has_secret, reported: Option<&str>, wanted| {
            let mut facts = NodeStatus::default();
            (facts.has_secret, facts.secret_fingerprint) = (has_secret, reported.map(str::to_owned));
            readiness(Some(&facts), wanted)
        };
        assert_eq!(judged(false, None, None), Readiness::Ready);
        assert_eq!(judged(true, Some("new"), Some("new")), Readiness::Ready);
        for (reported, wanted) in [(Some("old"), Some("new")), (Some("old"), None), (None, Some("new")), (None, None)] {
            assert_eq!(judged(true, reported, wanted), Readiness::OtherSecret);
        }
        assert_eq!(readiness(None, None), Readiness::Silent);
    }

    #[test]
    fn only_a_new_secret_is_waited_for_and_a_silent_member_is_named_first() {
        let awaited = |second, has_new_secret| {
            let members = [("n1".to_owned(), Readiness::OtherSecret), ("n2".to_owned(), second)];
            awaited_members(&members, has_new_secret).map_err(|failure| failure.cause.unwrap())
        };
        assert_eq!(awaited(Readiness::Ready, false).unwrap_err(), "whoever has the shared secret can join through n1");
        assert_eq!(awaited(Readiness::Silent, false).unwrap_err(), "these members do not answer: n2");
    }
}
