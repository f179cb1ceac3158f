//! Arguments that several commands share: the global options, how they combine with the environment, and the
//! parsers of durations, names, byte strings and ranges.
//!
//! A flag wins over the environment, and the environment over the default. [`Environment`] lists all variables; no
//! others are read.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::time::Duration;

use base64::Engine as _;
use clap::ValueEnum;
use jiff::tz::{Offset, TimeZone};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::Consistency;
use raftctl_kv::codec::settings::{UnitError, parse_duration};
use raftctl_transport::identity::{host_of, is_for_others};

use crate::base::facts;

/// Options that every command takes.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct GlobalArguments {
    /// Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]
    #[arg(long, global = true, value_name = "NAME", help_heading = "Global options",
        add = facts::Offer::Clusters)]
    pub cluster: Option<String>,

    /// Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]
    #[arg(long, global = true, value_name = "ADDRESS", help_heading = "Global options")]
    pub endpoint: Vec<String>,

    /// Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]
    #[arg(long, global = true, value_name = "DIR", value_hint = clap::ValueHint::DirPath, help_heading = "Global options")]
    pub identity: Option<PathBuf>,

    /// Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]
    #[arg(short, long, global = true, value_name = "FORMAT", help_heading = "Global options")]
    pub output: Option<OutputFormat>,

    /// Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]
    #[arg(long, global = true, value_name = "DURATION", value_parser = timeout, help_heading = "Global options")]
    pub timeout: Option<Duration>,

    /// When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]
    #[arg(long, global = true, value_name = "WHEN", help_heading = "Global options")]
    pub color: Option<ColorWhen>,

    /// Print only errors to stderr
    #[arg(short, long, global = true, help_heading = "Global options")]
    pub quiet: bool,

    /// Print more details to stderr
    #[arg(short, long, global = true, help_heading = "Global options")]
    pub verbose: bool,

    /// Names of the options whose values come from environment variables.
    #[arg(skip)]
    pub from_environment: Vec<&'static str>,
}

impl GlobalArguments {
    /// The same options, but with this cluster selected. An identity for the cluster or endpoints that the user has
    /// selected is left out.
    #[must_use]
    pub fn for_cluster(&self, name: &str, environment: &Environment) -> GlobalArguments {
        let is_from_environment = self.from_environment.contains(&"identity");
        let mut global = GlobalArguments { cluster: Some(name.to_owned()), endpoint: Vec::new(), ..self.clone() };
        if !self.endpoint.is_empty() || is_from_environment && environment.names_other_than(name) {
            global.identity = None;
            global.from_environment.retain(|option| *option != "identity");
        }
        global
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// Human-readable text
    #[default]
    Table,
    /// One JSON document, or JSON Lines for streams; each has a "schema" field
    Json,
    /// The same fields as json
    Yaml,
    /// A table for spreadsheets; only for `scan` and `log show`
    Csv,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum ColorWhen {
    /// Only on a terminal, and not if NO_COLOR is set
    #[default]
    Auto,
    Always,
    Never,
}

/// The environment variables that raftctl reads, at the start of the process. An empty variable counts as unset.
#[derive(Clone, Debug, Default)]
pub struct Environment {
    pub cluster: Option<String>,
    pub endpoint: Option<String>,
    pub identity: Option<PathBuf>,
    pub output: Option<String>,
    pub timeout: Option<String>,
    pub color: Option<String>,
    /// Lowest severity that a node logs: `error`, `warn`, `info` or `debug`.
    pub log: Option<String>,
    /// Directory of all clusters; by default `XDG_STATE_HOME/raftctl`.
    pub home: Option<PathBuf>,
    /// Settings of a node, by the names of their variables, such as `RAFTCTL_NODE_LISTEN`.
    pub node: BTreeMap<String, String>,
}

impl Environment {
    pub fn read() -> Environment {
        let raw = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
        let text = |name: &str| raw(name).map(|value| value.to_string_lossy().into_owned());
        Environment {
            cluster: text("RAFTCTL_CLUSTER"),
            endpoint: text("RAFTCTL_ENDPOINT"),
            identity: raw("RAFTCTL_IDENTITY").map(PathBuf::from),
            output: text("RAFTCTL_OUTPUT"),
            timeout: text("RAFTCTL_TIMEOUT"),
            color: text("RAFTCTL_COLOR"),
            log: text("RAFTCTL_LOG"),
            home: raw("RAFTCTL_HOME").map(PathBuf::from),
            node: std::env::vars_os()
                .filter_map(|(name, _)| name.into_string().ok().filter(|name| name.starts_with("RAFTCTL_NODE_")))
                .filter_map(|name| text(&name).map(|value| (name, value)))
                .collect(),
        }
    }

    /// Fills in values that the command line does not set, and refuses contradictions.
    pub fn complete(&self, mut global: GlobalArguments) -> Result<GlobalArguments, Failure> {
        if global.cluster.is_some() && !global.endpoint.is_empty() {
            return Err(Failure::new(Code::TwoTargets, "--cluster and --endpoint cannot be used together")
                .fix("use only one of them"));
        }
        if global.quiet && global.verbose {
            return Err(
                Failure::new(Code::Usage, "--quiet and --verbose cannot be used together").fix("use only one of them")
            );
        }
        if let (None, Some(text)) = (global.output, &self.output) {
            global.output = Some(value_of("RAFTCTL_OUTPUT", text, |text| OutputFormat::from_str(text, false))?);
            global.from_environment.push("output");
        }
        if let (None, Some(text)) = (global.color, &self.color) {
            global.color = Some(value_of("RAFTCTL_COLOR", text, |text| ColorWhen::from_str(text, false))?);
            global.from_environment.push("color");
        }
        if let (None, Some(text)) = (global.timeout, &self.timeout) {
            global.timeout = Some(value_of("RAFTCTL_TIMEOUT", text, timeout)?);
            global.from_environment.push("timeout");
        }
        let is_for_another = global.cluster.as_deref().is_some_and(|name| self.names_other_than(name));
        if let (None, Some(directory)) = (&global.identity, self.identity.as_ref().filter(|_| !is_for_another)) {
            global.identity = Some(directory.clone());
            global.from_environment.push("identity");
        }
        Ok(global)
    }

    /// Whether the environment selects endpoints or another cluster. The identity in the environment belongs to them.
    fn names_other_than(&self, cluster: &str) -> bool {
        self.endpoint.is_some() || self.cluster.as_deref().is_some_and(|named| named != cluster)
    }
}

/// Refuses values that are options of the command with the arguments `A`. Keys may begin with a hyphen, so after an
/// unset variable the parser takes the next option for the key.
///
/// # Errors
/// One of the values is an option.
pub fn refuse_options_as_values<A: clap::Args>(values: &[(&str, &Option<OsString>)]) -> Result<(), Failure> {
    for (option, value) in values {
        let word = value.as_deref().and_then(OsStr::to_str).filter(|word| word.starts_with('-'));
        if let Some(word) = word.filter(|word| is_option_of::<A>(word)) {
            return Err(Failure::new(Code::Usage, format!("{option} is followed by the option {word}"))
                .cause("perhaps a variable is not set")
                .fix(format!("write a key after {option}; for a key that looks like an option, use --base64")));
        }
    }
    Ok(())
}

fn is_option_of<A: clap::Args>(word: &str) -> bool {
    let command = <GlobalArguments as clap::Args>::augment_args(A::augment_args(clap::Command::new("")));
    let is_named = |one: &clap::Arg| {
        let short = one.get_short().and_then(|letter| word.strip_prefix(&format!("-{letter}")));
        word.strip_prefix("--").and_then(|long| long.split('=').next()).is_some_and(|long| one.get_long() == Some(long))
            || short.is_some_and(|rest| rest.is_empty() || one.get_action().takes_values())
    };
    // The parser adds the first ones itself, and the others are translated from other tools.
    ["--", "--help", "-h", "--yes", "-y", "--json", "--prev-kv"].contains(&word)
        || command.get_arguments().any(is_named)
}

fn value_of<T, E: ToString>(name: &str, text: &str, parse: impl Fn(&str) -> Result<T, E>) -> Result<T, Failure> {
    parse(text).map_err(|error| {
        Failure::new(Code::InvalidVariable, format!("invalid value `{text}` for {name}"))
            .cause(error.to_string())
            .fix(format!("correct or unset {name}"))
    })
}

/// The options of `get` and `scan` for their reads.
#[derive(Clone, Debug, clap::Args)]
pub struct ReadOptions {
    /// Read consistency: linearizable sees all acknowledged writes; lease does too, without a network round trip if
    /// raft.lease_reads is on; stale returns what the node has
    #[arg(long, value_name = "MODE", default_value = "linearizable", value_parser = consistency, help_heading = "Reading")]
    pub consistency: Consistency,

    /// Wait until the node has applied this revision
    #[arg(long, value_name = "REVISION", help_heading = "Reading")]
    pub at_least: Option<u64>,

    /// Read from this node only (a name, or `leader`)
    #[arg(long, value_name = "NODE", value_parser = node_name, help_heading = "Reading",
        add = facts::Offer::Nodes)]
    pub node: Option<String>,
}

/// Why the value of an option is refused. Advice finds the value that the user has meant in a `UnitError`.
pub type InvalidValue = Box<dyn std::error::Error + Send + Sync>;

/// A duration above zero, with its unit.
pub fn timeout(text: &str) -> Result<Duration, InvalidValue> {
    match parse_duration(text)? {
        Duration::ZERO => Err("must be greater than zero".into()),
        span => Ok(span),
    }
}

/// A percentage above zero, with or without `%`, in parts per million.
pub fn per_million(text: &str) -> Result<u32, String> {
    let percent: f64 =
        text.trim_end_matches('%').trim_end().parse().map_err(|_| "must be like 2% or 0.5%".to_owned())?;
    let per_million = (percent * 10_000.0).round();
    if !(1.0..=1_000_000.0).contains(&per_million) {
        return Err("must be above 0% and at most 100%".to_owned());
    }
    Ok(per_million as u32)
}

/// Time to wait, which may be zero.
pub fn wait(text: &str) -> Result<Duration, InvalidValue> {
    Ok(parse_duration(text)?)
}

/// Shortest and longest duration of a lease on the command line.
pub const TTL_MIN: Duration = Duration::from_millis(100);
pub const TTL_MAX: Duration = Duration::from_millis(raftctl_kv::state_machine::leases::LEASE_MS_MAX);

/// Time after which a key is deleted.
pub fn ttl(text: &str) -> Result<Duration, InvalidValue> {
    // Other tools count a TTL in seconds. As milliseconds, it would delete the key at once.
    if text.parse::<u64>().is_ok_and(|number| number > 0) {
        return Err(UnitError::UnitMissing { text: text.to_owned(), guess: "s" }.into());
    }
    let span = timeout(text)?;
    if !(TTL_MIN..=TTL_MAX).contains(&span) {
        return Err("must be between 100ms and 366d".into());
    }
    Ok(span)
}

/// The argument of `submit lease`: the key expires after this time, or never.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lease {
    For(Duration),
    Off,
}

pub fn lease(text: &str) -> Result<Lease, InvalidValue> {
    if text == "off" { Ok(Lease::Off) } else { ttl(text).map(Lease::For) }
}

/// Values of `--consistency`.
pub const CONSISTENCIES: &[&str] = &["linearizable", "lease", "stale"];

pub fn consistency(text: &str) -> Result<Consistency, String> {
    match text {
        "linearizable" => Ok(Consistency::Linearizable),
        "stale" => Ok(Consistency::Stale),
        "lease" => Ok(Consistency::Lease),
        _ => Err("must be linearizable, lease or stale".to_owned()),
    }
}

pub fn consistency_word(consistency: Consistency) -> &'static str {
    match consistency {
        Consistency::Linearizable => "linearizable",
        Consistency::Lease => "lease",
        Consistency::Stale => "stale",
    }
}

/// Longest name of a cluster or node, in characters.
pub const NAME_CHARACTERS_MAX: usize = 40;

/// A node's name, or `leader`.
pub fn node_name(text: &str) -> Result<String, String> {
    name(text, "node")
}

/// Name of a user or an application, as in certificates.
pub fn client_name(text: &str) -> Result<String, String> {
    name(text, "client")
}

pub fn cluster_name(text: &str) -> Result<String, String> {
    name(text, "cluster")
}

/// The name of a cluster, or its file. `entry::names` replaces a file with the name before the command runs.
pub fn cluster_name_or_file(text: &str) -> Result<String, String> {
    if is_cluster_file(text) { Ok(text.to_owned()) } else { cluster_name(text) }
}

/// Whether a word in the place of a cluster's name is meant as its file. A valid name is never a file.
pub fn is_cluster_file(word: &str) -> bool {
    let has_extension = [".yaml", ".yml", ".json"].iter().any(|extension| word.ends_with(extension));
    cluster_name(word).is_err() && (has_extension || std::path::Path::new(word).is_file())
}

fn name(text: &str, kind: &str) -> Result<String, String> {
    let good = text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-');
    if good && (1..=NAME_CHARACTERS_MAX).contains(&text.len()) {
        return Ok(text.to_owned());
    }
    Err(format!("the name of a {kind} must be 1 to {NAME_CHARACTERS_MAX} characters from a-z, 0-9 and `-`"))
}

/// An address to connect to, as `host:port`. IPv6 addresses are in brackets.
pub fn endpoint(text: &str) -> Result<String, String> {
    let host = text.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok_and(|port| port > 0));
    let is_host = |host: &str| !host.is_empty() && !host.contains(|c: char| c.is_whitespace() || c == '/' || c == ',');
    match host {
        Some((host, _)) if is_host(host) => Ok(text.to_owned()),
        _ => Err(format!("`{text}` is not a valid host:port")),
    }
}

/// Whether only this machine can reach these addresses, each `host:port`.
pub fn are_on_one_machine(addresses: &[String]) -> bool {
    addresses.iter().all(|address| raftctl_net::host_names::is_loopback(host_of(address)))
}

/// `endpoint` for the address of a node, to which other machines connect.
pub fn advertised(text: &str) -> Result<String, String> {
    let text = endpoint(text)?;
    match is_for_others(&text) {
        true => Ok(text),
        false => Err(format!("`{text}` is a wildcard address, so other nodes cannot connect to it")),
    }
}

/// The bytes of an argument, decoded from base64 with `base64`.
pub fn bytes(text: &OsStr, base64: bool) -> Result<Vec<u8>, Failure> {
    if !base64 {
        return Ok(text.as_bytes().to_vec());
    }
    base64::engine::general_purpose::STANDARD.decode(text.as_bytes()).map_err(|error| {
        Failure::new(Code::Usage, format!("`{}` is not valid base64", text.to_string_lossy()))
            .because(&error)
            .fix("omit --base64 to use the argument unchanged")
    })
}

/// `A..B`, including both ends. One of them may be missing, and `A` is the range from A to A.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    pub first: u64,
    pub last: u64,
}

impl Range {
    pub const ALL: Range = Range { first: 0, last: u64::MAX };

    pub fn contains(&self, number: u64) -> bool {
        (self.first..=self.last).contains(&number)
    }
}

pub fn range(text: &str) -> Result<Range, String> {
    let number = |text: &str, absent: u64| match text {
        "" => Ok(absent),
        _ => text.parse::<u64>().map_err(|_| format!("`{text}` is not a number; use A..B, A.., ..B or A")),
    };
    let range = match text.split_once("..") {
        Some((first, last)) => Range { first: number(first, 0)?, last: number(last, u64::MAX)? },
        None if text.is_empty() => return Err("use A..B, A.., ..B or A".to_owned()),
        None => {
            let one = number(text, 0)?;
            Range { first: one, last: one }
        }
    };
    match range.first <= range.last {
        true => Ok(range),
        false => Err(format!("{} is after {}", range.first, range.last)),
    }
}

/// A point in time, for options such as `--since`: a date, a date and a time, a time of today, RFC 3339, or an age such
/// as `10m`. A time without a zone is UTC.
pub fn instant(text: &str) -> Result<jiff::Timestamp, String> {
    instant_from(text, jiff::Timestamp::now())
}

/// `instant` for `--since` and `--until`. A time without a zone is refused if this machine's zone makes it another one.
pub fn span_end(text: &str) -> Result<jiff::Timestamp, String> {
    let (now, zone) = (jiff::Timestamp::now(), TimeZone::system());
    let (time, typed) = (instant_from(text, now)?, TypedTime::read(text, now)?);
    match typed.in_zone(&zone, now, 0).ok().filter(|local| typed.offset.is_none() && *local != time) {
        Some(local) => Err(without_zone(local.display_with_offset(zone.to_offset(local)), time)),
        None => Ok(time),
    }
}

fn without_zone(local: impl std::fmt::Display, utc: jiff::Timestamp) -> String {
    format!("it has no time zone; use {local} for this machine's time, or {utc} for UTC")
}

/// `span_end` for `--until`, where a date includes its whole day.
pub fn span_until(text: &str) -> Result<jiff::Timestamp, String> {
    match text.trim().parse::<jiff::civil::Date>() {
        Ok(date) if !text.trim().contains(['T', 't', ' ']) => span_end(&format!("{date} 23:59:59.999")),
        _ => span_end(text),
    }
}

/// The character that ends a level of keys.
pub fn separator(text: &str) -> Result<u8, String> {
    match text.as_bytes() {
        [byte] => Ok(*byte),
        _ => Err("must be one ASCII character, such as / or :".to_owned()),
    }
}

/// `instant` for a moment in the past. A time with two readings is refused, and so is one that is still to come.
pub fn past_instant(text: &str) -> Result<jiff::Timestamp, String> {
    past_instant_from(text, jiff::Timestamp::now(), &TimeZone::system())
}

/// Time by which a past moment may be later than this machine's clock: `status` rounds up, and clocks differ.
const FUTURE_SLACK: jiff::SignedDuration = jiff::SignedDuration::from_secs(2);

fn past_instant_from(text: &str, now: jiff::Timestamp, local: &TimeZone) -> Result<jiff::Timestamp, String> {
    let typed = TypedTime::read(text, now)?;
    let is_past = |time: jiff::Timestamp| time.duration_since(now) <= FUTURE_SLACK;
    let (stated, utc) = (typed.offset.map(TimeZone::fixed), TimeZone::UTC);
    let (first, second) = (stated.as_ref().unwrap_or(&utc), stated.as_ref().unwrap_or(local));
    let (time, local_time) = (typed.in_zone(first, now, 0)?, typed.in_zone(second, now, 0)?);
    // A time of day that is still to come may mean yesterday.
    let last = |time, zone| if is_past(time) { Ok(time) } else { typed.in_zone(zone, now, 1) };
    let (last_time, last_local) = (last(time, first)?, last(local_time, second)?);
    let with_offset =
        |time: jiff::Timestamp, zone: &TimeZone| time.display_with_offset(zone.to_offset(time)).to_string();
    if last_time != last_local && (is_past(last_time) || is_past(last_local)) {
        let mut local = with_offset(last_local, second);
        // An hour occurs twice when daylight saving time ends.
        let repeated = second.to_ambiguous_timestamp(second.to_datetime(last_local)).later().ok();
        if let Some(repeated) = repeated.filter(|repeated| *repeated != last_local && is_past(*repeated)) {
            local = format!("{local} or {}", with_offset(repeated, second));
        }
        return Err(without_zone(local, last_time));
    }
    match (is_past(time), is_past(last_time)) {
        (true, _) => Ok(time),
        (false, true) => Err(format!(
            "{time} is in the future (it is now {now:.0}); for yesterday use {last_time}, or add your time zone, as \
             in 14:02+01:00"
        )),
        (false, false) => {
            Err(format!("{time} is in the future (it is now {now:.0}); use an earlier time, or an age such as 10m"))
        }
    }
}

fn instant_from(text: &str, now: jiff::Timestamp) -> Result<jiff::Timestamp, String> {
    let typed = TypedTime::read(text, now)?;
    typed.in_zone(&typed.offset.map_or(TimeZone::UTC, TimeZone::fixed), now, 0)
}

/// A time as the user has typed it, perhaps without a date or a zone.
struct TypedTime {
    date: Option<jiff::civil::Date>,
    time: jiff::civil::Time,
    offset: Option<Offset>,
}

impl TypedTime {
    fn read(text: &str, now: jiff::Timestamp) -> Result<TypedTime, String> {
        let text = text.trim();
        let exact = match parse_duration(text.strip_suffix(" ago").unwrap_or(text)) {
            Ok(age) => Some(now.checked_sub(age).map_err(|error| error.to_string())?),
            Err(_) => text.parse::<jiff::Timestamp>().ok(),
        };
        if let Some(exact) = exact.map(|time| Offset::UTC.to_datetime(time)) {
            return Ok(TypedTime { date: Some(exact.date()), time: exact.time(), offset: Some(Offset::UTC) });
        }
        TypedTime::civil(text).ok_or_else(|| {
            "use a time such as 20:40Z, 20:40+01:00 or '2026-11-24 20:40Z', or an age such as 10m".to_owned()
        })
    }

    fn civil(text: &str) -> Option<TypedTime> {
        let zone_at = text.find(':').and_then(|colon| Some(colon + text[colon..].find(['+', '-', 'Z', 'z', 'U'])?));
        let (text, zone) = text.split_at(zone_at.unwrap_or(text.len()));
        let offset = match zone {
            "" => None,
            "Z" | "z" | "UTC" => Some(Offset::UTC),
            _ => Some(jiff::fmt::temporal::DateTimeParser::new().parse_time_zone(zone).ok()?.to_fixed_offset().ok()?),
        };
        // Refuses texts that the parsers would misread: they would ignore a zone, and read `2026` as a time of day.
        let text = Some(text.trim_end())
            .filter(|text| text.bytes().all(|byte| byte.is_ascii_digit() || b"-:. T".contains(&byte)))?;
        match text.parse::<jiff::civil::DateTime>() {
            Ok(both) => Some(TypedTime { date: Some(both.date()), time: both.time(), offset }),
            Err(_) => Some(TypedTime { date: None, time: text.parse().ok().filter(|_| text.contains(':'))?, offset }),
        }
    }

    /// The time in this zone. Without a date, it is on the day that is `days_back` before today.
    fn in_zone(&self, zone: &TimeZone, now: jiff::Timestamp, days_back: i64) -> Result<jiff::Timestamp, String> {
        let today = zone.to_datetime(now).date();
        let date = self.date.unwrap_or(today.saturating_sub(jiff::Span::new().days(days_back)));
        zone.to_timestamp(date.to_datetime(self.time)).map_err(|error| error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_include_both_ends_and_either_may_be_missing() {
        assert_eq!(range("3..5"), Ok(Range { first: 3, last: 5 }));
        assert_eq!(range("3.."), Ok(Range { first: 3, last: u64::MAX }));
        assert_eq!(range("..5"), Ok(Range { first: 0, last: 5 }));
        assert_eq!(range("7"), Ok(Range { first: 7, last: 7 }));
        assert_eq!(range(".."), Ok(Range::ALL));
        assert!(range("3..5").unwrap().contains(5) && !range("3..5").unwrap().contains(6));
        for wrong in ["", "5..3", "a..b", "-1", "1...2"] {
            assert!(range(wrong).is_err(), "{wrong:?} was taken for a range");
        }
    }

    #[test]
    fn names_are_short_and_plain() {
        assert!(node_name("n1").is_ok() && cluster_name(&"a".repeat(40)).is_ok());
        for wrong in ["", "N1", "a.b", "../x", "a b", "ä", &"a".repeat(41)] {
            assert!(node_name(wrong).is_err(), "{wrong:?} was taken for a name");
        }
    }

    #[test]
    fn flags_win_over_the_environment_and_contradictions_are_refused() {
        let environment =
            Environment { output: Some("json".to_owned()), timeout: Some("2s".to_owned()), ..Environment::default() };
        let typed = GlobalArguments { output: Some(OutputFormat::Yaml), ..GlobalArguments::default() };
        let global = environment.complete(typed).unwrap();
        assert_eq!((global.output, global.timeout), (Some(OutputFormat::Yaml), Some(Duration::from_secs(2))));

        let both = GlobalArguments {
            cluster: Some("demo".to_owned()),
            endpoint: vec!["127.0.0.1:1".to_owned()],
            ..GlobalArguments::default()
        };
        assert_eq!(environment.complete(both).unwrap_err().code, Code::TwoTargets);
        let wrong = Environment { timeout: Some("30".to_owned()), ..Environment::default() };
        let failure = wrong.complete(GlobalArguments::default()).unwrap_err();
        assert_eq!(
            (failure.code, failure.cause.as_deref()),
            (Code::InvalidVariable, Some("`30` has no unit; did you mean `30s`?"))
        );
    }

    #[test]
    fn an_identity_of_another_cluster_is_not_used() {
        let identity = Some(PathBuf::from("ops"));
        let of = |endpoint: Option<&str>, cluster: Option<&str>| Environment {
            endpoint: endpoint.map(str::to_owned),
            cluster: cluster.map(str::to_owned),
            identity: identity.clone(),
            ..Environment::default()
        };
        for (environment, expected) in [
            (of(Some("10.0.0.1:7101"), None), None),
            (of(None, Some("prod")), None),
            (of(None, Some("demo")), identity.clone()),
            (of(None, None), identity.clone()),
        ] {
            let typed = GlobalArguments { cluster: Some("demo".to_owned()), ..GlobalArguments::default() };
            assert_eq!(environment.complete(typed).unwrap().identity, expected, "{environment:?}");
            // The command chooses the cluster itself.
            let global = environment.complete(GlobalArguments::default()).unwrap();
            assert_eq!(global.identity, identity, "{environment:?}");
            assert_eq!(global.for_cluster("demo", &environment).identity, expected, "{environment:?}");
        }
        let typed = GlobalArguments { identity: identity.clone(), ..GlobalArguments::default() };
        assert_eq!(typed.for_cluster("demo", &Environment::default()).identity, identity);
        let typed = GlobalArguments { endpoint: vec!["10.0.0.1:7101".to_owned()], ..typed };
        assert_eq!(typed.for_cluster("demo", &Environment::default()).identity, None);
    }

    #[test]
    fn a_time_is_written_as_people_write_it_and_is_utc_without_a_zone() {
        let now: jiff::Timestamp = "2026-11-24T21:00:00Z".parse().unwrap();
        for (text, time) in [
            ("2026-11-24T20:40:00Z", "2026-11-24T20:40:00Z"),
            ("2026-11-24T20:40:00+01:00", "2026-11-24T19:40:00Z"),
            ("2026-11-24 20:40+01:00", "2026-11-24T19:40:00Z"),
            ("2026-11-24 20:40", "2026-11-24T20:40:00Z"),
            ("2026-11-24 20:40:07.5", "2026-11-24T20:40:07.5Z"),
            ("2026-11-23", "2026-11-23T00:00:00Z"),
            ("14:30", "2026-11-24T14:30:00Z"),
            ("23:30:05", "2026-11-24T23:30:05Z"),
            ("07:48:48Z", "2026-11-24T07:48:48Z"),
            ("14:30+01:00", "2026-11-24T13:30:00Z"),
            ("2026-11-24 14:30 UTC", "2026-11-24T14:30:00Z"),
            ("2026-11-24 14:30:00 -0500", "2026-11-24T19:30:00Z"),
            ("1h30m", "2026-11-24T19:30:00Z"),
            ("10m ago", "2026-11-24T20:50:00Z"),
        ] {
            assert_eq!(instant_from(text, now).map(|found| found.to_string()), Ok(time.to_owned()), "{text}");
        }
        for wrong in ["yesterday", "", "2026", "1430", "10", "25:00", "2026-13-01", "14:30 CET", "ago"] {
            assert!(instant_from(wrong, now).is_err(), "{wrong:?} was taken for a time");
        }
        assert!(instant_from("2026-11-24 20:40[Europe/Berlin]", now).is_err(), "no zone is overlooked");
    }

    #[test]
    fn a_past_time_with_two_readings_is_refused_with_both() {
        let now: jiff::Timestamp = "2026-11-24T13:10:00Z".parse().unwrap();
        let read = |text, hours| {
            past_instant_from(text, now, &TimeZone::fixed(jiff::tz::offset(hours))).map(|found| found.to_string())
        };
        for (text, hours) in [("13:01", 0), ("13:01Z", 1), ("14:01+01:00", -5), ("9m", 1), ("2026-11-24 13:01", 0)] {
            assert_eq!(read(text, hours), Ok("2026-11-24T13:01:00Z".to_owned()), "{text}");
        }
        for (text, hours, readings) in [
            ("14:01", 1, ["2026-11-24T14:01:00+01:00", "2026-11-23T14:01:00Z"]),
            ("08:01", -5, ["2026-11-24T08:01:00-05:00", "2026-11-24T08:01:00Z"]),
            ("2026-11-23", 1, ["2026-11-23T00:00:00+01:00", "2026-11-23T00:00:00Z"]),
            ("14:01", 0, ["2026-11-24T14:01:00Z", "2026-11-23T14:01:00Z"]),
            ("2026-11-25T09:00:00Z", 1, ["future", "2026-11-24T13:10:00Z"]),
        ] {
            let refusal = read(text, hours).unwrap_err();
            assert!(readings.iter().all(|reading| refusal.contains(reading)), "{text}: {refusal}");
        }
    }
}
