//! The released shorthands for [`run_with`].

use crate::{
    entry_points::{RunOptions, run_with},
    finished::Run,
    overrides::Overrides,
    pack::Pack,
    phases::simulation::RunError,
    record::recorder::ContinueFn,
};
use squall_history::SimTime;
use squall_scenario::Plan;
use squall_wire::TraceEvent;
use std::sync::Arc;

/// Runs a plan, periodically passing new history entries to `should_continue`, and stops early if
/// that function returns false. Up to that point, the history is the same as with [`run`](crate::run).
///
/// # Errors
/// Fails in the same cases as [`run`](crate::run).
pub fn run_while(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    should_continue: Option<ContinueFn>,
) -> Result<Run, RunError> {
    run_with_overrides(plan, pack, Overrides::default(), should_continue)
}

/// Runs a plan with the changes in `overrides`, such as exempting a host from faults. As in
/// [`run_while`], `should_continue` can stop the run early.
///
/// # Errors
/// Fails in the same cases as [`run`](crate::run).
pub fn run_with_overrides(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    overrides: Overrides,
    should_continue: Option<ContinueFn>,
) -> Result<Run, RunError> {
    let options = RunOptions {
        overrides,
        should_continue,
        ..Default::default()
    };
    run_with(plan, pack, options).map(|(run, _)| run)
}

/// Runs a plan, and returns the run with a trace of the network messages, disk syncs, timers and
/// log lines between the times `from` and `to`.
///
/// # Errors
/// Fails in the same cases as [`run`](crate::run).
pub fn run_traced(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    from: SimTime,
    to: SimTime,
) -> Result<(Run, Vec<TraceEvent>), RunError> {
    traced(plan, pack, (from, to), None)
}

/// Runs a plan until the time `to`, and returns the run with a trace of the events from the time
/// `from` onwards. Fails in the same cases as [`run_traced`].
pub fn run_traced_until(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    from: SimTime,
    to: SimTime,
) -> Result<(Run, Vec<TraceEvent>), RunError> {
    traced(plan, pack, (from, to), Some(to))
}

fn traced(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    window: (SimTime, SimTime),
    until: Option<SimTime>,
) -> Result<(Run, Vec<TraceEvent>), RunError> {
    let options = RunOptions {
        trace: Some(window),
        until,
        ..Default::default()
    };
    run_with(plan, pack, options)
}
