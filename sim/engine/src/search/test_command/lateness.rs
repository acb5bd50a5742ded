//! Distinguishes a test that depends on time from one that has a race.
//!
//! Many sound suites have margins of a few milliseconds. Within the default limit on stalls, a failure
//! that needs a late thread is therefore a result of its own, which does not fail the command.

use super::unit::LateRun;
use crate::{
    Error,
    scenario::LoadedScenario,
    search::sweep::{request::Request, seed::SeedRun},
};
use squall_report::RunStatus;
use squall_scenario::internal::{Places, set_places};

/// Examines the `run` of a `seed` that makes a thread late. If it has failed, `repeat` runs it again
/// without the lateness. Returns the run that counts, and the late one if only that has failed.
pub(super) fn examine(
    (scenario, places): (&LoadedScenario, &Places),
    (seed, run): (u64, SeedRun),
    repeat: impl FnOnce(Request) -> Result<SeedRun, Error>,
) -> Result<(SeedRun, Option<LateRun>), Error> {
    let plan = scenario.plan(seed);
    let policy = plan
        .planned_faults()
        .iter()
        .find_map(|it| it.fault.preemption());
    let hold = policy.and_then(|it| it.holds()?.first().cloned());
    let Some((wait, place)) = hold.and_then(|it| Some((it.wait?, it.at))) else {
        return Ok((run, None));
    };
    if run.record.verdict != RunStatus::Invalid || run.is_cut_off {
        return Ok((run, None));
    }
    let mut punctual = LoadedScenario {
        scenario: scenario.scenario.clone(),
        source: scenario.source.clone(),
    };
    set_places(&mut punctual.scenario, places.without_lateness(seed));
    let mut control = repeat(Request::of_loaded(&punctual, None, seed))?;
    let has_passed = control.record.verdict == RunStatus::Valid && !control.is_cut_off;
    control.test.held.extend(run.test.held);
    let late = LateRun {
        condition: format!("{place} is {} ms late", wait.as_secs_f64() * 1e3),
        seconds: wait.as_secs_f64(),
        reason: run.record.main_reason().to_string(),
        replay: run.notice.map(|it| it.replay),
    };
    Ok((control, has_passed.then_some(late)))
}
