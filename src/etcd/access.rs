//! Rights of clients of the etcd API. Without encryption, every program on the machine may read and write. With TLS,
//! each client shows a certificate of the cluster, which is checked and can be revoked as over QUIC.

use core::time::Duration;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use hyper::Request;
use raftctl_kv::api::Right;
use raftctl_kv::state_machine::users::ROOT;
use raftctl_node::{EtcdSetup, Principals};
use raftctl_observe::{Level, Log};
use raftctl_raft::ClusterId;
use raftctl_transport::identity::{CertificateFacts, ClientRole, Identity, Revocations, Subject, authority_hash};
use raftctl_transport::tls_of_server;
use raftctl_transport::trust::{Chain, Trust};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;

use crate::browsers::{Sent, Suspicion};
use crate::logins::{Credential, Login};

/// Protocols that clients may use over TLS.
const PROTOCOLS: [&[u8]; 2] = [b"h2", b"http/1.1"];

/// Interval between log lines about refused clients.
const FAILURE_QUIET_TIME: Duration = Duration::from_secs(60);

/// Follows the node's certificate, the trusted authorities and the revocations.
pub struct Access {
    rules: watch::Receiver<Arc<Rules>>,
    log: Arc<Log>,
    principals: Arc<Principals>,
    /// When a refused client was last logged.
    failure_logged: Mutex<Option<Instant>>,
}

/// The rules for clients, until the node's certificate or a revocation changes.
pub struct Rules {
    /// This node's certificate and key. The key also signs login tokens.
    own: Identity,
    cluster: ClusterId,
    /// None when connections are not encrypted.
    tls: Option<TlsAcceptor>,
    authorities: Vec<[u8; 32]>,
    trust: Trust,
    revocations: Revocations,
    /// Hosts of this node, from its certificate.
    hosts: Vec<String>,
}

/// The client at the other end of a connection.
#[derive(Clone)]
pub struct Caller {
    /// Its highest right; none if it may do nothing.
    pub right: Option<Right>,
    /// Login of its calls without a token.
    pub login: Login,
    certificate: Option<CertificateFacts>,
    chain: Chain,
    rules: Arc<Rules>,
}

impl Access {
    /// Must be called inside a runtime.
    ///
    /// # Errors
    /// The node's certificate cannot be used.
    pub fn start(setup: &EtcdSetup) -> io::Result<Access> {
        let (cluster, is_encrypted) = (setup.cluster, setup.is_encrypted);
        let (mut identity, mut revocations) = (setup.identity.clone(), setup.revocations.clone());
        let first =
            Rules::of(cluster, is_encrypted, identity.current(), &revocations.borrow_and_update(), &Trust::default())?;
        let (sender, rules) = watch::channel(Arc::new(first));
        let log = Arc::clone(&setup.log);
        tokio::spawn(async move {
            loop {
                tokio::select! {
                    () = identity.changed() => {}
                    changed = revocations.changed() => if changed.is_err() {
                        return;
                    },
                }
                let former = Arc::clone(&sender.borrow());
                match Rules::of(
                    cluster,
                    is_encrypted,
                    identity.current(),
                    &revocations.borrow_and_update(),
                    &former.trust,
                ) {
                    Ok(next) => drop(sender.send_replace(Arc::new(next))),
                    // The previous certificate is used as long as it is valid.
                    Err(error) => {
                        log.line(Level::Warn, &format!("the etcd API cannot use the new certificate: {error}"));
                    }
                }
            }
        });
        let principals = Arc::clone(&setup.principals);
        Ok(Access { rules, principals, log: Arc::clone(&setup.log), failure_logged: Mutex::default() })
    }

    /// Logs why a client could not connect: clients show little of the reason, and retry for ever.
    pub fn log_failure(&self, error: &io::Error) {
        // A program that only checks whether the port is open is not a client.
        let is_port_check = matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset);
        let mut logged = self.failure_logged.lock().unwrap_or_else(PoisonError::into_inner);
        if !is_port_check && logged.is_none_or(|logged| logged.elapsed() >= FAILURE_QUIET_TIME) {
            *logged = Some(Instant::now());
            self.log.line(Level::Warn, &format!("a client could not connect to the etcd API: {error}"));
        }
    }

    /// The TLS settings for new connections; none when they are not encrypted.
    pub fn tls(&self) -> Option<TlsAcceptor> {
        self.rules.borrow().tls.clone()
    }

    /// The node's certificate with its key.
    pub fn identity(&self) -> Identity {
        self.rules.borrow().own.clone()
    }

    /// Checks a client by the certificates that it has shown.
    pub fn caller(&self, chain: Option<Chain>) -> Caller {
        let rules = Arc::clone(&self.rules.borrow());
        let chain = chain.unwrap_or_default();
        let certificate = chain.first().and_then(|der| CertificateFacts::of(der).ok());
        let right = rules.judge(certificate.as_ref().filter(|_| rules.trust.still_accepts(&chain)));
        let accepted = certificate.as_ref().filter(|_| right.is_some());
        let subject = accepted.map(|facts| &facts.name.subject);
        let principal = Some(Arc::new(self.principals.connect(subject, accepted)));
        let login = Login { credential: accepted.map_or(Credential::Nobody, login), principal };
        Caller { right, login, certificate, chain, rules }
    }

    /// Completes when the rights of this client have changed.
    pub async fn until_rights_change(&self, caller: &Caller) {
        let have_changed = |rules: &Arc<Rules>| {
            rules.judge(caller.certificate.as_ref().filter(|_| rules.trust.still_accepts(&caller.chain)))
                != caller.right
        };
        if self.rules.clone().wait_for(have_changed).await.is_err() {
            // The node ends, and other tasks handle that.
            core::future::pending().await
        }
    }
}

impl Rules {
    fn of(
        cluster: ClusterId,
        is_encrypted: bool,
        own: &Identity,
        revocations: &Revocations,
        former: &Trust,
    ) -> io::Result<Rules> {
        let tls = is_encrypted.then(|| tls_of_server(own, &PROTOCOLS)).transpose().map_err(io::Error::other)?;
        Ok(Rules {
            own: own.clone(),
            cluster,
            tls: tls.map(|config| TlsAcceptor::from(Arc::new(config))),
            authorities: own.authorities().iter().filter_map(|der| authority_hash(der).ok()).collect(),
            trust: former.next(own).map_err(io::Error::other)?,
            revocations: revocations.clone(),
            hosts: own.facts().hosts.clone(),
        })
    }

    fn judge(&self, certificate: Option<&CertificateFacts>) -> Option<Right> {
        if self.tls.is_none() {
            return Some(Right::Write);
        }
        let facts = certificate.filter(|facts| facts.name.cluster == self.cluster && !self.revocations.cover(facts))?;
        if !self.authorities.iter().any(|authority| facts.is_issued_by(authority)) {
            return None;
        }
        let Subject::Client { role, .. } = &facts.name.subject else { return None };
        [Right::Administer, Right::Write, Right::Read].into_iter().find(|right| role.may(*right))
    }
}

/// The login of a client that shows a certificate but no token. As with etcd, the name in the certificate is the name
/// of the user. An admin of the cluster logs in as `root`, and can so replace a lost password.
fn login(certificate: &CertificateFacts) -> Credential {
    match &certificate.name.subject {
        Subject::Client { role: ClientRole::Admin, .. } => Credential::Certificate { user: ROOT.into() },
        Subject::Client { name, .. } => Credential::Certificate { user: name.as_str().into() },
        _ => Credential::Nobody,
    }
}

impl Caller {
    /// # Errors
    /// A foreign web page may have sent this.
    pub fn check_sender<B>(&self, request: &Request<B>) -> Result<(), Suspicion> {
        let is_encrypted = self.rules.tls.is_some();
        let (method, uri, headers) = (request.method(), request.uri(), request.headers());
        Sent { method, uri, headers, is_encrypted }.check(&self.rules.hosts)
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::NodeId;
    use raftctl_transport::identity::Authority;

    use super::*;

    #[test]
    fn a_client_has_the_rights_of_its_certificate_until_it_is_revoked() {
        let cluster = ClusterId(7);
        let authority = Authority::create("demo", cluster).expect("it can be made");
        let node = authority.issue_node(NodeId(1), &["127.0.0.1".to_owned()]).expect("it can be issued");
        let client = |authority: &Authority, role| {
            authority.issue_client(role, "ann").expect("it can be issued").facts().clone()
        };
        let rules = |own: &Identity, revoked| {
            Rules::of(cluster, true, own, &Revocations(revoked), &Trust::default()).expect("it is good")
        };
        let now = rules(&node, Vec::new());
        let [admin, writer, reader] = ClientRole::ALL.map(|role| client(&authority, role));
        assert_eq!(now.judge(Some(&admin)), Some(Right::Administer));
        assert_eq!(now.judge(Some(&writer)), Some(Right::Write));
        assert_eq!(now.judge(Some(&reader)), Some(Right::Read));
        assert_eq!([now.judge(None), now.judge(Some(node.facts()))], [None, None], "nodes use QUIC");
        let user = |facts| match login(facts) {
            Credential::Certificate { user } => user.to_string(),
            other => format!("{other:?}"),
        };
        assert_eq!([user(&admin), user(&reader), user(node.facts())], ["root", "ann", "Nobody"]);
        assert_eq!(now.hosts, ["127.0.0.1", "localhost"]);

        let revoked = rules(&node, vec![("ann".to_owned(), writer.issued_s())]);
        assert_eq!(revoked.judge(Some(&writer)), None);
        let other = Authority::create("demo", cluster).expect("it can be made");
        assert_eq!(now.judge(Some(&client(&other, ClientRole::Admin))), None, "another authority has signed it");
        let plain = Rules::of(cluster, false, &node, &Revocations::default(), &Trust::default()).expect("it is good");
        assert_eq!(plain.judge(None), Some(Right::Write));
    }
}
