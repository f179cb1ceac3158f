//! Elections: timers, campaigns with and without PreVote, granting and counting votes (§5.2, §5.4.1, thesis 9.6).
//!
//! `breaks(Rule::…)` is always false in a node; the simulator switches rules off to test the tests (`rules.rs`).

use std::collections::BTreeMap;

use core::hash::{Hash, Hasher};
use core::time::Duration;

use super::Candidacy;
use super::core::Core;
use super::durability::Durability;
use super::event::{CampaignCause, Event, StepDownCause};
use super::message::{Message, VoteRefusal, VoteReply, VoteRequest};
use super::quorum::{Tally, tally};
use super::role::RoleState;
use super::rules::Rule;
use super::types::{Index, LogId, NodeId, Role, Term, Time, WriteSeq};

/// Number of turns in an election timeout. Voters that know that their leader's process has ended campaign one after
/// the other, each in its turn. A turn is long enough for a round of votes and syncs, so that two voters seldom compete
/// for the same votes (R132).
pub const TURNS_PER_ELECTION: u32 = 16;

/// Number of turns after which a node repeats a campaign that found no majority, because votes were split or messages
/// lost. Each further pause is twice as long, and there are at most `RETRIES_MAX` (R133).
const RETRY_AFTER_TURNS: u32 = 2;
const RETRIES_MAX: u32 = 3;

/// Highest number of its own campaigns that a voter leaves out while it waits for a better candidate (R149).
const CAMPAIGNS_LEFT_OUT_MAX: u32 = 8;

/// The term in which a cluster is founded. It never has a leader: a candidate begins a new term.
pub const FOUNDING_TERM: Term = Term(1);

/// A leader whose process has ended or whose machine is silent, until another one is heard or elected.
#[derive(Clone, Copy, Debug)]
pub(super) struct EndedLeader {
    /// None in a new cluster, which has not had a leader yet (R147).
    pub(super) id: Option<NodeId>,
    /// Whether the process is known to have ended. A silent machine may only be cut off (R150).
    is_certain: bool,
    /// Number of campaigns that this node has started since then.
    campaigns: u32,
}

/// A campaign under way.
#[derive(Clone, Debug)]
pub(super) struct Campaign {
    pre: bool,
    asked: Term,
    nonce: u64,
    /// The first answer of each voter; later ones do not count (R18).
    pub(super) ballots: BTreeMap<NodeId, bool>,
    /// The write that makes the candidate's own vote durable; until then it does not count.
    own_vote: Option<WriteSeq>,
    /// Time that this write has taken (R155).
    written_in: Duration,
    /// The witness has voted for the candidate (R142).
    pub(super) has_witness: bool,
}

impl Campaign {
    /// Whether the node only asks for promises (R19).
    pub(super) fn is_pre(&self) -> bool {
        self.pre
    }

    pub(super) fn hash_behaviour<H: Hasher>(&self, disk: &Durability, state: &mut H) {
        let Campaign { pre, asked, nonce, ballots, own_vote, written_in: _, has_witness } = self;
        (pre, asked, nonce, ballots, has_witness, own_vote.map(|seq| disk.is_persisted(seq))).hash(state);
    }
}

impl Core {
    /// Campaigns now, as if the election timeout had passed.
    pub fn campaign(&mut self, now: Time) {
        if self.may_campaign() && !self.is_bound_by_promise(now) {
            self.start_campaign(now, CampaignCause::Asked);
        }
        self.check();
    }

    pub(super) fn tick_election(&mut self, now: Time) {
        if self.election_deadline().is_some_and(|due| now >= due) {
            let after = now.since(self.timer_started);
            let reason = match &mut self.ended_leader {
                Some(ended) => {
                    ended.campaigns += 1;
                    if ended.is_certain { CampaignCause::LeaderGone } else { CampaignCause::ElectionTimeout { after } }
                }
                None => CampaignCause::ElectionTimeout { after },
            };
            self.ended_leader = self.ended_leader.filter(|ended| ended.campaigns <= RETRIES_MAX);
            self.start_campaign(now, reason);
        }
    }

    /// The caller knows that the process of `peer` has ended: the peer's machine or the peer itself has reported it, or
    /// a new process has taken its place.
    ///
    /// If `peer` was the leader of this follower, the follower no longer waits for that leader, and may vote for other
    /// candidates at once (R20). It campaigns when its turn comes, and soon again if that fails (R132, R133). If the
    /// process has not ended after all, this only costs an unnecessary election. With lease reads the follower goes on
    /// as before, since it has promised to elect no other leader for some time (R99).
    ///
    /// A leader does not hand leadership to such a peer (R125).
    pub fn peer_ended(&mut self, now: Time, peer: NodeId) {
        self.note_end_of_peer(now, peer);
        let is_its_follower = self.leader() == Some(peer) && self.role.is_follower();
        if !is_its_follower || self.options.lease_reads || self.ended_leader.is_some() {
            return;
        }
        self.leader_contact = None;
        self.ended_leader = Some(EndedLeader { id: Some(peer), is_certain: true, campaigns: 0 });
        self.timer_started = now;
        self.timeout = self.draw_wait();
        self.check();
    }

    /// The caller has found that the machine of `peer` does not answer, on a network that usually loses nothing.
    ///
    /// If `peer` was the leader of this follower, the follower shortens its election timeout, and may vote for other
    /// candidates at once (R150). Its own link may be what has failed, so it does this only where its campaign cannot
    /// unseat a leader that the others still hear: with pre-vote and CheckQuorum, and where no witness can vote.
    /// With lease reads it keeps its promise (R99).
    pub fn machine_silent(&mut self, now: Time, peer: NodeId) {
        let is_its_follower = self.leader() == Some(peer) && self.role.is_follower();
        let others_decide = self.options.pre_vote && self.options.check_quorum && !self.config().uses_witness();
        if !is_its_follower || !others_decide || self.options.lease_reads || self.ended_leader.is_some() {
            return;
        }
        self.leader_contact = None;
        self.ended_leader = Some(EndedLeader { id: Some(peer), is_certain: false, campaigns: 0 });
        self.timeout = self.timeout.min(now.since(self.timer_started) + self.draw_wait());
        self.check();
    }

    /// The caller has started this node, or has connected it with a peer. While the cluster is new, there is no leader
    /// to wait for, so the voters take turns as after the end of a leader (R147). A node that is still in the founding
    /// term has never had a leader, and so has promised nothing to any.
    pub fn hurry_first_election(&mut self, now: Time) {
        if self.term == FOUNDING_TERM && self.fault().is_none() {
            self.promise_assumed = None;
            self.ended_leader = Some(EndedLeader { id: None, is_certain: false, campaigns: 0 });
            self.timer_started = now;
            self.timeout = self.draw_wait();
            self.check();
        }
    }

    /// The caller has started this node, or has connected it with a peer. A sole voter has no leader to wait for, so it
    /// campaigns with its next tick (R147).
    ///
    /// A learner may know that its directory is an outdated copy (R116), and a successor of its cluster may answer at
    /// a learner's address. So it keeps its election timeout until `has_met` holds for each of them. It also keeps a
    /// promise, because a leader that has just left may still have a lease (R21). A restricted [`Candidacy`] holds it
    /// back as it does any voter.
    pub fn hurry_sole_voter(&mut self, now: Time, has_met: impl Fn(NodeId) -> bool) {
        let config = self.membership.config();
        let is_sole_voter = config.voters == [self.id] && !config.is_joint();
        let has_met_all = config.members.iter().all(|member| member.id == self.id || has_met(member.id));
        let is_waiting = self.role.is_follower() && self.leader().is_none() && self.fault().is_none();
        if is_sole_voter && has_met_all && is_waiting && !self.is_bound_by_promise(now) {
            self.timeout = self.timeout.min(now.since(self.timer_started));
            self.check();
        }
    }

    /// Time at which this node campaigns; none while it may not. A node whose disk has not answered for an election
    /// timeout does not campaign either: it could not store its own vote (R59).
    pub(super) fn election_deadline(&self) -> Option<Time> {
        let due = self.timer_started + self.timeout;
        let stalled = self.durability.waiting_since().map(|since| since + self.options.election_timeout);
        match stalled {
            _ if !self.may_campaign() || self.awaits_witness() => None,
            Some(stall) if stall <= due => None,
            _ => Some(due),
        }
    }

    /// How long this node waits from when it last heard its leader; none while it may not campaign.
    pub fn randomized_election_timeout(&self) -> Option<Duration> {
        self.election_deadline().map(|_| self.timeout)
    }

    /// Whether this node may campaign. A member without a vote leaves that to the voters, unless only its own log can
    /// win (R14, R123). A node whose log is incomplete does not campaign either: while it installs a snapshot (R87), or
    /// after it has lost entries (R64).
    pub(super) fn may_campaign(&self) -> bool {
        !self.role.is_leader()
            && self.fault().is_none()
            && self.term < Term::MAX
            && (self.is_stand_in || self.membership.may_campaign(self.id))
            && !self.is_installing()
            && !self.abstains()
            && self.candidacy == Candidacy::Allowed
    }

    /// Restarts the election timer with a new random length (R12, R13).
    pub(super) fn restart_timer(&mut self, now: Time) {
        self.timer_started = now;
        self.timeout = self.draw_timeout();
    }

    /// Uniform in `[election_timeout, 2 * election_timeout)`. §5.2: random timeouts mean that mostly one node campaigns
    /// alone and wins before the next one would. When votes are split nevertheless, the next draw decides (R12).
    pub(super) fn draw_timeout(&mut self) -> Duration {
        let base = self.options.election_timeout;
        let extra = self.draw_below(base);
        if self.breaks(Rule::RandomTimeout) { base } else { base + extra }
    }

    /// Draws how long this node waits before it campaigns, or campaigns again. Normally that is an election timeout. If
    /// the node knows that its leader's process has ended, it only waits for its turn: the voters take turns by id, so
    /// two nodes that have campaigned at the same time do not do so again (R132). After a campaign without a majority,
    /// the node lets two more turns pass, then four, then eight (R133).
    ///
    /// Example: an election timeout of 800 ms has 16 turns of 50 ms. If two remaining voters have lower ids than this
    /// node, it campaigns after 106 to 125 ms, and repeats a failed campaign after 206 to 225 ms.
    pub(super) fn draw_wait(&mut self) -> Duration {
        let Some(ended) = self.ended_leader else { return self.draw_timeout() };
        let config = self.membership.config();
        let has_earlier_turn = |id: NodeId| id < self.id && Some(id) != ended.id && config.is_voter(id);
        let voters_before = config.members.iter().filter(|member| has_earlier_turn(member.id)).count();
        let pause = ended.campaigns.checked_sub(1).map_or(0, |repeated| RETRY_AFTER_TURNS << repeated);
        let turns = pause + u32::try_from(voters_before).expect("members are few");
        let turn = self.options.election_timeout / TURNS_PER_ELECTION;
        // An eighth of a turn lets the other voters learn that the process has ended. The random part separates nodes
        // that know different voters, and so have the same turn.
        turn * turns + turn / 8 + self.draw_below(turn * 3 / 8)
    }

    pub(super) fn draw_below(&mut self, end: Duration) -> Duration {
        let span = u64::try_from(end.as_nanos()).expect("election timeouts are far below 500 years").max(1);
        Duration::from_nanos(self.next_random() % span)
    }

    /// The next number of a splitmix64 sequence: small, seeded, and good enough to spread timeouts.
    pub(super) fn next_random(&mut self) -> u64 {
        self.random_state = self.random_state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.random_state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// With PreVote a node first asks whether it would win (thesis 9.6, R19). The target of a transfer is expected to
    /// campaign and skips that (R104).
    pub(super) fn start_campaign(&mut self, now: Time, reason: CampaignCause) {
        self.leave_witness();
        if self.options.pre_vote && reason != CampaignCause::Transfer {
            self.start_pre_campaign(now, reason);
        } else {
            self.start_real_campaign(now, reason);
        }
    }

    /// Term and vote stay as they are, so that a node that cannot win disturbs no other node (R19).
    fn start_pre_campaign(&mut self, now: Time, reason: CampaignCause) {
        self.elections += 1;
        self.timer_started = now;
        self.timeout = self.draw_wait();
        self.fail_follower_reads();
        self.events.push(Event::BecamePreCandidate { term: self.term, reason });
        let campaign = Campaign {
            pre: true,
            asked: self.term.next(),
            nonce: self.next_random(),
            ballots: BTreeMap::from([(self.id, true)]),
            own_vote: None,
            written_in: Duration::ZERO,
            has_witness: false,
        };
        self.ask_for_votes(&campaign, false);
        self.role = RoleState::Candidate(campaign);
        self.count_ballots(now);
    }

    /// §5.2: a candidate raises its term, votes for itself, and asks all others for their votes.
    fn start_real_campaign(&mut self, now: Time, reason: CampaignCause) {
        if reason != CampaignCause::PreVotesWon {
            self.elections += 1;
        }
        self.restart_timer(now);
        self.fail_follower_reads();
        self.term = self.term.next();
        self.vote = Some(self.id);
        self.verified_index = Index(0);
        self.timeout_now_cancelled = 0;
        self.durability.hard_state_changed();
        self.events.push(Event::BecameCandidate { term: self.term, reason });
        let campaign = Campaign {
            pre: false,
            asked: self.term,
            nonce: self.next_random(),
            ballots: BTreeMap::new(),
            own_vote: Some(self.durability.newest()),
            written_in: Duration::ZERO,
            has_witness: false,
        };
        self.ask_for_votes(&campaign, reason == CampaignCause::Transfer);
        self.role = RoleState::Candidate(campaign);
        if self.breaks(Rule::OwnBallotDurable) {
            self.count_own_ballot(now);
        }
    }

    /// Sends PreVote requests at once. Vote requests wait until this node's term, vote and log are durable: otherwise a
    /// vote could arrive after a crash, and elect this node although it has lost the entries that it had named (R15).
    fn ask_for_votes(&mut self, campaign: &Campaign, force: bool) {
        let config = self.membership.config().clone();
        let mut voters: Vec<NodeId> = config.voters.iter().chain(&config.outgoing).copied().collect();
        voters.sort_unstable();
        voters.dedup();
        voters.retain(|voter| *voter != self.id);
        for voter in voters {
            let vote = VoteRequest {
                pre: campaign.pre,
                asked: campaign.asked,
                last: self.log.last(),
                force,
                nonce: campaign.nonce,
            };
            if campaign.pre {
                self.send(voter, Message::Vote(vote));
            } else {
                self.send_when_durable(voter, Message::Vote(vote));
            }
        }
    }

    /// The disk has finished the writes with which it began at `began`.
    #[inline]
    pub(super) fn advance_election(&mut self, now: Time, began: Time) {
        if self.leader().is_none() {
            if let Some(campaign) = self.role.campaign_mut().filter(|campaign| campaign.own_vote.is_some()) {
                campaign.written_in = now.since(began);
            }
            self.count_own_ballot_if_durable(now);
            self.wait_for_slow_votes(now, now.since(began));
        }
    }

    /// Counts the candidate's vote for itself, if the write of that vote is complete. If a vote counted earlier and a
    /// crash took it back, the node could vote for another candidate in the same term (R26, R53).
    fn count_own_ballot_if_durable(&mut self, now: Time) {
        let own_vote = self.role.campaign().and_then(|campaign| campaign.own_vote);
        if !own_vote.is_some_and(|write| self.durability.is_persisted(write)) {
            return;
        }
        if self.ended_leader.is_some() {
            // The vote requests leave only now (R15), and the voters' disks may be as slow as this one. If this write took
            // 30 ms, the node gives the voters 60 ms from the start of the campaign, and repeats it at its next turn.
            let written_after = now.since(self.timer_started);
            self.timeout = self.timeout.min(written_after * 2 + self.draw_wait());
        }
        self.count_own_ballot(now);
    }

    fn count_own_ballot(&mut self, now: Time) {
        let Some(campaign) = self.role.campaign_mut() else { return };
        campaign.own_vote = None;
        campaign.ballots.insert(self.id, true);
        self.count_ballots(now);
    }

    /// Answers a candidate. A vote must survive a crash, so the reply waits until it is durable. An answer to a PreVote
    /// request is only a promise, which changes nothing here, and leaves at once (R53).
    pub(super) fn on_vote(&mut self, now: Time, from: NodeId, vote: &VoteRequest) {
        if self.breaks(Rule::PreVoteHarmless) && vote.pre && vote.asked > self.term {
            self.become_follower(now, vote.asked, None, StepDownCause::HigherTerm { from });
        }
        // A voter whose disk hangs cannot lead. Its refusal would keep the other one from asking the witness (R152).
        let hangs =
            self.durability.waiting_since().is_some_and(|since| now.since(since) >= self.options.election_timeout);
        if hangs && vote.pre && self.config().uses_witness() {
            return;
        }
        let refused = match vote.pre {
            _ if self.abstains_from(vote.last) => Some(VoteRefusal::Recovering),
            true => self.judge_pre_vote(now, from, vote),
            false => self.judge_vote(now, from, vote),
        };
        if refused.is_some() && self.breaks(Rule::TimerOfTheVoter) {
            self.restart_timer(now);
        }
        if matches!(refused, Some(VoteRefusal::LogBehind { .. })) {
            self.become_stand_in(now);
        }
        let (pre, asked) = (vote.pre, vote.asked);
        self.events.push(match refused {
            None => Event::VoteGranted { pre, to: from, asked },
            Some(reason) => Event::VoteRefused { pre, to: from, asked, reason },
        });
        let reply = Message::VoteReply(VoteReply { pre, asked, nonce: vote.nonce, refused });
        if vote.pre {
            self.send(from, reply);
        } else {
            self.send_when_durable(from, reply);
        }
    }

    /// A candidate lacks entries that this node has. If all voters lack them, only this node can win, although it has
    /// no vote itself. So it campaigns once every voter has had its turn, and transfers its leadership after it has won
    /// (R76, R123).
    fn become_stand_in(&mut self, now: Time) {
        let has_no_vote = !self.membership.may_campaign(self.id) && self.removed_at.is_none();
        if has_no_vote && !self.is_stand_in && !self.breaks(Rule::StandIn) {
            self.is_stand_in = true;
            self.restart_timer(now);
        }
    }

    /// Whether this node would vote for `from` in the term that the request names; none means yes. The request is
    /// judged like one for a real vote, but term, vote and timer stay as they are (thesis 9.6, R19).
    fn judge_pre_vote(&self, now: Time, from: NodeId, vote: &VoteRequest) -> Option<VoteRefusal> {
        if vote.asked < self.term {
            return Some(VoteRefusal::StaleTerm);
        }
        if let Some(leader) = self.live_leader(now)
            && leader != from
            && !vote.force
        {
            return Some(VoteRefusal::LeaderAlive { leader });
        }
        if self.is_promised_to_another(now, from, vote) {
            return Some(VoteRefusal::LeaseMayHold);
        }
        if vote.asked == self.term
            && let Some(to) = self.vote
            && to != from
        {
            return Some(VoteRefusal::AlreadyVoted { to });
        }
        self.is_behind(vote.last).then(|| VoteRefusal::LogBehind { mine: self.log.last() })
    }

    /// Whether a candidate's log is less up to date than this one. §5.4.1: the log whose last entry has the later term
    /// is more up to date, however long the other one is; with equal terms, the longer log is. Log ids are ordered like
    /// that (R16).
    fn is_behind(&self, candidate_last: LogId) -> bool {
        let own_last = self.log.last();
        let is_behind = match self.breaks(Rule::TermBeforeIndex) {
            false => candidate_last < own_last,
            true => (candidate_last.index, candidate_last.term) < (own_last.index, own_last.term),
        };
        is_behind && !self.breaks(Rule::LogUpToDate)
    }

    /// Whether `from` gets this node's vote; none means yes. A committed entry lies on a majority, and a winner needs
    /// the votes of a majority. At least one voter is in both, and refuses a candidate that lacks the entry (§5.4.3,
    /// I4).
    fn judge_vote(&mut self, now: Time, from: NodeId, vote: &VoteRequest) -> Option<VoteRefusal> {
        // §5.1: the candidate is behind. The reply tells it the higher term, in which it becomes a follower.
        if vote.asked < self.term {
            self.wait_for_better_candidate(now, vote);
            return Some(VoteRefusal::StaleTerm);
        }
        // Thesis 4.2.3: a node that hears its leader ignores the higher term, too. Otherwise a node that cannot hear
        // the leader would unseat it again and again (R20).
        if vote.asked > self.term
            && let Some(leader) = self.live_leader(now)
            && leader != from
            && !vote.force
        {
            return Some(VoteRefusal::LeaderAlive { leader });
        }
        if self.is_promised_to_another(now, from, vote) {
            return Some(VoteRefusal::LeaseMayHold);
        }
        // The term is adopted whether or not the vote is given, and brings a new vote (R7).
        if vote.asked > self.term {
            self.become_follower(now, vote.asked, None, StepDownCause::HigherTerm { from });
        }
        // §5.2: one vote in a term, first come, first served, so that no two candidates can win it (I1). The same
        // candidate may ask again, since the answer may have been lost (R16).
        if let Some(to) = self.vote
            && to != from
        {
            if to == self.id {
                self.wait_for_better_candidate(now, vote);
            }
            return Some(VoteRefusal::AlreadyVoted { to });
        }
        // This term has a leader, so another candidate cannot win it.
        if let Some(leader) = self.leader()
            && leader != from
        {
            return Some(VoteRefusal::LeaderKnown { leader });
        }
        if self.is_behind(vote.last) {
            return Some(VoteRefusal::LogBehind { mine: self.log.last() });
        }
        if self.vote.is_none() {
            self.vote = Some(from);
            self.durability.hard_state_changed();
        }
        // A candidate that gets the vote also gets the time to win. If a refusal restarted the timer, too, a candidate
        // that cannot win would keep others from campaigning that can (R13).
        self.ended_leader = None;
        self.restart_timer(now);
        None
    }

    /// Waits before its own next campaign, so that a candidate whose log is newer can ask again in a current term.
    /// Otherwise this voter may be in each new term before that candidate, and nobody ever wins (R149).
    fn wait_for_better_candidate(&mut self, now: Time, vote: &VoteRequest) {
        let usual_max = self.options.election_timeout * 2;
        // Only once between two campaigns of this node: the candidate may be unable to hear the answers.
        let has_waited = self.timeout > usual_max;
        if self.leader().is_some() || has_waited || vote.last <= self.log.last() {
            return;
        }
        // While the candidate waited once, this node has campaigned about as often as the candidate is behind.
        let campaigns = u32::try_from(self.term.0 - vote.asked.0).unwrap_or(u32::MAX).saturating_add(1);
        self.timer_started = now;
        self.timeout = usual_max + self.draw_timeout() * campaigns.min(CAMPAIGNS_LEFT_OUT_MAX);
    }

    /// The leader that other candidates must not replace: this node has heard it, or as leader its quorum, less than an
    /// election timeout ago (R20). Only the leader itself may get a vote: if it campaigns, it no longer leads.
    fn live_leader(&self, now: Time) -> Option<NodeId> {
        if !self.options.check_quorum || self.breaks(Rule::Stickiness) {
            return None;
        }
        let leader = self.leader()?;
        let contact = if self.role.is_leader() { self.quorum_contact() } else { self.leader_contact };
        contact.is_some_and(|heard| now.since(heard) < self.options.election_timeout).then_some(leader)
    }

    /// Whether an earlier promise keeps this node from voting for `from`. With lease reads, a promise outlives the term
    /// and the process in which it was given (R21). A candidate that has this node's vote already gets it again.
    fn is_promised_to_another(&self, now: Time, from: NodeId, vote: &VoteRequest) -> bool {
        let is_given = !vote.pre && vote.asked == self.term && self.vote == Some(from);
        !vote.force && !is_given && self.leader() != Some(from) && self.is_bound_by_promise(now)
    }

    pub(super) fn on_vote_reply(&mut self, now: Time, from: NodeId, term: Term, reply: &VoteReply) {
        // A node that promises its vote for the next term may already be in that term, which is no reason to give up
        // (R19).
        let is_promise = reply.pre && reply.refused.is_none();
        if term > self.term && !is_promise {
            return self.become_follower(now, term, None, StepDownCause::HigherTerm { from });
        }
        // A voter that has lost entries cannot vote before it has a leader. The witness takes its place (R152).
        if reply.refused == Some(VoteRefusal::Recovering) && self.config().uses_witness() {
            return;
        }
        // This vote has taken longer than the campaigns since then, and the next one will be as slow (R155).
        if !reply.pre && reply.refused.is_none() && self.role() == Role::Candidate && reply.asked < self.term {
            let campaigns = u32::try_from(self.term.0 - reply.asked.0).unwrap_or(u32::MAX);
            self.wait_for_slow_votes(now, self.options.election_timeout * campaigns);
        }
        let voter = if self.breaks(Rule::OneBallotEach) { self.voter_not_heard(from) } else { from };
        let rules = self.rules;
        let Some(campaign) = self.role.campaign_mut() else { return };
        // Only answers to this very campaign count. A grant for a campaign of the same term before a crash was given to
        // a log that may have been longer (R15).
        let is_answered = (reply.pre, reply.asked) == (campaign.pre, campaign.asked);
        if !is_answered || reply.nonce != campaign.nonce && !rules.breaks(Rule::CampaignNonce) {
            return;
        }
        campaign.ballots.entry(voter).or_insert(reply.refused.is_none());
        self.count_ballots(now);
    }

    /// §5.2: a majority of the voters elects; while the configuration is joint, a majority of each half (§6, R73).
    pub(super) fn count_ballots(&mut self, now: Time) {
        let Some(campaign) = self.role.campaign() else { return };
        let ballot = |voter: NodeId| campaign.ballots.get(&voter).copied();
        let alone = campaign.has_witness.then_some(self.id);
        let result = tally(&self.deciding_config(Rule::BothHalvesElect), alone, ballot);
        match result {
            Tally::Open => {}
            // The node stays in this term and keeps its vote (R17). It follows the candidate that wins the term (R24).
            Tally::Lost => {
                let written_in = campaign.written_in;
                self.become_follower(now, self.term, None, StepDownCause::VotesLost);
                self.wait_for_slow_votes(now, written_in);
            }
            Tally::Won if campaign.pre => self.start_real_campaign(now, CampaignCause::PreVotesWon),
            Tally::Won => {
                let config = self.membership.config();
                let votes = campaign.ballots.iter().filter(|(id, granted)| **granted && config.is_voter(**id)).count();
                self.start_leading(now, votes);
                if alone.is_some() {
                    self.go_on_alone();
                }
            }
        }
    }
}
