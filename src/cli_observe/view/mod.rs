//! `raftctl view`: shows a cluster in a browser. `raftctl view WHAT` also shows a story from a seed, a script, a
//! recording, or one of the scripts in this binary.

mod cluster;
mod entries;
#[cfg(test)]
mod headlines;
mod laboratory;
mod lesson;
mod past;
mod source;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;

use clap_complete::{ArgValueCandidates, CompletionCandidate};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::base::{facts, files};
use raftctl_cli_shared::connection::recording;
use raftctl_cli_shared::connection::remote::block_on;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::targets::worlds::WorldOptions;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::text::catalogue;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_learn::{Lesson, shipped};
use raftctl_story::Story;
use raftctl_system::process::own_program;
use raftctl_view::{Content, LessonCards, RulePage, RulePages, Server, Source, StoryStore, library, page_with};
use tokio::process::Command;

/// Show how Raft works in a browser: elections, replication, failures, step by step
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::asks_cluster())]
#[command(after_help = "\
The page shows the nodes, their messages and their logs, forwards and backwards, and explains each step by its rule of
Raft. It is served on loopback only, until Ctrl-C.

Without an argument it shows the running cluster, and has buttons to kill, pause and isolate its nodes. If none is
running on this machine, three nodes are started for it, and removed at the end. A stopped cluster is shown by its name.

Examples:
  raftctl view                              break a running cluster, and watch it recover
  raftctl view --record failover.story
  raftctl view figure_8
  raftctl view figure_8 --save film.html    a page that plays in any browser
  raftctl view figure_8 --break R47
  raftctl view 42 --nodes 3
  raftctl view failure.script
  raftctl view bundle.tar                   what the nodes of a support bundle have logged
  raftctl view 42 --save story.story
  raftctl view --laboratory                 simulated nodes, lessons and riddles
  raftctl view --laboratory raft.html       send this page to a class: nobody has to install anything
  raftctl view story.story --no-open")]
pub struct Args {
    /// Name of a cluster or a shipped story, seed, .script or .story file, support bundle, directory of logs, or - for
    /// stdin [default: a running cluster]
    #[arg(value_name = "NAME|SEED|FILE", value_hint = clap::ValueHint::FilePath, add = ArgValueCandidates::new(names))]
    pub what: Option<OsString>,

    /// Record what happens in the cluster, and save it to this file on exit
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, conflicts_with_all = ["what", "save"])]
    pub record: Option<PathBuf>,

    /// Show the cluster without the buttons that inject faults
    #[arg(long, conflicts_with = "what")]
    pub read_only: bool,

    /// Port on 127.0.0.1 [default: any free port]
    #[arg(long, value_name = "PORT", default_value_t = 0, hide_default_value = true)]
    pub port: u16,

    /// Print the address without opening a browser
    #[arg(long)]
    pub no_open: bool,

    /// Save the story in this file instead of showing it; - prints it
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub save: Option<PathBuf>,

    /// Open the laboratory (simulated nodes, lessons and riddles), or save it in FILE as a page that needs no raftctl
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    #[arg(conflicts_with_all = ["what", "save", "record", "read_only"])]
    pub laboratory: Option<Option<PathBuf>>,

    /// Overwrite the file given with --save, --record or --laboratory
    #[arg(long)]
    pub force: bool,

    /// Show the cards of a lesson that come from stdin, and print the answers to them
    #[arg(long, hide = true)]
    pub lesson: bool,

    /// Answer the requests of one page of the laboratory, which come from stdin
    #[arg(long, hide = true)]
    pub simulator: bool,

    #[command(flatten)]
    pub world: WorldOptions,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    if arguments.simulator {
        return laboratory::simulate(context);
    }
    let file = arguments.save.as_deref().or(arguments.record.as_deref());
    let file = file.or(arguments.laboratory.as_ref().and_then(Option::as_deref));
    if let Some(path) = file.filter(|path| *path != Path::new("-")) {
        check_output_file(path, arguments.force)?;
    }
    match &arguments.laboratory {
        Some(Some(path)) => return laboratory::save(context, path),
        Some(None) => return laboratory::serve(context, arguments),
        None => {}
    }
    let Some(what) = &arguments.what else { return cluster::run(context, arguments) };
    match source::cluster_named(context, what)? {
        Some(name) => cluster::run(&context.with(context.global.for_cluster(name, &context.environment)), arguments),
        None => show(context, arguments, source::open(context, what, arguments)?),
    }
}

/// Serves or saves a story that is complete.
fn show(context: &Context, arguments: &Args, opened: source::OpenedStory) -> Result<Exit, Failure> {
    let source::OpenedStory { story, command, entries, incomplete } = opened;
    if let Some(path) = &arguments.save {
        return context.printer.combined(keep(context, path, &story), incomplete);
    }
    let title = story.header.title.clone();
    let first = Source { title: title.clone(), story: Some(Arc::new(story)), command, live: None, entries };
    let (story_store, interrupt) = (StoryStore::new(program()?, rules(), first), Interrupt::listen()?);
    block_on(serve(context, arguments, &title, story_store, interrupt))
}

fn program() -> Result<PathBuf, Failure> {
    own_program()
        .map_err(|error| Failure::new(Code::Unreadable, "cannot determine the path of this binary").because(&error))
}

fn keep(context: &Context, path: &Path, story: &Story) -> Result<Exit, Failure> {
    if path == Path::new("-") {
        context.printer.bytes(story.to_string().as_bytes())?;
        return Ok(Exit::Done);
    }
    if path.extension().is_some_and(|ending| ending == "html") {
        files::write_open_file(path, page_with(story, &rules(), None).as_bytes())?;
        context.printer.note(format_args!("saved as a page, which plays in any browser: {}", path.display()));
        return Ok(Exit::Done);
    }
    recording::save(context, path, story)?;
    Ok(Exit::Done)
}

async fn serve(
    context: &Context,
    arguments: &Args,
    title: &str,
    story_store: StoryStore,
    mut interrupt: Interrupt,
) -> Result<Exit, Failure> {
    let (lesson, answers) = arguments.lesson.then(LessonCards::new).unzip();
    let lesson = lesson.map(Arc::new);
    let server = listen(context, arguments, title, story_store.with_lesson(lesson.clone()).into()).await?;
    tokio::select! {
        () = server.serve() => {}
        () = interrupt.wait() => {}
        ended = lesson::connect(context, lesson.as_deref(), answers) => ended?,
    }
    Ok(Exit::Done)
}

/// Binds the port, prints the address, and opens it in a browser.
async fn listen(context: &Context, arguments: &Args, title: &str, content: Content) -> Result<Server, Failure> {
    let server = Server::bind(arguments.port, content).await.map_err(|error| {
        let failure = Failure::new(Code::CannotServe, format!("cannot listen on 127.0.0.1:{}", arguments.port));
        failure.because(&error).fix("use another --port, or omit it to use a free port")
    })?;
    let url = server.address();
    if context.printer.is_table() {
        context.printer.line(&url)?;
    } else {
        context.printer.item("raftctl.view/v1", &object! { url: &url, title })?;
    }
    context.printer.flush()?;
    context.printer.note("Ctrl-C to stop");
    if !arguments.no_open && has_desktop() {
        // A user without a browser can use the printed address.
        let _ = Command::new("xdg-open")
            .arg(server.one_time_address())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
    }
    Ok(server)
}

fn has_desktop() -> bool {
    ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| std::env::var_os(name).is_some_and(|value| !value.is_empty()))
}

/// The rules that the page explains, with the same texts as `raftctl explain`.
fn rules() -> RulePages {
    // Each lesson ends with such a story.
    let film = |lesson: Lesson| {
        let broken = lesson.broken?;
        Some((broken.story.or(lesson.story)?, broken.rule))
    };
    let films: Vec<(String, String)> = shipped().into_iter().filter_map(|one| film(one.lesson)).collect();
    let page = |rule: catalogue::Rule| {
        let catalogue::Rule { rule: id, meaning, source, code, .. } = rule;
        let film = films.iter().find(|(_, part)| part.split('-').next() == Some(id));
        let prevents = film.map(|(story, part)| format!("{story} {part}"));
        (id.to_owned(), RulePage { meaning, source, code, prevents, ..RulePage::default() }.with_parts(id))
    };
    catalogue::rules().into_iter().map(page).collect()
}

fn names() -> Vec<CompletionCandidate> {
    library::all().map(|script| CompletionCandidate::new(script.name).help(Some(script.title.into()))).collect()
}
