//! The shape of a partition, specified by one of the keys `isolate`, `shape`, `groups` and `cut`.

use super::groups::Groups;
use crate::{
    Decoder, Vocabulary,
    effect::Party,
    language::{Argument, Arguments, Check, PlanRng, Value, Visit, words},
    target::{PlannedTarget, Target},
    yaml::{Diagnostic, Fields, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_collections::DynSort;
use squall_history::NodeId;

/// The keys that specify a shape. A partition has exactly one of them.
pub(crate) const SHAPE_KEYS: [&str; 4] = ["isolate", "shape", "groups", "cut"];

/// The links that a partition cuts, as written in a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    Isolate(Target),
    Predefined(Word),
    Groups(Vec<Vec<NodeId>>),
    /// Groups with at least one member that is not the name of a node.
    Roles(Groups),
    Cut(Vec<[Target; 2]>),
}

words! {
    /// A predefined partition shape.
    pub(crate) enum Word, "a partition shape" {
        /// Separates the first half of the nodes from the rest.
        Halves = "halves",
        /// Separates a random half of the nodes from the rest.
        RandomHalves = "random-halves",
        /// Separates a random majority of the nodes from the rest.
        Majority = "majority",
        /// Separates a random third of the nodes from the rest.
        MinorityThird = "minority-third",
        /// Arranges the nodes in a ring and cuts links so that each node reaches a different
        /// majority.
        MajoritiesRing = "majorities-ring",
        /// Splits the nodes into two halves, with one node that can still reach both.
        Bridge = "bridge",
    }
}

/// A partition's [`Shape`] with its random choices resolved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PlannedShape {
    Isolate(PlannedTarget),
    Halves,
    Groups(Vec<Vec<NodeId>>),
    Roles(Groups),
    Cut(Vec<[PlannedTarget; 2]>),
}

/// Decodes the target of `isolate`, which must not be `all` or include clients.
fn read_isolated(decoder: &mut Decoder, node: &Node) -> Option<Target> {
    match crate::target::NodeTarget::read(decoder, node)?.0 {
        Target::All => decoder.error(Diagnostic::new(
            node.place,
            "`isolate` cannot be `all`: no node would be on the other side",
        )),
        Target::Role(role) if role.is_whole_cluster() => decoder.error(Diagnostic::new(
            node.place,
            "every node has this role: no node would be on the other side",
        )),
        target => Some(target),
    }
}

/// Returns an error message if there are no links between the two targets.
fn no_links([a, b]: &[Target; 2]) -> Option<&'static str> {
    let is_one = matches!(a, Target::Chosen(PlannedTarget::Named(parties)) if parties.len() == 1);
    match (a.is_only_clients() && b.is_only_clients(), is_one && a == b) {
        (true, _) => Some("each pair in `cut` must include a node: no links exist between clients"),
        (_, true) => Some("a pair in `cut` names the same node twice"),
        _ => None,
    }
}

fn read_cut(decoder: &mut Decoder, node: &Node) -> Option<Vec<[Target; 2]>> {
    let mut pairs = Vec::new();
    for item in decoder.list(node, "`cut`")? {
        match decoder.list(item, "each item of `cut`")? {
            [a, b] => {
                let first = Target::read(decoder, a);
                let second = Target::read(decoder, b);
                let pair = [first?, second?];
                if let Some(message) = no_links(&pair) {
                    return decoder.error(Diagnostic::new(item.place, message));
                }
                pairs.push(pair);
            }
            _ => {
                return decoder.error(Diagnostic::new(
                    item.place,
                    "each item of `cut` must be a pair of targets, such as [leader, n2]",
                ));
            }
        }
    }
    if pairs.is_empty() {
        return decoder.error(Diagnostic::new(
            node.place,
            "`cut` must have at least one pair",
        ));
    }
    Some(pairs)
}

fn cut_schema(vocabulary: &Vocabulary) -> Json {
    let pair = json!({
        "type": "array",
        "minItems": 2,
        "maxItems": 2,
        "items": Target::schema(vocabulary),
    });
    json!({ "type": "array", "minItems": 1, "items": pair })
}

impl Arguments for Shape {
    type Planned = PlannedShape;
    const WHAT: &'static str = "a partition";
    const ABOUT: &'static [&'static str] = &[];

    fn take(decoder: &mut Decoder, fields: &mut Fields<'_>) -> Option<Self> {
        fields
            .one_of(decoder, &SHAPE_KEYS)
            .and_then(|(key, node)| match key {
                "isolate" => read_isolated(decoder, node).map(Shape::Isolate),
                "shape" => Word::read(decoder, node).map(Shape::Predefined),
                "groups" => Groups::read(decoder, node).map(|groups| {
                    groups
                        .node_ids()
                        .map_or(Shape::Roles(groups), Shape::Groups)
                }),
                _ => read_cut(decoder, node).map(Shape::Cut),
            })
    }

    fn put(&self, into: &mut Mapping) {
        let (key, value): (_, Yaml) = match self {
            Shape::Isolate(target) => ("isolate", target.write()),
            Shape::Predefined(word) => ("shape", word.write()),
            Shape::Groups(groups) => ("groups", groups.write()),
            Shape::Roles(groups) => ("groups", groups.write()),
            Shape::Cut(pairs) => (
                "cut",
                pairs
                    .iter()
                    .map(|pair| pair.iter().map(Value::write).collect::<Yaml>())
                    .collect(),
            ),
        };
        into.insert(key.into(), value);
    }

    fn describe(into: &mut Vec<Argument>) {
        let argument = |name, form: String, about: &str, schema| Argument {
            name,
            form,
            about: about.to_string(),
            needed: false,
            offered: true,
            schema,
        };
        into.extend([
            argument(
                "isolate",
                Target::form(),
                "separates the target from all other nodes. Give exactly one of `isolate`, \
                 `shape`, `groups` and `cut`",
                Target::schema as fn(&Vocabulary) -> Json,
            ),
            argument(
                "shape",
                Word::form(),
                "a predefined shape. `halves` separates the first half of the nodes from \
                 the rest; `random-halves`, `majority` and `minority-third` separate a \
                 random half, majority or third; in `majorities-ring` each node reaches a \
                 different majority; in `bridge` only one node connects two halves",
                Word::schema,
            ),
            argument(
                "groups",
                "[[n1, n2], [leader, other]]".to_string(),
                "cuts the links between nodes that share no group. With several groups, each \
                 unlisted node is isolated. With one group, the unlisted nodes form a second \
                 group. A group lists [targets](targets.md#partition-groups), and `as` names the \
                 first group",
                Groups::schema,
            ),
            argument(
                "cut",
                "[[leader, one-follower], [c1, n2]]".to_string(),
                "cuts the links between the two targets of each pair. `cut` cannot be combined \
                 with `links`",
                cut_schema,
            ),
        ]);
    }

    fn resolve(&self, rng: &PlanRng) -> PlannedShape {
        let nodes = rng.size.nodes;
        let shuffled = || {
            let mut ids: Vec<NodeId> = (1..=nodes).map(NodeId).collect();
            rng.at("shape").stream().shuffle(&mut ids);
            ids
        };
        let sorted = |mut ids: Vec<NodeId>| {
            ids.dyn_sort();
            ids
        };
        let split = |count: u32| {
            let mut ids = shuffled();
            let rest = ids.split_off(count as usize);
            PlannedShape::Groups(vec![sorted(ids), sorted(rest)])
        };
        match self {
            Shape::Isolate(target) => PlannedShape::Isolate(target.plan(&rng.at("isolate"))),
            Shape::Groups(groups) => PlannedShape::Groups(groups.clone()),
            Shape::Roles(groups) => {
                let planned = groups.plan(rng);
                planned
                    .node_ids()
                    .map_or(PlannedShape::Roles(planned), PlannedShape::Groups)
            }
            Shape::Cut(pairs) => {
                let side = |target: &Target, i: usize, side: &str| {
                    target.plan(&rng.at(&format!("cut {i} {side}")))
                };
                let pairs = pairs.iter().enumerate();
                PlannedShape::Cut(
                    pairs
                        .map(|(i, [a, b])| [side(a, i, "first"), side(b, i, "second")])
                        .collect(),
                )
            }
            Shape::Predefined(Word::Halves) => PlannedShape::Halves,
            Shape::Predefined(Word::RandomHalves) => split(nodes / 2),
            Shape::Predefined(Word::Majority) => split(nodes / 2 + 1),
            Shape::Predefined(Word::MinorityThird) => split((nodes / 3).max(1)),
            Shape::Predefined(Word::MajoritiesRing) => PlannedShape::Cut(ring(&shuffled())),
            Shape::Predefined(Word::Bridge) => {
                let mut left = shuffled();
                let bridge = left.pop().expect("a cluster has nodes");
                let mut right = left.split_off(left.len() / 2);
                left.push(bridge);
                right.push(bridge);
                PlannedShape::Groups(vec![sorted(left), sorted(right)])
            }
        }
    }

    fn fixed(&self) -> Option<PlannedShape> {
        match self {
            Shape::Isolate(target) => target.planned().map(PlannedShape::Isolate),
            Shape::Groups(groups) => Some(PlannedShape::Groups(groups.clone())),
            Shape::Roles(groups) => groups
                .is_planned()
                .then(|| PlannedShape::Roles(groups.clone())),
            Shape::Cut(pairs) => {
                let pair = |[a, b]: &[Target; 2]| Some([a.planned()?, b.planned()?]);
                pairs
                    .iter()
                    .map(pair)
                    .collect::<Option<Vec<_>>>()
                    .map(PlannedShape::Cut)
            }
            Shape::Predefined(Word::Halves) => Some(PlannedShape::Halves),
            Shape::Predefined(_) => None,
        }
    }

    fn unfix(planned: &PlannedShape) -> Self {
        match planned {
            PlannedShape::Isolate(target) => Shape::Isolate(Target::unplanned(target)),
            PlannedShape::Halves => Shape::Predefined(Word::Halves),
            PlannedShape::Groups(groups) => Shape::Groups(groups.clone()),
            PlannedShape::Roles(groups) => Shape::Roles(groups.clone()),
            PlannedShape::Cut(pairs) => Shape::Cut(
                pairs
                    .iter()
                    .map(|[a, b]| [a, b].map(Target::unplanned))
                    .collect(),
            ),
        }
    }

    fn each(&mut self, visit: &mut Visit<'_>) {
        match self {
            Shape::Isolate(target) => target.parts("isolate", visit),
            Shape::Groups(groups) => groups.parts("groups", visit),
            Shape::Roles(groups) => groups.parts(visit),
            Shape::Cut(pairs) => pairs
                .iter_mut()
                .flatten()
                .for_each(|target| target.parts("cut", visit)),
            Shape::Predefined(_) => {}
        }
    }

    fn leaner(&self) -> Vec<Self> {
        vec![]
    }

    fn check(&self, check: &mut Check<'_>) {
        match self {
            Shape::Groups(groups) if groups.is_empty() => {
                _ = check.error("groups", "a set of nodes must not be empty")
            }
            Shape::Roles(groups) => {
                if let Some(text) = groups.duplicate_error() {
                    check.error("groups", text);
                }
            }
            Shape::Cut(pairs) if pairs.is_empty() => {
                _ = check.error("cut", "`cut` must have at least one pair")
            }
            Shape::Cut(pairs) => pairs
                .iter()
                .filter_map(no_links)
                .for_each(|message| _ = check.error("cut", message)),
            _ => {}
        }
    }
}

/// Returns the links to cut so that each node reaches only its neighbours in a ring. Each node then
/// reaches a different majority.
fn ring(ids: &[NodeId]) -> Vec<[PlannedTarget; 2]> {
    let n = ids.len();
    let near = (n / 2).div_ceil(2);
    let mut pairs = Vec::new();
    for i in 0..n {
        for j in i + 1..n {
            let apart = (j - i).min(n - (j - i));
            if apart > near {
                pairs.push([ids[i], ids[j]].map(|id| PlannedTarget::Named(vec![Party::Node(id)])));
            }
        }
    }
    pairs
}
