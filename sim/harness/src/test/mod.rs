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
};
use squall_report::{CommandLine, Sweep, TestResult};
use squall_scenario::Expect;
use std::{ops::RangeInclusive, path::PathBuf};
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
    #[error(
        "`sometimes` lists `{event}`, which occurred in none of {runs} runs. Add a fault or \
         workload that causes this event, or remove the event from `sometimes`"
    )]
    MissingEvent { event: String, runs: usize },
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
    /// command that repeats it. Also panics if an expected violation is not found or, with 20 seeds
    /// or more, if a `sometimes` event never occurs.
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
    let settings = regression::settings(&loaded, &path);
    let attempts = settings.as_ref().map_or(1, |settings| settings.attempts);
    let mut records = Vec::new();
    for (seed, attempt) in seeds.flat_map(|seed| (0..attempts).map(move |n| (seed, n))) {
        let repeat = repeat_command(call, seed);
        let run = |save_in| {
            let plan = regression::attempt_plan(&loaded.plan(seed), attempt).to_yaml_text();
            let request = Request {
                plan,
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
        if settings.iter().any(|settings| !settings.after_startup) {
            result.record.allow_early_faults();
        }
        let meaning = result.record.test_result();
        if (records.is_empty() || meaning != TestResult::Met) && run(None)?.digest != result.digest
        {
            return Err(TestFailure::Nondeterministic {
                seed,
                first_run: result.text,
                repeat,
            });
        }
        match meaning {
            TestResult::Met => records.push(result.record),
            TestResult::Caught => return Ok(()),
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

    let runs = records.len();
    if let Some(checker) = loaded.scenario.expect.checker() {
        return Err(TestFailure::NoViolation {
            checker: checker.to_string(),
            runs,
        });
    }
    if let Some(settings) = &settings
        && let Some(reason) = regression::why_untested(&loaded.plan(0), settings, &records)
    {
        return Err(TestFailure::Untested(reason));
    }
    let expected = scenario::expectations(&loaded.scenario, &path, runs as u64);
    let mut sweep = Sweep::of(vec![expected], []);
    for mut result in records {
        squall_engine::sweep::note_claims(&mut result, &loaded.scenario);
        sweep.add_result(result);
    }
    let points = loaded
        .scenario
        .measurements()
        .and_then(|it| it.crash_points());
    sweep
        .context
        .crash_points
        .extend(points.map(|it| (loaded.scenario.name.clone(), it)));
    if let Some(problem) = sweep.untested_scenarios().pop() {
        return Err(TestFailure::Untested(problem.message));
    }
    if let Some((_, event)) = sweep.missing_events().first() {
        return Err(TestFailure::MissingEvent {
            event: event.to_string(),
            runs,
        });
    }
    let passed = runs - sweep.empty_runs();
    println!("{}: {passed} of {runs} runs passed", loaded.scenario.name);
    Ok(())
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
