//! Leads through a lesson turn by turn: texts, questions, commands and scenes, and the replies to guesses.

use core::ops::Range;

use super::lesson::{Broken, Lesson, LessonFault, Step, Watch};

/// One part of a lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Turn<'l> {
    Say(&'l str),
    /// A question; the caller passes the learner's answer to `guess`.
    Ask(&'l Step),
    /// The commands of this step, and the expectations after them.
    Do(&'l Step),
    /// These scenes of the lesson's story.
    Watch(Range<usize>),
    /// A story in which the nodes break the rule that the lesson is about.
    Break(&'l Broken),
    /// Summary at the end.
    Remember(&'l str),
}

/// A learner's way through a lesson.
#[derive(Clone, Debug)]
pub struct Run<'l> {
    /// Each turn with the number of its step.
    turns: Vec<(usize, Turn<'l>)>,
    next: usize,
    guesses: Vec<usize>,
}

impl<'l> Run<'l> {
    /// Begins a lesson whose story has `scenes` scenes.
    ///
    /// # Errors
    /// A step would show no scenes, or more than are left.
    pub fn new(lesson: &'l Lesson, scenes: usize) -> Result<Run<'l>, LessonFault> {
        let (mut turns, mut shown) = (Vec::new(), 0);
        for (place, step) in lesson.steps.iter().enumerate() {
            let mut add = |turn| turns.push((place, turn));
            step.say.iter().for_each(|say| add(Turn::Say(say)));
            step.ask.iter().for_each(|_| add(Turn::Ask(step)));
            if !(step.commands.is_empty() && step.expect.is_empty()) {
                add(Turn::Do(step));
            }
            if let Some(watch) = step.watch {
                let end = match watch {
                    Watch::Scenes(count) => shown + count,
                    Watch::Rest => scenes,
                };
                if end > scenes || end == shown {
                    let what = format!("the story has {scenes} scenes, and {shown} were shown before");
                    return Err(LessonFault::new(
                        format!("steps.{place}.watch"),
                        what,
                        "use a smaller number, or `rest`",
                    ));
                }
                add(Turn::Watch(shown..end));
                shown = end;
            }
        }
        let end = lesson.steps.len();
        turns.extend(lesson.broken.iter().map(|broken| (end, Turn::Break(broken))));
        turns.extend(lesson.remember.iter().map(|text| (end, Turn::Remember(text))));
        Ok(Run { turns, next: 0, guesses: Vec::new() })
    }

    /// The next turn, with the number of its step from 0; none at the end of the lesson.
    #[expect(clippy::should_implement_trait, reason = "the caller also calls `guess` between two turns")]
    pub fn next(&mut self) -> Option<(usize, Turn<'l>)> {
        let turn = self.turns.get(self.next).cloned();
        self.next += 1;
        turn
    }

    /// Takes the number of an answer, from 1, and returns the reply to it; none if there is no such answer.
    pub fn guess(&mut self, step: &'l Step, choice: usize) -> Option<&'l str> {
        let answer = step.answers.get(choice.checked_sub(1)?)?;
        self.guesses.push(choice);
        let reply_to_wrong = step.no.as_deref().filter(|_| step.right != Some(choice));
        Some(answer.reply.as_deref().or(reply_to_wrong).unwrap_or(""))
    }

    /// The chosen answers so far, in order.
    pub fn guesses(&self) -> &[usize] {
        &self.guesses
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
lesson: x
story: y
steps:
  - {say: a, watch: 1}
  - {ask: b, answers: [c: d, e, f], right: 1, no: g, watch: rest}
break: {rule: R47, falls: I4}
remember: h
";

    #[test]
    fn a_lesson_has_its_turns_in_order_and_replies_to_guesses() {
        let lesson = Lesson::read(TEXT).expect("it can be read");
        let mut run = Run::new(&lesson, 3).expect("the story is long enough");
        let mut turns = Vec::new();
        while let Some((step, turn)) = run.next() {
            turns.push(match turn {
                Turn::Say(text) | Turn::Remember(text) => format!("{step} {text}"),
                Turn::Ask(asked) => {
                    let replies = [1, 2, 0, 4].map(|choice| run.guess(asked, choice).unwrap_or("none"));
                    format!("{step} {}", replies.join(" "))
                }
                Turn::Watch(scenes) => format!("{step} {scenes:?}"),
                Turn::Do(_) => "nothing is done".to_owned(),
                Turn::Break(broken) => format!("{step} {}", broken.rule),
            });
        }
        assert_eq!(turns, ["0 a", "0 0..1", "1 d g none none", "1 1..3", "2 R47", "2 h"]);
        assert_eq!(run.guesses(), [1, 2]);
        for scenes in [0, 1] {
            assert!(Run::new(&lesson, scenes).is_err(), "{scenes} scenes");
        }
    }
}
