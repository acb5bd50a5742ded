//! The parts of a sweep's text report that stand for longer ones, unless the user wants it whole.

use crate::{
    RunStatus, Sweep,
    bugs::CauseLine,
    leads::LEADS,
    plain::{flat, one_line},
    remarks::{DOUBTS, ENDPOINTS, Remark},
    result::RunResult,
    result::claims::LATENESS,
};

/// The most characters of the list of accepted gaps.
const ACCEPTED_MAX: usize = 400;

/// The most scenarios that the report of a passing sweep lists one by one.
const SCENARIOS_MAX: usize = 6;

/// Returns whether the report has only the totals of the scenarios, because all of many have passed.
pub(super) fn is_condensed(sweep: &Sweep) -> bool {
    sweep.is_brief && sweep.selected.len() > SCENARIOS_MAX && sweep.passed()
}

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

/// Returns the counts of crash points, the doubts about all runs, and the accepted gaps.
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
        LATENESS | LEADS => true,
        _ => it.is_limit && !is_condensed(sweep) && sweep.failures().is_empty(),
    };
    let listed = sweep.remarks().into_iter().filter(|(_, it)| is_listed(it));
    out.extend(listed.map(|(scenario, it)| it.to_text(scenario)));
    let accepted = sweep.accepted_gaps();
    if !accepted.is_empty() {
        out += &format!(
            "accepted gaps: {}\n",
            one_line(&accepted.join(", "), ACCEPTED_MAX)
        );
    }
    if let Some((totals, _)) = sweep.assertion_section(0) {
        out += &format!("assertions: {totals}\n");
    }
    out
}
