//! The options with which `log show` and `log stat --by` select entries.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;

use clap::ValueEnum;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{InvalidValue, Range, range, span_end, span_until};
use raftctl_inspect::filter::Filter;
use raftctl_kv::codec::Kind;
use raftctl_kv::codec::settings::parse_size;

use super::reading::Reading;

#[derive(Clone, Debug, clap::Args)]
pub struct Filters {
    /// Show only these indexes (inclusive): A..B, A.., ..B or A
    #[arg(long, value_name = "RANGE", value_parser = range, help_heading = "Filters")]
    pub index: Option<Range>,

    /// Show only these terms (inclusive): A..B, A.., ..B or A
    #[arg(long, value_name = "RANGE", value_parser = range, help_heading = "Filters")]
    pub term: Option<Range>,

    /// Show only entries of this kind; repeatable
    #[arg(long, value_name = "KIND", help_heading = "Filters")]
    pub kind: Vec<EntryKind>,

    /// Show only commands on this key
    #[arg(long, value_name = "KEY", conflicts_with = "prefix", help_heading = "Filters")]
    pub key: Option<OsString>,

    /// Show only commands on keys with this prefix
    #[arg(long, value_name = "PREFIX", help_heading = "Filters")]
    pub prefix: Option<OsString>,

    /// Show only writes of the session whose ID starts with this, as shown by -o json
    #[arg(long, value_name = "SESSION", value_parser = session, help_heading = "Filters")]
    pub session: Option<String>,

    /// Show only writes of this identity, as in the column AUTHOR
    #[arg(long, value_name = "NAME", help_heading = "Filters")]
    pub author: Option<String>,

    /// Show only entries written since this time or age, such as 10m
    #[arg(long, value_name = "TIME", value_parser = span_end, help_heading = "Filters")]
    pub since: Option<jiff::Timestamp>,

    /// Show only entries written up to this time; a date includes its whole day
    #[arg(long, value_name = "TIME", value_parser = span_until, help_heading = "Filters")]
    pub until: Option<jiff::Timestamp>,

    /// Show only entries with this payload size (inclusive): 1KiB..64KiB, 1MiB.., ..100B
    #[arg(long, value_name = "RANGE", value_parser = size_range, help_heading = "Filters")]
    pub size: Option<Range>,

    /// Show only entries that contain this text in the key, the value, the call or the member change
    #[arg(long, value_name = "TEXT", help_heading = "Filters")]
    pub text: Option<OsString>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum EntryKind {
    /// No-op, the first entry of a new leader
    Noop,
    /// Write command
    Command,
    /// Configuration: members and their roles
    Config,
    /// Clock update without a command
    Tick,
}

impl Filters {
    pub(super) fn filter(&self) -> Filter {
        let ends = |range: Range| (range.first, range.last);
        let millis = |time: jiff::Timestamp| u64::try_from(time.as_millisecond()).unwrap_or(0);
        Filter {
            index: self.index.map(ends),
            term: self.term.map(ends),
            kinds: self.kind.iter().map(|kind| kind.stored()).collect(),
            key: self.key.clone().map(OsString::into_vec),
            prefix: self.prefix.clone().map(OsString::into_vec),
            session: self.session.clone(),
            author: self.author.clone(),
            since_ms: self.since.map(millis),
            until_ms: self.until.map(millis),
            size_bytes: self.size.map(ends),
            text: self.text.clone().map(OsString::into_vec),
        }
    }

    /// Warns of times that may not select what the user means.
    pub(super) fn check_times(&self, context: &Context, readings: &[Reading<'_>]) {
        context.printer.check_span(self.since, self.until);
        if self.since.or(self.until).is_some() && readings.iter().any(|reading| reading.source().is_of_etcd()) {
            context.printer.alert("the etcd log has no timestamps, so --since and --until do not work; use --index");
        }
    }
}

/// The beginning of a session's id: up to 32 hexadecimal digits.
fn session(text: &str) -> Result<String, String> {
    let is_name = !text.is_empty() && text.len() <= 32 && text.chars().all(|digit| digit.is_ascii_hexdigit());
    if is_name { Ok(text.to_ascii_lowercase()) } else { Err("a session ID has up to 32 hexadecimal digits".to_owned()) }
}

/// A range of sizes with units, including both ends; either may be missing.
fn size_range(text: &str) -> Result<Range, InvalidValue> {
    let size = |text: &str, absent: u64| match text {
        "" => Ok(absent),
        _ => parse_size(text),
    };
    let (first, last) = text.split_once("..").unwrap_or((text, text));
    let range = Range { first: size(first, 0)?, last: size(last, u64::MAX)? };
    match (text.is_empty(), range.first <= range.last) {
        (true, _) => Err("use A..B, A.., ..B or A with units, such as 1KiB..64KiB".into()),
        (false, true) => Ok(range),
        (false, false) => Err(format!("{first} is greater than {last}").into()),
    }
}

impl EntryKind {
    fn stored(self) -> Kind {
        match self {
            EntryKind::Noop => Kind::Noop,
            EntryKind::Command => Kind::Command,
            EntryKind::Config => Kind::Config,
            EntryKind::Tick => Kind::Tick,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_units_and_both_ends_count() {
        assert_eq!(size_range("1KiB..2KiB").unwrap(), Range { first: 1024, last: 2048 });
        assert_eq!(size_range("1MiB..").unwrap(), Range { first: 1 << 20, last: u64::MAX });
        assert_eq!(size_range("..100B").unwrap(), Range { first: 0, last: 100 });
        assert_eq!(size_range("100B").unwrap(), Range { first: 100, last: 100 });
        for wrong in ["", "100", "2KiB..1KiB", "a..b"] {
            assert!(size_range(wrong).is_err(), "{wrong:?} was taken for a range of sizes");
        }
    }
}
