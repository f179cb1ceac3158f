//! The sessions with all hosts of a cluster. The planner's `survey` chooses the hosts, and this visits them.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use raftctl_cluster::damage::fatal_entry_failure;
use raftctl_cluster::host_record::{Binary, HostRecord};
use raftctl_cluster::inventory::Placement;
use raftctl_cluster::plan::damaged::DamagedNode;
use raftctl_cluster::plan::observed::Observed;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::plan::site::{Offer, Route, Site, SiteState};
use raftctl_cluster::plan::survey::{Known, survey};
use raftctl_cluster::plan::witness::{NamedWitness, WitnessContents};
use raftctl_diagnostic::{Circumstance, Code, Failure};
use raftctl_storage::layout::BackupConfig;

use crate::binaries::Binaries;
use crate::parallel::at_once;
use crate::protocol::{DISK_FIX, Examined, HostState, Locked, Request, SILENCE_MAX};
use crate::session::{Agent, Session};
use crate::site::{classify, no_node};
use crate::transport::Transport;

/// Default time to wait for the lock of a host. A lost session gives it up after `SILENCE_MAX`.
pub const LOCK_TIMEOUT: Duration = SILENCE_MAX.saturating_add(Duration::from_secs(15));

/// Pause between two requests for the lock.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub struct Machine {
    pub site: Site,
    pub session: Session,
    /// The agent's whole report, with details that only messages need.
    pub state: HostState,
    pub(crate) staged: Option<Binary>,
    /// The backup settings of a node that was created since the last report.
    pub(crate) created_backup: Option<BackupConfig>,
}

pub struct Fleet {
    /// The last observation.
    pub hosts: Observed,
    pub binaries: Binaries,
    /// See `Known::seeks_survivors`.
    pub seeks_survivors: bool,
    /// Whether the command applies or compares a cluster file with a continuous backup.
    pub has_archive: bool,
    transport: Box<dyn Transport>,
    agent: Agent,
    /// None for a command that changes nothing.
    locking: Option<Locking>,
    lock_id: u64,
    pub(crate) visited: Vec<Machine>,
    /// The hosts that could not be reached, or examined, by their destinations. Only `retry_failed` forgets them.
    failures: Vec<(String, Failure)>,
}

/// How a command takes the locks of the hosts.
pub struct Locking {
    /// The time to wait for the lock of each host.
    pub timeout: Duration,
    /// The description of this command for those that wait for it.
    pub holder: String,
}

/// What happens on a host while a command works.
pub enum Notice<'a> {
    /// The text describes the command that has the lock.
    WaitingForLock(&'a Route, &'a str),
    /// Another user runs a node with the same cluster name.
    Ignored(&'a Route, &'a Path),
    /// The host has the data of a former node, and no plan will change it.
    LeftAlone(&'a Route),
    /// An entry has crashed a node, which its service may have started again.
    Crashed(&'a Failure),
    Staged(&'a Route),
    Started(&'a Route),
    Restarted(&'a Route),
    /// The node has stopped. These units may start it again.
    Stopped(&'a Route, &'a [String]),
    Disabled(&'a Route),
    Retired {
        machine: &'a Machine,
        purge: bool,
    },
    /// A step has failed without which the plan can continue.
    Skipped(&'a Failure),
}

pub type Notify<'a> = &'a dyn Fn(Notice<'_>);

impl Machine {
    /// The record of its node.
    ///
    /// # Errors
    /// It has no node.
    pub fn record(&self) -> Result<&HostRecord, Failure> {
        self.site.node().and(self.site.record.as_ref()).ok_or_else(|| no_node(&self.site))
    }

    fn damaged_node(&self) -> Option<DamagedNode> {
        let (node, cause) = self.site.node().zip(self.state.damaged_data.clone())?;
        Some(DamagedNode { id: node.id, name: node.name.clone(), cause, is_running: false })
    }

    fn look(&mut self, cluster: &str) -> Result<(), Failure> {
        self.created_backup = None;
        let (now_s, data_dir) = (jiff::Timestamp::now().as_second(), self.site.route.data_dir.clone());
        let state: HostState = self.session.ask(&Request::Look { cluster: cluster.to_owned(), data_dir })?;
        // The search waits for each lost machine, so a command makes it only at its first look.
        let sought = state.record.as_ref().map(|record| record.files.old_nodes.clone()).unwrap_or_default();
        let returned = match self.site.answers() || sought.is_empty() {
            true => std::mem::take(&mut self.site.host.returned),
            false => self.session.ask(&Request::FindOldNodes(sought))?,
        };
        self.site = classify(self.site.route.clone(), &self.session, &state, now_s);
        self.site.host.returned = returned;
        self.state = state;
        Ok(())
    }

    fn examine(&self, directory: &Path) -> Result<Log, Failure> {
        let examined: Examined = self.session.ask(&Request::Examine { data_dir: directory.to_path_buf() })?;
        let log = examined.into_log(&self.site.route, directory);
        let is_set_aside = self.state.set_aside.iter().any(|path| path == directory);
        Ok(Log {
            record: self.state.record.clone(),
            can_vote: log.can_vote && self.state.read_only.is_none(),
            is_running: !is_set_aside && self.site.has_process(),
            is_retired: is_set_aside || self.state.node.as_ref().is_some_and(|node| node.is_removed),
            ..log
        })
    }

    /// The directory of its node, even if that is a former or a replaced one.
    fn node_directory(&self) -> Option<&PathBuf> {
        self.state.node.as_ref().and(self.state.record.as_ref()).map(|record| &record.data_dir)
    }

    /// The answer to a request about a witness. An error completes the sentence "the witness …".
    fn ask_witness<T: serde::de::DeserializeOwned>(&self, request: &Request) -> Result<T, String> {
        let answer: Result<T, String> =
            self.session.ask(request).map_err(|error| format!("could not be asked: {error}"))?;
        answer.map_err(|cause| format!("{cause}, on {}", self.site.route))
    }
}

/// The directories that a purge deletes on a host.
pub fn purged_directories(Machine { site, state, .. }: &Machine) -> impl Iterator<Item = &PathBuf> {
    let has_data = !matches!(site.state, SiteState::Empty | SiteState::DiskMissing(_));
    site.record.iter().filter(move |_| has_data).map(|record| &record.data_dir).chain(&state.set_aside)
}

impl Fleet {
    pub fn new(
        cluster: &str,
        transport: Box<dyn Transport>,
        binaries: Binaries,
        agent: Agent,
        locking: Option<Locking>,
    ) -> Fleet {
        let (hosts, lock_id) = (Observed::new(cluster, Placement::Hosts), rand::random());
        Fleet {
            hosts,
            binaries,
            seeks_survivors: false,
            has_archive: false,
            transport,
            agent,
            locking,
            lock_id,
            visited: Vec::new(),
            failures: Vec::new(),
        }
    }

    /// Asks all hosts what they have now.
    ///
    /// # Errors
    /// Another command works on a host. One that does not answer is no error: its site is unreachable.
    pub fn survey(&mut self, known: &Known, notify: Notify<'_>) -> Result<(), Failure> {
        let mut result = Ok(());
        self.hosts = survey(known, &mut |routes| {
            if result.is_ok() {
                result = self.visit(routes, notify);
            }
            routes.iter().map(|route| self.site(route)).collect()
        });
        for machine in &mut self.visited {
            machine.site = self.hosts.at(&machine.site.route).unwrap_or(&machine.site).clone();
        }
        self.hosts.damaged =
            self.hosts.sites.iter().filter_map(|site| self.at(&site.route).ok()?.damaged_node()).collect();
        // The agent that another cluster has installed may give a new node the user of that cluster.
        let may_share_user = |machine @ Machine { site, state, .. }: &Machine| {
            let may_get_node = site.route.is_listed && (site.node().is_none() || machine.damaged_node().is_some());
            self.locking.is_some() && may_get_node && !state.separates_users
        };
        // The agent of 0.6.0 cannot tell whether the secrets on this machine differ from the copies of its node.
        let hides_secrets = |Machine { state, .. }: &Machine| {
            self.has_archive
                && state.node.as_ref().is_some_and(|node| node.config.backup.to.is_some() && node.secrets.is_none())
        };
        let needs_newer_agent = |machine: &Machine| {
            machine.session.has_installed_agent && (may_share_user(machine) || hides_secrets(machine))
        };
        if result.is_ok() && self.agent == Agent::Installed && self.visited.iter().any(needs_newer_agent) {
            self.agent = Agent::New;
            self.visited.retain(|machine| !needs_newer_agent(machine));
            // The ending agents still hold their locks, which must not pass for those of the new sessions.
            self.lock_id = rand::random();
            return self.survey(known, notify);
        }
        result
    }

    /// The error about a node that an entry or a lack of memory has ended, if the last observation has found one.
    pub fn crash(&self) -> Option<Failure> {
        let states =
            || self.hosts.nodes().filter_map(|(site, _)| Some((&site.route, &self.at(&site.route).ok()?.state)));
        let by_entry = states()
            .find_map(|(route, state)| Some(fatal_entry_failure(&route.to_string(), state.fatal_entry.as_ref()?)));
        by_entry.or_else(|| {
            let (route, need) = states().find_map(|(route, state)| Some((route, state.memory_need?)))?;
            let failure = Failure::new(Code::MemoryShort, format!("{route} {}; {}", need.cause(), need.advice()));
            Some(failure.fix("raise the limit, or move the node to a larger machine, and repeat the command"))
        })
    }

    fn site(&self, route: &Route) -> Site {
        self.at(route).map(|machine| machine.site.clone()).unwrap_or_else(|error| {
            let mut site = Site::unreachable(route.clone());
            site.host.is_up_but_unusable =
                error.circumstance == Some(Circumstance::HostIsUp) || error.code != Code::HostUnreachable;
            site
        })
    }

    /// Lets the next survey try the hosts that have failed.
    pub fn retry_failed(&mut self) {
        self.failures.clear();
    }

    pub(crate) fn visit(&mut self, routes: &[Route], notify: Notify<'_>) -> Result<(), Failure> {
        let has_failed = |route: &Route| self.failures.iter().any(|(destination, _)| *destination == route.destination);
        let new: Vec<&Route> = routes.iter().filter(|route| self.at(route).is_err() && !has_failed(route)).collect();
        let open = |route: &&Route| self.transport.open(route, &self.binaries, self.agent);
        for (route, opened) in new.iter().zip(at_once(&new, open)?) {
            match opened {
                Ok(session) => {
                    self.lock(route, &session, notify)?;
                    let site = Site::unreachable((*route).clone());
                    self.visited.push(Machine {
                        site,
                        session,
                        state: HostState::default(),
                        staged: None,
                        created_backup: None,
                    });
                }
                Err(error) => self.failures.push((route.destination.clone(), error)),
            }
        }
        let cluster = &self.hosts.cluster;
        let look = |machine: &mut Machine| {
            let route = routes.iter().find(|route| route.destination == machine.site.route.destination)?;
            machine.site.route = route.clone();
            machine.look(cluster).err().map(|error| (route.destination.clone(), error))
        };
        // A host whose disk fails must not hold up the others, or its own replacement.
        self.failures.extend(at_once(&mut self.visited, look)?.into_iter().flatten());
        self.visited
            .retain(|machine| self.failures.iter().all(|(failed, _)| *failed != machine.site.route.destination));
        for Machine { site, state, .. } in new.iter().filter_map(|route| self.at(route).ok()) {
            state.ignored.iter().for_each(|directory| notify(Notice::Ignored(&site.route, directory)));
        }
        Ok(())
    }

    fn lock(&self, route: &Route, session: &Session, notify: Notify<'_>) -> Result<(), Failure> {
        let Some(Locking { timeout, holder }) = &self.locking else { return Ok(()) };
        let request = Request::Lock { session: self.lock_id, holder: holder.clone() };
        let other = || {
            let described = session.ask::<String>(&Request::LockHolder).ok().filter(|other| !other.is_empty());
            described.unwrap_or_else(|| "another command".to_owned())
        };
        let (began, mut is_noted) = (Instant::now(), false);
        while session.ask::<Locked>(&request)? == Locked::ByOther {
            if began.elapsed() >= *timeout {
                let what = format!("{} is working on {route}", other());
                return Err(Failure::new(Code::HostLocked, what).fix("try again when it has ended"));
            }
            if !std::mem::replace(&mut is_noted, true) {
                notify(Notice::WaitingForLock(route, &other()));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Adds to each site the binary that this command would install there.
    ///
    /// # Errors
    /// That binary cannot be read.
    pub fn add_offers(&mut self) -> Result<(), Failure> {
        for site in &mut self.hosts.sites {
            let Ok(local) = self.binaries.for_node("", &site.host.platform) else { continue };
            let machine = self.visited.iter().find(|machine| machine.site.route == site.route);
            let staged = machine.and_then(|machine| machine.staged.clone());
            site.host.offer = Some(Offer { hash: local.hash()?, shown: local.shown.clone(), staged });
        }
        Ok(())
    }

    /// Adds the extent of each log on the hosts, also of those that were set aside.
    ///
    /// # Errors
    /// The system provides no thread.
    pub fn add_logs(&mut self) -> Result<(), Failure> {
        self.add_logs_in(|machine| {
            machine.node_directory().or(machine.site.missing()).into_iter().chain(&machine.state.set_aside).collect()
        })
    }

    /// As `add_logs`, for the nodes of replaced clusters.
    pub fn add_old_logs(&mut self) -> Result<(), Failure> {
        self.add_logs_in(|machine| {
            let is_replaced = matches!(machine.site.state, SiteState::Replaced(_));
            machine.node_directory().filter(|_| is_replaced).into_iter().collect()
        })
    }

    fn add_logs_in(&mut self, directories: fn(&Machine) -> Vec<&PathBuf>) -> Result<(), Failure> {
        let examine = |machine: &Machine| {
            let unread = |error: Failure| (machine.site.route.clone(), error.cause.unwrap_or(error.what));
            let logs = directories(machine).into_iter().map(|directory| machine.examine(directory).map_err(unread));
            logs.collect::<Vec<_>>()
        };
        // A read-only host may count as unreachable, but its log can be read.
        let machines = self.hosts.sites.iter().filter_map(|site| self.at(&site.route).ok());
        for result in at_once(machines, examine)?.into_iter().flatten() {
            match result {
                Ok(log) => self.hosts.remains.logs.push(log),
                Err(unread) => self.hosts.remains.unreadable.push(unread),
            }
        }
        Ok(())
    }

    /// Reads a witness from all hosts at once. Prefers those with a node, whose users are known to have access.
    pub fn read_witness(&self, witness: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        let mut machines: Vec<&Machine> = self.machines().collect();
        machines.sort_by_key(|machine| machine.node_directory().is_none());
        let read = |machine: &Machine| {
            let request =
                Request::ReadWitness { data_dir: machine.node_directory().cloned(), witness: witness.clone() };
            machine.ask_witness(&request).map(|contents| (machine.site.route.clone(), contents))
        };
        let answers = at_once(machines, read).map_err(|error| format!("could not be asked: {error}"))?;
        let best = answers.into_iter().min_by_key(Result::is_err);
        best.unwrap_or_else(|| Err("could not be asked: no host answers".to_owned()))
    }

    pub fn close_witness(&self, route: &Route, witness: &NamedWitness) -> Result<(), String> {
        let machine = self.at(route).map_err(|error| format!("could not be asked: {error}"))?;
        machine.ask_witness(&Request::CloseWitness {
            data_dir: machine.node_directory().cloned(),
            witness: witness.clone(),
        })
    }

    /// The hosts of the cluster that answer.
    pub fn machines(&self) -> impl Iterator<Item = &Machine> + Clone {
        self.hosts.answering().filter_map(|site| self.at(&site.route).ok())
    }

    /// Gives up the fleet for its sessions.
    pub fn into_machines(self) -> Vec<Machine> {
        self.visited
    }

    /// # Errors
    /// That host has not answered.
    pub fn at(&self, route: &Route) -> Result<&Machine, Failure> {
        let found = self.visited.iter().find(|machine| machine.site.route.destination == route.destination);
        found.ok_or_else(|| self.failure(route))
    }

    /// Why a host cannot be used.
    pub fn failure(&self, route: &Route) -> Failure {
        let failure = self.failures.iter().find(|(destination, _)| *destination == route.destination);
        match (failure, self.hosts.at(route).and_then(|site| site.host.read_only.as_ref())) {
            (Some((_, error)), _) => error.clone(),
            (None, Some(path)) => {
                Failure::new(Code::HostUnsuitable, format!("{route}: {} is read-only", path.display())).fix(DISK_FIX)
            }
            (None, None) => Failure::new(Code::HostUnreachable, format!("there is no connection with {route}")),
        }
    }
}
