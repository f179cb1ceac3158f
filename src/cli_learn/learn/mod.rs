//! `raftctl learn`: lessons about Raft, on real nodes and in stories.
//!
//! `file` finds and checks lessons, `commands` lists the commands that lessons may run, and `lab` runs the nodes of a
//! lesson. `session` leads the user through a lesson, and `show` prints it. With `--view`, `browser` and `page` show it
//! in the browser, beside a picture of the nodes. `check` runs lessons without a user.

mod browser;
mod check;
pub mod commands;
mod file;
mod lab;
mod page;
mod session;
mod show;

use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::path::Path;

use clap_complete::{ArgValueCandidates, CompletionCandidate};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::base::files::write_file;
use raftctl_cli_shared::connection::remote::block_on;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cluster::failures::unusable;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_learn::{Progress, shipped};

use file::LoadedLesson;
use lab::{prepare, with_lab};
use session::{End, Learner, Session};

/// Learn Raft by breaking it: short lessons on real nodes
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Learn"), add = facts::chooses_no_cluster())]
#[command(after_help = "\
Each lesson first asks what you expect, and then shows what happens. Its nodes run on this machine and stop when the
lesson ends; no network or account is needed. Without an argument, the lessons are listed, and on a terminal the next
one begins.

Examples:
  raftctl learn
  raftctl learn 4
  raftctl learn 4 --view                    the same in a browser, beside its nodes
  printf '2\\n' | raftctl learn 6            answers are lines, if there is no terminal
  raftctl learn my-lesson.yaml
  raftctl learn --check my-lesson.yaml")]
pub struct Args {
    /// Number of a lesson, or your own lesson file [default: show the list]
    #[arg(value_name = "NUMBER|FILE", value_hint = clap::ValueHint::FilePath, add = ArgValueCandidates::new(numbers))]
    pub what: Option<OsString>,

    /// Run a lesson without questions, and report what does not hold [default: all lessons]
    #[arg(long)]
    pub check: bool,

    /// Take the lesson in a browser, beside a picture of its nodes
    #[arg(long, conflicts_with = "check")]
    pub view: bool,

    /// With --view: print the address without opening a browser
    #[arg(long, requires = "view", conflicts_with_all = ["check", "reset"])]
    pub no_open: bool,

    /// Forget which lessons are done
    #[arg(long, conflicts_with_all = ["what", "check", "view"])]
    pub reset: bool,
}

/// File in the state directory with the progress of the user.
const PROGRESS_FILE: &str = "learn.json";

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let path = selection::home(&context.environment)?.join(PROGRESS_FILE);
    if arguments.reset {
        keep(&path, &Progress::default())?;
        context.printer.note("your progress was reset");
        return Ok(Exit::Done);
    }
    if arguments.check {
        let lessons = match &arguments.what {
            Some(word) => vec![LoadedLesson::find(word)?],
            None => shipped().into_iter().map(LoadedLesson::shipped).collect::<Result<Vec<_>, _>>()?,
        };
        return check::run(context, &lessons);
    }
    let lesson = match &arguments.what {
        Some(word) => LoadedLesson::find(word)?,
        None => match list(context, &progress(&path))? {
            Some(next) if arguments.view || std::io::stdin().is_terminal() && context.printer.stdout_is_terminal() => {
                context.printer.line(format_args!("\nLesson {next} begins. Ctrl-C stops it at any time."))?;
                LoadedLesson::find(next.to_string().as_ref())?
            }
            _ => return Ok(Exit::Done),
        },
    };
    if !context.printer.is_table() {
        return Err(Failure::new(Code::Usage, "lessons are only shown as text")
            .fix((raftctl("learn").with("-o json"), " lists the lessons")));
    }
    match arguments.view {
        true => browser::take(context, lesson, &path, !arguments.no_open),
        false => take(context, &lesson, &path),
    }
}

/// Runs a lesson in the terminal, and stores the progress of the user in the file at `path`.
fn take(context: &Context, loaded: &LoadedLesson, path: &Path) -> Result<Exit, Failure> {
    let interrupt = Interrupt::listen()?;
    let (lesson, mut guesses) = (&loaded.lesson, Vec::new());
    let mut session = Session::new(context, Learner::from_stdin()?, interrupt.clone(), None);
    session.screen.heading(&loaded.heading())?;
    lesson.idea.iter().try_for_each(|idea| session.screen.paragraph(idea))?;
    let outcome = match &lesson.cluster {
        None => block_on(async { Ok(session.take(loaded, &mut guesses).await) }),
        Some(cluster) => {
            context.printer.flush()?;
            context.printer.note(format_args!("\nstarting {} nodes for this lesson …", cluster.nodes));
            with_lab(context, cluster, &interrupt, async |lab| {
                session.lab = Some(lab);
                prepare(&mut session.lab, &mut session.interrupt, cluster, false).await?;
                let outcome = session.take(loaded, &mut guesses).await;
                // Ends commands that still run in the background.
                session.lab = None;
                Ok(outcome)
            })
        }
    };
    if let Some(number) = loaded.number {
        let mut progress = progress(path);
        progress.note(number, &guesses, matches!(outcome, Ok(Ok(()))));
        keep(path, &progress)?;
    }
    match outcome? {
        // The lesson is done, even if the user quits during its exercises.
        Ok(()) => match block_on(async { Ok(session.exercise(lesson).await) })? {
            Err(End::Failed(failure)) => Err(failure),
            _ => print_ending(context, loaded, path).map(|()| Exit::Done),
        },
        Err(End::Unmet(fault)) => Err(loaded.refuse(&fault)),
        Err(End::Quit) => {
            context.printer.note("your guesses are kept; next time the lesson starts from the beginning");
            Ok(Exit::Done)
        }
        Err(End::Failed(failure)) => Err(failure),
    }
}

/// Commands for learners who have taken all lessons, each with its purpose.
const AFTERWARDS: [(&str, &str); 4] = [
    ("raftctl hunt", "nine clusters that broke a rule: find out which one"),
    ("raftctl judge --skeleton", "write your own Raft, in any language"),
    ("raftctl view", "break your own cluster in the browser"),
    ("raftctl explain pre-vote", "read about any rule, word or error"),
];

/// Prints where to read more, and the next lesson.
fn print_ending(context: &Context, loaded: &LoadedLesson, path: &Path) -> Result<(), Failure> {
    let lesson = &loaded.lesson;
    let watch = lesson.broken.as_ref().and_then(|broken| {
        let story = broken.story.as_ref().or(lesson.story.as_ref())?;
        Some(format!("raftctl view {story} --break {}", broken.rule))
    });
    let places = [("paper", lesson.paper.clone()), ("source", lesson.source.clone()), ("watch", watch)];
    context.printer.line("")?;
    for (what, place) in places.into_iter().filter_map(|(what, place)| Some((what, place?))) {
        context.printer.line(format_args!("{what:6}  {place}"))?;
    }
    let lessons = shipped();
    let next = progress(path).next(lessons.len()).filter(|_| loaded.number.is_some());
    match next.and_then(|next| lessons.get(next - 1)) {
        Some(next) => {
            let minutes = next.lesson.minutes.unwrap_or(1);
            context
                .printer
                .line(format_args!("next    raftctl learn {}   {}, {minutes} minutes", next.number, next.lesson.title))
        }
        None if loaded.number.is_some() => {
            for (what, purpose) in AFTERWARDS {
                context.printer.line(format_args!("next    {what:25}{purpose}"))?;
            }
            Ok(())
        }
        None => Ok(()),
    }
}

/// Prints the list of lessons, and returns the number of the next one. After a list in JSON no lesson begins, so the
/// number is none.
fn list(context: &Context, progress: &Progress) -> Result<Option<usize>, Failure> {
    let all = shipped();
    let next = progress.next(all.len());
    let lessons: Vec<_> = all
        .into_iter()
        .map(|one| {
            object! {
                lesson: one.number,
                title: one.lesson.title,
                minutes: one.lesson.minutes,
                done: progress.is_done(one.number),
                guesses: progress.lessons.get(&one.number).map(|taken| taken.guesses.clone()).unwrap_or_default(),
            }
        })
        .collect();
    if !context.printer.is_table() {
        context.printer.document("raftctl.lessons/v1", &object! { lessons, next })?;
        return Ok(None);
    }
    let left: u32 = lessons.iter().filter(|one| !one.done).filter_map(|one| one.minutes).sum();
    let mut table = Table::new(&[">#", "LESSON", ">MINUTES", "STATE"]);
    for one in lessons {
        let state = match one.done {
            true => "done",
            false if next == Some(one.lesson) => "next",
            false => "",
        };
        table.row([one.lesson.to_string().into(), one.title.into(), Cell::known(one.minutes), state.into()]);
    }
    context.printer.table(&table)?;
    context.printer.note(match next {
        Some(next) => format!("\n{left} minutes are left; continue with: raftctl learn {next}"),
        None => "\nall lessons are done; raftctl learn --reset begins again".to_owned(),
    });
    Ok(next)
}

/// The progress in earlier lessons; empty when the file cannot be read.
fn progress(path: &Path) -> Progress {
    std::fs::read_to_string(path).ok().and_then(|text| Progress::read(&text)).unwrap_or_default()
}

fn keep(path: &Path, progress: &Progress) -> Result<(), Failure> {
    if let Some(home) = path.parent() {
        std::fs::create_dir_all(home).map_err(|error| unusable(home, &error))?;
    }
    write_file(path, serde_json::to_string_pretty(progress).expect("it is plain data").as_bytes())
}

fn numbers() -> Vec<CompletionCandidate> {
    let name = |one: raftctl_learn::Shipped| {
        CompletionCandidate::new(one.number.to_string()).help(Some(one.lesson.title.into()))
    };
    shipped().into_iter().map(name).collect()
}
