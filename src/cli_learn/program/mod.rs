//! `raftctl program`: helps to write a program for `raftctl call`.

mod check;
mod copy;
mod difference;
mod search;
mod situation;
mod times;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::processes::program_examples::Example;
use raftctl_diagnostic::{Code, Exit, Failure};

/// Check your own program before nodes run it
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Test"), add = facts::chooses_no_cluster())]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl program check --calls calls.jsonl -- python3 bank.py")]
pub enum Command {
    /// Check that copies of a program stay identical
    Check(check::Args),
    /// Answer lines on stdin with a program that is built into this binary
    #[command(hide = true, after_help = "Examples:\n  raftctl program serve tickets")]
    Serve {
        /// A program for lessons, instead of the user's
        example: Option<Example>,
    },
}

pub fn run(context: &Context, command: &Command) -> Result<Exit, Failure> {
    match command {
        Command::Check(arguments) => check::run(context, arguments),
        Command::Serve { example } => serve(context, *example),
    }
}

fn serve(context: &Context, example: Option<Example>) -> Result<Exit, Failure> {
    let program = example.map(Example::program).or_else(|| context.program.clone());
    let program = program.ok_or_else(|| {
        Failure::new(Code::Usage, "no program is built into this binary")
            .fix("docs/develop/programs.md shows how to build a Rust program into it")
    })?;
    // The user may end the program at any time, so an error is no failure here.
    let _ = program.serve(&mut std::io::stdin(), &mut std::io::stdout());
    Ok(Exit::Done)
}
