//! After random faults, the page agrees with `raftctl events` and `raftctl log show` at random moments: live, in a
//! shared file, and from the stopped nodes. `RAFTCTL_SWARM_FIRST_SEED` chooses the faults and the moments.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::Viewer;
use super::browser::Browser;
use super::past::share;
use crate::common::{Home, has_program};

/// Defines `missingEvents` and `differences` in the page.
const AGREEMENT: &str = include_str!("agreement.js");

const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// Each fault with its repair. `OTHER` stands for another node.
const FAULTS: [(&str, &str); 5] = [
    ("kill", "start"),
    ("pause", "resume"),
    ("isolate", "heal"),
    ("isolate", "restart"),
    ("isolate --one-way --from OTHER", "heal"),
];

struct Dice(u64);

impl Dice {
    fn below(&mut self, count: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % count
    }
}

/// A moment during a fault, after a write has succeeded.
struct Moment {
    at_us: i64,
    /// The log of the leader up to that write.
    log: Vec<Value>,
    /// Whether `raftctl view` ran already. Only then it knows the logs of that time.
    is_followed: bool,
}

/// Everything that `raftctl events` has printed. A node forgets its events when it ends, so they are collected.
#[derive(Default)]
struct Events(Vec<Value>);

impl Events {
    fn collect(&mut self, home: &Home) {
        let mut by_node: BTreeMap<String, Vec<Value>> = BTreeMap::new();
        for mut event in lines(home, &["events"]) {
            event["us"] = microseconds(event["time"].as_str().expect("a time")).into();
            by_node.entry(event["node"].to_string()).or_default().push(event);
        }
        for events in by_node.into_values() {
            // Two commands compute slightly different times for the same event.
            let since_us = time(&events[0]) - 5_000;
            self.0.retain(|known| known["node"] != events[0]["node"] || time(known) < since_us);
            self.0.extend(events);
        }
        self.0.sort_by_key(time);
    }
}

fn time(event: &Value) -> i64 {
    event["us"].as_i64().expect("it was added")
}

fn microseconds(time: &str) -> i64 {
    time.parse::<Timestamp>().expect("a time").as_microsecond()
}

fn lines(home: &Home, words: &[&str]) -> Vec<Value> {
    let printed = home.ok(&[words, &["-o", "json"]].concat()).stdout;
    printed.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

#[test]
#[ignore = "thorough"]
fn the_page_agrees_with_the_commands_at_random_moments() {
    if !has_program("chromium") {
        return;
    }
    let seed = std::env::var("RAFTCTL_SWARM_FIRST_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    println!("RAFTCTL_SWARM_FIRST_SEED={seed}");
    let (home, mut dice, mut browser) = (Home::up(&[]), Dice(seed), Browser::start());
    let (mut faults, mut events, mut moments, mut viewer) = (FAULTS.to_vec(), Events::default(), Vec::new(), None);
    let opening_round = dice.below(FAULTS.len());
    for round in 0..FAULTS.len() {
        let (fault, repair) = faults.swap_remove(dice.below(faults.len()));
        let leader = home.ok(&["leader"]).stdout;
        let node = if dice.below(2) == 0 { leader.trim() } else { NODES[dice.below(NODES.len())] };
        let other = NODES.into_iter().filter(|other| *other != node).nth(dice.below(2)).expect("there are two");
        let fault = format!("cluster {} {node}", fault.replace("OTHER", other));
        println!("{fault}, then {repair}{}", if round == opening_round { "; the page opens" } else { "" });
        events.collect(&home);
        home.ok(&fault.split(' ').collect::<Vec<_>>());
        let index = home.json(&["submit", "put", "round", &round.to_string()])["revision"].to_string();
        if round == opening_round {
            browser.load(&viewer.insert(Viewer::new(home.0.path(), &[])).url);
            browser.run(AGREEMENT);
        }
        events.collect(&home);
        if viewer.is_some() {
            // On a busy machine, a report may reach the page late, and then its picture changes late.
            browser.wait(&format!("story.latest.nodes[leaderOf(story.latest)].commit >= {index}"));
            browser.wait(&format!("!missingEvents({}, Infinity).length", json!(events.0)));
        }
        let from_us = Timestamp::now().as_microsecond();
        let log = lines(&home, &["log", "show", "--index", &format!("1..{index}")]);
        let span_us = usize::try_from(Timestamp::now().as_microsecond() - from_us).expect("time goes on");
        let at_us = from_us + i64::try_from(dice.below(span_us)).expect("it is short");
        moments.push(Moment { at_us, log, is_followed: viewer.is_some() });
        if repair == "restart" {
            events.collect(&home);
        }
        home.ok(&["cluster", repair, node]);
    }
    events.collect(&home);
    let viewer = viewer.expect("it was opened in a round");
    browser.wait(&format!("!missingEvents({}, Infinity).length", json!(events.0)));
    let file = share(&mut browser, &viewer, &home);
    compare(&mut browser, &viewer.url, &moments, &events);
    compare(&mut browser, &file, &moments, &events);
    home.ok(&["cluster", "down"]);
    compare(&mut browser, &Viewer::new(home.0.path(), &["demo"]).url, &moments, &events);
    assert_eq!(browser.complaints(), Vec::<String>::new());
}

/// Opens the page at the first moment by its address, and goes to the others, which takes less time.
fn compare(browser: &mut Browser, page: &str, moments: &[Moment], events: &Events) {
    browser.load(page);
    let began_us = microseconds(&browser.text("story.began"));
    browser.load(&format!("{page}#at={}", moments[0].at_us - began_us));
    browser.run(AGREEMENT);
    for (number, Moment { at_us, log, is_followed }) in moments.iter().enumerate() {
        if number > 0 {
            browser.run(&format!("found = null; seek(story.positionAt({}))", at_us - began_us));
        }
        let facts = json!({"at": at_us, "log": log, "isFollowed": is_followed, "events": events.0});
        browser.run(&format!("differences({facts}).catch(String).then(found => (globalThis.found = found))"));
        browser.wait("globalThis.found != null");
        assert_eq!(browser.text("found"), "", "{page}#at={}", at_us - began_us);
    }
}
