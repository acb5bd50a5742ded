//! Executes the runs of every command.
//!
//! An [`Executor`] decides where a [`Task`] runs. A system that may share a process runs on a thread
//! of this one. Other systems, runs with [`Limits`] and the runs of sweeps use worker processes, which
//! all speak one [`protocol`]. In both places, a run may use a clone of a booted cluster.

pub(crate) mod clones;
pub(crate) mod entry;
pub(crate) mod limits;
mod memory;
mod pool;
mod protocol;
mod serve;
pub(crate) mod spawn;
pub(crate) mod stop;
mod worker;

pub(crate) use limits::Limits;
pub(crate) use pool::{Ended, Pool};
pub(crate) use protocol::Task;
pub(crate) use serve::{Handler, has_time_for_rerun, job_cpu_s};

use crate::{
    Error, Systems,
    lab::{budget::Budget, work},
};
use protocol::Terms;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use squall_report::RunStatus;
use squall_scenario::Plan;
use std::{
    collections::BTreeSet,
    ops::ControlFlow,
    path::Path,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
        mpsc::{self, RecvTimeoutError},
    },
    time::Duration,
};
use worker::{OnLongRun, Worker, WorkerOptions};

/// The interval at which a run in this process checks for cancellation.
const CANCEL_INTERVAL: Duration = Duration::from_millis(4);

/// Work that simulates a plan once. Each implementation must be listed in `jobs.rs`.
pub(crate) trait Job: Serialize + DeserializeOwned + Send + 'static {
    /// The name that identifies the job to a worker.
    const NAME: &'static str;
    type Output: Serialize + DeserializeOwned + Send + 'static;

    /// Executes the job in the current process.
    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error>;

    /// Executes a job that no other follows. If it needs a worker, that is a new process.
    fn run(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let cancel = AtomicBool::new(false);
        let executor = Executor::new(systems, 1, &cancel);
        let may_share = systems.get(&plan.system)?.may_share_process();
        if executor.stays_here(may_share) {
            self.execute(plan, systems)
        } else {
            executor.call(Planned::new(self, plan), Isolation::Fresh { may_share })
        }
    }
}

/// A job with the YAML of its plan.
#[derive(Serialize, Deserialize)]
struct Planned<J> {
    job: J,
    plan: String,
}

impl<J> Planned<J> {
    fn new(job: J, plan: &Plan) -> Planned<J> {
        Planned {
            job,
            plan: plan.to_yaml_text(),
        }
    }
}

impl<J: Job> Task for Planned<J> {
    const NAME: &'static str = J::NAME;
    type Output = J::Output;

    fn execute(self, systems: &Systems) -> Result<J::Output, Error> {
        self.job.execute(&systems.parse_plan(&self.plan)?, systems)
    }
}

/// Returns the entry of `J` in the list of jobs.
pub(crate) const fn handler<J: Job>() -> Handler {
    Handler::of::<Planned<J>>()
}

/// The kind of process that a task needs. `may_share` is true if the task's system leaves no
/// state in a process, so that one process can execute many of its runs.
#[derive(Clone, Copy)]
pub(crate) enum Isolation {
    /// A worker is forked from a prepared process.
    Pooled { may_share: bool },
    /// A worker is a new program, which inherits neither hash keys nor a heap.
    Fresh { may_share: bool },
}

/// Executes tasks, several at a time. Dropping it ends its worker processes.
pub(crate) struct Executor<'a> {
    systems: &'a Systems,
    pool: Pool,
    options: WorkerOptions<'a>,
    records_setups: bool,
    /// The work that a run in a worker may do in a livelock, if that is limited.
    livelock_share: Option<u64>,
    /// The forking workers that have no task. The most recently used is last.
    idle: Mutex<Vec<Worker>>,
    /// False once a forking worker has failed to start. Each task then gets a new program.
    can_fork: AtomicBool,
    /// The keys of what the programs in its workers have observed of the host.
    observed: Mutex<BTreeSet<String>>,
}

/// A limit on wall-clock time that replaces the worker's.
#[derive(Clone, Copy)]
pub(crate) struct Cutoff {
    pub(crate) limit: Duration,
    /// See [`Limits::ignores_load`].
    pub(crate) ignores_load: bool,
}

impl<'a> Executor<'a> {
    /// Creates an executor with the limits of `systems`. Runs fail with [`Error::Interrupted`] once
    /// `cancel` is set.
    pub(crate) fn new(systems: &'a Systems, jobs: usize, cancel: &'a AtomicBool) -> Executor<'a> {
        Executor {
            systems,
            pool: Pool::new(jobs),
            options: WorkerOptions {
                limits: systems.limits,
                is_contained: false,
                runs_tests: systems
                    .binary_system()
                    .is_some_and(|system| system.test_stall.is_some()),
                holds_clusters: systems.binary_system().is_some_and(|system| {
                    system.setup_wait.is_some() && system.test_stall.is_none()
                }),
                cancel,
                lines_dir: None,
                on_long_run: None,
            },
            records_setups: false,
            // The reruns that a worker starts have its own limit.
            livelock_share: squall_run::livelock_share(),
            idle: Mutex::default(),
            can_fork: AtomicBool::new(true),
            observed: Mutex::default(),
        }
    }

    /// Makes every task run in a worker with these limits, and hides what it prints. Any error of a
    /// task then counts as a crash of that one run.
    pub(crate) fn contained(mut self, limits: Limits) -> Executor<'a> {
        self.options.limits = limits;
        self.options.is_contained = true;
        self
    }

    /// Lets workers save runs from clones, which makes the boot of each template dearer.
    pub(crate) fn recording_setups(mut self) -> Executor<'a> {
        self.records_setups = true;
        self
    }

    /// Limits the work that a run in a worker may do in a livelock to these `units`, if there are any.
    pub(crate) fn with_livelock_share(mut self, units: Option<u64>) -> Executor<'a> {
        self.livelock_share = units;
        self
    }

    /// Makes workers record in `dir`, if there is one, the lines that their programs reach.
    pub(crate) fn measuring_lines(mut self, dir: Option<&'a Path>) -> Executor<'a> {
        self.options.lines_dir = dir;
        self
    }

    pub(crate) fn systems(&self) -> &'a Systems {
        self.systems
    }

    pub(crate) fn pool(&self) -> Pool {
        self.pool
    }

    pub(crate) fn jobs(&self) -> usize {
        self.pool.jobs()
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.options.cancel.load(Ordering::Relaxed)
    }

    /// Returns the keys of the inputs that the runs in workers have observed, if they are `wanted`.
    pub(crate) fn observed(&self, wanted: impl Fn(&String) -> bool) -> Vec<String> {
        let all = self.observed.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().filter(|key| wanted(key)).cloned().collect()
    }

    /// Adds the inputs of a stored result that takes the place of a run.
    pub(crate) fn add_observed(&self, keys: impl Iterator<Item = String>) {
        (self.observed.lock().unwrap_or_else(PoisonError::into_inner)).extend(keys);
    }

    /// See [`Pool::stream`].
    pub(crate) fn stream<T: Send, R: Send>(
        &self,
        budget: Budget<'_>,
        items: impl IntoIterator<Item = T>,
        work: impl Fn(T) -> R + Sync,
        each: impl FnMut(R) -> ControlFlow<()>,
    ) -> Ended {
        self.pool.stream(budget, items, work, each)
    }

    /// Executes `job` with `plan`. A run that exceeds a limit, or whose process dies, fails with
    /// [`Error::Unfinished`].
    pub(crate) fn run<J: Job>(&self, job: J, plan: &Plan) -> Result<J::Output, Error> {
        #[cfg(test)]
        if let Some(made_up) = &self.systems.made_up {
            return Ok(*made_up(&job, plan)?.downcast().expect(J::NAME));
        }
        let may_share = self.systems.get(&plan.system)?.may_share_process();
        if self.stays_here(may_share) {
            let plan = plan.clone();
            let systems = self.systems.clone();
            return on_thread(move || job.execute(&plan, &systems), self.options.cancel);
        }
        self.call(Planned::new(job, plan), Isolation::Pooled { may_share })
    }

    /// Executes `work` if the runs of `plan` happen in this process. That saves serializing a large
    /// result. Returns `None` if the caller must use a [`Job`].
    pub(crate) fn in_process<T: Send + 'static>(
        &self,
        plan: &Plan,
        work: impl FnOnce(&Plan, &Systems) -> Result<T, Error> + Send + 'static,
    ) -> Option<Result<T, Error>> {
        let may_share = self.systems.get(&plan.system).ok()?.may_share_process();
        self.stays_here(may_share).then(|| {
            let plan = plan.clone();
            let systems = self.systems.clone();
            on_thread(move || work(&plan, &systems), self.options.cancel)
        })
    }

    /// Like [`Executor::run`], for a task that finds its own plan.
    pub(crate) fn call<T: Task>(&self, task: T, isolation: Isolation) -> Result<T::Output, Error> {
        self.call_within(task, isolation, None, None)
    }

    /// Like [`Executor::call`], but a `cutoff` replaces the worker's limit on wall-clock time. The task
    /// does not know of it, so its result does not depend on it.
    pub(crate) fn call_within<T: Task>(
        &self,
        task: T,
        isolation: Isolation,
        cutoff: Option<Cutoff>,
        on_long_run: Option<OnLongRun<'_>>,
    ) -> Result<T::Output, Error> {
        let (Isolation::Pooled { may_share } | Isolation::Fresh { may_share }) = isolation;
        let clones = self.systems.clones();
        let mut options = self.options;
        options.on_long_run = on_long_run;
        let time_limit = options.limits.wall_time;
        if let Some(Cutoff {
            limit,
            ignores_load,
        }) = cutoff
        {
            options.limits.wall_time = Some(limit);
            options.limits.ignores_load = ignores_load;
        }
        // The CPU-seconds of a forked process that has exceeded the memory limit.
        let mut abandoned_s = None;
        if self.stays_here(may_share) {
            let systems = self.systems.clone();
            return on_thread(move || task.execute(&systems), options.cancel);
        }
        let system = self.systems.binary_system();
        let may_clone = system.is_some() && clones.is_enabled();
        let has_setup =
            system.is_some_and(|system| system.setup_wait.is_some() || system.starts_test_early);
        if let Isolation::Pooled { .. } = isolation
            && let Some(mut worker) = self.forking_worker()?
        {
            let terms = Terms {
                may_share,
                may_clone,
                records_setups: self.records_setups,
                is_contained: options.is_contained,
                time_limit,
                memory_limit: options.limits.memory,
                livelock_share: self.livelock_share,
            };
            let result = worker.run(&task, terms, clones, &self.observed, options);
            self.idle().extend(worker.is_alive().then_some(worker));
            // A forked process retains freed memory, including that of earlier runs. Only a new
            // process shows whether this run exceeds the limit.
            match result {
                Some(Err(Error::Unfinished {
                    status: RunStatus::OutOfMemory,
                    cpu_s,
                    ..
                })) => abandoned_s = Some(cpu_s),
                Some(result) => return result,
                None => {}
            }
        }
        let terms = Terms {
            may_share: false,
            may_clone: false,
            records_setups: false,
            is_contained: options.is_contained,
            time_limit,
            memory_limit: options.limits.memory,
            livelock_share: self.livelock_share,
        };
        let mut worker = Worker::start(false, options)?;
        let result = worker.run(&task, terms, clones, &self.observed, options);
        let mut result = result.expect("a worker that does not fork is the process of its run");
        if let Some(abandoned_s) = abandoned_s {
            if may_clone && has_setup && !worker.is_out_of_memory {
                clones.disable("a clone and its original together exceed --memory-limit");
            }
            match &mut result {
                Ok(output) => T::add_cost(output, abandoned_s),
                Err(Error::Unfinished { cpu_s, .. }) => *cpu_s += abandoned_s,
                Err(_) => {}
            }
        }
        result
    }

    /// Ends the idle workers, so that later runs cannot use a setup phase that earlier ones paid for.
    pub(crate) fn discard_workers(&self) {
        self.idle().clear();
    }

    fn stays_here(&self, may_share: bool) -> bool {
        may_share && !self.options.is_contained && self.options.limits == Limits::default()
    }

    /// Takes an idle worker or starts one. Returns `None` if this program cannot fork.
    fn forking_worker(&self) -> Result<Option<Worker>, Error> {
        let idle = self.idle().pop();
        if idle.is_some() || !self.can_fork.load(Ordering::Relaxed) {
            return Ok(idle);
        }
        let mut worker = Worker::start(true, self.options)?;
        let is_ready = worker.becomes_ready(self.options);
        self.can_fork.fetch_and(is_ready, Ordering::Relaxed);
        Ok(is_ready.then_some(worker))
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Worker>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs `task` on a new thread, and waits for its result. If `cancel` is set first, the thread is
/// left to finish by itself.
pub(crate) fn on_thread<T: Send + 'static>(
    task: impl FnOnce() -> Result<T, Error> + Send + 'static,
    cancel: &AtomicBool,
) -> Result<T, Error> {
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || _ = sender.send(work::metered(task)));
    while !cancel.load(Ordering::Relaxed) {
        match receiver.recv_timeout(CANCEL_INTERVAL) {
            Ok((result, spent)) => {
                work::adopt(spent);
                return result;
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Err(Error::harness("a run panicked")),
        }
    }
    Err(Error::Interrupted)
}
