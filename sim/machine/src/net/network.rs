//! The state of the network: interfaces, links, listeners, connections.

use super::{
    conn::{Body, Conn},
    conns::Conns,
    link::{Link, LinkProfile},
    listeners::Listeners,
};
use crate::{
    ids::{ConnId, HostId},
    queue::Key,
    tap::{Tap, Wire, WireEvent},
};
use squall_history::{SeededStream, SimTime, stream};
use std::{
    collections::{BTreeMap, VecDeque},
    io,
    net::{IpAddr, SocketAddr},
    ops::RangeInclusive,
    sync::Arc,
    task::Waker,
    time::Duration,
};

/// What a process does to a connection that its peer can observe.
pub(super) enum Output {
    Send(Body),
    Close,
}

/// What became of an attempt to connect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Attempt {
    Waiting,
    Established,
    Failed(io::ErrorKind),
}

/// An attempt to connect.
pub(super) struct Connecting {
    pub(super) host: usize,
    pub(super) incarnation: u32,
    pub(super) local: SocketAddr,
    pub(super) remote: SocketAddr,
    pub(super) target: Option<usize>,
    pub(super) started: SimTime,
    pub(super) rto: Duration,
    pub(super) retry: Option<Key>,
    pub(super) waker: Option<Waker>,
    pub(super) attempt: Attempt,
}

/// The ports that the kernel assigns (Linux: `ip_local_port_range`).
pub(super) const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// What the network knows of a host: its interface.
pub(crate) struct Nic {
    /// The host's name.
    pub(crate) label: String,
    /// Its address.
    pub(crate) ip: IpAddr,
    /// Whether its host has power: otherwise nothing is heard, and nothing is answered.
    pub(crate) powered: bool,
    /// Where the next connection from here comes from.
    next_port: u16,
    /// The ticket of the last blocking sync in flight on this host.
    pub(super) blocked_on: Option<u64>,
    /// Output that waits for a blocking sync: the sync's ticket, the connection and its end.
    pub(super) held: VecDeque<(u64, ConnId, usize, Output)>,
}

impl Nic {
    /// That of a host with power.
    pub(crate) fn new(label: String, ip: IpAddr) -> Nic {
        Nic {
            label,
            ip,
            powered: true,
            next_port: *EPHEMERAL_PORTS.start(),
            blocked_on: None,
            held: VecDeque::new(),
        }
    }

    /// A port for a connection from here.
    pub(super) fn take_port(&mut self) -> u16 {
        let port = self.next_port;
        self.next_port = if port == *EPHEMERAL_PORTS.end() {
            *EPHEMERAL_PORTS.start()
        } else {
            port + 1
        };
        port
    }
}

/// The label of the draws that say which requests are sent twice.
const TWICE: &str = "requests that are sent twice";

/// The draws of each link, from each host to each, and whether it is the host's own.
fn link_draws(seed: u64, nics: &[Nic]) -> impl Iterator<Item = (bool, SeededStream)> {
    let draws = move |from: &Nic, to: &Nic| {
        (
            from.label == to.label,
            stream(seed, &format!("link {}>{}", from.label, to.label)),
        )
    };
    nics.iter()
        .flat_map(move |from| nics.iter().map(move |to| draws(from, to)))
}

/// The state of the network.
pub(crate) struct Network {
    links: Vec<Link>,
    /// The hosts' interfaces, in the order of the hosts.
    pub(crate) nics: Vec<Nic>,
    pub(super) conns: Conns,
    pub(super) connecting: BTreeMap<ConnId, Connecting>,
    pub(super) listening: Listeners,
    pub(super) next_conn: u64,
    /// How many links are cut.
    cuts: usize,
    /// Hosts that refuse new connections, and how many faults make them.
    refusing: BTreeMap<usize, u32>,
    /// Which requests are sent twice.
    twice: SeededStream,
    /// Who listens.
    tap: Option<Arc<dyn Tap>>,
}

impl Network {
    pub(crate) fn new(
        world_seed: u64,
        nics: Vec<Nic>,
        profile: LinkProfile,
        tap: Option<Arc<dyn Tap>>,
    ) -> Network {
        let link = |(is_loopback, draws)| {
            if is_loopback {
                Link::loopback(draws)
            } else {
                Link::new(profile.clone(), draws)
            }
        };
        let links = link_draws(world_seed, &nics).map(link).collect();
        Network {
            links,
            nics,
            conns: Conns::default(),
            connecting: BTreeMap::new(),
            listening: Listeners::default(),
            next_conn: 1,
            cuts: 0,
            refusing: BTreeMap::new(),
            twice: stream(world_seed, TWICE),
            tap,
        }
    }

    /// From now on, it draws with another key.
    pub(crate) fn draw_anew(&mut self, seed: u64) {
        self.links
            .iter_mut()
            .zip(link_draws(seed, &self.nics))
            .for_each(|(link, (_, draws))| link.draw_anew(draws));
        self.twice = stream(seed, TWICE);
    }

    /// Tells whoever listens what happens on a connection.
    pub(super) fn tell(
        &self,
        at: SimTime,
        id: ConnId,
        end: usize,
        (from, to): (usize, usize),
        what: WireEvent<'_>,
    ) {
        if let Some(tap) = &self.tap {
            tap.wire(Wire {
                at,
                conn: id.0,
                end,
                from: HostId(from),
                to: HostId(to),
                what,
            });
        }
    }

    /// The link from one host to another.
    pub(crate) fn link(&mut self, from: usize, to: usize) -> &mut Link {
        &mut self.links[from * self.nics.len() + to]
    }

    /// Whether a request from a host to this address is to be sent twice.
    pub(crate) fn sends_twice(&mut self, from: usize, to: SocketAddr) -> bool {
        let Some(to) = self.host_of(to.ip()) else {
            return false;
        };
        self.links[from * self.nics.len() + to].sends_twice(&mut self.twice)
    }

    /// The host that has this address.
    pub(super) fn host_of(&self, ip: IpAddr) -> Option<usize> {
        self.nics.iter().position(|nic| nic.ip == ip)
    }

    /// Whether any link is cut.
    pub(crate) fn any_cut(&self) -> bool {
        self.cuts > 0
    }

    /// Whether new connections to a host are answered with a reset.
    pub(super) fn refuses(&self, host: usize) -> bool {
        self.refusing.get(&host).is_some_and(|times| *times > 0)
    }

    /// Whether nothing gets through from one host to another.
    pub(super) fn is_cut(&self, from: usize, to: usize) -> bool {
        self.links[from * self.nics.len() + to].is_cut()
    }

    /// Cuts one directed link, once more: as many heals are needed.
    pub(crate) fn cut(&mut self, from: usize, to: usize) {
        let newly = !self.is_cut(from, to);
        self.cuts += usize::from(newly);
        self.link(from, to).cut();
    }

    /// Takes one cut back.
    pub(crate) fn heal(&mut self, from: usize, to: usize) {
        self.link(from, to).heal();
        let open = !self.is_cut(from, to);
        self.cuts -= usize::from(open);
    }

    /// Takes every cut, every change of a link and every refusal back.
    pub(crate) fn heal_entirely(&mut self) {
        self.cuts = 0;
        self.links.iter_mut().for_each(Link::heal_entirely);
        self.refusing.clear();
    }

    /// A host answers new connections with a reset, once more (or once less).
    pub(crate) fn refuse(&mut self, host: usize, more: bool) {
        let times = self.refusing.entry(host).or_default();
        *times = if more {
            *times + 1
        } else {
            times
                .checked_sub(1)
                .expect("accepted as often as refused, not oftener")
        };
    }

    /// The connections between two hosts.
    pub(crate) fn between(&self, a: usize, b: usize) -> Vec<ConnId> {
        let ends = [[a, b], [b, a]];
        // One that is dead already may wait for its handles to be dropped.
        let between = |conn: &Conn| {
            ends.contains(&[conn.ends[0].host, conn.ends[1].host])
                && conn.ends.iter().any(|e| e.error.is_none())
        };
        self.conns
            .iter()
            .filter(|(_, conn)| between(conn))
            .map(|(id, _)| id)
            .collect()
    }
}
