//! The words for the writes that a new cluster lacks. Recoveries and restores share them, wherever the nodes run.

use raftctl_cluster::plan::finding::{Question, RestoreLoss};
use raftctl_cluster::plan::remains::Remains;
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::plan::witness::{NamedWitness, WitnessFinding};

use crate::Context;

/// The question before a restore. `backup` describes its contents.
pub fn restore(backup: &str, losses: &[RestoreLoss], remains: &Remains) -> String {
    let mut text = format!("restore {backup}");
    if losses.is_empty() && !remains.logs.is_empty() {
        text.push_str("\n    the nodes have no later write");
    }
    for loss in losses {
        text.push_str(if *loss == RestoreLoss::OtherCluster { ", " } else { "\n    " });
        text.push_str(&restore_loss(loss, remains));
    }
    text
}

fn restore_loss(loss: &RestoreLoss, remains: &Remains) -> String {
    match loss {
        RestoreLoss::OtherCluster => {
            "which is not the cluster that is deleted\n    all writes to the present cluster are \
            lost; to keep a copy, first back it up with `snapshot save`"
                .to_owned()
        }
        RestoreLoss::Later(cluster_id) => {
            let furthest = remains.logs_of(*cluster_id).rev().max_by_key(|log| log.last_write);
            let place = furthest.map(|log| format!(" on {}, up to entry {},", log.route, log.last_write.index));
            format!(
                "the later writes{} are lost; a newer backup or a recovery would keep them",
                place.unwrap_or_default()
            )
        }
        RestoreLoss::Running => {
            "the nodes have no later write so far, but they run; writes from now on are lost".to_owned()
        }
        RestoreLoss::OtherHistory(route) => {
            format!("{route} has forked from the backup; the writes that only it has are lost")
        }
        RestoreLoss::Unreadable(route) => format!("later writes are lost; {route} could not be checked for any"),
        RestoreLoss::Unseen(voters) => only_on(voters),
        RestoreLoss::ReplacedClusters => {
            "the hosts also have data of replaced clusters, which is deleted, and was not compared with the backup"
                .to_owned()
        }
    }
}

/// The loss of the writes on voters whose logs were not read.
pub fn only_on(voters: &[String]) -> String {
    format!("later writes that only {} had are lost, even acknowledged ones", voters.join(" "))
}

pub fn close_witness(address: &str, findings: &[WitnessFinding]) -> String {
    let step = format!("fence the witness {address}, so that no old node can use it to continue alone");
    findings.iter().flat_map(witness_finding).fold(step, |text, line| format!("{text}\n    {line}"))
}

/// Says what the witnesses know that the scans do not, before the user decides. Returns the steps that close them.
pub fn warn_of_witnesses(context: &Context, questions: &[Question]) -> Vec<String> {
    let mut steps = Vec::new();
    for question in questions {
        match question {
            Question::CloseWitness { address, findings } => {
                steps.push(close_witness(address, &[]));
                findings.iter().flat_map(witness_finding).for_each(|line| context.printer.alert(line));
            }
            Question::LeaveWitnessOpen { witness, cause } => warn_of_open_witness(context, witness, cause),
            _ => {}
        }
    }
    steps
}

pub fn warn_of_open_witness(context: &Context, witness: &NamedWitness, cause: &str) {
    context.printer.alert(format_args!("this recovery must {}", leave_witness_open(witness, cause)));
}

fn witness_finding(finding: &WitnessFinding) -> Vec<String> {
    let stop_first = |owner: &String| {
        format!("if {owner} still runs, stop it first: it may keep accepting writes after the witness is fenced")
    };
    match finding {
        WitnessFinding::LaterEntry { last, owner } => {
            let lost = format!("acknowledged writes will be lost: the witness lists a committed entry after {last}");
            [lost].into_iter().chain(owner.as_ref().map(stop_first)).collect()
        }
        WitnessFinding::ContinuedAlone(owner) => {
            vec![
                format!("the witness says that {owner} continued alone; any write that only it has will be lost"),
                stop_first(owner),
            ]
        }
        WitnessFinding::AlreadyClosed => vec![
            "an earlier recovery or restore has fenced the witness; if it has created a cluster, use that one, because \
             this would be a second one without its writes"
                .to_owned(),
        ],
        WitnessFinding::NoLongerKnows => vec![
            "the witness no longer says whether the other node has continued alone; its writes since then would be lost"
                .to_owned(),
        ],
        WitnessFinding::NeedsNoRecovery(node) => {
            vec![format!(
                "the witness lets {node} continue alone: if you only start {node}, it should need no recovery"
            )]
        }
    }
}

pub fn leave_witness_open(witness: &NamedWitness, cause: &str) -> String {
    let (address, advice) = (&witness.address, witness.fencing_advice());
    format!(
        "leave the witness {address} unfenced, because it {cause}\n    make sure that the lost nodes never start \
         again: one of them could continue alone, and accept writes for the old cluster\n    {advice}"
    )
}

pub fn replace_damaged(route: &Route, cause: &str) -> String {
    format!("replace {route} with a new node, and set its damaged data aside\n    {cause}")
}
