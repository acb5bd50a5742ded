//! The `json` format: one versioned object per line.

use super::{CheckWriter, Format, RunsWriter};
use crate::{
    BinaryDetails, CheckedBy, ModelCheck, RunReport, SelectedScenario, Sweep,
    bugs::Bug,
    check::DetailedCheck,
    coverage::failing_operations,
    lost_operations::LostOperations,
    result::RunResult,
    symptoms::{Symptoms, symptom_counts},
    tally::Frequency,
};
use serde_json::{Map, Value, json};
use squall_collections::Collect;
use squall_history::Entry;
use squall_judge::Verdict;
use squall_linear::{
    Anomaly, CallId, Counterexample, HistoryVerdict, PartialLinearization, Remark,
};
use std::{collections::BTreeMap, time::Duration};

pub(super) const FORMAT: Format = Format {
    run: Some(|report, history| run(report, history, &BinaryDetails::default(), None)),
    runs: Some(RunsWriter::Each(line)),
    sweep: Some(sweep),
    check: Some(CheckWriter {
        head: None,
        rest: check,
        shows_calls: false,
    }),
    ..Format::new("json", "one JSON object on one line, for programs")
};

/// Converts a verdict to the JSON object that all formats use.
///
/// * Every object has `verdict`.
/// * An unknown verdict adds `why`.
/// * A violation adds `kind`, `summary`, `details`, `at_ns` (virtual nanoseconds)
///   and `ops` (the ids of the witness's operations).
/// * A wrong result may add `symptom`, with its `kind`, `summary` and `ops`.
/// * A linearizability violation may add `surviving`. Each element has an `order` that explains
///   every response except the last, and the state that it `leaves`.
pub(super) fn verdict_json(checker: &str, verdict: &Verdict, symptoms: &Symptoms) -> Value {
    let mut object = json!({ "verdict": verdict.as_str() });
    match verdict {
        Verdict::Valid => {}
        Verdict::Unknown(why) => object["why"] = why.as_str().into(),
        Verdict::Invalid(witness) => {
            object["kind"] = witness.kind.into();
            object["summary"] = witness.summary.as_str().into();
            object["details"] = witness.details.clone().into();
            object["at_ns"] = witness.at.0.into();
            object["ops"] = witness.ops.iter().map(|op| op.0).collect::<Vec<_>>().into();
            if let Some(symptom) = symptoms.get(checker) {
                object["symptom"] = json!(symptom);
            }
            if !witness.surviving.is_empty() {
                object["surviving"] = witness.surviving.iter().map(surviving).collect();
            }
        }
    }
    object
}

fn surviving(partial: &PartialLinearization) -> Value {
    json!({ "order": ids(&partial.order), "leaves": partial.leaves })
}

pub(super) fn run(
    report: &RunReport,
    history: &[Entry],
    details: &BinaryDetails,
    lost: Option<&LostOperations>,
) -> String {
    let (mut result, stacks) = (
        RunResult::detailed(report, history, details),
        &details.stacks,
    );
    result.note_history(history);
    if lost.is_none() && stacks.is_empty() {
        return result.to_line() + "\n";
    }
    let mut object = result.to_json();
    if let Some(lost) = lost {
        object["lost_file_operations"] = json!(lost);
    }
    if !stacks.is_empty() {
        object["stacks"] = json!(stacks);
    }
    format!("{object}\n")
}

fn line(record: &RunResult) -> String {
    format!("{}\n", record.to_line())
}

fn scenario(sweep: &Sweep, selected: &SelectedScenario) -> Value {
    let tally = sweep.tally(&selected.scenario);
    let mut verdicts: BTreeMap<&str, u64> = BTreeMap::new();
    for (_, run) in tally.runs() {
        *verdicts.entry(run.verdict.as_str()).or_default() += 1;
    }
    let totals = |of: &BTreeMap<String, Frequency>| -> Map<String, Value> {
        of.iter()
            .map(|(name, frequency)| (name.clone(), frequency.total.into()))
            .collect()
    };
    let mut all = json!({
        "scenario": selected.scenario,
        "system": tally.systems.first().map(|(name, _)| name),
        "canary": selected.canary,
        "seeds": selected.seeds,
        "runs": tally.len(),
        "verdicts": verdicts,
        "events": totals(&tally.events),
        "faults": totals(&tally.faults),
        "ops": tally.ok,
        "recovery": tally.times.to_json(),
        "sim_s": tally.sim_ms as f64 / 1e3,
        "cpu_s": tally.cpu_s(),
        "work": tally.work(),
    });
    tally.basis.write_json(&mut all);
    tally.leads.write_json(&mut all);
    if let Some(requests) = sweep.context.requests.get(&selected.scenario) {
        all["ignored_fields"] = json!(requests.ignored_fields);
    }
    if let Some(coverage) = sweep.crash_coverage(&selected.scenario) {
        all["crash_points"] = json!(coverage);
    }
    all
}

fn add_symptoms<'r>(object: &mut Value, runs: impl Iterator<Item = &'r RunResult>) {
    let symptoms = symptom_counts(runs);
    if !symptoms.is_empty() {
        let entry = |(kind, runs)| json!({ "kind": kind, "runs": runs });
        object["symptoms"] = symptoms.into_iter().map(entry).collect();
    }
}

fn bug(sweep: &Sweep, bug: &Bug<'_>) -> Value {
    let runs = |bug: &Bug<'_>| {
        let all = bug.runs.iter();
        Vec::from_iter(all.map(|it| json!({ "scenario": it.scenario, "seed": it.seed })))
    };
    let fingerprint = |(name, runs)| json!({ "standard_fingerprint": name, "count": runs });
    let diagnosis = sweep.diagnosis(bug);
    let mut all = json!({
        "id": bug.key.id(),
        "count": bug.count(),
        "tested": bug.is_tested() && bug.cause().is_some(),
        "reason": diagnosis.reason,
        "cause": bug.cause(),
        "description": diagnosis.lines,
        "fingerprints": Value::from_iter(bug.fingerprints().into_iter().map(fingerprint)),
        "scenario": bug.example.scenario,
        "seed": bug.example.seed,
        "smallest_run": diagnosis.smallest,
        "commands": strings(&diagnosis.commands),
        "runs": runs(bug),
        "merged_ids": Vec::from_iter(bug.merged.iter().map(|it| it.key.id())),
        "untested_runs": bug.untested.as_deref().map_or(vec![], runs),
    });
    add_symptoms(&mut all, bug.runs.iter().copied());
    all
}

fn sweep(sweep: &Sweep) -> String {
    let scenarios = sweep
        .selected
        .iter()
        .map(|selected| scenario(sweep, selected));
    let groups = sweep.groups().into_iter().map(|group| {
        let mut all = json!({
            "fingerprint": group.fingerprint,
            "standard_fingerprint": group.fingerprint,
            "count": group.count,
            "scenario": group.cheapest.scenario,
            "seed": group.cheapest.seed,
            "commands": strings(&sweep.commands(group.cheapest)),
        });
        let results = sweep.failed_runs().map(|run| &run.result);
        add_symptoms(
            &mut all,
            results.filter(|it| it.group() == group.fingerprint),
        );
        let stacks = sweep.diagnosis(&Bug::single(group.cheapest)).stacks;
        if !stacks.is_empty() {
            all["stacks"] = json!(stacks);
        }
        all
    });
    let violations = sweep
        .violation_counts()
        .into_iter()
        .map(|count| json!({ "kind": count.kind, "runs": count.runs, "after": count.after }));
    let mut missing_events = Vec::new();
    let mut idle_checkers = Vec::new();
    let mut failing_verbs = Vec::new();
    let mut unfired_faults = Vec::new();
    for selected in sweep
        .selected
        .iter()
        .filter(|selected| selected.canary.is_none())
    {
        let name = &selected.scenario;
        let tally = sweep.tally(name);
        let runs = tally.len();
        let events = selected.sometimes.iter();
        let events = events.filter(|event| runs > 0 && tally.occurrences(event) == 0);
        missing_events.extend(events.map(|event| json!({ "scenario": name, "event": event })));
        let checkers = selected.checkers.iter();
        let checkers = checkers.filter(|checker| runs > 0 && !tally.account.has_tested(checker));
        let describe = |checker| json!({ "scenario": name, "checker": checker, "runs": runs });
        idle_checkers.extend(checkers.map(describe));
        let describe =
            |(verb, attempts)| json!({ "scenario": name, "verb": verb, "attempts": attempts });
        failing_verbs.extend(failing_operations(&tally.kinds).map(describe));
        let faults = sweep
            .ineffective_faults(selected)
            .into_iter()
            .filter(|_| runs > 0);
        unfired_faults.extend(faults.map(|fault| json!({ "scenario": name, "fault": fault })));
    }
    let gaps = sweep.untested_scenarios().into_iter().map(|problem| {
        json!({ "scenario": problem.scenario.unwrap_or_default(), "message": problem.message })
    });
    let jumps = sweep.rate_jumps();
    let known = sweep.known_groups().into_iter().map(|group| {
        let own = (jumps.iter()).filter(|it| sweep.known.entries[it.entry] == *group.entry);
        let own = own.map(|it| json!({ "scenario": it.scenario, "message": it.message }));
        json!({
            "bug": group.entry.bug().map(|bug| bug.id()),
            "rate_jumps": Value::from_iter(own),
            "fingerprints": group.fingerprints,
            "count": group.count,
            "unexamined": group.unexamined,
            "link": group.entry.link,
            "until": group.entry.last_day(),
            "about": group.entry.about,
            "scenario": group.sample.example.result.scenario,
            "seed": group.sample.example.result.seed,
            "reason": group.sample.summary,
            "commands": strings(&sweep.commands(&group.sample.example.result)),
        })
    });
    let mut all = json!({
        "format": 1,
        "passed": sweep.passed(),
        "runs": sweep.runs(),
        "records_digest": sweep.records_digest(),
        "rechecked": sweep.rechecked,
        "cut_short": sweep.cut_short,
        "scenarios": Value::from_iter(scenarios),
        "fingerprints": Value::from_iter(groups),
        "violations": Value::from_iter(violations),
        "missed_canaries": Vec::from_iter(sweep.missed_canaries().iter().map(|s| &s.scenario)),
        "missing_events": missing_events,
        "checkers": sweep.verdict_counts(),
        "idle_checkers": idle_checkers,
        "operations_without_success": failing_verbs,
        "unfired_faults": unfired_faults,
        "coverage": sweep.coverage().into_iter().collect_map(),
        "failures": Value::from_iter(sweep.failed_runs().map(|run| run.result.to_json())),
        "empty_runs": sweep.empty_runs(),
        "coverage_gaps": Value::from_iter(gaps),
        "known_runs": sweep.known_runs(),
        "known_failures": Value::from_iter(known),
    });
    let systems = Vec::from_iter(sweep.systems().into_iter().map(|(name, _)| name));
    all["system"] = json!(systems.first().filter(|_| systems.len() == 1));
    all["bugs"] = sweep.bugs().iter().map(|it| bug(sweep, it)).collect();
    all["no_run_passed"] = sweep.no_run_passed().into();
    all["systems"] = json!(systems);
    all["unreached"] = sweep.unreached().map(|it| it.to_json()).collect();
    all["claims"] = sweep.claims_json();
    if let Some(assertions) = sweep.assertions_json() {
        all["assertions"] = assertions;
    }
    format!("{all}\n")
}

fn ids(calls: &[CallId]) -> Value {
    calls.iter().map(|id| id.0).collect()
}

fn strings(values: &[impl ToString]) -> Value {
    values.iter().map(ToString::to_string).collect()
}

fn ms(time: Duration) -> f64 {
    (time.as_secs_f64() * 1e6).round() / 1e3
}

fn check(check: &DetailedCheck<'_>) -> String {
    let mut object =
        json!({ "squall_check": 1, "file": check.file, "verdict": check.verdict().as_str() });
    object["obligations"] = json!(check.obligations());
    match &check.by {
        CheckedBy::Model(by) => {
            by_model(by, &mut object);
            if let Some(symptom) = check.symptoms.get(by.model) {
                object["symptom"] = json!(symptom);
            }
        }
        CheckedBy::Checkers {
            verdicts,
            stopped,
            cpu,
        } => {
            object["format"] = "squall".into();
            object["checkers"] = verdicts
                .iter()
                .map(|(name, v)| ((*name).to_string(), verdict_json(name, v, check.symptoms)))
                .collect();
            object["cpu_ms"] = ms(*cpu).into();
            if let Some(why) = stopped {
                object["why"] = (*why).into();
            }
        }
    }
    format!("{object}\n")
}

fn by_model(by: &ModelCheck<'_>, object: &mut Value) {
    let results = by.judged;
    object["format"] = by.format.into();
    object["model"] = by.model.into();
    object["read_cpu_ms"] = ms(by.took.0).into();
    object["check_cpu_ms"] = ms(by.took.1).into();
    object["peak_mb"] = by.peak_mb.round().into();
    // The check may have been stopped before the calls were counted.
    if results.keys > 0 {
        object["calls"] = results.calls.into();
        object["keys"] = results.keys.into();
    }
    if !results.remarks.is_empty() {
        let remark = |r: &Remark| json!({ "count": r.count, "what": r.what, "line": r.line });
        object["remarks"] = results.remarks.iter().map(remark).collect();
    }
    match &results.verdict {
        HistoryVerdict::Linearizable(orders) if by.witness => {
            let orders = orders.iter().map(|(key, order)| {
                json!({ "key": key.as_ref().map(ToString::to_string), "order": ids(order) })
            });
            object["orders"] = orders.collect();
        }
        HistoryVerdict::Linearizable(_) => {}
        HistoryVerdict::Not(why) => object["counterexample"] = counterexample(why),
        HistoryVerdict::Anomalies(all) => object["anomalies"] = all.iter().map(anomaly).collect(),
        HistoryVerdict::Unknown(why) => object["why"] = Value::String(why.clone()),
    }
}

fn counterexample(why: &Counterexample) -> Value {
    json!({
        "key": why.key.as_ref().map(ToString::to_string),
        "call": why.call.0,
        "states": why.states,
        "states_in_all": why.states_in_all,
        "open": ids(&why.open),
        "why": why.why,
        "minimal": ids(&why.minimal),
        "one_minimal": why.one_minimal,
        "relaxed_calls": why.relaxed,
        "looked_at": strings(&why.looked_at),
        "surviving": why.surviving.iter().map(surviving).collect::<Vec<_>>(),
        "about": strings(&why.about),
        "from": why.from,
    })
}

fn anomaly(found: &Anomaly) -> Value {
    json!({ "kind": found.kind, "steps": found.steps, "calls": ids(&found.calls) })
}
