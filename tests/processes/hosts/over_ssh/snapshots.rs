//! The plans and questions for clusters on hosts, word for word. The transcripts are in `snapshots/`.

use crate::common::{isolate_shell, replay};
use crate::hosts::machines::{BINARY, Machines};

/// Replays `snapshots/NAME.txt` on the laptop. `next` is another build of raftctl there.
fn replay_on_hosts(name: &str, count: usize) {
    let Some(machines) = Machines::with_agents(count, "") else { return };
    machines.make_other_build();
    let work = machines.bed.work();
    replay(&format!("hosts/over_ssh/snapshots/{name}.txt"), &[(&work, "[WORK]")], |line| {
        let mut shell = machines.bed.command("run", &["--", "sh", "-ec", line]);
        isolate_shell(&mut shell, &BINARY);
        shell.env("RAFTCTL_HOME", machines.path("ann")).env("TMPDIR", &work);
        shell
    });
}

#[test]
#[ignore = "thorough"]
fn three_voters() {
    replay_on_hosts("three_voters", 4);
}

#[test]
#[ignore = "thorough"]
fn one_voter() {
    replay_on_hosts("one_voter", 2);
}
