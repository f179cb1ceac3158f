//! Shows a lesson in a terminal or in the browser: paragraphs, commands with their output, events, and logs.

use std::rc::Rc;

use anstyle::{AnsiColor, Style};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::{terminal_width, wrapped};
use raftctl_diagnostic::Failure;
use raftctl_learn::{Answer, EventLine, Kind, Scene};
use serde_json::json;

use super::lab::CommandOutput;
use super::page::LessonPage;

/// Maximum width of text on a wide terminal.
const WIDTH_MAX: usize = 92;

/// Maximum number of lines of a command's output.
const OUTPUT_LINES_MAX: usize = 16;

/// Maximum number of events. If there are more, some before the last two are left out.
const EVENTS_MAX: usize = 14;

/// Legend for the logs, printed once in each lesson.
const LEGEND: &str = "Each number is an entry, and says in which term it was written. Everything before | is \
    committed. 3@2 is entry 3 of term 2.";

/// The same for entries that are not on disk, once in each lesson that has any.
const MEMORY_LEGEND: &str = "An entry with ? is in memory, and not on the disk yet.";

/// What the user can do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Prompt {
    GoOn,
    /// Choose an answer. The field is the number of answers.
    Answer(usize),
    /// Run the command that was shown last.
    Run,
    /// Say what belongs in the gap of an exercise. Only terminals show exercises.
    Fill,
}

/// A story that the page plays beside the text.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PlayedStory<'s> {
    pub(super) script: &'s str,
    /// The rule that the nodes break; empty for none.
    pub(super) without: &'s str,
}

/// The place where a lesson is shown.
pub(super) struct Screen<'c> {
    pub(super) context: &'c Context,
    /// Whether the lesson is only checked, and nothing is shown.
    pub(super) is_silent: bool,
    /// The page in the browser, which replaces the terminal.
    pub(super) page: Option<Rc<LessonPage>>,
    has_legend: bool,
    has_memory_legend: bool,
}

impl<'c> Screen<'c> {
    pub(super) fn new(context: &'c Context, is_silent: bool) -> Screen<'c> {
        Screen { context, is_silent, page: None, has_legend: false, has_memory_legend: false }
    }

    pub(super) fn line(&self, text: &str) -> Result<(), Failure> {
        match self.is_silent || self.page.is_some() {
            true => Ok(()),
            false => self.context.printer.line(text),
        }
    }

    /// A line that stands out.
    pub(super) fn heading(&self, text: &str) -> Result<(), Failure> {
        if let Some(page) = &self.page {
            page.add(json!({"heading": text}));
        }
        let bold = Style::new().bold();
        self.line(&format!("\n{bold}{}{bold:#}", self.folded(0, text)))
    }

    pub(super) fn paragraph(&self, text: &str) -> Result<(), Failure> {
        self.line("")?;
        self.indented("", text)
    }

    /// A question and its answers.
    pub(super) fn question(&self, text: &str, answers: &[Answer]) -> Result<(), Failure> {
        if let Some(page) = &self.page {
            let answers: Vec<&str> = answers.iter().map(|answer| answer.says.as_str()).collect();
            page.add(json!({"heading": text, "answers": answers}));
            return Ok(());
        }
        self.heading(text)?;
        for (answer, number) in answers.iter().zip(1..) {
            self.indented(&format!("  {number}  "), &answer.says)?;
        }
        self.line("")
    }

    /// The answer that the user has chosen, with the reply to it.
    pub(super) fn guessed(&self, answer: &Answer, is_right: bool, reply: &str) -> Result<(), Failure> {
        self.verdict(if is_right { "Right" } else { "Wrong" }, answer, is_right, reply)
    }

    /// The right answer, after a wrong one.
    pub(super) fn solution(&self, answer: &Answer) -> Result<(), Failure> {
        self.verdict("The right answer", answer, true, answer.reply.as_deref().unwrap_or_default())
    }

    /// A reply stands directly below the answer that it is about, so that it cannot be taken for that of another.
    fn verdict(&self, verdict: &str, answer: &Answer, is_right: bool, reply: &str) -> Result<(), Failure> {
        if let Some(page) = &self.page {
            page.add(json!({"verdict": verdict, "answer": answer.says, "right": is_right, "why": reply}));
            return Ok(());
        }
        let (mark, colour) = if is_right { ('✓', AnsiColor::Green) } else { ('✗', AnsiColor::Red) };
        let style = colour.on_default().bold();
        self.line(&format!("\n{style}{mark} {}{style:#}", self.folded(2, &format!("{verdict}: {}", answer.says))))?;
        if reply.is_empty() { Ok(()) } else { self.indented("  ", reply) }
    }

    /// The meaning of a word that the user has clicked or typed. The page adds it to the card that it shows.
    pub(super) fn meaning(&self, text: &str) -> Result<(), Failure> {
        match &self.page {
            Some(page) => page.add_to_shown(json!({"meaning": text})),
            None => self.paragraph(text)?,
        }
        Ok(())
    }

    /// A text after `mark`, such as the number of an answer. Its lines are aligned after the mark.
    pub(super) fn indented(&self, mark: &str, text: &str) -> Result<(), Failure> {
        if let Some(page) = &self.page {
            page.add(json!({"text": text.trim()}));
        }
        self.line(&format!("{mark}{}", styled(&self.folded(mark.chars().count(), text))))
    }

    /// Breaks the text into lines for the width of the terminal.
    fn folded(&self, indent: usize, text: &str) -> String {
        let room = match self.context.printer.stdout_is_terminal() {
            true => terminal_width().unwrap_or(WIDTH_MAX).min(WIDTH_MAX).saturating_sub(indent).max(20),
            false => usize::MAX,
        };
        wrapped(text.trim(), room).join(&format!("\n{:indent$}", ""))
    }

    pub(super) fn command(&self, line: &str) -> Result<(), Failure> {
        if let Some(page) = &self.page {
            page.add(json!({"command": line}));
        }
        let code = AnsiColor::Cyan.on_default().bold();
        self.line(&format!("\n  {code}{line}{code:#}"))
    }

    /// The output of a command.
    pub(super) fn output(&self, output: &CommandOutput) -> Result<(), Failure> {
        let lines: Vec<&str> = output.stdout.lines().chain(output.stderr.lines()).collect();
        if let Some(page) = &self.page {
            // After a success, notes on stderr are left out: the picture beside the text shows the same. Some commands
            // report what they have found on stdout, with an exit code of its own.
            let is_result = output.exit == 0 || output.stderr.trim().is_empty();
            let text = if is_result { &output.stdout } else { &output.stderr };
            let shown: Vec<&str> = text.lines().take(OUTPUT_LINES_MAX).collect();
            if !shown.is_empty() {
                page.add(json!({"output": shown.join("\n")}));
            }
        }
        for line in lines.iter().take(OUTPUT_LINES_MAX) {
            let text = line.trim_start();
            let indent = 4 + line.len() - text.len();
            self.line(&format!("{:indent$}{}", "", self.folded(indent, text)))?;
        }
        if let Some(more) = lines.len().checked_sub(OUTPUT_LINES_MAX).filter(|more| *more > 0) {
            self.line(&format!("    … and {more} more lines"))?;
        }
        // The lesson may now wait for the effect of the command.
        self.context.printer.flush()
    }

    pub(super) fn events(&self, lines: &[EventLine]) -> Result<(), Failure> {
        if lines.is_empty() {
            return Ok(());
        }
        if let Some(page) = &self.page {
            let line =
                |one: &EventLine| json!({"nodes": one.nodes, "says": one.says, "leads": one.kind == Kind::Leads});
            page.add(json!({"happened": lines.iter().map(line).collect::<Vec<_>>()}));
        }
        self.line("")?;
        let width = lines.iter().map(|line| line.nodes.join(", ").len()).max().unwrap_or(0);
        for (place, line) in lines.iter().enumerate() {
            let is_first = place + 3 < EVENTS_MAX;
            if lines.len() > EVENTS_MAX && !is_first && place + 2 < lines.len() {
                if place + 3 == EVENTS_MAX {
                    self.line(&format!(
                        "    {:width$}  … and so on, {} more lines …",
                        "",
                        lines.len() + 1 - EVENTS_MAX
                    ))?;
                }
                continue;
            }
            let style = match line.kind {
                Kind::Leads => AnsiColor::Green.on_default().bold(),
                Kind::Fault => AnsiColor::Yellow.on_default(),
                Kind::Broken => AnsiColor::Red.on_default(),
                _ => Style::new(),
            };
            let says = self.folded(width + 6, &line.says);
            self.line(&format!("    {:width$}  {style}{says}{style:#}", line.nodes.join(", ")))?;
        }
        Ok(())
    }

    /// A scene of a story: in a terminal its text, events and logs, but the logs only if they have changed since the
    /// scene `before`. The page plays the story.
    pub(super) fn scene(
        &mut self,
        scene: &Scene,
        before: Option<&Scene>,
        story: PlayedStory<'_>,
    ) -> Result<(), Failure> {
        if let Some(page) = &self.page {
            let PlayedStory { script, without } = story;
            page.add(json!({"text": scene.says, "scene": {"script": script, "without": without}}));
            return Ok(());
        }
        self.paragraph(&scene.says)?;
        self.events(&scene.events)?;
        if before.is_some_and(|before| before.logs == scene.logs) {
            return Ok(());
        }
        self.line("")?;
        let width = scene.logs.iter().map(|log| log.entries.chars().count()).max().unwrap_or(0);
        for log in &scene.logs {
            self.line(format!("    {}  {:width$}   {}", log.node, log.entries, log.status).trim_end())?;
        }
        if !std::mem::replace(&mut self.has_legend, true) {
            self.line("")?;
            self.indented("    ", LEGEND)?;
        }
        let is_in_memory = scene.logs.iter().any(|log| log.entries.contains('?'));
        if is_in_memory && !std::mem::replace(&mut self.has_memory_legend, true) {
            self.line("")?;
            self.indented("    ", MEMORY_LEGEND)?;
        }
        Ok(())
    }

    /// An invariant that a story has broken.
    pub(super) fn broken(&self, text: &str) -> Result<(), Failure> {
        if let Some(page) = &self.page {
            page.add(json!({"falls": text}));
        }
        let red = AnsiColor::Red.on_default().bold();
        self.line(&format!("\n  {red}✗ {}{red:#}", self.folded(4, text)))
    }

    /// Shows what the user can do next: as the beginning of the line on which the user types, or as buttons of the
    /// page.
    pub(super) fn prompt(&self, prompt: Prompt) -> Result<(), Failure> {
        if let Some(page) = &self.page {
            return page.show(&match prompt {
                Prompt::GoOn | Prompt::Fill => json!("go"),
                Prompt::Answer(_) => json!("answer"),
                Prompt::Run => json!("run"),
            });
        }
        if self.is_silent {
            return Ok(());
        }
        let text = match prompt {
            Prompt::GoOn => "\nEnter continues".to_owned(),
            Prompt::Answer(count) => format!("What do you think? 1 to {count}, ? helps"),
            Prompt::Run => "Enter runs it, ? helps".to_owned(),
            Prompt::Fill => "\nWhat belongs in place of …? Enter shows it".to_owned(),
        };
        self.context.printer.bytes(format!("{text} ▸ ").as_bytes())?;
        self.context.printer.flush()
    }
}

/// Replaces the marks in a text by styles: `*word*` becomes bold, and `` `code` `` coloured.
fn styled(text: &str) -> String {
    let (word, code) = (Style::new().bold(), AnsiColor::Cyan.on_default());
    let mut open = None;
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        let style = if letter == '*' { word } else { code };
        match (letter, open) {
            ('*' | '`', None) => {
                open = Some(letter);
                out.push_str(&style.render().to_string());
            }
            (_, Some(mark)) if letter == mark => {
                open = None;
                out.push_str(&style.render_reset().to_string());
            }
            _ => out.push(letter),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_in_a_text_become_styles_and_leave_nothing_in_plain_text() {
        let text = styled("A *term* is counted by `raftctl`.");
        assert!(text.contains("\u{1b}[1mterm\u{1b}[0m"), "{text:?}");
        assert_eq!(anstream::adapter::strip_str(&text).to_string(), "A term is counted by raftctl.");
    }
}
