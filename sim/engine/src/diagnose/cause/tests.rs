//! Tests of whether a failure has the cause of a known one, with made-up experiments.

use super::{
    bench::{Bench, Notes},
    inquire,
    jobs::{ObserveJob, Observed},
    ledger::Ledger,
};
use crate::{
    Error,
    clock::unix_ms,
    guard::known,
    lab::{executor::Executor, work},
    tests::{Load, invalid, known_text, plan_text, systems, timed_out},
    violation::Target,
};
use squall_history::SimTime;
use squall_report::{Extent, FiredFault, KnownFailures};
use squall_scenario::Plan;
use std::{
    any::Any,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering},
};

/// Returns the output of a `job` of the reducer, if `fails` decides whether `plan` has the violation.
/// All faults take effect.
pub(crate) fn observed(
    job: &dyn Any,
    plan: &Plan,
    fails: impl FnOnce() -> Result<bool, Error>,
) -> Result<Box<dyn Any>, Error> {
    // A cause holds without the runs that describe it.
    if !job.is::<ObserveJob>() {
        return Err(timed_out());
    }
    let fired = plan.planned_faults().iter().map(|fault| FiredFault {
        id: fault.id.clone(),
        at_ns: 0,
        text: String::new(),
        until_ns: None,
        links: vec![],
        paused: vec![],
    });
    Ok(Box::new(Observed {
        violated_at: fails()?.then_some(SimTime(0) + plan.duration),
        fired: fired.collect(),
        ..Observed::default()
    }))
}

const KILL: &str = "{ id: kill, at: 100ms, kill: { target: n1, restart_after: 100ms } }";
const POWER_LOSS: &str =
    "{ id: power, at: 500ms, disk: { lose-unsynced: { target: n1, restart_after: 100ms } } }";
const WIPE: &str = "{ id: wipe, at: 1s, wipe: { target: n1, restart_after: 100ms } }";

fn has(plan: &Plan, kind: &str) -> bool {
    plan.faults
        .iter()
        .any(|scheduled| scheduled.fault.kind() == kind)
}

/// Returns whether a power loss undoes writes to the file `name`.
fn loses(plan: &Plan, name: &str) -> bool {
    has(plan, "disk-lose-unsynced") && plan.what_if().contents.iter().all(|file| file != name)
}

/// A known failure, and a run with the same manifestation.
#[derive(Clone, Copy)]
struct Row {
    name: &'static str,
    /// The keys of the entry's `cause`, besides its manifestation.
    cause: &'static str,
    faults: &'static [&'static str],
    /// Returns whether an edited plan still has the violation.
    fails: fn(&Plan) -> bool,
}

fn row(
    name: &'static str,
    cause: &'static str,
    faults: &'static [&'static str],
    fails: fn(&Plan) -> bool,
) -> Row {
    Row {
        name,
        cause,
        faults,
        fails,
    }
}

impl Row {
    /// Returns whether a run with these `violations` proves to be known. All experiments after the first
    /// `finished` ones end with `error`.
    fn is_known(self, violations: &[&str], finished: usize, error: fn() -> Error) -> bool {
        let started = AtomicUsize::new(0);
        let systems = systems(Load::Clients, move |job, plan| {
            if started.fetch_add(1, Ordering::Relaxed) >= finished {
                return Err(error());
            }
            observed(job, plan, || Ok((self.fails)(plan)))
        });
        let keys = format!(
            "allow_data_loss: true\nfaults: [{}]",
            self.faults.join(", ")
        );
        let plan = systems
            .parse_plan(&plan_text(Load::Clients, &keys))
            .unwrap();
        let entry = format!("cause: {{ manifestation: durable/lost, {} }}", self.cause);
        let entries = known::parse("known", &known_text(&entry)).unwrap();
        let known = KnownFailures::new(entries, unix_ms());
        let cancel = AtomicBool::new(false);
        let executor = Executor::new(&systems, 1, &cancel);
        let mut result = invalid(violations);
        // A sweep only warns about an error, so the result alone decides.
        _ = Ledger::default().recognize(&executor, &known, &plan, &mut result);
        result.is_known(&known)
    }

    fn matches(self) -> bool {
        self.is_known(&["durable/lost"], usize::MAX, timed_out)
    }
}

const LOST_LOG: &str = "place: lost contents of log";
const DAMAGE: &str = "place: damaged file";

#[rustfmt::skip]
fn repeats() -> [Row; 5] {
    [
        row("lost data", LOST_LOG, &[POWER_LOSS], |plan| loses(plan, "log")),
        row("lost data, with a harmless fault", LOST_LOG, &[POWER_LOSS, WIPE], |plan| loses(plan, "log")),
        row("damage", DAMAGE, &[KILL, WIPE], |plan| has(plan, "wipe")),
        row("no place", "place: unknown", &[KILL, WIPE], |plan| has(plan, "kill")),
        row("needs without a place", "needs: restart", &[KILL], |plan| has(plan, "kill")),
    ]
}

#[test]
fn a_failure_with_the_listed_cause_is_known() {
    for row in repeats() {
        assert!(row.matches(), "{}", row.name);
    }
}

#[test]
#[rustfmt::skip]
fn a_failure_with_another_cause_is_not_known() {
    for row in [
        row("another file is lost", LOST_LOG, &[POWER_LOSS], |plan| loses(plan, "index")),
        row("the plan has no power loss", LOST_LOG, &[KILL], |plan| has(plan, "kill")),
        row("the power loss is harmless", LOST_LOG, &[POWER_LOSS], |_| true),
        row("a second bug remains", LOST_LOG, &[POWER_LOSS, WIPE], |plan| loses(plan, "log") || has(plan, "wipe")),
        row("the damage is harmless", DAMAGE, &[KILL, WIPE], |plan| has(plan, "kill")),
        row("it has a place, unlike the entry", "place: unknown", &[KILL, WIPE], |plan| has(plan, "wipe")),
        row("it needs no fault", "needs: restart", &[KILL], |_| true),
        row("it needs a stronger fault", "needs: restart", &[KILL, WIPE], |plan| has(plan, "wipe")),
    ] {
        assert!(!row.matches(), "{}", row.name);
    }
}

#[test]
fn an_experiment_without_a_result_is_not_a_cure() {
    let errors: [fn() -> Error; 2] = [timed_out, || Error::Interrupted];
    for row in repeats() {
        for error in errors {
            assert!(
                !row.is_known(&["durable/lost"], 0, error),
                "{}: {}",
                row.name,
                error()
            );
        }
    }
    // The plan still fails without its harmless fault, but the test of the cure has no result.
    assert!(!repeats()[1].is_known(&["durable/lost"], 1, timed_out));
}

#[test]
fn a_known_cause_does_not_cover_another_violation_of_its_run() {
    for violations in [
        ["durable/lost", "other/wrong"],
        ["other/wrong", "durable/lost"],
    ] {
        let placeless = row("kill", "place: needs restart", &[KILL], |plan| {
            has(plan, "kill")
        });
        assert!(placeless.is_known(&["durable/lost"], usize::MAX, timed_out));
        assert!(
            !placeless.is_known(&violations, usize::MAX, timed_out),
            "{violations:?}"
        );
    }
}

#[test]
fn a_violation_that_needs_the_same_lost_files_is_known_at_once() {
    let violations = ["durable/lost", "other/wrong"];
    assert!(repeats()[0].is_known(&violations, usize::MAX, timed_out));
}

/// Returns whether a crash after a known violation of Raft is known too. That violation needs the kill,
/// and `crashes` decides whether an edited plan still has the crash.
fn is_crash_known(crashes: fn(&Plan) -> bool, is_finished: bool) -> bool {
    let run = || {
        let mut result = invalid(&["raft/vote", "no-panic/panic"]);
        for (at_s, finding) in (1..).zip(&mut result.findings) {
            finding.at_s = Some(f64::from(at_s));
        }
        result
    };
    let systems = systems(Load::Clients, move |_, plan| {
        if !is_finished {
            return Err(timed_out());
        }
        let mut violations = run().findings;
        violations.retain(|finding| match finding.checker.as_str() {
            "raft" => has(plan, "kill"),
            _ => crashes(plan),
        });
        Ok(Box::new(Observed {
            violations,
            ..Observed::default()
        }))
    });
    let keys = format!("allow_data_loss: true\nfaults: [{KILL}, {WIPE}]");
    let plan = systems
        .parse_plan(&plan_text(Load::Clients, &keys))
        .unwrap();
    let entry = known_text("cause: { manifestation: raft/vote, place: rule }");
    let known = KnownFailures::new(known::parse("known", &entry).unwrap(), unix_ms());
    let cancel = AtomicBool::new(false);
    let executor = Executor::new(&systems, 1, &cancel);
    let mut result = run();
    _ = Ledger::default().recognize(&executor, &known, &plan, &mut result);
    result.is_known(&known)
}

#[test]
fn a_known_violation_covers_only_the_later_ones_that_no_rerun_has_without_it() {
    assert!(is_crash_known(|plan| has(plan, "kill"), true));
    assert!(!is_crash_known(|plan| has(plan, "wipe"), true));
    assert!(!is_crash_known(|_| true, true));
    assert!(!is_crash_known(|plan| has(plan, "kill"), false));
}

/// Returns the runs that the cause of a failure takes, if only its own plan has it and a run costs `units`.
fn runs_for_a_rare_failure(units: u64, ration: Option<u64>) -> u32 {
    let kills = (1..7).map(|number| {
        format!("{{ id: k{number}, at: {number}00ms, kill: {{ target: n1, restart_after: 9ms }} }}")
    });
    let faults = Vec::from_iter(kills).join(", ");
    let text = plan_text(
        Load::Clients,
        &format!("allow_data_loss: true\nfaults: [{faults}, {WIPE}]"),
    );
    let own = std::sync::OnceLock::new();
    let systems = systems(Load::Clients, move |job, plan| {
        work::charge_run(units);
        observed(job, plan, || {
            let is_unchanged = job.downcast_ref::<ObserveJob>().unwrap().change.is_empty();
            Ok(is_unchanged && *own.get_or_init(|| plan.to_yaml_text()) == plan.to_yaml_text())
        })
    });
    let plan = systems.parse_plan(&text).unwrap();
    let cancel = AtomicBool::new(false);
    let executor = Executor::new(&systems, 1, &cancel);
    let target = Target::of_finding(&invalid(&["durable/lost"]).findings[0]);
    let mut notes = Notes::default();
    let mut bench = Bench::new(&executor, &target, &|_| true, &mut notes);
    let cause = inquire(&mut bench, &plan, ration, |_| true).unwrap().cause;
    assert!(cause.extent == Extent::Complete && !bench.is_paused);
    assert_eq!(cause.faults.len() + cause.untested.len(), 7);
    // No experiment has shown that a kill is needed, whether or not each was tested.
    assert!((cause.faults.iter()).any(|fault| fault.need == "kill" && !fault.is_certain));
    cause.runs
}

#[test]
fn a_class_that_the_details_remove_is_not_needed() {
    let load = "{ id: load, at: 0s, load: { spike: { times: 2, for: 1s } } }";
    let pause = "{ id: pause, at: 50ms, pause: { target: n1, for: 10ms } }";
    let text = plan_text(Load::Clients, &format!("faults: [{load}, {pause}, {KILL}]"));
    // Without the load, the failure comes before the kill.
    let systems = systems(Load::Clients, |job, plan| {
        work::charge_run(20_000);
        let has_load = has(plan, "load-spike");
        let fails = has(plan, "pause") && (has(plan, "kill") || !has_load);
        let mut output = observed(job, plan, || Ok(fails))?;
        let run = output.downcast_mut::<Observed>().unwrap();
        run.fired.retain(|fault| has_load || fault.id != "kill");
        Ok(output)
    });
    let plan = systems.parse_plan(&text).unwrap();
    let cancel = AtomicBool::new(false);
    let executor = Executor::new(&systems, 1, &cancel);
    let target = Target::of_finding(&invalid(&["durable/lost"]).findings[0]);
    let mut notes = Notes::default();
    let mut bench = Bench::new(&executor, &target, &|_| true, &mut notes);
    let cause = inquire(&mut bench, &plan, None, |_| true).unwrap().cause;
    assert_eq!(Vec::from_iter(cause.signature.needs), ["outage"]);
    assert_eq!(cause.harmless, ["load", "kill"]);
}

#[test]
fn costly_runs_are_not_spent_on_timings_that_decide_nothing() {
    let cheap = runs_for_a_rare_failure(1_000, None);
    let costly = runs_for_a_rare_failure(20_000, None);
    let rationed = runs_for_a_rare_failure(20_000, Some(40_000));
    assert!(
        costly < cheap && rationed < costly,
        "{cheap} {costly} {rationed}"
    );
}
