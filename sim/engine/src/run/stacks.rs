//! Selects the captured stacks that explain a run's verdict.

use squall_collections::DynSort;
use squall_history::{
    Entry, EntryKind, Incident, IncidentKind, Party, SimTime,
    stacks::{DumpReason, StackDump},
};
use squall_judge::{Finding, NEVER_READY, NO_PANIC, NOT_PROBED, Verdict, finding_of};
use squall_machine::StackLog;
use squall_report::RunReport;
use std::collections::BTreeSet;

pub(super) fn explaining(report: &RunReport, history: &[Entry], log: &StackLog) -> Vec<StackDump> {
    let mut dumps = Vec::new();
    for (checker, verdict) in &report.verdicts {
        match (*checker, verdict) {
            (NO_PANIC, Verdict::Invalid(witness))
                if witness.kind == IncidentKind::HungTest.name() =>
            {
                dumps.extend(stuck(log, witness.at, &witness.hosts))
            }
            (NO_PANIC, Verdict::Invalid(witness)) => {
                dumps.extend(crash(log, &finding_of(NO_PANIC, witness, history)))
            }
            ("liveness", Verdict::Invalid(witness)) => {
                dumps.extend(stuck(log, witness.at, &witness.hosts))
            }
            ("liveness", Verdict::Unknown(_)) => {
                dumps.extend(stuck(log, SimTime::MAX, &unready_nodes(history)))
            }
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

/// Returns the nodes that were never seen to be ready to serve.
fn unready_nodes(history: &[Entry]) -> BTreeSet<Party> {
    let nodes = history.iter().filter_map(|entry| match entry.what {
        EntryKind::Event { event, node } if event == NEVER_READY || event == NOT_PROBED => node,
        _ => None,
    });
    nodes.map(Party::Node).collect()
}

/// Returns the capture that is closest to `at`, starting with the stacks of `hosts`.
fn stuck(log: &StackLog, at: SimTime, hosts: &BTreeSet<Party>) -> Vec<StackDump> {
    let headers = log
        .headers()
        .into_iter()
        .filter(|header| header.reason == DumpReason::Stuck);
    let closest = headers
        .map(|header| header.at)
        .min_by_key(|dumped_at| dumped_at.0.abs_diff(at.0));
    let mut dumps = log.dumps(&|dump| dump.reason == DumpReason::Stuck && Some(dump.at) == closest);
    dumps.dyn_sort_by_key(|dump| {
        let is_involved = hosts.iter().any(|host| host.to_string() == dump.host);
        (
            !is_involved,
            !dump.stacks.iter().any(|stack| stack.is_suspect),
            dump.host.clone(),
        )
    });
    dumps
}
