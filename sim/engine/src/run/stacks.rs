//! Selects the captured stacks that explain a run's verdict.

use squall_collections::DynSort;
use squall_history::{
    Entry, Incident, IncidentKind, SimTime,
    stacks::{DumpReason, StackDump},
};
use squall_judge::{Finding, NO_PANIC, Verdict, finding_of, named_hosts};
use squall_machine::StackLog;
use squall_report::RunReport;

pub(super) fn explaining(report: &RunReport, history: &[Entry], log: &StackLog) -> Vec<StackDump> {
    let mut dumps = Vec::new();
    for (checker, verdict) in &report.verdicts {
        match (*checker, verdict) {
            (NO_PANIC, Verdict::Invalid(witness))
                if witness.kind == IncidentKind::HungTest.name() =>
            {
                dumps.extend(stuck(log, witness.at, &witness.summary))
            }
            (NO_PANIC, Verdict::Invalid(witness)) => {
                dumps.extend(crash(log, &finding_of(NO_PANIC, witness, history)))
            }
            ("liveness", Verdict::Invalid(witness)) => {
                dumps.extend(stuck(log, witness.at, &witness.summary))
            }
            ("liveness", Verdict::Unknown(why)) => dumps.extend(stuck(log, SimTime::MAX, why)),
            (name, Verdict::Unknown(_)) if name == IncidentKind::Aborted.name() => {
                dumps.extend(log.dumps(&|dump| dump.reason == DumpReason::Aborted))
            }
            _ => {}
        }
    }
    dumps.dyn_sort_by_key(|dump| dump.reason != DumpReason::Crash);
    if report
        .verdicts
        .iter()
        .any(|(_, verdict)| matches!(verdict, Verdict::Invalid(_)))
    {
        dumps.extend(log.dumps(&|dump| dump.reason == DumpReason::Held));
    }
    dumps
}

fn crash(log: &StackLog, finding: &Finding) -> Option<StackDump> {
    let witness = &finding.witness;
    let host = finding.host?.to_string();
    // The violation may be recorded a whole window after the crash, by the node's own clock.
    let dumps = log.dumps(&|dump| {
        dump.reason == DumpReason::Crash
            && dump.host == host
            && (dump.at..=dump.at + 2 * Incident::EXIT_WINDOW).contains(&witness.at)
    });
    if finding.assertion().is_some() {
        // The state of the thread that failed an assertion is the start of the incident.
        return dumps.into_iter().find(|dump| {
            dump.stacks
                .iter()
                .flat_map(|stack| &stack.threads)
                .any(|thread| witness.summary.contains(&thread.state))
        });
    }
    let function = finding.function.as_deref();
    dumps.into_iter().max_by_key(|dump| {
        let mut frames = dump.stacks.iter().flat_map(|stack| &stack.frames);
        function.is_some() && frames.any(|frame| frame.function.as_deref() == function)
    })
}

/// Returns the capture that is closest to `at`, starting with the first node that `summary` names.
fn stuck(log: &StackLog, at: SimTime, summary: &str) -> Vec<StackDump> {
    let headers = log
        .headers()
        .into_iter()
        .filter(|header| header.reason == DumpReason::Stuck);
    let closest = headers
        .map(|header| header.at)
        .min_by_key(|dumped_at| dumped_at.0.abs_diff(at.0));
    let mut dumps = log.dumps(&|dump| dump.reason == DumpReason::Stuck && Some(dump.at) == closest);
    dumps.dyn_sort_by_key(|dump| {
        let is_named = named_hosts(summary).any(|host| host.to_string() == dump.host);
        (
            !is_named,
            !dump.stacks.iter().any(|stack| stack.is_suspect),
            dump.host.clone(),
        )
    });
    dumps
}
