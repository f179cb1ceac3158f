//! Writes documents as JSON or YAML while their parts are made, so that a long list is never in memory as a whole.

use std::io::{self, Write};

use raftctl_kv::codec::text::json::in_one_line;
use serde::{Serialize, Serializer};

use crate::text::yaml::write_yaml;

/// Number of bytes of JSON that are gathered before they are passed on.
const CHUNK_BYTES: usize = 64 * 1024;

/// Number of bytes that hold most documents of a stream.
const LINE_BYTES_USUAL: usize = 256;

#[derive(Clone, Copy, Debug)]
pub enum Syntax {
    IndentedJson,
    JsonLine,
    Yaml,
    /// YAML after `---`.
    YamlInStream,
}

/// A list in a document, whose items are made while they are written.
pub struct LazyList<F>(pub F);

impl<I: Iterator<Item: Serialize>, F: Fn() -> I> Serialize for LazyList<F> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0())
    }
}

/// Writes a document and a line end.
///
/// # Errors
/// `out` has failed.
pub fn write_document(out: &mut dyn Write, syntax: Syntax, value: &dyn erased_serde::Serialize) -> io::Result<()> {
    match syntax {
        Syntax::IndentedJson => write_json(out, |json| serde_json::to_writer_pretty(json, value)),
        Syntax::JsonLine => write_json(out, |json| serde_json::to_writer(json, value)),
        Syntax::Yaml => write_yaml(out, value),
        Syntax::YamlInStream => out.write_all(b"---\n").and_then(|()| write_yaml(out, value)),
    }
}

fn write_json(out: &mut dyn Write, write: impl FnOnce(&mut Json<'_>) -> serde_json::Result<()>) -> io::Result<()> {
    let mut json = Json { out, chunk: Vec::with_capacity(LINE_BYTES_USUAL) };
    write(&mut json)?;
    json.chunk.push(b'\n');
    json.flush()
}

/// Gathers the small writes of `serde_json`, so that they are searched for line ends together.
struct Json<'a> {
    out: &'a mut dyn Write,
    /// Whole characters, as each write of `serde_json` has.
    chunk: Vec<u8>,
}

impl Write for Json<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_all(bytes).map(|()| bytes.len())
    }

    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.chunk.extend_from_slice(bytes);
        if self.chunk.len() < CHUNK_BYTES { Ok(()) } else { self.flush() }
    }

    /// Passes the chunk on. The caller decides when `out` is flushed.
    fn flush(&mut self) -> io::Result<()> {
        self.out.write_all(in_one_line(std::str::from_utf8(&self.chunk).expect("JSON is text")).as_bytes())?;
        self.chunk.clear();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::terminal::output::object;

    /// A pipe whose reader goes away after this many bytes.
    struct Pipe(usize);

    impl Write for Pipe {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0 = self.0.checked_sub(bytes.len()).ok_or(io::ErrorKind::BrokenPipe)?;
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_list_is_written_while_it_is_made_and_ends_with_its_reader() {
        for syntax in [Syntax::IndentedJson, Syntax::JsonLine, Syntax::Yaml, Syntax::YamlInStream] {
            let made = Cell::new(0);
            let items = LazyList(|| (0..1_000_000).map(|_| format!("{:0100}", made.replace(made.get() + 1))));
            let error = write_document(&mut Pipe(100_000), syntax, &object! { items }).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::BrokenPipe, "{syntax:?}");
            assert!(made.get() < 2_000, "{syntax:?}: {}", made.get());
        }
    }

    #[test]
    fn chunks_change_nothing_in_json() {
        let items = vec!["ü\u{2028}値\n"; CHUNK_BYTES / 4];
        let mut out = Vec::new();
        write_document(&mut out, Syntax::IndentedJson, &LazyList(|| items.iter())).unwrap();
        let whole = in_one_line(serde_json::to_string_pretty(&items).unwrap()) + "\n";
        assert!(out == whole.as_bytes());
    }
}
