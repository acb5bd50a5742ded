//! Support for `squall-supervisor`, whose simulated processes are backed by real ones.

use crate::{
    abort::AbortKind, boot::HostEvent, ids::HostId, machine::Machine, preemption::ActivePreemption,
    process::Process, process_table::ProcessTable, tap::Tap,
};
use squall_effect::Preemption;
use squall_env::LocalInstant;
use squall_history::{
    ClientId, Incident, NodeId, Notice, Party, PlaceProfile, SeededStream, SimTime, Stall,
    assertions::SdkReport, stream,
};
use std::{
    net::IpAddr,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

impl Process {
    /// Returns the process of the running task, or `None` outside a simulated process.
    pub fn running() -> Option<Arc<Process>> {
        Process::try_current()
    }

    /// Returns the name of the process's host, such as `n1`.
    pub fn host_name(&self) -> String {
        self.machine().progress.name(self.host)
    }

    /// Returns the process's node, or `None` for a client.
    pub fn node_id(&self) -> Option<NodeId> {
        self.machine().node_of(HostId(self.host))
    }

    /// Reads the monotonic clock of the process's host, from any task.
    pub fn local_time(&self) -> LocalInstant {
        let (now, state) = self.machine().lock();
        state.hosts[self.host].clock.local(now)
    }

    /// Returns the time of the run, as [`Machine::now`] does.
    pub fn run_time(&self) -> SimTime {
        self.machine().now()
    }

    /// Returns how often the host's operating system has booted: once, and again after each power
    /// loss of a node.
    pub fn host_boots(&self) -> u32 {
        self.machine().lock().1.hosts[self.host].boots
    }

    /// Returns the name and address of every host of the machine.
    pub fn hosts(&self) -> Vec<(String, IpAddr)> {
        let (_, state) = self.machine().lock();
        let nics = state.net.nics.iter();
        nics.map(|nic| (nic.label.clone(), nic.ip)).collect()
    }

    /// Returns the address that the process's host had at the start of the run, which identifies it.
    pub fn first_ip(&self) -> std::net::Ipv4Addr {
        self.machine().lock().1.net.nics[self.host].first_ip
    }

    /// Returns the seed of [`Process::stream`], which changes when the machine is reseeded.
    pub fn seed(&self) -> u64 {
        self.machine().lock().1.seed
    }

    /// Returns the random stream with this label. Each boot of each host has its own streams.
    pub fn stream(&self, label: &str) -> SeededStream {
        let seed = self.seed();
        let (host, incarnation) = (self.host_name(), self.incarnation);
        stream(seed, &format!("{label} {host}/{incarnation}"))
    }

    /// Registers the function that receives the [`HostEvent`]s of this process. It is called
    /// outside any task, while the machine is unlocked, and replaces any earlier listener.
    pub fn on_host_event(&self, listener: impl Fn(HostEvent) + Send + Sync + 'static) {
        self.boot.set_listener(Arc::new(listener));
    }

    /// Exposes the processes of the host's main program to faults. Only the first call has an effect.
    pub fn set_process_table(&self, table: impl ProcessTable + 'static) {
        _ = self.boot.process_table.set(Box::new(table));
    }

    /// Returns the processes of the host's main program, once that has started.
    pub fn process_table(&self) -> Option<&dyn ProcessTable> {
        let table = self.boot.process_table.get().filter(|_| self.is_alive())?;
        Some(&**table)
    }

    /// Returns the newest active `preempt` fault on the host, and the time until it ends.
    pub fn preemption(&self) -> Option<(Arc<ActivePreemption>, Duration)> {
        let now = self.machine().now();
        let (_, mut state) = self.machine().lock();
        let all = &mut state.hosts[self.host].preemptions;
        all.retain(|it| now < it.until);
        all.last().map(|it| (it.clone(), it.until.since(now)))
    }

    /// Counts the start of an external program, and returns how many this process started before.
    pub fn count_program(&self) -> u32 {
        self.boot.programs.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns whether a fault has made an operation of this process fail, with an injected error
    /// or because the disk was full.
    pub fn saw_disk_error(&self) -> bool {
        let (_, state) = self.machine().lock();
        let host = &state.hosts[self.host];
        host.saw_injected_error || host.disk.ran_out_of_space
    }

    /// Returns whether a fault has taken effect on any host, or a node has stopped, so far.
    pub fn was_run_disturbed(&self) -> bool {
        self.machine().lock().1.watcher.was_disturbed()
    }

    /// Records an incident of this node or client, unless the process is dead.
    pub fn report_incident(&self, incident: Incident) {
        let machine = self.machine();
        let host = match HostId(self.host).node(machine.config.nodes) {
            Ok(node) => Party::Node(node),
            Err(client) => Party::Client(ClientId(client)),
        };
        if self.is_alive() {
            let (now, state) = machine.lock();
            let notice = Notice::Incident { host, incident };
            state
                .watcher
                .notice(state.net.since_epoch(now), notice, state.net.any_cut());
        }
    }

    /// Passes a call that has failed only because the simulation lacks it to
    /// [`Watcher::refused`](crate::Watcher::refused).
    pub fn report_refused_call(&self, call: &str) {
        let machine = self.machine();
        let (_, state) = machine.lock();
        state.watcher.refused(call);
    }

    /// Passes something that the simulation has left out to [`Watcher::omitted`](crate::Watcher::omitted).
    pub fn report_omission(&self, omission: squall_history::Omission) {
        let machine = self.machine();
        let (now, state) = machine.lock();
        state.watcher.omitted(state.net.since_epoch(now), omission);
    }

    /// Passes the content of an SDK message to [`Watcher::sdk_report`](crate::Watcher::sdk_report).
    pub fn report_sdk_message(&self, report: SdkReport<'_>) -> bool {
        let now = self.machine().now();
        self.is_alive() && self.machine().lock().1.watcher.sdk_report(now, report)
    }

    fn tap(&self) -> Option<Arc<dyn Tap>> {
        self.machine().lock().1.tap.clone()
    }

    /// Passes a line of the process's output to the machine's [`Tap`], if it wants logs.
    pub fn log(&self, level: &'static str, line: &str) {
        if let Some(tap) = self.tap().filter(|tap| tap.wants_logs()) {
            let now = self.machine().now();
            tap.log(now, HostId(self.host), level, line.to_string());
        }
    }

    /// Returns whether the machine's [`Tap`] wants to receive system calls.
    pub fn logs_system_calls(&self) -> bool {
        self.tap().is_some_and(|tap| tap.wants_system_calls())
    }

    /// Passes the description of a completed system call to the machine's [`Tap`].
    pub fn log_system_call(&self, call: &str) {
        if let Some(tap) = self.tap() {
            tap.system_call(self.machine().now(), HostId(self.host), call);
        }
    }

    /// Passes the path of a program or library that is being loaded to the machine's [`Tap`].
    pub fn log_code(&self, path: &str) {
        if let Some(tap) = self.tap() {
            tap.code(path);
        }
    }

    /// Adds the CPU time of a child process to the CPU time of the run.
    pub fn add_cpu_time(&self, time: Duration) {
        let child_cpu = &self.machine().progress.child_cpu;
        child_cpu.fetch_add(time.as_nanos() as u64, Ordering::Relaxed);
    }

    /// Records that the real processes of this host use `bytes` of memory. See
    /// [`take_program_memory`](crate::take_program_memory).
    pub fn note_memory(&self, bytes: u64) {
        self.machine().progress.note_memory(self.host, bytes);
    }

    /// Returns the CPU time for which code may run without yielding, or `None` if `SQUALL_WATCHDOG`
    /// disables that limit.
    pub fn watchdog_limit(&self) -> Option<Duration> {
        self.machine().progress.limit
    }

    /// Does finite `work` whose CPU time does not count towards the watchdog's limit.
    pub fn unwatched<T>(&self, work: impl FnOnce() -> T) -> T {
        let is_unwatched = &self.machine().progress.is_unwatched;
        let outer = is_unwatched.swap(true, Ordering::Relaxed);
        let result = work();
        is_unwatched.store(outer, Ordering::Relaxed);
        result
    }

    /// Marks the process as dead and aborts the run, which ends once the current poll returns.
    pub fn abort_run(&self, kind: AbortKind, reason: &str) {
        let machine: &Machine = self.machine();
        self.mark_dead();
        let message = format!("{} at {}: {reason}", self.host_name(), machine.now());
        machine.progress.abort(kind, message);
    }
}

impl Machine {
    /// Has the threads of the host's external programs stalled until the given time. `on_stall`
    /// receives each stall.
    pub fn preempt(
        &self,
        host: HostId,
        policy: Preemption,
        until: SimTime,
        on_stall: impl Fn(Stall) + Send + Sync + 'static,
    ) {
        self.preempt_and_profile(host, policy, until, on_stall, drop);
    }

    /// Like [`Machine::preempt`], with a receiver for the profiles that `policy` may request.
    pub fn preempt_and_profile(
        &self,
        host: HostId,
        policy: Preemption,
        until: SimTime,
        on_stall: impl Fn(Stall) + Send + Sync + 'static,
        on_profile: impl Fn(PlaceProfile) + Send + Sync + 'static,
    ) {
        let fault = Arc::new(ActivePreemption {
            policy,
            until,
            on_stall: Box::new(on_stall),
            on_profile: Box::new(on_profile),
        });
        self.lock().1.hosts[host.0].preemptions.push(fault);
    }

    /// Aborts the run, which ends once the current poll returns.
    pub fn abort_run(&self, kind: AbortKind, message: String) {
        self.progress.abort(kind, message);
    }

    /// Empties a disk on which no file is open. This does not count as a [wipe](Self::was_wiped).
    pub fn clear_disk(&self, host: HostId) {
        let (_, mut state) = self.lock();
        state.hosts[host.0].evict_guests();
        let disk = &mut state.hosts[host.0].disk;
        let was_wiped = disk.wiped;
        disk.wipe();
        disk.wiped = was_wiped;
    }
}
