//! Calls that a new process of the user's program gets again: those after its saved state, as lines in files.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Read, Seek as _, SeekFrom, Write as _};
use std::path::PathBuf;

use raftctl_raft::Index;

use super::lines::call_of;

/// A position between two lines of these files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Place {
    file: usize,
    offset: u64,
}

/// Size of the lines that are gathered for one write.
const WAITING_BYTES_MAX: usize = 64 << 10;

/// Maximum size of the lines that wait for room on the disk.
const UNWRITTEN_BYTES_MAX: usize = 16 << 20;

/// Keeps the calls in files without names, which vanish when the node's process ends. A new file begins when the
/// program gets the request to save its state.
#[derive(Default)]
pub struct CallFiles {
    dir: PathBuf,
    files: Vec<File>,
    /// The end of the last file that is not written yet.
    waiting: Vec<u8>,
    /// The first call that is kept, and the first one of the newest file.
    first: Option<Index>,
    first_of_newest: Option<Index>,
    /// Why a call is missing in the newest file, and why one is missing in the files before it.
    problem: Option<String>,
    older_problem: Option<String>,
}

impl CallFiles {
    pub fn new(dir: PathBuf) -> CallFiles {
        CallFiles { dir, ..CallFiles::default() }
    }

    /// Drops all calls.
    pub fn clear(&mut self) {
        *self = CallFiles::new(self.dir.clone());
    }

    /// Begins a new file for the calls after the state that the program is saving.
    pub fn begin_file(&mut self) -> Result<(), String> {
        self.write().map_err(|error| self.describe(&error))?;
        // If that fails because the disk is full, there is one file more for now.
        let _ = self.join_newest();
        self.add_file().map_err(|error| self.describe(&error))?;
        let problem = self.problem.take();
        (self.older_problem, self.first_of_newest) = (self.older_problem.take().or(problem), None);
        Ok(())
    }

    fn add_file(&mut self) -> io::Result<()> {
        let path = self.dir.join("calls");
        let file = File::options().read(true).append(true).create(true).open(&path)?;
        fs::remove_file(path)?;
        self.files.push(file);
        Ok(())
    }

    /// Appends the newest file to the one before it, because the last save has failed. Some programs can never save,
    /// and each attempt would use up a file descriptor of this process.
    fn join_newest(&mut self) -> io::Result<()> {
        let [.., before, newest] = &mut self.files[..] else { return Ok(()) };
        let length = before.metadata()?.len();
        newest.seek(SeekFrom::Start(0))?;
        if let Err(error) = io::copy(newest, before) {
            // Otherwise the program would get these calls twice.
            before.set_len(length)?;
            return Err(error);
        }
        self.files.pop();
        Ok(())
    }

    /// Drops the calls in all files but the newest one, because the saved state of the program covers them.
    pub fn drop_older(&mut self) {
        self.files.drain(..self.files.len().saturating_sub(1));
        (self.older_problem, self.first) = (None, self.first_of_newest);
    }

    pub fn add(&mut self, call: Index, line: &[u8]) {
        self.first.get_or_insert(call);
        self.first_of_newest.get_or_insert(call);
        if self.problem.is_some() {
            return;
        }
        self.waiting.extend_from_slice(line);
        if self.waiting.len() >= WAITING_BYTES_MAX
            && let Err(error) = self.write()
            && self.waiting.len() > UNWRITTEN_BYTES_MAX
        {
            (self.problem, self.waiting) = (Some(self.describe(&error)), Vec::new());
        }
    }

    /// After an error, the unwritten bytes wait for the next attempt.
    fn write(&mut self) -> io::Result<()> {
        while !self.waiting.is_empty() {
            match self.files.last_mut().map(|file| file.write(&self.waiting)).transpose()? {
                None => self.add_file()?,
                Some(0) => return Err(io::ErrorKind::WriteZero.into()),
                Some(written) => drop(self.waiting.drain(..written)),
            }
        }
        Ok(())
    }

    fn describe(&self, error: &io::Error) -> String {
        format!("cannot write calls to {}: {error}", self.dir.display())
    }

    /// Why some calls are missing here.
    pub fn problem(&self) -> Option<&str> {
        self.older_problem.as_deref().or(self.problem.as_deref())
    }

    pub fn first(&self) -> Option<Index> {
        self.first
    }

    /// Passes the lines from `place` on to `take`, until `take` stops. Returns the place at which to continue another
    /// time, and the value with which `take` stopped; none at the end.
    pub fn read<T>(
        &self,
        mut place: Place,
        mut take: impl FnMut(Index, &[u8]) -> AfterLine<T>,
    ) -> io::Result<(Place, Option<T>)> {
        if let Some(problem) = self.problem() {
            return Err(io::Error::other(problem.to_owned()));
        }
        let mut line = Vec::new();
        let end = self.end()?;
        while place.file <= end.file {
            let mut lines = BufReader::with_capacity(64 << 10, self.rest_of_file(place, end)?);
            let stopped = loop {
                line.clear();
                if lines.read_until(b'\n', &mut line)? == 0 {
                    break None;
                }
                match call_of(&line).map_or(AfterLine::Continue, |call| take(call, &line)) {
                    AfterLine::Continue => place.offset += line.len() as u64,
                    AfterLine::StopAfter(value) => {
                        place.offset += line.len() as u64;
                        break Some(value);
                    }
                    AfterLine::StopBefore(value) => break Some(value),
                }
            };
            if stopped.is_some() {
                return Ok((place, stopped));
            }
            place = Place { file: place.file + 1, offset: 0 };
        }
        Ok((end, None))
    }

    /// Includes the bytes that wait, so that a program can start again while the disk is full.
    fn rest_of_file(&self, place: Place, end: Place) -> io::Result<Box<dyn Read + '_>> {
        let unread = if place.file == end.file { end.offset.saturating_sub(place.offset) } else { 0 };
        let waiting = &self.waiting[self.waiting.len().saturating_sub(unread as usize)..];
        let Some(mut file) = self.files.get(place.file) else { return Ok(Box::new(waiting)) };
        file.seek(SeekFrom::Start(place.offset))?;
        Ok(Box::new(file.chain(waiting)))
    }

    /// The place of the next line to be added.
    pub fn end(&self) -> io::Result<Place> {
        let last = self.files.len().saturating_sub(1);
        let offset = self.files.last().map_or(Ok(0), |file| file.metadata().map(|metadata| metadata.len()))?;
        Ok(Place { file: last, offset: offset + self.waiting.len() as u64 })
    }
}

/// What to do after a line was passed on.
pub enum AfterLine<T> {
    Continue,
    /// Stop, and continue after this line another time.
    StopAfter(T),
    /// Stop, and continue with this line another time.
    StopBefore(T),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_read_from_any_place_over_several_files() {
        let dir = tempfile::tempdir().expect("there is room");
        let mut files = CallFiles::new(dir.path().to_path_buf());
        files.clear();
        let line = |call: u64| format!("{{\"id\":{call},\"call\":1}}\n");
        for call in 1..=6 {
            if call == 4 {
                files.begin_file().expect("there is room");
            }
            files.add(Index(call), line(call).as_bytes());
        }
        let stop_at = |last: u64| {
            move |call: Index, _: &[u8]| if call.0 == last { AfterLine::StopAfter(call) } else { AfterLine::Continue }
        };
        let (place, found) = files.read(Place::default(), stop_at(5)).expect("they are there");
        assert_eq!(found, Some(Index(5)));
        files.add(Index(7), line(7).as_bytes());
        let mut rest = Vec::new();
        let (end, _) = files
            .read(place, |call, _| -> AfterLine<()> {
                rest.push(call.0);
                AfterLine::Continue
            })
            .expect("the same");
        assert_eq!(rest, [6, 7]);
        files.drop_older();
        assert_eq!((files.first(), files.problem()), (Some(Index(4)), None));
        files.add(Index(8), line(8).as_bytes());
        let end = Place { file: 0, ..end };
        assert_eq!(files.read(end, |call, _| AfterLine::StopBefore(call)).expect("the same").1, Some(Index(8)));
    }

    #[test]
    fn a_line_is_read_whole_wherever_a_write_has_stopped() {
        let lines = b"{\"id\":1,\"call\":1}\n{\"id\":2,\"call\":1}\n";
        for written in 0..=lines.len() {
            let dir = tempfile::tempdir().expect("there is room");
            let mut files = CallFiles::new(dir.path().to_path_buf());
            files.add(Index(1), &lines[..written]);
            files.write().expect("there is room");
            files.add(Index(2), &lines[written..]);
            let next = |place| files.read(place, |_, line| AfterLine::StopAfter(line.to_vec())).expect("it is there");
            let (place, first) = next(Place::default());
            let (place, second) = next(place);
            assert_eq!([first, second, next(place).1].into_iter().flatten().collect::<Vec<_>>().concat(), lines);
        }
    }

    #[test]
    fn a_program_that_can_never_save_needs_two_open_files_at_most() {
        let dir = tempfile::tempdir().expect("there is room");
        let mut files = CallFiles::new(dir.path().to_path_buf());
        files.clear();
        for call in 1..=6 {
            files.add(Index(call), format!("{{\"id\":{call},\"call\":1}}\n").as_bytes());
            files.begin_file().expect("there is room");
            assert!(files.files.len() <= 2, "{} files are open", files.files.len());
        }
        let mut kept = Vec::new();
        let read = files.read(Place::default(), |call, _| -> AfterLine<()> {
            kept.push(call.0);
            AfterLine::Continue
        });
        read.expect("they are there");
        assert_eq!(kept, [1, 2, 3, 4, 5, 6]);
        files.add(Index(7), b"{\"id\":7,\"call\":1}\n");
        files.drop_older();
        assert_eq!((files.first(), files.problem()), (Some(Index(7)), None));
    }

    #[test]
    fn a_call_that_could_not_be_written_or_kept_is_missed_only_until_the_program_has_saved_its_state() {
        let dir = tempfile::tempdir().expect("there is room");
        let mut files = CallFiles::new(dir.path().to_path_buf());
        files.clear();
        let add = |files: &mut CallFiles, call: u64| {
            files.add(Index(call), format!("{{\"id\":{call},\"call\":1}}\n").as_bytes());
            files.read(Place::default(), |call, _| AfterLine::StopBefore(call)).map(|(_, first)| first)
        };
        fs::write(dir.path().join("empty"), "").expect("there is room");
        files.files = vec![File::open(dir.path().join("empty")).expect("it is there, but only for reading")];
        assert!(add(&mut files, 1).is_ok_and(|first| first == Some(Index(1))) && files.begin_file().is_err());
        files.add(Index(1), &vec![b' '; UNWRITTEN_BYTES_MAX]);
        assert!(files.problem().is_some());
        files.begin_file().expect("there is room");
        assert!(add(&mut files, 2).is_err(), "the program has not saved its state yet");
        files.drop_older();
        assert_eq!((add(&mut files, 3).ok(), files.first()), (Some(Some(Index(2))), Some(Index(2))));
    }
}
