//! The state of all Unix sockets of a node, and the transfer of messages between them.

use super::{
    address::{Address, UnixName},
    transport::{Incoming, Outgoing},
};
use crate::linux::credentials::Sender;
use crate::linux::objects::events::Edges;
use nix::errno::Errno;
use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard},
};

/// The default size of a socket's receive buffer in bytes.
const CAPACITY: usize = 208 << 10;

/// The space in bytes that a datagram takes in addition to its payload.
const OVERHEAD: usize = 768;

/// The other end of a connected socket.
pub(super) struct Peer {
    pub(super) id: u64,
    pub(super) name: UnixName,
    /// The process that connected, listened or created the pair.
    pub(super) process: Option<Sender>,
}

/// The connections that wait for `accept`.
pub(super) struct Backlog {
    pub(super) waiting: VecDeque<u64>,
    pub(super) limit: usize,
    /// The process that called `listen`.
    pub(super) process: Sender,
}

pub(super) struct Endpoint {
    /// `SOCK_STREAM`, `SOCK_DGRAM` or `SOCK_SEQPACKET`.
    pub(super) kind: i32,
    pub(super) name: UnixName,
    /// False for an accepted socket, although it has its listener's name.
    is_bound: bool,
    pub(super) peer: Option<Peer>,
    pub(super) backlog: Option<Backlog>,
    pub(super) inbox: VecDeque<Incoming>,
    /// The space in bytes that `inbox` takes.
    pub(super) used: usize,
    /// The `SO_SNDBUF` of the latest sender, which limits `used` if it is set.
    pub(super) send_buffer: Option<usize>,
    pub(super) is_read_closed: bool,
    pub(super) is_write_closed: bool,
    pub(super) error: Option<Errno>,
    pub(super) edges: Edges,
}

impl Endpoint {
    pub(super) fn space(&self) -> usize {
        let capacity = self.send_buffer.map(|size| size + libc::PIPE_BUF);
        capacity.unwrap_or(CAPACITY).saturating_sub(self.used)
    }

    /// Returns whether senders count as unable to write.
    pub(super) fn is_full(&self) -> bool {
        self.space() < libc::PIPE_BUF
    }

    /// Returns whether the socket `sender` may send to this one.
    pub(super) fn accepts(&self, sender: u64) -> bool {
        self.peer.as_ref().is_none_or(|peer| peer.id == sender)
    }

    /// Adds as much of `message` as fits, and returns the number of bytes.
    pub(super) fn push(&mut self, message: &Outgoing<'_>, from: UnixName) -> Result<usize, Errno> {
        let (is_stream, offered) = (self.kind == libc::SOCK_STREAM, message.bytes.len());
        let len = match is_stream {
            true if offered == 0 => return Ok(0),
            false if offered > self.send_buffer.unwrap_or(CAPACITY).min(CAPACITY) => {
                return Err(Errno::EMSGSIZE);
            }
            _ if self.is_full() => return Err(Errno::EAGAIN),
            true => offered.min(self.space()),
            false => offered,
        };
        let (bytes, sender) = (&message.bytes[..len], Some(message.sender));
        self.used += len + if is_stream { 0 } else { OVERHEAD };
        match self.inbox.back_mut() {
            Some(last)
                if is_stream
                    && last.sender == sender
                    && last.files.is_empty()
                    && message.files.is_empty() =>
            {
                last.bytes.extend(bytes);
            }
            _ => self.inbox.push_back(Incoming {
                bytes: bytes.to_vec(),
                from: (!from.bytes.is_empty()).then_some(Address::Unix(from)),
                header: None,
                files: message.files.to_vec(),
                sender,
            }),
        }
        self.edges.add();
        Ok(len)
    }

    /// Returns the next datagram, or up to `len` bytes of a stream. As on Linux, a read from a stream
    /// ends with the bytes that carry files.
    pub(super) fn pop(&mut self, len: usize, peek: bool) -> Option<Incoming> {
        let first = self.inbox.front()?;
        if self.kind != libc::SOCK_STREAM {
            if peek {
                return Some(first.clone());
            }
            self.used -= first.bytes.len() + OVERHEAD;
            return self.inbox.pop_front();
        }
        let mut read = Incoming {
            from: first.from.clone(),
            sender: first.sender,
            ..Incoming::default()
        };
        for part in &mut self.inbox {
            let taken = part.bytes.len().min(len - read.bytes.len());
            read.bytes.extend(&part.bytes[..taken]);
            read.files = part.files.clone();
            if !peek {
                part.bytes.drain(..taken);
                part.files.clear();
                self.used -= taken;
            }
            if read.bytes.len() == len || !read.files.is_empty() {
                break;
            }
        }
        while self
            .inbox
            .pop_front_if(|part| part.bytes.is_empty())
            .is_some()
        {}
        Some(read)
    }
}

#[derive(Default)]
pub(super) struct UnixTable {
    pub(super) endpoints: BTreeMap<u64, Endpoint>,
    last_id: u64,
}

impl UnixTable {
    pub(super) fn create(&mut self, kind: i32, edges: Edges) -> u64 {
        let endpoint = Endpoint {
            kind,
            name: UnixName::default(),
            is_bound: false,
            peer: None,
            backlog: None,
            inbox: VecDeque::new(),
            used: 0,
            send_buffer: None,
            is_read_closed: false,
            is_write_closed: false,
            error: None,
            edges,
        };
        self.last_id += 1;
        self.endpoints.insert(self.last_id, endpoint);
        self.last_id
    }

    pub(super) fn get(&mut self, id: u64) -> &mut Endpoint {
        (self.endpoints.get_mut(&id)).expect("an open socket must have an endpoint")
    }

    /// Returns the peer of the socket `id`, unless it has none or that has been closed.
    pub(super) fn peer_of(&mut self, id: u64) -> Option<&mut Endpoint> {
        let peer = self.get(id).peer.as_ref()?.id;
        self.endpoints.get_mut(&peer)
    }

    /// Returns the socket that is bound to `name`. Each type has its own abstract names.
    pub(super) fn find(&self, name: &UnixName, kind: i32) -> Result<u64, Errno> {
        let found = self.endpoints.iter().find(|(_, other)| match name.file {
            Some(_) => other.name.file == name.file && other.is_bound,
            None => other.name == *name && other.kind == kind && other.is_bound,
        });
        match found {
            _ if name.bytes.is_empty() => Err(Errno::EINVAL),
            None => Err(Errno::ECONNREFUSED),
            Some((_, other)) if other.kind != kind => Err(Errno::EPROTOTYPE),
            Some((id, _)) => Ok(*id),
        }
    }

    /// Makes the socket `to`, which belongs to `process`, the peer of the socket `from`.
    pub(super) fn link(&mut self, from: u64, to: u64, process: Option<Sender>) {
        let name = self.get(to).name.clone();
        self.get(from).peer = Some(Peer {
            id: to,
            name,
            process,
        });
    }

    /// Names the socket `id`. Sockets that are already connected to it see the name too.
    pub(super) fn bind(&mut self, id: u64, name: UnixName) {
        for other in self.endpoints.values_mut() {
            if let Some(peer) = other.peer.as_mut().filter(|peer| peer.id == id) {
                peer.name = name.clone();
                for message in &mut other.inbox {
                    message
                        .from
                        .get_or_insert_with(|| Address::Unix(name.clone()));
                }
            }
        }
        let this = self.get(id);
        (this.name, this.is_bound) = (name, true);
    }

    /// Connects or disconnects the datagram socket `id`. As on Linux, leaving a peer discards the
    /// unread datagrams, which is an error for a peer that is connected in return.
    pub(super) fn redirect(&mut self, id: u64, to: Option<u64>) -> Result<(), Errno> {
        if to.is_some_and(|to| !self.get(to).accepts(id)) {
            return Err(Errno::EPERM);
        }
        let old = self.get(id).peer.take().map(|peer| peer.id);
        if let Some(to) = to {
            self.link(id, to, None);
        }
        let this = self.get(id);
        if let Some(old) = old.filter(|_| old != to && !this.inbox.is_empty()) {
            (this.inbox, this.used) = (VecDeque::new(), 0);
            self.wake_senders(id);
            if let Some(old) = self.endpoints.get_mut(&old)
                && old.peer.is_some()
                && old.accepts(id)
            {
                old.error = Some(Errno::ECONNRESET);
            }
        }
        Ok(())
    }

    /// Reports an event to the sockets that may be waiting to send to the socket `id`.
    pub(super) fn wake_senders(&self, id: u64) {
        let may_send = |other: &&Endpoint| match &other.peer {
            Some(peer) => peer.id == id,
            None => other.kind == libc::SOCK_DGRAM,
        };
        let senders = self.endpoints.values().filter(may_send);
        senders.for_each(|sender| sender.edges.add());
    }

    pub(super) fn close(&mut self, id: u64) {
        if self.get(id).is_full() {
            self.wake_senders(id);
        }
        let closed = self.endpoints.remove(&id).expect("a socket is closed once");
        let peer = closed
            .peer
            .and_then(|peer| self.endpoints.get_mut(&peer.id));
        if let Some(peer) = peer.filter(|peer| peer.kind != libc::SOCK_DGRAM) {
            (peer.is_read_closed, peer.is_write_closed) = (true, true);
            peer.edges.add();
            peer.error = (!closed.inbox.is_empty()).then_some(Errno::ECONNRESET);
        }
        for waiting in closed
            .backlog
            .into_iter()
            .flat_map(|backlog| backlog.waiting)
        {
            let client = self.get(waiting).peer.as_ref().map(|peer| peer.id);
            self.close(waiting);
            if let Some(client) = client.and_then(|id| self.endpoints.get_mut(&id)) {
                client.error = Some(Errno::ECONNRESET);
            }
        }
    }
}

#[derive(Clone, Default)]
pub(super) struct SharedTable(Arc<Mutex<UnixTable>>);

impl SharedTable {
    pub(super) fn lock(&self) -> MutexGuard<'_, UnixTable> {
        self.0.lock().expect("this mutex is never poisoned")
    }
}
