//! Searches for the smallest plan that still fails, by delta debugging (Zeller and Hildebrandt
//! 2002). The entry point is [`shrink`].
//!
//! 1. Remove the parts of the exam that the failure does not need (`exam`).
//!    If a run is expensive, make it cheap with a few bold edits (`descent`).
//!    Remove the faults that had no effect (`idle`).
//!    Then try small plans, with a few faults and operations from the failing run (`sketch`).
//!    If none fails, remove workloads, clients and faults while the operations are still
//!    generated, and then convert the remaining operations into a script. A large plan is first
//!    reduced by running random smaller versions of it (`sampling`). For expensive runs, the
//!    removals come before the small plans.
//! 2. Remove faults, operations, clients and nodes, until a round removes nothing.
//! 3. Simplify the values: remove the warm-up, restore defaults, round times and shorten names.
//!
//! A cheap plan whose faults are rounds of steps has passes of its own instead (`rounds`).
//!
//! A plan that fails under only one timing seed is of little use. Between passes, the shrinker
//! therefore tries variations that may fail more reliably (`reliability`), such as targeting a
//! role instead of a named node.
//!
//! The shrinker runs nothing itself: an [`Oracle`] runs the candidates and accepts those that
//! fail. A fault's start and end are always removed together.
//!
//! The shrinker trades up to a third of the failing timing seeds for fewer clients. A
//! candidate runs only the relevant checker, and only as many timing seeds as needed.

mod descent;
mod draw;
mod edits;
mod evidence;
mod exam;
mod hosts;
mod idle;
mod oracle;
mod reliability;
mod resend;
mod rounds;
mod sampling;
mod scripts;
mod shrinker;
mod simplify;
mod sketch;
mod step_edits;
mod step_ids;
mod times;
mod warm_up;

use crate::{model::When, plan::Plan};
pub use edits::with_faults;
pub use oracle::{FailingRun, Oracle, PlanSize, Steadier};
use shrinker::Shrinker;
pub use shrinker::{is_expensive, variations};
use squall_collections::DynSort;
use squall_history::{Entry, SimTime, exam_part_at};
pub use step_ids::with_plain_ids;
pub use times::cut_off;

/// Shrinks a failing `plan`, and returns the smallest plan found that still fails according to the
/// oracle. `history` is the history of the failing run, and `violated` is the time at which its
/// failure became certain.
pub fn shrink(plan: &Plan, history: &[Entry], violated: SimTime, oracle: &mut dyn Oracle) -> Plan {
    shrink_run(plan, &FailingRun::new(history.to_vec(), violated), oracle)
}

/// Like [`shrink`], and uses the violation's witness in `run` to decide what to remove first.
pub fn shrink_run(plan: &Plan, run: &FailingRun, oracle: &mut dyn Oracle) -> Plan {
    let plan = &plan.ending_with(exam_part_at(&run.history, run.at));
    let mut shrinker = Shrinker::new(plan, run, oracle);
    if shrinker.drop_requests() {
        return shrinker.best;
    }
    shrinker.drop_exam_parts(run);
    let without_writes = shrinker.drop_warm_up_writes();
    let run = without_writes.as_ref().unwrap_or(run);
    let cheaper = shrinker
        .is_expensive
        .then(|| shrinker.descend(run))
        .flatten();
    if run.is_stored && cheaper.is_none() {
        let itself = [(shrinker.best.clone(), 0)];
        if shrinker.oracle.first_once(&itself).is_none() {
            return shrinker.best;
        }
    }
    let run = cheaper.as_ref().unwrap_or(run);
    let mut without_rounds = None;
    if !shrinker.is_expensive && rounds::is_made_of_rounds(&shrinker.best) {
        shrinker.reduce_rounds(run);
        if !shrinker.best.faults.is_empty() || shrinker.best.has_assertions() {
            shrinker.refine_rounds();
            return in_order(shrinker.best);
        }
        // The failure needs no round, so it is shrunk like any other.
        without_rounds = shrinker.oracle.failing_run(&shrinker.best);
    }
    let run = without_rounds.as_ref().unwrap_or(run);
    let is_large = sampling::is_large(&shrinker.best);
    let without_idle = shrinker.drop_idle_faults(run);
    let run = without_idle.as_ref().unwrap_or(run);
    // Starting binaries makes even a small plan expensive, so sketches could use up the budget
    // before anything is removed.
    if shrinker.is_expensive || !shrinker.sketch(&run.history, run.at) {
        // A generated workload depends on no single operation, so it may keep failing when most of
        // the plan is removed.
        if is_large {
            shrinker.sample(run);
        } else if cheaper.is_none() {
            shrinker.cut_off(run.at);
        }
        shrinker.fewer_clients();
        shrinker.drop_faults();
        shrinker.shorten();
        let reduced = shrinker.oracle.failing_run(&shrinker.best);
        let run = reduced.as_ref().unwrap_or(run);
        if !shrinker.sketch(&run.history, run.at) {
            shrinker.convert_to_script(&run.history);
            shrinker.cut_off(run.at);
        }
    }
    // First accept any failure, which is cheap to test. Then make it more reliable.
    shrinker.drop_faults();
    shrinker.fewer_nodes();
    shrinker.drop_ops();
    shrinker.merge_clients();
    shrinker.shorten();
    if !is_large {
        shrinker.sample_if_stalled();
    }
    shrinker.stabilize();
    loop {
        let before = PlanSize::of(&shrinker.best);
        shrinker.drop_faults();
        shrinker.drop_ops();
        shrinker.merge_clients();
        shrinker.fewer_clients();
        shrinker.fewer_nodes();
        shrinker.shorten();
        if PlanSize::of(&shrinker.best) == before || shrinker.oracle.is_spent() {
            break;
        }
    }
    shrinker.stabilize();
    shrinker.drop_warm_up();
    shrinker.simplify();
    shrinker.drop_faults();
    shrinker.drop_ops();
    shrinker.merge_clients();
    shrinker.fewest_clients();
    shrinker.join_steps();
    in_order(shrinker.best)
}

/// Like [`shrink_run`], but makes only the few bold edits that lower the cost of a run.
pub fn cheapen(plan: &Plan, run: &FailingRun, oracle: &mut dyn Oracle) -> Plan {
    let mut shrinker = Shrinker::new(plan, run, oracle);
    if shrinker.drop_requests() {
        return shrinker.best;
    }
    let without_writes = shrinker.drop_warm_up_writes();
    shrinker.descend(without_writes.as_ref().unwrap_or(run));
    in_order(shrinker.best)
}

/// Lists the plan's faults as the planner does: those with a trigger first, and the others by time.
/// This does not change the run.
pub fn in_order(plan: Plan) -> Plan {
    let mut sorted = plan.clone().into_written();
    sorted.tidy_steps();
    sorted.faults.dyn_sort_by_key(|fault| match fault.when {
        When::At(at) => Some(at),
        _ => None,
    });
    Plan::try_from(sorted).unwrap_or(plan)
}

#[cfg(test)]
mod tests;
