//! Every example in every `--help`, typed from top to bottom by a user who has followed the README, and who is not in
//! the checkout.
//!
//! Examples below the line `MARK` need other machines, or directories of the system. They are only parsed. No other
//! example may name a host, and the `PATH` has no program that reaches one. `examples/stand_ins.txt` has what a user
//! brings along: files, programs, ids and times.

use std::collections::BTreeMap;
use std::fs;
use std::net::IpAddr;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::Instant;

use raftctl_cli::help;
use raftctl_cli_shared::base::facts;
use rustix::process::{Pid, Signal, kill_process_group};

use crate::common::{Home, TIMEOUT, free_address, has_program, wait_for};

/// The line in a list of examples below which they need another machine.
const MARK: &str = "# on a server, with your own hosts and paths:";

/// The only programs besides raftctl that examples can start.
const PROGRAMS: &[&str] =
    &["bash", "sh", "cat", "chmod", "cp", "date", "grep", "head", "ln", "mkdir", "python3", "sed", "seq", "tail"];

/// Programs whose work is not raftctl's. They only read their input.
const STUBS: &[&str] = &["cargo", "deploy", "etcdctl", "jq", "man"];

/// Fixed ports in examples, which are replaced by free ones.
const ADDRESSES: &[&str] = &["127.0.0.1:2379", "127.0.0.1:7101", "127.0.0.1:7102", "127.0.0.1:7103"];

/// Exit codes of commands that have worked: done, no such key, and a condition does not hold.
const ANSWERS: &[i32] = &[0, 3, 5];

/// Number of homes that are used at the same time.
const WORKERS: usize = 4;

/// Variable with the beginning of the commands whose examples are run, such as `cluster up`.
const ONLY: &str = "EXAMPLES_OF";

/// The examples of one command.
struct Page {
    /// Such as `raftctl cluster up`.
    command: String,
    here: Vec<String>,
    elsewhere: Vec<String>,
    /// The lines of `stand_ins.txt` for this command, as keys and values.
    stand_ins: Vec<(String, String)>,
}

fn checkout() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn pages() -> Vec<Page> {
    let root = help::command();
    let stand_ins = fs::read_to_string(checkout().join("tests/processes/documentation/examples/stand_ins.txt"))
        .expect("it is there");
    let commands = [(String::new(), &root)].into_iter().chain(facts::commands(&root));
    let page = |(words, command): (String, &clap::Command)| {
        let command_line = format!("raftctl {words}").trim().to_owned();
        let text = command.get_after_help().map(ToString::to_string).unwrap_or_default();
        let (_, list) = text.split_once("Examples:\n").unwrap_or_else(|| panic!("{command_line} has no examples"));
        let list = list.split("\n\n").next().unwrap_or_default();
        let (here, elsewhere) = list.split_once(MARK).unwrap_or((list, ""));
        // Two blanks separate an example from its description.
        let lines = |text: &str| -> Vec<String> {
            let lines = text.lines().filter_map(|line| line.trim().split("  ").next());
            lines.filter(|line| !line.is_empty()).map(str::to_owned).collect()
        };
        let stand_ins = stand_ins_for(&stand_ins, &command_line);
        Page { command: command_line, here: lines(here), elsewhere: lines(elsewhere), stand_ins }
    };
    commands.map(page).collect()
}

fn stand_ins_for(text: &str, command: &str) -> Vec<(String, String)> {
    let is_meant = |name: &str| name.strip_suffix('*').map_or(name == command, |start| command.starts_with(start));
    let (mut found, mut applies) = (Vec::new(), false);
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
            Some(names) => applies = names.split(", ").any(is_meant),
            None if applies => {
                let (key, value) = line.split_once(": ").unwrap_or_else(|| panic!("no key in {line:?}"));
                found.push((key.to_owned(), value.to_owned()));
            }
            None => {}
        }
    }
    found
}

impl Page {
    fn values(&self, key: &'static str) -> impl Iterator<Item = &str> {
        self.stand_ins.iter().filter(move |(one, _)| one == key).map(|(_, value)| value.as_str())
    }

    fn pairs(&self, key: &'static str) -> impl Iterator<Item = (&str, &str)> {
        self.values(key).map(|value| value.split_once(" =>").expect("a pair")).map(|(one, other)| (one, other.trim()))
    }

    /// The value of the first pair with this key whose first half is in the example.
    fn value_for(&self, key: &'static str, example: &str) -> Option<&str> {
        self.pairs(key).find(|(part, _)| format!("{example}$").contains(part)).map(|(_, value)| value)
    }

    /// Pages with the same name here share a home.
    fn home(&self) -> &str {
        match self.values("home").last() {
            Some("own") => &self.command,
            shared => shared.unwrap_or_default(),
        }
    }
}

/// The words of a line without their quotes.
fn words(line: &str) -> Vec<String> {
    let (mut words, mut quote) = (vec![String::new()], None);
    for letter in line.chars() {
        match (quote, letter) {
            (None, '\'' | '"') => quote = Some(letter),
            (Some(open), _) if open == letter => quote = None,
            (None, ' ') => words.push(String::new()),
            _ => words.last_mut().expect("there is a word").push(letter),
        }
    }
    words
}

/// The first word that names another machine or a directory of the system.
fn foreign_word(line: &str) -> Option<String> {
    let is_foreign = |word: &&str| {
        let has_port = word.rsplit_once(':').is_some_and(|(host, port)| {
            // Times and the revisions of etcd have a colon, too.
            let is_name = host.starts_with(char::is_alphabetic) && host != "etcd";
            let is_remote = host.parse::<IpAddr>().is_ok_and(|address| !address.is_loopback());
            port.parse::<u16>().is_ok() && (is_name || is_remote || host.starts_with('['))
        });
        let is_address = word.parse::<IpAddr>().is_ok_and(|address| !address.is_loopback());
        let is_system_path = word.trim_start_matches('@').starts_with('/');
        let names_host = word.contains("://") || word.contains(".example") || ["ssh", "--endpoint"].contains(word);
        has_port || is_address || is_system_path || names_host
    };
    line.split([' ', ',', '=', '\'', '"']).find(is_foreign).map(str::to_owned)
}

/// Parses each command of raftctl in a line, also inside of quotes, and runs nothing.
fn syntax_errors(line: &str) -> Vec<String> {
    let words = words(line);
    let commands = words.split(|word| ["|", "&&", ">"].contains(&word.as_str()));
    let commands = commands.filter(|command| command.first().is_some_and(|first| first == "raftctl"));
    let errors = commands.filter_map(|command| Some(help::command().try_get_matches_from(command).err()?.to_string()));
    let inner = words.iter().filter(|word| word.starts_with("raftctl ")).flat_map(|word| syntax_errors(word));
    errors.chain(inner).collect()
}

/// The first steps of the README, on which examples may rely, and a restart of its cluster.
const FIRST_STEPS: [&str; 6] =
    ["cluster up -d", "submit put colour green", "cluster kill leader", "get colour", "cluster down", "cluster up -d"];

/// A user with a home directory, who has taken the first steps.
struct User {
    home: Home,
    /// The working directory: a new one for each page.
    folder: PathBuf,
}

impl User {
    fn new() -> User {
        let home = Home::new();
        let programs = home.0.path().join("bin");
        fs::create_dir(&programs).expect("a directory can be made");
        let path = std::env::var_os("PATH").unwrap_or_default();
        let find =
            |name: &str| std::env::split_paths(&path).map(|folder| folder.join(name)).find(|file| file.is_file());
        for name in PROGRAMS {
            // The `python3` of a version manager needs more programs than these.
            let file = Some(Path::new("/usr/bin").join(name)).filter(|file| file.is_file()).or_else(|| find(name));
            symlink(file.expect("it is installed"), programs.join(name)).expect("a link can be made");
        }
        for name in STUBS {
            symlink(checkout().join("tests/processes/documentation/examples/stub.sh"), programs.join(name))
                .expect("a link");
        }
        symlink(env!("CARGO_BIN_EXE_raftctl"), programs.join("raftctl")).expect("a link can be made");
        let user = User { folder: home.0.path().to_owned(), home };
        for command in FIRST_STEPS {
            user.run(&format!("raftctl {command}"), &[0]).unwrap_or_else(|error| panic!("{error}"));
        }
        user
    }

    /// Starts a line in a process group of its own. Variables that it sets are kept for the next one.
    fn start(&self, line: &str, output: &str) -> Child {
        let home = self.home.0.path();
        let output = fs::File::create(home.join(output)).expect("a file can be written");
        let script = format!(
            "set -ao pipefail; . \"$CHECKOUT/tests/processes/documentation/examples/files.sh\"; . ./.variables 2>&-\n{line}\n\
             code=$?; export -p >.variables; exit $code"
        );
        let mut shell = Command::new(home.join("bin/bash"));
        shell.args(["-c", &script]).current_dir(&self.folder).process_group(0).env_clear();
        shell.env("HOME", home).env("RAFTCTL_HOME", home.join(".local/state/raftctl")).env("PATH", home.join("bin"));
        shell.env("CHECKOUT", checkout()).env("TMPDIR", home).env("TZ", "UTC");
        shell.stdin(Stdio::null()).stdout(output.try_clone().expect("a file can be shared")).stderr(output);
        shell.spawn().expect("there is a shell")
    }

    fn output(&self, name: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.home.0.path().join(name)).expect("it was created")).into_owned()
    }

    fn run(&self, line: &str, exits: &[i32]) -> Result<(), String> {
        let mut shell = self.start(line, "output");
        let code = wait_for(line, || shell.try_wait().expect("it is ours")).code();
        let is_expected = code.is_some_and(|code| exits.contains(&code));
        let output = self.output("output");
        // The gate repeats only the first lines of a failure, and a lesson prints hundreds before its error.
        let error = &output[output.find("error[").unwrap_or(0)..];
        if is_expected { Ok(()) } else { Err(format!("$ {line}\nends with {code:?}: {error}")) }
    }

    /// Runs a command that does not end by itself, until it prints `text`. `meanwhile` gives it something to print.
    fn run_until(&self, line: &str, text: &str, meanwhile: Option<&str>) -> Result<(), String> {
        let (mut shell, began) = (self.start(line, "endless"), Instant::now());
        let is_printed = |output: &str| !output.is_empty() && output.contains(text);
        let output = wait_for(line, || {
            // A failure here shows as output that never comes.
            let _ = meanwhile.map(|line| self.run(line, &[0]));
            let is_over = shell.try_wait().expect("it is ours").is_some() || began.elapsed() > TIMEOUT / 2;
            Some(self.output("endless")).filter(|output| is_over || is_printed(output))
        });
        // It may have ended.
        let _ = kill_process_group(Pid::from_child(&shell), Signal::TERM);
        shell.wait().expect("it is ours");
        if is_printed(&output) && !output.contains("error[") {
            Ok(())
        } else {
            Err(format!("$ {line}\nprints {output}"))
        }
    }

    /// Types the examples of a page, up to the first that fails.
    fn follow(&mut self, page: &Page) -> Result<(), String> {
        self.folder = self.home.0.path().join(page.command.replace(' ', "-"));
        fs::create_dir(&self.folder).expect("a directory can be made");
        page.values("given").try_for_each(|line| self.run(line, &[0]))?;
        for example in &page.here {
            if let Some(word) = foreign_word(example) {
                return Err(format!("$ {example}\nis not run, because it names {word}"));
            }
            let line = page.pairs("replace").fold(format!("{example}$"), |line, (old, new)| line.replace(old, new));
            let line = ADDRESSES.iter().fold(line.trim_end_matches('$').to_owned(), |line, fixed| {
                if line.contains(fixed) { line.replace(fixed, &free_address()) } else { line }
            });
            let other = page.value_for("exit", example).map(|code| code.parse().expect("an exit code"));
            match page.value_for("until", example) {
                Some(text) => self.run_until(&line, text, page.values("meanwhile").next())?,
                None => self.run(&line, &[ANSWERS, other.as_slice()].concat())?,
            }
        }
        Ok(())
    }
}

/// Follows these pages; those of one home in their order, and several homes at a time.
fn follow(is_wanted: impl Fn(&Page) -> bool) {
    if !has_program("bash") || !has_program("python3") {
        return;
    }
    let pages = pages();
    let mut homes: BTreeMap<&str, Vec<&Page>> = BTreeMap::new();
    for page in pages.iter().filter(|page| is_wanted(page) && !page.here.is_empty()) {
        homes.entry(page.home()).or_default().push(page);
    }
    let mut homes: Vec<Vec<&Page>> = homes.into_values().collect();
    homes.sort_by_key(|pages| pages.iter().map(|page| page.here.len()).sum::<usize>());
    let (homes, failures) = (Mutex::new(homes), Mutex::new(Vec::new()));
    let next = || homes.lock().expect("no worker has failed").pop();
    let work = || {
        while let Some(pages) = next() {
            let mut user = User::new();
            for page in pages {
                let failure = user.follow(page).err().map(|error| format!("{} --help\n{error}", page.command));
                failures.lock().expect("no worker has failed").extend(failure);
            }
        }
    };
    std::thread::scope(|scope| (0..WORKERS).for_each(|_| drop(scope.spawn(work))));
    let failures = failures.into_inner().expect("no worker has failed");
    assert!(failures.is_empty(), "{}\nsee tests/processes/documentation/examples/stand_ins.txt", failures.join("\n"));
}

#[test]
fn examples_that_need_another_machine_are_marked_and_have_the_right_syntax() {
    let mut wrong = Vec::new();
    for Page { command, here, elsewhere, .. } in pages() {
        let unmarked = here.iter().filter_map(|line| foreign_word(line));
        wrong.extend(unmarked.map(|word| format!("{command}: the example with {word} belongs below `{MARK}`")));
        let of_checkout =
            here.iter().chain(&elsewhere).filter(|line| line.contains("clusters/") || line.contains("tests/"));
        wrong.extend(of_checkout.map(|line| format!("{command}: only a checkout has the file of `{line}`")));
        wrong.extend(elsewhere.iter().flat_map(|line| syntax_errors(line)).map(|error| format!("{command}: {error}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// The examples of a command as a terminal of this width shows them.
fn printed_examples(root: &mut clap::Command, page: &Page) -> String {
    let help = root.try_get_matches_from_mut(page.command.split(' ').chain(["--help"])).expect_err("help is an error");
    let text = help::text(&help.render());
    let (_, list) = text.split_once("Examples:\n").expect("it has examples");
    list.lines().take_while(|line| line.is_empty() || line.starts_with(' ')).collect::<Vec<_>>().join("\n")
}

/// The commands that bash finds in a text. They are the body of a function that is printed, and never called.
fn parsed_by_bash(text: &str) -> String {
    let script = format!("examples() {{\n{text}\n}}; declare -f examples");
    let output = Command::new("bash").args(["-c", &script]).output().expect("bash runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("help is text")
}

#[test]
fn a_shell_gets_the_same_commands_from_the_help_at_any_width() {
    if !has_program("bash") {
        return;
    }
    let pages = pages();
    let meant: Vec<&str> =
        pages.iter().flat_map(|page| page.here.iter().chain(&page.elsewhere)).map(String::as_str).collect();
    assert!(meant.len() > 400);
    let meant = parsed_by_bash(&meant.join("\n"));
    for width in [20, 60, 80] {
        let mut root = help::shown_within(width);
        let printed = pages.iter().map(|page| printed_examples(&mut root, page)).collect::<Vec<_>>().join("\n");
        for (pasted, meant) in parsed_by_bash(&printed).lines().zip(meant.lines()) {
            assert_eq!(pasted, meant, "at {width} columns");
        }
        for line in printed.lines().filter(|_| width >= 60) {
            let has_long_word = line.contains('\'') || line.split_whitespace().count() <= 3;
            assert!(line.chars().count() <= width || has_long_word, "{line}");
            // An interactive zsh runs comments.
            assert!(!line.starts_with("  #") || !line.contains(['\'', '"', '`', ';', '|', '&', '>', '$']), "{line}");
        }
    }
}

#[test]
fn hosts_and_wrong_options_are_noticed() {
    for line in ["a --peer n2=10.0.9.2:7101", "a n1.example", "a | ssh n4", "a db:7101", "a > /etc/b", "a s3://b"] {
        assert!(foreign_word(line).is_some(), "{line}");
    }
    assert_eq!(foreign_word("a 127.0.0.1:0 '2026-12-18 10:00' ./n1 ~/b demo.tar:n1"), None);
    assert_eq!(syntax_errors("raftctl token create --no | ssh n4 'raftctl join - --neither'").len(), 2);
}

#[test]
fn the_examples_of_the_first_help_work_after_the_readme() {
    follow(|page| page.command == "raftctl");
}

#[test]
#[ignore = "thorough"]
fn the_examples_of_every_command_work_after_the_readme() {
    let start = format!("raftctl {}", std::env::var(ONLY).unwrap_or_default());
    follow(|page| page.command.starts_with(&start));
}
