//! A learner's progress: which lessons are done, and which answers the learner has chosen.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

const SCHEMA: &str = "raftctl.learn/v1";

/// The content of the progress file, with all lessons that the learner has begun.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    pub schema: String,
    /// Lessons by number.
    #[serde(default)]
    pub lessons: BTreeMap<usize, LessonProgress>,
}

/// A lesson that the learner has begun or done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LessonProgress {
    pub done: bool,
    /// The chosen answer to each question, from the last time that the learner took the lesson.
    pub guesses: Vec<usize>,
}

impl Default for Progress {
    fn default() -> Progress {
        Progress { schema: SCHEMA.to_owned(), lessons: BTreeMap::new() }
    }
}

impl Progress {
    /// Parses the progress file; none if it has another schema.
    pub fn read(text: &str) -> Option<Progress> {
        serde_json::from_str(text).ok().filter(|progress: &Progress| progress.schema == SCHEMA)
    }

    /// Records a lesson that the learner has taken. A lesson that is done stays done.
    pub fn note(&mut self, lesson: usize, guesses: &[usize], is_done: bool) {
        let taken = self.lessons.entry(lesson).or_default();
        taken.guesses = guesses.to_vec();
        taken.done |= is_done;
    }

    pub fn is_done(&self, lesson: usize) -> bool {
        self.lessons.get(&lesson).is_some_and(|taken| taken.done)
    }

    /// The first lesson that is not done, if there are `lessons` lessons.
    pub fn next(&self, lessons: usize) -> Option<usize> {
        (1..=lessons).find(|lesson| !self.is_done(*lesson))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finished_lessons_stay_finished_and_the_first_unfinished_one_is_next() {
        let mut progress = Progress::default();
        assert_eq!(progress.next(2), Some(1));
        progress.note(1, &[2], true);
        progress.note(1, &[1, 3], false);
        assert_eq!((progress.next(2), progress.next(1)), (Some(2), None));
        let text = serde_json::to_string(&progress).expect("plain data");
        assert_eq!(Progress::read(&text), Some(progress));
        assert_eq!(Progress::read("{\"schema\":\"raftctl.learn/v9\"}"), None);
    }
}
