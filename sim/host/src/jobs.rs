//! Runs a node's blocking jobs, which are the closures passed to `spawn_blocking`.
//!
//! Each job runs on a real thread, so it can block in the middle of a call. Only one thread of a
//! simulation runs at a time: the simulator's thread resumes a job and waits until the job finishes
//! or blocks, so the order is deterministic.

use crate::{
    context::{ContextGuard, on_machine},
    turn,
    waker::{ProcessWaker, WakerScope},
};
use squall_env::LocalInstant;
use squall_machine::{Process, take_panic};
use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread::JoinHandle,
};

/// The maximum number of worker threads, which equals the size of tokio's blocking pool.
const THREADS_MAX: usize = 512;
/// The maximum number of times that a dying node's jobs are resumed, so that they finish and
/// release their locks. Jobs that have not finished by then remain blocked.
const DRAIN_ROUNDS: usize = 100;

pub(crate) type Job = Box<dyn FnOnce() + Send>;

/// The condition that a blocked thread of the node is waiting for: a deadline or a wake-up.
pub(crate) struct Wait {
    pub(crate) deadline: Option<LocalInstant>,
    /// Returns whether the thread has been woken, which ends the wait before its deadline. This
    /// function is called only while the waiting thread is blocked.
    pub(crate) is_woken: Box<dyn Fn() -> bool + Send>,
}

impl Wait {
    pub(crate) fn until(deadline: LocalInstant) -> Wait {
        Wait {
            deadline: Some(deadline),
            is_woken: Box::new(|| false),
        }
    }

    fn is_over(&self) -> bool {
        (self.is_woken)()
            || self
                .deadline
                .is_some_and(|deadline| deadline <= turn::now())
    }
}

/// The message that resumes a worker thread. It holds the node's current time and, if the worker is
/// idle, the next job to run. An idle worker that receives no job exits.
type Resume = (LocalInstant, Option<Job>);

/// A channel for one value at a time. std's channels are unsuitable: they park the thread, and the
/// node's code may be in the middle of a `park`.
struct Mailbox<T>(Mutex<Option<T>>, Condvar);

impl<T> Mailbox<T> {
    fn new() -> Mailbox<T> {
        Mailbox(Mutex::new(None), Condvar::new())
    }

    fn put(&self, value: T) {
        *lock(&self.0) = Some(value);
        self.1.notify_one();
    }

    fn take(&self) -> T {
        let mut value = self
            .1
            .wait_while(lock(&self.0), |value| value.is_none())
            .unwrap_or_else(PoisonError::into_inner);
        value
            .take()
            .expect("the wait ends only when there is a value")
    }
}

/// The pair of channels through which the simulator's thread resumes a worker thread, and the
/// worker hands control back.
struct Handoff {
    resume: Mailbox<Resume>,
    suspend: Mailbox<Option<Wait>>,
}

/// A thread that runs blocking jobs.
struct Worker {
    handoff: Arc<Handoff>,
    thread: JoinHandle<()>,
    /// The condition on which the worker's job is blocked, or `None` if the worker is idle.
    wait: Option<Wait>,
}

impl Worker {
    fn step(&mut self, job: Option<Job>) {
        self.handoff.resume.put((turn::now(), job));
        self.wait = self.handoff.suspend.take();
    }
}

/// The queue of blocking jobs of one node's runtime, and the worker threads that run them.
pub(crate) struct Pool {
    runtime: tokio::runtime::Handle,
    process_waker: Arc<ProcessWaker>,
    queue: Mutex<VecDeque<Job>>,
    /// The worker threads. Only the simulator's own thread locks this mutex.
    workers: Mutex<Vec<Worker>>,
}

thread_local! {
    static POOL: RefCell<Option<Arc<Pool>>> = const { RefCell::new(None) };
    static HANDOFF: RefCell<Option<Arc<Handoff>>> = const { RefCell::new(None) };
    static IS_JOB: Cell<bool> = const { Cell::new(false) };
    static IS_STARTING_WORKER: Cell<bool> = const { Cell::new(false) };
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A guard that, when dropped, restores the [`Pool`] that this thread used before `Pool::enter`.
pub(crate) struct PoolGuard(Option<Arc<Pool>>);

impl Drop for PoolGuard {
    fn drop(&mut self) {
        POOL.set(self.0.take());
    }
}

impl Pool {
    pub(crate) fn new(
        runtime: tokio::runtime::Handle,
        process_waker: Arc<ProcessWaker>,
    ) -> Arc<Pool> {
        Arc::new(Pool {
            runtime,
            process_waker,
            queue: Mutex::default(),
            workers: Mutex::default(),
        })
    }

    /// Makes this the calling thread's current pool until the returned guard is dropped.
    pub(crate) fn enter(self: &Arc<Pool>) -> PoolGuard {
        PoolGuard(POOL.replace(Some(self.clone())))
    }

    /// Resumes the jobs whose wait is over, and starts the queued ones. Returns whether any ran.
    pub(crate) fn run_ready(self: &Arc<Pool>) -> bool {
        let _as_machine = ContextGuard::machine();
        let (mut workers, mut ran) = (lock(&self.workers), false);
        for worker in workers
            .iter_mut()
            .filter(|worker| worker.wait.as_ref().is_some_and(Wait::is_over))
        {
            worker.step(None);
            ran = true;
        }
        let queued = lock(&self.queue).len();
        for _ in 0..queued {
            let idle = workers
                .iter()
                .position(|worker| worker.wait.is_none())
                .unwrap_or(workers.len());
            if idle == THREADS_MAX {
                break;
            } else if idle == workers.len() {
                workers.push(self.start_worker());
            }
            let job = lock(&self.queue).pop_front();
            workers[idle].step(job);
            ran = true;
        }
        ran
    }

    /// Returns the earliest deadline of a blocked job.
    pub(crate) fn deadline(&self) -> Option<LocalInstant> {
        lock(&self.workers)
            .iter()
            .filter_map(|worker| worker.wait.as_ref()?.deadline)
            .min()
    }

    fn start_worker(self: &Arc<Pool>) -> Worker {
        let handoff = Arc::new(Handoff {
            resume: Mailbox::new(),
            suspend: Mailbox::new(),
        });
        let (pool, shared, as_process) = (self.clone(), handoff.clone(), Process::helper_thread());
        IS_STARTING_WORKER.set(true);
        let thread = std::thread::spawn(move || as_process(Box::new(move || pool.serve(shared))));
        IS_STARTING_WORKER.set(false);
        Worker {
            handoff,
            thread,
            wait: None,
        }
    }

    /// Runs jobs on a worker thread until the pool shuts down.
    fn serve(self: Arc<Pool>, handoff: Arc<Handoff>) {
        let _context = (
            self.enter(),
            WakerScope::enter(&self.process_waker),
            self.runtime.enter(),
        );
        let mut next = handoff.resume.take();
        HANDOFF.set(Some(handoff));
        IS_JOB.set(true);
        while let (now, Some(job)) = next {
            turn::begin(now, false);
            // If the job panics, the panic hook records it and `switch` reports it.
            drop(catch_unwind(AssertUnwindSafe(|| {
                let _as_node = ContextGuard::node();
                job();
            })));
            next = switch(None);
        }
    }

    /// Discards the queued jobs and ends the threads.
    pub(crate) fn shut_down(self: &Arc<Pool>) {
        for _ in 0..DRAIN_ROUNDS {
            let queued = std::mem::take(&mut *lock(&self.queue));
            drop(queued);
            if !self.run_ready() {
                let Some(deadline) = self.deadline() else {
                    break;
                };
                turn::advance_to(deadline);
            }
        }
        let _as_machine = ContextGuard::machine();
        for worker in std::mem::take(&mut *lock(&self.workers))
            .into_iter()
            .filter(|worker| worker.wait.is_none())
        {
            worker.handoff.resume.put((turn::now(), None));
            drop(worker.thread.join());
        }
    }
}

/// Suspends the calling worker thread: returns control to the simulator's thread, and waits to be
/// resumed.
fn switch(wait: Option<Wait>) -> Resume {
    let _as_machine = ContextGuard::machine();
    take_panic().into_iter().for_each(Process::crash);
    let handoff = HANDOFF
        .with_borrow(Clone::clone)
        .expect("only worker threads call `switch`");
    handoff.suspend.put(wait);
    handoff.resume.take()
}

/// Returns whether the calling thread runs blocking jobs.
pub(crate) fn is_job() -> bool {
    IS_JOB.get()
}

/// Returns whether the calling thread is in the middle of spawning a worker thread for blocking
/// jobs.
pub(crate) fn is_starting_worker() -> bool {
    IS_STARTING_WORKER.get()
}

/// Queues a job in the pool of the running node.
pub(crate) fn submit(job: Job) {
    let pool = POOL
        .with_borrow(Clone::clone)
        .expect("a running node has a current pool");
    on_machine(|| lock(&pool.queue).push_back(job));
}

/// Blocks the calling thread of the node while the node's other threads run. Returns false if
/// nothing in the node will ever end the wait.
pub(crate) fn block(wait: Wait) -> bool {
    if is_job() {
        // First wait out the time that the job has spent spinning.
        let spun = (!turn::elapsed().is_zero()).then(|| Wait::until(turn::now()));
        for wait in spun.into_iter().chain([wait]) {
            let (now, _) = switch(Some(wait));
            turn::begin(now, false);
        }
        return true;
    }
    let pool = POOL.with_borrow(Clone::clone);
    loop {
        let ran = pool.as_ref().is_some_and(Pool::run_ready);
        if wait.is_over() {
            return true;
        }
        if !ran {
            let next = wait
                .deadline
                .into_iter()
                .chain(pool.as_ref().and_then(|pool| pool.deadline()))
                .min();
            let Some(next) = next else { return false };
            turn::advance_to(next);
        }
    }
}
