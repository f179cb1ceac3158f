//! The way to the agents on hosts. Commands use SSH, and a test can answer in their place.

use std::io;

use raftctl_cluster::plan::site::Route;
use raftctl_diagnostic::Failure;

use crate::binaries::Binaries;
use crate::protocol::{self, Frame};
use crate::session::{Agent, Session};
use crate::ssh::Ssh;

pub trait Transport: Send + Sync {
    /// Starts the agent on a host. This changes nothing there.
    fn open(&self, route: &Route, binaries: &Binaries, agent: Agent) -> Result<Session, Failure>;
}

/// The output of one agent.
pub trait AgentOutput: Send {
    fn read_frame(&mut self) -> io::Result<Frame>;

    /// The failure for a broken connection, with all that is known about its cause.
    fn lost(&self, what: String, error: &io::Error) -> Failure;
}

pub struct OverSsh;

impl Transport for OverSsh {
    fn open(&self, route: &Route, binaries: &Binaries, agent: Agent) -> Result<Session, Failure> {
        Session::open(&route.to_string(), &route.destination, binaries, agent)
    }
}

impl AgentOutput for Ssh {
    fn read_frame(&mut self) -> io::Result<Frame> {
        protocol::read_frame(&mut self.output)
    }

    fn lost(&self, what: String, error: &io::Error) -> Failure {
        self.note(error);
        self.failure(what)
    }
}
