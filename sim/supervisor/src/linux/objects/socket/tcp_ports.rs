//! The addresses that a node's TCP sockets are bound to.

use super::options::Options;
use crate::linux::objects::{errors::errno_of, events::Edges};
use crate::program::ForwardedPort;
use nix::errno::Errno;
use squall_env::Listener;
use squall_machine::{Binding, SimListener, SimNet, TcpInfo};
use std::{
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, Weak},
};

/// The number of ephemeral ports to try before giving up, which is more than there are.
const PORT_ATTEMPTS: usize = 1 << 15;

/// A queue of connections. The listening sockets that share an address with `SO_REUSEPORT` have one
/// in common.
pub(super) struct AcceptQueue {
    pub(super) listener: SimListener,
    pub(super) edges: Edges,
}

/// The claim of a socket to its address, which lasts until it is dropped.
pub(super) struct Reservation {
    pub(super) binding: Binding,
    reuses_address: bool,
    reuses_port: bool,
}

struct Entry {
    reservation: Weak<Reservation>,
    /// The socket's queue, while it listens.
    queue: Weak<AcceptQueue>,
}

pub(super) struct TcpPorts {
    pub(super) net: SimNet,
    entries: Mutex<Vec<Entry>>,
    /// The ports of localhost that lead to other hosts.
    forwarded: Vec<ForwardedPort>,
}

impl TcpPorts {
    pub(super) fn new(net: SimNet, forwarded: &[ForwardedPort]) -> TcpPorts {
        TcpPorts {
            net,
            entries: Mutex::default(),
            forwarded: forwarded.to_vec(),
        }
    }

    /// Returns the address on another host to which `address` leads, if it is a forwarded port.
    pub(super) fn forward(&self, address: SocketAddr) -> Option<SocketAddr> {
        let is_localhost = address.ip().is_loopback() || address.ip().is_unspecified();
        let mut all = self.forwarded.iter();
        let port = all.find(|it| is_localhost && it.local == address.port())?;
        port.destination(&self.net.directory())
    }

    fn entries(&self) -> MutexGuard<'_, Vec<Entry>> {
        let mut entries = self.entries.lock().expect("this mutex is never poisoned");
        entries.retain(|entry| entry.reservation.strong_count() > 0);
        entries
    }

    /// Returns the reservations that overlap `binding`, each with its queue if its socket listens.
    fn overlapping(&self, binding: Binding) -> Vec<(Arc<Reservation>, Option<Arc<AcceptQueue>>)> {
        let entries = self.entries();
        let live = (entries.iter())
            .filter_map(|entry| Some((entry.reservation.upgrade()?, entry.queue.upgrade())));
        live.filter(|(other, _)| other.binding.overlaps(&binding))
            .collect()
    }

    /// Returns the connections whose local address `binding` covers. Even a closed one holds its
    /// address until its `TIME_WAIT` ends.
    fn connections(&self, binding: Binding) -> Vec<TcpInfo> {
        let mut sockets = self.net.tcp_sockets(Some(binding.addr.port()));
        sockets.retain(|socket| socket.peer.is_some() && binding.covers(socket.local));
        sockets
    }

    /// Checks that the address is the node's, and replaces port 0 with a free port.
    fn complete(&self, binding: Binding) -> Result<Binding, Errno> {
        for _ in 0..PORT_ATTEMPTS {
            // Listening for a moment does both.
            let addr = match self.net.listen_on(binding).map_err(errno_of) {
                Err(Errno::EADDRINUSE) if binding.addr.port() != 0 => binding.addr,
                listener => listener?.local_addr(),
            };
            let completed = Binding::new(addr, binding.v6_only);
            if completed == binding
                || (self.overlapping(completed).is_empty()
                    && self.connections(completed).is_empty())
            {
                return Ok(completed);
            }
        }
        Err(Errno::EADDRINUSE)
    }

    pub(super) fn reserve(
        &self,
        binding: Binding,
        options: &Options,
    ) -> Result<Arc<Reservation>, Errno> {
        let new = Arc::new(Reservation {
            binding: self.complete(binding)?,
            reuses_address: options.is_on(libc::SOL_SOCKET, libc::SO_REUSEADDR),
            reuses_port: options.is_on(libc::SOL_SOCKET, libc::SO_REUSEPORT),
        });
        let may_share = self.overlapping(new.binding).iter().all(|(other, queue)| {
            (new.reuses_port && other.reuses_port)
                || (new.reuses_address && other.reuses_address && queue.is_none())
        });
        let may_reuse = self.connections(new.binding).iter().all(|other| {
            (new.reuses_port && other.options.reuses_port)
                || (new.reuses_address && other.options.reuses_address)
        });
        if !(may_share && may_reuse) {
            return Err(Errno::EADDRINUSE);
        }
        self.entries().push(Entry {
            reservation: Arc::downgrade(&new),
            queue: Weak::new(),
        });
        Ok(new)
    }

    /// Starts to listen on a reserved address. A new queue reports its events to `edges`.
    pub(super) fn listen(
        &self,
        own: &Arc<Reservation>,
        edges: &Edges,
    ) -> Result<Arc<AcceptQueue>, Errno> {
        let others = self.overlapping(own.binding).into_iter();
        let listening: Vec<_> = others
            .filter_map(|(other, queue)| Some((other, queue?)))
            .collect();
        if listening
            .iter()
            .any(|(other, _)| !own.reuses_port || !other.reuses_port)
        {
            return Err(Errno::EADDRINUSE);
        }
        let same = listening
            .iter()
            .find(|(other, _)| other.binding == own.binding);
        let queue = match same {
            Some((_, queue)) => queue.clone(),
            None => {
                let listener = if listening.is_empty() {
                    self.net.listen_on(own.binding)
                } else {
                    self.net.listen_overlapping(own.binding)
                };
                Arc::new(AcceptQueue {
                    listener: listener.map_err(errno_of)?,
                    edges: edges.clone(),
                })
            }
        };
        for entry in self.entries().iter_mut() {
            if entry.reservation.as_ptr() == Arc::as_ptr(own) {
                entry.queue = Arc::downgrade(&queue);
            }
        }
        Ok(queue)
    }
}
