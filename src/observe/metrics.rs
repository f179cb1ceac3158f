//! The metrics of a node in the text format that Prometheus reads, and a parser for that text.
//!
//! Pure: `render` turns facts into text, and `parse` reads only text of `render`. Names begin with `raftctl_` and end
//! with their unit. Unknown values are left out, never 0. Each metric names the cluster, since one Prometheus may watch
//! several.

use core::fmt::{Display, Write as _};
use std::collections::BTreeMap;

use raftctl_kv::api::{CheckFacts, Judgement, NodeState, NodeStatus, Traffic};
use raftctl_system::usage::Usage;
use serde::Serialize;

use crate::etcd_meter::EtcdMeter;

/// Counts by word. There are only a few words, so a search through the list is faster than any map.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally(pub(crate) Vec<(&'static str, u64)>);

impl Tally {
    pub fn add(&mut self, word: &'static str, count: u64) {
        match self.0.iter_mut().find(|(known, _)| *known == word) {
            Some((_, sum)) => *sum += count,
            None => self.0.push((word, count)),
        }
    }
}

/// Durations, counted in buckets.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Histogram {
    /// The upper limit of each bucket in seconds, the shortest first, and the number of durations in that bucket.
    pub buckets: Vec<(f64, u64)>,
    /// Number of durations above all limits.
    pub slower: u64,
    pub total_seconds: f64,
}

impl Histogram {
    /// Empty buckets with these upper limits, in seconds.
    pub(crate) fn of(limits: &[f64]) -> Histogram {
        Histogram { buckets: limits.iter().map(|limit| (*limit, 0)).collect(), ..Histogram::default() }
    }

    pub(crate) fn note(&mut self, duration: core::time::Duration) {
        let seconds = duration.as_secs_f64();
        self.total_seconds += seconds;
        *self.buckets.iter_mut().find(|(limit, _)| seconds <= *limit).map_or(&mut self.slower, |(_, count)| count) += 1;
    }
}

/// All facts that a node reports at one time. Counts begin when its process starts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MetricsInput {
    pub status: NodeStatus,
    /// The time of day by the node's clock, in milliseconds since 1970.
    pub wall_ms: u64,
    /// The judgement of the cluster, if this node leads.
    pub judgement: Option<Judgement>,
    /// Codes of the current problems.
    pub problems: Vec<&'static str>,
    pub entries_applied: u64,
    pub snapshots_taken: u64,
    /// By `RequestBody::kind`.
    pub requests: Tally,
    /// By `Answer::outcome`.
    pub answers: Tally,
    pub requests_open: u64,
    pub clients: Traffic,
    pub peers: Traffic,
    pub syncs: Histogram,
    pub usage: Option<Usage>,
    /// Resources that the process may run out of: name, meaning, and number.
    pub resources: Vec<(&'static str, &'static str, u64)>,
    /// Number of requests to the witness.
    pub witness_requests: u64,
}

/// The text of `/metrics`.
pub fn render(facts: &MetricsInput) -> String {
    let mut page = Page::of(&facts.status.cluster);
    consensus(&mut page, &facts.status);
    log(&mut page, facts);
    members(&mut page, &facts.status);
    judgement(&mut page, facts.judgement.as_ref());
    if let Some(witness) = &facts.status.witness {
        let help = "1 if the node leads without the other of two voters.";
        page.gauge("raftctl_works_alone", help, u8::from(witness.is_alone));
        if witness.checks_on_request() {
            let help = "1 if the node's last check of the witness succeeded. Only two voters report it.";
            page.gauge("raftctl_witness_usable", help, u8::from(witness.is_usable()));
        }
        page.counter("raftctl_witness_requests_total", "Requests of the node to the witness.", facts.witness_requests);
    }
    self_checks(&mut page, facts.status.checks.as_ref());
    clients(&mut page, facts);
    process(&mut page, facts);
    page.text
}

/// Additional metrics of a node that serves programs written for etcd.
pub fn render_etcd(cluster: &str, meter: &EtcdMeter) -> String {
    let mut page = Page::of(cluster);
    let help = "Open connections of etcd clients.";
    page.gauge("raftctl_etcd_connections_open", help, meter.open());
    let help = "Connections of etcd clients since the process started.";
    page.counter("raftctl_etcd_connections_opened_total", help, meter.opened());
    page.gauge("raftctl_etcd_watches", "Watches of etcd clients.", meter.watches());
    page.tally("raftctl_etcd_calls_total", "Calls of the etcd API, by method.", "method", &meter.calls());
    page.tally("raftctl_etcd_errors_total", "Errors of the etcd API, by gRPC code.", "code", &meter.errors());
    let help = "Times that a limit of the etcd API has refused or delayed a client.";
    page.tally("raftctl_etcd_limit_reached_total", help, "limit", &meter.limit_counts());
    page.text
}

fn consensus(page: &mut Page, status: &NodeStatus) {
    use NodeState::{Candidate, Follower, Leader, Learner, PreCandidate, Recovering};
    page.gauge("raftctl_term", "Current term of the node.", status.term.0);
    page.family("raftctl_role", "gauge", "1 for the current state of the node, 0 for all others.");
    for role in [Leader, Follower, PreCandidate, Candidate, Learner, Recovering] {
        page.sample("", &[("role", role.word())], u8::from(status.state == role));
    }
    page.gauge("raftctl_leader_known", "1 if the node knows a leader.", u8::from(status.leader.is_some()));
    let help = "Elections started by the node since its process started.";
    page.counter("raftctl_elections_total", help, status.elections);
}

fn log(page: &mut Page, facts: &MetricsInput) {
    let status = &facts.status;
    page.gauge("raftctl_commit_index", "Index of the last entry that the node knows to be committed.", status.commit);
    page.gauge("raftctl_applied_index", "Index of the last entry applied by the node.", status.applied);
    page.gauge("raftctl_durable_index", "Index of the last entry synced to the node's disk.", status.durable);
    page.gauge("raftctl_last_index", "Index of the last entry in the node's log.", status.last);
    let entries = (status.last.0 + 1).saturating_sub(status.first.0);
    page.gauge("raftctl_log_entries", "Number of entries in the node's log; older ones are in a snapshot.", entries);
    page.gauge(
        "raftctl_snapshot_index",
        "Index of the last entry in the newest snapshot, 0 if there is none.",
        status.snapshot,
    );
    page.counter("raftctl_snapshots_taken_total", "Snapshots taken by the node.", facts.snapshots_taken);
    page.counter("raftctl_entries_applied_total", "Entries applied by the node.", facts.entries_applied);
    page.histogram("raftctl_sync_duration_seconds", "Duration of syncs of the log to disk.", &facts.syncs);
    if let Some(free) = status.disk_free_bytes {
        page.gauge("raftctl_disk_free_bytes", "Free space on the disk with the node's data.", free);
    }
    if let Some(needed) = status.disk_needed_bytes {
        let help = "Free disk space below which the node accepts no new entries.";
        page.gauge("raftctl_disk_needed_bytes", help, needed);
    }
}

/// Progress of the members, which only a leader knows.
fn members(page: &mut Page, status: &NodeStatus) {
    let matched = || status.members.iter().filter_map(|member| Some((&member.name, member.matched?)));
    if matched().next().is_none() {
        return;
    }
    page.family(
        "raftctl_member_matched_index",
        "gauge",
        "On the leader: index of the last entry known to be on the member's disk.",
    );
    matched().for_each(|(name, index)| page.sample("", &[("member", name)], index));
    page.family(
        "raftctl_member_last_contact_seconds",
        "gauge",
        "On the leader: time since the last message from the member.",
    );
    for member in &status.members {
        if let Some(age_ms) = member.last_contact_ms {
            page.sample("", &[("member", &member.name)], seconds(age_ms));
        }
    }
}

/// The judgement that `raftctl status` also shows; only a leader knows it.
fn judgement(page: &mut Page, judgement: Option<&Judgement>) {
    let Some(judgement) = judgement else { return };
    if let Some(takes_writes) = judgement.takes_writes {
        page.gauge("raftctl_takes_writes", "On the leader: 1 if the cluster accepts writes.", u8::from(takes_writes));
    }
    if let Some(can_lose) = judgement.can_lose {
        let help = "On the leader: number of voters that can still fail without blocking writes.";
        page.gauge("raftctl_can_lose_voters", help, can_lose);
    }
    let help = "On the leader: 1 for a voter that is connected and keeps up, so that it counts towards a majority.";
    page.family("raftctl_voter_keeps_up", "gauge", help);
    for voter in &judgement.voters {
        page.sample("", &[("member", &voter.name)], u8::from(voter.standing.counts()));
    }
}

fn self_checks(page: &mut Page, checks: Option<&CheckFacts>) {
    let Some(checks) = checks else { return };
    page.family("raftctl_check_passed_timestamp_seconds", "gauge", "Time at which the node last passed a self-check.");
    let passes =
        [("memory", checks.memory_passed_ms), ("files", checks.files_passed_ms), ("comparison", checks.compared_ms)];
    for (check, passed_ms) in passes {
        if let Some(passed_ms) = passed_ms {
            page.sample("", &[("check", check)], seconds(passed_ms));
        }
    }
    let help = "Members that are not compared with the node, because they run another version.";
    page.gauge("raftctl_members_not_compared", help, checks.not_compared.len());
    let help = "1 if the node cannot repair itself, and must be replaced.";
    page.gauge("raftctl_needs_replacement", help, u8::from(checks.needs_replacement));
    page.gauge("raftctl_state_repairs", "Repairs of its state that the node has on record.", checks.repairs);
    if let Some(repaired_ms) = checks.last_repair_ms {
        let help = "Time at which the node last repaired its state.";
        page.gauge("raftctl_state_repair_timestamp_seconds", help, seconds(repaired_ms));
    }
}

fn clients(page: &mut Page, facts: &MetricsInput) {
    page.tally("raftctl_client_requests_total", "Requests from clients.", "kind", &facts.requests);
    let help = "Responses to clients: ok, redirected to the leader, or the error code.";
    page.tally("raftctl_client_answers_total", help, "outcome", &facts.answers);
    page.gauge("raftctl_client_requests_open", "Requests waiting for a response.", facts.requests_open);
    let sorts = [("clients", &facts.clients), ("peers", &facts.peers)];
    let mut by_sort = |name, kind, help, count: fn(&Traffic) -> u64| {
        page.family(name, kind, help);
        sorts.iter().for_each(|(sort, traffic)| page.sample("", &[("with", sort)], count(traffic)));
    };
    by_sort("raftctl_connections_open", "gauge", "Open connections.", |one| one.open);
    by_sort("raftctl_connections_opened_total", "counter", "Connections since the process started.", |one| one.opened);
    by_sort("raftctl_received_bytes_total", "counter", "Bytes received over UDP.", |one| one.received_bytes);
    by_sort("raftctl_sent_bytes_total", "counter", "Bytes sent over UDP.", |one| one.sent_bytes);
    let help = "Messages whose sender did not match their certificate.";
    page.counter("raftctl_refused_messages_total", help, facts.status.refused_messages);
}

fn process(page: &mut Page, facts: &MetricsInput) {
    let status = &facts.status;
    page.family("raftctl_problem", "gauge", "1 for each current problem; see `raftctl explain CODE`.");
    facts.problems.iter().for_each(|code| page.sample("", &[("code", code)], 1));
    let unix = |time: &str| time.parse::<jiff::Timestamp>().ok().map(jiff::Timestamp::as_second);
    if let Some(expires) = status.cert_expires.as_deref().and_then(unix) {
        page.gauge("raftctl_certificate_expiry_timestamp_seconds", "Expiry time of the node's certificate.", expires);
    }
    if let Some(expires) = status.authority_expires.as_deref().and_then(unix) {
        let help = "Expiry time of the CA certificate.";
        page.gauge("raftctl_authority_expiry_timestamp_seconds", help, expires);
    }
    if let Some(started) = unix(&status.started) {
        page.gauge("raftctl_process_start_timestamp_seconds", "Start time of the node's process.", started);
    }
    if let Some(usage) = facts.usage {
        page.gauge("raftctl_process_resident_memory_bytes", "Resident memory of the process.", usage.resident_bytes);
        page.counter("raftctl_process_cpu_seconds_total", "CPU time, user and system.", seconds(usage.cpu_ms));
    }
    let help = "Time of day by the node's clock.";
    page.gauge("raftctl_clock_timestamp_seconds", help, seconds(facts.wall_ms));
    facts.resources.iter().for_each(|(name, help, value)| page.gauge(name, help, value));
    page.family("raftctl_build_info", "gauge", "1, labelled with the version of the binary and the node.");
    page.sample("", &[("version", &status.version), ("node", &status.name)], 1);
}

fn seconds(millis: u64) -> f64 {
    core::time::Duration::from_millis(millis).as_secs_f64()
}

/// The text as it grows. Samples belong to the family that was begun last.
pub(crate) struct Page {
    pub(crate) text: String,
    family: &'static str,
    /// The label that all samples have, as text.
    cluster: String,
}

impl Page {
    pub(crate) fn of(cluster: &str) -> Page {
        Page { text: String::new(), family: "", cluster: format!("cluster=\"{}\"", escaped(cluster)) }
    }

    pub(crate) fn family(&mut self, name: &'static str, kind: &str, help: &str) {
        self.family = name;
        let _ = writeln!(self.text, "# HELP {name} {help}\n# TYPE {name} {kind}");
    }

    pub(crate) fn gauge(&mut self, name: &'static str, help: &str, value: impl Display) {
        self.family(name, "gauge", help);
        self.sample("", &[], value);
    }

    pub(crate) fn counter(&mut self, name: &'static str, help: &str, value: impl Display) {
        self.family(name, "counter", help);
        self.sample("", &[], value);
    }

    fn tally(&mut self, name: &'static str, help: &str, label: &str, tally: &Tally) {
        self.family(name, "counter", help);
        tally.0.iter().for_each(|(word, count)| self.sample("", &[(label, word)], count));
    }

    pub(crate) fn histogram(&mut self, name: &'static str, help: &str, histogram: &Histogram) {
        self.family(name, "histogram", help);
        self.buckets(&[], histogram);
    }

    /// Each bucket includes all faster ones, as the format demands.
    pub(crate) fn buckets(&mut self, labels: &[(&str, &str)], histogram: &Histogram) {
        let mut count = 0;
        for (longest, in_bucket) in &histogram.buckets {
            count += in_bucket;
            self.sample("_bucket", &[labels, &[("le", &longest.to_string())]].concat(), count);
        }
        count += histogram.slower;
        self.sample("_bucket", &[labels, &[("le", "+Inf")]].concat(), count);
        self.sample("_sum", labels, histogram.total_seconds);
        self.sample("_count", labels, count);
    }

    pub(crate) fn sample(&mut self, suffix: &str, labels: &[(&str, &str)], value: impl Display) {
        let _ = write!(self.text, "{}{suffix}{{", self.family);
        for (label, word) in labels {
            let _ = write!(self.text, "{label}=\"{}\",", escaped(word));
        }
        let _ = writeln!(self.text, "{}}} {value}", self.cluster);
    }
}

fn escaped(word: &str) -> String {
    word.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

/// One number of the text.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Sample {
    /// For a histogram with its ending: `_bucket`, `_sum` or `_count`.
    pub name: String,
    /// `gauge`, `counter` or `histogram`.
    #[serde(rename = "type")]
    pub kind: String,
    pub labels: BTreeMap<String, String>,
    pub value: serde_json::Number,
}

/// Reads what `render` wrote.
///
/// # Errors
/// The first line that is not of that form.
pub fn parse(text: &str) -> Result<Vec<Sample>, String> {
    let mut samples = Vec::new();
    let mut kind = "";
    for line in text.lines() {
        if let Some(comment) = line.strip_prefix("# ") {
            kind = comment.strip_prefix("TYPE ").and_then(|rest| rest.split_once(' ')).map_or(kind, |(_, kind)| kind);
            continue;
        }
        samples.push(parse_sample(line, kind).ok_or_else(|| line.to_owned())?);
    }
    Ok(samples)
}

fn parse_sample(line: &str, kind: &str) -> Option<Sample> {
    let (series, value) = line.rsplit_once(' ')?;
    let value = match value.parse::<u64>() {
        Ok(whole) => whole.into(),
        Err(_) => serde_json::Number::from_f64(value.parse().ok()?)?,
    };
    let (name, mut rest) = series.split_once('{').unwrap_or((series, "}"));
    let mut labels = BTreeMap::new();
    while rest != "}" {
        let (label, quoted) = rest.trim_start_matches(',').split_once("=\"")?;
        let (word, behind) = unescaped(quoted)?;
        labels.insert(label.to_owned(), word);
        rest = behind;
    }
    Some(Sample { name: name.to_owned(), kind: kind.to_owned(), labels, value })
}

/// The word up to its closing quote, and what follows.
fn unescaped(quoted: &str) -> Option<(String, &str)> {
    let mut word = String::new();
    let mut characters = quoted.char_indices();
    loop {
        match characters.next()? {
            (at, '"') => return Some((word, &quoted[at + 1..])),
            (_, '\\') => word.push(match characters.next()?.1 {
                'n' => '\n',
                other => other,
            }),
            (_, character) => word.push(character),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use raftctl_kv::api::judgement::Known;
    use raftctl_kv::api::{MemberKind, MemberStatus, NodeState, NodeStatus};
    use raftctl_raft::{Index, NodeId, Term};

    use super::*;

    /// The worst name that a label may have to hold.
    const CLUSTER: &str = "a \"b\\c\"\nd {{ x }}";

    fn facts() -> MetricsInput {
        let member = |name: &str, matched| MemberStatus {
            id: NodeId(matched),
            name: name.to_owned(),
            role: MemberKind::Voter,
            matched: Some(Index(matched)),
            last_contact_ms: Some(1_250),
            ..MemberStatus::default()
        };
        let status = NodeStatus {
            cluster: CLUSTER.to_owned(),
            name: "n1".to_owned(),
            state: NodeState::Leader,
            term: Term(7),
            leader: Some(NodeId(1)),
            first: Index(11),
            last: Index(40),
            quorum_contact: true,
            election_timeout_ms: 1_000,
            members: vec![member("n1", 40), member("n2", 39)],
            started: "1970-01-01T00:01:00Z".to_owned(),
            authority_expires: Some("1970-01-01T00:02:00Z".to_owned()),
            version: "0.1.0".to_owned(),
            standings: [40, 39].map(|id| (NodeId(id), raftctl_kv::api::MemberHealth::KeepsUp)).to_vec(),
            ..NodeStatus::default()
        };
        let mut answers = Tally::default();
        for (word, count) in [("ok", 5), ("E0503", 1), ("ok", 2)] {
            answers.add(word, count);
        }
        let syncs = Histogram { buckets: vec![(0.000_05, 3), (0.001, 4)], slower: 1, total_seconds: 0.25 };
        let judgement = Some(Judgement::by_leader(&status, &Known::default()));
        let wall_ms = 86_400_500;
        let checks = CheckFacts { files_passed_ms: Some(90_000), repairs: 2, ..CheckFacts::default() };
        MetricsInput {
            status: NodeStatus { checks: Some(checks), ..status },
            wall_ms,
            judgement,
            problems: vec!["E0706"],
            answers,
            syncs,
            ..MetricsInput::default()
        }
    }

    fn value(samples: &[Sample], name: &str, labels: &[(&str, &str)]) -> Option<String> {
        let all = labels.iter().chain(&[("cluster", CLUSTER)]);
        let labels: BTreeMap<String, String> =
            all.map(|(label, word)| ((*label).to_owned(), (*word).to_owned())).collect();
        samples.iter().find(|one| one.name == name && one.labels == labels).map(|one| one.value.to_string())
    }

    #[test]
    fn the_metrics_have_the_values_of_the_facts() {
        let samples = parse(&render(&facts())).unwrap();
        for (name, labels, expected) in [
            ("raftctl_term", &[][..], "7"),
            ("raftctl_role", &[("role", "leader")], "1"),
            ("raftctl_role", &[("role", "follower")], "0"),
            ("raftctl_log_entries", &[], "30"),
            ("raftctl_member_matched_index", &[("member", "n2")], "39"),
            ("raftctl_member_last_contact_seconds", &[("member", "n2")], "1.25"),
            ("raftctl_client_answers_total", &[("outcome", "ok")], "7"),
            ("raftctl_sync_duration_seconds_bucket", &[("le", "0.00005")], "3"),
            ("raftctl_sync_duration_seconds_bucket", &[("le", "0.001")], "7"),
            ("raftctl_sync_duration_seconds_bucket", &[("le", "+Inf")], "8"),
            ("raftctl_sync_duration_seconds_count", &[], "8"),
            ("raftctl_problem", &[("code", "E0706")], "1"),
            ("raftctl_check_passed_timestamp_seconds", &[("check", "files")], "90"),
            ("raftctl_state_repairs", &[], "2"),
            ("raftctl_takes_writes", &[], "1"),
            ("raftctl_can_lose_voters", &[], "0"),
            ("raftctl_voter_keeps_up", &[("member", "n2")], "1"),
            ("raftctl_process_start_timestamp_seconds", &[], "60"),
            ("raftctl_authority_expiry_timestamp_seconds", &[], "120"),
            ("raftctl_clock_timestamp_seconds", &[], "86400.5"),
            ("raftctl_build_info", &[("node", "n1"), ("version", "0.1.0")], "1"),
        ] {
            assert_eq!(value(&samples, name, labels).as_deref(), Some(expected), "{name}{labels:?}");
        }
        assert_eq!(value(&samples, "raftctl_disk_free_bytes", &[]), None, "what is not known is left out");
    }

    #[test]
    fn every_family_is_declared_once_with_its_type_and_counters_end_in_total() {
        let meter = std::sync::Arc::new(EtcdMeter::default());
        let connection = meter.connected();
        meter.count_call("KV/Range");
        let text = render(&facts()) + &render_etcd(CLUSTER, &meter);
        let samples = parse(&text).unwrap();
        assert_eq!(value(&samples, "raftctl_etcd_connections_open", &[]).as_deref(), Some("1"));
        assert_eq!(value(&samples, "raftctl_etcd_calls_total", &[("method", "KV/Range")]).as_deref(), Some("1"));
        let without = samples.iter().find(|sample| sample.labels.get("cluster").is_none_or(|name| name != CLUSTER));
        assert_eq!(without, None, "one Prometheus watches several clusters");
        drop(connection);
        assert!(render_etcd("demo", &meter).contains("raftctl_etcd_connections_open{cluster=\"demo\"} 0\n"));
        let mut families = BTreeSet::new();
        let mut family = "";
        for line in text.lines() {
            if let Some(typed) = line.strip_prefix("# TYPE ") {
                let (name, kind) = typed.split_once(' ').unwrap();
                assert!(families.insert(name), "{name} is declared twice");
                assert!(name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'_')) && name.starts_with("raftctl_"));
                assert_eq!(kind == "counter", name.ends_with("_total"), "{typed}");
                family = name;
            } else if !line.starts_with("# HELP ") {
                assert!(line.starts_with(family), "{line} follows the declaration of {family}");
            }
        }
        assert!(families.len() > 25, "{families:?}");
    }

    #[test]
    fn the_text_of_an_older_node_is_read_too() {
        let text = "# TYPE raftctl_term gauge\nraftctl_term 7\nraftctl_role{role=\"leader\"} 1\n";
        let read: Vec<usize> = parse(text).unwrap().iter().map(|sample| sample.labels.len()).collect();
        assert_eq!(read, [0, 1]);
    }

    #[test]
    fn other_texts_are_refused_by_their_line() {
        for wrong in ["", "raftctl_term", "raftctl_term seven", "a{b=\"c} 1", "a{b} 1", "a{b=\"c\"}x 1"] {
            assert_eq!(parse(&format!("a 1\n{wrong}\n")), Err(wrong.to_owned()));
        }
    }
}
