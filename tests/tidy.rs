//! The structure of the project, checked on the source text: the layers inside a crate, what pure code may not
//! name, what stays private, and how long functions and files may be without a reason. Cargo checks which crate may use
//! which.
//!
//! It reads text, not syntax trees: a reader can check such simple rules by eye, and a parser might silently skip code
//! that it does not know.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

const FUNCTION_LINES_MAX: usize = 70;
const FILE_LINES_MAX: usize = 800;
const COLUMNS_MAX: usize = 120;

/// Begins the reason why a function or a file may exceed its limit. It stands in a comment above the function, or in
/// the `//!` comment of the file.
const LONG_BECAUSE: &str = "Long because ";

/// Pages about this code. Other pages also name the code of other programs.
const PAGES_ABOUT_CODE: &[&str] = &[
    "CONTRIBUTING.md",
    "docs/architecture.md",
    "docs/internals/decisions.md",
    "docs/internals/formats.md",
    "docs/internals/serving.md",
    "docs/internals/testing.md",
    "docs/internals/wire.md",
    "src/README.md",
    "src/raft/rules.md",
];

/// The modules of the crates that have several, from the lowest layer up. Each uses only those before it.
const MODULE_LAYERS: &[&[&str]] = &[&["state_machine", "read_cost", "watchers", "api", "codec"]];

/// The folders of `src/cli_shared/`, from the lowest layer up. Each uses only those before it.
const CLI_LAYERS: &[&str] = &["text", "base", "terminal", "processes", "targets", "connection", "local", "hosts"];

/// Modules, and folders of modules, that may not use clocks, files, sockets, threads, random numbers or unordered maps.
const PURE: &[&str] = &[
    "cluster/plan",
    "cluster/replacing",
    "archive/rules",
    "node/surplus_keys/rules.rs",
    "raft",
    "state_machine",
    "memory",
    "replica",
    "router",
    "sim",
    "api",
    "codec",
    "read_cost",
    "story",
    "watchers",
    "learn",
    "judge",
    "formation",
    "etcd_protocol",
];

/// Folders of packages that hold several modules. Every other package in `src/` is one module.
const PACKAGES: &[&str] = &["src/kv", "src/simulator"];

const IMPURE_WORDS: &[&str] = &[
    "tokio",
    "quinn",
    "std::fs",
    "std::net",
    "std::thread",
    "std::time",
    "rand::",
    "HashMap",
    "HashSet",
    "SystemTime",
    "Instant",
];

/// Words for what only one operating system has. A file system, a signal or a pipe is the same on every Unix.
const SYSTEM_WORDS: &[&str] = &[
    "/proc/",
    "\"/proc\"",
    "target_os",
    "pidfd",
    "process::nice",
    "prctl",
    "timerfd",
    "memfd",
    "Boottime",
    "O_DIRECT",
    "death_signal",
    "subreaper",
    "attach_filter",
    "sockopt::ip",
    "f_type",
];

/// Maximum number of fields of a struct in `replica`.
const REPLICA_FIELDS_MAX: usize = 12;

/// Structs of `replica` that have more fields, because they only carry values to or from the node.
const LARGE_STRUCTS: &[&str] = &["Limits", "Outputs"];

/// The crates whose code runs beside the event loop of a node.
const CRATES_OF_A_NODE: &[&str] = &[
    "client",
    "etcd",
    "etcd_protocol",
    "kv",
    "net",
    "node",
    "objects",
    "observe",
    "pods",
    "replica",
    "storage",
    "transport",
    "witness",
];

/// Files that start the threads which live as long as a node or its program.
const LASTING_THREADS: &[&str] = &[
    "src/etcd/lib.rs",
    "src/node/archiver/mod.rs",
    "src/node/journal_thread.rs",
    "src/transport/connection_threads.rs",
    "src/node/program/feeder.rs",
    "src/node/program/mod.rs",
    "src/node/program/running.rs",
    "src/node/lost_directory.rs",
    "src/node/memory_monitor.rs",
    "src/node/worker.rs",
    "src/observe/file_thread.rs",
    "src/observe/log.rs",
    "src/pods/schedule.rs",
];

struct Source {
    module: String,
    path: PathBuf,
    text: String,
}

#[test]
fn the_modules_of_a_crate_use_only_lower_layers() {
    let mut wrong = Vec::new();
    for source in sources() {
        let Some(layers) = MODULE_LAYERS.iter().find(|layers| layers.contains(&source.module.as_str())) else {
            continue;
        };
        let higher: Vec<&&str> = layers.iter().skip_while(|layer| **layer != source.module).skip(1).collect();
        for used in named_below("crate::", &source.text) {
            if higher.contains(&&used.as_str()) {
                wrong.push(format!("{}: may not use {used}", source.path.display()));
            }
        }
    }
    assert_none("modules that use a higher layer", &wrong);
}

/// An import says where its item lives only if crates go by their own names.
#[test]
fn no_crate_has_an_alias() {
    let mut wrong = Vec::new();
    for source in sources().into_iter().filter(|source| source.path != Path::new("src/lib.rs")) {
        for (number, line) in code_lines(&source.text) {
            let name = line.split_once("use raftctl_").and_then(|(_, rest)| rest.split_once(" as "));
            if name.is_some_and(|(name, _)| !name.contains(':')) {
                wrong.push(format!("{}:{number}", source.path.display()));
            }
        }
    }
    assert_none("crates that are imported under another name", &wrong);
}

/// The groups of commands are compiled side by side, and an edit to one command rebuilds only its group.
#[test]
fn no_group_of_commands_uses_another_one() {
    let is_group = |path: &Path| is_of_command_line(path) && !path.starts_with("cli");
    let mut uses = lines_with(&["raftctl_cli_", "raftctl_cli::"], is_group);
    uses.retain(|line| !line.contains("raftctl_cli_shared"));
    assert_none("groups of commands that use another one", &uses);
}

/// Cargo would accept any new dependency, and every application would then compile it.
#[test]
fn the_client_needs_only_the_crates_that_talk_to_a_node() {
    let mut needed = BTreeSet::new();
    let mut waiting = vec!["client".to_owned()];
    while let Some(name) = waiting.pop() {
        let manifest =
            std::fs::read_to_string(root().join("src").join(&name).join("Cargo.toml")).expect("it is a crate");
        let lines = manifest.lines().take_while(|line| *line != "[dev-dependencies]");
        let used = lines.filter_map(|line| line.strip_prefix("raftctl-")?.split('.').next());
        waiting.extend(used.map(|used| used.replace('-', "_")).filter(|used| needed.insert(used.clone())));
    }
    assert_eq!(
        Vec::from_iter(needed),
        ["diagnostic", "kv", "memory", "net", "raft", "router", "story", "system", "transport"]
    );
}

#[test]
fn pure_modules_name_nothing_impure() {
    let mut wrong = Vec::new();
    for source in sources() {
        let is_pure = |part: &&str| source.module == **part || inside(&source.path).starts_with(part);
        // That model draws seeded random numbers.
        if !PURE.iter().any(is_pure) || inside(&source.path).starts_with("cluster/replacing/tests") {
            continue;
        }
        for (number, line) in code_lines(&source.text) {
            for word in IMPURE_WORDS.iter().filter(|word| line.contains(**word)) {
                wrong.push(format!("{}:{number}: {word}", source.path.display()));
            }
        }
    }
    assert_none("impure words in pure modules", &wrong);
}

/// The production lines of the files that `is_judged` selects, if they have one of these words.
fn lines_with(words: &[&str], is_judged: impl Fn(&Path) -> bool) -> Vec<String> {
    let judged = sources().into_iter().filter(|source| is_judged(inside(&source.path)) && !is_for_tests(&source.path));
    let judged: Vec<Source> = judged.collect();
    assert!(!judged.is_empty(), "the rule for {words:?} concerns no file");
    let mut found = Vec::new();
    for source in &judged {
        let lines =
            code_lines(production(&source.text)).filter(|(_, line)| words.iter().any(|word| line.contains(word)));
        found.extend(lines.map(|(number, line)| format!("{}:{number}: {}", source.path.display(), line.trim())));
    }
    found
}

/// A preview prints the plan that a run carries out, so nothing below the command line may tell the two apart.
#[test]
fn the_planner_and_the_loop_know_neither_the_printer_nor_dry_runs() {
    let is_judged = |path: &Path| path.starts_with("cluster/plan") || path.starts_with("cluster/drive");
    assert_none("output or dry runs", &lines_with(&["dry_run", "printer", "Printer", "println!"], is_judged));
    let effects =
        ["Operator", "drive::", "process::", "make::", "carry_out", "rolling::", ".exists()", "NodesHere::of"];
    assert_none("effects in the planner", &lines_with(&effects, |path| path.starts_with("cluster/plan")));
}

#[test]
fn error_codes_are_values_of_the_enum() {
    let is_judged = |path: &Path| path != Path::new("diagnostic/code.rs");
    assert_none("error codes as text; use `Code`", &lines_with(&["\"E0", "\"E1"], is_judged));
}

/// A problem without a row would reach commands as an unknown one.
/// The compiler cannot tell, because not every code is that of a problem.
#[test]
fn every_problem_has_a_row_in_the_table() {
    let name = |text: &str| text.chars().take_while(|one| is_of_name(*one)).collect::<String>();
    let sources = sources();
    let table = fs::read_to_string(root().join("src/kv/api/problems/table.rs")).expect("there is a table");
    let mut wrong = Vec::new();
    for source in sources.iter().filter(|source| !is_for_tests(&source.path)) {
        let text = production(&source.text);
        for (at, call) in text.match_indices("Problem::new(") {
            let argument = text[at + call.len()..].trim_start();
            let constant = format!("const {}: &str = Code::", name(argument));
            let defined =
                || [source].into_iter().chain(&sources).find_map(|one| Some(one.text.split_once(&constant)?.1));
            let codes = match argument.strip_prefix("Code::").or_else(defined) {
                Some(code) => vec![name(code)],
                // A variable may hold any code that its function has named.
                None => text[..at].rsplit("fn ").next().unwrap_or_default().split("Code::").skip(1).map(name).collect(),
            };
            let has_row = |code: &String| table.split("Code::").any(|row| name(row) == *code);
            let missing = codes.iter().filter(|code| !has_row(code));
            wrong.extend(missing.map(|code| format!("{}: {code}", source.path.display())));
        }
    }
    assert_none("problems without a row in kv/api/problems/table.rs", &wrong);
}

#[test]
fn only_the_loop_acts() {
    let steps = [".act(", "carry_out::carry_out", "rolling::", "steps::changes"];
    assert_none(
        "steps outside the loop",
        &lines_with(&steps, |path| {
            is_of_command_line(path) || ["backends", "hosts"].iter().any(|name| path.starts_with(name))
        }),
    );
    let changes =
        ["Request::Prepare", "Request::Save(", "Request::Start", "Request::Stop", "Request::Remove", "hosts::act"];
    assert_none("backends in the command line", &lines_with(&["Backend for "], is_of_command_line));
    assert_none("changes of hosts outside the loop", &lines_with(&changes, is_of_command_line));
    let processes =
        ["clusters::start(", "stop::stop(", "stop_cluster(", "remove_cluster(", "start_and_wait(", "applied::save"];
    let is_judged = |path: &Path| path.starts_with("cli_run/cluster");
    assert_none("changes of this machine outside the loop", &lines_with(&processes, is_judged));
}

#[test]
fn only_the_disk_file_touches_files_in_storage() {
    let mut wrong = Vec::new();
    let judged = |s: &Source| s.module == "storage" && !s.path.ends_with("disk.rs") && !is_test_file(&s.path);
    for source in sources().into_iter().filter(judged) {
        for (number, line) in code_lines(production(&source.text)) {
            if line.contains("std::fs") {
                wrong.push(format!("{}:{number}", source.path.display()));
            }
        }
    }
    assert_none("std::fs outside src/storage/disk.rs", &wrong);
}

/// Otherwise, only the users of another system would notice what does not work there.
#[test]
fn only_one_package_knows_the_operating_system() {
    let mut wrong = Vec::new();
    for source in sources().into_iter().filter(|source| source.module != "system") {
        for (at, line) in source.text.lines().enumerate() {
            for word in SYSTEM_WORDS.iter().filter(|word| line.contains(**word)) {
                wrong.push(format!("{}:{}: {word}", source.path.display(), at + 1));
            }
        }
    }
    assert_none("questions to one operating system outside src/system/", &wrong);
}

/// A method of `Replica` can reach everything. So a feature belongs in one of its parts, and a part that grows is split.
#[test]
fn the_replica_has_its_methods_in_one_file_and_no_large_struct() {
    let (mut wrong, mut structs) = (Vec::new(), 0);
    for source in sources().into_iter().filter(|source| source.module == "replica") {
        let (shown, text) = (source.path.display(), production(&source.text));
        if !source.path.to_string_lossy().contains("replica/step") && source.text.contains("impl Replica") {
            wrong.push(format!("{shown}: impl Replica"));
        }
        if is_for_tests(&source.path) {
            continue;
        }
        for (at, _) in text.match_indices("struct ") {
            let mut lines = text[at + "struct ".len()..].lines();
            let Some(name) = lines.next().and_then(|first| first.strip_suffix(" {")) else { continue };
            let body = lines.map(str::trim).take_while(|line| *line != "}");
            let fields: Vec<&str> = body.filter(|line| !line.starts_with("//") && line.contains(": ")).collect();
            structs += 1;
            if fields.len() > REPLICA_FIELDS_MAX && !LARGE_STRUCTS.contains(&name) {
                wrong.push(format!("{shown}: {name} has {} fields", fields.len()));
            }
            let is_whole_or_part =
                name == "Replica" || source.path.ends_with(format!("{}/mod.rs", name.to_lowercase()));
            if is_whole_or_part && fields.iter().any(|field| field.starts_with("pub")) {
                wrong.push(format!("{shown}: {name} has a field that is not private"));
            }
        }
    }
    assert!(structs > 30, "the structs are found: {structs}");
    assert_none("too much in one place of the replica", &wrong);
}

/// Threads that are started elsewhere have no limit, and a runtime waits for those of `spawn_blocking` when it ends.
#[test]
fn work_off_the_event_loop_goes_through_one_module() {
    let is_of_node = |path: &Path| CRATES_OF_A_NODE.iter().any(|name| path.starts_with(format!("src/{name}")));
    let mut wrong = Vec::new();
    for source in sources().into_iter().filter(|source| is_of_node(&source.path) && !is_for_tests(&source.path)) {
        let may_start = LASTING_THREADS.iter().any(|path| source.path == Path::new(path));
        for (number, line) in code_lines(production(&source.text)) {
            let starts = ["thread::Builder", "thread::spawn", "thread::scope"].iter().any(|word| line.contains(word));
            if starts && !may_start || line.contains("spawn_blocking") {
                wrong.push(format!("{}:{number}: {}", source.path.display(), line.trim()));
            }
        }
    }
    assert_none("threads that bypass src/system/threads.rs", &wrong);
}

#[test]
fn handlers_of_the_etcd_api_get_keys_only_with_a_check_of_rights() {
    let checking = ["etcd/state_access.rs", "etcd/watches.rs"].map(Path::new);
    let words = ["turn.state", "turn.entry", "turn.changes"];
    let wrong = lines_with(&words, |path| path.starts_with("etcd") && !checking.contains(&path));
    assert_none("reads that bypass src/etcd/state_access.rs", &wrong);
}

/// Only that file checks whether a signal is ignored. `lock` also waits for SIGCHLD.
#[test]
fn commands_handle_signals_in_one_file() {
    let allowed = ["src/cli_shared/processes/signals.rs", "src/cli_data/lock/family.rs"].map(Path::new);
    let handles = |source: &Source| {
        is_of_command_line(inside(&source.path)) && production(&source.text).contains("tokio::signal")
    };
    let wrong = sources().into_iter().filter(|source| handles(source) && !allowed.contains(&&*source.path));
    assert_none(
        "signal handlers outside signals.rs",
        &wrong.map(|source| source.path.display().to_string()).collect::<Vec<_>>(),
    );
}

#[test]
fn files_that_commands_share_use_only_lower_layers() {
    let place = |folder: &str| CLI_LAYERS.iter().position(|known| *known == folder);
    let mut wrong = Vec::new();
    for source in sources().into_iter().filter(|source| source.module == "cli_shared") {
        let inner = source.path.strip_prefix("src/cli_shared").expect("the command line lies there");
        let (folder, shown) = (inner.iter().next().expect("files have names").to_string_lossy(), source.path.display());
        if folder == "lib.rs" {
            continue;
        }
        let Some(own) = place(&folder) else {
            wrong.push(format!("{shown}: is in no folder of CLI_LAYERS"));
            continue;
        };
        let used = named_below("crate::", production(&source.text)).into_iter();
        wrong.extend(used.filter(|used| place(used) > Some(own)).map(|used| format!("{shown}: may not use {used}")));
    }
    assert_none("shared files of the command line that use a higher layer", &wrong);
}

#[test]
fn the_files_of_a_layer_use_each_other_in_one_direction() {
    let mut uses: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for source in sources().into_iter().filter(|source| source.module == "cli_shared") {
        let path = source.path.with_extension("");
        let parts: Vec<_> = path.iter().skip(2).map(|part| part.to_string_lossy()).collect();
        let [layer, file, deeper @ ..] = parts.as_slice() else { continue };
        let text = production(&source.text);
        let mut used = named_below(&format!("crate::{layer}::"), text);
        if deeper.is_empty() || deeper == ["mod"] {
            used.extend(named_below("super::", text));
        }
        let others = used.iter().filter(|used| *used != file).map(|used| format!("{layer}/{used}"));
        uses.entry(format!("{layer}/{file}")).or_default().extend(others);
    }
    assert!(uses.len() > 50, "the files are found: {}", uses.len());
    assert_no_circle(uses);
}

/// `a` of `crate::a::b`, and `b` and `c` of `crate::{b::d, c}`. A type that the crate itself exports stands for the
/// folder that defines it.
fn named_below(root: &str, text: &str) -> BTreeSet<String> {
    let code = code_lines(text).map(|(_, line)| line).collect::<Vec<_>>().join("\n");
    let mut named = BTreeSet::new();
    for rest in code.split(root).skip(1) {
        let (mut depth, mut paths) = (0, String::new());
        for one in rest.chars() {
            depth += i32::from(one == '{') - i32::from(one == '}');
            match (rest.starts_with('{'), depth) {
                (true, 0) | (false, 1..) => break,
                (_, 0 | 1) => paths.push(one),
                _ => {}
            }
            if depth == 0 && !one.is_alphanumeric() && one != '_' {
                break;
            }
        }
        for path in paths.split(',') {
            let name =
                path.trim_matches(|c: char| c.is_whitespace() || c == '{').split("::").next().unwrap_or_default();
            let name: String = name.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
            named.insert(if name == "Context" { "terminal".to_owned() } else { name });
        }
    }
    named
}

/// Advice must contain each command as a value of `raftctl(…)`: printers add options such as `--cluster` only to those.
#[test]
fn advice_names_commands_as_values() {
    let modules = uses_of_commands().into_keys();
    let lines: BTreeSet<String> = modules.map(|module| format!("raftctl {} ", command_of(&module))).collect();
    let mut wrong = Vec::new();
    for source in sources().into_iter().filter(|source| {
        is_of_command_line(inside(&source.path)) || ["admin", "backends", "hosts"].contains(&&*source.module)
    }) {
        let code = code_lines(production(&source.text)).map(|(_, line)| line).collect::<Vec<_>>().join("\n");
        for advice in [".fix(", ".next_step("].iter().flat_map(|start| code.split(start).skip(1)) {
            let mut depth = 1;
            let is_in = |one: &char| {
                depth += i32::from(*one == '(') - i32::from(*one == ')');
                depth > 0
            };
            let advice = advice.chars().take_while(is_in).collect::<String>().replace(['`', '"', ';', ','], " ");
            wrong.extend(lines.iter().filter(|line| advice.contains(*line)).map(|line| {
                let command = line.trim_start_matches("raftctl ").trim_end();
                format!("{}: write raftctl(\"{command}\") in {advice:?}", source.path.display())
            }));
        }
    }
    assert_none("advice that has a command line as plain text", &wrong);
}

#[test]
fn no_command_uses_another_one() {
    let mut wrong = Vec::new();
    for (module, used) in uses_of_commands() {
        for other in used.iter().filter(|other| command_of(other) != command_of(&module)) {
            wrong.push(format!("{module} uses {other}: put what they share below the commands"));
        }
    }
    assert_none("commands that use another one", &wrong);
}

#[test]
fn the_files_of_a_command_use_each_other_in_one_direction() {
    assert_no_circle(uses_of_commands());
}

fn assert_no_circle(mut left: BTreeMap<String, BTreeSet<String>>) {
    // A file is not part of a circle if it uses none of the remaining files, or if none of them uses it.
    let is_outside = |left: &BTreeMap<String, BTreeSet<String>>, module: &String| {
        !left[module].iter().any(|other| left.contains_key(other)) || !left.values().any(|used| used.contains(module))
    };
    while let Some(module) = left.keys().find(|module| is_outside(&left, module)).cloned() {
        left.remove(&module);
    }
    let circles: Vec<String> = left.into_iter().map(|(module, used)| format!("{module} uses {used:?}")).collect();
    assert_none("files that use each other in a circle", &circles);
}

#[test]
fn only_the_simulator_breaks_rules() {
    let may_break = |path: &Path| {
        let path = path.to_string_lossy();
        path.starts_with("src/simulator/sim/")
            || path.starts_with("src/cli_learn/sim")
            || path.starts_with("src/cli_shared/targets/worlds")
            || path.starts_with("src/cli_observe/view")
            || path.starts_with("src/learn/")
            || path.starts_with("src/cli_learn/hunt")
            || path == "src/raft/rules.rs"
    };
    let breaks = |line: &str| {
        let words = ["Rules::without", "and_without", "parse::<Rules>", ".without("];
        words.iter().any(|word| line.contains(word))
    };
    let mut wrong = Vec::new();
    let (mut sound, mut others) = (0, 0);
    for source in sources().into_iter().filter(|source| !may_break(&source.path)) {
        for (number, line) in code_lines(production(&source.text)) {
            if breaks(line) {
                wrong.push(format!("{}:{number}: {}", source.path.display(), line.trim()));
            }
            if source.module == "node" && !line.contains("client_rules") {
                let here = line.matches("rules: Rules::sound()").count();
                sound += here;
                others += line.matches("rules: ").count() - here;
            }
        }
    }
    assert_none("rules broken outside the simulator", &wrong);
    assert!(sound > 0 && others == 0, "a node builds sound rules and no others");
}

#[test]
fn functions_and_files_are_short_or_say_why_not() {
    let located = |source: Source| {
        length_findings(&source.text).into_iter().map(move |finding| format!("{}:{finding}", source.path.display()))
    };
    let wrong: Vec<String> = sources().into_iter().flat_map(located).collect();
    assert_none(&format!("split these, or give a reason in a comment that begins with {LONG_BECAUSE:?}"), &wrong);
}

#[test]
fn a_reason_excuses_only_its_own_function_or_file_and_only_while_that_is_long() {
    let function = |lines: usize| format!("#[inline]\nfn f() {{\n{}}}\n", "    step();\n".repeat(lines - 2));
    let (long, short) = (function(FUNCTION_LINES_MAX + 1), function(FUNCTION_LINES_MAX));
    let (reason, many_lines) = ("Long because it is one table.", "\n".repeat(FILE_LINES_MAX + 1));
    for (text, count) in [
        (short.clone(), 0),
        (long.clone(), 1),
        (format!("// {reason}\n{long}"), 0),
        (format!("// {reason}\n{long}{long}"), 1),
        (format!("// {reason}\n{short}"), 1),
        (format!("// Long because \n{long}"), 1),
        (many_lines.clone(), 1),
        (format!("//! {reason}\n{many_lines}"), 0),
        (format!("//! {reason}\n{many_lines}{long}"), 1),
    ] {
        assert_eq!(length_findings(&text).len(), count, "{text}");
    }
}

/// What is too long without a reason, and reasons that are no longer needed.
fn length_findings(text: &str) -> Vec<String> {
    let lines: Vec<&str> = text.lines().map(str::trim).collect();
    let is_reason = |line: &&str| line.trim_start_matches(['/', '!', ' ']).starts_with(LONG_BECAUSE);
    let mut findings = Vec::new();
    let mut judge = |what: String, length: usize, limit: usize, has_reason: bool| match (length > limit, has_reason) {
        (true, false) => findings.push(format!("{what} has {length} lines, and the limit is {limit}")),
        (false, true) => findings.push(format!("{what} is short now: remove its reason")),
        _ => {}
    };
    let has_reason = lines.iter().take_while(|line| line.starts_with("//!")).any(is_reason);
    judge("1: the file".to_owned(), production(text).lines().count(), FILE_LINES_MAX, has_reason);
    for (name, start, length) in functions(text) {
        let mut above = lines[..start - 1].iter().rev().take_while(|line| line.starts_with(['/', '#']));
        judge(format!("{start}: fn {name}"), length, FUNCTION_LINES_MAX, above.any(is_reason));
    }
    findings
}

/// rustfmt keeps Rust within this width, but nothing formats JavaScript.
#[test]
fn lines_of_the_page_are_short() {
    let mut wrong = Vec::new();
    for file in fs::read_dir(root().join("src/view")).expect("the page is there") {
        let path = file.expect("folders can be listed").path();
        if path.extension().is_none_or(|ending| ending != "js") {
            continue;
        }
        let text = fs::read_to_string(&path).expect("sources are UTF-8");
        for (number, line) in text.lines().enumerate().filter(|(_, line)| line.chars().count() > COLUMNS_MAX) {
            wrong.push(format!("{}:{}: {} columns", path.display(), number + 1, line.chars().count()));
        }
    }
    assert_none("long lines of JavaScript", &wrong);
}

#[test]
fn every_file_says_what_it_is_for() {
    let wrong: Vec<String> = sources()
        .into_iter()
        .filter(|source| !source.text.starts_with("//!"))
        .map(|source| source.path.display().to_string())
        .collect();
    assert_none("files without a //! at the top", &wrong);
}

/// A page may name a file, and code such as `snake_case`, `CamelCase`, `a::b` or `a()`. Other words in backticks may be
/// anything.
#[test]
fn documentation_names_code_that_exists() {
    let mut paths = Vec::new();
    ["src", "tests", "examples", "benches"]
        .iter()
        .for_each(|folder| files_ending_in("rs", &root().join(folder), &mut paths));
    let code: Vec<String> = paths.iter().map(|path| fs::read_to_string(path).expect("sources are UTF-8")).collect();
    let words: BTreeSet<&str> = code.iter().flat_map(|text| text.split(|one| !is_of_name(one))).collect();
    let mut wrong = Vec::new();
    let mut count = 0;
    for page in PAGES_ABOUT_CODE {
        let text = fs::read_to_string(root().join(page)).expect("the page is there");
        let prose = text.split("\n```").step_by(2);
        for quoted in prose.flat_map(|prose| prose.split('`').skip(1).step_by(2)) {
            let exists =
                if quoted.starts_with("src/") && quoted.chars().all(|one| is_of_name(one) || "/.-".contains(one)) {
                    root().join(quoted).exists()
                } else if let Some(name) = code_name(quoted) {
                    name.split("::").all(|part| words.contains(part))
                } else {
                    continue;
                };
            count += 1;
            if !exists {
                wrong.push(format!("{page}: {quoted}"));
            }
        }
    }
    assert!(count > 100, "the pages name code: {count}");
    assert_none("code in the documentation that does not exist", &wrong);
}

/// The site has only the pages that the table of contents lists.
#[test]
fn the_table_of_contents_lists_every_page_once() {
    let summary = fs::read_to_string(root().join("docs/SUMMARY.md")).expect("the manual has a table of contents");
    let mut wrong = Vec::new();
    for folder in ["docs", "src"] {
        let mut pages = Vec::new();
        files_ending_in("md", &root().join(folder), &mut pages);
        for page in pages {
            let path = page.strip_prefix(root()).expect("it is below the root").display().to_string();
            let link = path.strip_prefix("docs/").map_or_else(|| format!("../{path}"), str::to_owned);
            if link != "SUMMARY.md" && summary.matches(&format!("]({link})")).count() != 1 {
                wrong.push(path);
            }
        }
    }
    assert_none("pages that docs/SUMMARY.md does not list exactly once", &wrong);
}

/// The name in a text that can only be code.
fn code_name(text: &str) -> Option<&str> {
    let name = text.strip_suffix("()").unwrap_or(text);
    let is_name = name.split("::").all(|part| !part.is_empty() && part.chars().all(is_of_name));
    let is_camel_case = name.chars().skip(1).any(char::is_uppercase) && name.chars().any(char::is_lowercase);
    let is_part = name.starts_with('_') || name.ends_with('_');
    let is_code = name.len() < text.len() || name.contains("::") || name.contains('_') || is_camel_case;
    (is_name && is_code && !is_part).then_some(name)
}

/// `cargo install --git URL` looks at every package of the repository, and fails if more than one has programs.
#[test]
fn only_one_package_has_programs() {
    let mut wrong = Vec::new();
    for folder in ["tests/fuzz", "benches/etcd/etcd-load"] {
        let manifest = fs::read_to_string(root().join(folder).join("Cargo.toml")).expect("there is a package");
        let has_main = root().join(folder).join("src/main.rs").exists() || root().join(folder).join("src/bin").exists();
        if manifest.contains("[[bin]]") || has_main && !manifest.contains("autobins = false") {
            wrong.push(folder.to_owned());
        }
    }
    assert_none("packages other than raftctl that build a program", &wrong);
}

fn is_of_name(one: char) -> bool {
    one.is_alphanumeric() || one == '_'
}

fn files_ending_in(extension: &str, folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("source folders can be read") {
        let path = entry.expect("source folders can be listed").path();
        if path.is_dir() {
            files_ending_in(extension, &path, found);
        } else if path.extension().is_some_and(|ending| ending == extension) {
            found.push(path);
        }
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn sources() -> Vec<Source> {
    let mut paths = Vec::new();
    files_ending_in("rs", &root().join("src"), &mut paths);
    let mut found: Vec<Source> = paths.iter().map(|path| source(path)).collect();
    assert!(found.len() > 10, "the source tree is there");
    found.sort_by(|a, b| a.path.cmp(&b.path));
    found
}

fn source(path: &Path) -> Source {
    let short = path.strip_prefix(root()).expect("sources lie under the root").to_path_buf();
    let first = inside(&short).iter().next().expect("src has children").to_string_lossy().into_owned();
    let text = fs::read_to_string(path).expect("sources are UTF-8");
    Source { module: first.trim_end_matches(".rs").to_owned(), path: short, text }
}

/// The path below the folder of its package if that holds several modules, otherwise below `src`.
fn inside(path: &Path) -> &Path {
    let below = PACKAGES.iter().find_map(|package| path.strip_prefix(package).ok());
    below.or_else(|| path.strip_prefix("src").ok()).expect("sources lie in src")
}

/// Whole files of tests are named `…_tests.rs`, and may have modules in a folder of that name.
fn is_test_file(path: &Path) -> bool {
    inside(path).with_extension("").iter().any(|part| part.to_string_lossy().ends_with("_tests"))
}

/// Whether a file has only tests, or only what tests share.
fn is_for_tests(path: &Path) -> bool {
    let names = ["tests", "tests.rs", "testing.rs", "test_node.rs"];
    is_test_file(path) || path.iter().any(|part| names.iter().any(|name| part == *name))
}

/// The part before the unit tests, which by convention come last.
fn production(text: &str) -> &str {
    text.split("\n#[cfg(test)]\nmod tests").next().expect("split gives at least one part")
}

fn code_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.lines()
        .enumerate()
        .filter(|(_, line)| !line.trim_start().starts_with("//"))
        .map(|(number, line)| (number + 1, line))
}

fn is_of_command_line(path: &Path) -> bool {
    path.iter().next().is_some_and(|folder| folder == "cli" || folder.to_string_lossy().starts_with("cli_"))
}

fn command_of(module: &str) -> &str {
    module.split_once("::").map_or(module, |(command, _)| command)
}

/// For each file of a command, the others that it names. A file may use what the `mod.rs` above it offers.
fn uses_of_commands() -> BTreeMap<String, BTreeSet<String>> {
    let module = |path: &Path| {
        let parts: Vec<_> = path.with_extension("").iter().map(|part| part.to_string_lossy().into_owned()).collect();
        parts.join("::").trim_end_matches("::mod").to_owned()
    };
    let files: BTreeMap<String, String> = sources()
        .into_iter()
        .filter_map(|source| {
            let group = source.module.strip_prefix("cli_").filter(|group| *group != "shared");
            let folder = group.map_or_else(|| "src/cli/commands".to_owned(), |group| format!("src/cli_{group}"));
            let path = source.path.strip_prefix(folder).ok()?;
            let code: Vec<&str> = code_lines(production(&source.text)).map(|(_, line)| line).collect();
            Some((module(path), code.join("\n")))
        })
        .filter(|(module, _)| !["lib", "mod", "testing"].contains(&module.as_str()))
        .collect();
    assert!(files.len() > 100, "the commands are there");
    let used_by = |own: &str, path: &str| {
        let mut parts: Vec<&str> = path.split("::").collect();
        let mut whole: Vec<&str> = own.split("::").collect();
        if parts[0] == "crate" {
            whole.clear();
            parts.remove(0);
        }
        while parts.first() == Some(&"super") {
            whole.pop();
            parts.remove(0);
        }
        whole.extend(parts);
        let found = (1..=whole.len()).rev().map(|count| whole[..count].join("::")).find(|one| files.contains_key(one));
        found.filter(|found| found != own && !own.starts_with(&format!("{found}::")))
    };
    let uses = |(own, text): (&String, &String)| {
        (own.clone(), paths_in(text).iter().filter_map(|path| used_by(own, path)).collect())
    };
    files.iter().map(uses).collect()
}

/// Every path that begins with `crate` or `super`, and one for each part of `{a, b}`.
fn paths_in(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for (at, _) in text.match_indices("crate::").chain(text.match_indices("super::")) {
        if !text[..at].ends_with(|before: char| before.is_alphanumeric() || matches!(before, '_' | ':')) {
            read_path("", &text[at..], &mut found);
        }
    }
    found
}

/// Reads one path, which continues `before`, and returns the text after it.
fn read_path<'t>(before: &str, text: &'t str, found: &mut Vec<String>) -> &'t str {
    let end = text.find(|one: char| !(one.is_alphanumeric() || matches!(one, '_' | ':'))).unwrap_or(text.len());
    let (path, rest) = (format!("{before}{}", &text[..end]), &text[end..]);
    let Some(mut rest) = rest.strip_prefix('{').filter(|_| path.ends_with("::")) else {
        found.push(path);
        return rest;
    };
    loop {
        rest = rest.trim_start_matches([' ', '\n', ',']);
        match rest.strip_prefix('}') {
            Some(behind) => return behind,
            None if rest.is_empty() => return rest,
            // `as` and another name may follow a part.
            None => rest = read_path(&path, rest, found).trim_start_matches(|one: char| !matches!(one, ',' | '}')),
        }
    }
}

/// Name, first line and length of each function, found by indentation as rustfmt leaves it.
fn functions(text: &str) -> Vec<(String, usize, usize)> {
    let lines: Vec<&str> = text.lines().collect();
    let mut found = Vec::new();
    for (number, line) in lines.iter().enumerate() {
        let code = line.trim_start();
        let is_function = code.contains("fn ")
            && ["fn ", "pub ", "pub(", "async ", "const ", "unsafe "].iter().any(|start| code.starts_with(start));
        if !is_function {
            continue;
        }
        let indent = line.len() - code.len();
        let close = format!("{}}}", " ".repeat(indent));
        let ends_here = |line: &&str| {
            line.trim_end() == close || line.trim_end().ends_with(';') && line.len() - line.trim_start().len() == indent
        };
        if code.ends_with('}') || code.ends_with(';') {
            continue;
        }
        let length = lines[number + 1..].iter().position(ends_here).map_or(0, |offset| offset + 2);
        let name = code.split("fn ").nth(1).unwrap_or("").split(['(', '<']).next().unwrap_or("").to_owned();
        found.push((name, number + 1, length));
    }
    found
}

fn assert_none(what: &str, wrong: &[String]) {
    assert!(wrong.is_empty(), "{what}:\n{}", wrong.join("\n"));
}
