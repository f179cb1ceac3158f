//! Finds the story that the user has named, and the command with which the page can play it again without one of Raft's
//! rules.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files;
use raftctl_cli_shared::connection::logged_events::{document_time, incomplete_failure, omissions, read_logs};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::targets::worlds::{guarded, script_failure, warn_of_ignored, world_arguments};
use raftctl_cli_shared::text::hints;
use raftctl_cluster::atomic_file::Temporary;
use raftctl_cluster::private_file;
use raftctl_cluster::spec::is_name;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::bundle;
use raftctl_raft::Rules;
use raftctl_recovery::log_failures::archive_failure;
use raftctl_simulator::sim::script::record_script_story;
use raftctl_simulator::sim::{RunOptions, record_seed};
use raftctl_storage::archive::is_archive;
use raftctl_story::{Record, STORY_BYTES_MAX, Story, What};
use raftctl_view::{EntrySource, StoryCommand, library};

use super::{Args, entries};

pub(super) struct OpenedStory {
    pub(super) story: Story,
    /// The command that produces it again.
    pub(super) command: Option<StoryCommand>,
    /// The place of its log entries.
    pub(super) entries: Option<EntrySource>,
    /// Why it lacks the events of some nodes.
    pub(super) incomplete: Option<Failure>,
}

impl OpenedStory {
    fn new(story: Story, command: Option<StoryCommand>) -> OpenedStory {
        OpenedStory { story, command, entries: None, incomplete: None }
    }
}

/// Opens the story that the arguments name.
pub(super) fn open(context: &Context, what: &OsStr, arguments: &Args) -> Result<OpenedStory, Failure> {
    let options = arguments.world.options();
    let word = what.to_string_lossy();
    let command = |arguments: Vec<OsString>, stdin: Vec<u8>| Some(StoryCommand { arguments, stdin });
    if let Ok(seed) = word.parse::<u64>() {
        let sound = RunOptions { rules: Rules::sound(), ..options.clone() };
        let arguments = world_arguments(seed, &sound).split(' ').map(OsString::from).collect();
        return Ok(OpenedStory::new(from_seed(seed, &options)?, command(arguments, Vec::new())));
    }
    warn_of_ignored(context, &options);
    let is_path = word.contains(['/', '.']) || word == "-";
    if !is_path {
        let script = library::find(&word).map_err(|similar| not_found(&word, &similar))?;
        if !script.is_called(&word) {
            context.printer.note(format_args!("no cluster or story is called `{word}`; showing {}", script.name));
        }
        let story = from_script(&word, script.text, options.rules, &format!("raftctl view {}", script.name))?;
        return Ok(OpenedStory::new(story, command(vec![script.name.into()], Vec::new())));
    }
    let path = Path::new(what);
    let recorded = |opened| match options.rules.are_sound() {
        true => Ok(opened),
        false => Err(Failure::new(
            Code::InvalidStory,
            format!("{word} is a recording, and cannot be played without a rule; only simulations can"),
        )
        .fix("use --break with a seed or a script")),
    };
    let is_log = path.is_dir() || path.extension().is_some_and(|ending| ending == "log");
    if is_log || bundle::open(path).map_err(|error| archive_failure(&error))?.is_some() {
        return recorded(from_logs(context, path, &word)?);
    }
    let (name, bytes, mut rest) = read(what)?;
    if is_archive(&bytes) {
        return recorded(OpenedStory::new(from_piped_bundle(context, &bytes, &mut rest)?, None));
    }
    // Text in UTF-16 contains zeros too; its first two bytes show that it is text.
    let is_utf16 = matches!(bytes[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, ..] | [_, 0, ..]);
    if bytes.contains(&0) && !is_utf16 {
        return Err(Failure::new(Code::InvalidStory, format!("{name} is not a story"))
            .cause("it is not a text file")
            .fix("use a .story, a .script, or a support bundle"));
    }
    let text = files::text_in(&name, &bytes)?;
    if text.starts_with('{') {
        let story = Story::read(&text)
            .map_err(|fault| Failure::new(Code::InvalidStory, format!("{name} cannot be played")).because(&fault))?;
        return recorded(OpenedStory::new(story, None));
    }
    if text.lines().all(|line| line.trim().is_empty() || line.starts_with('#')) {
        return Err(Failure::new(Code::OtherSimulation, format!("{name} is empty")).cause("it contains no commands"));
    }
    let story = from_script(&name, &text, options.rules, &format!("raftctl view {name}"))?;
    Ok(OpenedStory::new(story, command(vec!["-".into()], text.into_bytes())))
}

/// The name of a local cluster or a context, if `what` is one. Seeds and the names of stories, which have underscores,
/// keep their meaning.
pub(super) fn cluster_named<'a>(context: &Context, what: &'a OsStr) -> Result<Option<&'a str>, Failure> {
    let Some(name) = what.to_str().filter(|word| is_name(word) && word.parse::<u64>().is_err() && *word != "-") else {
        return Ok(None);
    };
    match selection::selectable(&context.environment, name) {
        Ok(_) => Ok(Some(name)),
        Err(failure) if matches!(failure.code, Code::UnknownCluster | Code::InvalidName) => Ok(None),
        Err(failure) => Err(failure),
    }
}

fn from_seed(seed: u64, options: &RunOptions) -> Result<Story, Failure> {
    let (mut story, _) = guarded(seed, options, || record_seed(seed, options)).map_err(|what| {
        Failure::new(Code::InvariantViolated, format!("seed {seed} violates an assertion")).cause(what)
    })?;
    story.header.command = Some(format!("raftctl view {}", world_arguments(seed, options)));
    Ok(story)
}

/// The story of a script. `name` is for errors, and `command` shows users how to play the script again.
fn from_script(name: &str, text: &str, rules: Rules, command: &str) -> Result<Story, Failure> {
    let mut story = record_script_story(text, rules).map_err(|fault| script_failure(Path::new(name), &fault))?;
    let broken = if rules.are_sound() { String::new() } else { format!(" --break {rules}") };
    story.header.command = Some(format!("{command}{broken}"));
    Ok(story)
}

/// The story in the text logs of nodes, and the place of their Raft logs if these are in the same directory or bundle.
pub(super) fn from_logs(context: &Context, path: &Path, name: &str) -> Result<OpenedStory, Failure> {
    let mut found = read_logs(context, &[path.to_owned()])?;
    let logs = entries::find_logs(path, &found.logged.nodes);
    let began_us = found.logged.records.first().map_or(0, |record| record.at_us);
    let began = document_time(began_us);
    // Nothing shows when an entry has reached a node, so the story has the final Raft logs from its beginning.
    let states = logs.iter().filter_map(|(node, log)| entries::state(node, log));
    let first = states
        .map(What::State)
        .chain(omissions(&found).into_iter().map(What::say))
        .map(|what| Record::new(began_us, what));
    found.logged.records.splice(0..0, first);
    let paths: BTreeMap<String, OsString> = logs.into_iter().map(|(node, log)| (node, log.path.into())).collect();
    let has_entries = !paths.is_empty();
    let mut story = found.logged.story(found.cluster.as_deref().unwrap_or(name), began);
    story.header.command = Some(format!("raftctl view {name}"));
    let entries = has_entries.then_some(EntrySource::Paths(paths));
    Ok(OpenedStory { story, command: None, entries, incomplete: incomplete_failure(&found) })
}

/// The story of a support bundle from stdin, which begins with `start`. Reading a bundle needs random access, so all of
/// it is first written to a file.
fn from_piped_bundle(context: &Context, start: &[u8], rest: &mut impl Read) -> Result<Story, Failure> {
    let file = Temporary::for_data(&std::env::temp_dir().join("raftctl-bundle"));
    private_file::create(file.path())
        .and_then(|mut file| io::copy(&mut start.chain(rest), &mut file))
        .map_err(|error| Failure::new(Code::Unwritable, "cannot write a temporary file").because(&error))?;
    let mut story = from_logs(context, file.path(), "a bundle")?.story;
    story.header.command = None;
    Ok(story)
}

/// The name of a file for messages, its first bytes, and a reader for the others.
type FileBeginning = (String, Vec<u8>, Box<dyn Read>);

/// Reads one byte more than a story may have, so that a longer story is refused.
fn read(what: &OsStr) -> Result<FileBeginning, Failure> {
    let (name, opened): (_, io::Result<Box<dyn Read>>) = match what == "-" {
        true => ("stdin".to_owned(), Ok(Box::new(io::stdin()))),
        false => (Path::new(what).display().to_string(), File::open(what).map(|file| Box::new(file) as Box<dyn Read>)),
    };
    let mut bytes = Vec::new();
    let read = opened.and_then(|mut source| {
        source.by_ref().take(STORY_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
        Ok(source)
    });
    let rest = read.map_err(|error| Failure::new(Code::Unreadable, format!("cannot read {name}")).because(&error))?;
    Ok((name, bytes, rest))
}

fn not_found(word: &str, similar: &[&'static str]) -> Failure {
    const SHOWN_MAX: usize = 8;
    if similar.is_empty() {
        let failure = Failure::new(Code::InvalidStory, format!("no cluster or story is called `{word}`"));
        return match hints::did_you_mean(word, library::all().map(|script| script.name)) {
            Some(near) => failure.fix(raftctl("view").with(near)),
            None => {
                failure.fix((raftctl("view").with("figure_8"), " shows one, and lists all others under All stories"))
            }
        };
    }
    let more = match similar.len().checked_sub(SHOWN_MAX) {
        Some(more @ 1..) => format!(" and {more} more"),
        _ => String::new(),
    };
    let names = similar[..similar.len().min(SHOWN_MAX)].join(", ");
    Failure::new(Code::InvalidStory, format!("`{word}` could mean {} stories", similar.len()))
        .cause(format!("{names}{more}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bundle_from_stdin_may_be_longer_than_a_story() {
        let bundle = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats/entries-9/files/bundle.tar");
        let context = Context::new(Default::default(), Default::default());
        let story = from_logs(&context, &bundle, "a bundle").expect("it is a bundle").story;
        let bytes = std::fs::read(&bundle).expect("it can be read");
        let (start, mut rest) = bytes.split_at(1_000);
        assert!(from_piped_bundle(&context, start, &mut rest).expect("it is complete").lines().eq(story.lines()));
    }
}
