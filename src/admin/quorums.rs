//! The quorum at each step of a change of members.
//!
//! The failure tolerance counts only voters that keep up now, as in `status`.

use raftctl_kv::api::judgement::spare;
use raftctl_raft::quorum::majority;
use raftctl_raft::{Config, NodeId};
use serde::Serialize;

/// The quorum while one configuration is in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Stage {
    /// `now`, `between` or `after`.
    pub when: &'static str,
    /// New voters that are assumed never to answer: the worst case.
    pub without: Vec<String>,
    /// The voters; two sets in a joint configuration, which needs a majority of each (§6).
    pub sets: Vec<VoterSet>,
    /// Number of further failures that writes survive, whichever of the voters that keep up fail; null when writes do
    /// not work.
    pub tolerates: Option<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct VoterSet {
    pub voters: Vec<String>,
    pub quorum: usize,
    /// Voters that keep up and are in touch with the leader.
    pub answering: usize,
}

impl Stage {
    fn of(when: &'static str, config: &Config, counts: &dyn Fn(NodeId) -> bool) -> Stage {
        let name = |id: &NodeId| config.name_of(*id);
        let set = |voters: &Vec<NodeId>| VoterSet {
            voters: voters.iter().map(name).collect(),
            quorum: majority(voters.len()),
            answering: voters.iter().filter(|id| counts(**id)).count(),
        };
        let halves = voter_sets(config);
        Stage { when, without: Vec::new(), sets: halves.iter().map(set).collect(), tolerates: spare(&halves, counts) }
    }
}

/// The sets of voters that each need a majority: two while joint.
pub(crate) fn voter_sets(config: &Config) -> Vec<Vec<NodeId>> {
    [&config.voters, &config.outgoing].into_iter().filter(|voters| !voters.is_empty()).cloned().collect()
}

/// The stages from `config` through `steps`, which come from `raft::Change::steps`. `counts` says which voters keep up
/// now. If there are new voters, the last stage comes a second time, as if none of them answered.
pub(crate) fn stages(config: &Config, steps: &[Config], counts: impl Fn(NodeId) -> bool) -> Vec<Stage> {
    let mut stages = vec![Stage::of("now", config, &counts)];
    let Some((last, between)) = steps.split_last() else { return stages };
    stages.extend(between.iter().map(|step| Stage::of("between", step, &counts)));
    stages.push(Stage::of("after", last, &counts));
    let new: Vec<NodeId> = last.voters.iter().copied().filter(|id| !config.is_voter(*id)).collect();
    if !new.is_empty() {
        let names = new.iter().filter_map(|id| last.member(*id)).map(|member| member.name.clone());
        let worst = Stage::of("after", last, &|id| counts(id) && !new.contains(&id));
        stages.push(Stage { without: names.collect(), ..worst });
    }
    stages
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Change, Index, Member, StorageId};

    use super::*;

    fn config(voters: u64, learners: &[u64]) -> Config {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: format!("host:{id}"),
            storage: StorageId(id.into()),
        };
        let ids = (1..=voters).chain(learners.iter().copied());
        Config::of(ids.map(member).collect(), learners.iter().copied().map(NodeId).collect())
    }

    /// `quorum/answering` of each set, and the number of tolerated failures; `-` when writes do not work.
    fn described(config: &Config, change: &Change, silent: &[u64]) -> Vec<String> {
        let steps = change.steps(config, Index(1)).unwrap();
        let stage = |stage: Stage| {
            let sets: Vec<String> = stage.sets.iter().map(|set| format!("{}/{}", set.quorum, set.answering)).collect();
            let lose = stage.tolerates.map_or_else(|| "-".to_owned(), |count| count.to_string());
            format!("{}{} {} {lose}", stage.when, stage.without.concat(), sets.join("&"))
        };
        stages(config, &steps, |id| !silent.contains(&id.0)).into_iter().map(stage).collect()
    }

    #[test]
    fn tolerated_failures_are_counted_from_the_voters_that_keep_up_now() {
        let remove = Change::Remove { id: NodeId(3) };
        assert_eq!(described(&config(3, &[]), &remove, &[]), ["now 2/3 1", "after 2/2 0"]);
        assert_eq!(described(&config(3, &[]), &remove, &[3]), ["now 2/2 0", "after 2/2 0"]);
        assert_eq!(
            described(&config(3, &[]), &remove, &[2]),
            ["now 2/2 0", "after 2/1 -"],
            "n2 does not answer, so n3 is the wrong node to remove"
        );
        assert_eq!(described(&config(5, &[]), &remove, &[3]), ["now 3/4 1", "after 3/4 1"]);
    }

    #[test]
    fn a_new_voter_is_shown_with_the_worst_case_that_it_never_answers() {
        let promote = Change::Promote { id: NodeId(4) };
        assert_eq!(described(&config(3, &[4]), &promote, &[]), ["now 2/3 1", "after 3/4 1", "aftern4 3/3 0"]);
        assert_eq!(described(&config(1, &[4]), &promote, &[]), ["now 1/1 0", "after 2/2 0", "aftern4 2/1 -"]);
    }

    #[test]
    fn while_joint_both_majorities_are_needed() {
        let voters = [1, 2, 4].map(NodeId).to_vec();
        let swap = Change::Replace { voters, learners: Vec::new(), auto_leave: true };
        let expected = ["now 2/2 0", "between 2/3&2/2 0", "after 2/3 1", "aftern4 2/2 0"];
        assert_eq!(described(&config(3, &[4]), &swap, &[3]), expected);
    }
}
