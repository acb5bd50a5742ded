//! Whom faults leave alone, to find out whether it matters that they hit them.

use crate::{Admin, Effect};
use squall_history::Party;
use std::fmt;

/// Whom faults leave alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Spared {
    /// Both directions between these two.
    Link(Party, Party),
    /// A node or a client: its process, its clock, its disk. Its links are not spared.
    Party(Party),
}

impl fmt::Display for Spared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Spared::Link(one, other) => write!(f, "the link between {one} and {other}"),
            Spared::Party(party) => party.fmt(f),
        }
    }
}

impl Effect {
    /// Who is hit by it, beside links.
    pub fn party(&self) -> Option<Party> {
        match self {
            Effect::Cut(_)
            | Effect::Heal(_)
            | Effect::DegradeLink { .. }
            | Effect::RestoreLink { .. }
            | Effect::ResetConnections(_)
            | Effect::Load { .. }
            | Effect::RestoreLoad { .. }
            | Effect::Grow => None,
            Effect::Pause { party }
            | Effect::Resume { party }
            | Effect::Clock { party, .. }
            | Effect::Http2 { party, .. } => Some(*party),
            Effect::EndClient { client, .. } | Effect::StartClient { client } => {
                Some(Party::Client(*client))
            }
            Effect::Refuse { node }
            | Effect::Accept { node }
            | Effect::Kill { node, .. }
            | Effect::Stop { node, .. }
            | Effect::Boot { node }
            | Effect::Admin { node, .. }
            | Effect::Arm { node, .. }
            | Effect::Disarm { node, .. }
            | Effect::DegradeDisk { node, .. }
            | Effect::RestoreDisk { node, .. }
            | Effect::Damage { node, .. }
            | Effect::Wipe { node }
            | Effect::Shrink { node } => Some(Party::Node(*node)),
        }
    }

    /// What is left of it. `None`: nothing.
    pub fn sparing(mut self, spared: Spared) -> Option<Effect> {
        let party = self.party();
        match (&mut self, spared) {
            (
                Effect::Cut(links)
                | Effect::Heal(links)
                | Effect::DegradeLink { links, .. }
                | Effect::RestoreLink { links, .. }
                | Effect::ResetConnections(links),
                Spared::Link(one, other),
            ) => {
                links.retain(|link| *link != (one, other) && *link != (other, one));
                (!links.is_empty()).then_some(self)
            }
            // What an administrator asks for is no harm that is done to a node.
            (
                Effect::Admin {
                    ask: Admin::AddMember { .. } | Admin::RemoveMember { .. },
                    ..
                },
                _,
            ) => Some(self),
            (_, Spared::Party(spared)) if party == Some(spared) => None,
            _ => Some(self),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::NodeId;

    #[test]
    fn what_hits_others_is_left() {
        let node = |id| Party::Node(NodeId(id));
        let cut = Effect::Cut(vec![
            (node(1), node(2)),
            (node(2), node(1)),
            (node(1), node(3)),
        ]);
        assert_eq!(
            cut.clone().sparing(Spared::Link(node(2), node(1))),
            Some(Effect::Cut(vec![(node(1), node(3))]))
        );
        assert_eq!(cut.clone().sparing(Spared::Party(node(1))), Some(cut));
        assert_eq!(
            Effect::Cut(vec![(node(1), node(2))]).sparing(Spared::Link(node(1), node(2))),
            None
        );
        let kill = Effect::Kill {
            node: NodeId(1),
            power_loss: None,
        };
        assert_eq!(kill.clone().sparing(Spared::Party(node(1))), None);
        assert_eq!(kill.clone().sparing(Spared::Party(node(2))), Some(kill));
    }
}
