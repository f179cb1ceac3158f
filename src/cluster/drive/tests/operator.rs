//! The requests of a command to the nodes of the model.

use std::time::Duration;

use raftctl_admin::permit::Purpose;
use raftctl_client::view::ClusterView;
use raftctl_diagnostic::Failure;
use raftctl_kv::api::MemberChange;
use raftctl_raft::{Config, NodeId, WitnessId};

use super::Rule;
use super::command::{Command, Error};
use super::mistakes::{Mistake, PLANTED};
use super::world::{self, Cluster, Witness};
use crate::local::LocalCluster;
use crate::operator::{Membership, Operator};
use crate::progress::Progress;

impl Operator for &Command<'_> {
    fn cluster(&self) -> &LocalCluster {
        &self.run.directory
    }

    fn timeout_or(&self, default: Duration) -> Duration {
        default
    }

    fn is_interrupted(&self) -> bool {
        false
    }

    fn report_progress(&self, _: Progress<'_>) {}

    fn watch(&self, _: Duration, _: &dyn Fn(&ClusterView) -> bool) -> Result<ClusterView, Failure> {
        self.alive()?;
        Ok(self.run.world.borrow().report(self.cluster.get().ok_or(Error::Lost)?))
    }

    fn leader(&self) -> Result<Option<String>, Failure> {
        let world = self.run.world.borrow();
        let cluster = &world.clusters[self.working(&world)?];
        Ok(cluster.leader.map(|id| cluster.config.name_of(id)))
    }

    fn transfer_leadership(&self, to: Option<&str>) -> Result<String, Failure> {
        let mut world = self.run.world.borrow_mut();
        let at = self.working(&world)?;
        let Cluster { config, leader, .. } = &world.clusters[at];
        let fits = |id: &&NodeId| {
            Some(**id) != *leader && world.process(at, **id).is_some() && to.is_none_or(|to| config.name_of(**id) == to)
        };
        let next = *config.voters.iter().find(fits).ok_or(Error::Refused)?;
        world.clusters[at].leader = Some(next);
        Ok(world.clusters[at].config.name_of(next))
    }

    fn save_program(&self, _: &str, _: raftctl_raft::Index) -> Result<(), Failure> {
        Ok(())
    }

    fn take_stop_permit(&self, node: &str) -> Result<(), Failure> {
        self.take_permit(node, Purpose::Stop)
    }
}

impl Membership for &Command<'_> {
    fn config(&self) -> Result<Config, Failure> {
        let world = self.run.world.borrow();
        Ok(world.clusters[self.working(&world)?].config.clone())
    }

    /// The leader refuses a change after which no majority would run.
    fn change(&self, _: &str, change: MemberChange) -> Result<(), Failure> {
        self.let_others_act();
        Ok(self.request(|world| {
            let at = self.working(world)?;
            let mut config = world.clusters[at].config.clone();
            match change {
                MemberChange::Promote(id) => world::set_vote(&mut config, id, true),
                MemberChange::Demote(id) => world::set_vote(&mut config, id, false),
                MemberChange::Remove(id) => {
                    self.expect_dispensable(world, at, id);
                    world::remove(&mut config, id);
                }
                _ => return Err(Error::Refused),
            }
            let works_afterwards =
                config.voters == world.clusters[at].config.voters || world.is_majority(at, &config.voters);
            if !works_afterwards {
                return Err(Error::Refused);
            }
            let takes_vote = config.voters.len() < world.clusters[at].config.voters.len();
            let could_reboot = self.run.survives_reboot(world);
            world.clusters[at].config = config;
            self.run.expect(!takes_vote || !could_reboot || self.run.survives_reboot(world), Rule::Majority);
            Ok(())
        })?)
    }

    fn change_settings(&self, wanted: &[String]) -> Result<(), Failure> {
        let values = wanted
            .iter()
            .filter_map(|text| text.split_once('='))
            .map(|(key, value)| (key.to_owned(), value.to_owned()));
        Ok(self.request(|world| {
            let at = self.working(world)?;
            let mut settings = world.clusters[at].settings.clone();
            settings.extend(values);
            let address = settings.get("witness").map(String::as_str).filter(|address| *address != "off");
            if address != world.clusters[at].config.witness() {
                // A change of the witness needs both voters (R148).
                world.is_majority(at, &world.clusters[at].config.voters).then_some(()).ok_or(Error::Refused)?;
                world.clusters[at].config.set_witness(address.unwrap_or_default(), WitnessId::NONE);
                world.clusters[at].witness = Witness::default();
                world.clusters[at].must_not_continue_alone = false;
            }
            world.clusters[at].settings = settings;
            Ok(())
        })?)
    }

    fn take_permit_to_leave(&self, node: &str) -> Result<(), Failure> {
        if PLANTED.get() == Some(Mistake::LeavesWithoutPermit) {
            return Ok(());
        }
        self.take_permit(node, Purpose::Leave)
    }

    fn return_stop_permit(&self) -> Result<(), Failure> {
        self.return_permit()
    }
}
