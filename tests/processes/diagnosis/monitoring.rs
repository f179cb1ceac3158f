//! The files for Prometheus, loaded by Prometheus itself: the alerts fire when they should, for the right cluster, and
//! are silent otherwise.

mod problems;

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::common::{Home, free_address, has_program, wait_until};

/// A Prometheus with the generated files, except that it scrapes more often and its alerts fire after a second.
struct Prometheus {
    process: Child,
    address: String,
}

impl Prometheus {
    fn start(files: &Path) -> Prometheus {
        let shortened = |line: &str| match line.split_once(": ") {
            Some((key, _)) if key.ends_with("interval") => format!("{key}: 500ms\n"),
            Some((key, _)) if key.trim() == "for" => format!("{key}: 1s\n"),
            _ => format!("{line}\n"),
        };
        for name in ["raftctl.yml", "raftctl-rules.yml"] {
            let text = fs::read_to_string(files.join(name)).expect("it was written");
            fs::write(files.join(name), text.lines().map(shortened).collect::<String>()).expect("it can be written");
        }
        let address = free_address();
        let mut command = Command::new("prometheus");
        command.arg(format!("--config.file={}", files.join("raftctl.yml").display()));
        command.arg(format!("--storage.tsdb.path={}", files.join("data").display()));
        command.arg(format!("--web.listen-address={address}")).stdout(Stdio::null()).stderr(Stdio::null());
        Prometheus { process: command.spawn().expect("it runs"), address }
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

#[test]
#[ignore = "thorough"]
fn the_alerts_fire_when_they_should_and_are_silent_otherwise() {
    if !has_program("promtool") {
        return;
    }
    let test = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/cli_run/generate/prometheus/raftctl-rules-test.yml");
    let home = Home::new();
    let mut shell = home.reader();
    shell.ok(&format!("raftctl generate prometheus --kubernetes --out . && cp '{}' test.yml", test.display()));
    shell.ok("promtool test rules test.yml");
}

/// Reported for pgMonitor: https://github.com/CrunchyData/pgmonitor/pull/282
#[test]
#[ignore = "thorough"]
fn one_prometheus_watches_two_clusters_and_an_alert_names_the_one_without_a_majority() {
    if !["prometheus", "curl"].into_iter().all(has_program) {
        return;
    }
    let home = Home::new();
    let files = home.0.path().join("monitoring");
    for (cluster, nodes) in [("shop", "1"), ("web", "2")] {
        home.ok(&["cluster", "up", "-d", "--name", cluster, "--nodes", nodes, "--etcd", "127.0.0.1:0"]);
        let files = files.to_str().expect("a path of ASCII");
        home.ok(&["generate", "prometheus", "--cluster", cluster, "--out", files]);
    }
    let prometheus = Prometheus::start(&files);
    let address = &prometheus.address;

    // A new alert is pending at first, and so is one that is about to end.
    let without_writes = || {
        let alerts = ask(address, "alerts")?["alerts"].as_array()?.clone();
        let alerts = alerts.iter().filter(|alert| alert["labels"]["alertname"] == "RaftctlNoWrites");
        Some(alerts.map(|alert| alert["labels"]["cluster"].clone()).collect::<Vec<Value>>())
    };
    let leaders = || ask(address, "query?query=raftctl_takes_writes")?["result"].as_array().map(Vec::len);
    wait_until("both are watched and well", || {
        leaders() == Some(2) && without_writes().is_some_and(|all| all.is_empty())
    });
    every_query_of_the_dashboard_finds_data(&home, &files, address);
    home.ok(&["cluster", "kill", "n2", "--cluster", "web"]);
    wait_until("an alert tells of web alone", || without_writes().is_some_and(|all| all == ["web"]));
}

fn every_query_of_the_dashboard_finds_data(home: &Home, files: &Path, address: &str) {
    home.reader().ok("raftctl cert issue --cluster shop --role client --name app --out app");
    // Only a certificate that is in use has an expiry metric.
    home.reader().ok("raftctl put colour red --cluster shop --identity app");
    // The series of an error exists only once it has happened. Here, the key is missing.
    let status = home.json(&["status", "--cluster", "shop"]);
    home.reader().ok(&format!("curl -sS --noproxy '*' -d '{{}}' {}/v3/kv/put", status["members"][0]["etcd"]));
    let dashboard: Value = serde_json::from_slice(&fs::read(files.join("raftctl-dashboard.json")).unwrap()).unwrap();
    for panel in dashboard["panels"].as_array().unwrap() {
        // The default value would hide a misspelled metric.
        let query = panel["targets"][0]["expr"].as_str().unwrap().replace("vector(0)", "vector(NaN)");
        let query = query.replace("$cluster", "shop").replace("$namespace", "").replace("$__rate_interval", "1m");
        wait_until(&format!("{query} has a result"), || {
            home.ok(&["submit", "put", "colour", "green", "--cluster", "shop"]);
            series(address, &query).is_some_and(|all| all.iter().any(|series| series["value"][1] != "NaN"))
        });
    }
}

fn series(address: &str, query: &str) -> Option<Vec<Value>> {
    let encoded = query.bytes().map(|byte| format!("%{byte:02x}")).collect::<Vec<_>>().concat();
    ask(address, &format!("query?query={encoded}"))?["result"].as_array().cloned()
}

/// None while Prometheus starts.
fn ask(address: &str, question: &str) -> Option<Value> {
    let mut stream = TcpStream::connect(address).ok()?;
    write!(stream, "GET /api/v1/{question} HTTP/1.0\r\n\r\n").ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    let answer: Value = serde_json::from_str(answer.split_once("\r\n\r\n")?.1).ok()?;
    Some(answer["data"].clone())
}
