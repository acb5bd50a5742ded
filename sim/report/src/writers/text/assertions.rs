//! The lines about assertions in the text report of a run.

use crate::{
    RunReport,
    chart::by_time,
    coverage::{sections::Shortfall, sections::totals},
    plain::flat,
};
use squall_collections::DynSort;
use squall_history::{Entry, assertion_summary, log_summary};
use squall_judge::{NEVER, NO_PANIC, Witness, broken_expectations, program_findings, rows};

/// The number of further failures that are listed.
const LINES_MAX: usize = 10;

pub(super) fn assertion_lines(report: &RunReport, history: &[Entry]) -> String {
    let Some(summary) = assertion_summary(history) else {
        let has_invariants = log_summary(history).is_some_and(|it| it.has_tested_invariant());
        return if has_invariants || report.violated().contains(&NEVER) {
            other_failures(report, history)
        } else {
            String::new()
        };
    };
    let mut out = format!("assertions  {}\n", totals(&summary)) + &other_failures(report, history);
    for message in Shortfall::NeverSent.list(&summary) {
        out += &format!(
            "warning: a fault waits for {message}, which no program declared or sent in this run. Check its spelling\n"
        );
    }
    if let Some(at) = summary.late_setup {
        out += &format!(
            "warning: the setup message arrived at {at}, after the test had begun. To wait for it, add `setup: [wait: setup-message]` to the system file\n"
        );
    }
    out
}

/// Lists the failures of programs, and the scenario's broken assertions, behind the first one of each row.
fn other_failures(report: &RunReport, history: &[Entry]) -> String {
    let mut all = Vec::new();
    if report.violated().contains(&NO_PANIC) {
        all.extend(program_findings(history));
    }
    if report.violated().contains(&NEVER) {
        let broken = broken_expectations(history).into_iter();
        all.extend(broken.map(|(_, finding)| finding));
    }
    if all.is_empty() {
        return String::new();
    }
    let rows = rows(&report.verdicts, history);
    let shown = by_time(&rows);
    all.retain(|it| {
        shown
            .iter()
            .all(|(_, first)| first.summary != it.witness.summary)
    });
    all.dyn_sort_by_key(|it| it.witness.at);
    let line = |it: &Witness| format!("also        at {}: {}\n", it.at, flat(&it.summary));
    let mut lines = all.iter().map(|it| line(&it.witness));
    let listed: String = lines.by_ref().take(LINES_MAX).collect();
    match lines.count() {
        0 => listed,
        more => format!("{listed}            and {more} more\n"),
    }
}
