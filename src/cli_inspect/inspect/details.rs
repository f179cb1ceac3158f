//! Prints every file of an inspection with all its facts.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::printable;
use raftctl_diagnostic::Failure;
use raftctl_inspect::identify::{Finding, LAST_CHANGES, LAST_ENTRIES};
use raftctl_inspect::picture::{LEGEND, SegmentPicture};
use serde_json::Value;

/// Prints a finding and everything in it.
pub(super) fn print(context: &Context, finding: &Finding, depth: usize) -> Result<(), Failure> {
    const FACT_WIDTH: usize = 20;
    let bold = anstyle::Style::new().bold();
    let indent = "  ".repeat(depth);
    let printer = &context.printer;
    // The verdict has named the outermost path.
    if depth == 0 {
        printer.line_with("  ", &description(finding))?;
    } else {
        let name = printable(finding.path.file_name().unwrap_or_default().as_encoded_bytes(), false);
        printer.line(format_args!("{indent}{bold}{name}{bold:#}  {}", description(finding)))?;
    }
    for (name, value) in finding.facts.iter().filter(|(name, _)| ![LAST_ENTRIES, LAST_CHANGES].contains(name)) {
        match value {
            Value::Array(items) if items.iter().any(needs_own_line) => {
                printer.line(format_args!("{indent}  {name}"))?;
                for item in items {
                    printer.line(format_args!("{indent}    {}", value_text(item)))?;
                }
            }
            value => printer.line(format_args!("{indent}  {name:<FACT_WIDTH$} {}", value_text(value)))?,
        }
    }
    if depth == 0 || finding.kind != "segment" {
        picture(context, finding, &indent)?;
    }
    for damage in &finding.damage {
        let red = anstyle::Style::new().fg_color(Some(anstyle::AnsiColor::Red.into()));
        printer.line(format_args!("{indent}  {red}DAMAGE{red:#} {}", printable(damage.as_bytes(), false)))?;
    }
    for inside in &finding.inside {
        print(context, inside, depth + 1)?;
    }
    Ok(())
}

/// One line for each segment, and a legend for its characters.
fn picture(context: &Context, finding: &Finding, indent: &str) -> Result<(), Failure> {
    if finding.picture.is_empty() {
        return Ok(());
    }
    let printer = &context.printer;
    let width = finding.picture.iter().map(|segment| range(segment).chars().count()).max().unwrap_or(0);
    printer.line(format_args!("{indent}  segments, up to their last written byte"))?;
    for segment in &finding.picture {
        let (range, sequence, opened) = (range(segment), segment.sequence, segment.opened);
        printer.line(format_args!(
            "{indent}    {sequence:08}  {opened:<9}  {range:>width$}  |{}|  {} bytes each",
            segment.pieces, segment.piece_bytes
        ))?;
    }
    printer.line(format_args!("{indent}    {LEGEND}"))
}

/// Whether the value needs a line of its own.
fn needs_own_line(value: &Value) -> bool {
    value.is_object() || value.as_str().is_some_and(|text| text.contains(' '))
}

/// A value as text for users.
pub(super) fn value_text(value: &Value) -> String {
    match value {
        Value::Null => "–".to_owned(),
        Value::Array(items) if items.is_empty() => "–".to_owned(),
        Value::String(text) => printable(text.as_bytes(), false),
        Value::Array(items) => items.iter().map(value_text).collect::<Vec<_>>().join(" "),
        Value::Object(fields) => ["name", "id", "role", "address", "code", "node", "message"]
            .iter()
            .filter_map(|name| fields.get(*name))
            .map(value_text)
            .collect::<Vec<_>>()
            .join("  "),
        other => other.to_string(),
    }
}

/// `first..last` of a segment.
pub(super) fn range(segment: &SegmentPicture) -> String {
    match (segment.first, segment.last) {
        (Some(first), Some(last)) => format!("{first}..{last}"),
        _ => "–".to_owned(),
    }
}

/// What a file is. Its kind is left out if the name or the description has it already.
pub(super) fn description(finding: &Finding) -> String {
    let is_name = finding.path.file_name().is_some_and(|name| name == finding.kind);
    match is_name || finding.kind.split('-').any(|word| word.len() > 2 && finding.about.contains(word)) {
        true => finding.about.clone(),
        false => format!("{}: {}", finding.kind.replace('-', " "), finding.about),
    }
}
