//! `raftctl hunt`: riddles. A simulated cluster breaks one rule of Raft. The command writes the files of its nodes, and
//! the player names the rule.

mod remains;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::{facts, files};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::targets::worlds::script_failure;
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::text::catalogue::{self, rules};
use raftctl_cli_shared::text::hints;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_learn::{RIDDLES, Riddle};
use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::script::record_script_story;
use raftctl_storage::layout;
use raftctl_story::{Story, What};
use raftctl_view::library;
use serde::{Deserialize, Serialize};

use self::remains::Remains;

/// File in the state directory with the progress of the player.
const PROGRESS_FILE: &str = "hunt.json";

/// File with the number of the riddle, beside its nodes.
const NUMBER_FILE: &str = ".riddle";

/// Find out from the files of its nodes which rule of Raft a broken cluster violates
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Learn"), add = facts::chooses_no_cluster())]
#[command(after_help = "\
Each riddle writes the data directories of a few nodes, as a simulated cluster left them, and says what its users
noticed.
One rule of Raft was violated. Read the logs on disk and what the nodes did, and name the rule.

Examples:
  raftctl hunt                            list the riddles
  raftctl hunt 3                          write the nodes of riddle 3 into the directory hunt-3
  raftctl log diff hunt-3/n1 hunt-3/n2 hunt-3/n3
  raftctl hunt 3 --hint
  raftctl explain                         all rules
  raftctl hunt 3 R20                      your answer")]
pub struct Args {
    /// Number of the riddle [default: list all]
    #[arg(value_name = "RIDDLE", value_parser = clap::value_parser!(u8).range(1..=RIDDLES.len() as i64))]
    pub riddle: Option<u8>,

    /// Your answer: the rule that the nodes violate
    #[arg(value_name = "RULE", conflicts_with_all = ["hint", "solution"])]
    pub rule: Option<String>,

    /// Print the next hint
    #[arg(long, requires = "riddle", conflicts_with = "solution")]
    pub hint: bool,

    /// Print the answer
    #[arg(long, requires = "riddle")]
    pub solution: bool,

    /// Directory for the nodes [default: hunt-RIDDLE]
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath, requires = "riddle")]
    pub dir: Option<PathBuf>,
}

/// The progress of the player.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Progress {
    solved: BTreeSet<u8>,
    /// Number of hints that were read for each riddle.
    hints: BTreeMap<u8, usize>,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let path = selection::home(&context.environment)?.join(PROGRESS_FILE);
    // If the file cannot be read, the player begins again.
    let read = fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let mut progress: Progress = read.unwrap_or_default();
    let Some(number) = arguments.riddle else { return list(context, &progress) };
    let riddle = &RIDDLES[usize::from(number) - 1];
    if let Some(word) = &arguments.rule {
        let is_right = judge(context, number, riddle, word)?;
        if is_right && progress.solved.insert(number) {
            save(&path, &progress)?;
        }
        return Ok(if is_right { Exit::Done } else { Exit::Condition });
    }
    if arguments.solution {
        print_solution(context, number, riddle, None)?;
    } else if arguments.hint {
        let read = progress.hints.entry(number).or_default();
        *read = (*read + 1).min(riddle.hints.len());
        let hint = &riddle.hints[*read - 1];
        save(&path, &progress)?;
        print_answer(context, number, None, false, hint, None)?;
    } else {
        show(context, number, riddle, arguments.dir.as_deref())?;
    }
    Ok(Exit::Done)
}

fn save(path: &Path, progress: &Progress) -> Result<(), Failure> {
    let text = serde_json::to_vec(progress).expect("progress is plain data");
    if let Some(home) = path.parent() {
        fs::create_dir_all(home).map_err(|error| {
            Failure::new(Code::Unwritable, format!("cannot create {}", home.display())).because(&error)
        })?;
    }
    files::write_open_file(path, &text)
}

fn list(context: &Context, progress: &Progress) -> Result<Exit, Failure> {
    let listed = (1..).zip(RIDDLES.iter()).map(|(number, riddle)| {
        object! {
            riddle: number,
            level: riddle.level,
            title: &riddle.title,
            solved: progress.solved.contains(&number),
            hints: progress.hints.get(&number).copied().unwrap_or_default(),
        }
    });
    if !context.printer.is_table() {
        context.printer.document("raftctl.hunts/v1", &object! { riddles: listed.collect::<Vec<_>>() })?;
        return Ok(Exit::Done);
    }
    let mut table = Table::new(&[">RIDDLE", ">LEVEL", "TITLE", "SOLVED"]);
    for one in listed {
        let solved = match (one.solved, one.hints) {
            (false, _) => "no",
            (true, 0) => "yes",
            (true, 1) => "yes, with a hint",
            (true, _) => "yes, with all hints",
        };
        table.row(
            [one.riddle.to_string(), one.level.to_string(), one.title.to_owned(), solved.to_owned()].map(Cell::from),
        );
    }
    context.printer.table(&table)?;
    let next = (1..).zip(RIDDLES.iter()).map(|(number, _)| number).find(|number| !progress.solved.contains(number));
    if let Some(next) = next {
        context.printer.next_step(raftctl("hunt").with(next));
    }
    Ok(Exit::Done)
}

/// The story of a riddle under these rules.
fn story_of(riddle: &Riddle, rules: Rules) -> Result<Story, Failure> {
    let script = library::find(&riddle.script).expect("every riddle has its script");
    record_script_story(script.text, rules).map_err(|fault| script_failure(Path::new(script.name), &fault))
}

/// Writes the files of the nodes, and prints what their users have noticed.
fn show(context: &Context, number: u8, riddle: &Riddle, directory: Option<&Path>) -> Result<(), Failure> {
    let usual = PathBuf::from(format!("hunt-{number}"));
    let directory = directory.unwrap_or(&usual);
    let nodes = remains::of(&story_of(riddle, Rules::without(riddle.rule))?);
    if files::is_free(directory) {
        write(number, &nodes, directory).map_err(|error| {
            Failure::new(Code::Unwritable, format!("cannot write the nodes to {}", directory.display()))
                .because(&error)
                .fix("choose another directory with --dir")
        })?;
    } else if !has_nodes_of(number, &nodes, directory) {
        let what = format!("{} contains files that do not belong to riddle {number}", directory.display());
        return Err(Failure::new(Code::Unwritable, what).fix("choose another directory with --dir, or delete it first"));
    }
    let paths: Vec<PathBuf> = nodes.keys().map(|name| directory.join(name)).collect();
    let printer = &context.printer;
    if !printer.is_table() {
        let nodes: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
        let document = object! { riddle: number, title: &riddle.title, symptom: &riddle.symptom, nodes };
        return printer.document("raftctl.hunt/v1", &document);
    }
    let bold = anstyle::Style::new().bold();
    printer.line(format_args!("{bold}{number}. {}{bold:#}\n", riddle.title))?;
    printer.line_with("", &riddle.symptom)?;
    printer.line("\nOne rule of Raft was violated. Look for it:")?;
    example_commands(directory, &paths).iter().try_for_each(|line| printer.line(format_args!("  {line}")))?;
    printer.line(format_args!("  raftctl hunt {number} --hint"))?;
    printer.line(format_args!("\nThen name it, such as: raftctl hunt {number} R20   (raftctl explain lists the rules)"))
}

/// Commands that show the nodes, for users to copy.
fn example_commands(directory: &Path, nodes: &[PathBuf]) -> [String; 4] {
    let paths: Vec<String> = nodes.iter().map(|path| quoted_path(path)).collect();
    [
        format!("raftctl log diff {}", paths.join(" ")),
        format!("raftctl log show {}", paths[0]),
        format!("raftctl inspect {}", paths[0]),
        format!("cat {}/*/node.log | sort", quoted_path(directory)),
    ]
}

/// Writes the nodes of a riddle, and its number last.
fn write(number: u8, nodes: &BTreeMap<String, Remains>, directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    remains::write(nodes, directory)?;
    fs::write(directory.join(NUMBER_FILE), format!("{number}\n"))
}

/// Whether the directory has all nodes of this riddle. Earlier versions wrote no number; the log is the last file of
/// each node.
fn has_nodes_of(number: u8, nodes: &BTreeMap<String, Remains>, directory: &Path) -> bool {
    match fs::read_to_string(directory.join(NUMBER_FILE)) {
        Ok(text) => text.trim() == number.to_string(),
        Err(_) => nodes.keys().all(|name| layout::node_log(&directory.join(name)).exists()),
    }
}

/// The number of a rule: `R47` for `R47-own`, which is a part of it.
fn number_of(id: &str) -> &str {
    id.split('-').next().unwrap_or(id)
}

/// Prints whether this is the rule, and if not, why it cannot be.
fn judge(context: &Context, number: u8, riddle: &Riddle, word: &str) -> Result<bool, Failure> {
    let guess = number_of(word).to_uppercase();
    let rules = rules();
    let Some(page) = rules.iter().find(|rule| rule.rule == guess && guess.starts_with('R')) else {
        let failure = Failure::new(Code::NoPage, format!("there is no rule `{word}`"));
        let known = rules.iter().map(|rule| rule.rule).filter(|rule| rule.starts_with('R'));
        return Err(match hints::did_you_mean(&guess, known) {
            Some(near) => failure.fix(raftctl("explain").with(near)),
            None => failure.fix((raftctl("explain"), " lists the rules")),
        });
    };
    if guess == number_of(riddle.rule.id()) {
        print_solution(context, number, riddle, Some(&guess))?;
        return Ok(true);
    }
    let why = match riddle.tempting.get(&guess) {
        Some(why) => why.clone(),
        None => effect_without(riddle, &guess)?,
    };
    let text = format!("Not {guess}: {}\n{why}", page.meaning);
    print_answer(context, number, Some(&guess), false, &text, None)?;
    Ok(false)
}

/// What the same steps do in a cluster that breaks the guessed rule and keeps all others.
fn effect_without(riddle: &Riddle, guess: &str) -> Result<String, Failure> {
    let parts: Vec<Rule> = Rule::all().filter(|rule| number_of(rule.id()) == guess).collect();
    for part in &parts {
        let broken = story_of(riddle, Rules::without(*part))?.records().find_map(|record| match record.what {
            What::Broken { says, .. } => Some(says),
            _ => None,
        });
        if let Some(says) = broken {
            return Ok(format!("Without it, the same steps also fail, but in a different way: {says}."));
        }
    }
    Ok(match parts.is_empty() {
        true => "These nodes follow it.".to_owned(),
        false => "With only that rule disabled, the same steps violate no guarantee.".to_owned(),
    })
}

fn print_solution(context: &Context, number: u8, riddle: &Riddle, guess: Option<&str>) -> Result<(), Failure> {
    let id = number_of(riddle.rule.id());
    let rules = catalogue::rules();
    let page = rules.iter().find(|rule| rule.rule == id).expect("every rule has its page");
    let source = page.source.as_ref().map_or_else(String::new, |source| format!(" ({source})"));
    let right = if guess.is_some() { "Right: " } else { "" };
    let text = format!("{right}{id} is violated. {}{source}\n{}", page.meaning, riddle.solution);
    let view = format!("raftctl view {} --break {}", riddle.script, riddle.rule.id());
    print_answer(context, number, guess, guess.is_some(), &text, Some(&view))
}

fn print_answer(
    context: &Context,
    riddle: u8,
    guess: Option<&str>,
    right: bool,
    text: &str,
    view: Option<&str>,
) -> Result<(), Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        return printer.document("raftctl.hunt-answer/v1", &object! { riddle, guess, right, text, view });
    }
    text.lines().try_for_each(|line| printer.line_with("", line))?;
    view.map_or(Ok(()), |view| printer.line(format_args!("\nWatch it happen: {view}")))
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};

    use super::*;

    #[test]
    fn commands_for_the_nodes_can_be_copied_whatever_their_directory_is_called() {
        let commands = example_commands(Path::new("my riddle"), &["my riddle/n1".into(), "my riddle/n2".into()]);
        assert_eq!(commands[0], "raftctl log diff 'my riddle/n1' 'my riddle/n2'");
        assert_eq!(commands[3], "cat 'my riddle'/*/node.log | sort");
    }

    #[test]
    fn a_riddle_is_not_shown_over_the_nodes_of_another_one() {
        let folder = tempfile::tempdir().unwrap();
        let directory = folder.path().join("new/nodes");
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let show = |number: u8| show(&context, number, &RIDDLES[usize::from(number) - 1], Some(&directory));
        assert_eq!(show(3), Ok(()));
        assert_eq!(show(3), Ok(()), "the player reads it again");
        let refused = show(4).unwrap_err();
        assert!(refused.code == Code::Unwritable && refused.what.contains("riddle 4"), "{refused:?}");
        fs::remove_file(directory.join(NUMBER_FILE)).unwrap();
        assert_eq!(show(3), Ok(()), "an earlier version has written the nodes");
        fs::remove_dir_all(directory.join("n1")).unwrap();
        assert!(show(3).is_err(), "a node is missing");
    }
}
