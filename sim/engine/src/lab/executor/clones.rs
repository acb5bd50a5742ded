//! Runs plans from clones of a simulation whose setup phase has ended.
//!
//! A *template* is such a simulation, frozen on its own thread. For each run it forks this process
//! with all programs, and the clone sends back the history. A run that a clone cannot finish, for
//! whatever reason, starts again from scratch.
//!
//! The templates of a sweep record their setup phase. A failure can then be saved from a clone, with
//! the same output and calls as from scratch.
//!
//! That happens if the setup takes 2,000 units of work or more, and nine of ten rechecks are then
//! clones too. The others, and the recheck of the first seed, start from scratch, and so test the
//! cloning.

mod checkpoint;
mod child;
mod parent;
mod prefix;
mod template;
mod trials;

pub(crate) use parent::{Cloned, within};
pub(crate) use trials::Checkpoints;

use crate::lab::{budget::note_idle_programs, work};
use parent::Failure;
use prefix::SharedPrefix;
use squall_history::SimTime;
use squall_run::{Branch, Pack, setup_key};
use std::{
    sync::{
        Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use template::Template;

/// The number of idle templates that are kept when another one boots.
const SPARE_TEMPLATES: usize = 1;

/// The number that are kept for a plan with `cluster.cpus` or a warm-up, so that seeds can alternate
/// among five setups without repeating one.
const SPARE_VARIED_TEMPLATES: usize = 4;

/// A template serves one run at a time. Parallel runs queue for it until their total cost is this
/// many times that of all boots, and only then boot another.
const RUNS_TO_BOOTS: u32 = 4;

/// The number of consecutive clones without a result after which cloning stops.
const FAILURES_MAX: u32 = 3;

/// The data that a clone records besides its history.
#[derive(Clone, Copy)]
pub(crate) enum Record {
    Nothing,
    /// Its output, calls, stacks and lost operations, and the messages in the `window`.
    All {
        window: Option<(SimTime, SimTime)>,
    },
}

/// The templates of one [`Systems`](crate::Systems). Dropping them ends their programs.
#[derive(Default)]
pub(crate) struct Clones {
    pool: Mutex<Pool>,
    returned: Condvar,
    pub(crate) prefix: SharedPrefix,
    why_disabled: OnceLock<String>,
    records_setups: AtomicBool,
    pub(crate) on_disabled: OnceLock<fn(&str)>,
}

struct IdleTemplate {
    key: String,
    template: Template,
}

#[derive(Default)]
struct Pool {
    /// The templates that are not in use. The most recently used is last.
    idle: Vec<IdleTemplate>,
    /// The keys of the templates that are booting or in use.
    busy: Vec<String>,
    booting: usize,
    boot_time: Duration,
    run_time: Duration,
    failures: u32,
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

    /// Runs `branch` in a clone. Returns `None` if the caller must run the plan from scratch.
    pub(crate) fn run(
        &self,
        branch: Branch,
        record: Record,
        pack: &Arc<dyn Pack>,
    ) -> Option<Cloned> {
        if branch.overrides.reseed.is_none() {
            self.prefix.clear();
        }
        let key = setup_key(&branch.plan).filter(|_| self.is_enabled())?;
        if !pack.may_share_process() {
            self.disable("the clients run inside Squall's process");
            return None;
        }
        let spare = if branch.plan.cpus().is_some() || branch.plan.planned_warm_up().is_some() {
            SPARE_VARIED_TEMPLATES
        } else {
            SPARE_TEMPLATES
        };
        let idle = self.acquire(&key, spare);
        let mut template = match idle.map(|template| template.reach(&branch.plan)) {
            Some(Some(template)) => Ok(template),
            unfit => {
                self.pool().booting += usize::from(unfit.is_some());
                self.boot(&branch, pack)
            }
        };
        let (result, took) = timed(|| match &mut template {
            Ok(template) => template.run(branch, record),
            Err(failure) => Err(failure.clone()),
        });
        let mut pool = self.pool();
        pool.run_time += took;
        pool.failures = match &result {
            Err(Failure::Unfinished) => pool.failures + 1,
            _ => 0,
        };
        if let Err(Failure::Impossible(reason)) = &result {
            self.disable(reason);
        } else if pool.failures >= FAILURES_MAX {
            self.disable("several clones in a row did not finish their runs");
        }
        if let Some(index) = pool.busy.iter().position(|other| *other == key) {
            pool.busy.remove(index);
        }
        pool.idle
            .extend(template.map(|template| IdleTemplate { key, template }));
        if !self.is_enabled() {
            pool.idle.clear();
        }
        note_idle_programs();
        self.returned.notify_all();
        let cloned = result.ok()?;
        work::charge_clone(cloned.work);
        Some(cloned)
    }

    /// Takes a template with this key, or returns `None` if the caller must [`boot`](Self::boot) one.
    /// In that case, only `spare` idle templates are kept.
    fn acquire(&self, key: &str, spare: usize) -> Option<Template> {
        let find = |pool: &Pool| pool.idle.iter().rposition(|idle| idle.key == key);
        let must_wait = |pool: &mut Pool| {
            find(pool).is_none()
                && pool.busy.iter().any(|other| other == key)
                && (pool.booting > 0 || pool.run_time < pool.boot_time * RUNS_TO_BOOTS)
        };
        let pool = self.returned.wait_while(self.pool(), must_wait);
        let mut pool = pool.unwrap_or_else(PoisonError::into_inner);
        pool.busy.push(key.to_string());
        if let Some(index) = find(&pool) {
            return Some(pool.idle.remove(index).template);
        }
        pool.booting += 1;
        let excess = pool.idle.len().saturating_sub(spare);
        pool.idle.drain(..excess);
        None
    }

    fn boot(&self, branch: &Branch, pack: &Arc<dyn Pack>) -> Result<Template, Failure> {
        let (template, took) = timed(|| match self.why_disabled() {
            Some(reason) => Err(Failure::Impossible(reason.to_string())),
            None => Template::boot(branch.plan.clone(), pack.clone(), self.can_record()),
        });
        let mut pool = self.pool();
        pool.booting -= 1;
        pool.boot_time += took;
        template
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
