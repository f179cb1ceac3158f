//! Records the lines that the nodes read and print in a run.

use serde_json::Value;

use crate::{Plan, Programs, Report, Take, run};

/// Maximum size of the lines of a trace. Beyond it, only the last turn is kept.
const TRACE_BYTES_MAX: usize = 16 << 20;

/// Size of the output of one turn beyond which no further lines are kept.
const TURN_BYTES_MAX: usize = 2 << 20;

/// One input of a node, and the lines that it printed for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Turn {
    pub node: usize,
    pub input: String,
    /// Each line ends with a line break.
    pub output: String,
}

impl Turn {
    pub fn new(node: usize, input: &str) -> Turn {
        Turn { node, input: input.to_owned(), output: String::new() }
    }

    /// Adds a line that the node has printed.
    pub fn push(&mut self, line: &str) {
        if self.output.len() < TURN_BYTES_MAX {
            self.output.push_str(line);
            self.output.push('\n');
        }
    }

    pub fn time_ms(&self) -> u64 {
        json(&self.input)["time"].as_u64().unwrap_or_default()
    }

    /// Whether the outputs are equal, apart from the order of fields.
    pub(super) fn means_the_same(&self, other: &Turn) -> bool {
        self.output == other.output || self.output.lines().map(json).eq(other.output.lines().map(json))
    }
}

/// Null for a line that is not JSON.
fn json(line: &str) -> Value {
    serde_json::from_str(line).unwrap_or_default()
}

/// The turns of one run.
#[derive(Debug, Default)]
pub struct Trace {
    turns: Vec<Turn>,
    bytes: usize,
    /// The newest of the turns that did not fit.
    overflow: Option<Turn>,
}

impl Trace {
    /// Runs a plan, and returns its trace with its outcome.
    pub fn record<P: Programs>(programs: &mut P, plan: &Plan) -> (Trace, Result<Report, P::Fault>) {
        let mut recorder = Recorder { programs, trace: Trace::default() };
        let outcome = run(&mut recorder, plan, false);
        (recorder.trace, outcome)
    }

    pub(super) fn push(&mut self, turn: Turn) {
        self.bytes = self.bytes.saturating_add(turn.input.len() + turn.output.len());
        if self.is_complete() {
            self.turns.push(turn);
        } else {
            self.overflow = Some(turn);
        }
    }

    /// The turns from the start of the run, without gaps.
    pub(super) fn turns(&self) -> &[Turn] {
        &self.turns
    }

    pub(super) fn is_complete(&self) -> bool {
        self.bytes <= TRACE_BYTES_MAX
    }

    pub(super) fn last(&self) -> Option<&Turn> {
        self.overflow.as_ref().or(self.turns.last())
    }
}

struct Recorder<'a, P> {
    programs: &'a mut P,
    trace: Trace,
}

impl<P: Programs> Programs for Recorder<'_, P> {
    type Fault = P::Fault;

    fn begin(&mut self, node: usize) {
        self.programs.begin(node);
    }

    fn ask(&mut self, node: usize, line: &str, take: Take<'_>) -> Result<(), P::Fault> {
        let mut turn = Turn::new(node, line);
        let outcome = self.programs.ask(node, line, &mut |printed| {
            turn.push(printed);
            take(printed)
        });
        self.trace.push(turn);
        outcome
    }
}
