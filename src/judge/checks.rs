//! The promises of Raft, checked after every line that a node prints.
//!
//! The checks see all nodes at once and remember the past: leaders, votes, and committed entries. They judge the stored
//! data and the messages of nodes, and do not depend on how a program makes its decisions.

use std::collections::{BTreeMap, BTreeSet};

use super::evidence::{change_has_no_rival, terms_are_ordered, vote_is_deserved};
use super::protocol::{self, Entry, Message, Role, Stored, described};
use super::{name, names};

/// Lists each promise once: its name, its section of the paper, its rule in `src/raft/rules.md`, and what
/// follows when it is broken.
macro_rules! promises {
    ($($promise:ident = $name:literal, $section:literal, $rule:literal, $consequence:literal;)+) => {
        /// Something that Raft promises.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Promise {
            $($promise,)+
        }

        const CATALOGUE: &[(&str, &str, &str, &str)] = &[$(($name, $section, $rule, $consequence),)+];
    };
}

promises! {
    StableStorage = "stored before said", "figure 2", "R1",
        "After a crash at this moment, the node would not know what it has promised.";
    TermsRise = "terms never fall", "§5.1", "I6", "In an old term, the node could vote a second time.";
    NewestTerm = "the newest term counts", "§5.1", "R7",
        "Nodes then act in a term that is over.";
    OneVote = "one vote in each term", "§5.2", "I7",
        "Two candidates could both get a majority, and lead the same term.";
    Majority = "a majority elects the leader", "§5.2", "I1",
        "Another candidate could get the other votes, and lead the same term.";
    ElectionSafety = "election safety", "§5.2", "I1",
        "Two leaders of one term write different entries under the same index and term.";
    LogMatching = "log matching", "§5.3", "I3",
        "Nodes that compare two logs only by their last entries no longer see that they differ.";
    Acceptance = "what fits the log is taken", "figure 2", "R31", "The leader can never bring this node up to date.";
    LeaderCompleteness = "leader completeness", "§5.4", "I4", "The leader will overwrite the entry on the other nodes.";
    CommittedKept = "committed entries stay on a majority", "§5.4", "I8",
        "A majority without the entry can elect a leader without it.";
    StateMachineSafety = "state machine safety", "§5.4.3", "I5", "The nodes have different data from now on.";
    Clients = "clients hear the truth", "§8", "I12", "A client relies on something that is not so.";
    QuietLeader = "a leader that is heard stays", "§5.2", "R13",
        "Every needless election stops all writes for a while.";
    Progress = "progress", "§5.2", "R13", "A cluster must keep working while a majority can communicate.";
    Compaction = "a snapshot shortens the log", "§7", "R84", "The log grows until the disk is full.";
    ReadsAlone = "reads write nothing", "§8", "R93", "Every read costs as much as a write.";
    OneChange = "one member at a time", "§6", "R72",
        "A majority of the old members and one of the new ones may have no node in common.";
}

impl Promise {
    pub fn name(self) -> &'static str {
        CATALOGUE[self as usize].0
    }

    /// Section of the Raft paper.
    pub fn section(self) -> &'static str {
        CATALOGUE[self as usize].1
    }

    /// The id of its rule or invariant, for `raftctl explain`.
    pub fn rule(self) -> &'static str {
        CATALOGUE[self as usize].2
    }

    /// What follows when it is broken.
    pub fn consequence(self) -> &'static str {
        CATALOGUE[self as usize].3
    }
}

/// A promise that did not hold, and how that shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken {
    pub promise: Promise,
    pub says: String,
}

pub type Checked = Result<(), Broken>;

pub(super) fn hold(is_so: bool, promise: Promise, says: impl FnOnce() -> String) -> Checked {
    if is_so { Ok(()) } else { Err(Broken { promise, says: says() }) }
}

/// State of a node, as its lines show it.
#[derive(Clone, Debug, Default)]
pub(super) struct Member {
    pub stored: Stored,
    pub role: Role,
    pub commit: u64,
    pub is_up: bool,
    /// The leader from which it got a message last, or the node itself if it leads.
    pub leader: Option<usize>,
    pub wake_at: Option<u64>,
    /// The length of its log when it last led, since it started.
    pub led_up_to: Option<u64>,
    /// The keys of the writes that it has dropped since it started, until they are read back.
    pub dropped_keys: BTreeSet<&'static str>,
    /// Whether it has restarted or installed a snapshot, and its keys were not read since.
    pub has_loaded_state: bool,
}

impl Member {
    pub fn entry(&self, index: u64) -> Option<&Entry> {
        self.stored.log.get(usize::try_from(index.checked_sub(1)?).ok()?)
    }

    /// Zero before the first entry.
    pub fn term_at(&self, index: u64) -> u64 {
        self.entry(index).map_or(0, |entry| entry.term)
    }

    pub fn last(&self) -> u64 {
        self.stored.log.len() as u64
    }

    /// Term and index of the last entry. The greater pair belongs to the more up-to-date log (§5.4.1).
    pub fn log_end(&self) -> (u64, u64) {
        (self.term_at(self.last()), self.last())
    }
}

/// Number of equal refusals in a row after which a leader counts as faulty.
const REFUSALS_MAX: u32 = 20;

/// Number of equal confirmations that a leader may get without sending anything later. Until the first one arrives, a
/// leader may send the same entry with each command of a client.
const CONFIRMATIONS_MAX: u32 = 100;

#[derive(Clone, Debug)]
struct Committed {
    entry: Entry,
    /// The term in which its commit was first reported.
    commit_term: u64,
    node: usize,
}

/// What later checks need to know about the past.
#[derive(Debug, Default)]
pub(super) struct Checks {
    /// Number of initial members; none if the members never change.
    initial_members: Option<usize>,
    leaders: BTreeMap<u64, usize>,
    votes: BTreeMap<(usize, u64), usize>,
    /// The voters whose votes have reached a candidate of a term.
    ballots: BTreeMap<(usize, u64), BTreeSet<usize>>,
    committed: Vec<Committed>,
    /// By follower, term and index: how often the leader has heard that the follower refuses the entries after this
    /// index.
    refusals: BTreeMap<(usize, u64, u64), u32>,
    /// By follower, term and index: how often the leader has heard that the follower has this entry, and had later ones.
    confirmations: BTreeMap<(usize, u64, u64), u32>,
    /// Term of the append that each follower refused last, and the index of the entry before the appended ones.
    refused: BTreeMap<usize, (u64, u64)>,
    /// The last vote that was refused without a visible reason, since the last election.
    refusal: Option<String>,
}

impl Checks {
    pub fn of(initial_members: Option<usize>) -> Checks {
        Checks { initial_members, ..Checks::default() }
    }

    /// Index of the newest committed entry.
    pub fn committed(&self) -> u64 {
        self.committed.len() as u64
    }

    /// Committed entries with their indexes.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = (u64, &Entry)> {
        self.committed.iter().enumerate().map(|(place, committed)| (place as u64 + 1, &committed.entry))
    }

    /// The voters by the newest of these entries that changes them. If none does, they are the first members, or all
    /// `count` nodes.
    fn voters<'a>(&self, entries: impl DoubleEndedIterator<Item = &'a Entry>, count: usize) -> BTreeSet<usize> {
        let changed =
            self.initial_members.and_then(|_| entries.rev().find_map(|entry| protocol::members(&entry.command)));
        changed.unwrap_or_else(|| (0..self.initial_members.unwrap_or(count)).collect())
    }

    /// The voters by the log of one node.
    pub fn voters_of(&self, members: &[Member], at: usize) -> BTreeSet<usize> {
        self.voters(members[at].stored.log.iter(), members.len())
    }

    /// The voters by the committed entries.
    pub fn current_voters(&self, count: usize) -> BTreeSet<usize> {
        self.voters(self.entries().map(|(_, entry)| entry), count)
    }

    /// Each new entry about the members adds or removes one (thesis 4.1).
    fn changes_one_member(&self, at: usize, log: &[Entry], before: &Stored, count: usize) -> Checked {
        for (place, entry) in log.iter().enumerate().filter(|_| self.initial_members.is_some()) {
            let Some(after) = protocol::members(&entry.command) else { continue };
            let former = self.voters(log[..place].iter(), count);
            let is_one = former.symmetric_difference(&after).count() <= 1;
            hold(is_one || before.log.get(place) == Some(entry), Promise::OneChange, || {
                format!("{} goes from the members {} to {}", name(at), names(former), names(after))
            })?;
        }
        Ok(())
    }

    /// The voters whose votes for this term have reached a candidate, itself excluded.
    pub fn ballots(&self, at: usize, term: u64) -> BTreeSet<usize> {
        self.ballots.get(&(at, term)).cloned().unwrap_or_default()
    }

    /// The last vote that was refused though nothing spoke against it.
    pub fn refusal(&self) -> Option<&str> {
        self.refusal.as_deref()
    }

    pub fn has_voted(&self, voter: usize, term: u64) -> bool {
        self.votes.contains_key(&(voter, term))
    }

    pub fn leader_of(&self, term: u64) -> Option<usize> {
        self.leaders.get(&term).copied()
    }

    /// A vote stays stored until its term ends. A candidate's own vote matters only if it has won with it.
    pub fn keeps_vote(&self, member: &Member, at: usize) -> Checked {
        let term = member.stored.current_term;
        let matters = |candidate: &&usize| **candidate != at || self.leader_of(term) == Some(at);
        let Some(candidate) = self.votes.get(&(at, term)).filter(matters) else { return Ok(()) };
        hold(member.stored.voted_for.is_some(), Promise::OneVote, || {
            format!("{} stores that it has not voted in term {term}, and has voted for {}", name(at), name(*candidate))
        })
    }

    /// A node gives its vote, possibly to itself.
    pub fn votes(&mut self, voter: usize, term: u64, candidate: usize) -> Checked {
        let before = *self.votes.entry((voter, term)).or_insert(candidate);
        hold(before == candidate, Promise::OneVote, || {
            let [voter, before, candidate] = [voter, before, candidate].map(name);
            format!("{voter} votes for {candidate} in term {term}, and has voted for {before}")
        })
    }

    /// A message reaches a node.
    pub fn reaches(&mut self, members: &[Member], from: usize, to: usize, message: &Message) -> Checked {
        match message {
            Message::RequestVoteReply { term, vote_granted: true } => {
                self.ballots.entry((to, *term)).or_default().insert(from);
            }
            Message::AppendEntriesReply { term, success: false, .. } => {
                if let Some((_, before)) = self.refused.get(&from).filter(|(refused, _)| refused == term) {
                    *self.refusals.entry((from, *term, *before)).or_default() += 1;
                }
            }
            Message::AppendEntriesReply { term, success: true, match_index } if *match_index < members[to].last() => {
                let count = self.confirmations.entry((from, *term, *match_index)).or_default();
                *count += 1;
                return hold(*count < CONFIRMATIONS_MAX, Promise::Progress, || {
                    let [it, leader] = [from, to].map(name);
                    format!(
                        "{it} has told {leader} {count} times that it has entry {match_index}, and gets nothing later"
                    )
                });
            }
            _ => {}
        }
        Ok(())
    }

    /// A node claims to lead, or acts like a leader.
    pub fn leads(&mut self, members: &[Member], at: usize, term: u64) -> Checked {
        if self.leaders.get(&term) == Some(&at) {
            return Ok(());
        }
        if let Some(other) = self.leaders.get(&term) {
            let says = match (members[*other].role, members[*other].stored.current_term) == (Role::Leader, term) {
                true => format!("{} and {} both lead term {term}", name(*other), name(at)),
                false => format!("{} leads term {term}, which {} has led", name(at), name(*other)),
            };
            return Err(Broken { promise: Promise::ElectionSafety, says });
        }
        let votes = self.ballots(at, term);
        let voters = self.voters_of(members, at);
        hold(has_majority(votes.iter().copied().chain([at]), &voters), Promise::Majority, || {
            let heard = match votes.len() {
                0 => "no vote but its own".to_owned(),
                1 => format!("only the vote of {}", names(votes)),
                _ => format!("only the votes of {}", names(votes)),
            };
            format!("{} leads term {term}, and has heard {heard}", name(at))
        })?;
        self.leaders.insert(term, at);
        self.refusal = None;
        let lacks = (1..).zip(&self.committed).find(|(index, committed)| {
            committed.commit_term < term && members[at].entry(*index) != Some(&committed.entry)
        });
        match lacks {
            None => Ok(()),
            Some((index, committed)) => {
                let entry = entry(index, &committed.entry);
                let says = format!("{} leads term {term} without {entry}, which is committed", name(at));
                Err(Broken { promise: Promise::LeaderCompleteness, says })
            }
        }
    }

    /// Adds the entries that a node's snapshot covers to the log that it has stored. They come from its own earlier
    /// log, or are the committed ones.
    ///
    /// # Errors
    /// Neither has the last entry of the snapshot.
    pub fn complete(&self, at: usize, before: &Stored, mut stored: Stored) -> Result<Stored, Broken> {
        let Some(snapshot) = &stored.snapshot else { return Ok(stored) };
        let (index, term) = (snapshot.last_included_index, snapshot.last_included_term);
        let count = usize::try_from(index).unwrap_or(usize::MAX);
        let committed: Vec<Entry> = self.entries().take(count).map(|(_, entry)| entry.clone()).collect();
        let ends_there = |log: &&[Entry]| log.len() == count && log.last().map_or(0, |entry| entry.term) == term;
        let covered = [Some(&committed[..]), before.log.get(..count)].into_iter().flatten().find(ends_there);
        let mut log = covered.map(<[Entry]>::to_vec).ok_or_else(|| {
            let says = format!(
                "{} stores a snapshot up to entry {index} of term {term}, and no such entry is committed",
                name(at)
            );
            Broken { promise: Promise::StateMachineSafety, says }
        })?;
        log.append(&mut stored.log);
        Ok(Stored { log, ..stored })
    }

    /// A node has stored something else than before.
    pub fn stores(&self, members: &[Member], at: usize, before: &Stored) -> Checked {
        let now = &members[at].stored;
        hold(now.current_term >= before.current_term, Promise::TermsRise, || {
            let (before, now) = (before.current_term, now.current_term);
            format!("{} stores term {now}, and has stored term {before} before", name(at))
        })?;
        if now.log == before.log {
            return Ok(());
        }
        for (other, member) in members.iter().enumerate().filter(|(other, _)| *other != at) {
            match_logs(at, &now.log, other, &member.stored.log)?;
        }
        self.changes_one_member(at, &now.log, before, members.len())?;
        change_has_no_rival(self, members, at)?;
        let voters = self.current_voters(members.len());
        for (place, committed) in self.committed.iter().enumerate() {
            if before.log.get(place) != Some(&committed.entry) || now.log.get(place) == Some(&committed.entry) {
                continue;
            }
            let index = place as u64 + 1;
            let holders = holders(members, index, &committed.entry);
            // Only a leader of a term before the commit can lack the entry, and overwrite it on a minority.
            let may_be_overwritten = before.current_term < committed.commit_term;
            let drops = || format!("{} drops {}, which is committed", name(at), entry(index, &committed.entry));
            hold(has_majority(holders.iter().copied(), &voters), Promise::CommittedKept, || {
                format!("{}; {} it now", drops(), only(&holders, "nobody"))
            })?;
            hold(may_be_overwritten, Promise::CommittedKept, || {
                format!("{}; the other nodes could do the same", drops())
            })?;
        }
        terms_are_ordered(&members[at], at)
    }

    /// A node reports up to which entry its log is committed.
    pub fn commits(&mut self, members: &[Member], at: usize, from: u64) -> Checked {
        let member = &members[at];
        hold(member.commit <= member.last(), Promise::StateMachineSafety, || {
            let (commit, last) = (member.commit, member.last());
            format!("{} says that entry {commit} is committed, and its log ends with entry {last}", name(at))
        })?;
        hold(member.commit >= from, Promise::StateMachineSafety, || {
            format!(
                "{} says that entries up to {} are committed, and has said that of entry {from}",
                name(at),
                member.commit
            )
        })?;
        let covered = member.stored.snapshot_end();
        hold(member.commit >= covered, Promise::StateMachineSafety, || {
            format!(
                "{} has a snapshot up to entry {covered}, and says that entries are committed up to {}",
                name(at),
                member.commit
            )
        })?;
        let voters = self.voters_of(members, at);
        for index in from + 1..=member.commit {
            let found = member.entry(index).expect("it was just looked at").clone();
            if let Some(known) = self.committed.get(index as usize - 1) {
                hold(known.entry == found, Promise::StateMachineSafety, || {
                    let [other, it] = [name(known.node), name(at)];
                    let [theirs, own] = [&known.entry, &found].map(|entry| described(&entry.command));
                    let (before, now) = (known.entry.term, found.term);
                    format!("as entry {index}, {it} applies {own} of term {now}, and {other} {theirs} of term {before}")
                })?;
                continue;
            }
            let holders = holders(members, index, &found);
            hold(has_majority(holders.iter().copied(), &voters), Promise::CommittedKept, || {
                format!("{} commits {}, which {} stored", name(at), entry(index, &found), only(&holders, "nobody"))
            })?;
            self.committed.push(Committed { entry: found, commit_term: member.stored.current_term, node: at });
        }
        Ok(())
    }

    /// Checks a message that a node may only send once its content is stored. `heard` is the message that it answers.
    pub fn says(
        &mut self,
        members: &[Member],
        at: usize,
        to: usize,
        message: &Message,
        heard: Option<&Message>,
    ) -> Checked {
        let checked = self.says_in_its_term(members, at, to, message, heard);
        let (term, present) = (message.term(), members[at].stored.current_term);
        let request = match message {
            Message::RequestVote { .. } => "a RequestVote",
            Message::AppendEntries { .. } => "an AppendEntries",
            Message::InstallSnapshot { .. } => "an InstallSnapshot",
            _ => return checked,
        };
        // The other reports would claim that the sender acts in that term.
        hold(checked.is_ok() || term >= present, Promise::NewestTerm, || {
            format!("{} is in term {present}, and sends {} {request} of term {term}", name(at), name(to))
        })?;
        checked
    }

    fn says_in_its_term(
        &mut self,
        members: &[Member],
        at: usize,
        to: usize,
        message: &Message,
        heard: Option<&Message>,
    ) -> Checked {
        let (it, member) = (name(at), &members[at]);
        let (term, stored) = (message.term(), &member.stored);
        hold(term <= stored.current_term, Promise::StableStorage, || {
            format!("{it} speaks of term {term}, and has only stored term {}", stored.current_term)
        })?;
        match message {
            Message::RequestVote { .. } => {
                hold(stored.voted_for.as_deref() == Some(&it), Promise::StableStorage, || {
                    format!("{it} asks for votes in term {term}, and has not stored that it votes for itself")
                })?;
                self.votes(at, term, at)
            }
            Message::RequestVoteReply { vote_granted: true, .. } => {
                let asked = heard.map_or(term, Message::term);
                hold(asked == term, Promise::NewestTerm, || {
                    format!("{it} votes in term {term} for {}, which has asked in term {asked}", name(to))
                })?;
                self.votes(at, term, to)?;
                // A leader of this term may have changed the log with which the candidate asked.
                if self.leader_of(term).is_none() {
                    vote_is_deserved(members, at, to)?;
                }
                hold(stored.voted_for == Some(name(to)), Promise::StableStorage, || {
                    format!("{it} votes for {} in term {term}, and has not stored that", name(to))
                })
            }
            Message::AppendEntries { prev_log_index, entries, .. } => {
                self.sends_after(to, *prev_log_index);
                self.sends_up_to(to, prev_log_index.saturating_add(entries.len() as u64));
                self.leads(members, at, term)
            }
            Message::AppendEntriesReply { success: true, match_index, .. } => {
                self.acknowledges(member, at, *match_index)?;
                heard.map_or(Ok(()), |heard| agrees(member, &it, to, heard, *match_index))?;
                has_the_same(&members[to], to, member, &it, *match_index)
            }
            Message::AppendEntriesReply { .. } => self.refuses(members, at, to, heard),
            Message::InstallSnapshot { last_included_index, last_included_term, .. } => {
                let covered = member.stored.snapshot_end();
                let is_own = *last_included_index == covered && *last_included_term == member.term_at(covered);
                hold(is_own, Promise::StableStorage, || {
                    format!(
                        "{it} sends a snapshot up to entry {last_included_index}, and has stored one up to {covered}"
                    )
                })?;
                self.leads(members, at, term)
            }
            Message::InstallSnapshotReply { match_index, .. } => {
                self.acknowledges(member, at, *match_index)?;
                has_the_same(&members[to], to, member, &it, *match_index)
            }
            Message::RequestVoteReply { .. } => {
                self.refuses_vote(member, at, heard);
                Ok(())
            }
        }
    }

    fn acknowledges(&mut self, member: &Member, at: usize, match_index: u64) -> Checked {
        hold(match_index <= member.last(), Promise::StableStorage, || {
            format!("{} says that it has entry {match_index}, and has stored {}", name(at), count(member.last()))
        })?;
        self.refusals.retain(|(follower, _, _), _| *follower != at);
        Ok(())
    }

    /// A follower gets entries after `previous`, so its refusals of later ones no longer count against the leader.
    fn sends_after(&mut self, to: usize, previous: u64) {
        self.refusals.retain(|(follower, _, index), _| *follower != to || *index <= previous);
    }

    /// A follower gets entries up to `last`, so its confirmations of earlier ones no longer count against the leader.
    fn sends_up_to(&mut self, to: usize, last: u64) {
        self.confirmations.retain(|(follower, _, index), _| *follower != to || *index >= last);
    }

    /// Notes a refusal without a reason. A node that has heard a leader of the term may refuse (§6).
    fn refuses_vote(&mut self, member: &Member, at: usize, heard: Option<&Message>) {
        let Some(Message::RequestVote { term, candidate_id, last_log_index, last_log_term }) = heard else { return };
        let own = member.log_end();
        let is_behind = (*last_log_term, *last_log_index) < own;
        let is_late = *term < member.stored.current_term;
        if !is_behind && !is_late && member.leader.is_none() && !self.has_voted(at, *term) {
            let it = name(at);
            self.refusal = Some(format!(
                "{it} refused {candidate_id} its vote in term {term}, although it had not voted in that term"
            ));
        }
    }

    /// A leader has stored what it has sent, at the latest when it has handled the line for which it sent that.
    pub fn has_sent(&self, member: &Member, at: usize, to: usize, message: &Message) -> Checked {
        let Message::AppendEntries { prev_log_index, entries, .. } = message else { return Ok(()) };
        let lacks = (prev_log_index + 1..).zip(entries).find(|(index, sent)| member.entry(*index) != Some(sent));
        lacks.map_or(Ok(()), |(index, sent)| {
            let says = format!("{} sends {} {}, and has not stored it itself", name(at), name(to), entry(index, sent));
            Err(Broken { promise: Promise::StableStorage, says })
        })
    }

    /// A follower refuses entries only when it lacks the one before them, and its leader then sends earlier ones.
    fn refuses(&mut self, members: &[Member], at: usize, to: usize, heard: Option<&Message>) -> Checked {
        let member = &members[at];
        let Some(Message::AppendEntries { term, prev_log_index, prev_log_term, .. }) = heard else { return Ok(()) };
        // What a snapshot covers cannot be compared any more.
        if *term < member.stored.current_term || *prev_log_index < member.stored.snapshot_end() {
            return Ok(());
        }
        let (it, leader) = (name(at), name(to));
        let fits = *prev_log_index <= member.last() && member.term_at(*prev_log_index) == *prev_log_term;
        hold(!fits, Promise::Acceptance, || match prev_log_index {
            0 => format!("{it} refuses the first entry of {leader}"),
            before => format!(
                "{it} refuses what {leader} has after entry {before} of term {prev_log_term}, and has stored that entry"
            ),
        })?;
        if self.refused.insert(at, (*term, *prev_log_index)).is_some_and(|(_, before)| before > *prev_log_index) {
            // The leader does go back, however many of its messages are in flight.
            self.refusals.retain(|(follower, _, _), _| *follower != at);
        }
        let refusals = self.refusals.get(&(at, *term, *prev_log_index)).copied().unwrap_or_default();
        hold(refusals < REFUSALS_MAX, Promise::Progress, || {
            let who = if members[to].last() < *prev_log_index { "which neither of them has" } else { "which it lacks" };
            format!(
                "{it} has refused {REFUSALS_MAX} times what follows entry {prev_log_index}, {who}, and {leader} sends nothing earlier"
            )
        })
    }
}

/// A node that agrees to entries has them, and the one before them.
fn agrees(member: &Member, it: &str, to: usize, heard: &Message, match_index: u64) -> Checked {
    let Message::AppendEntries { term, prev_log_index, prev_log_term, entries, .. } = heard else { return Ok(()) };
    hold(*term >= member.stored.current_term, Promise::NewestTerm, || {
        format!(
            "{it} is in term {}, and agrees to what {} has sent in term {term}",
            member.stored.current_term,
            name(to)
        )
    })?;
    hold(member.term_at(*prev_log_index) == *prev_log_term, Promise::LogMatching, || {
        let own = member.term_at(*prev_log_index);
        let own = if own == 0 { "it has none there".to_owned() } else { format!("its own is of term {own}") };
        format!(
            "{it} agrees to entries of {} after entry {prev_log_index} of term {prev_log_term}, and {own}",
            name(to)
        )
    })?;
    // A follower may answer a request that begins among its committed entries with its commit index, as etcd does.
    let claimed = if *prev_log_index < member.commit { match_index.max(member.commit) } else { u64::MAX };
    let differs =
        (prev_log_index + 1..=claimed).zip(entries).find(|(index, entry)| member.entry(*index) != Some(entry));
    differs.map_or(Ok(()), |(index, sent)| {
        let says = format!("{it} says that it has {}, and has stored something else there", entry(index, sent));
        Err(Broken { promise: Promise::LogMatching, says })
    })
}

/// Checks that the entries that a follower claims to have are the same as its leader's.
fn has_the_same(leader: &Member, to: usize, member: &Member, it: &str, upto: u64) -> Checked {
    if (leader.role, leader.stored.current_term) != (Role::Leader, member.stored.current_term) {
        return Ok(());
    }
    let differs = (1..=upto).find(|index| leader.entry(*index) != member.entry(*index));
    differs.map_or(Ok(()), |index| {
        let says = format!("{it} tells {} that it has entry {upto}, and the two differ in entry {index}", name(to));
        Err(Broken { promise: Promise::LogMatching, says })
    })
}

/// Two logs with the same entry in one place are the same up to there.
fn match_logs(at: usize, log: &[Entry], other: usize, theirs: &[Entry]) -> Checked {
    let common = log.len().min(theirs.len());
    let Some(same) = (0..common).rev().find(|place| log[*place].term == theirs[*place].term) else { return Ok(()) };
    let Some(place) = (0..=same).find(|place| log[*place] != theirs[*place]) else { return Ok(()) };
    let (top, term, index) = (same + 1, log[same].term, place + 1);
    let says =
        format!("{} and {} both hold entry {top} of term {term}, and differ in entry {index}", name(at), name(other));
    Err(Broken { promise: Promise::LogMatching, says })
}

fn holders(members: &[Member], index: u64, entry: &Entry) -> Vec<usize> {
    (0..members.len()).filter(|at| members[*at].entry(index) == Some(entry)).collect()
}

/// Whether these nodes include more than half of the voters.
pub(super) fn has_majority(nodes: impl Iterator<Item = usize>, voters: &BTreeSet<usize>) -> bool {
    2 * nodes.filter(|node| voters.contains(node)).count() > voters.len()
}

/// An entry with its command, in words.
pub(super) fn entry(index: u64, entry: &Entry) -> String {
    format!("entry {index} of term {} ({})", entry.term, described(&entry.command))
}

/// `only n1 has` or `only n1 and n2 have`; without nodes, `nobody` and its verb.
fn only(nodes: &[usize], nobody: &str) -> String {
    match nodes {
        [] => format!("{nobody} has"),
        [one] => format!("only {} has", name(*one)),
        several => format!("only {} have", names(several.iter().copied())),
    }
}

fn count(entries: u64) -> String {
    match entries {
        0 => "none".to_owned(),
        1 => "only 1 entry".to_owned(),
        more => format!("only {more} entries"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn log(terms: &[u64]) -> Vec<Entry> {
        terms.iter().map(|term| Entry { term: *term, command: json!({"id": term}).into() }).collect()
    }

    /// Nodes whose entries have these terms. Each node is in the term of its last entry.
    fn members(logs: &[&[u64]]) -> Vec<Member> {
        let stored = |terms: &&[u64]| Stored {
            current_term: terms.last().copied().unwrap_or(1),
            log: log(terms),
            ..Stored::default()
        };
        logs.iter().map(|terms| Member { stored: stored(terms), ..Member::default() }).collect()
    }

    fn broken(checked: Checked) -> (Promise, String) {
        let Broken { promise, says } = checked.expect_err("a promise is broken");
        (promise, says)
    }

    #[test]
    fn a_node_votes_once_and_a_majority_elects() {
        let (mut checks, members) = (Checks::default(), members(&[&[], &[], &[]]));
        assert_eq!(checks.votes(1, 1, 0), Ok(()));
        assert_eq!(checks.votes(1, 1, 0), Ok(()), "the same vote again is no second vote");
        assert_eq!(
            broken(checks.votes(1, 1, 2)),
            (Promise::OneVote, "n2 votes for n3 in term 1, and has voted for n1".into())
        );
        let alone = broken(checks.leads(&members, 0, 1));
        assert_eq!(alone, (Promise::Majority, "n1 leads term 1, and has heard no vote but its own".into()));
        assert_eq!(checks.reaches(&members, 1, 0, &Message::RequestVoteReply { term: 1, vote_granted: true }), Ok(()));
        assert_eq!(checks.leads(&members, 0, 1), Ok(()));
        assert_eq!(broken(checks.leads(&members, 2, 1)).0, Promise::ElectionSafety);
    }

    #[test]
    fn a_report_about_a_second_leader_says_who_leads_which_term_now() {
        let (mut checks, mut members) = (Checks::default(), members(&[&[1], &[1, 4], &[1]]));
        checks.leaders.extend([(1, 2), (4, 1)]);
        let outdated = Message::AppendEntries {
            term: 1,
            leader_id: "n2".into(),
            prev_log_index: 0,
            prev_log_term: 0,
            entries: Vec::new(),
            leader_commit: 0,
        };
        let (promise, says) = broken(checks.says(&members, 1, 0, &outdated, None));
        assert_eq!(promise, Promise::NewestTerm);
        assert_eq!(says, "n2 is in term 4, and sends n1 an AppendEntries of term 1");
        assert_eq!(broken(checks.leads(&members, 0, 1)).1, "n1 leads term 1, which n3 has led");
        members[2].role = Role::Leader;
        assert_eq!(broken(checks.leads(&members, 0, 1)).1, "n3 and n1 both lead term 1");
    }

    #[test]
    fn a_node_that_has_led_a_term_keeps_its_own_vote() {
        let (mut checks, members) = (Checks::default(), members(&[&[], &[], &[]]));
        assert_eq!(checks.votes(0, 1, 0), Ok(()));
        assert_eq!(checks.keeps_vote(&members[0], 0), Ok(()), "no leader relies on this vote");
        assert_eq!(checks.reaches(&members, 1, 0, &Message::RequestVoteReply { term: 1, vote_granted: true }), Ok(()));
        assert_eq!(checks.leads(&members, 0, 1), Ok(()));
        assert_eq!(broken(checks.keeps_vote(&members[0], 0)).0, Promise::OneVote);
    }

    #[test]
    fn committed_entries_stay_on_a_majority_and_in_every_later_leader() {
        let (mut checks, mut members) = (Checks::default(), members(&[&[1], &[1], &[]]));
        members[0].commit = 1;
        assert_eq!(checks.commits(&members, 0, 0), Ok(()));
        assert_eq!(checks.reaches(&members, 1, 2, &Message::RequestVoteReply { term: 2, vote_granted: true }), Ok(()));
        assert_eq!(broken(checks.leads(&members, 2, 2)).0, Promise::LeaderCompleteness);
        let before = std::mem::take(&mut members[1].stored);
        members[1].stored.current_term = 1;
        let (promise, says) = broken(checks.stores(&members, 1, &before));
        assert!(promise == Promise::CommittedKept && says.ends_with("only n1 has it now"), "{says}");
        members[2].stored.log = log(&[2]);
        members[2].commit = 1;
        assert_eq!(broken(checks.commits(&members, 2, 0)).0, Promise::StateMachineSafety);
        members[0].commit = 2;
        assert!(broken(checks.commits(&members, 0, 1)).1.contains("its log ends with entry 1"));
    }

    #[test]
    fn a_commit_without_a_majority_names_all_nodes_that_have_the_entry() {
        let mut members = members(&[&[1], &[1], &[], &[], &[]]);
        members[0].commit = 1;
        let (promise, says) = broken(Checks::default().commits(&members, 0, 0));
        assert!(promise == Promise::CommittedKept && says.ends_with("which only n1 and n2 have stored"), "{says}");
    }

    #[test]
    fn logs_with_a_common_entry_are_equal_before_it() {
        let members = members(&[&[1, 3], &[2, 3], &[1, 2]]);
        let nothing = Stored::default();
        let (promise, says) = broken(Checks::default().stores(&members, 0, &nothing));
        assert_eq!(
            (promise, says.as_str()),
            (Promise::LogMatching, "n1 and n2 both hold entry 2 of term 3, and differ in entry 1")
        );
        assert!(Checks::default().stores(&members, 2, &nothing).is_ok(), "no entry is common");
    }

    /// A leader that hears no refusal cannot know that it has to send earlier entries.
    #[test]
    fn only_refusals_that_arrive_count_against_the_leader() {
        let (mut checks, members) = (Checks::default(), members(&[&[1, 1], &[1], &[]]));
        let heard = Message::AppendEntries {
            term: 1,
            leader_id: "n1".into(),
            prev_log_index: 2,
            prev_log_term: 1,
            entries: Vec::new(),
            leader_commit: 0,
        };
        let refusal = Message::AppendEntriesReply { term: 1, success: false, match_index: 0 };
        let refuses = |checks: &mut Checks| checks.says(&members, 1, 0, &refusal, Some(&heard));
        for _ in 0..3 * REFUSALS_MAX {
            assert_eq!(refuses(&mut checks), Ok(()));
        }
        for _ in 0..REFUSALS_MAX {
            assert_eq!(refuses(&mut checks), Ok(()));
            assert_eq!(checks.reaches(&members, 1, 0, &refusal), Ok(()));
        }
        assert!(broken(refuses(&mut checks)).1.contains("has refused 20 times what follows entry 2"));
    }

    /// In a long repair, each heartbeat adds one more append to those in flight.
    #[test]
    fn refusals_no_longer_count_once_the_leader_has_sent_earlier_entries() {
        let (mut checks, members) = (Checks::default(), members(&[&[1, 1, 1], &[1], &[]]));
        checks.leaders.insert(1, 0);
        let append = |prev_log_index| Message::AppendEntries {
            term: 1,
            leader_id: "n1".into(),
            prev_log_index,
            prev_log_term: 1,
            entries: Vec::new(),
            leader_commit: 0,
        };
        let refusal = Message::AppendEntriesReply { term: 1, success: false, match_index: 0 };
        assert_eq!(checks.says(&members, 1, 0, &refusal, Some(&append(3))), Ok(()));
        (0..REFUSALS_MAX).for_each(|_| assert_eq!(checks.reaches(&members, 1, 0, &refusal), Ok(())));
        for (previous, is_blamed) in [(3, true), (2, false)] {
            assert_eq!(checks.says(&members, 0, 1, &append(previous), None), Ok(()));
            assert_eq!(checks.says(&members, 1, 0, &refusal, Some(&append(3))).is_err(), is_blamed);
        }
    }

    #[test]
    fn a_node_stores_its_term_vote_and_entries_before_it_answers() {
        let (mut checks, mut members) = (Checks::default(), members(&[&[1], &[1], &[]]));
        let vote = Message::RequestVoteReply { term: 1, vote_granted: true };
        assert!(broken(checks.says(&members, 0, 1, &vote, None)).1.contains("has not stored that"));
        members[0].stored.voted_for = Some("n2".into());
        assert_eq!(checks.says(&members, 0, 1, &vote, None), Ok(()));
        let newer = Message::RequestVoteReply { term: 2, vote_granted: false };
        assert_eq!(broken(checks.says(&members, 0, 1, &newer, None)).0, Promise::StableStorage);
        let has = |match_index| Message::AppendEntriesReply { term: 1, success: true, match_index };
        assert_eq!(broken(checks.says(&members, 0, 1, &has(2), None)).0, Promise::StableStorage);
        let heard = |prev_log_term| Message::AppendEntries {
            term: 1,
            leader_id: "n2".into(),
            prev_log_index: 1,
            prev_log_term,
            entries: Vec::new(),
            leader_commit: 0,
        };
        assert_eq!(checks.says(&members, 0, 1, &has(1), Some(&heard(1))), Ok(()));
        assert_eq!(broken(checks.says(&members, 0, 1, &has(1), Some(&heard(2)))).0, Promise::LogMatching);
    }
}
