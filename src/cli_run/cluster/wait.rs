//! The option `--wait` of commands that start nodes. It has the same states and exit codes as `status --wait`.

use std::ffi::OsStr;

use clap::ValueEnum as _;
use clap::builder::{EnumValueParser, PossibleValue, TypedValueParser};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::connection::status_report as status;
use raftctl_cli_shared::connection::status_report::WaitFor;
use raftctl_cli_shared::targets::selection::LocalCluster;
use raftctl_diagnostic::Failure;

#[derive(Clone, Debug, Default, clap::Args)]
pub struct WaitArgs {
    /// Wait for this state until --timeout, and exit with 5 if it is not reached [default: healthy]
    #[arg(long, value_name = "STATE", num_args = 0..=1, default_missing_value = "healthy", value_parser = WordParser)]
    pub wait: Option<Word>,
}

/// The value of `--wait`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Word {
    State(WaitFor),
    /// The name of a node, as in `start --wait n2`: `--wait` has no value then.
    Node(String),
}

#[derive(Clone, Copy, Debug)]
struct WordParser;

impl TypedValueParser for WordParser {
    type Value = Word;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<Word, clap::Error> {
        let state = EnumValueParser::<WaitFor>::new().parse_ref(command, argument, value);
        state.map(Word::State).or_else(|error| match value.to_str().map(node_name) {
            Some(Ok(name)) => Ok(Word::Node(name)),
            _ => Err(error),
        })
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(WaitFor::value_variants().iter().filter_map(WaitFor::to_possible_value)))
    }
}

impl WaitArgs {
    /// The state to wait for, if any. If the value is the name of a node, adds it to `nodes`.
    pub(super) fn state(self, nodes: &mut Vec<String>) -> Option<WaitFor> {
        match self.wait? {
            Word::State(state) => Some(state),
            Word::Node(name) => {
                nodes.insert(0, name);
                Some(WaitFor::Healthy)
            }
        }
    }
}

/// Waits for the state, if there is one.
///
/// # Errors
/// The cluster did not reach the state in time.
pub(super) fn wait(context: &Context, cluster: &LocalCluster, state: Option<WaitFor>) -> Result<(), Failure> {
    let Some(state) = state else { return Ok(()) };
    status::wait_for_state(context, cluster, state)?;
    context.printer.note(format_args!("{}: is {}", cluster.name, state.word()));
    Ok(())
}
