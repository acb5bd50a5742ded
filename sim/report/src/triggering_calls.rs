//! Relates the effects of faults to the calls that triggered them.

use squall_history::{
    Effect, Entry, EntryKind, NodeId, Party,
    calls::{is_client_call, parse_trigger},
};
use std::collections::BTreeMap;

/// The latest call that has triggered each fault, with the calling node.
#[derive(Default)]
pub(crate) struct TriggeringCalls<'h>(BTreeMap<&'h str, (NodeId, &'h str)>);

impl<'h> TriggeringCalls<'h> {
    pub(crate) fn observe(&mut self, entry: &'h Entry) {
        if let EntryKind::Node { node, saw } = &entry.what
            && let Some((fault, call)) = parse_trigger(saw)
        {
            self.0.insert(fault, (*node, call));
        }
    }

    pub(crate) fn includes(&self, fault: &str) -> bool {
        self.0.contains_key(fault)
    }

    /// Returns the text to append to the description of `effect`, which may be empty.
    pub(crate) fn suffix(&self, effect: &Effect) -> String {
        match self.0.get(effect.fault.id.as_str()) {
            Some((node, call)) if effect.on == [Party::Node(*node)] || is_client_call(call) => {
                format!(" {call}")
            }
            Some((node, call)) => format!(", triggered by {node} {call}"),
            None => String::new(),
        }
    }
}
