//! Converts stored scenarios that use a system's former name, which now belongs to another system.

use crate::yaml::{Kind, Node};

/// Pairs of a system's former and current name.
const RENAMED: [(&str, &str); 1] = [("primary-backup", "primary-backup-kv")];

/// Returns a copy of the document in which a former name in the `system` key is replaced by the
/// current name. Returns `None` if that key does not hold a former name.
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
