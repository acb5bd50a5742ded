//! Edits of a plan's times: an earlier end, an earlier start, shorter gaps and rounded values.

use super::edits::{script_of, validated, with_script, without_orphans};
use crate::{
    faults::Fault,
    language::Part,
    model::{Trigger, When, WrittenPlan},
    plan::Plan,
    workloads::ScriptOp,
};
use squall_collections::DynSort;
use std::time::Duration;

/// Rounds up to a multiple of 100 ms.
pub(super) fn round_up(d: Duration) -> Duration {
    let step = 100_000_000;
    Duration::from_nanos((d.as_nanos() as u64).div_ceil(step) * step)
}

/// Rounds to the nearest multiple of `step`.
pub(super) fn round(d: Duration, step: Duration) -> Duration {
    let step = step.as_nanos() as u64;
    Duration::from_nanos((d.as_nanos() as u64 + step / 2) / step * step)
}

/// Applies `change` to the plan's operations, if it has a script.
fn with_ops(plan: WrittenPlan, change: impl FnOnce(&mut Vec<ScriptOp>)) -> WrittenPlan {
    match script_of(&plan) {
        None => plan,
        Some(mut script) => {
            let clients = script.count();
            change(&mut script.ops.all);
            with_script(&plan, clients, script.ops.all)
        }
    }
}

/// Returns the plan shortened to end at `end`, without the faults and operations that would start
/// at or after `end`.
/// Faults that depend on those are removed too.
pub(super) fn cut(plan: &WrittenPlan, end: Duration) -> WrittenPlan {
    without_orphans(truncated(plan, end))
}

/// Like [`cut`], but keeps the faults that depend on a removed one.
fn truncated(plan: &WrittenPlan, end: Duration) -> WrittenPlan {
    let mut plan = plan.clone();
    plan.duration = end;
    plan.faults
        .retain(|f| !matches!(f.when, When::At(at) if at >= end));
    map_windows(&mut plan, |at| at);
    with_ops(plan, |ops| ops.retain(|line| line.at < end))
}

/// Moves the `within` period of each trigger to the times that `map` returns, and ends it with the
/// plan at the latest. Removes the faults whose period becomes empty.
pub(super) fn map_windows(plan: &mut WrittenPlan, map: impl Fn(Duration) -> Duration) {
    let end = plan.duration;
    plan.faults.retain_mut(|fault| {
        let When::On(Trigger {
            within: Some(within),
            ..
        }) = &mut fault.when
        else {
            return true;
        };
        within.min = map(within.min);
        within.max = map(within.max).min(end);
        within.min < within.max
    });
}

/// Returns the plan with its faults and load ending at `end`, or `None` if that makes it invalid.
pub fn cut_off(plan: &Plan, end: Duration) -> Option<Plan> {
    Plan::try_from(validated(truncated(plan, end))?).ok()
}

/// Returns the plan with all faults and operations, and its end, moved earlier by `by`.
pub(super) fn earlier(plan: &WrittenPlan, by: Duration) -> WrittenPlan {
    let mut plan = plan.clone();
    plan.duration = round_up(plan.duration.saturating_sub(by));
    for fault in &mut plan.faults {
        if let When::At(at) = &mut fault.when {
            *at = at.saturating_sub(by);
        }
    }
    map_windows(&mut plan, |at| at.saturating_sub(by));
    with_ops(plan, |ops| {
        ops.iter_mut()
            .for_each(|line| line.at = line.at.saturating_sub(by))
    })
}

/// Returns the time of the first scheduled fault or scripted operation.
pub(super) fn first_event(plan: &WrittenPlan) -> Option<Duration> {
    let faults = plan.faults.iter().filter_map(|f| {
        if let When::At(at) = f.when {
            Some(at)
        } else {
            None
        }
    });
    faults
        .chain(
            script_of(plan)
                .into_iter()
                .flat_map(|script| script.ops.all)
                .map(|line| line.at),
        )
        .min()
}

/// Compresses the plan's timeline by halving the delay from the first fault or operation to each
/// later one. Returns `None` if the plan does not get shorter.
pub(super) fn halve_gaps(plan: &WrittenPlan) -> Option<WrittenPlan> {
    let first = first_event(plan)?;
    let half = |at: Duration| first + at.saturating_sub(first) / 2;
    let mut plan = plan.clone();
    let before = plan.duration;
    plan.duration = round_up(half(before) + Duration::from_millis(1));
    for fault in &mut plan.faults {
        if let When::At(at) = &mut fault.when {
            *at = half(*at);
        }
    }
    map_windows(&mut plan, |at| half(at).min(at));
    (plan.duration < before).then(|| {
        with_ops(plan, |ops| {
            ops.iter_mut().for_each(|line| line.at = half(line.at))
        })
    })
}

/// Rounds the start of every fault and operation to a multiple of `step`.
pub(super) fn round_times(plan: &WrittenPlan, step: Duration) -> WrittenPlan {
    let mut plan = plan.clone();
    for fault in &mut plan.faults {
        if let When::At(at) = &mut fault.when {
            *at = round(*at, step);
        }
    }
    plan.faults.dyn_sort_by_key(|f| {
        if let When::At(at) = f.when {
            at
        } else {
            Duration::ZERO
        }
    });
    // Times that were rounded up must still be before the end.
    let faults = plan.faults.iter().filter_map(|f| {
        if let When::At(at) = f.when {
            Some(at)
        } else {
            None
        }
    });
    let ops = script_of(&plan)
        .into_iter()
        .flat_map(|script| script.ops.all)
        .map(|line| round(line.at, step));
    let last = faults.chain(ops).max().unwrap_or_default();
    plan.duration = round_up(plan.duration.max(last + Duration::from_millis(1)));
    with_ops(plan, |ops| {
        ops.iter_mut()
            .for_each(|line| line.at = round(line.at, step))
    })
}

/// Rounds the durations in a fault's arguments, except those shorter than `step`.
pub(super) fn round_fault(fault: &mut dyn Fault, step: Duration) {
    fault.parts(&mut |_, part| match part {
        Part::Time(time) if *time >= step => *time = round(*time, step),
        Part::Span(span) if span.is_fixed() && span.min >= step => {
            span.min = round(span.min, step);
            span.max = round(span.max, step);
        }
        _ => {}
    });
}
