//! Temporary clusters for commands that test, measure or teach. The command deletes the cluster when it ends.

use std::path::Path;

use raftctl_backends::local::failures::creation_failure;
use raftctl_cluster::leftover;
use raftctl_cluster::local::{LocalCluster, LocalNode};
use raftctl_cluster::spec::{self, Source, Spec};
use raftctl_cluster::temporary::{self, TemporaryCluster as Library};
use raftctl_diagnostic::{Code, Failure};
use raftctl_system::clock::wall_ms;

use super::variables::{self, Variable};
use super::{ProgressPrinter, context_of, start_failure, wait_until_ready};
use crate::Context;
use crate::base::files::create_home;
use crate::connection::shared_settings::change_shared;
use crate::targets::selection;

/// First word in the names of clusters for lessons.
pub const LESSON_WORD: &str = "learn";

/// Options for running a command with a temporary cluster.
#[derive(Clone, Debug, clap::Args)]
pub struct LocalArgs {
    /// Use a temporary cluster with this many nodes
    #[arg(long, value_name = "NODES", value_parser = clap::value_parser!(u8).range(1..=9), help_heading = "Cluster")]
    pub local: Option<u8>,

    /// With --local: override a key of the cluster file; repeatable
    #[arg(long, value_name = "KEY=VALUE", requires = "local", help_heading = "Cluster")]
    pub set: Vec<String>,
}

impl LocalArgs {
    /// # Errors
    /// The user has also named another cluster.
    pub fn refuse_another(&self, context: &Context) -> Result<(), Failure> {
        if self.local.is_some() && (context.global.cluster.is_some() || !context.global.endpoint.is_empty()) {
            return Err(Failure::new(
                Code::Usage,
                "--local creates a new cluster, so no other cluster can be specified",
            ));
        }
        Ok(())
    }

    /// Starts a temporary cluster if the user has specified `--local`; returns none otherwise.
    ///
    /// # Errors
    /// As `TemporaryCluster::start`.
    pub fn start(
        &self,
        context: &Context,
        word: &str,
        is_interrupted: &dyn Fn() -> bool,
    ) -> Result<Option<TemporaryCluster>, Failure> {
        let Some(nodes) = self.local else { return Ok(None) };
        let source = Source::Size { cluster: word.to_owned(), nodes: usize::from(nodes) };
        TemporaryCluster::start(context, word, &source, &self.set, |_| {}, is_interrupted).map(Some)
    }
}

/// A temporary cluster. The caller must call `remove` or `keep` in the end.
pub struct TemporaryCluster(Library);

impl TemporaryCluster {
    /// Creates a cluster and starts it. Its name is `word`, `-` and six hexadecimal digits. Returns when the cluster
    /// accepts writes and all nodes are connected, or when `is_interrupted` returns true. Call it from the main thread,
    /// as `process::spawn` demands.
    ///
    /// `source` describes the nodes and settings. Its name, addresses, backup and witness are ignored. `set` overrides
    /// keys, and `adjust` may change the description afterwards.
    ///
    /// # Errors
    /// The description is invalid, or the cluster does not start. All its files are deleted then.
    pub fn start(
        context: &Context,
        word: &str,
        source: &Source,
        set: &[String],
        adjust: impl FnOnce(&mut Spec),
        is_interrupted: &dyn Fn() -> bool,
    ) -> Result<TemporaryCluster, Failure> {
        let home = selection::home(&context.environment)?;
        let name = temporary::name(word);
        let mut spec = spec::read_to_start(source, Some(&name), set).map_err(|error| Failure::from(&error))?;
        adjust(&mut spec);
        for key in temporary::turn_off_stores(&mut spec) {
            context.printer.warning(format_args!(
                "a temporary cluster does not use the `{key}` of its file; to give it its own, add --set {key}=ADDRESS"
            ));
        }
        let witness = spec.witness.clone();
        create_home(&home)?;
        remove_leftovers(context, &home);
        let made = Library::make(&home, spec, wall_ms()).map_err(|error| creation_failure(&name, &error))?;
        let mut temporary = TemporaryCluster(made);
        match temporary.bring_up(context, witness, is_interrupted) {
            Ok(()) => Ok(temporary),
            Err(failure) => {
                temporary.remove_or_warn(context);
                Err(failure)
            }
        }
    }

    /// The context of the command, with this cluster selected.
    pub fn context(&self, context: &Context) -> Context {
        // This context has `Lines` of its own, so that the final advice of the command does not name the deleted
        // cluster.
        let context = context.detached(context.global.clone());
        let mut context = context_of(&context, &self.0.cluster);
        // If the user has specified an identity, it belongs to another cluster.
        context.global.identity = None;
        context
    }

    /// The variables with which a command finds this cluster.
    pub fn variables(&self, context: &Context) -> Result<Vec<Variable>, Failure> {
        variables::of_cluster(context, &self.0.cluster)
    }

    fn bring_up(
        &mut self,
        context: &Context,
        witness: Option<String>,
        is_interrupted: &dyn Fn() -> bool,
    ) -> Result<(), Failure> {
        let nodes = selection::nodes(&self.0.cluster)?;
        self.start_nodes(context, &nodes)?;
        let context = &self.context(context);
        wait_until_ready(context, &self.0.cluster, &[], is_interrupted)?;
        // Only a leader can give a cluster its witness.
        match witness.filter(|_| !is_interrupted()) {
            Some(address) => change_shared(context, &[format!("witness={address}")]).map(drop),
            None => Ok(()),
        }
    }

    fn start_nodes(&mut self, context: &Context, nodes: &[LocalNode]) -> Result<(), Failure> {
        let printer = ProgressPrinter::new(context);
        self.0.start(nodes, &|progress| printer.print(progress)).map_err(|error| start_failure(context, error))
    }

    /// Starts a node that was killed. Call it from the main thread.
    ///
    /// # Errors
    /// There is no such node, or it does not start.
    pub fn start_node(&mut self, context: &Context, name: &str) -> Result<(), Failure> {
        let node = selection::node_named(&self.0.cluster, name)?;
        self.start_nodes(context, &[node])
    }

    /// Stops the nodes gracefully, and deletes the cluster.
    ///
    /// # Errors
    /// A node is still running, or files cannot be deleted.
    pub fn remove(self, context: &Context) -> Result<(), Failure> {
        let printer = ProgressPrinter::new(context);
        Ok(self.0.remove(&|progress| printer.print(progress))?)
    }

    /// Stops the nodes gracefully, and returns the cluster with its data and logs.
    ///
    /// # Errors
    /// A node is still running.
    pub fn keep(self, context: &Context) -> Result<LocalCluster, Failure> {
        let printer = ProgressPrinter::new(context);
        Ok(self.0.keep(&|progress| printer.print(progress))?)
    }

    /// Whether someone else has deleted the cluster.
    pub fn is_gone(&self) -> bool {
        self.0.cluster.directory.try_exists().is_ok_and(|exists| !exists)
    }

    /// `remove` for a command that already returns another error: it only warns if the cluster cannot be deleted.
    pub fn remove_or_warn(self, context: &Context) {
        let name = self.0.cluster.name.clone();
        if let Err(failure) = self.remove(context) {
            let cause = failure.cause.as_deref().unwrap_or("unknown cause");
            context.printer.warning(format_args!("{}: {cause}; raftctl cluster down {name} --purge", failure.what));
        }
    }
}

/// Deletes temporary clusters whose command was killed.
fn remove_leftovers(context: &Context, home: &Path) {
    for (cluster, removed) in leftover::remove(home) {
        match removed.map_err(Failure::from) {
            Ok(()) => {
                let name = cluster.name;
                context.printer.note(format_args!("{name}: removed; an interrupted command had left it behind"));
            }
            Err(failure) => {
                context.printer.warning(format_args!("{}, left behind by an interrupted command", failure.what))
            }
        }
    }
}
