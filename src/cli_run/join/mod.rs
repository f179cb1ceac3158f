//! `raftctl join`: makes a node on this machine a member of a cluster, with a token.

use std::io::{BufRead as _, BufReader, ErrorKind, IsTerminal as _, Read as _};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::new_member::{Place, Prepared, check_joined, prepare};
use raftctl_cli_shared::local::node_process::{self, Said, save, start};
use raftctl_cli_shared::targets::node_settings::{NodeFlags, other_hosts};
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::joined::has_joined;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::codec::text::TextReader;
use raftctl_kv::codec::token::{TOKEN_CHARACTERS_MAX, Token};
use raftctl_node::Supervision;
use raftctl_raft::{ENTRY_VERSION_NEWEST, NodeId};
use raftctl_storage::layout::NodeFile;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

mod watch;

/// Add a new node on this machine to a cluster
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Run clusters"), add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl token create | ssh n4 'raftctl join - --listen 10.0.0.4:7101'
  raftctl join @/run/secrets/token --name n4 --listen 10.0.0.4:7101 --data-dir /srv/raft/n4
  raftctl join - --prepare --data-dir /srv/raft/n4 && systemctl start raftctl

The node joins as a learner and becomes a voter automatically once it has caught up. To start it again later, run
`raftctl node --data-dir DIR`. If the directory has already joined, its node is simply started, at the addresses given.
A token for another cluster is then refused.")]
pub struct Args {
    /// Where the token of `token create` is: `-` for stdin, or @FILE
    #[arg(value_name = "TOKEN")]
    pub token: String,

    /// Name of the node [default: the name in the token, or one based on its ID]
    #[arg(long, value_name = "NODE", value_parser = node_name)]
    pub name: Option<String>,

    /// Address to listen on [default: this machine's address on the route to the cluster, port 7101 or a free one]
    #[arg(long, value_name = "ADDR:PORT")]
    pub listen: Option<SocketAddr>,

    /// Address for other nodes and clients [default: the listen address]
    #[arg(long, value_name = "HOST:PORT")]
    pub advertise: Option<String>,

    /// Directory to create for the node [default: one in the state directory]
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub data_dir: Option<PathBuf>,

    /// IP address and TCP port for health checks and metrics, or `off`, as for `raftctl node`
    #[arg(long, value_name = "ADDRESS")]
    pub http: Option<String>,

    /// IP address and TCP port for the etcd v3 API, as for `raftctl node`
    #[arg(long, value_name = "ADDRESS")]
    pub etcd: Option<String>,

    /// Additional host name by which etcd clients reach the node, for its certificate; repeatable, or `off`
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    pub etcd_name: Vec<String>,

    /// Command that runs your own program, the same as on the other nodes, for `raftctl call`
    #[arg(long, value_name = "COMMAND")]
    pub program: Option<String>,

    /// Never become a voter: keep a copy of the data to serve reads
    #[arg(long)]
    pub learner: bool,

    /// Create the directory without starting the node
    #[arg(long)]
    pub prepare: bool,
}

/// Time for the cluster to admit the node.
const TIMEOUT: Duration = Duration::from_secs(60);

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let services = NodeFlags {
        http: arguments.http.clone(),
        etcd: arguments.etcd.clone(),
        etcd_name: arguments.etcd_name.clone(),
        program: arguments.program.clone(),
        ..NodeFlags::default()
    };
    // An invalid name must not use up the token.
    other_hosts(&services, &NodeFlags::in_environment(&context.environment))?;
    if let Some(dir) = arguments.data_dir.as_deref().filter(|dir| has_joined(dir)) {
        check_joined(dir, offered_token(&arguments.token).as_ref())?;
        let known = NodeFile::read(dir).map(|file| format!(" {} as {}", file.cluster, file.name));
        context.printer.note(format_args!("{} has already joined{}", dir.display(), known.unwrap_or_default()));
        let listen = arguments.listen.map(|address| address.to_string());
        let settings = NodeFlags { listen, advertise: arguments.advertise.clone(), ..services };
        let given = Said { directory: dir, file: None, name: None, settings: &settings };
        save(context, &given)?;
        print_known(context, dir)?;
        if arguments.prepare {
            return Ok(Exit::Done);
        }
        return node_process::run(context, dir.to_path_buf(), Supervision::None, ENTRY_VERSION_NEWEST);
    }
    let token = read_token(&arguments.token)?;
    let place = Place {
        name: arguments.name.clone(),
        listen: arguments.listen,
        advertise: arguments.advertise.clone(),
        directory: arguments.data_dir.clone(),
        stays_learner: arguments.learner,
    };
    let prepared = prepare(context, &token, &place, context.timeout_or(TIMEOUT))?;
    report(context, &prepared)?;
    if prepared.others_serve_etcd && arguments.etcd.is_none() {
        let (name, directory) = (&prepared.name, quoted_path(&prepared.directory));
        context.printer.alert(format_args!(
            "unlike other members, {name} does not serve the etcd API\nif it should, start it once with: raftctl node \
             --data-dir {directory} --etcd ADDRESS"
        ));
    }
    let given = Said { directory: &prepared.directory, file: None, name: None, settings: &services };
    if arguments.prepare {
        save(context, &given)?;
        context
            .printer
            .note(format_args!("start it with: raftctl node --data-dir {}", quoted_path(&prepared.directory)));
        return Ok(Exit::Done);
    }
    watch::begin(context, &prepared);
    start(context, &given, Supervision::None, ENTRY_VERSION_NEWEST)
}

fn report(context: &Context, prepared: &Prepared) -> Result<(), Failure> {
    let Prepared { cluster, name, id, address, directory, .. } = prepared;
    if !context.printer.is_table() {
        return print_document(context, (cluster, name), *id, address, directory);
    }
    context.printer.note(format_args!("{name} is now a member of {cluster}, at {address}, in {}", directory.display()));
    Ok(())
}

/// Prints the document of a node that has joined before. Scripts that join again need it, too.
fn print_known(context: &Context, directory: &Path) -> Result<(), Failure> {
    if context.printer.is_table() {
        return Ok(());
    }
    // If the file is damaged, the start of the node reports that.
    let Ok(known) = NodeFile::read(directory) else { return Ok(()) };
    let directory = std::path::absolute(directory).map_err(|error| unusable(directory, &error))?;
    print_document(context, (&known.cluster, &known.name), known.id, &known.advertise, &directory)
}

fn print_document(
    context: &Context,
    (cluster, node): (&str, &str),
    id: NodeId,
    address: &str,
    directory: &Path,
) -> Result<(), Failure> {
    let data_dir = directory.display().to_string();
    let joined = object! { cluster, node, id: id.0.to_string(), address, data_dir };
    context.printer.document("raftctl.join/v1", &joined)?;
    context.printer.flush()
}

fn read_token(source: &str) -> Result<Token, Failure> {
    let wrong = |because: &(dyn std::error::Error + 'static)| {
        Failure::new(Code::InvalidToken, "invalid token")
            .because(because)
            .fix(("create a new token with ", raftctl("token create")))
    };
    let text = match source.strip_prefix('@') {
        _ if source == "-" => read_token_text(std::io::stdin().lock()).map_err(|error| wrong(&error))?,
        Some(path) => std::fs::File::open(path).and_then(read_token_text).map_err(|error| match error.kind() {
            ErrorKind::InvalidData => wrong(&error),
            // The file may appear later. Services would not try again after the usual exit code of this error.
            _ => Failure::new(Code::Unreadable, format!("cannot read {path}"))
                .because(&error)
                .fix("specify the file that contains the token")
                .exit(Exit::Failed),
        })?,
        None => {
            let on_stdin = || same_command().with("token", "-");
            let token: Token = source.parse().map_err(|error| {
                wrong(&error).or_try(("a token has the addresses of the members; pass it on stdin: ", on_stdin()))
            })?;
            return Err(Failure::new(Code::Usage, "a token cannot be passed as an argument")
                .cause("other users of this machine can see it there, and could join as a voter")
                .fix((format!("revoke the token {}, and pass a new one on stdin: ", token.id), on_stdin())));
        }
    };
    text.parse().map_err(|error| wrong(&error))
}

/// The token for a node that has joined. A missing or invalid one is no obstacle: the node has already used it.
fn offered_token(source: &str) -> Option<Token> {
    let text = match source.strip_prefix('@') {
        _ if source == "-" => piped_token()?,
        Some(path) => std::fs::File::open(path).and_then(read_token_text).ok()?,
        None => source.to_owned(),
    };
    text.parse().ok()
}

/// The token on stdin, if one arrives soon. A node that has joined needs none, so its stdin may stay open and silent.
fn piped_token() -> Option<String> {
    const PATIENCE: Timespec = Timespec { tv_sec: 10, tv_nsec: 0 };
    let stdin = std::io::stdin().lock();
    if stdin.is_terminal() || poll(&mut [PollFd::new(&stdin, PollFlags::IN)], Some(&PATIENCE)).ok()? == 0 {
        return None;
    }
    BufReader::new(TextReader::new(stdin).take(TOKEN_CHARACTERS_MAX as u64 + 2)).lines().next()?.ok()
}

fn read_token_text(source: impl std::io::Read) -> std::io::Result<String> {
    let mut text = String::new();
    TextReader::new(source).take(TOKEN_CHARACTERS_MAX as u64 + 2).read_to_string(&mut text)?;
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_that_cannot_be_read_is_not_taken_for_a_wrong_one() {
        let folder = tempfile::tempdir().unwrap();
        let refused = |name: &str| {
            let failure = read_token(&format!("@{}", folder.path().join(name).display())).unwrap_err();
            (failure.code, failure.exit)
        };
        std::fs::write(folder.path().join("bytes"), [0xff, 0xfe, 0xfd]).unwrap();
        assert_eq!(refused("missing"), (Code::Unreadable, Exit::Failed), "a service tries again");
        assert_eq!(refused(""), (Code::Unreadable, Exit::Failed), "a directory");
        assert_eq!(refused("bytes").0, Code::InvalidToken);
    }
}
