//! What a program can do beyond figure 2 of the paper. Levels 7 to 10 each ask for one feature, and the last level
//! combines those that the program offers.

use super::plan::Plan;

pub(super) const RETRIES: usize = 7;
pub(super) const SNAPSHOTS: usize = 8;
pub(super) const READS: usize = 9;
pub(super) const MEMBERS: usize = 10;
pub(super) const COMBINED: usize = 11;

/// A program offers a feature if it passes this number of the first seeds of its level. Each is one short run.
const TRIAL_SEEDS: u64 = 3;

/// The features that a run uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Features {
    /// A client repeats a write with the same id.
    pub retries: bool,
    pub snapshots: bool,
    /// Nodes answer reads without a new entry in the log.
    pub reads: bool,
    /// The members change.
    pub members: bool,
}

impl Features {
    /// The features of a level, for a program that offers all.
    pub fn of(level: usize) -> Features {
        let [retries, snapshots, reads, members] =
            [RETRIES, SNAPSHOTS, READS, MEMBERS].map(|own| level == own || level == COMBINED);
        Features { retries, snapshots, reads, members }
    }

    /// The features of a level that a program offers. `passes` runs a plan with that program.
    ///
    /// # Errors
    /// Those of `passes`.
    pub fn offered<F>(level: usize, mut passes: impl FnMut(&Plan) -> Result<bool, F>) -> Result<Features, F> {
        if level != COMBINED {
            return Ok(Features::of(level));
        }
        let mut offers = |level| {
            (1..=TRIAL_SEEDS).try_fold(true, |has_passed, seed| Ok(has_passed && passes(&Plan::of(level, seed))?))
        };
        Ok(Features {
            retries: offers(RETRIES)?,
            snapshots: offers(SNAPSHOTS)?,
            reads: offers(READS)?,
            members: offers(MEMBERS)?,
        })
    }

    /// The features that a level uses if a program offers these. With fewer than two there is nothing to combine. The
    /// last level then uses all, so that it fails and shows what is missing.
    #[must_use]
    pub fn used_at(self, level: usize) -> Features {
        if self.names().len() < 2 { Features::of(level) } else { self }
    }

    pub fn names(self) -> Vec<&'static str> {
        let Features { retries, snapshots, reads, members } = self;
        let all = [(retries, "retries"), (snapshots, "snapshots"), (reads, "reads"), (members, "members")];
        all.into_iter().filter_map(|(is_used, name)| is_used.then_some(name)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offered(level: usize, passed: &[usize]) -> Vec<&'static str> {
        Features::offered(level, |plan| Ok::<_, ()>(passed.contains(&plan.level))).unwrap().used_at(level).names()
    }

    #[test]
    fn the_last_level_combines_the_features_whose_levels_a_program_passes() {
        assert_eq!(offered(COMBINED, &[SNAPSHOTS, MEMBERS]), ["snapshots", "members"]);
        assert_eq!(offered(COMBINED, &[READS]), ["retries", "snapshots", "reads", "members"]);
        assert_eq!(offered(SNAPSHOTS, &[RETRIES, READS]), ["snapshots"]);
        assert!(offered(6, &[RETRIES, READS]).is_empty());
    }
}
