//! `raftctl view`: produces, saves and plays stories, and a real browser shows the page correctly.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::common::{Home, has_program, raftctl, wait_until};

mod address;
mod agreement;
mod browser;
mod laboratory;
mod lesson;
mod page;
mod past;
mod tour;

use browser::Browser;
use page::Page;

/// Variable that makes this test take the picture for the README again.
const REGENERATE: &str = "RAFTCTL_REGENERATE";

/// A running server, and the address that it printed.
struct Viewer {
    child: Child,
    url: String,
}

impl Viewer {
    fn new(home: &Path, words: &[&str]) -> Viewer {
        let mut command = raftctl(home, &[&["view"], words, &["--no-open"]].concat());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the binary runs");
        let mut url = String::new();
        BufReader::new(child.stdout.take().expect("it is piped")).read_line(&mut url).expect("an address");
        assert!(url.starts_with("http://127.0.0.1:"), "{url}");
        Viewer { child, url: url.trim().to_owned() }
    }

    /// Interrupts the server, like Ctrl-C.
    fn interrupt(&mut self) {
        kill_process(Pid::from_child(&self.child), Signal::INT).expect("it runs");
        assert!(self.child.wait().expect("it ends").success());
    }
}

impl Drop for Viewer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn stories_come_from_names_seeds_scripts_and_files() {
    let home = Home::new();
    let saved = home.0.path().join("saved.story");
    let path = saved.to_str().expect("a plain path");
    let told = home.ok(&["view", "figure_8", "--save", "-"]).stdout;
    home.ok(&["view", "figure-8", "--save", path]);
    assert_eq!(fs::read_to_string(&saved).expect("it was written"), told);
    assert_eq!(home.ok(&["view", path, "--save", "-"]).stdout, told, "a recording is itself");
    assert_eq!(home.run(&["view", "figure_8", "--save", path]).exit, 1, "nothing is overwritten");

    let header: Value = serde_json::from_str(told.lines().next().expect("a header")).expect("JSON");
    assert_eq!((&header["title"], &header["command"]), (&"Figure 8".into(), &"raftctl view figure_8".into()));
    let broken = home.ok(&["view", "figure_8", "--break", "R47", "--save", "-"]).stdout;
    let kinds = |kind: &str| broken.lines().filter(|line| line.contains(&format!("\"is\":\"{kind}\""))).count();
    assert_eq!((kinds("differs"), kinds("broken")), (1, 1));

    let ignored = home.ok(&["view", "figure_8", "--nodes", "5", "--break", "R47", "--save", "-"]).stderr;
    assert!(ignored.contains("ignoring --nodes 5:"), "{ignored}");

    let seed = home.ok(&["view", "7", "--nodes", "3", "--time", "2s", "--save", "-"]).stdout;
    assert!(seed.lines().count() > 100 && seed.contains("\"command\":\"raftctl view 7 --time 2s --nodes 3\""));
    let picture = home.0.path().join("picture.png");
    fs::write(&picture, b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR").expect("it can be written");
    let picture = picture.to_str().expect("a plain path");
    for (words, complaint) in [
        (&["view", "no_such_story"][..], "E0804"),
        (&["view", "a_leader"], "could mean"),
        (&["view", path, "--break", "R47"], "recording"),
        (&["view", "missing.story"], "E0107"),
        (&["view", picture], "is not a story"),
    ] {
        let refused = home.run(words);
        assert!(refused.exit == 2 && refused.stderr.contains(complaint), "{words:?}: {refused:?}");
    }
}

/// Script that lists the layout faults of the page, one per line.
const LAYOUT: &str = include_str!("view/layout.js");

/// Script that checks, from then on, that the picture shows what each headline says.
const HEADLINES: &str = include_str!("view/headlines.js");

/// Checks the layout of the page in its present state, in all sizes, light and dark.
fn check_layout(browser: &mut Browser, state: &str) {
    for (width, height) in [(1280, 800), (1024, 700), (390, 844), (1920, 1080)] {
        // Colours do not depend on the size, so the largest size is checked only once.
        for is_dark in [false, true].into_iter().take(if width > 1280 { 1 } else { 2 }) {
            browser.resize(width, height, is_dark);
            let theme = if is_dark { "dark" } else { "light" };
            browser.run(&format!("setTheme('{theme}')"));
            browser.wait("stageWidth == $('#stage').clientWidth && stageHeight == $('#stage').clientHeight");
            assert_eq!(browser.text(LAYOUT), "", "{state}, {width} x {height}, {theme}");
        }
    }
}

#[test]
#[ignore = "thorough"]
fn the_page_plays_a_story_at_every_size() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let viewer = Viewer::new(home.0.path(), &["figure_8"]);
    let mut browser = Browser::start();
    for (width, height, is_dark) in [(1280, 800, false), (1024, 700, true), (390, 844, false)] {
        browser.resize(width, height, is_dark);
        browser.open(&viewer.url);
        browser.wait("story && story.length > 0");
        // Plays up to the question, which stops the film.
        browser.run("seek(story.questions[0].position - 50); playing = true");
        browser.wait("openQuestion && !playing");
        browser.run("$('[data-answer=\"1\"]').click()");
        assert!(browser.text("$('#card').textContent").contains("Right. Watch n5."));
        browser.run("$('[data-go=on]').click(); $('.speed').value = 4");
        browser.run("seek(story.length - 400); playing = true");
        browser.wait("!playing && openCard");
        assert!(
            browser.text("$('#card').textContent").contains("Raft paper §5.4.2"),
            "the last card explains the rule"
        );
        browser.run("seek(0)");
        assert!(browser.text("String(world.events.length)").parse::<u32>().expect("a number") < 9, "it goes back");
    }
    // Without the rule the promise is broken, and the page marks where the stories begin to differ.
    browser.run("openRule('R47'); $('[data-without=R47]').click()");
    browser.wait("story.without.length == 1");
    browser.run("seek(story.length)");
    browser.wait("document.body.classList.contains('alarm')");
    assert!(browser.text("$('#caption').textContent").starts_with("Leader Completeness is violated: n5 leads term 5"));
    assert!(browser.text("story.differs.n") == "n1");
    // An exported picture looks like the page, also in a program that lacks the page's style sheet.
    let drawn = "(() => { const svg = new DOMParser().parseFromString(asSvg(), 'image/svg+xml').documentElement, leader = \
        $('.leader .body'), circles = [...svg.querySelectorAll('circle')]; return [svg.querySelector('title').textContent == \
        $('#caption').textContent, circles.some(one => one.getAttribute('fill') == getComputedStyle(leader).fill && \
        one.getAttribute('r') == leader.getAttribute('r')), svg.querySelectorAll('[class], [style]').length].join(); })()";
    assert_eq!(browser.text(drawn), "true,true,0");
    let fastest = "(() => { let best = 99; for (let i = 0; i < 60; i++) { const t = performance.now(); seek(i * 100); best = \
        Math.min(best, performance.now() - t); } return String(best); })()";
    let frame_ms: f64 = browser.text(fastest).parse().expect("milliseconds");
    assert!(frame_ms < 1_000.0 / 60.0, "a frame takes {frame_ms} ms, so the film is not smooth");
    // A new entry must leave most table cells of the logs as they are: building all of them again would take too long.
    let stay = "(() => { const places = () => [...document.querySelectorAll('#logs td')]; for (let i = 0; ; i++) { const before = places(), \
        was = drawn.logs; seek(i * 100); if (i && drawn.logs != was) return String(places().filter(td => before.includes(td)).length / before.length); } })()";
    let stay: f64 = browser.text(stay).parse().expect("a share");
    assert!(stay > 0.8, "{stay} of the places stay when one entry comes");
    assert_eq!(browser.complaints(), Vec::<String>::new());
}

#[test]
#[ignore = "thorough"]
fn nothing_is_cut_off_covered_or_pale_in_any_state() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let viewer = Viewer::new(home.0.path(), &["figure_8"]);
    let mut browser = Browser::start();
    browser.resize(1280, 800, false);
    browser.open(&format!("{}#play=0", viewer.url));
    browser.wait("story && story.length > 0");
    let refusal = "story.messages.find(m => /^VoteRefuse/.test(m.text))";
    let show = |id: &str, without: &str| format!("openStory('{id}', '{without}', 0, false)");
    for (state, script, is_there) in [
        (
            "a question",
            "seek(story.questions[0].position - 1); openQuestion = { question: story.questions[0], state: 'open' }; draw()",
            "openQuestion",
        ),
        ("a wrong answer", "answerQuestion(0)", "openQuestion.state == 0"),
        (
            "a long note on the stage",
            "seek(story.records.findLast(r => r.what == 'truncated').position + 300)",
            "$('.note')",
        ),
        ("a rule", "openRule('R47')", "openCard"),
        ("another story", &show("a_split_vote_is_decided_by_new_timeouts", ""), "/split/.test(story.id)"),
        ("a split vote", &format!("seek({refusal}.end + 20)"), "$('.note')"),
        ("a refusal", &format!("openMessage({refusal})"), "openCard"),
        ("keys", "$('#keys').showModal()", "$('#keys').open"),
        ("all stories", "$('#keys').close(); listStories(); $('#stories').showModal()", "$('#shelf button')"),
        ("a story without a rule", &format!("$('#stories').close(); {}", show("first", "R47")), "story.without.length"),
        ("a broken promise", "seek(story.length)", "world.broken"),
        (
            "two nodes and a witness",
            &show("a_witness_lets_one_of_two_go_on_and_never_both", ""),
            "/nobody/.test($('#witness').textContent)",
        ),
        (
            "a witness that names a node",
            "seek(story.records.find(r => r.what == 'went-on-alone').position + 1)",
            "/names n1/.test($('#witness').textContent)",
        ),
    ] {
        browser.run(script);
        browser.wait(is_there);
        check_layout(&mut browser, state);
    }
    browser.run(&format!("openFile(new File([{}], 'nine.story'))", json!(reigns_of_nine())));
    browser.wait("story.nodes.length == 9");
    for second in 1..=9 {
        browser.run(&format!("seek(story.positionAt({second}e6) + 1)"));
        check_layout(&mut browser, &format!("n{second} of nine leads"));
    }
    assert_eq!(browser.complaints(), Vec::<String>::new());
}

/// A story in which each of nine nodes leads for a second and then dies.
fn reigns_of_nine() -> String {
    let name = |id: u64| format!("n{id}");
    let nodes: Vec<String> = (1..=9).map(name).collect();
    let header =
        json!({"schema": "raftctl.story/v1", "title": "Nine", "from": "simulator", "clock": "us", "nodes": nodes});
    let state = |at: u64, node: u64, what: Value| {
        let mut record = json!({"t": at * 1_000_000, "is": "state", "n": name(node)});
        record.as_object_mut().expect("it is one").extend(what.as_object().expect("it is one").clone());
        record
    };
    let log = json!({"all": true, "up": true, "role": "follower", "term": 1, "runs": [[2000, 1]], "durable": 1990, "commit": 1980});
    let begin = (1..=9).map(|node| state(0, node, log.clone()));
    let reigns = (1..=9).flat_map(|node| {
        let dies = (node > 1).then(|| state(node, node - 1, json!({"up": false})));
        [Some(state(node, node, json!({"role": "leader", "term": node + 1}))), dies].into_iter().flatten()
    });
    [header].into_iter().chain(begin).chain(reigns).map(|record| format!("{record}\n")).collect()
}

#[test]
#[ignore = "thorough"]
fn texts_in_a_record_never_become_markup() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let evil = "<img src=x onerror=document.title=1>";
    let records = [
        format!(r#"{{"schema":"raftctl.story/v1","title":"{evil}","from":"script","clock":"us","nodes":["{evil}"]}}"#),
        format!(
            r#"{{"t":0,"is":"state","n":"{evil}","up":true,"role":"follower","term":0,"runs":[[1,2]],"commit":1}}"#
        ),
        format!(r#"{{"t":9,"is":"event","n":"{evil}","what":"became-leader","says":"{evil}","rule":"{evil}"}}"#),
        format!(r#"{{"t":9,"is":"fault","n":"{evil}","what":"kill","says":"{evil}","command":"{evil}"}}"#),
        format!(r#"{{"t":20,"is":"say","says":"{evil}"}}"#),
        format!(r#"{{"t":30,"is":"ask","says":"{evil}","answers":[{{"says":"{evil}"}}],"then":"{evil}"}}"#),
        format!(r#"{{"t":40,"is":"broken","rule":"{evil}","says":"{evil}"}}"#),
    ];
    let path = home.0.path().join("evil.story");
    fs::write(&path, records.join("\n")).expect("it can be written");
    let viewer = Viewer::new(home.0.path(), &[path.to_str().expect("a plain path")]);
    let mut browser = Browser::start();
    browser.resize(1280, 800, false);
    browser.open(&viewer.url);
    browser.wait("story && story.length > 0");
    browser.run("openQuestion = { question: story.questions[0], state: 'open' }; draw(); seek(story.length)");
    assert_eq!(browser.text("String(document.querySelectorAll('img').length)"), "0");
    assert!(browser.text("$('#caption').textContent").contains(evil));
    assert!(browser.text("$('#tell').textContent").contains(evil));
    assert!(browser.text("document.title").contains(evil));
    // A user's own Raft may begin in term 0.
    assert_eq!(browser.text("String($('.node').getClientRects().length)"), "1", "the page shows the node");
    // The same in a page that contains its story, without a server.
    let shared = home.0.path().join("evil.html");
    home.ok(&["view", path.to_str().expect("a plain path"), "--save", shared.to_str().expect("a plain path")]);
    browser.open(&format!("file://{}#at=40", shared.display()));
    browser.wait("story && story.length > 0 && $('#caption').textContent.includes(' is violated: ')");
    assert_eq!(browser.text("String(document.querySelectorAll('img').length)"), "0");
    assert!(browser.text("$('#tell').textContent").contains(evil));
    assert_eq!(browser.complaints(), Vec::<String>::new());
}

#[test]
#[ignore = "thorough"]
fn the_logs_of_a_failed_night_are_a_story() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let line = |second: u32, node: &str, text: &str| format!("2026-12-18T00:42:{second:02}.000Z INFO {node} {text}\n");
    let logs = [
        ("n1", vec![(1, "became leader in term 2 with 2 votes")]),
        ("n2", vec![(1, "follows n1 in term 2"), (5, "became leader in term 3 with 2 votes")]),
        ("n3", vec![(4, "E0702 cannot reach peer n1: timed out"), (5, "granted vote to n2 for term 3")]),
    ];
    for (node, lines) in &logs {
        let text: String = lines.iter().map(|(second, text)| line(*second, node, text)).collect();
        fs::write(home.0.path().join(format!("{node}.log")), text).expect("it can be written");
    }
    let viewer = Viewer::new(home.0.path(), &[home.0.path().to_str().expect("a plain path")]);
    let mut browser = Browser::start();
    browser.resize(1280, 800, false);
    browser.open(&viewer.url);
    browser.wait("story && story.length > 0");
    browser.run("playing = false; seek(story.length)");
    assert_eq!(browser.text("$('#caption').textContent"), "n2 leads term 3.");
    assert!(browser.text("$('#tell').textContent").contains("n1 crashed or was killed"));
    assert_eq!(browser.text("$('.node[data-n=n1] .ro').textContent + $('#clock').textContent"), "down00:42:05.0");
    assert!(browser.text("$('#logs').textContent").contains("--with-log"), "it says how entries would be here");
    check_layout(&mut browser, "what nodes have logged");
    assert_eq!(browser.complaints(), Vec::<String>::new());
}

#[test]
#[ignore = "thorough"]
fn a_real_leader_is_killed_by_a_button_and_another_one_takes_over() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let film = home.0.path().join("film.story");
    let mut viewer = Viewer::new(home.0.path(), &["--record", film.to_str().expect("a plain path")]);
    let mut browser = Browser::start();
    browser.resize(1280, 800, false);
    browser.open(&viewer.url);
    browser.run(HEADLINES);
    browser.wait("$('#caption').textContent.endsWith('Kill it.')");
    let leader = browser.text("leaderOf(story.latest)");
    assert_eq!(
        browser.text("$('#caption').textContent"),
        format!("Raft keeps the same data on three nodes on this machine, and {leader} leads. Kill it.")
    );
    let press = |browser: &mut Browser, name: &str| {
        let button = format!(
            "[...document.querySelectorAll('#foot button')].find(b => b.textContent == '{name}' && b.ariaDisabled != 'true')"
        );
        browser.wait(&button);
        browser.run(&format!("{button}.click()"));
    };
    let marked = format!("String($('.node[data-n={leader}] .ro').textContent)");
    let click = "$('#challenge').click()";
    assert_eq!(browser.text(&format!("({click}, {marked})")), "killing…", "a click shows at once");
    browser.wait(&format!(
        "leaderOf(world) && leaderOf(world) != '{leader}' && /leads term/.test($('#caption').textContent)"
    ));
    assert!(browser.text("$('#tell').textContent").contains("was killed"));
    let next = format!("no committed write was lost. Start {leader} again.");
    browser.wait(&format!(
        "$('#caption').textContent.endsWith('{next}') && $('#challenge').textContent == 'Start {leader}'"
    ));
    if std::env::var_os(REGENERATE).is_some() {
        // The colour of the new leader fades in.
        browser.wait("document.getAnimations().every((one) => one.transitionProperty != 'fill')");
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/view.png");
        fs::write(path, browser.picture()).expect("the picture can be written");
    }
    press(&mut browser, "Start");
    browser.wait(&format!("story.latest.nodes.{leader}.up && story.latest.nodes.{leader}.role == 'follower'"));
    // The steps below need this node as a follower, and a stall of the machine could get it elected.
    let cluster = browser.text("setup.flags.split(' ').at(-1)");
    home.ok(&["config", "set", "raft.election_timeout=3s", "--cluster", &cluster]);
    // The node is chosen already, so one more click opens its card.
    browser.run(&format!("chooseNode('{leader}')"));
    browser.wait("/GiB free.*valid until 2/.test($('#card').textContent)");
    browser.run(&format!("chooseNode('{leader}')"));
    // The buttons still act on the chosen node.
    press(&mut browser, "Isolate");
    browser.wait(&format!("story.latest.nodes.{leader}.cut.length == 2"));
    press(&mut browser, "Heal");
    browser.wait(&format!("!story.latest.nodes.{leader}.cut.length"));
    press(&mut browser, "Pause");
    browser.wait(&format!("story.latest.nodes.{leader}.paused"));
    press(&mut browser, "Resume");
    browser.wait(&format!("!story.latest.nodes.{leader}.paused"));
    // The chosen node stays marked after it has lost its leadership.
    browser.wait(&format!("world.nodes.{leader}.role == 'follower' && $('.node.chosen').dataset.n == '{leader}'"));
    // A follower that hears its leader runs a pre-vote in vain.
    press(&mut browser, "Ask for votes");
    browser.wait("story.records.some(r => r.what == 'became-pre-candidate' && /it was told to/.test(r.says))");
    // It names no leader until the next heartbeat.
    browser.wait(&format!("story.latest.nodes.{leader}.role == 'follower' && story.latest.nodes.{leader}.leader"));
    press(&mut browser, "Write");
    browser.wait(&format!(
        "/^{leader} does not lead, so it takes no write\\. It names n\\d/.test($('#caption').textContent)"
    ));
    browser.run("chosen = leaderOf(story.latest); draw()");
    let commit = "Math.min(...story.nodes.map(n => story.latest.nodes[n].commit))";
    let before = browser.text(&format!("String({commit})"));
    press(&mut browser, "Write");
    browser.wait(&format!(
        "{commit} > {before} && /put --cluster view-\\w+ city Lima --node n\\d$/.test($('#foot code').textContent)"
    ));
    browser.wait("/^“Lima” is written: [23] of 3 nodes have it\\.$/.test($('#caption').textContent)");
    browser.wait("[...document.querySelectorAll('.val')].every(value => value.textContent == 'Lima')");
    browser.run(&format!("chosen = '{leader}'; draw()"));
    press(&mut browser, "Read");
    browser.wait(&format!("$('#caption').textContent == '{leader} answers: the city is Lima.'"));
    // The story does not contain the written value; the page reads it from the log.
    browser.wait("$(`[data-entry='n1 ${story.latest.nodes.n1.commit}']`)");
    browser.run("$(`[data-entry='n1 ${story.latest.nodes.n1.commit}']`).click()");
    browser.wait("/put city = Lima.*raftctl log show --cluster view-\\w+ n1 --index/.test($('#card').textContent)");
    // Any other write to the key hides the value, once the page has read that entry.
    let deleted = home.json(&["submit", "delete", "city", "--cluster", &cluster])["revision"].to_string();
    browser.wait(&format!(
        "story.nodes.every(n => world.nodes[n].commit >= {deleted} && entryValues.has(`{deleted}@${{termOf(world.nodes[n], {deleted})}}`))"
    ));
    browser.wait("[...document.querySelectorAll('.val')].every(value => value.textContent == '')");
    // A key press goes to the element with the focus, and does not stop the film then.
    let key = "dispatchEvent(new KeyboardEvent('keydown', { key: ' ', bubbles: true }))";
    browser.run(&format!("chosen = null; $('.node[data-n=n2]').{key}"));
    assert_eq!(browser.text("chosen + playing"), "n2true");
    // Back to the moment of the kill, and then to the present.
    browser.run("playing = false; seek(story.faults[0].position - 50)");
    // On a busy machine, the node may have lost an election while the command that kills it was starting.
    let is_before = format!("world.nodes.{leader}.up && world.nodes.{leader}.commit <= {before}");
    assert_eq!(browser.text(&format!("String({is_before})")), "true");
    let label = "$('#logs th[scope=row]').getAttribute('aria-label')";
    assert!(browser.text(label).ends_with(&browser.text("`, ${world.nodes[story.nodes[0]].commit} committed`")));
    browser.run("$('#live').click()");
    browser.wait("story && atPresent");
    check_layout(&mut browser, "a cluster that runs");
    browser.run("chooseLinks('n2')");
    check_layout(&mut browser, "a choice of links");
    assert_eq!(browser.text("[...untrue].join('\\n')"), "", "headlines contradict the picture");
    assert_ne!(browser.text("String(claims)"), "0", "headlines were compared");
    // A browser opens only six connections to a server: hidden pages leave them to the buttons of the visible one.
    browser.hide();
    browser.wait("source.readyState == source.CLOSED");
    let known = browser.text("String(story.records.length)");
    browser.show();
    browser.wait(&format!("source.readyState == source.OPEN && story.records.length > {known}"));
    assert_eq!(browser.complaints(), Vec::<String>::new());
    viewer.interrupt();
    browser.wait("document.body.classList.contains('lost')");
    check_layout(&mut browser, "no node answers any more");
    assert!(home.ok(&["cluster", "ls", "-o", "json"]).stdout.contains("[]"), "nothing of it is left");
    let film = fs::read_to_string(film).expect("it was saved");
    assert!(film.contains("was killed") && film.contains("\"is\":\"sent\""));
}

#[test]
#[ignore = "thorough"]
fn nodes_that_are_down_or_paused_before_the_start_are_shown_and_a_new_one_does_not_move_the_reader() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::up(&[]);
    home.ok(&["cluster", "stop", "n3"]);
    home.ok(&["cluster", "pause", "n2"]);
    let viewer = Viewer::new(home.0.path(), &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 800, false);
    browser.open(&viewer.url);
    browser.wait("$('.node.down:not(.absent)[data-n=n3]') && $('.node.paused:not(.absent)[data-n=n2]')");
    browser.wait("$('#caption').textContent.startsWith('Nobody can lead: 1 of 3 nodes run')");
    home.ok(&["cluster", "resume", "n2"]);
    home.ok(&["cluster", "start", "n3"]);
    browser.wait("leaderOf(world) && story.nodes.every(n => world.nodes[n].up && !world.nodes[n].paused)");

    // The leader writes to a new node before anything is known of that node.
    let sent = json!({"is": "sent", "n": "n1", "to": "n9", "m": "x", "term": 1, "says": "Vote asked=1"});
    browser.run(&format!("receiveRecords(story, [{{ t: story.records.at(-1).t, ...{sent} }}])"));
    let position = browser.text("String(now)");
    browser.wait(&format!("now > {position} + 2000"));

    // A node's card is updated again after the page had lost its connection.
    browser.run("var looks = 0, real_fetch = fetch");
    browser.run("fetch = (...all) => { looks += all[0] == 'status'; return real_fetch(...all) }");
    browser.run("story.disconnected = true; openNode('n1')");
    browser.wait("looks > 1");
    browser.run("story.disconnected = false");
    browser.wait("/GiB free/.test($('#card').textContent)");

    // A node joins while the reader is in the past, with that card open.
    browser.run("playing = atPresent = false; now -= 1000; var moment = story.timeAt(now), open_card = openCard");
    home.ok(&["cluster", "scale", "4"]);
    browser.wait("story.nodes.length == 4");
    // The time between two records is an estimate, and the page gets fewer records of the past when it loads them again.
    assert_eq!(
        browser.text("[atPresent, Math.abs(story.timeAt(now) - moment) < 5e5, openCard == open_card].join()"),
        "false,true,true"
    );

    // A node that is down does not report its own removal.
    browser.run("goLive()");
    home.ok(&["cluster", "stop", "n4"]);
    browser.wait("$('.node.down:not(.absent)[data-n=n4]')");
    home.ok(&["member", "remove", "n4", "--yes"]);
    browser.wait("$('.node.absent[data-n=n4]') && !$('#caption').textContent.includes('without')");

    // Another story stays open, whatever happens in the cluster.
    browser.run("openStory('figure_8', '', 0, false)");
    browser.wait("story.id == 'figure_8'");
    browser.run("$('.tabs .on-air').click()");
    browser.wait("story.live");
    browser.run("$('.tabs button:not(.on-air)').click()");
    assert_eq!(browser.text("story.id + source.readyState"), "figure_82", "the page follows the cluster no longer");
    assert_eq!(browser.complaints(), Vec::<String>::new());
}

#[test]
#[ignore = "thorough"]
fn all_viewers_show_what_each_user_does_to_the_same_cluster() {
    let home = Home::up(&[]);
    let viewers = [(); 2].map(|()| Viewer::new(home.0.path(), &[]));
    // Two tabs of one viewer, and the page of another.
    let mut pages = [0, 0, 1].map(|at| Page::open(&viewers[at].url));
    let all_see = |pages: &mut [Page; 3], what: &str| pages.iter_mut().for_each(|page| page.wait_for("n2", what));
    let order = |what: &str| json!({"do": what, "node": "n2"});

    assert_eq!(pages[0].press(&order("kill"))["ok"], true);
    all_see(&mut pages, "kill");
    for late in &pages {
        let done = late.press(&order("kill"));
        assert_eq!((&done["ok"], &done["says"]), (&json!(false), &json!("n2 is down")), "a sentence, and no code");
    }
    home.ok(&["cluster", "start", "n2"]);
    all_see(&mut pages, "start");
    home.ok(&["cluster", "isolate", "n2"]);
    all_see(&mut pages, "isolate");
    // On a busy machine, the command may time out before the node has answered.
    wait_until("n2 is connected again", || pages[1].press(&order("heal"))["ok"] == true);
    all_see(&mut pages, "heal");
}

#[test]
#[ignore = "thorough"]
fn entries_of_a_bundle_are_read_from_its_data() {
    let home = Home::alone(&[]);
    let written = home.ok(&["submit", "put", "fruit", "quince"]).stdout;
    let index = written.split(' ').nth(1).expect("a revision");
    let bundle = home.0.path().join("night.tar");
    let bundle = bundle.to_str().expect("a plain path");
    home.ok(&["bundle", bundle, "--with-log"]);
    let story = home.ok(&["view", bundle, "--save", "-"]).stdout;
    assert!(story.contains("\"durable\":") && !story.contains("quince"), "{story}");
    let viewer = Viewer::new(home.0.path(), &[bundle]);
    let page = Page::open(&viewer.url);
    // Only the browser knows the path of a dropped file.
    let dropped = page.drop_file("night.tar", &fs::read(bundle).expect("it was written"));
    for (story, place) in [("first", bundle), (&dropped, "night.tar")] {
        let entry = page.get(&format!("entry?story={story}&node=n1&index={index}"));
        let entry: Value = serde_json::from_str(&entry).unwrap_or_else(|_| panic!("{entry}"));
        let typed = format!("raftctl log show {place}:n1 --index {index}");
        assert_eq!((&entry["says"], &entry["command"]), (&json!("put fruit = quince"), &json!(typed)));
    }
    let typed = ["log", "show", &format!("{bundle}:n1"), "--index", index];
    assert!(home.ok(&typed).stdout.contains("put fruit = quince"), "the command does what it says");
    assert!(page.get(&format!("entry?story={dropped}&node=n2&index={index}")).contains("is not here"));
}
