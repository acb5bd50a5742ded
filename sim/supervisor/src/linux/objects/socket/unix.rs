//! Unix sockets, which connect the processes of one node.

use super::{
    address::{Address, UnixName},
    options::Options,
    transport::{Incoming, Outgoing, Transport},
    unix_table::{Backlog, SharedTable},
};
use crate::linux::credentials::Sender;
use crate::linux::objects::events::{
    Edges,
    flags::{ERR, HUP, IN, OUT, RDHUP, when},
};
use nix::errno::Errno;
use std::collections::VecDeque;

pub(super) struct UnixSocket {
    table: SharedTable,
    id: u64,
    /// `SOCK_STREAM`, `SOCK_DGRAM` or `SOCK_SEQPACKET`.
    kind: i32,
    options: Options,
    edges: Edges,
}

fn name_in(address: &Address) -> Result<&UnixName, Errno> {
    match address {
        Address::Unix(name) => Ok(name),
        _ => Err(Errno::EINVAL),
    }
}

impl UnixSocket {
    pub(super) fn new(table: &SharedTable, kind: i32, edges: Edges) -> UnixSocket {
        UnixSocket {
            table: table.clone(),
            id: table.lock().create(kind, edges.clone()),
            kind,
            options: Options::default(),
            edges,
        }
    }

    pub(super) fn pair(
        table: &SharedTable,
        kind: i32,
        edges: [Edges; 2],
        caller: Sender,
    ) -> [UnixSocket; 2] {
        let [first, second] = edges.map(|edges| UnixSocket::new(table, kind, edges));
        table.lock().link(first.id, second.id, Some(caller));
        table.lock().link(second.id, first.id, Some(caller));
        [first, second]
    }

    fn has_connections(&self) -> bool {
        self.kind != libc::SOCK_DGRAM
    }

    /// Adds a connection to the backlog of the socket `listener`.
    fn connect_to_listener(&self, listener: u64, caller: Sender) -> Result<(), Errno> {
        let mut table = self.table.lock();
        let is_shut_down = table.get(listener).is_read_closed;
        let server_process = match &table.get(listener).backlog {
            _ if is_shut_down => return Err(Errno::ECONNREFUSED),
            None => return Err(Errno::ECONNREFUSED),
            Some(backlog) if backlog.waiting.len() > backlog.limit => return Err(Errno::EAGAIN),
            Some(backlog) => backlog.process,
        };
        match table.get(self.id) {
            this if this.peer.is_some() => return Err(Errno::EISCONN),
            this if this.backlog.is_some() => return Err(Errno::EINVAL),
            _ => {}
        }
        let server = table.create(self.kind, self.edges.sibling());
        table.get(server).name = table.get(listener).name.clone();
        table.link(server, self.id, Some(caller));
        table.link(self.id, server, Some(server_process));
        let listener = table.get(listener);
        (listener.backlog.iter_mut()).for_each(|backlog| backlog.waiting.push_back(server));
        listener.edges.add();
        self.edges.add();
        Ok(())
    }
}

impl Transport for UnixSocket {
    fn edges(&self) -> &Edges {
        &self.edges
    }

    fn readiness(&mut self) -> u32 {
        let mut table = self.table.lock();
        let is_peer_full = table.peer_of(self.id).is_some_and(|peer| peer.is_full());
        let this = table.get(self.id);
        let state = match &this.backlog {
            Some(backlog) => when(!backlog.waiting.is_empty(), IN),
            None if self.has_connections() && this.peer.is_none() => OUT | HUP,
            None => when(!this.inbox.is_empty(), IN) | when(!is_peer_full, OUT),
        };
        state
            | when(this.is_read_closed, IN | RDHUP)
            | when(this.is_read_closed && this.is_write_closed, HUP)
            | when(this.error.is_some(), ERR)
    }

    fn options(&self) -> &Options {
        &self.options
    }

    fn set_options(&mut self, options: Options) {
        self.options = options;
    }

    fn bind(&mut self, address: Address, _: u32) -> Result<(), Errno> {
        let (mut name, mut table) = (name_in(&address)?.clone(), self.table.lock());
        if !table.get(self.id).name.bytes.is_empty() {
            return Err(Errno::EINVAL);
        }
        if name.bytes.is_empty() {
            name.bytes = format!("\0{:05x}", self.id).into_bytes();
        }
        if table.find(&name, self.kind).is_ok() {
            return Err(Errno::EADDRINUSE);
        }
        table.bind(self.id, name);
        Ok(())
    }

    fn connect(&mut self, address: Address, caller: Sender) -> Result<(), Errno> {
        if address == Address::Unspecified && !self.has_connections() {
            return self.table.lock().redirect(self.id, None);
        }
        let target = self.table.lock().find(name_in(&address)?, self.kind)?;
        if self.has_connections() {
            return self.connect_to_listener(target, caller);
        }
        self.table.lock().redirect(self.id, Some(target))
    }

    fn listen(&mut self, limit: usize, process: Sender) -> Result<(), Errno> {
        let mut table = self.table.lock();
        let this = table.get(self.id);
        if !self.has_connections() {
            return Err(Errno::EOPNOTSUPP);
        }
        if this.name.bytes.is_empty() || this.peer.is_some() {
            return Err(Errno::EINVAL);
        }
        let waiting = this
            .backlog
            .take()
            .map_or(VecDeque::new(), |old| old.waiting);
        this.backlog = Some(Backlog {
            waiting,
            limit,
            process,
        });
        Ok(())
    }

    fn is_listening(&self) -> bool {
        self.table.lock().get(self.id).backlog.is_some()
    }

    fn accept(&mut self) -> Result<(Box<dyn Transport>, Address), Errno> {
        let mut table = self.table.lock();
        let this = table.get(self.id);
        let id = match this
            .backlog
            .as_mut()
            .map(|backlog| backlog.waiting.pop_front())
        {
            Some(Some(id)) => id,
            Some(None) => return Err(Errno::EAGAIN),
            _ if self.has_connections() => return Err(Errno::EINVAL),
            _ => return Err(Errno::EOPNOTSUPP),
        };
        let mut options = self.options.clone();
        options
            .values
            .retain(|(_, name), _| *name == libc::SO_PASSCRED);
        let mut socket = UnixSocket {
            table: self.table.clone(),
            id,
            kind: self.kind,
            options,
            edges: table.get(id).edges.clone(),
        };
        drop(table);
        // This also wakes a thread that waits for space in the backlog.
        socket.edges.add();
        let peer = socket.peer_address()?;
        Ok((Box::new(socket), peer))
    }

    fn local_address(&mut self) -> Address {
        Address::Unix(self.table.lock().get(self.id).name.clone())
    }

    fn peer_address(&mut self) -> Result<Address, Errno> {
        match &self.table.lock().get(self.id).peer {
            Some(peer) => Ok(Address::Unix(peer.name.clone())),
            None => Err(Errno::ENOTCONN),
        }
    }

    fn peer_process(&self) -> Option<Sender> {
        self.table.lock().get(self.id).peer.as_ref()?.process
    }

    fn take_error(&mut self) -> Option<Errno> {
        self.table.lock().get(self.id).error.take()
    }

    fn available(&self) -> usize {
        let mut table = self.table.lock();
        let lens = table.get(self.id).inbox.iter().map(|part| part.bytes.len());
        lens.take(if self.has_connections() {
            usize::MAX
        } else {
            1
        })
        .sum()
    }

    fn space(&self) -> usize {
        self.table
            .lock()
            .peer_of(self.id)
            .map_or(0, |peer| peer.space())
    }

    fn receive(&mut self, len: usize, peek: bool) -> Result<Incoming, Errno> {
        let mut table = self.table.lock();
        let this = table.get(self.id);
        let (was_full, is_stream) = (this.is_full(), self.kind == libc::SOCK_STREAM);
        if let Some(error) = this.error.take_if(|_| !is_stream) {
            return Err(error);
        }
        match this.pop(len, peek) {
            Some(message) => {
                if was_full && !this.is_full() {
                    table.wake_senders(self.id);
                }
                Ok(message)
            }
            None if is_stream && this.peer.is_none() => Err(Errno::EINVAL),
            None if self.has_connections() && this.peer.is_none() => Err(Errno::ENOTCONN),
            None if this.is_read_closed && self.has_connections() => {
                this.error.take().map_or(Ok(Incoming::default()), Err)
            }
            None => Err(Errno::EAGAIN),
        }
    }

    fn send(&mut self, message: Outgoing<'_>) -> Result<usize, Errno> {
        let mut table = self.table.lock();
        let this = table.get(self.id);
        let (name, peer) = (this.name.clone(), this.peer.as_ref().map(|peer| peer.id));
        if let Some(error) = this.error.take_if(|_| self.kind != libc::SOCK_STREAM) {
            return Err(error);
        }
        let target = match (message.to, self.kind) {
            (Some(_), libc::SOCK_STREAM) => {
                return Err(peer.map_or(Errno::EOPNOTSUPP, |_| Errno::EISCONN));
            }
            _ if self.has_connections() && peer.is_none() => return Err(Errno::ENOTCONN),
            (None, libc::SOCK_STREAM) if message.bytes.is_empty() && !this.is_write_closed => {
                return Ok(0);
            }
            _ if this.is_write_closed => return Err(Errno::EPIPE),
            (Some(address), libc::SOCK_DGRAM) => table.find(name_in(address)?, self.kind)?,
            _ => peer.ok_or(Errno::ENOTCONN)?,
        };
        match table.endpoints.get_mut(&target) {
            // Only a datagram socket can have a closed peer here. It is disconnected, as on Linux.
            None => {
                table.redirect(self.id, None)?;
                Err(Errno::ECONNREFUSED)
            }
            Some(to) if !to.accepts(self.id) => Err(Errno::EPERM),
            Some(to) if to.is_read_closed => Err(Errno::EPIPE),
            Some(to) => {
                let size = self.options.number(libc::SOL_SOCKET, libc::SO_SNDBUF);
                to.send_buffer = size.map(|size| size as usize);
                to.push(&message, name)
            }
        }
    }

    fn shut_down(&mut self, reading: bool, writing: bool) -> Result<(), Errno> {
        let mut table = self.table.lock();
        let this = table.get(self.id);
        this.is_read_closed |= reading;
        this.is_write_closed |= writing;
        self.edges.add();
        if let Some(peer) = table.peer_of(self.id).filter(|_| self.has_connections()) {
            peer.is_read_closed |= writing;
            peer.is_write_closed |= reading;
            peer.edges.add();
        }
        Ok(())
    }
}

impl Drop for UnixSocket {
    fn drop(&mut self) {
        self.table.lock().close(self.id);
    }
}
