//! Shrinks a sweep's failures within the sweep's time budget.

use super::{
    event::{OnEvent, SweepEvent},
    settings::Settings,
};
use crate::{
    Error, Systems,
    clock::unix_ms,
    diagnose::shrink::{ShrinkOptions, shrink_within},
    lab::budget::{Allowance, Budget},
};
use squall_report::Sweep;
use std::{path::Path, sync::atomic::AtomicBool};

/// Returns the saved runs to shrink: the example of each bug, if it has a violation.
fn examples(sweep: &Sweep) -> Vec<&Path> {
    let bugs = sweep.bugs().into_iter().filter(|bug| !bug.is_secondary);
    bugs.map(|bug| bug.example)
        .filter(|record| record.filed_violation().is_some())
        .filter_map(|record| record.kept.as_deref().map(Path::new))
        .collect()
}

/// Returns the milliseconds that new runs must leave for shrinking the failures found so far. This
/// is at most a quarter of the time budget.
pub(super) fn reserved_ms(sweep: &Sweep, settings: &Settings) -> u64 {
    let Some(budget_ms) = settings.time_budget_ms.filter(|_| settings.shrink) else {
        return 0;
    };
    let each_ms = ShrinkOptions::default().budget.as_millis() as u64;
    (examples(sweep).len() as u64 * each_ms).min(budget_ms / 4)
}

/// Shrinks one run of each bug. They share the time until `deadline` equally.
pub(super) fn shrink_examples(
    sweep: &Sweep,
    deadline: Option<u64>,
    systems: &Systems,
    cancel: &AtomicBool,
    on_event: OnEvent<'_>,
) {
    let examples = examples(sweep);
    let options = ShrinkOptions::default();
    let on_progress = |progress| on_event(SweepEvent::ShrinkProgress(progress));
    for (index, dir) in examples.iter().enumerate() {
        let now = unix_ms();
        let remaining = (examples.len() - index) as u64;
        let deadline = deadline.map(|end| now + end.saturating_sub(now) / remaining);
        let Allowance { time, work } = Allowance::usual(options.budget);
        let budget = Budget::start(time, cancel)
            .with_work(work)
            .with_deadline(deadline);
        if budget.is_cancelled() {
            return;
        }
        on_event(SweepEvent::Shrinking(dir));
        let result = if budget.is_spent() {
            let text = "the time budget is spent; use the `shrink` command on this run";
            Err(Error::Usage(text.to_string()))
        } else {
            shrink_within(dir, &options, systems, budget, &on_progress)
        };
        match result {
            Ok(report) => on_event(SweepEvent::Shrunk(&report)),
            Err(error) => on_event(SweepEvent::ShrinkFailed(&error)),
        }
    }
}
