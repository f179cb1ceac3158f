//! Prints lines of nodes' logs, for `cluster logs` and `cluster up`.

use anstyle::{AnsiColor, Style};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::object;
use raftctl_diagnostic::Failure;
use raftctl_observe::LogLine;

/// Prints one line of a node's log: after the name of the node, or as `raftctl.log-line/v1`.
pub(super) fn print_line(context: &Context, name: &str, style: Style, line: &str) -> Result<(), Failure> {
    if context.printer.is_table() {
        return context.printer.line(prefixed(name, style, line));
    }
    let parsed = LogLine::parse(line);
    let view = object! {
        node: name,
        time: parsed.as_ref().map(|line| line.time.to_string()),
        level: parsed.as_ref().map(|line| line.level.to_string()),
        // Code of the problem in the text.
        code: parsed.as_ref().and_then(LogLine::code),
        text: parsed.as_ref().map_or(line, |line| line.text),
    };
    context.printer.item("raftctl.log-line/v1", &view)
}

/// Colours of the nodes' names. A cluster with more nodes uses them again.
const COLOURS: [AnsiColor; 6] =
    [AnsiColor::Cyan, AnsiColor::Yellow, AnsiColor::Green, AnsiColor::Magenta, AnsiColor::Blue, AnsiColor::BrightCyan];

/// `n1 | line`
fn prefixed(name: &str, style: Style, line: &str) -> String {
    format!("{style}{name} |{style:#} {line}")
}

/// The style of the node at `position` among its cluster's nodes.
pub(super) fn node_style(position: usize) -> Style {
    COLOURS[position % COLOURS.len()].on_default()
}
