//! The JSON and JUnit forms of the results of `shrink`, `explain`, `keep` and `verify`.

use crate::{
    Error,
    diagnose::{
        explain::{Explanation, FaultRole, Finding, PlanOrigin, Search, Threshold},
        shrink::ShrinkReport,
    },
    guard::{
        keep::{KeepReport, KeptPlan},
        verify::{Conclusion, Verification},
    },
    lab::experiment::{SystemName, Tally},
};
use serde_json::{Value, json};
use squall_history::SimTime;
use squall_report::{Format, SelectedScenario, Sweep};
use squall_run::Exemption;
use squall_scenario::{Reproduction, shrink::PlanSize};

/// The version of the JSON objects. New keys do not change it.
const FORMAT: u64 = 1;

/// The runs that a command has made.
struct Effort {
    runs: usize,
    cpu_s: f64,
    interrupted: bool,
}

/// Formats `fields`, an object, with the keys that all four commands have.
fn object(command: &str, system: &SystemName, effort: Effort, mut fields: Value) -> String {
    fields["format"] = FORMAT.into();
    fields["command"] = command.into();
    fields["system"] = system.as_str().into();
    fields["runs"] = effort.runs.into();
    fields["cpu_s"] = crate::lab::budget::round_cpu_s(effort.cpu_s).into();
    fields["interrupted"] = effort.interrupted.into();
    fields.to_string()
}

/// Returns `null` if there was no run.
fn rate(tally: Tally) -> Value {
    let rate = |Reproduction { failed, timings }| json!({ "failed": failed, "timings": timings });
    tally.rate().map(rate).into()
}

fn seconds(time: SimTime) -> f64 {
    time.0 as f64 / 1e9
}

fn interval(from: SimTime, to: SimTime, is_narrow: bool) -> Value {
    let result = if is_narrow { "between" } else { "unfinished" };
    json!({ "result": result, "from_s": seconds(from), "to_s": seconds(to) })
}

fn threshold(threshold: Threshold) -> Value {
    match threshold {
        Threshold::Never => json!({ "result": "never" }),
        Threshold::Always => json!({ "result": "always" }),
        Threshold::Between(from, to) => interval(from, to, true),
        Threshold::Unfinished(from, to) => interval(from, to, false),
    }
}

/// Returns the output of `shrink --json`.
pub fn shrink_json(report: &ShrinkReport) -> String {
    let size = |size: PlanSize| {
        json!({
            "faults": size.faults,
            "operations": size.ops,
            "clients": size.clients,
            "nodes": size.nodes,
            "duration_s": size.duration.as_secs_f64(),
        })
    };
    let effort = Effort {
        runs: report.runs as usize,
        cpu_s: report.cpu_s,
        interrupted: report.reproductions.is_none(),
    };
    let fields = json!({
        "violation": report.violation.to_string(),
        "original": size(report.original_size),
        "shrunk": size(PlanSize::of(&report.plan)),
        "path": report.path.to_string_lossy(),
        "rate": rate(report.tally()),
        "stopped_early": report.stopped_early,
    });
    object("shrink", &report.system, effort, fields)
}

/// Returns the output of `explain --json`. The result of an experiment that was not made is `null`.
pub fn explain_json(explanation: &Explanation) -> String {
    let mut fields = json!({
        "plan": explanation.plan_name,
        "origin": match explanation.origin {
            PlanOrigin::File => "file",
            PlanOrigin::Original => "original",
            PlanOrigin::Shrunk | PlanOrigin::ShrunkInArchive => "shrunk",
        },
        "cause": explanation.cause,
        "response": null, "targets": null, "inevitable": null, "damage": null, "timing_matters": null,
        "guilty": null,
        "trace": explanation.trace.map(|(from, to)| format!("{from}..{to}")),
        "reused": explanation.reused,
        "uncounted": explanation.uncounted,
        "budget_spent": explanation.budget_spent,
    });
    let hosts = |targets: &Vec<Exemption>| {
        Vec::from_iter(targets.iter().map(|target| match target {
            Exemption::Link(a, b) => json!({ "link": [a.to_string(), b.to_string()] }),
            Exemption::Party(host) => json!({ "host": host.to_string() }),
        }))
    };
    let mut steps = Vec::new();
    let mut search = "";
    for finding in &explanation.findings {
        match finding {
            Finding::Plan { .. } | Finding::Cause(_) | Finding::Logs(_) => {}
            Finding::Violation {
                violation,
                at,
                summary,
            } => {
                fields["violation"] = violation.to_string().into();
                fields["at_s"] = seconds(*at).into();
                fields["summary"] = json!(summary);
            }
            Finding::Guilty(step) => {
                let node = step.node.to_string();
                fields["guilty"] =
                    json!({ "node": node, "at_s": seconds(step.at), "lines": step.lines });
            }
            Finding::Response {
                client,
                request,
                response,
            } => {
                fields["response"] = json!({
                    "client": client.to_string(),
                    "request": request,
                    "response": response,
                    "local": false,
                });
            }
            Finding::Messages(table) => fields["response"]["messages"] = json!(table),
            Finding::LocalResponse => fields["response"]["local"] = true.into(),
            Finding::Reproducibility(tally) => fields["rate"] = rate(*tally),
            Finding::Faults(results) => {
                fields["faults"] = Value::from_iter(results.iter().map(|result| {
                    json!({
                        "name": result.name,
                        "role": role_name(result.role()),
                        "without": rate(result.without),
                        "alone": rate(result.alone),
                    })
                }));
            }
            Finding::Targets { affected, needed } => {
                let needed = needed.as_ref().map(hosts);
                fields["targets"] = json!({ "affected": hosts(affected), "needed": needed });
            }
            Finding::Search(Search::EndEarly) => search = "end-early",
            Finding::Search(Search::StopClients) => search = "stop-clients",
            Finding::Search(Search::Rerandomize) => search = "rerandomize",
            Finding::Step { at, tally, .. } => {
                steps.push(json!({ "search": search, "at_s": seconds(*at), "rate": rate(*tally) }));
            }
            Finding::Inevitable(found) => fields["inevitable"] = threshold(*found),
            Finding::TimingMatters(found) => fields["timing_matters"] = threshold(*found),
            Finding::Damage {
                from,
                to,
                is_narrow,
            } => {
                fields["damage"] = interval(*from, *to, *is_narrow);
            }
        }
    }
    fields["steps"] = steps.into();
    let effort = Effort {
        runs: explanation.runs,
        cpu_s: explanation.cpu_s,
        interrupted: explanation.cancelled,
    };
    object("explain", &explanation.system, effort, fields)
}

fn role_name(role: FaultRole) -> &'static str {
    match role {
        FaultRole::NeededAndSufficient => "needed-and-sufficient",
        FaultRole::Needed => "needed",
        FaultRole::Sufficient => "sufficient",
        FaultRole::Contributes => "contributes",
        FaultRole::NotNeeded => "not-needed",
        FaultRole::Untested => "untested",
    }
}

/// Returns the output of `keep --json`.
pub fn keep_json(report: &KeepReport) -> String {
    let fields = json!({
        "path": report.path.to_string_lossy(),
        "violation": report.regression.violation,
        "cause": report.regression.cause,
        "origin": match report.origin {
            KeptPlan::Given => "given",
            KeptPlan::Original => "original",
            KeptPlan::Variation | KeptPlan::Reduced => "variation",
        },
        "rate": rate(Tally::of_rate(report.regression.rate)),
        "given_rate": rate(Tally::of_rate(Some(report.given_rate))),
        "other_failures": report.other_failures,
        "attempts": report.regression.attempts,
        "attempt_cpu_s": crate::lab::budget::round_cpu_s(report.attempt_cpu_s),
        "detection": report.detection(),
        "warning": report.warning(),
        "reused": report.reused,
    });
    let effort = Effort {
        runs: report.runs,
        cpu_s: report.cpu_s,
        interrupted: report.cancelled,
    };
    object("keep", &report.system, effort, fields)
}

/// Returns the output of `verify --json`.
pub fn verify_json(verification: &Verification) -> String {
    let (conclusion, reason) = match &verification.conclusion {
        Conclusion::Fixed => ("fixed", None),
        Conclusion::NotFixed => ("not-fixed", None),
        Conclusion::FailsDifferently => ("fails-differently", None),
        Conclusion::Unknown(reason) => ("unknown", Some(reason)),
    };
    let example = verification.example.as_ref();
    let fields = json!({
        "name": verification.name,
        "conclusion": conclusion,
        "reason": reason,
        "violation": verification.before.violation,
        "other_cause": verification.other_cause,
        "before": rate(Tally::of_rate(verification.before.rate)),
        "now": rate(Tally::of_rate(Some(verification.rate))),
        "failures": verification.failures,
        "known": verification.known,
        "survived": verification.survived,
        "variations": verification.variations,
        "saved": example.map(|saved| saved.dir().to_string_lossy()),
    });
    let effort = Effort {
        runs: verification.runs,
        cpu_s: verification.cpu_s,
        interrupted: verification.cancelled,
    };
    object("verify", &verification.system, effort, fields)
}

/// Returns the file of `verify --junit`. Like a regression in a sweep, all timings are one test case.
pub fn verify_junit(verification: &Verification) -> Result<String, Error> {
    let selected = SelectedScenario {
        scenario: verification.name.clone(),
        file: Default::default(),
        canary: None,
        sometimes: vec![],
        checkers: vec![],
        faults: vec![],
        seeds: 1,
    };
    let mut sweep = Sweep::of(vec![selected], []);
    sweep.add_result(verification.result.clone());
    sweep.context.incomplete = verification.cancelled.then(|| "interrupted".to_string());
    Ok(Format::JUNIT.sweep(&sweep)?)
}
