//! Followers whose disks lose synced data at random. As long as a majority still has the data, no committed entry is
//! lost, no invariant breaks, and in the end every node has all entries again (R120).

use raftctl_raft::{Rule, Rules};
use raftctl_simulator::sim::rng::SeededRng;
use raftctl_simulator::sim::script::run;

use super::cores::on_all_cores;

const SEEDS: u64 = 60;

/// Number of losses in each story, and of random commands after each loss.
const LOSSES: u64 = 4;
const COMMANDS: u64 = 12;

/// All nodes have the same log; then a minority loses the ends of its logs while links and nodes fail.
fn story(seed: u64) -> String {
    let mut rng = SeededRng::stream(seed, 0x105e);
    let nodes = *rng.pick(&[3, 3, 5]);
    let retain = rng.below(4);
    let mut lines = vec![format!(
        "cluster {nodes} seed={seed} max_append_bytes=200 max_inflight_messages=3 retain={retain} retain_max={retain} chunk=400"
    )];
    let mut order: Vec<usize> = (1..=nodes).collect();
    for _ in 0..LOSSES {
        lines.extend(["run 3s".to_owned(), "expect logs-equal".to_owned()]);
        rng.shuffle(&mut order);
        for node in order.iter().take((nodes - 1) / 2) {
            lines.push(format!("crash n{node}"));
            lines.push(format!("restart n{node} cut={}", rng.between(2, 12)));
        }
        for _ in 0..COMMANDS {
            let (one, other) = (rng.between(1, nodes as u64), rng.between(1, nodes as u64));
            lines.push(match rng.below(9) {
                0..=2 => format!("propose n{one} {}", rng.between(1, 3)),
                3 if one != other => format!("oneway n{one}->n{other}"),
                4 => "heal".to_owned(),
                5 => "drop count=1".to_owned(),
                6 => format!("snapshot n{one}"),
                7 => format!("tick n{one} 100ms"),
                _ => "run 100ms".to_owned(),
            });
        }
        lines.push("heal".to_owned());
    }
    lines.extend(["run 5s".to_owned(), "expect logs-equal".to_owned()]);
    lines.join("\n\n")
}

#[test]
fn a_minority_that_loses_entries_gets_them_back_despite_other_faults() {
    let seeds: Vec<u64> = (0..SEEDS).collect();
    let noticed = on_all_cores(&seeds, |seed| {
        let story = story(*seed);
        match run(&story, Rules::sound()) {
            Ok(text) => text.matches("says that entries after").count() as u64,
            Err(fault) => panic!("seed {seed}: {fault}\n\nin the script\n\n{story}"),
        }
    });
    let noticed: u64 = noticed.iter().sum();
    assert!(noticed > SEEDS / 2, "only {noticed} nodes were told that they had lost entries");
    let is_found = |seed| run(&story(seed), Rules::without(Rule::LossNoticed)).is_err();
    assert!((0..SEEDS).any(is_found), "without the rule a node never gets its entries back");
}
