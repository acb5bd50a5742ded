//! Reads and writes the targets that name a role.

use super::{RoleTarget, Share};
use crate::{
    Decoder,
    language::{Value, schema},
    values::Number,
    yaml::{Diagnostic, Node, suggest},
};
use serde_json::{Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_input::excerpt;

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
}

impl RoleTarget {
    /// Decodes a mapping that has the key `role`.
    pub(crate) fn read(decoder: &mut Decoder, node: &Node) -> Option<RoleTarget> {
        let mut fields = decoder.fields(node, "a target")?;
        let name = fields.require(decoder, "role");
        let nodes = fields.optional("nodes");
        fields.finish(decoder);
        let name = name?;
        let share = nodes.map_or(Some(Share::All), |nodes| Share::read(decoder, nodes));
        let index = RoleTarget::read_index(decoder, name)?;
        let roles = decoder.scope.profile.binary.as_ref()?.roles.clone();
        let text = &roles[index].name;
        let share = share?;
        let needed = share.min_nodes();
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

    /// Decodes the name of a role, and returns its position in the system file.
    pub(crate) fn read_index(decoder: &mut Decoder, name: &Node) -> Option<usize> {
        let text = decoder.text(name, "the name of a role")?;
        let roles = decoder
            .scope
            .profile
            .binary
            .iter()
            .flat_map(|binary| &binary.roles);
        let names: Vec<&str> = roles.map(|role| role.name.as_str()).collect();
        if let Some(index) = names.iter().position(|name| *name == text) {
            return Some(index);
        }
        let help = match names[..] {
            [] => "roles are the keys of `nodes` in the system file given by `--system`".into(),
            _ => suggest(text, &names),
        };
        let message = format!("this system has no role `{}`", excerpt(text));
        decoder.error(Diagnostic::new(name.place, message).help(help))
    }

    pub(crate) fn write(&self) -> Yaml {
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

    pub(crate) fn schema() -> Json {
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
}
