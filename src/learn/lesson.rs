//! The format of a lesson's file, and the checks of its content before the lesson begins.

use core::fmt;
use core::marker::PhantomData;
use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::script::{self, ScriptFault};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{self, Deserialize, Deserializer, IntoDeserializer, MapAccess, SeqAccess, Visitor};

/// Largest lesson file, in bytes.
pub const FILE_BYTES_MAX: usize = 64 * 1024;

/// Maximum number of steps of a lesson, and of commands of a step.
const STEPS_MAX: usize = 50;

/// Maximum number of answers to a question: each is chosen by one digit.
const ANSWERS_MAX: usize = 9;

/// Maximum number of repetitions of a step's commands.
const TIMES_MAX: u32 = 50;

/// Maximum number of nodes of a lesson's cluster.
const NODES_MAX: usize = 9;

/// The settings that a lesson may change. It may come from a stranger, and other settings name programs, files or ports.
const SECTIONS: [&str; 3] = ["raft", "limits", "storage"];

/// Time limit for an expectation without `within`.
const EXPECT_TIMEOUT: Duration = Duration::from_secs(60);

/// A lesson; `docs/learn/teaching.md` describes each part.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Lesson {
    #[serde(rename = "lesson")]
    pub title: String,
    pub minutes: Option<u32>,
    pub idea: Option<String>,
    /// Sections of the Raft paper.
    pub paper: Option<String>,
    /// The file and the function of raftctl that implement the rule.
    pub source: Option<String>,
    /// Real nodes for the lesson's commands.
    pub cluster: Option<Cluster>,
    /// Name or path of a script. It shows situations that real nodes reach only by chance.
    pub story: Option<String>,
    pub steps: Vec<Step>,
    #[serde(rename = "break")]
    pub broken: Option<Broken>,
    /// Summary at the end.
    pub remember: Option<String>,
    #[serde(deserialize_with = "one_or_more")]
    pub exercises: Vec<Exercise>,
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    pub nodes: usize,
    /// The leader when the lesson begins.
    #[serde(default)]
    pub leader: Option<String>,
    /// Keys of a cluster file, such as `raft.pre_vote`.
    #[serde(default)]
    pub set: BTreeMap<String, Scalar>,
    /// The name of the program that the nodes run for `raftctl call`, one of those below `raftctl program check
    /// --example`.
    #[serde(default)]
    pub program: Option<String>,
}

/// One step; its parts happen in the order of these fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Step {
    pub say: Option<String>,
    pub ask: Option<String>,
    pub answers: Vec<Answer>,
    /// Number of the right answer, from 1.
    pub right: Option<usize>,
    /// Reply to wrong answers without a reply of their own.
    pub no: Option<String>,
    /// Commands of raftctl. If a command ends with `&`, it runs in the background.
    #[serde(rename = "do", deserialize_with = "one_or_more")]
    pub commands: Vec<String>,
    /// Number of times that each command runs.
    pub times: Option<u32>,
    #[serde(deserialize_with = "one_or_more")]
    pub expect: Vec<Expect>,
    pub watch: Option<Watch>,
}

/// `TEXT`, or `TEXT: REPLY`. Learners who choose this answer read the reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub says: String,
    pub reply: Option<String>,
}

/// How much of the story a step shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Watch {
    Scenes(usize),
    Rest,
}

/// One expectation, such as a value, an output or an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Expect {
    /// A key whose value must become `is`.
    pub get: Option<String>,
    pub is: Option<Scalar>,
    /// A command whose output must contain `prints`.
    pub run: Option<String>,
    /// Text in the output of `run`, or without `run`, of the step's last command.
    pub prints: Option<Scalar>,
    /// The exit code of the last command of the step.
    pub exit: Option<u8>,
    /// An event that must happen, written as for `raftctl events --until`.
    pub event: Option<String>,
    /// An event that must not happen in this step.
    pub never: Option<String>,
    /// Time limit, such as `5s`.
    pub within: Option<Scalar>,
}

/// A story in which the nodes break one of Raft's rules.
#[derive(Clone, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Broken {
    pub rule: String,
    /// The name or path of the script, if it is not the lesson's `story`.
    #[serde(default)]
    pub story: Option<String>,
    /// Part of the message about the invariant that breaks, or about the expectation that is not met.
    pub falls: String,
    /// Texts before and after the story.
    #[serde(default)]
    pub say: Option<String>,
    #[serde(default)]
    pub then: Option<String>,
}

/// Mark for the place of the answer in the script of an exercise.
pub const GAP: &str = "…";

/// A script with `…` in place of the answer. `raftctl sim run` accepts the script only with the right answer.
#[derive(Clone, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exercise {
    pub ask: String,
    pub script: String,
    pub answer: Scalar,
    pub why: String,
}

impl Exercise {
    /// Runs the script with this answer.
    ///
    /// # Errors
    /// The answer is wrong.
    pub fn try_answer(&self, answer: &str) -> Result<(), ScriptFault> {
        script::run(&self.script.replace(GAP, answer), Rules::sound()).map(drop)
    }
}

/// A number, a truth value or a text, exactly as it is written in the file.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Scalar(pub String);

impl fmt::Display for Scalar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A mistake in a lesson whose file could be parsed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what}")]
pub struct LessonFault {
    /// Path to the mistake in the file, such as `steps.2.do`.
    pub at: String,
    pub what: String,
    pub fix: Option<String>,
}

impl LessonFault {
    pub fn new(at: impl Into<String>, what: impl Into<String>, fix: &str) -> LessonFault {
        LessonFault { at: at.into(), what: what.into(), fix: Some(fix.to_owned()).filter(|fix| !fix.is_empty()) }
    }
}

/// Checks whether lessons may run a command. The error is a sentence with the reason.
type CommandCheck<'c> = dyn Fn(&str) -> Result<(), String> + 'c;

impl Lesson {
    /// Parses a lesson's file; `check` then examines its content.
    ///
    /// # Errors
    /// The text is not YAML, or has unknown fields.
    pub fn read(text: &str) -> Result<Lesson, serde_yaml::Error> {
        serde_yaml::from_str(text)
    }

    /// Checks everything that can be checked before the lesson runs. `check_command` refuses commands that lessons may
    /// not run.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check(&self, check_command: &CommandCheck<'_>) -> Result<(), LessonFault> {
        if self.title.trim().is_empty() {
            return Err(LessonFault::new("", "the lesson has no title", "begin with `lesson: TITLE`"));
        }
        if !(1..=STEPS_MAX).contains(&self.steps.len()) {
            let what = format!("a lesson has 1 to {STEPS_MAX} steps, and this one has {}", self.steps.len());
            return Err(LessonFault::new("steps", what, "add `- say: …` below `steps:`"));
        }
        self.cluster.as_ref().map_or(Ok(()), Cluster::check)?;
        for (place, step) in self.steps.iter().enumerate() {
            self.check_step(step, &format!("steps.{place}"), check_command)?;
        }
        self.check_questions()?;
        match &self.broken {
            Some(broken) => self.check_break(broken),
            None => Ok(()),
        }
    }

    fn check_step(&self, step: &Step, at: &str, check_command: &CommandCheck<'_>) -> Result<(), LessonFault> {
        let wrong = |part: &str, what: String, fix: &str| Err(LessonFault::new(format!("{at}.{part}"), what, fix));
        let Step { say, ask, answers, right, commands, times, expect, watch, .. } = step;
        if say.is_none() && ask.is_none() && commands.is_empty() && watch.is_none() && expect.is_empty() {
            return Err(LessonFault::new(at, "this step does nothing", "give it say, ask, do, expect or watch"));
        }
        if ask.is_none() && !answers.is_empty() {
            return wrong("answers", "there are answers, and no question".to_owned(), "add `ask: …`");
        }
        if ask.is_some() && !(2..=ANSWERS_MAX).contains(&answers.len()) {
            let what = format!("a question has 2 to {ANSWERS_MAX} answers, and this one has {}", answers.len());
            return wrong("ask", what, "list them below `answers:`");
        }
        if ask.is_some() && !right.is_some_and(|right| (1..=answers.len()).contains(&right)) {
            let fix = format!("add `right: N`, with N from 1 to {}", answers.len());
            return wrong("ask", "the number of the right answer is missing".to_owned(), &fix);
        }
        if !(commands.is_empty() && expect.is_empty()) && self.cluster.is_none() {
            let part = if commands.is_empty() { "expect" } else { "do" };
            return wrong(part, "there is no cluster for this".to_owned(), "add `cluster: {nodes: 3}`");
        }
        if commands.len() > STEPS_MAX || times.is_some_and(|times| !(1..=TIMES_MAX).contains(&times)) {
            return wrong("do", format!("a step runs at most {STEPS_MAX} commands, each 1 to {TIMES_MAX} times"), "");
        }
        for (number, command) in commands.iter().enumerate() {
            check_command(command).or_else(|why| wrong(&format!("do.{number}"), why, ""))?;
        }
        for (number, expect) in expect.iter().enumerate() {
            expect.check(check_command).or_else(|why| wrong(&format!("expect.{number}"), why, EXPECT_FIX))?;
        }
        if watch.is_some() && self.story.is_none() {
            return wrong("watch", "there is no story to watch".to_owned(), "add `story: NAME`");
        }
        Ok(())
    }

    /// Checks that after each question a step shows the answer. Otherwise nothing proves that `right` is right.
    fn check_questions(&self) -> Result<(), LessonFault> {
        // The step with the last question, until its answer is shown.
        let mut unproven = None;
        for (place, step) in self.steps.iter().enumerate() {
            let has_question = step.ask.is_some();
            if let Some(unproven) = unproven.filter(|_| has_question) {
                return Err(no_proof(unproven));
            }
            let shows_answer = !step.expect.is_empty() || step.watch.is_some();
            unproven = unproven.or(has_question.then_some(place)).filter(|_| !shows_answer);
        }
        unproven.map_or(Ok(()), |place| Err(no_proof(place)))
    }

    fn check_break(&self, broken: &Broken) -> Result<(), LessonFault> {
        if broken.rule.parse::<Rule>().is_err() {
            let what = format!("`{}` is not a rule that can be broken", broken.rule);
            return Err(LessonFault::new("break.rule", what, "`raftctl sim run --break x 1` lists them"));
        }
        match broken.story.is_none() && self.story.is_none() {
            true => Err(LessonFault::new("break", "there is no story to play without the rule", "add `story: NAME`")),
            false => Ok(()),
        }
    }
}

impl Cluster {
    fn check(&self) -> Result<(), LessonFault> {
        let Cluster { nodes, leader, set, .. } = self;
        if !(1..=NODES_MAX).contains(nodes) {
            let what = format!("a cluster has 1 to {NODES_MAX} nodes, and this one would have {nodes}");
            return Err(LessonFault::new("cluster.nodes", what, "3 is a good number"));
        }
        let is_node = |name: &String| (1..=*nodes).any(|node| *name == format!("n{node}"));
        if let Some(leader) = leader.as_ref().filter(|leader| !is_node(leader)) {
            let what = format!("`{leader}` is none of the {nodes} nodes");
            return Err(LessonFault::new("cluster.leader", what, "their names are n1, n2 and so on"));
        }
        let is_allowed = |key: &str| key.split('.').next().is_some_and(|section| SECTIONS.contains(&section));
        if let Some(key) = set.keys().find(|key| !is_allowed(key)) {
            let fix = format!("use only settings below {}; `program: tickets` runs an example", SECTIONS.join(", "));
            return Err(LessonFault::new("cluster.set", format!("a lesson cannot set `{key}`"), &fix));
        }
        Ok(())
    }
}

fn no_proof(place: usize) -> LessonFault {
    let what = "nothing shows which answer is right";
    LessonFault::new(format!("steps.{place}.ask"), what, "add a step with `expect:` or `watch:` after it")
}

const EXPECT_FIX: &str = "use {get: KEY, is: VALUE}, {run: COMMAND, prints: TEXT}, {exit: CODE}, {prints: TEXT}, {event: EVENT} or {never: EVENT}";

impl Expect {
    /// Time limit for this expectation.
    pub fn timeout(&self) -> Duration {
        self.within.as_ref().and_then(seconds).unwrap_or(EXPECT_TIMEOUT)
    }

    fn check(&self, check_command: &CommandCheck<'_>) -> Result<(), String> {
        let Expect { get, is, run, prints, exit, event, never, within } = self;
        let is_one = match (get, is, run, prints, exit, event, never) {
            (Some(_), Some(_), None, None, None, None, None) => true,
            (None, None, Some(command), Some(_), None, None, None) => check_command(command).map(|()| true)?,
            (None, None, None, Some(_), None, None, None) | (None, None, None, None, Some(_), None, None) => true,
            (None, None, None, None, None, Some(_), None) | (None, None, None, None, None, None, Some(_)) => true,
            _ => false,
        };
        match within.as_ref().is_some_and(|within| seconds(within).is_none()) {
            true => Err("`within` is a number of seconds, such as 5s".to_owned()),
            false if is_one => Ok(()),
            false => Err("this is not an expectation".to_owned()),
        }
    }
}

fn seconds(text: &Scalar) -> Option<Duration> {
    text.0.strip_suffix('s')?.parse().ok().map(Duration::from_secs)
}

/// Reads a list, or a single item as a list of one.
fn one_or_more<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Vec<T>, D::Error> {
    struct OneOrMore<T>(PhantomData<T>);

    impl<'de, T: Deserialize<'de>> Visitor<'de> for OneOrMore<T> {
        type Value = Vec<T>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("one item or a list")
        }

        fn visit_str<E: de::Error>(self, text: &str) -> Result<Vec<T>, E> {
            T::deserialize(text.into_deserializer()).map(|one| vec![one])
        }

        fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Vec<T>, A::Error> {
            T::deserialize(MapAccessDeserializer::new(map)).map(|one| vec![one])
        }

        fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Vec<T>, A::Error> {
            Vec::deserialize(SeqAccessDeserializer::new(items))
        }
    }

    deserializer.deserialize_any(OneOrMore(PhantomData))
}

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Scalar, D::Error> {
        struct Any;

        impl<'de> Visitor<'de> for Any {
            type Value = Scalar;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a text, a number, true or false")
            }

            /// Reads numbers as texts, too, so that 1.10 does not turn into 1.1.
            fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Scalar, D::Error> {
                deserializer.deserialize_str(self)
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Scalar, E> {
                Ok(Scalar(text.to_owned()))
            }
        }

        // As a text, a missing value would be an empty one. As an option, it is refused.
        deserializer.deserialize_option(Any)
    }
}

impl<'de> Deserialize<'de> for Answer {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Answer, D::Error> {
        struct Any;

        impl<'de> Visitor<'de> for Any {
            type Value = Answer;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an answer, or an answer with a colon and a reply")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Answer, E> {
                Ok(Answer { says: text.to_owned(), reply: None })
            }

            fn visit_u64<E: de::Error>(self, number: u64) -> Result<Answer, E> {
                self.visit_str(&number.to_string())
            }

            fn visit_bool<E: de::Error>(self, truth: bool) -> Result<Answer, E> {
                self.visit_str(if truth { "Yes" } else { "No" })
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Answer, A::Error> {
                let pair = map.next_entry::<Scalar, String>()?;
                let Some((says, reply)) = pair else { return Err(de::Error::custom("this answer is empty")) };
                match map.next_key::<Scalar>()? {
                    None => Ok(Answer { says: says.0, reply: Some(reply) }),
                    Some(more) => {
                        Err(de::Error::custom(format!("`{more}` is another answer: give it a `-` of its own")))
                    }
                }
            }
        }

        deserializer.deserialize_any(Any)
    }
}

impl<'de> Deserialize<'de> for Watch {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Watch, D::Error> {
        let text = Scalar::deserialize(deserializer)?;
        let count = text.0.parse().ok().filter(|count| *count > 0).map(Watch::Scenes);
        count
            .or((text.0 == "rest").then_some(Watch::Rest))
            .ok_or_else(|| de::Error::custom(format!("`{text}` is neither a number of scenes nor `rest`")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example in the guide for teachers.
    const TEXT: &str = "\
lesson: The leader dies before it answers
cluster: {nodes: 3, leader: n1}
steps:
  - say: n1 leads. What the others answer to it is lost from now on.
    do: cluster isolate n2 n3 --one-way --from n1
  - ask: A client writes, and n1 dies. What does the client hear?
    answers: [An error, That it is written: Yes., 8]
    right: 2
    no: The others have it on disk.
  - do: [submit put colour violet &, cluster kill n1, cluster heal n2 n3]
    expect: {get: colour, is: violet, within: 5s}
break: {rule: R16-log, story: who_lacks_a_committed_entry_cannot_win, falls: I4}
";

    fn fault(text: &str) -> (String, String) {
        let lesson = Lesson::read(text).expect("it can be read");
        let check = |line: &str| if line.starts_with("rm ") { Err("not a command".to_owned()) } else { Ok(()) };
        let fault = lesson.check(&check).expect_err("it has a mistake");
        (fault.at, fault.what)
    }

    #[test]
    fn a_lesson_reads_as_it_is_written() {
        let lesson = Lesson::read(TEXT).expect("it can be read");
        assert_eq!(lesson.check(&|_| Ok(())), Ok(()));
        assert_eq!(
            lesson.steps[0].commands,
            ["cluster isolate n2 n3 --one-way --from n1"],
            "one command needs no list"
        );
        let answers: Vec<_> =
            lesson.steps[1].answers.iter().map(|one| (one.says.as_str(), one.reply.as_deref())).collect();
        assert_eq!(answers, [("An error", None), ("That it is written", Some("Yes.")), ("8", None)]);
        assert_eq!(lesson.steps[2].expect[0].timeout(), Duration::from_secs(5));
    }

    #[test]
    fn values_stay_as_they_are_written() {
        for value in ["1.10", "007", "1e3", "-5", "true", "\"1.10\""] {
            let lesson = Lesson::read(&TEXT.replace("is: violet", &format!("is: {value}"))).expect("it can be read");
            let is = lesson.steps[2].expect[0].is.as_ref().map(|is| is.0.as_str());
            assert_eq!(is, Some(value.trim_matches('"')));
        }
        Lesson::read(&TEXT.replace("leader: n1", "set: {raft.pre_vote: }")).expect_err("there is no value");
    }

    #[test]
    fn errors_in_a_lesson_are_named_with_their_place() {
        let change = |from: &str, to: &str| fault(&TEXT.replace(from, to));
        assert_eq!(change("    right: 2\n", "").0, "steps.1.ask");
        assert_eq!(change("right: 2", "right: 4").0, "steps.1.ask");
        assert_eq!(change("cluster kill n1,", "rm -rf x,"), ("steps.2.do.1".into(), "not a command".into()));
        assert_eq!(change("is: violet, ", "").0, "steps.2.expect.0");
        assert_eq!(change("within: 5s", "within: 5").0, "steps.2.expect.0");
        assert_eq!(change("R16-log", "R16-logs").0, "break.rule");
        assert_eq!(change("cluster: {nodes: 3, leader: n1}", "story: figure_8").0, "steps.0.do");
        assert_eq!(change("nodes: 3", "nodes: 10").0, "cluster.nodes");
        for leader in ["n4", "n0", "alice", "\"it's\""] {
            assert_eq!(change("leader: n1", &format!("leader: {leader}")).0, "cluster.leader", "{leader}");
        }
        let (at, what) = change("    expect: {get: colour, is: violet, within: 5s}\n", "");
        assert_eq!((at.as_str(), what.as_str()), ("steps.1.ask", "nothing shows which answer is right"));
        assert_eq!(fault("lesson: x\n").0, "steps");
        assert_eq!(fault("lesson: x\nsteps: [{say: y}, {}]\n").0, "steps.1");
    }

    /// Lessons may come from other people.
    #[test]
    fn no_setting_of_a_lesson_reaches_beyond_its_cluster() {
        let programs = ["program: sh", "\"program=sh -c ls #\": x", "nodes.n1.program: sh"];
        let places = ["witness: /srv/witness", "backup.to: /srv/backup", "client_ca: ca.pem", "etcd: \"0.0.0.0:2379\""];
        for set in programs.into_iter().chain(places) {
            let text = TEXT.replace("leader: n1", &format!("set: {{{set}}}"));
            assert_eq!(fault(&text).0, "cluster.set", "{set}");
        }
    }

    #[test]
    fn misspelt_fields_are_refused_with_their_line() {
        for (from, to, message) in [
            ("  - say:", "  - sya:", "unknown field `sya`"),
            ("An error,", "{An error: a, Another: b},", "`Another` is another answer"),
            ("- do: [", "- watch: all\n    do: [", "`all` is neither"),
        ] {
            let error = Lesson::read(&TEXT.replace(from, to)).expect_err(message);
            assert!(error.to_string().contains(message) && error.location().is_some(), "{error}");
        }
    }
}
