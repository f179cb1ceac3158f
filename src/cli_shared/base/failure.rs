//! A failure as text for users, and as JSON for scripts.

use std::fmt::Write as _;

use raftctl_diagnostic::advice::{Advice, AdvisedCommand, Part};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::codec::text::json::in_one_line;
use serde::Serialize;

/// The lines for users, the first one coloured.
pub fn to_text(failure: &Failure) -> String {
    let bold = anstyle::Style::new().bold();
    let red = bold.fg_color(Some(anstyle::AnsiColor::Red.into()));
    let mut text = format!("{red}error[{}]{red:#}: {bold}{}{bold:#}\n", failure.code, indented(&failure.what));
    if let Some(cause) = &failure.cause {
        let _ = writeln!(text, "{}{}", Failure::CAUSE_LABEL, indented(cause));
    }
    if let Some(fix) = &failure.fix {
        let _ = writeln!(text, "  try:   {}", indented(&fix.to_string()));
    }
    text
}

/// One line, `raftctl.error/v1`.
pub fn to_json(failure: &Failure, commands: &[AdvisedCommand]) -> String {
    let document = ErrorDocument {
        schema: "raftctl.error/v1",
        code: failure.code,
        message: &failure.what,
        cause: failure.cause.as_deref(),
        fix: failure.fix.as_ref(),
        commands,
        retry: failure.retry,
        exit: failure.exit.code(),
    };
    in_one_line(serde_json::to_string(&document).expect("strings and numbers always serialise")).into_owned()
}

/// Indents the lines after the first.
fn indented(text: &str) -> String {
    text.trim_end().replace('\n', "\n         ")
}

#[derive(Serialize)]
struct ErrorDocument<'a> {
    schema: &'static str,
    code: Code,
    message: &'a str,
    cause: Option<&'a str>,
    fix: Option<&'a Advice>,
    commands: &'a [AdvisedCommand],
    retry: bool,
    exit: u8,
}

/// The parser's own message as a failure. Its advice is that of the parser, if there is any.
pub fn of_parser(error: &clap::Error) -> Failure {
    let text = error.render().to_string();
    let mut paragraphs = text.split("\n\n");
    let first = paragraphs.next().unwrap_or_default().trim_start_matches("error: ");
    let mut what = first.lines().map(str::trim).collect::<Vec<_>>().join(" ");
    let mut tries: Vec<Part> = Vec::new();
    for paragraph in paragraphs {
        for line in paragraph.lines().map(str::trim).filter(|line| !line.is_empty()) {
            if let Some(tip) = line.strip_prefix("tip: ") {
                tries.push(Part::Text(tip.to_owned()));
            } else if let Some(usage) = line.strip_prefix("Usage: ") {
                tries.push(Part::Written(usage.to_owned()));
            } else if line.starts_with("raftctl ") {
                // A further form of the command.
                tries.push(Part::Written(line.to_owned()));
            } else if line.starts_with('[') {
                what = format!("{what} {line}");
            }
        }
    }
    let failure = Failure::new(Code::Usage, what.trim());
    let lines = tries.into_iter().map(|part| Advice(vec![part]));
    Failure { fix: lines.reduce(|above, line| (above, "\n", line).into()), ..failure }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_says_what_the_cause_and_what_to_try() {
        let failure =
            Failure::new(Code::UnknownCluster, "cluster `demo` is not known").cause("nothing there").fix("raftctl ls");
        let text = anstream::adapter::strip_str(&to_text(&failure)).to_string();
        assert_eq!(text, "error[E0201]: cluster `demo` is not known\n  cause: nothing there\n  try:   raftctl ls\n");
        assert_eq!(
            to_json(&failure, &[]),
            "{\"schema\":\"raftctl.error/v1\",\"code\":\"E0201\",\"message\":\"cluster `demo` is not known\",\
             \"cause\":\"nothing there\",\"fix\":\"raftctl ls\",\"commands\":[],\"retry\":false,\"exit\":2}"
        );
    }
}
