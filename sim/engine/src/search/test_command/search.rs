//! Lists the tests of one program, and runs them in the turns that the suite grants.

use super::{
    files::{SCHEDULES, TestFiles},
    lateness::ScheduleRun,
    lateness::{self, Purpose},
    omissions::Omitted,
    options::{RACE_DIVISOR, SEEDS_WITHOUT_PLACES},
    terms::{Loaded, Terms, Turn},
    unit::{Failure, LateRun, NewPanic, Schedule, Scope, Stage, Unit},
};
use crate::{
    Error,
    clock::unix_ms,
    decide::undisturbed::{UNDISTURBED_RUNS, Undisturbed, UndisturbedOutcome},
    scenario::LoadedScenario,
    search::sweep::{
        PreparedSweep, Selection, SweepEvent, SweepOutcome,
        prepared::open::OpenSweep,
        records::RecordLog,
        request::{Recheck, Request},
        runner::StopReason,
        seed::SeedRun,
        selection::entry_of,
    },
};
use squall_history::USUAL_STALL_MAX;
use squall_report::{RunResult, RunStatus, TestResult, TestVerdict};
use squall_scenario::{LIST_TESTS, Places, set_places};
use std::{collections::BTreeSet, iter::StepBy, ops::Range, sync::Arc, time::Duration};

/// The factor by which a run may exceed the longest one of its test before it is cut off.
const GROWTH: u64 = 3;

/// The longest run of all tests together with which they also get schedules, in milliseconds.
const TOGETHER_MAX_MS: u64 = 2_000;

/// The most time that is allowed for a new worker to disassemble a program, in milliseconds.
const STARTUP_MAX_MS: u64 = 4_000;

/// The ratio of all runs to those that are repeated to detect nondeterminism, by cost, unless the user
/// chooses their number. A repetition needs a new process, and can cost as much as many clones.
const RECHECK_RATIO: u64 = 10;

/// The time with which a test is charged.
pub(super) struct Charge {
    /// The index of the test.
    index: usize,
    pub(super) ms: u64,
}

/// The search in one program.
pub(super) struct Search<'a> {
    sweep: OpenSweep<'a>,
    undisturbed: Undisturbed<'a>,
    pub(super) tests: Tests<'a>,
}

/// The tests of a program, with their results so far.
pub(super) struct Tests<'a> {
    pub(super) program: &'a Loaded<'a>,
    terms: &'a Terms<'a>,
    pub(super) units: Vec<Unit>,
    /// The names of the regressions that ran first.
    pub(super) regressions: Vec<String>,
    pub(super) notes: Vec<String>,
    /// What the runs have left out.
    pub(super) omitted: BTreeSet<Omitted>,
    /// False once a run of all tests together would only repeat the problem of one.
    may_run_together: bool,
    /// The time that a new worker may need before a test starts, in milliseconds.
    startup_ms: u64,
    has_rechecked: bool,
    recheck_ms: u64,
}

enum Work {
    Profile(Scope, u64),
    Schedule {
        scenario: Arc<LoadedScenario>,
        schedule: Schedule,
        is_first: bool,
        may_recheck: bool,
        /// The test's places, if the schedule makes a thread late within the default limit.
        late: Option<Places>,
        /// True if a run that failed only because of a late thread is already saved.
        has_late_run: bool,
    },
}

enum Done {
    Profile(u64, UndisturbedOutcome),
    Schedule(Schedule, Option<LateRun>),
}

impl<'a> Search<'a> {
    /// Creates the program's report directory, and runs its regressions.
    pub(super) fn open(program: &'a Loaded<'a>, terms: &'a Terms<'a>) -> Result<Self, Error> {
        program.activate();
        let files = program.files;
        let systems = &program.systems;
        let run = terms.run;
        let selection = Selection {
            seeds: files.command.seeds.clone(),
            shard: run.shard,
            ..Selection::default()
        };
        let mut sweep = PreparedSweep::of_regressions(&selection, terms.options, systems)?
            .with_known_failures(&run.known)?
            .with_causes(run.cause_percent, false)
            .open(terms.deadline, systems, terms.cancel, terms.on_event)?;
        sweep.launcher.default_deadline = terms.deadline.filter(|_| run.has_default_budget);
        terms.count_failures(sweep.log.sweep.failures().len());
        let regressions = sweep
            .log
            .sweep
            .selected
            .iter()
            .map(|selected| selected.scenario.clone());
        Ok(Search {
            undisturbed: Undisturbed {
                files,
                save: sweep.save(),
                harmless: Default::default(),
                whole: Default::default(),
            },
            tests: Tests {
                program,
                terms,
                units: vec![],
                regressions: regressions.collect(),
                notes: files.notes.clone(),
                omitted: Default::default(),
                may_run_together: false,
                startup_ms: 0,
                has_rechecked: false,
                recheck_ms: 0,
            },
            sweep,
        })
    }

    /// Finds the program's tests. Its runner lists them in the simulation, within `limit_ms`.
    pub(super) fn list(&mut self, limit_ms: u64) -> Result<(), Error> {
        let files = self.undisturbed.files;
        let tests = &mut self.tests;
        let mut names = files.cases.clone();
        if let Some(runner) = files.runner.filter(|_| tests.terms.stop().is_none()) {
            let start = unix_ms();
            let cutoff = tests.terms.cutoff(limit_ms);
            match self
                .undisturbed
                .output_of(&self.sweep.launcher, Some(LIST_TESTS), cutoff)
            {
                Ok(run) if run.record.verdict < RunStatus::Invalid => {
                    names = runner.tests(&run.test.output);
                    self.undisturbed.harmless = run.test.unavailable;
                    tests.startup_ms = unix_ms().saturating_sub(start);
                }
                Ok(run) => tests.notes.push(format!(
                    "{} runs as one test, because it did not list its tests: {}",
                    files.label,
                    run.record.main_reason().lines().next().unwrap_or_default()
                )),
                Err(Error::Interrupted) => {}
                Err(error) => return Err(error),
            }
        }
        tests.may_run_together = files.shares_process && names.len() > 1;
        if names.is_empty() {
            tests.add(Scope::Program);
        }
        names
            .into_iter()
            .for_each(|name| tests.add(Scope::Test(name)));
        for name in &files.skipped {
            let mut unit = Unit::new(Scope::Test(name.clone()), (0..0).step_by(1));
            unit.end(TestVerdict::Skip, "disabled");
            tests.units.push(unit);
        }
        Ok(())
    }

    pub(super) fn discard_workers(&self) {
        self.sweep.launcher.executor.discard_workers();
    }

    /// Runs the tests, always the one that has cost the least, until each has used its allowance.
    pub(super) fn take_turn(&mut self, turn: Turn) -> Result<(), Error> {
        self.tests.program.activate();
        self.sweep.launcher.startup = Duration::from_millis(self.tests.startup_ms * 2);
        let percent = self.sweep.recheck_percent();
        let launcher = &self.sweep.launcher;
        let log = &mut self.sweep.log;
        let undisturbed = &self.undisturbed;
        let execute = |work, cutoff| match work {
            Work::Profile(scope, number) => {
                let profile = undisturbed.run(launcher, &scope, number, cutoff)?;
                Ok((profile.run, Done::Profile(number, profile.outcome)))
            }
            Work::Schedule {
                scenario,
                schedule,
                is_first,
                may_recheck,
                late,
                has_late_run,
            } => {
                let launch = |mut request: Request, purpose: Purpose| {
                    request.cutoff = cutoff;
                    if purpose != Purpose::Preview {
                        request.task.save = undisturbed.save.clone();
                    }
                    let may_recheck = may_recheck && purpose == Purpose::Schedule;
                    launcher.run(
                        &request,
                        may_recheck && request.recheck(is_first, percent) != Recheck::No,
                    )
                };
                let ScheduleRun { run, late } = match &late {
                    Some(places) => {
                        lateness::run(&scenario, places, schedule.seed, has_late_run, launch)?
                    }
                    None => {
                        let request = Request::of_loaded(&scenario, None, schedule.seed);
                        ScheduleRun {
                            run: launch(request, Purpose::Schedule)?,
                            late: None,
                        }
                    }
                };
                Ok((run, Done::Schedule(schedule, late)))
            }
        };
        let mut state = (&mut self.tests, None);
        launcher.executor.pool().drive(
            &mut state,
            |(tests, error)| {
                launcher.causes.postpone_end(tests.terms.current_deadline());
                error.is_none().then(|| tests.next(turn))?
            },
            |Assignment {
                 index,
                 work,
                 cutoff,
             }| {
                let start = unix_ms();
                let result = execute(work, cutoff);
                (index, result, unix_ms().saturating_sub(start).max(1))
            },
            |(tests, error), (index, result, took_ms)| {
                tests.units[index].running -= 1;
                match result.and_then(|(run, done)| tests.finish(index, run, done, took_ms, log)) {
                    Ok(()) | Err(Error::Interrupted) => {}
                    Err(other) => *error = Some(other),
                }
            },
        );
        let (_, error) = state;
        error.map_or(Ok(()), Err)?;
        let tests = &mut self.tests;
        if tests
            .units
            .iter()
            .all(|unit| unit.stage != Stage::Profile(0))
            && std::mem::take(&mut tests.may_run_together)
        {
            tests.add(Scope::Together);
        }
        Ok(())
    }

    /// Ends the search, and shrinks its failures if that was requested.
    pub(super) fn close(
        mut self,
        stop: Option<StopReason>,
    ) -> Result<(Tests<'a>, SweepOutcome), Error> {
        let program = self.tests.program;
        let units = &self.tests.units;
        program.activate();
        let entries = units.iter().filter_map(|unit| {
            let path = program.files.path_of(SCHEDULES, unit.scope.test());
            let mut entry = entry_of(&path, &unit.scenario.as_ref()?.scenario, &program.systems);
            let is_reduced = program.files.detects_races || unit.has_few_seeds;
            let limit = if unit.has_few_seeds {
                SEEDS_WITHOUT_PLACES
            } else {
                u64::MAX
            };
            entry.seed_count = is_reduced.then(|| seed_count(program.files).min(limit));
            Some(entry)
        });
        self.sweep.deadline = self.tests.terms.current_deadline();
        let outcome = self
            .sweep
            .close(entries.collect(), stop, self.tests.terms.cancel)?;
        Ok((self.tests, outcome))
    }
}

fn divisor(files: &TestFiles) -> u64 {
    if files.detects_races { RACE_DIVISOR } else { 1 }
}

/// Returns the number of seeds of each test.
fn seed_count(files: &TestFiles) -> u64 {
    let seeds = &files.command.seeds;
    seeds.end.saturating_sub(seeds.start) / divisor(files)
}

/// The next run of a search.
struct Assignment {
    /// The index of the run's unit.
    index: usize,
    work: Work,
    cutoff: Option<Duration>,
}

impl Tests<'_> {
    /// Returns this shard's share of the first `limit` seeds of a test.
    fn seeds(&self, limit: u64) -> StepBy<Range<u64>> {
        let files = self.program.files;
        let shard = self.terms.run.shard;
        let (index, count) = shard.map_or((1, 1), |shard| (shard.index(), shard.count()));
        let first = files.command.seeds.start;
        let seeds = first.saturating_add(index - 1)..first + seed_count(files).min(limit);
        seeds.step_by(count as usize)
    }

    fn add(&mut self, scope: Scope) {
        self.units.push(Unit::new(scope, self.seeds(u64::MAX)));
    }

    /// Adds the tests that have proved concurrent in another build of the program.
    pub(super) fn follow(&mut self, other: &Tests<'_>) {
        self.startup_ms = self.startup_ms.max(other.startup_ms * RACE_DIVISOR);
        for unit in other
            .units
            .iter()
            .filter(|unit| unit.stage == Stage::Schedules)
        {
            if seed_count(self.program.files) > 0
                && unit.schedules > 0
                && !unit.has_one_thread()
                && self.units.iter().all(|own| own.scope != unit.scope)
            {
                self.add(unit.scope.clone());
            }
        }
    }

    pub(super) fn has_work(&self) -> bool {
        self.units.iter().any(Unit::has_work)
    }

    /// Returns whether no test needs further runs for a result.
    pub(super) fn can_wait(&self) -> bool {
        self.program.files.detects_races || self.units.iter().all(Unit::can_wait)
    }

    /// Returns the charge of each test of one kind that has work.
    pub(super) fn charges(&self, is_sequential: bool) -> impl Iterator<Item = Charge> {
        let all = self.units.iter().enumerate();
        let open =
            all.filter(move |(_, unit)| unit.has_work() && unit.is_sequential() == is_sequential);
        let files = self.program.files;
        let terms = self.terms;
        let left_ms = terms
            .deadline
            .filter(|_| !files.detects_races)
            .map_or(0, |_| terms.remaining_ms());
        open.map(move |(index, unit)| Charge {
            index,
            ms: unit.charge_ms(left_ms) * divisor(files),
        })
    }

    fn next(&mut self, turn: Turn) -> Option<Assignment> {
        let due = self
            .charges(turn.is_for_sequential)
            .filter(|charge| charge.ms < turn.allowance_ms);
        let least = due.min_by_key(|charge| (self.units[charge.index].running, charge.ms));
        let index = least.filter(|_| self.terms.stop().is_none())?.index;
        let spent_ms: u64 = self.units.iter().map(|unit| unit.spent_ms).sum();
        let may_recheck = self.terms.options.recheck_percent.is_some()
            || self.recheck_ms * RECHECK_RATIO <= spent_ms;
        let unit = &mut self.units[index];
        let work = match unit.stage {
            Stage::Profile(number) => Work::Profile(unit.scope.clone(), number),
            Stage::Schedules | Stage::Ended(..) => {
                let may_recheck = may_recheck
                    && (self.terms.options.recheck_percent.is_some()
                        || unit.longest_ms * RECHECK_RATIO * 2 < self.terms.remaining_ms());
                let is_first = may_recheck && !std::mem::replace(&mut self.has_rechecked, true);
                let schedule = unit.next_schedule()?;
                let max = self.program.files.command.max_stall;
                let is_late = max <= USUAL_STALL_MAX && unit.places.is_late(schedule.seed, max);
                Work::Schedule {
                    scenario: unit.scenario.clone()?,
                    schedule,
                    has_late_run: unit.late_run.is_some(),
                    late: is_late.then(|| unit.places.clone()),
                    is_first,
                    may_recheck,
                }
            }
        };
        unit.running += 1;
        let limit_ms = turn.run_ms.max(unit.longest_ms * GROWTH);
        Some(Assignment {
            index,
            work,
            cutoff: self
                .terms
                .cutoff(limit_ms.saturating_add(self.startup_ms * 2)),
        })
    }

    fn finish(
        &mut self,
        index: usize,
        run: SeedRun,
        done: Done,
        took_ms: u64,
        log: &mut RecordLog,
    ) -> Result<(), Error> {
        // The first run with threads includes the disassembly, which is lost with a run that is cut off.
        if (run.is_cut_off || run.test.places.is_concurrent())
            && !self.units.iter().any(|unit| unit.places.is_concurrent())
        {
            let estimate_ms = if run.is_cut_off { took_ms / 2 } else { took_ms };
            self.startup_ms = self.startup_ms.max(estimate_ms.min(STARTUP_MAX_MS));
        }
        self.omitted
            .extend(run.record.refusals().map(Omitted::from));
        if run.record.made.as_ref().is_some_and(|made| made.twice) {
            self.recheck_ms += took_ms;
        }
        let unit = &mut self.units[index];
        if !run.is_cut_off {
            unit.shortest_ms = unit.shortest_ms.min(took_ms);
        }
        unit.spent_ms += took_ms;
        unit.longest_ms = unit.longest_ms.max(took_ms);
        match done {
            Done::Profile(number, meaning) => self.profiled(index, number, meaning, run, log)?,
            Done::Schedule(schedule, late) => {
                unit.late_run = unit.late_run.take().or(late);
                self.scheduled(index, schedule, run, log)?
            }
        }
        let open = self.units.iter().filter(|unit| unit.has_work());
        let left = open.map(|unit| unit.seeds.size_hint().0).sum::<usize>();
        (self.terms.on_event)(SweepEvent::Progress {
            done: log.sweep.runs(),
            total: log.sweep.runs() + left,
            failures: self
                .units
                .iter()
                .filter(|unit| unit.failure.is_some())
                .count(),
        });
        let listed = || {
            self.units
                .iter()
                .filter(|unit| unit.scope != Scope::Together)
        };
        let build = if self.program.files.detects_races {
            " with -race"
        } else {
            ""
        };
        (self.terms.on_event)(SweepEvent::TestProgress {
            program: &(self.program.files.label() + build),
            started: listed().filter(|unit| unit.spent_ms > 0).count(),
            tests: listed().count(),
            schedules: self.units.iter().map(|unit| unit.schedules).sum(),
        });
        Ok(())
    }

    /// Returns whether this test is the whole command.
    fn is_command(&self, index: usize) -> bool {
        self.terms.has_one_program && self.units[index].scope == Scope::Program
    }

    fn profiled(
        &mut self,
        index: usize,
        number: u64,
        meaning: UndisturbedOutcome,
        run: SeedRun,
        log: &mut RecordLog,
    ) -> Result<(), Error> {
        let files = self.program.files;
        let is_command = self.is_command(index);
        self.may_run_together &= !matches!(
            meaning,
            UndisturbedOutcome::Failed(_)
                | UndisturbedOutcome::Excused(_)
                | UndisturbedOutcome::Unusable(_)
        );
        let leaks = run.test.has_unchecked_leaks.then(Omitted::leaks);
        self.omitted.extend(leaks);
        let unit = &mut self.units[index];
        unit.has_excused_failure |= matches!(
            meaning,
            UndisturbedOutcome::Excused(_) | UndisturbedOutcome::DependsOnOrder
        );
        let is_too_long = unit.scope == Scope::Together
            && (run.record.cpu_s * 1e3 > TOGETHER_MAX_MS as f64
                || run.record.sim_s > files.command.timeout.as_secs_f64() / 2.0);
        match meaning {
            UndisturbedOutcome::CutOff => return Ok(()),
            UndisturbedOutcome::Unusable(_) if is_command && !run.record.is_empty_run() => {
                return self.undecided(index, run.record, log);
            }
            UndisturbedOutcome::Excused(reason) | UndisturbedOutcome::Unusable(reason) => {
                unit.end(TestVerdict::Unknown, reason)
            }
            UndisturbedOutcome::DependsOnOrder => unit.end(
                TestVerdict::Unknown,
                "it fails alone but passes in the whole program, so it depends on another test",
            ),
            UndisturbedOutcome::Passed if run.record.is_empty_run() => match unit.scope {
                Scope::Test(_) => unit.end(TestVerdict::Skip, "skipped or ignored"),
                Scope::Program | Scope::Together => {
                    unit.end(TestVerdict::Skip, run.record.main_reason())
                }
            },
            UndisturbedOutcome::Passed if is_too_long => {
                unit.end(TestVerdict::Skip, "too slow for schedules")
            }
            UndisturbedOutcome::Passed => {}
            UndisturbedOutcome::Failed(count) => {
                let mut summary = format!(
                    "{count} of {UNDISTURBED_RUNS} runs failed even without stalls or crashes"
                );
                if count == UNDISTURBED_RUNS && !files.detects_races {
                    summary += ". If it passes outside Squall, it has a frequent race, or needs --env or --mount";
                }
                if self.record(index, run.record, 0, summary, log)? {
                    self.units[index].end(TestVerdict::Fail, "");
                    // A test that is simply broken does not end the search in the others.
                    self.terms.count_failures(usize::from(
                        count < UNDISTURBED_RUNS || files.detects_races,
                    ));
                }
            }
        }
        let unit = &mut self.units[index];
        if unit.stage != Stage::Profile(number) {
            return Ok(());
        }
        unit.usual_panics.extend(run.test.received_panics);
        // A thread may have panicked only because the profile let it start.
        if !run.test.places.has_delayed_exit() {
            unit.usual_panics.extend(run.test.lost_panics);
        }
        unit.places.merge(run.test.places);
        if unit.places.is_concurrent() && number + 1 < UNDISTURBED_RUNS {
            unit.stage = Stage::Profile(number + 1);
            return Ok(());
        }
        self.begin_schedules(index)
    }

    /// Plans the further runs of a test whose profile is complete.
    fn begin_schedules(&mut self, index: usize) -> Result<(), Error> {
        let files = self.program.files;
        let is_command = self.is_command(index);
        let few = self.seeds(SEEDS_WITHOUT_PLACES);
        let unit = &mut self.units[index];
        let is_extra = unit.scope == Scope::Together || files.detects_races;
        if !unit.places.leaks().is_empty() && !is_extra {
            self.notes.push(format!(
                "{} ends with a goroutine that is blocked in a send at {}. It leaks, unless \
                 something can still receive",
                unit.scope.test().unwrap_or(&files.label),
                unit.places.leaks().join(", ")
            ));
        }
        if !unit.has_threads() && !is_command {
            if unit.known_failures > 0 {
                unit.end(TestVerdict::Skip, "a known failure");
                return Ok(());
            } else if is_extra {
                unit.end(TestVerdict::SingleThreaded, "passed, with one thread");
                return Ok(());
            } else if unit.places.is_empty() && !self.terms.run.fills_budget {
                // Seeds then vary only random numbers and the order of processes.
                unit.seeds = few;
                unit.has_few_seeds = true;
            }
        }
        let mut loaded = files.scenario(SCHEDULES, unit.scope.test(), &self.program.systems)?;
        files.write_scenario(SCHEDULES, unit.scope.test())?;
        set_places(&mut loaded.scenario, unit.places.clone());
        unit.scenario = Some(loaded.into());
        unit.stage = Stage::Schedules;
        Ok(())
    }

    fn scheduled(
        &mut self,
        index: usize,
        mut schedule: Schedule,
        run: SeedRun,
        log: &mut RecordLog,
    ) -> Result<(), Error> {
        let unit = &mut self.units[index];
        let record = run.record;
        if run.is_cut_off {
            schedule.cuts += 1;
            unit.unfinished.push_back(schedule);
            return Ok(());
        } else if record.test_result() == TestResult::Failed && record.verdict != RunStatus::Invalid
        {
            return self.undecided(index, record, log);
        }
        unit.schedules += usize::from(!record.is_empty_run());
        unit.held.extend(run.test.held);
        let Schedule { seed, number, .. } = schedule;
        let new = run.test.lost_panics.difference(&unit.usual_panics);
        unit.new_panics.extend(new.map(|place| NewPanic {
            seed,
            place: place.clone(),
        }));
        let summary = format!("failed at schedule {number} (seed {seed})");
        if self.record(index, record, number, summary, log)? {
            self.terms.count_failures(1);
            // The failures that `--max-fail` still allows are left to the other tests.
            if self.units.len() > 1 || !self.terms.has_one_program {
                self.units[index].end(TestVerdict::Fail, "");
            }
        }
        Ok(())
    }

    /// Ends a test after a run without a verdict. That run decides the exit code only if there is no
    /// other test, or if it was not deterministic.
    fn undecided(
        &mut self,
        index: usize,
        record: RunResult,
        log: &mut RecordLog,
    ) -> Result<(), Error> {
        let reason = record.main_reason().lines().next().unwrap_or_default();
        let saved = String::from_iter(record.kept.iter().map(|dir| format!(" (see {dir})")));
        let reason = format!("seed {} has no result: {reason}{saved}", record.seed);
        self.units[index].end(TestVerdict::Unknown, reason);
        if self.is_command(index) || record.verdict == RunStatus::NonDeterministic {
            log.report(record, self.terms.on_event)?;
        }
        Ok(())
    }

    /// Stores a run. Returns true if it failed in a way that is not known.
    fn record(
        &mut self,
        index: usize,
        mut record: RunResult,
        schedule: usize,
        summary: String,
        log: &mut RecordLog,
    ) -> Result<bool, Error> {
        // A plan that was copied to the regressions must not hide the run that it is named after.
        if log.sweep.has(&record.scenario, &record.seed) {
            record.seed += "-again";
        }
        let scenario = record.scenario.clone();
        let seed = record.seed.clone();
        let has_failed = record.test_result() == TestResult::Failed;
        let unit = &mut self.units[index];
        let is_new = log.report(record, self.terms.on_event)?;
        unit.known_failures += usize::from(has_failed && !is_new);
        if is_new
            && unit
                .failure
                .as_ref()
                .is_none_or(|failure| failure.schedule > schedule)
        {
            unit.failure = Some(Failure {
                scenario,
                seed,
                schedule,
                summary,
            });
        }
        Ok(is_new)
    }
}
