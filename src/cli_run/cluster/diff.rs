//! `raftctl cluster diff`: shows what `cluster up` would change in an existing cluster.

use std::path::PathBuf;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::{context_of, read_record};
use raftctl_cli_shared::local::project_file::note_unused_file;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::plan::Plan;
use raftctl_cluster::drive::Driver;
use raftctl_cluster::plan::{FileGoal, Goal};
use raftctl_cluster::spec::{self, Source};
use raftctl_cluster::steps::Description;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};

use super::over_ssh;
use super::remembered::original_description;
use super::request::{overrides, refuse_hosts};
use super::show::{Comparison, show_diff};
use super::this_machine::ThisMachine;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl cluster diff
  raftctl config init --name demo
  raftctl cluster diff raftctl.yaml
  raftctl cluster diff raftctl.yaml --set http=off
  raftctl cluster diff -o json | jq -r '.differences[].key'

Changes nothing. Exits with 0 if the cluster matches the file, and with 5 if there are differences.")]
pub struct Args {
    /// Cluster file; `-` is stdin [default: the file that the cluster was created from]
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// Override a key of the file; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,

    /// Short for --set etcd=ADDRESS
    #[arg(long, value_name = "ADDRESS")]
    pub etcd: Option<String>,

    /// Short for --set program=COMMAND
    #[arg(long, value_name = "COMMAND")]
    pub program: Option<String>,

    /// Short for --set witness=ADDRESS
    #[arg(long, value_name = "ADDRESS")]
    pub witness: Option<String>,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let Args { file, set, etcd, program, witness } = arguments;
    let short = [("etcd", etcd.as_deref()), ("program", program.as_deref()), ("witness", witness.as_deref())];
    let set = overrides(&set, &short);
    let (cluster, (spec, file)) = match file {
        None => {
            if let Some(saved) = selection::on_hosts(context)? {
                return Err(Failure::new(
                    Code::Usage,
                    format!("{} runs on hosts, so its file must be named", saved.name),
                )
                .fix(raftctl("cluster diff").with("FILE")));
            }
            let (cluster, _) = selection::local_cluster(context)?;
            note_unused_file(context, &cluster.name, "cluster diff");
            let known = original_description(&cluster, &set)?;
            (cluster, known)
        }
        Some(path) => {
            let source = if path.as_os_str() == "-" { Source::Stdin } else { Source::File(path) };
            let name = context.global.cluster.as_deref();
            let spec = spec::read_to_start(&source, name, &set).map_err(|error| Failure::from(&error))?;
            spec.prefix_warnings().for_each(|warning| context.printer.warning(warning));
            if spec.has_hosts() {
                return over_ssh::diff(context, &Description { spec, file: source.stored_path(), is_fresh: false });
            }
            refuse_hosts(context, &spec.cluster)?;
            let cluster = selection::named(&selection::home(&context.environment)?, &spec.cluster)?;
            let known = read_record(&cluster.directory)?.and_then(|record| record.file);
            if let Some(known) = known.filter(|known| source.stored_path().is_some_and(|path| path != *known)) {
                context.printer.note(format_args!("{} belongs to another file, {}", cluster.name, known.display()));
            }
            (cluster, (spec, source.stored_path()))
        }
    };
    selection::advise_about(context, selection::About::Local(cluster.name.clone()));
    let description = Description { spec, file: file.clone(), is_fresh: false };
    let goal = Goal::File(Box::new(FileGoal { description, purge: false, adopts: true, backup: None }));
    let mut machine = ThisMachine::new(context, &cluster, goal.clone());
    machine.options.only_looks = true;
    let mut driver = Driver::new(goal);
    let failure = |halt| machine.failure(halt, "the comparison");
    let round = driver.look(&machine.backend()).map_err(failure)?;
    let refused = driver.check(&machine.backend(), &round).err().map(failure);
    let asks = machine.questions(&round.plan.all_questions())?;
    let comparison = Comparison::of(Some(&context_of(context, &cluster)), &round.plan.steps, asks);
    show_diff(context, file.as_deref(), &Plan::of(&cluster.name, Vec::new(), Vec::new(), refused.as_ref()), &comparison)
}
