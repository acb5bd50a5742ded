//! Selects the links that a network fault affects: the target's links to peers, to clients or to
//! both, in one direction or both.

use crate::{
    effect::{ClusterView, Link, Party},
    language::{Check, arguments, words},
    target::{PlannedTarget, Target},
};
use squall_collections::Collect;
use squall_history::SeededStream;
use std::collections::BTreeSet;

words! {
    /// The direction of the affected traffic.
    pub(crate) enum Direction, "a direction" {
        /// Traffic in both directions.
        Both = "both",
        /// Only traffic to the target.
        To = "to",
        /// Only traffic from the target.
        From = "from",
    }
}

words! {
    /// The kinds of link that a fault affects.
    pub(crate) enum Links, "a set of links" {
        /// Links between nodes.
        Peers = "peers",
        /// Links between nodes and clients.
        Clients = "clients",
        /// All links: those between nodes, and those between nodes and clients.
        All = "all",
    }
}

impl Direction {
    /// Keeps only the links in `pairs` that carry traffic in this direction. `inside` returns
    /// whether a host belongs to the fault's target.
    pub(super) fn keep(self, pairs: &mut BTreeSet<Link>, inside: impl Fn(Party) -> bool) {
        pairs.retain(|(from, to)| match self {
            Direction::Both => true,
            Direction::To => inside(*to),
            Direction::From => inside(*from),
        });
    }
}

arguments! {
    /// A selection of a target's links, by kind and direction.
    pub(crate) struct LinkSelector, "the links of a target" {
        /// the traffic to affect: in both directions, only to the target, or only from it
        direction: Direction = Direction::Both,
        /// the target's links to affect: to other nodes (`peers`), to clients (`clients`), or both
        /// (`all`)
        links: Links = Links::Peers,
    }
}

/// Reports an error if the `links` key is given although the target consists only of clients.
pub(super) fn check(target: &Target, check: &mut Check<'_>) {
    if check.is_given("links") && target.is_only_clients() {
        check.error(
            "links",
            "`links` has no effect when the target contains only clients: all links of a client \
             lead to nodes",
        );
    }
}

/// The target of a network fault, and a selection of that target's links.
pub(super) struct DrawnLinks {
    pub(super) target: Target,
    pub(super) reach: LinkSelector,
}

/// Draws a random target for a network fault, and a random selection of that target's links.
pub(super) fn draw(rng: &mut SeededStream) -> DrawnLinks {
    let targets = [
        Target::All,
        Target::One,
        Target::LEADER,
        Target::LEADER,
        Target::Minority,
        Target::SomeClients(1),
    ];
    let target = rng.pick(&targets).clone();
    let direction = *rng.pick(&[
        Direction::Both,
        Direction::Both,
        Direction::To,
        Direction::From,
    ]);
    let links = *rng.pick(&[Links::Peers, Links::Peers, Links::All, Links::Clients]);
    let links = if target.is_only_clients() {
        Links::Peers
    } else {
        links
    };
    DrawnLinks {
        target,
        reach: LinkSelector { direction, links },
    }
}

/// Draws a random target that consists of nodes, and selects its links to other nodes in a random
/// direction.
pub(super) fn draw_peer_links(rng: &mut SeededStream) -> DrawnLinks {
    let target = rng
        .pick(&[Target::All, Target::One, Target::LEADER, Target::Minority])
        .clone();
    DrawnLinks {
        target,
        reach: LinkSelector {
            links: Links::Peers,
            ..draw(rng).reach
        },
    }
}

impl LinkSelector {
    /// Returns the directed links of `target` that this selector matches in the current state of
    /// the cluster.
    pub(super) fn pairs(&self, target: &PlannedTarget, view: &ClusterView) -> Vec<Link> {
        let inside: BTreeSet<Party> = target.resolve(view).into_iter().collect_set();
        let mut pairs = BTreeSet::new();
        for &one in &inside {
            let is_client = matches!(one, Party::Client(_));
            // A client's links to nodes are selected regardless of `links`.
            let peers = view
                .nodes
                .iter()
                .map(|n| Party::Node(*n))
                .filter(|_| is_client || self.links != Links::Clients);
            let clients = view
                .clients
                .iter()
                .map(|c| Party::Client(*c))
                .filter(|_| !is_client && self.links != Links::Peers);
            pairs.extend(
                peers
                    .chain(clients)
                    .filter(|other| *other != one)
                    .flat_map(|other| [(one, other), (other, one)]),
            );
        }
        self.direction
            .keep(&mut pairs, |party| inside.contains(&party));
        pairs.into_iter().collect()
    }
}
