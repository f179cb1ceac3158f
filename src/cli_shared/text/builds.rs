//! Names the build of raftctl that a node or this command runs.

use std::fmt;

use raftctl_system::build_id;

/// Builds for other platforms, or by other compilers, have different ids even if their source is the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Build<'a> {
    pub version: &'a str,
    /// None if the process cannot read its executable.
    pub id: Option<&'a str>,
}

impl Build<'_> {
    /// The build of this process.
    pub fn own() -> Build<'static> {
        Build { version: env!("CARGO_PKG_VERSION"), id: build_id::own() }
    }

    /// Two unknown builds do not count as the same.
    pub fn is_known_to_be(self, other: Build<'_>) -> bool {
        self.id.is_some() && self == other
    }
}

impl fmt::Display for Build<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} (build {})", self.version, self.id.unwrap_or("unknown"))
    }
}
