//! `json`: one object on one line, versioned.

use super::{Format, Runs, WritesCheck};
use crate::{
    ByModel, CheckReport, JudgedBy, Record, RunReport, Sweep, recovery::distributions, tally::Seen,
};
use serde_json::{Map, Value, json};
use squall_history::Entry;
use squall_judge::Verdict;
use squall_linear::{Anomaly, Counterexample, Found, Remark, Surviving};
use std::{collections::BTreeMap, time::Duration};

pub(super) const FORMAT: Format = Format {
    run: Some(run),
    runs: Some(Runs::Each(line)),
    sweep: Some(sweep),
    check: Some(WritesCheck {
        head: None,
        rest: check,
        shows_calls: false,
    }),
    ..Format::new("json", "one JSON object on one line, for programs")
};

/// A checker's verdict, wherever one is written as JSON: `verdict`; of an unknown one `why`; of a violation `kind`, `summary`, `details`,
/// `at_ns` (virtual nanoseconds since the start) and `ops` (the numbers of the operations that show it);
/// `surviving`, where their order was looked for: each `order` that explains all answers but the last one, and what it `leaves`.
pub(super) fn verdict_json(verdict: &Verdict) -> Value {
    let mut told = json!({ "verdict": verdict.word() });
    match verdict {
        Verdict::Valid => {}
        Verdict::Unknown(why) => told["why"] = why.as_str().into(),
        Verdict::Invalid(witness) => {
            told["kind"] = witness.kind.into();
            told["summary"] = witness.summary.as_str().into();
            told["details"] = witness.details.clone().into();
            told["at_ns"] = witness.at.0.into();
            told["ops"] = witness.ops.iter().map(|op| op.0).collect::<Vec<_>>().into();
            if !witness.surviving.is_empty() {
                told["surviving"] = witness.surviving.iter().map(surviving).collect();
            }
        }
    }
    told
}

fn surviving(left: &Surviving) -> Value {
    json!({ "order": left.order.iter().map(|id| id.0).collect::<Vec<_>>(), "leaves": left.leaves })
}

fn run(report: &RunReport, _: &[Entry]) -> String {
    line(&Record::of(report, report.canary.as_deref()))
}

fn line(record: &Record) -> String {
    format!("{}\n", record.to_line())
}

fn sweep(sweep: &Sweep) -> String {
    let scenarios: Vec<Value> = sweep
        .selected
        .iter()
        .map(|s| {
            let tally = sweep.tally(&s.scenario);
            let mut verdicts: BTreeMap<&str, u64> = BTreeMap::new();
            tally.runs().for_each(|(_, run)| *verdicts.entry(run.verdict.word()).or_default() += 1);
            let totals =
                |of: &BTreeMap<String, Seen>| of.iter().map(|(name, seen)| (name.clone(), seen.total.into())).collect::<Map<_, _>>();
            json!({
                "scenario": s.scenario, "canary": s.canary, "seeds": s.seeds, "runs": tally.len(), "verdicts": verdicts,
                "events": totals(&tally.events), "faults": totals(&tally.faults),
                "ops": tally.ok,
                "recovery": distributions([&tally.times].into_iter()).into_iter().map(|(name, [n, p50, p90, max])| {
                    (name.to_string(), json!({ "n": n, "p50_s": p50, "p90_s": p90, "max_s": max }))
                }).collect::<Map<String, Value>>(),
                "sim_s": tally.sim_ms as f64 / 1e3,
                "cpu_s": tally.cpu_s(),
            })
        })
        .collect();
    let groups: Vec<Value> = sweep
        .groups()
        .iter()
        .map(|g| {
            let commands: Vec<String> = sweep.commands(g.cheapest).iter().map(ToString::to_string).collect();
            let (scenario, seed) = (&g.cheapest.scenario, &g.cheapest.seed);
            json!({ "fingerprint": g.fingerprint, "count": g.count, "scenario": scenario, "seed": seed, "commands": commands })
        })
        .collect();
    let vacuous: Vec<Value> = sweep
        .vacuous()
        .into_iter()
        .map(|(s, e)| json!({ "scenario": s, "event": e }))
        .collect();
    let all = json!({
        "format": 1,
        "passed": sweep.passed(),
        "runs": sweep.runs(),
        "records_digest": sweep.records_digest(),
        "rechecked": sweep.rechecked,
        "cut_short": sweep.cut_short,
        "scenarios": scenarios,
        "fingerprints": groups,
        "broken": sweep.broken().into_iter().map(|b| json!({ "kind": b.kind, "runs": b.runs, "after": b.after })).collect::<Vec<_>>(),
        "mute_canaries": sweep.mute_canaries().iter().map(|s| &s.scenario).collect::<Vec<_>>(),
        "vacuous": vacuous,
        "promises": sweep.promises(),
        "unjudged": sweep.unjudged().into_iter().map(|(s, checker, runs)| json!({ "scenario": s, "checker": checker, "runs": runs })).collect::<Vec<_>>(),
        "unanswered": sweep.unanswered().into_iter().map(|(s, verb, n)| json!({ "scenario": s, "verb": verb, "asked": n })).collect::<Vec<_>>(),
        "unfired": sweep.unfired_faults().into_iter().map(|(s, f)| json!({ "scenario": s, "fault": f })).collect::<Vec<_>>(),
        "coverage": sweep.coverage().into_iter().collect::<BTreeMap<_, _>>(),
        "failures": sweep.failures(),
    });
    format!("{all}\n")
}

fn ms(time: Duration) -> f64 {
    (time.as_secs_f64() * 1e6).round() / 1e3
}

fn check(check: &CheckReport<'_>) -> String {
    let mut object =
        json!({ "squall_check": 1, "file": check.file, "verdict": check.judgement().word() });
    match &check.by {
        JudgedBy::Model(by) => by_model(by, &mut object),
        JudgedBy::Checkers {
            verdicts,
            stopped,
            cpu,
        } => {
            object["format"] = "squall".into();
            object["checkers"] = verdicts
                .iter()
                .map(|(name, v)| ((*name).to_string(), verdict_json(v)))
                .collect();
            // `at`, in seconds, is the deprecated predecessor of `at_ns`.
            for (name, verdict) in *verdicts {
                if let Verdict::Invalid(witness) = verdict {
                    object["checkers"][*name]["at"] = witness.at.as_secs_f64().into();
                }
            }
            object["cpu_ms"] = ms(*cpu).into();
            if let Some(why) = stopped {
                object["why"] = (*why).into();
            }
        }
    }
    format!("{object}\n")
}

fn by_model(by: &ByModel<'_>, object: &mut Value) {
    let judged = by.judged;
    object["format"] = by.format.into();
    object["model"] = by.model.into();
    object["read_cpu_ms"] = ms(by.took.0).into();
    object["check_cpu_ms"] = ms(by.took.1).into();
    object["peak_mb"] = by.peak_mb.round().into();
    // It may be ended before they are counted.
    if judged.keys > 0 {
        object["calls"] = judged.calls.into();
        object["keys"] = judged.keys.into();
    }
    if !judged.remarks.is_empty() {
        let remark = |r: &Remark| json!({ "count": r.count, "what": r.what, "line": r.line });
        object["remarks"] = judged.remarks.iter().map(remark).collect();
    }
    match &judged.verdict {
        Found::Linearizable(orders) if by.witness => {
            let orders = orders.iter().map(|(key, order)| {
                json!({ "key": key.as_ref().map(ToString::to_string), "order": order.iter().map(|id| id.0).collect::<Vec<_>>() })
            });
            object["orders"] = orders.collect();
        }
        Found::Linearizable(_) => {}
        Found::Not(why) => object["counterexample"] = counterexample(why),
        Found::Anomalies(all) => object["anomalies"] = all.iter().map(anomaly).collect(),
        Found::Unknown(why) => object["why"] = Value::String(why.clone()),
    }
}

fn counterexample(why: &Counterexample) -> Value {
    json!({
        "key": why.key.as_ref().map(ToString::to_string), "call": why.call.0, "states": why.states, "states_in_all": why.states_in_all,
        "open": why.open.iter().map(|id| id.0).collect::<Vec<_>>(), "why": why.why,
        "minimal": why.minimal.iter().map(|id| id.0).collect::<Vec<_>>(), "one_minimal": why.one_minimal, "whatever_became_of": why.relaxed,
        "looked_at": why.looked_at.iter().map(ToString::to_string).collect::<Vec<_>>(), "surviving": why.surviving.iter().map(surviving).collect::<Vec<_>>(),
        "about": why.about.iter().map(ToString::to_string).collect::<Vec<_>>(), "from": why.from,
    })
}

fn anomaly(found: &Anomaly) -> Value {
    json!({ "kind": found.kind, "steps": found.steps, "calls": found.calls.iter().map(|id| id.0).collect::<Vec<_>>() })
}
