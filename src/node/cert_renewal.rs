//! Renews the node's certificate after two thirds of its validity, when another authority signs now, or when the
//! certificate was made while the clock was ahead. A node with the authority's key signs its own certificate; other
//! nodes send a request to a voter. A voter without that key also requests the key, and a demoted voter asks whether it
//! may delete its copy.
//!
//! This is a task of its own. It sends requests like any client, with the node's certificate, and writes no file: the
//! event loop gets its results.

use core::time::Duration;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_kv::api::{Administration, AdministrationAnswer, Answer, CertifyRequest, Refused, Request, RequestBody};
use raftctl_raft::{Config, Index, NodeId};
use raftctl_transport::identity::{CertificateFacts, Identity, SigningRequest};
use raftctl_transport::{ClientConnection, Dialer};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout_at};

use crate::access_control::sign_with_own_key;
use crate::surplus_keys::{Report, confirmations};

/// Divisor of a certificate's lifetime. The certificate is renewed when only that part, a third, is left.
const RENEWED_BEFORE_END_PART: i32 = 3;

/// Shortest and longest pause after a failed attempt. The pause doubles each time.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(10);

/// Interval between two reports of a failure that lasts, because an admin who has to sign may take days.
const FAILURE_REPORT_INTERVAL: Duration = Duration::from_secs(600);

/// Longest wait for the event loop to use a new certificate or key. Then the step is repeated.
const UNUSED_RETRY_AFTER: Duration = Duration::from_secs(3_600);

/// Longest interval between two checks of the wall clock. After the clock was set back, the certificate may begin in
/// the future, and other nodes reject it.
const CLOCK_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Time limit for the answer of one member.
pub(crate) const ANSWER_TIME_MAX: Duration = Duration::from_secs(3);

pub(crate) const UNCONFIRMED: &str = "no voter has confirmed that it has that key";

/// State that the event loop reports to this task.
#[derive(Clone)]
pub struct RenewalState {
    pub identity: Identity,
    /// Directory of the authority's key, if this node has it.
    pub directory: PathBuf,
    /// Whether this node is a voter and lacks the key of the signing authority.
    pub wants_authority_key: bool,
    /// The committed configuration and its index, while this node has that key but no vote.
    pub demotion: Option<(Index, Arc<Config>)>,
    /// Number of renewals that an administrator has requested, or that became necessary because a host is missing in
    /// the certificate.
    pub renewals_requested: u64,
    /// Members that may have that key, including this node if it does: id and address.
    pub voters: Vec<(NodeId, String)>,
    /// Hosts of this node's addresses.
    pub hosts: Vec<String>,
}

/// Result of one step.
pub enum RenewalResult {
    Renewed(Box<Identity>),
    AuthorityKey(Vec<u8>),
    /// The answers that allow the node to delete that key, under the configuration with this index.
    KeyIsSurplus(Index, Vec<Report>),
    /// The task tries again a little later.
    Failed {
        what: &'static str,
        because: String,
    },
}

/// A step that is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Due {
    AuthorityKey,
    Certificate,
    Confirmation,
}

/// Runs until the event loop has ended.
pub async fn run_renewal(mut renewal_state: watch::Receiver<RenewalState>, results: mpsc::Sender<RenewalResult>) {
    let mut renewals_done = 0;
    let mut key = None;
    let mut retry_after = RETRY_MIN;
    let mut next_report = Instant::now();
    loop {
        let now = renewal_state.borrow_and_update().clone();
        let due = due(&now, renewals_done, jiff::Timestamp::now());
        let mut has_failed = false;
        let reports_failure = retry_after < RETRY_MAX || Instant::now() >= next_report;
        // All steps run, one after the other: a failed step does not hold up the rest.
        for one in &due {
            let done = carry_out(&now, *one, &mut key).await;
            if matches!(done, RenewalResult::Renewed(_)) {
                renewals_done = now.renewals_requested;
            }
            if matches!(done, RenewalResult::Failed { .. }) {
                has_failed = true;
                if !reports_failure {
                    continue;
                }
                next_report = Instant::now() + FAILURE_REPORT_INTERVAL;
            }
            if results.send(done).await.is_err() {
                return;
            }
        }
        // After a success the event loop reports a new state, which ends this pause.
        let wait = match (due.is_empty(), has_failed) {
            (true, _) => {
                until_renewal(now.identity.facts(), jiff::Timestamp::now()).clamp(RETRY_MIN, CLOCK_POLL_INTERVAL)
            }
            (false, true) => retry_after,
            (false, false) => UNUSED_RETRY_AFTER,
        };
        retry_after = if has_failed { (retry_after * 2).min(RETRY_MAX) } else { RETRY_MIN };
        tokio::select! {
            changed = renewal_state.changed() => {
                if changed.is_err() {
                    return;
                }
                retry_after = RETRY_MIN;
            }
            () = tokio::time::sleep(wait) => {}
        }
    }
}

/// Whether the certificate needs renewal now.
pub fn is_due(identity: &Identity, now: jiff::Timestamp) -> bool {
    until_renewal(identity.facts(), now).is_zero()
}

/// Time until the certificate needs renewal.
fn until_renewal(facts: &CertificateFacts, now: jiff::Timestamp) -> Duration {
    facts.until_renewal(facts.not_after.duration_since(facts.not_before) / RENEWED_BEFORE_END_PART, now)
}

fn due(renewal_state: &RenewalState, renewals_done: u64, now: jiff::Timestamp) -> Vec<Due> {
    let is_old = is_due(&renewal_state.identity, now);
    let is_of_other_authority = renewal_state
        .identity
        .signing_authority()
        .is_some_and(|hash| !renewal_state.identity.facts().is_issued_by(&hash));
    let wants_certificate = is_old || is_of_other_authority || renewal_state.renewals_requested > renewals_done;
    let all = [
        (wants_certificate, Due::Certificate),
        (renewal_state.wants_authority_key, Due::AuthorityKey),
        (renewal_state.demotion.is_some(), Due::Confirmation),
    ];
    all.into_iter().filter_map(|(is_due, what)| is_due.then_some(what)).collect()
}

async fn carry_out(renewal_state: &RenewalState, due: Due, key: &mut Option<SigningRequest>) -> RenewalResult {
    match due {
        Due::AuthorityKey => match ask(renewal_state, Administration::AuthorityKey).await {
            Ok(AdministrationAnswer::AuthorityKey(key)) => RenewalResult::AuthorityKey(key),
            other => failed("cannot get the cluster's CA key", other),
        },
        Due::Confirmation => {
            let RenewalState { identity, directory, demotion, voters, .. } = renewal_state;
            let (at, config) = demotion.as_ref().expect("the step is due only after a demotion");
            match confirmations(identity, directory, config, voters).await {
                Some(reports) => RenewalResult::KeyIsSurplus(*at, reports),
                None => RenewalResult::Failed { what: "this node keeps the CA key", because: UNCONFIRMED.to_owned() },
            }
        }
        Due::Certificate => match renew(renewal_state, key).await {
            Ok(identity) => RenewalResult::Renewed(Box::new(identity)),
            Err(because) => RenewalResult::Failed { what: "cannot renew the certificate of this node", because },
        },
    }
}

fn failed(what: &'static str, answer: Result<AdministrationAnswer, String>) -> RenewalResult {
    let because = answer.err().unwrap_or_else(|| "unexpected response".to_owned());
    RenewalResult::Failed { what, because }
}

/// `key` is kept until it is certified, because an admin may have to sign for it.
async fn renew(renewal_state: &RenewalState, key: &mut Option<SigningRequest>) -> Result<Identity, String> {
    let RenewalState { directory, identity, hosts, .. } = renewal_state;
    // Signs here if possible: other nodes may reject the certificate with which this node would ask.
    if let Some(renewed) = sign_with_own_key(directory, identity, hosts).map_err(|error| error.to_string())? {
        return Ok(renewed);
    }
    if let Some(installed) = installed(directory, identity) {
        // A voter may still have a certificate for that key, which would be old by the next renewal.
        *key = None;
        return Ok(installed);
    }
    let request = key.take().map_or_else(SigningRequest::create, Ok).map_err(|error| error.to_string())?;
    let certify = CertifyRequest {
        request: request.der().map_err(|error| error.to_string())?,
        subject: renewal_state.identity.subject().path(),
        hosts: renewal_state.hosts.clone(),
        days: None,
    };
    match ask(renewal_state, Administration::Certify(certify)).await {
        Ok(AdministrationAnswer::Certified(certified)) => request
            .complete(&certified.chain, &certified.authorities, Some(&renewal_state.identity))
            .map_err(|error| error.to_string()),
        Ok(_) => Err("unexpected response".to_owned()),
        Err(because) => {
            *key = Some(request);
            Err(because)
        }
    }
}

/// A new certificate that the admin has put into the node's directory.
fn installed(directory: &Path, own: &Identity) -> Option<Identity> {
    let found = Identity::load(directory).ok()?;
    let is_new = found.facts() != own.facts() && !is_due(&found, jiff::Timestamp::now());
    (is_new && found.facts().name == own.facts().name).then_some(found)
}

/// Sends the request to one voter after another, until one can answer it. If none can, returns the last refusal.
async fn ask(renewal_state: &RenewalState, what: Administration) -> Result<AdministrationAnswer, String> {
    let mut last = "there is no other voter to ask".to_owned();
    let dialer = Dialer::new(renewal_state.identity.clone()).map_err(|error| error.to_string())?.quic_only();
    for (id, address) in &renewal_state.voters {
        let answer = match dialer.dial(address, *id, renewal_state.identity.cluster(), ANSWER_TIME_MAX).await {
            Ok(mut connection) => ask_one(&mut connection, 1, what.clone()).await,
            Err(error) => Err(error.to_string()),
        };
        match answer {
            Ok(answer) => return Ok(answer),
            Err(because) => last = format!("{address}: {because}"),
        }
    }
    Err(last)
}

/// Sends a request on a connection that has no other open one.
pub(crate) async fn ask_one(
    connection: &mut ClientConnection,
    id: u64,
    what: Administration,
) -> Result<AdministrationAnswer, String> {
    let deadline = Instant::now() + ANSWER_TIME_MAX;
    connection.send([Request { id, ask: RequestBody::Administer(what) }]).map_err(|error| error.to_string())?;
    let responses = timeout_at(deadline, connection.responses()).await.map_err(|_| "no answer in time".to_owned())?;
    let first = responses.map_err(|error| error.to_string())?.into_iter().next();
    match first.map(|response| response.answer) {
        Some(Answer::Administered(answer)) => Ok(answer),
        Some(Answer::Refused(Refused::Unavailable { because } | Refused::Denied { because })) => Err(because.text),
        other => Err(format!("{other:?}")),
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use raftctl_raft::ClusterId;
    use raftctl_transport::identity::{Authority, LEAF_VALID_DAYS, Subject};

    use super::*;

    fn renewal_state(identity: Identity) -> RenewalState {
        let (voters, hosts) = (Vec::new(), vec!["h".to_owned()]);
        RenewalState {
            identity,
            directory: PathBuf::new(),
            wants_authority_key: false,
            demotion: None,
            renewals_requested: 0,
            voters,
            hosts,
        }
    }

    /// Reported for K3s: https://github.com/k3s-io/k3s/issues/6152
    /// Reported for Harvester: https://github.com/harvester/harvester/issues/2860
    #[tokio::test]
    async fn a_node_with_the_authority_s_key_replaces_a_certificate_that_nobody_accepts() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let authority = Authority::create("demo", ClusterId(7)).expect("it can be made");
        let request = SigningRequest::create().expect("it can be made");
        let der = request.der().expect("it can be encoded");
        let chain = authority.sign(&der, &Subject::Node(NodeId(1)), &[], -1).expect("it can be signed");
        let expired = request.complete(&chain, &authority.certificates(), None).expect("they belong together");
        let directory = directory.path().to_path_buf();
        let state = RenewalState { directory: directory.clone(), ..renewal_state(expired) };
        assert!(renew(&state, &mut None).await.is_err(), "there is no other voter to ask");
        authority.save(&directory).expect("it can be written");
        let renewed = renew(&state, &mut None).await.expect("it has the key");
        assert!(!is_due(&renewed, jiff::Timestamp::now()));
        assert_eq!(renewed.subject(), state.identity.subject());
    }

    #[test]
    fn a_certificate_is_renewed_after_two_thirds_of_its_time_on_request_and_when_another_authority_signs() {
        let old = Authority::create("demo", ClusterId(7)).expect("it can be made");
        let identity = old.issue_node(NodeId(1), &[]).expect("it can be issued");
        let (now, day) = (jiff::Timestamp::now(), jiff::SignedDuration::from_hours(24));
        let good = renewal_state(identity.clone());
        assert_eq!(due(&good, 0, now + 59 * day), []);
        assert_eq!(due(&good, 0, now + 61 * day), [Due::Certificate]);
        assert_eq!(due(&good, 0, now - day), [Due::Certificate], "it was made by a clock that was ahead");
        assert_eq!(due(&RenewalState { renewals_requested: 2, ..good.clone() }, 1, now), [Due::Certificate]);
        assert_eq!(due(&RenewalState { renewals_requested: 2, ..good.clone() }, 2, now), []);
        assert_eq!(
            due(&RenewalState { wants_authority_key: true, ..good }, 0, now + 61 * day),
            [Due::Certificate, Due::AuthorityKey]
        );
        let next = Authority::succeed(&old).expect("it can be made");
        let other = identity.trusting(&next.certificates()).expect("they are certificates");
        assert_eq!(due(&renewal_state(other), 0, now), [Due::Certificate]);
    }

    const HOUR: jiff::SignedDuration = jiff::SignedDuration::from_hours(1);

    /// The certificate that a voter makes for itself when its clock shows this time.
    fn signed(model: &CertificateFacts, clock: jiff::Timestamp) -> CertificateFacts {
        let not_after = clock + 24 * i32::try_from(LEAF_VALID_DAYS).expect("days are few") * HOUR;
        let mut facts = model.clone();
        (facts.not_before, facts.not_after) = (clock - HOUR / 6, not_after);
        facts
    }

    proptest! {
        /// Clocks are set to arbitrary times while nodes renew their certificates. Soon after all clocks are right
        /// again, each node accepts the certificates of all others.
        #[test]
        fn after_clocks_have_jumped_all_nodes_soon_accept_each_other(
            jumps in vec((0_usize..3, -3_000_i32..3_000, 0_i32..2_000), 0..40),
        ) {
            let authority = Authority::create("demo", ClusterId(7)).expect("it can be made");
            let model = authority.issue_node(NodeId(1), &[]).expect("it can be issued").facts().clone();
            let mut now = model.not_before + HOUR;
            let mut certificates = [(); 3].map(|()| signed(&model, now));
            let mut ahead = [0; 3];
            let renew = |certificates: &mut [CertificateFacts; 3], ahead: [i32; 3], now: jiff::Timestamp| {
                for (certificate, ahead) in certificates.iter_mut().zip(ahead) {
                    let clock = now + ahead * HOUR;
                    if until_renewal(certificate, clock).is_zero() {
                        *certificate = signed(&model, clock);
                    }
                }
            };
            for (node, hours, pause) in jumps {
                ahead[node] = hours;
                renew(&mut certificates, ahead, now);
                now += pause * HOUR;
                renew(&mut certificates, ahead, now);
            }
            now += jiff::SignedDuration::try_from(CLOCK_POLL_INTERVAL).expect("it is short");
            renew(&mut certificates, [0; 3], now);
            for certificate in &certificates {
                prop_assert!(certificate.not_before <= now && now < certificate.not_after, "{certificate} at {now}");
                prop_assert!(!until_renewal(certificate, now).is_zero(), "one renewal is enough");
            }
        }
    }
}
