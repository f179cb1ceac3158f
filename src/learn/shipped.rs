//! The lessons in this binary.

use super::lesson::Lesson;

/// Name and text of each lesson, in the order in which learners take them.
const FILES: [(&str, &str); 14] = [
    ("01-one-vote-each", include_str!("lessons/01-one-vote-each.yaml")),
    ("02-a-split-vote", include_str!("lessons/02-a-split-vote.yaml")),
    ("03-when-is-a-write-safe", include_str!("lessons/03-when-is-a-write-safe.yaml")),
    ("04-the-leader-dies-before-it-answers", include_str!("lessons/04-the-leader-dies-before-it-answers.yaml")),
    ("05-a-log-is-repaired", include_str!("lessons/05-a-log-is-repaired.yaml")),
    ("06-figure-8", include_str!("lessons/06-figure-8.yaml")),
    ("07-a-read-from-the-past", include_str!("lessons/07-a-read-from-the-past.yaml")),
    ("08-asking-before-campaigning", include_str!("lessons/08-asking-before-campaigning.yaml")),
    ("09-a-node-joins", include_str!("lessons/09-a-node-joins.yaml")),
    ("10-away-too-long", include_str!("lessons/10-away-too-long.yaml")),
    ("11-the-disk-that-forgot", include_str!("lessons/11-the-disk-that-forgot.yaml")),
    ("12-exactly-once", include_str!("lessons/12-exactly-once.yaml")),
    ("13-a-program-and-its-clock", include_str!("lessons/13-a-program-and-its-clock.yaml")),
    ("14-two-nodes-and-a-witness", include_str!("lessons/14-two-nodes-and-a-witness.yaml")),
];

/// One lesson in the binary.
#[derive(Clone, Debug)]
pub struct Shipped {
    /// Counted from 1.
    pub number: usize,
    pub name: &'static str,
    pub text: &'static str,
    pub lesson: Lesson,
}

/// All lessons, in order.
pub fn shipped() -> Vec<Shipped> {
    let read = |(number, (name, text)): (usize, &(&'static str, &'static str))| {
        let lesson = Lesson::read(text).unwrap_or_else(|error| panic!("{name}.yaml is a lesson: {error}"));
        Shipped { number, name, text, lesson }
    };
    (1..).zip(&FILES).map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If the right answer had a usual place, learners would choose it without thinking.
    #[test]
    fn the_right_answer_is_equally_often_at_each_place() {
        let steps: Vec<_> = shipped().into_iter().flat_map(|one| one.lesson.steps).collect();
        let right: Vec<usize> = steps.iter().filter_map(|step| step.right).collect();
        for place in 1..=3 {
            let count = right.iter().filter(|right| **right == place).count();
            assert!(
                4 * count >= right.len() && 2 * count <= right.len(),
                "answer {place} is right {count} times: {right:?}"
            );
        }
    }
}
