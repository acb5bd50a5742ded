//! Monitors the processes of a node or a client, and records their crashes and sanitizer reports.

use crate::{
    clients::outage::Period,
    file::{Document, ExpectedFailure, Restart},
    nodes::{
        crash::{Crash, ErrorLog, Nature, STOP_SIGNALS, is_bug},
        disruption::Disruption,
        sdk::Sender,
        startup::{LocalPorts, note_line, unavailable_note},
        stuck,
    },
    output::{
        caught_panic::{CaughtPanics, is_go_trap},
        dead_thread::DeadThread,
        now,
        sanitizer::{Reports, is_signal, is_trap},
        stored::FormerLog,
        summary::CrashFunctions,
    },
};
use squall_env::{Env, LocalInstant};
use squall_history::{
    Incident, IncidentKind, NodeId, Omission, Subject, claims::REFUSED, error_incident,
};
use squall_machine::Process;
use squall_run::{Lifecycle, SimEnv, protocol::Readiness};
use squall_supervisor::{Exit, Outage, ProcessEnd, ProcessEvent, ProcessObserver};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, AtomicU16, AtomicU32, Ordering},
    },
    time::Duration,
};
use tokio::sync::Notify;

/// The number of expected incidents, and of unexpected ones, that one monitor records.
const INCIDENTS_MAX: usize = 32;

/// The time within which a process aborts after the report of a panic, if it does.
const ABORT_WINDOW: Duration = Duration::from_millis(10);

/// The host whose program is monitored.
pub(crate) enum Host {
    Node(Lifecycle, Restart),
    Client,
}

/// The segmentation and arithmetic faults of a program's processes.
#[derive(Default)]
pub(crate) struct Traps {
    /// The function of each, or else its executable.
    pub(crate) places: BTreeSet<String>,
    /// The time of the last, and whether that has ended the program.
    last: Option<(LocalInstant, bool)>,
}

impl Traps {
    /// Returns whether one has just ended the program. If the exit `is_crash`, a wrapper script may have
    /// passed on that of its child.
    pub(crate) fn have_caused_exit(&self, is_crash: bool) -> bool {
        self.last.is_some_and(|(at, ends_program)| {
            SimEnv::now().since(at) <= Incident::EXIT_WINDOW && (ends_program || is_crash)
        })
    }
}

/// The recorder of the incidents of one boot of a node, or of one client.
pub(crate) struct Monitor {
    host: Host,
    expected: Vec<ExpectedFailure>,
    /// Set once the node is ready, or the client has had a successful operation.
    pub(crate) ready: Readiness,
    /// Set while a cache starts from data that a fault may have torn.
    pub(crate) is_loading_cache: AtomicBool,
    /// Set if the next line of output is only a fragment. Its reader resets it.
    pub(crate) has_fragment: AtomicBool,
    /// The number of processes that have failed or were stopped, and so may have left work unfinished.
    pub(crate) abrupt_ends: AtomicU32,
    /// Notified when a program sends the setup message.
    pub(crate) setup_complete: Notify,
    recorded: Mutex<Vec<Incident>>,
    disruption: Mutex<Disruption>,
    /// The port that the last `bind` without `SO_REUSEADDR` found in use, or 0.
    busy_port: AtomicU16,
    local_ports: Mutex<LocalPorts>,
    /// The current operation of a client, or the time since its last one.
    period: Mutex<Period>,
    last_crash: Mutex<Option<CrashSite>>,
    recent: Mutex<Recent>,
    traps: Mutex<Traps>,
    /// The other nodes whose disks have volumes of this one.
    volume_homes: Vec<NodeId>,
    /// Whether each process has ended, among those in which a thread has died.
    has_ended: Mutex<BTreeMap<u32, bool>>,
    /// The latest report of each dead main thread that is not recorded yet, by process.
    main_deaths: Mutex<BTreeMap<u32, Incident>>,
    former_log: Mutex<FormerLog>,
    /// True if the program is a test, which has its own rules for dead threads.
    is_test: bool,
    /// True if the system file guarantees no recovery from a disk error without a restart.
    needs_restart_after_disk_error: bool,
}

/// The latest events that can account for the exit of a node, which a wrapper script may pass on.
#[derive(Default)]
struct Recent {
    /// The outage that a failed process had met.
    outage: Option<(LocalInstant, Outage)>,
    /// The time of a failure that the system file lists.
    listed: Option<LocalInstant>,
}

/// The place at which a process crashed.
struct CrashSite {
    functions: CrashFunctions,
    at: LocalInstant,
    ends_program: bool,
}

/// The readers of one process's errors.
#[derive(Default)]
struct ErrorReaders {
    log: ErrorLog,
    reports: Reports,
    panics: CaughtPanics,
}

fn process() -> Arc<Process> {
    Process::running().expect("a program runs in a simulated process")
}

impl Monitor {
    pub(crate) fn new(host: Host, expected: &[ExpectedFailure]) -> Arc<Monitor> {
        Arc::new(Monitor::unshared(host, expected))
    }

    /// Returns the monitor for one boot of a node of `document`.
    pub(crate) fn of_node(
        host: Host,
        document: &Document,
        volume_homes: Vec<NodeId>,
    ) -> Arc<Monitor> {
        let guarantees = document.guarantees.to_guarantees();
        Arc::new(Monitor {
            volume_homes,
            is_test: document.test.is_some(),
            needs_restart_after_disk_error: !guarantees.recovers_from_disk_errors,
            ..Monitor::unshared(host, &document.expected_failures.0)
        })
    }

    fn unshared(host: Host, expected: &[ExpectedFailure]) -> Monitor {
        Monitor {
            host,
            expected: expected.to_vec(),
            ready: Readiness::default(),
            is_loading_cache: AtomicBool::new(false),
            has_fragment: AtomicBool::new(false),
            abrupt_ends: AtomicU32::new(0),
            setup_complete: Notify::new(),
            recorded: Mutex::default(),
            disruption: Mutex::default(),
            busy_port: AtomicU16::new(0),
            local_ports: Mutex::default(),
            period: Mutex::default(),
            last_crash: Mutex::default(),
            recent: Mutex::default(),
            traps: Mutex::default(),
            volume_homes: Vec::new(),
            has_ended: Mutex::default(),
            main_deaths: Mutex::default(),
            former_log: Mutex::default(),
            is_test: false,
            needs_restart_after_disk_error: false,
        }
    }

    fn has_ended(&self) -> MutexGuard<'_, BTreeMap<u32, bool>> {
        self.has_ended.lock().expect("this mutex is never poisoned")
    }

    fn main_deaths(&self) -> MutexGuard<'_, BTreeMap<u32, Incident>> {
        self.main_deaths
            .lock()
            .expect("this mutex is never poisoned")
    }

    fn recorded(&self) -> MutexGuard<'_, Vec<Incident>> {
        self.recorded.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn disruption(&self) -> MutexGuard<'_, Disruption> {
        self.disruption
            .lock()
            .expect("this mutex is never poisoned")
    }

    fn period(&self) -> MutexGuard<'_, Period> {
        self.period.lock().expect("this mutex is never poisoned")
    }

    fn last_crash(&self) -> MutexGuard<'_, Option<CrashSite>> {
        self.last_crash
            .lock()
            .expect("this mutex is never poisoned")
    }

    pub(crate) fn local_ports(&self) -> MutexGuard<'_, LocalPorts> {
        self.local_ports
            .lock()
            .expect("this mutex is never poisoned")
    }

    pub(crate) fn traps(&self) -> MutexGuard<'_, Traps> {
        self.traps.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn former_log(&self) -> MutexGuard<'_, FormerLog> {
        self.former_log
            .lock()
            .expect("this mutex is never poisoned")
    }

    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.recent.lock().expect("this mutex is never poisoned")
    }

    /// Returns whether the system file or an outage accounts for `exit`, which a failure of this
    /// `nature` has just caused.
    pub(crate) fn explains_exit(&self, exit: &Incident, nature: Nature) -> bool {
        let is_recent = |at: &LocalInstant| SimEnv::now().since(*at) <= Incident::EXIT_WINDOW;
        let Recent { outage, listed } = *self.recent();
        listed.as_ref().is_some_and(is_recent)
            || self.expected.iter().any(|it| it.covers(exit))
            || self.may_follow_outage(nature, outage.filter(|it| is_recent(&it.0)).map(|it| it.1))
    }

    /// Returns whether a disk fault of another node can explain a failure of this `nature`, because
    /// it may have reached one of this node's volumes.
    pub(crate) fn has_failed_volume(&self, nature: Nature) -> bool {
        let Host::Node(node, _) = &self.host else {
            return false;
        };
        let mut homes = self.volume_homes.iter().map(|it| node.of_node(*it));
        let is_error = matches!(nature, Nature::Unhandled | Nature::ErrorExit);
        homes.any(|it| it.is_disk_damaged() || (is_error && it.has_disk_failed()))
    }

    /// Takes the functions whose crash has just ended the program. If the exit itself `is_crash`, a
    /// wrapper script may have passed on the crash of its child.
    pub(crate) fn take_failing_functions(&self, is_crash: bool) -> CrashFunctions {
        let has_ended_program = |site: &CrashSite| {
            site.ends_program || (is_crash && SimEnv::now().since(site.at) <= Incident::EXIT_WINDOW)
        };
        let site = self.last_crash().take().filter(has_ended_program);
        site.map(|site| site.functions).unwrap_or_default()
    }

    /// Notes that a client has received an operation with this `timeout`.
    pub(crate) fn begin_operation(&self, timeout: Duration) {
        self.period().advance(&process(), Some(timeout));
    }

    /// Notes that a client has printed an outcome.
    pub(crate) fn end_operation(&self) {
        self.period().advance(&process(), None);
    }

    /// Returns whether an unexpected incident has been recorded that can explain an exit.
    pub(crate) fn has_failed(&self) -> bool {
        let is_cause = |it: &Incident| !it.is_expected && it.kind != IncidentKind::ThreadCrash;
        self.recorded().iter().any(is_cause)
    }

    /// Describes a port that the program could not bind, if that kept it from becoming ready.
    pub(crate) fn bind_failure(&self) -> Option<String> {
        let port = self.busy_port.load(Ordering::Relaxed);
        (port != 0 && !self.ready.is_set()).then(|| format!(
            "it could not bind port {port}: without SO_REUSEADDR, closed connections keep a port \
             in use for a minute"
        ))
    }

    /// Records an incident, unless it repeats an earlier one.
    pub(crate) fn record(&self, mut incident: Incident) {
        if self.expected.iter().any(|it| it.covers(&incident)) {
            incident.is_expected = true;
            self.recent().listed = Some(SimEnv::now());
        }
        let mut recorded = self.recorded();
        let mut earlier = recorded
            .iter()
            .filter(|it| it.is_expected == incident.is_expected);
        if earlier.clone().count() < INCIDENTS_MAX
            && earlier.all(|it| it.message != incident.message)
        {
            recorded.push(incident.clone());
            process().report_incident(incident);
        }
    }

    /// Returns the observer for one start of the program.
    pub(crate) fn observer(self: &Arc<Self>) -> ProcessObserver {
        let monitor = self.clone();
        let mut processes: BTreeMap<u32, ErrorReaders> = BTreeMap::new();
        let (mut sender, mut command) = (String::new(), None);
        let mut stopping = BTreeSet::new();
        // A structured log may send a panic to the standard output.
        let mut logged_panics = CaughtPanics::default();
        Box::new(move |pid, event| match event {
            ProcessEvent::SdkSender {
                executable,
                traffic,
            } => {
                executable.clone_into(&mut sender);
                command = traffic.cloned();
            }
            ProcessEvent::SdkMessage(line) => {
                monitor.sender(&sender).on_message(line, command.as_ref())
            }
            ProcessEvent::SdkMessageTooLong => monitor.sender(&sender).on_oversized_message(),
            ProcessEvent::ErrorLine(line) => {
                let readers = processes.entry(pid).or_default();
                readers.log.push_error(now(), line);
                monitor.on_report(readers.reports.push(line));
                if let Some(panic) = readers.panics.push(line) {
                    monitor.on_caught_panic(pid, panic);
                }
            }
            // The standard output of a client has its outcomes.
            ProcessEvent::OutputLine(line) if matches!(monitor.host, Host::Node(..)) => {
                processes
                    .entry(pid)
                    .or_default()
                    .log
                    .push_output(now(), line);
                if let Some(panic) = logged_panics.push_logged(line) {
                    monitor.on_caught_panic(pid, panic);
                }
            }
            ProcessEvent::Printed(..) | ProcessEvent::WritesByLine
                if matches!(monitor.host, Host::Node(..)) =>
            {
                monitor.former_log().observe(event)
            }
            ProcessEvent::Signalled(signal) => {
                stopping.extend(STOP_SIGNALS.contains(&signal).then_some(pid));
                monitor.disruption().observe(pid, event)
            }
            ProcessEvent::ThreadDied {
                report,
                is_main,
                has_lost_caller,
            } => {
                if let Some(thread) = DeadThread::of(report) {
                    let is_done = has_lost_caller || stopping.contains(&pid);
                    monitor.on_thread_death(pid, thread, is_main, is_done);
                }
            }
            ProcessEvent::ThreadPanicked {
                report,
                name,
                function,
                has_lost_caller,
                ..
            } => {
                let thread = DeadThread::of(report);
                let thread = thread.unwrap_or_else(|| DeadThread::unreported(name, function));
                let is_done = has_lost_caller || stopping.contains(&pid);
                monitor.on_thread_death(pid, thread, false, is_done);
            }
            ProcessEvent::Ended(end) => {
                monitor.has_ended().entry(pid).and_modify(|it| *it = true);
                monitor.disruption().observe(pid, event);
                if end.exit != Exit::Code(0)
                    || end.ends_program
                    || stopping.contains(&pid)
                    || matches!(&monitor.host, Host::Node(node, _) if node.was_signalled())
                {
                    monitor.abrupt_ends.fetch_add(1, Ordering::Relaxed);
                }
                if end.function.is_some() {
                    let (at, ends_program) = (SimEnv::now(), end.ends_program);
                    *monitor.last_crash() = Some(CrashSite {
                        functions: CrashFunctions::of(&end),
                        at,
                        ends_program,
                    });
                }
                if let Some(outage) = end.outage() {
                    monitor.recent().outage = Some((SimEnv::now(), outage));
                }
                let mut readers = processes.remove(&pid).unwrap_or_default();
                monitor.on_report(readers.reports.finish());
                if let Some(crash) = readers.log.crash(&end, now()) {
                    monitor.on_crash(crash, &end);
                }
            }
            ProcessEvent::Refused(call) if matches!(monitor.host, Host::Node(..)) => {
                process().report_refused_call(call)
            }
            ProcessEvent::StorageRefused(feature) if matches!(monitor.host, Host::Node(..)) => {
                let reason = format!(
                    "Squall does not provide {feature}, so the program has stored data in another \
                     way than on Linux"
                );
                process().report_omission(Omission::lasting(format!("{REFUSED}{feature}"), reason))
            }
            ProcessEvent::PrintsFragment => monitor.has_fragment.store(true, Ordering::Relaxed),
            ProcessEvent::Deadlocked(places) => monitor.record(stuck::deadlock(places)),
            ProcessEvent::EndlessLoop {
                function,
                is_spinning,
            } if monitor.forbids_loop(is_spinning) => {
                monitor.record(stuck::endless_loop(function, is_spinning))
            }
            ProcessEvent::LocalPort { port, is_bound } if !monitor.ready.is_set() => {
                monitor.local_ports().note(port, is_bound)
            }
            ProcessEvent::ExclusiveBind { port, is_in_use } => {
                let busy = if is_in_use { port } else { 0 };
                monitor.busy_port.store(busy, Ordering::Relaxed);
            }
            _ => {}
        })
    }

    /// Like [`Monitor::observer`], for a command whose exit code covers its crashes.
    pub(crate) fn message_observer(self: &Arc<Self>) -> ProcessObserver {
        use ProcessEvent::{SdkMessage, SdkMessageTooLong, SdkSender};
        let mut observer = self.observer();
        Box::new(move |pid, event| {
            if matches!(event, SdkSender { .. } | SdkMessage(_) | SdkMessageTooLong) {
                observer(pid, event);
            }
        })
    }

    fn sender<'a>(&'a self, program: &'a str) -> Sender<'a> {
        Sender {
            host: process(),
            program,
            expected: &self.expected,
            setup_complete: &self.setup_complete,
        }
    }

    /// Returns whether a loop is a violation. A test or a first start may just have much to compute.
    fn forbids_loop(&self, is_spinning: bool) -> bool {
        match &self.host {
            Host::Node(node, _) => is_spinning || (!self.is_test && node.has_joined()),
            Host::Client => false,
        }
    }

    /// Returns whether the state of the disk excuses a crash.
    fn is_disk_to_blame(&self, is_trap: bool) -> bool {
        (process().saw_disk_error() && !is_trap)
            || matches!(&self.host, Host::Node(node, _) if node.is_disk_damaged())
    }

    fn on_report(&self, report: Option<Incident>) {
        if let Some(mut report) = report {
            report.is_expected = is_signal(&report) && self.is_disk_to_blame(is_trap(&report));
            self.record(report);
        }
    }

    fn nature(&self, crash: &Crash) -> Nature {
        match self.host {
            Host::Node(..) => crash.nature,
            Host::Client => crash.client_nature(),
        }
    }

    /// Returns whether a crash may only be a reaction to a peer that is down or still starting.
    /// `outage` is the one that the traffic of a node's process shows.
    fn may_follow_outage(&self, nature: Nature, outage: Option<Outage>) -> bool {
        let is_starting = !self.ready.is_set();
        match (nature, &self.host) {
            (Nature::Assertion | Nature::Bug, _) => false,
            (_, Host::Client) => is_starting || self.period().has_met_outage(&process()),
            (Nature::Unhandled | Nature::ErrorExit, Host::Node(node, policy)) => {
                // A service with such a policy may leave it to a restart to wait for its dependencies.
                let is_waiting = matches!(policy, Restart::Always | Restart::OnFailure)
                    && (node.is_another_node_unready()
                        || (outage.is_some() && node.is_setting_up()));
                is_starting
                    || is_waiting
                    || self.disruption().has_occurred
                    // A node that has yet to start refuses connections even without faults.
                    || outage == Some(Outage::Refused)
                    || (outage.is_some() && process().was_run_disturbed())
            }
        }
    }

    /// Returns whether the circumstances excuse a thread's death of `error`. A disk or network error
    /// alone does not: a process that exits is restarted, but a dead thread stays dead.
    /// `is_done` is true if the thread's connection has broken, or its process is stopping.
    fn excuses_death(&self, error: &str, is_done: bool) -> bool {
        let Host::Node(node, _) = &self.host else {
            return self.may_follow_outage(Nature::of_client_error(error), None);
        };
        let has_no_work_left = is_done || node.was_signalled() || node.is_leaving();
        node.is_disk_damaged()
            || (self.needs_restart_after_disk_error && process().saw_disk_error())
            || (has_no_work_left && !is_bug(error))
    }

    fn on_thread_death(
        self: &Arc<Self>,
        pid: u32,
        thread: DeadThread,
        is_main: bool,
        is_done: bool,
    ) {
        if self.is_test {
            return;
        }
        let is_excused = self.excuses_death(&thread.error, is_done);
        let may_restart = matches!(
            self.host,
            Host::Node(_, Restart::Always | Restart::OnFailure)
        ) && !is_bug(&thread.error);
        let mut incident = thread.into_incident();
        incident.is_expected = is_excused;
        if !is_main && !may_restart {
            return self.record(incident);
        }
        // If the process is about to exit, the rules for exits apply instead.
        if is_main && self.main_deaths().insert(pid, incident.clone()).is_some() {
            return;
        }
        self.record_if_alive(pid, incident, is_main, Incident::THREAD_WINDOW);
    }

    /// Records a bug that a node has reported and survives. The tests of a client may provoke one.
    fn on_caught_panic(self: &Arc<Self>, pid: u32, panic: DeadThread) {
        if self.is_test || matches!(self.host, Host::Client) {
            return;
        }
        let is_excused = self.is_loading_cache.load(Ordering::Relaxed)
            || self.is_disk_to_blame(is_go_trap(&panic.error))
            || self.has_failed_volume(Nature::Bug);
        // A fault that kills the node cancels the wait, so it is as short as it can be.
        let wait = if panic.is_of_main_thread() {
            Incident::THREAD_WINDOW
        } else {
            ABORT_WINDOW
        };
        let mut incident = panic.into_incident();
        incident.is_expected = is_excused;
        self.record_if_alive(pid, incident, false, wait);
    }

    /// Records the failure of a thread after `wait`, unless its process has ended by then.
    fn record_if_alive(
        self: &Arc<Self>,
        pid: u32,
        incident: Incident,
        is_main: bool,
        wait: Duration,
    ) {
        self.has_ended().insert(pid, false);
        let monitor = self.clone();
        drop(SimEnv::spawn(async move {
            SimEnv::sleep(wait).await;
            let fullest = is_main
                .then(|| monitor.main_deaths().remove(&pid))
                .flatten();
            if !monitor.has_ended()[&pid] {
                monitor.record(fullest.unwrap_or(incident));
            }
        }));
    }

    fn on_crash(&self, crash: Crash, end: &ProcessEnd<'_>) {
        if crash.is_trap {
            let mut traps = self.traps();
            let place = end.function.unwrap_or(end.executable);
            traps.places.insert(place.to_string());
            traps.last = Some((SimEnv::now(), end.ends_program));
        }
        let kind = match (&self.host, self.nature(&crash)) {
            // `exit::conclude` classifies the end of a node.
            (Host::Node(..), _) if end.ends_program => return,
            (_, Nature::ErrorExit) if !end.ends_program => return,
            (Host::Node(..), _) => IncidentKind::ChildCrash,
            (Host::Client, Nature::Assertion) => IncidentKind::ClientAssertion,
            (Host::Client, _) => IncidentKind::ClientCrash,
        };
        // A sanitizer or a wrapper script exits with an error after the actual failure.
        let is_consequence = crash.nature == Nature::ErrorExit && self.has_failed();
        let is_expected = is_consequence
            || self.is_loading_cache.load(Ordering::Relaxed)
            || self.is_disk_to_blame(crash.is_trap)
            || self.has_failed_volume(crash.nature)
            || self.may_follow_outage(self.nature(&crash), end.outage());
        let mut identity = crash.identity;
        let name = end.executable.rsplit('/').next().unwrap_or_default();
        let former = identity.former.iter_mut().map(|former| &mut former.subject);
        for subject in former.chain([&mut identity.subject]) {
            if let (Subject::Error(message), false) = (subject, end.ends_program) {
                *message = format!("{name}: {message}");
            }
        }
        let mut incident = error_incident(kind, identity, crash.output);
        incident.is_expected = is_expected;
        incident
            .output
            .extend(unavailable_note(end.unavailable).map(note_line));
        self.record(incident);
    }
}
