//! Selects the captured stacks that explain a run's verdict.

use squall_history::{
    Incident, IncidentKind, SimTime,
    stacks::{DumpReason, StackDump},
};
use squall_judge::{Verdict, Witness};
use squall_machine::StackLog;
use squall_report::RunReport;

pub(super) fn explaining(report: &RunReport, log: &StackLog) -> Vec<StackDump> {
    let mut dumps = Vec::new();
    for (checker, verdict) in &report.verdicts {
        match (*checker, verdict) {
            ("no-panic", Verdict::Invalid(it)) if it.kind == IncidentKind::HungTest.name() => {
                dumps.extend(stuck(log, it.at, &it.summary))
            }
            ("no-panic", Verdict::Invalid(witness)) => dumps.extend(crash(log, witness)),
            ("liveness", Verdict::Invalid(it)) => dumps.extend(stuck(log, it.at, &it.summary)),
            ("liveness", Verdict::Unknown(why)) => dumps.extend(stuck(log, SimTime::MAX, why)),
            _ => {}
        }
    }
    dumps.sort_by_key(|it| it.reason != DumpReason::Crash);
    dumps
}

fn crash(log: &StackLog, witness: &Witness) -> Option<StackDump> {
    // The violation may be recorded a whole window after the crash, by the node's own clock.
    let dumps = log.dumps(&|it| {
        it.reason == DumpReason::Crash
            && witness.summary.split(' ').next() == Some(&it.host)
            && (it.at..=it.at + 2 * Incident::EXIT_WINDOW).contains(&witness.at)
    });
    if Incident::parse_assertion(&witness.summary).is_some() {
        // The state of the thread that failed an assertion is the start of the incident.
        return dumps.into_iter().find(|dump| {
            dump.stacks
                .iter()
                .flat_map(|it| &it.threads)
                .any(|it| witness.summary.contains(&it.state))
        });
    }
    let (_, function) = Incident::split_function(&witness.summary);
    dumps.into_iter().max_by_key(|dump| {
        let mut frames = dump.stacks.iter().flat_map(|it| &it.frames);
        function.is_some() && frames.any(|it| it.function.as_deref() == function)
    })
}

/// Returns the capture that is closest to `at`, starting with the first node that `summary` names.
fn stuck(log: &StackLog, at: SimTime, summary: &str) -> Vec<StackDump> {
    let headers = log
        .headers()
        .into_iter()
        .filter(|it| it.reason == DumpReason::Stuck);
    let closest = headers.map(|it| it.at).min_by_key(|it| it.0.abs_diff(at.0));
    let mut dumps = log.dumps(&|it| it.reason == DumpReason::Stuck && Some(it.at) == closest);
    dumps.sort_by_key(|dump| {
        let is_named = summary.split([' ', ',']).any(|word| word == dump.host);
        (
            !is_named,
            !dump.stacks.iter().any(|it| it.is_suspect),
            dump.host.clone(),
        )
    });
    dumps
}
