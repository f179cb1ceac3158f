//! Checks each committed configuration against all earlier ones: which node an invitation has admitted, which ids were
//! used, and which entry versions all members understand.
//!
//! A configuration no longer lists the invitations and members that were removed. The checker remembers them, because
//! neither may be used again.

use std::collections::BTreeMap;

use raftctl_raft::{Config, Index, InvitationId, NodeId};

use super::checkers::{Checked, hold};

/// Everything that committed configurations ever admitted.
#[derive(Debug, Default)]
pub(super) struct Admissions {
    /// The node that has used each invitation.
    taken: BTreeMap<InvitationId, NodeId>,
    /// The newest entry version that the program of each node understands.
    versions: BTreeMap<NodeId, u16>,
}

impl Admissions {
    /// Records the newest entry version that the program of a node understands.
    pub(super) fn note_entry_version(&mut self, id: NodeId, version: u16) {
        self.versions.insert(id, version);
    }

    /// Checks that an invitation admits only one node (R113). It has admitted `by`, according to a configuration or to
    /// the answer that the node got.
    pub(super) fn check_admission(&mut self, invitation: InvitationId, by: NodeId) -> Checked {
        let first = *self.taken.entry(invitation).or_insert(by);
        hold(first == by, "R113 invitation", || format!("invitation {invitation} has admitted {first} and {by}"))
    }

    /// Checks `config`, committed at `at`, which follows `before` (R81, R113, R114).
    pub(super) fn check_succession(&mut self, before: &Config, config: &Config, at: Index) -> Checked {
        for invitation in &config.trust.invitations {
            if let Some(taken) = invitation.taken {
                self.check_admission(invitation.id, taken.by)?;
            }
        }
        let returned = config.members.iter().find(|member| member.id < before.next_id && !before.is_member(member.id));
        hold(returned.is_none() && config.next_id >= before.next_id, "R81 ids", || {
            format!("the configuration at {at} uses an id a second time: {config}")
        })?;
        let (version, old) = (config.entry_version, before.entry_version);
        hold(version >= old, "R114 versions", || format!("at {at} entries go back from version {old} to {version}"))?;
        let lacks = |id: &NodeId| self.versions.get(id).is_some_and(|known| *known < version);
        let behind = config.members.iter().map(|member| member.id).find(lacks);
        hold(behind.is_none(), "R114 versions", || {
            let id = behind.unwrap_or_default();
            format!("at {at} entries of version {version} are allowed, which {id} does not understand")
        })
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Invitation, Taken};

    use super::super::process::first_config;
    use super::*;

    #[test]
    fn used_invitations_and_ids_are_remembered_after_their_configurations() {
        let config = first_config(3);
        let taken = |id: u64, by: u64| {
            let taken = Some(Taken { by: NodeId(by), ..Taken::default() });
            let mut next = config.clone();
            next.trust.invitations = vec![Invitation { id: InvitationId(id), taken, ..Invitation::default() }];
            next
        };
        let mut admissions = Admissions::default();
        let mut check = |before: &Config, next: &Config| admissions.check_succession(before, next, Index(9)).is_ok();
        assert!(check(&config, &taken(7, 3)) && check(&taken(7, 3), &config) && check(&config, &taken(8, 2)));
        assert!(!check(&config, &taken(7, 2)), "an invitation admits no second node, long after it was withdrawn");
        let older = Config { entry_version: 1, ..config.clone() };
        assert!(check(&older, &config) && !check(&config, &older));
        let without = Config { next_id: config.next_id, ..first_config(2) };
        assert!(check(&config, &without) && !check(&without, &config), "an id is used once");
        admissions.note_entry_version(NodeId(2), 1);
        assert!(admissions.check_succession(&older, &config, Index(9)).is_err(), "n2 would not understand");
    }
}
