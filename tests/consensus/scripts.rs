//! The golden scripts: the output of every `tests/scripts/**/*.script` must be exactly as written, and the catalogues
//! of rules and scenarios must agree with the ids that code and scripts cite. Paths and names in the manual must exist.
//!
//! `RAFTCTL_REGENERATE=1 cargo test --test consensus scripts::` writes the present outputs; review them as a diff.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use raftctl_raft::Rules;
use raftctl_simulator::sim::script::{Piece, Script, run};

/// Files that define ids, in lines like `- **R47** …`: rules and invariants, then stories and scenarios.
const CATALOGUE: [&str; 2] = ["src/raft/rules.md", "tests/scripts/README.md"];

/// Lines shown around the first difference of a script.
const CONTEXT_LINES: usize = 3;

/// Number of random scripts.
const RANDOM_SCRIPTS: u64 = 20;
/// Interval between seeds that also give a script with changes of members, which takes longer.
const SCRIPTS_PER_CHANGES: u64 = 2;
const RANDOM_COMMANDS: usize = 150;

#[test]
fn every_script_comes_out_as_written() {
    let regenerate = std::env::var_os("RAFTCTL_REGENERATE").is_some_and(|value| value == "1");
    let mut failures = Vec::new();
    for (path, text) in scripts() {
        match run(&text, Rules::sound()) {
            Err(fault) => failures.push(format!("{}: {fault}", path.display())),
            Ok(now) if now == text => {}
            Ok(now) if regenerate => fs::write(root().join(&path), now).expect("scripts can be written"),
            Ok(now) => failures.push(format!("{}:\n{}", path.display(), difference(&text, &now))),
        }
    }
    assert!(
        failures.is_empty(),
        "{} scripts came out differently (RAFTCTL_REGENERATE=1 accepts what they do now):\n\n{}",
        failures.len(),
        failures.join("\n\n")
    );
}

/// Those who write stories may have no sources at hand.
#[test]
fn the_manual_has_a_story_that_runs_and_the_help_has_every_command() {
    let page = fs::read_to_string(root().join("docs/learn/scripts.md")).expect("the page is there");
    let story = page.split("```\n").nth(1).expect("it has an example");
    run(story, Rules::sound()).unwrap_or_else(|fault| panic!("{fault}"));
    let help = include_str!("../../src/cli_learn/sim/script_commands.txt");
    let first_column = help.lines().filter_map(|line| line.strip_prefix("  ")?.split("  ").next());
    let forms: Vec<String> = first_column.flat_map(|cell| cell.split(", ")).map(|form| format!("{form} ")).collect();
    let is_listed = |name: &str| forms.iter().any(|form| form.starts_with(&format!("{name} ")));
    let mut missing = BTreeSet::new();
    for piece in scripts().iter().flat_map(|(_, text)| Script::parse(text).pieces) {
        let Piece::Block(block) = piece else { continue };
        for (_, command) in block.commands {
            let words: Vec<&str> = command.split(' ').skip_while(|word| *word == "quietly").collect();
            let form = words.get(1).filter(|_| words[0] == "expect").map(|form| format!("expect {form}"));
            let is_known = is_listed(words[0]) && form.is_none_or(|form| is_listed(&form));
            if !is_known {
                missing.insert(command);
            }
        }
    }
    assert!(missing.is_empty(), "`sim run --help` does not list {missing:?}");
}

#[test]
fn endless_messages_end_in_a_fault_and_do_not_fill_the_memory() {
    let fault_of = |script: &str| run(script, Rules::sound()).expect_err("there is a limit").to_string();
    let held = fault_of("cluster 3\nelect n1\nhold n1->n2\nrun 600s\n");
    assert!(held.contains("messages are in flight from n1 to n2"), "{held}");
    let restless = fault_of("cluster 1 heartbeat=0ms\nelect n1\ntick n1 1ms\n");
    assert!(restless.contains("the cluster is not idle"), "{restless}");
}

#[test]
fn every_script_has_its_title_as_file_name_and_cites_what_it_shows() {
    let mut wrong = Vec::new();
    for (path, text) in scripts() {
        let script = Script::parse(&text);
        let title = script.title().unwrap_or_default();
        let name = path.file_stem().expect("scripts have names").to_string_lossy();
        if file_name_of(title) != name {
            wrong.push(format!("{}: the first line says `{}`", path.display(), file_name_of(title)));
        }
        if cited_ids(&script.prose()).is_empty() {
            wrong.push(format!("{}: cites no rule or scenario", path.display()));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_catalogue_lists_all_scripts_of_each_scenario() {
    let mut tellers: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (path, text) in scripts() {
        let ids = cited_ids(&Script::parse(&text).prose());
        for id in ids.into_iter().filter(|id| id.starts_with(['P', 'T'])) {
            let name = path.file_stem().expect("scripts have names").to_string_lossy().into_owned();
            tellers.entry(id).or_default().insert(name);
        }
    }
    let listed = catalogue();
    let mut wrong = Vec::new();
    for (id, scripts) in tellers {
        let in_catalogue = listed.get(&id).map(|line| scripts_in(line)).unwrap_or_default();
        if in_catalogue != scripts {
            wrong.push(format!("{id}: told by {scripts:?}, the catalogue lists {in_catalogue:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Number of the last scenario in the catalogue.
const SCENARIOS: u32 = 140;

#[test]
fn every_scenario_has_a_script_or_a_test_that_cites_it() {
    let listed = catalogue();
    let texts: BTreeMap<PathBuf, String> = cited_texts().into_iter().collect();
    // Some scenarios are shown only by random worlds. For those the catalogue names the simulator, whose files need not
    // cite them.
    let tells_by_chance =
        |path: &Path| path == Path::new("tests/consensus/swarm.rs") || path.starts_with("src/simulator/sim");
    let mut wrong = Vec::new();
    for id in (1..=SCENARIOS).map(|number| format!("P{number:03}")) {
        let line = listed.get(&id).map_or("", String::as_str);
        let cites = |place: String| {
            let path = PathBuf::from(place);
            tells_by_chance(&path) || texts.get(&path).is_some_and(|text| cited_ids(text).contains(&id))
        };
        if scripts_in(line).is_empty() && !marked(line).any(cites) {
            wrong.push(format!("{id}: the catalogue names neither a script nor a file that cites it"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_cited_id_is_in_the_catalogue() {
    let defined: BTreeSet<String> = catalogue().into_keys().collect();
    let mut wrong = Vec::new();
    for (path, text) in cited_texts() {
        for id in cited_ids(&text).difference(&defined) {
            wrong.push(format!("{}: {id}", path.display()));
        }
    }
    assert!(wrong.is_empty(), "cited, but not in the catalogue:\n{}", wrong.join("\n"));
}

#[test]
fn everything_the_catalogue_points_to_exists() {
    let names: BTreeSet<String> = scripts()
        .iter()
        .map(|(path, _)| path.file_stem().expect("scripts have names").to_string_lossy().into_owned())
        .collect();
    let mut wrong = Vec::new();
    for (id, line) in catalogue() {
        for script in scripts_in(&line).difference(&names) {
            wrong.push(format!("{id}: there is no script {script}"));
        }
        for place in marked(&line).filter(|word| word.starts_with("src/") || word.starts_with("tests/")) {
            if !root().join(&place).exists() {
                wrong.push(format!("{id}: there is no {place}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Beginnings of words in the manual that are paths.
const FOLDERS: [&str; 5] = ["src/", "tests/", "examples/", "benches/", "docs/"];

fn is_metric_of_etcd(word: &str) -> bool {
    word.starts_with("etcd_") && ["_seconds", "_total", "_bytes"].iter().any(|unit| word.ends_with(unit))
}

/// Paths, scripts and tests that the manual names exist.
#[test]
fn everything_the_manual_points_to_exists() {
    let names: BTreeSet<String> = scripts()
        .iter()
        .map(|(path, _)| path.file_stem().expect("scripts have names").to_string_lossy().into_owned())
        .collect();
    let texts = cited_texts();
    let is_test = |word: &str| {
        let name = word.rsplit("::").next().unwrap_or(word);
        texts.iter().any(|(_, text)| text.contains(&format!("fn {name}(")))
    };
    let mut wrong = Vec::new();
    for (page, text) in pages() {
        for word in text.lines().flat_map(marked) {
            let word = word.split(' ').next().expect("there is always a first part").to_owned();
            let is_path = FOLDERS.iter().any(|folder| word.starts_with(folder));
            let is_there = match word.strip_suffix(".script") {
                Some(name) => names.contains(name.rsplit('/').next().expect("there is always a last part")),
                None if is_path => root().join(&word).exists(),
                None => !is_name_of_test(&word) || is_test(&word) || is_metric_of_etcd(&word),
            };
            if !is_there {
                wrong.push(format!("{}: {word}", page.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "the manual names what does not exist:\n{}", wrong.join("\n"));
}

/// Whether a word is the name of a test: only those have so many parts.
fn is_name_of_test(word: &str) -> bool {
    let is_name = word.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_:".contains(&byte));
    is_name && word.rsplit("::").next().is_some_and(|name| name.matches('_').count() > 4)
}

#[test]
fn links_between_pages_lead_to_a_page_and_a_heading() {
    let headings: BTreeMap<PathBuf, BTreeSet<String>> = pages()
        .into_iter()
        .map(|(page, text)| (page, text.lines().filter(|line| line.starts_with('#')).map(anchor_of).collect()))
        .collect();
    let mut wrong = Vec::new();
    for (page, text) in pages() {
        // A generic function of Go looks like a link.
        let prose: String = text.split("\n```").step_by(2).collect();
        let links = prose.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://")) {
            let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
            let folder = page.parent().expect("a page lies in a folder");
            let target = if path.is_empty() { page.clone() } else { plain(&folder.join(path)) };
            let has_anchor = || headings.get(&target).is_some_and(|known| known.contains(anchor));
            if !root().join(&target).exists() || !anchor.is_empty() && !has_anchor() {
                wrong.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "links that lead nowhere:\n{}", wrong.join("\n"));
}

/// Every page of the manual, by its path below the root.
fn pages() -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    for folder in ["docs", "src"] {
        collect(&root().join(folder), &["md"], &mut found);
    }
    let chart = "packaging/helm/raftctl/README.md";
    for page in ["README.md", "CONTRIBUTING.md", "SECURITY.md", "tests/scripts/README.md", chart] {
        found.push((PathBuf::from(page), fs::read_to_string(root().join(page)).expect("the page is there")));
    }
    found
}

/// The anchor of a heading: `## What a crash leaves, and why` becomes `what-a-crash-leaves-and-why`.
fn anchor_of(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = text.chars().filter(|letter| letter.is_alphanumeric() || " -_".contains(*letter));
    kept.map(|letter| if letter == ' ' { '-' } else { letter }).collect()
}

/// Resolves `..`: `docs/../tests/x` becomes `tests/x`.
fn plain(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => {
                plain.pop();
            }
            part => plain.push(part),
        }
    }
    plain
}

/// Random worlds: no invariant breaks, no node stops, and after the faults all nodes agree. When this fails, the
/// printed script reproduces the failure; keep it as a golden script. `RAFTCTL_RANDOM_SCRIPTS=n` runs more of them;
/// `.ci/run` runs 100.
#[test]
fn random_scripts_break_no_invariant_and_end_in_agreement() {
    let wanted = std::env::var("RAFTCTL_RANDOM_SCRIPTS").ok().and_then(|count| count.parse().ok());
    let seeds: Vec<u64> = (0..wanted.unwrap_or(RANDOM_SCRIPTS)).collect();
    let seen = super::cores::on_all_cores(&seeds, |seed| {
        let (mut installed, mut leases) = (0, 0);
        let changes = (seed % SCRIPTS_PER_CHANGES == 0).then(|| random_changes(*seed));
        for script in changes.into_iter().chain([random_script(*seed)]) {
            match run(&script, Rules::sound()) {
                Err(fault) => panic!("seed {seed}: {fault}\n\nin the script\n\n{script}"),
                Ok(text) => {
                    assert!(!text.contains(" stopped: "), "seed {seed}: a node stopped\n\n{text}");
                    installed += text.matches("replaced its log by the snapshot").count();
                    leases += text.matches("by its lease").count();
                }
            }
        }
        (installed, leases)
    });
    let installed: usize = seen.iter().map(|(installed, _)| installed).sum();
    let leases: usize = seen.iter().map(|(_, leases)| leases).sum();
    // With fewer seeds, the numbers depend on chance.
    if seeds.len() >= 100 {
        assert!(installed > 10, "only {installed} snapshots were installed");
        assert!(leases > 0, "no read was answered by a lease");
    }
}

/// A script of random commands for three to five nodes. At the end, all faults are repaired. Every other script has
/// lease reads, and clocks that drift apart as far as allowed.
fn random_script(seed: u64) -> String {
    let mut rng = SeededRng(seed);
    let nodes = rng.roll(3) + 3;
    let has_leases = seed % 2 == 1;
    let switch = |on: bool| if on { "on" } else { "off" };
    let (pre_vote, check_quorum) = (switch(has_leases || rng.roll(3) > 0), switch(has_leases || rng.roll(3) > 0));
    let lease_reads = switch(has_leases);
    let mut lines = vec![format!(
        "cluster {nodes} pre_vote={pre_vote} check_quorum={check_quorum} lease_reads={lease_reads} drift=10% seed={seed} \
         max_append_bytes=100 max_inflight_messages=2 max_uncommitted_bytes=1000 retain={} retain_max={} chunk=400 \
         max_transfers=1",
        rng.roll(3),
        rng.roll(5),
    )];
    if has_leases {
        // The fastest clock runs at most 10 % faster than the slowest: 105 / 96 is less than 1.1.
        let rates = (1..=nodes).map(|node| format!("clock n{node} {}", ["+5%", "+0%", "-4%"][rng.roll(3) as usize]));
        lines.extend(rates.collect::<Vec<_>>());
    }
    let mut down = BTreeSet::new();
    for _ in 0..RANDOM_COMMANDS {
        random_command(&mut rng, nodes, has_leases, &mut down, &mut lines);
    }
    calm_down(nodes, &down, &mut lines);
    lines.push("expect logs-equal".to_owned());
    lines.join("\n\n")
}

/// A script of random membership changes among random faults, for a cluster that begins with three of seven nodes.
/// Protection from removed nodes (R20, R22) stays on, because the end requires a leader whose members agree.
fn random_changes(seed: u64) -> String {
    const NODES: u64 = 7;
    let mut rng = SeededRng(seed.wrapping_add(1 << 32));
    let mut lines = vec![format!(
        "cluster 3 spare=n4,n5,n6,n7 seed={seed} max_append_bytes=200 max_inflight_messages=2 max_uncommitted_bytes=2000"
    )];
    lines.push("elect n1".to_owned());
    let mut down = BTreeSet::new();
    for _ in 0..RANDOM_COMMANDS {
        match rng.roll(3) {
            0 => lines.push(random_change(&mut rng, NODES)),
            1 => random_command(&mut rng, NODES, false, &mut down, &mut lines),
            // Without such a command, a faulty world seldom reaches a second change.
            _ => lines.push(["stabilize", "run 100ms", "run 600ms", "heal"][rng.pick(4)].to_owned()),
        }
    }
    calm_down(NODES, &down, &mut lines);
    lines.push("expect members-agree".to_owned());
    lines.join("\n\n")
}

/// A command that asks the present leader for a random change of the members. Without a leader it does nothing.
fn random_change(rng: &mut SeededRng, nodes: u64) -> String {
    let (node, other) = (rng.roll(nodes) + 1, rng.roll(nodes) + 1);
    let some: Vec<String> = (1..=nodes).filter(|_| rng.roll(2) == 0).map(|id| format!("n{id}")).collect();
    match rng.roll(8) {
        0 | 1 => format!("change leader add n{node}{}", if rng.roll(2) == 0 { " promote" } else { "" }),
        2 | 3 => format!("change leader promote n{node}"),
        4 => format!("change leader demote n{node}"),
        5 => format!("change leader remove n{node}"),
        6 => {
            let explicit = if rng.roll(3) == 0 { " explicit" } else { "" };
            format!("change leader replace {} n{other}{explicit}", some.join(" "))
        }
        _ => "change leader leave".to_owned(),
    }
}

fn random_command(
    rng: &mut SeededRng,
    nodes: u64,
    has_leases: bool,
    down: &mut BTreeSet<u64>,
    lines: &mut Vec<String>,
) {
    let (node, other) = (rng.roll(nodes) + 1, rng.roll(nodes) + 1);
    let is_down = down.contains(&node);
    lines.push(match rng.roll(28) {
        0 if !is_down => format!("campaign n{node}"),
        1 if !is_down => format!("elect n{node}"),
        2..=4 if !is_down => format!("propose n{node} {}", rng.roll(3) + 1),
        5 if !is_down => format!("read n{node} t{}{}", lines.len(), if has_leases { " lease" } else { "" }),
        6 if !is_down && node != other => format!("transfer n{node} n{other}"),
        7 if !is_down => {
            down.insert(node);
            format!("crash n{node}")
        }
        7..=9 if is_down => {
            down.remove(&node);
            format!("restart n{node}{}", if rng.roll(2) == 0 { " wipe-hints" } else { "" })
        }
        10 => format!("persist off n{node}"),
        11 => format!("persist auto n{node}"),
        12 | 13 if !is_down => format!("persist n{node}{}", if rng.roll(2) == 0 { " first" } else { "" }),
        14 => format!("hold n{node}->n{other}"),
        15 => format!("release n{node}->n{other}"),
        16 => format!("oneway n{node}->n{other}"),
        17 => "heal".to_owned(),
        18 => "drop count=1".to_owned(),
        19 => "deliver last".to_owned(),
        // With leases, all clocks advance together, so that they never drift further apart than allowed.
        20 if has_leases => format!("tick {}ms", rng.roll(300)),
        20 => format!("tick n{node} {}ms", rng.roll(600)),
        21 if has_leases => format!("run {}ms", rng.roll(1_000)),
        21 => "stabilize".to_owned(),
        22 | 23 if !is_down => format!("snapshot n{node}"),
        24 => format!("worker {} n{node}", if rng.roll(2) == 0 { "off" } else { "auto" }),
        25 | 26 if !is_down => format!("worker n{node}{}", if rng.roll(4) == 0 { " fail" } else { "" }),
        _ => "deliver count=1".to_owned(),
    });
}

/// Restores all links, disks and nodes, and gives them time to settle.
fn calm_down(nodes: u64, down: &BTreeSet<u64>, lines: &mut Vec<String>) {
    lines.push("heal".to_owned());
    lines.push("persist auto".to_owned());
    lines.push("worker auto".to_owned());
    lines.extend(down.iter().map(|node| format!("restart n{node}")));
    let links = (1..=nodes).flat_map(|from| (1..=nodes).map(move |to| format!("n{from}->n{to}")));
    lines.push(format!("release {}", links.collect::<Vec<_>>().join(" ")));
    lines.push("run 10s".to_owned());
}

/// The splitmix64 sequence.
struct SeededRng(u64);

impl SeededRng {
    fn pick(&mut self, count: usize) -> usize {
        usize::try_from(self.roll(count as u64)).expect("it is below the count")
    }

    fn roll(&mut self, sides: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % sides
    }
}

/// Path below the root and text of every script, in order.
pub fn scripts() -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    collect(&root().join("tests/scripts"), &["script"], &mut found);
    assert!(found.len() > 10, "the golden scripts are there");
    found
}

/// Every text whose citations count: sources, tests, scripts.
fn cited_texts() -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    collect(&root().join("src"), &["rs"], &mut found);
    collect(&root().join("tests"), &["rs", "script"], &mut found);
    found
}

pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn collect(folder: &Path, endings: &[&str], found: &mut Vec<(PathBuf, String)>) {
    let mut paths: Vec<PathBuf> =
        fs::read_dir(folder).expect("folders can be listed").map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    for path in paths {
        if path.is_dir() {
            collect(&path, endings, found);
        } else if path.extension().is_some_and(|ending| endings.iter().any(|one| ending == *one)) {
            let text = fs::read_to_string(&path).expect("texts are UTF-8");
            found.push((path.strip_prefix(root()).expect("it lies under the root").to_path_buf(), text));
        }
    }
}

/// The file name for a title: `A title: with words.` becomes `a_title_with_words`.
fn file_name_of(title: &str) -> String {
    let words = title.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.map(str::to_ascii_lowercase).collect::<Vec<_>>().join("_")
}

/// Ids like R47, I8, T4, P073: a capital and digits (three for P) that are no part of a longer word.
fn cited_ids(text: &str) -> BTreeSet<String> {
    let is_word = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let words = text.split(|letter| !is_word(letter));
    let is_id = |word: &&str| {
        let (kind, digits) = (word.get(..1).unwrap_or(""), word.get(1..).unwrap_or(""));
        let number = digits.bytes().all(|digit| digit.is_ascii_digit()) && !digits.is_empty();
        number && (matches!(kind, "R" | "I" | "T") && digits.len() <= 3 || kind == "P" && digits.len() == 3)
    };
    words.filter(is_id).map(str::to_owned).collect()
}

/// The lines of the catalogue that define an id: `- **R47** …`.
fn catalogue() -> BTreeMap<String, String> {
    let mut defined = BTreeMap::new();
    for page in CATALOGUE {
        let text = fs::read_to_string(root().join(page)).expect("the catalogue is there");
        for line in text.lines() {
            let id = line.strip_prefix("- **").and_then(|rest| rest.split_once("**")).map(|(id, _)| id.to_owned());
            if let Some(id) = id {
                let before = defined.insert(id.clone(), line.to_owned());
                assert_eq!(before, None, "{id} is defined once");
            }
        }
    }
    assert!(defined.len() > 50, "only {} ids were found in the catalogue", defined.len());
    defined
}

/// Words in backquotes.
fn marked(line: &str) -> impl Iterator<Item = String> {
    line.split('`').skip(1).step_by(2).map(str::to_owned)
}

/// Names of the scripts in a line of the catalogue, where they end with `.script`.
fn scripts_in(line: &str) -> BTreeSet<String> {
    marked(line).filter_map(|word| word.strip_suffix(".script").map(str::to_owned)).collect()
}

/// The first difference between two texts, with the lines around it.
fn difference(written: &str, now: &str) -> String {
    let (old, new): (Vec<&str>, Vec<&str>) = (written.lines().collect(), now.lines().collect());
    let place = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
    let mut shown = vec![format!("  first difference at line {}", place + 1)];
    let window = |lines: &[&str], mark: char| {
        let behind = lines.iter().skip(place).take(2 * CONTEXT_LINES);
        behind.map(|line| format!("{mark} {line}")).collect::<Vec<_>>()
    };
    shown.extend(old[place.saturating_sub(CONTEXT_LINES)..place].iter().map(|line| format!("  {line}")));
    shown.extend(window(&old, '-'));
    shown.extend(window(&new, '+'));
    shown.join("\n")
}

#[test]
fn ids_are_found_and_nothing_else() {
    let text = "R47, (I8) T4/P073 §5.4.2 n1 t7 P12 Rx1 X9 R1000 term_I5";
    let found: Vec<String> = cited_ids(text).into_iter().collect();
    assert_eq!(found, ["I8", "P073", "R47", "T4"]);
    assert_eq!(file_name_of("Figure 8: an old term is not committed."), "figure_8_an_old_term_is_not_committed");
    assert!(difference("a\nb\nc", "a\nx\nc").contains("line 2"));
    assert_eq!(anchor_of("### `node.yaml`, and why"), "nodeyaml-and-why");
}
