//! The witness of two voters in a script (R141). It answers at once, except to nodes that cannot reach it.

use std::collections::BTreeSet;

use raftctl_raft::{Config, NodeId, WitnessAnswer, WitnessId, WitnessRequest, WitnessState};

use super::CommandFault;
use super::command::{Arguments, switch};
use super::show::TraceLine;
use super::world::ScriptedCluster;

/// Address and id of the witness in configurations of scripts.
const ADDRESS: &str = "witness";
const ID: WitnessId = WitnessId(1);

#[derive(Default)]
pub(super) struct ScriptedWitness {
    pub state: WitnessState,
    /// Whether the cluster began with it.
    pub is_used: bool,
    /// Nodes that cannot reach it.
    away: BTreeSet<NodeId>,
}

impl ScriptedWitness {
    pub(super) fn new(is_used: bool) -> ScriptedWitness {
        ScriptedWitness {
            state: WitnessState { id: ID, ..WitnessState::default() },
            is_used,
            ..ScriptedWitness::default()
        }
    }
}

/// Takes `witness=on` of the command `cluster`.
pub(super) fn take_switch(arguments: &mut Arguments) -> Result<bool, CommandFault> {
    arguments.take_value("witness").map_or(Ok(false), |value| switch(&value))
}

pub(super) fn add_to(config: &mut Config) {
    config.set_witness(ADDRESS, ID);
}

/// `witness off|on [n1 …]`: cuts these nodes, or all, off from the witness, or lets them reach it again.
pub(super) fn cut_or_heal(world: &mut ScriptedCluster, arguments: &mut Arguments) -> Result<(), CommandFault> {
    let is_on = switch(&arguments.take("on or off")?)?;
    let named = arguments.take_nodes();
    let ids = if named.is_empty() { world.nodes.keys().copied().collect() } else { named };
    for id in ids {
        world.node(id)?;
        match is_on {
            true => world.witness.away.remove(&id),
            false => world.witness.away.insert(id),
        };
    }
    Ok(())
}

impl ScriptedCluster {
    pub(super) fn ask_witness(&mut self, id: NodeId, request: WitnessRequest) {
        let answer = match self.witness.away.contains(&id) {
            true => WitnessAnswer::Failed,
            false => self.witness.state.carry_out(request),
        };
        let says = match (request, answer) {
            (WitnessRequest::Swap(state), WitnessAnswer::Swapped) => {
                format!("writes into the witness: {}", text(&state))
            }
            (_, WitnessAnswer::Holds(state)) => format!("reads the witness: {}", text(&state)),
            _ => "gets no answer from the witness".to_owned(),
        };
        self.trace.push(TraceLine::plain(format!("{id} {says}")));
        let node = self.nodes.get_mut(&id).expect("only members ask");
        let now = node.clock;
        node.core.as_mut().expect("a core that drained is up").witness_answered(now, answer);
    }
}

fn text(state: &WitnessState) -> String {
    let who = state.owner.map_or("either node".to_owned(), |owner| format!("only {owner}"));
    format!("{who} can go on alone, term {}", state.term)
}
