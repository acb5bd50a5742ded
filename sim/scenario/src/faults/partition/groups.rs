//! The `groups` of a partition, whose members may be roles that are resolved when the fault fires.

use crate::{
    Decoder, Vocabulary,
    effect::{ClusterView, Party},
    language::{PlanRng, Value, Visit, schema},
    target::{NodeTarget, PlannedTarget, Target},
    values::Number,
    yaml::{Diagnostic, Node, flow},
};
use serde_json::{Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_history::NodeId;
use std::collections::BTreeSet;

/// The keyword and the key for a node that is in no group otherwise.
const OTHER: &str = "other";

/// An item of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Member {
    /// The nodes that a target selects.
    Target(Target),
    /// A random node that is in no group otherwise.
    AnyOther,
    /// The node at this position among those that are in no group so far, ordered by id. Positions
    /// start at 1 and wrap around.
    Other(u32),
}

impl Member {
    fn read(decoder: &mut Decoder, node: &Node) -> Option<Member> {
        if node.as_text() == Some(OTHER) {
            return Some(Member::AnyOther);
        }
        if node.get(OTHER).is_none() {
            return NodeTarget::read(decoder, node).map(|target| Member::Target(target.0));
        }
        let mut fields = decoder.fields(node, "a target")?;
        let position = fields
            .require(decoder, OTHER)
            .and_then(|value| Number::<1, 64>::read(decoder, value));
        fields.finish(decoder);
        position.map(|position| Member::Other(position.to_u32()))
    }

    fn write(&self) -> Yaml {
        match self {
            Member::Target(target) => target.write(),
            Member::AnyOther => OTHER.into(),
            Member::Other(position) => {
                Mapping::from_iter([(OTHER.into(), (*position).into())]).into()
            }
        }
    }

    /// Returns whether the item selects the same nodes each time that it appears in a group.
    fn is_fixed_target(&self) -> bool {
        matches!(self, Member::Target(Target::Chosen(_)))
    }
}

/// The groups of a partition. In a plan, no member is a random choice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Groups(pub(super) Vec<Vec<Member>>);

/// Returns the position of the first member that repeats an earlier one, and an error message.
fn first_duplicate(group: &[Member]) -> Option<(usize, String)> {
    let repeats = |i: &usize| group[*i].is_fixed_target() && group[..*i].contains(&group[*i]);
    let i = (0..group.len()).find(repeats)?;
    Some((i, format!("{} is listed twice", flow(&group[i].write()))))
}

/// Returns the items of a list that must not be empty.
fn non_empty<'n>(decoder: &mut Decoder, node: &'n Node, what: &str) -> Option<&'n [Node]> {
    match decoder.list(node, what)? {
        [] => decoder.error(Diagnostic::new(
            node.place,
            "a set of nodes must not be empty",
        )),
        items => Some(items),
    }
}

fn read_group(decoder: &mut Decoder, node: &Node) -> Option<Vec<Member>> {
    let items = non_empty(decoder, node, "a set of nodes")?;
    let members = items.iter().map(|item| Member::read(decoder, item));
    let group: Vec<Member> = members.collect::<Option<_>>()?;
    match first_duplicate(&group) {
        None => Some(group),
        Some((i, text)) => decoder.error(Diagnostic::new(items[i].place, text)),
    }
}

impl Groups {
    pub(super) fn read(decoder: &mut Decoder, node: &Node) -> Option<Groups> {
        let items = non_empty(decoder, node, "`groups`")?;
        let groups = items.iter().map(|item| read_group(decoder, item));
        groups.collect::<Option<_>>().map(Groups)
    }

    pub(super) fn write(&self) -> Yaml {
        let write = |group: &Vec<Member>| group.iter().map(Member::write).collect::<Yaml>();
        self.0.iter().map(write).collect()
    }

    pub(super) fn schema(vocabulary: &Vocabulary) -> Json {
        let position = [(OTHER.to_string(), schema::integer(1, 64))];
        let member = json!({ "anyOf": [
            Target::schema(vocabulary),
            schema::words([OTHER]),
            schema::closed(position.into_iter().collect(), &[OTHER]),
        ] });
        let group = json!({ "type": "array", "minItems": 1, "items": member });
        json!({ "type": "array", "minItems": 1, "items": group })
    }

    fn members(&self) -> impl Iterator<Item = &Member> {
        self.0.iter().flatten()
    }

    /// Returns the node ids of each group, or `None` unless every member is the name of one node.
    pub(super) fn node_ids(&self) -> Option<Vec<Vec<NodeId>>> {
        let id = |member: &Member| match member {
            Member::Target(target) => match target.named() {
                [Party::Node(id)] => Some(*id),
                _ => None,
            },
            Member::AnyOther | Member::Other(_) => None,
        };
        let ids = |group: &Vec<Member>| group.iter().map(id).collect::<Option<Vec<_>>>();
        self.0.iter().map(ids).collect()
    }

    /// Returns whether no member is a random choice.
    pub(super) fn is_planned(&self) -> bool {
        self.members()
            .all(|member| member.is_fixed_target() || matches!(member, Member::Other(_)))
    }

    /// Returns an error message if a group lists the same target twice.
    pub(super) fn duplicate_error(&self) -> Option<String> {
        Some(self.0.iter().find_map(|group| first_duplicate(group))?.1)
    }

    /// Returns the smallest cluster in which every `other` has a node, and there are two sides.
    pub(super) fn least_nodes(&self) -> u32 {
        let is_target = |member: &&Member| matches!(member, Member::Target(_));
        let others = self.members().filter(|member| !is_target(member)).count() as u32;
        let has_target = self.members().any(|member| is_target(&member));
        let outside = others + u32::from(self.0.len() == 1);
        if self
            .members()
            .any(|member| matches!(member, Member::Target(Target::Majority)))
        {
            2 * outside + 1
        } else {
            outside + u32::from(has_target)
        }
    }

    /// Calls `visit` with each target.
    pub(super) fn parts(&mut self, visit: &mut Visit<'_>) {
        for member in self.0.iter_mut().flatten() {
            if let Member::Target(target) = member {
                target.parts("groups", visit);
            }
        }
    }

    /// Resolves the random choices. A target that selects several random nodes becomes their names.
    pub(super) fn plan(&self, rng: &PlanRng) -> Groups {
        let plan_member = |member: &Member, rng: PlanRng| match member {
            Member::Target(target) => match target.plan(&rng) {
                PlannedTarget::Named(parties) => parties
                    .into_iter()
                    .map(|party| Member::Target(Target::from_parties(vec![party])))
                    .collect(),
                role => vec![Member::Target(Target::Chosen(role))],
            },
            Member::AnyOther => {
                let candidates = u64::from(rng.size.nodes.max(2) - 1);
                vec![Member::Other(rng.stream().in_range(1..=candidates) as u32)]
            }
            Member::Other(_) => vec![member.clone()],
        };
        let plan_group = |(i, group): (usize, &Vec<Member>)| {
            let mut planned = Vec::new();
            for (j, member) in group.iter().enumerate() {
                for member in plan_member(member, rng.at(&format!("groups.{i}.{j}"))) {
                    if !(member.is_fixed_target() && planned.contains(&member)) {
                        planned.push(member);
                    }
                }
            }
            planned
        };
        Groups(self.0.iter().enumerate().map(plan_group).collect())
    }

    /// Returns the nodes of each planned group in the current state of the cluster. Returns `None`
    /// if a role matches no node, because the partition would not have the intended shape.
    pub(super) fn resolve(&self, view: &ClusterView) -> Option<Vec<BTreeSet<NodeId>>> {
        let mut sides = vec![BTreeSet::new(); self.0.len()];
        for (side, group) in sides.iter_mut().zip(&self.0) {
            for member in group {
                let Member::Target(Target::Chosen(target)) = member else {
                    continue;
                };
                let nodes = target.nodes(view);
                if nodes.is_empty() && !matches!(target, PlannedTarget::Named(_)) {
                    return None;
                }
                side.extend(nodes);
            }
        }
        let mut unlisted = view.nodes.clone();
        unlisted.retain(|node| sides.iter().all(|side| !side.contains(node)));
        for (side, group) in sides.iter_mut().zip(&self.0) {
            for member in group {
                if let Member::Other(position) = member {
                    let index = (*position as usize - 1).checked_rem(unlisted.len())?;
                    side.insert(unlisted.remove(index));
                }
            }
        }
        Some(sides)
    }
}
