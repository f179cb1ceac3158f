//! What the user must confirm before a plan for hosts begins.

use std::path::{Path, PathBuf};

use raftctl_cluster::place;
use raftctl_cluster::plan::finding::{MissingWrites, Question};
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::site::Route;
use raftctl_hosts::fleet::Machine;
use raftctl_hosts::fleet::purged_directories;
use raftctl_recovery::replacer::{CA_KEY_QUESTION, WRITES_QUESTION};

use super::Words;
use crate::local::clusters::losses;
use crate::targets::saved_contexts;
use crate::terminal::plan::Line;

impl Words<'_> {
    pub fn questions(&self, questions: &[Question]) -> Vec<Line> {
        questions.iter().map(|question| self.question(question)).collect()
    }

    pub(super) fn question(&self, question: &Question) -> Line {
        Line::plain(match question {
            Question::Delete(route) => return Line::deletion(self.deletion(route)),
            Question::DeleteContext => return self.context_deletion(),
            Question::Change(risk) => risk.text(false),
            Question::ReplaceLost(route) => self.replacement(route),
            Question::ReplaceDamaged { route, cause } => losses::replace_damaged(route, cause),
            Question::InheritedDirectory(route, directory) => {
                format!(
                    "create {} in {}, as an earlier node there, and not in the default directory",
                    route.node,
                    directory.display()
                )
            }
            Question::Readmit(route) => {
                format!(
                    "trust {} again, although the CA was replaced after it left, as after a theft",
                    route.destination
                )
            }
            Question::SetAside(route) => {
                format!("stop the old cluster's node on {} for good, and keep its data there", route.destination)
            }
            Question::LeaveBehind(route) => {
                let error = self.fleet.failure(route);
                let cause = error.cause.unwrap_or(error.what).replace('\n', "\n    ");
                format!("leave {route} as it is, although its node may still run\n    {cause}")
            }
            Question::Move { route, from, to } => {
                format!("move {route} to {to}, because its host no longer has {from}; `listen` sets another address")
            }
            Question::CreateEmpty => "create an empty cluster".to_owned(),
            Question::Restore(found) => {
                losses::restore(self.backup_contents.unwrap_or("the backup"), found, &self.hosts.remains)
            }
            Question::RetiredSource(route) => format!(
                "use the data of {route}, although its node was stopped for good\n    an interrupted recovery does that, \
                 but so does a finished one; if a colleague has already recovered {}, get their file instead",
                self.hosts.cluster
            ),
            Question::IgnoreSuccessor { route, note } => format!(
                "create a second cluster, although an earlier recovery has replaced this one\n    {route} says: {note}"
            ),
            Question::GiveUp { route, directory, writes } => self.missing_writes(route, directory, *writes),
            Question::CloseWitness { address, findings } => losses::close_witness(address, findings),
            Question::LeaveWitnessOpen { witness, cause } => losses::leave_witness_open(witness, cause),
            Question::Recover { source, directory, lost } => self.recovery(source, directory, lost),
            Question::CaKeyOnNodes => CA_KEY_QUESTION.to_owned(),
            Question::GiveUpBackup => WRITES_QUESTION.to_owned(),
            Question::Downgrade { from, to } => format!("install {to}, which is older than the nodes' {from}"),
            Question::Outage => "restart its voters, while it accepts no writes".to_owned(),
        })
    }

    fn replacement(&self, route: &Route) -> String {
        let Route { node: name, destination, .. } = route;
        let old = self.hosts.nodes().find(|(site, node)| node.name == *name && site.is_member(self.hosts.config()));
        let state = |is_running| if is_running { "is running" } else { "is stopped" };
        let old = old.map(|(site, _)| format!(", which {} on {}", state(site.is_running()), site.route.destination));
        // Its host may never have been in a file.
        let address = self
            .hosts
            .config()
            .and_then(|config| config.member_named(name))
            .map(|member| format!(" at {}", member.address));
        let (old, why) = (old.or(address).unwrap_or_default(), self.why_empty(route));
        format!("remove the member {name}{old}, and create a new {name} on {destination} ({why})")
    }

    fn missing_writes(&self, route: &Route, directory: &Path, writes: MissingWrites) -> String {
        let log = self.hosts.remains.log_in(route, directory);
        let old = format!("the old node on {}", route.destination);
        let (Some(log), false) = (log, writes == MissingWrites::Unknown) else {
            let unreadable = self.hosts.remains.unreadable.iter().find(|(unread, _)| unread == route);
            let cause = unreadable.map(|(_, cause)| cause.as_str()).or(log.and_then(|log| log.damage.as_deref()));
            let cause = cause.unwrap_or("raftctl 0.3.0 did not note with which entries the new cluster began");
            return format!("give up any later writes of {old}, whose log could not be compared\n    {cause}");
        };
        if writes == MissingWrites::OtherHistory {
            return format!(
                "give up the writes that only {old} has\n    its log has forked, and they may have been acknowledged"
            );
        }
        format!("give up the later writes of {old}, even acknowledged ones\n    {}", self.later_entries(log))
    }

    /// How far the log of an old node leads beyond the data of the new cluster.
    pub(super) fn later_entries(&self, log: &Log) -> String {
        let time = log.time.as_ref().map(|time| format!(" ({time})")).unwrap_or_default();
        let kept = self.hosts.files().kept.get(&log.cluster_id.to_string()).map(|kept| kept.last());
        let kept = match kept.filter(|last| last.index.0 > 0) {
            Some(last) => format!("has them only up to {last}"),
            None => "has none of them".to_owned(),
        };
        format!("it has entries up to {}{time}, and the new cluster {kept}", log.last())
    }

    fn recovery(&self, source: &Route, directory: &Path, lost: &[String]) -> String {
        if let Some(id) = self.archive {
            return format!(
                "create a new cluster with the archive of {id}\n    writes that it lacks are lost, even acknowledged ones"
            );
        }
        let log = self.hosts.remains.log_in(source, directory);
        let mut text = format!("create a new cluster with the data of {source}");
        text.extend(log.map(|log| format!(", up to entry {}", log.last().index)));
        text.extend(log.and_then(|log| log.time.as_ref()).map(|time| format!(" ({time})")));
        if !lost.is_empty() {
            text.push_str(&format!("\n    {}", losses::only_on(lost)));
        }
        text
    }

    fn deletion(&self, route: &Route) -> String {
        let name = Route { node: self.node(route).map_or(&route.node, |node| &node.name).clone(), ..route.clone() };
        match self.fleet.at(route).ok().and_then(purged_on) {
            Some(paths) => format!("delete the service and all data of {name} in {paths}"),
            None => format!("delete the service of {name}, whose data was not found"),
        }
    }

    fn context_deletion(&self) -> Line {
        // The observation has read this context.
        let home = saved_contexts::home(&self.context.environment);
        let saved = home.and_then(|home| saved_contexts::find(&home, &self.hosts.cluster)).ok().flatten();
        match saved.map(|saved| (saved.directory(), saved.files_of_others())).filter(|(_, others)| !others.is_empty()) {
            None => Line::plain("delete the context".to_owned()),
            Some((directory, others)) => Line::deletion(format!(
                "delete the context in {}, with your files {}",
                directory.display(),
                place::listed(&others)
            )),
        }
    }
}

/// `purged_directories`, in words.
fn purged_on(machine: &Machine) -> Option<String> {
    let state = &machine.state;
    let describe = |path: &PathBuf| {
        let mut text = path.display().to_string();
        if !state.set_aside.contains(path) {
            text.extend(state.target.iter().map(|target| format!(" (a link to {})", target.display())));
            text.extend(
                (!state.others.is_empty()).then(|| format!(", with your files {}", place::listed(&state.others))),
            );
        }
        text
    };
    let mut all = purged_directories(machine).map(describe).reduce(|all, path| format!("{all} and {path}"))?;
    all.extend(state.admin.iter().map(|path| format!(", and the admin identity in {}", path.display())));
    Some(all)
}
