//! The nodes that a client may talk to.

use squall_env::Env;
use squall_rpc::{Channel, ChannelOptions};
use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

/// The nodes that a client may talk to, and which one it prefers.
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
    /// These nodes. The `ordinal`th client (from 1) prefers another one than its neighbours.
    ///
    /// # Panics
    /// Where there are none.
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
        assert!(!channels.is_empty(), "a client of no node");
        Nodes {
            current: ordinal as usize % channels.len(),
            channels,
            sent: Arc::default(),
        }
    }

    /// The way to the node that is preferred.
    pub fn current(&self) -> Channel<E> {
        self.channels[self.current].flagging_sends(self.sent.clone())
    }

    /// Starts a new attempt. Requests over channels that were handed out earlier, such as background renewals, are not part of it.
    pub(crate) fn begin_attempt(&mut self) {
        self.sent = Arc::default();
    }

    /// Whether the current attempt has sent a request.
    pub(crate) fn has_sent(&self) -> bool {
        self.sent.load(Ordering::Relaxed)
    }

    /// Which one that is, from 0.
    pub fn position(&self) -> usize {
        self.current
    }

    /// How many there are.
    pub fn count(&self) -> usize {
        self.channels.len()
    }

    /// Prefers the next one.
    pub fn rotate(&mut self) {
        self.current = (self.current + 1) % self.channels.len();
    }
}
