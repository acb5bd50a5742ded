//! Finds the file operation that opens the window in which a kill does harm.

use super::{bench::Bench, faults::Reduction, jobs::Question};
use crate::lab::series::Halt;
use squall_history::calls::{CallPoint, Side};
use squall_scenario::{Plan, When, faults::need::KILL};

/// The most calls by which the kill is moved.
const STEPS_MAX: u32 = 8;

/// If the only fault is a kill before some change to a file, moves it to earlier changes. Returns the
/// description of the first with which the run passes.
pub(super) fn latest_harmless(
    bench: &mut Bench<'_>,
    reduction: &Reduction,
) -> Result<Option<String>, Halt> {
    let [kill] = &reduction.plan.faults[..] else {
        return Ok(None);
    };
    // With any other trigger, an earlier kill would skip calls, and blame the wrong one.
    let counts_all = kill.when.call_filter().is_some_and(|filter| {
        filter.point == CallPoint::Change(Side::Before) && filter.path.is_none()
    });
    if !counts_all || kill.fault.need() != KILL {
        return Ok(None);
    }
    let When::On(mut trigger) = kill.when else {
        return Ok(None);
    };
    for count in (1..trigger.count).rev().take(STEPS_MAX as usize) {
        let mut scenario = reduction.plan.clone().into_written();
        trigger.count = count;
        scenario.faults[0].when = When::On(trigger);
        let Ok(earlier) = Plan::try_from(scenario) else {
            break;
        };
        if !bench.fails(earlier.clone())? {
            let run = bench.query(&earlier, Question::Files)?;
            return Ok(run.fired.first().map(|fault| fault.text.clone()));
        }
    }
    Ok(None)
}
