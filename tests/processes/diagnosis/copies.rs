//! Copies of a dead cluster, as somebody reads them who must find out what has happened.

use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::Path;

use crate::common::{Home, Reader, has_program};

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const SEEDS: u64 = 12;
const PLACES: [&str; 4] = ["", "nodes/", "host/srv/raft/", "host/data/.local/state/"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Intact,
    /// A bit has flipped in an entry, which is another one on each node.
    Flipped,
    WithoutSettings,
    WithoutHardState,
    WithoutEvents,
    WithoutLog,
    WithoutData,
    ClosedSegment,
    ClosedNode,
}

const FATES: [Fate; 12] = {
    use Fate::*;
    [
        Intact,
        Intact,
        Flipped,
        Flipped,
        Flipped,
        WithoutSettings,
        WithoutHardState,
        WithoutEvents,
        WithoutLog,
        WithoutData,
        ClosedSegment,
        ClosedNode,
    ]
};

impl Fate {
    fn apply(self, shell: &mut Reader, folder: &Path, path: &str, node: &str) {
        let line = match self {
            Fate::Intact => return,
            Fate::Flipped => return flip(&folder.join(path), &format!("marker-of-{node}")),
            Fate::WithoutSettings => "rm node.yaml",
            Fate::WithoutHardState => "rm data/hard_state",
            Fate::WithoutEvents => "rm events.jsonl node.log",
            Fate::WithoutLog => "rm -r data/log",
            Fate::WithoutData => "rm -r data",
            Fate::ClosedSegment => "chmod 0 data/log/0*.seg",
            Fate::ClosedNode => "chmod 0 .",
        };
        shell.ok(&format!("(cd {path} && {line})"));
    }

    fn hides_log(self) -> bool {
        matches!(self, Fate::WithoutLog | Fate::WithoutData | Fate::ClosedSegment | Fate::ClosedNode)
    }

    fn hides_events(self) -> bool {
        matches!(self, Fate::WithoutEvents | Fate::ClosedNode)
    }

    fn is_sound(self) -> bool {
        matches!(self, Fate::Intact | Fate::WithoutSettings | Fate::WithoutEvents)
    }
}

fn flip(node: &Path, text: &str) {
    for file in fs::read_dir(node.join("data/log")).unwrap().map(|file| file.unwrap().path()) {
        let mut bytes = fs::read(&file).unwrap();
        if let Some(at) = bytes.windows(text.len()).position(|window| window == text.as_bytes()) {
            bytes[at] ^= 1;
            return fs::write(file, bytes).unwrap();
        }
    }
    panic!("{} lacks {text}", node.display());
}

fn draw<T: Copy>(choices: &[T], seed: impl std::hash::Hash) -> T {
    let mut hasher = DefaultHasher::new();
    (seed, choices.len()).hash(&mut hasher);
    choices[(hasher.finish() % choices.len() as u64) as usize]
}

/// Starts a cluster with small segments. `fill COUNT` writes that many large entries.
fn with_cluster(home: &Home, nodes: usize, storage: &str) -> Reader {
    let mut shell = home.reader();
    let file = format!("{{cluster: demo, nodes: {nodes}, limits: {{max_value_size: 4KiB}}, storage: {{{storage}}}}}");
    shell.ok(&format!("echo '{file}' >f.yaml && raftctl cluster up -d f.yaml"));
    shell.ok(
        r#"fill() { seq $1 | sed "s/.*/put filler-& $(printf 'v%.0s' {1..3000})/" | raftctl submit - -q >/dev/null; }"#,
    );
    shell
}

#[test]
#[ignore = "thorough"]
fn each_offline_command_gives_the_true_answer_or_names_what_it_lacks() {
    let is_root = rustix::process::geteuid().is_root();
    if is_root && !has_program("setpriv") {
        return;
    }
    let home = Home::new();
    let mut shell = with_cluster(&home, 3, "segment_size: 132KiB");
    shell.ok("raftctl put n1 marker-of-n1 && fill 50 && raftctl put n2 marker-of-n2 && fill 50");
    shell.ok("raftctl put n3 marker-of-n3 && raftctl put price 19 && raftctl put last 1");
    shell.ok("for node in n1 n2 n3; do raftctl get last --node $node; done; raftctl cluster down");
    if is_root {
        shell.ok("raftctl() { setpriv --bounding-set=-dac_override,-dac_read_search raftctl \"$@\"; }");
    }
    let folder = shell.ok("pwd");
    let first = std::env::var("RAFTCTL_SWARM_FIRST_SEED").map_or(0, |seed| seed.parse().unwrap());
    let drawn = (first..first + SEEDS).map(|seed| (seed, NODES.map(|node| draw(&FATES, (seed, node)))));
    for (round, (seed, fates)) in [(first, [Fate::Flipped; 3])].into_iter().chain(drawn).enumerate() {
        let copy = format!("./copy{round}");
        let paths = NODES.map(|node| format!("{copy}/{}{node}", draw(&PLACES, (seed, node)).replace("host", node)));
        for ((node, path), fate) in NODES.iter().zip(&paths).zip(fates) {
            shell.ok(&format!("mkdir -p {path} && cp -R $RAFTCTL_HOME/demo/nodes/{node}/. {path}"));
            fate.apply(&mut shell, folder.as_ref(), path, node);
        }
        check_copy(&mut shell, &copy, &paths, fates, seed);
        shell.ok(&format!("chmod -R u+rwX {copy} && rm -r {copy}"));
    }
}

fn check_copy(shell: &mut Reader, copy: &str, paths: &[String; 3], fates: [Fate; 3], seed: u64) {
    // `lacks` are the nodes that the command must name, and for which it must fail.
    let mut run = |command: &str, lacks: &dyn Fn(Fate) -> bool| {
        let (printed, code) = shell.run(&format!("raftctl {}", command.replace("COPY", copy)));
        let text = printed.join("\n");
        let about = format!("seed {seed}, {fates:?}: `{command}` exits with {code}\n{:.4000}", text);
        for (path, _) in paths.iter().zip(fates).filter(|(_, fate)| lacks(*fate)) {
            assert!(code != 0 && text.contains(path), "{path} is left out; {about}");
        }
        assert!(code == 0 || fates.into_iter().any(lacks) || !fates.into_iter().any(Fate::is_sound), "{about}");
        (text, code, about)
    };
    for command in ["log verify COPY", "inspect COPY", "log diff COPY", "log stat COPY", "log show COPY --key n1"] {
        let reads_nothing = command.contains("diff") && fates.iter().filter(|fate| fate.hides_log()).count() > 1;
        let (text, _, about) = run(command, &|fate| if reads_nothing { fate.hides_log() } else { !fate.is_sound() });
        let names_all = paths.iter().all(|path| text.contains(path));
        assert!(names_all || command.contains("diff"), "{about}");
    }
    let flipped = fates.iter().filter(|fate| **fate == Fate::Flipped).count();
    let has_answer = fates.into_iter().any(Fate::is_sound) || flipped > 1 && !fates.contains(&Fate::WithoutHardState);
    for (command, answer) in [
        ("log state COPY --key price", "put price = 19"),
        ("log bisect COPY --until 'key=price value=19'", "made it true: put price = 19"),
        ("log export COPY | cut -c -400 | grep -e marker -e price; (exit ${PIPESTATUS[0]})", "put price = 19"),
    ] {
        let (text, code, about) = run(command, &Fate::hides_log);
        assert!(text.contains(answer) || code != 0 && !has_answer, "{about}");
    }
    if fates.into_iter().all(Fate::hides_events) {
        assert_eq!(shell.run(&format!("raftctl events {copy}")).1, 2, "seed {seed}");
    } else {
        let (text, _, about) = run("events COPY", &Fate::hides_events);
        for (node, fate) in NODES.iter().zip(fates) {
            assert_eq!(text.contains(&format!("  {node}  started")), !fate.hides_events(), "{about}");
        }
    }
    let (printed, code) = shell.run(&format!("raftctl snapshot save out.snap --force --from {copy}"));
    if code == 0 {
        let mut hidden = paths.iter().zip(fates).filter(|(_, fate)| fate.hides_log());
        assert!(hidden.all(|(path, _)| printed.concat().contains(path)), "seed {seed}, {fates:?}: {printed:#?}");
        shell.ok("raftctl snapshot show out.snap --items | grep price | grep 19");
    }
}

#[test]
#[ignore = "thorough"]
fn kept_entries_are_read_on_both_sides_of_a_gap() {
    let home = Home::new();
    let mut shell = with_cluster(&home, 1, "segment_size: 132KiB, snapshot_every: 50, retain_entries: 0");
    shell.ok("raftctl put early 1 && for _ in {1..12}; do fill 30; done && raftctl put late 1");
    shell.ok("raftctl cluster down && cp -R $RAFTCTL_HOME/demo/nodes/n1 copy && raftctl inspect copy/data/kept");
    shell.ok("indexes() { raftctl log show \"$@\" --csv -q 2>/dev/null | cut -d, -f2 | tail -n +2; }");
    shell.ok("mv copy/data/kept/00000003-*.seg third.seg");
    assert_eq!(
        shell.ok("(indexes ./copy; indexes ./third.seg) | sort -n"),
        shell.ok("indexes n1"),
        "only the entries of that segment are missing"
    );
    for options in ["", "--reverse", "--tail 1"] {
        let shown = shell.ok(&format!("raftctl log show ./copy --key early {options}"));
        assert!(shown.lines().any(|line| line.ends_with("put early = 1")) && shown.contains("are missing"), "{shown}");
    }
    assert!(shell.ok("raftctl log show ./copy --key late").ends_with("put late = 1"));
    let verified = shell.ok("raftctl log verify ./copy");
    assert!(verified.contains("has a gap") && verified.contains("missing from data/kept"), "{verified}");
    shell.ok("raftctl log state ./copy --key late && raftctl log export ./copy >/dev/null");
}

#[test]
fn other_files_in_a_copy_hide_no_node() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok("raftctl put colour green && raftctl cluster down && mkdir copy && cp -R $RAFTCTL_HOME/demo/nodes copy");
    shell.ok("cp copy/nodes/n1/node.yaml copy && mkdir copy/nodes/n1.lost-2 && cp copy/node.yaml copy/nodes/n1.lost-2");
    shell.ok("raftctl log verify ./copy | grep 'nodes/n1 *intact' && raftctl events ./copy");
    assert_eq!(shell.ok("cp -R copy again; raftctl events ./copy ./again"), shell.ok("raftctl events ./copy"));
    shell.ok("rm again/nodes/n1/node.yaml && raftctl inspect again/nodes/n1");
    shell.ok("rm again/nodes/n1/{node.log,events.jsonl} && mkdir both && cp -R copy again both");
    assert_eq!(shell.run("raftctl view ./both --save both.story").1, 2);
    shell.ok("test -s both.story");

    shell.ok("ln -s nowhere copy/nodes/n2");
    let (printed, code) = shell.run("raftctl log verify ./copy");
    assert!(code == 2 && printed.concat().contains("nodes/n2 was not read"), "{printed:#?}");

    let member = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/formats/etcd-3.4/snapshot.db");
    shell.ok(&format!("rm copy/nodes/n2; mkdir -p copy/m1/member/snap; cp '{member}' copy/m1/member/snap/db"));
    let (printed, code) = shell.run("raftctl snapshot save out.snap --from ./copy");
    assert!(code == 2 && printed.concat().contains("of raftctl and of etcd"), "{printed:#?}");
}

#[test]
fn a_stopped_cluster_has_a_timeline_and_each_write_has_an_op_and_an_author() {
    let home = Home::up(&[]);
    let mut shell = home.reader();
    shell.ok("raftctl put order/1 x && raftctl delete --prefix order/ && raftctl cluster down");
    let elected = shell.ok("raftctl events --what became-leader --count 1");
    assert!(elected.lines().count() == 1 && elected.contains("became leader"), "{elected}");
    assert_eq!(shell.ok("cp -R $RAFTCTL_HOME/demo copy; raftctl events copy --what became-leader --count 1"), elected);
    assert_eq!(shell.ok("raftctl events copy --node n2 | cut -d' ' -f3 | sort -u"), "n2");
    assert_eq!(shell.run("raftctl events copy --until 'became-leader term>999'").1, 5);
    shell.ok("raftctl events copy --story copy.story && raftctl inspect copy.story");

    let ops = "raftctl log show --csv -q --author cli | cut -d, -f7 | xargs";
    assert_eq!(shell.ok(ops), "op put delete");
    assert_eq!(shell.ok(&ops.replace("cli", "nobody")), "op");
    assert!(shell.ok("raftctl log show -o json -q --author cli --tail 1").contains(r#""op":"delete""#));
    let said = shell.ok("raftctl log diff n1 n2");
    assert!(!said.contains("damaged"), "{said}");
}
