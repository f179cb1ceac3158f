//! A small S3 store for tests, which can compare and write in one step, or in two as some real ones do.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, ETAG, IF_MATCH, IF_NONE_MATCH};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::sync::Barrier;

use crate::WRITERS;

pub struct MockS3 {
    objects: Mutex<BTreeMap<String, Bytes>>,
    /// All writers of a race compare before the first of them writes.
    between_steps: Option<Barrier>,
    habits: Mutex<Habits>,
}

/// Ways in which real stores differ.
#[derive(Default)]
pub struct Habits {
    /// As AWS for an account without `s3:ListBucket`.
    pub hides_absence: bool,
    /// As Ceph.
    pub wants_bare_tags: bool,
    /// Takes a condition that is not valid HTTP for none.
    pub ignores_bare_tags: bool,
    /// Whether a write must have a checksum, as under Object Lock, or else must have none.
    pub demands_checksum: bool,
    /// The number of writes to each name so far, including refused ones.
    pub writes: BTreeMap<String, usize>,
    /// Answers to the next writes, the last one first, and whether each write is carried out nevertheless.
    pub failures: Vec<(StatusCode, bool)>,
    /// The answer to every request: its status, a header, and its body.
    pub refusal: Option<(StatusCode, (&'static str, &'static str), String)>,
}

impl MockS3 {
    /// Starts a store, and returns the address of a witness in it. The access key is in a file of `folder`.
    pub async fn start(folder: &Path, is_atomic: bool) -> (Arc<MockS3>, String) {
        let between_steps = (!is_atomic).then(|| Barrier::new(WRITERS));
        let store = Arc::new(MockS3 { objects: Mutex::default(), between_steps, habits: Mutex::default() });
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let place = listener.local_addr().expect("it listens");
        let served = Arc::clone(&store);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let store = Arc::clone(&served);
                let answer = service_fn(move |request| {
                    let store = Arc::clone(&store);
                    async move { Ok::<_, Infallible>(store.answer(request).await) }
                });
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), answer));
            }
        });
        let keys = folder.join("keys");
        std::fs::write(&keys, "[default]\naws_access_key_id = ID\naws_secret_access_key = SESAME\n")
            .expect("there is room");
        (store, format!("s3://bucket/pair/witness?endpoint=http://{place}&credentials={}", keys.display()))
    }

    /// The objects with their names.
    pub fn objects(&self) -> BTreeMap<String, String> {
        let objects = self.objects.lock().expect("no test panics here");
        objects.iter().map(|(name, text)| (name.clone(), String::from_utf8_lossy(text).into_owned())).collect()
    }

    pub fn habits(&self) -> MutexGuard<'_, Habits> {
        self.habits.lock().expect("no test panics here")
    }

    async fn answer(&self, request: Request<Incoming>) -> Response<Full<Bytes>> {
        if let Some((status, (name, value), text)) = &self.habits().refusal {
            let mut refusal = response(*status, text);
            refusal.headers_mut().insert(*name, value.parse().expect("it has plain letters"));
            return refusal;
        }
        let failure = if request.method() == Method::PUT { self.habits().failures.pop() } else { None };
        let Some((status, is_carried_out)) = failure else { return self.carry_out(request).await };
        if is_carried_out {
            self.carry_out(request).await;
        }
        response(status, "<Error><Code>SlowDown</Code></Error>")
    }

    async fn carry_out(&self, request: Request<Incoming>) -> Response<Full<Bytes>> {
        let (head, body) = request.into_parts();
        let name = head.uri.path().to_owned();
        let signature = head.headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let condition = [IF_MATCH, IF_NONE_MATCH].into_iter().find(|condition| head.headers.contains_key(condition));
        let is_signed = condition.as_ref().is_none_or(|condition| signature.contains(&format!(";{condition};")));
        if !(signature.contains("Signature=") && signature.contains("Credential=ID/") && is_signed) {
            return response(StatusCode::FORBIDDEN, "<Error><Code>AccessDenied</Code><Message>No.</Message></Error>");
        }
        match head.method {
            Method::GET => match self.objects().get(&name) {
                Some(text) => {
                    let mut found = response(StatusCode::OK, text);
                    found.headers_mut().insert(ETAG, tag(text.as_bytes()).parse().expect("it has plain letters"));
                    found
                }
                None if self.habits().hides_absence => {
                    response(StatusCode::FORBIDDEN, "<Error><Code>AccessDenied</Code></Error>")
                }
                None => response(StatusCode::NOT_FOUND, "<Error><Code>NoSuchKey</Code></Error>"),
            },
            Method::PUT => {
                let text = body.collect().await.expect("the client sends all of it").to_bytes();
                *self.habits().writes.entry(name.clone()).or_default() += 1;
                let demands_checksum = self.habits().demands_checksum;
                match (head.headers.contains_key("x-amz-checksum-sha256"), demands_checksum) {
                    (false, true) => {
                        return response(StatusCode::BAD_REQUEST, "<Error><Code>InvalidRequest</Code></Error>");
                    }
                    (true, false) => return response(StatusCode::NOT_IMPLEMENTED, ""),
                    _ => {}
                }
                let is_met = |found: Option<&Bytes>| match condition.as_ref().map(|name| &head.headers[name]) {
                    Some(wanted) if wanted != "*" && self.habits().wants_bare_tags => {
                        found.is_some_and(|found| wanted == tag(found).trim_matches('"'))
                    }
                    Some(wanted) if wanted != "*" && !wanted.as_bytes().starts_with(b"\"") => {
                        self.habits().ignores_bare_tags
                    }
                    Some(wanted) if wanted != "*" => found.is_some_and(|found| *wanted == *tag(found)),
                    Some(_) => found.is_none(),
                    None => true,
                };
                let is_free = match &self.between_steps {
                    None => None,
                    Some(steps) => {
                        let is_met = is_met(self.objects.lock().expect("no test panics here").get(&name));
                        steps.wait().await;
                        Some(is_met)
                    }
                };
                let mut objects = self.objects.lock().expect("no test panics here");
                if !is_free.unwrap_or_else(|| is_met(objects.get(&name))) {
                    return response(StatusCode::PRECONDITION_FAILED, "<Error><Code>PreconditionFailed</Code></Error>");
                }
                let mut written = response(StatusCode::OK, "");
                written.headers_mut().insert(ETAG, tag(&text).parse().expect("it has plain letters"));
                objects.insert(name, text);
                written
            }
            _ => {
                self.objects.lock().expect("no test panics here").remove(&name);
                response(StatusCode::NO_CONTENT, "")
            }
        }
    }
}

/// As in real stores, a hash of the content.
fn tag(text: &[u8]) -> String {
    let hash = ring::digest::digest(&ring::digest::SHA256, text);
    format!("\"{}\"", hash.as_ref().iter().map(|byte| format!("{byte:02x}")).collect::<String>())
}

fn response(status: StatusCode, text: &str) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(Bytes::copy_from_slice(text.as_bytes())));
    *response.status_mut() = status;
    response
}
