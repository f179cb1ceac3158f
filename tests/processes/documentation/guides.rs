//! The guides for Python, Go, Node.js and Rust. Each test runs the first program of a page with the page's command. It
//! then runs the full program of `examples/shop/`, and kills or cuts off nodes while it works.
//!
//! The tests need no network, because `.ci/guides` has already run the install commands of each page.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use crate::common::{Calendar, Home, Reader, TIMEOUT, free_address, has_program, is_given, wait_for, wait_until};

/// Folder in which `.ci/guides` installs the libraries.
const INSTALLED: &str = "/opt/raftctl-beds/guides";

/// The page with the steps that all languages share.
const SET_UP: &str = "docs/develop/connect.md";

const LANGUAGES: [&str; 4] = ["python", "go", "nodejs", "rust"];

/// Ports of the etcd API, as the pages show them.
const SHOWN_PORTS: [&str; 3] = ["23791", "23792", "23793"];

/// Writes that the program gets around each kill: enough to keep it writing until the kill has happened.
const WRITES_PER_KILL: u64 = 100;

/// Variables that a program gets. Those that Cargo sets for a test would make it compile the libraries again.
const INHERITED: [&str; 5] = ["PATH", "HOME", "CARGO_HOME", "RUSTUP_HOME", "RUSTUP_TOOLCHAIN"];

#[test]
#[ignore = "thorough"]
fn the_python_program_survives_the_death_of_each_leader() {
    check("python");
}

#[test]
#[ignore = "thorough"]
fn the_go_program_survives_the_death_of_each_leader() {
    check("go");
}

#[test]
#[ignore = "thorough"]
fn the_nodejs_program_survives_the_death_of_each_leader() {
    check("nodejs");
}

#[test]
#[ignore = "thorough"]
fn the_rust_program_survives_the_death_of_each_leader() {
    check("rust");
}

/// All programs share one cluster, each with its own identity and keys. Only the cluster and the commands get the stepped
/// calendar, in which no node is renewed, so the programs can verify the nodes with the real one.
#[test]
#[ignore = "thorough"]
fn all_programs_survive_a_ca_rotation_two_renewals_and_a_failover() {
    let home = Home::new();
    let mut reader = reader_with_free_ports(&home);
    let Some(calendar) = Calendar::of(&mut reader) else { return };
    reader.follow(SET_UP, &["## 1."]);
    let ports = reader.replacements.clone();
    let Some(projects) = Project::save_all(&home, &mut reader, &ports) else { return };
    let mut programs: Vec<_> = projects.iter().map(|project| project.start(&home, "holder")).collect();
    programs.iter().for_each(|program| program.expect("locked"));
    let mut stock = 0;
    let mut all_work = || {
        stock += 1;
        programs.iter_mut().for_each(|program| program.add_ones(1));
        programs.iter().for_each(|program| program.expect(&format!("watched: {stock}")));
    };
    let renew =
        LANGUAGES.map(|language| format!("raftctl cert rotate --client --identity {language}/app")).join(" && ");
    reader.ok(&format!("raftctl cert rotate --ca --yes && {renew} && raftctl cert rotate --ca --finish --yes"));
    all_work();
    for day in [15, 30] {
        calendar.set(day);
        reader.ok(&renew);
        let mut hours = day * 24 + 1..;
        wait_until("no program keeps a connection with its old certificate", || {
            all_work();
            let (printed, exit) = reader.run("raftctl status --check");
            if exit != 0 {
                println!("{printed:#?}");
                // A program may connect once more before it notices its new files. That use counts for 15 minutes.
                calendar.set_hour(hours.next().unwrap());
            }
            exit == 0
        });
    }
    calendar.set(40);
    reader.ok("raftctl cluster kill leader");
    all_work();
}

/// The programs reach the nodes through forwarded ports. Only that of n3 is open at first, so all streams begin there.
#[test]
#[ignore = "thorough"]
fn all_programs_survive_a_partition_of_their_node() {
    if !has_program("socat") {
        return;
    }
    let home = Home::new();
    let mut reader = reader_with_free_ports(&home);
    reader.follow(SET_UP, &["## 1."]);
    let forwarded = free_ports();
    let Some(projects) = Project::save_all(&home, &mut reader, &forwarded) else { return };
    let mut open_port = |node: usize| {
        let (from, to) = (&forwarded[node].1, &reader.replacements[node].1);
        reader.ok(&format!("(socat TCP-LISTEN:{from},bind=127.0.0.1,fork,reuseaddr TCP:127.0.0.1:{to} &>/dev/null &)"));
    };
    let start_all = |name| projects.iter().map(|project| project.start(&home, name)).collect::<Vec<_>>();
    let queues = || LANGUAGES.map(|language| wait_for_queue(&home, &format!("{language}/lock/"), 2));
    open_port(2);
    let mut holders = start_all("holder");
    holders.iter().for_each(|holder| holder.expect("locked"));
    let mut waiters = start_all("waiter");
    let before = queues();
    let all_see = |holders: &mut [Program], line: &str| {
        holders.iter_mut().for_each(|holder| holder.add_ones(1));
        holders.iter().chain(&waiters).for_each(|program| program.expect(line));
    };
    all_see(&mut holders, "watched: 1");
    open_port(0);
    open_port(1);

    // A new leader would extend the leases by itself.
    make_leader(&home, "n1");
    home.ok(&["cluster", "isolate", "n3"]);
    wait_for_renewals(&home, &before.concat(), || holders.iter().chain(&waiters).map(|one| one.errors()).collect());
    all_see(&mut holders, "watched: 2");
    assert!(queues().iter().zip(&before).all(|(now, before)| now[0] == before[0]), "each lock has kept its holder");
    for (holder, waiter) in holders.iter_mut().zip(&mut waiters) {
        drop(holder.process.stdin.take());
        assert!(holder.has_succeeded(), "{}", holder.errors());
        waiter.expect("locked");
        waiter.add_ones(1);
        waiter.expect("watched: 3");
    }
    assert_ne!(home.run(&["get", "go/stock", "--node", "n3", "--timeout", "1s"]).exit, 0, "n3 is still cut off");
}

/// Changes that break the Python program: it relies on its lock without checking it, and repeats a whole addition.
const FLAWS: [(&str, &str); 4] = [
    (r#"{"key": encode(lock_key), "target": "CREATE", "result": "GREATER", "create_revision": 0},"#, ""),
    ("time.sleep(10)\n    fail(\"lost the lock\")", "time.sleep(10)"),
    ("retry(lambda client: client.transaction(transaction))", "clients[0].transaction(transaction)"),
    ("    add(int(line), lock_key)", "    retry(lambda _: add(int(line), lock_key))"),
];

#[test]
#[ignore = "thorough"]
fn all_programs_stay_correct_under_the_faults_of_a_client_and_a_flawed_one_does_not() {
    let home = Home::new();
    let mut reader = reader_with_free_ports(&home);
    reader.follow(SET_UP, &["## 1."]);
    let ports = reader.replacements.clone();
    let Some(projects) = Project::save_all(&home, &mut reader, &ports) else { return };
    let mut programs: Vec<_> = projects.iter().map(|project| project.start(&home, "holder")).collect();
    assert_eq!(add_under_faults(&home, &mut programs), [[101; 2]; 4]);
    for program in &mut programs {
        ["watched: 1", "watched: 101"].iter().for_each(|line| program.expect(line));
        program.expect_loss();
    }

    let source = projects[0].folder.join(&projects[0].source);
    let flawed = FLAWS.iter().fold(fs::read_to_string(&source).unwrap(), |text, (right, wrong)| {
        assert!(text.contains(right), "{right}");
        text.replace(right, wrong)
    });
    fs::write(source, flawed).unwrap();
    home.ok(&["submit", "delete", "python/stock"]);
    assert_eq!(add_under_faults(&home, &mut [projects[0].start(&home, "flawed")]), [[102, 103]]);
}

/// Each program, in the order of `LANGUAGES`, loses the reply to adding 1, and then adds 100. It is cut off while it adds
/// 1 again, and loses its lock meanwhile. Returns its stock after each of the two faults.
fn add_under_faults(home: &Home, programs: &mut [Program]) -> Vec<[u64; 2]> {
    let stock = |language| home.run(&["get", &format!("{language}/stock")]).stdout.trim().parse::<u64>().ok();
    let mut stocks = Vec::new();
    for (language, program) in LANGUAGES.into_iter().zip(&mut *programs) {
        program.expect("locked");
        home.ok(&["cluster", "fault", "--client", language, "--lose-reply"]);
        program.add_lines("1\n100\n");
        stocks.push(wait_for("100 is added", || stock(language).filter(|stock| *stock > 100)));
        assert!(program.retries() > 0, "{language} has lost no reply");
        home.ok(&["cluster", "isolate", "--client", language]);
    }
    let retries: Vec<usize> = programs.iter().map(Program::retries).collect();
    programs.iter_mut().for_each(|program| program.add_ones(1));
    for ((language, program), before) in LANGUAGES.into_iter().zip(&mut *programs).zip(retries) {
        wait_until("a request times out", || program.retries() > before);
        // The lease would expire only after a minute.
        let key = wait_for_queue(home, &format!("{language}/lock/"), 1).remove(0);
        home.ok(&["leases", "revoke", key.rsplit('/').next().unwrap()]);
        drop(program.process.stdin.take());
    }
    home.ok(&["cluster", "heal"]);
    let at_end = |((language, program), first): ((_, &mut Program), _)| {
        program.has_succeeded();
        [first, stock(language).unwrap()]
    };
    LANGUAGES.into_iter().zip(programs).zip(stocks).map(at_end).collect()
}

/// Waits until the time left of each lock key's lease has risen.
fn wait_for_renewals(home: &Home, keys: &[String], errors: impl Fn() -> String) {
    let id = |key: &String| format!("{:0>16}", key.rsplit('/').next().unwrap());
    let mut unrenewed: Vec<_> = keys.iter().map(|key| (id(key), u64::MAX)).collect();
    wait_until("all leases are renewed", || {
        let listed = home.json(&["leases", "list"]);
        unrenewed.retain_mut(|(id, earlier_ms)| {
            let lease = listed["leases"].as_array().unwrap().iter().find(|lease| lease["lease"] == *id);
            let left_ms =
                lease.unwrap_or_else(|| panic!("lease {id} of {keys:?} has expired: {}", errors()))["left_ms"]
                    .as_u64()
                    .unwrap();
            left_ms <= std::mem::replace(earlier_ms, left_ms)
        });
        unrenewed.is_empty()
    });
}

fn check(language: &str) {
    let Some(mut guide) = Guide::follow(language) else { return };
    let mut first = guide.start("first");
    first.expect("locked");
    let holder = guide.wait_for_queue(1).remove(0);
    let mut second = guide.start("second");
    guide.wait_for_queue(2);

    // Each node dies once, so the node that serves the watch and the lease is among them.
    let mut stock = 0;
    for node in ["n1", "n2", "n3"] {
        make_leader(&guide.home, node);
        first.add_ones(WRITES_PER_KILL);
        first.expect(&format!("watched: {}", stock + 1));
        guide.home.ok(&["cluster", "kill", node]);
        // These writes certainly begin after the kill.
        first.add_ones(2);
        let written = stock + WRITES_PER_KILL + 2;
        (stock + 2..=written).for_each(|value| first.expect(&format!("watched: {value}")));
        stock = written;
        guide.home.ok(&["cluster", "start", node]);
        guide.home.ok(&["status", "--wait", "healthy"]);
    }
    guide.lose_the_answer(|| first.add_ones(2));
    (stock + 1..=stock + 2).for_each(|value| first.expect(&format!("watched: {value}")));
    stock += 2;

    (1..=stock).for_each(|value| second.expect(&format!("watched: {value}")));
    assert_eq!(guide.wait_for_queue(2)[0], holder, "the lock has kept its holder");
    let refused = guide.home.run(&["lock", "shop/lock", "--wait", "1s", "--", "true"]);
    assert_eq!(refused.exit, 5, "raftctl sees the same lock: {refused:?}");

    drop(first.process.stdin.take());
    assert!(first.has_succeeded(), "{}", first.errors());
    second.expect("locked");

    // The lease is still alive, so only the transaction's condition can tell the program.
    guide.home.ok(&["submit", "delete", &guide.wait_for_queue(1)[0]]);
    second.add_ones(1);
    second.expect_loss();
    assert_eq!(guide.home.ok(&["get", "shop/stock"]).stdout, format!("{stock}\n"), "each write was applied once");

    // This holder writes nothing, so only the renewal of its lease can tell it.
    let mut third = guide.start("third");
    third.expect("locked");
    let key = guide.wait_for_queue(1).remove(0);
    guide.home.ok(&["leases", "revoke", key.trim_start_matches("shop/lock/")]);
    guide.reader.follow(SET_UP, &["## 4."]);
    third.expect_loss();
}

fn reader_with_free_ports(home: &Home) -> Reader {
    let mut reader = home.reader();
    reader.replacements.extend(free_ports());
    reader
}

/// A free port for each port that the pages show.
fn free_ports() -> [(String, String); 3] {
    SHOWN_PORTS.map(|shown| (shown.to_owned(), free_address().replace("127.0.0.1:", "")))
}

/// The keys of a lock's holder and its waiters, in this order.
fn wait_for_queue(home: &Home, prefix: &str, length: usize) -> Vec<String> {
    wait_for(&format!("{prefix} has {length} keys"), || {
        let scanned = home.ok(&["scan", prefix, "--sort", "created"]).stdout;
        let keys: Vec<String> = scanned.lines().filter_map(|line| line.split('\t').next()).map(str::to_owned).collect();
        (keys.len() == length).then_some(keys)
    })
}

fn make_leader(home: &Home, node: &str) {
    wait_until(&format!("{node} leads"), || {
        home.run(&["leader", "transfer", "--to", node]);
        home.ok(&["leader"]).stdout.trim_end() == node
    });
}

/// A folder with the library and the program of a page.
struct Project {
    /// The program's file in the folder.
    source: String,
    /// The file that the page links to as the full program.
    full_program: PathBuf,
    /// Line for bash that runs the program.
    run: String,
    folder: PathBuf,
}

impl Project {
    /// The full program of each language, with its own identity and keys.
    fn save_all(home: &Home, admin: &mut Reader, ports: &[(String, String)]) -> Option<Vec<Project>> {
        let mut projects = Vec::new();
        for language in LANGUAGES {
            let folder = home.0.path().join(".work").join(language);
            fs::create_dir(&folder).unwrap();
            let project = Project::save(language, &mut Reader::new(Command::new("bash"), &folder))?;
            let own_keys = ("shop/".to_owned(), format!("{language}/"));
            project.save_full_program(&[ports, &[own_keys]].concat());
            admin.ok(&format!("raftctl config set 'clients.{language}={{role: client, prefixes: [{language}/]}}'"));
            admin.ok(&format!("raftctl cert issue --name {language} --out {language}/app --days 20"));
            projects.push(project);
        }
        Some(projects)
    }

    fn save(language: &str, reader: &mut Reader) -> Option<Project> {
        let page = format!("docs/develop/{language}.md");
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(&page)).expect("the page exists");
        let mut blocks = text.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
        let install = blocks.next().expect("the page installs a library");
        let run = blocks.next().expect("the page runs the program");

        let bed = Path::new(INSTALLED).join(language);
        let is_installed = fs::read_to_string(bed.join("installed")).is_ok_and(|installed| installed == install);
        if !is_given(is_installed, &format!(".ci/packages has not run the install commands of {page}")) {
            return None;
        }
        // The copy keeps the times of the files, by which Cargo knows what is compiled.
        reader.ok(&format!("cp -a {}/project/. .", bed.display()));
        reader.follow(&page, &["## 2."]);
        let run = format!("source {}/environment; exec {run}", bed.display());
        let between = |start: &str, end: char| text.split_once(start).and_then(|(_, rest)| rest.split(end).next());
        let source = between("replace `", '`').expect("the page names the file to replace").to_owned();
        let link = between("[the full program](", ')').expect("the page links to the full program");
        let full_program = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/develop").join(link);
        Some(Project { source, full_program, run, folder: reader.ok("pwd").into() })
    }

    fn save_full_program(&self, replacements: &[(String, String)]) {
        let text = fs::read_to_string(&self.full_program).expect("the example exists");
        let text = replacements.iter().fold(text, |text, (shown, own)| text.replace(shown, own));
        fs::write(self.folder.join(&self.source), text).expect("the project can be written");
    }

    fn start(&self, home: &Home, name: &str) -> Program {
        let errors = self.folder.join(format!("{name}.stderr"));
        let mut bash = Command::new("bash");
        bash.args(["-ec", &self.run]).current_dir(&self.folder).env_clear();
        bash.envs(std::env::vars().filter(|(name, _)| INHERITED.contains(&name.as_str())));
        // The home ends all processes with this variable, including a program that `go run` has started.
        bash.env("RAFTCTL_HOME", home.0.path()).env("CARGO_NET_OFFLINE", "true");
        bash.stdin(Stdio::piped()).stdout(Stdio::piped());
        bash.stderr(File::create(&errors).expect("the project can be written"));
        let mut process = bash.spawn().expect("there is a shell");
        let stdout = process.stdout.take().expect("it is a pipe");
        let (sender, output) = channel();
        thread::spawn(move || {
            BufReader::new(stdout).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Program { process, output, errors }
    }
}

/// A reader who has started the cluster, run the first program and saved the full one.
struct Guide {
    project: Project,
    reader: Reader,
    home: Home,
}

impl Guide {
    fn follow(language: &str) -> Option<Guide> {
        let home = Home::new();
        let mut reader = reader_with_free_ports(&home);
        let project = Project::save(language, &mut reader)?;
        reader.follow(SET_UP, &["## 1.", "## 2."]);
        let mut short = project.start(&home, "short");
        short.expect("green");
        assert!(short.has_succeeded(), "{}", short.errors());
        project.save_full_program(&reader.replacements);
        Some(Guide { project, reader, home })
    }

    fn start(&self, name: &str) -> Program {
        self.project.start(&self.home, name)
    }

    fn wait_for_queue(&self, length: usize) -> Vec<String> {
        wait_for_queue(&self.home, "shop/lock/", length)
    }

    /// Lets the next write take effect without an answer, which a kill at a random moment seldom does.
    fn lose_the_answer(&self, write: impl FnOnce()) {
        let durable = || self.home.json(&["status"])["members"][0]["durable"].as_u64();
        make_leader(&self.home, "n1");
        self.home.ok(&["cluster", "fault", "n2", "n3", "--slow-disk", "2s"]);
        let before = wait_for("n1 answers", durable);
        write();
        wait_until("the write is on the leader's disk", || durable() > Some(before));
        self.home.ok(&["cluster", "kill", "n1", "n2", "n3"]);
        // n1 votes for no node that lacks the write, so the next leader commits it.
        self.home.ok(&["cluster", "start", "n1", "n2"]);
        self.home.ok(&["cluster", "start", "n3"]);
    }
}

/// A running program of a guide.
struct Program {
    process: Child,
    output: Receiver<String>,
    errors: PathBuf,
}

impl Program {
    fn add_ones(&mut self, count: u64) {
        self.add_lines(&(0..count).map(|_| "1\n").collect::<String>());
    }

    fn retries(&self) -> usize {
        self.errors().matches("retrying: ").count()
    }

    fn add_lines(&mut self, lines: &str) {
        let typed = self.process.stdin.as_mut().expect("its input is open").write_all(lines.as_bytes());
        assert!(typed.is_ok(), "the program has ended: {}", self.errors());
    }

    /// Asserts the next line of the output.
    fn expect(&self, line: &str) {
        assert_eq!(self.output.recv_timeout(TIMEOUT).as_deref(), Ok(line), "{}", self.errors());
    }

    fn expect_loss(&mut self) {
        assert!(!self.has_succeeded() && self.errors().contains("lost the lock"), "{}", self.errors());
    }

    /// Waits for the end of the program.
    fn has_succeeded(&mut self) -> bool {
        wait_for("the program ends", || self.process.try_wait().expect("it is a child")).success()
    }

    fn errors(&self) -> String {
        fs::read_to_string(&self.errors).expect("the program's errors are text")
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // The program may have ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
