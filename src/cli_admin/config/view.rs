//! `raftctl config view`: shows every setting that would apply to a command with these options, and its source.

use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{GlobalArguments, node_name};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{remote, shared_settings as shared};
use raftctl_cli_shared::targets::node_settings::{self, NodeFlags, Origin};
use raftctl_cli_shared::targets::{saved_contexts, selection};
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::text::setting::{Setting, settings_of};
use raftctl_cluster::declared;
use raftctl_cluster::spec::{self, Source, duration_text, is_shared};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_storage::layout::{self, FileError, NodeFile};

#[derive(Clone, Debug, clap::Args)]
#[command(alias = "show", add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl config view --show-origin
  raftctl config view --file raftctl.yaml --show-origin
  raftctl config view --file raftctl.yaml --name n1
  # on a server, with your own hosts and paths:
  raftctl config view --data-dir /srv/raft/n1 --show-origin

Other options have their usual effect, such as `raftctl config view --cluster prod`.")]
#[group(id = "ConfigViewArgs")]
pub struct Args {
    /// Show where each value comes from
    #[arg(long)]
    pub show_origin: bool,

    /// Include the settings of the node in this directory
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub data_dir: Option<PathBuf>,

    /// Include the values of this cluster file, with defaults for missing keys; `-` is stdin
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// Override a key of the file; repeatable
    #[arg(long, value_name = "KEY=VALUE", requires = "file")]
    pub set: Vec<String>,

    /// Show only the settings of this node of the file
    #[arg(long, value_name = "NODE", requires = "file", value_parser = node_name)]
    pub name: Option<String>,
}

/// Time for the cluster to report the settings that all members share.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let mut settings = selected(context);
    settings.extend(common(context));
    settings.extend(places(context)?);
    if arguments.file.is_none() {
        settings.extend(shared_by_members(context));
    }
    settings.extend(of_file_and_node(context, arguments)?);
    if !context.printer.is_table() {
        context.printer.document("raftctl.config/v1", &object! { settings })?;
        return Ok(Exit::Done);
    }
    let headings: &[&'static str] =
        if arguments.show_origin { &["SETTING", "VALUE", "ORIGIN"] } else { &["SETTING", "VALUE"] };
    let mut table = Table::new(headings);
    for setting in settings {
        let origin = Cell::from(setting.origin());
        table.row([Cell::from(setting.name), Cell::known(setting.value), origin].into_iter().take(headings.len()));
    }
    context.printer.table(&table)?;
    Ok(Exit::Done)
}

/// The selected cluster, or why there is none.
fn selected(context: &Context) -> Vec<Setting> {
    match selection::target(context) {
        Ok(target) => {
            let addresses: Vec<String> = target.endpoints.into_iter().map(|endpoint| endpoint.address).collect();
            let identity = match context.global.identity {
                Some(_) => origin(&context.global, "identity"),
                None => "same as the cluster".to_owned(),
            };
            vec![
                Setting::new("cluster", target.name, target.how),
                Setting::new("endpoint", Some(addresses.join(",")), target.how),
                Setting::new("identity", Some(target.identity.display().to_string()), identity),
            ]
        }
        Err(failure) => vec![Setting::new("cluster", None, failure.what)],
    }
}

/// The global options besides those that select a cluster.
fn common(context: &Context) -> Vec<Setting> {
    let Context { global, environment, .. } = context;
    let word = |value: Option<String>, name: &str| match value {
        Some(value) => (value, origin(global, name)),
        None => ("auto".to_owned(), "default".to_owned()),
    };
    let output = global.output.map_or_else(
        || ("table".to_owned(), "default".to_owned()),
        |value| (value_name(&value), origin(global, "output")),
    );
    let color = word(global.color.map(|value| value_name(&value)), "color");
    let timeout = global.timeout.map(duration_text);
    let timeout_origin =
        if timeout.is_some() { origin(global, "timeout") } else { "default: depends on the command".to_owned() };
    let log_origin = if environment.log.is_some() { "environment" } else { "default" };
    vec![
        Setting::new("output", Some(output.0), output.1),
        Setting::new("timeout", timeout, timeout_origin),
        Setting::new("color", Some(color.0), color.1),
        Setting::new("log", Some(environment.log.clone().unwrap_or_else(|| "info".to_owned())), log_origin),
    ]
}

/// The cluster-wide settings in force, as the cluster reports them; none when it does not answer soon.
fn shared_by_members(context: &Context) -> Vec<Setting> {
    let timeout = Some(context.timeout_or(REQUEST_TIMEOUT).min(REQUEST_TIMEOUT));
    let quick = context.with(GlobalArguments { timeout, ..context.global.clone() });
    let answer = remote::block_on(remote::with_client(&quick, None, async |client| {
        let config = raftctl_cli_shared::connection::members::view(&quick, client).await?.config;
        Ok(shared::shared_in_force(&quick, client, &config).await)
    }));
    let settings = answer.unwrap_or_default().into_iter();
    settings.map(|(key, value)| Setting::new(&key, Some(declared::shown(&key, &value)), "the cluster")).collect()
}

fn value_name(value: &impl clap::ValueEnum) -> String {
    value.to_possible_value().map(|possible| possible.get_name().to_owned()).unwrap_or_default()
}

/// The source of a global option that has a value.
fn origin(global: &GlobalArguments, name: &str) -> String {
    if global.from_environment.contains(&name) { "environment" } else { "flag" }.to_owned()
}

/// The directories with the clusters and the contexts of this user.
fn places(context: &Context) -> Result<Vec<Setting>, Failure> {
    let environment = &context.environment;
    let has_home = environment.home.is_some();
    let (state, config) = match has_home {
        true => ("environment", "environment"),
        false => ("XDG_STATE_HOME, or its default", "XDG_CONFIG_HOME, or its default"),
    };
    let text = |path: PathBuf| Some(path.display().to_string());
    Ok(vec![
        Setting::new("clusters in", text(selection::home(environment)?), state),
        Setting::new("contexts in", text(saved_contexts::home(environment)?), config),
    ])
}

/// The settings of the node that `--name` or `--data-dir` chooses, and those of the cluster file.
fn of_file_and_node(context: &Context, arguments: &Args) -> Result<Vec<Setting>, Failure> {
    let remembered =
        arguments.data_dir.as_ref().map(|dir| NodeFile::read(dir).map_err(|error| unreadable(dir, &error)));
    let remembered = remembered.transpose()?;
    let source = arguments.file.clone().map(|file| match file.as_os_str() == "-" {
        true => Source::Stdin,
        false => Source::File(file),
    });
    let spec = source
        .map(|source| spec::read(&source, None, &arguments.set))
        .transpose()
        .map_err(|error| Failure::from(&error))?;
    spec.iter().flat_map(spec::Spec::prefix_warnings).for_each(|warning| context.printer.warning(warning));
    let mut file = spec.as_ref().map(settings_of).unwrap_or_default();
    let name = arguments.name.as_deref().or(remembered.as_ref().map(|known| known.name.as_str()));
    let mut settings = Vec::new();
    if let Some(name) = name {
        let given = NodeFlags::default();
        let mut found = node_settings::of_node_in(context, &given, spec.as_ref(), Some(name), remembered.as_ref())?;
        // The node remembers this setting in a file of its own.
        if let Some(dir) = arguments.data_dir.as_ref().filter(|_| !found.origins.contains_key("storage.keep_logs")) {
            found.keep_logs_bytes = layout::keep_logs_bytes(dir).map_err(|error| unreadable(dir, &error))?;
            found.origins.insert("storage.keep_logs", Origin::ClusterRecord);
        }
        if let Some(dir) = arguments.data_dir.as_ref().filter(|_| !found.origins.contains_key("backup.to")) {
            *found.backup = layout::BackupConfig::read(dir).map_err(|error| unreadable(dir, &error))?;
            let keys = spec::OF_NODE.iter().map(|setting| setting.key).filter(|key| spec::is_of_backup(key));
            found.origins.extend(keys.filter(|_| found.backup.to.is_some()).map(|key| (key, Origin::ClusterRecord)));
        }
        if let Some(known) = &remembered {
            let line = |name: &str, value: &str| Setting::new(name, Some(value.to_owned()), "remembered");
            settings.extend([line("node.cluster", &known.cluster), line("node.name", &known.name)]);
        }
        // A variable is stronger than the file, and the file than the node's directory.
        let is_stronger =
            |one: &Setting| one.origin == Origin::Environment.to_string() || !found.origins.contains_key("etcd_name");
        if let Some(hosts) = other_hosts(context, arguments)?.filter(is_stronger) {
            found.origins.remove("etcd_name");
            settings.push(hosts);
        }
        for (key, value, origin) in found.lines() {
            let own = |key: &str| format!("nodes.{name}.{key}");
            // The advertised address is the listen address, unless the file sets another one.
            let listen = own(if key == "advertise" { "listen" } else { key });
            let in_file =
                |key: &String| file.iter().find(|setting| setting.name == *key && setting.origin != "default");
            let place = [own(key), key.to_owned(), listen].iter().find_map(in_file).filter(|_| origin == Origin::File);
            let (name, value) = (format!("node.{key}"), Some(value));
            settings.push(match place {
                Some(setting) => Setting { name, value, ..setting.clone() },
                None => Setting::new(name, value, origin),
            });
        }
        // The other settings are those of single nodes, and this node's are listed above.
        file.retain(|setting| is_shared(&setting.name));
    }
    settings.extend(file.into_iter().map(|setting| Setting { name: format!("file.{}", setting.name), ..setting }));
    Ok(settings)
}

/// The names in the node's certificate besides its addresses; none if it has no such names.
fn other_hosts(context: &Context, arguments: &Args) -> Result<Option<Setting>, Failure> {
    let given = node_settings::other_hosts(&NodeFlags::default(), &NodeFlags::in_environment(&context.environment))?;
    let (hosts, origin) = match (given, &arguments.data_dir) {
        (Some(given), _) => (given, Origin::Environment),
        (None, Some(dir)) => {
            (layout::other_hosts(dir).map_err(|error| unreadable(dir, &error))?, Origin::ClusterRecord)
        }
        (None, None) => return Ok(None),
    };
    Ok((!hosts.is_empty()).then(|| Setting::new("node.etcd_name", Some(hosts.join(",")), origin)))
}

fn unreadable(dir: &Path, error: &FileError) -> Failure {
    Failure::new(Code::NoNodeDirectory, format!("{} is not a node directory", dir.display())).because(error)
}
