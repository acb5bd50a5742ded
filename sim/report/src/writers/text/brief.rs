//! The parts of a sweep's text report that stand for longer ones, unless the user wants it whole.

use crate::{
    RunStatus, Sweep,
    bugs::CauseLine,
    leads::LEADS,
    plain::{count, flat, one_line},
    remarks::{DOUBTS, ENDPOINTS, Remark},
    result::RunResult,
    result::claims::LATENESS,
};

/// The most characters of the example of what was not tested.
const EXAMPLE_MAX: usize = 200;

/// Returns the statement of what happened in the run `record`.
pub(super) fn reason(record: &RunResult, text: &str) -> CauseLine {
    // A crash's reason is its standard error. In a checker's reason, a line break is part of a key
    // or a value.
    if matches!(record.verdict, RunStatus::Invalid | RunStatus::Unknown) {
        return CauseLine::new("reason", text.replace('\n', "\\n"));
    }
    let mut lines = text.trim_end().lines().map(str::to_string);
    CauseLine::list("reason", lines.next().unwrap_or_default(), lines)
}

/// Returns the counts of crash points, the doubts about all runs, and one line on what was not tested.
pub(super) fn limits(sweep: &Sweep) -> String {
    let mut out = String::from_iter(
        sweep
            .crash_sections()
            .map(|(heading, _)| flat(&heading) + "\n"),
    );
    out.extend(
        sweep
            .general_warnings()
            .iter()
            .map(|it| format!("warning: {it}\n")),
    );
    // A doubt that keeps the sweep from passing is among its problems.
    let is_listed = |it: &Remark| match it.label {
        DOUBTS => sweep.word() != "UNKNOWN",
        ENDPOINTS => sweep.failures().is_empty(),
        _ => it.label == LATENESS || it.label == LEADS,
    };
    let listed = sweep.remarks().into_iter().filter(|(_, it)| is_listed(it));
    out.extend(listed.map(|(scenario, it)| it.to_text(scenario)));
    let accepted = sweep.accepted_gaps();
    if !accepted.is_empty() {
        out += &format!(
            "accepted gaps: {}\n",
            one_line(&accepted.join(", "), 2 * EXAMPLE_MAX)
        );
    }
    let mut gaps = sweep.missed_goals();
    let remarks = sweep
        .remarks()
        .into_iter()
        .filter(|(_, it)| it.is_limit && !is_listed(it));
    gaps.extend(remarks.map(|(scenario, it)| it.heading(scenario)));
    gaps.extend(
        sweep
            .assertion_gaps()
            .into_iter()
            .filter(|_| !sweep.context.strict),
    );
    gaps.extend(
        sweep
            .coverage_gaps()
            .iter()
            .map(|(scenario, gap)| format!("{scenario}: {gap}")),
    );
    for reach in sweep.unreached() {
        gaps.extend(
            reach
                .lines()
                .iter()
                .skip(1)
                .map(|it| format!("{}: {it}", reach.scenario)),
        );
    }
    out.extend(gaps.first().map(|first| match gaps.len() as u64 {
        1 => format!("not tested: {}\n", flat(first)),
        all => format!(
            "not tested: {}, which --verbose lists, such as {}\n",
            count(all, "gap"),
            one_line(first, EXAMPLE_MAX)
        ),
    }));
    out
}
