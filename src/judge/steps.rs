//! Carries out the steps of a plan. Then it ends all faults, and checks that the cluster recovers: there is a leader,
//! it answers clients, and all nodes get the same log.

use std::collections::BTreeSet;

use super::checks::{Broken, Promise, has_majority};
use super::clients::{Op, PROBE_KEY, places_in};
use super::evidence::shared;
use super::network::Campaigns;
use super::plan::{GET, MEMBERS_MIN, Minority, PlanStep, Who};
use super::protocol::{Role, members};
use super::world::{End, JudgedCluster};
use super::{name, names};

/// Time until the nodes must have recovered.
const SETTLE_MS: u64 = 5_000;

/// The same while a follower is catching up. A correct leader may send only one entry with each heartbeat.
const SETTLE_MS_MAX: u64 = 60_000;

/// Time without progress after which a follower no longer counts as catching up.
const STALL_MS: u64 = 2_000;

/// Time for which a leader must keep its leadership in a quiet network.
const STAY_MS: u64 = 700;

/// Time after which a client repeats its request.
const ASK_AGAIN_MS: u64 = 500;

/// Longest time between two checks whether the cluster has recovered.
const LOOK_MS: u64 = 50;

/// The progress of a cluster that has to recover.
#[derive(Debug, Default)]
struct Settling {
    since: u64,
    /// Whether clients still wait for the followers to catch up. A write could free a follower that is stuck.
    is_idle: bool,
    /// The last request of a client, and its time.
    asked: Option<(u64, u64)>,
    /// Number of requests that were answered.
    answers: usize,
    /// The entry that all nodes have to commit. Set when the client has its last answer.
    goal: Option<u64>,
    /// The term of the last leader.
    term: u64,
    /// The leader that all other nodes follow, and the time since which they do.
    leads: Option<(usize, u64)>,
}

impl JudgedCluster<'_> {
    /// Carries out the steps of the plan one after the other, and waits until the cluster has recovered.
    pub fn run_steps(&mut self) -> Result<(), End> {
        // These steps at the beginning of a plan must have an effect on the first election.
        let steps = &self.plan.steps;
        let prepared =
            steps.iter().take_while(|step| matches!(step, PlanStep::Tie(_) | PlanStep::Catch { .. })).count();
        self.taken = prepared;
        steps[..prepared].iter().try_for_each(|step| self.take(step))?;
        (0..self.plan.nodes).try_for_each(|at| self.start(at))?;
        for (at, step) in steps.iter().enumerate().skip(prepared) {
            self.taken = at + 1;
            self.take(step)?;
            let committed = self.checks.committed();
            let campaigns = self.campaigns;
            self.wait_until(timeout(step), |world| world.is_reached(step, committed, campaigns))?;
            self.finish(step)?;
        }
        self.end()
    }

    /// Lets at most `ms` pass.
    pub fn wait_until(&mut self, ms: u64, is_reached: impl Fn(&Self) -> bool) -> Result<(), End> {
        let until = self.now + ms;
        while self.now < until && !is_reached(self) {
            self.pass_time(until)?;
        }
        Ok(())
    }

    fn find(&self, who: Who) -> Option<usize> {
        let found = match who {
            Who::Leader => self.leader(),
            Who::LastLeader => self.last_leader(),
            Who::Follower => {
                let leader = self.leader();
                (0..self.members.len()).find(|at| Some(*at) != leader && self.is_there(*at))
            }
            Who::Isolated => {
                let isolated = || self.network.isolated.iter().copied().filter(|at| self.members[*at].is_up);
                let leaders = isolated().filter(|at| self.members[*at].role == Role::Leader);
                leaders.max_by_key(|at| self.members[*at].stored.current_term).or_else(|| isolated().next())
            }
            Who::Voter => self.voter,
            Who::Candidate => self.candidate(),
            Who::Node(at) => Some(at),
            Who::Subject => self.subject,
        };
        found.filter(|at| !self.removed.contains(at))
    }

    pub fn voters(&self) -> BTreeSet<usize> {
        self.checks.current_voters(self.members.len())
    }

    pub fn is_there(&self, at: usize) -> bool {
        let is_voter = self.plan.initial_members().is_none() || self.voters().contains(&at);
        is_voter && self.is_connected(at)
    }

    fn is_connected(&self, at: usize) -> bool {
        self.members[at].is_up && !self.network.isolated.contains(&at) && self.network.unheard != Some(at)
    }

    /// Whether a node is a member only by an uncommitted entry of its own log.
    fn is_joining(&self, at: usize) -> bool {
        self.plan.initial_members().is_some()
            && !self.voters().contains(&at)
            && self.checks.voters_of(&self.members, at).contains(&at)
    }

    /// Whether the entry that adds this node can no longer commit. No leader tells it so, and it would disturb them all.
    pub fn has_failed_to_join(&self, at: usize) -> bool {
        let committed_term = self.checks.entries().next_back().map_or(0, |(_, entry)| entry.term);
        self.is_joining(at) && self.members[at].log_end().0 < committed_term
    }

    /// The leader of a majority that it can reach and in which no node has a later term.
    pub fn leader(&self) -> Option<usize> {
        let there: Vec<usize> = (0..self.members.len()).filter(|at| self.is_there(*at)).collect();
        let term = |at: &usize| self.members[*at].stored.current_term;
        let newest = there.iter().map(term).max().filter(|_| has_majority(there.iter().copied(), &self.voters()))?;
        let joining = (0..self.members.len()).filter(|at| self.is_joining(*at) && self.is_connected(*at));
        there.into_iter().chain(joining).find(|at| self.members[*at].role == Role::Leader && term(at) == newest)
    }

    fn take(&mut self, step: &PlanStep) -> Result<(), End> {
        let now = self.now;
        match step {
            PlanStep::Wait(_)
            | PlanStep::AwaitLeader
            | PlanStep::AwaitVote
            | PlanStep::AwaitAnswers
            | PlanStep::AwaitCandidate
            | PlanStep::AwaitCommit
            | PlanStep::AwaitCopies(_)
            | PlanStep::AwaitCampaign
            | PlanStep::RequireLeader => {}
            PlanStep::Await(moment) => (self.awaited, self.subject) = (Some(*moment), None),
            PlanStep::RequireRecovery => self.require_recovery(true)?,
            PlanStep::Impair(fault, group) => self.impair(*fault, &self.group(*group))?,
            PlanStep::AwaitResignation(_) => self.network.campaigns = Campaigns::Nobody,
            PlanStep::AwaitRivals => {
                self.voter = None;
                self.network.campaigns = Campaigns::Nobody;
            }
            PlanStep::Favour(successor) => self.favour(*successor),
            PlanStep::Replay(who, kind, sent) => self.find(*who).map_or(Ok(()), |at| self.replay(at, *kind, *sent))?,
            PlanStep::ReadBack(who) => self.find(*who).map_or(Ok(()), |at| self.read_back(at))?,
            PlanStep::ReadLoadedStates => self.read_states(|member| member.has_loaded_state)?,
            PlanStep::ReadAllStates => self.read_states(|_| true)?,
            PlanStep::GiveUp => (0..self.members.len()).for_each(|at| self.clients.lose(at)),
            PlanStep::Ask(who, op) => self.find(*who).map_or(Ok(()), |at| self.request(at, *op).map(drop))?,
            PlanStep::Fill(who, key, count) => self.find(*who).map_or(Ok(()), |at| self.fill(at, key, *count))?,
            PlanStep::Add => self.add_member()?,
            PlanStep::Remove(who) => self.remove_member(*who)?,
            PlanStep::LoseAnswer => self.clients.lose_answer(),
            PlanStep::AskAgain(who) => {
                if let Some(at) = self.find(*who)
                    && let Some(command) = self.clients.ask_again(at)
                {
                    self.ask_again(at, &command)?;
                }
            }
            PlanStep::Crash(who) => {
                if let Some(at) = self.find(*who) {
                    self.start_all()?;
                    self.crashes(at, "crashed");
                }
            }
            PlanStep::CrashStoring(who) => self.next_to_crash = self.find(*who),
            PlanStep::CrashAll | PlanStep::Shutdown(_) => {
                (0..self.members.len()).for_each(|at| self.crashes(at, "crashed"))
            }
            PlanStep::Blackout(ms) => self.take(&PlanStep::Storm { percent: 100, ms: *ms })?,
            PlanStep::Start => self.start_all()?,
            PlanStep::Restart(who) => self.find(*who).map_or(Ok(()), |at| self.restart(at))?,
            PlanStep::CutOff(who) => self.cut_off_group(*who, 1),
            PlanStep::CutOffMinority(who) => self.cut_off_group(*who, self.minority()),
            PlanStep::Silence(who) => self.find(*who).into_iter().for_each(|at| self.silence(at)),
            PlanStep::Heal => self.heal(),
            PlanStep::GoOnWithout(minority) => self.go_on_without(*minority)?,
            PlanStep::Hurry(who) => self.fastest = self.find(*who),
            PlanStep::Tie(nodes) => {
                let term = self.members.iter().map(|member| member.stored.current_term).max().unwrap_or_default();
                self.tie = Some((term, nodes.clone()));
            }
            PlanStep::Catch { kind, count, fate } => self.network.catch(*kind, *count, *fate),
            PlanStep::Storm { percent, ms } => {
                self.account.happens(now, format!("for {ms} ms, {percent} % of all messages got lost"));
                self.network.storm(now + ms, *percent);
            }
        }
        Ok(())
    }

    pub fn request(&mut self, at: usize, op: Op) -> Result<u64, End> {
        self.tell_of_client(at, op);
        self.ask(at, op)
    }

    /// Many open writes would multiply the messages of a leader that answers each reply with the next entry.
    fn fill(&mut self, at: usize, key: &'static str, count: u64) -> Result<(), End> {
        let mark = self.account.mark();
        for _ in 0..count {
            let id = self.request(at, Op::Put(key))?;
            self.wait_until(timeout(&PlanStep::AwaitAnswers), |world| {
                !world.is_there(at) || !world.clients.is_open(id)
            })?;
        }
        let (it, member) = (name(at), &self.members[at]);
        let (last, commit) = (member.last(), member.commit);
        let says = format!("clients sent {it} {count} writes; it then had {last} entries, and had committed {commit}");
        self.account.leave_out(mark);
        self.account.happens(self.now, says);
        Ok(())
    }

    fn restart(&mut self, at: usize) -> Result<(), End> {
        self.crash(at);
        self.account.does(self.now, at, "crashed, and started again at once".into());
        self.fault(Some(at), "kill", "crashed, and started again");
        self.start(at)
    }

    /// Cuts off `count` nodes together, this one among them.
    fn cut_off_group(&mut self, who: Who, count: usize) {
        if let Some(at) = self.find(who) {
            let others = self.some_nodes().into_iter().filter(|other| *other != at);
            self.cut_off([at].into_iter().chain(others).take(count).collect());
        }
    }

    /// Ends a step that has waited.
    fn finish(&mut self, step: &PlanStep) -> Result<(), End> {
        self.end_removed();
        self.awaited = None;
        if matches!(step, PlanStep::AwaitRivals | PlanStep::AwaitResignation(_) | PlanStep::RequireLeader) {
            self.network.campaigns = Campaigns::All;
        }
        if *step != PlanStep::RequireLeader || self.leader().is_some() {
            return Ok(());
        }
        // These nodes may be unable to agree on a leader. The return of the others would hide that.
        self.require_recovery(false)
    }

    /// Whether the connected nodes are a majority, whichever change of the members commits.
    fn is_majority_connected(&self) -> bool {
        let all = 0..self.members.len();
        let connected = all.clone().filter(|at| self.is_connected(*at));
        let current = all.filter(|at| self.members[*at].last() > self.checks.committed());
        let mut memberships = current.map(|at| self.checks.voters_of(&self.members, at)).chain([self.voters()]);
        memberships.all(|voters| has_majority(connected.clone(), &voters))
    }

    /// Waits until the connected nodes work together, if they are a majority.
    pub fn require_recovery(&mut self, is_idle: bool) -> Result<(), End> {
        if !self.is_majority_connected() {
            return Ok(());
        }
        let there = names((0..self.members.len()).filter(|at| self.is_there(*at)));
        self.network.calm();
        self.next_to_crash = None;
        self.settle(&format!("{there} reach each other"), is_idle)
    }

    /// Whether the cluster has reached the state for which a step waits. The counts are those at its start.
    fn is_reached(&self, step: &PlanStep, committed: u64, campaigns: u64) -> bool {
        match step {
            PlanStep::AwaitCampaign => self.campaigns > campaigns,
            PlanStep::AwaitLeader | PlanStep::RequireLeader => self.leader().is_some(),
            PlanStep::AwaitCandidate => self.candidate().is_some() || self.leader().is_some(),
            PlanStep::AwaitRivals => self.has_rivals() || self.leader().is_some(),
            PlanStep::AwaitResignation(who) => self.find(*who).is_none_or(|at| self.members[at].role != Role::Leader),
            PlanStep::AwaitCommit => {
                self.checks.committed() > committed || !self.clients.wait_for(|at| self.is_there(at))
            }
            PlanStep::AwaitCopies(who) => self.find(*who).is_none_or(|at| self.is_copied(at)),
            PlanStep::Await(_) => self.subject.is_some(),
            PlanStep::AwaitVote => self.voter.is_some(),
            PlanStep::AwaitAnswers => !self.clients.wait_for(|at| self.is_there(at)),
            _ => false,
        }
    }

    fn tell_of_client(&mut self, at: usize, op: Op) {
        let says = match op {
            Op::Put(key) => format!("a client asked {} to write {key}={}", name(at), self.clients.next()),
            Op::Get(key) => format!("a client asked {} for {key}", name(at)),
            Op::Members(places) => format!("{} was asked for the members {}", name(at), names(places_in(places))),
        };
        self.account.requests(self.now, says);
    }

    fn add_member(&mut self) -> Result<(), End> {
        let voters = self.voters();
        let newcomer = (0..self.members.len()).find(|at| !voters.contains(at) && !self.removed.contains(at));
        newcomer.map_or(Ok(()), |at| self.change_members(voters.into_iter().chain([at])))
    }

    fn remove_member(&mut self, who: Who) -> Result<(), End> {
        let voters = self.voters();
        let removed = self.find(who).filter(|_| voters.len() > MEMBERS_MIN);
        removed.map_or(Ok(()), |at| self.change_members(voters.into_iter().filter(|other| *other != at)))
    }

    fn change_members(&mut self, members: impl Iterator<Item = usize>) -> Result<(), End> {
        let Some(leader) = self.leader() else { return Ok(()) };
        let op = Op::Members(members.fold(0, |places, at| places | 1 << at));
        self.request(leader, op).map(drop)
    }

    /// Ends nodes that are no longer members, as their owner would do.
    fn end_removed(&mut self) {
        let Some(initial_members) = self.plan.initial_members() else { return };
        let voters = self.voters();
        let once =
            (0..initial_members).chain(self.checks.entries().flat_map(|(_, entry)| members(&entry.command)).flatten());
        let removed: BTreeSet<usize> = once.filter(|at| !voters.contains(at)).collect();
        for at in &removed - &self.removed {
            self.crashes(at, "was removed, and ended");
        }
        self.removed = removed;
    }

    fn fault(&mut self, at: Option<usize>, what: &str, says: &str) {
        if let Some(recording) = &mut self.recording {
            recording.fault(self.now, at, what, says);
        }
    }

    pub fn crashes(&mut self, at: usize, did: &str) {
        if self.members[at].is_up {
            self.crash(at);
            self.account.does(self.now, at, did.into());
            self.fault(Some(at), "kill", "crashed");
        }
    }

    fn start_all(&mut self) -> Result<(), End> {
        for at in 0..self.members.len() {
            if !self.members[at].is_up && !self.removed.contains(&at) {
                self.account.does(self.now, at, "started again".into());
                self.fault(Some(at), "start", "started again");
                self.start(at)?;
            }
        }
        Ok(())
    }

    /// Maximum number of nodes that may be missing while the others are a majority.
    pub fn minority(&self) -> usize {
        (self.voters().len() - 1) / 2
    }

    /// All voters in a random order, which depends on the seed and the newest term.
    pub fn some_nodes(&self) -> Vec<usize> {
        let term = self.members.iter().map(|member| member.stored.current_term).max().unwrap_or_default();
        let mut all: Vec<usize> = self.voters().into_iter().collect();
        all.sort_by_key(|at| self.plan.rank(*at, term));
        all
    }

    /// Cuts these nodes off from all others, and connects those that were cut off before.
    fn cut_off(&mut self, isolated: BTreeSet<usize>) {
        let before = std::mem::replace(&mut self.network.isolated, isolated.clone());
        if before == isolated {
            return;
        }
        let say = |nodes: BTreeSet<usize>, what: &str| {
            let (verb, count) = (if nodes.len() == 1 { "was" } else { "were" }, nodes.len());
            (count > 0).then(|| format!("{} {verb} {what}", names(nodes)))
        };
        let (away, back) = (&isolated - &before, &before - &isolated);
        let says: Vec<String> = [say(away.clone(), "cut off from the others"), say(back.clone(), "connected again")]
            .into_iter()
            .flatten()
            .collect();
        self.account.happens(self.now, says.join(", and "));
        back.into_iter().for_each(|at| self.fault(Some(at), "heal", "was connected again"));
        away.into_iter().for_each(|at| self.fault(Some(at), "isolate", "was cut off from the others"));
        (0..self.members.len()).for_each(|at| self.record_state(at));
    }

    /// Drops all messages of this node from now on. It still receives those of the others.
    pub fn silence(&mut self, at: usize) {
        self.network.unheard = Some(at);
        self.account.happens(self.now, format!("from now on, all messages of {} got lost", name(at)));
        self.fault(Some(at), "isolate", "was not heard any more");
        self.record_state(at);
    }

    /// Connects all nodes again.
    fn heal(&mut self) {
        self.cut_off(BTreeSet::new());
        self.hear_again();
    }

    pub fn hear_again(&mut self) {
        if let Some(at) = self.network.unheard.take() {
            self.account.happens(self.now, format!("{} was heard again", name(at)));
            self.fault(Some(at), "heal", "was heard again");
            self.record_state(at);
        }
    }

    /// Ends all faults, and starts the nodes that are down.
    fn mend(&mut self) -> Result<(), End> {
        self.heal();
        self.network.mend();
        self.next_to_crash = None;
        self.start_all()
    }

    /// Ends all faults but one, which concerns a minority. The others must get a leader that answers.
    fn go_on_without(&mut self, minority: Minority) -> Result<(), End> {
        let mut missing = self.some_nodes();
        missing.truncate(if matches!(minority, Minority::Down | Minority::CutOff) { self.minority() } else { 1 });
        let (who, verb) = (names(missing.iter().copied()), if missing.len() == 1 { "is" } else { "are" });
        let state = match minority {
            Minority::Down => "down",
            Minority::CutOff => "cut off",
            Minority::Unheard => "not heard",
            Minority::Slow => "slow",
        };
        self.impair(minority, &missing)?;
        if !self.is_majority_connected() {
            return Ok(());
        }
        self.settle(&format!("only {who} {verb} {state}"), false)
    }

    /// Ends all faults, and begins one for these nodes. Only the first of them can be unheard or slow.
    fn impair(&mut self, fault: Minority, nodes: &[usize]) -> Result<(), End> {
        self.mend()?;
        let Some(&first) = nodes.first() else { return Ok(()) };
        match fault {
            Minority::Down => nodes.iter().for_each(|at| self.crashes(*at, "crashed, and stayed down")),
            Minority::CutOff => self.cut_off(nodes.iter().copied().collect()),
            Minority::Unheard => self.silence(first),
            Minority::Slow => {
                self.network.slow = Some(first);
                self.account.happens(self.now, format!("{} became slow", name(first)));
            }
        }
        Ok(())
    }

    /// Ends all faults, waits until the cluster has recovered, and reads the state of each node.
    fn end(&mut self) -> Result<(), End> {
        self.mend()?;
        if self.plan.features.retries {
            // A repeated write needs an answer, too.
            self.clients.lose_answer();
        }
        self.settle("everything works", false)?;
        // In a quiet network, no other node may lead.
        if self.plan.is_quiet() { Ok(()) } else { self.read_states(|_| true) }
    }

    /// Waits until all connected nodes work together again. `since` names the present situation in the report.
    fn settle(&mut self, since: &str, is_idle: bool) -> Result<(), End> {
        self.hurry_unknown_member();
        let asked = self.clients.unanswered_retry().filter(|_| is_idle).map(|id| (id, self.now));
        let mut settling = Settling { since: self.now, is_idle, asked, ..Settling::default() };
        while !self.update_settling(&mut settling)? {
            self.end_removed();
            let limit = (self.catching_up_at + STALL_MS).saturating_sub(settling.since).clamp(SETTLE_MS, SETTLE_MS_MAX);
            if self.now >= settling.since + limit {
                let says = format!("{limit} ms after {since}, {}", self.what_is_missing(&settling));
                return Err(Broken { promise: Promise::Progress, says }.into());
            }
            self.pass_time(self.now + LOOK_MS)?;
        }
        Ok(())
    }

    /// Notes in `settling` how far the nodes are. Returns whether they all work together.
    fn update_settling(&mut self, settling: &mut Settling) -> Result<bool, End> {
        let Some(leader) = self.leader() else {
            settling.leads = None;
            return Ok(false);
        };
        let term = self.members[leader].stored.current_term;
        if !self.plan.has_clients() {
            let follows = |at: usize| {
                let member = &self.members[at];
                at == leader
                    || member.leader == Some(leader)
                        && (member.stored.current_term, member.role) == (term, Role::Follower)
            };
            let all_follow = (0..self.members.len()).all(follows);
            let (_, since) = *settling.leads.filter(|(at, _)| *at == leader).get_or_insert((leader, self.now));
            settling.leads = all_follow.then_some((leader, since));
            return Ok(all_follow && self.now >= since + STAY_MS);
        }
        settling.is_idle = settling.is_idle && self.lagging_follower(leader).is_some();
        if settling.is_idle {
            return Ok(false);
        }
        if settling.asked.take_if(|(id, _)| self.clients.is_answered(*id)).is_some() {
            settling.answers += 1;
        }
        if settling.term != term && settling.answers > 0 {
            // Without a no-op entry, a new leader needs another write to learn what is committed.
            *settling = Settling { since: settling.since, ..Settling::default() };
        }
        settling.term = term;
        if let Some(goal) = settling.goal {
            return Ok(!self.owes_answer(leader)
                && (0..self.members.len()).all(|at| !self.is_there(at) || self.members[at].commit >= goal));
        }
        self.probe(settling, leader)?;
        Ok(false)
    }

    /// A connected node that lacks an entry which the leader has committed, and the index of that entry.
    fn lagging_follower(&self, leader: usize) -> Option<(usize, u64)> {
        let followers = self.checks.voters_of(&self.members, leader).into_iter().filter(|at| self.is_there(*at));
        let leader = &self.members[leader];
        followers.map(|at| (at, shared(leader, &self.members[at]) + 1)).find(|(_, index)| *index <= leader.commit)
    }

    /// The requests that a cluster must answer, one after the other, to count as recovered.
    fn probes(&self) -> &'static [Op] {
        // A read that writes nothing must not have to wait for the write of another client (§8).
        const PROBES: [Op; 3] = [GET, Op::Put(PROBE_KEY), Op::Get(PROBE_KEY)];
        if self.plan.features.reads { &PROBES } else { &PROBES[1..] }
    }

    /// Sends the leader the next of these requests, or repeats one that had no answer.
    fn probe(&mut self, settling: &mut Settling, leader: usize) -> Result<(), End> {
        let Some(&op) = self.probes().get(settling.answers) else {
            settling.goal = Some(self.checks.committed());
            return Ok(());
        };
        match settling.asked {
            Some((id, since)) if self.clients.is_open(id) && self.now < since + ASK_AGAIN_MS => {}
            // Without a pause, a leader that redirects and wakes at once would stop the clock.
            Some((_, since)) if self.now < since + LOOK_MS => {}
            Some((id, _)) if self.plan.features.retries && matches!(op, Op::Put(_)) => {
                if let Some(command) = self.clients.repeat(id, leader) {
                    settling.asked = Some((id, self.now));
                    self.ask_again(leader, &command)?;
                }
            }
            asked => {
                if asked.is_none() {
                    self.tell_of_client(leader, op);
                }
                settling.asked = Some((self.ask(leader, op)?, self.now));
            }
        }
        Ok(())
    }

    /// Whether a client still waits for the leader, although no fault has ever happened.
    fn owes_answer(&self, leader: usize) -> bool {
        self.plan.is_quiet() && self.clients.wait_for(|at| at == leader)
    }

    /// Describes what keeps the cluster from having recovered.
    fn what_is_missing(&self, settling: &Settling) -> String {
        let Some(leader) = self.leader() else {
            let silent: Vec<usize> = (0..self.members.len()).filter(|at| !self.answerers.contains(at)).collect();
            let why = match self.campaigns {
                0 => "no node has ever asked for votes".to_owned(),
                _ if !silent.is_empty() && self.answerers.len() < 2 => {
                    format!("{} never answered a RequestVote", names(silent))
                }
                count => match self.checks.refusal() {
                    Some(refusal) => refusal.to_owned(),
                    None if self.asks_again => "nodes ask for votes again without a new term".to_owned(),
                    None if count <= self.members.len() as u64 => "each node asks for votes only once".to_owned(),
                    None => format!("nodes have asked for votes {count} times"),
                },
            };
            let timer =
                self.postponer.map(|at| format!("; {} restarts its election timer when it refuses a vote", name(at)));
            return format!("nobody leads: {why}{}", timer.unwrap_or_default());
        };
        let it = name(leader);
        if let Some((behind, index)) = self.lagging_follower(leader).filter(|_| settling.is_idle) {
            return format!("{} lacks entry {index}, which {it} has committed", name(behind));
        }
        let Some(goal) = settling.goal else {
            return match settling.asked {
                None => format!("{it} leads, and not all others follow it"),
                Some(_) if matches!(self.probes()[settling.answers], Op::Get(_)) => {
                    format!("{it} leads, and answers no read")
                }
                Some(_) => format!("{it} leads, and answers no write{}", self.uncommitted(leader)),
            };
        };
        if self.owes_answer(leader) {
            return format!("{it} leads, and has answered later commands but not an earlier one");
        }
        let behind = (0..self.members.len())
            .find(|at| self.is_there(*at) && self.members[*at].commit < goal)
            .unwrap_or_default();
        let (commit, last) = (self.members[behind].commit, self.members[behind].last());
        match last < goal {
            true => format!("{} lacks entry {}, which {it} has committed", name(behind), last + 1),
            false => format!("{} does not know that entry {} is committed", name(behind), commit + 1),
        }
    }

    /// Continues the sentence about a leader that answers no write: names an entry that it should have committed.
    fn uncommitted(&self, leader: usize) -> String {
        let member = &self.members[leader];
        let voters = self.checks.current_voters(self.members.len());
        let is_due = |index: &u64| {
            let holders = (0..self.members.len()).filter(|at| self.members[*at].entry(*index) == member.entry(*index));
            member.term_at(*index) == member.stored.current_term && has_majority(holders, &voters)
        };
        match (member.commit + 1..=member.last()).rev().find(is_due) {
            Some(index) => format!(": a majority has entry {index} of its term, and it does not commit it"),
            None => String::new(),
        }
    }
}

/// Longest time for which a step waits, in milliseconds.
fn timeout(step: &PlanStep) -> u64 {
    match step {
        PlanStep::Wait(ms) | PlanStep::Shutdown(ms) | PlanStep::Blackout(ms) => *ms,
        PlanStep::AwaitLeader | PlanStep::AwaitCandidate | PlanStep::AwaitRivals | PlanStep::AwaitResignation(_) => {
            2_000
        }
        PlanStep::RequireLeader => 3_000,
        PlanStep::Await(_) | PlanStep::AwaitVote | PlanStep::AwaitCommit | PlanStep::AwaitCopies(_) => 1_000,
        PlanStep::AwaitAnswers | PlanStep::AwaitCampaign => 400,
        _ => 0,
    }
}
