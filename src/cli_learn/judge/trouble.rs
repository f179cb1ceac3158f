//! Describes the problem of a program that violates the protocol: what it did, the line, and how to fix it.

use std::os::unix::process::ExitStatusExt as _;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::{printable, start_within};
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_judge::name;

use super::Args;
use super::children::{Trouble, TroubleKind};

/// Maximum length of a line in the message, in columns.
const SHOWN_MAX: usize = 300;

/// Exit codes of a command that could not be started, as shells use them.
const NOT_STARTED: [i32; 2] = [126, 127];

pub(super) fn failure(trouble: &Trouble, arguments: &Args, level: usize, context: &Context) -> Failure {
    let node = name(trouble.turn.node);
    let failure = |what: String| Failure::new(Code::JudgeProtocol, what);
    match &trouble.kind {
        TroubleKind::Interrupted => Failure::new(Code::Interrupted, format!("level {level} was interrupted"))
            .cause("nothing is known about it")
            .fix("run the same command again"),
        TroubleKind::OutOfTime => {
            let limit = humantime::format_duration(arguments.time_limit.unwrap_or_default());
            Failure::new(
                Code::JudgeTimeout,
                format!("level {level} was not finished: the time limit of {limit} for all levels has expired"),
            )
            .cause("until then, the program violated no guarantee in it")
            .fix("allow more with --time-limit, or run fewer --seeds")
        }
        TroubleKind::CannotStart(error) => cannot_run(arguments, &error.to_string(), Exit::Of(126)),
        TroubleKind::Ended { status, last_lines } => {
            let code = status.and_then(|status| status.code());
            if let (Some(code), Some(cause)) = (code.filter(|code| NOT_STARTED.contains(code)), not_started(last_lines))
            {
                return cannot_run(arguments, cause, Exit::Of(u8::try_from(code).unwrap_or(u8::MAX)));
            }
            let how = match status {
                None => "closed its stdout".to_owned(),
                Some(status) => match (status.code(), status.signal()) {
                    (Some(code), _) => format!("exited with code {code}"),
                    (None, signal) => format!("was killed by signal {}", signal.unwrap_or_default()),
                },
            };
            let lines: Vec<String> = last_lines.iter().map(|line| shown(&line.replace('\t', "    "))).collect();
            let cause = if lines.is_empty() { "it printed nothing to stderr".to_owned() } else { lines.join("\n") };
            let has_crashed = code != Some(0) && !lines.is_empty();
            let fix =
                if has_crashed { "fix this error in your program" } else { "read and answer lines until stdin ends" };
            failure(format!("{node} {how}")).cause(cause).fix(fix)
        }
        TroubleKind::Silent { sent, printed, incomplete } => {
            let seconds = context.timeout_or(super::ANSWER_TIMEOUT);
            let last = printed.as_ref().map_or_else(String::new, |line| format!("\nits last line: {}", shown(line)));
            let silent =
                failure(format!("{node} did not finish its answer within {}", humantime::format_duration(seconds)));
            if !incomplete.is_empty() {
                return silent
                    .cause(format!("its last line has no line break: {}", shown(incomplete)))
                    .fix("end each line with a line break, and flush stdout after it");
            }
            silent
                .cause(format!("it was sent: {}{last}", shown(sent.trim_end())))
                .fix("end each answer with a line of type `done`, and flush stdout after it")
        }
        TroubleKind::Endless { what } => failure(format!("{node} printed {what} without finishing"))
            .fix("end each answer with a line of type `done`"),
        TroubleKind::Wrong { line, complaint } => {
            failure(format!("{node} printed {}", complaint.what)).cause(shown(line)).fix(complaint.fix.clone())
        }
        TroubleKind::Unrequested { line } => failure(format!("{node} printed a line without being asked"))
            .cause(format!("after `done`: {}", shown(line)))
            .fix("print `done` once for each line that comes in, after everything else"),
    }
}

/// The last line that a program has printed to stderr before it ended. In most languages that is the error.
pub(super) fn last_line(trouble: &Trouble) -> Option<String> {
    match &trouble.kind {
        TroubleKind::Ended { last_lines, .. } => last_lines.last().map(|line| shown(line)),
        _ => None,
    }
}

fn cannot_run(arguments: &Args, cause: &str, exit: Exit) -> Failure {
    let program = arguments.command.first().map_or_else(String::new, |path| path.to_string_lossy().into_owned());
    Failure::new(Code::CannotRun, format!("cannot run {program}")).cause(cause).exit(exit)
}

/// Why the program could not be started. Another process of raftctl starts it, and prints the reason on stderr.
fn not_started(last_lines: &[String]) -> Option<&str> {
    let is_ours = last_lines.iter().any(|line| line.contains(Code::CannotRun.as_str()));
    last_lines.iter().filter(|_| is_ours).find_map(|line| line.strip_prefix(Failure::CAUSE_LABEL))
}

fn shown(line: &str) -> String {
    let text = printable(line.as_bytes(), false);
    let start = start_within(&text, SHOWN_MAX);
    if start.len() < text.len() { format!("{start}…") } else { text }
}

/// The command that runs a node, as a user would type it.
pub(super) fn command(arguments: &Args) -> String {
    arguments.command.iter().map(|word| quoted(&word.to_string_lossy())).collect::<Vec<_>>().join(" ")
}
