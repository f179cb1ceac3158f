//! What `cluster up` leaves as it is on the hosts, although the user may expect otherwise.

use super::plan::joining;
use super::purge::warn_of_unit;
use crate::Context;
use crate::api::advice::raftctl;
use crate::base::failure::Failure;
use crate::cluster::spec::{NodeConfig, OF_NODE};
use crate::cluster::steps::Steps;
use crate::hosts::binaries::Binaries;
use crate::hosts::fleet::{Fleet, Machine};
use crate::hosts::record::HostRecord;

/// Names the settings of a present node that a new one will lack, because the file does not have them.
pub(super) fn warn_of_lost_settings(context: &Context, (name, new): (&str, &NodeConfig), model: &Machine) {
    let Some((old, _)) = model.node() else { return };
    let usual = NodeConfig::default();
    let lost = OF_NODE.iter().filter(|one| one.text(new) == one.text(&usual) && !one.matches(&old.config, &usual));
    let lost: Vec<String> = lost.map(|one| format!("{}: {}", one.key, one.text(&old.config))).collect();
    if !lost.is_empty() {
        let (host, lost) = (&model.session.name, lost.join(", "));
        context.printer.alert(format_args!("the new {name} lacks settings of {host} that are not in the file: {lost}"));
    }
}

/// Names the nodes whose data ends with a reboot, and those that end with their terminal.
pub(super) fn warn_of_fragile_nodes(context: &Context, fleet: &Fleet) {
    for (machine, _, record) in fleet.nodes().filter(|(one, ..)| one.state.is_in_memory) {
        let (name, directory) = (&machine.session.name, record.data_dir.display());
        context.printer.alert(format_args!("{name}: {directory} is in memory, so a reboot deletes the node's data"));
    }
    let outside = fleet.machines.iter().filter(|one| one.is_running() && one.state.is_outside_service);
    let names: Vec<&str> = outside.map(|one| &*one.place.node).collect();
    if !names.is_empty() {
        let (names, cluster) = (names.join(" "), &fleet.cluster);
        context.printer.alert(format_args!(
            "not running as a service, so nothing restarts them: {names}; before you close their terminals, run \
             `raftctl cluster restart {names} --cluster {cluster}`"
        ));
    }
}

/// Names the units that these steps remove. Compares each joining node with the one that it replaces, or else
/// with any other.
pub(super) fn warn_of_joining(context: &Context, fleet: &Fleet, steps: &Steps) {
    let is_renewed = |one: &&Machine| !one.place.is_listed || joining(steps).any(|node| node.name == one.place.node);
    fleet.machines.iter().filter(is_renewed).for_each(|machine| warn_of_unit(context, machine));
    for node in joining(steps) {
        let is_other = |one: &&Machine| one.record().ok().map(|old| &old.node) != node.replaces.as_ref();
        if let Some(model) = fleet.machines.iter().filter(|one| one.node().is_some()).min_by_key(is_other) {
            warn_of_lost_settings(context, (&node.name, &node.config), model);
        }
    }
}

/// Says so if the cluster of `--fresh` gets another binary than the present one has, or had before its upgrade.
pub(super) fn warn_of_other_binary(context: &Context, fleet: &Fleet, binaries: &Binaries) -> Result<(), Failure> {
    if let Some(former) = fleet.former_binary() {
        context
            .printer
            .alert(format_args!("this ends the open upgrade; to go back to {former}, name it with --binary"));
    }
    let Some((old, new)) = other_binary(fleet, binaries)? else { return Ok(()) };
    let way = if binaries.are_given() { "" } else { "; --binary chooses another" };
    context.printer.alert(format_args!("the new nodes get {new}, not {}{way}", old.release.binary));
    Ok(())
}

/// The record of a node whose binary is not the one that this command would install, and the name of that.
fn other_binary<'a>(fleet: &'a Fleet, binaries: &Binaries) -> Result<Option<(&'a HostRecord, String)>, Failure> {
    for (machine, _, record) in fleet.nodes() {
        let Ok(local) = binaries.for_node("", &machine.session.platform) else { continue };
        if local.hash()? != record.release.binary.hash {
            return Ok(Some((record, local.shown.clone())));
        }
    }
    Ok(None)
}

/// Says so if nodes hold back their log format although they have no former binary, as after an interrupted `--finish`.
pub(in crate::commands::cluster) fn warn_of_held_format(context: &Context, fleet: &Fleet) {
    let held = fleet.nodes().filter(|(machine, node, HostRecord { release, .. })| {
        let hold = release.hold.or(node.process.as_ref().and_then(|process| process.hold));
        machine.state.is_saved && release.former.is_none() && hold.is_some()
    });
    let names: Vec<&str> = held.map(|(one, ..)| &*one.place.node).collect();
    if !names.is_empty() {
        context.printer.alert(format_args!(
            "the log format is still held back on {}; to end that: raftctl cluster upgrade --cluster {} --finish",
            names.join(" "),
            fleet.cluster
        ));
    }
}

/// Says so if an upgrade has not ended, which a comparison with the file does not show.
pub(super) fn warn_of_upgrade(context: &Context, fleet: &Fleet) {
    if fleet.former_binary().is_some() {
        context.printer.alert("an upgrade is open, and the binaries were not compared");
    } else {
        warn_of_held_format(context, fleet);
    }
}

/// Says so if the nodes do not run the binary that the user may expect.
pub(super) fn note_binaries(context: &Context, fleet: &Fleet, binaries: &Binaries) -> Result<(), Failure> {
    let (printer, upgrade) = (&context.printer, || raftctl("cluster upgrade"));
    for (machine, node, record) in fleet.nodes() {
        if node.process.as_ref().is_some_and(|process| process.hash != record.release.binary.hash) {
            printer.alert(format_args!("{} runs another binary than its service has", machine.session.name));
        }
    }
    if fleet.former_binary().is_some() {
        printer.next_step(match fleet.nodes().any(|(.., record)| record.release.former.is_none()) {
            true => ("an upgrade is incomplete: ", upgrade(), " with its binary, or --rollback"),
            false => ("an upgrade is open: ", upgrade().with("--finish"), ", or --rollback"),
        });
        return Ok(());
    }
    warn_of_held_format(context, fleet);
    if let Some((record, local)) = other_binary(fleet, binaries)? {
        let text = format!("{} runs {}, not {local}; to change that: ", record.node, record.release.binary);
        printer.next_step((text, upgrade().with(if binaries.are_given() { "--binary FILE" } else { "" })));
    }
    Ok(())
}
