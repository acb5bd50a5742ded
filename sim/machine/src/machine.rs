//! The [`Machine`] type, its configuration and its state.
//!
//! Each run has one machine, whose state is behind a single lock. A run is single-threaded, so the
//! lock is never contended. It is never held while a task is polled or dropped.

use crate::{
    boot::GUEST,
    call_state::CallObserver,
    clock::{Clock, Timers},
    disk::{DiskProfile, DiskState},
    failpoint_state::FailpointHit,
    host::Host,
    ids::HostId,
    net::{LinkProfile, Network, Nic, Traffic},
    progress::Progress,
    queue::Queue,
    tap::{DeviceEvent, Tap},
    watcher::Watcher,
};
use madsim::time::TimeHandle;
use spin::{Mutex, MutexGuard};
use squall_effect::Probability;
use squall_env::LocalInstant;
use squall_history::{NodeId, Observation, SimTime, stream};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddr},
    sync::{Arc, OnceLock},
    time::Duration,
};

/// The configuration of a [`Machine`].
#[derive(Clone, Debug)]
pub struct MachineConfig {
    /// The timing seed, from which all of the machine's random streams are derived.
    pub world_seed: u64,
    /// The number of node hosts. They are named `n1`, `n2`, ... and have addresses from 10.0.0.1.
    pub nodes: u32,
    /// The number of client hosts. They are named `c1`, `c2`, ... and have addresses from 10.0.1.1.
    pub clients: u32,
    /// The initial behaviour of every link.
    pub link: LinkProfile,
    /// The initial behaviour of every disk.
    pub disk: DiskProfile,
    /// The names of the planted bugs (deliberate defects in the code under test) to enable.
    pub bugs: BTreeSet<String>,
    /// Enables HTTP/2 faults, by tracking each host's HTTP/2 connections and calls.
    pub http2: bool,
    /// An optional time at which all random streams are reseeded, and the seed to use. The run is
    /// unchanged until that time.
    pub reseed: Option<(SimTime, u64)>,
}

impl MachineConfig {
    /// Returns a configuration with three nodes, one client, link latencies of 1 to 10 ms and 2 ms
    /// syncs.
    pub fn minimal(world_seed: u64) -> MachineConfig {
        let (latency_min, latency_max, sync) = (
            Duration::from_millis(1),
            Duration::from_millis(10),
            Duration::from_millis(2),
        );
        MachineConfig {
            world_seed,
            nodes: 3,
            clients: 1,
            link: LinkProfile {
                latency_min,
                latency_max,
                loss: Probability::NEVER,
                bandwidth: None,
            },
            disk: DiskProfile {
                sync_min: sync,
                sync_max: sync,
            },
            bugs: BTreeSet::new(),
            http2: false,
            reseed: None,
        }
    }
}

/// The mutable state of a machine.
pub(crate) struct State {
    pub(crate) queue: Queue,
    pub(crate) timers: Timers,
    pub(crate) hosts: Vec<Host>,
    /// The file system that all hosts share, once one has used it.
    pub(crate) shared: Option<Box<DiskState>>,
    pub(crate) net: Network,
    /// The records of triggered failpoints that [`Machine::take_hits`] has not yet returned.
    pub(crate) hits: Vec<FailpointHit>,
    /// The seed from which the machine's random streams are currently derived. `pending_reseed`
    /// holds the time and seed of a scheduled reseed, if any.
    pub(crate) seed: u64,
    pub(crate) pending_reseed: Option<(SimTime, u64)>,
    pub(crate) watcher: Arc<dyn Watcher>,
    pub(crate) tap: Option<Arc<dyn Tap>>,
}

/// A simulated cluster of hosts and their network. Create one with [`Machine::run`]; the [crate
/// documentation](crate) has an example.
pub struct Machine {
    pub(crate) time: TimeHandle,
    pub(crate) config: MachineConfig,
    /// The values that `Env::limit` returns instead of the defaults.
    pub(crate) limits: OnceLock<BTreeMap<String, usize>>,
    pub(crate) madsim: madsim::runtime::Handle,
    pub(crate) progress: Arc<Progress>,
    pub(crate) call_observer: OnceLock<Arc<dyn CallObserver>>,
    /// The client host whose commands are treated as a service, if there is one.
    pub(crate) serving_host: OnceLock<HostId>,
    /// The machine's mutable state. This is a spin lock, because locking std's mutex costs three
    /// times as much. A spin lock has no poisoning, so the `poisoned` field implements that.
    state: Mutex<State>,
    /// The message of a panic that happened while the lock was held. That is a bug in the machine,
    /// not in the calling process.
    poisoned: OnceLock<String>,
}

/// Creates a host and its network interface.
pub(crate) fn new_host(config: &MachineConfig, id: HostId) -> (Host, Nic) {
    let (letter, subnet, i) = match id.node(config.nodes) {
        Ok(node) => ('n', 0, node.0),
        Err(client) => ('c', 1, client),
    };
    let (label, seed) = (format!("{letter}{i}"), config.world_seed);
    let mut rng = stream(seed, &format!("clock {label}"));
    // Each monotonic clock has a different origin, so code must not compare clocks
    // across hosts.
    let start = LocalInstant(rng.in_range(1_000_000_000..=3_600_000_000_000));
    let ip = Ipv4Addr::new(
        10,
        0,
        subnet,
        u8::try_from(i).expect("a machine has at most 255 nodes and 255 clients"),
    );
    let nic = Nic::new(label.clone(), ip);
    let host = Host {
        pauses: 0,
        freezes: 0,
        clock: Clock::new(start),
        disk: DiskState::new(config.disk.clone(), DiskState::rngs(seed, &label)),
        memory: DiskState::in_memory(),
        guests: Vec::new(),
        boot: None,
        failpoints: Vec::new(),
        preemptions: Vec::new(),
        saw_injected_error: false,
        declined: None,
        incarnations: 0,
        boots: 1,
        must_reboot: false,
        http2: config.http2.then(Arc::default),
        label,
    };
    (host, nic)
}

impl Machine {
    /// Sets the values that [`Env::limit`](squall_env::Env::limit) returns on all hosts, by name.
    ///
    /// # Panics
    /// If they are already set.
    pub fn set_limits(&self, limits: BTreeMap<String, usize>) {
        self.limits
            .set(limits)
            .expect("the limits are set only once");
    }

    /// Creates a machine in the current madsim runtime.
    pub(crate) fn new(
        config: MachineConfig,
        watcher: Arc<dyn Watcher>,
        progress: Arc<Progress>,
    ) -> Arc<Machine> {
        let seed = config.world_seed;
        let ids = (0..(config.nodes + config.clients) as usize).map(HostId);
        let (hosts, nics) = ids.map(|id| new_host(&config, id)).unzip();
        let tap = watcher.tap();
        let net = Network::new(
            seed,
            nics,
            config.link.clone(),
            tap.clone(),
            progress.clone(),
        );
        let state = State {
            shared: None,
            queue: Queue::default(),
            timers: Timers::default(),
            hosts,
            net,
            hits: Vec::new(),
            watcher,
            tap,
            seed,
            pending_reseed: config.reseed,
        };
        Arc::new(Machine {
            time: TimeHandle::current(),
            madsim: madsim::runtime::Handle::current(),
            config,
            progress,
            call_observer: OnceLock::new(),
            serving_host: OnceLock::new(),
            state: Mutex::new(state),
            poisoned: OnceLock::new(),
            limits: OnceLock::new(),
        })
    }

    /// Returns the simulated time since the start of the run, or since the end of its setup phase.
    #[inline]
    pub fn now(&self) -> SimTime {
        self.progress.since_epoch(self.elapsed())
    }

    /// Returns the simulated time including the setup phase.
    #[inline]
    pub fn elapsed(&self) -> SimTime {
        SimTime(self.time.elapsed().as_nanos() as u64)
    }

    #[inline(always)]
    pub(crate) fn lock(&self) -> (SimTime, MutexGuard<'_, State>) {
        (self.elapsed(), self.state.lock())
    }

    /// Records the panic `message` and marks the machine as poisoned, if the machine's lock is
    /// held. The panic hook calls this before the process unwinds.
    pub(crate) fn note_panic(&self, message: &str) {
        if self.state.is_locked() {
            self.poisoned.get_or_init(|| message.to_string());
        }
    }

    /// Panics, ending the run without a result, if an earlier panic happened while the machine's
    /// lock was held.
    #[inline]
    pub(crate) fn assert_not_poisoned(&self) {
        if let Some(message) = self.poisoned.get() {
            panic!("the simulator panicked under the machine's lock: {message}");
        }
    }

    /// Returns the machine's configuration.
    pub fn config(&self) -> &MachineConfig {
        &self.config
    }

    /// Returns the host of a node.
    ///
    /// # Panics
    /// If the machine has no such node.
    pub fn node(&self, id: NodeId) -> HostId {
        assert!(
            id.0 >= 1 && id.0 <= self.config.nodes,
            "there is no node {id}"
        );
        HostId(id.0 as usize - 1)
    }

    /// Returns the `i`th client host, counted from 1.
    ///
    /// # Panics
    /// If the machine has no such client host.
    pub fn client_host(&self, i: u32) -> HostId {
        assert!(
            i >= 1 && (self.config.nodes + i) as usize <= self.lock().1.hosts.len(),
            "there is no client host {i}"
        );
        HostId((self.config.nodes + i) as usize - 1)
    }

    /// Returns the socket address of `port` on `host`.
    pub fn addr(&self, host: HostId, port: u16) -> SocketAddr {
        SocketAddr::new(self.lock().1.net.nics[host.0].ip, port)
    }

    /// Sleeps until simulated time `at`. Unlike a process's timers, this is not affected by clock
    /// faults.
    pub async fn sleep_until(&self, at: SimTime) {
        let deadline = self.time.now_instant() + at.since(self.now());
        let mut sleep = Box::pin(madsim::time::sleep_until(deadline));
        sleep.as_mut().reset(deadline);
        sleep.await;
    }

    /// Returns the simulated time, and whether any link is cut.
    pub fn now_and_cut(&self) -> (SimTime, bool) {
        let (now, state) = self.lock();
        (state.net.since_epoch(now), state.net.any_cut())
    }

    /// Returns the node on `host`, or `None` for a client host.
    pub fn node_of(&self, host: HostId) -> Option<NodeId> {
        host.node(self.config.nodes).ok()
    }
}

impl State {
    /// Borrows the network together with the event queue.
    pub(crate) fn traffic(&mut self) -> Traffic<'_> {
        Traffic {
            net: &mut self.net,
            queue: &mut self.queue,
        }
    }

    /// Asserts that a process that is about to do I/O is the running process of a powered host.
    #[inline]
    pub(crate) fn assert_running(&self, host: usize, incarnation: u32) {
        let running = self.hosts[host].boot.as_ref().map(|boot| boot.incarnation);
        let powered = self.net.nics[host].powered;
        assert!(
            (running == Some(incarnation) && powered) || incarnation == GUEST,
            "incarnation {incarnation} of {} attempted I/O, but the running incarnation is \
             {running:?} (host powered: {powered})",
            self.hosts[host].label
        );
    }

    /// Reseeds all random streams if a reseed is scheduled for `now` or earlier.
    pub(crate) fn reseed_if_due(&mut self, now: SimTime) {
        let Some((_, seed)) = self.pending_reseed.take_if(|(from, _)| *from <= now) else {
            return;
        };
        self.seed = seed;
        self.net.reseed(seed);
        for host in &mut self.hosts {
            host.disk.reseed(DiskState::rngs(seed, &host.label));
            if let Some(boot) = &host.boot {
                boot.reseed(stream(
                    seed,
                    &format!("process {}/{}", host.label, boot.incarnation),
                ));
            }
        }
    }

    /// Powers on a host. After a power loss, its monotonic clock starts again.
    pub(crate) fn power_on(&mut self, now: SimTime, index: usize) {
        /// The seconds that an operating system has run when it starts its services.
        const UPTIME: std::ops::RangeInclusive<u64> = 10..=30;
        self.net.nics[index].powered = true;
        let host = &mut self.hosts[index];
        if std::mem::take(&mut host.must_reboot) {
            host.boots += 1;
            let mut rng = stream(self.seed, &format!("uptime {}/{}", host.label, host.boots));
            host.clock.reboot(now, rng.in_range(UPTIME));
            // The timers of the dead process may not have been dropped yet.
            self.timers.rearm(&mut self.queue, &host.clock, now, index);
        }
    }

    /// Reports that a process exited with a fatal error.
    pub(crate) fn report_fatal_exit(&mut self, now: SimTime, host: HostId, reason: String) {
        self.observe(now, host.0, Observation::Refused { why: reason });
        if self.hosts[host.0].saw_injected_error {
            self.watcher.gave_up(host);
        }
    }

    /// Reports that the process on a host read stored data.
    pub(crate) fn note_disk_read(&self, now: SimTime, host: usize) {
        self.watcher
            .disk_read(self.net.since_epoch(now), HostId(host));
    }

    /// Returns whether a tap (an observer of low-level events) is attached.
    pub(crate) fn has_tap(&self) -> bool {
        self.tap.is_some()
    }

    /// Reports a disk or timer event to the tap (an observer of low-level events), if there is one.
    pub(crate) fn emit(&self, at: SimTime, host: usize, event: DeviceEvent<'_>) {
        if let Some(tap) = &self.tap {
            tap.device(self.net.since_epoch(at), HostId(host), event);
        }
    }

    /// Reports something that happened on `host`, such as a panic, to the run's `Watcher`.
    pub(crate) fn observe(&mut self, now: SimTime, host: usize, observation: Observation) {
        self.watcher.saw(
            self.net.since_epoch(now),
            HostId(host),
            observation,
            self.net.any_cut(),
        );
    }
}
