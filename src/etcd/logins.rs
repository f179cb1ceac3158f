//! Logins of programs: the user who makes a call, by the token in the call or by the certificate of the connection.
//!
//! A member that has checked a password signs a token with the key of its own certificate. Every member accepts the
//! token, also after the one that signed it has died, and nothing secret is in the replicated state. As with etcd, a
//! member refuses a token that it has not seen for five minutes. A token also ends when the password changes, when the
//! user is deleted, and with `auth disable`.

use core::fmt::Display;
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hyper::HeaderMap;
use prost::Message;
use raftctl_diagnostic::Code;
use raftctl_etcd_protocol::{Failure, NeededUser};
use raftctl_kv::api::{Consistency, Refused};
use raftctl_kv::state_machine::users::ROOT;
use raftctl_kv::state_machine::{Leases, Need, Users, UsersError, Verdict};
use raftctl_node::{NO_CONNECTION, Pass, Principal, Principals, Work};
use raftctl_observe::client_meter::LoadCounter;
use raftctl_raft::{Index, NodeId};
use raftctl_transport::budget::Account;
use raftctl_transport::identity::{Identity, Signature, Subject};
use raftctl_transport::isolation::ClientLink;
use ring::digest::{SHA256, digest};
use tokio::time::timeout;

use crate::access::{Caller, Certified};
use crate::http::header;
use crate::login_queue::Place;
use crate::service::{CALL_TIME_MAX, Service};

/// Time without a call after which a token ends, as in etcd.
const IDLE_TIME_MAX: Duration = Duration::from_secs(300);

/// Maximum number of tokens whose last use a member remembers. Any others end five minutes after they were given.
const TOKENS_MAX: usize = 32 * 1024;

/// Beginning of what is signed for a token.
const PURPOSE: &[u8] = b"raftctl login of a program\0";

/// Headers that carry a token: that of gRPC, and that of JSON.
const HEADERS: [&str; 2] = ["token", "authorization"];

/// The only methods that a client without a certificate may call before it has logged in. Patroni first asks for the
/// members, and then logs in at one of them.
pub const AUTHENTICATE: &str = "etcdserverpb.Auth/Authenticate";
const MEMBER_LIST: &str = "etcdserverpb.Cluster/MemberList";

/// Largest request for a login, in bytes. Anybody who reaches the port may send one.
const LOGIN_BYTES_MAX: usize = 16 * 1024;

const AUTHENTICATION_OFF: &str = "it has no certificate, and a password is enough only after `etcdctl auth enable`";

/// Who makes a call. Both the permissions of the user and the prefixes of the certificate must allow it.
#[derive(Clone)]
pub struct Login {
    pub credential: Credential,
    /// None for the node itself.
    pub client: Option<Arc<Client>>,
    /// For a call that shows a password: its place among those that wait.
    pub place: Option<Arc<Place>>,
    /// Whether the node makes the call by itself, so that no client waits for its reply.
    pub is_of_node: bool,
}

/// The client of a connection.
pub struct Client {
    /// A number that no other connection has.
    pub connection: u64,
    pub principal: Principal,
    pub account: Account,
    /// Bytes of one request that it may send before the node reads them.
    pub stream_window_bytes: u32,
    /// Places for its first few requests that wait for memory.
    pub first_waiting: tokio::sync::Semaphore,
    /// Whether it has no certificate, so that only a user gives it any right.
    pub needs_password: bool,
    pub certified: Option<Certified>,
    pub principals: Arc<Principals>,
    pub link: Arc<ClientLink>,
}

/// The proof that a program is a user of the etcd API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Credential {
    Nobody,
    /// The user whose password the program has shown. It was right in the state at this index.
    Password {
        user: Arc<str>,
        at: Index,
    },
    /// The holder of a certificate with this name.
    Certificate {
        user: Arc<str>,
    },
    InvalidToken,
}

impl Login {
    pub fn new(credential: Credential, client: Option<Arc<Client>>) -> Login {
        Login { credential, client, place: None, is_of_node: false }
    }

    /// The login for calls that this node makes for programs whose rights it has checked.
    pub fn of_node() -> Login {
        Login { is_of_node: true, ..Login::new(Credential::Certificate { user: ROOT.into() }, None) }
    }

    pub fn principal(&self) -> Option<&Principal> {
        self.client.as_ref().map(|client| &client.principal)
    }

    pub fn connection(&self) -> u64 {
        self.client.as_ref().map_or(NO_CONNECTION, |client| client.connection)
    }

    /// Adds to the load of the client.
    pub fn count(&self, requests: usize, writes: usize, written_bytes: usize) {
        if let Some(principal) = self.principal() {
            principal.load.count_requests(requests as u64);
            principal.load.count_writes(writes as u64, written_bytes);
        }
    }

    /// Changes the counters of the client, unless this is the node itself.
    pub fn meter(&self, count: impl FnOnce(&LoadCounter)) {
        if let Some(principal) = self.principal() {
            count(&principal.load);
        }
    }

    /// Waits until the fair share of the client has room for this work.
    pub async fn turn(&self, work: Work) -> Pass {
        match &self.client {
            Some(client) => client.principals.gate.enter(&client.principal, work).await,
            None => Pass::default(),
        }
    }

    /// As `ClientLink::pass_as`.
    pub async fn pass_as(&self, user: &Arc<str>) {
        if let Some(client) = &self.client {
            client.link.pass_as(user).await;
        }
    }

    /// Breaks the connection if the reply to this write has to be lost.
    #[cold]
    pub fn lose_reply(&self, index: Index) {
        let Some(Client { principal, principals, link, .. }) = self.client.as_deref() else { return };
        let user =
            if let Credential::Password { user, .. } = &self.credential { user } else { principal.name.as_str() };
        if !self.is_of_node && principals.faults.lose_reply(&[&principal.name, user], index) {
            link.break_off();
        }
    }

    pub fn is_limited(&self) -> bool {
        self.principal().is_some_and(Principal::is_limited)
    }

    pub fn needs_password(&self) -> bool {
        self.client.as_ref().is_some_and(|client| client.needs_password)
    }

    /// The largest request of this call, if the usual limit is `usual_bytes`.
    pub fn request_bytes_max(&self, usual_bytes: usize) -> usize {
        if self.place.is_some() { LOGIN_BYTES_MAX } else { usual_bytes }
    }

    /// Logs why a call is refused, and returns its failure. Clients compare the text of that, so it cannot have the reason.
    pub fn refuse(&self, failure: Failure, because: impl Display) -> Failure {
        if let Some(Client { principal, principals, .. }) = self.client.as_deref() {
            let who = match &self.credential {
                Credential::Password { user, .. } => format!("an etcd request of {} as user {user:?}", principal.name),
                _ => format!("an etcd request of {}", principal.name),
            };
            let because = because.to_string();
            principal.load.count_refusal(Some(&because));
            principals.refusals.note(Code::PermissionDenied, &who, principal.address, &because);
        }
        failure
    }

    /// The failure of a call that the users and roles of the etcd API do not allow.
    pub fn refuse_user(&self, error: UsersError) -> Failure {
        let failure = Failure::of_users(error);
        if failure == Failure::DENIED {
            self.refuse(failure, "the roles of its etcd user do not allow it")
        } else {
            failure
        }
    }

    /// As `Principal::permit`.
    ///
    /// # Errors
    /// The prefixes of the client do not allow the call.
    pub fn permit(&self, needs: impl FnOnce() -> Vec<Need>, leases: Option<&Leases>) -> Result<Verdict, Failure> {
        let Some(principal) = self.principal() else { return Ok(Verdict::Allowed) };
        principal.permit(needs, leases).map_err(|refused| match refused {
            Refused::Denied { because } => self.refuse(Failure::DENIED, because),
            _ => Failure::DENIED,
        })
    }

    /// The user who makes the call; none if authentication is not enabled, and `users` is none.
    ///
    /// # Errors
    /// A user is needed, and nobody has logged in, or the login has ended. Or the client has nothing but a password, and
    /// authentication is not enabled.
    pub fn user(&self, users: Option<&Users>) -> Result<Option<&str>, Failure> {
        let Some(users) = users else {
            return if self.needs_password() {
                Err(self.refuse(Failure::DENIED, AUTHENTICATION_OFF))
            } else {
                Ok(None)
            };
        };
        match &self.credential {
            Credential::Nobody => Err(self.refuse(Failure::NO_USER_NAME, "it has not logged in")),
            Credential::Certificate { user } => Ok(Some(user)),
            Credential::Password { user, at } if users.is_logged_in(user, at.0) => Ok(Some(user)),
            // Clients log in again when they get this, so it is not logged.
            Credential::Password { .. } | Credential::InvalidToken => Err(Failure::INVALID_TOKEN),
        }
    }

    /// Runs `check` for the user who makes the call, if authentication is enabled.
    ///
    /// # Errors
    /// As `user`, or the check has failed.
    pub fn permit_user(
        &self,
        users: Option<&Users>,
        check: impl FnOnce(&Users, &str) -> Result<(), UsersError>,
    ) -> Result<(), Failure> {
        let Some((users, user)) = users.zip(self.user(users)?) else { return Ok(()) };
        check(users, user).map_err(|error| self.refuse_user(error))
    }
}

/// A token before it is written as text.
#[derive(Clone, PartialEq, prost::Message)]
struct TokenMessage {
    /// A `ClaimMessage`.
    #[prost(bytes = "vec", tag = "1")]
    claim: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    signature: Vec<u8>,
    #[prost(bytes = "vec", tag = "3")]
    certificate: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ClaimMessage {
    #[prost(string, tag = "1")]
    user: String,
    /// Index of the state in which the password was right.
    #[prost(uint64, tag = "2")]
    at: u64,
    /// Seconds since 1970.
    #[prost(uint64, tag = "3")]
    given_s: u64,
}

/// Writes a token, signed by this node.
fn write_token(own: &Identity, user: &str, at: Index, now_s: u64) -> Result<String, rustls::Error> {
    let claim = ClaimMessage { user: user.to_owned(), at: at.0, given_s: now_s }.encode_to_vec();
    let Signature { bytes, certificate } = own.sign(&[PURPOSE, &claim].concat())?;
    Ok(URL_SAFE_NO_PAD.encode(TokenMessage { claim, signature: bytes, certificate }.encode_to_vec()))
}

/// Reads a token of any member: the node that has signed it, the user, and the index. None if it has ended or was never
/// given.
fn read_token(own: &Identity, text: &str, now_s: u64) -> Option<(NodeId, Arc<str>, Index)> {
    let TokenMessage { claim, signature, certificate } =
        TokenMessage::decode(&URL_SAFE_NO_PAD.decode(text).ok()?[..]).ok()?;
    let author = own.author(&[PURPOSE, &claim].concat(), &Signature { bytes: signature, certificate });
    let Some(Subject::Node(node)) = author else { return None };
    let ClaimMessage { user, at, given_s } = ClaimMessage::decode(&claim[..]).ok()?;
    (now_s.saturating_sub(given_s) < IDLE_TIME_MAX.as_secs()).then(|| (node, user.into(), Index(at)))
}

/// Tokens that this member has seen.
#[derive(Default)]
pub struct Logins {
    /// By the hash of their text and of the oldest trusted CA.
    seen: Mutex<BTreeMap<[u8; 32], Seen>>,
}

struct Seen {
    login: Credential,
    last_used: Instant,
}

impl Logins {
    /// The login of a token that was used before and has not ended.
    fn find(&self, token: &[u8; 32], now: Instant) -> Option<Credential> {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let found = seen.get_mut(token).filter(|found| now.duration_since(found.last_used) < IDLE_TIME_MAX)?;
        found.last_used = now;
        Some(found.login.clone())
    }

    fn remember(&self, token: [u8; 32], login: Credential, now: Instant) {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        if seen.len() >= TOKENS_MAX {
            seen.retain(|_, old| now.duration_since(old.last_used) < IDLE_TIME_MAX);
        }
        if seen.len() < TOKENS_MAX {
            seen.insert(token, Seen { login, last_used: now });
        }
    }
}

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

impl Service {
    /// Creates a token for a program that has shown a user's password. It was right in the state at this index.
    ///
    /// # Errors
    /// The node's certificate cannot be used.
    pub fn give_token(&self, user: &str, at: Index) -> Result<String, Failure> {
        write_token(&self.access.identity(), user, at, now_s()).map_err(|_| Failure::STOPPED)
    }

    /// The login for a call of the method `path` with these headers. `Login::user` then compares it with the users in the
    /// state that the call sees.
    ///
    /// # Errors
    /// The client has no certificate and is not logged in, or too many logins wait.
    pub async fn login(&self, path: &str, headers: &HeaderMap, caller: &Caller) -> Result<Login, Failure> {
        let mut login = caller.login.clone();
        if let Some(token) = HEADERS.iter().find_map(|name| header(headers, name)) {
            caller.has_used_token.store(true, Ordering::SeqCst);
            let token = token.to_str().unwrap_or_default();
            let credential = self.login_of(token.strip_prefix("Bearer ").unwrap_or(token)).await;
            login.credential = credential.unwrap_or(Credential::InvalidToken);
            if let Credential::Password { user, .. } = &login.credential {
                login.pass_as(user).await;
            }
        }
        if path == AUTHENTICATE {
            let address = login.principal().and_then(|principal| principal.address);
            let is_full = || login.refuse(Failure::TOO_MANY, "too many logins are waiting");
            login.place = Some(Arc::new(self.login_queue.enter(address).ok_or_else(is_full)?));
        } else if login.needs_password() {
            // Some calls need no user, because a certificate is enough for them.
            // The call has no memory yet for what its client sends meanwhile.
            let _pause = self.account(&login).pause_reading();
            let checked = timeout(CALL_TIME_MAX, self.check_password_client(path, &login));
            Box::pin(checked).await.unwrap_or(Err(Failure::TIMED_OUT))?;
        }
        Ok(login)
    }

    async fn check_password_client(&self, path: &str, login: &Login) -> Result<(), Failure> {
        if path == MEMBER_LIST && self.position(true).await?.users.is_some() {
            return Ok(());
        }
        self.check_user(NeededUser::Any, login).await
    }

    async fn login_of(&self, token: &str) -> Option<Credential> {
        // After a CA rotation, the signature of a token is verified again.
        let key = [&self.access.oldest_authority().unwrap_or_default()[..], token.as_bytes()].concat();
        let hash = digest(&SHA256, &key).as_ref().try_into().expect("SHA-256 has 32 bytes");
        if let Some(login) = self.logins.find(&hash, Instant::now()) {
            return Some(login);
        }
        let (node, user, at) = read_token(&self.access.identity(), token, now_s())?;
        let members = self.turn.config(Consistency::Stale).await.ok()?.content;
        if !members.is_member(node) {
            return None;
        }
        // This node may not have applied the entry at `at` yet, so its reads wait for it.
        self.reads.note_written(at);
        let login = Credential::Password { user, at };
        self.logins.remember(hash, login.clone(), Instant::now());
        Some(login)
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::ClusterId;
    use raftctl_transport::identity::Authority;

    use super::*;

    /// Attack: a program without a user, with a wrong password, or with a forged or foreign token, where users are
    /// needed.
    #[test]
    fn each_member_accepts_a_token_for_five_minutes_and_no_changed_token() {
        let authority = Authority::create("demo", ClusterId(7)).expect("it can be made");
        let node = |id| authority.issue_node(NodeId(id), &["127.0.0.1".to_owned()]).expect("it can be issued");
        let (one, two) = (node(1), node(2));
        let token = write_token(&one, "ann", Index(9), 1_000).expect("it can sign");
        let expected = Some((NodeId(1), Arc::from("ann"), Index(9)));
        for now_s in [900, 1_000, 1_299] {
            assert_eq!(read_token(&two, &token, now_s), expected);
        }
        assert_eq!(read_token(&two, &token, 1_300), None);
        for at in 0..token.len() {
            let mut changed = token.clone().into_bytes();
            changed[at] = if changed[at] == b'A' { b'B' } else { b'A' };
            let changed = String::from_utf8(changed).expect("it is ASCII");
            assert_eq!(read_token(&two, &changed, 1_000), None, "a token with another character at {at} is refused");
        }
        let client = authority.issue_client(raftctl_transport::identity::ClientRole::Admin, "ann");
        let forged = write_token(&client.expect("it can be issued"), "root", Index(9), 1_000).expect("it can sign");
        assert_eq!(read_token(&two, &forged, 1_000), None, "only nodes give tokens");
    }

    #[test]
    fn a_token_that_is_used_does_not_expire() {
        let (logins, began) = (Logins::default(), Instant::now());
        let at = |minutes: u64| began + Duration::from_secs(60 * minutes);
        logins.remember([1; 32], Login::of_node().credential, at(0));
        for minutes in [4, 8, 12] {
            assert_eq!(logins.find(&[1; 32], at(minutes)), Some(Login::of_node().credential));
        }
        assert_eq!([logins.find(&[1; 32], at(17)), logins.find(&[2; 32], at(0))], [None, None]);
    }
}
