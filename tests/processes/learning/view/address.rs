//! The end of a page's address, which users share and edit.

use super::Viewer;
use super::browser::Browser;
use crate::common::{Home, has_program};

/// Loads the page anew, and returns its clock and its headline.
fn shown(browser: &mut Browser, page: &str, fragment: &str) -> (String, String) {
    browser.load(&format!("{page}#{fragment}"));
    assert_eq!(browser.text("String(Number.isFinite(now))"), "true", "{fragment}");
    (browser.text("$('#clock').textContent"), browser.text("$('#caption').textContent"))
}

#[test]
#[ignore = "thorough"]
fn a_page_opens_at_the_moment_in_its_address_and_names_parts_that_it_cannot_use() {
    if !has_program("chromium") {
        return;
    }
    let home = Home::new();
    let file = home.0.path().join("film.html");
    home.ok(&["view", "figure_8", "--save", file.to_str().expect("a plain path")]);
    let film = format!("file://{}", file.display());
    let mut browser = Browser::start();
    for (fragment, clock) in [("at=0", "step 1"), ("at=305000", "step 30"), ("at=30", "step 30")] {
        assert_eq!(shown(&mut browser, &film, fragment).0, clock, "{fragment}");
    }
    // The page's own update of the address can come between an edit and the event that reports the edit.
    browser.run("globalThis.isOld = true; location.hash = 'at=99999999'; updateAddress()");
    browser.wait("!globalThis.isOld && story && $('#clock').textContent");
    assert_eq!(browser.text("String(story.timeAt(now) == story.times.at(-1))"), "true", "the edited address counts");

    let (clock, headline) = shown(&mut browser, &film, "at=-1e999&theme=pink&play=0");
    assert_eq!(clock, "step 1");
    assert_eq!(headline, "The page cannot use “theme=pink” and “at=-1e999” in its address.");
    let viewer = Viewer::new(home.0.path(), &["figure_8"]);
    let (clock, headline) = shown(&mut browser, &viewer.url, "story=constructor&without=nothing&at=30");
    assert!(clock == "step 30" && headline.contains("“story=constructor” and “without=nothing”"), "{clock} {headline}");
    shown(&mut browser, &viewer.url, "without=R47&at=30");
    assert_eq!(browser.text("story.without.join()"), "R47");
    assert_eq!(browser.complaints(), Vec::<String>::new());
}
