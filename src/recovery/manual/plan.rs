//! Chooses the node to continue from, or explains why there is no plan. It also warns of what a plan leaves out.

use std::path::{Path, PathBuf};

use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::recovery_plan::{Dropped, Plan, PlanError};
use raftctl_inspect::survivor::{MemberIds, Scan};
use raftctl_storage::layout::{self, NodeFile};

use super::name_after;
use crate::Frontend;

/// A survivor that the user has named.
#[derive(Clone, Debug)]
pub struct ScannedNode {
    pub scan: Scan,
    pub member_ids: MemberIds,
    /// None unless the node is on this machine.
    pub directory: Option<PathBuf>,
    /// How the user has named it, for commands in advice.
    pub argument: PathBuf,
}

/// `out`: the file for the plan, which advice names.
pub fn make_plan(survivors: &[ScannedNode], lost: &[String], out: &Path) -> Result<Plan, Failure> {
    let scans = survivors.iter().map(|node| node.scan.clone()).collect();
    let ids: Vec<MemberIds> = survivors.iter().map(|node| node.member_ids.clone()).collect();
    Plan::make(scans, &ids, lost).map_err(|error| match error {
        PlanError::Quorum { .. } => {
            refused_for_outdated(survivors, lost, out).unwrap_or_else(|| refused(&error, survivors))
        }
        _ => refused(&error, survivors),
    })
}

/// Says which entries the recovery leaves out because of damage, and how to get them. `directories` are those of nodes
/// on this machine. Returns the entries in words.
pub fn warn_of_dropped(
    frontend: &dyn Frontend,
    plan: &Plan,
    now: Option<&Scan>,
    directories: &[PathBuf],
) -> Option<String> {
    let Dropped { first, committed_until, damaged, .. } = plan.dropped(now)?;
    let entries = match committed_until {
        Some(last) => format!("the committed entries {first}..{last}"),
        None => format!("any entries from {first} on"),
    };
    let place = |scan: &Scan| {
        let found = directories.iter().find(|dir| NodeFile::read(dir).is_ok_and(|file| file.id.0 == scan.node_id));
        found.map_or_else(|| format!("DIR-OF-{}", scan.node), |dir| quoted_path(dir))
    };
    let mut places: Vec<String> = plan.survivors.iter().map(place).collect();
    let how = if places.len() > 1 {
        "if another log has the damaged entries, combine the logs on one machine instead"
    } else {
        places.push("BACKUP".to_owned());
        "if a backup has the damaged entries, combine it with the log instead"
    };
    let damaged = damaged.join(" ");
    let commands = frontend.worded(combination(&places, &plan.cluster));
    frontend.alert(&format_args!(
        "this recovery drops {entries}, which may be intact after the damage on {damaged}\n{how}, and keep the old \
         nodes stopped:\n{commands}\notherwise, `raftctl log show` lists the entries after \
         the damage; once the node has started, run it on DIR/data/damaged/1"
    ));
    Some(entries)
}

/// The commands that create a cluster from the logs in these places.
fn combination(places: &[String], cluster: &str) -> Advice {
    let save = format!("  raftctl snapshot save combined.snap --from {}\n  ", places.join(" "));
    let name = name_after(cluster, "combined");
    (save, raftctl("cluster up").with(format_args!("-d --nodes 1 --name {name} --restore combined.snap"))).into()
}

/// The refusal if the survivors seem to be a majority, but some are outdated copies, which never start. No plan is made
/// with a copy: its log may differ from the others within one term, so the plan could not list its losses.
fn refused_for_outdated(survivors: &[ScannedNode], lost: &[String], out: &Path) -> Option<Failure> {
    let mut others = Vec::new();
    let mut places = Vec::new();
    let mut names = Vec::new();
    let mut saves = Vec::new();
    for ScannedNode { scan, directory, argument, .. } in survivors {
        if let Some(dir) = directory.as_ref().filter(|dir| layout::outdated_file(dir).exists()) {
            names.push(scan.node.clone());
            saves.push(format!("raftctl snapshot save {}.snap --from {}", scan.node, quoted_path(dir)));
        } else {
            others.push(scan.clone());
            places.push(quoted_path(argument));
        }
    }
    if names.is_empty() {
        return None;
    }
    let lost = [names.as_slice(), lost].concat();
    let failure = Failure::new(Code::NoRecoveryPlan, "cannot create a plan");
    let copies = format!("{} cannot start: an outdated copy (E0611) may have writes of its own", names.join(" "));
    let save = format!("save its state: {}", saves.join("; "));
    Some(match Plan::make(others, &[], &lost) {
        Err(PlanError::Nobody) => failure.cause(copies).fix(save),
        Err(PlanError::Quorum { nodes }) => failure
            .cause(format!("{copies}; the others can still elect a leader"))
            .fix((format!("{save}; then start the others: "), raftctl("cluster start").with(nodes.join(" ")))),
        _ => {
            let plan = format!(
                "raftctl recover plan {} --lost {} --out {}",
                places.join(" "),
                lost.join(","),
                quoted_path(out)
            );
            failure
                .cause(format!("{copies}; the others are not a majority"))
                .fix(format!("{save}; then plan without it: {plan}"))
        }
    })
}

fn refused(error: &PlanError, survivors: &[ScannedNode]) -> Failure {
    let failure = Failure::new(Code::NoRecoveryPlan, "cannot create a plan").because(error);
    match error {
        PlanError::Quorum { nodes } => {
            // A node that does not start may have the newest writes, so it must not be declared lost.
            let place = |ScannedNode { scan, directory, .. }: &ScannedNode| {
                directory.as_ref().map_or_else(|| format!("DIR-OF-{}", scan.node), |dir| quoted_path(dir))
            };
            let places: Vec<String> = survivors.iter().map(place).collect();
            let otherwise = (
                "\nif one does not start, or they elect no leader, stop them and continue from all their logs:\n",
                combination(&places, survivors.first().map_or("", |node| &node.scan.cluster)),
            );
            failure.fix(("start them: ", raftctl("cluster start").with(nodes.join(" ")), otherwise))
        }
        PlanError::Unaccounted { nodes } => {
            let other = survivors.iter().map(|node| &node.scan).find(|scan| nodes.contains(&scan.node));
            let other = other.map(|scan| format!("the scanned {} is an earlier member with that name\n", scan.node));
            let other = other.unwrap_or_default();
            let nodes = nodes.join(",");
            failure.fix(format!("{other}scan them, or if they are lost for good: --lost {nodes}"))
        }
        PlanError::Found { node } => failure.fix(format!("remove either {node} from --lost, or its scan")),
        PlanError::Stranger { .. } | PlanError::Clusters { .. } | PlanError::Nobody | PlanError::Twice { .. } => {
            failure.fix("specify one scan for each surviving node, all of the same cluster")
        }
    }
}

pub fn warn_of_forks(frontend: &dyn Frontend, plan: &Plan) {
    for Scan { node, .. } in plan.forked() {
        frontend.alert(&format_args!(
            "{node} has forked from {}, and may have acknowledged writes that this recovery drops\nsave \
             them on its machine: raftctl snapshot save {node}.snap --from DIR-OF-{node}",
            plan.chosen
        ));
    }
}

#[cfg(test)]
mod tests {
    use raftctl_inspect::log::Source;

    use super::*;
    use crate::testing::{TestFrontend, stopped_cluster};

    #[test]
    fn a_majority_is_started_unless_it_has_an_outdated_copy() {
        let home = tempfile::tempdir().unwrap();
        let nodes = stopped_cluster(home.path(), "demo");
        let scanned = |directory: &PathBuf| {
            let survivor = crate::manual::scan(&TestFrontend::default(), &Source::at(directory)).unwrap();
            let member_ids = survivor.member_ids();
            ScannedNode {
                scan: survivor.scan,
                member_ids,
                directory: Some(directory.clone()),
                argument: directory.clone(),
            }
        };
        let survivors: Vec<ScannedNode> = nodes[..2].iter().map(scanned).collect();
        let advice =
            |survivors| make_plan(survivors, &["n3".to_owned()], Path::new("plan.json")).unwrap_err().fix_text();
        assert!(advice(&survivors[..1]).ends_with("--lost n2"));
        assert!(advice(&survivors).starts_with("start them: "));
        std::fs::write(layout::outdated_file(&nodes[1]), "").unwrap();
        assert!(advice(&survivors).ends_with("--lost n2,n3 --out plan.json"));
    }
}
