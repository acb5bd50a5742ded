//! A broken rule of Raft, and the step that is to blame for it.

use squall_history::{NodeId, SimTime};

/// One entry of a node in the history.
#[derive(Clone, Copy, Default)]
pub(super) struct Step {
    /// The position in the history.
    pub(super) position: usize,
    pub(super) at: SimTime,
}

/// A step that is to blame if a certain violation follows.
#[derive(Clone)]
pub(super) struct Suspect {
    pub(super) node: NodeId,
    pub(super) step: Step,
    /// What was wrong with the step, unless the violation's own text says that.
    pub(super) fault: Option<String>,
}

impl Suspect {
    pub(super) fn new(node: NodeId, step: Step) -> Suspect {
        Suspect {
            node,
            step,
            fault: None,
        }
    }

    pub(super) fn because(self, fault: String) -> Suspect {
        Suspect {
            fault: Some(fault),
            ..self
        }
    }
}

#[derive(Clone)]
pub(super) struct Violation {
    pub(super) kind: &'static str,
    pub(super) text: String,
    /// The nodes that `text` names, besides the one whose step shows the violation.
    pub(super) others: Vec<NodeId>,
    /// The guilty step, if it precedes the one that shows the violation.
    pub(super) guilty: Option<Box<Suspect>>,
}

impl Violation {
    pub(super) fn new(kind: &'static str, text: String) -> Violation {
        Violation {
            kind,
            text,
            others: vec![],
            guilty: None,
        }
    }

    /// Blames `suspect`, unless another step already has the blame.
    pub(super) fn blaming(mut self, suspect: Option<Suspect>) -> Violation {
        self.guilty = self.guilty.or(suspect.map(Box::new));
        self
    }

    pub(super) fn with_node(mut self, node: NodeId) -> Violation {
        self.others.push(node);
        self
    }

    /// Adds the members that are nodes of the run.
    pub(super) fn with_members<'m>(
        mut self,
        members: impl IntoIterator<Item = &'m u64>,
    ) -> Violation {
        let ids = members
            .into_iter()
            .filter_map(|member| u32::try_from(*member).ok());
        self.others.extend(ids.map(NodeId));
        self
    }
}
