//! Tests of the rulings on failed tests, with made-up reruns.
//!
//! Times are in milliseconds. The failed execution lasts from 1000 to 1500, a fault starts at 1100,
//! and the service has recovered at 3000.

use super::{
    reruns::{Outcome, TrialRunner},
    *,
};
use crate::lab::series::RUNS_MAX;
use Rerun::*;
use squall_history::{
    ClientId, CommandOp, ExecutionStatus, FailedTest, OpId, OutageSign, Period, Reply, Schedule,
    SimTime, SlowResponses, conclusion_of,
};
use squall_run::{CutKind, Stop, Trial};

const FAULT: u64 = 1100;
const RECOVERED: u64 = 3000;

fn ms(millis: u64) -> SimTime {
    SimTime(millis * 1_000_000)
}

fn rounded_ms(time: SimTime) -> u64 {
    (time.0 + 500_000) / 1_000_000
}

/// A trial, by the name of its experiment in the manual.
#[derive(Clone, Copy, Debug)]
enum Rerun {
    /// The hidden fault, with a freeze from this time.
    Hidden(u64),
    /// The hidden fault, with a longer freeze.
    HiddenLonger,
    /// The hidden fault, after which the request that got an error is lost.
    HiddenAndLost,
    /// The freeze alone, until this time.
    FreezeAlone(u64),
    /// The freeze alone, during which the rest of a response is lost.
    RestLost,
    /// The early responses, from this time.
    Early(u64),
    NoFault,
    /// A lost request, with a cut of this length.
    LostRequest(u64),
    /// Likewise, a lost reply.
    LostReply(Duration),
    Delay,
    EarlierInterrupted,
    Serial,
}

impl Rerun {
    fn of(trial: &Trial) -> Rerun {
        let count = match trial.stop {
            Some(Stop::AfterExecutions { count, .. }) => Some(count),
            _ => None,
        };
        match (trial.freeze, trial.cuts.first()) {
            _ if trial.is_serial => Serial,
            (Some(freeze), None) => match freeze.until.map(rounded_ms) {
                None => Hidden(rounded_ms(freeze.at)),
                Some(thaw) if !freeze.resets => Early(thaw),
                Some(_) if trial.faults_end > Some(freeze.at) => HiddenLonger,
                Some(thaw) => FreezeAlone(thaw),
            },
            (Some(freeze), Some(_)) if freeze.until.is_none() => HiddenAndLost,
            (Some(_), Some(_)) => RestLost,
            // An unseen restart has its own freeze.
            (None, None) if count == Some(0) => Hidden(FAULT),
            (None, None) => NoFault,
            (None, Some(_)) if count.is_some() => EarlierInterrupted,
            (None, Some(cut)) if matches!(cut.kind, CutKind::Delay(_)) => Delay,
            (None, Some(cut)) if cut.loses_reply => LostReply(cut.until.since(cut.from)),
            (None, Some(cut)) => LostRequest(cut.until.since(cut.from).as_millis() as u64),
        }
    }
}

fn responses(from: u64, until: u64) -> Period {
    Period {
        from: ms(from),
        last: ms(until),
        until: ms(until),
        signs: vec![],
        is_unclassified: false,
        slow: None,
    }
}

fn unclassified(from: u64, until: u64) -> Period {
    Period {
        is_unclassified: true,
        ..responses(from, until)
    }
}

/// Returns a period in which one request meets an outage.
fn outage(reply: Reply, from: u64, until: u64) -> Period {
    let sign = OutageSign {
        reply,
        node: None,
        port: None,
        from: ms(from),
        until: ms(until),
    };
    Period {
        last: ms(from),
        signs: vec![sign],
        ..responses(from, until)
    }
}

fn failed_test(name: &str) -> FailedTest {
    FailedTest {
        name: Some(name.to_string()),
        ended: None,
    }
}

/// Returns the execution whose test `a` has failed after this traffic.
fn failure(periods: &[Period]) -> ExecutionRecord {
    ExecutionRecord {
        op: OpId(2),
        client: ClientId(1),
        command: CommandOp::new("test", Schedule::During),
        start: ms(1000),
        end: ms(1500),
        status: ExecutionStatus::Undecided,
        starts_disturbed: false,
        faults: vec![ms(FAULT)],
        periods: periods.to_vec(),
        declares_outage: false,
        has_hung: false,
        failed: vec![failed_test("a")],
        passed: vec![],
        has_hit_limit: false,
        passed_across_fault: 0,
        // These words must excuse nothing.
        message: "connection refused: timed out".to_string(),
        output: vec!["503 Service Unavailable".to_string()],
    }
}

/// The executions of a rerun.
type Executions = Vec<ExecutionRecord>;

fn fails_after(period: Period) -> Executions {
    vec![failure(&[period])]
}

fn passes_after(period: Period) -> Executions {
    vec![ExecutionRecord {
        status: ExecutionStatus::Passed,
        failed: vec![],
        ..failure(&[period])
    }]
}

fn fails() -> Executions {
    fails_after(responses(1000, 1050))
}

fn passes() -> Executions {
    passes_after(responses(1000, 1050))
}

fn fails_in_cut() -> Executions {
    fails_after(outage(Reply::Lost, FAULT, 1200))
}

fn survives_cut() -> Executions {
    passes_after(outage(Reply::Lost, FAULT, 1200))
}

/// Returns an execution that fails with an error response although the service has recovered.
fn gets_late_error() -> Executions {
    fails_after(outage(Reply::Error, RECOVERED, RECOVERED + 10))
}

/// Returns an execution that ends with the failure of the test `b`, so that `a` may not have run.
fn fails_differently() -> Executions {
    vec![ExecutionRecord {
        failed: vec![failed_test("b")],
        ..failure(&[])
    }]
}

/// Returns a rerun that ends before the execution does.
fn never_ends() -> Executions {
    vec![]
}

fn is_killed() -> Executions {
    vec![ExecutionRecord {
        status: ExecutionStatus::Killed,
        failed: vec![],
        ..failure(&[])
    }]
}

fn run_with(execution: ExecutionRecord) -> Facts {
    Facts {
        executions: vec![execution],
        first_fault: Some(ms(FAULT)),
        service_faults: vec![ms(FAULT)..ms(1200)],
        ..Facts::default()
    }
}

fn ends_in_outage() -> Facts {
    run_with(failure(&[
        responses(1000, 1050),
        outage(Reply::Lost, FAULT, 1200),
    ]))
}

fn continues_after(reply: Reply) -> Facts {
    run_with(failure(&[
        responses(1000, 1050),
        outage(reply, FAULT, 1200),
        responses(1300, 1400),
    ]))
}

fn with_failure_of_b(mut facts: Facts) -> Facts {
    facts.executions[0].failed.push(failed_test("b"));
    facts
}

fn rejects(period: Period) -> Facts {
    run_with(failure(&[period]))
}

fn rejects_slow_responses() -> Facts {
    let slow = SlowResponses {
        from: ms(FAULT),
        last: ms(1200),
        delay: Duration::from_millis(100),
    };
    rejects(Period {
        slow: Some(slow),
        ..responses(1000, 1400)
    })
}

fn declares_outage() -> Facts {
    run_with(ExecutionRecord {
        declares_outage: true,
        ..failure(&[responses(1000, 1400)])
    })
}

fn meets_unseen_restart() -> Facts {
    Facts {
        frozen: vec![ms(FAULT)..ms(1300)],
        ..rejects(responses(1000, 1400))
    }
}

/// Returns a run whose failed execution meets no fault.
fn undisturbed() -> Facts {
    let execution = ExecutionRecord {
        faults: vec![],
        ..failure(&[responses(1000, 1400)])
    };
    Facts {
        executions: vec![execution],
        ..Facts::default()
    }
}

fn follows_fault() -> Facts {
    Facts {
        first_fault: Some(ms(600)),
        ..undisturbed()
    }
}

fn follows_restart() -> Facts {
    Facts {
        data_losses: vec![ms(600)],
        ..follows_fault()
    }
}

fn follows_freeze() -> Facts {
    Facts {
        frozen: vec![ms(600)..ms(800)],
        ..follows_fault()
    }
}

fn follows_interruption(phase: Schedule) -> Facts {
    let earlier = ExecutionRecord {
        op: OpId(1),
        start: ms(500),
        end: ms(700),
        status: ExecutionStatus::Explained,
        faults: vec![ms(600)],
        ..failure(&[responses(500, 550), outage(Reply::Lost, 600, 700)])
    };
    let mut facts = follows_fault();
    facts.executions[0].command.phase = phase;
    facts.executions.insert(0, earlier);
    facts
}

fn overlaps_another() -> Facts {
    let mut facts = undisturbed();
    facts.executions.push(ExecutionRecord {
        op: OpId(3),
        ..passes().remove(0)
    });
    facts
}

/// A run, the results of its reruns, and the ruling that they lead to.
struct Row {
    name: &'static str,
    facts: Facts,
    ruling: Ruling,
    reruns: fn(Rerun) -> Executions,
}

fn row(name: &'static str, facts: Facts, ruling: Ruling, reruns: fn(Rerun) -> Executions) -> Row {
    Row {
        name,
        facts,
        ruling,
        reruns,
    }
}

struct MadeUp {
    reruns: fn(Rerun) -> Executions,
    /// The reruns so far.
    log: Vec<Rerun>,
    /// The index of the rerun that ends with an error, and that error.
    error: Option<(usize, Error)>,
}

impl MadeUp {
    fn new(reruns: fn(Rerun) -> Executions) -> MadeUp {
        MadeUp {
            reruns,
            log: vec![],
            error: None,
        }
    }

    /// Returns the rulings on the executions of a run that can afford all its reruns.
    fn rulings(&mut self, facts: &Facts) -> Vec<Ruling> {
        rulings(&mut TrialReruns::new(self), facts).unwrap()
    }
}

impl TrialRunner for MadeUp {
    fn run(&mut self, trial: &Trial) -> Result<Outcome, Error> {
        let index = self.log.len();
        let rerun = Rerun::of(trial);
        self.log.push(rerun);
        if let Some((_, error)) = self.error.take_if(|(failing, _)| *failing == index) {
            return Err(error);
        }
        let thawed = match rerun {
            Hidden(_) | HiddenAndLost => Some(ms(RECOVERED)),
            _ => trial.freeze.and_then(|freeze| freeze.until),
        };
        Ok(Outcome {
            executions: (self.reruns)(rerun),
            thawed,
            cpu: Duration::ZERO,
        })
    }
}

fn rulings(reruns: &mut TrialReruns<'_>, facts: &Facts) -> Result<Vec<Ruling>, Error> {
    let mut rulings = Vec::new();
    for notice in conclusions(reruns, facts)? {
        let Notice::Incident { incident, .. } = notice else {
            panic!("{notice:?} is not an incident");
        };
        let ruling = conclusion_of(&incident).unwrap().ruling;
        assert_eq!(incident.is_expected, ruling.is_explained());
        rulings.push(ruling);
    }
    Ok(rulings)
}

fn check(rows: Vec<Row>) {
    let mut wrong = Vec::new();
    for row in rows {
        let mut runner = MadeUp::new(row.reruns);
        let found = runner.rulings(&row.facts);
        if found != [row.ruling] {
            wrong.push(format!("{}: {found:?} after {:?}", row.name, runner.log));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[rustfmt::skip]
fn excused_failures() -> Vec<Row> {
    use Ruling::{Leftovers, Outage, Restart};
    vec![
        row("it ends with the outage", ends_in_outage(), Outage, |rerun| match rerun {
            Hidden(_) => passes(),
            _ => fails(),
        }),
        row("it fails with a lost request", continues_after(Reply::Lost), Outage, |rerun| match rerun {
            LostRequest(_) => fails_in_cut(),
            _ => passes(),
        }),
        row("a new execution gets the error instead", ends_in_outage(), Outage, |rerun| match rerun {
            Hidden(_) | HiddenLonger => gets_late_error(),
            HiddenAndLost => {
                let error = outage(Reply::Error, 3100, 3110);
                vec![ExecutionRecord { op: OpId(3), start: ms(3050), ..failure(&[error]) }]
            }
            _ => passes(),
        }),
        row("the service only recovers slowly", ends_in_outage(), Outage, |rerun| match rerun {
            Hidden(_) => fails_after(outage(Reply::Refused, RECOVERED, 3010)),
            _ => passes(),
        }),
        row("it cannot survive a lost connection", ends_in_outage(), Outage, |rerun| match rerun {
            NoFault => passes(),
            _ => fails(),
        }),
        row("it ends without the rest of a response", ends_in_outage(), Outage, needs_rest_of_response),
        row("it rejects an error response", continues_after(Reply::Error), Outage, |rerun| match rerun {
            Hidden(FAULT) => passes(),
            LostRequest(_) | LostReply(_) => survives_cut(),
            _ => fails(),
        }),
        row("its suite gives up on a lost request", with_failure_of_b(continues_after(Reply::Lost)), Outage, |rerun| match rerun {
            Hidden(FAULT) => passes(),
            LostRequest(_) => fails_differently(),
            _ => vec![ExecutionRecord { failed: vec![failed_test("a"), failed_test("b")], ..failure(&[]) }],
        }),
        row("a delay is enough", rejects_slow_responses(), Outage, |rerun| match rerun {
            Delay => fails(),
            _ => passes(),
        }),
        row("only its links were slow", Facts { service_faults: vec![], ..rejects_slow_responses() }, Outage, |_| passes()),
        row("it declares the outage", declares_outage(), Outage, |_| passes()),
        row("an earlier execution left data behind", follows_interruption(Schedule::During), Leftovers, |rerun| match rerun {
            EarlierInterrupted => fails(),
            _ => passes(),
        }),
        row("an earlier freeze is enough", follows_freeze(), Outage, |rerun| match rerun {
            FreezeAlone(_) => fails(),
            _ => passes(),
        }),
        row("a service that is not durable restarted", follows_restart(), Restart, |_| passes()),
    ]
}

fn needs_rest_of_response(rerun: Rerun) -> Executions {
    match rerun {
        FreezeAlone(thaw) => passes_after(unclassified(1000, thaw + 10)),
        _ => fails_after(outage(Reply::Lost, FAULT, RECOVERED)),
    }
}

fn damaged_by_fault(rerun: Rerun) -> Executions {
    match rerun {
        Hidden(_) | HiddenLonger => fails(),
        _ => passes(),
    }
}

#[test]
fn a_failure_is_excused_if_reruns_demonstrate_its_excuse() {
    check(excused_failures());
}

#[test]
#[rustfmt::skip]
fn damage_is_a_violation_although_the_test_also_met_an_outage() {
    use Ruling::Fault;
    check(vec![
        row("its message names an outage", ends_in_outage(), Fault, damaged_by_fault),
        row("it declares an outage only in the run", declares_outage(), Fault, damaged_by_fault),
        row("the restart is unseen", meets_unseen_restart(), Fault, damaged_by_fault),
        row("no other execution gets its error", ends_in_outage(), Fault, |rerun| match rerun {
            Hidden(FAULT) | HiddenLonger | HiddenAndLost => gets_late_error(),
            _ => passes(),
        }),
        row("it survives both losses", continues_after(Reply::Lost), Fault, |rerun| match rerun {
            Hidden(FAULT) => passes(),
            LostRequest(_) | LostReply(_) => survives_cut(),
            _ => fails(),
        }),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_retry_that_takes_effect_twice_is_a_violation() {
    check(vec![
        row("the first cut hits the request", continues_after(Reply::Lost), Ruling::LostReply, |rerun| match rerun {
            Hidden(FAULT) => passes(),
            LostRequest(_) => survives_cut(),
            _ => fails_in_cut(),
        }),
        row("a long cut also refuses the retry", continues_after(Reply::Lost), Ruling::LostReply, |rerun| match rerun {
            Hidden(FAULT) | LostRequest(0) => passes(),
            LostRequest(..40) => survives_cut(),
            _ => fails_after(Period { last: ms(1140), ..outage(Reply::Lost, FAULT, 1200) }),
        }),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_wrong_response_during_a_fault_or_its_recovery_is_a_violation() {
    use Ruling::WrongResponse;
    let of_cache = Facts { data_losses: vec![ms(FAULT)], ..rejects(responses(1000, 1400)) };
    check(vec![
        row("a recovered service avoids it", rejects(responses(1000, 1400)), WrongResponse, |_| passes()),
        row("a service that is not durable restarted", of_cache, WrongResponse, |_| passes()),
        row("a delay is not enough", rejects_slow_responses(), WrongResponse, |_| passes()),
        row("it fails without the delay too", rejects_slow_responses(), WrongResponse, |rerun| match rerun {
            Hidden(_) => passes(),
            _ => fails(),
        }),
        row("the outage fails the test anyway", continues_after(Reply::Lost), WrongResponse, |rerun| match rerun {
            LostRequest(_) => fails_in_cut(),
            Early(_) => fails(),
            _ => passes(),
        }),
        row("only the very first responses are wrong", continues_after(Reply::Lost), WrongResponse, |rerun| match rerun {
            LostRequest(_) => fails_in_cut(),
            Early(..1250) => fails(),
            _ => passes(),
        }),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_failure_that_no_freeze_prevents_needs_an_excuse_in_another_execution() {
    use Ruling::{CannotRepeat, Fault, NoExcuse, Race};
    let serial_passes: fn(Rerun) -> Executions = |rerun| match rerun {
        Serial => passes(),
        _ => fails(),
    };
    check(vec![
        row("it always fails", ends_in_outage(), NoExcuse, |_| fails()),
        row("no fault precedes it", undisturbed(), NoExcuse, |_| passes()),
        row("an interruption is not enough", follows_interruption(Schedule::During), Fault, |_| passes()),
        row("it fails without the interruption too", follows_interruption(Schedule::During), Fault, serial_passes),
        row("it is a final command", follows_interruption(Schedule::After), Fault, |rerun| {
            let mut executions = if let EarlierInterrupted = rerun { fails() } else { passes() };
            executions[0].command.phase = Schedule::After;
            executions
        }),
        row("an earlier freeze is not enough", follows_freeze(), Fault, |_| passes()),
        row("it fails without the freeze too", follows_freeze(), Fault, serial_passes),
        row("it fails without the restart too", follows_restart(), Fault, serial_passes),
        row("two executions overlapped", overlaps_another(), Race, serial_passes),
        row("it cannot run twice", undisturbed(), CannotRepeat, |_| [passes(), fails(), fails()].concat()),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_failure_is_unclear_if_the_reruns_leave_a_doubt() {
    use Ruling::Unclear;
    check(vec![
        row("the response is unclassified", rejects(unclassified(1000, 1400)), Unclear, |_| passes()),
        row("it continues without the rest of a response", continues_after(Reply::Lost), Unclear, needs_rest_of_response),
        row("it never passes after the faults", Facts { healed: Some(ms(900)), ..ends_in_outage() }, Unclear, |_| passes()),
        row("the hidden fault passes under another timing", ends_in_outage(), Unclear, |rerun| match rerun {
            Hidden(_) => fails(),
            _ => passes(),
        }),
        row("the freeze alone fails under another timing", ends_in_outage(), Unclear, |rerun| match rerun {
            FreezeAlone(RECOVERED) => passes(),
            _ => fails(),
        }),
        row("no cut hits the request", continues_after(Reply::Lost), Unclear, |rerun| match rerun {
            Hidden(FAULT) | LostRequest(_) => passes(),
            _ => fails_in_cut(),
        }),
        row("a lost reply fails under only one timing", continues_after(Reply::Lost), Unclear, |rerun| match rerun {
            Hidden(FAULT) => passes(),
            LostReply(length) if length == moments::RESET => fails_in_cut(),
            LostRequest(_) | LostReply(_) => survives_cut(),
            _ => fails(),
        }),
    ]);
}

#[test]
#[rustfmt::skip]
fn the_failure_of_another_test_does_not_demonstrate_an_excuse() {
    check(vec![
        row("with a delay", rejects_slow_responses(), Ruling::WrongResponse, |rerun| match rerun {
            Delay => fails_differently(),
            _ => passes(),
        }),
        row("after an interruption", follows_interruption(Schedule::During), Ruling::Fault, |rerun| match rerun {
            EarlierInterrupted => fails_differently(),
            _ => passes(),
        }),
        row("after an earlier freeze", follows_freeze(), Ruling::Fault, |rerun| match rerun {
            FreezeAlone(_) => fails_differently(),
            _ => passes(),
        }),
        row("without a restart", follows_restart(), Ruling::Fault, |rerun| match rerun {
            NoFault => fails_differently(),
            _ => passes(),
        }),
        row("without the fault", ends_in_outage(), Ruling::NoExcuse, |rerun| match rerun {
            NoFault => fails_differently(),
            _ => fails(),
        }),
        row("with a lost request", continues_after(Reply::Lost), Ruling::Unclear, |rerun| match rerun {
            Hidden(FAULT) => passes(),
            LostRequest(_) => fails_differently(),
            _ => fails(),
        }),
        row("with the hidden fault", ends_in_outage(), Ruling::Unclear, |rerun| match rerun {
            Hidden(_) | HiddenLonger => fails_differently(),
            _ => passes(),
        }),
        row("up to the runner's limit", ends_in_outage(), Ruling::Unclear, |rerun| match rerun {
            Hidden(_) | HiddenLonger => {
                let failed = vec![failed_test("b"), failed_test("c")];
                vec![ExecutionRecord { failed, has_hit_limit: true, ..failure(&[]) }]
            }
            _ => passes(),
        }),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_rerun_in_which_the_execution_never_ends_excuses_nothing() {
    check(vec![
        row("with the hidden fault", ends_in_outage(), Ruling::Unclear, |rerun| match rerun {
            Hidden(_) => never_ends(),
            _ => passes(),
        }),
        row("with the freeze alone", ends_in_outage(), Ruling::Unclear, |rerun| match rerun {
            FreezeAlone(_) => never_ends(),
            NoFault => passes(),
            _ => fails(),
        }),
        row("with a lost request", continues_after(Reply::Lost), Ruling::Unclear, |rerun| match rerun {
            Hidden(FAULT) => passes(),
            LostRequest(_) => never_ends(),
            _ => fails(),
        }),
        row("without a restart", follows_restart(), Ruling::Fault, |rerun| match rerun {
            NoFault => never_ends(),
            _ => passes(),
        }),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_rerun_that_kills_the_execution_excuses_nothing() {
    check(vec![
        row("with the hidden fault", ends_in_outage(), Ruling::Unclear, |rerun| match rerun {
            Hidden(_) => is_killed(),
            _ => passes(),
        }),
        row("with the freeze alone", ends_in_outage(), Ruling::Unclear, |rerun| match rerun {
            FreezeAlone(_) => is_killed(),
            NoFault => passes(),
            _ => fails(),
        }),
        row("with a lost request", continues_after(Reply::Lost), Ruling::Unclear, |rerun| match rerun {
            Hidden(FAULT) => passes(),
            LostRequest(_) => is_killed(),
            _ => fails(),
        }),
    ]);
}

/// Calls `test` with each excused failure, and the index of each rerun that its excuse needs.
fn for_each_needed_rerun(test: fn(&Row, usize)) {
    for row in excused_failures() {
        let mut runner = MadeUp::new(row.reruns);
        runner.rulings(&row.facts);
        assert!(!runner.log.is_empty(), "{}", row.name);
        for index in 0..runner.log.len() {
            test(&row, index);
        }
    }
}

#[test]
fn an_error_in_any_rerun_prevents_the_excuse_and_is_reported() {
    for_each_needed_rerun(|row, index| {
        let mut runner = MadeUp::new(row.reruns);
        runner.error = Some((index, Error::harness("the rerun crashed")));
        let mut reruns = TrialReruns::new(&mut runner);
        let found = rulings(&mut reruns, &row.facts).unwrap();
        assert_eq!(found, [Ruling::Unclear], "{}, rerun {index}", row.name);
        assert!(reruns.series.error.is_some(), "{}, rerun {index}", row.name);
    });
}

#[test]
fn the_cancellation_of_any_rerun_prevents_all_conclusions() {
    for_each_needed_rerun(|row, index| {
        let mut runner = MadeUp::new(row.reruns);
        runner.error = Some((index, Error::Interrupted));
        let found = rulings(&mut TrialReruns::new(&mut runner), &row.facts);
        assert!(
            matches!(found, Err(Error::Interrupted)),
            "{}, rerun {index}: {found:?}",
            row.name
        );
    });
}

#[test]
fn a_budget_that_ends_before_any_rerun_prevents_the_excuse() {
    for_each_needed_rerun(|row, index| {
        let mut runner = MadeUp::new(row.reruns);
        let mut reruns = TrialReruns::new(&mut runner);
        for spent in index..RUNS_MAX {
            let trial = Trial {
                faults_end: Some(ms(10_000 + spent as u64)),
                ..Trial::default()
            };
            let outcome = Outcome {
                executions: vec![],
                thawed: None,
                cpu: Duration::ZERO,
            };
            assert!(
                reruns
                    .series
                    .run(trial, || true, || Ok((outcome, 0.0)))
                    .is_ok()
            );
        }
        let found = rulings(&mut reruns, &row.facts).unwrap();
        assert_eq!(found, [Ruling::Unclear], "{}, rerun {index}", row.name);
    });
}

#[test]
fn an_excuse_for_one_test_does_not_cover_the_others_of_its_execution() {
    fn only_b_fails() -> Executions {
        let passed = vec!["a".to_string()];
        vec![ExecutionRecord {
            passed,
            ..fails_differently().remove(0)
        }]
    }
    let mut rows = Vec::new();
    for names in [["a", "b"], ["b", "a"]] {
        let mut facts = ends_in_outage();
        facts.executions[0].failed = names.map(failed_test).to_vec();
        rows.push(row(
            "a violation",
            facts.clone(),
            Ruling::Fault,
            |rerun| match rerun {
                Hidden(_) | HiddenLonger => only_b_fails(),
                _ => passes(),
            },
        ));
        rows.push(row(
            "a doubt",
            facts,
            Ruling::Unclear,
            |rerun| match rerun {
                Hidden(_) => only_b_fails(),
                _ => passes(),
            },
        ));
    }
    check(rows);
}

#[test]
fn a_command_is_examined_up_to_its_first_violation_and_no_other_is_skipped() {
    let mut facts = ends_in_outage();
    let first = facts.executions[0].clone();
    let mut other = first.clone();
    other.command.name = "other".to_string();
    facts.executions.extend([first, other]);
    assert_eq!(
        MadeUp::new(|_| passes()).rulings(&facts),
        [Ruling::Outage; 3]
    );
    assert_eq!(
        MadeUp::new(damaged_by_fault).rulings(&facts),
        [Ruling::Fault; 2]
    );
}
