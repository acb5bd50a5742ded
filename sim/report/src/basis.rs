//! The basis of a pass: what the user's tests showed under faults, and what happened only late.

use crate::{RunReport, plain::one_line};
use serde::{Deserialize, Serialize};
use squall_collections::Collect;
use squall_history::{
    Entry, EntryKind, Event, ExamMark, ExamPart, Loss, LossStep, NodeId, Notice, Omission,
    command_results, exam_mark, list_nodes,
};
use squall_judge::{DELIVERED_LATE, RECOVERED_LATE};
use std::collections::BTreeMap;

/// The maximum number of characters of an example.
pub(crate) const EXAMPLE_MAX: usize = 200;

/// The results of one command's tests under faults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TestCounts {
    /// The number of tests that passed with responses both before and after the start of a fault.
    pub(crate) passed_across_fault: u64,
    /// The number of failed executions that an outage explained.
    pub(crate) explained_by_outage: u64,
    /// One of those failures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) example: Option<String>,
}

/// Something that a service can do later than expected without violating a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Late {
    Recovery,
    Delivery,
    /// The first write after the loss of a node that follows the heal.
    Loss,
    /// Like `Loss`, but the cluster is about as slow without faults.
    Failover,
}

impl Late {
    const EVENTS: [(Late, Event); 2] = [
        (Late::Recovery, RECOVERED_LATE),
        (Late::Delivery, DELIVERED_LATE),
    ];

    pub(crate) fn describe(self, seconds: f64) -> String {
        let (what, since) = match self {
            Late::Recovery => ("the service recovered", "the faults ended"),
            Late::Delivery => ("the last data arrived", "the faults ended"),
            Late::Loss => ("writes resumed", "the test of a lost node began"),
            Late::Failover => (
                "writes resumed",
                "the loss of a node, which is slow without faults too",
            ),
        };
        format!("{what} {seconds:.1} s after {since}")
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Late::Recovery | Late::Loss => "late recovery",
            Late::Delivery => "late delivery",
            Late::Failover => "slow failover",
        }
    }

    /// Returns what the user can do about it.
    pub(crate) fn advice(self) -> &'static str {
        match self {
            Late::Recovery | Late::Delivery | Late::Loss => {
                "state `liveness.within` to make that a violation"
            }
            Late::Failover => "state `failover` in the system file to save the reruns",
        }
    }
}

/// Returns the results of each command, or none if the run had no fault.
pub(crate) fn tests_of(has_faults: bool, history: &[Entry]) -> BTreeMap<String, TestCounts> {
    let all = has_faults.then(|| command_results(history));
    let counts = all.into_iter().flatten().map(|it| {
        let counts = TestCounts {
            passed_across_fault: it.passed_across_fault,
            explained_by_outage: it.explained,
            example: it.example.map(|text| one_line(&text, EXAMPLE_MAX)),
        };
        (it.command, counts)
    });
    counts.collect_map()
}

/// Returns the steps of the trials in which the healed cluster lost nodes.
fn losses(history: &[Entry]) -> impl Iterator<Item = (Loss, LossStep)> {
    let is_unhealed = |entry: &&Entry| !matches!(entry.what, EntryKind::Healed { .. });
    let healed = history.iter().rev().take_while(is_unhealed);
    healed.filter_map(|entry| match entry.what.notice()? {
        Notice::Loss { loss, step } => Some((loss.clone(), *step)),
        _ => None,
    })
}

/// Returns the nodes whose loss stops writes until the deadline, even without faults.
pub(crate) fn untolerated_loss(history: &[Entry]) -> Vec<NodeId> {
    let found =
        losses(history).find(|(loss, step)| *step == LossStep::NotTolerated && !loss.has_leader());
    found.map_or(vec![], |(loss, _)| loss.lost)
}

/// Returns whether a write has succeeded without some nodes.
pub(crate) fn has_survived_loss(history: &[Entry]) -> bool {
    use LossStep::{Failover, Late, Survived};
    losses(history).any(|(_, step)| matches!(step, Survived(_) | Late(_) | Failover(_)))
}

/// Returns the parts of an exam that the run has completed.
pub(crate) fn taken_parts(history: &[Entry]) -> impl Iterator<Item = ExamPart> {
    history.iter().filter_map(|entry| match exam_mark(entry)? {
        ExamMark::Passed(part) => Some(*part),
        _ => None,
    })
}

/// Describes the parts of the run's exams, with the new leaders and the reason for each needless part.
pub(crate) fn describe_exam(history: &[Entry]) -> Option<String> {
    let (mut taken, mut needless) = (Vec::<String>::new(), BTreeMap::<&str, Vec<&str>>::new());
    let (mut leaders, mut open) = (Vec::new(), None);
    let unfinished = |part: ExamPart| format!("{} (not completed)", part.name());
    for mark in history.iter().filter_map(exam_mark) {
        match mark {
            ExamMark::Began(part) => {
                taken.extend(open.replace(*part).map(unfinished));
                leaders.clear();
            }
            ExamMark::Led(node) if !leaders.contains(node) => leaders.push(*node),
            ExamMark::Passed(part) if leaders.is_empty() => taken.push(part.name().to_string()),
            ExamMark::Passed(part) => {
                let leaders = list_nodes(&std::mem::take(&mut leaders));
                taken.push(format!("{} ({leaders})", part.name()));
            }
            ExamMark::Needless(part, why) => needless.entry(why).or_default().push(part.name()),
            _ => {}
        }
        if let ExamMark::Passed(_) | ExamMark::Needless(..) = mark {
            open = None;
        }
    }
    taken.extend(open.map(unfinished));
    let mut parts = Vec::from_iter((!taken.is_empty()).then(|| taken.join(", ")));
    let omitted = needless.iter();
    parts.extend(omitted.map(|(why, names)| format!("no {}, since {why}", names.join(" or "))));
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// Returns the omissions that the run has recorded.
pub(crate) fn omissions(history: &[Entry]) -> impl Iterator<Item = &Omission> {
    history
        .iter()
        .filter_map(|entry| match entry.what.notice()? {
            Notice::Unchecked(omission) => Some(omission),
            _ => None,
        })
}

fn seconds(nanos: u64) -> f64 {
    (nanos / 1_000_000) as f64 / 1e3
}

/// Returns the seconds that each late thing took.
pub(crate) fn late_of(report: &RunReport, history: &[Entry]) -> BTreeMap<Late, f64> {
    let last = |is_wanted: &dyn Fn(&EntryKind) -> bool| {
        Some(history.iter().rfind(|entry| is_wanted(&entry.what))?.t)
    };
    let delay = |(late, wanted): (Late, Event)| {
        report.facts.events.get(&wanted)?;
        let at = last(&|what| matches!(what, EntryKind::Event { event, .. } if *event == wanted))?;
        let healed = last(&|what| matches!(what, EntryKind::Healed { .. }))?;
        Some((late, seconds(at.0.saturating_sub(healed.0))))
    };
    let mut all = Late::EVENTS.into_iter().filter_map(delay).collect_map();
    for (_, step) in losses(history) {
        let (late, nanos) = match step {
            LossStep::Late(nanos) => (Late::Loss, nanos),
            LossStep::Failover(nanos) => (Late::Failover, nanos),
            _ => continue,
        };
        let longest = all.entry(late).or_insert(0.0);
        *longest = seconds(nanos).max(*longest);
    }
    all
}
