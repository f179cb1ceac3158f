//! Prints all output: data on stdout as a table, JSON or YAML, and notes on stderr.
//!
//! Stdout is buffered. It is flushed when a command ends, before anything is written to stderr, and whenever a command
//! calls `flush`. A reader that closed the pipe surfaces as [`Failure::closed_output`], which ends the command quietly.
//! All text comes with colours; if they are not wanted, this module removes them, and with them all control characters.
//! Data keeps every byte. Advice becomes text here: each command in it names the cluster that the advice is about, if
//! it has to.

use std::borrow::Cow;
use std::fmt::Display;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anstream::AutoStream;
use anstream::adapter::strip_str;
use anstyle::Style;
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::Advice;
use raftctl_inspect::lines::Tagged;
use raftctl_inspect::text::has_ascii_control;
use raftctl_kv::codec::text::json::in_one_line;
use unicode_width::UnicodeWidthStr as _;

use crate::base::arguments::{ColorWhen, OutputFormat};
use crate::base::failure::{to_json, to_text};
pub use raftctl_inspect::text::{PREVIEW_CHARACTERS, printable, start_within};
use raftctl_system::terminal::is_reader_gone;

use crate::terminal::advised;
use crate::terminal::bars::without_bars;
use crate::terminal::documents::{Syntax, write_document};
use crate::terminal::lines::Lines;
use crate::terminal::sink::Sink;

/// Number of bytes of stdout that are buffered.
const OUTPUT_BUFFER_BYTES: usize = 64 * 1024;

/// Interval between two checks whether stdout still has a reader.
const READER_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Spaces between two columns of a table, and the same for a narrow terminal.
const COLUMN_GAP: usize = 2;
const COLUMN_GAP_NARROW: usize = 1;

/// Width of a terminal that has not been resized.
const USUAL_WIDTH: usize = 80;

/// Minimum width of wrapped text: narrower text would be hard to read.
const WRAPPED_WIDTH_MIN: usize = 20;

/// Indent of a text that has no room next to the rest of its line.
const FOLDED_INDENT: usize = 10;

/// Distance of the tab stops of terminals.
const TAB_WIDTH: usize = 8;

/// Makes an object of a document without declaring a type for it. The fields are printed in this order.
#[macro_export]
macro_rules! object {
    ($($(#[$how:meta])* $name:ident $(: $value:expr)?),+ $(,)?) => {{
        #[allow(non_camel_case_types)]
        mod object {
            #[derive(serde::Serialize)]
            pub struct Object<$($name),+> {
                $($(#[$how])* pub $name: $name,)+
            }
        }
        object::Object { $($name $(: $value)?),+ }
    }};
}
pub use object;

pub struct Printer {
    format: OutputFormat,
    quiet: bool,
    verbose: bool,
    /// Whether each document is one of many.
    is_stream: bool,
    stdout_is_terminal: bool,
    stdout: Mutex<BufWriter<Sink>>,
    stdout_has_colors: bool,
    stderr_colors: anstream::ColorChoice,
    lines: Lines,
}

impl Printer {
    pub fn new(format: OutputFormat, color: ColorWhen, quiet: bool, verbose: bool, lines: Lines) -> Printer {
        let stdout = io::stdout();
        let stdout_is_terminal = stdout.is_terminal();
        let stdout_has_colors = color_choice(color, &stdout) != anstream::ColorChoice::Never;
        Printer {
            format,
            quiet,
            verbose,
            is_stream: false,
            stdout_is_terminal,
            stdout: Mutex::new(BufWriter::with_capacity(OUTPUT_BUFFER_BYTES, Sink::Stdout(stdout))),
            stdout_has_colors,
            stderr_colors: color_choice(color, &io::stderr()),
            lines,
        }
    }

    /// Returns the `Lines`, which add the name of the cluster to the commands in advice.
    pub fn lines(&self) -> &Lines {
        &self.lines
    }

    /// For a command that prints many documents: `document` prints each like `item`.
    #[must_use]
    pub fn streaming(self) -> Printer {
        Printer { is_stream: true, ..self }
    }

    pub fn format(&self) -> OutputFormat {
        self.format
    }

    pub fn is_table(&self) -> bool {
        self.format == OutputFormat::Table
    }

    /// Whether the user asked for details.
    pub fn is_verbose(&self) -> bool {
        self.verbose
    }

    /// Whether stdout is a terminal: then control bytes are escaped and long values are shortened.
    pub fn stdout_is_terminal(&self) -> bool {
        self.stdout_is_terminal
    }

    /// Whether progress may be drawn: stderr is a terminal, and the user has not asked for silence. A program that reads
    /// JSON from a terminal gets both streams in one, so then stdout must go elsewhere.
    pub fn may_draw(&self) -> bool {
        !self.quiet && (self.is_table() || !self.stdout_is_terminal) && io::stderr().is_terminal()
    }

    /// The colours of stderr, for callers that write to it themselves.
    pub fn stderr_colors(&self) -> anstream::ColorChoice {
        self.stderr_colors
    }

    /// Prints one line of text for people.
    pub fn line(&self, text: impl Display) -> Result<(), Failure> {
        self.text(&format!("{text}\n"))
    }

    /// Prints one line for programs, with every character of it.
    pub fn data_line(&self, line: impl Display) -> Result<(), Failure> {
        writeln!(self.lock(), "{line}")?;
        Ok(())
    }

    /// Prints a line of JSON.
    pub fn json_line<'a>(&self, json: impl Into<Cow<'a, str>>) -> Result<(), Failure> {
        self.data_line(in_one_line(json))
    }

    /// Prints data unchanged: values with `--raw`, scripts, pages.
    pub fn bytes(&self, bytes: &[u8]) -> Result<(), Failure> {
        self.lock().write_all(bytes)?;
        Ok(())
    }

    fn text(&self, text: &str) -> Result<(), Failure> {
        match self.stdout_has_colors {
            true => self.bytes(text.as_bytes()),
            false => Ok(write!(self.lock(), "{}", strip_str(text))?),
        }
    }

    /// Prints a table in its full width. On a terminal that is too narrow, parts of it are placed below each other.
    pub fn table(&self, table: &Table) -> Result<(), Failure> {
        self.print_rows(&table.as_rows())
    }

    /// As `table`, for more rows than should be in memory. `rows` is called several times, first to measure the columns.
    pub fn long_table<'a, R: Iterator<Item = Vec<Cell>> + 'a>(
        &self,
        headings: &[&'static str],
        rows: impl Fn() -> R + 'a,
    ) -> Result<(), Failure> {
        let columns = Table::new(headings).columns;
        self.print_rows(&Rows::new(columns, Box::new(move || Box::new(rows().map(Cow::Owned)))))
    }

    fn print_rows(&self, rows: &Rows<'_>) -> Result<(), Failure> {
        rows.print(self.stdout_is_terminal.then(terminal_width).flatten(), &mut |line| self.text(line))
    }

    /// Whether it fits the terminal in one piece. Other output, as through `watch` or `kubectl exec`, has the usual width.
    pub fn fits(&self, table: &Table) -> bool {
        let room = self.stdout_is_terminal.then(terminal_width).flatten();
        let rows = table.as_rows();
        room.map_or(rows.width_with(COLUMN_GAP) <= USUAL_WIDTH, |room| rows.width_with(COLUMN_GAP_NARROW) <= room)
    }

    /// Prints one line of data that ends with a text. On a terminal that is too narrow for both, the text continues
    /// below itself, or gets lines of its own.
    pub fn line_with(&self, front: &str, text: &str) -> Result<(), Failure> {
        match self.stdout_is_terminal.then(terminal_width).flatten() {
            Some(room) => self.line(folded(front, text, room)),
            None if has_ascii_control(front) || has_ascii_control(text) => self.line(format_args!("{front}{text}")),
            // There are no colours to remove.
            None => {
                let mut stdout = self.lock();
                stdout.write_all(front.as_bytes())?;
                stdout.write_all(text.as_bytes())?;
                Ok(stdout.write_all(b"\n")?)
            }
        }
    }

    /// Prints the whole answer of a command as one document; `schema` is `raftctl.<thing>/v1`. Only for json and yaml.
    pub fn document(&self, schema: &'static str, value: &dyn erased_serde::Serialize) -> Result<(), Failure> {
        if self.is_stream {
            return self.item(schema, value);
        }
        let syntax = if self.format == OutputFormat::Yaml { Syntax::Yaml } else { Syntax::IndentedJson };
        Ok(write_document(&mut *self.lock(), syntax, &Tagged { schema, value })?)
    }

    /// Prints one of many documents: a JSON line, or a YAML document after `---`.
    pub fn item(&self, schema: &'static str, value: &dyn erased_serde::Serialize) -> Result<(), Failure> {
        let syntax = if self.format == OutputFormat::Yaml { Syntax::YamlInStream } else { Syntax::JsonLine };
        Ok(write_document(&mut *self.lock(), syntax, &Tagged { schema, value })?)
    }

    pub fn flush(&self) -> Result<(), Failure> {
        self.lock().flush()?;
        Ok(())
    }

    /// Lets another thread write what `print` prints. A reader that pauses would otherwise stop this thread, and with it
    /// the connections to the nodes.
    pub async fn print_in_background(&self, print: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
        self.lock().get_mut().begin_collecting();
        let printed = print().and_then(|()| self.flush());
        let written = self.lock().get_mut().write_collected();
        printed.and(written.await.map_err(Failure::from))
    }

    /// For commands that follow something, and may write nothing for a long time.
    ///
    /// # Errors
    /// The reader of stdout is gone.
    pub fn check_reader(&self) -> Result<(), Failure> {
        if is_reader_gone() { Err(Failure::closed_output()) } else { Ok(()) }
    }

    /// Waits until `check_reader` fails.
    pub async fn until_reader_is_gone(&self) -> Failure {
        loop {
            if let Err(closed) = self.check_reader() {
                return closed;
            }
            tokio::time::sleep(READER_CHECK_INTERVAL).await;
        }
    }

    /// Prints a note about a finished step or a wait. Silent with `--quiet` and, unless `--verbose` is set, with `-o
    /// json`: scripts parse stderr as one document, and some of them together with stdout.
    pub fn note(&self, text: impl Display) {
        if !self.quiet && (self.format != OutputFormat::Json || self.verbose) {
            self.write_stderr(&format!("{text}\n"));
        }
    }

    /// Prints a coloured note: the user should know about a problem, but the command continues.
    pub fn warning(&self, text: impl Display) {
        self.note(as_warning(text));
    }

    /// Prints a warning that data is lost, or that the result may not be the one that was asked for. Neither `--quiet`
    /// nor `-o json` silences it.
    pub fn alert(&self, text: impl Display) {
        self.write_stderr(&format!("{}\n", as_warning(text)));
    }

    /// Prints a question on which the command waits, so neither `--quiet` nor `-o json` silences it.
    pub fn question(&self, text: impl Display) {
        self.write_stderr(&format!("{}\n", as_warning(text)));
    }

    /// Prints a text for people in any output format, and even with `--quiet`.
    pub fn message(&self, text: impl Display) {
        self.write_stderr(&format!("{text}\n"));
    }

    /// Warns if no event can lie between the two.
    pub fn check_span(&self, since: Option<jiff::Timestamp>, until: Option<jiff::Timestamp>) {
        let Some(since) = since else { return };
        if let Some(until) = until.filter(|until| *until < since) {
            self.warning(format_args!("--since {since:.0} is after --until {until:.0}; times are UTC"));
        } else if since > jiff::Timestamp::now() {
            self.warning(format_args!("--since {since:.0} is in the future; times are UTC"));
        }
    }

    /// Prints a note that ends with the next command to type.
    pub fn next_step(&self, advice: impl Into<Advice>) {
        self.note(self.worded(advice));
    }

    /// The text of an advice, with commands that are safe to paste.
    pub fn worded(&self, advice: impl Into<Advice>) -> String {
        self.lines.wording().of(advice)
    }

    /// Prints a note for users who asked for details.
    pub fn detail(&self, text: impl Display) {
        if self.verbose {
            self.write_stderr(&format!("{text}\n"));
        }
    }

    /// Prints the error of a command that failed.
    pub fn failure(&self, failure: &Failure) {
        if failure.is_silent() {
            return;
        }
        let (advice, mut failure) = (&failure.fix, failure.clone());
        failure.fix = failure.fix.map(|fix| self.lines.fix(fix).into());
        match self.format {
            OutputFormat::Json => {
                let commands = advised::commands(&self.lines, advice.clone().unwrap_or_default());
                self.write_stderr(&format!("{}\n", to_json(&failure, &commands)));
            }
            OutputFormat::Table | OutputFormat::Yaml | OutputFormat::Csv => self.write_stderr(&to_text(&failure)),
        }
    }

    /// Flushes the `printed` result of a write. If the output fails, the error says that `what` took effect, so that the
    /// user does not repeat it.
    pub fn after_write<T>(&self, what: &str, revision: u64, printed: Result<T, Failure>) -> Result<T, Failure> {
        printed.and_then(|result| self.flush().map(|()| result)).map_err(|failure| match failure.code {
            raftctl_diagnostic::Code::OutputFailed => failure
                .also(&format!("{what} was applied, at revision {revision}"))
                .fix("do not repeat the command; only its output is lost"),
            _ => failure,
        })
    }

    /// The outcome of two parts of the work. If both have failed, the first failure decides, and the second one is
    /// printed as a warning.
    pub fn combined<T>(&self, outcome: Result<T, Failure>, other: Option<Failure>) -> Result<T, Failure> {
        match (outcome, other) {
            // A closed stdout is no failure.
            (Err(failure), Some(other)) if !failure.is_silent() => {
                let cause = other.cause.map_or_else(String::new, |cause| format!(": {cause}"));
                self.warning(format_args!("{}{cause}", other.what));
                other.fix.into_iter().for_each(|fix| self.next_step(fix));
                Err(failure)
            }
            (outcome, other) => other.map_or(outcome, Err),
        }
    }

    fn write_stderr(&self, text: &str) {
        // Flushing keeps the order of the output when both streams are one terminal. The next use of a broken stdout
        // reports the error; a broken stderr cannot be reported anywhere.
        let _ = self.lock().flush();
        let mut stderr = AutoStream::new(io::stderr(), self.stderr_colors);
        let _ = without_bars(|| stderr.write_all(text.as_bytes()));
    }

    fn lock(&self) -> MutexGuard<'_, BufWriter<Sink>> {
        self.stdout.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn as_warning(text: impl Display) -> String {
    let yellow = Style::new().bold().fg_color(Some(anstyle::AnsiColor::Yellow.into()));
    format!("{yellow}warning:{yellow:#} {text}")
}

fn color_choice(color: ColorWhen, stream: &impl anstream::stream::RawStream) -> anstream::ColorChoice {
    match color {
        ColorWhen::Auto => anstream::AutoStream::choice(stream),
        ColorWhen::Always => anstream::ColorChoice::Always,
        ColorWhen::Never => anstream::ColorChoice::Never,
    }
}

/// Width of the terminal; none when it does not report one.
pub fn terminal_width() -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(io::stdout()).ok()?;
    Some(usize::from(size.ws_col)).filter(|width| *width > 0)
}

/// Columns and lines; none when the terminal does not report them.
pub fn terminal_size() -> Option<(usize, usize)> {
    let size = rustix::termios::tcgetwinsize(io::stdout()).ok()?;
    Some((usize::from(size.ws_col), usize::from(size.ws_row))).filter(|(width, height)| width * height > 0)
}

/// Rows with headings. Each column is as wide as its widest cell, and all cells are printed completely.
#[derive(Clone, Debug, Default)]
pub struct Table {
    columns: Vec<Column>,
    rows: Vec<Vec<Cell>>,
}

#[derive(Clone, Debug)]
struct Column {
    heading: &'static str,
    /// Whether the column is aligned to the right, as numbers are.
    is_right_aligned: bool,
}

/// Text and its style.
#[derive(Clone, Debug, Default)]
pub struct Cell {
    pub text: String,
    pub style: Style,
}

impl Cell {
    pub fn styled(text: impl Into<String>, style: Style) -> Cell {
        Cell { text: text.into(), style }
    }

    /// The value, or a dash for an unknown one.
    pub fn known<T: Display>(value: Option<T>) -> Cell {
        Cell::from(value.map_or_else(|| "–".to_owned(), |value| value.to_string()))
    }
}

impl<T: Into<String>> From<T> for Cell {
    fn from(text: T) -> Cell {
        Cell { text: text.into(), style: Style::new() }
    }
}

impl Table {
    /// A table with these headings. A heading that begins with `>` aligns its column to the right.
    pub fn new(headings: &[&'static str]) -> Table {
        let column = |heading: &&'static str| match heading.strip_prefix('>') {
            Some(heading) => Column { heading, is_right_aligned: true },
            None => Column { heading, is_right_aligned: false },
        };
        Table { columns: headings.iter().map(column).collect(), rows: Vec::new() }
    }

    pub fn row(&mut self, cells: impl IntoIterator<Item = Cell>) {
        let row: Vec<Cell> = cells.into_iter().collect();
        assert_eq!(row.len(), self.columns.len(), "a row has a cell for every heading");
        self.rows.push(row);
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn render(&self) -> String {
        self.render_for(None)
    }

    fn render_for(&self, room: Option<usize>) -> String {
        let mut text = String::new();
        let printed = self.as_rows().print(room, &mut |line| {
            text.push_str(line);
            Ok(())
        });
        printed.map(|()| text).expect("a string takes every line")
    }

    fn as_rows(&self) -> Rows<'_> {
        Rows::new(self.columns.clone(), Box::new(|| Box::new(self.rows.iter().map(|row| Cow::Borrowed(&row[..])))))
    }
}

/// Gives all rows of a table, each time that it is called.
type RowSource<'a> = Box<dyn Fn() -> Box<dyn Iterator<Item = Cow<'a, [Cell]>> + 'a> + 'a>;

/// Takes the lines of a table.
type LineSink<'a> = &'a mut dyn FnMut(&str) -> Result<(), Failure>;

/// A measured table, of which only one row is in memory at a time.
struct Rows<'a> {
    columns: Vec<Column>,
    widths: Vec<usize>,
    source: RowSource<'a>,
}

impl<'a> Rows<'a> {
    fn new(columns: Vec<Column>, source: RowSource<'a>) -> Rows<'a> {
        let mut widths: Vec<usize> = columns.iter().map(|column| column.heading.width()).collect();
        for row in source() {
            for (position, cell) in row.iter().enumerate() {
                widths[position] = widths[position].max(cell.text.width());
            }
        }
        Rows { columns, widths, source }
    }

    /// `room` is the width of a terminal. There long texts are wrapped, and columns that still do not fit follow in
    /// further tables below, each with the first column repeated.
    fn print(&self, room: Option<usize>, out: LineSink<'_>) -> Result<(), Failure> {
        let Some(room) = room else { return self.print_with(COLUMN_GAP, out) };
        if let Some(gap) = [COLUMN_GAP, COLUMN_GAP_NARROW].into_iter().find(|gap| self.width_with(*gap) <= room) {
            return self.print_with(gap, out);
        }
        let (parts, widths) = self.parts(room);
        for (number, part) in parts.iter().enumerate() {
            if number > 0 {
                out("\n")?;
            }
            self.wrapped_to(&widths, part).print_with(COLUMN_GAP, out)?;
        }
        Ok(())
    }

    fn width_with(&self, gap: usize) -> usize {
        self.widths.iter().sum::<usize>() + gap * self.columns.len().saturating_sub(1)
    }

    /// Splits the columns into parts that fit `room`, each with the first column. Also returns their new widths.
    fn parts(&self, room: usize) -> (Vec<Vec<usize>>, Vec<usize>) {
        let (mut parts, mut widths) = (vec![vec![0]], self.widths.clone());
        widths[0] = self.narrowed(0, widths[0], room / 2);
        for column in 1..self.columns.len() {
            let part = parts.last_mut().expect("there is a part");
            let taken: usize = part.iter().map(|column| widths[*column] + COLUMN_GAP).sum();
            let rest = room.saturating_sub(taken);
            if part.len() == 1 || widths[column] <= rest || self.can_wrap_to(column, rest) {
                widths[column] = self.narrowed(column, widths[column], rest);
                part.push(column);
            } else {
                widths[column] = self.narrowed(column, widths[column], room.saturating_sub(widths[0] + COLUMN_GAP));
                parts.push(vec![0, column]);
            }
        }
        (parts, widths)
    }

    /// The width of a column that may use at most `room`. Numbers are not wrapped, and texts keep `WRAPPED_WIDTH_MIN`
    /// columns.
    fn narrowed(&self, column: usize, width: usize, room: usize) -> usize {
        if self.columns[column].is_right_aligned { width } else { width.min(room.max(WRAPPED_WIDTH_MIN)) }
    }

    /// Whether a column can be wrapped to this width without breaking a word.
    fn can_wrap_to(&self, column: usize, room: usize) -> bool {
        let words_fit = |row: Cow<'_, [Cell]>| row[column].text.split(' ').all(|word| word.width() <= room);
        room >= WRAPPED_WIDTH_MIN && !self.columns[column].is_right_aligned && (self.source)().all(words_fit)
    }

    /// Some of the columns. A text that is wider than its column continues below itself.
    fn wrapped_to<'b>(&'b self, widths: &'b [usize], columns: &'b [usize]) -> Rows<'b> {
        let lines_of = move |row: Cow<'a, [Cell]>| {
            let cells: Vec<Vec<String>> = columns.iter().map(|at| wrapped(&row[*at].text, widths[*at])).collect();
            (0..cells.iter().map(Vec::len).max().unwrap_or(0)).map(move |line| {
                let text = |lines: &Vec<String>| lines.get(line).cloned().unwrap_or_default();
                let styles = columns.iter().map(|at| row[*at].style);
                Cow::Owned(cells.iter().map(text).zip(styles).map(|(text, style)| Cell { text, style }).collect())
            })
        };
        let columns = columns.iter().map(|at| self.columns[*at].clone()).collect();
        Rows::new(columns, Box::new(move || Box::new((self.source)().flat_map(lines_of))))
    }

    fn print_with(&self, gap: usize, out: LineSink<'_>) -> Result<(), Failure> {
        let bold = Style::new().bold();
        let headings = self.columns.iter().map(|column| Cell::styled(column.heading, bold)).collect();
        let mut line = String::new();
        for row in std::iter::once(headings).chain((self.source)()) {
            line.clear();
            self.render_row(&row, gap, &mut line);
            out(&line)?;
        }
        Ok(())
    }

    fn render_row(&self, row: &[Cell], gap: usize, out: &mut String) {
        use std::fmt::Write as _;
        for (at, cell) in row.iter().enumerate() {
            let is_last = at + 1 == row.len();
            let padding = || " ".repeat(self.widths[at].saturating_sub(cell.text.width()));
            let (left, right) = match (self.columns[at].is_right_aligned, is_last) {
                (true, _) => (padding(), String::new()),
                (false, true) => (String::new(), String::new()),
                (false, false) => (String::new(), padding()),
            };
            let style = cell.style;
            let _ = write!(out, "{left}{style}{}{style:#}{right}", cell.text);
            if !is_last {
                out.push_str(&" ".repeat(gap));
            }
        }
        out.push('\n');
    }
}

/// Breaks a text into lines of at most `room` columns, at blanks, or within a word that is longer than a line.
pub fn wrapped(text: &str, room: usize) -> Vec<String> {
    if text.width() <= room {
        return vec![text.to_owned()];
    }
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let line = lines.last_mut().expect("there is a line");
        let left = room.saturating_sub(line.width() + 1);
        if line.is_empty() {
            line.push_str(word);
        } else if word.width() <= left || word.width() > room && left > 0 {
            line.push(' ');
            line.push_str(word);
        } else {
            lines.push(word.to_owned());
        }
        while let Some(rest) = lines.last_mut().and_then(|line| split_off(line, room)) {
            lines.push(rest);
        }
    }
    lines
}

/// Cuts a line after the first `room` columns and returns the rest.
fn split_off(line: &mut String, room: usize) -> Option<String> {
    let end = start_within(line, room).len();
    (0 < end && end < line.len()).then(|| line.split_off(end))
}

/// `front` and `text` in one line, or wrapped. Lines of a stream are no table, because later cells may be wider.
fn folded(front: &str, text: &str, room: usize) -> String {
    let indent = front.split_inclusive('\t').fold(0, |column, part| match part.strip_suffix('\t') {
        Some(part) => (column + part.width()) / TAB_WIDTH * TAB_WIDTH + TAB_WIDTH,
        None => column + part.width(),
    });
    let left = room.saturating_sub(indent);
    if text.width() <= left {
        return format!("{front}{text}");
    }
    if left >= WRAPPED_WIDTH_MIN {
        return format!("{front}{}", wrapped(text, left).join(&format!("\n{:indent$}", "")));
    }
    let below = format!("\n{:FOLDED_INDENT$}", "");
    let lines = wrapped(text, room.saturating_sub(FOLDED_INDENT).max(WRAPPED_WIDTH_MIN));
    format!("{}{below}{}", front.trim_end(), lines.join(&below))
}

#[cfg(test)]
mod tests {
    use raftctl_diagnostic::Code;
    use serde::Serialize;

    use super::*;
    use crate::Context;
    use crate::base::arguments::{Environment, GlobalArguments};

    #[test]
    fn tables_are_as_wide_as_their_content() {
        let mut table = Table::new(&[">INDEX", "WHAT"]);
        table.row(["7".into(), "no-op".into()]);
        table.row(["123456".into(), "put a long line that is never cut".into()]);
        let text = anstream::adapter::strip_str(&table.render()).to_string();
        assert_eq!(text, " INDEX  WHAT\n     7  no-op\n123456  put a long line that is never cut\n");
    }

    #[test]
    fn a_table_fits_a_narrow_terminal() {
        let mut table = Table::new(&["NODE", "STATE", ">TERM", "ADDRESS"]);
        table.row(["n1".into(), "leader".into(), "2".into(), "127.0.0.1:7101".into()]);
        let within = |room: usize| anstream::adapter::strip_str(&table.render_for(Some(room))).to_string();
        assert_eq!(within(34), table_text(&table));
        assert_eq!(within(31), "NODE STATE  TERM ADDRESS\nn1   leader    2 127.0.0.1:7101\n");
        let parts = "NODE  STATE   TERM\nn1    leader     2\n\nNODE  ADDRESS\nn1    127.0.0.1:7101\n";
        assert_eq!(within(30), parts);

        let mut texts = Table::new(&["CODE", "MEANING"]);
        texts.row(["E1".into(), "a sentence that is much longer than the terminal".into()]);
        let folded = anstream::adapter::strip_str(&texts.render_for(Some(30))).to_string();
        assert_eq!(folded, "CODE  MEANING\nE1    a sentence that is much\n      longer than the terminal\n");
    }

    #[test]
    fn long_texts_are_wrapped_next_to_the_columns_that_fit() {
        let mut table = Table::new(&["CHECK", "STATE", "FOUND", ">LAG"]);
        table.row(["disk".into(), "ok".into(), "there is room for many more entries".into(), "7".into()]);
        let text = anstream::adapter::strip_str(&table.render_for(Some(40))).to_string();
        let wanted = "\
CHECK  STATE  FOUND
disk   ok     there is room for many
              more entries

CHECK  LAG
disk     7
";
        assert_eq!(text, wanted, "\n{text}");
    }

    #[test]
    fn columns_of_every_script_stand_below_each_other() {
        let mut table = Table::new(&["KEY", ">VERSION", "VALUE"]);
        for (key, value) in [("ab", "x"), ("値段", "高い"), ("👩‍💻", "🇯🇵"), ("❤️", "क्षि"), ("é", "e\u{301}")]
        {
            table.row([key.into(), "1".into(), value.into()]);
        }
        let wanted = "\
KEY   VERSION  VALUE
ab          1  x
値段        1  高い
👩‍💻          1  🇯🇵
❤️          1  क्षि
é           1  e\u{301}
";
        assert_eq!(table_text(&table), wanted, "\n{}", table_text(&table));
    }

    #[test]
    fn keys_and_values_without_blanks_fit_60_columns() {
        let mut table = Table::new(&["KEY", ">REVISION", "VALUE"]);
        table.row(["k".repeat(35).into(), "12".into(), "値段".repeat(12).into()]);
        let text = anstream::adapter::strip_str(&table.render_for(Some(60))).to_string();
        let wanted = format!(
            "KEY                             REVISION\n{key}        12\nkkkkk                                   \n\n\
             KEY                             VALUE\n{key}  {value}\nkkkkk                           {rest}\n",
            key = "k".repeat(30),
            value = "値段".repeat(7),
            rest = "値段".repeat(5),
        );
        assert_eq!(text, wanted, "\n{text}");
    }

    #[test]
    fn a_line_of_a_stream_continues_below_its_text_or_below_itself() {
        assert_eq!(folded("key\t", "short", 60), "key\tshort");
        assert_eq!(folded("1234567\t", "one two three four five", 30), "1234567\tone two three four\n        five");
        assert_eq!(folded("", "put k = 値段値段値段値段値段値段", 20), "put k = 値段値段値段\n値段値段値段");
        assert_eq!(folded("n1  command  ", "put colour = green", 25), "n1  command\n          put colour = green");
    }

    #[test]
    fn the_first_failure_is_the_outcome() {
        let printer = Context::new(GlobalArguments::default(), Environment::default()).printer;
        let (one, other) =
            (Failure::new(Code::Interrupted, "interrupted"), Failure::new(Code::CannotStart, "n1 cannot be started"));
        assert_eq!(printer.combined(Ok(1), None), Ok(1));
        assert_eq!(printer.combined(Ok(1), Some(other.clone())), Err(other.clone()));
        assert_eq!(printer.combined::<u8>(Err(one.clone()), Some(other.clone())), Err(one));
        assert_eq!(printer.combined::<u8>(Err(Failure::closed_output()), Some(other.clone())), Err(other));
    }

    fn table_text(table: &Table) -> String {
        anstream::adapter::strip_str(&table.render()).to_string()
    }

    #[test]
    fn documents_carry_their_schema_first() {
        #[derive(Serialize)]
        struct Thing {
            revision: u64,
            leader: Option<String>,
        }
        let tagged = Tagged { schema: "raftctl.thing/v1", value: &Thing { revision: u64::MAX, leader: None } };
        let json = serde_json::to_string(&tagged).unwrap();
        assert_eq!(json, "{\"schema\":\"raftctl.thing/v1\",\"revision\":18446744073709551615,\"leader\":null}");
        let mut yaml = Vec::new();
        write_document(&mut yaml, Syntax::Yaml, &tagged).unwrap();
        assert_eq!(yaml, b"schema: raftctl.thing/v1\nrevision: 18446744073709551615\nleader: null\n");
    }
}
