//! The authenticated client behind a connection. All protocols use it to check prefixes, to name the author of a write,
//! and to count the load.

use core::sync::atomic::{AtomicBool, Ordering};
use std::net::IpAddr;
use std::sync::{Arc, OnceLock, PoisonError, RwLock, RwLockReadGuard};

use bytes::BytesMut;
use raftctl_kv::api::Refused;
use raftctl_kv::api::clients::KnownClient;
use raftctl_kv::codec::entry::{append_author, append_prefixes};
use raftctl_kv::state_machine::{
    Access, ENTRY_VERSION_OF_AUTHORS, Leases, Need, Prefixes, StateMachine, Users, Verdict,
};
use raftctl_observe::RefusalLog;
use raftctl_observe::client_meter::{ClientMeter, LoadCounter};
use raftctl_replica::shares::IdentityId;
use raftctl_transport::identity::{CertificateFacts, ClientRole, ClientRules, Subject};
use tokio::sync::watch;

use crate::client_faults::ClientFaults;
use crate::gate::Gate;
use crate::known_clients::ClientList;

/// The name of all etcd clients without a certificate. No certificate can have it.
const ANONYMOUS: &str = "(anonymous)";

/// Number of bytes of a refused key that messages show.
const SHOWN_KEY_BYTES_MAX: usize = 128;

/// What the event loop and the etcd service share about clients.
pub struct Principals {
    pub meter: ClientMeter,
    pub gate: Arc<Gate>,
    pub refusals: RefusalLog,
    pub faults: ClientFaults,
    pub(crate) list: ClientList,
    has_authors: AtomicBool,
    /// The users of the etcd API; none while its authentication is disabled.
    users: watch::Sender<Option<Arc<Users>>>,
}

/// Where a client has connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Port {
    /// raftctl's own protocol, over QUIC or TCP.
    Native,
    Etcd,
}

#[derive(Debug)]
pub struct Principal {
    /// The name in its certificate, or `node/3` for a node.
    pub name: String,
    /// None for a client in the process of the node.
    pub address: Option<IpAddr>,
    /// Whether it is a client without the role admin, so that an etcd user with its name limits it.
    may_have_user: bool,
    /// They change with the declaration of the client.
    prefixes: RwLock<Option<Prefixes>>,
    pub load: Arc<LoadCounter>,
    /// Its certificate at the time of the handshake.
    certificate: Option<(Box<KnownClient>, Port)>,
    /// Keeps that certificate in the list of clients while the connection is open.
    in_use: OnceLock<Arc<KnownClient>>,
}

impl Principals {
    pub(crate) fn new(list: ClientList, refusals: RefusalLog, faults: ClientFaults) -> Principals {
        Principals {
            gate: Gate::new(),
            meter: ClientMeter::default(),
            refusals,
            faults,
            list,
            has_authors: AtomicBool::new(false),
            users: watch::Sender::new(None),
        }
    }

    /// Notes a new connection, whose certificate the caller has verified. `subject` and `prefixes` are those that
    /// `ClientRules` give it.
    pub fn connect(
        &self,
        subject: Option<&Subject>,
        prefixes: Option<Prefixes>,
        certificate: Option<(&CertificateFacts, Port)>,
        address: Option<IpAddr>,
    ) -> Principal {
        let name = match subject {
            Some(Subject::Client { name, .. }) => name.clone(),
            Some(node) => node.path(),
            None => ANONYMOUS.to_owned(),
        };
        let certificate =
            certificate.and_then(|(facts, port)| Some((Box::new(self.list.note_connected(facts, &name, port)?), port)));
        let may_have_user = matches!(subject, Some(Subject::Client { role, .. }) if *role != ClientRole::Admin);
        let principal = Principal {
            address,
            may_have_user,
            certificate,
            ..Principal::new(self.meter.counter(&name), name, prefixes)
        };
        if matches!(principal.certificate, Some((_, Port::Native))) {
            self.note_use(&principal);
        }
        principal
    }

    /// From now on, the connection keeps its certificate in use. That of an etcd client does so from its first request on,
    /// because gRPC for Node.js can leave an unused connection open for good after its client was closed.
    pub fn note_use(&self, principal: &Principal) {
        if let Some((client, port)) = &principal.certificate {
            principal.in_use.get_or_init(|| self.list.hold(client, *port));
        }
    }

    /// Notes the expired certificate of a refused handshake. Its client still depends on it, unless the rules refuse it, too.
    pub fn note_expired(&self, certificate: Option<&CertificateFacts>, client_rules: &ClientRules) {
        if let Some(certificate) = certificate
            && let Ok(holder) = client_rules.judge(certificate)
        {
            self.list.note_attempt(certificate, &holder.name);
        }
    }

    /// The users of the etcd API, with every later change; none while its authentication is disabled. They are never
    /// older than a state that this node has handed out.
    pub fn users(&self) -> watch::Receiver<Option<Arc<Users>>> {
        self.users.subscribe()
    }

    pub(crate) fn note_users(&self, users: Option<&Arc<Users>>) {
        // The state cannot change users in place while this shares them.
        let is_same = self.users.borrow().as_ref().map(Arc::as_ptr) == users.map(Arc::as_ptr);
        if !is_same {
            self.users.send_replace(users.cloned());
        }
    }

    /// Whether the newest configuration lets writes name their authors.
    pub fn has_authors(&self) -> bool {
        self.has_authors.load(Ordering::Relaxed)
    }

    pub(crate) fn note_entry_version(&self, entry_version: u16) {
        self.has_authors.store(entry_version >= ENTRY_VERSION_OF_AUTHORS, Ordering::Relaxed);
    }
}

impl Principal {
    pub(crate) fn new(load: Arc<LoadCounter>, name: String, prefixes: Option<Prefixes>) -> Principal {
        Principal {
            name,
            address: None,
            may_have_user: false,
            prefixes: RwLock::new(prefixes),
            load,
            certificate: None,
            in_use: OnceLock::new(),
        }
    }

    /// This principal for the connection of `former`, whose rights have changed.
    pub(crate) fn continuing(self, former: &Principal) -> Principal {
        Principal { in_use: former.in_use.clone(), ..self }
    }

    pub(crate) fn identity(&self) -> IdentityId {
        IdentityId(self.load.number())
    }

    /// The name of the etcd user that limits it on the native port, should that user exist.
    pub(crate) fn user(&self) -> Option<&str> {
        self.may_have_user.then_some(&self.name)
    }

    /// That user, if it may not read all keys in this state.
    pub(crate) fn limiting_user(&self, state: &StateMachine) -> Option<&str> {
        self.user().filter(|name| hides_keys(state, name))
    }

    /// None if the client may use all keys.
    pub fn prefixes(&self) -> Option<Prefixes> {
        self.limit().clone()
    }

    /// As `prefixes`, without a copy.
    pub(crate) fn limit(&self) -> RwLockReadGuard<'_, Option<Prefixes>> {
        self.prefixes.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn is_limited(&self) -> bool {
        self.limit().is_some()
    }

    pub fn set_prefixes(&self, prefixes: Option<Prefixes>) {
        *self.prefixes.write().unwrap_or_else(PoisonError::into_inner) = prefixes;
    }

    /// Checks a request against the prefixes, as `Prefixes::decide` does. Only a limited identity calls `needs`.
    ///
    /// # Errors
    /// The prefixes do not allow the request.
    pub fn permit(&self, needs: impl FnOnce() -> Vec<Need>, leases: Option<&Leases>) -> Result<Verdict, Refused> {
        let limit = self.limit();
        let Some(prefixes) = &*limit else { return Ok(Verdict::Allowed) };
        let needs = needs();
        let verdict = prefixes.decide(&needs, leases);
        if verdict == Verdict::Denied { Err(self.outside_prefixes(prefixes, &needs, leases)) } else { Ok(verdict) }
    }

    /// The refusal of a request that the prefixes do not allow.
    pub(crate) fn outside_prefixes(&self, prefixes: &Prefixes, needs: &[Need], leases: Option<&Leases>) -> Refused {
        let is_denied = |need: &&Need| prefixes.decide(core::slice::from_ref(*need), leases) == Verdict::Denied;
        let wanted = needs.iter().find(is_denied).map(wanted_text).unwrap_or_default();
        let has_star = prefixes.to_vec().iter().any(|prefix| prefix.contains('*'));
        let hint = if has_star { "; a `*` in a prefix is not a wildcard" } else { "" };
        Refused::Denied {
            because: format!("{} is limited to keys that begin with {prefixes}{wanted}{hint}", self.name).into(),
        }
    }

    /// Adds the author to a write with this verdict, and the prefixes if the replicas must judge it again.
    pub fn append_to(&self, command: &mut BytesMut, verdict: Verdict) {
        append_author(&self.name, command);
        if verdict != Verdict::Allowed
            && let Some(prefixes) = self.prefixes()
        {
            append_prefixes(&prefixes, command);
        }
    }
}

/// Whether an etcd user of this name may not read all keys.
pub(crate) fn hides_keys(state: &StateMachine, user: &str) -> bool {
    state.users_limiting(user).is_some() && !state.user_allows(user, &Need::to_read_all())
}

/// Why a request is refused that has a need which this etcd user lacks.
pub(crate) fn beyond_user(user: &str, need: &Need) -> String {
    let action = match need {
        Need::Keys(Access::Read, _) | Need::Lease(Access::Read, _) => "read",
        _ => "write",
    };
    format!("{user} may {action} only what the roles of its etcd user allow{}", wanted_text(need))
}

/// The end of a refusal, which names the keys. Libraries add prefixes of their own, so users may not know them.
fn wanted_text(need: &Need) -> String {
    let shown = |key: &[u8]| {
        let cut = if key.len() > SHOWN_KEY_BYTES_MAX { "..." } else { "" };
        format!("\"{}{cut}\"", key[..key.len().min(SHOWN_KEY_BYTES_MAX)].escape_ascii())
    };
    match need {
        Need::Keys(_, keys) if keys.is_one() => format!(", but asked for {}", shown(&keys.key)),
        Need::Keys(_, keys) if keys.key.iter().all(|byte| *byte == 0) && keys.range_end == [0] => {
            ", but asked for all keys".to_owned()
        }
        Need::Keys(_, keys) => {
            format!(", but asked for the range from {} to {}", shown(&keys.key), shown(&keys.range_end))
        }
        Need::Lease(..) | Need::Renewal(_) => ", but asked for a lease that has other keys".to_owned(),
        _ => String::new(),
    }
}
