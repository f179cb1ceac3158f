//! Real problems, as Prometheus, the checks and the probes see them.

use std::fs;
use std::path::PathBuf;

use raftctl_kv::state_machine::InjectedDamage;
use raftctl_storage::{layout, snapshot_file};
use serde_json::Value;

use super::{Prometheus, series};
use crate::common::{Home, Ran, has_program, released_binary, wait_for, wait_until};

const BACKUP_AND_QUOTA: &str = "backup: {to: $PWD/store, key_file: key}
clients: {shop: {role: client, prefixes: [shop/], quota: 1KiB}}";

/// Alerts that an overloaded test machine raises with good reason.
const ON_OVERLOAD: &str = "Raftctl(SlowDisk|NodeDown|NoLeader|NoWrites|NoFailureTolerance|BackupStalled)";

/// A cluster that takes many snapshots, and repairs nothing.
struct Cluster {
    home: Home,
    name: &'static str,
}

impl Cluster {
    fn up(name: &'static str, nodes: usize, more: &str) -> Cluster {
        let cluster = Cluster { home: Home::new(), name };
        let storage = "storage: {snapshot_every: 50, on_corruption: refuse}";
        cluster.ok(&format!("echo \"cluster: {name}\nnodes: {nodes}\netcd: 127.0.0.1:0\n{storage}\n{more}\" >c.yaml"));
        cluster.ok("mkdir store; printf %064d 7 >key; raftctl cluster up -d c.yaml");
        cluster
    }

    fn run(&self, line: &str) -> Ran {
        self.home.follow(&format!(
            "mkdir -p $RAFTCTL_HOME/.work; cd $RAFTCTL_HOME/.work; export RAFTCTL_TIMEOUT=60s; {line}"
        ))
    }

    fn ok(&self, line: &str) -> String {
        let ran = self.run(line);
        assert_eq!(ran.exit, 0, "{line}: {ran:?}");
        ran.stdout
    }

    fn write(&self) {
        self.ok("seq 120 | sed 's/.*/put key-& &/' >lines; raftctl submit -f lines");
    }

    fn member(&self, node: &str) -> Value {
        let status = self.home.json(&["status"]);
        status["members"].as_array().unwrap().iter().find(|member| member["name"] == node).unwrap().clone()
    }

    fn data_dir(&self, node: &str) -> PathBuf {
        layout::data_dir(&self.home.0.path().join(self.name).join("nodes").join(node))
    }

    fn newest_snapshot(&self, node: &str) -> Option<PathBuf> {
        let files = fs::read_dir(layout::snapshot_dir(&self.data_dir(node))).ok()?.map(|entry| entry.unwrap().path());
        files.filter(|path| path.extension().is_some_and(|ending| ending == "snap")).max()
    }

    /// Gives n2 a snapshot that agrees with itself, but has another value.
    fn let_n2_diverge(&self) {
        self.write();
        wait_until("n2 has a snapshot", || self.member("n2")["snapshot"].as_u64() > Some(0));
        self.ok("raftctl cluster kill n2");
        let path = self.newest_snapshot("n2").unwrap();
        let (id, mut snapshot) = snapshot_file::inspect(&path).unwrap();
        assert!(snapshot.image.inject(InjectedDamage::ValueAndHash, 0));
        fs::remove_file(&path).unwrap();
        snapshot_file::write_backup(&path, id, &snapshot).unwrap();
        self.ok("raftctl cluster start n2");
    }

    /// Changes a bit in a snapshot of n1, and makes the daily check due.
    fn damage_a_file(&self) {
        self.write();
        // No later snapshot takes the place of this one.
        self.ok("raftctl snapshot save last.snap");
        let path = self.newest_snapshot("n1").unwrap();
        let mut bytes = fs::read(&path).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        fs::write(path, bytes).unwrap();
        let path = self.data_dir("n1").join("file-check.json");
        let mut schedule: Value =
            wait_for("there is a schedule", || serde_json::from_slice(&fs::read(&path).ok()?).ok());
        schedule["due_ms"] = 0.into();
        fs::write(path, schedule.to_string()).unwrap();
    }

    /// Lets the cluster return beside the archive of a cluster that has begun empty.
    fn add_a_rival(&self) {
        let folder = format!("$RAFTCTL_HOME/{}", self.name);
        self.ok(&format!("raftctl snapshot check c.yaml; raftctl cluster down; cp -a {folder} image"));
        self.ok("raftctl cluster up -d c.yaml --fresh --yes; raftctl put a 1");
        self.ok("raftctl snapshot check c.yaml");
        self.ok(&format!("raftctl cluster down; rm -r {folder}; mv image {folder}; raftctl cluster up -d c.yaml"));
    }

    fn await_failed_check(&self, code: &str) {
        wait_until(code, || {
            let ran = self.run("raftctl status --check");
            ran.exit == 5 && ran.stdout.contains(code)
        });
    }

    fn alarms(&self, node: &str) -> String {
        self.ok(&format!("etcdctl --command-timeout 60s --endpoints {} alarm list", self.member(node)["etcd"]))
    }

    /// `port` is `http` or `etcd`.
    fn assert_probes(&self, node: &str, port: &str, paths: &[&str], expected: &str) {
        let address = self.member(node)[port].take();
        for path in paths {
            let curl = format!("curl -s --noproxy '*' -o /dev/null -w '%{{http_code}}' {address}'{path}'");
            wait_until(&format!("{path} of {node} gives {expected}"), || self.ok(&curl) == expected);
        }
    }
}

#[test]
#[ignore = "thorough"]
fn prometheus_fires_for_each_problem_and_is_silent_beside_a_busy_cluster() {
    if !["prometheus", "etcdctl", "curl"].into_iter().all(has_program) {
        return;
    }
    let pair = Cluster::up("pair", 2, "");
    pair.let_n2_diverge();
    let busy = Cluster::up("busy", 3, BACKUP_AND_QUOTA);
    let old = Cluster::up("old", 1, BACKUP_AND_QUOTA);
    old.ok("raftctl status --check; raftctl put shop/a $(printf %02000d 1)");
    old.await_failed_check("E0765");
    old.add_a_rival();
    old.await_failed_check("E0758");
    old.damage_a_file();
    // A new leader does not know its archive at once.
    busy.ok("raftctl leader transfer; raftctl status --wait healthy --check");

    let files = busy.home.0.path().join(".monitoring");
    for cluster in [&pair, &busy, &old] {
        cluster.ok(&format!("raftctl generate prometheus --out '{}'", files.display()));
    }
    let prometheus = Prometheus::start(&files);
    let count = |query: &str| series(&prometheus.address, query).map(|all| all.len());
    for (cluster, alert) in
        [("old", "QuotaFull"), ("old", "BackupContested"), ("old", "FileDamaged"), ("pair", "ReplicasDiffer")]
    {
        let query = format!("ALERTS{{alertstate='firing',alertname='Raftctl{alert}',cluster='{cluster}'}}");
        wait_until(&query, || {
            busy.write();
            count(&query) == Some(1)
        });
    }
    wait_until("all busy nodes have passed their checks", || {
        busy.write();
        count("raftctl_check_passed_timestamp_seconds{cluster='busy',check!='files'}") == Some(6)
    });
    // That alert remembers the slow syncs of a test machine for five minutes.
    wait_until("the busy nodes have no alert", || {
        busy.write();
        count("ALERTS{cluster='busy',alertname!='RaftctlSlowDisk'}") == Some(0)
    });
    let ever = format!("count_over_time(ALERTS{{cluster='busy',alertname!~'{ON_OVERLOAD}',code!='E0718'}}[1h])");
    assert_eq!(series(&prometheus.address, &ever), Some(Vec::new()));

    for binary in [PathBuf::from("raftctl")].into_iter().chain(released_binary()) {
        old.ok(&format!("'{}' status --wait healthy", binary.display()));
    }
    old.assert_probes("n1", "etcd", &["/health", "/readyz"], "200");
    pair.assert_probes("n1", "etcd", &["/health", "/readyz/data_corruption"], "503");
    assert!(pair.alarms("n1").contains("CORRUPT"));
    pair.assert_probes("n1", "http", &["/readyz"], "200");
}

#[test]
#[ignore = "thorough"]
fn a_node_that_refuses_reads_is_live_but_not_ready() {
    if !["etcdctl", "curl"].into_iter().all(has_program) {
        return;
    }
    let cluster = Cluster::up("demo", 3, "");
    cluster.let_n2_diverge();
    cluster.await_failed_check("E0761");
    assert_eq!(cluster.member("n2")["checks"]["refuses_reads"], true);
    cluster.assert_probes("n2", "http", &["/healthz"], "200");
    cluster.assert_probes("n2", "http", &["/readyz"], "503");
    cluster.assert_probes("n2", "etcd", &["/livez", "/health?serializable=true"], "200");
    let readiness = ["/health", "/readyz", "/readyz/data_corruption", "/readyz/serializable_read"];
    cluster.assert_probes("n2", "etcd", &readiness, "503");
    cluster.assert_probes("n1", "etcd", &readiness, "200");
    assert_eq!(cluster.alarms("n1"), "");
    cluster.ok("raftctl member allow-stop n2");
}
