//! The tree of values with their source positions.

use super::SourceLocation;
use serde_yaml::Value as Yaml;

/// The spellings of null in YAML.
pub(super) const NULLS: [&str; 5] = ["", "~", "null", "Null", "NULL"];

/// The content of a [`Node`].
#[derive(Clone, Debug, PartialEq)]
pub enum Kind {
    /// A scalar, kept as text even if it looks like a number or a boolean.
    Scalar(String),
    /// A sequence.
    List(Vec<Node>),
    /// A mapping, with its entries in source order.
    Map(Vec<(Node, Node)>),
}

/// A value and its position.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// The position in the source.
    pub place: SourceLocation,
    /// The value.
    pub kind: Kind,
}

impl Node {
    /// Converts a value that has no source.
    pub(crate) fn of(value: &Yaml) -> Node {
        let mut place = SourceLocation::START;
        let kind = match value {
            Yaml::Null => Kind::Scalar("~".to_string()),
            Yaml::Bool(flag) => Kind::Scalar(flag.to_string()),
            Yaml::Number(number) => Kind::Scalar(number.to_string()),
            Yaml::String(text) => {
                // The length of a quoted text, which is never null.
                place.length = text.len() + 2;
                Kind::Scalar(text.clone())
            }
            Yaml::Sequence(items) => Kind::List(items.iter().map(Node::of).collect()),
            Yaml::Mapping(map) => Kind::Map(
                map.iter()
                    .map(|(key, value)| (Node::of(key), Node::of(value)))
                    .collect(),
            ),
            Yaml::Tagged(tagged) => return Node::of(&tagged.value),
        };
        Node { place, kind }
    }

    /// Returns the text of a scalar.
    pub(crate) fn as_text(&self) -> Option<&str> {
        if let Kind::Scalar(text) = &self.kind {
            Some(text)
        } else {
            None
        }
    }

    /// Returns the value of a key, if this is a mapping that has the key.
    pub fn get(&self, key: &str) -> Option<&Node> {
        let Kind::Map(entries) = &self.kind else {
            return None;
        };
        entries
            .iter()
            .find(|(name, _)| name.as_text() == Some(key))
            .map(|(_, value)| value)
    }

    /// Returns the entry with this key for modification, if this is a mapping that has the key.
    pub(crate) fn entry_mut(&mut self, key: &str) -> Option<&mut (Node, Node)> {
        let Kind::Map(entries) = &mut self.kind else {
            return None;
        };
        entries
            .iter_mut()
            .find(|(name, _)| name.as_text() == Some(key))
    }

    /// Returns whether this is YAML's null: an empty value, or an unquoted `~` or `null`. Quotes
    /// are detected by length, because they make the scalar longer in the source file than its
    /// text.
    pub fn is_null(&self) -> bool {
        self.as_text()
            .is_some_and(|text| NULLS.contains(&text) && self.place.length <= text.len().max(1))
    }

    /// Returns whether the value is empty, as after `faults:`.
    pub(crate) fn is_empty(&self) -> bool {
        self.is_null() && self.as_text() == Some("")
    }

    /// Returns whether this is `~` or `null`, either of which selects a key's default. An empty
    /// value does not count, because the author may have forgotten to fill it in.
    pub(crate) fn is_explicit_null(&self) -> bool {
        self.is_null() && !self.is_empty()
    }
}

/// Returns `into` overridden by `from`: mappings are merged recursively, and any other value in
/// `from` replaces the one in `into`.
pub(crate) fn merged(into: &Node, from: &Node) -> Node {
    let (there, new) = match (&into.kind, &from.kind) {
        (Kind::Map(there), Kind::Map(new)) => (there, new),
        (Kind::Map(_), _) if from.is_empty() => return into.clone(),
        _ => return from.clone(),
    };
    let mut entries = there.clone();
    for (key, value) in new {
        match entries.iter_mut().find(|(known, _)| known.kind == key.kind) {
            Some((_, there)) => *there = merged(there, value),
            None => entries.push((key.clone(), value.clone())),
        }
    }
    Node {
        place: into.place,
        kind: Kind::Map(entries),
    }
}
