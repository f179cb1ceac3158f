//! How plans differ with the place where the nodes run.

use crate::inventory::Placement;

/// Every difference between the plans for two placements. The planner asks for these, and never for the placement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    /// All nodes are in one directory on one machine. So they compete for ports, they are created and deleted at once,
    /// and there is a place for any further node.
    pub shares_machine: bool,
    /// Each node is a service with a binary of its own. A service may start a node with other settings than it was
    /// given, and outlasts its node, so plans verify their work and remove services.
    pub has_services: bool,
    /// The file says where each member is. So a listed member without data is lost, and a new node replaces it.
    /// Otherwise it may have joined from another machine.
    pub file_places_members: bool,
    /// A stop or a restart needs no permit, because people break such clusters to learn from that.
    pub may_break_majority: bool,
    /// A cluster that matches its file starts without a wait for its leader.
    pub starts_without_leader: bool,
    /// No earlier file is recorded, so each value that the file sets counts as edited.
    pub file_wins: bool,
    /// A promotion waits until the learner has caught up. Otherwise the leader refuses, and the caller tries again.
    pub waits_for_learners: bool,
    /// A leader hands over before it loses its vote. Otherwise it steps down once the change is committed.
    pub hands_over_first: bool,
}

impl Placement {
    pub const fn policy(self) -> Policy {
        match self {
            Placement::Local => Policy {
                shares_machine: true,
                has_services: false,
                file_places_members: false,
                may_break_majority: true,
                starts_without_leader: true,
                file_wins: false,
                waits_for_learners: true,
                hands_over_first: true,
            },
            Placement::Hosts => Policy {
                shares_machine: false,
                has_services: true,
                file_places_members: true,
                may_break_majority: false,
                starts_without_leader: false,
                file_wins: false,
                waits_for_learners: true,
                hands_over_first: true,
            },
            Placement::Pods => Policy {
                shares_machine: false,
                has_services: false,
                file_places_members: false,
                may_break_majority: false,
                starts_without_leader: false,
                file_wins: true,
                waits_for_learners: false,
                hands_over_first: false,
            },
        }
    }
}
