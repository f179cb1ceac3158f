//! Logins of programs: the user who makes a call, by the token in the call or by the certificate of the connection.
//!
//! A member that has checked a password signs a token with the key of its own certificate. Every member accepts the
//! token, also after the one that signed it has died, and nothing secret is in the replicated state. As with etcd, a
//! member refuses a token that it has not seen for five minutes. A token also ends when the password changes, when the
//! user is deleted, and with `auth disable`.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hyper::HeaderMap;
use prost::Message;
use raftctl_etcd_protocol::Failure;
use raftctl_kv::api::Consistency;
use raftctl_kv::state_machine::users::ROOT;
use raftctl_kv::state_machine::{Leases, Need, Users, Verdict};
use raftctl_node::Principal;
use raftctl_raft::{Index, NodeId};
use raftctl_transport::identity::{Identity, Signature, Subject};
use ring::digest::{SHA256, digest};

use crate::access::Caller;
use crate::service::Service;

/// Time without a call after which a token ends, as in etcd.
const IDLE_TIME_MAX: Duration = Duration::from_secs(300);

/// Maximum number of tokens whose last use a member remembers. Any others end five minutes after they were given.
const TOKENS_MAX: usize = 32 * 1024;

/// Beginning of what is signed for a token.
const PURPOSE: &[u8] = b"raftctl login of a program\0";

/// Headers that carry a token: that of gRPC, and that of JSON.
const HEADERS: [&str; 2] = ["token", "authorization"];

/// Who makes a call. Both the permissions of the user and the prefixes of the certificate must allow it.
#[derive(Clone, Debug)]
pub struct Login {
    pub credential: Credential,
    /// The client of the connection; none for the node itself.
    pub principal: Option<Arc<Principal>>,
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
    /// The login for calls that this node makes for programs whose rights it has checked.
    pub fn of_node() -> Login {
        Login { credential: Credential::Certificate { user: ROOT.into() }, principal: None }
    }

    /// Adds to the load of the client.
    pub fn count(&self, requests: usize, writes: usize, written_bytes: usize) {
        if let Some(principal) = &self.principal {
            principal.load.count_requests(requests as u64);
            principal.load.count_writes(writes as u64, written_bytes);
        }
    }

    pub fn is_limited(&self) -> bool {
        self.principal.as_ref().is_some_and(|principal| principal.prefixes.is_some())
    }

    /// As `Principal::permit`.
    ///
    /// # Errors
    /// The prefixes of the certificate do not allow the call.
    pub fn permit(&self, needs: impl FnOnce() -> Vec<Need>, leases: Option<&Leases>) -> Result<Verdict, Failure> {
        let Some(principal) = &self.principal else { return Ok(Verdict::Allowed) };
        principal.permit(needs, leases).map_err(|_| Failure::DENIED)
    }

    /// The user who makes the call.
    ///
    /// # Errors
    /// Nobody has logged in, or the login has ended.
    pub fn user(&self, users: &Users) -> Result<&str, Failure> {
        match &self.credential {
            Credential::Nobody => Err(Failure::NO_USER_NAME),
            Credential::Certificate { user } => Ok(user),
            Credential::Password { user, at } if users.is_logged_in(user, at.0) => Ok(user),
            Credential::Password { .. } | Credential::InvalidToken => Err(Failure::INVALID_TOKEN),
        }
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
    /// By the hash of their text.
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

    /// The login for a call with these headers. `Login::user` then compares it with the users in the replicated state.
    pub async fn login(&self, headers: &HeaderMap, caller: &Caller) -> Login {
        match HEADERS.iter().find_map(|name| headers.get(*name)) {
            None => caller.login.clone(),
            Some(token) => {
                let token = token.to_str().unwrap_or_default();
                let credential = self.login_of(token.strip_prefix("Bearer ").unwrap_or(token)).await;
                Login { credential: credential.unwrap_or(Credential::InvalidToken), ..caller.login.clone() }
            }
        }
    }

    async fn login_of(&self, token: &str) -> Option<Credential> {
        let hash = digest(&SHA256, token.as_bytes()).as_ref().try_into().expect("SHA-256 has 32 bytes");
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
