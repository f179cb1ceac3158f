//! Recovers the description from which an existing cluster was created, for commands without a file.

use std::path::PathBuf;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::local::clusters::read_record;
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cluster::applied;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::record::{ClusterRecord, node_names};
use raftctl_cluster::spec::{self, Source, Spec};
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout;

/// The description of a new cluster that replaces this one. It comes from the same file, or has as many nodes and the
/// same options, and is changed by `set`. None if the cluster was not created on this machine.
///
/// # Errors
/// The file is missing or invalid.
pub(super) fn description_for_new(
    cluster: &LocalCluster,
    set: &[String],
) -> Result<Option<(Spec, Option<PathBuf>)>, Failure> {
    // If the record cannot be read, the user can still replace the cluster.
    let Some(known) = read_record(&cluster.directory).ok().flatten() else { return Ok(None) };
    let count = known.names().len();
    let (mut spec, file) = match &known.file {
        Some(file) if !file.exists() => {
            let line = same_command().with("--nodes", count.to_string());
            return Err(Failure::new(Code::InvalidFile, format!("cannot use {}", file.display()))
                .cause(format!("{} was created from this file, which is missing", cluster.name))
                .fix(("restore it, specify another file, or use default settings: ", line)));
        }
        Some(_) => original_description(cluster, set)?,
        None if count == 0 => return Ok(None),
        // The new nodes have default names, even if the old ones had others.
        None => (of_size(cluster, &known, set)?, None),
    };
    if !set.iter().any(|one| one.starts_with("program=")) {
        keep_program_directory(&mut spec, cluster);
    }
    Ok(Some((spec, file)))
}

/// The unchanged description of a cluster without a file, if that is known.
pub(super) fn unchanged_description(cluster: &LocalCluster) -> Option<Spec> {
    let mut spec = applied::spec_without_file(cluster)?;
    keep_program_directory(&mut spec, cluster);
    Some(spec)
}

/// Keeps the directory in which the user's program runs: the one in which the user first gave its command.
fn keep_program_directory(spec: &mut Spec, cluster: &LocalCluster) {
    let nodes = selection::nodes(cluster).unwrap_or_default();
    let Some(known) = nodes.iter().find_map(|node| layout::program(&node.directory).ok()?) else { return };
    let programs = spec.nodes.iter_mut().filter_map(|node| node.own.program.as_mut());
    programs
        .filter(|program| program.command == known.command)
        .for_each(|program| program.directory.clone_from(&known.directory));
}

/// The description of this cluster, from its file or the options with which it was created, changed by `set`.
///
/// # Errors
/// The cluster has no file and its nodes have other names than the default ones, or the file is missing or invalid.
pub(super) fn original_description(cluster: &LocalCluster, set: &[String]) -> Result<(Spec, Option<PathBuf>), Failure> {
    let known = read_record(&cluster.directory)?;
    let file = known.as_ref().and_then(|known| known.file.clone());
    let spec = match (&file, &known) {
        (Some(file), _) if !file.exists() => {
            let adopt = raftctl("cluster up").with(format_args!("-d FILE --cluster {} --adopt", cluster.name));
            let adopt = adopt.with(applied::kept_options(&cluster.directory, None));
            return Err(Failure::new(Code::InvalidFile, format!("cannot use {}", file.display()))
                .cause(format!("{} was created from this file, which is missing", cluster.name))
                .fix(("restore it; or, if it has moved: ", adopt)));
        }
        (Some(file), _) => read(cluster, &Source::File(file.clone()), set)?,
        (None, Some(known)) if known.has_generated_names() => of_size(cluster, known, set)?,
        _ => {
            return Err(Failure::new(Code::InvalidFile, format!("{} has no cluster file", cluster.name))
                .cause("it was not created from one")
                .fix("specify a cluster file"));
        }
    };
    Ok((spec, file))
}

/// Says so if the file of a cluster that starts unchanged has other settings than those that were last applied.
pub(super) fn note_edited_file(context: &Context, cluster: &LocalCluster) {
    // `cluster up` itself reports a record that cannot be read.
    let Ok(Some(ClusterRecord { file: Some(file), facts, .. })) = read_record(&cluster.directory) else { return };
    let overrides = applied::overrides(&cluster.directory).ok().flatten();
    let with_overrides = read(cluster, &Source::File(file.clone()), overrides.as_deref().unwrap_or_default());
    let is_applied = |mut spec: Spec| {
        spec.name_counted_nodes(&node_names(&facts));
        spec.facts() == facts
    };
    if !file.exists() || with_overrides.is_ok_and(is_applied) {
        return;
    }
    let (path, name) = (quoted_path(&file), &cluster.name);
    let (purpose, line) = match overrides {
        Some(_) => ("to apply it", raftctl("cluster up").with("-d").with(applied::arguments(cluster, &file))),
        // The difference may come from an option, which applying the file would take back.
        None => ("to compare them", raftctl("cluster diff").with(format_args!("{path} --cluster {name}"))),
    };
    let what = format!("{path} differs from what was last applied to {name}, and is not applied now");
    context.printer.next_step((format!("{what}; {purpose}: "), line));
}

/// The description of a cluster without a file: the number of nodes and the options with which it was created.
fn of_size(cluster: &LocalCluster, known: &ClusterRecord, set: &[String]) -> Result<Spec, Failure> {
    let source = Source::Size { cluster: cluster.name.clone(), nodes: known.names().len() };
    read(cluster, &source, &[&known.options()[..], set].concat())
}

fn read(cluster: &LocalCluster, source: &Source, overrides: &[String]) -> Result<Spec, Failure> {
    spec::read_to_start(source, Some(&cluster.name), overrides).map_err(|error| Failure::from(&error))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use raftctl_cluster::make::{NewCluster, make};
    use raftctl_storage::layout::ProgramCommand;

    use super::*;

    #[test]
    fn a_new_cluster_has_the_settings_of_the_old_one_and_its_program_runs_in_the_same_directory() {
        let home = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "shop".to_owned(), directory: home.path().join("shop") };
        let text =
            "cluster: shop\nnodes: [{name: db1}, {name: db7}]\nlimits: {max_value_size: 2MiB}\nprogram: ./bank\n";
        let mut old = spec::parse("f.yaml", text, None, &[]).unwrap();
        let program = Some(Box::new(ProgramCommand::new("./bank", Path::new("/srv/bank"))));
        old.nodes.iter_mut().for_each(|node| node.own.program.clone_from(&program));
        make(&NewCluster::new(&cluster.directory, &old, 0)).unwrap();

        let (new, file) =
            description_for_new(&cluster, &["http=off".to_owned()]).unwrap().expect("its nodes are known");
        assert_eq!((new.nodes.len(), &new.settings, file), (2, &old.settings, None));
        assert!(new.nodes.iter().all(|node| node.own.program == program && node.own.http.is_none()), "{new:?}");
        let (moved, _) =
            description_for_new(&cluster, &["program=./bank".to_owned()]).unwrap().expect("its nodes are known");
        assert_ne!(moved.nodes[0].own.program, program, "the user has given it again, in another directory");
    }

    #[test]
    fn the_error_for_a_missing_file_shows_how_to_replace_the_cluster_without_it() {
        let home = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "shop".to_owned(), directory: home.path().join("shop") };
        let (file, text) = (home.path().join("shop.yaml"), "cluster: shop\nnodes: 2\n");
        fs::write(&file, text).unwrap();
        let old = spec::parse("shop.yaml", text, None, &[]).unwrap();
        make(&NewCluster { file: Some(&file), ..NewCluster::new(&cluster.directory, &old, 0) }).unwrap();
        assert_eq!(description_for_new(&cluster, &[]).unwrap().expect("it has a file").1, Some(file.clone()));
        fs::remove_file(&file).unwrap();
        let refused = description_for_new(&cluster, &[]).unwrap_err().fix_text();
        assert!(refused.ends_with("the same command, with --nodes 2"), "{refused}");
        fs::remove_dir_all(&cluster.directory).unwrap();
        assert!(description_for_new(&cluster, &[]).unwrap().is_none(), "nothing is known");
    }
}
