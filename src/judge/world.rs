//! One run of a plan: nodes, messages, time and clients, until a promise is broken or the cluster has recovered.
//!
//! One event happens at a time, and a node has answered before the next one happens. The judge sets the time. `steps`
//! carries out the steps.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_raft::{Event, LogId, Term};
use raftctl_story::Story;
use serde_json::Value;

use super::account::{Account, Line};
use super::checks::{Broken, Checks, Member, Promise, entry, hold};
use super::clients::{Clients, Op, written_key};
use super::evidence::{self, Evidence};
use super::network::{Campaigns, Network, Packet, is_of};
use super::plan::{Fate, MessageKind, Moment};
use super::protocol::{self, Command, Entry, JudgeLine, Message, NodeLine, Role, Stored, complain};
use super::recording::{self, Recording};
use super::stores::KnownEntries;
use super::{Complaint, Plan, Programs, Take, name};

/// Maximum number of messages in a run: several times as many as in a long one. Beyond that, messages cause each other
/// without end.
const MESSAGES_MAX: u64 = 60_000;

/// How a run ended.
#[derive(Clone, Debug)]
pub struct Report {
    pub broken: Option<Broken>,
    /// What happened, in sentences.
    pub lines: Vec<Line>,
    /// The nodes at the end.
    pub rests: Vec<Rest>,
    /// The run for `raftctl view`, if the caller asked for that.
    pub story: Option<Story>,
    /// Number of lines that the nodes have read.
    pub lines_read: u64,
    /// How many steps of the plan were taken; the others had no part in this.
    pub(super) taken: usize,
}

/// The final state of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rest {
    pub node: String,
    pub is_up: bool,
    pub role: Role,
    pub term: u64,
    pub voted_for: Option<String>,
    pub commit: u64,
    /// The term of each entry.
    pub log: Vec<u64>,
}

/// Why a run ends early.
pub(super) enum End {
    Broken(Broken),
    Fault,
}

impl From<Broken> for End {
    fn from(broken: Broken) -> End {
        End::Broken(broken)
    }
}

/// A planned event.
#[derive(Clone, Debug)]
enum PlannedEvent {
    Wake(usize),
    Arrive(Box<Packet>),
}

pub(super) struct JudgedCluster<'a> {
    pub plan: &'a Plan,
    programs: &'a mut dyn Programs<Fault = ()>,
    pub now: u64,
    queue: BTreeMap<(u64, u64), PlannedEvent>,
    planned: u64,
    lines_read: u64,
    messages_read: u64,
    known_entries: KnownEntries,
    pub members: Vec<Member>,
    /// Key in the queue of the event that wakes each node.
    wakes: Vec<Option<(u64, u64)>>,
    /// Time at which each node last heard a leader.
    heard: Vec<Option<u64>>,
    /// Time at which each node last began to ask for votes.
    asked_at: Vec<u64>,
    pub network: Network,
    pub checks: Checks,
    evidence: Evidence,
    /// The last time at which a follower that is behind came closer to its leader.
    pub catching_up_at: u64,
    /// The last node that restarted its election timer when it refused a vote, since the last election.
    pub postponer: Option<usize>,
    pub clients: Clients,
    pub account: Account,
    pub recording: Option<Recording>,
    /// The node that always draws the shortest election timeout.
    pub fastest: Option<usize>,
    /// A term, and the nodes that draw the shortest election timeout in it.
    pub tie: Option<(u64, Vec<usize>)>,
    /// The node that was the last to vote for another one.
    pub voter: Option<usize>,
    /// The node that crashes as soon as it has stored something, before it sends any message.
    pub next_to_crash: Option<usize>,
    /// The nodes that have answered a `RequestVote` so far.
    pub answerers: BTreeSet<usize>,
    pub campaigns: u64,
    /// Whether a node has asked for votes again without a new term.
    pub asks_again: bool,
    /// Former members, which do not start again.
    pub removed: BTreeSet<usize>,
    /// The event for which the plan waits, and the node at which it has happened.
    pub awaited: Option<Moment>,
    pub subject: Option<usize>,
    /// Steps of the plan that were taken.
    pub taken: usize,
}

/// Runs a plan to its end, and records it for `raftctl view` if `records` is set.
///
/// # Errors
/// A program fails, or breaks the protocol.
pub fn run<P: Programs>(programs: &mut P, plan: &Plan, records: bool) -> Result<Report, P::Fault> {
    let mut keeper = FaultKeeper { programs, fault: None };
    run_dynamic(&mut keeper, plan, records).ok_or_else(|| keeper.fault.expect("only a fault prevents the report"))
}

/// Not generic, so that the judge is compiled once, and with the optimisation of this crate.
fn run_dynamic(programs: &mut dyn Programs<Fault = ()>, plan: &Plan, records: bool) -> Option<Report> {
    let mut world = JudgedCluster::new(programs, plan, records);
    let broken = match world.run_steps() {
        Ok(()) => None,
        Err(End::Broken(broken)) => Some(broken),
        Err(End::Fault) => return None,
    };
    Some(world.report(broken))
}

/// Keeps the fault of the programs, whose type the judge need not know.
struct FaultKeeper<'a, P: Programs> {
    programs: &'a mut P,
    fault: Option<P::Fault>,
}

impl<P: Programs> Programs for FaultKeeper<'_, P> {
    type Fault = ();

    fn begin(&mut self, node: usize) {
        self.programs.begin(node);
    }

    fn ask(&mut self, node: usize, line: &str, take: Take<'_>) -> Result<(), ()> {
        self.programs.ask(node, line, take).map_err(|fault| self.fault = Some(fault))
    }
}

impl<'a> JudgedCluster<'a> {
    fn new(programs: &'a mut dyn Programs<Fault = ()>, plan: &'a Plan, records: bool) -> JudgedCluster<'a> {
        JudgedCluster {
            plan,
            programs,
            now: 0,
            queue: BTreeMap::new(),
            planned: 0,
            lines_read: 0,
            messages_read: 0,
            known_entries: KnownEntries::default(),
            members: vec![Member::default(); plan.nodes],
            wakes: vec![None; plan.nodes],
            heard: vec![None; plan.nodes],
            asked_at: vec![0; plan.nodes],
            network: Network::new(plan.seed),
            checks: Checks::of(plan.initial_members()),
            evidence: Evidence::default(),
            catching_up_at: 0,
            postponer: None,
            clients: Clients::default(),
            account: Account::default(),
            recording: records.then(Recording::default),
            fastest: None,
            tie: None,
            voter: None,
            next_to_crash: None,
            answerers: BTreeSet::new(),
            campaigns: 0,
            asks_again: false,
            removed: BTreeSet::new(),
            awaited: None,
            subject: None,
            taken: 0,
        }
    }

    fn report(mut self, broken: Option<Broken>) -> Report {
        (0..self.members.len()).for_each(|at| self.record_state(at));
        let lines = self.account.lines();
        let story = self.recording.map(|recording| recording.finish(self.plan, &lines, broken.as_ref()));
        let rest = |(at, member): (usize, Member)| Rest {
            node: name(at),
            is_up: member.is_up,
            role: member.role,
            term: member.stored.current_term,
            voted_for: member.stored.voted_for,
            commit: member.commit,
            log: member.stored.log.iter().map(|entry| entry.term).collect(),
        };
        let rests = self.members.into_iter().enumerate().map(rest).collect();
        Report { broken, lines, rests, story, lines_read: self.lines_read, taken: self.taken }
    }

    /// Carries out the next event if it is due at `until` or earlier. Otherwise, sets the time to `until`. Stops just
    /// before a message that the plan awaits.
    pub fn pass_time(&mut self, until: u64) -> Result<(), End> {
        let Some((&due, event)) = self.queue.first_key_value().filter(|((due, _), _)| *due <= until) else {
            self.now = until;
            return Ok(());
        };
        self.now = due.0;
        if let (Some(moment @ Moment::Before(kind)), PlannedEvent::Arrive(packet)) = (self.awaited, event) {
            let receiver = &self.members[packet.to];
            if is_of(packet, kind)
                && receiver.is_up
                && (kind, receiver.role) != (MessageKind::VoteRequest, Role::Leader)
            {
                self.notice(moment, packet.to);
                return Ok(());
            }
        }
        match self.queue.remove(&due).expect("it was just there") {
            PlannedEvent::Wake(at) => {
                self.wakes[at] = None;
                let line = self.line(at, &JudgeLine::Wake {}, None, None);
                self.send_line(at, &line, None, true)
            }
            PlannedEvent::Arrive(packet) => self.arrive(&packet),
        }
    }

    fn notice(&mut self, moment: Moment, at: usize) {
        if self.awaited.take_if(|awaited| *awaited == moment).is_some() {
            self.subject = Some(at);
        }
    }

    fn plan_for(&mut self, at_ms: u64, event: PlannedEvent) -> (u64, u64) {
        self.planned += 1;
        self.queue.insert((at_ms, self.planned), event);
        (at_ms, self.planned)
    }

    fn line<T: serde::Serialize>(&self, at: usize, what: &T, from: Option<usize>, extra: Option<&Value>) -> String {
        protocol::line(what, from, extra, self.now, self.chance(at))
    }

    /// The random number below 1 from which a node draws its election timeout. All nodes have different ones, and new
    /// ones in each term, unless a step of the plan lets nodes draw the shortest timeout.
    fn chance(&self, at: usize) -> f64 {
        let term = self.members[at].stored.current_term;
        if self.tie.as_ref().is_some_and(|(tied, nodes)| *tied == term && nodes.contains(&at)) {
            return 0.0;
        }
        let drawn = self.plan.rank(at, term) as f64 / self.plan.nodes as f64;
        let fastest = match self.network.campaigns {
            Campaigns::Only(favourite) => Some(favourite),
            Campaigns::All | Campaigns::Nobody => self.fastest,
        };
        let number = match fastest {
            Some(fastest) if fastest == at => 0.0,
            Some(_) => 0.5 + drawn / 2.0,
            None => drawn,
        };
        (number * 100.0).round() / 100.0
    }

    pub fn start(&mut self, at: usize) -> Result<(), End> {
        let member = &mut self.members[at];
        let stored = std::mem::take(&mut member.stored);
        *member = Member { has_loaded_state: !stored.log.is_empty(), stored, is_up: true, ..Member::default() };
        self.heard[at] = None;
        self.programs.begin(at);
        let peers = (0..self.plan.nodes).filter(|other| *other != at).map(name).collect();
        let (stored, log_max) = (&self.members[at].stored.as_stored(), self.plan.log_max(at));
        let members = self.plan.initial_members().map(|count| (0..count).map(name).collect());
        let line = self.line(at, &JudgeLine::Init { id: name(at), peers, stored, members, log_max }, None, None);
        self.send_line(at, &line, None, false)
    }

    /// Ends a node. Everything that it has not stored is lost.
    pub fn crash(&mut self, at: usize) {
        self.members[at].is_up = false;
        self.members[at].commit = 0;
        self.members[at].role = Role::Follower;
        if let Some(wake) = self.wakes[at].take() {
            self.queue.remove(&wake);
        }
        self.clients.lose(at);
        self.evidence.crashes(at);
        self.record_state(at);
    }

    /// A client asks a node.
    pub fn ask(&mut self, at: usize, op: Op) -> Result<u64, End> {
        let command = self.clients.ask(op, at);
        let line = self.line(at, &JudgeLine::Command { command: &command }, None, None);
        self.send_line(at, &line, None, false)?;
        Ok(command.id)
    }

    /// A client that has heard nothing asks this node, with the id of its first attempt.
    pub fn ask_again(&mut self, at: usize, command: &Command) -> Result<(), End> {
        let (key, id) = (command.key, command.id);
        self.account
            .happens(self.now, format!("a client had no answer, and asked {} again to write {key}={id}", name(at)));
        let line = self.line(at, &JudgeLine::Command { command }, None, None);
        self.send_line(at, &line, None, false)
    }

    fn arrive(&mut self, packet: &Packet) -> Result<(), End> {
        let is_request = matches!(packet.message, Message::RequestVote { .. });
        let because = if !self.members[packet.to].is_up {
            "down"
        } else if self.network.is_cut(packet.from, packet.to) {
            "cut"
        } else if is_request && (!self.network.campaigns.includes(packet.from) || self.has_failed_to_join(packet.from))
        {
            self.account.loses_requests(packet.from);
            "chance"
        } else {
            return self.deliver(packet);
        };
        if let (Some(recording), Some(story_message)) = (&mut self.recording, &packet.story_message) {
            recording.lost(self.now, story_message.clone(), because);
        }
        Ok(())
    }

    /// Gives a message to its receiver, which must be up.
    pub fn deliver(&mut self, packet: &Packet) -> Result<(), End> {
        let Packet { from, to, message, extra, story_message, .. } = packet;
        let (from, to) = (*from, *to);
        if let (Some(recording), Some(story_message)) = (&mut self.recording, story_message) {
            recording.got(self.now, story_message.clone());
        }
        if self.checks.leader_of(message.term()) == Some(to) {
            self.evidence.reaches_leader(from, message.term(), packet.shared);
        }
        if let Some(says) = packet.says {
            self.account.happens(self.now, format!("{} {says}", packet.described()));
        }
        self.checks.reaches(&self.members, from, to, message)?;
        let line = self.line(to, message, Some(from), extra.as_ref());
        let term_before = self.members[to].stored.current_term;
        let election_at = self.members[to].wake_at.filter(|_| self.members[to].role != Role::Leader);
        let covered = self.members[to].stored.snapshot_end();
        self.send_line(to, &line, Some((from, message)), false)?;
        if matches!(message, Message::InstallSnapshot { .. }) && self.members[to].stored.snapshot_end() > covered {
            self.members[to].has_loaded_state = true;
            self.notice(Moment::Installed, to);
        }
        let term = self.members[to].stored.current_term;
        let is_refused = matches!(message, Message::RequestVote { .. }) && !self.checks.has_voted(to, term);
        if is_refused && election_at.is_some() && self.members[to].wake_at > election_at {
            self.postponer = Some(to);
        }
        // Only a node that hears its leader may ignore candidates (§6). A node that crashed in the meantime may have
        // stored an entry without the new term. That does no harm, because the node has not answered.
        let must_follow = self.members[to].is_up && !matches!(message, Message::RequestVote { .. });
        hold(!must_follow || term >= message.term(), Promise::NewestTerm, || {
            format!("{} hears of term {} from {}, and stays in term {term}", name(to), message.term(), name(from))
        })?;
        let is_new_term = term > term_before && term == message.term();
        let stays_candidate =
            self.members[to].role == Role::Candidate && self.members[to].stored.voted_for != Some(name(to));
        hold(!(is_new_term && stays_candidate), Promise::NewestTerm, || {
            format!("{} hears of term {term} from {}, and stays a candidate", name(to), name(from))
        })?;
        let is_leader = matches!(message, Message::AppendEntries { .. } | Message::InstallSnapshot { .. });
        if is_leader && message.term() == term {
            self.members[to].leader = Some(from);
            self.heard[to] = Some(self.now);
            self.record_state(to);
        }
        Ok(())
    }

    /// Sends a line to a node, and acts on its answer.
    fn send_line(&mut self, at: usize, line: &str, heard: Option<(usize, &Message)>, is_wake: bool) -> Result<(), End> {
        self.lines_read += 1;
        self.messages_read += u64::from(heard.is_some());
        hold(self.messages_read <= MESSAGES_MAX, Promise::Progress, || {
            format!("{MESSAGES_MAX} messages and more were sent within {} ms, and there is no end to it", self.now)
        })?;
        let (mut printed, now, count) = (Vec::new(), self.now, self.plan.nodes);
        let mut take = |text: &str| {
            let stored = self.known_entries.read_store(text).map(NodeLine::Store);
            let one = stored.map_or_else(|| protocol::read(text, at, count), Ok)?;
            let is_done = matches!(one, NodeLine::Done { .. });
            check_wake(&one, now, is_wake)?;
            printed.push(one);
            Ok(is_done)
        };
        self.programs.ask(at, line, &mut take).map_err(|()| End::Fault)?;
        let (mut answers, mut sent) = (Vec::new(), Vec::new());
        for one in printed {
            match one {
                NodeLine::Store(stored) => {
                    self.store(at, stored)?;
                    if self.next_to_crash.take_if(|next_to_crash| *next_to_crash == at).is_some() {
                        self.crashes(at, "crashed when it had stored this");
                        return Ok(());
                    }
                }
                NodeLine::Send { to, message, extra } => {
                    sent.push((to, message.clone()));
                    self.send(at, to, message, extra, heard)?;
                }
                NodeLine::Done { role, commit_index, wake_at } => self.done(at, role, commit_index, wake_at)?,
                answer => answers.push(answer),
            }
        }
        sent.iter().try_for_each(|(to, message)| self.checks.has_sent(&self.members[at], at, *to, message))?;
        // Answers come last, because the other lines of the node show whether they are true.
        answers.into_iter().try_for_each(|answer| self.answer(at, answer))?;
        self.record_state(at);
        for packet in self.network.release(at, self.members[at].stored.current_term) {
            // An old vote can do harm at a candidate, so it comes at once. An old agreement can do harm at a leader,
            // which the node becomes a little later.
            let pause = if matches!(packet.message, Message::AppendEntriesReply { .. }) { 40 } else { 1 };
            let says = Some("arrived only now");
            self.plan_for(self.now + pause, PlannedEvent::Arrive(Box::new(Packet { says, ..packet })));
        }
        Ok(())
    }

    fn store(&mut self, at: usize, stored: Stored) -> Result<(), End> {
        let stored = self.checks.complete(at, &self.members[at].stored, stored)?;
        let member = &mut self.members[at];
        let before = std::mem::replace(&mut member.stored, stored);
        // Its role in the new term is unknown until it acts or ends its answer.
        if member.stored.current_term != before.current_term {
            (member.leader, member.role) = (None, Role::Follower);
            self.clients.abandon(at);
        }
        let covered = member.stored.snapshot_end();
        if covered > before.snapshot_end() {
            self.account.does(self.now, at, format!("stored a snapshot up to entry {covered}"));
            if self.members[at].role == Role::Leader {
                self.notice(Moment::Compacted, at);
            }
        }
        let now = &self.members[at].stored.log;
        let same = before.log.iter().zip(now).take_while(|(one, other)| one == other).count();
        if let Some(dropped) = entries_after(same, &before.log) {
            self.account.does(self.now, at, format!("dropped {dropped}"));
        }
        let kept = same.max(covered as usize);
        for (index, new) in (1..).zip(now).skip(kept) {
            hold(new.command["op"] != "get" || !self.plan.features.reads, Promise::ReadsAlone, || {
                format!("{} stores {}", name(at), entry(index, new))
            })?;
        }
        if let Some(new) = entries_after(kept, now) {
            self.account.replicates(self.now, at, format!("stored {new}"));
        }
        if same < before.log.len() {
            self.notice(Moment::Dropped, at);
        }
        self.members[at].dropped_keys.extend(before.log[same..].iter().filter_map(|entry| written_key(&entry.command)));
        Ok(self.checks.stores(&self.members, at, &before)?)
    }

    fn send(
        &mut self,
        at: usize,
        to: usize,
        message: Message,
        extra: Option<Value>,
        heard: Option<(usize, &Message)>,
    ) -> Result<(), End> {
        let answered = heard.filter(|(from, _)| *from == to).map(|(_, message)| message);
        match &message {
            Message::RequestVoteReply { term, vote_granted } => {
                self.answerers.insert(at);
                if *vote_granted {
                    self.voter = Some(at);
                    self.account.votes(self.now, at, to, *term);
                    self.record_event(at, |_| Event::VoteGranted {
                        pre: false,
                        to: recording::id(to),
                        asked: Term(*term),
                    });
                }
            }
            Message::RequestVote { term, .. } => self.campaigns(at, *term)?,
            _ => {}
        }
        let said = self.checks.says(&self.members, at, to, &message, answered);
        let is_current = message.term() >= self.members[at].stored.current_term;
        if said.is_err()
            && is_current
            && matches!(message, Message::AppendEntries { .. } | Message::InstallSnapshot { .. })
        {
            // The run ends here, and this node acts as a leader.
            self.members[at].role = Role::Leader;
        }
        said?;
        if self.evidence.says(at, &self.members[to], &message, answered) {
            self.catching_up_at = self.now;
        }
        let story_message =
            self.recording.is_some().then(|| recording::story_message(at, to, &message, answered, &self.members[at]));
        if let (Some(recording), Some(story_message)) = (&mut self.recording, &story_message) {
            recording.sent(self.now, story_message.clone());
        }
        let shared = evidence::shared(&self.members[at], &self.members[to]);
        let has_diverged = shared < self.members[to].last();
        self.post(Packet { from: at, to, message, extra, shared, has_diverged, story_message, says: None });
        Ok(())
    }

    fn post(&mut self, packet: Packet) {
        let due = self.now + self.network.latency_ms(packet.from, packet.to);
        self.network.remember(due, packet.clone());
        match self.network.fate(self.now, &packet) {
            None => drop(self.plan_for(due, PlannedEvent::Arrive(Box::new(packet)))),
            Some(Fate::Lost) => {
                if !self.network.loses_everything(self.now) {
                    self.account.happens(self.now, format!("{} got lost", packet.described()));
                }
                if let (Some(recording), Some(story_message)) = (&mut self.recording, packet.story_message) {
                    recording.lost(self.now, story_message, "chance");
                }
            }
            Some(Fate::Late(ms)) => {
                let says = Some("arrived late");
                self.plan_for(due + ms, PlannedEvent::Arrive(Box::new(Packet { says, ..packet })));
            }
            Some(Fate::Again(ms)) => {
                self.plan_for(due, PlannedEvent::Arrive(Box::new(packet.clone())));
                let says = Some("arrived a second time");
                self.plan_for(due + ms, PlannedEvent::Arrive(Box::new(Packet { says, ..packet })));
            }
            Some(Fate::Outdated(terms)) => self.network.hold(packet, terms),
            Some(Fate::Echo(terms)) => {
                self.plan_for(due, PlannedEvent::Arrive(Box::new(packet.clone())));
                self.network.hold(packet, terms);
            }
        }
    }

    /// A node asks for votes; the first request of a campaign is added to the account.
    fn campaigns(&mut self, at: usize, term: u64) -> Result<(), End> {
        if self.members[at].role == Role::Candidate && self.checks.has_voted(at, term) {
            self.asks_again |= self.asked_at[at] < self.now;
            return Ok(());
        }
        self.asked_at[at] = self.now;
        self.members[at].role = Role::Candidate;
        self.campaigns += 1;
        self.account.campaigns(self.now, at, term);
        let heard = self.heard[at].filter(|_| self.plan.is_quiet());
        if let Some(heard) = heard {
            let ago = self.now - heard;
            let says = format!("{} asks for votes in term {term}, and has heard its leader {ago} ms ago", name(at));
            return Err(Broken { promise: Promise::QuietLeader, says }.into());
        }
        if let Some(recording) = &mut self.recording {
            recording.campaign(self.now, at, term);
        }
        Ok(())
    }

    fn done(&mut self, at: usize, role: Role, commit: u64, wake_at: Option<u64>) -> Result<(), End> {
        let member = &mut self.members[at];
        let (was, before) = (std::mem::replace(&mut member.role, role), std::mem::replace(&mut member.commit, commit));
        member.wake_at = wake_at;
        let term = member.stored.current_term;
        if let Some(wake) = self.wakes[at].take() {
            self.queue.remove(&wake);
        }
        self.wakes[at] = wake_at.map(|wake_at| self.plan_for(wake_at.max(self.now), PlannedEvent::Wake(at)));
        if role == Role::Leader {
            self.members[at].leader = Some(at);
            self.members[at].led_up_to = Some(self.members[at].last());
            self.checks.leads(&self.members, at, term)?;
            if was != role {
                self.postponer = None;
                self.notice(Moment::Elected, at);
                let votes: Vec<usize> = self.checks.ballots(at, term).into_iter().collect();
                let count = votes.len() + 1;
                self.account.elected(self.now, at, term, votes);
                self.record_event(at, |_| Event::BecameLeader { term: Term(term), votes: count });
            }
        } else if was == Role::Leader {
            // A newer term would have made it a follower in `store`.
            self.account.does(self.now, at, format!("resigned, and stayed in term {term}"));
        }
        if commit > before {
            let sentence = self.members[at].entry(commit).map(|newest| format!("committed {}", entry(commit, newest)));
            sentence.into_iter().for_each(|did| self.account.replicates(self.now, at, did));
            self.record_event(at, |member| Event::CommitAdvanced { to: LogId::new(commit, member.term_at(commit)) });
        }
        let known = self.checks.committed();
        self.checks.commits(&self.members, at, before)?;
        self.check_evidence(at, commit > known)?;
        if commit > known {
            self.notice(Moment::Committed, at);
        }
        let kept = commit - self.members[at].stored.snapshot_end();
        let log_max = self.plan.log_max(at).unwrap_or(u64::MAX);
        hold(kept <= log_max, Promise::Compaction, || {
            format!("the log of {} holds {kept} committed entries, and `maxLog` is {log_max}", name(at))
        })?;
        Ok(self.clients.check(&self.checks, known)?)
    }

    /// Checks the decisions of a node at the end of its turn.
    fn check_evidence(&self, at: usize, is_first_to_commit: bool) -> Result<(), Broken> {
        let member = &self.members[at];
        self.checks.keeps_vote(member, at)?;
        self.evidence.keeps_confirmed(member, at)?;
        if !is_first_to_commit {
            return Ok(());
        }
        if member.role == Role::Leader {
            let justified = |voters| self.evidence.justifies_commit(member, at, &voters);
            // The leader may have appended the next change of the members after this commit.
            justified(self.checks.voters_of(&self.members, at)).or_else(|_| justified(self.voters()))?;
        }
        evidence::commit_is_final(&self.checks, &self.members, at)
    }

    fn answer(&mut self, at: usize, answer: NodeLine) -> Result<(), End> {
        match answer {
            NodeLine::Answer { id, value } => {
                let heard = self.clients.answered(&self.members[at], at, id, &value, &self.checks)?;
                heard.into_iter().for_each(|did| self.account.replicates(self.now, at, did));
            }
            NodeLine::Redirect { id, leader } => {
                if self.clients.redirected(at, id) {
                    let to = leader
                        .map_or_else(|| "away, and knows no leader".to_owned(), |node| format!("to {}", name(node)));
                    self.account.does(self.now, at, format!("sent the client {to}"));
                }
            }
            NodeLine::Store(_) | NodeLine::Send { .. } | NodeLine::Done { .. } => {}
        }
        Ok(())
    }

    fn record_event(&mut self, at: usize, event: impl FnOnce(&Member) -> Event) {
        if let Some(recording) = &mut self.recording {
            recording.event(self.now, at, &event(&self.members[at]));
        }
    }

    /// Records what has changed of a node.
    pub fn record_state(&mut self, at: usize) {
        if let Some(recording) = &mut self.recording {
            let cut = (0..self.members.len()).filter(|other| *other != at && self.network.is_cut(at, *other));
            recording.look(self.now, at, &self.members[at], cut.map(name).collect());
        }
    }
}

/// The entries of a log after the first `count`, in words; none if there are none.
fn entries_after(count: usize, log: &[Entry]) -> Option<String> {
    match log.get(count..)? {
        [] => None,
        [only] => Some(entry(log.len() as u64, only)),
        [.., last] => Some(format!("all from entry {} to {}", count + 1, entry(log.len() as u64, last))),
    }
}

/// A node that wants to be woken at a time in the past has probably given a duration.
fn check_wake(printed: &NodeLine, now: u64, is_wake: bool) -> Result<(), Complaint> {
    match printed {
        NodeLine::Done { wake_at: Some(wake_at), .. } if *wake_at < now || is_wake && *wake_at == now => {
            let what = format!("`wakeAt` {wake_at}, and it is {now} already");
            Err(complain(what, format!("give the time at which to wake the node, such as `time` + 50 = {}", now + 50)))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::Take;
    use super::*;

    /// Stores the entry of a new leader, but not its term.
    struct EntryFirst;

    impl Programs for EntryFirst {
        type Fault = Complaint;

        fn begin(&mut self, _: usize) {}

        fn ask(&mut self, _: usize, _: &str, take: Take<'_>) -> Result<(), Complaint> {
            take(r#"{"type":"store","currentTerm":0,"votedFor":null,"log":[{"term":1,"command":null}]}"#)?;
            take(r#"{"type":"done","role":"follower","commitIndex":0,"wakeAt":null}"#)?;
            Ok(())
        }
    }

    #[test]
    fn a_node_may_crash_between_an_entry_and_its_term_but_must_not_stay_in_the_old_term() {
        let (mut programs, plan) = (EntryFirst, Plan::of(4, 1));
        let message = Message::AppendEntries {
            term: 1,
            leader_id: name(1),
            prev_log_index: 0,
            prev_log_term: 0,
            entries: vec![Entry { term: 1, command: Value::Null.into() }],
            leader_commit: 0,
        };
        let packet = Packet {
            from: 1,
            to: 0,
            message,
            extra: None,
            shared: 0,
            has_diverged: false,
            story_message: None,
            says: None,
        };
        for crashes in [true, false] {
            let mut keeper = FaultKeeper { programs: &mut programs, fault: None };
            let mut world = JudgedCluster::new(&mut keeper, &plan, false);
            world.members[0].is_up = true;
            world.next_to_crash = crashes.then_some(0);
            let blamed = matches!(world.arrive(&packet), Err(End::Broken(Broken { promise: Promise::NewestTerm, .. })));
            assert_eq!((blamed, world.members[0].is_up), (!crashes, !crashes));
        }
    }
}
