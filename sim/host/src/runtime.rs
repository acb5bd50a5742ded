//! A tokio runtime inside one simulated process. The runtime uses the node's clock. Whenever the
//! runtime would block, the process yields to the simulator instead.
//!
//! [`run`] repeats these steps:
//!
//! 1. It polls the runtime until no task is ready, and tokio waits on a futex for its next timer.
//! 2. The simulated futex records the deadline (`turn::park`) and returns control to [`run`].
//! 3. [`run`] resumes the blocking jobs that are ready.
//! 4. It sleeps until the deadline, or until the simulator wakes a task (see [`ProcessWaker`]).

use crate::{
    context::{ContextGuard, on_machine, set_turn_waker},
    jobs::{self, Pool, Wait},
    turn::{self, DRIVER, Driver},
    waker::{ProcessWaker, WakerScope},
};
use squall_env::{Env, LocalInstant};
use squall_machine::{Process, SimEnv, SimSleep, take_panic};
use std::{
    future::{Future, poll_fn},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

pub(crate) use crate::turn::now;

/// The resolution of tokio's timers.
const GRANULARITY: Duration = Duration::from_millis(1);
/// The simulated time that passes after a blocking job has run and before the node's tasks are
/// polled again.
const THREAD_SWITCH: Duration = Duration::from_micros(10);

/// Blocks the calling thread of the node until `at`. If that is the runtime's thread, all tasks
/// wait.
pub(crate) fn block_until(at: LocalInstant) {
    if jobs::is_job() {
        _ = jobs::block(Wait::until(at))
    } else {
        turn::advance_to(at)
    }
}

/// A node's tokio runtime and pool of blocking jobs. Destructors that run when this is dropped are
/// treated as node code, so their clock reads and system calls are simulated.
struct NodeRuntime {
    runtime: Option<tokio::runtime::Runtime>,
    pool: Arc<Pool>,
}

impl NodeRuntime {
    fn get(&self) -> &tokio::runtime::Runtime {
        self.runtime
            .as_ref()
            .expect("the runtime is not used after shutdown")
    }

    fn shut_down(&mut self) {
        let (_entered, _as_node) = (self.pool.enter(), ContextGuard::node());
        drop(self.runtime.take());
        self.pool.shut_down();
        turn::end();
    }
}

impl Drop for NodeRuntime {
    /// Shuts down the runtime. Panics in the node's destructors are ignored, because a real process
    /// runs no destructors when it is killed.
    fn drop(&mut self) {
        self.shut_down();
        if !std::thread::panicking() {
            drop(take_panic());
        }
    }
}

fn runtime() -> Result<tokio::runtime::Runtime, String> {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    builder
        .enable_time()
        .on_thread_park(|| DRIVER.set(Driver::Parking))
        .on_thread_unpark(|| {
            if DRIVER.get() == Driver::Parking {
                DRIVER.set(Driver::Running);
            }
        });
    #[cfg(tokio_unstable)]
    {
        use rand_chacha::rand_core::Rng;
        let mut seed = [0; 32];
        SimEnv::rng().fill_bytes(&mut seed);
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed));
    }
    let _as_node = ContextGuard::node();
    builder
        .build()
        .map_err(|e| format!("no tokio runtime: {e}"))
}

/// Ends the process if the node has panicked. Never returns if the process is dead.
async fn stop_if_dead() {
    take_panic().into_iter().for_each(Process::crash);
    if !Process::current_is_alive() {
        std::future::pending::<()>().await;
    }
}

/// Runs `main` on a new tokio runtime in the current simulated process, and returns its output.
///
/// The runtime uses the node's clock, with its drift and jumps. Timers have tokio's resolution of
/// one millisecond. A panic in any task ends the process, as with `panic = "abort"`. Using a real
/// file, socket or thread aborts the whole run: see [`squall_machine::take_abort`].
///
/// A `Harness` calls this for you. Call it yourself when you boot nodes directly:
///
/// ```no_run
/// use squall_history::NodeId;
/// use squall_machine::{Machine, MachineConfig};
/// use std::time::Duration;
///
/// Machine::run(MachineConfig::minimal(7), |machine| async move {
///     machine.boot(machine.node(NodeId(1)), |_| {
///         squall_host::run(async {
///             tokio::time::sleep(Duration::from_secs(60)).await;
///             println!("a simulated minute has passed");
///         })
///     });
///     machine.sleep_until(machine.now() + Duration::from_secs(61)).await;
/// })
/// .expect("the simulation does not panic");
/// ```
///
/// # Errors
/// Fails if the runtime cannot be built.
///
/// # Panics
/// Panics outside of a simulated process.
#[allow(
    clippy::disallowed_methods,
    reason = "these timers belong to the simulated runtime"
)]
pub async fn run<T: Send + 'static>(
    main: impl Future<Output = T> + Send + 'static,
) -> Result<T, String> {
    crate::environment::hide_if_requested();
    let (runtime, process_waker) = (runtime()?, Arc::new(ProcessWaker::default()));
    let mut node = NodeRuntime {
        pool: Pool::new(runtime.handle().clone(), process_waker.clone()),
        runtime: Some(runtime),
    };
    // This task keeps a timer pending, so that tokio's driver always waits with a timeout. The
    // driver would retry a wait that has none.
    drop(node.get().spawn(async {
        loop {
            tokio::time::sleep(Duration::from_secs(3_600)).await;
        }
    }));
    let main = node.get().spawn(main);
    let mut timer: Option<(LocalInstant, SimSleep)> = None;
    let mut was_busy = false;
    loop {
        turn::begin(SimEnv::now(), was_busy);
        {
            let (_waker_scope, _entered, _as_node) = (
                WakerScope::enter(&process_waker),
                node.pool.enter(),
                ContextGuard::node(),
            );
            let is_over = |cx: &Context<'_>| {
                set_turn_waker(cx.waker());
                matches!(DRIVER.get(), Driver::Parked(_) | Driver::Busy)
                    || !on_machine(Process::current_is_alive)
            };
            node.get().block_on(poll_fn(|cx| {
                if is_over(cx) {
                    Poll::Ready(())
                } else {
                    Poll::Pending
                }
            }));
        }
        let (driver, ahead) = turn::end();
        was_busy = driver == Driver::Busy;
        stop_if_dead().await;
        if main.is_finished() {
            let result = node.get().block_on(main).map_err(|e| e.to_string());
            node.shut_down();
            stop_if_dead().await;
            return result;
        }
        if let Some(until) = ahead {
            SimEnv::sleep_until(until).await;
        }
        // A node that never waits is polled once per tick of tokio's timers, so that messages and
        // timers reach it.
        let jobs_ran = node.pool.run_ready();
        if was_busy || jobs_ran {
            SimEnv::sleep(if was_busy { GRANULARITY } else { THREAD_SWITCH }).await;
            continue;
        }
        let (Driver::Parked(until), None) = (driver, ahead) else {
            continue;
        };
        // Reuse the previous turn's timer if tokio still waits for the same deadline, which is the
        // common case.
        let is_same = |at: LocalInstant| {
            until.is_some_and(|until| at.since(until).max(until.since(at)) < GRANULARITY)
        };
        timer = timer
            .filter(|(at, _)| is_same(*at))
            .or_else(|| until.map(|at| (at, SimEnv::sleep_until(at))));
        let mut job_timer = node.pool.deadline().map(SimEnv::sleep_until);
        let mut was_polled = false;
        let timer_fired = poll_fn(|cx| {
            let was_woken = std::mem::replace(&mut was_polled, true) && process_waker.was_woken();
            if was_woken
                || job_timer
                    .as_mut()
                    .is_some_and(|timer| Pin::new(timer).poll(cx).is_ready())
            {
                return Poll::Ready(false);
            }
            process_waker.register(cx.waker());
            timer.as_mut().map_or(Poll::Pending, |(_, timer)| {
                Pin::new(timer).poll(cx).map(|()| true)
            })
        });
        if timer_fired.await {
            timer = None;
        }
    }
}

/// Spawns a task of the current simulated process that passes `main` to [`run`].
///
/// # Panics
/// Panics outside of a simulated process.
pub fn spawn<T: Send + 'static>(main: impl Future<Output = T> + Send + 'static) {
    drop(SimEnv::spawn(run(main)));
}
