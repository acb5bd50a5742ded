//! Derives the results of programs and of the whole command from those of their tests.

use super::{
    omissions::Omitted,
    outcome::{ProgramOutcome, SuiteOutcome, TestOutcome, combined_exit, describe_failure},
    search::{Search, Tests},
    terms::Terms,
    totals::Totals,
    unit::{Scope, Stage, Unit},
};
use crate::{
    Error, Exit,
    artifacts::link_latest,
    plural::plural,
    search::sweep::{manifest::Manifest, runner::StopReason},
};
use squall_collections::DynSort;
use squall_report::{Cause, RunResult, RunStatus, Sweep, TestRow, TestVerdict, escape_line};
use std::path::PathBuf;

/// The finished search in one build of a program.
struct Build<'a> {
    tests: Tests<'a>,
    /// A row for each unit, and then one for each regression and each omission.
    rows: Vec<TestRow>,
    sweep: Sweep,
    /// The directory of the sweep.
    dir: PathBuf,
    /// The exit code that failed runs call for, if there are any.
    exit: Option<Exit>,
    /// The description of each bug.
    failures: String,
}

fn add_failure(row: &mut TestRow, sweep: &Sweep, record: &RunResult) {
    row.failure = Some(record.main_reason().to_string());
    row.fingerprint.clone_from(&record.fingerprint);
    row.replay = sweep.commands(record).first().map(ToString::to_string);
}

fn add_lateness(row: &mut TestRow, cause: &Cause) {
    if let (Some(text), None) = (cause.lateness("one thread"), row.late_s) {
        row.summary += &format!("; it {text}");
        row.late_s = cause.late_ns.map(|late_ns| late_ns as f64 / 1e9);
    }
}

/// Describes the run of a test that has failed only with a late thread, if it has one.
fn describe_lateness(row: &TestRow) -> Option<String> {
    let reason = row
        .failure
        .as_ref()
        .filter(|_| row.result != TestVerdict::Fail)?;
    let name = escape_line(&row.name);
    let reason = escape_line(reason.lines().next()?);
    let replay = String::from_iter(row.replay.iter().map(|replay| format!("  {replay}\n")));
    Some(format!("{name} depends on time: {reason}\n{replay}"))
}

fn regression_row(name: &str, sweep: &Sweep) -> TestRow {
    let failure = sweep
        .failures()
        .into_iter()
        .find(|record| record.scenario == name);
    let (result, summary) = match failure {
        Some(record) if record.verdict == RunStatus::Invalid => (TestVerdict::Fail, "failed"),
        Some(_) => (TestVerdict::Unknown, "has no result"),
        None if sweep.runs_of(name) == 0 => (TestVerdict::Unfinished, "did not run"),
        None if sweep
            .untested_scenarios()
            .iter()
            .any(|untested| untested.scenario.as_deref() == Some(name)) =>
        {
            (
                TestVerdict::Unknown,
                "ran no test. Check the `test` that its file names",
            )
        }
        None => (TestVerdict::Pass, "passed"),
    };
    let name = name.to_string();
    let summary = format!("the regression {summary}");
    let mut row = TestRow {
        name,
        result,
        summary,
        ..TestRow::default()
    };
    failure.inspect(|record| add_failure(&mut row, sweep, record));
    row
}

/// Returns a row for each omission that concerns the whole program or one of its `tests`.
fn omitted_rows(tests: &Tests<'_>) -> Vec<TestRow> {
    let is_selected = |test: &String| {
        let mut scopes = tests.units.iter().map(|unit| &unit.scope);
        scopes.any(|scope| *scope == Scope::Program || scope.test() == Some(test))
    };
    let all = tests.program.files.omissions.iter().chain(&tests.omitted);
    all.filter(|omission| omission.test.as_ref().is_none_or(is_selected))
        .map(Omitted::row)
        .collect()
}

impl<'a> Build<'a> {
    fn close(
        search: Search<'a>,
        stop: Option<StopReason>,
        terms: &Terms<'_>,
    ) -> Result<Self, Error> {
        let has_work = search.tests.has_work();
        let (tests, mut outcome) =
            search.close(stop.filter(|reason| has_work || *reason != StopReason::TimeBudget))?;
        if stop == Some(StopReason::Cancelled) {
            // Unlike a sweep, a test cannot be resumed.
            outcome.sweep.cut_short = None;
            outcome.sweep.context.incomplete = Some("interrupted".to_string());
        }
        outcome.write_html()?;
        let sweep = outcome.sweep.clone();
        let program = tests.program;
        let row = |unit: &Unit| {
            let mut row = unit.row(&program.files.label, stop == Some(StopReason::TimeBudget));
            let record = unit
                .failure
                .as_ref()
                .and_then(|failure| sweep.failed_result(&failure.scenario, &failure.seed));
            record.inspect(|record| add_failure(&mut row, &sweep, record));
            row
        };
        let mut rows = Vec::from_iter(tests.units.iter().map(row));
        rows.extend(
            tests
                .regressions
                .iter()
                .map(|regression| regression_row(regression, &sweep)),
        );
        rows.extend(omitted_rows(&tests));
        let mut failures = String::new();
        for bug in sweep.bugs() {
            let is_own = |unit: &&Unit| {
                unit.failure
                    .iter()
                    .any(|failure| failure.scenario == bug.example.scenario)
            };
            let own = tests.units.iter().position(|unit| is_own(&unit));
            if let Some((index, cause)) = own.zip(bug.cause()) {
                add_lateness(&mut rows[index], cause);
            }
            let test = own.and_then(|index| tests.units[index].scope.test());
            failures.extend(test.map(|test| format!("{}, ", escape_line(test))));
            failures += &(describe_failure(&sweep, &bug, &program.systems) + "\n");
        }
        let jumps = sweep
            .problems()
            .into_iter()
            .filter(|problem| problem.kind == "rate-jump");
        failures.extend(jumps.map(|problem| escape_line(&problem.message) + "\n"));
        let is_latest =
            sweep.worst().is_some() || (terms.has_one_program && !program.files.detects_races);
        if let Some(name) = outcome.dir.file_name().filter(|_| is_latest) {
            link_latest(&terms.options.reports, &name.to_string_lossy());
        }
        let dir = outcome.dir.clone();
        let exit = sweep.worst().map(|_| outcome.into_result()).transpose()?;
        Ok(Build {
            tests,
            rows,
            sweep,
            dir,
            exit,
            failures,
        })
    }

    /// Adds the results of the build with `-race`.
    fn absorb(&mut self, mut race: Build<'_>) {
        self.rows.extend(race.rows.drain(race.tests.units.len()..));
        for (unit, other) in race.tests.units.iter().zip(race.rows) {
            let own = self.rows.iter().position(|row| row.name == other.name);
            let index = own.expect("the ordinary build has every test");
            let row = &mut self.rows[index];
            row.race_schedules = other.schedules;
            row.seconds += other.seconds;
            if row.result == TestVerdict::Fail {
                continue;
            } else if other.result == TestVerdict::Fail {
                row.result = other.result;
                row.summary = format!("with -race, {}", other.summary);
                row.failed_at = other.failed_at;
                row.failure = other.failure;
                row.fingerprint = other.fingerprint;
                row.replay = other.replay;
                row.late_s = other.late_s;
            } else if let Stage::Ended(TestVerdict::Unknown, reason) = &unit.stage {
                row.summary += &format!("; no result with -race: {reason}");
                // Each test has its own result, so the run of all together is only an extra.
                if unit.has_excused_failure || unit.scope != Scope::Together {
                    row.result = TestVerdict::Unknown;
                }
            } else if row.result == TestVerdict::Pass && other.result == TestVerdict::Late {
                row.result = other.result;
                row.summary = format!("with -race, {}", other.summary);
                row.failure = other.failure;
                row.replay = other.replay;
                row.late_s = other.late_s;
            } else if row.result == TestVerdict::Pass && other.schedules > 0 {
                row.summary += &format!("; {} more with -race", other.schedules);
            }
        }
        self.failures += &race.failures;
        if self.exit.is_none() && race.exit.is_some() {
            self.exit = race.exit;
            self.sweep = race.sweep;
        }
    }

    fn add_to(&self, totals: &mut Totals) {
        totals.add(self.tests.program.files, &self.tests.units, &self.rows);
    }

    fn has_failed(&self) -> bool {
        self.rows.iter().any(|row| row.result == TestVerdict::Fail)
    }

    fn into_outcome(mut self, stop: Option<StopReason>, terms: &Terms<'_>) -> ProgramOutcome {
        let files = self.tests.program.files;
        let mut totals = Totals::default();
        self.add_to(&mut totals);
        let needs_result = !files.has_only_regressions || totals.has_open();
        let gap = totals.gap(stop).filter(|_| needs_result);
        let Decision { exit, gap } = decide(self.exit, gap.as_deref(), stop);
        let is_idle = exit == Exit::Inconclusive && self.exit.is_none() && totals.is_idle();
        let word = if is_idle && !terms.has_one_program {
            "SKIP"
        } else {
            word(exit, self.has_failed())
        };
        let is_whole = self
            .tests
            .units
            .iter()
            .any(|unit| unit.scope == Scope::Program);
        let mut text = self.failures;
        text.extend(self.rows.iter().filter_map(describe_lateness));
        text.extend(self.sweep.describe_assertions());
        text.extend(
            self.tests
                .notes
                .iter()
                .map(|note| format!("note: {}\n", escape_line(note))),
        );
        let notice = self
            .sweep
            .no_pass_notice()
            .filter(|_| self.sweep.known_runs() > 0);
        text.extend(notice.map(|notice| notice + "\n"));
        text += &TestRow::table(&self.rows[usize::from(is_whole)..]);
        let mut summary = if !is_whole {
            totals.describe()
        } else if word == "FAIL" && self.rows[0].result == TestVerdict::Unfinished {
            "a regression failed".to_string()
        } else {
            escape_line(&self.rows[0].summary)
        };
        summary.extend(
            terms
                .run
                .shard
                .map(|shard| format!("; shard {} of {}", shard.index(), shard.count())),
        );
        let is_explained =
            is_whole && (self.rows[0].result == TestVerdict::Unknown || !totals.has_open());
        let is_stated = (is_explained || word == "SKIP")
            && exit != Exit::Interrupted
            && totals.count(TestVerdict::Unfinished) == 0;
        summary.extend(gap.filter(|_| !is_stated).map(|gap| format!("; {gap}")));
        text += &format!("{word}  {}: {summary}\n", files.label());
        self.sweep.context.incomplete = gap.map(|gap| if is_stated { summary } else { gap.into() });
        let outcome = TestOutcome {
            exit,
            is_idle,
            text,
            sweep: self.sweep,
        };
        ProgramOutcome {
            label: files.label(),
            word,
            tests: self.rows,
            outcome,
        }
    }
}

struct Decision<'g> {
    exit: Exit,
    /// The gap, if that is the reason for the exit code.
    gap: Option<&'g str>,
}

/// Chooses the exit code. `failed` is the code of the failed runs.
fn decide(failed: Option<Exit>, gap: Option<&str>, stop: Option<StopReason>) -> Decision<'_> {
    match (failed, gap) {
        _ if stop == Some(StopReason::Cancelled) => Decision {
            exit: Exit::Interrupted,
            gap,
        },
        (Some(exit), _) => Decision { exit, gap: None },
        (None, Some(_)) => Decision {
            exit: Exit::Inconclusive,
            gap,
        },
        (None, None) => Decision {
            exit: Exit::Ok,
            gap: None,
        },
    }
}

fn word(exit: Exit, has_failed: bool) -> &'static str {
    if has_failed || exit == Exit::Violation {
        "FAIL"
    } else if exit == Exit::Ok {
        "PASS"
    } else {
        "UNKNOWN"
    }
}

/// Ends the searches, and returns the results with the failed programs last.
pub(super) fn conclude(
    searches: Vec<Search<'_>>,
    terms: &Terms<'_>,
) -> Result<SuiteOutcome, Error> {
    let stop = terms.stop();
    let mut builds = Vec::<Build<'_>>::new();
    for search in searches {
        let build = Build::close(search, stop, terms)?;
        match builds
            .last_mut()
            .filter(|_| build.tests.program.files.detects_races)
        {
            Some(ordinary) => ordinary.absorb(build),
            None => builds.push(build),
        }
    }
    builds.dyn_sort_by_key(|build| build.exit.is_some());
    let mut totals = Totals::default();
    builds.iter().for_each(|build| build.add_to(&mut totals));
    let gap = totals.gap(stop);
    if let Some(gap) = &gap {
        builds
            .iter()
            .try_for_each(|build| Manifest::mark_untested(&build.dir, gap))?;
    }
    let failed = combined_exit(builds.iter().filter_map(|build| build.exit));
    let Decision { exit, gap } = decide(failed, gap.as_deref(), stop);
    let word = word(exit, builds.iter().any(Build::has_failed));
    let mut line = format!(
        "{word}  {}: {}",
        plural(builds.len(), "program"),
        totals.describe()
    );
    line.extend(gap.map(|gap| format!("; {gap}")));
    let programs = builds
        .into_iter()
        .map(|build| build.into_outcome(stop, terms));
    Ok(SuiteOutcome {
        exit,
        programs: programs.collect(),
        last_line: (!terms.has_one_program).then_some(line),
    })
}
