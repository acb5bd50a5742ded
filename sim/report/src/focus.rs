//! The node and the time at which to start looking for the cause of a violation.

use crate::{RunReport, chart::sorted_violations, suspects::involved_nodes};
use squall_history::{Entry, NodeId, OpEnd, SimTime, View};
use squall_judge::Witness;
use std::time::Duration;

/// The time by which to precede a violation that no request has caused.
const LEAD: Duration = Duration::from_millis(50);

/// The place of a run's first violation.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Focus {
    /// The node that received the offending request or that the violation names, if it is known.
    pub node: Option<NodeId>,
    /// The time at which the offending request was invoked, or else a time shortly before `at`.
    pub before: SimTime,
    /// The time at which the violation became certain.
    pub at: SimTime,
    /// A one-line description of the violation.
    pub summary: String,
}

impl Focus {
    /// Returns `None` if the run has no violation.
    pub fn of(report: &RunReport, history: &[Entry]) -> Option<Focus> {
        let (_, witness) = *sorted_violations(report).first()?;
        let view = View::new(history);
        let ops = view.ops().iter();
        let completed = ops.filter(|op| witness.ops.contains(&op.id) && op.end != OpEnd::Open);
        let offending = completed.max_by_key(|op| {
            (
                history
                    .get(op.ended_at)
                    .is_some_and(|end| end.t <= witness.at),
                op.ended_at,
            )
        });
        let request = Witness::new(
            witness.kind,
            witness.at,
            Vec::from_iter(offending.map(|op| op.id)),
            String::new(),
        );
        let involved = [&request, witness]
            .into_iter()
            .flat_map(|it| involved_nodes(history, it));
        let mut nodes = witness.blame.iter().map(|blame| blame.node).chain(involved);
        let start = witness
            .blame
            .as_ref()
            .map_or(witness.at, |blame| blame.step.t);
        let shortly_before = SimTime(start.0.saturating_sub(LEAD.as_nanos() as u64));
        Some(Focus {
            node: nodes.find(|node| *node != NodeId::NONE),
            before: offending.map_or(shortly_before, |op| op.invoked),
            at: witness.at,
            summary: witness.summary.clone(),
        })
    }
}
