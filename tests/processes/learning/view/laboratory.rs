//! The laboratory as raftctl serves it. `tour` tests the saved page with its WebAssembly module.

use super::Viewer;
use super::browser::Browser;
use crate::common::{Home, has_program};

/// Condition in JavaScript: a node of the cluster was killed.
const HAS_KILL: &str = "story.faults.some(fault => fault.what == 'kill')";

/// JavaScript: the number of lines for two commits that are 0.1 s apart, and 0.4 s apart.
const LINES_OF_TWO_COMMITS: &str = "[1e5, 4e5].map(pause => {
    const records = [3, 4].map(index => ({ t: index * pause, is: 'event', n: 'n1', what: 'commit-advanced',
        says: `committed up to ${index}`, event: { 'commit-advanced': { to: { index } } } }));
    const shown = { live: true, clock: 'us', nodes: ['n1'], records };
    prepare(shown);
    return shown.latest.events.length;
}).join()";

#[test]
fn in_the_laboratory_a_learner_kills_a_leader_writes_goes_back_and_takes_a_lesson() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let mut viewer = Viewer::new(home.0.path(), &["--laboratory"]);
    let mut browser = Browser::start();
    browser.open(&viewer.url);
    kill_the_leader(&mut browser);

    browser.run("globalThis.tab = open(new URL('#nodes=5', location))");
    browser.wait("tab.document.querySelectorAll('.node').length == 5");
    browser.run("tab.close()");
    browser.show();
    write_and_go_back(&mut browser);
    assert_eq!(browser.text("story.nodes.join()"), "n1,n2,n3", "the other tab had nodes of its own");
    begin_a_lesson(&mut browser);
    answer_wrongly(&mut browser);
    assert_eq!(browser.complaints(), Vec::<String>::new());

    // A browser can bring back a page that the user has left, and whose simulator has ended.
    browser.run("openStory(CLUSTER); dispatchEvent(new Event('pagehide'))");
    browser.wait("$('#caption').textContent.endsWith('New nodes have started.') && leaderOf(story.latest)");
    viewer.interrupt();
    browser.wait("$('#caption').textContent == NO_SERVER && $('#eyebrow').textContent.startsWith('Not connected')");
}

#[test]
#[ignore = "thorough"]
fn the_laboratory_keeps_its_past_for_cards_and_for_its_address() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let viewer = Viewer::new(home.0.path(), &["--laboratory"]);
    let mut browser = Browser::start();
    browser.resize(1280, 800, false);
    browser.load(&viewer.url);
    assert_eq!(browser.text(LINES_OF_TWO_COMMITS), "1,2", "the pace of the film does not change the list");
    browser.run("$('.speed').value = 4; globalThis.old = leaderOf(story.latest); carryOut(orderFor('read', old))");
    browser.wait("actions[0].result");
    assert!(browser.text("readHeadline(actions[0])").ends_with("answers: there is no city yet."));
    // No time passes for the nodes between the two orders, so the old leader takes the write.
    browser.run("carryOut(orderFor('isolate', old)); carryOut(orderFor('write', old)); stopPlaying()");
    browser.run("askSimulator({ ask: 'status' }).then(goLive)");
    browser.wait("leaderOf(story.latest) != old");
    browser.run("carryOut(orderFor('write', leaderOf(story.latest)))");
    browser.wait("actions[3].result.ok");
    browser.run("carryOut({ do: 'heal' })");
    browser.wait("story.latest.nodes[old].commit >= actions[3].result.revision");

    browser.run("stopPlaying(); seek(story.faults.find(fault => fault.what == 'heal').position - 1)");
    let picture = "[$('#clock').textContent, $('#list').textContent, playing, atPresent, \
        JSON.stringify(story.nodes.map(name => ['role', 'term', 'runs', 'cut'].map(key => world.nodes[name][key])))] + ''";
    let sent = browser.text(picture);
    browser.run("$(`[data-entry^='${old} '][tabindex]`).click()");
    browser.wait("$('#card h2').textContent != '…'");
    assert_eq!(browser.text("$('#card h2').textContent"), "put city = Oslo");
    browser.click("#card .shut");
    assert_eq!(browser.text(picture), sent, "the card leaves the moment as it was");

    browser.wait("location.hash.includes(`at=${Math.floor(story.timeAt(now))}&`)");
    let address = browser.text("location.href");
    browser.load(&address);
    assert_eq!(browser.text(picture), sent, "the address opens the same moment");
    assert_eq!(browser.text("notice"), "");
    // A card that has stopped the present lets it go on.
    browser.run("goLive(); openRule('R47'); $('#card .shut').click()");
    browser.wait("atPresent && playing && !location.hash.includes('at=')");
    let present = "[leaderOf(story.latest), story.faults.map(fault => fault.t), atPresent] + ''";
    let (address, sent) = (browser.text("location.href"), browser.text(present));
    browser.load(&address);
    assert_eq!(browser.text(present), sent, "the address of the present");
    assert_eq!(browser.complaints(), Vec::<String>::new());
    browser.load(&address[..address.len() - 9]);
    assert!(browser.text("$('#caption').textContent").starts_with("The run in the address is incomplete"));
}

fn kill_the_leader(browser: &mut Browser) {
    browser.wait("story.live && leaderOf(story.latest) && $('#challenge').textContent.startsWith('Kill')");
    browser.run("globalThis.first = leaderOf(story.latest); $('#challenge').click()");
    browser.wait("actions[0].result.ok && leaderOf(story.latest) && leaderOf(story.latest) != first");
}

fn write_and_go_back(browser: &mut Browser) {
    browser.run("carryOut(orderFor('write'))");
    browser.wait("actions[1].result.ok && actions[1].result.value == 'Oslo'");
    // Lessons let time pass while the page does so, too.
    browser.run("Promise.all([passTime(200), passTime(200)]).then(() => (globalThis.hasPassed = true))");
    browser.wait("hasPassed");
    let is_ordered = "String(story.records.every((record, i, all) => !i || all[i - 1].t <= record.t))";
    assert_eq!(browser.text(is_ordered), "true", "no record has arrived twice");

    browser.run("stopPlaying(); seek(story.faults.find(fault => fault.what == 'kill').position - 50)");
    browser.run("$('#again').click()");
    browser.wait(&format!("story.live && !{HAS_KILL} && leaderOf(story.latest) == first"));
}

fn begin_a_lesson(browser: &mut Browser) {
    // As in a link that a teacher sends.
    let link = browser.text("new URL('#lesson=3', location).href");
    browser.open("about:blank");
    browser.open(&link);
    browser.wait("lesson.wants == 'run' && lesson.parts.at(-1).command == 'raftctl put city Oslo'");
    browser.run("sendReply('')");
    browser.wait("lesson.parts.some(part => part.output?.startsWith('written at revision'))");
}

pub fn answer_wrongly(browser: &mut Browser) {
    browser.run("takeLesson(6)");
    browser.wait("lesson.title.startsWith('6. ')");
    read_until(browser, "lesson.wants == 'answer'");
    browser.run("sendReply(1)");
    browser.wait("$('.verdict.no').innerText.startsWith('✕ Wrong: Yes, four of five are a majority\\nA majority is')");
    browser.wait("$('.verdict.yes').innerText.startsWith('✓ The right answer: No, not yet\\nA node without')");
    read_until(browser, "lesson.wants.over");
    browser.wait("$('.falls').innerText.startsWith('✕ Leader Completeness is violated') && story.without.length");

    browser.run("endCourse(); seek(story.length); listStories()");
    let texts = "['.tabs', '.say', '#tell', '#shelf'].map(part => $(part).textContent) \
        + Object.keys(setup.rules).filter(id => /^[RI]/.test(id)).map(ruleText)";
    assert_eq!(
        browser.text(&format!(r"({texts}).match(/[RI]\d+.*/)?.[0] ?? ''")),
        "",
        "the page shows no ids of rules"
    );
}

/// Goes from card to card until a condition holds.
fn read_until(browser: &mut Browser, condition: &str) {
    browser.wait(&format!("{condition} || void sendReply('')"));
}
