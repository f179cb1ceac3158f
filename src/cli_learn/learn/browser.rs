//! `raftctl learn --view`: leads the user through lessons in the browser, one after the other.

use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote::block_on;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_learn::{Progress, Shipped, shipped};
use serde_json::json;
use tokio::sync::mpsc;

use super::file::LoadedLesson;
use super::lab::{Lab, prepare, with_lab};
use super::page::LessonPage;
use super::session::{End, Learner, Session};
use super::{keep, progress};

/// Time for a page to move to the address of the next lesson.
const MOVE_TIMEOUT: Duration = Duration::from_secs(10);

/// A page, and the channel for the lines that its reader sends.
type OpenPage = (Rc<LessonPage>, mpsc::Receiver<String>);

/// The result of a lesson.
struct LessonResult {
    outcome: Result<(), End>,
    guesses: Vec<usize>,
    /// The page, if its reader has begun the next lesson.
    page_for_next: Option<OpenPage>,
}

/// Runs a lesson in the browser, and then each lesson that the user begins after it. `path` is the progress file. If
/// `opens_browser` is false, the address of the page is only printed.
///
/// # Errors
/// A lesson does not work, or the user has pressed Ctrl-C.
pub(super) fn take(context: &Context, first: LoadedLesson, path: &Path, opens_browser: bool) -> Result<Exit, Failure> {
    let interrupt = Interrupt::listen()?;
    let (mut loaded, mut old_page) = (first, None);
    loop {
        context.printer.line(loaded.heading())?;
        let next = next_after(&loaded, progress(path));
        let interrupt = interrupt.clone();
        let lesson = Lesson { context, loaded: &loaded, next: next.as_ref(), interrupt, opens_browser };
        let result = match &loaded.lesson.cluster {
            None => block_on(lesson.take(None, old_page.take())),
            Some(cluster) => with_lab(context, cluster, &lesson.interrupt, async |lab| {
                let mut lab = Some(lab);
                prepare(&mut lab, &mut lesson.interrupt.clone(), cluster, false).await?;
                lesson.take(lab, old_page.take()).await
            }),
        }?;
        if let Some(number) = loaded.number {
            let mut progress = progress(path);
            progress.note(number, &result.guesses, result.outcome.is_ok());
            keep(path, &progress)?;
        }
        match result.outcome {
            Ok(()) | Err(End::Quit) => {}
            Err(End::Unmet(fault)) => return Err(loaded.refuse(&fault)),
            Err(End::Failed(failure)) => return Err(failure),
        }
        match next.filter(|_| result.page_for_next.is_some()) {
            Some(next) => (loaded, old_page) = (LoadedLesson::shipped(next)?, result.page_for_next),
            None => return Ok(Exit::Done),
        }
    }
}

/// The lesson to take after this one: the next one that is not done, or else the first one that is not done. None after
/// a lesson that is not part of this binary, or if all are done.
fn next_after(loaded: &LoadedLesson, mut progress: Progress) -> Option<Shipped> {
    let number = loaded.number?;
    progress.note(number, &[], true);
    let mut all = shipped();
    let next = (number..=all.len()).find(|one| !progress.is_done(*one)).or_else(|| progress.next(all.len()))?;
    Some(all.swap_remove(next - 1))
}

/// One lesson in the browser.
struct Lesson<'a> {
    context: &'a Context,
    loaded: &'a LoadedLesson,
    next: Option<&'a Shipped>,
    interrupt: Interrupt,
    opens_browser: bool,
}

impl Lesson<'_> {
    /// Runs the lesson on a new page. The browser that shows `old_page` moves to the new address.
    async fn take(&self, lab: Option<Lab>, old_page: Option<OpenPage>) -> Result<LessonResult, Failure> {
        let (loaded, context) = (self.loaded, self.context);
        let cluster = lab.as_ref().map(Lab::cluster);
        let opens_browser = self.opens_browser && old_page.is_none();
        let (page, lines) = LessonPage::open(loaded.heading(), cluster, loaded.story_argument.as_ref(), opens_browser)?;
        let page = Rc::new(page);
        context.printer.line(&page.url)?;
        context.printer.flush()?;
        if let Some((old_page, mut lines)) = old_page {
            old_page.show(&json!({"move": page.url}))?;
            // If the old page was closed, nothing answers. The user can open the printed address.
            let _ = tokio::time::timeout(MOVE_TIMEOUT, lines.recv()).await;
        }
        let learner = Learner::Person { lines, is_terminal: true };
        let mut session = Session::new(context, learner, self.interrupt.clone(), lab);
        session.screen.page = Some(page.clone());
        loaded.lesson.idea.iter().try_for_each(|idea| session.screen.paragraph(idea))?;
        let mut guesses = Vec::new();
        let outcome = session.take(loaded, &mut guesses).await;
        let mut page_for_next = None;
        if outcome.is_ok() {
            // Users usually end the last lesson with Ctrl-C, so an error is no failure here.
            let begins_next = session.offer_next(&loaded.lesson, self.next).await.unwrap_or(false);
            if let Learner::Person { lines, .. } = session.learner
                && begins_next
            {
                page.show(&json!("wait"))?;
                page_for_next = Some((page, lines));
            }
        }
        Ok(LessonResult { outcome, guesses, page_for_next })
    }
}
