//! The page shows the past of a real cluster as it was: while it runs, in a shared file, and after it was stopped.

use std::fs;

use serde_json::json;

use super::Viewer;
use super::browser::Browser;
use super::page::Page;
use crate::common::{Home, has_program, wait_until};

/// The lines in the list of events, from the oldest to the newest.
const LINES: &str = "[...document.querySelectorAll('#list .line span')].map(line => line.textContent).reverse()";

/// Saves the page as a click on Share does, and returns the address of the file.
pub(super) fn share(browser: &mut Browser, viewer: &Viewer, home: &Home) -> String {
    let file = home.0.path().join("shared.html");
    let link = browser.text("$('#share').getAttribute('href')");
    fs::write(&file, Page::open(&viewer.url).get(&link)).expect("it can be written");
    format!("file://{}", file.display())
}

fn leader(home: &Home) -> String {
    home.ok(&["leader"]).stdout.trim().to_owned()
}

fn others(node: &str) -> Vec<&'static str> {
    ["n1", "n2", "n3"].into_iter().filter(|other| *other != node).collect()
}

#[test]
#[ignore = "thorough"]
fn the_page_shows_what_has_happened_in_a_cluster() {
    if !has_program("chromium") {
        return;
    }
    // A leader that is cut off then takes writes, however long the test needs to send one.
    let home = Home::up(&["--set", "raft.election_timeout=2s", "--set", "raft.check_quorum=false"]);
    let killed = leader(&home);
    home.ok(&["cluster", "kill", &killed]);
    home.ok(&["submit", "put", "city", "mine"]);
    let viewer = Viewer::new(home.0.path(), &["demo"]);
    let mut browser = Browser::start();
    browser.resize(1280, 800, false);
    browser.load(&viewer.url);
    let lines = browser.text(&format!("{LINES}.join('; ')"));
    let (before, after) = lines.split_once(&format!("{killed} crashed or was killed")).expect(&lines);
    assert!(before.contains(&format!("{killed} became leader")) && after.contains("became leader"), "{lines}");
    home.ok(&["cluster", "start", &killed]);

    a_replaced_entry_keeps_its_card(&home, &mut browser);
    pauses_keep_their_lines(&home, &mut browser);
    buttons_leave_the_keys_of_the_user_alone(&home, &mut browser);
    entries_can_be_read_by_everyone(&home, &mut browser);

    browser.run("stopPlaying(); seek(story.faults.find(fault => fault.what == 'isolate').position)");
    let picture = "[$('#clock').textContent, $('#list .line').textContent, $('#links').innerHTML.match(/link cut/g), playing] + ''";
    let sent = browser.text(picture);
    let file = share(&mut browser, &viewer, &home);
    browser.load(&file);
    assert_eq!(browser.text(picture), sent, "a shared file opens at the paused moment");
    browser.load(&format!("{file}#at=9000000000"));
    assert_eq!(browser.text("$('#caption').textContent"), "This story ends before the moment in the address.");

    let saved = home.0.path().join("run.html");
    home.ok(&["view", "--save", saved.to_str().expect("a plain path")]);
    browser.load(&format!("file://{}", saved.display()));
    assert_eq!(browser.text("String(story.faults.some(fault => fault.what == 'isolate'))"), "true");

    a_stopped_cluster_opens_by_its_name(&home, &mut browser);
    assert_eq!(browser.complaints(), Vec::<String>::new());
}

fn a_replaced_entry_keeps_its_card(home: &Home, browser: &mut Browser) {
    let old = leader(home);
    home.ok(&["cluster", "isolate", &old]);
    let write = ["put", "lost", "1", "--node", &old, "--timeout", "1s"];
    wait_until("the outcome of a write at the old leader is unknown", || home.run(&write).exit == 6);
    browser.wait(&format!("leaderOf(story.latest) != '{old}'"));
    home.ok(&["submit", "put", "kept", "2"]);
    home.ok(&["cluster", "heal"]);
    let healed = "story.faults.find(fault => fault.what == 'heal')";
    browser.wait(&format!("story.records.some(r => r.what == 'truncated' && r.n == '{old}') && {healed}"));
    browser.wait(&format!("story.latest.nodes.{old}.commit == story.latest.nodes[leaderOf(story.latest)].commit"));
    browser.run(&format!("stopPlaying(); seek({healed}.position - 1)"));
    browser.click(&format!("[data-entry^='{old} '][tabindex]"));
    browser.wait("$('#card h2').textContent != '…'");
    let card = browser.text("$('#card').textContent");
    assert!(card.contains("put lost = 1") && card.contains("has replaced it"), "{card}");
    let command = browser.text("$('#card code').textContent");
    assert!(home.follow(&command).stdout.contains("put lost = 1"), "{command}");
    browser.run("goLive()");
}

fn pauses_keep_their_lines(home: &Home, browser: &mut Browser) {
    let followers = others(&leader(home));
    let mut expected = Vec::new();
    for (node, verb) in followers.iter().flat_map(|node| [(node, "pause"), (node, "resume")]) {
        home.ok(&["cluster", verb, node]);
        browser.wait(&format!("world.nodes.{node}.paused == {}", verb == "pause"));
        expected.push(format!("{node} was {verb}d"));
    }
    let lines = format!("JSON.stringify({LINES}.filter(line => /paused|resumed/.test(line)))");
    assert_eq!(browser.text(&lines), json!(expected).to_string());
}

fn buttons_leave_the_keys_of_the_user_alone(home: &Home, browser: &mut Browser) {
    browser.run("carryOut(orderFor('read', 'n1'))");
    browser.wait("actions.at(-1).result");
    assert_eq!(browser.text("readHeadline(actions.at(-1))"), "n1 answers: there is no city yet.");
    browser.run("carryOut(orderFor('write'))");
    browser.wait("actions.at(-1).result.ok");
    assert_eq!(home.ok(&["get", "city"]).stdout.trim(), "mine");
    assert_eq!(home.ok(&["get", "raftctl-view/city"]).stdout.trim(), "Oslo");
}

/// With a keyboard, on a phone, and in a script that is written from right to left.
fn entries_can_be_read_by_everyone(home: &Home, browser: &mut Browser) {
    browser.run("$(`[data-entry^='n1 '][tabindex]`).focus()");
    let index = home.json(&["submit", "put", "שלום", "123"])["revision"].to_string();
    let entry = format!("[data-entry='n1 {index}']");
    browser.wait(&format!("world.nodes.n1.commit >= {index} && $(\"{entry}.c\")"));
    assert_eq!(browser.text("String(document.activeElement.dataset.entry?.startsWith('n1 '))"), "true");

    browser.resize(390, 600, false);
    browser.wait("stageWidth == $('#stage').clientWidth");
    for target in ["[aria-label^='Cut links']", &entry] {
        browser.run("closeCards(); draw(); scrollTo(0, 1e4)");
        browser.run(&format!("const target = $(\"{target}\"); target.scrollIntoView(); target.click()"));
        browser.wait("$('#card h2').textContent != '…'");
        let is_seen = "(({ top, bottom }) => String(top >= 0 && bottom < $('footer').getBoundingClientRect().top))";
        assert_eq!(browser.text(&format!("{is_seen}($('#card h2').getBoundingClientRect())")), "true", "{target}");
    }
    let order = "(() => { const walker = document.createTreeWalker($('#card h2'), NodeFilter.SHOW_TEXT), found = []; \
        while (walker.nextNode()) for (const { 0: word, index } of walker.currentNode.data.matchAll(/\\S+/g)) { \
        const range = new Range(); range.setStart(walker.currentNode, index); \
        range.setEnd(walker.currentNode, index + word.length); found.push([range.getBoundingClientRect().x, word]); } \
        return found.slice(0, 4).sort(([one], [other]) => one - other).map(([, word]) => word).join('|'); })()";
    assert_eq!(browser.text(order), "put|שלום|=|123");
    browser.resize(1280, 800, false);
}

fn a_stopped_cluster_opens_by_its_name(home: &Home, browser: &mut Browser) {
    home.ok(&["cluster", "isolate", "n3"]);
    home.ok(&["cluster", "restart", "n3"]);
    home.ok(&["cluster", "down"]);
    let viewer = Viewer::new(home.0.path(), &["demo"]);
    browser.load(&format!("{}#play=0", viewer.url));
    assert_eq!(browser.text("story.title + ' from ' + story.from"), "demo from logs");
    for (what, cut) in [("isolate", "n1,n2"), ("started", "")] {
        browser.run(&format!("seek(story.records.findLast(r => r.n == 'n3' && r.what == '{what}').position)"));
        assert_eq!(browser.text("String(world.nodes.n3.cut)"), cut, "after {what}");
    }
    let other = Home::new().ok(&["view", "demo", "--save", "-"]).stderr;
    assert!(other.contains("no cluster or story is called `demo`; showing "), "{other}");
}

#[test]
#[ignore = "thorough"]
fn each_step_leads_to_a_moment_at_which_its_event_has_happened() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let viewer = Viewer::new(home.0.path(), &["7", "--nodes", "3", "--time", "5s"]);
    let mut browser = Browser::start();
    for story in ["first", "figure_8"] {
        browser.load(&format!("{}#story={story}&play=0&theme=dark", viewer.url));
        let wrong = "(() => { const steps = [...new Set(story.records.filter(isStep).map(record => record.position))], wrong = []; \
            const check = step => now == step && !(story.records[world.next]?.position <= step) || wrong.push(step); \
            seek(steps[0]); for (const step of steps.slice(1)) { $('#next').click(); check(step); } \
            for (const step of steps.slice(0, -1).reverse()) { $('#prev').click(); check(step); } \
            return steps.length > 20 ? wrong.join() : 'too few steps'; })()";
        assert_eq!(browser.text(wrong), "", "{story}");
        browser.wait("location.hash.includes('at=')");
        assert!(browser.text("location.hash").contains("theme=dark"));
    }

    browser.run(&format!("openFile(new File([{}], 'pauses.story'))", json!(pauses_without_a_leader())));
    browser.wait("story.title == 'Pauses'");
    browser.run("stopPlaying(); seek(story.steps[0] - 1)");
    assert_eq!(
        browser.text("$('#caption').textContent"),
        "The nodes follow n1, whose records of this time are not here."
    );
    browser.run("seek(story.length)");
    assert_eq!(browser.text(&format!("{LINES}.join('; ')")), "n2 and n3 were paused; n4 was paused");
    assert_eq!(browser.complaints(), Vec::<String>::new());
}

/// A story of a cluster whose leader has reported nothing. Two followers are paused together, and one later.
fn pauses_without_a_leader() -> String {
    let nodes = ["n1", "n2", "n3", "n4"];
    let header =
        json!({"schema": "raftctl.story/v1", "title": "Pauses", "from": "cluster", "clock": "us", "nodes": nodes});
    let states = nodes[1..].iter().map(
        |node| json!({"t": 0, "is": "state", "n": node, "up": true, "role": "follower", "term": 2, "leader": "n1"}),
    );
    let pauses = [("n2", 1_000_000), ("n3", 1_001_000), ("n4", 9_000_000)]
        .map(|(node, at_us)| json!({"t": at_us, "is": "fault", "n": node, "what": "pause", "says": "was paused"}));
    [header].into_iter().chain(states).chain(pauses).map(|record| format!("{record}\n")).collect()
}
