//! The life of a machine: its thread, its runtime, the pump that makes events happen, and its end.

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
    watcher::{Seen, Watcher},
};
use squall_history::SimTime;
use std::{
    any::Any,
    future::{Future, poll_fn},
    pin::Pin,
    sync::{Arc, Mutex, mpsc},
    task::Poll,
    time::Duration,
};

/// This thread's CPU clock: for measuring, never for deciding. Not to be read inside a simulation.
pub fn cpu_clock() -> cpu_time::ThreadTime {
    cpu_time::ThreadTime::now()
}

/// In a simulation, what its clocks show to code that is no node's: the monotonic one, and the wall clock since 1970. `None` elsewhere.
pub fn virtual_time() -> Option<(Duration, Duration)> {
    // What is monotonic begins somewhere: a program may go back from it for a while.
    const BEGINS: Duration = Duration::from_secs(86_400);
    let time = madsim::time::TimeHandle::try_current()?;
    let wall = time
        .now_time()
        .duration_since(std::time::SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    Some((BEGINS + time.elapsed(), wall))
}

/// Nobody panics with the result in his hands.
const UNTORN: &str = "a result is there, or is not";

/// What a machine is for: it does not leave its thread once it has begun.
type Body = dyn FnOnce(Arc<Machine>) -> Pin<Box<dyn Future<Output = ()>>> + Send;

impl Machine {
    /// Runs `body` with a fresh machine, on a fresh OS thread: the keys of std's hash maps are per
    /// thread, and must come from the run's own seed.
    ///
    /// # Errors
    /// With the panic of `body`, or with a `String` if the run is aborted (see [`take_abort`](crate::take_abort)).
    pub fn run<T, F>(
        config: MachineConfig,
        body: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
    ) -> std::thread::Result<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + 'static,
    {
        Machine::run_watched(config, Arc::new(Seen::default()), body).map(|(result, _)| result)
    }

    /// The same, while somebody is told what happens; with the CPU time that it took.
    ///
    /// # Errors
    /// As [`Machine::run`].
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
        let told = result.clone();
        let cpu = Machine::run_body(
            config,
            watcher,
            Box::new(|machine| {
                let body = body(machine);
                Box::pin(async move { *told.lock().expect(UNTORN) = Some(body.await) })
            }),
        )?;
        let result = result.lock().expect(UNTORN).take();
        Ok((result.expect("its body has ended"), cpu))
    }

    /// The same of any body: compiled once.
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
            hosting::wrapped(|| Machine::simulate(config, watcher, shared, body));
            cpu.elapsed()
        });
        let thread = thread.expect("the operating system gives a thread");
        // A thread that is stuck cannot be stopped, so it is left behind.
        let (ended, abort) = match watchdog::supervise(&progress, &finished, limit) {
            Ok(()) => (thread.join(), progress.aborted().cloned()),
            Err(abort) => (Ok(Duration::ZERO), Some(abort)),
        };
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
            machine.assert_whole();
            pump.abort();
        });
    }

    /// The task that makes events happen.
    async fn pump(machine: Arc<Machine>) {
        let mut sleep = Box::pin(madsim::time::sleep(Duration::ZERO));
        poll_fn::<(), _>(|cx| {
            loop {
                machine.assert_whole();
                let mut crashes = Vec::new();
                let rearm = {
                    let (now, mut state) = machine.lock();
                    state.draw_anew_when_due(now);
                    while let Some(due) = state.queue.pop(now) {
                        if let TimerEvent::Crash {
                            host,
                            incarnation,
                            power_loss,
                        } = due
                        {
                            crashes.push((host, incarnation, power_loss));
                        } else {
                            state.happen(now, due);
                        }
                    }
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

    /// Ends every process and lets the executor drop their tasks, so that a run leaves nothing behind.
    async fn power_off(&self) {
        let hosts = self.lock().1.hosts.len();
        for host in 0..hosts {
            self.end_process(HostId(host), true);
        }
        madsim::time::sleep(Duration::from_millis(5)).await;
    }
}

impl State {
    fn happen(&mut self, now: SimTime, due: TimerEvent) {
        match due {
            TimerEvent::Timer(id) => {
                if let Some((host, set)) = self.timers.fire(id) {
                    self.tell(now, host, DeviceEvent::Rings(set));
                }
            }
            TimerEvent::Arrival { conn, end } => self.traffic().segments_arrive(now, conn, end),
            TimerEvent::Retransmit { conn, end } => self.traffic().retransmit(now, conn, end),
            TimerEvent::AckProbe { conn, end } => self.traffic().ack_probe(now, conn, end),
            TimerEvent::Reset { conn, end } => self.traffic().reset_arrives(now, conn, end),
            TimerEvent::Syn { conn } => self.traffic().syn_arrives(now, conn),
            TimerEvent::SynAnswer { conn, accepted } => {
                self.traffic().syn_answer_arrives(now, conn, accepted)
            }
            TimerEvent::SynRetry { conn } => self.traffic().syn_retry(now, conn),
            TimerEvent::Keepalive { conn, end } => self.traffic().keepalive_due(now, conn, end),
            TimerEvent::Synced { host, ticket } => self.sync_completed(now, host, ticket),
            TimerEvent::Crash { .. } => {
                unreachable!("the pump handles crashes outside of the lock")
            }
        }
    }
}
