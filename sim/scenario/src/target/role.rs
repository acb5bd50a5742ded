//! Targets that select nodes by their role in a system file, such as `{ role: sentinel }`.

use crate::{
    Decoder, NodeRole,
    language::{Value, schema},
    values::Number,
    vocabulary::assign_roles,
    yaml::{Diagnostic, Node, suggest},
};
use serde_json::{Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_history::{NodeId, SeededStream};
use squall_input::excerpt;

/// The part of a role's nodes that a target selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Share {
    All,
    Minority,
    Majority,
    Count(u32),
}

const SHARES: [(&str, Share); 4] = [
    ("all", Share::All),
    ("one", Share::Count(1)),
    ("minority", Share::Minority),
    ("majority", Share::Majority),
];

impl Share {
    fn read(decoder: &mut Decoder, node: &Node) -> Option<Share> {
        match node.as_text() {
            Some(text) if text.starts_with(char::is_alphabetic) => {
                decoder.word(node, "a number or a share of nodes", &SHARES)
            }
            _ => Number::<1, 64>::read(decoder, node).map(|count| Share::Count(count.to_u32())),
        }
    }

    /// Returns the smallest number of nodes of which this share is not empty.
    fn min_nodes(self) -> u32 {
        match self {
            Share::All | Share::Majority => 1,
            Share::Minority => 3,
            Share::Count(count) => count,
        }
    }
}

/// All nodes of one role, or some of them at random. A plan names the chosen nodes instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleTarget {
    /// All roles of the system, which determine the ids of this role's nodes.
    roles: Vec<NodeRole>,
    /// The position of this role in `roles`.
    index: usize,
    share: Share,
}

impl RoleTarget {
    /// Returns the target that selects every node of `roles[index]`.
    pub(crate) fn all(roles: &[NodeRole], index: usize) -> RoleTarget {
        RoleTarget {
            roles: roles.to_vec(),
            index,
            share: Share::All,
        }
    }

    /// Decodes a mapping that has the key `role`.
    pub(super) fn read(decoder: &mut Decoder, node: &Node) -> Option<RoleTarget> {
        let mut fields = decoder.fields(node, "a target")?;
        let name = fields.require(decoder, "role");
        let share = fields.optional("nodes");
        fields.finish(decoder);
        let (name, share) = (
            name?,
            share.map_or(Some(Share::All), |it| Share::read(decoder, it)),
        );
        let text = decoder.text(name, "the name of a role")?;
        let binary = decoder.scope.profile.binary.as_ref();
        let roles = binary.map_or(Vec::new(), |binary| binary.roles.clone());
        let Some(index) = roles.iter().position(|role| role.name == text) else {
            let names: Vec<&str> = roles.iter().map(|role| role.name.as_str()).collect();
            let help = match names[..] {
                [] => "roles are the keys of `nodes` in the system file given by `--system`".into(),
                _ => suggest(text, &names),
            };
            let message = format!("this system has no role `{}`", excerpt(text));
            return decoder.error(Diagnostic::new(name.place, message).help(help));
        };
        let (share, needed) = (share?, share?.min_nodes());
        if let Some(count) = roles[index].count.filter(|count| *count < needed) {
            let message =
                format!("this target needs {needed} nodes, but the role `{text}` has only {count}");
            let error = Diagnostic::new(node.place, message);
            return decoder.error(error.help("select fewer nodes, or raise the role's `count`"));
        }
        Some(RoleTarget {
            roles,
            index,
            share,
        })
    }

    pub(super) fn write(&self) -> Yaml {
        let mut mapping = Mapping::new();
        mapping.insert("role".into(), self.roles[self.index].name.as_str().into());
        let nodes: Option<Yaml> = match self.share {
            Share::All => None,
            Share::Minority => Some("minority".into()),
            Share::Majority => Some("majority".into()),
            Share::Count(count) => Some(count.into()),
        };
        mapping.extend(nodes.map(|nodes| ("nodes".into(), nodes)));
        mapping.into()
    }

    pub(super) fn schema() -> Json {
        let words = schema::words(SHARES.map(|(word, _)| word));
        let properties = [
            ("role".to_string(), json!({ "type": "string" })),
            (
                "nodes".to_string(),
                json!({ "anyOf": [schema::integer(1, 64), words] }),
            ),
        ];
        schema::closed(properties.into_iter().collect(), &["role"])
    }

    /// Returns whether the target always selects every node of the cluster.
    pub(crate) fn is_whole_cluster(&self) -> bool {
        self.roles.len() == 1 && self.share == Share::All
    }

    /// Returns the size of the smallest cluster in which the role has enough nodes.
    pub(super) fn min_nodes(&self) -> u32 {
        let counted: u32 = self.roles.iter().filter_map(|role| role.count).sum();
        match self.roles[self.index].count {
            Some(_) => counted,
            None => counted + self.share.min_nodes(),
        }
    }

    /// Chooses the nodes in a cluster of `size` nodes, and returns them in order.
    pub(super) fn choose(&self, rng: &mut SeededStream, size: u32) -> Vec<NodeId> {
        let (_, mut nodes) = assign_roles(&self.roles, size).swap_remove(self.index);
        rng.shuffle(&mut nodes);
        nodes.truncate(match self.share {
            Share::All => nodes.len(),
            Share::Minority => nodes.len().saturating_sub(1) / 2,
            Share::Majority => nodes.len() / 2 + 1,
            Share::Count(count) => count as usize,
        });
        nodes.sort_unstable();
        nodes
    }
}
