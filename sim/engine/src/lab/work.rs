//! Counts the work of runs, which decides wherever CPU time would depend on the computer.
//!
//! A unit is about one system call; `squall_machine` counts them. Every function that simulates
//! charges the calling thread and the process, and so does the reply of a worker. [`metered`] therefore
//! gives the work of any procedure, with all of its reruns and the searches of their checkers.
//!
//! Work is *shared* if a process does it once for many runs, as it boots a template. How often that
//! happens depends on the number of jobs, so no decision of a sweep rests on it.

use serde::{Deserialize, Serialize};
use squall_machine::take_run_work;
use squall_report::WORK_PER_SECOND;
use std::{
    cell::Cell,
    ops::{Add, AddAssign, Sub},
    sync::atomic::{AtomicU64, Ordering},
};

/// The work of planning, starting and checking any run.
const PER_RUN: u64 = 100;

/// The multiple of its usual CPU time at which a default allowance of work ends anyway. Units
/// undercount a program that mostly computes.
pub const SAFETY_FACTOR: u32 = 3;

/// An amount of work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Spent {
    pub(crate) own: u64,
    shared: u64,
}

thread_local! {
    static OF_THREAD: Cell<Spent> = Cell::default();
}

static OF_PROCESS: AtomicU64 = AtomicU64::new(0);

/// Returns all work of this process and its workers so far.
pub(crate) fn of_process() -> u64 {
    OF_PROCESS.load(Ordering::Relaxed)
}

/// Charges work that the process has not counted yet.
pub(crate) fn charge(spent: Spent) {
    OF_PROCESS.fetch_add(spent.own + spent.shared, Ordering::Relaxed);
    adopt(spent);
}

/// Charges this thread for the work of another one.
pub(crate) fn adopt(spent: Spent) {
    let earlier = OF_THREAD.get();
    OF_THREAD.set(Spent {
        own: earlier.own + spent.own,
        shared: earlier.shared + spent.shared,
    });
}

/// Charges the searches that checkers have done on this thread.
fn charge_searches() {
    let own = squall_linear::take_search_work();
    charge(Spent { own, shared: 0 });
}

/// Calls `procedure`, and also returns the work that it was charged.
pub(crate) fn metered<T>(procedure: impl FnOnce() -> T) -> (T, Spent) {
    charge_searches();
    let before = OF_THREAD.get();
    let result = procedure();
    charge_searches();
    let after = OF_THREAD.get();
    let own = after.own - before.own;
    let shared = after.shared - before.shared;
    (result, Spent { own, shared })
}

/// Calls `procedure`, and counts all of its work as shared.
pub(crate) fn shared<T>(procedure: impl FnOnce() -> T) -> T {
    let (result, spent) = metered(procedure);
    let all = OF_THREAD.get();
    OF_THREAD.set(Spent {
        own: all.own - spent.own,
        shared: all.shared + spent.own,
    });
    result
}

/// Calls `simulate`, which runs a plan from its start, and charges that run.
pub(crate) fn from_start<T>(simulate: impl FnOnce() -> T) -> T {
    from_start_without(simulate, |_| 0)
}

/// Like [`from_start`], but leaves out the units that `free` returns for the result.
pub(crate) fn from_start_without<T>(
    simulate: impl FnOnce() -> T,
    free: impl FnOnce(&T) -> u64,
) -> T {
    take_run_work();
    let result = simulate();
    let work = take_run_work();
    charge_run(work.setup + work.rest - free(&result));
    result
}

/// Charges the work of a template.
pub(crate) fn charge_shared(shared: u64) {
    charge(Spent { own: 0, shared });
}

/// Charges a run that has done `work`, apart from any setup phase that it has shared.
pub(crate) fn charge_run(work: u64) {
    let own = work + PER_RUN;
    charge(Spent { own, shared: 0 });
}

/// Charges a run that was killed at a limit, and so has reported no work.
pub(crate) fn charge_killed(cpu_s: f64) {
    charge_run((cpu_s * WORK_PER_SECOND as f64) as u64);
}

/// The cost of some runs, as measured and as counted.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Cost {
    pub(crate) cpu_s: f64,
    pub(crate) work: u64,
}

impl Cost {
    /// Returns the CPU-seconds that the work usually takes.
    pub(crate) fn usual_s(self) -> f64 {
        self.work as f64 / WORK_PER_SECOND as f64
    }

    /// Returns whether this is less than the work that usually takes `allowance_s`. See
    /// [`SAFETY_FACTOR`].
    pub(crate) fn is_within(self, allowance_s: f64) -> bool {
        self.usual_s() < allowance_s && self.cpu_s < allowance_s * f64::from(SAFETY_FACTOR)
    }
}

impl Add for Cost {
    type Output = Cost;

    fn add(self, other: Cost) -> Cost {
        Cost {
            cpu_s: self.cpu_s + other.cpu_s,
            work: self.work + other.work,
        }
    }
}

impl AddAssign for Cost {
    fn add_assign(&mut self, other: Cost) {
        *self = *self + other;
    }
}

impl Sub for Cost {
    type Output = Cost;

    fn sub(self, earlier: Cost) -> Cost {
        Cost {
            cpu_s: self.cpu_s - earlier.cpu_s,
            work: self.work - earlier.work,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_costs_the_same_whether_or_not_it_boots_the_template() {
        let charge = |shared| (charge_shared(shared), charge_run(900));
        let [first, later] = [9_000, 0].map(|units| {
            let (_, spent) = metered(|| charge(units));
            spent
        });
        assert_eq!((first.own, first.shared), (1_000, 9_000));
        assert_eq!((later.own, later.shared), (1_000, 0));
    }

    #[test]
    fn shared_work_is_not_part_of_the_run_that_needed_it() {
        let ((), spent) = metered(|| {
            charge_run(400);
            shared(|| charge_run(1_900));
        });
        assert_eq!((spent.own, spent.shared), (500, 2_000));
    }

    #[test]
    fn the_search_of_a_checker_is_charged_to_its_own_procedure() {
        let search = || squall_linear::SearchMeter::default().add_steps(1 << 20);
        search();
        let ((), idle) = metered(|| ());
        let ((), busy) = metered(search);
        assert!(idle.own == 0 && busy.own > 100, "{idle:?} {busy:?}");
    }

    #[test]
    fn cpu_time_ends_an_allowance_only_as_a_safety_net() {
        let is_within = |cpu_s, work| Cost { cpu_s, work }.is_within(60.0);
        assert!(is_within(179.0, 599_000) && is_within(0.0, 599_000));
        assert!(!is_within(1.0, 600_000) && !is_within(180.0, 1));
    }
}
