//! The errors for the refusals of the planner.

use raftctl_cluster::host_record::incompatible;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::addresses::PORT_DEFAULT;
use raftctl_cluster::plan::finding::{Refusal, Sickness};
use raftctl_cluster::plan::readiness::PORT_MIN;
use raftctl_cluster::plan::releases::{Phase, former_binary, phase};
use raftctl_cluster::plan::site::{Node, Route, Site};
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{Advice, raftctl, same_command, shell};
use raftctl_diagnostic::{Code, Failure};
use raftctl_hosts::site::no_node;
use raftctl_storage::layout::superseded_file;

use super::{ETCD_ON_IPV6, Words, etcd_unreachable, listed, why_final};
use crate::local::clusters::findings::general_refusal;

/// A host cannot run its node.
fn unsuitable(what: String) -> Failure {
    Failure::new(Code::HostUnsuitable, what)
}

/// The hosts contradict the file, the context or each other.
fn conflict(what: String) -> Failure {
    Failure::new(Code::HostConflict, what)
}

fn no_upgrade(what: &str, cause: String) -> Failure {
    Failure::new(Code::UpgradeRefused, what.to_owned()).cause(cause)
}

fn no_recovery(what: String) -> Failure {
    Failure::new(Code::NotRecovered, what)
}

impl Words<'_> {
    // Long because it is the table of all refusals.
    pub fn refusal(&self, refusal: &Refusal) -> Failure {
        let (cluster, hosts) = (&self.hosts.cluster, self.hosts);
        let (up, upgrade) =
            (|| raftctl("cluster up").with_cluster_file(), |options| raftctl("cluster upgrade").with(options));
        match refusal {
            Refusal::WrongPlacement
            | Refusal::OutOfReach { .. }
            | Refusal::OtherFile { .. }
            | Refusal::NoVoterStays
            | Refusal::NoGoodState
            | Refusal::ClientsNeedUpgrade(_)
            | Refusal::NotSettling => general_refusal(cluster, refusal),
            Refusal::Unreachable(routes) => self.unreachable(routes),
            Refusal::SameMachine(route) => conflict(format!("{route} is the same machine as another host")).fix("give each node its own machine"),
            Refusal::CopiedNode(pair) => conflict(format!("{} and {} have the same node", pair[0], pair[1]))
                .cause("one is a copy of the other, and the cluster accepts only one of them")
                .fix(
                    "keep the one that has run last; on the other host, stop the service and rename the data directory\n\
                     to move a node, you only need to change its `host`, without copying anything",
                ),
            Refusal::BeingReplaced(route) => conflict(format!("the replacement of {route} is not finished")).fix(("finish it first: ", up())),
            Refusal::TwoClusters => self.two_clusters(),
            Refusal::OtherCluster { found, known } => conflict(format!("the hosts have another cluster than the context {cluster}"))
                .cause(format!("they have the one with ID {found}, and the context is for {known}"))
                .fix((
                    "if a host has a node of an obsolete cluster, leave it out of the file for this command, and add it again \
                     afterwards\nif theirs is the newer cluster: ",
                    raftctl("context rm").with(cluster),
                    ", then ",
raftctl("cluster status").with("FILE"),
                )),
            Refusal::UnknownNode(name) => {
                let names: Vec<&str> = hosts.sites.iter().map(|site| site.route.node.as_str()).collect();
                Failure::new(Code::UnknownNode, format!("cluster `{cluster}` has no node `{name}`"))
                    .cause(format!("the nodes are: {}", names.join(" ")))
                    .fix("use one of these names")
            }
            Refusal::NoNode(route) => hosts.at(route).map_or_else(|| self.fleet.failure(route), no_node),
            Refusal::NoCluster => conflict(format!("no host has a node of {cluster}")).fix(up()),
            Refusal::NoLeader(_) => self.start_failure.clone().or(self.leader_failure.clone()).unwrap_or_else(|| {
                Failure::new(Code::NoEffect, format!("no node of {cluster} runs")).fix(raftctl("cluster start"))
            }),
            Refusal::NoLongerMember(route) => conflict(self.no_longer_member(route)).fix((
                "if another machine has taken its place, make that its `host` in the file\n\
                 otherwise delete its line, or keep it for a new node there\nthen: ",
                up(),
            )),
            Refusal::NotRunning(Route { node, .. }) => self.start_failure.clone().unwrap_or_else(|| {
                Failure::new(Code::ServiceFailed, format!("{node} has started, and has ended again")).fix((
                    raftctl("cluster logs").with(node),
                    " shows why; if its files are damaged or outdated: ",
                    raftctl("explain").with(Code::ServiceFailed),
                ))
            }),
            Refusal::Moved => {
                let known: Vec<&str> = hosts.sites.iter().map(|site| site.route.destination.as_str()).collect();
                conflict(format!("{cluster} has no member on {}, so nothing was stopped", known.join(", ")))
                    .cause("another user may have moved it to other hosts")
                    .fix(("to learn those from its present file: ", raftctl("cluster status").with("FILE")))
            }
            Refusal::ClusterLost(trace) => self.cluster_lost(trace.as_ref()),
            Refusal::BackupForExisting => {
                let what = format!("{cluster} already exists, and a backup can only be restored to a new cluster");
                Failure::new(Code::ClusterExists, what).fix((
                    "to restore keys in it: ",
                    raftctl("restore").with("--help"),
                    "\nfor a test restore or a second cluster, use a file with another name and other ports\n",
                    format!("with --fresh, the backup replaces all data of {cluster}"),
                ))
            }
            Refusal::UnlistedDirectories(nodes) => {
                let lines: String = nodes.iter().map(|(node, path)| format!("add `data_dir: {}` to {node}\n", path.display())).collect();
                conflict("the file does not say where each node has its data".to_owned())
                    .cause("nothing was deleted")
                    .fix(format!("{lines}then run the same command again"))
            }
            Refusal::Renamed(route) => {
                let name = self.node(route).map_or("", |node| &node.name);
                conflict(format!("{} has the member {name}, but the file calls it {}", route.destination, route.node))
                    .cause("a node cannot be renamed, and a host can have only one")
                    .fix((format!("correct the file; for a new node there, first apply a file without {name}: "), up()))
            }
            Refusal::DirectoryMoved(route @ Route { node, .. }) => {
                conflict(format!("{node} has its data in {}, not in its `data_dir`", self.directory(route)))
                    .cause("the directory of a node is not moved")
                    .fix(format!(
                        "correct the file; or apply it without {node}, and then with it; another node must have the \
                         data meanwhile"
                    ))
            }
            Refusal::Overridden(node) => conflict(format!("{node} has restarted with other settings than those in the file"))
                .cause("its service probably sets RAFTCTL_NODE_ variables, which override them")
                .fix("remove those from the service (`systemctl cat` shows them), then run the same command again"),

            Refusal::NoAddress(route) => unsuitable(format!("cannot tell the address of {route}"))
                .cause("SSH reaches it through a tunnel or on loopback")
                .fix(format!("set `listen: ADDRESS:{PORT_DEFAULT}` for this node, with an address that the others can reach")),
            Refusal::MixedFamilies(pair) => {
                let [(first, ipv4), (second, ipv6)] = &**pair;
                let own = hosts.at(second).into_iter().flat_map(|site| &site.host.addresses);
                let own = own.filter(|ip| ip.is_ipv4() && !ip.is_loopback());
                let choices: String = own.map(|ip| format!("\n{} can have `listen: {ip}:{}`", second.node, ipv6.port())).collect();
                unsuitable(format!("{first} would use IPv4, and {second} IPv6"))
                    .cause(format!("{ipv4} cannot reach {ipv6}; by default, a node has the address at which SSH reaches its host"))
                    .fix(format!("give all nodes addresses of one family with `listen`{choices}"))
            }
            Refusal::EtcdUnreachable(route) => unsuitable(etcd_unreachable(route)).fix(ETCD_ON_IPV6),
            Refusal::SameAddress(pair, address) => unsuitable(format!("{} and {} would both have the address {address}", pair[0], pair[1]))
                .fix("give each node its own machine, and `listen` or `advertise` with an address of that"),
            Refusal::LowPort(route, address) => unsuitable(format!("{route}: cannot use {address}"))
                .cause("its node runs without privileges")
                .fix(format!("choose a port from {PORT_MIN} on")),
            Refusal::Clocks(pair, seconds) => {
                let [ahead, behind] = pair.each_ref().map(|route| route.as_ref().map_or_else(|| "this machine".to_owned(), Route::to_string));
                unsuitable(format!("the clock of {ahead} is {seconds} s ahead of that of {behind}"))
                    .cause("they would reject each other's certificates")
                    .fix("correct the clock that is wrong; `timedatectl` shows it")
            }

            Refusal::NoBinary(route) => {
                let platform = hosts.at(route).map_or("", |site| &site.host.platform);
                self.fleet.binaries.none_fits(&route.to_string(), platform)
            }
            Refusal::OtherVersion(route) => {
                let cause = format!("the members have another version, or their upgrade is open: {}", self.who_runs_what());
                no_upgrade(&format!("{route} is on another platform, and would run {}", self.offer(route)), cause)
                    .fix("finish an open upgrade, and use --binary FILE with the version of the members")
            }
            Refusal::FileOfOtherHosts(route) => conflict(format!("no host in the file has a node of {cluster}"))
                .cause(format!("it runs on other hosts, such as {}", route.destination))
                .fix("name the file of that cluster, or leave out the file or --cluster"),
            Refusal::MemberWithoutHost(name) => self.mismatch(format!("no host has the member {name}")),
            Refusal::NodeWithoutMembership(route) => self.mismatch(format!("{route} has a node that is no member")),
            Refusal::OtherUpgradeOpen(route) => {
                let cause = format!("{route} was upgraded to {}, not to {}", self.binary(route), self.offer(route));
                let (failure, finish) = (no_upgrade("another upgrade is open", cause), "complete it with its own binary, then --finish");
                match phase(hosts) {
                    Phase::Final(_) => failure.fix(finish),
                    _ => failure.fix((upgrade("--rollback"), format!("; or {finish}"))),
                }
            }
            Refusal::Incompatible(version) => incompatible(version),
            Refusal::TooOld { binary, in_force } => {
                let cause = format!("it understands entry version {}, and the log has {in_force}", binary.understands());
                no_upgrade(&format!("{binary} is too old for {cluster}"), cause).fix((
                    "to downgrade, stop the clients, save a new backup, and restore it: ",
                    up().with("--fresh --restore BACKUP --binary OLD"),
                ))
            }
            Refusal::Unhealthy(sickness) => {
                let (cause, fix) = match sickness {
                    Sickness::Silent(name) => (format!("{name} does not answer"), raftctl("cluster start").with(name)),
                    Sickness::DiskFull(message) => (message.clone(), raftctl("status")),
                    Sickness::NotWritable => ("it is not writable".to_owned(), raftctl("status")),
                };
                no_upgrade(&format!("{cluster} is not healthy, so nothing was changed"), cause).fix(fix)
            }
            Refusal::WrongBinary(route) => Failure::new(Code::UpgradeFailed, format!("{route} does not run {}", self.binary(route)))
                .cause("it has ended, or another file of its service sets `ExecStart=`")
                .fix("check `systemctl cat` for the service on that host, then run the same command again"),
            Refusal::UpgradeIncomplete(route) if !hosts.at(route).is_some_and(Site::is_running) => {
                no_upgrade("the upgrade cannot be finished", format!("{route} is stopped")).fix(raftctl("cluster start").with(&route.node))
            }
            Refusal::UpgradeIncomplete(route) => {
                let binary = if former_binary(hosts).is_some() { "the new binary" } else { "the binary of its service" };
                no_upgrade("the upgrade is incomplete", format!("{route} does not run {binary}"))
                    .fix("run the same command without --finish, or with --rollback")
            }
            Refusal::NoUpgrade => no_upgrade("no upgrade is open", self.who_runs_what()).fix((
                "if these are the binaries that you want, all is done; for another one that understands the log: ",
                upgrade("--binary FILE"),
                "\nonce the log has a newer format: ",
                raftctl("explain").with(Code::UpgradeRefused),
            )),
            Refusal::NoWayBack(why) => no_upgrade("the upgrade cannot be rolled back", why_final(why)).fix(upgrade("--finish")),
            Refusal::LeftOut(names) => {
                Failure::new(Code::UpgradeFailed, format!("the rollback leaves out {}, which may run the new binary", names.join(" ")))
                    .cause("no host that answers has that node")
                    .fix(("once its host is in the file and answers, run the same command again; if it is gone or wiped: ", up()))
            }

            Refusal::HasMajority => no_recovery(format!("{cluster} has a leader, so it needs no recovery"))
                .fix(("this replaces lost nodes, and loses no write: ", up())),
            Refusal::MajoritySurvives(names) => no_recovery(format!("a majority of {cluster} has survived, so it needs no recovery"))
                .cause(format!("these voters are intact: {}", names.join(" ")))
                .fix((
                    "if they run, check the network between them\nthis starts them, and replaces lost nodes: ",up(),
                )),
            Refusal::AlreadyRecovered { route, directory, note } => {
                no_recovery(format!("an earlier recovery has already replaced this {cluster}"))
                    .cause(format!("{route} says: {note}"))
                    .fix((
                        "get the file that lists those nodes, then: ",
                        raftctl("cluster status").with("FILE"),
                        format!(
                            "\nonly if that cluster is lost too, and has no backup: delete {} on {}, and run the same command again",
                            quoted_path(&superseded_file(directory)),
                            route.destination
                        ),
                    ))
            }
            Refusal::OldClusterIsNewer { route, directory } => {
                let entries = hosts.remains.log_in(route, directory).map(|log| self.later_entries(log)).unwrap_or_default();
                no_recovery(format!("the old node on {} has returned with later writes than the recovered data", route.destination))
                    .cause(format!("{entries}\nnothing was changed, and the old cluster may still accept writes"))
                    .fix((
                        "this stops the old nodes, saves their data in a file on this machine, and completes the new cluster: ",
                        up(),
                        "\nto continue with the data of the old nodes, then restore that file: ",
                        up().with("--fresh --restore SAVED"),
                    ))
            }
            Refusal::NotLost(route) => {
                let error = self.fleet.failure(route);
                no_recovery(format!("{route} is up, so its node may still work, or have the newest data"))
                    .cause(error.cause.as_ref().unwrap_or(&error.what))
                    .fix(error.fix.clone().unwrap_or_default()).or_try("to give that host up, power it off, or take it out of the file")
            }
            Refusal::NoSurvivor => {
                let empty = hosts.sites.iter().filter(|site| site.node().is_none());
                let empty = empty.map(|site| format!("{}: {}", site.route, site.why_empty()));
                let unread = hosts.remains.unreadable.iter().map(|(route, cause)| format!("{route}: {cause}"));
                no_recovery(format!("no host has data of {cluster} to recover from"))
                    .cause(empty.chain(unread).collect::<Vec<_>>().join("\n"))
                    .fix((
                        "list a survivor's host in the file, and mount its disk\n\
                         to leave all old hosts, first let this find them: ",
                        raftctl("cluster status").with("OLD_FILE"),
                        "\nwithout a survivor, use a backup: ",
                        up().with("--fresh --restore BACKUP"),
                    ))
            }
        }
    }

    fn unreachable(&self, routes: &[Route]) -> Failure {
        let mut error = self.fleet.failure(&routes[0]);
        if routes.len() > 1 {
            error = error.also(&format!("these hosts failed, too: {}", listed(&routes[1..])));
        }
        match self.goal.filter(|_| error.code == Code::HostUnreachable) {
            Some(Goal::Purged) => error.or_try((
                "if hosts are gone for good, take them out of the file; this deletes all data on the others: ",
                raftctl("cluster up").with_cluster_file().with("--fresh"),
                ", then the same command again",
            )),
            Some(Goal::Stopped(names)) if names.is_empty() => error.or_try("or name the nodes to stop"),
            Some(Goal::Recovered(_)) => {
                error.or_try("if that host is gone for good, give its node another `host` in the file")
            }
            Some(Goal::File(_)) if self.hosts.cluster_id().is_some() => error.or_try((
                "if that host is gone for good, take it out of the file, and apply that\n\
                 to look at the cluster without changing it: ",
                shell("raftctl cluster status FILE"),
                "\n\
                 if a majority of the hosts is gone for good: ",
                raftctl("recover").with_cluster_file(),
            )),
            Some(Goal::File(_) | Goal::Upgraded | Goal::RolledBack { .. } | Goal::Finished) => {
                error.or_try("if that host is gone for good, take it out of the file, and apply that")
            }
            _ => error,
        }
    }

    fn two_clusters(&self) -> Failure {
        let describe = |(site, node): (&Site, &Node)| {
            let made = node.ca_made_s.and_then(|made_s| jiff::Timestamp::from_second(made_s).ok());
            let made = made.map(|time| format!(", whose CA is valid from {time}")).unwrap_or_default();
            format!("{} has the one with ID {}{made}\n", site.route, node.cluster_id)
        };
        let all: String = self.hosts.nodes().map(describe).collect();
        conflict(format!("the hosts have two clusters called {}", self.hosts.cluster))
            .cause(format!("{all}each accepts writes while a majority of its nodes runs"))
            .fix(
                "find out which one the clients use: a restore makes a new ID and CA, and your context may be older\n\
                 then list only its hosts; or stop the obsolete nodes with `systemctl stop` on their hosts, and rename \
                 their data directories",
            )
    }

    fn cluster_lost(&self, trace: Option<&Route>) -> Failure {
        let (cause, check) = match trace {
            Some(route) => (format!("{route}: {}", self.why_empty(route)), "and their disks"),
            None => ("this machine has a context for it".to_owned(), "or choose another name"),
        };
        let store = if let Some(Goal::File(goal)) = self.goal { goal.description.spec.backup().to } else { None };
        let has_backup = matches!(self.goal, Some(Goal::File(goal)) if goal.backup.is_some());
        let replace: Advice = match store.filter(|_| !has_backup) {
            Some(store) => {
                let restore = same_command().with_flag("--fresh").with("--restore", store);
                ("to give it up and restore its archive: ", restore).into()
            }
            None if has_backup => {
                ("to give it up and restore the backup: ", same_command().with_flag("--fresh")).into()
            }
            None => (
                "to give it up and create a new one, add --fresh, and --restore BACKUP if you have one",
                same_command().with_flag("--fresh").implied(),
            )
                .into(),
        };
        let fix = (format!("check the hosts in the file, {check}\n"), replace);
        let failure =
            conflict(format!("no host has a node of {}, but it has existed", self.hosts.cluster)).cause(cause).fix(fix);
        let Some(site) = self.hosts.sites.iter().find(|site| site.any_node().is_some()) else { return failure };
        let host = &site.route.destination;
        let directory = quoted_path(&site.data_dir(&self.hosts.cluster));
        failure.or_try((
            format!("--fresh also deletes the data of the former member in {directory} on {host}"),
            "; to continue with that data: ",
            raftctl("recover").with_cluster_file(),
        ))
    }

    fn mismatch(&self, cause: String) -> Failure {
        conflict(format!("the hosts do not match the members of {}", self.hosts.cluster)).cause(cause).fix((
            "apply a file that lists the host of each member; it also replaces a wiped one: ",
            raftctl("cluster up").with_cluster_file(),
        ))
    }
}
