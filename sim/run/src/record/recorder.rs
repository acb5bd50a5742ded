//! Writes the history, derives named events from its entries, and wakes the tasks that wait for
//! those events.

use crate::{
    faults::inferred_leader::InferredLeader,
    record::{
        admin_outcomes::AdminOutcomes,
        assertions::Assertions,
        error_lines::{ErrorLines, HealthyLines},
        events::{DerivedEvent, EventDeriver},
        invariants::{CapturedValues, Invariants, Source},
        io_tracker::IoTracker,
        monitor::{ContinueFn, Monitor},
        skipped_tests::SkippedTests,
        tee::tee,
        watched::{Leaders, Watched},
    },
    service_events::ServiceEvents,
};
use squall_effect::{
    Party,
    budget::{Configuration, Voters},
};
use squall_history::{
    ClientId, EffectChange, Entry, EntryKind, Event, History, Incident, IncidentKind, LogSummary,
    NodeId, Notice, Observation, OpId, ReplicaGroup, SimTime, assertions::SdkReport,
    calls::Callers, incidents,
};
use squall_judge::Elections;
use squall_machine::{HostId, Tap, Watcher};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    future::{Future, poll_fn},
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll, Waker},
};

/// The maximum number of entries in a history. Later entries are dropped, and
/// [`Run::overflowed`](crate::Run::overflowed) is set.
pub const HISTORY_MAX: usize = 4_000_000;
/// The initial capacity of a history, in entries. Untouched memory is free, whereas growing the
/// vector briefly needs two copies.
const HISTORY_CAPACITY: usize = 1 << 17;

/// An occurrence of an event that can trigger a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AwaitedEvent {
    pub(crate) at: SimTime,
    pub(crate) event: Event,
    pub(crate) subject: Option<Party>,
    /// The operation whose success has caused it.
    pub(crate) op: Option<OpId>,
}

struct RecorderState {
    history: History,
    events: EventDeriver,
    elections: Elections,
    admin: AdminOutcomes,
    assertions: Assertions,
    invariants: Invariants,
    error_lines: ErrorLines,
    node_errors: BTreeMap<NodeId, String>,
    skipped_tests: SkippedTests,
    refused_calls: BTreeSet<String>,
    /// The names of the omissions that the nodes have reported.
    omissions: BTreeSet<String>,
    /// The observations that each node's unfinished lines report, unless they are continued.
    unfinished: BTreeMap<NodeId, Vec<Observation>>,
    /// See [`Recorder::note_printable`].
    printable: BTreeMap<String, bool>,
    /// The tests that have passed, by command.
    passed_tests: BTreeMap<String, BTreeSet<String>>,
    inferred: Option<InferredLeader>,
    watched: Option<Watched>,
    /// The events that can trigger faults. Their occurrences are queued in `unseen`.
    awaited: BTreeSet<Event>,
    unseen: VecDeque<AwaitedEvent>,
    event_waker: Option<Waker>,
    /// The first occurrence of each event, if those are noted.
    first_events: Option<BTreeMap<Event, SimTime>>,
    /// The hosts whose process exited because of an injected error.
    fault_exits: VecDeque<HostId>,
    fault_exit_waker: Option<Waker>,
    /// The nodes whose disks hold corrupted data.
    damaged: BTreeSet<NodeId>,
    /// The message of a panic in the harness itself, if there was one.
    harness_failure: Option<String>,
    overflowed: bool,
    /// See [`Recorder::take_success`].
    has_success: bool,
    has_effect: bool,
    /// True while entries only update the recorder's state, and are left out of the history.
    is_muted: bool,
    /// The callback that may stop the run early.
    monitor: Option<Monitor>,
    /// True once the `monitor` callback has stopped the run early.
    stopped: bool,
    stop_waker: Option<Waker>,
}

/// The recorder's results at the end of a run.
pub(crate) struct Recorded {
    pub(crate) history: History,
    pub(crate) overflowed: bool,
    pub(crate) stopped: bool,
    pub(crate) harness_failure: Option<String>,
}

/// The writer of one run's history. The simulated machine calls the recorder while holding its own
/// lock, so the recorder must not call back into the machine.
pub(crate) struct Recorder {
    nodes: u32,
    tap: Option<Arc<dyn Tap>>,
    /// The tracker of messages and disk reads, present if
    /// [`Catalog::tracks_io`](crate::Catalog::tracks_io) is true. The simulated machine then reports its
    /// I/O events to this tracker.
    pub(crate) io: Option<Arc<IoTracker>>,
    pub(crate) healthy_lines: HealthyLines,
    state: Mutex<RecorderState>,
}

impl Watcher for Recorder {
    fn saw(&self, at: SimTime, host: HostId, saw: Observation, any_cut: bool) {
        match host.node(self.nodes) {
            Ok(node) => self.record((at, any_cut), EntryKind::Node { node, saw }),
            // A client is part of the harness, so its panic is not a verdict on the system.
            Err(client) => {
                if let Observation::Panicked { message } = saw {
                    self.lock()
                        .harness_failure
                        .get_or_insert(format!("client c{client} panicked: {message}"));
                }
            }
        }
    }

    fn notice(&self, at: SimTime, notice: Notice, any_cut: bool) {
        self.record((at, any_cut), notice.into());
    }

    fn refused(&self, call: &str) {
        self.lock().refused_calls.insert(call.to_string());
    }

    fn omitted(&self, t: SimTime, omission: squall_history::Omission) {
        let mut state = self.lock();
        // It counts even while the recorder is muted, and no run ends differently for it.
        if !state.stopped && state.omissions.insert(omission.name.clone()) {
            let what = Notice::Unchecked(omission).into();
            state.history.push(Entry { t, what });
        }
    }

    fn gave_up(&self, host: HostId) {
        let mut state = self.lock();
        state.fault_exits.push_back(host);
        state
            .fault_exit_waker
            .take()
            .into_iter()
            .for_each(Waker::wake);
    }

    fn disk_read(&self, _at: SimTime, host: HostId) {
        if let Some(io) = &self.io {
            io.disk_read(host);
        }
    }

    fn sdk_report(&self, at: SimTime, report: SdkReport<'_>) -> bool {
        let is_first_setup = matches!(report, SdkReport::SetupComplete)
            && !self.with_assertions(|it| it.is_setup_complete);
        let is_overdue = is_first_setup && self.has_had_faults();
        self.with_assertions(|it| {
            it.is_setup_overdue |= is_overdue;
            it.add(at, report)
        })
    }

    fn was_disturbed(&self) -> bool {
        let is_stop = |it: &EntryKind| {
            matches!(
                it,
                EntryKind::Node {
                    saw: Observation::Stopped,
                    ..
                }
            )
        };
        self.has_had_faults() || self.has_recorded(is_stop)
    }

    fn tap(&self) -> Option<Arc<dyn Tap>> {
        self.tap.clone()
    }
}

impl Recorder {
    /// Creates a recorder for a machine with `nodes` node hosts. `service_events` detects the
    /// service's own events.
    pub(crate) fn new(
        nodes: u32,
        service_events: Box<dyn ServiceEvents>,
        tap: Option<Arc<dyn Tap>>,
        tracks_io: bool,
    ) -> Recorder {
        let io = tracks_io.then(|| Arc::new(IoTracker::new(nodes)));
        let tap = io.clone().map(|io| tee(io, tap.clone())).or(tap);
        let state = RecorderState {
            history: History::with_capacity(HISTORY_CAPACITY),
            events: EventDeriver::new(service_events),
            elections: Elections::default(),
            admin: AdminOutcomes::default(),
            assertions: Assertions::default(),
            invariants: Invariants::default(),
            error_lines: ErrorLines::default(),
            node_errors: BTreeMap::new(),
            skipped_tests: SkippedTests::default(),
            refused_calls: BTreeSet::new(),
            omissions: BTreeSet::new(),
            unfinished: BTreeMap::new(),
            printable: BTreeMap::new(),
            passed_tests: BTreeMap::new(),
            inferred: None,
            watched: None,
            awaited: BTreeSet::new(),
            unseen: VecDeque::new(),
            event_waker: None,
            first_events: None,
            fault_exits: VecDeque::new(),
            fault_exit_waker: None,
            damaged: BTreeSet::new(),
            harness_failure: None,
            overflowed: false,
            has_success: false,
            has_effect: false,
            is_muted: false,
            monitor: None,
            stopped: false,
            stop_waker: None,
        };
        Recorder {
            nodes,
            tap,
            io,
            healthy_lines: HealthyLines::default(),
            state: Mutex::new(state),
        }
    }

    fn lock(&self) -> MutexGuard<'_, RecorderState> {
        self.state.lock().expect("this mutex is never poisoned")
    }

    /// Appends an entry to the history.
    pub(crate) fn record(&self, (now, any_cut): (SimTime, bool), what: EntryKind) {
        if let Some(io) = &self.io {
            io.observe(&what);
        }
        self.lock().record(now, what, any_cut);
    }

    /// Starts or stops to leave all entries out of the history.
    pub(crate) fn set_muted(&self, is_muted: bool) {
        self.lock().is_muted = is_muted;
    }

    /// Returns whether any entry so far matches. This scans the history.
    pub(crate) fn has_recorded(&self, matches: impl Fn(&EntryKind) -> bool) -> bool {
        self.lock().history.iter().any(|entry| matches(&entry.what))
    }

    /// Applies `read` to the history so far.
    pub(crate) fn inspect<T>(&self, read: impl FnOnce(&[Entry]) -> T) -> T {
        read(&self.lock().history)
    }

    /// Returns whether an operation has succeeded since the last call.
    pub(crate) fn take_success(&self) -> bool {
        std::mem::take(&mut self.lock().has_success)
    }

    /// Returns whether a fault has fired or the heal has begun, without a search of the history.
    pub(crate) fn has_effect(&self) -> bool {
        self.lock().has_effect
    }

    /// Returns whether any fault has fired so far.
    pub(crate) fn has_had_faults(&self) -> bool {
        let heal = squall_history::FaultRef::heal();
        self.has_recorded(|it| matches!(it, EntryKind::Effect(effect) if effect.fault != heal))
    }

    /// Sets the events that [`Recorder::poll_event`] returns from now on.
    pub(crate) fn await_events(&self, events: BTreeSet<Event>) {
        self.lock().awaited = events;
    }

    /// Makes [`Recorder::poll_event`] return an event that is not derived from the history.
    pub(crate) fn announce(&self, at: SimTime, event: Event, subject: Party) {
        self.lock().announce(AwaitedEvent {
            at,
            event,
            subject: Some(subject),
            op: None,
        });
    }

    /// Takes the next occurrence of an event set with [`Recorder::await_events`].
    pub(crate) fn poll_event(&self, cx: &Context<'_>) -> Poll<AwaitedEvent> {
        let mut state = self.lock();
        let awaited = state.unseen.pop_front();
        if awaited.is_none() {
            state.event_waker = Some(cx.waker().clone());
        }
        awaited.map_or(Poll::Pending, Poll::Ready)
    }

    /// Starts to note the first occurrence of each event.
    pub(crate) fn note_first_events(&self) {
        self.lock().first_events = Some(BTreeMap::new());
    }

    /// Returns those occurrences, by the name of the event.
    pub(crate) fn first_events(&self) -> BTreeMap<String, SimTime> {
        let state = self.lock();
        let all = state.first_events.iter().flatten();
        all.map(|(event, at)| (event.name().to_string(), *at))
            .collect()
    }

    /// Waits until a process exits because of an injected error, and returns its host.
    pub(crate) async fn next_fault_exit(&self) -> HostId {
        poll_fn(|cx| {
            let mut state = self.lock();
            state.fault_exit_waker = Some(cx.waker().clone());
            state
                .fault_exits
                .pop_front()
                .map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// Discards the exits that [`Recorder::next_fault_exit`] has not yet returned.
    pub(crate) fn clear_fault_exits(&self) {
        self.lock().fault_exits.clear();
    }

    /// Returns the node that most recently became leader, if it is still running. If the leader is
    /// inferred, returns the best guess.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.lock().leader()
    }

    /// Returns the reported leader of one of the groups 0 to `last_group`, if it is still running.
    pub(crate) fn leader_of(&self, group: ReplicaGroup, last_group: u64) -> Option<NodeId> {
        self.lock().events.leader_of(group, last_group)
    }

    /// Notes that the next operation of `client` is that of a `send` fault.
    pub(crate) fn note_order(&self, client: ClientId) {
        let mut state = self.lock();
        let watched = state.watched.as_mut();
        if let Some(all) = watched.and_then(|watched| watched.acknowledgements.as_mut()) {
            all.ordered.insert(client);
        }
    }

    /// Returns whether `op` is that of a `send` fault, if the plan names `send-acknowledged`.
    pub(crate) fn was_sent(&self, op: OpId) -> bool {
        let state = self.lock();
        let watched = state.watched.as_ref();
        let all = watched.and_then(|watched| watched.acknowledgements.as_ref());
        all.is_some_and(|all| all.sent.contains(&op))
    }

    /// Returns whether `as` has given this name to a node, if the plan selects nodes by name.
    pub(crate) fn has_named_node(&self, name: &str) -> bool {
        let state = self.lock();
        let watched = state.watched.as_ref();
        let hosts = watched.and_then(|watched| watched.names.get(name));
        hosts.is_some_and(|hosts| hosts.iter().any(|host| matches!(host, Party::Node(_))))
    }

    /// Notes whether a program has the words of the line that reports the event `name`. One that has
    /// them is enough.
    pub(crate) fn note_printable(&self, name: &str, has_words: bool) {
        *self.lock().printable.entry(name.to_string()).or_default() |= has_words;
    }

    /// Returns what [`Self::note_printable`] has noted, or `None` if the event is not that of a line.
    pub(crate) fn is_printable(&self, name: &str) -> Option<bool> {
        self.lock().printable.get(name).copied()
    }

    /// Returns whether `node` is now one of the nodes `on`.
    pub(crate) fn is_among(&self, on: Callers, node: NodeId) -> bool {
        let state = self.lock();
        match &state.watched {
            Some(watched) => {
                let leaders = Leaders {
                    first: state.leader(),
                    reported: &state.events,
                };
                watched.is_among(on, node, leaders)
            }
            None => on.includes(node, || state.leader()),
        }
    }

    /// Notes that `name` now means these hosts.
    pub(crate) fn bind(&self, name: &str, hosts: &[Party]) {
        if let Some(watched) = &mut self.lock().watched {
            watched.names.insert(name.to_string(), hosts.to_vec());
        }
    }

    pub(crate) fn has_begun_final_reads(&self) -> bool {
        self.lock().events.in_final_reads
    }

    /// Starts to derive the events that only some plans name.
    pub(crate) fn derive_also(&self, mut watched: Watched) {
        let mut state = self.lock();
        for entry in &state.history {
            watched.recall(&entry.what);
        }
        state.watched = Some(watched);
    }

    /// Like [`Self::leader`], but never guesses.
    pub(crate) fn reported_leader(&self) -> Option<NodeId> {
        self.lock().events.leader()
    }

    /// Starts to infer the leader.
    pub(crate) fn infer_leader(&self, mut inferred: InferredLeader) {
        let mut state = self.lock();
        // The operations of a warm-up say nothing without the traffic that they caused.
        let history = state.history.iter();
        for entry in history.filter(|it| matches!(it.what, EntryKind::Node { .. })) {
            inferred.observe(entry.t, &entry.what);
        }
        state.inferred = Some(inferred);
    }

    /// Notes that data from a node has reached another host.
    pub(crate) fn delivered(&self, at: SimTime, from: NodeId, to: Party, bytes: usize) {
        self.infer(at, |inferred| inferred.delivered(at, from, to, bytes));
    }

    /// Notes that a node has printed a line.
    pub(crate) fn printed(&self, at: SimTime, node: NodeId, line: &str) {
        self.infer(at, |inferred| inferred.printed(at, node, line));
    }

    fn infer(&self, at: SimTime, step: impl FnOnce(&mut InferredLeader) -> Vec<DerivedEvent>) {
        let state = &mut *self.lock();
        if !state.stopped
            && !state.overflowed
            && let Some(inferred) = &mut state.inferred
        {
            let mut events = step(inferred);
            state.add_watched(None, &mut events);
            state.publish(at, events, None);
        }
    }

    /// Calls `inspect` with the elections so far. It must not use the recorder or the machine.
    pub(crate) fn with_elections<T>(&self, inspect: impl FnOnce(&Elections) -> T) -> T {
        inspect(&self.lock().elections)
    }

    /// Calls `access` with the open admin requests. It must not use the recorder or the machine.
    pub(crate) fn with_admin<T>(&self, access: impl FnOnce(&mut AdminOutcomes) -> T) -> T {
        access(&mut self.lock().admin)
    }

    /// Calls `access` with the SDK messages so far. It must not use the recorder or the machine.
    pub(crate) fn with_assertions<T>(&self, access: impl FnOnce(&mut Assertions) -> T) -> T {
        access(&mut self.lock().assertions)
    }

    /// Calls `access` with the invariants. It must not use the recorder or the machine.
    pub(crate) fn with_invariants<T>(&self, access: impl FnOnce(&mut Invariants) -> T) -> T {
        access(&mut self.lock().invariants)
    }

    /// Checks the values that a node has reported, and records a violation. A node whose disk holds
    /// corrupted data may report anything.
    pub(crate) fn capture(&self, source: Source, any_cut: bool, values: CapturedValues<'_>) {
        let mut state = self.lock();
        if !state.damaged.contains(&source.node)
            && let Some(incident) = state.invariants.add(source, values)
        {
            let host = Party::Node(source.node);
            let what = Notice::Incident { host, incident }.into();
            // Each invariant is reported once, so its violation must not be left out.
            let was_muted = std::mem::take(&mut state.is_muted);
            state.record(source.at, what, any_cut);
            state.is_muted = was_muted;
        }
    }

    /// Notes a line of output that reads like an error, unless corrupted data explains it.
    pub(crate) fn note_error_line(&self, at: SimTime, node: NodeId, text: String) {
        let state = &mut *self.lock();
        if !state.damaged.contains(&node) {
            state.error_lines.add(at, node, text, state.has_effect);
        }
    }

    /// Notes the error that reports quote for a node.
    pub(crate) fn note_node_error(&self, node: NodeId, error: String) {
        self.lock().node_errors.insert(node, error);
    }

    /// Notes the tests that a passing execution of `command` has skipped.
    pub(crate) fn note_skipped_tests(&self, command: &str, skipped: &[String]) {
        self.lock().skipped_tests.add(command, skipped);
    }

    /// Replaces the observations that are recorded if `node` stops before it finishes its lines.
    pub(crate) fn set_unfinished(&self, node: NodeId, observations: Vec<Observation>) {
        self.lock().unfinished.insert(node, observations);
    }

    /// Records what the unfinished lines of all nodes report.
    pub(crate) fn finish_lines(&self, (now, any_cut): (SimTime, bool)) {
        let mut state = self.lock();
        for node in Vec::from_iter(state.unfinished.keys().copied()) {
            state.finish_lines(now, node, any_cut);
        }
    }

    /// Notes that a test of `command` has passed.
    pub(crate) fn note_passed_test(&self, command: &str, test: &str) {
        let mut state = self.lock();
        let tests = state.passed_tests.entry(command.to_string()).or_default();
        tests.insert(test.to_string());
    }

    /// Appends the summaries of the output and of the assertions, and the entry that ends the history.
    pub(crate) fn finish(&self, now: (SimTime, bool), last: EntryKind) {
        let unconfirmed = self.with_admin(AdminOutcomes::finish);
        for effect in unconfirmed {
            self.record(now, EntryKind::Effect(Box::new(effect)));
        }
        self.lock().summarize_logs(now.0);
        for what in self
            .with_assertions(Assertions::finish)
            .into_iter()
            .chain([last])
        {
            self.record(now, what);
        }
    }

    pub(crate) fn has_endless_loop(&self) -> bool {
        self.inspect(|history| incidents(history).any(|it| it.2.kind == IncidentKind::EndlessLoop))
    }

    /// Ends the history of an aborted run, and returns the time of its last entry.
    pub(crate) fn finish_aborted(&self, reason: String) -> SimTime {
        self.drop_monitor();
        self.set_muted(false);
        let at = self.inspect(|history| history.last().map_or(SimTime(0), |it| it.t));
        let incident = Incident::new(IncidentKind::Aborted, reason, vec![]);
        let host = Party::Node(NodeId(1));
        self.finish((at, false), Notice::Incident { host, incident }.into());
        at
    }

    /// Returns the client that believes it holds the exclusive resource, such as a lock.
    pub(crate) fn holder(&self) -> Option<ClientId> {
        self.lock().events.holder()
    }

    /// Returns the last reported members of the cluster, or `None` before the first report.
    pub(crate) fn members(&self) -> Option<BTreeSet<NodeId>> {
        self.lock().events.members()
    }

    /// Notes that the node's disk was replaced, and so holds no corrupted data.
    pub(crate) fn forget_damage(&self, node: NodeId) {
        let mut state = self.lock();
        state.damaged.remove(&node);
        state.invariants.forget(node);
    }

    /// Returns whether the node's disk holds corrupted data.
    pub(crate) fn is_damaged(&self, node: NodeId) -> bool {
        self.lock().damaged.contains(&node)
    }

    /// Returns the last reported voters.
    pub(crate) fn voters(&self) -> BTreeSet<NodeId> {
        self.lock().events.voters().clone()
    }

    /// Returns the cluster's membership configurations (sets of voters) that are in effect now or
    /// may still take effect. Until a node reports one, the only configuration is `founders`, the
    /// initial nodes.
    pub(crate) fn configurations(&self, founders: &Voters) -> BTreeSet<Configuration> {
        self.lock().events.configurations().possible(founders)
    }

    /// Starts to follow the points at which the run may be stopped early.
    pub(crate) fn start_monitor(&self, has_commands: bool, is_costly: bool) {
        self.lock().monitor = Some(Monitor::new(has_commands, is_costly));
    }

    /// Replaces the callback that may stop it. Returns false if that would have done so by now.
    pub(crate) fn set_monitor(&self, should_continue: Option<ContinueFn>, by_phases: bool) -> bool {
        let state = &mut *self.lock();
        (state.monitor.as_mut())
            .is_some_and(|monitor| monitor.set(should_continue, by_phases, &state.history))
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.lock().stopped
    }

    /// Stops the run, and ignores all further entries.
    pub(crate) fn stop(&self) {
        self.lock().stop();
    }

    /// Runs `body` until it completes, or until the callback installed with [`Recorder::set_monitor`]
    /// stops the run.
    pub(crate) async fn unless_stopped(&self, body: impl Future<Output = ()>) {
        let mut body = std::pin::pin!(body);
        poll_fn(|cx| {
            if body.as_mut().poll(cx).is_ready() {
                return Poll::Ready(());
            }
            let mut state = self.lock();
            state.stop_waker = Some(cx.waker().clone());
            if state.stopped {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        })
        .await;
        self.drop_monitor();
    }

    /// Drops the callback, so that its owner need not wait for the machine to shut down.
    pub(crate) fn drop_monitor(&self) {
        let monitor = self.lock().monitor.take();
        drop(monitor);
    }

    /// Takes the history recorded so far.
    pub(crate) fn take(&self) -> Recorded {
        let mut state = self.lock();
        Recorded {
            history: std::mem::take(&mut state.history),
            overflowed: state.overflowed,
            stopped: state.stopped,
            harness_failure: state.harness_failure.clone(),
        }
    }
}

/// Returns whether the entry is that of a fault that took effect. A phase without load disturbs nothing.
fn is_disturbance(what: &EntryKind) -> bool {
    let EntryKind::Effect(effect) = what else {
        return false;
    };
    let is_idle_phase = effect.change == EffectChange::Load { times: 0 };
    effect.took_effect() && !effect.fault.is_heal() && !is_idle_phase
}

impl RecorderState {
    fn leader(&self) -> Option<NodeId> {
        let guess = || self.inferred.as_ref()?.best_guess();
        self.events.leader().or_else(guess)
    }

    fn add_watched(&mut self, what: Option<&EntryKind>, events: &mut Vec<DerivedEvent>) {
        if self.watched.is_some() && (what.is_some() || !events.is_empty()) {
            let leaders = Leaders {
                first: self.leader(),
                reported: &self.events,
            };
            (self.watched.iter_mut()).for_each(|it| it.extend(what, leaders, events));
        }
    }

    fn finish_lines(&mut self, t: SimTime, node: NodeId, any_cut: bool) {
        for saw in self.unfinished.remove(&node).unwrap_or_default() {
            self.record(t, EntryKind::Node { node, saw }, any_cut);
        }
    }

    fn record(&mut self, t: SimTime, what: EntryKind, any_cut: bool) {
        if let EntryKind::Node {
            node,
            saw: Observation::Stopped,
        } = what
        {
            self.finish_lines(t, node, any_cut);
        }
        if self.stopped {
            return;
        }
        if self.history.len() >= HISTORY_MAX {
            self.overflowed = true;
            return;
        }
        if let EntryKind::Node { node, saw } = &what {
            self.elections.observe(t, *node, saw);
        }
        self.has_effect |= matches!(what, EntryKind::Effect(_));
        self.has_success |= matches!(what, EntryKind::Ok { .. });
        let mut events = self.events.derive(&what, any_cut);
        if let Some(inferred) = &mut self.inferred {
            events.extend(inferred.observe(t, &what));
        }
        if self.is_muted {
            self.watched.iter_mut().for_each(|it| it.recall(&what));
            return;
        }
        if is_disturbance(&what) {
            self.invariants.note_fault();
        }
        self.add_watched(Some(&what), &mut events);
        let applied = self.admin.observe(&what, &events);
        let succeeded = match what {
            EntryKind::Ok { op, .. } => Some(op),
            _ => None,
        };
        self.history.push(Entry { t, what });
        self.publish(t, events, succeeded);
        for effect in applied {
            let what = EntryKind::Effect(Box::new(effect));
            self.history.push(Entry { t, what });
        }
        self.run_monitor();
    }

    /// Appends the summary of the output. The monitor does not run, so no run ends differently for it.
    fn summarize_logs(&mut self, t: SimTime) {
        let summary = LogSummary {
            invariants: self.invariants.states(),
            sources: self.invariants.sources(),
            errors: self.error_lines.take(),
            node_errors: std::mem::take(&mut self.node_errors),
            skipped_tests: self.skipped_tests.take(),
            refused_calls: std::mem::take(&mut self.refused_calls),
            passed_tests: std::mem::take(&mut self.passed_tests),
            readings: self.invariants.take_readings(),
        };
        if summary != LogSummary::default() && !self.stopped && self.history.len() < HISTORY_MAX {
            let what = Notice::Logs(Box::new(summary)).into();
            self.history.push(Entry { t, what });
        }
    }

    /// Records derived events, and queues those that can trigger faults. `op` is the operation whose
    /// success has caused them.
    fn publish(&mut self, t: SimTime, events: Vec<DerivedEvent>, op: Option<OpId>) {
        for derived in events {
            let DerivedEvent {
                event,
                subject,
                recorded,
            } = derived;
            if let (Event::DiskDamaged, Some(Party::Node(node))) = (event, subject) {
                self.damaged.insert(node);
                self.invariants.forget(node);
            }
            if let Some(first) = &mut self.first_events {
                first.entry(event).or_insert(t);
            }
            if self.awaited.contains(&event) {
                self.announce(AwaitedEvent {
                    at: t,
                    event,
                    subject,
                    op,
                });
            }
            if recorded {
                let node = subject.and_then(|party| {
                    if let Party::Node(id) = party {
                        Some(id)
                    } else {
                        None
                    }
                });
                self.history.push(Entry {
                    t,
                    what: EntryKind::Event { event, node },
                });
            }
        }
    }

    fn announce(&mut self, awaited: AwaitedEvent) {
        self.unseen.push_back(awaited);
        self.event_waker.take().into_iter().for_each(Waker::wake);
    }

    fn run_monitor(&mut self) {
        if (self.monitor.as_mut()).is_some_and(|monitor| !monitor.follow(&self.history)) {
            self.stop();
        }
    }

    fn stop(&mut self) {
        self.stopped = true;
        self.stop_waker.take().into_iter().for_each(Waker::wake);
    }
}
