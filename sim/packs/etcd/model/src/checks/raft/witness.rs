//! Turns a violation into a witness that starts from the guilty step.

use super::violation::{Step, Suspect, Violation};
use squall_history::{NodeId, View};
use squall_judge::{Blame, Witness};

/// A violation, with the step that shows it.
pub(super) struct Breach {
    pub(super) node: NodeId,
    pub(super) step: Step,
    pub(super) violation: Violation,
}

impl Breach {
    /// Returns the position of the guilty step in the history.
    pub(super) fn guilty_step(&self) -> usize {
        let guilty = self.violation.guilty.as_ref();
        guilty.map_or(self.step, |suspect| suspect.step).position
    }

    /// Returns the witness of this breach in Raft group `group`. `damage` is a later breach.
    pub(super) fn witness(self, view: &View<'_>, group: u64, damage: Option<Breach>) -> Witness {
        let Breach {
            node,
            step,
            violation,
        } = self;
        let guilty = violation
            .guilty
            .map_or(Suspect::new(node, step), |suspect| *suspect);
        let mut summary = match guilty.fault {
            Some(fault) => format!("{fault}; then {}", violation.text),
            None => violation.text,
        };
        if group != 0 {
            summary = format!("group {group}: {summary}");
        }
        let (_, entry) = view
            .entries()
            .find(|(position, _)| *position == guilty.step.position)
            .expect("a step is an entry of the history");
        let blame = Blame {
            node: guilty.node,
            step: entry.clone(),
            damage: damage.map(|damage| damage.witness(view, group, None)),
        };
        let mut witness = Witness::new(violation.kind, step.at, vec![], summary)
            .with_nodes([node, guilty.node])
            .with_nodes(violation.others);
        witness.blame = Some(Box::new(blame));
        witness
    }
}
