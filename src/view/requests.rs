//! Checks requests, and answers them.
//!
//! Pages of other sites in the same browser can send requests to this port, and other users of the machine can connect
//! to it. So every request needs the secret in its path, which is new for each start, and a name of this machine in
//! `Host`: otherwise a foreign name that resolves to loopback would reach the server. The port may be another one, since
//! editors and `ssh -L` forward it. Requests that change anything also need the page's own `Origin`, and a content type
//! that no HTML form can send.

use std::convert::Infallible;
use std::mem;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use base64::Engine as _;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::body::{Body as _, Bytes, Frame, Incoming, SizeHint};
use hyper::header::{self, HeaderName};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use percent_encoding::percent_decode_str;
use raftctl_story::{STORY_BYTES_MAX, Story};
use rand::RngExt as _;
use rand::rand_core::UnwrapErr;
use rand::rngs::SysRng;
use ring::hmac;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout;

use super::RECORDS_PER_EVENT;
use super::controls::ACTION_BYTES_MAX;
use super::laboratory::ServedLaboratory;
use super::page::{PAGE, POLICY, page_with};
use super::server::{Content, STREAMS_MAX};
use super::simulators::{ANSWER_TIME_MAX, NoAnswer};
use super::story_store::StoryStore;

/// Longest pause between two pieces of an uploaded file. All other bodies must arrive within the time limit of a
/// request.
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// Names that always mean the machine of the browser, so that no page of another site can have them.
const OWN_NAMES: [&str; 3] = ["127.0.0.1", "localhost", "[::1]"];

/// Page for a browser that has reached the server under another name.
const FOREIGN_NAME: &str = "\
raftctl shows this page only at 127.0.0.1 and localhost, so that no other site can read it.

Forward the port to your own machine, for example with VS Code on your desktop, `gh codespace ports forward` or
`ssh -L`, and open it there at localhost, with the path that raftctl has printed.
";

/// The state of one server.
pub(super) struct Site {
    port: u16,
    secret: String,
    /// Secrets are compared by their digests, so that the time does not reveal how much of a guess was right.
    key: hmac::Key,
    /// A second secret, which opens the page only once.
    one_time_secret: Mutex<Option<String>>,
    content: Content,
    streams: Arc<Semaphore>,
}

impl Site {
    pub(super) fn new(port: u16, content: Content) -> Site {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &UnwrapErr(SysRng).random::<[u8; 32]>());
        Site {
            port,
            secret: random_secret(),
            key,
            one_time_secret: Mutex::default(),
            content,
            streams: Arc::new(Semaphore::new(STREAMS_MAX)),
        }
    }

    pub(super) fn address(&self) -> String {
        format!("http://127.0.0.1:{}/{}/", self.port, self.secret)
    }

    pub(super) fn one_time_address(&self) -> String {
        let secret = random_secret();
        let address = format!("http://127.0.0.1:{}/{secret}", self.port);
        *self.one_time_secret.lock().expect("no holder of this lock panics") = Some(secret);
        address
    }

    fn is_equal(&self, guess: &str, secret: &str) -> bool {
        let digest = hmac::sign(&self.key, secret.as_bytes());
        hmac::verify(&self.key, guess.as_bytes(), digest.as_ref()).is_ok()
    }

    /// Whether this is the one-time secret. If it is, the secret is not valid any more.
    fn use_one_time_secret(&self, guess: &str) -> bool {
        let mut secret = self.one_time_secret.lock().expect("no holder of this lock panics");
        let is_right = secret.as_ref().is_some_and(|secret| self.is_equal(guess, secret));
        if is_right {
            *secret = None;
        }
        is_right
    }

    /// Checks everything except the body. Returns the name of the requested resource, which follows the secret in the
    /// path; none for the one-time address, which is redirected to the page.
    ///
    /// # Errors
    /// The status with which the request is refused.
    fn check<'a>(&self, head: &'a Parts) -> Result<Option<&'a str>, StatusCode> {
        let host = header(head, header::HOST);
        if !is_own_host(host) {
            return Err(StatusCode::MISDIRECTED_REQUEST);
        }
        let path = head.uri.path().trim_start_matches('/');
        let (secret, resource) = path.split_once('/').map_or((path, None), |(secret, rest)| (secret, Some(rest)));
        if !self.is_equal(secret, &self.secret) {
            let is_one_time = resource.is_none() && head.method == Method::GET && self.use_one_time_secret(secret);
            return if is_one_time { Ok(None) } else { Err(StatusCode::NOT_FOUND) };
        }
        let content_type = match resource {
            None | Some("" | "stories" | "status" | "follow" | "save" | "share" | "entry" | "lesson") => None,
            Some("open" | "start-simulator" | "simulate" | "end-simulator") => Some("application/octet-stream"),
            Some("do" | "answer") => Some("application/json"),
            Some(_) => return Err(StatusCode::NOT_FOUND),
        };
        let method = if content_type.is_some() { Method::POST } else { Method::GET };
        if head.method != method {
            return Err(StatusCode::METHOD_NOT_ALLOWED);
        }
        if let Some(content_type) = content_type {
            let is_own_page = header(head, header::ORIGIN).eq_ignore_ascii_case(&format!("http://{host}"));
            if !is_own_page || header(head, header::CONTENT_TYPE) != content_type {
                return Err(StatusCode::FORBIDDEN);
            }
            let length = header(head, header::CONTENT_LENGTH).parse::<u64>();
            if content_type == "application/json" && !length.is_ok_and(|length| length <= ACTION_BYTES_MAX) {
                return Err(StatusCode::PAYLOAD_TOO_LARGE);
            }
        }
        Ok(resource)
    }
}

/// Whether `host` is one of `OWN_NAMES`, with any port or none.
fn is_own_host(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    };
    OWN_NAMES.iter().any(|own| own.eq_ignore_ascii_case(name))
}

/// A random secret of 128 bits.
fn random_secret() -> String {
    base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(UnwrapErr(SysRng).random::<[u8; 16]>())
}

/// The text of a header; empty when it is missing.
fn header(head: &Parts, name: HeaderName) -> &str {
    head.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or("")
}

/// A value in the query of the URL; empty when it is missing.
fn parameter(head: &Parts, name: &str) -> String {
    let mut pairs = head.uri.query().unwrap_or("").split('&').filter_map(|pair| pair.split_once('='));
    let value = pairs.find(|(key, _)| *key == name).map_or("", |(_, value)| value);
    percent_decode_str(value).decode_utf8_lossy().into_owned()
}

/// Answers a request. Sets `may_take_long` if the usual time limit does not apply to it.
pub(super) async fn answer(site: &Site, request: Request<Incoming>, may_take_long: &AtomicBool) -> Response<Body> {
    let (head, body) = request.into_parts();
    let resource = match site.check(&head) {
        Ok(Some(resource)) => resource,
        Ok(None) => return redirect(&format!("/{}/", site.secret)),
        Err(status @ StatusCode::MISDIRECTED_REQUEST) => {
            return text(status, "text/plain; charset=utf-8", FOREIGN_NAME.into());
        }
        Err(status) => return empty(status),
    };
    let checked = Checked { resource, head: &head, body, may_take_long };
    match &site.content {
        Content::Stories(story_store) => answer_with_stories(site, story_store, checked).await,
        Content::Laboratory(laboratory) => answer_in_laboratory(laboratory, checked).await,
    }
}

/// A request that has passed `Site::check`.
struct Checked<'a> {
    resource: &'a str,
    head: &'a Parts,
    body: Incoming,
    may_take_long: &'a AtomicBool,
}

async fn answer_in_laboratory(laboratory: &ServedLaboratory, request: Checked<'_>) -> Response<Body> {
    let Checked { resource, head, body, may_take_long } = request;
    let ServedLaboratory { page, policy, simulators } = laboratory;
    match (resource, parameter(head, "id").parse().ok()) {
        ("", _) => {
            let mut response = text(StatusCode::OK, "text/html; charset=utf-8", page.as_bytes().to_vec());
            response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy.parse().expect("it is ASCII"));
            response
        }
        ("start-simulator", _) => match simulators.start(Instant::now()) {
            Ok(id) => plain(StatusCode::OK, id.to_string()),
            Err(why) => plain(StatusCode::SERVICE_UNAVAILABLE, why),
        },
        ("simulate", Some(id)) => {
            may_take_long.store(true, Ordering::Relaxed);
            let question = match read(body).await {
                Ok(question) => question,
                Err(status) => return empty(status),
            };
            match simulators.ask(id, &question, Instant::now(), ANSWER_TIME_MAX).await {
                Ok(answer) => plain(StatusCode::OK, answer),
                Err(NoAnswer::Refused(why)) => plain(StatusCode::UNPROCESSABLE_ENTITY, why),
                Err(NoAnswer::Ended(why)) => plain(StatusCode::GONE, why),
            }
        }
        ("end-simulator", Some(id)) => {
            simulators.end(id);
            empty(StatusCode::NO_CONTENT)
        }
        _ => empty(StatusCode::NOT_FOUND),
    }
}

async fn answer_with_stories(site: &Site, story_store: &StoryStore, request: Checked<'_>) -> Response<Body> {
    let Checked { resource, head, body, may_take_long } = request;
    let story = &parameter(head, "story");
    let without = &parameter(head, "without");
    match resource {
        "" => text(StatusCode::OK, "text/html; charset=utf-8", PAGE.as_bytes().to_vec()),
        "stories" => text(StatusCode::OK, "application/json", story_store.setup()),
        "status" => match story_store.status().await {
            Some(status) => text(StatusCode::OK, "application/json", status),
            None => empty(StatusCode::NOT_FOUND),
        },
        "follow" => {
            may_take_long.store(true, Ordering::Relaxed);
            // A browser that reconnects sends the id of the last event that it has received. A page that was hidden
            // opens a new stream, and puts this id into the address.
            let last = header(head, HeaderName::from_static("last-event-id")).parse::<u64>().ok();
            let next = last.or_else(|| parameter(head, "next").parse().ok()).unwrap_or(0);
            if let Some(live) = story_store.live(story) {
                return stream(site, || live.follow(next));
            }
            let next = usize::try_from(next).unwrap_or(usize::MAX);
            match story_store.story(story, without).await {
                Ok(story) => {
                    respond(StatusCode::OK, "text/event-stream", Body::Story { story, next, has_ended: false })
                }
                Err(why) => failed(&why),
            }
        }
        "save" | "share" => {
            may_take_long.store(true, Ordering::Relaxed);
            let file = story_store.story(story, without).await.map(|story| match resource {
                "share" => page_with(&story, story_store.rules(), parameter(head, "at").parse().ok()),
                _ => story.to_string(),
            });
            // Sent as a download: if the browser opened it, scripts in it would run with the rights of this page.
            answer_or_error("application/octet-stream", file)
        }
        "entry" => {
            // A log may be long, and its disk slow.
            may_take_long.store(true, Ordering::Relaxed);
            let index = parameter(head, "index").parse().unwrap_or(0);
            let term = parameter(head, "term").parse().ok();
            answer_or_error("application/json", story_store.entry(story, &parameter(head, "node"), index, term).await)
        }
        "lesson" => match story_store.lesson() {
            Some(lesson) => {
                may_take_long.store(true, Ordering::Relaxed);
                stream(site, || lesson.follow())
            }
            None => empty(StatusCode::NOT_FOUND),
        },
        "answer" => match (story_store.lesson(), read(body).await) {
            (Some(lesson), Ok(answer)) => match lesson.answer(&answer) {
                Ok(()) => empty(StatusCode::NO_CONTENT),
                Err(why) => text(StatusCode::UNPROCESSABLE_ENTITY, "text/plain; charset=utf-8", why.into()),
            },
            _ => empty(StatusCode::NOT_FOUND),
        },
        "open" => open(story_store, body, &parameter(head, "name"), may_take_long).await,
        "do" => run_action(story_store, body, may_take_long).await,
        _ => empty(StatusCode::NOT_FOUND),
    }
}

/// An event stream without an end, or an error if `STREAMS_MAX` are open.
fn stream(site: &Site, follow: impl FnOnce() -> mpsc::Receiver<Bytes>) -> Response<Body> {
    match Arc::clone(&site.streams).try_acquire_owned() {
        Ok(permit) => respond(StatusCode::OK, "text/event-stream", Body::Live { events: follow(), _permit: permit }),
        Err(_) => failed("Too many pages are open. Close one, and load this page again."),
    }
}

/// An event stream that has only an error.
fn failed(why: &str) -> Response<Body> {
    let lines: String = why.lines().map(|line| format!("data: {line}\n")).collect();
    text(StatusCode::OK, "text/event-stream", format!("event: failed\n{lines}\n").into())
}

/// The answer to a request, or the sentence that says why there is none.
fn answer_or_error(kind: &'static str, answer: Result<impl Into<Vec<u8>>, String>) -> Response<Body> {
    match answer {
        Ok(answer) => text(StatusCode::OK, kind, answer.into()),
        Err(why) => text(StatusCode::NOT_FOUND, "text/plain; charset=utf-8", why.into()),
    }
}

/// Runs the command of a button.
async fn run_action(story_store: &StoryStore, body: Incoming, may_take_long: &AtomicBool) -> Response<Body> {
    let Some((live, controls)) = story_store.controls() else { return empty(StatusCode::FORBIDDEN) };
    let action = match read(body).await {
        Ok(action) => action,
        Err(status) => return empty(status),
    };
    // A node may take long to stop, and to start again.
    may_take_long.store(true, Ordering::Relaxed);
    match controls.run(live, &action).await {
        Ok(outcome) => {
            let outcome = serde_json::to_vec(&outcome).expect("an outcome is plain data");
            text(StatusCode::OK, "application/json", outcome)
        }
        Err(why) => text(StatusCode::UNPROCESSABLE_ENTITY, "text/plain; charset=utf-8", why.into()),
    }
}

/// Opens a file that a user dropped on the page.
async fn open(story_store: &StoryStore, body: Incoming, name: &str, may_take_long: &AtomicBool) -> Response<Body> {
    // A large file may arrive over a slow connection, and a script may take long to run.
    may_take_long.store(true, Ordering::Relaxed);
    let file = match read(body).await {
        Ok(file) => file,
        Err(StatusCode::PAYLOAD_TOO_LARGE) => {
            let why = format!("This file has more than {} MiB.", STORY_BYTES_MAX >> 20);
            return plain(StatusCode::PAYLOAD_TOO_LARGE, why);
        }
        Err(status) => return plain(status, "This file has not arrived. Drop it again.".to_owned()),
    };
    match story_store.open_file(file, name).await {
        Ok(id) => text(StatusCode::OK, "application/json", format!("{{\"story\":\"{id}\"}}").into()),
        Err(why) => plain(StatusCode::UNPROCESSABLE_ENTITY, why),
    }
}

/// Reads a body.
///
/// # Errors
/// The status for a body that is too long or incomplete, or that stops arriving.
async fn read(body: Incoming) -> Result<Vec<u8>, StatusCode> {
    if body.size_hint().lower() > STORY_BYTES_MAX as u64 {
        return Err(StatusCode::PAYLOAD_TOO_LARGE);
    }
    let (mut body, mut bytes) = (Limited::new(body, STORY_BYTES_MAX), Vec::new());
    while let Some(piece) = timeout(PAUSE_MAX, body.frame()).await.map_err(|_| StatusCode::REQUEST_TIMEOUT)? {
        let piece = piece.map_err(|error| match error.is::<LengthLimitError>() {
            true => StatusCode::PAYLOAD_TOO_LARGE,
            false => StatusCode::BAD_REQUEST,
        })?;
        bytes.extend_from_slice(piece.data_ref().map_or(&[], |data| &data[..]));
    }
    Ok(bytes)
}

fn empty(status: StatusCode) -> Response<Body> {
    let response = Response::builder().status(status);
    response.body(Body::Once(Bytes::new())).expect("a status is valid")
}

fn redirect(place: &str) -> Response<Body> {
    Response::builder()
        .status(StatusCode::SEE_OTHER)
        .header(header::LOCATION, place)
        .header(header::REFERRER_POLICY, "no-referrer")
        .body(Body::Once(Bytes::new()))
        .expect("the secret is ASCII")
}

fn plain(status: StatusCode, words: String) -> Response<Body> {
    text(status, "text/plain; charset=utf-8", words.into())
}

fn text(status: StatusCode, kind: &'static str, bytes: Vec<u8>) -> Response<Body> {
    respond(status, kind, Body::Once(bytes.into()))
}

fn respond(status: StatusCode, kind: &'static str, body: Body) -> Response<Body> {
    Response::builder()
        .status(status)
        .header(header::CONTENT_TYPE, kind)
        .header(header::CONTENT_SECURITY_POLICY, POLICY.as_str())
        .header(header::REFERRER_POLICY, "no-referrer")
        .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
        .header(header::CACHE_CONTROL, "no-store")
        .body(body)
        .expect("all headers are ASCII")
}

/// The body of an answer.
pub(super) enum Body {
    Once(Bytes),
    /// The lines of a story, from line `next` on; line 0 is the header. The id of an event is the number of the next
    /// line to send, so that a browser can resume there.
    Story {
        story: Arc<Story>,
        next: usize,
        has_ended: bool,
    },
    /// A stream without an end.
    Live {
        events: mpsc::Receiver<Bytes>,
        _permit: OwnedSemaphorePermit,
    },
}

impl hyper::body::Body for Body {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let bytes = match self.get_mut() {
            Body::Once(bytes) => Some(mem::take(bytes)).filter(|bytes| !bytes.is_empty()),
            Body::Story { has_ended: true, .. } => None,
            Body::Story { story, next, has_ended } => Some(event(story, next, has_ended)),
            Body::Live { events, .. } => match events.poll_recv(context) {
                Poll::Ready(event) => event,
                Poll::Pending => return Poll::Pending,
            },
        };
        Poll::Ready(bytes.map(|bytes| Ok(Frame::data(bytes))))
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Body::Once(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Body::Story { .. } | Body::Live { .. } => SizeHint::default(),
        }
    }
}

/// The next lines as a server-sent event, or the event that ends the story.
fn event(story: &Story, next: &mut usize, has_ended: &mut bool) -> Bytes {
    let mut text = String::new();
    if *next == 0 {
        text = format!("data: {}\n", serde_json::to_string(&story.header).expect("a header is plain data"));
        *next = 1;
    }
    for _ in 0..RECORDS_PER_EVENT {
        let Some(line) = story.line(*next - 1) else { break };
        text.push_str(&format!("data: {line}\n"));
        *next += 1;
    }
    if text.is_empty() {
        *has_ended = true;
        return Bytes::from_static(b"event: end\ndata: end\n\n");
    }
    format!("id: {next}\n{text}\n").into()
}
