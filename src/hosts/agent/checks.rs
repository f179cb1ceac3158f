//! Checks whether this host can run a node, without changing it.

use std::collections::BTreeSet;
use std::io;
use std::net::{SocketAddr, TcpListener, ToSocketAddrs as _, UdpSocket};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use raftctl_cluster::host_record::{DATA_HOME, HostRecord};
use raftctl_cluster::place::{self, NODE_FILE};
use raftctl_cluster::plan::readiness::Demand;
use raftctl_cluster::spec::is_same_port;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout;

use super::owner::User;
use super::paths::resolved;
use super::systemd::{self, UNITS};
use super::users::Users;
use super::wire::{failed, failed_at};
use super::{records, trust};
use crate::protocol::DAMAGE_FIX;
use crate::tunnel::any_port_for;
use crate::unit::is_temporary;
use crate::{block_on, new_witness};

/// Length of a probe: the smallest first packet that a QUIC server answers.
const PROBE_BYTES: usize = 1_200;

/// Beginning of a long QUIC header, with a version that RFC 9000 reserves for forcing a version negotiation.
const PROBE_START: [u8; 5] = [0xc0, 0x1a, 0x2a, 0x3a, 0x4a];

/// Maximum number of packets that are read for one request.
const PACKETS_MAX: usize = 1_000;

/// A socket at the future address of a node, or one for the answers to probes.
pub(super) struct Listener {
    socket: UdpSocket,
    tags: BTreeSet<u64>,
}

pub(super) fn check(needs: &Demand, users: &Users) -> Result<Option<Listener>, Failure> {
    if let Some((directory, unit, bytes)) = &needs.place {
        let former = needs.former_directory.as_deref().map(resolved);
        check_directory(directory, &users.name(), *bytes, former == Some(resolved(directory)))?;
        let (is_former, unit) = (needs.former_unit.as_ref() == Some(unit), Path::new(UNITS).join(unit));
        if unit.is_file() && !is_former {
            return Err(Failure::new(Code::HostUnsuitable, format!("{} belongs to another node", unit.display()))
                .fix("if that node has lost its data, disable and delete the unit; otherwise choose another name"));
        }
    }
    needs.udp.map_or(Ok(()), |address| refuse_port_of_other_cluster(address, needs.former_unit.as_ref()))?;
    needs.witness.iter().try_for_each(|address| block_on(new_witness::refuse_taken(address))?)?;
    let taken = |protocol: &'static str, address: SocketAddr| {
        move |error: std::io::Error| {
            let fix = match error.kind() {
                io::ErrorKind::AddrInUse => {
                    "choose another port in the file; `ss -lntup` shows what uses this one, which may be a node of another cluster"
                }
                _ => "use an address of that machine, as `ip address` lists them there",
            };
            failed(format!("cannot use {address} ({protocol})"))(error).fix(fix)
        }
    };
    let bind = |address: &SocketAddr| TcpListener::bind(address).map_err(taken("TCP", *address));
    needs.tcp.iter().map(bind).collect::<Result<Vec<_>, _>>()?;
    needs.udp.map(|address| Listener::at(address).map_err(taken("UDP", address))).transpose()
}

/// The node of another cluster may be stopped now, and takes its port again when the host boots.
fn refuse_port_of_other_cluster(address: SocketAddr, own_unit: Option<&String>) -> Result<(), Failure> {
    let has_it = |record: &HostRecord| {
        let listen = trust::node_file(&record.data_dir).ok().and_then(|file| file.listen.parse().ok());
        Some(&record.unit) != own_unit
            && listen.is_some_and(|listen| is_same_port(listen, address))
            && systemd::is_enabled(&record.unit)
    };
    let Some(other) = records::all()?.into_iter().find(has_it) else { return Ok(()) };
    Err(Failure::new(Code::HostUnsuitable, format!("cannot use {address} (UDP)"))
        .cause(format!("it belongs to {} of the cluster {}, which starts at each boot", other.node, other.cluster))
        .fix(format!(
            "check `cluster` in the file, or set `listen` with another port; if that cluster is retired, disable {}",
            other.unit
        )))
}

fn check_directory(directory: &Path, name: &str, bytes: u64, has_former_node: bool) -> Result<(), Failure> {
    let refused = |cause: String, fix: &str| {
        Err(Failure::new(Code::HostUnsuitable, format!("cannot use {} for its node", directory.display()))
            .cause(cause)
            .fix(fix.to_owned()))
    };
    const OTHER: &str = "set another `data_dir` for this node";
    let real = trust::resolve(directory).map_err(|error| failed_at("use", directory)(error).fix(OTHER))?;
    if is_temporary(directory) || is_temporary(&real) {
        return refused("the system deletes old files there".to_owned(), OTHER);
    }
    if ["/run", "/var/run", "/dev"].iter().any(|root| real.starts_with(root)) {
        return refused("files there are lost at each boot".to_owned(), OTHER);
    }
    // Replacing the node would replace the link, and its successor would be on another disk.
    if let Ok(target) = std::fs::read_link(directory) {
        let fix = "set `data_dir` to the directory that it points to";
        return refused(format!("it is a symbolic link to {}", target.display()), fix);
    }
    // A link above it may lead to another disk.
    let all_above = || directory.ancestors().skip(1).chain(real.ancestors().skip(1));
    if let Some(above) = all_above().find(|above| layout::node_file(above).exists()) {
        return refused(format!("it is inside {}, the directory of another node", above.display()), OTHER);
    }
    if resolved(Path::new(DATA_HOME)).starts_with(&real) {
        return refused("it would contain the directories of other clusters".to_owned(), OTHER);
    }
    // The service would mount the disk over the new node.
    if let Some(point) = real.ancestors().find(|path| systemd::is_unmounted(path)) {
        let fix = "mount it; if that disk is gone, remove it from /etc/fstab and run `systemctl daemon-reload`";
        return refused(format!("{} is not mounted", point.display()), fix);
    }
    if let Some(error) = trust::node_file(directory).err().filter(|_| directory.join(NODE_FILE).exists()) {
        return refused(error.to_string(), DAMAGE_FIX);
    }
    let files = place::blocking_files(directory, NODE_FILE).map_err(failed_at("read", directory))?;
    if let Some(other) = trust::node_file(directory).ok().filter(|_| !has_former_node) {
        let cause = format!("it has the node {} of the cluster {}", other.name, other.cluster);
        return refused(cause, "check `cluster` in the file, or set another `data_dir`");
    }
    if !files.is_empty() && !has_former_node {
        let fix = "set another `data_dir`, such as one inside it; if these are files of a damaged node, move them away";
        return refused(format!("it contains {}", place::listed(&files)), fix);
    }
    let user = User::find(name);
    if let Some(user) = user.as_ref().filter(|user| user.name().is_none()) {
        return refused(format!("the group {} of the user {name} does not exist", user.gid), "create that group");
    }
    let is_closed = |above: &&Path| {
        let may_enter = |facts: std::fs::Metadata| {
            let is_own = user.as_ref().is_some_and(|user| facts.uid() == user.uid || facts.gid() == user.gid);
            is_own || facts.mode() & 0o001 != 0
        };
        above.metadata().is_ok_and(|facts| !may_enter(facts))
    };
    if let Some(above) = all_above().find(is_closed) {
        return refused(format!("the user {name} may not enter {}", above.display()), OTHER);
    }
    let disk = directory.ancestors().find(|path| path.exists()).unwrap_or(directory);
    let free = layout::disk_free_bytes(disk).map_err(failed_at("read", disk))?;
    if free < bytes {
        let cause =
            format!("its disk has {} MiB free, and a node needs {} MiB to accept writes", free >> 20, bytes >> 20);
        return refused(cause, "free up space, or set a `data_dir` on another disk");
    }
    Ok(())
}

/// Sends the probes from the node's address if possible: a firewall may let answers only reach that port.
pub(super) fn probe(listener: &mut Option<Listener>, targets: &[(String, u64)]) -> Result<(), Failure> {
    for (address, tag) in targets {
        let found = address.to_socket_addrs().map_err(failed(format!("cannot resolve {address}")))?;
        // The tag is both connection ids, so a node's answer has it at the same place as the probe.
        let id = [&[8][..], &tag.to_be_bytes()].concat();
        let mut packet = [&PROBE_START[..], &id, &id].concat();
        packet.resize(PROBE_BYTES, 0);
        for target in found {
            if listener.is_none() {
                *listener = Listener::at(any_port_for(target)).ok();
            }
            // A packet that cannot be sent is not heard, and the command reports that.
            if listener.as_ref().is_none_or(|listener| listener.socket.send_to(&packet, target).is_err()) {
                let _ = UdpSocket::bind(any_port_for(target)).and_then(|socket| socket.send_to(&packet, target));
            }
        }
    }
    Ok(())
}

impl Listener {
    fn at(address: SocketAddr) -> std::io::Result<Listener> {
        let socket = UdpSocket::bind(address)?;
        socket.set_nonblocking(true).map(|()| Listener { socket, tags: BTreeSet::new() })
    }

    pub(super) fn heard(&mut self) -> Result<Vec<u64>, Failure> {
        let mut packet = [0; PROBE_BYTES];
        for _ in 0..PACKETS_MAX {
            let length = match self.socket.recv(&mut packet) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                received => received.map_err(failed("cannot receive a packet"))?,
            };
            let tag = packet[..length].get(PROBE_START.len() + 1..).and_then(<[u8]>::first_chunk);
            self.tags.extend(tag.copied().map(u64::from_be_bytes));
        }
        Ok(self.tags.iter().copied().collect())
    }
}
