//! The syntax of a target: a keyword, a host name, a list of host names, or a mapping.

use super::{
    group::names_group_role,
    parties::{HOST, parties, party},
    resolve::{PlannedTarget, Target},
    role::RoleTarget,
};
use crate::{
    Decoder, HolderTarget, NodeRole, Service, Vocabulary,
    effect::Party,
    language::{Part, PlanRng, Value, Visit, schema, single_entry, syntax_of},
    values::Number,
    vocabulary::collect_distinct,
    yaml::{Alias, Diagnostic, Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::GroupRole;

/// Each form of target with its description, for `squall list` and the reference manual.
pub const TARGET_WORDS: &[(&str, &str)] = &[
    ("one", "one random node"),
    ("all", "every node"),
    (
        "minority",
        "a random set of nodes, as large as possible while the rest still form a quorum",
    ),
    ("majority", "a random quorum of the smallest size"),
    (
        "minority-third",
        "a random third of the nodes (at least one)",
    ),
    ("leader", "the leader at the time that the fault fires"),
    (
        "followers",
        "all nodes except the leader at the time that the fault fires",
    ),
    ("one-follower", "one random follower"),
    (
        "leader_of: 1",
        "the leader of this replica group at the time that the fault fires",
    ),
    (
        "leader_of: { key: kv/1 }",
        "the owner of this key: the leader of the replica group that serves it",
    ),
    (
        "followers_of: 1",
        "all nodes except the leader of this replica group, which a key may also select",
    ),
    (
        "subject",
        "the node or client that the `when` event is about",
    ),
    (
        "as: victim",
        "the most recent targets of the fault that has `as: victim`",
    ),
    ("n1", "the named node"),
    ("[n1, n3]", "the named nodes"),
    (
        "nodes: 2",
        "this many random nodes; `fixed` is the old name of the `nodes` key",
    ),
    (
        "role: sentinel",
        "every node with this role in the system file's `nodes`",
    ),
    (
        "role: sentinel, nodes: 2",
        "this many random nodes of the role; `nodes` may also be `one`, `minority` or `majority`",
    ),
    (
        "follower: 2",
        "the second follower, ordered by node id; a generated plan uses this form in place of \
         `one-follower`",
    ),
    (
        "clients",
        "every client, for faults that can target clients",
    ),
    ("c1", "the named client; lists may mix clients and nodes"),
    ("clients: 2", "this many random clients"),
];

const WORDS: &[(&str, Target)] = &[
    ("one", Target::One),
    ("all", Target::All),
    ("minority", Target::Minority),
    ("majority", Target::Majority),
    ("minority-third", Target::MinorityThird),
    ("leader", Target::LEADER),
    ("followers", Target::FOLLOWERS),
    ("one-follower", Target::OneFollower),
    ("subject", Target::SUBJECT),
    ("clients", Target::Clients),
];

/// The key of a target that selects a number of random nodes, as in `{ nodes: 2 }`.
pub(crate) const NODE_COUNT: Alias = Alias {
    original: "fixed",
    standard: "nodes",
};

/// Returns the target keyword that selects the client holding an exclusive resource, such as a
/// lock. The list is empty if the system defines no such keyword.
fn holder(service: &Service) -> Vec<HolderTarget> {
    service.holder.copied().into_iter().collect()
}

/// Returns the name of each role, with the target that selects all its nodes.
fn role_words(roles: &[NodeRole]) -> impl Iterator<Item = (&str, Target)> {
    let target = |index| Target::Role(RoleTarget::all(roles, index));
    (0..roles.len()).map(move |index| (roles[index].name.as_str(), target(index)))
}

/// Returns help text for an unknown target that seems to mean a single node or client. The usual
/// spelling suggestion would mislead, because it offers a plural such as `followers`, which selects
/// every follower.
fn singular_hint(text: &str) -> Option<String> {
    let lower = text.to_lowercase();
    let words: Vec<&str> = lower
        .split(|c: char| !c.is_alphabetic())
        .filter(|word| !word.is_empty())
        .collect();
    let has = |noun: &str| {
        words.iter().any(|word| {
            !word.ends_with('s')
                && word.len() < 20
                && strsim::osa_distance(word, noun) <= noun.len() / 4
        })
    };
    let number = lower
        .trim_start_matches(|c: char| !c.is_ascii_digit())
        .parse::<u32>()
        .ok();
    if text.contains(',') {
        Some(format!(
            "write a list in brackets: `[{}]`",
            squall_input::excerpt(text)
        ))
    } else if ["follower", "replica", "secondary", "backup", "standby"]
        .into_iter()
        .any(has)
    {
        Some("did you mean `one-follower`? `followers` means every node but the leader".to_string())
    } else if has("client") {
        Some(format!(
            "did you mean `c{}`, or `{{ clients: 1 }}` for a random client? `clients` means \
             every client",
            number.unwrap_or(1)
        ))
    } else if let Some(number) = number.filter(|_| words.is_empty()) {
        Some(format!(
            "write `n{number}` to target node {number}, or `{{ nodes: {number} }}` to target that \
             many random nodes"
        ))
    } else {
        number
            .filter(|_| matches!(words[..], ["node" | "n"]))
            .map(|number| format!("did you mean `n{}`?", number.max(1)))
    }
}

/// Returns help text for an unknown target that seems to mean one of `holders`. Each system has its
/// own name for that.
fn holder_hint(text: &str, holders: &[HolderTarget]) -> Option<String> {
    let HolderTarget { name, about, .. } = holders.first()?;
    let lower = text.to_lowercase();
    let is_meant = lower.ends_with("holder") || lower.ends_with("owner");
    is_meant.then(|| format!("did you mean `{name}`? In this system, that is {about}"))
}

impl Value for Target {
    type Planned = PlannedTarget;

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Target> {
        match &node.kind {
            Kind::Scalar(text) => match party(text) {
                Some(party) => Some(Target::from_parties(vec![party])),
                None => {
                    let holders = collect_distinct(decoder.services(), holder);
                    let holder_words = holders.iter().map(|holder| {
                        (
                            holder.name,
                            Target::Chosen(PlannedTarget::Holder(holder.name)),
                        )
                    });
                    let binary = decoder.scope.profile.binary.clone();
                    let roles = binary.iter().flat_map(|binary| role_words(&binary.roles));
                    let all =
                        Vec::from_iter(WORDS.iter().cloned().chain(holder_words).chain(roles));
                    let words: Vec<(&str, usize)> = all
                        .iter()
                        .enumerate()
                        .map(|(i, (word, _))| (*word, i))
                        .collect();
                    let names = |service: &Service| {
                        service.holder.iter().map(|holder| holder.name).collect()
                    };
                    let Some(found) = decoder.word_of_service(node, "a target", &words, names)
                    else {
                        let error = decoder.mistakes.pop()?;
                        let hint = holder_hint(text, &holders).or_else(|| singular_hint(text));
                        return decoder.error(error.maybe_help(hint));
                    };
                    let (_, target) = &all[found];
                    Some(target.clone())
                }
            },
            Kind::List(_) => Some(Target::from_parties(parties(decoder, node)?)),
            Kind::Map(_) if node.get("role").is_some() => {
                RoleTarget::read(decoder, node).map(Target::Role)
            }
            Kind::Map(_) if names_group_role(node) => GroupRole::read(decoder, node)
                .map(|role| Target::Chosen(PlannedTarget::InGroup(role))),
            Kind::Map(_) => {
                let mut fields = decoder.fields(node, "a target")?;
                fields.alias(decoder, NODE_COUNT);
                let (key, value) = fields.one_of(
                    decoder,
                    &["fixed", "follower", "clients", "as", "leader_of"],
                )?;
                if key == "as" {
                    let name = decoder
                        .text(value, "a name defined by another fault's `as` key")
                        .map(str::to_string);
                    fields.finish(decoder);
                    return name.map(|name| Target::Chosen(PlannedTarget::Bound(name)));
                }
                let count = Number::<1, 64>::read(decoder, value);
                fields.finish(decoder);
                let count = count?.0 as u32;
                Some(match key {
                    "fixed" => Target::Some(count),
                    "follower" => Target::Chosen(PlannedTarget::Follower(count)),
                    _ => Target::SomeClients(count),
                })
            }
        }
    }

    fn write(&self) -> Yaml {
        let word = |w: &str| Yaml::from(w);
        match self {
            Target::Role(role) => role.write(),
            Target::Chosen(PlannedTarget::InGroup(role)) => role.write(),
            Target::Some(n) => single_entry(NODE_COUNT.standard, (*n).into()),
            Target::Chosen(PlannedTarget::Follower(n)) => single_entry("follower", (*n).into()),
            Target::SomeClients(n) => single_entry("clients", (*n).into()),
            Target::Chosen(PlannedTarget::Bound(name)) => single_entry("as", name.as_str().into()),
            Target::Chosen(PlannedTarget::Named(parties)) => match &parties[..] {
                [one] => word(&one.to_string()),
                several => several.iter().map(|p| word(&p.to_string())).collect(),
            },
            Target::Chosen(PlannedTarget::Holder(name)) => word(name),
            other => word(
                WORDS
                    .iter()
                    .find(|(_, t)| t == other)
                    .expect("a target without arguments must have a keyword")
                    .0,
            ),
        }
    }

    fn form() -> String {
        "a target".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let mut counted = [NODE_COUNT.standard, "follower", "clients"].map(|key| {
            let count = [(key.to_string(), schema::integer(1, 64))];
            schema::closed(count.into_iter().collect(), &[key])
        });
        schema::add_alias(&mut counted[0], NODE_COUNT);
        let bound = [("as".to_string(), schema::pattern("^[A-Za-z0-9_-]{1,80}$"))];
        let mut any = vec![
            schema::words(
                WORDS.iter().map(|(word, _)| *word).chain(
                    vocabulary
                        .collect_distinct(holder)
                        .iter()
                        .map(|holder| holder.name),
                ),
            ),
            schema::pattern(HOST),
        ];
        any.push(Vec::<Party>::schema(vocabulary));
        any.extend(counted);
        any.push(RoleTarget::schema());
        any.push(GroupRole::schema(vocabulary));
        any.push(schema::closed(bound.into_iter().collect(), &["as"]));
        json!({ "anyOf": any })
    }

    fn plan(&self, rng: &PlanRng) -> PlannedTarget {
        self.choose(&mut rng.stream(), rng.size, &rng.idle)
    }

    fn planned(&self) -> Option<PlannedTarget> {
        if let Target::Chosen(chosen) = self {
            Some(chosen.clone())
        } else {
            None
        }
    }

    fn unplanned(planned: &PlannedTarget) -> Self {
        Target::Chosen(planned.clone())
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Target(self));
    }
}

/// The target of a fault that applies only to nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeTarget(pub(crate) Target);

impl Value for NodeTarget {
    type Planned = PlannedTarget;
    syntax_of!(Target);

    fn read(decoder: &mut Decoder, node: &Node) -> Option<NodeTarget> {
        let target = Target::read(decoder, node)?;
        if target.includes_clients() {
            return decoder.error(Diagnostic::new(
                node.place,
                "this fault applies only to nodes, but its target includes clients",
            ));
        }
        Some(NodeTarget(target))
    }

    fn plan(&self, rng: &PlanRng) -> PlannedTarget {
        self.0.plan(rng)
    }

    fn planned(&self) -> Option<PlannedTarget> {
        self.0.planned()
    }

    fn unplanned(planned: &PlannedTarget) -> Self {
        NodeTarget(Target::unplanned(planned))
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        self.0.parts(key, visit);
    }
}
