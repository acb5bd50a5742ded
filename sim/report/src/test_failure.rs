//! Describes a failure of `squall test`, without the terms of clusters and scenarios.

use crate::{
    Sweep,
    bugs::{Bug, CauseLine, screen},
    lost_operations::{action, fate},
    plain::{count, flat},
    schedule::{held_position, schedule_lines},
    stalls::suspect_stalls,
};
use squall_history::{
    Entry, Incident, IncidentKind, SimTime, View, calls::parse_trigger, incidents,
};
use squall_judge::Verdict;

/// The lines of a failure besides its heading, its id, its page and its command.
const BODY_LINES: usize = screen::LINES_MAX - 4;

/// The start of the line that follows the message of a Rust panic.
const BACKTRACE_NOTE: &str = "note: run with `RUST_BACKTRACE";

fn field(label: &str, lines: impl IntoIterator<Item = String>) -> String {
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    labels
        .zip(lines)
        .map(|(label, line)| format!("  {label:<8}{}\n", flat(&line)))
        .collect()
}

/// Returns a statement whose first line is the first of `lines`, if there are any.
fn list(label: &'static str, lines: impl IntoIterator<Item = String>) -> Option<CauseLine> {
    let mut lines = lines.into_iter();
    Some(CauseLine::list(label, lines.next()?, lines))
}

fn headline(incident: &Incident) -> String {
    let message = &incident.message;
    match incident.kind {
        IncidentKind::FailedTest => message.clone(),
        IncidentKind::HungTest => format!("deadlock or hang: {message} (see --simulated-timeout)"),
        IncidentKind::FailedCheck => format!("the {message}"),
        _ => format!("the program {incident}"),
    }
}

fn stalls(history: &[Entry], at: SimTime) -> Vec<String> {
    let Verdict::Invalid(witness) = Verdict::invalid("", at, String::new()) else {
        return vec![];
    };
    suspect_stalls(history, &witness)
        .iter()
        .map(|(.., stall)| stall.to_string())
        .collect()
}

impl Sweep {
    /// Describes a bug of a test program. `history` is that of the run with only the needed faults, if
    /// there is one, or else of the example. `crash` names its crash point, if it has one.
    pub fn describe_test_bug(
        &self,
        bug: &Bug<'_>,
        history: &[Entry],
        crash: Option<&str>,
    ) -> String {
        let (record, diagnosis, view) = (bug.example, self.diagnosis(bug), View::new(history));
        let incident = incidents(history).find(|(.., it)| !it.is_expected);
        let reason = incident
            .as_ref()
            .map_or(diagnosis.reason.to_string(), |it| headline(&it.2));
        let mut out = format!("seed {}: {}\n", flat(&record.seed), flat(&reason));
        let (id, runs) = (bug.key.id(), count(bug.count(), "run"));
        out += &field("bug", [format!("{id}: {runs}, {}", bug.title())]);
        let holds = schedule_lines(&diagnosis.stacks);
        let call = view.observations().find_map(|(.., it)| parse_trigger(it));
        let crash = crash.map(|it| format!("{it}, {}", call.map_or("after the exit", |it| it.1)));
        let mut lines = Vec::from_iter(list("holds", holds.clone()));
        if let Some((at, ..)) = incident.as_ref().filter(|_| holds.is_empty()) {
            lines.extend(list("stalls", stalls(history, *at)));
        }
        lines.extend(list("crash", crash.or(call.map(|it| it.1.to_string()))));
        if let Some(cause) = bug.cause() {
            lines.extend(
                diagnosis
                    .brief
                    .iter()
                    // The program's own output follows.
                    .filter(|it| !holds.contains(&it.text) && it.label != "log")
                    .cloned(),
            );
            if let Some(text) = held_position(&diagnosis.stacks).and_then(|it| cause.lateness(&it))
                && let Some(line) = lines.iter_mut().find(|it| it.label == "cause")
            {
                line.text = text;
            }
        } else {
            let lost = (diagnosis.violation).and_then(|it| it.lost_file_operations.as_ref());
            if let Some(lost) = lost {
                lines.extend(list(
                    "lost",
                    lost.listed
                        .iter()
                        .map(|it| format!("{}: {}", action(it), fate(it))),
                ));
                lines.push(CauseLine::new("cause", lost.standing()));
            }
            let places = diagnosis.brief.iter().filter(|it| it.label == "where");
            lines.extend(places.filter(|it| !holds.contains(&it.text)).cloned());
        }
        let output = incident.iter().flat_map(|it| &it.2.output);
        // It would take the place of the error in a short excerpt.
        let output = output.filter(|it| !it.starts_with(BACKTRACE_NOTE));
        let output = Vec::from_iter(output.map(|line| format!("| {line}")));
        // A test runner states the failure last.
        let used = lines
            .iter()
            .map(|it| 1 + it.items.len().min(2))
            .sum::<usize>();
        let shown = BODY_LINES.saturating_sub(used).max(2);
        lines.extend(list(
            "output",
            output[output.len().saturating_sub(shown)..].to_vec(),
        ));
        for line in screen::fit(lines, BODY_LINES) {
            out += &field(line.label, std::iter::once(line.text).chain(line.items));
        }
        let page = diagnosis.smallest.iter();
        out += &field("page", page.map(|dir| format!("{dir}/report.html")));
        let next = bug.cause().and(diagnosis.next.as_ref());
        out.extend(
            next.or(diagnosis.commands.first())
                .map(|it| format!("  {it}\n")),
        );
        out
    }
}
