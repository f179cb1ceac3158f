// The words that people type into the site's search, but that do not belong in a page. ranking.js uses them.
"use strict";
/* global window */

// What people call the topics of a page. No heading is named here, so that headings can change.
// A phrase counts if a question has all its words or their synonyms, in any order. A slash separates alternatives.
// A phrase must not contain a stop word.
window.TOPICS = {
  index: "overview, introduction",
  "start/tutorial": "getting/get started, quick start, quickstart, hello world, beginner",
  "start/install": "download, homebrew, wsl, autocomplete, where data stored",
  "start/local-clusters": "start/stop local cluster, dev mode",
  "start/tested": "production ready, mature, reliable, jepsen",
  "start/comparison-with-etcd": "vs/versus etcd, alternative, drawbacks",
  "start/move-from-etcd": "migrate/switch etcd",
  "concepts/quorum": "high availability, split brain, leader dies, many nodes, 3 5, odd/even number",
  "concepts/revisions": "mvcc, defrag, old/previous value",
  "concepts/ports": "security group, iptables, ingress",
  "deploy/choosing": "datacenter, multi region, availability zone",
  "deploy/load-balancer": "haproxy",
  "deploy/ssh": "bare metal, install/deploy servers/vm",
  "deploy/kubernetes": "helm chart, eks, gke, aks, argocd, gitops",
  "deploy/compose": "docker, podman",
  "deploy/shared-secret": "ansible, terraform, puppet, nomad",
  "deploy/by-hand": "manually, without ssh",
  "deploy/two-machines": "only two servers, arbiter, tiebreaker, standby",
  "deploy/checklist": "hardening, practices, ntp",
  "operate/client-access": `acl, api key, tenant, team, quota, create/add user, revoke access/certificate,
    employee/developer left`,
  "operate/company-ca": "cert manager, vault, corporate, pki",
  "operate/certificates": "certificate/ca expire, encryption transit",
  "operate/monitoring": "alerts, observability, liveness, readiness",
  "operate/diagnose": "cluster healthy, log level/files, audit, who deleted/changed, busiest, noisy",
  "operate/backups": "backup, schedule/automatic/verify backup, rotate backup key",
  "operate/members": "add/remove/replace node, decommission, transfer leadership, switchover",
  "operate/settings": "reconfigure, tuning, raise/lower/change timeout",
  "operate/upgrade": "downgrade, new/previous version/release",
  "operate/reboot": "maintenance, patch, kernel, rolling restart",
  "operate/kubernetes": "crashloopbackoff, pod pending/stuck, pvc, bigger/expand volume",
  "operate/inspect-logs": "wal, dump log",
  "emergencies/troubleshooting": `not working/start/connect/write, etcdserver, no leader/space, disk full, oom,
    deadline exceeded, connection refused, permission denied, x509, writes/reads/cluster slow/fail, flapping,
    leader keeps changing`,
  "emergencies/undo-a-deletion": "accidentally, mistake, undelete, overwrote, deleted wrong",
  "emergencies/restore-a-backup": "restore backup, lost all/everything, pitr, drill",
  "emergencies/restore-on-kubernetes": "restore backup kubernetes",
  "emergencies/lost-quorum": "two/majority lost/down/dead, only one left/alive, disaster recovery, force new cluster",
  "emergencies/damaged-node": "corrupt, bit rot, disk dead, vm snapshot/clone",
  "emergencies/crashing-entry": "poison, panic",
  "emergencies/stolen-machine": "compromised, hacked, breach, leaked",
  "emergencies/rescue-etcd": "etcd corrupt/broken, bbolt",
  "develop/read-and-write": `get/list/set/delete key, key expire, compare swap, notified, subscribe, consistency, sdk,
    java, dotnet, php, ruby, cpp`,
  "develop/import-and-export": "excel, bulk, dump keys",
  "develop/etcd-api": "etcdctl, grpc, password",
  "develop/http": "rest, curl",
  "develop/locks": "mutex, singleton, leader election service/application",
  "develop/programs": "state machine, fsm",
  "develop/test-with-faults": "chaos, integration tests, simulate partition/failure",
  "learn/index": "learn raft",
  "learn/view": "visualize, gui, ui",
  "learn/walkthrough": "implement raft",
  "reference/limits": "hardware, capacity, maximum size, much memory/disk/data, vm size/big",
  "reference/performance": "qps, per second",
  "reference/cluster-selection": "switch cluster/context",
  "reference/hosts": "bastion",
  "repository/SECURITY": "cve, encryption rest",
  "repository/CHANGELOG": "release notes, breaking changes",
};

// Words that people type for one another.
window.SYNONYMS = [
  "add grow scale",
  "app application",
  "authentication auth password login",
  "automatic auto automatically",
  "backup snapshot",
  "benchmark performance throughput fast speed",
  "big large huge",
  "certificate cert tls ssl",
  "change modify edit",
  "check verify",
  "compare comparison",
  "configuration config option parameter",
  "crash die died dead failure",
  "create generate",
  "daily nightly",
  "damaged corrupt corruption",
  "delete deletion remove erase",
  "disk drive storage",
  "expire expiry ttl",
  "firewall port",
  "go golang",
  "import load",
  "increase raise enlarge",
  "kubernetes k8s",
  "limit maximum max",
  "lose lost loss",
  "memory ram",
  "migrate migration move",
  "monitor metrics prometheus",
  "node member server machine host",
  "nodejs javascript typescript js npm",
  "postgres postgresql",
  "quorum majority",
  "renew rotate",
  "restart bounce",
  "restore recover recovery",
  "rollback downgrade",
  "several multiple",
  "show see view display",
  "slow latency",
  "stop shutdown halt",
  "three 3",
  "two 2",
  "upgrade update",
  "watch subscribe notify",
];

// Replacements in the questions and in the manual, before both are split into words.
window.SPELLINGS = [
  [/\w+n['’]t\b|\b(cannot|cant|wont|doesnt|unable)\b/g, "not"],
  [/\b(back|roll|set)(?:ed|ing|ting)? (up|back)\b/g, "$1$2"],
  [/\bpre[-_]vote/g, "prevote"],
  [/node\.js/g, "nodejs"],
  [/\bdata ?cent(er|re)/g, "datacenter"],
  [/\b(log|sign) ?in\b/g, "login"],
  // These questions have only stop words.
  [/^(what\b.*\b(raftctl|this|it) (for|do)|what( i|\W)s (raftctl|this|it)|raftctl)\W*$/g, "overview"],
  [/c#|\.net\b/g, "dotnet"],
  [/c\+\+/g, "cpp"],
  [/\b(remove|delete) raftctl\b/g, "uninstall"],
  // The stems of these words would be "set" and "live".
  [/\bsettings?\b/g, "configuration"],
  [/\bliveness\b/g, "healthz"],
  // This "go" is not the language, and this "get" is not the command.
  [/\bgo(?:es|ing)? (?=back|down|from|to|live|wrong|up|through|on\b)/g, ""],
  [/\bget(s|ting)\b(?! started)/g, ""],
];

window.STOP_WORDS = new Set(
  `a about actually after again also always am an and any anything are as at be been being best but by can come
  could d did do does doing done easy else equivalent ever for from give got had happen happened happens has have having
  here how i if in into is it its just know let like ll look m make me mean means might must my need needed of often ok
  okay on or our please possible raftctl re really required right s say says should so some somehow someone something
  still suddenly sure t tell than that the their them then there these they thing things this those to today tonight
  trying us use using ve very want was way we were what when whether which while why will with would you
  your`.split(/\s+/),
);
