//! A tokio runtime inside one simulated process. It uses the node's clock, and where it would wait, the process waits.
//!
//! ```text
//!   run ── polls the runtime until nothing is ready
//!            tokio's driver waits on a futex until its next timer is due
//!            the futex returns at once, records the deadline (`turn::park`), and ends the turn
//!   run ── resumes the blocking jobs that are ready
//!   run ── awaits the node's timer, or whatever wakes a task (`Bell`), and repeats
//! ```

use crate::{
    bell::{Bell, Within},
    inside::{As, on_machine, set_turn_waker},
    jobs::{self, Pool, Wait},
    turn::{self, DRIVER, Driver},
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
/// The time that passes between a step of a blocking job and the next turn.
const THREAD_SWITCH: Duration = Duration::from_micros(10);

/// Blocks the calling thread of the node until `at`. If that is the runtime's thread, all tasks wait.
pub(crate) fn blocks_until(at: LocalInstant) {
    if jobs::is_job() {
        _ = jobs::block(Wait::until(at))
    } else {
        turn::advance_to(at)
    }
}

/// A node's runtime and blocking jobs. Their destructors run as the node's code.
struct Own {
    runtime: Option<tokio::runtime::Runtime>,
    pool: Arc<Pool>,
}

impl Own {
    fn get(&self) -> &tokio::runtime::Runtime {
        self.runtime
            .as_ref()
            .expect("the runtime is only taken at the end")
    }

    fn end(&mut self) {
        let (_entered, _as_node) = (self.pool.enter(), As::node());
        drop(self.runtime.take());
        self.pool.shut_down();
        turn::end();
    }
}

impl Drop for Own {
    /// A real process that is killed runs no destructors, so a panic in one of them is ignored.
    fn drop(&mut self) {
        self.end();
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
    let _as_node = As::node();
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

/// Runs `main`, and whatever it spawns, on a tokio runtime of the current process, until `main` completes.
///
/// The runtime uses the node's clock, with its drift and jumps. Timers have tokio's resolution of one millisecond. A panic in any task ends
/// the process, as with `panic = "abort"`. What cannot be simulated, such as a real file, socket or thread, aborts the whole run: see
/// [`squall_machine::take_abort`].
///
/// # Errors
/// If the runtime cannot be built.
///
/// # Panics
/// Outside of a simulated process.
#[allow(
    clippy::disallowed_methods,
    reason = "these timers belong to the simulated runtime"
)]
pub async fn run<T: Send + 'static>(
    main: impl Future<Output = T> + Send + 'static,
) -> Result<T, String> {
    crate::environment::hide_if_requested();
    let (runtime, bell) = (runtime()?, Arc::new(Bell::default()));
    let mut own = Own {
        pool: Pool::new(runtime.handle().clone(), bell.clone()),
        runtime: Some(runtime),
    };
    // With a timer, tokio's driver always waits with a timeout. It would retry a wait without one.
    drop(own.get().spawn(async {
        loop {
            tokio::time::sleep(Duration::from_secs(3_600)).await;
        }
    }));
    let main = own.get().spawn(main);
    let mut due: Option<(LocalInstant, SimSleep)> = None;
    let mut was_busy = false;
    loop {
        turn::begin(SimEnv::now(), was_busy);
        {
            let (_within, _entered, _as_node) = (Within::of(&bell), own.pool.enter(), As::node());
            let is_over = |cx: &Context<'_>| {
                set_turn_waker(cx.waker());
                matches!(DRIVER.get(), Driver::Parked(_) | Driver::Busy)
                    || !on_machine(Process::current_is_alive)
            };
            own.get().block_on(poll_fn(|cx| {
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
            let result = own.get().block_on(main).map_err(|e| e.to_string());
            own.end();
            stop_if_dead().await;
            return result;
        }
        if let Some(until) = ahead {
            SimEnv::sleep_until(until).await;
        }
        // A node that never waits is polled once per tick of tokio's timers, so that messages and timers reach it.
        let jobs_ran = own.pool.run_ready();
        if was_busy || jobs_ran {
            SimEnv::sleep(if was_busy { GRANULARITY } else { THREAD_SWITCH }).await;
            continue;
        }
        let (Driver::Parked(until), None) = (driver, ahead) else {
            continue;
        };
        // The last turn's timer is reused if it stands for the same timer of tokio, which is the common case.
        let is_same = |at: LocalInstant| {
            until.is_some_and(|until| at.since(until).max(until.since(at)) < GRANULARITY)
        };
        due = due
            .filter(|(at, _)| is_same(*at))
            .or_else(|| until.map(|at| (at, SimEnv::sleep_until(at))));
        let mut job_due = own.pool.deadline().map(SimEnv::sleep_until);
        let mut waits = false;
        let is_due = poll_fn(|cx| {
            let rang = std::mem::replace(&mut waits, true) && bell.rang();
            if rang
                || job_due
                    .as_mut()
                    .is_some_and(|due| Pin::new(due).poll(cx).is_ready())
            {
                return Poll::Ready(false);
            }
            bell.is_answered_by(cx.waker());
            due.as_mut().map_or(Poll::Pending, |(_, due)| {
                Pin::new(due).poll(cx).map(|()| true)
            })
        });
        if is_due.await {
            due = None;
        }
    }
}

/// Runs `main` as [`run`] does, beside whatever else the process does.
///
/// # Panics
/// Outside of a simulated process.
pub fn spawn<T: Send + 'static>(main: impl Future<Output = T> + Send + 'static) {
    drop(SimEnv::spawn(run(main)));
}
