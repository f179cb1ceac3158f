//! Rights of clients of the etcd API. Without encryption, every program that the port accepts may read and write. With
//! TLS, each client shows a certificate, which is judged as over QUIC. If the operator allows it, a password is enough.

use std::io;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use hyper::Request;
use raftctl_diagnostic::Code;
use raftctl_etcd_protocol::Failure;
use raftctl_kv::api::Right;
use raftctl_kv::state_machine::users::ROOT;
use raftctl_node::{EtcdSetup, NO_CONNECTION, Port, Principals};
use raftctl_observe::Level;
use raftctl_system::sockets;
use raftctl_transport::budget::Budget;
use raftctl_transport::identity::{
    CertificateFacts, ClientRole, ClientRules, Holder, Identity, Rights, authority_hash,
};
use raftctl_transport::trust::{Chain, Trust};
use raftctl_transport::{Callers, ReportRefusal, tls_of_server};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;

use crate::browsers::{Sent, Suspicion};
use crate::logins::{Client, Credential, Login};

/// Protocols that clients may use over TLS.
const PROTOCOLS: [&[u8]; 2] = [b"h2", b"http/1.1"];

const NO_CERTIFICATE: &str = "it has no certificate, and `etcd_password_login` is not set";

/// Follows the node's certificate, the trusted authorities and the rules for clients.
pub struct Access {
    rules: watch::Receiver<Arc<Rules>>,
    /// The event loop sets these. `rules` follow a moment later.
    newest_client_rules: watch::Receiver<Arc<ClientRules>>,
    principals: Arc<Principals>,
    budget: Arc<Budget>,
    only_user: Option<u32>,
}

/// The certificate of a client, with the rules that have last admitted it and the rights that they gave it.
pub struct Certified {
    certificate: CertificateFacts,
    judged: Mutex<(Arc<ClientRules>, Holder)>,
}

/// The rules for clients, until the node's certificate or the configuration changes them.
pub struct Rules {
    /// This node's certificate and key. The key also signs login tokens.
    own: Identity,
    /// None when connections are not encrypted.
    tls: Option<TlsAcceptor>,
    authorities: Vec<[u8; 32]>,
    trust: Trust,
    clients: Arc<ClientRules>,
}

/// Why a client may use the port.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Admission {
    /// The port has no TLS, so it is on loopback.
    SameMachine,
    Certificate(Holder),
    /// Each of its calls needs a user.
    Password,
}

/// The client at the other end of a connection.
#[derive(Clone)]
pub struct Caller {
    /// Its highest right; none if it may do nothing.
    pub right: Option<Right>,
    /// Login of its calls without a token.
    pub login: Login,
    /// Whether one of its calls had a login token.
    pub has_used_token: Arc<AtomicBool>,
    admission: Option<Admission>,
    chain: Chain,
    rules: Arc<Rules>,
}

impl Access {
    /// Must be called inside a runtime.
    ///
    /// # Errors
    /// The node's certificate cannot be used.
    pub fn start(setup: &EtcdSetup) -> io::Result<Access> {
        let principals = Arc::clone(&setup.principals);
        let present_rules = setup.client_rules.clone();
        let report: ReportRefusal = Arc::new(move |holder, because, expired: Option<Box<CertificateFacts>>| {
            let rules = Arc::clone(&present_rules.borrow());
            principals.note_expired(expired.as_deref(), &rules);
            principals.refusals.note(Code::CertificateRefused, &holder, None, &because);
        });
        let report = setup.is_encrypted.then_some(report);
        let mut identity = setup.identity.clone();
        let mut client_rules = setup.client_rules.clone();
        let clients = Arc::clone(&client_rules.borrow_and_update());
        let first = Rules::of(identity.current(), clients, report.clone(), &Trust::default())?;
        let (sender, rules) = watch::channel(Arc::new(first));
        let log = Arc::clone(&setup.log);
        tokio::spawn(async move {
            loop {
                tokio::select! {
                    () = identity.changed() => {}
                    changed = client_rules.changed() => if changed.is_err() {
                        return;
                    },
                }
                let former = Arc::clone(&sender.borrow());
                let clients = Arc::clone(&client_rules.borrow_and_update());
                match Rules::of(identity.current(), clients, report.clone(), &former.trust) {
                    Ok(next) => drop(sender.send_replace(Arc::new(next))),
                    // The previous certificate is used as long as it is valid.
                    Err(error) => {
                        log.line(Level::Warn, &format!("the etcd API cannot use the new certificate: {error}"));
                    }
                }
            }
        });
        let (principals, budget) = (Arc::clone(&setup.principals), Arc::clone(&setup.budget));
        Ok(Access {
            rules,
            newest_client_rules: setup.client_rules.clone(),
            principals,
            budget,
            only_user: setup.only_user,
        })
    }

    /// Whether the user of this machine who has opened a connection may use the port. Logs a refusal.
    pub fn admits_owner(&self, stream: &TcpStream, address: IpAddr) -> bool {
        let Some(only_user) = self.only_user else { return true };
        let because = match stream.local_addr().and_then(|own| sockets::owner_of_peer(own, stream.peer_addr()?)) {
            Ok(Some(owner)) if owner == only_user || owner == 0 => return true,
            Ok(Some(owner)) => format!(
                "it runs as the user {owner}; to admit all users, give `cluster run` the option --etcd 127.0.0.1:0"
            ),
            // The client has gone.
            Ok(None) => return false,
            Err(error) if error.kind() == io::ErrorKind::NotConnected => return false,
            Err(error) => format!(
                "its user is unknown ({error}); to admit all users, give `cluster run` the option --etcd 127.0.0.1:0"
            ),
        };
        self.log_refusal("a client of the etcd API", address, &because);
        false
    }

    /// Logs why a client could not connect: clients show little of the reason, and retry for ever.
    pub fn log_failure(&self, address: IpAddr, error: &io::Error) {
        // A program that only checks whether the port is open is not a client.
        if matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset) {
            return;
        }
        let because = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
            Some(rustls::Error::NoCertificatesPresented) => NO_CERTIFICATE.to_owned(),
            Some(rustls::Error::InvalidMessage(_)) => {
                "it does not use TLS; its endpoint must begin with https://".to_owned()
            }
            // The verifier has logged the name and the reason. This text would have the time, so it would never repeat.
            Some(rustls::Error::InvalidCertificate(_) | rustls::Error::General(_)) => {
                "its certificate is not acceptable".to_owned()
            }
            _ => format!("the TLS handshake failed: {error}"),
        };
        self.log_refusal("a client of the etcd API", address, &because);
    }

    fn log_refusal(&self, who: &str, address: IpAddr, because: &str) {
        self.principals.refusals.note(Code::CertificateRefused, who, Some(address), because);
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
    pub fn caller(&self, chain: Chain, address: IpAddr) -> Caller {
        let rules = Arc::clone(&self.rules.borrow());
        let certificate = rules.certificate_in(&chain);
        let who = || {
            certificate.as_ref().map_or_else(|| "a client of the etcd API".to_owned(), CertificateFacts::holder_text)
        };
        let admission = rules.judge(&chain).inspect_err(|because| self.log_refusal(&who(), address, because)).ok();
        let holder = admission.as_ref().and_then(Admission::holder);
        let principal = self.principals.connect(
            holder.map(Holder::subject).as_ref(),
            holder.and_then(|holder| holder.rights.limit()),
            certificate.as_ref().filter(|_| holder.is_some()).map(|certificate| (certificate, Port::Etcd)),
            Some(address),
        );
        let needs_password = admission == Some(Admission::Password);
        static NEXT_CONNECTION: AtomicU64 = AtomicU64::new(NO_CONNECTION + 1);
        let connection = NEXT_CONNECTION.fetch_add(1, Ordering::Relaxed);
        let judged = holder.map(|holder| Mutex::new((Arc::clone(&rules.clients), holder.clone())));
        let certified = certificate.zip(judged).map(|(certificate, judged)| Certified { certificate, judged });
        let (account, principals) = (self.budget.account(&principal.name), Arc::clone(&self.principals));
        let stream_window_bytes = self.budget.capacity().stream_bytes();
        let first_waiting = tokio::sync::Semaphore::new(raftctl_memory::FIRST_CALLS);
        let link = principals.faults.isolation.link();
        link.note_certificate(&principal.name);
        let client = Client {
            connection,
            principal,
            account,
            stream_window_bytes,
            first_waiting,
            needs_password,
            certified,
            principals,
            link,
        };
        let login = Login::new(holder.map_or(Credential::Nobody, credential), Some(Arc::new(client)));
        Caller {
            right: admission.as_ref().map(Admission::right),
            login,
            has_used_token: Arc::default(),
            admission,
            chain,
            rules,
        }
    }

    /// False if the client has lost rights, so that `follow_rights` is about to end its connection.
    pub fn still_admits(&self, login: &Login) -> bool {
        let Some(certified) = login.client.as_ref().and_then(|client| client.certified.as_ref()) else { return true };
        let newest = self.newest_client_rules.borrow();
        let mut judged = certified.judged.lock().unwrap_or_else(PoisonError::into_inner);
        if !Arc::ptr_eq(&judged.0, &newest) {
            match newest.judge(&certified.certificate) {
                Ok(holder) if has_only_gained_keys(&judged.1, &holder) => *judged = (Arc::clone(&newest), holder),
                _ => return false,
            }
        }
        true
    }

    /// Checks a call that the role `root` guards while authentication is enabled. Without it, only the rights of a
    /// certificate can. A port without TLS does not tell its clients apart.
    ///
    /// # Errors
    /// The client has a certificate, and `is_enough` is false for its rights.
    pub fn require_without_users(
        &self,
        login: &Login,
        is_enough: fn(&Rights) -> bool,
        needed: &str,
    ) -> Result<(), Failure> {
        let Some(certified) = login.client.as_ref().and_then(|client| client.certified.as_ref()) else { return Ok(()) };
        let holder = self.newest_client_rules.borrow().judge(&certified.certificate);
        if holder.is_ok_and(|holder| is_enough(&holder.rights)) {
            return Ok(());
        }
        Err(login.refuse(Failure::DENIED, format_args!("while authentication is disabled, this needs {needed}")))
    }

    /// Gives the client the keys that it gains. Completes when its rights change in any other way: its streams were
    /// checked when they began, so the connection has to end.
    pub async fn follow_rights(&self, caller: &Caller) {
        let follow_rules = async {
            let mut rules = self.rules.clone();
            let mut present = caller.admission.clone();
            // The caller was judged by these rules a moment ago.
            if !Arc::ptr_eq(&rules.borrow_and_update(), &caller.rules) {
                rules.mark_changed();
            }
            while rules.changed().await.is_ok() {
                let next = rules.borrow_and_update().judge(&caller.chain).ok();
                if next != present {
                    let holders =
                        present.as_ref().and_then(Admission::holder).zip(next.as_ref().and_then(Admission::holder));
                    let Some((_, wider)) = holders.filter(|(before, after)| has_only_gained_keys(before, after)) else {
                        return;
                    };
                    caller.login.client.iter().for_each(|client| client.principal.set_prefixes(wider.rights.limit()));
                    present = next;
                }
            }
            // The node ends, and other tasks handle that.
            core::future::pending().await
        };
        tokio::select! {
            () = follow_rules => {}
            () = self.until_users_end(), if caller.login.needs_password() => {}
            () = self.until_rotation_ends(caller) => {}
        }
    }

    /// The hash of the oldest trusted CA. It changes when a rotation ends, and a stolen node may have signed any login
    /// token until then.
    pub fn oldest_authority(&self) -> Option<[u8; 32]> {
        self.rules.borrow().authorities.last().copied()
    }

    /// Completes when `oldest_authority` has changed since the client connected, if its open calls may rest on a token.
    /// Every TLS client must connect again, too, so that an outdated `ca.pem` fails now and not weeks later. A certificate
    /// of the new CA proves nothing, because many programs read their certificate again, but not their CA.
    async fn until_rotation_ends(&self, caller: &Caller) {
        let mut rules = self.rules.clone();
        let uses_token = || caller.login.needs_password() || caller.has_used_token.load(Ordering::SeqCst);
        if rules
            .wait_for(|rules| {
                rules.authorities.last() != caller.rules.authorities.last() && (rules.tls.is_some() || uses_token())
            })
            .await
            .is_err()
        {
            // The node ends, and other tasks handle that.
            core::future::pending::<()>().await;
        }
    }

    /// Completes when authentication is disabled, after it was enabled.
    async fn until_users_end(&self) {
        let mut users = self.principals.users();
        for wanted in [true, false] {
            users.wait_for(|users| users.is_some() == wanted).await.expect("this holds the sender");
        }
    }
}

impl Rules {
    /// `report` is none for a port without TLS.
    fn of(
        own: &Identity,
        clients: Arc<ClientRules>,
        report: Option<ReportRefusal>,
        former: &Trust,
    ) -> io::Result<Rules> {
        let other_cas = &clients.other_cas();
        let may_be_anonymous = clients.declarations.etcd_password_login;
        let callers = |report| Callers { other_cas: other_cas.clone(), may_be_anonymous, report: Some(report) };
        let tls = report.map(|report| tls_of_server(own, &PROTOCOLS, callers(report))).transpose();
        Ok(Rules {
            own: own.clone(),
            tls: tls.map_err(io::Error::other)?.map(|config| TlsAcceptor::from(Arc::new(config))),
            authorities: own.authorities().iter().filter_map(|der| authority_hash(der).ok()).collect(),
            trust: former.next(own, other_cas).map_err(io::Error::other)?,
            clients,
        })
    }

    fn certificate_in(&self, chain: &Chain) -> Option<CertificateFacts> {
        CertificateFacts::of_caller(chain, self.own.cluster()).ok()?
    }

    /// Judges a chain that a handshake has accepted. The error is the reason for the log.
    fn judge(&self, chain: &Chain) -> Result<Admission, String> {
        if self.tls.is_none() {
            return Ok(Admission::SameMachine);
        }
        if chain.is_empty() {
            let is_allowed = self.clients.declarations.etcd_password_login;
            return is_allowed.then_some(Admission::Password).ok_or_else(|| NO_CERTIFICATE.to_owned());
        }
        let facts = self.certificate_in(chain).ok_or("its certificate cannot be read")?;
        let has_authority = facts.external.is_some() || self.authorities.iter().any(|hash| facts.is_issued_by(hash));
        let is_own = facts.name.cluster == self.own.cluster() && has_authority;
        let is_of_predecessor = self.clients.predecessor(facts.name.cluster).is_some();
        if !(is_own || is_of_predecessor) || !self.trust.still_accepts(chain) {
            return Err("the CA of its certificate is not trusted".to_owned());
        }
        self.clients.judge(&facts).map(Admission::Certificate).map_err(|refusal| refusal.to_string())
    }
}

impl Admission {
    fn holder(&self) -> Option<&Holder> {
        if let Admission::Certificate(holder) = self { Some(holder) } else { None }
    }

    fn right(&self) -> Right {
        self.holder().map_or(Right::Write, |holder| holder.rights.role.highest_right())
    }
}

fn has_only_gained_keys(before: &Holder, after: &Holder) -> bool {
    let keeps_backups = !before.rights.backups || after.rights.backups;
    before.subject() == after.subject() && keeps_backups && before.rights.keys_beyond(&after.rights).is_none()
}

/// The login of a client that shows a certificate but no token. As with etcd, the name of the client is the name of the
/// user. An admin of the cluster logs in as `root`, and can so replace a lost password.
fn credential(holder: &Holder) -> Credential {
    let user = if holder.rights.role == ClientRole::Admin { ROOT } else { &holder.name };
    Credential::Certificate { user: user.into() }
}

impl Caller {
    /// # Errors
    /// The role of the client does not have this right.
    pub fn require(&self, needed: Right) -> Result<Right, Failure> {
        let denied = Failure::DENIED;
        match self.right {
            Some(right) if right >= needed => Ok(right),
            Some(_) => Err(self.login.refuse(denied, format_args!("its role is not allowed to {needed}"))),
            // The log has the reason since the client connected.
            None => Err(denied),
        }
    }

    /// # Errors
    /// A foreign web page may have sent this.
    pub fn check_sender<B>(&self, request: &Request<B>) -> Result<(), Suspicion> {
        let is_encrypted = self.rules.tls.is_some();
        let (method, uri, headers) = (request.method(), request.uri(), request.headers());
        Sent { method, uri, headers, is_encrypted }.check(&self.rules.own.facts().hosts)
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, NodeId};
    use raftctl_transport::identity::{Authority, Revocations, read_certificates};

    use super::*;

    fn chain_of(identity: &Identity) -> Chain {
        let directory = tempfile::tempdir().unwrap();
        identity.save(directory.path()).unwrap();
        read_certificates(&directory.path().join("cert.pem")).unwrap()
    }

    #[test]
    fn a_client_has_the_rights_of_its_certificate_until_it_is_revoked() {
        let authority = Authority::create("demo", ClusterId(7)).unwrap();
        let node = authority.issue_node(NodeId(1), &["127.0.0.1".to_owned()]).unwrap();
        let client = |authority: &Authority, role| chain_of(&authority.issue_client(role, "ann").unwrap());
        let encrypted = |clients: ClientRules| {
            Rules::of(&node, Arc::new(clients), Some(Arc::new(|_, _, _| {})), &Trust::default()).unwrap()
        };
        let right = |rules: &Rules, chain: &Chain| rules.judge(chain).ok().map(|admission| admission.right());
        let usual = encrypted(ClientRules::default());
        let [admin, writer, reader] = ClientRole::ALL.map(|role| client(&authority, role));
        assert_eq!(right(&usual, &admin), Some(Right::Administer));
        assert_eq!(right(&usual, &writer), Some(Right::Write));
        assert_eq!(right(&usual, &reader), Some(Right::Read));
        assert_eq!(right(&usual, &Chain::new()), None);
        assert_eq!(right(&usual, &chain_of(&node)), None, "nodes use QUIC");
        let user = |chain| credential(usual.judge(chain).unwrap().holder().unwrap());
        assert_eq!(
            [user(&admin), user(&reader)],
            ["root", "ann"].map(|user| Credential::Certificate { user: user.into() })
        );

        let mut changed =
            ClientRules { revocations: Revocations(vec![("ann".to_owned(), i64::MAX)]), ..ClientRules::default() };
        changed.declarations.etcd_password_login = true;
        let changed = encrypted(changed);
        assert_eq!(right(&changed, &writer), None, "a refused certificate does not fall back to a password");
        assert_eq!(changed.judge(&Chain::new()), Ok(Admission::Password));
        let other = Authority::create("demo", ClusterId(7)).unwrap();
        assert_eq!(right(&usual, &client(&other, ClientRole::Admin)), None, "another authority has signed it");
        let plain = Rules::of(&node, Arc::default(), None, &Trust::default()).unwrap();
        assert_eq!(right(&plain, &Chain::new()), Some(Right::Write));
    }
}
