//! Describes a failure of `squall test`, without the terms of clusters and scenarios.

use crate::{
    FailureGroup, Sweep,
    bugs::Bug,
    lost_operations::{action, fate},
    plain::{count, flat},
    result::RunResult,
    schedule::schedule_lines,
    stacks::{StackLimits, format_stacks},
    stalls::suspect_stalls,
    sweep::SweepResults,
};
use squall_history::{
    Entry, Incident, IncidentKind, SimTime, View, calls::parse_trigger, internal::incidents,
    stacks::DumpReason,
};
use squall_judge::Verdict;

fn field(label: &str, lines: impl IntoIterator<Item = String>) -> String {
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    labels
        .zip(lines)
        .map(|(label, line)| format!("  {label:<8}{}\n", flat(&line)))
        .collect()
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
    /// Describes the example of `group`, which is a run of a test program with this `history`. `crash`
    /// names its crash point, if it has one.
    pub fn describe_test_failure(
        &self,
        group: &FailureGroup<'_>,
        history: &[Entry],
        crash: Option<&str>,
    ) -> String {
        let record = group.cheapest;
        let result = self.failed_result(&record.scenario, &record.seed);
        let result = result.cloned().unwrap_or_else(|| RunResult::from(record));
        self.describe_test_bug(&Bug::single(&result, record), history, crash)
    }

    /// Like [`Sweep::describe_test_failure`], for a bug. `history` is that of the run with only the
    /// needed faults, if there is one.
    #[doc(hidden)]
    pub fn describe_test_bug(
        &self,
        bug: &Bug<'_>,
        history: &[Entry],
        crash: Option<&str>,
    ) -> String {
        let (record, diagnosis, view) = (bug.record, self.diagnosis(bug), View::new(history));
        let incident = incidents(history).find(|(.., it)| !it.is_expected);
        let reason = incident
            .as_ref()
            .map_or(diagnosis.reason.to_string(), |it| headline(&it.2));
        let mut out = format!("seed {}: {}\n", flat(&record.seed), flat(&reason));
        let (id, runs) = (bug.key.id(), count(bug.count(), "run"));
        out += &field("bug", [format!("{id}: {runs}, {}", bug.title())]);
        let holds = schedule_lines(&diagnosis.stacks);
        if let Some((at, _, incident)) = incident {
            out += &field(
                "output",
                incident.output.iter().map(|line| format!("| {line}")),
            );
            if holds.is_empty() {
                out += &field("stalls", stalls(history, at));
            }
        }
        out += &field("holds", holds);
        let mut stacks = diagnosis.stacks.clone();
        stacks.retain(|it| it.reason != DumpReason::Held);
        out += &field(
            "stacks",
            format_stacks(&stacks, StackLimits::RUN)
                .lines()
                .map(String::from),
        );
        let call = view.observations().find_map(|(.., it)| parse_trigger(it));
        out += &field(
            "crash",
            crash
                .map(|it| format!("{it}, {}", call.map_or("after the exit", |it| it.1)))
                .or(call.map(|it| it.1.to_string())),
        );
        if bug.cause().is_some() {
            for line in &diagnosis.lines {
                let text = std::iter::once(&line.text).chain(&line.items);
                out += &field(line.label, text.cloned());
            }
        } else if let Some(lost) =
            (diagnosis.violation).and_then(|it| it.lost_file_operations.as_ref())
        {
            let listed = lost.listed.iter();
            let listed = listed.map(|it| format!("{}: {}", action(it), fate(it)));
            let more = (lost.omitted > 0).then(|| format!("and {} more", lost.omitted));
            out += &field("lost", listed.chain(more));
            out += &field("cause", [lost.standing().to_string()]);
        }
        let page = diagnosis.smallest.iter();
        out += &field("page", page.map(|dir| format!("{dir}/report.html")));
        out.extend(diagnosis.commands.first().map(|it| format!("  {it}\n")));
        out
    }
}
