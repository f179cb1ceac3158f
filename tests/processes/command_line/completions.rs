//! TAB in real shells: a completed key is one word of the command line, whatever characters it has, and the shell runs
//! no part of it.
//!
//! In each shell `raftctl` is a function that records its arguments, so the test sees exactly the words that the binary
//! would get. If a TAB takes too long and offers nothing, the test presses it again, however busy the machine is.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::common::{Home, Ran, TIMEOUT, Terminal, found_cluster, has_program, pipe, raftctl, wait_until};

/// Beginnings that are typed after `get`, and the key of each. No two keys begin alike.
const KEYS: &[(&str, &str)] = &[
    ("semi", "semi/1;touch ran"),
    ("user:1", "user:17"),
    ("blank", "blank in it"),
    ("dollar", "dollar$(touch ran)"),
    ("tick", "tick`touch ran`"),
    ("quote", "quote'it\"s"),
    ("star", "star*?[a-z]{1,2}~!"),
    ("back", "back\\slash #x"),
    ("'open", "open quote;touch ran"),
];

/// Keys that are not offered, because users could not read them.
const HIDDEN: &[(&str, &str)] = &[("line", "line\ntouch ran"), ("bell", "bell\u{7}")];

/// Longest wait for a line; after that it is typed again.
const LINE_TIMEOUT: Duration = Duration::from_secs(5);

/// A shell at a terminal.
struct Shell {
    terminal: Terminal,
    place: PathBuf,
}

impl Shell {
    /// Runs `setup` before the first prompt; `PLACE` is the directory of the shell.
    fn start(home: &Home, program: &str, setup: &str) -> Shell {
        let place = home.0.path().join(format!("{program}-place"));
        fs::create_dir(&place).expect("a directory can be made");
        let binary = env!("CARGO_BIN_EXE_raftctl");
        let setup = setup.replace("PLACE", &place.display().to_string()).replace("BINARY", binary);
        fs::write(place.join(".zshrc"), &setup).expect("a file can be written");
        let setup = place.join(".zshrc").display().to_string();
        let command = match program {
            "bash" => format!("bash --noprofile --rcfile {setup} -i"),
            "zsh" => "zsh -i".to_owned(),
            _ => format!("fish --no-config --interactive --init-command 'source {setup}'"),
        };
        let mut terminal = Command::new("sh");
        terminal.args(["-c", &format!("exec {command}")]).current_dir(&place);
        terminal.env("RAFTCTL_HOME", home.0.path()).env("ZDOTDIR", &place).env("HOME", &place).env("TERM", "dumb");
        let terminal = Terminal::open(80, terminal);
        wait_until("the shell has read its setup", || place.join("ready").exists());
        Shell { terminal, place }
    }

    /// Types `line`, with its TABs, and returns the words that the command gets.
    fn enter(&mut self, line: &str) -> Vec<String> {
        let words = self.place.join("words");
        let began = Instant::now();
        loop {
            self.terminal.press(&format!("{line}\r"));
            let typed_at = Instant::now();
            while typed_at.elapsed() < LINE_TIMEOUT {
                if let Ok(text) = fs::read_to_string(&words)
                    && let Some(text) = text.strip_suffix("<end>")
                {
                    fs::remove_file(&words).expect("the words can be removed");
                    return text.split_terminator('\0').map(str::to_owned).collect();
                }
                std::thread::sleep(Duration::from_millis(5));
            }
            assert!(began.elapsed() < TIMEOUT, "{line:?} was never run");
            // An open quote or a question would take the next line as input.
            self.terminal.press("\x03");
        }
    }

    /// Types `typed` and a TAB, until the shell has completed it.
    fn complete(&mut self, typed: &str, expected: &[&str]) {
        let began = Instant::now();
        loop {
            let words = self.enter(&format!("raftctl {typed}\t"));
            if words == expected {
                return;
            }
            let last = typed.rsplit(' ').next().expect("something is typed").trim_matches('\'');
            let is_as_typed = words.last().is_some_and(|word| word.ends_with(last));
            assert!(is_as_typed && began.elapsed() < TIMEOUT, "{typed}: {words:?}, not {expected:?}");
        }
    }
}

/// A cluster with all the keys, and a file with an odd name beside each shell.
fn cluster() -> Home {
    let home = Home::new();
    home.ok(&["cluster", "up", "-d", "--nodes", "1"]);
    let mut pipe = pipe(&home, &[]);
    for (_, key) in KEYS.iter().chain(HIDDEN).chain(&[("-da", "-dash")]) {
        assert_eq!(pipe.ask(&json!({"id": 1, "op": "put", "key": key, "value": "v"}))["ok"], true);
    }
    home
}

fn check(home: &Home, program: &str, setup: &str) {
    let mut shell = Shell::start(home, program, setup);
    fs::write(shell.place.join("odd;touch ran"), "").expect("a file can be written");
    for (typed, key) in KEYS {
        shell.complete(&format!("get {typed}"), &["get", key]);
    }
    shell.complete("get -- -da", &["get", "--", "-dash"]);
    shell.complete("--cluster=demo get user:1", &["--cluster=demo", "get", "user:17"]);
    shell.complete("--cluster=de", &["--cluster=demo"]);
    shell.complete("get k --consistency lin", &["get", "k", "--consistency", "linearizable"]);
    shell.complete("cluster kill lea", &["cluster", "kill", "leader"]);
    shell.complete("cluster kill --signal TE", &["cluster", "kill", "--signal", "TERM"]);
    shell.complete("config check od", &["config", "check", "odd;touch ran"]);
    for (typed, _) in HIDDEN {
        assert_eq!(shell.enter(&format!("raftctl get {typed}\t")), ["get", typed]);
    }
    assert!(!shell.place.join("ran").exists(), "{program} has run what a key is called");
}

/// Each installed shell, with the setup that loads the completions and records the words.
fn shells() -> Vec<(&'static str, String)> {
    let note =
        "raftctl() { printf '%s\\0' \"$@\" >PLACE/new; printf '<end>' >>PLACE/new; mv PLACE/new PLACE/words; }\n";
    let in_fish = "function raftctl; printf '%s\\0' $argv >PLACE/new; printf '<end>' >>PLACE/new; mv PLACE/new PLACE/words; end\n";
    let setups = [
        ("bash", format!("source <(BINARY completions bash)\n{note}")),
        ("zsh", format!("autoload -Uz compinit && compinit -u -D\nsource <(BINARY completions zsh)\n{note}")),
        ("fish", format!("{in_fish}BINARY completions fish | source\n")),
    ];
    let installed = setups.into_iter().filter(|(program, _)| has_program(program));
    installed.map(|(program, setup)| (program, setup + "touch PLACE/ready\n")).collect()
}

#[test]
fn paths_below_the_home_directory_are_completed_in_every_shell() {
    let home = Home::new();
    for (program, setup) in shells() {
        // Within an open quote, the usual first TAB of zsh only expands the variable.
        let setup = if program == "zsh" { format!("bindkey '^I' complete-word\n{setup}") } else { setup };
        let mut shell = Shell::start(&home, program, &setup);
        fs::create_dir(shell.place.join("folder")).expect("a directory can be made");
        let [plain, odd] = ["prod.yaml", "folder/a b.yaml"].map(|name| shell.place.join(name).display().to_string());
        [&plain, &odd].iter().for_each(|file| fs::write(file, "").expect("a file can be written"));
        let mut starts = vec!["~/", "$HOME/", "\"$HOME\"/", "\"$HOME/"];
        starts.extend((program != "fish").then_some("${HOME}/"));
        for start in starts {
            for (typed, file) in [("pro\t", &plain), ("folder/a\t", &odd)] {
                let words = shell.enter(&format!("raftctl config check {start}{typed}"));
                assert_eq!(words, ["config", "check", file], "{program}: {start}{typed}");
            }
        }
        assert_eq!(shell.enter("raftctl inspect ~/fol\ta\t"), ["inspect", &odd], "{program}");
        let words = shell.enter("raftctl submit --file=$HOME/pro\t");
        assert_eq!(words, ["submit", &format!("--file={plain}")], "{program}");
        let words = shell.enter("raftctl cluster up --set storage.syn\tn\t");
        assert_eq!(words, ["cluster", "up", "--set", "storage.sync=none"], "{program}");
    }
}

#[test]
fn flags_are_offered_only_after_a_dash() {
    let home = Home::new();
    found_cluster(home.0.path(), "demo", 3, 0);
    let offered = |words: &[&str]| {
        let mut command = raftctl(home.0.path(), &[&["--", "raftctl"], words].concat());
        let answer = Ran::from(command.env("COMPLETE", "fish").output().expect("the binary runs")).stdout;
        answer.lines().filter_map(|line| line.split('\t').next()).map(str::to_owned).collect::<Vec<_>>()
    };
    assert_eq!(offered(&["cluster", "kill", ""]), ["n1", "n2", "n3", "leader"]);
    for words in [&[""][..], &["log", ""], &["log", "show", "n1", ""]] {
        let all = offered(words);
        assert!(!all.is_empty() && !all.iter().any(|word| word.starts_with('-')), "{words:?}: {all:?}");
    }
    assert!(offered(&["cluster", "kill", "-"]).contains(&"--signal".to_owned()));
}

#[test]
#[ignore = "thorough"]
fn a_completed_key_is_one_word_in_every_shell() {
    let home = cluster();
    a_script_of_an_earlier_version_gets_no_keys(&home);
    for (program, setup) in shells() {
        check(&home, program, &setup);
    }
}

/// The completion script of an earlier version inserts candidates without quotes, so raftctl offers it nothing.
fn a_script_of_an_earlier_version_gets_no_keys(home: &Home) {
    let offered = |typed: &str| {
        let mut command = raftctl(home.0.path(), &["--", "raftctl", "get", typed]);
        command.env("COMPLETE", "bash").env("_CLAP_COMPLETE_INDEX", "2").env("_CLAP_IFS", "\n");
        Ran::from(command.output().expect("the binary runs")).stdout
    };
    wait_until("`del` offers keys", || home.follow("COMPLETE=fish raftctl -- raftctl del user").stdout == "user:17\n");
    assert_eq!(offered("semi"), "");
}

/// The fixed script in `completions/` knows commands and flags, but no keys. It also completes names of files.
#[test]
fn the_fixed_script_of_bash_quotes_files() {
    if !has_program("bash") {
        return;
    }
    let home = Home::new();
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("completions/raftctl.bash");
    let note =
        "raftctl() { printf '%s\\0' \"$@\" >PLACE/new; printf '<end>' >>PLACE/new; mv PLACE/new PLACE/words; }\n";
    let mut shell = Shell::start(&home, "bash", &format!("source '{}'\n{note}touch PLACE/ready\n", script.display()));
    fs::write(shell.place.join("odd;touch ran"), "").expect("a file can be written");
    assert_eq!(shell.enter("raftctl config check --he\t"), ["config", "check", "--help"]);
    assert_eq!(shell.enter("raftctl log export n1 \t"), ["log", "export", "n1"], "no dash of a flag is inserted");
    shell.complete("--cluster od", &["--cluster", "odd;touch ran"]);
    shell.complete("config check od", &["config", "check", "odd;touch ran"]);
    assert!(!shell.place.join("ran").exists(), "bash has run what a file is called");
}
