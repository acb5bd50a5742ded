//! The text output of `squall check`: the verdict line, then the explanation.

use crate::{
    CheckReport, CheckedBy, ModelCheck,
    check::DetailedCheck,
    plain::{flat, printable},
    symptoms::with_symptoms,
};
use squall_collections::DynSort;
use squall_judge::{Symptom, Verdict};
use squall_linear::{
    Anomaly, Counterexample, HistoryVerdict, RawCall, RawHistory, RawOutcome, Value, draw_calls,
};
use std::fmt::Write as _;

/// Appends a formatted line to a string.
macro_rules! say {
    ($out:expr, $($args:tt)*) => {
        writeln!($out, $($args)*).expect("writing to a String cannot fail")
    };
}

/// Returns the verdict line.
pub(super) fn head(check: &CheckReport<'_>) -> String {
    let verdict = check.verdict().as_str().to_uppercase();
    let CheckedBy::Model(ModelCheck {
        model,
        judged: results,
        ..
    }) = &check.by
    else {
        return format!("{verdict}  {}\n", flat(&check.file));
    };
    let calls = if results.calls == 1 {
        "1 call".to_string()
    } else {
        format!("{} calls", results.calls)
    };
    // The check may have been stopped before the calls were counted.
    let counted = match results.keys {
        0 => String::new(),
        1 => format!(": {calls}, 1 key"),
        keys => format!(": {calls}, {keys} keys"),
    };
    format!("{verdict}  {} as {model}{counted}\n", flat(&check.file))
}

/// Returns the explanation that follows the verdict line.
pub(super) fn rest(check: &DetailedCheck<'_>) -> String {
    let mut out = String::new();
    match &check.by {
        CheckedBy::Model(by) => {
            by_model(&mut out, by, check.symptoms.get(by.model));
            for open in check.obligations().iter().filter(|item| item.is_open()) {
                say!(out, "\nNot tested: {}: {}.", open.name, flat(&open.reason));
            }
        }
        CheckedBy::Checkers {
            verdicts, stopped, ..
        } => by_checkers(&mut out, &with_symptoms(verdicts, check.symptoms), *stopped),
    }
    printable(&out)
}

fn by_model(out: &mut String, by: &ModelCheck<'_>, symptom: Option<&Symptom>) {
    let results = by.judged;
    for remark in &results.remarks {
        say!(out, "note: {}", flat(&remark.to_string()));
    }
    let [read, check] = [by.took.0, by.took.1].map(|time| (time.as_secs_f64() * 1e6).round() / 1e3);
    let cut = if by.whole {
        ""
    } else {
        "; the history is truncated"
    };
    say!(
        out,
        "{read:.1} ms to read, {check:.1} ms to check (CPU){cut}"
    );
    if let Some(symptom) = symptom {
        say!(out, "\n{}.", flat(&symptom.summary));
    }
    match (&results.verdict, by.history) {
        (HistoryVerdict::Linearizable(orders), _) if by.witness && orders.is_empty() => {
            say!(
                out,
                "\nNo linearization order is shown, because computing one exceeded the limits \
                 of the check."
            )
        }
        (HistoryVerdict::Linearizable(orders), Some(history)) if by.witness => {
            for (key, order) in orders {
                if order.is_empty() {
                    let of = key
                        .as_ref()
                        .map_or(String::new(), |key| format!(" of key {key}"));
                    say!(
                        out,
                        "\nThe linearization order{of} is empty: no call is known to have taken \
                         effect."
                    );
                    continue;
                }
                say!(
                    out,
                    "\n{}",
                    key.as_ref()
                        .map_or("in this order:".to_string(), |key| format!(
                            "key {key}, in this order:"
                        ))
                );
                for (id, call) in order.iter().filter_map(|id| Some((id, history.call(*id)?))) {
                    say!(
                        out,
                        "{:>8}  {} by {}",
                        id.0,
                        describe_call(call),
                        call.process
                    );
                }
            }
        }
        (HistoryVerdict::Not(why), history) => counterexample(out, why, by.violation(), history),
        (HistoryVerdict::Anomalies(all), history) => {
            all.iter().for_each(|found| anomaly(out, found, history))
        }
        _ => {}
    }
}

fn by_checkers(out: &mut String, verdicts: &[(&'static str, Verdict)], stopped: Option<&str>) {
    for (name, verdict) in verdicts {
        let name = match verdict {
            Verdict::Invalid(witness) => squall_judge::row_of(name, witness.kind),
            Verdict::Valid | Verdict::Unknown(_) => name,
        };
        say!(out, " {name:<16} {}", verdict.as_str());
        match verdict {
            Verdict::Valid => {}
            Verdict::Unknown(why) => say!(out, "   {}", flat(why)),
            Verdict::Invalid(witness) => {
                say!(out, "   at {}: {}", witness.at, flat(&witness.summary));
                witness
                    .details
                    .iter()
                    .for_each(|line| say!(out, "   {}", flat(line)));
            }
        }
    }
    if let Some(why) = stopped {
        say!(out, "\n{why}");
    }
}

fn describe_call(call: &RawCall) -> String {
    // A transaction's response repeats its request, so show only the response.
    if let ("txn", RawOutcome::Ok(Some(response))) = (&*call.kind, &call.end) {
        return flat(&format!("txn {response}"));
    }
    let input = if call.input == Value::Nil {
        String::new()
    } else {
        format!(" {}", call.input)
    };
    let output = match &call.end {
        RawOutcome::Ok(Some(output)) => format!(": {output}"),
        RawOutcome::Failed(_) => ": failed".into(),
        RawOutcome::Ok(None) => String::new(),
        RawOutcome::Unknown => " (outcome unknown)".into(),
    };
    flat(&format!("{}{input}{output}", call.kind))
}

fn anomaly(out: &mut String, found: &Anomaly, history: Option<&RawHistory>) {
    let name = squall_judge::common_name(found.kind).map(|it| format!(" {it}"));
    say!(out, "\n{}:{}", found.kind, name.unwrap_or_default());
    found
        .steps
        .iter()
        .for_each(|step| say!(out, "  {}", flat(step)));
    if let Some(history) = history {
        out.push('\n');
        let mut calls = found.calls.clone();
        calls.dyn_sort();
        out.push_str(&draw_calls(history, &calls, describe_call));
    }
}

fn counterexample(
    out: &mut String,
    why: &Counterexample,
    violation: &str,
    history: Option<&RawHistory>,
) {
    let call = history.and_then(|history| history.call(why.call));
    let what = call.map_or(String::new(), |call| {
        format!(", `{}` by {},", describe_call(call), call.process)
    });
    let of = why
        .key
        .as_ref()
        .map_or(String::new(), |key| format!(" of key {key}"));
    let by: Vec<String> = why.looked_at.iter().map(ToString::to_string).collect();
    let by = if by.is_empty() {
        String::new()
    } else {
        format!(", even considering only {}", by.join(" and "))
    };
    say!(out, "\nCall {}{of}{what} {violation}{by}.", why.call.0);
    if !why.states.is_empty() {
        say!(
            out,
            "Possible states before that call's response: {}",
            flat(&why.states.join(", "))
        );
    }
    if why.states_in_all > why.states.len() {
        say!(
            out,
            "and {} more states",
            why.states_in_all - why.states.len()
        );
    }
    for line in &why.why {
        say!(out, "  {}", flat(line));
    }
    if let Some(history) = history.filter(|_| !why.minimal.is_empty()) {
        let whatever = match why.relaxed {
            0 => String::new(),
            1 => ", whether or not one other call took effect".to_string(),
            count => format!(", whether or not {count} other calls took effect"),
        };
        let more = if why.one_minimal {
            ""
        } else {
            " (minimization stopped early, so some of these calls may be unnecessary)"
        };
        let about: Vec<String> = why.about.iter().map(ToString::to_string).collect();
        let about = if about.is_empty() {
            String::new()
        } else {
            format!(", considering only {}", about.join(", "))
        };
        let from = if why.from.is_empty() {
            String::new()
        } else {
            format!(", starting from {}", why.from.join(" or "))
        };
        match why.minimal.len() {
            1 => say!(
                out,
                "\nThis call alone is a counterexample{about}{from}{whatever}:\n"
            ),
            n => say!(
                out,
                "\nThese {n} calls are a counterexample{about}{from}{whatever}{more}:\n"
            ),
        }
        out.push_str(&draw_calls(history, &why.minimal, describe_call));
    }
}
