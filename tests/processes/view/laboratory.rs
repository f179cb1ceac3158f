//! The laboratory in a browser. This process answers the page in place of the WebAssembly module, with the same code, so
//! the test needs no compiler for browsers.

use std::fs;
use std::path::Path;

use raftctl_laboratory::Site;
use serde_json::{Value, json};

use super::browser::Browser;
use crate::common::{Home, has_program, wait_until};

/// The page with its questions in a list, from which the test takes them.
fn page(film: &str) -> String {
    let (start, rest) = film.split_once(r#"id="shared">"#).expect("the film has its story");
    let (shared, end) = rest.split_once("</script>").expect("the story has an end");
    let shared: Value = serde_json::from_str(shared).expect("JSON");
    let cluster =
        json!({"id": "cluster", "title": "A new cluster", "group": "opened", "simulated": true, "live": true});
    let setup = json!({"open": "cluster", "without": "", "stories": [cluster], "rules": shared["setup"]["rules"],
        "controls": true, "flags": "", "fresh": true, "lesson": false});
    let content = json!({"setup": setup, "scripts": {}, "lessons": [], "riddles": [], "words": {}, "module": ""});
    let mut page = format!(r#"{start}id="laboratory">{content}</script>{end}"#);
    let scripts = ["laboratory", "commands", "course"].map(|name| {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("src/view/{name}.js"));
        fs::read_to_string(path).expect("the script is there")
    });
    let start = "// Starts the page. It runs last.";
    for (of_browser, of_test) in [
        (start, &*format!("{}{start}", scripts.concat())),
        // Otherwise the browser would refuse the changed script.
        ("<meta http-equiv=\"Content-Security-Policy\"", "<meta name=\"policy\""),
        ("let moduleLoaded = laboratory && loadModule();", "let moduleLoaded; const questions = [];"),
        (
            "async function askModule(question) {",
            "async function askModule(question) { return new Promise((resolve, reject) => \
             questions.push({ text: JSON.stringify(question), resolve, reject }));",
        ),
    ] {
        assert!(page.contains(of_browser), "{of_browser}");
        page = page.replacen(of_browser, of_test, 1);
    }
    page
}

struct Laboratory {
    browser: Browser,
    site: Site,
}

impl Laboratory {
    /// Answers the page until a condition holds there.
    fn wait(&mut self, condition: &str) {
        let script = format!("(() => {{ try {{ return String(!!({condition})) }} catch {{ return 'false' }} }})()");
        wait_until(condition, || {
            loop {
                let question = self.browser.text("questions[0]?.text ?? ''");
                if question.is_empty() {
                    break;
                }
                let (way, answer) = match self.site.answer(question.as_bytes()) {
                    Ok(answer) => ("resolve(", answer),
                    Err(error) => ("reject(new Error(", error),
                };
                let end = if way.starts_with("resolve") { ")" } else { "))" };
                self.browser.run(&format!("questions.shift().{way}{}{end}", json!(answer)));
            }
            self.browser.text(&script) == "true"
        });
    }
}

#[test]
fn in_the_laboratory_a_learner_kills_a_leader_writes_goes_back_and_takes_a_lesson() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let file = home.0.path().join("laboratory.html");
    home.ok(&["view", "figure_8", "--save", file.to_str().expect("a plain path")]);
    fs::write(&file, page(&fs::read_to_string(&file).expect("it was saved"))).expect("it can be changed");
    let mut laboratory = Laboratory { browser: Browser::start(), site: Site::default() };
    laboratory.browser.open(&format!("file://{}", file.display()));
    laboratory.wait("story.live && leaderOf(story.latest) && $('#challenge').textContent.startsWith('Kill')");
    laboratory.browser.run("globalThis.first = leaderOf(story.latest); $('#challenge').click()");
    laboratory.wait("actions[0].result.ok && leaderOf(story.latest) && leaderOf(story.latest) != first");
    laboratory.browser.run("carryOut(orderFor('write'))");
    laboratory.wait("actions[1].result.ok && actions[1].result.value == 'Oslo'");
    // Back to the moment before the leader was killed.
    laboratory.browser.run("stopPlaying(); seek(story.faults.find(fault => fault.what == 'kill').position - 50)");
    laboratory.browser.run("$('#again').click()");
    laboratory
        .wait("story.live && !story.faults.some(fault => fault.what == 'kill') && leaderOf(story.latest) == first");
    laboratory.browser.run("takeLesson(3)");
    laboratory.wait("lesson.wants == 'run' && lesson.parts.at(-1).command == 'raftctl submit put city Oslo'");
    laboratory.browser.run("sendReply('')");
    laboratory.wait("lesson.parts.some(part => part.output?.startsWith('written at revision'))");
    assert_eq!(laboratory.browser.complaints(), Vec::<String>::new());
}
