//! `raftctl config set`, `apply` and `export`: the settings that all members share, in the form of a cluster file. They
//! are in the replicated log, so any member can report them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap_complete::{ArgValueCandidates, CompletionCandidate};
use raftctl_admin::members::View;
use raftctl_admin::settings::CHANGE;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::shared_settings::{bring_into_force, unconfirmed_members};
use raftctl_cli_shared::connection::{admin, members, remote};
use raftctl_cli_shared::local::clusters::options_beside_program;
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cluster::declared;
use raftctl_cluster::plan::comparison::{MemberDifference, member_differences};
use raftctl_cluster::quoting::quoted;
use raftctl_cluster::shared_settings::{Difference, Shared, differences, needs_request, with_changes};
use raftctl_cluster::spec::{self, MemberRole, OF_CLUSTER, Source, Spec, WITNESS, is_shared};
use raftctl_cluster::steps::Risk;
use raftctl_diagnostic::advice::{Advice, raftctl, same_command};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::Member;
use raftctl_storage::layout::NodeFile;
use raftctl_transport::identity::Declarations;
use serde::Serialize;

use super::exported_clients;
use super::history::{self, settings_at};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl config set raft.election_timeout=2s
  raftctl config set raft.election_timeout=2s raft.heartbeat_interval=200ms --dry-run
  raftctl config set witness=off
  raftctl config set 'clients.shop={role: client, prefixes: [shop/]}'
  raftctl config set clients.shop=off --yes     lock this client out
  # on a server, with your own hosts and paths:
  raftctl config set witness=/mnt/share/raft    so that one of two nodes can continue alone
  raftctl --endpoint n1.example:7101 --identity admin config set limits.max_value_size=4MiB

The change is written to the replicated log and takes effect without a restart. The command names the members that have
not confirmed it.")]
pub struct SetArgs {
    /// Settings to change: `witness`, those about clients, and those under `raft:` and `limits:` in a cluster file
    #[arg(value_name = "KEY=VALUE", required = true, add = ArgValueCandidates::new(candidates))]
    pub settings: Vec<String>,

    /// Show the changes without applying them
    #[arg(long)]
    pub dry_run: bool,

    /// Lock out clients without asking
    #[arg(long)]
    pub yes: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl config export > cluster.yaml
  raftctl config apply cluster.yaml --dry-run
  raftctl config apply cluster.yaml
  raftctl config apply --revision 12

Keys that the file does not contain stay as they are. `clients`, `client_ca` and `etcd_password_login` belong together:
a file with one of them replaces all three. Nodes must be added and removed where they run: the commands for that are
printed, and the exit code is 5 while any remain. For a local cluster, use `raftctl cluster up FILE`.")]
pub struct ApplyArgs {
    /// Cluster file; `-` is stdin
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath, required_unless_present = "revision")]
    pub file: Option<PathBuf>,

    /// Go back to the settings of this revision, as `config history` lists them
    #[arg(long, value_name = "N", conflicts_with = "file", add = ArgValueCandidates::new(history::candidates))]
    pub revision: Option<u64>,

    /// Show the changes without applying them
    #[arg(long)]
    pub dry_run: bool,

    /// Lock out clients without asking
    #[arg(long)]
    pub yes: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl config export
  raftctl config export --cluster prod > prod.yaml

`clients:` has the declared clients, and all others whose certificates the members know.")]
pub struct ExportArgs {}

/// `raftctl.settings/v1`
#[derive(Debug, Serialize)]
struct Changed {
    /// Index of the entry with which the settings came into force.
    index: u64,
    changes: Vec<Difference>,
    /// Commands that the user still has to run, to add, remove, promote and demote nodes.
    left: Vec<String>,
    /// The members that may still use earlier settings; none for a dry run.
    unconfirmed: Option<Vec<String>>,
}

/// The wanted values.
enum Change {
    /// Each as `KEY=VALUE`; other settings stay.
    Values(Vec<String>),
    Revision(u64),
}

pub(super) fn set(context: &Context, arguments: &SetArgs) -> Result<Exit, Failure> {
    let has_value = |word: &&String| word.contains('=');
    if let Some(at) = arguments.settings.iter().position(|word| !has_value(&word)) {
        let key = &arguments.settings[at];
        let value = arguments.settings.get(at + 1).filter(|word| !has_value(word));
        let joined = format!("{}={}", meant_setting(key).unwrap_or(key), value.map_or("VALUE", String::as_str));
        let mut settings = arguments.settings.clone();
        settings.splice(at..=at + usize::from(value.is_some()), [joined]);
        return Err(Failure::new(Code::Usage, format!("`{key}` has no value"))
            .cause("a setting and its value must be one argument")
            .fix(same_command().omit("settings").with_arguments(settings)));
    }
    if let Some(program) = arguments.settings.iter().find_map(|one| one.strip_prefix("program=")) {
        let cluster = selection::local_cluster(context).map_or_else(
            |_| "NAME".to_owned(),
            |(cluster, _)| format!("{} {}", cluster.name, options_beside_program(&cluster)),
        );
        return Err(Failure::new(Code::Usage, "each node has its own program").fix((
            "replace it on the nodes of this machine, one at a time: ",
            raftctl("cluster up").with("-d --program").with(quoted(program)).with("--cluster").with(cluster),
        )));
    }
    let mut client_keys = arguments.settings.iter().filter_map(|one| one.strip_prefix("clients.")?.split('=').next());
    if let Some((name, _)) = client_keys.find_map(|key| key.split_once('.')) {
        return Err(Failure::new(Code::Usage, "a client can only be set as a whole")
            .cause(format!(
                "the setting has the form `clients.{name}={{role: client, prefixes: [{name}/], quota: 1GiB}}`"
            ))
            .fix(("to see its present values: ", raftctl("config export"))));
    }
    if let Some(other) = arguments.settings.iter().find(|one| !is_shared(one)) {
        if ["log", "log_level", "log-level", "log.level", "loglevel"]
            .contains(&other.split('=').next().unwrap_or_default())
        {
            return Err(Failure::new(Code::Usage, "the log level is not a cluster-wide setting")
                .fix("a node reads it from the variable RAFTCTL_LOG when it starts; see docs/operate/diagnose.md"));
        }
        if let Some((key, value)) = other.split_once('=')
            && let Some(meant) = meant_setting(key)
        {
            return Err(Failure::new(Code::Usage, format!("there is no setting `{key}`"))
                .fix(same_command().replacing(other, format!("{meant}={value}"))));
        }
        return Err(Failure::new(Code::Usage, format!("`{other}` is not a cluster-wide setting"))
            .cause("only `witness`, the clients and the keys under `raft:` and `limits:` are; others belong to a single node")
            .fix(("for settings of a single node, see: ", raftctl("node").with("--help"))));
    }
    change(context, arguments.dry_run, arguments.yes, Change::Values(arguments.settings.clone()), |_| Vec::new())
}

/// The cluster-wide setting whose name the user has typed without its section, or with hyphens.
fn meant_setting(typed: &str) -> Option<&'static str> {
    let name = typed.replace('-', "_").to_lowercase();
    let mut keys = OF_CLUSTER.iter().map(|setting| setting.key);
    keys.find(|key| *key == name || key.split_once('.').is_some_and(|(_, short)| short == name))
}

pub(super) fn apply(context: &Context, arguments: &ApplyArgs) -> Result<Exit, Failure> {
    match (&arguments.file, arguments.revision) {
        (Some(file), _) => apply_file(context, file, arguments),
        (None, revision) => {
            let revision = revision.expect("one of the two is required");
            change(context, arguments.dry_run, arguments.yes, Change::Revision(revision), |_| Vec::new())
        }
    }
}

fn apply_file(context: &Context, file: &Path, arguments: &ApplyArgs) -> Result<Exit, Failure> {
    let source = if file.as_os_str() == "-" { Source::Stdin } else { Source::File(file.to_path_buf()) };
    let wanted = spec::read(&source, None, &[]).map_err(|error| Failure::from(&error))?;
    refuse_other_cluster(context, &wanted.cluster)?;
    let facts = wanted.facts();
    let mut stated = Vec::new();
    if wanted.declarations.is_some() {
        stated.extend(["clients={}", "client_ca=off", "etcd_password_login=false"].map(str::to_owned));
    }
    let given = facts.iter().filter(|(key, _)| wanted.given.contains(*key) && is_shared(key));
    stated.extend(given.map(|(key, value)| format!("{key}={value}")));
    change(context, arguments.dry_run, arguments.yes, Change::Values(stated), |members| {
        member_commands(members, &wanted)
    })
}

/// Refuses the file of one cluster if another one was selected without being named.
fn refuse_other_cluster(context: &Context, of_file: &str) -> Result<(), Failure> {
    let target = selection::target(context)?;
    let Some(name) = target.name.filter(|name| name != of_file && !selection::is_named(context)) else { return Ok(()) };
    let is_known = selection::selectable(&context.environment, of_file).is_ok();
    let own = if is_known { format!("add --cluster {of_file}; or, ") } else { String::new() };
    Err(Failure::new(
        Code::AmbiguousCluster,
        format!("the file describes {of_file}, but {name} is selected ({})", target.how),
    )
    .fix(format!("{own}to apply the file to {name}, add --cluster {name}")))
}

pub(super) fn export(context: &Context) -> Result<Exit, Failure> {
    let what = "the request for the settings";
    let (in_force, view, incomplete) = remote::read_with_client(context, None, what, async |client| {
        let in_force = client.settings(context.timeout_or(remote::REQUEST_TIMEOUT)).await;
        let in_force = in_force.map_err(|error| remote::failure(what, &error))?;
        let view = members::view(context, client).await?;
        let (declarations, incomplete) = exported_clients::find(context, client, &view.config).await?;
        Ok((Shared { declarations, ..Shared::of(&in_force, &view.config) }, view, incomplete))
    })?;
    let target = selection::target(context)?;
    let file = Exported {
        cluster: target.name.unwrap_or_else(|| "exported".to_owned()),
        nodes: exported_nodes(target.cluster.as_ref(), &view),
        settings: in_force.facts(),
        declarations: in_force.declarations,
    };
    if context.printer.is_table() {
        context.printer.bytes(file.text().as_bytes())?;
    } else {
        context.printer.document("raftctl.exported-config/v1", &file)?;
    }
    incomplete.map_or(Ok(Exit::Done), Err)
}

#[derive(Debug, Serialize)]
struct Exported {
    cluster: String,
    nodes: Vec<ExportedNode>,
    /// Values by key, such as `raft.election_timeout`.
    settings: BTreeMap<String, String>,
    #[serde(skip)]
    declarations: Declarations,
}

#[derive(Debug, Serialize)]
struct ExportedNode {
    name: String,
    /// Only known for nodes on this machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    listen: Option<String>,
    advertise: String,
    role: &'static str,
}

/// The members, with their listen addresses if they are on this machine.
fn exported_nodes(cluster: Option<&LocalCluster>, view: &View) -> Vec<ExportedNode> {
    let local = cluster.and_then(|cluster| selection::nodes(cluster).ok()).unwrap_or_default();
    let listen = |name: &str| {
        let node = local.iter().find(|node| node.name == name)?;
        Some(NodeFile::read(&node.directory).ok()?.listen)
    };
    let member = |member: &Member| ExportedNode {
        listen: listen(&member.name),
        name: member.name.clone(),
        advertise: member.address.clone(),
        role: if view.config.is_voter(member.id) { MemberRole::Voter } else { MemberRole::Learner }.word(),
    };
    view.config.members.iter().map(member).collect()
}

impl Exported {
    /// The text of the cluster file. Names and addresses are quoted, because a node may be called `no`.
    fn text(&self) -> String {
        let quoted = |text: &str| serde_json::to_string(text).expect("text is JSON");
        let mut text = format!("cluster: {}\nnodes:\n", quoted(&self.cluster));
        for ExportedNode { name, listen, advertise, role } in &self.nodes {
            text += &format!("  - name: {}\n", quoted(name));
            if let Some(listen) = listen {
                text += &format!("    listen: {}\n", quoted(listen));
            }
            if listen.as_ref() != Some(advertise) {
                text += &format!("    advertise: {}\n", quoted(advertise));
            }
            if *role != MemberRole::default().word() {
                text += &format!("    role: {role}\n");
            }
        }
        if !declared::facts(&self.declarations).is_empty() {
            text += &declared::yaml(&self.declarations);
        }
        if let Some(witness) = self.settings.get(WITNESS.key).filter(|witness| *witness != "off") {
            text += &format!("witness: {}\n", quoted(witness));
        }
        for section in ["raft", "limits"] {
            text += &format!("{section}:\n");
            let own = self.settings.iter().filter_map(|(key, value)| Some((key.split_once('.')?, value)));
            for ((_, key), value) in own.filter(|((of, _), _)| *of == section) {
                text += &format!("  {key}: {value}\n");
            }
        }
        text + "# Settings of single nodes are not exported, such as `backup`, `etcd` and `program`.\n"
    }
}

/// Changes settings, and prints the differences and the commands that remain for the user.
fn change(
    context: &Context,
    is_dry: bool,
    yes: bool,
    wanted: Change,
    member_commands: impl Fn(&View) -> Vec<Advice>,
) -> Result<Exit, Failure> {
    if !is_dry {
        selection::print_cluster_unless_named(context);
    }
    let (mut is_renewed, is_revision) = (false, matches!(wanted, Change::Revision(_)));
    let changed = remote::request_with_client(context, None, CHANGE, async |client| {
        let wanted = match wanted {
            Change::Values(settings) => settings,
            Change::Revision(revision) => settings_at(context, client, revision).await?,
        };
        let before = client.settings(context.timeout_or(remote::REQUEST_TIMEOUT)).await;
        let before = before.map_err(|error| remote::failure(CHANGE, &error))?;
        let view = members::view(context, client).await?;
        if is_revision && (before.witness.is_some() || view.config.voters.len() == 2) {
            let witness = before.witness.as_deref().unwrap_or("off");
            let set = context.printer.worded(raftctl("config set").with("witness=ADDRESS"));
            context
                .printer
                .alert(format_args!("revisions do not include the witness, which stays {witness}; `{set}` changes it"));
        }
        let left = member_commands(&view);
        let shared = Shared::of(&before, &view.config);
        let facts_before = shared.facts();
        let after = with_changes(&shared, &wanted)?;
        declared::prefix_warnings(&after.declarations).for_each(|warning| context.printer.warning(warning));
        let facts_after = after.facts();
        let changes = differences(&facts_before, &facts_after);
        let (wanted, lockouts) = with_single_clients(wanted, &facts_before, &facts_after);
        if is_dry {
            lockouts.iter().for_each(|lockout| context.printer.alert(format_args!("this would {lockout}")));
        } else if !lockouts.is_empty() {
            confirm(context, yes, &lockouts.join(", and "))?;
        }
        let at = if is_dry || !needs_request(&changes, &wanted) {
            before.at
        } else {
            bring_into_force(context, client, &wanted).await?
        };
        is_renewed = changes.is_empty() && at.index > before.at.index;
        // A repeated command changes nothing, but a member may still lack the earlier change.
        let unconfirmed = match is_dry {
            true => None,
            false => Some(unconfirmed_members(context, &mut admin::of(context, client), &view.config).await),
        };
        Ok(Changed { index: at.index.0, changes, left: command_lines(context, left), unconfirmed })
    })?;
    print_changed(context, &changed, is_renewed)
}

fn print_changed(context: &Context, changed: &Changed, is_renewed: bool) -> Result<Exit, Failure> {
    let exit = if changed.left.is_empty() { Exit::Done } else { Exit::Condition };
    if !context.printer.is_table() {
        context.printer.document("raftctl.settings/v1", changed)?;
        return Ok(exit);
    }
    for difference in &changed.changes {
        context.printer.line(difference)?;
    }
    let note = match (changed.changes.is_empty(), changed.unconfirmed.as_deref()) {
        (true, _) if is_renewed => "created a new witness at the same address".to_owned(),
        (true, _) => "the settings already have these values".to_owned(),
        (false, Some([])) => format!("in effect on all members from entry {}", changed.index),
        (false, Some(names)) => {
            format!("committed as entry {}, but not confirmed by {}", changed.index, names.join(", "))
        }
        (false, None) => "nothing was changed; no node would need a restart".to_owned(),
    };
    context.printer.note(note);
    for command in &changed.left {
        context.printer.line(command)?;
    }
    Ok(exit)
}

/// Replaces the settings about clients by one for each value that changes. Also returns who is locked out.
fn with_single_clients(
    mut wanted: Vec<String>,
    before: &BTreeMap<String, String>,
    after: &BTreeMap<String, String>,
) -> (Vec<String>, Vec<String>) {
    wanted.retain(|setting| !setting.split_once('=').is_some_and(|(key, _)| declared::is_key(key)));
    let mut lockouts = Vec::new();
    for key in declared::keys_in([before, after]) {
        let [was, is] = [before, after].map(|facts| declared::value_in(facts, key));
        if was != is {
            wanted.push(format!("{key}={is}"));
            lockouts.extend(declared::locked_out(key, was, is).into_iter().map(|who| Risk::LockOut(who).text(false)));
        }
    }
    (wanted, lockouts)
}

/// Every key with its default, for completion in a shell.
fn candidates() -> Vec<CompletionCandidate> {
    let of_clients = [(declared::CLIENT_CA, declared::OFF), (declared::PASSWORD_LOGIN, "false")];
    let mut defaults = Shared::default().facts();
    defaults.extend(of_clients.map(|(key, value)| (key.to_owned(), value.to_owned())));
    defaults.into_iter().map(|(key, value)| CompletionCandidate::new(format!("{key}={value}"))).collect()
}

/// Commands as a user types them. They name the cluster if they would otherwise act on another one.
fn command_lines(context: &Context, commands: Vec<Advice>) -> Vec<String> {
    let wording = context.printer.lines().wording();
    commands.into_iter().map(|command| wording.of(command)).collect()
}

/// Commands that the user has to run so that the members match the file.
fn member_commands(view: &View, wanted: &Spec) -> Vec<Advice> {
    let command = |difference| match difference {
        MemberDifference::Missing { name, role } => {
            let role = if role == MemberRole::Learner { " --learner" } else { "" };
            let create = raftctl("token create").with(format_args!("--name {name}{role}"));
            (create, "   # then, on its machine: ", raftctl("join").with("-")).into()
        }
        MemberDifference::LacksVote(name) => raftctl("member promote").with(name).into(),
        MemberDifference::HasVote(name) => raftctl("member demote").with(name).into(),
        MemberDifference::Unlisted(name) => raftctl("member remove").with(name).into(),
    };
    member_differences(&view.config, wanted).into_iter().map(command).collect()
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};
    use raftctl_cli_shared::terminal::lines::Missing;
    use raftctl_kv::codec::Settings;
    use raftctl_raft::{Config, LogId, NodeId, StorageId};

    use super::*;

    #[test]
    fn settings_are_checked_together_with_those_that_stay() {
        let settings = Settings { election_timeout: Duration::from_secs(2), ..Settings::default() };
        let before = Shared { settings, ..Shared::default() };
        let changed = with_changes(&before, &["raft.heartbeat_interval=200ms".to_owned()]).unwrap();
        let expected = Settings { heartbeat_interval: Duration::from_millis(200), ..before.settings.clone() };
        assert_eq!(changed.settings, expected);
        let refused = with_changes(&before, &["raft.heartbeat_interval=3s".to_owned()]);
        assert!(refused.is_err(), "elections would begin between two heartbeats");
        let found = differences(&before.facts(), &changed.facts());
        let expected =
            Difference { key: "raft.heartbeat_interval".to_owned(), from: "50ms".to_owned(), to: "200ms".to_owned() };
        assert_eq!(found, [expected]);
    }

    #[test]
    fn changes_on_other_machines_are_shown_as_commands() {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: format!("host{id}:7101"),
            storage: StorageId(id.into()),
        };
        let config = Config::of((2..=4).map(member).collect(), vec![NodeId(3)]);
        let view = View { config, at: LogId::ZERO, log_time_ms: 0 };
        let mut wanted = spec::read(&Source::Size { cluster: "c".to_owned(), nodes: 3 }, None, &[]).unwrap();
        static COMMANDS: std::sync::LazyLock<clap::Command> = std::sync::LazyLock::new(|| {
            use clap::{Command, Subcommand as _};
            let token = crate::token::Command::augment_subcommands(Command::new("token"));
            let member = crate::member::Command::augment_subcommands(Command::new("member"));
            Command::new("raftctl")
                .subcommands([token, member].map(|one| one.add(raftctl_cli_shared::base::facts::asks_cluster())))
        });
        let lines = raftctl_cli_shared::terminal::lines::Lines::new(|| &COMMANDS, Default::default);
        let context = Context::advising(GlobalArguments::default(), Environment::default(), lines);
        let left = command_lines(&context, member_commands(&view, &wanted));
        assert!(left[0].starts_with("raftctl token create --name n1 "), "{left:?}");
        assert_eq!(left[1..], ["raftctl member promote n3", "raftctl member remove n4"]);

        // The file describes a cluster that is not the one on which commands act by default.
        context.printer.lines().mean(|_, _| Some(Missing::Flags("--cluster prod".to_owned())));
        wanted.nodes[0].role = MemberRole::Learner;
        let left = command_lines(&context, member_commands(&view, &wanted));
        assert!(left[0].starts_with("raftctl token create --cluster prod --name n1 --learner "), "{left:?}");
        assert_eq!(left[2], "raftctl member remove --cluster prod n4");
    }
}
