//! A broken rule of Raft.

use squall_history::NodeId;

#[derive(Clone)]
pub(super) struct Violation {
    pub(super) kind: &'static str,
    pub(super) text: String,
    /// The nodes that `text` names, besides the one that broke the rule.
    pub(super) others: Vec<NodeId>,
}

impl Violation {
    pub(super) fn new(kind: &'static str, text: String) -> Violation {
        Violation {
            kind,
            text,
            others: vec![],
        }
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
