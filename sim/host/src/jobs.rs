//! A node's blocking jobs.
//!
//! Each job runs on a real thread, so it can block in the middle of a call. Only one thread of a simulation runs at a time: the machine's
//! thread resumes a job and waits until it finishes or blocks, so the order is deterministic.

use crate::{
    bell::{Bell, Within},
    inside::{As, on_machine},
    turn,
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

/// The size of tokio's blocking pool.
const THREADS_MAX: usize = 512;
/// When a node ends, its jobs are resumed this often so that they finish and release their locks. Those that do not stay blocked.
const DRAIN_ROUNDS: usize = 100;

pub(crate) type Job = Box<dyn FnOnce() + Send>;

/// What a thread of the node is blocked on.
pub(crate) struct Wait {
    pub(crate) deadline: Option<LocalInstant>,
    /// Returns whether the wait has ended early. It is only called while the waiting thread is blocked.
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

/// The node's clock, and a new job for an idle thread, which exits if it gets none.
type Resume = (LocalInstant, Option<Job>);

/// Passes one value at a time. std's channels would not do: they park the thread, and the node's code may be in the middle of a `park`.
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
        value.take().expect("the wait has ended")
    }
}

/// Hands control between the machine's thread and a worker.
struct Link {
    resume: Mailbox<Resume>,
    suspend: Mailbox<Option<Wait>>,
}

/// A thread for jobs.
struct Worker {
    link: Arc<Link>,
    thread: JoinHandle<()>,
    /// `None` if it has no job.
    wait: Option<Wait>,
}

impl Worker {
    fn step(&mut self, job: Option<Job>) {
        self.link.resume.put((turn::now(), job));
        self.wait = self.link.suspend.take();
    }
}

/// The jobs and threads of one runtime.
pub(crate) struct Pool {
    runtime: tokio::runtime::Handle,
    bell: Arc<Bell>,
    queue: Mutex<VecDeque<Job>>,
    /// Only the machine's thread locks this.
    workers: Mutex<Vec<Worker>>,
}

thread_local! {
    static POOL: RefCell<Option<Arc<Pool>>> = const { RefCell::new(None) };
    static LINK: RefCell<Option<Arc<Link>>> = const { RefCell::new(None) };
    static IS_JOB: Cell<bool> = const { Cell::new(false) };
    static STARTS_WORKER: Cell<bool> = const { Cell::new(false) };
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Restores the previous pool when dropped.
pub(crate) struct Entered(Option<Arc<Pool>>);

impl Drop for Entered {
    fn drop(&mut self) {
        POOL.set(self.0.take());
    }
}

impl Pool {
    pub(crate) fn new(runtime: tokio::runtime::Handle, bell: Arc<Bell>) -> Arc<Pool> {
        Arc::new(Pool {
            runtime,
            bell,
            queue: Mutex::default(),
            workers: Mutex::default(),
        })
    }

    /// Makes this the pool of the running code.
    pub(crate) fn enter(self: &Arc<Pool>) -> Entered {
        Entered(POOL.replace(Some(self.clone())))
    }

    /// Resumes the jobs whose wait is over, and starts the queued ones. Returns whether any ran.
    pub(crate) fn run_ready(self: &Arc<Pool>) -> bool {
        let _as_machine = As::machine();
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
        let link = Arc::new(Link {
            resume: Mailbox::new(),
            suspend: Mailbox::new(),
        });
        let (pool, shared, as_process) = (self.clone(), link.clone(), Process::helper_thread());
        STARTS_WORKER.set(true);
        let thread = std::thread::spawn(move || as_process(Box::new(move || pool.serve(shared))));
        STARTS_WORKER.set(false);
        Worker {
            link,
            thread,
            wait: None,
        }
    }

    /// The main loop of a thread.
    fn serve(self: Arc<Pool>, link: Arc<Link>) {
        let _context = (self.enter(), Within::of(&self.bell), self.runtime.enter());
        let mut next = link.resume.take();
        LINK.set(Some(link));
        IS_JOB.set(true);
        while let (now, Some(job)) = next {
            turn::begin(now, false);
            // The hook has recorded a panic, and `switch` reports it.
            drop(catch_unwind(AssertUnwindSafe(|| {
                let _as_node = As::node();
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
        let _as_machine = As::machine();
        for worker in std::mem::take(&mut *lock(&self.workers))
            .into_iter()
            .filter(|worker| worker.wait.is_none())
        {
            worker.link.resume.put((turn::now(), None));
            drop(worker.thread.join());
        }
    }
}

/// Hands control back to the machine's thread, and waits to be resumed.
fn switch(wait: Option<Wait>) -> Resume {
    let _as_machine = As::machine();
    take_panic().into_iter().for_each(Process::crash);
    let link = LINK.with_borrow(Clone::clone).expect("only workers switch");
    link.suspend.put(wait);
    link.resume.take()
}

/// Returns whether the calling thread runs blocking jobs.
pub(crate) fn is_job() -> bool {
    IS_JOB.get()
}

/// Returns whether the thread that is being created is a worker.
pub(crate) fn starts_worker() -> bool {
    STARTS_WORKER.get()
}

/// Queues a job in the pool of the running node.
pub(crate) fn submit(job: Job) {
    let pool = POOL
        .with_borrow(Clone::clone)
        .expect("a node's code runs in its pool");
    on_machine(|| lock(&pool.queue).push_back(job));
}

/// Blocks the calling thread of the node while the node's other threads run. Returns false if nothing in the node will ever end the wait.
pub(crate) fn block(wait: Wait) -> bool {
    if is_job() {
        // Time that the job has spent spinning passes first.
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
