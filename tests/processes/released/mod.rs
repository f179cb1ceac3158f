//! Released features stay (`tests/released/`): commands with their flags, codes, variables, the fields of JSON
//! documents, HTTP answers, and programs that use the library. Additions are allowed; a missing feature would break
//! users' scripts.

use std::collections::BTreeSet;
use std::path::Path;

use raftctl_cli::help;
use raftctl_cli_shared::text::catalogue;
use raftctl_diagnostic::Exit;
use serde_json::Value;

mod formats;
mod http;
mod json;
mod upgrade;
mod variables;
mod versions;

// The examples of the previous release, unchanged. They only have to compile.
#[expect(dead_code, reason = "it is a program")]
#[path = "../../released/library/bank.rs"]
mod bank;
#[expect(dead_code, reason = "it is a program")]
#[path = "../../released/library/bank_with_fee.rs"]
mod bank_with_fee;
#[expect(dead_code, reason = "it is a program")]
#[path = "../../released/library/client.rs"]
mod client;
#[expect(dead_code, reason = "it is a program")]
#[path = "../../released/library/count_keys.rs"]
mod count_keys;
#[expect(dead_code, reason = "it is a program")]
#[path = "../../released/library/explore.rs"]
mod explore;
#[expect(dead_code, reason = "it is a program")]
#[path = "../../released/library/lease.rs"]
mod lease;

/// Heading in the list of commands for the flags that all of them accept.
const EVERY: &str = "every command";

#[test]
fn every_command_flag_and_word_can_still_be_typed() {
    let mut root = help::command();
    root.build();
    let text = released("commands.txt");
    let lines: Vec<(&str, Vec<&str>)> = text
        .lines()
        .filter_map(|line| line.split_once(':'))
        .map(|(command, words)| (command, words.split_whitespace().collect()))
        .collect();
    let (_, common) = lines.iter().find(|(command, _)| *command == EVERY).expect("the list has what all take");
    let mut missing = Vec::new();
    for (command, words) in lines.iter().filter(|(command, _)| *command != EVERY) {
        let path = command.split(' ').filter(|word| *word != "raftctl");
        let Some(found) = path.into_iter().try_fold(&root, |at, name| at.find_subcommand(name)) else {
            missing.push(format!("raftctl {command}"));
            continue;
        };
        let known = words_of(found);
        let gone = words.iter().chain(common).filter(|word| !known.contains(**word));
        missing.extend(gone.map(|word| format!("raftctl {command}: {word}")));
    }
    assert!(lines.len() > 100, "the list is read as it is written");
    assert!(missing.is_empty(), "this could be typed once:\n{}", missing.join("\n"));
}

/// Flags, subcommands and fixed values that a command accepts, including hidden ones. The value of a flag follows it:
/// `--output=json`. `$NAME` is a variable that replaces a flag.
fn words_of(command: &clap::Command) -> BTreeSet<String> {
    let below = command.get_subcommands().flat_map(clap::Command::get_name_and_visible_aliases);
    let mut words: BTreeSet<String> = below.map(str::to_owned).collect();
    words.extend(command.get_subcommands().flat_map(clap::Command::get_all_aliases).map(str::to_owned));
    for argument in command.get_arguments() {
        let long = argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
        words.extend(long.map(|name| format!("--{name}")));
        if let Some(name) = argument.get_long().filter(|_| argument.get_action().takes_values()) {
            let values = argument.get_possible_values();
            let values = values.iter().flat_map(|value| value.get_name_and_aliases());
            words.extend(values.map(|value| format!("--{name}={value}")));
        }
        let short = argument.get_short().into_iter().chain(argument.get_all_short_aliases().unwrap_or_default());
        words.extend(short.map(|letter| format!("-{letter}")));
        words.extend(argument.get_env().map(|name| format!("${}", name.display())));
        if argument.is_positional() {
            words.extend(argument.get_possible_values().iter().map(|value| value.get_name().to_owned()));
        }
    }
    words
}

#[test]
fn every_exit_code_error_code_and_rule_means_what_it_meant() {
    let exits = [
        Exit::Done,
        Exit::Failed,
        Exit::Usage,
        Exit::Absent,
        Exit::Unavailable,
        Exit::Condition,
        Exit::Unknown,
        Exit::Corrupt,
        Exit::Interrupted,
    ];
    let exits = exits.map(|exit| format!("{exit:?} {}", exit.code()));
    let errors = catalogue::pages().map(|page| format!("{} {}", page.code, page.exit.code()));
    let rules = catalogue::rules().into_iter().map(|rule| rule.rule.to_owned());
    let known: BTreeSet<String> = exits.into_iter().chain(errors).chain(rules).collect();
    let text = released("codes.txt");
    let gone: Vec<&str> = text.lines().filter(|line| !line.starts_with('#') && !known.contains(*line)).collect();
    assert!(text.lines().count() > 100, "the list is read as it is written");
    assert!(gone.is_empty(), "scripts know these codes:\n{}", gone.join("\n"));
}

/// The parts of a list: a request, and the fields that its answer has had since it was released.
fn asked(list: &str) -> Vec<(&str, BTreeSet<&str>)> {
    let parts = list.split("\n\n").skip(1).map(|part| part.split_once('\n').expect("an answer has fields"));
    parts.map(|(asked, found)| (asked, found.lines().map(str::trim).collect())).collect()
}

/// Every field as a path, such as `members[].name`, and the name of the schema.
fn collect(place: &str, value: &Value, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                let path = if place.is_empty() { name.clone() } else { format!("{place}.{name}") };
                collect(&path, value, found);
                if let Some(schema) = value.as_str().filter(|_| path == "schema") {
                    found.insert(format!("schema {schema}"));
                }
                found.insert(path);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| collect(&format!("{place}[]"), item, found)),
        _ => {}
    }
}

fn released(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(name);
    std::fs::read_to_string(path).expect("the list is there")
}
