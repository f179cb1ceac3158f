//! What users read, word for word: help, plans, questions and errors. The transcripts are in `snapshots/`, and
//! `hosts::over_ssh::snapshots` has those of clusters on hosts.

use std::fs;
use std::path::Path;
use std::process::Command;

use raftctl_cli::help;

use crate::common::{Home, Ran, assert_recorded, isolate_shell, raftctl, replay, results};

const BINARY: &str = env!("CARGO_BIN_EXE_raftctl");

/// Replays `snapshots/NAME.txt` in an empty home.
fn replay_here(name: &str) {
    let home = Home::new();
    let work = home.0.path().join(".work");
    fs::create_dir(&work).expect("the home can be written");
    replay(&format!("snapshots/{name}.txt"), &[(&work, "[WORK]"), (home.0.path(), "[HOME]")], |line| {
        let mut shell = Command::new("sh");
        isolate_shell(&mut shell, Path::new(BINARY));
        shell.args(["-ec", line]).current_dir(&work).env("RAFTCTL_HOME", home.0.path());
        shell
    });
}

/// The words of `command` and of all commands below it, hidden ones too.
fn command_lines(command: &clap::Command, words: &str) -> Vec<String> {
    let mut lines = vec![words.to_owned()];
    for below in command.get_subcommands().filter(|below| below.get_name() != "help") {
        lines.extend(command_lines(below, &format!("{words} {}", below.get_name())));
    }
    lines
}

#[test]
#[ignore = "thorough"]
fn help() {
    let home = Home::new();
    let mut lines = vec!["raftctl -h".to_owned()];
    lines.extend(command_lines(&help::command(), "raftctl").iter().map(|words| format!("{words} --help")));
    let mut transcript = "# The help of every command, 100 columns wide.\n".to_owned();
    for line in lines {
        let words: Vec<&str> = line.split(' ').skip(1).collect();
        let mut command = raftctl(home.0.path(), &words);
        command.env("COLUMNS", "100").env("NO_COLOR", "1");
        let ran = Ran::from(command.output().expect("the binary runs"));
        transcript += &format!("\n$ {line}\n{}", results(&ran));
    }
    assert_recorded("snapshots/help.txt", &transcript.replace(env!("CARGO_PKG_VERSION"), "[VERSION]"));
}

#[test]
fn errors_without_a_cluster() {
    replay_here("errors_without_a_cluster");
}

#[test]
#[ignore = "thorough"]
fn errors_of_a_cluster() {
    replay_here("errors_of_a_cluster");
}

#[test]
#[ignore = "thorough"]
fn creation() {
    replay_here("creation");
}

#[test]
#[ignore = "thorough"]
fn edits() {
    replay_here("edits");
}

#[test]
#[ignore = "thorough"]
fn lifecycle() {
    replay_here("lifecycle");
}

#[test]
#[ignore = "thorough"]
fn members() {
    replay_here("members");
}

#[test]
#[ignore = "thorough"]
fn certificates() {
    replay_here("certificates");
}

#[test]
#[ignore = "thorough"]
fn recovery() {
    replay_here("recovery");
}

#[test]
#[ignore = "thorough"]
fn witness() {
    replay_here("witness");
}
