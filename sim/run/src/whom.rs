//! Whom a client asks, written down when that changes.

use crate::StreamSink;
use squall_history::NodeId;

/// Tells whom a client asks.
pub struct Whom {
    nodes: Vec<NodeId>,
    sink: StreamSink,
    told: Option<usize>,
}

impl Whom {
    /// That of a client that may ask these nodes.
    pub fn new(nodes: impl IntoIterator<Item = NodeId>, sink: StreamSink) -> Whom {
        Whom {
            nodes: nodes.into_iter().collect(),
            sink,
            told: None,
        }
    }

    /// See [`StreamSink::sends`].
    pub fn sends(&self) -> Option<u64> {
        self.sink.sends()
    }

    /// From now on it asks the one at this place, from 0.
    ///
    /// # Panics
    /// Where there is none.
    pub fn at(&mut self, place: usize) {
        if self.told != Some(place) {
            self.told = Some(place);
            self.sink.asks(self.nodes[place]);
        }
    }
}
