//! Support for scenarios that use a system's former name, which now belongs to a different system.

use crate::yaml::{Kind, Node};

/// Pairs of a system's former and current name.
const RENAMED: [(&str, &str); 1] = [("primary-backup", "primary-backup-kv")];

/// Returns the document with the current name of its system, or `None` if the system was never
/// renamed.
pub(super) fn with_current_system(document: &Node) -> Option<Node> {
    let mut document = document.clone();
    let Kind::Map(entries) = &mut document.kind else {
        return None;
    };
    let is = |node: &Node, text: &str| matches!(&node.kind, Kind::Scalar(scalar) if scalar == text);
    let (_, system) = entries.iter_mut().find(|(key, _)| is(key, "system"))?;
    let (_, current) = RENAMED.iter().find(|(old, _)| is(system, old))?;
    system.kind = Kind::Scalar((*current).to_string());
    Some(document)
}
