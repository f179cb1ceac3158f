//! Other tools take their target from a file in the current directory, or from variables. This keeps their commands from
//! running on another cluster than the one that the user means.

use std::path::{Path, PathBuf};

use raftctl_cli_shared::base::arguments::Environment;
use raftctl_cli_shared::local::clusters::file_of;
use raftctl_cli_shared::local::project_file::{FILE, cluster_in, read};
use raftctl_cli_shared::targets::joined::is_managed;
use raftctl_cli_shared::targets::{saved_contexts, selection};
use raftctl_cli_shared::text::typed_line::TypedLine;
use raftctl_cluster::make::read_record;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{raftctl, shell};
use raftctl_diagnostic::{Code, Failure};

use crate::habits::{command_places, refusal_of};

const COMPOSE_COMMANDS: &[&str] =
    &["up", "down", "ps", "logs", "start", "stop", "restart", "unpause", "pause", "kill", "scale", "rm"];

/// Commands and options that show that a line is one of etcdctl.
const ETCDCTL_COMMANDS: &[&str] = &["del", "endpoint"];
const ETCDCTL_OPTIONS: &[&str] =
    &["--prefix", "--rev", "--write-out", "--print-value-only", "--count-only", "--prev-kv"];

/// Variables with which etcdctl chooses its server or its user.
const ETCDCTL_VARIABLES: &[&str] =
    &["ETCDCTL_ENDPOINTS", "ETCDCTL_DISCOVERY_SRV", "ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY", "ETCDCTL_USER"];

/// The translation `own` of the line `typed`, for the cluster that the other tool would use.
///
/// # Errors
/// That cluster is unknown.
pub fn aimed(typed: &TypedLine, own: TypedLine, environment: &Environment) -> Result<TypedLine, Failure> {
    let compose = compose_command(typed);
    refuse_other_file(typed, environment)?;
    if own.has(&["--cluster", "--endpoint", "--name"]) {
        // For docker compose, the name of the project replaces only the name in the file.
        let uses_file = compose.as_deref() == Some("up") && typed.has(&["--project-name", "-p", "--name"]);
        return Ok(with_file(&own).filter(|_| uses_file).unwrap_or(own));
    }
    let foreign = command_places(typed).1.map_or("", |at| typed.0[at].as_str());
    let is_etcdctl = ETCDCTL_COMMANDS.contains(&foreign)
        || typed.has(ETCDCTL_OPTIONS)
        || typed.options().iter().any(|word| word.starts_with("-w"));
    let is_set = |name: &&&str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    if let Some(variable) = ETCDCTL_VARIABLES.iter().find(is_set).filter(|_| is_etcdctl) {
        return Err(Failure::new(Code::Usage, format!("this is a line of etcdctl, and {variable} is set"))
            .cause("raftctl does not read that variable, so it might use another cluster than etcdctl")
            .fix(format!("for the server of etcdctl, use etcdctl; for the cluster that raftctl has selected: {own}")));
    }
    let Some(command) = compose.filter(|_| !is_named_by(environment)) else { return Ok(own) };
    if ["up", "down"].contains(&command.as_str()) && own.has(&["--all"]) {
        return Ok(own);
    }
    if command == "up" {
        if own.has(&["--nodes"]) {
            let name = cluster_in(FILE)?;
            return Err(Failure::new(Code::Usage, format!("--nodes cannot be used with ./{FILE}"))
                .cause(format!("`up` uses that file, which sets the nodes of {name}"))
                .fix("edit `nodes` in the file; for another cluster, add --name NAME"));
        }
        if let Some(line) = with_file(&own) {
            // The user has not named this file, so it must be that of the cluster.
            if own.has(&["--fresh"]) && !own.has(&["--adopt"]) {
                cluster_of_file(FILE, environment)?;
            }
            return Ok(line);
        }
        // The line has an argument already. If that is no file, it may be a node, and the error says so.
        if own.0.iter().any(|word| word == "-" || Path::new(word).exists()) {
            return Ok(own);
        }
    }
    if let Some(word) = command_places(&own).1.map(|at| own.0[at].as_str()).filter(|_| command == "down") {
        // For docker compose, the word is a node of the file's cluster. Otherwise it names a cluster.
        let home = selection::home(environment)?;
        let of_file = cluster_in(FILE).and_then(|name| selection::named(&home, &name));
        if !of_file.is_ok_and(|cluster| selection::node_named(&cluster, word).is_ok()) {
            return Ok(own);
        }
    }
    Ok(own.for_cluster(&cluster_of_file(FILE, environment)?))
}

/// docker compose also reads a file that ends with `.yml`, or lies in a parent directory. Without this check, its
/// commands would use another cluster.
fn refuse_other_file(typed: &TypedLine, environment: &Environment) -> Result<(), Failure> {
    const OTHER: &str = "raftctl.yml";
    let (places, other) = command_places(typed);
    let is_compose = places.is_empty() && other.is_some_and(|at| COMPOSE_COMMANDS.contains(&typed.0[at].as_str()));
    let is_named = is_named_by(environment)
        || !typed.split_selection().1.is_empty()
        || typed.0.iter().any(|word| word.ends_with(".yml") || word.ends_with(".yaml"));
    if !is_compose || is_named || Path::new(FILE).exists() {
        return Ok(());
    }
    if Path::new(OTHER).exists() {
        return Err(Failure::new(Code::Usage, format!("commands of docker compose read ./{FILE}, not ./{OTHER}"))
            .fix(shell(format!("mv {OTHER} {FILE}"))));
    }
    let here = std::env::current_dir().unwrap_or_default();
    if let Some(project) = here.ancestors().find(|folder| folder.join(FILE).exists()) {
        return Err(Failure::new(
            Code::Usage,
            format!("commands of docker compose read {FILE} only in the current directory"),
        )
        .fix(format!("cd {}, or add --cluster NAME", quoted_path(project))));
    }
    Ok(())
}

/// The name of the cluster that belongs to a file.
///
/// # Errors
/// The file is invalid, or a cluster of that name belongs to another file.
pub fn cluster_of_file(own: &str, environment: &Environment) -> Result<String, Failure> {
    const BY_NAME: &str = "instead of a file, name the cluster with --cluster NAME";
    let (spec, home) = (read(own)?, selection::home(environment)?);
    let name = spec.cluster.clone();
    if let Some(saved) = saved_contexts::find(&saved_contexts::home(environment)?, &name)? {
        let hosts = saved.hosts()?;
        let is_listed =
            |host: &str| spec.nodes.iter().any(|node| node.host.as_ref().is_some_and(|own| own.destination == host));
        if let Some(other) = hosts.iter().find(|host| !is_listed(&host.destination)) {
            return Err(Failure::new(Code::OtherFile, format!("the cluster {name} was not started from {own}"))
                .cause(format!("it has a node on {}, which is not in that file", other.destination))
                .fix(BY_NAME));
        }
    }

    let not_from_file = |cause: String| {
        Failure::new(Code::OtherFile, format!("the cluster {name} was not started from {own}")).cause(cause).fix((
            format!("{BY_NAME}; `"),
            raftctl("cluster ls"),
            "` lists them",
        ))
    };
    let Some(cluster) = selection::find(&home, &name) else { return Ok(name) };
    let record = read_record(&cluster.directory).map_err(|error| {
        Failure::new(Code::Unreadable, format!("cannot read which file {name} belongs to")).because(&error).fix(BY_NAME)
    })?;
    let is_own = |file: &PathBuf| file.canonicalize().ok() == Path::new(own).canonicalize().ok();
    match record.and_then(|record| record.file) {
        Some(file) if is_own(&file) => Ok(name),
        Some(other) => Err(not_from_file(format!("it belongs to {}", other.display()))),
        None if spec.has_hosts() && !is_managed(&cluster) => {
            Err(not_from_file("it is local, and that file has hosts".to_owned()))
        }
        None => match selection::clusters(&home)?.iter().find(|other| file_of(other).as_ref().is_some_and(is_own)) {
            Some(other) => Err(not_from_file(format!("that file has started {}", other.name))),
            None => Ok(name),
        },
    }
}

/// A refused line with the cluster that docker compose would use for `typed`, so that the advice names it.
///
/// # Errors
/// That cluster is unknown.
pub fn for_advice(typed: &TypedLine, refused: TypedLine, environment: &Environment) -> Result<TypedLine, Failure> {
    let is_named = is_named_by(environment) || !typed.split_selection().1.is_empty() || typed.has(&["--name"]);
    // The word after `down` may name a cluster.
    let has_argument = command_places(typed)
        .1
        .is_some_and(|at| typed.0[at] == "down" && typed.0[at + 1..].iter().any(|word| !word.starts_with('-')));
    if is_named
        || has_argument
        || compose_command(typed).is_none_or(|command| command == "down" && typed.has(&["--all"]))
    {
        return Ok(refused);
    }
    Ok(refused.with(&["--cluster", &cluster_of_file(FILE, environment)?]))
}

/// The command of docker compose in the line, if the current directory has a file for it.
fn compose_command(typed: &TypedLine) -> Option<String> {
    let (line, _) = typed.split_selection();
    let (places, other) = command_places(&line);
    let command = &line.0[other.filter(|_| places.is_empty())?];
    (COMPOSE_COMMANDS.contains(&command.as_str()) && Path::new(FILE).exists()).then(|| command.clone())
}

/// `cluster up` with the file; none if the line has a file already, or describes a cluster without one.
fn with_file(up: &TypedLine) -> Option<TypedLine> {
    Some(up.clone().with(&[FILE])).filter(|line| refusal_of(line).is_none())
}

fn is_named_by(environment: &Environment) -> bool {
    environment.cluster.is_some()
}
