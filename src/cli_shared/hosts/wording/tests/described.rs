//! Hosts that a test describes by the reports of their agents. The survey, the planner and the words are the real ones.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use raftctl_backends::hosts::{SavedCluster, survey};
use raftctl_cluster::host_record::{AppliedFiles, Binary, DATA_HOME, HostRecord, Release};
use raftctl_cluster::plan::addresses::port;
use raftctl_cluster::plan::observed::Leader;
use raftctl_cluster::plan::site::{Offer, Route};
use raftctl_cluster::plan::{self, Goal};
use raftctl_cluster::spec::{self, MemberRole, NodeConfig, NodeSpec, Spec, WITNESS, shared_facts};
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::binaries::Binaries;
use raftctl_hosts::fleet::{Fleet, Notice};
use raftctl_hosts::protocol::{self, Answer, Examined, Frame, HostState, Kind, NodeState, Process, Request};
use raftctl_hosts::session::{Agent, Session};
use raftctl_hosts::transport::{AgentOutput, Transport};
use raftctl_hosts::tunnel::SavedHost;
use raftctl_raft::{ClusterId, Config, ENTRY_VERSION_NEWEST, Member, NodeId};
use raftctl_storage::layout::NodeFile;
use serde_json::{Value, json};

use crate::Context;
use crate::base::arguments::{Environment, GlobalArguments};
use crate::base::failure::to_text;
use crate::hosts::wording::Words;
use crate::hosts::wording::progress::left_alone;
use crate::local::clusters::findings::difference;

pub const CLUSTER_ID: ClusterId = ClusterId(7);

/// The host `hN` has the address `192.0.2.N`, and its node has the id N.
#[derive(Clone)]
pub struct Described {
    /// The reports by destination. Any other host is unreachable.
    pub hosts: BTreeMap<String, HostState>,
    /// The file whose hosts are in the user's context.
    pub context: Spec,
    /// The note in each log that names the cluster that has replaced this one.
    pub successor: Option<String>,
    /// It answers while a majority of its voters runs.
    pub leader: Leader,
}

/// A file for the cluster `prod` with these nodes.
pub fn file(nodes: &str) -> Spec {
    spec::parse("prod.yaml", &format!("cluster: prod\nnodes: [{nodes}]"), None, &[]).unwrap()
}

/// The nodes and the command have the version `installed`.
pub fn binary(version: &str) -> Binary {
    Binary {
        hash: version.to_owned(),
        version: version.to_owned(),
        build: None,
        entry_version: Some(ENTRY_VERSION_NEWEST),
    }
}

pub fn empty_host(name: &str) -> HostState {
    HostState { boot: name.to_owned(), has_trust_rule: true, addresses: vec![address(name)], ..HostState::default() }
}

fn number(host: &str) -> u8 {
    host.trim_start_matches('h').parse().unwrap()
}

fn address(host: &str) -> IpAddr {
    IpAddr::from([192, 0, 2, number(host)])
}

fn running_host(route: &Route, node: &NodeSpec) -> HostState {
    let listen = SocketAddr::new(address(&route.destination), port(&node.own));
    let directory = route.data_dir.clone().unwrap_or_else(|| Path::new(DATA_HOME).join("prod"));
    let mut record = HostRecord::new("prod", &node.name, directory, Release::of(binary("installed")));
    record.cluster_id = Some(CLUSTER_ID.to_string());
    let file = NodeFile {
        cluster: "prod".to_owned(),
        cluster_id: CLUSTER_ID,
        id: NodeId(number(&route.destination).into()),
        name: node.name.clone(),
        listen: listen.to_string(),
        advertise: listen.to_string(),
        http: None,
        etcd: None,
        peers: Default::default(),
        storage: Default::default(),
    };
    let node = NodeState {
        file,
        config: NodeConfig { listen: Some(listen), ..node.own.clone() },
        is_removed: false,
        is_elsewhere: false,
        is_installed: true,
        process: Some(Process { hash: record.release.binary.hash.clone(), hold: None }),
        is_unprivileged: false,
        ca_made_s: None,
        secrets: None,
    };
    HostState { record: Some(record), is_saved: true, node: Some(node), ..empty_host(&route.destination) }
}

impl Described {
    /// The hosts after `cluster up` of a file with these nodes.
    pub fn cluster(nodes: &str) -> Described {
        let spec = file(nodes);
        let mut hosts = BTreeMap::new();
        let mut members = Vec::new();
        let mut learners = Vec::new();
        for (route, node) in Route::of_file(&spec).into_iter().zip(&spec.nodes) {
            let host = running_host(&route, node);
            let NodeFile { id, name, advertise, .. } = host.node.clone().unwrap().file;
            members.push(Member { id, name, address: advertise, storage: Default::default() });
            if node.role == MemberRole::Learner {
                learners.push(id);
            }
            hosts.insert(route.destination, host);
        }
        let mut settings = shared_facts(spec.first_settings());
        settings.insert(WITNESS.key.to_owned(), WITNESS.text(&None));
        let leader = Leader { name: None, config: Config::of(members, learners), settings };
        let mut described = Described { hosts, context: spec, successor: None, leader };
        described.record_file(nodes);
        described
    }

    /// Notes on all hosts that a file with these nodes was applied. The nodes stay as they are.
    pub fn record_file(&mut self, nodes: &str) {
        for record in self.hosts.values_mut().filter_map(|host| host.record.as_mut()) {
            let serial = record.files.serial + 1;
            record.files = AppliedFiles { serial, applied: file(nodes).facts(), ..AppliedFiles::default() };
        }
    }

    pub fn node(&mut self, host: &str) -> &mut NodeState {
        self.hosts.get_mut(host).unwrap().node.as_mut().unwrap()
    }

    pub fn record(&mut self, host: &str) -> &mut HostRecord {
        self.hosts.get_mut(host).unwrap().record.as_mut().unwrap()
    }

    /// The first plan for a goal, in words. Each part begins with its kind, such as `question: ` or `error[E0242]: `.
    /// `named`: the nodes of the cluster file, if the goal itself has none.
    pub fn says(&self, goal: &Goal, named: Option<&str>) -> String {
        let home = tempfile::tempdir().unwrap();
        let environment = Environment { home: Some(home.path().to_path_buf()), ..Environment::default() };
        let context = Context::new(GlobalArguments { quiet: true, ..GlobalArguments::default() }, environment);
        let spec = match goal {
            Goal::File(goal) => Some(goal.description.spec.clone()),
            Goal::Recovered(description) => Some(description.spec.clone()),
            _ => named.map(file),
        };
        let (fleet, mut lines) = self.observe(&context, goal, spec.as_ref());
        let words = Words { goal: Some(goal), ..Words::new(&context, &fleet) };
        let refusal = match plan::plan(goal, &fleet.hosts, &[]) {
            Ok(plan) => {
                let findings = plan.findings_of_preview().flat_map(|warning| words.warning(warning));
                lines.extend(findings.map(|found| format!("warning: {}", json!(found)["message"].as_str().unwrap())));
                lines.extend(plan.steps.differences.iter().map(|found| format!("difference: {}", difference(found))));
                lines.extend(words.plan(&plan).iter().map(|line| format!("step: {line}")));
                lines.extend(words.questions(&plan.questions).iter().map(|line| format!("question: {line}")));
                plan.refusal
            }
            Err(refusal) => Some(refusal),
        };
        lines.extend(refusal.map(|refusal| to_text(&words.refusal(&refusal))));
        anstream::adapter::strip_str(&lines.join("\n")).to_string()
    }

    /// Observes only what the planner asks for. Also returns the warnings of the survey.
    fn observe(&self, context: &Context, goal: &Goal, spec: Option<&Spec>) -> (Fleet, Vec<String>) {
        let mut fleet = Fleet::new("prod", Box::new(self.clone()), Binaries::new(&[]).unwrap(), Agent::New, None);
        fleet.seeks_survivors = matches!(goal, Goal::Recovered(_));
        let warnings = RefCell::new(Vec::new());
        let notify = |notice: Notice<'_>| {
            let text = match notice {
                Notice::LeftAlone(route) => left_alone(route),
                Notice::Crashed(crash) => crash.what.clone(),
                _ => panic!("an unexpected notice"),
            };
            warnings.borrow_mut().push(format!("warning: {text}"));
        };
        survey(context, &mut fleet, spec, Some(self.saved_context()), &notify).unwrap();

        let needs = plan::needs(goal, fleet.hosts.policy(), &[]);
        let config = &self.leader.config;
        let running = fleet.hosts.nodes().filter(|(site, node)| site.is_running() && config.is_voter(node.id)).count();
        if running > config.voters.len() / 2 {
            fleet.hosts.has_majority = needs.majority.then_some(true);
            if needs.leader.is_some() {
                fleet.hosts.leader = Ok(self.leader.clone());
            }
        }
        if needs.offers {
            let offer = Offer { hash: binary("installed").hash, shown: "this binary".to_owned(), staged: None };
            fleet.hosts.sites.iter_mut().for_each(|site| site.host.offer = Some(offer.clone()));
        }
        if needs.logs {
            fleet.add_logs().unwrap();
        }
        (fleet, warnings.into_inner())
    }

    fn saved_context(&self) -> SavedCluster {
        let host = |Route { node, destination, .. }| SavedHost { node, destination, address: None, local: None };
        let hosts = Route::of_file(&self.context).into_iter().map(host).collect();
        SavedCluster { cluster_id: CLUSTER_ID.to_string(), hosts, addresses: Vec::new(), directory: PathBuf::new() }
    }

    /// All logs have the same entries.
    fn log(&self, node: &NodeState) -> Examined {
        let config = &self.leader.config;
        Examined {
            cluster_id: node.file.cluster_id,
            node: node.file.id,
            name: node.file.name.clone(),
            term: 1,
            index: 9,
            last_write: 9,
            time: None,
            voter_sets: vec![config.voters.iter().map(|id| (*id, config.name_of(*id))).collect()],
            members: config.members.iter().map(|member| (member.name.clone(), member.address.clone())).collect(),
            can_vote: !node.is_removed,
            damage: None,
            last_write_term: 1,
            outline: raftctl_inspect::outline::Outline::ending_at(raftctl_raft::LogId::new(9, 1)),
            witnesses: Vec::new(),
            successor: self.successor.clone(),
            stores: Vec::new(),
        }
    }
}

impl Transport for Described {
    fn open(&self, route: &Route, _: &Binaries, _: Agent) -> Result<Session, Failure> {
        let Some(state) = self.hosts.get(&route.destination).cloned() else {
            return Err(Failure::new(Code::HostUnreachable, format!("cannot reach {route}")));
        };
        let (input, requests) = UnixStream::pair().unwrap();
        let agent = DescribedAgent { log: state.node.as_ref().map(|node| self.log(node)), state, requests };
        let mut session = Session::over(&route.to_string(), "Linux x86_64".to_owned(), Box::new(agent), input)?;
        session.address = Some(address(&route.destination));
        Ok(session)
    }
}

/// Answers each request when the session reads the answer.
struct DescribedAgent {
    state: HostState,
    log: Option<Examined>,
    requests: UnixStream,
}

impl AgentOutput for DescribedAgent {
    fn read_frame(&mut self) -> io::Result<Frame> {
        let (kind, bytes) = protocol::read_frame(&mut self.requests)?;
        if kind == Kind::Heartbeat {
            return Ok((kind, bytes));
        }
        self.state.time_s = jiff::Timestamp::now().as_second();
        let answer: Answer<Value> = match serde_json::from_slice(&bytes)? {
            Request::Look { .. } => Ok(json!(self.state)),
            Request::Examine { .. } => Ok(json!(self.log)),
            other => panic!("an unexpected request: {other:?}"),
        };
        Ok((Kind::Message, serde_json::to_vec(&answer)?))
    }

    fn lost(&self, what: String, error: &io::Error) -> Failure {
        panic!("{what}: {error}")
    }
}
