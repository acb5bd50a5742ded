//! Decides whether a run that every checker accepts has tested anything.
//!
//! Unlike a checker, this reads the effects of faults. It can only turn `valid` into `unknown`, so
//! an effect never excuses a violation.

use crate::{
    Verdict, early_faults::check_fault_times, no_panic, no_workload, readiness::check_readiness,
    replicas_equal,
};
use squall_history::{
    Entry, EntryKind, Event, EventKind, IncidentKind, NodeId, Observation, View, incidents, resent,
    target_nodes,
};
use std::collections::BTreeSet;

/// The name of the `unknown` verdict of a run in which the checkers had too little to compare.
pub const EMPTY_RUN: &str = "empty-run";

/// The name of the `unknown` verdict of a run whose faults all preceded the service's first work.
pub const EARLY_FAULTS: &str = "early-faults";

/// The event recorded at the end of a run whose faults obstructed no message or disk operation.
pub const FAULTS_UNNOTICED: Event = Event::custom(&EventKind {
    name: "faults-unnoticed",
    subject: None,
    about: "nothing used the links and disks that the faults affected",
});

/// The name of an optional service-specific checker that compares the final reads of several nodes.
pub const CONVERGENCE: &str = "convergence";

/// Returns an `unknown` verdict named [`EMPTY_RUN`] or [`EARLY_FAULTS`] if all `verdicts` are valid,
/// but the run tested nothing. [`check_history`](crate::check_history) includes this verdict.
pub fn check_empty_run(
    history: &[Entry],
    verdicts: &[(&'static str, Verdict)],
) -> Option<(&'static str, Verdict)> {
    if verdicts.iter().any(|(_, it)| *it != Verdict::Valid) {
        return None;
    }
    // A recording of a real cluster has no heal, and no facts about nodes or faults.
    let running = history.iter().rev().find_map(|entry| match &entry.what {
        EntryKind::Healed { nodes, .. } => Some(nodes.len()),
        _ => None,
    })?;
    let view = View::new(history);
    let compares = |checker| running > 1 && verdicts.iter().any(|(name, _)| *name == checker);
    let reason = unready_nodes(&view)
        .or_else(|| unfinished_command(&view, verdicts))
        .or_else(|| no_success(history))
        .or_else(|| compares(replicas_equal::CHECKER.name).then(|| single_state(&view))?)
        .or_else(|| compares(CONVERGENCE).then(|| single_reader(history))?);
    match reason {
        Some(reason) => Some((EMPTY_RUN, Verdict::Unknown(reason))),
        None => Some((EARLY_FAULTS, Verdict::Unknown(check_fault_times(history)?))),
    }
}

/// Describes the nodes that are not ready, for a scenario that leaves out the `liveness` checker.
fn unready_nodes(view: &View<'_>) -> Option<String> {
    match check_readiness(view) {
        Verdict::Valid => None,
        Verdict::Unknown(reason) => Some(reason),
        Verdict::Invalid(witness) => Some(witness.summary),
    }
}

/// Describes a command that did not finish, or a failed check that no checker was there to report.
fn unfinished_command(view: &View<'_>, verdicts: &[(&'static str, Verdict)]) -> Option<String> {
    let reports_checks = verdicts.iter().any(|it| it.0 == no_panic::CHECKER.name);
    incidents(view.entries().map(|(_, entry)| entry)).find_map(|(_, host, incident)| match incident
        .kind
    {
        IncidentKind::Unfinished => Some(incident.message),
        IncidentKind::FailedCheck | IncidentKind::FailedCommand
            if !reports_checks && !incident.is_expected =>
        {
            Some(format!("{host} {incident}. Add `no-panic` to `checkers`"))
        }
        _ => None,
    })
}

fn no_success(history: &[Entry]) -> Option<String> {
    if let Some((_, comparison)) = resent(history) {
        return comparison
            .filter(|it| !it.agreement.is_decided())
            .map(|it| it.summary);
    }
    let mut error = "none completed";
    for entry in history {
        match &entry.what {
            _ if no_workload::is_success(entry) => return None,
            _ if no_workload::is_declaration(entry) => return no_workload::nothing_tested(history),
            EntryKind::Fail { why, .. } | EntryKind::Info { why, .. } => error = why,
            _ => {}
        }
    }
    Some(format!(
        "no operation succeeded ({error}). Check that the service starts and that clients reach it"
    ))
}

/// Describes a run in which only one node reported a state.
fn single_state(view: &View<'_>) -> Option<String> {
    let mut reporters = view.observations().filter_map(|(_, node, observation)| {
        matches!(
            observation,
            Observation::Apply { .. } | Observation::Final { .. }
        )
        .then_some(node)
    });
    let first = reporters.next()?;
    reporters.all(|node| node == first).then(|| {
        format!(
            "only {first} reported its state, so no replicas were compared. Report the state of \
             every node, or list `checkers` without `replicas-equal`"
        )
    })
}

/// Describes a run in which fewer than two nodes served the final reads.
fn single_reader(history: &[Entry]) -> Option<String> {
    let start = history
        .iter()
        .rposition(|entry| entry.what == EntryKind::FinalReads)?;
    let targets = target_nodes(history);
    let servers = history[start..]
        .iter()
        .filter(squall_history::CommandOp::excluded())
        .filter_map(|entry| match &entry.what {
            EntryKind::Ok { op, .. } => Some(targets.get(op).copied()),
            _ => None,
        });
    // A read whose node is unknown may have reached any node.
    let servers: BTreeSet<NodeId> = servers.collect::<Option<_>>()?;
    let cause = match Vec::from_iter(servers)[..] {
        [] => "no node served a final read".to_string(),
        [node] => format!("only {node} served the final reads"),
        _ => return None,
    };
    Some(format!(
        "{cause}, so no replicas were compared. Let each node serve the reads that are addressed to \
         it, or list `checkers` without `{CONVERGENCE}`"
    ))
}
