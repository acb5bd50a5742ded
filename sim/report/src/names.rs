//! The names by which reports refer to the nodes of a system with several roles.
//!
//! A node is shown as `db`, or as `web-2` if its role has several nodes. Stored stories, JSON and
//! plans keep the ids, and names replace them when a report is written. A checker's summary keeps
//! its ids outside the story, because known failures match it.

use crate::plain::flat;
use serde::{Deserialize, Serialize};
use squall_history::NodeId;
use std::{collections::BTreeMap, fmt::Display};

/// The name of each node, by its id as text: `db`, or `web-2` if the role has several nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeNames(BTreeMap<String, String>);

impl NodeNames {
    /// Names the nodes of `roles`. A single role distinguishes nothing, so its nodes keep their ids.
    pub(crate) fn of(roles: &[(String, Vec<NodeId>)]) -> NodeNames {
        let mut names = BTreeMap::new();
        for (role, nodes) in roles.iter().filter(|_| roles.len() > 1) {
            for (index, node) in nodes.iter().enumerate() {
                let name = match nodes.len() {
                    1 => flat(role),
                    _ => format!("{}-{}", flat(role), index + 1),
                };
                names.insert(node.to_string(), name);
            }
        }
        NodeNames(names)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the name of a host, or its id if it has none.
    pub(crate) fn name(&self, host: impl Display) -> String {
        let id = host.to_string();
        self.0.get(&id).cloned().unwrap_or(id)
    }

    /// Like [`Self::name`], but also has the id, as in `db (n5)`.
    pub(crate) fn label(&self, host: impl Display) -> String {
        let id = host.to_string();
        let name = self.0.get(&id).map(|name| format!("{name} ({id})"));
        name.unwrap_or(id)
    }

    /// Replaces the ids in one of Squall's own phrases, except in quotes, paths and addresses.
    pub(crate) fn apply(&self, text: &str) -> String {
        let is_in_word = |c: char| c.is_alphanumeric() || "-_/=@".contains(c);
        let (mut out, mut quote) = (String::new(), None);
        let mut pieces = text.split_inclusive(|c| !is_in_word(c)).peekable();
        while let Some(piece) = pieces.next() {
            let word = piece.trim_end_matches(|c| !is_in_word(c));
            let end = piece[word.len()..].chars().next();
            let continues = matches!(end, Some('.' | ':'))
                && pieces.peek().is_some_and(|it| it.starts_with(is_in_word));
            match self.0.get(word).filter(|_| quote.is_none() && !continues) {
                Some(name) => out.extend(name.chars().chain(end)),
                None => out += piece,
            }
            match (quote, end) {
                (None, Some('"' | '`')) => quote = end,
                (Some(_), _) if quote == end => quote = None,
                _ => {}
            }
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_ids_outside_quotes_and_paths_are_replaced() {
        let role =
            |name: &str, ids: &[u32]| (name.into(), ids.iter().map(|it| NodeId(*it)).collect());
        let roles = [role("db", &[1]), role("web", &[2, 3])];
        assert_eq!(
            NodeNames::of(&roles).apply(r#"n1: n3's n12, "n2" nodes/n1 n1.log n2:80 (n2), n1."#),
            r#"db: web-2's n12, "n2" nodes/n1 n1.log n2:80 (web-1), db."#
        );
        assert!(NodeNames::of(&roles[1..]).is_empty());
    }
}
