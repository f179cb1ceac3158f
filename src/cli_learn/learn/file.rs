//! Reads lessons and their stories from this binary or from files, and describes the faults of invalid ones.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use raftctl_cli_shared::base::files;
use raftctl_cli_shared::text::event_condition::Condition;
use raftctl_cluster::spec::{Place, SpecError, Step, mistakes, value_at};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::codec::text;
use raftctl_learn::{FILE_BYTES_MAX, Lesson, LessonFault, Shipped, shipped};
use raftctl_view::library;

use super::commands::LessonCommand;

/// A lesson that was checked, with its stories.
pub(super) struct LoadedLesson {
    /// Its number, if it is part of this binary.
    pub(super) number: Option<usize>,
    /// Name of the lesson's file in messages.
    origin: String,
    text: String,
    pub(super) lesson: Lesson,
    /// The argument of `raftctl view` for its story.
    pub(super) story_argument: Option<OsString>,
    /// The script of its story.
    pub(super) story: Option<String>,
    /// The script in which the nodes break one of Raft's rules.
    pub(super) broken_story: Option<String>,
}

impl LoadedLesson {
    /// The lesson with this number, or in this file.
    ///
    /// # Errors
    /// There is no such lesson, or it has a mistake. The error names the line.
    pub(super) fn find(word: &OsStr) -> Result<LoadedLesson, Failure> {
        if let Ok(number) = word.to_string_lossy().parse::<usize>() {
            let mut all = shipped();
            let count = all.len();
            let place = number.checked_sub(1).filter(|place| *place < count).ok_or_else(|| {
                Failure::new(Code::InvalidLesson, format!("there is no lesson {number}"))
                    .fix(format!("use 1 to {count}, or the path of a file"))
            })?;
            return LoadedLesson::shipped(all.swap_remove(place));
        }
        let path = Path::new(word);
        let origin = path.display().to_string();
        let unreadable = |error: std::io::Error| {
            let failure = Failure::new(Code::InvalidLesson, format!("cannot read {origin}")).because(&error);
            failure.fix(("use the number of a lesson, or the path of a file; ", raftctl("learn"), " lists the lessons"))
        };
        let mut bytes = Vec::new();
        let file = File::open(path).map_err(unreadable)?;
        file.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes).map_err(unreadable)?;
        if bytes.len() > FILE_BYTES_MAX {
            return Err(Failure::new(Code::InvalidLesson, format!("{origin} is too long for a lesson"))
                .cause(format!("a lesson has at most {} KiB", FILE_BYTES_MAX / 1024)));
        }
        let text = files::text_in(&origin, &bytes)?;
        let lesson = raftctl_inspect::yaml::check_nesting(&text).and_then(|()| Lesson::read(&text));
        let lesson = lesson.map_err(|error| invalid_yaml(&origin, &text, &error))?;
        LoadedLesson::load(None, origin, text, lesson, path.parent())
    }

    /// # Errors
    /// The lesson has a mistake. Tests check all lessons in this binary.
    pub(super) fn shipped(one: Shipped) -> Result<LoadedLesson, Failure> {
        LoadedLesson::load(Some(one.number), format!("{}.yaml", one.name), one.text.to_owned(), one.lesson, None)
    }

    /// Checks the lesson, and reads its stories. `folder` is the directory of the lesson's file.
    fn load(
        number: Option<usize>,
        origin: String,
        text: String,
        lesson: Lesson,
        folder: Option<&Path>,
    ) -> Result<LoadedLesson, Failure> {
        let mut loaded =
            LoadedLesson { number, origin, text, lesson, story_argument: None, story: None, broken_story: None };
        let checked = loaded.lesson.check(&|line| LessonCommand::read(line).map(drop));
        checked.and_then(|()| loaded.check_events()).map_err(|fault| loaded.refuse(&fault))?;
        let read = |name: &Option<String>, at: &str| {
            let script = name.as_deref().map(|name| script(name, folder)).transpose();
            script.map_err(|why| loaded.refuse(&LessonFault::new(at, why, "raftctl view figure_8 lists all stories")))
        };
        let story = read(&loaded.lesson.story, "story")?;
        let broken = loaded.lesson.broken.as_ref();
        let own = read(&broken.and_then(|broken| broken.story.clone()), "break.story")?;
        loaded.broken_story = own.or_else(|| story.clone()).filter(|_| broken.is_some());
        loaded.story = story;
        loaded.story_argument = loaded.lesson.story.as_deref().map(|name| match name.contains(['/', '.']) {
            true => folder.unwrap_or(Path::new("")).join(name).into(),
            false => name.into(),
        });
        Ok(loaded)
    }

    /// The title, with the number of a shipped lesson.
    pub(super) fn heading(&self) -> String {
        let number = self.number.map_or(String::new(), |number| format!("Lesson {number}: "));
        format!("{number}{}", self.lesson.title)
    }

    fn check_events(&self) -> Result<(), LessonFault> {
        for (place, step) in self.lesson.steps.iter().enumerate() {
            for (number, expect) in step.expect.iter().enumerate() {
                if let Some(Err(why)) =
                    expect.event.as_ref().or(expect.never.as_ref()).map(|text| Condition::parse(text))
                {
                    return Err(LessonFault::new(format!("steps.{place}.expect.{number}"), why, ""));
                }
            }
        }
        Ok(())
    }

    /// The place of a value in the file: `lesson.yaml:12:5`.
    pub(super) fn place_of(&self, at: &str) -> String {
        let place = value_at(&self.text, &path(at));
        format!("{}:{}:{}", self.origin, place.line, place.column)
    }

    /// The error for a mistake in this lesson. It shows the line.
    pub(super) fn refuse(&self, fault: &LessonFault) -> Failure {
        let place = value_at(&self.text, &path(&fault.at));
        refused(&self.origin, &self.text, place, &fault.what, fault.fix.as_deref())
    }
}

/// The parts of a path such as `steps.2.do`.
fn path(at: &str) -> Vec<Step> {
    let parts = at.split('.').filter(|part| !part.is_empty());
    parts.map(|part| part.parse().map_or_else(|_| Step::Key(part.to_owned()), Step::Item)).collect()
}

/// The error for a text that is no YAML, or has unknown fields.
fn invalid_yaml(origin: &str, text: &str, error: &serde_yaml::Error) -> Failure {
    let found = error.location();
    let line = found.as_ref().map_or(1, |place| place.line().max(1));
    if let Some(mistake) = mistakes::near(text, line) {
        return refused(origin, text, mistake.place, mistake.what, Some(&mistake.hint));
    }
    let message = text::plain_words(&error.to_string());
    let what = message.split(" at line ").next().unwrap_or(&message);
    let place = Place { line, column: found.map_or(1, |place| place.column().max(1)), width: 1 };
    refused(origin, text, place, what, None)
}

fn refused(origin: &str, text: &str, place: Place, what: &str, hint: Option<&str>) -> Failure {
    let mut error = SpecError::at(origin, text, place, what);
    error.hint = hint.map(str::to_owned);
    let mut failure = Failure::from(&error);
    failure.code = Code::InvalidLesson;
    failure
}

/// The script of a story in this binary, or in a file. The path of the file begins at the lesson's directory.
fn script(name: &str, folder: Option<&Path>) -> Result<String, String> {
    if !name.contains(['/', '.']) {
        let found = library::find(name).map_err(|similar| match similar.len() {
            0 => format!("no story is called `{name}`"),
            count => format!("`{name}` could mean {count} stories"),
        });
        return found.map(|script| script.text.to_owned());
    }
    let path = folder.unwrap_or(Path::new("")).join(name);
    let bytes = files::read_script(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    text::decode(&bytes).map_err(|error| format!("cannot read {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shipped_lesson_passes_the_checks() {
        for one in shipped() {
            let name = one.name;
            let loaded = LoadedLesson::shipped(one).unwrap_or_else(|failure| panic!("{name}: {failure}"));
            assert!(
                loaded.lesson.minutes.is_some() && loaded.broken_story.is_some() && loaded.lesson.remember.is_some()
            );
        }
    }

    #[test]
    fn an_error_names_the_line_of_the_mistake() {
        let error = |text: &str| {
            let folder = tempfile::tempdir().expect("a folder");
            let path = folder.path().join("mine.yaml");
            std::fs::write(&path, text).expect("it can be written");
            let failure = LoadedLesson::find(path.as_os_str()).map(drop).expect_err(text);
            assert_eq!(failure.code, Code::InvalidLesson);
            format!("{} {} {}", failure.what, failure.cause.unwrap_or_default(), failure.fix.unwrap_or_default())
        };
        for (text, place, message) in [
            ("lesson: a\nsteps:\n  - sya: b\n", "mine.yaml:3:", "unknown field `sya`"),
            ("lesson: a\nsteps:\n\t- say: b\n", "mine.yaml:3:1", "tab"),
            (
                "lesson: a\ncluster: {nodes: 3}\nsteps:\n  - say: b\n    do: rm x\n",
                "mine.yaml:5:9",
                "not available in a lesson",
            ),
            (
                "lesson: a\nstory: no_such_story\nsteps:\n  - watch: 1\n",
                "mine.yaml:2:8",
                "no story is called `no_such_story`",
            ),
            (
                "lesson: a\ncluster: {nodes: 3}\nsteps:\n  - expect: {event: became-laeder}\n",
                "mine.yaml:4:",
                "did you mean became-leader?",
            ),
        ] {
            let error = error(text);
            assert!(error.contains(place) && error.contains(message), "{text}{error}");
        }
    }
}
