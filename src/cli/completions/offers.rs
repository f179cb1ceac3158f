//! Adds values for completion to arguments without a fixed list. Which values an argument gets depends on the `Offer`
//! in its definition, or on the name of its value in the help, such as `SIGNAL`.

use std::collections::BTreeSet;
use std::ffi::OsStr;

use clap::Arg;
use clap_complete::CompletionCandidate;
use clap_complete::engine::{ArgValueCandidates, ArgValueCompleter, PathCompleter, ValueCompleter as _};
use raftctl_cli_shared::base::arguments::CONSISTENCIES;
use raftctl_cli_shared::base::facts::Offer;
use raftctl_cli_shared::connection::candidates;
use raftctl_cli_shared::text::catalogue;
use raftctl_cluster::spec;
use serde_json::Value;

use crate::help;

/// Maximum number of programs that are offered.
const PROGRAMS_MAX: usize = 1_000;

const SIGNALS: &[&str] = &["KILL", "TERM", "INT", "QUIT", "HUP", "ABRT", "SEGV", "STOP", "CONT"];

/// The whole command line, prepared for the completion engine.
pub(super) fn command() -> clap::Command {
    with_offers(help::command())
}

fn with_offers(command: clap::Command) -> clap::Command {
    command.mut_args(with_offer).mut_subcommands(with_offers)
}

fn with_offer(argument: Arg) -> Arg {
    let candidates = |candidates: fn() -> Vec<CompletionCandidate>| ArgValueCandidates::new(candidates);
    match argument.get::<Offer>().copied() {
        Some(Offer::Nodes) => return argument.add(candidates(candidates::node_names)),
        Some(Offer::Keys) => return argument.add(ArgValueCompleter::new(candidates::keys)),
        Some(Offer::Contexts) => return argument.add(candidates(candidates::context_names)),
        Some(Offer::Clusters) => return argument.add(candidates(candidates::selectable_names)),
        Some(Offer::ClustersAndFiles) => return argument.add(ArgValueCompleter::new(clusters_and_files)),
        None => {}
    }
    let name = argument.get_value_names().and_then(|names| names.first()).map(ToString::to_string);
    let words = |words: &'static [&'static str]| {
        ArgValueCandidates::new(move || words.iter().map(CompletionCandidate::new).collect())
    };
    match (name.as_deref().unwrap_or_default(), argument.get_long()) {
        (_, Some("consistency")) => argument.add(words(CONSISTENCIES)),
        ("SIGNAL", _) => argument.add(words(SIGNALS)),
        ("KEY=VALUE", _) => argument.add(ArgValueCompleter::new(settings)),
        ("TOKEN", None) => argument.add(ArgValueCompleter::new(files_after_at_sign)),
        ("CODE", None) => argument.add(ArgValueCandidates::new(codes)),
        ("NODE|PATH" | "NODE|DIR", _) => argument.add(ArgValueCompleter::new(nodes_and_paths)),
        ("KEY" | "PREFIX", Some(_)) => argument.add(ArgValueCompleter::new(candidates::keys)),
        _ => argument,
    }
}

/// Programs and files for the last word, if it belongs to a command of the user, as in `raftctl lock NAME -- CMD`. None
/// if it does not.
pub(super) fn for_command_of_user(command: &clap::Command, words: &[String]) -> Option<Vec<CompletionCandidate>> {
    let (last, before) = words.split_last()?;
    let dashes = before.iter().position(|word| word == "--")?;
    let own = before[..dashes].iter().fold(command, |found, word| found.find_subcommand(word).unwrap_or(found));
    if !own.get_arguments().any(Arg::is_last_set) {
        return None;
    }
    let mut found = PathCompleter::any().complete(last.as_ref());
    let is_program = dashes + 1 == before.len() && !last.is_empty() && !last.contains('/');
    if is_program {
        found.extend(programs(last).into_iter().map(CompletionCandidate::new));
    }
    Some(found)
}

/// Names of programs on the path that begin with `typed`.
fn programs(typed: &str) -> BTreeSet<String> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).filter_map(|folder| folder.read_dir().ok());
    let names = folders.flatten().flatten().filter_map(|file| file.file_name().into_string().ok());
    names.filter(|name| name.starts_with(typed)).take(PROGRAMS_MAX).collect()
}

/// What `raftctl explain` finds out from the nodes, and error codes and rules, each with its title.
fn codes() -> Vec<CompletionCandidate> {
    let questions =
        [("leader", "Why the leader changed"), ("term", "Who led a term"), ("vote", "Who voted for a node")];
    let questions = questions.into_iter().map(|(word, title)| (word, title.to_owned()));
    questions
        .chain(catalogue::codes())
        .map(|(code, title)| CompletionCandidate::new(code).help(Some(title.into())))
        .collect()
}

/// Names of nodes in the selected cluster, and paths. A path without `/` and `.` is left out: commands would take it
/// for the name of a node.
fn nodes_and_paths(current: &OsStr) -> Vec<CompletionCandidate> {
    let typed = current.to_string_lossy();
    let nodes = candidates::names_of_nodes().into_iter().filter(|name| name.starts_with(&*typed));
    let is_path = |path: &CompletionCandidate| path.get_value().to_string_lossy().contains(['/', '.']);
    nodes
        .map(CompletionCandidate::new)
        .chain(PathCompleter::any().complete(current).into_iter().filter(is_path))
        .collect()
}

fn clusters_and_files(current: &OsStr) -> Vec<CompletionCandidate> {
    let mut found = candidates::selectable_names();
    found.retain(|name| name.get_value().as_encoded_bytes().starts_with(current.as_encoded_bytes()));
    // Directories would bury the names, so files are offered only for a word that has begun.
    if !current.is_empty() {
        let is_yaml = |path: &std::path::Path| path.extension().is_some_and(|end| end == "yaml" || end == "yml");
        found.extend(PathCompleter::any().filter(is_yaml).complete(current));
    }
    found
}

/// Files for a word such as `@/run/secrets/token`.
fn files_after_at_sign(current: &OsStr) -> Vec<CompletionCandidate> {
    let Some(path) = current.to_str().and_then(|word| word.strip_prefix('@')) else { return Vec::new() };
    PathCompleter::file().complete(path.as_ref()).into_iter().map(|file| file.add_prefix("@")).collect()
}

/// `raft.pre_vote=`, followed by the values that the schema of cluster files has for that key.
fn settings(current: &OsStr) -> Vec<CompletionCandidate> {
    let schema = spec::schema();
    let all = &schema["properties"];
    let typed = current.to_string_lossy();
    let Some((key, _)) = typed.split_once('=') else {
        let in_section = ["raft", "storage", "limits"].into_iter().flat_map(|section| {
            let keys = all[section]["properties"].as_object().into_iter().flatten();
            keys.map(move |(key, about)| (format!("{section}.{key}="), about))
        });
        let services = ["http", "etcd"].map(|key| (format!("{key}="), &all[key]));
        let keys = in_section.chain(services).filter(|(key, _)| key.starts_with(&*typed));
        let help = |about: &Value| about["description"].as_str().map(|text| text.to_owned().into());
        return keys.map(|(key, about)| CompletionCandidate::new(key).help(help(about))).collect();
    };
    let about = key.split('.').fold(&schema, |at, part| &at["properties"][part]);
    // The schema allows the value itself, or else text with a variable.
    let form = about["anyOf"].get(0).unwrap_or(about);
    let values = match (form["enum"].as_array(), form["type"].as_str()) {
        (Some(values), _) => values.clone(),
        (None, Some("boolean")) => vec![true.into(), false.into()],
        _ => about.get("default").cloned().into_iter().collect(),
    };
    let texts = values.iter().map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
    texts
        .map(|text| format!("{key}={text}"))
        .filter(|one| one.starts_with(&*typed))
        .map(CompletionCandidate::new)
        .collect()
}

#[cfg(test)]
mod tests {
    use raftctl_cluster::process;

    use super::*;

    fn values(candidates: Vec<CompletionCandidate>) -> Vec<String> {
        candidates.iter().map(|one| one.get_value().to_string_lossy().into_owned()).collect()
    }

    #[test]
    fn behind_two_dashes_stand_programs_and_files() {
        let folder = tempfile::tempdir().expect("there is room");
        std::fs::write(folder.path().join("nightly.conf"), "").expect("there is room");
        let (file, command) = (folder.path().join("nig").display().to_string(), command());
        let offered = |line: &[&str]| {
            let words: Vec<String> = line.iter().map(|word| (*word).to_owned()).collect();
            for_command_of_user(&command, &words).map(values)
        };
        let expected = vec![folder.path().join("nightly.conf").display().to_string()];
        let commands = [&["lock", "backup"][..], &["cluster", "run"], &["judge"], &["program", "check"]];
        for before in commands {
            let line = |rest: &[&str]| offered(&[&["raftctl"], before, &["--"], rest].concat());
            assert_eq!(line(&["cat", &file]), Some(expected.clone()), "{before:?}");
            assert!(line(&["sh"]).is_some_and(|programs| programs.contains(&"sh".to_owned())), "{before:?}");
        }
        assert_eq!(offered(&["raftctl", "get", "--", "a"]), None, "a key");
        assert_eq!(offered(&["raftctl", "lock", "--"]), None, "an option");
    }

    #[test]
    fn offered_words_are_accepted() {
        assert!(SIGNALS.iter().all(|name| process::signal_named(name).is_some()));
        assert!(CONSISTENCIES.iter().all(|word| raftctl_cli_shared::base::arguments::consistency(word).is_ok()));
        let keys = values(settings("".as_ref()));
        assert!(keys.len() > 10 && keys.contains(&"http=".to_owned()), "{keys:?}");
        let source = spec::Source::Size { cluster: "demo".to_owned(), nodes: 1 };
        for option in keys
            .iter()
            .filter(|key| !["http=", "etcd="].contains(&key.as_str()))
            .flat_map(|key| values(settings(key.as_ref())))
        {
            // `raft.lease_reads=true` is valid only with `raft.pre_vote` and `raft.check_quorum`.
            assert!(
                option.ends_with("true") || spec::read(&source, None, std::slice::from_ref(&option)).is_ok(),
                "{option}"
            );
        }
        assert_eq!(values(settings("storage.sync=n".as_ref())), ["storage.sync=none"]);
        assert!(["R47", "leader"].iter().all(|word| values(codes()).iter().any(|code| code == word)));
    }
}
