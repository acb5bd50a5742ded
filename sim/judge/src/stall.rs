//! Adds to the verdict of `liveness` what a run has learned about a service that stopped making
//! progress: that this happened between two faults, and whether a restart cures it.

use crate::{Verdict, Witness, disk_errors::DiskErrors};
use squall_history::{
    Entry, EntryKind, Event, EventKind, NodeId, Observation, Party, SimTime, View, format_duration,
};
use std::{collections::BTreeSet, time::Duration};

/// The event recorded when the next fault starts to wait for progress.
pub const FAULTS_HELD: Event = Event::custom(&EventKind {
    name: "faults-held",
    subject: None,
    about: "the next fault waited, because writes kept failing although no fault was active",
});

/// The event recorded if that wait ends without progress. The heal follows at once.
pub const FAULTS_ABANDONED: Event = Event::custom(&EventKind {
    name: "faults-abandoned",
    subject: None,
    about: "the remaining faults did not fire, because the service had stopped making progress",
});

/// The event recorded if a service that missed the deadline recovers once the nodes that had disk
/// errors are restarted.
pub const RESTART_HELPED: Event = Event::custom(&EventKind {
    name: "restart-helped",
    subject: None,
    about: "the service recovered once the nodes that had disk errors were restarted",
});

/// The event recorded if such a restart does not make the service recover.
pub const RESTART_DID_NOT_HELP: Event = Event::custom(&EventKind {
    name: "restart-did-not-help",
    subject: None,
    about: "the service did not recover although the nodes that had disk errors were restarted",
});

const ADVICE: &str = "If the service needs a restart after a disk error by design, add \
                      `guarantees: { recovers_from_disk_errors: false }` to the system file";

/// Returns the nodes whose latest process has run while its disk returned errors.
pub fn nodes_with_disk_errors<'h>(history: impl IntoIterator<Item = &'h Entry>) -> Vec<NodeId> {
    let (mut disks, mut nodes) = (DiskErrors::default(), BTreeSet::new());
    for entry in history {
        if let EntryKind::Node { node, saw } = &entry.what {
            disks.observe(*node, saw);
            nodes.insert(*node);
        }
    }
    nodes.retain(|node| disks.has_failed(*node));
    Vec::from_iter(nodes)
}

/// Returns the time of the last occurrence of `wanted`.
fn time_of(view: &View<'_>, wanted: Event) -> Option<SimTime> {
    let is_match =
        |it: &&Entry| matches!(it.what, EntryKind::Event { event, .. } if event == wanted);
    let entries = view.entries().map(|(_, entry)| entry);
    entries.filter(is_match).last().map(|entry| entry.t)
}

/// Describes the wait after which the remaining faults were abandoned, if there was one.
fn describe_stall(view: &View<'_>) -> Option<String> {
    let (end, start) = time_of(view, FAULTS_ABANDONED).zip(time_of(view, FAULTS_HELD))?;
    let length = Duration::from_secs(end.since(start).as_secs_f64().round() as u64);
    Some(format!(
        "the faults due from {start} on did not fire, because the service then made no progress for \
         {} although no fault was active",
        format_duration(length)
    ))
}

/// Adds advice to `witness` if a disk error may have caused the violation. It goes into the summary,
/// because the summary of a sweep shows no details.
fn add_disk_error_advice(view: &View<'_>, witness: &mut Witness) {
    let entries = || view.entries().map(|(_, entry)| entry);
    // Only the nodes of a system file report their readiness.
    let has_system_file = entries().any(|entry| {
        matches!(&entry.what, EntryKind::Node { saw: Observation::Reached { place }, .. }
            if place == "node-ready")
    });
    let nodes = nodes_with_disk_errors(entries().take_while(|entry| entry.t <= witness.at));
    if nodes.is_empty() || !has_system_file {
        return;
    }
    witness.hosts.extend(nodes.iter().copied().map(Party::Node));
    let nodes = Vec::from_iter(nodes.iter().map(NodeId::to_string)).join(", ");
    let advice = if time_of(view, RESTART_HELPED).is_some() {
        format!("A restart of {nodes}, which had disk errors, cured this. {ADVICE}")
    } else if time_of(view, RESTART_DID_NOT_HELP).is_some() {
        format!("A restart of {nodes}, which had disk errors, did not cure this")
    } else {
        format!("Disk errors were injected on {nodes}, and no restart followed. {ADVICE}")
    };
    witness.summary = format!("{}. {advice}", witness.summary.trim_end_matches('.'));
}

/// Returns whether a write or a command succeeded in the time allowed after the heal.
fn has_resumed(view: &View<'_>) -> bool {
    let period = view.entries().find_map(|(_, entry)| match entry.what {
        EntryKind::Healed { within, .. } => Some(entry.t..entry.t + Duration::from_nanos(within)),
        _ => None,
    });
    let ops = view.ops();
    let only_reads = ops.iter().all(|op| !op.ask.is_plain_write());
    ops.iter().any(|op| {
        (only_reads || op.ask.is_plain_write())
            && op.output().is_some()
            && period.as_ref().is_some_and(|it| it.contains(&op.invoked))
    })
}

/// Completes `verdict`. A run whose faults were abandoned does not pass, even if it then recovered.
pub(crate) fn complete(view: &View<'_>, mut verdict: Verdict) -> Verdict {
    match (&mut verdict, describe_stall(view)) {
        (Verdict::Invalid(witness), stall) => {
            let stall = stall.map(|text| format!("The heal came early: {text}."));
            witness.details.extend(stall);
            add_disk_error_advice(view, witness);
        }
        // Without `has_resumed`, a violation that a sweep has set aside would become unknown.
        (Verdict::Valid, Some(stall)) if has_resumed(view) => {
            return Verdict::Unknown(format!(
                "{stall}. It recovered after the heal, which also gives the clients longer \
                 timeouts. Raise `liveness.within` or `clients.timeout`"
            ));
        }
        _ => {}
    }
    verdict
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{BootData, DiskHealth};

    #[test]
    fn advice_follows_the_result_of_the_restart() {
        let node = NodeId(1);
        let observed = |saw| EntryKind::Node { node, saw };
        let [failing, sound] = [DiskHealth::Failing, DiskHealth::Sound]
            .map(|disk| observed(Observation::Disk { disk }));
        let ready = observed(Observation::Reached {
            place: "node-ready".into(),
        });
        let boot = observed(Observation::Booted {
            incarnation: 2,
            data: BootData::Kept,
        });
        // Each entry has its index as its time.
        let advice = |violated: u64, result: Option<Event>| {
            let result = result.map(|event| EntryKind::Event { event, node: None });
            let all = [&ready, &failing, &sound, &boot].into_iter().cloned();
            let entries = all.chain(result).zip(0..);
            let history = Vec::from_iter(entries.map(|(what, t)| Entry {
                t: SimTime(t),
                what,
            }));
            let mut witness = Witness::new("stuck", SimTime(violated), vec![], "Stuck.".into());
            add_disk_error_advice(&View::new(&history), &mut witness);
            let advice = witness.summary.strip_prefix("Stuck. ").map(str::to_string);
            assert_eq!(witness.hosts.contains(&Party::Node(node)), advice.is_some());
            advice
        };
        assert_eq!((advice(0, None), advice(3, None)), (None, None));
        let is_advised = |result| advice(2, result).unwrap().ends_with(ADVICE);
        let results = [None, Some(RESTART_HELPED), Some(RESTART_DID_NOT_HELP)];
        assert_eq!(results.map(is_advised), [true, true, false]);
    }
}
