//! Simulated processes.
//!
//! Each boot of a host is a [`Process`] with a new incarnation number, on its own madsim node.
//! Every handle (stream, file, timer, spawner) stores its process when it is created, so no `Drop`
//! depends on the current process. A process is marked dead *before* madsim kills it, after which
//! its writes, syncs and spawns have no effect. A paused process is resumed before it is killed,
//! because madsim would otherwise drop its futures inside `kill()`, on the supervisor's task.

use crate::{
    boot::{Boot, GUEST, HostEvent},
    ids::HostId,
    machine::Machine,
    queue::TimerEvent,
    signal_state::Signals,
};
use pin_project_lite::pin_project;
use squall_effect::PowerLoss;
use squall_env::{Bug, JoinError};
use squall_history::{BootData, Observation, stream};
use std::{
    cell::RefCell,
    future::Future,
    mem::ManuallyDrop,
    panic::AssertUnwindSafe,
    pin::Pin,
    sync::{
        Arc, Once,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll},
};

thread_local! {
    /// The process whose task is being polled or dropped. The value is always `None` when the
    /// thread exits, so `ManuallyDrop` is used to avoid a destructor, which would slow down every
    /// access.
    static CURRENT: ManuallyDrop<RefCell<Option<Arc<Process>>>> =
        const { ManuallyDrop::new(RefCell::new(None)) };
    /// The message of the last panic inside a process, saved until the panic is recorded in the
    /// history.
    static LAST_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// True once any machine in this OS process has enabled a planted bug. This makes bug checks cheap
/// in the usual case of no bugs, which matters because a service checks many times per request.
static ANY_BUG: AtomicBool = AtomicBool::new(false);

/// A simulated process: one boot of a host.
pub struct Process {
    machine: Arc<Machine>,
    pub(crate) host: usize,
    /// The number of this boot on its host, counted from 1.
    pub incarnation: u32,
    pub(crate) boot: Arc<Boot>,
}

impl Process {
    /// Returns the process of the running task.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub(crate) fn current() -> Arc<Process> {
        Process::with_current(Arc::clone)
    }

    /// Calls `f` with a reference to the process of the running task, without cloning the `Arc`,
    /// and returns the result of `f`.
    #[inline]
    pub(crate) fn with_current<R>(f: impl FnOnce(&Arc<Process>) -> R) -> R {
        CURRENT.with(|current| {
            f(current
                .borrow()
                .as_ref()
                .expect("called outside a simulated process: spawn this code on a host"))
        })
    }

    pub(crate) fn try_current() -> Option<Arc<Process>> {
        CURRENT.with(|current| current.borrow().clone())
    }

    pub(crate) fn machine(&self) -> &Arc<Machine> {
        &self.machine
    }

    /// Returns whether the process has not been killed and has not exited.
    #[inline]
    pub fn is_alive(&self) -> bool {
        self.boot.is_alive() && !(self.incarnation == GUEST && self.boot.is_evicted())
    }

    /// Returns a handle that lives as long as this process, but acts on `host`.
    pub(crate) fn on_host(&self, host: usize, incarnation: u32) -> Process {
        Process {
            machine: self.machine.clone(),
            host,
            incarnation,
            boot: self.boot.clone(),
        }
    }

    pub(crate) fn signals(&self) -> &Signals {
        &self.boot.signals
    }

    /// Marks the process as dead, so that it has no effects between now and when its crash event is
    /// handled.
    pub(crate) fn mark_dead(&self) {
        self.boot.mark_dead();
    }

    /// Returns whether a planted bug is enabled for the running task. Always false outside a
    /// process.
    #[inline]
    pub(crate) fn has_bug(bug: impl Into<Bug>) -> bool {
        ANY_BUG.load(Ordering::Relaxed) && Process::is_planted(bug.into())
    }

    #[cold]
    fn is_planted(bug: Bug) -> bool {
        Process::try_current().is_some_and(|process| process.machine.config.bugs.contains(bug.0))
    }

    /// Records that the current process has reached the named location in its code. Does nothing
    /// outside a simulated process.
    pub fn mark_reached(location: &str) {
        let Some(process) = Process::try_current().filter(|process| process.is_alive()) else {
            return;
        };
        let (now, mut state) = process.machine.lock();
        state.observe(
            now,
            process.host,
            Observation::Reached {
                place: location.to_string(),
            },
        );
    }

    pub(crate) fn fork_rng(&self) -> rand_chacha::ChaCha8Rng {
        self.boot.fork_rng()
    }

    /// Spawns `future` as a task of this process. If the process is dead, the future never runs.
    pub fn spawn<F>(self: &Arc<Self>, future: F) -> SimJoin<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        // Boxing compiles the task wrapper once per output type rather than once per future, and
        // avoids moving the future's state.
        let future: Pin<Box<dyn Future<Output = F::Output> + Send>> = Box::pin(future);
        let scoped = Scoped {
            process: self.clone(),
            lent: Some(self.clone()),
            future: Some(future),
        };
        SimJoin(self.is_alive().then(|| self.boot.node.spawn(scoped)))
    }

    /// Spawns the main future. The process exits when that future completes.
    fn spawn_main(
        self: &Arc<Self>,
        main: Pin<Box<dyn Future<Output = Result<(), String>> + Send>>,
    ) {
        let (machine, host, incarnation) = (self.machine.clone(), self.host, self.incarnation);
        drop(self.spawn(async move {
            let ended = main.await;
            let (now, mut state) = machine.lock();
            if let Err(reason) = ended {
                state.report_fatal_exit(now, HostId(host), reason);
            }
            state.queue.push(
                now,
                TimerEvent::Crash {
                    host,
                    incarnation,
                    power_loss: None,
                },
            );
        }));
    }

    pub(crate) fn enter(self: &Arc<Self>) -> Entered {
        Entered(CURRENT.with(|current| current.replace(Some(self.clone()))))
    }
}

/// Swaps `other` with the current process.
#[inline(always)]
fn exchange(other: &mut Option<Arc<Process>>) {
    CURRENT.with(|current| std::mem::swap(&mut *current.borrow_mut(), other));
}

/// A guard that, when dropped, makes the previously current process current again.
pub(crate) struct Entered(Option<Arc<Process>>);

impl Drop for Entered {
    fn drop(&mut self) {
        exchange(&mut self.0);
    }
}

pin_project! {
    /// A task's future, which is polled and dropped with its process as the current one. Panics are
    /// caught.
    struct Scoped<F: Future> {
        process: Arc<Process>,
        // A second reference to `process`, which is swapped into `CURRENT` for each poll to avoid a
        // clone.
        lent: Option<Arc<Process>>,
        #[pin]
        future: Option<F>,
    }

    impl<F: Future> PinnedDrop for Scoped<F> {
        fn drop(this: Pin<&mut Self>) {
            let mut this = this.project();
            let _entered = this.process.enter();
            this.future.set(None);
        }
    }
}

impl<F: Future> Future for Scoped<F> {
    type Output = Result<F::Output, JoinError>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let mut this = self.project();
        if !this.process.is_alive() {
            return Poll::Pending;
        }
        let Some(future) = this.future.as_mut().as_pin_mut() else {
            return Poll::Ready(Err(JoinError::Panicked));
        };
        let machine = &this.process.machine;
        machine
            .progress
            .enter(this.process.host, || machine.elapsed());
        exchange(this.lent);
        let polled = std::panic::catch_unwind(AssertUnwindSafe(|| future.poll(cx)));
        exchange(this.lent);
        machine.progress.leave();
        match polled {
            Ok(Poll::Ready(value)) => Poll::Ready(Ok(value)),
            Ok(Poll::Pending) => Poll::Pending,
            Err(payload) => {
                let message = LAST_PANIC.take().unwrap_or_else(|| panic_text(&*payload));
                this.process.machine.panicked(this.process, message);
                Poll::Pending
            }
        }
    }
}

/// A handle that awaits a task of a process. It never completes if the process is dead.
pub struct SimJoin<T>(Option<madsim::task::JoinHandle<Result<T, JoinError>>>);

impl<T> Future for SimJoin<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        match &mut self.0 {
            None => Poll::Pending,
            Some(join) => Pin::new(join)
                .poll(cx)
                .map(|ended| ended.unwrap_or(Err(JoinError::Cancelled))),
        }
    }
}

fn panic_text(payload: &(dyn std::any::Any + Send)) -> String {
    let text = payload
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    text.unwrap_or("a panic without a message").to_string()
}

/// Takes the message of the latest unreported panic in a process. A runtime inside the process uses
/// this after catching a panic.
pub fn take_panic() -> Option<String> {
    LAST_PANIC.take()
}

/// Installs a hook that saves panics inside a process for the history instead of printing them.
pub(crate) fn install_panic_hook() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            let Some(process) = Process::try_current() else {
                return before(info);
            };
            let location = info.location().map(|l| {
                // The full path may contain the builder's home directory, so use only the file
                // name.
                let file = l.file().rsplit('/').next().unwrap_or_default();
                format!(" at {file}:{}", l.line())
            });
            let message = format!(
                "{}{}",
                panic_text(info.payload()),
                location.unwrap_or_default()
            );
            process.machine.note_panic(&message);
            LAST_PANIC.set(Some(message));
        }));
    });
}

impl Machine {
    /// Powers on a host and starts a process that runs `main`. Returns the process's incarnation
    /// number.
    ///
    /// The process exits when the future completes. An `Err` is reported as a fatal exit.
    ///
    /// # Panics
    /// If the host already runs a process.
    pub fn boot<F>(self: &Arc<Self>, host: HostId, main: impl FnOnce(Arc<Process>) -> F) -> u32
    where
        F: Future<Output = Result<(), String>> + Send + 'static,
    {
        let process = self.create_process(host);
        let main = {
            let _entered = process.enter();
            main(process.clone())
        };
        process.spawn_main(Box::pin(main));
        process.incarnation
    }

    fn create_process(self: &Arc<Self>, host: HostId) -> Arc<Process> {
        ANY_BUG.fetch_or(!self.config.bugs.is_empty(), Ordering::Relaxed);
        let (label, incarnation) = {
            let (now, mut state) = self.lock();
            state.power_on(now, host.0);
            state.net.publish(host.0);
            let entry = &mut state.hosts[host.0];
            assert!(
                entry.boot.is_none(),
                "cannot boot {}: it is already running",
                entry.label
            );
            assert!(
                entry.pauses == 0,
                "{} boots with {} pauses left from its previous process",
                entry.label,
                entry.pauses
            );
            assert!(
                !entry.disk.has_blocking_syncs(),
                "{} boots with a blocking sync left from its previous process",
                entry.label
            );
            entry.incarnations += 1;
            entry.saw_injected_error = false;
            if entry.disk.has_aborted_journal() {
                entry.evict_guests();
            }
            entry.disk.note_boot(now);
            let data = if entry.disk.is_empty() {
                BootData::Empty
            } else {
                BootData::Kept
            };
            let (label, incarnation) = (entry.label.clone(), entry.incarnations);
            state.observe(now, host.0, Observation::Booted { incarnation, data });
            (label, incarnation)
        };
        let node = self
            .madsim
            .create_node()
            .name(format!("{label}/{incarnation}"))
            .build();
        let seed = self.lock().1.seed;
        let boot = Arc::new(Boot::new(
            incarnation,
            node,
            stream(seed, &format!("process {label}/{incarnation}")),
        ));
        self.lock().1.hosts[host.0].boot = Some(boot.clone());
        Arc::new(Process {
            machine: self.clone(),
            host: host.0,
            incarnation,
            boot,
        })
    }

    /// Passes `event` to the listener of the host's process, if it is alive and has one. The
    /// machine must not be locked.
    pub(crate) fn notify(&self, host: HostId, event: HostEvent) {
        let boot = self.lock().1.hosts[host.0].boot.clone();
        let alive = boot.as_ref().filter(|boot| boot.is_alive());
        if let Some(listener) = alive.and_then(|boot| boot.listener()) {
            listener(event);
        }
    }

    /// Powers on a host. Until a process listens there, its kernel refuses connections.
    pub fn power_on(&self, host: HostId) {
        let (now, mut state) = self.lock();
        state.power_on(now, host.0);
    }

    /// Returns the process that runs on a host, if any.
    pub fn process(self: &Arc<Self>, host: HostId) -> Option<Arc<Process>> {
        let boot = self.lock().1.hosts[host.0].boot.clone()?;
        Some(Arc::new(Process {
            machine: self.clone(),
            host: host.0,
            incarnation: boot.incarnation,
            boot,
        }))
    }

    /// Returns the incarnation number of the process on a host, counted from 1, or `None` if no
    /// process runs there.
    pub fn incarnation(&self, host: HostId) -> Option<u32> {
        self.lock().1.hosts[host.0]
            .boot
            .as_ref()
            .map(|boot| boot.incarnation)
    }

    /// Returns whether the host has a process, paused or not.
    pub fn is_running(&self, host: HostId) -> bool {
        self.lock().1.hosts[host.0].boot.is_some()
    }

    /// Kills the process on a host. Returns false if there was none.
    ///
    /// If `power_loss` is false, this is SIGKILL: the kernel closes the process's connections and
    /// keeps its page cache. If it is true, all connections go silent, and each unsynced write is
    /// kept, lost or torn.
    pub fn end_process(&self, host: HostId, power_loss: bool) -> bool {
        self.end(host, power_loss.then_some(PowerLoss::Chance))
    }

    /// Kills the process on a host. Returns false if there was none.
    ///
    /// If `power_loss` is `None`, this is SIGKILL. Otherwise the host loses power, and the given
    /// mode decides what happens to unsynced writes. See also [`Machine::end_process`].
    pub fn end(&self, host: HostId, power_loss: Option<PowerLoss>) -> bool {
        self.notify(host, HostEvent::BeforeEnd);
        let (loss_mode, power_loss) = (power_loss, power_loss.is_some());
        let boot = {
            let (now, mut guard) = self.lock();
            let state = &mut *guard;
            state.interrupt_blocking_syncs(host.0);
            let entry = &mut state.hosts[host.0];
            if let Some(loss_mode) = loss_mode {
                entry.must_reboot = self.node_of(host).is_some();
                state.net.nics[host.0].powered = false;
                entry.evict_guests();
                entry.memory.clear_memory();
                let files = entry.disk.power_loss(now, loss_mode);
                if !files.is_empty() {
                    state.observe(now, host.0, Observation::Lost { files });
                }
            }
            let entry = &mut state.hosts[host.0];
            let Some(boot) = entry.boot.take() else {
                // The kernel may still be delivering data for an earlier process. A power loss
                // stops that.
                if power_loss {
                    state.traffic().close_process_sockets(now, host.0, 0, true);
                }
                return false;
            };
            if std::mem::take(&mut entry.pauses) > 0 || entry.freezes > 0 {
                self.madsim.resume(boot.node.id());
            }
            boot.mark_dead();
            state
                .traffic()
                .close_process_sockets(now, host.0, boot.incarnation, power_loss);
            state.observe(now, host.0, Observation::Stopped);
            boot
        };
        self.madsim.kill(boot.node.id());
        true
    }

    /// Pauses the process on a host, like SIGSTOP. Its timers and incoming data queue up. Pauses
    /// are counted, so each needs its own [`Machine::resume`]. Returns false if there is no
    /// process.
    pub fn pause(&self, host: HostId) -> bool {
        self.notify(host, HostEvent::BeforePause);
        self.suspend(host)
    }

    /// Like [`Machine::pause`], but does not notify the process.
    pub(crate) fn suspend(&self, host: HostId) -> bool {
        let (_, mut state) = self.lock();
        let entry = &mut state.hosts[host.0];
        let Some(boot) = &entry.boot else {
            return false;
        };
        entry.pauses += 1;
        if entry.pauses == 1 {
            self.madsim.pause(boot.node.id());
        }
        true
    }

    /// Reverts one pause, and resumes the process if that was the last one. Returns false if the
    /// process was not paused.
    pub fn resume(&self, host: HostId) -> bool {
        let (_, mut state) = self.lock();
        let entry = &mut state.hosts[host.0];
        let Some(boot) = &entry.boot else {
            return false;
        };
        if entry.pauses == 0 {
            return false;
        }
        entry.pauses -= 1;
        if entry.pauses > 0 {
            return true;
        }
        if entry.freezes == 0 {
            self.madsim.resume(boot.node.id());
        }
        drop(state);
        self.end_by_signal(host);
        true
    }

    /// Resumes the process on a host, however many times it was paused.
    pub fn force_resume(&self, host: HostId) {
        while self.resume(host) {}
    }

    /// Ends a process that exited, panicked or hit a fatal failpoint, unless it has already been
    /// killed.
    pub(crate) fn crashed(&self, host: HostId, incarnation: u32, power_loss: Option<PowerLoss>) {
        let is_current = self.lock().1.hosts[host.0]
            .boot
            .as_ref()
            .is_some_and(|boot| boot.incarnation == incarnation);
        if is_current {
            self.finish_blocking_syncs(host);
            self.end(host, power_loss);
        }
    }

    fn panicked(&self, process: &Process, message: String) {
        let (now, mut state) = self.lock();
        process.mark_dead();
        state.observe(now, process.host, Observation::Panicked { message });
        state.queue.push(
            now,
            TimerEvent::Crash {
                host: process.host,
                incarnation: process.incarnation,
                power_loss: None,
            },
        );
    }
}
