//! Parses the typed arguments, runs the command, prints its error, and returns the exit code.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{FromArgMatches as _, ValueEnum as _};
use raftctl_cli_shared::base::arguments::{ColorWhen, Environment, GlobalArguments, OutputFormat};
use raftctl_cli_shared::base::invocation::Invocation;
use raftctl_cli_shared::connection::{outage, remote};
use raftctl_cli_shared::hosts::forward;
use raftctl_cli_shared::processes::memory_guard;
use raftctl_cli_shared::processes::signals::Signals;
use raftctl_cli_shared::terminal::context::Context;
use raftctl_cli_shared::terminal::lines::Lines;
use raftctl_cli_shared::text::builds::Build;
use raftctl_cli_shared::text::typed_line::TypedLine;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_node::rust_program::{LinkedProgram, Program};

use crate::command_list::{
    Cli, Command, definition, dispatch, logs_read_by, may_need_much_memory, parser_of, prints_csv, reports_history,
};
use crate::names::Line;
use crate::{completions, habits, help, surroundings, usage};

/// The whole program.
pub fn main() -> ExitCode {
    start(None)
}

/// All of raftctl, with nodes that run a program of the user's own. `begin` creates that program with an empty state.
///
/// See [`Program`] for what it has to do.
pub fn main_with<P: Program>(begin: impl Fn() -> P + Send + Sync + 'static) -> ExitCode {
    start(Some(LinkedProgram::new(begin)))
}

fn start(program: Option<LinkedProgram>) -> ExitCode {
    if let Some(path) = raftctl_cluster::cleanup::requested() {
        return clean_up(&path);
    }
    completions::answer_shell();
    raftctl_recovery::share_terminal_with_logins(|login| raftctl_cli_shared::terminal::bars::without_bars(login));
    let typed: Vec<OsString> = std::env::args_os().collect();
    ExitCode::from(run(&typed, program).code())
}

/// The process that removes a temporary file after its command. It must outlive a signal that ends both.
fn clean_up(path: &std::path::Path) -> ExitCode {
    // The handlers stay installed. If there are none, the cleanup still follows any other end of the command.
    let _ = remote::block_on(async { Signals::listen().map(drop) });
    raftctl_cluster::cleanup::serve(path).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn run(typed: &[OsString], program: Option<LinkedProgram>) -> Exit {
    let environment = Environment::read();
    let (context, outcome) = match parse(typed, &environment) {
        Ok(Parsed::Run { cli, line, translation }) => {
            let lines = line.for_advice(&environment);
            let context = Context { program, ..Context::advising(cli.global, environment, lines) };
            if let Some(line) = translation {
                context.printer.note(format_args!("running: {line}"));
                if let Some(number) = habits::etcd_revision(&line, typed) {
                    let own = format!("for one that raftctl has printed, use --at {number}");
                    context.printer.alert(format_args!("as of etcdctl's revision {number}; {own}"));
                }
            }
            let outcome = match line.with_next_name(&context) {
                Ok(Some(words)) => return run(&words, context.program),
                Ok(None) => run_here_or_on_host(&context, cli.command, typed),
                Err(failure) => Err(failure),
            };
            if outcome.as_ref().is_err_and(|failure| failure.code == Code::NoCluster)
                && let Some(words) = line.with_only_cluster(&context)
            {
                return run(&words, context.program);
            }
            let outcome = outcome.map_err(|failure| outage::explained(&context, failure));
            (context, outcome)
        }
        Ok(Parsed::Show { text, exit }) => {
            let context = context_without_command(typed, environment);
            let outcome = match exit {
                Exit::Done => context.printer.line(text.trim_end()).map(|()| exit),
                _ => {
                    context.printer.message(text.trim_end());
                    Ok(exit)
                }
            };
            (context, outcome)
        }
        Err(failure) => (context_without_command(typed, environment), Err(failure)),
    };
    let outcome = outcome.and_then(|exit| context.printer.flush().map(|()| exit));
    match outcome {
        Ok(exit) => exit,
        Err(failure) => {
            context.printer.failure(&failure);
            failure.exit
        }
    }
}

fn run_here_or_on_host(context: &Context, command: Command, typed: &[OsString]) -> Result<Exit, Failure> {
    if context.printer.format() == OutputFormat::Csv && !prints_csv(&command) {
        return Err(Failure::new(Code::Usage, "this command cannot print CSV")
            .cause("only `scan` and `log show` can")
            .fix("use -o json, -o yaml or -o table"));
    }
    if may_need_much_memory(&command) {
        memory_guard::start(context)?;
    }
    let on_host = logs_read_by(&command)
        .and_then(|logs| forward::offline_command(context, &logs, typed, reports_history(&command)).transpose());
    on_host.unwrap_or_else(|| dispatch(context, command))
}

enum Parsed {
    /// `translation`: the line that is run, if the user has typed the words of another tool.
    Run { cli: Box<Cli>, line: Line, translation: Option<TypedLine> },
    /// Help or the version.
    Show { text: String, exit: Exit },
}

fn parse(typed: &[OsString], environment: &Environment) -> Result<Parsed, Failure> {
    use clap::error::ErrorKind;
    match parse_words(typed) {
        Ok((mut cli, line)) => {
            cli.global = environment.complete(cli.global)?;
            Ok(Parsed::Run { cli: Box::new(cli), line, translation: None })
        }
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                let exit = if error.kind() == ErrorKind::DisplayHelp { Exit::Done } else { Exit::Usage };
                // Only help needs its layout, which takes time to build.
                let layout =
                    if typed.iter().any(|word| word == "--help") { help::shown() } else { help::with_first_screen() };
                let error = layout.try_get_matches_from(typed).err().unwrap_or(error);
                Ok(Parsed::Show { text: help::text(&error.render()), exit })
            }
            ErrorKind::DisplayVersion => {
                Ok(Parsed::Show { text: format!("raftctl {}", Build::own()), exit: Exit::Done })
            }
            _ => match usage::help_wanted(&error, typed) {
                Some(wanted) => parse(&wanted, environment),
                None => parse_habit(&error, typed, environment),
            },
        },
    }
}

fn parse_words(words: &[OsString]) -> Result<(Cli, Line), clap::Error> {
    // Help and errors may name other commands, so they come from the whole definition.
    let accepted = words.get(1).and_then(|name| parser_of(name)?.try_get_matches_from(words).ok());
    let matches = accepted.map_or_else(|| help::command().try_get_matches_from(words), Ok)?;
    Ok((Cli::from_arg_matches(&matches)?, Line { words: words.to_vec(), matches }))
}

/// Parses a refused line again, in case it has the words of another tool.
fn parse_habit(error: &clap::Error, typed: &[OsString], environment: &Environment) -> Result<Parsed, Failure> {
    let words: Option<Vec<String>> = typed.iter().skip(1).map(|word| Some(word.to_str()?.to_owned())).collect();
    // Keys may be any bytes, and a translation must not change them.
    let Some(line) = words.map(TypedLine) else { return Err(usage::usage_failure(error, typed)) };
    let (own, refusal) = habits::translated(line.clone());
    let program_with = |line: &TypedLine| -> Vec<OsString> {
        typed.iter().take(1).cloned().chain(line.0.iter().map(OsString::from)).collect()
    };
    let refuse = |error: &clap::Error, refused: TypedLine| match surroundings::for_advice(&line, refused, environment) {
        Ok(refused) => usage::usage_failure(error, &program_with(&refused)),
        Err(failure) => failure,
    };
    // What looks like an option of another tool may be a value.
    if own == line || refusal.is_some() && usage::value_advice(&line.split_selection().0).is_some() {
        return Err(refuse(error, line.clone()));
    }
    let own = if refusal.is_none() { surroundings::aimed(&line, own, environment)? } else { own };
    let words = program_with(&own);
    match parse_words(&words) {
        Ok((mut cli, line)) => {
            cli.global = environment.complete(cli.global)?;
            Ok(Parsed::Run { cli: Box::new(cli), line, translation: Some(own) })
        }
        Err(error) if error.kind() == clap::error::ErrorKind::DisplayHelp => parse(&words, environment),
        Err(error) => Err(refuse(&error, own)),
    }
}

fn context_without_command(typed: &[OsString], environment: Environment) -> Context {
    Context::advising(output_options(typed, &environment), environment, Lines::new(definition, Invocation::default))
}

/// Reads format and colour from a line that cannot be parsed, so that its error is printed as the user wants.
fn output_options(typed: &[OsString], environment: &Environment) -> GlobalArguments {
    let words: Vec<&str> =
        typed.iter().skip(1).map_while(|word| word.to_str()).take_while(|word| *word != "--").collect();
    let value = |names: &[&str]| {
        words.iter().enumerate().find_map(|(at, word)| {
            names.iter().find_map(|name| match word.strip_prefix(name)? {
                "" => words.get(at + 1).copied(),
                joined if name.starts_with("--") => joined.strip_prefix('='),
                joined => Some(joined.trim_start_matches('=')),
            })
        })
    };
    let output = value(&["--output", "-o"]).or(environment.output.as_deref());
    let color = value(&["--color"]).or(environment.color.as_deref());
    GlobalArguments {
        output: output.and_then(|text| OutputFormat::from_str(text, false).ok()),
        color: color.and_then(|text| ColorWhen::from_str(text, false).ok()),
        ..GlobalArguments::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_does_not_parse_still_chooses_its_format() {
        let format = |line: &str| {
            let typed: Vec<OsString> = line.split(' ').map(OsString::from).collect();
            output_options(&typed, &Environment::default()).output
        };
        assert_eq!(format("raftctl nonsense -o json"), Some(OutputFormat::Json));
        assert_eq!(format("raftctl -ojson nonsense"), Some(OutputFormat::Json));
        assert_eq!(format("raftctl --output=yaml nonsense"), Some(OutputFormat::Yaml));
        assert_eq!(format("raftctl put k -- -o json"), None);
    }
}
