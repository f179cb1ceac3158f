//! The systemd service of a node.
//!
//! A drop-in file has the command of the service, so that an upgrade works in the same way for a unit that a user wrote.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use data_encoding::HEXLOWER;
use raftctl_cluster::atomic_file::write_public;
use raftctl_cluster::host_record::{HostRecord, unit_name};
use raftctl_cluster::process;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{Advice, elsewhere, raftctl, shell};
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout;
use rustix::process::Signal;

use super::owner::User;
use super::paths::{not_written, remove_file, resolved};
use super::systemd::{
    UNITS, commands_in, drop_ins, is_enabled, is_reached_at_boot, is_running, property, related, systemctl, whole_text,
};
use super::wire::{failed_at, output_of};
use super::{store, trust};
use crate::unit;

/// First line of the files that are written again at each change.
pub(super) const HEADER: &str =
    "# Written by `raftctl cluster up`. Change all but the command with `systemctl edit`.\n";

/// Beginning of the second line of a unit, by which an edit is noticed.
const CHECKSUM: &str = "# Once you edit this file, it is no longer written. Checksum: ";

/// Number of lines of the journal in an error.
const JOURNAL_LINES: usize = 3;

/// Pause between two checks of a service that is starting.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A unit also counts as enabled if nothing starts the units that want it.
fn starts_at_boot(record: &HostRecord) -> bool {
    is_enabled(&record.unit) && is_reached_at_boot(&record.unit)
}

/// Whether the next boot starts the node with the binary in its record.
pub(super) fn is_installed(record: &HostRecord) -> bool {
    // The file may have come back from a backup.
    let found = fs::read_to_string(drop_in(&record.unit)).ok().and_then(|text| commands_in(&text).pop());
    let has_command = found.is_some() && found == command(record).ok() && refuse_unusable(record).is_ok();
    has_command && starts_at_boot(record) && store::has(&record.release.binary.hash)
}

/// Refuses files that another user has copied, such as root. The service would run as that user from now on, or fail.
pub(super) fn refuse_other_owner(record: &HostRecord) -> Result<(), Failure> {
    let owner = User::owning(&record.data_dir)?;
    if owner.is_ours && !record.is_foreign_unit {
        return Ok(());
    }
    let user = User::find(&property(&record.unit, "User")?).filter(|user| ![0, owner.uid].contains(&user.uid));
    let Some(name) = user.and_then(|user| user.name()) else { return Ok(()) };
    let directory = resolved(&record.data_dir);
    Err(Failure::new(
        Code::HostUnsuitable,
        format!("{} does not belong to {name}, the user of its service", directory.display()),
    )
    .fix(format!("on that host: chown -R {name}: {}\nthen run the same command again", quoted_path(&directory))))
}

pub(super) fn is_active(record: &HostRecord) -> bool {
    systemctl(&["is-active", "--", &record.unit]).is_ok()
}

pub(super) fn exists(record: &HostRecord) -> Result<bool, Failure> {
    Ok(property(&record.unit, "LoadState")? != "not-found")
}

fn unit_file(record: &HostRecord) -> PathBuf {
    Path::new(UNITS).join(&record.unit)
}

fn is_masked(record: &HostRecord) -> bool {
    fs::read_link(unit_file(record)).is_ok_and(|target| target == Path::new("/dev/null"))
}

fn with_checksum(text: &str) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, text.trim().as_bytes());
    let sum: String = HEXLOWER.encode(&digest.as_ref()[..4]);
    format!("{HEADER}{CHECKSUM}{sum}\n{text}")
}

/// Whether `install` has written this unit, and nobody has edited it since.
pub(super) fn is_own(unit: &[u8]) -> bool {
    let unit = String::from_utf8_lossy(unit);
    unit.splitn(3, '\n').nth(2).is_some_and(|text| with_checksum(text) == unit)
}

/// Whether a user has edited the unit of this node, which makes it theirs.
pub(super) fn is_edited(record: &HostRecord) -> bool {
    // A masked unit is empty.
    !record.is_foreign_unit && fs::read(unit_file(record)).is_ok_and(|text| !text.is_empty() && !is_own(&text))
}

fn drop_in(unit: &str) -> PathBuf {
    Path::new(UNITS).join(format!("{unit}.d/raftctl.conf"))
}

pub(super) fn has_drop_in(unit: &str) -> bool {
    fs::read(drop_in(unit)).is_ok_and(|text| text.starts_with(HEADER.as_bytes()))
}

/// Refuses a service that would not run our command. A file that systemd reads after ours could start a binary that
/// raises the entry version, and so end the way back.
pub(super) fn refuse_unusable(record: &HostRecord) -> Result<(), Failure> {
    if is_masked(record) {
        return Err(Failure::new(Code::HostConflict, format!("{} is masked", record.unit)).fix((
            "on that host: ",
            elsewhere(shell(format!("systemctl unmask {}", record.unit))),
            "\nthen run the same command again",
        )));
    }
    let own = drop_in(&record.unit);
    if fs::read(&own).is_ok_and(|text| !text.starts_with(HEADER.as_bytes())) {
        return Err(Failure::new(Code::HostConflict, format!("{} would be overwritten", own.display()))
            .fix("rename it to override.conf, or another name that ends with .conf, and run the same command again"));
    }
    let is_later = |path: &PathBuf| path.file_name() > own.file_name();
    let sets_command = |path: &PathBuf| fs::read_to_string(path).is_ok_and(|text| !commands_in(&text).is_empty());
    match drop_ins(&record.unit).into_iter().filter(is_later).find(sets_command) {
        None => Ok(()),
        Some(path) => Err(Failure::new(Code::HostConflict, format!("{} sets the command of its node", path.display()))
            .fix(
                "delete the lines with `ExecStart=` there, and run the same command again; the node keeps its settings",
            )),
    }
}

/// Whether the unit names another target that each boot reaches. It may be ordered after multi-user.target, as with
/// cloud-init, and systemd would break that cycle by not starting it.
fn has_other_boot_target(unit: &str) -> bool {
    other_targets(&whole_text(unit)).any(is_reached_at_boot)
}

fn other_targets(text: &str) -> impl Iterator<Item = &str> {
    let values = text.lines().filter_map(|line| line.split_once('=').filter(|(key, _)| key.trim() == "WantedBy"));
    let names = values.flat_map(|(_, names)| names.split_whitespace());
    names.filter(|name| name.ends_with(".target") && *name != "multi-user.target")
}

/// The value of `ExecStart=`.
fn command(record: &HostRecord) -> Result<String, Failure> {
    let hold = record.release.hold.map(|version| format!(" --speaks {version}")).unwrap_or_default();
    Ok(unit::command(&store::path(&record.release.binary.hash)?, &record.data_dir)? + &hold)
}

/// Writes the files of the service. The next start uses them, also one after a reboot.
pub(super) fn install(record: &HostRecord) -> Result<(), Failure> {
    let (directory, binary) = (&record.data_dir, store::path(&record.release.binary.hash)?);
    let start = format!("ExecStart={}", command(record)?);
    let mut command = format!("{HEADER}# Changes to this file are overwritten.\n[Service]\nExecStart=\n{start}\n");
    trust::refuse_special(&layout::program_file(directory)).map_err(failed_at("read", directory))?;
    let program = layout::program(directory).map_err(failed_at("read", directory))?;
    if record.is_foreign_unit {
        if program.is_some() {
            // The unit may have been generated before the node had a program.
            command.push_str("MemoryDenyWriteExecute=no\nSystemCallErrorNumber=EPERM\n");
        }
        // A unit without this section cannot be enabled.
        if !has_other_boot_target(&record.unit) {
            command.push_str("[Install]\nWantedBy=multi-user.target\n");
        }
    }
    let real = resolved(directory);
    if real != *directory {
        // systemd does not follow links to find the disk.
        command.push_str(&format!("[Unit]\nRequiresMountsFor={}\n", unit::quoted(&real)?));
    }
    let mut files = vec![(drop_in(&record.unit), command)];
    if !record.is_foreign_unit {
        let node = trust::node_file(directory).map_err(failed_at("read", directory))?;
        let user = User::owning(directory)?;
        // The folder of an archive needs the same access as that of a witness: the directory above it must be writable.
        let archives = record.files.backup_directories().map(|directory| format!("{directory}/{}", record.cluster));
        let places = record.files.witnesses().map(str::to_owned).chain(archives);
        let witnesses: Vec<_> = places.filter_map(|address| address.parse().ok()).collect();
        let text = unit::text(&node, &binary, directory, (user.uid, user.gid), program.as_ref(), &witnesses)?;
        // `systemctl revert` deletes the drop-in file.
        let without_hold = format!("ExecStart={}", unit::command(&binary, directory)?);
        files.push((unit_file(record), with_checksum(&text.replace(&without_hold, &start))));
    }
    files.retain(|(path, text)| fs::read_to_string(path).ok().as_ref() != Some(text));
    for (path, text) in &files {
        path.parent().map_or(Ok(()), fs::create_dir_all).map_err(failed_at("write", path))?;
        write_public(path, text.as_bytes()).map_err(|error| not_written(path, &error))?;
    }
    if files.is_empty() && starts_at_boot(record) {
        Ok(())
    } else {
        systemctl(&["enable", "--", &record.unit]).map(drop)
    }
}

/// Starts the service, and waits until the node has opened its data. Then starts the `bound` units again.
pub(super) fn start(record: &HostRecord, bound: &[String]) -> Result<(), Failure> {
    let directory = &record.data_dir;
    let since = format!("--since=@{}", jiff::Timestamp::now().as_second());
    let not_started = |otherwise: String| {
        let journal = output_of(Command::new("journalctl").args(["-o", "cat", "-q", &since, "-u", &record.unit]), &[]);
        let journal = journal.unwrap_or_default();
        // The node's own advice is for a user of this host.
        let own = journal.lines().filter(|line| line.starts_with("error[") || line.starts_with(Failure::CAUSE_LABEL));
        let mut lines: Vec<&str> = own.map(str::trim).take(2).collect();
        if lines.is_empty() {
            lines = journal.lines().skip(journal.lines().count().saturating_sub(JOURNAL_LINES)).collect();
        }
        Failure::new(Code::ServiceFailed, "its node did not start")
            .cause(if lines.is_empty() { otherwise } else { lines.join("\n") })
            .fix(advice_after_failed_start(directory, &lines))
    };
    // An earlier agent may have ended between writing the files and this.
    if property(&record.unit, "NeedDaemonReload")? != "no" {
        systemctl(&["daemon-reload"])?;
    }
    // A service that has failed may be waiting for its next start.
    stop_unit(record)?;
    // Earlier starts count against the start limit of a unit. This fails if systemd has not loaded the unit.
    let _ = systemctl(&["reset-failed", "--", &record.unit]);
    systemctl(&["start", "--", &record.unit]).map_err(|failure| not_started(failure.cause.unwrap_or(failure.what)))?;
    // That has waited for the units that this one needs, such as the network.
    let began = Instant::now();
    while trust::node_process(directory).is_none() {
        if !is_active(record) {
            // The journal gets the last lines a moment later.
            let _ = output_of(Command::new("journalctl").arg("--sync"), &[]);
            return Err(not_started("its service has ended".to_owned()));
        }
        if began.elapsed() > process::start_timeout(directory) {
            return Err(not_started("it did not open its data in time".to_owned()));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    bound.iter().try_for_each(|unit| systemctl(&["start", "--no-block", "--", unit]).map(drop))
}

/// `lines` has the error of the node.
fn advice_after_failed_start(directory: &Path, lines: &[&str]) -> Advice {
    let up = raftctl("cluster up").with_cluster_file();
    let outdated = format!("error[{}]", Code::OutdatedCopy);
    let first_step = if lines.iter().any(|line| line.starts_with(&outdated)) {
        // `cluster up` alone would only start this node again.
        format!(
            "keep its data, which may have writes that no other node has\n\
             if no other copy of it runs, and the others accept writes, rename {} on that host\nthen replace it: ",
            quoted_path(directory)
        )
    } else {
        "fix the cause on that host, and try again\nif its data is damaged, and the others accept writes, replace it: "
            .to_owned()
    };
    (first_step, up, "\nfor other causes: ", raftctl("explain").with(Code::ServiceFailed)).into()
}

/// The active units that systemd stops with this one: those with `BindsTo=`, and all that need these in turn.
pub(super) fn running_bound(record: &HostRecord) -> Vec<String> {
    let (mut found, mut open) = (Vec::new(), vec![(record.unit.clone(), &["BoundBy"][..])]);
    while let Some((unit, names)) = open.pop() {
        for other in related(&unit, names) {
            if other != record.unit && !found.contains(&other) && is_running(&other) {
                found.push(other.clone());
                open.push((other, &["BoundBy", "RequiredBy", "ConsistsOf", "RequisiteOf", "PropagatesStopTo"]));
            }
        }
    }
    found
}

/// Stops only this unit. A plain `stop` also stops the units that require it, and no `start` brings them back.
fn stop_unit(record: &HostRecord) -> Result<(), Failure> {
    if exists(record)? {
        systemctl(&["stop", "--job-mode=ignore-requirements", "--", &record.unit])?;
    }
    Ok(())
}

/// The units that depend on this one, except the target that starts it at boot.
pub(super) fn dependents(record: &HostRecord) -> Vec<String> {
    let mut units = related(&record.unit, &["RequiredBy", "WantedBy", "BoundBy"]);
    units.retain(|unit| unit.contains('.') && unit != "multi-user.target");
    units
}

/// The active units that may start this one again: services that depend on it, and their timers and sockets.
pub(super) fn running_dependents(record: &HostRecord) -> Vec<String> {
    let mut units = dependents(record);
    units.retain(|unit| unit.ends_with(".service"));
    units.extend(related(&record.unit, &["UpheldBy"]));
    let started = units.iter().chain([&record.unit]);
    let triggers: Vec<String> = started.flat_map(|unit| related(unit, &["TriggeredBy"])).collect();
    units.extend(triggers);
    units.sort();
    units.dedup();
    units.retain(|unit| is_running(unit));
    units
}

pub(super) fn stop(record: &HostRecord) -> Result<(), Failure> {
    stop_unit(record)?;
    // A user may have started the node in a shell.
    if let Some(run) = trust::node_process(&record.data_dir) {
        for signal in [Signal::TERM, Signal::KILL] {
            // A paused process handles the signal once it continues. After an error, the lock shows whether it runs.
            let _ = process::signal(&run, signal).and_then(|()| process::signal(&run, Signal::CONT));
            if process::wait_for_exit(&run, process::STOP_TIMEOUT) {
                break;
            }
        }
    }
    match process::is_held(&record.data_dir) {
        true => Err(Failure::new(Code::HostUnsuitable, "its node did not stop")
            .cause(format!("a process still has the lock of {}; `lslocks` shows which", record.data_dir.display()))),
        false => Ok(()),
    }
}

/// Removes the service. Without `purge`, a unit file that a user wrote is only renamed. One in another place is masked.
pub(super) fn uninstall(record: &HostRecord, purge: bool) -> Result<(), Failure> {
    stop(record)?;
    if exists(record)? {
        systemctl(&["disable", "--", &record.unit])?;
    }
    remove_file(&drop_in(&record.unit))?;
    let file = unit_file(record);
    // A masked unit was not disabled, and would start again without its mask.
    let is_masked = is_masked(record);
    if !(record.is_foreign_unit && is_masked) {
        if record.is_foreign_unit && !purge && file.exists() {
            let mut kept = file.with_extension("service.removed");
            // An earlier unit of this name stays, too.
            while kept.symlink_metadata().is_ok() {
                kept.as_mut_os_string().push("~");
            }
            fs::rename(&file, kept).map_err(failed_at("rename", &file))?;
        }
        remove_file(&file)?;
    }

    systemctl(&["daemon-reload"])?;
    // A template, or the file of a package, stays. A dependent service would start its old command.
    // A successor needs the usual name, and replaces such a unit.
    let is_usual = record.unit == unit_name(&record.cluster, &record.node);
    if record.is_foreign_unit && !is_masked && !is_usual && property(&record.unit, "FragmentPath")?.starts_with('/') {
        systemctl(&["mask", "--", &record.unit])?;
    }
    // Only a unit that has failed is still known.
    let _ = systemctl(&["reset-failed", "--", &record.unit]);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_targets_of_a_unit_are_found() {
        let text = "#WantedBy=a.target\nWantedBy = b.service cloud-init.target\nWantedBy=multi-user.target\n";
        assert_eq!(other_targets(text).collect::<Vec<_>>(), ["cloud-init.target"]);
    }

    #[test]
    fn any_edit_makes_a_unit_the_users() {
        let own = with_checksum("[Unit]\n[Service]\n");
        assert!(is_own(own.as_bytes()));
        for edited in [format!("{own}Nice=1\n"), format!("{HEADER}[Unit]\n[Service]\n"), own.replace(HEADER, "")] {
            assert!(!is_own(edited.as_bytes()), "{edited}");
        }
    }
}
