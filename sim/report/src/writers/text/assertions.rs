//! The lines about assertions in the text report of a run.

use crate::{
    RunReport,
    chart::sorted_violations,
    coverage::{assessment::Shortfall, sections::totals},
    plain::flat,
};
use squall_history::{
    Entry, EntryKind, Incident, IncidentKind, Observation, assertions::AssertionSummary,
};

/// The number of further failures that are listed.
const LINES_MAX: usize = 10;

pub(super) fn assertion_lines(report: &RunReport, history: &[Entry]) -> String {
    let Some(summary) = AssertionSummary::of(history) else {
        return String::new();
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

/// Lists the failures behind the only one that the `no-panic` checker reports.
fn other_failures(report: &RunReport, history: &[Entry]) -> String {
    use IncidentKind::{Aborted, RestartLoop, UnclearFailure, Unfinished};
    let shown = sorted_violations(report);
    if shown
        .iter()
        .all(|(checker, _)| *checker != crate::cause::NO_PANIC)
    {
        return String::new();
    }
    let mut lines = history.iter().filter_map(|entry| {
        let EntryKind::Node { node, saw } = &entry.what else {
            return None;
        };
        let phrase = match saw {
            Observation::Panicked { message } => format!("panicked: {message}"),
            _ => Incident::of(saw)
                .filter(|it| {
                    !it.is_expected
                        && !matches!(it.kind, Aborted | RestartLoop | UnclearFailure | Unfinished)
                })?
                .to_string(),
        };
        let text = format!("{} {phrase}", Incident::host(*node, saw));
        shown
            .iter()
            .all(|(_, it)| it.summary != text)
            .then(|| format!("also        at {}: {}\n", entry.t, flat(&text)))
    });
    let listed: String = lines.by_ref().take(LINES_MAX).collect();
    match lines.count() {
        0 => listed,
        more => format!("{listed}            and {more} more\n"),
    }
}
