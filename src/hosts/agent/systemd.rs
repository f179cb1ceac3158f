//! Asks systemd about units, and reads their files as it does.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use raftctl_diagnostic::Failure;

use super::wire::output_of;

pub(super) const UNITS: &str = "/etc/systemd/system";

pub(super) fn systemctl(arguments: &[&str]) -> Result<String, Failure> {
    output_of(Command::new("systemctl").args(arguments), &[])
}

/// A property of a unit, or of the mount at a path.
pub(super) fn property(unit: &str, name: &str) -> Result<String, Failure> {
    Ok(systemctl(&["show", "--value", "-p", name, "--", unit])?.trim().to_owned())
}

/// The output of `systemctl show`.
#[derive(Default)]
pub(super) struct Properties(pub String);

impl Properties {
    /// Empty if the unit, or this version of systemd, lacks the property.
    pub(super) fn get(&self, name: &str) -> &str {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).unwrap_or_default()
    }
}

/// Several properties for the cost of one process.
pub(super) fn properties(unit: &str, names: &[&str]) -> Result<Properties, Failure> {
    systemctl(&["show", "-p", &names.join(","), "--", unit]).map(Properties)
}

/// The program in the command of a service, as its unit names it.
pub(super) fn program_of(unit: &str) -> Result<Option<PathBuf>, Failure> {
    let command = property(unit, "ExecStart")?;
    Ok(command.strip_prefix("{ path=").and_then(|rest| rest.split_once(" ; argv[]=")).map(|(path, _)| path.into()))
}

/// The units in these properties of a unit, such as `WantedBy`. A property that cannot be read has none.
pub(super) fn related(unit: &str, names: &[&str]) -> Vec<String> {
    let values = properties(unit, names).unwrap_or_default();
    names.iter().flat_map(|name| values.get(name).split_whitespace()).map(str::to_owned).collect()
}

/// The text of a unit or of its template, with its drop-in files; empty if systemd finds none.
pub(super) fn whole_text(unit: &str) -> String {
    systemctl(&["cat", "--", unit]).unwrap_or_default()
}

/// Whether systemd knows of a disk for this path that is not mounted.
pub(super) fn is_unmounted(path: &Path) -> bool {
    let mount = properties(&path.to_string_lossy(), &["LoadState", "ActiveState", "SourcePath"]).unwrap_or_default();
    // systemd remembers a mount that a user has made and removed by hand.
    let is_former = mount.get("SourcePath").ends_with("/mountinfo");
    mount.get("LoadState") == "loaded" && mount.get("ActiveState") != "active" && !is_former
}

/// Whether the service starts when the host boots.
pub(super) fn is_enabled(unit: &str) -> bool {
    // The exit code is also 0 for `static` and `enabled-runtime`. A template with enabled instances is `indirect`.
    let wanted = if unit.ends_with("@.service") { "indirect" } else { "enabled" };
    systemctl(&["is-enabled", "--", unit]).is_ok_and(|state| state.trim() == wanted)
}

/// Whether each boot reaches this unit through targets alone. A service that wants it may never start.
pub(super) fn is_reached_at_boot(unit: &str) -> bool {
    leads_to_boot_target(unit, related)
}

fn leads_to_boot_target(unit: &str, related: impl Fn(&str, &[&str]) -> Vec<String>) -> bool {
    let (mut found, mut next) = (vec![unit.to_owned()], 0);
    while let Some(unit) = found.get(next).cloned() {
        if ["multi-user.target", "default.target"].contains(&&*unit) {
            return true;
        }
        for target in related(&unit, &["WantedBy", "RequiredBy"]).into_iter().filter(|name| name.ends_with(".target")) {
            if !found.contains(&target) {
                found.push(target);
            }
        }
        next += 1;
    }
    related("default.target", &["Id"]).iter().any(|default| found.contains(default))
}

pub(super) fn is_running(unit: &str) -> bool {
    property(unit, "ActiveState").is_ok_and(|state| state.starts_with("activ"))
}

/// The values of `ExecStart=` in the text of a unit.
pub(super) fn commands_in(text: &str) -> Vec<String> {
    let command = |line: &str| {
        line.split_once('=').filter(|(key, _)| key.trim() == "ExecStart").map(|(_, value)| value.trim().to_owned())
    };
    // systemd also skips a comment between the lines of one value.
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim_start().starts_with(['#', ';'])).collect();
    lines.join("\n").replace("\\\n", " ").lines().filter_map(command).collect()
}

/// The names of the directories in which systemd looks for drop-in files of this unit, the most specific first.
fn drop_in_directories(unit: &str) -> Vec<String> {
    let prefixes = unit.rmatch_indices(['-', '@']).map(|(at, _)| format!("{}.service.d", &unit[..=at]));
    [format!("{unit}.d")].into_iter().chain(prefixes).chain(["service.d".to_owned()]).collect()
}

/// The drop-in files of a unit, in the order in which systemd reads them. Of those with one name, only the first counts.
pub(super) fn drop_ins(unit: &str) -> Vec<PathBuf> {
    let roots = [UNITS, "/run/systemd/system", "/usr/local/lib/systemd/system", "/lib/systemd/system"];
    let names = drop_in_directories(unit);
    let directories = roots.iter().flat_map(|root| names.iter().map(move |name| Path::new(root).join(name)));
    let files = directories.flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path());
    let mut files: Vec<PathBuf> = files.filter(|path| path.extension().is_some_and(|end| end == "conf")).collect();
    files.sort_by(|one, other| one.file_name().cmp(&other.file_name()));
    files.dedup_by(|one, other| one.file_name() == other.file_name());
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_counts_only_if_a_boot_reaches_it() {
        let property = |unit: &str, name: &str| match (unit, name) {
            ("default.target", "Id") => "graphical.target",
            ("cloud-init.target", "WantedBy") => "multi-user.target",
            ("desktop.target", "RequiredBy") => "graphical.target",
            ("apps.target", "WantedBy") => "apps.target app.service",
            ("app.service", "WantedBy") => "multi-user.target",
            _ => "",
        };
        let related = |unit: &str, names: &[&str]| {
            names.iter().flat_map(|name| property(unit, name).split_whitespace()).map(str::to_owned).collect()
        };
        let reached =
            ["cloud-init.target", "desktop.target", "apps.target"].map(|one| leads_to_boot_target(one, related));
        assert_eq!(reached, [true, true, false]);
    }

    #[test]
    fn commands_are_found_wherever_systemd_accepts_them() {
        assert_eq!(commands_in("ExecStartPre=/a\n# ExecStart=/b\n ExecStart = /c \\\nd\nExecStart=\n"), ["/c  d", ""]);
        assert_eq!(commands_in("ExecStart=/a \\\r\n# old \\\r\nnew"), ["/a  new"]);
        let expected = ["a-b@1.service.d", "a-b@.service.d", "a-.service.d", "service.d"];
        assert_eq!(drop_in_directories("a-b@1.service"), expected);
    }
}
