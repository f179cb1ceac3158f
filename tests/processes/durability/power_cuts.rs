//! Files as a power cut leaves them: empty, full of zeros, or cut off. The other nodes go on, and either the node goes on,
//! too, or the command that starts it says how to replace it.

use std::fs;
use std::os::unix::fs::chown;
use std::path::Path;

use crate::common::{Home, is_given};

/// What becomes of a node of which one file is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    /// It starts, and the file is right again or not needed.
    Starts,
    /// It does not start. The error names the commands that replace it.
    IsReplaced,
}
use Outcome::{IsReplaced, Starts};

/// What becomes of the content of a file.
type Damage = fn(&[u8]) -> Vec<u8>;

const DAMAGES: [(&str, Damage); 3] = [
    ("empty", |_| Vec::new()),
    ("zeros", |content| vec![0; content.len()]),
    ("cut off", |content| content[..content.len() / 2].to_vec()),
];

/// The files of a node, with the outcome for each of `DAMAGES`.
const FILES: &[(&str, [Outcome; 3])] = &[
    ("node.yaml", [IsReplaced; 3]),
    ("run.json", [Starts; 3]),
    ("node.log", [Starts; 3]),
    ("events.jsonl", [Starts; 3]),
    ("identity/ca.pem", [IsReplaced; 3]),
    ("identity/cert.pem", [IsReplaced; 3]),
    ("identity/key.pem", [IsReplaced; 3]),
    ("identity/reset.key", [Starts; 3]),
    // The other nodes have it, too.
    ("identity/ca-key.pem", [Starts; 3]),
    // It has term and vote twice, and half of it is enough after a crash.
    ("data/hard_state", [IsReplaced, IsReplaced, Starts]),
    ("data/starts", [IsReplaced; 3]),
    ("data/in-use", [Starts; 3]),
    ("data/reserve", [Starts; 3]),
    // A snapshot takes the place of the log, and the log that of a snapshot.
    ("data/log/00000001-00000000000000000001.seg", [Starts; 3]),
];

#[test]
#[ignore = "thorough"]
fn a_damaged_file_stops_at_most_its_own_node_which_can_be_replaced() {
    let home = Home::up(&[]);
    let node = home.0.path().join("demo/nodes/n1");
    home.ok(&["submit", "put", "colour", "green"]);
    let backup = home.0.path().join("backup.snap").display().to_string();
    home.ok(&["snapshot", "save", &backup, "--node", "n1"]);
    for (number, (damage, change)) in DAMAGES.into_iter().enumerate() {
        let with = |wanted: Outcome| FILES.iter().filter(move |(_, outcomes)| outcomes[number] == wanted);
        home.ok(&["cluster", "kill", "n1"]);
        for (file, _) in with(Starts) {
            let path = node.join(file);
            // The damage before may have put a new log in its place.
            if let Ok(content) = fs::read(&path) {
                fs::write(&path, change(&content)).expect("it can be written");
            }
        }
        let started = home.run(&["cluster", "up", "-d"]);
        assert_eq!(started.exit, 0, "{damage}: {}", started.stderr);
        home.ok(&["status", "--wait", "healthy"]);
        for (file, _) in with(IsReplaced) {
            home.ok(&["cluster", "kill", "n1"]);
            let path = node.join(file);
            let content = fs::read(&path).expect("it is there");
            fs::write(&path, change(&content)).expect("it can be written");
            let refused = home.run(&["cluster", "up", "-d"]);
            assert_eq!(refused.exit, 1, "{file}, {damage}: {}", refused.stderr);
            assert!(refused.stderr.contains("raftctl cluster up -d"), "{file}, {damage}: {}", refused.stderr);
            home.ok(&["submit", "put", "colour", "blue"]);
            fs::write(&path, content).expect("it can be written");
            home.ok(&["cluster", "start", "n1"]);
        }
    }
    home.ok(&["cluster", "kill", "n1"]);
    fs::write(node.join("data/hard_state"), "").expect("it can be written");
    let refused = home.run(&["cluster", "start", "n1"]);
    let advice = refused.stderr.split_once("replace n1: ").expect("it says how").1;
    assert_eq!(home.follow(advice).exit, 0, "{advice}");
    home.ok(&["status", "--wait", "healthy"]);
}

#[test]
fn a_key_of_another_user_stops_only_its_node() {
    let home = Home::up(&[]);
    let key = home.0.path().join("demo/nodes/n1/identity/key.pem");
    home.ok(&["cluster", "kill", "n1", "n2", "n3"]);
    let is_given_away = chown(&key, Some(12_345), None).is_ok();
    if !is_given(is_given_away, "giving files away needs root") {
        return;
    }
    let refused = home.run(&["cluster", "up", "-d"]);
    assert!(refused.exit == 1 && refused.stderr.contains("sudo chown -R --reference="), "{refused:?}");
    home.ok(&["submit", "put", "colour", "green"]);
}

/// The files of the cluster that no node needs.
#[test]
fn damaged_files_of_a_cluster_do_not_keep_it_from_starting() {
    let home = Home::alone(&[]);
    let cluster = home.0.path().join("demo");
    home.ok(&["cluster", "down"]);
    for (damage, change) in DAMAGES {
        for file in ["wanted.json", "nodes-here/n1", "client/ca.pem", "client/cert.pem", "client/key.pem"] {
            damage_file(&cluster.join(file), change);
        }
        let started = home.run(&["cluster", "up", "-d"]);
        assert_eq!(started.exit, 0, "{damage}: {}", started.stderr);
        home.ok(&["cluster", "kill", "n1"]);
    }
}

fn damage_file(path: &Path, change: fn(&[u8]) -> Vec<u8>) {
    if let Ok(content) = fs::read(path) {
        fs::write(path, change(&content)).expect("it can be written");
    }
}
