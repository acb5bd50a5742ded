//! Support for `squall-host`, which runs ordinary code in a simulated process. Lets that code end
//! its process, abort the run, and use helper threads.

use crate::{abort::AbortKind, ids::HostId, process::Process, queue::TimerEvent};
use rand_chacha::rand_core::Rng as _;
use squall_history::Observation;
use std::{
    borrow::Cow,
    sync::{Arc, OnceLock},
    time::Duration,
};

/// A function that wraps the work of a thread. It must set up the calling thread, call its argument
/// once, and then undo the setup.
pub type ThreadWrapper = fn(&mut dyn FnMut());

static WRAPPER: OnceLock<ThreadWrapper> = OnceLock::new();

/// Sets the wrapper for every thread that runs simulated code from now on. Only the first call has
/// an effect.
pub fn set_thread_wrapper(wrapper: ThreadWrapper) {
    _ = WRAPPER.set(wrapper);
}

/// Runs `work` inside the installed [`ThreadWrapper`], or directly if none is installed.
pub(crate) fn wrapped(work: impl FnOnce()) {
    let mut work = Some(work);
    let mut once = || work.take().into_iter().for_each(|work| work());
    match WRAPPER.get() {
        Some(wrapper) => wrapper(&mut once),
        None => once(),
    }
}

/// Returns the current process, unless it is dead.
fn live_process() -> Option<Arc<Process>> {
    Process::try_current().filter(|process| process.is_alive())
}

impl Process {
    /// Returns whether the calling code belongs to a process that has not been killed and has not
    /// ended.
    pub fn current_is_alive() -> bool {
        live_process().is_some()
    }

    /// Ends the current process as `exit(code)` does. On a node, the exit is recorded as a fatal
    /// error, unless `code` is 0 and the process has been sent a signal. On a client host, it is
    /// recorded as a panic.
    pub fn exit(code: i32) {
        let Some(process) = live_process() else {
            return;
        };
        let (machine, host) = (process.machine(), HostId(process.host));
        let reason = format!("called process::exit({code})");
        if machine.node_of(host).is_none() {
            return Process::crash(reason);
        }
        let (now, mut state) = machine.lock();
        process.mark_dead();
        if code != 0 || !process.signals().were_sent() {
            state.report_fatal_exit(now, host, reason);
        }
        state.queue.push(
            now,
            TimerEvent::Crash {
                host: host.0,
                incarnation: process.incarnation,
                power_loss: None,
            },
        );
    }

    /// Ends the current process as if it had panicked with `message`.
    pub fn crash(message: String) {
        let Some(process) = live_process() else {
            return;
        };
        let (now, mut state) = process.machine().lock();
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

    /// Aborts the run because the process attempted something that the simulator does not support.
    /// The run ends once the current poll returns. Calls from a dead process are ignored.
    pub fn unsupported(reason: &str) {
        let Some(process) = live_process() else {
            return;
        };
        let machine = process.machine();
        process.mark_dead();
        machine.progress.abort(
            AbortKind::Unsupported,
            format!(
                "{} at {}: {reason}",
                machine.progress.name(process.host),
                machine.now()
            ),
        );
    }

    /// Aborts the run because of an unsupported operation, and blocks this thread forever. Use it
    /// in code that can neither return nor unwind. It does not allocate. Outside a simulated
    /// process it returns without effect.
    #[allow(
        clippy::disallowed_methods,
        reason = "the run is aborted, so a real sleep cannot affect it"
    )]
    pub fn abandon(reason: Cow<'static, str>) {
        let Some(process) = Process::try_current() else {
            return;
        };
        process.machine().progress.abandon(reason);
        loop {
            std::thread::sleep(Duration::from_secs(3_600));
        }
    }

    /// Returns a function for another thread to call. The function runs its argument as part of the
    /// current simulated process, with seeded randomness.
    ///
    /// The other thread and the machine's thread must never run at the same time.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub fn helper_thread() -> impl FnOnce(Box<dyn FnOnce()>) + Send {
        let process = Process::current();
        let (seed, logs) = (
            process.fork_rng().next_u64(),
            tracing::dispatcher::get_default(Clone::clone),
        );
        move |work: Box<dyn FnOnce()>| {
            process.machine().progress.add_thread();
            wrapped(|| {
                let _entered = process.enter();
                // madsim seeds `getrandom` only on a thread that has a runtime.
                let runtime =
                    madsim::runtime::Runtime::with_seed_and_config(seed, madsim::Config::default());
                runtime.block_on(async { tracing::dispatcher::with_default(&logs, work) });
            });
        }
    }
}
