//! The state of the network: interfaces, links, listeners, connections.

use super::{
    address::{EPHEMERAL_PORTS, host_ipv6, loopback_for},
    conn::{Body, Conn},
    conns::Conns,
    datagrams::Datagrams,
    gate::{CutOffKind, Gate},
    host_faults::HostFaults,
    host_record::Standing,
    link::{Link, LinkProfile},
    listeners::Listeners,
    options::TcpOptions,
    relay::Relays,
    states::TimeWaits,
};
use crate::{
    ids::{ConnId, HostId},
    progress::Progress,
    queue::Key,
    tap::{Loss, PacketEvent, Tap, Wire, WireEvent},
};
use squall_history::{SeededStream, SimTime, stream};
use std::{
    collections::{BTreeMap, VecDeque},
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
    task::Waker,
    time::Duration,
};

/// An action that a process takes on a connection and that the peer can observe.
pub(super) enum Output {
    Send(Body),
    Close,
}

/// The status of a connection attempt.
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
    pub(super) options: TcpOptions,
}

impl Connecting {
    /// Returns the time at which the attempt fails if it gets no response.
    pub(super) fn deadline(&self) -> SimTime {
        self.started + self.options.connect_timeout
    }
}

/// A host's network interface.
pub(crate) struct Nic {
    /// The host's name.
    pub(crate) label: String,
    /// The host's IPv4 address.
    pub(crate) ip: IpAddr,
    ipv6: IpAddr,
    /// The address that the host had at the start of the run.
    pub(crate) first_ip: Ipv4Addr,
    /// The address that the host had at its latest start.
    pub(super) published_ip: IpAddr,
    pub(super) standing: Standing,
    /// False while the host has no power. It then neither receives nor responds.
    pub(crate) powered: bool,
    /// The last boot that has completed all its responses and exited.
    pub(super) drained_boot: Option<u32>,
    /// The next ephemeral port to assign.
    next_port: u16,
    pub(super) time_waits: TimeWaits,
    /// The id of the latest blocking disk sync that is in flight on this host, if any.
    pub(super) blocked_on: Option<u64>,
    /// The network output that is held back until a blocking sync completes. Each element holds the
    /// sync's id, the connection, the sending end and the output.
    pub(super) held: VecDeque<(u64, ConnId, usize, Output)>,
}

impl Nic {
    /// Creates the interface of a host that has power.
    pub(crate) fn new(label: String, ip: Ipv4Addr) -> Nic {
        Nic {
            label,
            ip: ip.into(),
            ipv6: host_ipv6(ip).into(),
            first_ip: ip,
            published_ip: ip.into(),
            standing: Standing::Member,
            powered: true,
            drained_boot: None,
            next_port: *EPHEMERAL_PORTS.start(),
            time_waits: TimeWaits::default(),
            blocked_on: None,
            held: VecDeque::new(),
        }
    }

    pub(super) fn ipv4(&self) -> Ipv4Addr {
        match self.ip {
            IpAddr::V4(ip) => ip,
            IpAddr::V6(_) => unreachable!("the main address of a host is an IPv4 address"),
        }
    }

    /// Gives the host the address `ip`, and returns its previous one.
    pub(super) fn replace_address(&mut self, ip: Ipv4Addr) -> Ipv4Addr {
        let previous = self.ipv4();
        (self.ip, self.ipv6) = (ip.into(), host_ipv6(ip).into());
        previous
    }

    fn has_address(&self, ip: IpAddr) -> bool {
        ip == self.ip || ip == self.ipv6
    }

    /// Returns whether `ip` is the host's own address, a loopback address or a wildcard address.
    pub(super) fn can_bind(&self, ip: IpAddr) -> bool {
        self.has_address(ip) || ip.is_loopback() || ip.is_unspecified()
    }

    /// Returns the address from which the host sends to `remote`.
    pub(super) fn source_for(&self, remote: IpAddr) -> IpAddr {
        match remote {
            _ if remote.is_loopback() => loopback_for(remote),
            IpAddr::V4(_) => self.ip,
            IpAddr::V6(_) => self.ipv6,
        }
    }

    /// Assigns the next ephemeral TCP port.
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

/// The label of the random stream that selects requests to duplicate.
const DUPLICATE_LABEL: &str = "requests that are sent twice";

/// Returns a random stream for each directed link between two hosts, paired with a flag that is
/// true for a loopback link.
fn link_rngs(seed: u64, nics: &[Nic]) -> impl Iterator<Item = (bool, SeededStream)> {
    let rng = move |from: &Nic, to: &Nic| {
        (
            from.label == to.label,
            stream(seed, &format!("link {}>{}", from.label, to.label)),
        )
    };
    nics.iter()
        .flat_map(move |from| nics.iter().map(move |to| rng(from, to)))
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
    pub(super) datagrams: Datagrams,
    pub(crate) gate: Gate,
    pub(crate) relays: Relays,
    /// The seed of `datagram_rngs` and `piece_rngs`.
    seed: u64,
    /// The random stream of each directed link that has carried a datagram. Datagrams do not draw
    /// from the link's own stream, so they never change the latency of a TCP segment.
    datagram_rngs: BTreeMap<(usize, usize), SeededStream>,
    /// True if the streams between hosts arrive in pieces.
    pub(crate) splits_streams: bool,
    /// The random stream that splits the data on each directed link.
    piece_rngs: BTreeMap<(usize, usize), SeededStream>,
    /// The number of links that are cut.
    cuts: usize,
    /// The faults of each host that concern all its links.
    pub(crate) host_faults: Vec<HostFaults>,
    /// The addresses that hosts have given up, oldest first, each with its host.
    pub(super) former_addresses: Vec<(Ipv4Addr, usize)>,
    /// The number of changes to the hosts' addresses and standings.
    pub(super) version: u32,
    /// True if programs must look up other hosts by DNS.
    pub(super) resolves_by_dns: bool,
    /// The random stream that selects requests to duplicate.
    duplicate_rng: SeededStream,
    tap: Option<Arc<dyn Tap>>,
    pub(super) progress: Arc<Progress>,
    /// The time that observers see as 0.
    pub(crate) epoch: SimTime,
}

impl Network {
    pub(crate) fn is_listening(&self, host: usize, incarnation: u32) -> bool {
        !self.listening.of_process(host, incarnation).is_empty()
    }

    pub(crate) fn new(
        world_seed: u64,
        nics: Vec<Nic>,
        profile: LinkProfile,
        tap: Option<Arc<dyn Tap>>,
        progress: Arc<Progress>,
    ) -> Network {
        let mut network = Network {
            links: Vec::new(),
            nics: Vec::new(),
            host_faults: Vec::new(),
            former_addresses: Vec::new(),
            version: 0,
            resolves_by_dns: false,
            conns: Conns::default(),
            connecting: BTreeMap::new(),
            listening: Listeners::default(),
            next_conn: 1,
            datagrams: Datagrams::default(),
            gate: Gate::default(),
            relays: Relays::default(),
            seed: world_seed,
            datagram_rngs: BTreeMap::new(),
            splits_streams: false,
            piece_rngs: BTreeMap::new(),
            cuts: 0,
            duplicate_rng: stream(world_seed, DUPLICATE_LABEL),
            tap,
            progress,
            epoch: SimTime(0),
        };
        network.extend(nics, &profile);
        network
    }

    /// Adds hosts, and gives `profile` to all links between different hosts.
    pub(crate) fn extend(&mut self, nics: Vec<Nic>, profile: &LinkProfile) {
        let (before, mut existing) = (self.nics.len(), std::mem::take(&mut self.links).into_iter());
        self.nics.extend(nics);
        let count = self.nics.len();
        self.host_faults.resize(count, HostFaults::default());
        for (index, (is_loopback, rng)) in link_rngs(self.seed, &self.nics).enumerate() {
            let exists = index / count < before && index % count < before;
            let link = exists.then(|| existing.next()).flatten();
            let mut link = link.unwrap_or_else(|| Link::loopback(rng));
            if !is_loopback {
                link.set_profile(profile.clone());
            }
            self.links.push(link);
        }
    }

    /// Converts a time to the one that observers see.
    #[inline]
    pub(crate) fn since_epoch(&self, time: SimTime) -> SimTime {
        SimTime(time.0.saturating_sub(self.epoch.0))
    }

    /// Restarts the network's random streams from `seed`.
    pub(crate) fn reseed(&mut self, seed: u64) {
        self.links
            .iter_mut()
            .zip(link_rngs(seed, &self.nics))
            .for_each(|(link, (_, rng))| link.reseed(rng));
        self.duplicate_rng = stream(seed, DUPLICATE_LABEL);
        self.seed = seed;
        self.datagram_rngs.clear();
        self.piece_rngs.clear();
    }

    /// Reports an event on a connection to the tap (an observer of low-level events), if there is
    /// one.
    pub(super) fn emit(
        &self,
        at: SimTime,
        id: ConnId,
        end: usize,
        (from, to): (usize, usize),
        event: WireEvent<'_>,
    ) {
        if let Some(tap) = &self.tap {
            tap.wire(Wire {
                at: self.since_epoch(at),
                conn: id.0,
                end,
                from: HostId(from),
                to: HostId(to),
                what: event,
            });
        }
    }

    /// Reports a datagram or a corrupted segment to the tap, if there is one.
    pub(super) fn emit_packet(
        &self,
        at: SimTime,
        from: usize,
        to: usize,
        mut event: PacketEvent<'_>,
    ) {
        if let Some(tap) = &self.tap {
            if let PacketEvent::Corrupted { arrives, .. } = &mut event {
                *arrives = self.since_epoch(*arrives);
            }
            tap.packet(self.since_epoch(at), HostId(from), HostId(to), event);
        }
    }

    /// Makes every link drop the segments that it corrupts.
    pub(crate) fn verify_checksums(&mut self) {
        for link in &mut self.links {
            link.verifies_checksums = true;
        }
    }

    /// Returns whether the streams from one host to another arrive in pieces.
    pub(super) fn splits(&self, from: usize, to: usize) -> bool {
        self.splits_streams && from != to
    }

    /// Returns a connection, with the random stream that splits its data from one host to another.
    pub(super) fn with_piece_rng(
        &mut self,
        id: ConnId,
        from: usize,
        to: usize,
    ) -> (&mut Conn, &mut SeededStream) {
        let rng = self.piece_rngs.entry((from, to)).or_insert_with(|| {
            let (from, to) = (&self.nics[from].label, &self.nics[to].label);
            stream(self.seed, &format!("pieces {from}>{to}"))
        });
        let conn = self.conns.get_mut(id);
        (conn.expect("a connection that sends must exist"), rng)
    }

    /// Returns the link from one host to another.
    pub(crate) fn link(&mut self, from: usize, to: usize) -> &mut Link {
        &mut self.links[from * self.nics.len() + to]
    }

    /// Decides whether a fault duplicates a request from host `from` to the address `to`.
    pub(crate) fn should_duplicate(&mut self, from: usize, to: SocketAddr) -> bool {
        let Some(to) = self.host_of(to.ip()) else {
            return false;
        };
        self.links[from * self.nics.len() + to].should_duplicate(&mut self.duplicate_rng)
    }

    /// Returns when each copy of a datagram of `len` bytes arrives, or why it is lost.
    pub(super) fn datagram_arrivals(
        &mut self,
        now: SimTime,
        from: usize,
        to: usize,
        len: usize,
    ) -> Vec<Result<SimTime, Loss>> {
        let rng = self.datagram_rngs.entry((from, to)).or_insert_with(|| {
            let (from, to) = (&self.nics[from].label, &self.nics[to].label);
            stream(self.seed, &format!("datagrams {from}>{to}"))
        });
        self.links[from * self.nics.len() + to].datagram_arrivals(now, len, rng)
    }

    /// Returns the host that has this address.
    pub(crate) fn host_of(&self, ip: IpAddr) -> Option<usize> {
        self.nics.iter().position(|nic| nic.has_address(ip))
    }

    /// Returns whether any link is cut.
    pub(crate) fn any_cut(&self) -> bool {
        self.cuts > 0
    }

    /// Returns whether the link from one host to another is cut, for traffic that needs it.
    pub(super) fn is_cut(&self, from: usize, to: usize) -> bool {
        let link = &self.links[from * self.nics.len() + to];
        let is_cut = link.is_cut();
        if is_cut {
            link.has_met_cut.set(true);
        }
        is_cut || self.gate.has(CutOffKind::Silence, from, to)
    }

    /// Cuts one directed link. Cuts are counted, so each needs its own heal.
    pub(crate) fn cut(&mut self, from: usize, to: usize) {
        let newly = !self.link(from, to).is_cut();
        self.cuts += usize::from(newly);
        self.link(from, to).cut();
    }

    /// Reverts one cut of the link from host `from` to host `to`.
    pub(crate) fn heal(&mut self, from: usize, to: usize) {
        self.link(from, to).heal();
        let open = !self.link(from, to).is_cut();
        self.cuts -= usize::from(open);
    }

    /// Reverts all network faults: cut links, degraded links, and the faults of hosts.
    pub(crate) fn heal_all(&mut self) {
        self.cuts = 0;
        self.links.iter_mut().for_each(Link::heal_all);
        self.host_faults.iter_mut().for_each(HostFaults::end_all);
    }

    /// Asserts that no fault affects `host`'s listeners or outgoing links.
    pub(crate) fn assert_no_faults(&self, host: usize) {
        let from = &self.nics[host].label;
        let faults = self.host_faults[host].active();
        assert!(faults.is_empty(), "{from} still has {faults:?}");
        for (link, to) in self.links[host * self.nics.len()..].iter().zip(&self.nics) {
            let (to, changes) = (&to.label, link.changes());
            assert!(!link.is_cut(), "the link {from}>{to} is still cut");
            assert!(
                changes.is_empty(),
                "the link {from}>{to} still has the faults {changes:?}"
            );
        }
    }

    /// Asserts that the cached count of cut links is correct, and that no sockets remain. Call this
    /// after all hosts have lost power.
    pub(crate) fn audit_powered_off(&self) {
        let cuts = self.links.iter().filter(|link| link.is_cut()).count();
        assert!(
            cuts == self.cuts,
            "{cuts} links are cut, but the cached count of cut links is {}",
            self.cuts
        );
        let conns = self.conns.iter().count();
        let connecting = self.connecting.len();
        let listeners = self.listening.count() + self.datagrams.sockets.len();
        assert!(
            conns + connecting + listeners == 0,
            "{conns} connections, {connecting} connection attempts and {listeners} listeners \
             outlived their hosts"
        );
    }

    /// Returns the live connections between two hosts.
    pub(crate) fn between(&self, a: usize, b: usize) -> Vec<ConnId> {
        let ends = [[a, b], [b, a]];
        // A failed connection stays in the table until its handles are dropped.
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
