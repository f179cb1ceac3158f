//! The stories that can be opened: the one that the command line names, files that users drop on the page, and those in
//! this binary.

use std::collections::{BTreeSet, VecDeque};
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftctl_kv::codec::text;
use raftctl_raft::Rule;
use raftctl_story::{Record, STORY_BYTES_MAX, Story, What};
use serde::Serialize;
use tokio::process::Command;
use tokio::time::timeout;

use super::child;
use super::controls::Controls;
use super::entries::{DroppedBundle, EntrySource, STDIN_PATH};
use super::lesson::LessonCards;
use super::library;
use super::live::LiveStory;
use super::page::RulePages;

/// Maximum number of dropped files that are kept; a new one replaces the oldest.
const DROPPED_MAX: usize = 8;

/// Position and value of the bytes that mark a tar archive, such as a support bundle.
const TAR_MAGIC_AT: usize = 257;
const TAR_MAGIC: &[u8] = b"ustar";

/// Time limit of the command that produces a story. It needs a second for a simulated minute.
const COMMAND_TIME_MAX: Duration = Duration::from_secs(120);

/// The id of the story that the command line names.
const FIRST: &str = "first";

/// A story that can be opened.
#[derive(Clone, Debug)]
pub struct Source {
    pub title: String,
    /// The story, if it exists already. Its header names the rules that its nodes break.
    pub story: Option<Arc<Story>>,
    /// The command that produces the story, also with other broken rules; none for a recording.
    pub command: Option<StoryCommand>,
    /// The running cluster, if the story follows one.
    pub live: Option<Arc<LiveStory>>,
    /// Where the log entries can be read, which are not part of the story.
    pub entries: Option<EntrySource>,
}

/// A `raftctl view` that simulates a story.
#[derive(Clone, Debug)]
pub struct StoryCommand {
    pub arguments: Vec<OsString>,
    /// The script, if the argument is `-`.
    pub stdin: Vec<u8>,
}

/// All stories that can be opened.
pub struct StoryStore {
    /// This binary.
    program: PathBuf,
    rules: RulePages,
    /// The story that the command line names.
    first: Source,
    lesson: Option<Arc<LessonCards>>,
    /// Dropped files with their numbers, from the oldest to the newest.
    dropped: Mutex<VecDeque<(u64, Source)>>,
}

/// What a page needs at its start.
#[derive(Serialize)]
struct Setup<'a> {
    /// The id of the story that the page opens.
    open: &'static str,
    /// The rules that the nodes of that story break.
    without: String,
    stories: Vec<StoryEntry>,
    rules: &'a RulePages,
    /// Whether the page has buttons for the nodes of the running cluster.
    controls: bool,
    /// `Controls::flags`
    flags: &'a str,
    /// `Controls::key`
    key: &'a str,
    /// `LiveStory::is_fresh`
    fresh: bool,
    /// Whether a lesson stands beside the story.
    lesson: bool,
}

/// A story in the list on the page.
#[derive(Serialize)]
struct StoryEntry {
    id: String,
    title: String,
    group: String,
    /// Whether the story can be simulated again, with nodes that break a rule.
    simulated: bool,
    live: bool,
    /// Whether the page may request the contents of log entries.
    entries: bool,
}

fn broken_rules(story: &Story) -> String {
    story.header.without.join(",")
}

impl StoryStore {
    pub fn new(program: PathBuf, rules: RulePages, first: Source) -> StoryStore {
        StoryStore { program, rules, first, lesson: None, dropped: Mutex::default() }
    }

    /// Shows a lesson beside the stories.
    #[must_use]
    pub fn with_lesson(self, lesson: Option<Arc<LessonCards>>) -> StoryStore {
        StoryStore { lesson, ..self }
    }

    /// The cards of the lesson, if there is one.
    pub(super) fn lesson(&self) -> Option<&LessonCards> {
        self.lesson.as_deref()
    }

    pub(super) fn rules(&self) -> &RulePages {
        &self.rules
    }

    /// What a page needs at its start, as JSON.
    pub(super) fn setup(&self) -> Vec<u8> {
        let entry = |id: String, source: &Source| StoryEntry {
            id,
            title: source.title.clone(),
            group: "opened".to_owned(),
            simulated: source.command.is_some(),
            live: source.live.is_some(),
            entries: source.entries.is_some(),
        };
        let mut stories = vec![entry(FIRST.to_owned(), &self.first)];
        let dropped = self.dropped.lock().expect("no holder of this lock panics");
        stories.extend(dropped.iter().map(|(number, source)| entry(format!("file-{number}"), source)));
        stories.extend(library::all().map(|script| StoryEntry {
            id: script.name.to_owned(),
            title: script.title.to_owned(),
            group: script.group.to_owned(),
            simulated: true,
            live: false,
            entries: false,
        }));
        let without = self.first.story.as_deref().map(broken_rules).unwrap_or_default();
        let live = self.first.live.as_ref();
        let controls = live.and_then(|live| live.controls.as_ref());
        let (flags, fresh) = (controls.map_or("", |controls| &controls.flags), live.is_some_and(|live| live.is_fresh));
        let key = controls.map_or("", |controls| controls.key);
        let controls = controls.is_some();
        let setup = Setup {
            open: FIRST,
            without,
            stories,
            rules: &self.rules,
            controls,
            flags,
            key,
            fresh,
            lesson: self.lesson.is_some(),
        };
        serde_json::to_vec(&setup).expect("it is plain data")
    }

    /// Adds a file that a user dropped on the page, and returns the id of its story. `name` is the name of the file on
    /// the user's disk.
    ///
    /// # Errors
    /// Why the file cannot be played, as a sentence.
    pub(super) async fn open_file(&self, file: Vec<u8>, name: &str) -> Result<String, String> {
        let is_archive = file.get(TAR_MAGIC_AT..).is_some_and(|rest| rest.starts_with(TAR_MAGIC));
        let (story, command, entries) = if is_archive {
            let bundle = DroppedBundle::new(&file, name).map_err(|error| format!("There is no room: {error}."))?;
            let story = self.story_of_bundle(&bundle).await?;
            let node_with_log = |record: Record| match record.what {
                What::State(state) => state.durable.map(|_| state.node),
                _ => None,
            };
            let logs: BTreeSet<String> = story.records().filter_map(node_with_log).collect();
            let has_logs = !logs.is_empty();
            (story, None, has_logs.then_some(EntrySource::Dropped { bundle, logs }))
        } else {
            let text = text::decode(&file).map_err(|_| "This is not a text file, so it is not a story.".to_owned())?;
            if text.starts_with('{') {
                let story = Story::read(&text).map_err(|fault| format!("This file cannot be played: {fault}."))?;
                (story, None, None)
            } else {
                let command = StoryCommand { arguments: vec!["-".into()], stdin: text.into_bytes() };
                (self.simulate(&command, None).await?, Some(command), None)
            }
        };
        let title = story.header.title.clone();
        let source = Source { title, story: Some(Arc::new(story)), command, live: None, entries };
        let mut dropped = self.dropped.lock().expect("no holder of this lock panics");
        let number = dropped.back().map_or(1, |(newest, _)| newest + 1);
        dropped.push_back((number, source));
        if dropped.len() > DROPPED_MAX {
            dropped.pop_front();
        }
        Ok(format!("file-{number}"))
    }

    /// The running cluster, if this is its id.
    pub(super) fn live(&self, id: &str) -> Option<&Arc<LiveStory>> {
        self.first.live.as_ref().filter(|_| id == FIRST)
    }

    /// The status of the running cluster's nodes, as JSON.
    pub(super) async fn status(&self) -> Option<Vec<u8>> {
        self.first.live.as_ref()?.status().await
    }

    /// The running cluster and its controls; none if there is no cluster, or the page has no buttons.
    pub(super) fn controls(&self) -> Option<(&LiveStory, &Controls)> {
        let live = self.first.live.as_deref()?;
        Some((live, live.controls.as_ref()?))
    }

    /// The story with this id. Its nodes break the rule `without`, unless that is empty.
    ///
    /// # Errors
    /// Why there is no such story, as a sentence.
    pub(super) async fn story(&self, id: &str, without: &str) -> Result<Arc<Story>, String> {
        if let Some(live) = self.live(id) {
            return Ok(Arc::new(live.story()));
        }
        let source = self.source(id).ok_or("There is no such story.")?;
        if let Some(story) = source.story.filter(|story| broken_rules(story) == without) {
            return Ok(story);
        }
        let rule = match without {
            "" => None,
            _ => Some(Rule::all().find(|rule| rule.id() == without).ok_or("There is no such rule.")?),
        };
        let command =
            source.command.ok_or("Rules can only be switched off in simulations, and this story is a recording.")?;
        self.simulate(&command, rule).await.map(Arc::new)
    }

    /// The contents of a log entry, as JSON.
    ///
    /// # Errors
    /// Why they cannot be read, as a sentence.
    pub(super) async fn entry(&self, id: &str, node: &str, index: u64, term: Option<u64>) -> Result<Vec<u8>, String> {
        let source = self.source(id).ok_or("There is no such story.")?;
        let entries = source.entries.ok_or("The entries of this story are not here.")?;
        if source.live.is_some_and(|live| !live.has_node(node)) {
            return Err(format!("There is no node called {node:?}."));
        }
        entries.entry(&self.program, node, index, term).await
    }

    fn source(&self, id: &str) -> Option<Source> {
        if id == FIRST {
            return Some(self.first.clone());
        }
        if let Some(number) = id.strip_prefix("file-") {
            let dropped = self.dropped.lock().expect("no holder of this lock panics");
            return dropped.iter().find(|(one, _)| one.to_string() == number).map(|(_, source)| source.clone());
        }
        let script = library::all().find(|script| script.name == id)?;
        let command = StoryCommand { arguments: vec![script.name.into()], stdin: Vec::new() };
        Some(Source { title: script.title.to_owned(), story: None, command: Some(command), live: None, entries: None })
    }

    /// Simulates a story, if wanted with nodes that break a rule.
    async fn simulate(&self, story: &StoryCommand, broken: Option<Rule>) -> Result<Story, String> {
        let mut command = child::command(&self.program, None);
        command.arg("view").args(&story.arguments).stdin(Stdio::piped());
        command.args(broken.iter().flat_map(|rule| ["--break", rule.id()]));
        print_story(command, &story.stdin).await
    }

    /// The story in the logs of a bundle. Its texts name the dropped file, not `STDIN_PATH`.
    async fn story_of_bundle(&self, bundle: &DroppedBundle) -> Result<Story, String> {
        let stdin = bundle.as_stdin().map_err(|error| format!("The bundle cannot be read: {error}."))?;
        let mut command = child::command(&self.program, None);
        command.arg("view").arg(STDIN_PATH).stdin(stdin);
        let mut story = print_story(command, &[]).await.map_err(|why| why.replace(STDIN_PATH, &bundle.name))?;
        story.header.title = story.header.title.replace(STDIN_PATH, &bundle.name);
        story.header.command = Some(format!("raftctl view {}", bundle.name));
        Ok(story)
    }
}

/// Runs `raftctl view … --save -`, which prints the story.
async fn print_story(mut command: Command, stdin: &[u8]) -> Result<Story, String> {
    command.args(["--save", "-"]);
    let outcome = match timeout(COMMAND_TIME_MAX, child::run(command, stdin, STORY_BYTES_MAX as u64)).await {
        Err(_) => return Err("This story takes too long.".to_owned()),
        Ok(outcome) => outcome.map_err(|error| format!("The story cannot be produced: {error}."))?,
    };
    match Story::read(&String::from_utf8_lossy(&outcome.stdout)) {
        Ok(story) if outcome.has_succeeded => Ok(story),
        _ => Err(format!("It cannot be played: {}.", outcome.cause())),
    }
}
