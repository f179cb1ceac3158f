//! Lessons about Raft: a situation, a question, what then happens, and the same story without the rule that the lesson
//! is about.
//!
//! `lesson` defines the format of a lesson's file, and `run` leads through a lesson turn by turn and takes guesses.
//! `scene` splits a story into scenes, and `digest` turns its records into lines for learners. `progress` keeps which
//! lessons a learner has done, and `shipped` has the lessons of this binary. `riddles` are for the time after them.
//! `wording` has the terms of the paper. Nothing here starts a cluster, reads a file or waits:
//! `cli::commands::learn` does.

#![forbid(unsafe_code)]

mod digest;
mod lesson;
mod progress;
mod riddles;
mod run;
mod scene;
mod shipped;
mod wording;

pub use digest::{Digest, EventLine, Kind};
pub use lesson::{
    Answer, Broken, Cluster, Exercise, Expect, FILE_BYTES_MAX, GAP, Lesson, LessonFault, Scalar, Step, Watch,
};
pub use progress::{LessonProgress, Progress};
pub use riddles::{RIDDLES, Riddle};
pub use run::{Run, Turn};
pub use scene::{NodeLog, Scene, play};
pub use shipped::{Shipped, shipped};
pub use wording::{in_paper_words, violation_text};
