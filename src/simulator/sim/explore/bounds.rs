//! Limits of an explored world: its size, the number of events of each kind, and the depth of the exploration.

use core::time::Duration;

use raftctl_raft::{Change, Config, NodeId, Rules, Term};

use super::witness::{ADDRESS, STRAY_ID};

/// Election timeout of every core in an explored world, by the core's own clock. Time passes in steps, called moments.
pub(super) const ELECTION_TIMEOUT: Duration = Duration::from_millis(600);

/// Size of a world, and limits of its exploration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    pub nodes: u8,
    /// Number of learners at first, which are the last nodes.
    pub learners: u8,
    /// The world begins with a leadership: n1 leads the term after the bootstrap's, every node has its no-op and knows
    /// that it is committed, and no message or write is under way.
    pub settled: bool,
    /// Terms after that of the bootstrap, or after that of the first leadership.
    pub terms: u8,
    /// Election timeouts that pass, over all nodes.
    pub campaigns: u8,
    /// Writes that take time. All others are durable at once, unless an earlier one is still under way.
    pub slow_writes: u8,
    /// Entries that clients may write, besides the no-op of each term.
    pub proposals: u8,
    pub crashes: u8,
    /// Crashes after which a part of the log, or all of it, cannot be read (R64).
    pub damages: u8,
    /// Rounds of heartbeats.
    pub heartbeats: u8,
    pub reads: u8,
    /// Membership changes that operators ask for, all of one kind.
    pub changes: u8,
    pub change: ChangeKind,
    /// Transfers of leadership that operators ask for.
    pub transfers: u8,
    /// Requests that the witness carries out, or that nodes give up. Without any, the cluster has no witness.
    pub witness: u8,
    /// Times that a leader learns that the process of another voter has ended, whether or not that is so.
    pub silences: u8,
    /// Mishaps of a pair with a witness, all of one kind.
    pub mishaps: u8,
    pub mishap: Mishap,
    /// Moments that pass. Without any, time stands still, and no state depends on when something happened.
    pub moments: u8,
    /// Moments in an election timeout, for a node whose clock runs at rate 1.
    pub timeout_moments: u8,
    /// Rates of the clock of n1, and of all other clocks.
    pub rates: [u8; 2],
    /// Limit on clock drift that the cores assume, in percent.
    pub drift_percent: u32,
    pub pre_vote: bool,
    pub check_quorum: bool,
    /// Leaders read by lease. In every state, a leader that would answer from its lease must know all committed
    /// entries.
    pub lease_reads: bool,
    /// Whether stale requests are delivered, too: those whose receiver has already stored a later term. The receiver
    /// only answers with that term (R23). Without these requests, there are far fewer states.
    pub stale_answers: bool,
    /// The exploration ends as soon as two entries have the same log id (I3). Otherwise it continues, to find out what
    /// comes of that.
    pub watches_ids: bool,
    /// Maximum number of explored states. Each takes about 30 bytes permanently, and a hundred more while it waits.
    pub states_max: usize,
    /// Maximum number of steps from the beginning.
    pub depth_max: usize,
    pub rules: Rules,
}

/// What happens to a pair of voters with a witness. The cases that the manual calls unsafe are left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mishap {
    /// Much time passes for a leader, as when the other voter's disk is full or the witness is slow.
    Stall,
    /// The witness goes back to its state before the last write.
    RestoreWitness,
    /// A node starts again with the beginning of its log, and does not know that. It keeps its term and its vote.
    RestoreNode,
    /// A node finds another object at the address of the witness, or the right one again.
    Unmount,
}

impl Mishap {
    pub fn of_word(word: &str) -> Option<Mishap> {
        match word {
            "stall" => Some(Mishap::Stall),
            "restore-witness" => Some(Mishap::RestoreWitness),
            "restore-node" => Some(Mishap::RestoreNode),
            "unmount" => Some(Mishap::Unmount),
            _ => None,
        }
    }
}

/// Kind of change that operators ask for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ChangeKind {
    #[default]
    None,
    /// A learner becomes a voter.
    Promote,
    /// A voter becomes a learner.
    Demote,
    /// A voter leaves, possibly the leader.
    Remove,
    /// A learner takes the place of a voter, through a joint configuration that leaves by itself.
    Swap,
    /// Only one voter stays, through a joint configuration that leaves by itself.
    Shrink,
    /// The witness is removed, and made again by a node whose share is not mounted.
    Witness,
}

impl ChangeKind {
    /// All changes of this kind that an operator can ask for while `config` is in force.
    pub(super) fn choices(self, config: &Config) -> Vec<Change> {
        let (voters, learners) = (config.voters.iter().copied(), config.learners.iter().copied());
        let replace = |voters: Vec<NodeId>| Change::Replace { voters, learners: Vec::new(), auto_leave: true };
        match self {
            ChangeKind::None => Vec::new(),
            ChangeKind::Promote => learners.map(|id| Change::Promote { id }).collect(),
            ChangeKind::Demote => voters.map(|id| Change::Demote { id }).collect(),
            ChangeKind::Remove => voters.map(|id| Change::Remove { id }).collect(),
            ChangeKind::Swap => {
                let swapped = |removed: NodeId, added: NodeId| {
                    replace(config.voters.iter().copied().filter(|id| *id != removed).chain([added]).collect())
                };
                learners
                    .flat_map(|added| voters.clone().map(move |removed| (removed, added)))
                    .map(|(a, b)| swapped(a, b))
                    .collect()
            }
            ChangeKind::Shrink => voters.map(|id| replace(vec![id])).collect(),
            ChangeKind::Witness => {
                vec![
                    Change::SetWitness(String::new()),
                    Change::NameWitness { address: ADDRESS.to_owned(), id: STRAY_ID },
                ]
            }
        }
    }
}

impl core::str::FromStr for ChangeKind {
    type Err = UnknownChange;

    fn from_str(word: &str) -> Result<ChangeKind, UnknownChange> {
        Ok(match word {
            "none" => ChangeKind::None,
            "promote" => ChangeKind::Promote,
            "demote" => ChangeKind::Demote,
            "remove" => ChangeKind::Remove,
            "swap" => ChangeKind::Swap,
            "shrink" => ChangeKind::Shrink,
            "witness" => ChangeKind::Witness,
            _ => return Err(UnknownChange { word: word.to_owned() }),
        })
    }
}

/// Why a word names no kind of change.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{word}` is not promote, demote, remove, swap, shrink or witness")]
pub struct UnknownChange {
    pub word: String,
}

impl Default for Bounds {
    /// Three nodes, two terms and one crash, which are explored completely in a few seconds.
    fn default() -> Bounds {
        Bounds { campaigns: 3, slow_writes: 1, crashes: 1, ..Bounds::calm() }
    }
}

impl Bounds {
    /// Three nodes, two terms, one timeout and no faults.
    pub const fn calm() -> Bounds {
        Bounds {
            nodes: 3,
            learners: 0,
            settled: false,
            terms: 2,
            campaigns: 1,
            slow_writes: 0,
            proposals: 0,
            crashes: 0,
            damages: 0,
            heartbeats: 0,
            reads: 0,
            changes: 0,
            change: ChangeKind::None,
            transfers: 0,
            witness: 0,
            silences: 0,
            mishaps: 0,
            mishap: Mishap::Stall,
            moments: 0,
            timeout_moments: 1,
            rates: [1, 1],
            drift_percent: 0,
            pre_vote: false,
            check_quorum: false,
            lease_reads: false,
            stale_answers: false,
            watches_ids: true,
            states_max: 1_000_000,
            depth_max: usize::MAX,
            rules: Rules::sound(),
        }
    }

    /// The same world under other rules.
    pub const fn breaking(self, rules: Rules) -> Bounds {
        Bounds { rules, ..self }
    }

    /// Term after which no node campaigns any more.
    pub(super) fn last_term(&self) -> Term {
        Term(1 + u64::from(self.settled) + u64::from(self.terms))
    }

    /// Whether states count as different if only the times of events differ, or the order in which a leader began to
    /// track its peers.
    pub(super) fn depends_on_time(&self) -> bool {
        self.moments > 0 || self.changes > 0 || self.damages > 0 || self.lease_reads || self.check_quorum
    }

    /// Time that passes in a moment by the clock of `id`.
    pub(super) fn moment(&self, id: NodeId) -> Duration {
        let rate = self.rates[usize::from(id != NodeId(1))];
        ELECTION_TIMEOUT / u32::from(self.timeout_moments.max(1)) * u32::from(rate)
    }
}
