//! Decides which secrets a node deletes after it has lost its vote or its membership.
//!
//! A deleted key cannot be brought back, so every doubt keeps it. Two nodes never delete their CA keys on each other's
//! word: a node asks only after it has lost its vote, and counts only an answer from a node that still has its own.

use raftctl_raft::{Config, NodeId};

/// What a file in `identity/` holds. Each CA is given by its certificate, which is none if it cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Secret {
    /// The key of this CA or of the one before it, or the spare CA that travels with the key.
    Authority(Option<Vec<u8>>),
    /// The same for a CA that this node has made for a rotation, and has not begun to use.
    NextAuthority(Option<Vec<u8>>),
    /// A spare CA whose CA key is gone, as after an interrupted deletion.
    LoneSpare,
    /// A delivered copy of the backup's key, credentials or CA.
    BackupCopy,
}

/// The answers of another node.
#[derive(Clone, Debug)]
pub struct Report {
    pub node: NodeId,
    pub config: Config,
    /// The CAs that it trusts, if it has proved that it has the key of the first one. Otherwise empty.
    pub signs_among: Vec<Vec<u8>>,
}

/// What a node knows about its place in the cluster.
#[derive(Clone, Debug)]
pub struct Evidence {
    pub own: NodeId,
    /// Whether the cluster has told it of its removal. The note `removed` is not enough: a recovery writes it too.
    pub was_removed: bool,
    /// Its newest configuration, if that is known to be committed.
    pub committed: Option<Config>,
    pub reports: Vec<Report>,
}

/// Whether this node neither votes nor waits for a vote, although the configuration knows of it.
pub fn is_without_vote(config: &Config, id: NodeId) -> bool {
    id < config.next_id && !config.is_voter(id) && config.promotion_of(id).is_none()
}

pub fn is_removed_in(config: &Config, id: NodeId) -> bool {
    id < config.next_id && !config.is_member(id)
}

impl Evidence {
    /// `is_named`: a setting names the file, so it may be the operator's only copy.
    pub fn may_delete(&self, secret: &Secret, is_named: bool) -> bool {
        let is_surplus = match secret {
            Secret::Authority(None) | Secret::NextAuthority(None) => false,
            Secret::Authority(Some(authority)) => self.is_confirmed(authority),
            Secret::NextAuthority(Some(authority)) => self.is_confirmed(authority) || self.is_abandoned(authority),
            Secret::LoneSpare => {
                self.is_removed() || self.committed.as_ref().is_some_and(|config| is_without_vote(config, self.own))
            }
            Secret::BackupCopy => self.is_removed(),
        };
        is_surplus && !is_named
    }

    fn is_removed(&self) -> bool {
        self.was_removed || self.reports.iter().any(|report| is_removed_in(&report.config, self.own))
    }

    /// Whether a remaining voter has the key of this CA, or of the CA that is replacing it.
    fn is_confirmed(&self, authority: &Vec<u8>) -> bool {
        self.reports.iter().any(|Report { node, config, signs_among }| {
            // An outgoing voter of a joint configuration is about to leave, too.
            config.voters.contains(node) && is_without_vote(config, self.own) && signs_among.contains(authority)
        })
    }

    /// Whether the rotation to this CA has not begun, and can no longer begin.
    fn is_abandoned(&self, authority: &Vec<u8>) -> bool {
        let lacks_it = |config: &Config| !config.trust.authorities.contains(authority);
        self.committed.as_ref().is_some_and(|config| is_without_vote(config, self.own) && lacks_it(config))
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{PendingPromotion, Trust};

    use super::*;

    const OWN: NodeId = NodeId(3);
    const OLD: u8 = 1;
    const NEW: u8 = 2;

    fn config(voters: &[u64], learners: &[u64]) -> Config {
        let ids = |numbers: &[u64]| numbers.iter().copied().map(NodeId).collect();
        Config { voters: ids(voters), learners: ids(learners), next_id: NodeId(4), ..Config::default() }
    }

    fn removed() -> Evidence {
        Evidence { own: OWN, was_removed: true, committed: None, reports: Vec::new() }
    }

    /// Node 1 has answered.
    fn told(config: Config, signs_among: &[u8]) -> Evidence {
        let signs_among = signs_among.iter().map(|one| vec![*one]).collect();
        Evidence { was_removed: false, reports: vec![Report { node: NodeId(1), config, signs_among }], ..removed() }
    }

    fn deletes_key(evidence: &Evidence, authority: u8) -> bool {
        evidence.may_delete(&Secret::Authority(Some(vec![authority])), false)
    }

    #[test]
    fn the_ca_key_goes_only_if_a_remaining_voter_has_it() {
        assert!(deletes_key(&told(config(&[1, 2], &[]), &[OLD]), OLD), "removed");
        assert!(deletes_key(&told(config(&[1, 2], &[3]), &[OLD]), OLD), "demoted");
        let rising = vec![PendingPromotion { id: OWN, replaces: None }];
        let keeping = [
            ("nobody answers", removed()),
            ("the voter lacks the key", told(config(&[1, 2], &[]), &[])),
            ("a learner has it", told(config(&[2], &[1]), &[OLD])),
            ("another removed node has it", told(config(&[2], &[]), &[OLD])),
            ("an outgoing voter has it", told(Config { outgoing: vec![NodeId(1)], ..config(&[2], &[]) }, &[OLD])),
            ("this node still votes, as in a recovery", told(config(&[1, 2, 3], &[]), &[OLD])),
            ("it is about to vote", told(Config { rising, ..config(&[1], &[3]) }, &[OLD])),
            ("the voter does not know it yet", told(Config { next_id: OWN, ..config(&[1, 2], &[]) }, &[OLD])),
        ];
        for (case, evidence) in keeping {
            assert!(!deletes_key(&evidence, OLD), "{case}");
        }
        assert!(!told(config(&[1], &[]), &[OLD]).may_delete(&Secret::Authority(None), false));
    }

    #[test]
    fn in_a_rotation_the_new_key_makes_the_old_one_needless_but_not_the_reverse() {
        let (ahead, behind) = (told(config(&[1], &[]), &[NEW, OLD]), told(config(&[1], &[]), &[OLD]));
        assert!(deletes_key(&ahead, OLD) && deletes_key(&ahead, NEW) && !deletes_key(&behind, NEW));

        let deletes_next = |evidence: &Evidence| evidence.may_delete(&Secret::NextAuthority(Some(vec![NEW])), false);
        assert!(deletes_next(&ahead) && !deletes_next(&behind) && !deletes_next(&removed()));
        let with = |committed| Evidence { committed: Some(committed), ..removed() };
        let trust = Trust { authorities: vec![vec![NEW], vec![OLD]], ..Trust::default() };
        assert!(deletes_next(&with(config(&[1], &[]))), "the cluster has never accepted it");
        assert!(!deletes_next(&with(Config { trust, ..config(&[1], &[]) })), "it may be the only copy");
        assert!(!deletes_next(&with(config(&[1, 3], &[]))), "this node may still propose it");
    }

    #[test]
    fn the_secrets_of_the_backup_go_only_after_a_removal() {
        let deletes = |evidence: Evidence| evidence.may_delete(&Secret::BackupCopy, false);
        assert!(deletes(removed()) && deletes(told(config(&[1], &[]), &[])));
        assert!(!deletes(told(config(&[1], &[3]), &[OLD])), "a learner may lead again");
        assert!(!deletes(Evidence { was_removed: false, ..removed() }), "a recovery has set it aside");
    }

    #[test]
    fn a_file_that_a_setting_names_always_stays() {
        let evidence = told(config(&[1], &[]), &[OLD]);
        let authority = || Some(vec![OLD]);
        for secret in
            [Secret::Authority(authority()), Secret::NextAuthority(authority()), Secret::LoneSpare, Secret::BackupCopy]
        {
            assert!(evidence.may_delete(&secret, false) && !evidence.may_delete(&secret, true), "{secret:?}");
        }
    }
}
