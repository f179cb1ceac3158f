//! What users try to do with commands that do not exist, and the commands that do it.
//!
//! A real command needs no entry here: it is found by the classes of its words, and by its last word alone.

/// One intention of a user.
pub struct Guess {
    /// The words of a phrase may be typed in any order. Words in capitals are classes of `vocabulary`.
    pub phrases: &'static [&'static str],
    pub why: &'static str,
    /// Each is a condition, which may be empty, and the line to type if it holds. The user's arguments replace the words
    /// in capitals, if they fit. A word in brackets is left out if the user gave none.
    pub ways: &'static [(&'static str, &'static str)],
}

const fn guess(
    phrases: &'static [&'static str],
    why: &'static str,
    ways: &'static [(&'static str, &'static str)],
) -> Guess {
    Guess { phrases, why, ways }
}

#[rustfmt::skip]
pub const GUESSES: &[Guess] = &[
    // Verbs without a noun
    guess(&["SHOW"], "each kind of thing has its own command", &[
        ("for the cluster", "status"), ("for a log entry", "log show --index N"), ("for a key", "get KEY"),
        ("for the files of a node", "inspect NODE")]),
    guess(&["list", "ls"], "each kind of thing has its own command", &[
        ("for keys", "scan [PREFIX]"), ("for nodes", "member list"), ("for local clusters", "cluster ls")]),
    guess(&["ADD"], "each kind of thing has its own command", &[
        ("for a key", "put KEY VALUE"), ("for a cluster", "cluster up -d --name NAME"),
        ("for more nodes", "cluster scale N --dry-run")]),
    guess(&["REMOVE"], "each kind of thing has its own command", &[
        ("for a key", "delete KEY"), ("for a node", "member remove NODE --plan"), ("to stop a cluster", "cluster down NAME")]),
    guess(&["CHECK"], "each kind of thing has its own command", &[
        ("for the health of the cluster", "status --check"), ("for its logs on disk", "log verify"),
        ("for a backup", "snapshot verify BACKUP"), ("for a cluster file", "config check YAML")]),
    guess(&["health", "healthy", "healthcheck", "ping", "ready", "CHECK NODE", "SHOW health", "alarm", "endpoint"],
        "`status` shows all nodes, and --check reports whether they are healthy", &[("", "status --check")]),
    guess(&["CHECK CLUSTER"], "a running cluster and its file have commands of their own", &[
        ("for its health", "status --check"), ("for a cluster file", "config check YAML")]),
    guess(&["FOLLOW"], "each kind of thing has its own command", &[
        ("for a key", "watch KEY"), ("for the cluster", "top"), ("for the Raft log", "log show --tail 10 -f"),
        ("for the messages of the nodes", "cluster logs -f")]),

    // Keys
    guess(&["SET", "SET KEY", "ADD KEY", "mset"], "`put` writes a key", &[("", "put KEY VALUE")]),
    guess(&["submit"], "`submit` takes a command such as `put`, or a file with -f", &[
        ("for a file", "submit -f FILE --dry-run"), ("for a key and its value", "put KEY VALUE")]),
    guess(&["read", "cat", "fetch", "lookup", "query", "get", "get KEY"], "`get` reads a key", &[("", "get KEY")]),
    guess(&["exists", "has"], "`get` exits with 3 if a key does not exist", &[("", "get KEY")]),
    guess(&["KEY", "SHOW KEY", "keys", "get keys"], "`scan` lists keys and values", &[
        ("for the keys", "scan [PREFIX] --keys-only"), ("with their values", "scan [PREFIX]")]),
    guess(&["find", "search", "grep", "range", "tree", "mget", "getall", "prefix", "SHOW all"],
        "`scan` lists the keys that begin with a prefix", &[("", "scan [PREFIX]")]),
    guess(&["count", "dbsize", "count KEY", "size", "du"], "`scan` also counts keys", &[
        ("for their number", "scan [PREFIX] --count"), ("for the size of each prefix", "scan --sum")]),
    guess(&["REMOVE KEY", "del", "unset", "erase"], "`delete` removes keys", &[
        ("for one key", "delete KEY"), ("to count those with a prefix first", "delete --prefix PREFIX --dry-run")]),
    guess(&["flush", "flushall", "flushdb", "clear", "truncate", "reset", "REMOVE all", "REMOVE all KEY"],
        "without --dry-run, these commands delete data", &[
        ("for all keys", "delete --all --dry-run"), ("for a new, empty cluster", "cluster up --fresh --dry-run")]),
    guess(&["expire", "SET ttl"], "`lease` sets the TTL of a key", &[("", "lease KEY DURATION")]),
    guess(&["ttl", "SHOW ttl"], "a key with a TTL has a lease", &[
        ("for the time that is left", "leases list"), ("to set a TTL", "lease --help")]),
    guess(&["setex"], "`put --ttl` writes a key that expires", &[("", "put --help")]),
    guess(&["increment", "inc", "incrby"], "`incr` adds to a number", &[("", "incr KEY")]),
    guess(&["decr", "decrement", "dec", "decrby"], "`incr` also adds negative numbers", &[("", "incr KEY -1")]),
    guess(&["setnx"], "`cas` writes a key only if a condition holds", &[
        ("if the key must be new", "cas KEY VALUE --absent"), ("for other conditions", "cas --help")]),
    guess(&["copy", "cp", "rename", "mv", "move", "transaction", "tx", "begin", "multi", "commit"],
        "read the value with `get`; a transaction then writes and deletes several keys at once", &[("", "txn --help")]),
    guess(&["blame", "who", "audit", "author", "history", "versions", "changes", "KEY history", "SHOW history"],
        "the log says who has changed a key, and when", &[
        ("for one key", "log show --key KEY"), ("for the last writes", "log show --kind command --tail 10")]),
    guess(&["undo", "undelete", "rollback", "revert", "rewind"], "`restore` undoes changes to keys", &[
        ("for keys", "restore --prefix PREFIX --at 10m --dry-run"), ("for an upgrade", "cluster upgrade --help")]),
    guess(&["IMPORT", "IMPORT KEY", "csv", "IMPORT csv", "IMPORT json", "IMPORT env"],
        "`submit -f` imports CSV, JSON, JSON Lines and .env files; without --dry-run, it writes their keys",
        &[("", "submit -f FILE --dry-run")]),
    guess(&["EXPORT", "EXPORT KEY", "EXPORT all", "EXPORT json"], "`scan` exports keys as JSON Lines, or with -o csv for a spreadsheet", &[
        ("for keys and values", "scan [PREFIX] -o json"), ("for a backup of the whole cluster", "snapshot save backup.snap")]),
    guess(&["EXPORT csv"], "`scan` exports keys", &[("", "scan [PREFIX] -o csv")]),
    guess(&["unlock", "locks", "SHOW locks"], "the holder of a lock has the oldest key below NAME/", &[("", "scan PREFIX --sort created")]),
    guess(&["repl", "console", "interactive", "cli", "sh", "exec"], "`shell` takes commands interactively", &[("", "shell")]),
    guess(&["invoke"], "`call` calls your program", &[("", "call REQUEST")]),

    // Clusters
    guess(&["INIT", "INIT CLUSTER", "quickstart", "demo", "dev"], "`cluster up` creates a cluster, with or without a file", &[
        ("for a cluster on this machine", "cluster up -d [YAML]"), ("to write a cluster file first", "config init [YAML]")]),
    guess(&["ADD CLUSTER"], "`cluster up` creates a cluster, or starts an existing one", &[("", "cluster up -d --name NAME")]),
    guess(&["apply", "create"], "`cluster up` applies a cluster file", &[
        ("for a file", "cluster up -d YAML"), ("without a file", "cluster up -d --name NAME")]),
    guess(&["START", "START CLUSTER", "daemon"], "`cluster up` starts all nodes of a cluster", &[
        ("for a cluster", "cluster up -d [YAML]"), ("for a stopped node", "cluster start NODE"),
        ("for a node in the foreground", "node --help")]),
    guess(&["STOP", "STOP CLUSTER", "STOP all"], "`cluster down` keeps the data, unless you add --purge", &[
        ("for a cluster", "cluster down [NAME]"), ("for one node", "cluster stop NODE")]),
    guess(&["REMOVE CLUSTER"], "`cluster down NAME` stops a cluster, and --purge also deletes its data", &[("", "cluster down NAME")]),
    guess(&["CLUSTER", "SHOW CLUSTER", "term", "quorum", "topology", "SHOW term", "lag", "uptime"], "`status` shows the selected cluster", &[
        ("for its leader, term and nodes", "status"), ("for all local clusters", "cluster ls")]),
    guess(&["resize", "grow", "shrink", "expand", "cluster size"], "`cluster scale` changes the size of a local cluster", &[("", "cluster scale N")]),
    guess(&["rollout", "rolling", "reload"], "`cluster restart --rolling` restarts one node at a time", &[("", "cluster restart [NODE] --rolling")]),
    guess(&["upgrade", "downgrade", "cluster rollback", "update CLUSTER"], "`cluster upgrade` changes the binary on hosts", &[
        ("on hosts", "cluster upgrade --dry-run"), ("on this machine, with the new binary", "cluster restart [NODE] --rolling")]),
    guess(&["compact", "compaction", "defrag", "gc", "vacuum", "compact LOG", "truncate LOG", "REMOVE LOG"],
        "nodes compact their logs by themselves, and have nothing to defragment", &[("for the size of the logs", "log stat")]),
    guess(&["diff", "compare", "plan"], "`log diff` compares logs, and `cluster diff` compares a cluster with its file", &[
        ("for the logs of the nodes", "log diff"), ("for a cluster file", "cluster diff YAML")]),
    guess(&["repair", "fix", "troubleshoot", "diagnose", "debug", "why"], "`status` names each problem, and what to do about it", &[
        ("for the cluster", "status"), ("for this machine", "doctor"), ("for the last election", "explain leader")]),
    guess(&["stats", "statistics", "usage", "CLUSTER stats", "SHOW stats", "SHOW metrics"], "these commands show numbers about a cluster", &[
        ("for its nodes", "status"), ("for its load", "top"), ("for its keys", "scan --sum"), ("for Prometheus", "metrics")]),
    guess(&["ui", "gui", "web", "dashboard", "browser", "visualize", "visualise", "open", "tui", "graph", "diagram"],
        "a cluster can be watched in a browser or in the terminal", &[("in a browser", "view"), ("in the terminal", "top")]),
    guess(&["endpoints", "address", "addresses", "port", "url", "SHOW endpoints"], "`status` shows the address of each node", &[("", "status")]),
    guess(&["etcd", "etcdctl", "http", "api"], "nodes can serve the etcd API; see docs/develop/etcd-api.md",
        &[("", "cluster up -d --etcd 127.0.0.1:2379 --dry-run")]),
    guess(&["docker", "k8s", "kube", "helm", "service", "grafana"], "`generate` writes the files for other tools", &[("", "generate --help")]),

    // Nodes
    guess(&["NODE", "SHOW NODE", "count NODE"], "`status` and `member list` show all nodes; `node` runs one", &[
        ("for the state of all nodes", "status"), ("for their roles and addresses", "member list"),
        ("for the files of one node", "inspect NODE")]),
    guess(&["ADD NODE", "cluster add", "cluster join", "join NODE", "ADD learner"],
        "a new node joins by itself, with a token from an existing member", &[
        ("on this machine", "cluster scale N"), ("for another machine, first here", "token create"), ("then there", "join -")]),
    guess(&["replace", "replace NODE"], "a joining node can replace an existing member", &[
        ("first here", "token create --replace NODE"), ("then on the new machine", "join -")]),
    guess(&["REMOVE NODE", "kick", "evict", "decommission", "leave NODE"], "`member remove` removes a member for good; --plan only shows the steps",
        &[("", "member remove NODE --plan")]),
    guess(&["START NODE"], "`cluster start` starts nodes that are down", &[("", "cluster start NODE")]),
    guess(&["STOP NODE"], "`cluster stop` stops nodes", &[("", "cluster stop NODE")]),
    guess(&["reboot", "reboot NODE"], "`cluster restart` restarts nodes", &[("", "cluster restart NODE")]),
    guess(&["drain", "cordon", "maintenance", "drain NODE", "ok-to-stop", "ok-to-stop NODE"], "`member allow-stop` asks whether a node may stop",
        &[("", "member allow-stop NODE")]),
    guess(&["SHOW LEADER", "LEADER", "who LEADER"], "`leader` prints the name of the leader", &[
        ("for its name", "leader"), ("to let another node lead", "leader transfer --to NODE")]),
    guess(&["SWITCH LEADER", "SET LEADER", "transfer", "handover", "elect LEADER", "ADD LEADER", "campaign", "vote"],
        "`leader transfer` hands leadership to another node", &[
        ("to a certain node", "leader transfer --to NODE"), ("to any other node", "leader transfer")]),
    guess(&["stepdown", "stepdown LEADER", "step-down", "step-down LEADER", "resign", "resign LEADER", "failover", "election", "reelect"],
        "`leader transfer` hands leadership to another node", &[("", "leader transfer")]),

    // Faults and tests
    guess(&["crash", "fail", "crash NODE"], "`cluster kill` kills nodes of a local cluster", &[("", "cluster kill NODE")]),
    guess(&["partition", "split", "disconnect", "cut", "network", "partition NODE"], "`cluster isolate` cuts a node's network links", &[
        ("to cut them", "cluster isolate NODE"), ("to restore them", "cluster heal [NODE]")]),
    guess(&["reconnect", "unisolate"], "`cluster heal` restores network links", &[("", "cluster heal [NODE]")]),
    guess(&["slow", "delay", "netem", "latency"], "`cluster fault` makes links and disks slow", &[("", "cluster fault --help")]),
    guess(&["chaos", "test", "fuzz", "jepsen", "simulate", "simulation"], "faults can be injected into a local cluster, a temporary one, or a simulated one", &[
        ("for latency or packet loss in your local cluster", "cluster fault --help"),
        ("for a test with a temporary cluster", "check linearizable --local 3 --kill --isolate"), ("in the simulator", "sim run --help")]),
    guess(&["benchmark", "perf", "performance", "stress", "loadtest", "load test"], "`bench` measures throughput and latency",
        &[("on a temporary cluster", "bench --local 3")]),

    // Logs
    guess(&["LOG", "SHOW LOG", "cat LOG", "read LOG", "dump LOG", "last", "head", "last LOG", "head LOG"],
        "`log show` prints the Raft log, and `cluster logs` the messages of the nodes", &[
        ("for the Raft log", "log show [NODE]"), ("for one entry", "log show --index N"), ("for the messages", "cluster logs [NODE]")]),
    guess(&["FOLLOW LOG"], "`log show -f` follows the Raft log, and `cluster logs -f` the messages of the nodes", &[
        ("for the Raft log", "log show [NODE] --tail 10 -f"), ("for the messages", "cluster logs [NODE] -f")]),
    guess(&["search LOG", "grep LOG", "find LOG"], "`log show` has filters for keys, times and text", &[("", "log show --text TEXT")]),

    // Backups
    guess(&["BACKUP"], "`snapshot` saves, checks and restores backups", &[
        ("to save one", "snapshot save FILE"), ("to look at one", "snapshot show BACKUP"),
        ("for the state of the continuous backup", "status")]),
    guess(&["ADD BACKUP", "save", "take BACKUP", "BACKUP now", "BACKUP CLUSTER", "START BACKUP", "EXPORT BACKUP"],
        "`snapshot save` creates a backup", &[("", "snapshot save FILE")]),
    guess(&["SHOW BACKUP"], "backups are files that you keep, or the archive of the continuous backup", &[
        ("for a file or an archive", "snapshot show BACKUP"), ("for the state of the continuous backup", "status"),
        ("for the snapshots of the nodes", "inspect")]),
    guess(&["restore BACKUP", "IMPORT BACKUP", "apply BACKUP"], "a backup becomes a new cluster, or gives keys back to a running one", &[
        ("for a new cluster", "cluster up -d --name restored --restore BACKUP"),
        ("for missing keys", "restore --all --from BACKUP --dry-run")]),
    guess(&["REMOVE BACKUP", "schedule BACKUP", "enable BACKUP"], "backups are ordinary files, and `snapshot save` can keep only the newest ones",
        &[("", "snapshot save --help")]),

    // Access
    guess(&["ADD USER", "ADD CERT", "useradd", "adduser", "SET USER", "grant"],
        "a person or an application gets a certificate with a role; see docs/operate/client-access.md",
        &[("to read and write all keys", "cert issue --role client --name NAME --out ./new-identity"),
        ("to read only the keys below shop/", "cert issue --role reader --name NAME --prefix shop/ --out ./new-identity")]),
    guess(&["USER", "SHOW USER", "CERT", "SHOW CERT", "CHECK CERT", "whoami", "enable CERT", "enable USER"],
        "every client always needs a certificate, which says what it may do; see docs/operate/client-access.md", &[
        ("to list them", "cert show"), ("for a new one", "cert issue --help")]),
    guess(&["REMOVE USER", "REMOVE CERT", "ban"], "`cert revoke` locks a client out", &[("", "cert revoke NAME")]),
    guess(&["renew", "renew CERT", "update CERT", "refresh CERT"], "`cert rotate` renews the certificates of the nodes", &[("", "cert rotate --help")]),
    guess(&["connect", "login", "attach"], "a context saves the address of a remote cluster, and your identity", &[
        ("for a remote cluster", "context add --help"), ("for a shell on the selected cluster", "shell")]),
    guess(&["SWITCH", "SWITCH CLUSTER", "SWITCH CONTEXT", "SET CONTEXT", "config SET CONTEXT"],
        "`context use` selects the cluster that commands use", &[("", "context use NAME")]),
    guess(&["CONTEXT", "SHOW CONTEXT"], "`context ls` lists the clusters that you can select", &[
        ("to list them", "context ls"), ("to select one", "context use NAME")]),
    guess(&["TOKEN"], "a new node joins with a token", &[("for a new one", "token create"), ("for the open ones", "token list")]),

    // Settings and help
    guess(&["CONFIG", "SHOW CONFIG"], "`config view` shows the settings in effect", &[
        ("for the settings", "config view"), ("as a cluster file", "config export")]),
    guess(&["SET CONFIG", "REMOVE CONFIG", "reset CONFIG"], "`config set` changes a setting of the running cluster", &[
        ("for the settings in effect", "config view"), ("to change one", "config set --help")]),
    guess(&["ADD CONFIG", "example CONFIG", "template", "sample"], "`config init` writes a cluster file", &[("", "config init [YAML]")]),
    guess(&["tutorial", "lesson", "tour", "guide", "example", "doc", "documentation", "manual", "intro", "commands"],
        "the manual is in docs/, and begins with docs/start/tutorial.md", &[
        ("for all commands, with examples", "--help"), ("for lessons on Raft", "learn")]),
    guess(&["autocomplete", "complete", "bash", "zsh", "fish"], "`completions` prints the script for a shell", &[("", "completions --help")]),
];
