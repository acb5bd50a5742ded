//! Words the conclusion about a pair or a cut.

use super::{Reference, compare::Difference};
use crate::line::single_line;
use squall_history::internal::{Agreement, Answer, Comparison, ResendRecord};
use squall_scenario::internal::requests::{Interruption, Resend, field_of};
use std::collections::BTreeSet;

/// The most characters of a value, and the most values of a field, that a summary shows.
const VALUE_MAX: usize = 40;
const VALUES_MAX: usize = 4;

/// Returns the endpoints. The write that ended last comes first, because it acted on old data.
fn endpoints(resend: &Resend, last: usize) -> Vec<String> {
    let last = if resend.is_read(last) { 1 - last } else { last };
    let names = resend
        .pair()
        .into_iter()
        .flat_map(|it| [it[last].name(), it[1 - last].name()]);
    let count = if resend.with.is_some() { 2 } else { 1 };
    names.take(count).map(single_line).collect()
}

pub(super) fn untested(resend: &Resend, reason: &str) -> Comparison {
    Comparison {
        agreement: Agreement::Untested,
        endpoints: endpoints(resend, 0),
        summary: single_line(reason),
        cause: String::new(),
        details: vec![],
        brief: vec![],
        signs: vec![],
    }
}

pub(super) fn doubtful(resend: &Resend, reason: &str) -> Comparison {
    Comparison {
        agreement: Agreement::Doubtful,
        ..untested(resend, reason)
    }
}

fn statuses(record: &ResendRecord, separator: &str) -> String {
    let all = record
        .answers
        .iter()
        .flatten()
        .map(|it| it.status.to_string());
    Vec::from_iter(all).join(separator)
}

fn shown(values: &[String]) -> String {
    let short = |it: &String| String::from_iter(it.chars().take(VALUE_MAX));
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
        Difference::Later { index, values } => {
            let answers = [record, &reference.record].map(|it| it.after[*index].as_ref());
            let request = &answers[0].or(answers[1])?.request;
            let [own, other] = match values {
                Some((pattern, values)) => values
                    .each_ref()
                    .map(|it| format!("has {}", field(pattern, it))),
                None => answers.map(|it| {
                    it.map_or("cannot be sent".into(), |it| format!("gets {}", it.status))
                }),
            };
            [format!("then {request} {own}"), format!("then it {other}")]
        }
    })
}

fn pair_summary(resend: &Resend, record: &ResendRecord, references: &[Reference]) -> String {
    let names = endpoints(resend, 0);
    let partner = if resend.request == resend.with {
        "its copy"
    } else {
        &names[1]
    };
    let serial = references.iter().filter(|it| it.order.sends == [true; 2]);
    let closest = serial
        .clone()
        .find_map(|it| Some((it, contrast(record, it)?)));
    let (own, in_turn) = match closest {
        Some((reference, [own, other])) => (
            format!(", {own}"),
            vec![format!("{}, {other}", statuses(&reference.record, " and "))],
        ),
        None => {
            let mut all = Vec::from_iter(serial.map(|it| statuses(&it.record, " and ")));
            all.truncate(if resend.request == resend.with { 1 } else { 2 });
            all.dedup();
            (String::new(), all)
        }
    };
    let (together, in_turn) = (statuses(record, " and "), in_turn.join(", or "));
    format!(
        "{} with {partner}: together: {together}{own}; in turn: {in_turn}",
        names[0]
    )
}

fn cut_summary(resend: &Resend, record: &ResendRecord, references: &[Reference]) -> String {
    let name = |it: &Reference| match it.order.sends {
        [true, true] => "done and retried",
        [false, false] => "not done",
        _ => "done",
    };
    let mut sides = Vec::<(&str, [String; 2])>::new();
    for reference in references {
        let is_new = sides.iter().all(|it| it.0 != name(reference));
        sides.extend(
            contrast(record, reference)
                .filter(|_| is_new)
                .map(|it| (name(reference), it)),
        );
    }
    let first = sides.first().map(|it| &it.1[0]);
    let own = first.map_or(String::new(), |it| format!(", {it}"));
    let others = String::from_iter(sides.iter().map(|(name, both)| {
        let [own, other] = both.each_ref().map(|it| it.trim_start_matches("then "));
        // Each reference may differ from the run in another response.
        match first == Some(&both[0]) {
            true => format!("; {name}: {other}"),
            false => format!("; also {own}; {name}: {other}"),
        }
    }));
    let (name, statuses) = (
        &endpoints(resend, 0)[0],
        statuses(record, ", and its retry "),
    );
    format!("{name} with a cut: it gets {statuses}{own}{others}")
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
        let status = answers[index].as_ref().map_or(0, |it| it.status.0);
        (index, String::new(), vec![status.to_string()])
    };
    let mut all = BTreeSet::from([status(0), status(1)]);
    for reference in references {
        match &reference.difference {
            Some(Difference::Repeated { pattern, values }) => {
                let own = &values[1 - reference.record.last];
                all.extend([0, 1].map(|it| (it, pattern.clone(), vec![own.clone()])));
            }
            Some(Difference::Later { index, values }) => {
                let own = values
                    .clone()
                    .map(|(pattern, [own, _])| (index + 2, pattern, own));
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
        summary: single_line(&summary),
        cause: String::new(),
        details: vec![],
        brief: vec![],
        signs: vec![],
    };
    if agreement == Agreement::Race {
        comparison.signs = signs(record, references);
    }
    if matches!(agreement, Agreement::Race | Agreement::HalfDone) {
        let sent = |it: &Answer| format!("{} {}", it.request, it.sent).trim_end().to_string();
        let [first, second] = record.answers.each_ref().map(|it| it.as_ref().map(sent));
        let second = second.map(|it| match resend.with {
            None => "its retry".to_string(),
            Some(_) if Some(&it) == first.as_ref() => "its copy".to_string(),
            Some(_) => it,
        });
        let second = second.map_or(String::new(), |it| format!(", and B is {it}"));
        let requests = format!("A is {}{second}", first.unwrap_or_default());
        let lines = |calls| {
            [&requests]
                .into_iter()
                .chain(calls)
                .map(|it| single_line(it))
                .collect()
        };
        (comparison.details, comparison.brief) = (lines(&record.calls), lines(&record.main_calls));
        comparison.cause = single_line(&cause(resend, record));
    }
    comparison
}
