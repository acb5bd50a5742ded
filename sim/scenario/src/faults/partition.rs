//! The `partition` fault: cuts links in one direction or both.

mod groups;
mod shape;

pub(crate) use shape::{SHAPE_KEYS, Shape, Word};

use super::{
    Aim, AimContext, Draw, Family, Fault, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce,
    Strike,
    links::{Direction, Links},
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect, Link, Party},
    language::{Check, arguments},
    target::{PlannedTarget, Target},
    values::Span,
};
use groups::{Groups, Member};
use shape::PlannedShape;
use squall_history::{NodeId, SeededStream};
use std::{collections::BTreeSet, time::Duration};

arguments! {
    /// Cuts the links between sets of nodes. TCP segments are dropped silently and retransmitted,
    /// so they may arrive late, after the partition ends.
    pub(crate) struct Partition => PlannedPartition, "a partition" {
        /// the shape of the partition, which determines the links to cut
        @flat shape: Shape,
        /// the traffic to cut: in both directions, only to the first side of the partition (such as
        /// the `isolate` target), or only from that side
        direction: Direction = Direction::Both,
        /// the links to cut: between nodes (`peers`), between clients and the first side of the
        /// partition (`clients`), or both (`all`)
        links: Links = Links::Peers,
        /// the duration of the partition
        duration ["for"]: Span,
    }
    check check
}

fn check(args: &Partition, check: &mut Check<'_>) {
    let two_sides = match &args.shape {
        Shape::Groups(groups) => groups.len() <= 2,
        Shape::Roles(groups) => groups.0.len() <= 2,
        Shape::Predefined(Word::MajoritiesRing | Word::Bridge) => false,
        Shape::Isolate(_) | Shape::Predefined(_) | Shape::Cut(_) => true,
    };
    if !two_sides && args.direction != Direction::Both {
        check.error(
            "direction",
            "`direction` applies only to a partition with two sides",
        );
    }
    let names_links = matches!(
        args.shape,
        Shape::Cut(_) | Shape::Predefined(Word::MajoritiesRing)
    );
    if names_links && (check.is_given("links") || args.links != Links::Peers) {
        check.error(
            "links",
            "`links` has no effect: this partition shape already specifies the links to cut",
        );
    }
}

/// Returns a partition that separates `target` and one random other node from the rest.
fn with_other_node(target: Target, duration: Span) -> Box<dyn Fault> {
    Box::new(Partition {
        shape: Shape::Roles(Groups(vec![vec![Member::Target(target), Member::AnyOther]])),
        direction: Direction::Both,
        links: Links::Peers,
        duration,
    })
}

impl Kind for Partition {
    const NAME: &'static str = "partition";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Network,
            Aim::ISOLATION.weights([60, 36, 30]).on_subset(),
            "partition: { isolate: leader, direction: from, for: 2s..4s }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            least_nodes: match &self.shape {
                Shape::Predefined(Word::Halves | Word::RandomHalves | Word::MinorityThird) => 2,
                Shape::Predefined(Word::Bridge | Word::Majority) => 3,
                // In a ring of three, all nodes are neighbours, so nothing would be cut.
                Shape::Predefined(Word::MajoritiesRing) => 4,
                Shape::Roles(groups) => groups.least_nodes(),
                Shape::Isolate(_) | Shape::Groups(_) | Shape::Cut(_) => 1,
            },
            ..FaultFacts::default()
        }
    }
}

impl Draw for Partition {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let isolated = [
            Target::LEADER,
            Target::LEADER,
            Target::One,
            Target::Minority,
            Target::OneFollower,
        ];
        let shape = match rng.below(10) {
            0..4 => Shape::Isolate(rng.pick(&isolated).clone()),
            4 => Shape::Predefined(Word::RandomHalves),
            5 => Shape::Predefined(Word::Majority),
            6 => Shape::Predefined(Word::MinorityThird),
            7 => Shape::Predefined(Word::MajoritiesRing),
            8 => Shape::Predefined(Word::Bridge),
            _ => Shape::Cut(vec![[Target::LEADER, Target::OneFollower]]),
        };
        let two_sides = !matches!(
            shape,
            Shape::Predefined(Word::MajoritiesRing | Word::Bridge)
        );
        let direction = *rng.pick(&[
            Direction::Both,
            Direction::Both,
            Direction::Both,
            Direction::To,
            Direction::From,
        ]);
        let links = *rng.pick(&[Links::Peers, Links::Peers, Links::Peers, Links::All]);
        Partition {
            links: if matches!(
                shape,
                Shape::Cut(_) | Shape::Predefined(Word::MajoritiesRing)
            ) {
                Links::Peers
            } else {
                links
            },
            shape,
            direction: if two_sides {
                direction
            } else {
                Direction::Both
            },
            duration: *rng.pick(&[Span::millis(100, 1_000), Span::millis(800, 5_000)]),
        }
    }

    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, target: &Target) -> Option<Strike> {
        if context.nodes > 3 && *target != Target::Minority && rng.ratio(1, 3) {
            let fault = with_other_node(target.clone(), context.outage(rng, true));
            return Some(Strike::new(fault, Some(target)));
        }
        let strike = context.retarget(
            Self::draw(rng, context.service, context.profile),
            rng,
            target,
        );
        strike.filter(|strike| strike.target.is_some())
    }
}

impl Reduce for Partition {
    /// Returns simpler partitions for the shrinker to try. Each isolates one node, selected by its
    /// role rather than by its name.
    fn alternatives(&self) -> Vec<Self> {
        let roles = [
            Target::LEADER,
            Target::Chosen(PlannedTarget::Follower(1)),
            Target::LEADER,
            Target::LEADER,
        ];
        let directions = [
            Direction::Both,
            Direction::Both,
            Direction::From,
            Direction::To,
        ];
        let isolate = |(target, direction)| Partition {
            shape: Shape::Isolate(target),
            direction,
            links: Links::Peers,
            duration: self.duration,
        };
        roles.into_iter().zip(directions).map(isolate).collect()
    }
}

impl PlannedPartition {
    /// Returns the groups of nodes that the partition separates. If the shape has only one group,
    /// all other nodes form the second side.
    fn sides(&self, view: &ClusterView) -> Vec<BTreeSet<NodeId>> {
        let groups: Vec<BTreeSet<NodeId>> = match &self.shape {
            PlannedShape::Isolate(target) => vec![target.nodes(view).into_iter().collect()],
            PlannedShape::Halves => vec![
                view.nodes
                    .iter()
                    .copied()
                    .take(view.nodes.len() / 2)
                    .collect(),
            ],
            PlannedShape::Groups(groups) => groups
                .iter()
                .map(|g| {
                    g.iter()
                        .copied()
                        .filter(|id| view.nodes.contains(id))
                        .collect()
                })
                .collect(),
            PlannedShape::Roles(groups) => groups.resolve(view).unwrap_or_default(),
            PlannedShape::Cut(_) => vec![],
        };
        if groups.iter().all(BTreeSet::is_empty) {
            vec![]
        } else {
            groups
        }
    }

    fn cuts(&self, view: &ClusterView) -> Vec<Link> {
        if let PlannedShape::Cut(pairs) = &self.shape {
            return self.cut_pairs(pairs, view);
        }
        let sides = self.sides(view);
        let Some(first) = sides.first() else {
            return vec![];
        };
        let together = |a: NodeId, b: NodeId| match sides.len() {
            1 => first.contains(&a) == first.contains(&b),
            _ => sides.iter().any(|g| g.contains(&a) && g.contains(&b)),
        };
        let mut pairs: BTreeSet<Link> = BTreeSet::new();
        if self.links != Links::Clients {
            for &a in &view.nodes {
                pairs.extend(
                    view.nodes
                        .iter()
                        .filter(|b| a != **b && !together(a, **b))
                        .map(|b| (Party::Node(a), Party::Node(*b))),
                );
            }
        }
        if self.links != Links::Peers {
            for client in view.clients.iter().map(|c| Party::Client(*c)) {
                for node in first.iter().map(|n| Party::Node(*n)) {
                    pairs.extend([(client, node), (node, client)]);
                }
            }
        }
        self.direction.keep(
            &mut pairs,
            |party| matches!(party, Party::Node(id) if first.contains(&id)),
        );
        pairs.into_iter().collect()
    }

    fn cut_pairs(&self, pairs: &[[PlannedTarget; 2]], view: &ClusterView) -> Vec<Link> {
        let mut cuts = BTreeSet::new();
        for [first, second] in pairs {
            for a in first.resolve(view) {
                for b in second.resolve(view).into_iter().filter(|b| *b != a) {
                    cuts.extend((self.direction != Direction::To).then_some((a, b)));
                    cuts.extend((self.direction != Direction::From).then_some((b, a)));
                }
            }
        }
        cuts.into_iter().collect()
    }
}

impl PlannedEffects for PlannedPartition {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let cuts = self.cuts(view);
        if cuts.is_empty() {
            return vec![];
        }
        vec![
            (Duration::ZERO, Effect::Cut(cuts.clone())),
            (self.duration, Effect::Heal(cuts)),
        ]
    }

    fn bound_parties(&self, view: &ClusterView) -> Option<Vec<Party>> {
        if matches!(self.shape, PlannedShape::Isolate(_) | PlannedShape::Cut(_)) {
            return None;
        }
        let first = self.sides(view).into_iter().next().unwrap_or_default();
        Some(first.into_iter().map(Party::Node).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        effect::RunSize,
        language::{Arguments, PlanRng, Value},
        yaml::Decoder,
    };
    use squall_history::ClientId;

    fn cuts(yaml: &str, leader: Option<u32>) -> String {
        let tree = crate::yaml::parse_tree(yaml).unwrap();
        let mut decoder = Decoder::default();
        let fault = Partition::read(&mut decoder, &tree)
            .unwrap_or_else(|| panic!("{:?}", decoder.mistakes));
        assert_eq!(decoder.mistakes, []);
        let fault = fault.fixed().expect("the partition has no random choice");
        let view = ClusterView {
            nodes: (1..=3).map(NodeId).collect(),
            clients: vec![ClientId(1)],
            leader: leader.map(NodeId),
            subject: None,
            holder: None,
            group_leaders: Default::default(),
            bound: Default::default(),
        };
        match fault.effects(&view).first() {
            Some((_, Effect::Cut(pairs))) => pairs
                .iter()
                .map(|(a, b)| format!("{a}>{b}"))
                .collect::<Vec<_>>()
                .join(" "),
            _ => String::new(),
        }
    }

    #[test]
    fn each_shape_cuts_the_expected_links() {
        for (yaml, expect) in [
            ("{ isolate: leader, for: 1s }", "n1>n2 n2>n1 n2>n3 n3>n2"),
            ("{ isolate: leader, direction: to, for: 1s }", "n1>n2 n3>n2"),
            ("{ isolate: n1, direction: from, for: 1s }", "n1>n2 n1>n3"),
            ("{ isolate: n3, links: clients, for: 1s }", "n3>c1 c1>n3"),
            (
                "{ isolate: n3, links: all, direction: from, for: 1s }",
                "n3>n1 n3>n2 n3>c1",
            ),
            ("{ shape: halves, for: 1s }", "n1>n2 n1>n3 n2>n1 n3>n1"),
            ("{ groups: [[n1, n2], [n2, n3]], for: 1s }", "n1>n3 n3>n1"),
            ("{ groups: [[n1, n2]], for: 1s }", "n1>n3 n2>n3 n3>n1 n3>n2"),
            (
                "{ groups: [[leader, n3]], for: 1s }",
                "n1>n2 n1>n3 n2>n1 n3>n1",
            ),
            (
                "{ groups: [[leader], [followers]], direction: to, for: 1s }",
                "n1>n2 n3>n2",
            ),
            (
                "{ groups: [[leader, { follower: 1 }], [followers]], for: 1s }",
                "n2>n3 n3>n2",
            ),
            (
                "{ groups: [[{ other: 1 }, n1]], for: 1s }",
                "n1>n3 n2>n3 n3>n1 n3>n2",
            ),
            (
                "{ groups: [[leader, { other: 4 }]], for: 1s }",
                "n1>n2 n1>n3 n2>n1 n3>n1",
            ),
            // With several groups, the unlisted n1 is isolated.
            (
                "{ groups: [[leader, n3], [n3]], for: 1s }",
                "n1>n2 n1>n3 n2>n1 n3>n1",
            ),
            // A role that matches no node cancels the partition.
            ("{ groups: [[subject, n1]], for: 1s }", ""),
            (
                "{ groups: [[leader], [followers, { other: 1 }]], for: 1s }",
                "",
            ),
            ("{ cut: [[leader, n1]], for: 1s }", "n1>n2 n2>n1"),
            (
                "{ cut: [[leader, n1], [c1, n3]], direction: from, for: 1s }",
                "n2>n1 c1>n3",
            ),
            (
                "{ cut: [[leader, { follower: 2 }]], direction: to, for: 1s }",
                "n3>n2",
            ),
        ] {
            assert_eq!(cuts(yaml, Some(2)), expect, "{yaml}");
        }
        assert_eq!(
            cuts("{ isolate: leader, for: 1s }", None),
            "",
            "without a leader, no link is cut"
        );
    }

    #[test]
    fn other_node_differs_from_the_subject_and_as_names_their_side() {
        let subject = Party::Node(NodeId(2));
        let view = ClusterView {
            nodes: (1..=5).map(NodeId).collect(),
            clients: vec![],
            leader: None,
            subject: Some(subject),
            holder: None,
            group_leaders: Default::default(),
            bound: Default::default(),
        };
        let size = RunSize {
            nodes: 5,
            clients: 0,
            sharded: false,
        };
        let fault = with_other_node(Target::SUBJECT, Span::millis(1, 1));
        let mut seen = BTreeSet::new();
        for seed in 0..40 {
            let planned = fault.plan(&PlanRng::new(seed, String::new(), size));
            let side = planned.resolve_target(&view);
            assert!(side.len() == 2 && side.contains(&subject), "{side:?}");
            seen.extend(side);
        }
        assert_eq!(seen.len(), 5);
    }

    #[test]
    fn plan_with_random_group_members_reads_back() {
        for groups in [
            "[[one, one, minority]]",
            "[[leader, other, other], [one-follower, one-follower, minority]]",
        ] {
            let text = format!(
                "format: 1\nname: x\nduration: 2s\ncluster: {{ nodes: 5 }}\n\
                 workloads: [notes: {{}}]\n\
                 faults: [{{ at: 1s, partition: {{ groups: {groups}, for: 1s }} }}]\n"
            );
            let parse = |text: &str| crate::testing::parse("x", text).unwrap();
            for seed in 0..10 {
                let planned = crate::plan(&parse(&text), seed);
                let back = crate::Plan::try_from(parse(&planned.to_yaml_text())).unwrap();
                assert_eq!(
                    format!("{:?}", back.planned_faults()),
                    format!("{:?}", planned.planned_faults())
                );
            }
        }
    }

    #[test]
    fn random_shapes_leave_the_expected_nodes_connected() {
        let view = |n| ClusterView {
            nodes: (1..=n).map(NodeId).collect(),
            clients: vec![],
            leader: None,
            subject: None,
            holder: None,
            group_leaders: Default::default(),
            bound: Default::default(),
        };
        for nodes in 4..=9 {
            for seed in 0..20 {
                let fixed = |shape: Shape| {
                    let whole = Partition {
                        shape,
                        direction: Direction::Both,
                        links: Links::Peers,
                        duration: Span::millis(1, 1),
                    };
                    let fixed = whole.resolve(&PlanRng::new(
                        seed,
                        "shape".to_string(),
                        RunSize {
                            nodes,
                            clients: 0,
                            sharded: false,
                        },
                    ));
                    let Some((_, Effect::Cut(cuts))) =
                        fixed.effects(&view(nodes)).into_iter().next()
                    else {
                        panic!("the partition cuts no link")
                    };
                    cuts
                };
                let sees = |cuts: &[Link], a: u32| {
                    let reaches = |b: &u32| {
                        *b == a
                            || !cuts.contains(&(Party::Node(NodeId(a)), Party::Node(NodeId(*b))))
                    };
                    (1..=nodes).filter(reaches).collect::<Vec<_>>()
                };
                let ring = fixed(Shape::Predefined(Word::MajoritiesRing));
                let seen: BTreeSet<Vec<u32>> = (1..=nodes).map(|a| sees(&ring, a)).collect();
                assert!(
                    seen.iter().all(|s| s.len() as u32 > nodes / 2),
                    "{nodes}: {seen:?}"
                );
                assert!(
                    nodes == 4 || seen.len() as u32 == nodes,
                    "{nodes}: two nodes see the same majority: {seen:?}"
                );
                let bridge = fixed(Shape::Predefined(Word::Bridge));
                let all = (1..=nodes)
                    .filter(|a| sees(&bridge, *a).len() as u32 == nodes)
                    .count();
                assert_eq!(all, 1, "exactly one node reaches all others");
                let majority = fixed(Shape::Predefined(Word::Majority));
                let large = (1..=nodes)
                    .filter(|a| sees(&majority, *a).len() as u32 > nodes / 2)
                    .count() as u32;
                assert_eq!(large, nodes / 2 + 1);
            }
        }
    }
}
