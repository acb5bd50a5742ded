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
use squall_report::{LATENESS, RunFinding, RunStatus};
use squall_scenario::{Places, set_places};

/// The failures that are bugs however late a thread was.
const NEVER_EXCUSED: [IncidentKind; 3] = [
    IncidentKind::DataRace,
    IncidentKind::Sanitizer,
    IncidentKind::Deadlock,
];

/// The reason for a run, which decides whether it is saved and rechecked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Schedule,
    /// A late schedule that will probably be excused. It is neither saved nor rechecked.
    Preview,
    /// A failed schedule without its lateness. It is not rechecked.
    Control,
}

/// Returns the request for a late `seed`, without its lateness.
fn punctual(scenario: &LoadedScenario, places: &Places, seed: u64) -> Request {
    let mut changed = LoadedScenario {
        scenario: scenario.scenario.clone(),
        source: scenario.source.clone(),
    };
    set_places(&mut changed.scenario, places.without_lateness(seed));
    Request::of_loaded(&changed, None, seed)
}

fn may_be_excused(run: &SeedRun) -> bool {
    let is_bug =
        |finding: &RunFinding| NEVER_EXCUSED.iter().any(|kind| kind.name() == finding.kind);
    run.record.verdict == RunStatus::Invalid && !run.record.violations().any(is_bug)
}

/// The run that represents a schedule.
pub(super) struct ScheduleRun {
    pub(super) run: SeedRun,
    /// The failure of the schedule, if only a late thread has caused it.
    pub(super) late: Option<LateRun>,
}

/// Runs a `seed` that makes a thread late, and repeats a failure without the lateness. Returns the run
/// that counts, and the late one if only that has failed. If the test already `has_late_run`, another
/// one is not saved.
pub(super) fn run(
    scenario: &LoadedScenario,
    places: &Places,
    seed: u64,
    has_late_run: bool,
    launch: impl Fn(Request, Purpose) -> Result<SeedRun, Error>,
) -> Result<ScheduleRun, Error> {
    let launch_late = |purpose| launch(Request::of_loaded(scenario, None, seed), purpose);
    let plan = scenario.plan(seed);
    let policy = plan
        .planned_faults()
        .iter()
        .find_map(|fault| fault.fault.preemption());
    let hold = policy.and_then(|policy| policy.holds()?.first().cloned());
    let Some((wait, place)) = hold.and_then(|hold| Some((hold.wait?, hold.at))) else {
        return Ok(ScheduleRun {
            run: launch_late(Purpose::Schedule)?,
            late: None,
        });
    };
    let preview = has_late_run.then(|| launch_late(Purpose::Preview));
    let needs_no_files = |run: &SeedRun| {
        let is_excused = may_be_excused(run) && run.test.traps.is_empty();
        run.is_cut_off || run.record.verdict == RunStatus::Valid || is_excused
    };
    let run = match preview.transpose()?.filter(needs_no_files) {
        Some(run) => run,
        None => launch_late(Purpose::Schedule)?,
    };
    if !may_be_excused(&run) {
        return Ok(ScheduleRun { run, late: None });
    }
    let mut control = launch(punctual(scenario, places, seed), Purpose::Control)?;
    // A test may crash a child on purpose, but then it does so without the lateness too.
    if !run.test.traps.is_subset(&control.test.traps) {
        return Ok(ScheduleRun { run, late: None });
    }
    let has_passed = control.record.verdict == RunStatus::Valid && !control.is_cut_off;
    control.test.held.extend(run.test.held);
    let late = LateRun {
        condition: format!("{place} is {} ms late", wait.as_secs_f64() * 1e3),
        seconds: wait.as_secs_f64(),
        reason: run.record.main_reason().to_string(),
        replay: run.notice.map(|notice| notice.replay),
    };
    if has_passed {
        let failure = late.reason.lines().next().unwrap_or_default();
        let reason = format!("the test fails if {}: {failure}", late.condition);
        control.record.note_gap(LATENESS, reason);
    }
    Ok(ScheduleRun {
        run: control,
        late: has_passed.then_some(late),
    })
}
