# Print an optspec for argparse to handle cmd's options that are independent of any subcommand.
function __fish_raftctl_global_optspecs
    string join \n cluster= endpoint= identity= o/output= timeout= color= q/quiet v/verbose h/help V/version
end

function __fish_raftctl_needs_command
    # Figure out if the current invocation already has a command.
    set -l cmd (commandline -opc)
    set -e cmd[1]
    argparse -s (__fish_raftctl_global_optspecs) -- $cmd 2>/dev/null
    or return
    if set -q argv[1]
        # Also print the command, so this can be used to figure out what it is.
        echo $argv[1]
        return 1
    end
    return 0
end

function __fish_raftctl_using_subcommand
    set -l cmd (__fish_raftctl_needs_command)
    test -z "$cmd"
    and return 1
    contains -- $cmd[1] $argv
end

complete -c raftctl -n "__fish_raftctl_needs_command" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_needs_command" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_needs_command" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_needs_command" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_needs_command" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_needs_command" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_needs_command" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_needs_command" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_needs_command" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_needs_command" -s V -l version -d 'Print version'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "node" -d 'Run one node in the foreground'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "join" -d 'Add a new node on this machine to a cluster'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "generate" -d 'Generate files for systemd, Docker Compose, Kubernetes or Prometheus'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "log" -d 'Inspect Raft logs on disk, whether or not the nodes are running'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "inspect" -d 'Identify raftctl files and directories, and show their contents'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "bundle" -d 'Create a support bundle'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "submit" -d 'Write data: put, delete, append, incr, cas, txn, lease, or import a file'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "get" -d 'Print the value of a key'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "scan" -d 'List keys and values'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "watch" -d 'Watch a key or a prefix for changes'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "call" -d 'Call the program that the cluster runs'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "shell" -d 'Open an interactive shell, or run commands from a pipe'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "pipe" -d 'Send many concurrent requests as JSON Lines, for scripts and other languages'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "lock" -d 'Run a command while holding a lock'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "elect" -d 'Elect a leader among programs, or show the current leader'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "leases" -d 'Create, renew, list and revoke leases, whose keys expire together'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "status" -d 'Show the state of a cluster: leader, members and problems'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "leader" -d 'Print the name of the leader, or transfer leadership'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "events" -d 'Show elections, votes, faults and other events of all nodes, or wait for one'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "top" -d 'Monitor a running cluster in the terminal: leader, replication progress, busiest clients and events'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "view" -d 'Show how Raft works in a browser: elections, replication, failures, step by step'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "metrics" -d 'Print the metrics of a node in Prometheus format'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "explain" -d 'Explain an error code or a rule of Raft'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "doctor" -d 'Check that this machine can run nodes: disk, network, clock, limits'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "member" -d 'List, remove, promote and demote members'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "token" -d 'Create, list and revoke join tokens'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "leave" -d 'Remove a node on this machine from its cluster'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "cert" -d 'Show, issue, renew and revoke certificates'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "snapshot" -d 'Back up and restore clusters, and inspect snapshot files'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "restore" -d 'Restore keys to an earlier state, for example after an accidental deletion'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "recover" -d 'Recover a cluster after the permanent loss of a majority'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "bench" -d 'Benchmark a cluster: throughput, latency and resource usage'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "check" -d 'Check that a running cluster is linearizable, optionally under faults'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "sim" -d 'Simulate clusters with faults, from a seed or a script'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "learn" -d 'Learn Raft by breaking it: short lessons on real nodes'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "hunt" -d 'Find out from the files of its nodes which rule of Raft a broken cluster violates'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "judge" -d 'Test your own Raft implementation, in any language: run it under faults, and report which guarantee it violates'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "program" -d 'Check your own program before nodes run it'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "context" -d 'Manage connections to remote clusters'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "config" -d 'Create and check cluster files, and show and change settings'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "completions" -d 'Print the completion script for a shell'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "man" -d 'Print man pages, or write them to a directory'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "version" -d 'Print the version and the supported formats'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "host" -d 'Serve the commands of another machine'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "put" -d 'Short for `submit put`'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "delete" -d 'Short for `submit delete`'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "append" -d 'Short for `submit append`'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "incr" -d 'Short for `submit incr`'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "cas" -d 'Short for `submit cas`'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "txn" -d 'Short for `submit txn`'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "lease" -d 'Short for `submit lease`'
complete -c raftctl -n "__fish_raftctl_needs_command" -f -a "cluster" -d 'Manage clusters here or over SSH, and inject faults'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l data-dir -d 'Directory of the node, with node.yaml, data/ and identity/' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l config -d 'Cluster file to read this node\'s settings from, and with --bootstrap also the cluster-wide ones' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l name -d 'Name of the node; must match the directory [default: the saved name; with --secret, the host name]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l secret -d 'File with a secret that all nodes share; with it, the nodes of --peer or --config form their cluster by themselves' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l stateful-set -d 'With --secret: the peers are the pods of this Kubernetes StatefulSet, and the members follow its replicas' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l client-secret -d 'With --stateful-set: keep the identity of a declared client in an existing Secret; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l client-secret-ttl -d 'Validity period of these identities, from 5m to 365d [default: 90d]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l ca-secret -d 'With --stateful-set: keep the cluster\'s CA certificate in an existing Secret; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l listen -d 'IP address and UDP port to listen on; port 0 picks a free port once [env: RAFTCTL_NODE_LISTEN]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l advertise -d 'Address for other nodes and clients, host:port [default: the listen address] [env: RAFTCTL_NODE_ADVERTISE]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l http -d 'IP address and TCP port for health checks and metrics, or `off` [env: RAFTCTL_NODE_HTTP]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l etcd -d 'IP address and TCP port for the etcd v3 API, with TLS unless on loopback, or `off` [env: RAFTCTL_NODE_ETCD]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l program -d 'Command that runs your own program, for `raftctl call`, or `off` [env: RAFTCTL_NODE_PROGRAM]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l etcd-name -d 'Additional host name by which etcd clients reach the node, for its certificate; repeatable, or `off` [env: RAFTCTL_NODE_ETCD_NAME]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l peer -d 'Current address of a node that moved while there was no leader, or with --secret of each node; repeatable [env: RAFTCTL_NODE_PEER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l die-with-parent -d 'Exit when this process, the supervisor, exits' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l speaks -d 'Support log entries only up to this version, like an older binary' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l bootstrap -d 'Create a new cluster with this node in an empty directory; --cluster or the file sets its name [default: main]'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l external-ca -d 'Keep the CA key off the nodes; sign certificates with `cert sign`'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l prepare -d 'Create the directory without starting the node'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l no-create -d 'With --secret: never create an empty cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l test -d 'Check that the pods are a healthy cluster, instead of running a node'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l pre-stop -d 'Wait until the pod may stop, instead of running its node'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l takeover-on-stdin -d 'Read from stdin which clusters the new one replaces; for the agent on a host'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -l detached -d 'Detach from the caller\'s session'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand node" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l name -d 'Name of the node [default: the name in the token, or one based on its ID]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l listen -d 'Address to listen on [default: this machine\'s address on the route to the cluster, port 7101 or a free one]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l advertise -d 'Address for other nodes and clients [default: the listen address]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l data-dir -d 'Directory to create for the node [default: one in the state directory]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l http -d 'IP address and TCP port for health checks and metrics, or `off`, as for `raftctl node`' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l etcd -d 'IP address and TCP port for the etcd v3 API, as for `raftctl node`' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l etcd-name -d 'Additional host name by which etcd clients reach the node, for its certificate; repeatable, or `off`' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l program -d 'Command that runs your own program, the same as on the other nodes, for `raftctl call`' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l learner -d 'Never become a voter: keep a copy of the data to serve reads'
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -l prepare -d 'Create the directory without starting the node'
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand join" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -f -a "systemd" -d 'Generate a systemd unit for a node on this machine, or one that starts your local clusters'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -f -a "compose" -d 'Generate a Compose file and a Dockerfile for the nodes of a cluster file'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -f -a "kubernetes" -d 'Generate a StatefulSet and related resources for the nodes of a cluster file'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and not __fish_seen_subcommand_from systemd compose kubernetes prometheus" -f -a "prometheus" -d 'Generate alerts and a scrape configuration for Prometheus'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l data-dir -d 'Directory of the node' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l name -d 'Name of the unit, without `.service` [default: raftctl-CLUSTER-NODE, with --local raftctl-clusters]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l out -d 'Write to this directory instead of stdout' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l local -d 'Generate a user unit that runs `cluster up --all` after a reboot and stops all nodes at shutdown'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -l force -d 'Overwrite existing files'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from systemd" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -l out -d 'Write to this directory instead of stdout' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -l no-create -d 'Never create an empty cluster: wait for a backup, or for members with data'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -l force -d 'Overwrite existing files'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from compose" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l image -d 'Image that contains raftctl, such as one from packaging/image.sh' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l secret -d 'Name of your own Secret, whose key `secret` has at least 32 random characters [default: a generated one]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l storage-class -d 'Storage class of the volumes [default: the default class of Kubernetes]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l storage-size -d 'Size of each volume' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l memory -d 'Memory request and limit of each pod, such as 2Gi [default: a request of 256Mi, and no limit]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l cpu -d 'CPU request of each pod, such as 500m or 2' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l user -d 'User and group id of the pods, or `assigned` if the platform chooses them, as OpenShift does' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l client-secret -d 'Keep the identity of this declared client in the Secret CLUSTER-CLIENT-identity; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l out -d 'Write to this directory instead of stdout' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l no-create -d 'Never create an empty cluster: wait for a backup, or for members with data'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -l force -d 'Overwrite existing files'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from kubernetes" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -l out -d 'Write to this directory instead of stdout' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -l kubernetes -d 'Discover the pods of all clusters on Kubernetes, with or without the Prometheus Operator'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -l force -d 'Overwrite existing files'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand generate; and __fish_seen_subcommand_from prometheus" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -f -a "show" -d 'Print log entries'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -f -a "verify" -d 'Check the integrity of logs; exits with 7 if one is damaged'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -f -a "diff" -d 'Compare logs; exits with 5 if uncommitted entries differ, 7 if committed ones do'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -f -a "stat" -d 'Count entries by size, term and time, or writes by key, prefix or author'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -f -a "state" -d 'Show keys and values as of an entry, changes between entries, or the history of a key'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -f -a "bisect" -d 'Find the entry that first made a condition on a key, or on an answer of your program, true'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -f -a "export" -d 'Export a log as JSON Lines'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and not __fish_seen_subcommand_from show verify diff stat state bisect export import" -f -a "import" -d 'Create a log directory from an export, for offline use'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l index -d 'Show only these indexes (inclusive): A..B, A.., ..B or A' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l term -d 'Show only these terms (inclusive): A..B, A.., ..B or A' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l kind -d 'Show only entries of this kind; repeatable' -r -f -a "noop\t'No-op, the first entry of a new leader'
command\t'Write command'
config\t'Configuration: members and their roles'
tick\t'Clock update without a command'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l key -d 'Show only commands on this key' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l prefix -d 'Show only commands on keys with this prefix' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l session -d 'Show only writes of the session whose ID starts with this, as shown by -o json' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l author -d 'Show only writes of this identity, as in the column AUTHOR' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l since -d 'Show only entries written since this time or age, such as 10m' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l until -d 'Show only entries written up to this time; a date includes its whole day' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l size -d 'Show only entries with this payload size (inclusive): 1KiB..64KiB, 1MiB.., ..100B' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l text -d 'Show only entries that contain this text in the key, the value, the call or the member change' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l limit -d 'Stop after this many entries' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l tail -d 'Show only the last N matching entries' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l reverse -d 'Show the newest entries first'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l all -d 'Show each entry of bookkeeping, such as elections and starts of nodes; any filter does so too'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -s f -l follow -d 'Keep printing new entries until interrupted, or until --limit is reached'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -l csv -d 'Print comma-separated values with a header line. Formulas get an apostrophe; -o json has the raw text'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from show" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from verify" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from diff" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l by -d 'Count the writes and their bytes for each key, prefix one level down, or author' -r -f -a "key\t''
prefix\t''
author\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l sort -d 'With --by: the number that ranks the rows' -r -f -a "bytes\t''
writes\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l limit -d 'With --by: the number of rows' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l separator -d 'With --by prefix: the character that ends a level [default: /]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l index -d 'Show only these indexes (inclusive): A..B, A.., ..B or A' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l term -d 'Show only these terms (inclusive): A..B, A.., ..B or A' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l kind -d 'Show only entries of this kind; repeatable' -r -f -a "noop\t'No-op, the first entry of a new leader'
command\t'Write command'
config\t'Configuration: members and their roles'
tick\t'Clock update without a command'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l key -d 'Show only commands on this key' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l prefix -d 'Show only commands on keys with this prefix' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l session -d 'Show only writes of the session whose ID starts with this, as shown by -o json' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l author -d 'Show only writes of this identity, as in the column AUTHOR' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l since -d 'Show only entries written since this time or age, such as 10m' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l until -d 'Show only entries written up to this time; a date includes its whole day' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l size -d 'Show only entries with this payload size (inclusive): 1KiB..64KiB, 1MiB.., ..100B' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l text -d 'Show only entries that contain this text in the key, the value, the call or the member change' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from stat" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l at -d 'Show the state after this entry, at a time such as 14:02Z or 10m, or at etcd:REVISION [default: the last]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l diff -d 'Show what changed up to this entry or time' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l key -d 'Show only this key, with its history' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l prefix -d 'Show only keys with this prefix' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l read -d 'Send this read request to your program after each replayed call, as `raftctl call --read` does' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l program -d 'Command of the program [default: the one saved in the node\'s directory]' -r -f -a "(__fish_complete_command)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from state" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -l until -d 'Condition to search for, as in \'key=colour value=green\', or \'< 0\' with --read' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -l read -d 'Send this read request to your program after each replayed call, as `raftctl call --read` does' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -l program -d 'Command of the program [default: the one saved in the node\'s directory]' -r -f -a "(__fish_complete_command)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from bisect" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -l index -d 'Export only these indexes (inclusive): A..B, A.., ..B or A' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from export" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -l out -d 'Directory to create; it must not exist' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand log; and __fish_seen_subcommand_from import" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand inspect" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -l with-log -d 'Include the data directories, with everything that clients have stored'
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -l redact-values -d 'Replace values in the logs with x, and omit snapshots'
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -l force -d 'Overwrite an existing file'
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand bundle" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l settle -d 'Make an unknown outcome final, and print it; the error of the write has the ticket' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -s f -l file -d 'File of data (CSV, JSON, JSON Lines, .env), or with one command per line; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l input-format -d 'Format of the file [default: detected from its content]' -r -f -a "csv\t'A table, separated by commas, semicolons, tabs or vertical bars'
json\t'An object of keys and values, or a list of objects'
jsonl\t'One object in each line, as `scan -o json` prints them'
env\t'NAME=value in each line'
scan\t'The output of `scan`'
yaml\t'The output of `scan -o yaml`'
commands\t'One command in each line'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l in-flight -d 'Maximum requests in flight [default: 1024]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l from-line -d 'Skip the lines before this one, to resume an earlier run [default: 1]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l prefix -d 'Put this before every key, such as users/' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l key-column -d 'Column or JSON field with the key [default: `key` or `id`]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l value-column -d 'Column or JSON field with the value [default: `value`, or the whole row as JSON]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l delimiter -d 'Character between the columns of a CSV file, or `tab` [default: detected]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l dry-run -d 'Check the file without writing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l keep-going -d 'Continue after a line that failed'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l no-header -d 'The CSV file has no header; its columns are called 1, 2 and so on, and 1 is the key'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l base64 -d 'The keys and values in the file are base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -l last-wins -d 'Accept several rows with the same key, and keep the value of the last one'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -a "put" -d 'Set a key'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -a "delete" -d 'Delete a key, a prefix or a range'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -a "append" -d 'Append to a value'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -a "incr" -d 'Increment a number'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -a "cas" -d 'Set a key if a condition holds (compare and set)'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -a "txn" -d 'Run several operations atomically, optionally with conditions'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and not __fish_seen_subcommand_from put delete append incr cas txn lease" -a "lease" -d 'Set or remove the TTL of a key'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -s f -l file -d 'Read the value from this file, byte for byte; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l ttl -d 'TTL: delete the key after this time, unless it is written or leased again' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l lease -d 'Delete the key when this lease expires or is revoked (see `raftctl leases`)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from put" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l prefix -d 'Delete all keys with this prefix' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l from -d 'Delete all keys from this one on; for one that begins with a hyphen, write --from=KEY' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l to -d 'Delete all keys before this one' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l all -d 'Delete every key'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l dry-run -d 'Print how many keys would be deleted, and delete nothing'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from delete" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -s f -l file -d 'Read the value from this file, byte for byte; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from append" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from incr" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -s f -l file -d 'Read the value from this file, byte for byte; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l expect -d 'Set only if the current value is this one' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l revision -d 'Set only if the key was last changed at this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l ttl -d 'TTL: delete the key after this time, unless it is written or leased again' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l absent -d 'Set only if the key does not exist'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from cas" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -s f -l file -d 'Read the transaction from this file; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from txn" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l revision -d 'Only if the key was last changed at this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand submit; and __fish_seen_subcommand_from lease" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l at -d 'Print the value that the key had at this time, such as 14:02Z or 10m, or revision (etcd:N for an etcd revision)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l consistency -d 'Read consistency: linearizable sees all acknowledged writes; lease does too, without a network round trip if raft.lease_reads is on; stale returns what the node has' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l at-least -d 'Wait until the node has applied this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l node -d 'Read from this node only (a name, or `leader`)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l raw -d 'Print the exact bytes of the value, without a trailing newline'
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -l base64 -d 'Read KEY as base64, and print the value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand get" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l from -d 'List only keys from this one on' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l to -d 'List only keys before this one' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l separator -d 'With --sum: the character that ends a level [default: /]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l sort -d 'Sort by key, revision (of the last change), created (revision), version or value [default: key]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l at -d 'List the keys and values as they were at this time, such as 14:02Z or 10m, or revision (etcd:N for an etcd revision)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l limit -d 'Maximum number of keys to print [default: all]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l consistency -d 'Read consistency: linearizable sees all acknowledged writes; lease does too, without a network round trip if raft.lease_reads is on; stale returns what the node has' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l at-least -d 'Wait until the node has applied this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l node -d 'Read from this node only (a name, or `leader`)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l keys-only -d 'Print only the keys'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l count -d 'Print only the number of keys'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l sum -d 'Print the number and size of the keys for each prefix one level down, the largest first'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l reverse -d 'Print the last keys first'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l base64 -d 'Read PREFIX as base64, and print keys and values as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -l puts -d 'Print a `put` command for each key, as input for `submit -`'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand scan" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l prefix -d 'Watch all keys with this prefix' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l from -d 'Start with the changes of this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l count -d 'Exit after this many changes, not counting those of --initial' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l consistency -d 'Read consistency: linearizable sees all acknowledged writes; lease does too, without a network round trip if raft.lease_reads is on; stale returns what the node has' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l at-least -d 'Wait until the node has applied this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l node -d 'Read from this node only (a name, or `leader`)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l initial -d 'Print the current keys first, then all changes without a gap'
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l prev -d 'Print the previous value too'
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -l base64 -d 'Read KEY or PREFIX as base64, and print keys and values as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand watch" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l consistency -d 'Read consistency: linearizable sees all acknowledged writes; lease does too, without a network round trip if raft.lease_reads is on; stale returns what the node has' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l at-least -d 'Wait until the node has applied this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l node -d 'Read from this node only (a name, or `leader`)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l read -d 'Send a read-only request: the program gets it as a read, and no log entry is written'
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -l text -d 'Pass the request as text, even if it is valid JSON'
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand call" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand shell" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -l in-flight -d 'Maximum requests in flight; beyond that, stdin is not read' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -l node -d 'Send all requests to this node instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -l no-session -d 'Write without a session: a write in flight when the leader is lost is answered with `unknown`'
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand pipe" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -l ttl -d 'Lease TTL: the time until the lock is free if this process is killed or cut off' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -l wait -d 'Maximum time to wait for the lock; `0s` to not wait [default: no limit]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -l child-of -d 'The process that runs the command, which must exit with it' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand lock" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -l ttl -d 'Lease TTL: the time until another candidate can lead if this process is killed or cut off' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -l wait -d 'Maximum time to wait for leadership [default: no limit]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -l observe -d 'Print the leader now, and each new one until Ctrl-C'
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand elect" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -f -a "grant" -d 'Create a lease, and print its ID'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -f -a "keep-alive" -d 'Renew leases, until Ctrl-C'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -f -a "revoke" -d 'Revoke leases, and delete their keys'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -f -a "list" -d 'List all leases'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and not __fish_seen_subcommand_from grant keep-alive revoke list show" -f -a "show" -d 'Show a lease and its keys'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -l id -d 'Use this ID [default: a random one]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from grant" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -l once -d 'Renew them once, then exit'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from keep-alive" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from revoke" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from list" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leases; and __fish_seen_subcommand_from show" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -l wait -d 'Wait for this state until --timeout, and exit with 5 if it is not reached' -r -f -a "writable\t'The cluster accepts writes: there is a leader with disk space, and a majority keeps up with it'
healthy\t'Writable, all members are connected and caught up, joining voters have been promoted, and there are no errors'"
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -l check -d 'Exit with 5 unless the cluster is healthy'
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand status" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and not __fish_seen_subcommand_from transfer" -f -a "transfer" -d 'Transfer leadership to another node, and print its name'
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -l to -d 'Node to become the leader [default: the most up-to-date voter]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leader; and __fish_seen_subcommand_from transfer" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l since -d 'Show only events since this time or age, such as 10m' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l node -d 'Show only events of this node (a name, or `leader`)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l what -d 'Show only events with this name; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l count -d 'Show only the last N events; with --follow, exit after N new ones' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l until -d 'Wait for an event: its name, and conditions on term, index and node' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l story -d 'Also save everything in this file, for `raftctl view`' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -s f -l follow -d 'Keep printing new events until interrupted'
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l flow -d 'Include messages and commits; only for clusters started with `cluster up`'
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -l force -d 'Overwrite the file given with --story'
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand events" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand top" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l record -d 'Record what happens in the cluster, and save it to this file on exit' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l port -d 'Port on 127.0.0.1 [default: any free port]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l save -d 'Save the story in this file instead of showing it; - prints it' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l laboratory -d 'Open the laboratory (simulated nodes, lessons and riddles), or save it in FILE as a page that needs no raftctl' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l time -d 'Simulated time with faults, followed by the recovery' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l without -d 'Faults to disable, comma-separated; see `raftctl sim run --help` for the list' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l nodes -d 'Number of nodes, 1 to 7 [default: chosen by the seed]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l quiet-until -d 'No faults before this time' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l break -d 'Rules that the nodes violate, comma-separated, such as R47,R20; the checks must detect it' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l read-only -d 'Show the cluster without the buttons that inject faults'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l no-open -d 'Print the address without opening a browser'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l force -d 'Overwrite the file given with --save, --record or --laboratory'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l lesson -d 'Show the cards of a lesson that come from stdin, and print the answers to them'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l simulator -d 'Answer the requests of one page of the laboratory, which come from stdin'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l lying-disks -d 'Simulate disks that confirm syncs without writing: nodes fail, and the checks must detect it'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -l witness -d 'Simulate two voters with a witness, which lets one of them continue alone'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand view" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand metrics" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -l at -d 'With `leader` or `vote`: explain the one nearest to this time, such as 14:02Z or 10m [default: the last one]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -l in -d 'With `leader`, `term` or `vote`: read a support bundle, or a directory or file of logs; repeatable' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand explain" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -l data-dir -d 'Directory whose disk to check [default: that of this machine\'s nodes]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -l witness -d 'Test this witness store: a directory, or an address that begins with s3://, etcd:// or etcds:// [default: the cluster\'s witness, if the cluster is on this machine]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand doctor" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -f -a "list" -d 'List members, their roles, and open invitations'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -f -a "remove" -d 'Remove a node from the cluster permanently'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -f -a "promote" -d 'Turn a learner into a voter'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -f -a "demote" -d 'Turn a voter into a learner'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and not __fish_seen_subcommand_from list remove promote demote allow-stop" -f -a "allow-stop" -d 'Get the cluster\'s permit to stop a node, for example before a reboot'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from list" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -l plan -l dry-run -d 'Show the effect on the quorum without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from remove" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -l plan -l dry-run -d 'Show the effect on the quorum without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from promote" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -l plan -l dry-run -d 'Show the effect on the quorum without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from demote" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -l ttl -d 'Time after which the permit expires; stop the node before then' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -l cancel -d 'Return the permit of this node, which will not be stopped'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -l dry-run -d 'Only say whether the permit would be granted now'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand member; and __fish_seen_subcommand_from allow-stop" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -f -a "create" -d 'Create a token with which one node can join'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -f -a "list" -d 'List open invitations'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and not __fish_seen_subcommand_from create list revoke" -f -a "revoke" -d 'Revoke an invitation'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l ttl -d 'Time until the token expires' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l name -d 'Only allow a node with this name [default: any]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l replace -d 'Member to replace, in a single step' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -l learner -d 'The node never becomes a voter'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from create" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from list" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand token; and __fish_seen_subcommand_from revoke" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -l plan -l dry-run -d 'Show the effect on the quorum without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand leave" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -f -a "show" -d 'Show certificates, with their issuers and expiry dates'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -f -a "issue" -d 'Create an identity for a person or an application'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -f -a "revoke" -d 'Revoke all current certificates of a client'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -f -a "rotate" -d 'Renew certificates, or replace the certificate authority (CA)'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and not __fish_seen_subcommand_from show issue revoke rotate sign" -f -a "sign" -d 'Sign the certificate requests of nodes, for clusters with an external CA (`cluster up --external-ca`)'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -l within -d 'Exit with 5 if a certificate expires within this time' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -l pretend-date -d 'Check expiry as of the end of this day, or as of this time (UTC)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -l pem -d 'Print only the cluster\'s CA, as ca.pem for clients with a password or a certificate of `client_ca`'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from show" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l role -d 'Role of the holder [default: that of its declaration]' -r -f -a "admin\t''
client\t''
reader\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l name -d 'Name of the holder, as used by `clients:` and `cert revoke`' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l out -d 'Directory to create for the identity; `-` prints a Kubernetes Secret called raftctl-NAME [default: NAME; with --all: .]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l days -d 'Validity period in days' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l prefix -d 'Allow only keys that begin with this, on every protocol; repeatable [default: the declared keys, or all]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l ca -d 'Sign with the CA in this directory, instead of asking the cluster to sign' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l all -d 'Issue an identity in DIR/NAME for each declared client that has no valid one there'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l renewable -d 'Let the holder renew the certificate until it is revoked; commands of raftctl do that automatically'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l backups -d 'Let a reader or client save backups and read the log, which contain all keys and etcd password hashes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l force -d 'Overwrite an existing identity'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -l yes -d 'Skip the confirmation for more rights than an earlier certificate of NAME has'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from issue" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from revoke" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l ca -d 'Replace the certificate authority (asks for confirmation); with =DIR, use the external CA in DIR' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l new-secret -d 'With --after-theft: first wait until every node has the shared secret in this file; `-` reads stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l client -d 'Renew only this client\'s certificate, which must be renewable or an admin\'s; for programs that read its files'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l finish -d 'Stop trusting the previous CA; refused while a node still needs it'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l after-theft -d 'Distrust the old CA at once, which locks out all other clients, and revoke all join tokens'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from rotate" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -l ca -d 'Directory with the CA: ca.pem and ca-key.pem' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -l wait -d 'Wait for a request'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cert; and __fish_seen_subcommand_from sign" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -f -a "save" -d 'Save a backup of a running cluster, or rescue the data of a broken etcd cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -f -a "restore" -d 'Restore a backup to a new single-node cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -f -a "show" -d 'Show what a snapshot contains'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -f -a "verify" -d 'Check the integrity of snapshot files; exits with 7 if one is damaged'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -f -a "list" -d 'List the archives of a continuous backup'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -f -a "check" -d 'Check that the continuous backup can restore the writes up to now'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and not __fish_seen_subcommand_from save restore show verify list check keep-cluster" -f -a "keep-cluster" -d 'Keep the running cluster although another archive has writes that it lacks'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l keep -d 'Write a new file to the directory, and keep only the last N backups' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l node -d 'Node to take the snapshot from [default: a follower]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l at -d 'Go back to this time, such as 14:02Z or 10m, or to the state after this revision (etcd:N for an etcd revision)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l before -d 'Go back to the state before this time or revision, such as the entry that `log bisect` found' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l key-file -d 'File with the key of an encrypted archive' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l history -d 'Fork to read from an archive that copies of a cluster have written to; the error lists the ids' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l as-node -d 'Use the key and the credentials of the node in this directory; for the agent on a host' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l program -d 'With --at or --before, if the log has program calls: the command of the program that replays them, or `off`' -r -f -a "(__fish_complete_command)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l from -d 'Create the backup offline, from the data directories of broken etcd members, or from node directories or a bundle, and optionally an older backup; or from an archive, by its address or its cluster file' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -l force -d 'Overwrite an existing file'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from save" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l at -d 'Go back to this time, such as 14:02Z or 10m, or to the state after this revision (etcd:N for an etcd revision)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l before -d 'Go back to the state before this time or revision, such as the entry that `log bisect` found' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l logs -d 'Directory of a node whose log continues the backup; repeatable' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l key-file -d 'File with the key of an encrypted archive' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l history -d 'Fork to read from an archive that copies of a cluster have written to; the error lists the ids' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l as-node -d 'Use the key and the credentials of the node in this directory; for the agent on a host' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l program -d 'If the log has program calls: the command of the program that replays them, or `off` [default: the one saved in the node\'s directory]' -r -f -a "(__fish_complete_command)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l data-dir -d 'Directory to create for the node' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l name -d 'Name of the node' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l listen -d 'Address to listen on' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l advertise -d 'Address for other nodes and clients [default: the listen address]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l new-cluster -d 'Name of the new cluster' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l copy -d 'Restore a copy, which refuses the clients of the old cluster; for a test restore, or after a theft'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l yes -d 'Skip the confirmations, such as that for fencing the old witness'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l takeover-on-stdin -d 'Read from stdin whether the new cluster is a successor; for the agent on a host'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l prefix -d 'With --sum: count only the keys with this prefix' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l separator -d 'With --sum: the character that ends a level [default: /]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l key-file -d 'File with the key of an encrypted archive' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l history -d 'Fork to read from an archive that copies of a cluster have written to; the error lists the ids' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l as-node -d 'Use the key and the credentials of the node in this directory; for the agent on a host' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l items -d 'List keys and values too'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -l sum -d 'Print the number and size of the keys for each prefix one level down, the largest first'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from show" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -l key-file -d 'File with the key of an encrypted archive' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -l history -d 'Fork to read from an archive that copies of a cluster have written to; the error lists the ids' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -l as-node -d 'Use the key and the credentials of the node in this directory; for the agent on a host' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from verify" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -l key-file -d 'File with the key of an encrypted archive [default: that of the cluster file]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from list" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from check" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -l dry-run -d 'Show what would be given up, and change nothing'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand snapshot; and __fish_seen_subcommand_from keep-cluster" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l prefix -d 'Restore all keys with this prefix' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l at -d 'Go back to this time, such as 14:02Z or 10m, or to the state after this revision (etcd:N for an etcd revision)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l before -d 'Go back to the state before this time or revision, such as the entry that `log bisect` found' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l from -d 'Take the keys from a backup, an archive or its cluster file, or the directories of stopped nodes [default: the running nodes]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l key-file -d 'File with the key of an encrypted archive' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l history -d 'Fork to read from an archive that copies of a cluster have written to; the error lists the ids' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l as-node -d 'Use the key and the credentials of the node in this directory; for the agent on a host' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l node -d 'Node whose log to read [default: a follower]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l all -d 'Restore all keys'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l exact -d 'Also change and remove keys that are different now or new, so that the prefix is exactly as it was'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l dry-run -d 'Show what would be put, changed and removed, without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l values -d 'With --dry-run, print the values instead of their sizes'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l yes -d 'Skip the confirmations, such as that for a source that lacks writes'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -l base64 -d 'Read KEY or PREFIX as base64, and print keys and values as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand restore" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l backup -d 'File for a copy of the recovered data [default: a new one in the state directory]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l binary -d 'Binary for hosts that cannot run this one; repeatable. Nodes keep the version of the survivors' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l prefer -d 'What to continue from if the continuous backup has writes that the survivors lack [default: refuse]' -r -f -a "archive\t''
survivor\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l copy -d 'Create a copy, which refuses the clients of the old cluster; for example after a theft'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l dry-run -d 'Show the plan without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -a "scan" -d 'Save a summary of what a surviving node has'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -a "plan" -d 'Choose the node to continue from, and list what may be lost'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -a "apply" -d 'Create a new single-node cluster from the chosen node (asks for confirmation)'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -a "report" -d 'Print a plan, and verify that it was not changed'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and not __fish_seen_subcommand_from scan plan apply report fence" -a "fence" -d 'Fence the witness of a replaced cluster (asks for confirmation)'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -l out -d 'Output file [default: stdout]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -l force -d 'Overwrite an existing file'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from scan" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -l lost -d 'Members that are lost for good, comma-separated' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -l out -d 'Output file for the plan' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -l force -d 'Overwrite an existing file'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from plan" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l data-dir -d 'Directory of the surviving node named in the plan' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l new-cluster -d 'Name of the new cluster [default: the old name with -recovered appended]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l new-data-dir -d 'Directory to create for the new cluster\'s node [default: one in the state directory]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l program -d 'Command of the program, or `off` to discard its calls since the last snapshot [default: the one saved in the node\'s directory]' -r -f -a "(__fish_complete_command)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l prefer -d 'What to continue from if the continuous backup has writes that the survivors lack [default: refuse]' -r -f -a "archive\t''
survivor\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l copy -d 'Create a copy, which refuses the clients of the old cluster; for a test, or after a theft'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l dry-run -d 'Show the plan without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from apply" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from report" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -l cluster-id -d 'Id of the cluster that was replaced; the witness of another cluster is refused' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand recover; and __fish_seen_subcommand_from fence" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l local -d 'Use a temporary cluster with this many nodes' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l set -d 'With --local: override a key of the cluster file; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l mix -d 'Request types and their weights: put, get, cas, incr, append, delete, txn, call' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l call -d 'Request that `call` in the mix sends to the cluster\'s program; {key} and {value} are substituted in each request' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l keys -d 'Number of keys' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l distribution -d 'How requests are distributed over the keys' -r -f -a "uniform\t'All keys equally often'
zipf\t'A few keys much more often than others: key k in proportion to 1/k^0.99'
sequential\t'One after another, then from the first key again'"
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l value-size -d 'Size of each value in bytes' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l consistency -d 'Read consistency: linearizable, lease or stale' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l prefix -d 'Prefix of all keys' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l seed -d 'Random seed; each connection draws the same requests, keys and values for the same seed' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l connections -d 'Number of clients, each with its own connection' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l in-flight -d 'Maximum requests in flight per connection' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l rate -d 'Send at a fixed rate, in requests per second over all connections (open loop)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l duration -d 'Measurement time [default: 10s]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l count -d 'Measure this many requests instead of a fixed duration' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l warm-up -d 'Warm-up time before measuring [default: 2s, or none with --count]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l threads -d 'Number of client threads; use more only if the client\'s CPU is the bottleneck' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l no-session -d 'Write without a session: a write in flight when the leader is lost counts as unknown'
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -l clean -d 'Delete the benchmark\'s keys below the prefix afterwards'
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand bench" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and not __fish_seen_subcommand_from linearizable" -f -a "linearizable" -d 'Check that clients see the cluster as if there were a single copy of the data'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l local -d 'Use a temporary cluster with this many nodes' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l set -d 'With --local: override a key of the cluster file; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l clients -d 'Number of clients, each with its own connection and session' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l keys -d 'Number of keys in use at a time; a key is replaced after a few hundred operations' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l duration -d 'Duration [default: 10s]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l count -d 'Run this many operations instead of a fixed duration' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l seed -d 'Random seed for operations and faults; their timing still varies between runs' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l consistency -d 'Read consistency: linearizable, lease or stale; the check is the same for all' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l read-at -d 'Send all gets to this node (a name, or `leader`)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l every -d 'Time between faults' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l record -d 'Save the history as JSON Lines' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l search-time -d 'Time limit for the search for a valid order of the operations' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l history -d 'Check a recorded history instead of a cluster' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l kill -d 'Kill and restart nodes (local clusters only)'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l pause -d 'Pause and resume nodes (local clusters only)'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l isolate -d 'Cut nodes off from the others, and reconnect them (local clusters only)'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l late -d 'Delay messages between nodes (local clusters only)'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l loss -d 'Drop packets between nodes (local clusters only)'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l slow-disk -d 'Slow down the disks of nodes (local clusters only)'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -l force -d 'Overwrite the file given with --record'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand check; and __fish_seen_subcommand_from linearizable" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -f -a "run" -d 'Run a single seed or script'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and not __fish_seen_subcommand_from run swarm" -f -a "swarm" -d 'Run many seeds on all cores until one violates an invariant'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l time -d 'Simulated time with faults, followed by the recovery' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l without -d 'Faults to disable, comma-separated; see `raftctl sim run --help` for the list' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l nodes -d 'Number of nodes, 1 to 7 [default: chosen by the seed]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l quiet-until -d 'No faults before this time' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l break -d 'Rules that the nodes violate, comma-separated, such as R47,R20; the checks must detect it' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l lying-disks -d 'Simulate disks that confirm syncs without writing: nodes fail, and the checks must detect it'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l witness -d 'Simulate two voters with a witness, which lets one of them continue alone'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -l trace -d 'Print a trace of events (the last 20,000 lines)'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from run" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l count -d 'Number of seeds' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l seed -d 'First seed' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l jobs -d 'Number of seeds to run in parallel [default: one per core]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l time -d 'Simulated time with faults, followed by the recovery' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l without -d 'Faults to disable, comma-separated; see `raftctl sim run --help` for the list' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l nodes -d 'Number of nodes, 1 to 7 [default: chosen by the seed]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l quiet-until -d 'No faults before this time' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l break -d 'Rules that the nodes violate, comma-separated, such as R47,R20; the checks must detect it' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l resume -d 'Save the progress in this file, and resume from it' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l save -d 'Save the first failure, reduced to a minimal case, as a script' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l lying-disks -d 'Simulate disks that confirm syncs without writing: nodes fail, and the checks must detect it'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l witness -d 'Simulate two voters with a witness, which lets one of them continue alone'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l force -d 'Overwrite the file given with --save'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -l keep-going -d 'Continue after a failure'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand sim; and __fish_seen_subcommand_from swarm" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l check -d 'Run a lesson without questions, and report what does not hold [default: all lessons]'
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l view -d 'Take the lesson in a browser, beside a picture of its nodes'
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l no-open -d 'With --view: print the address without opening a browser'
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -l reset -d 'Forget which lessons are done'
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand learn" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -l dir -d 'Directory for the nodes [default: hunt-RIDDLE]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -l hint -d 'Print the next hint'
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -l solution -d 'Print the answer'
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand hunt" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l level -d 'Run only this level' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l up-to -d 'Run the levels up to this one [default: levels 1 to 6]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l seed -d 'Run only this seed of each level' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l seeds -d 'Number of seeds of each level' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l seed-from -d 'Run the same number of additional seeds, derived from this secret, so that no program can be tuned to them' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l time-limit -d 'Time limit for all levels together, such as 5m [default: no limit; 10m with --class]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l class -d 'Run CMD in each directory below this one, and print how far each program gets' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l jobs -d 'With --class: programs to judge at the same time [default: the number of cores]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l hint -d 'Give hints for a failure, up to this stage: 1 the rule, 2 the usual causes, 3 the place in your trace' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l save -d 'Save the failing run in this file, for `raftctl view`' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l skeleton -d 'Print a skeleton to start from, in Python unless you name a language' -r -f -a "python\t''
go\t''
javascript\t''
rust\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l child-of -d 'Process ID of the judge; the node exits when the judge does' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l open-files -d 'Open file limit for the command' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l keep-going -d 'Continue with the next level after a failure'
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l stderr -d 'Show what the nodes print to stderr in the failing run'
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -l force -d 'Overwrite the file given with --save'
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand judge" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -f -a "check" -d 'Check that copies of a program stay identical'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and not __fish_seen_subcommand_from check serve" -f -a "serve" -d 'Answer lines on stdin with a program that is built into this binary'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l example -d 'Check a program that is built into raftctl, with its own example calls' -r -f -a "tickets\t'Sells tickets, and records the time from its machine\'s clock'
fair-tickets\t'Like tickets, but uses the time that comes with each call'"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l calls -d 'File with example calls, one per line; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l reads -d 'File with example reads, as for `call --read` [default: the calls, which must then change nothing]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l count -d 'Number of calls that each copy gets' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l seed -d 'Random seed that selects the calls' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from check" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand program; and __fish_seen_subcommand_from serve" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -f -a "add" -d 'Save the addresses and identity for a remote cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -f -a "use" -d 'Select the default cluster: a context, or a local cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -f -a "ls" -d 'List contexts'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and not __fish_seen_subcommand_from add use ls rm" -f -a "rm" -d 'Delete a context and its copy of the identity'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -l force -d 'Replace the identity of an existing context, and its addresses if --endpoint is given'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from add" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -l none -d 'Clear the selection'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from use" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from ls" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand context; and __fish_seen_subcommand_from rm" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -f -a "init" -d 'Create a cluster file with all keys and their defaults'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -f -a "check" -d 'Check cluster files for errors'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -f -a "schema" -d 'Print the JSON Schema of cluster files, for editors'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -f -a "view" -d 'Show the settings in effect, and where they come from'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -f -a "set" -d 'Change cluster-wide settings without a restart'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -f -a "apply" -d 'Apply the cluster-wide settings of a cluster file, or go back to an earlier revision'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -f -a "export" -d 'Print the cluster as a cluster file'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and not __fish_seen_subcommand_from init check schema view set apply export history" -f -a "history" -d 'Show who changed which cluster-wide setting, and when'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -l nodes -d 'Number of nodes' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -l name -d 'Name of the cluster [default: that in the file that is overwritten, or the name of the file\'s directory]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -l force -d 'Overwrite an existing file'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from init" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from check" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from schema" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l data-dir -d 'Include the settings of the node in this directory' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l file -d 'Include the values of this cluster file, with defaults for missing keys; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l set -d 'Override a key of the file; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l name -d 'Show only the settings of this node of the file' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -l show-origin -d 'Show where each value comes from'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from view" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -l dry-run -d 'Show the changes without applying them'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -l yes -d 'Lock out clients without asking'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from set" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -l revision -d 'Go back to the settings of this revision, as `config history` lists them' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -l dry-run -d 'Show the changes without applying them'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -l yes -d 'Lock out clients without asking'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from apply" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from export" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand config; and __fish_seen_subcommand_from history" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -l static -d 'Print a static script that completes only commands and flags, as in completions/'
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand completions" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -l out -d 'Write the man pages of all commands to this directory' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -l force -d 'Overwrite existing files'
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand man" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand version" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand host" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -s f -l file -d 'Read the value from this file, byte for byte; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l ttl -d 'TTL: delete the key after this time, unless it is written or leased again' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l lease -d 'Delete the key when this lease expires or is revoked (see `raftctl leases`)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand put" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l prefix -d 'Delete all keys with this prefix' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l from -d 'Delete all keys from this one on; for one that begins with a hyphen, write --from=KEY' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l to -d 'Delete all keys before this one' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l all -d 'Delete every key'
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l dry-run -d 'Print how many keys would be deleted, and delete nothing'
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand delete" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -s f -l file -d 'Read the value from this file, byte for byte; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand append" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand incr" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -s f -l file -d 'Read the value from this file, byte for byte; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l expect -d 'Set only if the current value is this one' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l revision -d 'Set only if the key was last changed at this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l ttl -d 'TTL: delete the key after this time, unless it is written or leased again' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l absent -d 'Set only if the key does not exist'
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cas" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -s f -l file -d 'Read the transaction from this file; `-` is stdin' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand txn" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l revision -d 'Only if the key was last changed at this revision' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l node -d 'Send it to this node only, instead of following the leader' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l base64 -d 'Read key and value as base64'
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -l receipt -d 'Print the time of each stage of the write'
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand lease" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "up" -d 'Create a cluster, or start an existing one'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "down" -d 'Stop a cluster, keeping its data, ports and name'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "start" -d 'Start nodes that are down'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "stop" -d 'Stop nodes gracefully'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "restart" -d 'Restart nodes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "upgrade" -d 'Change the binary of a cluster on hosts, one node at a time'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "scale" -d 'Change the number of voters by adding or removing nodes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "run" -d 'Run a command with a temporary cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "ls" -d 'List local clusters'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "status" -d 'Show the state of a cluster and its processes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "diff" -d 'Show the differences between a cluster file and the cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "env" -d 'Print the environment variables with which programs find a cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "logs" -d 'Print the logs of nodes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "kill" -d 'Kill nodes, as in a crash'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "pause" -d 'Pause nodes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "resume" -d 'Resume paused nodes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "isolate" -d 'Cut the network links of nodes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "fault" -d 'Inject network latency, packet loss or disk latency'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and not __fish_seen_subcommand_from up down start stop restart upgrade scale run ls status diff env logs kill pause resume isolate fault heal" -f -a "heal" -d 'Clear network and disk faults'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l nodes -d 'Number of nodes, if no file is given [default: 3]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l name -d 'Cluster name, overriding the one in the file; same as --cluster' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l set -d 'Override a key of the file; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l etcd -d 'Address for the etcd v3 API (local nodes get consecutive ports, or free ones with port 0), or `off`; short for --set etcd=ADDRESS' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l program -d 'Command that runs your own program on each node, for `raftctl call`; short for --set program=COMMAND' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l witness -d 'Witness that lets one of two voters continue alone: a location outside both machines, such as a directory on a network share; short for --set witness=ADDRESS' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l restore -d 'Create the cluster from this raftctl backup, archive, `etcdctl snapshot save` file, or node directory' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l at -d 'Go back to this time, such as 14:02Z or 10m, or to the state after this revision (etcd:N for an etcd revision)' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l before -d 'Go back to the state before this time or revision, such as the entry that `log bisect` found' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l logs -d 'Directory of a node whose log continues the backup; repeatable' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l key-file -d 'File with the key of an encrypted archive' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l history -d 'Fork to read from an archive that copies of a cluster have written to; the error lists the ids' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l as-node -d 'Use the key and the credentials of the node in this directory; for the agent on a host' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l binary -d 'Binary for the hosts of a new cluster, if they cannot run this one; repeatable [default: this one]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -s d -l detach -d 'Return once the cluster is writable and all nodes are connected, and leave it running'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l all -d 'Start, detached, all clusters that were stopped by a crash or a reboot; clusters that a user stopped stay down'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l dry-run -d 'Show the plan without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l restart-nodes -d 'Restart nodes automatically when they crash'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l background -d 'Run as the supervisor of a detached cluster'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l adopt -d 'Accept this path for the cluster\'s file, after the file was moved; with --fresh, delete the cluster of another file'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l copy -d 'Restore a copy, which refuses the clients of the old cluster; for a test restore, or after a theft'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l external-ca -d 'Keep the CA key off the nodes; sign certificates with `cert sign`'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l purge -d 'Delete the data of nodes that are removed because the file no longer lists them'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l fresh -d 'Delete existing data first (asks for confirmation), and start empty even beside an archive'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from up" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l all -d 'Stop all local clusters'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l purge -d 'Also delete data, identities and logs (asks for confirmation)'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -l dry-run -d 'Show what would be stopped and deleted, and change nothing'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from down" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -l wait -d 'Wait for this state until --timeout, and exit with 5 if it is not reached [default: healthy]' -r -f -a "writable\t'The cluster accepts writes: there is a leader with disk space, and a majority keeps up with it'
healthy\t'Writable, all members are connected and caught up, joining voters have been promoted, and there are no errors'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from start" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from stop" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -l wait -d 'Wait for this state until --timeout, and exit with 5 if it is not reached [default: healthy]' -r -f -a "writable\t'The cluster accepts writes: there is a leader with disk space, and a majority keeps up with it'
healthy\t'Writable, all members are connected and caught up, joining voters have been promoted, and there are no errors'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -l rolling -d 'Restart one node at a time, the leader last, waiting until each has caught up; clients are not interrupted'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from restart" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l binary -d 'Binary to install; repeat it for hosts with different architectures [default: this one]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l backup -d 'File for the backup [default: a new one in the state directory]' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l rollback -d 'Return to the former binary, keeping all data'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l finish -d 'Make the upgrade final; it cannot be rolled back afterwards'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l dry-run -d 'Show the plan without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -l yes -d 'Skip the confirmation, which is needed if writes wait during a restart'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from upgrade" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -l purge -d 'Also delete the data of removed nodes'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -l dry-run -l plan -d 'Show the plan without changing anything'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -l yes -d 'Skip the confirmation'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from scale" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l nodes -d 'Number of nodes, if no file is given' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l set -d 'Override a key of the file; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l etcd -d 'Address for the etcd v3 API, on free ports, or `off` [default: 127.0.0.1:0]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l program -d 'Command that runs your own program on each node, for `raftctl call`' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l keep -d 'When to keep data and logs' -r -f -a "on-failure\t'If the command fails'
never\t''
always\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l story -d 'Record what happens in the cluster to this file, for `raftctl view`' -r -F
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -l force -d 'Overwrite the file given with --story'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from run" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from ls" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -l wait -d 'Wait for this state until --timeout, and exit with 5 if it is not reached' -r -f -a "writable\t'The cluster accepts writes: there is a leader with disk space, and a majority keeps up with it'
healthy\t'Writable, all members are connected and caught up, joining voters have been promoted, and there are no errors'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -l check -d 'Exit with 5 unless the cluster is healthy'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from status" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l set -d 'Override a key of the file; repeatable' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l etcd -d 'Short for --set etcd=ADDRESS' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l program -d 'Short for --set program=COMMAND' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l witness -d 'Short for --set witness=ADDRESS' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from diff" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from env" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l since -d 'Show only lines since this time or age, such as 10m' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l until -d 'Show only lines up to this time' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l level -d 'Minimum level: error, warn, info or debug' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -s n -l lines -d 'Show only the last N matching lines of all nodes together' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l tail -d 'Show only the last N matching lines of each node' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -s f -l follow -d 'Keep printing new lines until interrupted'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from logs" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -l signal -d 'Signal to send, with or without SIG' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from kill" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from pause" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from resume" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l from -d 'Cut only the links to this node, or to several as in n3,n4 [default: to all others]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l client -d 'Cut off this client from all nodes: the name in its certificate, or its etcd user' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l for -d 'Restore the links after this time [default: on `cluster heal`, or when an isolated node stops]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -l one-way -d 'Drop only what NODE sends; it still receives messages'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from isolate" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l late -l delay -d 'Latency to add to each message, at most 2s' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l jitter -d 'With --late: maximum random delay to add; messages stay in order' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l loss -d 'Percentage of packets to drop, such as 2%' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l slow-disk -l disk-delay -d 'Latency to add to each disk write, at most 2s' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l from -d 'Affect only the link to this node [default: the links to all other nodes]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l client -d 'The client for --lose-reply: the name in its certificate, or its etcd user' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l for -d 'Duration of the faults, at most 10m [default: 30s; with --lose-reply: until the write]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l campaign -d 'Make the nodes start an election now, as if their election timeout had expired'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l one-way -d 'Delay or drop only what NODE sends'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -l lose-reply -d 'Apply the next write of --client, and lose its reply'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from fault" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -l cluster -d 'Local cluster, context or cluster file to use [env: RAFTCTL_CLUSTER]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -l endpoint -d 'Node addresses, host:port, comma-separated; repeatable [env: RAFTCTL_ENDPOINT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -l identity -d 'Directory with the client certificate and key, for use with --endpoint [env: RAFTCTL_IDENTITY]' -r -f -a "(__fish_complete_directories)"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -s o -l output -d 'Output format; with json, streams are printed as JSON Lines [default: table] [env: RAFTCTL_OUTPUT]' -r -f -a "table\t'Human-readable text'
json\t'One JSON document, or JSON Lines for streams; each has a "schema" field'
yaml\t'The same fields as json'
csv\t'A table for spreadsheets; only for `scan` and `log show`'"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -l timeout -d 'Maximum time for one request or one wait, with a unit: 10s, 500ms [env: RAFTCTL_TIMEOUT]' -r
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -l color -d 'When to use colour [default: auto] [env: RAFTCTL_COLOR; NO_COLOR is respected]' -r -f -a "auto\t'Only on a terminal, and not if NO_COLOR is set'
always\t''
never\t''"
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -s q -l quiet -d 'Print only errors to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -s v -l verbose -d 'Print more details to stderr'
complete -c raftctl -n "__fish_raftctl_using_subcommand cluster; and __fish_seen_subcommand_from heal" -s h -l help -d 'Print help (see more with \'--help\')'
