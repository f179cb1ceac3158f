//! A witness in a key of another raftctl or etcd cluster: a transaction writes it only if its revision is still the one
//! that was read. The requests are JSON, which both offer beside gRPC.

use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use http_body_util::Full;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Request, StatusCode};
use raftctl_objects::credentials::login;
use raftctl_objects::http::{Answer, send};
use raftctl_objects::tls::TlsFiles;
use raftctl_objects::{ObjectVersion, on_own_thread};
use raftctl_raft::ClusterId;
use rustls::ClientConfig;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::{Cause, SWAP_TIME_MAX};

/// Time after which a read also goes to the next node.
const READ_PATIENCE: Duration = Duration::from_millis(300);

/// The part of an address that concerns etcd.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EtcdPlace {
    /// `HOST:PORT` of each node.
    pub nodes: Vec<String>,
    pub key: String,
    /// File with a line `USER:PASSWORD`.
    pub credentials: Option<PathBuf>,
    /// None for plain connections.
    pub tls: Option<TlsFiles>,
}

#[derive(Clone, Debug)]
pub(crate) struct Etcd {
    place: EtcdPlace,
    tls: Option<Arc<ClientConfig>>,
    /// The cluster that needs the witness.
    cluster: ClusterId,
    /// Position of the node that has answered last.
    answering: Arc<AtomicUsize>,
    /// The last login, which saves a request and the hashing of the password.
    session: Arc<Mutex<Option<Session>>>,
    /// The address that the file with the password must list; none if the address is trusted.
    pub recipient: Option<String>,
}

struct Session {
    node: String,
    login: (String, String),
    token: String,
}

/// Shows no secret.
impl core::fmt::Debug for Session {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Session").field("node", &self.node).finish_non_exhaustive()
    }
}

impl Etcd {
    pub(crate) fn open(place: &EtcdPlace, cluster: ClusterId) -> Result<Etcd, Cause> {
        let tls = place.tls.as_ref().map(TlsFiles::load).transpose()?;
        Ok(Etcd {
            place: place.clone(),
            tls,
            cluster,
            answering: Arc::default(),
            session: Arc::default(),
            recipient: None,
        })
    }

    pub(crate) async fn read(&self, suffix: &str) -> Result<Option<ObjectVersion>, Cause> {
        let answer = self.call("kv/range", &json!({ "key": self.key(suffix) }), READ_PATIENCE).await?;
        let Some(found) = answer["kvs"].get(0) else { return Ok(None) };
        // etcd omits an empty value.
        let text =
            found.get("value").map_or(Some(""), |value| value.as_str()).and_then(|value| STANDARD.decode(value).ok());
        match (found["mod_revision"].as_str(), text) {
            (Some(mark), Some(text)) => Ok(Some(ObjectVersion { mark: mark.to_owned(), text })),
            _ => Err(Cause::Unusable(format!("etcd would not answer {answer}"))),
        }
    }

    pub(crate) async fn swap(&self, suffix: &str, old: Option<&str>, text: &str) -> Result<bool, Cause> {
        let key = self.key(suffix);
        // A key that does not exist has the revision zero.
        let compare = json!({ "key": key, "target": "MOD", "result": "EQUAL", "mod_revision": old.unwrap_or("0") });
        let put = json!({ "request_put": { "key": key, "value": STANDARD.encode(text) } });
        // The read before has found a node that answers. If two carried the swap out, the one that lost might answer first.
        let answer = self.call("kv/txn", &json!({ "compare": [compare], "success": [put] }), SWAP_TIME_MAX).await?;
        Ok(answer["succeeded"] == true)
    }

    pub(crate) async fn remove(&self, suffix: &str) -> Result<(), Cause> {
        self.call("kv/deleterange", &json!({ "key": self.key(suffix) }), SWAP_TIME_MAX).await.map(|_| ())
    }

    fn key(&self, suffix: &str) -> String {
        STANDARD.encode(format!("{}{suffix}", self.place.key))
    }

    /// Calls the nodes in turn until one answers: the next one when a node fails, or is silent for `time_limit`. A slow
    /// node's answer still counts. A swap that two of them carry out succeeds only once, because the first one changes
    /// the revision.
    async fn call(&self, method: &str, request: &Value, time_limit: Duration) -> Result<Value, Cause> {
        let nodes = &self.place.nodes;
        let first = self.answering.load(Ordering::Relaxed);
        let mut untried = (first..first + nodes.len()).map(|at| at % nodes.len());
        let mut open = FuturesUnordered::new();
        let mut failure = None;
        loop {
            open.extend(
                untried.next().map(|at| async move { (at, self.call_node(&nodes[at], method, request).await) }),
            );
            let answer = tokio::select! {
                answer = open.next() => answer,
                () = sleep(time_limit) => continue,
            };
            match answer {
                None => {
                    return Err(failure.unwrap_or_else(|| Cause::Unreachable("its address names no node".to_owned())));
                }
                Some((_, Err(cause @ Cause::Unreachable(_)))) => failure = failure.or(Some(cause)),
                // A node that has answered knows more about the cause than one that is down.
                Some((_, Err(cause @ (Cause::Unusable(_) | Cause::Misconfigured { .. })))) => failure = Some(cause),
                Some((at, answer)) => {
                    self.answering.store(at, Ordering::Relaxed);
                    return answer;
                }
            }
        }
    }

    async fn call_node(&self, node: &str, method: &str, request: &Value) -> Result<Value, Cause> {
        let Some(file) = self.place.credentials.clone() else { return self.post(node, method, request, None).await };
        let recipient = self.recipient.clone();
        let login = on_own_thread(move || login(&file, recipient.as_deref())).await??;
        let session = || self.session.lock().expect("no holder of the lock panics");
        let known =
            session().as_ref().filter(|one| one.node == node && one.login == login).map(|one| one.token.clone());
        if let Some(token) = known {
            match self.post(node, method, request, Some(&token)).await {
                // Tokens expire, and end when users change. Versions of etcd report that differently.
                Err(Cause::Refused(_) | Cause::Unusable(_)) => *session() = None,
                answer => return answer,
            }
        }
        let answer =
            self.post(node, "auth/authenticate", &json!({ "name": login.0, "password": login.1 }), None).await?;
        let token = answer["token"].as_str();
        *session() = token.map(|token| Session { node: node.to_owned(), login, token: token.to_owned() });
        self.post(node, method, request, token).await
    }

    async fn post(&self, node: &str, method: &str, request: &Value, token: Option<&str>) -> Result<Value, Cause> {
        let mut post =
            Request::post(format!("/v3/{method}")).header(HOST, node).header(CONTENT_TYPE, "application/json");
        if let Some(token) = token {
            post = post.header(AUTHORIZATION, token);
        }
        let post = post.body(Full::new(Bytes::from(request.to_string())));
        let answer = send(node, self.tls.as_ref(), post.map_err(|error| Cause::Unusable(error.to_string()))?).await?;
        // etcd's JSON has numbers of 64 bits as strings.
        let is_own = |id: &Value| id.as_str().and_then(|id| id.parse().ok()) == Some(self.cluster.for_etcd());
        match serde_json::from_slice(&answer.body).ok().filter(Value::is_object) {
            Some(value) if is_own(&value["header"]["cluster_id"]) => Err(Cause::Misconfigured {
                because: format!("{node} is a node of this cluster, which could not answer once a node is gone"),
                fix: "use a key in another cluster".to_owned(),
            }),
            Some(value) if answer.status == StatusCode::OK => Ok(value),
            value => Err(self.cause_of(node, &answer, value.as_ref())),
        }
    }

    /// What an answer that reports an error means, with the words of the store. etcd answers in plain text when a
    /// request does not reach its JSON gateway.
    fn cause_of(&self, node: &str, answer: &Answer, value: Option<&Value>) -> Cause {
        let message = value.and_then(|value| value["message"].as_str().or(value["error"].as_str()));
        let words = message.map_or_else(|| answer.quoted(), str::to_owned);
        let because = format!("{node}: {} {words}", answer.status).trim().to_owned();
        let fix = match (answer.status, message, &self.place.tls) {
            (StatusCode::BAD_REQUEST, None, None) => "if the store uses TLS, begin the address with etcds://",
            (StatusCode::BAD_REQUEST, None, Some(TlsFiles { client: Some(_), .. })) => {
                "use a certificate without a common name, and log in with `credentials=FILE`: etcd's JSON gateway, \
                 which raftctl uses, does not take users from certificates"
            }
            (StatusCode::NOT_FOUND, None, _) => {
                "use etcd's port for clients, and start etcd with --enable-grpc-gateway"
            }
            (StatusCode::BAD_REQUEST | StatusCode::UNAUTHORIZED, _, _) if self.place.credentials.is_none() => {
                "if the store has authentication enabled, add `credentials=FILE` to the address, with a line \
                 USER:PASSWORD in that file, and the address below it"
            }
            // Both answer 400 if the user or the password is wrong or missing.
            (StatusCode::BAD_REQUEST | StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN, _, _) => {
                return Cause::Refused(because);
            }
            _ => return Cause::Unusable(because),
        };
        Cause::Misconfigured { because, fix: fix.to_owned() }
    }
}
