//! Other tools take their target from a file in the current directory, or from variables. This keeps their commands from
//! running on another cluster than the one that the user means.

use std::path::{Path, PathBuf};

use raftctl_cluster::applied::kept_options;
use raftctl_cluster::make::read_record;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::record::belongs_to_other_file;
use raftctl_cluster::spec::{self, Source};
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};

use crate::Context;
use crate::base::arguments::Environment;
use crate::entry::habits::{command_places, refusal_of};
use crate::local::clusters::file_of;
use crate::targets::joined::is_managed;
use crate::targets::{saved_contexts, selection};
use crate::text::typed_line::TypedLine;

/// The file that `config init` writes, and that commands of docker compose use.
const FILE: &str = "raftctl.yaml";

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
            .fix(format!("mv {OTHER} {FILE}")));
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

/// The name of the cluster in a file.
///
/// # Errors
/// The file is missing or invalid.
fn cluster_in(file: &str) -> Result<String, Failure> {
    Ok(read(file)?.cluster)
}

pub fn read(file: &str) -> Result<spec::Spec, Failure> {
    spec::read(&Source::File(file.into()), None, &[]).map_err(|error| Failure::from(&error))
}

/// Refuses to delete a cluster that the user has not named, if it belongs to another file than that in the current directory.
pub fn refuse_other_project(context: &Context, chosen: &selection::LocalCluster) -> Result<(), Failure> {
    let (name, own) = (&chosen.name, Path::new(FILE));
    if selection::is_named(context) || !own.is_file() {
        return Ok(());
    }
    let Some(known) = file_of(chosen).filter(|known| belongs_to_other_file(name, known, own)) else { return Ok(()) };
    let insist = same_command().with("--cluster", name);
    Err(not_deleted(name, &known, own)
        .fix((raftctl("cluster ls"), " lists the clusters"))
        .or_try((format!("to delete {name} all the same: "), insist)))
}

/// The error for the deletion of a cluster that belongs to the `known` file.
pub fn not_deleted(name: &str, known: &Path, given: &Path) -> Failure {
    Failure::new(Code::OtherFile, format!("{name} was not deleted")).cause(format!(
        "{name} belongs to {}, not to {}",
        known.display(),
        given.display()
    ))
}

/// The file in the current directory, if no cluster exists or is selected. A file with hosts, a backup or a witness may
/// describe production, so the user has to name it.
///
/// # Errors
/// The file is invalid.
pub fn file_of_first_cluster(context: &Context, home: &Path) -> Result<Option<PathBuf>, Failure> {
    let is_selected = || selection::is_named(context) || selection::is_only_remote(context);
    if !Path::new(FILE).is_file()
        || is_selected()
        || selection::used(&context.environment)?.is_some()
        || !selection::permanent_clusters(home)?.is_empty()
    {
        return Ok(None);
    }
    let spec = read(FILE)?;
    if spec.has_hosts() || spec.common.backup.to.is_some() || spec.witness.is_some() {
        return Ok(None);
    }
    context.printer.note(format_args!("using ./{FILE}"));
    Ok(Some(FILE.into()))
}

/// Says so if `cluster up`, `diff` or `down` has chosen this cluster by itself, and does not use the file in the current
/// directory.
pub fn note_unused_file(context: &Context, chosen: &str, command: &'static str) {
    if selection::is_named(context) || !Path::new(FILE).exists() {
        return;
    }
    let has_file = || file_of(&selection::find(&selection::home(&context.environment).ok()?, chosen)?);
    let line = match (cluster_in(FILE), command) {
        (Ok(name), _) if name == chosen && (command == "cluster down" || has_file().is_some()) => return,
        (Ok(_), "cluster diff") => raftctl(command).with(FILE),
        (Ok(name), "cluster down") => raftctl(command).with(name),
        (Ok(name), _) => {
            let options = selection::home(&context.environment).map(|home| kept_options(&home.join(name), None));
            raftctl(command).with(format_args!("-d {FILE}")).with(options.unwrap_or_default())
        }
        (Err(_), _) => raftctl("config check").with(FILE),
    };
    context.printer.next_step((format!("this is about {chosen}, and ./{FILE} is not used; for that file: "), line));
}
