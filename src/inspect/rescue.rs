//! Gets the keys of a cluster of etcd back from the directories of its members, of which each may be damaged in another
//! way. It trusts what etcd computed, checks that against every other copy, and claims only what it can prove.
//!
//! | step | module |
//! | --- | --- |
//! | find the directories, and name what is passed over | `sources` |
//! | read each log and database by itself | `evidence` |
//! | refuse sources with different pasts | `histories`, `overlap` |
//! | join the entries that count | `chain` |
//! | find the moment, if the user wants an earlier one | `earlier`, `revisions` |
//! | continue each intact database with the entries after it, and compare the results | `plan`, `replay` |
//! | without a usable database, read single pages | `salvage`, `pieces`, `last_writes` |
//! | compare the result with every sound database | `disputes` |
//! | complete and check the passwords | `passwords` |
//! | compare the leases, users and roles of a lone database with the log | `metadata` |
//! | give the verdict | `verdict`, `report` |
//! | leave out history that is too large for raftctl | `oversized` |

mod chain;
mod disputes;
mod earlier;
mod evidence;
mod histories;
mod last_writes;
mod metadata;
mod overlap;
mod oversized;
mod passwords;
mod pieces;
mod plan;
mod replay;
mod report;
mod revisions;
mod salvage;
mod sources;
mod verdict;

use self::chain::Chain;
use self::evidence::Evidence;
pub use self::histories::History;
use self::replay::Outcome;
pub use self::report::{
    DoubtfulKey, Keys, Listed, ListedEntry, MemberReport, Missing, PagesReport, Reason, ReasonKind, Report, Span,
    Unused, Verdict,
};
pub use self::revisions::revisions_of;
pub use self::sources::Sources;
use raftctl_kv::codec::Settings;
use raftctl_kv::state_machine::StateMachine;

use super::log::Progress;
use super::moment::Target;

/// What was found in the directories.
#[derive(Debug)]
pub struct Rescued {
    pub state: StateMachine,
    pub report: Report,
}

/// Where the result ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Until {
    /// After everything that is left.
    End,
    /// After this revision of etcd.
    Revision(u64),
    /// After this entry of the log.
    Entry(u64),
}

/// Why nothing can be rescued.
#[derive(Debug, thiserror::Error)]
pub enum RescueError {
    #[error("{path} contains no etcd files")]
    NoMember { path: String },
    #[error("no database can be read, and no log begins with the first entry of the cluster")]
    NoState { damage: Vec<String> },
    #[error("{explanation}")]
    Histories { histories: Vec<History>, explanation: String, are_clusters: bool },
    /// `revisions` are those that fit the entry that was asked for, or else all that can be reached.
    #[error("the etcd files do not determine the state at that point")]
    NotReached { revisions: Option<Span> },
    #[error("the etcd log has no timestamps")]
    NoTimes,
    #[error("{number} is both an etcd revision and a log index")]
    Ambiguous { number: u64, is_before: bool },
    #[error("{explanation}")]
    TooLong { explanation: String },
}

/// As `rescue`, for what `Sources::find` has found, and perhaps only up to an earlier moment.
///
/// # Errors
/// See `RescueError`. Different clusters are reported as `Histories`.
pub fn rescue_at(
    sources: &Sources,
    target: Target,
    settings: &Settings,
    progress: &Progress<'_>,
) -> Result<Rescued, RescueError> {
    let mut evidence = Evidence::read(&sources.members, progress)?;
    histories::require_one(&evidence)?;
    let mut chain = Chain::of(&evidence);
    plan::check_databases(&mut evidence, &chain);
    let mut report = Report { unused: sources.unused.clone(), ..Report::default() };
    // Only the newest state shows whether the sources agree, so it is computed for an earlier moment, too.
    let mut best = plan::choose(&mut evidence, &chain, Until::End, &mut report);
    if matches!(target, Target::End) {
        best = salvage::improve(&evidence, &chain, best, &mut report);
    }
    best = disputes::settle(&mut evidence, &chain, best, &mut report);
    chain.begins_empty &= !best.as_ref().is_some_and(|best| best.overrules_log);
    let until = earlier::until(target, &mut evidence, &chain)?;
    if until != Until::End {
        let mut doubtful = best.take().map(|newest| newest.doubtful).filter(|_| !report.reasons.is_empty());
        best = plan::choose(&mut evidence, &chain, until, &mut report);
        best.iter_mut().for_each(|best| best.doubtful.extend(doubtful.take().into_iter().flatten()));
    }
    report.members = evidence.describe();
    let Some(mut outcome) = best else {
        if let Until::Entry(index) = until
            && let Some(span) = evidence
                .intact()
                .filter(|(_, one)| index < one.applied)
                .find_map(|(_, one)| revisions::revisions_after(one, &chain, index))
        {
            return Err(RescueError::NotReached { revisions: Some(span) });
        }
        if until != Until::End {
            return Err(earlier::not_reached(&mut evidence, &chain));
        }
        let of_member = |one: &MemberReport| -> Vec<String> {
            one.damage.iter().map(|damage| format!("{}: {damage}", one.path)).collect()
        };
        return Err(RescueError::NoState { damage: report.members.iter().flat_map(of_member).collect() });
    };
    passwords::settle(&evidence, &chain, &mut outcome, &mut report);
    verdict::Case { sources, evidence: &evidence, chain: &chain, outcome: &outcome, until }.judge(&mut report);
    let compacted_to = outcome.database.store.compacted_to.max(1);
    oversized::remove(&evidence, &mut outcome)?;
    let Outcome { mut database, .. } = outcome;
    database.let_locks_expire();
    let state =
        database.into_state(settings).map_err(|error| RescueError::TooLong { explanation: error.to_string() })?;
    let kept_after = state.map().etcd_revisions().first_from(state.map().history().forgotten_to() + 1) - 1;
    report.history_cut_to = (kept_after > compacted_to).then_some(kept_after);
    Ok(Rescued { state, report })
}

#[cfg(test)]
#[path = "rescue_tests.rs"]
mod tests;
