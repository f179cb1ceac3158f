//! The text of a systemd unit for one node.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use raftctl_cluster::spec::is_name;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::{self, NodeFile, ProgramCommand};
use raftctl_witness::WitnessAddress;

/// The text of a unit, with placeholders.
pub const TEMPLATE: &str = include_str!("node.service");

/// Warnings about the places of the node's directory and of its program.
pub fn warnings(directory: &Path) -> Vec<String> {
    let program = layout::program(directory).ok().flatten();
    let named = program.as_ref().filter(|program| !program.is_linked);
    let missing = named.and_then(|program| missing_on_path(&program.command));
    let missing = missing.map(|name| {
        format!(
            "`{name}` is not on the PATH of this command, so the service will not find it; with sudo, add: env PATH=\"$PATH\""
        )
    });
    let temporary = std::fs::canonicalize(directory).ok().filter(|directory| is_temporary(directory));
    let temporary = temporary.map(|directory| {
        format!("{} is in a directory that the system cleans up, so the node will lose its data", directory.display())
    });
    temporary.into_iter().chain(missing).collect()
}

/// The first word of a command, if it is a plain name that no directory on the PATH has.
fn missing_on_path(command: &str) -> Option<&str> {
    let name = command.split_whitespace().next()?;
    let is_plain = name.chars().all(|one| one.is_alphanumeric() || "-_.+".contains(one));
    (is_plain && directory_of(name).is_none()).then_some(name)
}

/// The first directory on the PATH that has this program.
fn directory_of(name: &str) -> Option<PathBuf> {
    search_path().into_iter().find(|directory| directory.join(name).is_file())
}

/// The directories in which this command's shell looks for programs.
fn search_path() -> Vec<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).filter(|directory| directory.is_absolute()).collect()
}

/// The line that lets a service find programs as the shell in which the unit is made. Otherwise, it would not find those
/// of version managers such as nvm, or would find another version. Empty without a PATH.
pub fn path_line() -> Result<String, Failure> {
    let Some(path) = std::env::join_paths(search_path()).ok().filter(|path| !path.is_empty()) else {
        return Ok(String::new());
    };
    Ok(format!("Environment=\"PATH={}\"\n", escaped(Path::new(&path))?))
}

/// Checks the names in a `node.yaml`. The node's user can write that file, and root installs the unit: a line break in a
/// name would add that user's own settings to it.
pub fn check_names(node: &NodeFile) -> Result<(), String> {
    let invalid = [&node.cluster, &node.name].into_iter().find(|name| !is_name(name));
    invalid.map_or(Ok(()), |name| Err(format!("{name:?} is not a valid name")))
}

/// The unit for the node in `directory`. `owner`: the ids of its user and group.
pub fn text(
    node: &NodeFile,
    binary: &Path,
    directory: &Path,
    owner: (u32, u32),
    user_program: Option<&ProgramCommand>,
    witnesses: &[WitnessAddress],
) -> Result<String, Failure> {
    check_names(node).map_err(|cause| {
        let what = format!("cannot use {}", layout::node_file(directory).display());
        Failure::new(Code::InvalidName, what).cause(cause).fix("put the original name back into that file")
    })?;
    let places: BTreeSet<&Path> = witnesses.iter().filter_map(WitnessAddress::writable_place).collect();
    let mut of_witness = witnesses.iter().flat_map(|witness| witness.files()).chain(places.iter().copied());
    // A private /tmp would hide the files of the node, of its program and of its witness.
    let is_hidden = is_temporary(directory) || is_temporary(binary) || user_program.is_some_and(needs_temporary_files);
    let private_tmp = if is_hidden || of_witness.any(is_temporary) { "no" } else { "yes" };
    // The user's program is part of the service, and its language may compile it while it runs, as Node.js does.
    let memory = if user_program.is_some() { "" } else { "MemoryDenyWriteExecute=yes\n" };
    let path = if user_program.is_some() { path_line()? } else { String::new() };
    let program_place = user_program.map(|program| quoted(&program.directory)).transpose()?;
    let program_place = program_place.map_or(String::new(), |place| format!(" {place}"));
    // The template has the usual places of shares. Naming a share itself may delay the start while its server is
    // down. The dash allows the path to be missing.
    let unusual = places.iter().filter(|place| !place.starts_with("/mnt") && !place.starts_with("/media"));
    let listed = unusual.map(|place| escaped(place).map(|place| format!(" \"-{place}\"")));
    let witness_place = listed.collect::<Result<String, _>>()?;
    let (command, place) = (command(binary, directory)?, quoted(directory)?);
    let (NodeFile { cluster, name, .. }, (user, group)) = (node, owner);
    Ok(format!(
        include_str!("node.service"),
        cluster = cluster,
        command = command,
        group = group,
        memory = memory,
        name = name,
        path = path,
        place = place,
        private_tmp = private_tmp,
        program_place = program_place,
        user = user,
        witness_place = witness_place,
    ))
}

/// The value of `ExecStart=` that runs the node in `directory`.
pub fn command(binary: &Path, directory: &Path) -> Result<String, Failure> {
    // Systemd replaces variables only in the arguments of a command.
    Ok(format!("{} node --data-dir {}", program(binary)?, quoted(directory)?.replace('$', "$$")))
}

/// Whether the program, its directory or the language that runs it is in a temporary directory.
fn needs_temporary_files(program: &ProgramCommand) -> bool {
    let directory = std::fs::canonicalize(&program.directory);
    let names_one = program.command.split(|one: char| one.is_whitespace() || "'\"=:".contains(one));
    let mut named = names_one.map(Path::new).filter(|path| path.is_absolute());
    let language = program.command.split_whitespace().next().and_then(directory_of);
    is_temporary(directory.as_deref().unwrap_or(&program.directory))
        || named.any(is_temporary)
        || language.is_some_and(|directory| is_temporary(&directory))
}

/// Whether the system deletes old files there, and a service may have its own private directory.
pub fn is_temporary(path: &Path) -> bool {
    path.starts_with("/tmp") || path.starts_with("/var/tmp")
}

/// A path in the form of a unit file: an unescaped `%` would be replaced, and a space would end the path.
pub fn quoted(path: &Path) -> Result<String, Failure> {
    let escaped = escaped(path)?;
    Ok(if escaped.contains([' ', '\'', '"', ';', '\\']) { format!("\"{escaped}\"") } else { escaped })
}

/// The program of a unit. Systemd accepts no path with quotes in it, not even an escaped one.
pub fn program(path: &Path) -> Result<String, Failure> {
    if path.to_string_lossy().contains(['"', '\'', '\\']) {
        return Err(Failure::new(
            Code::Usage,
            format!("cannot use {} as the executable of a systemd unit", path.display()),
        )
        .cause("systemd does not allow quotes and backslashes there")
        .fix("install raftctl at a path without them"));
    }
    quoted(path)
}

/// `quoted` for a text within double quotes.
pub fn escaped(path: &Path) -> Result<String, Failure> {
    let text = path.to_str().filter(|text| !text.contains(char::is_control)).ok_or_else(|| {
        Failure::new(Code::Usage, format!("{} cannot be used in a systemd unit", path.display()))
            .fix("use a path without special characters")
    })?;
    Ok(text.replace('\\', "\\\\").replace('"', "\\\"").replace('%', "%%"))
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, NodeId};
    use raftctl_storage::layout::{ProgramCommand, StorageSection};

    use super::*;

    fn node() -> NodeFile {
        NodeFile {
            cluster: "demo".to_owned(),
            cluster_id: ClusterId(7),
            id: NodeId(1),
            name: "n1".to_owned(),
            listen: "127.0.0.1:7101".to_owned(),
            advertise: "127.0.0.1:7101".to_owned(),
            http: None,
            etcd: None,
            peers: Default::default(),
            storage: StorageSection::default(),
        }
    }

    #[test]
    fn a_node_below_tmp_can_be_seen_by_its_own_service() {
        let binary = Path::new("/usr/bin/raftctl");
        let of = |directory: &str, program: Option<&ProgramCommand>| {
            text(&node(), binary, Path::new(directory), (1, 1), program, &[]).unwrap()
        };
        assert!(of("/srv/n1", None).contains("PrivateTmp=yes"));
        assert!(of("/tmp/n1", None).contains("PrivateTmp=no") && of("/var/tmp/n1", None).contains("PrivateTmp=no"));
        let program = |command: &str, directory: &str| ProgramCommand::new(command, Path::new(directory));
        assert!(of("/srv/n1", Some(&program("./bank", "/srv"))).contains("PrivateTmp=yes"));
        for hidden in [program("./bank", "/tmp/work"), program("python3 '/var/tmp/bank.py'", "/srv")] {
            assert!(of("/srv/n1", Some(&hidden)).contains("PrivateTmp=no"), "{hidden:?}");
        }
        assert!(warnings(Path::new("/")).is_empty() && warnings(Path::new("/tmp"))[0].contains("lose"));
    }

    #[test]
    fn a_service_may_write_to_its_witness_and_does_not_wait_for_it() {
        let of = |witness: Option<&str>| {
            let witness: Option<WitnessAddress> = witness.map(|address| address.parse().unwrap());
            text(&node(), Path::new("/usr/bin/raftctl"), Path::new("/srv/n1"), (1, 1), None, witness.as_slice())
                .unwrap()
        };
        assert!(of(None).contains("\nReadWritePaths=-/mnt -/media\n"), "a witness may be set later");
        assert_eq!(of(Some("/mnt/share/raft")), of(None));
        let elsewhere = of(Some("/srv/100% nas/raft"));
        assert!(elsewhere.contains(" -/media \"-/srv/100%% nas\"\n"), "{elsewhere}");
        assert!(elsewhere.contains("\nRequiresMountsFor=/srv/n1\n") && elsewhere.contains("PrivateTmp=yes"));
        for hidden in ["/tmp/witness", "etcd://127.0.0.1:9/key?credentials=/tmp/login"] {
            assert!(of(Some(hidden)).contains("PrivateTmp=no"), "{hidden}");
        }
    }

    #[test]
    fn a_service_finds_programs_as_this_shell_and_outlives_them() {
        let content = |program: Option<&ProgramCommand>| {
            text(&node(), Path::new("/usr/bin/raftctl"), Path::new("/srv/n1"), (1, 1), program, &[]).unwrap()
        };
        let found = content(Some(&ProgramCommand::new("sh bank.sh", Path::new("/srv"))));
        let path = std::env::var("PATH").unwrap();
        let first = path.split(':').find(|directory| directory.starts_with('/')).unwrap();
        let line = found.lines().find(|line| line.starts_with("Environment=\"PATH=")).unwrap();
        assert!(line.contains(first), "{line}");
        assert!(found.contains("\nRequiresMountsFor=/srv/n1 /srv\n"), "{found}");
        assert!(found.contains("\nOOMPolicy=continue\n") && !content(None).contains("PATH="));
        assert_eq!(
            ["sh bank.sh", "./bank", "no-such-language bank"].map(missing_on_path),
            [None, None, Some("no-such-language")]
        );
    }
}
