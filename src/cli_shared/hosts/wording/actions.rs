//! A plan for hosts, one action a line. Waits and notes in records are left out.

use std::path::Path;

use raftctl_cluster::plan::action::{Action, Condition, NewNode, Origin, SiteAction, Start, WorkstationAction};
use raftctl_cluster::plan::addresses::PORT_DEFAULT;
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::steps::Step;
use raftctl_cluster::plan::{Goal, Plan};
use raftctl_cluster::spec::{MemberRole, NodeConfig, OF_NODE};
use raftctl_hosts::fleet::Machine;

use super::Words;
use crate::terminal::plan::Line;

/// The step of a running cluster that an action begins.
pub fn step(action: &Action) -> Option<String> {
    match action {
        Action::Change { change, .. } => Some(change.step().text()),
        Action::Await(Condition::Joined { node, is_resumed: true, .. }) => Some(Step::Join((**node).clone()).text()),
        Action::Site(SiteAction::Create(new)) => match &new.origin {
            Origin::Join { node, .. } => Some(Step::Join((**node).clone()).text()),
            Origin::Empty | Origin::Backup => None,
        },
        Action::Roll { starts, .. } if starts.iter().all(|start| start.config.is_some()) => {
            let names: Vec<&str> = starts.iter().map(|start| start.route.node.as_str()).collect();
            Some(format!("restart {}{}", names.join(" "), if names.len() > 1 { ", one at a time" } else { "" }))
        }
        _ => None,
    }
}

impl Words<'_> {
    pub fn plan(&self, plan: &Plan) -> Vec<Line> {
        let mut lines: Vec<Line> = self.services(plan).into_iter().map(Line::plain).collect();
        for (at, action) in plan.actions.iter().enumerate() {
            match (action, plan.actions[..at].last()) {
                (Action::Site(SiteAction::Start(_)), Some(Action::Site(SiteAction::Create(_))))
                | (Action::Site(SiteAction::SaveReleases(_)), Some(Action::Site(SiteAction::SaveReleases(_)))) => {}
                (Action::Site(SiteAction::Retire { routes, purge: true }), _) => {
                    lines.extend(routes.iter().map(|route| self.question(&Question::Delete(route.clone()))));
                }
                (Action::Workstation(WorkstationAction::DeleteContext), _) => {
                    lines.push(self.question(&Question::DeleteContext))
                }
                _ => lines.extend(self.action(action, plan).into_iter().map(Line::plain)),
            }
        }
        let left = plan.questions.iter().filter(|question| {
            matches!(
                question,
                Question::LeaveBehind(_)
                    | Question::LeaveWitnessOpen { .. }
                    | Question::GiveUp { .. }
                    | Question::RetiredSource(_)
                    | Question::IgnoreSuccessor { .. }
                    | Question::Downgrade { .. }
            )
        });
        lines.extend(left.map(|question| self.question(question)));
        lines.extend(plan.shortfall.iter().map(|refusal| Line::plain(self.refusal(refusal).what)));
        lines
    }

    fn action(&self, action: &Action, plan: &Plan) -> Vec<String> {
        match (action, step(action)) {
            (Action::Site(SiteAction::Create(new)), _) if new.files.is_creating => self.creation(new, plan),
            (_, Some(step)) => vec![step],
            (Action::Site(SiteAction::Start(starts)) | Action::Site(SiteAction::TryStart(starts)), _) => {
                let settings = |start: &Start| if start.config.is_some() { " with new settings" } else { "" };
                starts.iter().map(|start| format!("start {}{}", start.route.node, settings(start))).collect()
            }
            (Action::Site(SiteAction::Restart(starts)) | Action::Roll { starts, .. }, _) => {
                starts.iter().map(|start| self.restart(start)).collect()
            }
            (Action::Site(SiteAction::DeliverSecrets(routes)), _) => {
                vec![format!("copy the secrets of the backup to {}", super::listed(routes))]
            }
            (Action::Site(SiteAction::SetAside { route, .. }), _) => {
                vec![format!("set the damaged data of {route} aside")]
            }
            (Action::Site(SiteAction::Disable(routes)), _) => {
                routes.iter().map(|route| self.question(&Question::SetAside(route.clone())).text).collect()
            }
            (Action::Site(SiteAction::Stop(routes) | SiteAction::StopAll(routes)), _) => {
                routes.iter().map(|route| format!("stop {route}")).collect()
            }
            (Action::Site(SiteAction::Retire { routes, .. }), _) => routes
                .iter()
                .map(|route| format!("remove the service of the former {route}, and keep its data"))
                .collect(),
            (Action::Site(SiteAction::SaveReleases(_)), _) if matches!(self.goal, Some(Goal::Finished)) => {
                vec!["delete the former binary".to_owned()]
            }
            (Action::Site(SiteAction::SaveReleases(releases)), _) => releases
                .iter()
                .map(|(route, _)| format!("give the service of {route} the binary that its process runs"))
                .collect(),
            (Action::Workstation(WorkstationAction::SaveBackup), _) => vec!["save a backup on this machine".to_owned()],
            (Action::Site(SiteAction::SaveSurvivor { .. }), _) if self.archive.is_some() => {
                vec!["save the newest state of the archive on this machine".to_owned()]
            }
            (
                Action::Site(SiteAction::SaveSurvivor { route, .. })
                | Action::Site(SiteAction::SaveOldData { route, .. }),
                _,
            ) => {
                vec![format!("save the data of {route} on this machine")]
            }
            (Action::CloseWitness { witness, .. }, _) => {
                plan.question_about(witness).map(|question| self.question(question).text).into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    fn creation(&self, new: &NewNode, plan: &Plan) -> Vec<String> {
        let (mut lines, mut role) = (Vec::new(), MemberRole::Voter);
        match &new.origin {
            Origin::Join { node, .. } => role = node.role,
            _ => lines.push(format!("create a certificate authority for {}", self.hosts.cluster)),
        }
        if new.origin == Origin::Backup {
            let asked = plan
                .questions
                .iter()
                .find(|question| matches!(question, Question::Restore(_) | Question::Recover { .. }));
            let plain = || format!("restore {}", self.backup_contents.unwrap_or("the backup"));
            lines.push(asked.map_or_else(plain, |question| self.question(question).text));
        }
        let (name, host, directory) = (&new.route.node, &new.route.destination, new.data_dir.display());
        let listen = new.config.listen.map(|listen| listen.to_string()).unwrap_or_default();
        lines.push(format!("create and start {name} ({}) on {host}, at {listen}, in {directory}", role.word()));
        lines
    }

    fn restart(&self, Start { route, release, .. }: &Start) -> String {
        match (self.goal, release) {
            (_, None) => format!("restart {route}"),
            (Some(Goal::Finished), _) => format!("restart {route}, so that it offers its newest entry version"),
            (Some(Goal::Upgraded), Some(release)) => match &release.former {
                Some(former) => format!("restart {route} with {}, in place of {former}", self.offer(route)),
                None => format!("restart {route} with {}: its process runs another binary", self.offer(route)),
            },
            (_, Some(release)) => format!("restart {route} with {}", release.binary),
        }
    }

    /// One line for each service that the plan takes over, or installs again.
    pub fn services(&self, plan: &Plan) -> Vec<String> {
        let line = |machine: &Machine| match machine.state.is_saved {
            true => Some(format!("install and enable the service of {} again", machine.site.route)),
            false => takeover(machine),
        };
        plan.services.iter().filter_map(|route| line(self.fleet.at(route).ok()?)).collect()
    }

    /// One line for each node of a replaced cluster that the plan disables.
    pub fn old_nodes(&self, plan: &Plan) -> Vec<String> {
        let disabling = plan.actions.iter().filter(|action| matches!(action, Action::Site(SiteAction::Disable(_))));
        disabling.flat_map(|action| self.action(action, plan)).collect()
    }

    /// One line for each log that a recovery has compared.
    pub fn survivors(&self) -> Vec<String> {
        let line = |log: &Log| {
            let damage = log.damage.as_ref().map(|damage| format!("; damaged: {damage}")).unwrap_or_default();
            format!(
                "{}: {} has entries up to {}, in term {}{damage}",
                log.route,
                log.directory.display(),
                log.last().index,
                log.last().term
            )
        };
        let is_compared = |log: &&Log| self.hosts.cluster_id().is_none_or(|id| id == log.cluster_id);
        self.hosts
            .remains
            .logs
            .iter()
            .filter(is_compared)
            .filter(|_| matches!(self.goal, Some(Goal::Recovered(_))))
            .map(line)
            .collect()
    }
}

/// What a takeover does, with one further line for each consequence.
fn takeover(Machine { site, state, .. }: &Machine) -> Option<String> {
    let (node, record) = site.node().zip(site.record.as_ref())?;
    let owner = state.owner.as_ref().map(|name| format!(", and run it as its owner, {name}")).unwrap_or_default();
    let mut lines = vec![format!("adopt {} in {}{owner}", site.route, record.data_dir.display())];
    if let Some(path) = state.replaced_command.as_deref().map(Path::display) {
        lines.push(format!("{path} becomes a link to this raftctl, unless another node needs it"));
    }
    let mut saved = Vec::new();
    for option in &state.dropped {
        match option.as_str() {
            "--secret" => lines.push(
                "its command loses --secret, so only `cluster up` replaces it after a loss of its data".to_owned(),
            ),
            "--config" => lines.push(
                "its command loses --config, so it keeps its present settings and no longer reads that file".to_owned(),
            ),
            "--speaks" => lines.push("its command loses --speaks".to_owned()),
            other => saved.push(other),
        }
    }
    if !saved.is_empty() {
        lines.push(format!(
            "its command loses {}, so it keeps only the settings saved at its last start",
            saved.join(" ")
        ));
    }
    lines.extend(
        own_settings(&node.config)
            .map(|own| format!("a replacement gets its settings only if the file has them: {own}")),
    );
    if !state.unchecked.is_empty() {
        lines.push(format!("{} keeps these, unchecked: {}", record.unit, state.unchecked.join(" ")));
    }
    Some(lines.join("\n    "))
}

/// The settings in which a node differs from one that `cluster up` creates by default.
fn own_settings(config: &NodeConfig) -> Option<String> {
    let listen = config.listen.filter(|listen| listen.port() != PORT_DEFAULT).map(|listen| format!("listen: {listen}"));
    // By default, a node picks a port on loopback.
    let has_own_http = config.http.is_none_or(|address| !address.ip().is_loopback());
    let others = OF_NODE.iter().filter(|setting| setting.key != "http" || has_own_http);
    let changed = others.filter(|setting| setting.text(config) != setting.text(&NodeConfig::default()));
    let all = listen.into_iter().chain(changed.map(|setting| format!("{}: {}", setting.key, setting.text(config))));
    all.reduce(|all, setting| format!("{all}, {setting}"))
}
