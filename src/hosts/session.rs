//! The connection with the agent on one host.

use std::fs::File;
use std::io::{self, Write as _};
use std::net::IpAddr;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raftctl_diagnostic::{Code, Failure};
use serde::de::DeserializeOwned;

use super::binaries::{Binaries, LocalBinary, READ_ONLY_FIX, build_advice};
use super::protocol::{self, Answer, GREETING, HEARTBEAT_INTERVAL, Kind, Refusal, Request};
use crate::error::unreadable;
use crate::parallel;
use crate::ssh::{Ssh, check_binaries};
use crate::transport::AgentOutput;

/// Becomes root, describes the host, and reads the size of an agent. With 0 it starts the installed agent. Otherwise it
/// starts the bytes that follow, and deletes them afterwards. It has no `!`, backslash or line break, which some login
/// shells would change.
macro_rules! command {
    ($describe_agent:literal) => { concat!(
        r#"sh -c 'echo "raftctl-login $SSH_CONNECTION"; [ "$(id -u)" = 0 ] || exec sudo -n sh -c "$0"; exec sh -c "$0"' "#,
        r#"'umask 022; cd /; PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; "#,
        // Errors of the system are recognised by their English texts.
        r#"LANGUAGE=C; export PATH LANGUAGE; "#,
        check_binaries!(),
        r#"d=/usr/local/lib/raftctl; a=$d/agent-1; i=no; s=no; [ -x $a ] && i=yes; [ -d /run/systemd/system ] && s=yes; "#,
        // An agent before 0.6.0 counts as missing, so an upload replaces it.
        r#"case $($a --version 2>/dev/null </dev/null) in *" 0."[1-5].*) i=no;; esac; "#,
        $describe_agent,
        r#"echo "raftctl-host $i $s $(uname -sm)"; read -r n || exit; [ "$n" = 0 ] && exec $a host agent; "#,
        // A session that is ending may remove the empty directory between these two commands.
        r#"t() { mkdir -p $d && a=$(mktemp $d/.new.XXXXXX); }; t 2>/dev/null || t || exit; "#,
        r#"trap "rm -f $a; rmdir $d 2>/dev/null" EXIT; "#,
        r#"head -c "$n" >$a && [ $(wc -c <$a) = "$n" ] && chmod 755 $a && $a host agent'"#,
    ) };
}

const COMMAND: &str = command!("");

/// Also reports the SHA-256 of the installed agent, after a colon. Its path does not prove its content.
const COMMAND_WITH_HASH: &str = command!("[ $i = yes ] && h=$(sha256sum $a 2>/dev/null) && i=yes:${h%% *}; ");

/// What shells and loaders print about a binary for another system.
const CANNOT_RUN: &[&str] = &["GLIBC", "format error", "not found", "shared libraries", "Illegal instruction"];

/// What shells print if a mount option or a policy forbids a program.
const FORBIDDEN: &[&str] = &[": Permission denied", ": Operation not permitted"];

const FORBIDDEN_FIX: &str = "let root create and run programs in /usr/local/lib/raftctl and /usr/local/libexec/raftctl\n\
    `findmnt -T /usr/local/lib` shows whether the host mounts them with `noexec`; fapolicyd needs a rule for them";

/// Which agent a session uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Agent {
    /// The one on the host, if there is one.
    Installed,

    /// One from this machine, which replaces the installed one at the first change. If the installed one has the same
    /// content, it is used without an upload.
    New,
}

pub struct Session {
    /// The node and its destination, for messages: `n1 (ops@10.0.0.1)`.
    pub name: String,
    /// As `uname -sm` prints it.
    pub platform: String,
    /// The address at which the host was reached.
    pub address: Option<IpAddr>,
    /// The path of the running agent.
    pub agent: String,
    pub has_installed_agent: bool,
    output: Mutex<Box<dyn AgentOutput>>,
    input: Arc<Mutex<UnixStream>>,
}

/// Takes a piece of data from the agent.
pub type Sink<'a, E = Failure> = &'a mut dyn FnMut(Kind, &[u8]) -> Result<(), E>;

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Session {
    /// Logs in, and starts the agent. This changes nothing on the host.
    ///
    /// # Errors
    /// The host cannot be reached, has no systemd, or cannot run any of the binaries.
    pub fn open(name: &str, destination: &str, binaries: &Binaries, agent: Agent) -> Result<Session, Failure> {
        let command = if agent == Agent::New { COMMAND_WITH_HASH } else { COMMAND };
        let mut refusal = None;
        for attempt in 0.. {
            let (mut ssh, mut input) = Ssh::start_shared(destination, command)?;
            let login =
                ssh.line_after("raftctl-login").map_err(|_| ssh.failure(format!("cannot connect to {name}")))?;
            let host = ssh
                .line_after("raftctl-host")
                .map_err(|_| ssh.failure_of_sudo(format!("cannot work as root on {name}")))?;
            let mut words = host.splitn(3, ' ');
            let mut about_agent = words.next().unwrap_or_default().split(':');
            let installed = about_agent.next();
            let is_identical = about_agent.next().is_some_and(|sha256| binaries.is_own(sha256));
            let has_systemd = words.next() == Some("yes");
            let platform = words.next().unwrap_or_default().to_owned();
            if platform.is_empty() {
                return Err(ssh
                    .failure(format!("cannot run `uname` as root on {name}"))
                    .fix("if its sudoers file has `noexec`, remove that for this user"));
            }
            if !has_systemd {
                return Err(Failure::new(Code::HostUnsuitable, format!("{name} does not run systemd"))
                    .fix("use another machine, or start its node with your own service manager"));
            }
            let mut choices: Vec<Option<&LocalBinary>> = binaries.agents(&platform).into_iter().map(Some).collect();
            match (installed, agent) {
                (Some("yes"), Agent::Installed) => {
                    choices.insert(0, None);
                }
                _ if is_identical => choices.insert(0, None),
                (Some("yes"), _) => choices.push(None),
                _ => {}
            }
            let Some(choice) = choices.get(attempt) else {
                return Err(refusal.unwrap_or_else(|| binaries.none_fits(name, &platform)));
            };
            match upload(&mut input, *choice).and_then(|()| ssh.line_after(GREETING)) {
                Ok(agent) => {
                    let address = login.split(' ').nth(2).and_then(|address| address.parse().ok());
                    let session = Session::over(name, platform, Box::new(ssh), input)?;
                    return Ok(Session { address, agent, has_installed_agent: choice.is_none(), ..session });
                }
                Err(_) => refusal = Some(not_started(&ssh, name, &platform, *choice)),
            }
        }
        unreachable!("the choices end")
    }

    /// A session with an installed agent that has sent its greeting.
    pub fn over(
        name: &str,
        platform: String,
        output: Box<dyn AgentOutput>,
        input: UnixStream,
    ) -> Result<Session, Failure> {
        let input = Arc::new(Mutex::new(input));
        keep_alive(&input)?;
        Ok(Session {
            name: name.to_owned(),
            platform,
            address: None,
            agent: crate::tunnel::AGENT.to_owned(),
            has_installed_agent: false,
            output: Mutex::new(output),
            input,
        })
    }

    pub fn ask<T: DeserializeOwned>(&self, request: &Request) -> Result<T, Failure> {
        self.exchange(request, None, &mut |_, _| Ok(()))
    }

    /// Sends a request, with a file as its data, and passes the data of the answer to `sink`.
    ///
    /// # Errors
    /// The request has failed on the host, or the connection is lost.
    pub fn exchange<T: DeserializeOwned>(
        &self,
        request: &Request,
        data: Option<&Path>,
        sink: Sink<'_>,
    ) -> Result<T, Failure> {
        self.stream(request, data, sink)
    }

    /// `exchange` for a sink with its own type of errors.
    pub fn stream<T: DeserializeOwned, E: From<Failure>>(
        &self,
        request: &Request,
        data: Option<&Path>,
        sink: Sink<'_, E>,
    ) -> Result<T, E> {
        let open = |path: &Path| File::open(path).map_err(|error| unreadable(&path.to_string_lossy(), &error));
        let data = data.map(open).transpose()?;
        let mut output = locked(&self.output);
        let what = || format!("lost the connection with {}", self.name);
        let message = serde_json::to_vec(request).map_err(|error| {
            Failure::new(Code::HostUnsuitable, format!("cannot write to {}", self.name)).because(&error)
        })?;
        let send = |kind, bytes: &[u8]| protocol::write_frame(&mut *locked(&self.input), kind, bytes);
        let send_data =
            |file| protocol::in_pieces(file, |piece| send(Kind::Data, piece)).and_then(|()| send(Kind::Data, &[]));
        send(Kind::Message, &message)
            .and_then(|()| data.map_or(Ok(()), send_data))
            .map_err(|error| output.lost(what(), &error))?;
        loop {
            match output.read_frame().map_err(|error| output.lost(what(), &error))? {
                (Kind::Message, bytes) => {
                    let answer: Answer<T> = serde_json::from_slice(&bytes).map_err(|error| {
                        Failure::new(Code::HostUnsuitable, format!("cannot read the answer of {}", self.name))
                            .because(&error)
                    })?;
                    return answer.map_err(|refusal| self.failure(refusal).into());
                }
                (Kind::Heartbeat, _) => {}
                (kind, bytes) => sink(kind, &bytes)?,
            }
        }
    }

    fn failure(&self, refusal: Refusal) -> Failure {
        let mut failure = Failure::from(refusal);
        failure.what = format!("{}: {}", self.name, failure.what);
        failure.fix.get_or_insert_with(|| "fix the cause on that host, then run the same command again".into());
        failure
    }
}

/// Sends the agent that the script is to start; none is the installed one.
fn upload(input: &mut UnixStream, agent: Option<&LocalBinary>) -> io::Result<()> {
    let Some(agent) = agent else { return input.write_all(b"0\n") };
    let mut file = File::open(&agent.path)?;
    input.write_all(format!("{}\n", file.metadata()?.len()).as_bytes())?;
    protocol::in_pieces(&mut file, |piece| input.write_all(piece))
}

/// The error for an agent that has not answered. It is about SSH only if the host has given no other reason.
fn not_started(ssh: &Ssh, name: &str, platform: &str, agent: Option<&LocalBinary>) -> Failure {
    let shown = agent.map_or("its raftctl", |agent| &agent.shown);
    let (errors, error) = (ssh.errors(), ssh.failure(format!("cannot start {shown} on {name}")));
    let line_with = |signs: &[&str]| errors.lines().rfind(|line| signs.iter().any(|sign| line.contains(sign)));
    let unsuitable = |what: &str| Failure::new(Code::HostUnsuitable, format!("{name} cannot {what} {shown}"));
    if let Some(line) = line_with(&["Read-only file system"]) {
        return unsuitable("store").cause(line).fix(READ_ONLY_FIX);
    }
    if line_with(&["No space left on device"]).is_some() {
        return error.with_code(Code::HostUnsuitable);
    }
    if let Some(line) = line_with(CANNOT_RUN) {
        return unsuitable("run").cause(line).fix(build_advice(platform));
    }
    line_with(FORBIDDEN).map_or(error, |line| unsuitable("run").cause(line).fix(FORBIDDEN_FIX))
}

/// Sends heartbeats until the session is dropped.
fn keep_alive(input: &Arc<Mutex<UnixStream>>) -> Result<(), Failure> {
    let input = Arc::downgrade(input);
    let beat = move || protocol::write_frame(&mut *locked(&*input.upgrade()?), Kind::Heartbeat, &[]).ok();
    parallel::start(move || {
        while beat().is_some() {
            std::thread::sleep(HEARTBEAT_INTERVAL);
        }
    })
    .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_starts_the_agent_of_this_protocol_from_any_login_shell() {
        let (directory, name) = crate::tunnel::AGENT.rsplit_once('/').unwrap();
        assert!(COMMAND.contains(&format!("d={directory}; a=$d/{name};")));
        assert!(!COMMAND_WITH_HASH.contains(['!', '\\', '\n']));
    }
}
