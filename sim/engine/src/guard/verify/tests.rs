//! Tests of the conclusions of `verify`, with made-up runs.

use super::*;
use crate::{
    diagnose::cause::tests::observed,
    guard::regression::survey::{Survey, SurveyJob},
    lab::experiment::{OwnRun, ResultJob, timing_seed},
    tests::{Load, invalid, known_text, plan_text, systems, timed_out, valid},
};
use Attempt::{Nearby, Timing};
use squall_judge::EMPTY_RUN;
use std::{
    any::Any,
    fs,
    sync::{Arc, LazyLock, atomic::Ordering},
};

const BUG: &str = "durable/lost";

const CRASH: &str = "faults: [{ id: crash, at: 1s, kill: { target: n1, restart_after: 100ms } }]";

/// A pair whose first request is held at its second call.
const PAIR: &str = "system_file: shop\nresend: { to: 'n1:80', interrupt: hold-call, call: 2, \
    request: { send: POST /a }, with: { send: POST /a } }";

/// That pair, after `shrink` has removed other requests.
const REDUCED_PAIR: &str = "system_file: shop\nresend: { to: 'n1:80', interrupt: hold-call, \
    request: { send: POST /a }, with: { send: POST /a }, reduced: true }";

/// A bug that two passing timings rule out.
const FREQUENT: &str = "violation: durable/lost, failed: 20, timings: 20";

/// The number of timings that each verification runs.
const TIMINGS: u64 = 3;

/// The position of a run in a verification.
#[derive(Clone, Copy)]
enum Attempt {
    Timing(u64),
    /// A variation, or a run with more work.
    Nearby(u64),
}

impl Attempt {
    fn of(plan: &Plan) -> Attempt {
        static BY_SEED: LazyLock<BTreeMap<u64, Attempt>> = LazyLock::new(|| {
            let mut all = BTreeMap::from([(1, Timing(0))]);
            for number in 0..4 * nearby::ROUND {
                all.insert(timing_seed(number), Timing(number));
                all.insert(timing_seed(nearby::FIRST + number), Nearby(number));
            }
            all
        });
        BY_SEED[&plan.world_seed()]
    }
}

type Runs = fn(Attempt, &Plan) -> Result<RunResult, Error>;

fn passes() -> Result<RunResult, Error> {
    Ok(valid())
}

fn fails(violation: &str) -> Result<RunResult, Error> {
    Ok(invalid(&[violation]))
}

fn undecided(checker: &str) -> Result<RunResult, Error> {
    let mut result = valid();
    result
        .checkers
        .insert(checker.to_string(), RunStatus::Unknown);
    result.mark_undecided(checker, format!("{checker} has no verdict"));
    Ok(result)
}

fn empty() -> Result<RunResult, Error> {
    undecided(EMPTY_RUN)
}

/// Returns an empty run with a sign of a race.
fn doubtful() -> Result<RunResult, Error> {
    let mut result = empty()?;
    result.notes.insert(
        "doubt".to_string(),
        "it may have refunded twice".to_string(),
    );
    Ok(result)
}

/// Returns a passing run in which the fault had no effect.
fn spared() -> Result<RunResult, Error> {
    let mut result = valid();
    result.named.clear();
    Ok(result)
}

/// Returns the call at which a pair is interrupted.
fn call(plan: &Plan) -> u64 {
    plan.resend().unwrap().call.0
}

/// A regression, and the results of its runs now.
#[derive(Clone, Copy)]
struct Setup {
    /// The load that the system supports.
    load: Load,
    /// The load of the plan.
    workload: Load,
    /// The plan's faults or requests.
    plan: &'static str,
    /// The keys of its `regression` section.
    regression: &'static str,
    /// The fingerprint of a known failure.
    known: Option<&'static str>,
    budget: Duration,
    runs: Runs,
    /// Returns whether a plan has the bug in an experiment on its cause.
    experiments: fn(&Plan) -> Result<bool, Error>,
}

fn with(runs: Runs) -> Setup {
    Setup {
        load: Load::Clients,
        workload: Load::Clients,
        plan: CRASH,
        regression: FREQUENT,
        known: None,
        budget: Duration::MAX,
        runs,
        experiments: |_| Err(timed_out()),
    }
}

impl Setup {
    fn regression(self, regression: &'static str) -> Setup {
        Setup { regression, ..self }
    }

    fn known(self, fingerprint: &'static str) -> Setup {
        Setup {
            known: Some(fingerprint),
            ..self
        }
    }

    fn pair(self) -> Setup {
        Setup {
            load: Load::Command,
            workload: Load::Command,
            plan: PAIR,
            ..self
        }
    }

    fn output(self, job: &dyn Any, plan: &Plan) -> Result<Box<dyn Any>, Error> {
        if job.is::<ResultJob>() {
            let result = (self.runs)(Attempt::of(plan), plan)?;
            // Reading a record derives its claims from its verdicts.
            let result = RunResult::from_line(result.to_line().as_bytes()).unwrap();
            return Ok(Box::new(OwnRun::made_up(result)));
        }
        if job.is::<SurveyJob>() {
            return Ok(Box::new(Survey::default()));
        }
        observed(job, plan, || (self.experiments)(plan))
    }

    fn verify(self) -> Result<Verification, Error> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("bug.yaml");
        let keys = format!(
            "{}\nregression: {{ attempts: 2, {} }}",
            self.plan, self.regression
        );
        fs::write(&path, plan_text(self.workload, &keys)).unwrap();
        let mut options = VerifyOptions {
            timings: Some(TIMINGS),
            budget: self.budget,
            jobs: 1,
            reports: dir.path().join("reports"),
            ..VerifyOptions::default()
        };
        options.known.disabled = self.known.is_none();
        if let Some(fingerprint) = self.known {
            let list = dir.path().join("known.yaml");
            fs::write(&list, known_text(&format!("fingerprint: {fingerprint}"))).unwrap();
            options.known.files.push(list);
        }
        let cancel = Arc::new(AtomicBool::new(false));
        let signal = cancel.clone();
        let systems = systems(self.load, move |job, plan| {
            let output = self.output(job, plan);
            signal.fetch_or(matches!(output, Err(Error::Interrupted)), Ordering::Relaxed);
            output
        });
        verify(&path, &options, &systems, &cancel, &|_| {})
    }
}

/// Checks that the summary of each named setup starts with `verdict`, and has the row's text.
fn check(verdict: &str, rows: &[(&str, &str, Setup)]) {
    let mut wrong = Vec::new();
    for (name, text, setup) in rows {
        let verification = setup
            .verify()
            .unwrap_or_else(|error| panic!("{name}: {error}"));
        let summary = verification.to_string();
        let is_fixed = verdict == "FIXED";
        if !summary.starts_with(verdict)
            || !summary.contains(text)
            || (verification.exit() == Exit::Ok) != is_fixed
            || (verification.result.verdict == RunStatus::Valid) != is_fixed
        {
            wrong.push(format!("{name}: {summary}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
#[rustfmt::skip]
fn a_bug_is_fixed_if_its_situation_is_survived_and_no_variation_has_it() {
    check("FIXED", &[
        ("all runs pass", "none of 24 variations", with(|_, _| passes())),
        ("another failure is known", "known failures in 3 timings", with(|_, _| fails("other/wrong")).known("other/wrong")),
        ("more work restores the situation", "survived in 2 runs", with(|attempt, _| match attempt {
            Timing(_) => spared(),
            Nearby(_) => passes(),
        })),
        ("a variation of the same kind replaces an undecided one", "none of 24", with(|attempt, _| match attempt {
            Nearby(5) => Err(timed_out()),
            _ => passes(),
        })),
        ("a pair makes only two calls", "none of 28", with(|_, plan| match call(plan) {
            ..=2 => passes(),
            _ => empty(),
        }).pair()),
    ]);
}

#[test]
fn a_pair_without_its_other_requests_shows_a_bug_but_no_fix() {
    let reduced = |runs| Setup {
        plan: REDUCED_PAIR,
        ..with(runs).pair()
    };
    let passing = reduced(|_, plan| match call(plan) {
        ..=2 => passes(),
        _ => empty(),
    });
    check("UNKNOWN", &[("it passes", "a wrong fix", passing)]);
    let failing = reduced(|_, _| fails(BUG));
    check("NOT FIXED", &[("it fails", "3 of 3 now", failing)]);
}

#[test]
#[rustfmt::skip]
fn a_bug_in_any_timing_or_variation_is_not_fixed() {
    check("NOT FIXED", &[
        ("the last timing has it", "1 of 3 now", with(|attempt, _| match attempt {
            Timing(2) => fails(BUG),
            _ => passes(),
        })),
        ("it is a known failure", "3 of 3 now", with(|_, _| fails(BUG)).known(BUG)),
        ("it follows a known failure", "3 of 3 now", with(|_, _| Ok(invalid(&["other/wrong", BUG]))).known("other/wrong")),
        ("other timings fail differently", "1 of 3 now", with(|attempt, _| match attempt {
            Timing(1) => fails(BUG),
            _ => fails("other/wrong"),
        })),
        ("the violation is not recorded", "other/wrong", with(|_, _| fails("other/wrong")).regression("failed: 20, timings: 20")),
        ("it has moved to the last variation", "the bug has moved", with(|attempt, _| match attempt {
            Nearby(23) => fails(BUG),
            _ => passes(),
        })),
        ("it needs more work", "4 times the work", with(|_, plan| match plan.duration.as_secs() {
            ..8 => spared(),
            _ => fails(BUG),
        })),
        ("it is in the retry of an undecided variation", "the bug has moved", with(|attempt, _| match attempt {
            Nearby(5) => undecided("durable"),
            Nearby(29) => fails(BUG),
            _ => passes(),
        })),
        ("it has moved to a much later call", "at call 9", with(|_, plan| match call(plan) {
            9 => fails(BUG),
            _ => passes(),
        }).pair()),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_bug_that_has_moved_closer_to_its_trigger_is_not_fixed() {
    let plan = "faults: [{ id: crash, when: { event: write-acknowledged, after: 30ms }, \
        kill: { target: n1, restart_after: 100ms } }]";
    let setup = with(|_, plan| match plan.faults[0].when {
        squall_scenario::When::On(trigger) if trigger.after.min.is_zero() => fails(BUG),
        _ => passes(),
    });
    check("NOT FIXED", &[("its window is closer", "an earlier fault", Setup { plan, ..setup })]);
}

#[test]
#[rustfmt::skip]
fn only_another_violation_or_a_proven_other_place_fails_differently() {
    let placed = |experiments| Setup {
        experiments,
        ..with(|_, _| fails(BUG)).regression("violation: durable/lost, place: [damaged file]")
    };
    check("FAILS DIFFERENTLY", &[
        ("another violation", "other/wrong in 1 timing", with(|attempt, _| match attempt {
            Timing(1) => fails("other/wrong"),
            _ => passes(),
        })),
        ("another place", "old cause   damaged file", placed(|_| Ok(true))),
    ]);
    check("NOT FIXED", &[
        ("the experiments have no result", "", placed(|_| Err(timed_out()))),
        ("the failure does not recur", "", placed(|_| Ok(false))),
        ("the new cause is incomplete", "", placed(|plan| if plan.faults.is_empty() {
Err(timed_out())
} else {
Ok(true)
})),
    ]);
}

#[test]
#[rustfmt::skip]
fn the_checks_that_a_plan_leaves_out_must_pass() {
    const REDUCED: &str = "violation: durable/lost, failed: 20, timings: 20, workloads: [commands: { clients: 1, seed: 1 }]";
    fn if_restored(plan: &Plan, result: Result<RunResult, Error>) -> Result<RunResult, Error> {
        if plan.workloads[0].kind() == "commands" { result } else { passes() }
    }
    let reduced = |runs| Setup {
        load: Load::Command,
        plan: "system_file: shop\nfaults: [{ id: crash, at: 1s, kill: { target: n1, restart_after: 100ms } }]",
        workload: Load::Clients,
        ..with(runs).regression(REDUCED)
    };
    check("FAILS DIFFERENTLY", &[
        ("a removed workload fails", "its original workloads", reduced(|_, plan| if_restored(plan, fails("other/wrong")))),
        ("a pair's tests fail", "only its tests", with(|_, plan| match call(plan) {
            _ if plan.resend().unwrap().request.is_none() => fails("no-panic/failed-command"),
            ..=2 => passes(),
            _ => empty(),
        }).pair()),
    ]);
    check("NOT FIXED", &[("it has the bug", "its original workloads", reduced(|_, plan| if_restored(plan, fails(BUG))))]);
    check("UNKNOWN", &[("it has no verdict", "its original workloads", reduced(|_, plan| if_restored(plan, Err(timed_out()))))]);
    check("FIXED", &[("its failure is known", "", reduced(|_, plan| if_restored(plan, fails("other/wrong"))).known("other/wrong"))]);
}

#[test]
#[rustfmt::skip]
fn timings_that_could_not_show_the_bug_do_not_prove_a_fix() {
    check("UNKNOWN", &[
        ("one has no verdict", "ran out of time", with(|attempt, _| match attempt {
            Timing(2) => Err(timed_out()),
            _ => passes(),
        })),
        ("one is undecided", "durable has no verdict", with(|attempt, _| match attempt {
            Timing(2) => undecided("durable"),
            _ => passes(),
        })),
        ("one has a sign of a race", "refunded twice", with(|attempt, _| match attempt {
            Timing(2) => doubtful(),
            _ => passes(),
        })),
        ("all are empty", "empty-run has no verdict", with(|_, _| empty())),
        ("the fault has no effect", "`crash` had no effect", with(|_, _| spared())),
        ("the situation is too rare", "arose in only 1 of", with(|attempt, _| match attempt {
            Timing(0) => passes(),
            _ => spared(),
        })),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_known_failure_that_may_hide_the_bug_does_not_prove_a_fix() {
    let hidden = "a known failure may hide the bug";
    check("UNKNOWN", &[
        ("the service crashes first", hidden, with(|_, _| fails("no-panic/panic")).known("no-panic/panic")),
        ("the service stops first", hidden, with(|_, _| fails("liveness/stuck")).known("liveness/stuck")),
        ("the checker stops at it", hidden, with(|_, _| {
            let mut result = invalid(&["durable/stale"]);
            result.mark_unexamined("durable");
            Ok(result)
        }).known("durable/stale")),
        ("only one run is free of it", "arose in only 1 of", with(|attempt, _| match attempt {
            Timing(0) => passes(),
            _ => fails("no-panic/panic"),
        }).known("no-panic/panic")),
    ]);
}

#[test]
#[rustfmt::skip]
fn passing_runs_do_not_prove_a_fix_if_the_regression_is_weak_or_outdated() {
    let passing = |regression| with(|_, _| passes()).regression(regression);
    check("UNKNOWN", &[
        ("the bug is rare", "would detect the bug with only", passing("violation: durable/lost, failed: 1, timings: 20")),
        ("its rate is not known", "no other timing is known to have failed", passing("violation: durable/lost")),
        ("its check is gone", "no longer has the check", passing("violation: no-panic/failed-check, failed: 20, timings: 20")),
        ("its command is gone", "no longer runs the command `test`",
            passing("violation: no-panic/failed-command, cause: test, failed: 20, timings: 20")),
        ("its call is gone", "no longer gets as far as `rename`",
            passing("violation: durable/lost, failed: 20, timings: 20, calls: [{ call: rename, path: log }]")),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_variation_without_a_verdict_is_not_one_without_the_bug() {
    check("UNKNOWN", &[
        ("one kind never finishes", "the bug may have moved", with(|attempt, _| match attempt {
            Nearby(index) if index % nearby::ROUND == 5 => Err(timed_out()),
            _ => passes(),
        })),
        ("one kind is undecided", "durable has no verdict", with(|attempt, _| match attempt {
            Nearby(index) if index % nearby::ROUND == 5 => undecided("durable"),
            _ => passes(),
        })),
        ("a rerun of one kind is aborted", "aborted has no verdict", with(|attempt, _| match attempt {
            Nearby(index) if index % nearby::ROUND == 5 => undecided("aborted"),
            _ => passes(),
        })),
        ("a pair has a sign of a race at another call", "at call 3", with(|_, plan| match call(plan) {
            ..=2 => passes(),
            3 => doubtful(),
            _ => empty(),
        }).pair()),
        ("one is undecided, and the others are empty", "no variation of the plan tested anything", with(|attempt, _| match attempt {
            Timing(_) => passes(),
            Nearby(5) => undecided("durable"),
            Nearby(_) => empty(),
        })),
        ("all are empty", "no variation of the plan tested anything", with(|attempt, _| match attempt {
            Timing(_) => passes(),
            Nearby(_) => empty(),
        })),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_verification_that_ends_early_does_not_prove_a_fix() {
    check("UNKNOWN", &[
        ("it has no budget", "no run finished", Setup { budget: Duration::ZERO, ..with(|_, _| passes()) }),
        ("it is cancelled in the timings", "would detect the bug with only", with(|attempt, _| match attempt {
            Timing(0) => passes(),
            _ => Err(Error::Interrupted),
        })),
        ("it is cancelled in the variations", "only 23 of 24 variations", with(|attempt, _| match attempt {
            Nearby(23) => Err(Error::Interrupted),
            _ => passes(),
        })),
        ("it is cancelled before the last calls of a pair", "not interrupted at all of their calls", with(|_, plan| match call(plan) {
            ..=6 => passes(),
            _ => Err(Error::Interrupted),
        }).pair()),
    ]);
    let broken = with(|attempt, _| match attempt {
        Nearby(23) => Err(Error::harness("the worker is gone")),
        _ => passes(),
    });
    assert!(broken.verify().unwrap_err().to_string().contains("the worker is gone"));
}
