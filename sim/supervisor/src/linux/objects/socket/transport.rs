//! A socket, and the operations that each protocol implements for it.

use super::{address::Address, options::Options};
use crate::linux::credentials::Sender;
use crate::linux::objects::events::Edges;
use crate::traffic::Traffic;
use nix::errno::Errno;
use squall_machine::{SimStream, TcpInfo};
use std::{
    net::IpAddr,
    sync::{Arc, Mutex},
};

/// An open file in a message (`SCM_RIGHTS`). It holds a reference to the file. Dropping it adds the
/// file's id to a list, from which the reference is released later.
pub(crate) struct PassedFile {
    pub(crate) id: u64,
    pub(super) dropped: Arc<Mutex<Vec<u64>>>,
}

impl Drop for PassedFile {
    fn drop(&mut self) {
        let mut dropped = self.dropped.lock().expect("this mutex is never poisoned");
        dropped.push(self.id);
    }
}

/// The bytes of one send, and what accompanies them.
pub(crate) struct Outgoing<'m> {
    pub(crate) bytes: &'m [u8],
    pub(crate) to: Option<&'m Address>,
    pub(crate) files: &'m [Arc<PassedFile>],
    /// The sending process.
    pub(crate) sender: Sender,
    /// True if the call has `MSG_MORE`.
    pub(crate) has_more: bool,
    /// The hop limit and the traffic class of a datagram, if they are not the socket's.
    pub(crate) hops: Option<u8>,
    pub(crate) class: Option<u8>,
}

/// The fields of a UDP datagram's IP header that a program can read.
#[derive(Clone, Copy)]
pub(crate) struct Header {
    pub(crate) destination: IpAddr,
    pub(crate) hops: u8,
    pub(crate) class: u8,
}

/// The result of one receive. A datagram is complete, even if the caller has less space.
#[derive(Clone, Default)]
pub(crate) struct Incoming {
    pub(crate) bytes: Vec<u8>,
    pub(crate) from: Option<Address>,
    pub(crate) header: Option<Header>,
    pub(crate) files: Vec<Arc<PassedFile>>,
    /// The process that sent to a Unix socket.
    pub(crate) sender: Option<Sender>,
}

/// The arguments of the `socket` call, with the default protocol filled in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct SocketType {
    pub(crate) domain: i32,
    pub(crate) kind: i32,
    pub(crate) protocol: i32,
}

/// The protocol of a socket. A `pid` is the id of the calling process.
pub(crate) trait Transport: Send {
    fn edges(&self) -> &Edges;

    fn readiness(&mut self) -> u32;

    /// Returns true once for each reply: unread data after a request on a connection that this end opened.
    fn take_reply(&mut self) -> bool {
        false
    }

    /// Records in `traffic` the outages that an IP socket meets.
    fn record_outages(&mut self, _traffic: Traffic) {}

    fn options(&self) -> &Options;

    /// Replaces the options with values that the caller has checked.
    fn set_options(&mut self, options: Options);

    fn bind(&mut self, address: Address, pid: u32) -> Result<(), Errno>;

    /// Connects, or starts to and fails with `EINPROGRESS`, or reports on the attempt in progress.
    fn connect(&mut self, address: Address, caller: Sender) -> Result<(), Errno>;

    fn listen(&mut self, _backlog: usize, _caller: Sender) -> Result<(), Errno> {
        Err(Errno::EOPNOTSUPP)
    }

    fn is_listening(&self) -> bool {
        false
    }

    /// Returns whether this is the server's end of a TCP connection.
    fn is_accepted(&self) -> bool {
        false
    }

    /// Returns the next connection and its peer's address.
    fn accept(&mut self) -> Result<(Box<dyn Transport>, Address), Errno> {
        Err(Errno::EOPNOTSUPP)
    }

    fn local_address(&mut self) -> Address;

    fn peer_address(&mut self) -> Result<Address, Errno>;

    /// Returns the local address and that of any peer, without advancing an attempt to connect.
    fn endpoints(&mut self) -> (Address, Option<Address>) {
        (self.local_address(), self.peer_address().ok())
    }

    /// Returns the process at the other end of a Unix socket.
    fn peer_process(&self) -> Option<Sender> {
        None
    }

    /// Returns and clears the pending error.
    fn take_error(&mut self) -> Option<Errno> {
        None
    }

    /// Returns the number of bytes that can be read from a stream, or the next datagram's length.
    fn available(&self) -> usize;

    /// Returns the space in bytes that is used in the receive buffer.
    fn buffered(&self) -> usize {
        self.available()
    }

    /// Returns the kernel's view of a TCP socket.
    fn tcp_info(&mut self) -> Option<TcpInfo> {
        None
    }

    /// Returns the connection of a TCP socket.
    fn stream(&self) -> Option<&SimStream> {
        None
    }

    /// Returns the number of bytes that can be written to a stream.
    fn space(&self) -> usize {
        0
    }

    /// Returns up to `len` bytes of a stream, or the next datagram.
    fn receive(&mut self, len: usize, peek: bool) -> Result<Incoming, Errno>;

    /// Sends a datagram, or as many bytes as fit in a stream. Returns the number of bytes.
    fn send(&mut self, message: Outgoing<'_>) -> Result<usize, Errno>;

    fn shut_down(&mut self, _reading: bool, _writing: bool) -> Result<(), Errno> {
        Err(Errno::EOPNOTSUPP)
    }
}

pub(crate) struct Socket {
    pub(crate) socket_type: SocketType,
    pub(crate) transport: Box<dyn Transport>,
    /// The user who created or accepted the socket.
    pub(crate) owner: u32,
}

impl Socket {
    /// Returns whether the socket carries bytes without message boundaries.
    pub(crate) fn is_stream(&self) -> bool {
        self.socket_type.kind == libc::SOCK_STREAM
    }
}
