//! The connection between the holder of a lock and its guard. It is the stdin of the guard, and carries the stdin of the
//! command as its first message. The system closes it when either process dies.

use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use rustix::io::{FdFlags, fcntl_setfd};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags,
    recvmsg, sendmsg,
};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum Message {
    /// To the guard: the command gets SIGTERM and SIGKILL at these times since boot, unless later ones follow.
    Deadline { term_at: Duration, kill_at: Duration },
    /// To the guard: the holder has got a signal, alone or with its whole process group.
    Signal { number: i32, to_group: bool },
    /// To the guard: the lock is lost.
    End,
    /// To the holder: the command has exited in time, with this wait status. Processes that it has started may still run.
    Exited { status: i32 },
    /// To the holder: the deadline has passed, and the guard ends the command.
    Overdue,
    /// To the holder: the guard has ended all processes that it could.
    Ended,
}

pub(super) struct Channel(Lines<BufReader<tokio::net::UnixStream>>);

impl Channel {
    /// The end of the holder. Sends the stdin of this process.
    pub(super) fn to_guard(stream: UnixStream) -> io::Result<Channel> {
        let stdin = io::stdin();
        let (descriptors, mut space) = ([stdin.as_fd()], [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))]);
        let mut control = SendAncillaryBuffer::new(&mut space);
        control.push(SendAncillaryMessage::ScmRights(&descriptors));
        sendmsg(&stream, &[IoSlice::new(&[0])], &mut control, SendFlags::empty())?;
        Channel::of(stream)
    }

    /// The end of the guard, and the stdin of the command.
    pub(super) fn to_holder() -> io::Result<(Channel, OwnedFd)> {
        let stream = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        recvmsg(&stream, &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::empty())?;
        let stdin = control.drain().find_map(|message| match message {
            RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
            _ => None,
        });
        let stdin = stdin.ok_or_else(|| io::Error::other("the holder of the lock has exited"))?;
        fcntl_setfd(&stdin, FdFlags::CLOEXEC)?;
        Ok((Channel::of(stream)?, stdin))
    }

    fn of(stream: UnixStream) -> io::Result<Channel> {
        stream.set_nonblocking(true)?;
        Ok(Channel(BufReader::new(tokio::net::UnixStream::from_std(stream)?).lines()))
    }

    /// Never waits. A message is lost only if the other process is dead or has been stopped for long; neither process
    /// relies on the other one then.
    pub(super) fn send(&mut self, message: Message) {
        let line = serde_json::to_string(&message).expect("it has only numbers") + "\n";
        let _ = rustix::io::write(self.0.get_ref().get_ref(), line.as_bytes());
    }

    /// None if the other process has ended. Cancel safe.
    pub(super) async fn next(&mut self) -> Option<Message> {
        serde_json::from_str(&self.0.next_line().await.ok()??).ok()
    }
}
