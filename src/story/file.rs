//! Reads and writes the file of a story, and finds the state of each node at any time.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::codec::text::json::fault_in_line;

use crate::record::{Header, Record, What};
use crate::state::State;
use crate::{LINE_BYTES_MAX, NODES_MAX, RECORDS_MAX, SCHEMA, STORY_BYTES_MAX};

/// A story whose lines were all checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Story {
    pub header: Header,
    pub(crate) lines: Vec<Line>,
}

/// A record as a line of its file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    pub at_us: u64,
    text: Box<str>,
    /// Whether this is the first of several lines that together have the complete state of every node. Only `Recorder`
    /// uses it. In a story that was read from a file, it is true for each of these lines.
    pub is_start: bool,
}

/// Why a text is no story. Lines count from 1.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoryFault {
    #[error("its first line is not the header of a story, with the schema {SCHEMA}")]
    NoStory,
    #[error("line 1 is not the header of a story: {reason}")]
    Header { reason: String },
    #[error("it has the format {schema}, and this version reads {SCHEMA}")]
    Newer { schema: String },
    #[error("it has {bytes} bytes; the maximum is {STORY_BYTES_MAX}")]
    TooLong { bytes: usize },
    #[error("it has more than {RECORDS_MAX} records")]
    TooMany,
    #[error("it names more than {NODES_MAX} nodes")]
    TooManyNodes,
    #[error("line {line} has {bytes} bytes; the maximum is {LINE_BYTES_MAX}")]
    LongLine { line: usize, bytes: usize },
    #[error("line {line} is not a record: {reason}")]
    Record { line: usize, reason: String },
}

impl Line {
    /// Returns none if the line would be too long.
    pub(crate) fn of(record: &Record, is_start: bool) -> Option<Line> {
        record.line().map(|text| Line { at_us: record.at_us, text, is_start })
    }

    pub(crate) fn record(&self) -> Record {
        serde_json::from_str(&self.text).expect("every line was written or checked as a record")
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// Length in the file, with the line feed.
    pub(crate) fn bytes(&self) -> usize {
        self.text.len() + 1
    }
}

impl Story {
    /// Reads the text of a file. Kinds of records that this version does not know are left out, and so is a last line
    /// that ends in the middle, as a recording that was killed leaves it.
    ///
    /// # Errors
    /// The text is no story, has a newer format, or exceeds a limit.
    pub fn read(text: &str) -> Result<Story, StoryFault> {
        if text.len() > STORY_BYTES_MAX {
            return Err(StoryFault::TooLong { bytes: text.len() });
        }
        let mut lines = text.split_inclusive('\n').enumerate();
        let header = header(lines.next().map_or("", |(_, line)| line))?;
        let mut story = Story { header, lines: Vec::new() };
        let mut nodes: BTreeSet<String> = story.header.nodes.iter().cloned().collect();
        let mut now_us = 0;
        for (number, line) in lines.filter(|(_, line)| !line.trim().is_empty()) {
            if line.len() > LINE_BYTES_MAX + 1 {
                return Err(StoryFault::LongLine { line: number + 1, bytes: line.len() });
            }
            let mut record: Record = match serde_json::from_str(line) {
                Ok(record) => record,
                Err(_) if !line.ends_with('\n') => break,
                Err(_) => {
                    let reason = fault_in_line::<Record>(line, Some("is"));
                    return Err(StoryFault::Record { line: number + 1, reason });
                }
            };
            if record.what == What::Unknown {
                continue;
            }
            now_us = record.at_us.max(now_us);
            record.at_us = now_us;
            if let Some(node) = record.what.node().filter(|node| !nodes.contains(*node)) {
                story.header.nodes.push(node.to_owned());
                nodes.insert(node.to_owned());
            }
            if nodes.len() > NODES_MAX {
                return Err(StoryFault::TooManyNodes);
            }
            if story.lines.len() == RECORDS_MAX {
                return Err(StoryFault::TooMany);
            }
            let is_start = matches!(&record.what, What::State(state) if state.all);
            story.lines.extend(Line::of(&record, is_start));
        }
        Ok(story)
    }

    /// Each record as one line of JSON.
    pub fn lines(&self) -> impl ExactSizeIterator<Item = &str> {
        self.lines.iter().map(|line| &*line.text)
    }

    /// The line at this place in `lines`.
    pub fn line(&self, place: usize) -> Option<&str> {
        self.lines.get(place).map(|line| &*line.text)
    }

    pub fn records(&self) -> impl ExactSizeIterator<Item = Record> {
        self.lines.iter().map(Line::record)
    }

    /// The state of every node after all events up to that time.
    pub fn states_at(&self, at_us: u64) -> BTreeMap<String, State> {
        let end = self.lines.partition_point(|line| line.at_us <= at_us);
        // Goes back until the complete state of each node was found, or to the beginning.
        let mut begin = end;
        let mut complete = BTreeSet::new();
        while begin > 0 && complete.len() < self.header.nodes.len() {
            begin -= 1;
            if let What::State(state) = self.lines[begin].record().what
                && state.all
            {
                complete.insert(state.node);
            }
        }
        let mut states: BTreeMap<String, State> = BTreeMap::new();
        for line in &self.lines[begin..end] {
            if let What::State(changes) = line.record().what {
                let state = states.entry(changes.node.clone()).or_default();
                state.node.clone_from(&changes.node);
                state.take(changes);
            }
        }
        states
    }
}

fn header(line: &str) -> Result<Header, StoryFault> {
    #[derive(serde::Deserialize)]
    struct Any {
        schema: String,
    }
    let schema = match serde_json::from_str::<Any>(line) {
        Ok(any) => any.schema,
        Err(_) if !line.trim_start().starts_with('{') => return Err(StoryFault::NoStory),
        Err(_) => return Err(StoryFault::Header { reason: fault_in_line::<Any>(line, None) }),
    };
    match schema.strip_prefix("raftctl.story/") {
        None => Err(StoryFault::NoStory),
        Some(_) if schema != SCHEMA => Err(StoryFault::Newer { schema }),
        Some(_) => {
            serde_json::from_str(line).map_err(|_| StoryFault::Header { reason: fault_in_line::<Header>(line, None) })
        }
    }
}

/// The text of its file.
impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", serde_json::to_string(&self.header).map_err(|_| fmt::Error)?)?;
        self.lines().try_for_each(|line| writeln!(f, "{line}"))
    }
}

#[cfg(test)]
mod tests {
    use super::super::Recorder;
    use super::*;

    /// n1 changes its term with every record, n2 only once.
    fn story(records: u64) -> Story {
        let mut recorder = Recorder::new(Header::new("Terms", "simulation", "us"));
        recorder.header.nodes = vec!["n1".into(), "n2".into()];
        recorder.look(0, State { vote: Some("n1".into()), ..State::down("n2".into()) });
        for term in 1..records {
            recorder.look(term * 10, State { term: Some(term), ..State::down("n1".into()) });
        }
        recorder.finish()
    }

    #[test]
    fn a_written_story_is_read_back() {
        let story = story(1_200);
        let read = Story::read(&story.to_string()).expect("it is a story");
        assert_eq!(read.to_string(), story.to_string());
        assert_eq!(read.header, story.header);
        assert!(read.records().eq(story.records()));
    }

    #[test]
    fn any_beginning_of_a_file_is_a_story_and_plays() {
        let text = story(40).to_string();
        let first = text.find('\n').expect("a header") + 1;
        for end in first..text.len() {
            let cut = Story::read(&text[..end]).expect("the complete lines are a story");
            cut.states_at(u64::MAX);
        }
    }

    #[test]
    fn any_record_may_be_missing() {
        let text = story(30).to_string();
        for gap in 1..30 {
            let rest: Vec<&str> = text.lines().enumerate().filter(|(at, _)| *at != gap).map(|(_, line)| line).collect();
            Story::read(&rest.join("\n")).expect("a gap is no fault").states_at(100);
        }
    }

    #[test]
    fn the_state_at_any_time_follows_from_the_last_complete_one() {
        let story = story(2_000);
        assert!(story.records().filter(|record| matches!(&record.what, What::State(one) if one.all)).count() >= 6);
        for at in [0, 15, 5_000, 5_011, 12_345, 19_990] {
            let states = story.states_at(at);
            let term = states.get("n1").and_then(|state| state.term);
            assert_eq!(term, (at >= 10).then_some(at / 10), "at {at}");
            assert_eq!(states["n2"].vote.as_deref(), Some("n1"), "at {at}");
        }
    }

    #[test]
    fn the_error_of_an_invalid_story_names_the_reason() {
        let header = r#"{"schema":"raftctl.story/v1","title":"x","from":"script","clock":"us"}"#;
        let text = |lines: &str| format!("{header}\n{lines}");
        let nodes: String =
            (0..50).map(|at| format!("{{\"t\":1,\"is\":\"got\",\"n\":\"n{at}\",\"m\":\"\"}}\n")).collect();
        let long = format!("{{\"t\":1,\"is\":\"say\",\"says\":\"{}\"}}\n", "x".repeat(LINE_BYTES_MAX));
        for (text, complaint) in [
            (String::new(), "its first line is not the header of a story"),
            ("cluster 3\n".to_owned(), "its first line is not the header of a story"),
            (r#"{"schema":"raftctl.status/v1"}"#.to_owned(), "its first line is not the header of a story"),
            (r#"{"schema":"raftctl.story/v9"}"#.to_owned(), "raftctl.story/v9"),
            (r#"{"title":"x"}"#.to_owned(), "line 1 is not the header of a story: missing field `schema`"),
            (header.replace(r#","from":"script""#, ""), "line 1 is not the header of a story: missing field `from`"),
            (header.replace(r#""us""#, "1"), "line 1 is not the header of a story: `clock`: invalid type: integer `1`"),
            (
                text("{\"t\":\"1\",\"is\":\"say\",\"says\":\"a\"}\n"),
                "line 2 is not a record: `t`: invalid type: string",
            ),
            (text("{\"t\":1}\n"), "line 2 is not a record: missing field `is`"),
            (text("{\"t\":1,\"is\":\"say\",\"says\":\"a\"}\n{\n{}\n"), "line 3 is not a record"),
            (text(&nodes), "more than 36 nodes"),
            (text(&long), "line 2 has 41"),
        ] {
            let fault = Story::read(&text).expect_err(complaint).to_string();
            assert!(fault.contains(complaint), "{fault}");
        }
    }
}
