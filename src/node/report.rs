//! Reports of a node about itself: its status, its metrics, and whether it is ready to serve.

use core::time::Duration;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::api::judgement::Known;
use raftctl_kv::api::problems::{self, Gate, Problem, Severity};
use raftctl_kv::api::{
    Answer, ClientId, Consistency, HEARD_TIMEOUTS, Judgement, MemberHealth, NodeStatus, Query, Request, RequestBody,
    Response,
};
use raftctl_net::host_names::is_loopback;
use raftctl_observe::EtcdMeter;
use raftctl_observe::etcd_metrics::{self, EtcdFacts};
use raftctl_observe::metrics::{self, Histogram, MetricsInput, Tally};
use raftctl_raft::{Index, NodeId, Time};
use raftctl_replica::Input;
use raftctl_storage::{SYNC_CLASSES_MICROS, SyncCounts, layout};
use raftctl_system::clock::wall_ms;
use raftctl_system::usage;
use raftctl_transport::identity::host_of;

use crate::event_loop::EventLoop;
use crate::http::{Page, PageRequest, Reply};
use crate::resources::bytes_below;
use crate::round_trips::Load;

/// Client id of the node itself; the transport numbers the others from 1.
pub const OWN: ClientId = ClientId(0);

/// Code of the problem that the node's TCP port cannot be used.
pub const TCP_UNUSABLE: Code = Code::TcpUnusable;

/// Code of the problem that the address for health checks and metrics cannot be used.
pub const HTTP_UNUSABLE: Code = Code::HttpUnavailable;

/// Code of the problem that the address for programs written for etcd cannot be used.
pub const ETCD_UNUSABLE: Code = Code::EtcdUnavailable;

/// Code of the problem that a node has received etcd requests that it cannot read, and the time for which the node
/// reports this problem.
pub const ETCD_UNREADABLE: Code = Code::EtcdClientFailed;
const UNREADABLE_REPORTED_FOR: Duration = Duration::from_secs(600);

/// Id of the read that proves readiness; reads for state queries have other ids.
const READINESS: u64 = 0;

/// Counters since the process began.
#[derive(Debug, Default)]
pub struct Counts {
    pub requests: Tally,
    pub answers: Tally,
    pub snapshots_taken: u64,
    pub load: Load,
    leader: Option<NodeId>,
    leader_changes: u64,
}

impl Counts {
    pub fn note_leader(&mut self, leader: Option<NodeId>) {
        self.leader_changes += u64::from(core::mem::replace(&mut self.leader, leader) != leader && leader.is_some());
    }
}

/// Whether this node has caught up since it started, or was last unable to serve. A linearizable read proves this: it is
/// answered once the node has applied everything that was committed when the read was sent (R93).
#[derive(Debug, Default)]
pub struct Readiness {
    pub(crate) has_caught_up: bool,
    /// Whether such a read is in progress.
    is_reading: bool,
    /// Requests that wait for the result of the read.
    waiting: Vec<PageRequest>,
}

impl EventLoop {
    /// Answers an HTTP request, at once or when the answer is known.
    pub(crate) fn take_page_request(&mut self, now: Time, request: PageRequest) {
        let reply = match request.page {
            Page::Health => good("the node works"),
            Page::Metrics => Reply { is_good: true, text: self.metrics(now) },
            Page::Integrity => self.failed_probe(now, Gate::Integrity).unwrap_or_else(|| good("no damage is known")),
            Page::Readiness => match self.failed_probe(now, Gate::Readiness) {
                Some(reply) => reply,
                None if self.readiness.has_caught_up && self.condition().is_ready() => good("ready"),
                None if self.replica.core().recent_leader(now).is_none() => bad("no leader is known"),
                None if !self.condition().is_ready() => bad(&format!("the node {}", self.condition())),
                None => {
                    self.readiness.waiting.retain(|waiting| !waiting.answer.is_closed());
                    self.readiness.waiting.push(request);
                    return self.begin_reading(now);
                }
            },
        };
        // The client may have gone already.
        let _ = request.answer.send(reply);
    }

    /// The reply has only the code, because probes need no authentication and a message may name a key.
    fn failed_probe(&self, now: Time, gate: Gate) -> Option<Reply> {
        let name = self.name_of(self.replica.core().id());
        let problem = self.status(now).problems.into_iter().find(|problem| problem.blocks_at(gate, &name))?;
        Some(bad(&format!("the node reports {}", problem.code)))
    }

    fn begin_reading(&mut self, now: Time) {
        if core::mem::replace(&mut self.readiness.is_reading, true) {
            return;
        }
        let query = Query::Get { key: Vec::new() };
        let ask = RequestBody::Read { query, consistency: Consistency::Linearizable, at_least: Index(0) };
        self.replica.step(now, wall_ms(), Input::Client { client: OWN, request: Request { id: READINESS, ask } });
    }

    /// Takes a response if it answers one of the node's own reads.
    pub(crate) fn take_own_answer(&mut self, client: ClientId, response: &Response) -> bool {
        let Response { id, answer } = response;
        if client != OWN {
            return false;
        }
        if *id != READINESS {
            self.end_state_queries(*id, answer);
            return true;
        }
        self.readiness.is_reading = false;
        self.readiness.has_caught_up = matches!(answer, Answer::Value { .. });
        let reply = if self.readiness.has_caught_up { good("ready") } else { bad("the node has not caught up yet") };
        for request in self.readiness.waiting.drain(..) {
            let _ = request.answer.send(reply.clone());
        }
        true
    }

    pub(crate) fn status(&self, now: Time) -> NodeStatus {
        let mut status = self.replica.status(now);
        self.complete_status(&mut status);
        status
    }

    /// Adds the paths, the version and the disk of the process to the replica's status.
    pub(crate) fn describe_process(&self, status: &mut NodeStatus) {
        status.cluster.clone_from(&self.facts.cluster);
        status.pid = std::process::id();
        env!("CARGO_PKG_VERSION").clone_into(&mut status.version);
        status.started.clone_from(&self.facts.started);
        status.data_dir.clone_from(&self.facts.data_dir);
        status.log_file.clone_from(&self.facts.log_file);
        status.http.clone_from(&self.facts.http);
        self.membership.access.describe(status);
        status.unsafe_sync = self.facts.unsafe_sync;
        status.sync_p99_ms = self.sync_latency.p99_ms();
        status.disk_free_bytes = layout::disk_free_bytes(Path::new(&self.facts.data_dir)).ok();
        status.disk_low = self.disk.is_low();
        status.refused_messages = self.transport.refused_messages();
        status.cut = self.cuts.links();
        let last = self.replica.core().snapshot().map(|snapshot| snapshot.last);
        let written = last.and_then(|last| layout::snapshot_time(Path::new(&self.facts.data_dir), last));
        status.snapshot_time =
            written.and_then(|time| jiff::Timestamp::try_from(time).ok()).map(|time| time.to_string());
    }

    /// Adds all that only the process knows to the replica's status.
    pub(crate) fn complete_status(&self, status: &mut NodeStatus) {
        self.describe_process(status);
        status.problems.extend(self.seen_problems());
        status.problems.extend(self.client_problems());
        status.problems.extend(self.quotas.problem());
        status.has_external_ca = self.membership.access.is_key_external();
        self.file_checks.complete(status, self.replica.core());
        status.disk_needed_bytes = Some(self.disk.needed_bytes());
        status.oldest_state = *self.oldest_state.lock().expect("no holder of the lock panics");
        status.clients = u32::try_from(self.transport.client_count()).unwrap_or(u32::MAX);
        status.backup = self.facts.backup.as_ref().map(|backup| backup.reports.borrow().recent_facts());
        status.clock_ms = Some(wall_ms());
        status.build = raftctl_system::build_id::own().map(str::to_owned);
        status.has_secret = self.facts.secret.is_some();
        status.secret_fingerprint = self.facts.secret.as_ref().and_then(|fingerprint| fingerprint.borrow().clone());
        status.etcd.clone_from(&self.facts.etcd);
        status.faults = self.faults.present().clone();
        if let Some(facts) = &mut status.witness {
            self.witness.complete(self.clock.now(), facts);
        }
        if let (Some(facts), Some(program)) = (&mut status.program, &self.program) {
            facts.is_starting = program.is_starting();
        }
        let connected = self.transport.connected_peers();
        let core = self.replica.core();
        let others = core.config().members.iter().map(|member| member.id).filter(|id| *id != core.id());
        status.apart_from = others.filter(|id| !connected.contains(id)).collect();
    }

    /// Problems that only the process knows, and for which a status has no field. `Replica::status` has those
    /// that only the replica knows.
    fn seen_problems(&self) -> Vec<Problem> {
        let core = self.replica.core();
        let name = core.config().member(core.id()).map(|member| member.name.as_str());
        let http = self.facts.is_http_unusable.then(|| {
            let message = format!("{} cannot serve health checks and metrics", name.unwrap_or("a node"));
            let fix = "its log shows why the address is not available; change `http` in its node.yaml";
            Problem::new(HTTP_UNUSABLE, Severity::Warning, name, message, fix)
        });
        let etcd = self.facts.is_etcd_unusable.then(|| {
            let message = format!("{} cannot serve the etcd API", name.unwrap_or("a node"));
            let fix = "its log shows why the address is not available; change `etcd` in its node.yaml";
            Problem::new(ETCD_UNUSABLE, Severity::Warning, name, message, fix)
        });
        let tcp = self.transport.tcp_error().map(|error| {
            let port = self.transport.local_addr().port();
            let message = format!("{} cannot serve clients on TCP port {port}: {error}", name.unwrap_or("a node"));
            Problem::new(TCP_UNUSABLE, Severity::Warning, name, message, "free that port, then restart the node")
        });
        let is_unreadable = |meter: &&Arc<EtcdMeter>| meter.was_unreadable_within(UNREADABLE_REPORTED_FOR);
        let client = self.services.etcd_meter.as_ref().filter(is_unreadable).map(|_| {
            let message = format!("a client cannot use the etcd API of {}", name.unwrap_or("a node"));
            let fix = "give it endpoints as HOST:PORT, or update its etcd client";
            Problem::new(ETCD_UNREADABLE, Severity::Warning, name, message, fix)
        });
        let client = client.into_iter().chain(self.membership.missing_host(name));
        let hosts = core.config().members.iter().map(|member| host_of(&member.address));
        // All loopback addresses are one machine.
        let hosts: BTreeSet<&str> = hosts.map(|host| if is_loopback(host) { "localhost" } else { host }).collect();
        let witness = self.witness.problem(name, hosts.len() > 1);
        let backup = self.facts.backup.iter().flat_map(|backup| backup.reports.borrow().problems(name));
        let scarce = self.scarce_resources(name).into_iter().chain(witness).chain(backup);
        let peers = self
            .refused_copies()
            .into_iter()
            .chain(self.distrusted_peers())
            .chain(name.and_then(|name| self.earlier_crash.problem(name)));
        let peers = peers.chain(self.members_with_other_history()).chain(self.former_nodes(name));
        let peers = peers.chain(self.retired_nodes(name)).chain(self.old_volume_problem(name));
        let peers = peers.chain(self.replacement_problem(name)).chain(self.problems_of_cluster());
        // A lack of memory has advice of its own.
        let peers =
            peers.chain(name.filter(|_| !self.memory.is_short()).and_then(|name| self.condition().problem(name)));
        peers.chain(tcp).chain(http).chain(etcd).chain(client).chain(scarce).chain(self.reached_limits(name)).collect()
    }

    /// Only the leader reports these, so that a status has each once.
    fn problems_of_cluster(&self) -> Vec<Problem> {
        if !self.replica.is_leader() {
            return Vec::new();
        }
        let config = self.replica.core().config();
        let stolen = self.facts.backup.as_ref().and_then(|backup| backup.reports.borrow().stolen_key(config));
        let dir = Path::new(&self.facts.data_dir).parent();
        let upgrade = dir.is_some_and(|dir| layout::files::UPGRADE_OPEN.path_in(dir).exists()).then(|| {
            let fix = ("when the new version has proved itself: ", raftctl("cluster upgrade").with("--finish"));
            Problem::new(Code::UpgradeOpen, Severity::Info, None, "an upgrade is still open", fix)
        });
        stolen.into_iter().chain(upgrade).collect()
    }

    /// The text of `/metrics`.
    pub(crate) fn metrics(&self, now: Time) -> String {
        let status = self.status(now);
        let (clients, peers) = self.transport.traffic();
        let mut answers = self.counts.answers.clone();
        self.transport.refused_requests().into_iter().for_each(|(code, count)| answers.add(code, count));
        let is_leader = status.is_leader();
        let judgement = is_leader.then(|| Judgement::by_leader(&status, &Known::default()));
        let input = MetricsInput {
            problems: self.problems(&status, judgement.as_ref()),
            judgement,
            entries_applied: self.replica.entries_applied(),
            snapshots_taken: self.counts.snapshots_taken,
            requests: self.counts.requests.clone(),
            answers,
            requests_open: self.transport.open_requests() as u64,
            clients,
            peers,
            syncs: histogram(&self.sync_latency.counts()),
            usage: usage::of_this_process(),
            wall_ms: wall_ms(),
            resources: self.resources().into_iter().chain(super::backup::gauges(status.backup.as_ref())).collect(),
            witness_requests: self.witness.requests,
            status,
        };
        let for_etcd = self.services.etcd_meter.as_deref().map(|meter| self.etcd_metrics(&input, meter));
        let (meter, native) = (&self.services.principals.meter, &self.native_clients.durations);
        let of_clients = meter.render(&input.status.cluster, native, &self.expiries());
        metrics::render(&input) + &of_clients + &for_etcd.unwrap_or_default()
    }

    fn etcd_metrics(&self, input: &MetricsInput, meter: &EtcdMeter) -> String {
        let links = self.transport.peer_links();
        meter.note_round_trips(&links.iter().map(|(peer, _, round_trip)| (*peer, *round_trip)).collect());
        let facts = EtcdFacts {
            leader_changes: self.counts.leader_changes,
            data_bytes: bytes_below(Path::new(&self.facts.data_dir)),
            unsent: links.iter().map(|(peer, unsent, _)| (*peer, *unsent)).collect(),
        };
        metrics::render_etcd(&input.status.cluster, meter) + &etcd_metrics::render(input, &facts, meter)
    }

    /// Codes of all problems that this node knows: its own, and those of the cluster around it. Only a leader knows of
    /// problems of others.
    fn problems(&self, status: &NodeStatus, judgement: Option<&Judgement>) -> Vec<&'static str> {
        let mut codes: Vec<&'static str> = problems::of_node(status)
            .iter()
            .chain(&status.problems)
            .filter(|problem| problem.severity > Severity::Info)
            .map(|problem| problem.code.as_str())
            .collect();
        let is_leader = status.is_leader();
        if status.leader.is_none() || judgement.is_some_and(|judged| judged.takes_writes != Some(true)) {
            codes.push(Code::NotWritable.as_str());
        }
        if judgement.is_some_and(|judged| judged.voters.iter().any(|voter| voter.standing == MemberHealth::Behind)) {
            codes.push(Code::VoterLagging.as_str());
        }
        let is_silent = |age_ms: Option<u64>| {
            age_ms.is_none_or(|age_ms| age_ms > u64::from(HEARD_TIMEOUTS) * status.election_timeout_ms)
        };
        if is_leader && status.members.iter().any(|member| is_silent(member.last_contact_ms)) {
            codes.push(Code::MemberSilent.as_str());
        }
        codes.sort_unstable();
        codes.dedup();
        codes
    }
}

fn good(text: &str) -> Reply {
    Reply { is_good: true, text: format!("{text}\n") }
}

fn bad(text: &str) -> Reply {
    Reply { is_good: false, text: format!("{text}\n") }
}

fn histogram(counts: &SyncCounts) -> Histogram {
    let [classes @ .., slower] = counts.by_class;
    let seconds = |micros: u64| core::time::Duration::from_micros(micros).as_secs_f64();
    let longest = SYNC_CLASSES_MICROS.iter().map(|micros| seconds(u64::from(*micros)));
    Histogram { buckets: longest.zip(classes).collect(), slower, total_seconds: seconds(counts.total_micros) }
}
