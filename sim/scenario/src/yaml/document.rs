//! Parses the text of a whole file.

use super::{Diagnostics, Kind, Node, parse_tree};

/// Parses normalized YAML text, and drops the top-level keys that start with `x-`.
pub(crate) fn document_tree(name: &str, source: &str) -> Result<Node, Diagnostics> {
    let mut tree =
        parse_tree(source).map_err(|error| Diagnostics::new(name, source, vec![error]))?;
    // These keys exist to hold anchors, which are expanded by now.
    if let Kind::Map(entries) = &mut tree.kind {
        entries.retain(|(key, _)| !key.as_text().is_some_and(|key| key.starts_with("x-")));
    }
    Ok(tree)
}
