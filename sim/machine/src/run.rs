//! Runs a machine: its thread, its madsim runtime, the pump task that handles events, and its
//! shutdown.

use crate::{
    abort, hosting,
    ids::HostId,
    logs,
    machine::{Machine, MachineConfig, State},
    process,
    progress::Progress,
    queue::TimerEvent,
    tap::DeviceEvent,
    watchdog,
    watcher::{ObservationLog, Watcher},
};
use squall_history::SimTime;
use std::{
    any::Any,
    cell::Cell,
    future::{Future, poll_fn},
    pin::Pin,
    sync::{Arc, Mutex, atomic::Ordering, mpsc},
    task::Poll,
    time::Duration,
};

/// Returns this thread's CPU clock. Use it only for measurements, and never inside a simulation.
pub fn cpu_clock() -> cpu_time::ThreadTime {
    cpu_time::ThreadTime::now()
}

/// Returns the simulation's monotonic time and its wall time since the Unix epoch, for code that
/// runs outside any host. Returns `None` outside a simulation.
pub fn virtual_time() -> Option<(Duration, Duration)> {
    // A non-zero origin lets programs subtract durations from an early instant.
    const MONOTONIC_START: Duration = Duration::from_secs(86_400);
    let time = madsim::time::TimeHandle::try_current()?;
    let wall = time
        .now_time()
        .duration_since(std::time::SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    Some((MONOTONIC_START + time.elapsed(), wall))
}

thread_local! {
    static PROGRAM_MEMORY: Cell<u64> = const { Cell::new(0) };
}

/// Takes the memory of the supervised programs in the last run that this thread started: the sum
/// of each host's peak, in bytes.
pub fn take_program_memory() -> u64 {
    PROGRAM_MEMORY.take()
}

const NOT_POISONED: &str = "this mutex is never poisoned";

/// The function that controls a machine. Its future stays on the machine's thread, so it need not
/// be `Send`.
type Body = dyn FnOnce(Arc<Machine>) -> Pin<Box<dyn Future<Output = ()>>> + Send;

impl Machine {
    /// Runs `body` with a new machine, and returns its output. See the [crate documentation](crate)
    /// for an example.
    ///
    /// Each run has its own OS thread, because the keys of std's hash maps are per thread and must
    /// come from the run's seed.
    ///
    /// # Errors
    /// Returns the panic payload if `body` panics, or a `String` if the run is aborted (see
    /// [`take_abort`](crate::take_abort)).
    pub fn run<T, F>(
        config: MachineConfig,
        body: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
    ) -> std::thread::Result<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + 'static,
    {
        Machine::run_watched(config, Arc::new(ObservationLog::default()), body)
            .map(|(result, _)| result)
    }

    /// Runs `body` with a new machine, and reports what happens on the machine to `watcher`.
    /// Returns the output of `body` and the CPU time used.
    ///
    /// # Errors
    /// Returns the panic payload if `body` panics, or a `String` if the run is aborted, as
    /// [`Machine::run`] does.
    pub fn run_watched<T, F>(
        config: MachineConfig,
        watcher: Arc<dyn Watcher>,
        body: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
    ) -> std::thread::Result<(T, Duration)>
    where
        T: Send + 'static,
        F: Future<Output = T> + 'static,
    {
        let result = Arc::new(Mutex::new(None));
        let slot = result.clone();
        let cpu = Machine::run_body(
            config,
            watcher,
            Box::new(|machine| {
                let body = body(machine);
                Box::pin(async move { *slot.lock().expect(NOT_POISONED) = Some(body.await) })
            }),
        )?;
        let result = result.lock().expect(NOT_POISONED).take();
        Ok((
            result.expect("the machine's control function must have returned a result"),
            cpu,
        ))
    }

    /// Runs the boxed function that controls the machine. This is not generic, so that it is
    /// compiled only once.
    fn run_body(
        config: MachineConfig,
        watcher: Arc<dyn Watcher>,
        body: Box<Body>,
    ) -> std::thread::Result<Duration> {
        process::install_panic_hook();
        abort::set_last(None);
        let limit = watchdog::limit().map_err(|error| Box::new(error) as Box<dyn Any + Send>)?;
        let progress = Arc::new(Progress::new(config.nodes, limit));
        let (shared, (running, finished)) = (progress.clone(), mpsc::channel::<()>());
        let thread = std::thread::Builder::new()
            .name(format!("world-{}", config.world_seed))
            .stack_size(8 << 20);
        let thread = thread.spawn(move || {
            let (_running, cpu) = (running, cpu_clock());
            shared.add_thread();
            hosting::wrapped(|| Machine::simulate(config, watcher, shared.clone(), body));
            cpu.elapsed() + Duration::from_nanos(shared.child_cpu.load(Ordering::Relaxed))
        });
        let thread = thread.expect("failed to spawn the simulation thread");
        // A thread that is stuck cannot be stopped, so it is left behind.
        let (ended, abort) = match watchdog::supervise(&progress, &finished, limit) {
            Ok(()) => (thread.join(), progress.aborted().cloned()),
            Err(abort) => (Ok(Duration::ZERO), Some(abort)),
        };
        PROGRAM_MEMORY.set(progress.child_memory());
        progress.work.finish();
        let Some(abort) = abort else { return ended };
        let message = abort.to_string();
        abort::set_last(Some(abort));
        Err(Box::new(message))
    }

    /// Runs `body` on this thread until it completes or the run is aborted.
    fn simulate(
        config: MachineConfig,
        watcher: Arc<dyn Watcher>,
        progress: Arc<Progress>,
        body: Box<Body>,
    ) {
        let _logs = watcher.tap().map(logs::listen);
        let runtime = madsim::runtime::Runtime::with_seed_and_config(
            config.world_seed,
            madsim::Config::default(),
        );
        runtime.block_on(async move {
            let machine = Machine::new(config, watcher, progress.clone());
            let pump = madsim::task::spawn(Machine::pump(machine.clone()));
            let (mut body, mut is_first) = (body(machine.clone()), true);
            poll_fn(move |cx| {
                if std::mem::take(&mut is_first) {
                    progress.wake_on_abort(cx.waker());
                }
                if progress.aborted().is_some() {
                    Poll::Ready(())
                } else {
                    body.as_mut().poll(cx)
                }
            })
            .await;
            machine.power_off().await;
            machine.assert_not_poisoned();
            pump.abort();
        });
    }

    /// Handles events as they become due. This task runs for the whole simulation.
    async fn pump(machine: Arc<Machine>) {
        let mut sleep = Box::pin(madsim::time::sleep(Duration::ZERO));
        poll_fn::<(), _>(|cx| {
            loop {
                machine.assert_not_poisoned();
                let mut crashes = Vec::new();
                let rearm = {
                    let (now, mut state) = machine.lock();
                    state.reseed_if_due(now);
                    while let Some(event) = state.queue.pop(now) {
                        if let TimerEvent::Crash {
                            host,
                            incarnation,
                            power_loss,
                        } = event
                        {
                            crashes.push((host, incarnation, power_loss));
                        } else {
                            state.handle_event(now, event);
                        }
                    }
                    machine.freeze_if_due(&mut state, now);
                    state.queue.rearm(now, cx.waker()).map(|at| at.since(now))
                };
                for (host, incarnation, power_loss) in crashes {
                    machine.crashed(HostId(host), incarnation, power_loss);
                }
                let Some(after) = rearm else {
                    return Poll::Pending;
                };
                let deadline = machine.time.now_instant() + after;
                sleep.as_mut().reset(deadline);
                if sleep.as_mut().poll(cx).is_pending() {
                    return Poll::Pending;
                }
            }
        })
        .await;
    }

    /// Ends every process and lets the executor drop their tasks, so that a run leaves nothing
    /// behind.
    pub(crate) async fn power_off(&self) {
        let hosts = self.lock().1.hosts.len();
        for host in 0..hosts {
            self.end_process(HostId(host), true);
        }
        // A panic under the lock leaves the state inconsistent, and is the better error to report.
        self.assert_not_poisoned();
        {
            let (_, state) = self.lock();
            state.queue.audit();
            state.net.audit_powered_off();
        }
        madsim::time::sleep(Duration::from_millis(5)).await;
    }
}

impl State {
    fn handle_event(&mut self, now: SimTime, event: TimerEvent) {
        match event {
            TimerEvent::Timer(id) => {
                let (host, started_at, deadline) = self.timers.fire(id);
                let local = self.hosts[host].clock.local(now);
                assert!(
                    local >= deadline,
                    "a timer of {} fired at {local:?}, before its deadline {deadline:?}",
                    self.hosts[host].label
                );
                self.emit(
                    now,
                    host,
                    DeviceEvent::Rings(self.net.since_epoch(started_at)),
                );
            }
            TimerEvent::Arrival { conn, end } => self.traffic().segments_arrive(now, conn, end),
            TimerEvent::Retransmit { conn, end } => self.traffic().retransmit(now, conn, end),
            TimerEvent::AckProbe { conn, end } => self.traffic().ack_probe(now, conn, end),
            TimerEvent::Reset { conn, end } => self.traffic().reset_arrives(now, conn, end),
            TimerEvent::Uncork { conn, end } => self.traffic().uncork(now, conn, end),
            TimerEvent::Forward { conn } => self.traffic().forward(now, conn),
            TimerEvent::Admit { conn } => self.traffic().accept_delay_ends(now, conn),
            TimerEvent::Syn { conn } => self.traffic().syn_arrives(now, conn),
            TimerEvent::SynResponse { conn, accepted } => {
                self.traffic().syn_response_arrives(now, conn, accepted)
            }
            TimerEvent::SynRetry { conn } => self.traffic().syn_retry(now, conn),
            TimerEvent::Keepalive { conn, end } => self.traffic().keepalive_due(now, conn, end),
            TimerEvent::Datagram { id } => self.traffic().datagram_arrives(now, id),
            TimerEvent::Synced { host, ticket } => self.sync_completed(now, host, ticket),
            TimerEvent::Crash { .. } => {
                unreachable!("crash events must be handled without holding the machine's lock")
            }
        }
    }
}
