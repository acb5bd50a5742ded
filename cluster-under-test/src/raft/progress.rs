//! Notifies tasks when more log entries have been applied.
//!
//! A subscriber can be *urgent*. While a node has urgent subscribers, the leader sends it each new
//! commit index immediately. Otherwise the leader may delay the commit index, to send it together
//! with the next entries.

use super::watch::{OrderedReceiver, OrderedSender, OrderedWatch};
use openraft_rt::{
    WatchReceiver as _,
    watch::{RecvError, Watch as _, WatchSender as _},
};
use std::sync::Arc;

/// The sender that notifies subscribers when more log entries have been applied.
pub(super) struct ProgressNotifier {
    sender: OrderedSender<()>,
    receiver: OrderedReceiver<()>,
    /// A reference-counted token that counts the subscribers which need immediate commit index
    /// updates. Each such subscriber holds a clone.
    urgent: Arc<()>,
}

impl Default for ProgressNotifier {
    fn default() -> Self {
        let (progress, receiver) = OrderedWatch::channel(());
        ProgressNotifier {
            sender: progress,
            receiver,
            urgent: Arc::default(),
        }
    }
}

impl ProgressNotifier {
    pub(super) fn notify(&self) {
        // This cannot fail, because `self` holds a receiver.
        let _ = self.sender.send(());
    }

    /// Subscribes to notifications of applied entries. While the subscription exists, the leader
    /// sends this node each new commit index immediately.
    pub(super) fn urgent(&self) -> Progress {
        Progress {
            receiver: self.receiver.clone(),
            _urgent: Some(self.urgent.clone()),
        }
    }

    /// Subscribes to notifications of applied entries, without asking the leader to send each new
    /// commit index immediately. Notifications may therefore arrive later.
    pub(super) fn lazy(&self) -> Progress {
        Progress {
            receiver: self.receiver.clone(),
            _urgent: None,
        }
    }

    pub(super) fn is_awaited(&self) -> bool {
        Arc::strong_count(&self.urgent) > 1
    }
}

/// A subscription that is notified whenever more entries have been applied.
pub(crate) struct Progress {
    receiver: OrderedReceiver<()>,
    _urgent: Option<Arc<()>>,
}

impl Progress {
    /// Waits until more log entries have been applied since the last call. Fails once the state
    /// machine is dropped.
    pub(crate) async fn changed(&mut self) -> Result<(), RecvError> {
        self.receiver.changed().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_live_urgent_subscribers_count() {
        let notifier = ProgressNotifier::default();
        let _lazy = notifier.lazy();
        assert!(!notifier.is_awaited());
        let waits = notifier.urgent();
        assert!(notifier.is_awaited());
        drop(waits);
        assert!(!notifier.is_awaited());
    }
}
