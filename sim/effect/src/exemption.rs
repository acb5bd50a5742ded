//! Exempts a host or link from faults, to find out whether a failure depends on it.

use crate::{Admin, Effect};
use squall_history::Party;
use std::fmt;

/// A host or link that is exempt from faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Exemption {
    /// The link between these two hosts, in both directions.
    Link(Party, Party),
    /// A node or client whose process, clocks and disk are exempt. Its links are not exempt.
    Party(Party),
}

impl fmt::Display for Exemption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exemption::Link(one, other) => write!(f, "the link between {one} and {other}"),
            Exemption::Party(party) => party.fmt(f),
        }
    }
}

impl Effect {
    /// Returns this effect, narrowed so that it leaves the host or link `spared` alone. Returns
    /// `None` if the effect applies only to `spared`.
    pub fn sparing(mut self, spared: Exemption) -> Option<Effect> {
        let party = self.party();
        match (&mut self, spared) {
            (
                Effect::Cut(links)
                | Effect::Heal(links)
                | Effect::DegradeLink { links, .. }
                | Effect::RestoreLink { links, .. }
                | Effect::ResetConnections(links),
                Exemption::Link(one, other),
            ) => {
                links.retain(|link| *link != (one, other) && *link != (other, one));
                (!links.is_empty()).then_some(self)
            }
            (Effect::Readdress { nodes, .. }, Exemption::Party(spared)) => {
                nodes.retain(|node| Party::Node(*node) != spared);
                (!nodes.is_empty()).then_some(self)
            }
            // A membership request does not harm the node that receives it.
            (
                Effect::Admin {
                    ask:
                        Admin::AddMember { .. } | Admin::AddLearner { .. } | Admin::RemoveMember { .. },
                    ..
                },
                _,
            ) => Some(self),
            (_, Exemption::Party(spared)) if party == Some(spared) => None,
            _ => Some(self),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::NodeId;

    #[test]
    fn sparing_keeps_effects_on_other_targets() {
        let node = |id| Party::Node(NodeId(id));
        let cut = Effect::Cut(vec![
            (node(1), node(2)),
            (node(2), node(1)),
            (node(1), node(3)),
        ]);
        assert_eq!(
            cut.clone().sparing(Exemption::Link(node(2), node(1))),
            Some(Effect::Cut(vec![(node(1), node(3))]))
        );
        assert_eq!(cut.clone().sparing(Exemption::Party(node(1))), Some(cut));
        assert_eq!(
            Effect::Cut(vec![(node(1), node(2))]).sparing(Exemption::Link(node(1), node(2))),
            None
        );
        let kill = Effect::Kill {
            node: NodeId(1),
            power_loss: None,
        };
        assert_eq!(kill.clone().sparing(Exemption::Party(node(1))), None);
        assert_eq!(kill.clone().sparing(Exemption::Party(node(2))), Some(kill));
    }
}
