//! The context of a command: its global options, the environment, and the printer.

use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use raftctl_node::rust_program::LinkedProgram;

use crate::base::arguments::{Environment, GlobalArguments};
use crate::base::invocation::Invocation;
use crate::terminal::lines::Lines;
use crate::terminal::output::Printer;

/// The context of a command.
pub struct Context {
    pub global: GlobalArguments,
    pub environment: Environment,
    pub printer: Printer,
    /// The user's program, if it is linked into this binary.
    pub program: Option<LinkedProgram>,
    /// The cluster that was selected without being named, and how. The command keeps it while others start or stop.
    pub chosen: Arc<OnceLock<(String, How)>>,
}

/// Why a cluster was selected; messages show it in parentheses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum How {
    Flag,
    Environment,
    Used,
    OnlyRunning,
    OnlyOne,
}

impl Context {
    /// A context whose advice knows no commands, for completions and tests.
    pub fn new(global: GlobalArguments, environment: Environment) -> Context {
        static NO_COMMANDS: LazyLock<clap::Command> = LazyLock::new(|| clap::Command::new("raftctl"));
        Context::advising(global, environment, Lines::new(|| &NO_COMMANDS, Invocation::default))
    }

    /// A context with these options, whose advice refers neither to the user's command nor to its cluster.
    #[must_use]
    pub fn detached(&self, global: GlobalArguments) -> Context {
        Context::advising(global, self.environment.clone(), self.printer.lines().detached())
    }

    /// The same context with other options. Both give advice about the same cluster.
    #[must_use]
    pub fn with(&self, global: GlobalArguments) -> Context {
        let context = Context::advising(global, self.environment.clone(), self.printer.lines().clone());
        Context { program: self.program.clone(), chosen: Arc::clone(&self.chosen), ..context }
    }

    pub fn advising(global: GlobalArguments, environment: Environment, lines: Lines) -> Context {
        let printer = Printer::new(
            global.output.unwrap_or_default(),
            global.color.unwrap_or_default(),
            global.quiet,
            global.verbose,
            lines,
        );
        Context { global, environment, printer, program: None, chosen: Arc::default() }
    }

    /// The value of `--timeout`, or else the command's default.
    pub fn timeout_or(&self, default: Duration) -> Duration {
        self.global.timeout.unwrap_or(default)
    }
}
