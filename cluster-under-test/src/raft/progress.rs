//! Who waits for what a node applies. A leader tells such a node at once how far the log is committed, and others with the next entries.

use super::watch::{OrderedReceiver, OrderedSender, OrderedWatch};
use openraft_rt::{
    WatchReceiver as _,
    watch::{RecvError, Watch as _, WatchSender as _},
};
use std::sync::Arc;

/// Tells whoever waits that more was applied.
pub(super) struct Progressing {
    progress: OrderedSender<()>,
    progressed: OrderedReceiver<()>,
    /// Whoever waits has a clone.
    awaited: Arc<()>,
}

impl Default for Progressing {
    fn default() -> Self {
        let (progress, progressed) = OrderedWatch::channel(());
        Progressing {
            progress,
            progressed,
            awaited: Arc::default(),
        }
    }
}

impl Progressing {
    pub(super) fn tell(&self) {
        // There is always one receiver: our own.
        let _ = self.progress.send(());
    }

    /// For somebody who waits.
    pub(super) fn awaited(&self) -> Progress {
        Progress {
            progressed: self.progressed.clone(),
            _awaited: Some(self.awaited.clone()),
        }
    }

    /// For somebody who may be told a little later.
    pub(super) fn at_leisure(&self) -> Progress {
        Progress {
            progressed: self.progressed.clone(),
            _awaited: None,
        }
    }

    pub(super) fn is_awaited(&self) -> bool {
        Arc::strong_count(&self.awaited) > 1
    }
}

/// Changes whenever more was applied.
pub(crate) struct Progress {
    progressed: OrderedReceiver<()>,
    _awaited: Option<Arc<()>>,
}

impl Progress {
    /// Waits until more was applied since it was asked last. It fails once nothing is applied any more.
    pub(crate) async fn changed(&mut self) -> Result<(), RecvError> {
        self.progressed.changed().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_waits_counts_until_he_is_gone() {
        let progressing = Progressing::default();
        let _patient = progressing.at_leisure();
        assert!(!progressing.is_awaited());
        let waits = progressing.awaited();
        assert!(progressing.is_awaited());
        drop(waits);
        assert!(!progressing.is_awaited());
    }
}
