//! Shares the budget of a command among the tests of all its programs.
//!
//! The search proceeds in rounds. The first gives every test one undisturbed run. Each later one raises
//! the time that a test may have cost in total, so cheap tests get many schedules before a heavy one
//! gets its next run. Tests with one thread and no replies wait until the others are done, or for the
//! last quarter.
//!
//! Without `--recheck`, rechecks get at most a tenth of the time.

use super::{
    crashes,
    files::TestFiles,
    options::TestRun,
    outcome::{SuiteOutcome, TestOutcome},
    results,
    search::Search,
    terms::{Loaded, Terms, Turn},
};
use crate::{
    Error, Systems,
    clock::unix_ms,
    lab::budget::process_cpu_s,
    search::sweep::{SweepEvent, SweepOptions, settings::Settings},
};
use std::sync::atomic::AtomicBool;

/// The least time that a round adds to each test's allowance, in milliseconds.
const STEP_MIN_MS: u64 = 200;

/// The range of the time after which the first run of a test is cut off, in milliseconds.
const FIRST_RUN_MIN_MS: u64 = 1_000;
const FIRST_RUN_MAX_MS: u64 = 2_000;

/// The most builds whose workers stay alive between their turns.
const WARM_BUILDS_MAX: usize = 6;

impl TestFiles {
    /// Runs each test of the program undisturbed and, if that passes, under its schedules and crashes.
    /// `systems` must have been loaded from the [system file](Self::system_file).
    pub fn run(
        &self,
        options: &SweepOptions,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
    ) -> Result<TestOutcome, Error> {
        let run = TestRun {
            cause_percent: Some(0),
            ..TestRun::default()
        };
        let files = std::slice::from_ref(self);
        let load = |_: &TestFiles| Ok(systems.clone());
        let mut all = run.run(files, &load, options, cancel, on_event)?;
        Ok(all.programs.remove(0).outcome)
    }
}

impl TestRun {
    /// Like [`TestFiles::run`], for all programs of a command within one budget. `load` must load a
    /// system file, and set the [options](squall_report::set_system_options) that select it.
    pub fn run(
        &self,
        programs: &[TestFiles],
        load: &dyn Fn(&TestFiles) -> Result<Systems, Error>,
        options: &SweepOptions,
        cancel: &AtomicBool,
        on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
    ) -> Result<SuiteOutcome, Error> {
        let budget_ms = options.time_budget.map(|budget| budget.as_millis() as u64);
        let terms = Terms {
            run: self,
            options,
            settings: Settings::default().with(options),
            deadline: budget_ms.map(|budget_ms| unix_ms().saturating_add(budget_ms)),
            start_cpu_s: process_cpu_s(),
            has_one_program: programs.len() == 1,
            cancel,
            on_event,
            failures: Default::default(),
        };
        // A build with `-race` directly follows the ordinary one.
        let mut builds = Vec::new();
        for files in programs
            .iter()
            .flat_map(|files| [files].into_iter().chain(files.race.as_deref()))
        {
            let systems = load(files)?;
            let options = squall_report::system_options();
            builds.push(Loaded {
                files,
                systems,
                options,
            });
        }
        if programs.iter().any(|files| files.command.check.is_some()) {
            return crashes::run(&builds, &terms);
        }
        let mut searches = Vec::new();
        for build in &builds {
            let mut search = Search::open(build, &terms)?;
            if !build.files.detects_races && !build.files.has_only_regressions {
                search.list(terms.remaining_ms() / programs.len().min(4) as u64)?;
            }
            if builds.len() > WARM_BUILDS_MAX {
                search.discard_workers();
            }
            searches.push(search);
        }
        run_rounds(&mut searches, &terms)?;
        on_event(SweepEvent::RunsEnded);
        results::conclude(searches, &terms)
    }
}

fn run_rounds(searches: &mut [Search<'_>], terms: &Terms<'_>) -> Result<(), Error> {
    let has_work = |search: &Search<'_>| search.tests.has_work();
    let mut step_ms = 1;
    while terms.stop().is_none() {
        let [others, sequential] = [false, true].map(|kind| {
            Vec::from_iter(
                searches
                    .iter()
                    .flat_map(|search| search.tests.charges(kind)),
            )
        });
        let can_wait =
            terms.is_in_last_quarter() && searches.iter().all(|search| search.tests.can_wait());
        let is_for_sequential = !sequential.is_empty() && (others.is_empty() || can_wait);
        let charges = if is_for_sequential {
            sequential
        } else {
            others
        };
        let Some(least_ms) = charges.iter().map(|charge| charge.ms).min() else {
            break;
        };
        let total_ms = terms
            .remaining_ms()
            .saturating_mul(terms.settings.jobs() as u64);
        let share_ms = total_ms / charges.len() as u64;
        step_ms = step_ms.min((share_ms / 2).max(STEP_MIN_MS));
        let turn = Turn {
            is_for_sequential,
            allowance_ms: least_ms.saturating_add(step_ms),
            run_ms: match charges.len() {
                1 => u64::MAX,
                _ => share_ms
                    .clamp(FIRST_RUN_MIN_MS, FIRST_RUN_MAX_MS)
                    .max(step_ms),
            },
        };
        let is_crowded =
            searches.iter().filter(|search| has_work(search)).count() > WARM_BUILDS_MAX;
        for index in 0..searches.len() {
            if let [.., ordinary, race] = &mut searches[..=index]
                && race.tests.program.files.detects_races
            {
                race.tests.follow(&ordinary.tests);
            }
            searches[index].take_turn(turn)?;
            if is_crowded || !has_work(&searches[index]) {
                searches[index].discard_workers();
            }
        }
        step_ms = step_ms.saturating_mul(2).max(STEP_MIN_MS);
    }
    Ok(())
}
