//! Leads a user through a lesson, or checks a lesson with its own answers.

use std::io::{BufRead as _, IsTerminal as _};
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::threads;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::text::catalogue;
use raftctl_cli_shared::text::event_condition::Condition;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_learn::{
    Broken, Expect, GAP, Lesson, LessonFault, Run, Scene, Shipped, Step, Turn, in_paper_words, play, violation_text,
};
use raftctl_raft::Rule;
use serde_json::json;
use tokio::sync::mpsc;

use super::AFTERWARDS;
use super::commands::LessonCommand;
use super::file::LoadedLesson;
use super::lab::{CommandOutput, Lab, collect_during, pause};
use super::show::{PlayedStory, Prompt, Screen};

const HELP: &str = "Enter continues, or runs the command that is shown. You can also type another command, such as \
    `status`. Words such as `quorum` or `2@2` are explained when you type them. `q` ends the lesson.";

/// Time after which a lesson that waits for an effect tells the user in the terminal what it waits for.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// Time for the cluster to answer commands in the background, from when a later step waits for them.
const ANSWER_TIME: Duration = Duration::from_secs(60);

/// Pause of a check before each further command of a step. A learner reads what the last one has printed, and meanwhile
/// the nodes may elect another leader.
const READING_TIME: Duration = Duration::from_secs(3);

/// Who takes the lesson.
pub(super) enum Learner {
    /// A user. At a terminal or in the browser, the lesson waits until the user goes on. A pipe contains only answers.
    Person { lines: mpsc::Receiver<String>, is_terminal: bool },
    /// Nobody: `--check` finds out whether the lesson works.
    Check,
}

impl Learner {
    /// # Errors
    /// The system provides no thread.
    pub(super) fn from_stdin() -> Result<Learner, Failure> {
        let (sender, lines) = mpsc::channel(1);
        // The thread ends with the process, or at the next line after the end of the lesson.
        threads::start(move || {
            let typed = std::io::stdin().lock().lines().map_while(Result::ok);
            typed.map(|line| sender.blocking_send(line)).take_while(Result::is_ok).for_each(drop);
        })?;
        Ok(Learner::Person { lines, is_terminal: std::io::stdin().is_terminal() })
    }
}

/// Why a lesson ended early.
#[derive(Debug)]
pub(super) enum End {
    /// An expectation was not met. The fault has its path in the file, and what was found instead.
    Unmet(LessonFault),
    /// The user has quit.
    Quit,
    /// A command or the output has failed.
    Failed(Failure),
}

impl From<Failure> for End {
    fn from(failure: Failure) -> End {
        End::Failed(failure)
    }
}

/// The state of a lesson in progress.
pub(super) struct Session<'c> {
    pub(super) screen: Screen<'c>,
    pub(super) learner: Learner,
    pub(super) interrupt: Interrupt,
    /// The nodes, if the lesson needs any.
    pub(super) lab: Option<Lab>,
}

impl<'c> Session<'c> {
    pub(super) fn new(context: &'c Context, learner: Learner, interrupt: Interrupt, lab: Option<Lab>) -> Session<'c> {
        let screen = Screen::new(context, matches!(learner, Learner::Check));
        Session { screen, learner, interrupt, lab }
    }

    /// Runs a lesson from its beginning to its end. Writes each answer of the user into `guesses` at once, so that they
    /// are kept if the lesson ends early.
    ///
    /// # Errors
    /// The user has quit, or the lesson does not work.
    pub(super) async fn take(&mut self, loaded: &LoadedLesson, guesses: &mut Vec<usize>) -> Result<(), End> {
        let scenes = loaded.story.as_deref().map_or(Ok(Vec::new()), |script| scenes(script, None, "story"))?;
        let mut run = Run::new(&loaded.lesson, scenes.len()).map_err(End::Unmet)?;
        let mut has_watched = false;
        while let Some((place, turn)) = run.next() {
            if matches!(turn, Turn::Ask(_) | Turn::Watch(_) | Turn::Break(_))
                && self.screen.page.as_ref().is_some_and(|page| page.is_full())
            {
                self.wait_for_reader().await?;
            }
            match turn {
                Turn::Say(text) => self.screen.paragraph(text)?,
                Turn::Ask(step) => {
                    self.ask(&mut run, step).await?;
                    *guesses = run.guesses().to_vec();
                }
                Turn::Do(step) => self.run_commands(step, place).await?,
                Turn::Watch(range) => {
                    for number in range {
                        let before = number.checked_sub(1).map(|before| &scenes[before]);
                        let script = loaded.story.as_deref().unwrap_or_default();
                        self.screen.scene(&scenes[number], before, PlayedStory { script, without: "" })?;
                        has_watched = true;
                        self.wait_for_reader().await?;
                    }
                }
                Turn::Break(broken) => {
                    let story = loaded.broken_story.as_deref().unwrap_or_default();
                    let is_known = has_watched && loaded.story.as_deref() == Some(story);
                    self.show_without_rule(broken, story, is_known).await?;
                }
                Turn::Remember(text) => {
                    self.screen.heading("Remember")?;
                    self.screen.indented("", text)?;
                }
            }
        }
        match self.learner {
            Learner::Check => self.check_exercises(&loaded.lesson),
            Learner::Person { .. } => Ok(()),
        }
    }

    /// Checks that the script of each exercise accepts its answer, and not any other.
    fn check_exercises(&mut self, lesson: &Lesson) -> Result<(), End> {
        for (number, exercise) in lesson.exercises.iter().enumerate() {
            let at = |part: &str| format!("exercises.{number}.{part}");
            if let Err(fault) = exercise.try_answer(&exercise.answer.0) {
                let fault = fault.to_string();
                let what = format!("`{}` is wrong: {}", exercise.answer, fault.lines().next().unwrap_or_default());
                self.unmet(LessonFault::new(at("answer"), what, "raftctl sim run FILE"))?;
            }
            if exercise.try_answer(GAP).is_ok() {
                let fix = "write … in place of the answer, as in `expect leader …`";
                self.unmet(LessonFault::new(at("script"), "this script accepts every answer", fix))?;
            }
        }
        Ok(())
    }

    /// After a lesson: lets a user at a terminal complete the script of each exercise.
    ///
    /// # Errors
    /// The user has quit, or the output has failed.
    pub(super) async fn exercise(&mut self, lesson: &Lesson) -> Result<(), End> {
        if !self.has_reader() {
            return Ok(());
        }
        for exercise in &lesson.exercises {
            self.screen.heading("Exercise")?;
            self.screen.indented("", &exercise.ask)?;
            self.screen.line("")?;
            exercise.script.lines().try_for_each(|line| self.screen.line(&format!("    {line}")))?;
            let reply = loop {
                self.screen.prompt(Prompt::Fill)?;
                let Some(line) = self.line().await? else { return Ok(()) };
                quit(Some(&line))?;
                match line.trim() {
                    "" => break format!("The right answer: `{}`. {}", exercise.answer, exercise.why),
                    typed if exercise.try_answer(typed).is_ok() => break format!("✓ Right. {}", exercise.why),
                    typed => self.screen.paragraph(&format!("✗ Wrong: with {typed}, the script fails."))?,
                }
            };
            self.screen.paragraph(&reply)?;
        }
        Ok(())
    }

    /// Shows in the browser that the lesson is over, with a button for the next one. Returns whether the user has
    /// clicked that button.
    ///
    /// # Errors
    /// The server of the page has ended.
    pub(super) async fn offer_next(&mut self, lesson: &Lesson, next: Option<&Shipped>) -> Result<bool, Failure> {
        let Some(page) = self.screen.page.clone() else { return Ok(false) };
        let next = next.map(|next| json!({"title": next.lesson.title, "minutes": next.lesson.minutes}));
        let afterwards = next.is_none().then_some(AFTERWARDS);
        let over = json!({"paper": lesson.paper, "source": lesson.source, "next": next, "afterwards": afterwards});
        page.show(&json!({"over": over}))?;
        Ok(self.line().await?.is_some_and(|line| line == "next"))
    }

    /// The next line from the user; none when there are no more.
    async fn line(&mut self) -> Result<Option<String>, Failure> {
        self.screen.context.printer.flush()?;
        match &mut self.learner {
            Learner::Person { lines, .. } => collect_during(&mut self.lab, &mut self.interrupt, lines.recv()).await,
            Learner::Check => Ok(None),
        }
    }

    /// Whether a user reads the lesson in a terminal or in the browser.
    fn has_reader(&self) -> bool {
        matches!(self.learner, Learner::Person { is_terminal: true, .. })
    }

    /// Waits until the user goes on.
    async fn wait_for_reader(&mut self) -> Result<(), End> {
        while self.has_reader() {
            self.screen.prompt(Prompt::GoOn)?;
            let line = self.line().await?;
            quit(line.as_deref())?;
            let line = line.unwrap_or_default();
            match line.trim() {
                "" => break,
                typed => self.screen.meaning(&explained(typed).unwrap_or_else(|| unknown(typed)))?,
            }
        }
        Ok(())
    }

    /// Asks the question of a step until the user has chosen an answer.
    async fn ask<'l>(&mut self, run: &mut Run<'l>, step: &'l Step) -> Result<(), End> {
        self.screen.question(step.ask.as_deref().unwrap_or_default(), &step.answers)?;
        let count = step.answers.len();
        loop {
            let typed = match self.learner {
                Learner::Check => step.right.unwrap_or(1).to_string(),
                Learner::Person { .. } => {
                    if self.has_reader() {
                        self.screen.prompt(Prompt::Answer(count))?;
                    }
                    let line = self.line().await?;
                    quit(line.as_deref())?;
                    line.unwrap_or_default()
                }
            };
            let typed = typed.trim();
            let by_text = step.answers.iter().position(|answer| answer.says.eq_ignore_ascii_case(typed));
            let choice = by_text.map_or_else(|| typed.parse().unwrap_or(0), |place| place + 1);
            if let Some(reply) = run.guess(step, choice) {
                let right = step.right.unwrap_or(choice);
                self.screen.guessed(&step.answers[choice - 1], choice == right, reply)?;
                if choice != right {
                    self.screen.solution(&step.answers[right - 1])?;
                }
                return Ok(());
            }
            match explained(typed) {
                Some(text) => self.screen.meaning(&text)?,
                None => self.screen.line(&format!("Type a number from 1 to {count}, or a word to look up."))?,
            }
        }
    }

    /// Runs the commands of a step, and checks whether their effects are those that the lesson describes.
    async fn run_commands(&mut self, step: &Step, place: usize) -> Result<(), End> {
        self.lab().begin_step();
        let commands: Vec<LessonCommand> =
            step.commands.iter().filter_map(|line| LessonCommand::read(line).ok()).collect();
        let mut last = CommandOutput::default();
        for (number, command) in commands.iter().enumerate() {
            if number > 0 && matches!(self.learner, Learner::Check) {
                collect_during(&mut self.lab, &mut self.interrupt, tokio::time::sleep(READING_TIME)).await?;
            }
            let times = step.times.unwrap_or(1);
            let repeated = if times > 1 { format!("   {times} times") } else { String::new() };
            let ending = if command.is_in_background { " &" } else { "" };
            self.screen.command(&format!("{}{ending}{repeated}", command.line))?;
            self.wait_for_enter(command).await?;
            for _ in 0..times {
                match command.is_in_background {
                    true => self.lab().start(command),
                    false => last = self.run(command).await?,
                }
            }
            if !command.is_in_background {
                self.screen.output(&last)?;
            }
        }
        // A step that starts nothing in the background waits for everything that earlier steps have started there.
        if commands.iter().all(|command| !command.is_in_background) {
            self.end_background().await?;
        }
        let mut proofs = Vec::new();
        for (number, expect) in step.expect.iter().enumerate() {
            match self.wait_for(expect, &last).await? {
                Ok(proof) => proofs.extend(proof),
                Err(found) => self.unmet(LessonFault::new(format!("steps.{place}.expect.{number}"), found, ""))?,
            }
        }
        if self.has_reader() {
            // The last events of the nodes may arrive a little later.
            pause(&mut self.lab, &mut self.interrupt).await?;
        }
        let events = self.lab().take_events();
        self.screen.events(&events)?;
        for (line, output) in &proofs {
            self.screen.command(line)?;
            self.screen.output(output)?;
        }
        Ok(())
    }

    /// Waits for the commands that earlier steps have started in the background, and shows their output.
    async fn end_background(&mut self) -> Result<(), End> {
        let until = tokio::time::Instant::now() + ANSWER_TIME;
        for (line, mut process) in self.lab().take_background() {
            let ending = tokio::time::timeout_at(until, &mut process);
            let ended = collect_during(&mut self.lab, &mut self.interrupt, ending).await?;
            let output = ended.unwrap_or_else(|_| {
                process.abort();
                Ok(Err(std::io::Error::other("no answer yet; the lesson continues without it")))
            });
            self.screen.command(&format!("{line}   has finished"))?;
            self.screen.output(&CommandOutput::from(output.map_err(std::io::Error::other).flatten()))?;
        }
        Ok(())
    }

    /// Waits until the user runs the command: by Enter, or by typing it. Before that, the user may run other commands.
    async fn wait_for_enter(&mut self, command: &LessonCommand) -> Result<(), End> {
        while self.has_reader() {
            self.screen.prompt(Prompt::Run)?;
            let line = self.line().await?;
            quit(line.as_deref())?;
            let line = line.unwrap_or_default();
            if line.trim().is_empty() || self.do_typed(&line, Some(command)).await? {
                return Ok(());
            }
            if self.screen.page.is_none() {
                self.screen.command(&command.line)?;
            }
        }
        Ok(())
    }

    /// Runs the command that the user has typed, or explains the word. Returns whether it is `shown`, the command that
    /// the lesson runs itself.
    async fn do_typed(&mut self, line: &str, shown: Option<&LessonCommand>) -> Result<bool, Failure> {
        // Commands print lines to type that name the cluster of the lesson.
        let line = line.replace(&format!(" --cluster {}", self.lab().cluster()), "");
        let typed = line.trim();
        match LessonCommand::read(typed) {
            Ok(typed) if shown.is_some_and(|shown| typed.arguments == shown.arguments) => return Ok(true),
            Ok(typed) => self.run_typed(&typed).await?,
            Err(why) if is_command(self.screen.context.printer.lines().root(), typed) => self.screen.meaning(&why)?,
            Err(why) => self.screen.meaning(&explained(typed).unwrap_or(why))?,
        }
        Ok(false)
    }

    async fn run_typed(&mut self, command: &LessonCommand) -> Result<(), Failure> {
        if self.screen.page.is_some() {
            let output = self.run(command).await?;
            return self.screen.output(&output);
        }
        let running = self.lab().run_at_terminal(command);
        match collect_during(&mut self.lab, &mut self.interrupt, running).await? {
            Ok(_) => Ok(()),
            Err(error) => self.screen.line(&error.to_string()),
        }
    }

    fn lab(&mut self) -> &mut Lab {
        self.lab.as_mut().expect("a lesson with commands has a cluster")
    }

    async fn run(&mut self, command: &LessonCommand) -> Result<CommandOutput, Failure> {
        let running = self.lab().run(command);
        collect_during(&mut self.lab, &mut self.interrupt, running).await
    }

    /// Waits until an expectation is met. `last` is the output of the step's last command. Returns the command that
    /// proves the expectation, if there is one, or what was found instead.
    async fn wait_for(&mut self, expect: &Expect, last: &CommandOutput) -> Result<Result<Option<Proof>, String>, End> {
        let began = Instant::now();
        let mut is_told = false;
        let command = match proving_command(expect) {
            Ok(command) => command,
            Err(why) => return Ok(Err(why)),
        };
        let condition = expect.event.as_ref().or(expect.never.as_ref()).and_then(|text| Condition::parse(text).ok());
        loop {
            let found = match (&command, &condition) {
                (Some(command), _) => {
                    let looking = self.lab().look(command);
                    let output = collect_during(&mut self.lab, &mut self.interrupt, looking).await?;
                    let is_met = match (&expect.is, &expect.prints) {
                        (Some(value), _) => output.exit == 0 && output.stdout.trim_end_matches('\n') == value.0,
                        (None, Some(text)) => output.stdout.contains(&text.0),
                        (None, None) => true,
                    };
                    if is_met {
                        return Ok(Ok(Some((command.line.clone(), output))));
                    }
                    format!("`{}` prints {}", command.line, in_one_line(&output))
                }
                (_, Some(condition)) => {
                    let has_happened = self.lab().has_event(condition);
                    let (is_wanted, text) = (expect.event.is_some(), expect.event.as_ref().or(expect.never.as_ref()));
                    let text = text.map_or("", String::as_str);
                    match (has_happened, is_wanted) {
                        (true, true) | (false, false) => return Ok(Ok(None)),
                        (true, false) => return Ok(Err(format!("`{text}` has happened"))),
                        (false, true) => format!("`{text}` has not happened"),
                    }
                }
                _ => {
                    let is_code = expect.exit.is_none_or(|code| i32::from(code) == last.exit);
                    let is_text = expect.prints.as_ref().is_none_or(|text| printed(last).contains(&text.0));
                    return Ok(match is_code && is_text {
                        true => Ok(None),
                        false => {
                            Err(format!("the command exited with {} and printed {}", last.exit, in_one_line(last)))
                        }
                    });
                }
            };
            if began.elapsed() >= expect.timeout() {
                return Ok(Err(found));
            }
            pause(&mut self.lab, &mut self.interrupt).await?;
            if began.elapsed() >= SILENCE_MAX && self.goes_on_without(&found, &mut is_told).await? {
                return Ok(Err(found));
            }
        }
    }

    /// While the lesson waits for an effect, tells the user in the terminal what is missing, and runs what they type:
    /// if they have changed the nodes in another way than the lesson, only they can help. Returns whether they go on.
    async fn goes_on_without(&mut self, found: &str, is_told: &mut bool) -> Result<bool, End> {
        if !self.has_reader() || self.screen.page.is_some() {
            return Ok(false);
        }
        if !std::mem::replace(is_told, true) {
            let found = found.trim_end_matches('.');
            self.screen.paragraph(&format!("The lesson waits: {found}. You can type a command that helps."))?;
            self.screen.prompt(Prompt::GoOn)?;
        }
        let Learner::Person { lines, .. } = &mut self.learner else { return Ok(false) };
        let Ok(line) = lines.try_recv() else { return Ok(false) };
        quit(Some(&line))?;
        if line.trim().is_empty() {
            return Ok(true);
        }
        self.do_typed(&line, None).await?;
        self.screen.prompt(Prompt::GoOn)?;
        Ok(false)
    }

    /// Handles an expectation that was not met. For a user, the lesson continues, because chance is the likely reason.
    /// A check of the lesson ends.
    fn unmet(&mut self, fault: LessonFault) -> Result<(), End> {
        if matches!(self.learner, Learner::Check) {
            return Err(End::Unmet(fault));
        }
        let text =
            "This time it went differently than the lesson expects. On a busy machine an election can interfere.";
        Ok(self.screen.paragraph(&format!("{text} Found: {}.", fault.what.trim_end_matches('.')))?)
    }

    /// Shows a story in which the nodes break a rule. If the reader has seen the story with all rules (`is_known`), it
    /// begins at the first difference.
    async fn show_without_rule(&mut self, broken: &Broken, story: &str, is_known: bool) -> Result<(), End> {
        let rule = broken.rule.parse::<Rule>().expect("the lesson was checked");
        let id = rule.id().split('-').next().unwrap_or_default();
        self.screen.heading("Without the rule")?;
        broken.say.iter().try_for_each(|text| self.screen.paragraph(text))?;
        if let Some(found) = catalogue::rules().into_iter().find(|one| one.rule == id) {
            self.screen.paragraph(&format!("The rule: {}", in_paper_words(&found.meaning)))?;
        }
        self.wait_for_reader().await?;
        let scenes = scenes(story, Some(rule), "break.rule")?;
        let first = if is_known { scenes.iter().position(|scene| scene.differs).unwrap_or(0) } else { 0 };
        for (number, scene) in scenes.iter().enumerate().skip(first) {
            let before = number.checked_sub(1).filter(|_| number > first).map(|before| &scenes[before]);
            self.screen.scene(scene, before, PlayedStory { script: story, without: rule.id() })?;
            // A terminal shows the broken invariant at once. In the browser, the page has to play the scene first.
            if scene.broken.is_none() || self.screen.page.is_some() {
                self.wait_for_reader().await?;
            }
        }
        let invariant = scenes.last().and_then(|scene| scene.broken.as_deref()).unwrap_or("nothing");
        let shown = violation_text(invariant);
        self.screen.broken(&shown)?;
        if !invariant.contains(&broken.falls) && !shown.contains(&broken.falls) {
            let what = format!("without {rule}, the broken invariant is: {invariant}");
            self.unmet(LessonFault::new("break.falls", what, "name that invariant, or choose another story"))?;
        }
        broken.then.iter().try_for_each(|text| self.screen.paragraph(text))?;
        Ok(())
    }
}

/// A command that proves an expectation, and its output.
type Proof = (String, CommandOutput);

/// The command that shows whether an expectation is met. None if the expectation is about an event, or about the step's
/// last command.
///
/// # Errors
/// A lesson may not run this command.
fn proving_command(expect: &Expect) -> Result<Option<LessonCommand>, String> {
    let line = expect.get.as_ref().map(|key| format!("get {}", quoted(key)));
    line.as_ref().or(expect.run.as_ref()).map(|line| LessonCommand::read(line)).transpose()
}

/// The help, or the meaning of a word that the user typed, from the glossary.
fn explained(typed: &str) -> Option<String> {
    match typed {
        "?" | "help" => Some(HELP.to_owned()),
        _ => catalogue::meaning(typed),
    }
}

/// Whether a line is a command of raftctl and no word to look up: `cluster down`, but not `cluster` or `log id`.
fn is_command(root: &clap::Command, typed: &str) -> bool {
    let mut words = typed.split_whitespace();
    match (words.next(), words.next()) {
        (Some("raftctl"), _) => true,
        (Some(group), Some(command)) => root
            .find_subcommand(group)
            .is_some_and(|group| group.get_subcommands().any(|one| one.get_name() == command)),
        _ => false,
    }
}

fn unknown(typed: &str) -> String {
    format!("`{typed}` is not explained here.")
}

/// Returns an error if the user wants to quit, or a pipe has no more answers.
fn quit(line: Option<&str>) -> Result<(), End> {
    match line.map(str::trim) {
        Some("q" | "quit" | "exit") => Err(End::Quit),
        Some(_) => Ok(()),
        None => Err(End::Failed(
            Failure::new(Code::AnswerNeeded, "the lesson waits for an answer")
                .cause("stdin was closed")
                .fix(("answers are lines: printf '2\\n' | ", raftctl("learn").with("6"))),
        )),
    }
}

fn scenes(script: &str, without: Option<Rule>, at: &str) -> Result<Vec<Scene>, End> {
    play(script, without).map_err(|error| End::Unmet(LessonFault::new(at, error.to_string(), "raftctl sim run FILE")))
}

/// What a command has printed: its stdout, or its stderr if that is all.
fn printed(output: &CommandOutput) -> String {
    let text = if output.stdout.trim().is_empty() { &output.stderr } else { &output.stdout };
    text.trim().to_owned()
}

/// The same as a part of a sentence.
fn in_one_line(output: &CommandOutput) -> String {
    printed(output).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_not_taken_for_a_word_to_look_up() {
        let group =
            |name, commands: [&'static str; 2]| clap::Command::new(name).subcommands(commands.map(clap::Command::new));
        let root = clap::Command::new("raftctl")
            .subcommands([group("cluster", ["down", "resume"]), group("log", ["show", "stat"])]);
        for line in ["raftctl frobnicate", "cluster down", "cluster resume --cluster other n1"] {
            assert!(is_command(&root, line) && LessonCommand::read(line).is_err(), "{line}");
        }
        for text in ["cluster", "log id", "configuration at 5", "quorum"] {
            assert!(!is_command(&root, text) && explained(text).is_some(), "{text}");
        }
    }

    #[test]
    fn output_in_a_sentence_has_no_line_breaks() {
        let stderr = "error[E0502]: no leader\n  cause: n1 is down\n".to_owned();
        let output = CommandOutput { exit: 4, stdout: String::new(), stderr };
        assert_eq!(in_one_line(&output), "error[E0502]: no leader cause: n1 is down");
    }

    /// An expectation whose command cannot run must not count as met.
    #[test]
    fn a_lesson_can_expect_the_value_of_any_key() {
        for key in ["colour", "it's here", "a \"b\"", "a\\b", "a&"] {
            let lesson = Lesson::read(&format!("steps: [{{expect: {{get: {key:?}, is: x}}}}]")).expect("it is YAML");
            let command = proving_command(&lesson.steps[0].expect[0]).expect(key).expect("it has a command");
            assert_eq!(command.arguments, ["get", key]);
        }
        let lesson = Lesson::read("steps: [{expect: {get: --cluster=other, is: x}}]").expect("it is YAML");
        assert!(proving_command(&lesson.steps[0].expect[0]).is_err());
    }
}
