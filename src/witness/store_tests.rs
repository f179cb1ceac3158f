//! Tests with the habits of real stores: they work, or the error names the cause and the fix.

use std::convert::Infallible;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::header::AUTHORIZATION;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;

use crate::mock_s3::MockS3;
use crate::*;

fn open(address: &str) -> WitnessStore {
    WitnessStore::open(&address.parse().expect("it is valid"), ClusterId(7)).expect("it is plain")
}

async fn s3() -> (TempDir, Arc<MockS3>, String) {
    let folder = tempfile::tempdir().expect("there is room");
    let (mock, address) = MockS3::start(folder.path(), true).await;
    (folder, mock, address)
}

/// Replaces the object, or creates it.
async fn write(witness: &WitnessStore, text: &str) -> Result<bool, Cause> {
    let old = witness.store.read(NO_SUFFIX).await?.map(|found| found.mark);
    witness.store.swap(NO_SUFFIX, old.as_deref(), text).await
}

/// The error of a store that fails its test, with the advice.
async fn refusal(address: &str) -> String {
    let error = open(address).test().await.expect_err("it cannot be used");
    format!("{}; {}", error.cause, error.fix())
}

#[tokio::test]
async fn a_store_that_matches_only_bare_tags_works_also_for_a_node_that_has_not_tested_it() {
    let (_folder, mock, address) = s3().await;
    mock.habits().wants_bare_tags = true;
    open(&address).test().await.expect("it is atomic");
    for text in ["one", "two"] {
        assert_eq!(write(&open(&address), text).await, Ok(true));
    }
}

#[tokio::test]
async fn a_writer_that_has_lost_does_not_try_a_bare_tag() {
    let (_folder, mock, address) = s3().await;
    mock.habits().ignores_bare_tags = true;
    open(&address).test().await.expect("it gets only valid conditions");
}

#[tokio::test]
async fn a_write_is_repeated_while_the_store_is_busy() {
    let (_folder, mock, address) = s3().await;
    let witness = open(&address);
    for (status, is_carried_out) in [(429, false), (503, false), (409, false), (500, true)] {
        mock.habits().failures = vec![(StatusCode::from_u16(status).expect("it is a status"), is_carried_out)];
        assert_eq!(write(&witness, &status.to_string()).await, Ok(true), "{status}");
        assert_eq!(mock.objects()["/bucket/pair/witness"], status.to_string());
    }
    mock.habits().failures = vec![(StatusCode::SERVICE_UNAVAILABLE, false)];
    assert_eq!(witness.store.swap(NO_SUFFIX, Some("\"outdated\""), "late").await, Ok(false));
}

/// Reported for Delta Lake: https://github.com/delta-io/delta-rs/issues/2451
#[tokio::test]
async fn the_test_writes_little_to_each_name_and_a_loser_may_be_told_to_slow_down() {
    let (_folder, mock, address) = s3().await;
    let witness = open(&address);
    witness.test().await.expect("it is atomic");
    assert_eq!(mock.habits().writes.values().max(), Some(&(WRITERS + 2)));
    assert!(mock.objects().is_empty());

    assert_eq!(write(&witness, "winner").await, Ok(true));
    mock.habits().failures = vec![(StatusCode::TOO_MANY_REQUESTS, false); 10];
    assert_eq!(witness.store.swap(NO_SUFFIX, None, "loser").await, Ok(false));
}

#[tokio::test]
async fn a_bucket_with_object_lock_gets_checksums_also_from_a_node_that_has_not_tested_it() {
    let (_folder, mock, address) = s3().await;
    mock.habits().demands_checksum = true;
    open(&address).test().await.expect("it is atomic");
    assert_eq!(write(&open(&address), "one").await, Ok(true));
}

#[tokio::test]
async fn refusals_of_s3_name_their_fix() {
    let (_folder, mock, address) = s3().await;
    mock.habits().hides_absence = true;
    assert!(refusal(&address).await.contains("s3:ListBucket"));
    assert!(mock.objects().is_empty());
    let (code, plain) = (|code| format!("<Error><Code>{code}</Code></Error>"), ("server", "mock"));
    for (status, header, body, expected) in [
        (403, ("date", "Mon, 01 Jan 2001 00:00:00 GMT"), code("AccessDenied"), "synchronise the clocks"),
        (301, ("x-amz-bucket-region", "eu-west-1"), code("PermanentRedirect"), "`region=eu-west-1`"),
        (400, plain, code("ExpiredToken"), "renew the session token in [default] of /"),
        (403, plain, code("InvalidAccessKeyId"), "`profile=NAME`"),
        (404, plain, code("NoSuchBucket"), "create the bucket"),
        (400, plain, "Client sent an HTTP request\nto an HTTPS server".to_owned(), "request to an HTTPS server"),
        (403, plain, "long page ".repeat(2_000), "refuses access: 403"),
    ] {
        mock.habits().refusal = Some((StatusCode::from_u16(status).expect("it is a status"), header, body));
        let said = refusal(&address).await;
        assert!(said.contains(expected), "{said}");
    }
}

#[tokio::test]
async fn the_first_profile_is_tried_when_the_default_one_is_refused() {
    let (folder, _mock, address) = s3().await;
    let keys = "[work]\naws_access_key_id=ID\naws_secret_access_key=X\n[default]\naws_access_key_id=X\naws_secret_access_key=Y";
    std::fs::write(folder.path().join("keys"), keys).expect("there is room");
    assert_eq!(write(&open(&address), "one").await, Ok(true));
    assert!(refusal(&format!("{address}&profile=default")).await.contains("[default] of /"));
}

/// The JSON gateway of an etcd with one key.
#[derive(Default)]
struct MockEtcd {
    /// Time that each answer takes.
    delay: Duration,
    refusal: Option<(StatusCode, &'static str)>,
    /// The key's value and revision.
    value: Option<(Value, u64)>,
    logins: u64,
    /// The only token that is valid; none if no login is needed.
    token: Option<String>,
}

impl MockEtcd {
    /// Serves the store on a port of its own, and returns `HOST:PORT`.
    async fn serve(store: &Arc<Mutex<MockEtcd>>) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let (place, store) = (listener.local_addr().expect("it listens"), Arc::clone(store));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let store = Arc::clone(&store);
                let answer = service_fn(move |request| MockEtcd::answer(Arc::clone(&store), request));
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), answer));
            }
        });
        place.to_string()
    }

    async fn answer(
        store: Arc<Mutex<MockEtcd>>,
        request: Request<Incoming>,
    ) -> Result<Response<Full<Bytes>>, Infallible> {
        let (head, body) = request.into_parts();
        let body = body.collect().await.expect("the client sends all of it").to_bytes();
        let request: Value = serde_json::from_slice(&body).expect("it is JSON");
        let token = head.headers.get(AUTHORIZATION).and_then(|token| token.to_str().ok());
        let (delay, (status, text)) = {
            let mut store = store.lock().expect("no test panics here");
            (store.delay, store.carry_out(head.uri.path(), token, &request))
        };
        tokio::time::sleep(delay).await;
        Ok(Response::builder().status(status).body(Full::new(Bytes::from(text))).expect("it is valid"))
    }

    fn carry_out(&mut self, path: &str, token: Option<&str>, request: &Value) -> (StatusCode, String) {
        if let Some((status, text)) = self.refusal {
            return (status, text.to_owned());
        }
        let revision = self.value.as_ref().map_or(0, |(_, revision)| *revision);
        let answer = match (path, &self.value) {
            ("/v3/auth/authenticate", _) => {
                self.logins += 1;
                json!({ "token": self.token.insert(format!("token-{}", self.logins)) })
            }
            _ if token != self.token.as_deref() => {
                return (StatusCode::UNAUTHORIZED, json!({ "message": "invalid auth token" }).to_string());
            }
            ("/v3/kv/range", Some((value, _))) => {
                json!({ "kvs": [{ "value": value, "mod_revision": revision.to_string() }] })
            }
            ("/v3/kv/txn", _) if request["compare"][0]["mod_revision"] == revision.to_string().as_str() => {
                self.value = Some((request["success"][0]["request_put"]["value"].clone(), revision + 1));
                json!({ "succeeded": true })
            }
            ("/v3/kv/deleterange", _) => json!({ "deleted": self.value.take().is_some() }),
            _ => json!({}),
        };
        (StatusCode::OK, answer.to_string())
    }
}

#[tokio::test]
async fn a_distant_etcd_works_however_many_nodes_its_address_names_and_although_one_is_silent() {
    let store = Arc::new(Mutex::new(MockEtcd { delay: Duration::from_millis(550), ..MockEtcd::default() }));
    let silent = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let (second, third) = (MockEtcd::serve(&store).await, MockEtcd::serve(&store).await);
    let witness = open(&format!("etcd://{},{second},{third}/key", silent.local_addr().expect("it listens")));
    assert_eq!(within(ANSWER_TIME_MAX, write(&witness, "one")).await, Ok(true));
}

#[tokio::test]
#[ignore = "thorough"]
async fn a_store_that_is_too_slow_is_refused() {
    let store = Arc::new(Mutex::new(MockEtcd { delay: SWAP_TIME_MAX * 6 / 10, ..MockEtcd::default() }));
    let address = format!("etcd://{}/key", MockEtcd::serve(&store).await);
    let said = refusal(&address).await;
    assert!(said.contains("too slow: a read and a write take ") && said.contains("closer"), "{said}");
    assert!(store.lock().expect("no test panics here").value.is_none(), "the test removes its object");
}

#[tokio::test]
async fn a_login_to_etcd_is_used_until_it_has_expired() {
    let (folder, store) = (tempfile::tempdir().expect("there is room"), Arc::default());
    let file = folder.path().join("login");
    std::fs::write(&file, "raft:SESAME\n").expect("there is room");
    let witness = open(&format!("etcd://{}/key?credentials={}", MockEtcd::serve(&store).await, file.display()));
    for logins in [1, 2] {
        assert_eq!((write(&witness, "one").await, write(&witness, "two").await), (Ok(true), Ok(true)));
        let mut store = store.lock().expect("no test panics here");
        assert_eq!(store.logins, logins);
        store.token = Some("another".to_owned());
    }
    assert!(!format!("{witness:?}").contains("SESAME") && !format!("{witness:?}").contains("token-"));
}

#[tokio::test]
async fn a_node_sends_a_password_only_to_an_address_that_its_file_lists_or_that_it_has_used() {
    let (folder, store) = (tempfile::tempdir().expect("there is room"), Arc::default());
    let file = folder.path().join("login");
    let address = format!("etcd://{}/key?credentials={}", MockEtcd::serve(&store).await, file.display());
    let other = address.replace("/key", "/other");
    for (listed, used, logins) in [("", "", 0), (&*other, &*other, 0), (&*address, "", 1), ("", &*address, 2)] {
        std::fs::write(&file, format!("raft:SESAME\n{listed}\n")).expect("there is room");
        let trusted = TrustedStores { backup: None, used_witness: used.to_owned() };
        let witness = WitnessStore::open_on_node(&address.parse().expect("it is valid"), ClusterId(7), &trusted);
        assert_eq!(write(&witness.expect("it is plain"), "one").await.is_ok(), logins > 0);
        assert_eq!(store.lock().expect("no test panics here").logins, logins);
    }
}

#[tokio::test]
async fn refusals_of_etcd_in_plain_text_are_quoted() {
    for (status, text, fix) in [
        (StatusCode::BAD_REQUEST, "Client sent an HTTP request to an HTTPS server.", "etcds://"),
        (StatusCode::UNAUTHORIZED, "user name is empty", "`credentials=FILE`"),
        (StatusCode::NOT_FOUND, "404 page not found", "--enable-grpc-gateway"),
        (StatusCode::SERVICE_UNAVAILABLE, "no healthy upstream", "log of the store"),
    ] {
        let store = Arc::new(Mutex::new(MockEtcd { refusal: Some((status, text)), ..MockEtcd::default() }));
        // The second node is down, which says less.
        let down = std::net::TcpListener::bind("127.0.0.1:0").and_then(|one| one.local_addr()).expect("a port is free");
        let said = refusal(&format!("etcd://{},{down}/key", MockEtcd::serve(&store).await)).await;
        assert!(said.contains(text) && said.contains(fix), "{said}");
    }
}
