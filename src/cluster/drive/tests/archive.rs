//! The archive of a cluster that is recovered, and the real decision about it. `replacing` has a model of whole stores.

use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_diagnostic::{Code, Failure};

use super::Rule;
use super::command::Command;
use super::world::{World, cluster_id};
use crate::drive::Round;
use crate::plan::Goal;
use crate::replacing::decide;
use crate::replacing::evidence::{Caller, Evidence, Intent, OldNodes, Start, Store, StoreRole};

impl World {
    /// The last entry in the archive of a cluster. It gets two at a time, so it often lags.
    pub(super) fn archived(&self, cluster: usize) -> u64 {
        self.clusters[cluster].index / 2 * 2
    }
}

impl Command<'_> {
    pub(super) fn check_replacement(
        &self,
        check: Option<raftctl_raft::ClusterId>,
        round: &Round,
    ) -> Result<(), Failure> {
        let Goal::Recovered(file) = &self.typed.goal else { return Ok(()) };
        let world = self.run.world.borrow();
        let at = (0..world.clusters.len()).find(|at| Some(cluster_id(*at)) == check).expect("it has a survivor");
        let id = cluster_id(at);
        let name = "prod".to_owned();
        let mut folder = FolderFacts::new(&name, id);
        folder.has_data = true;
        folder.last = world.archived(at);
        folder.last_term = Some(1);
        folder.change = folder.end();
        let store = |address| Store { address, role: StoreRole::Own, folders: vec![folder], failure: None };
        let stores = &Vec::from_iter(file.spec.backup().to.map(store));
        let start = Start::Recovery { cluster: name.clone(), prefers: None };
        let intent = Intent {
            name,
            start,
            is_from_setting: false,
            wants_copy: false,
            has_external_ca: false,
            caller: Caller::Command,
        };
        let mut nodes = OldNodes::of_plan(check, &round.observed.remains, Vec::new());
        // The outlines of this model have only their last entry.
        nodes.remains.logs.iter_mut().for_each(|log| log.outline.terms[0].first = 0);
        // Without signs of life, the planner's own guards against a second cluster must hold.
        let life = [(id, None)].into();
        let decision = decide(Evidence {
            intent: &intent,
            nodes: &nodes,
            stores,
            of_data: None,
            own_keys: None,
            life: &life,
            now_ms: 0,
        });
        let Some(danger) = decision.refusal(&intent) else { return Ok(()) };
        self.run.expect(nodes.remains.logs_of(id).all(|log| log.last().index.0 < world.archived(at)), Rule::Finishes);
        Err(Failure::new(Code::NotRecovered, format!("{danger:?}")))
    }
}
