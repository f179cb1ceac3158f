//! `raftctl learn --check`: runs lessons without a user, and reports whether they work.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote::block_on;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_learn::Cluster;

use super::file::LoadedLesson;
use super::lab::{prepare, with_lab};
use super::session::{End, Learner, Session};

/// Maximum number of attempts for a lesson. On a busy machine, real nodes may hold an unexpected election, which is no
/// fault of the lesson.
const TRIES: usize = 3;

pub(super) fn run(context: &Context, lessons: &[LoadedLesson]) -> Result<Exit, Failure> {
    let interrupt = Interrupt::listen()?;
    let mut failures: Vec<Option<(String, Failure)>> = lessons.iter().map(|_| None).collect();
    let mut clusters: Vec<Option<&Cluster>> = Vec::new();
    for loaded in lessons {
        let cluster = loaded.lesson.cluster.as_ref();
        if !clusters.contains(&cluster) {
            clusters.push(cluster);
        }
    }
    // Lessons with the same kind of cluster run on the same nodes, one after the other.
    for cluster in clusters {
        let group: Vec<usize> =
            (0..lessons.len()).filter(|at| lessons[*at].lesson.cluster.as_ref() == cluster).collect();
        let session = Session::new(context, Learner::Check, interrupt.clone(), None);
        match cluster {
            None => block_on(check_all(session, None, lessons, &group, &mut failures))?,
            Some(wanted) => with_lab(context, wanted, &interrupt, async |lab| {
                let session = Session { lab: Some(lab), ..session };
                check_all(session, cluster, lessons, &group, &mut failures).await
            })?,
        }
    }
    report(context, lessons, &failures)?;
    failures.into_iter().flatten().next().map_or(Ok(Exit::Done), |(_, failure)| Err(failure))
}

/// Checks the lessons of a group, which are numbers in `lessons`, and stores a failure for each one that does not work.
async fn check_all(
    mut session: Session<'_>,
    cluster: Option<&Cluster>,
    lessons: &[LoadedLesson],
    group: &[usize],
    failures: &mut [Option<(String, Failure)>],
) -> Result<(), Failure> {
    let mut is_used = false;
    for at in group {
        let loaded = &lessons[*at];
        session.screen.context.printer.detail(format_args!("checking {}", loaded.lesson.title));
        for _ in 0..TRIES {
            if let Some(cluster) = cluster {
                prepare(&mut session.lab, &mut session.interrupt, cluster, is_used).await?;
                is_used = true;
            }
            failures[*at] = match session.take(loaded, &mut Vec::new()).await {
                Ok(()) => None,
                Err(End::Quit) => return Ok(()),
                Err(End::Failed(failure)) => return Err(failure),
                Err(End::Unmet(fault)) => {
                    let mut failure = loaded.refuse(&fault).exit(Exit::Condition);
                    let place = loaded.place_of(&fault.at);
                    (failure.code, failure.what) = (Code::LessonFailed, format!("the lesson does not hold at {place}"));
                    session.screen.context.printer.detail(format_args!("{place}: {fault}"));
                    Some((format!("{place}: {fault}"), failure))
                }
            };
            if failures[*at].is_none() || cluster.is_none() {
                break;
            }
        }
    }
    Ok(())
}

fn report(context: &Context, lessons: &[LoadedLesson], failures: &[Option<(String, Failure)>]) -> Result<(), Failure> {
    let checked: Vec<_> = lessons
        .iter()
        .zip(failures)
        .map(|(loaded, failure)| {
            object! {
                lesson: loaded.lesson.title.clone(),
                questions: loaded.lesson.steps.iter().filter(|step| step.ask.is_some()).count(),
                commands: loaded.lesson.steps.iter().map(|step| step.commands.len()).sum::<usize>(),
                fault: failure.as_ref().map(|(fault, _)| fault.clone()),
            }
        })
        .collect();
    if !context.printer.is_table() {
        return context.printer.document("raftctl.lesson-check/v1", &object! { lessons: checked });
    }
    let mut table = Table::new(&["LESSON", ">QUESTIONS", ">COMMANDS", "RESULT"]);
    for one in checked {
        let result = one.fault.map_or("holds".to_owned(), |fault| format!("fails at {fault}"));
        table.row([one.lesson, one.questions.to_string(), one.commands.to_string(), result].map(Cell::from));
    }
    context.printer.table(&table)
}
