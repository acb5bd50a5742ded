//! Words the conclusion about a pair or a cut.

use super::{Reference, compare::Difference};
use crate::line::single_line;
use squall_history::{Agreement, Answer, Comparison, ResendRecord, Status};
use squall_scenario::{
    format_duration,
    requests::{Interruption, Resend, field_of},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The most characters of a value, and the most values of a field, that a summary shows.
const VALUE_MAX: usize = 40;
const VALUES_MAX: usize = 4;

/// Returns the endpoints. The write that ended last comes first, because it acted on old data.
fn endpoints(resend: &Resend, last: usize) -> Vec<String> {
    let last = if resend.is_read(last) { 1 - last } else { last };
    let names = resend
        .pair()
        .into_iter()
        .flat_map(|steps| [steps[last].name(), steps[1 - last].name()]);
    let count = if resend.with.is_some() { 2 } else { 1 };
    names.take(count).map(single_line).collect()
}

/// Returns the shapes of the requests, which distinguish the bugs of one endpoint.
fn shapes(resend: &Resend) -> String {
    let count = if resend.with.is_some() { 2 } else { 1 };
    let steps = resend.pair().into_iter().flatten().take(count);
    let shapes = BTreeSet::from_iter(steps.map(|step| step.shape()));
    Vec::from_iter(shapes).join(" with ")
}

pub(super) fn untested(resend: &Resend, reason: &str) -> Comparison {
    Comparison {
        agreement: Agreement::Untested,
        endpoints: endpoints(resend, 0),
        sent: String::new(),
        summary: single_line(reason),
        cause: String::new(),
        details: vec![],
        brief: vec![],
        signs: vec![],
        age: Duration::ZERO,
    }
}

pub(super) fn doubtful(resend: &Resend, reason: &str) -> Comparison {
    Comparison {
        agreement: Agreement::Doubtful,
        ..untested(resend, reason)
    }
}

/// Adds to a violation that the service has had less time to settle than the plan allows.
pub(super) fn note_time_limit(comparison: &mut Comparison, limit: Duration) {
    if !comparison.cause.is_empty() {
        let limit = format_duration(limit);
        comparison.cause += &format!(" (the tests' timeout left under {limit} to settle)");
    }
}

/// Returns the name of a pair's second request, if its line and its body are those of the first.
fn name_of_twin(resend: &Resend) -> Option<&'static str> {
    let [own, other] = resend.pair()?;
    if own.send != other.send || own.body != other.body {
        return None;
    }
    Some(if !own.has_user_of(other) {
        "the same request from another user"
    } else if own.headers == other.headers {
        "its copy"
    } else {
        "the same request with other headers"
    })
}

fn statuses(record: &ResendRecord, separator: &str) -> String {
    let all = record
        .answers
        .iter()
        .flatten()
        .map(|answer| answer.status.to_string());
    Vec::from_iter(all).join(separator)
}

fn shown(values: &[String]) -> String {
    let short = |value: &String| {
        if value.is_empty() {
            "\"\"".to_string()
        } else {
            String::from_iter(value.chars().take(VALUE_MAX))
        }
    };
    let mut all = Vec::from_iter(values.iter().take(VALUES_MAX).map(short));
    all.extend((values.len() > VALUES_MAX).then(|| "...".to_string()));
    match &all[..] {
        [only] => only.clone(),
        _ => format!("[{}]", all.join(", ")),
    }
}

fn field(pattern: &str, values: &[String]) -> String {
    match (field_of(pattern), pattern.trim_matches(['/', '#'])) {
        (_, name) if values.is_empty() => {
            format!("no {}", if name.is_empty() { "list" } else { name })
        }
        (None, "") => format!("length {}", shown(values)),
        (None, list) => format!("{list} of length {}", shown(values)),
        (Some(_), name) => format!("{name} {}", shown(values)),
    }
}

fn times(count: usize) -> String {
    match count {
        1 => "once".to_string(),
        2 => "twice".to_string(),
        _ => format!("{count} times"),
    }
}

/// Describes what the run, and what the reference, have where they differ.
fn contrast(record: &ResendRecord, reference: &Reference) -> Option<[String; 2]> {
    Some(match reference.difference.as_ref()? {
        Difference::Statuses => return None,
        Difference::Stored { kind, counts } => [
            format!("and `{kind}` is called {}", times(counts[0])),
            format!("and it is called {}", times(counts[1])),
        ],
        Difference::Repeated { pattern, values } => {
            let own = &values[1 - reference.record.last..][..1];
            [
                format!("both have {}", field(pattern, own)),
                field(pattern, values),
            ]
        }
        Difference::Later { .. } => {
            let [own, other] = later_contrast(record, reference)?;
            [format!("then {own}"), format!("then it {other}")]
        }
    })
}

/// Like [`contrast`], for a later response. Only the run's part names the request.
fn later_contrast(record: &ResendRecord, reference: &Reference) -> Option<[String; 2]> {
    let Difference::Later {
        index,
        field: different,
    } = reference.difference.as_ref()?
    else {
        return None;
    };
    let answers = [record, &reference.record].map(|record| record.after[*index].as_ref());
    let request = &answers[0].or(answers[1])?.request;
    let [own, other] = match different {
        Some(different) => different
            .values
            .each_ref()
            .map(|values| format!("has {}", field(&different.pattern, values))),
        None => answers.map(|answer| {
            answer.map_or("cannot be sent".into(), |answer| {
                format!("gets {}", answer.status)
            })
        }),
    };
    Some([format!("{request} {own}"), other])
}

/// Adds to the description of a pair's second request whether it is another user's.
fn with_user(resend: &Resend, request: &str) -> String {
    match resend.pair() {
        Some([own, other]) if !own.has_user_of(other) => format!("{request} from another user"),
        _ => request.to_string(),
    }
}

fn pair_summary(resend: &Resend, record: &ResendRecord, references: &[Reference]) -> String {
    let names = endpoints(resend, 0);
    let partner = name_of_twin(resend).map_or_else(|| with_user(resend, &names[1]), String::from);
    let serial = references
        .iter()
        .filter(|reference| reference.order.sends == [true; 2]);
    let closest = serial
        .clone()
        .find_map(|reference| Some((reference, contrast(record, reference)?)));
    let (own, in_turn) = match closest {
        Some((reference, [own, other])) => (
            format!(", {own}"),
            vec![format!("{}, {other}", statuses(&reference.record, " and "))],
        ),
        None => {
            let mut all =
                Vec::from_iter(serial.map(|reference| statuses(&reference.record, " and ")));
            all.truncate(if resend.request == resend.with { 1 } else { 2 });
            all.dedup();
            (String::new(), all)
        }
    };
    let together = statuses(record, " and ");
    let in_turn = in_turn.join(", or ");
    format!(
        "{} with {partner}: together: {together}{own}; in turn: {in_turn}",
        names[0]
    )
}

/// Returns a line for each state that the data may be in after a cut, with a difference from the run.
fn cut_states(record: &ResendRecord, references: &[Reference]) -> Vec<String> {
    let mut lines = BTreeMap::new();
    for reference in references {
        let (rank, name) = match reference.order.sends {
            [false, false] => (0, "before the write"),
            [true, true] => (2, "after the write and its retry"),
            _ => (1, "after the write"),
        };
        if let Some([own, other]) = later_contrast(record, reference) {
            let line = format!("{own}, but {name} it {other}");
            lines.entry(rank).or_insert(line);
        }
    }
    Vec::from_iter(lines.into_values())
}

fn cut_summary(resend: &Resend, record: &ResendRecord, references: &[Reference]) -> String {
    let [first, retry] = record
        .answers
        .each_ref()
        .map(|answer| answer.as_ref().map(|answer| answer.status));
    let name = &endpoints(resend, 0)[0];
    let first = first.unwrap_or(Status::UNANSWERED);
    let outcome = match retry {
        None => format!("it succeeds with {first}, but the data is not as after the write"),
        Some(retry) if retry.is_success() => format!(
            "it fails with {first} and its retry succeeds, but the data is not as after the write"
        ),
        Some(retry) => format!(
            "it fails with {first} and its retry with {retry}, and the data is neither as before \
             the write nor as after it"
        ),
    };
    let sign = references
        .iter()
        .find_map(|reference| later_contrast(record, reference));
    let sign = sign.map(|[own, _]| format!(": {own}"));
    format!(
        "{name} is interrupted: {outcome}{}",
        sign.unwrap_or_default()
    )
}

fn cause(resend: &Resend, record: &ResendRecord) -> String {
    let call = record.call.as_deref().unwrap_or_default();
    match resend.interrupt {
        None => "needs two requests at the same time".to_string(),
        Some(Interruption::HoldCall) => format!("needs B to arrive before A's `{call}`"),
        Some(Interruption::HoldReply) => {
            format!("needs B to arrive before the reply to A's `{call}`")
        }
        Some(Interruption::LoseCall) => format!("needs the loss of the call `{call}`"),
        Some(Interruption::LoseReply) => format!("needs the loss of the reply to `{call}`"),
        Some(Interruption::Kill) => format!("needs a kill before `{call}`"),
    }
}

/// Returns the statuses of the pair, and a result that differs from each reference. There are none if only calls differ.
fn signs(record: &ResendRecord, references: &[Reference]) -> Vec<(usize, String, Vec<String>)> {
    let answers = Vec::from_iter(record.answers.iter().chain(&record.after));
    let status = |index: usize| {
        let status = answers[index].as_ref().map_or(0, |answer| answer.status.0);
        (index, String::new(), vec![status.to_string()])
    };
    let mut all = BTreeSet::from([status(0), status(1)]);
    for reference in references {
        match &reference.difference {
            Some(Difference::Repeated { pattern, values }) => {
                let own = &values[1 - reference.record.last];
                all.extend([0, 1].map(|side| (side, pattern.clone(), vec![own.clone()])));
            }
            Some(Difference::Later { index, field }) => {
                let own = field.clone().map(|field| {
                    let [own, _] = field.values;
                    (index + 2, field.pattern, own)
                });
                all.extend(own.into_iter().chain([status(index + 2)]));
            }
            Some(Difference::Stored { .. }) => return vec![],
            Some(Difference::Statuses) | None => {}
        }
    }
    Vec::from_iter(all)
}

pub(super) fn comparison(
    agreement: Agreement,
    resend: &Resend,
    record: &ResendRecord,
    references: &[Reference],
) -> Comparison {
    let summary = match resend.with {
        Some(_) => pair_summary(resend, record, references),
        None => cut_summary(resend, record, references),
    };
    let mut comparison = Comparison {
        agreement,
        endpoints: endpoints(resend, record.last),
        sent: String::new(),
        summary: single_line(&summary),
        cause: String::new(),
        details: vec![],
        brief: vec![],
        signs: vec![],
        age: Duration::ZERO,
    };
    if agreement == Agreement::Race {
        comparison.signs = signs(record, references);
    }
    if matches!(agreement, Agreement::Race | Agreement::HalfDone) {
        let sent = |answer: &Answer| {
            format!("{} {}", answer.request, answer.sent)
                .trim_end()
                .to_string()
        };
        let [first, second] = record
            .answers
            .each_ref()
            .map(|answer| answer.as_ref().map(sent));
        let second = second.map(|request| match resend.with {
            None => "its retry".to_string(),
            Some(_) => {
                name_of_twin(resend).map_or_else(|| with_user(resend, &request), String::from)
            }
        });
        let second = second.map_or(String::new(), |request| format!(", and B is {request}"));
        let requests = format!("A is {}{second}", first.unwrap_or_default());
        let states = match resend.with {
            Some(_) => vec![],
            None => cut_states(record, references),
        };
        let lines = |calls| {
            [&requests]
                .into_iter()
                .chain(calls)
                .chain(&states)
                .map(|line| single_line(line))
                .collect()
        };
        comparison.sent = single_line(&shapes(resend));
        comparison.details = lines(&record.calls);
        comparison.brief = lines(&record.main_calls);
        comparison.cause = single_line(&cause(resend, record));
    }
    comparison
}
