//! Records which node a client sends its requests to.

use crate::pack::StreamSink;
use squall_history::NodeId;

/// A tracker of a client's target node, which records each change in the history.
pub struct TargetTracker {
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) sink: StreamSink,
    current: Option<NodeId>,
}

impl TargetTracker {
    /// Creates a tracker for a client that may contact `nodes`.
    pub fn new(nodes: impl IntoIterator<Item = NodeId>, sink: StreamSink) -> TargetTracker {
        TargetTracker {
            nodes: nodes.into_iter().collect(),
            sink,
            current: None,
        }
    }

    /// Returns how many times the client has written to a connection. See [`StreamSink::sends`].
    pub fn sends(&self) -> Option<u64> {
        self.sink.sends()
    }

    pub(crate) fn record(&mut self, node: NodeId) {
        if self.current.replace(node) != Some(node) {
            self.sink.record_target(node);
        }
    }
}
