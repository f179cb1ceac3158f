//! `change n1 WHAT …`: a change that an operator asks a leader for. The leader's own events show what follows.
//!
//! `change leader WHAT …` asks the leader of the highest term, and does nothing if there is none.

use raftctl_raft::{Change, Goal, NodeId, Role};

use super::CommandFault;
use super::command::{Arguments, log_id, node};
use super::run::member;
use super::show;
use super::world::ScriptedCluster;

pub(super) fn change(world: &mut ScriptedCluster, arguments: &mut Arguments) -> Result<(), CommandFault> {
    let asked = if arguments.take_flag("leader") { leader(world) } else { Some(arguments.take_node()?) };
    let only_if = arguments.take_value("if").map(|word| log_id(&word)).transpose()?;
    let what = arguments.take("what to change")?;
    let change = match what.as_str() {
        "add" => {
            let replaced = arguments.take_value("for").map(|word| node(&word)).transpose()?;
            let goal = match replaced {
                Some(id) => Goal::InPlaceOf(id),
                None if arguments.take_flag("promote") => Goal::Voter,
                None => Goal::Learner,
            };
            Change::AddLearner { member: member(arguments.take_node()?.0), goal, invitation: None }
        }
        "promote" => Change::Promote { id: arguments.take_node()? },
        "demote" => Change::Demote { id: arguments.take_node()? },
        "remove" => Change::Remove { id: arguments.take_node()? },
        "replace" => {
            let (learners, explicit) = (arguments.take_listed("learners")?, arguments.take_flag("explicit"));
            Change::Replace { voters: arguments.take_nodes(), learners, auto_leave: !explicit }
        }
        "leave" => Change::Leave,
        _ => return Err(CommandFault::NotA { wanted: "a change", word: what }),
    };
    let Some(id) = asked else { return Ok(()) };
    let before = world.core(id)?.config_index();
    match world.input(id, |core, now| core.change(now, change, only_if))? {
        Ok(at) if at.index == before => {
            world.trace.push(show::TraceLine::plain(format!("{id} has it so already, at {at}")))
        }
        Ok(_) => {}
        Err(refusal) => world.trace.push(show::change_refusal(id, refusal)),
    }
    Ok(())
}

fn leader(world: &ScriptedCluster) -> Option<NodeId> {
    let running = world.nodes.values().filter(|node| node.fault.is_none()).filter_map(|node| node.core.as_ref());
    let leaders = running.filter(|core| core.role() == Role::Leader);
    leaders.max_by_key(|core| core.term()).map(|core| core.id())
}
