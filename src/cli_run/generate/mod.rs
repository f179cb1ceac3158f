//! `raftctl generate`: writes files with which systemd, Compose and Kubernetes run nodes, and with which Prometheus
//! watches them.
//!
//! Each tool has a file that creates its texts; this module prints them, or writes them if no existing file would be
//! lost. It starts nothing.

use std::path::{Path, PathBuf};

use raftctl_archive::access::Secrets;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::terminal::generated_files::{OutArgs, deliver, deliver_with_secret};
use raftctl_cluster::spec::{self, Source, Spec};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_recovery::archives::unusable;
use raftctl_storage::layout::EtcdAddress;
use raftctl_transport::identity::GIT_IGNORE_FILE;

mod containers;
mod dashboard;
mod pod_options;
mod prometheus;
mod systemd;
mod user_unit;

/// Generate files for systemd, Docker Compose, Kubernetes or Prometheus
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Run clusters"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl config init
  raftctl generate compose raftctl.yaml --out deploy
  raftctl generate kubernetes raftctl.yaml --image raftctl:0.7.0
  raftctl generate prometheus --out monitoring
  # on a server, with your own hosts and paths:
  raftctl generate systemd --data-dir /srv/raft/n1 > /etc/systemd/system/raftctl-n1.service")]
pub enum Command {
    /// Generate a systemd unit for a node on this machine, or one that starts your local clusters
    Systemd(systemd::Args),

    /// Generate a Compose file and a Dockerfile for the nodes of a cluster file
    Compose(ComposeArgs),

    /// Generate a StatefulSet and related resources for the nodes of a cluster file
    Kubernetes(KubernetesArgs),

    /// Generate alerts and a scrape configuration for Prometheus
    Prometheus(prometheus::Args),
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl config init
  raftctl generate compose raftctl.yaml
  raftctl generate compose raftctl.yaml --out deploy

The nodes form their cluster by themselves, so `docker compose up` is all. The file contains their secret.
docs/deploy/compose.md says how to make the image.")]
#[group(id = "GenerateComposeArgs")]
pub struct ComposeArgs {
    /// Cluster file
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,

    /// Never create an empty cluster: wait for a backup, or for members with data
    #[arg(long)]
    pub no_create: bool,

    #[command(flatten)]
    pub out: OutArgs,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl config init
  raftctl generate kubernetes raftctl.yaml --image raftctl:0.7.0 --out deploy
  raftctl generate kubernetes raftctl.yaml --storage-class fast --storage-size 50Gi --memory 2Gi --cpu 1
  # on a server, with your own hosts and paths:
  raftctl generate kubernetes raftctl.yaml --image registry.example/raftctl:0.7.0 | kubectl apply -f -

The pods form their cluster by themselves, and its members follow `replicas`. A pod that has lost its volume joins
again. The output contains a new secret unless you use --secret. Kubernetes refuses to change --storage-class and
--storage-size later. See docs/deploy/kubernetes.md, also for the Helm chart.")]
#[group(id = "GenerateKubernetesArgs")]
pub struct KubernetesArgs {
    /// Cluster file
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: PathBuf,

    /// Image that contains raftctl, such as one from packaging/image.sh
    #[arg(long, value_name = "IMAGE", default_value = "raftctl:latest")]
    pub image: String,

    /// Name of your own Secret, whose key `secret` has at least 32 random characters [default: a generated one]
    #[arg(long, value_name = "NAME")]
    pub secret: Option<String>,

    #[command(flatten)]
    pub pods: pod_options::PodOptions,

    /// Never create an empty cluster: wait for a backup, or for members with data
    #[arg(long)]
    pub no_create: bool,

    #[command(flatten)]
    pub out: OutArgs,
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Systemd(arguments) => return systemd(context, arguments),
        Command::Compose(ComposeArgs { file, no_create, out }) => {
            let spec = read(context, &file, "in compose.override.yaml")?;
            let secrets = Secrets::read(&spec.backup()).map_err(unusable)?;
            secrets.warning.iter().for_each(|warning| context.printer.alert(warning));
            let backup_files = &secrets.files().collect::<Vec<_>>();
            let options =
                containers::Options { secret: &secret(&out, containers::COMPOSE_FILE), no_create, backup_files };
            let files = containers::compose(&spec, &options);
            refuse_other_project(&out, &files[0].content)?;
            deliver_with_secret(context, &files, out, &[GIT_IGNORE_FILE, ".dockerignore"])?;
        }
        Command::Kubernetes(KubernetesArgs { file, image, secret: own, pods, no_create, out }) => {
            let spec = read(context, &file, "with a Kustomize patch")?;
            pods.check(&spec)?;
            let name = containers::set_name(&spec);
            if !name.ends_with(&spec.cluster) {
                context.printer.warning(format_args!(
                    "its objects are called {name}; no other cluster in the namespace may get that name"
                ));
            }
            if containers::needs_backup_secret(&spec) {
                context
                    .printer
                    .warning(format_args!("the pods wait for the Secret {name}-backup: see docs/reference/stores.md"));
            }
            let secret = &secret(&out, &format!("{name}.yaml"));
            let manifest = containers::kubernetes(
                &spec,
                &image,
                own.as_deref(),
                &pods,
                &containers::Options { secret, no_create, backup_files: &[] },
            );
            // With a Secret of the user, the manifest has none, and belongs into git.
            deliver_with_secret(context, &[manifest], out, if own.is_some() { &[] } else { &[GIT_IGNORE_FILE] })?;
        }
        Command::Prometheus(arguments) if arguments.kubernetes => {
            deliver(context, &prometheus::for_kubernetes(), arguments.out)?
        }
        Command::Prometheus(arguments) => {
            deliver(context, &prometheus::files(context, arguments.file.as_deref())?, arguments.out)?
        }
    }
    Ok(Exit::Done)
}

fn systemd(context: &Context, arguments: systemd::Args) -> Result<Exit, Failure> {
    let (name, is_printed) = (arguments.name.as_deref(), arguments.out.out.is_none());
    let Some(directory) = &arguments.data_dir else {
        let unit = user_unit::unit(context, name)?;
        let next = user_unit::next_steps(&unit.name, is_printed);
        deliver(context, &[unit], arguments.out)?;
        context.printer.note(next);
        return Ok(Exit::Done);
    };
    let unit = systemd::unit(directory, name)?;
    raftctl_hosts::unit::warnings(directory).iter().for_each(|warning| context.printer.warning(warning));
    deliver(context, &[unit], arguments.out)?;
    Ok(Exit::Done)
}

/// Reads the cluster file, and says what containers do differently. `how`: where users put their own changes, so that
/// generating the files again keeps them.
fn read(context: &Context, path: &Path, how: &str) -> Result<Spec, Failure> {
    let spec = spec::read(&Source::File(path.to_path_buf()), None, &[]).map_err(|error| Failure::from(&error))?;
    spec.prefix_warnings().for_each(|warning| context.printer.warning(warning));
    notes(&spec, how).iter().for_each(|note| context.printer.warning(note));
    Ok(spec)
}

fn notes(spec: &Spec, how: &str) -> Vec<String> {
    let is_address = |key: &&str| {
        ["listen", "advertise", "host", "data_dir", "http"].contains(&key.rsplit('.').next().unwrap_or(key))
    };
    let addresses: Vec<&str> = spec.given.iter().map(String::as_str).filter(is_address).collect();
    let is_usual = |address: EtcdAddress| address.is_encrypted() && address.socket().port() == containers::ETCD_PORT;
    let names_login = |address: &str| address.contains("credentials=") || address.contains("auth=role");
    let notes = [
        (!addresses.is_empty())
            .then(|| format!("containers have fixed addresses and paths, without {}", addresses.join(", "))),
        spec.nodes.iter().any(|node| node.own.etcd.is_some_and(|address| !is_usual(address))).then(|| {
            format!("containers serve the etcd API on port {}, to clients with certificates", containers::ETCD_PORT)
        }),
        spec.common.program.is_some().then(|| "the image must have `sh` and your program".to_owned()),
        spec.common
            .backup
            .to
            .as_ref()
            .filter(|address| address.starts_with('/'))
            .map(|directory| format!("all containers must share the directory {directory}: add its mount {how}")),
        spec.common.backup.to.as_ref().filter(|to| !to.starts_with('/') && !names_login(to)).map(|_| {
            "`backup.to` has neither `credentials=FILE` nor `auth=role`: containers need /etc/raftctl/backup-credentials \
             or the variables of their cloud"
                .to_owned()
        }),
        spec.witness.as_ref().map(|witness| {
            format!("each container needs access to the witness {witness}: add its mount or its credentials {how}")
        }),
    ];
    notes.into_iter().flatten().collect()
}

/// The text of the file that `--out` would replace; empty if there is none.
fn replaced_text(out: &OutArgs, name: &str) -> String {
    out.out.as_ref().and_then(|directory| std::fs::read_to_string(directory.join(name)).ok()).unwrap_or_default()
}

/// The secret of the file that `--out` would replace, so that the same command writes the same file.
fn secret(out: &OutArgs, name: &str) -> String {
    containers::secret_in(&replaced_text(out, name))
}

/// Compose names volumes after the project. Under another name, it would start an empty cluster.
fn refuse_other_project(out: &OutArgs, content: &str) -> Result<(), Failure> {
    let project = |text: &str| Some(text.lines().find_map(|line| line.strip_prefix("name: "))?.trim().to_owned());
    match (project(&replaced_text(out, containers::COMPOSE_FILE)), project(content)) {
        (Some(old), Some(new)) if out.force && old != new => {
            Err(Failure::new(Code::Usage, format!("this would rename the Compose project {old} to {new}"))
                .cause("the cluster would start empty, on new volumes")
                .fix(format!(
                    "write `cluster: {old}` in the cluster file; for a second cluster, use another directory"
                )))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_containers_do_differently_is_said() {
        let said =
            |text: &str| notes(&spec::parse("f.yaml", &format!("cluster: demo\n{text}"), None, &[]).unwrap(), "there");
        let notes =
            said("nodes: [{name: a, listen: '10.0.0.1:7'}]\nprogram: bank\nstorage: {sync: none}\netcd: 127.0.0.1:0\n");
        assert!(notes.len() == 3 && notes[0].ends_with("without nodes.a.listen"), "{notes:?}");
        assert!(said("nodes: 2\nwitness: /mnt/raft\n")[0].ends_with("credentials there"));
        assert!(said("nodes: 1\netcd: 0.0.0.0:2379\n").is_empty());
    }
}
