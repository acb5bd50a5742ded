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
use squall_history::IncidentKind;
use squall_report::{RunStatus, internal::RunFinding};
use squall_scenario::internal::{Places, set_places};

/// The failures that are bugs however late a thread was.
const NEVER_EXCUSED: [IncidentKind; 3] = [
    IncidentKind::DataRace,
    IncidentKind::Sanitizer,
    IncidentKind::Deadlock,
];

/// Returns the request for a late `seed`, without its lateness.
pub(super) fn punctual((scenario, places): (&LoadedScenario, &Places), seed: u64) -> Request {
    let mut changed = LoadedScenario {
        scenario: scenario.scenario.clone(),
        source: scenario.source.clone(),
    };
    set_places(&mut changed.scenario, places.without_lateness(seed));
    Request::of_loaded(&changed, None, seed)
}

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
    let is_bug = |it: &RunFinding| NEVER_EXCUSED.iter().any(|kind| kind.name() == it.kind);
    if run.record.verdict != RunStatus::Invalid || run.record.violations().any(is_bug) {
        return Ok((run, None));
    }
    let mut control = repeat(punctual((scenario, places), seed))?;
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
