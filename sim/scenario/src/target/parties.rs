//! Decodes the names of nodes and clients, and lists of them: `n1`, `[n1, c3]`, `[[n1, n2], [n3]]`.

use crate::{
    Decoder, Vocabulary,
    effect::Party,
    language::{Part, Value, Visit, as_written, schema},
    yaml::{Diagnostic, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::{ClientId, NodeId};

/// A regular expression that matches the name of a node or a client.
pub(super) const HOST: &str = "^[ncNC][1-9][0-9]*$";

fn numbered(text: &str, letter: char) -> Option<u32> {
    let digits = text.strip_prefix([letter, letter.to_ascii_uppercase()])?;
    let plain = !digits.is_empty()
        && !digits.starts_with('0')
        && digits.bytes().all(|b| b.is_ascii_digit());
    plain.then(|| digits.parse().ok())?
}

fn node_id(text: &str) -> Option<NodeId> {
    numbered(text, 'n').map(NodeId)
}

/// Parses the name of a node or a client, such as `n1` or `c3`.
pub(super) fn party(text: &str) -> Option<Party> {
    node_id(text)
        .map(Party::Node)
        .or_else(|| numbered(text, 'c').map(|id| Party::Client(ClientId(id))))
}

/// A list of node names, such as `[n1, n3]`.
impl Value for Vec<NodeId> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        list(decoder, node, "a node such as n1", node_id)
    }

    fn write(&self) -> Yaml {
        self.iter().map(|id| Yaml::from(id.to_string())).collect()
    }

    fn form() -> String {
        "[n1, n2]".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({
            "type": "array",
            "minItems": 1,
            "uniqueItems": true,
            "items": schema::pattern("^[nN][1-9][0-9]*$"),
        })
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Nodes(self));
    }
}

/// A list of sets of nodes, such as `[[n1, n2], [n2, n3]]`.
impl Value for Vec<Vec<NodeId>> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match decoder.list(node, "`groups`")? {
            [] => decoder.error(Diagnostic::new(
                node.place,
                "a set of nodes must not be empty",
            )),
            items => items
                .iter()
                .map(|item| Value::read(decoder, item))
                .collect(),
        }
    }

    fn write(&self) -> Yaml {
        self.iter().map(Value::write).collect()
    }

    fn form() -> String {
        "[[n1, n2], [n2, n3]]".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "type": "array", "minItems": 1, "items": Vec::<NodeId>::schema(vocabulary) })
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Groups(self));
    }
}

/// A list of node and client names, such as `[n1, c3]`.
impl Value for Vec<Party> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        parties(decoder, node)
    }

    fn write(&self) -> Yaml {
        self.iter()
            .map(|party| Yaml::from(party.to_string()))
            .collect()
    }

    fn form() -> String {
        "[n1, c3]".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({
            "type": "array",
            "minItems": 1,
            "uniqueItems": true,
            "items": schema::pattern(HOST),
        })
    }
}

fn list<T: PartialEq + std::fmt::Display>(
    decoder: &mut Decoder,
    node: &Node,
    what: &str,
    read: impl Fn(&str) -> Option<T>,
) -> Option<Vec<T>> {
    let items = decoder.list(node, "a set of nodes")?;
    let mut ids = Vec::new();
    for item in items {
        let id = decoder.scalar(item, what, &read)?;
        if ids.contains(&id) {
            return decoder.error(Diagnostic::new(item.place, format!("{id} is listed twice")));
        }
        ids.push(id);
    }
    if ids.is_empty() {
        return decoder.error(Diagnostic::new(
            node.place,
            "a set of nodes must not be empty",
        ));
    }
    Some(ids)
}

/// Decodes a list of nodes and clients, such as `[n1, c3]`.
pub(super) fn parties(decoder: &mut Decoder, node: &Node) -> Option<Vec<Party>> {
    let is_role = |node: &&Node| {
        let is_role = |text: &str| text.contains("leader") || text.contains("follower");
        node.get("as").or(node.get("follower")).is_some() || node.as_text().is_some_and(is_role)
    };
    if let crate::yaml::Kind::List(items) = &node.kind
        && let Some(role) = items.iter().find(is_role)
    {
        let error = Diagnostic::new(role.place, "a list takes only names, such as n1 or c1");
        return decoder.error(error.help("write one fault for each role, with the same time"));
    }
    list(
        decoder,
        node,
        "a node such as n1, or a client such as c1",
        party,
    )
}
