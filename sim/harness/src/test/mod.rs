//! Runs scenarios from `#[test]` functions.

mod seeds;
mod worker;

use crate::{
    harness::Harness,
    operation::{Operation, Response},
    scenario::{Scenario, Source},
};
use seeds::SeedsError;
use squall_engine::{
    NONDETERMINISM_CAUSES, Systems, regression,
    scenario::{self, LoadedScenario},
    sweep::{ExtraSeeds, first_gap, note_claims},
};
use squall_report::{CommandLine, RunResult, Sweep, TestResult};
use squall_scenario::{Expect, Regression};
use std::{
    ops::RangeInclusive,
    path::{Path, PathBuf},
};
use worker::{Request, TestCall, WorkerError};

/// The number of seeds that a test runs by default.
const DEFAULT_SEEDS: u64 = 20;

/// The reason why a test fails.
#[derive(Debug, thiserror::Error)]
enum TestFailure {
    #[error(transparent)]
    Engine(#[from] squall_engine::Error),
    #[error(transparent)]
    Seeds(#[from] SeedsError),
    #[error("seed {seed}: {error}\nrepeat      {repeat}")]
    Worker {
        seed: u64,
        error: WorkerError,
        repeat: String,
    },
    #[error("seed {seed} failed\n\n{text}\nreport      {report}\nrepeat      {repeat}")]
    Run {
        seed: u64,
        text: String,
        report: String,
        repeat: String,
    },
    #[error("{about}\n\n{text}\nreport      {report}\nrepeat      {repeat}")]
    Probe {
        about: String,
        text: String,
        report: String,
        repeat: String,
    },
    #[error(
        "seed {seed} gave two different runs, so the service or its client is not deterministic\n\
         {NONDETERMINISM_CAUSES}\n\nThe first run:\n{first_run}\nrepeat      {repeat}"
    )]
    Nondeterministic {
        seed: u64,
        first_run: String,
        repeat: String,
    },
    #[error("the scenario expects a violation of `{checker}`, but none of {runs} runs had one")]
    NoViolation { checker: String, runs: usize },
    #[error("{0}")]
    Untested(String),
}

impl<O: Operation, A: Response> Harness<O, A> {
    /// Runs a scenario from a `#[test]` function, under `cargo test` or nextest.
    ///
    /// It runs the scenario's [seeds](Scenario::seeds) in order, and stops at the first failure.
    /// The first seed and any failing seed run twice, to check that they are deterministic. See the
    /// [crate documentation](crate) for an example.
    ///
    /// | Variable | Effect |
    /// | --- | --- |
    /// | `SQUALL_SEED=7` | Runs only seed 7. |
    /// | `SQUALL_SEEDS=500` | Runs 500 seeds, starting at `SQUALL_SEED` or else at 1. |
    /// | `SQUALL_REPORTS=DIR` | Saves failing runs in `DIR` instead of `target/squall`. |
    ///
    /// A scenario that expects a violation always gets its `within_seeds` seeds, and stops when it
    /// finds the violation. `SQUALL_SEED` sets the first of them. A regression from `squall keep`
    /// runs once for each of its attempts.
    ///
    /// Each run needs a fresh process, so it executes the test function again up to this call, and
    /// then exits without running destructors. The code before the call must therefore be
    /// repeatable, and the service's effects on statics are not visible after it. Call this on the
    /// test's own thread.
    ///
    /// # Panics
    /// Panics if the harness is incomplete, the scenario has errors, or a run is invalid or
    /// undecided. For a failing run, the message has the witness, the path of its report and the
    /// command that repeats it. Also panics if an expected violation is not found, or if no run
    /// tests something that the scenario has, such as a fault or a `sometimes` event. Unless the
    /// environment fixes the seeds, further ones run first.
    #[track_caller]
    pub fn test(self, scenario: Scenario) {
        let systems = Systems::new(vec![self.pack()]);
        let call = TestCall::next();
        if call.is_in_worker() {
            return call.serve_if_requested(&systems);
        }
        if let Err(failure) = run_test(&scenario, &call, &systems) {
            panic!("{failure}");
        }
    }
}

fn run_test(scenario: &Scenario, call: &TestCall, systems: &Systems) -> Result<(), TestFailure> {
    let (mut loaded, path) = match &scenario.source {
        Source::File(path) => (scenario::load_unmeasured(path, &[], systems)?, path.clone()),
        Source::Text(text) => (
            scenario::parse_unmeasured("scenario", text, systems)?,
            PathBuf::new(),
        ),
    };
    systems.on_measured(|text| eprintln!("{text}"));
    scenario::probes::measure_with(&mut loaded, systems, &mut |request| {
        Ok(call.probe(request).map_err(|error| error.to_string()))
    })?;
    let seeds = select_seeds(scenario, &loaded)?;
    if run_failed_probes(&loaded, call, *seeds.start(), systems)? == TestResult::Caught {
        return Ok(());
    }
    let mut runs = TestRuns {
        loaded: &loaded,
        call,
        settings: regression::settings(&loaded, &path),
        records: Vec::new(),
    };
    let mut extra = ExtraSeeds::new(seeds.end().saturating_add(1), &[]);
    let mut round = Vec::from_iter(seeds.clone());
    let mut sweep = Sweep::default();
    while !round.is_empty() {
        for seed in round {
            if runs.run_seed(seed)? == TestResult::Caught {
                return Ok(());
            }
        }
        sweep = runs.to_sweep(&path);
        round = if seeds::are_fixed() {
            vec![]
        } else {
            extra.next_round(&sweep, &sweep.selected[0], &loaded.scenario)
        };
    }
    let count = runs.records.len();
    if let Some(checker) = loaded.scenario.expect.checker() {
        return Err(TestFailure::NoViolation {
            checker: checker.to_string(),
            runs: count,
        });
    }
    let plan = loaded.plan(*seeds.start());
    let of_regression = (runs.settings.as_ref())
        .and_then(|settings| regression::why_untested(&plan, settings, &runs.records));
    let gap = match &runs.records[..] {
        // This is how a failure is repeated.
        [only] if seeds::are_fixed() && !only.is_empty_run() => {
            first_gap(only, &loaded.scenario, &plan)
        }
        _ => sweep
            .untested_scenarios()
            .pop()
            .map(|problem| problem.message),
    };
    if let Some(reason) = of_regression.or(gap) {
        return Err(TestFailure::Untested(reason));
    }
    let passed = count - sweep.empty_runs();
    println!("{}: {passed} of {count} runs passed", loaded.scenario.name);
    Ok(())
}

/// The runs of one test.
struct TestRuns<'t> {
    loaded: &'t LoadedScenario,
    call: &'t TestCall,
    /// The settings of the attempts, if the scenario is a regression.
    settings: Option<Regression>,
    /// The results of the runs that have passed.
    records: Vec<RunResult>,
}

impl TestRuns<'_> {
    /// Runs each attempt of `seed`, up to one that fails or catches a canary.
    fn run_seed(&mut self, seed: u64) -> Result<TestResult, TestFailure> {
        let TestRuns { loaded, call, .. } = *self;
        let attempts = self
            .settings
            .as_ref()
            .map_or(1, |settings| settings.attempts);
        let repeat = repeat_command(call, seed);
        let planned = loaded.plan(seed);
        for attempt in 0..attempts {
            let run = |save_in| {
                let request = Request {
                    plan: regression::attempt_plan(&planned, attempt).to_yaml_text(),
                    source: loaded.source.clone(),
                    save_in,
                    repeat: repeat.clone(),
                };
                call.run(request).map_err(|error| TestFailure::Worker {
                    seed,
                    error,
                    repeat: repeat.clone(),
                })
            };
            let dir = reports_dir(call)
                .join(&loaded.scenario.name)
                .join(seed.to_string());
            let mut result = run(Some(dir.into()))?;
            if self.settings.iter().any(|settings| !settings.after_startup) {
                result.record.allow_early_faults();
            }
            let meaning = result.record.test_result();
            let is_rechecked = self.records.is_empty() || meaning != TestResult::Met;
            if is_rechecked && run(None)?.digest != result.digest {
                return Err(TestFailure::Nondeterministic {
                    seed,
                    first_run: result.text,
                    repeat,
                });
            }
            match meaning {
                TestResult::Met => {
                    note_claims(
                        &mut result.record,
                        &loaded.scenario,
                        &planned,
                        &result.outcomes,
                    );
                    self.records.push(result.record);
                }
                TestResult::Caught => return Ok(meaning),
                TestResult::Failed => {
                    return Err(TestFailure::Run {
                        seed,
                        text: result.text,
                        report: result.report,
                        repeat,
                    });
                }
            }
        }
        Ok(TestResult::Met)
    }

    /// Returns the runs so far as a sweep of the scenario at `path`.
    fn to_sweep(&self, path: &Path) -> Sweep {
        let scenario = &self.loaded.scenario;
        let expected = scenario::expectations(scenario, path, self.records.len() as u64);
        let mut sweep = Sweep::of(vec![expected], self.records.iter().cloned());
        let points = scenario
            .measurements()
            .and_then(|measured| measured.crash_points());
        (sweep.context.crash_points).extend(points.map(|points| (scenario.name.clone(), points)));
        sweep
    }
}

/// Repeats the probes that broke the service, up to one that catches a canary. They are the same for
/// every `seed`.
fn run_failed_probes(
    loaded: &LoadedScenario,
    call: &TestCall,
    seed: u64,
    systems: &Systems,
) -> Result<TestResult, TestFailure> {
    for LoadedScenario { scenario, source } in loaded.failed_probes(systems)? {
        let dir = reports_dir(call).join(&scenario.name);
        let repeat = repeat_command(call, seed);
        let request = Request {
            plan: source.clone(),
            source,
            save_in: Some(
                dir.join(scenario.seed.as_deref().unwrap_or_default())
                    .into(),
            ),
            repeat: repeat.clone(),
        };
        let result = call.run(request).map_err(|error| TestFailure::Worker {
            seed,
            error,
            repeat: repeat.clone(),
        })?;
        match result.record.test_result() {
            TestResult::Met => {}
            TestResult::Caught => return Ok(TestResult::Caught),
            TestResult::Failed => {
                return Err(TestFailure::Probe {
                    about: scenario.about.clone(),
                    text: result.text,
                    report: result.report,
                    repeat,
                });
            }
        }
    }
    Ok(TestResult::Met)
}

fn select_seeds(
    scenario: &Scenario,
    loaded: &LoadedScenario,
) -> Result<RangeInclusive<u64>, SeedsError> {
    let needed = loaded
        .scenario
        .measurements()
        .and_then(|it| it.seeds_needed());
    let seeds = match (&loaded.scenario.expect, scenario.seeds) {
        (Expect::Valid, count) => seeds::from_env(count.or(needed).unwrap_or(DEFAULT_SEEDS))?,
        (Expect::Violation { .. }, Some(_)) => return Err(SeedsError::CanaryCount),
        // Fewer seeds could miss the violation, and more would weaken the expectation.
        (Expect::Violation { within_seeds, .. }, None) => {
            let first = *seeds::from_env(1)?.start();
            first..=first.saturating_add(within_seeds.saturating_sub(1))
        }
    };
    // A plan gives the same run for every seed.
    Ok(if loaded.is_plan() {
        *seeds.start()..=*seeds.start()
    } else {
        seeds
    })
}

/// Returns the directory in which this test's failing runs are saved.
fn reports_dir(call: &TestCall) -> PathBuf {
    let program = std::env::current_exe().unwrap_or_default();
    let root = std::env::var_os("SQUALL_REPORTS")
        .map(PathBuf::from)
        .unwrap_or_else(|| {
            // Cargo marks its target directory with this file.
            let target = program
                .ancestors()
                .find(|dir| dir.join("CACHEDIR.TAG").exists());
            target
                .map_or(PathBuf::from("target"), PathBuf::from)
                .join("squall")
        });
    let program = program.file_name().unwrap_or_default();
    let test = call.name().unwrap_or("main").replace([':', '/'], "-");
    std::path::absolute(&root)
        .unwrap_or(root)
        .join(program)
        .join(test)
}

/// Returns the shell command that runs only this test with only this seed.
fn repeat_command(call: &TestCall, seed: u64) -> String {
    let Some(test) = call.name() else {
        let words: Vec<String> = std::env::args()
            .map(|word| CommandLine::quote(&word).to_string())
            .collect();
        return format!("SQUALL_SEED={seed} {}", words.join(" "));
    };
    // Cargo reads the simulator's flags from the directory in which it is started.
    let cd = std::env::var("CARGO_MANIFEST_DIR").map_or(String::new(), |dir| {
        format!("cd {} && ", CommandLine::quote(&dir))
    });
    let runs_ignored =
        std::env::args().any(|word| word == "--ignored" || word == "--include-ignored");
    let ignored = if runs_ignored {
        " --include-ignored"
    } else {
        ""
    };
    format!(
        "{cd}SQUALL_SEED={seed} cargo test -- --exact {}{ignored}",
        CommandLine::quote(test)
    )
}
