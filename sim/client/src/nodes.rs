//! A client's channels to the nodes.

use squall_env::Env;
use squall_rpc::{Channel, ChannelOptions};
use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

/// A channel to each node, and the index of the node that the client currently uses.
pub struct Nodes<E: Env> {
    channels: Vec<Channel<E>>,
    current: usize,
    /// Whether the current attempt has sent a request to any node.
    sent: Arc<AtomicBool>,
}

impl<E: Env> Clone for Nodes<E> {
    fn clone(&self) -> Nodes<E> {
        Nodes {
            channels: self.channels.clone(),
            current: self.current,
            sent: self.sent.clone(),
        }
    }
}

impl<E: Env> Nodes<E> {
    /// Creates a channel to each node. `ordinal`, the client's number, selects the first node to
    /// use, which spreads clients over the nodes.
    ///
    /// # Panics
    /// Panics if `nodes` is empty.
    pub fn new(
        net: &E::Net,
        nodes: impl IntoIterator<Item = SocketAddr>,
        ordinal: u32,
        options: &ChannelOptions,
    ) -> Nodes<E> {
        let channels: Vec<_> = nodes
            .into_iter()
            .map(|addr| Channel::new(net.clone(), addr, options.clone()))
            .collect();
        assert!(!channels.is_empty(), "a client needs at least one node");
        Nodes {
            current: ordinal as usize % channels.len(),
            channels,
            sent: Arc::default(),
        }
    }

    /// Returns the channel to the current node.
    pub fn current(&self) -> Channel<E> {
        self.channels[self.current].with_sent_flag(self.sent.clone())
    }

    /// Starts an attempt at the node with this index. Requests on channels that were
    /// returned earlier, such as background renewals, do not count as sent by the new attempt.
    pub(crate) fn begin_attempt(&mut self, index: usize) {
        (self.current, self.sent) = (index, Arc::default());
    }

    /// Returns whether the current attempt has sent a request.
    pub(crate) fn has_sent(&self) -> bool {
        self.sent.load(Ordering::Relaxed)
    }

    /// Returns the index of the current node, counted from 0.
    pub fn position(&self) -> usize {
        self.current
    }

    /// Returns the number of nodes.
    pub fn count(&self) -> usize {
        self.channels.len()
    }

    /// Switches this copy to the next node, for requests that a stub sends besides the attempt's.
    pub fn rotate(&mut self) {
        self.current = (self.current + 1) % self.channels.len();
    }
}
