//! The real nodes of a lesson: a temporary cluster, on which the lesson runs commands, and whose events it collects.

use std::future::pending;
use std::io;
use std::path::PathBuf;
use std::pin::pin;
use std::process::{ExitStatus, Output, Stdio};
use std::time::Duration;

use clap::ValueEnum as _;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{ColorWhen, GlobalArguments};
use raftctl_cli_shared::connection::live::LiveRecords;
use raftctl_cli_shared::connection::remote::block_on;
use raftctl_cli_shared::local::clusters::temporary::{LESSON_WORD, TemporaryCluster};
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::processes::program_copy::serve_command;
use raftctl_cli_shared::processes::program_examples::Example;
use raftctl_cli_shared::text::event_condition::Condition;
use raftctl_client::story::{Closeness, since_boot_us};
use raftctl_cluster::spec::Source;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_learn::{Cluster, Digest, EventLine};
use raftctl_story::{Record, What};
use raftctl_system::process::own_program;
use tokio::process::Command;
use tokio::task::JoinHandle;

use super::commands::LessonCommand;

/// Timeout of one attempt to see what the lesson expects. Further attempts follow.
const LOOK_TIMEOUT: &str = "10s";

/// Maximum number of records that are kept for a step.
const RECORDS_MAX: usize = 10_000;

/// Pause between two attempts.
const PAUSE: Duration = Duration::from_millis(100);

/// Maximum number of attempts to prepare the nodes for a lesson. Each may take as long as a command waits for its
/// answer.
const TRIES_MAX: u32 = 20;

/// A command in the background: its line, and its output when it has ended.
type BackgroundCommand = (String, JoinHandle<io::Result<Output>>);

/// The nodes of a lesson, and their events.
pub(super) struct Lab {
    /// This binary.
    program: PathBuf,
    /// The name of the cluster.
    name: String,
    color: Option<ColorWhen>,
    live: LiveRecords,
    digest: Digest,
    /// The records since the present step began, and the time of its beginning.
    records: Vec<Record>,
    step_began_us: u64,
    background: Vec<BackgroundCommand>,
}

/// The result of a command.
#[derive(Clone, Debug, Default)]
pub(super) struct CommandOutput {
    pub(super) exit: i32,
    pub(super) stdout: String,
    pub(super) stderr: String,
}

impl From<io::Result<Output>> for CommandOutput {
    fn from(output: io::Result<Output>) -> CommandOutput {
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        match output {
            Ok(output) => CommandOutput {
                exit: output.status.code().unwrap_or(1),
                stdout: text(output.stdout),
                stderr: text(output.stderr),
            },
            Err(error) => CommandOutput { exit: 1, stdout: String::new(), stderr: error.to_string() },
        }
    }
}

/// Starts the cluster of a lesson, and calls `work` with it. Removes the cluster afterwards, even if `work` has failed.
///
/// # Errors
/// The cluster does not start or cannot be removed, or `work` has failed.
pub(super) fn with_lab<T>(
    context: &Context,
    cluster: &Cluster,
    interrupt: &Interrupt,
    work: impl AsyncFnOnce(Lab) -> Result<T, Failure>,
) -> Result<T, Failure> {
    // Messages about the start and end of the cluster would only distract the learner.
    let context = &context.with(GlobalArguments { quiet: true, ..context.global.clone() });
    let source = Source::Size { cluster: LESSON_WORD.to_owned(), nodes: cluster.nodes };
    let mut set: Vec<String> = cluster.set.iter().map(|(key, value)| format!("{key}={value}")).collect();
    set.extend(program_of(cluster)?.map(|command| format!("program={command}")));
    let temporary = TemporaryCluster::start(context, LESSON_WORD, &source, &set, |_| {}, &|| interrupt.is_over())?;
    let outcome = match interrupt.is_over() {
        true => Err(interrupted()),
        false => block_on(async { work(Lab::open(&temporary.context(context)).await?).await }),
    };
    let removed = temporary.remove(context);
    outcome.and_then(|result| removed.map(|()| result))
}

/// The command of the program that the nodes run.
fn program_of(cluster: &Cluster) -> Result<Option<String>, Failure> {
    let Some(name) = &cluster.program else { return Ok(None) };
    match Example::from_str(name, false) {
        Ok(_) => Ok(serve_command(Some(name))),
        Err(_) => Err(Failure::new(Code::InvalidLesson, format!("no program for lessons is called `{name}`"))
            .fix((raftctl("program check").with("--help"), " lists them below --example"))),
    }
}

pub(super) fn interrupted() -> Failure {
    Failure::new(Code::Interrupted, "the lesson was interrupted")
        .cause("its cluster is removed, and your guesses are kept")
}

/// Waits for `work`, and meanwhile collects the events of the cluster.
///
/// # Errors
/// The user has pressed Ctrl-C.
pub(super) async fn collect_during<T>(
    lab: &mut Option<Lab>,
    interrupt: &mut Interrupt,
    work: impl Future<Output = T>,
) -> Result<T, Failure> {
    let mut work = pin!(work);
    loop {
        let records = async {
            match lab.as_mut() {
                Some(lab) => lab.live.next().await,
                None => pending().await,
            }
        };
        tokio::select! {
            result = &mut work => return Ok(result),
            records = records => lab.iter_mut().for_each(|lab| lab.take(&records)),
            () = interrupt.wait() => return Err(interrupted()),
        }
    }
}

impl Lab {
    async fn open(context: &Context) -> Result<Lab, Failure> {
        let program = own_program().map_err(|error| {
            Failure::new(Code::Unreadable, "cannot determine the path of this binary").because(&error)
        })?;
        Ok(Lab {
            program,
            name: context.global.cluster.clone().expect("a temporary cluster is selected by its name"),
            color: context.global.color,
            live: LiveRecords::open(context, None, Closeness::Events).await?,
            digest: Digest::default(),
            records: Vec::new(),
            step_began_us: 0,
            background: Vec::new(),
        })
    }

    fn take(&mut self, records: &[Record]) {
        for record in records {
            self.digest.take(record);
            if record.at_us < self.step_began_us {
                // From events before this step, the digest needs only the roles of the nodes. Drops the lines about
                // them.
                self.digest.take_lines();
            } else if self.records.len() < RECORDS_MAX {
                self.records.push(record.clone());
            }
        }
    }

    /// Begins a new step, and forgets the events of the last one.
    pub(super) fn begin_step(&mut self) {
        self.step_began_us = since_boot_us();
        self.records.clear();
        self.digest.take_lines();
    }

    /// The events of this step, without those that an earlier call has returned.
    pub(super) fn take_events(&mut self) -> Vec<EventLine> {
        let newest = self.live.rest();
        self.take(&newest);
        self.digest.take_lines()
    }

    /// Whether an event of this step meets the condition.
    pub(super) fn has_event(&mut self, condition: &Condition) -> bool {
        self.records.iter().any(|record| match &record.what {
            What::Event { node, what, term, index, .. } => condition.holds(what, Some(node), *term, *index),
            What::Fault { node, what, .. } => condition.holds(what, node.as_deref(), None, None),
            _ => false,
        })
    }

    /// Runs a command on this cluster. The command ends if the future is dropped.
    pub(super) fn run(&self, command: &LessonCommand) -> impl Future<Output = CommandOutput> + use<> {
        output_of(self.prepare(command))
    }

    /// Runs a command that the lesson repeats until it shows what is expected.
    pub(super) fn look(&self, command: &LessonCommand) -> impl Future<Output = CommandOutput> + use<> {
        let mut process = self.prepare(command);
        if command.timeout().is_some() {
            process.env("RAFTCTL_TIMEOUT", LOOK_TIMEOUT);
        }
        output_of(process)
    }

    /// Runs a command that prints in the terminal itself, as if the user had typed it outside of the lesson.
    pub(super) fn run_at_terminal(
        &self,
        command: &LessonCommand,
    ) -> impl Future<Output = io::Result<ExitStatus>> + use<> {
        let mut process = self.prepare(command);
        if self.color == Some(ColorWhen::Never) {
            process.env("RAFTCTL_COLOR", "never");
        }
        process.stdout(Stdio::inherit()).stderr(Stdio::inherit()).status()
    }

    /// Runs a command in the background.
    pub(super) fn start(&mut self, command: &LessonCommand) {
        let mut process = self.prepare(command);
        self.background.push((command.line.clone(), tokio::spawn(async move { process.output().await })));
    }

    /// Takes the commands in the background. The caller waits for their end.
    pub(super) fn take_background(&mut self) -> Vec<BackgroundCommand> {
        std::mem::take(&mut self.background)
    }

    /// The name of the cluster.
    pub(super) fn cluster(&self) -> &str {
        &self.name
    }

    /// The process of a command, with the variables that select this cluster.
    fn prepare(&self, command: &LessonCommand) -> Command {
        let mut process = Command::new(&self.program);
        process.args(&command.arguments).env("RAFTCTL_CLUSTER", &self.name).kill_on_drop(true);
        // An endpoint would take precedence over the cluster.
        for name in ["RAFTCTL_ENDPOINT", "RAFTCTL_IDENTITY", "RAFTCTL_OUTPUT", "RAFTCTL_TIMEOUT"] {
            process.env_remove(name);
        }
        if let Some(timeout) = command.timeout() {
            process.env("RAFTCTL_TIMEOUT", timeout);
        }
        process.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        process
    }
}

fn output_of(mut process: Command) -> impl Future<Output = CommandOutput> {
    let output = process.output();
    async { CommandOutput::from(output.await) }
}

/// Brings the nodes to the state in which the lesson begins: all run and are connected, and the right one leads.
/// `is_used`: another lesson has changed these nodes.
///
/// # Errors
/// The nodes do not reach that state, or the user has pressed Ctrl-C.
pub(super) async fn prepare(
    lab: &mut Option<Lab>,
    interrupt: &mut Interrupt,
    cluster: &Cluster,
    is_used: bool,
) -> Result<(), Failure> {
    let mut lines = Vec::new();
    if is_used {
        lines.extend(["cluster resume", "cluster start", "cluster heal"].map(str::to_owned));
        lines.push(format!("cluster scale {} --yes", cluster.nodes));
    }
    if let Some(leader) = &cluster.leader {
        lines.push(format!("leader transfer --to {leader}"));
    }
    lines.push("status --wait healthy".to_owned());
    let mut run = async |line: &str| {
        let command = LessonCommand::read(line).expect("it is a command for lessons");
        let running = lab.as_ref().expect("there is a cluster").run(&command);
        collect_during(lab, interrupt, running).await
    };
    let mut last = CommandOutput::default();
    for _ in 0..TRIES_MAX {
        for line in &lines {
            last = run(line).await?;
        }
        let leader = run("leader").await?;
        if last.exit == 0 && cluster.leader.as_ref().is_none_or(|wanted| leader.stdout.trim() == wanted) {
            return Ok(());
        }
        tokio::time::sleep(PAUSE).await;
    }
    Err(Failure::new(Code::NoEffect, "the nodes of the lesson did not become ready").cause(last.stderr))
}

/// Waits a moment before the next attempt.
pub(super) async fn pause(lab: &mut Option<Lab>, interrupt: &mut Interrupt) -> Result<(), Failure> {
    collect_during(lab, interrupt, tokio::time::sleep(PAUSE)).await
}
