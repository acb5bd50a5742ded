//! The listening sockets of all hosts, and which one receives a connection to a given address.

use super::{
    BACKLOG,
    address::Binding,
    options::TcpOptions,
    states::{TcpInfo, TcpState},
};
use crate::ids::ConnId;
use std::{
    collections::{BTreeMap, VecDeque},
    net::SocketAddr,
    task::Waker,
};

/// A listener, and the connections that wait for `accept`.
pub(super) struct Listening {
    binding: Binding,
    pub(super) incarnation: u32,
    pub(super) options: TcpOptions,
    pub(super) ready: VecDeque<ConnId>,
    /// The wakers of the tasks that wait in `accept`, keyed by a number that identifies each
    /// waiter.
    pub(super) waiters: BTreeMap<u64, Waker>,
}

impl Listening {
    pub(super) fn is_full(&self) -> bool {
        self.ready.len() >= self.options.backlog.min(BACKLOG)
    }
}

/// Listeners by host and bound address. Loopback and wildcard addresses exist on every host.
#[derive(Default)]
pub(super) struct Listeners(BTreeMap<(usize, SocketAddr), Listening>);

impl Listeners {
    /// Returns whether a listener on `host` prevents `binding`.
    pub(super) fn is_in_use(&self, host: usize, binding: Binding) -> bool {
        self.0
            .iter()
            .any(|((on, _), other)| *on == host && other.binding.overlaps(&binding))
    }

    /// Returns the listener on `host` that receives connections to `target`. One that is bound to
    /// that address takes precedence over a wildcard.
    pub(super) fn receiving(&mut self, host: usize, target: SocketAddr) -> Option<&mut Listening> {
        self.0
            .iter_mut()
            .filter(|((on, _), listening)| *on == host && listening.binding.covers(target))
            .min_by_key(|((_, addr), _)| addr.ip().is_unspecified())
            .map(|(_, listening)| listening)
    }

    /// Returns the listener on `host` that is bound to exactly `addr`.
    pub(super) fn bound_to(&mut self, host: usize, addr: SocketAddr) -> Option<&mut Listening> {
        self.0.get_mut(&(host, addr))
    }

    /// Returns the addresses on which one process listens.
    pub(super) fn of_process(&self, host: usize, incarnation: u32) -> Vec<SocketAddr> {
        self.0
            .iter()
            .filter(|((on, _), listening)| *on == host && listening.incarnation == incarnation)
            .map(|(key, _)| key.1)
            .collect()
    }

    pub(super) fn on_host(&self, host: usize) -> impl Iterator<Item = TcpInfo> {
        let own = self.0.iter().filter(move |((on, _), _)| *on == host);
        own.map(|((_, addr), listening)| TcpInfo {
            receive_queue: listening.ready.len(),
            ..TcpInfo::new(TcpState::Listen, *addr, listening.options)
        })
    }

    /// Returns the number of listeners on all hosts.
    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn insert(&mut self, host: usize, binding: Binding, incarnation: u32) {
        self.0.insert(
            (host, binding.addr),
            Listening {
                binding,
                incarnation,
                options: TcpOptions::default(),
                ready: VecDeque::new(),
                waiters: BTreeMap::new(),
            },
        );
    }

    pub(super) fn remove(&mut self, host: usize, addr: SocketAddr) -> Option<Listening> {
        self.0.remove(&(host, addr))
    }
}
