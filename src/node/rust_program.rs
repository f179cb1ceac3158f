//! Programs of users in Rust: the trait that they implement, and the loop that gives them their calls.
//!
//! A program that is part of the binary reads the same lines as one in a process of its own, so a node treats both
//! alike.

use std::fmt;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Write};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

/// Size at which the waiting answers are written.
const BATCH_BYTES_MAX: usize = 256 << 10;

/// Longest time for which answers wait for further ones, so that a slow program does not delay earlier callers.
const BATCH_TIME_MAX: Duration = Duration::from_millis(1);

/// Error for a request that is JSON but no `Value`.
const UNREADABLE: &str =
    "the request has a number that is too large, half a character such as \"\\ud800\", or more than 127 levels";

/// Why a program cannot do what a request says. Callers get the text.
pub type Error = Box<dyn std::error::Error + Send + Sync>;

/// A program of which raftctl keeps a copy on each node.
///
/// The copies stay equal only if `apply` has the same effect everywhere: it takes the time and random numbers from the
/// [`Call`], and nothing from the machine. `raftctl program check` finds out whether that is so.
///
/// After a panic, the node starts the program again: the program loads the state that it saved last, and gets the calls
/// since. With `panic = "abort"` the whole node ends instead.
pub trait Program {
    /// Changes the state, and answers. An error is an ordinary answer, and takes effect on each node, too.
    ///
    /// # Errors
    /// Those of the program.
    fn apply(&mut self, call: Call) -> Result<Value, Error>;

    /// Answers without changing the state. Only one node gets the request.
    ///
    /// # Errors
    /// Those of the program.
    fn read(&self, request: Value) -> Result<Value, Error>;

    /// Returns the complete state, for snapshots, backups and nodes that join.
    ///
    /// # Errors
    /// The program cannot save its state. Then each node keeps all calls.
    fn save(&self) -> Result<Vec<u8>, Error>;

    /// Replaces the state of a new program by one that `save` has returned, perhaps on another node or in an earlier
    /// version of the program.
    ///
    /// # Errors
    /// The program does not understand that state. After a few attempts, the node takes over the state of another copy.
    fn load(&mut self, saved: &[u8]) -> Result<(), Error>;

    /// The oldest and the newest version of calls that this program understands.
    ///
    /// A newer program may treat some calls differently. While the nodes restart with the new program, old and new
    /// copies get the same calls. So [`Call::version`] says which version counts: the newest that all copies
    /// understand.
    fn versions(&self) -> RangeInclusive<u32> {
        1..=1
    }
}

/// A call, the same on every node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Call {
    /// What the caller asks for.
    pub request: Value,
    /// Index of the log entry that holds the call. Each call has a higher one.
    pub index: u64,
    /// The time, in milliseconds since 1970. It never goes back.
    pub time_ms: u64,
    /// Seed for random numbers.
    pub seed: u64,
    /// The version that says what the call means. It is 1 until all copies understand a newer one, and never goes back.
    pub version: u32,
}

impl Call {
    /// A call for tests of a program: index, time and seed are zero until they are set, and the version is 1.
    pub fn new(request: Value) -> Call {
        Call { request, index: 0, time_ms: 0, seed: 0, version: 1 }
    }
}

/// A program that is part of this binary, and can be started any number of times.
#[derive(Clone)]
pub struct LinkedProgram(Arc<Serve>);

type Serve = dyn Fn(&mut dyn Read, &mut dyn Write) -> io::Result<()> + Send + Sync;

impl fmt::Debug for LinkedProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LinkedProgram")
    }
}

impl LinkedProgram {
    /// `begin` creates the program with an empty state.
    pub fn new<P: Program>(begin: impl Fn() -> P + Send + Sync + 'static) -> LinkedProgram {
        LinkedProgram(Arc::new(move |input, output| serve(&mut begin(), input, output)))
    }

    /// Starts the program, and answers lines until the input ends.
    ///
    /// # Errors
    /// The input cannot be read, or the output cannot be written.
    pub fn serve(&self, input: &mut dyn Read, output: &mut dyn Write) -> io::Result<()> {
        (self.0)(input, output)
    }
}

/// One of the lines that `docs/develop/programs.md` describes.
#[derive(Deserialize)]
struct Line<'a> {
    #[serde(borrow)]
    id: &'a RawValue,
    /// Parsed separately, so that a request that is no `Value` gets an error and does not end the program.
    #[serde(borrow, default, deserialize_with = "some_if_present")]
    call: Option<&'a RawValue>,
    #[serde(borrow, default, deserialize_with = "some_if_present")]
    read: Option<&'a RawValue>,
    save: Option<PathBuf>,
    load: Option<PathBuf>,
    #[serde(default)]
    time: u64,
    #[serde(default)]
    seed: u64,
    version: Option<u32>,
}

#[derive(Serialize)]
struct AnswerLine<'a> {
    id: &'a RawValue,
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// Deserializes a field that is none only if it is missing: `null` is a value here.
pub(crate) fn some_if_present<'a, T: Deserialize<'a>, D: Deserializer<'a>>(json: D) -> Result<Option<T>, D::Error> {
    Deserialize::deserialize(json).map(Some)
}

/// Answers that are written together.
struct Answers<'a> {
    waiting: Vec<u8>,
    sent_at: Instant,
    output: &'a mut dyn Write,
}

impl Answers<'_> {
    fn send(&mut self) -> io::Result<()> {
        self.output.write_all(&self.waiting)?;
        self.waiting.clear();
        self.sent_at = Instant::now();
        self.output.flush()
    }

    fn are_due(&self) -> bool {
        self.waiting.len() >= BATCH_BYTES_MAX || self.sent_at.elapsed() >= BATCH_TIME_MAX
    }
}

impl Drop for Answers<'_> {
    /// Also sends the answers from before a panic: they are valid, and show at which call the program panicked.
    fn drop(&mut self) {
        let _ = self.send();
    }
}

fn serve(program: &mut dyn Program, input: &mut dyn Read, output: &mut dyn Write) -> io::Result<()> {
    let mut input = BufReader::with_capacity(64 << 10, input);
    let (mut line, mut answers) = (Vec::new(), Answers { waiting: Vec::new(), sent_at: Instant::now(), output });
    let versions = program.versions();
    if versions != (1..=1) {
        writeln!(answers.waiting, "{{\"versions\":[{},{}]}}", versions.start(), versions.end())?;
        answers.send()?;
    }
    while input.read_until(b'\n', &mut line)? > 0 {
        let text = str::from_utf8(&line).map_err(|error| io::Error::new(ErrorKind::InvalidData, error))?;
        let parsed: Line<'_> = serde_json::from_str(text)?;
        let id = parsed.id;
        let (answer, error) = match answer(program, parsed) {
            Ok(answer) => (Some(answer), None),
            Err(error) => (None, Some(error.to_string())),
        };
        serde_json::to_writer(&mut answers.waiting, &AnswerLine { id, answer, error })?;
        answers.waiting.push(b'\n');
        line.clear();
        // Answers wait only if there are further lines already.
        if input.buffer().is_empty() || answers.are_due() {
            answers.send()?;
        }
    }
    Ok(())
}

fn answer(program: &mut dyn Program, line: Line<'_>) -> Result<Value, Error> {
    match line {
        Line { call: Some(request), id, time, seed, version, .. } => {
            let index = id.get().parse().unwrap_or_default();
            let request = value_of(request)?;
            program.apply(Call { request, index, time_ms: time, seed, version: version.unwrap_or(1) })
        }
        Line { read: Some(request), .. } => program.read(value_of(request)?),
        Line { save: Some(path), .. } => {
            std::fs::write(path, program.save()?)?;
            Ok(Value::Null)
        }
        Line { load: Some(path), .. } => {
            program.load(&std::fs::read(path)?)?;
            Ok(Value::Null)
        }
        _ => Err("this line is neither a call nor a read, and neither saves nor loads".into()),
    }
}

/// The request as a value. The error is an answer, which must be the same on every node, so it does not depend on the
/// version of the parser.
fn value_of(request: &RawValue) -> Result<Value, Error> {
    serde_json::from_str(request.get()).map_err(|_| UNREADABLE.into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[derive(Default)]
    struct Sum(i64);

    impl Program for Sum {
        fn apply(&mut self, call: Call) -> Result<Value, Error> {
            self.0 += call.request.as_i64().ok_or("only numbers can be added")?;
            Ok(json!([self.0, call.index, call.time_ms, call.seed]))
        }

        fn read(&self, request: Value) -> Result<Value, Error> {
            Ok(json!({"sum": self.0, "asked": request}))
        }

        fn save(&self) -> Result<Vec<u8>, Error> {
            Ok(self.0.to_string().into_bytes())
        }

        fn load(&mut self, saved: &[u8]) -> Result<(), Error> {
            self.0 = str::from_utf8(saved)?.parse()?;
            Ok(())
        }
    }

    fn answers(lines: &str) -> String {
        let mut printed = Vec::new();
        LinkedProgram::new(Sum::default).serve(&mut lines.as_bytes(), &mut printed).expect("the lines are complete");
        String::from_utf8(printed).expect("it is text")
    }

    #[test]
    fn each_line_is_answered_in_its_order() {
        let printed = answers(
            "{\"id\":7,\"call\":2,\"time\":5,\"seed\":9}\n{\"id\":8,\"call\":null,\"time\":6,\"seed\":1}\n\
             {\"id\":\"r1\",\"read\":null,\"time\":6}\n{\"id\":\"x\"}\n",
        );
        assert_eq!(
            printed.lines().collect::<Vec<_>>(),
            [
                r#"{"id":7,"answer":[2,7,5,9]}"#,
                r#"{"id":8,"error":"only numbers can be added"}"#,
                r#"{"id":"r1","answer":{"asked":null,"sum":2}}"#,
                r#"{"id":"x","error":"this line is neither a call nor a read, and neither saves nor loads"}"#,
            ]
        );
    }

    #[test]
    fn a_request_that_is_json_but_no_value_gets_an_error_and_the_next_one_an_answer() {
        let deep = format!("{}{}", "[".repeat(130), "]".repeat(130));
        for odd in ["1e999", "\"\\ud800\"", &deep] {
            let printed = answers(&format!(
                "{{\"id\":1,\"call\":{odd}}}\n{{\"id\":\"r1\",\"read\":{odd}}}\n{{\"id\":2,\"call\":1}}\n"
            ));
            let error = json!(UNREADABLE);
            let expected = format!(
                "{{\"id\":1,\"error\":{error}}}\n{{\"id\":\"r1\",\"error\":{error}}}\n{{\"id\":2,\"answer\":[1,2,0,0]}}\n"
            );
            assert_eq!(printed, expected, "{odd}");
        }
    }

    struct Newer;

    impl Program for Newer {
        fn apply(&mut self, call: Call) -> Result<Value, Error> {
            Ok(call.version.into())
        }

        fn read(&self, _request: Value) -> Result<Value, Error> {
            Ok(Value::Null)
        }

        fn save(&self) -> Result<Vec<u8>, Error> {
            Ok(Vec::new())
        }

        fn load(&mut self, _saved: &[u8]) -> Result<(), Error> {
            Ok(())
        }

        fn versions(&self) -> RangeInclusive<u32> {
            1..=3
        }
    }

    #[test]
    fn a_program_first_reports_which_versions_of_calls_it_understands() {
        let mut printed = Vec::new();
        let lines = "{\"id\":1,\"call\":0}\n{\"id\":2,\"call\":0,\"version\":3}\n";
        LinkedProgram::new(|| Newer).serve(&mut lines.as_bytes(), &mut printed).expect("the lines are complete");
        let printed = String::from_utf8(printed).expect("it is text");
        assert_eq!(printed, "{\"versions\":[1,3]}\n{\"id\":1,\"answer\":1}\n{\"id\":2,\"answer\":3}\n");
    }

    #[test]
    fn saved_state_can_be_loaded() {
        let dir = tempfile::tempdir().expect("there is room");
        let path = dir.path().join("state");
        let path = path.display();
        answers(&format!("{{\"id\":1,\"call\":41}}\n{{\"id\":\"s\",\"save\":\"{path}\"}}\n"));
        let printed = answers(&format!("{{\"id\":\"l\",\"load\":\"{path}\"}}\n{{\"id\":2,\"call\":1}}\n"));
        assert_eq!(printed, "{\"id\":\"l\",\"answer\":null}\n{\"id\":2,\"answer\":[42,2,0,0]}\n");
    }
}
