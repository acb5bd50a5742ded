//! Makes the nodes of a cluster take a snapshot or rotate their logs during a run's faults.
//!
//! The warm-up stops shortly before that, so it costs few writes.
//!
//! Half of those runs keep a follower away during the rotation, so that their first chain meets it
//! while it catches up. The others add a burst after their first chain, if its load has not reached
//! the rotation. A run does neither if its clients are pinned or run commands, or if the writes
//! would cost more than a typical run.

use super::{policy::Demand, timeline::Timeline};
use crate::model::Chain;

impl Timeline<'_> {
    /// Returns the number of writes with which the run would pass its first rotation, unless it has
    /// done so or cannot afford them. Faults make some writes fail, so this includes a margin.
    fn lacking_writes(&self) -> Option<u64> {
        let lacking = (self.rotation? * 3 / 2 + 8).checked_sub(self.writes / 2)?;
        let is_affordable = lacking * self.pace.operation_cost <= self.pace.budget(self.nodes);
        // Most pinned clients may be rejected, at a far higher rate than any write succeeds.
        let may_rush = self.plan.client_options.sticky.is_none();
        (lacking > 0 && is_affordable && may_rush).then_some(lacking)
    }

    /// Often keeps a follower away during the rotation, so that `main` meets it while it catches up.
    pub(super) fn lag_across_rotation(&mut self, main: Chain) {
        use Chain::*;
        let is_disturbed = matches!(main, LaggingNode | LongTail | Random)
            || self.demand == Demand::Contention
            || (main == Soak && self.demand == Demand::Storage);
        let Some(writes) = self.lacking_writes().filter(|_| !is_disturbed) else {
            return;
        };
        if self.nodes > 2 && self.one_in(2) {
            let follower = self.followers().remove(0);
            let busy = self.time_for(writes);
            // Clients need a moment to leave that node.
            let pause = self.plan.client_options.timeout.min(self.pace.failover);
            self.isolate(self.here(), &follower, pause + busy);
            self.wait(pause);
            self.rush(busy);
            let delays = [
                self.operations(0, 4),
                self.failovers(5, 60),
                self.failovers(100, 200),
            ];
            let delay = self.pick(&delays);
            self.wait(delay);
            self.rotation = None;
        }
    }

    /// Adds a burst that passes the rotation, if the load so far has not.
    pub(super) fn reach_rotation(&mut self) {
        if let Some(writes) = self.lacking_writes() {
            self.rush(self.time_for(writes));
            self.rotation = None;
        }
    }
}
