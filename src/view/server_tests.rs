//! Tests of the server, each over a socket.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use raftctl_story::{Header, NODES_MAX, Record, Recorder, State, Story, What};

use super::page::RulePages;
use super::server::{CONNECTIONS_MAX, STREAMS_MAX};
use super::{Content, Controls, Course, EntrySource, LiveStory, ServedLaboratory, Server, Source, StoryStore};

/// The port of a server, and the secret in its path.
struct Site {
    port: String,
    secret: String,
    /// The secret that opens the page only once.
    one_time_secret: String,
}

/// Number of records, enough for several events.
const RECORDS: usize = 1_200;

fn story() -> Story {
    let mut recorder = Recorder::new(Header::new("A test", "script", "steps"));
    (0..RECORDS as u64).for_each(|at| recorder.tell(at, What::say(format!("Number {at}."))));
    recorder.finish()
}

fn source(title: &str) -> Source {
    Source { title: title.to_owned(), story: None, command: None, live: None, entries: None }
}

fn site() -> Site {
    serve(Source { story: Some(Arc::new(story())), ..source("A test") })
}

/// A shell script that replaces this binary.
pub(super) fn program(script: &str) -> PathBuf {
    let program = tempfile::tempdir().unwrap().keep().join("raftctl");
    std::fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
    std::fs::set_permissions(&program, std::os::unix::fs::PermissionsExt::from_mode(0o700)).unwrap();
    program
}

/// A cluster that seems to run, and a program that reads one value, and otherwise fails with its arguments.
fn live_site(has_controls: bool) -> (Site, Arc<LiveStory>) {
    let program = program(
        r#"[ "$*" = "get city --node n1" ] && echo '{"found":true,"value":"Oslo","revision":4}' && exit
        echo '{"message":"'$RAFTCTL_CLUSTER: $*'"}' >&2; exit 1"#,
    );
    let mut header = Header::new("demo", "cluster", "us");
    header.nodes = vec!["n1".into(), "n2".into()];
    let controls = has_controls.then(|| Controls::new(program, "demo", " --cluster demo").without_user_data());
    let live = Arc::new(LiveStory::new(header, controls, false));
    (serve(Source { live: Some(Arc::clone(&live)), ..source("demo") }), live)
}

fn serve(first: Source) -> Site {
    serve_with("/nonexistent/raftctl".into(), first)
}

fn serve_with(program: PathBuf, first: Source) -> Site {
    serve_content(StoryStore::new(program, RulePages::new(), first).into())
}

/// A server on a thread of its own, which ends with the test process.
fn serve_content(content: Content) -> Site {
    let (sender, addresses) = mpsc::channel();
    thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let server = Server::bind(0, content).await.expect("a port is free");
            sender.send((server.address(), server.one_time_address())).expect("the test waits for them");
            server.serve().await;
        });
    });
    let (address, one_time_address) = addresses.recv().expect("the server has started");
    let (port, secret) = address.strip_prefix("http://127.0.0.1:").expect("it is loopback").split_once('/').unwrap();
    let one_time_secret = one_time_address.rsplit_once('/').expect("it has a path").1.to_owned();
    Site { port: port.to_owned(), secret: secret.trim_end_matches('/').to_owned(), one_time_secret }
}

impl Site {
    fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(format!("127.0.0.1:{}", self.port)).expect("it listens");
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        stream
    }

    /// Status, headers and body of an answer.
    fn ask(&self, line: &str, headers: &str) -> (u16, String, String) {
        let mut stream = self.connect();
        write!(stream, "{line} HTTP/1.1\r\n{headers}\r\n").unwrap();
        answer(stream)
    }

    fn host(&self) -> String {
        format!("Host: 127.0.0.1:{}\r\n", self.port)
    }

    /// Sends the action of a button as the page does.
    fn act(&self, action: &str) -> (u16, String, String) {
        let origin = format!("Origin: http://127.0.0.1:{}\r\nContent-Type: application/json\r\n", self.port);
        let mut stream = self.connect();
        let (secret, host, length) = (&self.secret, self.host(), action.len());
        write!(stream, "POST /{secret}/do HTTP/1.1\r\n{host}{origin}Content-Length: {length}\r\n\r\n{action}").unwrap();
        answer(stream)
    }

    fn get(&self, page: &str) -> (u16, String, String) {
        self.ask(&format!("GET /{}/{page}", self.secret), &self.host())
    }

    /// Everything that a new page gets of a running cluster until it has caught up.
    fn follow_up_to_now(&self) -> String {
        let mut stream = self.connect();
        write!(stream, "GET /{}/follow?story=first HTTP/1.1\r\n{}\r\n", self.secret, self.host()).unwrap();
        let mut events = String::new();
        while !events.contains("event: live") {
            let mut bytes = [0; 65_536];
            let length = stream.read(&mut bytes).expect("it goes on");
            assert!(length > 0, "the stream never ends: {events}");
            events.push_str(&String::from_utf8_lossy(&bytes[..length]));
        }
        events
    }
}

fn answer(mut stream: TcpStream) -> (u16, String, String) {
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("an answer, then the end");
    let (head, body) = text.split_once("\r\n\r\n").expect("a head ends");
    let status = head.split(' ').nth(1).and_then(|word| word.parse().ok()).expect("a status");
    (status, head.to_lowercase(), body.to_owned())
}

#[test]
fn only_the_page_of_a_laboratory_reaches_its_simulators() {
    let program = program(r#"while read -r request; do echo '{"Ok":"done"}'; done"#);
    let course = Course { lessons: Vec::new(), riddles: Vec::new(), words: [].into() };
    let laboratory = serve_content(Content::Laboratory(ServedLaboratory::new(program, &RulePages::new(), &course)));
    let own = "Host: localhost\r\nOrigin: http://localhost\r\nContent-Type: application/octet-stream\r\n";
    let post = |site: &Site, page: &str, headers: &str| site.ask(&format!("POST /{}/{page}", site.secret), headers).0;
    for (page, status) in [("start-simulator", 200), ("simulate?id=1", 200), ("end-simulator?id=1", 204)] {
        assert_eq!(laboratory.ask(&format!("POST /wrong/{page}"), own).0, 404);
        assert_eq!(laboratory.get(page).0, 405);
        assert_eq!(post(&laboratory, page, &own.replace("localhost", "other.test")), 421);
        assert_eq!(post(&laboratory, page, &own.replace("//localhost", "//other.test")), 403);
        assert_eq!(post(&laboratory, page, &own.replace("application/octet-stream", "text/plain")), 403);
        assert_eq!(post(&laboratory, page, own), status);
    }
    assert_eq!(post(&laboratory, "simulate?id=1", own), 410);
    assert_eq!(post(&site(), "start-simulator", own), 404, "a server of stories has no simulators");
    let (_, head, _) = laboratory.get("");
    assert!(head.contains("default-src 'none'") && !head.contains("unsafe"), "{head}");
}

#[test]
fn without_the_secret_there_is_nothing() {
    let site = site();
    assert_eq!(site.secret.len(), 22, "128 bits");
    assert_ne!(site.secret, self::site().secret, "it is new for each start");
    let wrong = format!("{}{}", if site.secret.starts_with('A') { 'B' } else { 'A' }, &site.secret[1..]);
    for path in ["/", "/stories", "/favicon.ico", &format!("/{wrong}/"), &format!("/x{}/", site.secret)] {
        let (status, _, body) = site.ask(&format!("GET {path}"), &site.host());
        assert_eq!((status, body.as_str()), (404, ""), "{path}");
    }
    let (status, head, body) = site.get("");
    assert!(status == 200 && body.contains("</html>"), "{head}");
}

#[test]
fn a_foreign_name_for_this_machine_gets_only_the_reason_and_a_forwarded_port_the_page() {
    let site = site();
    let path = format!("GET /{}/", site.secret);
    let names = ["evil.example", "me-8000.app.github.dev", "localhost.evil.example:1", "127.0.0.1.evil.example", ":1"];
    for host in names.into_iter().chain([format!("evil.example:{}", site.port).as_str()]) {
        let (status, _, body) = site.ask(&path, &format!("Host: {host}\r\n"));
        assert!(status == 421 && body.contains("only at 127.0.0.1 and localhost"), "{host}: {body}");
        assert!(!body.contains(&site.secret) && !body.contains(&site.port));
    }
    assert_eq!(site.ask(&path, "").0, 421, "no name at all");
    for host in ["127.0.0.1", "localhost:1", "[::1]:9999", &format!("LOCALHOST:{}", site.port)] {
        assert_eq!(site.ask(&path, &format!("Host: {host}\r\n")).0, 200, "{host}");
    }
}

#[test]
fn the_page_may_load_nothing_and_nobody_may_frame_it() {
    let (_, head, body) = site().get("");
    let policy = head.lines().find(|line| line.starts_with("content-security-policy")).expect("there is one");
    for part in ["default-src 'none'", "script-src 'sha256-", "style-src 'sha256-", "frame-ancestors 'none'"] {
        assert!(policy.contains(part), "{policy}");
    }
    assert!(!policy.contains("unsafe") && !body.contains("style=\"") && !body.contains("onclick=\""));
    for line in ["referrer-policy: no-referrer", "x-content-type-options: nosniff", "cache-control: no-store"] {
        assert!(head.contains(line), "{head}");
    }
}

#[test]
fn only_our_own_page_may_send_anything() {
    let site = site();
    let file = story().to_string();
    let post = |origin: &str, kind: &str, body: &str| {
        let mut stream = site.connect();
        let (secret, host, length) = (&site.secret, site.host(), file.len());
        write!(stream, "POST /{secret}/open HTTP/1.1\r\n{host}{origin}Content-Type: {kind}\r\n").unwrap();
        write!(stream, "Content-Length: {length}\r\n\r\n{body}").unwrap();
        let mut start = [0; 12];
        stream.read_exact(&mut start).expect("an answer begins");
        String::from_utf8_lossy(&start[9..]).into_owned()
    };
    let ours = format!("Origin: http://127.0.0.1:{}\r\n", site.port);
    let bytes = "application/octet-stream";
    assert_eq!(post("", bytes, ""), "403");
    assert_eq!(post("Origin: https://evil.example\r\n", bytes, ""), "403");
    assert_eq!(post("Origin: null\r\n", bytes, ""), "403");
    assert_eq!(post("Origin: http://127.0.0.1:1\r\n", bytes, ""), "403", "another program on this machine");
    assert_eq!(post(&ours, "text/plain", ""), "403", "a form can send that");
    assert_eq!(post(&ours, bytes, &file), "200");
    let (_, _, listing) = site.get("stories");
    assert!(listing.contains("\"id\":\"file-1\",\"title\":\"A test\""), "{}", &listing[..300]);
    assert_eq!(site.get("open").0, 405);
}

#[test]
fn a_file_may_take_longer_than_other_requests() {
    let (site, file) = (site(), story().to_string());
    let origin = format!("Origin: http://127.0.0.1:{}\r\nContent-Type: application/octet-stream\r\n", site.port);
    let mut stream = site.connect();
    let (secret, host, length) = (&site.secret, site.host(), file.len());
    write!(stream, "POST /{secret}/open HTTP/1.1\r\n{host}{origin}Content-Length: {length}\r\n\r\n").unwrap();
    for piece in file.as_bytes().chunks(length.div_ceil(3)) {
        // In tests, other requests have one second in all.
        thread::sleep(Duration::from_millis(500));
        stream.write_all(piece).expect("the server still reads");
    }
    assert_eq!(answer(stream).0, 200);
}

#[test]
fn a_request_that_is_too_long_is_refused() {
    let site = site();
    let long = format!("{}X-Long: {}\r\n", site.host(), "x".repeat(9_000));
    let mut stream = site.connect();
    write!(stream, "GET /{}/ HTTP/1.1\r\n{long}\r\n", site.secret).unwrap();
    let mut response = Vec::new();
    // Unread bytes of the request may cut the answer off.
    let _ = stream.read_to_end(&mut response);
    let response = String::from_utf8_lossy(&response);
    assert!(response.is_empty() || response.starts_with("HTTP/1.1 431"), "{response}");
    let origin = format!("Origin: http://127.0.0.1:{}\r\nContent-Type: application/octet-stream\r\n", site.port);
    let huge = format!("{}{origin}Content-Length: {}\r\n", site.host(), (64 << 20) + 1);
    assert_eq!(site.ask(&format!("POST /{}/open", site.secret), &huge).0, 413);
}

#[test]
fn a_story_goes_on_where_a_connection_was_lost() {
    let site = site();
    let (status, head, all) = site.get("follow?story=first");
    assert!(status == 200 && head.contains("text/event-stream"), "{head}");
    let lines = |text: &str| text.matches("data: {\"t\":").count();
    assert!(all.contains("data: {\"schema\":\"raftctl.story/v1\"") && lines(&all) == RECORDS);
    assert!(all.contains("event: end\n"), "it says that this is all");
    let path = format!("GET /{}/follow?story=first", site.secret);
    let (_, _, rest) = site.ask(&path, &format!("{}Last-Event-ID: 1001\r\n", site.host()));
    assert_eq!(lines(&rest), RECORDS - 1_000);
    assert!(rest.contains("Number 1000.") && !rest.contains("Number 999."));
    assert_eq!(site.get("follow?story=first&next=1001").2, rest, "a page that was hidden opens a new stream");
    for (query, why) in [
        ("story=none", "There is no such story."),
        ("story=first&without=nothing", "There is no such rule."),
        ("story=first&without=R47", "this story is a recording"),
        ("story=../../etc/passwd", "There is no such story."),
    ] {
        let (_, _, answer) = site.get(&format!("follow?{query}"));
        assert!(answer.contains("event: failed") && answer.contains(why), "{query}: {answer}");
    }
}

#[test]
fn a_story_without_two_rules_is_found_by_the_encoded_list_of_them() {
    let mut story = story();
    story.header.without = vec!["R47".to_owned(), "R20".to_owned()];
    let site = serve(Source { story: Some(Arc::new(story)), ..source("A test") });
    for page in ["follow", "save", "share"] {
        let (status, _, response) = site.get(&format!("{page}?story=first&without=R47%2CR20"));
        assert!(status == 200 && response.contains("Number 7."), "{page}: {status}");
    }
}

#[test]
fn a_dropped_story_may_be_in_any_encoding_that_the_command_reads() {
    let store = StoryStore::new("/nonexistent/raftctl".into(), RulePages::new(), source("A test"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let marked = format!("\u{feff}{}", story());
    let wide: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (file, id) in [(marked.into_bytes(), "file-1"), (wide, "file-2")] {
        assert_eq!(runtime.block_on(store.open_file(file, "a.story")), Ok(id.to_owned()));
    }
    let refused = runtime.block_on(store.open_file(vec![0x89, 0xff, 0xff], "a.png"));
    assert_eq!(refused, Err("This is not a text file, so it is not a story.".to_owned()));
}

#[test]
fn the_address_that_a_browser_is_started_with_works_once() {
    let site = site();
    let ask = || site.ask(&format!("GET /{}", site.one_time_secret), &site.host());
    let (status, head, _) = ask();
    assert!(status == 303 && head.contains(&format!("location: /{}/", site.secret.to_lowercase())), "{head}");
    assert_eq!(ask().0, 404);
}

#[test]
fn slow_and_silent_clients_delay_others_only_for_a_while() {
    let site = site();
    let mut silent: Vec<TcpStream> = (0..CONNECTIONS_MAX).map(|_| site.connect()).collect();
    // All connections are taken: the next request is answered when the time limit of the others has passed.
    let mut waiting = site.connect();
    write!(waiting, "GET /{}/stories HTTP/1.1\r\n{}\r\n", site.secret, site.host()).unwrap();
    waiting.set_read_timeout(Some(Duration::from_millis(200))).unwrap();
    let early = waiting.read(&mut [0; 1]).expect_err("there is no free connection").kind();
    assert!(matches!(early, ErrorKind::WouldBlock | ErrorKind::TimedOut), "{early}");
    waiting.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    assert_eq!(answer(waiting).0, 200);
    let mut rest = Vec::new();
    silent[0].read_to_end(&mut rest).expect("it was closed, not reset");
}

#[test]
fn a_server_with_many_pages_open_still_answers_and_refuses_one_more_at_once() {
    let (site, _) = live_site(true);
    let follow = || {
        let mut stream = site.connect();
        write!(stream, "GET /{}/follow?story=first HTTP/1.1\r\n{}\r\n", site.secret, site.host()).unwrap();
        let mut begin = [0; 12];
        stream.read_exact(&mut begin).expect("the stream begins");
        stream
    };
    let _pages: Vec<TcpStream> = (0..STREAMS_MAX).map(|_| follow()).collect();
    assert_eq!(site.get("stories").0, 200);
    let (_, _, refused) = site.get("follow?story=first");
    assert!(refused.contains("event: failed") && refused.contains("Too many pages are open"), "{refused}");
}

#[test]
fn only_this_machine_can_connect() {
    let port = site().port.parse::<u16>().expect("a number");
    // A server that listens on all addresses would answer at both.
    let answers = |address: &str| TcpStream::connect((address, port)).is_ok();
    assert!(answers("127.0.0.1") && !answers("127.0.0.2"));
}

#[test]
fn a_button_runs_the_command_that_it_shows_and_nothing_else() {
    let (site, _) = live_site(true);
    for (action, shown, run, value) in [
        (r#"{"do":"kill","node":"n1"}"#, "cluster kill --cluster demo n1", "cluster kill n1", ""),
        (
            r#"{"do":"cut","node":"n1","from":"n2","one_way":true}"#,
            "cluster isolate --cluster demo n1 --from n2 --one-way",
            "cluster isolate n1 --from n2 --one-way",
            "",
        ),
        (
            r#"{"do":"fault","node":"n1","fault":"slow-disk"}"#,
            "cluster fault --cluster demo n1 --slow-disk 80ms",
            "cluster fault n1 --slow-disk 80ms",
            "",
        ),
        (r#"{"do":"write"}"#, "put --cluster demo city Oslo", "put city Oslo", r#","value":"Oslo""#),
        (r#"{"do":"write"}"#, "put --cluster demo city Lima", "put city Lima", r#","value":"Lima""#),
        (
            r#"{"do":"write","node":"n2"}"#,
            "put --cluster demo city Rome --node n2",
            "put city Rome --node n2",
            r#","value":"Rome""#,
        ),
        (r#"{"do":"read","node":"n2"}"#, "get --cluster demo city --node n2", "get city --node n2", ""),
        (
            r#"{"do":"split","nodes":["n1"],"from":["n2"]}"#,
            "cluster isolate --cluster demo n1 --from n2",
            "cluster isolate n1 --from n2",
            "",
        ),
        (r#"{"do":"heal"}"#, "cluster heal --cluster demo", "cluster heal", ""),
        (
            r#"{"do":"fault","node":"n1","fault":"campaign"}"#,
            "cluster fault --cluster demo n1 --campaign",
            "cluster fault n1 --campaign",
            "",
        ),
    ] {
        let (status, _, done) = site.act(action);
        let expected = format!(r#"{{"command":"raftctl {shown}","ok":false,"says":"demo: {run}"{value}}}"#);
        assert_eq!((status, done), (200, expected));
    }
    let read = r#"{"command":"raftctl get --cluster demo city --node n1","ok":true,"says":"","value":"Oslo"}"#;
    assert_eq!(site.act(r#"{"do":"read","node":"n1"}"#).2, read);
    for wrong in [
        r#"{"do":"kill","node":"n3"}"#,
        r#"{"do":"kill","node":"--all"}"#,
        r#"{"do":"cut","node":"n1","from":"n2; reboot"}"#,
        r#"{"do":"split","nodes":["n1"],"from":["n2","--all"]}"#,
        r#"{"do":"kill","node":"n1","signal":"STOP"}"#,
        r#"{"do":"down"}"#,
        r#"{"do":"write","value":"x"}"#,
        "kill n1",
        "",
    ] {
        let (status, _, why) = site.act(wrong);
        assert!(status == 422 && why.starts_with("Th"), "{wrong}: {status} {why}");
    }
}

#[test]
fn a_button_gets_its_answer_however_long_the_command_takes() {
    let mut header = Header::new("demo", "cluster", "us");
    header.nodes = vec!["n1".into()];
    // In tests, other requests have one second in all.
    let controls = Controls::new(program("sleep 1.5"), "demo", "");
    let live = Some(Arc::new(LiveStory::new(header, Some(controls), false)));
    let site = serve(Source { live, ..source("demo") });
    let (status, _, done) = site.act(r#"{"do":"restart","node":"n1"}"#);
    assert_eq!((status, done.as_str()), (200, r#"{"command":"raftctl cluster restart n1","ok":true,"says":""}"#));
}

#[test]
fn an_entry_may_take_longer_than_other_requests() {
    let entry = r#"{"index":3,"term":2,"time":null,"kind":"noop","says":"no-op","payload_bytes":0}"#;
    let paths = EntrySource::Paths([("n1".to_owned(), "n1".into())].into());
    let source = Source { story: Some(Arc::new(story())), entries: Some(paths), ..source("x") };
    // In tests, other requests have one second in all.
    let site = serve_with(program(&format!("sleep 1.5; echo '{entry}'")), source);
    let (status, _, read) = site.get("entry?story=first&node=n1&index=3");
    assert!(status == 200 && read.contains("no-op"), "{status} {read}");
}

#[test]
fn a_command_continues_after_its_page_was_closed() {
    let program = program(r#"echo >"$0.begun"; until [ -e "$0.wanted" ]; do sleep 0.01; done; echo >"$0.done""#);
    let file = |ending: &str| program.with_extension(ending);
    let appears = async |ending: &str| {
        while !file(ending).exists() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let mut header = Header::new("demo", "cluster", "us");
    header.nodes = vec!["n1".into()];
    let (live, controls) = (LiveStory::new(header, None, false), Controls::new(program.clone(), "demo", ""));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let action = br#"{"do":"restart","node":"n1"}"#;
        // The server drops its answer when the page has closed the connection.
        tokio::select! {
            outcome = controls.run(&live, action) => panic!("the command must still wait: {outcome:?}"),
            () = appears("begun") => {}
        }
        std::fs::write(file("wanted"), "").unwrap();
        tokio::time::timeout(Duration::from_secs(60), appears("done")).await.expect("the command continues");
    });
}

#[test]
fn an_entry_is_read_from_the_log_by_the_command_that_is_shown() {
    let reads = program(
        r#"[ "$5" = 9 ] && echo '{"message":"damaged data in x"}' >&2 && exit 7
        echo '{"note":"compacted"}'
        [ "$5" = 3 ] && echo '{"index":3,"term":2,"time":null,"kind":"command","says":"'$*'","payload_bytes":8}'"#,
    );
    let paths = EntrySource::Paths([("n1".to_owned(), "demo.tar:n1".into())].into());
    let source = Source { story: Some(Arc::new(story())), entries: Some(paths), ..source("x") };
    let site = serve_with(reads, source);
    assert!(site.get("stories").2.contains(r#""live":false,"entries":true"#));
    let ask = |query: &str| {
        let (status, _, says) = site.get(&format!("entry?{query}"));
        (status, says)
    };
    let run = "log show demo.tar:n1 --index 3";
    let entry = format!(
        r#"{{"command":"raftctl {run}","index":3,"term":2,"time":null,"kind":"command","says":"{run}","payload_bytes":8}}"#
    );
    assert_eq!(ask("story=first&node=n1&index=3"), (200, entry));
    for (query, why) in [
        ("story=first&node=n1&index=4", "The log of n1 does not have entry 4 any more."),
        ("story=first&node=n1&index=3&term=1", "The log of n1 does not have entry 3 of term 1 any more."),
        ("story=first&node=n1&index=9", "damaged data in x"),
        ("story=first&node=n2&index=3", "The log of \"n2\" is not here."),
        ("story=figure_8&node=n1&index=3", "The entries of this story are not here."),
        ("story=none&node=n1&index=3", "There is no such story."),
    ] {
        assert_eq!(ask(query), (404, why.to_owned()), "{query}");
    }
}

#[test]
fn no_other_page_can_press_a_button() {
    let (site, _) = live_site(true);
    let ours = format!("Origin: http://127.0.0.1:{}\r\n", site.port);
    let json = "Content-Type: application/json\r\n";
    let post =
        |secret: &str, headers: &str| site.ask(&format!("POST /{secret}/do"), &format!("{}{headers}", site.host())).0;
    let secret = site.secret.as_str();
    for headers in [
        format!("{json}Content-Length: 2\r\n"),
        format!("Origin: https://evil.example\r\n{json}Content-Length: 2\r\n"),
        format!("Origin: null\r\n{json}Content-Length: 2\r\n"),
        format!("{ours}Content-Type: text/plain\r\nContent-Length: 2\r\n"),
        format!("{ours}Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 2\r\n"),
    ] {
        assert_eq!(post(secret, &headers), 403, "{headers}");
    }
    assert_eq!(post("wrong", &format!("{ours}{json}Content-Length: 2\r\n")), 404);
    assert_eq!(post(secret, &format!("{ours}{json}Content-Length: 65537\r\n")), 413);
    assert_eq!(post(secret, &format!("{ours}{json}Transfer-Encoding: chunked\r\n")), 413, "its length is not known");
    assert_eq!(site.get("do").0, 405, "no link can");
    // A server without buttons refuses actions, too.
    let (read_only, _) = live_site(false);
    assert_eq!(read_only.act(r#"{"do":"write"}"#).0, 403);
    assert_eq!(self::site().act(r#"{"do":"write"}"#).0, 403);
}

#[test]
fn events_of_a_running_cluster_reach_the_page_at_once() {
    let (site, live) = live_site(true);
    live.add(vec![Record::new(1, What::say("One."))]);
    let mut stream = site.connect();
    write!(stream, "GET /{}/follow?story=first HTTP/1.1\r\n{}\r\n", site.secret, site.host()).unwrap();
    let mut events = String::new();
    let mut wait_for = |words: &str| {
        while !events.contains(words) {
            let mut bytes = [0; 4_096];
            let length = stream.read(&mut bytes).expect("it goes on");
            assert!(length > 0, "the stream never ends: {events}");
            events.push_str(&String::from_utf8_lossy(&bytes[..length]));
        }
    };
    wait_for("One.");
    wait_for("event: live");
    live.add(vec![Record::new(2, What::say("Two."))]);
    wait_for("Two.");
    let saved = site.get("save?story=first");
    assert!(saved.0 == 200 && Story::read(&saved.2).is_ok_and(|story| story.lines().len() == 2), "{saved:?}");
    let listing = site.get("stories").2;
    assert!(listing.contains(r#""live":true"#) && listing.contains(r#""controls":true,"flags":" --cluster demo""#));
}

#[test]
fn a_page_that_connects_late_gets_every_event_so_far() {
    let (site, live) = live_site(true);
    let happens = |at_us, what: What| live.add(vec![Record::new(at_us, what)]);
    happens(0, What::State(State::down("n2".into())));
    happens(1, What::fault(Some("n1"), "kill", "was killed".into()));
    for at_us in 2..30_000 {
        let (node, m, says) = ("n2".to_owned(), at_us.to_string(), "Heartbeat".to_owned());
        happens(at_us, What::Sent { node, to: "n1".into(), m, term: 2, says });
    }
    happens(30_000, What::fault(Some("n1"), "start", "was started".into()));
    let events = site.follow_up_to_now();
    assert_eq!((events.matches("was killed").count(), events.matches("was started").count()), (1, 1));
    assert!((1_000..4_100).contains(&events.matches("Heartbeat").count()), "only the newest messages are sent");
}

#[test]
fn a_shared_page_has_the_events_of_a_story_that_has_outgrown_its_limit() {
    let (_, live) = live_site(true);
    live.add(vec![Record::new(0, What::State(State::down("n2".into())))]);
    live.add(vec![Record::new(1, What::fault(Some("n1"), "kill", "was killed".into()))]);
    let arrival = |at_us| Record::new(at_us as u64, What::Got { node: "n2".into(), m: String::new() });
    live.add((2..raftctl_story::RECORDS_MAX + 2).map(arrival).collect());
    let story = live.story();
    assert_eq!(story.lines().filter(|line| line.contains("was killed")).count(), 1);
    assert!((170_000..raftctl_story::RECORDS_MAX).contains(&story.lines().len()), "{}", story.lines().len());
}

#[test]
fn a_page_gets_only_records_of_nodes_that_its_header_names() {
    let (site, live) = live_site(true);
    let kill = |node: usize| What::fault(Some(&format!("n{node}")), "kill", "was killed".into());
    live.add((1..=NODES_MAX + 4).map(|node| Record::new(1, kill(node))).collect());
    let events = site.follow_up_to_now();
    assert!(events.contains(&format!("\"n{NODES_MAX}\"]")), "{events}");
    assert_eq!(events.matches("was killed").count(), NODES_MAX);
}

#[test]
fn a_shared_page_has_its_story_in_itself_and_no_markup_of_it() {
    let mut recorder = Recorder::new(Header::new("</script><img src=x>", "script", "steps"));
    recorder.tell(1, What::say("</script><script>alert(1)</script>"));
    let story = Some(Arc::new(recorder.finish()));
    let site = serve(Source { story, ..source("x") });
    let (status, head, page) = site.get("share?story=first");
    assert!(status == 200 && head.contains("application/octet-stream"), "{head}");
    assert!(page.contains("http-equiv=\"Content-Security-Policy\"") && page.contains("id=\"shared\""));
    assert_eq!((page.matches("<script").count(), page.matches("<img").count()), (2, 0));
}
