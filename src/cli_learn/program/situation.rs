//! The situations in which a copy of a program must still give the same answers, and the usual cause of a difference in
//! each.

/// The cause of a difference in the last digits of numbers.
pub(super) const ROUNDED: &str =
    "floating-point numbers are rounded differently; calculate with integers, such as cents, or round the answer";

/// A situation that nodes meet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Situation {
    /// The same program once more, at another time.
    Again,
    OtherHashes,
    OtherTimeZone,
    OtherLanguage,
    OtherEnvironment,
    /// Without the files of the current directory.
    OtherFiles,
    OtherHost,
    /// Functions such as `sin` round differently on older processors.
    OtherProcessor,
    /// Many calls at a time.
    Together,
    /// This copy gets reads between the calls.
    Asked,
    /// The line of this call is longer than some libraries read. Its meaning is the same.
    LongLine {
        at: usize,
    },
    /// The copy is killed before this call. The new process gets all calls from the first one on.
    Repeated {
        before: usize,
    },
    /// The copy saves its state before this call, and a new process in another directory loads it.
    Loaded {
        before: usize,
    },
}

impl Situation {
    /// All situations for a number of calls, the simplest first. `chance` is the position of a call before which one of
    /// the copies loads a saved state.
    pub fn all(calls: usize, chance: usize) -> [Situation; 14] {
        [
            Situation::Again,
            Situation::OtherHashes,
            Situation::OtherTimeZone,
            Situation::OtherLanguage,
            Situation::OtherEnvironment,
            Situation::OtherFiles,
            Situation::OtherHost,
            Situation::OtherProcessor,
            Situation::Together,
            Situation::Asked,
            Situation::LongLine { at: calls / 2 },
            Situation::Repeated { before: calls / 2 },
            Situation::Loaded { before: calls / 2 },
            Situation::Loaded { before: chance },
        ]
    }

    /// The same situation for fewer calls.
    pub fn within(self, calls: usize) -> Situation {
        match self {
            Situation::Repeated { before } => Situation::Repeated { before: before.min(calls.saturating_sub(1)) },
            Situation::Loaded { before } => Situation::Loaded { before: before.min(calls.saturating_sub(1)) },
            Situation::LongLine { at } => Situation::LongLine { at: at.min(calls.saturating_sub(1)) },
            same => same,
        }
    }

    pub const fn what(self) -> &'static str {
        match self {
            Situation::Again => "a second copy",
            Situation::OtherHashes => "a copy whose hash maps have another order",
            Situation::OtherTimeZone => "a copy in another time zone",
            Situation::OtherLanguage => "a copy with another locale",
            Situation::OtherEnvironment => "a copy with other environment variables",
            Situation::OtherFiles => "a copy in an empty directory",
            Situation::OtherHost => "a copy on a host with another name",
            Situation::OtherProcessor => "a copy on an older CPU",
            Situation::Together => "a copy that got many calls at a time",
            Situation::Asked => "a copy that got reads between the calls, as with `call --read`,",
            Situation::LongLine { .. } => "a copy that got a line of more than 64 KiB",
            Situation::Repeated { .. } => "a copy that was killed, and replayed all calls",
            Situation::Loaded { .. } => "a copy that has loaded a saved state",
        }
    }

    pub(super) const fn usual_cause(self) -> &'static str {
        match self {
            Situation::Again => {
                "the answer depends on the clock of the machine, random numbers, addresses in memory, or a file that \
                 another copy left behind; take `time` and `seed` from the line"
            }
            Situation::OtherHashes => "the answer depends on the order of a set or hash map; sort it first",
            Situation::OtherTimeZone => {
                "the answer depends on the time zone of the machine; take `time` from the line, and convert it for a fixed zone"
            }
            Situation::OtherLanguage => "the answer depends on the language (locale) of the machine",
            Situation::OtherEnvironment => "the answer depends on environment variables; put such settings into a call",
            Situation::OtherFiles => {
                "the answer depends on files in the directory of the program, which may differ between machines; put their content into a call"
            }
            Situation::OtherHost => "the answer depends on the name of the host",
            Situation::OtherProcessor => ROUNDED,
            Situation::Together => {
                "the answer depends on calls that came at the same time; finish one before you begin the next"
            }
            Situation::Asked => {
                "a `read` changes the state, which only one node would notice; change it in a `call` only"
            }
            Situation::LongLine { .. } => {
                "the program does not read long lines; in Go, call `Buffer` of `bufio.Scanner`, and in Python's asyncio, pass a larger `limit`"
            }
            Situation::Repeated { .. } => {
                "something is left over from an earlier run, such as a file; the state must start empty"
            }
            Situation::Loaded { .. } => {
                "`save` does not write the whole state, such as a cache on which answers depend, or `load` does not restore it"
            }
        }
    }
}
