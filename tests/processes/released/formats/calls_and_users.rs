//! What logs and snapshots of released versions contain of the user's program, and of the users of the etcd API.

use std::collections::BTreeMap;
use std::path::Path;

use raftctl_inspect::log::Source;
use raftctl_inspect::replay::{Begin, Replay, ReplayError, Step};
use raftctl_kv::codec::Entry;
use raftctl_kv::codec::entry::user_of;
use raftctl_kv::state_machine::{Permission, ProgramAnswer, ProgramDecision, Role, StateMachine, StoreRequest, User};
use raftctl_raft::Index;
use serde_json::{Value, json};

use super::folders;
use crate::common::{Ran, copy, has_program, raftctl};

/// Logs with calls of the program `bank.py`, which each version that knows calls has, and the total of all accounts
/// after the last call. `restored` begins with the state that the program has saved.
const TOTALS: &[(&str, u64)] =
    &[("./closed", 105), ("./killed", 105), ("files/bundle.tar:n1", 100), ("./restored", 100)];

#[test]
#[ignore = "thorough"]
fn a_program_of_a_released_version_gets_the_calls_and_the_state_that_were_kept() {
    if !has_program("python3") {
        return;
    }
    let versions = folders(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/formats"));
    let with_calls = versions.iter().filter(|version| version.join("files/home/bank.py").exists());
    for version in with_calls {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        copy(version, folder.path());
        let run = |words: &[&str]| -> Ran {
            raftctl(&folder.path().join("files/home"), words)
                .current_dir(folder.path())
                .output()
                .expect("raftctl can be started")
                .into()
        };
        let place = ["--data-dir", "restored", "--name", "n1", "--listen", "127.0.0.1:7101"];
        let restored = run(&[&["snapshot", "restore", "files/backup.snap"], &place[..]].concat());
        assert_eq!(restored.exit, 0, "{restored:?}");
        for (log, total) in TOTALS {
            let program = ["--program", "python3 files/home/bank.py", "-o", "json"];
            let asked = run(&[&["log", "state", log, "--read", "\"total\""], &program[..]].concat());
            let document: Value = serde_json::from_str(&asked.stdout).unwrap_or_default();
            assert_eq!(document["answer"], *total, "{log} of {}: {asked:?}", version.display());
        }
    }
}

/// The requests in a whole log, and the state at its end. If the log does not begin with entry 1, the state before it is
/// that of a snapshot.
pub(super) fn in_log(source: &Source) -> Value {
    let (mut calls, mut skipped, mut written_as) = (Vec::new(), Vec::new(), Vec::new());
    let mut user_changes = 0_u64;
    let mut look = |_: &StateMachine, step: &Step| {
        if let Entry::Request(request) = step.entry.decode().expect("this version understands it") {
            match *request {
                StoreRequest::Call { call } => calls.push(text(&call)),
                StoreRequest::Decide(ProgramDecision::Skip { call, because }) => skipped.push(json!([call, because])),
                StoreRequest::ChangeUsers(_) => user_changes += 1,
                _ => {}
            }
        }
        written_as.extend(user_of(&step.entry.payload).map(str::to_owned));
    };
    let mut replay = Replay::open(source, Begin::Early, &|_| {}).expect("the log can be applied");
    let end = replay.run_to(Index(u64::MAX), &mut look);
    assert!(matches!(end, Err(ReplayError::Ends { .. })), "the log of {} is whole: {end:?}", source.name());
    json!({
        "calls": calls,
        "skipped": skipped,
        "user_changes": user_changes,
        "written_as": written_as,
        "state": in_state(replay.machine()),
    })
}

/// The state of the program and the users, as in a snapshot.
pub(super) fn in_state(machine: &StateMachine) -> Value {
    let program = machine.program().map(|program| {
        let answers = program.answers.iter().map(|(call, answer)| (call.to_string(), answer_value(answer)));
        json!({
            "saved": text(&program.saved.concat()),
            "time_ms": program.time_ms,
            "version": program.version,
            "answers": answers.collect::<BTreeMap<_, _>>(),
        })
    });
    let users = machine.users().map(|users| {
        let user = |user: &User| json!({"password_hash": user.password_hash.as_deref().map(text), "roles": user.roles});
        let permission = |permission: &Permission| {
            let keys = &permission.keys;
            json!([permission.access as u8, text(&keys.key), text(&keys.range_end)])
        };
        let role = |role: &Role| role.permissions.iter().map(permission).collect::<Value>();
        json!({
            "are_needed": users.is_on(),
            "revision": users.revision(),
            "users": users.users().iter().map(|(name, one)| (name, user(one))).collect::<BTreeMap<_, _>>(),
            "roles": users.roles().iter().map(|(name, one)| (name, role(one))).collect::<BTreeMap<_, _>>(),
        })
    });
    json!({"program": program, "users": users})
}

fn answer_value(answer: &ProgramAnswer) -> Value {
    match answer {
        ProgramAnswer::Done(answer) => json!({"done": text(answer)}),
        ProgramAnswer::Failed(because) => json!({"failed": because}),
        ProgramAnswer::Skipped(because) => json!({"skipped": because}),
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("the samples contain only text here")
}
