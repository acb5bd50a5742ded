//! Runs plans in clones of frozen simulations.
//!
//! A *template* is frozen at the end of its setup phase, and a *checkpoint* in mid-run. Together they
//! form a [`tree`]. For each run, one of them forks its process with all programs, and the clone sends
//! back the history. A run that a clone cannot finish, for whatever reason, starts again from scratch.
//!
//! Checkpoints change no result, and no count of work. Which of them exist depends on the number of
//! jobs and on the memory in use.
//!
//! The templates of a sweep record their setup phase. A failure can then be saved from a clone, with
//! the same output and calls as from scratch.
//!
//! That happens if the setup takes 2,000 units of work or more, and nine of ten rechecks are then
//! clones too. The others, and the recheck of the first seed, start from scratch, and so test the
//! cloning.

mod child;
mod parent;
mod protocol;
mod template;
mod tree;

pub(crate) use parent::{Cloned, within};

use super::memory::Gauge;
use crate::lab::{budget::note_idle_programs, change::Change, work};
use parent::Failure;
use serde::{Deserialize, Serialize};
use squall_history::SimTime;
use squall_machine::platform;
use squall_run::{ContinueFn, Course, Pack, Past, setup_key};
use squall_scenario::{Plan, probe::Stop};
use std::{
    collections::VecDeque,
    sync::{
        Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use template::Template;
use tree::{NEW_CHECKPOINTS_MAX, Trace, Tree, next_parting};

/// The most frozen simulations that are kept, however small they are.
const FROZEN_MAX: usize = 24;

/// The bytes for each run in progress, including the frozen simulations, unless runs have a limit.
const DEFAULT_MEMORY: u64 = 2 << 30;

/// The number of recent runs with which a new one is compared.
const TRACES_MAX: usize = 64;

/// The number of runs after which an unused checkpoint ends, so that it displaces no template.
const CHECKPOINT_RUNS: u64 = 12;

/// A template serves one run at a time. Parallel runs queue for it until their total cost is this
/// many times that of all boots, and only then boot another.
const RUNS_TO_BOOTS: u32 = 4;

/// The number of consecutive clones without a result after which cloning stops.
const FAILURES_MAX: u32 = 3;

/// The data that a clone records besides its history.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Record {
    Nothing,
    /// Its output, calls, stacks and lost operations, and the messages in the `window`.
    All {
        window: Option<(SimTime, SimTime)>,
    },
    /// The measurements of a probe with this rule, in place of the history.
    Probe(Stop),
}

/// A run for a clone.
pub(crate) struct Request<'r> {
    pub(crate) plan: &'r Plan,
    pub(crate) change: &'r Change,
    pub(crate) should_continue: Option<ContinueFn>,
    /// See [`squall_run::Branch::by_phases`].
    pub(crate) by_phases: bool,
    pub(crate) record: Record,
    /// The work after which the run is parked.
    pub(crate) park_after: Option<u64>,
}

impl<'r> Request<'r> {
    /// Describes a run to its end that records only its history.
    pub(crate) fn new(plan: &'r Plan, change: &'r Change) -> Request<'r> {
        Request {
            plan,
            change,
            should_continue: None,
            by_phases: false,
            record: Record::Nothing,
            park_after: None,
        }
    }
}

/// The reason why no clone has finished a run.
pub(crate) enum NotCloned {
    /// The caller must run the plan from scratch.
    Impossible,
    /// The run has paused after this work. The same request continues it, if its checkpoint still exists.
    Parked(u64),
}

/// The frozen simulations of one [`Systems`](crate::Systems). Dropping them ends their programs.
#[derive(Default)]
pub(crate) struct Clones {
    pool: Mutex<Pool>,
    returned: Condvar,
    why_disabled: OnceLock<String>,
    records_setups: AtomicBool,
    pub(crate) on_disabled: OnceLock<fn(&str)>,
}

#[derive(Default)]
struct Pool {
    /// The trees that are not in use.
    idle: Vec<Tree>,
    /// The latest runs, the oldest first.
    traces: VecDeque<Arc<Trace>>,
    /// True if the latest run has left a checkpoint for which no room was made.
    has_parked: bool,
    /// The number of runs so far.
    runs: u64,
    /// The most bytes that the programs of a run have used, and the limit on those of all.
    run_memory: u64,
    memory_limit: Option<u64>,
    gauge: Gauge,
    /// The keys of the templates that are booting or in use.
    busy: Vec<String>,
    booting: usize,
    boot_time: Duration,
    run_time: Duration,
    failures: u32,
}

impl Pool {
    /// Ends idle simulations, the stalest first, until this number of `copies` of a cluster fit. Returns
    /// whether they do.
    fn make_room(&mut self, copies: u64) -> bool {
        while !self.has_room(copies) {
            let trees = self.idle.iter().enumerate();
            let Some((index, _)) = trees.min_by_key(|(_, tree)| tree.stalest()) else {
                return false;
            };
            if !self.idle[index].prune() {
                self.idle.remove(index);
            }
        }
        true
    }

    /// Returns whether this number of `copies` of a cluster fit beside this process and its descendants.
    fn has_room(&mut self, copies: u64) -> bool {
        let limit = self
            .memory_limit
            .unwrap_or(DEFAULT_MEMORY * self.busy.len().max(1) as u64);
        let room = limit.saturating_sub(copies * self.run_memory);
        let mut all = platform::current().descendants(std::process::id());
        all.push(std::process::id());
        self.idle.iter().map(Tree::size).sum::<usize>() < FROZEN_MAX
            && self.gauge.read(&all, room) <= room
    }
}

impl Clones {
    pub(crate) fn is_enabled(&self) -> bool {
        self.why_disabled().is_none()
            && std::env::var_os("SQUALL_CLONES").is_none_or(|value| value != "0")
    }

    pub(crate) fn why_disabled(&self) -> Option<&str> {
        self.why_disabled.get().map(String::as_str)
    }

    /// Makes templates record their setup phase. Call it before the first one boots.
    pub(super) fn record_setups(&self) {
        self.records_setups.store(true, Relaxed);
    }

    /// Sets the limit on the memory of each run, which includes the frozen simulations.
    pub(super) fn limit_memory(&self, bytes: Option<u64>) {
        self.pool().memory_limit = bytes;
    }

    /// Returns whether clones support [`Record::All`].
    pub(crate) fn can_record(&self) -> bool {
        self.records_setups.load(Relaxed)
    }

    /// Returns true if a booted cluster is waiting to be cloned.
    pub(super) fn has_template(&self) -> bool {
        !self.pool().idle.is_empty()
    }

    /// Makes all later runs start from scratch, and reports the reason once.
    pub(crate) fn disable(&self, reason: &str) {
        if self.why_disabled.set(reason.to_string()).is_ok()
            && let Some(report) = self.on_disabled.get()
        {
            report(reason);
        }
    }

    /// Returns the course of a run, unless it can share nothing with others after its setup phase.
    pub(crate) fn course(
        &self,
        plan: &Plan,
        change: &Change,
        pack: &dyn Pack,
    ) -> Option<Arc<Course>> {
        let can_branch = plan.has_ticks() && pack.may_share_process() && self.is_enabled();
        (can_branch && plan.errors_to_measure().is_none())
            .then(|| Arc::new(Course::of(&change.branch(plan))))
    }

    /// Notes a finished run, so that later ones leave checkpoints where they part from it.
    pub(crate) fn remember(&self, course: Arc<Course>, past: Past) {
        let traces = &mut self.pool().traces;
        if traces.len() == TRACES_MAX {
            traces.pop_front();
        }
        traces.push_back(Arc::new(Trace { course, past }));
    }

    /// Makes a run in a clone.
    pub(crate) fn run(
        &self,
        mut request: Request<'_>,
        pack: &Arc<dyn Pack>,
    ) -> Result<Cloned, NotCloned> {
        let plan = request.plan;
        let is_probe = matches!(request.record, Record::Probe(_));
        let own_course = self
            .course(plan, request.change, &**pack)
            .filter(|_| !is_probe);
        let mut earlier = Vec::from_iter(self.pool().traces.iter().cloned());
        // A repetition may be a check of determinism, and a recording needs the whole run.
        let course = own_course.as_ref().filter(|course| {
            matches!(request.record, Record::Nothing)
                && earlier.iter().all(|trace| trace.course != **course)
        });
        // The trials of one execution come together, so the first need not wait for a second.
        let mut planned = Some(request.change.trial.start()).filter(|at| *at > SimTime(0));
        let parts_late = course.is_some_and(|course| {
            planned.is_some() || next_parting(&earlier, course, SimTime(0)).is_some()
        });
        let key =
            setup_key(plan).or_else(|| Some(course.filter(|_| parts_late)?.frame().to_string()));
        let mut key = key
            .filter(|_| self.is_enabled())
            .ok_or(NotCloned::Impossible)?;
        if is_probe {
            key += &format!(" probe {}", plan.infers_leader());
        }
        if !pack.may_share_process() {
            self.disable("the clients run inside Squall's process");
            return Err(NotCloned::Impossible);
        }
        let mut tree = self.acquire(&key, plan, pack, is_probe);
        let was_parked = std::mem::take(&mut self.pool().has_parked);
        let copies = 1 + NEW_CHECKPOINTS_MAX as u64;
        if parts_late && !self.make_room(tree.as_mut().ok(), copies) {
            earlier.clear();
            planned = None;
        } else if was_parked {
            self.make_room(tree.as_mut().ok(), 1);
        }
        let serial = self.pool().runs;
        let (result, took) = timed(|| match &mut tree {
            Ok(tree) => tree.run(&mut request, course, (&earlier, planned), &**pack, serial),
            Err(failure) => Err(failure.clone()),
        });
        self.release(&key, tree.ok(), result.as_ref(), took);
        let mut cloned = result.map_err(|failure| match failure {
            Failure::Parked(work) => NotCloned::Parked(work),
            Failure::Setup | Failure::Unfinished | Failure::CutOff | Failure::Impossible(_) => {
                NotCloned::Impossible
            }
        })?;
        work::charge_run(cloned.work.rest - request.change.free_work(&cloned.past));
        if let Some(course) = own_course {
            self.remember(course, std::mem::take(&mut cloned.past));
        }
        Ok(cloned)
    }

    /// Takes a tree with this key that can serve `plan`, or else boots one.
    fn acquire(
        &self,
        key: &str,
        plan: &Plan,
        pack: &Arc<dyn Pack>,
        is_probe: bool,
    ) -> Result<Tree, Failure> {
        let find = |pool: &Pool| pool.idle.iter().rposition(|tree| tree.key == key);
        let must_wait = |pool: &mut Pool| {
            find(pool).is_none()
                && pool.busy.iter().any(|other| other == key)
                && (pool.booting > 0 || pool.run_time < pool.boot_time * RUNS_TO_BOOTS)
        };
        let pool = self.returned.wait_while(self.pool(), must_wait);
        let mut pool = pool.unwrap_or_else(PoisonError::into_inner);
        pool.busy.push(key.to_string());
        pool.runs += 1;
        if let Some(index) = find(&pool) {
            let mut tree = pool.idle.remove(index);
            drop(pool);
            if tree.template.reach(plan) {
                return Ok(tree);
            }
            drop(tree);
            pool = self.pool();
        }
        pool.booting += 1;
        // The template and its clone.
        pool.make_room(2);
        drop(pool);
        let (template, took) = timed(|| match self.why_disabled() {
            Some(reason) => Err(Failure::Impossible(reason.to_string())),
            None => Template::boot(plan.clone(), pack.clone(), self.can_record(), is_probe),
        });
        let mut pool = self.pool();
        pool.booting -= 1;
        pool.boot_time += took;
        Ok(Tree::new(key.to_string(), template?))
    }

    /// Like [`Pool::make_room`], but also ends checkpoints of `tree`, which is in use.
    fn make_room(&self, tree: Option<&mut Tree>, copies: u64) -> bool {
        let Some(tree) = tree else { return false };
        while tree.size() > FROZEN_MAX / 2 {
            tree.prune();
        }
        loop {
            if self.pool().make_room(copies) {
                return true;
            } else if !tree.prune() {
                return false;
            }
        }
    }

    /// Returns the tree of a run that has ended with `result`.
    fn release(
        &self,
        key: &str,
        tree: Option<Tree>,
        result: Result<&Cloned, &Failure>,
        took: Duration,
    ) {
        let mut pool = self.pool();
        pool.run_time += took;
        pool.has_parked |= matches!(result, Err(Failure::Parked(_)));
        pool.run_memory = pool
            .run_memory
            .max(result.map_or(0, |cloned| cloned.memory));
        pool.failures = match result {
            Err(Failure::Unfinished) => pool.failures + 1,
            _ => 0,
        };
        if let Err(Failure::Impossible(reason)) = result {
            self.disable(reason);
        } else if pool.failures >= FAILURES_MAX {
            self.disable("several clones in a row did not finish their runs");
        }
        if let Some(index) = pool.busy.iter().position(|other| other == key) {
            pool.busy.remove(index);
        }
        pool.idle.extend(tree);
        let horizon = pool.runs.saturating_sub(CHECKPOINT_RUNS);
        pool.idle
            .iter_mut()
            .for_each(|tree| tree.prune_before(horizon));
        if !self.is_enabled() {
            pool.idle.clear();
        }
        note_idle_programs();
        self.returned.notify_all();
    }

    fn pool(&self) -> MutexGuard<'_, Pool> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Clones {
    fn drop(&mut self) {
        if self.pool().idle.drain(..).count() > 0 {
            note_idle_programs();
        }
    }
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let start = crate::clock::unix_ms();
    let result = work();
    (
        result,
        Duration::from_millis(crate::clock::unix_ms().saturating_sub(start)),
    )
}
