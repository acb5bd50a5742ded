//! Runs a plan for the verdict of one checker, at the least cost.

use super::monitor::{Monitor, StopAt};
use crate::{
    Error, Systems,
    decide::follow_up::follow_up,
    lab::{change::Change, simulate},
};
use squall_history::{Entry, EntryKind, History, View};
use squall_judge::{Finding, Verdict, check_all, finding_of, without_minimization};
use squall_run::ContinueFn;
use squall_scenario::Plan;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Runs the plan, and returns the first violation that `checker` reports, with the history. No other
/// checker runs, the witness is not minimized, and the run ends early if the violation has this `kind`.
pub(crate) fn first_violation(
    plan: &Plan,
    change: &Change,
    checker: &str,
    kind: &str,
    systems: &Systems,
) -> Result<Option<(Finding, History)>, Error> {
    let pack = systems.get(&plan.system)?;
    let pack_checkers = pack.checkers();
    let selected = [checker.to_string()];
    let by_phases = change.is_empty();
    let monitor = || -> ContinueFn {
        let (_, mut should_continue) =
            Monitor::start(StopAt::violation(checker, kind), pack_checkers);
        // The monitor never stops a run during the final reads. Hiding their start marker lets it
        // stop the run just before them.
        Box::new(move |entries: &[Entry]| match entries.split_last() {
            Some((last, earlier)) if by_phases && last.what == EntryKind::FinalReads => {
                should_continue(earlier)
            }
            _ => should_continue(entries),
        })
    };
    let mut run = simulate::monitored(plan, change, &|| Some(monitor()), by_phases, systems)?;
    follow_up(plan, change, Some(kind), &mut run, systems)?;
    let check = || {
        let view = View::new(&run.history);
        let verdicts = without_minimization(|| check_all(&view, &selected, pack_checkers));
        verdicts.iter().find_map(|(name, verdict)| match verdict {
            Verdict::Invalid(witness) => Some(finding_of(name, witness, &run.history)),
            Verdict::Valid | Verdict::Unknown(_) => None,
        })
    };
    let found = catch_unwind(AssertUnwindSafe(check))
        .map_err(|_| Error::harness(format!("the checker `{checker}` panicked")))?;
    if found.is_none() {
        simulate::require_finished(&run)?;
    }
    Ok(found.map(|finding| (finding, run.history)))
}
