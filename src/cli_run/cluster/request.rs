//! Finds out which cluster `cluster up` is about, and which state the user wants for it: from the arguments, the cluster
//! file, or the record of an existing cluster.

use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::cluster_name;
use raftctl_cli_shared::connection::earlier_state::{LACKS_WRITES, backup_for_new};
use raftctl_cli_shared::hosts::access::saved_context;
use raftctl_cli_shared::local::clusters::file_of;
use raftctl_cli_shared::targets::selection::{How, LocalCluster, Used};
use raftctl_cli_shared::targets::{saved_contexts, selection};
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::atomic_file::TemporaryDirectory;
use raftctl_cluster::file_failures::unwritable;
use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::witness::{NamedWitness, voter_sets};
use raftctl_cluster::plan::{BackupFacts, FileGoal, Goal, pods};
use raftctl_cluster::replacing::evidence::{OldNodes, Start};
use raftctl_cluster::shared_settings::{Shared, with_changes};
use raftctl_cluster::spec::{self, RestorePolicy, Source, Spec};
use raftctl_cluster::steps::Description;
use raftctl_diagnostic::advice::{Advice, SameCommand, raftctl, same_command, shell};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::outline::Outline;
use raftctl_kv::codec::Settings;
use raftctl_recovery::archives::is_archive;
use raftctl_recovery::replacer::{CA_KEY_QUESTION, Replacer};
use raftctl_storage::snapshot_file::write_backup;
use raftctl_transport::identity::Declarations;

use super::remembered::{description_for_new, original_description, unchanged_description};
use super::up_args::Args;

/// Default name of a cluster.
const DEFAULT_NAME: &str = "demo";

/// Default number of nodes.
const DEFAULT_NODES: u8 = 3;

/// What the user asks `cluster up` for.
pub(super) struct Request {
    /// The cluster, which may not exist yet.
    pub(super) cluster: LocalCluster,
    /// None if the cluster only has to run.
    pub(super) description: Option<Description>,
    /// The backup with which a new cluster begins.
    pub(super) backup: Option<Backup>,
    /// That backup as a file for hosts, with its temporary directory, if it comes from an archive.
    pub(super) unpacked: Option<(PathBuf, TemporaryDirectory)>,
    pub(super) replacer: Replacer,
    pub(super) arguments: Args,
}

impl Request {
    /// Reads everything that the arguments name. The backup is read, too, before anything is changed.
    pub(super) fn read(context: &Context, home: &Path, arguments: Args) -> Result<Request, Failure> {
        let (cluster, description) = wanted_cluster(context, home, &arguments)?;
        if arguments.restore.is_none() && arguments.earlier.is_used() {
            return Err(Failure::new(Code::Usage, "--at, --before and --logs need --restore")
                .cause("they select the point in time that a new cluster is restored to")
                .fix(("to restore keys in a running cluster, use ", raftctl("restore").with("--help"))));
        }
        let spec = description.as_ref().map(|description| &description.spec);
        let mut replacer = Replacer::of_file(&cluster.name, spec, arguments.fresh);
        replacer.intent.wants_copy = arguments.copy;
        replacer.intent.has_external_ca = arguments.external_ca;
        let read = |place| {
            backup_for_new(context, place, &arguments.earlier, spec, arguments.program.as_deref(), &mut replacer)
        };
        let backup = arguments.restore.as_deref().map(read).transpose()?;
        if !arguments.dry_run && backup.as_ref().is_some_and(|backup| backup.lacks_writes) {
            confirm(context, arguments.yes, LACKS_WRITES)?;
        }
        if !arguments.dry_run && backup.is_some() && replacer.must_ask_about_ca_key() {
            confirm(context, arguments.yes, CA_KEY_QUESTION)?;
        }
        Request { cluster, description, backup: None, unpacked: None, replacer, arguments }.with_backup(backup)
    }

    /// Whether an empty cluster would begin with the archive of its name, if there is one.
    pub(super) fn restores_by_itself(&self) -> bool {
        let is_automatic = |spec: &Spec| spec.looks_for_archive() && spec.restore == RestorePolicy::Auto;
        self.backup.is_none()
            && !self.arguments.fresh
            && self.description.as_ref().is_some_and(|one| is_automatic(&one.spec))
    }

    /// The same request with `--restore` and the address in the file. With `is_fresh`, also with `--fresh`.
    pub(super) fn restoring(mut self, context: &Context, is_fresh: bool) -> Result<Request, Failure> {
        let description = self.description.as_mut().expect("only a file asks for a restore");
        description.is_fresh = is_fresh;
        self.arguments.fresh = is_fresh;
        self.arguments.restore = description.spec.backup().to.map(PathBuf::from);
        context.printer.note(format_args!("{} has an archive, and `backup.restore` is `auto`", self.cluster.name));
        self.replacer.intent.start = Start::Automatic;
        self.replacer.history = self.arguments.earlier.key.history;
        self.replacer.key_file.clone_from(&self.arguments.earlier.key.key_file);
        self.replacer.decide(context, OldNodes::untouched(Vec::new()), None)?;
        let of_file = description.spec.common.program.as_ref().map(|program| program.command.as_str());
        let backup = self.replacer.download(context, self.arguments.program.as_deref().or(of_file))?;
        self.with_backup(backup)
    }

    fn with_backup(mut self, backup: Option<Backup>) -> Result<Request, Failure> {
        let Some((place, mut backup)) = self.arguments.restore.as_deref().zip(backup) else { return Ok(self) };
        if let Some(description) = self.description.as_mut().filter(|_| !backup.is_of_etcd()) {
            let needs_file = description.spec.has_hosts() && is_archive(place);
            self.unpacked = needs_file.then(|| save_for_hosts(&mut backup)).transpose()?;
            description.spec.inherited = Some(inherited_settings(&description.spec, &backup)?);
        }
        Ok(Request { backup: Some(backup), ..self })
    }

    /// Corrects the advice after an interrupt, once the cluster exists: the same command would then be refused.
    pub(super) fn after_creation(&self, failure: Failure) -> Failure {
        const OF_NEW_CLUSTER: [&str; 9] = [
            "--restore",
            "--at",
            "--before",
            "--logs",
            "--history",
            "--key-file",
            "--copy",
            "--external-ca",
            "--fresh",
        ];
        if failure.exit != Exit::Interrupted || self.backup.is_none() && !self.arguments.external_ca {
            return failure;
        }
        let rest = OF_NEW_CLUSTER.into_iter().fold(same_command(), SameCommand::omit);
        failure.fix((format!("{} was created; to finish: ", self.cluster.name), rest))
    }

    pub(super) fn goal(&self) -> Goal {
        let Some(description) = self.description.clone() else { return Goal::Running(Vec::new()) };
        let backup = self.backup.as_ref().map(|Backup { cluster_id, loaded, .. }| {
            // The new cluster needs a witness at another address anyway.
            let witness =
                loaded.meta.config.witness().filter(|_| description.spec.witness.is_none()).map(str::to_owned);
            let witness = witness.or_else(|| description.spec.witness.clone());
            let declarations = Declarations::of(&loaded.meta.config);
            let mut outline = Outline::ending_at(loaded.meta.last);
            outline.commit = loaded.meta.last.index.0;
            BackupFacts {
                cluster_id: *cluster_id,
                outline,
                voter_sets: voter_sets(&loaded.meta.config),
                witness: NamedWitness::in_config(*cluster_id, &loaded.meta.config),
                digest: format!("{:016x}", loaded.meta.digest),
                settings: Shared { settings: loaded.settings.clone(), witness, declarations }.facts(),
                predecessors: self.replacer.predecessors(),
            }
        });
        Goal::File(Box::new(FileGoal {
            description,
            purge: self.arguments.purge,
            adopts: self.arguments.adopt,
            backup,
        }))
    }
}

/// As with pods, the values that the file sets win, and all others stay unless they conflict with those.
fn inherited_settings(file: &Spec, backup: &Backup) -> Result<Settings, Failure> {
    let archived = Shared { settings: backup.loaded.settings.clone(), ..Shared::default() };
    let sections = pods::settings(file, &spec::shared_facts(&archived.settings));
    let changes: Vec<String> = sections.values().flat_map(pods::Section::assignments).collect();
    Ok(with_changes(&archived, &changes)?.settings)
}

/// Also gives the backup the digest of its file, by which an interrupted restore is recognised.
fn save_for_hosts(backup: &mut Backup) -> Result<(PathBuf, TemporaryDirectory), Failure> {
    let scratch = raftctl_cluster::file_failures::scratch_directory()?;
    let path = scratch.path().join("backup.snap");
    backup.loaded.meta =
        write_backup(&path, backup.cluster_id, &backup.loaded).map_err(|error| unwritable(&path, &error))?;
    Ok((path, scratch))
}

fn wanted_cluster(
    context: &Context,
    home: &Path,
    arguments: &Args,
) -> Result<(LocalCluster, Option<Description>), Failure> {
    let given = given_name(context, arguments)?;
    let source = match &arguments.file {
        Some(path) if path.as_os_str() == "-" => Source::Stdin,
        Some(path) => Source::File(path.clone()),
        None => {
            let named = given.or(context.environment.cluster.as_ref()).cloned();
            if named.is_none()
                && let Some(saved) = selection::on_hosts(context)?
            {
                refuse_hosts(context, &saved.name)?;
            }
            let cluster = match named {
                Some(name) => name,
                None => {
                    let name = implied_name(context, home, arguments)?.unwrap_or_else(|| DEFAULT_NAME.to_owned());
                    check_not_passed_over(context, home, &name)?;
                    name
                }
            };
            match selection::find(home, &cluster) {
                Some(cluster) if !arguments.fresh => {
                    selection::advise_about(context, selection::About::Local(cluster.name.clone()));
                    return state_of_existing(cluster, arguments);
                }
                Some(cluster) if arguments.nodes.is_none() => {
                    if let Some((spec, file)) = description_for_new(&cluster, &arguments.set)? {
                        return Ok((cluster, described(spec, file, true)));
                    }
                }
                _ => {}
            }
            Source::Size { cluster, nodes: usize::from(arguments.nodes.unwrap_or(DEFAULT_NODES)) }
        }
    };
    let spec =
        spec::read_to_start(&source, given.map(String::as_str), &arguments.set).map_err(|error| match &source {
            Source::File(path) if path.is_dir() && arguments.restore.is_some() => Failure::from(&error).fix((
                "--restore takes one path: name the directory above the nodes, or combine them first with ",
                raftctl("snapshot save").with("FILE --from DIR DIR"),
            )),
            Source::File(path) if is_name(path) => {
                Failure::from(&error).fix(advice_for_name(context, home, &path.to_string_lossy()))
            }
            _ => Failure::from(&error),
        })?;
    spec.prefix_warnings().for_each(|warning| context.printer.warning(warning));
    let file = source.stored_path();
    if let Some(path) = file.as_ref().filter(|path| path.to_str().is_none()) {
        return Err(Failure::new(Code::InvalidFile, format!("cannot use {}", path.display()))
            .cause("its path is not UTF-8, so the cluster could not record it")
            .fix(("rename it, or use stdin: ", shell((same_command().with("file", "-"), " < FILE")))));
    }
    if !spec.has_hosts() {
        refuse_local(context, arguments, &spec.cluster)?;
    }
    let cluster = LocalCluster { name: spec.cluster.clone(), directory: home.join(&spec.cluster) };
    Ok((cluster, described(spec, file, arguments.fresh)))
}

/// The advice for a name or a number that stands in the place of the cluster file.
fn advice_for_name(context: &Context, home: &Path, name: &str) -> Advice {
    if let Some(cluster) = selection::cluster_with_node(&context.global, &context.environment, name) {
        let text = format!("to start this node of {}: ", cluster.name);
        selection::advise_about(context, selection::About::Local(cluster.name));
        return (text, raftctl("cluster start").with(name)).into();
    }
    if selection::find(home, name).is_some() {
        let line = same_command().omit("file").omit("--name").omit("--fresh").with("--cluster", name);
        return ("to start the cluster of that name: ", line).into();
    }
    if saved_context(context, name).is_ok_and(|saved| saved.is_some_and(|saved| saved.has_hosts())) {
        return format!("{name} runs on hosts; give the path of its cluster file").into();
    }
    if let Ok(count) = name.parse::<u8>() {
        let line = same_command().omit("file").with("--nodes", count.to_string());
        return ("for a cluster with that many nodes: ", line).into();
    }
    let line = same_command().omit("file").omit("--cluster").with("--name", name);
    ("for a cluster without a file: ", line, "; `", raftctl("config init"), "` creates a file to start from").into()
}

/// Refuses a description without hosts for a cluster that has them.
pub(super) fn refuse_hosts(context: &Context, name: &str) -> Result<(), Failure> {
    let saved = saved_contexts::find(&saved_contexts::home(&context.environment)?, name)?;
    if saved.is_some_and(|saved| saved.has_hosts()) {
        selection::advise_about(context, selection::About::Hosts(name.to_owned()));
        return Err(Failure::new(
            Code::NameTaken,
            format!("{name} runs on hosts, and this command names no file with them"),
        )
        .fix(("name that file; to only start the nodes: ", raftctl("cluster start"))));
    }
    Ok(())
}

/// Refuses a local cluster if the name or an option belongs to a cluster on hosts.
fn refuse_local(context: &Context, arguments: &Args, name: &str) -> Result<(), Failure> {
    refuse_hosts(context, name)?;
    if !arguments.binary.is_empty() {
        return Err(Failure::new(Code::Usage, "--binary needs a file whose nodes have a `host`")
            .fix("for a local cluster, run that binary itself"));
    }
    saved_contexts::refuse_context(&context.environment, name)
}

fn described(spec: Spec, file: Option<PathBuf>, is_fresh: bool) -> Option<Description> {
    Some(Description { spec, file, is_fresh })
}

/// Whether the user probably meant the name of a cluster and not a file: there is no such file.
fn is_name(path: &Path) -> bool {
    !path.exists() && path.to_str().is_some_and(|text| cluster_name(text).is_ok())
}

/// The description of an existing cluster for a command without a file. Without `--set`, it starts without changes.
fn state_of_existing(cluster: LocalCluster, arguments: &Args) -> Result<(LocalCluster, Option<Description>), Failure> {
    if let Some(wanted) = arguments.nodes.map(usize::from) {
        let present = selection::nodes(&cluster)?.len();
        if wanted != present {
            return Err(Failure::new(
                Code::Unchangeable,
                format!("{} already exists, with {} instead of {wanted}", cluster.name, counted(present, "node")),
            )
            .cause("--nodes only applies to new clusters")
            .fix((raftctl("cluster scale").with(wanted), ", or use --name NAME for a second cluster")));
        }
    }
    if arguments.set.is_empty() {
        // The replacement of a damaged node needs both a description and consent.
        let spec = arguments.yes.then(|| unchanged_description(&cluster)).flatten();
        return Ok((cluster, spec.and_then(|spec| described(spec, None, false))));
    }
    let (spec, file) = original_description(&cluster, &arguments.set)?;
    Ok((cluster, described(spec, file, false)))
}

/// Warns the user if the name in a cluster file was changed: the cluster with the new name is a new, empty one. There
/// is no warning if the name comes from the command line or from a variable in the file, since the user then wants
/// several clusters.
pub(super) fn warn_of_new_name(
    context: &Context,
    home: &Path,
    arguments: &Args,
    Description { spec, file, .. }: &Description,
) -> Result<(), Failure> {
    let Some(file) = file else { return Ok(()) };
    if given_name(context, arguments)?.is_some() || !spec.variables_of("cluster").is_empty() {
        return Ok(());
    }
    let is_of_file = |cluster: &LocalCluster| file_of(cluster).as_ref() == Some(file) && cluster.name != spec.cluster;
    let earlier: Vec<String> =
        selection::clusters(home)?.into_iter().filter(is_of_file).map(|cluster| cluster.name).collect();
    if let [first, ..] = earlier.as_slice() {
        let (new, names, path) = (&spec.cluster, earlier.join(" "), file.display());
        context.printer.warning(format_args!(
            "{new} is a new cluster. {path} created {names} before, and the data is still there. To use that \
             cluster again, set `cluster: {first}` in {path}"
        ));
    }
    Ok(())
}

/// The name of the cluster on the command line, if there is one.
pub(super) fn given_name<'a>(context: &'a Context, arguments: &'a Args) -> Result<Option<&'a String>, Failure> {
    match (&arguments.name, &context.global.cluster) {
        (Some(name), Some(cluster)) if name != cluster => {
            Err(Failure::new(Code::Usage, format!("--name {name} and --cluster {cluster} differ"))
                .fix("use only one of them"))
        }
        (name, cluster) => Ok(name.as_ref().or(cluster.as_ref())),
    }
}

/// The name of the existing cluster that the user most likely means if the command line names and describes none.
/// Returns none in three cases, in which the caller uses the default name: there is no cluster yet, one of several has
/// the default name, or the options are those of a new cluster. Temporary clusters are ignored.
fn implied_name(context: &Context, home: &Path, arguments: &Args) -> Result<Option<String>, Failure> {
    let Args { nodes, set, restore, external_ca, fresh, .. } = arguments;
    if nodes.is_some() || !set.is_empty() || restore.is_some() || *external_ca || *fresh {
        return check_default_name(context, home, *fresh).map(|()| None);
    }
    if let Some(Used::Local(cluster)) = selection::used(&context.environment)? {
        context.printer.note(format_args!("using {} ({})", cluster.name, How::Used));
        return Ok(Some(cluster.name));
    }
    let mut all = selection::permanent_clusters(home)?;
    if all.len() < 2 || all.iter().any(|cluster| cluster.name == DEFAULT_NAME) {
        return Ok(all.pop().filter(|_| all.is_empty()).map(|cluster| cluster.name));
    }
    // A user with several clusters hardly wants a new one.
    let mut running = all.iter().filter(|cluster| selection::is_running(cluster));
    if let (Some(one), None) = (running.next(), running.next()) {
        context.printer.note(format_args!("using {} ({})", one.name, How::OnlyRunning));
        return Ok(Some(one.name.clone()));
    }
    let names: Vec<&str> = all.iter().map(|cluster| cluster.name.as_str()).collect();
    Err(Failure::new(Code::AmbiguousCluster, "ambiguous cluster")
        .cause(format!("the clusters are: {}", names.join(" ")))
        .fix((same_command().with("--cluster", names[0]), ", or use --name NAME for a new one")))
}

/// While endpoints or a context are selected, a line without a name may create a local cluster, but change none.
fn check_not_passed_over(context: &Context, home: &Path, name: &str) -> Result<(), Failure> {
    if selection::find(home, name).is_some() {
        return selection::refuse_remote(context);
    }
    if selection::is_only_remote(context) {
        context.printer.alert(format_args!(
            "{name} is a new cluster on this machine; other commands use the selected one, unless you add --cluster {name}"
        ));
    }
    Ok(())
}

/// Options that describe a cluster apply to the default name. Refuses them if they would change that cluster while the
/// user has selected another one, or would delete it while other commands use another one.
fn check_default_name(context: &Context, home: &Path, is_fresh: bool) -> Result<(), Failure> {
    let Some(other) = selection::default_cluster(&context.environment, true).filter(|name| name != DEFAULT_NAME) else {
        return Ok(());
    };
    let is_at_risk = is_fresh || selection::used(&context.environment)?.is_some();
    if is_at_risk && selection::find(home, DEFAULT_NAME).is_some() {
        return Err(Failure::new(Code::AmbiguousCluster, "ambiguous cluster")
            .cause(format!("these options apply to {DEFAULT_NAME} by default, but other commands use {other}"))
            .fix("add --cluster NAME"));
    }
    context
        .printer
        .note(format_args!("using {DEFAULT_NAME}, not {other}: these options need --cluster for another one"));
    Ok(())
}

/// The values of `--set`, and of options that are short for it, each with its key.
pub(super) fn overrides(set: &[String], short: &[(&str, Option<&str>)]) -> Vec<String> {
    let short = short.iter().filter_map(|(key, value)| Some(format!("{key}={}", (*value)?)));
    set.iter().cloned().chain(short).collect()
}
