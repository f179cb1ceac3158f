//! The requests of one pipe or one file take effect in order for each key.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::common::{Home, Pipe, STEADY_LEADER, pipe};

/// A random request, and the fields of its answer if the requests run one by one on `counters`.
fn request(random: u64, counters: &mut BTreeMap<String, u64>) -> (Value, Value) {
    let key = format!("{}/{}", random % 2, random / 2 % 2);
    let before = counters.get(&key).copied();
    let text = before.map(|number| number.to_string());
    match random / 4 % 40 {
        0 => {
            let deleted = counters.extract_if(.., |other, _| other[..1] == key[..1]).count();
            (json!({"op": "delete", "prefix": key[..1]}), json!({"deleted": deleted}))
        }
        1 => (json!({"op": "scan", "from": "0", "to": "2", "count_only": true}), json!({"count": counters.len()})),
        2 => (json!({"op": "get", "key": key, "consistency": "stale"}), json!({"value": text})),
        3 => (json!({"op": "get", "key": key}), json!({"value": text})),
        4..16 => {
            counters.insert(key.clone(), random);
            (json!({"op": "cas", "key": key, "expect": text, "value": random.to_string()}), json!({}))
        }
        _ => {
            let after = before.unwrap_or(0) + 1;
            counters.insert(key.clone(), after);
            (json!({"op": "incr", "key": key}), json!({"value": after.to_string()}))
        }
    }
}

/// Sends 200 seeded requests at once, and calls `fault` when the first ones have their answers.
pub fn assert_ordered(pipe: &mut Pipe, seed: u64, counters: &mut BTreeMap<String, u64>, fault: impl FnOnce()) {
    let mut state = seed;
    let mut expected = BTreeMap::new();
    for id in 0..200 {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let (mut request, fields) = request(state >> 33, counters);
        request["id"] = json!(id);
        pipe.send(&request);
        expected.insert(id, (request, fields));
    }
    let mut fault = Some(fault);
    while !expected.is_empty() {
        let answer = pipe.line();
        let (request, fields) = expected.remove(&answer["id"].as_u64().unwrap()).expect("it is answered once");
        let is_right = fields.as_object().unwrap().iter().all(|(name, value)| answer[name] == *value);
        assert!(answer["ok"] == true && is_right, "seed {seed}: {request} gets {answer}, not {fields}");
        if let Some(fault) = fault.take_if(|_| expected.len() < 190) {
            fault();
        }
    }
}

#[test]
#[ignore = "thorough"]
fn a_pipe_gets_the_results_of_single_requests_though_leaders_are_killed_or_busy() {
    let home = Home::up(&["--set", "limits.max_pending_bytes=4MiB"]);
    let (mut pipe, mut counters) = (pipe(&home, &[]), BTreeMap::new());
    for seed in 1..=3 {
        // Slow disks keep requests open until the leader is killed.
        home.ok(&["cluster", "fault", "n1", "n2", "n3", "--slow-disk", "20ms"]);
        assert_ordered(&mut pipe, seed, &mut counters, || {
            home.ok(&["cluster", "kill", "leader", "--signal", "KILL"]);
        });
        home.ok(&["cluster", "start"]);
        home.ok(&["status", "--wait", "healthy"]);
    }

    // The leader refuses some large writes as busy, and would have room for the small ones behind them.
    let large = "7".repeat(1 << 20);
    for id in 0..24 {
        pipe.send(&json!({"id": id, "op": "put", "key": "large", "value": if id % 2 == 0 { &large } else { "small" }}));
    }
    let revisions: BTreeMap<Option<u64>, Option<u64>> =
        (0..24).map(|_| pipe.line()).map(|answer| (answer["id"].as_u64(), answer["revision"].as_u64())).collect();
    assert!(revisions.values().is_sorted_by(|one, next| one.is_some() && one < next), "{revisions:?}");
}

#[test]
fn a_queue_for_one_key_holds_up_nothing_else_and_a_failed_condition_stops_a_file() {
    let home = Home::alone(STEADY_LEADER);
    let mut pipe = pipe(&home, &["--in-flight", "2"]);
    assert_eq!(pipe.ask(&json!({"id": 0, "op": "grant", "lease": "2a", "ttl_ms": 600_000}))["ok"], true);
    pipe.send(&json!({"id": "stuck", "op": "get", "key": "a", "at_least": 1_000_000}));
    (1..=5).for_each(|id| pipe.send(&json!({"id": id, "op": "incr", "key": "a"})));
    assert_eq!(pipe.ask(&json!({"id": 6, "op": "put", "key": "b", "value": "1"}))["ok"], true);
    for request in [
        json!({"id": 6, "op": "grant", "lease": "2b", "ttl_ms": 600_000}),
        json!({"id": 6, "op": "put", "key": "d", "value": "1", "lease": "2b"}),
        json!({"id": 6, "op": "leases"}),
        json!({"id": 6, "op": "leases", "lease": "2b"}),
        json!({"id": 6, "op": "revoke", "lease": "2b"}),
    ] {
        assert_eq!(pipe.ask(&request)["ok"], true, "{request}");
    }
    pipe.send(&json!({"id": "full", "op": "get", "key": "c", "at_least": 1_000_000}));
    assert_eq!(pipe.ask(&json!({"id": 7, "op": "renew", "lease": "2a"}))["found"], true);
    for target in [json!(2), json!("stuck")] {
        assert_eq!(pipe.ask(&json!({"id": 8, "op": "cancel", "target": target}))["found"], true);
        assert_eq!(pipe.answer_to(&target)["error"], "unavailable");
    }
    assert_eq!([1, 3, 4, 5].map(|id| pipe.answer_to(&json!(id))["value"].clone()), ["1", "2", "3", "4"]);

    for (failing, value) in [("cas a 0 --expect 9", "5"), ("put a 0 --lease 2b", "6")] {
        let ran = home.follow(&format!(r"printf 'incr a\n{failing}\nput a 7\n' | raftctl submit -"));
        assert_eq!((ran.exit, home.ok(&["get", "a"]).stdout.trim()), (5, value), "{ran:?}");
    }
}
